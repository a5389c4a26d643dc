# Tests of the build itself.
test('build/test_memory_orders', python, args: files('test_memory_orders.py'), suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_bench_apps', python, args: files('test_bench_apps.py'), suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_bench_plans', python, args: [files('test_bench_plans.py'), rustdb_program], suite: 'build', protocol: 'tap',
  timeout: 300)
test('build/test_kit', python, args: files('test_kit.py'), suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_ports', python, args: files('test_ports.py'), suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_run_tests', python, args: files('test_run_tests.py'), suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_settings_doc', python, args: [meson.project_source_root() / 'tools/settings_doc.py', '--check'],
  suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_tree', python, args: [files('test_tree.py'), modules], suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_pg_query', python, args: [files('test_pg_query.py'), pg_query_object, pg_query_symbols],
  suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_own_text', python, args: files('test_own_text.py'), suite: 'build', protocol: 'tap', timeout: 300)
test('build/test_sources', python, args: files('test_sources.py'), suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_build_scripts', python, args: files('test_build_scripts.py'), suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_links', python, args: files('test_links.py'), suite: 'build', protocol: 'tap', timeout: 120)
test('build/test_generated', files('../../../tools/oracle.sh'), args: [python.full_path(), files('test_generated.py')],
  suite: 'generated', protocol: 'tap', timeout: 600)
test('build/test_generated_pages', python,
  args: [meson.project_source_root() / 'tools/manual/generate.py', rustdb_program, '--check'],
  suite: 'generated', protocol: 'tap', timeout: 300)
test('build/test_release_check', python, args: files('test_release_check.py'), suite: 'build', protocol: 'tap', timeout: 120)
