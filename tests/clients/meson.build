# Client libraries from Debian; `make clients` adds those from npm.
test('clients/run', python, args: [files('run.py'), rustdb_program], suite: 'clients', protocol: 'tap', timeout: 300)
test('clients/dump_restore', python, args: [files('dump_restore.py'), rustdb_program], suite: 'clients', protocol: 'tap', timeout: 300)
