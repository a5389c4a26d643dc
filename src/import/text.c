/*
 * import/text.c: a window of UTF-8 text that moves through the file.
 *
 * Malformed bytes are reported when a reader needs them, not when they are decoded. So errors come in the order of the
 * file, and the line that they name is exact.
 */
#include <inttypes.h>

#include "base/minmax.h"
#include "base/try.h"
#include "import/input_int.h"

Status text_open(TextReader *r, Ctx *cx, const Content *content, const Charset *charset)
{
    *r = (TextReader){.cx = cx, .charset = charset, .mark_bytes = charset->mark_bytes, .line = 1};
    strbuf_init(&r->buffer, cx->budget);
    if (encoding_needs_conversion(charset->encoding)) {
        converter_init(&r->converter, charset->encoding, cx->budget);
    }
    return bytes_open(cx, content, &r->bytes);
}

void text_done(TextReader *r)
{
    if (r->cx != NULL) {
        bytes_free(r->bytes);
        converter_done(&r->converter);
        strbuf_done(&r->buffer);
    }
    *r = (TextReader){0};
}

uint64_t text_count_lines(Str text)
{
    uint64_t lines = 0;
    for (size_t i = 0; i < text.len; i++) {
        lines += text.p[i] == '\n' || (text.p[i] == '\r' && (i + 1 == text.len || text.p[i + 1] != '\n'));
    }
    return lines;
}

/* All blocks but the last have an even size, so only a surrogate pair can be cut. */
static Status decode_utf16(TextReader *r, Str block, Error *err)
{
    const TextForm form = r->charset->form;
    PartialChar *partial = &r->partial;
    if (partial->len > 0) {
        size_t more = MIN(block.len, 2);
        memcpy(partial->bytes + 2, block.p, more);
        TRY(text_form_decode(form, (Str){partial->bytes, 2 + more}, "", &r->buffer, err));
        block = (Str){block.p + more, block.len - more};
        partial->len = 0;
    }
    if (block.len >= 2 && block.len % 2 == 0 &&
        ((uint8_t)block.p[block.len - (form == TEXT_UTF16_LE ? 1 : 2)] & 0xfc) == 0xd8) {
        block.len -= 2;
        memcpy(partial->bytes, block.p + block.len, 2);
        partial->len = 2;
    }
    return text_form_decode(form, block, "", &r->buffer, err);
}

/* Appends a block to the buffer as UTF-8, up to the first malformed character. An empty block is the end. */
static Status decode(TextReader *r, Str block, bool end)
{
    Error err;
    Ctx cx;
    Status st = ST_OK;
    err_clear(&err);
    ctx_init(&cx, &err, r->cx->budget, NULL);
    if (r->charset->form == TEXT_UTF16_LE || r->charset->form == TEXT_UTF16_BE) {
        st = decode_utf16(r, block, &err);
    } else if (encoding_needs_conversion(r->charset->encoding)) {
        st = converter_stream_to_utf8(&r->converter, &cx, block, end, &r->partial, &r->buffer);
    } else {
        strbuf_append(&r->buffer, block.p, block.len);
    }
    if (r->buffer.failed) {
        return ctx_nomem(r->cx, block.len);
    }
    r->malformed = st == ST_CHARACTER_NOT_IN_REPERTOIRE || st == ST_UNTRANSLATABLE_CHARACTER;
    return st == ST_OK || r->malformed ? ST_OK : err_set(r->cx->err, st, "%s", err.message);
}

static Status read_block(TextReader *r)
{
    Str block;
    TRY(bytes_next(r->bytes, &block));
    bool end = block.len == 0;
    size_t mark = MIN(r->mark_bytes, block.len);
    r->mark_bytes = 0;
    TRY(decode(r, (Str){block.p + mark, block.len - mark}, end));

    const char *fresh = r->buffer.p + r->end;
    size_t len = end ? r->buffer.len - r->end : utf8_complete(fresh, r->buffer.len - r->end);
    r->malformed |= !utf8_valid(fresh, len, &len);
    const char *zero = memchr(fresh, 0, len);
    r->malformed |= zero != NULL;
    r->end += zero != NULL ? (size_t)(zero - fresh) : len;
    r->last = end && !r->malformed;
    return ST_OK;
}

static Status fail_malformed(const TextReader *r)
{
    Error *err = r->cx->err;
    uint64_t line = r->line + text_count_lines(text_window(r));
    if (r->end < r->buffer.len && r->buffer.p[r->end] == '\0') {
        (void)err_set(err, ST_UNTRANSLATABLE_CHARACTER, "line %" PRIu64 " has a zero byte, which text cannot hold",
                      line);
        err_hint(err, "If the file is in UTF-16, use --encoding UTF-16LE or --encoding UTF-16BE.");
        return ST_UNTRANSLATABLE_CHARACTER;
    }
    (void)err_set(err, ST_CHARACTER_NOT_IN_REPERTOIRE, "line %" PRIu64 " has bytes that are no text in %s", line,
                  charset_name(r->charset));
    err_hint(err, r->charset->form == TEXT_UNMARKED ? "Name the file's encoding with --encoding."
                                                    : "The file is damaged, or its parts have different encodings.");
    return ST_CHARACTER_NOT_IN_REPERTOIRE;
}

Status text_more(TextReader *r)
{
    ASSERT(!r->last);
    size_t before = r->end - r->at;
    if (r->malformed) {
        return fail_malformed(r);
    }
    if (before >= IMPORT_RECORD_BYTES_MAX) {
        return err_set(r->cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "line %" PRIu64 " is longer than 64 MB", r->line);
    }
    if (r->at > 0) {
        r->buffer.len -= r->at;
        memmove(r->buffer.p, r->buffer.p + r->at, r->buffer.len);
        r->end = before;
        r->at = 0;
    }
    do {
        TRY(read_block(r));
    } while (r->end <= 2 * before && r->end < IMPORT_RECORD_BYTES_MAX && !r->last && !r->malformed);
    return ST_OK;
}

Status text_line(TextReader *r, Str *out_line)
{
    for (;;) {
        Str window = text_window(r);
        size_t len = 0;
        while (len < window.len && window.p[len] != '\n' && window.p[len] != '\r') {
            len++;
        }
        if (r->last || (len < window.len && (window.p[len] == '\n' || len + 1 < window.len))) {
            if (window.len == 0) {
                return ST_END;
            }
            bool crlf = len + 1 < window.len && window.p[len] == '\r' && window.p[len + 1] == '\n';
            text_take(r, len + (len < window.len) + crlf, 1);
            *out_line = (Str){window.p, len};
            return ST_OK;
        }
        TRY(text_more(r));
    }
}
