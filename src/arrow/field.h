/*
 * arrow/field.h: the fields of an Arrow schema, and the field that stands for an SQL type.
 */
#ifndef RDB_ARROW_FIELD_H
#define RDB_ARROW_FIELD_H

#include "base/ctx.h"
#include "types/value.h"

/* These three are numbered as in Arrow's metadata. */
typedef enum ArrowKind {
    ARROW_NULL = 1,
    ARROW_INT = 2,
    ARROW_FLOAT = 3,
    ARROW_BINARY = 4,
    ARROW_UTF8 = 5,
    ARROW_BOOL = 6,
    ARROW_DECIMAL = 7,
    ARROW_DATE = 8,
    ARROW_TIME = 9,
    ARROW_TIMESTAMP = 10,
    ARROW_INTERVAL = 11,
    ARROW_LIST = 12,
    ARROW_STRUCT = 13,
    ARROW_UNION = 14, /* always dense, with type ids 0, 1, ... */
    ARROW_FIXED_BINARY = 15,
    ARROW_FIXED_LIST = 16,
    ARROW_MAP = 17,
    ARROW_DURATION = 18,
    ARROW_LARGE_BINARY = 19,
    ARROW_LARGE_UTF8 = 20,
    ARROW_LARGE_LIST = 21,
    ARROW_BINARY_VIEW = 23,
    ARROW_UTF8_VIEW = 24,
} ArrowKind;
enum { ARROW_SECONDS, ARROW_MILLISECONDS, ARROW_MICROSECONDS, ARROW_NANOSECONDS };
enum { ARROW_YEAR_MONTH, ARROW_DAY_TIME, ARROW_MONTH_DAY_NANO };

/* Arrow counts from 1970-01-01, and SQL values from 2000-01-01. */
#define ARROW_EPOCH_DAYS 10957
#define ARROW_EPOCH_US INT64_C(946684800000000)

typedef struct ArrowField {
    const char *name;
    ArrowKind kind;
    uint32_t width; /* bytes of a value, if all have the same; elements of an ARROW_FIXED_LIST */
    uint8_t unit;   /* of a time, timestamp, duration or interval; a date of 4 bytes counts days */
    bool is_unsigned;
    bool is_utc;  /* a timestamp with a time zone */
    bool is_uuid; /* an ARROW_FIXED_BINARY of the extension type arrow.uuid */
    bool not_null;
    int32_t precision, scale;
    const struct ArrowField *children;
    uint32_t n_children;
    const char *const *metadata; /* key, value, key, value, ..., NULL; may be NULL */
} ArrowField;

/*
 * Builds the nullable field for values of a type. It depends on the OID and the typmod alone, so every plan of a
 * statement has the same schema. A type without an Arrow equivalent, or an unknown OID, is ARROW_UTF8. Children come
 * from `arena`.
 */
STATUS arrow_field_for(Ctx *cx, Arena *arena, const char *name, Oid type, int32_t typmod, ArrowField *out_field);

#endif
