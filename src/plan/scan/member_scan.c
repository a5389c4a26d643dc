/*
 * plan/scan/member_scan.c: planning the scan of a table with its partitions or children (see member_scan.h).
 *
 * Each member that pruning leaves is planned as a table of its own, with its own indexes and statistics. Meanwhile the
 * scan's columns count as produced by that member.
 */
#include <math.h>

#include "base/minmax.h"
#include "plan/foreign/foreign_int.h"
#include "plan/order.h"
#include "plan/scan/members.h"

/* Lookups of few rows, and merges of many scans, get short vectors. */
enum { SHORT_CHUNK_ROWS = 64, FEW_ROWS = 4, MANY_SCANS = 16 };

typedef struct Scanning {
    Planner *p;
    const Rel *r;
    const Hierarchy *h;
    Exprs conds; /* placed */
    PhysicalMembers plan;
    uint32_t *chosen; /* members */
    uint32_t n_chosen;
    uint32_t n_sorted; /* keys of the wish that the node serves: all or none */
} Scanning;

/* ---- sizes ---- */

static void member_size(const Planner *p, const Member *m, double *out_pages, double *out_rows)
{
    *out_pages = *out_rows = 0;
    if (cat_is_foreign(m->rel)) {
        foreign_table_size(p, m->rel, out_pages, out_rows);
    } else if (p->statistics != NULL && m->rel->partitioning == NULL) {
        p->statistics->relation(p->statistics->arg, m->rel, out_pages, out_rows);
    }
}

void members_size(const Planner *p, const Hierarchy *h, double *out_pages, double *out_rows)
{
    enum { SAMPLES = 32 }; /* join planning asks often */
    const uint32_t step = (h->n_members + SAMPLES - 1) / SAMPLES;
    double pages, rows;
    *out_pages = *out_rows = 0;
    for (uint32_t i = 0; i < h->n_members; i += step) {
        member_size(p, &h->members[h->n_members - 1 - i], &pages, &rows);
        *out_pages += pages * step;
        *out_rows += rows * step;
    }
}

const Member *members_largest(const Hierarchy *h)
{
    const Member *largest = &h->members[0];
    for (const Member *m = largest; m < h->members + h->n_members; m++) {
        if (m->rel->partitioning == NULL &&
            (largest->rel->partitioning != NULL || m->rel->stat_rows > largest->rel->stat_rows)) {
            largest = m;
        }
    }
    return largest;
}

const CatStatistics *members_statistics(const Planner *p, const Hierarchy *h, int16_t attribute)
{
    const Member *largest = members_largest(h);
    return largest->rel->stat_rows > 0
               ? p->statistics->column(p->statistics->arg, largest->rel, largest->attributes[attribute - 1])
               : NULL;
}

/* ---- which members ---- */

/* Places the conditions, prunes partitions by their constants, and lists the remaining members in s->chosen. */
static Status choose_members(Scanning *s, const Exprs *conds)
{
    Planner *p = s->p;
    Exprs with_params = {0}; /* a plan for one execution prunes as if they were literals */
    bool never = false;
    for (uint32_t i = 0; i < conds->n; i++) {
        const Expr *e;
        TRY(place_expr(p, conds->v[i], &e));
        TRY(PUSH(p, &s->conds, e));
        TRY(members_with_params(&p->b, p->statistics != NULL ? p->statistics->params : NULL, &e));
        never |= expr_is_false(e) || expr_is_null_const(e);
        for (uint32_t k = 0; k < (e->kind == EXPR_AND ? e->nargs : 1); k++) {
            TRY(PUSH(p, &with_params, e->kind == EXPR_AND ? e->args[k] : e));
        }
    }
    s->plan = (PhysicalMembers){.hierarchy = s->h, .range = s->r->l->u.scan.range};
    TRY(members_read_steps(p, s->r->l, &with_params, &s->plan));
    PruneValue *values = ARENA_ARRAY(p->b.arena, PruneValue, s->plan.values.n);
    s->chosen = ARENA_ARRAY(p->b.arena, uint32_t, s->h->n_members);
    if (values == NULL || s->chosen == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < s->plan.values.n; i++) {
        values[i] = members_value_of(s->plan.values.exprs[i]);
    }
    return never ? ST_OK : members_prune(p->cx, &s->plan, values, NULL, s->chosen, &s->n_chosen);
}

/* Estimates the share of the chosen members that one run reads. Equalities on all key columns leave one partition. */
static double part_read(const Scanning *s)
{
    if (!s->plan.prunes_when_run || s->n_chosen == 0) {
        return 1;
    }
    const CatPartitioning *top = s->h->members[0].rel->partitioning;
    const PruneStep *step = &s->plan.steps[0];
    uint64_t equal = 0;
    bool varies = false;
    for (const PruneTerm *t = step->terms; t < step->terms + step->n_terms; t++) {
        if (t->kind == EXPR_BOUND_EQ) {
            equal |= UINT64_C(1) << t->key;
            varies |= !expr_is_const(s->plan.values.exprs[t->value]);
        }
    }
    const bool one = varies && equal == (UINT64_C(1) << top->key.n_keys) - 1;
    return one ? fmax(1.0 / top->n_partitions, 1.0 / s->n_chosen) : 1;
}

/* ---- one member ---- */

static void produce_by(Planner *p, const Logical *l)
{
    p->planning_member = l->u.scan.hierarchy == NULL;
    for (uint32_t i = 0; i < l->columns.n; i++) {
        plan_column(p, l->columns.v[i].id)->producer = l;
        KnownColumn *known = &p->known[l->columns.v[i].id];
        *known = (KnownColumn){.barrier = known->barrier};
    }
}

/* Builds the Rel that scans one chosen member. The columns belong to that member until produce_by is called again. */
static Status enter_member(Scanning *s, uint32_t number, Rel *out)
{
    Planner *p = s->p;
    const Member *m = &s->h->members[s->chosen[number]];
    Logical *l = arena_copy(p->b.arena, s->r->l, sizeof *l);
    int16_t *attributes = ARENA_ARRAY(p->b.arena, int16_t, s->r->l->columns.n);
    if (l == NULL || attributes == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < l->columns.n; i++) {
        const int16_t named = l->u.scan.attributes[i];
        attributes[i] = named > 0 ? m->attributes[named - 1] : named;
    }
    l->u.scan.relation = m->rel;
    l->u.scan.attributes = attributes;
    l->u.scan.hierarchy = NULL;
    if (s->n_chosen > 1 && (l->u.scan.alias = arena_printf(p->b.arena, "%s_%u", l->u.scan.alias, number + 1)) == NULL) {
        return plan_nomem(p);
    }
    *out = *s->r;
    out->l = l;
    produce_by(p, l);
    return plan_deeper(p);
}

static void add_cost(PhysicalCost *to, const PhysicalCost *one, double times)
{
    if (to->total == 0) {
        to->startup = one->startup;
    }
    to->total += one->total * times;
    to->rows += one->rows * times;
    to->width = one->width;
}

/* ---- order ---- */

/* Scans are merged by plain columns of their own, or under a LIMIT by a call, such as a distance. */
static bool can_merge(const Scanning *s, const PlanOrder *order)
{
    for (uint32_t i = 0; order != NULL && i < order->n; i++) {
        const Expr *key = order->keys[i];
        const bool is_call =
            order->n == 1 && order->limit >= 0 && key->kind == EXPR_CALL && !(key->facts & EXPR_HAS_VOLATILE);
        if (!is_call && (key->kind != EXPR_COLUMN || plan_column(s->p, key->u.column)->producer != s->r->l)) {
            return false;
        }
    }
    return order != NULL && order->n > 0;
}

/* Do all rows of each chosen partition come before those of the next? */
static bool bounds_give_order(const Scanning *s, const PlanOrder *order)
{
    const CatPartitioning *top = s->h->members[0].rel->partitioning;
    const int16_t attribute = s->r->l->u.scan.attributes[plan_column(s->p, order->keys[0]->u.column)->index];
    bool yes = top != NULL && top->strategy == PARTITION_RANGE && top->key.columns[0].attnum == attribute &&
               top->key.columns[0].type.collation == order->keys[0]->type.collation &&
               top->key.columns[0].type.collator == order->keys[0]->type.collator && !top->has_own_rules &&
               (top->key.n_keys == 1 || order->n == 1);
    for (uint32_t i = 0; yes && i < s->n_chosen; i++) {
        yes = s->h->members[s->chosen[i]].parent == 0 &&
              (top->fallback == PARTITION_NONE || s->h->members[0].partitions[top->fallback] != s->chosen[i]);
    }
    return yes;
}

/* Do the first partitions, in the order of their bounds, have the wanted rows for a small share of the whole cost? */
static bool limit_needs_few_scans(const PhysicalMembers *m, const PlanOrder *order)
{
    double rows = 0, needed = 0, total = 0;
    for (uint32_t i = 0; i < m->n_scans; i++) {
        const PhysicalCost *cost = &m->scans[order->order[0].descending ? m->n_scans - 1 - i : i].node->cost;
        if (rows <= order->limit) {
            rows += cost->rows;
            needed += cost->total;
        }
        total += cost->total;
    }
    return order->limit >= 0 && needed <= total / COST_SORTED_MEMBERS;
}

/*
 * Makes the member scan deliver `order` if that pays, by sorting the scans that lack it and then appending or merging
 * them. It pays if the scans that have the order give most rows, and also if the partition bounds give the order and a
 * limit leaves most partitions unread.
 */
static Status serve_order(Scanning *s, const PlanOrder *order)
{
    PhysicalMembers *m = &s->plan;
    double balance = 0;
    for (uint32_t i = 0; i < m->n_scans; i++) {
        const Physical *scan = m->scans[i].node;
        balance += order_is_served(order, scan) ? scan->cost.rows : -scan->cost.rows;
    }
    const bool by_bounds = order->keys[0]->kind == EXPR_COLUMN && bounds_give_order(s, order);
    if (balance <= 0 && !(by_bounds && limit_needs_few_scans(m, order))) {
        return ST_OK;
    }
    s->n_sorted = order->n;
    for (uint32_t i = 0; i < m->n_scans; i++) {
        TRY(order_complete(s->p, order, &m->scans[i].node));
    }
    if (by_bounds) {
        m->backward = order->order[0].descending;
        return ST_OK;
    }
    PhysicalExprs keys;
    TRY(place_exprs(s->p, order->keys, order->n, &keys));
    m->keys = keys.exprs;
    m->order = order->order;
    m->n_keys = order->n;
    return ST_OK;
}

/* A member is asked for the whole order or none of it. */
static PlanOrder order_of_member(const PlanOrder *order)
{
    PlanOrder whole = *order;
    whole.partial = false;
    return whole;
}

/* A merge takes about as many rows from each member. Priced for the whole limit, small members would all be sorted. */
static PlanOrder with_share_of_limit(const Scanning *s, PlanOrder order)
{
    if (order.n > 0 && order.limit > 0 && order.keys[0]->kind == EXPR_COLUMN) {
        order.limit = ceil(order.limit / MAX(s->n_chosen, 1));
    }
    return order;
}

/* ---- the node ---- */

static Status build_scans(Scanning *s, const PlanOrder *order)
{
    Planner *p = s->p;
    uint32_t *scan_of = ARENA_ARRAY(p->b.arena, uint32_t, s->h->n_members);
    const PlanOrder own = order != NULL ? order_of_member(order) : (PlanOrder){0};
    const PlanOrder share = with_share_of_limit(s, own);
    s->plan.scans = ARENA_ARRAY(p->b.arena, MemberScan, s->n_chosen);
    if (scan_of == NULL || s->plan.scans == NULL) {
        return plan_nomem(p);
    }
    memset(scan_of, 0xff, s->h->n_members * sizeof *scan_of);
    for (uint32_t i = 0; i < s->n_chosen; i++) {
        Rel member;
        TRY(enter_member(s, i, &member));
        TRY(build_scan(p, &member, &s->conds, order != NULL ? &share : NULL, &s->plan.scans[i].node));
        foreign_note_member(s->plan.scans[i].node, s->chosen[i]);
        scan_of[s->chosen[i]] = s->plan.n_scans++;
    }
    produce_by(p, s->r->l);
    s->plan.scan_of = scan_of;
    return order != NULL ? serve_order(s, &own) : ST_OK;
}

/* Builds the MEMBER_SCAN node over the members' scans, with its columns, order and cost. */
static Status make_node(Scanning *s, const PlanOrder *order, Physical **out)
{
    Planner *p = s->p;
    const LogicalColumns *columns = &s->r->l->columns;
    PhysicalMembers *m = arena_copy(p->b.arena, &s->plan, sizeof *m);
    ColumnId *ids = ARENA_ARRAY(p->b.arena, ColumnId, columns->n);
    ValueType *types = ARENA_ARRAY(p->b.arena, ValueType, columns->n);
    const double part = part_read(s);
    bool few = true;
    if (m == NULL || ids == NULL || types == NULL) {
        return plan_nomem(p);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        ids[i] = columns->v[i].id;
        types[i] = columns->v[i].type;
    }
    TRY(build_node(p, PHYSICAL_MEMBER_SCAN, NULL, NULL, out));
    Physical *n = *out;
    order_promise(n, order, s->n_sorted);
    for (uint32_t i = 0; i < m->n_scans; i++) {
        n->order.is_approximate |= m->scans[i].node->order.is_approximate;
        add_cost(&n->cost, &m->scans[i].node->cost, part);
        few &= m->scans[i].node->kind == PHYSICAL_INDEX_SCAN && m->scans[i].node->cost.rows <= FEW_ROWS;
    }
    m->chunk_rows =
        few || (m->n_keys > 0 && m->n_scans > plan_threshold(p, MANY_SCANS)) ? SHORT_CHUNK_ROWS : VECTOR_SIZE;
    if (!m->prunes_when_run) {
        m->values.n = 0;
    }
    n->cost.rows = fmax(1, n->cost.rows);
    n->ids = ids;
    n->types = types;
    n->n_columns = columns->n;
    n->u.members = m;
    return ST_OK;
}

/*
 * Records in the plan which members the scan may read. A scan built in another arena is only a trial, and is skipped.
 */
static Status note_use(const Scanning *s)
{
    Planner *p = s->p;
    if (p->b.arena != &p->plan->arena) {
        return ST_OK;
    }
    uint32_t n_with_rows = 0;
    for (uint32_t i = 0; i < s->h->n_members; i++) {
        n_with_rows += s->h->members[i].rel->partitioning == NULL;
    }
    const MemberUse use = {p->plan->member_uses, s->plan, s->chosen, s->n_chosen, s->n_chosen == n_with_rows};
    p->plan->member_uses = arena_copy(p->b.arena, &use, sizeof use);
    return p->plan->member_uses != NULL ? ST_OK : plan_nomem(p);
}

Status members_build_scan(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, Physical **out)
{
    Scanning s = {.p = p, .r = r, .h = r->l->u.scan.hierarchy};
    TRY(choose_members(&s, conds));
    if (s.n_chosen == 1) {
        Rel member;
        TRY(enter_member(&s, 0, &member));
        TRY(build_scan(p, &member, &s.conds, order, out));
        foreign_note_member(*out, s.chosen[0]);
        produce_by(p, r->l);
        return note_use(&s);
    }
    TRY(build_scans(&s, can_merge(&s, order) ? order : NULL));
    TRY(note_use(&s));
    return make_node(&s, order, out);
}

Status members_scan_price(Planner *p, const Rel *r, const Exprs *conds, const PlanOrder *order, PhysicalCost *out,
                          bool *out_by_index)
{
    enum { SAMPLES = 8 }; /* join planning asks often */
    Scanning s = {.p = p, .r = r, .h = r->l->u.scan.hierarchy};
    double balance = 0;
    TRY(choose_members(&s, conds));
    const uint32_t n = MIN(s.n_chosen, SAMPLES);
    const bool may_serve = order == NULL || can_merge(&s, order);
    const double part = part_read(&s);
    *out = (PhysicalCost){0};
    for (uint32_t i = 0; i < n; i++) {
        PlanOrder own = order != NULL ? with_share_of_limit(&s, order_of_member(order)) : (PlanOrder){0};
        PhysicalCost cost;
        Rel member;
        bool by_index;
        TRY(enter_member(&s, (uint32_t)((uint64_t)i * s.n_chosen / n), &member));
        TRY(scan_price(p, &member, &s.conds, order != NULL ? &own : NULL, &cost, &by_index));
        const bool settles = order != NULL && !by_index; /* The order is not served, and the rest cost about as much. */
        add_cost(out, &cost, part * s.n_chosen / n * (settles ? n - i : 1));
        if (settles) {
            break;
        }
        balance += by_index ? 1 : 0;
    }
    produce_by(p, r->l);
    out->rows = fmax(1, out->rows);
    /* An order counts only if it costs no sort; a lookup may also gain by pruning alone. */
    *out_by_index = order != NULL ? may_serve && n > 0 && balance == n : balance > 0 || part < 1;
    return ST_OK;
}
