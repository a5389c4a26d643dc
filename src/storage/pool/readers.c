/*
 * storage/pool/readers.c: see readers.h.
 */
#include "storage/pool/readers.h"

#include "base/minmax.h"
#include "os/ioq_batch.h"

enum { READERS_MAX = 16, IDLE_QUEUES_MAX = 64, POOL_SHARE = 8 };
STATIC_ASSERT((int)STREAM_BATCH_PAGES <= (int)FILE_PIECES_MAX, "neighbouring pages are read by one call");

typedef struct Reader {
    Store *store;
    OsThread *thread; /* NULL until it is needed */
    Cond has_work;
    bool is_busy; /* the batch is the thread's own meanwhile */
    ReadBatch batch;
} Reader;

typedef struct Readers {
    _Atomic uint32_t n_admitted;
    Mutex mutex; /* RANK_TASK: all below */
    bool may_run;
    Reader readers[READERS_MAX];
    uint32_t n_idle_queues;
    IoQueue *idle_queues[IDLE_QUEUES_MAX];
} Readers;

uint32_t readers_admit(Store *s, uint32_t wanted)
{
    const uint32_t most = pool_frames(&s->pool) / POOL_SHARE;
    const uint32_t before = atomic_fetch_add(&s->readers->n_admitted, wanted);
    const uint32_t room = before < most ? most - before : 0;
    const uint32_t admitted = MIN(wanted, room);
    readers_release(s, wanted - admitted);
    return admitted;
}

void readers_release(Store *s, uint32_t n)
{
    const uint32_t before = n > 0 ? atomic_fetch_sub(&s->readers->n_admitted, n) : 0;
    ASSERT(before >= n);
}

/* ---- one batch ---- */

/* NULL: there is no memory for one. */
static IoQueue *borrow_queue(Ctx *quiet, Store *s)
{
    Readers *all = s->readers;
    mutex_lock(&all->mutex);
    IoQueue *q = all->n_idle_queues > 0 ? all->idle_queues[--all->n_idle_queues] : NULL;
    mutex_unlock(&all->mutex);
    return q != NULL || ioq_new(s->vfs, STREAM_BATCH_PAGES, quiet->err, &q) == ST_OK ? q : NULL;
}

static void return_queue(Readers *all, IoQueue *q)
{
    mutex_lock(&all->mutex);
    const bool is_kept = all->n_idle_queues < IDLE_QUEUES_MAX;
    if (is_kept) {
        all->idle_queues[all->n_idle_queues++] = q;
    }
    mutex_unlock(&all->mutex);
    ioq_free(is_kept ? NULL : q);
}

static void finish_read(Ctx *quiet, BufFrame *f, BufUse use, Status read)
{
    frame_take_from_read(f);
    if (read == ST_OK && buf_verify(quiet, f->pool->store, f, buf_page_id(f), OBJ_NONE) == ST_OK) {
        pool_filled(f, use);
        frame_unlatch(f);
    } else {
        err_clear(quiet->err);
        pool_unclaim(f); /* A2 */
    }
}

static uint64_t offset_of(const BufFrame *f)
{
    return page_number(buf_page_id(f)) * PAGE_BYTES;
}

static void read_neighbours(Ctx *quiet, Store *s, BufFrame *const *frames, uint32_t n, BufUse use)
{
    void *pages[STREAM_BATCH_PAGES];
    for (uint32_t i = 0; i < n; i++) {
        pages[i] = frames[i]->page;
    }
    const Status st = file_read_pieces(s->data, pages, n, PAGE_BYTES, offset_of(frames[0]), quiet->err);
    for (uint32_t i = 0; i < n; i++) {
        finish_read(quiet, frames[i], use, st);
    }
}

static void read_scattered(Ctx *quiet, Store *s, IoQueue *q, const ReadBatch *b)
{
    IoReq reads[STREAM_BATCH_PAGES];
    for (uint32_t i = 0; i < b->n; i++) {
        BufFrame *f = b->frames[i];
        reads[i] = (IoReq){
            .op = IO_READ, .file = s->data, .buf = f->page, .len = PAGE_BYTES, .offset = offset_of(f), .user = f};
    }
    ioq_submit_all(q, reads, b->n);
    for (uint32_t i = 0; i < b->n; i++) {
        const IoReq *done = ioq_next(q, true);
        finish_read(quiet, done->user, b->use, done->status);
    }
}

void read_batch(Store *s, const ReadBatch *batch)
{
    Error err;
    Ctx quiet;
    IoQueue *q;
    const uint32_t n = batch->n;
    ASSERT(n > 0 && n <= STREAM_BATCH_PAGES);
    err_clear(&err);
    ctx_init(&quiet, &err, s->budget, NULL);
    SYNC_POINT("buf.read_batch");
    if (buf_page_id(batch->frames[n - 1]).v - buf_page_id(batch->frames[0]).v == n - 1) {
        read_neighbours(&quiet, s, batch->frames, n, batch->use);
    } else if ((q = borrow_queue(&quiet, s)) != NULL) {
        read_scattered(&quiet, s, q, batch);
        return_queue(s->readers, q);
    } else {
        for (uint32_t i = 0; i < n; i++) {
            finish_read(&quiet, batch->frames[i], batch->use, ST_OUT_OF_MEMORY);
        }
    }
    readers_release(s, n);
}

/* ---- threads ---- */

static void reader_main(void *reader)
{
    Reader *r = reader;
    Readers *all = r->store->readers;
    mutex_lock(&all->mutex);
    while (r->is_busy || all->may_run) {
        if (r->is_busy) {
            mutex_unlock(&all->mutex);
            read_batch(r->store, &r->batch);
            mutex_lock(&all->mutex);
            r->is_busy = false;
        } else {
            cond_wait(&r->has_work, &all->mutex);
        }
    }
    mutex_unlock(&all->mutex);
}

static Reader *free_reader_locked(Readers *all)
{
    for (Reader *r = all->readers; all->may_run && r < all->readers + READERS_MAX; r++) {
        if (!r->is_busy) {
            const bool runs =
                r->thread != NULL || os_thread_start("page-reader", reader_main, r, NULL, &r->thread) == ST_OK;
            return runs ? r : NULL;
        }
    }
    return NULL;
}

bool readers_take(Store *s, const ReadBatch *batch)
{
    mutex_lock(&s->readers->mutex);
    Reader *r = free_reader_locked(s->readers);
    if (r != NULL) {
        r->batch = *batch;
        r->is_busy = true;
        cond_signal(&r->has_work);
    }
    mutex_unlock(&s->readers->mutex);
    return r != NULL;
}

Status readers_open(Ctx *cx, Store *s)
{
    Readers *all = mem_alloc0(s->budget, sizeof *all);
    if (all == NULL) {
        return ctx_nomem(cx, sizeof *all);
    }
    mutex_init(&all->mutex, RANK_TASK);
    for (Reader *r = all->readers; r < all->readers + READERS_MAX; r++) {
        r->store = s;
        cond_init(&r->has_work);
    }
    s->readers = all;
    return ST_OK;
}

static void set_may_run(Readers *all, bool may_run)
{
    mutex_lock(&all->mutex);
    all->may_run = may_run;
    for (Reader *r = all->readers; r < all->readers + READERS_MAX; r++) {
        cond_signal(&r->has_work);
    }
    mutex_unlock(&all->mutex);
}

void readers_allow_threads(Store *s)
{
    set_may_run(s->readers, true);
}

void readers_stop(Store *s)
{
    Readers *all = s->readers;
    set_may_run(all, false);
    for (Reader *r = all->readers; r < all->readers + READERS_MAX && r->thread != NULL; r++) {
        os_thread_join(r->thread);
        r->thread = NULL;
    }
}

void readers_close(Store *s)
{
    Readers *all = s->readers;
    if (all == NULL) {
        return;
    }
    ASSERT(!all->may_run && atomic_load(&all->n_admitted) == 0);
    while (all->n_idle_queues > 0) {
        ioq_free(all->idle_queues[--all->n_idle_queues]);
    }
    for (Reader *r = all->readers; r < all->readers + READERS_MAX; r++) {
        cond_done(&r->has_work);
    }
    mutex_done(&all->mutex);
    mem_free(s->budget, all, sizeof *all);
    s->readers = NULL;
}
