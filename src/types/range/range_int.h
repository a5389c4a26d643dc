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

/* Returns an inclusive bound at a physical value of the subtype, or an infinite bound if `value` is NULL. */
RangeBound range_bound_at(const RangeKind *kind, const void *value, bool is_upper);
/* Writes the physical value of a finite bound. A long string points into the range. */
void range_bound_value(const RangeKind *kind, const RangeBound *bound, void *out_value);
/* Compares any two bounds, lower or upper, by their position among the values. Returns -1, 0 or 1. */
int range_bound_compare(const RangeKind *kind, const RangeBound *a, const RangeBound *b);
/* Returns whether the bounds are adjacent: they have the same value, and exactly one includes it. */
bool range_bounds_touch(const RangeKind *kind, const RangeBound *upper, const RangeBound *lower);
/* Compares two non-empty ranges by lower bound and then by upper bound. */
int range_compare(const RangeKind *kind, const Range *a, const Range *b);

/* Makes the canonical, possibly empty, range between two bounds. Fails with 22000 if they are reversed, and with 22003
 * or 22008 if a bound has no successor. */
STATUS range_make(Error *err, const RangeKind *kind, RangeBound lower, RangeBound upper, Range *out);
/* Returns the flags byte of the range's stored form. */
uint8_t range_flags(const Range *range);
/* Returns a range with these flags, whose finite bounds have no values yet. */
Range range_of_flags(uint8_t flags);
/* Decodes a stored range. Its bounds may point into `stored`. */
Range range_load(const RangeKind *kind, Str stored);
/* Encodes a range as a value, inline or in `heap`. */
STATUS range_store(Ctx *cx, const RangeKind *kind, const Range *range, Arena *heap, StrView *out);

/* ---- stored values of either type: value.c ---- */

typedef struct RangeSet {
    const RangeKind *kind;
    uint32_t count;
    const char *ends; /* NULL for a value of a range type */
    Str ranges;
} RangeSet;

/* Returns a view of a stored range or multirange as a list of non-empty ranges. */
RangeSet range_set(Oid type, Str stored);
/* Returns the stored form of the range at `index`, counted from 0. */
Str range_set_bytes(const RangeSet *set, uint32_t index);
/* Decodes the range at `index`, counted from 0. */
Range range_set_at(const RangeSet *set, uint32_t index);
/* Returns the smallest range that contains the set; it is empty if the set is. */
Range range_set_hull(const RangeSet *set);

/* ---- making multiranges: value.c ---- */

/* Ranges in any order. The bytes of their bounds must stay where they are until the list is stored. */
typedef struct RangeList {
    Ctx *cx;
    const RangeKind *kind;
    StrBuf items; /* of Range */
} RangeList;

/* Initialises an empty list. range_list_store frees it. */
void range_list_init(RangeList *list, Ctx *cx, const RangeKind *kind);
/* Appends a range to the list, unless it is empty. */
STATUS range_list_add(RangeList *list, const Range *range);
/* Appends all ranges of the set to the list. */
STATUS range_list_add_set(RangeList *list, const RangeSet *set);
/* Stores the union of the list's ranges as a multirange and frees the list. `filled` is the status of filling the list;
 * if it is an error, the list is only freed and that status is returned. */
STATUS range_list_store(RangeList *list, Status filled, Arena *heap, StrView *out);

/* ---- algebra.c ---- */

/* Returns the smallest range that contains two non-empty ranges. */
Range range_span(const RangeKind *kind, const Range *a, const Range *b);
/* Stores the intersection of two ranges, or of two multiranges, as a value of the same type. */
STATUS range_set_intersect(Ctx *cx, const RangeSet *a, const RangeSet *b, Arena *heap, StrView *out);

/* ---- input and output: io.c, text.c ---- */

/* Parses `input` with `read` (type_in or type_recv) as the value of the bound, with its bytes in `scratch`. It does
 * nothing for an infinite bound. */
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
/* Returns the hash of a range or multirange. */
uint64_t range_value_hash(const ValueType *t, const void *value);
/* Appends the byte-comparable key of a range or multirange. */
void range_value_key(const ValueType *t, const void *value, StrBuf *out);

/* Returns `value`, the kernel's argument number `index` in the current row, as a RangeSet. */
static inline RangeSet range_argument(const FnCtx *fx, unsigned index, const StrView *value)
{
    return range_set(fx->call->args[index].oid, strview_str(value));
}

#endif
