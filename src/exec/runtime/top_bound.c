/*
 * exec/runtime/top_bound.c: the bound of a sort with a limit (see filter.h).
 *
 * A value's *rank* is a number that never falls along the sort's order. Strings are ranked by their first bytes, so different ones
 * may share a rank. The bound lets every row pass whose rank is not beyond the worst one kept: later keys decide among those.
 */
#include <math.h>

#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "exec/runtime/filter.h"
#include "exec/sort/max_heap.h"
#include "expr/pred.h"
#include "types/numeric/numeric.h"
#include "types/text/collator.h"

enum { TOP_MAX = 1 << 16, PREFIX_BYTES = HEAP_VIEW_INLINE, OUTRUN_CHUNKS = 8 };

static const uint64_t SIGN = UINT64_C(1) << 63;
/* A value's rank is 1 + its number of at most 96 bits, so there is room for NULL at either end. */
static const UInt128 NUMBER_MAX = ((UInt128)1 << (8 * PREFIX_BYTES)) - 1;
static const UInt128 NULL_FIRST = 0, NULL_LAST = ((UInt128)1 << (8 * PREFIX_BYTES)) + 1;

/* Can a rank be turned back into a predicate on pages? */
static bool has_ranks(const ValueType *t, HeapOrder *out)
{
    if (!expr_heap_order(t, out)) {
        return false;
    }
    return *out == HEAP_BYTES ? t->phys == P_STR && t->oid != OID_BPCHAR && collator_order(t->collator) == NULL
                              : *out != HEAP_UNSIGNED && t->phys != P_I128;
}

Status top_bound_open(TopBound *b, Op *sort)
{
    const PhysicalSort *plan = &sort->node->u.sort;
    b->sort = sort;
    bool suits = plan->top.n > 0 && plan->n_presorted == 0 && plan->keys.n > 0 &&
                 has_ranks(&plan->keys.exprs[0]->type, &b->order);
    for (uint32_t i = 0; suits && i < plan->keys.n; i++) {
        suits = (plan->keys.exprs[i]->facts & EXPR_HAS_VOLATILE) == 0;
    }
    return suits ? runtime_filter_link(sort, plan->keys.exprs[0], &b->filter) : ST_OK;
}

void top_bound_clear(TopBound *b)
{
    if (b->heap != NULL) {
        mem_free(&b->sort->exec->budget, b->heap, b->capacity * sizeof *b->heap);
    }
    b->heap = NULL;
    b->n = b->capacity = b->n_beaten = 0;
    b->filter.is_outrun = false;
    b->filter.kind = RUNTIME_NOTHING_YET;
    b->filter.run++;
}

/* ---- values as numbers, and back ---- */

static bool is_numeric(const TopBound *b)
{
    return b->sort->node->u.sort.keys.exprs[0]->type.oid == OID_NUMERIC;
}

static uint64_t float_number(double x)
{
    uint64_t bits;
    if (x == 0) { /* -0 = 0 */
        x = 0;
    }
    memcpy(&bits, &x, sizeof bits);
    return isnan(x) ? UINT64_MAX : (bits & SIGN) != 0 ? ~bits : bits | SIGN;
}

static UInt128 string_number(const StrView *s)
{
    char bytes[sizeof(UInt128)] = {0};
    memcpy(bytes + sizeof bytes - PREFIX_BYTES, strview_ptr(s), MIN(s->len, PREFIX_BYTES));
    return (UInt128)load_be64(bytes) << 64 | load_be64(bytes + 8);
}

static inline UInt128 number_of(const Vector *v, uint32_t row, bool numeric)
{
    const void *p = vec_at(v, row);
    switch (v->phys) {
    case P_STR: return string_number(p);
    case P_F32: return float_number((double)*(const float *)p);
    case P_F64: return float_number(*(const double *)p);
    default: {
        const int64_t x = key_filter_load(p, phys_bytes((PhysType)v->phys));
        return numeric && x == NUM_NAN_I64 ? UINT64_MAX : (uint64_t)x ^ SIGN;
    }
    }
}

/*
 * Stores the least string whose prefix is `number` if `is_lower`, and otherwise the least string beyond all those.
 * Returns false if there is none.
 */
static bool put_string(UInt128 number, bool is_lower, HeapValue *out)
{
    char bytes[PREFIX_BYTES];
    uint32_t len = 0;
    if (!is_lower && number++ == NUMBER_MAX) {
        return false;
    }
    for (uint32_t i = 0; i < PREFIX_BYTES; i++) {
        bytes[i] = (char)(uint8_t)(number >> (8 * (PREFIX_BYTES - 1 - i)));
        if (bytes[i] != 0) {
            len = i + 1;
        }
    }
    out->view = heap_view(bytes, len);
    return true;
}

static void put_float(uint64_t number, PhysType phys, HeapValue *out)
{
    out->u64 = (number & SIGN) != 0 ? number ^ SIGN : ~number;
    if (phys == P_F32) {
        *out = (HeapValue){.f32 = (float)out->f64, .state = HEAP_PRESENT};
    }
}

/*
 * Turns the worst value of the full heap into a page predicate. Returns false if no predicate can express it. Numeric's
 * NaN is the greatest value but the least integer, so it passes ">=" only in an unsigned comparison.
 */
static bool make_bound(const TopBound *b, PhysType phys, HeapPredicate *out)
{
    const PhysicalSortKey *key = &b->sort->node->u.sort.order[0];
    const UInt128 rank = b->heap[0];
    if (rank == NULL_FIRST || rank == NULL_LAST) {
        *out = (HeapPredicate){.test = HEAP_IS_NULL};
        return rank == NULL_FIRST;
    }
    const UInt128 number = key->descending ? NUMBER_MAX - (rank - 1) : rank - 1;
    *out = (HeapPredicate){.test = key->descending ? HEAP_GE : HEAP_LE,
                           .order = (uint8_t)b->order,
                           .nulls_pass = key->nulls_first,
                           .value.state = HEAP_PRESENT};
    if (b->order == HEAP_BYTES) {
        return put_string(number, key->descending, &out->value);
    }
    if (b->order == HEAP_FLOAT) {
        put_float((uint64_t)number, phys, &out->value);
        return true;
    }
    out->value.u64 = (uint64_t)number ^ SIGN;
    if (is_numeric(b) && key->descending) {
        out->order = HEAP_UNSIGNED;
        return out->value.i64 >= 0;
    }
    return true;
}

/* ---- the heap ---- */

static inline UInt128 rank_of(const PhysicalSortKey *key, bool numeric, const Vector *v, uint32_t row)
{
    if (vec_is_null(v, row)) {
        return key->nulls_first ? NULL_FIRST : NULL_LAST;
    }
    const UInt128 number = number_of(v, row, numeric);
    return 1 + (key->descending ? NUMBER_MAX - number : number);
}

void top_bound_add(TopBound *b, uint64_t top, const Vector *const *keys, const Chunk *in)
{
    const uint32_t n = chunk_rows(in);
    if (b->filter.scan_cost == 0 || top == 0 || top > TOP_MAX || n == 0) {
        return;
    }
    if (b->heap == NULL && (b->heap = mem_alloc(&b->sort->exec->budget, top * sizeof *b->heap)) == NULL) {
        return; /* the sort does without */
    }
    ASSERT(b->capacity == 0 || b->capacity == top);
    b->capacity = (uint32_t)top;
    const PhysicalSortKey *key = &b->sort->node->u.sort.order[0];
    const bool numeric = is_numeric(b);
    /* From the better end: rows that come in the opposite order would each change the heap. */
    const bool backward =
        rank_of(key, numeric, keys[0], sel_row(in->sel, n - 1)) < rank_of(key, numeric, keys[0], sel_row(in->sel, 0));
    uint32_t n_replaced = 0;
    for (uint32_t i = 0; i < n; i++) {
        const UInt128 rank = rank_of(key, numeric, keys[0], sel_row(in->sel, backward ? n - 1 - i : i));
        if (b->n < b->capacity) {
            max_heap_sift_up(b->heap, b->n++, rank, NULL);
        } else if (rank < b->heap[0]) {
            max_heap_sift_down(b->heap, b->n, 0, rank, NULL);
            n_replaced++;
        }
    }
    b->n_beaten = 2 * (uint64_t)n_replaced >= MIN(n, top) ? b->n_beaten + 1 : 0;
    b->filter.is_outrun |= b->n_beaten >= op_threshold(b->sort, OUTRUN_CHUNKS);
    const bool is_bounded = b->n == b->capacity && make_bound(b, (PhysType)keys[0]->phys, &b->filter.bound);
    COUNT_PATH_IF(runtime_top_bound, is_bounded);
    b->filter.kind = is_bounded ? RUNTIME_BOUND : RUNTIME_NOTHING_YET;
}
