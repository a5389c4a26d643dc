/*
 * plan/cost/cost.c: what operators cost, and how many rows they give. The formulas are those of PostgreSQL's costsize.c.
 */
#include <math.h>

#include "bind/range/source.h"
#include "os/thread.h"
#include "plan/estimate/estimate.h"
#include "plan/facts.h"
#include "plan/foreign/foreign_int.h"
#include "plan/joint.h"
#include "plan/scan/members.h"
#include "plan/plan_int.h"
#include "plan/shard/split.h"
#include "storage/frozen/frozen.h"
#include "types/array/array.h"

void plan_table_size(const Planner *p, const CatRelation *r, double *out_pages, double *out_rows)
{
    double pages = 0;
    double rows = 0;
    const Hierarchy *h = p->planning_member ? NULL : hierarchy_of(p->plan->statement, r);
    if (h != NULL) {
        members_size(p, h, &pages, &rows);
    } else if (cat_is_foreign(r)) {
        foreign_table_size(p, r, &pages, &rows);
    } else if (p->statistics != NULL) {
        p->statistics->relation(p->statistics->arg, r, &pages, &rows);
    }
    const SplitStatement *split = p->plan->statement->split;
    const double scale = split != NULL && split->is_cut ? split_rows_scale(r, split->here, rows) : 1;
    *out_rows = fmax(1, rows) * scale;
    *out_pages = fmax(1, pages * scale);
}

double cost_frozen_share(const CatRelation *r)
{
    return r->table == NULL ? 0 : object_frozen_share(txn_table_object(r->table));
}

double cost_rebuilt_share(const CatRelation *r)
{
    return r->table == NULL ? 0 : cost_frozen_share(r) * object_cold_share(txn_table_object(r->table));
}

double cost_scan(const CatRelation *r, double plain)
{
    return plain * (1 - cost_frozen_share(r) * (1 - COST_FROZEN_SCAN));
}

const CatRelation *cost_table(const Planner *p, const Expr *e, int16_t *out_attribute)
{
    const Column *c = e->kind == EXPR_COLUMN ? plan_column(p, e->u.column) : NULL;
    if (c == NULL || c->producer == NULL || c->producer->kind != LOGICAL_SCAN) {
        return NULL;
    }
    *out_attribute = c->producer->u.scan.attributes[c->index];
    return c->producer->u.scan.relation;
}

void cost_note_barriers(const Planner *p, const Logical *l, const Logical *barrier)
{
    for (; l != NULL; l = l->left) {
        barrier = l->kind == LOGICAL_LIMIT && l->u.limit.barrier ? l : barrier;
        for (uint32_t i = 0; (l->kind == LOGICAL_SCAN || l->kind == LOGICAL_REMOTE) && i < l->columns.n; i++) {
            KnownColumn *known = &p->known[l->columns.v[i].id];
            known->barrier = known->barrier != NULL ? known->barrier : barrier;
        }
        cost_note_barriers(p, l->right, barrier);
    }
}

bool cost_is_hidden(const Planner *p, ColumnId id)
{
    return p->known[id].barrier != NULL && p->known[id].barrier != p->barrier;
}

double cost_base_rows(const Planner *p, const Expr *e)
{
    const Logical *l = e->kind == EXPR_COLUMN ? plan_column(p, e->u.column)->producer : NULL;
    double pages, rows = 0;
    if (l != NULL && l->kind == LOGICAL_SCAN) {
        plan_table_size(p, l->u.scan.relation, &pages, &rows);
    }
    return l != NULL && l->kind == LOGICAL_SOURCE ? fmax(1, (double)l->u.source->table->n_rows) : rows;
}

/* get_typavgwidth */
double cost_type_width(const ValueType *t)
{
    const TypeRow *row = type_by_oid(t->oid);
    double max;
    if (row == NULL || row->len > 0) {
        return row == NULL ? 32 : row->len;
    }
    if (t->typmod < 4 || (t->oid != OID_VARCHAR && t->oid != OID_BPCHAR)) {
        return 32;
    }
    max = (t->typmod - 4) * 4.0 + 4; /* characters of up to four bytes */
    return t->oid == OID_BPCHAR || max <= 32 ? max : max < 1000 ? 32 + (max - 32) / 2 : 516;
}

/* Pages written and read again by what does not fit into work_mem. */
double cost_spill(const Planner *p, double rows, double width)
{
    double bytes = rows * (width + 16);
    return bytes <= (double)p->settings->work_mem_bytes ? 0 : 2 * ceil(bytes / PAGE_BYTES) * p->settings->seq_page_cost;
}

double cost_sort(const Planner *p, double rows, double width)
{
    rows = fmax(2, rows);
    return 2 * p->settings->cpu_operator_cost * rows * log2(rows) + cost_spill(p, rows, width) +
           (p->settings->enable_sort ? 0 : COST_DISABLED);
}

/*
 * Combinations of the keys' values. Those of several keys are not all there: a tenth of the rows at most. And a part of a table's rows has
 * a part of its values only (Yao's formula, as estimate_num_groups has it).
 */
double cost_groups(const Planner *p, const Expr *const *e, uint32_t keys, double rows)
{
    double n = 1;
    double most = 1;
    double all = rows;
    uint64_t covered = 0;
    for (double together; (together = joint_groups(p, e, keys, &covered)) > 0;) {
        most = fmax(most, together);
        n = fmin(n * together, 1e30);
    }
    for (uint32_t i = 0; i < keys; i++) {
        double distinct = joint_has(covered, i) ? 1 : cost_distinct(p, e[i], rows);
        const double base_rows = i == 0 ? cost_base_rows(p, e[i]) : 0;
        all = base_rows > 0 ? base_rows : all;
        most = fmax(most, distinct);
        n = fmin(n * distinct, 1e30);
    }
    if (keys > 1) {
        n = fmin(n, fmax(all * 0.1, most));
    }
    if (rows < all) {
        n *= 1 - pow((all - rows) / all, all / n);
    }
    return fmax(1, ceil(fmin(keys > 0 ? n * p->settings->estimate_scale : n, rows)));
}

double cost_group_rows(const Planner *p, const Expr *const *keys, uint32_t n)
{
    enum { GUESS = 10 };
    int16_t attribute;
    const CatRelation *r = n > 0 ? cost_table(p, keys[0], &attribute) : NULL;
    double pages, rows;
    if (r == NULL) {
        return GUESS;
    }
    plan_table_size(p, r, &pages, &rows);
    return rows / cost_groups(p, keys, n, rows);
}

/* Rows are sorted group by group, so a limit ends the source after the group that its last row is in. */
double cost_in_order(const Planner *p, const PlanOrder *o, uint32_t n_sorted, const PhysicalCost *source)
{
    const double rows = fmax(1, source->rows);
    if (n_sorted == 0 && o->n > 0) {
        const double kept = o->limit >= 0 ? fmin(rows, 2 * o->limit + 2) : rows;
        return source->total + cost_sort(p, kept, source->width) * rows / kept;
    }
    const double group = n_sorted < o->n ? rows / cost_groups(p, o->keys, n_sorted, rows) : 0;
    const double read = o->limit >= 0 ? fmin(rows, o->limit + group) : rows;
    const double sorting = group > 0 ? read / group * cost_sort(p, group, source->width) : 0;
    return source->startup + (source->total - source->startup) * read / rows + sorting;
}

static uint32_t operations(const PhysicalExprs *e)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < e->n; i++) {
        n += e->exprs[i]->kind == EXPR_AND ? e->exprs[i]->nargs : e->exprs[i]->nargs > 0;
    }
    return n;
}

bool cost_integer(const Expr *e, double *out)
{
    switch (expr_is_const(e) && e->u.value != NULL ? e->type.oid : 0) {
    case OID_INT2: *out = e->u.value->i16; return true;
    case OID_INT4: *out = e->u.value->i32; return true;
    case OID_INT8: *out = (double)e->u.value->i64; return true;
    default: *out = 0; return false;
    }
}

/* The arguments of unnest and generate_series tell more than the catalog. */
static double function_rows(const Planner *p, const PhysicalFunction *f)
{
    const Expr *const *args = f->call->args;
    if (f->call->nargs == 1 && strcmp(f->fn.fn->name, "unnest") == 0 && type_element(args[0]->type.oid) != 0) {
        return facts_length(p, args[0]);
    }
    const bool is_series =
        f->call->nargs >= 2 && !(f->fn.fn->flags & FN_USER) && strcmp(f->fn.fn->name, "generate_series") == 0;
    const double steps = is_series ? estimate_series(p, f->call) : -1;
    return steps > 0 ? steps : f->fn.fn->rows;
}

/* The rows that a LIMIT or an OFFSET stands for. An unknown one is a tenth of the input. */
static double clause_rows(const PhysicalExprs *clause, double input_rows, double if_absent)
{
    if (clause->n == 0 || expr_is_null_const(clause->exprs[0])) {
        return if_absent;
    }
    return expr_is_const(clause->exprs[0]) ? fmax(0, (double)clause->exprs[0]->u.value->i64) : ceil(input_rows * 0.1);
}

static void cost_limit(Physical *n, const PhysicalCost *in)
{
    const double skipped = fmin(in->rows, clause_rows(&n->u.limit.offset, in->rows, 0));
    const double left = fmax(in->rows - skipped, fmin(1, in->rows));
    const double rows = fmin(left, clause_rows(&n->u.limit.count, in->rows, left));
    const double run = in->total - in->startup;
    const double before = in->rows > 0 ? skipped / in->rows : 0;
    const double read = in->rows > 0 ? fmin(1, (skipped + rows) / in->rows) : 1;
    n->cost = (PhysicalCost){in->startup + run * before, in->startup + run * read, rows, in->width};
}

static void cost_sort_node(const Planner *p, Physical *n, const PhysicalCost *in)
{
    double op = p->settings->cpu_operator_cost;
    n->cost = *in;
    n->cost.startup = in->total + cost_sort(p, in->rows, in->width);
    n->cost.total = n->cost.startup + op * in->rows;
    if (n->u.sort.n_presorted > 0) {
        PlanOrder o = {.keys = n->u.sort.keys.exprs, .n = n->u.sort.keys.n, .limit = 0};
        n->cost.startup = cost_in_order(p, &o, n->u.sort.n_presorted, in);
        o.limit = -1;
        n->cost.total = cost_in_order(p, &o, n->u.sort.n_presorted, in) + op * in->rows;
    }
}

void cost_node(const Planner *p, Physical *n)
{
    static const PhysicalCost none = {0};
    const PlanSettings *c = p->settings;
    const PhysicalCost *l = n->left != NULL ? &n->left->cost : &none;
    const PhysicalCost *r = n->right != NULL ? &n->right->cost : &none;
    PhysicalCost *out = &n->cost;
    double rows;
    switch (n->kind) {
    case PHYSICAL_RESULT:
        rows = n->u.result.n_rows;
        *out = (PhysicalCost){0, rows * c->cpu_tuple_cost, rows, 0};
        break;
    case PHYSICAL_FUNCTION_SCAN:
        rows = 1;
        for (uint32_t i = 0; i < n->u.functions.n; i++) {
            const PhysicalFunction *f = &n->u.functions.v[i];
            rows = fmax(rows, f->def != NULL ? function_rows(p, f) : 1);
        }
        *out = (PhysicalCost){0, rows * c->cpu_tuple_cost, rows, 0};
        break;
    case PHYSICAL_CTE_SCAN:
    case PHYSICAL_WORK_SCAN: *out = (PhysicalCost){0, out->rows * c->cpu_tuple_cost, out->rows, 0}; break;
    case PHYSICAL_FILTER:
        *out = *l;
        out->rows = fmax(1, l->rows * cost_scaled(p, cost_selectivity(p, n->u.filter.condition.exprs[0], l->rows)));
        out->total += l->rows * operations(&n->u.filter.condition) * c->cpu_operator_cost;
        break;
    case PHYSICAL_PROJECT:
        *out = *l;
        out->total += l->rows * operations(&n->u.project) * c->cpu_operator_cost;
        break;
    case PHYSICAL_SET_PROJECT:
        *out = *l;
        for (uint32_t i = 0; i < n->u.functions.n; i++) {
            out->rows = fmax(out->rows, l->rows * function_rows(p, &n->u.functions.v[i]));
        }
        out->total += out->rows * c->cpu_tuple_cost;
        break;
    case PHYSICAL_AGGREGATE:
        rows = cost_groups(p, n->u.aggregate.inputs.exprs, n->u.aggregate.n_keys, l->rows);
        out->startup = l->total + l->rows * (n->u.aggregate.n_keys + n->u.aggregate.n_calls) * c->cpu_operator_cost;
        if (n->u.aggregate.n_keys > 0 && !n->u.aggregate.sorted) {
            out->startup += cost_spill(p, rows, l->width) + (c->enable_hashagg ? 0 : COST_DISABLED);
        }
        *out = (PhysicalCost){out->startup, out->startup + rows * c->cpu_tuple_cost, rows, l->width};
        out->startup = n->u.aggregate.sorted ? l->startup : out->startup;
        break;
    case PHYSICAL_WINDOW:
        *out = *l;
        out->total +=
            l->rows * (c->cpu_tuple_cost +
                       (n->u.window.n_partition + n->u.window.n_order + n->u.window.n_calls) * c->cpu_operator_cost);
        break;
    case PHYSICAL_DISTINCT:
        *out = *l;
        out->rows = cost_groups(p, n->u.distinct.keys.exprs, n->u.distinct.keys.n, l->rows);
        out->total += l->rows * n->u.distinct.keys.n * c->cpu_operator_cost;
        break;
    case PHYSICAL_SORT: cost_sort_node(p, n, l); break;
    case PHYSICAL_LIMIT: cost_limit(n, l); break;
    case PHYSICAL_APPEND: *out = (PhysicalCost){l->startup, l->total + r->total, l->rows + r->rows, 0}; break;
    case PHYSICAL_MERGE_APPEND:
        rows = l->rows + r->rows;
        *out = (PhysicalCost){l->startup + r->startup, l->total + r->total + rows * c->cpu_operator_cost, rows, 0};
        break;
    case PHYSICAL_SET_OPERATION:
        rows = n->u.set_operation.kind >= LOGICAL_EXCEPT ? l->rows : fmin(l->rows, r->rows);
        *out = (PhysicalCost){r->total, l->total + r->total + (l->rows + r->rows) * c->cpu_operator_cost, rows, 0};
        break;
    case PHYSICAL_RECURSIVE: /* ten rounds, as PostgreSQL assumes */
        *out = (PhysicalCost){l->startup, l->total + 10 * r->total, l->rows + 10 * r->rows, 0};
        break;
    case PHYSICAL_LOCK_ROWS:
        *out = *l;
        out->total += l->rows * c->cpu_tuple_cost;
        break;
    case PHYSICAL_MODIFY:
    case PHYSICAL_ROUTE:
    case PHYSICAL_MERGE_INTO:
        *out = *l;
        out->rows = n->n_columns > 0 ? l->rows : 0;
        break;
    default: break; /* scans and joins know their own */
    }
}
