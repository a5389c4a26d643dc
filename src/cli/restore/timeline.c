/*
 * cli/restore/timeline.c: see timeline.h.
 *
 * The archive cannot tell a rescued server from a trial. So a later history is followed only if that gives up nothing:
 * it alone has the target, or it has all the WAL of the others. The history of a copied directory is never followed
 * unasked, since its original may merely be stopped.
 */
#include "cli/restore/timeline.h"

#include <stdio.h>

#include "base/minmax.h"
#include "base/try.h"
#include "storage/archive/text.h"
#include "storage/archive/upkeep.h"

typedef bool HistoryTest(const ArchivedHistory *h, const Restore *r);

static bool begins_before_target(const ArchivedHistory *h, const Restore *r)
{
    return (r->target != RESTORE_TO_TIME || h->fork_us <= r->time_us) &&
           (r->target != RESTORE_TO_LSN || lsn_lt(h->fork, r->lsn));
}

static bool reaches_target(const ArchivedHistory *h, const Restore *r)
{
    return (r->target != RESTORE_TO_TIME || r->time_us <= h->complete_us) &&
           (r->target != RESTORE_TO_LSN || lsn_le(r->lsn, h->end));
}

/* Keeps the histories that pass the test, or all of them if none does. */
static void narrow(ArchivedHistories *histories, HistoryTest *passes, const Restore *r)
{
    size_t n = 0;
    for (size_t i = 0; i < histories->n; i++) {
        if (passes(&histories->v[i], r)) {
            histories->v[n++] = histories->v[i];
        }
    }
    histories->n = n > 0 ? n : histories->n;
}

static Status contains_all(Ctx *cx, Vfs *archive, HistoryId id, const ArchivedHistories *all, bool *out_contains)
{
    HistoryPath path = {.budget = cx->budget};
    const Status st = archive_read_path(cx, archive, id, &path);
    *out_contains = true;
    for (size_t i = 0; i < all->n; i++) {
        *out_contains &= history_path_has(&path, all->v[i].id, all->v[i].end);
    }
    VEC_DONE(&path);
    return st;
}

static Status refuse_guess(Ctx *cx, const ArchivedHistories *histories, const BackupLabel *label)
{
    char id[HISTORY_TEXT_BYTES];
    for (const ArchivedHistory *h = histories->v; h < histories->v + histories->n; h++) {
        history_id_text(h->id, id);
        (void)fprintf(stderr, "History %s ", id);
        if (h->id.v == label->history.v) {
            (void)fprintf(stderr, "is the backup's own");
        } else {
            (void)fprintf(stderr, "was begun by %s at %s", h->is_copy ? "a copy of the directory" : "a recovery",
                          moment_text(h->fork_us).text);
        }
        (void)fprintf(stderr, ", and ends at LSN %s, %s.\n", position_text(h->end).text,
                      moment_text(h->complete_us).text);
    }
    history_id_text(label->history, id);
    const Status st =
        err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "the archive has several histories that could be meant");
    err_hint(cx->err, "Name one with --history. That of the backup is %s.", id);
    return st;
}

static Status choose(Ctx *cx, const Restore *r, const BackupLabel *label, ArchivedHistories *histories,
                     HistoryId *out_history)
{
    const Status st = archive_describe_successors(cx, r->archive, label, histories);
    if (st != ST_OK) {
        if (cx->err->hint == NULL) {
            err_hint(cx->err, "With --history, no other history is read.");
        }
        return st;
    }
    if (histories->n == 0) {
        *out_history = label->history;
        return ST_OK;
    }
    ArchivedHistory *own = &histories->v[0];
    own->fork = LSN_NONE; /* A target before the backup gets its own error later. */
    own->fork_us = INT64_MIN;
    own->end = lsn_max(own->end, label->stop);
    own->complete_us = MAX(own->complete_us, label->stop_us);
    narrow(histories, begins_before_target, r);
    narrow(histories, reaches_target, r);
    for (const ArchivedHistory *h = histories->v; h < histories->v + histories->n; h++) {
        bool is_meant = false;
        if (!h->is_copy || h->id.v == label->history.v) {
            TRY(contains_all(cx, r->archive, h->id, histories, &is_meant));
        }
        if (is_meant) {
            *out_history = h->id;
            return ST_OK;
        }
    }
    return refuse_guess(cx, histories, label);
}

Status restore_choose_history(Ctx *cx, const Restore *target, const BackupLabel *label, HistoryId *out_history)
{
    ArchivedHistories histories = {.budget = cx->budget};
    ASSERT(target->archive != NULL);
    const Status st = choose(cx, target, label, &histories, out_history);
    VEC_DONE(&histories);
    return st;
}
