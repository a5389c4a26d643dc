/*
 * types/agg/agg_user.c: aggregates that users define: a transition function, called row by row, and a final function.
 *
 * A state of variable length lies in a buffer that grows in place, so a group takes little more of the arena than its
 * largest state.
 */
#include "base/arena_large.h"
#include "base/try.h"
#include "types/agg/agg_int.h"
#include "types/user_fn.h"

typedef struct UserState {
    uint64_t value[2] VALUE_ALIGNED;
    char *buffer;
    uint32_t capacity;
    bool is_started; /* otherwise it is the initial value */
    bool is_null;
} UserState;

static const UserAggregate *aggregate_of(const AggCall *c)
{
    return user_fn(c->fn)->aggregate;
}

/* NULL for a state that is NULL. */
static const void *value_of(const UserAggregate *a, const UserState *s)
{
    return !s->is_started ? a->initial : s->is_null ? NULL : s->value;
}

/* `value` may point into the state. */
static Status store(FnCtx *fx, const UserAggregate *a, Arena *arena, const void *value, UserState *s)
{
    s->is_started = true;
    s->is_null = value == NULL;
    if (value == NULL) {
        return ST_OK;
    }
    memmove(s->value, value, phys_bytes((PhysType)a->state.phys));
    StrView *view = (StrView *)(void *)s->value;
    if (a->state.phys != P_STR || view->len <= STRVIEW_INLINE) {
        return ST_OK;
    }
    if (view->len > s->capacity) {
        const uint32_t capacity = (uint32_t)arena_grown_size(view->len);
        char *buffer = arena_grow(arena, s->buffer, s->capacity, capacity);
        if (buffer == NULL) {
            return ctx_nomem(fx->cx, capacity);
        }
        s->buffer = buffer;
        s->capacity = capacity;
    }
    memmove(s->buffer, strview_ptr(view), view->len);
    *view = strview_make(s->buffer, view->len);
    return ST_OK;
}

/* Calls a function for one row of values, of which NULL stands for NULL. The caller ends *out with vec_done. */
static Status invoke(FnCtx *fx, const FnCall *call, const void *const *values, const uint8_t *phys, Vector *out)
{
    Vector args[FN_CALL_ARGS];
    const Vector *pointers[FN_CALL_ARGS];
    uint64_t null_word = 1, zeros[2] VALUE_ALIGNED = {0};
    FnCtx inner = {.cx = fx->cx, .arena = fx->arena, .facts = fx->facts, .site_arena = fx->arena};
    ASSERT(call->nargs <= FN_CALL_ARGS);
    for (uint32_t i = 0; i < call->nargs; i++) {
        args[i] = (Vector){.phys = phys[i],
                           .kind = VEC_FLAT,
                           .capacity = 1,
                           .data = values[i] != NULL ? (void *)(uintptr_t)values[i] : zeros, /* it is only read */
                           .nulls = values[i] != NULL ? NULL : &null_word};
        pointers[i] = &args[i];
    }
    return fn_invoke(&inner, call, pointers, NULL, 1, out);
}

static Status advance(FnCtx *fx, const UserAggregate *a, Arena *arena, const void *const *values, UserState *s)
{
    uint8_t phys[FN_CALL_ARGS];
    Vector result;
    for (uint32_t i = 0; i < a->transition.nargs; i++) {
        phys[i] = a->transition.args[i].phys;
    }
    if (!vec_init(&result, (PhysType)a->state.phys, 1, fx->arena)) {
        return ctx_nomem(fx->cx, sizeof result);
    }
    Status st = invoke(fx, &a->transition, values, phys, &result);
    st = st == ST_OK ? store(fx, a, arena, vec_is_null(&result, 0) ? NULL : vec_at(&result, 0), s) : st;
    vec_done(&result);
    return st;
}

/* A strict transition function skips rows with a NULL, and without an initial value begins with the first other row. */
static Status user_update(FnCtx *fx, const AggCall *c, Arena *arena, void *state, const Vector *const *args,
                          uint32_t row)
{
    const UserAggregate *a = aggregate_of(c);
    UserState *s = state;
    const bool is_strict = (a->transition.fn->flags & FN_STRICT) != 0;
    const void *values[FN_CALL_ARGS] = {value_of(a, s)};
    for (uint32_t i = 1; i < a->transition.nargs; i++) {
        values[i] = vec_is_null(args[i - 1], row) ? NULL : vec_at(args[i - 1], row);
        if (is_strict && values[i] == NULL) {
            return ST_OK;
        }
    }
    if (is_strict && values[0] == NULL) {
        return s->is_started ? ST_OK : store(fx, a, arena, values[1], s);
    }
    const ArenaMark mark = arena_mark(fx->arena);
    const Status st = advance(fx, a, arena, values, s);
    if (fx->arena != arena) {
        arena_rewind(fx->arena, mark);
    }
    return st;
}

static Status give(FnCtx *fx, const AggCall *c, const void *value, Arena *heap, void *out, bool *out_null)
{
    *out_null = value == NULL;
    if (value == NULL) {
        return ST_OK;
    }
    if (c->result.phys != P_STR) {
        memcpy(out, value, phys_bytes((PhysType)c->result.phys));
        return ST_OK;
    }
    const Str text = strview_str(value);
    return heap_str(heap, text.p, text.len, out) ? ST_OK : ctx_nomem(fx->cx, text.len);
}

/* The extra arguments of FINALFUNC_EXTRA are NULL. */
static Status user_final(FnCtx *fx, const AggCall *c, const void *state, Arena *heap, void *out, bool *out_null)
{
    const UserAggregate *a = aggregate_of(c);
    const void *values[FN_CALL_ARGS] = {value_of(a, state)};
    uint8_t phys[FN_CALL_ARGS];
    Vector result;
    if (a->final.kernel == NULL) {
        return give(fx, c, values[0], heap, out, out_null);
    }
    for (uint32_t i = 0; i < a->final.nargs; i++) {
        phys[i] = a->final.args[i].phys;
    }
    if (!vec_init(&result, (PhysType)c->result.phys, 1, fx->arena)) {
        return ctx_nomem(fx->cx, sizeof result);
    }
    Status st = invoke(fx, &a->final, values, phys, &result);
    st = st == ST_OK ? give(fx, c, vec_is_null(&result, 0) ? NULL : vec_at(&result, 0), heap, out, out_null) : st;
    vec_done(&result);
    return st;
}

static void user_save(const AggCall *c, const void *state, StrBuf *out)
{
    const UserState *s = state;
    strbuf_append(out, state, sizeof *s);
    if (aggregate_of(c)->state.phys == P_STR && s->is_started && !s->is_null) {
        const Str text = strview_str((const StrView *)(const void *)s->value);
        strbuf_append(out, text.p, text.len);
    }
}

static Status user_load(FnCtx *fx, const AggCall *c, Arena *arena, Str bytes, void *state)
{
    UserState *s = state;
    ASSERT(bytes.len >= sizeof *s);
    memcpy(s, bytes.p, sizeof *s);
    s->buffer = NULL;
    s->capacity = 0;
    if (aggregate_of(c)->state.phys != P_STR || !s->is_started || s->is_null) {
        return ST_OK;
    }
    const StrView view = strview_make(bytes.p + sizeof *s, (uint32_t)(bytes.len - sizeof *s));
    return store(fx, aggregate_of(c), arena, &view, s);
}

const AggDef *agg_user_find(AggCall *c)
{
    static const AggDef def = {.name = "user",
                               .state_bytes = sizeof(UserState),
                               .takes_nulls = true,
                               .update = user_update,
                               .final = user_final,
                               .save = user_save,
                               .load = user_load};
    const UserAggregate *a = aggregate_of(c);
    for (uint32_t i = 0; i < c->nargs; i++) {
        c->args[i] = a->transition.args[i + 1];
    }
    c->result = user_fn(c->fn)->result;
    return &def;
}
