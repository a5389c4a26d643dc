/*
 * session/constraint/deferred.c: checks that wait for COMMIT, and SET CONSTRAINTS.
 *
 * Key idea: events are never changed once they are queued. Which of them still wait is said by one position for each constraint, in a
 * state that also has its mode. A state that a savepoint may return to is copied before it is changed, so ROLLBACK TO cuts the queue and
 * the list of states, in time proportional to what it undoes; and events that SET CONSTRAINTS has checked since then wait again.
 *
 * D1  An event is pending exactly if its constraint's state has a pending side, and its position is not below the state's `first`.
 * D2  A constraint that has been set IMMEDIATE has no pending events.
 */
#include "session/core.h"
#include "session/cluster/distribution.h"
#include "settings/compatibility.h"

enum { ALL_CONSTRAINTS = 0, KEPT_STATES = 16 };
#define NO_STATE UINT64_MAX

struct DeferredState {
    Oid constraint;
    Oid child, parent; /* the tables whose changes have left pending events; 0 = none on that side */
    uint64_t first;    /* the position of the oldest of those */
    bool deferred;     /* by SET CONSTRAINTS, */
    uint64_t set_at;   /* at this value of Deferred.clock; 0: never */
    uint64_t replaced; /* the index of the state that it was copied from, or NO_STATE */
};

void deferred_init(Session *s)
{
    Deferred *d = &s->own->references.deferred;
    check_queue_init(&d->events, &s->budget);
    d->states.budget = &s->budget;
    u64map_init(&d->current, &s->budget);
}

void deferred_done(Session *s)
{
    Deferred *d = &s->own->references.deferred;
    check_queue_done(&d->events);
    VEC_DONE(&d->states);
    u64map_done(&d->current);
}

/* ---- states ---- */

static DeferredState state_of(const Deferred *d, Oid constraint)
{
    uint64_t at;
    return u64map_get(&d->current, constraint, &at) ? d->states.v[at] : (DeferredState){.constraint = constraint};
}

static bool is_pending(const DeferredState *state)
{
    return state->child != 0 || state->parent != 0;
}

/* What the innermost savepoint, and with it any other, may return to. */
static DeferredMark protected_part(const Session *s)
{
    const Block *b = &s->own->block;
    return b->savepoints.n > 0 ? b->savepoints.v[b->savepoints.n - 1].deferred : (DeferredMark){0};
}

/* `state` is a changed result of state_of. The map keeps its shape unless the constraint is new to it. */
static Status state_put(Session *s, DeferredState state)
{
    Deferred *d = &s->own->references.deferred;
    uint64_t at = NO_STATE;
    if (u64map_get(&d->current, state.constraint, &at) && at >= protected_part(s).n_states) {
        d->states.v[at] = state;
        return ST_OK;
    }
    if (!VEC_RESERVE(&d->states, 1) || !u64map_put(&d->current, state.constraint, d->states.n)) {
        return ctx_nomem(&s->cx, sizeof state);
    }
    state.replaced = at;
    d->states.v[d->states.n++] = state;
    return ST_OK;
}

/* Goes through the current states that have pending events; *io_cursor starts at 0. */
static bool next_pending(const Deferred *d, size_t *io_cursor, DeferredState *out)
{
    uint64_t constraint, at;
    while (u64map_next(&d->current, io_cursor, &constraint, &at)) {
        if (is_pending(&d->states.v[at])) {
            *out = d->states.v[at];
            return true;
        }
    }
    return false;
}

DeferredMark deferred_mark(const Session *s)
{
    const Deferred *d = &s->own->references.deferred;
    return (DeferredMark){.events_end = check_queue_end(&d->events), .n_states = d->states.n, .queued = check_queue_end(&s->own->references.events)};
}

void deferred_back_to(Session *s, DeferredMark mark)
{
    Deferred *d = &s->own->references.deferred;
    check_queue_cut(&d->events, mark.events_end);
    while (d->states.n > mark.n_states) {
        const DeferredState *state = &d->states.v[--d->states.n];
        if (state->replaced == NO_STATE) {
            (void)u64map_remove(&d->current, state->constraint, NULL);
        } else if (!u64map_put(&d->current, state->constraint, state->replaced)) {
            UNREACHABLE(); /* the key is there: nothing grows */
        }
    }
    if (d->states.n == 0 && d->states.cap > KEPT_STATES) {
        VEC_DONE(&d->states);
    }
}

/* The last SET CONSTRAINTS that was about it decides. */
static bool is_deferred(const Deferred *d, Oid constraint, bool initially)
{
    DeferredState own = state_of(d, constraint), all = state_of(d, ALL_CONSTRAINTS);
    return own.set_at > all.set_at ? own.deferred : all.set_at > 0 ? all.deferred : initially;
}

bool references_are_deferred(Session *s, const CatConstraint *c)
{
    return c->deferrable && is_deferred(&s->own->references.deferred, c->oid, c->deferred);
}

/* ---- events ---- */

Status deferred_add(Session *s, const RefEvent *e)
{
    Deferred *d = &s->own->references.deferred;
    DeferredState state = state_of(d, e->constraint);
    bool by_child = e->action == '\0' || e->action == 'u' || e->action == REF_TRIGGER;
    Oid *side = by_child ? &state.child : &state.parent;
    ASSERT_SLOW(is_deferred(d, e->constraint, true)); /* D2 */
    if (*side == 0) {
        state.first = is_pending(&state) ? state.first : check_queue_end(&d->events);
        *side = by_child ? e->child : e->parent;
        TRY(state_put(s, state));
    }
    return check_queue_add(s, &d->events, e);
}

bool references_wait(Session *s, Oid table)
{
    DeferredState state;
    for (size_t cursor = 0; next_pending(&s->own->references.deferred, &cursor, &state);) {
        if (state.child == table || state.parent == table) {
            return true;
        }
    }
    return triggers_wait(s, table);
}

static bool is_due(const Deferred *d, const DeferredState *state, bool at_commit)
{
    return is_pending(state) && (at_commit || !is_deferred(d, state->constraint, true));
}

/* A trigger's event stops being pending before it fires, so that a SET CONSTRAINTS in the trigger passes over it. */
static Status check_next(Session *s, bool at_commit, uint64_t *io_at)
{
    Deferred *d = &s->own->references.deferred;
    const uint64_t position = *io_at;
    RefEvent e;
    TRY(check_queue_read(s, &d->events, io_at, &e));
    DeferredState state = state_of(d, e.constraint);
    if (!is_due(d, &state, at_commit) || position < state.first) { /* D1 */
        return ST_OK;
    }
    if (e.action == REF_TRIGGER) {
        state.first = *io_at;
        TRY(state_put(s, state));
    }
    return references_settle_event(s, &e);
}

/* In the order in which they came, including those that triggers add meanwhile. */
static Status check_due(Session *s, bool at_commit)
{
    Deferred *d = &s->own->references.deferred;
    DeferredState state;
    Status st = ST_OK;
    uint64_t at = check_queue_end(&d->events);
    for (size_t cursor = 0; next_pending(d, &cursor, &state);) {
        at = is_due(d, &state, at_commit) && state.first < at ? state.first : at;
    }
    d->n_firing++;
    while (st == ST_OK && at < check_queue_end(&d->events)) {
        const ArenaMark mark = arena_mark(s->cx.arena);
        st = check_next(s, at_commit, &at);
        arena_rewind(s->cx.arena, mark); /* there may be millions */
    }
    d->n_firing--;
    return st;
}

Status references_settle_deferred(Session *s)
{
    SessionPrivate *own = s->own;
    if (LIKELY(check_queue_end(&own->references.deferred.events) == 0)) {
        return ST_OK;
    }
    /* As in PostgreSQL, statement_timeout does not cover the checks of a client's COMMIT. It does cover waits for other groups. */
    const bool is_timed = timer_is_armed(&own->timers, TIMER_STATEMENT) && own->frame->parent == NULL && setting_has_behavior(s->settings, BEHAVIOR_untimed_commits);
    if (is_timed) {
        timer_disarm(&own->timers, TIMER_STATEMENT);
    }
    TRY(check_due(s, true));
    if (is_timed && own->config.statement_timeout_us != 0) {
        timer_arm(s->engine, &own->timers, TIMER_STATEMENT, own->config.statement_timeout_us);
    }
    return ST_OK;
}

/* ---- SET CONSTRAINTS ---- */

/* Restores D2. */
static Status check_immediate(Session *s)
{
    Deferred *d = &s->own->references.deferred;
    DeferredState state;
    bool any_left = false;
    TRY(check_due(s, false));
    for (size_t cursor = 0; next_pending(d, &cursor, &state);) {
        if (is_due(d, &state, false)) {
            state.child = state.parent = 0;
            TRY(state_put(s, state));
        } else {
            any_left = true;
        }
    }
    if (!any_left && d->n_firing == 0) {
        check_queue_cut(&d->events, protected_part(s).events_end);
    }
    return ST_OK;
}

static Status set_mode(Session *s, Oid constraint, bool deferred)
{
    Deferred *d = &s->own->references.deferred;
    DeferredState state = state_of(d, constraint);
    state.deferred = deferred;
    state.set_at = ++d->clock;
    return state_put(s, state);
}

/* A constraint of a partitioned table, or to one, has a part for each partition. */
static Status set_mode_with_parts(Session *s, const HeapValue *oid, bool deferred)
{
    CatRowSet parts;
    TRY(set_mode(s, cat_get_oid(oid), deferred));
    TRY(cat_find(&s->cx, &s->view, pg_constraint_conparentid_index, oid, 1, &parts));
    for (uint32_t i = 0; i < parts.n; i++) {
        TRY(set_mode_with_parts(s, &parts.rows[i].values[pg_constraint_oid], deferred));
    }
    return ST_OK;
}

/* Those of this name in the schema. */
static Status set_mode_in(Session *s, Oid schema, Str name, bool deferred, bool *out_found)
{
    CatRowSet rows;
    HeapValue key[2] = {cat_str(name), cat_oid(schema)};
    TRY(cat_find(&s->cx, &s->view, pg_constraint_conname_nsp_index, key, 2, &rows));
    *out_found = rows.n > 0;
    for (uint32_t i = 0; i < rows.n; i++) {
        const HeapValue *r = rows.rows[i].values;
        if (r[pg_constraint_condeferrable].u8 == 0 && deferred) {
            return err_set(&s->error, ST_WRONG_OBJECT_TYPE, "constraint \"%s\" is not deferrable", name.p);
        }
        TRY(set_mode_with_parts(s, &r[pg_constraint_oid], deferred));
    }
    return ST_OK;
}

/* Without a schema the first one of the search path that has such a constraint. */
static Status find_constraints(Session *s, const AstRangeVar *rv, bool deferred)
{
    Oid schema = 0;
    bool found = false;
    if (rv->catalog.p != NULL && !str_eq(rv->catalog, str_from(s->own->options.database))) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                       "cross-database references are not implemented: \"%s.%s.%s\"", rv->catalog.p, rv->schema.p,
                       rv->name.p);
    }
    if (rv->schema.p != NULL) {
        TRY(catalog_schema(&s->cx, &s->view, rv->schema, &schema));
        TRY(set_mode_in(s, schema, rv->name, deferred, &found));
    }
    for (unsigned i = 0; i < s->view.n_path && rv->schema.p == NULL && !found; i++) {
        TRY(set_mode_in(s, s->view.path[i], rv->name, deferred, &found));
    }
    return found ? ST_OK : err_set(&s->error, ST_UNDEFINED_OBJECT, "constraint \"%s\" does not exist", rv->name.p);
}

Status references_set_mode(Session *s, const AstConstraintsSetStmt *stmt)
{
    if (stmt->constraints.count == 0) {
        TRY(set_mode(s, ALL_CONSTRAINTS, stmt->deferred));
    }
    for (uint32_t i = 0; i < stmt->constraints.count; i++) {
        TRY(find_constraints(s, AST_CAST(stmt->constraints.items[i], RangeVar, RANGE_VAR), stmt->deferred));
    }
    if (s->own->cluster.shard_writes != NULL) {
        TRY(distribution(s)->writes_modes_set(s, !stmt->deferred));
    }
    return stmt->deferred ? ST_OK : check_immediate(s);
}

/* ---- in other groups ---- */

enum { MODE_BYTES = 13 }; /* u32 constraint, u64 set_at, u8 deferred */

void deferred_put_modes(const Session *s, StrBuf *out)
{
    const Deferred *d = &s->own->references.deferred;
    uint64_t constraint, at;
    for (size_t cursor = 0; u64map_next(&d->current, &cursor, &constraint, &at);) {
        const DeferredState *state = &d->states.v[at];
        char mode[MODE_BYTES];
        store_u32(mode, state->constraint);
        store_u64(mode + 4, state->set_at);
        mode[12] = (char)state->deferred;
        strbuf_append(out, mode, state->set_at != 0 ? sizeof mode : 0);
    }
}

Status deferred_take_modes(Session *s, Str modes)
{
    Deferred *d = &s->own->references.deferred;
    if (modes.len % MODE_BYTES != 0) {
        return err_set(&s->error, ST_PROTOCOL_VIOLATION, "malformed modes of constraints");
    }
    for (size_t at = 0; at < modes.len; at += MODE_BYTES) {
        DeferredState state = state_of(d, load_u32(modes.p + at));
        state.set_at = load_u64(modes.p + at + 4);
        state.deferred = modes.p[at + 12] != 0;
        d->clock = state.set_at > d->clock ? state.set_at : d->clock;
        TRY(state_put(s, state));
    }
    return check_immediate(s);
}
