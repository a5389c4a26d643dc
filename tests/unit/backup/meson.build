backup_tests = files('test_unpack.c')
