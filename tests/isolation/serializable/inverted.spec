# Write skew through indexes of other methods than btree: each session looks for what the other then adds.
levels: repeatable read, serializable
setup: CREATE TABLE t (tags int[], doc jsonb, words tsvector, during int4range, spot point, n int);
    INSERT INTO t SELECT ARRAY[0, i], jsonb_build_object('k', i), ('all w' || i)::tsvector, int4range(i, i + 1), point(i, i), i
    FROM generate_series(1, 50) i;
    CREATE INDEX ON t USING gin (tags, doc, words) WITH (fastupdate = off);
    CREATE INDEX ON t USING gist (during, spot);
    CREATE INDEX ON t USING hash (n);
    CREATE TABLE u (n int)

session a
setup: BEGIN; SET LOCAL enable_seqscan = off
step elements: SELECT count(*) FROM t WHERE tags @> '{0,100}'
step contained: SELECT count(*) FROM t WHERE doc @> '{"k": 100}'
step prefix: SELECT count(*) FROM t WHERE words @@ 'new:*'
step negation: SELECT count(*) FROM t WHERE words @@ '!w1'
step overlap: SELECT count(*) FROM t WHERE during && '[100,101)'
step inside: SELECT count(*) FROM t WHERE spot <@ box '(99,99),(101,101)'
step equal: SELECT count(*) FROM t WHERE n = 100
step old: SELECT count(*) FROM t WHERE tags @> '{7}'
step a_write: INSERT INTO u VALUES (1)
step a_commit: COMMIT

session b
setup: BEGIN; SELECT count(*) FROM u
step insert: INSERT INTO t VALUES ('{0,100}', '{"k": 100}', 'all newer', '[60,5000)', '(100,100)', 100); COMMIT
step elsewhere: INSERT INTO t VALUES ('{0,200}', '{"k": 200}', 'all other', '[200,201)', '(900,900)', 200); COMMIT
step delete: SET LOCAL enable_seqscan = off; DELETE FROM t WHERE n = 7; COMMIT

permutation: elements a_write insert a_commit
permutation: contained a_write insert a_commit
permutation: prefix a_write insert a_commit
permutation: negation a_write insert a_commit
permutation: overlap a_write insert a_commit
permutation: inside a_write insert a_commit
permutation: equal a_write insert a_commit
permutation: old a_write delete a_commit
permutation: elements contained prefix overlap inside equal a_write elsewhere a_commit
differs at serializable: PostgreSQL records index pages, so it also aborts for keys that are only near those that were read.
