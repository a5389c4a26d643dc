/*
 * session/plan_cache/plan_variants.c: the further plans that a statement keeps for values with other estimates (plan/guards.h).
 *
 * They hang on its plan, the one used last first, and go with it. Each is checked like that plan before it runs.
 */
#include "plan/guards.h"
#include "session/plan_cache/validation.h"
#include "session/statement/trial_run.h"

enum { VARIANTS_MAX = 8 };

/* Takes the variant out of the list. If a full list lacks it, the last one is taken instead. */
static Plan *take_out(Plan *first, uint64_t variant)
{
    Plan **link = &first->next_variant;
    for (unsigned n = 1; *link != NULL && (*link)->variant != variant && n < VARIANTS_MAX; n++) {
        link = &(*link)->next_variant;
    }
    Plan *p = *link;
    if (p != NULL) {
        *link = p->next_variant;
        p->next_variant = NULL;
    }
    return p;
}

static bool has_variant(const Plan *first, uint64_t variant)
{
    const Plan *p = first->next_variant;
    while (p != NULL && p->variant != variant) {
        p = p->next_variant;
    }
    return p != NULL;
}

static Status find_variant(Session *s, const Plan *p, const ExprParam *params, uint64_t *out_variant)
{
    const ExprBuilder b = {&s->cx, s->cx.arena, &s->engine->registry};
    const ArenaMark mark = arena_mark(b.arena);
    const Status st = plan_find_variant(&b, p->physical, &s->facts, params, out_variant);
    arena_rewind(b.arena, mark);
    return st;
}

Status plan_choose_variant(Session *s, const Statement *st, const ExprParam *params, bool may_try, Plan **io_plan,
                           uint64_t *out_lacking)
{
    Plan *first = *io_plan;
    uint64_t variant = 0;
    TRY(find_variant(s, first, params, &variant));
    const bool may_lack = may_try && trial_runs_were_cheap(first, variant) && !has_variant(first, variant);
    *out_lacking = may_lack ? variant : 0;
    if (variant == 0 || may_lack) {
        return ST_OK;
    }
    Plan *p = take_out(first, variant);
    bool is_good = false;
    Status status = p != NULL && p->variant == variant ? plan_lock(s, p, &is_good) : ST_OK;
    if (!is_good) {
        plan_drop(s, p);
        TRY(status);
        status = plan_new_variant(s, st, first, params, &p);
        if (status != ST_OK) {
            return status == ST_NOT_FOUND ? ST_OK : status;
        }
    }
    p->variant = variant;
    p->next_variant = first->next_variant;
    first->next_variant = p;
    if (!is_good) {
        kept_plan_measure(s, first);
    }
    *io_plan = plan_keep(p);
    plan_drop(s, first);
    return plan_may_run(s, p);
}
