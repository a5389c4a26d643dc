/*
 * types/jsonb/path_run.c: evaluates a path.
 *
 * Each node hands its items to the next one at once, so a chain keeps no lists but its result. In lax mode an
 * accessor unwraps an array, a subscript wraps what is none, and a missing member is no error.
 *
 * An error of the data is ST_NOT_FOUND, without a message, in a silent call and inside a predicate, where it means
 * "unknown". ST_END says that the one item that was wanted has been found.
 */
#include "base/minmax.h"
#include "os/thread.h"
#include "types/datetime/template_date.h"
#include "types/jsonb/path.h"

typedef enum Truth { NO, YES, UNKNOWN } Truth;

typedef struct Run {
    FnCtx *fx;
    const PathCall *call;
    bool is_lax;
    bool is_silent;
    bool ignores_structure; /* lax, or behind .** */
    Str current;            /* @ */
    uint32_t array_size;    /* of the innermost subscript */
    int64_t made_objects;   /* by .keyvalue() */
} Run;

/* Where the items at the end of a chain go. */
typedef struct Sink {
    JsonbMembers items;
    bool wants_first;
    bool unwraps; /* an array gives its elements */
} Sink;

static Status apply(Run *r, const PathNode *node, Str item, bool unwraps, Sink *sink);

static Status fail(Run *r, Status st, const char *fmt, ...) PRINTF_LIKE(3, 4);
static Status fail(Run *r, Status st, const char *fmt, ...)
{
    va_list ap;
    if (r->is_silent) {
        return ST_NOT_FOUND;
    }
    va_start(ap, fmt);
    (void)err_setv(r->fx->cx->err, st, fmt, ap);
    va_end(ap);
    return st;
}

static Status wrong_structure(Run *r, Status st, const char *accessor, const char *needed)
{
    return r->ignores_structure ? ST_OK : fail(r, st, "jsonpath %s can only be applied to an %s", accessor, needed);
}

static Status wrong_item(Run *r, const PathNode *method, Status st, const char *needed)
{
    return fail(r, st, "jsonpath item method .%s() can only be applied to %s", path_op_name(method->op), needed);
}

/* For the status of a numeric operation, whose data exceptions are errors of the data too. */
static Status computed(Run *r, Status st)
{
    if (st != ST_OK && r->is_silent && memcmp(r->fx->cx->err->sqlstate, "22", 2) == 0) {
        err_clear(r->fx->cx->err);
        return ST_NOT_FOUND;
    }
    return st;
}

/* ---- passing items on ---- */

static Status pass(Run *r, const PathNode *node, Str item, Sink *sink)
{
    if (node->next != NULL) {
        return apply(r, node->next, item, r->is_lax, sink);
    }
    if (sink->unwraps && jsonb_form(item) == JSONB_ARRAY) {
        const JsonbList l = jsonb_list(item);
        return jsonb_add_range(r->fx, &sink->items, &l, 0, l.n);
    }
    TRY(jsonb_add(r->fx, &sink->items, (Str){0}, item));
    return sink->wants_first ? ST_END : ST_OK;
}

static Status pass_members(Run *r, const PathNode *node, Str container, Sink *sink)
{
    const JsonbList l = jsonb_list(container);
    for (uint32_t i = 0; i < l.n; i++) {
        TRY(pass(r, node, jsonb_item(&l, i), sink));
    }
    return ST_OK;
}

static Status pass_integer(Run *r, const PathNode *node, int64_t i, Sink *sink)
{
    Str item = {0};
    TRY(jsonb_of_integer(r->fx, i, &item));
    return pass(r, node, item, sink);
}

static Status pass_number(Run *r, const PathNode *node, const Num *number, Sink *sink)
{
    Str item = {0};
    TRY(computed(r, jsonb_of_number(r->fx, number, &item)));
    return pass(r, node, item, sink);
}

static Status operand(Run *r, const PathNode *chain, Str item, bool unwraps, JsonbMembers *out_items)
{
    Sink sink = {.unwraps = unwraps && r->is_lax};
    TRY(apply(r, chain, item, r->is_lax, &sink));
    *out_items = sink.items;
    return ST_OK;
}

static bool is_one_number(const JsonbMembers *items)
{
    return items->n == 1 && jsonb_is_number(items->v[0].value);
}

/* ---- predicates ---- */

static Status test(Run *r, const PathNode *node, Str item, Truth *out);

/* ST_NOT_FOUND: they cannot be compared. */
static Status order_of(Run *r, Str a, Str b, int *out_order)
{
    if (path_is_time(a) && path_is_time(b)) {
        return path_time_compare(r->fx, a, b, r->call->uses_zone, out_order);
    }
    if (path_is_time(a) || path_is_time(b) || jsonb_is_container(a) ||
        strcmp(jsonb_type_name(a), jsonb_type_name(b)) != 0) {
        return ST_NOT_FOUND;
    }
    *out_order = jsonb_compare_scalars(a, b);
    return ST_OK;
}

static bool is_plain_string(Str item)
{
    return jsonb_form(item) == JSONB_STRING && !path_is_time(item);
}

/* ST_NOT_FOUND: unknown. */
static Status test_pair(Run *r, const PathNode *node, Str a, Str b, bool *out)
{
    int order = 0;
    if (node->op == PATH_LIKE_REGEX) {
        return is_plain_string(a) ? regex_is_match(r->fx, node->regex, jsonb_string(a), out) : ST_NOT_FOUND;
    }
    if (node->op == PATH_STARTS_WITH) {
        *out = a.len >= b.len && memcmp(a.p, b.p, b.len) == 0;
        return is_plain_string(a) && is_plain_string(b) ? ST_OK : ST_NOT_FOUND;
    }
    if ((jsonb_form(a) == JSONB_NULL) != (jsonb_form(b) == JSONB_NULL)) {
        *out = node->op == PATH_NOT_EQUAL;
        return ST_OK;
    }
    TRY(order_of(r, a, b, &order));
    switch (node->op) {
    case PATH_EQUAL: *out = order == 0; break;
    case PATH_NOT_EQUAL: *out = order != 0; break;
    case PATH_LESS: *out = order < 0; break;
    case PATH_GREATER: *out = order > 0; break;
    case PATH_LESS_OR_EQUAL: *out = order <= 0; break;
    default: *out = order >= 0; break;
    }
    return ST_OK;
}

/* Is there a pair for which it holds? A lax path stops at the first such pair, and a strict one at the first error. */
static Status test_pairs(Run *r, const PathNode *node, Str item, bool *out)
{
    JsonbMember none = {.value = item};
    JsonbMembers left = {0}, right = {.v = &none, .n = 1};
    bool is_unknown = false;
    TRY(operand(r, node->left, item, true, &left));
    TRY(node->right != NULL ? operand(r, node->right, item, node->op != PATH_STARTS_WITH, &right) : ST_OK);
    for (uint64_t i = 0; i < (uint64_t)left.n * right.n && !(r->is_lax && *out); i++) {
        bool holds = false;
        const Status st = test_pair(r, node, left.v[i / right.n].value, right.v[i % right.n].value, &holds);
        TRY(st == ST_OK || (st == ST_NOT_FOUND && r->is_lax) ? ctx_work(r->fx->cx, 32) : st);
        is_unknown |= st != ST_OK;
        *out |= st == ST_OK && holds;
    }
    return is_unknown && !*out ? ST_NOT_FOUND : ST_OK;
}

static Status test_exists(Run *r, const PathNode *node, Str item, bool *out)
{
    Sink sink = {.wants_first = r->is_lax};
    const Status st = apply(r, node->left, item, r->is_lax, &sink);
    *out = sink.items.n > 0;
    return st == ST_END ? ST_OK : st;
}

/* The items of the operands are needed no longer when the truth is known. */
static Status test_items(Run *r, const PathNode *node, Str item, Truth *out)
{
    const ArenaMark mark = arena_mark(r->fx->arena);
    const bool was_silent = r->is_silent;
    bool holds = false;
    r->is_silent = true;
    const Status st = node->op == PATH_EXISTS ? test_exists(r, node, item, &holds) : test_pairs(r, node, item, &holds);
    r->is_silent = was_silent;
    arena_rewind(r->fx->arena, mark);
    *out = st == ST_NOT_FOUND ? UNKNOWN : holds ? YES : NO;
    return st == ST_NOT_FOUND ? ST_OK : st;
}

static Status test(Run *r, const PathNode *node, Str item, Truth *out)
{
    Truth left = UNKNOWN, right = UNKNOWN;
    if (node->op > PATH_AND && node->op != PATH_NOT && node->op != PATH_IS_UNKNOWN) {
        return test_items(r, node, item, out);
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(r->fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(test(r, node->left, item, &left));
    if (node->op == PATH_NOT) {
        *out = left == UNKNOWN ? UNKNOWN : left == YES ? NO : YES;
    } else if (node->op == PATH_IS_UNKNOWN) {
        *out = left == UNKNOWN ? YES : NO;
    } else {
        const Truth decisive = node->op == PATH_AND ? NO : YES;
        TRY(left != decisive ? test(r, node->right, item, &right) : ST_OK);
        *out = left == decisive ? left : right == decisive || right == UNKNOWN ? right : left;
    }
    return ST_OK;
}

static Status pass_truth(Run *r, const PathNode *node, Str item, Sink *sink)
{
    Truth truth = UNKNOWN;
    TRY(test(r, node, item, &truth));
    return pass(r, node, jsonb_constant(truth == UNKNOWN ? JSONB_NULL : truth == YES ? JSONB_TRUE : JSONB_FALSE), sink);
}

static Status filter(Run *r, const PathNode *node, Str item, Sink *sink)
{
    const Str outer = r->current;
    Truth truth = UNKNOWN;
    r->current = item;
    const Status st = test(r, node->left, item, &truth);
    r->current = outer;
    return st == ST_OK && truth == YES ? pass(r, node, item, sink) : st;
}

/* ---- arithmetic ---- */

static Status binary(Run *r, const PathNode *node, Str item, Sink *sink)
{
    static Status (*const functions[])(Ctx *, Arena *, const Num *, const Num *, Num *) = {num_add, num_sub, num_mul,
                                                                                           num_div, num_mod};
    JsonbMembers left = {0}, right = {0};
    Num x, y, result;
    TRY(operand(r, node->left, item, true, &left));
    TRY(operand(r, node->right, item, true, &right));
    if (!is_one_number(&left) || !is_one_number(&right)) {
        return fail(r, ST_SINGLETON_SQL_JSON_ITEM_REQUIRED,
                    "%s operand of jsonpath operator %s is not a single numeric value",
                    is_one_number(&left) ? "right" : "left", path_op_name(node->op));
    }
    TRY(jsonb_number(r->fx, left.v[0].value, &x));
    TRY(jsonb_number(r->fx, right.v[0].value, &y));
    TRY(computed(r, functions[node->op - PATH_ADD](r->fx->cx, r->fx->arena, &x, &y, &result)));
    return pass_number(r, node, &result, sink);
}

static Status unary(Run *r, const PathNode *node, Str item, Sink *sink)
{
    JsonbMembers items = {0};
    TRY(operand(r, node->left, item, true, &items));
    for (uint32_t i = 0; i < items.n; i++) {
        Num number;
        if (!jsonb_is_number(items.v[i].value) && sink->wants_first && node->next == NULL) {
            continue;
        }
        if (!jsonb_is_number(items.v[i].value)) {
            return fail(r, ST_SQL_JSON_NUMBER_NOT_FOUND, "operand of unary jsonpath operator %s is not a numeric value",
                        path_op_name(node->op));
        }
        TRY(jsonb_number(r->fx, items.v[i].value, &number));
        if (node->op == PATH_MINUS && !num_is_zero(&number)) {
            number.kind = number.kind == NUM_POS ? NUM_NEG : NUM_POS;
        }
        TRY(pass_number(r, node, &number, sink));
    }
    return ST_OK;
}

/* ---- accessors ---- */

static Status variable(Run *r, const PathNode *node, Sink *sink)
{
    const Str variables = r->call->variables;
    const Str value = variables.p != NULL ? jsonb_field(variables, node->text) : (Str){0};
    if (value.p == NULL) {
        return err_set(r->fx->cx->err, ST_UNDEFINED_OBJECT, "could not find jsonpath variable \"%.*s\"",
                       (int)node->text.len, node->text.p);
    }
    return pass(r, node, value, sink);
}

static Status member(Run *r, const PathNode *node, Str item, Sink *sink)
{
    const Str value = jsonb_field(item, node->text);
    if (value.p != NULL) {
        return pass(r, node, value, sink);
    }
    if (jsonb_form(item) != JSONB_OBJECT || r->ignores_structure) {
        return wrong_structure(r, ST_SQL_JSON_MEMBER_NOT_FOUND, "member accessor", "object");
    }
    return fail(r, ST_SQL_JSON_MEMBER_NOT_FOUND, "JSON object does not contain key \"%.*s\"", (int)node->text.len,
                node->text.p);
}

static Status subscript(Run *r, const PathNode *chain, Str item, uint32_t size, int64_t *out_index)
{
    const uint32_t outer_size = r->array_size;
    JsonbMembers items = {0};
    Num number, whole;
    r->array_size = size;
    const Status st = operand(r, chain, item, false, &items);
    r->array_size = outer_size;
    TRY(st);
    if (!is_one_number(&items)) {
        return fail(r, ST_INVALID_SQL_JSON_SUBSCRIPT, "jsonpath array subscript is not a single numeric value");
    }
    TRY(jsonb_number(r->fx, items.v[0].value, &number));
    TRY(num_trunc(r->fx->cx, r->fx->arena, &number, 0, &whole));
    if (!num_to_i64(&whole, out_index) || *out_index < INT32_MIN || *out_index > INT32_MAX) {
        return fail(r, ST_INVALID_SQL_JSON_SUBSCRIPT, "jsonpath array subscript is out of integer range");
    }
    return ST_OK;
}

static Status elements(Run *r, const PathNode *node, Str item, Sink *sink)
{
    const bool is_array = jsonb_form(item) == JSONB_ARRAY;
    const uint32_t size = is_array ? jsonb_list(item).n : 1;
    if (!is_array && !r->is_lax) {
        return wrong_structure(r, ST_SQL_JSON_ARRAY_NOT_FOUND,
                               node->op == PATH_INDEXES ? "array accessor" : "wildcard array accessor", "array");
    }
    if (node->op == PATH_ANY_INDEX) {
        return is_array ? pass_members(r, node, item, sink) : pass(r, node, item, sink);
    }
    for (const PathNode *range = node->left; range != NULL; range = range->next) {
        int64_t from = 0, to = 0;
        TRY(subscript(r, range->left, item, size, &from));
        to = from;
        TRY(range->right != NULL ? subscript(r, range->right, item, size, &to) : ST_OK);
        if (!r->ignores_structure && (from < 0 || from > to || to >= size)) {
            return fail(r, ST_INVALID_SQL_JSON_SUBSCRIPT, "jsonpath array subscript is out of bounds");
        }
        for (int64_t i = MAX(0, from); i <= to && i < size; i++) {
            TRY(pass(r, node, is_array ? jsonb_element(item, i) : item, sink));
        }
    }
    return ST_OK;
}

/* {last} alone means the scalars at any level. */
static Status descend(Run *r, const PathNode *node, Str item, uint32_t level, Sink *sink)
{
    const bool wants_leaves = node->first == PATH_LEVEL_LAST && node->last == PATH_LEVEL_LAST;
    if (level >= node->first || (wants_leaves && level > 0 && !jsonb_is_container(item))) {
        const Status st = pass(r, node, item, sink);
        /* As in PostgreSQL, a silent error on the container at the top does not end the path. */
        TRY(st == ST_NOT_FOUND && level == 0 && jsonb_is_container(item) ? ST_OK : st);
    }
    if (!jsonb_is_container(item) || level >= node->last) {
        return ST_OK;
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(r->fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    const JsonbList l = jsonb_list(item);
    for (uint32_t i = 0; i < l.n; i++) {
        TRY(descend(r, node, jsonb_item(&l, i), level + 1, sink));
    }
    return ctx_work(r->fx->cx, 16 * (size_t)l.n);
}

static Status descendants(Run *r, const PathNode *node, Str item, Sink *sink)
{
    const bool ignored = r->ignores_structure;
    r->ignores_structure = true;
    const Status st = descend(r, node, item, 0, sink);
    r->ignores_structure = ignored;
    return st;
}

/* ---- methods ---- */

static Status type(Run *r, const PathNode *node, Str item, Sink *sink)
{
    TRY(jsonb_of_string(r->fx, str_from(path_is_time(item) ? path_time_type(item) : jsonb_type_name(item)), &item));
    return pass(r, node, item, sink);
}

static Status size(Run *r, const PathNode *node, Str item, Sink *sink)
{
    if (jsonb_form(item) != JSONB_ARRAY && !r->is_lax) {
        return wrong_structure(r, ST_SQL_JSON_ARRAY_NOT_FOUND, "item method .size()", "array");
    }
    return pass_integer(r, node, jsonb_form(item) == JSONB_ARRAY ? jsonb_list(item).n : 1, sink);
}

static Status rounding(Run *r, const PathNode *node, Str item, Sink *sink)
{
    Num number, result;
    if (!jsonb_is_number(item)) {
        return wrong_item(r, node, ST_NON_NUMERIC_SQL_JSON_ITEM, "a numeric value");
    }
    TRY(jsonb_number(r->fx, item, &number));
    result = number;
    result.kind = NUM_POS;
    if (node->op != PATH_ABS) {
        TRY(computed(r, (node->op == PATH_FLOOR ? num_floor : num_ceil)(r->fx->cx, r->fx->arena, &number, &result)));
    }
    return pass_number(r, node, &result, sink);
}

static Status to_double(Run *r, const PathNode *node, Str item, Sink *sink)
{
    const ValueType float8 = value_type_of(OID_FLOAT8);
    FnCtx *fx = r->fx;
    Str text = {0};
    double value = 0;
    Num number;
    if (!jsonb_is_number(item) && !is_plain_string(item)) {
        return wrong_item(r, node, ST_NON_NUMERIC_SQL_JSON_ITEM, "a string or numeric value");
    }
    TRY(jsonb_text(fx, item, &text));
    if (type_in(fx, &float8, text, fx->arena, &value) != ST_OK || !__builtin_isfinite(value)) {
        err_clear(fx->cx->err);
        return fail(r, ST_NON_NUMERIC_SQL_JSON_ITEM,
                    jsonb_is_number(item)
                        ? "numeric argument of jsonpath item method .double() is out of range for type double precision"
                        : "string argument of jsonpath item method .double() is not a valid representation of a double "
                          "precision number");
    }
    if (jsonb_is_number(item)) {
        return pass(r, node, item, sink);
    }
    TRY(num_from_f64(fx->cx, fx->arena, value, 15, &number));
    return pass_number(r, node, &number, sink);
}

/* The id tells objects apart: it is the offset of one in the document, or else a number above all offsets. */
static Status key_values(Run *r, const PathNode *node, Str item, Sink *sink)
{
    const uintptr_t offset = (uintptr_t)item.p - (uintptr_t)r->call->root.p;
    Str id = {0};
    if (jsonb_form(item) != JSONB_OBJECT) {
        return wrong_item(r, node, ST_SQL_JSON_OBJECT_NOT_FOUND, "an object");
    }
    TRY(jsonb_of_integer(r->fx, offset < r->call->root.len ? (int64_t)offset : ++r->made_objects * 10000000000, &id));
    const JsonbList l = jsonb_list(item);
    for (uint32_t i = 0; i < l.n; i++) {
        JsonbMember pair[] = {{STR_LIT("id"), id}, {STR_LIT("key"), {0}}, {STR_LIT("value"), jsonb_item(&l, i)}};
        Str object = {0};
        TRY(jsonb_of_string(r->fx, jsonb_key(&l, i), &pair[1].value));
        TRY(jsonb_make(r->fx, JSONB_OBJECT, pair, ARRAY_LEN(pair), &object));
        TRY(pass(r, node, object, sink));
    }
    return ST_OK;
}

static Status datetime(Run *r, const PathNode *node, Str item, Sink *sink)
{
    const Status wrong = ST_INVALID_ARGUMENT_FOR_SQL_JSON_DATETIME_FUNCTION;
    const Str text = jsonb_string(item);
    if (!is_plain_string(item)) {
        return wrong_item(r, node, wrong, "a string");
    }
    Str iso = text;
    TRY(node->text.p != NULL ? date_template_check(r->fx, node->text) : ST_OK);
    TRY(node->text.p != NULL ? computed(r, date_template_read_iso(r->fx, text, node->text, &iso)) : ST_OK);
    Status st = path_time_read(r->fx, iso, &item);
    st = st == ST_OK && node->op != PATH_DATETIME ? path_time_convert(r->fx, node, r->call->uses_zone, &item) : st;
    if (st == ST_NOT_FOUND) {
        return fail(r, wrong, "%s format is not recognized: \"%.*s\"", path_op_name(node->op), (int)text.len, text.p);
    }
    return st == ST_OK ? pass(r, node, item, sink) : st;
}

static Status method(Run *r, const PathNode *node, Str item, Sink *sink)
{
    if (node->op >= PATH_DATETIME) {
        return datetime(r, node, item, sink);
    }
    TRY(computed(r, path_convert(r->fx, node, item, &item)));
    return pass(r, node, item, sink);
}

/* ---- a node ---- */

static bool is_for_each_element(PathOp op)
{
    return op == PATH_KEY || op == PATH_ANY_KEY || op == PATH_FILTER || op >= PATH_ABS;
}

static Status apply(Run *r, const PathNode *node, Str item, bool unwraps, Sink *sink)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(r->fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(ctx_work(r->fx->cx, 16));
    if (unwraps && jsonb_form(item) == JSONB_ARRAY && is_for_each_element(node->op)) {
        const JsonbList l = jsonb_list(item);
        for (uint32_t i = 0; i < l.n; i++) {
            TRY(apply(r, node, jsonb_item(&l, i), false, sink));
        }
        return ST_OK;
    }
    switch (node->op) {
    case PATH_PLUS:
    case PATH_MINUS: return unary(r, node, item, sink);
    case PATH_LITERAL: return pass(r, node, node->text, sink);
    case PATH_VARIABLE: return variable(r, node, sink);
    case PATH_ROOT: return pass(r, node, r->call->root, sink);
    case PATH_CURRENT: return pass(r, node, r->current, sink);
    case PATH_LAST: return pass_integer(r, node, (int64_t)r->array_size - 1, sink);
    case PATH_KEY: return member(r, node, item, sink);
    case PATH_ANY_KEY:
        return jsonb_form(item) == JSONB_OBJECT
                   ? pass_members(r, node, item, sink)
                   : wrong_structure(r, ST_SQL_JSON_OBJECT_NOT_FOUND, "wildcard member accessor", "object");
    case PATH_INDEXES:
    case PATH_ANY_INDEX: return elements(r, node, item, sink);
    case PATH_DESCENDANTS: return descendants(r, node, item, sink);
    case PATH_FILTER: return filter(r, node, item, sink);
    case PATH_TYPE: return type(r, node, item, sink);
    case PATH_SIZE: return size(r, node, item, sink);
    case PATH_ABS:
    case PATH_FLOOR:
    case PATH_CEILING: return rounding(r, node, item, sink);
    case PATH_DOUBLE: return to_double(r, node, item, sink);
    case PATH_KEYVALUE: return key_values(r, node, item, sink);
    default:
        return node->op <= PATH_EXISTS   ? pass_truth(r, node, item, sink)
               : node->op <= PATH_MODULO ? binary(r, node, item, sink)
                                         : method(r, node, item, sink);
    }
}

Status path_run(FnCtx *fx, const Path *path, const PathCall *call, JsonbMembers *found)
{
    const bool is_lax = !path->is_strict;
    Run r = {fx, call, is_lax, call->is_silent, is_lax, call->root, 0, 0};
    Sink sink = {.items = *found, .wants_first = call->wants_first && is_lax};
    if (call->variables.p != NULL && jsonb_form(call->variables) != JSONB_OBJECT) {
        const Status st = err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "\"vars\" argument is not an object");
        err_detail(fx->cx->err, "Jsonpath parameters should be encoded as key-value pairs of \"vars\" object.");
        return st;
    }
    const Status st = apply(&r, path->chain, call->root, is_lax, &sink);
    *found = sink.items;
    for (uint32_t i = 0; i < found->n && (st == ST_OK || st == ST_END || st == ST_NOT_FOUND); i++) {
        Str *item = &found->v[i].value;
        TRY(path_is_time(*item) && !call->keeps_times ? jsonb_of_string(fx, jsonb_string(*item), item) : ST_OK);
    }
    return st == ST_END ? ST_OK : st;
}
