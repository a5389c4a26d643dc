/*
 * types/text/text_ascii.c: to_ascii: letters without their accents, byte by byte as an encoding has them.
 *
 * The server's encoding is UTF8, which PostgreSQL does not know here; a caller may name another one, and its bytes are then taken for that.
 */
#include "types/kernels.h"
#include "types/text/text_part.h"

typedef struct AsciiTable {
    const char *names;
    int32_t number; /* pg_enc */
    unsigned first; /* byte of the first letter; those from 128 on before it are blanks */
    const char *letters;
} AsciiTable;

static const AsciiTable tables[] = {
    {" latin1 iso88591 ", 8, 160,
     "  cL Y  \"Ca  -R     'u .,      ?AAAAAAACEEEEIIII NOOOOOxOUUUUYTBaaaaaaaceeeeiiii nooooo/ouuuuyty"},
    {" latin2 iso88592 ", 9, 160,
     " A L LS \"SSTZ-ZZ a,l'ls ,sstz\"zzRAAAALCCCEEEEIIDDNNOOOOxRUUUUYTBraaaalccceeeeiiddnnoooo/ruuuuyt."},
    {" latin9 iso885915 ", 16, 160,
     "  cL YS sCa  -R     Zu .z   EeY?AAAAAAACEEEEIIII NOOOOOxOUUUUYTBaaaaaaaceeeeiiii nooooo/ouuuuyty"},
    {" win1250 windows1250 ", 29, 128,
     "  ' \"    %S<STZZ `'\"\".--  s>stzz   L A  \"CS  -RZ  ,l'u .,as "
     "L\"lzRAAAALCCCEEEEIIDDNNOOOOxRUUUUYTBraaaalccceeeeiiddnnoooo/"
     "ruuuuyt "},
};
static const char others[] =
    " abc alt big5 euccn eucjis2004 eucjp euckr euctw gb18030 gbk iso885910 iso885913 iso885914 iso885916 iso88593 "
    "iso88594 iso88595 "
    "iso88596 iso88597 iso88598 iso88599 johab koi8 koi8r koi8u latin10 latin3 latin4 latin5 latin6 latin7 latin8 "
    "mskanji muleinternal "
    "shiftjis shiftjis2004 sjis sqlascii tcvn tcvn5712 uhc unicode utf8 vscii win win1251 win1252 win1253 win1254 "
    "win1255 win1256 win1257 "
    "win1258 win866 win874 win932 win936 win949 win950 windows1251 windows1252 windows1253 windows1254 windows1255 "
    "windows1256 "
    "windows1257 windows1258 windows866 windows874 windows932 windows936 windows949 windows950 ";
enum { ENCODINGS = 42 };

/* Letters and digits of the name in lower case, between blanks; false: it is too long for one. */
static bool clean_name(Str name, char out[40])
{
    size_t n = 1;
    out[0] = ' ';
    for (size_t i = 0; i < name.len; i++) {
        char c = name.p[i];
        c = c >= 'A' && c <= 'Z' ? (char)(c + 32) : c;
        if ((c >= 'a' && c <= 'z') || (c >= '0' && c <= '9')) {
            if (n == 38) {
                return false;
            }
            out[n++] = c;
        }
    }
    out[n] = ' ';
    out[n + 1] = '\0';
    return n > 1;
}

static Status unsupported(FnCtx *fx, const char *name)
{
    return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "encoding conversion from %s to ASCII not supported", name);
}

static Status table_by_name(FnCtx *fx, Str name, const AsciiTable **out)
{
    char clean[40];
    bool known = clean_name(name, clean);
    for (unsigned i = 0; known && i < ARRAY_LEN(tables); i++) {
        if (strstr(tables[i].names, clean) != NULL) {
            *out = &tables[i];
            return ST_OK;
        }
    }
    return known && strstr(others, clean) != NULL
               ? unsupported(fx, clean)
               : err_set(fx->cx->err, ST_UNDEFINED_OBJECT, "%.*s is not a valid encoding name", (int)name.len, name.p);
}

static Status table_by_number(FnCtx *fx, int32_t number, const AsciiTable **out)
{
    for (unsigned i = 0; i < ARRAY_LEN(tables); i++) {
        if (tables[i].number == number) {
            *out = &tables[i];
            return ST_OK;
        }
    }
    return number >= 0 && number < ENCODINGS
               ? unsupported(fx, "this encoding")
               : err_set(fx->cx->err, ST_UNDEFINED_OBJECT, "%d is not a valid encoding code", number);
}

static Status to_ascii(FnCtx *fx, const AsciiTable *t, Str s, Arena *heap, StrView *out)
{
    char small[STRVIEW_INLINE];
    char *p = s.len <= sizeof small ? small : heap_bytes(heap, s.len);
    if (p == NULL) {
        return ctx_nomem(fx->cx, s.len);
    }
    for (size_t i = 0; i < s.len; i++) {
        uint8_t c = (uint8_t)s.p[i];
        CHECK_EVERY_PIECE(i)
        p[i] = c < 128 ? (char)c : c < t->first ? ' ' : t->letters[c - t->first];
    }
    *out = strview_make(p, (uint32_t)s.len);
    return ST_OK;
}

KERNEL1(k_default, StrView, StrView, (void)a; FAIL_IF(unsupported(fx, "UTF8"));)
KERNEL2(k_by_number, StrView, int32_t, StrView, const AsciiTable *t = NULL; FAIL_IF(table_by_number(fx, b, &t));
        FAIL_IF(to_ascii(fx, t, STR(a), &out->heap, &r));)
KERNEL2(k_by_name, StrView, StrView, StrView, const AsciiTable *t = NULL; FAIL_IF(table_by_name(fx, STR(b), &t));
        FAIL_IF(to_ascii(fx, t, STR(a), &out->heap, &r));)

KERNEL_LIST(ascii_kernel_list, K("to_ascii_default", k_default), K("to_ascii_enc", k_by_number),
            K("to_ascii_encname", k_by_name))
