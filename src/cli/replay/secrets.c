/*
 * cli/replay/secrets.c: takes the passwords of roles and connections out of SQL.
 *
 * A role's PASSWORD clause is removed whole. With another value in its place, a replay would give the role a password
 * that everybody knows, or lock itself out.
 */
#include "cli/replay/recording.h"
#include "parse/connection_secrets.h"
#include "parse/scan.h"

enum { BODY_DEPTH_MAX = 4 };

/* What follows the word, in any case; p is NULL if the text lacks it. */
static Str behind(Str text, const char *word)
{
    const size_t len = strlen(word);
    for (size_t i = 0; i + len <= text.len; i++) {
        if ((text.p[i] | 0x20) == word[0] && str_eq_ascii_nocase((Str){text.p + i, len}, (Str){word, len})) {
            return str_after(text, i + len);
        }
    }
    return (Str){NULL, 0};
}

static bool is_string(ScanToken t)
{
    return t.kind == SCAN_STRING || t.kind == SCAN_PREFIXED_STRING || t.kind == SCAN_DOLLAR_STRING ||
           t.kind == SCAN_ERROR;
}

/* Returns whether a word follows `before` in the middle of a sentence, where no command can begin. */
static bool continues_prose(Str before)
{
    size_t end = before.len;
    while (end > 0 && before.p[end - 1] == ' ') {
        end--;
    }
    size_t begin = end;
    while (begin > 0 && (before.p[begin - 1] | 0x20) >= 'a' && (before.p[begin - 1] | 0x20) <= 'z') {
        begin--;
    }
    const bool is_escape = begin > 0 && before.p[begin - 1] == '\\'; /* such as \n before an indented line */
    return end < before.len && begin < end && !is_escape &&
           !is_word_in((Str){before.p + begin, end - begin}, "begin then else loop as do atomic");
}

static bool mentions_role_command(Str text)
{
    static const char *const verbs[] = {"alter", "create"};
    for (unsigned i = 0; i < ARRAY_LEN(verbs); i++) {
        for (Str rest = text; (rest = behind(rest, verbs[i])).p != NULL;) {
            Str next = str_trim(rest);
            const Str before = {text.p, (size_t)(rest.p - text.p) - strlen(verbs[i])};
            if (next.p != rest.p && is_word_in(message_bytes(&next, 4), "role user grou") && !continues_prose(before)) {
                return true;
            }
        }
    }
    return false;
}

static Str dollar_body(Str quoted)
{
    const size_t tag = (size_t)((const char *)memchr(quoted.p + 1, '$', quoted.len - 1) - quoted.p) + 1;
    return (Str){quoted.p + tag, quoted.len - 2 * tag};
}

/* Data that merely speaks of creating a user is no such command: the word PASSWORD is in a string too. */
static bool has_password_in_string(Str sql)
{
    Scanner s = scan_begin(sql.p, sql.len);
    for (ScanToken t = scan_next(&s); t.kind != SCAN_END; t = scan_next(&s)) {
        if (is_string(t) && behind((Str){sql.p + t.begin, t.len}, "password").p != NULL) {
            return true;
        }
    }
    return false;
}

/* Does it put such a command together from strings? Then any of its values can be the password. */
static bool builds_role_command(Str sql, unsigned depth)
{
    Scanner s = scan_begin(sql.p, sql.len);
    Str last = {"", 0};
    for (ScanToken t = scan_next(&s); t.kind != SCAN_END; t = scan_next(&s)) {
        const Str text = {sql.p + t.begin, t.len};
        const bool is_body =
            t.kind == SCAN_DOLLAR_STRING && depth < BODY_DEPTH_MAX && is_word_in(last, "do as plpgsql");
        if (is_body ? builds_role_command(dollar_body(text), depth + 1) : is_string(t) && mentions_role_command(text)) {
            return true;
        }
        last = text;
    }
    return false;
}

/* `first` is the statement's first word, and `last` holds the two tokens before this one. */
static bool is_password(ScanToken t, Str first, const Str last[2])
{
    if (is_word_in(last[0], "password \"password\" sslpassword")) {
        return is_string(t);
    }
    return is_word_in(first, "set alter") && is_string(t) && is_word_in(last[0], "= to") &&
           behind(last[1], "password").p != NULL;
}

/*
 * Appends `sql` without its comments and passwords, also within the bodies of routines. With `empties_strings` every
 * string literal becomes ''.
 */
static void put_scrubbed(Str sql, bool empties_strings, unsigned depth, StrBuf *out)
{
    Scanner s = scan_begin(sql.p, sql.len);
    Str first = {"", 0}, last[2] = {first, first};
    size_t copied = 0;
    bool defines_role = false;
    for (ScanToken t = scan_next_raw(&s); t.kind != SCAN_END; t = scan_next_raw(&s)) {
        const Str text = {sql.p + t.begin, t.len};
        strbuf_append(out, sql.p + copied, t.begin - copied);
        copied = s.pos;
        if (t.kind == SCAN_COMMENT) {
            strbuf_putc(out, ' ');
            continue;
        }
        if (defines_role && is_word_in(text, "password encrypted")) {
            if (is_word_in(text, "password")) { /* A mistyped password can be several tokens. */
                while (scan_next(&s).kind != SCAN_END &&
                       (sql.p[s.pos - 1] == '=' ||
                        (s.pos < sql.len && sql.p[s.pos] != ';' && !ascii_space(sql.p[s.pos])))) {
                }
                copied = s.pos;
            }
        } else if (t.kind == SCAN_DOLLAR_STRING && depth < BODY_DEPTH_MAX && is_word_in(last[0], "do as plpgsql")) {
            const Str body = dollar_body(text);
            strbuf_append(out, text.p, (size_t)(body.p - text.p));
            put_scrubbed(body, empties_strings, depth + 1, out);
            strbuf_append(out, text.p, (size_t)(body.p - text.p));
        } else if (is_password(t, first, last) || (empties_strings && is_string(t))) {
            strbuf_puts(out, "''");
        } else {
            strbuf_append(out, text.p, text.len);
        }
        defines_role = is_word_in(last[0], "create alter") ? is_word_in(text, "role user group")
                                                           : defines_role && !is_word_in(text, "; ( set");
        if (first.len == 0 || is_word_in(last[0], ";")) {
            first = text;
        }
        last[1] = last[0];
        last[0] = text;
    }
}

Secrets put_without_passwords(Str sql, StrBuf *out)
{
    const size_t begin = out->len;
    const bool has_word = behind(sql, "password").p != NULL;
    const bool sets_password = has_word && mentions_role_command(sql);
    const bool empties_strings = sets_password && has_password_in_string(sql) && builds_role_command(sql, 0);
    if (has_word) {
        put_scrubbed(sql, empties_strings, 0, out);
    } else {
        strbuf_append(out, sql.p, sql.len);
    }
    if (out->len > begin) {
        out->len = begin + hide_connection_secrets(out->p + begin, out->len - begin, TEXT_IS_SQL_TO_RUN);
    }
    return (Secrets){sets_password || behind(sql, "dblink").p != NULL, empties_strings};
}
