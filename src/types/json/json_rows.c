/*
 * types/json/json_rows.c: json taken apart: paths, elements, members.
 */
#include "types/array/array.h"
#include "types/json/json.h"
#include "types/srf_rows.h"

/* ---- paths ---- */

/* An index of an array, as a path spells it. */
static bool index_of(Str s, int32_t *out)
{
    int64_t v = 0;
    size_t i = s.len > 0 && (s.p[0] == '-' || s.p[0] == '+');
    bool ok = i < s.len;
    for (; i < s.len && ok; i++) {
        v = v * 10 + (s.p[i] - '0');
        ok = s.p[i] >= '0' && s.p[i] <= '9' && v <= INT32_MAX;
    }
    *out = (int32_t)(s.len > 0 && s.p[0] == '-' ? -v : v);
    return ok;
}

/* p NULL: there is nothing at the path. */
static Status follow(FnCtx *fx, Str json, const ArrayView *path, Str *out)
{
    *out = json;
    for (uint32_t i = 0; i < path->n && out->p != NULL; i++) {
        StrView step;
        int32_t index = 0;
        if (array_is_null(path, i)) {
            *out = (Str){NULL, 0};
            return ST_OK;
        }
        array_element(path, i, &step);
        Str name = strview_str(&step);
        bool by_name = json_first(*out) == '{';
        if (!by_name && !index_of(name, &index)) {
            *out = (Str){NULL, 0};
            return ST_OK;
        }
        Status st = json_member(fx->cx, *out, by_name ? &name : NULL, index, out);
        if (st != ST_OK) {
            return st;
        }
    }
    return ST_OK;
}

/* What an empty path leads to: a scalar keeps the blanks before it, which a text of a string has not. */
static Str whole_value(Str json, bool as_text)
{
    Str value = json_trim(json);
    bool keeps = strchr("{[", value.p[0]) == NULL && !(as_text && value.p[0] == '"') && !(as_text && value.p[0] == 'n');
    return keeps ? (Str){json.p, (size_t)(value.p + value.len - json.p)} : value;
}

static Status path_rows(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out,
                        bool as_text)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArrayView path;
        Str found;
        bool is_null = false;
        array_view(vec_at(args[1], row), &path);
        FAIL_IF(follow(fx, strview_str(vec_at(args[0], row)), &path, &found));
        found = path.n == 0 ? whole_value(found, as_text) : found;
        FAIL_IF(json_give(fx, found, as_text, &out->heap, vec_at(out, row), &is_null));
        if (is_null) {
            vec_set_null(out, row);
        }
    }
    return ST_OK;
}
KERNEL_FN(k_path)
{
    return path_rows(fx, args, sel, n, out, false);
}
KERNEL_FN(k_path_text)
{
    return path_rows(fx, args, sel, n, out, true);
}

/* ---- rows of members ---- */

typedef struct Rows {
    FnCtx *fx;
    SrfState *state;
    bool keys, values, as_text;
    Status st; /* the first error ends the rows */
} Rows;

static void add_member(void *arg, const JsonMember *m)
{
    Rows *r = arg;
    StrView key;
    StrView value;
    bool no_key = false;
    bool no_value = false;
    const void *row[2];
    unsigned n = 0;
    if (r->st != ST_OK) {
        return;
    }
    ArenaMark mark = arena_mark(r->fx->arena);
    if (r->keys) {
        r->st = json_give(r->fx, m->name, true, r->fx->arena, &key, &no_key);
        row[n++] = &key;
    }
    if (r->values && r->st == ST_OK) {
        r->st = json_give(r->fx, m->value, r->as_text, r->fx->arena, &value, &no_value);
        row[n++] = no_value ? NULL : &value;
    }
    r->st = r->st != ST_OK ? r->st : srf_add(r->fx, r->state, row);
    r->st = r->st != ST_OK ? r->st : ctx_poll(r->fx->cx);
    arena_rewind(r->fx->arena, mark);
}

static Status wrong_kind(FnCtx *fx, const char *message)
{
    return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, message, fx->call->fn->name);
}

static Status members(FnCtx *fx, SrfState *state, const void *json, Rows r)
{
    Str text = strview_str(json);
    r.fx = fx;
    r.state = state;
    Status st = json_members(fx->cx, text, add_member, &r);
    return st != ST_OK ? st : r.st;
}

Status json_elements_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    char first = json_first(strview_str(values[0]));
    if (first != '[') {
        return wrong_kind(fx, first == '{' ? "cannot call %s on a non-array" : "cannot call %s on a scalar");
    }
    return members(fx, state, values[0], (Rows){.values = true, .as_text = fx->call->result.oid == OID_TEXT});
}

Status json_keys_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    char first = json_first(strview_str(values[0]));
    if (first != '{') {
        return wrong_kind(fx, first == '[' ? "cannot call %s on an array" : "cannot call %s on a scalar");
    }
    return members(fx, state, values[0], (Rows){.keys = true});
}

Status json_each_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    char first = json_first(strview_str(values[0]));
    if (first != '{') {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE,
                       first == '[' ? "cannot deconstruct an array as an object" : "cannot deconstruct a scalar");
    }
    bool as_text = strcmp(fx->call->fn->name, "json_each_text") == 0;
    return members(fx, state, values[0], (Rows){.keys = true, .values = true, .as_text = as_text});
}

KERNEL_LIST(json_rows_kernel_list, K("json_extract_path", k_path), K("json_extract_path_text", k_path_text))
