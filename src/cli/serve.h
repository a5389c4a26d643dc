/*
 * cli/serve.h: what `rustdb serve` shares between a single server (serve.c) and a cluster's node (serve_node.c).
 * Private.
 */
#ifndef RDB_CLI_SERVE_H
#define RDB_CLI_SERVE_H

#include "cli/cli_int.h"
#include "cli/run_as.h"
#include "pgwire/protocol.h"

/* ---- serve.c ---- */

/* It has only the protocols and their service. */
extern const ServerOptions SERVE_ALL_PROTOCOLS;

/*
 * Starts a server with all protocols, on the sockets of `waiting`; NULL: on those that the settings name. `more` brings
 * the options `cluster`, `failed` and `arg`.
 */
STATUS serve_start_server(Engine *e, WaitingRoom *waiting, const ServerOptions *more, Error *err, Server **out_server);
/* Calls `open`. SIGTERM and SIGINT meanwhile close `waiting`, which may be NULL, and end the process. */
STATUS serve_open_heeding_signals(Status (*open)(void *arg, Error *err), void *arg, Log *log, WaitingRoom *waiting,
                                  Error *err);
/* Logs the user that the process has changed to, or a warning if it runs as root. */
void serve_tell_user(Log *log, const RunAs *who);
/* Tells a service manager that the start is over, so that it starts the units that come after this one. */
void serve_tell_ready(Log *log);

/* ---- serve_branch.c ---- */

/* What a branch has in place of its base's setting. */
typedef struct BranchSetting {
    const char *name, *value;
    bool is_fixed; /* --set cannot change it */
} BranchSetting;
enum { BRANCH_SETTINGS_COUNT = 12 };
extern const BranchSetting BRANCH_SETTINGS[BRANCH_SETTINGS_COUNT];

/* Refuses a base that cannot be branched, and values of --set that a branch cannot have. */
STATUS serve_branch_check(const char *base, const OptionValues *sets, Error *err);

/* ---- serve_node.c ---- */

enum { JOIN_TOKEN_BYTES = 8192 };

typedef struct NodeArguments {
    const char *address, *token_file; /* --cluster and --join; NULL = not given */
    char token[JOIN_TOKEN_BYTES];
} NodeArguments;

/*
 * Checks the two options against each other and against the directory, and reads the token. `initialises`: an option
 * for a new database was given. Returns an exit status, after one line on standard error if that is not EXIT_WELL.
 */
int serve_node_check(NodeArguments *arguments, const char *data, bool initialises);
/* Runs the node until it is told to stop or ends by itself, and returns the exit status. Closes `waiting`. */
int serve_node(const NodeArguments *arguments, const EngineOptions *o, const RunAs *who, WaitingRoom *waiting,
               ProgramLog *log);

#endif
