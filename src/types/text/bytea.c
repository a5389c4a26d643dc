/*
 * types/text/bytea.c: digests of bytea, and texts in other encodings as bytea.
 *
 * The server's encoding is UTF8. Others that are known: LATIN1, and SQL_ASCII, which means bytes as they are.
 */
#include <openssl/evp.h>

#include "types/text/text_format.h"
#include "types/text/text_part.h"

/* ---- digests ---- */

static Status digest(FnCtx *fx, Arena *heap, const EVP_MD *kind, Str s, StrView *out)
{
    unsigned char bytes[EVP_MAX_MD_SIZE];
    unsigned n = 0;
    Status st = ST_OK;
    EVP_MD_CTX *hash = EVP_MD_CTX_new();
    bool ok = hash != NULL && EVP_DigestInit_ex(hash, kind, NULL) == 1;
    while (ok && st == ST_OK && s.len > 0) {
        Str piece = next_piece(&s);
        ok = EVP_DigestUpdate(hash, piece.p, piece.len) == 1;
        st = ctx_work(fx->cx, piece.len);
    }
    ok = ok && EVP_DigestFinal_ex(hash, bytes, &n) == 1;
    EVP_MD_CTX_free(hash);
    if (st != ST_OK) {
        return st;
    }
    if (!ok) {
        return err_set(fx->cx->err, ST_INTERNAL, "could not compute %s hash", EVP_MD_get0_name(kind));
    }
    return heap_str(heap, (const char *)bytes, n, out) ? ST_OK : ctx_nomem(fx->cx, n);
}
KERNEL1(k_sha224, StrView, StrView, FAIL_IF(digest(fx, &out->heap, EVP_sha224(), STR(a), &r));)
KERNEL1(k_sha256, StrView, StrView, FAIL_IF(digest(fx, &out->heap, EVP_sha256(), STR(a), &r));)
KERNEL1(k_sha384, StrView, StrView, FAIL_IF(digest(fx, &out->heap, EVP_sha384(), STR(a), &r));)
KERNEL1(k_sha512, StrView, StrView, FAIL_IF(digest(fx, &out->heap, EVP_sha512(), STR(a), &r));)

KERNEL1(
    k_bit_count, StrView, int64_t, const char *p = strview_ptr(&a);
    for (uint32_t k = 0; k < a.len; k++) { r += (int64_t)__builtin_popcount((uint8_t)p[k]); })

/* ---- encodings ---- */

typedef enum Encoding { UTF8, LATIN1, SQL_ASCII } Encoding;

/* Names are compared by their letters and digits. */
static Status find_encoding(FnCtx *fx, Str name, const char *what, Encoding *out)
{
    static const struct {
        const char *name;
        Encoding encoding;
    } known[] = {{"utf8", UTF8}, {"unicode", UTF8}, {"latin1", LATIN1}, {"iso88591", LATIN1}, {"sqlascii", SQL_ASCII}};
    char plain[24] = {0};
    size_t n = 0;
    for (size_t i = 0; i < name.len && n + 1 < sizeof plain; i++) {
        char c = name.p[i];
        c = c >= 'A' && c <= 'Z' ? (char)(c | 0x20) : c;
        if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) {
            plain[n++] = c;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(known); i++) {
        if (strcmp(plain, known[i].name) == 0) {
            *out = known[i].encoding;
            return ST_OK;
        }
    }
    static const char *const others[] = {"latin", "iso8859", "win",  "koi8", "euc", "sjis", "shiftjis", "big5",   "gb",
                                         "uhc",   "johab",   "mule", "tcvn", "alt", "abc",  "vscii",    "mskanji"};
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        if (strncmp(plain, others[i], strlen(others[i])) == 0) {
            return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "encoding %.*s is not supported", (int)name.len,
                           name.p);
        }
    }
    return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid %s encoding name \"%.*s\"", what, (int)name.len,
                   name.p);
}

static Status from_latin1(FnCtx *fx, Arena *heap, Str s, StrView *out)
{
    char *p = heap_bytes(heap, 2 * s.len);
    size_t n = 0;
    if (p == NULL) {
        return ctx_nomem(fx->cx, 2 * s.len);
    }
    for (size_t i = 0; i < s.len; i++) {
        if (s.p[i] == '\0') {
            return err_set(fx->cx->err, ST_CHARACTER_NOT_IN_REPERTOIRE,
                           "invalid byte sequence for encoding \"%s\": 0x00", "LATIN1");
        }
        n += utf8_encode((uint8_t)s.p[i], p + n);
    }
    *out = strview_make(p, (uint32_t)n);
    return ST_OK;
}

static Status to_latin1(FnCtx *fx, Arena *heap, Str s, StrView *out)
{
    char *p = heap_bytes(heap, s.len);
    size_t n = 0;
    if (p == NULL) {
        return ctx_nomem(fx->cx, s.len);
    }
    for (size_t i = 0; i < s.len;) {
        unsigned width = 1;
        uint32_t c = utf8_decode(s.p + i, s.len - i, &width);
        if (c > 255) {
            char shown[24] = {0};
            for (unsigned k = 0; k < width; k++) {
                static const char digits[] = "0123456789abcdef";
                memcpy(shown + 5 * k, " 0x", 3);
                shown[5 * k + 3] = digits[(uint8_t)s.p[i + k] >> 4];
                shown[5 * k + 4] = digits[(uint8_t)s.p[i + k] & 15];
            }
            return err_set(
                fx->cx->err, ST_UNTRANSLATABLE_CHARACTER,
                "character with byte sequence%s in encoding \"UTF8\" has no equivalent in encoding \"LATIN1\"", shown);
        }
        p[n++] = (char)c;
        i += width;
    }
    *out = strview_make(p, (uint32_t)n);
    return ST_OK;
}

/* To UTF8, whose bytes are checked. */
static Status decode(FnCtx *fx, Arena *heap, Str s, Encoding from, StrView *out)
{
    if (from == LATIN1) {
        return from_latin1(fx, heap, s, out);
    }
    *out = part(s.p, s.len);
    return check_utf8(fx->cx->err, s);
}

static Status convert(FnCtx *fx, Arena *heap, Str s, Str source, Str target, StrView *out)
{
    Encoding from = UTF8;
    Encoding to = UTF8;
    StrView text;
    Status st = find_encoding(fx, source, "source", &from);
    st = st != ST_OK ? st : find_encoding(fx, target, "destination", &to);
    if (st == ST_OK && (from == SQL_ASCII || to == SQL_ASCII)) {
        *out = part(s.p, s.len);
        return from == UTF8 || to == UTF8 ? check_utf8(fx->cx->err, s) : ST_OK;
    }
    st = st != ST_OK ? st : decode(fx, heap, s, from, &text);
    if (st == ST_OK && to == LATIN1 && from == LATIN1) {
        text = part(s.p, s.len);
    } else if (st == ST_OK && to == LATIN1) {
        return to_latin1(fx, heap, strview_str(&text), out);
    }
    *out = st == ST_OK ? text : (StrView){0};
    return st;
}
KERNEL2(k_convert_from, StrView, StrView, StrView,
        FAIL_IF(convert(fx, &out->heap, STR(a), STR(b), STR_LIT("UTF8"), &r));)
KERNEL2(k_convert_to, StrView, StrView, StrView, FAIL_IF(convert(fx, &out->heap, STR(a), STR_LIT("UTF8"), STR(b), &r));)
KERNEL3(k_convert, StrView, StrView, StrView, StrView, FAIL_IF(convert(fx, &out->heap, STR(a), STR(b), STR(c), &r));)

/* Characters of bytes in an encoding. */
KERNEL2(
    k_length, StrView, StrView, int32_t, Encoding e = UTF8; FAIL_IF(find_encoding(fx, STR(b), "", &e));
    if (e == SQL_ASCII && memchr(strview_ptr(&a), 0, a.len) != NULL) {
        FAIL(ST_CHARACTER_NOT_IN_REPERTOIRE, "invalid byte sequence for encoding \"SQL_ASCII\": 0x00");
    } if (e == UTF8) {
        FAIL_IF(check_utf8(fx->cx->err, STR(a)));
    } r = e == UTF8 ? (int32_t)utf8_length(strview_ptr(&a), a.len) : (int32_t)a.len;)

KERNEL_LIST(bytea_kernel_list, K("sha224_bytea", k_sha224), K("sha256_bytea", k_sha256), K("sha384_bytea", k_sha384),
            K("sha512_bytea", k_sha512), K("bytea_bit_count", k_bit_count), K("pg_convert_from", k_convert_from),
            K("pg_convert_to", k_convert_to), K("pg_convert", k_convert), K("length_in_encoding", k_length))
