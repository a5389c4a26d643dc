/*
 * storage/entries/open.c: opening and closing the log of a node.
 */
#include "base/minmax.h"
#include "base/testing/planted.h"
#include "base/try.h"
#include "storage/archive/side_file.h"
#include "storage/control.h"
#include "storage/entries/entry_int.h"
#include "storage/seal/keyring_int.h"

enum { RECENT_BYTES_MOST = 8 << 20 };

void entry_log_config_default(EntryLogConfig *c)
{
    StoreConfig store;
    store_config_default(&store);
    *c = (EntryLogConfig){.ring_bytes = store.wal_ring_bytes,
                          .retention_bytes = UINT64_C(4) << 30,
                          .direct_io = store.direct_io,
                          .background = true};
}

Status entry_log_exists(Vfs *vfs, Error *err, bool *out_exists)
{
    return vfs_exists(vfs, ENTRY_STATE_FILE, err, out_exists);
}

Keyring *entry_log_keyring(EntryLog *log)
{
    return log->keyring;
}

Status entry_log_lost(Ctx *cx, WalPlace at, const char *proof)
{
    char path[WAL_PATH_BYTES];
    wal_segment_path(at.segment, path);
    const Status st = err_set(cx->err, ST_LOG_LOST, "the log is damaged in file \"%s\" at offset %llu", path,
                              (unsigned long long)at.offset);
    err_detail(cx->err, "%s", proof);
    return st;
}

/* ---- without the entries ---- */

static void init(EntryLog *log, Vfs *vfs, Budget *budget, Log *sink)
{
    log->vfs = vfs;
    log->budget = log->appending.budget = log->index.slots.budget = log->index.terms.budget = budget;
    log->sink = sink;
    strbuf_init(&log->read, budget);
    strbuf_init(&log->peeked, budget);
    err_clear(&log->error);
    mutex_init(&log->recycle_mutex, RANK_ADMISSION);
    mutex_init(&log->state_mutex, RANK_WAL_PREPARE);
    mutex_init(&log->mutex, RANK_WAL_SEGMENT);
    cond_init(&log->readable_cond);
    cond_init(&log->recycler_cond);
    cond_init(&log->visit_cond);
}

static Status lock_and_read_control(Ctx *cx, EntryLog *log, Control *out_control)
{
    File *file = NULL;
    bool is_node = false;
    Status st = vfs_open(log->vfs, "control", 0, cx->err, &file); /* first: no lock file is left where no store is */
    if (st == ST_FILE_NOT_FOUND && entry_log_exists(log->vfs, NULL, &is_node) == ST_OK && is_node) {
        err_clear(cx->err);
        return err_set(cx->err, ST_CORRUPTED, "the control file of data directory \"%s\" is missing",
                       vfs_root(log->vfs));
    }
    st = st == ST_OK ? vfs_lock(log->vfs, "lock", cx->err, &log->lock_file) : st;
    st = st == ST_OK ? file_sync(file, cx->err) : st; /* log is recycled by what it says */
    st = st == ST_OK ? control_load(cx, file, out_control) : st;
    file_close(file);
    return st;
}

static Status open_wal(Ctx *cx, EntryLog *log, const EntryLogConfig *config, const Control *control)
{
    const size_t ring_bytes = config->ring_bytes;
    if (ring_bytes < 64 * 1024 || (ring_bytes & (ring_bytes - 1)) != 0) {
        return err_set(cx->err, ST_CONFIGURATION_LIMIT, "the log buffer must be a power of two of at least 64 kB");
    }
    TRY(wal_new(cx, log->vfs, log->budget, log->sink, &log->wal));
    Wal *w = log->wal;
    memcpy(w->files.uuid, control->uuid, sizeof w->files.uuid);
    w->files.segment_bytes = control->wal_segment_bytes;
    w->direct_io = config->direct_io;
    log->retention_bytes = config->retention_bytes;
    log->recent_bytes = MIN(ring_bytes, RECENT_BYTES_MOST);
    log->recent = vmem_alloc(log->budget, log->recent_bytes);
    return log->recent != NULL ? wal_open(cx, w, ring_bytes) : ctx_nomem(cx, log->recent_bytes);
}

Status entry_log_new(Ctx *cx, Vfs *vfs, Budget *budget, Log *sink, const EntryLogConfig *config, Control *out_control,
                     EntryLog **out_log)
{
    EntryLog *log = mem_alloc0(budget, sizeof *log);
    if (log == NULL) {
        return ctx_nomem(cx, sizeof *log);
    }
    init(log, vfs, budget, sink);
    Status st = lock_and_read_control(cx, log, out_control);
    st = st == ST_OK ? open_wal(cx, log, config, out_control) : st;
    if (st != ST_OK) {
        entry_log_close(log);
        return st;
    }
    *out_log = log;
    return ST_OK;
}

Status entry_log_open_keyring(Ctx *cx, EntryLog *log, const MasterKeys *masters)
{
    TRY(keyring_open(cx, log->vfs, log->budget, masters, &log->keyring));
    log->wal->keyring = log->keyring;
    return keyring_bind(cx, log->keyring, log->wal->files.uuid);
}

void entry_log_close(EntryLog *log)
{
    if (log == NULL) {
        return;
    }
    ASSERT(!log->has_store);
    entry_log_stop_recycler(log);
    entry_window_done(log, &log->window);
    state_file_close(&log->state_file);
    wal_free(log->wal);
    keyring_free(log->keyring);
    if (log->lock_file != NULL) {
        vfs_unlock(log->lock_file);
    }
    if (log->recent != NULL) {
        vmem_free(log->budget, log->recent, log->recent_bytes);
    }
    VEC_DONE(&log->appending);
    VEC_DONE(&log->index.slots);
    VEC_DONE(&log->index.terms);
    strbuf_done(&log->read);
    strbuf_done(&log->peeked);
    mutex_done(&log->recycle_mutex);
    mutex_done(&log->state_mutex);
    mutex_done(&log->mutex);
    cond_done(&log->readable_cond);
    cond_done(&log->recycler_cond);
    cond_done(&log->visit_cond);
    mem_free(log->budget, log, sizeof *log);
}

/* ---- with them ---- */

static Status finish_cut(Ctx *cx, EntryLog *log)
{
    EntryState *state = &log->state;
    if (state->cut_from.segment == 0) {
        return ST_OK;
    }
    const Status st = entry_log_erase(cx, log, state->cut_from, state->cut_to);
    if (st == ST_FILE_NOT_FOUND) {
        err_clear(cx->err);
        return entry_log_lost(cx, state->cut_from, "A segment is missing from here on.");
    }
    state->cut_from = state->cut_to = (WalPlace){0};
    return st;
}

Status entry_log_load(Ctx *cx, EntryLog *log)
{
    EntryState *state = &log->state;
    uint64_t mark = 0;
    TRY(state_file_open(cx, log->vfs, &log->state_file, state, &mark));
    if (memcmp(state->uuid, log->wal->files.uuid, sizeof state->uuid) != 0) {
        return err_set(cx->err, ST_LOG_LOST, "file \"" ENTRY_STATE_FILE "\" belongs to another data directory");
    }
    TRY(finish_cut(cx, log));
    /* Also for the incarnation, which must be durable before any block that carries it. */
    TRY(state_file_write(cx, &log->state_file, state));
    log->wal->incarnation = (uint32_t)state->sequence;
    TRY(state->converting != 0 ? entry_log_finish_conversion(cx, log) : ST_OK);
    return entry_log_scan(cx, log, mark);
}

static Status require_state_file(Ctx *cx, EntryLog *log, const Control *control)
{
    bool exists = false;
    TRY(entry_log_exists(log->vfs, cx->err, &exists));
    if (exists) {
        return side_file_remove(cx, log->vfs, ENTRY_DISSOLVED_FILE); /* of an entry_log_dissolve that was cut short */
    }
    const Status st = entry_log_refuse_node(cx, log->vfs, control);
    if (st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE) {
        err_clear(cx->err);
        return err_set(cx->err, ST_LOG_LOST, "file \"" ENTRY_STATE_FILE "\" with term and vote is missing");
    }
    TRY(st);
    return err_set(cx->err, ST_FILE_NOT_FOUND, "data directory \"%s\" does not belong to a node of a cluster",
                   vfs_root(log->vfs));
}

/* As at the start of a single server, the first of several master keys seals the keyring from now on. */
static Status follow_first_master(Ctx *cx, EntryLog *log, const MasterKeys *masters)
{
    bool rotated = false;
    if (masters == NULL || master_keys_count(masters) == 1) {
        return ST_OK;
    }
    TRY(keyring_set_masters(cx, log->keyring, masters, &rotated));
    if (rotated) {
        log_line(log->sink, LOG_INFO, "the keyring is now sealed with the first key of %s",
                 master_keys_source(masters));
    }
    return ST_OK;
}

static Status start(Ctx *cx, EntryLog *log, const EntryLogConfig *config, const Control *control)
{
    TRY(require_state_file(cx, log, control));
    TRY(entry_log_open_keyring(cx, log, config->master_keys));
    TRY(entry_log_load(cx, log));
    TRY(follow_first_master(cx, log, config->master_keys));
    if (PLANTED("forget_vote")) {
        log->state.vote.vote = 0;
    }
    if (PLANTED("commit_index_not_stored")) {
        log->commit = log->index.base.index;
    }
    log->store_keeps = LSN_NONE; /* until a store has recovered: only its log says what the archive still needs */
    log->archive_keeps = LSN_MAX;
    log->wal->entries = log;
    atomic_store(&log->wal->has_flusher, true);   /* the Raft thread */
    atomic_store(&log->wal->flusher_rests, true); /* it keeps no time for what is only wanted soon */
    return config->background ? entry_log_start_recycler(cx, log) : ST_OK;
}

Status entry_log_open(Ctx *cx, Vfs *vfs, Budget *budget, Log *log, const EntryLogConfig *config, EntryLog **out_log)
{
    Control control = {0};
    EntryLog *entries = NULL;
    TRY(entry_log_new(cx, vfs, budget, log, config, &control, &entries));
    ASSERT(entries != NULL);
    const Status st = start(cx, entries, config, &control);
    if (st != ST_OK) {
        entry_log_close(entries);
        return st;
    }
    *out_log = entries;
    return ST_OK;
}
