# Every *.spec below this folder; their expected results are PostgreSQL 15's (README.md).
test('isolation/specs', python, args: [files('run.py'), rustdb_program], suite: 'isolation', protocol: 'tap', timeout: 900)
test('isolation/anomaly_table', python, args: [files('anomaly_table.py'), rustdb_program, '--tap'], suite: 'isolation', protocol: 'tap', timeout: 300)
