/*
 * storage/wal/kept_log.c: see kept_log.h.
 */
#include "storage/wal/kept_log.h"

#include "base/try.h"
#include "storage/archive/archive_int.h"
#include "storage/pool/damage.h"

void checkpoint_keep_log(Store *s, Lsn from)
{
    s->checkpointer.keeps_from = lsn_min(s->checkpointer.keeps_from, from);
}

bool store_has_skipped_log(const Store *s)
{
    return lsn_lt(s->recovered.redo, s->recovered.from);
}

Lsn store_redo_at_open(const Store *s)
{
    return s->recovered.redo;
}

/* ---- reading it ---- */

typedef struct Scan {
    ReplayFn fn;
    void *arg;
    Lsn end;
} Scan;

static Status visit_record(void *arg, Ctx *cx, const WalRecord *rec)
{
    const Scan *scan = arg;
    TRY(scan->fn(scan->arg, cx, rec));
    return lsn_lt(rec->end, scan->end) ? ST_OK : ST_END;
}

Status store_scan_recovered(Ctx *cx, Store *s, ReplayFn fn, void *arg)
{
    Scan scan = {fn, arg, s->recovered.end};
    Lsn reached = LSN_NONE;
    Status st = wal_scan(cx, s->wal, s->recovered.redo, visit_record, &scan, false, &reached);
    if (st == ST_END && cx->err->status == ST_OK) {
        return ST_OK;
    }
    TRY(st);
    st = err_set(cx->err, ST_CORRUPTED, "the log is damaged at position %llu, which an unfinished transaction needs",
                 (unsigned long long)reached.v);
    damage_hint(cx->err);
    return st;
}

/* ---- its segments ---- */

static Status list_older(Ctx *cx, BlockReader *r, uint64_t oldest, Lsn from)
{
    Wal *w = r->store->wal;
    const size_t n_replayed = w->live.n;
    bool started = true;
    for (WalLive at = w->live.v[0]; started && lsn_lt(from, at.first_lsn) && at.number-- > oldest;) {
        TRY(block_reader_open(cx, r, at.number, &started));
        at.first_lsn.v = r->header.first_lsn;
        if (started && !VEC_PUSH(&w->live, at)) {
            return ctx_nomem(cx, sizeof at);
        }
    }
    const uint64_t first = w->live.v[0].number - (w->live.n - n_replayed);
    for (size_t i = 0; i < w->live.n; i++) { /* the numbers have no gaps, so each says where it belongs */
        while (w->live.v[i].number != first + i) {
            WalLive *home = &w->live.v[w->live.v[i].number - first];
            const WalLive displaced = *home;
            *home = w->live.v[i];
            w->live.v[i] = displaced;
        }
    }
    return ST_OK;
}

Status wal_list_older_segments(Ctx *cx, Store *s, uint64_t oldest, Lsn from)
{
    BlockReader reader;
    Status st = block_reader_init(cx, s, &reader);
    if (st == ST_OK) {
        st = list_older(cx, &reader, oldest, from);
    }
    block_reader_done(&reader);
    return st;
}
