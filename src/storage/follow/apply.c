/*
 * storage/follow/apply.c: applying one record to pages that others are reading.
 *
 * Unlike recovery (redo.c) it changes all pages of a record under their latches at once, as the leader did. So a reader here
 * meets only states of pages that a reader of the leader could meet (F1).
 */
#include "base/try.h"
#include "storage/object/shrink_int.h"
#include "storage/pool/damage.h"
#include "storage/entries/entry_log.h"
#include "storage/follow/follow_int.h"
#include "storage/frozen/frozen_int.h"

/* ---- before the latches ---- */

static Status prepare_own_record(Ctx *cx, Store *s, const WalRecord *record)
{
    Lsn begin;
    if (record->type == WAL_OBJECT_IDS && record->body_len == sizeof(uint64_t)) {
        spin_lock(&s->id_lock);
        object_ids_replay(s, load_u64(record->body));
        spin_unlock(&s->id_lock);
    } else if (record_ends_checkpoint(record, &begin)) {
        restartpoint_offer(s, record);
    }
    const ReplayFn replay = s->registry.replay[record->type];
    return replay != NULL ? replay(s->registry.replay_arg[record->type], cx, record) : ST_OK;
}

Status store_replay_prepare(Ctx *cx, Store *s, const WalRecord *record)
{
    if (UNLIKELY(store_failed(s) || atomic_load_explicit(&s->read_only, memory_order_acquire))) {
        return store_failed_error(s, cx->err);
    }
    for (unsigned i = 0; i < record->n_pages; i++) {
        const WalPage *change = &record->pages[i];
        if (UNLIKELY(s->registry.redo[change->redo] == NULL)) {
            return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "the log record at %llu has the unknown redo kind %u",
                           (unsigned long long)record->lsn.v, change->redo);
        }
        TRY(change->redo == REDO_PAGE_IMAGE ? page_allocate(cx, s, change->id) : ST_OK);
        for (uint32_t k = 0; k < extent_change_count(change); k++) {
            const ExtentChange extent = extent_change_at(change, k);
            TRY(extent.state != EXTENT_FREE ? space_provide_extent(cx, s, extent.extent) : ST_OK);
        }
    }
    return record->type <= WAL_STORAGE_LAST ? prepare_own_record(cx, s, record) : ST_OK;
}

/* ---- latching ---- */

static bool initialises(const WalPage *change)
{
    return (change->flags & WAL_PAGE_INIT) != 0;
}

/* Releases `n` frames, from that of page `first` on and around the end. */
static void unlatch_from(StoreReplay *replay, unsigned first, unsigned n)
{
    while (n-- > 0) {
        buf_unfix_versions(replay->frames[(first + n) % replay->record->n_pages]);
    }
}

/* Waits for page *io_first alone. ST_WOULD_BLOCK: *io_first is the one that was latched. */
static Status latch_from(Ctx *cx, StoreReplay *replay, unsigned *io_first)
{
    const WalRecord *record = replay->record;
    const unsigned first = *io_first;
    /* Rebuilding a frozen page latches its patch. So it comes first, which is the latch order. */
    const bool is_in_order = record->n_pages > 0 && (record->pages[0].flags & WAL_PAGE_FROZEN) != 0;
    for (unsigned n = 0, i = first; n < record->n_pages; n++, i = i + 1 < record->n_pages ? i + 1 : 0) {
        const WalPage *change = &record->pages[i];
        const Status st = buf_fix_replay(cx, replay->store, change->id, initialises(change), n == 0 || is_in_order,
                                         &replay->frames[i]);
        if (st != ST_OK) {
            unlatch_from(replay, first, n);
            *io_first = i;
            return st;
        }
    }
    return ST_OK;
}

/* A record does not name its pages in latch order, so replay never waits for one latch while it holds another. */
Status store_replay_latch(Ctx *cx, Store *s, const WalRecord *record, StoreReplay *out_replay)
{
    unsigned first = 0;
    Status st;
    out_replay->store = s;
    out_replay->record = record;
    out_replay->changes_space = false;
    look_ahead_if_missing(s, record);
    while ((st = latch_from(cx, out_replay, &first)) == ST_WOULD_BLOCK) {
        TRY(ctx_poll(cx));
    }
    return st;
}

void store_replay_unlatch(StoreReplay *replay)
{
    for (unsigned i = replay->record->n_pages; i-- > 0;) {
        buf_unfix_versions(replay->frames[i]);
    }
}

/* ---- the change ---- */

static void note_space_page(StoreReplay *replay, unsigned i)
{
    const WalPage *change = &replay->record->pages[i];
    const uint8_t *page = replay->frames[i]->page;
    const ObjectMapPage *map = (const ObjectMapPage *)(const void *)page;
    replay->changes_space = true;
    replay->pages[i] = (ReplayedPage){.object = {map->head.object}, .type = map->head.type, .index = map->index};
    if (extent_change_count(change) > 0) {
        replay->pages[i].used_before = extent_entry(page, extent_change_at(change, 0).extent).used;
    }
}

static Status apply_change(Ctx *cx, StoreReplay *replay, unsigned i)
{
    const WalRecord *record = replay->record;
    const WalPage *change = &record->pages[i];
    BufFrame *f = replay->frames[i];
    if ((change->flags & WAL_PAGE_FROZEN) != 0) {
        frozen_note_patch(replay->store, change->id, record->end);
        return replay->store->registry.redo[change->redo](change, f->page, cx->err);
    }
    if (initialises(change)) {
        f->bare = f->frozen = false;
        memset(f->page, 0, PAGE_BYTES);
    } else if (UNLIKELY(page_header_const(f->page)->type == PAGE_LOST)) {
        return page_damaged(cx, replay->store, change->id, OBJ_NONE, "it was set aside here, but not on the leader");
    }
    if (change->redo == REDO_OBJECT_MAP || change->redo == REDO_EXTENT_MAP) {
        note_space_page(replay, i);
    }
    buf_mark_dirty_at(f, record->lsn);
    TRY(replay->store->registry.redo[change->redo](change, f->page, cx->err));
    page_header(f->page)->lsn = record->end.v;
    GroupChange group;
    uint32_t extent = 0;
    if (group_change_read(change, &extent, &group)) {
        frozen_apply(replay->store, extent, &group);
        replay->changes_space = true;
    }
    return ST_OK;
}

/* Before the latches go: a page that has only a part of the record must not be written. The caller keeps the cause. */
static void stop_half_way(const Ctx *cx, Store *s)
{
    Error stopped;
    err_copy(&stopped, cx->err);
    (void)store_stop(s, "replaying the log; the engine stops", &stopped);
}

Status store_replay_apply(Ctx *cx, StoreReplay *replay)
{
    store_replay_pass(replay->store, replay->record->end);
    for (unsigned i = 0; i < replay->record->n_pages; i++) {
        const Status st = apply_change(cx, replay, i);
        if (UNLIKELY(st != ST_OK)) {
            stop_half_way(cx, replay->store);
            return st;
        }
    }
    return ST_OK;
}

void store_replay_pass(Store *s, Lsn end)
{
    /* Release: the page writer punches holes up to this position, and must find what replay did before it. */
    atomic_store_explicit(&s->following.position, end.v, memory_order_release);
    entry_log_follow(s->config.entry_log, end);
}

/* ---- after the latches ---- */

typedef struct Freeing {
    Store *store;
    ReplayFreeing *fn;
    void *arg;
} Freeing;

/* Freed pages are thrown away unwritten, as on the leader (R2 of recover.c). */
static Status discard_pages(Ctx *cx, const Freeing *freeing, uint32_t extent, uint64_t pages)
{
    for (; pages != 0; pages &= pages - 1) {
        const PageId page = extent_page(extent, (unsigned)__builtin_ctzll(pages));
        TRY(freeing->fn(freeing->arg, cx, page));
        buf_discard(freeing->store, page);
    }
    return ST_OK;
}

/* A record that frees single pages changes one extent only. */
static Status settle_extents(Ctx *cx, const Freeing *freeing, const ReplayedPage *page, const WalPage *change)
{
    for (uint32_t i = 0; i < extent_change_count(change); i++) {
        const ExtentChange now = extent_change_at(change, i);
        const uint64_t singles = now.state == EXTENT_SHARED && i == 0 ? page->used_before & ~now.used : 0;
        TRY(discard_pages(cx, freeing, now.extent, now.state == EXTENT_FREE ? UINT64_MAX : singles));
        space_follow_extent(freeing->store, now.extent, now.state, now.used);
    }
    return ST_OK;
}

/* The record does not name these pages, so that replay need not read them. */
static Status settle_frozen(Ctx *cx, const StoreReplay *replay, const WalPage *change)
{
    GroupChange group;
    uint32_t extent = 0;
    uint64_t pages = group_change_read(change, &extent, &group) ? group.newly_frozen : 0;
    for (; pages != 0; pages &= pages - 1) {
        BufFrame *f = NULL;
        TRY(buf_fix_versions(cx, replay->store, extent_page(extent, (unsigned)__builtin_ctzll(pages)), &f));
        frozen_mark(f, replay->record->end);
        buf_unfix_versions(f);
    }
    return ST_OK;
}

Status store_replay_settle(Ctx *cx, const StoreReplay *replay, ReplayFreeing *freeing, void *arg)
{
    for (unsigned i = 0; replay->changes_space && i < replay->record->n_pages; i++) {
        const WalPage *change = &replay->record->pages[i];
        if (change->redo == REDO_EXTENT_MAP) {
            if (replay->record->type == WAL_RELEASE) {
                TRY(extents_erase(cx, replay->store, change, replay->record->end));
            }
            TRY(settle_extents(cx, &(Freeing){replay->store, freeing, arg}, &replay->pages[i], change));
        } else if (change->redo == REDO_EXTENT_GROUP) {
            TRY(settle_frozen(cx, replay, change));
        } else if (change->redo == REDO_OBJECT_HEADER) {
            handle_follow_header(replay->store, change);
        } else if (change->redo == REDO_OBJECT_MAP && !initialises(change)) {
            TRY(handle_follow(cx, replay->store, &replay->pages[i], change));
        }
    }
    return ST_OK;
}
