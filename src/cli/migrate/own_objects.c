/*
 * cli/migrate/own_objects.c: what only the receiver has, while outdated objects are dropped (see definitions.h).
 *
 * Its tables and columns are never dropped (loss.c). Its other objects, such as an extra
 * index, are recorded before the drop commits, and are created again when `start` has replaced what they depend on.
 */
#include "cli/migrate/definitions.h"

bool is_receivers_own(const Migration *m, const Sides *s, const Entry *e)
{
    return !e->is_global && script_find(&s->received, e) != NULL &&
           (is_kept(m, e) || (script_find(&s->baseline, e) == NULL && script_find(&s->sent, e) == NULL));
}

bool is_plain_accessory(const Entry *e)
{
    const Str sql = str_from(e->sql);
    const char *columns =
        text_begins(e->object, "INDEX ") && text_begins(e->sql, "CREATE ") ? find_keywords(sql, "(") : NULL;
    if (columns == NULL) {
        return text_begins(e->object, "ACL ") || text_begins(e->object, "COMMENT ");
    }
    const char *inner = find_keywords(str_from(columns + 1), "("), *end = find_keywords(str_from(columns), ")");
    return end != NULL && (inner == NULL || inner > end) && find_keywords(sql, " WHERE ") == NULL;
}

Status own_objects_note(Migration *m, const Sides *s)
{
    ClientRows last;
    TRY(ASK(&m->target, &last, "SELECT max(n) FROM rustdb_migrate.own_objects"));
    size_t n = (size_t)rows_number(&last, 0, 0);
    for (const Entry *e = s->in_order.v; e < s->in_order.v + s->in_order.n; e++) {
        if (is_receivers_own(m, s, e)) {
            TRY(RUN(&m->target, "INSERT INTO rustdb_migrate.own_objects VALUES (%s, %L, %L, %L)",
                    arena_printf(&m->arena, "%zu", ++n), receiver_of(m)->address->role, e->object, e->sql));
        }
    }
    return ST_OK;
}

/* M8: PostgreSQL would evaluate the constants of a definition that any role has written, and as the role of --from. */
static Status create_own_object(Migration *m, const Entry *e)
{
    const char *sql = NULL, *reason = OWN_CODE_OBSTACLE;
    if (!m->is_back || is_plain_accessory(e)) {
        TRY(entry_without_default_rights(receiver_of(m), e->object, e->sql, &sql));
        const Status st = DEFINE(receiver_of(m), "SET LOCAL search_path = ''; %s", sql);
        if (st == ST_OK || !error_is_refusal(&m->err)) {
            return st;
        }
        reason = m->err.message;
    }
    report_finding(m->report, SEVERITY_WARNING, e->object,
                   sql_format(&m->arena, "it was dropped with a changed object, and is not created again: %s", reason),
                   sql_format(&m->arena, "Its definition was: %s", e->sql));
    err_clear(&m->err);
    return ST_OK;
}

static Status restore_own_objects(Migration *m, Script *io_received)
{
    const Address *receiver = receiver_of(m)->address;
    ClientRows own;
    TRY(ASK(&m->target, &own,
            "SELECT object, sql FROM rustdb_migrate.own_objects WHERE receiver = %L GROUP BY 1, 2 ORDER BY min(n)",
            receiver->role));
    if (own.n == 0) {
        return ST_OK;
    }
    TRY(script_of_pg_dump(m, receiver, &(ClientRows){0}, io_received));
    script_sort(io_received);
    for (size_t i = 0; i < own.n; i++) {
        const Entry e = {.object = rows_text(&own, i, 0), .sql = rows_text(&own, i, 1)};
        if (script_find(io_received, &e) == NULL) {
            TRY(create_own_object(m, &e));
        }
    }
    return RUN(&m->target, "DELETE FROM rustdb_migrate.own_objects");
}

Status outdated_restore_own(Migration *m)
{
    Script received = {.budget = &m->budget};
    const Status st = restore_own_objects(m, &received);
    VEC_DONE(&received);
    return st;
}
