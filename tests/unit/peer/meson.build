peer_tests = files('test_peers.c')
