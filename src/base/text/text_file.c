/*
 * base/text/text_file.c: see text_file.h.
 */
#include "base/text/text_file.h"

TextForm text_form_of(Str head, size_t *out_mark_bytes)
{
    static const struct {
        const char *bytes;
        size_t len;
        TextForm form;
    } marks[] = {{"\xef\xbb\xbf", 3, TEXT_UTF8_MARKED},
                 {"\xff\xfe\0\0", 4, TEXT_UTF32},
                 {"\0\0\xfe\xff", 4, TEXT_UTF32},
                 {"\xff\xfe", 2, TEXT_UTF16_LE},
                 {"\xfe\xff", 2, TEXT_UTF16_BE}};
    for (size_t i = 0; i < ARRAY_LEN(marks); i++) {
        if (head.len >= marks[i].len && memcmp(head.p, marks[i].bytes, marks[i].len) == 0) {
            *out_mark_bytes = marks[i].len;
            return marks[i].form;
        }
    }
    *out_mark_bytes = 0;
    unsigned zeros = 0; /* bit i: byte i is zero */
    for (unsigned i = 0; head.len >= 4 && i < 4; i++) {
        zeros |= (unsigned)(head.p[i] == '\0') << i;
    }
    return zeros == 0xa ? TEXT_UTF16_LE : zeros == 0x5 ? TEXT_UTF16_BE : TEXT_UNMARKED;
}

static uint32_t unit_at(TextForm form, const char *p)
{
    return form == TEXT_UTF16_LE ? load_u16(p) : load_be16(p);
}

bool text_form_ends_line(TextForm form, Str bytes)
{
    if (form == TEXT_UTF16_LE || form == TEXT_UTF16_BE) {
        return bytes.len >= 2 && bytes.len % 2 == 0 && unit_at(form, bytes.p + bytes.len - 2) == '\n';
    }
    return bytes.len > 0 && bytes.p[bytes.len - 1] == '\n';
}

/* False if a surrogate has no partner or the last unit is cut off. */
static bool append_utf16(TextForm form, Str bytes, StrBuf *out)
{
    enum { HIGH_SURROGATE = 0xd800, LOW_SURROGATE = 0xdc00, SURROGATE_BITS = 10, SURROGATES = 1 << SURROGATE_BITS };
    for (size_t at = 0; at + 2 <= bytes.len; at += 2) {
        uint32_t point = unit_at(form, bytes.p + at);
        uint32_t next = at + 4 <= bytes.len ? unit_at(form, bytes.p + at + 2) : 0;
        if (point - HIGH_SURROGATE < SURROGATES && next - LOW_SURROGATE < SURROGATES) {
            point = 0x10000 + ((point - HIGH_SURROGATE) << SURROGATE_BITS) + (next - LOW_SURROGATE);
            at += 2;
        }
        char utf8[4];
        unsigned len = utf8_encode(point, utf8);
        if (len == 0) {
            return false;
        }
        strbuf_append(out, utf8, len);
    }
    return bytes.len % 2 == 0;
}

Status text_form_decode(TextForm form, Str bytes, const char *name, StrBuf *out, Error *err)
{
    if (form == TEXT_UTF32) {
        return err_set(err, ST_FEATURE_NOT_SUPPORTED, "file \"%s\" is in UTF-32; save it as UTF-8", name);
    }
    if (form == TEXT_UNMARKED || form == TEXT_UTF8_MARKED) {
        strbuf_append(out, bytes.p, bytes.len);
    } else if (!append_utf16(form, bytes, out)) {
        return err_set(err, ST_CHARACTER_NOT_IN_REPERTOIRE,
                       "file \"%s\" begins as UTF-16 but is not valid UTF-16; save it as UTF-8", name);
    }
    return out->failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK;
}

Status text_file_decode(StrBuf *io_content, const char *name, Error *err)
{
    size_t mark_bytes;
    TextForm form = text_form_of(strbuf_str(io_content), &mark_bytes);
    Status st = ST_OK;
    if (form != TEXT_UNMARKED) {
        StrBuf raw = *io_content;
        strbuf_init(io_content, raw.budget);
        st = text_form_decode(form, (Str){raw.p + mark_bytes, raw.len - mark_bytes}, name, io_content, err);
        explicit_bzero(raw.p, raw.len); /* it may be a password */
        strbuf_done(&raw);
    }
    if (st == ST_OK && memchr(io_content->p, '\0', io_content->len) != NULL) {
        return err_set(err, ST_CHARACTER_NOT_IN_REPERTOIRE,
                       "file \"%s\" contains a zero byte, perhaps because part of it is UTF-16; save it as UTF-8",
                       name);
    }
    return st;
}
