/*
 * cli/shell.c: the shell's connection and signals. Statements are read in input.c and run in run.c.
 */
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/try.h"
#include "cli/cli_int.h"
#include "cli/connect_options.h"
#include "cli/shell_state.h"
#include "os/signal.h"

enum { CLOCK_US = 1000000 };

void link_report(Link *l, Str name, Str value)
{
    if (str_eq(name, STR_LIT("is_superuser"))) {
        l->superuser = str_eq(value, STR_LIT("on"));
    } else if (str_eq(name, STR_LIT("client_encoding")) && !encoding_find(value, &l->encoding)) {
        l->encoding = ENC_SQL_ASCII;
    }
}

/* ---- Ctrl-C ---- */

/* An engine in this process recovers at its next start. */
static void end_at_once(Shell *s, int status)
{
    void (*clean_up)(void) = atomic_load(&s->clean_up);
    if (clean_up != NULL) {
        clean_up();
    }
    if (s->terminal != NULL) {
        terminal_mark_pastes(s->terminal, false);
    }
    if (s->has_modes) {
        tcsetattr(STDIN_FILENO, TCSANOW, &s->modes);
    }
    _Exit(status);
}

void statement_begin(Shell *s)
{
    atomic_store(&s->busy, true);
}

void statement_end(Shell *s)
{
    mutex_lock(&s->cancelling);
    OsThread *canceller = s->canceller;
    s->canceller = NULL;
    atomic_store(&s->busy, false);
    mutex_unlock(&s->cancelling);
    if (canceller != NULL) {
        os_thread_join(canceller);
    }
}

static void cancel_main(void *arg)
{
    Shell *s = arg;
    s->link->ops->cancel(s->link);
    atomic_store(&s->told, true);
}

/* On a thread of its own: the server may hang, and signals must not. */
static void cancel_statement(Shell *s)
{
    Error err;
    err_clear(&err);
    mutex_lock(&s->cancelling);
    if (s->canceller != NULL && atomic_load(&s->told)) {
        os_thread_join(s->canceller);
        s->canceller = NULL;
    }
    if (atomic_load(&s->busy) && s->canceller == NULL) {
        atomic_store(&s->cancelled, true);
        atomic_store(&s->told, false);
        if (os_thread_start("cancel", cancel_main, s, &err, &s->canceller) != ST_OK) {
            s->canceller = NULL;
        }
    }
    mutex_unlock(&s->cancelling);
}

static void interrupt(Shell *s)
{
    atomic_fetch_add(&s->interrupts, 1);
    if (s->terminal != NULL && terminal_interrupt(s->terminal)) {
        return;
    }
    if (atomic_load(&s->busy)) {
        cancel_statement(s);
    } else if (s->terminal == NULL || !atomic_load(&s->connected)) {
        end_at_once(s, EXIT_INTERRUPTED);
    }
}

static void signals_main(void *arg)
{
    Shell *s = arg;
    while (!atomic_load(&s->ended)) {
        bool clock = s->terminal != NULL && atomic_load(&s->busy);
        switch (os_signal_wait(clock ? CLOCK_US : -1)) {
        case OS_SIGNAL_INTERRUPT: interrupt(s); break;
        case OS_SIGNAL_TERMINATE:
        case OS_SIGNAL_RELOAD: end_at_once(s, EXIT_FAILED); break;
        case OS_SIGNAL_NONE: clock_tick(s); break;
        case OS_SIGNAL_ROTATE:
        case OS_SIGNAL_OWN: break;
        }
    }
}

/* ---- the connection ---- */

static const char *ask_password(void)
{
    return isatty(STDIN_FILENO) ? getpass("Password: ") : NULL;
}

static void tell_variables(Shell *s)
{
    char number[8];
    snprintf(number, sizeof number, "%u", s->port);
    const char *const pairs[][2] = {{"DBNAME", s->database},
                                    {"USER", s->user},
                                    {"HOST", s->data != NULL ? s->data : s->host},
                                    {"PORT", s->data != NULL ? "" : number},
                                    {"VERSION", "RustDB " RDB_VERSION}};
    for (unsigned i = 0; i < ARRAY_LEN(pairs); i++) {
        if (!variables_set(&s->variables, str_from(pairs[i][0]), str_from(pairs[i][1]))) {
            say_wrong(s, "out of memory");
        }
    }
}

/* A link to a directory opens with UTF8. On failure it is closed. */
static Status use_local_encoding(const Shell *s, Link *link, Error *err)
{
    const char *wanted = shell_wanted_encoding(s);
    if (strcmp(wanted, "UTF8") == 0) {
        return ST_OK;
    }
    link_local_want_encoding(link, wanted);
    Status st = link_local_again(link, s->user, s->database, err);
    if (st != ST_OK) {
        link->ops->close(link);
    }
    return st;
}

/* The first connection chooses among the hosts, and later ones stay with that choice. */
static Status open_wire(Shell *s, Error *err, Link **out_link)
{
    if (s->prompt == PASSWORD_FIRST && s->link == NULL) {
        TRY(conninfo_set(&s->info, CONN_PASSWORD, getpass("Password: "), err));
    }
    const ClientTarget target = {.host = s->host, .port = s->port, .tries_all = s->link == NULL, .user = s->user, .database = s->database,
        .ask_password = s->prompt == PASSWORD_NEVER ? NULL : ask_password,
        .info = &s->info, .encoding = shell_wanted_encoding(s), .replication = s->replicates ? "true" : NULL};
    const Status st = link_open_wire(&target, &s->budget, err, out_link);
    if (st != ST_OK || !target.tries_all) {
        return st;
    }
    const ClientTarget *chosen = &link_wire_client(*out_link)->target;
    free(s->host);
    s->host = strdup(chosen->host);
    s->port = chosen->port;
    if (s->host == NULL) {
        (*out_link)->ops->close(*out_link);
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    return ST_OK;
}

Status connect_shell(Shell *s, Error *err)
{
    Link *before = s->link, *new = NULL;
    Status st;
    if (s->data != NULL && before != NULL) {
        st = link_local_again(before, s->user, s->database, err); /* a directory is open once */
        new = before;
    } else if (s->data != NULL) {
        st = link_open_local(s->data, s->key_file, s->user, s->database, &s->budget, err, &new);
        st = st == ST_OK ? use_local_encoding(s, new, err) : st;
    } else {
        st = open_wire(s, err, &new);
    }
    if (st != ST_OK) {
        return st;
    }
    if (before != NULL && before != new) {
        before->ops->close(before);
    }
    s->link = new;
    atomic_store(&s->connected, true);
    tell_variables(s);
    shell_follow_encoding(s);
    return ST_OK;
}

/* ---- the whole ---- */

/* Where to, from all that can say so. False: one line was printed. */
static bool take_target(Shell *s, const Command *c, const ConnectOptions *o)
{
    const char *const given[CONN_PARAMS] = {
        [CONN_HOST] = o->host,
        [CONN_PORT] = o->port,
        [CONN_USER] = o->user,
        [CONN_SSLMODE] = o->sslmode,
        [CONN_SSLCERT] = o->sslcert,
        [CONN_SSLKEY] = o->sslkey,
        [CONN_SSLROOTCERT] = o->sslrootcert,
    };
    ConnInfo *i = &s->info;
    Error err;
    Status st = ST_OK;
    err_clear(&err);
    for (unsigned n = 0; st == ST_OK && n < CONN_PARAMS; n++) {
        st = conninfo_set(i, (ConnParam)n, given[n], &err);
    }
    const char *const names[] = {o->database, o->where};
    for (unsigned n = 0; st == ST_OK && n < ARRAY_LEN(names); n++) {
        bool whole = names[n] != NULL && conninfo_is_string(names[n]);
        st = whole ? conninfo_parse(i, names[n], &err) : conninfo_set(i, CONN_DATABASE, names[n], &err);
    }
    if (st == ST_OK) {
        st = conninfo_complete(i, o->data == NULL, &err); /* the environment speaks of servers, not of directories */
    }
    if (st != ST_OK) {
        (void)say_failed(c->name, &err);
        return false;
    }
    s->port = i->hosts[0].port;
    s->host = strdup(i->hosts[0].name);
    s->user = strdup(i->v[CONN_USER]);
    s->database = strdup(i->v[CONN_DATABASE]);
    return s->host != NULL && s->user != NULL && s->database != NULL;
}

static int shell(Shell *s, bool typed, void (*job)(Shell *s))
{
    Error err;
    OsThread *signals = NULL;
    err_clear(&err);
    s->has_modes = tcgetattr(STDIN_FILENO, &s->modes) == 0;
    if (typed) {
        s->terminal = terminal_open(&s->budget, complete, s);
    }
    Status st = os_thread_start("signals", signals_main, s, &err, &signals);
    if (st == ST_OK) {
        st = connect_shell(s, &err);
        if (st == ST_OK) {
            job(s);
        }
        atomic_store(&s->ended, true);
        os_signal_raise();
        os_thread_join(signals);
    }
    if (s->link != NULL) {
        s->link->ops->close(s->link);
    }
    target_close(&s->target);
    terminal_close(s->terminal);
    return st != ST_OK ? say_failed(s->program, &err) : s->stopped ? EXIT_STOPPED : s->failed ? EXIT_FAILED : EXIT_WELL;
}

static void shell_init(Shell *s)
{
    budget_init(&s->budget, "shell", NULL, 0, 0);
    table_init(&s->table, &s->budget);
    strbuf_init(&s->typed, &s->budget);
    strbuf_init(&s->last, &s->budget);
    strbuf_init(&s->notifications, &s->budget);
    strbuf_init(&s->last_wrong, &s->budget);
    err_clear(&s->last_error);
    variables_init(&s->variables, &s->budget);
    mutex_init(&s->screen, RANK_LEAF);
    mutex_init(&s->cancelling, RANK_LEAF);
    s->format = format_default;
    s->pager = SWITCH_ON;
    s->target.out = stdout;
}

static void shell_done(Shell *s)
{
    mutex_done(&s->screen);
    mutex_done(&s->cancelling);
    variables_done(&s->variables);
    strbuf_done(&s->last);
    strbuf_done(&s->notifications);
    strbuf_done(&s->last_wrong);
    strbuf_done(&s->typed);
    table_done(&s->table);
    free(s->host);
    free(s->user);
    free(s->database);
    free(s->title);
    free(s->restrict_key);
    converter_done(&s->converter);
    free(s->line);
    conninfo_done(&s->info);
    budget_done(&s->budget);
}

int shell_start(const Command *c, const ConnectOptions *o, bool (*prepare)(Shell *s), bool typed, void (*job)(Shell *s))
{
    static Shell s;
    if (o->data != NULL && (o->host != NULL || o->port != NULL)) {
        fprintf(stderr, "rustdb %s: --data opens a directory, --host and --port a server: one of them\n", c->name);
        return EXIT_USAGE;
    }
    if (o->data == NULL && o->key_file != NULL) {
        fprintf(stderr, "rustdb %s: --key-file needs --data\n", c->name);
        return EXIT_USAGE;
    }
    uselocale(newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0)); /* how wide characters are */
    shell_init(&s);
    s.data = o->data;
    s.key_file = o->key_file;
    s.replicates = o->replicates;
    s.program = c->name;
    s.prompt = o->prompt;
    int status = !take_target(&s, c, o) || (prepare != NULL && !prepare(&s)) ? EXIT_USAGE : shell(&s, typed, job);
    shell_done(&s);
    return status;
}

int shell_run_job(const Command *command, const ConnectOptions *target, void (*job)(Shell *s))
{
    return shell_start(command, target, NULL, false, job);
}
