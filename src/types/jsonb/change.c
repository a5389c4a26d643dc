/*
 * types/jsonb/change.c: functions that make jsonb of other values: building, joining, deleting, and changing at a path.
 */
#include "os/thread.h"
#include "types/array/array.h"
#include "types/json/json.h"
#include "types/jsonb/jsonb.h"

static const Str NO_KEY = {0};

static Status refuse(FnCtx *fx, const char *message)
{
    return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "%s", message);
}

static Status check_stack(FnCtx *fx)
{
    return os_stack_ok(OS_STACK_RESERVE) ? ST_OK : err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
}

static Str arg_or_json_null(const Vector *const *args, unsigned i, uint32_t row)
{
    return vec_is_null(args[i], row) ? jsonb_constant(JSONB_NULL) : jsonb_arg(args, i, row);
}

/* ---- building; the binder has made the keys text and the values jsonb ---- */

static Status build_array(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    JsonbMembers m = {0};
    for (unsigned i = 0; i < fx->call->nargs; i++) {
        TRY(jsonb_add(fx, &m, NO_KEY, arg_or_json_null(args, i, row)));
    }
    return jsonb_make(fx, JSONB_ARRAY, m.v, m.n, out);
}

static Status build_object(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    JsonbMembers m = {0};
    if (fx->call->nargs % 2 != 0) {
        const Status st = refuse(fx, "argument list must have even number of elements");
        err_hint(fx->cx->err, "The arguments of jsonb_build_object() must consist of alternating keys and values.");
        return st;
    }
    for (unsigned i = 0; i < fx->call->nargs; i += 2) {
        if (vec_is_null(args[i], row)) {
            return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "argument %u: key must not be null", i + 1);
        }
        TRY(jsonb_add(fx, &m, jsonb_arg(args, i, row), arg_or_json_null(args, i + 1, row)));
    }
    return jsonb_make(fx, JSONB_OBJECT, m.v, m.n, out);
}

/* Two objects are merged. Otherwise each side that is no array is an element. */
static Status concat(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    const Str sides[2] = {jsonb_arg(args, 0, row), jsonb_arg(args, 1, row)};
    const bool merges = jsonb_form(sides[0]) == JSONB_OBJECT && jsonb_form(sides[1]) == JSONB_OBJECT;
    JsonbMembers m = {0};
    for (unsigned i = 0; i < 2; i++) {
        if (merges || jsonb_form(sides[i]) == JSONB_ARRAY) {
            const JsonbList l = jsonb_list(sides[i]);
            TRY(jsonb_add_range(fx, &m, &l, 0, l.n));
        } else {
            TRY(jsonb_add(fx, &m, NO_KEY, sides[i]));
        }
    }
    return jsonb_make(fx, merges ? JSONB_OBJECT : JSONB_ARRAY, m.v, m.n, out);
}

static Status without_nulls(FnCtx *fx, Str v, bool in_arrays, Str *out)
{
    JsonbMembers m = {0};
    *out = v;
    if (!jsonb_is_container(v)) {
        return ST_OK;
    }
    TRY(check_stack(fx));
    const JsonbList l = jsonb_list(v);
    for (uint32_t i = 0; i < l.n; i++) {
        Str value = jsonb_item(&l, i);
        if ((l.n_keys == 0 && !in_arrays) || jsonb_form(value) != JSONB_NULL) {
            TRY(without_nulls(fx, value, in_arrays, &value));
            TRY(jsonb_add(fx, &m, l.n_keys > 0 ? jsonb_key(&l, i) : NO_KEY, value));
        }
    }
    return jsonb_make(fx, jsonb_form(v), m.v, m.n, out);
}

static Status strip_nulls(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    const bool in_arrays = fx->call->nargs > 1 && *(const uint8_t *)vec_at(args[1], row) != 0;
    return without_nulls(fx, jsonb_arg(args, 0, row), in_arrays, out);
}

/* ---- lists of texts ---- */

typedef struct Texts {
    const Str *v; /* p NULL: NULL */
    uint32_t n;
} Texts;

static Status texts_of(FnCtx *fx, const StrView *array, Texts *out)
{
    ArrayView a;
    array_view(array, &a);
    if (a.ndim > 1) {
        return err_set(fx->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts");
    }
    StrView *views = ARENA_ARRAY(fx->arena, StrView, a.n); /* a short text lies in its view */
    Str *texts = ARENA_ARRAY(fx->arena, Str, a.n);
    if (views == NULL || texts == NULL) {
        return ctx_nomem(fx->cx, a.n * sizeof *texts);
    }
    for (uint32_t i = 0; i < a.n; i++) {
        array_element(&a, i, &views[i]);
        texts[i] = array_is_null(&a, i) ? (Str){0} : strview_str(&views[i]);
    }
    *out = (Texts){texts, a.n};
    return ST_OK;
}

/* ---- deleting ---- */

/* Without the keys, or the strings of an array, that are among `names`. */
static Status without_names(FnCtx *fx, Str v, Texts names, Str *out)
{
    JsonbMembers unwanted = {0}, kept = {0};
    Str set = {0};
    if (!jsonb_is_container(v)) {
        return refuse(fx, "cannot delete from scalar");
    }
    for (uint32_t i = 0; i < names.n; i++) {
        TRY(names.v[i].p != NULL ? jsonb_add(fx, &unwanted, names.v[i], jsonb_constant(JSONB_NULL)) : ST_OK);
    }
    TRY(jsonb_make(fx, JSONB_OBJECT, unwanted.v, unwanted.n, &set));
    const JsonbList l = jsonb_list(v);
    for (uint32_t i = 0; i < l.n; i++) {
        const Str value = jsonb_item(&l, i);
        const bool has_name = l.n_keys > 0 || jsonb_form(value) == JSONB_STRING;
        if (!has_name || jsonb_field(set, l.n_keys > 0 ? jsonb_key(&l, i) : jsonb_string(value)).p == NULL) {
            TRY(jsonb_add_range(fx, &kept, &l, i, i + 1));
        }
    }
    return jsonb_make(fx, jsonb_form(v), kept.v, kept.n, out);
}

static Status delete_name(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    const Str name = jsonb_arg(args, 1, row);
    return without_names(fx, jsonb_arg(args, 0, row), (Texts){&name, 1}, out);
}

static Status delete_names(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    Texts names = {0};
    TRY(texts_of(fx, vec_at(args[1], row), &names));
    return without_names(fx, jsonb_arg(args, 0, row), names, out);
}

/* The container with its members from..to-1 replaced by `gap` nulls and `added`, unless the p of its value is NULL. */
static Status splice(FnCtx *fx, Str v, uint32_t from, uint32_t to, uint32_t gap, JsonbMember added, Str *out)
{
    const JsonbList l = jsonb_list(v);
    JsonbMembers m = {0};
    TRY(jsonb_add_range(fx, &m, &l, 0, from));
    for (uint32_t i = 0; i < gap; i++) {
        TRY(jsonb_add(fx, &m, NO_KEY, jsonb_constant(JSONB_NULL)));
    }
    TRY(added.value.p != NULL ? jsonb_add(fx, &m, added.key, added.value) : ST_OK);
    TRY(jsonb_add_range(fx, &m, &l, to, l.n));
    return jsonb_make(fx, jsonb_form(v), m.v, m.n, out);
}

static Status delete_index(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    const Str v = jsonb_arg(args, 0, row);
    int64_t index = *(const int32_t *)vec_at(args[1], row);
    if (jsonb_form(v) != JSONB_ARRAY) {
        return refuse(fx, jsonb_is_container(v) ? "cannot delete from object using integer index"
                                                : "cannot delete from scalar");
    }
    const uint32_t n = jsonb_list(v).n;
    index += index < 0 ? n : 0;
    *out = v;
    return index < 0 || index >= n
               ? ST_OK
               : splice(fx, v, (uint32_t)index, (uint32_t)index + 1, 0, (JsonbMember){.key = {0}}, out);
}

/* ---- changing at a path ---- */

typedef enum Action {
    DELETE,
    REPLACE,
    CREATE, /* or replace */
    INSERT_BEFORE,
    INSERT_AFTER,
    ASSIGN, /* CREATE that also makes the containers on the way, and fills arrays with nulls up to the index */
} Action;

typedef struct Change {
    FnCtx *fx;
    Action action;
    Texts path;
    Str value; /* p is NULL for DELETE */
} Change;

static Status change_at(const Change *c, Str v, uint32_t level, Str *out);

/* What stands at a place that step `level` names and that does not exist yet; p NULL: nothing is made there. */
static Status new_member(const Change *c, uint32_t level, Str *out)
{
    int32_t index = 0;
    if (level + 1 == c->path.n || c->action != ASSIGN) {
        *out = level + 1 == c->path.n && c->action >= CREATE ? c->value : (Str){0};
        return ST_OK;
    }
    const bool is_index = jsonb_index_of(c->path.v[level + 1], &index);
    JsonbMember member = {.key = c->path.v[level + 1]};
    TRY(new_member(c, level + 1, &member.value));
    return splice(c->fx, jsonb_constant(is_index ? JSONB_ARRAY : JSONB_OBJECT), 0, 0, index > 0 ? (uint32_t)index : 0,
                  member, out);
}

static Status change_object(const Change *c, Str v, uint32_t level, Str *out)
{
    JsonbMember member = {c->path.v[level], jsonb_field(v, c->path.v[level])};
    const uint32_t n = jsonb_list(v).n;
    if (member.value.p == NULL) {
        TRY(new_member(c, level, &member.value));
    } else if (level + 1 < c->path.n) {
        TRY(change_at(c, member.value, level + 1, &member.value));
    } else if (c->action == DELETE) {
        return without_names(c->fx, v, (Texts){&member.key, 1}, out);
    } else if (c->action == INSERT_BEFORE || c->action == INSERT_AFTER) {
        const Status st = refuse(c->fx, "cannot replace existing key");
        err_hint(c->fx->cx->err, "Try using the function jsonb_set to replace key value.");
        return st;
    } else {
        member.value = c->value;
    }
    return splice(c->fx, v, n, n, 0, member, out); /* the later of two equal keys counts */
}

static Status change_array(const Change *c, Str v, uint32_t level, Str *out)
{
    const Str step = c->path.v[level];
    const uint32_t n = jsonb_list(v).n;
    JsonbMember member = {.value = c->value};
    int32_t given = 0;
    if (!jsonb_index_of(step, &given)) {
        return err_set(c->fx->cx->err, ST_INVALID_TEXT_REPRESENTATION,
                       "path element at position %u is not an integer: \"%.*s\"", level + 1, (int)step.len, step.p);
    }
    const int64_t index = given < 0 ? (int64_t)given + n : given;
    if (index < 0 && c->action == ASSIGN) {
        return err_set(c->fx->cx->err, ST_INVALID_PARAMETER_VALUE, "path element at position %u is out of range: %d",
                       level + 1, given);
    }
    if (index < 0 || index >= n) {
        const uint32_t end = index < 0 ? 0 : n;
        TRY(new_member(c, level, &member.value));
        return splice(c->fx, v, end, end, c->action == ASSIGN ? (uint32_t)(index - n) : 0, member, out);
    }
    const uint32_t at = (uint32_t)index;
    if (level + 1 < c->path.n) {
        TRY(change_at(c, jsonb_element(v, at), level + 1, &member.value));
        return splice(c->fx, v, at, at + 1, 0, member, out);
    }
    return splice(c->fx, v, at + (c->action == INSERT_AFTER), at + (c->action != INSERT_BEFORE), 0, member, out);
}

static Status change_at(const Change *c, Str v, uint32_t level, Str *out)
{
    Error *err = c->fx->cx->err;
    TRY(check_stack(c->fx));
    if (c->path.v[level].p == NULL) {
        return err_set(err, ST_NULL_VALUE_NOT_ALLOWED, "path element at position %u is null", level + 1);
    }
    if (jsonb_is_container(v)) {
        return jsonb_form(v) == JSONB_OBJECT ? change_object(c, v, level, out) : change_array(c, v, level, out);
    }
    if (c->action == ASSIGN) {
        const Status st = refuse(c->fx, "cannot replace existing key");
        err_detail(err, "The path assumes key is a composite object, but it is a scalar value.");
        return st;
    }
    *out = v;
    return ST_OK;
}

/* The first two arguments are the value and the path. */
static Status change(FnCtx *fx, const Vector *const *args, uint32_t row, Action action, Str value, Str *out)
{
    const Str v = jsonb_arg(args, 0, row);
    Change c = {.fx = fx, .action = action, .value = value};
    TRY(texts_of(fx, vec_at(args[1], row), &c.path));
    if (!jsonb_is_container(v)) {
        return refuse(fx, action == DELETE ? "cannot delete path in scalar" : "cannot set path in scalar");
    }
    *out = v;
    return c.path.n == 0 || (action < CREATE && jsonb_list(v).n == 0) ? ST_OK : change_at(&c, v, 0, out);
}

static bool flag(const Vector *const *args, uint32_t row)
{
    return *(const uint8_t *)vec_at(args[3], row) != 0;
}

static Status delete_path(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    return change(fx, args, row, DELETE, (Str){0}, out);
}

static Status set(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    return change(fx, args, row, flag(args, row) ? CREATE : REPLACE, arg_or_json_null(args, 2, row), out);
}

static Status insert(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    return change(fx, args, row, flag(args, row) ? INSERT_AFTER : INSERT_BEFORE, jsonb_arg(args, 2, row), out);
}

static Status set_lax(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    if (vec_is_null(args[0], row) || vec_is_null(args[1], row) || vec_is_null(args[3], row)) {
        return ST_OK;
    }
    const bool is_given = !vec_is_null(args[4], row);
    const Str treatment = is_given ? jsonb_arg(args, 4, row) : STR_LIT("");
    if (is_given && (!vec_is_null(args[2], row) || str_eq(treatment, STR_LIT("use_json_null")))) {
        return set(fx, args, row, out);
    }
    if (str_eq(treatment, STR_LIT("delete_key"))) {
        return delete_path(fx, args, row, out);
    }
    if (str_eq(treatment, STR_LIT("return_target"))) {
        *out = jsonb_arg(args, 0, row);
        return ST_OK;
    }
    if (!str_eq(treatment, STR_LIT("raise_exception"))) {
        return refuse(fx, "null_value_treatment must be \"delete_key\", \"return_target\", \"use_json_null\", or "
                          "\"raise_exception\"");
    }
    const Status st = err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "JSON value must not be null");
    err_detail(fx->cx->err, "Exception was raised because null_value_treatment is \"raise_exception\".");
    err_hint(fx->cx->err,
             "To avoid, either change the null_value_treatment argument or ensure that an SQL NULL is not passed.");
    return st;
}

/* The container, the value to store, then the subscripts. */
static Status assign(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    Str steps[FN_CALL_ARGS] = {{0}};
    const Change c = {fx, ASSIGN, {steps, fx->call->nargs - 2u}, arg_or_json_null(args, 1, row)};
    ASSERT(fx->call->nargs > 2 && fx->call->nargs <= FN_CALL_ARGS);
    for (unsigned i = 0; i < c.path.n; i++) {
        if (vec_is_null(args[i + 2], row)) {
            return err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "jsonb subscript in assignment must not be null");
        }
        TRY(jsonb_subscript_text(fx, args, i + 2, row, &steps[i]));
    }
    const Str empty = jsonb_constant(fn_arg_type(fx->call, 2)->oid == OID_INT4 ? JSONB_ARRAY : JSONB_OBJECT);
    return change_at(&c, vec_is_null(args[0], row) ? empty : jsonb_arg(args, 0, row), 0, out);
}

Status k_jsonb_put(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return jsonb_each_row(fx, args, sel, n, out, assign);
}

KERNEL_FN(k_build_array)
{
    return fx->call->variadic ? k_json_array_of_variadic(fx, args, sel, n, out)
                              : jsonb_each_row(fx, args, sel, n, out, build_array);
}
KERNEL_FN(k_build_object)
{
    return fx->call->variadic ? k_json_object_of_variadic(fx, args, sel, n, out)
                              : jsonb_each_row(fx, args, sel, n, out, build_object);
}
JSONB_KERNEL(k_concat, concat)
JSONB_KERNEL(k_strip_nulls, strip_nulls)
JSONB_KERNEL(k_delete_name, delete_name)
JSONB_KERNEL(k_delete_names, delete_names)
JSONB_KERNEL(k_delete_index, delete_index)
JSONB_KERNEL(k_delete_path, delete_path)
JSONB_KERNEL(k_set, set)
JSONB_KERNEL(k_set_lax, set_lax)
JSONB_KERNEL(k_insert, insert)

KERNEL_LIST(jsonb_change_kernel_list, K("jsonb_build_array", k_build_array, FN_READS_SETTINGS | FN_SPREADS_ARRAY_F4),
            K("jsonb_build_array_noargs", k_build_array, FN_READS_SETTINGS),
            K("jsonb_build_object", k_build_object, FN_READS_SETTINGS | FN_SPREADS_ARRAY_F4 | FN_TAKES_PAIRS),
            K("jsonb_build_object_noargs", k_build_object, FN_READS_SETTINGS), K("jsonb_concat", k_concat),
            K("jsonb_strip_nulls", k_strip_nulls), K("jsonb_delete", k_delete_name),
            K("jsonb_delete_array", k_delete_names), K("jsonb_delete_idx", k_delete_index),
            K("jsonb_delete_path", k_delete_path), K("jsonb_set", k_set), K("jsonb_set_lax", k_set_lax),
            K("jsonb_insert", k_insert))
