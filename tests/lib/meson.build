# The library as its users see it: rustdb.h and librustdb.so alone.
library_include = include_directories('../../include')

test('lib/test_library',
  executable('lib_test_library', 'test_library.c', include_directories: library_include, link_with: rustdb_shared, dependencies: [cmocka_dep, common_deps]),
  suite: 'lib', protocol: 'tap', env: cmocka_env, timeout: 600)

library_examples = []
foreach example : ['people', 'columns', 'rows']
  library_examples += executable('example_' + example, '../../examples' / example + '.c',
    include_directories: library_include, link_with: rustdb_shared, c_args: '-std=c99')
endforeach
test('lib/test_package', python, args: [files('test_package.py'), meson.project_build_root(), library_examples],
  suite: 'lib', protocol: 'tap', timeout: 600)
test('lib/test_entry_point', python, args: [files('test_entry_point.py'), rustdb_program], suite: 'lib', protocol: 'tap', timeout: 600)
test('lib/test_kubernetes', python, args: [files('test_kubernetes.py'), rustdb_program], suite: 'lib', protocol: 'tap', timeout: 600)
if not sanitized
  foreach name : ['test_python', 'test_python_core', 'test_python_frames', 'test_python_notebook', 'test_python_workers']
    test('lib/' + name, python, args: [files(name + '.py'), meson.project_build_root()], depends: [python_core, rustdb_program],
      suite: 'lib', protocol: 'tap', timeout: 600)
  endforeach
  test('lib/test_dist', python, args: [files('test_dist.py'), meson.project_build_root()], depends: python_core,
    suite: 'lib', protocol: 'tap', timeout: 600)
  test('lib/test_deb', python, args: [files('test_deb.py'), meson.project_build_root()], suite: 'lib', protocol: 'tap', timeout: 600)
endif
