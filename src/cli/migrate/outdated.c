/*
 * cli/migrate/outdated.c: removes from the receiver the objects that the sender has changed or dropped (M12).
 *
 * Key idea: no ALTER statement is worked out. An outdated object is dropped with all that depends on it. Then these
 * objects are missing, and `start` creates and fills them as it does new ones.
 *
 * CASCADE can also take a part of an object: a column, a default or a check constraint. Such an object would not be
 * missing, so it is dropped whole. Objects that only the receiver has are created again afterwards. If one of those is a
 * table, its rows would be lost, so then nothing is dropped.
 */
#include "cli/migrate/definitions.h"

typedef struct Sides {
    Script in_order; /* the receiver's entries, in the order of their creation */
    Script received, sent, baseline;
    Script outdated; /* of in_order */
} Sides;

/* ---- which objects ---- */

static bool is_receivers_own(const Migration *m, const Sides *s, const Entry *e)
{
    return !e->is_global && script_find(&s->received, e) != NULL &&
           (is_accepted(m, e->object) || (script_find(&s->baseline, e) == NULL && script_find(&s->sent, e) == NULL));
}

/* Revoking a privilege on a table also revokes it on the columns. So their entries are outdated with the table's. */
static bool is_of_outdated_table_privileges(Migration *m, const Sides *s, const Entry *e)
{
    const char *column = text_begins(e->object, "ACL ") ? strstr(e->object, ": COLUMN ") : NULL;
    const char *name = column != NULL ? column + strlen(": COLUMN ") : "", *dot = strrchr(name, '.');
    if (dot == NULL || is_receivers_own(m, s, e)) {
        return false;
    }
    const Entry table = {.object = arena_printf(&m->arena, "%.*s: TABLE %.*s", (int)(column - e->object), e->object,
                                                (int)(dot - name), name)};
    return table.object != NULL && is_outdated(m, &s->baseline, &s->sent, &s->received, &table);
}

static Status list_outdated(Migration *m, Sides *s)
{
    TRY(definitions_read(m, m->is_back ? &s->in_order : &s->sent, m->is_back ? &s->sent : &s->in_order));
    script_sort(&s->sent);
    TRY(script_append_sorted(m, &s->in_order, &s->received));
    TRY(baseline_read(m, &s->baseline));
    for (const Entry *e = s->in_order.v; e < s->in_order.v + s->in_order.n; e++) {
        if (is_outdated(m, &s->baseline, &s->sent, &s->received, e) || is_of_outdated_table_privileges(m, s, e)) {
            TRY(script_append(m, &s->outdated, *e));
        }
    }
    return ST_OK;
}

/* ---- dropping, within one transaction of the receiver ---- */

/* Runs DDL. If the server refuses it, the transaction goes on, and m->err has the reason. */
static Status attempt(Migration *m, const char *sql, bool *out_has_run)
{
    Endpoint *c = receiver_of(m);
    err_clear(&m->err);
    TRY(RUN(c, "SAVEPOINT attempt"));
    const Status st = DEFINE(c, "SET LOCAL search_path = ''; %s", sql);
    *out_has_run = st == ST_OK;
    TRY(st != ST_OK && error_is_refusal(&m->err) ? ST_OK : st);
    return RUN(c, "%s RELEASE attempt", st == ST_OK ? "" : "ROLLBACK TO attempt;");
}

/* Has the statement failed because its object has been dropped with another? */
static bool is_gone(const Error *err)
{
    static const char *const codes[] = {"42P01", "42703", "42704", "42883", "3F000"};
    bool is = false;
    for (size_t i = 0; i < ARRAY_LEN(codes); i++) {
        is |= strcmp(err->sqlstate, codes[i]) == 0;
    }
    return is;
}

static Status change_in_place(Migration *m, const Sides *s, const Entry *e, bool *out_is_done)
{
    const Entry *before = script_find(&s->baseline, e), *after = script_find(&s->sent, e);
    const char *sql = before != NULL && after != NULL ? entry_change_in_place(m, before, after) : "";
    if (sql == NULL) {
        return err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
    }
    if (sql[0] == '\0') {
        return ST_OK;
    }
    TRY(entry_without_default_rights(receiver_of(m), e->object, sql, &sql));
    return attempt(m, sql, out_is_done);
}

/* An entry that cannot be taken back counts as done. It goes with another object, or the comparisons report it. */
static Status remove_entry(Migration *m, const Sides *s, const Entry *e, bool *out_is_done)
{
    TRY(change_in_place(m, s, e, out_is_done));
    if (!*out_is_done) {
        TRY(attempt(m, entry_undo(m, e), out_is_done));
        *out_is_done |= is_gone(&m->err);
    }
    return ST_OK;
}

/*
 * Removes the entries in the reverse order of their creation. The index or constraint of a partition cannot be dropped
 * before that of its parent, so what is refused gets a second attempt.
 */
static Status remove_entries(Migration *m, const Sides *s)
{
    bool *is_done = ARENA_ARRAY(&m->arena, bool, s->outdated.n);
    if (is_done == NULL) {
        return err_set(&m->err, ST_OUT_OF_MEMORY, NULL);
    }
    for (size_t i = s->outdated.n; i-- > 0;) {
        TRY(remove_entry(m, s, &s->outdated.v[i], &is_done[i]));
        report_advance(m->report, 1);
    }
    for (size_t i = s->outdated.n; i-- > 0;) {
        if (!is_done[i]) {
            TRY(remove_entry(m, s, &s->outdated.v[i], &is_done[i]));
        }
        if (!is_done[i]) {
            err_hint(&m->err, "Change %s by hand, or give it to --accept.", s->outdated.v[i].object);
            return m->err.status;
        }
    }
    err_clear(&m->err);
    return ST_OK;
}

/* For each table, composite type and domain: the statement that drops it, the number of its parts, and its entry's name. */
static Status count_parts(Migration *m, ClientRows *out_rows)
{
    TRY(ASK(receiver_of(m), out_rows,
            "WITH parts (id) AS (SELECT attrelid FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped UNION ALL"
            " SELECT adrelid FROM pg_attrdef UNION ALL SELECT greatest(conrelid, contypid) FROM pg_constraint"
            " WHERE contype = 'c' AND convalidated), wholes (id, kind, schema, name) AS (SELECT oid, CASE relkind WHEN"
            " 'c' THEN 'TYPE' WHEN 'f' THEN 'FOREIGN TABLE' ELSE 'TABLE' END, relnamespace, relname FROM pg_class"
            " WHERE relkind IN ('r', 'p', 'f', 'c') AND relpersistence <> 't' UNION ALL SELECT oid, 'DOMAIN',"
            " typnamespace, typname FROM pg_type WHERE typtype = 'd') SELECT format('DROP %%s IF EXISTS %%I.%%I"
            " CASCADE', kind, nspname, name), count(parts.id), format('%%s %%s.%%s', kind, nspname, name) FROM wholes"
            " JOIN pg_namespace n ON n.oid = schema LEFT JOIN parts USING (id) WHERE id >= 16384 GROUP BY 1, 3"));
    rows_sort(out_rows);
    return ST_OK;
}

static Status refuse_loss(Migration *m, const char *object)
{
    (void)err_set(&m->err, ST_DEPENDENT_OBJECTS_STILL_EXIST, "%s of the %s depends on an object that has changed",
                  object, receiver_of(m)->address->role);
    err_detail(&m->err, "It is accepted or exists only there, so it cannot be copied again. Nothing has been dropped.");
    err_hint(&m->err, "Drop it, or change the objects that it depends on by hand.");
    return ST_DEPENDENT_OBJECTS_STILL_EXIST;
}

/* Drops what has lost a part since `before`. That can take parts of further objects. */
static Status drop_incomplete(Migration *m, const Sides *s, const ClientRows *before)
{
    for (bool has_dropped = true; has_dropped;) {
        ClientRows now;
        has_dropped = false;
        TRY(count_parts(m, &now));
        for (size_t i = 0; i < before->n; i++) {
            const char *drop = rows_text(before, i, 0), *const *row = rows_find(&now, drop);
            const Entry whole = {.object = rows_text(before, i, 2)};
            if (row != NULL && strcmp(row[1], rows_text(before, i, 1)) == 0) {
                continue;
            }
            if (text_begins(drop, "DROP TABLE ") && is_receivers_own(m, s, &whole)) {
                return refuse_loss(m, whole.object);
            }
            if (row != NULL) {
                TRY(DEFINE(receiver_of(m), "%s", drop));
            }
            has_dropped |= row != NULL;
        }
    }
    return ST_OK;
}

static Status drop_all(Migration *m, const Sides *s)
{
    ClientRows before;
    TRY(RUN(receiver_of(m), "BEGIN"));
    TRY(count_parts(m, &before));
    TRY(remove_entries(m, s));
    TRY(drop_incomplete(m, s, &before));
    TRY(m->is_back ? ST_OK : RUN(&m->target, "DELETE FROM rustdb_migrate.copied WHERE to_regclass(name) IS NULL"));
    return RUN(receiver_of(m), "COMMIT");
}

/* ---- the subscription ---- */

/* Its worker would deadlock with the transaction that drops tables. `action` is ENABLE or DISABLE. */
static Status switch_subscription(Migration *m, const char *action)
{
    if (m->is_back) {
        return DEFINE(&m->source, "ALTER SUBSCRIPTION %I %s", m->back_name, action);
    }
    return m->stage == STAGE_STARTED && !m->is_offline ? RUN(&m->target, "ALTER SUBSCRIPTION %I %s", m->name, action)
                                                       : ST_OK;
}

static Status resume_subscription(Migration *m)
{
    if (receiver_of(m)->client->state != 'I') {
        TRY(RUN(receiver_of(m), "ROLLBACK"));
    }
    return switch_subscription(m, "ENABLE");
}

static Status drop_while_paused(Migration *m, const Sides *s)
{
    TRY(switch_subscription(m, "DISABLE"));
    if (m->is_back) {
        TRY(way_back_end_worker(m));
    }
    const Status st = drop_all(m, s);
    if (st == ST_OK) {
        return resume_subscription(m);
    }
    Error cause;
    err_copy(&cause, &m->err);
    if (resume_subscription(m) != ST_OK) {
        err_detail(&cause, "The subscription stays disabled until this step is run again.");
    }
    err_copy(&m->err, &cause);
    return st;
}

/* ---- the receiver's own objects ---- */

static Status note_own_objects(Migration *m, const Sides *s)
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

static Status create_own_object(Migration *m, const Entry *e)
{
    const char *sql = NULL;
    bool has_run = false;
    TRY(RUN(receiver_of(m), "BEGIN"));
    TRY(entry_without_default_rights(receiver_of(m), e->object, e->sql, &sql));
    TRY(attempt(m, sql, &has_run));
    if (!has_run) {
        report_finding(m->report, SEVERITY_WARNING, e->object,
                       sql_format(&m->arena, "it was dropped with a changed object, and cannot be created again: %s",
                                  m->err.message),
                       sql_format(&m->arena, "Its definition was: %s", e->sql));
        err_clear(&m->err);
    }
    return RUN(receiver_of(m), "COMMIT");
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

/* ---- the step ---- */

static Status drop_outdated(Migration *m, Sides *s)
{
    TRY(list_outdated(m, s));
    if (s->outdated.n > 0) {
        if (m->is_back) {
            TRY(way_back_refuse_code(m));
        }
        TRY(note_own_objects(m, s));
        report_activity(m->report, "dropping changed objects", "objects", (int64_t)s->outdated.n);
        TRY(drop_while_paused(m, s));
    }
    for (const Entry *e = s->outdated.v; e < s->outdated.v + s->outdated.n; e++) {
        report_finding(m->report, SEVERITY_NOTE, e->object,
                       sql_format(&m->arena,
                                  script_find(&s->sent, e) != NULL ? "the %s has changed it, so the %s's is replaced"
                                                                   : "the %s no longer has it, so the %s's is dropped",
                                  sender_of(m)->address->role, receiver_of(m)->address->role),
                       NULL);
    }
    return baseline_store(m, sender_of(m), &s->sent);
}

Status outdated_drop(Migration *m)
{
    const Script empty = {.budget = &m->budget};
    Sides s = {empty, empty, empty, empty, empty};
    const Status st = drop_outdated(m, &s);
    VEC_DONE(&s.in_order);
    VEC_DONE(&s.received);
    VEC_DONE(&s.sent);
    VEC_DONE(&s.baseline);
    VEC_DONE(&s.outdated);
    return st;
}
