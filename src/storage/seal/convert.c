/*
 * storage/seal/convert.c: the phases that take a store from "converting" to "on".
 *
 * From the moment a key is current, all writes use it. What is left are the bytes that were written before: in temporary
 * files, pages (free ones too), the doublewrite area, copies of damaged pages, samples, and segments of the log (spare ones too).
 * Nothing is logged, and every phase can be repeated. After a restart all are, except for the pages that the keyring
 * records as done.
 *
 * X1  The keyring says "on" only after every such byte has been durably overwritten or removed.
 */
#include "base/try.h"
#include "os/temp.h"
#include "storage/follow/follow.h"
#include "storage/seal/encryption_int.h"
#include "storage/wal/wal_segment.h"

enum {
    RECORD_EVERY_EXTENTS = 256,
    /* While others write, the conversion takes a seventh of the time. */
    WORK_US = 15000,
    REST_US = 90000,
    CHECKPOINT_PAUSE_US_LEAST = 500000,
    CHECKPOINT_PAUSE_US_MOST = 32000000,
};

typedef enum Outcome { PHASE_DONE, PHASE_GOES_ON, PHASE_WAITS } Outcome;
/* *out_outcome is PHASE_DONE before the call. */
typedef Status PhaseStep(Ctx *cx, Store *s, Outcome *out_outcome);

/* ---- the files beside the log ---- */

static Status seal_temp_files(Ctx *cx, Store *s, Outcome *out_outcome)
{
    bool done = false;
    temp_begin_sealing(s->vfs); /* store_encrypt may not have come to that yet */
    TRY(temp_seal_older(s->vfs, cx->err, &done));
    *out_outcome = done ? PHASE_DONE : PHASE_GOES_ON;
    return ST_OK;
}

static void show_progress(Conversion *c)
{
    const uint64_t progress = (uint64_t)c->key_id << 32 | (c->n_extents - c->extent);
    atomic_store_explicit(&c->progress, progress, memory_order_relaxed); /* relaxed: it is only shown */
}

/* The sync is for extents that read as zeros: a hole that was just punched may close again in a power cut. */
static Status record_progress(Ctx *cx, Store *s)
{
    const Conversion *c = s->conversion;
    writer_lock(s);
    const Status st = file_sync(s->data, cx->err);
    if (st != ST_OK) {
        store_set_read_only(s, cx->err);
    }
    mutex_unlock(&s->writer.mutex);
    return st == ST_OK ? keyring_note_progress(cx, s->keyring, c->key_id, c->extent, false) : st;
}

static Status convert_pages(Ctx *cx, Store *s, Outcome *out_outcome)
{
    Conversion *c = s->conversion;
    if (c->extent == c->n_extents) {
        return record_progress(cx, s);
    }
    TRY(convert_extent(cx, s, c->extent));
    c->extent++;
    show_progress(c);
    *out_outcome = PHASE_GOES_ON;
    return c->extent % RECORD_EVERY_EXTENTS == 0 ? record_progress(cx, s) : ST_OK;
}

static Status wipe_doublewrite(Ctx *cx, Store *s, Outcome *out_outcome)
{
    (void)out_outcome;
    return dw_wipe(cx, s);
}

static Status reseal_saved_pages(Ctx *cx, Store *s, Outcome *out_outcome)
{
    (void)out_outcome;
    return convert_saved_pages(cx, s);
}

/* The page writer does not wait for the sampler's disk. */
static Status reseal_sample_slots(Ctx *cx, Store *s, Outcome *out_outcome)
{
    if (!mutex_try_lock(&s->conversion->slot_mutex)) {
        *out_outcome = PHASE_WAITS;
        return ST_OK;
    }
    const Status st = convert_sample_slots_locked(cx, s);
    mutex_unlock(&s->conversion->slot_mutex);
    *out_outcome = st == ST_END ? PHASE_DONE : PHASE_GOES_ON;
    return st == ST_END ? ST_OK : st;
}

/* ---- the log ---- */

static void recycle_from(Wal *w, uint64_t number)
{
    mutex_lock(&w->prepare_mutex);
    w->recycle_from = number;
    mutex_unlock(&w->prepare_mutex);
}

static uint64_t current_segment(const Wal *w)
{
    return atomic_load_explicit(&w->segment, memory_order_acquire);
}

/* Spare segments that come afterwards are new files full of zeros. */
static Status stop_recycling(Ctx *cx, Store *s, Outcome *out_outcome)
{
    Conversion *c = s->conversion;
    (void)cx, (void)out_outcome;
    recycle_from(s->wal, UINT64_MAX);
    c->spare = current_segment(s->wal) + 1;
    c->last_spare = atomic_load_explicit(&s->wal->newest_segment, memory_order_acquire);
    return ST_OK;
}

/* A spare that the log reaches first is not wiped, and counts as an old segment. */
static Status wipe_spare(Ctx *cx, Store *s, Outcome *out_outcome)
{
    Conversion *c = s->conversion;
    if (c->spare > c->last_spare) {
        return ST_OK;
    }
    const Status st = wal_wipe_spare(cx, s->wal, c->spare);
    c->spare += st == ST_OK;
    *out_outcome = st == ST_WOULD_BLOCK ? PHASE_WAITS : PHASE_GOES_ON;
    return st == ST_WOULD_BLOCK ? ST_OK : st;
}

static Status switch_segment(Ctx *cx, Store *s, Outcome *out_outcome)
{
    Conversion *c = s->conversion;
    (void)out_outcome;
    TRY(wal_switch_segment(cx, s->wal));
    c->first_new_segment = current_segment(s->wal);
    c->checkpoint_due_us = c->checkpoint_pause_us = 0;
    recycle_from(s->wal, c->first_new_segment);
    return ST_OK;
}

/* One checkpoint is enough unless the old log is held. Then they are asked for at growing intervals. A follower waits for the leader's. */
static void ask_for_checkpoint(Store *s)
{
    Conversion *c = s->conversion;
    const int64_t now_us = os_monotonic_us();
    if (store_is_follower(s) || (s->threads_running && now_us < c->checkpoint_due_us)) {
        return;
    }
    if (c->checkpoint_pause_us == CHECKPOINT_PAUSE_US_MOST / 2) {
        log_line(s->log, LOG_INFO,
                 "encryption: waiting until the old log is no longer needed by the archive, a backup or a transaction");
    }
    if (c->checkpoint_pause_us < CHECKPOINT_PAUSE_US_MOST) {
        c->checkpoint_pause_us = c->checkpoint_pause_us == 0 ? CHECKPOINT_PAUSE_US_LEAST : 2 * c->checkpoint_pause_us;
    }
    c->checkpoint_due_us = now_us + c->checkpoint_pause_us;
    atomic_fetch_add_explicit(&s->checkpoint_wanted, 1, memory_order_acq_rel);
}

static Status await_old_segments(Ctx *cx, Store *s, Outcome *out_outcome)
{
    SegmentNumbers numbers = {.budget = s->budget};
    const Status st = wal_list_segments(cx, &s->wal->files, &numbers);
    const bool gone = numbers.n > 0 && numbers.v[0] >= s->conversion->first_new_segment;
    VEC_DONE(&numbers);
    TRY(st);
    if (gone) {
        return vfs_sync_dir(s->vfs, "wal", cx->err);
    }
    ask_for_checkpoint(s);
    *out_outcome = PHASE_WAITS;
    return ST_OK;
}

static Status finish(Ctx *cx, Store *s, Outcome *out_outcome)
{
    const Conversion *c = s->conversion;
    (void)out_outcome;
    TRY(keyring_note_progress(cx, s->keyring, c->key_id, 0, true)); /* X1 */
    if (keyring_current(s->keyring) == c->key_id) {
        log_line(s->log, LOG_INFO, "encryption: everything is now encrypted with key %u", c->key_id);
    }
    return ST_OK;
}

/* ---- steps ---- */

static PhaseStep *const PHASES[CONVERSION_PHASES] = {
    [CONVERT_TEMP_FILES] = seal_temp_files,
    [CONVERT_PAGES] = convert_pages,
    [CONVERT_DOUBLEWRITE] = wipe_doublewrite,
    [CONVERT_SAVED_PAGES] = reseal_saved_pages,
    [CONVERT_SAMPLE_SLOTS] = reseal_sample_slots,
    [CONVERT_STOP_RECYCLING] = stop_recycling,
    [CONVERT_WIPE_SPARES] = wipe_spare,
    [CONVERT_SWITCH_SEGMENT] = switch_segment,
    [CONVERT_AWAIT_OLD_SEGMENTS] = await_old_segments,
    [CONVERT_FINISH] = finish,
};

static Status begin(Ctx *cx, Store *s, const KeyringStatus *keys)
{
    Conversion *c = s->conversion;
    TRY(convert_pages_begin(cx, s, keys->extents_converted));
    c->key_id = keys->key_id;
    c->phase = CONVERT_TEMP_FILES;
    c->slot = 0;
    show_progress(c);
    log_line(s->log, LOG_INFO, "encryption: converting %u MB to key %u (%s)", c->n_extents - c->extent, c->key_id,
             seal_cipher_name(keys->cipher));
    return ST_OK;
}

/* Returns whether the conversion may go on at once. A log that grows means that others are at work. */
static bool pace(Store *s, int64_t began_us)
{
    Conversion *c = s->conversion;
    const int64_t now_us = os_monotonic_us();
    c->worked_us += now_us - began_us;
    if (c->worked_us < WORK_US) {
        return true;
    }
    const bool is_idle = wal_end(s).v == c->log_seen.v;
    c->rests_until_us = is_idle ? 0 : now_us + REST_US;
    c->log_seen = wal_end(s);
    c->worked_us = 0;
    return is_idle;
}

Status conversion_step(Ctx *cx, Store *s, const KeyringStatus *keys, bool *out_more)
{
    Conversion *c = s->conversion;
    const int64_t began_us = os_monotonic_us();
    Outcome outcome = PHASE_DONE;
    ASSERT(keys->state == ENCRYPTION_CONVERTING);
    if (s->threads_running && began_us < c->rests_until_us) {
        return ST_OK;
    }
    TRY(c->key_id != keys->key_id ? begin(cx, s, keys) : ST_OK);
    ASSERT(c->phase < CONVERSION_PHASES);
    TRY(PHASES[c->phase](cx, s, &outcome));
    if (outcome == PHASE_DONE) {
        c->phase++;
    }
    *out_more = pace(s, began_us) && outcome != PHASE_WAITS;
    return ST_OK;
}
