/*
 * backup/retention.c: removing the old backups of a series, and the log before them. The invariants are in series.h.
 */
#include "backup/groups.h"
#include "backup/series.h"
#include "backup/verify.h"
#include "base/try.h"
#include "s3/location.h"
#include "storage/archive/side_file.h"
#include "storage/archive/upkeep.h"

/* Sets the first refusal of a bucket aside, so that a locked object does not keep older ones from being removed. */
static Status defer_refusal(Ctx *cx, const Vfs *vfs, Status st, Error *io_refusal)
{
    if (!location_keeps_object(vfs, st)) {
        return st;
    }
    if (io_refusal->status == ST_OK) {
        err_copy(io_refusal, cx->err);
    }
    err_clear(cx->err);
    return ST_OK;
}

/* ---- the archive ---- */

static Status prune_group(Ctx *cx, Vfs *archive, Vfs *backup, uint32_t group)
{
    BackupLabel label = {0};
    Vfs *own = NULL;
    TRY(backup_read_group_label(cx, backup, group, &label));
    TRY(archive_open_group(cx, archive, group, &own));
    const Status st = archive_prune_own(cx, own, &label);
    vfs_free(own);
    return st;
}

static Status prune_all_groups(Ctx *cx, Vfs *archive, Vfs *folder, const SeriesEntry *oldest, Error *io_refusal)
{
    GroupNumbers groups = {.budget = cx->budget};
    Vfs *backup = NULL;
    TRY(defer_refusal(cx, archive, archive_prune_own(cx, archive, &oldest->info.label), io_refusal));
    TRY(series_open_files(cx, folder, oldest, &backup));
    Status st = backup_list_groups(cx, backup, &groups);
    for (size_t i = 0; st == ST_OK && i < groups.n; i++) {
        st = backup_name_group(prune_group(cx, archive, backup, groups.v[i]), groups.v[i], cx->err);
        st = defer_refusal(cx, archive, st, io_refusal);
    }
    VEC_DONE(&groups);
    vfs_free(backup);
    return st;
}

/* ---- backups ---- */

static Status verify(Ctx *cx, Vfs *folder, const SeriesEntry *entry)
{
    Manifest manifest;
    Vfs *backup = NULL;
    TRY(series_open_files(cx, folder, entry, &backup));
    manifest_init(&manifest, cx->budget);
    const Status st = backup_verify(cx, backup, NULL, NULL, &manifest);
    manifest_done(&manifest);
    vfs_free(backup);
    return st;
}

/* R4. A bucket may go on listing the folder, so series_list has to look into it. */
static Status remove_complete(Ctx *cx, Vfs *folder, SeriesEntry *entry)
{
    Vfs *own = NULL;
    TRY(location_open_folder(cx, folder, entry->name, false, &own));
    const Status st = side_file_remove(cx, own, PACKED_DESCRIPTOR_FILE);
    vfs_free(own);
    entry->is_stale = true;
    return st == ST_OK ? location_remove_folder(cx, folder, entry->name) : st;
}

/* A later one may be the work of a node that has taken the lead meanwhile. */
Status series_remove_unfinished(Ctx *cx, Vfs *folder, const Series *series, const char *before_name)
{
    for (size_t i = 0; i < series->n; i++) {
        const SeriesEntry *e = &series->v[i];
        const Status st = e->state == SERIES_UNFINISHED && strcmp(e->name, before_name) < 0
                              ? location_remove_folder(cx, folder, e->name)
                              : ST_OK;
        TRY(location_keeps_object(folder, st) ? ST_OK : st);
        err_clear(cx->err);
    }
    return ST_OK;
}

/*
 * R2. A backup within the period keeps all newer ones, whatever their clock said. One with a time that has not come yet has an
 * unknown age, and expires with the next newer one.
 */
static const SeriesEntry *find_needed(const Series *series, int64_t since_us)
{
    const int64_t now_us = os_wall_us();
    const SeriesEntry *needed = NULL;
    for (size_t i = 0; i < series->n; i++) {
        const SeriesEntry *e = &series->v[i];
        if (e->state == SERIES_COMPLETE && e->info.label.stop_us <= now_us) {
            if (e->info.label.stop_us > since_us) {
                break;
            }
            needed = e;
        }
    }
    return needed;
}

const SeriesEntry *series_oldest_kept(const Series *series, int64_t since_us)
{
    const SeriesEntry *oldest = find_needed(series, since_us);
    int64_t full_us = -1;
    for (size_t i = series->n; oldest != NULL && i-- > (size_t)(oldest - series->v);) {
        const SeriesEntry *e = &series->v[i];
        if (e->state == SERIES_COMPLETE && e->info.full_us != full_us) {
            const SeriesEntry *first = series_chain_start(series, e);
            oldest = first < oldest ? first : oldest;
            full_us = e->info.full_us;
        }
    }
    return oldest;
}

/* Of a cold backup only the name is known, which has its time. The oldest that is kept must be full, or it needs them. */
static bool is_removed(const SeriesEntry *entry, const SeriesEntry *oldest_kept)
{
    return entry->state == SERIES_COLD ? oldest_kept->info.depth == 0 && strcmp(entry->name, oldest_kept->name) < 0
                                       : entry->state == SERIES_COMPLETE && entry < oldest_kept;
}

/* A backup that the bucket keeps also keeps the rest of its chain (R4). */
static Status remove_expired(Ctx *cx, Vfs *folder, Series *series, const SeriesEntry *oldest_kept, Log *log,
                             Error *io_refusal)
{
    int64_t locked_full_us = -1;
    for (size_t i = series->n; i-- > 0;) {
        SeriesEntry *e = &series->v[i];
        if (!is_removed(e, oldest_kept) || e->info.full_us == locked_full_us) {
            continue;
        }
        const Status st = remove_complete(cx, folder, e);
        TRY(defer_refusal(cx, folder, st, io_refusal));
        if (st == ST_OK) {
            log_line(log, LOG_INFO, "backup \"%s\" has expired, and is removed", e->name);
        } else {
            locked_full_us = e->info.full_us;
        }
    }
    return ST_OK;
}

Status series_expire(Ctx *cx, Vfs *folder, Series *series, int64_t since_us, Vfs *archive, Log *log)
{
    const SeriesEntry *needed = find_needed(series, since_us), *oldest_kept = series_oldest_kept(series, since_us);
    bool has_expired = false;
    for (size_t i = 0; needed != NULL && oldest_kept != NULL && i < series->n; i++) {
        has_expired |= is_removed(&series->v[i], oldest_kept);
    }
    if (!has_expired) {
        return ST_OK;
    }
    Error refusal;
    err_clear(&refusal);
    TRY(verify(cx, folder, needed)); /* R3 */
    /* The log goes first, so that a failure is repeated. */
    TRY(archive != NULL ? prune_all_groups(cx, archive, folder, oldest_kept, &refusal) : ST_OK);
    TRY(remove_expired(cx, folder, series, oldest_kept, log, &refusal));
    err_copy(cx->err, &refusal);
    return refusal.status;
}
