/*
 * cli/cli_int.h: what the commands share. Private.
 */
#ifndef RDB_CLI_CLI_INT_H
#define RDB_CLI_CLI_INT_H

#include <stdio.h>

#include "base/observe/log.h"
#include "cli/cli.h"
#include "cli/options.h"
#include "client/password_file.h"
#include "session/engine/engine.h"
#include "settings/settings.h"

enum { EXIT_WELL = 0, EXIT_FAILED = 1, EXIT_USAGE = 2 };

int serve_main(int argc, char **argv);
int shell_main(int argc, char **argv);
int import_main(int argc, char **argv);
int backup_main(int argc, char **argv);
extern const Command backup_command;
int restore_main(int argc, char **argv);
int archive_main(int argc, char **argv);
int check_main(int argc, char **argv);
int repair_main(int argc, char **argv);
int audit_main(int argc, char **argv);
int cluster_main(int argc, char **argv);
extern const Command cluster_command;
int migrate_main(int argc, char **argv);
extern const Command migrate_command;
int record_main(int argc, char **argv);
int replay_main(int argc, char **argv);
extern const Command record_command, replay_command;
int stress_main(int argc, char **argv);
extern const Command restore_command, archive_command;
extern const Command serve_command, shell_command, import_command, check_command, repair_command, audit_command,
    stress_command;

/* "rustdb serve: message (detail)": one line on standard error. Returns EXIT_FAILED. */
int say_failed(const char *command, const Error *err);

bool is_node_directory(const char *data); /* Has it joined or founded a cluster, or begun to join one? */
bool is_replica_directory(const char *data); /* Is it groups/ID of such a node? */
uint32_t group_of_directory(const char *data); /* Returns ID for groups/ID of another data directory, and otherwise 0. */

/* ---- the log of a program: standard error or a file ---- */

typedef struct ProgramLog {
    Log log;
    FILE *_Atomic file;
    const char *path; /* NULL = standard error */
    bool is_for_new_directory; /* the server is about to initialise it */
    struct LogOutput *output; /* NULL until it is configured */
} ProgramLog;

void program_log_init(ProgramLog *l, LogLevel level); /* standard error, text */
/* As log_file, log_format and log_min_messages say. Strings live as long as the program. */
STATUS program_log_configure(ProgramLog *l, ServerSettings *settings, Error *err);
/* Those of `dir`/rustdb.conf and the given ones (name, value, ...) above them: read and checked before anything is opened. */
STATUS program_settings(const char *dir, const char *const *given, uint32_t n_given, Budget *budget, Error *err,
                        ServerSettings **out_settings);
void program_log_set_level(ProgramLog *l, int64_t word);          /* a value of log_min_messages */
void program_log_reopen(ProgramLog *l, ServerSettings *settings); /* after the file was moved away */
void program_log_rotate(ProgramLog *l, ServerSettings *settings); /* the same, and the collector begins new files */
void program_log_done(ProgramLog *l);

#endif
