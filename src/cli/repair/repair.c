/*
 * cli/repair/repair.c: `rustdb repair DIR`.
 *
 * Key idea: the whole repair is done on a copy first. So what it reports is what it has done and not a forecast, the
 * result is verified before anybody agrees to it, and until then the directory is untouched.
 */
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/try.h"
#include "boot/boot.h"
#include "catalog/catalog.h"
#include "cli/cli_int.h"
#include "cli/key_option.h"
#include "cli/repair/workspace.h"
#include "os/overlay.h"
#include "maintenance/mend.h"
#include "storage/pool/damage.h"

static const char *dir, *dry_run, *yes, *key_file;
static const Option options[] = {
    {NULL, 0, "DIR", "data directory; no server may run on it", &dir, NULL, true},
    {"dry-run", 'n', NULL, "says what would be done and lost, and changes nothing", &dry_run, NULL, false},
    {"yes", 'y', NULL, "does not ask", &yes, NULL, false},
    KEY_FILE_OPTION(key_file),
};
const Command repair_command = {
    .name = "repair",
    .summary = "Saves what can be saved of a damaged data directory.",
    .more =
        "Repairs a copy inside DIR, which needs as much free space as DIR takes. Then says what is lost, and asks.\n"
        "The original files are kept in DIR/before-repair-N. It is safe to interrupt it and run it again.\n"
        "Exit status 0 only when the directory is whole afterwards. Restore a backup instead if you have one.",
    .options = options,
    .n_options = ARRAY_LEN(options),
};

typedef struct Repair {
    Workspace workspace;
    Salvage salvage;
    bool has_changed_rows;
    StrBuf mended, lost; /* the findings, a line each */
    ConfChanges conf_changes;
} Repair;

static void note_finding(void *arg, Finding finding, const char *text)
{
    Repair *r = arg;
    strbuf_printf(finding == FINDING_MENDED ? &r->mended : &r->lost, "  %s\n", text);
}

static void say_step(const char *text)
{
    (void)fprintf(stderr, "%s\n", text);
}

/* ---- on the copy ---- */

static void note_first_problem(void *arg, const char *text)
{
    (void)err_set(arg, ST_CORRUPTED, "%s", text);
}

static Status open_copy(Vfs *copy, Salvage *salvage, Error *err, Engine **out_engine)
{
    char key_path[PATH_MAX];
    const char *const settings[] = {"encryption_key_file", key_file_setting(key_file, key_path)};
    const EngineOptions o = {.vfs = copy,
                             .settings = settings,
                             .n_settings = key_file != NULL,
                             .must_exist = true,
                             .no_threads = true,
                             .salvage = salvage,
                             .key_home = dir,
                             .group = group_of_directory(dir)};
    return engine_open(&o, err, out_engine);
}

/* As `rustdb check`, it changes nothing. The first problem is the error. */
static Status verify_copy(Repair *r, Error *err)
{
    Engine *engine = NULL;
    Vfs *overlay = NULL;
    Error problem;
    CatalogCheck check = {.arg = &problem, .report = note_first_problem, .stops_early = true};
    err_clear(&problem);
    TRY(vfs_open_overlay(r->workspace.budget, vfs_root(r->workspace.copy), err, &overlay));
    Status st = open_copy(overlay, NULL, err, &engine);
    st = st == ST_OK ? engine_check(engine, &check, err) : st;
    engine_close(engine, false);
    vfs_free(overlay);
    if (check.problems > 0) {
        err_copy(err, &problem);
        return ST_CORRUPTED;
    }
    return st;
}

static Status salvage_copy(Repair *r, Error *err)
{
    Engine *engine;
    TRY(open_copy(r->workspace.copy, &r->salvage, err, &engine));
    Status st = engine_checkpoint(engine, err); /* engine_close would not tell of a failure */
    engine_close(engine, st == ST_OK);
    salvage_report(&r->salvage, FINDING_MENDED, "The map of free space is rebuilt.");
    return st;
}

static Status repair_copy(Repair *r, Error *err)
{
    Workspace *w = &r->workspace;
    say_step("Copying the directory ...");
    TRY(workspace_copy(w, &r->salvage, err));
    TRY(engine_mend_files(w->copy, w->budget, &r->salvage, err, &r->conf_changes));
    say_step("Checking the copy ...");
    Status st = verify_copy(r, err);
    if (!status_is_damage(st) && st != ST_FILE_NOT_FOUND) {
        return st;
    }
    err_clear(err);
    say_step("Repairing the copy ...");
    TRY(salvage_copy(r, err));
    say_step("Checking the result ...");
    return verify_copy(r, err);
}

/* ---- with the operator ---- */

static void write_report(const Repair *r, StrBuf *out)
{
    if (r->mended.len > 0) {
        strbuf_printf(out, "Repaired without loss:\n%s", r->mended.p);
    }
    if (r->lost.len > 0) {
        strbuf_printf(out, "Lost, or to be looked at:\n%s", r->lost.p);
    } else {
        strbuf_puts(out, "Nothing is lost.\n");
    }
}

static bool operator_agrees(void)
{
    char answer[16];
    printf("Replace the files of \"%s\" by the repaired ones? The originals are kept. Type yes to go on: ", dir);
    (void)fflush(stdout);
    if (fgets(answer, sizeof answer, stdin) == NULL) {
        printf("\nThere is no answer; --yes gives it in advance.\n");
        return false;
    }
    answer[strcspn(answer, "\r\n")] = '\0';
    return strcmp(answer, "yes") == 0;
}

/* Sets the workspace ready if the repair is to take effect. */
static Status propose(Repair *r, Error *err)
{
    StrBuf report;
    Status st = ST_OK;
    strbuf_init(&report, r->workspace.budget);
    write_report(r, &report);
    if (report.failed || r->mended.failed || r->lost.failed) {
        st = err_set(err, ST_OUT_OF_MEMORY, NULL);
    } else {
        printf("%s", report.p);
        if (dry_run == NULL && (yes != NULL || operator_agrees())) {
            st = workspace_make_ready(&r->workspace, r->conf_changes, strbuf_str(&report), err);
        }
    }
    strbuf_done(&report);
    return st;
}

static int exchange(Workspace *w, Error *err)
{
    char originals[WORKSPACE_NAME_BYTES];
    if (workspace_exchange(w, err, originals) != ST_OK) {
        (void)say_failed("repair", err);
        (void)fprintf(stderr, "Run the command again to finish the repair.\n");
        return EXIT_FAILED;
    }
    printf("The directory is repaired. The original files and this report are in \"%s/%s\".\n", dir, originals);
    return EXIT_WELL;
}

static int run(Repair *r, Error *err)
{
    Workspace *w = &r->workspace;
    if (w->ready) {
        printf("An earlier repair was agreed to and then interrupted. %s\n",
               dry_run != NULL ? "Without --dry-run it is finished." : "It is finished now.");
        return dry_run != NULL ? EXIT_FAILED : exchange(w, err);
    }
    Status st = repair_copy(r, err);
    if (st == ST_OK && r->mended.len + r->lost.len == 0) {
        printf("No damage was found. Nothing is changed.\n");
        return EXIT_WELL;
    }
    st = st == ST_OK ? propose(r, err) : st;
    if (st != ST_OK) {
        (void)fprintf(stderr, "rustdb repair: %s\n%s", err->message != NULL ? err->message : status_text(st),
                      st == ST_DISK_FULL ? "A repair needs as much free space as the directory takes, and room for the "
                                           "tables that it rebuilds.\n"
                                         : "");
    } else if (w->ready) {
        return exchange(w, err);
    }
    printf("%s\n", w->ready ? "Run the command again to finish the repair." : "Nothing is changed.");
    return EXIT_FAILED;
}

/* Files that root wrote could not be opened by the server's user. */
static Status require_owner(Error *err)
{
    char path[PATH_MAX];
    struct stat status;
    (void)snprintf(path, sizeof path, "%s/data", dir);
    if (stat(path, &status) != 0 || status.st_uid == geteuid()) {
        return ST_OK;
    }
    Status st =
        err_set(err, ST_INSUFFICIENT_PRIVILEGE, "the files of \"%s\" belong to user %u", dir, (unsigned)status.st_uid);
    err_hint(err, "Run the command as that user.");
    return st;
}

int repair_main(int argc, char **argv)
{
    Error err;
    Budget budget;
    Repair r = {.salvage = {note_finding, &r, &r.has_changed_rows}};
    OptionsResult parsed = options_parse(&repair_command, argc, argv);
    if (parsed != OPTIONS_OK) {
        return parsed == OPTIONS_HELP ? EXIT_WELL : EXIT_USAGE;
    }
    err_clear(&err);
    budget_init(&budget, "repair", NULL, 0, 0);
    strbuf_init(&r.mended, &budget);
    strbuf_init(&r.lost, &budget);
    const bool open = require_owner(&err) == ST_OK && workspace_open(&r.workspace, &budget, dir, &err) == ST_OK;
    const int status = open ? run(&r, &err) : say_failed("repair", &err);
    workspace_close(&r.workspace);
    strbuf_done(&r.lost);
    strbuf_done(&r.mended);
    budget_done(&budget);
    return status;
}
