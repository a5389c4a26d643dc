/*
 * types/range/range_int.h: ranges as they are computed with. Private to the types module.
 */
#ifndef RDB_TYPES_RANGE_RANGE_INT_H
#define RDB_TYPES_RANGE_RANGE_INT_H

#include "types/range/range.h"

enum {
    RANGE_EMPTY = 1,
    RANGE_LOWER_INCLUSIVE = 2,
    RANGE_UPPER_INCLUSIVE = 4,
    RANGE_LOWER_INFINITE = 8,
    RANGE_UPPER_INFINITE = 16,
};

typedef struct RangeBound {
    int64_t integer; /* the value, where the kind has bound_bytes */
    Str bytes;       /* of any other; not owned: the value that the bound was read from must outlive it */
    bool is_upper;
    bool inclusive;
    bool infinite; /* there is no bound; an infinite date or number is an ordinary value */
} RangeBound;

typedef struct Range {
    RangeBound lower, upper;
    bool empty; /* the bounds are then meaningless */
} Range;

/* ---- bounds and single ranges: value.c ---- */

/* An inclusive bound at a physical value of the subtype, or an infinite one for NULL. */
RangeBound range_bound_at(const RangeKind *kind, const void *value, bool is_upper);
/* The physical value of a finite bound. A long string points into the range. */
void range_bound_value(const RangeKind *kind, const RangeBound *bound, void *out_value);
/* Orders any two bounds by where they cut the line of values: -1, 0, 1. */
int range_bound_compare(const RangeKind *kind, const RangeBound *a, const RangeBound *b);
/* True when `lower` begins exactly where `upper` ends. */
bool range_bounds_touch(const RangeKind *kind, const RangeBound *upper, const RangeBound *lower);
int range_compare(const RangeKind *kind, const Range *a, const Range *b); /* of ranges that are not empty */

/* The canonical range between two bounds. 22000: they are reversed; 22003 or 22008: a bound has no successor. */
STATUS range_make(Error *err, const RangeKind *kind, RangeBound lower, RangeBound upper, Range *out);
uint8_t range_flags(const Range *range);
Range range_of_flags(uint8_t flags); /* whose finite bounds have no values yet */
Range range_load(const RangeKind *kind, Str stored);
STATUS range_store(Ctx *cx, const RangeKind *kind, const Range *range, Arena *heap, StrView *out);

/* ---- stored values of either type: value.c ---- */

typedef struct RangeSet {
    const RangeKind *kind;
    uint32_t count;
    const char *ends; /* NULL for a value of a range type */
    Str ranges;
} RangeSet;

RangeSet range_set(Oid type, Str stored);
Str range_set_bytes(const RangeSet *set, uint32_t index); /* the stored form of one range */
Range range_set_at(const RangeSet *set, uint32_t index);
Range range_set_hull(const RangeSet *set); /* the smallest range that contains the set */

/* ---- making multiranges: value.c ---- */

/* Ranges in any order. The bytes of their bounds must stay where they are until the list is stored. */
typedef struct RangeList {
    Ctx *cx;
    const RangeKind *kind;
    StrBuf items; /* of Range */
} RangeList;

void range_list_init(RangeList *list, Ctx *cx, const RangeKind *kind);
STATUS range_list_add(RangeList *list, const Range *range);
STATUS range_list_add_set(RangeList *list, const RangeSet *set);
/* Frees the list. If `filled`, the status of filling it, is ST_OK, first stores the union of its ranges. */
STATUS range_list_store(RangeList *list, Status filled, Arena *heap, StrView *out);

/* ---- algebra.c ---- */

/* The smallest range that contains two ranges that are not empty. */
Range range_span(const RangeKind *kind, const Range *a, const Range *b);
/* The intersection of two values of one type, as a value of that type. */
STATUS range_set_intersect(Ctx *cx, const RangeSet *a, const RangeSet *b, Arena *heap, StrView *out);

/* ---- input and output: io.c, text.c ---- */

/* Gives a finite bound its value, through type_in or type_recv. Its bytes are put on `scratch`. */
STATUS range_bound_read(FnCtx *fx, const RangeKind *kind, TypeInFn *read, Str input, Arena *scratch, RangeBound *bound);
/* Appends the value of a finite bound, through type_out or type_send. */
STATUS range_bound_write(FnCtx *fx, const RangeKind *kind, TypeOutFn *write, const RangeBound *bound, StrBuf *sb);

typedef Status RangeReader(FnCtx *fx, const RangeKind *kind, Str input, Arena *scratch, Range *out);
typedef Status MultirangeReader(FnCtx *fx, Str input, Arena *scratch, RangeList *list);
RangeReader range_parse;
MultirangeReader multirange_parse;
TypeOutFn range_out, multirange_out;

/* ---- order.c: the parts of TypeOps that serve both types ---- */

CompareFn range_value_compare;
uint64_t range_value_hash(const ValueType *t, const void *value);
void range_value_key(const ValueType *t, const void *value, StrBuf *out);

/* The argument of a kernel at `index`, whose value in the current row is `value`. */
static inline RangeSet range_argument(const FnCtx *fx, unsigned index, const StrView *value)
{
    return range_set(fx->call->args[index].oid, strview_str(value));
}

#endif
