/*
 * types/search/stems.c: the stems of words.
 *
 * PostgreSQL 13 to 17 stem as Snowball 2.2 does. PostgreSQL 18 has changed a few rules of eight languages, and matches
 * no release of Snowball. Its stems are made by the same library, from an adjusted word or with an adjusted result.
 */
#include <errno.h>
#include <libstemmer.h>

#include "types/search/config.h"
#include "types/search/search.h"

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
    const size_t slot = strcmp(language->name, "english") != 0;
    struct sb_stemmer **stemmer = &c->stemmers[slot].stemmer;
    if (c->stemmers[slot].language != language) {
        if (*stemmer != NULL) {
            sb_stemmer_delete(*stemmer);
        }
        *stemmer = sb_stemmer_new(language->name, "UTF_8");
        c->stemmers[slot].language = language;
    }
    errno = 0;
    const sb_symbol *found =
        *stemmer != NULL ? sb_stemmer_stem(*stemmer, (const sb_symbol *)io_word->p, (int)io_word->len) : NULL;
    if (found == NULL) { /* The Greek rules also fail on a few words, which stay as they are. */
        return *stemmer == NULL || errno == ENOMEM ? ctx_nomem(c->fx->cx, io_word->len) : ST_OK;
    }
    const size_t len = (size_t)sb_stemmer_length(*stemmer);
    if (len > 0 && len <= TS_LEXEME_BYTES_MAX) {
        *io_word = (Str){arena_copy(c->fx->arena, found, len), len};
    }
    return io_word->p != NULL ? ctx_work(c->fx->cx, WORK_NODE) : ctx_nomem(c->fx->cx, len);
}

/* ---- PostgreSQL 18 ---- */

static bool is_one_of(char c, const char *letters)
{
    return c != '\0' && strchr(letters, c) != NULL;
}

/* `at` may have wrapped around. */
static bool has_at(Str word, size_t at, const char *part)
{
    return at <= word.len && strlen(part) <= word.len - at && memcmp(word.p + at, part, strlen(part)) == 0;
}

static bool ends_with(Str word, const char *suffix)
{
    return has_at(word, word.len - strlen(suffix), suffix);
}

/* The bytes of the character at `at` if it is one of the vowels, and otherwise 0. */
static size_t vowel_at(Str word, size_t at, const char *vowels)
{
    const bool is_start = at < word.len && (word.p[at] & 0xc0) != 0x80;
    const size_t len = is_start ? utf8_prefix_bytes(word.p + at, word.len - at, 1) : 0;
    return len > 0 && memmem(vowels, strlen(vowels), word.p + at, len) != NULL ? len : 0;
}

/* Where Snowball's region R1 begins: behind the first consonant that follows a vowel, and behind three letters. */
static size_t region_start(Str word, const char *vowels)
{
    size_t at = 0;
    for (bool follows_vowel = false, is_found = false; at < word.len && !is_found;) {
        const bool is_vowel = vowel_at(word, at, vowels) > 0;
        is_found = follows_vowel && !is_vowel;
        follows_vowel = is_vowel;
        at += utf8_prefix_bytes(word.p + at, word.len - at, 1);
    }
    return MAX(at, utf8_prefix_bytes(word.p, word.len, 3));
}

/* Replaces pairs of bytes in a copy of the word, which has room for two more. `from` and `to` list the pairs. */
static Status replace_pairs(TsCall *c, const char *from, const char *to, Str *io_word, char **out_copy)
{
    TRY(ts_alloc(c->fx, io_word->len + 2, 1, (void *)out_copy));
    io_word->p = memcpy(*out_copy, io_word->p, io_word->len);
    for (char *p = *out_copy; *p != '\0'; p++) {
        for (size_t i = 0; from[i] != '\0'; i += 2) {
            if (memcmp(p, from + i, 2) == 0) {
                memcpy(p++, to + i, 2);
                break;
            }
        }
    }
    return ST_OK;
}

/* "added", "egging" and "offed" keep their double consonant. */
static Status stem_english(TsCall *c, const TsLanguage *language, Str *io_word)
{
    Str word = *io_word;
    word = word.p[0] == '\'' ? (Str){word.p + 1, word.len - 1} : word;
    TRY(stem(c, language, io_word));
    if (io_word->len == 2 && word.len > 3 && is_one_of(word.p[0], "aeo") && is_one_of(word.p[1], "bdfgmnprt") &&
        word.p[1] == word.p[2]) {
        *io_word = (Str){word.p, 3};
    }
    return ST_OK;
}

/* An elided article or pronoun goes. */
static Status stem_french(TsCall *c, const TsLanguage *language, Str *io_word)
{
    const size_t n = has_at(*io_word, 0, "qu'")                                         ? 3
                     : is_one_of(io_word->p[0], "cdjlmnst") && has_at(*io_word, 1, "'") ? 2
                                                                                        : 0;
    *io_word = n < io_word->len ? (Str){io_word->p + n, io_word->len - n} : *io_word;
    return stem(c, language, io_word);
}

/*
 * "ae", "oe" and "ue" are umlauts, and the first step has more suffixes. The library's first step removes "em", so
 * that stands in for what is to go. The library takes U and Y for consonants.
 */
static Status stem_german(TsCall *c, const TsLanguage *language, Str *io_word)
{
    static const char vowels[] = "aeiouyäöü";
    static const struct {
        const char *suffix;
        size_t removed;
    } rules[] = {{"erinnen", 7}, {"erin", 4}, {"lns", 2}, {"ln", 1}, {"system", 0}};
    char *text = NULL;
    TRY(replace_pairs(c, "ß", "ss", io_word, &text));
    for (size_t at = 0; at < io_word->len; at++) {
        const size_t next = at + vowel_at(*io_word, at, vowels);
        if (next > at && is_one_of(text[next], "uy") && vowel_at(*io_word, next + 1, vowels) > 0) {
            text[next] = text[next] == 'u' ? 'U' : 'Y';
        }
    }
    TRY(replace_pairs(c, "quaeoeue", "quäöü", io_word, &text));
    const size_t region = region_start(*io_word, vowels);
    for (size_t i = 0; i < ARRAY_LEN(rules) && region < io_word->len; i++) {
        if (ends_with(*io_word, rules[i].suffix)) {
            io_word->len -= io_word->len - strlen(rules[i].suffix) >= region ? rules[i].removed : 0;
            text[io_word->len++] = 'e';
            text[io_word->len++] = 'm';
            break;
        }
    }
    return stem(c, language, io_word);
}

/* The library knows s and t with a cedilla, and 18 writes them with a comma below. */
static Status stem_romanian(TsCall *c, const TsLanguage *language, Str *io_word)
{
    char *text = NULL;
    TRY(replace_pairs(c, "șț", "şţ", io_word, &text));
    TRY(stem(c, language, io_word));
    return replace_pairs(c, "şţ", "șț", io_word, &text);
}

/* The last step shortens "öst" behind more letters than l, unless it has removed another suffix. */
static Status stem_swedish(TsCall *c, const TsLanguage *language, Str *io_word)
{
    const Str word = *io_word;
    TRY(stem(c, language, io_word));
    const size_t end = io_word->len, at = end - strlen("öst");
    io_word->len -= ends_with(*io_word, "öst") && at >= region_start(word, "aeiouyäåö") &&
                    is_one_of(word.p[at - 1], "iklnprtuv") && !has_at(word, end, "lig") && !has_at(word, end, "ig") &&
                    !has_at(word, end, "els");
    return ST_OK;
}

/* An apostrophe sets off the suffixes of a name. */
static Status stem_turkish(TsCall *c, const TsLanguage *language, Str *io_word)
{
    const char *mark = memchr(io_word->p, '\'', io_word->len);
    if (mark == io_word->p) {
        return ST_OK;
    }
    io_word->len = mark != NULL ? (size_t)(mark - io_word->p) : io_word->len;
    return stem(c, language, io_word);
}

static Status stem_as_18(TsCall *c, const TsLanguage *language, Str *io_word)
{
    static const struct {
        const char *language;
        Status (*stem)(TsCall *c, const TsLanguage *language, Str *io_word);
    } changed[] = {{"english", stem_english},   {"french", stem_french},   {"german", stem_german},
                   {"romanian", stem_romanian}, {"swedish", stem_swedish}, {"turkish", stem_turkish}};
    static const struct {
        const char *language, *word, *stem;
    } exceptions[] = {{"greek", "ίσα", "ισ"}, {"greek", "ισα", "ισ"}, {"italian", "divano", "divan"}};
    for (size_t i = 0; i < ARRAY_LEN(changed); i++) {
        if (strcmp(language->name, changed[i].language) == 0) {
            return changed[i].stem(c, language, io_word);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(exceptions); i++) {
        if (strcmp(language->name, exceptions[i].language) == 0 && str_eq(*io_word, str_from(exceptions[i].word))) {
            *io_word = str_from(exceptions[i].stem);
            return ST_OK;
        }
    }
    return stem(c, language, io_word);
}

/* Constant folding knows no database. It leaves a call to run time if that fails, as for a user's configuration. */
static Status stem_for_any_database(TsCall *c, const TsLanguage *language, Str *io_word)
{
    Str as_18 = *io_word;
    TRY(stem_as_18(c, language, &as_18));
    TRY(stem(c, language, io_word));
    return str_eq(*io_word, as_18)
               ? ST_OK
               : err_set(c->fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "this word cannot be stemmed outside of a database");
}

Status ts_stem(TsCall *c, const TsLanguage *language, Str *io_word)
{
    const TsLookup *lookup = c->fx->facts != NULL ? c->fx->facts->search : NULL;
    ASSERT(io_word->len > 0);
    return (lookup == NULL ? stem_for_any_database : lookup->stems_as_18 ? stem_as_18 : stem)(c, language, io_word);
}
