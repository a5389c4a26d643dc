/*
 * types/search/config.c: configurations and dictionaries, which turn tokens into lexemes.
 *
 * Each language has a built-in one of both. Its dictionary drops stop words and stems the other words with Snowball. Tokens that
 * are no words are only put into lower case, by the locale of the database.
 */
#include "pg_text/labels.h"
#include "types/search/config.h"

#include <stdlib.h>

#include "base/rng.h"
#include "types/array/array.h"
#include "types/extensions/extension.h"
#include "pg_text/stop_words.def"
#include "types/search/search.h"
#include "types/text/collator.h"

enum { STEMMED_BYTES_MAX = 1000 };

/* clang-format off */
#define LANGUAGE(name, oid) {#name, oid, (oid) - 1, NULL, 0, false, NULL}
#define WITH_STOP_WORDS(name, oid) {#name, oid, (oid) - 1, stop_words_##name, ARRAY_LEN(stop_words_##name), false, NULL}
static const TsLanguage LANGUAGES[] = {
    {"simple", 3748, 3765, NULL, 0, false, NULL}, WITH_STOP_WORDS(english, 13164),
    LANGUAGE(arabic, 13152), LANGUAGE(armenian, 13154), LANGUAGE(basque, 13156), LANGUAGE(catalan, 13158),
    WITH_STOP_WORDS(danish, 13160), WITH_STOP_WORDS(dutch, 13162), WITH_STOP_WORDS(finnish, 13166),
    WITH_STOP_WORDS(french, 13168), WITH_STOP_WORDS(german, 13170), LANGUAGE(greek, 13172),
    {"hindi", 13174, 13173, NULL, 0, true, NULL}, WITH_STOP_WORDS(hungarian, 13176), LANGUAGE(indonesian, 13178),
    LANGUAGE(irish, 13180), WITH_STOP_WORDS(italian, 13182), LANGUAGE(lithuanian, 13184),
    WITH_STOP_WORDS(nepali, 13186), WITH_STOP_WORDS(norwegian, 13188), WITH_STOP_WORDS(portuguese, 13190),
    LANGUAGE(romanian, 13192), {"russian", 13194, 13193, stop_words_russian, ARRAY_LEN(stop_words_russian), true, NULL},
    LANGUAGE(serbian, 13196), WITH_STOP_WORDS(spanish, 13198), WITH_STOP_WORDS(swedish, 13200), LANGUAGE(tamil, 13202),
    WITH_STOP_WORDS(turkish, 13204), LANGUAGE(yiddish, 13206),
};
/* clang-format on */
static const TsLanguage *const SIMPLE = &LANGUAGES[0], *const ENGLISH = &LANGUAGES[1];

/* ---- names ---- */

static Oid oid_of(Oid reg_type, const TsLanguage *language)
{
    return reg_type == OID_REGCONFIG ? language->config : language->dictionary;
}

static const TsLanguage *language_of(Oid reg_type, Oid object)
{
    for (size_t i = 0; i < ARRAY_LEN(LANGUAGES); i++) {
        if (oid_of(reg_type, &LANGUAGES[i]) == object) {
            return &LANGUAGES[i];
        }
    }
    return NULL;
}

const char *ts_config_name(Oid config)
{
    const TsLanguage *language = language_of(OID_REGCONFIG, config);
    return language != NULL ? language->name : NULL;
}

static bool is_identifier(Str text, const char *name)
{
    const Str s = str_trim(text);
    return s.len > 2 && s.p[0] == '"' && s.p[s.len - 1] == '"' ? str_eq((Str){s.p + 1, s.len - 2}, str_from(name))
                                                               : str_eq_ascii_nocase(s, str_from(name));
}

Oid ts_config_of_setting(Str value)
{
    const char *dot = value.len > 0 ? memchr(value.p, '.', value.len) : NULL;
    const size_t skipped = dot != NULL ? (size_t)(dot - value.p) + 1 : 0;
    if (dot != NULL && !is_identifier((Str){value.p, skipped - 1}, "pg_catalog")) {
        return 0;
    }
    for (size_t i = 0; i < ARRAY_LEN(LANGUAGES); i++) {
        if (is_identifier((Str){value.p + skipped, value.len - skipped}, LANGUAGES[i].name)) {
            return LANGUAGES[i].config;
        }
    }
    return 0;
}

const char *ts_token_alias(unsigned type, const char **out_description)
{
    static const char *const aliases[TS_TOKEN_TYPES] = {
        "asciiword", "word",          "numword",    "email",           "url",   "host",  "sfloat",
        "version",   "hword_numpart", "hword_part", "hword_asciipart", "blank", "tag",   "protocol",
        "numhword",  "asciihword",    "hword",      "url_path",        "file",  "float", "int",
        "uint",      "entity"};
    static const char *const descriptions[TS_TOKEN_TYPES] = {PG_TEXT_TOKEN_TYPES};
    ASSERT(type >= 1 && type <= TS_TOKEN_TYPES);
    *out_description = descriptions[type - 1];
    return aliases[type - 1];
}

/* ---- the objects of users ---- */

static const TsLanguage *language_named(Str name)
{
    for (const TsLanguage *l = ENGLISH; l < LANGUAGES + ARRAY_LEN(LANGUAGES); l++) {
        if (str_eq_ascii_nocase(name, str_from(l->name))) {
            return l;
        }
    }
    return NULL;
}

static Status needs_file(Error *err, const char *kind, Str value)
{
    const Status st =
        err_set(err, ST_FEATURE_NOT_SUPPORTED, "%s file \"%.*s\" is not supported", kind, (int)value.len, value.p);
    err_detail(err, "Only the built-in lists exist; no file is read.");
    return st;
}

Status ts_dictionary_option(Oid template, Str name, Str value, Error *err, TsDictionary *io_dictionary)
{
    const TsLanguage *language = language_named(value);
    const ExtensionDictionary *own = extension_of(template)->dictionary;
    if (own != NULL && str_eq_ascii_nocase(name, STR_LIT("rules"))) {
        io_dictionary->filtering = own;
        return str_eq(value, str_from(own->name)) ? ST_OK : needs_file(err, "rules", value);
    }
    if (own == NULL && str_eq_ascii_nocase(name, STR_LIT("stopwords"))) {
        io_dictionary->stop_words = language;
        return language != NULL && language->n_stop_words > 0 ? ST_OK : needs_file(err, "stop-word", value);
    }
    if (template == OID_TS_SNOWBALL_TEMPLATE && str_eq_ascii_nocase(name, STR_LIT("language"))) {
        io_dictionary->stemmer = language;
        return language != NULL ? ST_OK
                                : err_set(err, ST_UNDEFINED_OBJECT,
                                          "no Snowball stemmer available for language \"%.*s\" and encoding \"UTF8\"",
                                          (int)value.len, value.p);
    }
    if (template == OID_TS_SIMPLE_TEMPLATE && str_eq_ascii_nocase(name, STR_LIT("accept"))) {
        static const char *const words[] = {"false", "true", "off", "on", "0", "1"};
        for (size_t i = 0; i < ARRAY_LEN(words); i++) {
            if (str_eq_ascii_nocase(value, str_from(words[i]))) {
                io_dictionary->accepts = i % 2 != 0;
                return ST_OK;
            }
        }
        return err_set(err, ST_SYNTAX_ERROR, "accept requires a Boolean value");
    }
    return err_set(err, ST_INVALID_PARAMETER_VALUE, "unrecognized %s parameter: \"%.*s\"",
                   template == OID_TS_SIMPLE_TEMPLATE ? "simple dictionary"
                   : own != NULL                      ? own->name_in_errors
                                                      : "Snowball",
                   (int)name.len, name.p);
}

static int compare_to_config(const void *oid, const void *config)
{
    const Oid a = *(const Oid *)oid, b = ((const TsLanguage *)config)->config;
    return (a > b) - (a < b);
}

static int compare_to_dictionary(const void *oid, const void *dictionary)
{
    const Oid a = *(const Oid *)oid, b = ((const TsDictionary *)dictionary)->oid;
    return (a > b) - (a < b);
}

const TsLanguage *ts_users_config(const TsLookup *lookup, Oid config)
{
    return lookup != NULL ? bsearch(&config, lookup->configs, lookup->n_configs, sizeof(TsLanguage), compare_to_config)
                          : NULL;
}

static uint64_t hash_dictionaries(uint64_t hash, TsDictionaries all)
{
    for (uint32_t i = 0; i < all.n; i++) {
        const TsDictionary *d = &all.v[i];
        hash = mix64(hash ^ ((uint64_t)d->oid << 2 | (uint64_t)(d->filtering != NULL) << 1 | d->accepts));
        hash = mix64(hash ^ (d->stop_words != NULL ? d->stop_words->config : 0));
        hash = mix64(hash ^ (d->stemmer != NULL ? d->stemmer->config : 0));
    }
    return mix64(hash + 1);
}

uint64_t ts_lookup_hash(const TsLookup *lookup)
{
    uint64_t hash = lookup != NULL ? hash_dictionaries(lookup->stems_as_18, lookup->dictionaries) : 0;
    for (uint32_t i = 0; lookup != NULL && i < lookup->n_configs; i++) {
        for (unsigned type = 1; type <= TS_TOKEN_TYPES; type++) {
            hash = hash_dictionaries(hash, lookup->configs[i].map[type]);
        }
    }
    return hash;
}

static const TsLookup *lookup_of(const FnCtx *fx)
{
    return fx->facts != NULL ? fx->facts->search : NULL;
}

static const TsLanguage *config_of(const FnCtx *fx, Oid config)
{
    return config < OID_FIRST_NORMAL ? language_of(OID_REGCONFIG, config) : ts_users_config(lookup_of(fx), config);
}

static Status find_language(FnCtx *fx, Oid reg_type, Oid object, const TsLanguage **out)
{
    *out = reg_type == OID_REGCONFIG ? config_of(fx, object) : language_of(reg_type, object);
    if (*out == NULL) {
        (void)err_set(fx->cx->err, ST_UNDEFINED_OBJECT, "text search %s with OID %u does not exist",
                      reg_type == OID_REGCONFIG ? "configuration" : "dictionary", object);
        return ST_UNDEFINED_OBJECT;
    }
    return ST_OK;
}

Status ts_default_language(FnCtx *fx, const TsLanguage **out)
{
    *out = config_of(fx, fx->facts->text_search_config);
    if (*out == NULL) {
        (void)err_set(fx->cx->err, ST_UNDEFINED_OBJECT,
                      "the text search configuration in default_text_search_config does not exist");
        return ST_UNDEFINED_OBJECT;
    }
    return ST_OK;
}

Status ts_call_language(const TsCall *c, const TsLanguage **out, unsigned *out_next)
{
    const bool is_given = c->fx->call->args[0].phys == P_I32;
    *out_next = is_given;
    return is_given ? find_language(c->fx, OID_REGCONFIG, (Oid)ts_int_arg(c, 0), out) : ts_default_language(c->fx, out);
}

/* ---- lexemes ---- */

static int compare_words(const void *a, const void *b)
{
    return str_cmp(*(const Str *)a, *(const Str *)b);
}

/* out->p is NULL for a word that the dictionary does not know, and *out is empty for a stop word. */
static Status normalize(TsCall *c, const TsDictionary *d, Str word, Str *out)
{
    const TsLanguage *stop = d->stop_words;
    StrView lower;
    TRY(collator_lower(c->fx->cx, fn_locale(c->fx), c->fx->arena, word, &lower));
    *out = strview_str(&lower);
    if (lower.len <= STRVIEW_INLINE) { /* The bytes are in the view. */
        out->p = arena_copy(c->fx->arena, lower.inl, sizeof lower.inl);
        TRY(out->p != NULL ? ST_OK : ctx_nomem(c->fx->cx, sizeof lower.inl));
    }
    out->len = utf8_clip(out->p, out->len, MAX(word.len, TS_LEXEME_BYTES_MAX));
    if (stop != NULL && stop->n_stop_words > 0 &&
        bsearch(out, stop->stop_words, stop->n_stop_words, sizeof(Str), compare_words) != NULL) {
        out->len = 0;
    }
    if (!d->accepts && out->len > 0) {
        *out = (Str){NULL, 0};
    }
    return d->stemmer != NULL && out->len > 0 && out->len <= STEMMED_BYTES_MAX ? ts_stem(c, d->stemmer, out) : ST_OK;
}

static Status look_up(TsCall *c, const TsLanguage *language, Str word, Str *out)
{
    const TsDictionary d = {.stop_words = language, .stemmer = language != SIMPLE ? language : NULL, .accepts = true};
    return normalize(c, &d, word, out);
}

/* out->p is NULL for a word that stays as it is. */
static Status filter_word(TsCall *c, const ExtensionDictionary *d, Str word, Str *out)
{
    StrBuf plain;
    strbuf_init(&plain, c->fx->cx->budget);
    Status st = d->filter(c->fx->cx, word, &plain);
    *out = (Str){NULL, 0};
    if (st == ST_OK && !str_eq(strbuf_str(&plain), word)) {
        *out = (Str){plain.failed ? NULL : arena_strndup(c->fx->arena, plain.len > 0 ? plain.p : "", plain.len),
                     plain.len};
        st = out->p != NULL ? ST_OK : ctx_nomem(c->fx->cx, plain.len);
    }
    strbuf_done(&plain);
    return st;
}

static Status ask_in_turn(TsCall *c, TsDictionaries dictionaries, Str word, Str *out)
{
    for (const TsDictionary *d = dictionaries.v;
         dictionaries.n > 0 && d < dictionaries.v + dictionaries.n && out->p == NULL; d++) {
        Str plain = {NULL, 0};
        TRY(d->filtering != NULL ? filter_word(c, d->filtering, word, &plain) : normalize(c, d, word, out));
        word = plain.p != NULL ? (Str){plain.p, utf8_clip(plain.p, plain.len, TS_LEXEME_BYTES_MAX)} : word;
    }
    return ST_OK;
}

Status ts_lexeme(TsCall *c, const TsLanguage *language, const TsToken *token, Str *out)
{
    *out = (Str){NULL, 0};
    if (token->text.len > TS_LEXEME_BYTES_MAX) {
        return ST_OK;
    }
    if (language->map != NULL) {
        return ask_in_turn(c, language->map[token->type], token->text, out);
    }
    switch (token->type) {
    case TOKEN_BLANK:
    case TOKEN_TAG:
    case TOKEN_PROTOCOL:
    case TOKEN_ENTITY: return ST_OK;
    case TOKEN_ASCII_WORD:
    case TOKEN_ASCII_COMPOUND:
    case TOKEN_ASCII_PART: return look_up(c, language->ascii_is_english ? ENGLISH : language, token->text, out);
    case TOKEN_WORD:
    case TOKEN_COMPOUND:
    case TOKEN_PART: return look_up(c, language, token->text, out);
    default: return look_up(c, SIMPLE, token->text, out);
    }
}

Status ts_add_text(TsCall *c, const TsLanguage *language, Str text, uint32_t *io_position, TsWords *words)
{
    TsTokenizer tokens = {.fx = c->fx, .text = text};
    TsToken token;
    TRY(ts_next_token(&tokens, &token));
    while (token.type != TOKEN_NONE) {
        TsWord word = {.weight = 0};
        TRY(ts_lexeme(c, language, &token, &word.lexeme));
        word.position = *io_position += word.lexeme.p != NULL;
        TRY(word.lexeme.len > 0 ? TS_ADD(c->fx, words, word) : ST_OK);
        TRY(ts_next_token(&tokens, &token));
    }
    return ST_OK;
}

/* The result is an array of the lexeme, or an empty one. */
static Status give_lexeme(TsCall *c, Str lexeme)
{
    const StrView view = strview_make(lexeme.p, (uint32_t)lexeme.len);
    ArrayBuilder lexemes;
    array_builder_init(&lexemes, c->fx->arena, OID_TEXT);
    if (lexeme.len > 0 && !array_builder_add(&lexemes, &view, false)) {
        return ctx_nomem(c->fx->cx, 0);
    }
    TRY(array_builder_finish(&lexemes, c->fx->cx, c->fx->arena, &c->view));
    c->result = strview_str(&c->view);
    return ST_OK;
}

TS_FUNCTION(lexize)
{
    const Oid oid = (Oid)ts_int_arg(c, 0);
    const TsLookup *users = lookup_of(c->fx);
    const TsDictionary *d = users != NULL ? bsearch(&oid, users->dictionaries.v, users->dictionaries.n,
                                                    sizeof(TsDictionary), compare_to_dictionary)
                                          : NULL;
    const TsLanguage *language = NULL;
    Str lexeme = {0};
    const ExtensionDictionary *filtering = d != NULL ? d->filtering : extension_of(oid)->dictionary;
    if (filtering != NULL && (d != NULL || filtering->oid == oid)) {
        TRY(filter_word(c, filtering, ts_arg(c, 1), &lexeme));
    } else if (d != NULL) {
        TRY(normalize(c, d, ts_arg(c, 1), &lexeme));
    } else {
        TRY(find_language(c->fx, OID_REGDICTIONARY, oid, &language));
        TRY(look_up(c, language, ts_arg(c, 1), &lexeme));
    }
    c->result = (Str){NULL, 0};
    return lexeme.p != NULL ? give_lexeme(c, lexeme) : ST_OK;
}

TS_FUNCTION(current_config)
{
    const TsLanguage *language = NULL;
    TRY(ts_default_language(c->fx, &language));
    *(Oid *)c->fixed = language->config;
    return ST_OK;
}

KERNEL_LIST(search_config_kernel_list, K("ts_lexize", k_lexize),
            K("get_current_ts_config", k_current_config, FN_READS_SETTINGS))
