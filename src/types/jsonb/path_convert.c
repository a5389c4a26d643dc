/*
 * types/jsonb/path_convert.c: the methods of jsonpath that convert a scalar: .bigint(), .boolean(), .decimal(), .integer(),
 * .number() and .string().
 */
#include "types/jsonb/path.h"
#include "types/text/text_format.h"

static Status wrong_item(FnCtx *fx, const PathNode *method, const char *needed)
{
    return err_set(fx->cx->err, ST_NON_NUMERIC_SQL_JSON_ITEM, "jsonpath item method .%s() can only be applied to a %s",
                   path_op_name(method->op), needed);
}

/* Replaces the error that reading the text has caused. */
static Status invalid(FnCtx *fx, const PathNode *method, Str text, const char *type, Status st)
{
    if (st != ST_OK && memcmp(status_sqlstate(st), "22", 2) != 0) {
        return st;
    }
    err_clear(fx->cx->err);
    return err_set(fx->cx->err, ST_NON_NUMERIC_SQL_JSON_ITEM,
                   "argument \"%.*s\" of jsonpath item method .%s() is invalid for type %s", (int)text.len, text.p,
                   path_op_name(method->op), type);
}

static Status to_integer(FnCtx *fx, const PathNode *method, Str item, Str text, Str *out)
{
    const bool is_big = method->op == PATH_BIGINT;
    const int64_t least = is_big ? INT64_MIN : INT32_MIN, most = is_big ? INT64_MAX : INT32_MAX;
    int64_t value = 0;
    bool fits = false;
    if (jsonb_is_number(item)) {
        Num number;
        TRY(jsonb_number(fx, item, &number));
        fits = num_to_i64(&number, &value) && value >= least && value <= most;
    } else {
        fits = int_parse_literal(NULL, text, least, most, "", &value) == ST_OK;
    }
    return fits ? jsonb_of_integer(fx, value, out) : invalid(fx, method, text, is_big ? "bigint" : "integer", ST_OK);
}

static Status to_boolean(FnCtx *fx, const PathNode *method, Str item, Str text, Str *out)
{
    const ValueType boolean = value_type_of(OID_BOOL);
    int64_t number = 0;
    uint8_t truth = 0;
    const Status st = jsonb_is_number(item) ? int_parse(NULL, text, INT32_MIN, INT32_MAX, "", &number)
                                            : type_in(fx, &boolean, text, fx->arena, &truth);
    *out = jsonb_constant(number != 0 || truth != 0 ? JSONB_TRUE : JSONB_FALSE);
    return st == ST_OK ? st : invalid(fx, method, text, "boolean", st);
}

static Status to_number(FnCtx *fx, const PathNode *method, Str text, Str *out)
{
    Num number, rounded;
    int32_t typmod = -1;
    Status st = num_parse_literal(fx->cx, fx->arena, text, &number);
    if (st != ST_OK) {
        return invalid(fx, method, text, "numeric", st);
    }
    if (num_is_special(&number)) {
        return err_set(fx->cx->err, ST_NON_NUMERIC_SQL_JSON_ITEM,
                       "NaN or Infinity is not allowed for jsonpath item method .%s()", path_op_name(method->op));
    }
    if (method->n_modifiers > 0) {
        TRY(num_typmod_in(fx->cx->err, method->modifiers, method->n_modifiers, &typmod));
    }
    st = num_apply_typmod(fx->cx, fx->arena, &number, typmod, &rounded);
    return st == ST_OK ? jsonb_of_number(fx, &rounded, out) : invalid(fx, method, text, "numeric", st);
}

Status path_convert(FnCtx *fx, const PathNode *method, Str item, Str *out)
{
    const bool is_boolean = jsonb_form(item) == JSONB_TRUE || jsonb_form(item) == JSONB_FALSE;
    const bool is_plain = jsonb_is_number(item) || (jsonb_form(item) == JSONB_STRING && !path_is_time(item));
    Str text = {0};
    if (method->op == PATH_STRING && !is_plain && !is_boolean && !path_is_time(item)) {
        return wrong_item(fx, method, "boolean, string, numeric, or datetime value");
    }
    if (method->op != PATH_STRING && !is_plain && !(is_boolean && method->op == PATH_BOOLEAN)) {
        return wrong_item(fx, method,
                          method->op == PATH_BOOLEAN ? "boolean, string, or numeric value" : "string or numeric value");
    }
    TRY(jsonb_text(fx, item, &text));
    switch (method->op) {
    case PATH_STRING: return jsonb_of_string(fx, text, out);
    case PATH_BOOLEAN: return to_boolean(fx, method, item, text, out);
    case PATH_BIGINT:
    case PATH_INTEGER: return to_integer(fx, method, item, text, out);
    default: return to_number(fx, method, text, out);
    }
}
