project('rustdb', 'c',
  version: '0.6.0',
  license: 'PostgreSQL',
  meson_version: '>= 1.0.0',
  default_options: [
    'buildtype=debugoptimized', # -O2 -g; ASSERT is on in every build
    'warning_level=2',
    'werror=true',
    'default_library=static',
  ],
)

# The modules, bottom up. Each is a folder of src/ and a static library of its own, and uses only those before it.
# A folder without a meson.build is not built yet and left out. How to write one: "Adding a module" in docs/internals/CONTRIBUTING.md.
modules = [
  'base', 'os', 'lock', 'audit', 'settings', 'tls', 'peer', 'auth', 'client', 's3', 'storage', 'raft', 'backup', 'access', 'txn',
  'parse', 'types', 'expr', 'catalog', 'bind', 'plan', 'exec', 'sysinfo', 'feed', 'session',
  'distributed', 'logical', 'incremental', 'ddl', 'arrow', 'parquet', 'import', 'sources', 'copy', 'plpgsql', 'remote',
  'contrib', 'replication', 'monitor', 'maintenance', 'boot', 'lib', 'net', 'cluster', 'pgwire', 'http', 'grpc', 'cli',
]

fs = import('fs')
cc = meson.get_compiler('c')
python = find_program('/usr/bin/python3', 'python3') # Debian's own first: others may shadow it in PATH
extension_sources = find_program('tools/extension_sources.sh')

# The languages are C23 and C++23. Debian 12's Meson does not know their names, so they are given as arguments.

add_languages('cpp', native: false)
foreach compiler : [cc, meson.get_compiler('cpp')]
  if not compiler.version().version_compare(compiler.get_id() == 'gcc' ? '>= 16' : '>= 22')
    error('RustDB needs GCC 16 or clang 22, but the compiler is @0@ @1@. CC and CXX choose another.'.format(
      compiler.get_id(), compiler.version()))
  endif
endforeach
add_project_arguments('--std=gnu23', language: 'c')
add_project_arguments('--std=gnu++23', language: 'cpp')

# Options.

sanitize = get_option('b_sanitize')
sanitized = sanitize != 'none'
debug_build = get_option('buildtype') == 'debug'

slow_checks = get_option('slow_checks').disable_auto_if(not (debug_build or sanitized)).allowed()
arena_malloc = get_option('arena_malloc').disable_auto_if(not sanitize.contains('address')).allowed()
jemalloc_dep = dependency('jemalloc', required: get_option('jemalloc').disable_auto_if(debug_build or sanitized))
fuzz = get_option('fuzz')

args = ['-D_GNU_SOURCE'] + (get_option('warning_level') == '0' ? [] : ['-Wshadow', '-Wconversion'])
args += ['-ffp-contract=off', '-fsigned-char'] # Results are the same on x86-64 and arm64.
if slow_checks
  args += '-DRDB_SLOW_CHECKS=1'
endif
if arena_malloc
  args += '-DRDB_ARENA_MALLOC=1'
endif

# The baseline processor; os_check_processor tests for it. Modules that gain from more use function multiversioning.
if host_machine.cpu_family() == 'x86_64'
  args += '-march=x86-64-v2'
elif host_machine.cpu_family() == 'aarch64'
  args += '-march=armv8-a+crc'
endif

if get_option('optimization') == '2' # Calls of libc go without a stub, and the parser's functions may be inlined.
  args += ['-fno-plt', '-fno-semantic-interposition']
  # On Skylake a loop with a jump on a 32-byte boundary is up to a third slower, so any change would move some query.
  args += cc.first_supported_argument('-mbranches-within-32B-boundaries', '-Wa,-mbranches-within-32B-boundaries')
endif

if sanitized
  args += '-fno-omit-frame-pointer'
  if sanitize.contains('undefined') and not fuzz # tools/fuzz.sh decides whether a fuzzer goes on
    args += '-fno-sanitize-recover=undefined'
  endif
endif
if cc.get_id() == 'gcc' and (sanitized or get_option('optimization') == '1')
  args += '-Wno-maybe-uninitialized' # These builds get false warnings. `make warnings` has the true ones.
endif
# GUARDED (base/guard.h) changes no local variable between sigsetjmp and the jump, but gcc cannot tell once it has
# inlined the call. A pragma would be lost in a precompiled header.
if cc.get_id() == 'gcc'
  args += '-Wno-clobbered'
endif
# An initialiser clears all bytes of a union, and the padding of a struct, as it does with clang. Otherwise {0} would
# clear only a union's first member, and bytes of the stack could reach a hash or the disk.
if cc.get_id() == 'gcc'
  args += '-fzero-init-padding-bits=all'
endif
if fuzz
  if cc.get_id() != 'clang'
    error('-Dfuzz=true needs clang: CC=clang meson setup ...')
  endif
  args += '-fsanitize=fuzzer-no-link'
endif
if cc.get_id() == 'clang'
  args += '-fno-sanitize=pointer-overflow' # clang counts NULL + 0 as that, which is the end of every empty array (defined by WG14 N3322)
  args += '-Wno-enum-float-conversion' # Integer constants are enumerators here.
endif
add_project_arguments(args, language: 'c')

covered = get_option('covered') == 'all' ? modules : get_option('covered').split()
foreach module : covered
  assert(module in modules, 'there is no module ' + module)
endforeach
add_project_link_arguments(covered == [] ? [] : ['--coverage'], language: 'c')

common_deps = [dependency('threads'), cc.find_library('m')]

subdir('tools/pg_query')
subdir('tools/pg_text')
subdir('tools/glibc_order')
subdir('src')

# The sanitizers leave the plug-in out, since its compiler may be another than the program's.
spatial_plugin = shared_module('rustdb-spatial', spatial_plugin_sources,
  name_prefix: '',
  c_args: '-fno-sanitize=all',
  cpp_args: '-fno-sanitize=all',
  link_args: ['-fno-sanitize=all', '-Wl,-z,relro,-z,now', '-Wl,--version-script,' + spatial_plugin_exports],
  link_depends: spatial_plugin_exports,
  override_options: ['optimization=2'],
  include_directories: include_dirs,
  dependencies: spatial_deps,
  gnu_symbol_visibility: 'hidden',
  install: true,
  install_dir: 'lib/rustdb',
)
spatial_worker = executable('rustdb-geos', spatial_worker_sources,
  cpp_args: '-fno-sanitize=all',
  link_args: ['-fno-sanitize=all', '-Wl,-z,relro,-z,now'],
  override_options: ['optimization=2'],
  include_directories: include_dirs,
  dependencies: [spatial_deps[0], dependency('threads'), spatial_deps[1].partial_dependency(compile_args: true)],
  install: true,
  install_dir: 'lib/rustdb',
)
# Whatever may load the plug-in has it built. The stamp never changes, so nothing is linked again for it.
with_spatial_plugin = custom_target('with_spatial_plugin',
  input: [spatial_plugin, spatial_worker],
  output: 'with_spatial_plugin',
  command: ['true'],
  capture: true,
)

# The library: librustdb.so, librustdb.a, rustdb.h, rustdb.pc. Both libraries show the names of rustdb.h and no other.

# Threads of the host run the library's destructors of thread-local data when they end, so dlclose must not unmap it.
stay_loaded = '-Wl,-z,nodelete'

rustdb_shared = shared_library('rustdb',
  link_whole: module_libraries['lib'],
  dependencies: module_deps['lib'],
  link_args: ['-Wl,--version-script,' + meson.current_source_dir() / 'src/lib/rustdb.map', stay_loaded],
  link_depends: [files('src/lib/rustdb.map'), with_spatial_plugin],
  version: meson.project_version(),
  install: true,
)

# One object out of what the library needs, so that its other names can be made local; then an archive of it.
lower_libraries = []
foreach module, library : module_libraries
  if module == 'lib'
    break
  endif
  lower_libraries += library
endforeach
rustdb_all = custom_target('rustdb_all',
  input: [module_libraries['lib'], without_importer] + lower_libraries + [stemmer_archive, spencer_archive],
  output: 'rustdb_all.o',
  command: [find_program('ld'), '-r', '--whole-archive', '@INPUT0@', '@INPUT1@', '--no-whole-archive', '--start-group', '@INPUT@',
    '--end-group', '-o', '@OUTPUT@'],
)
rustdb_object = custom_target('rustdb_object',
  input: rustdb_all,
  output: 'rustdb.o',
  command: [find_program('objcopy'), '--wildcard', '--keep-global-symbol=rdb_*', '--localize-hidden', '@INPUT@', '@OUTPUT@'],
)
rustdb_static = custom_target('librustdb.a',
  input: rustdb_object,
  output: 'librustdb.a',
  command: [find_program('ar'), 'rcs', '@OUTPUT@', '@INPUT@'],
  build_by_default: true,
  install: true,
  install_dir: get_option('libdir'),
)

# The core of the Python package stands beside the library. Only it needs Python's headers.
subdir('packages/python/core')
python_core = shared_module('rustdb_core', python_core_sources,
  name_prefix: '',
  name_suffix: 'abi3.so',
  c_args: ['-isystem', python_headers],
  include_directories: include_directories('include', 'src'),
  dependencies: common_deps,
  link_with: rustdb_shared,
  gnu_symbol_visibility: 'hidden',
  build_by_default: has_python_headers and not sanitized,
)

alias_target('library', [rustdb_shared, rustdb_static] + (has_python_headers ? [python_core] : []))

install_headers('include/rustdb.h')
install_data('LICENSE', install_dir: get_option('datadir') / 'doc/rustdb')
install_subdir('examples/monitoring', install_dir: get_option('datadir') / 'rustdb')
import('pkgconfig').generate(rustdb_shared,
  description: 'SQL database in your process, with the dialect of PostgreSQL',
  requires_private: module_externals,
  libraries_private: ['-lm', '-pthread', stay_loaded],
)

# The program: src/cli/meson.build sets cli_main to the file with main().
if is_variable('cli_main')
  rustdb_program = executable('rustdb', get_variable('cli_main'), covered == [] ? [] : files('tests/support/counted_kill.c'),
    dependencies: [engine_dep, jemalloc_dep],
    link_depends: with_spatial_plugin,
    install: true,
  )
  if not sanitized and not meson.is_cross_build() # That runs the program, which needs a special environment then.
    subdir('tools/package')
  endif
endif

subdir('tests')
subdir('bench')

summary({
  'modules': module_deps.keys(),
  'program': is_variable('cli_main'),
  'console': get_option('console') != '',
  'sanitizers': sanitize,
  'slow_checks': slow_checks,
  'arena_malloc': arena_malloc,
  'jemalloc': jemalloc_dep.found(),
  'io_uring': uring_dep.found(),
  'fuzz': fuzz,
}, bool_yn: true, list_sep: ' ')
