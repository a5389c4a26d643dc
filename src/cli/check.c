/*
 * cli/check.c: `rustdb check DIR`: the verifier over a data directory that nobody has open.
 */
#include "boot/boot.h"
#include "catalog/catalog.h"
#include "cli/cli_int.h"
#include "cli/key_option.h"
#include "cluster/node.h"
#include "os/thread.h"

static const char *dir, *verbose, *key_file;
static const Option options[] = {
    {NULL, 0, "DIR", "data directory; no server may run on it", &dir, NULL, true},
    {"verbose", 'v', NULL, "names each table", &verbose, NULL, false},
    KEY_FILE_OPTION(key_file),
};
const Command check_command = {
    .name = "check",
    .summary = "Verifies a data directory: pages, each index against its table, leaks.",
    .more = "Recovers first if the server did not stop cleanly. Exit status 0 only when all is well.\n"
            "Of a cluster's node it verifies the log and the pages, of all its groups.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

static void report(void *arg, const char *text)
{
    (void)arg;
    printf("%s\n", text);
}

static void progress(void *arg, const char *database, const char *table)
{
    (void)arg;
    printf("checking %s.%s\n", database, table);
}

static int check(Engine *engine)
{
    Error err;
    CatalogCheck c = {.report = report, .progress = verbose != NULL ? progress : NULL};
    int64_t begin_us = os_monotonic_us();
    err_clear(&err);
    if (engine_check(engine, &c, &err) != ST_OK) {
        return say_failed("check", &err);
    }
    printf("%llu tables with %llu rows, %llu indexes with %llu entries checked in %.1f s: ",
           (unsigned long long)c.tables, (unsigned long long)c.rows, (unsigned long long)c.indexes,
           (unsigned long long)c.entries, (double)(os_monotonic_us() - begin_us) / 1e6);
    if (c.problems != 0) {
        printf("%llu problems\n", (unsigned long long)c.problems);
        (void)fflush(stdout);
        (void)fprintf(stderr, "Restore a backup, or run \"rustdb repair\" on the directory.\n");
        return EXIT_FAILED;
    }
    printf("all is well\n");
    return EXIT_WELL;
}

static int check_node(const EngineOptions *o)
{
    Error err;
    StoreCheck c = {.report = report};
    err_clear(&err);
    if (cluster_check(o, &c, &err) != ST_OK) {
        return say_failed("check", &err);
    }
    printf("the log and %llu pages of a cluster's node checked: ", (unsigned long long)c.pages);
    if (c.problems != 0) {
        printf("%llu problems\n", (unsigned long long)c.problems);
        (void)fflush(stdout);
        (void)fprintf(stderr, "Remove the node from its cluster, and add it again with an empty directory.\n");
        return EXIT_FAILED;
    }
    printf("all is well\n");
    return EXIT_WELL;
}

int check_main(int argc, char **argv)
{
    Error err;
    ProgramLog log;
    Engine *engine;
    char key_path[PATH_MAX];
    OptionsResult r = options_parse(&check_command, argc, argv);
    if (r != OPTIONS_OK) {
        return r == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    err_clear(&err);
    program_log_init(&log, LOG_WARNING);
    /* No old audit records are removed, and no key is made. */
    const char *const settings[] = {"audit", "none", "key_rotation_interval", "0", "encryption_key_file", key_file_setting(key_file, key_path)};
    EngineOptions o = {.dir = dir, .log = &log.log, .settings = settings, .n_settings = key_file != NULL ? 3 : 2, .must_exist = true};
    o.leaves_archive = true;
    if (is_node_directory(dir)) {
        return check_node(&o);
    }
    if (engine_open(&o, &err, &engine) != ST_OK) {
        return say_failed("check", &err);
    }
    int status = check(engine);
    engine_close(engine, true);
    return status;
}
