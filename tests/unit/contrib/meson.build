contrib_tests = files('test_ivf_kernels.c')
