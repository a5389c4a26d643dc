python_headers = run_command(python, '-c', 'import sysconfig; print(sysconfig.get_path("include"))', check: true).stdout().strip()
has_python_headers = fs.exists(python_headers / 'Python.h')
python_core_sources = files(
  '../../../src/arrow/c_data.c',
  'frame.c',
  'frame_types.c',
  'many.c',
  'module.c',
  'parameters.c',
  'result.c',
  'session.c',
  'signals.c',
  'statements.c',
  'transfer.c',
)
