/*
 * storage/entries/reader.c: the records of readable entries, for recovery and replay.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/entries/entry_int.h"

struct EntryReader {
    EntryLog *log;
    EntryWindow window;
    StrBuf data;       /* of the entry that is being read */
    Lsn position, end; /* of the next record; of that entry */
    bool woken;        /* guarded by log->mutex */
};

static Status lacks_position(Ctx *cx, Lsn position)
{
    return err_set(cx->err, ST_LOG_LOST, "the log has no committed entry at LSN %llu", (unsigned long long)position.v);
}

Status entry_reader_open(Ctx *cx, EntryLog *log, Lsn from, EntryReader **out_reader)
{
    const EntryBounds bounds = entry_log_bounds(log);
    if (lsn_lt(from, bounds.base.end) || lsn_lt(bounds.readable.end, from)) {
        return lacks_position(cx, from);
    }
    EntryReader *r = mem_alloc0(log->budget, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    r->log = log;
    r->position = r->end = from;
    strbuf_init(&r->data, log->budget);
    *out_reader = r;
    return ST_OK;
}

void entry_reader_close(EntryReader *r)
{
    if (r == NULL) {
        return;
    }
    entry_window_done(r->log, &r->window);
    strbuf_done(&r->data);
    mem_free(r->log->budget, r, sizeof *r);
}

Lsn entry_reader_position(const EntryReader *r)
{
    return r->position;
}

static bool has_record_locked(const EntryReader *r)
{
    return lsn_lt(r->position, index_end(&r->log->index, readable_locked(r->log))); /* L2 */
}

static Status next_entry(Ctx *cx, EntryReader *r)
{
    EntryLog *log = r->log;
    Entry entry;
    mutex_lock(&log->mutex);
    const bool has_record = has_record_locked(r);
    const bool is_kept = lsn_le(log->index.base.end, r->position);
    const uint64_t index = is_kept ? index_ending_by(&log->index, r->position) + 1 : 0;
    mutex_unlock(&log->mutex);
    if (!has_record) {
        return ST_WOULD_BLOCK;
    }
    const Status st = entry_log_fetch(cx, log, &r->window, index, &r->data, &entry);
    TRY(st == ST_NOT_FOUND ? lacks_position(cx, r->position) : st);
    ASSERT(r->data.len > ENTRY_HEAD_BYTES);
    r->end.v = load_u64(r->data.p) + r->data.len - ENTRY_HEAD_BYTES;
    return ST_OK;
}

Status entry_reader_next(Ctx *cx, EntryReader *r, WalRecord *out_record)
{
    TRY(r->position.v == r->end.v ? next_entry(cx, r) : ST_OK);
    const size_t left = r->end.v - r->position.v;
    TRY(wal_record_parse(cx, (const uint8_t *)r->data.p + r->data.len - left, left, r->position, out_record));
    r->position = out_record->end;
    return ST_OK;
}

Status entry_reader_bytes(Ctx *cx, EntryReader *r, size_t most, Str *out_bytes)
{
    TRY(r->position.v == r->end.v ? next_entry(cx, r) : ST_OK);
    const size_t left = r->end.v - r->position.v;
    *out_bytes = (Str){r->data.p + r->data.len - left, MIN(left, most)};
    r->position.v += out_bytes->len;
    return ST_OK;
}

void entry_reader_wait(EntryReader *r, int64_t timeout_us)
{
    EntryLog *log = r->log;
    const int64_t until_us = os_monotonic_us() + timeout_us;
    mutex_lock(&log->mutex);
    while (!r->woken && !has_record_locked(r)) {
        const int64_t left_us = until_us - os_monotonic_us();
        if (timeout_us < 0) {
            cond_wait(&log->readable_cond, &log->mutex);
        } else if (left_us <= 0 || !cond_wait_for(&log->readable_cond, &log->mutex, left_us)) {
            break;
        }
    }
    r->woken = false;
    mutex_unlock(&log->mutex);
}

void entry_reader_wake(EntryReader *r)
{
    mutex_lock(&r->log->mutex);
    r->woken = true;
    cond_broadcast(&r->log->readable_cond);
    mutex_unlock(&r->log->mutex);
}

Status entry_log_scan_records(Ctx *cx, EntryLog *log, Lsn from, WalScanFn fn, void *arg, Lsn *out_end)
{
    EntryReader *r = NULL;
    WalRecord record;
    mutex_lock(&log->mutex);
    const Lsn end = lsn_max(log->recovery_end, wal_durable_lsn(log->wal));
    mutex_unlock(&log->mutex);
    Status st = lsn_lt(from, end) ? entry_reader_open(cx, log, from, &r) : ST_OK;
    while (st == ST_OK && r != NULL && lsn_lt(r->position, end)) {
        st = entry_reader_next(cx, r, &record);
        ASSERT(st != ST_WOULD_BLOCK); /* L2 */
        st = st == ST_OK ? fn(arg, cx, &record) : st;
    }
    entry_reader_close(r);
    if (st == ST_OK) {
        *out_end = end;
    }
    return st;
}
