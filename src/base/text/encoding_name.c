/*
 * base/text/encoding_name.c: the table of encodings.
 */
#include "base/text/encoding_name.h"

typedef struct EncodingRow {
    const char *name;
    uint8_t char_bytes_max;
    const char *icu_name;
    const char *aliases; /* separated by spaces */
} EncodingRow;

static const EncodingRow rows[ENC_COUNT] = {
    [ENC_SQL_ASCII] = {"SQL_ASCII", 1, NULL, ""},
    [ENC_EUC_JP] = {"EUC_JP", 3, "euc-jp-2007", ""},
    [ENC_EUC_CN] = {"EUC_CN", 3, "ibm-1383_P110-1999", ""},
    [ENC_EUC_KR] = {"EUC_KR", 3, "ibm-970_P110_P110-2006_U2", ""},
    [ENC_EUC_TW] = {"EUC_TW", 4, "euc-tw-2014", ""},
    [ENC_EUC_JIS_2004] = {"EUC_JIS_2004", 3, NULL, ""},
    [ENC_UTF8] = {"UTF8", 4, NULL, "unicode"},
    [ENC_MULE_INTERNAL] = {"MULE_INTERNAL", 4, NULL, ""},
    [ENC_LATIN1] = {"LATIN1", 1, "iso-8859-1", "iso88591"},
    [ENC_LATIN2] = {"LATIN2", 1, "iso-8859-2", "iso88592"},
    [ENC_LATIN3] = {"LATIN3", 1, "iso-8859-3", "iso88593"},
    [ENC_LATIN4] = {"LATIN4", 1, "iso-8859-4", "iso88594"},
    [ENC_LATIN5] = {"LATIN5", 1, "iso-8859-9", "iso88599"},
    [ENC_LATIN6] = {"LATIN6", 1, "iso-8859-10", "iso885910"},
    [ENC_LATIN7] = {"LATIN7", 1, "iso-8859-13", "iso885913"},
    [ENC_LATIN8] = {"LATIN8", 1, "iso-8859-14", "iso885914"},
    [ENC_LATIN9] = {"LATIN9", 1, "iso-8859-15", "iso885915"},
    [ENC_LATIN10] = {"LATIN10", 1, "iso-8859-15", "iso885916"}, /* ICU lacks ISO 8859-16; exceptions supply the rest */
    [ENC_WIN1256] = {"WIN1256", 1, "windows-1256", "windows1256"},
    [ENC_WIN1258] = {"WIN1258", 1, "windows-1258", "windows1258 abc tcvn tcvn5712 vscii"},
    [ENC_WIN866] = {"WIN866", 1, "ibm-866", "windows866 alt"},
    [ENC_WIN874] = {"WIN874", 1, "windows-874", "windows874"},
    [ENC_KOI8R] = {"KOI8R", 1, "koi8-r", "koi8"},
    [ENC_WIN1251] = {"WIN1251", 1, "windows-1251", "windows1251 win"},
    [ENC_WIN1252] = {"WIN1252", 1, "windows-1252", "windows1252"},
    [ENC_ISO_8859_5] = {"ISO_8859_5", 1, "iso-8859-5", ""},
    [ENC_ISO_8859_6] = {"ISO_8859_6", 1, "iso-8859-6", ""},
    [ENC_ISO_8859_7] = {"ISO_8859_7", 1, "iso-8859-7", ""},
    [ENC_ISO_8859_8] = {"ISO_8859_8", 1, "iso-8859-8", ""},
    [ENC_WIN1250] = {"WIN1250", 1, "windows-1250", "windows1250"},
    [ENC_WIN1253] = {"WIN1253", 1, "windows-1253", "windows1253"},
    [ENC_WIN1254] = {"WIN1254", 1, "windows-1254", "windows1254"},
    [ENC_WIN1255] = {"WIN1255", 1, "windows-1255", "windows1255"},
    [ENC_WIN1257] = {"WIN1257", 1, "windows-1257", "windows1257"},
    [ENC_KOI8U] = {"KOI8U", 1, "koi8-u", ""},
    [ENC_SJIS] = {"SJIS", 2, "ibm-943_P15A-2003", "shiftjis mskanji win932 windows932"},
    [ENC_BIG5] = {"BIG5", 2, "windows-950-2000", "win950 windows950"},
    [ENC_GBK] = {"GBK", 2, "windows-936-2000", "win936 windows936"},
    [ENC_UHC] = {"UHC", 2, "windows-949-2000", "win949 windows949"},
    [ENC_GB18030] = {"GB18030", 4, "gb18030", ""},
    [ENC_JOHAB] = {"JOHAB", 3, NULL, ""},
    [ENC_SHIFT_JIS_2004] = {"SHIFT_JIS_2004", 2, NULL, ""},
};

/* Takes the next letter or digit off the name and returns it in lower case; '\0' at the end. */
static char next_significant(Str *io_name)
{
    while (io_name->len > 0) {
        char c = *io_name->p++;
        io_name->len--;
        if (c >= 'A' && c <= 'Z') {
            return (char)(c - 'A' + 'a');
        }
        if ((c >= 'a' && c <= 'z') || ascii_digit(c)) {
            return c;
        }
    }
    return '\0';
}

static bool same_name(Str a, Str b)
{
    for (;;) {
        char c = next_significant(&a);
        if (c != next_significant(&b)) {
            return false;
        }
        if (c == '\0') {
            return true;
        }
    }
}

static bool is_called(const EncodingRow *row, Str name)
{
    for (const char *alias = row->aliases; *alias != '\0'; alias += *alias == ' ') {
        size_t len = strcspn(alias, " ");
        if (same_name(name, (Str){alias, len})) {
            return true;
        }
        alias += len;
    }
    return same_name(name, str_from(row->name));
}

bool encoding_find(Str name, Encoding *out_encoding)
{
    enum { NAME_BYTES_MAX = 63 };
    for (unsigned e = 0; e < ENC_COUNT && name.len <= NAME_BYTES_MAX; e++) {
        if (is_called(&rows[e], name)) {
            *out_encoding = (Encoding)e;
            return true;
        }
    }
    return false;
}

static const EncodingRow *row_of(Encoding e)
{
    ASSERT(e < ENC_COUNT);
    return &rows[e];
}

const char *encoding_name(Encoding e)
{
    return row_of(e)->name;
}

unsigned encoding_char_bytes_max(Encoding e)
{
    return row_of(e)->char_bytes_max;
}

const char *encoding_icu_name(Encoding e)
{
    return row_of(e)->icu_name;
}

unsigned encoding_char_bytes(Encoding e, Str text)
{
    enum { EUC_SHIFT_2 = 0x8e, EUC_SHIFT_3 = 0x8f };
    ASSERT(text.len > 0);
    uint8_t lead = (uint8_t)text.p[0];
    if (lead < 0x80 || row_of(e)->char_bytes_max == 1) {
        return 1;
    }
    switch (e) {
    case ENC_UTF8: return lead < 0xc0 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : lead < 0xf8 ? 4 : 1;
    case ENC_EUC_JP:
    case ENC_EUC_KR:
    case ENC_EUC_JIS_2004:
    case ENC_JOHAB: return lead == EUC_SHIFT_3 ? 3 : 2;
    case ENC_EUC_TW: return lead == EUC_SHIFT_2 ? 4 : lead == EUC_SHIFT_3 ? 3 : 2;
    case ENC_SJIS:
    case ENC_SHIFT_JIS_2004: return lead >= 0xa1 && lead <= 0xdf ? 1 : 2; /* half-width katakana */
    case ENC_GB18030: return text.len > 1 && ascii_digit(text.p[1]) ? 4 : 2;
    default: return 2;
    }
}
