/*
 * types/text/collator_order.c: the order, key and hash of a text under a collator (see collator.h).
 *
 * Under ICU a key is its sort key, which ends with its only zero byte. If it is deterministic, the text's own bytes and
 * another zero byte follow, and decide between texts that ICU holds equal.
 *
 * In the order of a single-byte encoding, a key is the text's bytes in that encoding, and a zero byte. The byte 0xFF is
 * followed by 1. A character that the encoding lacks sorts last: it is 0xFF, 2 and its UTF-8.
 */
#include <unicode/ucol.h>
#include <unicode/uiter.h>
#include <unicode/ustring.h>

#include "base/minmax.h"
#include "base/rng.h"
#include "types/text/collator.h"
#include "types/text/glibc_order.h"

enum {
    SHORT_UNITS = 512,     /* Texts up to this length become UTF-16 on the stack. */
    HASHED_KEY_BYTES = 512 /* A hash covers this much of the sort key. */
};

/* ---- the order of an encoding's bytes ---- */

/* Returns the place in that order of the character that begins at text[at]. */
static uint32_t encoded_rank(const ByteEncoding *e, Str text, size_t at, unsigned *out_bytes)
{
    const uint32_t point = utf8_decode(text.p + at, text.len - at, out_bytes);
    const int byte = byte_encoding_byte(e, point);
    return byte >= 0 ? (uint32_t)byte : UINT8_MAX + point;
}

static int compare_encoded(const ByteEncoding *e, Str a, Str b)
{
    size_t at = 0;
    unsigned bytes = 0;
    while (at < a.len && at < b.len && a.p[at] == b.p[at]) {
        at++;
    }
    if (at == a.len || at == b.len) {
        return (at < a.len) - (at < b.len);
    }
    while (at > 0 && ((uint8_t)a.p[at] & 0xc0) == 0x80) { /* back to the first byte of the characters that differ */
        at--;
    }
    return encoded_rank(e, a, at, &bytes) < encoded_rank(e, b, at, &bytes) ? -1 : 1;
}

static void append_encoded_key(const ByteEncoding *e, Str text, StrBuf *out)
{
    unsigned bytes = 0;
    for (size_t at = 0; at < text.len; at += bytes) {
        const uint32_t rank = encoded_rank(e, text, at, &bytes);
        strbuf_putc(out, (char)MIN(rank, UINT8_MAX));
        if (rank == UINT8_MAX) {
            strbuf_putc(out, 1);
        } else if (rank > UINT8_MAX) {
            strbuf_putc(out, 2);
            strbuf_append(out, text.p + at, bytes);
        }
    }
    strbuf_putc(out, '\0');
}

/* ---- all orders ---- */

int collator_compare(const Collator *c, Str a, Str b)
{
    UErrorCode code = U_ZERO_ERROR;
    if (str_eq(a, b)) {
        return 0;
    }
    if (c->glibc != NULL) {
        return glibc_compare(c->glibc, a, b);
    }
    if (c->sorts_by_encoding) {
        return compare_encoded(c->encoding, a, b);
    }
    const int order = ucol_strcollUTF8(c->icu, a.p, (int32_t)a.len, b.p, (int32_t)b.len, &code);
    ASSERT(U_SUCCESS(code)); /* The texts are valid, so only malloc can have failed. */
    return order != 0 || !c->deterministic ? order : str_cmp(a, b);
}

/* `units` has room for one for each byte. */
static int32_t to_utf16(Str text, UChar *units)
{
    UErrorCode code = U_ZERO_ERROR;
    int32_t count = (int32_t)text.len;
    unsigned bits = 0;
    for (size_t i = 0; i < text.len; i++) {
        units[i] = (uint8_t)text.p[i];
        bits |= (uint8_t)text.p[i];
    }
    if (bits > INT8_MAX) {
        (void)u_strFromUTF8Lenient(units, count, &count, text.p, count, &code);
    }
    return count;
}

static void append_sort_key(const Collator *c, const UChar *units, int32_t count, StrBuf *out)
{
    size_t room = 2 * (size_t)count + 16;
    for (int attempt = 0; attempt < 2 && room <= INT32_MAX && strbuf_reserve(out, room); attempt++) {
        const int32_t bytes = ucol_getSortKey(c->icu, units, count, (uint8_t *)out->p + out->len, (int32_t)room);
        if (bytes > 0 && (size_t)bytes <= room) {
            out->len += (size_t)bytes;
            out->p[out->len] = '\0';
            return;
        }
        room = (size_t)bytes;
    }
    out->failed = true;
}

void collator_key(const Collator *c, Str text, StrBuf *out)
{
    if (c->glibc != NULL) {
        glibc_key(c->glibc, text, out);
        return;
    }
    if (c->sorts_by_encoding) {
        append_encoded_key(c->encoding, text, out);
        return;
    }
    UChar few[SHORT_UNITS];
    const bool is_short = text.len <= SHORT_UNITS;
    UChar *units = is_short ? few : mem_alloc(out->budget, text.len * sizeof *units);
    if (units == NULL) {
        out->failed = true;
        return;
    }
    few[0] = 0;
    append_sort_key(c, units, to_utf16(text, units), out);
    if (!is_short) {
        mem_free(out->budget, units, text.len * sizeof *units);
    }
    if (c->deterministic) {
        strbuf_append(out, text.p, text.len);
        strbuf_putc(out, '\0');
    }
}

/* Equal texts have equal keys, and so equal beginnings of keys. These need no memory, whatever the length. */
uint64_t collator_hash(const Collator *c, Str text)
{
    UErrorCode code = U_ZERO_ERROR;
    UCharIterator characters;
    uint32_t state[2] = {0, 0};
    uint8_t key[HASHED_KEY_BYTES];
    uiter_setUTF8(&characters, text.p, (int32_t)text.len);
    const size_t bytes = (size_t)ucol_nextSortKeyPart(c->icu, &characters, state, key, sizeof key, &code);
    ASSERT(U_SUCCESS(code));
    uint64_t hash = mix64(bytes);
    for (size_t at = 0; at < bytes; at += sizeof hash) {
        hash = mix64(hash ^ load_few(key + at, MIN(bytes - at, sizeof hash)));
    }
    return hash;
}
