/*
 * types/json/json_construct.c: JSON_OBJECT, JSON_ARRAY, JSON_SCALAR, JSON_SERIALIZE, JSON() and IS JSON (see sql_json.h).
 */
#include "base/sort.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/array/record.h"
#include "types/heap_text.h"
#include "types/io.h"
#include "types/json/json.h"
#include "types/json/sql_json.h"
#include "types/jsonb/jsonb.h"
#include "types/text/database_bytes.h"
#include "types/text/text_format.h"

/* ---- unique keys ---- */

typedef struct Keys {
    FnCtx *fx;
    bool is_deep;
    JsonbMembers members;
    Str duplicate; /* in a value */
    Status status;
} Keys;

static Status add_key(Keys *k, Str token)
{
    StrView *key = ARENA_NEW(k->fx->arena, StrView); /* a short text lies in its view */
    bool is_null = false;
    TRY(key != NULL ? json_give(k->fx, token, true, k->fx->arena, key, &is_null) : ctx_nomem(k->fx->cx, sizeof *key));
    return jsonb_add(k->fx, &k->members, strview_str(key), token);
}

static void note_member(void *arg, const JsonMember *m)
{
    Keys *k = arg;
    if (k->status == ST_OK && m->name.len > 0) {
        k->status = add_key(k, m->name);
    }
    if (k->status == ST_OK && k->is_deep && k->duplicate.p == NULL) {
        k->status = json_find_duplicate(k->fx, m->value, true, &k->duplicate);
    }
}

static int by_key(const void *a, const void *b, void *arg)
{
    (void)arg;
    return str_cmp(((const JsonbMember *)a)->key, ((const JsonbMember *)b)->key);
}

static Status find_among_keys(Keys *k, Str *out_token)
{
    TRY(sort_array(k->fx->cx, k->members.v, k->members.n, sizeof *k->members.v, by_key, NULL));
    for (uint32_t i = 1; i < k->members.n && out_token->p == NULL; i++) {
        *out_token = str_eq(k->members.v[i - 1].key, k->members.v[i].key) ? k->members.v[i].value : *out_token;
    }
    return ST_OK;
}

Status json_find_duplicate(FnCtx *fx, Str text, bool is_deep, Str *out_token)
{
    Keys k = {.fx = fx, .is_deep = is_deep};
    *out_token = (Str){0};
    if (json_first(text) != '{' && json_first(text) != '[') {
        return ST_OK;
    }
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(json_members(fx->cx, text, note_member, &k));
    TRY(k.status);
    *out_token = k.duplicate;
    return k.members.n > 1 ? find_among_keys(&k, out_token) : ST_OK;
}

Status json_refuse_duplicate(FnCtx *fx, Str token)
{
    return token.p == NULL ? ST_OK
                           : err_set(fx->cx->err, ST_DUPLICATE_JSON_OBJECT_KEY_VALUE,
                                     "duplicate JSON object key value: %.*s", (int)token.len, token.p);
}

/* ---- constructors ---- */

Status json_put_key(FnCtx *fx, const ValueType *t, const void *key, StrBuf *out)
{
    StrBuf text;
    if (t->oid == OID_RECORD || t->oid == OID_JSON || t->oid == OID_JSONB || type_element(t->oid) != 0) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE,
                       "key value must be scalar, not array, composite, or json");
    }
    strbuf_init(&text, fx->cx->budget);
    const Status st = json_put_value(fx, t, key, false, &text);
    const bool is_quoted = text.len > 0 && text.p[0] == '"';
    strbuf_puts(out, is_quoted ? "" : "\"");
    strbuf_append(out, text.p, text.len);
    strbuf_puts(out, is_quoted ? "" : "\"");
    out->failed |= text.failed;
    strbuf_done(&text);
    return st;
}

static Status put_field(FnCtx *fx, const RecordField *field, StrBuf *out)
{
    strbuf_puts(out, field->is_null ? "null" : "");
    return field->is_null ? ST_OK : json_put_value(fx, &field->type, field->value, false, out);
}

static JsonClauses clauses_of(const Vector *const *args, uint32_t row)
{
    return json_clauses_unpack(*(const int32_t *)vec_at(args[1], row));
}

static Status put_array(FnCtx *fx, const Vector *const *args, uint32_t row, StrBuf *out)
{
    RecordWalk walk = record_walk(vec_at(args[0], row));
    RecordField element;
    strbuf_putc(out, '[');
    while (record_next(&walk, &element)) {
        if (!element.is_null || !clauses_of(args, row).absent_on_null) {
            strbuf_puts(out, out->len > 1 ? ", " : "");
            TRY(put_field(fx, &element, out));
        }
    }
    strbuf_putc(out, ']');
    return ST_OK;
}

static Status null_key(FnCtx *fx, uint32_t argument)
{
    return fx->call->result.oid == OID_JSONB
               ? err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "argument %u: key must not be null", argument)
               : err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "null value not allowed for object key");
}

static Status note_key(Keys *k, const StrBuf *text, size_t from)
{
    const Str token = {text->failed ? NULL : arena_copy(k->fx->arena, text->p + from, text->len - from),
                       text->len - from};
    return token.p != NULL ? jsonb_add(k->fx, &k->members, token, token) : ctx_nomem(k->fx->cx, token.len);
}

/* The key of a member that is left out must be unique too. */
static Status put_object(FnCtx *fx, const Vector *const *args, uint32_t row, StrBuf *out)
{
    const JsonClauses clauses = clauses_of(args, row);
    RecordWalk walk = record_walk(vec_at(args[0], row));
    RecordField key, value;
    Keys keys = {.fx = fx};
    Str duplicate = {0};
    strbuf_putc(out, '{');
    for (uint32_t argument = 1; record_next(&walk, &key) && record_next(&walk, &value); argument += 2) {
        const size_t before = out->len;
        const bool is_absent = value.is_null && clauses.absent_on_null;
        if (is_absent && !clauses.unique && fx->call->result.oid == OID_JSON) {
            continue;
        }
        strbuf_puts(out, before > 1 ? ", " : "");
        const size_t key_at = out->len;
        TRY(key.is_null ? null_key(fx, argument) : json_put_key(fx, &key.type, key.value, out));
        TRY(clauses.unique ? note_key(&keys, out, key_at) : ST_OK);
        strbuf_puts(out, " : ");
        TRY(put_field(fx, &value, out));
        out->len = is_absent && !out->failed ? before : out->len;
    }
    strbuf_putc(out, '}');
    TRY(keys.members.n > 1 ? find_among_keys(&keys, &duplicate) : ST_OK);
    return json_refuse_duplicate(fx, duplicate);
}

static Status put_scalar(FnCtx *fx, const Vector *const *args, uint32_t row, StrBuf *out)
{
    return json_put_value(fx, &fx->call->args[0], vec_at(args[0], row), false, out);
}

static Status put_elements(FnCtx *fx, const ArrayView *a, bool is_object, StrBuf *out)
{
    const ValueType type = type_of_elements(&fx->call->args[0], a->elem);
    strbuf_putc(out, is_object ? '{' : '[');
    for (uint32_t i = 0; i < a->n; i++) {
        RecordField element = {.type = type, .is_null = array_is_null(a, i)};
        const bool is_key = is_object && i % 2 == 0;
        strbuf_puts(out, i == 0 ? "" : is_object && !is_key ? " : " : ", ");
        if (!element.is_null) {
            array_element(a, i, element.value);
        } else if (is_key) {
            return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "argument %u cannot be null", i + 1);
        }
        TRY(is_key ? json_put_key(fx, &type, element.value, out) : put_field(fx, &element, out));
        TRY(ctx_work(fx->cx, 32));
    }
    strbuf_putc(out, is_object ? '}' : ']');
    return ST_OK;
}

static Status put_variadic_array(FnCtx *fx, const Vector *const *args, uint32_t row, StrBuf *out)
{
    ArrayView a;
    array_view(vec_at(args[0], row), &a);
    return put_elements(fx, &a, false, out);
}

static Status put_variadic_object(FnCtx *fx, const Vector *const *args, uint32_t row, StrBuf *out)
{
    ArrayView a;
    array_view(vec_at(args[0], row), &a);
    return a.n % 2 == 0
               ? put_elements(fx, &a, true, out)
               : err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "argument list must have even number of elements");
}

typedef Status TextFn(FnCtx *fx, const Vector *const *args, uint32_t row, StrBuf *out);

static Status give_text(FnCtx *fx, StrBuf *text, Vector *out, uint32_t row)
{
    if (!text->failed && fx->call->result.oid == OID_JSONB) {
        return jsonb_parse_into(fx, strbuf_str(text), &out->heap, vec_at(out, row));
    }
    return heap_take_text(&out->heap, text, vec_at(out, row)) ? ST_OK : ctx_nomem(fx->cx, text->len);
}

static Status construct(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out, TextFn *put)
{
    StrBuf text;
    Status st = ST_OK;
    strbuf_init(&text, fx->cx->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        const ArenaMark mark = arena_mark(fx->arena);
        const uint32_t row = sel_row(sel, i);
        if (vec_is_null(args[0], row)) {
            vec_set_null(out, row);
            continue;
        }
        strbuf_reset(&text);
        st = put(fx, args, row, &text);
        st = st == ST_OK ? give_text(fx, &text, out, row) : st;
        st = st == ST_OK ? st : fn_fail(fx, row, st);
        arena_rewind(fx->arena, mark);
    }
    strbuf_done(&text);
    return st;
}

#define CONSTRUCTOR(name, put)                                                                                         \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        return construct(fx, args, sel, n, out, put);                                                                  \
    }
CONSTRUCTOR(k_object, put_object)
CONSTRUCTOR(k_array, put_array)
CONSTRUCTOR(k_scalar, put_scalar)

Status k_json_array_of_variadic(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return construct(fx, args, sel, n, out, put_variadic_array);
}

Status k_json_object_of_variadic(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    return construct(fx, args, sel, n, out, put_variadic_object);
}

/* ---- texts ---- */

static Status serialize(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    StrView *value = ARENA_NEW(fx->arena, StrView);
    *out = vec_is_null(args[0], row) ? (Str){0} : jsonb_arg(args, 0, row);
    if (out->p == NULL) {
        return ST_OK;
    }
    if (fx->call->result.oid == OID_BYTEA) { /* It is UTF-8, for which the bytes of SQL_ASCII are taken. */
        const bool has_bytes = byte_encoding_id(fn_encoding(fx)) == ENC_SQL_ASCII;
        return text_to_database_bytes(fx->cx, has_bytes ? fn_encoding(fx) : NULL, fx->arena, out);
    }
    TRY(value != NULL ? type_in(fx, &fx->call->args[1], *out, fx->arena, value) : ctx_nomem(fx->cx, sizeof *value));
    *out = strview_str(value);
    return ST_OK;
}
JSONB_KERNEL(k_serialize, serialize)

static Status unique(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    Str duplicate = {0};
    *out = jsonb_arg(args, 0, row);
    TRY(json_find_duplicate(fx, *out, true, &duplicate));
    return json_refuse_duplicate(fx, duplicate);
}
JSONB_KERNEL(k_unique, unique)

static bool is_of_type(char first, AstJsonItemType type)
{
    return type == AST_IS_JSON || type == (first == '{'   ? AST_IS_JSON_OBJECT
                                           : first == '[' ? AST_IS_JSON_ARRAY
                                                          : AST_IS_JSON_SCALAR);
}

static Status is_json(FnCtx *fx, Str value, JsonClauses clauses, bool *out_is)
{
    const Oid type = fx->call->args[0].oid;
    Str duplicate = {0};
    if (type == OID_JSONB) {
        const JsonbForm form = jsonb_form(value);
        *out_is = is_of_type(form == JSONB_OBJECT ? '{' : form == JSONB_ARRAY ? '[' : '0', clauses.item_type);
        return ST_OK;
    }
    TRY(type == OID_BYTEA ? check_utf8(fx->cx->err, value) : ST_OK);
    const Status st = type == OID_JSON ? ST_OK : json_check(fx->cx, value);
    if (st == ST_INVALID_TEXT_REPRESENTATION) {
        err_clear(fx->cx->err);
        *out_is = false;
        return ST_OK;
    }
    TRY(st);
    TRY(clauses.unique ? json_find_duplicate(fx, value, true, &duplicate) : ST_OK);
    *out_is = duplicate.p == NULL && is_of_type(json_first(value), clauses.item_type);
    return ST_OK;
}

KERNEL2(k_is_json, StrView, int32_t, uint8_t, const ArenaMark mark = arena_mark(fx->arena); bool is = false;
        FAIL_IF(is_json(fx, strview_str(&a), json_clauses_unpack(b), &is)); r = is; arena_rewind(fx->arena, mark);)

KERNEL_FN(k_stable)
{
    KERNEL_LOOP(int32_t, r = *(const int32_t *)vec_at(args[0], row);)
}

KERNEL_LIST(json_construct_kernel_list, K("rustdb_json_object", k_object), K("rustdb_json_array", k_array),
            K("rustdb_json_scalar", k_scalar), K("rustdb_json_serialize", k_serialize),
            K("rustdb_json_unique", k_unique), K("rustdb_is_json", k_is_json),
            K("rustdb_json_stable", k_stable, FN_READS_CLOCK | FN_READS_SETTINGS))
