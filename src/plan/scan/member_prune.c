/*
 * plan/scan/member_prune.c: which partitions can have rows for which the pruning steps are true.
 *
 * A set of partitions is a bitmap. The terms of one step give an interval of keys [low, high), or single keys, which
 * binary searches find among the bounds (catalog/partition/partition.h has the form of keys).
 */
#include "base/try.h"
#include "expr/fold.h"
#include "os/thread.h"
#include "plan/scan/member_scan.h"
#include "plan/scan/members.h"
#include "plan/scan/scan.h"
#include "types/array/array.h"
#include "types/place.h"
#include "types/portable_hash.h"

/* So many combinations of list elements are tried for a key of several columns; beyond that lists prune nothing. */
enum { COMBINATIONS_MAX = 10000 };

typedef struct Pruning {
    Ctx *cx;
    const PhysicalMembers *m;
    const PruneValue *values;
    const SessionFacts *facts;
    bool covers_runs; /* it keeps all that a search with more known values could keep */
    StrBuf scratch;
    uint32_t *members;
    uint32_t n_members;
} Pruning;

/* One step at one partitioned table. */
typedef struct Search {
    Pruning *x;
    const CatPartitioning *p;
    const PruneStep *step;
    uint64_t *set;
} Search;

static size_t set_words(const CatPartitioning *p)
{
    return (p->n_partitions + 63u) / 64u;
}

static void keep(Search *s, uint32_t partition)
{
    if (partition != PARTITION_NONE) {
        s->set[partition / 64] |= UINT64_C(1) << (partition % 64);
    }
}

static Status keep_all(Search *s)
{
    memset(s->set, 0xff, set_words(s->p) * sizeof *s->set);
    return ST_OK;
}

/* ---- values as keys ---- */

/* A value among those of a key column. */
typedef struct Placed {
    ValueType type;
    ExprValue value;
    TypePlace place;
} Placed;

static const ValueType *key_type(const Search *s, const PruneTerm *t)
{
    return &s->p->key.columns[t->key].type;
}

static bool is_loose(const Search *s, const PruneTerm *t)
{
    return type_place_is_loose(s->x->m->values.exprs[t->value]->type.oid, key_type(s, t)->oid);
}

static bool needs_zone(const Search *s, const PruneTerm *t)
{
    const Oid type = s->x->m->values.exprs[t->value]->type.oid;
    return type_place_needs_zone(t->kind == EXPR_BOUND_IN ? type_element(type) : type, key_type(s, t)->oid);
}

static bool is_null_test(const PruneTerm *t)
{
    return t->kind == EXPR_BOUND_NULL || t->kind == EXPR_BOUND_NOT_NULL;
}

static bool is_usable(const Search *s, const PruneTerm *t)
{
    return is_null_test(t) || (s->x->values[t->value].known && (s->x->facts != NULL || !needs_zone(s, t)));
}

static Placed place(const Search *s, const PruneTerm *t, const ValueType *from, const ExprValue *value, TypeSide side)
{
    const ValueType *to = key_type(s, t);
    Placed placed = {*from, *value, PLACE_EQUAL};
    if (from->oid != to->oid && type_has_place(from->oid, to->oid)) {
        placed.type = *to;
        placed.place =
            type_place(s->x->facts != NULL ? s->x->facts->timezone : NULL, from, value, to->oid, side, &placed.value);
    }
    placed.type.collation = to->collation;
    placed.type.collator = to->collator;
    return placed;
}

/* Builds a partition key from `prefix`, then `value` unless it is NULL, then the byte `last` unless it is negative. */
static Status make_key(Search *s, Str prefix, const Placed *value, int last, Str *out)
{
    StrBuf *key = &s->x->scratch;
    strbuf_reset(key);
    strbuf_append(key, prefix.p, prefix.len);
    if (value != NULL) {
        strbuf_putc(key, BOUND_VALUE);
        type_key(&value->type, &value->value, key);
    }
    if (last >= 0) {
        strbuf_putc(key, (char)last);
    }
    *out = (Str){key->failed ? NULL : arena_copy(s->x->cx->arena, key->p, key->len), key->len};
    return out->p != NULL ? ST_OK : ctx_nomem(s->x->cx, key->len);
}

/* ---- intervals ---- */

static void keep_ranges(Search *s, Str low, Str high)
{
    const CatPartitioning *p = s->p;
    Str covered = low;
    bool has_gap = false;
    for (uint32_t i = partition_range_above(p, low); i < p->n_bounded && str_cmp(p->partitions[i].lower, high) < 0;
         i++) {
        keep(s, i);
        has_gap |= str_cmp(p->partitions[i].lower, covered) > 0;
        covered = p->partitions[i].upper;
    }
    if (has_gap || str_cmp(covered, high) < 0) {
        keep(s, p->fallback);
    }
}

static void keep_listed(Search *s, Str low, Str high, bool is_point)
{
    const CatPartitioning *p = s->p;
    bool any = false;
    for (uint32_t i = partition_listed_from(p, low); i < p->n_listed && str_cmp(p->listed[i].key, high) < 0; i++) {
        keep(s, p->listed[i].partition);
        any = true;
    }
    if (!any || !is_point) {
        keep(s, p->fallback);
    }
}

typedef struct KeyInterval {
    Str low, high;
    bool empty;
} KeyInterval;

static Status narrow(Search *s, const PruneTerm *t, Str prefix, KeyInterval *io)
{
    const bool is_lower = t->kind == EXPR_BOUND_GE || t->kind == EXPR_BOUND_GT;
    const Placed v = place(s, t, &s->x->m->values.exprs[t->value]->type, &s->x->values[t->value].value,
                           is_lower ? SIDE_LOWER : SIDE_UPPER);
    const bool loose = is_loose(s, t);
    Str key;
    if (v.place == PLACE_ABOVE_ALL) {
        io->empty |= is_lower && !loose;
        return ST_OK;
    }
    const bool behind =
        loose ? !is_lower : v.place == PLACE_EQUAL && (t->kind == EXPR_BOUND_GT || t->kind == EXPR_BOUND_LE);
    const int at = is_lower && s->p->strategy == PARTITION_RANGE ? BOUND_VALUE : -1; /* passes (value, MINVALUE) */
    TRY(make_key(s, prefix, &v, behind ? BOUND_MAXVALUE : at, &key));
    if (is_lower ? str_cmp(key, io->low) > 0 : str_cmp(key, io->high) < 0) {
        *(is_lower ? &io->low : &io->high) = key;
    }
    return ST_OK;
}

/*
 * Keeps the partitions whose first `column` key columns can equal `prefix`, and whose next can pass the inequalities.
 */
static Status keep_interval(Search *s, uint32_t column, Str prefix)
{
    const bool is_point = column == s->p->key.n_keys;
    KeyInterval in = {0};
    TRY(make_key(s, prefix, NULL, is_point ? -1 : BOUND_VALUE, &in.low));
    TRY(make_key(s, prefix, NULL, BOUND_MAXVALUE, &in.high));
    for (const PruneTerm *t = s->step->terms; t < s->step->terms + s->step->n_terms; t++) {
        const bool is_inequality = t->kind <= EXPR_BOUND_GT && t->kind != EXPR_BOUND_EQ;
        TRY(t->key == column && is_inequality && is_usable(s, t) ? narrow(s, t, prefix, &in) : ST_OK);
    }
    if (in.empty || str_cmp(in.low, in.high) >= 0) {
        return ST_OK;
    }
    if (s->p->strategy == PARTITION_RANGE) {
        keep_ranges(s, in.low, in.high);
    } else {
        keep_listed(s, in.low, in.high, is_point);
    }
    return ST_OK;
}

/* ---- equalities ---- */

static const PruneTerm *find_term(const Search *s, uint32_t column, ExprBoundKind kind)
{
    for (const PruneTerm *t = s->step->terms; t < s->step->terms + s->step->n_terms; t++) {
        if (t->key == column && t->kind == kind && (is_usable(s, t) || s->x->covers_runs)) {
            return t;
        }
    }
    return NULL;
}

/* What the key columns before the current one are known to be. */
typedef struct Prefix {
    Str key;
    uint64_t hash;
    uint64_t combinations;
} Prefix;

static Status descend(Search *s, uint32_t column, Prefix prefix);

static Status descend_with(Search *s, const PruneTerm *t, const ValueType *type, const ExprValue *value, Prefix prefix)
{
    const Placed v = place(s, t, type, value, SIDE_BOTH);
    const ArenaMark mark = arena_mark(s->x->cx->arena);
    if (v.place != PLACE_EQUAL) {
        return ST_OK;
    }
    TRY(s->p->strategy == PARTITION_HASH ? portable_hash_add(s->x->cx, &v.type, &v.value, &prefix.hash)
                                         : make_key(s, prefix.key, &v, -1, &prefix.key));
    TRY(descend(s, t->key + 1, prefix));
    arena_rewind(s->x->cx->arena, mark);
    return ST_OK;
}

static Status descend_with_each(Search *s, const PruneTerm *t, const ArrayView *list, Prefix prefix)
{
    const ValueType type = value_type_of(type_element(s->x->m->values.exprs[t->value]->type.oid));
    prefix.combinations *= list->n;
    for (uint32_t i = 0; i < list->n; i++) {
        ExprValue value = {0};
        if (!array_is_null(list, i)) {
            array_element(list, i, &value);
            TRY(ctx_poll(s->x->cx));
            TRY(descend_with(s, t, &type, &value, prefix));
        }
    }
    return ST_OK;
}

/*
 * Keeps the partitions that the terms on key `column` and the following ones allow. `prefix` has the values chosen for
 * the earlier columns.
 */
static Status descend(Search *s, uint32_t column, Prefix prefix)
{
    const bool hashes = s->p->strategy == PARTITION_HASH;
    const PruneTerm *t = find_term(s, column, EXPR_BOUND_EQ);
    if (t == NULL) {
        t = find_term(s, column, EXPR_BOUND_IN);
    }
    if (t != NULL && !is_usable(s, t)) { /* a run will follow this term alone */
        return keep_all(s);
    }
    if (t != NULL && t->kind == EXPR_BOUND_EQ) {
        return descend_with(s, t, &s->x->m->values.exprs[t->value]->type, &s->x->values[t->value].value, prefix);
    }
    if (t != NULL) {
        ArrayView list;
        array_view(&s->x->values[t->value].value.str, &list);
        if (prefix.combinations == 1 || prefix.combinations * list.n <= COMBINATIONS_MAX) {
            return descend_with_each(s, t, &list, prefix);
        }
    }
    if (!hashes) {
        return keep_interval(s, column, prefix.key);
    }
    if (column == s->p->key.n_keys) {
        keep(s, partition_of_hash(s->p, prefix.hash));
        return ST_OK;
    }
    return find_term(s, column, EXPR_BOUND_NULL) != NULL ? descend(s, column + 1, prefix) : keep_all(s);
}

/* ---- steps ---- */

static Status apply_terms(Search *s)
{
    const CatPartitioning *p = s->p;
    uint64_t not_null = 0, null = 0;
    for (const PruneTerm *t = s->step->terms; t < s->step->terms + s->step->n_terms; t++) {
        if (!is_null_test(t) && s->x->values[t->value].known && s->x->values[t->value].is_null) {
            return ST_OK;
        }
        *(t->kind == EXPR_BOUND_NULL ? &null : &not_null) |= UINT64_C(1) << t->key;
    }
    if (s->step->n_terms == 0) {
        return keep_all(s);
    }
    if (p->strategy != PARTITION_HASH && not_null != (UINT64_C(1) << p->key.n_keys) - 1) {
        keep(s, p->takes_null != PARTITION_NONE ? p->takes_null : p->fallback);
    }
    const Prefix none = {.key = STR_LIT(""), .combinations = 1};
    return p->strategy != PARTITION_HASH && null != 0 ? ST_OK : descend(s, 0, none);
}

static Status new_set(Pruning *x, const CatPartitioning *p, uint64_t **out)
{
    *out = ARENA_ARRAY(x->cx->arena, uint64_t, set_words(p));
    return *out != NULL ? ST_OK : ctx_nomem(x->cx, set_words(p) * sizeof **out);
}

/* Sets the flag of `value` in `io_excluded`, which has one for each listed value of the table. */
static Status exclude_value(Search *s, const PruneTerm *t, const ValueType *type, const ExprValue *value,
                            bool *io_excluded)
{
    const Placed v = place(s, t, type, value, SIDE_BOTH);
    Str key;
    if (v.place != PLACE_EQUAL) {
        return ST_OK;
    }
    TRY(make_key(s, STR_LIT(""), &v, -1, &key));
    ASSERT(key.p != NULL);
    const uint32_t at = partition_listed_from(s->p, key);
    if (at < s->p->n_listed && str_eq(s->p->listed[at].key, key)) {
        io_excluded[at] = true;
    }
    return ctx_poll(s->x->cx);
}

/* Excludes the listed values of a false equality or list. A NULL key passes only the comparison with an empty list. */
static Status exclude_term(Search *s, const PruneTerm *t, bool *io_excluded, bool *io_keeps_null)
{
    const PruneValue *given = &s->x->values[t->value];
    const ValueType *type = &s->x->m->values.exprs[t->value]->type;
    ArrayView list;
    if (!is_usable(s, t) || given->is_null) {
        return ST_OK;
    }
    if (t->kind == EXPR_BOUND_EQ) {
        *io_keeps_null = false;
        return exclude_value(s, t, type, &given->value, io_excluded);
    }
    const ValueType element = value_type_of(type_element(type->oid));
    array_view(&given->value.str, &list);
    *io_keeps_null &= list.n == 0;
    for (uint32_t i = 0; i < list.n; i++) {
        ExprValue value = {0};
        if (!array_is_null(&list, i)) {
            array_element(&list, i, &value);
            TRY(exclude_value(s, t, &element, &value, io_excluded));
        }
    }
    return ST_OK;
}

/* Takes out the partitions all of whose values are excluded. */
static Status apply_exclusions(Search *s)
{
    const CatPartitioning *p = s->p;
    Search left = *s;
    bool *excluded = ARENA_ARRAY(s->x->cx->arena, bool, p->n_listed);
    bool keeps_null = true;
    if (excluded == NULL) {
        return ctx_nomem(s->x->cx, p->n_listed);
    }
    for (uint32_t i = 0; i < s->step->n_exclusions; i++) {
        TRY(exclude_term(s, &s->step->exclusions[i], excluded, &keeps_null));
    }
    TRY(new_set(s->x, p, &left.set));
    keep(&left, p->fallback);
    keep(&left, keeps_null ? p->takes_null : PARTITION_NONE);
    for (uint32_t i = 0; i < p->n_listed; i++) {
        keep(&left, excluded[i] ? PARTITION_NONE : p->listed[i].partition);
    }
    for (size_t w = 0; w < set_words(p); w++) {
        s->set[w] &= left.set[w];
    }
    return ST_OK;
}

/* Adds the partitions that the step keeps to io_set. */
static Status apply(Pruning *x, const CatPartitioning *p, const PruneStep *step, uint64_t *io_set)
{
    const ArenaMark mark = arena_mark(x->cx->arena);
    Search s = {x, p, step, NULL};
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(x->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(new_set(x, p, &s.set));
    TRY(apply_terms(&s));
    if (step->n_exclusions > 0) {
        TRY(apply_exclusions(&s));
    }
    for (const PruneChoice *c = step->choices; c < step->choices + step->n_choices; c++) {
        uint64_t *any;
        TRY(new_set(x, p, &any));
        for (uint32_t i = 0; i < c->n_arms; i++) {
            TRY(apply(x, p, &c->arms[i], any));
        }
        for (size_t w = 0; w < set_words(p); w++) {
            s.set[w] &= any[w];
        }
    }
    for (size_t w = 0; w < set_words(p); w++) {
        io_set[w] |= s.set[w];
    }
    arena_rewind(x->cx->arena, mark);
    return ST_OK;
}

static Status visit(Pruning *x, uint32_t number)
{
    const Member *member = &x->m->hierarchy->members[number];
    const CatPartitioning *p = member->rel->partitioning;
    uint64_t *set;
    if (p == NULL) {
        x->members[x->n_members++] = number;
        return ST_OK;
    }
    TRY(new_set(x, p, &set));
    TRY(apply(x, p, &x->m->steps[number], set));
    for (size_t w = 0; w < set_words(p); w++) {
        for (uint64_t bits = set[w]; bits != 0; bits &= bits - 1) {
            const size_t i = w * 64 + (size_t)__builtin_ctzll(bits);
            TRY(i < p->n_partitions && member->partitions[i] != MEMBER_NONE ? visit(x, member->partitions[i]) : ST_OK);
        }
    }
    return ST_OK;
}

static Status prune(Pruning *x, uint32_t *out_n)
{
    const ArenaMark mark = arena_mark(x->cx->arena);
    const uint32_t n_tops = x->m->steps != NULL ? 1 : x->m->hierarchy->n_members;
    Status st = ST_OK;
    strbuf_init(&x->scratch, x->cx->budget);
    for (uint32_t i = 0; i < n_tops && st == ST_OK; i++) {
        st = visit(x, i);
    }
    strbuf_done(&x->scratch);
    arena_rewind(x->cx->arena, mark);
    *out_n = x->n_members;
    return st;
}

Status members_prune(Ctx *cx, const PhysicalMembers *m, const PruneValue *values, const SessionFacts *facts,
                     uint32_t *out_members, uint32_t *out_n)
{
    return prune(&(Pruning){.cx = cx, .m = m, .values = values, .facts = facts, .members = out_members}, out_n);
}

/* ---- before a run ---- */

PruneValue members_value_of(const Expr *e)
{
    PruneValue v = {.known = expr_is_const(e), .is_null = expr_is_null_const(e)};
    if (v.known && !v.is_null) {
        memcpy(&v.value, e->u.value, phys_bytes((PhysType)e->type.phys));
    }
    return v;
}

Status members_with_params(const ExprBuilder *b, const ExprParam *params, const Expr **io)
{
    if (params == NULL || ((*io)->facts & EXPR_HAS_PARAM) == 0) {
        return ST_OK;
    }
    TRY(expr_rewrite(b, *io, scan_put_extern_parameter, (void *)(uintptr_t)params, io));
    return expr_fold(b, NULL, *io, io);
}

Status members_needed(const ExprBuilder *b, const MemberUse *use, const ExprParam *params, const uint32_t **out_members,
                      uint32_t *out_n)
{
    const PhysicalMembers *m = &use->pruning;
    *out_members = use->planned;
    *out_n = use->n_planned;
    if (params == NULL || !m->prunes_when_run || use->n_planned <= 1) { /* a single scan is not pruned again */
        return ST_OK;
    }
    PruneValue *values = ARENA_ARRAY(b->arena, PruneValue, m->values.n);
    uint32_t *members = arena_alloc(b->arena, m->hierarchy->n_members * sizeof *members);
    uint32_t n = 0;
    if (values == NULL || members == NULL) {
        return ctx_nomem(b->cx, m->hierarchy->n_members * sizeof *members);
    }
    for (uint32_t i = 0; i < m->values.n; i++) {
        const Expr *e = m->values.exprs[i];
        if (e->kind == EXPR_PARAM && e->op == EXPR_PARAM_EXTERN) {
            const ExprParam *param = &params[e->u.number - 1];
            values[i] = (PruneValue){.value = param->value, .known = true, .is_null = param->is_null};
        } else {
            TRY(members_with_params(b, params, &e));
            values[i] = members_value_of(e);
        }
    }
    TRY(prune(&(Pruning){.cx = b->cx, .m = m, .values = values, .covers_runs = true, .members = members}, &n));
    *out_members = members;
    *out_n = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (m->scan_of[members[i]] != MEMBER_NONE) {
            members[(*out_n)++] = members[i];
        }
    }
    return ST_OK;
}
