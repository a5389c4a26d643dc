/*
 * plan/planner.c: the planner's frame: a plan, its life, memory.
 */
#include "plan/planner.h"

#include "base/guard.h"
#include "base/work.h"
#include "bind/derive/walk.h"
#include "os/thread.h"
#include "plan/foreign/foreign_int.h"
#include "plan/scan/member_scan.h"
#include "plan/plan_int.h"
#include "plan/sample.h"
#include "plan/ctid/forms.h"
#include "plan/short_plan.h"

const PlanSettings plan_settings_default = {
    .seq_page_cost = 1.0,
    .random_page_cost = 4.0,
    .cpu_tuple_cost = 0.01,
    .cpu_index_tuple_cost = 0.005,
    .cpu_operator_cost = 0.0025,
    .estimate_scale = 1,
    .cursor_tuple_fraction = 0.1F,
    .work_mem_bytes = (size_t)4 << 20,
    .enable_seqscan = true,
    .enable_indexscan = true,
    .enable_hashjoin = true,
    .enable_nestloop = true,
    .enable_hashagg = true,
    .enable_sort = true,
    .enable_mergejoin = true,
    .enable_bitmapscan = true,
    .enable_tidscan = true,
    .enable_indexonlyscan = true,
    .enable_incremental_sort = true,
    .enable_memoize = true,
};

enum { PLAN_CHUNK_BYTES = 8192 };

void *plan_grow(Planner *p, void *v, uint32_t *io_cap, size_t item_bytes)
{
    uint32_t cap = *io_cap == 0 ? 4 : *io_cap * 2;
    void *grown = arena_alloc(p->b.arena, cap * item_bytes);
    if (grown == NULL) {
        (void)ctx_nomem(p->cx, cap * item_bytes);
        return NULL;
    }
    if (*io_cap > 0) {
        memcpy(grown, v, *io_cap * item_bytes);
    }
    *io_cap = cap;
    return grown;
}

Status plan_new_column(Planner *p, ColumnId *out)
{
    if (p->n_columns == p->columns_cap) {
        Column *v = plan_grow(p, p->columns, &p->columns_cap, sizeof *v);
        if (v == NULL) {
            return ST_OUT_OF_MEMORY;
        }
        p->columns = v;
    }
    p->columns[p->n_columns] = (Column){0};
    *out = p->n_columns++;
    return ST_OK;
}

Status plan_deeper(const Planner *p)
{
    return os_stack_ok(OS_STACK_RESERVE) ? ctx_work(p->cx, WORK_NODE)
                                         : err_set(p->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
}

/* What the client sees, in the representations that the root's chunks have. */
static Status set_output(Planner *p, const LogicalColumns *named)
{
    PhysicalPlan *plan = p->plan;
    LogicalColumn *v = arena_copy(p->b.arena, named->v, named->n * sizeof *v);
    if (v == NULL) {
        return plan_nomem(p);
    }
    ASSERT(plan->root->n_columns >= named->n);
    for (uint32_t i = 0; i < named->n; i++) {
        v[i].type = plan->root->types[i];
    }
    plan->output = (LogicalColumns){v, named->n};
    return ST_OK;
}

/* The client's columns and, of a cursor, where its rows stand. */
static Status wanted_columns(Planner *p, const LogicalStatement *s, LogicalColumns *out)
{
    const LogicalColumns *named = &s->query->output;
    *out = *named;
    if (s->n_places == 0) {
        return ST_OK;
    }
    LogicalColumn *v = ARENA_ARRAY(p->b.arena, LogicalColumn, named->n + s->n_places);
    if (v == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < named->n; i++) {
        v[i] = named->v[i];
    }
    for (uint32_t i = 0; i < s->n_places; i++) {
        v[named->n + i] = (LogicalColumn){.id = s->places[i].row, .type = value_type_of(OID_INT8), .name = "row"};
    }
    *out = (LogicalColumns){v, named->n + s->n_places};
    return ST_OK;
}

/* As PostgreSQL has it: a cursor that locks nothing can be changed through where it reads one table and does not sort. */
static bool is_plain(const Physical *n)
{
    while (n->kind == PHYSICAL_FILTER || n->kind == PHYSICAL_PROJECT || n->kind == PHYSICAL_LIMIT) {
        n = n->left;
    }
    return physical_is_scan(n) || (n->kind == PHYSICAL_MEMBER_SCAN && n->u.members->n_keys == 0);
}

static Status run(Planner *p, const LogicalStatement *s)
{
    PhysicalPlan *plan = p->plan;
    LogicalColumns wanted;
    TRY(wanted_columns(p, s, &wanted));
    TRY(build_query(p, s->query, NULL, &wanted, &plan->root));
    TRY(params_decide(p));
    for (uint32_t i = 0; i < p->ctes.n; i++) {
        TRY(layout_tree(p, &p->ctes.v[i].root, false));
    }
    for (uint32_t i = 0; i < p->subplans.n; i++) {
        TRY(layout_subplan(p, &p->subplans.v[i]));
    }
    TRY(layout_tree(p, &plan->root, true));
    TRY(p->has_volatile ? effects_keep_in_turn(p) : ST_OK);
    atomic_init(&plan->is_short, plan_is_short(p));
    plan->subplans = p->subplans.v;
    plan->n_subplans = p->subplans.n;
    plan->ctes = p->ctes.v;
    plan->n_ctes = p->ctes.n;
    plan->exec_params = p->params.v;
    plan->n_exec_params = p->params.n;
    plan->exec_columns = p->param_columns.v;
    plan->columns = p->columns;
    plan->n_places = s->n_places > 0 && (s->places_locked || is_plain(plan->root)) ? s->n_places : 0;
    return set_output(p, &s->query->output);
}

Status plan_allocate(Ctx *cx, PhysicalPlan **out_plan)
{
    Arena arena;
    arena_init(&arena, cx->budget, PLAN_CHUNK_BYTES);
    PhysicalPlan *plan = ARENA_NEW(&arena, PhysicalPlan);
    if (plan == NULL) {
        arena_done(&arena);
        (void)ctx_nomem(cx, sizeof *plan);
        return ST_OUT_OF_MEMORY;
    }
    plan->arena = arena; /* the plan lives in its own arena */
    atomic_init(&plan->references, 1);
    *out_plan = plan;
    return ST_OK;
}

static Status fill(const ExprBuilder *b, const LogicalStatement *s, const PlanSettings *settings,
                 const PlanStatistics *statistics, PhysicalPlan *plan)
{
    Status failed = ST_OK;
    Samples samples = {.n = 0};
    ForeignTables foreign = {.arena = b->arena};
    Planner p = {
        .samples = &samples,
        .foreign = &foreign,
        .cx = b->cx,
        .failed = &failed,
        .b = *b,
        .plan = plan,
        .settings = settings,
        .statistics = statistics,
        .next_place = 1,
        .loops = 1,
        .snapshot = {UINT64_MAX},
        .known = ARENA_ARRAY(b->arena, KnownColumn, s->next_column + 1u),
        .columns = ARENA_ARRAY(b->arena, Column, s->next_column + 1u),
        .n_columns = s->next_column,
        .columns_cap = s->next_column + 1u,
    };
    if (statistics != NULL && statistics->snapshot.v != TS_NONE.v) {
        p.snapshot = statistics->snapshot;
    }
    u64map_init(&foreign.known, b->cx->budget);
    const Status st = p.columns != NULL && p.known != NULL ? GUARDED(b->cx, run(&p, s)) : plan_nomem(&p);
    u64map_done(&foreign.known);
    TRY(st);
    TRY(failed);
    ASSERT_SLOW((plan_check(plan), true));
    return ST_OK;
}

Status plan_fill(const ExprBuilder *b, const LogicalStatement *s, const PlanSettings *settings,
                 const PlanStatistics *statistics, PhysicalPlan *plan)
{
    plan->statement = s;
    TRY(ctid_forms_choose(b, &s));
    return fill(b, s, settings, statistics, plan);
}

Status plan_statement(Ctx *cx, const LogicalStatement *s, const PlanSettings *settings,
                      const PlanStatistics *statistics, const Registry *registry, PhysicalPlan **out_plan)
{
    PhysicalPlan *plan;
    TRY(plan_allocate(cx, &plan));
    const Status st = plan_fill(&(ExprBuilder){cx, &plan->arena, registry}, s, settings, statistics, plan);
    if (st != ST_OK) {
        plan_release(plan);
        return st;
    }
    *out_plan = plan;
    return ST_OK;
}

static ExprVisit find_untyped_param(void *found, const Expr *e)
{
    *(bool *)found |= e->kind == EXPR_PARAM && e->type.oid == OID_UNKNOWN;
    return EXPR_DESCEND;
}

bool plan_may_outline(const LogicalStatement *s)
{
    bool has_untyped = false;
    return s->n_params > 0 && s->n_relations > 0 &&
           logical_walk_exprs(s->query, find_untyped_param, &has_untyped, NULL) == ST_OK && !has_untyped;
}

Status plan_outline(Ctx *cx, const LogicalStatement *s, PhysicalPlan **out_plan)
{
    TRY(plan_allocate(cx, out_plan));
    (*out_plan)->is_outline = (*out_plan)->wants_params = true;
    (*out_plan)->statement = s;
    (*out_plan)->output = s->query->output;
    return ST_OK;
}

bool plan_suits(const PhysicalPlan *p, Ts snapshot)
{
    uint64_t at = snapshot.v != TS_NONE.v ? snapshot.v : UINT64_MAX;
    return p->newest_index.v <= at && (p->passed_index.v == TS_NONE.v || p->passed_index.v > at);
}

PhysicalPlan *plan_hold(PhysicalPlan *p)
{
    /* Relaxed: who holds it has it from somebody whose reference keeps it alive. */
    atomic_fetch_add_explicit(&p->references, 1, memory_order_relaxed);
    return p;
}

void plan_release(PhysicalPlan *p)
{
    /* Acquire and release: the last one frees after all uses of the others. */
    if (p != NULL && atomic_fetch_sub_explicit(&p->references, 1, memory_order_acq_rel) == 1) {
        Arena arena = p->arena;
        arena_done(&arena);
    }
}
