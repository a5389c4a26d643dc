/*
 * cli/migrate/delivered.c: the target's record of what the receiver has got from the sender (see loss.h).
 *
 * rustdb_migrate.delivered has three kinds of items, of which two have a detail:
 *   "TABLE target 16390"        that side's table holds a copy, with the copied columns. An OID survives a rename.
 *   "CONTENTS target cron.job"  with a digest of the rows after the last copy. Users add to the tables of extensions.
 *   "LARGE OBJECT 5000 <md5>"   a sender has had these contents. So the item holds for both directions.
 *
 * rustdb_migrate.spared has the rows that any step has accepted. Later comparisons still report them.
 */
#include "cli/migrate/loss.h"

enum { ITEMS_PER_STATEMENT = 1000 };

/* The label of the table whose rows the column `object` accepts, or NULL. */
#define SPARED_TABLE "substring(object FROM '^ROW(?:S| [(].*[)]) of (.*)$')"

static Status out_of_memory(Migration *m)
{
    return err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
}

/* Returns an SQL array of the objects that --accept names. */
static const char *accepted_now(Migration *m)
{
    const char *list = "NULL";
    for (unsigned i = 0; i < m->given->accept.n; i++) {
        list = sql_format(&m->arena, "%s, %L", list, m->given->accept.v[i]);
    }
    return sql_format(&m->arena, "ARRAY[%s]::text[]", list);
}

Status delivered_read(Migration *m, bool of_large_objects)
{
    TRY(ASK(&m->target, &m->delivered,
            "SELECT item, detail FROM rustdb_migrate.delivered WHERE item %s '^LARGE OBJECT '",
            of_large_objects ? "~" : "!~"));
    TRY(ASK(&m->target, &m->spared,
            "SELECT label, bool_or(is_in_force) FROM (SELECT object, false FROM rustdb_migrate.spared UNION ALL SELECT"
            " object, true FROM rustdb_migrate.accepted UNION ALL SELECT unnest(%s), true) a (object, is_in_force),"
            " " SPARED_TABLE " label WHERE label IS NOT NULL GROUP BY label",
            accepted_now(m)));
    rows_sort(&m->delivered);
    rows_sort(&m->spared);
    return ST_OK;
}

/* ---- tables ---- */

Status delivered_note_names(Migration *m, Endpoint *receiver, const char *names, const char *columns)
{
    ClientRows oids;
    TRY(ASK(
        receiver, &oids,
        "SELECT ARRAY(SELECT to_regclass(name)::oid FROM unnest(%L::text[]) WITH ORDINALITY t (name, n) ORDER BY n)",
        names));
    return RUN(
        &m->target,
        "INSERT INTO rustdb_migrate.delivered SELECT DISTINCT concat('TABLE %s ', id), detail FROM unnest(%L::oid[],"
        " %L::text[]) t (id, detail) WHERE id IS NOT NULL ON CONFLICT (item) DO UPDATE SET detail = excluded.detail",
        receiver->address->role, rows_text(&oids, 0, 0), columns);
}

static void put_element(const char *text, StrBuf *array)
{
    strbuf_puts(array, array->len > 0 ? ",\"" : "{\"");
    for (; *text != '\0'; text++) {
        strbuf_puts(array, *text == '"' || *text == '\\' ? "\\" : "");
        strbuf_append(array, text, 1);
    }
    strbuf_puts(array, "\"");
}

Status delivered_note_tables(Migration *m, Endpoint *receiver, const Tables *tables)
{
    StrBuf names, columns;
    if (tables->n == 0) {
        return ST_OK;
    }
    strbuf_init(&names, &m->budget);
    strbuf_init(&columns, &m->budget);
    for (size_t i = 0; i < tables->n; i++) {
        put_element(tables->v[i].name, &names);
        put_element(tables->v[i].stored, &columns);
    }
    strbuf_puts(&names, "}");
    strbuf_puts(&columns, "}");
    const Status st =
        names.failed || columns.failed ? out_of_memory(m) : delivered_note_names(m, receiver, names.p, columns.p);
    strbuf_done(&columns);
    strbuf_done(&names);
    return st;
}

static const char *const *find_item(const Migration *m, const char *item)
{
    return item != NULL ? rows_find(&m->delivered, item) : NULL;
}

bool delivered_has_table(const Migration *m, Endpoint *receiver, const char *oid, const char **out_columns)
{
    const char *const *item = find_item(m, sql_format(&receiver->arena, "TABLE %s %s", receiver->address->role, oid));
    *out_columns = item != NULL ? item[1] : NULL;
    return item != NULL;
}

/* ---- the tables of extensions ---- */

static const char *contents_item(Endpoint *receiver, const SourceTable *t)
{
    return sql_format(&receiver->arena, "CONTENTS %s %s", receiver->address->role, t->name);
}

static Status read_digest(Endpoint *receiver, const SourceTable *t, const char **out_digest)
{
    ClientRows sum;
    TRY(ASK(receiver, &sum, "SELECT sum(hashtextextended(ROW(r.*)::text, 0)) FROM ONLY %s r %s", t->name, t->filter));
    *out_digest = rows_text(&sum, 0, 0);
    return ST_OK;
}

Status delivered_note_contents(Migration *m, Endpoint *receiver, const Tables *tables, bool are_known)
{
    for (const SourceTable *t = tables->v; t < tables->v + tables->n; t++) {
        const char *digest = NULL;
        if (t->is_of_extension && are_known) {
            TRY(read_digest(receiver, t, &digest));
            TRY(RUN(&m->target,
                    "INSERT INTO rustdb_migrate.delivered VALUES (%L, %L)"
                    " ON CONFLICT (item) DO UPDATE SET detail = excluded.detail",
                    contents_item(receiver, t), digest));
        } else if (t->is_of_extension) {
            TRY(RUN(&m->target, "DELETE FROM rustdb_migrate.delivered WHERE item = %L", contents_item(receiver, t)));
        }
    }
    return ST_OK;
}

Status delivered_note_first_contents(Migration *m)
{
    Endpoint *c = receiver_of(m);
    Tables tables;
    TRY(tables_to_move(m, TABLE_COPIED_LAST | TABLE_JOBS, &tables));
    TRY(delivered_read(m, false));
    for (SourceTable *t = tables.v; t < tables.v + tables.n; t++) {
        if (find_item(m, contents_item(c, t)) == NULL) {
            TRY(delivered_note_contents(m, c, &(Tables){t, 1}, true));
        }
    }
    return ST_OK;
}

Status delivered_has_changed(const Migration *m, Endpoint *receiver, const SourceTable *t, bool *out_has)
{
    const char *item = contents_item(receiver, t), *digest = "";
    TRY(item != NULL ? ST_OK : err_set(receiver->err, ST_OUT_OF_MEMORY, NULL));
    const char *const *recorded = find_item(m, item);
    if (recorded != NULL) {
        TRY(read_digest(receiver, t, &digest));
    }
    *out_has = recorded != NULL && strcmp(recorded[1], digest) != 0;
    return ST_OK;
}

/* ---- large objects ---- */

static Status note_large_objects(Migration *m, const ClientRows *objects, StrBuf *items)
{
    Arena *arena = &m->target.arena;
    for (size_t i = 0; i < objects->n; i++) {
        const ArenaMark mark = arena_mark(arena);
        const char *item = sql_format(arena, "LARGE OBJECT %s %s", rows_text(objects, i, 0), rows_text(objects, i, 1));
        TRY(item != NULL ? ST_OK : out_of_memory(m));
        if (find_item(m, item) == NULL) {
            put_element(item, items);
        }
        if (items->failed) {
            TRY(out_of_memory(m));
        }
        if (items->len > 0 && ((i + 1) % ITEMS_PER_STATEMENT == 0 || i + 1 == objects->n)) {
            TRY(RUN(&m->target, "INSERT INTO rustdb_migrate.delivered SELECT unnest(%L::text[]) ON CONFLICT DO NOTHING",
                    sql_format(arena, "%s}", items->p)));
            strbuf_reset(items);
        }
        arena_rewind(arena, mark);
    }
    return ST_OK;
}

Status delivered_note_large_objects(Migration *m, const ClientRows *objects)
{
    StrBuf items;
    TRY(delivered_read(m, true));
    strbuf_init(&items, &m->budget);
    const Status st = note_large_objects(m, objects, &items);
    strbuf_done(&items);
    return st == ST_OK ? delivered_read(m, true) : st;
}

bool delivered_has_large_object(const Migration *m, Endpoint *receiver, const char *object, const char *digest)
{
    return find_item(m, sql_format(&receiver->arena, "%s %s", object, digest)) != NULL;
}

/* ---- what the user has said ---- */

Status delivered_spare_accepted(Migration *m)
{
    return m->given->accept.n == 0 ? ST_OK
                                   : RUN(&m->target,
                                         "INSERT INTO rustdb_migrate.spared SELECT DISTINCT object FROM unnest(%s)"
                                         " object WHERE " SPARED_TABLE " IS NOT NULL ON CONFLICT DO NOTHING",
                                         accepted_now(m));
}

Status delivered_note_named(Migration *m)
{
    const char *names = NULL;
    TRY(tables_resolve_named(m, &names));
    if (m->named.n == 0) {
        return ST_OK;
    }
    TRY(delivered_note_names(m, receiver_of(m), names, "{}"));
    return RUN(&m->target,
               "DELETE FROM rustdb_migrate.spared WHERE " SPARED_TABLE " IN (SELECT array_to_string(parse_ident(name),"
               " '.') FROM unnest(%L::text[]) name); DELETE FROM rustdb_migrate.delivered WHERE item IN (SELECT"
               " 'CONTENTS %s ' || unnest(%L::text[]))",
               names, receiver_of(m)->address->role, names);
}
