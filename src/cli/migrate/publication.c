/*
 * cli/migrate/publication.c: what a migration makes in the database that is followed, and its removal.
 *
 * The publication lists its tables, because one FOR ALL TABLES would make updates of a new table without a key fail.
 * Its comment is a list of the former replica identities, such as "16390d 16402n ", by the tables' OIDs (M3).
 */
#include "cli/migrate/migrate.h"
#include "os/thread.h"

/* The tables `c` whose identity the publication `p` has changed; was[2] is the former one. Takes its name. */
#define CHANGED_TABLES                                                                                                 \
    " FROM pg_publication p, regexp_matches(obj_description(p.oid, 'pg_publication'), '([0-9]+)([dni])', 'g') was,"    \
    " pg_class c WHERE pubname = %L AND c.oid = was[1]::oid AND relreplident = 'f'"

static Status give_identity(Endpoint *c, const char *name, const SourceTable *t)
{
    ClientRows comment;
    TRY(ASK(c, &comment,
            "SELECT concat(obj_description(p.oid, 'pg_publication'), c.oid, relreplident, ' ')"
            " FROM pg_publication p, pg_class c WHERE pubname = %L AND c.oid = %L::regclass",
            name, t->name));
    return endpoint_run_politely(
        c, sql_format(&c->arena, "ALTER TABLE ONLY %s REPLICA IDENTITY FULL; COMMENT ON PUBLICATION %I IS %L", t->name,
                      name, rows_text(&comment, 0, 0)));
}

Status publication_create(Endpoint *c, const char *name, const Tables *tables)
{
    /* Version 18 refuses the updates of a table whose identity has a generated column that is not published. */
    const bool is_postgres_18 = c->client->version >= 18 && c->address->postgres_version == 0;
    const char *options = is_postgres_18 ? "WITH (publish_generated_columns = stored)" : "";
    ClientRows found;
    TRY(ASK(c, &found, "SELECT FROM pg_publication WHERE pubname = %L", name));
    if (found.n == 0) {
        TRY(DEFINE(c, "CREATE PUBLICATION %I %s", name, options));
    }
    for (const SourceTable *t = tables->v; t < tables->v + tables->n; t++) {
        if (t->can_be_followed) {
            const ArenaMark mark = arena_mark(&c->arena);
            TRY(t->lacks_identity ? give_identity(c, name, t) : ST_OK);
            if (!t->is_followed) {
                TRY(DEFINE(c, "ALTER PUBLICATION %I ADD TABLE ONLY %s", name, t->name));
            }
            arena_rewind(&c->arena, mark);
        }
    }
    return ST_OK;
}

Status publication_changed_statements(Endpoint *c, const char *name, ClientRows *out_array)
{
    return ASK(c, out_array,
               "SELECT ARRAY(SELECT format('ALTER TABLE ONLY %%s REPLICA IDENTITY %%s;', c.oid::regclass,"
               " unnest('{FULL,NOTHING}'::text[]))" CHANGED_TABLES ")",
               name);
}

/* ---- the slot ---- */

/* The session of a command that was killed may still be creating it, up to its lock_timeout. */
Status ensure_slot(Endpoint *c, const char *name, bool may_create)
{
    for (;; os_sleep_us(POLL_US)) {
        const ArenaMark mark = arena_mark(&c->arena);
        ClientRows slot;
        TRY(ASK(c, &slot, "SELECT confirmed_flush_lsn IS NOT NULL FROM pg_replication_slots WHERE slot_name = %L",
                name));
        if (rows_true(&slot, 0, 0)) {
            return ST_OK;
        }
        if (slot.n == 0 && !may_create) {
            (void)err_set(c->err, ST_UNDEFINED_OBJECT, "the slot \"%s\" is gone, so changes have been lost", name);
            err_hint(c->err, "Run rustdb migrate abort, drop the target, and start anew.");
            return ST_UNDEFINED_OBJECT;
        }
        if (slot.n == 0) {
            return RUN(c, "SELECT pg_create_logical_replication_slot(%L, 'pgoutput')", name);
        }
        arena_rewind(&c->arena, mark);
    }
}

Status drop_slot(Endpoint *c, const char *name)
{
    const int64_t end_us = os_monotonic_us() + (int64_t)c->address->wait_s * SECOND_US;
    for (;; os_sleep_us(POLL_US)) {
        const ArenaMark mark = arena_mark(&c->arena);
        const Status st = RUN(c,
                              "SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots WHERE slot_name = %L;"
                              " SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots"
                              " WHERE slot_name = %L",
                              name, name);
        arena_rewind(&c->arena, mark);
        if (st == ST_OK || os_monotonic_us() >= end_us ||
            (strcmp(c->err->sqlstate, "55006") != 0 && strcmp(c->err->sqlstate, "42704") != 0)) {
            return st;
        }
        err_clear(c->err);
    }
}

/* A table leaves the publication before it loses its identity, so that no update of it fails. */
Status publication_remove(Endpoint *c, const char *name)
{
    ClientRows changed;
    TRY(drop_slot(c, name));
    TRY(ASK(c, &changed,
            "SELECT DISTINCT concat(CASE WHEN EXISTS (SELECT FROM pg_publication_rel WHERE prpubid = p.oid"
            " AND prrelid = c.oid) THEN format('ALTER PUBLICATION %%I DROP TABLE ONLY %%s; ', pubname, c.oid::regclass)"
            " END, format('ALTER TABLE ONLY %%s REPLICA IDENTITY %%s', c.oid::regclass, CASE was[2] WHEN 'd' THEN"
            " 'DEFAULT' ELSE 'NOTHING' END))" CHANGED_TABLES,
            name));
    for (size_t i = 0; i < changed.n; i++) {
        TRY(endpoint_run_politely(c, rows_text(&changed, i, 0)));
    }
    return DEFINE(c, "DROP PUBLICATION IF EXISTS %I", name);
}

Status drop_subscription(Endpoint *c, const char *name)
{
    ClientRows found;
    TRY(ASK(c, &found, "SELECT FROM pg_subscription WHERE subname = %L", name));
    return found.n == 0 ? ST_OK
                        : DEFINE(c,
                                 "ALTER SUBSCRIPTION %I DISABLE; ALTER SUBSCRIPTION %I SET (slot_name = NONE);"
                                 " DROP SUBSCRIPTION %I",
                                 name, name, name);
}
