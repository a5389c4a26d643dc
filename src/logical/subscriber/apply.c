/*
 * logical/subscriber/apply.c: the messages that change rows (see apply.h).
 */
#include <inttypes.h>

#include "logical/subscriber/apply.h"

#include "types/text/database_bytes.h"

enum { KEY_VALUE_BYTES_SHOWN = 64 };

static Target *target_at(uint64_t value)
{
    return (Target *)(uintptr_t)value; // NOLINT(performance-no-int-to-ptr)
}

static Status malformed(Applier *a, const char *what)
{
    return err_set(&a->session->error, ST_PROTOCOL_VIOLATION, "the publisher sent %s", what);
}

enum { DECODED_ARENA_BYTES = 4096 };

/* ---- life ---- */

void applier_init(Applier *a, Attempt *attempt)
{
    *a = (Applier){.attempt = attempt, .session = attempt->session};
    u64map_init(&a->targets, &a->session->budget);
    arena_init(&a->decoded, &a->session->budget, DECODED_ARENA_BYTES);
}

void applier_done(Applier *a, Status st)
{
    uint64_t oid = 0, value = 0;
    const Status unwanted = applier_end(a, st);
    (void)unwanted;
    for (size_t cursor = 0; u64map_next(&a->targets, &cursor, &oid, &value);) {
        target_free(a->session, target_at(value));
    }
    u64map_done(&a->targets);
    arena_done(&a->decoded);
}

/* The publisher may have deferred its unique constraints. */
Status applier_begin(Applier *a)
{
    a->group++;
    return references_set_mode(a->session, &(AstConstraintsSetStmt){.deferred = true});
}

Status applier_end(Applier *a, Status st)
{
    Frame *frame = a->frame;
    a->frame = NULL;
    return frame != NULL ? frame_pop(frame, st) : st;
}

/* W6 */
static Status become_owner(Applier *a, Oid owner)
{
    if (a->frame != NULL && a->owner == owner) {
        return ST_OK;
    }
    TRY(applier_end(a, ST_OK));
    TRY(frame_push(a->session, &(FrameOptions){.role = owner, .becomes_user = true, .internal = true}, &a->frame));
    frame_confine(a->frame);
    a->owner = owner;
    return ST_OK;
}

/* ---- tables ---- */

Status applier_describe(Applier *a, Str body)
{
    const uint32_t oid = message_u32(&body);
    Target *t = NULL;
    uint64_t old = 0;
    if (u64map_remove(&a->targets, oid, &old)) {
        target_free(a->session, target_at(old));
    }
    TRY(target_new(a->session, body, &t));
    if (!u64map_put(&a->targets, oid, (uintptr_t)t)) {
        target_free(a->session, t);
        return ctx_nomem(&a->session->cx, sizeof *t);
    }
    return ST_OK;
}

/*
 * W8. A version begins with the publisher's OID, which survives renames. The new version matches no table, and differs
 * from every earlier one. A copy that is newer than the transaction has its changes.
 */
static Status mark_copy_stale(Applier *a, uint32_t publishers_oid)
{
    TRY(become_owner(a, a->attempt->sub.owner));
    const char *sql = arena_printf(a->session->cx.arena,
                                   "UPDATE rustdb_migrate.copied SET version = '%u stale %" PRIu64 "'"
                                   " WHERE version LIKE '%u %%' AND lsn - '0/0'::pg_lsn <= %" PRIu64,
                                   publishers_oid, a->commit_lsn, publishers_oid, a->commit_lsn);
    const Status st =
        sql != NULL ? frame_query(a->session, NULL, sql, NULL, NULL, NULL) : ctx_nomem(&a->session->cx, 1);
    return applier_end(a, st);
}

/* *out_target NULL: its changes are left out. */
static Status take_target(Applier *a, Str *io, Target **out_target)
{
    uint64_t value = 0;
    bool applies = false;
    const uint32_t oid = message_u32(io);
    if (!u64map_get(&a->targets, oid, &value)) {
        return malformed(a, "a change of a table that it has not described");
    }
    Target *t = target_at(value);
    TRY(target_lock(a, t, &applies));
    if (a->attempt->worker->is_of_migration && t->from_lsn == UINT64_MAX && t->stale_lsn != a->commit_lsn) {
        t->stale_lsn = a->commit_lsn;
        TRY(mark_copy_stale(a, oid));
    }
    *out_target = applies ? t : NULL;
    return ST_OK;
}

/* ---- rows ---- */

/* A long value that an update has not changed is not sent. */
static bool is_unsent(const SessionValue *v)
{
    return v->p == NULL && v->len == UINT32_MAX;
}

static Status take_row(Applier *a, const Target *t, Str *io, SessionValue *out_row)
{
    if (message_u16(io) != t->n_columns) {
        return malformed(a, "a row that does not fit the description of its table");
    }
    for (SessionValue *v = out_row; v < out_row + t->n_columns; v++) {
        const char kind = message_byte(io);
        const bool has_bytes = kind == 't' || kind == 'b';
        const uint32_t len = has_bytes ? message_u32(io) : 0;
        Str bytes = message_bytes(io, len);
        if (bytes.len != len || !(has_bytes || kind == 'n' || kind == 'u')) {
            return malformed(a, "a malformed row");
        }
        if (kind == 't') {
            Session *s = a->session;
            TRY(text_from_database_bytes(&s->cx, s->facts.database_encoding, &a->decoded, &bytes));
        }
        if (kind == 't' && (!utf8_valid(bytes.p, bytes.len, NULL) || memchr(bytes.p, '\0', bytes.len) != NULL)) {
            return malformed(a, "a value that is not valid UTF-8");
        }
        *v = (SessionValue){.p = has_bytes ? bytes.p : NULL,
                            .len = kind == 'u' ? UINT32_MAX : (uint32_t)bytes.len,
                            .binary = kind == 'b'};
    }
    return ST_OK;
}

/* *out_old is the new row if an update has left the identity as it was. */
static Status take_rows(Applier *a, Target *t, char type, Str body, const SessionValue **out_old)
{
    char kind = message_byte(&body);
    *out_old = t->new_row;
    if (type != 'I' && (kind == 'K' || kind == 'O')) {
        TRY(take_row(a, t, &body, t->old_row));
        *out_old = t->old_row;
        if (type == 'D') {
            return ST_OK;
        }
        kind = message_byte(&body);
    }
    return kind == 'N' && type != 'D' ? take_row(a, t, &body, t->new_row) : malformed(a, "a change without its row");
}

static bool same_value(const SessionValue *x, const SessionValue *y)
{
    return x->p != NULL && y->p != NULL && str_eq((Str){x->p, x->len}, (Str){y->p, y->len});
}

static void add_param(Target *t, const TargetColumn *c, const SessionValue *v, uint32_t *io_n)
{
    t->typmods[*io_n] = c->local->value_type.typmod;
    t->params[(*io_n)++] = *v;
}

/* Generated columns are computed here. A key that stays as it is is set only for the sake of triggers. */
static Status shape_sets(Applier *a, Target *t, char type, const SessionValue *old, uint32_t *io_n)
{
    for (unsigned i = 0; type != 'D' && i < t->n_columns; i++) {
        const TargetColumn *c = &t->columns[i];
        const SessionValue *v = is_unsent(&t->new_row[i]) && type == 'I' ? NULL : &t->new_row[i];
        if (v == NULL) {
            const Status st = malformed(a, "a new row without one of its long values");
            err_hint(&a->session->error,
                     "An update has brought a row of \"%s.%s\" into a row filter. Give the publisher's table REPLICA "
                     "IDENTITY FULL.",
                     t->schema, t->name);
            return st;
        }
        const bool stays = type == 'U' && c->is_key && !t->compares_rows && !t->sets_keys && same_value(v, &old[i]);
        if (c->local->generated == '\0' && !is_unsent(v) && !stays) {
            t->shape[1 + i] = SHAPE_SETS;
            add_param(t, c, v, io_n);
        }
    }
    return ST_OK;
}

static Status shape_conditions(Applier *a, Target *t, const SessionValue *old, uint32_t *io_n)
{
    bool has_key = t->compares_rows;
    for (unsigned i = 0; i < t->n_columns; i++) {
        if (!t->columns[i].is_key) {
            continue;
        }
        if (is_unsent(&old[i]) || (old[i].p == NULL && !t->compares_rows)) {
            return malformed(a, "a change without a value of the replica identity");
        }
        has_key = true;
        t->shape[1 + i] |= old[i].p != NULL ? SHAPE_EQUALS : SHAPE_IS_NULL;
        if (old[i].p != NULL) {
            add_param(t, &t->columns[i], &old[i], io_n);
        }
    }
    return has_key ? ST_OK : malformed(a, "a change of a table without a replica identity");
}

static Status execute(Applier *a, Plan *p, const Target *t, uint32_t n, uint64_t *out_changed)
{
    Session *s = a->session;
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    ExprParam *params = ARENA_ARRAY(s->cx.arena, ExprParam, n + 1);
    FrameCounts counts;
    ASSERT(p->logical->n_params == n);
    TRY(params != NULL ? ST_OK : ctx_nomem(&s->cx, n * sizeof *params));
    for (uint32_t i = 0; i < n; i++) {
        const SessionValue *v = &t->params[i];
        ValueType type = p->logical->params[i];
        type.typmod = t->typmods[i]; /* A key is rounded as it was when its row was stored. */
        params[i].is_null = v->p == NULL;
        TRY(v->p == NULL
                ? ST_OK
                : (v->binary ? type_recv : type_in)(&fx, &type, (Str){v->p, v->len}, s->cx.arena, &params[i].value));
    }
    TRY(frame_execute_often(a->frame, p, params, n, &counts));
    *out_changed = counts.changed;
    /* The publisher leaves a generated column out of a key, and our table need not have its unique index. */
    return counts.changed <= 1
               ? ST_OK
               : err_set(&s->error, ST_CARDINALITY_VIOLATION, "more than one row has the key that the publisher sent");
}

static Status run_shape(Applier *a, Target *t, uint32_t n_params, uint64_t *out_changed)
{
    Statement *statement = NULL;
    Plan *p = NULL;
    TRY(target_statement(a->session, t, &statement));
    TRY(frame_plan(a->frame, statement, &p));
    const Status st = execute(a, p, t, n_params, out_changed);
    plan_drop(a->session, p);
    return st;
}

/* "UPDATE of table "public.t" with key (id)=(5)" */
static void describe_change(const Target *t, char type, const SessionValue *row, StrBuf *out)
{
    strbuf_printf(out, "%s of table \"%s.%s\"",
                  type == 'I'   ? "INSERT"
                  : type == 'U' ? "UPDATE"
                                : "DELETE",
                  t->schema, t->name);
    unsigned n = 0;
    for (unsigned i = 0; i < t->n_columns; i++) {
        if (t->columns[i].is_key) {
            strbuf_printf(out, "%s%s", n++ == 0 ? " with key (" : ", ", t->columns[i].name);
        }
    }
    for (unsigned i = 0, k = 0; i < t->n_columns; i++) {
        const Str value = row[i].p == NULL ? STR_LIT("null")
                          : row[i].binary  ? STR_LIT("?")
                                           : (Str){row[i].p, row[i].len};
        if (t->columns[i].is_key) {
            strbuf_puts(out, k++ == 0 ? ")=(" : ", ");
            strbuf_append(out, value.p, utf8_clip(value.p, value.len, KEY_VALUE_BYTES_SHOWN));
        }
    }
    strbuf_puts(out, n > 0 ? ")" : "");
}

/* A change whose row is missing is left out, as in PostgreSQL. The first of each group is logged. */
static void report(Applier *a, const Target *t, char type, const SessionValue *row, Status st)
{
    Session *s = a->session;
    StrBuf text;
    if (st == ST_OK && a->missing_rows++ > 0) {
        return;
    }
    strbuf_init(&text, &s->budget);
    describe_change(t, type, row, &text);
    if (st == ST_OK) {
        log_line(s->engine->log, LOG_WARNING, "subscription \"%s\" found no row for the %s", a->attempt->sub.name,
                 text.p);
    } else {
        frame_error_context(&s->error, "applying the %s", text.p);
    }
    strbuf_done(&text);
}

static Status change_row(Applier *a, Target *t, char type, Str body)
{
    const SessionValue *old = NULL;
    uint64_t changed = 0;
    uint32_t n = 0;
    memset(t->shape, 0, t->n_columns + 1U);
    t->shape[0] = (uint8_t)type;
    arena_reset(&a->decoded);
    TRY(take_rows(a, t, type, body, &old));
    TRY(shape_sets(a, t, type, old, &n));
    if (type == 'U' && n == 0) { /* it changes nothing */
        return ST_OK;
    }
    TRY(type != 'I' ? shape_conditions(a, t, old, &n) : ST_OK);
    TRY(become_owner(a, a->attempt->sub.run_as_owner ? a->attempt->sub.owner : t->rel->owner));
    Arena *arena = a->session->cx.arena;
    const ArenaMark mark = arena_mark(arena);
    const Status st = run_shape(a, t, n, &changed);
    if (st != ST_OK || (changed == 0 && type != 'I')) {
        report(a, t, type, old, st);
    }
    arena_rewind(arena, mark);
    return st;
}

/* ---- TRUNCATE ---- */

static Status run_truncate(Session *s, const char *sql)
{
    Source *source = NULL;
    Frame *frame = NULL;
    FrameCounts counts;
    TRY(sql != NULL ? references_settle_deferred(s) : ctx_nomem(&s->cx, 1)); /* pending checks would refuse it */
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_AS_CLIENT}, &frame));
    frame_confine(frame); /* its triggers leave no setting behind */
    Status st = source_own(s, str_from(sql), &source);
    st = st == ST_OK ? frame_run(frame, source_only_statement(source), &(FrameRun){0}, &counts) : st;
    source_release(s, source);
    TRY(frame_pop(frame, st));
    return block_statement(s, NULL);
}

/* The message lists the tables that a CASCADE has reached, so none is added here. */
static Status truncate_tables(Applier *a, Str body)
{
    enum { RESTART_IDENTITY = 2 };
    const uint32_t n = message_u32(&body);
    const bool restarts = (message_byte(&body) & RESTART_IDENTITY) != 0;
    const char *list = "";
    TRY(applier_end(a, ST_OK));
    Arena *arena = a->session->cx.arena;
    for (uint32_t i = 0; list != NULL && i < n; i++) {
        Target *t = NULL;
        TRY(take_target(a, &body, &t));
        if (t != NULL) {
            list = sql_format(arena, "%s%s%s%I.%I", list, list[0] != '\0' ? ", " : "",
                              t->rel->partitioning == NULL ? "ONLY " : "", t->schema, t->name);
            t->locked_in = 0; /* its definition changes */
        }
    }
    return list != NULL && list[0] == '\0' ? ST_OK
                                           : run_truncate(a->session, sql_format(arena, "TRUNCATE %s%s", list,
                                                                                 restarts ? " RESTART IDENTITY" : ""));
}

Status applier_apply(Applier *a, char type, Str body)
{
    Target *t = NULL;
    if (type == 'T') {
        return truncate_tables(a, body);
    }
    TRY(take_target(a, &body, &t));
    return t != NULL ? change_row(a, t, type, body) : ST_OK;
}
