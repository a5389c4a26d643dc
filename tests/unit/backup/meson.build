backup_tests = files('test_packed.c', 'test_unpack.c')
