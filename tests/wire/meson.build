# The program from outside.
test('wire/test_program', python, args: [files('test_program.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 600)
test('wire/test_settings', python, args: [files('test_settings.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 120)
test('wire/test_snapshots', python, args: [files('test_snapshots.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
test('wire/test_locks', python, args: [files('test_locks.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 120)
test('wire/test_index_kill', python, args: [files('test_index_kill.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
test('wire/test_limits', python, args: [files('test_limits.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
test('wire/test_interrupts', python, args: [files('test_interrupts.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
test('wire/test_row_locks', python, args: [files('test_row_locks.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
test('wire/test_large_transactions', python, args: [files('test_large_transactions.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
test('wire/test_notify', python, args: [files('test_notify.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
test('wire/test_tls', python, args: [files('test_tls.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
test('wire/test_transcripts', python, args: [files('test_transcripts.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
test('wire/test_storm', python, args: [files('test_storm.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
test('wire/test_ledger', python, args: [files('test_ledger.py'), rustdb_program], suite: 'wire', protocol: 'tap', timeout: 300)
if not sanitized # their runtime must be the first library
  failing_disk = shared_module('failing_disk', 'failing_disk.c', name_prefix: '', dependencies: meson.get_compiler('c').find_library('dl'))
  test('wire/test_disk', python, args: [files('test_disk.py'), rustdb_program, failing_disk], suite: 'wire', protocol: 'tap', timeout: 300)
endif
