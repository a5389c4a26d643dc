/*
 * types/text/encoding_fn.c: the SQL functions convert, convert_from, convert_to and length(bytea, name).
 */
#include "base/try.h"
#include "types/text/database_bytes.h"
#include "types/text/encoding.h"
#include "types/text/text_part.h"

/* `role` is "source ", "destination " or "". */
static Status find_encoding(FnCtx *fx, Str name, const char *role, Encoding *out_encoding)
{
    if (!encoding_find(name, out_encoding)) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid %sencoding name \"%.*s\"", role, (int)name.len,
                       name.p);
    }
    return encoding_check_supported(*out_encoding, fx->cx->err);
}

typedef Status Conversion(Converter *c, Ctx *cx, Str text, StrBuf *out);

/* Replaces *io_text by its conversion, which lies in `buffer`. UTF8 needs none. */
static Status convert_step(Ctx *cx, Encoding encoding, Conversion *conversion, StrBuf *buffer, Str *io_text)
{
    if (encoding == ENC_UTF8) {
        return ST_OK;
    }
    Converter converter;
    converter_init(&converter, encoding, cx->budget);
    Status st = conversion(&converter, cx, *io_text, buffer);
    converter_done(&converter);
    *io_text = strbuf_str(buffer);
    return st;
}

static Status convert_through_utf8(FnCtx *fx, Arena *heap, Str text, Encoding from, Encoding to, StrView *out)
{
    StrBuf decoded, encoded;
    strbuf_init(&decoded, fx->cx->budget);
    strbuf_init(&encoded, fx->cx->budget);
    Status st = convert_step(fx->cx, from, converter_to_utf8, &decoded, &text);
    st = st != ST_OK ? st : convert_step(fx->cx, to, converter_from_utf8, &encoded, &text);
    if (st == ST_OK && text.len > VALUE_BYTES_MAX) {
        st = too_long(fx);
    }
    if (st == ST_OK && !heap_str(heap, text.p, text.len, out)) {
        st = ctx_nomem(fx->cx, text.len);
    }
    strbuf_done(&encoded);
    strbuf_done(&decoded);
    return st;
}

static Status convert(FnCtx *fx, Arena *heap, Str text, Str source, Str target, StrView *out)
{
    Encoding from = ENC_UTF8, to = ENC_UTF8;
    TRY(find_encoding(fx, source, "source ", &from));
    TRY(find_encoding(fx, target, "destination ", &to));
    size_t unused;
    if (from != to && from != ENC_SQL_ASCII && to != ENC_SQL_ASCII) {
        if (fn_encoding(fx) != NULL) { /* Malformed bytes count before a character that the database lacks. */
            TRY(encoding_verify(fx->cx, from, text, &unused));
        }
        return convert_through_utf8(fx, heap, text, from, to, out);
    }
    TRY(encoding_verify(fx->cx, from == ENC_SQL_ASCII ? to : from, text, &unused));
    *out = part(text.p, text.len);
    return ST_OK;
}

static Str database_name(const FnCtx *fx)
{
    return str_from(encoding_name(byte_encoding_id(fn_encoding(fx))));
}

/* The result may share the database's bytes, so those are made in its heap. */
static Status convert_to(FnCtx *fx, Arena *heap, Str text, Str target, StrView *out)
{
    TRY(text_to_database_bytes(fx->cx, fn_encoding(fx), heap, &text));
    return convert(fx, heap, text, database_name(fx), target, out);
}

KERNEL2(k_convert_to_database, StrView, StrView, StrView,
        FAIL_IF(convert(fx, &out->heap, STR(a), STR(b), database_name(fx), &r));)
KERNEL_ON_BYTES(k_convert_from, k_convert_to_database)
KERNEL2(k_convert_to, StrView, StrView, StrView, FAIL_IF(convert_to(fx, &out->heap, STR(a), STR(b), &r));)
KERNEL3(k_convert, StrView, StrView, StrView, StrView, FAIL_IF(convert(fx, &out->heap, STR(a), STR(b), STR(c), &r));)

static Status count_chars(FnCtx *fx, Str bytes, Str name, int32_t *out_chars)
{
    Encoding encoding = ENC_UTF8;
    size_t chars = 0;
    TRY(find_encoding(fx, name, "", &encoding));
    TRY(encoding_verify(fx->cx, encoding, bytes, &chars));
    *out_chars = (int32_t)chars;
    return ST_OK;
}

KERNEL2(k_length, StrView, StrView, int32_t, FAIL_IF(count_chars(fx, STR(a), STR(b), &r));)

KERNEL_LIST(encoding_kernel_list, K("pg_convert_from", k_convert_from, FN_READS_SETTINGS),
            K("pg_convert_to", k_convert_to, FN_READS_SETTINGS), K("pg_convert", k_convert, FN_READS_SETTINGS),
            K("length_in_encoding", k_length, FN_READS_SETTINGS))
