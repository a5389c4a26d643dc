# Failed assertions, fatal signals, and the sweep of the catalogs. The faults are put in by the linker (--wrap), so the
# program that is installed has no switch for them.
wrap_always = ['-Wl,--wrap=guard_is_enabled', '-Wl,--wrap=type_in', '-Wl,--wrap=type_out']

faulty_program = executable('rustdb_with_faults', cli_main, 'faults_by_value.c',
  dependencies: engine_dep,
  link_args: wrap_always,
)
test('failures/test_failures', python, args: [files('test_failures.py'), faulty_program] + (slow_checks ? ['slow_checks'] : []),
  suite: 'failures', protocol: 'tap', timeout: 300)

every_call = executable('test_every_call', 'test_every_call.c',
  include_directories: [test_include_dirs, library_include],
  dependencies: [engine_dep, cmocka_dep],
  link_args: wrap_always + ['-Wl,--wrap=type_by_oid', '-Wl,--wrap=type_key', '-Wl,--wrap=expr_project',
    '-Wl,--wrap=expr_state_free', '-Wl,--wrap=vec_reset'],
)
test('failures/test_every_call', every_call, suite: 'failures', protocol: 'tap', env: cmocka_env, timeout: 600)

test('failures/test_shared', python, args: [files('test_shared.py'), rustdb_program],
  suite: 'failures', protocol: 'tap', timeout: 300)

# Under a sanitizer the whole sweep; otherwise every seventh statement of it.
test('failures/sweep', python, args: [files('sweep.py'), rustdb_program, '--every', sanitized ? '1' : '7'],
  suite: 'sweep', protocol: 'tap', env: cmocka_env, timeout: 900, priority: 2)
