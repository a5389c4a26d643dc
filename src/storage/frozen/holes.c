/*
 * storage/frozen/holes.c: giving the blocks of frozen pages back to the file system, and getting them again.
 *
 * Holes are punched between two batches of the page writer, for pages that are frozen then. A page that is thawed a moment later is
 * written after that (N6).
 */
#include "storage/frozen/frozen_int.h"

#include "base/try.h"
#include "storage/follow/follow.h"

enum { EXTENTS_PER_STEP = 64 };

Status page_allocate(Ctx *cx, Store *s, PageId id)
{
    const Status st = file_allocate(s->data, page_number(id) * PAGE_BYTES, PAGE_BYTES, cx->err);
    if (st == ST_DISK_FULL) {
        atomic_fetch_add(&s->refused_for_space, 1);
    }
    return st;
}

/* Takes an extent off the list whose freezing is durable. Returns false if there is none. */
static bool take_due(Store *s, Lsn durable, uint32_t *out_extent, uint64_t *out_pages)
{
    Frozen *fr = &s->space.frozen;
    bool is_found = false, has_any = false;
    spin_lock(&s->space.lock);
    for (size_t w = 0; fr->may_have_unpunched && !is_found && w < fr->n / 64; w++) {
        for (uint64_t bits = fr->unpunched[w]; !is_found && bits != 0; bits &= bits - 1) {
            const uint32_t extent = (uint32_t)w * 64 + (uint32_t)__builtin_ctzll(bits);
            has_any = true;
            is_found = lsn_le(fr->extents[extent].punch_after, durable);
            if (is_found) {
                fr->unpunched[w] &= ~(UINT64_C(1) << extent % 64);
                *out_extent = extent;
                *out_pages = fr->extents[extent].frozen;
            }
        }
    }
    fr->may_have_unpunched = has_any;
    spin_unlock(&s->space.lock);
    return is_found;
}

/* Keeping the blocks is no harm. */
static void punch_pages_locked(Store *s, uint32_t extent, uint64_t pages)
{
    while (pages != 0) {
        const unsigned first = (unsigned)__builtin_ctzll(pages);
        const uint64_t rest = pages & (pages + (UINT64_C(1) << first)); /* without the lowest run */
        const uint64_t n = (uint64_t)__builtin_popcountll(pages ^ rest);
        const Status st =
            file_punch(s->data, page_number(extent_page(extent, first)) * PAGE_BYTES, n * PAGE_BYTES, NULL);
        (void)st;
        pages = rest;
    }
}

static bool may_have_unpunched(Store *s)
{
    spin_lock(&s->space.lock);
    const bool may = s->space.frozen.may_have_unpunched;
    spin_unlock(&s->space.lock);
    return may;
}

static bool holds_group(const PageChoice *choice, const PageHeader *header)
{
    (void)choice;
    return header->type == PAGE_GROUP;
}

/* A follower replays committed records only, and each start replays them again. */
static Lsn lasting_end(Store *s)
{
    if (store_is_follower(s)) {
        return lsn_min((Lsn){atomic_load(&s->following.position)}, wal_durable(s));
    }
    wal_request(s, wal_complete(s->wal)); /* nobody waits for a freeze */
    return wal_durable(s);
}

Status holes_raise_page_mark_locked(Ctx *cx, Store *s, Lsn lasting)
{
    if (lsn_le(lasting, s->marks.pages)) {
        return ST_OK;
    }
    Status st = marks_note_pages_locked(cx, s, lasting);
    st = st == ST_OK ? file_sync(s->data, cx->err) : st;
    if (st != ST_OK) {
        store_set_read_only(s, cx->err);
    }
    return st;
}

Status frozen_punch_some(Ctx *cx, Store *s, bool *out_has_more)
{
    unsigned done = 0;
    uint32_t extent = 0;
    uint64_t pages = 0;
    *out_has_more = false;
    if (!may_have_unpunched(s)) {
        return ST_OK;
    }
    const Lsn lasting = lasting_end(s);
    TRY(writer_write_chosen(cx, s, lasting, &(PageChoice){.wants = holds_group})); /* N7 */
    writer_lock(s);
    const Status st = holes_raise_page_mark_locked(cx, s, lasting);
    for (; st == ST_OK && done < EXTENTS_PER_STEP && take_due(s, lasting, &extent, &pages); done++) {
        SYNC_POINT("frozen.before_punch");
        punch_pages_locked(s, extent, pages);
    }
    writer_end_batch(s);
    *out_has_more = done == EXTENTS_PER_STEP;
    return st;
}

static bool may_hold_rows_of_extent(const PageChoice *choice, const PageHeader *header)
{
    return extent_of((PageId){header->id}) == choice->extent || holds_group(choice, header);
}

Status extent_write_pages(Ctx *cx, Store *s, uint32_t extent)
{
    return writer_write_chosen(cx, s, LSN_MAX, &(PageChoice){.wants = may_hold_rows_of_extent, .extent = extent});
}
