/*
 * logical/pgoutput_options.c: reads what a subscriber asks of pgoutput.
 */
#include <stdlib.h>

#include "base/try.h"
#include "logical/pgoutput.h"

enum { VERSION_MAX = 4, VERSION_STREAMING = 2, VERSION_PARALLEL = 4 };

/* ---- names ---- */

static const char *skip_space(const char *p)
{
    while (ascii_space(*p)) {
        p++;
    }
    return p;
}

/* Appends one identifier to *io_out, and returns the text behind it; NULL if there is no identifier. */
static const char *take_name(const char *p, char **io_out)
{
    const char *start = p;
    if (*p != '"') {
        for (; *p != '\0' && *p != ',' && !ascii_space(*p); p++) {
            *(*io_out)++ = *p >= 'A' && *p <= 'Z' ? (char)(*p - 'A' + 'a') : *p;
        }
        return p > start ? p : NULL;
    }
    for (p++; *p != '\0' && (*p != '"' || p[1] == '"'); p += *p == '"' ? 2 : 1) {
        *(*io_out)++ = *p;
    }
    return *p == '"' ? p + 1 : NULL;
}

Status pgoutput_split_names(Ctx *cx, Arena *arena, const char *text, Publications *out)
{
    const size_t len = strlen(text);
    char *next = arena_alloc0(arena, len + 1);
    *out = (Publications){.names = ARENA_ARRAY(arena, const char *, len / 2 + 1)};
    if (next == NULL || out->names == NULL) {
        return ctx_nomem(cx, len);
    }
    for (const char *p = skip_space(text); *p != '\0';) {
        char *name = next;
        p = take_name(p, &next);
        p = p != NULL ? skip_space(p) : NULL;
        if (p == NULL || (*p != '\0' && (*p != ',' || *skip_space(p + 1) == '\0'))) {
            return err_set(cx->err, ST_INVALID_NAME, "invalid publication_names syntax");
        }
        name[utf8_clip(name, (size_t)(next++ - name), CAT_NAME_MAX)] = '\0';
        out->names[out->n++] = name;
        p = *p == ',' ? skip_space(p + 1) : p;
    }
    return ST_OK;
}

Status pgoutput_check_publications(Decoder *d, const Publications *publications)
{
    for (uint32_t i = 0; i < publications->n; i++) {
        const HeapValue key = cat_text(publications->names[i]);
        CatRow row;
        TRY(cat_find_one(d->cx, &d->session->view, pg_publication_pubname_index, &key, 1, &row));
        if (row.values == NULL) {
            return err_set(d->cx->err, ST_UNDEFINED_OBJECT, "publication \"%s\" does not exist",
                           publications->names[i]);
        }
    }
    return ST_OK;
}

/* ---- options ---- */

typedef enum OptionKind { VERSION, NAMES, BINARY, MESSAGES, STREAMING, TWO_PHASE, ORIGIN, OPTION_KINDS } OptionKind;

static Status sort_options(Decoder *d, const DecoderOption *options, uint32_t n, const DecoderOption **out_given)
{
    static const char *const names[OPTION_KINDS] = {"proto_version", "publication_names", "binary", "messages",
                                                    "streaming",     "two_phase",         "origin"};
    for (uint32_t i = 0; i < n; i++) {
        unsigned kind = 0;
        while (kind < OPTION_KINDS && strcmp(options[i].name, names[kind]) != 0) {
            kind++;
        }
        if (kind == OPTION_KINDS) {
            return err_set(d->cx->err, ST_INVALID_PARAMETER_VALUE, "unrecognized pgoutput option: %s", options[i].name);
        }
        if (out_given[kind] != NULL) {
            return err_set(d->cx->err, ST_SYNTAX_ERROR, "conflicting or redundant options");
        }
        out_given[kind] = &options[i];
    }
    return ST_OK;
}

static Status read_version(Decoder *d, const DecoderOption *option, unsigned long *out_version)
{
    const char *text = option == NULL ? "0" : option->value != NULL ? option->value : "";
    char *end = NULL;
    *out_version = strtoul(text, &end, 10);
    if (!ascii_digit(text[0]) || *end != '\0' || *out_version > UINT32_MAX) {
        return err_set(d->cx->err, ST_INVALID_PARAMETER_VALUE, "invalid proto_version");
    }
    return *out_version >= 1 && *out_version <= VERSION_MAX
               ? ST_OK
               : err_set(d->cx->err, ST_FEATURE_NOT_SUPPORTED,
                         "client sent proto_version=%lu but we only support protocol %s", *out_version,
                         *out_version == 0 ? "1 or higher" : "4 or lower");
}

static Status read_switch(Decoder *d, const DecoderOption *option, bool *out_on)
{
    *out_on = false;
    return option != NULL ? decoder_option_bool(d, option, out_on) : ST_OK;
}

static bool has_value(const DecoderOption *option, const char *word)
{
    return option != NULL && option->value != NULL && str_eq_ascii_nocase(str_from(option->value), str_from(word));
}

static Status read_origin(Decoder *d, const DecoderOption *option)
{
    d->only_local = has_value(option, "none");
    return option == NULL || d->only_local || has_value(option, "any")
               ? ST_OK
               : err_set(d->cx->err, ST_INVALID_PARAMETER_VALUE, "unrecognized origin value: \"%s\"",
                         option->value != NULL ? option->value : "");
}

/* `streaming` permits sending a transaction before its commit, which a server need never do. */
Status pgoutput_read_options(Decoder *d, const DecoderOption *options, uint32_t n, PgoutputOptions *out)
{
    const DecoderOption *given[OPTION_KINDS] = {NULL};
    unsigned long version = 0;
    bool streaming = false, two_phase = false;
    TRY(sort_options(d, options, n, given));
    TRY(read_version(d, given[VERSION], &version));
    TRY(read_switch(d, given[BINARY], &out->binary));
    TRY(read_switch(d, given[MESSAGES], &out->messages));
    streaming = version >= VERSION_PARALLEL && has_value(given[STREAMING], "parallel");
    TRY(streaming ? ST_OK : read_switch(d, given[STREAMING], &streaming));
    TRY(read_origin(d, given[ORIGIN]));
    TRY(read_switch(d, given[TWO_PHASE], &two_phase));
    const char *names = given[NAMES] != NULL && given[NAMES]->value != NULL ? given[NAMES]->value : "";
    TRY(pgoutput_split_names(d->cx, &d->arena, names, &out->publications));
    if (out->publications.n == 0) {
        return err_set(d->cx->err, ST_INVALID_PARAMETER_VALUE, "publication_names parameter missing");
    }
    if (streaming && version < VERSION_STREAMING) {
        return err_set(d->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "requested proto_version=%lu does not support streaming, need %d or higher", version,
                       VERSION_STREAMING);
    }
    return two_phase ? slot_refuse_two_phase(d->session) : pgoutput_check_publications(d, &out->publications);
}
