/*
 * cli/restore/groups.c: see groups.h.
 */
#include "cli/restore/groups.h"

#include <stdio.h>

#include "base/minmax.h"
#include "base/try.h"
#include "storage/archive/text.h"
#include "storage/archive/upkeep.h"

/* Archives that end further apart were not stopped by one event, and the earliest end would give up much of the others. */
enum { ENDS_APART_US_MAX = 60 * 1000 * 1000, HOME = 1 };

typedef struct Ends {
    int64_t backup_us; /* the latest among the groups */
    int64_t earliest_us, latest_us;
    uint32_t earliest_group;
} Ends;

static Status refuse_backup_time(Ctx *cx, const BackupLabel *label, const ArchivedHistory *archived)
{
    const Status st =
        err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the archive's log after the backup would be left out, because the backup has the time %s "
                "and the archive ends at %s",
                moment_text(label->stop_us).text, moment_text(archived->complete_us).text);
    err_hint(cx->err, "A clock may have been ahead. Restore another backup, or this one without --archive.");
    return st;
}

/* A backup is complete up to its own end. */
static Status note_end(Ctx *cx, Vfs *archive, const BackupLabel *label, uint32_t group, Ends *io_ends)
{
    ArchivedHistory archived = {0};
    TRY(archive_describe_history(cx, archive, label->history, &archived));
    const bool goes_on = archived.complete_us != 0 && lsn_lt(label->stop, archived.end);
    TRY(goes_on && label->stop_us - archived.complete_us > ENDS_APART_US_MAX ? refuse_backup_time(cx, label, &archived)
                                                                             : ST_OK);
    const int64_t end_us = MAX(archived.complete_us, label->stop_us);
    if (end_us < io_ends->earliest_us) {
        io_ends->earliest_us = end_us;
        io_ends->earliest_group = group;
    }
    io_ends->latest_us = MAX(end_us, io_ends->latest_us);
    io_ends->backup_us = MAX(label->stop_us, io_ends->backup_us);
    return ST_OK;
}

static Status note_end_of_group(Ctx *cx, Vfs *backup, Vfs *archive, uint32_t group, Ends *io_ends)
{
    BackupLabel label = {0};
    Vfs *own = NULL;
    TRY(backup_read_group_label(cx, backup, group, &label));
    TRY(archive_open_group(cx, archive, group, &own));
    const Status st = note_end(cx, own, &label, group, io_ends);
    vfs_free(own);
    return st;
}

static Status refuse_uneven(Ctx *cx, const Ends *ends)
{
    const Status st =
        err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                "the archive is complete up to %s for group %u, and up to %s for another",
                moment_text(ends->earliest_us).text, ends->earliest_group, moment_text(ends->latest_us).text);
    err_hint(cx->err, "Give --to-time: the earlier time, or a later one if that group has been retired.");
    return st;
}

static Status choose_end(Ctx *cx, Vfs *backup, const BackupLabel *home, const GroupNumbers *further, Restore *r)
{
    Ends ends = {.earliest_us = INT64_MAX};
    TRY(note_end(cx, r->archive, home, HOME, &ends));
    for (size_t i = 0; i < further->n; i++) {
        TRY(backup_name_group(note_end_of_group(cx, backup, r->archive, further->v[i], &ends), further->v[i], cx->err));
    }
    TRY(ends.latest_us - ends.earliest_us > ENDS_APART_US_MAX ? refuse_uneven(cx, &ends) : ST_OK);
    if (ends.earliest_us <= ends.backup_us) {
        (void)fprintf(stderr, "The archive is not used, because it is not complete beyond the backup's time, %s.\n",
                      moment_text(ends.backup_us).text);
        vfs_free(r->archive);
        r->archive = NULL;
    } else {
        r->target = RESTORE_TO_TIME;
        r->wants_all = true;
        r->time_us = ends.earliest_us;
    }
    return ST_OK;
}

static Status refuse_option(Ctx *cx, const char *option, const char *hint)
{
    const Status st =
        err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                "%s is not supported for a backup with several groups, each of which has its own log", option);
    err_hint(cx->err, "%s", hint);
    return st;
}

Status restore_choose_moment(Ctx *cx, Vfs *backup, const BackupLabel *home, const GroupNumbers *further,
                             Restore *io_restore)
{
    if (io_restore->target == RESTORE_TO_LSN) {
        return refuse_option(cx, "--to-lsn", "Use --to-time or --before-xid.");
    }
    if (io_restore->history.v != 0 && io_restore->history.v != home->history.v) {
        return refuse_option(cx, "following another history",
                             "Restore a backup that was taken in that history, or give the backup's own as --history.");
    }
    return io_restore->archive != NULL && io_restore->target == RESTORE_TO_END
               ? choose_end(cx, backup, home, further, io_restore)
               : ST_OK;
}
