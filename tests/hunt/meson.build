test('hunt/test_parts', python, args: files('test_parts.py'), suite: 'sql', protocol: 'tap', timeout: 120)
if sanitized
  test('hunt/seeded', python, args: [files('run.py'), rustdb_program, '--seed', '1', '--rounds', '4', '--minimise', '10'],
    suite: 'sanitized', protocol: 'tap', timeout: 300, priority: 1)
endif
