cli_tests = files('test_shell.c')
if not meson.is_cross_build() # The scripts start the program without an emulator.
  test('cli/test_typing', python, args: [files('test_typing.py'), rustdb_program], suite: 'unit', protocol: 'tap', timeout: 300)
  test('cli/test_psql', python, args: [files('test_psql.py'), rustdb_program], suite: 'unit', protocol: 'tap', timeout: 300)
  test('cli/test_false_server', python, args: [files('test_false_server.py'), rustdb_program], suite: 'unit', protocol: 'tap', timeout: 120)
endif
