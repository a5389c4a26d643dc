/*
 * cli/cli.c: chooses the command.
 */
#include <string.h>

#include "cli/cli_int.h"
#include "os/signal.h"

typedef struct Entry {
    const Command *command;
    int (*run)(int argc, char **argv);
} Entry;

static const Entry commands[] = {
    {&serve_command, serve_main},   {&shell_command, shell_main},   {&import_command, import_main},
    {&backup_command, backup_main}, {&restore_command, restore_main}, {&archive_command, archive_main},
    {&check_command, check_main},   {&repair_command, repair_main}, {&audit_command, audit_main},
    {&cluster_command, cluster_main}, {&migrate_command, migrate_main}, {&record_command, record_main},
    {&replay_command, replay_main}, {&stress_command, stress_main},
};

static void help(void)
{
    printf("RustDB " RDB_VERSION ", a relational database that speaks PostgreSQL's protocol and SQL.\n\n"
           "Usage: rustdb COMMAND [options]\n\n");
    for (unsigned i = 0; i < ARRAY_LEN(commands); i++) {
        printf("  %-10s%s\n", commands[i].command->name, commands[i].command->summary);
    }
    printf("\n  --help     this text; rustdb COMMAND --help: the options of a command\n"
           "  --version  the version\n\n"
           "To begin: rustdb serve --data DIR, then psql -h 127.0.0.1 -U postgres, or rustdb shell --host 127.0.0.1\n");
}

int cli_run(int argc, char **argv)
{
    os_signals_take();
    if (argc < 2) {
        fprintf(stderr, "rustdb: a command is missing; see rustdb --help\n");
        return EXIT_USAGE;
    }
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0 || strcmp(argv[1], "help") == 0) {
        help();
        return EXIT_WELL;
    }
    if (strcmp(argv[1], "--version") == 0) {
        printf("rustdb " RDB_VERSION "\n");
        return EXIT_WELL;
    }
    for (unsigned i = 0; i < ARRAY_LEN(commands); i++) {
        if (strcmp(argv[1], commands[i].command->name) == 0) {
            return commands[i].run(argc - 2, argv + 2);
        }
    }
    fprintf(stderr, "rustdb: unknown command %s; see rustdb --help\n", argv[1]);
    return EXIT_USAGE;
}
