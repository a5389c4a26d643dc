/*
 * types/search/tokens.c: splits a text into the tokens of PostgreSQL's default parser.
 *
 * It is an automaton that backtracks. A state takes the first of its rules that fits the next byte. If none fits, a
 * state that has a token type ends the token, and any other state returns to the last rule that was only an attempt.
 * Under the locale C every character outside of ASCII is a letter. Other locales tell letters from spaces and signs.
 *
 * A URL and a hyphenated word are followed by their parts, so their text is read twice.
 */
#include <unicode/uchar.h>
#include <unicode/utf8.h>

#include "types/search/search.h"
#include "types/text/collator.h"

/* clang-format off */
typedef enum State {
    START, BLANK, BLANK_END, ASCII_WORD, WORD, NUMBER_WORD,
    UNSIGNED, SIGN, SIGNED, POINT, DECIMAL, SIGNED_POINT, SIGNED_DECIMAL, SIGNED_VERSION_POINT, SIGNED_VERSION,
    VERSION_POINT, VERSION, EXPONENT_MARK, EXPONENT_SIGN, EXPONENT,
    AMPERSAND, ENTITY_NAME, ENTITY_HASH, ENTITY_DIGITS, ENTITY_X, ENTITY_HEX, ENTITY_END,
    TAG_OPEN, TAG_QUESTION, TAG_SLASH, TAG_NAME, TAG_EMPTY, TAG_BODY, TAG_END, APOSTROPHES, APOSTROPHES_ESCAPE, QUOTES,
    QUOTES_ESCAPE, TAG_BANG, COMMENT_OPEN, COMMENT, COMMENT_DASH, COMMENT_DASHES,
    HOST_DOT, DOMAIN_LETTER, DOMAIN, LABEL_DASH, LABEL, PORT_COLON, PORT, HOST_SLASH, URL, URL_PATH, AT_SIGN, EMAIL,
    SCHEME_COLON, SCHEME_SLASH, PROTOCOL,
    FILE_SLASH, FILE_TILDE, FILE_FIRST_DOT, FILE_DOT, FILE_DOTS, FILE_END, FILE_NAME, FILE_SUFFIX,
    ASCII_HYPHEN, ASCII_COMPOUND, HYPHEN, COMPOUND, NUMBER_HYPHEN, NUMBER_COMPOUND, HYPHEN_DIGITS,
    PARTS, PARTS_HYPHEN, ASCII_PART, PART, NUMBER_PART, PART_DIGITS,
    N_STATES
} State;
/* clang-format on */

/* Classes of bytes. */
enum {
    LATIN = 1,
    FOREIGN = 2,
    DIGIT = 4,
    SPACE = 8,
    OTHER = 16,
    END = 32,
    URL_BYTE = 64,
    LETTER = LATIN | FOREIGN,
    ALNUM = LETTER | DIGIT,
    PLAIN = LATIN | DIGIT,
    ANY = ALNUM | SPACE | OTHER,
};

typedef enum Verb {
    NO_RULE,
    TAKE,    /* takes the byte */
    ATTEMPT, /* takes the byte; if no token comes of that, the next rule is tried */
    LOOK,    /* leaves the byte */
} Verb;

typedef struct Rule {
    uint8_t verb;
    uint8_t classes;
    char bytes[16]; /* that fit besides the classes */
    uint8_t next;
} Rule;

enum { RULES_MAX = 12 };

typedef struct StateRow {
    uint8_t type; /* TsTokenType */
    Rule rules[RULES_MAX];
} StateRow;

/* Where to go on after an attempt has failed. */
typedef struct TsChoice {
    uint32_t at;
    uint8_t state, rule;
} TsChoice;

/* clang-format off */
#define HOST_RULES {ATTEMPT, 0, ".", HOST_DOT}, {ATTEMPT, 0, "-_", LABEL_DASH}, {ATTEMPT, 0, "@", AT_SIGN}
#define EXPONENT_RULE {ATTEMPT, 0, "eE", EXPONENT_MARK}
#define FILE_RULES {ATTEMPT, 0, ".", FILE_SUFFIX}, {ATTEMPT, 0, "/", FILE_SLASH}

static const StateRow STATES[N_STATES] = {
    [START] = {0, {{TAKE, LATIN, "", ASCII_WORD}, {TAKE, FOREIGN, "", WORD}, {TAKE, DIGIT, "", UNSIGNED},
                   {ATTEMPT, 0, "<", TAG_OPEN}, {ATTEMPT, 0, "+-", SIGN}, {ATTEMPT, 0, "&", AMPERSAND},
                   {ATTEMPT, 0, "~", FILE_TILDE}, {ATTEMPT, 0, "/", FILE_SLASH}, {ATTEMPT, 0, ".", FILE_FIRST_DOT},
                   {TAKE, ANY, "", BLANK}}},
    [BLANK] = {TOKEN_BLANK, {{LOOK, 0, "<-+&/", BLANK_END}, {TAKE, SPACE | OTHER, "", BLANK}}},
    [BLANK_END] = {.type = TOKEN_BLANK},
    [ASCII_WORD] = {TOKEN_ASCII_WORD, {{TAKE, LATIN, "", ASCII_WORD}, HOST_RULES, FILE_RULES,
                                       {ATTEMPT, 0, "-", ASCII_HYPHEN}, {ATTEMPT, 0, ":", SCHEME_COLON},
                                       {ATTEMPT, DIGIT, "", LABEL}, {TAKE, DIGIT, "", NUMBER_WORD},
                                       {TAKE, FOREIGN, "", WORD}}},
    [WORD] = {TOKEN_WORD, {{TAKE, LETTER, "", WORD}, {TAKE, DIGIT, "", NUMBER_WORD}, {ATTEMPT, 0, "-", HYPHEN}}},
    [NUMBER_WORD] = {TOKEN_NUMBER_WORD, {{TAKE, ALNUM, "", NUMBER_WORD}, {ATTEMPT, 0, "@", AT_SIGN}, FILE_RULES,
                                         {ATTEMPT, 0, "-", NUMBER_HYPHEN}}},

    [UNSIGNED] = {TOKEN_UNSIGNED, {{TAKE, DIGIT, "", UNSIGNED}, HOST_RULES, {ATTEMPT, 0, ".", POINT}, EXPONENT_RULE,
                                   {ATTEMPT, LATIN, "", LABEL}, {TAKE, LETTER, "", NUMBER_WORD},
                                   {ATTEMPT, 0, "/", FILE_SLASH}}},
    [SIGN] = {0, {{TAKE, DIGIT, "", SIGNED}}},
    [SIGNED] = {TOKEN_SIGNED, {{TAKE, DIGIT, "", SIGNED}, {ATTEMPT, 0, ".", SIGNED_POINT}, EXPONENT_RULE}},
    [POINT] = {0, {{TAKE, DIGIT, "", DECIMAL}}},
    [DECIMAL] = {TOKEN_DECIMAL, {{TAKE, DIGIT, "", DECIMAL}, {ATTEMPT, 0, ".", VERSION_POINT}, EXPONENT_RULE}},
    [SIGNED_POINT] = {0, {{TAKE, DIGIT, "", SIGNED_DECIMAL}}},
    [SIGNED_DECIMAL] = {TOKEN_DECIMAL, {{TAKE, DIGIT, "", SIGNED_DECIMAL}, {ATTEMPT, 0, ".", SIGNED_VERSION_POINT},
                                        EXPONENT_RULE}},
    [SIGNED_VERSION_POINT] = {0, {{TAKE, DIGIT, "", SIGNED_VERSION}}},
    [SIGNED_VERSION] = {.type = TOKEN_BLANK}, /* The token is only the sign. */
    [VERSION_POINT] = {0, {{TAKE, DIGIT, "", VERSION}}},
    [VERSION] = {TOKEN_VERSION, {{TAKE, DIGIT, "", VERSION}, {ATTEMPT, 0, ".", VERSION_POINT}}},
    [EXPONENT_MARK] = {0, {{TAKE, DIGIT, "", EXPONENT}, {TAKE, 0, "+-", EXPONENT_SIGN}}},
    [EXPONENT_SIGN] = {0, {{TAKE, DIGIT, "", EXPONENT}}},
    [EXPONENT] = {TOKEN_SCIENTIFIC, {{TAKE, DIGIT, "", EXPONENT}}},

    [AMPERSAND] = {0, {{TAKE, 0, "#", ENTITY_HASH}, {TAKE, LATIN, ":_", ENTITY_NAME}}},
    [ENTITY_NAME] = {0, {{TAKE, ALNUM, ":_.-", ENTITY_NAME}, {TAKE, 0, ";", ENTITY_END}}},
    [ENTITY_HASH] = {0, {{TAKE, 0, "xX", ENTITY_X}, {TAKE, DIGIT, "", ENTITY_DIGITS}}},
    [ENTITY_DIGITS] = {0, {{TAKE, DIGIT, "", ENTITY_DIGITS}, {TAKE, 0, ";", ENTITY_END}}},
    [ENTITY_X] = {0, {{TAKE, DIGIT, "abcdefABCDEF", ENTITY_HEX}}},
    [ENTITY_HEX] = {0, {{TAKE, DIGIT, "abcdefABCDEF", ENTITY_HEX}, {TAKE, 0, ";", ENTITY_END}}},
    [ENTITY_END] = {.type = TOKEN_ENTITY},

    [TAG_OPEN] = {0, {{TAKE, 0, "/", TAG_SLASH}, {TAKE, 0, "!", TAG_BANG}, {TAKE, 0, "?", TAG_QUESTION},
                      {TAKE, LATIN, ":_", TAG_NAME}}},
    [TAG_QUESTION] = {0, {{TAKE, 0, "x", TAG_BODY}}},
    [TAG_SLASH] = {0, {{TAKE, LATIN, "", TAG_NAME}}},
    [TAG_NAME] = {0, {{TAKE, ALNUM, ":_.-", TAG_NAME}, {TAKE, 0, "/", TAG_EMPTY}, {LOOK, SPACE, ">", TAG_BODY}}},
    [TAG_EMPTY] = {0, {{TAKE, 0, ">", TAG_END}}},
    [TAG_BODY] = {0, {{TAKE, PLAIN | SPACE, "=-_#/:.&?%~", TAG_BODY}, {TAKE, 0, ">", TAG_END},
                      {TAKE, 0, "'", APOSTROPHES}, {TAKE, 0, "\"", QUOTES}}},
    [TAG_END] = {.type = TOKEN_TAG},
    [APOSTROPHES] = {0, {{TAKE, 0, "\\", APOSTROPHES_ESCAPE}, {TAKE, 0, "'", TAG_BODY}, {TAKE, ANY, "", APOSTROPHES}}},
    [APOSTROPHES_ESCAPE] = {0, {{TAKE, ANY, "", APOSTROPHES}}},
    [QUOTES] = {0, {{TAKE, 0, "\\", QUOTES_ESCAPE}, {TAKE, 0, "\"", TAG_BODY}, {TAKE, ANY, "", QUOTES}}},
    [QUOTES_ESCAPE] = {0, {{TAKE, ANY, "", QUOTES}}},
    [TAG_BANG] = {0, {{TAKE, 0, "-", COMMENT_OPEN}, {TAKE, 0, "dD", TAG_BODY}}},
    [COMMENT_OPEN] = {0, {{TAKE, 0, "-", COMMENT}}},
    [COMMENT] = {0, {{TAKE, 0, "-", COMMENT_DASH}, {TAKE, ANY, "", COMMENT}}},
    [COMMENT_DASH] = {0, {{TAKE, 0, "-", COMMENT_DASHES}, {TAKE, ANY, "", COMMENT}}},
    [COMMENT_DASHES] = {0, {{TAKE, 0, "-", COMMENT_DASHES}, {TAKE, 0, ">", TAG_END}, {TAKE, ANY, "", COMMENT}}},

    [HOST_DOT] = {0, {{TAKE, LATIN, "", DOMAIN_LETTER}, {TAKE, DIGIT, "", LABEL}}},
    [DOMAIN_LETTER] = {0, {{TAKE, LATIN, "", DOMAIN}, {TAKE, DIGIT, "", LABEL}, HOST_RULES}},
    [DOMAIN] = {TOKEN_HOST, {{TAKE, LATIN, "", DOMAIN}, {TAKE, DIGIT, "", LABEL}, {ATTEMPT, 0, ":", PORT_COLON},
                             HOST_RULES, {ATTEMPT, 0, "/", HOST_SLASH}}},
    [LABEL_DASH] = {0, {{TAKE, PLAIN, "", LABEL}}},
    [LABEL] = {0, {{TAKE, PLAIN, "", LABEL}, HOST_RULES}},
    [PORT_COLON] = {0, {{TAKE, DIGIT, "", PORT}}},
    [PORT] = {TOKEN_HOST, {{TAKE, DIGIT, "", PORT}, {ATTEMPT, 0, "/", HOST_SLASH}}},
    [HOST_SLASH] = {0, {{TAKE, URL_BYTE, "", URL}}},
    [URL] = {TOKEN_URL, {{TAKE, URL_BYTE, "", URL}}},
    [URL_PATH] = {TOKEN_URL_PATH, {{TAKE, URL_BYTE, "", URL_PATH}}},
    [AT_SIGN] = {.type = TOKEN_NONE}, /* See take_mail_host. */
    [EMAIL] = {.type = TOKEN_EMAIL},
    [SCHEME_COLON] = {0, {{TAKE, 0, "/", SCHEME_SLASH}}},
    [SCHEME_SLASH] = {0, {{TAKE, 0, "/", PROTOCOL}}},
    [PROTOCOL] = {.type = TOKEN_PROTOCOL},

    [FILE_SLASH] = {0, {{TAKE, PLAIN, "_", FILE_NAME}, {TAKE, 0, ".", FILE_DOT}, {TAKE, 0, "~", FILE_TILDE}}},
    [FILE_TILDE] = {0, {{TAKE, PLAIN, "_", FILE_NAME}, {TAKE, 0, "/", FILE_SLASH}}},
    [FILE_FIRST_DOT] = {0, {{TAKE, 0, ".", FILE_DOTS}, {TAKE, 0, "/", FILE_SLASH}}},
    [FILE_DOT] = {0, {{TAKE, PLAIN, "_", FILE_NAME}, {TAKE, 0, ".", FILE_DOTS}, {TAKE, 0, "/", FILE_SLASH}}},
    [FILE_DOTS] = {0, {{ATTEMPT, 0, "/", FILE_SLASH}, {LOOK, END | SPACE, "/", FILE_END}}},
    [FILE_END] = {.type = TOKEN_FILE},
    [FILE_NAME] = {TOKEN_FILE, {{TAKE, PLAIN, "_-", FILE_NAME}, FILE_RULES}},
    [FILE_SUFFIX] = {0, {{TAKE, PLAIN, "_", FILE_NAME}}},

    [ASCII_HYPHEN] = {0, {{TAKE, LATIN, "", ASCII_COMPOUND}, {LOOK, ALNUM, "", HYPHEN}}},
    [ASCII_COMPOUND] = {TOKEN_ASCII_COMPOUND, {{TAKE, LATIN, "", ASCII_COMPOUND}, {LOOK, ALNUM, "", COMPOUND},
                                               {ATTEMPT, 0, "-", ASCII_HYPHEN}}},
    [HYPHEN] = {0, {{TAKE, LETTER, "", COMPOUND}, {TAKE, DIGIT, "", HYPHEN_DIGITS}}},
    [COMPOUND] = {TOKEN_COMPOUND, {{TAKE, LETTER, "", COMPOUND}, {TAKE, DIGIT, "", NUMBER_COMPOUND},
                                   {ATTEMPT, 0, "-", HYPHEN}}},
    [NUMBER_HYPHEN] = {0, {{LOOK, ALNUM, "", HYPHEN_DIGITS}}},
    [NUMBER_COMPOUND] = {TOKEN_NUMBER_COMPOUND, {{TAKE, ALNUM, "", NUMBER_COMPOUND}, {ATTEMPT, 0, "-", NUMBER_HYPHEN}}},
    [HYPHEN_DIGITS] = {0, {{TAKE, DIGIT, "", HYPHEN_DIGITS}, {TAKE, LETTER, "", NUMBER_COMPOUND}}},
    [PARTS] = {0, {{TAKE, LATIN, "", ASCII_PART}, {TAKE, FOREIGN, "", PART}, {ATTEMPT, DIGIT, "", PART_DIGITS},
                   {ATTEMPT, 0, "-", PARTS_HYPHEN}, {LOOK, ANY, "", START}}},
    [PARTS_HYPHEN] = {0, {{LOOK, ALNUM, "", BLANK_END}}},
    [ASCII_PART] = {TOKEN_ASCII_PART, {{TAKE, LATIN, "", ASCII_PART}, {LOOK, ALNUM, "", PART}}},
    [PART] = {TOKEN_PART, {{TAKE, LETTER, "", PART}, {TAKE, DIGIT, "", NUMBER_PART}}},
    [NUMBER_PART] = {TOKEN_NUMBER_PART, {{TAKE, ALNUM, "", NUMBER_PART}}},
    [PART_DIGITS] = {0, {{TAKE, DIGIT, "", PART_DIGITS}, {TAKE, LETTER, "", NUMBER_PART}}},
};
/* clang-format on */

static unsigned classes_of(char c)
{
    const int lower = c | ('a' - 'A');
    if (lower >= 'a' && lower <= 'z') {
        return LATIN | URL_BYTE;
    }
    if (c == '\0' || ascii_space(c) || ascii_digit(c)) {
        return c == '\0' ? END : ascii_space(c) ? SPACE : DIGIT | URL_BYTE;
    }
    if ((uint8_t)c > INT8_MAX) {
        return FOREIGN;
    }
    return c > ' ' && c <= '~' && strchr("\"<>\\^`{|}", c) == NULL ? OTHER | URL_BYTE : OTHER;
}

/* All bytes of a character have its class. A combining mark is a part of its word. */
static unsigned classes_at(const TsTokenizer *t, uint32_t at)
{
    const unsigned classes = at < t->text.len ? classes_of(t->text.p[at]) : END;
    unsigned bytes = 0;
    if (classes != FOREIGN) {
        return classes;
    }
    if (!collator_knows_unicode(fn_locale(t->fx))) { /* The locale C takes it for a letter only in UTF8. */
        return collator_encoding(fn_locale(t->fx)) == NULL ? FOREIGN : OTHER;
    }
    while (at > 0 && U8_IS_TRAIL(t->text.p[at])) {
        at--;
    }
    const UChar32 code = (UChar32)utf8_decode(t->text.p + at, t->text.len - at, &bytes);
    if (u_isUAlphabetic(code) || (U_GET_GC_MASK(code) & (U_GC_M_MASK | U_GC_ND_MASK)) != 0) {
        return FOREIGN;
    }
    return u_isWhitespace(code) ? SPACE : OTHER;
}

/* The first rule from here->rule on that fits; NULL = none. */
static const Rule *find_rule(const TsTokenizer *t, TsChoice *here)
{
    const char c = here->at < t->text.len ? t->text.p[here->at] : '\0';
    const unsigned classes = classes_at(t, here->at);
    for (const Rule *rules = STATES[here->state].rules; rules[here->rule].verb != NO_RULE; here->rule++) {
        const Rule *r = &rules[here->rule];
        if ((r->classes & classes) != 0 || (c != '\0' && r->bytes[0] != '\0' && strchr(r->bytes, c) != NULL)) {
            return r;
        }
    }
    return NULL;
}

/* After an at sign, the next token must be a host name. */
static Status take_mail_host(TsTokenizer *t, TsChoice *here)
{
    TsTokenizer rest = {.fx = t->fx, .text = t->text, .at = here->at, .wants_host = true};
    TsToken host = {0};
    if (t->wants_host) {
        t->wants_host = false;
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(t->fx->arena);
    TRY(ts_descend(t->fx));
    TRY(ts_next_token(&rest, &host));
    arena_rewind(t->fx->arena, mark);
    if (host.type == TOKEN_HOST) {
        *here = (TsChoice){rest.at, EMAIL, 0};
    }
    return ST_OK;
}

/* `tag` is a tag up to a blank or its end. */
static void note_script(TsTokenizer *t, Str tag)
{
    if (str_eq_ascii_nocase(tag, STR_LIT("<script")) || str_eq_ascii_nocase(tag, STR_LIT("<style"))) {
        t->in_script = true;
    } else if (str_eq_ascii_nocase(tag, STR_LIT("</script")) || str_eq_ascii_nocase(tag, STR_LIT("</style"))) {
        t->in_script = false;
    }
}

/* Makes the token that ends at `here`, and decides where and how the next one starts. */
static TsToken finish(TsTokenizer *t, TsChoice here)
{
    const uint32_t from = t->at;
    TsToken token = {(TsTokenType)STATES[here.state].type, {t->text.p + from, here.at - from}};
    const bool was_in_parts = t->start == PARTS;
    t->start = START;
    switch (here.state) {
    case SIGNED_VERSION: token.text.len = 1; break;
    case URL: t->wants_host = true; return token;
    case ASCII_COMPOUND:
    case COMPOUND:
    case NUMBER_COMPOUND: t->start = PARTS; return token;
    case ASCII_PART:
    case PART:
    case NUMBER_PART: t->start = PARTS; break;
    case BLANK_END:
        if (was_in_parts && token.text.p[0] == '-' && token.text.len == 1 && (classes_at(t, here.at) & ALNUM)) {
            t->start = PARTS;
        }
        break;
    case DOMAIN:
    case PORT:
        t->start = t->wants_host ? URL_PATH : START;
        t->wants_host = false;
        break;
    default: break;
    }
    t->at += (uint32_t)token.text.len;
    return token;
}

/* In a script, all up to the next tag is one blank. */
static Status skip_script(TsTokenizer *t, TsChoice *here)
{
    const uint32_t from = MAX(here->at, t->at + 1);
    const char *tag = memchr(t->text.p + from, '<', t->text.len - from);
    *here = (TsChoice){(uint32_t)(tag != NULL ? (size_t)(tag - t->text.p) : t->text.len), BLANK, 0};
    return ctx_work(t->fx->cx, here->at - from);
}

/* What the rules cannot say, done when a state is entered. */
static Status enter(TsTokenizer *t, TsChoice *here)
{
    if (t->in_script && (here->state == BLANK || (here->state == START && t->text.p[here->at] != '<'))) {
        return skip_script(t, here);
    }
    if (here->state == TAG_BODY) {
        note_script(t, (Str){t->text.p + t->at, here->at - t->at});
    }
    return here->state == AT_SIGN ? take_mail_host(t, here) : ST_OK;
}

Status ts_next_token(TsTokenizer *t, TsToken *out)
{
    TsChoice here = {t->at, t->start, 0};
    *out = (TsToken){0};
    t->choices.n = 0;
    while (t->at < t->text.len) {
        TRY(here.rule == 0 ? enter(t, &here) : ST_OK);
        TRY(ctx_work(t->fx->cx, 4));
        const Rule *rule = find_rule(t, &here);
        if (rule != NULL && !(rule->next == HOST_SLASH && t->wants_host)) {
            if (rule->verb == ATTEMPT) {
                TRY(TS_ADD(t->fx, &t->choices, (TsChoice){here.at, here.state, (uint8_t)(here.rule + 1)}));
            }
            here = (TsChoice){here.at + (rule->verb != LOOK), rule->next, 0};
        } else if (STATES[here.state].type != TOKEN_NONE) {
            *out = finish(t, here);
            break;
        } else {
            ASSERT(t->choices.n > 0); /* The last rule of START takes anything. */
            here = t->choices.v[--t->choices.n];
        }
    }
    return ST_OK;
}
