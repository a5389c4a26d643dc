/*
 * cli/arguments.c: what stands behind a command of the shell, as psql reads it: words; 'quoted', with \n and the like; `command`, which stands for
 * what it writes; :variable.
 */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/shell_state.h"

typedef enum Kind {
    KIND_TEXT,    /* double quotes are part of it */
    KIND_PATTERN, /* the same, and a semicolon at the end is not */
    KIND_NAME     /* an identifier: in lower case but in double quotes, which go */
} Kind;

/* Behind a backslash in single quotes. */
static const char *take_escape(const char *p, StrBuf *out)
{
    static const char letters[] = "ntbrf", meant[] = "\n\t\b\r\f";
    const char *letter = *p != '\0' ? strchr(letters, *p) : NULL;
    char digits[4] = "";
    if (letter != NULL) {
        strbuf_putc(out, meant[letter - letters]);
        return p + 1;
    }
    bool hex = *p == 'x' && isxdigit((unsigned char)p[1]);
    if (!hex && (*p < '0' || *p > '7')) {
        strbuf_putc(out, *p);
        return p + (*p != '\0');
    }
    size_t n = 0;
    p += hex;
    while (n < (hex ? 2 : 3) && (hex ? isxdigit((unsigned char)*p) != 0 : *p >= '0' && *p <= '7')) {
        digits[n++] = *p++;
    }
    strbuf_putc(out, (char)strtol(digits, NULL, hex ? 16 : 8));
    return p;
}

static const char *take_char(Encoding encoding, const char *p, StrBuf *out)
{
    size_t bytes = step_bytes(encoding, (Str){p, strnlen(p, 4)});
    strbuf_append(out, p, bytes);
    return p + bytes;
}

static const char *take_quoted(Encoding encoding, const char *p, StrBuf *out)
{
    while (*p != '\0' && (*p != '\'' || p[1] == '\'')) {
        if (*p == '\\') {
            p = take_escape(p + 1, out);
        } else {
            p = take_char(encoding, p + (*p == '\''), out);
        }
    }
    return p + (*p != '\0');
}

static const char *take_identifier(const char *p, Kind kind, StrBuf *out)
{
    if (kind != KIND_NAME) {
        strbuf_putc(out, '"');
    }
    while (*p != '\0' && (*p != '"' || p[1] == '"')) {
        if (*p == '"') {
            strbuf_puts(out, kind == KIND_NAME ? "" : "\"");
            p++;
        }
        strbuf_putc(out, *p++);
    }
    if (kind != KIND_NAME) {
        strbuf_putc(out, '"');
    }
    return p + (*p != '\0');
}

/* What a command of the system writes, without the line end behind it. */
static void append_output(Shell *s, const char *command, StrBuf *out)
{
    Child child;
    char part[4096];
    size_t n;
    if (!child_start(&child, command, CHILD_READ)) {
        say_wrong(s, "%s: %s", command, strerror(errno));
        return;
    }
    while ((n = fread(part, 1, sizeof part, child.stream)) > 0) {
        strbuf_append(out, part, n);
    }
    if (out->len > 0 && out->p[out->len - 1] == '\n') {
        out->p[--out->len] = '\0';
    }
    if (child_end(&child) != 0) {
        say_wrong(s, "%s: failed", command);
    }
}

static const char *take_command(Args *a, const char *p, StrBuf *out)
{
    const char *end = strchrnul(p, '`');
    char *command = arena_strndup(a->arena, p, (size_t)(end - p));
    if (command != NULL) {
        append_output(a->s, command, out);
    }
    return end + (*end != '\0');
}

static const char *take_part(Args *a, const char *p, Kind kind, StrBuf *out)
{
    switch (*p) {
    case '\'': return take_quoted(a->s->variables.encoding, p + 1, out);
    case '"': return take_identifier(p + 1, kind, out);
    case '`': return take_command(a, p + 1, out);
    case ':': {
        size_t n = variable_read(&a->s->variables, str_from(p), out);
        if (n > 0) {
            return p + n;
        }
        break;
    }
    default: break;
    }
    if ((*p & 0x80) != 0) {
        return take_char(a->s->variables.encoding, p, out);
    }
    strbuf_putc(out, kind == KIND_NAME ? (char)tolower((unsigned char)*p) : *p);
    return p + 1;
}

static char *take_word(Args *a, Kind kind)
{
    StrBuf out;
    const char *p = a->at;
    while (ascii_space(*p)) {
        p++;
    }
    if (*p == '\0') {
        a->at = p;
        return NULL;
    }
    strbuf_init(&out, &a->s->budget);
    while (*p != '\0' && !ascii_space(*p)) {
        p = take_part(a, p, kind, &out);
    }
    a->at = p;
    while (kind != KIND_TEXT && out.len > 0 && out.p[out.len - 1] == ';') {
        out.len--;
    }
    char *word = out.failed ? NULL : arena_strndup(a->arena, out.p, out.len);
    strbuf_done(&out);
    return word;
}

char *next_arg(Args *a)
{
    return take_word(a, KIND_TEXT);
}

char *next_raw(Args *a)
{
    return take_word(a, KIND_PATTERN);
}

char *next_name(Args *a)
{
    return take_word(a, KIND_NAME);
}

char *rest_of(Args *a)
{
    Str rest = str_trim(str_from(a->at));
    a->at += strlen(a->at);
    return rest.len > 0 ? arena_strndup(a->arena, rest.p, rest.len) : NULL;
}
