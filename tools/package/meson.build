# The man page and the bash completion, written from the program's --help.
from_help = [python, files('from_help.py')]

man_page = custom_target('rustdb.1',
  output: 'rustdb.1',
  command: [from_help, 'man', rustdb_program],
  depend_files: 'rustdb.1.in',
  capture: true,
  install: true,
  install_dir: get_option('mandir') / 'man1',
)
completion = custom_target('completion',
  output: 'rustdb',
  command: [from_help, 'bash', rustdb_program],
  depend_files: 'completion.bash.in',
  capture: true,
  install: true,
  install_dir: get_option('datadir') / 'bash-completion/completions',
)
meson.add_install_script('install-plugin.sh')
alias_target('installed', rustdb_program, rustdb_shared, rustdb_static, man_page, completion)
