/*
 * storage/archive/hold.c: holds on the log, and what a checkpoint may recycle in spite of them.
 */
#include "storage/archive/archive_int.h"

Status retention_open(Ctx *cx, Store *s)
{
    struct Retention *r = mem_alloc0(s->budget, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    mutex_init(&r->mutex, RANK_ENGINE);
    mutex_init(&r->lineage_mutex, RANK_LEAF);
    r->redo.v = s->control.redo_lsn;
    atomic_init(&r->limit_bytes, UINT64_MAX);
    atomic_init(&r->unarchived, LSN_MAX.v);
    r->lineage.entries.budget = s->budget;
    s->retention = r;
    backup_status_load(s);
    return history_load(cx, s);
}

void retention_close(Store *s)
{
    struct Retention *r = s->retention;
    if (r == NULL) {
        return;
    }
    for (WalHold *hold = r->holds; hold != NULL; hold = hold->next) {
        hold->store = NULL;
    }
    VEC_DONE(&r->lineage.entries);
    mutex_done(&r->lineage_mutex);
    mutex_done(&r->mutex);
    mem_free(s->budget, r, sizeof *r);
}

/* ---- for holders ---- */

Lsn wal_hold_take(Store *s, WalHold *hold, const char *name, WalHoldKind kind)
{
    struct Retention *r = s->retention;
    mutex_lock(&r->mutex);
    const Lsn from = r->redo;
    *hold = (WalHold){.next = r->holds, .store = s, .name = name, .kind = kind, .from = from.v};
    r->holds = hold;
    mutex_unlock(&r->mutex);
    return from;
}

void wal_hold_move(WalHold *hold, Lsn from)
{
    atomic_store(&hold->from, from.v);
}

Status wal_hold_check(const WalHold *hold, Error *err)
{
    if (!atomic_load(&hold->lost)) {
        return ST_OK;
    }
    const Status st = err_set(err, ST_CONFIGURATION_LIMIT,
                              "canceling %s that holds more log than max_slot_wal_keep_size", hold->name);
    err_hint(err, "Raise max_slot_wal_keep_size, or try again when less is being written.");
    return st;
}

void wal_hold_release(WalHold *hold)
{
    Store *s = hold->store;
    if (s == NULL) {
        return;
    }
    struct Retention *r = s->retention;
    mutex_lock(&r->mutex);
    WalHold **link = &r->holds;
    while (*link != hold) {
        link = &(*link)->next;
    }
    *link = hold->next;
    const uint64_t from = atomic_load(&hold->from);
    const uint64_t kept_bytes = from < r->redo.v ? r->redo.v - from : 0;
    mutex_unlock(&r->mutex);
    hold->store = NULL;
    if (kept_bytes > 0) {
        wal_release_kept(s, kept_bytes);
    }
}

void wal_holds_set_limit(Store *s, uint64_t bytes)
{
    atomic_store(&s->retention->limit_bytes, bytes);
}

/* ---- for checkpoints ---- */

Lsn holds_lower_redo(Store *s, Lsn redo)
{
    struct Retention *r = s->retention;
    mutex_lock(&r->mutex);
    for (const WalHold *hold = r->holds; hold != NULL; hold = hold->next) {
        if (hold->kind == WAL_HOLD_REPLAYED) {
            redo = lsn_min(redo, lsn_max(r->redo, (Lsn){atomic_load(&hold->from)}));
        }
    }
    mutex_unlock(&r->mutex);
    return redo;
}

/* The size of the segments from the one with `from` up to the one with `redo`, which a checkpoint keeps anyway. */
static uint64_t bytes_held(Store *s, Lsn from, Lsn redo)
{
    Wal *w = s->wal;
    uint64_t segments = 0;
    mutex_lock(&w->segment_mutex);
    for (size_t i = w->live.n; i-- > 0 && lsn_lt(from, w->live.v[i].first_lsn);) {
        segments += lsn_le(w->live.v[i].first_lsn, redo);
    }
    mutex_unlock(&w->segment_mutex);
    return segments * s->config.wal_segment_bytes;
}

/* A position that keeps this segment, and so all later ones. */
static Lsn position_within(Store *s, uint64_t segment)
{
    Wal *w = s->wal;
    Lsn position = LSN_MAX;
    mutex_lock(&w->segment_mutex);
    const uint64_t oldest = w->live.v[0].number;
    const uint64_t next = (segment > oldest ? segment - oldest : 0) + 1;
    if (next < w->live.n) {
        position.v = w->live.v[next].first_lsn.v - 1;
    }
    mutex_unlock(&w->segment_mutex);
    return position;
}

Lsn holds_keep_from(Store *s, Lsn redo)
{
    struct Retention *r = s->retention;
    Lsn keep = redo;
    mutex_lock(&r->mutex);
    r->redo = redo;
    for (WalHold *hold = r->holds; hold != NULL; hold = hold->next) {
        const Lsn from = {atomic_load(&hold->from)};
        if (hold->kind != WAL_HOLD_LIMITED || atomic_load(&hold->lost)) {
            continue;
        }
        if (bytes_held(s, from, redo) <= atomic_load(&r->limit_bytes)) {
            keep = lsn_min(keep, from);
        } else {
            atomic_store(&hold->lost, true);
            log_line(s->log, LOG_WARNING, "canceling %s that holds more log than max_slot_wal_keep_size", hold->name);
        }
    }
    keep = lsn_min(keep, (Lsn){atomic_load(&r->unarchived)});
    const uint64_t unarchived = atomic_load(&r->archive_segment);
    r->kept = keep = unarchived != 0 ? lsn_min(keep, position_within(s, unarchived)) : keep;
    mutex_unlock(&r->mutex);
    return keep;
}

uint64_t holds_keep_for_archive(Store *s)
{
    struct Retention *r = s->retention;
    Wal *w = s->wal;
    size_t oldest = 0;
    mutex_lock(&r->mutex);
    mutex_lock(&w->segment_mutex);
    while (oldest + 1 < w->live.n && lsn_le(w->live.v[oldest + 1].first_lsn, r->kept)) {
        oldest++;
    }
    const uint64_t number = w->live.v[oldest].number;
    mutex_unlock(&w->segment_mutex);
    atomic_store(&r->archive_segment, number);
    mutex_unlock(&r->mutex);
    return number;
}
