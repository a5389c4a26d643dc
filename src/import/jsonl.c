/*
 * import/jsonl.c: a JSON object as a record. Each of its keys is a column.
 *
 * yajl parses. Numbers, arrays and objects are passed on as the text they have in the file. Python writes NaN and
 * Infinity, which are not JSON, so the parser gets a copy of such a line with digits in their place.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <yajl/yajl_parse.h>

#include "base/try.h"
#include "import/record_int.h"

struct JsonReader {
    Ctx *cx;
    NameSet *keys;
    yajl_handle parser;
    Arena strings; /* of the record, where they had escapes */
    Record *record;
    Status status;    /* why a callback stopped the parser */
    size_t depth;     /* 1 within the line's object */
    size_t token_end; /* of the last key, or of the last value at depth 1 */
    uint32_t column;  /* of the last key */
    bool has_nan;     /* its value has NaN or Infinity within */
    bool complete;    /* the line's object has ended */
};

static int fail(JsonReader *j, const char *what)
{
    j->status = err_set(j->cx->err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " %s", j->record->line, what);
    err_detail(j->cx->err, "The line is %s.", import_show(j->record->raw).text);
    return 0;
}

static int fail_not_object(JsonReader *j)
{
    (void)fail(j, "is not one complete JSON object");
    err_hint(j->cx->err, "JSON Lines has one object on each line. jq -c . FILE writes other JSON that way.");
    return 0;
}

/* The text from the end of the last token to the parser's position, without the punctuation before it. */
static Str take_token(JsonReader *j)
{
    const char *p = j->record->raw.p + j->token_end;
    j->token_end = yajl_get_bytes_consumed(j->parser);
    const char *end = j->record->raw.p + j->token_end;
    while (p < end && (ascii_space(*p) || *p == ':' || *p == ',')) {
        p++;
    }
    return (Str){p, (size_t)(end - p)};
}

/* yajl passes \u0000 on and replaces half a surrogate pair by another character. `token` is a valid string. */
static bool escapes_are_text(Str token)
{
    bool low_expected = false;
    for (size_t i = 0; i < token.len; i++) {
        unsigned long code = 1;
        if (token.p[i] == '\\' && token.p[++i] == 'u') {
            char digits[5] = {0};
            memcpy(digits, token.p + i + 1, 4);
            code = strtoul(digits, NULL, 16);
            i += 4;
        }
        if (code == 0 || low_expected != (code >= 0xdc00 && code <= 0xdfff)) {
            return false;
        }
        low_expected = code >= 0xd800 && code <= 0xdbff;
    }
    return true;
}

/* Sets *io_text, the parser's decoding of a string token, to a text that lasts as long as the record. */
static int keep_string(JsonReader *j, Str token, Str *io_text)
{
    if (io_text->len + 2 == token.len) { /* every escape is longer than its character */
        io_text->p = token.p + 1;
        return 1;
    }
    if (!escapes_are_text(token)) {
        return fail(j, "has \\u0000 or half a surrogate pair in a string, which text cannot hold");
    }
    io_text->p = arena_copy(&j->strings, io_text->p, io_text->len);
    j->status = io_text->p != NULL ? ST_OK : ctx_nomem(j->cx, io_text->len);
    return j->status == ST_OK;
}

static int take_value(JsonReader *j, FieldKind kind, Str string)
{
    if (j->depth != 1) {
        return j->depth > 1 ? 1 : fail_not_object(j);
    }
    Field *field = &j->record->fields[j->column];
    field->kind = kind;
    field->json = take_token(j);
    field->text = kind == FIELD_JSON_STRING ? string : field->json;
    return kind != FIELD_JSON_STRING || keep_string(j, field->json, &field->text);
}

static int on_null(void *arg)
{
    return take_value(arg, FIELD_NULL, (Str){0});
}

static int on_boolean(void *arg, int value)
{
    (void)value;
    return take_value(arg, FIELD_JSON_BOOLEAN, (Str){0});
}

static int on_number(void *arg, const char *p, size_t len)
{
    JsonReader *j = arg;
    j->has_nan |= !ascii_digit(j->record->raw.p[yajl_get_bytes_consumed(j->parser) - 1]);
    return take_value(j, FIELD_JSON_NUMBER, (Str){p, len});
}

static int on_string(void *arg, const unsigned char *p, size_t len)
{
    return take_value(arg, FIELD_JSON_STRING, (Str){(const char *)p, len});
}

static int find_column(JsonReader *j, Str key)
{
    NameSet *keys = j->keys;
    j->column++; /* most files have the same keys in the same order on each line */
    if ((j->column < keys->names.n && str_eq(keys->names.v[j->column], key)) || nameset_find(keys, key, &j->column)) {
        return 1;
    }
    if (keys->names.n == IMPORT_COLUMNS_MAX) {
        return fail(j, "brings the number of different keys above 1600, the most columns that a table can have");
    }
    j->column = j->record->n++;
    j->record->fields[j->column] = (Field){.kind = FIELD_NULL};
    j->status = nameset_add(j->cx, keys, key);
    return j->status == ST_OK;
}

static int on_key(void *arg, const unsigned char *p, size_t len)
{
    JsonReader *j = arg;
    Str key = {(const char *)p, len};
    if (j->depth != 1) {
        return 1;
    }
    j->has_nan = false;
    if (!keep_string(j, take_token(j), &key) || !find_column(j, key)) {
        return 0;
    }
    if (j->record->fields[j->column].json.p != NULL) {
        j->status = err_set(j->cx->err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " has the key %s twice",
                            j->record->line, import_show(key).text);
    }
    return j->status == ST_OK;
}

static int on_object(void *arg)
{
    JsonReader *j = arg;
    if (j->complete) {
        return fail_not_object(j);
    }
    if (j->depth++ == 0) {
        (void)take_token(j);
    }
    return 1;
}

static int on_array(void *arg)
{
    JsonReader *j = arg;
    return j->depth++ > 0 ? 1 : fail_not_object(j);
}

static int on_end(void *arg)
{
    JsonReader *j = arg;
    if (--j->depth > 0) {
        return take_value(j, j->has_nan ? FIELD_JSON_NESTED_NAN : FIELD_JSON_NESTED, (Str){0});
    }
    (void)take_token(j);
    j->complete = true;
    return 1;
}

static const yajl_callbacks CALLBACKS = {
    .yajl_null = on_null,
    .yajl_boolean = on_boolean,
    .yajl_number = on_number,
    .yajl_string = on_string,
    .yajl_start_map = on_object,
    .yajl_map_key = on_key,
    .yajl_end_map = on_end,
    .yajl_start_array = on_array,
    .yajl_end_array = on_end,
};

Status jsonl_open(Ctx *cx, NameSet *keys, JsonReader **out_reader)
{
    JsonReader *j = mem_alloc0(cx->budget, sizeof *j);
    if (j == NULL) {
        return ctx_nomem(cx, sizeof *j);
    }
    *j = (JsonReader){.cx = cx, .keys = keys, .parser = yajl_alloc(&CALLBACKS, NULL, j)};
    arena_init(&j->strings, cx->budget, 4096);
    (void)yajl_config(j->parser, yajl_allow_multiple_values, 1);
    (void)yajl_config(j->parser, yajl_dont_validate_strings, 1); /* the text reader has */
    *out_reader = j;
    return ST_OK;
}

void jsonl_free(JsonReader *j)
{
    if (j != NULL) {
        yajl_free(j->parser);
        arena_done(&j->strings);
        mem_free(j->cx->budget, j, sizeof *j);
    }
}

static void fail_syntax(JsonReader *j)
{
    unsigned char *reason = yajl_get_error(j->parser, 0, NULL, 0);
    Str text = str_trim(str_from(reason != NULL ? (const char *)reason : ""));
    j->status = err_set(j->cx->err, ST_BAD_COPY_FILE_FORMAT, "line %" PRIu64 " is not valid JSON: %.*s",
                        j->record->line, (int)text.len, text.p);
    err_detail(j->cx->err, "The line is %s.", import_show(j->record->raw).text);
    yajl_free_error(j->parser, reason);
}

/* The length of NaN, Infinity or -Infinity if that is the value at line.p[at], or 0. */
static size_t word_bytes(Str line, size_t at)
{
    static const char *const words[] = {"NaN", "Infinity", "-Infinity"};
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        const size_t len = strlen(words[i]);
        if (at > 0 && at + len < line.len && memcmp(line.p + at, words[i], len) == 0 &&
            strchr(":[, \t\r\n", line.p[at - 1]) != NULL && strchr("]}, \t\r\n", line.p[at + len]) != NULL) {
            return len;
        }
    }
    return 0;
}

/* The line as the parser is to read it; NULL without memory. */
static const char *with_digits_for_words(JsonReader *j, Str line)
{
    if (memmem(line.p, line.len, "NaN", 3) == NULL && memmem(line.p, line.len, "Infinity", 8) == NULL) {
        return line.p;
    }
    char *copy = arena_copy(&j->strings, line.p, line.len);
    bool in_string = false;
    for (size_t at = 0; copy != NULL && at < line.len; at++) {
        if (in_string && line.p[at] == '\\') {
            at++;
        } else if (line.p[at] == '"') {
            in_string = !in_string;
        } else if (!in_string) {
            memset(copy + at, '1', word_bytes(line, at));
        }
    }
    return copy;
}

Status jsonl_parse(JsonReader *j, Record *record)
{
    record->n = (uint32_t)j->keys->names.n;
    memset(record->fields, 0, record->n * sizeof *record->fields);
    arena_reset(&j->strings);
    j->record = record;
    j->token_end = 0;
    j->column = UINT32_MAX;
    j->complete = false;
    const char *line = with_digits_for_words(j, record->raw);
    if (line == NULL) {
        return ctx_nomem(j->cx, record->raw.len);
    }
    yajl_status parsed = yajl_parse(j->parser, (const unsigned char *)line, record->raw.len);
    if (parsed == yajl_status_error) {
        fail_syntax(j);
    } else if (parsed == yajl_status_ok && (!j->complete || j->token_end != record->raw.len)) {
        (void)fail_not_object(j);
    }
    return j->status;
}
