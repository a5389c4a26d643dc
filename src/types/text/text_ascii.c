/*
 * types/text/text_ascii.c: to_ascii: letters without their accents, byte by byte as an encoding has them.
 *
 * The default is the database's encoding. A caller may name another one, and the bytes are then taken for that.
 */
#include "base/text/encoding_name.h"
#include "types/kernels.h"
#include "types/text/database_bytes.h"
#include "types/text/text_part.h"

typedef struct AsciiTable {
    int32_t number; /* pg_enc */
    unsigned first; /* byte of the first letter; those from 128 on before it are blanks */
    const char *letters;
} AsciiTable;

static const AsciiTable tables[] = {
    {ENC_LATIN1, 160,
     "  cL Y  \"Ca  -R     'u .,      ?AAAAAAACEEEEIIII NOOOOOxOUUUUYTBaaaaaaaceeeeiiii nooooo/ouuuuyty"},
    {ENC_LATIN2, 160,
     " A L LS \"SSTZ-ZZ a,l'ls ,sstz\"zzRAAAALCCCEEEEIIDDNNOOOOxRUUUUYTBraaaalccceeeeiiddnnoooo/ruuuuyt."},
    {ENC_LATIN9, 160,
     "  cL YS sCa  -R     Zu .z   EeY?AAAAAAACEEEEIIII NOOOOOxOUUUUYTBaaaaaaaceeeeiiii nooooo/ouuuuyty"},
    {ENC_WIN1250, 128,
     "  ' \"    %S<STZZ `'\"\".--  s>stzz   L A  \"CS  -RZ  ,l'u .,as "
     "L\"lzRAAAALCCCEEEEIIDDNNOOOOxRUUUUYTBraaaalccceeeeiiddnnoooo/"
     "ruuuuyt "},
};

static Status unsupported(FnCtx *fx, Encoding encoding)
{
    return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "encoding conversion from %s to ASCII not supported",
                   encoding_name(encoding));
}

static Status table_by_number(FnCtx *fx, int32_t number, const AsciiTable **out)
{
    for (unsigned i = 0; i < ARRAY_LEN(tables); i++) {
        if (tables[i].number == number) {
            *out = &tables[i];
            return ST_OK;
        }
    }
    return number >= 0 && number < ENC_COUNT
               ? unsupported(fx, (Encoding)number)
               : err_set(fx->cx->err, ST_UNDEFINED_OBJECT, "%d is not a valid encoding code", number);
}

static Status table_by_name(FnCtx *fx, Str name, const AsciiTable **out)
{
    Encoding encoding;
    return encoding_find(name, &encoding)
               ? table_by_number(fx, (int32_t)encoding, out)
               : err_set(fx->cx->err, ST_UNDEFINED_OBJECT, "%.*s is not a valid encoding name", (int)name.len, name.p);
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

KERNEL1(k_default, StrView, StrView, const AsciiTable *t = NULL;
        FAIL_IF(table_by_number(fx, (int32_t)byte_encoding_id(fn_encoding(fx)), &t));
        FAIL_IF(to_ascii(fx, t, STR(a), &out->heap, &r));)
KERNEL2(k_by_number, StrView, int32_t, StrView, const AsciiTable *t = NULL; FAIL_IF(table_by_number(fx, b, &t));
        FAIL_IF(to_ascii(fx, t, STR(a), &out->heap, &r));)
KERNEL2(k_by_name, StrView, StrView, StrView, const AsciiTable *t = NULL; FAIL_IF(table_by_name(fx, STR(b), &t));
        FAIL_IF(to_ascii(fx, t, STR(a), &out->heap, &r));)

KERNEL_ON_BYTES(k_to_ascii, k_default)
KERNEL_ON_BYTES(k_to_ascii_by_number, k_by_number)
KERNEL_ON_BYTES(k_to_ascii_by_name, k_by_name)

KERNEL_LIST(ascii_kernel_list, K("to_ascii_default", k_to_ascii), K("to_ascii_enc", k_to_ascii_by_number),
            K("to_ascii_encname", k_to_ascii_by_name))
