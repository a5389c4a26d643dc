/*
 * session/routine/invoke.c: calling routines: from expressions, as sets, as triggers; and what they return.
 *
 * A routine runs in the session that Ctx.session names. Purge, constant folding and `rustdb check` have none: there the
 * call fails, and they do without its value.
 */
#include "catalog/objects/record_domain.h"
#include "expr/failure.h"
#include "os/thread.h"
#include "session/access/authors.h"
#include "session/access/code_privileges.h"
#include "session/cluster/distribution.h"
#include "session/routine/call_counts.h"
#include "session/routine/called.h"
#include "session/routine/routine_int.h"
#include "session/routine/used_columns.h"
#include "types/array/record.h"

enum { SET_CHUNK_ROWS = 64, SET_CHUNK_BYTES = 256 * 1024 };

/* ---- results ---- */

static Status keep_rows(Session *s, const ValueType *type, RoutineResults *r)
{
    if (r->kept == NULL) {
        const ExecEnv env = session_exec_env(s);
        TRY(exec_kept_new(&env, type, 1, &r->kept));
    }
    TRY(exec_kept_add(r->kept, &r->rows, 0, r->rows.count));
    chunk_reset(&r->rows);
    return ST_OK;
}

static Status copy_value(Session *s, const ValueType *type, const ExprValue *from, Arena *heap, void *to)
{
    if (type->phys != P_STR) {
        memcpy(to, from, phys_bytes((PhysType)type->phys));
        return ST_OK;
    }
    return heap_str(heap, strview_ptr(&from->str), from->str.len, to) ? ST_OK : ctx_nomem(&s->cx, from->str.len);
}

Status routine_return_value(Session *s, RoutineCall *call, const ExprParam *value)
{
    const ValueType *type = &call->routine->result;
    RoutineResults *r = call->results;
    if (!call->routine->returns_set) {
        r->value.is_null = value->is_null;
        return value->is_null ? ST_OK : copy_value(s, type, &value->value, r->arena, &r->value.value);
    }
    Vector *column = &r->rows.columns[0];
    if (r->rows.count == r->rows.capacity || column->heap.total_bytes > SET_CHUNK_BYTES) {
        TRY(keep_rows(s, type, r));
    }
    if (value->is_null) {
        vec_set_null(column, r->rows.count++);
        return ST_OK;
    }
    return copy_value(s, type, &value->value, &column->heap, vec_at(column, r->rows.count++));
}

Status routine_return_row(Session *s, RoutineCall *call, const ExprParam *values)
{
    const Routine *routine = call->routine;
    const bool named = !type_is_composite(&routine->result);
    StrBuf *record = &call->results->record;
    strbuf_reset(record);
    record_begin(routine->n_columns, named, record);
    for (uint32_t i = 0; i < routine->n_columns; i++) {
        record_put(&routine->column_types[i], named ? routine->column_names[i] : NULL,
                   values[i].is_null ? NULL : &values[i].value, record);
    }
    if (record->failed || record->len > VALUE_BYTES_MAX) {
        return ctx_nomem(&s->cx, record->len);
    }
    const ExprParam row = {.value.str = strview_make(record->p, (uint32_t)record->len)};
    return routine_return_value(s, call, &row);
}

void routine_return_nothing(RoutineCall *call)
{
    RoutineResults *r = call->results;
    ASSERT(call->routine->returns_set);
    exec_kept_free(r->kept);
    r->kept = NULL;
    chunk_reset(&r->rows);
}

bool routine_caller_uses(const RoutineCall *call, uint32_t column, const ValueType *type)
{
    const Routine *r = call->routine;
    return column_is_used(call->results->used_fields, column) || column >= r->n_columns ||
           !is_assigned_unseen(type, &r->column_types[column]);
}

Status routine_used_columns(Session *s, const RoutineCall *call, const LogicalColumns *columns,
                            const UsedColumns **out_used)
{
    if (call->results->used_fields == NULL) {
        *out_used = NULL;
        return ST_OK;
    }
    UsedColumns *used = ARENA_NEW(s->cx.arena, UsedColumns);
    bool *is_used = ARENA_ARRAY(s->cx.arena, bool, columns->n + 1U);
    if (used == NULL || is_used == NULL) {
        return ctx_nomem(&s->cx, columns->n);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        is_used[i] = routine_caller_uses(call, i, &columns->v[i].type);
    }
    *used = (UsedColumns){is_used, columns->n};
    *out_used = used;
    return ST_OK;
}

/* ---- calls ---- */

static Status run_body(Session *s, const CachedRoutine *r, void *call)
{
    const Portal *newest = s->own->portals.all;
    const Status st = GUARDED(&s->cx, r->language->call(s, call));
    if (st != ST_OK && s->own->portals.all != newest) { /* Only a rollback closes the cursors that it has opened. */
        expr_note_effect();
    }
    return st;
}

/*
 * The action of a foreign key has the rights of the table's owner, but a protected one does not lend its right to execute.
 * In restricted code the author needs that right too.
 */
Status routine_may_call(Session *s, CachedRoutine *r)
{
    const Oid outer = s->view.role, author = s->own->frame->author;
    bool lender_is_protected = false;
    if (outer != s->role && code_privileges_are_authors(s)) {
        TRY(authors_is_protected(s, outer, &lender_is_protected));
    }
    s->view.role = lender_is_protected ? s->role : outer;
    Status st = routine_may_execute(s, r);
    if (st == ST_OK && author != 0) {
        s->view.role = author;
        st = routine_may_execute(s, r);
    }
    s->view.role = outer;
    return st;
}

/*
 * Runs the routine's body for one call, after checking the stack depth and interrupts. Triggers and SECURITY DEFINER
 * routines ignore as_of.
 */
static Status run(Session *s, const CachedRoutine *r, RoutineCall *call)
{
    const Oid lender = s->view.role != s->role ? s->view.role : 0;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(&s->error, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(ctx_poll(&s->cx));
    const Portal *query = s->own->frame->computing;
    call->routine = &r->routine;
    call->called = query != NULL ? called_routine_find(query, r) : NULL;
    call->may_end_transaction &= !r->is_definer && r->n_settings == 0;
    strbuf_init(&call->results->record, &s->budget);
    const bool ignores_as_of = r->is_definer || call->trigger != NULL;
    const ExecMoment outer = as_of_ignore(s, ignores_as_of);
    const CountedCall counted = call_counts_begin(s, r);
    const Status st = routine_in_context(s, r, run_body, call);
    call_counts_end(s, &counted, st == ST_OK);
    as_of_heed(s, outer);
    strbuf_done(&call->results->record);
    if (lender != 0) {
        s->view.role = lender;
    }
    return st;
}

Status routine_invoke_here(Session *s, const Invocation *c)
{
    RoutineResults results = {.arena = c->arena, .value.is_null = true};
    RoutineCall call = {.args = c->args, .may_end_transaction = c->may_end_transaction, .results = &results};
    ASSERT(!c->routine->routine.returns_set);
    TRY(run(s, c->routine, &call));
    *c->out_value = results.value;
    return ST_OK;
}

Status routine_invoke(Session *s, CachedRoutine *r, const ExprParam *args, bool may_end_transaction, Arena *arena,
                      ExprParam *out_value)
{
    const Invocation call = {r, args, may_end_transaction, arena, out_value};
    return UNLIKELY(s->engine->links != NULL) && s->own->frame->depth == 0 ? distribution(s)->invoke(s, &call)
                                                                           : routine_invoke_here(s, &call);
}

typedef struct Firing {
    Session *session;
    Oid function, table;
    struct TriggerCall *trigger;
} Firing;

static Status fire(void *arg)
{
    const Firing *f = arg;
    Session *s = f->session;
    RoutineResults results = {.arena = s->cx.arena, .value.is_null = true};
    CachedRoutine *r = NULL;
    TRY(routine_get(s, f->function, NULL, f->table, &r));
    const Status st = run(s, r, &(RoutineCall){.trigger = f->trigger, .results = &results});
    routine_release(s, r);
    return st;
}

Status routine_call_trigger(Session *s, Oid function, const CatRelation *table, struct TriggerCall *trigger)
{
    Firing firing = {s, function, table != NULL ? table->oid : 0, trigger};
    AuthoredCode code = {0};
    if (table != NULL) {
        TRY(authors_of_table(s, table, &code.author));
        code.is_binding = code.author != table->owner;
    }
    return authors_run(s, &code, fire, &firing);
}

static Status run_as_chosen(FnCtx *fx, Status (*work)(void *arg), void *arg)
{
    const UserFn *u = user_fn(fx->call->fn);
    Session *s = fx->cx->session;
    if (s == NULL) {
        return err_set(fx->cx->err, ST_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION,
                       "function %s cannot run outside a session", u->row.name);
    }
    /* An index is bound once for all sessions, so its calls have an author under any value of code_privileges. */
    const AuthoredCode code = {.author = u->author, .is_binding = !u->in_index || u->is_under_label};
    Frame *f = s->own->frame;
    const bool filtered_rows = f->filters_rows;
    f->filters_rows |= u->filters_rows;
    const Status st = authors_run(s, &code, work, arg);
    f->filters_rows = filtered_rows;
    return st;
}

/*
 * Finds the routine of a function call, and checks EXECUTE once for each query, or at each call in restricted code. The
 * caller releases *out, also after a failure.
 */
static Status routine_of_call(FnCtx *fx, CachedRoutine **out)
{
    const UserFn *u = user_fn(fx->call->fn);
    Session *s = fx->cx->session;
    Portal *query = s->own->frame->computing;
    TRY(routine_get(s, u->row.oid, u, 0, out));
    CalledRoutine *called = query != NULL ? called_routine_find(query, *out) : NULL;
    if (called == NULL || s->own->frame->author != 0) {
        TRY(routine_may_call(s, *out));
    }
    return called == NULL && query != NULL ? called_routine_add(s, query, *out, &called) : ST_OK;
}

static ExprParam argument(const void *value, PhysType phys)
{
    ExprParam p = {.is_null = value == NULL};
    if (value != NULL) {
        memcpy(&p.value, value, phys_bytes(phys));
    }
    return p;
}

/* The caller gives *out_outer to as_of_heed. */
static Status choose_moment(Session *s, const CachedRoutine *r, const UserFn *u, ExecMoment *out_outer)
{
    ASSERT(r != NULL);
    return as_of_follow_query(s, u->row.name, u->in_policy || r->is_definer, out_outer);
}

/* ---- in expressions ---- */

static Status call_for_row(Session *s, CachedRoutine *r, const Vector *const *args, uint32_t row, ExprParam *room,
                           Vector *out)
{
    ExprParam result;
    for (uint32_t i = 0; i < r->routine.n_inputs; i++) {
        room[i] = argument(vec_is_null(args[i], row) ? NULL : vec_at(args[i], row), (PhysType)args[i]->phys);
    }
    TRY(routine_invoke(s, r, room, false, &out->heap, &result));
    if (result.is_null) {
        vec_set_null(out, row);
    } else {
        memcpy(vec_at(out, row), &result.value, phys_bytes((PhysType)out->phys));
    }
    return ST_OK;
}

static Status call_for_rows(void *arg)
{
    const KernelCall *c = arg;
    FnCtx *fx = c->fx;
    ExprParam room[FN_ARGS_MAX];
    CachedRoutine *r = NULL;
    Status st = routine_of_call(fx, &r);
    for (uint32_t i = 0; st == ST_OK && i < c->n; i++) {
        ExecMoment outer = {0};
        fx->error_row = sel_row(c->sel, i);
        st = choose_moment(fx->cx->session, r, user_fn(fx->call->fn), &outer);
        if (st == ST_OK) {
            st = call_for_row(fx->cx->session, r, c->args, fx->error_row, room, c->out);
            as_of_heed(fx->cx->session, outer);
        }
    }
    routine_release(fx->cx->session, r);
    return st;
}

/* In PostgreSQL a statement that changes rows computes their keys with its own privileges. */
static bool computes_keys_as_caller(const Session *s, const UserFn *u)
{
    if (u->is_under_label || code_privileges_are_authors(s) || s->own->frame->defines) {
        return false;
    }
    const Plan *plan = frames_plan(s->own->frame);
    return plan != NULL ? plan->logical->changes : s->own->cluster.participant != NULL;
}

/*
 * Calls a user-defined function for each selected row; it is the kernel of all such functions. Unless
 * computes_keys_as_caller holds, a member of a table's owner runs the functions of its indexes as that owner, in a
 * confined frame.
 */
static Status k_routine(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    const UserFn *u = user_fn(fx->call->fn);
    Session *s = fx->cx->session;
    Oid owner = u->in_index && s != NULL && !computes_keys_as_caller(s, u) ? u->author : 0;
    KernelCall call = {fx, args, sel, n, out};
    bool steps_down = false;
    if (n == 0) {
        return ST_OK;
    }
    if (!user_fn_has_body(u)) {
        return marked_call(&call);
    }
    if (owner != 0) {
        TRY(authors_refresh(s, &owner));
    }
    if (owner != 0 && s->role != owner) {
        TRY(session_has_role(s, owner, &steps_down));
    }
    if (LIKELY(!steps_down)) {
        return run_as_chosen(fx, call_for_rows, &call);
    }
    const CatView before = s->view;
    const bool had_own_path = before.path == s->own->names.path.v;
    Frame *frame = NULL;
    TRY(frame_push(s, &(FrameOptions){.snapshot = FRAME_READ_ONLY, .role = owner, .becomes_user = true}, &frame));
    frame_confine(frame);
    frame->is_lowered |= u->is_under_label;
    Status st = session_prepare(s);
    st = frame_pop(frame, st == ST_OK ? call_for_rows(&call) : st);
    if (st != ST_OK) {
        return st == ST_INSUFFICIENT_PRIVILEGE && code_privileges_are_authors(s) ? authorship_explain(&s->error, st)
                                                                                 : st;
    }
    return routine_restore_names(s, &before, had_own_path);
}

/* ---- as sets: the routine runs to its end first ---- */

typedef struct RoutineSet {
    RoutineResults results;
    const void *value;
} RoutineSet;

static bool is_marked(const SrfState *state)
{
    return !user_fn_has_body(user_fn(srf_call_of(state)->fn));
}

static void set_end(SrfState *state)
{
    RoutineSet *set = *srf_own(state);
    if (set != NULL && is_marked(state)) {
        marked_set_end(state);
    } else if (set != NULL) {
        exec_kept_free(set->results.kept);
        chunk_done(&set->results.rows);
        *srf_own(state) = NULL;
    }
}

/* Runs a set-returning routine to its end, and stores its rows in the state. */
static Status collect_set(Session *s, const CachedRoutine *r, const UserFn *u, const void *const *values,
                          SrfState *state)
{
    ExprParam args[FN_ARGS_MAX];
    const ValueType *type = &r->routine.result;
    const uint32_t vector_size = session_exec_env(s).vector_size;
    RoutineSet *set = ARENA_NEW(srf_arena(state), RoutineSet);
    if (set == NULL || !chunk_init(&set->results.rows, type, 1,
                                   vector_size < SET_CHUNK_ROWS ? vector_size : SET_CHUNK_ROWS, srf_arena(state))) {
        return ctx_nomem(&s->cx, sizeof *set);
    }
    *srf_own(state) = set;
    bool has_domain = false; /* Its checks may read any field. */
    TRY(catalog_has_domain(&s->cx, &s->view, type, &has_domain));
    set->results.used_fields = has_domain ? NULL : call_used_fields(srf_call_of(state));
    for (uint32_t i = 0; i < u->row.nargs; i++) {
        args[i] = argument(values[i], (PhysType)u->args[i].type.phys);
    }
    ExecMoment outer = {0};
    TRY(choose_moment(s, r, u, &outer));
    const Status st = run(s, r, &(RoutineCall){.args = args, .results = &set->results});
    as_of_heed(s, outer);
    TRY(st);
    return set->results.kept != NULL && set->results.rows.count > 0 ? keep_rows(s, type, &set->results) : ST_OK;
}

typedef struct SetCall {
    FnCtx *fx;
    SrfState *state;
    const void *const *values;
} SetCall;

static Status call_for_set(void *arg)
{
    const SetCall *c = arg;
    Session *s = c->fx->cx->session;
    CachedRoutine *r = NULL;
    Status st = routine_of_call(c->fx, &r);
    if (st == ST_OK) {
        st = collect_set(s, r, user_fn(c->fx->call->fn), c->values, c->state);
    }
    routine_release(s, r);
    return st;
}

static Status set_start(FnCtx *fx, SrfState *state, const void *const *values)
{
    if (is_marked(state) && fx->cx->session != NULL) {
        return marked_set_start(fx, state, values);
    }
    const Status st = run_as_chosen(fx, call_for_set, &(SetCall){fx, state, values});
    if (st != ST_OK) {
        set_end(state);
    }
    return st;
}

static Status set_next(FnCtx *fx, SrfState *state, const void *const **out_values)
{
    if (is_marked(state)) {
        return marked_set_next(fx, state, out_values);
    }
    RoutineSet *set = *srf_own(state);
    RoutineResults *r = &set->results;
    const Chunk *chunk = &r->rows;
    uint32_t at = (uint32_t)r->next;
    if (r->next == (r->kept != NULL ? exec_kept_count(r->kept) : r->rows.count)) {
        set_end(state);
        return ST_END;
    }
    TRY(r->kept != NULL ? exec_kept_read(r->kept, r->next, &chunk, &at) : ST_OK);
    r->next++;
    set->value = vec_is_null(&chunk->columns[0], at) ? NULL : vec_at(&chunk->columns[0], at);
    *out_values = &set->value;
    return ST_OK;
}

Status routines_register(Registry *registry, Error *err)
{
    static const KernelDef kernel = {.src = ROUTINE_KERNEL, .kernel = k_routine};
    static const SrfDef set = {.start = set_start, .next_row = set_next, .end = set_end};
    registry->routine_srf = &set;
    return registry_add_kernels(registry, &kernel, 1, err);
}
