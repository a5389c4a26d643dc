/*
 * storage/writer.c: the page writer: cleans frames, batch by batch, through the doublewrite area.
 *
 * A batch: copy up to 240 dirty pages under their shared latches; make the log durable up to the newest of their LSNs; seal the
 * copies; write them to the doublewrite file and sync; write them in place and sync. Until the last sync the frames are marked
 * `writing` (not evictable) and the batch remembers their first-dirty LSNs, so that a checkpoint cannot pass them.
 *
 * P1  A page is in place only after its log is durable (S3) and its copy is durable in the doublewrite area: a torn
 *     page always has a good copy.
 * P2  The area is overwritten only after the pages of the batch before are synced in place.
 * P3  One batch at a time (writer.mutex).
 * P4  A batch waits for the log and the disk, never for a latch: whoever holds one may be waiting for a clean frame, or,
 *     throwing a page away, for the batch to end.
 */
#include "base/try.h"
#include "storage/wal/checkpointer.h"
#include "storage/frozen/frozen_int.h"
#include "storage/seal/encryption_int.h"

#define DW_MAGIC UINT64_C(0x3257444254535552)
enum { DW_HEAD_BYTES = 4096, WRITER_IDLE_US = 100000, REPEAT_US = 10000000 };
enum { WRITER_REST_US = 1000000, ROUNDS_BEFORE_REST = 50 }; /* rounds in which the log has not grown */
enum { ROUND_BATCHES = 8 }; /* of cleaning, before the other work has its turn */
STATIC_ASSERT((int)DW_PAGES <= (int)PAGES_SEAL_MAX, "a batch is sealed by one call");

static size_t batch_bytes(uint32_t pages)
{
    return DW_HEAD_BYTES + (size_t)pages * PAGE_BYTES;
}

static size_t buffer_bytes(const Writer *wr)
{
    return batch_bytes(wr->max);
}

/* A small store has small batches. They stay small while the disk has no room for a larger doublewrite file. */
static void enlarge_batches_locked(Store *s)
{
    enum { SMALL_STORE_BYTES = 32 << 20 };
    Writer *wr = &s->writer;
    uint64_t bytes = 0;
    if (wr->batch_pages < wr->max && file_size(s->data, NULL, &bytes) == ST_OK && bytes >= SMALL_STORE_BYTES &&
        file_allocate(wr->dw, 0, buffer_bytes(wr), NULL) == ST_OK && file_sync(wr->dw, NULL) == ST_OK) {
        wr->batch_pages = wr->max;
    }
}

static uint8_t *copy_of(const Store *s, uint32_t i)
{
    return s->writer.buffer + DW_HEAD_BYTES + (size_t)i * PAGE_BYTES;
}

/* ---- choosing and copying ---- */

/* Takes a copy of a dirty frame; false when it is clean, latched, being written, or dirty only since `below`. */
static bool take_copy(Store *s, BufFrame *f, Lsn below, const PageChoice *choice)
{
    Writer *wr = &s->writer;
    uint64_t rec = atomic_load_explicit(&f->rec_lsn, memory_order_acquire);
    if (rec == 0 || rec >= below.v || atomic_load(&f->writing) != 0) {
        return false;
    }
    if (!frame_try_shared(f)) { /* P4 */
        return false;
    }
    /* Only this thread cleans (P3), so rec_lsn can only have gone from zero to something meanwhile. */
    rec = atomic_load_explicit(&f->rec_lsn, memory_order_acquire);
    if (rec == 0 || (choice != NULL && !choice->wants(choice, page_header_const(f->page)))) {
        frame_unlatch(f);
        return false;
    }
    memcpy(copy_of(s, wr->n), f->page, PAGE_BYTES);
    wr->frames[wr->n] = f;
    wr->rec_lsns[wr->n].v = rec;
    wr->ids[wr->n].v = atomic_load_explicit(&f->page_id, memory_order_relaxed);
    wr->n++;
    atomic_store_explicit(&f->writing, 1, memory_order_release);
    atomic_store_explicit(&f->rec_lsn, 0, memory_order_release);
    dirty_remove(f);
    frame_unlatch(f);
    return true;
}

static void collect_range(Store *s, uint32_t from, uint32_t to, Lsn below, const PageChoice *choice)
{
    Writer *wr = &s->writer;
    BufPool *p = &s->pool;
    for (uint32_t i = dirty_next(p, from); i < to && wr->n < wr->batch_pages; i = dirty_next(p, i + 1)) {
        if (take_copy(s, &p->frames[i], below, choice)) {
            wr->sweep = i + 1;
        }
    }
}

/* Once around the pool at most, from where the last batch ended. */
static void collect_below(Store *s, Lsn below, const PageChoice *choice)
{
    uint32_t start = s->writer.sweep;
    collect_range(s, start, pool_frames_made(&s->pool), below, choice);
    collect_range(s, 0, start, below, choice);
}

static bool has_durable_log(const PageChoice *choice, const PageHeader *header)
{
    return header->lsn <= choice->durable.v;
}

/* Takes pages that are likely to be evicted before they change again. It looks at a few batches' worth of dirty ones. */
static void collect_cold(Store *s, const PageChoice *choice)
{
    enum { BATCHES_SEEN = 8 };
    Writer *wr = &s->writer;
    BufPool *p = &s->pool;
    for (uint32_t seen = 0; seen < BATCHES_SEEN * wr->batch_pages && wr->n < wr->batch_pages; seen++) {
        const uint32_t i = dirty_next(p, wr->sweep);
        wr->sweep = i == FRAME_NIL ? 0 : i + 1;
        if (i != FRAME_NIL && !frame_has_lives(&p->frames[i])) {
            (void)take_copy(s, &p->frames[i], LSN_MAX, choice);
        }
    }
}

/* For clean frames any pages will do. So the batch avoids hot ones, and a wait for the log. False: it is too small. */
static bool collect_cheap(Store *s)
{
    const PageChoice logged = {.wants = has_durable_log, .durable = wal_durable(s)};
    const uint32_t enough = s->writer.batch_pages / 2;
    collect_cold(s, &logged);
    if (s->writer.n < enough) {
        collect_below(s, logged.durable, &logged);
    }
    return s->writer.n >= enough;
}

/* The oldest pages go first: those that a checkpoint waits for. */
static void collect(Store *s, Lsn below, const PageChoice *choice)
{
    const Lsn awaited = {atomic_load(&s->checkpointer.writes_below)};
    if (awaited.v != 0 && lsn_lt(awaited, below)) {
        collect_below(s, awaited, choice);
    }
    const bool only_cleans = below.v == LSN_MAX.v && choice == NULL && pool_needs_cleaning(&s->pool);
    if (!only_cleans || !collect_cheap(s)) {
        collect_below(s, below, choice);
    }
}

/* ---- writing ---- */

/* A mutex is not fair. With `turn`, the thread that has just unlocked it queues behind the one that waits. */
void writer_lock(Store *s)
{
    mutex_lock(&s->writer.turn);
    mutex_lock(&s->writer.mutex);
    mutex_unlock(&s->writer.turn);
}

static Lsn newest_lsn(Store *s)
{
    Lsn lsn = LSN_NONE;
    for (uint32_t i = 0; i < s->writer.n; i++) {
        lsn = lsn_max(lsn, (Lsn){page_header_const(copy_of(s, i))->lsn});
    }
    return lsn;
}

static Status write_doublewrite(Ctx *cx, Store *s)
{
    Writer *wr = &s->writer;
    DwHeader *h = (DwHeader *)(void *)wr->buffer;
    memset(wr->buffer, 0, DW_HEAD_BYTES);
    h->magic = DW_MAGIC;
    h->n = wr->n;
    h->sequence = ++wr->sequence;
    pages_seal(s->keyring, copy_of(s, 0), wr->n);
    for (uint32_t i = 0; i < wr->n; i++) {
        h->ids[i] = wr->ids[i].v;
        h->checksums[i] = page_header_const(copy_of(s, i))->checksum;
    }
    h->checksum = wal_hash(h, offsetof(DwHeader, checksum));
    Status st = file_write(wr->dw, wr->buffer, batch_bytes(wr->n), 0, cx->err);
    return st == ST_OK ? file_sync(wr->dw, cx->err) : st;
}

/* Waits for all of them, and returns the first failure. */
static Status await_requests(Ctx *cx, Writer *wr, uint32_t count)
{
    Status st = ST_OK;
    for (uint32_t i = 0; i < count; i++) {
        IoReq *done = ioq_next(wr->io, true);
        if (st == ST_OK && done->status != ST_OK) {
            st = ioq_error(done, cx->err);
        }
    }
    return st;
}

static Status write_in_place(Ctx *cx, Store *s)
{
    Writer *wr = &s->writer;
    IoReq reqs[DW_PAGES];
    for (uint32_t i = 0; i < wr->n; i++) {
        reqs[i] = (IoReq){.op = IO_WRITE,
                          .file = s->data,
                          .buf = copy_of(s, i),
                          .len = PAGE_BYTES,
                          .offset = page_number(wr->ids[i]) * PAGE_BYTES};
        ioq_submit(wr->io, &reqs[i]);
    }
    Status st = await_requests(cx, wr, wr->n);
    SYNC_POINT("writer.before_sync");
    const int64_t began_us = os_monotonic_us();
    st = st == ST_OK ? file_sync(s->data, cx->err) : st;
    const uint64_t sync_us = (uint64_t)(os_monotonic_us() - began_us);
    count_own(&s->data_syncs, 1);
    count_own(&s->data_sync_us, sync_us);
    if (sync_us > atomic_load(&s->longest_sync_us)) {
        atomic_store(&s->longest_sync_us, sync_us);
    }
    if (st == ST_OK && cx->tally != NULL) {
        count_own(&s->session_pages, wr->n);
        count_own(&s->session_syncs, 1);
    }
    return st;
}

static Status write_batch(Ctx *cx, Store *s, Lsn newest)
{
    Status st = wal_wait(cx, s, newest);
    if (st != ST_OK) {
        return st;
    }
    st = write_doublewrite(cx, s);
    if (st == ST_OK) {
        st = marks_note_pages_locked(cx, s, newest);
    }
    if (st == ST_OK) {
        st = write_in_place(cx, s);
    }
    if (st != ST_OK) {
        /* The files do not take our pages: nothing new is admitted. */
        store_set_read_only(s, cx->err);
    }
    return st;
}

uint8_t *writer_copies(Store *s)
{
    return copy_of(s, 0);
}

Status writer_rewrite_locked(Ctx *cx, Store *s)
{
    TRY(store_state(s, cx->err));
    return write_batch(cx, s, LSN_NONE); /* the file has had these LSNs before */
}

/* The file may be longer than the buffer: an earlier start may have had a larger pool. */
static Status wipe_locked(Ctx *cx, Store *s)
{
    Writer *wr = &s->writer;
    uint64_t size = 0;
    if (store_failed(s) || atomic_load_explicit(&s->read_only, memory_order_acquire)) {
        return store_failed_error(s, cx->err); /* the last batch may be torn (P2) */
    }
    TRY(file_size(wr->dw, cx->err, &size));
    memset(wr->buffer, 0, buffer_bytes(wr));
    for (uint64_t at = 0; at < size; at += buffer_bytes(wr)) {
        TRY(file_write(wr->dw, wr->buffer, size - at < buffer_bytes(wr) ? size - at : buffer_bytes(wr), at, cx->err));
    }
    return file_sync(wr->dw, cx->err);
}

Status dw_wipe(Ctx *cx, Store *s)
{
    writer_lock(s);
    const Status st = wipe_locked(cx, s);
    mutex_unlock(&s->writer.mutex);
    return st;
}

/* The pages of a failed batch are as dirty as before. Without latching them: P4. */
static void take_back(Store *s)
{
    Writer *wr = &s->writer;
    for (uint32_t i = 0; i < wr->n; i++) {
        BufFrame *f = wr->frames[i];
        uint64_t was = wr->rec_lsns[i].v;
        uint64_t rec = atomic_load_explicit(&f->rec_lsn, memory_order_relaxed);
        while ((rec == 0 || rec > was) && !atomic_compare_exchange_weak_explicit(
                                              &f->rec_lsn, &rec, was, memory_order_seq_cst, memory_order_relaxed)) {
        }
        if (rec == 0) {
            dirty_add(f);
        }
    }
}

static Status batch_and_unlock(Ctx *cx, Store *s, Lsn below, const PageChoice *choice, uint32_t *out_written)
{
    Writer *wr = &s->writer;
    Status st = ST_OK;
    wr->n = 0;
    if (store_failed(s) || atomic_load_explicit(&s->read_only, memory_order_acquire)) {
        st = store_failed_error(s, cx->err);
    } else {
        enlarge_batches_locked(s);
        collect(s, below, choice);
        st = wr->n > 0 ? write_batch(cx, s, newest_lsn(s)) : ST_OK;
    }
    if (st == ST_OK) {
        strategy_note_batch_locked(s);
    } else {
        take_back(s);
    }
    for (uint32_t i = 0; i < wr->n; i++) {
        atomic_store_explicit(&wr->frames[i]->writing, 0, memory_order_release);
    }
    atomic_fetch_add_explicit(&s->pool.writes, wr->n, memory_order_relaxed);
    *out_written = st == ST_OK ? wr->n : 0;
    writer_end_batch(s);
    return st;
}

Status writer_batch_and_unlock(Ctx *cx, Store *s, Lsn below, uint32_t *out_written)
{
    return batch_and_unlock(cx, s, below, NULL, out_written);
}

Status writer_write_chosen(Ctx *cx, Store *s, Lsn below, const PageChoice *choice)
{
    const uint32_t full = s->writer.batch_pages;
    for (uint32_t written = full; written >= full;) {
        writer_lock(s);
        TRY(batch_and_unlock(cx, s, below, choice, &written));
    }
    return ST_OK;
}

void writer_end_batch(Store *s)
{
    mutex_unlock(&s->writer.mutex);
    mutex_lock(&s->job_mutex);
    count_own(&s->writer.batches, 1);
    cond_broadcast(&s->clean_cond);
    checkpointer_wake_locked(s);
    mutex_unlock(&s->job_mutex);
}

Status writer_batch(Ctx *cx, Store *s, Lsn below, uint32_t *out_written)
{
    writer_lock(s);
    return writer_batch_and_unlock(cx, s, below, out_written);
}

Status writer_try_batch(Ctx *cx, Store *s, uint32_t *out_written)
{
    *out_written = 0;
    if (!mutex_try_lock(&s->writer.mutex)) {
        os_yield();
        return ST_OK;
    }
    return writer_batch_and_unlock(cx, s, LSN_MAX, out_written);
}

bool writer_is_caller(const Ctx *cx, const Store *s)
{
    return !s->threads_running || cx == &s->writer.cx || cx == &s->checkpointer.cx;
}

Status store_help(Ctx *cx, Store *s)
{
    uint32_t written = 0;
    Status st = store_state(s, cx->err);
    /* Beside a page writer the caller does better to look again soon. */
    if (st == ST_OK && (!s->threads_running || atomic_load(&s->stop))) {
        st = writer_batch(cx, s, LSN_MAX, &written);
    }
    if (st == ST_OK && written == 0) {
        os_sleep_us(50);
    }
    return st;
}

/* ---- after a crash ---- */

/* Checks `count` pages of the last batch. All are read at once, because a former leader's clients wait for this. */
static Status restore_pages(Ctx *cx, Store *s, const DwHeader *h, uint32_t first, uint32_t count, uint32_t *io_restored)
{
    Writer *wr = &s->writer;
    IoReq reqs[DW_PAGES / 2];
    PageId ids[DW_PAGES / 2];
    uint32_t n = 0;
    uint64_t data_bytes;
    ASSERT(2 * count <= wr->max); /* The buffer takes the copies, and behind them the pages. */
    TRY(file_size(s->data, cx->err, &data_bytes));
    TRY(file_read(wr->dw, copy_of(s, 0), (size_t)count * PAGE_BYTES, batch_bytes(first), cx->err));
    for (uint32_t i = 0; i < count; i++) {
        const PageId id = {h->ids[first + i]};
        const uint64_t at = page_number(id) * PAGE_BYTES;
        uint8_t *copy = copy_of(s, i);
        if (page_header_const(copy)->checksum == h->checksums[first + i] && page_valid(copy, id) &&
            at + PAGE_BYTES <= data_bytes) {
            s->marks.log_reached = lsn_max(s->marks.log_reached, (Lsn){page_header_const(copy)->lsn});
            ids[n] = id;
            reqs[n] = (IoReq){.op = IO_READ,
                              .file = s->data,
                              .buf = copy_of(s, count + i),
                              .len = PAGE_BYTES,
                              .offset = at,
                              .user = copy};
            ioq_submit(wr->io, &reqs[n++]);
        }
    }
    TRY(await_requests(cx, wr, n));
    for (uint32_t i = 0; i < n; i++) {
        const uint8_t *page = reqs[i].buf, *copy = reqs[i].user;
        /* All zero is not torn: freed and punched since, or never in place, then its first record is still in the log. */
        const bool is_torn = !page_valid(page, ids[i]) && !page_all_zero(page);
        if (is_torn || (!file_is_direct(s->data) && memcmp(page, copy, PAGE_BYTES) == 0)) {
            TRY(file_write(s->data, copy, PAGE_BYTES, reqs[i].offset, cx->err));
            *io_restored += is_torn;
        }
    }
    return ST_OK;
}

/*
 * Puts the good copies of the last batch in the place of torn pages. Without direct I/O the whole ones are written again too: after a
 * failed sync the page cache shows them, and the disk may never get them.
 */
Status dw_restore(Ctx *cx, Store *s)
{
    Writer *wr = &s->writer;
    uint64_t size;
    Status st = file_size(wr->dw, cx->err, &size);
    if (st != ST_OK || size < DW_HEAD_BYTES) {
        return st;
    }
    st = file_read(wr->dw, wr->buffer, DW_HEAD_BYTES, 0, cx->err);
    if (st != ST_OK) {
        return st;
    }
    DwHeader h;
    memcpy(&h, wr->buffer, sizeof h);
    if (h.magic != DW_MAGIC || h.n > DW_PAGES || h.checksum != wal_hash(&h, offsetof(DwHeader, checksum))) {
        return ST_OK;
    }
    wr->sequence = h.sequence;
    const uint32_t n = size < batch_bytes(h.n) ? (uint32_t)((size - DW_HEAD_BYTES) / PAGE_BYTES) : h.n;
    const uint32_t step = wr->max / 2;
    uint32_t restored = 0;
    for (uint32_t first = 0; first < n; first += step) {
        TRY(restore_pages(cx, s, &h, first, n - first < step ? n - first : step, &restored));
    }
    if (restored > 0) {
        log_line(s->log, LOG_INFO, "recovery: %u torn pages restored from the doublewrite area", restored);
    }
    return restored > 0 || !file_is_direct(s->data) ? file_sync(s->data, cx->err) : ST_OK;
}

/* ---- the thread ---- */

Status writer_open(Ctx *cx, Store *s)
{
    Writer *wr = &s->writer;
    mutex_init(&wr->mutex, RANK_DOUBLEWRITE);
    mutex_init(&wr->turn, RANK_NONE);
    err_clear(&wr->err);
    ctx_init(&wr->cx, &wr->err, &s->job_budget, NULL);
    wr->opened = true;
    atomic_init(&wr->due_since_us, os_monotonic_us());
    uint64_t part = s->config.pool_bytes / PAGE_BYTES / 8;
    wr->max = part < DW_PAGES_LEAST ? DW_PAGES_LEAST : part > DW_PAGES ? DW_PAGES : (uint32_t)part;
    wr->buffer = vmem_alloc(s->budget, buffer_bytes(wr));
    if (wr->buffer == NULL) {
        return ctx_nomem(cx, buffer_bytes(wr));
    }
    Status st =
        vfs_open(s->vfs, "doublewrite", FILE_CREATE | (s->config.direct_io ? FILE_DIRECT : 0), cx->err, &wr->dw);
    uint64_t size = 0;
    if (st == ST_OK) {
        st = file_size(wr->dw, cx->err, &size);
    }
    wr->batch_pages = size < buffer_bytes(wr) ? DW_PAGES_LEAST : wr->max;
    if (st == ST_OK && size < batch_bytes(wr->batch_pages)) {
        st = file_allocate(wr->dw, 0, batch_bytes(wr->batch_pages), cx->err);
        if (st == ST_OK) {
            st = file_sync(wr->dw, cx->err);
        }
    }
    /* A base copy or a backup comes without the file. A power cut must not take its name, or P1 is void. */
    st = st == ST_OK ? vfs_sync_dir(s->vfs, "", cx->err) : st;
    return st == ST_OK ? ioq_new(s->vfs, wr->max, cx->err, &wr->io) : st;
}

void writer_close(Store *s)
{
    Writer *wr = &s->writer;
    if (!wr->opened) {
        return;
    }
    ioq_free(wr->io);
    file_close(wr->dw);
    if (wr->buffer != NULL) {
        vmem_free(s->budget, wr->buffer, buffer_bytes(wr));
    }
    mutex_done(&wr->turn);
    mutex_done(&wr->mutex);
}

void writer_kick(Store *s)
{
    mutex_lock(&s->job_mutex);
    cond_signal(&s->writer_cond);
    checkpointer_wake_locked(s);
    mutex_unlock(&s->job_mutex);
}

void writer_wake_if_asleep(Store *s)
{
    if (atomic_load(&s->writer.is_asleep) && atomic_exchange(&s->writer.is_asleep, false)) {
        writer_kick(s);
    }
}

static Status write_what_is_due(Ctx *cx, Store *s)
{
    Lsn due = strategy_due(s);
    const uint32_t full = s->writer.batch_pages;
    uint32_t written = full;
    Status st = ST_OK;
    while (st == ST_OK && due.v != 0 && written >= full) {
        st = writer_batch(cx, s, due, &written);
    }
    return st;
}

/* Logs a step's failure, the same one not more often than every ten seconds. Returns whether there was none. */
static bool step_ok(Ctx *cx, Store *s, Status st)
{
    Writer *wr = &s->writer;
    if (st == ST_OK) {
        return true;
    }
    int64_t now = os_monotonic_us();
    if (st != ST_CRASH_SHUTDOWN && (st != wr->said || now - wr->said_us >= REPEAT_US)) {
        log_error(s->log, LOG_WARNING, cx->err, "background writing");
        wr->said = st;
        wr->said_us = now;
    }
    err_clear(cx->err);
    return false;
}

/* Spare segments count towards the bound on the log. Admission prepares those that it cannot do without. */
static Status prepare_segments(Ctx *cx, Store *s)
{
    const uint64_t left = wal_segments_left(s);
    return left >= 2 ? wal_prepare_ahead(cx, s->wal) : wal_prepare_segments(cx, s->wal, (unsigned)left);
}

/* The kernel reports a failed write to one sync only, and that must be the checkpoint's if the write was. */
static Status sync_marks(Ctx *cx, Store *s)
{
    if (!mutex_try_lock(&s->checkpoint_mutex)) {
        return ST_OK;
    }
    const Status st = marks_sync_if_due(cx, s);
    mutex_unlock(&s->checkpoint_mutex);
    return st;
}

/*
 * One turn of everything the page writer does; false when there is no point in another one at once. A step that fails does
 * not keep the others from their turn: on a full disk it is the checkpoint that makes room for the log.
 */
static bool writer_round(Ctx *cx, Store *s)
{
    bool ok = true, converts = false, punches = false;
    uint32_t written = 1;
    if (store_failed(s) || atomic_load_explicit(&s->read_only, memory_order_acquire)) {
        return false;
    }
    for (unsigned i = 0; i < ROUND_BATCHES && ok && written > 0 && pool_needs_cleaning(&s->pool); i++) {
        ok = step_ok(cx, s, writer_batch(cx, s, LSN_MAX, &written));
    }
    ok = step_ok(cx, s, prepare_segments(cx, s)) && ok;
    wal_note_time(s->wal);
    ok = step_ok(cx, s, wal_trim(cx, s->wal)) && ok;
    ok = step_ok(cx, s, write_what_is_due(cx, s)) && ok;
    ok = step_ok(cx, s, space_reclaim(cx, s, false)) && ok;
    ok = step_ok(cx, s, frozen_punch_some(cx, s, &punches)) && ok;
    (void)step_ok(cx, s, encryption_work(cx, s, &converts));
    if (s->threads_running) {
        checkpointer_wake(s);
    } else if (checkpoint_due(s)) {
        ok = step_ok(cx, s, checkpoint_run(cx, s)) && ok;
    }
    return ok && (converts || punches || (written > 0 && pool_needs_cleaning(&s->pool)));
}

void writer_main(void *store)
{
    Store *s = store;
    Writer *wr = &s->writer;
    Lsn seen = LSN_NONE;
    uint64_t quiet_rounds = 0;
    mutex_lock(&s->job_mutex);
    while (!atomic_load_explicit(&s->stop, memory_order_acquire)) {
        mutex_unlock(&s->job_mutex);
        bool again = writer_round(&wr->cx, s);
        (void)step_ok(&wr->cx, s, sync_marks(&wr->cx, s));
        epoch_poll(s->epoch);
        const Lsn end = wal_end(s);
        const bool may_rest = s->config.write_strategy == WRITE_BACK; /* the others have write_behind_us to keep */
        quiet_rounds = again || !may_rest || end.v != seen.v ? 0 : quiet_rounds + 1;
        seen = end;
        mutex_lock(&s->job_mutex);
        if (!again && !atomic_load_explicit(&s->stop, memory_order_acquire)) {
            atomic_store(&wr->is_asleep, true);
            (void)cond_wait_for(&s->writer_cond, &s->job_mutex, quiet_rounds < ROUNDS_BEFORE_REST ? WRITER_IDLE_US : WRITER_REST_US);
        }
    }
    mutex_unlock(&s->job_mutex);
}

Status store_tick(Ctx *cx, Store *s)
{
    Status st = wal_flush(cx, s->wal, wal_end(s));
    if (st == ST_OK) {
        (void)writer_round(cx, s);
        epoch_poll(s->epoch);
    }
    return st;
}
