# rustdb-spatial.so, which the engine loads on first use, and its worker rustdb-geos. Their targets are in the top file,
# beside the program's.
spatial_worker_sources = files('channel.cc', 'worker_main.cc')
spatial_plugin_exports = meson.current_source_dir() / 'exports.map'
spatial_plugin_sources = files('channel.cc', 'dispatch.cc', 'meter.cc', 'plugin.cc', 'redirect.cc', 'transformations.cc',
  'workers.cc')
spatial_plugin_sources += custom_target('stock_systems.c',
  output: 'stock_systems.c',
  command: [python, files(meson.project_source_root() / 'tools/gen_reference_systems.py'), '@OUTPUT@',
    dependency('proj', native: true).get_variable('libdir') / 'libproj.so'],
)
