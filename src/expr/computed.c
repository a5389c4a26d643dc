/*
 * expr/computed.c: see computed.h.
 */
#include "expr/computed.h"

#include "base/map.h"
#include "base/try.h"
#include "expr/eval_int.h"

typedef struct Computed {
    const ExprState *state;
    U64Map steps; /* by the hash of their expressions */
} Computed;

/* Only the largest parts are listed: a node whose children have been replaced would not be found. */
static Status list_steps(Computed *c)
{
    const ExprState *s = c->state;
    const Step *steps = s->program->steps;
    for (const Step *user = steps; user < steps + s->program->nsteps; user++) {
        for (uint32_t i = 0; i < user->nargs && !user->row_free; i++) {
            const uint32_t id = user->args[i];
            const Expr *e = steps[id].expr;
            const bool is_known = steps[id].row_free && (e->facts & EXPR_HAS_STABLE) != 0 &&
                                  s->steps[id].env == s->env_serial && !vec_is_long_ref(s->steps[id].v, 0);
            if (is_known && !u64map_put(&c->steps, e->hash, id)) {
                return ctx_nomem(s->cx, sizeof id);
            }
        }
    }
    return ST_OK;
}

static Status put_value(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const Computed *c = arg;
    uint64_t id = 0;
    bool is_same = false;
    if (expr_is_row_free(e) && u64map_get(&c->steps, e->hash, &id)) {
        TRY(expr_equal(e, c->state->program->steps[id].expr, b->cx->err, &is_same));
    }
    if (!is_same) {
        *out = e;
        return ST_OK;
    }
    const Vector *v = c->state->steps[id].v;
    ASSERT(v->phys == e->type.phys);
    return expr_const(b, &e->type, vec_is_null(v, 0) ? NULL : vec_at(v, 0), -1, out);
}

Status expr_put_computed(const ExprBuilder *b, const ExprState *s, const Expr *e, const Expr **out)
{
    Computed c = {.state = s};
    u64map_init(&c.steps, b->cx->budget);
    Status st = s->settings_serial == s->env->settings_serial ? list_steps(&c) : ST_OK;
    if (st == ST_OK) {
        st = expr_rewrite(b, e, put_value, &c, out);
    }
    u64map_done(&c.steps);
    return st;
}

uint32_t expr_column_position(const ExprProgram *p, ColumnId id)
{
    for (uint32_t i = 0; p != NULL && i < p->nsteps; i++) {
        if (p->steps[i].kind == STEP_COLUMN && p->steps[i].expr->u.column == id) {
            return p->steps[i].column;
        }
    }
    return UINT32_MAX;
}
