/*
 * types/search/document.c: the SQL functions that read a document: to_tsvector of texts and of JSON, @@ and ts_parse.
 */
#include "types/json/json.h"
#include "types/jsonb/jsonb.h"
#include "types/search/search.h"
#include "types/srf_rows.h"

enum { PARSED_POSITIONS_MAX = TS_POSITIONS_MAX - 1 };

static Status vector_of_text(TsCall *c, const TsLanguage *language, Str text, Str *out)
{
    TsWords words = {0};
    uint32_t position = 0;
    TRY(ts_add_text(c, language, text, &position, &words));
    return ts_make_vector(c->fx, &words, PARSED_POSITIONS_MAX, out);
}

TS_FUNCTION(from_text)
{
    const TsLanguage *language = NULL;
    unsigned text_arg = 0;
    TRY(ts_call_language(c, &language, &text_arg));
    return vector_of_text(c, language, ts_arg(c, text_arg), &c->result);
}

/* ---- JSON ---- */

enum { JSON_KEYS = 1, JSON_STRINGS = 2, JSON_NUMBERS = 4, JSON_BOOLEANS = 8, JSON_ALL = 15 };

static Status add_flag(FnCtx *fx, Str flag, unsigned *io_wanted)
{
    static const struct {
        const char *name;
        unsigned bits;
    } FLAGS[] = {{"all", JSON_ALL},
                 {"key", JSON_KEYS},
                 {"string", JSON_STRINGS},
                 {"numeric", JSON_NUMBERS},
                 {"boolean", JSON_BOOLEANS}};
    for (size_t i = 0; i < ARRAY_LEN(FLAGS) && jsonb_form(flag) == JSONB_STRING; i++) {
        if (str_eq_ascii_nocase(jsonb_string(flag), str_from(FLAGS[i].name))) {
            *io_wanted |= FLAGS[i].bits;
            return ctx_work(fx->cx, WORK_CACHE_MISS);
        }
    }
    const Status st = err_set(fx->cx->err, ST_INVALID_PARAMETER_VALUE, "wrong flag in flag array");
    err_hint(fx->cx->err, "Possible values are: \"string\", \"numeric\", \"boolean\", \"key\", and \"all\".");
    return st;
}

static Status read_flags(FnCtx *fx, Str flags, unsigned *out_wanted)
{
    *out_wanted = 0;
    if (jsonb_form(flags) != JSONB_ARRAY) {
        return add_flag(fx, flags, out_wanted);
    }
    const JsonbList list = jsonb_list(flags);
    for (uint32_t i = 0; i < list.n; i++) {
        TRY(add_flag(fx, jsonb_item(&list, i), out_wanted));
    }
    return ST_OK;
}

static bool is_punctuation(char c)
{
    return ascii_space(c) || strchr("[]{},:", c) != NULL;
}

/* Takes the next key or scalar from a valid text. Returns which of JSON_ALL it is, or 0. */
static unsigned take_scalar(Str *io_json, Str *out)
{
    const char *p = io_json->p, *end = p + io_json->len;
    while (p < end && is_punctuation(*p)) {
        p++;
    }
    const char *from = p, first = p < end ? *p++ : 'n';
    while (p < end && (first == '"' ? *p != '"' : !is_punctuation(*p))) {
        p += *p == '\\' ? 2 : 1;
    }
    p += first == '"';
    *out = (Str){from, (size_t)(p - from)};
    *io_json = (Str){p, (size_t)(end - p)};
    switch (first) {
    case '"': return json_first(*io_json) == ':' ? JSON_KEYS : JSON_STRINGS;
    case 'n': return 0;
    case 't':
    case 'f': return JSON_BOOLEANS;
    default: return JSON_NUMBERS;
    }
}

/* A position is left free after each value, so that no phrase spans two. */
static Status vector_of_json(TsCall *c, const TsLanguage *language, Str json, unsigned wanted)
{
    TsWords words = {0};
    uint32_t position = 0;
    while (json.len > 0) {
        const uint32_t n_before = words.n;
        Str scalar;
        StrView text;
        bool is_null = false;
        if ((take_scalar(&json, &scalar) & wanted) != 0) {
            TRY(scalar.p[0] == '"' ? json_check_surrogates(c->fx->cx, scalar) : ST_OK);
            TRY(json_give(c->fx, scalar, true, c->fx->arena, &text, &is_null));
            TRY(ts_add_text(c, language, strview_str(&text), &position, &words));
            position += words.n > n_before;
        }
        TRY(ctx_work(c->fx->cx, WORK_CACHE_MISS + scalar.len));
    }
    return ts_make_vector(c->fx, &words, PARSED_POSITIONS_MAX, &c->result);
}

static Status from_json(TsCall *c, bool is_jsonb)
{
    const TsLanguage *language = NULL;
    unsigned json_arg = 0, wanted = JSON_STRINGS;
    StrBuf text;
    TRY(ts_call_language(c, &language, &json_arg));
    TRY(json_arg + 1 < c->fx->call->nargs ? read_flags(c->fx, ts_arg(c, json_arg + 1), &wanted) : ST_OK);
    strbuf_init(&text, c->fx->cx->budget);
    Status st = is_jsonb ? jsonb_put(c->fx, ts_arg(c, json_arg), false, &text) : ST_OK;
    st = st == ST_OK && text.failed ? ctx_nomem(c->fx->cx, 0) : st;
    st = st == ST_OK ? vector_of_json(c, language, is_jsonb ? strbuf_str(&text) : ts_arg(c, json_arg), wanted) : st;
    strbuf_done(&text);
    return st;
}

TS_FUNCTION(from_json)
{
    return from_json(c, false);
}

TS_FUNCTION(from_jsonb)
{
    return from_json(c, true);
}

/* ---- @@ ---- */

static Status give_match(TsCall *c, Str vector, Str query)
{
    bool matches = false;
    TRY(ts_match(c->fx, vector, query, &matches));
    *(uint8_t *)c->fixed = matches;
    return ST_OK;
}

static Status match_text(TsCall *c, bool query_is_text)
{
    const TsLanguage *language = NULL;
    Str vector = {0}, query = ts_arg(c, 1);
    TRY(ts_default_language(c->fx, &language));
    TRY(vector_of_text(c, language, ts_arg(c, 0), &vector));
    TRY(query_is_text ? ts_parse_query(c, language, TS_SYNTAX_PLAIN, query, &query) : ST_OK);
    return give_match(c, vector, query);
}

TS_FUNCTION(vector_matches)
{
    return give_match(c, ts_arg(c, 0), ts_arg(c, 1));
}

TS_FUNCTION(query_matches)
{
    return give_match(c, ts_arg(c, 1), ts_arg(c, 0));
}

TS_FUNCTION(text_matches)
{
    return match_text(c, false);
}

TS_FUNCTION(texts_match)
{
    return match_text(c, true);
}

KERNEL_LIST(search_document_kernel_list, TS_CONFIG_ROWS("to_tsvector", k_from_text),
            TS_CONFIG_ROWS("json_string_to_tsvector", k_from_json), TS_CONFIG_ROWS("json_to_tsvector", k_from_json),
            TS_CONFIG_ROWS("jsonb_string_to_tsvector", k_from_jsonb), TS_CONFIG_ROWS("jsonb_to_tsvector", k_from_jsonb),
            K("ts_match_vq", k_vector_matches), K("ts_match_qv", k_query_matches),
            K("ts_match_tq", k_text_matches, FN_READS_SETTINGS), K("ts_match_tt", k_texts_match, FN_READS_SETTINGS))
