/*
 * types/jsonb/text.c: jsonb from text and to text, and from any SQL value.
 *
 * The checker of the type json finds the errors of syntax, so the reader here trusts its text.
 */
#include "base/arena_large.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/array/record.h"
#include "types/json/json.h"
#include "types/jsonb/jsonb.h"
#include "types/jsonb/packed.h"
#include "types/text/database_bytes.h"
#include "types/text/text_format.h"

enum { READER_ARENA_BYTES = 8192, PLAIN_DIGITS_MAX = 18 };
/* A container that has passed both goes on as a packed list, so that what its members leave in the arena is freed. */
enum { PACKED_FROM_BYTES = 64 * 1024, PACKED_FROM_MEMBERS = 8 };

/* ---- reading ---- */

typedef struct Reader {
    FnCtx *fx;
    const char *p, *end;
    JsonbMembers open; /* of all containers that have begun */
} Reader;

static char peek(Reader *r)
{
    while (ascii_space(*r->p)) { /* a token follows */
        r->p++;
    }
    return *r->p;
}

static Status bad_escape(Reader *r, const char *detail)
{
    const Status st = err_set(r->fx->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json");
    err_detail(r->fx->cx->err, "%s", detail);
    return st;
}

static uint32_t code_unit(const char *digits)
{
    uint32_t unit = 0;
    for (int i = 0; i < 4; i++) {
        unit = unit << 4 | (uint32_t)hex_digit(digits[i]);
    }
    return unit;
}

/* *io_at is at the 'u' of an escape, and moves to the last digit of the character. */
static Status read_code_point(Reader *r, const char **io_at, uint32_t *out_code)
{
    uint32_t code = code_unit(*io_at + 1);
    *io_at += 4;
    if (code == 0) {
        const Status st = err_set(r->fx->cx->err, ST_UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence");
        err_detail(r->fx->cx->err, "\\u0000 cannot be converted to text.");
        return st;
    }
    if (code >> 11 == 0xD800 >> 11) {
        const uint32_t low = code < 0xDC00 && (*io_at)[1] == '\\' && (*io_at)[2] == 'u' ? code_unit(*io_at + 3) : 0;
        if (low >> 10 != 0xDC00 >> 10) {
            return bad_escape(r, low >> 10 == 0xD800 >> 10 ? "Unicode high surrogate must not follow a high surrogate."
                                                           : "Unicode low surrogate must follow a high surrogate.");
        }
        code = 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00);
        *io_at += 6;
    }
    *out_code = code;
    return ST_OK;
}

static Status unescape(Reader *r, Str *io_text)
{
    static const char letters[] = "bfnrt", meant[] = "\b\f\n\r\t";
    char *plain = arena_alloc(r->fx->arena, io_text->len);
    size_t n = 0;
    if (plain == NULL) {
        return ctx_nomem(r->fx->cx, io_text->len);
    }
    for (const char *p = io_text->p; p < io_text->p + io_text->len; p++) {
        uint32_t code = 0;
        if (*p != '\\') {
            plain[n++] = *p;
        } else if (*++p != 'u') {
            const char *letter = strchr(letters, *p);
            plain[n++] = letter != NULL ? meant[letter - letters] : *p;
        } else {
            TRY(read_code_point(r, &p, &code));
            TRY(json_check_escape(r->fx, code));
            n += utf8_encode(code, plain + n); /* fewer bytes than the escape had */
        }
    }
    *io_text = (Str){plain, n};
    return ST_OK;
}

static Status read_string(Reader *r, Str *out_text)
{
    const char *from = ++r->p;
    bool has_escapes = false;
    for (; *r->p != '"'; r->p++) {
        has_escapes |= *r->p == '\\';
        r->p += *r->p == '\\';
    }
    *out_text = (Str){from, (size_t)(r->p++ - from)};
    TRY(ctx_work(r->fx->cx, out_text->len));
    return has_escapes ? unescape(r, out_text) : ST_OK;
}

static Status read_number(Reader *r, Str *out)
{
    const char *from = r->p;
    uint64_t digits = 0;
    for (r->p += *from == '-'; r->p < r->end && ascii_digit(*r->p); r->p++) {
        digits = 10 * digits + (uint64_t)(*r->p - '0');
    }
    const char *integer_end = r->p;
    while (r->p < r->end && (ascii_digit(*r->p) || strchr(".eE+-", *r->p) != NULL)) {
        r->p++;
    }
    if (r->p == integer_end && r->p - from <= PLAIN_DIGITS_MAX) {
        return jsonb_of_integer(r->fx, *from == '-' ? -(int64_t)digits : (int64_t)digits, out);
    }
    Num number;
    TRY(num_parse(r->fx->cx, r->fx->arena, (Str){from, (size_t)(r->p - from)}, &number));
    return jsonb_of_number(r->fx, &number, out);
}

static Status read_value(Reader *r, Str *out);

static inline Status read_member(Reader *r, JsonbForm form, JsonbMember *out)
{
    *out = (JsonbMember){0};
    if (form == JSONB_OBJECT) {
        TRY(read_string(r, &out->key));
        r->p += peek(r) == ':';
    }
    TRY(read_value(r, &out->value));
    r->p += peek(r) == ',';
    return ST_OK;
}

static bool has_member(Reader *r)
{
    return peek(r) != ']' && *r->p != '}';
}

static void pack_part(Str part, StrBuf *list)
{
    const uint32_t len = (uint32_t)part.len;
    strbuf_append(list, &len, sizeof len);
    strbuf_append(list, part.p, len);
}

static Status pack_member(Ctx *cx, JsonbForm form, const JsonbMember *m, StrBuf *list)
{
    if (form == JSONB_OBJECT) {
        pack_part(m->key, list);
    }
    pack_part(m->value, list);
    if (list->len > UINT32_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "a jsonb value exceeds the maximum of %u bytes",
                       VALUE_BYTES_MAX);
    }
    return list->failed ? ctx_nomem(cx, list->len) : ctx_work(cx, 8);
}

/* Reads the rest of the container whose members so far begin at r->open.v[first]. */
static Status read_packed(Reader *r, JsonbForm form, uint32_t first, StrBuf *list, Str *out)
{
    FnCtx *fx = r->fx;
    for (uint32_t i = first; i < r->open.n; i++) {
        TRY(pack_member(fx->cx, form, &r->open.v[i], list));
    }
    r->open.n = first;
    while (has_member(r)) {
        const ArenaMark mark = arena_mark(fx->arena);
        Reader inner = {.fx = fx, .p = r->p, .end = r->end}; /* r->open must not grow behind the mark */
        JsonbMember m;
        TRY(read_member(&inner, form, &m));
        TRY(pack_member(fx->cx, form, &m, list));
        arena_rewind(fx->arena, mark);
        r->p = inner.p;
    }
    r->p++;
    return jsonb_make_packed(fx, form, strbuf_str(list), fx->arena, out);
}

static __attribute__((noinline)) Status read_large(Reader *r, JsonbForm form, uint32_t first, Str *out)
{
    StrBuf list;
    strbuf_init(&list, r->fx->cx->budget);
    const Status st = read_packed(r, form, first, &list, out);
    strbuf_done(&list);
    return st;
}

static Status read_container(Reader *r, JsonbForm form, Str *out)
{
    const uint32_t first = r->open.n;
    const char *from = r->p++;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(r->fx->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    while (has_member(r)) {
        if (UNLIKELY(r->p - from > PACKED_FROM_BYTES) && r->open.n - first >= PACKED_FROM_MEMBERS) {
            return read_large(r, form, first, out);
        }
        JsonbMember m;
        TRY(read_member(r, form, &m));
        TRY(jsonb_add(r->fx, &r->open, m.key, m.value));
    }
    r->p++;
    const uint32_t n = r->open.n - first;
    r->open.n = first;
    return jsonb_make(r->fx, form, n > 0 ? r->open.v + first : NULL, n, out);
}

static Status read_word(Reader *r, JsonbForm form, Str *out)
{
    r->p += form == JSONB_FALSE ? 5 : 4;
    *out = jsonb_constant(form);
    return ST_OK;
}

static Status read_value(Reader *r, Str *out)
{
    Str text = {0};
    switch (peek(r)) {
    case '{': return read_container(r, JSONB_OBJECT, out);
    case '[': return read_container(r, JSONB_ARRAY, out);
    case 'n': return read_word(r, JSONB_NULL, out);
    case 't': return read_word(r, JSONB_TRUE, out);
    case 'f': return read_word(r, JSONB_FALSE, out);
    case '"': TRY(read_string(r, &text)); return jsonb_of_string(r->fx, text, out);
    default: return read_number(r, out);
    }
}

Status jsonb_parse(FnCtx *fx, Str json, Str *out)
{
    Reader r = {.fx = fx, .p = json.p, .end = json.p + json.len};
    return read_value(&r, out);
}

Status jsonb_parse_into(FnCtx *fx, Str json, Arena *heap, StrView *out)
{
    Arena scratch;
    FnCtx own = *fx;
    Str value = {0};
    arena_init(&scratch, fx->cx->budget, READER_ARENA_BYTES);
    own.arena = &scratch;
    Status st = jsonb_parse(&own, json, &value);
    if (st == ST_OK && !heap_str(heap, value.p, value.len, out)) {
        st = ctx_nomem(fx->cx, value.len);
    }
    arena_done(&scratch);
    return st;
}

/* ---- writing ---- */

static Status put_scalar(FnCtx *fx, Str v, StrBuf *out)
{
    char digits[INT_TEXT_BYTES];
    switch (jsonb_form(v)) {
    case JSONB_STRING: json_put_string(jsonb_string(v), out); break;
    case JSONB_INTEGER: strbuf_append(out, digits, int8_text(jsonb_integer(v), digits)); break;
    case JSONB_NUMBER: {
        const ArenaMark mark = arena_mark(fx->arena);
        Num number;
        TRY(jsonb_number(fx, v, &number));
        num_append(&number, out);
        arena_rewind(fx->arena, mark);
        break;
    }
    default: strbuf_puts(out, jsonb_form(v) == JSONB_NULL ? "null" : jsonb_form(v) == JSONB_TRUE ? "true" : "false");
    }
    return ST_OK;
}

static void put_line_end(uint32_t depth, StrBuf *out)
{
    strbuf_putc(out, '\n');
    for (uint32_t i = 0; i < depth; i++) {
        strbuf_puts(out, "    ");
    }
}

Status jsonb_put(FnCtx *fx, Str v, bool pretty, StrBuf *out)
{
    JsonbWalk w;
    for (jsonb_walk(&w, v); jsonb_walk_next(&w);) {
        const size_t before = out->len;
        if (w.value.p != NULL && !w.first) {
            strbuf_append(out, ", ", pretty ? 1 : 2);
        }
        if (pretty && (w.depth > 0 || w.value.p == NULL)) {
            put_line_end(w.depth, out);
        }
        if (w.key.p != NULL) {
            json_put_string(w.key, out);
            strbuf_append(out, ": ", 2);
        }
        if (w.value.p == NULL) {
            strbuf_putc(out, w.ends_object ? '}' : ']');
        } else if (jsonb_is_container(w.value)) {
            strbuf_putc(out, jsonb_form(w.value) == JSONB_OBJECT ? '{' : '[');
        } else {
            TRY(put_scalar(fx, w.value, out));
        }
        TRY(out->failed ? ctx_nomem(fx->cx, out->len) : ctx_work(fx->cx, 16 + out->len - before));
    }
    return ST_OK;
}

static Status text_in_arena(FnCtx *fx, Str v, bool pretty, Str *out)
{
    StrBuf text;
    strbuf_init(&text, fx->cx->budget);
    Status st = jsonb_put(fx, v, pretty, &text);
    if (st == ST_OK && text.len > VALUE_BYTES_MAX) {
        st = err_set(fx->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "string is too long");
    }
    const size_t len = text.len;
    const char *kept = st == ST_OK ? arena_take_text(fx->arena, &text) : NULL;
    if (kept != NULL) {
        *out = (Str){kept, len};
    } else if (st == ST_OK) {
        st = ctx_nomem(fx->cx, len);
    }
    strbuf_done(&text);
    return st;
}

Status jsonb_text(FnCtx *fx, Str v, Str *out)
{
    if (v.p == NULL || jsonb_form(v) == JSONB_NULL || jsonb_form(v) == JSONB_STRING) {
        *out = v.p == NULL || jsonb_form(v) == JSONB_NULL ? (Str){0} : jsonb_string(v);
        return ST_OK;
    }
    if (jsonb_form(v) != JSONB_INTEGER) {
        return text_in_arena(fx, v, false, out);
    }
    char *digits = arena_alloc(fx->arena, INT_TEXT_BYTES);
    if (digits == NULL) {
        return ctx_nomem(fx->cx, INT_TEXT_BYTES);
    }
    *out = (Str){digits, int8_text(jsonb_integer(v), digits)};
    return ST_OK;
}

/* ---- the type ---- */

static Status input(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value)
{
    (void)t;
    TRY(check_utf8(fx->cx->err, text));
    TRY(json_check(fx->cx, text));
    return jsonb_parse_into(fx, text, heap, out_value);
}

static Status output(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    return jsonb_put(fx, strview_str(value), false, sb);
}

static const TypeSubscript subscript = {.result = OID_JSONB, .get = k_jsonb_get, .put = k_jsonb_put};
const TypeOps JSONB_OPS = {.in = input,
                           .recv = versioned_text_recv,
                           .out = output,
                           .send = versioned_text_send,
                           .compare = jsonb_compare,
                           .hash = jsonb_hash,
                           .key = jsonb_sort_key,
                           .subscript = &subscript};

/* ---- any value ---- */

static Status read_as_json(FnCtx *fx, const ValueType *t, const void *value, StrBuf *json, Str *out)
{
    TRY(json_put_value(fx, t, value, false, json));
    return json->failed ? ctx_nomem(fx->cx, json->len) : jsonb_parse(fx, strbuf_str(json), out);
}

static Status pack_elements(FnCtx *fx, const ValueType *t, const ArrayView *a, StrBuf *list, Str *out)
{
    ValueType element = value_type_of(a->elem);
    TRY(record_element_type(fx, t, &element));
    for (uint32_t i = 0; i < a->n; i++) {
        const ArenaMark mark = arena_mark(fx->arena);
        JsonbMember m = {.value = jsonb_constant(JSONB_NULL)};
        uint64_t value[2] VALUE_ALIGNED;
        if (!array_is_null(a, i)) {
            array_element(a, i, value);
            TRY(jsonb_of_value(fx, &element, value, &m.value));
        }
        TRY(pack_member(fx->cx, JSONB_ARRAY, &m, list));
        arena_rewind(fx->arena, mark);
    }
    return jsonb_make_packed(fx, JSONB_ARRAY, strbuf_str(list), fx->arena, out);
}

/* Returns whether the value is an array of one dimension whose JSON text is too long to be made on the way. */
static bool is_long_list(const ValueType *t, const void *value, ArrayView *out_array)
{
    if (t->phys != P_STR || ((const StrView *)value)->len < PACKED_FROM_BYTES || type_element(t->oid) == 0) {
        return false;
    }
    array_view(value, out_array);
    return out_array->ndim == 1;
}

Status jsonb_of_value(FnCtx *fx, const ValueType *t, const void *value, Str *out)
{
    ArrayView array;
    StrBuf buffer;
    switch (t->oid) {
    case OID_JSONB: *out = strview_str(value); return ST_OK;
    case OID_INT4: return jsonb_of_integer(fx, *(const int32_t *)value, out);
    case OID_INT8: return jsonb_of_integer(fx, *(const int64_t *)value, out);
    case OID_TEXT:
    case OID_VARCHAR: return jsonb_of_string(fx, strview_str(value), out);
    default: break;
    }
    strbuf_init(&buffer, fx->cx->budget);
    const Status st = is_long_list(t, value, &array) ? pack_elements(fx, t, &array, &buffer, out)
                                                     : read_as_json(fx, t, value, &buffer, out);
    strbuf_done(&buffer);
    return st;
}

static Status to_jsonb(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    return jsonb_of_value(fx, fn_arg_type(fx->call, 0), vec_at(args[0], row), out);
}

static Status pretty(FnCtx *fx, const Vector *const *args, uint32_t row, Str *out)
{
    return text_in_arena(fx, jsonb_arg(args, 0, row), true, out);
}

JSONB_KERNEL(k_to_jsonb, to_jsonb)
JSONB_KERNEL(k_pretty, pretty)

KERNEL_LIST(jsonb_text_kernel_list, K("to_jsonb", k_to_jsonb, FN_READS_SETTINGS), K("jsonb_pretty", k_pretty))
