/*
 * types/extensions/pgcrypto/armor.c: OpenPGP's ASCII armor (RFC 4880, section 6).
 */
#include "auth/base64.h"
#include "base/minmax.h"
#include "types/extensions/pgcrypto/pgcrypto.h"

enum { LINE_BYTES = 57, CHECKSUM_BYTES = 3 }; /* before they are encoded */

static Status checksum(Ctx *cx, Str data, uint8_t out[CHECKSUM_BYTES])
{
    uint32_t crc = 0xb704ce;
    for (size_t i = 0; i < data.len; i++) {
        crc ^= (uint32_t)(uint8_t)data.p[i] << 16;
        for (unsigned bit = 0; bit < 8; bit++) {
            crc = crc << 1 ^ ((crc & 0x800000) != 0 ? 0x1864cfbu : 0);
        }
        TRY(ctx_work(cx, 4));
    }
    out[0] = (uint8_t)(crc >> 16);
    store_be16(out + 1, (uint16_t)crc);
    return ST_OK;
}

/* ---- writing ---- */

static Status check_header(Error *err, Str text, const char *part)
{
    if (text.p == NULL) {
        return err_set(err, ST_NULL_VALUE_NOT_ALLOWED, "null value not allowed for header %s", part);
    }
    if (utf8_length(text.p, text.len) != text.len) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "header %s must not contain non-ASCII characters", part);
    }
    if (memchr(text.p, '\n', text.len) != NULL) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "header %s must not contain newlines", part);
    }
    return ST_OK;
}

static Status put_headers(RowCall *r)
{
    const ArrayView keys = row_array(r, 1), values = row_array(r, 2);
    Error *err = r->cx->err;
    if (keys.ndim > 1 || keys.ndim != values.ndim) {
        return err_set(err, ST_ARRAY_SUBSCRIPT_ERROR, "wrong number of array subscripts");
    }
    if (keys.n != values.n) {
        return err_set(err, ST_ARRAY_SUBSCRIPT_ERROR, "mismatched array dimensions");
    }
    for (uint32_t i = 0; i < keys.n; i++) {
        const Str key = array_string(&keys, i), value = array_string(&values, i);
        TRY(check_header(err, key, "key"));
        TRY(check_header(err, value, "value"));
        if (memmem(key.p, key.len, ": ", 2) != NULL) {
            return err_set(err, ST_INVALID_PARAMETER_VALUE, "header key must not contain \": \"");
        }
        strbuf_printf(&r->text, "%.*s: %.*s\n", (int)key.len, key.p, (int)value.len, value.p);
        TRY(ctx_work(r->cx, key.len + value.len + 1));
    }
    return ST_OK;
}

static void put_line(const void *bytes, size_t len, StrBuf *out)
{
    char line[LINE_BYTES / 3 * 4];
    base64_encode(bytes, len, line);
    strbuf_append(out, line, base64_text_bytes(len));
    strbuf_putc(out, '\n');
}

ROW_FN(armor)
{
    const Str data = row_str(r, 0);
    uint8_t sum[CHECKSUM_BYTES];
    strbuf_puts(&r->text, "-----BEGIN PGP MESSAGE-----\n");
    TRY(r->n_args > 1 ? put_headers(r) : ST_OK);
    strbuf_putc(&r->text, '\n');
    for (size_t at = 0; at < data.len; at += LINE_BYTES) {
        put_line(data.p + at, MIN(data.len - at, LINE_BYTES), &r->text);
        TRY(ctx_work(r->cx, LINE_BYTES));
    }
    TRY(checksum(r->cx, data, sum));
    strbuf_putc(&r->text, '=');
    put_line(sum, sizeof sum, &r->text);
    return row_give(r, STR_LIT("-----END PGP MESSAGE-----\n"));
}

/* ---- reading ---- */

typedef struct Armor {
    Str headers; /* whole lines */
    Str body;    /* up to the line that ends the armor */
} Armor;

static Status corrupt(Ctx *cx)
{
    return crypto_fail(cx, "Corrupt ascii-armor");
}

/* Takes the next line off the text, and returns it without its end. */
static Str take_line(Str *io)
{
    const char *end = memchr(io->p, '\n', io->len);
    Str line = {io->p, end != NULL ? (size_t)(end - io->p) : io->len};
    const size_t taken = line.len + (end != NULL);
    *io = (Str){io->p + taken, io->len - taken};
    line.len -= line.len > 0 && line.p[line.len - 1] == '\r';
    return line;
}

/* Takes lines off the text up to one that starts with `start`, or with "" up to an empty one. */
static Status take_section(Ctx *cx, Str *io, const char *start, Str *out_before)
{
    const char *from = io->p;
    const size_t len = strlen(start);
    while (io->len > 0) {
        const Str line = take_line(io);
        if (len == 0 ? line.len == 0 : line.len >= len && memcmp(line.p, start, len) == 0) {
            *out_before = (Str){from, (size_t)(line.p - from)};
            return ST_OK;
        }
        TRY(ctx_work(cx, line.len + 1));
    }
    return corrupt(cx);
}

static Status take_apart(Ctx *cx, Str text, Armor *out)
{
    Str before;
    *out = (Armor){STR_LIT(""), STR_LIT("")};
    TRY(take_section(cx, &text, "-----BEGIN", &before));
    TRY(take_section(cx, &text, "", &out->headers));
    return take_section(cx, &text, "-----END", &out->body);
}

/* Decodes groups of four digits; white space may stand anywhere. */
static Status decode(Ctx *cx, Str text, StrBuf *out)
{
    char group[4];
    size_t n = 0;
    for (size_t i = 0; i < text.len; i++) {
        group[n] = text.p[i];
        n += !ascii_space(text.p[i]);
        if (n == sizeof group) {
            uint8_t bytes[3];
            size_t len = 0;
            if (!base64_decode((Str){group, n}, true, bytes, sizeof bytes, &len)) {
                return corrupt(cx);
            }
            strbuf_append(out, bytes, len);
            n = 0;
        }
        TRY(ctx_work(cx, 2));
    }
    return out->failed ? ctx_nomem(cx, out->len) : n == 0 ? ST_OK : corrupt(cx);
}

ROW_FN(dearmor)
{
    Armor armor;
    uint8_t sum[CHECKSUM_BYTES];
    char expected[4];
    TRY(take_apart(r->cx, row_str(r, 0), &armor));
    const Str body = str_trim(armor.body);
    if (body.len <= sizeof expected || body.p[body.len - sizeof expected - 1] != '=') {
        return corrupt(r->cx);
    }
    TRY(decode(r->cx, (Str){body.p, body.len - sizeof expected - 1}, &r->text));
    TRY(checksum(r->cx, strbuf_str(&r->text), sum));
    base64_encode(sum, sizeof sum, expected);
    return memcmp(expected, body.p + body.len - sizeof expected, sizeof expected) == 0 ? ST_OK : corrupt(r->cx);
}

Status armor_headers_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Armor armor;
    TRY(take_apart(fx->cx, strview_str(values[0]), &armor));
    while (armor.headers.len > 0) {
        const Str line = take_line(&armor.headers);
        const char *colon = memmem(line.p, line.len, ": ", 2);
        if (colon == NULL) {
            return corrupt(fx->cx);
        }
        const StrView key = strview_make(line.p, (uint32_t)(colon - line.p));
        const StrView value = strview_make(colon + 2, (uint32_t)line.len - key.len - 2);
        TRY(srf_add(fx, state, (const void *[]){&key, &value}));
        TRY(ctx_work(fx->cx, line.len));
    }
    return ST_OK;
}

KERNEL_LIST(pgcrypto_armor_kernel_list, K("pg_armor", k_armor), K("pg_dearmor", k_dearmor))
