# Failed assertions, fatal signals, and the sweep of the catalogs. The faults are put in by the linker (--wrap), so the
# program that is installed has no switch for them.
wrap_always = ['-Wl,--wrap=guard_is_enabled', '-Wl,--wrap=type_in', '-Wl,--wrap=type_out']

wrap_calls = []
foreach name : ['pl_site', 'pl_assign_row', 'copy_line_fields', 'thrift_binary', 'file_table_next', 'stored_codes',
    'stored_list_ids', 'wire_next', 'outq_commit', 'connection_read_socket', 'link_next_output', 'http_out', 'frame_read',
    'freeze_extent']
  wrap_calls += '-Wl,--wrap=' + name
endforeach

faulty_program = executable('rustdb_with_faults', cli_main, 'faults_by_value.c', 'faults_by_call.c',
  dependencies: engine_dep,
  link_args: wrap_always + wrap_calls,
)
foreach name : ['test_contained', 'test_paused']
  test('failures/' + name, python, args: [files(name + '.py'), faulty_program], suite: 'failures', protocol: 'tap', timeout: 600)
endforeach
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
