/*
 * storage/follow/look_ahead.c: reading the pages that replay is about to need, side by side.
 *
 * Key idea: the leader's sessions wait for the disk in parallel, and one thread that waited for each page in turn would fall behind
 * without end. So at a miss, replay looks at the committed records that follow, and reads all their missing pages at once. The further
 * behind it is, the more it finds.
 *
 * As in read_ahead.c nothing is waited for but the reads, and a page that does not pass buf_verify is let go again. A page that is freed
 * before its record comes is read in vain, which does no harm: its next record initialises it.
 */
#include "storage/entries/entry_log.h"
#include "storage/follow/follow_int.h"

enum {
    PAGES_MAX = 32,
    POOL_SHARE = 16,      /* at most this part of the pool is read at once */
    LOG_BYTES = 256 << 10 /* of records that one look takes in */
};

typedef struct LookAhead {
    EntryReader *reader; /* NULL until the first look */
    IoQueue *io;
    unsigned n;
    IoReq reads[PAGES_MAX]; /* `user` is the frame, latched exclusively and in the page table */
} LookAhead;

static bool is_missing(Store *s, const WalPage *change)
{
    return (change->flags & WAL_PAGE_INIT) == 0 && page_space(change->id) == SPACE_MAIN && !buf_resident(s, change->id);
}

/* Returns false if no frame is to be had at once. */
static bool start_read(Store *s, LookAhead *ahead, PageId id)
{
    BufFrame *f = pool_try_take(&s->pool);
    if (f == NULL) {
        return false;
    }
    if (!pool_claim(f, id)) {
        pool_give_back(f);
        return true;
    }
    IoReq *read = &ahead->reads[ahead->n++];
    *read = (IoReq){.op = IO_READ,
                    .file = s->data,
                    .buf = f->page,
                    .len = PAGE_BYTES,
                    .offset = page_number(id) * PAGE_BYTES,
                    .user = f};
    ioq_submit(ahead->io, read);
    return true;
}

static void finish_reads(Ctx *cx, Store *s, LookAhead *ahead)
{
    atomic_fetch_add_explicit(&s->pool.misses, ahead->n, memory_order_relaxed); /* relaxed: a statistic */
    for (; ahead->n > 0; ahead->n--) {
        const IoReq *read = ioq_next(ahead->io, true);
        BufFrame *f = read->user;
        if (read->status == ST_OK && buf_verify(cx, s, f, buf_page_id(f), OBJ_NONE) == ST_OK) {
            pool_filled(f, BUF_USED);
            frame_unlatch(f);
        } else {
            err_clear(cx->err);
            pool_unclaim(f);
        }
    }
}

static bool is_listed(const PageId *pages, unsigned n, PageId id)
{
    while (n > 0 && !page_eq(pages[n - 1], id)) {
        n--;
    }
    return n > 0;
}

/* The missing pages of the records from `from` on. No latch is held, since the reader may wait for the log's files. */
static unsigned find_missing(Ctx *cx, Store *s, EntryReader *reader, Lsn from, PageId *out_pages, unsigned most)
{
    WalRecord record;
    unsigned n = 0;
    while (n < most && entry_reader_position(reader).v < from.v + LOG_BYTES &&
           entry_reader_next(cx, reader, &record) == ST_OK) {
        for (unsigned i = 0; lsn_le(from, record.lsn) && i < record.n_pages && n < most; i++) {
            if (is_missing(s, &record.pages[i]) && !is_listed(out_pages, n, record.pages[i].id)) {
                out_pages[n++] = record.pages[i].id;
            }
        }
    }
    return n;
}

/* NULL if it cannot be had. Its reader is at `from`, or not far before. */
static LookAhead *look_ahead_at(Ctx *cx, Store *s, Lsn from)
{
    LookAhead *ahead = s->following.look_ahead;
    if (ahead == NULL && (ahead = s->following.look_ahead = mem_alloc0(s->budget, sizeof *ahead)) == NULL) {
        return NULL;
    }
    if (ahead->reader != NULL && entry_reader_position(ahead->reader).v + LOG_BYTES < from.v) {
        entry_reader_close(ahead->reader);
        ahead->reader = NULL;
    }
    const bool is_open =
        (ahead->io != NULL || ioq_new(s->vfs, PAGES_MAX, cx->err, &ahead->io) == ST_OK) &&
        (ahead->reader != NULL || entry_reader_open(cx, s->config.entry_log, from, &ahead->reader) == ST_OK);
    return is_open ? ahead : NULL;
}

static __attribute__((noinline)) void read_from(Store *s, Lsn from)
{
    const uint32_t share = pool_frames(&s->pool) / POOL_SHARE;
    PageId pages[PAGES_MAX];
    Error err; /* kept to itself: replay reads what is still missing, and reports what is wrong */
    Ctx cx;
    err_clear(&err);
    ctx_init(&cx, &err, s->budget, NULL);
    LookAhead *ahead = look_ahead_at(&cx, s, from);
    if (ahead == NULL || lsn_lt(from, entry_reader_position(ahead->reader))) {
        return; /* the last look has been here */
    }
    const unsigned n = find_missing(&cx, s, ahead->reader, from, pages, share < PAGES_MAX ? share : PAGES_MAX);
    err_clear(&err);
    for (unsigned i = 0; n > 1 && i < n && start_read(s, ahead, pages[i]); i++) {
    }
    finish_reads(&cx, s, ahead);
}

void look_ahead_if_missing(Store *s, const WalRecord *record)
{
    for (unsigned i = 0; i < record->n_pages; i++) {
        if (UNLIKELY(is_missing(s, &record->pages[i]))) {
            read_from(s, record->lsn);
            return;
        }
    }
}

void store_replay_done(Store *s)
{
    LookAhead *ahead = s->following.look_ahead;
    if (ahead != NULL) {
        entry_reader_close(ahead->reader);
        ioq_free(ahead->io);
        mem_free(s->budget, ahead, sizeof *ahead);
        s->following.look_ahead = NULL;
    }
}
