/*
 * logical/views.c: slots and their streams in the system views and in the metrics.
 */
#include "base/observe/metrics_text.h"
#include "base/try.h"
#include "distributed/roster/cluster_sql.h"
#include "session/feed/feeds.h"
#include "logical/functions.h"

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

static const void *lsn_or_null(const Lsn *lsn)
{
    return lsn->v != 0 ? &lsn->v : NULL;
}

static Status list(FnCtx *fx, Session **out_session, SlotInfo **out_slots, uint32_t *out_n)
{
    TRY(logical_caller(fx, out_session));
    return slots_list(fx->cx, (*out_session)->engine, out_slots, out_n);
}

/* ---- views ---- */

/* A slot holds neither the log nor old rows, so it has no xmin and no safe_wal_size. */
static Status add_slot(FnCtx *fx, SrfState *state, const SlotInfo *slot)
{
    const StrView name = view_of(slot->name), plugin = view_of(slot->plugin), type = view_of("logical");
    const StrView status = view_of(slot->lost ? "lost" : "reserved");
    const uint8_t temporary = slot->temporary, active = slot->pid != 0, two_phase = 0;
    const void *pid = active ? &slot->pid : NULL, *position = lsn_or_null(&slot->position);
    const void *restart = slot->lost ? NULL : position;
    const void *cells[] = {&name, &plugin, &type,   &slot->database, &temporary, &active, pid,
                           NULL,  NULL,    restart, position,        &status,    NULL,    &two_phase};
    return srf_add(fx, state, cells);
}

Status logical_slot_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    SlotInfo *slots = NULL;
    uint32_t n = 0;
    (void)values;
    TRY(logical_caller(fx, &s));
    TRY(slots_drop_orphans(s));
    TRY(slots_list(fx->cx, s->engine, &slots, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(add_slot(fx, state, &slots[i]));
    }
    return ST_OK;
}

static Status add_sender(FnCtx *fx, SrfState *state, const SlotInfo *slot, bool with_details)
{
    enum { PID, STATE, SENT, LSNS, LAGS = LSNS + ACK_KINDS, PRIORITY = LAGS + ACK_KINDS, SYNC_STATE, REPLY, COLUMNS };
    const SenderProgress *p = &slot->progress;
    const StrView name = view_of(p->state == SENDER_CATCHUP ? "catchup" : "streaming"), sync = view_of("async");
    const int32_t priority = 0;
    Interval lags[ACK_KINDS];
    const void *cells[COLUMNS] = {[PID] = &slot->pid};
    if (with_details) {
        cells[STATE] = &name;
        cells[SENT] = lsn_or_null(&p->sent);
        for (unsigned i = 0; i < ACK_KINDS; i++) {
            lags[i] = (Interval){.time_us = p->lag_us[i]};
            cells[LSNS + i] = lsn_or_null(&p->acknowledged[i]);
            cells[LAGS + i] = p->lag_us[i] != 0 ? &lags[i] : NULL;
        }
        cells[PRIORITY] = &priority;
        cells[SYNC_STATE] = &sync;
        cells[REPLY] = p->reply_time_us != 0 ? &p->reply_time_us : NULL;
    }
    return srf_add(fx, state, cells);
}

Status logical_sender_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    SlotInfo *slots = NULL;
    uint32_t n = 0;
    bool with_details = false;
    (void)values;
    TRY(list(fx, &s, &slots, &n));
    TRY(session_has_role(s, ROLE_READ_ALL_STATS, &with_details));
    for (uint32_t i = 0; i < n; i++) {
        TRY(slots[i].progress.state != SENDER_NONE ? add_sender(fx, state, &slots[i], with_details) : ST_OK);
    }
    return cluster_sender_rows(fx, state, s->engine, with_details);
}

/* Nothing is ever spilled, or streamed before its commit. */
Status logical_slot_statistics(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    SlotInfo *slots = NULL, found = {.reset_us = 0};
    uint32_t n = 0;
    const int64_t zero = 0;
    TRY(list(fx, &s, &slots, &n));
    for (uint32_t i = 0; i < n; i++) {
        found = str_eq(str_from(slots[i].name), strview_str(values[0])) ? slots[i] : found;
    }
    const void *transactions = &found.counts.transactions, *bytes = &found.counts.bytes;
    const void *reset = found.reset_us != 0 ? &found.reset_us : NULL;
    const void *cells[] = {values[0], &zero, &zero, &zero, &zero, &zero, &zero, transactions, bytes, reset};
    return srf_add(fx, state, cells);
}

/* ---- metrics ---- */

static void write_states(const SlotInfo *slots, uint32_t n, StrBuf *out)
{
    unsigned active = 0, lost = 0;
    for (uint32_t i = 0; i < n; i++) {
        lost += slots[i].lost;
        active += !slots[i].lost && slots[i].pid != 0;
    }
    metrics_write_family(out, METRIC_GAUGE, "rustdb_replication_slots", "Logical replication slots.");
    metrics_write_sample(out, "rustdb_replication_slots", "state", "active", active);
    metrics_write_sample(out, "rustdb_replication_slots", "state", "inactive", n - active - lost);
    metrics_write_sample(out, "rustdb_replication_slots", "state", "lost", lost);
}

static void write_progress(Engine *e, const SlotInfo *slots, uint32_t n, StrBuf *out)
{
    const Lsn newest = feed_last_position(engine_feed(e));
    const SlotCounts total = slots_total_counts(e);
    Lsn oldest = newest;
    for (const SlotInfo *slot = slots; slot < slots + n; slot++) {
        oldest = slot->position.v != 0 && !slot->lost ? lsn_min(oldest, slot->position) : oldest;
    }
    metrics_write_gauge(out, "rustdb_replication_lag_bytes",
                        "Log between the oldest slot and the newest captured commit.", (double)(newest.v - oldest.v));
    metrics_write_counter(out, "rustdb_replication_changes_total", "Changes that were decoded for slots.",
                          (double)total.changes);
    metrics_write_counter(out, "rustdb_replication_bytes_total", "Bytes of the messages that they became.",
                          (double)total.bytes);
}

Status slots_write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    enum { ARENA_BYTES = 4096 };
    Arena arena, *outer = cx->arena;
    SlotInfo *slots = NULL;
    uint32_t n = 0;
    arena_init(&arena, cx->budget, ARENA_BYTES);
    cx->arena = &arena;
    const Status st = slots_list(cx, e, &slots, &n);
    if (st == ST_OK) {
        write_states(slots, n, out);
        write_progress(e, slots, n, out);
    }
    cx->arena = outer;
    arena_done(&arena);
    return st;
}
