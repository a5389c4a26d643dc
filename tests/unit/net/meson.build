net_tests = files('test_outq.c', 'test_throttle.c')
