/*
 * storage/store.c: opening, closing, failing.
 *
 * S1  The states: OPENING -> RECOVERING -> RUNNING -> CLOSING; any but CLOSING -> FAILED. FAILED is final: after a failed
 *     write of the log nobody knows what is durable, so nothing more is acknowledged and nothing more is written.
 * S2  read_only: the page file does not take writes; the log still does. Reads and rollbacks go on, new operations do not.
 * S3  A page is written only when its LSN is durable; assert in writer.c through wal_wait.
 */
#include "base/try.h"
#include "storage/archive/archive_int.h"
#include "storage/object/blocks.h"
#include "storage/wal/checkpointer.h"
#include "storage/pool/damage.h"
#include "storage/entries/entry_int.h"
#include "storage/frozen/frozen_int.h"
#include "storage/pool/readers.h"
#include "storage/pool/warm.h"
#include "storage/salvage/salvage_int.h"
#include "storage/seal/encryption_int.h"
#include "storage/object/slots_int.h"
#include "storage/store_feature.h"

void store_config_default(StoreConfig *c)
{
    *c = (StoreConfig){.pool_bytes = 128u << 20,
                       .wal_ring_bytes = 16u << 20,
                       .wal_segment_bytes = 64u << 20,
                       .checkpoint_wal_bytes = UINT64_C(1) << 30,
                       .checkpoint_every_us = 300000000,
                       .grow_extents = 16,
                       .direct_io = true,
                       .background = true,
                       .eviction = EVICT_CLOCK,
                       .write_strategy = WRITE_BACK,
                       .write_behind_us = 1000000,
                       .wal_soon_us = 200000};
}

void store_set_delays(Store *s, int64_t write_behind_us, int64_t wal_soon_us)
{
    /* Relaxed: the threads look at them again and again. */
    atomic_store_explicit(&s->write_behind_us, write_behind_us, memory_order_relaxed);
    atomic_store_explicit(&s->wal->soon_us, wal_soon_us, memory_order_relaxed);
}

/* ---- state ---- */

static void keep_error(Store *s, const Error *err)
{
    spin_lock(&s->error_lock);
    if (s->error.status == ST_OK) {
        err_copy(&s->error, err);
    }
    spin_unlock(&s->error_lock);
}

Status store_failed_error(Store *s, Error *err)
{
    spin_lock(&s->error_lock);
    char text[256];
    size_t n = s->error.message != NULL ? strlen(s->error.message) : 0;
    n = n < sizeof text - 1 ? n : sizeof text - 1;
    if (n > 0) {
        memcpy(text, s->error.message, n);
    }
    text[n] = 0;
    spin_unlock(&s->error_lock);
    if (store_failed(s)) {
        Status st = s->config.entry_log != NULL ? err_set(err, ST_CRASH_SHUTDOWN, "the engine of this node has stopped")
                                                : err_set(err, ST_CRASH_SHUTDOWN, NULL);
        err_detail(err, "%s", text);
        return st;
    }
    Status st = err_set(err, ST_IO_ERROR, "the data file cannot be written; only reading is possible");
    err_detail(err, "%s", text);
    return st;
}

Status store_state(Store *s, Error *err)
{
    return store_failed(s) ? store_failed_error(s, err) : ST_OK;
}

void store_set_read_only(Store *s, const Error *err)
{
    if (atomic_exchange_explicit(&s->read_only, true, memory_order_acq_rel)) {
        return;
    }
    keep_error(s, err);
    /* A full disk may fail the recovery too, and then not even reading would be possible. */
    const bool is_io_error = err->status == ST_IO_ERROR;
    atomic_store(&s->has_io_error, is_io_error);
    if (s->config.failed != NULL && is_io_error) {
        Error stopped;
        err_copy(&stopped, err);
        (void)store_stop(s, "writing pages; the engine stops, restart recovers", &stopped);
    } else {
        log_error(s->log, LOG_ERROR, err, "writing pages; the store is read-only until it is restarted");
    }
}

void store_note_failure(Store *s, const Error *err)
{
    keep_error(s, err);
    atomic_store_explicit(&s->status, STORE_FAILED, memory_order_release);
}

Status store_stop(Store *s, const char *doing, Error *err)
{
    return wal_fail(s->wal, doing, err);
}

Keyring *store_keyring(Store *s)
{
    return s->keyring;
}
Budget *store_budget(Store *s)
{
    return s->budget;
}
Log *store_log_sink(Store *s)
{
    return s->log;
}
const uint8_t *store_uuid(const Store *s)
{
    return s->control.uuid;
}

/* ---- open ---- */

static Status own_replay_none(void *arg, Ctx *cx, const WalRecord *rec)
{
    (void)arg, (void)cx, (void)rec;
    return ST_OK;
}

static void register_own(Store *s)
{
    StoreRegistry *r = &s->registry;
    static const char *const names[] = {[WAL_CHECKPOINT_BEGIN] = "CHECKPOINT_BEGIN",
                                        [WAL_CHECKPOINT_END] = "CHECKPOINT_END",
                                        [WAL_OBJECT_IDS] = "OBJECT_IDS",
                                        [WAL_SPACE] = "SPACE",
                                        [WAL_PAGE_LOST] = "PAGE_LOST",
                                        [WAL_KEY] = "KEY",
                                        [WAL_ARCHIVED] = "ARCHIVED",
                                        [WAL_RELEASE] = "RELEASE",
                                        [WAL_CLOCK] = "CLOCK"};
    r->replay[WAL_KEY] = encryption_replay_key;
    r->replay[WAL_ARCHIVED] = archive_state_replay;
    r->replay[WAL_CLOCK] = clock_log_replay;
    r->replay_arg[WAL_KEY] = r->replay_arg[WAL_ARCHIVED] = r->replay_arg[WAL_CLOCK] = s;
    for (unsigned i = 1; i < ARRAY_LEN(names); i++) {
        r->type_name[i] = names[i];
        if (r->replay[i] == NULL) {
            r->replay[i] = own_replay_none;
        }
    }
    r->redo[REDO_EXTENT_MAP] = redo_extent_map;
    r->redo[REDO_OBJECT_HEADER] = redo_object_header;
    r->redo[REDO_OBJECT_MAP] = redo_object_map;
    r->redo[REDO_OBJECT_USER] = redo_object_user;
    r->redo[REDO_OBJECT_SLOT] = redo_object_slot;
    r->redo[REDO_PAGE_LOST] = redo_page_lost;
    r->redo[REDO_EXTENT_GROUP] = redo_extent_group;
    r->redo[REDO_GROUP_PAGE] = redo_group_page;
    r->redo[REDO_GROUP_PARTS] = redo_group_parts;
    r->redo[REDO_GROUP_PATCH] = redo_group_patch;
    r->redo[REDO_PAGE_IMAGE] = redo_page_image;
}

static void init_locks(Store *s)
{
    mutex_init(&s->objects_mutex, RANK_OBJECT_TABLE);
    spin_init(&s->error_lock, RANK_LEAF);
    spin_init(&s->id_lock, RANK_LEAF);
    spin_init(&s->names_lock, RANK_LEAF);
    mutex_init(&s->id_mutex, RANK_ENGINE);
    mutex_init(&s->slots.mutex, RANK_OBJECT_GROW);
    mutex_init(&s->checkpoint_mutex, RANK_CHECKPOINT);
    mutex_init(&s->job_mutex, RANK_TASK);
    mutex_init(&s->space.grow_mutex, RANK_SPACE_GROW);
    spin_init(&s->space.lock, RANK_SPACE);
    cond_init(&s->writer_cond);
    cond_init(&s->checkpointer.cond);
    cond_init(&s->clean_cond);
    cond_init(&s->checkpoint_cond);
    s->space.pending.budget = s->budget;
    err_clear(&s->error);
    budget_init(&s->job_budget, "storage jobs", s->budget, 0, 0);
}

static Status start_threads(Ctx *cx, Store *s)
{
    if (!s->config.background) {
        return ST_OK;
    }
    s->threads_running = true;
    if (!store_is_salvaged(s)) { /* a salvage changes which pages can be read */
        readers_allow_threads(s);
    }
    Status st = s->config.entry_log == NULL ? wal_start_flusher(cx, s->wal) : ST_OK;
    if (st == ST_OK) {
        st = os_thread_start("page-writer", writer_main, s, cx->err, &s->writer_thread);
    }
    return st == ST_OK ? checkpointer_start(cx, s) : st;
}

static Status create_files(Ctx *cx, Store *s)
{
    os_random_bytes(s->control.uuid, sizeof s->control.uuid);
    s->control.wal_segment_bytes = (uint32_t)s->config.wal_segment_bytes;
    s->control.next_object = 1;
    s->control.redo_lsn = s->control.checkpoint_lsn = s->control.begin_lsn = LSN_FIRST;
    s->control.clean = 1;
    object_ids_replay(s, 1);
    store_wal_identify(s);
    Status st = file_allocate(s->control_file, 0, 2 * CONTROL_SLOT_BYTES, cx->err);
    if (st == ST_OK) {
        st = encryption_create(cx, s);
    }
    if (st == ST_OK) {
        st = wal_create(cx, s->wal, 1, (Lsn){LSN_FIRST});
    }
    if (st == ST_OK) {
        st = marks_start(cx, s);
    }
    if (st == ST_OK) {
        st = space_load(cx, s);
    }
    return st;
}

/* Looks for a store before and after taking the lock: no lock file is left where there is none, and two do not create one. */
static Status find_store(Ctx *cx, Store *s, bool create, bool *out_exists)
{
    Status st = vfs_exists(s->vfs, "control", cx->err, out_exists);
    if (st == ST_OK && !*out_exists && !create) {
        st = err_set(cx->err, ST_FILE_NOT_FOUND, "the control file of data directory \"%s\" is missing",
                     vfs_root(s->vfs));
        damage_hint(cx->err);
        return st;
    }
    if (st == ST_OK && s->config.entry_log == NULL) {
        st = vfs_lock(s->vfs, "lock", cx->err, &s->lock_file);
    }
    return st == ST_OK ? vfs_exists(s->vfs, "control", cx->err, out_exists) : st;
}

/*
 * What a process that died has written is found, synced or not. Recovery builds on it (it skips changes that a page has, removes log that the
 * control file does not ask for, writes over the copies of pages), so it is made to last first. The log's end: wal_start_append.
 */
static Status sync_found(Ctx *cx, Store *s)
{
    Status st = file_sync(s->control_file, cx->err);
    if (st == ST_OK) {
        st = file_sync(s->data, cx->err);
    }
    return st == ST_OK ? vfs_sync_dir(s->vfs, "", cx->err) : st;
}

static Status open_existing(Ctx *cx, Store *s)
{
    Status st = vfs_open(s->vfs, "control", 0, cx->err, &s->control_file);
    if (st == ST_OK) {
        st = control_read(cx, s);
    }
    if (st == ST_OK && s->config.entry_log == NULL) {
        st = entry_log_refuse_node(cx, s->vfs, &s->control);
    }
    if (st == ST_OK) {
        store_wal_identify(s);
        st = keyring_bind(cx, s->keyring, s->control.uuid);
    }
    if (st == ST_OK) {
        st = vfs_open(s->vfs, "data", s->config.direct_io ? FILE_DIRECT : 0, cx->err, &s->data);
        if (st == ST_FILE_NOT_FOUND) {
            err_clear(cx->err);
            st = err_set(cx->err, ST_CORRUPTED, "the data directory \"%s\" has lost its data file", vfs_root(s->vfs));
            err_hint(cx->err, "Restore a backup: file \"data\" holds all tables.");
        }
    }
    return st == ST_OK ? sync_found(cx, s) : st;
}

/* A creation that was cut short has left no control file: its other files are overwritten. */
static Status open_fresh(Ctx *cx, Store *s)
{
    Status st = vfs_open(s->vfs, "control.new", FILE_CREATE, cx->err, &s->control_file);
    if (st == ST_OK) {
        st = file_truncate(s->control_file, 0, cx->err);
    }
    if (st == ST_OK) {
        st = vfs_open(s->vfs, "data", FILE_CREATE | (s->config.direct_io ? FILE_DIRECT : 0), cx->err, &s->data);
    }
    return st == ST_OK ? file_truncate(s->data, 0, cx->err) : st;
}

static Status check_config(Ctx *cx, const StoreConfig *c)
{
    if (c->pool_bytes / PAGE_BYTES < 64 || c->pool_bytes / PAGE_BYTES > INT32_MAX / 2) {
        return err_set(cx->err, ST_CONFIGURATION_LIMIT, "the buffer pool must have at least 1 MB and at most 16 TB");
    }
    if (c->wal_ring_bytes < 64 * 1024 || (c->wal_ring_bytes & (c->wal_ring_bytes - 1)) != 0) {
        return err_set(cx->err, ST_CONFIGURATION_LIMIT, "the log buffer must be a power of two of at least 64 kB");
    }
    if (c->wal_segment_bytes == 0 || c->wal_segment_bytes % (64 * 1024) != 0 || c->wal_segment_bytes > INT32_MAX) {
        return err_set(cx->err, ST_CONFIGURATION_LIMIT, "a log segment must be a multiple of 64 kB below 2 GB");
    }
    if (c->grow_extents == 0) {
        return err_set(cx->err, ST_CONFIGURATION_LIMIT, "the data file must grow by at least one extent");
    }
    return ST_OK;
}

static Status open_files(Ctx *cx, Store *s, bool create, bool *out_new)
{
    bool exists = false;
    Status st = check_config(cx, &s->config);
    ASSERT(s->config.entry_log == NULL || (!store_is_salvaged(s) && s->config.restore == NULL));
    if (st == ST_OK && s->config.entry_log == NULL) {
        st = refuse_node_directory(s->vfs, cx->err);
    }
    if (st == ST_OK && store_is_salvaged(s)) {
        st = encryption_open(cx, s, false);
        st = st == ST_OK ? salvage_begin(cx, s) : st;
    }
    if (st == ST_OK) {
        st = find_store(cx, s, create && s->config.entry_log == NULL, &exists);
    }
    if (st == ST_OK && !store_is_salvaged(s)) {
        st = encryption_open(cx, s, !exists);
    }
    if (st == ST_OK) {
        *out_new = !exists;
        st = exists ? open_existing(cx, s) : open_fresh(cx, s);
    }
    return st;
}

/* The new store becomes one by this: a control file under its name. */
static Status publish_control(Ctx *cx, Store *s)
{
    Status st = control_write(cx, s);
    if (st == ST_OK) {
        st = file_sync(s->data, cx->err);
    }
    if (st == ST_OK) {
        st = vfs_rename(s->vfs, "control.new", "control", cx->err);
    }
    return st == ST_OK ? vfs_sync_dir(s->vfs, "", cx->err) : st;
}

/* An earlier version must find no copy of the control file that it accepts: it would take a sealed block for the log's end. */
static Status write_control_as_opened(Ctx *cx, Store *s)
{
    const bool raises_format = s->control.format < STORE_FORMAT;
    const Status st = control_write(cx, s);
    return st == ST_OK && raises_format ? control_write(cx, s) : st;
}

static Status recover_existing(Ctx *cx, Store *s)
{
    const bool borrows = s->config.entry_log != NULL;
    object_ids_replay(s, s->control.next_object);
    TRY(retention_open(cx, s));
    TRY(borrows ? entry_log_begin_recovery(cx, s) : ST_OK);
    TRY(store_recover(cx, s));
    TRY(store_is_salvaged(s) ? salvage_clear_space(cx, s) : space_load(cx, s));
    TRY(marks_start(cx, s));
    s->control.clean = 0;
    /* It shows that the directory is a node's even if the node's own file is lost. */
    s->control.term = borrows ? entry_log_vote(s->config.entry_log).term : 0;
    /* The incarnation must be durable before any block that carries it. */
    TRY(write_control_as_opened(cx, s));
    /* Recovery has found how far the log is archived, so the log can be told what the store needs. */
    return borrows ? wal_recycle(cx, s->wal, holds_keep_from(s, (Lsn){s->control.redo_lsn})) : ST_OK;
}

static uint64_t segment_of_redo(Store *s)
{
    if (s->config.entry_log != NULL) { /* other threads change the list of segments */
        return atomic_load_explicit(&s->wal->segment, memory_order_acquire);
    }
    return s->recovered.segment != 0 ? s->recovered.segment : s->wal->live.n > 0 ? s->wal->live.v[0].number : 0;
}

static Status open_all(Ctx *cx, Store *s, bool create)
{
    bool is_new = false;
    Status st = open_files(cx, s, create, &is_new);
    if (st == ST_OK && is_new) {
        /* Segments of a creation that was cut short must not be taken for prepared ones. */
        st = wal_remove_all(cx, &s->wal->files);
    }
    if (st == ST_OK) {
        st = pool_open(cx, s);
    }
    if (st == ST_OK) {
        st = readers_open(cx, s);
    }
    if (st == ST_OK && s->config.entry_log == NULL) {
        st = wal_open(cx, s->wal, s->config.wal_ring_bytes);
    }
    if (st == ST_OK) {
        st = writer_open(cx, s);
    }
    if (st != ST_OK) {
        return st;
    }
    atomic_store_explicit(&s->status, STORE_RECOVERING, memory_order_release);
    if (is_new) {
        st = create_files(cx, s);
        st = st == ST_OK ? retention_open(cx, s) : st;
        if (st == ST_OK) {
            st = publish_control(cx, s);
        }
    } else {
        st = recover_existing(cx, s);
    }
    if (s->config.entry_log == NULL) {
        s->wal->incarnation = (uint32_t)s->control.sequence;
    }
    st = st == ST_OK ? restore_finish(cx, s) : st;
    st = st == ST_OK && !is_new && !store_is_salvaged(s) ? blocks_allocate_missing(cx, s) : st;
    /* Counted from the last one's begin: what was just replayed need not be replayed again and again. */
    atomic_store_explicit(&s->last_checkpoint_lsn, s->control.begin_lsn, memory_order_relaxed);
    atomic_store_explicit(&s->last_checkpoint_segment, segment_of_redo(s), memory_order_relaxed);
    atomic_store_explicit(&s->last_checkpoint_us, os_monotonic_us(), memory_order_relaxed);
    if (st == ST_OK) {
        st = encryption_start(cx, s);
    }
    if (st == ST_OK) {
        st = start_threads(cx, s);
    }
    if (st == ST_OK && s->registry.hooks.redo_done != NULL) {
        st = s->registry.hooks.redo_done(s->registry.hooks.arg, cx);
    }
    if (st == ST_OK) {
        int was = STORE_RECOVERING;
        /* Not a plain store: the flusher may have failed meanwhile (S1). */
        if (!atomic_compare_exchange_strong_explicit(&s->status, &was, STORE_RUNNING, memory_order_acq_rel,
                                                     memory_order_relaxed)) {
            st = store_failed_error(s, cx->err);
        }
    }
    return st;
}

Status store_open(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const StoreConfig *config, const StoreRegistry *registry,
                  bool create, Store **out_store)
{
    Store *s = mem_alloc_aligned(budget, sizeof *s, _Alignof(Store));
    if (s == NULL) {
        return ctx_nomem(cx, sizeof *s);
    }
    memset(s, 0, sizeof *s);
    s->budget = budget;
    s->log = log;
    s->vfs = vfs;
    s->config = *config;
    s->registry = *registry;
    register_own(s);
    init_locks(s);
    Status st = epoch_new(budget, cx->err, &s->epoch);
    if (st == ST_OK) {
        st = store_wal_new(cx, s);
    }
    if (st == ST_OK) {
        store_set_checkpoints(s, config->checkpoint_wal_bytes, config->checkpoint_every_us, false);
        store_set_delays(s, config->write_behind_us, config->wal_soon_us);
        *out_store = s;
        st = open_all(cx, s, create);
    }
    if (st != ST_OK) {
        *out_store = NULL;
        store_close(cx, s, false);
        return st;
    }
    return ST_OK;
}

/* ---- close ---- */

void store_stop_threads(Store *s)
{
    if (s->threads_running) {
        warmer_stop(s);
        readers_stop(s);
        s->wal->impatient = true; /* the page writer may be waiting for the flusher */
        mutex_lock(&s->job_mutex);
        atomic_store_explicit(&s->stop, true, memory_order_release);
        cond_broadcast(&s->writer_cond);
        cond_broadcast(&s->checkpointer.cond);
        mutex_unlock(&s->job_mutex);
        checkpointer_join(s);
        if (s->writer_thread != NULL) {
            os_thread_join(s->writer_thread);
        }
        wal_stop_flusher(s->wal);
    }
    s->threads_running = false;
    s->writer_thread = NULL;
}

static void clean_stop(Ctx *cx, Store *s)
{
    Status st = store_checkpoint(cx, s);
    for (bool has_more = true; st == ST_OK && has_more;) {
        st = frozen_punch_some(cx, s, &has_more);
    }
    if (st == ST_OK) {
        /* Nothing but the two checkpoint records since: redo has nothing to do. */
        s->control.clean = 1;
        st = control_write(cx, s);
    }
    if (st != ST_OK) {
        log_error(s->log, LOG_WARNING, cx->err, "the checkpoint at shutdown; the next start recovers");
        err_clear(cx->err);
    } else if (s->wal->entries == NULL && wal_trim_for_stop(cx, s->wal) != ST_OK) { /* a node's log goes on */
        log_error(s->log, LOG_WARNING, cx->err, "removing spare segments of the log");
        err_clear(cx->err);
    }
}

void store_close(Ctx *cx, Store *s, bool checkpoint)
{
    if (s == NULL) {
        return;
    }
    bool running = atomic_load_explicit(&s->status, memory_order_acquire) == STORE_RUNNING;
    store_stop_threads(s);
    EntryLog *borrowed = s->wal != NULL ? s->wal->entries : NULL;
    checkpoint = checkpoint && !vfs_is_temporary(s->vfs); /* nobody will open it again */
    if (checkpoint && running && !store_failed(s) && (borrowed == NULL || entry_log_term_of_store(borrowed) != 0)) {
        clean_stop(cx, s);
    }
    if (borrowed != NULL) {
        entry_log_take_back(borrowed);
    }
    if (s->wal != NULL) {
        wal_end_waits(s->wal);
    }
    objects_done(s);
    salvage_end(s);
    retention_close(s);
    space_done(s);
    writer_close(s);
    wal_free(borrowed == NULL ? s->wal : NULL);
    encryption_close(s);
    readers_close(s);
    pool_close(s);
    marks_done(s);
    file_close(s->data);
    file_close(s->control_file);
    if (s->lock_file != NULL) {
        vfs_unlock(s->lock_file);
    }
    epoch_free(s->epoch);
    mutex_done(&s->objects_mutex);
    mutex_done(&s->id_mutex);
    mutex_done(&s->slots.mutex);
    mutex_done(&s->checkpoint_mutex);
    mutex_done(&s->job_mutex);
    mutex_done(&s->space.grow_mutex);
    cond_done(&s->writer_cond);
    cond_done(&s->checkpointer.cond);
    cond_done(&s->clean_cond);
    cond_done(&s->checkpoint_cond);
    budget_done(&s->job_budget);
    mem_free(s->budget, s, sizeof *s);
}

void store_allow(Store *s, StoreFeature feature)
{
    atomic_fetch_or(&s->features, 1U << feature);
}

bool store_allows(const Store *s, StoreFeature feature)
{
    return (atomic_load(&s->features) >> feature & 1) != 0;
}
