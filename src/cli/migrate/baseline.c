/*
 * cli/migrate/baseline.c: tells which side has changed an object (see definitions.h).
 *
 * Key idea: two servers may word one definition differently, but one server words it in the same way each time. So the
 * target keeps the sender's entries, and an entry that differs from the kept one shows DDL in the sender.
 */
#include "cli/migrate/definitions.h"

enum { ROWS_NAME_BYTES = 512 }; /* two names of 63 bytes, also after their conversion to UTF-8 */

Status baseline_read(Migration *m, Script *io_baseline)
{
    ClientRows rows;
    TRY(ASK(&m->target, &rows, "SELECT object, sql FROM rustdb_migrate.baseline WHERE sender = %L",
            sender_of(m)->address->role));
    for (size_t i = 0; i < rows.n; i++) {
        TRY(script_append(m, io_baseline, (Entry){.object = rows_text(&rows, i, 0), .sql = rows_text(&rows, i, 1)}));
    }
    script_sort(io_baseline);
    return ST_OK;
}

/* Roles and settings are left out. A role belongs to its whole server, and both are changed to shut applications out. */
Status baseline_store(Migration *m, const Endpoint *sender, const Script *sent)
{
    Endpoint *c = &m->target;
    const char *role = sender->address->role;
    TRY(RUN(c, "BEGIN; DELETE FROM rustdb_migrate.baseline WHERE sender = %L", role));
    for (const Entry *e = sent->v; e < sent->v + sent->n; e++) {
        if (!e->is_global) {
            const ArenaMark mark = arena_mark(&c->arena);
            TRY(RUN(c, "INSERT INTO rustdb_migrate.baseline VALUES (%L, %L, %L)", role, e->object, e->sql));
            arena_rewind(&c->arena, mark);
        }
    }
    return RUN(c, "COMMIT");
}

static Status add(Migration *m, const Script *created, Script *io_sorted, Script *io_baseline)
{
    size_t n = 0;
    TRY(script_append_sorted(m, created, io_sorted));
    TRY(baseline_read(m, io_baseline));
    for (size_t i = 0; i < io_baseline->n; i++) {
        io_baseline->v[n] = io_baseline->v[i];
        n += script_find(io_sorted, &io_baseline->v[i]) == NULL;
    }
    io_baseline->n = n;
    TRY(script_append_sorted(m, created, io_baseline));
    return baseline_store(m, sender_of(m), io_baseline);
}

Status baseline_add(Migration *m, const Script *created)
{
    Script sorted = {.budget = &m->budget}, baseline = {.budget = &m->budget};
    const Status st = created->n > 0 ? add(m, created, &sorted, &baseline) : ST_OK;
    VEC_DONE(&sorted);
    VEC_DONE(&baseline);
    return st;
}

static Status begin_way_back(Migration *m, Script *io_source, Script *io_target)
{
    TRY(definitions_read(m, io_source, io_target));
    return baseline_store(m, &m->target, io_target);
}

Status baseline_begin_way_back(Migration *m)
{
    Script source = {.budget = &m->budget}, target = {.budget = &m->budget};
    const Status st = begin_way_back(m, &source, &target);
    VEC_DONE(&source);
    VEC_DONE(&target);
    return st;
}

bool is_kept(const Migration *m, const Entry *e)
{
    char rows[ROWS_NAME_BYTES] = "";
    if (text_begins(e->object, "TABLE ")) {
        (void)snprintf(rows, sizeof rows, "ROWS of %s", e->object + strlen("TABLE "));
    }
    return is_accepted(m, e->object) || (rows[0] != '\0' && is_accepted(m, rows));
}

bool is_outdated(const Migration *m, const Script *baseline, const Script *sent, const Script *received, const Entry *e)
{
    return script_find(baseline, e) != NULL && script_find(received, e) != NULL && !scripts_agree(baseline, sent, e) &&
           !scripts_agree(received, sent, e) && !is_kept(m, e);
}
