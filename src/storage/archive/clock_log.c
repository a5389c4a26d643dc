/*
 * storage/archive/clock_log.c: see clock_log.h. A full list merges its two oldest entries, in the way that errs towards
 * keeping data and refusing a time.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "storage/archive/archive_int.h"
#include "storage/archive/text.h"
#include "storage/store_feature.h"

enum { RUNNING_DRIFT_US_MAX = 2000000, CLOSED_US_MAX = 60000000 };

/* ---- jumps ---- */

static void add_jump(ClockRecord *record, ClockJump jump)
{
    ClockJump *jumps = record->jumps;
    if (record->n_jumps == CLOCK_JUMPS_MAX) { /* the time between the two still counts */
        jumps[1].before_us -= MAX(jumps[0].after_us - jumps[0].before_us, 0);
        memmove(jumps, jumps + 1, --record->n_jumps * sizeof *jumps);
    }
    jumps[record->n_jumps++] = jump;
}

static void read_clock_locked(ClockLog *c)
{
    ClockRecord *record = &c->record;
    const int64_t boot_us = os_boot_us(), now_us = os_wall_us();
    const int64_t expected_us = record->seen_us + (c->is_running ? boot_us - c->seen_boot_us : 0);
    const int64_t ahead_us = now_us - expected_us;
    if (record->seen_us != 0 &&
        (ahead_us < -RUNNING_DRIFT_US_MAX || ahead_us > (c->is_running ? RUNNING_DRIFT_US_MAX : CLOSED_US_MAX))) {
        add_jump(record, (ClockJump){expected_us, now_us});
    }
    record->seen_us = now_us;
    c->seen_boot_us = boot_us;
    c->is_running = true;
}

void clock_log_seed(Store *s, int64_t newest_commit_us)
{
    struct Retention *r = s->retention;
    mutex_lock(&r->mutex);
    if (!r->clock.is_logged) {
        r->clock.record.seen_us = newest_commit_us;
        r->clock.is_running = false;
    }
    read_clock_locked(&r->clock);
    mutex_unlock(&r->mutex);
}

/* Goes back through the runs between the jumps, and returns the lowest time that the clock has shown on the way. */
static int64_t lowest_within(const ClockRecord *record, int64_t age_us)
{
    int64_t end_us = record->seen_us, lowest_us = INT64_MAX;
    for (size_t i = record->n_jumps; i-- > 0 && end_us - record->jumps[i].after_us < age_us;) {
        const ClockJump *jump = &record->jumps[i];
        age_us -= MAX(end_us - jump->after_us, 0);
        lowest_us = MIN(jump->after_us, lowest_us);
        end_us = jump->before_us;
    }
    return MIN(end_us - age_us, lowest_us);
}

int64_t clock_log_cutoff_us(Store *s, int64_t age_us)
{
    struct Retention *r = s->retention;
    ASSERT(age_us >= 0);
    mutex_lock(&r->mutex);
    read_clock_locked(&r->clock);
    const int64_t cutoff_us = lowest_within(&r->clock.record, age_us);
    mutex_unlock(&r->mutex);
    return cutoff_us;
}

/* ---- the record ---- */

static void set_unlogged_locked(ClockLog *c, bool is_unlogged)
{
    c->is_unlogged = is_unlogged;
    atomic_store(&c->is_unsettled, is_unlogged || c->record.periods.is_open != 0);
}

/* The record is filled under the mutex, so the last one in the WAL has the newest state. */
Status clock_log_write(Ctx *cx, Store *s)
{
    struct Retention *r = s->retention;
    ClockLog *c = &r->clock;
    StoreOp op;
    mutex_lock(&r->mutex);
    const bool may_log = c->is_logged || store_allows(s, STORE_CLOCK_RECORDS); /* recovery precedes store_allow */
    set_unlogged_locked(c, c->is_unlogged && may_log);
    mutex_unlock(&r->mutex);
    if (!may_log) {
        return ST_OK;
    }
    /* As a rollback: a checkpoint must go through on a full disk. */
    TRY(op_begin(cx, s, &(OpNeed){.wal_bytes = wal_record_bytes(0, sizeof c->record), .is_undo = true}, &op));
    mutex_lock(&r->mutex);
    read_clock_locked(c);
    (void)store_log(&op, WAL_CLOCK, 0, TXN_NONE, NULL, 0, &c->record, sizeof c->record);
    c->is_logged = true;
    set_unlogged_locked(c, false);
    mutex_unlock(&r->mutex);
    op_end(&op);
    return ST_OK;
}

Status clock_log_replay(void *store, Ctx *cx, const WalRecord *rec)
{
    struct Retention *r = ((Store *)store)->retention;
    ClockRecord record = {0};
    memcpy(&record, rec->body, MIN(rec->body_len, sizeof record));
    if (rec->body_len != sizeof record || record.n_jumps > CLOCK_JUMPS_MAX || record.periods.n > CLOCK_PERIODS_MAX ||
        record.periods.is_open > record.periods.n) {
        return err_set(cx->err, ST_CORRUPTED, "the record of the clock before %s is damaged",
                       position_text(rec->end).text);
    }
    mutex_lock(&r->mutex);
    r->clock.record = record;
    r->clock.is_logged = true;
    r->clock.is_running = false;
    set_unlogged_locked(&r->clock, false);
    mutex_unlock(&r->mutex);
    return ST_OK;
}

/* ---- doubtful periods ---- */

static void open_period(DoubtfulPeriods *periods, DoubtfulPeriod period)
{
    DoubtfulPeriod *v = periods->v;
    if (periods->n == CLOCK_PERIODS_MAX) {
        v[1].from_us = MIN(v[0].from_us, v[1].from_us);
        v[1].until_us = MAX(v[0].until_us, v[1].until_us);
        memmove(v, v + 1, --periods->n * sizeof *v);
    }
    v[periods->n++] = period;
    periods->is_open = true;
}

/* Returns whether the periods have changed. One closes at half the tolerance, so that a steady lead makes only one. */
static bool follow_clock(DoubtfulPeriods *periods, int64_t now_us, int64_t newest_us, int64_t tolerance_us)
{
    if (!periods->is_open) {
        if (newest_us - now_us > tolerance_us) {
            open_period(periods, (DoubtfulPeriod){.from_us = now_us, .until_us = newest_us});
        }
        return periods->is_open;
    }
    DoubtfulPeriod *last = &periods->v[periods->n - 1];
    periods->is_open = newest_us - now_us > tolerance_us / 2;
    if (periods->is_open && last->from_us - now_us <= tolerance_us && newest_us - last->until_us <= tolerance_us) {
        return false;
    }
    *last = (DoubtfulPeriod){.from_us = MIN(now_us, last->from_us),
                             .until_us = MAX(MAX(now_us, newest_us), last->until_us)};
    return true;
}

bool clock_log_is_unsettled(const Store *s)
{
    return atomic_load(&s->retention->clock.is_unsettled);
}

void clock_log_compare(Ctx *cx, Store *s, int64_t newest_commit_us, int64_t tolerance_us)
{
    struct Retention *r = s->retention;
    ClockLog *c = &r->clock;
    mutex_lock(&r->mutex);
    read_clock_locked(c);
    const bool was_open = c->record.periods.is_open;
    const bool has_changed = follow_clock(&c->record.periods, c->record.seen_us, newest_commit_us, tolerance_us);
    const bool is_new = has_changed && !was_open, is_unlogged = has_changed || c->is_unlogged;
    set_unlogged_locked(c, is_unlogged);
    mutex_unlock(&r->mutex);
    if (is_new) {
        log_line(s->log, LOG_WARNING, "the clock is behind the newest commit, which has the time %s",
                 moment_text(newest_commit_us).text);
    }
    Error ignored;
    Ctx logging = *cx;
    err_clear(&ignored);
    logging.err = &ignored;
    if (is_unlogged && clock_log_write(&logging, s) == ST_OK) {
        wal_request_soon(s, wal_end(s));
    }
}

DoubtfulPeriods clock_log_periods(Store *s)
{
    mutex_lock(&s->retention->mutex);
    const DoubtfulPeriods periods = s->retention->clock.record.periods;
    mutex_unlock(&s->retention->mutex);
    return periods;
}

Status clock_log_set_archived(Ctx *cx, Store *s, const DoubtfulPeriod *period)
{
    DoubtfulPeriods *periods = &s->retention->clock.record.periods;
    mutex_lock(&s->retention->mutex);
    for (DoubtfulPeriod *p = periods->v; p < periods->v + periods->n; p++) {
        if (p->from_us == period->from_us && p->until_us == period->until_us) {
            p->archive = period->archive;
        }
    }
    mutex_unlock(&s->retention->mutex);
    return clock_log_write(cx, s);
}
