/*
 * cli/run.c: runs statements over the link and shows what comes back: rows, tags, errors with their place, the time.
 */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/error_context.h"
#include "cli/cli_int.h"
#include "cli/shell_state.h"
#include "parse/catalog_path.h"
#include "parse/scan.h"
#include "os/signal.h"

enum { ERROR_LINE_COLUMNS = 120, CLOCK_AFTER_US = 3000000, COPY_BYTES = 64 * 1024 };

typedef struct Run {
    Shell *s;
    const Fate *fate;
    Format format;
    Table *table;
    FILE *out;
    bool failed;
    bool copied_out;      /* by the statement that runs */
    unsigned copies_read; /* blocks of COPY data that have been read from the input, to their end */
} Run;

void say_wrong(Shell *s, const char *fmt, ...)
{
    va_list ap;
    fflush(stdout);
    if (s->input != NULL && s->input->name != NULL) {
        fprintf(stderr, "%s:%zu: ", s->input->name, s->input->line);
    }
    va_start(ap, fmt);
    vfprintf(stderr, fmt, ap);
    va_end(ap);
    putc('\n', stderr);
    s->failed = true;
}

static void set_variable(Shell *s, const char *name, Str value)
{
    if (!variables_set(&s->variables, str_from(name), value)) {
        say_wrong(s, "out of memory");
    }
}

/* ---- the clock of long statements ---- */

static void clock_begin(Shell *s)
{
    if (s->terminal != NULL && isatty(STDERR_FILENO)) {
        mutex_lock(&s->screen);
        s->begin_us = os_monotonic_us();
        mutex_unlock(&s->screen);
        os_signal_raise(); /* from now on its thread looks each second */
    }
}

void clock_tick(Shell *s)
{
    mutex_lock(&s->screen);
    int64_t us = s->begin_us > 0 ? os_monotonic_us() - s->begin_us : 0;
    if (us >= CLOCK_AFTER_US) {
        fprintf(stderr, "\r%lld s, %zu rows; Ctrl-C cancels ", (long long)(us / 1000000), atomic_load(&s->rows));
        s->clock_shown = true;
    }
    mutex_unlock(&s->screen);
}

/* Before anything else is written. */
static void clock_end(Shell *s)
{
    if (s->begin_us > 0) {
        mutex_lock(&s->screen);
        if (s->clock_shown) {
            fputs("\r\033[K", stderr);
        }
        s->begin_us = 0;
        s->clock_shown = false;
        mutex_unlock(&s->screen);
    }
}

/* ---- errors ---- */

/* The line with the error and a caret under the place, as psql. `position` counts characters from 1. */
static void print_place(FILE *out, Str text, int32_t position)
{
    size_t at = utf8_prefix_bytes(text.p, text.len, (size_t)position - 1);
    size_t begin = at, end = at;
    unsigned number = 1;
    while (begin > 0 && text.p[begin - 1] != '\n') {
        begin--;
    }
    while (end < text.len && text.p[end] != '\n') {
        end++;
    }
    for (size_t i = 0; i < begin; i++) {
        number += text.p[i] == '\n';
    }
    bool cut = at - begin > ERROR_LINE_COLUMNS / 2;
    if (cut) {
        begin = at - utf8_clip(text.p + begin, at - begin, ERROR_LINE_COLUMNS / 2);
        while (begin < at && (text.p[begin] & 0xc0) == 0x80) {
            begin++;
        }
    }
    size_t shown = utf8_clip(text.p + begin, end - begin, ERROR_LINE_COLUMNS);
    int head = fprintf(out, "LINE %u: %s", number, cut ? "..." : "");
    fprintf(out, "%.*s%s\n", (int)shown, text.p + begin, begin + shown < end ? "..." : "");
    fprintf(out, "%*s^\n", head + (int)screen_width((Str){text.p + begin, at - begin}), "");
}

/* A position beyond the text is one in a statement that the shell has not seen. */
static bool is_within(Shell *s, Str text, int32_t position)
{
    size_t chars = shell_converter(s) == NULL ? utf8_length(text.p, text.len) : 0;
    for (size_t at = 0; shell_converter(s) != NULL && at < text.len; chars++) {
        at += encoding_char_bytes(s->link->encoding, (Str){text.p + at, text.len - at});
    }
    return position > 0 && (size_t)position <= chars + 1;
}

static void show_place(Shell *s, Str text, int32_t position)
{
    EncodedOutput output;
    if (shell_converter(s) == NULL) {
        print_place(stderr, text, position);
    } else if (encoded_output_begin(s, &output)) {
        Arena arena;
        arena_init(&arena, &s->budget, 1024);
        print_place(output.utf8, shell_decoded(s, &arena, text), position);
        arena_done(&arena);
        encoded_output_end(s, &output, stderr);
    }
}

static void note_error(Run *r, const Error *e)
{
    set_variable(r->s, "ERROR", STR_LIT("true"));
    set_variable(r->s, "SQLSTATE", str_from(e->sqlstate));
    set_variable(r->s, "ROW_COUNT", STR_LIT("0"));
    set_variable(r->s, "LAST_ERROR_SQLSTATE", str_from(e->sqlstate));
    set_variable(r->s, "LAST_ERROR_MESSAGE", str_from(e->message != NULL ? e->message : ""));
    r->failed = true;
}

typedef enum Verbosity { VERBOSITY_DEFAULT, VERBOSITY_VERBOSE, VERBOSITY_TERSE, VERBOSITY_SQLSTATE } Verbosity;

int verbosity_of(const char *name)
{
    static const char *const names[] = {"default", "verbose", "terse", "sqlstate"};
    for (int i = 0; i < (int)ARRAY_LEN(names); i++) {
        if (strcasecmp(names[i], name) == 0) {
            return i;
        }
    }
    return -1;
}

static Verbosity verbosity(const Shell *s)
{
    const char *value = variables_get(&s->variables, STR_LIT("VERBOSITY"));
    int v = value != NULL ? verbosity_of(value) : -1;
    return v >= 0 ? (Verbosity)v : VERBOSITY_DEFAULT;
}

/* As PostgreSQL's clients show it; only the place in its source is not known here. */
static void print_problem(Shell *s, const char *severity, const Error *e, Str text, Verbosity v)
{
    const char *message = e->message != NULL ? e->message : "";
    bool has_place = is_within(s, text, e->position);
    if (v == VERBOSITY_SQLSTATE && e->sqlstate[0] != '\0') {
        fprintf(stderr, "%s:  %s\n", severity, e->sqlstate);
        return;
    }
    fprintf(stderr, "%s:  %s%s%s", severity, v == VERBOSITY_VERBOSE ? e->sqlstate : "",
            v == VERBOSITY_VERBOSE ? ": " : "", message);
    if (v == VERBOSITY_TERSE || v == VERBOSITY_SQLSTATE) {
        fprintf(stderr, has_place ? " at character %d\n" : "\n", e->position);
        return;
    }
    putc('\n', stderr);
    if (has_place) {
        show_place(s, text, e->position);
    }
    ErrorContext room;
    const char *const more[][2] = {{"DETAIL", e->detail}, {"HINT", e->hint}, {"CONTEXT", err_context_with_query(e, &room)}};
    for (unsigned i = 0; i < ARRAY_LEN(more); i++) {
        if (more[i][1] != NULL) {
            fprintf(stderr, "%s:  %s\n", more[i][0], more[i][1]);
        }
    }
}

void tell_last_error(Shell *s)
{
    if (s->last_error.status == ST_OK) {
        printf("There is no previous error.\n");
    } else {
        print_problem(s, "ERROR", &s->last_error, strbuf_str(&s->last_wrong), VERBOSITY_VERBOSE);
    }
}

static void keep_error(Shell *s, const Error *e)
{
    err_copy(&s->last_error, e);
    strbuf_reset(&s->last_wrong);
    strbuf_append(&s->last_wrong, s->running.p, s->running.len);
}

static void on_problem(void *arg, const char *severity, const Error *e)
{
    Run *r = arg;
    Shell *s = r->s;
    bool is_error = strcmp(severity, "ERROR") == 0 || strcmp(severity, "FATAL") == 0 || strcmp(severity, "PANIC") == 0;
    clock_end(s);
    if (is_error && r->fate->error != NULL && r->fate->error->status == ST_OK) {
        err_copy(r->fate->error, e);
    }
    if (r->fate->silent || (is_error && r->fate->error != NULL)) {
        r->failed |= is_error;
        return;
    }
    fflush(r->out);
    if (s->input != NULL && s->input->name != NULL) {
        fprintf(stderr, "%s:%zu: ", s->input->name, s->input->line);
    }
    print_problem(s, severity, e, s->running, verbosity(s));
    if (is_error) {
        keep_error(s, e);
        note_error(r, e);
    }
}

/* ---- where results go ---- */

FILE *open_named(const char *name, const char *mode)
{
    const char *home = strncmp(name, "~/", 2) == 0 ? getenv("HOME") : NULL;
    char path[PATH_MAX];
    if (home != NULL && (size_t)snprintf(path, sizeof path, "%s%s", home, name + 1) >= sizeof path) {
        errno = ENAMETOOLONG;
        return NULL;
    }
    return fopen(home != NULL ? path : name, mode);
}

bool output_arrived(Shell *s, FILE *out)
{
    errno = 0;
    if (fflush(out) == 0 && !ferror(out)) {
        return true;
    }
    say_wrong(s, "could not write the result: %s", strerror(errno != 0 ? errno : EIO));
    clearerr(out);
    return false;
}

bool target_open(Shell *s, Target *t, const char *name)
{
    *t = (Target){.out = stdout};
    if (name == NULL) {
        return true;
    }
    if (name[0] == '|') {
        if (!child_start(&t->child, name + 1, CHILD_WRITE)) {
            say_wrong(s, "%s: %s", name + 1, strerror(errno));
            return false;
        }
        t->out = t->child.stream;
    } else if ((t->out = open_named(name, "we")) == NULL) {
        say_wrong(s, "%s: %s", name, strerror(errno));
        t->out = stdout;
        return false;
    }
    return true;
}

void target_close(Target *t)
{
    if (t->child.pid != 0) {
        child_end(&t->child);
    } else if (t->out != stdout && t->out != NULL) {
        fclose(t->out);
    }
    *t = (Target){.out = stdout};
}

static bool may_page(const Shell *s, FILE *out)
{
    return s->terminal != NULL && s->pager != SWITCH_OFF && out == stdout && isatty(STDOUT_FILENO);
}

static const char *pager_command(void)
{
    static const char *const names[] = {"PSQL_PAGER", "PAGER"};
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        const char *value = getenv(names[i]);
        if (value != NULL && value[strspn(value, " \t")] != '\0') {
            return value;
        }
    }
    return "more";
}

static void show_on(Shell *s, Table *t, const Format *format, FILE *out)
{
    struct winsize screen = {0};
    Format f = *format;
    Child pager;
    if (t->title.len == 0 && s->title != NULL) {
        t->title = str_from(s->title);
    }
    bool sized = isatty(STDOUT_FILENO) && ioctl(STDOUT_FILENO, TIOCGWINSZ, &screen) == 0;
    f.screen_columns = sized ? screen.ws_col : 0;
    size_t lines = t->n_lines + t->notes.len / 40 + 4;
    if (f.expanded == SWITCH_ON) {
        lines += t->n_rows * t->n_columns;
    }
    bool long_one = s->pager == SWITCH_AUTO || (screen.ws_row > 0 && lines > screen.ws_row);
    if (t->stream == NULL && long_one && may_page(s, out) && child_start(&pager, pager_command(), CHILD_WRITE)) {
        shell_print_table(s, t, &f, pager.stream);
        child_end(&pager);
    } else {
        shell_print_table(s, t, &f, out);
    }
}

void show_table(Shell *s, Table *t, const Format *f)
{
    show_on(s, t, f, s->target.out);
}

/* ---- results ---- */

static void on_columns(void *arg, const ShellColumn *columns, uint32_t n)
{
    Run *r = arg;
    r->table->encoded = shell_converter(r->s) != NULL;
    table_begin(r->table, columns, n);
    bool kept = r->fate->keep != NULL || r->fate->prefix != NULL || r->fate->execute;
    if (!kept && table_can_stream(&r->format) && !may_page(r->s, r->out) && shell_converter(r->s) == NULL) {
        clock_end(r->s);
        table_stream(r->table, &r->format, r->out);
    }
}

static void on_row(void *arg, const Str *values, uint32_t n)
{
    Run *r = arg;
    (void)n;
    table_row(r->table, values);
    atomic_store_explicit(&r->s->rows, r->table->n_rows, memory_order_relaxed); /* to be shown, no more */
}

static void make_variables(Run *r)
{
    Shell *s = r->s;
    const Table *t = r->table;
    StrBuf name;
    if (t->n_rows != 1) {
        say_wrong(s, t->n_rows == 0 ? "no rows returned for \\gset" : "more than one row returned for \\gset");
        r->failed = true;
        return;
    }
    strbuf_init(&name, &s->budget);
    for (uint32_t i = 0; i < t->n_columns; i++) {
        Str value = table_value(t, 0, i);
        strbuf_reset(&name);
        strbuf_puts(&name, r->fate->prefix);
        strbuf_append(&name, t->columns[i].name.p, t->columns[i].name.len);
        if (!variable_name_valid(strbuf_str(&name))) {
            say_wrong(s, "invalid variable name: \"%s\"", name.p);
        } else if (value.p == NULL) {
            variables_unset(&s->variables, strbuf_str(&name));
        } else {
            set_variable(s, name.p, value);
        }
    }
    strbuf_done(&name);
}

static bool starts(const char *tag, const char *word)
{
    return strncmp(tag, word, strlen(word)) == 0;
}

static void on_done(void *arg, const char *tag)
{
    Run *r = arg;
    const Fate *fate = r->fate;
    clock_end(r->s);
    const char *count = strrchr(tag, ' ');
    bool counted = count != NULL && ascii_digit(count[1]);
    if (fate->keep != NULL) {
        return;
    }
    r->s->moved_savepoints = starts(tag, "SAVEPOINT") || starts(tag, "RELEASE") || starts(tag, "ROLLBACK");
    set_variable(r->s, "ROW_COUNT", str_from(counted ? count + 1 : "0"));
    if (r->table->columns != NULL) {
        if (fate->prefix != NULL) {
            make_variables(r);
        } else if (!fate->execute) {
            show_on(r->s, r->table, &r->format, r->out);
            r->table->columns = NULL;
        }
        if (!starts(tag, "INSERT") && !starts(tag, "UPDATE") && !starts(tag, "DELETE") && !starts(tag, "MERGE")) {
            return;
        }
    }
    if (tag[0] != '\0' && !r->copied_out && !r->s->quiet) {
        fprintf(r->out, "%s\n", tag);
    }
    r->copied_out = false;
}

static void on_copy_out(void *arg, Str bytes)
{
    Run *r = arg;
    clock_end(r->s);
    r->copied_out = r->s->copy == NULL; /* no tag behind the data, as psql */
    fwrite(bytes.p, 1, bytes.len, r->s->copy != NULL ? r->s->copy : r->out);
}

/* Data stand in the input behind the statement, up to a line with \. or the end; those of \copy in a file of their own. */
static LineResult on_copy_in(void *arg, Str *out)
{
    const Fate *fate = ((Run *)arg)->fate;
    Shell *s = ((Run *)arg)->s;
    clock_end(s);
    if (fate->copy_in != NULL) {
        return fate->copy_in(fate->copy_arg, out);
    }
    if (s->copy != NULL) {
        if (s->line_bytes < COPY_BYTES) {
            char *more = realloc(s->line, COPY_BYTES);
            s->line = more != NULL ? more : s->line;
            s->line_bytes = more != NULL ? COPY_BYTES : s->line_bytes;
        }
        size_t n = fread(s->line, 1, s->line_bytes, s->copy);
        *out = (Str){s->line, n};
        bool broken = n == 0 && (ferror(s->copy) || atomic_load(&s->cancelled));
        return n > 0 ? LINE_READ : broken ? LINE_ABANDONED : LINE_END;
    }
    LineResult r = read_line(s, ">> ", out);
    bool end = r == LINE_READ && str_eq(str_trim(*out), STR_LIT("\\."));
    ((Run *)arg)->copies_read += end || r != LINE_READ;
    return end ? LINE_END : r;
}

static bool is_word(Str text, ScanToken token, const char *word)
{
    return token.kind == SCAN_IDENT && str_eq_ascii_nocase((Str){text.p + token.begin, token.len}, str_from(word));
}

/* Returns how many statements of the text are a COPY FROM STDIN. The grammar also takes FROM STDOUT for that. */
static unsigned count_copies_in(Str text)
{
    Scanner scanner = scan_begin(text.p, text.len);
    unsigned n = 0;
    int depth = 0;
    bool is_first = true, is_copy = false, follows_from = false;
    for (ScanToken t = scan_next(&scanner); t.kind != SCAN_END && t.kind != SCAN_ERROR; t = scan_next(&scanner)) {
        const char sign = t.kind == SCAN_OPERATOR ? text.p[t.begin] : ' ';
        if (is_first) {
            is_copy = is_word(text, t, "copy");
        }
        n += follows_from && (is_word(text, t, "stdin") || is_word(text, t, "stdout"));
        depth += (sign == '(') - (sign == ')');
        follows_from = is_copy && depth == 0 && is_word(text, t, "from");
        is_copy &= !follows_from;
        is_first = sign == ';' && depth == 0;
    }
    return n;
}

/* A script's data must not run as statements because their COPY has failed before it asked for them. */
static void skip_unread_data(Run *r, Str text)
{
    const Shell *s = r->s;
    if (r->fate->copy_in != NULL || s->copy != NULL || s->input == NULL || is_typed(s) || s->stopped || s->quit) {
        return;
    }
    for (const unsigned n = count_copies_in(text); r->copies_read < n;) {
        Str line;
        (void)on_copy_in(r, &line);
    }
}

/* They may come ahead of a result, or with a query of the shell's own. As in psql, they are shown after the user's statement. */
static void on_notification(void *arg, int32_t pid, Str channel, Str payload)
{
    StrBuf *lines = &((Run *)arg)->s->notifications;
    strbuf_printf(lines, "Asynchronous notification \"%.*s\"", (int)channel.len, channel.p);
    if (payload.len > 0) {
        strbuf_printf(lines, " with payload \"%.*s\"", (int)payload.len, payload.p);
    }
    strbuf_printf(lines, " received from server process with PID %d.\n", pid);
}

static void show_notifications(Shell *s)
{
    if (s->notifications.len > 0) {
        fwrite(s->notifications.p, 1, s->notifications.len, s->target.out);
        fflush(s->target.out);
    }
    if (s->notifications.failed) {
        say_wrong(s, "out of memory: some notifications are not shown");
    }
    strbuf_reset(&s->notifications);
}

/* ---- statements ---- */

static void print_time(FILE *out, int64_t us)
{
    int64_t ms = us / 1000, s = ms / 1000;
    fprintf(out, "Time: %.3f ms", (double)us / 1000);
    if (s >= 3600) {
        fprintf(out, " (%02lld:%02lld:%02lld.%03lld)", (long long)(s / 3600), (long long)(s / 60 % 60),
                (long long)(s % 60), (long long)(ms % 1000));
    } else if (s > 0) {
        fprintf(out, " (%02lld:%02lld.%03lld)", (long long)(s / 60), (long long)(s % 60), (long long)(ms % 1000));
    }
    putc('\n', out);
}

/* A server that has gone away may be back, now or at the next statement. What was not committed is lost in any case. */
static void link_lost(Shell *s, Error *err)
{
    say_failed(s->program, err);
    s->failed = true;
    if (s->terminal == NULL || s->data != NULL) {
        s->quit = s->disconnected = true;
        return;
    }
    terminal_discard(s->terminal);
    err_clear(err);
    if (connect_shell(s, err) == ST_OK) {
        fprintf(stderr, "Connected again: in a new session, and the statement was not run again.\n");
    } else {
        fprintf(stderr, "Not connected: the next statement tries again, \\q ends the shell.\n");
    }
}

static void execute_values(Run *r)
{
    const Table *t = r->table;
    for (size_t i = 0; i < t->values.n && !r->s->stopped && !r->s->quit; i++) {
        if (t->values.v[i].p != NULL) {
            echo_text(r->s, ECHO_ALL, t->values.v[i]);
            run_text(r->s, t->values.v[i], NULL);
        }
    }
}

bool stops_on_error(const Shell *s)
{
    const char *stop = variables_get(&s->variables, STR_LIT("ON_ERROR_STOP"));
    return stop != NULL && strcmp(stop, "0") != 0 && strcasecmp(stop, "off") != 0 && strcasecmp(stop, "false") != 0;
}

static void after_run(Run *r, int64_t begin_us, bool is_own)
{
    Shell *s = r->s;
    s->failed |= r->failed && !is_own;
    if (!r->failed && !is_own) {
        set_variable(s, "ERROR", STR_LIT("false"));
        set_variable(s, "SQLSTATE", STR_LIT("00000"));
    }
    s->stopped |= (r->failed && !is_own && stops_on_error(s)) || atomic_exchange(&s->cancelled, false);
    if (s->timing && !is_own) {
        print_time(r->out, os_monotonic_us() - begin_us);
    }
    if (!is_own) {
        show_notifications(s);
    }
}

void end_as_statement(Shell *s, const Error *error, uint64_t rows, int64_t begin_us)
{
    Run r = {.s = s, .fate = &(Fate){0}, .out = s->target.out};
    char count[24];
    snprintf(count, sizeof count, "%llu", (unsigned long long)rows);
    set_variable(s, "ROW_COUNT", str_from(count));
    s->running = STR_LIT("");
    if (error != NULL) {
        on_problem(&r, "ERROR", error);
    }
    after_run(&r, begin_us, false);
    fflush(r.out);
}

static bool run_alone(Shell *s, Str text, const Fate *fate)
{
    static const Fate shown = {0};
    const ShellSink sink = {NULL, on_columns, on_row, on_done, on_problem, on_copy_out, on_copy_in, on_notification};
    Run r = {.s = s, .fate = fate != NULL ? fate : &shown, .format = s->format};
    ShellSink own = sink;
    Table values; /* \gexec runs others while it stands */
    Error err;
    bool is_own = r.fate->keep != NULL;
    int64_t begin_us = os_monotonic_us();
    own.arg = &r;
    err_clear(&err);
    table_init(&values, &s->budget);
    r.table = is_own ? r.fate->keep : r.fate->execute ? &values : &s->table;
    r.out = r.fate->target != NULL ? r.fate->target->out : s->target.out;
    r.format.expanded = r.fate->expanded ? SWITCH_ON : r.format.expanded;
    r.table->columns = NULL;
    if (!is_own) {
        echo_text(s, ECHO_QUERIES, text);
    }
    s->running = text;
    atomic_store(&s->rows, 0);
    statement_begin(s);
    clock_begin(s);
    Status st = s->link->ops->run(s->link, text, &own, &err);
    statement_end(s);
    clock_end(s);
    if (s->variables.encoding != s->link->encoding) {
        shell_follow_encoding(s);
    }
    const Target *target = r.fate->target != NULL ? r.fate->target : &s->target;
    r.failed |= target->child.pid == 0 && !output_arrived(s, r.out); /* a program may have read enough */
    if (r.failed && !is_own) {
        echo_text(s, ECHO_ERRORS, text);
    }
    after_run(&r, begin_us, is_own);
    if (st != ST_OK) {
        link_lost(s, &err);
    } else if (r.fate->execute && !r.failed) {
        execute_values(&r);
    } else if (r.failed && !is_own) {
        skip_unread_data(&r, text);
    }
    table_done(&values);
    fflush(r.out);
    return st == ST_OK && !r.failed;
}

/* ---- ON_ERROR_ROLLBACK: a savepoint before each statement of a transaction, as psql ---- */

static bool keeps_transactions(const Shell *s)
{
    const char *value = variables_get(&s->variables, STR_LIT("ON_ERROR_ROLLBACK"));
    return value != NULL &&
           (strcasecmp(value, "on") == 0 || strcmp(value, "1") == 0 || strcasecmp(value, "true") == 0 ||
            (strcasecmp(value, "interactive") == 0 && s->terminal != NULL && is_typed(s)));
}

static bool run_quietly(Shell *s, Str sql)
{
    Table none;
    table_init(&none, &s->budget);
    bool well = run_alone(s, sql, &(Fate){.keep = &none});
    table_done(&none);
    return well;
}

bool run_text(Shell *s, Str text, const Fate *fate)
{
    bool own = fate != NULL && fate->keep != NULL;
    bool guarded = !own && keeps_transactions(s) && s->link->ops->status(s->link) == 'T' &&
                   run_quietly(s, STR_LIT("SAVEPOINT pg_psql_temporary_savepoint"));
    s->moved_savepoints = false;
    bool well = run_alone(s, text, fate);
    char status = guarded && !s->quit ? s->link->ops->status(s->link) : 'I';
    if (status == 'E') {
        run_quietly(s, STR_LIT("ROLLBACK TO pg_psql_temporary_savepoint"));
    } else if (status == 'T' && !s->moved_savepoints) {
        run_quietly(s, STR_LIT("RELEASE pg_psql_temporary_savepoint"));
    }
    return well;
}

bool ask(Shell *s, Str sql, bool silent, Table *out)
{
    StrBuf text;
    strbuf_init(&text, &s->budget);
    strbuf_puts(&text, CATALOG_PATH_COMMENT);
    strbuf_append(&text, sql.p, sql.len);
    out->failed |= text.failed;
    if (!silent) {
        echo_hidden(s, sql);
    }
    const bool ran = !text.failed && run_text(s, strbuf_str(&text), &(Fate){.keep = out, .silent = silent});
    strbuf_done(&text);
    return ran && !out->failed;
}
