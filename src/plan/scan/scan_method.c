/*
 * plan/scan/scan_method.c: what an index of another method than btree offers a bitmap scan.
 *
 * Every condition that the class of some column knows goes into the search. Whether the rows found need a recheck depends
 * on the values, so the source counts as exact, and the execution says when it is not.
 */
#include "plan/scan/scan_method.h"

#include <math.h>

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "catalog/method/method.h"
#include "expr/fold.h"
#include "plan/estimate/estimate.h"
#include "plan/scan/scan.h"
#include "types/text/collator.h"

typedef struct Found {
    MethodCondition condition;
    const Expr *value;    /* NULL: nothing was found */
    bool whole;           /* the condition says no more than this */
    const Expr *distance; /* of BOX_NEAR; otherwise NULL */
} Found;

/* ---- one condition and one column ---- */

/* Through casts that leave a string as it is: varchar as text, cidr as inet. */
static bool is_column(const Expr *e, ColumnId id)
{
    e = expr_without_collate(e);
    while (e->kind == EXPR_CALL && e->u.call->relabel && e->type.phys == P_STR &&
           (e->type.oid == e->args[0]->type.oid || type_element(e->type.oid) == 0)) {
        e = expr_without_collate(e->args[0]);
    }
    return e->kind == EXPR_COLUMN && e->u.column == id;
}

Status scan_is_method_key(const Scan *s, const Match *m, uint32_t k, const Expr *call, unsigned arg, bool *out)
{
    const CatKeyColumn *key = &m->index->columns[k];
    const Expr *column = call->args[arg];
    const Collator *collator = call->u.call->call.args[arg].collator;
    *out = false;
    if ((key->attnum > 0 && s->ids[key->attnum] == 0) ||
        (key->type.collation != 0 ? collator != key->type.collator
                                  : !collator_same_equality(collator, key->type.collator))) {
        return ST_OK;
    }
    TRY(key->attnum == 0 ? index_condition(s->p, column, m->keys[k], &column) : ST_OK);
    *out = is_column(column, key->attnum > 0 ? s->ids[key->attnum] - 1 : INDEX_KEY_COLUMN);
    return ST_OK;
}

static Status find_operator(const Scan *s, const Match *m, uint32_t k, const Expr *cond, Found *out)
{
    const bool any = cond->kind == EXPR_ANY_ALL && cond->op == 0;
    if ((cond->kind != EXPR_CALL && !any) || cond->nargs < 2) {
        return ST_OK;
    }
    const FnCall *call = &cond->u.call->call;
    const OperRow *oper = any ? oper_by_oid(cond->u.call->oper) : NULL;
    const FnRow *fn = oper != NULL ? fn_by_oid(oper->fn) : any ? NULL : call->fn;
    const Expr *const *args = cond->args;
    const IndexClass *class = m->index->sections->classes[k];
    const Expr *distance = cond->nargs > 2 ? args[2] : NULL;
    for (unsigned arg = 0; arg < (any ? 1U : 2U); arg++) {
        const IndexOperator *known =
            distance == NULL || class->boxes != NULL ? index_class_operator(class, fn, arg) : NULL;
        const unsigned facts = args[1 - arg]->facts | (distance != NULL ? distance->facts : 0);
        bool is_key = known != NULL && (facts & (EXPR_HAS_COLUMN | EXPR_HAS_VOLATILE)) == 0;
        TRY(is_key ? scan_is_method_key(s, m, k, cond, arg, &is_key) : ST_OK);
        if (is_key) {
            *out = (Found){{k, known->strategy, any, false}, args[1 - arg], true, distance};
        }
    }
    return ST_OK;
}

static Status find_comparison(const Scan *s, const Match *m, uint32_t k, const Expr *cond, Found *out)
{
    ExprBound b;
    bool found = false;
    TRY(scan_bound(s, m, k, cond, &found, &b));
    const bool equal = found && (b.kind == EXPR_BOUND_EQ || b.kind == EXPR_BOUND_IN);
    if (equal || (found && b.kind <= EXPR_BOUND_GT && m->index->method != METHOD_HASH)) {
        const int strategy = equal ? INDEX_EQ : INDEX_LT + (int)(b.kind - EXPR_BOUND_LT);
        *out = (Found){{k, strategy, b.kind == EXPR_BOUND_IN, false}, b.value, b.exact, NULL};
    }
    return ST_OK;
}

/*
 * Builds the KeyTest of a condition in the planner's arena. It is NULL unless the value is a constant and the operator
 * class gives many keys.
 */
static Status test_of(const Scan *s, const CatIndex *x, const Found *found, KeyTest **out_test)
{
    const IndexClass *class = x->sections->classes[found->condition.column];
    const SessionFacts *facts = s->p->statistics != NULL ? s->p->statistics->facts : NULL;
    const Expr *value = found->value;
    *out_test = NULL;
    if (class->one_key || found->condition.any || !expr_is_const(value) || expr_is_null_const(value) || facts == NULL) {
        return ST_OK;
    }
    FnCtx fx = {.cx = s->p->b.cx, .arena = s->p->b.arena, .facts = facts};
    IndexSearch search = {.fx = &fx,
                          .column = &x->columns[found->condition.column].type,
                          .strategy = found->condition.strategy,
                          .query_type = &value->type,
                          .query = value->u.value};
    KeyTest *test = NULL;
    TRY(class->search(&search, &test));
    TRY(search.failed ? plan_nomem(s->p) : ST_OK);
    *out_test = key_settle(test);
    return ST_OK;
}

/* A constant may be one that the keys do not help with, such as the pattern '%a%'. */
static Status drop_if_useless(const Scan *s, const CatIndex *x, Found *io)
{
    const ArenaMark mark = arena_mark(s->p->b.arena);
    KeyTest *test = NULL;
    TRY(test_of(s, x, io, &test));
    if (test != NULL && test->kind == KEY_ALL) {
        io->value = NULL;
    }
    arena_rewind(s->p->b.arena, mark);
    return ST_OK;
}

static Status find_condition(const Scan *s, const Match *m, const Expr *cond, Found *out)
{
    *out = (Found){.value = NULL};
    for (uint32_t k = 0; k < m->index->n_keys && out->value == NULL; k++) {
        TRY(find_operator(s, m, k, cond, out));
        TRY(out->value == NULL && m->index->sections->classes[k]->compares ? find_comparison(s, m, k, cond, out)
                                                                           : ST_OK);
        TRY(out->value != NULL ? drop_if_useless(s, m->index, out) : ST_OK);
    }
    return ST_OK;
}

/* ---- the offer ---- */

/* A generic plan on trial can stop within an index scan, but not while it collects TIDs. So it prefers a selective B+tree. */
static const double unknown_width_part = 0.1;

/*
 * Returns whether the scan should be planned for the parameters of a search. A box, a range or a key may find a few rows
 * or most of them, which decides between this index and a B+tree, or a scan that a limit ends early.
 */
static bool depends_on_values(const Scan *s, const Found *found)
{
    enum { TABLE_ROWS_MIN = 1000 };
    const unsigned facts = found->value->facts | (found->distance != NULL ? found->distance->facts : 0);
    const bool is_unknown = (facts & EXPR_HAS_PARAM) != 0 && (facts & EXPR_HAS_EXEC_PARAM) == 0;
    const bool is_comparison = found->condition.strategy < 0; /* It has a guard. */
    return is_unknown && !is_comparison && s->rows >= plan_threshold(s->p, TABLE_ROWS_MIN) &&
           (s->n_bounded > 0 || s->first_rows >= 0);
}

Status scan_offer_method(Scan *s, uint32_t number, TidSource *out, bool *out_covered, bool *out_found)
{
    Planner *p = s->p;
    PLAN_VEC(MethodCondition) conditions = {0};
    Exprs used = {0}, values = {0};
    double rows_max = s->rows, factor = 1;
    bool has_unknown_width = false;
    Match m;
    TRY(scan_match_computed(s, number, &m, out_found));
    out->exact = true;
    for (uint32_t i = 0; *out_found && i < s->conds->n; i++) {
        Found found;
        TRY(find_condition(s, &m, s->conds->v[i], &found));
        if (found.distance != NULL) {
            const MethodCondition distance = {.column = found.condition.column, .is_distance = true};
            TRY(PUSH(p, &conditions, distance));
            TRY(PUSH(p, &values, found.distance));
        }
        if (found.value != NULL) {
            TRY(PUSH(p, &conditions, found.condition));
            TRY(PUSH(p, &values, found.value));
            TRY(PUSH(p, &used, s->conds->v[i]));
            out_covered[i] = true;
            has_unknown_width |= depends_on_values(s, &found);
            if (s->conds->v[i] == s->rare) {
                rows_max = s->rare_rows;
            }
            if (s->conds->v[i] == s->common) {
                factor = s->common_factor;
            }
            out->exact = out->exact && found.whole;
        }
    }
    *out_found = used.n > 0;
    if (!*out_found) {
        return ST_OK;
    }
    out->kind = TID_SOURCE_METHOD;
    out->search = conditions.v;
    out->scan.bounds = (PhysicalExprs){.exprs = values.v, .n = values.n};
    TRY(expr_and(&p->b, used.v, used.n, &out->condition));
    TRY(m.predicate != NULL ? PUSH(p, &used, m.predicate) : ST_OK);
    double part = cost_scaled(p, factor * cost_conditions(p, &used, s->rows));
    s->wants_params |= has_unknown_width;
    if (has_unknown_width && s->n_bounded > 0 && !p->settings->force_generic_plan) {
        part = fmax(part, unknown_width_part);
    }
    out->cost = scan_tree_cost(s, fmax(1, fmin(rows_max, s->rows * part)));
    return ST_OK;
}

/* ---- rare and common keys ---- */

enum { PROBE_TABLE_ROWS_MIN = 10000, PROBE_ENTRIES_MAX = 1024, PROBE_STEPS_MAX = 32 };

typedef struct Probe {
    Ctx *cx;
    BTree *tree;
    char section;
    unsigned steps_left;
    Tid tids[PROBE_ENTRIES_MAX];
} Probe;

static BTreeBound probe_bound(const Probe *probe, Str key, bool prefix, uint8_t out_bytes[2 + INDEX_KEY_STORED_MAX])
{
    out_bytes[0] = (uint8_t)probe->section;
    out_bytes[1] = KEY_MARK;
    memcpy(out_bytes + 2, key.p, key.len);
    return (BTreeBound){BTREE_INCLUSIVE, prefix, {out_bytes, (uint32_t)key.len + 2}};
}

static Status count_entries(Probe *probe, const KeyTest *test, uint32_t *io_count)
{
    uint8_t low[2 + INDEX_KEY_STORED_MAX], high[2 + INDEX_KEY_STORED_MAX];
    const bool range = test->kind == KEY_BETWEEN;
    const BTreeRange keys = {.lower = probe_bound(probe, test->low.bytes, range, low),
                             .upper = probe_bound(probe, range ? test->high.bytes : test->low.bytes, range, high)};
    BTreeBatch batch = {.tids = probe->tids, .n = 1};
    BTreeCursor *cursor = NULL;
    uint32_t count = 0;
    Status st = btree_cursor_open(probe->cx, probe->tree, &keys, &cursor);
    while (st == ST_OK && batch.n > 0 && count < *io_count) {
        batch.max = MIN(*io_count - count, PROBE_ENTRIES_MAX);
        st = btree_cursor_next(probe->cx, cursor, &batch);
        count += batch.n;
    }
    btree_cursor_close(cursor);
    *io_count = count;
    return st;
}

/* Lowers *io_count if fewer rows than that can pass the test. */
static Status count_rows(Probe *probe, const KeyTest *test, uint32_t *io_count)
{
    uint32_t sum = 0;
    if (*io_count == 0 || probe->steps_left == 0) {
        return ST_OK;
    }
    probe->steps_left--;
    if (test->kind == KEY_EQUAL || test->kind == KEY_BETWEEN) {
        return count_entries(probe, test, io_count);
    }
    for (const KeyTest *part = test->parts; test->kind == KEY_AND && part != NULL; part = part->next) {
        TRY(count_rows(probe, part, io_count));
    }
    for (const KeyTest *part = test->parts; test->kind == KEY_OR && part != NULL; part = part->next) {
        uint32_t count = *io_count - sum;
        TRY(count_rows(probe, part, &count));
        sum += count;
    }
    if (test->kind == KEY_OR || test->kind == KEY_NONE) {
        *io_count = sum;
    }
    return ST_OK;
}

/*
 * Records `cond`, which has many entries, as common if a good part of all rows satisfy it. Its first rows are then
 * found soonest by a scan that tests row after row. A sample tells that; without one, the entries are counted up to that part.
 */
static Status find_common(Scan *s, Probe *probe, const KeyTest *test, const Expr *cond)
{
    const uint32_t enough = (uint32_t)fmin(fmax(PROBE_ENTRIES_MAX, s->rows / COMMON_ROWS_FOR_A_MATCH), INT32_MAX);
    uint32_t count = enough;
    const bool are_put_off = s->p->samples->are_put_off;
    s->p->samples->are_put_off = false;
    const Sampled *sampled = sample_of(s->p, cond, s->rows);
    s->p->samples->are_put_off = are_put_off;
    probe->steps_left = PROBE_STEPS_MAX;
    TRY(sampled == NULL ? count_rows(probe, test, &count) : ST_OK);
    if (sampled != NULL ? sampled->holds * COMMON_ROWS_FOR_A_MATCH >= 1 : count == enough && probe->steps_left > 0) {
        const double estimate = s->rows * cost_selectivity(s->p, cond, s->rows);
        s->common = cond;
        s->common_factor = fmax(1, enough / fmax(1, estimate));
        s->rows_out = s->rows * cost_scaled(s->p, s->common_factor * cost_conditions(s->p, s->conds, s->rows));
        s->rows_out = fmax(1, s->rows_out);
    }
    return ST_OK;
}

Status scan_put_extern_parameter(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const ExprParam *params = arg;
    *out = e;
    if (e->kind != EXPR_PARAM || e->op != EXPR_PARAM_EXTERN) {
        return ST_OK;
    }
    const ExprParam *param = &params[e->u.number - 1];
    return expr_const(b, &e->type, param->is_null ? NULL : &param->value, -1, out);
}

/*
 * Counts, up to a limit, the entries of index `x` that match `cond`. Records the condition in `s` as rare or common,
 * and lowers s->rows_out for a rare one. Sets s->wants_params if the value is an unknown parameter.
 */
static Status probe_condition(Scan *s, const CatIndex *x, const Expr *cond, Found found)
{
    COUNT_PATH(plan_index_probed);
    const PlanStatistics *known = s->p->statistics;
    KeyTest *test = NULL;
    if ((found.value->facts & EXPR_HAS_PARAM) != 0 && known->params == NULL) {
        s->wants_params = true;
        return ST_OK;
    }
    if (known->params != NULL) {
        TRY(expr_rewrite(&s->p->b, found.value, scan_put_extern_parameter, (void *)(uintptr_t)known->params,
                         &found.value));
    }
    TRY(expr_fold(&s->p->b, known->facts, found.value, &found.value));
    TRY(test_of(s, x, &found, &test));
    if (test == NULL || !scan_may_probe(s)) {
        return ST_OK;
    }
    Probe probe = {s->p->b.cx, x->tree, (char)found.condition.column, .steps_left = PROBE_STEPS_MAX};
    const uint32_t limit = s->rare != NULL ? (uint32_t)s->rare_rows : PROBE_ENTRIES_MAX;
    uint32_t count = limit;
    TRY(count_rows(&probe, test, &count));
    if (count < limit) {
        s->common = NULL;
        s->rare = cond;
        s->rare_rows = count;
        s->rows_out = fmax(1, fmin(s->rows_out, count));
    }
    if (s->rare != NULL || s->common != NULL) {
        return ST_OK;
    }
    return estimate_contents(s->p, cond) * s->rows >= count ? ST_OK : find_common(s, &probe, test, cond);
}

/*
 * Statistics list only the frequent words, and only of some types. Under ORDER BY with LIMIT a guess would have the table read in
 * order until enough rows match, which for a rare word is all of it. Under LIMIT alone it would have all entries of a
 * frequent word collected for a few rows. So the entries are counted, up to a small number.
 */
Status scan_count_keys(Scan *s)
{
    const PlanStatistics *known = s->p->statistics;
    if (!scan_is_limited(s) || s->rows < plan_threshold(s->p, PROBE_TABLE_ROWS_MIN) || known == NULL ||
        known->facts == NULL) {
        return ST_OK;
    }
    for (uint32_t number = 0; number < s->relation->n_indexes; number++) {
        const CatIndex *x = &s->relation->indexes[number];
        bool usable = x->sections != NULL && scan_may_use(s->p, s->relation, x);
        Match m;
        TRY(usable ? scan_match_computed(s, number, &m, &usable) : ST_OK);
        for (uint32_t i = 0; usable && i < s->conds->n; i++) {
            Found found;
            TRY(find_condition(s, &m, s->conds->v[i], &found));
            if (found.value != NULL && !x->sections->classes[found.condition.column]->one_key) {
                TRY(probe_condition(s, x, s->conds->v[i], found));
            }
        }
    }
    return ST_OK;
}
