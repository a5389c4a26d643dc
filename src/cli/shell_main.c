/*
 * cli/shell_main.c: the command line of `rustdb shell`: its options, the commands and files that it runs, its exit status.
 *
 * The shell's exit status tells of every failure, and psql's does not. -X, which scripts for psql pass, selects psql's
 * (Shell.as_psql).
 */
#include <unistd.h>

#include "cli/cli_int.h"
#include "cli/connect_options.h"

enum { NAME_BYTES = 80, PSQL_EXIT_NO_CONNECTION = 2 };

static ConnectOptions connect_to;
static const char *quiet, *tuples_only, *unaligned, *expanded, *csv;
static const char *as_psql, *single_transaction, *list, *output, *version, *user_argument;
static OptionValues actions, settings, prompts;

static const Option options[] = {
    CONNECT_OPTIONS(connect_to),
    {"dbname", 0, "NAME", "the same as --database", &connect_to.database, NULL, false},
    {"username", 0, "NAME", "the same as --user", &connect_to.user, NULL, false},
    {"no-password", 'w', NULL, "never asks for a password", NULL, &prompts, false},
    {"password", 'W', NULL, "asks for a password before connecting", NULL, &prompts, false},
    {"command", 'c', "SQL", "runs it and ends; any number of times", NULL, &actions, false},
    {"file", 'f', "FILE", "runs the statements of a file and ends; any number of\ntimes; - = standard input", NULL,
     &actions, false},
    {"single-transaction", '1', NULL, "runs all commands and files in one transaction", &single_transaction, NULL,
     false},
    {"list", 'l', NULL, "lists the databases and ends", &list, NULL, false},
    {"no-psqlrc", 'X', NULL, "runs scripts as psql -X does, with its exit statuses", &as_psql, NULL, false},
    {"set", 'v', "NAME=VALUE", "sets a variable, as \\set", NULL, &settings, false},
    {"variable", 0, "NAME=VALUE", "the same as --set", NULL, &settings, false},
    {"echo-all", 'a', NULL, "prints each line of a script", NULL, &settings, false},
    {"echo-queries", 'e', NULL, "prints each statement that is sent", NULL, &settings, false},
    {"echo-errors", 'b', NULL, "prints each statement that fails", NULL, &settings, false},
    {"echo-hidden", 'E', NULL, "prints the queries of \\d and the like", NULL, &settings, false},
    {"output", 'o', "FILE", "writes results to a file or |COMMAND, as \\o", &output, NULL, false},
    {"pset", 'P', "NAME=VALUE", "how results look, as \\pset: format=json", NULL, &settings, false},
    {"tuples-only", 't', NULL, "rows alone, without names and their number", &tuples_only, NULL, false},
    {"no-align", 'A', NULL, "columns are not aligned", &unaligned, NULL, false},
    {"field-separator", 'F', "TEXT", "separates columns with -A (default |)", NULL, &settings, false},
    {"record-separator", 'R', "TEXT", "separates rows with -A (default: a newline)", NULL, &settings, false},
    {"field-separator-zero", 'z', NULL, "a zero byte separates columns with -A", NULL, &settings, false},
    {"record-separator-zero", '0', NULL, "a zero byte ends each row with -A", NULL, &settings, false},
    {"expanded", 'x', NULL, "a line for each value", &expanded, NULL, false},
    {"csv", 0, NULL, "results as CSV", &csv, NULL, false},
    {"quiet", 'q', NULL, "results alone, without what statements say they did", &quiet, NULL, false},
    {"version", 'V', NULL, "prints the version and ends", &version, NULL, false},
    CONNECT_ARGUMENT(connect_to),
    {NULL, 0, "[USER]", "the role, unless --user is given", &user_argument, NULL, false},
};
const Command shell_command = {
    .name = "shell",
    .summary = "Runs SQL statements, typed or from a file, on a server or a data directory.",
    .more =
        "\\? lists the commands of the shell itself; they are psql's. A password comes from $PGPASSWORD or ~/.pgpass, "
        "or is asked "
        "for.\n"
        "With -c, -f or input that is no terminal the exit status is 1 when a statement failed, 3 when ON_ERROR_STOP\n"
        "(-v ON_ERROR_STOP=1) ended it there. With -X it is psql's: 1 when the last -c failed, 2 without a "
        "connection,\n"
        "3 when ON_ERROR_STOP ended a file, else 0.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

/* ---- settings ---- */

static bool set_variable(Shell *s, const char *name, const char *value)
{
    if (!variable_name_valid(str_from(name))) {
        fprintf(stderr, "rustdb shell: invalid variable name: \"%s\"\n", name);
        return false;
    }
    return variable_has_effect(s, name, value) && variables_set(&s->variables, str_from(name), str_from(value));
}

static bool apply_setting(Shell *s, char letter, const char *argument)
{
    char name[NAME_BYTES];
    const size_t n = strcspn(argument, "=");
    const char *value = argument[n] == '=' ? argument + n + 1 : NULL;
    snprintf(name, sizeof name, "%.*s", (int)n, argument);
    switch (letter) {
    case 'F': return set_format(s, "fieldsep", argument);
    case 'R': return set_format(s, "recordsep", argument);
    case 'z': return set_format(s, "fieldsep_zero", NULL);
    case '0': return set_format(s, "recordsep_zero", NULL);
    case 'P': return set_format(s, name, value);
    case 'a': return set_variable(s, "ECHO", "all");
    case 'e': return set_variable(s, "ECHO", "queries");
    case 'b': return set_variable(s, "ECHO", "errors");
    case 'E': return set_variable(s, "ECHO_HIDDEN", "on");
    default: return set_variable(s, name, value != NULL ? value : "");
    }
}

static bool apply_options(Shell *s)
{
    s->as_psql = as_psql != NULL;
    s->format.tuples_only = tuples_only != NULL;
    s->format.expanded = expanded != NULL ? SWITCH_ON : SWITCH_OFF;
    s->format.layout = csv != NULL ? LAYOUT_CSV : unaligned != NULL ? LAYOUT_UNALIGNED : LAYOUT_ALIGNED;
    s->quiet = true; /* The settings are not confirmed. */
    for (unsigned i = 0; i < settings.n; i++) {
        if (!apply_setting(s, settings.letters[i], settings.v[i])) {
            return false;
        }
    }
    s->quiet = quiet != NULL;
    return target_open(s, &s->target, output);
}

/* ---- commands and files ---- */

static int psql_status = PSQL_EXIT_NO_CONNECTION; /* until a job has run */

static void run_action(Shell *s, char letter, const char *argument)
{
    const bool failed_before = s->failed;
    bool was_read = false;
    s->failed = false;
    if (letter == 'f' && strcmp(argument, "-") == 0) {
        read_input(s, stdin, NULL);
        was_read = true;
    } else if (letter == 'f') {
        was_read = read_file(s, argument);
        s->stopped |= !was_read && stops_on_error(s);
    } else if (argument[0] == '\\') {
        echo_text(s, ECHO_ALL, str_from(argument + 1));
        run_command(s, str_from(argument));
    } else {
        echo_text(s, ECHO_ALL, str_from(argument));
        run_text(s, str_from(argument), NULL);
    }
    if (was_read) {
        psql_status = s->stopped ? EXIT_STOPPED : EXIT_WELL;
    } else {
        psql_status = s->failed ? EXIT_FAILED : EXIT_WELL;
    }
    s->failed |= failed_before;
    s->quit &= !s->as_psql || s->disconnected; /* psql's \q ends only its own file. */
}

static void run_actions(Shell *s)
{
    for (unsigned i = 0; i < actions.n && !s->quit && !s->stopped; i++) {
        run_action(s, actions.letters[i], actions.v[i]);
    }
}

static bool control_transaction(Shell *s, const char *statement)
{
    Table none;
    table_init(&none, &s->budget);
    const bool ok = run_text(s, str_from(statement), &(Fate){.keep = &none});
    table_done(&none);
    if (!ok) {
        s->failed = true;
        s->stopped |= stops_on_error(s);
        psql_status = s->stopped ? EXIT_STOPPED : psql_status;
    }
    return ok;
}

static void run_in_transaction(Shell *s)
{
    if (control_transaction(s, "BEGIN")) {
        run_actions(s);
        if (!s->disconnected) {
            control_transaction(s, s->stopped ? "ROLLBACK" : "COMMIT");
        }
    }
}

static void run_batch(Shell *s)
{
    if (list != NULL) {
        run_action(s, 'c', "\\l");
    } else if (single_transaction != NULL) {
        run_in_transaction(s);
    } else {
        run_actions(s);
    }
    if (s->disconnected) {
        psql_status = PSQL_EXIT_NO_CONNECTION;
    }
}

static void run_interactively(Shell *s)
{
    if (!s->quiet) {
        printf("RustDB " RDB_VERSION ". Type \"help\" for help.\n");
        tell_encryption(s);
        printf("\n");
    }
    read_input(s, stdin, NULL);
    fputs(s->quit ? "" : "\\q\n", stdout);
    s->failed = s->stopped = false;
    psql_status = EXIT_WELL;
}

static int connect_and_run(void)
{
    const bool interactive = actions.n == 0 && list == NULL && isatty(STDIN_FILENO);
    if (interactive && single_transaction != NULL) {
        fprintf(stderr, "rustdb shell: -1 needs -c, -f or input that is no terminal\n");
        return EXIT_USAGE;
    }
    if (actions.n == 0) {
        actions = (OptionValues){.v = {"-"}, .letters = {'f'}, .n = 1};
    }
    if (connect_to.user == NULL) {
        connect_to.user = user_argument;
    }
    if (list != NULL && connect_to.database == NULL && connect_to.where == NULL) {
        connect_to.database = "postgres";
    }
    if (prompts.n > 0) {
        connect_to.prompt = prompts.letters[prompts.n - 1] == 'w' ? PASSWORD_NEVER : PASSWORD_FIRST;
    }
    return shell_start(&shell_command, &connect_to, apply_options, interactive,
                       interactive ? run_interactively : run_batch);
}

int shell_main(int argc, char **argv)
{
    const OptionsResult r = options_parse(&shell_command, argc, argv);
    if (r == OPTIONS_HELP) {
        return EXIT_WELL;
    }
    if (r == OPTIONS_OK && version != NULL) {
        printf("rustdb " RDB_VERSION "\n");
        return EXIT_WELL;
    }
    const int status = r == OPTIONS_OK ? connect_and_run() : EXIT_USAGE;
    if (as_psql == NULL) {
        return status;
    }
    return status == EXIT_USAGE ? EXIT_FAILED : psql_status;
}
