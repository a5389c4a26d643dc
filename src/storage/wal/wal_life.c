/*
 * storage/wal/wal_life.c: making and freeing a log, its flusher thread, and its failure.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "os/vmem.h"
#include "storage/wal/wal.h"

enum { WRITE_BYTES_MOST = 2 << 20 };

size_t wal_write_bytes_max(const Wal *w)
{
    return w->ring_bytes < WAL_BLOCK_MAX ? WAL_BLOCK_MAX : MIN(w->ring_bytes, WRITE_BYTES_MOST);
}

Status wal_new(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, Wal **out_wal)
{
    Wal *w = mem_alloc_aligned(budget, sizeof *w, alignof(Wal));
    if (w == NULL) {
        return ctx_nomem(cx, sizeof *w);
    }
    memset(w, 0, sizeof *w);
    w->files = (WalFiles){.vfs = vfs, .budget = budget};
    w->log = log;
    w->live.budget = budget;
    err_clear(&w->error);
    mutex_init(&w->flush_mutex, RANK_WAL_FLUSH);
    mutex_init(&w->wait_mutex, RANK_WAL_WAIT);
    mutex_init(&w->segment_mutex, RANK_WAL_SEGMENT);
    mutex_init(&w->prepare_mutex, RANK_WAL_PREPARE);
    spin_init(&w->recall_lock, RANK_LEAF);
    cond_init(&w->durable_cond);
    cond_init(&w->flusher_cond);
    cond_init(&w->room_cond);
    for (unsigned i = 0; i < WAL_SLOTS; i++) {
        atomic_init(&w->slots[i].start, WAL_SLOT_IDLE);
    }
    *out_wal = w;
    return ST_OK;
}

Status wal_open(Ctx *cx, Wal *w, size_t ring_bytes)
{
    Budget *budget = w->files.budget;
    ASSERT((ring_bytes & (ring_bytes - 1)) == 0 && w->files.segment_bytes > 0);
    w->ring_bytes = ring_bytes;
    w->ring = vmem_alloc(budget, ring_bytes);
    w->block = w->ring != NULL ? vmem_alloc(budget, wal_write_bytes_max(w) + FILE_ALIGN_MAX) : NULL;
    w->zeros = w->block != NULL ? vmem_alloc(budget, wal_zeros_bytes(w)) : NULL;
    return w->zeros != NULL ? vfs_mkdir(w->files.vfs, "wal", cx->err) : ctx_nomem(cx, ring_bytes);
}

void wal_set_position(Wal *w, Lsn at)
{
    wal_recall_leases(w);
    atomic_store_explicit(&w->reserved, at.v, memory_order_seq_cst);
    atomic_store_explicit(&w->admitted, at.v, memory_order_seq_cst);
    atomic_store_explicit(&w->written, at.v, memory_order_seq_cst);
    atomic_store_explicit(&w->durable, at.v, memory_order_seq_cst);
    atomic_store_explicit(&w->requested, at.v, memory_order_seq_cst);
    atomic_store_explicit(&w->requested_soon, at.v, memory_order_seq_cst);
}

void wal_end_waits(Wal *w)
{
    ASSERT(w->flusher == NULL);
    w->closing = true;
    wal_run_waiters(w);
}

void wal_free(Wal *w)
{
    if (w == NULL) {
        return;
    }
    Budget *budget = w->files.budget;
    ASSERT(w->flusher == NULL && w->waiters == NULL);
    file_close(w->file);
    vmem_free(budget, w->ring, w->ring_bytes);
    vmem_free(budget, w->block, wal_write_bytes_max(w) + FILE_ALIGN_MAX);
    vmem_free(budget, w->zeros, wal_zeros_bytes(w));
    VEC_DONE(&w->live);
    cond_done(&w->durable_cond);
    cond_done(&w->flusher_cond);
    cond_done(&w->room_cond);
    mutex_done(&w->flush_mutex);
    mutex_done(&w->wait_mutex);
    mutex_done(&w->segment_mutex);
    mutex_done(&w->prepare_mutex);
    mem_free(budget, w, sizeof *w);
}

/* ---- the flusher ---- */

Status wal_start_flusher(Ctx *cx, Wal *w)
{
    ASSERT(w->flusher == NULL);
    w->stop_flusher = false;
    w->impatient = false;
    w->has_flusher = true;
    const Status st = os_thread_start("wal-flusher", wal_flusher_main, w, cx->err, &w->flusher);
    w->has_flusher = st == ST_OK;
    return st;
}

void wal_stop_flusher(Wal *w)
{
    if (w->flusher == NULL) {
        return;
    }
    mutex_lock(&w->wait_mutex);
    w->impatient = true;
    w->stop_flusher = true;
    cond_broadcast(&w->flusher_cond);
    mutex_unlock(&w->wait_mutex);
    os_thread_join(w->flusher);
    w->flusher = NULL;
    w->has_flusher = false;
}

/* ---- failure ---- */

Status wal_state(Wal *w, Error *err)
{
    if (!wal_has_failed(w)) {
        return ST_OK;
    }
    const Status st = w->entries != NULL ? err_set(err, ST_CRASH_SHUTDOWN, "the engine of this node has stopped")
                                         : err_set(err, ST_CRASH_SHUTDOWN, NULL);
    err_detail(err, "%s", w->error.message != NULL ? w->error.message : "");
    return st;
}

Status wal_fail_locked(Wal *w, const char *doing, Error *err)
{
    if (!wal_has_failed(w)) {
        err_copy(&w->error, err);
        if (w->owner.failing_locked != NULL) {
            w->owner.failing_locked(w->owner.arg, err);
        }
        atomic_store_explicit(&w->failed, true, memory_order_release); /* release: with the error */
        /* A node goes on with another store. */
        log_error(w->log, w->entries != NULL ? LOG_WARNING : LOG_PANIC, err, doing);
    }
    err_clear(err);
    return wal_state(w, err);
}

void wal_tell(Wal *w)
{
    if (wal_has_failed(w) && w->owner.failed != NULL &&
        !atomic_exchange_explicit(&w->failure_told, true, memory_order_acq_rel)) {
        w->owner.failed(w->owner.arg);
    }
    wal_run_waiters(w);
}

/*
 * A store on a borrowed log must stop even while the Raft thread holds flush_mutex in a sync that hangs. Its durable LSN
 * does not move under that mutex, so any other one serves to choose the first failure.
 */
Status wal_fail(Wal *w, const char *doing, Error *err)
{
    Mutex *mutex = w->entries != NULL ? &w->wait_mutex : &w->flush_mutex;
    mutex_lock(mutex);
    const Status st = wal_fail_locked(w, doing, err);
    mutex_unlock(mutex);
    wal_tell(w);
    return st;
}
