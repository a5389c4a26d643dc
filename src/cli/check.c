/*
 * cli/check.c: `rustdb check DIR`: the verifier over a data directory that nobody has open.
 *
 * Recovery, an upgrade and purge come before the verifier. They run on an overlay, so the directory stays as it is.
 */
#include <stdlib.h>
#include <string.h>

#include "base/try.h"
#include "boot/boot.h"
#include "catalog/catalog.h"
#include "cli/cli_int.h"
#include "cli/key_option.h"
#include "cluster/node.h"
#include "os/overlay.h"
#include "os/thread.h"
#include "os/tree.h"
#include "storage/archive/backup_label.h"
#include "storage/seal/keyring.h"

static const char *dir, *verbose, *key_file;
static const Option options[] = {
    {NULL, 0, "DIR", "data directory; no server may run on it", &dir, NULL, true},
    {"verbose", 'v', NULL, "names each table", &verbose, NULL, false},
    KEY_FILE_OPTION(key_file),
};
const Command check_command = {
    .name = "check",
    .summary = "Verifies a data directory: pages, each index against its table, leaks.",
    .more = "Changes no file; after a crash it recovers into $TMPDIR. Exit status 0 only when all is well.\n"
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

/* ---- a single server ---- */

/* The settings that name the master keys. Further groups have none of their own. */
static const char *const KEY_SETTINGS[] = {"encryption_key_file", "encryption_key_command"};
enum { OWN_SETTINGS = 2 }; /* of check_main, before that of the key file */

typedef struct Server {
    EngineOptions options;
    CatalogCheck check;
    Error err;
    Budget *budget;
    StrBuf keys[ARRAY_LEN(KEY_SETTINGS)];
} Server;

static Status check_home(Server *s)
{
    Engine *engine = NULL;
    TRY(engine_open(&s->options, &s->err, &engine));
    Status st = engine_check(engine, &s->check, &s->err);
    for (size_t i = 0; st == ST_OK && i < ARRAY_LEN(KEY_SETTINGS); i++) {
        st = engine_setting_text(engine, KEY_SETTINGS[i], &s->keys[i]);
    }
    engine_close(engine, !vfs_is_temporary(s->options.vfs));
    return st;
}

static void report_of_group(void *name, const char *text)
{
    printf("group %s: %s\n", (const char *)name, text);
}

static Status check_group_directory(Server *s, const char *path, uint32_t group)
{
    const char *settings[2 * (OWN_SETTINGS + ARRAY_LEN(KEY_SETTINGS))];
    EngineOptions o = s->options;
    Engine *engine = NULL;
    memcpy(settings, o.settings, sizeof *settings * 2 * OWN_SETTINGS);
    for (size_t i = 0; i < ARRAY_LEN(KEY_SETTINGS); i++) {
        settings[2 * (OWN_SETTINGS + i)] = KEY_SETTINGS[i];
        settings[2 * (OWN_SETTINGS + i) + 1] = s->keys[i].len > 0 ? s->keys[i].p : "";
    }
    o.key_home = dir;
    o.group = group;
    o.settings = settings;
    o.n_settings = ARRAY_LEN(settings) / 2;
    TRY(vfs_open_tree(s->options.vfs, path, s->budget, &s->err, &o.vfs));
    Status st = engine_open(&o, &s->err, &engine);
    st = st == ST_OK ? engine_check(engine, &s->check, &s->err) : st;
    engine_close(engine, !vfs_is_temporary(s->options.vfs));
    vfs_free(o.vfs);
    return st;
}

/* Opening a group of an unfinished restore would end its recovery without the archive. */
static Status check_group(void *arg, const char *name)
{
    Server *s = arg;
    char path[PATH_MAX], group[NAME_MAX + 1];
    bool is_backup = false;
    if (name[strspn(name, "0123456789")] != '\0') {
        return ST_OK;
    }
    (void)snprintf(group, sizeof group, "%s", name);
    (void)snprintf(path, sizeof path, "groups/%s/%s", name, BACKUP_LABEL_FILE);
    TRY(vfs_exists(s->options.vfs, path, &s->err, &is_backup));
    (void)snprintf(path, sizeof path, "groups/%s", name);
    s->check.report = report_of_group;
    s->check.arg = group;
    const Status st = is_backup ? err_set(&s->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "its restore is not finished")
                                : check_group_directory(s, path, (uint32_t)strtoul(name, NULL, 10));
    s->check.arg = NULL;
    if (st != ST_OK) {
        printf("group %s cannot be checked: %s\n", name, s->err.message != NULL ? s->err.message : status_text(st));
        s->check.problems++;
        err_clear(&s->err);
    }
    return ST_OK;
}

static Status check_groups(Server *s)
{
    bool has_groups = false;
    TRY(vfs_exists(s->options.vfs, "groups", &s->err, &has_groups));
    return has_groups ? vfs_list(s->options.vfs, "groups", check_group, s, &s->err) : ST_OK;
}

static int check_server(const EngineOptions *o, Budget *budget)
{
    Server s = {.options = *o, .budget = budget, .check = {.report = report, .progress = verbose != NULL ? progress : NULL}};
    const int64_t begin_us = os_monotonic_us();
    s.options.group = group_of_directory(dir);
    err_clear(&s.err);
    for (size_t i = 0; i < ARRAY_LEN(s.keys); i++) {
        strbuf_init(&s.keys[i], budget);
    }
    Status st = check_home(&s);
    st = st == ST_OK ? check_groups(&s) : st;
    for (size_t i = 0; i < ARRAY_LEN(s.keys); i++) {
        strbuf_done(&s.keys[i]);
    }
    if (st != ST_OK) {
        return say_failed("check", &s.err);
    }
    const CatalogCheck c = s.check;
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

/* ---- a node, and the command ---- */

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

static int check_directory(const EngineOptions *o, Budget *budget)
{
    return is_node_directory(dir) ? check_node(o) : check_server(o, budget);
}

typedef struct KeyringFile {
    uint64_t generation; /* 0: there is none */
    size_t bytes;
} KeyringFile;

static KeyringFile keyring_file_of(Vfs *vfs, Budget *budget)
{
    KeyringLabel label = {0};
    Error err;
    File *file = NULL;
    uint64_t size = 0;
    err_clear(&err);
    const bool is_open = vfs_open(vfs, KEYRING_FILE, FILE_READONLY, &err, &file) == ST_OK;
    char *bytes = is_open && file_size(file, &err, &size) == ST_OK && size > 0 ? mem_alloc(budget, size) : NULL;
    const bool is_read = bytes != NULL && file_read(file, bytes, size, 0, &err) == ST_OK &&
                         keyring_peek((Str){bytes, size}, &err, &label) == ST_OK;
    mem_free(budget, bytes, bytes != NULL ? size : 0);
    file_close(file);
    return (KeyringFile){is_read ? label.generation : 0, size};
}

/* The operator who names a new first master key may discard the old one afterwards, so that change must last. */
static int seal_with_new_key(EngineOptions o, Budget *budget)
{
    Error err;
    err_clear(&err);
    printf("The first master key is new. The directory is opened for writing, to seal its keyring with that key.\n");
    if (vfs_open_data_dir(budget, dir, false, &err, &o.vfs) != ST_OK) {
        return say_failed("check", &err);
    }
    const int status = check_directory(&o, budget);
    vfs_free(o.vfs);
    return status;
}

static int check_overlay(EngineOptions o, Budget *budget)
{
    Error err;
    err_clear(&err);
    if (vfs_open_overlay(budget, dir, &err, &o.vfs) != ST_OK) {
        return say_failed("check", &err);
    }
    const KeyringFile before = keyring_file_of(o.vfs, budget);
    const int status = check_directory(&o, budget);
    const KeyringFile after = keyring_file_of(o.vfs, budget);
    vfs_free(o.vfs);
    const bool has_new_master = after.generation > before.generation && after.bytes == before.bytes;
    return status == EXIT_WELL && has_new_master ? seal_with_new_key(o, budget) : status;
}

int check_main(int argc, char **argv)
{
    ProgramLog log;
    Budget budget;
    char key_path[PATH_MAX];
    OptionsResult r = options_parse(&check_command, argc, argv);
    if (r != OPTIONS_OK) {
        return r == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    program_log_init(&log, LOG_WARNING);
    key_file = key_file_rereadable(key_file);
    /* No old audit records are removed, and no key is made. */
    const char *const settings[] = {"audit", "none", "key_rotation_interval", "0", "encryption_key_file", key_file_setting(key_file, key_path)};
    EngineOptions o = {.log = &log.log, .settings = settings, .n_settings = OWN_SETTINGS + (key_file != NULL), .must_exist = true};
    o.no_threads = true; /* the verifier must be the only writer */
    budget_init(&budget, "check", NULL, 0, 0);
    const int status = check_overlay(o, &budget);
    budget_done(&budget);
    return status;
}
