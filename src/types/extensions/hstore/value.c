/*
 * types/extensions/hstore/value.c: the text, binary form and order of hstore. Its syntax has no nesting.
 */
#include "base/minmax.h"
#include "types/extensions/hstore/hstore.h"
#include "types/text/text_format.h"

Status hstore_add(FnCtx *fx, JsonbMembers *m, Str key, Str value)
{
    Str member = jsonb_constant(JSONB_NULL);
    if (key.p == NULL) {
        return err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "null value not allowed for hstore key");
    }
    TRY(value.p != NULL ? jsonb_of_string(fx, value, &member) : ST_OK);
    return jsonb_add(fx, m, key, member);
}

/* jsonb keeps the last of equal keys. */
Status hstore_make(FnCtx *fx, JsonbMembers *m, Str *out)
{
    for (uint32_t i = 0; i < m->n / 2; i++) {
        const JsonbMember first = m->v[i];
        m->v[i] = m->v[m->n - 1 - i];
        m->v[m->n - 1 - i] = first;
    }
    return jsonb_make(fx, JSONB_OBJECT, m->v, m->n, out);
}

/* Runs a reader with an arena of its own, because `heap` may be fx->arena. */
static Status read_into(FnCtx *fx, Status (*read)(FnCtx *, Str, JsonbMembers *), Str source, Arena *heap, void *out)
{
    Arena scratch;
    FnCtx inner = *fx;
    JsonbMembers m = {0};
    Str value = {"", 0};
    arena_init(&scratch, fx->cx->budget, 2048);
    inner.arena = &scratch;
    Status st = read(&inner, source, &m);
    st = st == ST_OK ? hstore_make(&inner, &m, &value) : st;
    st = st == ST_OK && !heap_str(heap, value.p, value.len, out) ? ctx_nomem(fx->cx, value.len) : st;
    arena_done(&scratch);
    return st;
}

/* ---- text ---- */

typedef struct Scanner {
    FnCtx *fx;
    Str text;
    size_t at;
    char *free; /* where the next word goes; all words together are no longer than the text */
} Scanner;

static Status syntax_error(const Scanner *s)
{
    Error *err = s->fx->cx->err;
    if (s->at == s->text.len) {
        return err_set(err, ST_SYNTAX_ERROR, "Unexpected end of string");
    }
    const char *p = s->text.p + s->at;
    return err_set(err, ST_SYNTAX_ERROR, "Syntax error near \"%.*s\" at position %zu",
                   (int)utf8_prefix_bytes(p, s->text.len - s->at, 1), p, s->at);
}

/* The next character that is no white space; zero at the end. */
static char peek(Scanner *s)
{
    while (s->at < s->text.len && ascii_space(s->text.p[s->at])) {
        s->at++;
    }
    return s->at < s->text.len ? s->text.p[s->at] : (char)'\0';
}

static Status expect(Scanner *s, char c)
{
    if (s->at == s->text.len || s->text.p[s->at] != c) {
        return syntax_error(s);
    }
    s->at++;
    return ST_OK;
}

/* A word in quotes, or one that ends at white space: a key also at "=", a value at a comma. */
static Status scan_word(Scanner *s, bool is_key, Str *out)
{
    const char first = peek(s), end = is_key ? '=' : ',';
    const bool is_quoted = first == '"';
    const char *start = s->free;
    if (first == '\0' || (is_key && first == '=')) {
        return syntax_error(s);
    }
    for (s->at += is_quoted; s->at < s->text.len; s->at++) {
        const char c = s->text.p[s->at];
        if (is_quoted ? c == '"' : s->free > start && (c == end || ascii_space(c))) {
            break;
        }
        if (c == '\\' && ++s->at == s->text.len) {
            return syntax_error(s);
        }
        *s->free++ = s->text.p[s->at];
        TRY(ctx_work(s->fx->cx, 1));
    }
    const Str word = {start, (size_t)(s->free - start)};
    *out = !is_key && !is_quoted && str_eq_ascii_nocase(word, STR_LIT("null")) ? (Str){NULL, 0} : word;
    return is_quoted ? expect(s, '"') : ST_OK;
}

static Status read_text(FnCtx *fx, Str text, JsonbMembers *m)
{
    TRY(check_utf8(fx->cx->err, text));
    Scanner s = {fx, text, 0, arena_alloc(fx->arena, text.len)};
    if (s.free == NULL) {
        return ctx_nomem(fx->cx, text.len);
    }
    while (peek(&s) != '\0') {
        Str key = {NULL, 0}, value = {NULL, 0};
        TRY(scan_word(&s, true, &key));
        (void)peek(&s);
        TRY(expect(&s, '='));
        TRY(expect(&s, '>'));
        TRY(scan_word(&s, false, &value));
        TRY(hstore_add(fx, m, key, value));
        TRY(peek(&s) != '\0' ? expect(&s, ',') : ST_OK);
    }
    return ST_OK;
}

static Status input(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    (void)t;
    return read_into(fx, read_text, text, heap, out);
}

static Status put_quoted(Ctx *cx, Str text, StrBuf *out)
{
    size_t from = 0;
    if (text.p == NULL) {
        strbuf_puts(out, "NULL");
        return ST_OK;
    }
    strbuf_putc(out, '"');
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] == '"' || text.p[i] == '\\') {
            strbuf_append(out, text.p + from, i - from);
            strbuf_putc(out, '\\');
            from = i;
        }
        TRY(ctx_work(cx, 1));
    }
    strbuf_append(out, text.p + from, text.len - from);
    strbuf_putc(out, '"');
    return ST_OK;
}

static Status output(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    const JsonbList l = jsonb_list(strview_str(value));
    for (uint32_t i = 0; i < l.n; i++) {
        strbuf_puts(sb, i > 0 ? ", " : "");
        TRY(put_quoted(fx->cx, jsonb_key(&l, i), sb));
        strbuf_puts(sb, "=>");
        TRY(put_quoted(fx->cx, hstore_text(jsonb_item(&l, i)), sb));
    }
    return ST_OK;
}

/* ---- the binary form: the number of pairs, then each key and value as a length (-1 for NULL) and a text ---- */

static Status take_length(FnCtx *fx, Str *io, int32_t *out)
{
    if (io->len < sizeof *out) {
        return recv_size(fx->cx->err, *io, sizeof *out);
    }
    *out = (int32_t)load_be32(io->p);
    *io = (Str){io->p + sizeof *out, io->len - sizeof *out};
    return ST_OK;
}

static Status take_text(FnCtx *fx, Str *io, Str *out)
{
    const ValueType text = value_type_of(OID_TEXT);
    int32_t len = 0;
    TRY(take_length(fx, io, &len));
    if (len < 0) {
        *out = (Str){NULL, 0};
        return ST_OK;
    }
    if ((size_t)len > io->len) {
        return recv_size(fx->cx->err, *io, (size_t)len);
    }
    StrView *view = ARENA_NEW(fx->arena, StrView);
    if (view == NULL) {
        return ctx_nomem(fx->cx, sizeof *view);
    }
    TRY(type_recv(fx, &text, (Str){io->p, (size_t)len}, fx->arena, view));
    *io = (Str){io->p + len, io->len - (size_t)len};
    *out = strview_str(view);
    return ST_OK;
}

static Status read_binary(FnCtx *fx, Str bytes, JsonbMembers *m)
{
    int32_t n = 0;
    TRY(take_length(fx, &bytes, &n));
    if (n < 0) {
        return err_set(fx->cx->err, ST_INVALID_BINARY_REPRESENTATION, "invalid number of pairs in an hstore");
    }
    for (int32_t i = 0; i < n; i++) {
        Str key = {NULL, 0}, value = {NULL, 0};
        TRY(take_text(fx, &bytes, &key));
        TRY(take_text(fx, &bytes, &value));
        TRY(hstore_add(fx, m, key, value));
    }
    return recv_size(fx->cx->err, bytes, 0);
}

static Status receive(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out)
{
    (void)t;
    return read_into(fx, read_binary, bytes, heap, out);
}

/* The length is filled in afterwards, because the client's encoding decides it. */
static Status send_text(FnCtx *fx, Str text, StrBuf *sb)
{
    const ValueType type = value_type_of(OID_TEXT);
    put_be32(sb, UINT32_MAX);
    if (text.p == NULL) {
        return ST_OK;
    }
    const size_t start = sb->len;
    const StrView view = strview_make(text.p, (uint32_t)text.len);
    TRY(type_send(fx, &type, &view, sb));
    if (!sb->failed) {
        store_be32(sb->p + start - sizeof(uint32_t), (uint32_t)(sb->len - start));
    }
    return ctx_work(fx->cx, text.len + 1);
}

static Status send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb)
{
    (void)t;
    const JsonbList l = jsonb_list(strview_str(value));
    put_be32(sb, l.n);
    for (uint32_t i = 0; i < l.n; i++) {
        TRY(send_text(fx, jsonb_key(&l, i), sb));
        TRY(send_text(fx, hstore_text(jsonb_item(&l, i)), sb));
    }
    return ST_OK;
}

/* ---- order: as in PostgreSQL, by all keys and values run together, then by their number, then by their lengths ---- */

/* Keys and values in turn. */
static Str piece(const JsonbList *l, uint32_t i)
{
    return i % 2 == 0 ? jsonb_key(l, i / 2) : hstore_text(jsonb_item(l, i / 2));
}

/* NULL comes after the empty text. */
static uint32_t piece_rank(const JsonbList *l, uint32_t i)
{
    const Str text = piece(l, i);
    return (uint32_t)text.len << 1 | (text.p == NULL);
}

/* Makes *io_rest the next piece that has bytes, unless it still has some. False: there are no more. */
static bool refill(const JsonbList *l, uint32_t *io_next, Str *io_rest)
{
    while (io_rest->len == 0 && *io_next < 2 * l->n) {
        *io_rest = piece(l, (*io_next)++);
    }
    return io_rest->len > 0;
}

static int compare_bytes(const JsonbList *a, const JsonbList *b)
{
    uint32_t next_a = 0, next_b = 0;
    Str x = {"", 0}, y = {"", 0};
    for (;;) {
        const bool has_x = refill(a, &next_a, &x), has_y = refill(b, &next_b, &y);
        const size_t len = MIN(x.len, y.len);
        const int order = has_x && has_y ? memcmp(x.p, y.p, len) : has_x - has_y;
        if (order != 0 || !has_x) {
            return order;
        }
        x = (Str){x.p + len, x.len - len};
        y = (Str){y.p + len, y.len - len};
    }
}

static int compare(const ValueType *t, const void *a, const void *b)
{
    (void)t;
    const JsonbList x = jsonb_list(strview_str(a)), y = jsonb_list(strview_str(b));
    int order = compare_bytes(&x, &y);
    order = order != 0 ? order : (x.n > y.n) - (x.n < y.n);
    for (uint32_t i = 0; order == 0 && i < 2 * x.n; i++) {
        order = (piece_rank(&x, i) > piece_rank(&y, i)) - (piece_rank(&x, i) < piece_rank(&y, i));
    }
    return order;
}

static void key(const ValueType *t, const void *value, StrBuf *out)
{
    (void)t;
    const JsonbList l = jsonb_list(strview_str(value));
    for (uint32_t i = 0; i < 2 * l.n; i++) {
        const Str text = piece(&l, i);
        strbuf_append(out, text.p != NULL ? text.p : "", text.len);
    }
    strbuf_putc(out, '\0');
    put_be32(out, l.n);
    for (uint32_t i = 0; i < 2 * l.n; i++) {
        put_be32(out, piece_rank(&l, i));
    }
}

const TypeOps HSTORE_OPS = {.in = input,
                            .recv = receive,
                            .out = output,
                            .send = send,
                            .compare = compare,
                            .hash = jsonb_hash,
                            .key = key,
                            .subscript = &HSTORE_SUBSCRIPT,
                            .to_json = hstore_to_json};
