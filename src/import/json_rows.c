/*
 * import/json_rows.c: cuts a JSON file into the texts of its rows. It only matches brackets; jsonl.c parses each row.
 */
#include <inttypes.h>

#include "base/try.h"
#include "import/record_int.h"

static void take(TextReader *text, size_t bytes)
{
    text_take(text, bytes, text_count_lines((Str){text_window(text).p, bytes}));
}

Status json_peek(TextReader *text, char *out)
{
    for (;;) {
        const Str window = text_window(text);
        size_t at = 0;
        while (at < window.len && ascii_space(window.p[at])) {
            at++;
        }
        if (at < window.len || text->last) {
            *out = (char)(at < window.len ? window.p[at] : '\0');
            take(text, at);
            return ST_OK;
        }
        TRY(text_more(text));
    }
}

static Status fail(const TextReader *text, const char *expected)
{
    const Str rest = text_window(text);
    if (rest.len == 0) {
        return content_fail_truncated(text->cx->err, "JSON");
    }
    return err_set(text->cx->err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " has %s where %s should be", text->line,
                   import_show(rest).text, expected);
}

Status json_expect(TextReader *text, char wanted)
{
    char next;
    TRY(json_peek(text, &next));
    if (next != wanted) {
        return fail(text, (char[]){'"', wanted, '"', '\0'});
    }
    take(text, 1);
    return ST_OK;
}

/* The length of the value that the text begins with; 0 if it does not end there. */
static size_t value_bytes(Str text)
{
    const char opener = text.p[0] == '[' ? '[' : '{', closer = text.p[0] == '[' ? ']' : '}';
    bool in_string = false;
    for (size_t at = 0, depth = 0; at < text.len; at++) {
        const char c = text.p[at];
        if (depth == 0 && !in_string && at > 0 && strchr(",:]} \t\r\n", c) != NULL) {
            return at;
        }
        at += in_string && c == '\\';
        in_string ^= c == '"';
        depth += !in_string && c == opener;
        if (!in_string && c == closer && depth-- <= 1) {
            return at + 1;
        }
    }
    return 0;
}

JsonLayout json_layout_of(Str start)
{
    start = str_trim(start);
    if (start.len == 0 || start.p[0] != '{') {
        return start.len > 0 && start.p[0] == '[' ? JSON_ARRAY : JSON_LINES;
    }
    const Str first = {start.p, value_bytes(start)};
    return first.len > 0 && text_count_lines(first) == 0 ? JSON_LINES : JSON_INDENTED;
}

Status json_next_value(TextReader *text, Str *out)
{
    char first;
    size_t bytes;
    TRY(json_peek(text, &first));
    if (first == '\0') {
        return fail(text, "a JSON value");
    }
    while ((bytes = value_bytes(text_window(text))) == 0) {
        if (text->last) {
            return err_set(text->cx->err, ST_BAD_COPY_FILE_FORMAT,
                           "the file ends within the JSON object that begins on line %" PRIu64, text->line);
        }
        TRY(text_more(text));
    }
    *out = (Str){text_window(text).p, bytes};
    take(text, bytes);
    return ST_OK;
}

static Status next_object(TextReader *text, bool may_end, Record *out)
{
    char first;
    TRY(json_peek(text, &first));
    if (first != '{') {
        return first == '\0' && may_end ? ST_END : fail(text, "a JSON object");
    }
    out->line = text->line;
    return json_next_value(text, &out->raw);
}

static Status next_element(JsonLayout *layout, TextReader *text, Record *out)
{
    const bool is_first = *layout == JSON_ARRAY;
    char next;
    TRY(json_peek(text, &next));
    if (is_first && next == '[') {
        take(text, 1);
        *layout = JSON_ARRAY_BEGUN;
        TRY(json_peek(text, &next));
    }
    if (*layout == JSON_ARRAY_BEGUN && next == ']') {
        take(text, 1);
        *layout = JSON_ARRAY_ENDED;
        TRY(json_peek(text, &next));
    }
    if (*layout == JSON_ARRAY_ENDED) {
        return next == '\0' ? ST_END : fail(text, "the end of the file");
    }
    if (!is_first && next != ',') {
        return fail(text, "a comma or the end of the array");
    }
    take(text, !is_first);
    return next_object(text, false, out);
}

Status json_next_text(JsonLayout *layout, TextReader *text, Record *out_record)
{
    if (*layout != JSON_LINES) {
        return *layout == JSON_INDENTED ? next_object(text, true, out_record) : next_element(layout, text, out_record);
    }
    do {
        out_record->line = text->line;
        TRY(text_line(text, &out_record->raw));
        out_record->raw = str_trim(out_record->raw);
    } while (out_record->raw.len == 0);
    return ST_OK;
}
