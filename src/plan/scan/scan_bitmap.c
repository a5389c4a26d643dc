/*
 * plan/scan/scan_bitmap.c: reading a table by a set of TIDs (tid_source.h).
 *
 * Key idea: for conditions that must all hold, every index, every OR and every test of ctid may offer a source. The cheapest one is taken,
 * and others join it by AND as long as they save more than they cost. An OR offers a source if each of its arms has one, found in the same way;
 * an arm may lean on the conditions beside the OR, as in tenant = 1 AND (a = 2 OR b = 3).
 */
#include <math.h>

#include "plan/facts.h"
#include "plan/scan/scan.h"
#include "plan/ctid/forms.h"

typedef struct Candidate {
    TidSource source;
    bool *covered; /* by condition: source.condition implies it. NULL: there is no candidate */
} Candidate;

typedef PLAN_VEC(Candidate) Candidates;

/* ---- costs ---- */

/* Pages in order cost less the nearer they are to each other. A row by its TID costs several times what it does in a scan of pages. */
static double fetch_cost(const Scan *s, double rows)
{
    const PlanSettings *c = s->p->settings;
    const double pages = scan_page_fetches(s->pages, rows, fmax(1, s->p->loops));
    const double near = pages < 2 ? 0 : sqrt(pages / s->pages);
    return pages * (scan_page_cost(s) - (scan_page_cost(s) - c->seq_page_cost) * near + scan_rebuild_cost(s)) +
           rows * (COST_BITMAP_ROW * c->cpu_tuple_cost + s->conds->n * c->cpu_operator_cost);
}

static double whole_cost(const Scan *s, const PhysicalCost *source)
{
    return source->total + fetch_cost(s, source->rows);
}

/* ---- one index ---- */

static Status offer_ranges(Scan *s, uint32_t number, TidSource *out, bool *out_covered, bool *out_found)
{
    Match m;
    TRY(scan_match(s, number, &m, out_found));
    if (!*out_found) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < m.n_used; i++) {
        out_covered[m.used[i]] = true;
    }
    for (uint32_t k = 0; k < m.tested_conds.n; k++) {
        for (uint32_t i = 0; i < s->conds->n; i++) {
            out_covered[i] |= s->conds->v[i] == m.tested_conds.v[k];
        }
    }
    out->kind = TID_SOURCE_RANGES;
    out->exact = m.n_done >= m.n_used && m.tested.n == 0;
    out->cost = m.tree_cost;
    out->cost.total += m.n_used == m.not_null ? scan_unbounded_cost(s) : 0;
    TRY(scan_make_bounds(s, &m, &out->scan));
    return scan_index_condition(s, &m, &out->condition);
}

/* Who finds TIDs by this index. */
static TidOffer *offer_of(const CatIndex *x)
{
    return x->sections != NULL ? scan_offer_method : offer_ranges;
}

/* ---- ctid ---- */

/* Proposes a source of TIDs for `cond` if it is ctid = value or ctid = ANY (array). */
static Status offer_ctid(Scan *s, const Expr *cond, TidSource *out, bool *out_found)
{
    const Logical *l = s->r->l;
    int16_t attribute = 0;
    ExprBound b;
    *out_found = false;
    for (uint32_t i = 0; s->p->settings->enable_tidscan && i < l->columns.n && !*out_found; i++) {
        attribute = l->u.scan.attributes[i];
        out->scan.attributes = &l->u.scan.attributes[i];
        TRY(attribute_is_any_ctid(attribute)
                ? expr_index_bound(&s->p->b, cond, l->columns.v[i].id, NULL, NULL, out_found, &b)
                : ST_OK);
    }
    *out_found = *out_found && (b.kind == EXPR_BOUND_EQ || b.kind == EXPR_BOUND_IN);
    if (!*out_found) {
        return ST_OK;
    }
    const Expr **value = ARENA_ARRAY(s->p->b.arena, const Expr *, 1);
    if (value == NULL) {
        return plan_nomem(s->p);
    }
    *value = b.value;
    out->kind = TID_SOURCE_CTID;
    out->condition = cond;
    out->exact = attribute != ATTRIBUTE_CLUSTER_CTID;
    out->scan.bounds = (PhysicalExprs){.exprs = value, .n = 1};
    out->cost.rows = b.kind == EXPR_BOUND_IN ? facts_length(s->p, b.value) : 1;
    out->cost.total = out->cost.rows * s->p->settings->cpu_index_tuple_cost;
    return ST_OK;
}

/* ---- AND, OR ---- */

static Status best_source(Scan *s, Candidate *out);

/* Fills in what a source of members says and costs. */
static Status combine(Scan *s, TidSourceKind kind, TidSource *members, uint32_t n, TidSource *out)
{
    Planner *p = s->p;
    const Expr **conds = ARENA_ARRAY(p->b.arena, const Expr *, n);
    double part = kind == TID_SOURCE_AND;
    if (conds == NULL) {
        return plan_nomem(p);
    }
    *out = (TidSource){.kind = kind, .exact = true, .members = members, .n_members = n};
    for (uint32_t i = 0; i < n; i++) {
        const double its = members[i].cost.rows / s->rows;
        part = kind == TID_SOURCE_AND ? part * its : part + its;
        conds[i] = members[i].condition;
        out->exact &= members[i].exact;
        out->cost.total += members[i].cost.total;
    }
    out->cost.startup = out->cost.total;
    out->cost.rows = fmax(1, s->rows * fmin(1, part));
    return (kind == TID_SOURCE_AND ? expr_and : expr_or)(&p->b, conds, n, &out->condition);
}

/* The conditions of an arm: first those around the OR in their places, then its own. Other ORs count as true, or they would be tried in every arm. */
static Status arm_conditions(Scan *s, const Expr *arm, Exprs *out)
{
    Planner *p = s->p;
    const Expr *yes;
    TRY(expr_const_bool(&p->b, true, &yes));
    for (uint32_t i = 0; i < s->conds->n; i++) {
        TRY(PUSH(p, out, s->conds->v[i]->kind == EXPR_OR ? yes : s->conds->v[i]));
    }
    for (uint32_t i = 0; i < (arm->kind == EXPR_AND ? arm->nargs : 1); i++) {
        TRY(PUSH(p, out, arm->kind == EXPR_AND ? arm->args[i] : arm));
    }
    return ST_OK;
}

/* Proposes the union of the best sources for the arms of condition number `cond`, an OR. Every arm must have one. */
static Status offer_or(Scan *s, uint32_t cond, Candidate *io, bool *out_found)
{
    const Expr *either = s->conds->v[cond];
    TidSource *members = NULL;
    *out_found = false;
    for (uint32_t i = 0; i < s->conds->n; i++) {
        io->covered[i] = i == cond || s->conds->v[i]->kind != EXPR_OR;
    }
    for (uint32_t a = 0; a < either->nargs; a++) {
        Exprs conds = {0};
        Scan arm = *s;
        Candidate c;
        arm.conds = &conds;
        TRY(arm_conditions(s, either->args[a], &conds));
        TRY(best_source(&arm, &c));
        s->wants_params |= arm.wants_params;
        if (c.covered == NULL) {
            return ST_OK;
        }
        if (members == NULL && (members = ARENA_ARRAY(s->p->b.arena, TidSource, either->nargs)) == NULL) {
            return plan_nomem(s->p);
        }
        members[a] = c.source;
        for (uint32_t i = 0; i < conds.n; i++) {
            io->covered[i < s->conds->n ? i : cond] &= c.covered[i] || i == cond;
        }
    }
    *out_found = members != NULL;
    return *out_found ? combine(s, TID_SOURCE_OR, members, either->nargs, &io->source) : ST_OK;
}

/* Proposes source number `i`. The numbers stand first for the table's indexes, and then for the conditions. */
static Status offer(Scan *s, uint32_t i, Candidate *io, bool *out_found)
{
    const CatRelation *rel = s->relation;
    const bool bitmaps = s->p->settings->enable_bitmapscan;
    *out_found = false;
    io->source = (TidSource){.scan = {.relation = rel, .index = i}};
    memset(io->covered, 0, s->conds->n * sizeof *io->covered);
    if (i < rel->n_indexes) {
        const CatIndex *x = &rel->indexes[i];
        /* For the other methods than btree, a bitmap scan also stands for an index scan. */
        const bool as_index_scan = offer_of(x) != offer_ranges && s->p->settings->enable_indexscan;
        const bool may = scan_may_use(s->p, s->relation, x) && (bitmaps || as_index_scan);
        return may ? offer_of(x)(s, i, &io->source, io->covered, out_found) : ST_OK;
    }
    const uint32_t cond = i - rel->n_indexes;
    if (s->conds->v[cond]->kind == EXPR_OR) {
        return bitmaps ? offer_or(s, cond, io, out_found) : ST_OK;
    }
    io->covered[cond] = true;
    return offer_ctid(s, s->conds->v[cond], &io->source, out_found);
}

/* Lists all possible sources of TIDs, the cheapest first. */
static Status gather(Scan *s, Candidates *out)
{
    Candidate c = {0};
    for (uint32_t i = 0; i < s->relation->n_indexes + s->conds->n; i++) {
        bool found;
        if (c.covered == NULL && (c.covered = ARENA_ARRAY(s->p->b.arena, bool, s->conds->n)) == NULL) {
            return plan_nomem(s->p);
        }
        TRY(offer(s, i, &c, &found));
        if (!found) {
            continue;
        }
        TRY(PUSH(s->p, out, c));
        const double cost = whole_cost(s, &c.source.cost);
        for (uint32_t at = out->n - 1; at > 0 && cost < whole_cost(s, &out->v[at - 1].source.cost); at--) {
            out->v[at] = out->v[at - 1];
            out->v[at - 1] = c;
        }
        c.covered = NULL;
    }
    return ST_OK;
}

/*
 * Is it worth to intersect `have` with `more`? Two sources of one condition say the same twice. And the costs are those of a disk: in memory
 * a row that is not fetched pays for a few index entries only.
 */
static bool pays(const Scan *s, const Candidate *have, const Candidate *more)
{
    enum { ENTRIES_FOR_A_ROW = 4, ROWS_SAVED_MIN = 32 };
    const PhysicalCost *a = &have->source.cost, *b = &more->source.cost;
    const PhysicalCost both = {.total = a->total + b->total, .rows = fmax(1, a->rows * b->rows / s->rows)};
    const double saved = a->rows - both.rows;
    bool adds = false;
    for (uint32_t i = 0; i < s->conds->n; i++) {
        if (more->covered[i] && have->covered[i]) {
            return false;
        }
        adds |= more->covered[i];
    }
    return adds && saved >= plan_threshold(s->p, ROWS_SAVED_MIN) && b->rows < ENTRIES_FOR_A_ROW * saved &&
           whole_cost(s, &both) < whole_cost(s, a);
}

static Status best_source(Scan *s, Candidate *out)
{
    Candidates all = {0};
    PLAN_VEC(TidSource) members = {0};
    TRY(plan_deeper(s->p));
    TRY(gather(s, &all));
    *out = all.n > 0 ? all.v[0] : (Candidate){0};
    for (uint32_t i = 1; i < all.n; i++) {
        if (!s->p->settings->enable_bitmapscan || !pays(s, out, &all.v[i])) {
            continue;
        }
        TRY(members.n == 0 ? PUSH(s->p, &members, all.v[0].source) : ST_OK);
        TRY(PUSH(s->p, &members, all.v[i].source));
        TRY(combine(s, TID_SOURCE_AND, members.v, members.n, &out->source));
        for (uint32_t k = 0; k < s->conds->n; k++) {
            out->covered[k] |= all.v[i].covered[k];
        }
    }
    return ST_OK;
}

/* ---- the scan ---- */

/* One B+tree alone is read by an index scan, unless there is no other way. */
static bool takes_one_tree(const Scan *s)
{
    return !s->p->settings->enable_indexscan && !s->p->settings->enable_seqscan;
}

/* Returns false if the scan clearly has no use for a bitmap, which spares most scans the search. */
static bool may_have_source(const Scan *s)
{
    bool may = s->n_bounded > 1 || takes_one_tree(s);
    for (uint32_t i = 0; i < s->r->l->columns.n; i++) {
        may |= attribute_is_any_ctid(s->r->l->u.scan.attributes[i]);
    }
    for (uint32_t i = 0; i < s->conds->n; i++) {
        may |= s->conds->v[i]->kind == EXPR_OR && s->relation->n_indexes > 0;
    }
    for (uint32_t i = 0; i < s->relation->n_indexes; i++) {
        may |= offer_of(&s->relation->indexes[i]) != offer_ranges;
    }
    return may;
}

Status scan_bitmap(Scan *s, Match *out)
{
    out->source = NULL;
    if (s->conds->n == 0 || !may_have_source(s)) {
        return ST_OK;
    }
    Scan unordered = *s;
    Candidate c;
    unordered.order = NULL;
    TRY(best_source(&unordered, &c));
    s->wants_params |= unordered.wants_params;
    if (c.covered == NULL || (c.source.kind == TID_SOURCE_RANGES && !takes_one_tree(s))) {
        return ST_OK;
    }
    *out = (Match){.source = arena_copy(s->p->b.arena, &c.source, sizeof c.source), .covered = c.covered};
    out->cost = (PhysicalCost){.startup = c.source.cost.total, .total = whole_cost(s, &c.source.cost)};
    return out->source != NULL ? ST_OK : plan_nomem(s->p);
}

void scan_bitmap_taken(Planner *p, const TidSource *source)
{
    if (tid_source_reads_index(source)) {
        scan_index_taken(p, &source->scan.relation->indexes[source->scan.index]);
    }
    for (uint32_t i = 0; i < source->n_members; i++) {
        scan_bitmap_taken(p, &source->members[i]);
    }
}
