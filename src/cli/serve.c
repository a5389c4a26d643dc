/*
 * cli/serve.c: `rustdb serve`: an engine, a server, and the signals that end them.
 */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/try.h"
#include "boot/boot.h"
#include "cli/cli_int.h"
#include "cli/key_option.h"
#include "cli/run_as.h"
#include "cli/serve.h"
#include "cli/stop.h"
#include "grpc/service.h"
#include "http/service.h"
#include "os/fatal.h"
#include "os/net/notify.h"
#include "os/overlay.h"
#include "pgwire/protocol.h"
#include "tls/tls.h"
#include "os/process.h"
#include "os/signal.h"
#include "os/thread.h"

enum {
    PAIRS_MAX = OPTION_VALUES_MAX + BRANCH_SETTINGS_COUNT + 9,
    PASSWORD_FILE_BYTES = 8192,
};

static const char *data, *listen_to, *port, *socket_dir, *user, *locale, *password_file, *tls, *run_as;
static const char *key_file, *temporary, *base, *until_eof, *safe_mode;
static OptionValues sets;
static NodeArguments node;
static const Option options[] = {
    {"data", 0, "DIR", "data directory; an empty or missing one is initialised", &data, NULL, false},
    {"temporary", 0, NULL, "instead of --data: starts empty, syncs nothing and leaves\nnothing behind", &temporary,
     NULL, false},
    {"from", 0, "DIR", "with --temporary: starts as a branch of a stopped data\ndirectory or a backup, which stays unchanged",
     &base, NULL, false},
    {"until-eof", 0, NULL, "also stops when standard input ends, such as a pipe from\na parent that was killed",
     &until_eof, NULL, false},
    {"listen", 0, "ADDR", "addresses to listen on, separated by commas; * = all\n(127.0.0.1)", &listen_to, NULL, false},
    {"port", 0, "N", "TCP port, and number of the Unix socket (5432);\n0 takes a free one, which the log names", &port,
     NULL, false},
    {"socket", 0, "DIR", "directories for Unix sockets, separated by commas (none)", &socket_dir, NULL, false},
    {"tls", 0, NULL, "encrypts connections that ask for it (ssl = on); makes a\ncertificate when there is none", &tls,
     NULL, false},
    KEY_FILE_OPTION(key_file),
    {"cluster", 0, "HOST:PORT",
     "runs as a node of a cluster, which the other nodes reach\nat this address; without --join the first one",
     &node.address, NULL, false},
    {"join", 0, "FILE",
     "joins the cluster whose rustdb_add_node() gave the token\nin FILE; ignored once the node has joined",
     &node.token_file, NULL, false},
    {"safe-mode", 0, NULL, "starts without projections, jobs, subscriptions,\nautomatic ANALYZE and freezing",
     &safe_mode, NULL, false},
    {"set", 0, "NAME=VALUE", "a setting, above rustdb.conf; any number of times", NULL, &sets, false},
    {"run-as", 0, "USER", "when root starts it: the user that the server becomes\n(the owner of DIR)", &run_as, NULL,
     false},
    {"user", 0, "NAME", "when initialising: the administrator (postgres)", &user, NULL, false},
    {"locale", 0, "NAME", "when initialising: the locale of the databases,\nsuch as C or en_US.UTF-8 (C.UTF-8)",
     &locale, NULL, false},
    {"password-file", 0, "FILE", "when initialising, or for a branch: its first line is the\nadministrator's password (none)", &password_file, NULL,
     false},
};
const Command serve_command = {
    .name = "serve",
    .summary = "Runs the server until it gets SIGTERM or SIGINT.",
    .more = "Until the administrator has a password, only the user who runs the server and root need none.\n"
            "SIGTERM stops it within shutdown_timeout (30 s), a second one within a second.\n"
            "SIGHUP reads rustdb.conf and the host rules again and reopens the log file; SIGUSR1 only reopens it.\n"
            "Settings have PostgreSQL's names and units, and some of our own: buffer_pool_size, memory_limit,\n"
            "run_tokens, shutdown_timeout, log_file, log_format (text, json, postgresql). `SHOW ALL` lists them.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

/* ---- what was given ---- */

typedef struct Pairs {
    const char *v[2 * PAIRS_MAX];
    uint32_t n;
} Pairs;

static void add_pair(Pairs *p, const char *name, const char *value)
{
    if (value != NULL) {
        ASSERT(p->n < PAIRS_MAX);
        p->v[2 * p->n] = name;
        p->v[2 * p->n + 1] = value;
        p->n++;
    }
}

/* The setting `port` has no such value: it gets the port that the system has chosen. */
static bool takes_free_port(void)
{
    return port != NULL && strcmp(port, "0") == 0;
}

/* Returns what is wrong with the options that say where the data is, or NULL. */
static const char *check_place(void)
{
    if (base != NULL) {
        if (data != NULL || node.address != NULL || user != NULL || locale != NULL) {
            return "--from cannot be combined with --data, --cluster, --user or --locale";
        }
        data = base;
        return temporary == NULL ? "--from needs --temporary" : NULL;
    }
    if (temporary == NULL) {
        return data == NULL ? "required: --data or --temporary" : NULL;
    }
    if (data != NULL || node.address != NULL || key_file != NULL || run_as != NULL) {
        return "--temporary cannot be combined with --data, --cluster, --run-as or a key file";
    }
    data = VFS_TEMPORARY_ROOT;
    return NULL;
}

static bool collect_settings(Pairs *out)
{
    static char key_path[PATH_MAX];
    for (unsigned i = 0; base != NULL && i < BRANCH_SETTINGS_COUNT; i++) {
        add_pair(out, BRANCH_SETTINGS[i].name, BRANCH_SETTINGS[i].value);
    }
    for (unsigned i = 0; i < sets.n; i++) {
        char *copy = strdup(sets.v[i]); /* for the life of the program */
        char *equals = copy != NULL ? strchr(copy, '=') : NULL;
        if (equals == NULL || equals == copy) {
            fprintf(stderr, "rustdb serve: --set needs NAME=VALUE, not \"%s\"\n", sets.v[i]);
            free(copy);
            return false;
        }
        *equals = '\0';
        add_pair(out, copy, equals + 1);
    }
    add_pair(out, "listen_addresses", listen_to);
    add_pair(out, "port", takes_free_port() ? NULL : port);
    add_pair(out, "encryption_key_file", key_file_setting(key_file, key_path));
    add_pair(out, "unix_socket_directories", socket_dir);
    add_pair(out, "safe_mode", safe_mode != NULL ? "on" : NULL);
    add_pair(out, "ssl", tls != NULL ? "on" : NULL);
    return true;
}

/*
 * Options for a new directory must not be passed over in silence on one that exists. Its secret is written last: a start that was cut off goes on.
 */
static bool is_initialised(void)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/rustdb.secret", data);
    return access(path, R_OK) == 0;
}

static bool read_password(char out[PASSWORD_FILE_BYTES])
{
    Error err;
    err_clear(&err);
    if (password_file_read(password_file, out, PASSWORD_FILE_BYTES, &err) != ST_OK) {
        (void)say_failed("serve", &err);
        return false;
    }
    return true;
}

/* ---- the end ---- */

static void on_failure(void *arg)
{
    (void)arg;
    stop_note_failure();
}

static void *stop_at_end_of_input(void *unused)
{
    char ignored[256];
    ssize_t n = 0;
    do {
        n = read(STDIN_FILENO, ignored, sizeof ignored);
    } while (n > 0 || (n < 0 && errno == EINTR));
    (void)kill(getpid(), SIGTERM);
    return unused;
}

/* The thread is not the engine's, and ends with the process: nothing can wake it. */
static Status watch_input(Error *err)
{
    pthread_t thread;
    if (pthread_create(&thread, NULL, stop_at_end_of_input, NULL) != 0 || pthread_detach(thread) != 0) {
        return err_set(err, ST_INSUFFICIENT_RESOURCES, "could not start the thread for --until-eof");
    }
    return ST_OK;
}

/* Until it is told to stop, or the engine has failed. */
static void attend(Engine *engine, Server *server, ProgramLog *log)
{
    while (!stop_has_noted_failure()) {
        switch (os_signal_wait(-1)) {
        case OS_SIGNAL_TERMINATE:
        case OS_SIGNAL_INTERRUPT: return;
        case OS_SIGNAL_RELOAD:
            log_line(&log->log, LOG_INFO, "reading the configuration again");
            engine_reload(engine);
            server_reload(server);
            program_log_set_level(log, engine_setting(engine, "log_min_messages"));
            program_log_reopen(log, engine_settings(engine));
            break;
        case OS_SIGNAL_ROTATE: program_log_rotate(log, engine_settings(engine)); break;
        case OS_SIGNAL_OWN:
        case OS_SIGNAL_NONE: break;
        }
    }
}

/* ---- the whole ---- */

/* The path that a setting names, from the data directory on. False: no memory. */
static bool path_of(Engine *e, SettingId setting, StrBuf *out)
{
    ServerSettings *s = engine_settings(e);
    os_resolve_path(server_setting(s, SETTING_data_directory).s, server_setting(s, setting).s, out);
    return !out->failed;
}

/* --tls is for people who have no certificate yet. One that is there is never touched. */
static Status have_certificate(Engine *e, Error *err)
{
    StrBuf cert, key;
    Status st = ST_OK;
    strbuf_init(&cert, engine_budget(e));
    strbuf_init(&key, engine_budget(e));
    if (!path_of(e, SETTING_ssl_cert_file, &cert) || !path_of(e, SETTING_ssl_key_file, &key)) {
        st = err_set(err, ST_OUT_OF_MEMORY, NULL);
    } else if (base != NULL) {
        if (access(cert.p, F_OK) != 0) {
            st = err_set(err, ST_CONFIG_FILE_ERROR, "a branch makes no certificate, and \"%s\" is missing", cert.p);
            err_hint(err, "Set ssl_cert_file and ssl_key_file.");
        }
    } else if (temporary != NULL && strncmp(cert.p, data, strlen(data)) == 0) {
        st = err_set(err, ST_CONFIG_FILE_ERROR, "a temporary server has no directory for a certificate");
        err_hint(err, "Set ssl_cert_file and ssl_key_file to absolute paths.");
    } else if (access(cert.p, F_OK) != 0 && access(key.p, F_OK) != 0) {
        st = tls_make_certificate(cert.p, key.p, err);
        if (st == ST_OK) {
            log_line(engine_log(e), LOG_NOTICE,
                     "made a certificate; clients can check it with sslmode=verify-full sslrootcert=%s", cert.p);
        }
    }
    strbuf_done(&cert);
    strbuf_done(&key);
    return st;
}

void serve_tell_ready(Log *log)
{
    Error err;
    err_clear(&err);
    if (net_notify_manager("READY=1", &err) != ST_OK) {
        log_error(log, LOG_WARNING, &err, "telling the service manager that the server is ready");
    }
}

static const Protocol *const PROTOCOLS[] = {&HTTP2_PROTOCOL, &HTTP1_PROTOCOL, &PGWIRE_PROTOCOL, NULL};
static const HttpOptions HTTP_OPTIONS = {
    .tunneled = &PGWIRE_PROTOCOL, .grpc_route = &GRPC_ROUTE, .grpc_service = &GRPC_SERVICE};

const ServerOptions SERVE_ALL_PROTOCOLS = {
    .protocols = PROTOCOLS, .service = &HTTP_SERVICE, .service_options = &HTTP_OPTIONS};

Status serve_start_server(Engine *e, WaitingRoom *waiting, const ServerOptions *more, Error *err, Server **out_server)
{
    StrBuf addresses, dirs;
    strbuf_init(&addresses, engine_budget(e));
    strbuf_init(&dirs, engine_budget(e));
    Status st = tls != NULL ? have_certificate(e, err) : ST_OK;
    if (st != ST_OK) {
        return st;
    }
    st = engine_setting_text(e, "listen_addresses", &addresses);
    if (st == ST_OK) {
        st = engine_setting_text(e, "unix_socket_directories", &dirs);
    }
    if (st != ST_OK) {
        (void)err_set(err, st, NULL);
    } else {
        Listeners listeners;
        if (waiting != NULL) {
            waiting_take_listeners(waiting, &listeners);
        }
        ServerOptions o = {.engine = e,
                           .listen = addresses.p,
                           .port = (uint16_t)engine_setting(e, "port"),
                           .socket_dir = dirs.p,
                           .listeners = waiting != NULL ? &listeners : NULL,
                           .protocols = PROTOCOLS,
                           .service = &HTTP_SERVICE,
                           .service_options = &HTTP_OPTIONS,
                           .cluster = more->cluster,
                           .failed = more->failed,
                           .arg = more->arg};
        st = server_start(&o, err, out_server);
        if (st == ST_OK) {
            log_line(engine_log(e), LOG_NOTICE, "ready for connections on %s%s%s, port %u", addresses.p,
                     addresses.len > 0 && dirs.len > 0 ? " and " : "", dirs.p, server_port(*out_server));
            /* PostgreSQL's words: test libraries wait for them. */
            log_line(engine_log(e), LOG_NOTICE, "database system is ready to accept connections");
            serve_tell_ready(engine_log(e));
        }
    }
    strbuf_done(&addresses);
    strbuf_done(&dirs);
    return st;
}

/* ---- while the engine opens ---- */

typedef struct Opening {
    Log *log;
    WaitingRoom *waiting;
} Opening;

/*
 * Told to stop while the engine opens, the program does: a recovery may be cut off anywhere, and goes on with the next start. Ends with the
 * program's own signal, which it takes off the others' way.
 */
static void heed_signals(void *arg)
{
    Opening *o = arg;
    OsSignal signal;
    while ((signal = os_signal_wait(-1)) != OS_SIGNAL_OWN) {
        if (signal == OS_SIGNAL_TERMINATE || signal == OS_SIGNAL_INTERRUPT) {
            log_line(o->log, LOG_NOTICE, "told to stop while starting: the next start goes on");
            waiting_close(o->waiting);
            _exit(EXIT_WELL);
        }
    }
}

Status serve_open_heeding_signals(Status (*open)(void *arg, Error *err), void *arg, Log *log, WaitingRoom *waiting,
                                  Error *err)
{
    Opening opening = {log, waiting};
    OsThread *thread;
    Status st = os_thread_start("signals", heed_signals, &opening, err, &thread);
    if (st == ST_OK) {
        st = open(arg, err);
        os_signal_raise();
        os_thread_join(thread);
    }
    return st;
}

void serve_tell_user(Log *log, const RunAs *who)
{
    if (who->changes) {
        log_line(log, LOG_INFO, "running as user \"%s\"", who->name);
    } else if (geteuid() == 0) {
        log_line(log, LOG_WARNING,
                 "running as root: a superuser of the database can read and write every file of this machine; "
                 "use --run-as USER");
    }
}

typedef struct Single {
    const EngineOptions *options;
    Engine *engine;
} Single;

static Status open_single(void *arg, Error *err)
{
    Single *single = arg;
    return engine_open(single->options, err, &single->engine);
}

static int serve(const EngineOptions *o, const RunAs *who, WaitingRoom *waiting, ProgramLog *log)
{
    Error err;
    Single single = {.options = o};
    Server *server = NULL;
    err_clear(&err);
    if (serve_open_heeding_signals(open_single, &single, o->log, waiting, &err) != ST_OK) {
        return say_failed("serve", &err);
    }
    Engine *engine = single.engine;
    if (serve_start_server(engine, waiting, &(ServerOptions){.failed = on_failure}, &err, &server) != ST_OK) {
        engine_close(engine, true);
        return say_failed("serve", &err);
    }
    serve_tell_user(&log->log, who);
    attend(engine, server, log);
    if (stop_server(engine, server, &log->log, &err) != ST_OK) {
        /* The log has the reason already, from whoever met it: one line with file and cause. */
        log_line(&log->log, LOG_FATAL, "the engine has stopped; the next start recovers");
        return atomic_load(&log->file) == stderr ? EXIT_FAILED : say_failed("serve", &err);
    }
    log_line(&log->log, LOG_NOTICE, "stopped");
    return EXIT_WELL;
}

/* The overlay has a budget of its own, so that a full memory_limit cannot fail a write. */
static int serve_branch(EngineOptions o, const RunAs *who, WaitingRoom *waiting, ProgramLog *log)
{
    Budget budget;
    Error err;
    err_clear(&err);
    budget_init(&budget, "branch", NULL, 0, 0);
    o.must_exist = true;
    log_line(o.log, LOG_NOTICE, "starting a branch of \"%s\", without jobs, subscriptions, archiving and scheduled backups", base);
    const int status = vfs_open_overlay(&budget, who->data, &err, &o.vfs) == ST_OK ? serve(&o, who, waiting, log)
                                                                                   : say_failed("serve", &err);
    vfs_free(o.vfs);
    budget_done(&budget);
    return status;
}

static void append_setting(ServerSettings *s, SettingId id, StrBuf *out)
{
    Str value = server_setting(s, id).s;
    strbuf_append(out, value.p, value.len);
}

/* Root opens a log file that the user cannot, but only if root has named it: the user can write rustdb.conf. */
static Status open_log(ProgramLog *log, ServerSettings *s, const RunAs *who, Error *err)
{
    Status st = program_log_configure(log, s, err);
    if (st != ST_OK && server_setting_source(s, SETTING_log_file) == SETTING_FROM_COMMAND_LINE &&
        run_as_root(who, true)) {
        err_clear(err);
        st = program_log_configure(log, s, err);
        (void)run_as_root(who, false); /* run_as_finish fails if this does. */
    }
    return st;
}

/* Adds the options' sockets. With `may_use_root`, root tries what the user has failed at. */
static Status add_listeners(Listeners *l, const ServerOptions *o, const RunAs *who, bool may_use_root, Error *err)
{
    const unsigned before = l->n;
    Status st = listeners_open(l, o, err);
    if (st == ST_SYSTEM_ERROR && may_use_root && run_as_root(who, true)) {
        err_clear(err);
        while (l->n > before) {
            net_listener_close(&l->v[--l->n]);
        }
        st = listeners_open(l, o, err);
        (void)run_as_root(who, false); /* run_as_finish fails if this does. */
    }
    return st;
}

/*
 * Root opens a port below 1024. It opens a socket in a directory that the user cannot write only if root has named the
 * directory: the user can write rustdb.conf.
 */
static Status open_sockets(const ServerOptions *o, const RunAs *who, Pairs *pairs, Error *err, WaitingRoom **out_waiting)
{
    if (o->socket_dir != NULL && strstr(o->socket_dir, data) != NULL) { /* It may lie in a new data directory. */
        TRY(vfs_create_root(who->data, err));
    }
    Listeners l = {0};
    Status st = add_listeners(&l, &(ServerOptions){.listen = o->listen, .port = o->port}, who, true, err);
    if (st == ST_OK) {
        const ServerOptions local = {
            .settings = o->settings, .listen = "", .port = l.port, .socket_dir = o->socket_dir};
        const SettingSource source = server_setting_source(o->settings, SETTING_unix_socket_directories);
        st = add_listeners(&l, &local, who, source == SETTING_FROM_COMMAND_LINE, err);
    }
    if (st != ST_OK) {
        listeners_close(&l);
        return st;
    }
    if (takes_free_port()) {
        static char chosen[8];
        (void)snprintf(chosen, sizeof chosen, "%u", l.port);
        add_pair(pairs, "port", chosen);
    }
    const ServerOptions room = {.settings = o->settings, .listeners = &l, .holds_clients = node.address != NULL};
    return waiting_open(&room, err, out_waiting);
}

/* The user, the log, and our port: he who starts a second server learns it at once, not after a recovery. */
static Status prepare(Pairs *pairs, RunAs *who, ProgramLog *log, Error *err, WaitingRoom **out_waiting)
{
    Budget budget;
    ServerSettings *s = NULL;
    StrBuf addresses, dirs;
    budget_init(&budget, "start", NULL, 0, 0);
    strbuf_init(&addresses, &budget);
    strbuf_init(&dirs, &budget);
    Status st = program_settings(data, pairs->v, pairs->n, &budget, err, &s);
    if (st == ST_OK) {
        st = run_as_begin(who, run_as, data, err);
    }
    if (st == ST_OK) {
        st = open_log(log, s, who, err);
    }
    if (st == ST_OK) {
        st = server_setting_set(s, STR_LIT("data_directory"), str_from(who->data), SETTING_FROM_COMMAND_LINE, err);
    }
    if (st == ST_OK) {
        append_setting(s, SETTING_listen_addresses, &addresses);
        append_setting(s, SETTING_unix_socket_directories, &dirs);
        ServerOptions o = {.settings = s,
                           .listen = addresses.p,
                           .port = takes_free_port() ? 0 : (uint16_t)server_setting(s, SETTING_port).i,
                           .socket_dir = dirs.p};
        st = addresses.failed || dirs.failed ? err_set(err, ST_OUT_OF_MEMORY, NULL)
                                             : open_sockets(&o, who, pairs, err, out_waiting);
    }
    if (st == ST_OK) {
        st = run_as_finish(who, err);
    }
    server_settings_free(s);
    strbuf_done(&addresses);
    strbuf_done(&dirs);
    budget_done(&budget);
    return st;
}

int serve_main(int argc, char **argv)
{
    static Pairs pairs;
    static char password[PASSWORD_FILE_BYTES];
    static RunAs who;
    ProgramLog log;
    Error err;
    OptionsResult r = options_parse(&serve_command, argc, argv);
    if (r != OPTIONS_OK) {
        return r == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    const char *wrong = check_place();
    if (wrong != NULL) {
        fprintf(stderr, "rustdb serve: %s; see rustdb serve --help\n", wrong);
        return EXIT_USAGE;
    }
    if (!collect_settings(&pairs)) {
        return EXIT_USAGE;
    }
    err_clear(&err);
    if (base != NULL && serve_branch_check(base, &sets, &err) != ST_OK) {
        return say_failed("serve", &err);
    }
    who.only_reads = base != NULL;
    const int checked = serve_node_check(&node, data, user != NULL || password_file != NULL);
    if (checked != EXIT_WELL) {
        return checked;
    }
    if ((user != NULL || password_file != NULL) && base == NULL && is_initialised()) {
        fprintf(stderr, "rustdb serve: \"%s\" is initialised already: --user and --password-file are for a new one\n",
                data);
        return EXIT_USAGE;
    }
    if (password_file != NULL && !read_password(password)) {
        return EXIT_FAILED;
    }
    program_log_init(&log, LOG_INFO);
    log.is_for_new_directory = node.address == NULL && (temporary != NULL || !is_initialised());
    WaitingRoom *waiting = NULL;
    os_raise_descriptor_limit();
    if (prepare(&pairs, &who, &log, &err, &waiting) != ST_OK || (until_eof != NULL && watch_input(&err) != ST_OK)) {
        waiting_close(waiting);
        return say_failed("serve", &err);
    }
    EngineOptions o = {.dir = temporary != NULL ? NULL : who.data,
                       .log = &log.log,
                       .serves = true,
                       .admin = user,
                       .locale = locale,
                       .password = password_file != NULL ? password : NULL,
                       .settings = pairs.v,
                       .n_settings = pairs.n,
                       .reload_asked = os_signal_raise_reload};
    os_fatal_signals_take(&log.log);
    int status;
    if (node.address != NULL) {
        status = serve_node(&node, &o, &who, waiting, &log);
    } else {
        o.failed = stop_note_failure; /* a node opens another engine instead */
        status = base != NULL ? serve_branch(o, &who, waiting, &log) : serve(&o, &who, waiting, &log);
        waiting_close(waiting);
    }
    os_fatal_signals_done();
    program_log_done(&log);
    return status;
}
