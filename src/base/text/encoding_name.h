/*
 * base/text/encoding_name.h: PostgreSQL's character encodings: their numbers, their names and the length of their
 * characters. Conversion is in types/text/encoding.h.
 */
#ifndef RDB_BASE_ENCODING_NAME_H
#define RDB_BASE_ENCODING_NAME_H

#include "base/str.h"

/* The numbers are PostgreSQL's; they appear in pg_database and pg_char_to_encoding(). */
typedef enum Encoding {
    ENC_SQL_ASCII,
    ENC_EUC_JP,
    ENC_EUC_CN,
    ENC_EUC_KR,
    ENC_EUC_TW,
    ENC_EUC_JIS_2004,
    ENC_UTF8,
    ENC_MULE_INTERNAL,
    ENC_LATIN1,
    ENC_LATIN2,
    ENC_LATIN3,
    ENC_LATIN4,
    ENC_LATIN5,
    ENC_LATIN6,
    ENC_LATIN7,
    ENC_LATIN8,
    ENC_LATIN9,
    ENC_LATIN10,
    ENC_WIN1256,
    ENC_WIN1258,
    ENC_WIN866,
    ENC_WIN874,
    ENC_KOI8R,
    ENC_WIN1251,
    ENC_WIN1252,
    ENC_ISO_8859_5,
    ENC_ISO_8859_6,
    ENC_ISO_8859_7,
    ENC_ISO_8859_8,
    ENC_WIN1250,
    ENC_WIN1253,
    ENC_WIN1254,
    ENC_WIN1255,
    ENC_WIN1257,
    ENC_KOI8U,
    ENC_SJIS,
    ENC_BIG5,
    ENC_GBK,
    ENC_UHC,
    ENC_GB18030,
    ENC_JOHAB,
    ENC_SHIFT_JIS_2004,
    ENC_COUNT
} Encoding;

/* Finds an encoding by its name or an alias. Only letters and digits are compared, without case. */
MUST_CHECK bool encoding_find(Str name, Encoding *out_encoding);
/* Returns PostgreSQL's name of the encoding. */
const char *encoding_name(Encoding e);
/* Returns the greatest length of a character in the encoding, in bytes. */
unsigned encoding_char_bytes_max(Encoding e);

/*
 * Returns the name of the ICU converter on which conversion is based, or NULL if the encoding needs none or has none.
 */
const char *encoding_icu_name(Encoding e);

/* Returns whether text in the encoding must be converted. Text in UTF8 and SQL_ASCII is taken and sent as it is. */
static inline bool encoding_needs_conversion(Encoding e)
{
    return e != ENC_UTF8 && e != ENC_SQL_ASCII;
}

/* Returns whether the encoding needs no conversion or has a converter. */
static inline bool encoding_is_supported(Encoding e)
{
    return !encoding_needs_conversion(e) || encoding_icu_name(e) != NULL;
}

/* Returns whether a later byte of a character can look like an ASCII character, such as the backslash. */
static inline bool encoding_embeds_ascii(Encoding e)
{
    return e >= ENC_SJIS;
}

/* Returns the length that the first character of a non-empty text announces. It may exceed the length of the text. */
unsigned encoding_char_bytes(Encoding e, Str text);

#endif
