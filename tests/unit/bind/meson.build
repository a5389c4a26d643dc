bind_tests = files('test_copy.c', 'test_errors.c', 'test_overload.c', 'test_ship.c', 'test_trees.c')
