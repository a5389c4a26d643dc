/*
 * storage/pool/read_together.c: reading scattered pages at one time (see read_together.h).
 *
 * As in read_ahead.c nothing is waited for but the reads, and a page that does not pass buf_verify is let go again.
 */
#include "storage/pool/read_together.h"

#include "os/ioq_batch.h"
#include "storage/frozen/frozen.h"
#include "storage/object/page_owner.h"
#include "storage/storage_int.h"

enum {
    POOL_SHARE = 16, /* at most this part of the pool is read at once */
    QUEUE_AFTER = 4, /* missing pages: making the queue costs as much as a read or two */
    NEAR = 2,        /* a page at most so far behind the last one continues it */
};

typedef struct Missing {
    PageId pages[TOGETHER_MAX]; /* ascending */
    unsigned n, most;
} Missing;

static void add_if_missing(Store *s, Missing *m, PageId id)
{
    if (m->n == m->most || buf_resident(s, id) || page_is_frozen(s, id)) {
        return;
    }
    unsigned at = m->n;
    while (at > 0 && m->pages[at - 1].v > id.v) {
        at--;
    }
    if (at == 0 || !page_eq(m->pages[at - 1], id)) {
        memmove(m->pages + at + 1, m->pages + at, (m->n++ - at) * sizeof *m->pages);
        m->pages[at] = id;
    }
}

/* The longer the scan has followed the file, the further it is expected to. */
static void add_following(StoreObject *o, ReadTogether *state, Missing *m)
{
    const PageId last = m->pages[m->n - 1];
    const bool continues = m->pages[0].v - state->last.v - 1 < NEAR && last.v - m->pages[0].v < NEAR * m->n;
    state->stride = !continues ? 0 : state->stride < TOGETHER_MAX ? 2 * state->stride + 2 : state->stride;
    state->last = last;
    for (uint32_t i = 0; i < state->stride && m->n < m->most && object_has_page(o, (PageId){state->last.v + 1}); i++) {
        add_if_missing(o->store, m, (PageId){++state->last.v});
    }
}

/* Returns the number of reads under way; their frames are latched exclusively and in the page table. */
static unsigned start_reads(Store *s, IoQueue *io, const Missing *m, IoReq *reads)
{
    unsigned n = 0;
    BufFrame *f;
    for (unsigned i = 0; i < m->n && (f = pool_try_take(&s->pool)) != NULL; i++) {
        if (!pool_claim(f, m->pages[i])) {
            pool_give_back(f);
            continue;
        }
        reads[n++] = (IoReq){.op = IO_READ,
                             .file = s->data,
                             .buf = f->page,
                             .len = PAGE_BYTES,
                             .offset = page_number(m->pages[i]) * PAGE_BYTES,
                             .user = f};
    }
    ioq_submit_all(io, reads, n);
    return n;
}

static void finish_read(Ctx *quiet, Store *s, const IoReq *read)
{
    BufFrame *f = read->user;
    if (read->status == ST_OK && buf_verify(quiet, s, f, buf_page_id(f), OBJ_NONE) == ST_OK) {
        pool_filled(f, BUF_AHEAD);
        frame_unlatch(f);
    } else {
        err_clear(quiet->err);
        pool_unclaim(f);
    }
}

static __attribute__((noinline)) void read_missing(Ctx *cx, Store *s, ReadTogether *state, const Missing *m)
{
    IoReq reads[TOGETHER_MAX];
    Error err; /* kept to itself: the scan reads what is still missing, and reports what is wrong */
    Ctx quiet;
    err_clear(&err);
    ctx_init(&quiet, &err, s->budget, NULL);
    state->store = s;
    for (unsigned i = 0; i < ARRAY_LEN(s->pool.idle_reads) && state->io == NULL; i++) {
        state->io = atomic_exchange(&s->pool.idle_reads[i], NULL);
    }
    if (state->io == NULL && ioq_new(s->vfs, TOGETHER_MAX, &err, &state->io) != ST_OK) {
        return;
    }
    ctx_note_wait(cx, WAIT_PAGE_READ);
    const unsigned n = start_reads(s, state->io, m, reads);
    for (unsigned i = 0; i < n; i++) {
        finish_read(&quiet, s, ioq_next(state->io, true));
    }
    ctx_note_wait(cx, WAIT_NONE);
    atomic_fetch_add_explicit(&s->pool.misses, n, memory_order_relaxed); /* relaxed: a statistic */
    ctx_count(cx, COUNT_PAGES_READ, n);
}

void object_read_together(Ctx *cx, StoreObject *o, ReadTogether *io_state, const PageId *ids, unsigned n)
{
    Store *s = o->store;
    const uint64_t calm_at = 1 + atomic_load_explicit(&s->pool.misses, memory_order_relaxed); /* relaxed: a hint */
    const uint32_t share = pool_frames(&s->pool) / POOL_SHARE;
    Missing m;
    if (io_state->calm_at == calm_at || page_space(object_header(o)) != SPACE_MAIN) {
        return; /* while nobody reads from disk, a scan is spared the look-ups */
    }
    m.n = 0;
    m.most = share < TOGETHER_MAX ? share : TOGETHER_MAX;
    for (unsigned i = 0; i < n; i++) {
        if (i == 0 || !page_eq(ids[i - 1], ids[i])) {
            add_if_missing(s, &m, ids[i]);
        }
    }
    if (m.n == 0) {
        io_state->calm_at = io_state->stride == 0 ? calm_at : 0;
        return;
    }
    add_following(o, io_state, &m);
    io_state->n_missed += io_state->n_missed < QUEUE_AFTER ? m.n : 0;
    if (m.n > 1 && io_state->n_missed >= QUEUE_AFTER) {
        read_missing(cx, s, io_state, &m);
    }
}

void read_together_done(ReadTogether *state)
{
    for (unsigned i = 0; state->io != NULL && i < ARRAY_LEN(state->store->pool.idle_reads); i++) {
        state->io = atomic_exchange(&state->store->pool.idle_reads[i], state->io);
    }
    if (state->io != NULL) {
        ioq_free(state->io);
    }
    *state = (ReadTogether){0};
}

void read_together_close(Store *s)
{
    for (unsigned i = 0; i < ARRAY_LEN(s->pool.idle_reads); i++) {
        ioq_free(atomic_exchange(&s->pool.idle_reads[i], NULL));
    }
}
