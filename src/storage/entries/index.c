/*
 * storage/entries/index.c: term, end and place of every entry, in memory.
 *
 * An entry takes 16 bytes here and at least 4,096 on disk. Terms change seldom, and are kept as runs.
 */
#include "storage/entries/entry_int.h"

#include "base/minmax.h"

/* ---- the index itself ---- */

EntrySlot slot_make(WalPlace place, Lsn end, bool is_members)
{
    const EntrySlot slot = {.end = end,
                            .segment = place.segment & ((UINT64_C(1) << 43) - 1),
                            .block = place.offset / WAL_BLOCK_ALIGN & ((1u << 20) - 1),
                            .is_members = is_members};
    ASSERT(slot_place(&slot).segment == place.segment && slot_place(&slot).offset == place.offset);
    return slot;
}

/* How many runs begin at or before `index`. */
static size_t runs_through(const EntryIndex *x, uint64_t index)
{
    size_t low = 0, high = x->terms.n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (x->terms.v[middle].first_index <= index) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

EntryPosition index_position(const EntryIndex *x, uint64_t index)
{
    const size_t runs = runs_through(x, index);
    return (EntryPosition){index, runs > 0 ? x->terms.v[runs - 1].term : x->base.term, index_end(x, index)};
}

/* The last entry that passes a test which all entries up to some index pass, or the base. */
static uint64_t last_passing(const EntryIndex *x, bool (*passes)(const EntrySlot *slot, uint64_t bound), uint64_t bound)
{
    size_t low = 0, high = x->slots.n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (passes(&x->slots.v[middle], bound)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return x->base.index + low;
}

static bool ends_by(const EntrySlot *slot, uint64_t lsn)
{
    return slot->end.v <= lsn;
}

static bool begins_before(const EntrySlot *slot, uint64_t segment)
{
    return slot->segment < segment;
}

uint64_t index_ending_by(const EntryIndex *x, Lsn lsn)
{
    ASSERT(lsn_le(x->base.end, lsn));
    return last_passing(x, ends_by, lsn.v);
}

uint64_t index_before_segment(const EntryIndex *x, uint64_t segment)
{
    return last_passing(x, begins_before, segment);
}

bool index_reserve(EntryIndex *x, size_t n_entries)
{
    return VEC_RESERVE(&x->slots, n_entries) && VEC_RESERVE(&x->terms, n_entries);
}

void index_push(EntryIndex *x, uint64_t term, EntrySlot slot)
{
    const EntryPosition last = index_position(x, index_last(x));
    ASSERT(term >= last.term && lsn_le(last.end, slot.end));
    ASSERT(x->slots.n < x->slots.cap && x->terms.n < x->terms.cap);
    if (term != last.term) {
        x->terms.v[x->terms.n++] = (TermRun){last.index + 1, term};
    }
    x->slots.v[x->slots.n++] = slot;
}

void index_drop_after(EntryIndex *x, uint64_t last)
{
    ASSERT(last >= x->base.index && last <= index_last(x));
    x->terms.n = runs_through(x, last);
    x->slots.n = last - x->base.index;
}

void index_drop_through(EntryIndex *x, uint64_t new_base)
{
    ASSERT(new_base > x->base.index && new_base <= index_last(x));
    const size_t runs = runs_through(x, new_base), entries = new_base - x->base.index;
    x->base = index_position(x, new_base);
    x->terms.n -= runs;
    x->slots.n -= entries;
    memmove(x->terms.v, x->terms.v + runs, x->terms.n * sizeof *x->terms.v);
    memmove(x->slots.v, x->slots.v + entries, x->slots.n * sizeof *x->slots.v);
}

/* ---- what others ask of it ---- */

EntryBounds entry_log_bounds(EntryLog *log)
{
    const EntryIndex *x = &log->index;
    mutex_lock(&log->mutex);
    const EntryBounds bounds = {.base = x->base,
                                .last = index_position(x, index_last(x)),
                                .synced = index_position(x, log->synced),
                                .readable = index_position(x, readable_locked(log)),
                                .commit = log->commit};
    mutex_unlock(&log->mutex);
    return bounds;
}

bool entry_log_position(EntryLog *log, uint64_t index, EntryPosition *out_position)
{
    mutex_lock(&log->mutex);
    const bool found = index >= log->index.base.index && index <= index_last(&log->index);
    if (found) {
        *out_position = index_position(&log->index, index);
    }
    mutex_unlock(&log->mutex);
    return found;
}

bool entry_log_locate(EntryLog *log, Lsn lsn, EntryPosition *out_position)
{
    mutex_lock(&log->mutex);
    const bool found = lsn_le(log->index.base.end, lsn);
    if (found) {
        const Lsn from = lsn_min(lsn, lsn_max(log->archive_keeps, log->index.base.end));
        const uint64_t index = index_ending_by(&log->index, from), readable = readable_locked(log);
        *out_position = index_position(&log->index, MIN(index, readable));
    }
    mutex_unlock(&log->mutex);
    return found;
}

WalPlace entry_log_place_after(EntryLog *log, Lsn lsn)
{
    const EntryIndex *x = &log->index;
    mutex_lock(&log->mutex);
    const uint64_t last = lsn_lt(x->base.end, lsn) ? index_ending_by(x, (Lsn){lsn.v - 1}) + 1 : x->base.index;
    ASSERT(last <= readable_locked(log));
    const WalPlace place = last < index_last(x) ? slot_place(index_slot(x, last + 1)) : log->written;
    mutex_unlock(&log->mutex);
    return place;
}
