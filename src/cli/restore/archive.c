/*
 * cli/restore/archive.c: `rustdb archive list`, `verify` and `prune`. None needs a key or a stopped server.
 */
#include <inttypes.h>

#include "backup/groups.h"
#include "base/try.h"
#include "cli/backup/backup_int.h"
#include "s3/location.h"
#include "storage/archive/text.h"
#include "storage/archive/upkeep.h"

enum { PROGRESS_EVERY_US = 10000000 };

static const char *action, *directory, *backup_path, *dry_run;
static const Option options[] = {
    {NULL, 0, "list|verify|prune",
     "list: shows the histories, and how far each can be restored\nverify: reads all files, and looks for gaps\n"
     "prune: removes the log that is older than a backup",
     &action, NULL, true},
    {NULL, 0, "DIR", "the archive, or its s3:// address; a server may be writing to it", &directory, NULL, true},
    {"backup", 0, "DIR", "for prune: the oldest backup that is kept", &backup_path, NULL, false},
    {"dry-run", 'n', NULL, "for prune: only counts the files", &dry_run, NULL, false},
};
const Command archive_command = {
    .name = "archive",
    .summary = "Lists, verifies or prunes an archive of the log.",
    .more = "Prune verifies the backup first. Older backups can afterwards be restored only to their own end.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

/* ---- list and verify ---- */

static void print_history(const ArchivedHistory *h)
{
    char id[HISTORY_TEXT_BYTES];
    history_id_text(h->id, id);
    printf("history %s\n", id);
    if (h->parent.v != 0) {
        history_id_text(h->parent, id);
        printf("  left history %s at LSN %s, on %s\n", id, position_text(h->fork).text, moment_text(h->fork_us).text);
    }
    if (h->n_files > 0) {
        printf("  log from LSN %s to %s, in %" PRIu64 " file%s\n", position_text(h->start).text,
               position_text(h->end).text, h->n_files, h->n_files == 1 ? "" : "s");
    }
    if (h->complete_us != 0) {
        printf("  complete up to %s\n", moment_text(h->complete_us).text);
    }
}

static void files_verified(void *arg, uint64_t done, uint64_t total)
{
    int64_t *shown_us = arg;
    if (os_monotonic_us() - *shown_us >= PROGRESS_EVERY_US) {
        *shown_us = os_monotonic_us();
        (void)fprintf(stderr, "%" PRIu64 " of %" PRIu64 " files\n", done, total);
    }
}

static Status list_histories(Ctx *cx, Vfs *archive, bool verifies)
{
    ArchivedHistories histories = {.budget = cx->budget};
    int64_t shown_us = os_monotonic_us();
    Status st = archive_describe(cx, archive, &histories);
    if (st == ST_OK && histories.n == 0) {
        st = err_set(cx->err, ST_FILE_NOT_FOUND, "\"%s\" is not an archive: it has no file *.history",
                     vfs_root(archive));
    }
    for (size_t i = 0; st == ST_OK && i < histories.n; i++) {
        st = verifies ? archive_verify(cx, archive, histories.v[i].id, files_verified, &shown_us) : ST_OK;
        if (st == ST_OK) {
            print_history(&histories.v[i]);
        }
    }
    VEC_DONE(&histories);
    return st;
}

static Status list_group(Ctx *cx, Vfs *archive, uint32_t group, bool verifies)
{
    Vfs *own = NULL;
    TRY(archive_open_group(cx, archive, group, &own));
    printf("group %" PRIu32 ":\n", group);
    const Status st = list_histories(cx, own, verifies);
    vfs_free(own);
    return st;
}

static Status list(Ctx *cx, Vfs *archive, bool verifies)
{
    GroupNumbers groups = {.budget = cx->budget};
    TRY(list_histories(cx, archive, verifies));
    Status st = archive_list_groups(cx, archive, &groups);
    for (size_t i = 0; st == ST_OK && i < groups.n; i++) {
        st = backup_name_group(list_group(cx, archive, groups.v[i], verifies), groups.v[i], cx->err);
    }
    VEC_DONE(&groups);
    if (st == ST_OK && verifies) {
        printf("the archive is intact\n");
    }
    return st;
}

/* ---- prune ---- */

static Status prune_before(Ctx *cx, Vfs *archive, const BackupLabel *label, const char *whose)
{
    uint64_t files = 0;
    TRY(archive_prune(cx, archive, label, dry_run != NULL, &files));
    printf("%s%s %" PRIu64 " file%s with log before LSN %s\n", whose, dry_run != NULL ? "would remove" : "removed",
           files, files == 1 ? "" : "s", position_text(label->start).text);
    return ST_OK;
}

static Status prune_group(Ctx *cx, Vfs *archive, Vfs *backup, uint32_t group)
{
    char whose[sizeof "group 4294967295: "];
    BackupLabel label = {0};
    Vfs *own = NULL;
    (void)snprintf(whose, sizeof whose, "group %" PRIu32 ": ", group);
    TRY(backup_read_group_label(cx, backup, group, &label));
    TRY(archive_open_group(cx, archive, group, &own));
    const Status st = prune_before(cx, own, &label, whose);
    vfs_free(own);
    return st;
}

static Status prune_all(Ctx *cx, Vfs *archive, Vfs *backup)
{
    GroupNumbers groups = {.budget = cx->budget};
    BackupLabel label = {0};
    TRY(backup_label_read(cx, backup, &label));
    TRY(prune_before(cx, archive, &label, ""));
    Status st = backup_list_groups(cx, backup, &groups);
    for (size_t i = 0; st == ST_OK && i < groups.n; i++) {
        st = backup_name_group(prune_group(cx, archive, backup, groups.v[i]), groups.v[i], cx->err);
    }
    VEC_DONE(&groups);
    return st;
}

/* The log before a backup that cannot be restored may be the only way back. */
static Status prune(Ctx *cx, Vfs *archive)
{
    Progress progress = {.begin_us = os_monotonic_us()};
    Manifest manifest;
    Vfs *backup = NULL;
    manifest_init(&manifest, cx->budget);
    Status st = backup_open_verified(cx, backup_path, &progress, &manifest, &backup);
    st = st == ST_OK ? prune_all(cx, archive, backup) : st;
    manifest_done(&manifest);
    vfs_free(backup);
    return st;
}

static Status act(Ctx *cx)
{
    Vfs *archive = NULL;
    TRY(location_open(cx, NULL, directory, false, &archive));
    const Status st =
        strcmp(action, "prune") == 0 ? prune(cx, archive) : list(cx, archive, strcmp(action, "verify") == 0);
    vfs_free(archive);
    return st;
}

int archive_main(int argc, char **argv)
{
    const OptionsResult parsed = options_parse(&archive_command, argc, argv);
    if (parsed != OPTIONS_OK) {
        return parsed == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    const bool prunes = strcmp(action, "prune") == 0, verifies = strcmp(action, "verify") == 0;
    if (prunes ? backup_path == NULL
               : (!verifies && strcmp(action, "list") != 0) || backup_path != NULL || dry_run != NULL) {
        (void)fprintf(stderr, "rustdb archive: list DIR, verify DIR or prune DIR --backup OLDEST is needed; see rustdb "
                              "archive --help\n");
        return EXIT_USAGE;
    }
    return run_without_server("archive", act);
}
