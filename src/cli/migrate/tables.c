/*
 * cli/migrate/tables.c: the tables that hold rows (see migrate.h).
 */
#include <stdlib.h>

#include "cli/migrate/migrate.h"

/*
 * The version of a table changes with all DDL that can change its rows without replicating them. ALTER COLUMN ... USING,
 * a column that is dropped and added, tables that swap names, and an enum's label that is given to another value all do
 * that, and may leave the dump as it was. So the version is made of the table's rows in the catalog.
 * The row of its type shows that it has had another name, under which its changes may have reached another table.
 */
static const char VERSIONS[] =
    "SELECT attrelid, sum(a.xmin::text::int8) || '/' || min(t.xmin::text) FROM pg_attribute a"
    " JOIN pg_type t ON typrelid = attrelid GROUP BY 1";

/* The second part of a version: the labels and attributes of the types in the table's columns, at any depth. */
static const char TYPE_VERSIONS[] =
    "WITH RECURSIVE parts (whole, part) AS (SELECT reltype, atttypid FROM pg_class c JOIN pg_attribute ON attrelid ="
    " c.oid WHERE reltype <> 0 AND atttypid >= 16384 UNION ALL SELECT objid, refobjid FROM pg_depend WHERE classid ="
    " 'pg_type'::regclass AND refclassid = classid), used (relation, type) AS (SELECT oid, part FROM pg_class JOIN"
    " parts ON whole = reltype WHERE relkind = 'r' UNION SELECT relation, part FROM used JOIN parts ON whole = type)"
    " SELECT relation, '/' || sum(writer::text::int8) FROM used JOIN (SELECT enumtypid, xmin FROM pg_enum UNION ALL"
    " SELECT reltype, a.xmin FROM pg_class c JOIN pg_attribute a ON attrelid = c.oid) w (type, writer) USING (type)"
    " GROUP BY 1";

/*
 * An extension creates its tables with their rows, but for those that it has marked as its users'.
 * Before version 18 no generated column is published, so a key that has one identifies no row.
 * A virtual one never is, and PostgreSQL refuses to update a published table that has one under REPLICA IDENTITY FULL.
 * The version of a table of the target includes its primary key, by which PostgreSQL finds the rows of pending changes.
 * The planner evaluates the functions in the expressions of indexes and statistics (M8).
 */
static const char TABLES[] =
    " identities AS (SELECT indrelid, t.relreplident = 'i' AS is_chosen, indisvalid AND indimmediate AND NOT EXISTS"
    " (SELECT FROM pg_attribute WHERE attrelid = indrelid AND attnum = ANY (indkey::int2[]) AND attgenerated <> '')"
    " AS is_usable FROM pg_index JOIN pg_class t ON t.oid = indrelid"
    " WHERE CASE t.relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END),"
    " keys AS (SELECT indrelid, indkey::int2[] AS columns FROM pg_index WHERE indisprimary),"
    " configured AS (SELECT unnest(extconfig) AS id, unnest(extcondition) AS filter FROM pg_extension),"
    " with_code AS (SELECT relation FROM (SELECT indexrelid, indrelid FROM pg_index UNION ALL SELECT oid, stxrelid"
    " FROM pg_statistic_ext) o (id, relation) JOIN (" PLAIN_CODE ") d ON objid = id),"
    " sorted_types AS (SELECT t.oid FROM pg_type t LEFT JOIN pg_type e ON e.oid = t.typelem"
    " WHERE coalesce(e.typoutput, t.typoutput)::text ~ '(jsonb_|hstore_|tsvector)out$'),"
    " columns AS (SELECT attrelid, string_agg(quote_ident(attname), ',' ORDER BY attnum) FILTER (WHERE attgenerated ="
    " '') AS stored, string_agg(quote_ident(attname), ',' ORDER BY attnum = ANY (k.columns) DESC, attnum) FILTER"
    " (WHERE is_compared) AS compared, count(*) FILTER (WHERE is_compared AND attnum = ANY (k.columns)) AS n_keys,"
    " string_agg((atttypid IN (TABLE sorted_types))::int::text, '' ORDER BY attnum = ANY (k.columns) DESC, attnum)"
    " FILTER (WHERE is_compared) AS sorted FROM (SELECT attrelid, atttypid, attname, attnum,"
    " attgenerated, attisdropped, attgenerated = '' OR attrelid NOT IN (TABLE"
    " with_code) AS is_compared FROM pg_attribute) a LEFT JOIN keys k ON indrelid = attrelid WHERE attnum > 0 AND NOT"
    " attisdropped GROUP BY attrelid) SELECT format('%I.%I', nspname, relname), nspname || '.' || relname, x.filter,"
    " a.stored, a.compared, a.n_keys, greatest(reltuples::int8, pg_stat_get_live_tuples(c.oid)), relpersistence = 'p'"
    " AND x.id IS NULL AND (i.is_chosen AND NOT i.is_usable) IS NOT TRUE AND (i.is_usable IS TRUE OR c.oid NOT IN"
    " (SELECT attrelid FROM pg_attribute WHERE attgenerated = 'v')), c.oid IN (SELECT prrelid FROM"
    " pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid, given WHERE pubname = publication), relreplident"
    " <> 'f' AND i.is_usable IS NOT TRUE, x.id IS NOT NULL, c.oid IN (TABLE with_code), ARRAY[nspname, relname],"
    " concat(c.oid, ' ', v.version, y.version, (SELECT '/' || k.columns::text FROM keys k, given"
    " WHERE k.indrelid = c.oid AND is_target)), a.sorted"
    " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN configured x ON"
    " x.id = c.oid LEFT JOIN identities i ON i.indrelid = c.oid LEFT JOIN versions v ON v.id = c.oid LEFT JOIN"
    " type_versions y ON y.id = c.oid LEFT JOIN"
    " columns a ON attrelid = c.oid WHERE relkind = 'r' AND relpersistence <> 't' AND nspname NOT IN ('pg_catalog',"
    " 'information_schema', 'rustdb_migrate') AND (x.id IS NOT NULL OR c.oid NOT IN (SELECT objid FROM pg_depend"
    " WHERE classid = 'pg_class'::regclass AND deptype = 'e')) ORDER BY 7 DESC, 1";

Status tables_list(Endpoint *c, const char *publication, Tables *out_tables)
{
    ClientRows rows;
    TRY(ASK(c, &rows,
            "WITH given (publication, is_target) AS (SELECT %L::name, %s), versions (id, version) AS (%s),"
            " type_versions (id, version) AS (%s),%s",
            publication, c->is_target ? "true" : "false", VERSIONS, TYPE_VERSIONS, TABLES));
    SourceTable *tables = ARENA_ARRAY(&c->arena, SourceTable, rows.n + 1);
    TRY(tables != NULL ? ST_OK : err_set(c->err, ST_OUT_OF_MEMORY, NULL));
    for (size_t i = 0; i < rows.n; i++) {
        tables[i] = (SourceTable){.name = rows_text(&rows, i, 0),
                                  .label = rows_text(&rows, i, 1),
                                  .filter = rows_text(&rows, i, 2),
                                  .stored = rows_text(&rows, i, 3),
                                  .compared = rows_text(&rows, i, 4),
                                  .n_keys = (unsigned)rows_number(&rows, i, 5),
                                  .rows = rows_number(&rows, i, 6),
                                  .can_be_followed = rows_true(&rows, i, 7),
                                  .is_followed = rows_true(&rows, i, 8),
                                  .lacks_identity = rows_true(&rows, i, 9),
                                  .is_of_extension = rows_true(&rows, i, 10),
                                  .plan_runs_code = rows_true(&rows, i, 11),
                                  .key = rows_text(&rows, i, 12),
                                  .version = rows_text(&rows, i, 13),
                                  .sorts_members = rows_text(&rows, i, 14)};
    }
    *out_tables = (Tables){tables, rows.n};
    return ST_OK;
}

/* For each table of the receiver: its key, and whether it is subscribed to. */
static Status list_received(Migration *m, ClientRows *out_rows)
{
    TRY(ASK(receiver_of(m), out_rows,
            "SELECT ARRAY[nspname, relname], c.oid IN (SELECT srrelid FROM pg_subscription_rel JOIN pg_subscription s"
            " ON s.oid = srsubid WHERE subname = %L) FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace"
            " WHERE relkind = 'r'",
            m->is_back ? m->back_name : m->name));
    rows_sort(out_rows);
    return ST_OK;
}

static const char *record_of_copies(const Migration *m)
{
    return m->is_back ? "rustdb_migrate.copied_back" : "rustdb_migrate.copied";
}

/* For each table that has been copied: its quoted name, and its version at that time. */
static Status list_copied(Migration *m, ClientRows *out_rows)
{
    TRY(ASK(&m->target, out_rows, "SELECT name, concat(version) FROM %s", record_of_copies(m)));
    rows_sort(out_rows);
    return ST_OK;
}

Status table_confirm_version(Migration *m, const SourceTable *t)
{
    return RUN(&m->target, "UPDATE %s SET version = %L WHERE name = %L AND concat(version) = %L", record_of_copies(m),
               t->version, t->name, t->copied_version);
}

/* Releases up to 0.4 have recorded a version without the part for the table's type. */
static bool has_version(const SourceTable *t, const char *copied)
{
    return strcmp(copied, t->version) == 0 || str_eq(str_from(copied), (Str){t->version, strcspn(t->version, "/")});
}

/* Releases up to 0.5 have recorded no version on the way back. */
static TableState state_of(const Migration *m, const SourceTable *t, bool is_subscribed)
{
    const bool follows = m->is_back || !m->is_offline;
    if (follows ? !t->can_be_followed : t->is_of_extension) {
        return TABLE_COPIED_LAST;
    }
    if ((follows && (!t->is_followed || !is_subscribed)) || (!m->is_back && t->copied_version == NULL)) {
        return TABLE_NEW;
    }
    return t->copied_version == NULL || has_version(t, t->copied_version) ? TABLE_CURRENT : TABLE_ALTERED;
}

Status tables_to_move(Migration *m, unsigned states, Tables *out_tables)
{
    ClientRows received, copied;
    size_t n = 0;
    TRY(tables_list(sender_of(m), m->is_back ? m->back_name : m->name, out_tables));
    TRY(list_received(m, &received));
    TRY(list_copied(m, &copied));
    for (SourceTable *t = out_tables->v; t < out_tables->v + out_tables->n; t++) {
        const char *const *row = rows_find(&received, t->key), *const *copy = rows_find(&copied, t->name);
        t->copied_version = copy != NULL ? copy[1] : NULL;
        t->state = row != NULL ? state_of(m, t, row[1][0] == 't') : TABLE_ABSENT;
        cron_adapt_table(t);
        if ((t->state & states) != 0 &&
            (row != NULL || !(t->is_of_extension || is_accepted(m, sql_format(&m->arena, "TABLE %s", t->label))))) {
            out_tables->v[n++] = *t;
        }
    }
    out_tables->n = n;
    return ST_OK;
}

Status tables_due(Migration *m, unsigned states, Tables *out_tables)
{
    size_t n = 0;
    TRY(tables_to_move(m, TABLE_PRESENT, out_tables));
    for (const SourceTable *t = out_tables->v; t < out_tables->v + out_tables->n; t++) {
        if ((t->state & states) != 0 || (t->state <= TABLE_ALTERED && rows_find(&m->named, t->name) != NULL)) {
            out_tables->v[n++] = *t;
        }
    }
    out_tables->n = n;
    return ST_OK;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const SourceTable *)a)->name, ((const SourceTable *)b)->name);
}

void tables_sort(Tables *io_tables)
{
    qsort(io_tables->v, io_tables->n, sizeof *io_tables->v, by_name);
}

const SourceTable *tables_find(const Tables *sorted, const char *name)
{
    return bsearch(&(SourceTable){.name = name}, sorted->v, sorted->n, sizeof *sorted->v, by_name);
}

/* Appends to the array the tables that hold the rows of `name`. A table that only the source has is copied anyway. */
static Status add_named(Migration *m, const char *name, const char **io_array)
{
    ClientRows found;
    TRY(ASK(&m->target, &found, "%s SELECT WHERE to_regclass(%L) IS NOT NULL", OWN_SETTINGS, name));
    if (found.n == 0 && !m->is_back) {
        return RUN(&m->source, "%s SELECT %L::pg_catalog.regclass", OWN_SETTINGS, name);
    }
    TRY(ASK(&m->target, &found,
            "%s SELECT %L::text[] || array_agg(format('%%I.%%I', nspname, relname)), count(*) FROM pg_class c"
            " JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind = 'r'"
            " AND (c.oid = %L::regclass OR c.oid IN (SELECT relid FROM pg_partition_tree(%L)))",
            OWN_SETTINGS, *io_array, name, name));
    *io_array = rows_text(&found, 0, 0);
    return rows_number(&found, 0, 1) > 0
               ? ST_OK
               : err_set(&m->err, ST_WRONG_OBJECT_TYPE, "%s is no table that holds rows", name);
}

Status tables_resolve_named(Migration *m, const char **out_array)
{
    const char *array = "{}";
    for (unsigned i = 0; i < m->given->copy_again.n; i++) {
        TRY(add_named(m, m->given->copy_again.v[i], &array));
    }
    TRY(ASK(&m->target, &m->named, "SELECT DISTINCT unnest(%L::text[])", array));
    rows_sort(&m->named);
    *out_array = array;
    return ST_OK;
}

/* WIN1252 has bytes that a client in UTF8 cannot be sent. */
const char *table_copy_options(const Migration *m, Arena *arena)
{
    const Encoding encoding = m->source.encoding;
    const bool is_shared = m->source.client != NULL && m->target.client != NULL && m->target.encoding == encoding;
    return is_shared && byte_encoding(encoding) != NULL ? sql_format(arena, " (ENCODING %L)", encoding_name(encoding))
                                                        : "";
}

/* M8: the COPY of a table makes no plan. */
Status table_read(const Migration *m, Endpoint *c, const SourceTable *t, const char *columns, bool is_sender)
{
    const char *options = table_copy_options(m, &c->arena);
    if (t->plan_runs_code && t->filter[0] == '\0') {
        return endpoint_copy(c, sql_format(&c->arena,
                                           columns[0] != '\0' ? "COPY %s (%s) TO STDOUT%s" : "COPY %s%s TO STDOUT%s",
                                           t->name, columns, options));
    }
    return endpoint_copy(c, sql_format(&c->arena, "COPY (SELECT %s FROM ONLY %s %s) TO STDOUT%s",
                                       t->state == TABLE_JOBS && is_sender ? CRON_COLUMNS_SENT : columns, t->name,
                                       t->filter, options));
}
