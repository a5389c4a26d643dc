net_tests = files('test_order.c', 'test_outq.c', 'test_pgwire.c', 'test_psql.c', 'test_reply.c', 'test_server.c', 'test_throttle.c', 'test_tls.c')
net_test_helpers = files('fake_session.c')
