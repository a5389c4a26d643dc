/*
 * types/range/range.h: range types, the six built-in ones and those of users, and their multiranges.
 *
 * Key idea: a value of either type is read as a RangeSet, an ascending list of ranges that are not empty. A range is
 * a set of at most one, so order, hash, key and every predicate are written once for all pairs of operands.
 *
 * Stored forms (P_STR, little-endian, no alignment assumed):
 *
 *   range       u8   flags (RANGE_EMPTY and so on; the bits of PostgreSQL's binary form)
 *                    the lower bound, unless the range is empty or has none
 *                    the upper bound, likewise
 *   bound            i32 (integer, date), i64 (bigint, time, timestamps), or a u32 length and the bytes of any other value
 *   multirange  u32  number of ranges
 *               u32  for each range the offset of its end, counted from the first range
 *                    the ranges
 *
 * Invariants
 *  G1  A range that holds no value is the byte RANGE_EMPTY. A missing bound is not inclusive. range_make.
 *  G2  A built-in range of integers or dates includes its lower bound and excludes its upper bound, except where the bound is
 *      an infinite date. range_make.
 *  G3  The ranges of a multirange are not empty, ascend, and neither overlap nor touch. range_list_store.
 *
 * So equal values have equal bytes, if equal bounds have.
 */
#ifndef RDB_TYPES_RANGE_RANGE_H
#define RDB_TYPES_RANGE_RANGE_H

#include "types/ops.h"

enum {
    OID_INT4RANGE = 3904,
    OID_NUMRANGE = 3906,
    OID_TSRANGE = 3908,
    OID_TSTZRANGE = 3910,
    OID_DATERANGE = 3912,
    OID_INT8RANGE = 3926,
    OID_INT4MULTIRANGE = 4451,
    OID_NUMMULTIRANGE = 4532,
    OID_TSMULTIRANGE = 4533,
    OID_TSTZMULTIRANGE = 4534,
    OID_DATEMULTIRANGE = 4535,
    OID_INT8MULTIRANGE = 4536,
    OID_ANYMULTIRANGE = 4537,
    OID_ANYCOMPATIBLEMULTIRANGE = 4538,
    OID_ANYCOMPATIBLERANGE = 5080,
};

/* The bounds of a range type. */
typedef struct RangeKind {
    Oid subtype;
    uint8_t bound_bytes; /* of a bound that is a signed integer; 0 = it is stored with its length */
    uint8_t fixed_bytes; /* of the latter: the width of the subtype; 0 = it is a P_STR */
    bool discrete;
} RangeKind;

/* Returns the description of the bounds of a range or multirange type, or NULL for any other type. */
const RangeKind *range_kind(Oid type);
/* Returns the range type that belongs to a range or multirange type, or 0 for any other type. */
Oid range_type_of(Oid type);
/* Returns the multirange type that belongs to a range or multirange type, or 0 for any other type. */
Oid multirange_type_of(Oid type);

/* The OID of a user's range type; 0 if there are no ranges of the subtype. */
enum { USER_RANGES_MAX = 512 }; /* of one subtype */
/* Returns the OID of user-defined range type `number` (below USER_RANGES_MAX) over `subtype`, or 0 if the subtype is
 * not supported. */
Oid user_range_type(Oid subtype, uint32_t number);

/* Returns whether the type is a range type, built-in or user-defined. */
static inline bool type_is_range(Oid type)
{
    return type != 0 && range_type_of(type) == type;
}

/* Returns whether the type is a multirange type, built-in or user-defined. */
static inline bool type_is_multirange(Oid type)
{
    return type != 0 && multirange_type_of(type) == type;
}

extern const TypeOps RANGE_OPS, MULTIRANGE_OPS;

#endif
