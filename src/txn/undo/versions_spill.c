/*
 * txn/undo/versions_spill.c: moving the entries of version tables to a file and back, so that a transaction's memory does not grow with its rows.
 *
 * Tables with more than a few entries stand in a queue. When their arrays pass the limit, the next thread that is about to latch a
 * table page writes the oldest ones to the file "versions". The PageVersions itself stays, with its counters and carried locks. The
 * file is scratch space, like the undo file: each start empties it.
 *
 * V3  Entries are spilled only under the page's exclusive latch. Whoever reads or changes entries has loaded them under the latch
 *     that it still holds (asserts in versions.c).
 * V4  Loading needs neither disk space nor room under memory_limit, so it cannot stop a rollback. What it takes beyond the limit is
 *     spilled again before the next page is latched.
 */
#include "txn/undo/versions_spill.h"

#include "base/rng.h"
#include "base/try.h"

enum {
    UNIT_BYTES = 256,       /* a slot of size class c has 2^(c - 1) units */
    QUEUED_BYTES_MIN = 160, /* less is not worth a write */
    SPILLS_MAX = 64,        /* by one call; a change or a load adds one table at most */
    DENSE_BYTES = HEAP_SLOTS_MAX * sizeof(UndoPtr),
    ENTRY_BYTES = sizeof(UndoPtr) + sizeof(uint16_t), /* of a sparse table */
};
STATIC_ASSERT(UNIT_BYTES << (VERSIONS_SIZE_CLASSES - 1) == DENSE_BYTES, "the largest slot takes a dense table");

/* ---- the queue ---- */

static void queue_remove_locked(VersionSpill *sp, PageVersions *v)
{
    v->queue_prev->queue_next = v->queue_next;
    v->queue_next->queue_prev = v->queue_prev;
    if (sp->queue == v) {
        sp->queue = v->queue_next != v ? v->queue_next : NULL;
    }
}

static void queue_append_locked(VersionSpill *sp, PageVersions *v)
{
    if (sp->queue == NULL) {
        sp->queue = v->queue_prev = v;
    }
    v->queue_next = sp->queue;
    v->queue_prev = sp->queue->queue_prev;
    v->queue_prev->queue_next = v;
    v->queue_next->queue_prev = v;
}

/* 0: the table does not belong in the queue. */
static uint16_t bytes_to_queue(const VersionSpill *sp, const PageVersions *v)
{
    const uint32_t bytes = v->dense != NULL ? DENSE_BYTES : v->cap * (uint32_t)ENTRY_BYTES;
    return bytes >= sp->min_bytes || v->overdrawn ? (uint16_t)bytes : 0;
}

static void requeue_locked(TxnSystem *ts, PageVersions *v)
{
    VersionSpill *sp = &ts->spill;
    if (v->queued_bytes > 0) {
        queue_remove_locked(sp, v);
        sp->queued_bytes -= v->queued_bytes;
    }
    v->queued_bytes = bytes_to_queue(sp, v);
    if (v->queued_bytes > 0) {
        queue_append_locked(sp, v);
        sp->queued_bytes += v->queued_bytes;
    }
    const bool crowded = sp->queued_bytes > sp->limit_bytes || budget_used(&sp->overdraft) > 0;
    /* Relaxed, both: a hint. It is written only when it changes, because all readers share its cache line. */
    if (crowded != atomic_load_explicit(&ts->versions_crowded, memory_order_relaxed)) {
        atomic_store_explicit(&ts->versions_crowded, crowded, memory_order_relaxed);
    }
}

void versions_requeue(TxnSystem *ts, PageVersions *v)
{
    if (bytes_to_queue(&ts->spill, v) != v->queued_bytes) {
        mutex_lock(&ts->spill.mutex);
        requeue_locked(ts, v);
        mutex_unlock(&ts->spill.mutex);
    }
}

/* The page of the oldest table, which becomes the newest: another thread takes another one. */
static bool next_victim(VersionSpill *sp, PageId *out_page)
{
    mutex_lock(&sp->mutex);
    const PageVersions *v = sp->queue;
    if (v != NULL) {
        *out_page = v->base.page;
        sp->queue = v->queue_next;
    }
    mutex_unlock(&sp->mutex);
    return v != NULL;
}

/* ---- slots of the file ---- */

static uint32_t units_of(unsigned size_class)
{
    return size_class > 0 ? 1u << (size_class - 1) : 0;
}

static Status take_slot(Ctx *cx, VersionSpill *sp, size_t bytes, VersionsCopy *out_copy)
{
    uint8_t size_class = 1;
    while ((size_t)units_of(size_class) * UNIT_BYTES < bytes) {
        size_class++;
    }
    const uint32_t units = units_of(size_class);
    Status st = ST_OK;
    mutex_lock(&sp->mutex);
    if (sp->free_slots[size_class - 1].n > 0) {
        out_copy->unit = sp->free_slots[size_class - 1].v[--sp->free_slots[size_class - 1].n];
    } else if (sp->end_unit <= UINT32_MAX - units) {
        out_copy->unit = sp->end_unit;
        sp->end_unit += units;
    } else {
        st = err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "the file of row versions cannot grow beyond 1 TB");
    }
    if (st == ST_OK) {
        out_copy->size_class = size_class;
        sp->used_units += units;
    }
    mutex_unlock(&sp->mutex);
    return st;
}

static void forget_slots(VersionSpill *sp)
{
    for (unsigned i = 0; i < VERSIONS_SIZE_CLASSES; i++) {
        VEC_DONE(&sp->free_slots[i]);
    }
    sp->end_unit = 0;
}

/* The file gives its space back with the last slot. Until then a slot is lost if there is no memory to list it. */
void versions_drop_copy(TxnSystem *ts, PageVersions *v)
{
    VersionSpill *sp = &ts->spill;
    if (v->copy.size_class == 0) {
        return;
    }
    mutex_lock(&sp->mutex);
    sp->used_units -= units_of(v->copy.size_class);
    if (sp->used_units == 0) {
        forget_slots(sp);
        Status st = temp_empty(sp->file, NULL);
        (void)st; /* the next spills overwrite what stays */
    } else {
        bool listed = VEC_PUSH(&sp->free_slots[v->copy.size_class - 1], v->copy.unit);
        (void)listed;
    }
    mutex_unlock(&sp->mutex);
    v->copy = (VersionsCopy){0};
}

/* ---- writing and reading ---- */

/* A copy is the heads of a table and, if it is sparse, its slots behind them. */
typedef struct Arrays {
    UndoPtr *heads;
    uint16_t *slots;
    size_t n_heads, n_slots;
} Arrays;

static Arrays arrays_of(const PageVersions *v, uint16_t n_dense)
{
    return n_dense > 0 ? (Arrays){v->dense, NULL, n_dense, 0} : (Arrays){v->heads, v->slots, v->n, v->n};
}

static uint32_t checksum_of(const PageVersions *v, const Arrays *a)
{
    uint64_t sum = v->base.page.v;
    for (size_t i = 0; i < a->n_heads; i++) {
        sum = mix64(sum ^ a->heads[i]) + (i < a->n_slots ? a->slots[i] : 1);
    }
    return (uint32_t)(sum ^ sum >> 32);
}

static uint16_t dense_length(const PageVersions *v)
{
    uint16_t n = v->dense != NULL ? HEAP_SLOTS_MAX : 0;
    while (n > 0 && v->dense[n - 1] == 0) {
        n--;
    }
    return n;
}

/* A table keeps its slot while it fits, so spilling what a rollback has shrunk takes no new disk space. */
static Status write_copy(Ctx *cx, TxnSystem *ts, PageVersions *v)
{
    const uint16_t n_dense = dense_length(v);
    const Arrays a = arrays_of(v, n_dense);
    const size_t head_bytes = a.n_heads * sizeof *a.heads, slot_bytes = a.n_slots * sizeof *a.slots;
    ASSERT(a.heads != NULL && a.n_heads > 0);
    if (head_bytes + slot_bytes > (size_t)units_of(v->copy.size_class) * UNIT_BYTES) {
        versions_drop_copy(ts, v);
        TRY(take_slot(cx, &ts->spill, head_bytes + slot_bytes, &v->copy));
    }
    const uint64_t at = (uint64_t)v->copy.unit * UNIT_BYTES;
    TRY(temp_write(ts->spill.file, a.heads, head_bytes, at, cx->err));
    TRY(slot_bytes > 0 ? temp_write(ts->spill.file, a.slots, slot_bytes, at + head_bytes, cx->err) : ST_OK);
    v->copy.n_dense = n_dense;
    v->copy.checksum = checksum_of(v, &a);
    v->copy.current = true;
    return ST_OK;
}

static Status read_copy(Ctx *cx, const VersionSpill *sp, const PageVersions *v)
{
    const Arrays a = arrays_of(v, v->copy.n_dense);
    const size_t head_bytes = a.n_heads * sizeof *a.heads, slot_bytes = a.n_slots * sizeof *a.slots;
    const uint64_t at = (uint64_t)v->copy.unit * UNIT_BYTES;
    Status st = temp_read(sp->file, a.heads, head_bytes, at, cx->err);
    if (st == ST_OK && slot_bytes > 0) {
        st = temp_read(sp->file, a.slots, slot_bytes, at + head_bytes, cx->err);
    }
    if (st == ST_END || (st == ST_OK && checksum_of(v, &a) != v->copy.checksum)) {
        err_clear(cx->err);
        st = err_set(cx->err, ST_IO_ERROR, "file \"versions\" does not hold what was written at offset %llu",
                     (unsigned long long)at);
        err_hint(cx->err, "Restart the server; the file is not needed for recovery.");
    }
    return st;
}

/* The page is latched exclusively. */
static Status spill(Ctx *cx, TxnSystem *ts, PageVersions *v)
{
    TRY(v->n > 0 && !v->copy.current ? write_copy(cx, ts, v) : ST_OK);
    versions_free_arrays(ts, v);
    atomic_store_explicit(&v->spilled, v->n > 0, memory_order_relaxed); /* relaxed: the latch publishes it */
    mutex_lock(&ts->spill.mutex);
    requeue_locked(ts, v);
    ts->spill.n_spilled++;
    mutex_unlock(&ts->spill.mutex);
    return ST_OK;
}

static Status load_locked(Ctx *cx, TxnSystem *ts, PageVersions *v)
{
    ASSERT(v->copy.current && !v->overdrawn);
    v->overdrawn = !versions_alloc_arrays(ts, v, v->copy.n_dense > 0);
    Status st = v->overdrawn && !versions_alloc_arrays(ts, v, v->copy.n_dense > 0) ? ctx_nomem(cx, DENSE_BYTES)
                                                                                   : read_copy(cx, &ts->spill, v);
    if (st != ST_OK) {
        versions_free_arrays(ts, v);
        return st;
    }
    requeue_locked(ts, v);
    /* Release: other holders of the shared latch find the arrays filled. */
    atomic_store_explicit(&v->spilled, false, memory_order_release);
    return ST_OK;
}

Status versions_load(Ctx *cx, TxnSystem *ts, PageVersions *v)
{
    if (LIKELY(v == NULL || !atomic_load_explicit(&v->spilled, memory_order_acquire))) { /* acquire: see load_locked */
        return ST_OK;
    }
    ctx_note_wait(cx, WAIT_UNDO_READ);
    mutex_lock(&ts->spill.mutex);
    Status st = atomic_load_explicit(&v->spilled, memory_order_relaxed) ? load_locked(cx, ts, v) : ST_OK;
    mutex_unlock(&ts->spill.mutex);
    ctx_note_wait(cx, WAIT_NONE);
    return st;
}

/* ---- latching table pages ---- */

static bool is_crowded(const TxnSystem *ts)
{
    return atomic_load_explicit(&ts->versions_crowded, memory_order_relaxed); /* relaxed: a hint */
}

Status versions_make_room(Ctx *cx, TxnSystem *ts)
{
    PageId page;
    for (unsigned i = 0; UNLIKELY(is_crowded(ts)) && i < SPILLS_MAX && next_victim(&ts->spill, &page); i++) {
        BufFrame *f;
        TRY(buf_fix_versions(cx, ts->store, page, &f));
        PageVersions *v = page_versions(f);
        Status st = v != NULL && v->queued_bytes > 0 ? spill(cx, ts, v) : ST_OK;
        buf_unfix_versions(f);
        TRY(st);
    }
    return ST_OK;
}

/* Reads, rollbacks and purge go on when the file cannot be written. Writers are refused meanwhile, so memory does not grow by them. */
static void try_to_make_room(const Ctx *cx, TxnSystem *ts)
{
    Error err;
    Ctx own;
    err_clear(&err);
    ctx_init(&own, &err, cx->budget, NULL);
    own.tally = cx->tally;
    Status st = versions_make_room(&own, ts);
    (void)st;
}

Status table_page_fix(Ctx *cx, TxnSystem *ts, PageId page, ObjId object, LatchMode mode, BufFrame **out_frame)
{
    if (UNLIKELY(is_crowded(ts))) {
        try_to_make_room(cx, ts);
    }
    TRY(buf_fix(cx, ts->store, page, object, mode, out_frame));
    Status st = versions_load(cx, ts, page_versions(*out_frame));
    if (st != ST_OK) {
        buf_unfix(*out_frame);
    }
    return st;
}

Status table_page_fix_versions(Ctx *cx, TxnSystem *ts, PageId page, BufFrame **out_frame)
{
    if (UNLIKELY(is_crowded(ts))) {
        try_to_make_room(cx, ts);
    }
    TRY(buf_fix_versions(cx, ts->store, page, out_frame));
    Status st = versions_load(cx, ts, page_versions(*out_frame));
    if (st != ST_OK) {
        buf_unfix_versions(*out_frame);
    }
    return st;
}

/* ---- open, close ---- */

Status versions_spill_open(Ctx *cx, TxnSystem *ts)
{
    VersionSpill *sp = &ts->spill;
    sp->limit_bytes = ts->config.version_table_bytes / 4;
    sp->min_bytes = QUEUED_BYTES_MIN;
    for (unsigned i = 0; i < VERSIONS_SIZE_CLASSES; i++) {
        sp->free_slots[i].budget = ts->budget;
    }
    mutex_init(&sp->mutex, RANK_VERSION_TABLE);
    budget_init(&sp->overdraft, "version tables beyond the limit", NULL, 0, 0);
    return temp_open_fixed(ts->vfs, "versions", cx->err, &sp->file);
}

void versions_spill_close(TxnSystem *ts)
{
    VersionSpill *sp = &ts->spill;
    ASSERT(sp->queue == NULL && sp->used_units == 0);
    forget_slots(sp);
    temp_free(sp->file);
    budget_done(&sp->overdraft);
    mutex_done(&sp->mutex);
}

uint64_t versions_file_used(TxnSystem *ts)
{
    mutex_lock(&ts->spill.mutex);
    const uint64_t units = ts->spill.used_units;
    mutex_unlock(&ts->spill.mutex);
    return units * UNIT_BYTES;
}

uint64_t versions_spill_count(TxnSystem *ts)
{
    mutex_lock(&ts->spill.mutex);
    const uint64_t n = ts->spill.n_spilled;
    mutex_unlock(&ts->spill.mutex);
    return n;
}
