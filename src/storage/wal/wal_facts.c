/*
 * storage/wal/wal_facts.c: see wal_facts.h.
 */
#include "storage/wal/wal_facts.h"

#include <sys/param.h>

#include "base/try.h"
#include "storage/archive/archive_int.h"
#include "storage/control.h"
#include "storage/entries/entry_int.h"

/*
 * Returns the segment that holds `lsn`, or the oldest one if that has been recycled. On a single server the offset counts
 * records and no headers of blocks. In a cluster it is the end of the entry that holds `lsn`.
 */
static WalPlace place_of(Wal *w, Lsn lsn)
{
    if (w->entries != NULL) {
        return entry_log_place_after(w->entries, lsn);
    }
    size_t at = 0;
    mutex_lock(&w->segment_mutex);
    for (size_t end = w->live.n; at + 1 < end;) {
        const size_t middle = at + (end - at) / 2;
        if (lsn_le(w->live.v[middle].first_lsn, lsn)) {
            at = middle;
        } else {
            end = middle;
        }
    }
    const WalLive live = w->live.n > 0 ? w->live.v[at] : (WalLive){.first_lsn = lsn};
    mutex_unlock(&w->segment_mutex);
    return (WalPlace){live.number, lsn_lt(live.first_lsn, lsn) ? lsn.v - live.first_lsn.v : 0};
}

static uint64_t segment_of(Wal *w, Lsn lsn)
{
    return place_of(w, lsn).segment;
}

Status store_control_facts(Ctx *cx, Store *s, ControlFacts *out_facts)
{
    Control control;
    TRY(control_load(cx, s->control_file, &control)); /* a checkpoint writes one copy at a time */
    /* Older WAL may be kept, but recovery changes no page before replay_lsn (wal/kept_log.h). */
    const bool has_replay = control.replay_lsn >= control.redo_lsn && control.replay_lsn <= control.begin_lsn;
    const Lsn redo = {has_replay ? control.replay_lsn : control.redo_lsn};
    *out_facts = (ControlFacts){.checkpoint = {control.checkpoint_lsn},
                                .redo = redo,
                                .redo_segment = segment_of(s->wal, redo),
                                .checkpoint_us = os_wall_us() - os_monotonic_us() + atomic_load(&s->last_checkpoint_us),
                                .segment_bytes = control.wal_segment_bytes};
    return ST_OK;
}

SegmentOffset store_segment_of(Store *s, Lsn lsn)
{
    const WalPlace place = place_of(s->wal, lsn_min(lsn, wal_durable(s)));
    return (SegmentOffset){place.segment, (uint32_t)MIN(place.offset, s->wal->files.segment_bytes - 1)};
}

void store_unarchived_segments(Store *s, uint64_t *out_first, uint64_t *out_end)
{
    const uint64_t oldest = atomic_load(&s->retention->archive_segment);
    const Lsn unarchived = {atomic_load(&s->retention->unarchived)}, durable = wal_durable(s);
    *out_end = segment_of(s->wal, durable);
    *out_first = oldest != 0 ? oldest : lsn_lt(unarchived, durable) ? segment_of(s->wal, unarchived) : *out_end;
}
