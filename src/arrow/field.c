/*
 * arrow/field.c: which Arrow type stands for an SQL type.
 */
#include "arrow/field.h"

#include "base/minmax.h"
#include "types/registry.h"

enum { DECIMAL128_DIGITS = 38, DECIMAL256_DIGITS = 76 };

/* Many readers take only a scale from 0 to the precision, so other numerics get the least such type that holds them. */
static ArrowField decimal_field(int32_t typmod)
{
    int precision = 0, scale = 0;
    if (!numeric_typmod(typmod, &precision, &scale)) {
        return (ArrowField){.kind = ARROW_UTF8};
    }
    precision = scale < 0 ? precision - scale : MAX(scale, precision);
    if (precision > DECIMAL256_DIGITS) {
        return (ArrowField){.kind = ARROW_UTF8};
    }
    return (ArrowField){.kind = ARROW_DECIMAL,
                        .width = precision > DECIMAL128_DIGITS ? 32 : 16,
                        .precision = precision,
                        .scale = MAX(0, scale)};
}

static ArrowField scalar_field(Oid type, int32_t typmod)
{
    switch (type) {
    case OID_BOOL: return (ArrowField){.kind = ARROW_BOOL};
    case OID_INT2: return (ArrowField){.kind = ARROW_INT, .width = 2};
    case OID_INT4: return (ArrowField){.kind = ARROW_INT, .width = 4};
    case OID_INT8: return (ArrowField){.kind = ARROW_INT, .width = 8};
    case OID_OID: return (ArrowField){.kind = ARROW_INT, .width = 4, .is_unsigned = true};
    case OID_FLOAT4: return (ArrowField){.kind = ARROW_FLOAT, .width = 4};
    case OID_FLOAT8: return (ArrowField){.kind = ARROW_FLOAT, .width = 8};
    case OID_NUMERIC: return decimal_field(typmod);
    case OID_BYTEA: return (ArrowField){.kind = ARROW_BINARY};
    case OID_DATE: return (ArrowField){.kind = ARROW_DATE, .width = 4};
    case OID_TIME: return (ArrowField){.kind = ARROW_TIME, .width = 8, .unit = ARROW_MICROSECONDS};
    case OID_TIMESTAMP:
    case OID_TIMESTAMPTZ:
        return (ArrowField){
            .kind = ARROW_TIMESTAMP, .width = 8, .unit = ARROW_MICROSECONDS, .is_utc = type == OID_TIMESTAMPTZ};
    case OID_INTERVAL: return (ArrowField){.kind = ARROW_INTERVAL, .width = 16, .unit = ARROW_MONTH_DAY_NANO};
    default: return (ArrowField){.kind = ARROW_UTF8};
    }
}

Status arrow_field_for(Ctx *cx, Arena *arena, const char *name, Oid type, int32_t typmod, ArrowField *out_field)
{
    const Oid element = type_element(type);
    ArrowField field = scalar_field(element != 0 ? element : type, typmod);
    if (element != 0) {
        field.name = "item";
        const ArrowField *item = arena_copy(arena, &field, sizeof field);
        if (item == NULL) {
            return ctx_nomem(cx, sizeof field);
        }
        field = (ArrowField){.kind = ARROW_LIST, .children = item, .n_children = 1};
    }
    field.name = name;
    *out_field = field;
    return ST_OK;
}
