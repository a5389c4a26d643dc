# Henry Spencer's regular expressions, as PostgreSQL 15 has them. tools/sources.py pins the source.
# The files of port/ take the place of what the engine uses of PostgreSQL's server.
project('spencer', 'c', license: ['PostgreSQL', 'Spencer-99', 'TCL'])

source = 'source-15'
python = find_program('/usr/bin/python3', 'python3', native: true)
fetched = run_command(python,
  meson.current_source_dir() / '../../tools/sources.py', 'postgresql-15', meson.current_source_dir() / source, check: false)
if fetched.returncode() != 0
  error(fetched.stderr())
endif

sources = files('spencer.c')
foreach name : ['regcomp', 'regerror', 'regfree']
  sources += files(source / 'src/backend/regex' / name + '.c')
endforeach
configure_file(input: 'port/classes.c.in', output: 'regc_pg_locale.c', copy: true)

# regexec.c includes rege_dfa.c from its own folder, so it is compiled from a copy beside the adapted file.
engine = source / 'src/backend/regex'
sources += configure_file(input: engine / 'regexec.c', output: 'regexec.c', copy: true)
configure_file(input: engine / 'rege_dfa.c', output: 'rege_dfa.c',
  command: [python, files('adapt_matcher.py'), '@INPUT@', '@OUTPUT@'])

# PostgreSQL's code counts on the first two. Warnings, sanitizers and debug information are for our own code.
spencer_archive = static_library('spencer', sources,
  c_args: ['-fno-strict-aliasing', '-fwrapv', '-w', '-g0'],
  override_options: ['b_sanitize=none', 'b_lto=false', 'b_pgo=off'],
  include_directories: include_directories('include', 'port', source / 'src/include'),
  gnu_symbol_visibility: 'hidden',
  pic: true,
)

spencer_dep = declare_dependency(link_with: spencer_archive, include_directories: include_directories('include'))
