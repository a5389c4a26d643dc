cli_tests = files('test_shell.c')
if not meson.is_cross_build() # The scripts start the program without an emulator.
  foreach name : ['test_describe', 'test_flags', 'test_keys', 'test_psql', 'test_typing']
    test('cli/' + name, python, args: [files(name + '.py'), rustdb_program], suite: 'unit', protocol: 'tap', timeout: 300)
  endforeach
  test('cli/test_false_server', python, args: [files('test_false_server.py'), rustdb_program], suite: 'unit', protocol: 'tap', timeout: 120)
endif
