# Client libraries from Debian; `make clients` adds those from npm.
test('clients/run', python, args: [files('run.py'), rustdb_program], suite: 'clients', protocol: 'tap', timeout: 300)
test('clients/dump_restore', python, args: [files('dump_restore.py'), rustdb_program], suite: 'clients', protocol: 'tap', timeout: 300)
# `make test-long` builds the old program.
test('clients/rolling_upgrade', python,
  args: [files('rolling_upgrade.py'), meson.project_build_root() / 'previous/rustdb', rustdb_program, 'short'],
  suite: 'clients', protocol: 'tap', timeout: 900)
