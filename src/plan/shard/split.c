/*
 * plan/shard/split.c: from a bound statement to the plan of its coordinator (see split.h).
 */
#include "base/guard.h"
#include "catalog/objects/foreign.h"
#include "plan/sample.h"
#include "plan/shard/cutter.h"
#include "plan/shard/session_functions.h"
#include "types/user_fn.h"

/* ---- what the statement has ---- */

/*
 * Records in c->survey and c->split what the scan `l` needs. Refuses WHERE CURRENT OF and `as_of` where shards prevent
 * them.
 */
static Status survey_scan(Cutter *c, const Logical *l)
{
    const LogicalScan *scan = &l->u.scan;
    const Site site = spread_of_table(c, scan->relation).site;
    const bool is_elsewhere = c->options->rows == SPLIT_ALL && site_is_remote(site);
    if (scan->cursor != NULL && (is_elsewhere || cat_is_distributed(scan->relation) ||
                                 site_is_remote(spread_of_target(c, scan->relation).site))) {
        return placement_refuse(c->p.cx, "Fetch the primary key with the cursor, and name it in WHERE.",
                                "WHERE CURRENT OF is not supported for %s \"%s\"", placement_kind_name(scan->relation),
                                scan->relation->name);
    }
    if (scan->past && is_elsewhere) {
        return placement_refuse(c->p.cx, "Restore a backup of the cluster to that moment.",
                                "the past of table \"%s\" cannot be read, because it has rows in other groups",
                                scan->relation->name);
    }
    c->survey.needs_groups |= is_elsewhere;
    c->survey.has_strays |= table_has_strays(scan->relation, c->options->here);
    c->survey.may_go_whole &= site == SITE_SHARDS || site == SITE_ANY;
    c->split->reads_here |=
        site == SITE_COORDINATOR && (cat_is_distributed(scan->relation) || cat_is_home_table(scan->relation));
    for (uint32_t i = 0; i < l->columns.n; i++) {
        c->n_ctids += site == SITE_SHARDS && scan->attributes[i] == ATTRIBUTE_CTID;
        c->survey.may_go_whole &= site == SITE_SHARDS || scan->attributes[i] > 0;
    }
    return ST_OK;
}

static Status survey_node(TreeWalk *w, const Logical *l)
{
    Cutter *c = w->c;
    const bool cuts = c->options->rows == SPLIT_ALL;
    c->survey.may_go_whole &= l->kind != LOGICAL_INPUT && l->kind != LOGICAL_SOURCE;
    c->survey.may_go_whole &= l->kind != LOGICAL_SCAN || !cat_is_foreign(l->u.scan.relation);
    if (l->kind == LOGICAL_MODIFY) {
        c->survey.may_go_whole &= !cat_is_foreign(l->u.modify.relation);
        c->survey.needs_groups |= cuts && site_is_remote(spread_of_target(c, l->u.modify.relation).site);
    }
    for (uint32_t i = 0; l->kind == LOGICAL_LOCK && i < l->u.lock.n; i++) {
        c->survey.needs_groups |= cuts && cat_is_reference(l->u.lock.relations[i]) && c->options->here != GROUP_HOME;
    }
    return l->kind == LOGICAL_SCAN ? survey_scan(c, l) : ST_OK;
}

static void survey_query(TreeWalk *w, const LogicalQuery *q)
{
    for (uint32_t i = 0; i < q->n_ctes; i++) {
        uint32_t *end = &w->c->survey.cte_end;
        if (q->ctes[i].number >= *end) {
            *end = q->ctes[i].number + 1;
        }
    }
}

static void survey_expr(TreeWalk *w, const Expr *e)
{
    Cutter *c = w->c;
    const FnRow *fn = e->kind == EXPR_CALL || e->kind == EXPR_SET ? e->u.call->call.fn : NULL;
    const bool travels = expr_node_travels(c, e);
    c->survey.may_go_whole &= travels;
    c->split->may_run_user_code |= expr_node_may_run_user_code(e);
    if (!travels) {
        c->split->has_local_functions = true;
        c->split->calls_routines |= fn == NULL || (user_fn(fn) != NULL && user_fn_has_body(user_fn(fn)));
        c->split->needs_client |= function_needs_client(c->p.b.registry, fn);
        c->split->is_volatile |= fn != NULL && fn->volatility == 'v';
        c->survey.draws |= (expr_properties(e) & (FN_DRAWS | FN_SETS_SEQUENCE)) != 0;
        c->survey.may_set |= effects_may_set(e) && (e->facts & EXPR_HAS_COLUMN);
        /* A volatile routine takes snapshots of its own. */
        c->split->is_open |= fn == NULL || (fn->volatility == 's' && (expr_properties(e) & FN_READS_STORAGE));
    }
}

static Status survey(Cutter *c)
{
    const LogicalStatement *s = c->statement;
    for (uint32_t i = 0; i < s->n_relations; i++) {
        const CatPlacement *placement = s->relations[i]->placement;
        c->split->needs_client |= s->relations[i]->oid < OID_FIRST_NORMAL || s->relations[i]->kind == 'S';
        c->split->rests_on_map |= cat_is_distributed(s->relations[i]) && placement->colocation.groups.n == 1;
        if (placement != NULL && placement->colocation.valid_from.v > c->split->valid_from.v) {
            c->split->valid_from = placement->colocation.valid_from;
        }
    }
    c->survey.may_go_whole = s->call == NULL;
    return tree_walk(&(TreeWalk){.c = c, .query = survey_query, .node = survey_node, .expr = survey_expr}, s->query);
}

/* ---- cutting ---- */

static Status cut_and_finish(Cutter *c, const LogicalQuery *q, double *out_rows, LogicalQuery **out)
{
    const LogicalQuery *finished;
    TRY(cut_query(c, q, out));
    TRY(out_rows != NULL ? estimate_rows(c, (*out)->root, out_rows) : ST_OK);
    TRY(finish_query(&(Finishing){.c = c}, *out, &finished));
    *out = (LogicalQuery *)(uintptr_t)finished;
    return ST_OK;
}

/*
 * Cuts and finishes the statement's WITH queries and then its body. The WITH queries that the cutter adds for one of
 * the statement's come before it.
 */
static Status cut_statement(Cutter *c, LogicalStatement *io)
{
    LogicalQuery body = *io->query;
    c->cte_facts = ARENA_ARRAY(c->p.b.arena, CteFacts, c->survey.cte_end);
    if (c->cte_facts == NULL) {
        return plan_nomem(&c->p);
    }
    TRY(ctids_survey(c));
    c->split->is_cut = true;
    c->may_stop = io->n_places > 0; /* it is a cursor's query */
    for (uint32_t i = 0; i < body.n_ctes; i++) {
        LogicalCte cte = body.ctes[i];
        bool is_closed;
        CteFacts *facts = &c->cte_facts[cte.number];
        TRY(cut_and_finish(c, cte.query, logical_changes_rows(cte.query->root) ? NULL : &facts->rows, &cte.query));
        TRY(ADD(c, &c->ctes, cte));
        facts->is_at_top = true; /* for its own work table */
        TRY(query_is_closed(c, body.ctes[i].query, &is_closed));
        facts->is_at_top = is_closed; /* one of a lateral subquery stands here too */
    }
    body.n_ctes = 0;
    for (uint32_t i = 0; i < io->n_places; i++) {
        const Site site = spread_of_table(c, io->places[i].relation).site;
        if (site_is_remote(site) || (site == SITE_ANY && c->options->here != GROUP_HOME)) {
            io->n_places = 0;
        }
    }
    for (uint32_t i = 0; i < io->n_places; i++) {
        plan_column(&c->p, io->places[i].row)->uses = 1;
    }
    TRY(cut_and_finish(c, &body, NULL, &io->query));
    TRY(ctids_check(c, io->query));
    TRY(io->n_places == 0 ? whole_try(c, io->query) : ST_OK);
    io->query->ctes = c->ctes.v;
    io->query->n_ctes = c->ctes.n;
    return ST_OK;
}

static Status skip_strays(Cutter *c, LogicalStatement *io)
{
    const LogicalQuery *q;
    for (uint32_t i = 0; i < io->n_places; i++) {
        plan_column(&c->p, io->places[i].row)->uses = 1;
    }
    TRY(finish_query(&(Finishing){.c = c}, io->query, &q));
    io->query = (LogicalQuery *)(uintptr_t)q;
    return ST_OK;
}

static Status rewrite(Cutter *c, LogicalStatement *io)
{
    Planner *p = &c->p;
    const uint32_t n = io->next_column;
    TRY(survey(c));
    /* A function could change a setting that a key depends on, and the ctids of a cut statement name their groups. */
    c->split->may_run_uncut = !c->split->calls_routines && !c->split->needs_client && c->n_ctids == 0;
    if (!c->survey.needs_groups) {
        c->split->writes_here = !io->read_only;
        if (!c->survey.has_strays) {
            return ST_OK;
        }
    }
    p->known = ARENA_ARRAY(p->b.arena, KnownColumn, n + 1u);
    p->columns = ARENA_ARRAY(p->b.arena, Column, n + 1u);
    p->n_columns = n;
    p->columns_cap = n + 1u;
    if (p->known == NULL || p->columns == NULL) {
        return plan_nomem(p);
    }
    TRY(c->survey.needs_groups ? cut_statement(c, io) : skip_strays(c, io));
    io->next_column = p->n_columns;
    return *p->failed;
}

/* ---- planning ---- */

typedef PLAN_VEC(const Physical *) Nodes;

static Status find_remotes(Planner *p, const Physical *n, Nodes *to)
{
    for (; n != NULL; n = n->left) {
        TRY(plan_deeper(p));
        TRY(n->kind == PHYSICAL_REMOTE || n->kind == PHYSICAL_ROUTE ? PUSH(p, to, n) : ST_OK);
        TRY(find_remotes(p, n->right, to));
    }
    return ST_OK;
}

/* Between several fragments, the values of parameters decide which rows should travel. */
static bool is_worth_cutting_anew(const Planner *p, const Physical *n)
{
    return n->kind == PHYSICAL_REMOTE && n->u.remote->logical->groups == REMOTE_ALL &&
           n->u.remote->call.fragment->statement->n_params > 0 &&
           n->cost.total > plan_threshold(p, WORTH_REPLAN_REMOTE);
}

static Status list_remotes(Planner *p, PhysicalPlan *plan, SplitStatement *io)
{
    Nodes nodes = {0};
    TRY(find_remotes(p, plan->root, &nodes));
    for (uint32_t i = 0; i < plan->n_ctes; i++) {
        TRY(find_remotes(p, plan->ctes[i].root, &nodes));
    }
    for (uint32_t i = 0; i < plan->n_subplans; i++) {
        TRY(find_remotes(p, plan->subplans[i].root, &nodes));
    }
    for (uint32_t i = 0; i < nodes.n && nodes.n > 1 && plan->statement->n_params > 0; i++) {
        plan->wants_params |= is_worth_cutting_anew(p, nodes.v[i]);
    }
    io->remotes = nodes.v;
    io->n_remotes = nodes.n;
    return ST_OK;
}

static Status split_and_plan(Cutter *c, PhysicalPlan *plan)
{
    LogicalStatement *s = arena_copy(&plan->arena, c->statement, sizeof *s);
    c->split = ARENA_NEW(&plan->arena, SplitStatement);
    if (s == NULL || c->split == NULL) {
        return plan_nomem(&c->p);
    }
    c->split->here = c->options->here;
    s->split = c->split;
    plan->statement = s;
    TRY(rewrite(c, s));
    s->split = c->options->rows == SPLIT_ALL && (c->options->in_cluster || c->split->is_cut) ? c->split : NULL;
    TRY(plan_fill(&c->p.b, s, c->p.settings, c->p.statistics, plan));
    return c->split->is_cut ? list_remotes(&c->p, plan, c->split) : ST_OK;
}

static bool concerns_groups(const LogicalStatement *s, const SplitOptions *options)
{
    bool yes = options->rows == SPLIT_ALL && options->in_cluster;
    for (uint32_t i = 0; i < s->n_relations && options->rows != SPLIT_STORED; i++) {
        yes |= s->relations[i]->placement != NULL;
    }
    return yes;
}

Status plan_split_statement(Ctx *cx, const LogicalStatement *s, const SplitOptions *options,
                            const PlanSettings *settings, const PlanStatistics *statistics, const Registry *registry,
                            PhysicalPlan **out_plan)
{
    if (!concerns_groups(s, options)) {
        return plan_statement(cx, s, settings, statistics, registry, out_plan);
    }
    PhysicalPlan *plan;
    TRY(plan_allocate(cx, &plan));
    Status failed = ST_OK;
    Samples samples = {.n = 0};
    Cutter c = {.p = {.cx = cx,
                      .samples = &samples,
                      .b = {.cx = cx, .arena = &plan->arena, .registry = registry},
                      .plan = plan,
                      .settings = settings,
                      .statistics = statistics,
                      .loops = 1,
                      .failed = &failed},
                .options = options,
                .statement = s};
    const Status st = GUARDED(cx, split_and_plan(&c, plan));
    if (st != ST_OK) {
        plan_release(plan);
        return st;
    }
    *out_plan = plan;
    return ST_OK;
}
