# sqllogictest files over the wire; their answers are PostgreSQL 15's (tools/slt_record.py).
# Under a sanitizer they take so long that two servers share them.
halves = {'sql/files_odd': ['--every=2'], 'sql/files_even': ['--every=2', '--offset=1']}
foreach name, part : sanitized ? halves : {'sql/files': []}
  test(name, python, args: [files('run.py'), rustdb_program, part],
    suite: ['sql', 'sanitized'], protocol: 'tap', env: stack_env, timeout: 900, priority: 2)
endforeach

# A quarter of them with the same answers in-process, through the library. `make hostile-each` runs all.
if not sanitized # their runtime must be the first library, and here it would come after Python
  test('sql/files_in_process', python, args: [files('run.py'), rustdb_shared, '--every', '4'],
    suite: 'sql', protocol: 'tap', timeout: 900)
endif

# And under conditions that are rare, two at a time, each pair on another quarter. `make hostile-each` tries each on all.
offset = 0
foreach how : [['small_vectors', 'small_pool'], ['equal_hashes', 'frozen'], ['files', 'crashes'], ['parallel', 'shipped']]
  test('sql/files_with_' + '_and_'.join(how), python,
    args: [files('run.py'), rustdb_program, '--hostile', how[0], '--hostile', how[1], '--every=4', f'--offset=@offset@'],
    suite: 'hostile', protocol: 'tap', timeout: 1800, priority: 1)
  offset += 1
endforeach

# A tenth of the test files from elsewhere, where they are at hand.
corpus = meson.project_source_root() / '..' / 'shared' / 'corpus'
test('sql/corpus', python,
  args: [files('run.py'), rustdb_program, corpus / 'sqlite', corpus / 'duckdb', corpus / 'tpch', '--every', '10'],
  suite: 'sql', protocol: 'tap', timeout: 900)

# Random statements, compared with PostgreSQL's answers at once.
test('sql/random', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_statements.py'), rustdb_program, '--rounds', '12'],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_small_types', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_small_types.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_wide', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_wide.py'), rustdb_program, '--rounds', '3'],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_long', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_long.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_ranges', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_ranges.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_search', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_search.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_regex', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_regex.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_order', python, args: [files('random_order.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_json', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_json.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_foreign', python, args: [files('random_foreign.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_foreign_unlike', python, args: [files('random_foreign_unlike.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_extensions', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_extensions.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_routines', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_routines.py'), rustdb_program, '--rounds', '30'],
  suite: 'sql', protocol: 'tap', timeout: 900)

test('sql/random_partitions', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('random_partitions.py'), rustdb_program, '--rounds', '12'],
  suite: 'sql', protocol: 'tap', timeout: 900)

# Every type and its special values on every fast path.
test('sql/matrix', files('../../tools/oracle.sh'),
  args: [python.full_path(), files('matrix/run.py'), rustdb_program],
  suite: 'sql', protocol: 'tap', timeout: 1800)
