/*
 * cli/script.c: the lines of a script in a file or a pipe, as it was saved.
 *
 * A script without a byte order mark is in the client encoding and is passed on as it is. A mark, or UTF-16, says what
 * the script is in whatever the client encoding, so its lines are converted.
 */
#include "base/try.h"
#include "cli/shell_state.h"

/* Appends the bytes up to the next 0x0a to input->raw. False at the end of the file. */
static bool read_more(Shell *s, Input *input)
{
    ssize_t n = getline(&s->line, &s->line_bytes, input->file);
    strbuf_append(&input->raw, s->line, n > 0 ? (size_t)n : 0);
    return n > 0 && !input->raw.failed;
}

/* In UTF-16 the byte 0x0a may be half of any character. Reads on until input->raw ends with a real line feed. */
static void complete_utf16_line(Shell *s, Input *input)
{
    StrBuf *raw = &input->raw;
    do {
        int byte = raw->len % 2 == 1 ? getc(input->file) : EOF;
        if (byte != EOF) {
            strbuf_putc(raw, (char)byte);
        }
        if (text_form_ends_line(input->form, strbuf_str(raw))) {
            return;
        }
    } while (read_more(s, input));
}

static Status decode_line(Shell *s, Input *input, size_t mark_bytes, Error *err, Str *io_line)
{
    const char *name = input->name != NULL ? input->name : "standard input";
    strbuf_reset(&input->raw);
    strbuf_reset(&input->text);
    strbuf_append(&input->raw, io_line->p + mark_bytes, io_line->len - mark_bytes);
    if (input->form == TEXT_UTF16_LE || input->form == TEXT_UTF16_BE) {
        complete_utf16_line(s, input);
    }
    TRY(input->raw.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL) : ST_OK);
    TRY(text_form_decode(input->form, strbuf_str(&input->raw), name, &input->text, err));
    *io_line = strbuf_str(&input->text);

    Converter *converter = shell_converter(s);
    if (converter != NULL) {
        Ctx cx;
        ctx_init(&cx, err, &s->budget, NULL);
        strbuf_reset(&input->raw);
        TRY(converter_from_utf8(converter, &cx, strbuf_str(&input->text), &input->raw));
        *io_line = strbuf_str(&input->raw);
    }
    return ST_OK;
}

LineResult script_line(Shell *s, Input *input, Str *out_line)
{
    ssize_t n = input->file != NULL ? getline(&s->line, &s->line_bytes, input->file) : -1;
    *out_line = (Str){s->line, n > 0 ? (size_t)n : 0};
    if (n <= 0) {
        return LINE_END;
    }
    size_t mark_bytes = 0;
    if (input->line++ == 0) {
        input->form = text_form_of(*out_line, &mark_bytes);
    }
    if (LIKELY(input->form == TEXT_UNMARKED)) {
        return LINE_READ;
    }
    Error err;
    err_clear(&err);
    if (decode_line(s, input, mark_bytes, &err, out_line) != ST_OK) {
        say_wrong(s, "%s", err.message);
        s->stopped = true;
        *out_line = STR_LIT("");
        return LINE_ABANDONED;
    }
    return LINE_READ;
}
