/*
 * cli/migrate/tables.c: the tables that hold rows (see migrate.h).
 */
#include <stdlib.h>

#include "cli/migrate/migrate.h"

/*
 * An extension creates its tables with their rows, but for those that it has marked as its users'.
 * Before version 18 no generated column is published, so a key that has one identifies no row.
 */
static const char TABLES[] =
    " identities AS (SELECT indrelid, t.relreplident = 'i' AS is_chosen, indisvalid AND indimmediate AND NOT EXISTS"
    " (SELECT FROM pg_attribute WHERE attrelid = indrelid AND attnum = ANY (indkey::int2[]) AND attgenerated <> '')"
    " AS is_usable FROM pg_index JOIN pg_class t ON t.oid = indrelid"
    " WHERE CASE t.relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END),"
    " keys AS (SELECT indrelid, indkey::int2[] AS columns FROM pg_index WHERE indisprimary),"
    " configured AS (SELECT unnest(extconfig) AS id, unnest(extcondition) AS filter FROM pg_extension),"
    " columns AS (SELECT attrelid, string_agg(quote_ident(attname), ',' ORDER BY attnum) FILTER (WHERE attgenerated = "
    "'')"
    " AS stored, string_agg(quote_ident(attname), ',' ORDER BY attnum = ANY (k.columns) DESC, attnum) AS compared,"
    " count(*) FILTER (WHERE attnum = ANY (k.columns)) AS n_keys"
    " FROM pg_attribute LEFT JOIN keys k ON indrelid = attrelid"
    " WHERE attnum > 0 AND NOT attisdropped GROUP BY attrelid)"
    " SELECT format('%I.%I', nspname, relname), nspname || '.' || relname, x.filter, a.stored, a.compared,"
    " a.n_keys, greatest(reltuples::int8, pg_stat_get_live_tuples(c.oid)), relpersistence = 'p' AND x.id IS NULL"
    " AND (i.is_chosen AND NOT i.is_usable) IS NOT TRUE,"
    " c.oid IN (SELECT prrelid FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid, given"
    " WHERE pubname = publication), relreplident <> 'f' AND i.is_usable IS NOT TRUE, x.id IS NOT NULL"
    " FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN configured x ON x.id = c.oid"
    " LEFT JOIN identities i ON i.indrelid = c.oid"
    " LEFT JOIN columns a ON attrelid = c.oid WHERE relkind = 'r' AND relpersistence <> 't'"
    " AND nspname NOT IN ('pg_catalog', 'information_schema', 'rustdb_migrate') AND (x.id IS NOT NULL OR c.oid NOT IN"
    " (SELECT objid FROM pg_depend WHERE classid = 'pg_class'::regclass AND deptype = 'e')) ORDER BY 7 DESC, 1";

Status tables_list(Endpoint *c, const char *publication, Tables *out_tables)
{
    ClientRows rows;
    TRY(ASK(c, &rows, "WITH given (publication) AS (SELECT %L::name),%s", publication, TABLES));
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
                                  .is_of_extension = rows_true(&rows, i, 10)};
    }
    *out_tables = (Tables){tables, rows.n};
    return ST_OK;
}

void tables_keep(Tables *io_tables, bool is_copied_last)
{
    size_t n = 0;
    for (size_t i = 0; i < io_tables->n; i++) {
        if (io_tables->v[i].is_copied_last == is_copied_last) {
            io_tables->v[n++] = io_tables->v[i];
        }
    }
    io_tables->n = n;
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void tables_remove(Tables *io_tables, ClientRows *names, bool are_labels)
{
    size_t n = 0;
    ASSERT(names->n_columns == 1);
    qsort(names->values, names->n, sizeof(char *), by_text);
    for (size_t i = 0; i < io_tables->n; i++) {
        const SourceTable *t = &io_tables->v[i];
        if (bsearch(are_labels ? &t->label : &t->name, names->values, names->n, sizeof(char *), by_text) == NULL) {
            io_tables->v[n++] = *t;
        }
    }
    io_tables->n = n;
}

Status tables_to_move(Migration *m, Tables *out_tables)
{
    ClientRows left_out;
    TRY(ASK(
        &m->target, &left_out,
        "SELECT substr(object, 7) FROM rustdb_migrate.entries WHERE outcome = 'left out' AND object LIKE 'TABLE %%'"));
    TRY(tables_list(&m->source, m->name, out_tables));
    tables_remove(out_tables, &left_out, true);
    for (SourceTable *t = out_tables->v; t < out_tables->v + out_tables->n; t++) {
        t->is_copied_last = m->is_offline ? t->is_of_extension : !t->is_followed;
    }
    return ST_OK;
}
