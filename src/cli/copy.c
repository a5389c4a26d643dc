/*
 * cli/copy.c: \copy: the COPY statement with a file that the shell reads or writes, not the server.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/shell_state.h"

/* A token of the line, with its quotes or parentheses; "" at the end. */
static Str token(Str *io)
{
    Str s = str_trim(*io);
    size_t n = 0;
    if (s.len > 0 && (s.p[0] == '\'' || s.p[0] == '"' || s.p[0] == '(')) {
        char quote = s.p[0] == '(' ? '\0' : s.p[0];
        unsigned depth = quote == '\0';
        for (n = 1; n < s.len && (depth > 0 || quote != '\0'); n++) {
            char c = s.p[n];
            if (quote != '\0') {
                quote = c == quote ? '\0' : quote;
            } else if (c == '\'' || c == '"') {
                quote = c;
            } else {
                depth += (unsigned)(c == '(') - (unsigned)(c == ')');
            }
        }
    } else {
        while (n < s.len && !ascii_space(s.p[n]) && s.p[n] != '(') {
            n++;
        }
    }
    *io = (Str){s.p + n, s.len - n};
    return (Str){s.p, n};
}

static bool is(Str s, const char *word)
{
    return str_eq_ascii_nocase(s, str_from(word));
}

/* 'it''s' -> it's; without quotes as it stands. */
static char *unquoted(Str s)
{
    char *out = malloc(s.len + 1);
    size_t n = 0;
    bool quoted = s.len > 1 && s.p[0] == '\'';
    for (size_t i = quoted; out != NULL && i < s.len - quoted; i++) {
        out[n++] = s.p[i];
        i += quoted && s.p[i] == '\'';
    }
    if (out != NULL) {
        out[n] = '\0';
    }
    return out;
}

typedef struct Copy {
    Str what; /* table and columns, or a query */
    bool from, program;
    Str file;
    Str options;
} Copy;

static bool parse(Str line, Copy *out)
{
    Str t, rest = line;
    do {
        t = token(&rest);
        out->from = is(t, "from");
    } while (t.len > 0 && !out->from && !is(t, "to"));
    out->what = (Str){line.p, (size_t)(t.p - line.p)};
    out->file = token(&rest);
    out->program = is(out->file, "program");
    if (out->program) {
        out->file = token(&rest);
    }
    out->options = rest;
    return t.len > 0 && str_trim(out->what).len > 0 && out->file.len > 0;
}

static void run_copy(Shell *s, const Copy *c)
{
    StrBuf sql;
    strbuf_init(&sql, &s->budget);
    strbuf_printf(&sql, "COPY %.*s %s %.*s", (int)c->what.len, c->what.p, c->from ? "FROM STDIN" : "TO STDOUT",
                  (int)c->options.len, c->options.p);
    run_text(s, strbuf_str(&sql), NULL);
    strbuf_done(&sql);
}

static void copy_program(Shell *s, const Copy *c, const char *command)
{
    Child child;
    if (!child_start(&child, command, c->from ? CHILD_READ : CHILD_WRITE)) {
        say_wrong(s, "%s: %s", command, strerror(errno));
        return;
    }
    s->copy = child.stream;
    run_copy(s, c);
    s->copy = NULL;
    int status = child_end(&child);
    if (status != 0) {
        say_wrong(s, "%s: ended with status %d", command, status);
    }
}

static void copy_file(Shell *s, const Copy *c, const char *path)
{
    s->copy = open_named(path, c->from ? "re" : "we");
    if (s->copy == NULL) {
        say_wrong(s, "%s: %s", path, strerror(errno));
        return;
    }
    run_copy(s, c);
    bool told = !c->from && !output_arrived(s, s->copy);
    if (fclose(s->copy) != 0 && !told) {
        say_wrong(s, "%s: %s", path, strerror(errno));
    }
    s->copy = NULL;
}

void copy_command(Shell *s, const char *line)
{
    Copy c;
    Str text = str_trim(str_from(line));
    text.len -= text.len > 0 && text.p[text.len - 1] == ';';
    if (!parse(text, &c)) {
        say_wrong(s, "\\copy: expected TABLE or (QUERY), from or to, a file");
        return;
    }
    char *name = unquoted(c.file);
    if (name == NULL) {
        say_wrong(s, "out of memory");
    } else if (c.program) {
        copy_program(s, &c, name);
    } else if (is(c.file, "stdin") || is(c.file, "stdout") || is(c.file, "pstdin") || is(c.file, "pstdout")) {
        run_copy(s, &c);
    } else {
        copy_file(s, &c, name);
    }
    free(name);
}
