# rustdb-spatial.so, which the engine loads on first use. Its target is in the top file, beside the program's.
add_languages('cpp', native: false)
spatial_plugin_sources = files('meter.cc', 'plugin.cc', 'transformations.cc')
spatial_plugin_sources += custom_target('stock_systems.c',
  output: 'stock_systems.c',
  command: [python, files(meson.project_source_root() / 'tools/gen_reference_systems.py'), '@OUTPUT@',
    dependency('proj', native: true).get_variable('libdir') / 'libproj.so'],
)
