/*
 * types/text/encoding.c: conversion between UTF-8 and other encodings, a character at a time.
 *
 * PostgreSQL's rules decide where a character ends and whether it is well-formed. ICU maps it, unless
 * gen/encoding_exceptions.def lists it as one that PostgreSQL maps differently. Runs of ASCII are copied, and a small
 * cache in each direction spares ICU most calls.
 *
 * A character's "code" is its bytes read as a big-endian number, and its "point" is its Unicode code point. Both are 0
 * for a character without an equivalent.
 */
#include "types/text/encoding.h"

#include <stdio.h>
#include <stdlib.h>
#include <unicode/ucnv.h>

#include "base/minmax.h"
#include "base/try.h"
#include "base/work.h"

enum { CHAR_BYTES_MAX = 4, CACHE_SLOTS = 256 };

typedef struct CacheSlot {
    uint32_t from, to;
} CacheSlot;

typedef struct ConverterMaps {
    UConverter *icu;
    CacheSlot points[CACHE_SLOTS]; /* code -> point */
    CacheSlot codes[CACHE_SLOTS];  /* point -> code */
} ConverterMaps;

/* ---- life ---- */

Status encoding_check_supported(Encoding encoding, Error *err)
{
    return encoding_is_supported(encoding)
               ? ST_OK
               : err_set(err, ST_FEATURE_NOT_SUPPORTED, "conversion between %s and UTF8 is not supported",
                         encoding_name(encoding));
}

void converter_init(Converter *c, Encoding encoding, Budget *budget)
{
    ASSERT(encoding_icu_name(encoding) != NULL);
    *c = (Converter){.encoding = encoding, .budget = budget};
}

bool converter_init_for(Converter *c, Encoding encoding, const ByteEncoding *database, Budget *budget)
{
    ASSERT(encoding_is_supported(encoding));
    if (database == NULL && !encoding_needs_conversion(encoding)) {
        return false;
    }
    *c = (Converter){.encoding = encoding, .database = database, .budget = budget};
    return true;
}

void converter_done(Converter *c)
{
    if (c->maps != NULL) {
        ucnv_close(c->maps->icu);
        mem_free(c->budget, c->maps, sizeof *c->maps);
        c->maps = NULL;
    }
}

/* `err` may be NULL. */
static Status open_maps(Converter *c, Error *err)
{
    c->maps = mem_alloc0(c->budget, sizeof *c->maps);
    if (c->maps == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    UErrorCode status = U_ZERO_ERROR;
    c->maps->icu = ucnv_open(encoding_icu_name(c->encoding), &status);
    ucnv_setToUCallBack(c->maps->icu, UCNV_TO_U_CALLBACK_STOP, NULL, NULL, NULL, &status);
    ucnv_setFromUCallBack(c->maps->icu, UCNV_FROM_U_CALLBACK_STOP, NULL, NULL, NULL, &status);
    if (U_FAILURE(status)) {
        converter_done(c);
        return err_set(err, ST_SYSTEM_ERROR, "could not open the ICU converter for encoding \"%s\": %s",
                       encoding_name(c->encoding), u_errorName(status));
    }
    return ST_OK;
}

/* ---- well-formed characters ---- */

static bool between(uint8_t byte, uint8_t low, uint8_t high)
{
    return byte >= low && byte <= high;
}

static bool all_euc(const uint8_t *b, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        if (!between(b[i], 0xa1, 0xfe)) {
            return false;
        }
    }
    return true;
}

/* PostgreSQL's pg_*_verifychar, for a character of n bytes that is not ASCII. */
static bool well_formed(Encoding encoding, const uint8_t *b, unsigned n)
{
    switch (encoding) {
    case ENC_UTF8: return utf8_valid((const char *)b, n, NULL);
    case ENC_EUC_JP: return b[0] == 0x8e ? between(b[1], 0xa1, 0xdf) : all_euc(b + n - 2, 2);
    case ENC_EUC_CN:
    case ENC_EUC_KR: return all_euc(b, n);
    case ENC_EUC_TW: return n == 4 ? between(b[1], 0xa1, 0xa7) && all_euc(b + 2, 2) : n == 2 && all_euc(b + 1, 1);
    case ENC_SJIS:
        return n == 1 ||
               ((between(b[0], 0x81, 0x9f) || between(b[0], 0xe0, 0xfc)) && between(b[1], 0x40, 0xfc) && b[1] != 0x7f);
    case ENC_BIG5:
    case ENC_GBK:
    case ENC_UHC: return b[1] != 0 && !(b[0] == 0x8d && b[1] == ' ');
    case ENC_GB18030:
        return between(b[0], 0x81, 0xfe) && (n == 4 ? between(b[2], 0x81, 0xfe) && between(b[3], '0', '9')
                                                    : between(b[1], 0x40, 0xfe) && b[1] != 0x7f);
    default: return true;
    }
}

/* The length of the first character of a text that does not begin with ASCII; 0 if it is malformed or cut off. */
static unsigned char_length(Encoding encoding, Str text)
{
    unsigned n = encoding_char_bytes(encoding, text);
    return n <= text.len && text.p[0] != '\0' && well_formed(encoding, (const uint8_t *)text.p, n) ? n : 0;
}

size_t ascii_prefix(Str text)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    size_t n = 0;
    for (; n + 8 <= text.len; n += 8) {
        uint64_t word = load_u64(text.p + n);
        if (((word - ones) | word) & ones << 7) {
            break;
        }
    }
    while (n < text.len && between((uint8_t)text.p[n], 1, 0x7f)) {
        n++;
    }
    return n;
}

static Str after(Str text, size_t bytes)
{
    return (Str){text.p + bytes, text.len - bytes};
}

/* ---- errors ---- */

/* Reports the first character of `text`, which is malformed in `from` or has no equivalent in `to`. */
static Status bad_char(Error *err, Encoding from, Encoding to, Str text)
{
    char shown[CHAR_BYTES_MAX * sizeof " 0xff"];
    size_t len = 0;
    for (unsigned i = 0; i < encoding_char_bytes(from, text) && i < text.len; i++) {
        len += (size_t)snprintf(shown + len, sizeof shown - len, " 0x%02x", (uint8_t)text.p[i]);
    }
    if (char_length(from, text) == 0) {
        return err_set(err, ST_CHARACTER_NOT_IN_REPERTOIRE, "invalid byte sequence for encoding \"%s\":%s",
                       encoding_name(from), shown);
    }
    return err_set(err, ST_UNTRANSLATABLE_CHARACTER,
                   "character with byte sequence%s in encoding \"%s\" has no equivalent in encoding \"%s\"", shown,
                   encoding_name(from), encoding_name(to));
}

/* ---- the mapping ---- */

/* `first` becomes `to` and those up to `last` follow in order. If `to` is 0, none of them has an equivalent. */
typedef struct Exception {
    Encoding encoding;
    uint32_t first, last, to;
} Exception;

/* Both lists are sorted by encoding and range. */
static const Exception decode_exceptions[] = {
#define DECODE(encoding, first, last, to) {ENC_##encoding, first, last, to},
#define ENCODE(encoding, first, last, to)
#include "types/gen/encoding_exceptions.def"
#undef DECODE
#undef ENCODE
};
static const Exception encode_exceptions[] = {
#define DECODE(encoding, first, last, to)
#define ENCODE(encoding, first, last, to) {ENC_##encoding, first, last, to},
#include "types/gen/encoding_exceptions.def"
#undef DECODE
#undef ENCODE
};

static int compare_exception(const void *key, const void *row)
{
    const Exception *k = key, *r = row;
    if (k->encoding != r->encoding) {
        return k->encoding < r->encoding ? -1 : 1;
    }
    return k->first < r->first ? -1 : k->first > r->last;
}

static bool find_exception(const Exception *list, size_t n, Encoding encoding, uint32_t from, uint32_t *out_to)
{
    Exception key = {.encoding = encoding, .first = from};
    const Exception *found = bsearch(&key, list, n, sizeof *list, compare_exception);
    if (found != NULL) {
        *out_to = found->to == 0 ? 0 : found->to + (from - found->first);
    }
    return found != NULL;
}

static uint32_t code_of_bytes(const char *p, size_t n)
{
    uint32_t code = 0;
    for (size_t i = 0; i < n; i++) {
        code = code << 8 | (uint8_t)p[i];
    }
    return code;
}

/* Returns the number of bytes, which is 0 for code 0. */
static unsigned bytes_of_code(uint32_t code, char out[CHAR_BYTES_MAX])
{
    unsigned n = code == 0 ? 0 : CHAR_BYTES_MAX - (unsigned)__builtin_clz(code) / 8;
    for (unsigned i = 0; i < n; i++) {
        out[i] = (char)(code >> 8 * (n - 1 - i));
    }
    return n;
}

static uint32_t look_up_point(Converter *c, uint32_t code)
{
    uint32_t point;
    if (find_exception(decode_exceptions, ARRAY_LEN(decode_exceptions), c->encoding, code, &point)) {
        return point;
    }
    if (c->encoding == ENC_EUC_TW && code >> 16 == 0x8ea1) { /* the long form of plane 1, which ICU does not know */
        code &= 0xffff;
    }
    char bytes[CHAR_BYTES_MAX];
    const char *at = bytes, *end = bytes + bytes_of_code(code, bytes);
    UErrorCode status = U_ZERO_ERROR;
    ucnv_resetToUnicode(c->maps->icu);
    UChar32 found = ucnv_getNextUChar(c->maps->icu, &at, end, &status);
    return U_SUCCESS(status) && at == end ? (uint32_t)found : 0;
}

static uint32_t look_up_code(Converter *c, uint32_t point)
{
    uint32_t code;
    if (find_exception(encode_exceptions, ARRAY_LEN(encode_exceptions), c->encoding, point, &code)) {
        return code;
    }
    UChar units[2];
    int32_t n_units = 0;
    U16_APPEND_UNSAFE(units, n_units, point);
    char bytes[CHAR_BYTES_MAX];
    UErrorCode status = U_ZERO_ERROR;
    int32_t n = ucnv_fromUChars(c->maps->icu, bytes, sizeof bytes, units, n_units, &status);
    if (U_FAILURE(status) || n == 0 || char_length(c->encoding, (Str){bytes, (size_t)n}) != (unsigned)n) {
        return 0;
    }
    /* ICU also writes look-alikes and vendors' additions. Only a code that reads back as this character counts. */
    code = code_of_bytes(bytes, (size_t)n);
    return look_up_point(c, code) == point ? code : 0;
}

static uint32_t cached(Converter *c, CacheSlot *cache, uint32_t from, uint32_t (*look_up)(Converter *, uint32_t))
{
    CacheSlot *slot = &cache[(from ^ from >> 8) % CACHE_SLOTS];
    if (slot->from != from) {
        *slot = (CacheSlot){from, look_up(c, from)};
    }
    return slot->to;
}

/* ---- texts ---- */

typedef enum Direction { TO_UTF8, FROM_UTF8 } Direction;

static Encoding source_of(const Converter *c, Direction direction)
{
    return direction == TO_UTF8 ? c->encoding : ENC_UTF8;
}

/* Returns whether the bytes outside are those of the database. */
static bool passes_bytes(const Converter *c)
{
    const Encoding own = byte_encoding_id(c->database);
    return c->database != NULL && (c->encoding == own || c->encoding == ENC_SQL_ASCII || own == ENC_SQL_ASCII);
}

static bool needs_maps(const Converter *c)
{
    return c->maps == NULL && c->encoding != ENC_UTF8 && !passes_bytes(c);
}

static bool database_assigns(const Converter *c, uint32_t point)
{
    if (c->database == NULL) {
        return true;
    }
    const int byte = byte_encoding_byte(c->database, point);
    return byte >= 0 && byte_encoding_assigns(c->database, (uint8_t)byte);
}

/* A character that the database lacks is a name from a shared catalog, and is sent (B2). */
static bool may_send(const Converter *c, uint32_t point)
{
    return database_assigns(c, point) || byte_encoding_byte(c->database, point) < 0;
}

/* Converts one well-formed character that is not ASCII. Returns the bytes written, 0 if it has no equivalent. */
static unsigned convert_char(Converter *c, Direction direction, Str character, char out[CHAR_BYTES_MAX])
{
    unsigned unused;
    const uint32_t point = source_of(c, direction) == ENC_UTF8
                               ? utf8_decode(character.p, character.len, &unused)
                               : cached(c, c->maps->points, code_of_bytes(character.p, character.len), look_up_point);
    if (point == 0 || !(direction == TO_UTF8 ? database_assigns(c, point) : may_send(c, point))) {
        return 0;
    }
    if (direction == TO_UTF8 || c->encoding == ENC_UTF8) {
        return utf8_encode(point, out);
    }
    return bytes_of_code(cached(c, c->maps->codes, point, look_up_code), out);
}

/* Writes the database's bytes of the first characters of a text, at least CHAR_BYTES_MAX if it has so many. */
static Str leading_bytes(const Converter *c, Str text, char out[CHAR_BYTES_MAX * CHAR_BYTES_MAX])
{
    text.len = utf8_prefix_bytes(text.p, text.len, CHAR_BYTES_MAX);
    text.len = MIN(text.len, (size_t)CHAR_BYTES_MAX * CHAR_BYTES_MAX); /* It may be malformed. */
    return (Str){out, byte_encoding_encode(c->database, text, out)};
}

/*
 * Where bytes pass unchanged, appends what makes the first character outside, if that is well-formed there. The text
 * does not begin with ASCII. Returns the bytes consumed.
 */
static size_t pass_char(const Converter *c, Direction direction, Str text, StrBuf *out)
{
    char room[CHAR_BYTES_MAX * CHAR_BYTES_MAX];
    if (direction == TO_UTF8) {
        /* The parser must not meet the second byte of such a character, which may be a backslash. */
        const size_t len = encoding_embeds_ascii(c->encoding) ? 0 : char_length(c->encoding, text);
        strbuf_append(out, room, byte_encoding_decode(c->database, (Str){text.p, len}, room));
        return len;
    }
    unsigned bytes = char_length(ENC_UTF8, text);
    if (bytes == 0) {
        return 0;
    }
    const int byte = byte_encoding_byte(c->database, utf8_decode(text.p, bytes, &bytes));
    if (byte < 0) { /* B2 */
        strbuf_append(out, text.p, bytes);
        return bytes;
    }
    room[0] = (char)byte;
    const Str leading = encoding_char_bytes_max(c->encoding) == 1 ? (Str){room, 1} : leading_bytes(c, text, room);
    const size_t len = char_length(c->encoding, leading);
    strbuf_append(out, room, len);
    return len == 1 ? bytes : utf8_prefix_bytes(text.p, text.len, len);
}

/*
 * Converts the characters that begin in the first `limit` bytes of the text, and stops early at one that is cut off,
 * malformed or without an equivalent, or at any beyond ASCII while the maps are not open. Returns the bytes consumed.
 */
static size_t convert_prefix(Converter *c, Direction direction, Str text, size_t limit, StrBuf *out)
{
    size_t at = 0;
    while (at < limit) {
        size_t plain = ascii_prefix((Str){text.p + at, limit - at});
        if (plain > 0) {
            strbuf_append(out, text.p + at, plain);
            at += plain;
            continue;
        }
        if (passes_bytes(c)) {
            const size_t used = pass_char(c, direction, after(text, at), out);
            if (used == 0) {
                break;
            }
            at += used;
            continue;
        }
        char converted[CHAR_BYTES_MAX];
        unsigned len = char_length(source_of(c, direction), after(text, at));
        unsigned written =
            len > 0 && !needs_maps(c) ? convert_char(c, direction, (Str){text.p + at, len}, converted) : 0;
        if (written == 0) {
            break;
        }
        strbuf_append(out, converted, written);
        at += len;
    }
    return at;
}

/* Converts *io_text piece by piece, and leaves in it what begins with the first character that it cannot convert. */
static Status convert_pieces(Converter *c, Ctx *cx, Direction direction, Str *io_text, StrBuf *out)
{
    while (io_text->len > 0) {
        size_t limit = MIN(io_text->len, WORK_PIECE);
        size_t used = convert_prefix(c, direction, *io_text, limit, out);
        *io_text = after(*io_text, used);
        TRY(out->failed ? ctx_nomem(cx, out->len + limit) : ctx_work(cx, used));
        if (used < limit && !needs_maps(c)) {
            break;
        }
        TRY(used < limit ? open_maps(c, cx->err) : ST_OK);
    }
    return ST_OK;
}

/* Reports the first character of a text from outside, at which conversion has stopped. */
static Status bad_input(const Converter *c, Error *err, Str text)
{
    if (passes_bytes(c) && encoding_embeds_ascii(c->encoding) && text.p[0] != '\0') {
        return err_set(err, ST_CHARACTER_NOT_IN_REPERTOIRE, "invalid byte value for encoding \"%s\": 0x%02x",
                       encoding_name(c->encoding), (uint8_t)text.p[0]);
    }
    return bad_char(err, c->encoding, byte_encoding_id(c->database), text);
}

/* Reports the first character of the engine's text, at which conversion has stopped. */
static Status bad_output(const Converter *c, Error *err, Str text)
{
    char room[CHAR_BYTES_MAX * CHAR_BYTES_MAX];
    if (c->database == NULL) {
        return bad_char(err, ENC_UTF8, c->encoding, text);
    }
    const Encoding from = passes_bytes(c) ? c->encoding : byte_encoding_id(c->database);
    return bad_char(err, from, c->encoding, leading_bytes(c, text, room));
}

Status converter_to_utf8(Converter *c, Ctx *cx, Str text, StrBuf *out)
{
    TRY(convert_pieces(c, cx, TO_UTF8, &text, out));
    return text.len == 0 ? ST_OK : bad_input(c, cx->err, text);
}

Status converter_from_utf8(Converter *c, Ctx *cx, Str text, StrBuf *out)
{
    TRY(convert_pieces(c, cx, FROM_UTF8, &text, out));
    return text.len == 0 ? ST_OK : bad_output(c, cx->err, text);
}

static void convert_lossy(Converter *c, Direction direction, Str text, StrBuf *out)
{
    while ((text = after(text, convert_prefix(c, direction, text, text.len, out))).len > 0) {
        if (needs_maps(c) && open_maps(c, NULL) == ST_OK) {
            continue;
        }
        unsigned len = char_length(source_of(c, direction), text);
        strbuf_putc(out, '?');
        text = after(text, len > 0 ? len : 1);
    }
}

void converter_to_utf8_lossy(Converter *c, Str text, StrBuf *out)
{
    convert_lossy(c, TO_UTF8, text, out);
}

void converter_from_utf8_lossy(Converter *c, Str text, StrBuf *out)
{
    convert_lossy(c, FROM_UTF8, text, out);
}

static bool is_cut_off(Encoding encoding, Str text)
{
    return text.len > 0 && text.len < encoding_char_bytes(encoding, text);
}

Status converter_stream_to_utf8(Converter *c, Ctx *cx, Str portion, bool last, PartialChar *io_partial, StrBuf *out)
{
    Str carried = {io_partial->bytes, io_partial->len};
    while (is_cut_off(c->encoding, carried) && portion.len > 0) {
        io_partial->bytes[io_partial->len++] = portion.p[0];
        carried.len++;
        portion = after(portion, 1);
    }
    if (is_cut_off(c->encoding, carried) && !last) {
        return ST_OK;
    }
    TRY(converter_to_utf8(c, cx, carried, out));
    io_partial->len = 0;

    TRY(convert_pieces(c, cx, TO_UTF8, &portion, out));
    if (is_cut_off(c->encoding, portion) && !last) {
        memcpy(io_partial->bytes, portion.p, portion.len);
        io_partial->len = (unsigned)portion.len;
        return ST_OK;
    }
    return portion.len == 0 ? ST_OK : bad_input(c, cx->err, portion);
}

Status encoding_verify(Ctx *cx, Encoding encoding, Str text, size_t *out_chars)
{
    ASSERT(encoding_is_supported(encoding));
    size_t chars = 0;
    while (text.len > 0) {
        size_t plain = ascii_prefix((Str){text.p, MIN(text.len, WORK_PIECE)});
        size_t used = plain > 0 ? plain : char_length(encoding, text);
        TRY(used == 0 ? bad_char(cx->err, encoding, encoding, text) : ctx_work(cx, used));
        chars += plain > 0 ? plain : 1;
        text = after(text, used);
    }
    *out_chars = chars;
    return ST_OK;
}
