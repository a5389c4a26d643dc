/*
 * base/text/byte_encoding.c: see byte_encoding.h. Each encoding is stored as its differences from ISO 8859-1.
 */
#include "base/text/byte_encoding.h"

#include <stdio.h>

enum { FIRST_HIGH = 0x80, FIRST_SHARED = 0xc0, END_OF_CONTROLS = 0xa0 };

struct ByteEncoding {
    Encoding id;
    uint16_t points[FIRST_SHARED - FIRST_HIGH]; /* of the bytes from FIRST_HIGH on; 0 = the byte's own number */
};

#define AT(byte) [(byte)-FIRST_HIGH]
static const ByteEncoding encodings[] = {
    {ENC_SQL_ASCII, {0}},
    {ENC_LATIN1, {0}},
    {ENC_LATIN9,
     {AT(0xa4) = 0x20ac, AT(0xa6) = 0x160, AT(0xa8) = 0x161, AT(0xb4) = 0x17d, AT(0xb8) = 0x17e, AT(0xbc) = 0x152,
      AT(0xbd) = 0x153, AT(0xbe) = 0x178}},
    {ENC_WIN1252, {0x20ac, 0,      0x201a, 0x192,  0x201e, 0x2026, 0x2020, 0x2021, 0x2c6,  0x2030, 0x160,
                   0x2039, 0x152,  0,      0x17d,  0,      0,      0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
                   0x2013, 0x2014, 0x2dc,  0x2122, 0x161,  0x203a, 0x153,  0,      0x17e,  0x178}},
};

const ByteEncoding *byte_encoding(Encoding encoding)
{
    for (size_t i = 0; i < ARRAY_LEN(encodings); i++) {
        if (encodings[i].id == encoding) {
            return &encodings[i];
        }
    }
    return NULL;
}

Encoding byte_encoding_id(const ByteEncoding *e)
{
    return e != NULL ? e->id : ENC_UTF8;
}

bool byte_encoding_sorts_as_utf8(const ByteEncoding *e)
{
    return e == NULL || e->id == ENC_SQL_ASCII || e->id == ENC_LATIN1;
}

/* ---- characters ---- */

uint32_t byte_encoding_point(const ByteEncoding *e, uint8_t byte)
{
    const uint32_t listed = byte >= FIRST_HIGH && byte < FIRST_SHARED ? e->points[byte - FIRST_HIGH] : 0;
    return listed != 0 ? listed : byte;
}

int byte_encoding_byte(const ByteEncoding *e, uint32_t point)
{
    if (point <= UINT8_MAX) {
        return byte_encoding_point(e, (uint8_t)point) == point ? (int)point : -1;
    }
    for (size_t i = 0; i < ARRAY_LEN(e->points); i++) {
        if (e->points[i] == point) {
            return FIRST_HIGH + (int)i;
        }
    }
    return -1;
}

bool byte_encoding_assigns(const ByteEncoding *e, uint8_t byte)
{
    if (byte < FIRST_HIGH) {
        return true;
    }
    return e->id == ENC_WIN1252 ? byte_encoding_point(e, byte) >= END_OF_CONTROLS : e->id != ENC_SQL_ASCII;
}

/* ---- texts ---- */

/* Reads the character at the start of a text that is not empty. Returns false, and one byte, if it is malformed. */
static bool read_char(Str text, uint32_t *out_point, unsigned *out_bytes)
{
    const unsigned bytes = encoding_char_bytes(ENC_UTF8, text);
    *out_bytes = 1;
    if (bytes > text.len || !utf8_valid(text.p, bytes, NULL)) {
        return false;
    }
    *out_point = utf8_decode(text.p, bytes, out_bytes);
    return true;
}

size_t byte_encoding_encode(const ByteEncoding *e, Str text, char *out)
{
    size_t len = 0;
    for (size_t at = 0; at < text.len;) {
        uint32_t point = 0;
        unsigned bytes = 1;
        const bool is_high =
            (uint8_t)text.p[at] >= FIRST_HIGH && read_char((Str){text.p + at, text.len - at}, &point, &bytes);
        const int byte = is_high ? byte_encoding_byte(e, point) : -1;
        if (byte >= 0) {
            out[len++] = (char)byte;
            at += bytes;
        } else {
            out[len++] = text.p[at++];
        }
    }
    return len;
}

size_t byte_encoding_decode(const ByteEncoding *e, Str bytes, char *out)
{
    size_t len = 0;
    for (size_t i = 0; i < bytes.len; i++) {
        char character[4] = {bytes.p[i]};
        const uint8_t byte = (uint8_t)bytes.p[i];
        const unsigned n = byte < FIRST_HIGH ? 1 : utf8_encode(byte_encoding_point(e, byte), character);
        for (unsigned k = 0; out != NULL && k < n; k++) {
            out[len + k] = character[k];
        }
        len += n;
    }
    return len;
}

static Status lacks(const ByteEncoding *e, uint32_t point, Error *err)
{
    char character[4], shown[sizeof character * sizeof " 0xff"] = "";
    const unsigned bytes = utf8_encode(point, character);
    for (size_t i = 0, len = 0; i < bytes; i++) {
        len += (size_t)snprintf(shown + len, sizeof shown - len, " 0x%02x", (uint8_t)character[i]);
    }
    return err_set(err, ST_UNTRANSLATABLE_CHARACTER,
                   "character with byte sequence%s in encoding \"UTF8\" has no equivalent in encoding \"%s\"", shown,
                   encoding_name(e->id));
}

Status byte_encoding_check(const ByteEncoding *e, Str text, Error *err)
{
    for (size_t at = 0; e != NULL && at < text.len;) {
        uint32_t point = 0;
        unsigned bytes = 1;
        if ((uint8_t)text.p[at] >= FIRST_HIGH && read_char((Str){text.p + at, text.len - at}, &point, &bytes) &&
            byte_encoding_byte(e, point) < 0) {
            return lacks(e, point, err);
        }
        at += bytes;
    }
    return ST_OK;
}

Status byte_encoding_check_escape(const ByteEncoding *e, uint32_t point, Error *err)
{
    if (e == NULL || point < FIRST_HIGH) {
        return ST_OK;
    }
    if (e->id == ENC_SQL_ASCII) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "conversion between UTF8 and SQL_ASCII is not supported");
    }
    const int byte = byte_encoding_byte(e, point);
    return byte >= 0 && byte_encoding_assigns(e, (uint8_t)byte) ? ST_OK : lacks(e, point, err);
}
