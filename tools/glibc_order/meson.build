# glibc_tables: the source that defines src/types/text/glibc_tables.h. All builds of a checkout share it.

# Meson configures again when a file that it has read changes.
fs.read('collate_source.py')

message('Reading the locales of glibc 2.36 (a download of 19 MB, unless it is cached)')
glibc_folder = meson.project_source_root() / 'subprojects/glibc-2.36'
written = run_command(python, files('write_tables.py'), glibc_folder, check: false)
if written.returncode() != 0
  error(written.stderr())
endif
glibc_tables = custom_target('glibc_tables',
  output: 'glibc_tables.c',
  command: [find_program('cp'), glibc_folder / 'glibc_tables.c', '@OUTPUT@'],
  depend_files: files('write_tables.py'),
)

# glibc_classes: the source that defines src/types/text/glibc_classes.h.
glibc_classes = custom_target('glibc_classes',
  output: 'glibc_classes.c',
  command: [python, files('write_classes.py'), glibc_folder, '@OUTPUT@'],
)
