/*
 * plan/explain/explain.c: EXPLAIN (see explain.h). Labels, keys and their order are those of PostgreSQL 15's explain.c.
 */
#include <stdio.h>

#include "os/thread.h"
#include "plan/box_condition.h"
#include "plan/explain/explain_int.h"
#include "plan/foreign/foreign_scan.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/scan_nearest.h"
#include "plan/scan/source_scan.h"
#include "plan/shard/remote_plan.h"
#include "plan/shard/route.h"
#include "plan/subplan/reserve.h"
#include "plan/switch/plan_switch.h"

/* ---- costs and what has happened ---- */

static void put_cost(Explain *x, const PhysicalCost *c)
{
    if (!x->o->costs) {
        return;
    }
    if (!is_text(x)) {
        explain_number(x, "Startup Cost", c->startup, 2);
        explain_number(x, "Total Cost", c->total, 2);
        explain_number(x, "Plan Rows", c->rows, 0);
        explain_number(x, "Plan Width", c->width, 0);
    } else {
        strbuf_printf(x->out, "  (cost=%.2f..%.2f rows=%.0f width=%.0f)", c->startup, c->total, c->rows, c->width);
    }
}

static void put_actual(Explain *x, const ExplainActual *a)
{
    bool run = a->loops > 0;
    double loops = run ? a->loops : 1;
    if (!is_text(x)) {
        if (x->o->timing) {
            explain_number(x, "Actual Startup Time", a->startup_ms / loops, 3);
            explain_number(x, "Actual Total Time", a->total_ms / loops, 3);
        }
        explain_number(x, "Actual Rows", a->rows / loops, 0);
        explain_number(x, "Actual Loops", a->loops, 0);
    } else if (!run) {
        strbuf_puts(x->out, " (never executed)");
    } else if (x->o->timing) {
        strbuf_printf(x->out, " (actual time=%.3f..%.3f rows=%.0f loops=%.0f)", a->startup_ms / loops,
                      a->total_ms / loops, a->rows / loops, a->loops);
    } else {
        strbuf_printf(x->out, " (actual rows=%.0f loops=%.0f)", a->rows / loops, a->loops);
    }
}

/*
 * Sessions write no pages themselves, and those of temporary tables are in the shared pool like all others. Which pages a session makes dirty is
 * not counted; viewers want the number all the same.
 */
static void put_page_members(Explain *x, const ExplainPages *p)
{
    explain_number(x, "Shared Hit Blocks", p->hit, 0);
    explain_number(x, "Shared Read Blocks", p->read, 0);
    explain_number(x, "Shared Dirtied Blocks", 0, 0);
    explain_number(x, "Shared Written Blocks", 0, 0);
    explain_number(x, "Local Hit Blocks", 0, 0);
    explain_number(x, "Local Read Blocks", 0, 0);
    explain_number(x, "Local Dirtied Blocks", 0, 0);
    explain_number(x, "Local Written Blocks", 0, 0);
    explain_number(x, "Temp Read Blocks", p->temp_read, 0);
    explain_number(x, "Temp Written Blocks", p->temp_written, 0);
}

static void put_counts(Explain *x, const char *what, const char *const *names, const double *counts, uint32_t n,
                       bool *io_any)
{
    bool any = false;
    for (uint32_t i = 0; i < n; i++) {
        if (counts[i] > 0) {
            strbuf_puts(x->out, any ? "" : *io_any ? "," : "");
            strbuf_printf(x->out, any ? " %s%s=%.0f" : " %s %s=%.0f", any ? "" : what, names[i], counts[i]);
            any = true;
        }
    }
    *io_any |= any;
}

static void put_pages(Explain *x, const ExplainPages *p)
{
    static const char *const shared[] = {"hit", "read"}, *const temp[] = {"read", "written"};
    const double pages[] = {p->hit, p->read}, temp_pages[] = {p->temp_read, p->temp_written};
    bool any = false;
    if (!is_text(x)) {
        put_page_members(x, p);
    } else if (p->hit + p->read + p->temp_read + p->temp_written > 0) {
        explain_indent(x);
        strbuf_puts(x->out, "Buffers:");
        put_counts(x, "shared", shared, pages, 2, &any);
        put_counts(x, "temp", temp, temp_pages, 2, &any);
        strbuf_putc(x->out, '\n');
    }
}

/* There are no images of whole pages in the log. */
static void put_wal(Explain *x, const ExplainPages *p)
{
    if (!is_text(x)) {
        explain_number(x, "WAL Records", p->wal_records, 0);
        explain_number(x, "WAL FPI", 0, 0);
        explain_number(x, "WAL Bytes", p->wal_bytes, 0);
    } else if (p->wal_records > 0) {
        explain_indent(x);
        strbuf_printf(x->out, "WAL: records=%.0f bytes=%.0f\n", p->wal_records, p->wal_bytes);
    }
}

static void put_removed(Explain *x, const char *label, double rows, double loops)
{
    const double removed = loops > 0 ? rows / loops : 0;
    if (!is_text(x)) {
        explain_number(x, label, removed, 0);
    } else if (removed > 0) {
        explain_indent(x);
        strbuf_printf(x->out, "%s: %.0f\n", label, removed);
    }
}

static void own_actual(const Explain *x, const Physical *n, ExplainActual *out)
{
    *out = (ExplainActual){0};
    x->o->actual(x->o->arg, n->id, out);
}

static void put_usage(Explain *x, const Physical *n)
{
    ExplainActual a;
    if (x->o->actual == NULL) {
        return;
    }
    own_actual(x, n, &a);
    if (x->o->buffers) {
        put_pages(x, &a.pages);
    }
    if (x->o->wal) {
        put_wal(x, &a.pages);
    }
}

/* ---- nodes ---- */

/* A node as it is shown: filters and projects above it are part of it. */
typedef struct Shown {
    const Physical *node;
    const Physical *top;    /* the topmost of them: its costs and rows are those of the whole */
    const Physical *filter; /* NULL = none */
    const Physical *chooser; /* a PHYSICAL_SWITCH among them, of whose preferred plan `node` is the top; NULL = none */
} Shown;

static Shown shown(const Physical *n)
{
    Shown s = {.top = n};
    for (;; n = n->left) {
        if (n->kind == PHYSICAL_FILTER && s.filter == NULL && !n->u.filter.once) {
            s.filter = n;
        } else if (n->kind == PHYSICAL_SWITCH && s.chooser == NULL) {
            s.chooser = n;
        } else if (n->kind != PHYSICAL_PROJECT) {
            break;
        }
    }
    s.node = n;
    return s;
}

static Status put_node(Explain *x, const Physical *n, const char *relationship, const char *name);

static void put_arbiters(Explain *x, const PhysicalModify *m)
{
    const char *label = "Conflict Arbiter Indexes";
    if (m->conflict->n_indexes == 0) {
        return;
    }
    if (!is_text(x)) {
        explain_list(x, label, false);
    } else {
        explain_indent(x);
        strbuf_printf(x->out, "%s: ", label);
    }
    for (uint32_t i = 0, n = 0; i < m->relation->n_indexes; i++) {
        const CatIndex *index = &m->relation->indexes[i];
        bool used = false;
        for (uint32_t k = 0; k < m->conflict->n_indexes; k++) {
            used |= m->conflict->indexes[k] == index->oid;
        }
        if (used && !is_text(x)) {
            explain_item(x, false, n++ == 0, str_from(index->name));
        } else if (used) {
            strbuf_puts(x->out, n++ > 0 ? ", " : "");
            catalog_quote(str_from(index->name), x->out);
        }
    }
    if (!is_text(x)) {
        explain_list_end(x, label, false);
    } else {
        strbuf_putc(x->out, '\n');
    }
}

static Status put_conflict(Explain *x, const PhysicalModify *m)
{
    if (m->conflict == NULL) {
        return ST_OK;
    }
    const char *what = m->conflict->update ? "UPDATE" : "NOTHING";
    if (!is_text(x)) {
        explain_text(x, "Conflict Resolution", what);
    } else {
        explain_indent(x);
        strbuf_printf(x->out, "Conflict Resolution: %s\n", what);
    }
    put_arbiters(x, m);
    return explain_first(x, "Conflict Filter", &m->conflict->condition);
}

/* What became of the rows of MERGE's join. */
static void put_merged(Explain *x, const Physical *n)
{
    static const char *const keys[] = {"Tuples Inserted", "Tuples Updated", "Tuples Deleted", "Tuples Skipped"};
    static const char *const words[] = {"inserted", "updated", "deleted", "skipped"};
    ExplainActual a, join;
    if (x->o->actual == NULL) {
        return;
    }
    own_actual(x, n, &a);
    own_actual(x, n->left, &join);
    const double counts[] = {a.inserted, a.updated, a.deleted, join.rows - a.inserted - a.updated - a.deleted};
    if (!is_text(x)) {
        for (size_t i = 0; i < ARRAY_LEN(counts); i++) {
            explain_number(x, keys[i], counts[i], 0);
        }
    } else if (join.rows > 0) {
        explain_indent(x);
        strbuf_puts(x->out, "Tuples:");
        for (size_t i = 0; i < ARRAY_LEN(counts); i++) {
            if (counts[i] > 0) {
                strbuf_printf(x->out, " %s=%.0f", words[i], counts[i]);
            }
        }
        strbuf_putc(x->out, '\n');
    }
}

/* One set: a line of text, a group of lists elsewhere. */
static Status put_grouping_set(Explain *x, const PhysicalExprs *set)
{
    bool hashed = set->n > 0;
    const char *one = hashed ? "Hash Key" : "Group Key", *all = hashed ? "Hash Keys" : "Group Keys";
    if (is_text(x)) {
        return explain_keys(x, one, set, set->n, NULL, true);
    }
    explain_open(x, "Grouping Set", NULL, '{');
    explain_open(x, all, all, '[');
    TRY(explain_keys(x, one, set, set->n, NULL, true));
    explain_close(x, all, ']');
    explain_close(x, "Grouping Set", '}');
    return ST_OK;
}

/* The sets with keys, then those without. */
static Status put_grouping_sets(Explain *x, const PhysicalAggregate *a)
{
    const Expr *keys[64];
    if (!is_text(x)) {
        explain_open(x, "Grouping Sets", "Grouping Sets", '[');
    }
    for (int with_keys = 1; with_keys >= 0; with_keys--) {
        for (uint32_t i = 0; i < a->n_grouping_sets; i++) {
            PhysicalExprs set = {.exprs = keys};
            for (uint32_t k = 0; k < a->n_keys; k++) {
                if (a->grouping_sets[i] >> k & 1) {
                    keys[set.n++] = a->inputs.exprs[k];
                }
            }
            TRY((set.n > 0) == (with_keys != 0) ? put_grouping_set(x, &set) : ST_OK);
        }
    }
    if (!is_text(x)) {
        explain_close(x, "Grouping Sets", ']');
    }
    return ST_OK;
}

static void put_rechecked(Explain *x, const Physical *bitmap_scan)
{
    ExplainActual a;
    if (x->o->actual != NULL && !is_tid_scan(bitmap_scan)) {
        own_actual(x, bitmap_scan, &a);
        put_removed(x, "Rows Removed by Index Recheck", a.rows_failed_recheck, a.loops);
    }
}

/* The conditions of a scan name its own table only under VERBOSE. */
static void qualify_names(Explain *x, bool in_scan)
{
    x->qualify = x->o->verbose || (x->several && !in_scan);
}

/* Group keys are written as the input writes them: without further parentheses if it computes them itself. */
static Status put_distinct_keys(Explain *x, const Physical *n)
{
    const Physical *input = n->left;
    for (uint32_t i = 0; input->kind == PHYSICAL_PROJECT && i < input->n_columns; i++) {
        if (input->u.project.exprs[i]->kind != EXPR_COLUMN) {
            x->own = x->plan->columns[input->ids[i]].producer;
        }
    }
    const Status st = explain_keys(x, "Group Key", &n->u.distinct.keys, n->u.distinct.keys.n, NULL, false);
    x->own = NULL;
    return st;
}

static void put_never_true(Explain *x)
{
    if (is_text(x)) {
        explain_indent(x);
        strbuf_puts(x->out, "One-Time Filter: false\n");
    } else {
        explain_text(x, "One-Time Filter", "false");
    }
}

static void put_index_only(Explain *x, const Physical *n)
{
    if (!n->u.scan.is_index_only || !x->o->verbose) {
        return;
    }
    if (is_text(x)) {
        explain_indent(x);
        strbuf_puts(x->out, "Index Only: true\n");
    } else {
        explain_bool(x, "Index Only", true);
    }
}

/* The text has the constants of the statement. */
static void put_foreign_plan(Explain *x, const ForeignPlan *plan)
{
    if (plan->text == NULL || (plan->is_verbose && !x->o->verbose) || x->o->hides_constants) {
        return;
    }
    if (is_text(x)) {
        explain_indent(x);
        strbuf_printf(x->out, "%s: %s\n", plan->label, plan->text);
    } else {
        explain_text(x, plan->label, plan->text);
    }
}

static Status node_details(Explain *x, const Shown *s)
{
    const Physical *n = s->node;
    switch (n->kind) {
    case PHYSICAL_INDEX_SCAN:
        put_index_only(x, n);
        TRY(explain_index_condition(x, "Index Cond", n->u.scan.index_condition));
        TRY(n->u.scan.nearest != NULL ? explain_first(x, "Order By", &n->u.scan.nearest->distance) : ST_OK);
        return explain_condition(x, "Filter", n->u.scan.condition);
    case PHYSICAL_BITMAP_SCAN:
        TRY(explain_condition(x, is_tid_scan(n) ? "TID Cond" : "Recheck Cond", n->u.scan.index_condition));
        put_rechecked(x, n);
        return explain_condition(x, "Filter", n->u.scan.condition);
    case PHYSICAL_MEMBER_SCAN:
        return explain_keys(x, "Sort Key", &(PhysicalExprs){.exprs = n->u.members->keys, .n = n->u.members->n_keys},
                            n->u.members->n_keys, n->u.members->order, false);
    case PHYSICAL_SOURCE_SCAN: return explain_condition(x, "Source Filter", n->u.source->condition);
    case PHYSICAL_FILTER: return explain_first(x, "One-Time Filter", &n->u.filter.condition);
    case PHYSICAL_SEQ_SCAN:
        TRY(n->u.scan.cursor != NULL ? explain_current_of(x, n->u.scan.cursor) : ST_OK);
        return explain_condition(x, "Filter", n->u.scan.condition);
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_MERGE_JOIN:
        TRY(explain_join_keys(x, n->kind == PHYSICAL_HASH_JOIN ? "Hash Cond" : "Merge Cond", &n->u.join));
        if (n->u.join.null_aware) {
            explain_bool(x, "Null Aware", true);
        }
        return explain_first(x, "Join Filter", &n->u.join.condition);
    case PHYSICAL_NESTED_LOOP: return explain_first(x, "Join Filter", &n->u.join.condition);
    case PHYSICAL_MODIFY: return put_conflict(x, &n->u.modify);
    case PHYSICAL_REMOTE: return explain_remote(x, n);
    case PHYSICAL_MERGE_INTO: put_merged(x, n); return ST_OK;
    case PHYSICAL_SORT:
    case PHYSICAL_MERGE_APPEND:
        TRY(explain_keys(x, "Sort Key", &n->u.sort.keys, n->u.sort.keys.n, n->u.sort.order, false));
        return explain_keys(x, "Presorted Key", &n->u.sort.keys, n->u.sort.n_presorted, NULL, false);
    case PHYSICAL_AGGREGATE:
        return n->u.aggregate.grouping_sets != NULL
                   ? put_grouping_sets(x, &n->u.aggregate)
                   : explain_keys(x, "Group Key", &n->u.aggregate.inputs, n->u.aggregate.n_keys, NULL, false);
    case PHYSICAL_DISTINCT: return n->left->kind == PHYSICAL_SORT ? ST_OK : put_distinct_keys(x, n);
    default: return ST_OK;
    }
}

static void put_count(Explain *x, const char *label, double n)
{
    if (n > 0 && !is_text(x)) {
        explain_number(x, label, n, 0);
    } else if (n > 0) {
        explain_indent(x);
        strbuf_printf(x->out, "%s: %.0f\n", label, n);
    }
}

/* What the executor has chosen by itself. */
static void put_methods(Explain *x, const Shown *s)
{
    ExplainActual a;
    if (x->o->actual == NULL) {
        return;
    }
    own_actual(x, s->node, &a);
    put_count(x, "Workers Launched", a.workers);
    put_count(x, "Changes to Hash Join", a.hashed);
    const bool by_boxes = s->node->kind == PHYSICAL_NESTED_LOOP && band_is_of_boxes(s->node->u.join.band);
    put_count(x, by_boxes ? "Changes to R-Tree Search" : "Changes to Sorted Search", a.sorted);
    put_count(x, "Swaps of Sides", a.swapped);
    if (s->node->kind == PHYSICAL_SOURCE_SCAN) {
        put_count(x, "Parts", s->node->u.source->logical->u.source->table->n_parts);
        put_count(x, "Parts Read", a.parts_read);
    }
    if ((s->node->kind == PHYSICAL_CTE_SCAN || s->node->kind == PHYSICAL_SOURCE_SCAN) && s->filter != NULL) {
        own_actual(x, s->filter, &a);
    }
    put_count(x, "Loops by Hash Lookup", a.lookups);
    put_count(x, "Runtime Filters", a.runtime_filters);
    own_actual(x, s->top, &a);
    put_count(x, "Cache Hits", a.cache_hits);
    put_count(x, "Cache Misses", a.cache_misses);
    if (s->chooser != NULL) {
        own_actual(x, s->chooser, &a);
        put_count(x, "Changes to Fallback", a.switched);
    }
}

/* What a sequential scan rechecks is a part of its filter. */
static void put_own_removed(Explain *x, const Physical *n)
{
    const bool is_join =
        n->kind == PHYSICAL_NESTED_LOOP || n->kind == PHYSICAL_HASH_JOIN || n->kind == PHYSICAL_MERGE_JOIN;
    ExplainActual a;
    own_actual(x, n, &a);
    if (physical_is_scan(n) && n->u.scan.condition != NULL) {
        const double rechecked = n->kind == PHYSICAL_SEQ_SCAN ? a.rows_failed_recheck : 0;
        put_removed(x, "Rows Removed by Filter", a.rows_removed + rechecked, a.loops);
    } else if (is_join && n->u.join.condition.n > 0) {
        put_removed(x, "Rows Removed by Join Filter", a.rows_removed, a.loops);
    }
}

static Status put_conditions(Explain *x, const Shown *s)
{
    ExplainActual a;
    if (explain_is_empty_scan(s->node)) {
        put_never_true(x);
    } else {
        qualify_names(x, physical_is_scan(s->node));
        TRY(node_details(x, s));
        qualify_names(x, false);
    }
    if (x->o->actual != NULL) {
        put_own_removed(x, s->node);
    }
    if (s->filter == NULL) {
        return ST_OK;
    }
    x->own = s->node->kind == PHYSICAL_AGGREGATE ? x->plan->columns[s->node->ids[0]].producer : NULL;
    Status st = explain_first(x, "Filter", &s->filter->u.filter.condition);
    x->own = NULL;
    if (st == ST_OK && x->o->actual != NULL) {
        own_actual(x, s->filter, &a);
        put_removed(x, "Rows Removed by Filter", a.rows_removed, a.loops);
    }
    return st;
}

static void put_if(Explain *x, const char *key, const char *value)
{
    if (value != NULL) {
        explain_text(x, key, value);
    }
}

/* The node's name and what it works on. */
static Status put_title(Explain *x, const Shown *s, const char *relationship, const char *name)
{
    Title t = explain_title(s->node);
    if (is_text(x)) {
        strbuf_puts(x->out, t.text);
        return explain_target(x, s->node);
    }
    explain_text(x, "Node Type", t.type);
    put_if(x, "Strategy", t.strategy);
    put_if(x, "Partial Mode", strcmp(t.type, "Aggregate") == 0 ? "Simple" : NULL);
    put_if(x, "Operation", t.operation);
    put_if(x, "Parent Relationship", relationship);
    put_if(x, "Subplan Name", name);
    explain_bool(x, "Parallel Aware", false);
    explain_bool(x, "Async Capable", false);
    TRY(explain_target(x, s->node));
    put_if(x, "Join Type", t.join_type);
    put_if(x, "Command", t.command);
    return ST_OK;
}

/* The line's beginning, or the group's. */
static void node_begin(Explain *x, const char *name, bool first)
{
    if (!is_text(x)) {
        explain_open(x, "Plan", first ? "Plan" : NULL, '{');
        return;
    }
    if (name != NULL) {
        explain_indent(x);
        strbuf_printf(x->out, "%s\n", name);
        x->indent++;
    }
    if (x->indent > 0) {
        explain_indent(x);
        strbuf_puts(x->out, "->  ");
        x->indent += 2;
    }
}

/* ---- subplans ---- */

typedef struct Subplans {
    Explain *x;
    uint32_t *v;
    uint32_t n;
} Subplans;

static ExprVisit visit_subplan(void *arg, const Expr *e)
{
    Subplans *s = arg;
    if (e->kind == EXPR_SUBPLAN && !s->x->shown[e->u.number]) {
        s->x->shown[e->u.number] = true;
        s->v[s->n++] = e->u.number;
    }
    return e->facts & EXPR_HAS_SUBLINK ? EXPR_DESCEND : EXPR_SKIP;
}

static Status find_in(Subplans *s, const PhysicalExprs *e)
{
    for (uint32_t i = 0; i < e->n; i++) {
        TRY(expr_walk(e->exprs[i], visit_subplan, s, s->x->cx->err));
    }
    return ST_OK;
}

/* Not in `on`: the join shows the same. */
static Status find_in_whens(Subplans *s, const PhysicalMergeInto *m)
{
    for (const PhysicalWhen *w = m->whens; w < m->whens + m->n_whens; w++) {
        TRY(find_in(s, &w->condition));
        TRY(w->action != NULL ? find_in(s, &w->action->values) : ST_OK);
    }
    return ST_OK;
}

static Status find_subplans(Subplans *s, const Physical *n)
{
    switch (n->kind) {
    case PHYSICAL_RESULT: return find_in(s, &n->u.result.computed);
    case PHYSICAL_SEQ_SCAN:
    case PHYSICAL_INDEX_SCAN: TRY(find_in(s, &n->u.scan.bounds)); return find_in(s, &n->u.scan.filter);
    case PHYSICAL_BITMAP_SCAN: TRY(find_in(s, &n->u.scan.recheck)); return find_in(s, &n->u.scan.filter);
    case PHYSICAL_FUNCTION_SCAN:
    case PHYSICAL_SET_PROJECT: TRY(find_in(s, &n->u.functions.args)); return find_in(s, &n->u.functions.output);
    case PHYSICAL_CTE_SCAN: return find_in(s, &n->u.cte.inputs);
    case PHYSICAL_FILTER: return find_in(s, &n->u.filter.condition);
    case PHYSICAL_PROJECT: return find_in(s, &n->u.project);
    case PHYSICAL_NESTED_LOOP:
    case PHYSICAL_HASH_JOIN:
    case PHYSICAL_MERGE_JOIN:
        TRY(find_in(s, &n->u.join.left_keys));
        TRY(find_in(s, &n->u.join.right_keys));
        return find_in(s, &n->u.join.condition);
    case PHYSICAL_AGGREGATE: return find_in(s, &n->u.aggregate.inputs);
    case PHYSICAL_WINDOW:
        TRY(find_in(s, &n->u.window.start));
        TRY(find_in(s, &n->u.window.end));
        return find_in(s, &n->u.window.inputs);
    case PHYSICAL_DISTINCT: return find_in(s, &n->u.distinct.keys);
    case PHYSICAL_SORT: return find_in(s, &n->u.sort.keys);
    case PHYSICAL_LIMIT: TRY(find_in(s, &n->u.limit.count)); return find_in(s, &n->u.limit.offset);
    case PHYSICAL_MODIFY: TRY(find_in(s, &n->u.modify.values)); return find_in(s, &n->u.modify.returning);
    case PHYSICAL_REMOTE: return find_in(s, &n->u.remote->call.values);
    case PHYSICAL_ROUTE:
        TRY(find_in(s, &n->u.route->values));
        TRY(find_in(s, &n->u.route->call.values));
        return find_in(s, &n->u.route->returning);
    case PHYSICAL_MERGE_INTO: return find_in_whens(s, &n->u.merge_into);
    default: return ST_OK;
    }
}

/* Only one that has taken over is shown. */
static Status put_reserve(Explain *x, const PhysicalSubplan *sub)
{
    const Expr *reserve = subplan_reserve(sub);
    if (reserve == NULL || x->o->actual == NULL) {
        return ST_OK;
    }
    const Physical *root = x->plan->subplans[reserve->u.number].root;
    ExplainActual a;
    own_actual(x, root, &a);
    return a.loops > 0 ? put_node(x, root, "Fallback", "Fallback") : ST_OK;
}

/* Those computed once in an execution are PostgreSQL's InitPlans. */
static Status put_subplans(Explain *x, const Subplans *s, bool once)
{
    for (uint32_t i = 0; i < s->n; i++) {
        const PhysicalSubplan *sub = &x->plan->subplans[s->v[i]];
        bool init = is_init(sub);
        char name[64];
        if (init == once) {
            (void)snprintf(name, sizeof name, init ? "InitPlan %u (returns $%u)" : "SubPlan %u", s->v[i] + 1, s->v[i]);
            TRY(put_node(x, sub->root, init ? "InitPlan" : "SubPlan", name));
            TRY(put_reserve(x, sub));
        }
    }
    return ST_OK;
}

static Status put_ctes(Explain *x)
{
    for (uint32_t i = 0; i < x->plan->n_ctes; i++) {
        char name[CAT_NAME_MAX + 8];
        (void)snprintf(name, sizeof name, "CTE %s", x->plan->ctes[i].name);
        TRY(put_node(x, x->plan->ctes[i].root, "InitPlan", name));
    }
    return ST_OK;
}

/* ---- children ---- */

/* The Output of a node that passes on the columns of `input`. */
static Status put_input_as_output(Explain *x, const Physical *input)
{
    if (!x->o->verbose || input->n_columns == 0) {
        return ST_OK;
    }
    const bool qualify = x->qualify;
    x->qualify = x->several;
    const Status st = explain_columns_of(x, "Output", input->ids, input->n_columns);
    x->qualify = qualify;
    return st;
}

/* The build side of a hash join, as PostgreSQL has it: a node of its own. */
static Status put_hash(Explain *x, const Physical *n)
{
    uint32_t indent = x->indent;
    node_begin(x, NULL, false);
    if (!is_text(x)) {
        explain_text(x, "Node Type", "Hash");
        explain_text(x, "Parent Relationship", "Inner");
        explain_bool(x, "Parallel Aware", false);
        explain_bool(x, "Async Capable", false);
    } else {
        strbuf_puts(x->out, "Hash");
    }
    PhysicalCost c = n->cost;
    c.startup = c.total;
    put_cost(x, &c);
    if (x->o->actual != NULL) {
        ExplainActual a;
        own_actual(x, n, &a);
        put_actual(x, &a);
    }
    if (!is_text(x)) {
        TRY(put_input_as_output(x, n));
        put_usage(x, n);
        explain_open(x, "Plans", "Plans", '[');
        TRY(put_node(x, n, "Outer", NULL));
        explain_close(x, "Plans", ']');
        explain_close(x, "Plan", '}');
        return ST_OK;
    }
    strbuf_putc(x->out, '\n');
    x->indent++;
    TRY(put_input_as_output(x, n));
    put_usage(x, n);
    TRY(put_node(x, n, "Outer", NULL));
    x->indent = indent;
    return ST_OK;
}

/* Appends of appends are one, as written by a chain of UNION ALL. */
static Status put_members(Explain *x, const Physical *n)
{
    const Physical *left = n->left, *right = n->right;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(x->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(left->kind == n->kind ? put_members(x, left) : put_node(x, left, "Member", NULL));
    return right->kind == n->kind ? put_members(x, right) : put_node(x, right, "Member", NULL);
}

static void put_source_title(Explain *x, const TidSource *s, const char *relationship)
{
    static const char *const names[TID_SOURCE_KIND_COUNT] = {
        [TID_SOURCE_RANGES] = "Bitmap Index Scan", [TID_SOURCE_METHOD] = "Bitmap Index Scan",
        [TID_SOURCE_CTID] = "Tid Scan", [TID_SOURCE_AND] = "BitmapAnd", [TID_SOURCE_OR] = "BitmapOr"};
    const char *index = tid_source_reads_index(s) ? s->scan.relation->indexes[s->scan.index].name : NULL;
    if (!is_text(x)) {
        explain_text(x, "Node Type", names[s->kind]);
        explain_text(x, "Parent Relationship", relationship);
        explain_bool(x, "Parallel Aware", false);
        explain_bool(x, "Async Capable", false);
        put_if(x, "Index Name", index);
        return;
    }
    strbuf_puts(x->out, names[s->kind]);
    if (index != NULL) {
        strbuf_puts(x->out, " on ");
        catalog_quote(str_from(index), x->out);
    }
}

static Status put_source(Explain *x, const TidSource *s, const char *relationship)
{
    const Physical counted = {.id = s->id};
    const uint32_t indent = x->indent;
    const bool listed = !is_text(x) && s->n_members > 0;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(x->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    node_begin(x, NULL, false);
    put_source_title(x, s, relationship);
    put_cost(x, &s->cost);
    if (x->o->actual != NULL) {
        ExplainActual a;
        own_actual(x, &counted, &a);
        put_actual(x, &a);
    }
    if (is_text(x)) {
        strbuf_putc(x->out, '\n');
        x->indent++;
    }
    qualify_names(x, true);
    TRY(explain_index_condition(x, s->kind == TID_SOURCE_CTID ? "TID Cond" : "Index Cond",
                                s->n_members == 0 && !expr_is_true(s->condition) ? s->condition : NULL));
    qualify_names(x, false);
    put_usage(x, &counted);
    if (listed) {
        explain_open(x, "Plans", "Plans", '[');
    }
    for (uint32_t i = 0; i < s->n_members; i++) {
        TRY(put_source(x, &s->members[i], "Member"));
    }
    if (listed) {
        explain_close(x, "Plans", ']');
    }
    if (!is_text(x)) {
        explain_close(x, "Plan", '}');
    }
    x->indent = indent;
    return ST_OK;
}

static bool shows_source(const Physical *n)
{
    return n->kind == PHYSICAL_BITMAP_SCAN && !is_tid_scan(n);
}

/* As the coordinator's own group would plan it. What its nodes have done is not known. */
static Status put_fragment(Explain *x, const PhysicalPlan *plan)
{
    ExplainOptions options = *x->o;
    Explain inner = *x;
    options.actual = NULL;
    inner.o = &options;
    inner.plan = plan;
    inner.shown = ARENA_ARRAY(x->cx->arena, bool, plan->n_subplans);
    TRY(inner.shown != NULL ? put_node(&inner, plan->root, "Fragment", NULL) : ctx_nomem(x->cx, plan->n_subplans));
    x->comma = inner.comma;
    return ST_OK;
}

/* Shown only when it has run. */
static Status put_fallback_scan(Explain *x, const Physical *n)
{
    ExplainActual a = {0};
    if (x->o->actual != NULL && physical_fallback_scan(n) != NULL) {
        own_actual(x, n, &a);
    }
    return a.hashed > 0 ? put_node(x, physical_fallback_scan(n), "Fallback", "Fallback") : ST_OK;
}

/* Returns the fallback plan of the switch that is shown with the node, if that plan has run. Otherwise returns NULL. */
static const Physical *fallback_that_ran(Explain *x, const Shown *s)
{
    ExplainActual a = {0};
    if (x->o->actual != NULL && s->chooser != NULL) {
        own_actual(x, s->chooser->u.plans->fallback, &a);
    }
    return a.loops > 0 ? s->chooser->u.plans->fallback : NULL;
}

static bool shows_children(const Physical *n)
{
    return !explain_is_empty_scan(n) &&
           (n->left != NULL || n->kind == PHYSICAL_MEMBER_SCAN || n->kind == PHYSICAL_REMOTE || shows_source(n));
}

static Status put_children(Explain *x, const Physical *n)
{
    if (n->kind == PHYSICAL_ROUTE) {
        TRY(put_node(x, n->left, "Outer", NULL));
        return put_fragment(x, n->u.route->call.plan);
    }
    if (n->kind == PHYSICAL_REMOTE) {
        TRY(put_fragment(x, n->u.remote->call.plan));
        return n->left != NULL ? put_node(x, n->left, "Otherwise", "Otherwise") : ST_OK;
    }
    for (uint32_t i = 0; n->kind == PHYSICAL_MEMBER_SCAN && i < n->u.members->n_scans; i++) {
        const PhysicalMembers *m = n->u.members;
        TRY(put_node(x, m->scans[m->backward ? m->n_scans - 1 - i : i].node, "Member", NULL));
    }
    if (n->kind == PHYSICAL_APPEND || n->kind == PHYSICAL_MERGE_APPEND) {
        return put_members(x, n);
    }
    if (shows_source(n)) {
        return put_source(x, n->u.scan.source, "Outer");
    }
    if (n->left != NULL) {
        TRY(put_node(x, n->left, "Outer", NULL));
    }
    if (n->right != NULL) {
        TRY(n->kind == PHYSICAL_HASH_JOIN ? put_hash(x, n->right) : put_node(x, n->right, "Inner", NULL));
    }
    return put_fallback_scan(x, n);
}

/* What the node gives, by names or, where it computes it, as expressions. */
static Status put_output(Explain *x, const Physical *n)
{
    PhysicalExprs e = n->u.project;
    if (!x->o->verbose || n->n_columns == 0) {
        return ST_OK;
    }
    const bool qualify = x->qualify;
    x->qualify = x->several; /* as PostgreSQL: VERBOSE changes names in conditions only */
    Status st = n->kind == PHYSICAL_PROJECT ? explain_keys(x, "Output", &e, e.n, NULL, false)
                                            : explain_columns_of(x, "Output", n->ids, n->n_columns);
    x->qualify = qualify;
    return st;
}

static Status put_node(Explain *x, const Physical *n, const char *relationship, const char *name)
{
    Shown s = shown(n);
    uint32_t indent = x->indent;
    bool first = n == x->plan->root;
    Subplans subplans = {x, ARENA_ARRAY(x->cx->arena, uint32_t, x->plan->n_subplans), 0};
    if (subplans.v == NULL) {
        return ctx_nomem(x->cx, x->plan->n_subplans * sizeof *subplans.v);
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(x->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    node_begin(x, name, relationship == NULL);
    TRY(put_title(x, &s, relationship, name));
    put_cost(x, &s.top->cost);
    if (x->o->actual != NULL) {
        ExplainActual a;
        own_actual(x, s.top, &a);
        put_actual(x, &a);
    }
    if (is_text(x)) {
        strbuf_putc(x->out, '\n');
        x->indent++;
    }
    TRY(put_output(x, n));
    TRY(put_conditions(x, &s));
    if (s.node->kind == PHYSICAL_FOREIGN_SCAN) {
        put_foreign_plan(x, &s.node->u.foreign->plan);
    }
    put_methods(x, &s);
    put_usage(x, s.top);
    for (const Physical *part = s.top;; part = part->left) {
        TRY(find_subplans(&subplans, part));
        if (part == s.node) {
            break;
        }
    }
    const Physical *fallback = fallback_that_ran(x, &s);
    bool plans = shows_children(s.node) || fallback != NULL || subplans.n > 0 || (first && x->plan->n_ctes > 0);
    if (!is_text(x) && plans) {
        explain_open(x, "Plans", "Plans", '[');
    }
    TRY(first ? put_ctes(x) : ST_OK);
    TRY(put_subplans(x, &subplans, true));
    TRY(shows_children(s.node) ? put_children(x, s.node) : ST_OK);
    TRY(put_subplans(x, &subplans, false));
    if (fallback != NULL) {
        TRY(put_node(x, fallback, "Fallback", "Fallback"));
    }
    if (!is_text(x)) {
        if (plans) {
            explain_close(x, "Plans", ']');
        }
        explain_close(x, "Plan", '}');
    }
    x->indent = indent;
    return ST_OK;
}

/* ---- the whole ---- */

static uint32_t count_all_sources(const PhysicalPlan *p);

static uint32_t count_sources(const Physical *n)
{
    if (n == NULL) {
        return 0;
    }
    bool source = n->kind >= PHYSICAL_SEQ_SCAN && n->kind <= PHYSICAL_WORK_SCAN;
    const uint32_t remote = n->kind == PHYSICAL_REMOTE ? count_all_sources(n->u.remote->call.plan) : 0;
    return source + remote + count_sources(n->left) + count_sources(n->right);
}

static uint32_t count_all_sources(const PhysicalPlan *p)
{
    uint32_t sources = count_sources(p->root);
    for (uint32_t i = 0; i < p->n_subplans; i++) {
        sources += count_sources(p->subplans[i].root);
    }
    for (uint32_t i = 0; i < p->n_ctes; i++) {
        sources += count_sources(p->ctes[i].root);
    }
    return sources;
}

static void put_time(Explain *x, const char *label, double ms)
{
    if (!is_text(x)) {
        explain_number(x, label, ms, 3);
    } else {
        strbuf_printf(x->out, "%s: %.3f ms\n", label, ms);
    }
}

static void put_planning(Explain *x)
{
    const ExplainPages *p = &x->o->planning_pages;
    const bool has_pages = x->o->buffers && (!is_text(x) || p->hit + p->read > 0);
    const size_t kb = (x->o->planning_bytes + 1023) / 1024;
    if (!has_pages && kb == 0) {
        return;
    }
    if (!is_text(x)) {
        explain_open(x, "Planning", "Planning", '{');
    } else {
        strbuf_puts(x->out, "Planning:\n");
        x->indent = 1;
    }
    if (has_pages) {
        put_pages(x, p);
    }
    if (kb > 0 && is_text(x)) {
        strbuf_printf(x->out, "  Memory: used=%zukB  allocated=%zukB\n", kb, kb);
    } else if (kb > 0) {
        explain_number(x, "Memory Used", (double)kb, 0);
        explain_number(x, "Memory Allocated", (double)kb, 0);
    }
    if (!is_text(x)) {
        explain_close(x, "Planning", '}');
    } else {
        x->indent = 0;
    }
}

static void put_serialization(Explain *x)
{
    const ExplainOptions *o = x->o;
    const unsigned long long kb = ((unsigned long long)o->serialized_bytes + 1023) / 1024;
    if (is_text(x)) {
        strbuf_puts(x->out, "Serialization: ");
        if (o->timing) {
            strbuf_printf(x->out, "time=%.3f ms  ", o->serialize_ms);
        }
        strbuf_printf(x->out, "output=%llukB  format=%s\n", kb, o->serialized_as);
        return;
    }
    explain_open(x, "Serialization", "Serialization", '{');
    if (o->timing) {
        explain_number(x, "Time", o->serialize_ms, 3);
    }
    explain_number(x, "Output Volume", (double)kb, 0);
    explain_text(x, "Format", o->serialized_as);
    explain_close(x, "Serialization", '}');
}

static void put_settings(Explain *x)
{
    const ExplainOptions *o = x->o;
    if (!o->has_settings || (is_text(x) && o->n_settings == 0)) {
        return;
    }
    if (!is_text(x)) {
        explain_open(x, "Settings", "Settings", '{');
    }
    for (uint32_t i = 0; i < o->n_settings; i++) {
        if (is_text(x)) {
            strbuf_printf(x->out, "%s%s = '%s'", i > 0 ? ", " : "Settings: ", o->settings[i].name,
                          o->settings[i].value);
        } else {
            explain_text(x, o->settings[i].name, o->settings[i].value);
        }
    }
    if (is_text(x)) {
        strbuf_putc(x->out, '\n');
    } else {
        explain_close(x, "Settings", '}');
    }
}

/* There are no triggers, but who reads a plan by program expects their list. */
static void put_summary(Explain *x)
{
    if (x->o->summary) {
        put_time(x, "Planning Time", x->o->planning_ms);
    }
    if (x->o->actual != NULL && !is_text(x)) {
        explain_open(x, "Triggers", "Triggers", '[');
        explain_close(x, "Triggers", ']');
    }
    if (x->o->serialized_as != NULL) {
        put_serialization(x);
    }
    if (x->o->summary && x->o->actual != NULL) {
        put_time(x, "Execution Time", x->o->execution_ms);
    }
}

Status plan_explain(Ctx *cx, const PhysicalPlan *p, const ExplainOptions *o, StrBuf *out)
{
    Explain x = {.cx = cx, .plan = p, .o = o, .out = out, .shown = ARENA_ARRAY(cx->arena, bool, p->n_subplans)};
    if (x.shown == NULL) {
        return ctx_nomem(cx, p->n_subplans);
    }
    x.several = count_all_sources(p) > 1;
    qualify_names(&x, false);
    if (!is_text(&x)) {
        explain_begin(&x);
        explain_open(&x, "Query", NULL, '{');
    }
    if (o->query_text != NULL && is_text(&x)) {
        strbuf_printf(out, "Query Text: %s\n", o->query_text);
    } else if (o->query_text != NULL) {
        explain_text(&x, "Query Text", o->query_text);
    }
    TRY(put_node(&x, p->root, NULL, NULL));
    put_settings(&x);
    put_planning(&x);
    put_summary(&x);
    if (!is_text(&x)) {
        explain_close(&x, "Query", '}');
        explain_end(&x);
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}
