types_tests = files('test_distances.c', 'test_extensions.c', 'test_interrupts.c', 'test_kernels.c', 'test_num_small.c', 'test_regex.c', 'test_timezone.c', 'test_values.c')
types_test_helpers = files('types_test.c')
types_test_deps = [spencer.get_variable('spencer_dep').partial_dependency(includes: true)]

# For oracle.py, which compares with a running PostgreSQL 15.
executable('types_eval', 'types_eval.c', dependencies: module_deps['types'], build_by_default: false)
