# Builds the modules, bottom up. Sets
#   module_deps   module -> what a user of the module links with: the module and all below it
#   engine_dep    the same for the topmost module
#   module_libraries, module_externals   the static libraries; what those of librustdb need from outside

include_dirs = include_directories('.')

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
      dependencies: [engine_dep, external_deps],
      gnu_symbol_visibility: 'hidden',
    )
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
