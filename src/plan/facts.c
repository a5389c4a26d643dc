/*
 * plan/facts.c: what ANALYZE found about a column's values, and what it says about comparisons with them.
 *
 * Key idea: the most common values are known one by one; of the others a histogram tells how many are less than something, and each is
 * taken to be as frequent as the rest. The formulas are PostgreSQL's (selfuncs.c, like_support.c there), so that both plan alike.
 */
#include "plan/facts.h"

#include <stdlib.h>

#include "base/rng.h"
#include "expr/fold.h"
#include "plan/estimate/estimate.h"
#include "plan/scan/members.h"
#include "plan/shard/split.h"
#include "types/numeric/numeric.h"
#include "types/place.h"
#include "plan/ctid/forms.h"

static const double distinct_default = 200;
enum { ELEMENTS_DEFAULT = 10, FUNCTION_ROWS_DEFAULT = 1000 };

/* ---- what is known of a column ---- */

static const CatStatistics *statistics_of(const Planner *p, const Expr *column, const CatRelation *r, int16_t attribute)
{
    KnownColumn *k = &p->known[column->u.column];
    const Hierarchy *h = p->planning_member ? NULL : hierarchy_of(p->plan->statement, r);
    if (attribute <= 0 || (r->stat_rows < 0 && h == NULL) || p->statistics == NULL || p->statistics->column == NULL) {
        return NULL;
    }
    if (!k->asked) {
        k->asked = true;
        k->statistics = h != NULL ? members_statistics(p, h, attribute)
                                  : p->statistics->column(p->statistics->arg, r, attribute);
        const SplitStatement *split = p->plan->statement->split;
        if ((split == NULL || !split->is_cut) && *p->failed == ST_OK) { /* as in plan_table_size */
            const ExprBuilder lasting = {p->cx, p->cx->arena, p->b.registry}; /* p->b's arena may be temporary */
            *p->failed = split_own_statistics(&lasting, r, attribute, p->statistics->group, &k->statistics);
        }
    }
    return k->statistics;
}

bool facts_is_unique(const CatRelation *r, int16_t attribute)
{
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const CatIndex *x = &r->indexes[i];
        if (x->unique && x->valid && x->predicate == NULL && x->n_keys == 1 && x->columns[0].attnum == attribute) {
            return true;
        }
    }
    return false;
}

static void view(const StrView *from, ArrayView *out)
{
    if (from->len > 0) {
        array_view(from, out);
    }
}

static double distinct_values(const Facts *f, const ValueType *t, double rows)
{
    if (f->unique) {
        return rows * (1 - f->nulls);
    }
    if (f->s != NULL && f->s->distinct != 0) {
        return f->s->distinct > 0 ? f->s->distinct : -(double)f->s->distinct * rows;
    }
    return t->oid == OID_BOOL ? 2 : fmin(rows, distinct_default);
}

const Expr *facts_as_varied(const Expr *e)
{
    enum { PROC_LOWER = 870, PROC_UPPER = 871 };
    while (e->nargs == 1 && (e->kind == EXPR_CALL || e->kind == EXPR_COLLATE)) {
        const Oid fn = e->kind == EXPR_CALL && e->u.call->call.fn != NULL ? e->u.call->call.fn->oid : 0;
        if (e->kind == EXPR_CALL && !e->u.call->relabel && e->op < EXPR_FORM_CAST_IMPLICIT && fn != PROC_LOWER &&
            fn != PROC_UPPER) {
            break;
        }
        e = e->args[0];
    }
    return e;
}

/* Of what is no column of a table; 0 = not known. */
static double computed_distinct(const Planner *p, const Expr *e, double rows)
{
    const Sampled *sampled = sample_of(p, e, rows);
    return sampled != NULL ? sampled->distinct : fmin(rows, facts_derived_distinct(p, e));
}

static bool compares_leakproof(Oid type)
{
    uint32_t first = 0;
    const uint32_t n = oper_by_name(STR_LIT("<"), &first);
    for (uint32_t i = 0; i < n; i++) {
        const OperRow *op = &oper_rows[oper_name_index[first + i]];
        if (op->left == type && op->right == type) {
            return (fn_by_oid(op->fn)->flags & FN_LEAKPROOF) != 0;
        }
    }
    return false;
}

static void view_values(const ValueType *t, Facts *io)
{
    if (io->s != NULL && (!io->is_hidden || compares_leakproof(opclass_type(t->oid)))) {
        view(&io->s->common, &io->common);
        view(&io->s->common_fractions, &io->fractions);
        view(&io->s->histogram, &io->histogram);
    }
}

/* Above a barrier even a leakproof comparison gets no values, because the expression itself is rarely leakproof. */
static Facts facts_of_indexed(const Planner *p, const Expr *e, const IndexedFacts *indexed)
{
    Facts f = {.s = indexed->statistics, .unique = indexed->is_unique, .is_hidden = indexed->is_hidden};
    double pages, rows;
    plan_table_size(p, indexed->scanned, &pages, &rows);
    f.nulls = f.s != NULL ? f.s->null_fraction : 0;
    f.distinct = fmax(1, distinct_values(&f, &e->type, rows));
    if (!f.is_hidden) {
        view_values(&e->type, &f);
    }
    return f;
}

Facts facts_of(const Planner *p, const Expr *e, double rows, bool values)
{
    IndexedFacts indexed;
    if (estimate_indexed(p, e, &indexed)) {
        return facts_of_indexed(p, e, &indexed);
    }
    if (facts_as_varied(e) != e) {
        return (Facts){.distinct = facts_of(p, facts_as_varied(e), rows, false).distinct};
    }
    Facts f = {0};
    int16_t attribute = 0;
    const CatRelation *r = cost_table(p, e, &attribute);
    if (r != NULL) {
        double pages;
        plan_table_size(p, r, &pages, &rows);
        f.unique = attribute_is_any_ctid(attribute) || facts_is_unique(r, attribute);
        f.s = f.unique && !values ? NULL : statistics_of(p, e, r, attribute);
    }
    const bool of_source = r == NULL && cost_base_rows(p, e) > 0;
    if (of_source) {
        rows = cost_base_rows(p, e);
        f.s = facts_of_source(p, e->u.column);
    }
    f.nulls = f.s != NULL ? f.s->null_fraction : 0;
    f.is_hidden = f.s != NULL && cost_is_hidden(p, e->u.column);
    view_values(&e->type, &f);
    const double computed = r == NULL && !of_source ? computed_distinct(p, e, rows) : 0;
    f.distinct = fmax(1, computed > 0 ? computed : distinct_values(&f, &e->type, rows));
    return f;
}

double cost_distinct(const Planner *p, const Expr *e, double rows)
{
    return facts_of(p, e, rows, false).distinct;
}

double cost_correlation(const Planner *p, ColumnId id)
{
    const Expr column = {.kind = EXPR_COLUMN, .u.column = id};
    int16_t attribute = 0;
    const CatRelation *r = cost_table(p, &column, &attribute);
    const CatStatistics *s = r != NULL ? statistics_of(p, &column, r, attribute) : NULL;
    return s != NULL && s->has_correlation ? (double)s->correlation : 0;
}

double facts_common_fraction(const Facts *f, uint32_t i)
{
    float x;
    ASSERT(i < f->fractions.n);
    memcpy(&x, f->fractions.values + (size_t)i * sizeof x, sizeof x); /* Each estimate adds up all of them. */
    return (double)x;
}

static double all_common(const Facts *f)
{
    double sum = 0;
    for (uint32_t i = 0; i < f->common.n; i++) {
        sum += facts_common_fraction(f, i);
    }
    return sum;
}

/* ---- values ---- */

static bool is_text(Oid oid)
{
    return oid == OID_TEXT || oid == OID_VARCHAR || oid == OID_BPCHAR || oid == OID_NAME;
}

/* A constant as the arrays of statistics have values of the column; between two of them when it is of another type. */
typedef struct Known {
    uint64_t value[2] VALUE_ALIGNED;
    TypePlace place;
    ValueType type;
} Known;

static bool known_as(const Planner *p, const ValueType *from, const void *v, Oid column, Known *out)
{
    const SessionFacts *facts = p->statistics->facts;
    out->type = value_type_of(column);
    out->place = PLACE_EQUAL;
    if (type_compare(&out->type) == NULL) {
        return false;
    }
    if (type_has_place(from->oid, column)) {
        const TimeZone *tz = facts != NULL ? facts->timezone : NULL;
        out->place = type_place(tz, from, v, column, SIDE_BOTH, out->value);
        return true;
    }
    memcpy(out->value, v, phys_bytes((PhysType)from->phys));
    return from->oid == column || from->oid == opclass_type(column) || (is_text(from->oid) && is_text(column));
}

static bool known_value(const Planner *p, const Expr *e, Oid column, Known *out)
{
    const ValueType plain = value_type_of(e->type.oid);
    const SessionFacts *facts = p->statistics->facts;
    if (facts != NULL && (e->facts & EXPR_HAS_STABLE) && expr_is_row_free(e) &&
        expr_fold(&p->b, facts, e, &e) != ST_OK) {
        return false;
    }
    return expr_is_const(e) && e->u.value != NULL && expr_rep(&p->b, e, &plain, &e) == ST_OK && expr_is_const(e) &&
           known_as(p, &plain, e->u.value, column, out);
}

/* The i-th value against the known one. */
static int compare(const ArrayView *a, uint32_t i, const Known *k)
{
    uint64_t value[2] VALUE_ALIGNED;
    if (k->place == PLACE_ABOVE_ALL) {
        return -1;
    }
    array_element(a, i, value);
    int c = type_cmp(&k->type, value, k->value);
    return c == 0 && k->place == PLACE_BELOW ? 1 : c;
}

/* ---- sets of values ---- */

enum { SET_MAX = 200 };

/* Values of one column, to be searched after set_sort. One between two values of the column equals none, and is left out. */
typedef struct KnownSet {
    Known values[SET_MAX]; /* numbered as they were added */
    const Known *sorted[SET_MAX];
    uint32_t n, n_sorted;
} KnownSet;

static int compare_known(const void *left, const void *right)
{
    const Known *a = *(const Known *const *)left, *b = *(const Known *const *)right;
    return type_cmp(&a->type, a->value, b->value);
}

static void set_sort(KnownSet *s)
{
    s->n_sorted = 0;
    for (uint32_t i = 0; i < s->n; i++) {
        if (s->values[i].place == PLACE_EQUAL) {
            s->sorted[s->n_sorted++] = &s->values[i];
        }
    }
    qsort(s->sorted, s->n_sorted, sizeof(const Known *), compare_known);
}

/* The number of a value that equals element i of the array; s->n = none. */
static uint32_t set_find(const KnownSet *s, const ArrayView *a, uint32_t i)
{
    if (s->n_sorted == 0) {
        return s->n;
    }
    Known sought = {.type = s->sorted[0]->type};
    const Known *key = &sought;
    array_element(a, i, sought.value);
    const Known *const *found = bsearch(&key, s->sorted, s->n_sorted, sizeof(const Known *), compare_known);
    return found != NULL ? (uint32_t)(*found - s->values) : s->n;
}

/* The set of up to SET_MAX elements from `first` on, without NULLs. False: they cannot be compared with the column. */
static bool set_of_list(const Planner *p, const ArrayView *list, uint32_t first, Oid column, KnownSet *out)
{
    const ValueType type = value_type_of(list->elem);
    out->n = 0;
    for (uint32_t i = first; i < list->n && i - first < SET_MAX; i++) {
        uint64_t value[2] VALUE_ALIGNED;
        if (array_is_null(list, i)) {
            continue;
        }
        array_element(list, i, value);
        if (!known_as(p, &type, value, column, &out->values[out->n++])) {
            return false;
        }
    }
    set_sort(out);
    return true;
}

/* ---- estimates that are asked for again ---- */

/*
 * Returns the place for the estimate of a comparison, whose part is negative unless it is known. Each index, each
 * partition and each order of joins asks again. `spare` serves a guard, which has no cache.
 */
static KeptComparison *find_comparison(const Planner *p, const Facts *f, ExprBoundKind kind, const Expr *value,
                                       KeptComparison *spare)
{
    const uint64_t shape = (uint64_t)value->hash << 32 ^ (uint64_t)kind << 28 ^ f->common.n << 14 ^ f->histogram.n;
    const uint64_t hash = mix64(mix64(shape) ^ mix64((uintptr_t)f->s + (uint64_t)f->distinct)) | 1;
    KeptComparison *kept = p->samples != NULL ? &p->samples->comparisons[(hash >> 1) % COMPARISONS_KEPT] : spare;
    if (kept == spare || kept->hash != hash) {
        *kept = (KeptComparison){hash, -1};
    }
    return kept;
}

/* ---- = ---- */

/* One of the values that are not common, each taken to be as frequent as the others. */
static double uncommon(const Facts *f)
{
    double s = facts_fraction(1 - all_common(f) - f->nulls) / fmax(1, f->distinct - f->common.n);
    return f->common.n > 0 ? fmin(s, facts_common_fraction(f, f->common.n - 1)) : s;
}

static double equal_to_known(const Facts *f, const Known *k)
{
    for (uint32_t i = 0; i < f->common.n; i++) {
        if (compare(&f->common, i, k) == 0) {
            return facts_common_fraction(f, i);
        }
    }
    return uncommon(f);
}

static double equal_to_something(const Facts *f)
{
    double s = (1 - f->nulls) / f->distinct;
    return f->common.n > 0 ? fmin(s, facts_common_fraction(f, 0)) : s;
}

double facts_equality(const Planner *p, const Facts *f, const Expr *column, const Expr *value)
{
    Known k;
    if (expr_is_null_const(value)) {
        return 0;
    }
    if (f->s == NULL) {
        return equal_to_something(f);
    }
    KeptComparison spare, *kept = find_comparison(p, f, EXPR_BOUND_EQ, value, &spare);
    if (kept->part < 0) {
        kept->part = known_value(p, value, column->type.oid, &k) ? equal_to_known(f, &k) : equal_to_something(f);
    }
    return kept->part;
}

uint32_t facts_elements(const Expr *array, ArrayView *out)
{
    *out = (ArrayView){0};
    if (expr_is_const(array) && array->u.value != NULL) {
        array_view(&array->u.value->str, out);
        return out->n;
    }
    return array->kind == EXPR_ARRAY ? array->nargs : ELEMENTS_DEFAULT;
}

/* The rows of a function are a guess of the catalog, which is far too high for a list of keys. */
static double list_rows(const Physical *root)
{
    const Physical *n = root;
    while (n->left != NULL && n->right == NULL && n->kind != PHYSICAL_SET_PROJECT) {
        n = n->left;
    }
    const bool is_function = n->kind == PHYSICAL_FUNCTION_SCAN || n->kind == PHYSICAL_SET_PROJECT;
    const FnRow *fn = is_function && n->u.functions.n > 0 ? n->u.functions.v[0].fn.fn : NULL;
    const bool is_guess = fn != NULL && (fn->flags & FN_USER) && fn->rows == FUNCTION_ROWS_DEFAULT;
    return is_guess ? root->cost.rows * ELEMENTS_DEFAULT / FUNCTION_ROWS_DEFAULT : root->cost.rows;
}

double facts_length(const Planner *p, const Expr *array)
{
    const PhysicalSubplan *s = array->kind == EXPR_SUBPLAN ? &p->subplans.v[array->u.number] : NULL;
    ArrayView a;
    return fmax(1, s != NULL && s->kind == EXPR_SUBLINK_ARRAY ? list_rows(s->root) : facts_elements(array, &a));
}

/* The elements are taken to be different. Of a long list the first ones speak for all. */
static double equal_to_any(const Planner *p, const Facts *f, Oid column, const ArrayView *list)
{
    const uint32_t looked_at = list->n < SET_MAX ? list->n : SET_MAX;
    KnownSet set;
    double others = 0, sum = 0;
    for (uint32_t i = 0; i < looked_at; i++) {
        others += !array_is_null(list, i);
    }
    const bool is_compared = f->common.n > 0 && set_of_list(p, list, 0, column, &set);
    for (uint32_t i = 0; is_compared && i < f->common.n && others > 0; i++) {
        if (set_find(&set, &f->common, i) < set.n) {
            sum += facts_common_fraction(f, i);
            others--;
        }
    }
    sum += others * (is_compared ? uncommon(f) : equal_to_something(f));
    return facts_fraction(sum * list->n / looked_at);
}

/* Each index and each order of joins asks again, so the column remembers the answer. */
double facts_membership(const Planner *p, const Facts *f, const Expr *column, const Expr *array)
{
    ArrayView list;
    const uint32_t n = facts_elements(array, &list);
    if (list.n == 0) {
        return facts_fraction((expr_is_const(array) ? n : floor(facts_length(p, array))) * equal_to_something(f));
    }
    if (f->common.n == 0 || column->kind != EXPR_COLUMN || p->known == NULL) { /* a guard has no columns */
        return equal_to_any(p, f, column->type.oid, &list);
    }
    KnownColumn *known = &p->known[column->u.column];
    const uint64_t hash = mix64(mix64(array->hash) ^ (uintptr_t)f->s) | 1;
    if (known->list_hash != hash) {
        known->list_part = equal_to_any(p, f, column->type.oid, &list);
        known->list_hash = hash;
    }
    return known->list_part;
}

/* ---- values one by one ---- */

static bool satisfies(ExprBoundKind kind, int order)
{
    switch (kind) {
    case EXPR_BOUND_LT: return order < 0;
    case EXPR_BOUND_LE: return order <= 0;
    case EXPR_BOUND_GE: return order >= 0;
    case EXPR_BOUND_GT: return order > 0;
    default: return order == 0;
    }
}

/* Sets hits[i] where values[i] satisfies the comparison with `value`. */
static bool mark(const Planner *p, const ExprBound *b, const Expr *value, const ArrayView *values, bool *hits)
{
    Known k;
    if (expr_is_null_const(value)) {
        return true;
    }
    if (!known_value(p, value, b->column->type.oid, &k)) {
        return false;
    }
    for (uint32_t i = 0; i < values->n; i++) {
        hits[i] |= !array_is_null(values, i) && satisfies(b->kind, compare(values, i, &k));
    }
    return true;
}

bool facts_filter(const Planner *p, const ExprBound *b, const ArrayView *values, bool *passes)
{
    enum { COMPARISONS_MAX = 100000 };
    ArrayView list = {0};
    bool *hits = values->elem == b->column->type.oid ? ARENA_ARRAY(p->b.arena, bool, values->n) : NULL;
    if (hits == NULL) {
        return false;
    }
    for (uint32_t i = 0; i < values->n; i++) {
        hits[i] = b->value == NULL && array_is_null(values, i) == (b->kind == EXPR_BOUND_NULL);
    }
    bool known = b->kind == EXPR_BOUND_IN ? (uint64_t)facts_elements(b->value, &list) * values->n <= COMPARISONS_MAX
                                          : b->value == NULL || mark(p, b, b->value, values, hits);
    for (uint32_t first = 0; known && first < list.n; first += SET_MAX) {
        KnownSet set;
        known = set_of_list(p, &list, first, values->elem, &set);
        for (uint32_t i = 0; known && i < values->n; i++) {
            hits[i] |= !array_is_null(values, i) && set_find(&set, values, i) < set.n;
        }
    }
    for (uint32_t i = 0; i < values->n; i++) {
        passes[i] &= hits[i];
    }
    return known;
}

/* ---- joins ---- */

enum { JOIN_COMMON = SET_MAX / 2 }; /* most common values that are compared with each other */

/* One side of a join: the part of its rows with common values that the other side's common ones lack, and with all other values. */
typedef struct JoinSide {
    double unmatched, others;
    double distinct;
    uint32_t n;
} JoinSide;

static JoinSide side_of(const Facts *f)
{
    JoinSide s = {.distinct = f->distinct, .n = f->common.n < JOIN_COMMON ? f->common.n : JOIN_COMMON};
    for (uint32_t i = 0; i < s.n; i++) {
        s.unmatched += facts_common_fraction(f, i);
    }
    s.others = facts_fraction(1 - f->nulls - s.unmatched);
    return s;
}

/* What rows of `a` find in `b`, beside the common values of both. */
static double beyond_common(const JoinSide *a, const JoinSide *b, uint32_t matches)
{
    double s = b->distinct > b->n ? a->unmatched * b->others / (b->distinct - b->n) : 0;
    return s + (b->distinct > matches ? a->others * (b->others + b->unmatched) / (b->distinct - matches) : 0);
}

static double join_common(const Planner *p, const Facts *left, const Facts *right, double otherwise)
{
    KnownSet set;
    bool taken[JOIN_COMMON] = {false};
    JoinSide a = side_of(left);
    JoinSide b = side_of(right);
    const ValueType type = value_type_of(right->common.elem);
    double both = 0;
    uint32_t matches = 0;
    for (uint32_t k = 0; k < b.n; k++) {
        uint64_t v[2] VALUE_ALIGNED;
        array_element(&right->common, k, v);
        if (!known_as(p, &type, v, left->common.elem, &set.values[k])) {
            return otherwise;
        }
    }
    set.n = b.n;
    set_sort(&set);
    for (uint32_t i = 0; i < a.n; i++) {
        const uint32_t k = set_find(&set, &left->common, i);
        if (k < b.n && !taken[k]) {
            taken[k] = true;
            both += facts_common_fraction(left, i) * facts_common_fraction(right, k);
            a.unmatched -= facts_common_fraction(left, i);
            b.unmatched -= facts_common_fraction(right, k);
            matches++;
        }
    }
    return both + fmin(beyond_common(&a, &b, matches), beyond_common(&b, &a, matches));
}

double cost_join_equality(const Planner *p, const Expr *left, double left_rows, const Expr *right, double right_rows)
{
    Facts a = facts_of(p, left, left_rows, false);
    Facts b = facts_of(p, right, right_rows, false);
    double s = (1 - a.nulls) * (1 - b.nulls) / fmax(a.distinct, b.distinct);
    return a.common.n > 0 && b.common.n > 0 ? join_common(p, &a, &b, s) : s;
}

/* ---- < and > ---- */

bool facts_as_number(const ValueType *t, const void *v, double *out)
{
    Num n;
    uint32_t scratch[64];
    switch (t->phys) {
    case P_I16: *out = *(const int16_t *)v; return true;
    case P_I32: *out = *(const int32_t *)v; return true;
    case P_I64: *out = (double)*(const int64_t *)v; return true;
    case P_F32: *out = (double)*(const float *)v; return true;
    case P_F64: *out = *(const double *)v; return true;
    default: break;
    }
    if (t->oid != OID_NUMERIC) {
        return false;
    }
    num_peek(v, &n, scratch, ARRAY_LEN(scratch));
    *out = num_to_f64(&n);
    return true;
}

typedef struct Letters {
    int low, high;
} Letters;

static void widen(Letters *l, int first, int last)
{
    if (l->low <= last && l->high >= first) {
        l->low = l->low < first ? l->low : first;
        l->high = l->high > last ? l->high : last;
    }
}

/* The letters that texts between these two are made of. */
static Letters letters_of(Str a, Str b)
{
    Letters l = {255, 0};
    for (size_t i = 0; i < a.len + b.len; i++) {
        int c = (unsigned char)(i < a.len ? a.p[i] : b.p[i - a.len]);
        l.low = c < l.low ? c : l.low;
        l.high = c > l.high ? c : l.high;
    }
    widen(&l, 'A', 'Z');
    widen(&l, 'a', 'z');
    widen(&l, '0', '9');
    return l.high - l.low < 9 ? (Letters){' ', 127} : l;
}

/* The text as digits after a point. */
static double text_number(Str s, Letters l)
{
    double base = l.high - l.low + 1;
    double unit = 1;
    double sum = 0;
    for (size_t i = 0; i < s.len && i < 12; i++) {
        int c = (unsigned char)s.p[i];
        c = c < l.low ? l.low - 1 : c > l.high ? l.high + 1 : c;
        unit /= base;
        sum += (c - l.low) * unit;
    }
    return sum;
}

static bool texts_as_numbers(const ValueType *t, const void *const values[3], double out[3])
{
    Str s[3];
    if (t->phys != P_STR || type_element(t->oid) != 0) {
        return false;
    }
    for (int i = 0; i < 3; i++) {
        s[i] = strview_str(values[i]);
    }
    Letters l = letters_of(s[0], s[1]);
    size_t same = 0; /* letters at the beginning say nothing */
    while (same < s[0].len && same < s[1].len && same < s[2].len && s[0].p[same] == s[1].p[same] &&
           s[0].p[same] == s[2].p[same]) {
        same++;
    }
    for (int i = 0; i < 3; i++) {
        out[i] = text_number((Str){s[i].p + same, s[i].len - same}, l);
    }
    return true;
}

/* Where v lies between two bounds of a histogram, 0 .. 1. */
static double between(const ValueType *t, const void *low, const void *high, const void *v)
{
    const void *const all[] = {low, high, v};
    double x[3];
    bool known = facts_as_number(t, low, &x[0]) && facts_as_number(t, high, &x[1]) && facts_as_number(t, v, &x[2]);
    if (!known && !texts_as_numbers(t, all, x)) {
        return 0.5;
    }
    double part = (x[2] - x[0]) / (x[1] - x[0]);
    return x[1] <= x[0] || isnan(part) ? 0.5 : facts_fraction(part);
}

/* Of the values in the histogram those less than k, or, `equal`, not greater. */
static double histogram_below(const Facts *f, const Known *k, bool equal)
{
    const uint32_t n = f->histogram.n;
    uint32_t low = 0;
    uint32_t high = n;
    uint64_t bounds[2][2] VALUE_ALIGNED;
    while (low < high) {
        uint32_t mid = (low + high) / 2;
        int c = compare(&f->histogram, mid, k);
        if (c < 0 || (c == 0 && equal)) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    double others = f->distinct - f->common.n;
    double one = others > 1 ? 1 / others : 0;
    double below = low == 0 ? 0 : 1;
    if (low > 0 && low < n) {
        array_element(&f->histogram, low - 1, bounds[0]);
        array_element(&f->histogram, low, bounds[1]);
        double part = between(&k->type, bounds[0], bounds[1], k->value);
        below = (low - 1 + part) / (n - 1);
        below += low == 1 ? one * (1 - part) : 0; /* the least value itself */
        below -= equal ? 0 : one;
    }
    double least = 0.01 / (n - 1); /* values outside of what was seen may have come since */
    return fmin(fmax(below, least), 1 - least);
}

static double beyond_value(const Planner *p, const Facts *f, const Expr *column, const Expr *value, bool greater,
                           bool equal)
{
    Known k;
    double sum = 0;
    if (!known_value(p, value, column->type.oid, &k)) {
        return SELECTIVITY_INEQUALITY;
    }
    for (uint32_t i = 0; i < f->common.n; i++) {
        int c = compare(&f->common, i, &k);
        sum += (greater ? c > 0 : c < 0) || (c == 0 && equal) ? facts_common_fraction(f, i) : 0;
    }
    double part = f->histogram.n < 2 ? 0.5 : histogram_below(f, &k, greater != equal);
    return facts_fraction(sum + facts_fraction(1 - f->nulls - all_common(f)) *
                                    (greater && f->histogram.n >= 2 ? 1 - part : part));
}

double facts_inequality(const Planner *p, const Facts *f, const Expr *column, const Expr *value, bool greater,
                        bool equal)
{
    static const ExprBoundKind kinds[2][2] = {{EXPR_BOUND_LT, EXPR_BOUND_LE}, {EXPR_BOUND_GT, EXPR_BOUND_GE}};
    if (expr_is_null_const(value)) {
        return 0;
    }
    if (f->s == NULL || (f->is_hidden && f->common.n + f->histogram.n == 0)) {
        return SELECTIVITY_INEQUALITY;
    }
    KeptComparison spare, *kept = find_comparison(p, f, kinds[greater][equal], value, &spare);
    if (kept->part < 0) {
        kept->part = beyond_value(p, f, column, value, greater, equal);
    }
    return kept->part;
}

static void widen_range(const ArrayView *values, uint32_t i, bool is_first, Known ends[2])
{
    for (int end = 0; end < 2; end++) {
        if (is_first || (compare(values, i, &ends[end]) > 0) == end) {
            ends[end] = (Known){.type = value_type_of(values->elem), .place = PLACE_EQUAL};
            array_element(values, i, ends[end].value);
        }
    }
}

double facts_overlap(const Planner *p, const Expr *key, const Expr *other)
{
    const Facts keys = facts_of(p, key, 1, true), used = facts_of(p, other, 1, true);
    const uint32_t n = used.histogram.n;
    Known ends[2];
    if (keys.histogram.n < 2 || key->type.oid != other->type.oid || n + used.common.n == 0) {
        return 1;
    }
    const ArrayView *first = n > 0 ? &used.histogram : &used.common;
    widen_range(first, 0, true, ends);
    widen_range(first, first->n - 1, false, ends);
    for (uint32_t i = 0; i < used.common.n; i++) {
        widen_range(&used.common, i, false, ends);
    }
    return facts_fraction(histogram_below(&keys, &ends[1], true) - histogram_below(&keys, &ends[0], false));
}

/* ---- LIKE ---- */

/* What wildcards and letters after the fixed beginning leave over (like_selectivity). */
static double pattern_rest(Str pattern, size_t at)
{
    double s = 1;
    while (at < pattern.len && (pattern.p[at] == '%' || pattern.p[at] == '_')) {
        at++;
    }
    for (; at < pattern.len && s > 1e-9; at++) {
        s *= pattern.p[at] == '%' ? 5 : pattern.p[at] == '_' ? 0.9 : 0.2;
        at += pattern.p[at] == '\\';
    }
    return fmin(s, 1);
}

static Str pattern_prefix(Str pattern)
{
    size_t n = 0;
    while (n < pattern.len && pattern.p[n] != '%' && pattern.p[n] != '_' && pattern.p[n] != '\\') {
        n++;
    }
    return (Str){pattern.p, n};
}

/* Values that begin with the text: those from it to the text with a greater last letter. */
static double prefix_fraction(const Planner *p, const Facts *f, Str prefix)
{
    char *next = prefix.len > 0 ? arena_strndup(p->b.arena, prefix.p, prefix.len) : NULL;
    Known k;
    StrView v;
    if (next == NULL && prefix.len > 0) {
        *p->failed = plan_nomem(p);
    }
    if (next == NULL || f->histogram.n < 2) {
        return 1;
    }
    k = (Known){.type = value_type_of(f->histogram.elem)};
    v = strview_make(prefix.p, (uint32_t)prefix.len);
    memcpy(k.value, &v, sizeof v);
    double low = histogram_below(f, &k, false);
    next[prefix.len - 1]++;
    v = strview_make(next, (uint32_t)prefix.len);
    memcpy(k.value, &v, sizeof v);
    double others = f->distinct - f->common.n;
    return fmax(histogram_below(f, &k, false) - low, others > 1 ? 1 / others : 0);
}

double facts_similarity(const Planner *p, const Facts *f, Str pattern)
{
    HeapLike like;
    uint32_t matching = 0;
    double sum = 0;
    const uint32_t n = f->histogram.n;
    const bool strings =
        (f->common.n == 0 || f->common.elem_phys == P_STR) && (n == 0 || f->histogram.elem_phys == P_STR);
    if (f->common.n + n == 0 || !strings || f->is_hidden) {
        return SELECTIVITY_MATCH;
    }
    Status st = heap_like_compile(p->cx, p->b.arena, pattern, '\\', &like);
    if (st != ST_OK) {
        if (st == ST_OUT_OF_MEMORY) {
            *p->failed = st;
        } else { /* a wrong pattern is an error only when it is used */
            err_clear(p->cx->err);
        }
        return SELECTIVITY_MATCH;
    }
    for (uint32_t i = 0; i < f->common.n; i++) {
        StrView v;
        array_element(&f->common, i, &v);
        sum += heap_like_match(&like, strview_ptr(&v), v.len) ? facts_common_fraction(f, i) : 0;
    }
    for (uint32_t i = 1; i + 1 < n; i++) { /* the ends are special */
        StrView v;
        array_element(&f->histogram, i, &v);
        matching += heap_like_match(&like, strview_ptr(&v), v.len);
    }
    Str prefix = pattern_prefix(pattern);
    double part = prefix_fraction(p, f, prefix) * pattern_rest(pattern, prefix.len);
    if (n >= 10) { /* the more bounds there are, the more they say */
        double weight = fmin(1, n / 100.0);
        part = weight * matching / (n - 2) + (1 - weight) * part;
    }
    return facts_fraction(sum + facts_fraction(1 - f->nulls - all_common(f)) * fmin(fmax(part, 0.0001), 0.9999));
}
