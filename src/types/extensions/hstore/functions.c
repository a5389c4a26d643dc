/*
 * types/extensions/hstore/functions.c: the functions of hstore that jsonb has no kernel for.
 */
#include "types/array/record.h"
#include "types/extensions/hstore/hstore.h"
#include "types/extensions/row.h"
#include "types/json/json.h"

static Str str_or_null(const RowCall *r, unsigned i)
{
    return r->args[i] != NULL ? row_str(r, i) : (Str){NULL, 0};
}

static Status give_pairs(RowCall *r, JsonbMembers *m)
{
    Str value = {"", 0};
    TRY(hstore_make(r->fx, m, &value));
    return row_give(r, value);
}

static Status bad_shape(RowCall *r, const char *message)
{
    return err_set(r->cx->err, ST_ARRAY_SUBSCRIPT_ERROR, "%s", message);
}

/* ---- making ---- */

ROW_FN(of_pair)
{
    JsonbMembers m = {0};
    if (r->args[0] == NULL) {
        return row_give_null(r);
    }
    TRY(hstore_add(r->fx, &m, row_str(r, 0), str_or_null(r, 1)));
    return give_pairs(r, &m);
}

ROW_FN(of_arrays)
{
    JsonbMembers m = {0};
    if (r->args[0] == NULL) {
        return row_give_null(r);
    }
    const bool has_values = r->args[1] != NULL;
    const ArrayView keys = row_array(r, 0), values = has_values ? row_array(r, 1) : keys;
    if (keys.ndim > 1 || values.ndim > 1) {
        return bad_shape(r, "wrong number of array subscripts");
    }
    if (keys.n != values.n || (keys.n > 0 && keys.lower[0] != values.lower[0])) {
        return bad_shape(r, "arrays must have same bounds");
    }
    for (uint32_t i = 0; i < keys.n; i++) {
        TRY(hstore_add(r->fx, &m, array_string(&keys, i), has_values ? array_string(&values, i) : (Str){NULL, 0}));
    }
    return give_pairs(r, &m);
}

ROW_FN(of_array)
{
    const ArrayView a = row_array(r, 0);
    JsonbMembers m = {0};
    if (a.ndim > 2) {
        return bad_shape(r, "wrong number of array subscripts");
    }
    if (a.ndim == 2 ? a.dims[1] != 2 : a.n % 2 != 0) {
        return bad_shape(r, a.ndim == 2 ? "array must have two columns" : "array must have even number of elements");
    }
    for (uint32_t i = 0; i < a.n; i += 2) {
        TRY(hstore_add(r->fx, &m, array_string(&a, i), array_string(&a, i + 1)));
    }
    return give_pairs(r, &m);
}

/* The new pair comes first, so it replaces an old one. */
ROW_FN(put)
{
    JsonbMembers m = {0};
    if (r->args[2] == NULL) {
        return err_set(r->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "hstore subscript in assignment must not be null");
    }
    TRY(hstore_add(r->fx, &m, row_str(r, 2), str_or_null(r, 1)));
    if (r->args[0] != NULL) {
        const JsonbList l = jsonb_list(row_str(r, 0));
        TRY(jsonb_add_range(r->fx, &m, &l, 0, l.n));
    }
    return give_pairs(r, &m);
}

/* ---- records ---- */

/* Goes through the fields of a record that may be NULL, with the names and types that its composite type declares. */
typedef struct Fields {
    RecordFields declared;
    RecordWalk walk;
    uint32_t n, next;
} Fields;

static Status open_fields(RowCall *r, Fields *out)
{
    const ValueType *t = &r->fx->call->args[0];
    *out = (Fields){.next = 0};
    if (t->oid != OID_RECORD) {
        return err_set(r->cx->err, ST_DATATYPE_MISMATCH, "first argument must be a rowtype");
    }
    if (r->args[0] != NULL) {
        out->walk = record_walk(r->args[0]);
    }
    /* An index has no catalog at hand, but a whole row carries its names. */
    if (type_is_composite(t) && !(out->walk.named && r->fx->facts->names == NULL)) {
        TRY(record_type_fields(r->fx, t, &out->declared));
    }
    out->n = out->declared.n > 0 ? out->declared.n : out->walk.left;
    return ST_OK;
}

/* The name has a zero byte behind it. */
static Status next_field(RowCall *r, Fields *f, RecordField *out)
{
    const uint32_t i = f->next++;
    *out = (RecordField){.is_null = true};
    (void)record_next(&f->walk, out);
    const char *name = i < f->declared.n     ? f->declared.names[i]
                       : out->name.p != NULL ? arena_strndup(r->arena, out->name.p, out->name.len)
                                             : arena_printf(r->arena, "f%u", i + 1);
    if (name == NULL) {
        return ctx_nomem(r->cx, out->name.len);
    }
    out->name = str_from(name);
    out->type = i < f->declared.n ? f->declared.types[i] : out->type;
    return ST_OK;
}

ROW_FN(of_record)
{
    Fields fields;
    JsonbMembers m = {0};
    TRY(open_fields(r, &fields));
    while (fields.next < fields.n) {
        RecordField f;
        TRY(next_field(r, &fields, &f));
        TRY(f.is_null ? ST_OK : type_out(r->fx, &f.type, f.value, &r->text));
        TRY(r->text.failed ? ctx_nomem(r->cx, r->text.len) : ST_OK);
        TRY(hstore_add(r->fx, &m, f.name, f.is_null ? (Str){NULL, 0} : strbuf_str(&r->text)));
        strbuf_reset(&r->text);
    }
    return give_pairs(r, &m);
}

ROW_FN(populate_record)
{
    Fields fields;
    TRY(open_fields(r, &fields));
    if (r->args[1] == NULL || fields.n == 0) {
        return r->args[0] != NULL ? row_give(r, row_str(r, 0)) : row_give_null(r);
    }
    const bool is_named = fields.declared.n == 0 && fields.walk.named;
    record_begin(fields.n, is_named, &r->text);
    while (fields.next < fields.n) {
        RecordField f;
        TRY(next_field(r, &fields, &f));
        const Str member = jsonb_field(row_str(r, 1), f.name), text = hstore_text(member);
        TRY(text.p != NULL ? type_in(r->fx, &f.type, text, r->arena, f.value) : ST_OK);
        const bool is_null = member.p != NULL ? text.p == NULL : f.is_null;
        record_put(&f.type, is_named ? f.name.p : NULL, is_null ? NULL : f.value, &r->text);
    }
    return ST_OK;
}

/* ---- parts ---- */

ROW_FN(get)
{
    const bool is_given = r->args[0] != NULL && r->args[1] != NULL;
    const Str text = hstore_text(is_given ? jsonb_field(row_str(r, 0), row_str(r, 1)) : (Str){NULL, 0});
    return text.p != NULL ? row_give(r, text) : row_give_null(r);
}

const TypeSubscript HSTORE_SUBSCRIPT = {.key = OID_TEXT, .result = OID_TEXT, .get = k_get, .put = k_put};

KERNEL2(k_defined, StrView, StrView, uint8_t, r = hstore_text(jsonb_field(strview_str(&a), strview_str(&b))).p != NULL;)

static Status give_shaped(RowCall *r, ArrayBuilder *b, int ndim, const int32_t *dims, const int32_t *lower)
{
    StrView array;
    if (b->n == 0) {
        return row_give_array(r, b);
    }
    TRY(array_builder_finish_dims(b, r->cx, ndim, dims, lower, r->arena, &array));
    return row_give(r, strview_str(&array));
}

ROW_FN(slice_to_array)
{
    const ArrayView keys = row_array(r, 1);
    ArrayBuilder b;
    array_builder_init(&b, r->arena, OID_TEXT);
    for (uint32_t i = 0; i < keys.n; i++) {
        const Str key = array_string(&keys, i);
        TRY(array_add_string(r->cx, &b, key.p != NULL ? hstore_text(jsonb_field(row_str(r, 0), key)) : key));
    }
    return give_shaped(r, &b, keys.ndim, keys.dims, keys.lower);
}

ROW_FN(slice)
{
    const ArrayView keys = row_array(r, 1);
    JsonbMembers m = {0};
    for (uint32_t i = 0; i < keys.n; i++) {
        const Str key = array_string(&keys, i), member = key.p != NULL ? jsonb_field(row_str(r, 0), key) : key;
        TRY(member.p != NULL ? jsonb_add(r->fx, &m, key, member) : ctx_work(r->cx, WORK_CACHE_MISS));
    }
    return give_pairs(r, &m);
}

ROW_FN(delete_pairs)
{
    const JsonbList l = jsonb_list(row_str(r, 0));
    JsonbMembers m = {0};
    for (uint32_t i = 0; i < l.n; i++) {
        const bool goes = str_eq(jsonb_field(row_str(r, 1), jsonb_key(&l, i)), jsonb_item(&l, i));
        TRY(goes ? ctx_work(r->cx, WORK_CACHE_MISS) : jsonb_add_range(r->fx, &m, &l, i, i + 1));
    }
    return give_pairs(r, &m);
}

static Status list_members(RowCall *r, bool with_keys, bool with_values, ArrayBuilder *out)
{
    const JsonbList l = jsonb_list(row_str(r, 0));
    array_builder_init(out, r->arena, OID_TEXT);
    for (uint32_t i = 0; i < l.n; i++) {
        TRY(with_keys ? array_add_string(r->cx, out, jsonb_key(&l, i)) : ST_OK);
        TRY(with_values ? array_add_string(r->cx, out, hstore_text(jsonb_item(&l, i))) : ST_OK);
    }
    return ST_OK;
}

static Status give_members(RowCall *r, bool with_keys, bool with_values)
{
    ArrayBuilder b;
    TRY(list_members(r, with_keys, with_values, &b));
    return row_give_array(r, &b);
}

ROW_FN(keys)
{
    return give_members(r, true, false);
}

ROW_FN(values)
{
    return give_members(r, false, true);
}

ROW_FN(to_array)
{
    return give_members(r, true, true);
}

ROW_FN(to_matrix)
{
    ArrayBuilder b;
    TRY(list_members(r, true, true, &b));
    return give_shaped(r, &b, 2, (const int32_t[]){(int32_t)(b.n / 2), 2}, (const int32_t[]){1, 1});
}

static Status add_rows(FnCtx *fx, SrfState *state, Str value, bool with_keys)
{
    const JsonbList l = jsonb_list(value);
    for (uint32_t i = 0; i < l.n; i++) {
        const Str key = jsonb_key(&l, i), text = hstore_text(jsonb_item(&l, i));
        const StrView views[] = {strview_make(key.p, (uint32_t)key.len),
                                 strview_make(text.p != NULL ? text.p : "", (uint32_t)text.len)};
        const void *row[] = {&views[0], text.p != NULL ? &views[1] : NULL};
        TRY(srf_add(fx, state, with_keys ? row : row + 1));
        TRY(ctx_work(fx->cx, WORK_CACHE_MISS + text.len));
    }
    return ST_OK;
}

Status hstore_values_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    return add_rows(fx, state, strview_str(values[0]), false);
}

Status hstore_each_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    return add_rows(fx, state, strview_str(values[0]), true);
}

/* ---- json ---- */

static Status put_loose(Ctx *cx, Str text, StrBuf *out)
{
    if (text.len == 1 && (text.p[0] == 't' || text.p[0] == 'f')) {
        strbuf_puts(out, text.p[0] == 't' ? "true" : "false");
        return ST_OK;
    }
    const bool may_be_number =
        text.len > 0 && (text.p[0] == '-' || ascii_digit(text.p[0])) && ascii_digit(text.p[text.len - 1]);
    const Status st = may_be_number ? json_check(cx, text) : ST_INVALID_TEXT_REPRESENTATION;
    if (st == ST_OK) {
        strbuf_append(out, text.p, text.len);
    } else if (st == ST_INVALID_TEXT_REPRESENTATION) {
        err_clear(cx->err);
        json_put_string(text, out);
        return ST_OK;
    }
    return st;
}

/* `is_loose`: t, f and what looks like a number lose their quotes. */
static Status put_json(Ctx *cx, Str value, bool is_loose, StrBuf *out)
{
    const JsonbList l = jsonb_list(value);
    strbuf_putc(out, '{');
    for (uint32_t i = 0; i < l.n; i++) {
        const Str text = hstore_text(jsonb_item(&l, i));
        strbuf_puts(out, i > 0 ? ", " : "");
        json_put_string(jsonb_key(&l, i), out);
        strbuf_puts(out, ": ");
        if (text.p == NULL) {
            strbuf_puts(out, "null");
        } else if (is_loose) {
            TRY(put_loose(cx, text, out));
        } else {
            json_put_string(text, out);
        }
        TRY(ctx_work(cx, WORK_CACHE_MISS + text.len));
    }
    strbuf_putc(out, '}');
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

Status hstore_to_json(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    return put_json(fx->cx, strview_str(value), false, sb);
}

ROW_FN(to_json)
{
    return put_json(r->cx, row_str(r, 0), false, &r->text);
}

ROW_FN(to_json_loose)
{
    return put_json(r->cx, row_str(r, 0), true, &r->text);
}

ROW_FN(to_jsonb_loose)
{
    StrView jsonb;
    TRY(put_json(r->cx, row_str(r, 0), true, &r->text));
    TRY(jsonb_parse_into(r->fx, strbuf_str(&r->text), r->arena, &jsonb));
    strbuf_reset(&r->text);
    return row_give(r, strview_str(&jsonb));
}

KERNEL_LIST(hstore_kernel_list, K("hstore_from_text", k_of_pair), K("hstore_from_arrays", k_of_arrays),
            K("hstore_from_array", k_of_array), K("hstore_from_record", k_of_record),
            K("hstore_populate_record", k_populate_record), K("hstore_defined", k_defined),
            K("hstore_slice_to_array", k_slice_to_array), K("hstore_slice", k_slice),
            K("hstore_delete_hstore", k_delete_pairs), K("hstore_akeys", k_keys), K("hstore_avals", k_values),
            K("hstore_to_array", k_to_array), K("hstore_to_matrix", k_to_matrix), K("hstore_to_json", k_to_json),
            K("hstore_to_json_loose", k_to_json_loose), K("hstore_to_jsonb_loose", k_to_jsonb_loose))
