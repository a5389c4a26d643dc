/*
 * session/plan_cache/kept_plans.c: the plans that a session's statements keep for their next run, and which of them go when
 * memory is short. A statement without a plan makes one when it runs.
 *
 * They form a queue. A plan that has been used since it came to the front goes to the back once more ("second chance").
 *
 * K1  A plan is in the queue exactly while it is the `plan` of its `keeper` (statement_take_plan).
 * K2  Planning any statement may take the plan of another, unless somebody else holds that plan too.
 */
#include "session/core.h"

enum { STEPS_FOR_PLAN = 16 };

static void enqueue(KeptPlans *q, Plan *p)
{
    p->was_used = false;
    TAILQ_INSERT_TAIL(&q->queue, p, in_kept);
    q->bytes += p->kept_bytes;
    q->count++;
}

static void dequeue(KeptPlans *q, Plan *p)
{
    TAILQ_REMOVE(&q->queue, p, in_kept);
    q->bytes -= p->kept_bytes;
    q->count--;
}

Plan *statement_take_plan(Session *s, Statement *st)
{
    Plan *p = st->plan;
    if (p != NULL) {
        ASSERT(p->keeper == st); /* K1 */
        dequeue(&s->own->plan_cache.kept, p);
        p->keeper = NULL;
        st->plan = NULL;
    }
    return p;
}

void statement_forget_plan(Session *s, Statement *st)
{
    plan_drop(s, statement_take_plan(s, st));
    if (!LIST_EMPTY(&st->inactive)) {
        inactive_plans_forget(s, st);
    }
}

void kept_plan_measure(Session *s, Plan *first)
{
    if (first->keeper != NULL) {
        size_t bytes = 0;
        for (const Plan *p = first; p != NULL; p = p->next_variant) {
            bytes += p->arena.total_bytes + (p->physical != NULL ? p->physical->arena.total_bytes : 0);
        }
        s->own->plan_cache.kept.bytes += bytes - first->kept_bytes;
        first->kept_bytes = bytes;
    }
}

void statement_keep_plan(Session *s, Statement *st, Plan *p)
{
    ASSERT(p->keeper == NULL);
    plan_drop(s, statement_take_plan(s, st));
    st->plan = p;
    p->keeper = st;
    enqueue(&s->own->plan_cache.kept, p);
    kept_plan_measure(s, p);
}

/* A routine asks a CALL for its procedure without holding its plan (statement_procedure). */
static bool is_in_use(const Session *s, const Plan *p)
{
    return p->references > 1 || (p->logical->call != NULL && s->own->frame->in_routine);
}

static void visit_front(Session *s, bool spares_used)
{
    KeptPlans *q = &s->own->plan_cache.kept;
    Plan *p = TAILQ_FIRST(&q->queue);
    if (is_in_use(s, p) || (spares_used && p->was_used)) {
        dequeue(q, p);
        enqueue(q, p);
    } else {
        statement_forget_plan(s, p->keeper);
    }
}

size_t kept_plans_share(Session *s)
{
    const size_t of_engine = atomic_load(&s->engine->budget.reserve) * 4, of_role = s->budget.group_limit / 4;
    return (of_role != 0 && of_role < of_engine ? of_role : of_engine) / (engine_session_count(s->engine) + 1);
}

void kept_plans_make_room(Session *s)
{
    const KeptPlans *q = &s->own->plan_cache.kept;
    for (unsigned i = 0; i < STEPS_FOR_PLAN && q->count > 0; i++) {
        if (budget_surplus(&s->budget) > 0 || q->bytes <= kept_plans_share(s)) {
            return;
        }
        visit_front(s, true);
    }
}

void kept_plans_drop_unused(Session *s)
{
    const KeptPlans *q = &s->own->plan_cache.kept;
    inactive_plans_shrink(s, 0);
    for (size_t left = q->count; left > 0 && q->count > 0; left--) {
        visit_front(s, false);
    }
}
