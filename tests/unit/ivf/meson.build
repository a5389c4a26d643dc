ivf_tests = files('test_kernels.c')
