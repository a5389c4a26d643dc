/*
 * distributed/wide/function_call.c: see function_call.h.
 */
#include "distributed/wide/function_call.h"

#include "session/audit/audit.h"
#include "session/core.h"
#include "session/statement/frame.h"
#include "txn/distributed.h"

enum { ARENA_BYTES = 4096, ROWS_PER_STEP = 64 };

/* ---- values ---- */

void call_put_value(StrBuf *out, const ValueType *type, const void *value)
{
    if (value == NULL) {
        wire_put_field(out, (Str){0});
    } else if (type->phys == P_STR) {
        wire_put_field(out, strview_str(value));
    } else {
        wire_put_field(out, (Str){value, phys_bytes((PhysType)type->phys)});
    }
}

const void *call_take_value(WireReader *r, const ValueType *type, ExprValue *room)
{
    const Str field = wire_take_field(r);
    *room = (ExprValue){.i128 = 0};
    if (field.p == NULL || r->is_broken) {
        return NULL;
    }
    if (type->phys == P_STR) {
        room->str = strview_make(field.p, (uint32_t)field.len);
    } else if (field.len == phys_bytes((PhysType)type->phys)) {
        memcpy(room, field.p, field.len);
    } else {
        r->is_broken = true;
    }
    return room;
}

static const void *value_at(const Vector *v, uint32_t row)
{
    return vec_is_null(v, row) ? NULL : vec_at(v, row);
}

/* ---- the caller ---- */

typedef struct Caller {
    Oid role, privileged_role;
    bool is_read_only;
    SessionOptions client; /* only what identifies it */
} Caller;

static void put_name(StrBuf *out, const char *name)
{
    wire_put_field(out, str_from(name != NULL ? name : ""));
}

void call_put_caller(const Session *s, StrBuf *out)
{
    const SessionOptions *o = &s->own->options;
    wire_put_u32(out, s->role);
    wire_put_u32(out, s->view.role);
    wire_put_u8(out, block_is_read_only(s));
    wire_put_field(out, (Str){(const char *)&o->origin, sizeof o->origin});
    put_name(out, o->user);
    put_name(out, o->database);
    put_name(out, o->client_address);
}

static Status take_name(Ctx *cx, WireReader *r, const char **out_name)
{
    const Str name = wire_take_text(r);
    *out_name = arena_strndup(cx->arena, name.len > 0 ? name.p : "", name.len);
    return *out_name != NULL ? ST_OK : ctx_nomem(cx, name.len);
}

static Status take_origin(Ctx *cx, WireReader *r, SessionOrigin *out_origin)
{
    const Str bytes = wire_take_field(r);
    TRY(wire_check(cx, r, bytes.len == sizeof *out_origin));
    const uint8_t *p = (const uint8_t *)bytes.p;
    TRY(wire_check(cx, r,
                   p[offsetof(SessionOrigin, protocol)] < CLIENT_PROTOCOLS &&
                       p[offsetof(SessionOrigin, by_trust)] <= 1 && p[offsetof(SessionOrigin, by_token)] <= 1));
    memcpy(out_origin, p, sizeof *out_origin);
    return ST_OK;
}

static Status take_caller(Ctx *cx, WireReader *r, Caller *out)
{
    *out = (Caller){.role = wire_take_u32(r)};
    out->privileged_role = wire_take_u32(r);
    out->is_read_only = wire_take_u8(r) != 0;
    TRY(take_origin(cx, r, &out->client.origin));
    TRY(take_name(cx, r, &out->client.user));
    TRY(take_name(cx, r, &out->client.database));
    TRY(take_name(cx, r, &out->client.client_address));
    return wire_check(cx, r, out->role != 0 && out->privileged_role != 0);
}

/* ---- set-returning functions ---- */

static Status put_steps(FnCtx *fx, SrfState *state, const ValueType *types, Chunk *chunk, StrBuf *out)
{
    Vector *columns[SRF_COLUMNS_MAX];
    for (uint32_t i = 0; i < chunk->ncolumns; i++) {
        columns[i] = &chunk->columns[i];
    }
    for (uint32_t n = 1; n > 0;) {
        chunk_reset(chunk);
        TRY(srf_next(fx, state, columns, ROWS_PER_STEP, &n));
        for (uint32_t row = 0; row < n; row++) {
            const size_t begin = wire_field_begin(out);
            for (uint32_t i = 0; i < chunk->ncolumns; i++) {
                call_put_value(out, &types[i], value_at(columns[i], row));
            }
            wire_field_end(out, begin);
        }
    }
    return out->failed ? ctx_nomem(fx->cx, out->len) : ST_OK;
}

static Status put_rows_in(FnCtx *fx, const SrfDef *def, const void *const *args, Arena *arena, StrBuf *out)
{
    ValueType types[SRF_COLUMNS_MAX];
    Str names[SRF_COLUMNS_MAX];
    SrfState *state = NULL;
    Chunk chunk;
    const uint32_t n_columns = srf_columns(fx->call, types, names, SRF_COLUMNS_MAX);
    ASSERT(def->end == NULL); /* so the state needs no srf_end */
    TRY(srf_start(fx, fx->call, def, args, arena, &state));
    if (!chunk_init(&chunk, types, n_columns, ROWS_PER_STEP, arena)) {
        return ctx_nomem(fx->cx, n_columns * sizeof(Vector));
    }
    const Status st = put_steps(fx, state, types, &chunk, out);
    chunk_done(&chunk);
    return st;
}

Status call_put_rows(FnCtx *fx, const SrfDef *def, const void *const *args, StrBuf *out)
{
    Arena arena;
    arena_init(&arena, fx->cx->budget, ARENA_BYTES);
    const Status st = put_rows_in(fx, def, args, &arena, out);
    arena_done(&arena);
    return st;
}

/* ---- serving ---- */

typedef struct Serving {
    Session *session;
    const OwnCode *code;
    Caller caller;
    WireReader *args;
    uint32_t n_rows;
    Arena arena;
    FnCall call;
    FnCtx fx;
    StrBuf changes, result;
} Serving;

static Status run_srf(Serving *x)
{
    ExprValue room[FN_CALL_ARGS];
    const void *args[FN_CALL_ARGS] = {0};
    for (unsigned i = 0; i < x->call.nargs; i++) {
        args[i] = call_take_value(x->args, &x->call.args[i], &room[i]);
    }
    TRY(wire_check(x->fx.cx, x->args, x->n_rows == 1));
    return call_put_rows(&x->fx, x->code->srf, args, &x->result);
}

/* The last column of the chunk is for the result. */
static Status run_kernel_on(Serving *x, Chunk *chunk)
{
    const Vector *args[FN_CALL_ARGS] = {0};
    Vector *out = &chunk->columns[x->call.nargs];
    for (uint32_t row = 0; row < x->n_rows; row++) {
        for (unsigned i = 0; i < x->call.nargs; i++) {
            Vector *column = &chunk->columns[i];
            ExprValue room;
            if (call_take_value(x->args, &x->call.args[i], &room) == NULL) {
                vec_set_null(column, row);
            }
            memcpy(vec_at(column, row), &room, phys_bytes((PhysType)column->phys));
            args[i] = column;
        }
    }
    TRY(wire_check(x->fx.cx, x->args, x->call.nargs > 0 || x->n_rows == 1));
    TRY(fn_invoke(&x->fx, &x->call, args, NULL, x->n_rows, out));
    for (uint32_t row = 0; row < x->n_rows; row++) {
        call_put_value(&x->result, &x->call.result, value_at(out, row));
    }
    return ST_OK;
}

static Status run_kernel(Serving *x)
{
    ValueType types[FN_CALL_ARGS + 1];
    Chunk chunk;
    memcpy(types, x->call.args, x->call.nargs * sizeof *types);
    types[x->call.nargs] = x->call.result;
    if (!chunk_init(&chunk, types, x->call.nargs + 1U, x->n_rows, &x->arena)) {
        return ctx_nomem(x->fx.cx, x->n_rows * sizeof(ExprValue));
    }
    chunk_reset(&chunk);
    const Status st = run_kernel_on(x, &chunk);
    chunk_done(&chunk);
    return st;
}

static Status resolve_and_run(Serving *x)
{
    Session *s = x->session;
    const FnRow *fn = x->code->fn;
    ValueType types[FN_CALL_ARGS];
    ASSERT(fn->nargs <= FN_CALL_ARGS);
    for (unsigned i = 0; i < fn->nargs; i++) {
        types[i] = value_type_of(fn->args[i]);
    }
    x->fx = (FnCtx){.cx = &s->cx, .arena = &x->arena, .facts = &s->facts, .call = &x->call};
    if (x->code->srf != NULL) {
        srf_call(x->code->srf, fn, types, fn->nargs, fn->rettype, &x->call);
        return run_srf(x);
    }
    TRY(fn_resolve(&s->engine->registry, fn, types, fn->nargs, fn->rettype, &s->error, &x->call));
    x->call.def = x->code->kernel;
    x->call.kernel = x->code->kernel->kernel;
    return run_kernel(x);
}

static Status run_with_privileges(Serving *x)
{
    Frame *frame = NULL;
    if (x->caller.privileged_role == x->caller.role) {
        return resolve_and_run(x);
    }
    TRY(frame_push(x->session, &(FrameOptions){.role = x->caller.privileged_role}, &frame));
    return frame_pop(frame, resolve_and_run(x));
}

static Status note_change(void *serving, AuditClass cls, Str object)
{
    Serving *x = serving;
    wire_put_u8(&x->changes, cls);
    wire_put_field(&x->changes, object);
    return ST_OK;
}

/* A token that the function creates must not outlive the one with which the client has logged in, so the origin counts. */
static Status run_as_caller(Serving *x)
{
    Session *s = x->session;
    const AuditDeputy deputy = {.client = &x->caller.client, .pass_change = note_change, .arg = x};
    const SessionOrigin *own_origin = s->sys.origin;
    Frame *frame = NULL;
    if (s->txn == NULL) {
        TRY(txn_await_definitions(&s->cx, s->engine->txns));
        TRY(session_prepare(s));
        TRY(block_statement(s, NULL));
    }
    s->own->block.read_only = x->caller.is_read_only;
    TRY(frame_push(s, &(FrameOptions){.role = x->caller.role, .becomes_user = true}, &frame));
    s->sys.origin = &x->caller.client.origin;
    s->own->cluster.audit_deputy = &deputy;
    const Status st = run_with_privileges(x);
    s->own->cluster.audit_deputy = NULL;
    s->sys.origin = own_origin;
    return frame_pop(frame, st);
}

Status call_serve_function(Session *s, const OwnCode *code, WireReader *r, StrBuf *answer)
{
    Serving x = {.session = s, .code = code, .args = r};
    TRY(take_caller(&s->cx, r, &x.caller));
    x.n_rows = wire_take_u32(r);
    TRY(wire_check(&s->cx, r, x.n_rows > 0 && x.n_rows <= VECTOR_SIZE));
    arena_init(&x.arena, &s->budget, ARENA_BYTES);
    strbuf_init(&x.changes, &s->budget);
    strbuf_init(&x.result, &s->budget);
    const Status st = run_as_caller(&x);
    wire_put_field(answer, strbuf_str(&x.changes));
    strbuf_append(answer, x.result.p, x.result.len);
    answer->failed |= x.changes.failed || x.result.failed;
    strbuf_done(&x.result);
    strbuf_done(&x.changes);
    arena_done(&x.arena);
    return st;
}
