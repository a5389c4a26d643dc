/*
 * types/search/config.c: the built-in configurations and dictionaries, which turn tokens into lexemes.
 *
 * Each language has one of both. Its dictionary drops stop words and stems the other words with Snowball. Tokens that
 * are no words are only put into lower case, by the locale of the database.
 */
#include "types/search/config.h"

#include <libstemmer.h>
#include <stdlib.h>

#include "types/array/array.h"
#include "types/extensions/extension.h"
#include "types/gen/stop_words.def"
#include "types/search/search.h"
#include "types/text/collator.h"

enum { STEMMED_BYTES_MAX = 1000 };

struct TsLanguage {
    const char *name;
    Oid config, dictionary;
    const Str *stop_words; /* sorted */
    size_t n_stop_words;
    bool ascii_is_english;
};

/* clang-format off */
#define LANGUAGE(name, oid) {#name, oid, (oid) - 1, NULL, 0, false}
#define WITH_STOP_WORDS(name, oid) {#name, oid, (oid) - 1, stop_words_##name, ARRAY_LEN(stop_words_##name), false}
static const TsLanguage LANGUAGES[] = {
    {"simple", 3748, 3765, NULL, 0, false}, WITH_STOP_WORDS(english, 13164),
    LANGUAGE(arabic, 13152), LANGUAGE(armenian, 13154), LANGUAGE(basque, 13156), LANGUAGE(catalan, 13158),
    WITH_STOP_WORDS(danish, 13160), WITH_STOP_WORDS(dutch, 13162), WITH_STOP_WORDS(finnish, 13166),
    WITH_STOP_WORDS(french, 13168), WITH_STOP_WORDS(german, 13170), LANGUAGE(greek, 13172),
    {"hindi", 13174, 13173, NULL, 0, true}, WITH_STOP_WORDS(hungarian, 13176), LANGUAGE(indonesian, 13178),
    LANGUAGE(irish, 13180), WITH_STOP_WORDS(italian, 13182), LANGUAGE(lithuanian, 13184),
    WITH_STOP_WORDS(nepali, 13186), WITH_STOP_WORDS(norwegian, 13188), WITH_STOP_WORDS(portuguese, 13190),
    LANGUAGE(romanian, 13192), {"russian", 13194, 13193, stop_words_russian, ARRAY_LEN(stop_words_russian), true},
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

static const char *suffix_of(Oid reg_type, const TsLanguage *language)
{
    return reg_type == OID_REGCONFIG || language == SIMPLE ? "" : "_stem";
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

bool ts_put_name(Oid reg_type, Oid object, StrBuf *out)
{
    const TsLanguage *language = language_of(reg_type, object);
    if (language != NULL) {
        strbuf_printf(out, "%s%s", language->name, suffix_of(reg_type, language));
    }
    return language != NULL;
}

Oid ts_find_name(Oid reg_type, Str name)
{
    for (const TsLanguage *l = LANGUAGES; l < LANGUAGES + ARRAY_LEN(LANGUAGES); l++) {
        const size_t len = strlen(l->name);
        if (name.len >= len && memcmp(name.p, l->name, len) == 0 &&
            str_eq((Str){name.p + len, name.len - len}, str_from(suffix_of(reg_type, l)))) {
            return oid_of(reg_type, l);
        }
    }
    return 0;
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

static Status find_language(FnCtx *fx, Oid reg_type, Oid object, const TsLanguage **out)
{
    *out = language_of(reg_type, object);
    if (*out == NULL) {
        (void)err_set(fx->cx->err, ST_UNDEFINED_OBJECT, "text search %s with OID %u does not exist",
                      reg_type == OID_REGCONFIG ? "configuration" : "dictionary", object);
        return ST_UNDEFINED_OBJECT;
    }
    return ST_OK;
}

Status ts_default_language(FnCtx *fx, const TsLanguage **out)
{
    *out = language_of(OID_REGCONFIG, fx->facts->text_search_config);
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

void ts_free_stemmers(TsCall *c)
{
    for (size_t i = 0; i < ARRAY_LEN(c->stemmers); i++) {
        if (c->stemmers[i].stemmer != NULL) {
            sb_stemmer_delete(c->stemmers[i].stemmer);
        }
    }
}

static Status stem(TsCall *c, const TsLanguage *language, Str *io_word)
{
    const size_t slot = language != ENGLISH;
    struct sb_stemmer **stemmer = &c->stemmers[slot].stemmer;
    if (c->stemmers[slot].language != language) {
        if (*stemmer != NULL) {
            sb_stemmer_delete(*stemmer);
        }
        *stemmer = sb_stemmer_new(language->name, "UTF_8");
        c->stemmers[slot].language = language;
    }
    const sb_symbol *found =
        *stemmer != NULL ? sb_stemmer_stem(*stemmer, (const sb_symbol *)io_word->p, (int)io_word->len) : NULL;
    if (found == NULL) {
        return ctx_nomem(c->fx->cx, io_word->len);
    }
    const size_t len = (size_t)sb_stemmer_length(*stemmer);
    if (len > 0 && len <= TS_LEXEME_BYTES_MAX) {
        *io_word = (Str){arena_copy(c->fx->arena, found, len), len};
    }
    return io_word->p != NULL ? ctx_work(c->fx->cx, WORK_NODE) : ctx_nomem(c->fx->cx, len);
}

static int compare_words(const void *a, const void *b)
{
    return str_cmp(*(const Str *)a, *(const Str *)b);
}

static Status look_up(TsCall *c, const TsLanguage *language, Str word, Str *out)
{
    StrView lower;
    TRY(collator_lower(c->fx->cx, fn_locale(c->fx), c->fx->arena, word, &lower));
    *out = strview_str(&lower);
    if (lower.len <= STRVIEW_INLINE) { /* The bytes are in the view. */
        out->p = arena_copy(c->fx->arena, lower.inl, sizeof lower.inl);
        TRY(out->p != NULL ? ST_OK : ctx_nomem(c->fx->cx, sizeof lower.inl));
    }
    out->len = utf8_clip(out->p, out->len, MAX(word.len, TS_LEXEME_BYTES_MAX));
    if (language->n_stop_words > 0 &&
        bsearch(out, language->stop_words, language->n_stop_words, sizeof(Str), compare_words) != NULL) {
        out->len = 0;
    }
    return language != SIMPLE && out->len > 0 && out->len <= STEMMED_BYTES_MAX ? stem(c, language, out) : ST_OK;
}

bool ts_is_indexed(const TsToken *token)
{
    return token->type != TOKEN_BLANK && token->type != TOKEN_TAG && token->type != TOKEN_PROTOCOL &&
           token->type != TOKEN_ENTITY && token->text.len <= TS_LEXEME_BYTES_MAX;
}

Status ts_lexeme(TsCall *c, const TsLanguage *language, const TsToken *token, Str *out)
{
    switch (token->type) {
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
        if (ts_is_indexed(&token)) {
            TsWord word = {.position = ++*io_position};
            TRY(ts_lexeme(c, language, &token, &word.lexeme));
            TRY(word.lexeme.len > 0 ? TS_ADD(c->fx, words, word) : ST_OK);
        }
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

/* The dictionary of the extension unaccent does not know a word without accents. */
static Status lexize_unaccent(TsCall *c)
{
    StrBuf plain;
    strbuf_init(&plain, c->fx->cx->budget);
    Status st = unaccent_text(c->fx->cx, ts_arg(c, 1), &plain);
    st = st == ST_OK && plain.failed ? ctx_nomem(c->fx->cx, plain.len) : st;
    c->result = (Str){NULL, 0};
    st = st == ST_OK && !str_eq(strbuf_str(&plain), ts_arg(c, 1)) ? give_lexeme(c, strbuf_str(&plain)) : st;
    strbuf_done(&plain);
    return st;
}

TS_FUNCTION(lexize)
{
    const TsLanguage *language = NULL;
    Str lexeme = {0};
    if ((Oid)ts_int_arg(c, 0) == OID_UNACCENT_DICTIONARY) {
        return lexize_unaccent(c);
    }
    TRY(find_language(c->fx, OID_REGDICTIONARY, (Oid)ts_int_arg(c, 0), &language));
    TRY(look_up(c, language, ts_arg(c, 1), &lexeme));
    return give_lexeme(c, lexeme);
}

TS_FUNCTION(current_config)
{
    const TsLanguage *language = NULL;
    TRY(ts_default_language(c->fx, &language));
    *(Oid *)c->fixed = language->config;
    return ST_OK;
}

KERNEL_LIST(search_config_kernel_list, K("ts_lexize", k_lexize), K("get_current_ts_config", k_current_config))
