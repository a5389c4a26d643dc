/*
 * Upgrades on the simulated disk, with a power cut after each I/O that changes it.
 *
 * The test makes its own old directory. It fills a new one, notes what the catalogs hold, and then ages it: it removes
 * what format 3 has added, removes and alters some of PostgreSQL's built-in objects as if a release had added and
 * changed them, and writes the files of format 2. An upgrade must bring back exactly what was noted.
 */
#include "base/rng.h"
#include "catalog/builtin/rows_int.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/upgrade/upgrade.h"
#include "session/engine/engine_int.h"
#include "unit/session/sql_fixture.h"

#define OK(q, call) ((call) == ST_OK ? (void)0 : sql_fail(#call, &(q)->err))

enum { OID_PG_MONITOR = 3373, OID_INT4_PLUS = 551, OID_PG_ROLES = 12000, OID_SQRT = 1344 };
enum { OID_ABS = 1397, OID_CAST_INT8_INT2 = 10000, OID_WITHDRAWN = 7777 };

typedef struct Old {
    Sql q;
    uint64_t catalogs; /* their hash before they were aged */
} Old;

typedef struct Lines {
    Log log;
    char text[4096];
} Lines;

/* ---- engines ---- */

static void keep_line(void *sink, const char *line, size_t len)
{
    Lines *lines = sink;
    const size_t at = strlen(lines->text);
    (void)snprintf(lines->text + at, sizeof lines->text - at, "%.*s", (int)len, line);
}

static Status try_start(Sql *q, Lines *lines)
{
    static const char *const settings[] = {"buffer_pool_size",          "16MB", "max_connections", "10",
                                           "max_prepared_transactions", "4"};
    OK(q, simdisk_vfs(q->disk, &q->err, &q->vfs));
    if (lines != NULL) {
        *lines = (Lines){.log = {.min_level = LOG_INFO, .write_line = keep_line, .sink = lines}};
    }
    const EngineOptions o = {.vfs = q->vfs,
                             .budget = &q->root,
                             .log = lines != NULL ? &lines->log : NULL,
                             .settings = settings,
                             .n_settings = ARRAY_LEN(settings) / 2,
                             .no_threads = true};
    Status st = engine_open(&o, &q->err, &q->engine);
    if (st != ST_OK) {
        vfs_free(q->vfs);
    }
    return st;
}

static void start(Sql *q, Lines *lines)
{
    OK(q, try_start(q, lines));
    q->session = sql_session(q);
}

static void prepare_on(Sql *q, SimDisk *disk)
{
    sql_prepare(q);
    simdisk_free(q->disk);
    q->disk = disk;
}

static void prepare_copy(Sql *q, Sql *of)
{
    SimDisk *disk;
    OK(of, simdisk_survivor(of->disk, UINT64_MAX, &of->err, &disk));
    prepare_on(q, disk);
}

/* Without a checkpoint, so the next start has log to replay. */
static void kill_engine(Sql *q)
{
    OK(q, wal_wait(&q->cx, engine_store(q->engine), wal_end(engine_store(q->engine))));
    session_close(q->session);
    sql_close_engine(q, false);
}

static void run(Sql *q, const char *text)
{
    if (sql_run(q->session, text, &q->answer) != ST_OK) {
        sql_fail(text, session_error(q->session));
    }
}

/* ---- the catalogs from within ---- */

static void each_database(Sql *q, void (*fn)(Sql *q, CatView *v, void *arg), void *arg)
{
    CatView v;
    CatRowSet all;
    OK(q, internal_begin(&q->cx, q->engine->catalog, 0, &v));
    OK(q, internal_end(&q->cx, &v, cat_find(&q->cx, &v, pg_database_oid_index, NULL, 0, &all)));
    for (uint32_t i = 0; i <= all.n; i++) {
        OK(q, internal_begin(&q->cx, q->engine->catalog, i < all.n ? cat_get_oid(all.rows[i].values) : 0, &v));
        fn(q, &v, arg);
        OK(q, internal_end(&q->cx, &v, ST_OK));
    }
}

typedef struct Scan {
    CatView *v;
    CatTableNo table;
    uint64_t *sum;
} Scan;

static void scan_tables(Sql *q, Scan *scan, Status (*fn)(void *arg, Ctx *cx, const CatRow *row))
{
    for (scan->table = 0; scan->table < CAT_rdb_storage; scan->table++) {
        if (cat_table_defs[scan->table].shared == (scan->v->database == 0)) {
            OK(q, cat_scan(&q->cx, scan->v, scan->table, fn, scan));
        }
    }
}

static Status hash_row(void *arg, Ctx *cx, const CatRow *row)
{
    const Scan *s = arg;
    (void)cx;
    *s->sum += builtin_row_hash(s->v->database + s->table, &s->v->catalog->shapes[s->table], row->values, UINT64_MAX);
    return ST_OK;
}

static void hash_database(Sql *q, CatView *v, void *sum)
{
    scan_tables(q, &(Scan){.v = v, .sum = sum}, hash_row);
}

static uint64_t hash_catalogs(Sql *q)
{
    uint64_t sum = 0;
    each_database(q, hash_database, &sum);
    return sum;
}

/* ---- ageing ---- */

static bool is_added_later(CatTableNo table, Oid oid)
{
    return (oid >= OID_FIRST_OWN && oid < OID_FIRST_NORMAL) ||
           (oid == OID_SQRT && (table == CAT_pg_proc || table == CAT_pg_description)) ||
           (oid == OID_MONEY && (table == CAT_pg_type || table == CAT_pg_description)) ||
           (oid == OID_INT4_PLUS && (table == CAT_pg_operator || table == CAT_pg_description)) ||
           (oid == OID_CAST_INT8_INT2 && table == CAT_pg_cast) ||
           (oid == OID_PG_MONITOR && (table == CAT_pg_authid || table == CAT_pg_auth_members));
}

static Status age_row(void *arg, Ctx *cx, const CatRow *row)
{
    const Scan *s = arg;
    const Oid oid = cat_get_oid(&row->values[s->table == CAT_pg_depend || s->table == CAT_pg_auth_members]);
    if (s->table == CAT_sql_parts || s->table == CAT_pg_trigger || s->table == CAT_pg_shdepend ||
        (cat_table_defs[s->table].schema == OID_PG_CATALOG && is_added_later(s->table, oid))) {
        return cat_delete(cx, s->v, s->table, row);
    }
    if (s->table == CAT_pg_class && oid == OID_PG_ROLES) { /* whose privileges the user has changed */
        return cat_set(cx, s->v, s->table, row, &(CatSet){pg_class_relhasrules, cat_bool(false)}, 1);
    }
    if (s->table == CAT_pg_proc && oid == OID_ABS) { /* another function has the name, and goes away */
        return cat_set(cx, s->v, s->table, row, &(CatSet){pg_proc_oid, cat_oid(OID_WITHDRAWN)}, 1);
    }
    return s->table == CAT_pg_description && oid == OID_ABS ? cat_delete(cx, s->v, s->table, row) : ST_OK;
}

static void age_database(Sql *q, CatView *v, void *arg)
{
    (void)arg;
    scan_tables(q, &(Scan){.v = v}, age_row);
    HeapValue complete[CAT_COLUMNS_MAX];
    shared_depend_complete_row(complete);
    OK(q, delete_where(&q->cx, v, rdb_counter_id_index, complete, 1));
    /* One table of each database is missing too, as a private one would be that a release adds. */
    const CatTableNo missing = v->database == 0 ? CAT_rdb_upgrade : CAT_pg_transform;
    const CatSpan indexes = v->catalog->indexes[missing];
    OK(q, storage_drop(&q->cx, v, v->database, cat_table_defs[missing].oid, NULL));
    for (unsigned x = 0; x < indexes.n; x++) {
        OK(q, storage_drop(&q->cx, v, v->database, cat_index_defs[indexes.first + x].oid, NULL));
    }
}

static void read_file(Sql *q, const char *name, StrBuf *out)
{
    Vfs *vfs;
    strbuf_reset(out);
    OK(q, simdisk_vfs(q->disk, &q->err, &vfs));
    OK(q, directory_read(vfs, name, out, &q->err));
    vfs_free(vfs);
}

static void write_file(Sql *q, const char *name, Str content)
{
    Vfs *vfs;
    OK(q, simdisk_vfs(q->disk, &q->err, &vfs));
    OK(q, directory_write(vfs, name, content, &q->err));
    vfs_free(vfs);
}

static void write_root(Sql *q, uint64_t format, uint64_t columns)
{
    uint64_t words[16];
    read_file(q, "catalog.root", &q->answer);
    memcpy(words, q->answer.p, sizeof words);
    words[1] = format;
    words[10] = 0;
    words[11] = columns;
    words[15] = 0;
    for (unsigned i = 0; i < 15; i++) {
        words[15] = mix64(words[15] ^ words[i]);
    }
    write_file(q, "catalog.root", (Str){(const char *)words, sizeof words});
}

static void leave_as_format_2(Sql *q)
{
    kill_engine(q);
    write_root(q, 2, 0);
    write_file(q, "rustdb.version", STR_LIT("2\n"));
}

static int make_old(void **state)
{
    static Old old;
    Sql *q = &old.q;
    sql_prepare(q);
    start(q, NULL);
    run(q, "CREATE ROLE reader; CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t VALUES (1);"
           "REVOKE SELECT ON pg_roles FROM PUBLIC; GRANT SELECT (rolname) ON pg_authid TO reader;"
           "COMMENT ON SCHEMA pg_catalog IS 'mine'; COMMENT ON SCHEMA public IS NULL;"
           "ALTER ROLE postgres CONNECTION LIMIT 9; ALTER SCHEMA information_schema OWNER TO reader");
    Session *other = sql_session_as(q, "postgres", "template1");
    SQL_AS(q, other, "DROP SCHEMA public", "DROP SCHEMA\n");
    session_close(other);
    run(q, "BEGIN; INSERT INTO t VALUES (2); CREATE TABLE born (b int); GRANT SELECT ON pg_shadow TO reader;"
           "CREATE ROLE late; PREPARE TRANSACTION 'waits'");
    run(q, "CHECKPOINT");
    old.catalogs = hash_catalogs(q);
    each_database(q, age_database, NULL);
    assert_int_not_equal(hash_catalogs(q), old.catalogs);
    leave_as_format_2(q);
    *state = &old;
    return 0;
}

static int drop_old(void **state)
{
    sql_done(&((Old *)*state)->q);
    return 0;
}

/* ---- the tests ---- */

static void report(void *arg, const char *text)
{
    (void)arg;
    print_error("%s\n", text);
}

static void assert_sound(Sql *q)
{
    CatalogCheck check = {.report = report};
    OK(q, engine_check(q->engine, &check, &q->err));
    assert_int_equal(check.problems, 0);
}

static bool has_all_shared_dependencies(Sql *q)
{
    CatView v;
    bool is_complete = false;
    OK(q, internal_begin(&q->cx, q->engine->catalog, 0, &v));
    OK(q, internal_end(&q->cx, &v, shared_depend_is_complete(&q->cx, &v, &is_complete)));
    return is_complete;
}

static void assert_upgraded(Sql *q, const Old *old)
{
    assert_int_equal(hash_catalogs(q), old->catalogs);
    SQL(q, "SELECT format, reached_at IS NULL FROM rustdb_upgrades WHERE format <= 3", "2|t\n3|f\nSELECT 2\n");
    assert_false(has_all_shared_dependencies(q));
    run(q, "COMMIT PREPARED 'waits'");
    assert_true(has_all_shared_dependencies(q));
    SQL(q, "SELECT count(*) FROM pg_shdepend WHERE refobjid = 'reader'::regrole", "3\nSELECT 1\n");
    SQL(q, "SELECT sum(a), has_table_privilege('reader', 'pg_shadow', 'SELECT'), (SELECT count(*) FROM born) FROM t",
        "3|t|0\nSELECT 1\n");
    assert_sound(q);
}

static void an_upgrade_restores_the_builtins_and_runs_once(void **state)
{
    Sql q;
    Lines lines;
    Old *old = *state;
    prepare_copy(&q, &old->q);
    start(&q, &lines);
    assert_non_null(strstr(lines.text, "from format 2 to "));
    assert_non_null(strstr(lines.text, "database \"template1\" (1 of 2)"));
    assert_non_null(strstr(lines.text, "step to format 3"));
    assert_null(strstr(lines.text, "WARNING"));
    assert_upgraded(&q, old);
    kill_engine(&q);
    start(&q, &lines);
    assert_null(strstr(lines.text, "upgrad"));
    sql_close(&q);
}

static void the_check_finds_a_missing_shared_dependency(void **state)
{
    Sql q;
    CatView v;
    CatalogCheck check = {.report = report};
    prepare_copy(&q, &((Old *)*state)->q);
    start(&q, NULL);
    assert_upgraded(&q, *state);
    OK(&q, internal_begin(&q.cx, q.engine->catalog, 0, &v));
    OK(&q, internal_end(&q.cx, &v, shared_depend_forget(&q.cx, &v, OID_POSTGRES_DB)));
    OK(&q, engine_check(q.engine, &check, &q.err));
    assert_int_equal(check.problems, 1);
    kill_engine(&q);
    sql_done(&q);
}

/* Whatever a cut leaves, either the old program's files are all as they were, or the version is raised. */
static void assert_version_comes_first(Sql *q, Sql *old)
{
    static const char *const files[] = {"catalog.root", "control"};
    read_file(q, "rustdb.version", &q->answer);
    const bool raised = strcmp(q->answer.p, "2\n") != 0;
    for (unsigned i = 0; !raised && i < ARRAY_LEN(files); i++) {
        read_file(q, files[i], &q->answer);
        read_file(old, files[i], &old->answer);
        assert_true(str_eq(strbuf_str(&q->answer), strbuf_str(&old->answer)));
    }
}

static void restart_after_cut(Sql *q, Old *old, uint64_t io, uint64_t survive_seed)
{
    Sql after;
    SimDisk *survivor;
    OK(q, simdisk_survivor_at(q->disk, io, survive_seed, &q->err, &survivor));
    prepare_on(&after, survivor);
    assert_version_comes_first(&after, &old->q);
    start(&after, NULL);
    assert_upgraded(&after, old);
    kill_engine(&after);
    sql_done(&after);
}

static void a_power_cut_at_any_io_loses_nothing(void **state)
{
    Sql q;
    Old *old = *state;
    unsigned cuts = 0;
    prepare_copy(&q, &old->q);
    OK(&q, simdisk_record(q.disk, true, &q.err));
    start(&q, NULL);
    for (uint64_t io = 0; (io = simdisk_next_change(q.disk, io)) != 0; cuts++) {
        /* Of what was not synced a random part survives, and then in turn nothing or all. */
        restart_after_cut(&q, old, io, mix64(io));
        restart_after_cut(&q, old, io, cuts % 2 == 0 ? 0 : UINT64_MAX);
    }
    print_message("# %u of %llu I/Os change the disk\n", cuts, (unsigned long long)simdisk_io_count(q.disk));
    assert_true(cuts > 10);
    sql_close(&q);
}

/* The database is left whole while `obstacle` stands, and is upgraded by the first start after `remedy`. */
static void assert_postponed(const char *obstacle, const char *warning, const char *remedy)
{
    Sql q;
    Lines lines;
    sql_prepare(&q);
    start(&q, NULL);
    each_database(&q, age_database, NULL);
    run(&q, obstacle);
    leave_as_format_2(&q);
    start(&q, &lines);
    assert_non_null(strstr(lines.text, warning));
    SQL(&q, "SELECT count(*) FROM pg_proc WHERE proname = 'rustdb_format_version'", "0\nSELECT 1\n");
    run(&q, remedy);
    kill_engine(&q);
    start(&q, &lines);
    assert_null(strstr(lines.text, "WARNING"));
    SQL(&q, "SELECT count(*) FROM rustdb_upgrades WHERE format <= 3", "2\nSELECT 1\n");
    assert_sound(&q);
    sql_close(&q);
}

static void a_prepared_transaction_on_a_changed_row_postpones_its_database(void **state)
{
    (void)state;
    assert_postponed("BEGIN; REVOKE SELECT ON pg_roles FROM PUBLIC; PREPARE TRANSACTION 'x'", "pg_prepared_xacts",
                     "COMMIT PREPARED 'x'");
}

static void a_users_relation_keeps_its_name(void **state)
{
    Sql q;
    Lines lines;
    (void)state;
    sql_prepare(&q);
    start(&q, NULL);
    each_database(&q, age_database, NULL);
    run(&q, "CREATE TABLE rustdb_upgrades AS SELECT 7 AS a; CREATE VIEW v AS TABLE rustdb_upgrades");
    leave_as_format_2(&q);
    start(&q, &lines);
    assert_non_null(strstr(lines.text, "\"rustdb_upgrades\" hides a relation"));
    SQL(&q, "TABLE public.rustdb_upgrades UNION ALL TABLE v", "7\n7\nSELECT 2\n");
    sql_close(&q);
}

static void foreign_keys_get_their_triggers(void **state)
{
    Sql q;
    (void)state;
    sql_prepare(&q);
    start(&q, NULL);
    run(&q, "CREATE TABLE p (a int PRIMARY KEY); CREATE TABLE c (a int REFERENCES p);"
            "CREATE TABLE locked (a int PRIMARY KEY, b int CONSTRAINT k REFERENCES locked)");
    each_database(&q, age_database, NULL);
    run(&q, "BEGIN; ALTER TABLE locked DROP CONSTRAINT k; PREPARE TRANSACTION 'x'");
    leave_as_format_2(&q);
    start(&q, NULL);
    SQL(&q, "SELECT tgrelid::regclass::text, count(*) FROM pg_trigger GROUP BY 1 ORDER BY 1", "c|2\np|2\nSELECT 2\n");
    run(&q, "ROLLBACK PREPARED 'x'");
    assert_int_equal(sql_run(q.session, "INSERT INTO locked VALUES (1, 2)", &q.answer), ST_FOREIGN_KEY_VIOLATION);
    run(&q, "ALTER TABLE locked DISABLE TRIGGER ALL; INSERT INTO locked VALUES (1, 2)");
    assert_sound(&q);
    sql_close(&q);
}

/* As format 2 has stored what is computed from text. */
static Status give_collation(void *arg, Ctx *cx, const CatRow *row)
{
    const Scan *s = arg;
    const Oid defaults[] = {COLLATION_DEFAULT, COLLATION_DEFAULT};
    if (s->table == CAT_pg_attribute && cat_get_oid(row->values) >= OID_FIRST_NORMAL &&
        (int16_t)row->values[pg_attribute_attnum].u16 > 0 &&
        cat_get_oid(&row->values[pg_attribute_attcollation]) == 0) {
        return cat_set(cx, s->v, s->table, row, &(CatSet){pg_attribute_attcollation, cat_oid(COLLATION_DEFAULT)}, 1);
    }
    if ((s->table != CAT_pg_index && s->table != CAT_pg_partitioned_table) ||
        cat_get_oid(row->values) < OID_FIRST_NORMAL) {
        return ST_OK;
    }
    CatSet set = {.column = s->table == CAT_pg_index ? (unsigned)pg_index_indcollation
                                                     : (unsigned)pg_partitioned_table_partcollation};
    const Status st = cat_vector(cx, OID_OID, 0, defaults, sizeof defaults[0], ARRAY_LEN(defaults), &set.value);
    return st == ST_OK ? cat_set(cx, s->v, s->table, row, &set, 1) : st;
}

static void give_collations(Sql *q, CatView *v, void *arg)
{
    (void)arg;
    scan_tables(q, &(Scan){.v = v}, give_collation);
}

static void types_without_collations_lose_them(void **state)
{
    Sql q;
    (void)state;
    sql_prepare(&q);
    start(&q, NULL);
    run(&q, "CREATE DOMAIN word AS text; CREATE TABLE t (ts timestamptz, s text, w word[], n int[]);"
            "INSERT INTO t VALUES ('2020-01-01 00:00+0', 'a');"
            "CREATE INDEX zone ON t ((ts AT TIME ZONE 'Europe/Prague'), lower(s));"
            "CREATE TABLE made AS SELECT s, length(s) FROM t; CREATE INDEX ON made (length, s);"
            "CREATE INDEX ON made USING brin (length, s); CREATE VIEW v AS SELECT s LIKE 'a' AS b, s FROM t;"
            "CREATE TABLE parts (LIKE made) PARTITION BY RANGE (length, s)");
    const uint64_t catalogs = hash_catalogs(&q);
    each_database(&q, give_collations, NULL);
    assert_int_not_equal(hash_catalogs(&q), catalogs);
    kill_engine(&q);
    write_root(&q, 3, 0);
    write_file(&q, "rustdb.version", STR_LIT("3\n"));
    start(&q, NULL);
    assert_int_equal(hash_catalogs(&q), catalogs);
    SQL(&q, "SELECT pg_get_indexdef('zone'::regclass) ~ 'COLLATE'", "f\nSELECT 1\n");
    assert_sound(&q);
    sql_close(&q);
}

/* The rows of a table are written without its last column, as by a program that did not have that column. */
static void a_catalog_column_may_be_appended(void **state)
{
    Sql q;
    CatView v;
    CatRowSet set;
    (void)state;
    sql_prepare(&q);
    start(&q, NULL);
    Catalog *c = q.engine->catalog;
    c->columns[CAT_pg_db_role_setting].n--;
    c->shapes[CAT_pg_db_role_setting].layout.n_columns--;
    OK(&q, internal_begin(&q.cx, c, 0, &v));
    OK(&q,
       internal_end(&q.cx, &v, cat_insert(&q.cx, &v, CAT_pg_db_role_setting, (HeapValue[]){cat_oid(1), cat_oid(0)})));
    kill_engine(&q);
    write_root(&q, CATALOG_FORMAT, 1);
    start(&q, NULL);
    SQL(&q, "TABLE pg_db_role_setting", "1|0|~\nSELECT 1\n");
    run(&q, "ALTER ROLE postgres SET work_mem = '2MB'");
    OK(&q, internal_begin(&q.cx, q.engine->catalog, 0, &v));
    OK(&q, cat_find(&q.cx, &v, pg_db_role_setting_databaseid_rol_index, NULL, 0, &set));
    const CatSet config = {pg_db_role_setting_setconfig, set.rows[0].values[pg_db_role_setting_setconfig]};
    OK(&q, internal_end(&q.cx, &v, cat_set(&q.cx, &v, CAT_pg_db_role_setting, &set.rows[1], &config, 1)));
    SQL(&q, "TABLE pg_db_role_setting ORDER BY 1", "0|10|{work_mem=2MB}\n1|0|{work_mem=2MB}\nSELECT 2\n");
    assert_sound(&q);
    sql_close(&q);
}

static void a_newer_directory_is_refused_untouched(void **state)
{
    Sql newer, q;
    Old *old = *state;
    prepare_copy(&newer, &old->q);
    write_file(&newer, "rustdb.version", STR_LIT("99\n"));
    prepare_copy(&q, &newer);
    OK(&q, simdisk_record(q.disk, true, &q.err));
    assert_int_equal(try_start(&q, NULL), ST_FEATURE_NOT_SUPPORTED);
    assert_non_null(strstr(q.err.hint, "newer RustDB"));
    assert_int_equal(simdisk_next_change(q.disk, 0), 0);

    err_clear(&q.err);
    write_file(&q, "rustdb.version", STR_LIT("2\n"));
    write_root(&q, CATALOG_FORMAT, UINT16_MAX); /* the same format, with more catalog columns */
    assert_int_equal(try_start(&q, NULL), ST_FEATURE_NOT_SUPPORTED);
    assert_non_null(strstr(q.err.message, "another version"));
    sql_done(&q);
    sql_done(&newer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_upgrade_restores_the_builtins_and_runs_once),
        cmocka_unit_test(the_check_finds_a_missing_shared_dependency),
        cmocka_unit_test(a_prepared_transaction_on_a_changed_row_postpones_its_database),
        cmocka_unit_test(a_users_relation_keeps_its_name),
        cmocka_unit_test(foreign_keys_get_their_triggers),
        cmocka_unit_test(types_without_collations_lose_them),
        cmocka_unit_test(a_catalog_column_may_be_appended),
        cmocka_unit_test(a_newer_directory_is_refused_untouched),
        cmocka_unit_test(a_power_cut_at_any_io_loses_nothing),
    };
    return cmocka_run_group_tests(tests, make_old, drop_old);
}
