/*
 * distributed/wide/functions.c: runs the SQL functions of functions.def in the groups that they concern.
 *
 * Key idea: in an engine with other groups, the registry has a stand-in for each of these functions. It decides where
 * the function's own code runs, which therefore needs to know nothing of groups, and checks the caller's rights there.
 */
#include "distributed/link/participant_int.h"
#include "distributed/link/session_state.h"
#include "distributed/wide/function_call.h"
#include "distributed/wide/wide.h"
#include "session/audit/audit.h"
#include "session/replica/replica.h"
#include "types/registry_batch.h"

typedef enum Destination {
    READS_HOME,    /* It runs in the home group, and may be repeated there. */
    WAITS_IN_HOME, /* Likewise, and a switchover of the caller's group does not wait for the caller. */
    ORDERS_HOME,   /* It runs in the home group, and takes effect at once. */
    WRITES_HOME,   /* It runs in the home group, as a part of the caller's transaction. */
    WRITES_ALL,    /* It runs in all groups with databases, as a part of that transaction. Home's result counts. */
    READS_ALL,     /* It returns the distinct rows of all groups with databases. */
    FOLLOWS_SLOT,  /* It runs in the group that has the replication slot that its argument names. */
} Destination;

static const struct {
    const char *name;
    Destination destination;
} LISTED[] = {
#define WIDE_FUNCTION(name, destination) {#name, destination},
#include "distributed/wide/functions.def"
#undef WIDE_FUNCTION
};

typedef struct StandIn {
    OwnCode own;
    Destination destination;
    KernelDef kernel;
    SrfDef srf;
} StandIn;

typedef struct WideFunctions {
    StandIn at[ARRAY_LEN(LISTED)];
} WideFunctions;

/* By the source name, which an alias of LANGUAGE internal shares. Returns NULL for a function that is not listed. */
static const StandIn *find_stand_in(const Engine *e, Str src)
{
    for (size_t i = 0; e->wide_functions != NULL && i < ARRAY_LEN(LISTED); i++) {
        if (str_eq(src, str_from(e->wide_functions->at[i].own.fn->src))) {
            return &e->wide_functions->at[i];
        }
    }
    return NULL;
}

/* ---- one call ---- */

typedef struct Call {
    FnCtx *fx;
    Session *session;
    const StandIn *function;
    StrBuf request, answer;
} Call;

static Status call_begin(FnCtx *fx, Call *out)
{
    const SysSession *sys = fx->facts->session;
    if (sys == NULL) {
        (void)err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                      fx->call->fn->name);
        return ST_FEATURE_NOT_SUPPORTED;
    }
    Session *s = sys->arg;
    *out = (Call){.fx = fx, .session = s, .function = find_stand_in(s->engine, str_from(fx->call->fn->src))};
    ASSERT(out->function != NULL);
    strbuf_init(&out->request, fx->cx->budget);
    strbuf_init(&out->answer, fx->cx->budget);
    return ST_OK;
}

static Status call_end(Call *c, Status st)
{
    strbuf_done(&c->request);
    strbuf_done(&c->answer);
    return st;
}

static void begin_request(Call *c, uint32_t n_rows)
{
    strbuf_reset(&c->request);
    wire_put_field(&c->request, str_from(c->function->own.fn->src));
    call_put_caller(c->session, &c->request);
    wire_put_u32(&c->request, n_rows);
}

static Status send_to(Call *c, GroupId group)
{
    Session *s = c->session;
    WideRequest request = {.service = WIDE_FUNCTION, .patience = WIDE_ONCE, .bytes = strbuf_str(&c->request)};
    if (c->request.failed) {
        return ctx_nomem(c->fx->cx, c->request.len);
    }
    strbuf_reset(&c->answer);
    switch (c->function->destination) {
    case WRITES_HOME:
    case WRITES_ALL: return wide_call_to_write(s, group, &request, &c->answer);
    case FOLLOWS_SLOT: return wide_ask(c->fx->cx, s->engine, group, &request, &c->answer);
    case READS_ALL:
        request.patience = WIDE_BRIEFLY;
        return wide_gather(c->fx->cx, s, &(GroupList){1, {group}}, &request, "rows", &c->answer);
    case WAITS_IN_HOME: session_forgo_drain(s); [[fallthrough]];
    case READS_HOME: request.patience = WIDE_REPEATS; break;
    case ORDERS_HOME: break;
    }
    ASSERT(group == GROUP_HOME);
    return WIDE_OPS.call_home(s, &request, &c->answer);
}

static Status audit_changes(const Call *c, Str changes)
{
    for (WireReader r = {.left = changes}; r.left.len > 0;) {
        const unsigned cls = wire_take_u8(&r);
        const Str object = wire_take_text(&r);
        TRY(wire_check(c->fx->cx, &r, cls == AUDIT_ROLE || cls == AUDIT_ADMIN));
        TRY(session_audit_change(c->session, (AuditClass)cls, object));
    }
    return ST_OK;
}

/* *out_result is valid until the next request. A function that also runs in this group audits its changes itself. */
static Status run_in(Call *c, GroupId group, Str *out_result)
{
    TRY(send_to(c, group));
    WireReader r = {.left = strbuf_str(&c->answer)};
    const Str changes = c->answer.len > 0 ? wire_take_field(&r) : (Str){0};
    TRY(wire_check(c->fx->cx, &r, true));
    if (c->function->destination != WRITES_ALL) {
        TRY(audit_changes(c, changes));
    }
    *out_result = r.left;
    return ST_OK;
}

/* A group that is down counts as not having the slot. */
static Status find_slot(const Call *c, const StrView *name, GroupId *io_group)
{
    Ctx *cx = c->fx->cx;
    const WideRequest request = {.service = WIDE_SLOT_NAME, .patience = WIDE_BRIEFLY, .bytes = strview_str(name)};
    GroupList others;
    TRY(wide_other_owners(cx, c->session, &others));
    for (uint32_t i = 0; i < others.n; i++) {
        uint8_t has_slot = 0;
        const Status st = wide_ask_fixed(cx, c->session->engine, others.v[i], &request, &has_slot, sizeof has_slot);
        if (!wide_is_unreachable(st)) {
            TRY(st);
        }
        err_clear(cx->err);
        if (has_slot != 0) {
            *io_group = others.v[i];
            break;
        }
    }
    return ST_OK;
}

/* Finds the one group in which a function runs, unless its destination is all groups. */
static Status choose_group(const Call *c, const void *first_arg, GroupId *out_group)
{
    *out_group = session_group(c->session);
    if (c->function->destination == FOLLOWS_SLOT) {
        ASSERT(first_arg != NULL);
        return find_slot(c, first_arg, out_group);
    }
    if (session_defers_to_home(c->session)) {
        *out_group = GROUP_HOME;
    }
    return ST_OK;
}

/* ---- kernels ---- */

typedef struct Batch {
    const Vector *const *args;
    const uint16_t *sel;
    uint32_t n;
    Vector *out;
} Batch;

static Status run_batch_here(const Call *c, const Batch *b)
{
    return c->function->own.kernel->kernel(c->fx, b->args, b->sel, b->n, b->out);
}

static Status take_results(const Call *c, Str results, const Batch *b)
{
    WireReader r = {.left = results};
    for (uint32_t i = 0; i < b->n; i++) {
        const uint32_t row = sel_row(b->sel, i);
        ExprValue room;
        if (call_take_value(&r, &c->fx->call->result, &room) == NULL) {
            vec_set_null(b->out, row);
        } else if (b->out->phys != P_STR) {
            memcpy(vec_at(b->out, row), &room, phys_bytes((PhysType)b->out->phys));
        } else if (!heap_str(&b->out->heap, strview_ptr(&room.str), room.str.len, vec_at(b->out, row))) {
            return ctx_nomem(c->fx->cx, room.str.len);
        }
    }
    return wire_check(c->fx->cx, &r, r.left.len == 0);
}

static Status run_batch_in(Call *c, GroupId group, const Batch *b, bool takes_results)
{
    const FnCall *call = c->fx->call;
    Str results;
    begin_request(c, b->n);
    for (uint32_t i = 0; i < b->n; i++) {
        const uint32_t row = sel_row(b->sel, i);
        for (unsigned k = 0; k < call->nargs; k++) {
            const Vector *arg = b->args[k];
            call_put_value(&c->request, fn_arg_type(call, k), vec_is_null(arg, row) ? NULL : vec_at(arg, row));
        }
    }
    TRY(run_in(c, group, &results));
    return takes_results ? take_results(c, results, b) : ST_OK;
}

static Status run_batch_in_all(Call *c, const Batch *b)
{
    GroupList others;
    TRY(run_batch_here(c, b));
    TRY(wide_other_owners(c->fx->cx, c->session, &others));
    for (uint32_t i = 0; i < others.n; i++) {
        TRY(run_batch_in(c, others.v[i], b, others.v[i] == GROUP_HOME));
    }
    return ST_OK;
}

static Status run_batch_in_one(Call *c, const Batch *b)
{
    const void *first_arg = c->fx->call->nargs > 0 ? vec_at(b->args[0], sel_row(b->sel, 0)) : NULL;
    GroupId group = 0;
    TRY(choose_group(c, first_arg, &group));
    return group == session_group(c->session) ? run_batch_here(c, b) : run_batch_in(c, group, b, true);
}

static Status run_batch(Call *c, const Batch *b)
{
    ASSERT(c->function->destination != READS_ALL);
    if (c->function->destination == WRITES_ALL) {
        return run_batch_in_all(c, b);
    }
    if (c->function->destination != FOLLOWS_SLOT && c->fx->call->nargs > 0) {
        return run_batch_in_one(c, b);
    }
    for (uint32_t i = 0; i < b->n; i++) {
        const uint16_t row = (uint16_t)sel_row(b->sel, i);
        c->fx->error_row = row;
        TRY(run_batch_in_one(c, &(Batch){b->args, &row, 1, b->out}));
    }
    return ST_OK;
}

static Status kernel_stand_in(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    Call c;
    if (n == 0) {
        return ST_OK;
    }
    fx->error_row = sel_row(sel, 0);
    TRY(call_begin(fx, &c));
    return call_end(&c, run_batch(&c, &(Batch){args, sel, n, out}));
}

/* ---- set-returning functions ---- */

/* With `seen`, the hashes of the rows so far, it leaves out those that another group has returned too. */
static Status add_rows(const Call *c, SrfState *state, Str rows, U64Map *seen)
{
    ValueType types[SRF_COLUMNS_MAX];
    Str names[SRF_COLUMNS_MAX];
    ExprValue room[SRF_COLUMNS_MAX];
    const void *cells[SRF_COLUMNS_MAX];
    const uint32_t n_columns = srf_columns(c->fx->call, types, names, SRF_COLUMNS_MAX);
    for (WireReader all = {.left = rows}; all.left.len > 0;) {
        WireReader row = {.left = wire_take_field(&all)};
        const uint64_t hash = session_state_hash(0, row.left) >> 1; /* the map reserves the largest key */
        uint64_t unused = 0;
        for (uint32_t i = 0; i < n_columns; i++) {
            cells[i] = call_take_value(&row, &types[i], &room[i]);
        }
        TRY(wire_check(c->fx->cx, &row, !all.is_broken && row.left.len == 0));
        if (seen != NULL && u64map_get(seen, hash, &unused)) {
            continue;
        }
        if (seen != NULL && !u64map_put(seen, hash, 0)) {
            return ctx_nomem(c->fx->cx, sizeof hash);
        }
        TRY(srf_add(c->fx, state, cells));
    }
    return ST_OK;
}

static Status add_rows_of(Call *c, GroupId group, SrfState *state, const void *const *args, U64Map *seen)
{
    Str rows;
    begin_request(c, 1);
    for (unsigned i = 0; i < c->fx->call->nargs; i++) {
        call_put_value(&c->request, fn_arg_type(c->fx->call, i), args[i]);
    }
    TRY(run_in(c, group, &rows));
    return add_rows(c, state, rows, seen);
}

static Status add_distinct_rows(Call *c, const GroupList *others, SrfState *state, const void *const *args,
                                U64Map *seen)
{
    TRY(call_put_rows(c->fx, c->function->own.srf, args, &c->answer));
    TRY(add_rows(c, state, strbuf_str(&c->answer), seen));
    for (uint32_t i = 0; i < others->n; i++) {
        TRY(add_rows_of(c, others->v[i], state, args, seen));
    }
    return ST_OK;
}

static Status add_rows_of_all(Call *c, SrfState *state, const void *const *args)
{
    GroupList others;
    U64Map seen;
    TRY(wide_other_owners(c->fx->cx, c->session, &others));
    if (others.n == 0) {
        return c->function->own.srf->rows(c->fx, state, args);
    }
    u64map_init(&seen, c->fx->cx->budget);
    const Status st = add_distinct_rows(c, &others, state, args, &seen);
    u64map_done(&seen);
    return st;
}

static Status add_rows_of_one(Call *c, SrfState *state, const void *const *args)
{
    GroupId group = 0;
    TRY(choose_group(c, c->fx->call->nargs > 0 ? args[0] : NULL, &group));
    return group == session_group(c->session) ? c->function->own.srf->rows(c->fx, state, args)
                                              : add_rows_of(c, group, state, args, NULL);
}

static Status srf_stand_in(FnCtx *fx, SrfState *state, const void *const *args)
{
    Call c;
    TRY(call_begin(fx, &c));
    ASSERT(c.function->destination != WRITES_ALL);
    return call_end(&c, (c.function->destination == READS_ALL ? add_rows_of_all : add_rows_of_one)(&c, state, args));
}

/* ---- the engine ---- */

Status wide_serve_function(Session *s, Str request, StrBuf *answer)
{
    WireReader r = {.left = request};
    const StandIn *function = find_stand_in(s->engine, wire_take_text(&r));
    TRY(wire_check(&s->cx, &r, function != NULL));
    ASSERT(function != NULL);
    if (function->destination ==
        WRITES_HOME) { /* The client then gets its answer only when this group has committed. */
        TRY(wire_check(&s->cx, &r, s->txn != NULL));
        session_note_catalog_changes(s);
    }
    return call_serve_function(s, &function->own, &r, answer);
}

static Status replace(Registry *registry, const char *name, Error *err, StandIn *io)
{
    uint32_t first = 0;
    const uint32_t n_overloads = fn_by_name(str_from(name), &first);
    ASSERT(n_overloads == 1);
    const FnRow *fn = io->own.fn = &fn_rows[fn_name_index[first]];
    ASSERT(io->destination != FOLLOWS_SLOT || (fn->nargs == 1 && (fn->flags & FN_STRICT) != 0));
    if (fn_gives_rows(fn)) {
        io->own.srf = srf_find(registry, fn->oid);
        ASSERT(io->own.srf != NULL && io->own.srf->rows != NULL);
        io->srf = *io->own.srf;
        io->srf.rows = srf_stand_in;
        registry_add_srfs(registry, &io->srf, 1);
        return ST_OK;
    }
    io->own.kernel = registry_kernel(registry, fn);
    ASSERT(io->own.kernel != NULL && io->own.kernel->resolve == NULL);
    io->kernel = *io->own.kernel;
    io->kernel.kernel = kernel_stand_in;
    return registry_enter_kernels(registry, &io->kernel, 1, err);
}

Status wide_functions_open(Ctx *cx, Engine *e)
{
    if (e->links == NULL) {
        return ST_OK;
    }
    WideFunctions *all = mem_alloc0(&e->budget, sizeof *all);
    if (all == NULL) {
        return ctx_nomem(cx, sizeof *all);
    }
    e->wide_functions = all;
    for (size_t i = 0; i < ARRAY_LEN(LISTED); i++) {
        all->at[i].destination = LISTED[i].destination;
        TRY(replace(&e->registry, LISTED[i].name, cx->err, &all->at[i]));
    }
    registry_resolve_kernels(&e->registry);
    return ST_OK;
}

void wide_functions_free(Engine *e)
{
    if (e->wide_functions != NULL) {
        mem_free(&e->budget, e->wide_functions, sizeof *e->wide_functions);
        e->wide_functions = NULL;
    }
}
