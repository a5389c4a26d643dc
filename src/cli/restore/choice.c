/*
 * cli/restore/choice.c: see choice.h.
 */
#include "cli/restore/choice.h"

#include <stdio.h>

#include "base/try.h"
#include "s3/location.h"
#include "storage/archive/upkeep.h"

static bool can_reach(const SeriesEntry *entry, const Restore *r, int64_t exact_us)
{
    const BackupLabel *label = &entry->info.label;
    return entry->state == SERIES_COMPLETE && (exact_us == 0 || label->stop_us == exact_us) &&
           (r->target != RESTORE_TO_TIME || label->stop_us <= r->time_us) &&
           (r->target != RESTORE_TO_LSN || lsn_le(label->stop, r->lsn));
}

/* The newest backup may be that of a trial restore, which has none of the original's later commits. */
static Status refuse_guess(Ctx *cx, const Vfs *folder, const BackupLabel *a, const BackupLabel *b)
{
    char first[HISTORY_TEXT_BYTES], second[HISTORY_TEXT_BYTES];
    history_id_text(a->history, first);
    history_id_text(b->history, second);
    const Status st =
        err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "\"%s\" has backups of several histories, such as %s and %s",
                vfs_root(folder), first, second);
    err_hint(cx->err, "Give --history, or name one backup. \"rustdb backup list\" shows them.");
    return st;
}

/* Whichever is of more use for the target. `chosen` may be NULL. */
static const SeriesEntry *better(const SeriesEntry *chosen, const SeriesEntry *other, const Restore *r)
{
    return chosen == NULL || (series_order(other, chosen) < 0) == (r->target == RESTORE_BEFORE_XID) ? other : chosen;
}

/* For a history that has no backup of its own. */
static Status choose_in_ancestors(Ctx *cx, const Series *series, const Restore *r, int64_t exact_us,
                                  const SeriesEntry **io_chosen)
{
    HistoryPath path = {.budget = cx->budget};
    const Status st = archive_read_path(cx, r->archive, r->history, &path);
    for (const SeriesEntry *e = series->v; e < series->v + series->n; e++) {
        if (can_reach(e, r, exact_us) && history_path_has(&path, e->info.label.history, e->info.label.stop)) {
            *io_chosen = better(*io_chosen, e, r);
        }
    }
    VEC_DONE(&path);
    return st;
}

static Status choose(Ctx *cx, Vfs *folder, const Series *series, const Restore *r, int64_t exact_us, Vfs **out_files)
{
    const SeriesEntry *chosen = NULL;
    for (const SeriesEntry *e = series->v; e < series->v + series->n; e++) {
        if (e->state == SERIES_UNREADABLE || e->state == SERIES_COLD) {
            (void)fprintf(stderr, "Backup \"%s\" %s, and is left out.\n", e->name,
                          e->state == SERIES_COLD ? "is in cold storage" : "cannot be read");
        }
        if (!can_reach(e, r, exact_us) || (r->history.v != 0 && r->history.v != e->info.label.history.v)) {
            continue;
        }
        if (chosen != NULL && chosen->info.label.history.v != e->info.label.history.v) {
            return refuse_guess(cx, folder, &chosen->info.label, &e->info.label);
        }
        chosen = better(chosen, e, r);
    }
    if (chosen == NULL && r->history.v != 0) {
        TRY(choose_in_ancestors(cx, series, r, exact_us, &chosen));
    }
    if (chosen != NULL) {
        return series_open_files(cx, folder, chosen, out_files);
    }
    const Status st = err_set(cx->err, ST_FILE_NOT_FOUND, "\"%s\" has no complete backup%s from before the target",
                              vfs_root(folder), r->history.v != 0 ? " of that history" : "");
    err_hint(cx->err, "\"rustdb backup list\" shows its backups.");
    return st;
}

/* What is neither a backup nor a series is refused when it is verified. */
static Status open_in(Ctx *cx, Vfs *folder, Series *series, const Restore *r, int64_t exact_us, Vfs **out_files)
{
    bool is_packed = false, is_plain = false;
    TRY(vfs_exists(folder, PACKED_DESCRIPTOR_FILE, cx->err, &is_packed));
    TRY(vfs_exists(folder, MANIFEST_FILE, cx->err, &is_plain));
    TRY(is_packed || is_plain ? ST_OK : series_list(cx, folder, (HistoryId){0}, series));
    return series->n > 0 ? choose(cx, folder, series, r, exact_us, out_files)
                         : backup_open_files(cx, folder, out_files);
}

Status restore_open_backup(Ctx *cx, const char *location, const Restore *target, int64_t exact_us, Vfs **out_files)
{
    Series series = {.budget = cx->budget};
    Vfs *folder = NULL;
    TRY(location_open(cx, NULL, location, false, &folder));
    const Status st = open_in(cx, folder, &series, target, exact_us, out_files);
    VEC_DONE(&series);
    vfs_free(folder);
    return st;
}
