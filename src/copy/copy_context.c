/*
 * copy/copy_context.c: the line "COPY table, line N" that ends the CONTEXT of an error.
 *
 * Loaders read the number to set the row aside and send the others again. So the line is also added to an error that
 * has a context already, such as a trigger's or that of JSON input, and to one whose texts are long.
 */
#include <stdio.h>

#include "copy/copy_int.h"
#include "session/statement/frame_statement.h"

enum { SHOWN_BYTES = 100 }; /* of the data, as in PostgreSQL */
enum { LINE_BYTES = 2 * CAT_NAME_MAX + SHOWN_BYTES + 64 };

/* Returns how many bytes of a text are kept when room is needed: all of a short one, and half of a long one. */
static int kept_bytes(const char *text)
{
    const size_t len = strlen(text);
    return (int)(len <= LINE_BYTES ? len : utf8_clip(text, len, len / 2));
}

static void copy_shortened(Error *to, const Error *from)
{
    void (*const setters[])(Error *, const char *, ...) = {err_detail, err_hint, err_context};
    const char *const texts[] = {from->detail, from->hint, from->context};
    err_clear(to);
    (void)err_set(to, from->status, "%.*s", kept_bytes(from->message), from->message);
    memcpy(to->sqlstate, from->sqlstate, sizeof to->sqlstate);
    to->whole_id = from->whole_id;
    err_position(to, from->position);
    err_object(to, from->schema_name, from->table_name, from->column_name, from->constraint_name);
    err_datatype(to, NULL, from->datatype_name);
    err_routine(to, from->routine);
    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        if (texts[i] != NULL) {
            setters[i](to, "%.*s", kept_bytes(texts[i]), texts[i]);
        }
    }
}

static bool context_ends_with(const Error *err, const char *line)
{
    const char *context = err->context != NULL ? err->context : "";
    const size_t len = strlen(context);
    return len >= strlen(line) && strcmp(context + len - strlen(line), line) == 0;
}

static void append_line(Error *err, const char *line)
{
    Error before;
    err_copy(&before, err);
    frame_error_context(err, "%s", line);
    if (!context_ends_with(err, line)) {
        copy_shortened(err, &before);
        frame_error_context(err, "%s", line);
    }
}

void copy_add_context(Copy *c, uint64_t line, const char *column, const Str *data)
{
    char text[LINE_BYTES], value[SHOWN_BYTES + 16] = "";
    if (c->s->error.status == ST_OK) {
        return;
    }
    if (data != NULL && data->p == NULL) {
        (void)snprintf(value, sizeof value, ": null input");
    } else if (data != NULL) {
        const size_t shown = data->len <= SHOWN_BYTES ? data->len : utf8_clip(data->p, data->len, SHOWN_BYTES);
        (void)snprintf(value, sizeof value, ": \"%.*s%s\"", (int)shown, data->p, shown < data->len ? "..." : "");
    }
    (void)snprintf(text, sizeof text, "COPY %s, line %llu%s%s%s", c->table, (unsigned long long)line,
                   column != NULL ? ", column " : "", column != NULL ? column : "", value);
    append_line(&c->s->error, text);
}
