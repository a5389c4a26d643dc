/*
 * expr/eval_serial.c: the serials by which a kernel recognises a repeated argument (types/call_site.h).
 *
 * A serial names the period in which the bytes at an address cannot change. Its two lowest bits tell the kind of period.
 */
#include "expr/eval_int.h"
#include "expr/long_serial.h"

typedef enum Period {
    PERIOD_BATCH = 1,
    PERIOD_PARAMETERS,
    PERIOD_OF_CACHE
} Period; /* the last: an entry, or answers */

static uint64_t serial_of(Period period, uint64_t number)
{
    return number << 2 | period;
}

/* Returns the vector in which the step found references before it read them, or NULL. */
static const Vector *unread_values(const ExprState *s, uint32_t id)
{
    const Step *t = &s->program->steps[id];
    if (t->kind == STEP_COLUMN) {
        return &s->chunk->columns[t->column];
    }
    return t->kind == STEP_SUBPLAN ? s->steps[id].own : NULL;
}

uint64_t step_arg_serial(const FnCtx *fx, unsigned arg, const StrView *value)
{
    const ExprState *s = (const ExprState *)((const char *)fx - offsetof(ExprState, fx));
    const StepState *state = (const StepState *)((const char *)fx->site - offsetof(StepState, site));
    const Step *call = &s->program->steps[state - s->steps];
    if (call->kind != STEP_CALL || arg >= call->nargs) {
        return ARG_SERIAL_NONE;
    }
    const uint32_t id = call->args[arg];
    const Step *t = &s->program->steps[id];
    const Vector *values = s->steps[id].v, *unread = unread_values(s, id);
    const uintptr_t row = ((uintptr_t)value - (uintptr_t)values->data) / sizeof *value;
    if (row >= (values->kind == VEC_CONSTANT ? 1 : s->capacity)) {
        return ARG_SERIAL_NONE;
    }
    const LongCache *cache = s->env->long_values;
    if (t->kind == STEP_SUBPLAN && t->nargs == 0 && cache != NULL && cache->answers_serial != 0) {
        return serial_of(PERIOD_OF_CACHE, cache->answers_serial);
    }
    if (t->row_free) {
        return serial_of(PERIOD_PARAMETERS, t->kind == STEP_CONST ? 0 : s->env_serial);
    }
    if (unread != NULL && unread != values && vec_is_long_ref(unread, (uint32_t)row)) {
        return serial_of(PERIOD_OF_CACHE, long_value_serial(value));
    }
    return serial_of(PERIOD_BATCH, s->batch);
}
