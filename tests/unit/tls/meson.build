tls_tests = files('test_tls.c')
