/*
 * sources/text_options.c: the options of read_csv and read_json, which are those of `rustdb import` in a JSON object.
 */
#include "session/services.h"
#include "settings/compatibility.h"
#include "sources/text_int.h"
#include "types/jsonb/jsonb.h"

static Status refuse(FnCtx *fx, Str name, const char *problem)
{
    return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "option \"%.*s\" %s", (int)name.len, name.p, problem);
}

static Status take_text(FnCtx *fx, Str name, Str value, const char **out)
{
    if (jsonb_form(value) != JSONB_STRING && !jsonb_is_number(value)) {
        return refuse(fx, name, "takes a string or a number");
    }
    TRY(jsonb_text(fx, value, &value));
    *out = arena_strndup(fx->arena, value.p, value.len);
    return *out != NULL ? ST_OK : ctx_nomem(fx->cx, value.len);
}

static Status take_list(FnCtx *fx, Str name, Str value, ImportList *out)
{
    const bool is_array = jsonb_form(value) == JSONB_ARRAY;
    const uint32_t n = is_array ? jsonb_list(value).n : 1;
    const char **texts = ARENA_ARRAY(fx->arena, const char *, n);
    for (uint32_t i = 0; texts != NULL && i < n; i++) {
        TRY(take_text(fx, name, is_array ? jsonb_element(value, i) : value, &texts[i]));
    }
    *out = (ImportList){texts, n};
    return texts != NULL ? ST_OK : ctx_nomem(fx->cx, n * sizeof *texts);
}

static Status take_option(FnCtx *fx, Str name, Str value, ImportWords *io)
{
    ImportWordKind kind = IMPORT_WORD_TEXT;
    void *field = import_find_word(io, name, &kind);
    if (field == NULL || field == &io->types) {
        return refuse(fx, name, field == NULL ? "is not recognized" : "is replaced by a column definition list");
    }
    if (kind != IMPORT_WORD_SWITCH) {
        return kind == IMPORT_WORD_LIST ? take_list(fx, name, value, field) : take_text(fx, name, value, field);
    }
    if (jsonb_form(value) == JSONB_TRUE) {
        *(const char **)field = "";
    } else if (jsonb_form(value) != JSONB_FALSE) {
        return refuse(fx, name, "takes true or false");
    } else if (field == &io->header) {
        io->no_header = "";
    }
    return ST_OK;
}

static Status take_declared(FnCtx *fx, const RecordFields *declared, ImportList *out)
{
    const char **types = ARENA_ARRAY(fx->arena, const char *, declared->n);
    bool ok = types != NULL;
    for (uint32_t i = 0; ok && i < declared->n; i++) {
        const ValueType type = declared->types[i];
        StrBuf text;
        strbuf_init(&text, fx->cx->budget);
        strbuf_printf(&text, "%s=", declared->names[i]);
        type_format(type.oid, type.typmod, &text);
        types[i] = text.failed ? NULL : arena_strdup(fx->arena, text.p);
        ok = types[i] != NULL;
        strbuf_done(&text);
    }
    *out = (ImportList){types, declared->n};
    return ok ? ST_OK : ctx_nomem(fx->cx, declared->n * sizeof *types);
}

Status text_read_options(FnCtx *fx, const char *format, Str object, TextOptions *io)
{
    ImportWords words = {.format = format};
    if (jsonb_form(object) != JSONB_OBJECT) {
        return err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "the options must be a JSON object");
    }
    const JsonbList members = jsonb_list(object);
    for (uint32_t i = 0; i < members.n; i++) {
        TRY(take_option(fx, jsonb_key(&members, i), jsonb_item(&members, i), &words));
    }
    TRY(take_declared(fx, &io->declared, &words.types));
    TRY(import_options_read(&words, fx->cx->err, &io->import));
    const Session *s = fx->cx->session;
    io->import.ignores_layout = s != NULL && !setting_has_behavior(s->settings, BEHAVIOR_sheet_layout);
    io->import.loads_numbered_line = s != NULL && !setting_has_behavior(s->settings, BEHAVIOR_numbered_headings);
    io->import.only_typed = io->declared.n > 0;
    if (io->import.has_features) {
        return refuse(fx, STR_LIT("format"), "cannot be geojson here");
    }
    return io->import.format != IMPORT_FORMAT_PARQUET ? ST_OK : refuse(fx, STR_LIT("format"), "cannot be parquet here");
}
