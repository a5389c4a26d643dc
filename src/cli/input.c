/*
 * cli/input.c: lines in, from a terminal, a file or a pipe; whole statements and commands out.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/shell_state.h"

enum { INCLUDES_MAX = 16, PROMPT_BYTES = 200 };

bool is_typed(const Shell *s)
{
    return s->terminal != NULL && (s->input == NULL || s->input->file == stdin);
}

LineResult read_line(Shell *s, const char *prompt, Str *out)
{
    if (is_typed(s)) {
        return terminal_line(s->terminal, prompt, out);
    }
    if (s->input != NULL) {
        return script_line(s, s->input, out);
    }
    ssize_t n = getline(&s->line, &s->line_bytes, stdin);
    *out = (Str){s->line, n > 0 ? (size_t)n : 0};
    return n > 0 ? LINE_READ : LINE_END;
}

/* "postgres=# ", as psql: what the statement is in, '*' and '!' for a transaction and a failed one, '#' for a superuser. */
static void make_prompt(const Shell *s, char out[PROMPT_BYTES])
{
    char status = s->link->ops->status(s->link);
    const char *transaction = status == 'I' ? "" : status == 'T' ? "*" : "!";
    char underway = is_active(s) ? splitter_prompt(&s->input->splitter) : '@';
    snprintf(out, PROMPT_BYTES, "%s%c%s%c ", s->database, underway, transaction, s->link->superuser ? '#' : '>');
}

static bool is_in_quotes(const Splitter *splitter)
{
    return strchr("'\"$*", splitter_prompt(splitter)) != NULL; /* or in a comment */
}

/* "exit", "quit" and "help" alone on a line, for those who do not know the backslash. */
static bool is_plain_word(Shell *s, Str line)
{
    line = str_trim(line);
    line.len -= line.len > 0 && line.p[line.len - 1] == ';';
    bool ends = str_eq_ascii_nocase(line, STR_LIT("exit")) || str_eq_ascii_nocase(line, STR_LIT("quit"));
    if (!ends && !str_eq_ascii_nocase(line, STR_LIT("help"))) {
        return false;
    }
    if (s->input->splitter.something) {
        printf(ends ? "Use \\q to quit.\n" : "Use \\? for help or press control-C to clear the input buffer.\n");
        return false;
    }
    if (ends) {
        s->quit = true;
    } else {
        printf("Statements of SQL end with a semicolon; \\h names the manual of each.\n"
               "\\? lists the commands of the shell, \\d what the database has, \\q ends the shell.\n");
    }
    return true;
}

/* Scripts that were joined by cat have their byte order marks between statements. */
static Str without_mark(Shell *s, Str line)
{
    size_t bytes;
    bool marked = text_form_of(line, &bytes) == TEXT_UTF8_MARKED && shell_converter(s) == NULL;
    return marked ? (Str){line.p + bytes, line.len - bytes} : line;
}

static void run_line(Shell *s, Str line)
{
    Splitter *splitter = &s->input->splitter;
    Str text;
    SplitResult r;
    if (!splitter->something && splitter_prompt(splitter) == '=') {
        splitter_clear(splitter); /* an error's line number counts from the statement's first */
        line = without_mark(s, line);
    }
    const Str bare = {line.p, line.len - (line.len > 0 && line.p[line.len - 1] == '\n')};
    if (!is_typed(s) && (bare.len > 0 || is_in_quotes(splitter))) {
        echo_text(s, ECHO_ALL, bare);
    }
    if (bare.len == 0 && s->as_psql && !is_in_quotes(splitter)) {
        return; /* psql does not send empty lines */
    }
    splitter_add(splitter, line);
    while (!s->quit && !s->stopped && (r = splitter_next(splitter, &text)) != SPLIT_MORE) {
        if (r == SPLIT_STATEMENT && is_active(s)) {
            strbuf_reset(&s->last);
            strbuf_append(&s->last, text.p, text.len);
            run_text(s, text, NULL);
        } else if (r == SPLIT_COMMAND) {
            run_command(s, text);
        }
    }
}

/* A statement with its commands is one entry of the history. */
static void remember_typed(Shell *s)
{
    if (!s->input->splitter.something) {
        terminal_remember(s->terminal, strbuf_str(&s->typed));
        strbuf_reset(&s->typed);
    }
}

static void take_typed(Shell *s, LineResult r, Str line)
{
    s->stopped = false;
    if (r == LINE_ABANDONED) {
        s->input->n_conditions -= s->input->n_conditions > 0 && !s->input->splitter.something;
        splitter_clear(&s->input->splitter);
        strbuf_reset(&s->typed);
        return;
    }
    strbuf_append(&s->typed, line.p, line.len);
    if (is_in_quotes(&s->input->splitter) || !is_plain_word(s, line)) {
        run_line(s, line);
    }
    if (s->stopped) {
        splitter_clear(&s->input->splitter);
        terminal_discard(s->terminal);
    }
    remember_typed(s);
}

void read_input(Shell *s, FILE *f, const char *name)
{
    Input input = {.file = f, .name = name, .before = s->input};
    char prompt[PROMPT_BYTES];
    Str line;
    LineResult r;
    splitter_init(&input.splitter, &s->budget);
    strbuf_init(&input.raw, &s->budget);
    strbuf_init(&input.text, &s->budget);
    input.splitter.variables = &s->variables;
    s->input = &input;
    bool typed = is_typed(s);
    while (!s->quit && (typed || !s->stopped)) {
        make_prompt(s, prompt);
        if ((r = read_line(s, prompt, &line)) == LINE_END) {
            break;
        }
        if (typed) {
            take_typed(s, r, line);
        } else {
            run_line(s, line);
        }
    }
    /* A file's last statement needs no semicolon. Who types has not said that it is whole. */
    if (input.n_conditions > 0 && !s->quit && !s->stopped) {
        say_wrong(s, "reached EOF without finding closing \\endif(s)");
    } else if (input.splitter.something && !s->quit && !s->stopped && !typed) {
        run_text(s, splitter_rest(&input.splitter), NULL);
    }
    splitter_done(&input.splitter);
    strbuf_done(&input.raw);
    strbuf_done(&input.text);
    s->input = input.before;
}

bool read_file(Shell *s, const char *path)
{
    unsigned depth = 0;
    for (const Input *i = s->input; i != NULL; i = i->before) {
        depth++;
    }
    FILE *f = depth < INCLUDES_MAX ? open_named(path, "re") : NULL;
    if (f == NULL) {
        say_wrong(s, "%s: %s", path, depth < INCLUDES_MAX ? strerror(errno) : "included too deeply");
        return false;
    }
    read_input(s, f, path);
    fclose(f);
    return true;
}
