/*
 * storage/redo.c: applying the page changes of the log, page by page and side by side.
 *
 * A redo function depends on its page alone, so changes need their order only within a page. Recovery collects those of some MiB of
 * log, strung by page; then threads take page after page, find and (if need be) read it once for all its changes, and reads
 * overlap. Meanwhile the next batch is collected.
 *
 * A1  A page's changes are applied in log order: within a batch along the page's list, and a batch begins when the one before is done.
 * A2  Nothing is appended to the log while batches are applied (R3), so threads only need frames, and pages written meanwhile are durable.
 * A3  A page that the log initialises is not read: all its later changes are in the log too, and making it again costs less than asking the disk.
 *     Should it be written half-way, the file has an older state than before, from which the next recovery goes on just as well (R3).
 * A4  A page that a change does not fit is not the page that the log describes (the disk has lost a write). It is set aside, and redo goes on.
 *     A replica does not open instead: it would keep the page as lost while the others have it.
 */
#include "storage/pool/damage.h"
#include "storage/storage_int.h"

enum {
    BATCH_BYTES_LEAST = 256 << 10, /* takes the data of any change */
    BATCH_BYTES_MOST = 4 << 20,
    CHANGE_BYTES = 64, /* of data, about: so many changes a batch has room for */
    REDO_THREADS_MAX = 8,
    NIL = -1
};

typedef struct Change {
    Lsn lsn, end;
    uint32_t at, len; /* its data in the batch */
    int32_t next;     /* of the same page */
    uint8_t type;     /* of the record: for errors */
    uint8_t redo, flags;
} Change;

typedef struct PageList {
    PageId page;
    int32_t first, last;
} PageList;

typedef struct Batch {
    uint8_t *data;
    Change *changes;
    PageList *pages;
    U64Map index; /* page -> place in `pages` */
    uint32_t used, n_changes, n_pages;
    uint32_t recent;        /* a hint: the place found last, for changes come in runs */
    _Atomic uint32_t taken; /* pages that threads have taken */
} Batch;

struct RedoQueue {
    Store *s;
    Batch batches[2];
    unsigned filling;
    uint32_t bytes, changes; /* room in each */
    Mutex mutex;             /* RANK_ENGINE: all that follows */
    Cond work, done;
    Batch *current; /* being applied */
    uint64_t turn;  /* counts the batches handed over */
    unsigned busy;  /* threads that have not finished it */
    bool stop;
    _Atomic bool failed;
    Error err; /* the first failure */
    uint64_t applied, no_image;
    unsigned n_threads;
    OsThread *threads[REDO_THREADS_MAX];
};

/* ---- one page ---- */

typedef struct Applied {
    uint64_t applied, no_image;
} Applied;

/* A4. This needs no record: a recovery that is repeated comes to the same result. */
static void set_aside(Ctx *cx, Store *s, const Change *c, const WalPage *ref, uint8_t *page)
{
    const char *name = s->registry.type_name[c->type];
    err_detail(cx->err, "Log record %s at %llu, page %llu.", name != NULL ? name : "?", (unsigned long long)c->lsn.v,
               (unsigned long long)ref->id.v);
    damage_hint(cx->err);
    log_error(s->log, LOG_WARNING, cx->err, "setting aside a page that does not fit the log");
    err_clear(cx->err);
    page_save_original(s, ref->id, page);
    (void)redo_page_lost(ref, page, NULL);
}

static Status apply_change(Ctx *cx, Store *s, const Batch *b, const Change *c, BufFrame *f)
{
    PageId page = buf_page_id(f);
    WalPage ref = {.id = page, .redo = c->redo, .flags = c->flags, .data = b->data + c->at, .len = c->len};
    if ((c->flags & WAL_PAGE_INIT) != 0) {
        memset(f->page, 0, PAGE_BYTES);
    }
    buf_mark_dirty_at(f, c->lsn);
    const bool lost = page_header_const(f->page)->type == PAGE_LOST;
    Status st = lost ? ST_OK : s->registry.redo[c->redo](&ref, f->page, cx->err);
    if (status_is_damage(st) && s->config.entry_log == NULL) {
        set_aside(cx, s, c, &ref, f->page);
    } else if (st != ST_OK) {
        return st;
    }
    page_header(f->page)->lsn = c->end.v;
    return ST_OK;
}

static Status apply_page(Ctx *cx, Store *s, const Batch *b, const PageList *l, Applied *count)
{
    BufFrame *f;
    bool valid = false;
    bool begins = (b->changes[l->first].flags & WAL_PAGE_INIT) != 0 && !buf_resident(s, l->page); /* A3 */
    Status st = begins ? buf_fix_new(cx, s, l->page, &f) : buf_fix_redo(cx, s, l->page, &f, &valid);
    if (st != ST_OK) {
        return st;
    }
    if (valid && page_header_const(f->page)->lsn > wal_end(s).v && !store_is_salvaged(s)) {
        st = page_damaged(cx, s, l->page, (ObjId){page_header_const(f->page)->object}, "it is newer than the log");
    }
    for (int32_t i = l->first; i != NIL && st == ST_OK; i = b->changes[i].next) {
        const Change *c = &b->changes[i];
        if (!valid && (c->flags & WAL_PAGE_INIT) == 0) {
            count->no_image++; /* R1 */
        } else if (!valid || page_header_const(f->page)->lsn < c->end.v) {
            st = apply_change(cx, s, b, c, f);
            valid = true;
            count->applied++;
        }
    }
    if (valid) {
        buf_unfix(f);
    } else {
        buf_drop(f);
    }
    return st;
}

/* ---- threads ---- */

static void note_failure(RedoQueue *q, const Error *err)
{
    mutex_lock(&q->mutex);
    if (!atomic_load_explicit(&q->failed, memory_order_relaxed)) {
        err_copy(&q->err, err);
        atomic_store_explicit(&q->failed, true, memory_order_release);
    }
    mutex_unlock(&q->mutex);
}

/* Takes pages until there are none left. */
static void apply_some(RedoQueue *q, Batch *b)
{
    Error err;
    Ctx cx;
    Applied count = {0};
    err_clear(&err);
    ctx_init(&cx, &err, q->s->budget, NULL);
    for (;;) {
        /* Relaxed, both: the batch itself was handed over under the mutex. */
        uint32_t i = atomic_fetch_add_explicit(&b->taken, 1, memory_order_relaxed);
        if (i >= b->n_pages || atomic_load_explicit(&q->failed, memory_order_relaxed)) {
            break;
        }
        if (apply_page(&cx, q->s, b, &b->pages[i], &count) != ST_OK) {
            note_failure(q, &err);
            break;
        }
    }
    mutex_lock(&q->mutex);
    q->applied += count.applied;
    q->no_image += count.no_image;
    mutex_unlock(&q->mutex);
}

static void redo_main(void *arg)
{
    RedoQueue *q = arg;
    uint64_t seen = 0;
    mutex_lock(&q->mutex);
    for (;;) {
        while (q->turn == seen && !q->stop) {
            cond_wait(&q->work, &q->mutex);
        }
        if (q->turn == seen) {
            break;
        }
        seen = q->turn;
        Batch *b = q->current;
        mutex_unlock(&q->mutex);
        apply_some(q, b);
        mutex_lock(&q->mutex);
        if (--q->busy == 0) {
            cond_broadcast(&q->done);
        }
    }
    mutex_unlock(&q->mutex);
}

/* Until the batch handed over last is applied. */
static Status wait_done(Ctx *cx, RedoQueue *q)
{
    mutex_lock(&q->mutex);
    while (q->busy > 0) {
        cond_wait(&q->done, &q->mutex);
    }
    mutex_unlock(&q->mutex);
    if (atomic_load_explicit(&q->failed, memory_order_acquire)) {
        err_copy(cx->err, &q->err);
        return q->err.status;
    }
    return ST_OK;
}

static void batch_clear(Batch *b)
{
    b->used = b->n_changes = b->n_pages = 0;
    atomic_store_explicit(&b->taken, 0, memory_order_relaxed);
    u64map_clear(&b->index);
}

/* The batch that was filled goes to the threads, the other one is filled next. */
static Status hand_over(Ctx *cx, RedoQueue *q)
{
    Batch *b = &q->batches[q->filling];
    Status st = wait_done(cx, q);
    if (st != ST_OK || b->n_pages == 0) {
        return st;
    }
    if (q->n_threads == 0) {
        apply_some(q, b);
        st = wait_done(cx, q);
    } else {
        mutex_lock(&q->mutex);
        q->current = b;
        q->turn++;
        q->busy = q->n_threads;
        cond_broadcast(&q->work);
        mutex_unlock(&q->mutex);
        q->filling ^= 1;
    }
    batch_clear(&q->batches[q->filling]);
    return st;
}

/* ---- collecting ---- */

static Status string_up(Ctx *cx, Batch *b, PageId page, int32_t change)
{
    uint64_t at = b->recent;
    if ((at < b->n_pages && page_eq(b->pages[at].page, page)) || u64map_get(&b->index, page.v, &at)) {
        b->recent = (uint32_t)at;
        b->changes[b->pages[at].last].next = change;
        b->pages[at].last = change;
        return ST_OK;
    }
    if (!u64map_put(&b->index, page.v, b->n_pages)) {
        return ctx_nomem(cx, b->n_pages * 2 * sizeof(uint64_t));
    }
    b->pages[b->n_pages++] = (PageList){page, change, change};
    return ST_OK;
}

Status redo_add(Ctx *cx, RedoQueue *q, const WalRecord *rec, const WalPage *ref)
{
    if (q->s->registry.redo[ref->redo] == NULL || ref->len > q->bytes) {
        return err_set(cx->err, ST_CORRUPTED, "the log record at %llu has %u bytes for the unknown redo kind %u",
                       (unsigned long long)rec->lsn.v, ref->len, ref->redo);
    }
    const Batch *full = &q->batches[q->filling];
    if (full->n_changes == q->changes || q->bytes - full->used < ref->len) {
        Status st = hand_over(cx, q);
        if (st != ST_OK) {
            return st;
        }
    }
    Batch *b = &q->batches[q->filling];
    b->changes[b->n_changes] = (Change){.lsn = rec->lsn,
                                        .end = rec->end,
                                        .at = b->used,
                                        .len = ref->len,
                                        .next = NIL,
                                        .type = rec->type,
                                        .redo = ref->redo,
                                        .flags = ref->flags};
    memcpy(b->data + b->used, ref->data, ref->len);
    b->used += (ref->len + 7u) & ~7u;
    return string_up(cx, b, ref->id, (int32_t)b->n_changes++);
}

Status redo_finish(Ctx *cx, RedoQueue *q, uint64_t *out_applied, uint64_t *out_no_image)
{
    Status st = hand_over(cx, q);
    if (st == ST_OK) {
        st = wait_done(cx, q);
    }
    *out_applied = q->applied;
    *out_no_image = q->no_image;
    return st;
}

/* ---- open, close ---- */

static bool batch_open(const RedoQueue *q, Batch *b)
{
    Budget *budget = q->s->budget;
    u64map_init(&b->index, budget);
    b->data = vmem_alloc(budget, q->bytes);
    b->changes = vmem_alloc(budget, q->changes * sizeof *b->changes);
    b->pages = vmem_alloc(budget, q->changes * sizeof *b->pages);
    return b->data != NULL && b->changes != NULL && b->pages != NULL;
}

static void part_free(Budget *budget, void *p, size_t bytes)
{
    if (p != NULL) {
        vmem_free(budget, p, bytes);
    }
}

Status redo_open(Ctx *cx, Store *s, RedoQueue **out_queue)
{
    RedoQueue *q = mem_alloc0(s->budget, sizeof *q);
    if (q == NULL) {
        return ctx_nomem(cx, sizeof *q);
    }
    q->s = s;
    mutex_init(&q->mutex, RANK_ENGINE);
    cond_init(&q->work);
    cond_init(&q->done);
    err_clear(&q->err);
    size_t part = s->config.pool_bytes / 16 & ~(size_t)4095;
    q->bytes = part < BATCH_BYTES_LEAST  ? BATCH_BYTES_LEAST
               : part > BATCH_BYTES_MOST ? BATCH_BYTES_MOST
                                         : (uint32_t)part;
    q->changes = q->bytes / CHANGE_BYTES;
    Status st = batch_open(q, &q->batches[0]) && batch_open(q, &q->batches[1]) ? ST_OK : ctx_nomem(cx, q->bytes);
    /* Twice as many as processors: half of them may be reading. */
    unsigned n = s->config.background ? 2 * os_cpu_count() : 0;
    for (unsigned i = 0; st == ST_OK && i < n && i < REDO_THREADS_MAX; i++) {
        st = os_thread_start("redo", redo_main, q, cx->err, &q->threads[i]);
        q->n_threads += st == ST_OK;
    }
    if (st != ST_OK) {
        redo_close(q);
        return st;
    }
    *out_queue = q;
    return ST_OK;
}

void redo_close(RedoQueue *q)
{
    if (q == NULL) {
        return;
    }
    mutex_lock(&q->mutex);
    q->stop = true;
    cond_broadcast(&q->work);
    mutex_unlock(&q->mutex);
    for (unsigned i = 0; i < q->n_threads; i++) {
        os_thread_join(q->threads[i]);
    }
    for (unsigned i = 0; i < ARRAY_LEN(q->batches); i++) {
        Batch *b = &q->batches[i];
        part_free(q->s->budget, b->data, q->bytes);
        part_free(q->s->budget, b->changes, q->changes * sizeof *b->changes);
        part_free(q->s->budget, b->pages, q->changes * sizeof *b->pages);
        u64map_done(&b->index);
    }
    cond_done(&q->work);
    cond_done(&q->done);
    mutex_done(&q->mutex);
    mem_free(q->s->budget, q, sizeof *q);
}
