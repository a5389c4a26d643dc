/*
 * cli/connect_options.h: the options that say which database a command works on. `shell` and `import` share them.
 */
#ifndef RDB_CLI_CONNECT_OPTIONS_H
#define RDB_CLI_CONNECT_OPTIONS_H

#include "cli/key_option.h"
#include "cli/options.h"
#include "cli/shell_state.h"

enum { EXIT_STOPPED = 3, EXIT_INTERRUPTED = 130 };

typedef struct ConnectOptions {
    const char *data, *host, *port, *user, *database, *where, *key_file;
    const char *sslmode, *sslrootcert, *sslcert, *sslkey;
    bool replicates; /* a physical replication connection */
    PasswordPrompt prompt;
} ConnectOptions;

/* Rows of a table of options, which store into the ConnectOptions `o`. CONNECT_ARGUMENT follows other arguments. */
/* clang-format off */
#define CONNECT_OPTIONS(o)                                                                                             \
    {"data", 0, "DIR", "opens a data directory in this process, a new one when\n"                                      \
     "there is none; no server may run on it", &(o).data, NULL, false},                                                \
    {"database", 'd', "NAME", "database ($PGDATABASE, else the role's name)", &(o).database, NULL, false},             \
    SERVER_OPTIONS(o)
#define SERVER_OPTIONS(o)                                                                                              \
    KEY_FILE_OPTION((o).key_file), LOGIN_OPTIONS(o)
#define LOGIN_OPTIONS(o)                                                                                               \
    {"host", 'h', "HOST", "connects to a server: name, address, or directory of a\n"                                   \
     "Unix socket ($PGHOST, else 127.0.0.1)", &(o).host, NULL, false},                                                 \
    {"port", 'p', "N", "its port ($PGPORT, else 5432)", &(o).port, NULL, false},                                       \
    {"user", 'U', "NAME", "role ($PGUSER, else postgres)", &(o).user, NULL, false},                                    \
    {"sslmode", 0, "MODE", "disable, prefer, require, verify-ca (its certificate), or\n"                               \
     "verify-full (and its host name) ($PGSSLMODE, else prefer)", &(o).sslmode, NULL, false},                          \
    {"sslrootcert", 0, "FILE", "who has signed the server's certificate; system = whom\n"                              \
     "this machine trusts ($PGSSLROOTCERT, else\n~/.postgresql/root.crt)", &(o).sslrootcert, NULL, false},             \
    {"sslcert", 0, "FILE", "certificate to show ($PGSSLCERT, else\n~/.postgresql/postgresql.crt)",                     \
     &(o).sslcert, NULL, false},                                                                                       \
    {"sslkey", 0, "FILE", "its key ($PGSSLKEY, else ~/.postgresql/postgresql.key)", &(o).sslkey, NULL, false}
#define CONNECT_ARGUMENT(o)                                                                                            \
    {NULL, 0, "[DATABASE or URI]", "postgresql://user@host:port/database?sslmode=require, or\n"                        \
     "\"host=... user=...\"", &(o).where, NULL, false}
/* clang-format on */

/*
 * Connects a shell that reads no input of its own, calls `job` with it, and closes it. Returns the exit status, which
 * is EXIT_STOPPED after Ctrl-C.
 */
int shell_run_job(const Command *command, const ConnectOptions *target, void (*job)(Shell *s));
/*
 * Connects a shell to the database that `o` names, runs `job` with it, closes it, and returns the exit status. Unlike
 * shell_run_job, it allows the shell a terminal. `prepare`, which may be NULL, runs before the shell connects, and
 * returns false after reporting an error. That, like conflicting options, gives EXIT_USAGE.
 */
int shell_start(const Command *c, const ConnectOptions *o, bool (*prepare)(Shell *s), bool typed,
                void (*job)(Shell *s));

#endif
