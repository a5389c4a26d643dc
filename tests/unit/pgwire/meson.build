pgwire_tests = files('test_order.c', 'test_pgwire.c', 'test_psql.c', 'test_relay_scan.c', 'test_reply.c', 'test_server.c')
pgwire_test_helpers = files('fake_session.c')
