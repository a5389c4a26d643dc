test('hunt/test_parts', python, args: files('test_parts.py'), suite: 'sql', protocol: 'tap', timeout: 120)
