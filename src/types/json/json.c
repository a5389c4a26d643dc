/*
 * types/json/json.c: json: text that was checked when it came in, and is kept as written.
 *
 * One walker serves all: it skips a value and reports what is wrong with it. Access to fields walks the text each time.
 */
#include "base/try.h"
#include "os/thread.h"
#include "types/array/array.h"
#include "types/heap_text.h"
#include "types/io.h"
#include "types/text/database_bytes.h"
#include "types/json/json.h"

typedef struct Json {
    Ctx *cx;
    Str text;
    const char *p, *end;
} Json;

/* ---- walking ---- */

static void skip_blanks(Json *j)
{
    while (j->p < j->end && (*j->p == ' ' || *j->p == '\t' || *j->p == '\n' || *j->p == '\r')) {
        j->p++;
    }
}

/* The token at p, for messages: a word, or one character. */
static Str token(const Json *j)
{
    const char *q = j->p;
    while (q < j->end && (((unsigned char)*q | 32u) - 'a' < 26u || (*q >= '0' && *q <= '9') || *q == '_' || *q == '-' ||
                          *q == '+' || *q == '.' || (unsigned char)*q >= 128)) {
        q++;
    }
    return (Str){j->p, (size_t)(q > j->p ? q - j->p : 1)};
}

/* Where in the text: its line up to the end of what is wrong. */
static Status at(Json *j, Status st, const char *stop)
{
    const char *start = j->text.p;
    int line = 1;
    for (const char *q = start; q < stop; q++) {
        if (*q == '\n') {
            line++;
            start = q + 1;
        }
    }
    bool cut = stop - start >= 50;
    const char *shown = cut ? stop - utf8_clip(stop - 50, 50, 50) : start;
    while (cut && shown < stop && ((unsigned char)*shown & 0xc0) == 0x80) {
        shown++;
    }
    err_context(j->cx->err, "JSON data, line %d: %s%.*s%s", line, cut ? "..." : "", (int)(stop - shown), shown,
                stop < j->end && *stop != '\n' && *stop != '\r' ? "..." : "");
    return st;
}

static Status wrong_token(Json *j, Str t, const char *expected)
{
    Status st = err_set(j->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json");
    if (t.len == 0) {
        err_detail(j->cx->err, "The input string ended unexpectedly.");
    } else if (expected == NULL) {
        err_detail(j->cx->err, "Token \"%.*s\" is invalid.", (int)t.len, t.p);
    } else {
        err_detail(j->cx->err, "Expected %s, but found \"%.*s\".", expected, (int)t.len, t.p);
    }
    return at(j, st, t.p + t.len);
}

/* expected NULL: the token is none at all. */
static Status wrong(Json *j, const char *expected)
{
    Str t = j->p < j->end ? token(j) : (Str){j->end, 0};
    bool word = t.len > 0 && ((unsigned char)t.p[0] | 32u) - 'a' < 26u;
    bool known = str_eq(t, STR_LIT("true")) || str_eq(t, STR_LIT("false")) || str_eq(t, STR_LIT("null"));
    return wrong_token(j, t, word && !known ? NULL : expected);
}

static Status skip_string(Json *j)
{
    const char *start = j->p++;
    for (; j->p < j->end && *j->p != '"'; j->p++) {
        if ((unsigned char)*j->p < 32) {
            Status st = err_set(j->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json");
            err_detail(j->cx->err, "Character with value 0x%02x must be escaped.", (unsigned char)*j->p);
            return at(j, st, j->p);
        }
        if (UNLIKELY((size_t)(j->p - start) % WORK_PIECE == 0)) {
            Status st = ctx_work(j->cx, WORK_PIECE);
            if (st != ST_OK) {
                return st;
            }
        }
        if (*j->p != '\\') {
            continue;
        }
        j->p++;
        bool hex = j->p < j->end && *j->p == 'u';
        for (int i = 0; hex && i < 4; i++) {
            hex = j->end - j->p > i + 1 && strchr("0123456789abcdefABCDEF", j->p[i + 1]) != NULL && j->p[i + 1] != '\0';
        }
        if (j->p >= j->end || (*j->p == 'u' ? !hex : strchr("\"\\/bfnrt", *j->p) == NULL)) {
            Status st = err_set(j->cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json");
            err_detail(j->cx->err, "Escape sequence \"\\%.*s\" is invalid.", j->p < j->end, j->p);
            return at(j, st, j->p + (j->p < j->end));
        }
        j->p += hex ? 4 : 0;
    }
    if (j->p >= j->end) {
        return wrong_token(j, (Str){start, (size_t)(j->end - start)}, NULL);
    }
    j->p++;
    return ctx_work(j->cx, (size_t)(j->p - start) % WORK_PIECE);
}

static bool skip_digits(Json *j)
{
    const char *start = j->p;
    while (j->p < j->end && *j->p >= '0' && *j->p <= '9') {
        j->p++;
    }
    return j->p > start;
}

static Status skip_number(Json *j)
{
    const char *start = j->p;
    j->p += *j->p == '-';
    bool ok = j->p < j->end && (*j->p == '0' ? (j->p++, true) : skip_digits(j));
    if (ok && j->p < j->end && *j->p == '.') {
        j->p++;
        ok = skip_digits(j);
    }
    if (ok && j->p < j->end && (*j->p | 32) == 'e') {
        j->p++;
        j->p += j->p < j->end && (*j->p == '+' || *j->p == '-');
        ok = skip_digits(j);
    }
    const char *stop = j->p;
    j->p = start;
    if (!ok || token(j).len != (size_t)(stop - start)) {
        return wrong(j, NULL);
    }
    j->p = stop;
    return ST_OK;
}

static Status skip_word(Json *j)
{
    static const Str words[] = {{"true", 4}, {"false", 5}, {"null", 4}};
    Str t = token(j);
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (str_eq(t, words[i])) {
            j->p += t.len;
            return ST_OK;
        }
    }
    return wrong(j, strchr("{}[]:,", *j->p) != NULL ? "JSON value" : NULL);
}

static Status skip_value(Json *j);

/* Members between brackets; for objects with names. */
static Status skip_members(Json *j, bool object, JsonEach *each, void *arg)
{
    const char close = object ? '}' : ']';
    j->p++;
    skip_blanks(j);
    if (j->p < j->end && *j->p == close) {
        j->p++;
        return ST_OK;
    }
    for (uint32_t i = 0;; i++) {
        JsonMember m = {.index = i};
        Status st = ST_OK;
        skip_blanks(j);
        if (object) {
            const char *start = j->p;
            st = j->p < j->end && *j->p == '"' ? skip_string(j) : wrong(j, i == 0 ? "string or \"}\"" : "string");
            m.name = (Str){start, (size_t)(j->p - start)};
            skip_blanks(j);
            if (st == ST_OK && (j->p >= j->end || *j->p != ':')) {
                st = wrong(j, "\":\"");
            }
            j->p++;
            skip_blanks(j);
        }
        const char *start = j->p;
        st = st != ST_OK ? st : skip_value(j);
        st = st != ST_OK ? st : ctx_work(j->cx, 16); /* a path or a record walks the same members many times */
        if (st != ST_OK) {
            return st;
        }
        m.value = (Str){start, (size_t)(j->p - start)};
        if (each != NULL) {
            each(arg, &m);
        }
        skip_blanks(j);
        if (j->p < j->end && *j->p == close) {
            j->p++;
            return ST_OK;
        }
        if (j->p >= j->end || *j->p != ',') {
            return wrong(j, object ? "\",\" or \"}\"" : "\",\" or \"]\"");
        }
        j->p++;
    }
}

static Status skip_value(Json *j)
{
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(j->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    skip_blanks(j);
    if (j->p >= j->end) {
        return wrong(j, NULL);
    }
    switch (*j->p) {
    case '{': return skip_members(j, true, NULL, NULL);
    case '[': return skip_members(j, false, NULL, NULL);
    case '"': return skip_string(j);
    default: return *j->p == '-' || (*j->p >= '0' && *j->p <= '9') ? skip_number(j) : skip_word(j);
    }
}

static Json json_of(Ctx *cx, Str text)
{
    return (Json){.cx = cx, .text = text, .p = text.p, .end = text.p + text.len};
}

Status json_check(Ctx *cx, Str text)
{
    Json j = json_of(cx, text);
    Status st = skip_value(&j);
    skip_blanks(&j);
    return st == ST_OK && j.p < j.end ? wrong(&j, "end of input") : st;
}

/* ---- strings ---- */

void json_put_string(Str s, StrBuf *out)
{
    size_t from = 0;
    strbuf_putc(out, '"');
    for (size_t i = 0; i < s.len; i++) {
        static const char plain[] = "\b\f\n\r\t\"\\", letters[] = "bfnrt\"\\";
        if ((unsigned char)s.p[i] >= 32 && s.p[i] != '"' && s.p[i] != '\\') {
            continue;
        }
        const char *at = s.p[i] != '\0' ? strchr(plain, s.p[i]) : NULL;
        strbuf_append(out, s.p + from, i - from);
        from = i + 1;
        if (at != NULL) {
            strbuf_putc(out, '\\');
            strbuf_putc(out, letters[at - plain]);
        } else {
            strbuf_printf(out, "\\u%04x", (unsigned char)s.p[i]);
        }
    }
    strbuf_append(out, s.p + from, s.len - from);
    strbuf_putc(out, '"');
}

static uint32_t hex4(const char *p)
{
    uint32_t v = 0;
    for (int i = 0; i < 4; i++) {
        char c = p[i];
        v = v << 4 | (uint32_t)(c <= '9' ? c - '0' : (c | 32) - 'a' + 10);
    }
    return v;
}

/* The text of a string token. */
static void unescape(Str s, StrBuf *out)
{
    for (size_t i = 1; i + 1 < s.len; i++) {
        static const char letters[] = "bfnrt", plain[] = "\b\f\n\r\t";
        char utf8[4];
        if (s.p[i] != '\\') {
            strbuf_putc(out, s.p[i]);
            continue;
        }
        const char *at = strchr(letters, s.p[++i]);
        if (s.p[i] != 'u') {
            strbuf_putc(out, at != NULL ? plain[at - letters] : s.p[i]);
            continue;
        }
        uint32_t cp = hex4(s.p + i + 1);
        i += 4;
        if (cp >= 0xd800 && cp < 0xdc00 && i + 7 < s.len && s.p[i + 1] == '\\' && s.p[i + 2] == 'u') {
            cp = 0x10000 + ((cp - 0xd800) << 10) + (hex4(s.p + i + 3) - 0xdc00);
            i += 6;
        }
        strbuf_append(out, utf8, utf8_encode(cp, utf8));
    }
}

Status json_check_surrogates(Ctx *cx, Str token)
{
    bool wants_low = false;
    for (size_t i = 1; i < token.len; i++) { /* with the closing quote, which a high surrogate must not precede */
        const bool is_escape = token.p[i] == '\\', is_hex = is_escape && token.p[i + 1] == 'u';
        const uint32_t kind = is_hex ? hex4(token.p + i + 2) & 0xfc00 : 0;
        if (wants_low != (kind == 0xdc00)) {
            const Status st = err_set(cx->err, ST_INVALID_TEXT_REPRESENTATION, "invalid input syntax for type json");
            err_detail(cx->err, "Unicode low surrogate must follow a high surrogate.");
            return st;
        }
        wants_low = kind == 0xd800;
        i += is_hex ? 5 : is_escape;
    }
    return ST_OK;
}

void json_put_again(Str token, StrBuf *out)
{
    StrBuf text;
    strbuf_init(&text, out->budget);
    unescape(token, &text);
    json_put_string(strbuf_str(&text), out);
    out->failed |= text.failed;
    strbuf_done(&text);
}

Str json_trim(Str text)
{
    Json j = {.p = text.p, .end = text.p + text.len};
    skip_blanks(&j);
    while (j.end > j.p && strchr(" \t\n\r", j.end[-1]) != NULL) {
        j.end--;
    }
    return (Str){j.p, (size_t)(j.end - j.p)};
}

/* ---- kernels ---- */

static Status finish(FnCtx *fx, Status st, StrBuf *sb, Vector *out, StrView *r)
{
    if (st == ST_OK && !heap_take_text(&out->heap, sb, r)) {
        st = ctx_nomem(fx->cx, sb->len);
    }
    strbuf_done(sb);
    return st;
}

/* The binder has made keys text and values json. */
static Status build_row(FnCtx *fx, const Vector *const *args, uint32_t row, bool object, StrBuf *sb)
{
    unsigned n = fx->call->nargs;
    if (object && n % 2 != 0) {
        Status st = err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "argument list must have even number of elements");
        err_hint(fx->cx->err, "The arguments of %s must consist of alternating keys and values.",
                 "json_build_object()");
        return st;
    }
    strbuf_putc(sb, object ? '{' : '[');
    for (unsigned i = 0; i < n; i++) {
        bool key = object && i % 2 == 0;
        strbuf_puts(sb, i == 0 ? "" : object && !key ? " : " : ", ");
        if (vec_is_null(args[i], row)) {
            if (key) {
                Status st = err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "argument %u cannot be null", i + 1);
                err_hint(fx->cx->err, "Object keys should be text.");
                return st;
            }
            strbuf_puts(sb, "null");
            continue;
        }
        Str s = strview_str(vec_at(args[i], row));
        if (key) {
            json_put_string(s, sb);
        } else {
            strbuf_append(sb, s.p, s.len);
        }
    }
    strbuf_putc(sb, object ? '}' : ']');
    return ST_OK;
}

static Status build(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, bool object, Vector *out)
{
    for (uint32_t i = 0; i < n; i++) {
        uint32_t row = sel_row(sel, i);
        StrBuf sb;
        strbuf_init(&sb, fx->cx->budget);
        Status st = finish(fx, build_row(fx, args, row, object, &sb), &sb, out, vec_at(out, row));
        if (st != ST_OK) {
            return fn_fail(fx, row, st);
        }
    }
    return ST_OK;
}
KERNEL_FN(k_build_object)
{
    return fx->call->variadic ? k_json_object_of_variadic(fx, args, sel, n, out) : build(fx, args, sel, n, true, out);
}
KERNEL_FN(k_build_array)
{
    return fx->call->variadic ? k_json_array_of_variadic(fx, args, sel, n, out) : build(fx, args, sel, n, false, out);
}

/* ---- access ---- */

typedef struct Wanted {
    Ctx *cx;
    const Str *name; /* NULL: by index */
    int64_t index;
    uint32_t count;
    bool failed; /* no memory for a name */
    Str found;   /* of several members of one name the last */
} Wanted;

static void look(void *arg, const JsonMember *m)
{
    Wanted *w = arg;
    w->count++;
    if (w->name == NULL) {
        w->found = m->index == w->index ? m->value : w->found;
        return;
    }
    StrBuf sb;
    strbuf_init(&sb, w->cx->budget);
    unescape(m->name, &sb);
    w->found = str_eq(strbuf_str(&sb), *w->name) ? m->value : w->found;
    w->failed |= sb.failed;
    strbuf_done(&sb);
}

Status json_member(Ctx *cx, Str text, const Str *name, int64_t index, Str *out)
{
    Wanted w = {.cx = cx, .name = name, .index = index};
    Json j = json_of(cx, text);
    Status st = ST_OK;
    skip_blanks(&j);
    *out = (Str){NULL, 0};
    if (j.p < j.end && *j.p == (name != NULL ? '{' : '[')) {
        Json again = j;
        st = skip_members(&j, name != NULL, look, &w);
        if (st == ST_OK && name == NULL && index < 0) {
            w.index = index + w.count;
            st = skip_members(&again, false, look, &w);
        }
        *out = w.found;
    }
    return st == ST_OK && w.failed ? ctx_nomem(cx, text.len) : st;
}

Status json_check_escapes(const FnCtx *fx, Str text)
{
    for (size_t i = 1; fn_encoding(fx) != NULL && i + 1 < text.len; i++) {
        if (text.p[i] == '\\' && text.p[++i] == 'u') {
            TRY(json_check_escape(fx, hex4(text.p + i + 1)));
        }
    }
    return ST_OK;
}

Status json_give(FnCtx *fx, Str value, bool as_text, Arena *heap, StrView *out, bool *out_null)
{
    StrBuf sb;
    *out_null = value.p == NULL || (as_text && str_eq(value, STR_LIT("null")));
    if (*out_null) {
        return ST_OK;
    }
    if (!as_text || value.p[0] != '"') {
        return heap_str(heap, value.p, value.len, out) ? ST_OK : ctx_nomem(fx->cx, value.len);
    }
    TRY(json_check_escapes(fx, value));
    strbuf_init(&sb, fx->cx->budget);
    unescape(value, &sb);
    Status st = ST_OK;
    if (!sb.failed && memchr(sb.p, '\0', sb.len) != NULL) {
        st = err_set(fx->cx->err, ST_UNTRANSLATABLE_CHARACTER, "unsupported Unicode escape sequence");
        err_detail(fx->cx->err, "\\u0000 cannot be converted to text.");
    } else if (sb.failed || !heap_str(heap, sb.p, sb.len, out)) {
        st = ctx_nomem(fx->cx, value.len);
    }
    strbuf_done(&sb);
    return st;
}

static Status give(FnCtx *fx, Str value, bool as_text, Vector *out, uint32_t row)
{
    bool is_null = false;
    Status st = json_give(fx, value, as_text, &out->heap, vec_at(out, row), &is_null);
    if (is_null) {
        vec_set_null(out, row);
    }
    return st;
}

char json_first(Str text)
{
    Json j = {.p = text.p, .end = text.p + text.len};
    skip_blanks(&j);
    return j.p < j.end ? *j.p : '\0';
}

Status json_members(Ctx *cx, Str text, JsonEach *each, void *arg)
{
    Json j = json_of(cx, text);
    skip_blanks(&j);
    ASSERT(j.p < j.end && (*j.p == '{' || *j.p == '['));
    return skip_members(&j, *j.p == '{', each, arg);
}

#define MEMBER(name, as_text, is_name)                                                                                 \
    KERNEL_FN(name)                                                                                                    \
    {                                                                                                                  \
        for (uint32_t i = 0; i < n; i++) {                                                                             \
            uint32_t row = sel_row(sel, i);                                                                            \
            Str value, key = (is_name) ? strview_str(vec_at(args[1], row)) : (Str){0};                                 \
            int64_t at = (is_name) ? 0 : *(const int32_t *)vec_at(args[1], row);                                       \
            Status st = json_member(fx->cx, strview_str(vec_at(args[0], row)), (is_name) ? &key : NULL, at, &value);   \
            st = st != ST_OK ? st : give(fx, value, as_text, out, row);                                                \
            if (st != ST_OK) {                                                                                         \
                return fn_fail(fx, row, st);                                                                           \
            }                                                                                                          \
        }                                                                                                              \
        return ST_OK;                                                                                                  \
    }
MEMBER(k_field, false, true)
MEMBER(k_field_text, true, true)
MEMBER(k_element, false, false)
MEMBER(k_element_text, true, false)

static const char *kind_of(Str s)
{
    while (s.len > 0 && (*s.p == ' ' || *s.p == '\t' || *s.p == '\n' || *s.p == '\r')) {
        s.p++;
        s.len--;
    }
    switch (s.len > 0 ? *s.p : 'n') {
    case '{': return "object";
    case '[': return "array";
    case '"': return "string";
    case 't':
    case 'f': return "boolean";
    case 'n': return "null";
    default: return "number";
    }
}
KERNEL1(k_typeof, StrView, StrView, const char *kind = kind_of(strview_str(&a)); RESULT_STR(kind, strlen(kind));)

KERNEL1(
    k_array_length, StrView, int32_t, Wanted w = {.cx = fx->cx, .index = -1}; Json j = json_of(fx->cx, strview_str(&a));
    skip_blanks(&j); if (*j.p != '[') {
        FAIL(ST_INVALID_PARAMETER_VALUE,
             *j.p == '{' ? "cannot get array length of a non-array" : "cannot get array length of a scalar");
    } FAIL_IF(skip_members(&j, false, look, &w));
    r = (int32_t)w.count;)

KERNEL_LIST(json_kernel_list,
            K("json_build_object", k_build_object, FN_READS_SETTINGS | FN_SPREADS_ARRAY_F4 | FN_TAKES_PAIRS),
            K("json_build_object_noargs", k_build_object, FN_READS_SETTINGS),
            K("json_build_array", k_build_array, FN_READS_SETTINGS | FN_SPREADS_ARRAY_F4),
            K("json_build_array_noargs", k_build_array, FN_READS_SETTINGS), K("json_object_field", k_field),
            K("json_object_field_text", k_field_text), K("json_array_element", k_element),
            K("json_array_element_text", k_element_text), K("json_typeof", k_typeof),
            K("json_array_length", k_array_length), )
