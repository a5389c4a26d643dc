/*
 * cli/restore/table.c: see table.h. Queries of the restored catalog write the statements that the server runs.
 */
#include "cli/restore/table.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/try.h"
#include "cli/restore/texts.h"
#include "session/client_text.h"
#include "session/worker.h"

enum { SEND_BYTES = 256 * 1024 };

/* Each query sees the old table as the row `t` of pg_class, with the new name in t.new_name, and its columns as `a`. */
static const char SUBJECT[] = "WITH t AS (SELECT *, %L::text AS new_name FROM pg_class WHERE oid = to_regclass(%L) AND "
                              "relkind IN ('r', 'p', 'm')),"
                              " a AS (SELECT *, CASE WHEN attidentity <> '' OR def = 'nextval(''' || replace(owned, "
                              "'''', '''''') || '''::regclass)'"
                              "   THEN owned END AS seq"
                              "  FROM (SELECT x.*, pg_get_serial_sequence(t.oid::regclass::text, attname) AS owned,"
                              "    pg_get_expr(adbin, adrelid) AS def"
                              "   FROM t, pg_attribute x LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum"
                              "   WHERE attrelid = t.oid AND attnum > 0 AND NOT attisdropped) columns) %s";

static const char CREATION[] =
    "SELECT format('CREATE TABLE %s (%s)', new_name, ("
    "  SELECT string_agg(format('%I %s', attname, format_type(atttypid, atttypmod))"
    "   || coalesce((SELECT format(' COLLATE %s.%I', collnamespace::regnamespace, collname) FROM pg_collation c"
    "                WHERE c.oid = attcollation AND c.oid <> y.typcollation), '')"
    "   || CASE WHEN attnotnull THEN ' NOT NULL' ELSE '' END, ', ' ORDER BY attnum)"
    "  FROM a JOIN pg_type y ON y.oid = atttypid)) FROM t";

static const char OPTIONS[] =
    "SELECT ' WITH (' || string_agg(format('%I = %L', option_name, option_value), ', ') || ')'"
    " FROM t, pg_options_to_table(reloptions) WHERE relkind <> 'm'";

static const char READING[] = "SELECT format('COPY (SELECT * FROM %s %s) TO STDOUT', CASE WHEN relkind <> 'p' THEN "
                              "'ONLY' END, oid::regclass) FROM t";

static const char PROTECTION[] =
    "SELECT format('ALTER TABLE %s ENABLE ROW LEVEL SECURITY', new_name) FROM t WHERE relrowsecurity"
    " UNION ALL SELECT format('ALTER TABLE %s FORCE ROW LEVEL SECURITY', new_name) FROM t WHERE relforcerowsecurity";

/* The ways to give the code its author, best first. A superuser's own code needs none. */
static const char AUTHORSHIP[] =
    ", o AS (SELECT new_name, rolname, rolsuper, label FROM t JOIN pg_roles r ON r.oid = relowner"
    "  LEFT JOIN pg_seclabel ON objoid = t.oid AND classoid = 'pg_class'::regclass AND provider = 'author')"
    " SELECT way FROM o, LATERAL (VALUES"
    "  (1, CASE WHEN NOT rolsuper THEN format('ALTER TABLE %s OWNER TO %I', new_name, rolname)"
    "   || coalesce('; SECURITY LABEL FOR author ON TABLE ' || new_name || ' IS ' || quote_literal(label), '') END),"
    "  (2, format('SECURITY LABEL FOR author ON TABLE %s IS %L', new_name, coalesce(label, rolname)))) ways (n, way)"
    " WHERE NOT rolsuper OR label IS NOT NULL ORDER BY n";

/* These give the queries that write the statements. A serial column becomes an identity column, with a sequence of its own. */
static const char SEQUENCES[] =
    "SELECT format('SELECT %L || format('' %%s, %%L)'', last_value, is_called) FROM %s',"
    "  format('ALTER TABLE %s ALTER %I ADD GENERATED %s AS IDENTITY (INCREMENT %s MINVALUE %s MAXVALUE %s START %s %s);"
    " SELECT setval(pg_get_serial_sequence(%L, %L),', new_name, attname,"
    "   CASE WHEN attidentity = 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END, seqincrement, seqmin, seqmax, seqstart,"
    "   CASE WHEN seqcycle THEN 'CYCLE' END, new_name, attname), seq)"
    " FROM t, a JOIN pg_sequence ON seqrelid = seq::regclass ORDER BY attnum";

/* Indexes get new names, since the old table may still exist. */
static const char *const ADDITIONS[] = {
    ("SELECT format('ALTER TABLE %s ALTER %I SET DEFAULT %s', new_name, attname, def)"
     " FROM t, a WHERE def IS NOT NULL AND attgenerated = '' AND seq IS NULL ORDER BY attnum"),

    ("SELECT format('ALTER TABLE %s ADD %s%s', new_name, CASE WHEN contype = 'c' THEN format('CONSTRAINT %I ', "
     "conname) END,"
     "  pg_get_constraintdef(c.oid))"
     " FROM t JOIN pg_constraint c ON conrelid = t.oid WHERE contype IN ('p', 'u', 'x', 'c') ORDER BY c.oid"),

    ("SELECT format('CREATE %sINDEX ON %s', u, new_name) || substr(pg_get_indexdef(i.oid), 1 + length(format("
     "  'CREATE %sINDEX %I ON %s%s', u, i.relname, CASE WHEN i.relkind = 'I' THEN 'ONLY ' END, t.oid::regclass)))"
     " FROM t JOIN (SELECT *, CASE WHEN indisunique THEN 'UNIQUE ' END AS u FROM pg_index) x ON indrelid = t.oid"
     "  JOIN pg_class i ON i.oid = indexrelid"
     " WHERE indisvalid AND NOT EXISTS (SELECT FROM pg_constraint WHERE conindid = i.oid AND contype <> 'f') ORDER BY "
     "i.oid"),

    ("SELECT format('COMMENT ON %s IS %L', coalesce('COLUMN ' || new_name || '.' || quote_ident(attname), 'TABLE ' || "
     "new_name),"
     "  description)"
     " FROM t JOIN pg_description ON objoid = t.oid AND classoid = 'pg_class'::regclass LEFT JOIN a ON attnum = "
     "objsubid"),
};

static const char OMISSIONS[] =
    "SELECT format('constraint %I: %s', conname, pg_get_constraintdef(c.oid))"
    "  FROM t JOIN pg_constraint c ON conrelid = t.oid AND contype = 'f'"
    " UNION ALL SELECT format('trigger %I', tgname) FROM t JOIN pg_trigger ON tgrelid = t.oid AND NOT tgisinternal"
    " UNION ALL SELECT format('policy %I', polname) FROM t JOIN pg_policy ON polrelid = t.oid"
    " UNION ALL SELECT format('rule %I', rulename) FROM t JOIN pg_rewrite ON ev_class = t.oid AND relkind <> 'm'"
    " UNION ALL SELECT format('the expression of generated column %I', attname) FROM a WHERE attgenerated <> ''"
    " UNION ALL SELECT format('the rows of child table %s', inhrelid::regclass)"
    "  FROM t JOIN pg_inherits ON inhparent = t.oid AND relkind = 'r'"
    " UNION ALL SELECT 'the division into partitions' FROM t WHERE relkind = 'p'"
    " UNION ALL SELECT format('privileges %s', relacl) FROM t WHERE relacl IS NOT NULL"
    " UNION ALL SELECT format('privileges %s on column %I', attacl, attname) FROM a WHERE attacl IS NOT NULL";

typedef struct Copy {
    Ctx *cx;
    TableRestore *table;
    Session *past;
    Texts texts; /* the answers of the last query */
    StrBuf rows; /* not sent yet */
} Copy;

/* ---- the restored engine; its errors stay in the session until the end ---- */

static Status collect(Copy *c, const char *sql)
{
    return texts_collect(c->cx, c->past, sql, &c->texts);
}

static Status ask_catalog(Copy *c, const char *query)
{
    c->texts.n = 0;
    return collect(c, sql_format(c->cx->arena, SUBJECT, c->table->new_name, c->table->old_name, query));
}

/* ---- the server ---- */

static Status run(const Copy *c, const char *sql)
{
    return client_query(c->table->server, sql, NULL, c->cx->err, NULL);
}

/* T2. If the connection is lost, the rollback fails too. `out_is_done` may be NULL. */
static Status attempt(const Copy *c, const char *sql, const char *what, bool *out_is_done)
{
    Error refusal;
    err_clear(&refusal);
    TRY(run(c, "SAVEPOINT attempt"));
    const bool is_done = client_query(c->table->server, sql, NULL, &refusal, NULL) == ST_OK;
    TRY(run(c, is_done ? "RELEASE attempt" : "ROLLBACK TO attempt; RELEASE attempt"));
    if (!is_done) {
        (void)fprintf(stderr, "not restored: %s (%s)\n", what, refusal.message);
    }
    if (out_is_done != NULL) {
        *out_is_done = is_done;
    }
    return ST_OK;
}

/* ---- the steps ---- */

static Status create(Copy *c)
{
    bool is_created = false;
    TRY(ask_catalog(c, CREATION));
    if (c->texts.n == 0) {
        return err_set(c->cx->err, ST_UNDEFINED_TABLE, "database \"%s\" had no table %s at that moment",
                       c->table->database, c->table->old_name);
    }
    const char *plain = c->texts.v[0];
    TRY(ask_catalog(c, OPTIONS));
    if (c->texts.n > 0) {
        TRY(attempt(c, sql_format(c->cx->arena, "%s%s", plain, c->texts.v[0]), c->texts.v[0] + 1, &is_created));
    }
    return is_created ? ST_OK : run(c, plain);
}

static Status send_rows(Copy *c, Portal *p)
{
    Str data = {0};
    do {
        TRY(portal_copy_next(p, &data));
        strbuf_append(&c->rows, data.p, data.len);
        TRY(c->rows.failed ? ctx_nomem(c->cx, data.len) : ST_OK);
        if (c->rows.len >= SEND_BYTES || data.len == 0) {
            TRY(client_send(c->table->server, 'd', c->rows.p, c->rows.len, c->cx->err));
            strbuf_reset(&c->rows);
        }
    } while (data.len > 0);
    return ST_OK;
}

static Status copy_rows(Copy *c)
{
    Portal *p = NULL;
    Chunk *none = NULL;
    PortalState state;
    TRY(ask_catalog(c, READING));
    TRY(texts_start(c->cx, c->past, c->texts.v[0], &p));
    TRY(portal_next(p, 0, &none, &state));
    ASSERT(state == PORTAL_HAS_COPY);
    TRY(client_copy_begin(c->table->server, sql_format(c->cx->arena, "COPY %s FROM STDIN", c->table->new_name),
                          c->cx->err));
    TRY(send_rows(c, p));
    TRY(portal_next(p, 0, &none, &state));
    ASSERT(state == PORTAL_DONE);
    c->table->rows = strtoull(portal_tag(p) + strlen("COPY"), NULL, 10);
    TRY(session_end_of_batch(c->past));
    return client_copy_end(c->table->server, c->cx->err);
}

static Status attempt_all(const Copy *c, size_t first)
{
    for (size_t i = first; i < c->texts.n; i++) {
        TRY(attempt(c, c->texts.v[i], c->texts.v[i], NULL));
    }
    return ST_OK;
}

static Status add_sequences(Copy *c)
{
    TRY(ask_catalog(c, SEQUENCES));
    const size_t n = c->texts.n;
    for (size_t i = 0; i < n; i++) {
        TRY(collect(c, c->texts.v[i]));
    }
    return attempt_all(c, n);
}

/* T4 */
static Status add_code(Copy *c)
{
    TRY(ask_catalog(c, AUTHORSHIP));
    bool has_author = c->texts.n == 0;
    for (size_t i = 0; i < c->texts.n && !has_author; i++) {
        TRY(attempt(c, c->texts.v[i], c->texts.v[i], &has_author));
    }
    for (size_t i = 0; i < ARRAY_LEN(ADDITIONS); i++) {
        TRY(ask_catalog(c, ADDITIONS[i]));
        TRY(has_author ? attempt_all(c, 0) : ST_OK);
        for (size_t k = 0; k < c->texts.n && !has_author; k++) {
            (void)fprintf(stderr, "not restored: %s (the table lacks its owner)\n", c->texts.v[k]);
        }
    }
    return ST_OK;
}

/* The rows of a database in a single-byte encoding travel in that encoding, so that SQL_ASCII keeps its bytes. */
static Status agree_on_encoding(Copy *c)
{
    const ByteEncoding *encoding = session_facts(c->past)->database_encoding;
    if (encoding == NULL) {
        return ST_OK;
    }
    TRY(session_use_database_encoding(c->past));
    TRY(run(c, sql_format(c->cx->arena, "SET client_encoding = %L", encoding_name(byte_encoding_id(encoding)))));
    c->table->server->query_encoding = encoding;
    return ST_OK;
}

static Status copy_table(Copy *c)
{
    TRY(agree_on_encoding(c));
    TRY(run(c, "BEGIN"));
    TRY(create(c));
    TRY(copy_rows(c));
    TRY(add_sequences(c));
    TRY(ask_catalog(c, PROTECTION));
    for (size_t i = 0; i < c->texts.n; i++) {
        TRY(run(c, c->texts.v[i])); /* T3 */
    }
    TRY(add_code(c));
    TRY(ask_catalog(c, OMISSIONS));
    for (size_t i = 0; i < c->texts.n; i++) {
        (void)fprintf(stderr, "not restored: %s\n", c->texts.v[i]);
    }
    return run(c, "COMMIT");
}

/* Settings that are stored for the database must not change what is read. A prepared transaction may hold a lock for ever. */
Status table_restore_run(Ctx *cx, TableRestore *t, Engine *restored)
{
    const SessionOptions options = {
        .database = t->database,
        WORKER_SETTINGS("search_path", "", "row_security", "off", "lock_timeout", "10s", "DateStyle", "ISO",
                        "IntervalStyle", "postgres", "extra_float_digits", "3", "lc_monetary", "C",
                        "standard_conforming_strings", "on", "quote_all_identifiers", "off")};
    Copy c = {.cx = cx, .table = t, .texts.budget = cx->budget};
    TRY(session_open_worker(restored, 0, &options, cx->err, &c.past));
    strbuf_init(&c.rows, cx->budget);
    const Status st = copy_table(&c);
    if (st != ST_OK && cx->err->status == ST_OK) {
        err_copy(cx->err, session_error(c.past));
    }
    strbuf_done(&c.rows);
    VEC_DONE(&c.texts);
    session_close(c.past);
    return st;
}

/* ---- before the restore ---- */

Status table_restore_prepare(Ctx *cx, TableRestore *t, const char *table, const char *as)
{
    static const char names[] =
        "SELECT quote_ident(s) || '.' || quote_ident(o[cardinality(o)]), quote_ident(coalesce(n[cardinality(n) - 1], "
        "s))"
        "  || '.' || quote_ident(coalesce(n[cardinality(n)], o[cardinality(o)] || '_restored')::name)"
        " FROM (SELECT *, coalesce(o[cardinality(o) - 1], 'public') AS s"
        "  FROM (SELECT parse_ident(%L) AS o, parse_ident(nullif(%L, '')) AS n) parsed) named"
        " WHERE greatest(cardinality(o), cardinality(n)) <= 2";
    ClientRows found = {0};
    TRY(client_set_up_transfer(t->server, cx->err));
    TRY(client_query(t->server, SQL_RUN_CODE_AS_AUTHORS, NULL, cx->err, NULL));
    TRY(client_query(t->server,
                     "SET client_encoding = UTF8; SET standard_conforming_strings = on; SET xmloption = content", NULL,
                     cx->err, NULL));
    TRY(client_query(t->server, sql_format(cx->arena, names, table, as != NULL ? as : ""), cx->arena, cx->err, &found));
    if (found.n == 0) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "--table and --as take a name, or a schema and a name");
    }
    t->old_name = rows_text(&found, 0, 0);
    t->new_name = rows_text(&found, 0, 1);
    const Status st = client_query(t->server, sql_format(cx->arena, "BEGIN; CREATE TABLE %s (); ROLLBACK", t->new_name),
                                   NULL, cx->err, NULL);
    err_hint(cx->err, "--as gives the new table another name or schema.");
    return st;
}
