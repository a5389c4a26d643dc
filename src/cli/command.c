/*
 * cli/command.c: the shell's own commands, as psql has them: a table, from which \? comes too.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "auth/password.h"
#include "cli/cli_int.h"
#include "cli/shell_state.h"

/* Variables that psql obeys and this shell does not, and the value that changes nothing. */
static const char *const WITHOUT_EFFECT[][2] = {
    {"AUTOCOMMIT", "on"},
    {"FETCH_COUNT", "0"},       {"SINGLELINE", "off"},    {"SINGLESTEP", "off"},
    {"SHOW_CONTEXT", "errors"}, {"PROMPT1", "%/%R%x%# "}, {"PROMPT2", "%/%R%x%# "},
};

/* ---- the statement underway, or the last one ---- */

static Str statement_before(const Shell *s)
{
    bool underway = s->input != NULL && s->input->splitter.something;
    return underway ? splitter_before(&s->input->splitter) : strbuf_str(&s->last);
}

/* It ends here, without a semicolon. */
static bool take_statement(Shell *s)
{
    if (s->input != NULL && s->input->splitter.something) {
        Str text = splitter_take(&s->input->splitter);
        strbuf_reset(&s->last);
        strbuf_append(&s->last, text.p, text.len);
    }
    if (s->last.len == 0 || s->last.failed) {
        say_wrong(s, "there is no statement to run");
        return false;
    }
    return true;
}

static void run_taken(Shell *s, const Fate *fate)
{
    char *copy = strndup(s->last.p, s->last.len); /* \gexec gives s->last another text */
    if (copy != NULL) {
        run_text(s, str_from(copy), fate);
    }
    free(copy);
}

/* (format=csv tuples_only): how this result looks. False: one line was printed. */
static bool take_format(Shell *s, Args *a)
{
    a->at += strspn(a->at, " \t") + 1;
    for (;;) {
        char *word = next_arg(a);
        size_t n = word != NULL ? strlen(word) : 0;
        bool last = n > 0 && word[n - 1] == ')';
        if (word == NULL) {
            say_wrong(s, "\\g: missing right parenthesis");
            return false;
        }
        word[n - last] = '\0';
        char *value = strchr(word, '=');
        if (value != NULL) {
            *value++ = '\0';
        }
        if (word[0] != '\0' && !set_format(s, word, value)) {
            return false;
        }
        if (last) {
            return true;
        }
    }
}

static void send_to(Shell *s, Args *a, bool expanded)
{
    Target target = {.out = NULL};
    const char *at = a->at + strspn(a->at, " \t");
    const char *name = *at == '|' ? rest_of(a) : next_raw(a);
    if (take_statement(s) && (name == NULL || target_open(s, &target, name))) {
        run_taken(s, &(Fate){.target = name != NULL ? &target : NULL, .expanded = expanded});
        if (name != NULL) {
            target_close(&target);
        }
    }
}

static void go_to(Shell *s, Args *a, bool expanded)
{
    if (a->at[strspn(a->at, " \t")] != '(') {
        send_to(s, a, expanded);
        return;
    }
    const Format format = s->format;
    const Switch pager = s->pager;
    const bool quiet = s->quiet;
    char *title = s->title;
    s->title = title != NULL ? strdup(title) : NULL;
    s->quiet = true;
    bool well = take_format(s, a);
    s->quiet = quiet;
    if (well) {
        send_to(s, a, expanded);
    }
    free(s->title);
    s->title = title;
    s->pager = pager;
    s->format = format;
}

static void do_g(Shell *s, Args *a)
{
    go_to(s, a, false);
}

static void do_gx(Shell *s, Args *a)
{
    go_to(s, a, true);
}

static void do_gset(Shell *s, Args *a)
{
    const char *prefix = next_arg(a);
    if (take_statement(s)) {
        run_taken(s, &(Fate){.prefix = prefix != NULL ? prefix : ""});
    }
}

static void do_gexec(Shell *s, Args *a)
{
    (void)a;
    if (take_statement(s)) {
        run_taken(s, &(Fate){.execute = true});
    }
}

static void do_watch(Shell *s, Args *a)
{
    const char *arg = next_arg(a);
    char *end = NULL;
    double seconds = arg != NULL ? strtod(arg, &end) : 2;
    char *title = s->title, now[40], line[80];
    if (end != NULL && (end == arg || *end != '\0' || !(seconds >= 0.01 && seconds <= 86400))) {
        say_wrong(s, "\\watch: seconds from 0.01 to 86400, not \"%s\"", arg);
        return;
    }
    if (!take_statement(s)) {
        return;
    }
    const unsigned interrupts = atomic_load(&s->interrupts);
    do {
        time_t t = time(NULL);
        struct tm tm;
        strftime(now, sizeof now, "%c", localtime_r(&t, &tm));
        snprintf(line, sizeof line, "%s (every %gs)", now, seconds);
        s->title = line;
        s->stopped = false;
        bool well = run_text(s, strbuf_str(&s->last), NULL);
        s->title = title;
        if (!well || s->stopped || atomic_load(&s->interrupts) != interrupts) {
            break;
        }
        if (s->terminal == NULL) {
            os_sleep_us((int64_t)(seconds * 1e6));
        }
    } while (s->terminal == NULL || terminal_sleep(s->terminal, (int64_t)(seconds * 1e6)));
}

static void do_p(Shell *s, Args *a)
{
    Str text = statement_before(s);
    (void)a;
    if (text.len == 0) {
        printf("Query buffer is empty.\n");
    } else {
        fprintf(s->target.out, "%.*s\n", (int)text.len, text.p);
    }
}

static void do_r(Shell *s, Args *a)
{
    (void)a;
    if (s->input != NULL) {
        splitter_take(&s->input->splitter);
    }
    if (!s->quiet) {
        printf("Query buffer reset (cleared).\n");
    }
}

static void do_w(Shell *s, Args *a)
{
    Str text = statement_before(s);
    Target target;
    const char *name = next_raw(a);
    if (name == NULL) {
        say_wrong(s, "\\w: missing required argument");
    } else if (target_open(s, &target, name)) {
        fprintf(target.out, "%.*s\n", (int)text.len, text.p);
        target_close(&target);
    }
}

/* ---- the editor ---- */

static const char *editor(void)
{
    static const char *const names[] = {"PSQL_EDITOR", "EDITOR", "VISUAL"};
    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        const char *value = getenv(names[i]);
        if (value != NULL && value[0] != '\0') {
            return value;
        }
    }
    return "vi";
}

static bool edit_file(Shell *s, const char *path)
{
    Child child;
    char *command;
    if (asprintf(&command, "exec %s '%s'", editor(), path) < 0) {
        return false;
    }
    int status = child_start(&child, command, CHILD_OWN) ? child_end(&child) : -1;
    free(command);
    if (status != 0) {
        say_wrong(s, "%s: failed", editor());
    }
    return status == 0;
}

/* The file's text is the statement underway, as if it had been typed. */
static void take_file(Shell *s, const char *path)
{
    StrBuf text;
    char part[4096];
    size_t n;
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        say_wrong(s, "%s: %s", path, strerror(errno));
        return;
    }
    strbuf_init(&text, &s->budget);
    while ((n = fread(part, 1, sizeof part, f)) > 0) {
        strbuf_append(&text, part, n);
    }
    fclose(f);
    Error err;
    err_clear(&err);
    if (text_file_decode(&text, path, &err) != ST_OK) {
        say_wrong(s, "%s", err.message);
    } else {
        strbuf_append(&s->typed, text.p, text.len);
        splitter_clear(&s->input->splitter);
        splitter_add(&s->input->splitter, strbuf_str(&text));
    }
    strbuf_done(&text);
}

static void do_e(Shell *s, Args *a)
{
    char path[] = "/tmp/rustdb.edit.XXXXXX.sql";
    const char *name = next_raw(a);
    if (s->input == NULL) {
        say_wrong(s, "\\e: there is no input whose statement could be edited");
        return;
    }
    if (name != NULL) {
        if (edit_file(s, name)) {
            take_file(s, name);
        }
        return;
    }
    Str text = str_trim(statement_before(s));
    int fd = mkstemps(path, 4);
    FILE *f = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (f == NULL) {
        say_wrong(s, "%s: %s", path, strerror(errno));
        return;
    }
    fprintf(f, "%.*s\n", (int)text.len, text.p);
    if (fclose(f) == 0 && edit_file(s, path)) {
        take_file(s, path);
    }
    unlink(path);
}

/* ---- input and output ---- */

static void echo_to(FILE *f, Args *a)
{
    bool line_end = true, first = true;
    for (char *word; (word = next_arg(a)) != NULL;) {
        if (first && strcmp(word, "-n") == 0) {
            line_end = false;
            continue;
        }
        fprintf(f, first ? "%s" : " %s", word);
        first = false;
    }
    fputs(line_end ? "\n" : "", f);
    fflush(f);
}

static void do_echo(Shell *s, Args *a)
{
    (void)s;
    echo_to(stdout, a);
}

static void do_qecho(Shell *s, Args *a)
{
    echo_to(s->target.out, a);
}

static void do_warn(Shell *s, Args *a)
{
    (void)s;
    echo_to(stderr, a);
}

static void do_i(Shell *s, Args *a)
{
    const char *path = next_raw(a);
    if (path == NULL) {
        say_wrong(s, "\\i: missing required argument");
    } else {
        read_file(s, path);
    }
}

/* Relative to the file that has the command. */
static void do_ir(Shell *s, Args *a)
{
    const char *path = next_raw(a);
    const char *from = s->input != NULL ? s->input->name : NULL;
    const char *slash = from != NULL ? strrchr(from, '/') : NULL;
    if (path != NULL && path[0] != '/' && slash != NULL) {
        path = arena_printf(a->arena, "%.*s/%s", (int)(slash - from), from, path);
    }
    if (path == NULL) {
        say_wrong(s, "\\ir: missing required argument");
    } else {
        read_file(s, path);
    }
}

static void do_o(Shell *s, Args *a)
{
    const char *at = a->at + strspn(a->at, " \t");
    const char *name = *at == '|' ? rest_of(a) : next_raw(a);
    target_close(&s->target);
    target_open(s, &s->target, name);
}

/* ---- variables ---- */

bool variable_has_effect(Shell *s, const char *name, const char *value)
{
    if (strcmp(name, "VERBOSITY") == 0 && verbosity_of(value) < 0) {
        say_wrong(s, "unrecognized value \"%s\" for \"%s\": expected default, verbose, terse or sqlstate", value, name);
        return false;
    }
    for (unsigned i = 0; i < ARRAY_LEN(WITHOUT_EFFECT); i++) {
        if (strcmp(WITHOUT_EFFECT[i][0], name) == 0 && strcasecmp(WITHOUT_EFFECT[i][1], value) != 0) {
            say_wrong(s, "%s can only be \"%s\" in this shell", name, WITHOUT_EFFECT[i][1]);
            return false;
        }
    }
    return echo_check_variable(s, name, value);
}

static void do_set(Shell *s, Args *a)
{
    const char *name = next_arg(a);
    StrBuf value;
    if (name == NULL) {
        for (size_t i = 0; i < s->variables.all.n; i++) {
            printf("%s = '%s'\n", s->variables.all.v[i].name, s->variables.all.v[i].value);
        }
        return;
    }
    if (!variable_name_valid(str_from(name))) {
        say_wrong(s, "invalid variable name: \"%s\"", name);
        return;
    }
    strbuf_init(&value, &s->budget);
    for (char *word; (word = next_arg(a)) != NULL;) {
        strbuf_puts(&value, word);
    }
    if (variable_has_effect(s, name, value.p) && !variables_set(&s->variables, str_from(name), strbuf_str(&value))) {
        say_wrong(s, "out of memory");
    }
    strbuf_done(&value);
}

static void do_unset(Shell *s, Args *a)
{
    const char *name = next_arg(a);
    if (name == NULL) {
        say_wrong(s, "\\unset: missing required argument");
    } else {
        variables_unset(&s->variables, str_from(name));
    }
}

static void do_prompt(Shell *s, Args *a)
{
    const char *text = next_arg(a), *name = next_arg(a);
    Str line = {"", 0};
    if (name == NULL) {
        name = text;
        text = "";
    }
    if (name == NULL || !variable_name_valid(str_from(name))) {
        say_wrong(s, "\\prompt: a variable's name is missing");
    } else if (read_line(s, text, &line) == LINE_READ) {
        line.len -= line.len > 0 && line.p[line.len - 1] == '\n';
        if (!variables_set(&s->variables, str_from(name), line)) {
            say_wrong(s, "out of memory");
        }
    }
}

/* ---- how results look ---- */

static void do_pset(Shell *s, Args *a)
{
    const char *name = next_arg(a);
    set_format(s, name, next_arg(a));
}

static void do_x(Shell *s, Args *a)
{
    set_format(s, "expanded", next_arg(a));
}

static void do_t(Shell *s, Args *a)
{
    set_format(s, "tuples_only", next_arg(a));
}

static void do_a(Shell *s, Args *a)
{
    (void)a;
    set_format(s, "format", s->format.layout == LAYOUT_ALIGNED ? "unaligned" : "aligned");
}

static void do_f(Shell *s, Args *a)
{
    set_format(s, "fieldsep", next_arg(a));
}

static void do_title(Shell *s, Args *a)
{
    set_format(s, "title", next_arg(a));
}

static void do_timing(Shell *s, Args *a)
{
    const char *value = next_arg(a);
    s->timing = value == NULL ? !s->timing : strcasecmp(value, "on") == 0;
    if (!s->quiet) {
        printf("Timing is %s.\n", s->timing ? "on" : "off");
    }
}

/* ---- the connection, the system ---- */

void tell_encryption(const Shell *s)
{
    if (s->link->encrypted) {
        const NetTls *t = &s->link->tls;
        printf("SSL connection (protocol: %s, cipher: %s, compression: off)\n", t->version, t->cipher);
    }
}

static void tell_connection(const Shell *s, const char *begin)
{
    printf("%s connected to database \"%s\" as user \"%s\"", begin, s->database, s->user);
    if (s->data != NULL) {
        printf(" in directory \"%s\".\n", s->data);
    } else {
        printf(s->host[0] == '/' ? " via socket in \"%s\" at port \"%u\".\n" : " on host \"%s\" at port \"%u\".\n",
               s->host, s->port);
    }
}

static void do_conninfo(Shell *s, Args *a)
{
    (void)a;
    tell_connection(s, "You are");
    tell_encryption(s);
}

static bool is_given(const char *arg)
{
    return arg != NULL && strcmp(arg, "-") != 0;
}

/* Where the new connection fails, the old one stays for who types; a file must not go on in the wrong database. */
static void do_c(Shell *s, Args *a)
{
    char *database = next_name(a), *user = next_name(a), *host = next_arg(a), *port = next_arg(a);
    char *const before[] = {s->database, s->user, s->host};
    uint16_t port_before = s->port;
    Error err;
    err_clear(&err);
    if (s->data != NULL && (is_given(host) || is_given(port))) {
        say_wrong(s, "\\c: this shell has opened a directory and cannot go to a server");
        return;
    }
    s->database = strdup(is_given(database) ? database : s->database);
    s->user = strdup(is_given(user) ? user : s->user);
    s->host = strdup(is_given(host) ? host : s->host);
    s->port = is_given(port) ? (uint16_t)atoi(port) : s->port;
    bool well = s->database != NULL && s->user != NULL && s->host != NULL && connect_shell(s, &err) == ST_OK;
    if (well) {
        free(before[0]);
        free(before[1]);
        free(before[2]);
        tell_encryption(s);
        tell_connection(s, "You are now");
        return;
    }
    free(s->database);
    free(s->user);
    free(s->host);
    s->database = before[0];
    s->user = before[1];
    s->host = before[2];
    s->port = port_before;
    say_wrong(s, "%s", err.message != NULL ? err.message : "out of memory");
    if (s->terminal != NULL) {
        fprintf(stderr, "Previous connection kept\n");
        s->stopped = true;
    } else {
        s->quit = s->disconnected = true;
    }
}

/* The server gets what it keeps, not the password. */
static void do_password(Shell *s, Args *a)
{
    const char *user = next_name(a);
    StrBuf record, sql;
    Error err;
    user = user != NULL ? user : s->user;
    char *once = isatty(STDIN_FILENO) ? getpass("Enter new password: ") : NULL;
    char *first = once != NULL ? arena_strdup(a->arena, once) : NULL;
    char *again = first != NULL ? getpass("Enter it again: ") : NULL;
    if (again == NULL || strcmp(first, again) != 0) {
        say_wrong(s, first == NULL ? "\\password: there is no terminal to type it at" : "Passwords didn't match.");
        return;
    }
    err_clear(&err);
    strbuf_init(&record, &s->budget);
    strbuf_init(&sql, &s->budget);
    if (password_make(str_from(first), SCRAM_ITERATIONS_DEFAULT, &s->budget, &record, &err) != ST_OK) {
        say_wrong(s, "%s", err.message);
    } else {
        strbuf_puts(&sql, "ALTER ROLE ");
        append_quoted(&sql, str_from(user), '"');
        strbuf_puts(&sql, " PASSWORD ");
        append_quoted(&sql, strbuf_str(&record), '\'');
        run_text(s, strbuf_str(&sql), NULL);
    }
    auth_wipe(first, strlen(first));
    auth_wipe(again, strlen(again));
    strbuf_done(&sql);
    strbuf_done(&record);
}

static void do_system(Shell *s, Args *a)
{
    Child child;
    const char *command = rest_of(a);
    if (command == NULL) {
        command = getenv("SHELL") != NULL ? getenv("SHELL") : "sh";
    }
    if (!child_start(&child, command, CHILD_OWN)) {
        say_wrong(s, "%s: %s", command, strerror(errno));
    } else {
        child_end(&child);
    }
}

static void do_cd(Shell *s, Args *a)
{
    const char *dir = next_raw(a);
    dir = dir != NULL ? dir : getenv("HOME");
    if (dir == NULL || chdir(dir) != 0) {
        say_wrong(s, "\\cd: %s: %s", dir != NULL ? dir : "there is no home directory", strerror(errno));
    }
}

static void do_setenv(Shell *s, Args *a)
{
    const char *name = next_arg(a), *value = next_arg(a);
    if (name == NULL || strchr(name, '=') != NULL || (value != NULL ? setenv(name, value, 1) : unsetenv(name)) != 0) {
        say_wrong(s, "\\setenv: expected NAME [VALUE]");
    }
}

static void do_copy(Shell *s, Args *a)
{
    const char *line = rest_of(a);
    copy_command(s, line != NULL ? line : "");
}

static void do_errverbose(Shell *s, Args *a)
{
    (void)a;
    tell_last_error(s);
}

/* pg_dump wraps its output in these two, so that a name from a hostile server cannot smuggle in a command such as \!. */
static void do_restrict(Shell *s, Args *a)
{
    const char *key = next_raw(a);
    if (key == NULL || key[0] == '\0') {
        say_wrong(s, "\\restrict: missing required argument");
    } else if ((s->restrict_key = strdup(key)) == NULL) {
        say_wrong(s, "out of memory");
        s->quit = true;
    }
}

/* The key is taken as it stands: neither variables nor `commands` in it are evaluated. */
static void do_unrestrict(Shell *s, Args *a)
{
    const char *rest = rest_of(a);
    Str key = {rest, rest != NULL ? strlen(rest) : 0};
    while (key.len > 0 && (key.p[key.len - 1] == ';' || ascii_space(key.p[key.len - 1]))) {
        key.len--;
    }
    if (key.len == 0) {
        say_wrong(s, "\\unrestrict: missing required argument");
    } else if (s->restrict_key == NULL) {
        say_wrong(s, "\\unrestrict: not currently in restricted mode");
    } else if (!str_eq(key, str_from(s->restrict_key))) {
        say_wrong(s, "\\unrestrict: wrong key");
    } else {
        free(s->restrict_key);
        s->restrict_key = NULL;
    }
}

static void do_q(Shell *s, Args *a)
{
    (void)a;
    s->quit = true;
}

/* "create table" -> sql-createtable.html: as the manual's pages are called. */
static void do_h(Shell *s, Args *a)
{
    static const char *const joined[] = {"create", "alter", "drop", "select"};
    char page[80] = "";
    bool joins = false;
    (void)s;
    for (char *word; (word = next_name(a)) != NULL && strlen(page) + strlen(word) + 2 < sizeof page;) {
        strcat(page, page[0] != '\0' && !joins ? "-" : "");
        for (unsigned i = 0; page[0] == '\0' && i < ARRAY_LEN(joined); i++) {
            joins |= strcmp(word, joined[i]) == 0;
        }
        strcat(page, word);
    }
    printf("The SQL is that of PostgreSQL 15: https://www.postgresql.org/docs/15/sql-%s.html\n",
           page[0] != '\0' ? page : "commands");
}

/* ---- the table ---- */

static void do_help(Shell *s, Args *a);
static void do_elsewhere(Shell *s, Args *a);

typedef struct ShellCommand {
    const char *name;
    void (*run)(Shell *s, Args *a);
    const char *arguments, *help; /* help NULL: another name of the one before */
} ShellCommand;

static const ShellCommand COMMANDS[] = {
    {"q", do_q, "", "ends the shell"},
    {"?", do_help, "", "this list"},
    {"h", do_h, "[STATEMENT]", "where the manual describes a statement"},
    {"help", do_h, "", NULL},
    {"c", do_c, "[DATABASE [USER [HOST [PORT]]]]", "connects anew; - leaves one as it is"},
    {"connect", do_c, "", NULL},
    {"conninfo", do_conninfo, "", "where the shell is connected to"},
    {"encoding", encoding_command, "[ENCODING]", "shows or sets the client encoding"},
    {"password", do_password, "[USER]", "changes a password"},
    {"g", do_g, "[(OPTIONS)] [FILE or |COMMAND]",
     "runs the statement; its result goes to a file or command. Options are those of \\pset, for this\n"
     "result alone: (format=csv null=-)"},
    {"gx", do_gx, "[FILE or |COMMAND]", "the same, with a line for each value"},
    {"gset", do_gset, "[PREFIX]", "runs the statement, keeps its row in variables"},
    {"gexec", do_gexec, "", "runs the statement, then each value as a statement"},
    {"watch", do_watch, "[SECONDS]", "runs the statement again and again, until Ctrl-C"},
    {"errverbose", do_errverbose, "", "shows the last error with its SQLSTATE"},
    {"p", do_p, "", "shows the statement that is being typed, or the last one"},
    {"print", do_p, "", NULL},
    {"r", do_r, "", "forgets the statement that is being typed, as Ctrl-C does"},
    {"reset", do_r, "", NULL},
    {"e", do_e, "[FILE]", "opens it in $EDITOR"},
    {"edit", do_e, "", NULL},
    {"w", do_w, "FILE", "writes it to a file"},
    {"write", do_w, "", NULL},
    {"i", do_i, "FILE", "runs the statements of a file"},
    {"include", do_i, "", NULL},
    {"ir", do_ir, "FILE", "the same, relative to the file that says so"},
    {"o", do_o, "[FILE or |COMMAND]", "results go there from now on"},
    {"out", do_o, "", NULL},
    {"copy", do_copy, "TABLE or (QUERY) from|to FILE",
     "COPY with a file of this machine, stdin, stdout, program 'COMMAND'"},
    {"import", import_in_shell, "FILE [--table NAME] [OPTIONS]",
     "loads a CSV, TSV, JSON, xlsx or Parquet file into a new or existing table, and detects how the file is\n"
     "written; \\import --help lists the options"},
    {"echo", do_echo, "[TEXT]", "writes a text"},
    {"qecho", do_qecho, "[TEXT]", "writes it where results go"},
    {"warn", do_warn, "[TEXT]", "writes it to standard error"},
    {"d", do_elsewhere, "[NAME]",
     "tables, views, sequences; or the whole definition of one. Behind all \\d: + tells\n"
     "more, S shows the system's as well, names may have * and ?"},
    {"dt", do_elsewhere, "[NAME]",
     "tables; \\di indexes, \\dv views, \\dm materialized views, \\ds sequences, \\dtv tables and views"},
    {"di", do_elsewhere, "", NULL},
    {"dv", do_elsewhere, "", NULL},
    {"dm", do_elsewhere, "", NULL},
    {"ds", do_elsewhere, "", NULL},
    {"dn", do_elsewhere, "[NAME]", "schemas"},
    {"du", do_elsewhere, "[NAME]", "roles"},
    {"df", do_elsewhere, "[NAME [TYPE ...]]",
     "functions; \\dfn normal, \\dft trigger, \\dfw window functions, \\dfp procedures, \\da aggregates"},
    {"da", do_elsewhere, "", NULL},
    {"dT", do_elsewhere, "[NAME]", "types; \\dD domains"},
    {"dD", do_elsewhere, "", NULL},
    {"dp", do_elsewhere, "[NAME]", "privileges"},
    {"z", do_elsewhere, "", NULL},
    {"dconfig", do_elsewhere, "[NAME]", "settings that are not as usual, or those named so"},
    {"ddp", do_elsewhere, "[NAME]", "privileges that new objects get"},
    {"drds", do_elsewhere, "[ROLE [DATABASE]]", "settings of roles and databases"},
    {"do", do_elsewhere, "[NAME]", "operators; \\dO collations"},
    {"dO", do_elsewhere, "", NULL},
    {"dx", do_elsewhere, "[NAME]", "extensions; \\db tablespaces"},
    {"db", do_elsewhere, "", NULL},
    {"dP", do_elsewhere, "[NAME]", "partitioned relations; \\dPt tables, \\dPi indexes, \\dPn also nested ones"},
    {"des", do_elsewhere, "[NAME]", "foreign servers; \\det foreign tables, \\deu user mappings, \\dew wrappers"},
    {"dRp", do_elsewhere, "[NAME]", "publications"},
    {"dRs", do_elsewhere, "[NAME]", "subscriptions"},
    {"dX", do_elsewhere, "[NAME]", "extended statistics"},
    {"dy", do_elsewhere, "[NAME]", "event triggers"},
    {"dF", do_elsewhere, "[NAME]", "text search configurations; \\dFd dictionaries, \\dFt templates"},
    {"dC", do_elsewhere, "[NAME]", "casts; \\dc conversions, \\dL languages, \\dA access methods, \\dl large objects"},
    {"dd", do_elsewhere, "[NAME]", "comments on constraints, triggers, rules, operator classes and families"},
    {"l", do_elsewhere, "[NAME]", "databases"},
    {"list", do_elsewhere, "", NULL},
    {"sv", do_elsewhere, "NAME", "the statement that would make a view; \\sf a function; + numbers the lines"},
    {"sf", do_elsewhere, "", NULL},
    {"x", do_x, "[on|off|auto]", "a line for each value"},
    {"a", do_a, "", "columns aligned or not"},
    {"t", do_t, "[on|off]", "rows alone, without names and their number"},
    {"f", do_f, "[TEXT]", "what separates columns that are not aligned"},
    {"C", do_title, "[TEXT]", "a title above results"},
    {"pset", do_pset, "[NAME [VALUE]]",
     "border, csv_fieldsep, expanded, fieldsep, footer, format, linestyle, null, pager, recordsep,\n"
     "fieldsep_zero, recordsep_zero, title, tuples_only; formats are aligned, unaligned, csv, json, markdown"},
    {"timing", do_timing, "[on|off]", "how long statements take"},
    {"set", do_set, "[NAME [VALUE]]",
     "a variable, for :NAME, :'NAME' and :\"NAME\" in statements; ON_ERROR_STOP ends files,\n"
     "ON_ERROR_ROLLBACK (on, interactive) keeps a transaction through errors, VERBOSITY says how errors look"},
    {"unset", do_unset, "NAME", "removes it"},
    {"prompt", do_prompt, "[TEXT] NAME", "asks for its value"},
    {"if", do_elsewhere, "VALUE", "what follows up to \\elif VALUE, \\else or \\endif runs if it is true"},
    {"elif", do_elsewhere, "", NULL},
    {"else", do_elsewhere, "", NULL},
    {"endif", do_elsewhere, "", NULL},
    {"cd", do_cd, "[DIR]", "changes the directory"},
    {"setenv", do_setenv, "NAME [VALUE]", "sets an environment variable, or removes it"},
    {"restrict", do_restrict, "KEY", "refuses every command but \\unrestrict KEY"},
    {"unrestrict", do_unrestrict, "", NULL},
    {"!", do_system, "[COMMAND]", "runs a command of the system"},
};

static void do_help(Shell *s, Args *a)
{
    (void)s;
    (void)a;
    for (size_t i = 0; i < ARRAY_LEN(COMMANDS); i++) {
        const ShellCommand *c = &COMMANDS[i];
        char left[80];
        if (c->help == NULL) {
            continue;
        }
        snprintf(left, sizeof left, "\\%s %s", c->name, c->arguments);
        const char *end = strchrnul(c->help, '\n');
        printf("  %-41s%.*s\n", left, (int)(end - c->help), c->help);
        if (*end != '\0') {
            printf("  %-41s%s\n", "", end + 1);
        }
    }
}

/* Commands of describe/ and conditions.c, which run_command asks before it looks here. */
static void do_elsewhere(Shell *s, Args *a)
{
    (void)s;
    (void)a;
}

size_t command_name_count(void)
{
    return ARRAY_LEN(COMMANDS);
}

const char *command_name(size_t i)
{
    return COMMANDS[i].name;
}

static void dispatch(Shell *s, Str line)
{
    Arena arena;
    arena_init(&arena, &s->budget, 1024);
    char *text = arena_strndup(&arena, line.p + 1, line.len - 1);
    size_t n = text != NULL ? strcspn(text, " \t\r\n;") : 0;
    if (text != NULL && text[0] == '!') {
        n = 1;
    }
    char *name = text != NULL ? arena_strndup(&arena, text, n) : NULL;
    Args args = {s, &arena, text != NULL ? text + n : ""};
    if (s->restrict_key != NULL && (name == NULL || strcmp(name, "unrestrict") != 0)) {
        say_wrong(s, "backslash commands are restricted; only \\unrestrict is allowed");
        arena_done(&arena);
        return;
    }
    bool known = name == NULL || name[0] == '\0' || name[0] == '\\' || take_condition(s, name, &args) ||
                 !is_active(s) || describe(s, name, &args);
    for (size_t i = 0; !known && i < ARRAY_LEN(COMMANDS); i++) {
        if (strcmp(COMMANDS[i].name, name) == 0) {
            COMMANDS[i].run(s, &args);
            known = true;
        }
    }
    for (char *more; known && is_active(s) && !s->quit && (more = next_arg(&args)) != NULL;) {
        if (strcmp(more, ";") != 0) {
            fprintf(stderr, "\\%s: extra argument \"%s\" ignored\n", name, more);
        }
    }
    if (!known) {
        say_wrong(s, "invalid command \\%s\nTry \\? for help.", name);
    }
    fflush(stdout);
    arena_done(&arena);
}

void run_command(Shell *s, Str line)
{
    const bool failed_before = s->failed, stops = stops_on_error(s);
    s->failed = false;
    dispatch(s, line);
    s->stopped |= s->failed && stops && stops_on_error(s);
    s->failed |= failed_before;
}
