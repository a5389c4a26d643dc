/*
 * distributed/database_move/move.c: the partition manager's steps of one move, up to the change of the owner. README.md
 * tells why each may be cut short.
 *
 *     announce   all members note that the target may have a hidden copy; the target creates it, empty
 *     mark       hold the database at the source's leader, which takes its snapshot
 *     copy       the catalog, and then the rows
 *     switch     apply changes until few are left; hold the database; apply the rest; change the owner
 */
#include <stdio.h>

#include "base/minmax.h"
#include "base/testing/planted.h"
#include "distributed/database_move/database_move_int.h"
#include "distributed/databases/owners.h"

enum {
    PATIENCE_US_MIN =
        80 * 1000,             /* how long transactions get to end while new ones wait; it doubles with each failure */
    PAUSE_US_MAX = 640 * 1000, /* between two attempts to hold the database */
    MEMBERS_US = 100 * 1000,   /* for the lock on the members, behind which definitions in all groups wait */
    REST_US_MAX = 600 * 1000,  /* for the last changes, while the database is held */
    REST_BYTES = 256 * 1024,   /* of a batch of those */
    CAUGHT_UP_US = 50 * 1000,  /* a round of changes that takes no longer leaves few */
    CATCH_UP_ROUNDS = 16,
    MARK_ATTEMPTS = 8,    /* after which other tasks get their turn, since no work is lost yet */
    SWITCH_ATTEMPTS = 64, /* likewise, if they have also taken as long as the copy that is then lost */
    REPORT_US = 250 * 1000,
};

typedef struct Move {
    Partitioner *partitioner;
    Session *session;
    Oid database;
    GroupId from, to;
    MoveCall call;
    StrBuf batch; /* that has been read and not yet applied; empty = none */
    uint64_t facts[BATCH_FACTS];
    int64_t watch_us;      /* for which an attempt watches the running transactions */
    int64_t patience_us;   /* for which it then keeps new ones waiting */
    int64_t held_since_us; /* 0 = nobody waits for the move */
    int64_t last_hold_us;
} Move;

Status database_move_reach(Session *s, MoveStage stage)
{
    if (PLANTED("move_stages")) {
        const LockTag tag = lock_tag_advisory(s->view.database, stage);
        TRY(block_need(s));
        TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_SHARE, LOCK_WAIT, -1));
        (void)lock_release(txn_lock_owner(s->txn), &tag, LOCK_SHARE);
    }
    return ST_OK;
}

/* ---- progress ---- */

static Status heed_cancel(Move *m)
{
    return m->partitioner->is_cancelled ? err_set(&m->session->error, ST_QUERY_CANCELED, "the move was cancelled")
                                        : ST_OK;
}

/* It also begins a new transaction, so that only the snapshot of the source holds back purge during a long move. */
static Status report(Move *m, const char *doing)
{
    ASSERT(m->held_since_us == 0);
    session_abort(m->session);
    TRY(session_begin_read_committed(m->session));
    jobs_report(m->partitioner, "moving from group %u to group %u: %s", m->from, m->to, doing);
    return heed_cancel(m);
}

static bool is_report_due(const Move *m)
{
    return m->held_since_us == 0 && os_monotonic_us() - m->partitioner->reported_us >= REPORT_US;
}

static Status report_copy(Move *m)
{
    char doing[sizeof "copying table 4294967295 of 4294967295, 4294967295%"];
    (void)snprintf(doing, sizeof doing, "copying table %u of %u, %u%%", (uint32_t)m->facts[FACT_TABLE],
                   (uint32_t)m->facts[FACT_TABLES], (uint32_t)m->facts[FACT_PERCENT]);
    return report(m, m->facts[FACT_TABLE] == 0 ? "copying the catalog" : doing);
}

/* ---- batches ---- */

/* Sends the request that has been begun to the source, and keeps the batch that it answers. */
static Status read_batch(Move *m)
{
    ASSERT(m->batch.len == 0);
    TRY(move_call_group(&m->call, m->from, 0));
    TRY(move_call_numbers(&m->call, BATCH_FACTS, m->facts));
    if (m->call.answer.len > sizeof(uint64_t)) {
        strbuf_append(&m->batch, m->call.answer.p, m->call.answer.len);
    }
    return m->batch.failed ? ctx_nomem(&m->session->cx, m->call.answer.len) : ST_OK;
}

/* While the database is held, the target may decline a batch, which then stays in m->batch. */
static Status apply_batch(Move *m)
{
    uint64_t is_applied = false;
    if (m->batch.len == 0) {
        return ST_OK;
    }
    move_put(database_call_begin(&m->call, DB_APPLY, m->database), m->held_since_us != 0);
    strbuf_append(&m->call.request, m->batch.p, m->batch.len);
    TRY(move_call_group(&m->call, m->to, 0));
    TRY(move_call_numbers(&m->call, 1, &is_applied));
    if (is_applied != 0) {
        strbuf_reset(&m->batch);
    }
    return ST_OK;
}

static Status copy(Move *m)
{
    Partitioner *p = m->partitioner;
    TRY(report_copy(m));
    do {
        (void)database_call_begin(&m->call, DB_COPY, m->database);
        TRY(read_batch(m));
        TRY(apply_batch(m));
        p->rows_copied += m->facts[FACT_ROWS];
        if (is_report_due(m)) {
            TRY(report_copy(m));
        }
        TRY(database_move_reach(m->session, m->facts[FACT_TABLE] == 0 ? STAGE_DB_CATALOG : STAGE_DB_COPYING));
    } while (m->facts[FACT_MORE] != 0);
    TRY(report(m, "applying changes"));
    return database_move_reach(m->session, STAGE_DB_COPIED);
}

/* Applies changes until none is left, or until the deadline. */
static Status apply_changes(Move *m, int64_t deadline_us, bool *out_are_all)
{
    TRY(apply_batch(m));
    for (*out_are_all = false; !*out_are_all && m->batch.len == 0 && os_monotonic_us() < deadline_us;) {
        move_put(database_call_begin(&m->call, DB_CHANGES, m->database),
                 m->held_since_us != 0 ? REST_BYTES : BATCH_BYTES);
        TRY(read_batch(m));
        TRY(apply_batch(m));
        *out_are_all = m->facts[FACT_MORE] == 0 && m->batch.len == 0;
        if (!*out_are_all && is_report_due(m)) {
            TRY(report(m, "applying changes"));
        }
    }
    return ST_OK;
}

static Status catch_up(Move *m)
{
    int64_t took_us = INT64_MAX;
    for (unsigned round = 0; round < CATCH_UP_ROUNDS && took_us > CAUGHT_UP_US; round++) {
        const int64_t begin_us = os_monotonic_us();
        const int64_t before_us = took_us;
        bool are_all = false;
        TRY(apply_changes(m, INT64_MAX, &are_all));
        took_us = os_monotonic_us() - begin_us;
        if (took_us >= before_us) { /* What is left is the cost of the calls. */
            break;
        }
    }
    return ST_OK;
}

/* ---- holding the database ---- */

static Status lock_members(Session *s, bool *out_has)
{
    const LockTag tag = catalog_members_tag();
    const Status st = lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, MEMBERS_US);
    *out_has = st == ST_OK;
    if (st != ST_LOCK_NOT_AVAILABLE) {
        return st;
    }
    err_clear(&s->error);
    return ST_OK;
}

static int64_t longer(const Move *m, int64_t time_us)
{
    const SettingId id = SETTING_cluster_drain_timeout;
    const int64_t most_us = setting_scaled(id, server_setting(engine_settings(m->session->engine), id).i);
    return MAX(MIN(2 * time_us, most_us), PATIENCE_US_MIN);
}

static void count_hold(Move *m)
{
    Partitioner *p = m->partitioner;
    if (m->held_since_us == 0) {
        return;
    }
    m->last_hold_us = os_monotonic_us() - m->held_since_us;
    m->held_since_us = 0;
    mutex_lock(&p->mutex);
    p->counts.database_held_us += m->last_hold_us;
    p->counts.longest_database_hold_us = MAX(m->last_hold_us, p->counts.longest_database_hold_us);
    mutex_unlock(&p->mutex);
}

/* Rolls back, which releases the database and the members. */
static Status let_go(Move *m)
{
    session_abort(m->session);
    count_hold(m);
    database_job_unclaim(m->partitioner);
    return session_begin_read_committed(m->session);
}

/* Watches the running transactions, which holds nobody up. Their time is the estimate for those that run next. */
static Status outwait(Move *m, HoldScope scope, const char **out_obstacle)
{
    const int64_t begin_us = os_monotonic_us();
    bool have_ended = false;
    TRY(databases_outwait(m->session, &(GroupList){1, {m->from}}, m->database, (HoldTerms){scope, m->watch_us},
                          &have_ended));
    if (have_ended) {
        m->patience_us = MAX(longer(m, os_monotonic_us() - begin_us), m->patience_us);
    } else {
        m->watch_us = longer(m, m->watch_us);
        *out_obstacle = "waiting for long transactions to end";
    }
    return ST_OK;
}

/*
 * Definitions of roles may write the database's catalog from a session of another database, so the members are locked
 * too. A change of the owner also holds the target. The source is last, because only its lock keeps clients waiting.
 */
static Status hold(Move *m, HoldScope scope, const char **out_obstacle)
{
    Session *s = m->session;
    bool has = false;
    TRY(lock_members(s, &has));
    if (!has) {
        *out_obstacle = "waiting for a transaction that has run a definition in all groups";
        return ST_OK;
    }
    if (scope == HOLD_ALL_REPLICAS) {
        TRY(databases_hold(s, &(GroupList){1, {m->to}}, m->database, (HoldTerms){scope, MEMBERS_US}, &has));
    }
    if (has) {
        m->held_since_us = os_monotonic_us();
        TRY(databases_hold(s, &(GroupList){1, {m->from}}, m->database, (HoldTerms){scope, m->patience_us}, &has));
    }
    if (!has) {
        m->patience_us = longer(m, m->patience_us);
        *out_obstacle = "waiting for long transactions to end";
    }
    return ST_OK;
}

/* One attempt at a step that needs the database held. It sets *out_obstacle if the step has to be tried again. */
typedef Status Attempt(Move *m, const char **out_obstacle);

/* It gives up with 55P03 after so many attempts, but not before `least_us` has passed. */
static Status repeat(Move *m, Attempt *attempt, unsigned n_max, int64_t least_us)
{
    const int64_t until_us = os_monotonic_us() + least_us;
    for (unsigned n = 1;; n++) {
        const char *obstacle = NULL;
        TRY(attempt(m, &obstacle));
        partitioner_set_stalled(m->partitioner, obstacle != NULL);
        if (obstacle == NULL) {
            return ST_OK;
        }
        TRY(let_go(m));
        TRY(report(m, obstacle));
        if (n >= n_max && os_monotonic_us() >= until_us) {
            return err_set(&m->session->error, ST_LOCK_NOT_AVAILABLE, "%s", obstacle);
        }
        TRY(partitioner_pause(&m->session->cx, MIN(MAX(m->patience_us, 4 * m->last_hold_us), PAUSE_US_MAX)));
    }
}

/* ---- the steps ---- */

/*
 * Writes the database's row in all members, unless another partition manager has changed it since the task was chosen.
 */
static Status put_owner(Move *m, GroupId copy_before, GroupId owner, GroupId copy_group)
{
    Session *s = m->session;
    CatDatabaseOwner row;
    GroupList members;
    TRY(catalog_member_groups(&s->cx, &s->view, &members));
    TRY(catalog_database_owner(&s->cx, &s->view, m->database, &row));
    if (row.owner != m->from || row.copy_group != copy_before || !group_list_has(&members, m->to)) {
        return err_set(&s->error, ST_OBJECT_IN_USE, "the database or the groups have changed meanwhile");
    }
    return databases_put_owner(s, &members, &(CatDatabaseOwner){m->database, owner, copy_group});
}

static Status announce(Move *m)
{
    Session *s = m->session;
    TRY(catalog_lock_members(&s->cx, &s->view, false));
    TRY(put_owner(m, 0, m->from, m->to));
    TRY(session_commit(s));
    TRY(session_begin_read_committed(s));
    (void)database_call_begin(&m->call, DB_CREATE, m->database);
    TRY(move_call_group(&m->call, m->to, 0));
    return database_move_reach(s, STAGE_DB_CREATED);
}

/* Sends the request that has been begun to the source, which declines it while a transaction is prepared. */
static Status ask_source(Move *m, unsigned flags, const char **out_obstacle)
{
    uint64_t agrees = false;
    TRY(move_call_group(&m->call, m->from, flags));
    TRY(move_call_numbers(&m->call, 1, &agrees));
    if (agrees == 0) {
        *out_obstacle = "waiting for prepared transactions to end";
    }
    return ST_OK;
}

static Status try_to_mark(Move *m, const char **out_obstacle)
{
    TRY(outwait(m, HOLD_LEADER, out_obstacle));
    if (*out_obstacle == NULL) {
        TRY(hold(m, HOLD_LEADER, out_obstacle));
    }
    if (*out_obstacle != NULL) {
        return ST_OK;
    }
    (void)database_call_begin(&m->call, DB_OPEN, m->database);
    return ask_source(m, 0, out_obstacle);
}

/* The source is asked before the last changes are read. No prepared transaction can commit after them then. */
static Status hand_over(Move *m, const char **out_obstacle)
{
    bool are_all = false;
    (void)database_call_begin(&m->call, DB_LEAVE, m->database);
    TRY(ask_source(m, CALL_WRITES, out_obstacle));
    if (*out_obstacle != NULL) {
        return ST_OK;
    }
    strbuf_append(database_call_begin(&m->call, DB_ENTER, m->database), m->call.answer.p, m->call.answer.len);
    TRY(move_call_group(&m->call, m->to, CALL_WRITES));
    TRY(apply_changes(m, os_monotonic_us() + REST_US_MAX, &are_all));
    if (!are_all) {
        *out_obstacle = "applying changes";
    }
    return ST_OK;
}

static Status try_to_switch(Move *m, const char **out_obstacle)
{
    TRY(catch_up(m));
    TRY(outwait(m, HOLD_ALL_REPLICAS, out_obstacle));
    if (*out_obstacle != NULL) {
        return ST_OK;
    }
    TRY(catch_up(m));
    TRY(database_move_reach(m->session, STAGE_DB_CAUGHT_UP));
    TRY(database_job_claim(m->partitioner));
    TRY(heed_cancel(m));
    TRY(hold(m, HOLD_ALL_REPLICAS, out_obstacle));
    return *out_obstacle == NULL ? hand_over(m, out_obstacle) : ST_OK;
}

static void record_move(Move *m)
{
    Partitioner *p = m->partitioner;
    Session *s = m->session;
    char object[sizeof "database " + CAT_NAME_MAX];
    CatObject database = {0};
    if (catalog_object(&s->cx, &s->view, CAT_DATABASE, m->database, &database) != ST_OK) {
        err_clear(&s->error);
    }
    mutex_lock(&p->mutex);
    p->counts.databases++;
    mutex_unlock(&p->mutex);
    (void)snprintf(object, sizeof object, "database %s", database.name);
    partitioner_record(p, object, "moved from group %u to group %u, with a pause of %lld ms", m->from, m->to,
                       (long long)(m->last_hold_us / 1000));
}

static Status change_owner(Move *m)
{
    Session *s = m->session;
    TRY(put_owner(m, m->to, m->to, m->from));
    TRY(database_move_reach(s, STAGE_DB_SWITCHING));
    TRY(session_commit(s));
    count_hold(m);
    database_job_unclaim(m->partitioner);
    TRY(session_begin_read_committed(s));
    databases_evict(s, &(GroupList){1, {m->from}}, m->database);
    record_move(m);
    return database_move_reach(s, STAGE_DB_SWITCHED);
}

static Status run(Move *m)
{
    TRY(session_begin_read_committed(m->session));
    TRY(database_check_move(&m->call, m->database, m->from, m->to));
    TRY(announce(m));
    TRY(repeat(m, try_to_mark, MARK_ATTEMPTS, 0));
    TRY(let_go(m));
    TRY(database_move_reach(m->session, STAGE_DB_MARKED));
    const int64_t copy_start_us = os_monotonic_us();
    TRY(copy(m));
    TRY(repeat(m, try_to_switch, SWITCH_ATTEMPTS, os_monotonic_us() - copy_start_us));
    return change_owner(m);
}

Status database_move_run(Partitioner *p, Session *s, const PartitionTask *task)
{
    Move m = {.partitioner = p,
              .session = s,
              .database = task->dbid,
              .from = task->from,
              .to = task->to,
              .watch_us = PATIENCE_US_MIN,
              .patience_us = PATIENCE_US_MIN};
    ASSERT(m.from != m.to && m.from != OWNER_NONE);
    database_call_init(&m.call, s);
    strbuf_init(&m.batch, &s->budget);
    const Status st = run(&m);
    count_hold(&m);
    strbuf_done(&m.batch);
    move_call_done(&m.call);
    return st;
}
