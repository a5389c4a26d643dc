/*
 * cli/complete_place.c: the places in a statement where a role, an extension or a setting is named.
 *
 * The statement is not complete, so the parser cannot tell. Each place is a regular expression over the words before the
 * cursor, which are in lower case and are each followed by one space.
 */
#include <ctype.h>
#include <regex.h>

#include "cli/shell_state.h"

/* Longer statements have no such place, which bounds the time of matching. */
enum { WORDS_BYTES_MAX = 2048 };

static const char ROLES[] = "SELECT pg_catalog.quote_ident(rolname) AS name FROM pg_catalog.pg_roles";
static const char NEW_EXTENSIONS[] = "SELECT pg_catalog.quote_ident(name) AS name"
                                     " FROM pg_catalog.pg_available_extensions WHERE installed_version IS NULL";
static const char EXTENSIONS[] = "SELECT pg_catalog.quote_ident(extname) AS name FROM pg_catalog.pg_extension";
static const char SETTINGS[] = "SELECT pg_catalog.lower(name) AS name FROM pg_catalog.pg_settings";
static const char SESSION_SETTINGS[] = "SELECT pg_catalog.lower(name) AS name FROM pg_catalog.pg_settings"
                                       " WHERE context IN ('user', 'superuser')";

/* The names of a list that stand before the one at the cursor. */
#define LIST "([^ ]+ , )*"

static const NamePlace PLACES[] = {
    {"^(alter default .*)?grant .* to (group )?" LIST "$", ROLES, "PUBLIC CURRENT_USER"},
    {"^(alter default .*)?revoke .* from (group )?" LIST "$", ROLES, "PUBLIC CURRENT_USER"},
    {"^(grant|revoke) " LIST "$", ROLES,
     "ALL CONNECT CREATE DELETE EXECUTE INSERT REFERENCES SELECT TEMPORARY TRIGGER TRUNCATE UPDATE USAGE"},
    {"^(alter|drop) (role|user|group) (if exists )?" LIST "$", ROLES, ""},
    {"^create (role|user|group) [^ ]+ (.* )?(role|admin) " LIST "$", ROLES, ""},
    {"^alter default privileges (.* )?for (role|user) " LIST "$", ROLES, ""},
    {"^(create|alter) policy .* to " LIST "$", ROLES, "PUBLIC CURRENT_USER"},
    {"^(drop|reassign) owned by (.* to )?" LIST "$", ROLES, "CURRENT_USER"},
    {"^[a-z]+ user mapping (if (not )?exists )?for $", ROLES, "PUBLIC CURRENT_USER"},
    {"^create (database|tablespace) .* owner (= )?$", ROLES, ""},
    {"^set (local |session )?role $", ROLES, "NONE"},
    {" (owner to|authorization|granted by) $", ROLES, "CURRENT_USER"},
    {"^create extension (if not exists )?$", NEW_EXTENSIONS, ""},
    {"^(alter|drop|comment on) extension (if exists )?" LIST "$", EXTENSIONS, ""},
    {"^set (local |session )?$", SESSION_SETTINGS, "AUTHORIZATION CONSTRAINTS LOCAL ROLE SESSION TIME TRANSACTION"},
    {"^reset $", SESSION_SETTINGS, "ALL ROLE SESSION"},
    {"^alter (role|user|database|function|procedure|routine) .* (set|reset) $", SESSION_SETTINGS, ""},
    {"^(show|alter system reset) $", SETTINGS, "ALL"},
    {"^alter system set $", SETTINGS, ""},
};

/* The length of the word, quoted text or single sign with which `text` begins. */
static size_t token_length(Str text)
{
    size_t n = 1;
    if (text.p[0] == '"' || text.p[0] == '\'') {
        const char *close = memchr(text.p + 1, text.p[0], text.len - 1);
        return close != NULL ? (size_t)(close - text.p) + 1 : text.len;
    }
    while (is_word_byte(text.p[0]) && n < text.len && is_word_byte(text.p[n])) {
        n++;
    }
    return n;
}

/* Quoted texts become "?", and so do the bytes outside ASCII, whose meaning would depend on the locale. */
static bool write_words(Str statement, char out_words[static WORDS_BYTES_MAX])
{
    size_t used = 0;
    for (Str rest = str_trim(statement); rest.len > 0;) {
        const size_t n = token_length(rest);
        const Str word = rest.p[0] == '"' || rest.p[0] == '\'' ? STR_LIT("?") : (Str){rest.p, n};
        if (used + word.len + 2 > WORDS_BYTES_MAX) {
            return false;
        }
        for (size_t i = 0; i < word.len; i++) {
            const unsigned char c = (unsigned char)word.p[i];
            out_words[used++] = (char)(c < 0x80 ? tolower(c) : '?');
        }
        out_words[used++] = ' ';
        rest = str_trim((Str){rest.p + n, rest.len - n});
    }
    out_words[used] = '\0';
    return true;
}

static bool matches(const char *pattern, const char *words)
{
    regex_t compiled;
    if (regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB) != 0) {
        return false;
    }
    const bool found = regexec(&compiled, words, 0, NULL, 0) == 0;
    regfree(&compiled);
    return found;
}

const NamePlace *name_place_behind(Str statement)
{
    char words[WORDS_BYTES_MAX];
    if (!write_words(statement, words)) {
        return NULL;
    }
    for (size_t i = 0; i < ARRAY_LEN(PLACES); i++) {
        if (matches(PLACES[i].pattern, words)) {
            return &PLACES[i];
        }
    }
    return NULL;
}
