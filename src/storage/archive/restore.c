/*
 * storage/archive/restore.c: what recovery does before and after redo when the directory is a backup.
 *
 * B1  The log is cut at the target before analysis. Redo skips records on pages that are freed later (R2), so a DROP TABLE
 *     beyond the target would otherwise take the table's changes with it.
 * B2  The target is not before the label's stop: only from there on has the log all changes that the pages have.
 * B3  The data file is grown to the highest extent in the log first. Its growth is not logged.
 * B4  The label goes only when the new history and a block at the cut are durable. Until then a crash repeats everything.
 * B5  Pages in use get their blocks before the label goes (E2). A backup has holes for zeros, and redo allocates nothing.
 * B6  The times of commits never fall, so they stay ahead of a clock that was set back. Such times do not decide a target.
 * B7  A file may claim to be complete up to a time that was ahead too. So only the newest claim counts, and none ends the search.
 * B8  A target time is refused if it lies in a doubtful period (clock_log.h), or if the next commit's time does.
 */
#include "storage/archive/restore.h"

#include "base/minmax.h"
#include "base/try.h"
#include "storage/archive/fetch.h"
#include "storage/archive/text.h"
#include "storage/archive/upkeep.h"
#include "storage/object/blocks.h"
#include "storage/entries/entry_int.h"

enum { PROGRESS_EVERY_US = 2000000, CLOCK_SKEW_US = 60000000, COMMIT_LEAD_US = 1000000 };

typedef struct Search {
    Store *store;
    const BackupLabel *label;
    Restore *restore;
    Lsn valid_until;
    Lsn end;           /* of the last record before the target */
    bool met;          /* the record at `end` is beyond the target */
    int64_t newest_us; /* the time of the newest commit that the records so far tell of */
    int64_t ends_us;   /* up to when the archive is complete, if the target is a time alone; else 0 */
    uint64_t n_extents;
} Search;

/* ---- finding the target ---- */

static void note_extent(Search *search, uint64_t extent)
{
    search->n_extents = extent >= search->n_extents ? extent + 1 : search->n_extents;
}

static void note_extents(Search *search, const WalRecord *rec)
{
    for (unsigned i = 0; i < rec->n_pages; i++) {
        const WalPage *page = &rec->pages[i];
        const uint64_t extent = page_number(page->id) / EXTENT_PAGES;
        note_extent(search, extent);
        for (uint32_t at = 0; page->redo == REDO_EXTENT_MAP && at + EXTENT_CHANGE_BYTES <= page->len;
             at += EXTENT_CHANGE_BYTES) {
            note_extent(search, extent + load_u32(page->data + at) % MAP_EXTENTS);
        }
    }
}

static void note_table(Restore *r, const WalRecord *rec)
{
    RestoreTables *tables = &r->tables;
    ObjId table;
    if (rec->txn.v != r->xid.v || tables->n == ARRAY_LEN(tables->v) || !r->changed_table(rec, &table)) {
        return;
    }
    for (uint32_t i = 0; i < tables->n; i++) {
        if (tables->v[i].v == table.v) {
            return;
        }
    }
    tables->v[tables->n++] = table;
}

static bool is_beyond(const Restore *r, const WalRecord *rec, const RestoreCommit *commit)
{
    switch (r->target) {
    case RESTORE_TO_TIME:
        return commit->xid.v != 0 &&
               (commit->time_us > r->time_us || (r->before_ts.v != 0 && commit->ts.v >= r->before_ts.v));
    case RESTORE_TO_LSN: return lsn_lt(r->lsn, rec->end);
    case RESTORE_BEFORE_XID: return commit->xid.v != 0 && commit->xid.v == r->xid.v;
    default: return false;
    }
}

/* WalScanFn. ST_END ends the scan. */
static Status look_at(void *arg, Ctx *cx, const WalRecord *rec)
{
    Search *search = arg;
    Restore *r = search->restore;
    RestoreCommit commit = {0};
    (void)cx;
    if (lsn_lt(search->valid_until, rec->end)) {
        return ST_END;
    }
    if (r->commit_time != NULL && r->commit_time(rec, &commit.time_us)) {
        search->newest_us = commit.time_us;
        commit.xid = rec->txn;
        commit.ts = r->commit_ts != NULL ? r->commit_ts(rec) : TS_NONE;
    }
    if (is_beyond(r, rec, &commit)) {
        r->first_left_out = commit;
        search->met = true;
        return ST_END;
    }
    r->last_restored = commit.xid.v != 0 ? commit : r->last_restored;
    if (r->finds_only) {
        note_table(r, rec);
    }
    note_extents(search, rec);
    search->end = rec->end;
    return ST_OK;
}

static Status search_on(Ctx *cx, Search *search, Lsn valid_until)
{
    Lsn unused;
    search->valid_until = valid_until;
    const Status st = wal_scan(cx, search->store->wal, search->end, look_at, search, false, &unused);
    return st == ST_END ? ST_OK : st;
}

static bool is_reached(const Search *search, int64_t complete_us)
{
    const Restore *r = search->restore;
    return search->met || (r->target == RESTORE_TO_LSN && lsn_le(r->lsn, search->end)) ||
           (r->target == RESTORE_TO_TIME && r->time_us <= complete_us);
}

static Status refuse_unreached(Ctx *cx, const Search *search, int64_t complete_us)
{
    const Restore *r = search->restore;
    const char *source = r->archive != NULL ? "archive" : "backup";
    const Status st = ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
    if (r->target == RESTORE_TO_END || r->finds_only) {
        return ST_OK;
    }
    if (r->target == RESTORE_TO_TIME) {
        (void)err_set(cx->err, st, "the %s is complete only up to %s, which is before the target %s", source,
                      moment_text(complete_us != 0 ? complete_us : r->last_restored.time_us).text,
                      moment_text(r->time_us).text);
    } else if (r->target == RESTORE_TO_LSN) {
        (void)err_set(cx->err, st, "the %s ends at %s, which is before the target %s", source,
                      position_text(search->end).text, position_text(r->lsn).text);
    } else {
        (void)err_set(cx->err, st, "transaction %llu does not commit between the backup and the end of the %s at %s",
                      (unsigned long long)r->xid.v, source, position_text(search->end).text);
    }
    err_hint(cx->err, r->archive != NULL ? "If the server still runs, pg_switch_wal() archives its newest log."
                                         : "Name the archive that continues the backup.");
    return st;
}

/* Damage and gaps matter only if they come before the target. */
static Status search_archive(Ctx *cx, Search *search, Fetch *f)
{
    Error problem;
    Ctx fetching = *cx;
    Status fetched = ST_OK;
    int64_t said_us = os_monotonic_us();
    const int64_t backup_us = f->complete_us;
    err_clear(&problem);
    fetching.err = &problem;
    TRY(search_on(cx, search, fetch_valid_until(f)));
    /* Near the archive's end the rest is fetched too, for check_rest. */
    const bool takes_all = search->ends_us != 0 && search->ends_us - CLOCK_SKEW_US <= search->restore->time_us;
    while (fetched == ST_OK && (takes_all || !is_reached(search, 0))) { /* B7 */
        fetched = fetch_more(&fetching, f);
        if (fetched != ST_OK && fetched != ST_END && fetched != ST_CORRUPTED) {
            err_copy(cx->err, &problem);
            return fetched;
        }
        TRY(search_on(cx, search, fetch_valid_until(f)));
        if (os_monotonic_us() - said_us >= PROGRESS_EVERY_US) {
            said_us = os_monotonic_us();
            log_line(search->store->log, LOG_INFO, "restore: archive file %zu of %zu, log up to %s", f->next,
                     f->entries.n, position_text(search->end).text);
        }
    }
    const int64_t complete_us = MAX(f->complete_us, backup_us);
    search->restore->complete_us = complete_us;
    if (is_reached(search, complete_us)) {
        return ST_OK;
    }
    if (fetched == ST_CORRUPTED) {
        err_copy(cx->err, &problem);
        err_hint(cx->err, "A target up to %s can be restored.", position_text(search->end).text);
        return fetched;
    }
    return refuse_unreached(cx, search, complete_us);
}

static Status refuse_early(Ctx *cx, const BackupLabel *label)
{
    const Status st =
        err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "the target is before the end of the backup at %s (%s)",
                position_text(label->stop).text, moment_text(label->stop_us).text);
    err_hint(cx->err, "Restore an earlier backup.");
    return st;
}

/* B6. The commits that were seen so far were made before `made_before_us`. */
static Status check_clock(Ctx *cx, const Search *search, int64_t made_before_us)
{
    const Restore *r = search->restore;
    const int64_t least_us = search->newest_us - CLOCK_SKEW_US;
    if (r->target != RESTORE_TO_TIME || r->before_ts.v != 0 || least_us <= made_before_us || least_us <= r->time_us) {
        return ST_OK;
    }
    const Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "the target time cannot be found: commits have the time %s, which was ahead of the clock",
                              moment_text(search->newest_us).text);
    err_hint(cx->err, "The server's clock has been set back. Use --before-xid or --to-lsn.");
    return st;
}

static bool is_doubtful(const Search *search, const ArchiveEntry *period)
{
    const Restore *r = search->restore;
    if (period->kind != ARCHIVE_CLOCK || (r->wants_all && !search->met) ||
        lsn_le(history_shared_until(search->store, period->history), search->end)) {
        return false;
    }
    const int64_t next_us = search->met ? r->first_left_out.time_us : r->time_us;
    return r->time_us < (int64_t)period->last && (int64_t)period->place.offset <= next_us;
}

/* B8 */
static Status check_periods(Ctx *cx, const Search *search, const ArchiveEntries *entries)
{
    const Restore *r = search->restore;
    for (size_t i = 0; r->target == RESTORE_TO_TIME && r->before_ts.v == 0 && i < entries->n; i++) {
        const ArchiveEntry *period = &entries->v[i];
        if (!is_doubtful(search, period)) {
            continue;
        }
        const Status st =
            err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                    "the target time cannot be found: commits with times from %s to %s were ahead of the clock",
                    moment_text((int64_t)period->place.offset).text, moment_text((int64_t)period->last).text);
        err_detail(cx->err, "The commits with times up to %s end at LSN %s.", moment_text(r->time_us).text,
                   position_text(search->end).text);
        if (search->met) {
            err_hint(cx->err,
                     "The clock has been set back. Use --to-lsn or --before-xid; the next commit is that of "
                     "transaction %llu.",
                     (unsigned long long)r->first_left_out.xid.v);
        } else {
            err_hint(cx->err, "The clock has been set back. Use --to-lsn or --before-xid, or leave the target out.");
        }
        return st;
    }
    return ST_OK;
}

/* B6, once the wrong time has passed or if it is near. The commits may also come from an archiving cycle that was cut short. */
static Status check_rest(Ctx *cx, const Search *search)
{
    if (search->ends_us == 0 || !search->met) {
        return ST_OK;
    }
    Restore all = {.target = RESTORE_TO_END, .commit_time = search->restore->commit_time};
    Search rest = *search;
    rest.restore = &all;
    TRY(search_on(cx, &rest, rest.valid_until));
    if (search->restore->wants_all && rest.newest_us - CLOCK_SKEW_US > search->ends_us) {
        const Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                  "commits with times up to %s would be left out, because the archive ends at %s",
                                  moment_text(rest.newest_us).text, moment_text(search->restore->time_us).text);
        err_hint(cx->err, "A clock may have been ahead. To restore without them, give the archive's end as --to-time.");
        return st;
    }
    if (rest.newest_us - COMMIT_LEAD_US > search->ends_us) {
        log_line(search->store->log, LOG_WARNING,
                 "commits with times up to %s are left out, but the archive ends at %s; if a clock was ahead, they may "
                 "have been made before the target",
                 moment_text(rest.newest_us).text, moment_text(search->ends_us).text);
    }
    return ST_OK;
}

static Status refuse_short_log(Ctx *cx, const BackupLabel *label, Lsn end)
{
    return err_set(cx->err, ST_CORRUPTED,
                   "the backup is incomplete or damaged: its log in \"wal\" ends at %s, and \"" BACKUP_LABEL_FILE
                   "\" requires %s",
                   position_text(end).text, position_text(label->stop).text);
}

static Status find_target(Ctx *cx, Search *search)
{
    const BackupLabel *label = search->label;
    const Restore *r = search->restore;
    LogTail tail;
    if (r->target == RESTORE_TO_TIME && r->time_us < label->stop_us) {
        return refuse_early(cx, label);
    }
    TRY(search_on(cx, search, label->stop));
    TRY(check_clock(cx, search, label->stop_us));
    if (search->met && r->finds_only) {
        search->restore->first_left_out = (RestoreCommit){0};
        return ST_OK;
    }
    if (search->met) {
        return refuse_early(cx, label); /* B2 */
    }
    if (search->end.v != label->stop.v) {
        return refuse_short_log(cx, label, search->end);
    }
    if (r->archive == NULL) {
        return is_reached(search, label->stop_us) ? ST_OK : refuse_unreached(cx, search, label->stop_us);
    }
    TRY(log_cut(cx, search->store, label->stop, &tail));
    if (lsn_lt(tail.end, label->stop)) {
        return refuse_short_log(cx, label, tail.end);
    }
    Fetch f = {0};
    ArchivedHistory archived = {0};
    const HistoryId history = r->history.v != 0 ? r->history : label->history;
    Status st = fetch_begin(cx, search->store, r->archive, label, history, tail, &f);
    if (st == ST_OK && r->target == RESTORE_TO_TIME && r->before_ts.v == 0 &&
        archive_describe_history(cx, r->archive, history, &archived) != ST_OK) {
        err_clear(cx->err); /* the search tells whether the damage matters */
    }
    search->ends_us = archived.complete_us;
    st = st == ST_OK ? search_archive(cx, search, &f) : st;
    if (st == ST_OK) {
        st = check_periods(cx, search, &f.entries);
    }
    fetch_done(&f);
    TRY(st == ST_OK ? check_clock(cx, search, os_wall_us()) : st);
    return check_rest(cx, search);
}

/* ---- before redo ---- */

static Status check_label(Ctx *cx, const Store *s, const BackupLabel *label)
{
    if (history_shared_until(s, label->history).v == 0) {
        return err_set(cx->err, ST_CORRUPTED,
                       "the backup is incomplete: file \"" HISTORY_FILE "\" is missing or belongs to another backup");
    }
    if (s->control.checkpoint_lsn > label->stop.v || s->control.redo_lsn != label->start.v) {
        return err_set(cx->err, ST_CORRUPTED, "file \"" BACKUP_LABEL_FILE "\" does not belong to file \"control\"");
    }
    return ST_OK;
}

static Status grow_data_file(Ctx *cx, Store *s, uint64_t n_extents)
{
    const uint64_t wanted = n_extents * EXTENT_PAGES * PAGE_BYTES;
    uint64_t size = 0;
    TRY(file_size(s->data, cx->err, &size));
    if (size >= wanted) {
        return ST_OK;
    }
    TRY(file_allocate(s->data, size, wanted - size, cx->err));
    return file_sync(s->data, cx->err);
}

Status restore_prepare(Ctx *cx, Store *s, Lsn *out_end)
{
    BackupLabel label;
    LogTail tail;
    Restore plain_start = {.target = RESTORE_TO_END};
    *out_end = LSN_MAX;
    TRY(vfs_exists(s->vfs, BACKUP_LABEL_FILE, cx->err, &s->retention->is_backup));
    ASSERT(s->retention->is_backup || s->config.restore == NULL);
    if (!s->retention->is_backup) {
        TRY(vfs_exists(s->vfs, ENTRY_DISSOLVED_FILE, cx->err, &s->retention->was_node));
        s->wal->marked = s->retention->was_node ? (WalPlace){0} : s->wal->marked; /* of its time before the cluster */
        return ST_OK;
    }
    TRY(backup_label_read(cx, s->vfs, &label));
    TRY(check_label(cx, s, &label));
    s->wal->marked = (WalPlace){0}; /* it speaks of the original's log, which goes on beyond the backup's */
    Search search = {.store = s,
                     .label = &label,
                     .restore = s->config.restore != NULL ? s->config.restore : &plain_start,
                     .end = label.start};
    search.restore->complete_us = label.stop_us;
    TRY(find_target(cx, &search));
    if (search.restore->finds_only) {
        return ST_END;
    }
    TRY(log_cut(cx, s, search.end, &tail)); /* B1 */
    if (lsn_lt(tail.end, search.end)) {
        return refuse_short_log(cx, &label, tail.end);
    }
    TRY(grow_data_file(cx, s, search.n_extents)); /* B3 */
    *out_end = search.restore->reached = search.end;
    return ST_OK;
}

/* ---- after redo ---- */

/* The first block of the new history starts at the cut, which ends the rest of the block before it. */
static Status close_cut(Ctx *cx, Store *s)
{
    StoreOp op;
    TRY(op_begin(cx, s, &(OpNeed){.wal_bytes = wal_record_bytes(0, 0)}, &op));
    const Lsn end = store_log(&op, WAL_NOOP, 0, TXN_NONE, NULL, 0, NULL, 0);
    op_end(&op);
    return wal_wait(cx, s, end);
}

Status restore_finish(Ctx *cx, Store *s)
{
    char parent[HISTORY_TEXT_BYTES], own[HISTORY_TEXT_BYTES];
    const bool was_node = s->retention->was_node;
    if (!s->retention->is_backup && !was_node) {
        return ST_OK;
    }
    TRY(s->retention->is_backup ? blocks_allocate(cx, s) : ST_OK); /* B5 */
    const Lineage *lineage = &s->retention->lineage;
    const Lsn fork = wal_end(s);
    const WalPlace place = wal_place(s->wal);
    TRY(history_fork(cx, s, fork, place));
    /* Should the new history be archived, then from its beginning. */
    TRY(archive_state_save(cx, s, (ArchiveState){.next = {place.segment, 0}}));
    TRY(close_cut(cx, s));
    TRY(side_file_remove(cx, s->vfs, "backup_manifest"));
    TRY(side_file_remove(cx, s->vfs, was_node ? ENTRY_DISSOLVED_FILE : BACKUP_LABEL_FILE)); /* B4 */
    s->retention->is_backup = s->retention->was_node = false;
    history_id_text(lineage->entries.v[lineage->entries.n - 2].id, parent);
    history_id_text(store_history(s), own);
    log_line(s->log, LOG_INFO, "%s; history %s begins at %s of history %s",
             was_node ? "the node has left its cluster" : "the backup is recovered", own, position_text(fork).text,
             parent);
    return ST_OK;
}
