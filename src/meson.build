# Builds the modules, bottom up. Sets
#   module_deps   module -> what a user of the module links with: the module and all below it
#   engine_dep    the same for the topmost module
#   module_libraries, module_externals   the static libraries; what those of librustdb need from outside

include_dirs = include_directories('.')

# The header that most files of a module include. It is precompiled, because reading it takes a quarter of the time of
# compiling a file. All files of the module then see its names; the linter checks that each includes what it uses.
precompiled = {
  'access': 'access/heap/heap.h',
  'bind': 'bind/bind_int.h',
  'catalog': 'catalog/catalog_int.h',
  'cluster': 'cluster/groups/groups.h',
  'contrib': 'session/routine.h',
  'ddl': 'ddl/ddl_int.h',
  'distributed': 'distributed/remote.h',
  'exec': 'exec/exec_int.h',
  'feed': 'feed/feed_int.h',
  'grpc': 'grpc/call.h',
  'http': 'http/http_int.h',
  'incremental': 'incremental/delta/delta.h',
  'logical': 'feed/feed.h',
  'net': 'net/server_int.h',
  'plan': 'plan/plan_int.h',
  'plpgsql': 'plpgsql/run.h',
  'session': 'session/core.h',
  'storage': 'storage/storage_int.h',
  'sysinfo': 'sysinfo/sysinfo_int.h',
  'txn': 'txn/txn_int.h',
  'types': 'types/func.h',
}
precompiled_names = []
foreach module, header : precompiled # gcc finds one by its name, so it could take another module's before that is rebuilt
  assert(fs.name(header) not in precompiled_names, 'two modules precompile a header called ' + fs.name(header))
  precompiled_names += fs.name(header)
endforeach

# These have a twentieth of the code, and half of the run time of an unoptimised build under a sanitizer.
always_optimized = sanitized and get_option('optimization') == '0' ? ['base', 'access'] : []

module_deps = {}
module_libraries = {}
module_externals = []
engine_dep = declare_dependency(include_directories: include_dirs, dependencies: common_deps)
foreach module : modules
  if fs.exists(module / 'meson.build')
    subdir(module)
    external_deps = get_variable(module + '_deps', [])
    library = static_library('rdb_' + module, get_variable(module + '_sources'),
      c_args: get_variable(module + '_args', []) + (module in covered ? ['--coverage', '-O0'] : []),
      c_pch: precompiled.get(module, []),
      override_options: module in always_optimized ? ['optimization=1'] : [],
      dependencies: [engine_dep, external_deps],
      gnu_symbol_visibility: 'hidden',
    )
    # gcc gets the header's bare name. ccache and editors look for that only in the build's root, and ccache would
    # otherwise miss a change of the header.
    if module in precompiled and cc.get_id() == 'gcc'
      header = precompiled[module]
      compiled = library.full_path() + '.p' / fs.name(header) + '.gch'
      run_command('ln', '-sfr', files(header), compiled, meson.project_build_root(), check: true)
    endif
    # Upper modules link what this one uses, but do not see its headers.
    link_deps = []
    foreach dep : external_deps
      link_deps += dep.partial_dependency(link_args: true, links: true)
      if dep.type_name() == 'pkgconfig' and 'lib' not in module_deps
        module_externals += dep
      endif
    endforeach
    engine_dep = declare_dependency(link_with: library, dependencies: [link_deps, engine_dep])
    module_deps += {module: engine_dep}
    module_libraries += {module: library}
  endif
endforeach
