/*
 * parse/hide.c: texts of statements without the passwords in them, for everybody but the session itself.
 *
 * A password is what follows the word PASSWORD as a literal. This works on characters, not on a parse tree, because texts that cannot be
 * parsed are shown and logged too. What it takes for a password by mistake costs a reader of the log a literal.
 *
 * Where a password is to be expected but no literal follows, as in a mistyped ALTER ROLE or a connection string, nobody knows where it ends,
 * and the rest of the text is hidden. Tokens and the passwords of URIs are hidden wherever they stand.
 */
#include <string.h>

#include "auth/token.h"
#include "parse/connection_secrets.h"
#include "parse/hide.h"

static const char WORD[] = "password";
enum { WORD_LEN = sizeof WORD - 1 };

static bool is_letter(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || (c & 0x80) != 0;
}

static bool word_at(Str text, size_t at)
{
    for (size_t i = 0; i < WORD_LEN; i++) {
        if ((text.p[at + i] | 0x20) != WORD[i]) {
            return false;
        }
    }
    return true;
}

/* The next PASSWORD at or behind `from`, as a part of a longer word too; text.len: none. Looks at every eighth character. */
static size_t find_word(Str text, size_t from)
{
    for (size_t i = from + WORD_LEN - 1; i < text.len; i += WORD_LEN) {
        char c = (char)(text.p[i] | 0x20);
        for (size_t k = 0; k < WORD_LEN; k++) {
            if (c == WORD[k] && i >= from + k && i - k + WORD_LEN <= text.len && word_at(text, i - k)) {
                return i - k;
            }
        }
    }
    return text.len;
}

typedef char Bytes __attribute__((vector_size(16)));

/* Every secret has one of these pairs: "sw" or "pw" of a word for passwords, ":/" of a URI, "yJ" of a token. */
static bool lacks_pairs_of_secrets(Str text)
{
    if (text.len <= sizeof(Bytes)) {
        return false;
    }
    const size_t last = text.len - sizeof(Bytes) - 1;
    Bytes found = {0}, first, second;
    for (size_t at = 0; at < last + sizeof(Bytes); at += sizeof(Bytes)) {
        const char *p = text.p + (at < last ? at : last);
        memcpy(&first, p, sizeof first);
        memcpy(&second, p + 1, sizeof second);
        found |= (Bytes)((((first | 0x20) == 's') | ((first | 0x20) == 'p')) & ((second | 0x20) == 'w'));
        found |= (Bytes)(((first == ':') & (second == '/')) | ((first == 'y') & (second == 'J')));
    }
    uint64_t halves[2];
    memcpy(halves, &found, sizeof halves);
    return (halves[0] | halves[1]) == 0;
}

static bool search_for_password(Str text)
{
    return find_word(text, 0) < text.len || text_has_token(text) || sql_may_have_connection_secret(text);
}

bool text_has_password(Str text)
{
    if (lacks_pairs_of_secrets(text)) { /* as most statements do */
        ASSERT_SLOW(!search_for_password(text));
        return false;
    }
    return search_for_password(text);
}

static bool starts_with(Str t, size_t at, const char two[2])
{
    return at + 1 < t.len && t.p[at] == two[0] && t.p[at + 1] == two[1];
}

/* Behind the block comment that begins at `at`. Block comments nest. */
static size_t skip_comment(Str t, size_t at)
{
    size_t depth = 0;
    do {
        int step = starts_with(t, at, "/*") - starts_with(t, at, "*/");
        depth += (size_t)step;
        at += step != 0 ? 2 : 1;
    } while (depth > 0 && at < t.len);
    return at;
}

static size_t skip_blanks(Str t, size_t at)
{
    for (;;) {
        if (at < t.len && strchr(" \t\r\n\f\v", t.p[at]) != NULL) {
            at++;
        } else if (starts_with(t, at, "--")) {
            while (at < t.len && t.p[at] != '\n' && t.p[at] != '\r') {
                at++;
            }
        } else if (starts_with(t, at, "/*")) {
            at = skip_comment(t, at);
        } else {
            return at;
        }
    }
}

/* Behind a quoted text whose quote is at `at`. In doubt it goes to the end of the text. */
static size_t skip_quoted(Str t, size_t at)
{
    char quote = t.p[at++];
    size_t start = at;
    for (; at < t.len; at++) {
        if (t.p[at] == '\\') {
            return t.len; /* whether a quote behind it is the end depends on settings */
        }
        if (t.p[at] == quote) {
            if (at + 1 == t.len || t.p[at + 1] != quote) {
                return at + 1 < t.len && is_letter(t.p[at + 1]) ? t.len : at + 1;
            }
            if (at == start) {
                return t.len; /* ''...: a literal within a literal, whose end nobody knows */
            }
            at++;
        }
    }
    return t.len;
}

/* $tag$...$tag$ */
static size_t skip_dollars(Str t, size_t at)
{
    size_t n = 1;
    while (at + n < t.len && is_letter(t.p[at + n])) {
        n++;
    }
    n++;
    for (size_t i = at + n; i + n <= t.len; i++) {
        if (memcmp(t.p + i, t.p + at, n) == 0) {
            return i + n;
        }
    }
    return t.len;
}

/* Behind the literal that begins at `at`, with its continuations on other lines; `at` itself: there is none. */
static size_t skip_literal(Str t, size_t at)
{
    size_t begin = at;
    if (at < t.len && strchr("eEnNbBxX", t.p[at]) != NULL) {
        begin = at + 1;
    } else if (at + 1 < t.len && (t.p[at] | 0x20) == 'u' && t.p[at + 1] == '&') {
        begin = at + 2;
    }
    if (begin < t.len && t.p[begin] == '$' && begin == at &&
        !(begin + 1 < t.len && t.p[at + 1] >= '0' && t.p[at + 1] <= '9')) {
        return skip_dollars(t, at);
    }
    if (begin >= t.len || (t.p[begin] != '\'' && t.p[begin] != '"')) {
        return at;
    }
    size_t end = skip_quoted(t, begin);
    for (size_t next = skip_blanks(t, end); next < t.len && t.p[next] == '\''; next = skip_blanks(t, end)) {
        end = skip_quoted(t, next);
    }
    return end;
}

/* What the text before a PASSWORD says about it. */
typedef struct Before {
    bool defines;     /* the last word was CREATE or ALTER */
    bool of_accounts; /* the last CREATE or ALTER was not of a relation, where the word would name a column */
    bool sets;        /* the last word was SET */
    bool quoted;      /* an odd number of single quotes */
} Before;

static bool is_among(Str word, const char *const *words)
{
    while (*words != NULL && !str_eq_ascii_nocase(word, str_from(*words))) {
        words++;
    }
    return *words != NULL;
}

static Str word_from(Str t, size_t at)
{
    size_t end = at;
    while (end < t.len && is_letter(t.p[end])) {
        end++;
    }
    return (Str){t.p + at, end - at};
}

static void read_before(Before *b, Str t)
{
    static const char *const verbs[] = {"create", "alter", NULL};
    static const char *const relations[] = {"table", "temp", "temporary", "unlogged", "index",        "unique",
                                            "view",  "or",   "column",    "type",     "materialized", NULL};
    for (size_t at = 0; at < t.len;) {
        Str word = word_from(t, at);
        b->quoted ^= t.p[at] == '\'';
        if (word.len > 0) {
            b->of_accounts = b->defines ? !is_among(word, relations) : b->of_accounts;
            b->defines = is_among(word, verbs);
            b->sets = str_eq_ascii_nocase(word, STR_LIT("set"));
        }
        at += word.len > 0 ? word.len : 1;
    }
}

/* The word ends at `end`, and what stands at `next` is no literal. May a password follow all the same? */
static bool is_in_doubt(const Before *b, Str t, size_t end, size_t next)
{
    if (end == t.len || is_letter(t.p[end])) {
        return false;
    }
    bool assigns = next < t.len && t.p[next] == '=';
    size_t value = assigns ? skip_blanks(t, next + 1) : next;
    bool is_parameter = value + 1 < t.len && t.p[value] == '$' && t.p[value + 1] >= '0' && t.p[value + 1] <= '9';
    if (is_parameter || str_eq_ascii_nocase(word_from(t, value), STR_LIT("null"))) {
        return false;
    }
    return b->of_accounts || (assigns && (b->sets || b->quoted || next == end));
}

size_t hide_passwords(char *text, size_t len)
{
    size_t in = 0, out = 0;
    Before before = {0};
    while (in < len) {
        Str t = {text, len};
        size_t word = find_word(t, in);
        size_t end = word < len ? word + WORD_LEN : len;
        size_t literal = skip_blanks(t, end);
        size_t behind = skip_literal(t, literal);
        read_before(&before, (Str){text + in, end - in - (word < len ? WORD_LEN : 0)});
        if (behind == literal && is_in_doubt(&before, t, end, literal)) {
            literal = end + (text[end] == ' ');
            behind = len;
        } else if (behind == literal) {
            literal = behind = end; /* another use of the word */
        }
        memmove(text + out, text + in, literal - in);
        out += literal - in;
        for (size_t i = 0; i < 3 && i < behind - literal; i++) {
            text[out++] = '*';
        }
        in = behind;
    }
    return hide_tokens(text, hide_connection_secrets(text, out, TEXT_IS_SQL));
}

/* `token` ends with the closing quote of the message. */
static bool may_be_secret(const char *token, Str shown)
{
    size_t len = strlen(token);
    bool has_hidden = memmem(shown.p, shown.len, "*", 1) != NULL;
    return token[0] == '"' || strpbrk(token, "'$") != NULL ||
           (has_hidden && len > 1 && memmem(shown.p, shown.len, token, len - 1) == NULL);
}

void hide_in_error(Error *err, Str shown)
{
    const char *near = err->message != NULL ? strstr(err->message, " at or near \"") : NULL;
    if (near != NULL && may_be_secret(near + 13, shown)) {
        Error told;
        err_clear(&told);
        (void)err_set(&told, err->status, "%.*s", (int)(near - err->message), err->message);
        told.position = err->position;
        err_copy(err, &told);
    }
}
