/*
 * storage/recover.c: redo. Every record from the checkpoint's replay position is applied to the pages whose LSN is older.
 *
 * The log is read twice: first to find its end, what it frees and which transactions it ends (analysis), then to apply it.
 *
 * R1  A page's first record after its allocation carries WAL_PAGE_INIT, so a page without a valid image (never written, punched,
 *     torn after it was freed) needs nothing before that record: other records on it are skipped, and no frame is left that
 *     would pass for the page. Should such a page be live after all, whoever reads it finds the wrong checksum and names it.
 * R2  A record on a page that a later record frees or freezes is skipped. Such pages are thrown away unwritten, so what the file has
 *     of such a page may be older than the redo position, and the record may not fit it.
 * R3  Until store_recover has returned nothing is appended to the log; pages written meanwhile carry LSNs that are durable.
 *     So recovery may itself be cut off anywhere, and starts again from the same position.
 */
#include "base/try.h"
#include "storage/archive/archive_int.h"
#include "storage/object/shrink_int.h"
#include "storage/pool/damage.h"
#include "storage/follow/follow_int.h"
#include "storage/frozen/frozen_int.h"
#include "storage/salvage/salvage_int.h"
#include "storage/wal/kept_log.h"
#include "storage/wal/wal_segment.h"

enum { PROGRESS_EVERY_US = 2000000, PREFAULT_FRAMES = 512 };

/*
 * Analysis mostly waits for the disk, and a third of redo's time would go to the kernel's clearing of the pool's memory. So a thread has that done
 * beside analysis, for as many frames as the log begins pages; an empty pool gives its frames out from the first on.
 */
typedef struct Prefault {
    BufPool *pool;
    OsThread *thread;        /* started when there are PREFAULT_FRAMES */
    uint32_t counted;        /* analysis's own */
    _Atomic uint32_t wanted; /* frames; 0 ends the thread */
} Prefault;

typedef struct Redo {
    Store *s;
    Lsn from, end;
    Lsn cut; /* of a backup: the records beyond it, which its last block may have, do not count */
    int64_t said_us;
    uint64_t records;
    RedoQueue *queue;
    Prefault prefault;
    U64Map free_extents; /* extent -> LSN of the last record that freed it whole */
    U64Map free_pages;   /* page number -> LSN of the last record that freed it from a shared extent, or froze it */
    U64Map shared;       /* shared extent -> its pages in use as of the last record about it */
    U64Map released;     /* extent -> LSN of its last WAL_RELEASE, with USED_AGAIN */
} Redo;

enum { USED_AGAIN = 1 }; /* an LSN is a multiple of 8 */

/* ---- analysis ---- */

static void prefault_main(void *arg)
{
    Prefault *p = arg;
    uint32_t done = 0, wanted;
    /* Relaxed, everywhere: the number is all that is told. */
    while ((wanted = atomic_load_explicit(&p->wanted, memory_order_relaxed)) != 0) {
        if (done == wanted) {
            os_park(&p->wanted, wanted, -1);
        } else {
            vmem_prefault(p->pool->pages + (size_t)done * PAGE_BYTES, (size_t)PREFAULT_FRAMES * PAGE_BYTES);
            done += PREFAULT_FRAMES;
        }
    }
}

static void prefault_tell(Prefault *p, uint32_t wanted)
{
    atomic_store_explicit(&p->wanted, wanted, memory_order_relaxed);
    os_unpark(&p->wanted, 1);
}

static Status prefault_one_more(Ctx *cx, Prefault *p)
{
    if (p->counted == pool_frames(p->pool) || ++p->counted % PREFAULT_FRAMES != 0) {
        return ST_OK;
    }
    prefault_tell(p, p->counted);
    return p->thread == NULL ? os_thread_start("prefault", prefault_main, p, cx->err, &p->thread) : ST_OK;
}

static void prefault_end(Prefault *p)
{
    if (p->thread != NULL) {
        prefault_tell(p, 0);
        os_thread_join(p->thread);
    }
}

static bool note_shared(Redo *r, uint32_t extent, uint64_t used, Lsn lsn)
{
    uint64_t before = UINT64_MAX;
    (void)u64map_get(&r->shared, extent, &before);
    uint64_t gone = before & ~used;
    for (; gone != 0; gone &= gone - 1) {
        uint64_t page = (uint64_t)extent * EXTENT_PAGES + (unsigned)__builtin_ctzll(gone);
        if (!u64map_put(&r->free_pages, page, lsn.v)) {
            return false;
        }
    }
    return u64map_put(&r->shared, extent, used);
}

static bool note_change(Redo *r, PageId map_page, const uint8_t *change, Lsn lsn)
{
    uint32_t extent = (uint32_t)(page_number(map_page) / EXTENT_PAGES) + load_u32(change);
    switch (load_u32(change + 4)) {
    case EXTENT_FREE: return u64map_put(&r->free_extents, extent, lsn.v) && u64map_put(&r->shared, extent, 0);
    case EXTENT_SHARED: return note_shared(r, extent, load_u64(change + 16), lsn);
    default: return true;
    }
}

static bool note_released(Redo *r, const WalRecord *rec, const WalPage *p)
{
    bool ok = true;
    for (uint32_t i = 0; ok && i < extent_change_count(p); i++) {
        const uint32_t extent = extent_change_at(p, i).extent;
        uint64_t lsn = 0;
        if (rec->type == WAL_RELEASE) {
            ok = u64map_put(&r->released, extent, rec->lsn.v);
        } else if (u64map_get(&r->released, extent, &lsn)) {
            ok = u64map_put(&r->released, extent, lsn | USED_AGAIN);
        }
    }
    return ok;
}

/* A frozen page is thrown away unwritten, as a freed one is. */
static bool note_frozen(Redo *r, const WalPage *p, Lsn lsn)
{
    GroupChange change;
    uint32_t extent = 0;
    uint64_t pages = group_change_read(p, &extent, &change) ? change.newly_frozen : 0;
    while (pages != 0 &&
           u64map_put(&r->free_pages, page_number(extent_page(extent, (unsigned)__builtin_ctzll(pages))), lsn.v)) {
        pages &= pages - 1;
    }
    return pages == 0;
}

/* WalScanFn of the first pass. Lengths and numbers are checked when the record is applied; here they only must do no harm. */
static Status analyse_record(void *arg, Ctx *cx, const WalRecord *rec)
{
    Redo *r = arg;
    if (lsn_lt(r->cut, rec->end)) {
        return ST_OK;
    }
    for (unsigned i = 0; i < rec->n_pages; i++) {
        const WalPage *p = &rec->pages[i];
        if ((p->flags & WAL_PAGE_INIT) != 0 && r->s->config.background) {
            TRY(prefault_one_more(cx, &r->prefault));
        }
        if (!note_frozen(r, p, rec->lsn) || !note_released(r, rec, p)) {
            return ctx_nomem(cx, r->free_pages.capacity * 2 * sizeof(struct U64Slot));
        }
        if (p->redo != REDO_EXTENT_MAP) {
            continue;
        }
        for (uint32_t at = 0; at + EXTENT_CHANGE_BYTES <= p->len; at += EXTENT_CHANGE_BYTES) {
            if (!note_change(r, p->id, p->data + at, rec->lsn)) {
                return ctx_nomem(cx, r->free_pages.capacity * 2 * sizeof(struct U64Slot));
            }
        }
    }
    const StoreHooks *hooks = &r->s->registry.hooks;
    return rec->txn.v != 0 && hooks->analyse != NULL ? hooks->analyse(hooks->arg, cx, rec->txn, rec->type) : ST_OK;
}

static bool freed_later(const Redo *r, PageId page, Lsn lsn)
{
    uint64_t at;
    if (r->free_extents.count == 0 && r->free_pages.count == 0) {
        return false;
    }
    return (u64map_get(&r->free_extents, page_number(page) / EXTENT_PAGES, &at) && at > lsn.v) ||
           (u64map_get(&r->free_pages, page_number(page), &at) && at > lsn.v);
}

/* ---- redo (the changes themselves: redo.c) ---- */

static void progress(Redo *r, const WalRecord *rec)
{
    int64_t now = os_monotonic_us();
    if (now - r->said_us >= PROGRESS_EVERY_US) {
        r->said_us = now;
        log_line(r->s->log, LOG_INFO, "recovery: redo %llu of %llu MiB",
                 (unsigned long long)((rec->lsn.v - r->from.v) >> 20),
                 (unsigned long long)((r->end.v - r->from.v) >> 20));
    }
}

static Status redo_record(void *arg, Ctx *cx, const WalRecord *rec)
{
    Redo *r = arg;
    StoreRegistry *reg = &r->s->registry;
    if (lsn_lt(r->cut, rec->end)) {
        return ST_OK;
    }
    if (rec->type == WAL_OBJECT_IDS && rec->body_len == sizeof(uint64_t)) {
        object_ids_replay(r->s, load_u64(rec->body));
    }
    TRY(store_is_follower(r->s) ? following_recover(cx, r->s, rec) : ST_OK);
    if (reg->replay[rec->type] != NULL) {
        Status st = reg->replay[rec->type](reg->replay_arg[rec->type], cx, rec);
        if (st != ST_OK) {
            return st;
        }
    }
    for (unsigned i = 0; i < rec->n_pages; i++) {
        const WalPage *ref = &rec->pages[i];
        const bool is_skipped = (ref->flags & WAL_PAGE_FROZEN) != 0 || freed_later(r, ref->id, rec->lsn);
        Status st = is_skipped ? ST_OK : redo_add(cx, r->queue, rec, ref);
        if (st != ST_OK) {
            return st;
        }
    }
    if ((++r->records & 1023) == 0) {
        progress(r, rec);
    }
    return ST_OK;
}

/* Q3 of object/SHRINKING.md, since R2 skips the records that emptied the pages. A salvage may lack the log's end. */
static Status erase_released(Ctx *cx, const Redo *r)
{
    uint64_t extent = 0, lsn = 0;
    for (size_t cursor = 0; u64map_next(&r->released, &cursor, &extent, &lsn);) {
        const bool stays_free = (lsn & USED_AGAIN) == 0 && !store_is_salvaged(r->s);
        TRY(extent_erase_again(cx, r->s, (uint32_t)extent, (Lsn){lsn}, stays_free));
    }
    return r->released.count > 0 ? file_sync(r->s->data, cx->err) : ST_OK;
}

static Status redo_all(Ctx *cx, Redo *r)
{
    Store *s = r->s;
    Lsn end;
    uint64_t applied = 0, no_image = 0;
    if (r->cut.v == LSN_MAX.v && (!s->control.clean || r->end.v != s->control.checkpoint_lsn)) {
        log_line(s->log, LOG_INFO, "recovery: the store was not stopped cleanly; redo from %llu to %llu",
                 (unsigned long long)r->from.v, (unsigned long long)r->end.v);
    }
    TRY(erase_released(cx, r));
    Status st = redo_open(cx, s, &r->queue);
    if (st == ST_OK) {
        st = wal_scan(cx, s->wal, r->from, redo_record, r, false, &end);
    }
    if (st == ST_OK) {
        st = redo_finish(cx, r->queue, &applied, &no_image);
    }
    redo_close(r->queue);
    if (st == ST_OK && lsn_min(end, r->cut).v != r->end.v) {
        st = err_set(cx->err, ST_IO_ERROR, "the log was read twice and ended at %llu and %llu",
                     (unsigned long long)r->end.v, (unsigned long long)end.v);
    }
    if (st == ST_OK) {
        log_line(s->log, LOG_DEBUG, "recovery: %llu records, %llu page changes applied, %llu had no page",
                 (unsigned long long)r->records, (unsigned long long)applied, (unsigned long long)no_image);
    }
    return st;
}

/* C4 of wal/kept_log.h. The control file is written before a backup or a node becomes an ordinary directory. */
static Lsn first_to_replay(Store *s)
{
    Control *c = &s->control;
    const bool is_plain_start =
        s->config.entry_log == NULL && !store_is_salvaged(s) && !s->retention->is_backup && !s->retention->was_node;
    if (!is_plain_start || c->replay_lsn < c->redo_lsn || c->replay_lsn > c->begin_lsn) {
        c->replay_lsn = c->redo_lsn;
    }
    return (Lsn){c->replay_lsn};
}

static Status list_kept_segments(Ctx *cx, Store *s)
{
    const Wal *w = s->wal;
    s->recovered.segment = w->live.v[0].number;
    TRY(wal_list_older_segments(cx, s, 1, s->recovered.redo));
    return lsn_le(w->live.v[0].first_lsn, s->recovered.redo)
               ? ST_OK
               : wal_damaged(cx, &w->files, (WalPlace){w->live.v[0].number - 1, 0},
                             "It has changes of a transaction that ran at the last checkpoint.");
}

static Status recover(Ctx *cx, Redo *r)
{
    Store *s = r->s;
    TRY(marks_read(cx, s));
    TRY(store_is_salvaged(s) ? ST_OK : restore_prepare(cx, s, &r->cut));
    TRY(dw_restore(cx, s));
    s->recovered.redo.v = s->control.redo_lsn;
    s->recovered.from = r->from = first_to_replay(s);
    Status st = wal_scan(cx, s->wal, r->from, analyse_record, r, true, &r->end);
    prefault_end(&r->prefault);
    r->end = lsn_min(r->end, r->cut);
    st = st == ST_OK ? wal_verify_end(cx, s, r->end) : st;
    if (st == ST_CORRUPTED && store_is_salvaged(s)) {
        salvage_cut_log(cx, s, r->end);
        wal_set_position(s->wal, lsn_max(r->from, r->end));
        return lsn_lt(r->from, r->end) ? redo_all(cx, r) : ST_OK;
    }
    TRY(st);
    wal_set_position(s->wal, r->end);
    s->recovered.end = r->end;
    TRY(store_has_skipped_log(s) ? list_kept_segments(cx, s) : ST_OK);
    TRY(archive_state_load(cx, s));
    TRY(wal_start_append(cx, s->wal));
    return redo_all(cx, r);
}

Status store_recover(Ctx *cx, Store *s)
{
    Redo r = {.s = s,
              .cut = LSN_MAX,
              .said_us = os_monotonic_us(),
              .prefault.pool = &s->pool};
    u64map_init(&r.free_extents, s->budget);
    u64map_init(&r.free_pages, s->budget);
    u64map_init(&r.shared, s->budget);
    u64map_init(&r.released, s->budget);
    Status st = recover(cx, &r);
    u64map_done(&r.free_extents);
    u64map_done(&r.free_pages);
    u64map_done(&r.shared);
    u64map_done(&r.released);
    return st == ST_OK && store_is_salvaged(s) ? salvage_after_redo(cx, s) : st;
}
