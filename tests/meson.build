# All tests speak TAP. cmocka_env makes cmocka do so, and leaves crashes to the sanitizers, which print more.
cmocka_env = environment({'CMOCKA_MESSAGE_OUTPUT': 'TAP'})
cmocka_env.prepend('ASAN_OPTIONS', 'handle_segv=2:handle_sigbus=2:handle_sigfpe=2:handle_sigill=2:detect_leaks=1')
cmocka_env.prepend('ASAN_OPTIONS', 'malloc_context_size=10:quarantine_size_mb=64') # for speed
cmocka_env.prepend('UBSAN_OPTIONS', 'print_stacktrace=1')
cmocka_env.prepend('TSAN_OPTIONS', 'handle_segv=2:handle_sigbus=2:second_deadlock_stack=1')
# Also finds pointers into stack frames that have returned, and is slower.
stack_env = cmocka_env
stack_env.prepend('ASAN_OPTIONS', 'detect_stack_use_after_return=1')
cmocka_dep = declare_dependency(
  dependencies: dependency('cmocka'),
  link_whole: static_library('pick_case', 'support/pick_case.c', dependencies: dependency('cmocka')),
)
cmocka_tap = find_program('support/cmocka_tap.sh')
test_include_dirs = include_directories('.')

subdir('unit/build')
subdir('parse')

# Unit tests: tests/unit/<module>/meson.build sets <module>_tests = files('test_x.c', ...), each a cmocka program,
# linked with the module and those below it. <module>_test_helpers are sources that all of them share.
# The session's tests run SQL, so they also get the modules that add statements to it.
# The catalog's tests need the method btree, whose code is the executor's.
linked_up_to = {'session': 'boot', 'catalog': 'exec'}
foreach module, _ : module_deps
  if fs.exists('unit' / module / 'meson.build')
    subdir('unit' / module)
    how = {
      'include_directories': test_include_dirs,
      'dependencies': [module_deps[linked_up_to.get(module, module)], cmocka_dep,
                       get_variable(module + '_test_deps', [])],
    }
    helpers = get_variable(module + '_test_helpers', [])
    if helpers.length() > 0
      helpers = static_library(module + '_helpers', helpers, kwargs: how).extract_objects(helpers)
    endif
    foreach source : get_variable(module + '_tests')
      name = fs.stem(source)
      program = executable(module + '_' + name, source, kwargs: how,
        objects: helpers,
        link_with: module == 'parse' ? deparse_library : [],
        override_options: 'optimization=0', # it compiles faster, and the time goes into the module and the helpers
      )
      test(module / name, cmocka_tap, args: program, suite: 'unit', protocol: 'tap', env: cmocka_env, timeout: 300)
    endforeach
  endif
endforeach

# The same over the whole engine: tests/<suite>/meson.build sets <suite>_tests, or calls test() itself for what is not
# a cmocka program.
foreach suite : ['crash', 'isolation', 'sql', 'hunt', 'wire', 'lib', 'clients', 'failures', 'cluster', 'shards']
  if fs.exists(suite / 'meson.build')
    subdir(suite)
    foreach source : get_variable(suite + '_tests', [])
      name = fs.stem(source)
      program = executable(suite + '_' + name, source, get_variable(suite + '_test_helpers', []),
        include_directories: test_include_dirs,
        dependencies: [engine_dep, cmocka_dep],
      )
      test(suite / name, cmocka_tap, args: program, suite: suite, protocol: 'tap', env: cmocka_env, timeout: 600)
    endforeach
  endif
endforeach

# Fuzzers: tests/fuzz/meson.build sets fuzzers = files('<module>_fuzz_<what>.c', ...), each with a LLVMFuzzerTestOneInput.
# Without libFuzzer they only replay inputs.
if fuzz or sanitize.contains('address')
  subdir('fuzz')
  fuzz_programs = []
  foreach source : fuzzers
    program = executable(fs.stem(source), source, fuzz ? [] : fuzz_replay,
      include_directories: [test_include_dirs, library_include],
      dependencies: engine_dep,
      link_with: deparse_library,
      link_args: fuzz ? ['-fsanitize=fuzzer'] : [],
    )
    test('fuzz' / fs.stem(source), python, args: [files('fuzz/run_seeds.py'), program],
      suite: 'fuzz', protocol: 'tap', env: stack_env, timeout: 300, priority: 1)
    fuzz_programs += program
  endforeach
  alias_target('fuzzers', fuzz_programs)
endif
