/*
 * distributed/move/move.c: the steps of one move, in three distributed transactions. README.md tells why each may be cut short.
 *
 *     mark     hold the shards; both groups have strays from now on; the source takes its snapshot
 *     carry    copy; apply changes until few are left; hold the shards; apply the rest; change the owners
 *     tidy     delete the strays; hold off statements without a key; no group has strays any more
 */
#include <stdio.h>

#include "base/minmax.h"
#include "base/testing/planted.h"
#include "catalog/upgrade/features.h"
#include "distributed/link/wire.h"
#include "distributed/move/partitioner_int.h"
#include "distributed/move/place.h"

enum {
    /* How long transactions get to end while new ones wait. It doubles with each attempt that fails. */
    PATIENCE_US_MIN = 80 * 1000,
    TABLES_PATIENCE_US_MAX =
        640 * 1000,            /* in place of cluster_drain_timeout, where a hold stops all users of the tables */
    PAUSE_US_MAX = 640 * 1000, /* between two attempts */
    LOCK_US = 50 * 1000,       /* beyond that, for the locks themselves */
    REST_US_MAX = 200 * 1000,  /* for the last changes, under the locks */
    CAUGHT_UP_US = 50 * 1000,  /* a round of changes that takes no longer leaves few */
    CATCH_UP_ROUNDS = 16,
    ATTEMPTS_BEFORE_GIVING_WAY = 5,
    DEFINITION_US = 1000 * 1000, /* for which it queues behind a definition, and others behind it */
    REPORT_US = 500 * 1000,
};

/* Where a test can stop the manager. */
typedef enum Stage {
    STAGE_MARKED = 1,
    STAGE_COPYING,
    STAGE_COPIED,
    STAGE_SWITCHING,
    STAGE_SWITCHED,
    STAGE_SWEEPING,
    STAGE_CLEARING,
    STAGE_MARKING,
} Stage;

typedef struct Move {
    Partitioner *partitioner;
    Session *session;
    const PartitionTask *task;
    MoveCall call;
    GroupList members;
    CatColocation map;
    GroupId owners[SHARDS_MAX]; /* of `map` */
    const Oid *tables;
    uint32_t n_tables;
    bool locks_shards;     /* and not the tables; it does not change between the steps */
    ShardSet held;         /* the shards of the next hold */
    int64_t watch_us;      /* for which an attempt watches the users; later holds begin with what earlier ones needed */
    int64_t held_since_us; /* 0 = nobody waits for it */
    char what[sizeof "1024 shards from group 4294967295 to group 4294967295"];
} Move;

/* With RDB_PLANT=move_stages it waits here while another session holds the advisory lock of the stage's number. */
static Status reach(Move *m, Stage stage)
{
    if (PLANTED("move_stages")) {
        Session *s = m->session;
        const LockTag tag = lock_tag_advisory(s->view.database, stage);
        TRY(block_need(s));
        TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_SHARE, LOCK_WAIT, -1));
        (void)lock_release(txn_lock_owner(s->txn), &tag, LOCK_SHARE);
    }
    return ST_OK;
}

static void report_now_and_then(Move *m, const char *doing)
{
    if (m->held_since_us == 0 && os_monotonic_us() - m->partitioner->reported_us >= REPORT_US) {
        jobs_report(m->partitioner, "%s %s", doing, m->what);
    }
}

/* ---- rows ---- */

/* Takes one batch of the snapshot or of the changes from the source to the target. */
static Status carry_batch(Move *m, MoveOp op, bool *out_more)
{
    enum { ROWS, MORE, NUMBERS };
    Partitioner *p = m->partitioner;
    uint64_t read[NUMBERS] = {0};
    (void)move_call_begin(&m->call, op);
    TRY(move_call_group(&m->call, m->task->from, 0));
    TRY(move_call_numbers(&m->call, NUMBERS, read));
    if (read[ROWS] > 0) {
        strbuf_append(move_call_begin(&m->call, OP_APPLY), m->call.answer.p, m->call.answer.len);
        TRY(move_call_group(&m->call, m->task->to, 0));
    }
    if (op == OP_COPY) {
        p->rows_copied += read[ROWS];
        mutex_lock(&p->mutex);
        p->counts.rows += read[ROWS];
        mutex_unlock(&p->mutex);
    }
    *out_more = read[MORE] != 0;
    return ST_OK;
}

static Status copy(Move *m)
{
    jobs_report(m->partitioner, "copying %s", m->what);
    for (bool more = m->n_tables > 0; more;) {
        TRY(carry_batch(m, OP_COPY, &more));
        report_now_and_then(m, "copying");
        TRY(reach(m, STAGE_COPYING));
    }
    return ST_OK;
}

/* Applies changes until none is left, or until the deadline. */
static Status apply_changes(Move *m, int64_t deadline_us, bool *out_are_all)
{
    bool more = m->n_tables > 0;
    while (more) {
        TRY(carry_batch(m, OP_CHANGES, &more));
        report_now_and_then(m, "catching up with the changes of");
        if (os_monotonic_us() >= deadline_us) {
            break;
        }
    }
    *out_are_all = !more;
    return ST_OK;
}

static Status catch_up(Move *m)
{
    int64_t took_us = INT64_MAX;
    for (unsigned round = 0; round < CATCH_UP_ROUNDS && took_us > CAUGHT_UP_US; round++) {
        const int64_t begin_us = os_monotonic_us();
        bool are_all = false;
        TRY(apply_changes(m, INT64_MAX, &are_all));
        took_us = os_monotonic_us() - begin_us;
    }
    return ST_OK;
}

static Status sweep_table(Move *m, GroupId group, Oid table)
{
    enum { STORAGE, PAGE, MORE, NUMBERS };
    uint64_t place[NUMBERS] = {[MORE] = true};
    while (place[MORE] != 0) {
        move_put(move_call_begin(&m->call, OP_SWEEP), table);
        move_put(&m->call.request, place[STORAGE]);
        move_put(&m->call.request, place[PAGE]);
        TRY(move_call_group(&m->call, group, 0));
        TRY(move_call_numbers(&m->call, NUMBERS, place));
        TRY(group == m->task->to ? ST_OK : reach(m, STAGE_SWEEPING));
    }
    return ST_OK;
}

/* The group has no strays afterwards, and gets none but from this transaction. */
static Status sweep(Move *m, GroupId group)
{
    move_put(move_call_begin(&m->call, OP_FENCE), m->map.id);
    TRY(move_call_group(&m->call, group, 0));
    for (uint32_t i = 0; i < m->n_tables; i++) {
        TRY(sweep_table(m, group, m->tables[i]));
    }
    return ST_OK;
}

/* ---- holding the shards ---- */

static void begin_hold_call(Move *m, MoveOp op, int64_t wait_us)
{
    StrBuf *request = move_call_begin(&m->call, op);
    move_put(request, m->map.id);
    move_put(request, (uint64_t)wait_us);
    if (m->locks_shards) {
        move_put(request, m->map.first_shard);
        move_put_shards(request, &m->held);
    }
}

/* Asks the own group, which has most coordinators, and if it says yes the other members. */
static Status ask_members(Move *m, MoveOp op, int64_t deadline_us, bool *io_all_agree)
{
    GroupList lists[] = {{1, {session_group(m->session)}}, m->members};
    group_list_remove(&lists[1], session_group(m->session));
    for (size_t i = 0; i < ARRAY_LEN(lists) && *io_all_agree; i++) {
        const int64_t left_us = deadline_us - os_monotonic_us();
        begin_hold_call(m, op, MAX(left_us, LOCK_US));
        TRY(move_call_groups(&m->call, &lists[i], 0));
        for (uint32_t k = 0; k < lists[i].n; k++) {
            uint64_t agrees = false;
            TRY(move_call_numbers(&m->call, 1, &agrees));
            *io_all_agree &= agrees != 0;
        }
    }
    return ST_OK;
}

static void count_hold(Move *m)
{
    Partitioner *p = m->partitioner;
    const int64_t held_us = m->held_since_us != 0 ? os_monotonic_us() - m->held_since_us : 0;
    m->held_since_us = 0;
    mutex_lock(&p->mutex);
    p->counts.held_us += held_us;
    p->counts.longest_hold_us = MAX(held_us, p->counts.longest_hold_us);
    mutex_unlock(&p->mutex);
}

static int64_t longer(const Move *m, int64_t patience_us)
{
    const SettingId id = SETTING_cluster_drain_timeout;
    const int64_t most_us = m->locks_shards
                                ? setting_scaled(id, server_setting(engine_settings(m->session->engine), id).i)
                                : TABLES_PATIENCE_US_MAX;
    return MIN(2 * patience_us, most_us);
}

/* All barriers close before the wait, so that the transactions of all groups end in the same time. */
static Status drain_and_lock(Move *m, int64_t patience_us, bool *io_holds)
{
    m->held_since_us = os_monotonic_us();
    if (m->locks_shards) {
        begin_hold_call(m, OP_DRAIN, 0);
        TRY(move_call_groups(&m->call, &m->members, 0));
    }
    TRY(ask_members(m, OP_DRAIN, m->held_since_us + patience_us, io_holds));
    return ask_members(m, OP_LOCK, 0, io_holds);
}

/*
 * First waits for the transactions that use the shards now, and blocks new ones only if these all end in time. The time
 * that they take is the estimate of how long later transactions will need once the barriers are closed.
 */
static Status try_to_hold(Move *m, bool has_changes, int64_t *io_patience_us, bool *out_holds)
{
    *out_holds = true;
    TRY(has_changes ? catch_up(m) : ST_OK);
    const int64_t begin_us = os_monotonic_us();
    TRY(ask_members(m, OP_OUTWAIT, begin_us + m->watch_us, out_holds));
    if (!*out_holds) {
        m->watch_us = longer(m, m->watch_us);
        return ST_OK;
    }
    const int64_t expected_us = longer(m, os_monotonic_us() - begin_us);
    *io_patience_us = MAX(expected_us, *io_patience_us);
    TRY(has_changes ? catch_up(m) : ST_OK);
    TRY(drain_and_lock(m, *io_patience_us, out_holds));
    TRY(*out_holds && has_changes ? apply_changes(m, os_monotonic_us() + REST_US_MAX, out_holds) : ST_OK);
    if (!*out_holds) {
        begin_hold_call(m, OP_RELEASE, 0);
        TRY(move_call_groups(&m->call, &m->members, 0));
        count_hold(m);
        *io_patience_us = longer(m, *io_patience_us);
    }
    return ST_OK;
}

typedef struct Waiters {
    LockTag tag;
    bool exist;
} Waiters;

static void note_waiter(void *arg, const LockInfo *info)
{
    Waiters *w = arg;
    w->exist |= !info->granted && info->tag.kind == w->tag.kind &&
                memcmp(info->tag.field, w->tag.field, sizeof w->tag.field) == 0;
}

/* A definition that waits for the move may belong to the transaction that the move waits for. No search for deadlocks sees that. */
static Status give_way(Move *m)
{
    Session *s = m->session;
    Waiters definitions = {.tag = catalog_colocation_tag(&s->view, m->map.id)};
    TRY(lock_each(&s->cx, txn_locks(s->engine->txns), note_waiter, &definitions));
    return definitions.exist ? err_set(&s->error, ST_LOCK_NOT_AVAILABLE, "a definition of the tables goes first")
                             : ST_OK;
}

/* Returns with the locks of m->held and of all shards in all members, and with `has_changes` all changes applied. */
static Status hold(Move *m, bool has_changes)
{
    int64_t patience_us = PATIENCE_US_MIN;
    for (unsigned attempt = 1;; attempt++) {
        bool holds = false;
        TRY(try_to_hold(m, has_changes, &patience_us, &holds));
        if (holds) {
            partitioner_set_stalled(m->partitioner, false);
            return ST_OK;
        }
        TRY(attempt >= ATTEMPTS_BEFORE_GIVING_WAY ? give_way(m) : ST_OK);
        partitioner_set_stalled(m->partitioner, true);
        jobs_report(m->partitioner, "waiting for long transactions on the tables of colocation %u to end", m->map.id);
        TRY(partitioner_pause(&m->session->cx, MIN(patience_us, PAUSE_US_MAX)));
    }
}

/* ---- the map ---- */

/*
 * Raises valid_from to the greatest timestamp that any member has published: an older snapshot would miss rows that the
 * batches have committed. The commit that follows raises the timestamps of all members beyond it.
 */
static Status renew_valid_from(Move *m)
{
    (void)move_call_begin(&m->call, OP_PUBLISHED);
    TRY(move_call_groups(&m->call, &m->members, 0));
    for (uint32_t i = 0; i < m->members.n; i++) {
        uint64_t published = 0;
        TRY(move_call_numbers(&m->call, 1, &published));
        m->map.valid_from.v = MAX(published, m->map.valid_from.v);
    }
    return ST_OK;
}

static Status commit(Move *m)
{
    const Status st = session_commit(m->session);
    count_hold(m);
    return st == ST_OK ? session_begin_read_committed(m->session) : st;
}

static Status mark(Move *m)
{
    m->held = m->task->shards;
    TRY(hold(m, false));
    TRY(reach(m, STAGE_MARKING));
    group_list_add(&m->map.with_strays, m->task->from);
    group_list_add(&m->map.with_strays, m->task->to);
    TRY(place_colocation(m->session, &m->members, &m->map));
    if (m->n_tables > 0) {
        move_put(move_call_begin(&m->call, OP_OPEN), m->map.id);
        move_put_shards(&m->call.request, &m->task->shards);
        TRY(move_call_group(&m->call, m->task->from, 0));
    }
    TRY(commit(m));
    return reach(m, STAGE_MARKED);
}

static Status carry(Move *m)
{
    TRY(sweep(m, m->task->to));
    TRY(copy(m));
    TRY(reach(m, STAGE_COPIED));
    TRY(hold(m, true));
    TRY(renew_valid_from(m));
    for (uint32_t i = 0; i < m->map.n_shards; i++) {
        m->owners[i] = shard_set_has(&m->task->shards, i) ? m->task->to : m->owners[i];
    }
    group_list_remove(&m->map.with_strays, m->task->to);
    TRY(place_colocation(m->session, &m->members, &m->map));
    TRY(reach(m, STAGE_SWITCHING));
    return commit(m);
}

static Status tidy(Move *m)
{
    for (uint32_t i = 0; i < m->map.with_strays.n; i++) {
        jobs_report(m->partitioner, "deleting the rows that have left group %u", m->map.with_strays.v[i]);
        TRY(sweep(m, m->map.with_strays.v[i]));
    }
    m->held = (ShardSet){0}; /* A statement with keys finds no strays, with or without the marks. */
    TRY(hold(m, false));
    TRY(renew_valid_from(m));
    m->map.with_strays = (GroupList){0};
    TRY(place_colocation(m->session, &m->members, &m->map));
    TRY(reach(m, STAGE_CLEARING));
    return commit(m);
}

/* ---- the whole ---- */

/* The lock lasts as long as the session, so that no definition comes between the three transactions. */
static Status lock_colocation(Move *m)
{
    Session *s = m->session;
    const LockTag tag = catalog_colocation_tag(&s->view, m->task->map->colocation.id);
    const Status st =
        lock_acquire_session(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, DEFINITION_US);
    if (st == ST_LOCK_NOT_AVAILABLE) {
        err_clear(&s->error);
        return err_set(&s->error, st, "an open transaction has created or altered one of the tables");
    }
    return st;
}

/* *out_is_same false: the colocation has been dropped since the task was chosen, and may have been made anew. */
static Status read_map(Move *m, bool *out_is_same)
{
    Session *s = m->session;
    const CatColocation *planned = &m->task->map->colocation;
    CatColocation *all = NULL;
    Oid *tables = NULL;
    uint32_t n = 0;
    TRY(catalog_colocations(&s->cx, &s->view, &all, &n));
    *out_is_same = false;
    for (const CatColocation *c = all; c < all + n; c++) {
        if (c->id == planned->id && c->first_shard == planned->first_shard && c->n_shards == planned->n_shards &&
            memcmp(c->owners, planned->owners, c->n_shards * sizeof(GroupId)) == 0) {
            m->map = *c;
            m->map.owners = memcpy(m->owners, c->owners, c->n_shards * sizeof(GroupId));
            *out_is_same = true;
        }
    }
    TRY(catalog_colocated_tables(&s->cx, &s->view, planned->id, &tables, &m->n_tables));
    m->tables = m->n_tables > 0 ? arena_copy(&m->partitioner->arena, tables, m->n_tables * sizeof *tables) : NULL;
    TRY(m->tables != NULL || m->n_tables == 0 ? ST_OK : ctx_nomem(&s->cx, m->n_tables * sizeof *tables));
    return catalog_member_groups(&s->cx, &s->view, &m->members);
}

static void count_move(Move *m)
{
    Partitioner *p = m->partitioner;
    char object[sizeof "colocation 4294967295 of database " + CAT_NAME_MAX];
    p->shards_moved += m->task->n_shards;
    p->shards_left -= MIN(p->shards_left, m->task->n_shards);
    mutex_lock(&p->mutex);
    p->counts.shards += m->task->n_shards;
    mutex_unlock(&p->mutex);
    (void)snprintf(object, sizeof object, "colocation %u of database %s", m->map.id, m->session->own->options.database);
    partitioner_record(p, object, "moved %s", m->what);
    jobs_report(p, "moved %s", m->what);
}

static Status run(Move *m)
{
    bool is_same = false;
    TRY(session_begin_read_committed(m->session));
    TRY(lock_colocation(m));
    TRY(read_map(m, &is_same));
    if (is_same && m->task->kind == TASK_MOVE) {
        TRY(mark(m));
        TRY(carry(m));
        count_move(m);
        TRY(reach(m, STAGE_SWITCHED));
        (void)move_call_begin(&m->call, OP_CLOSE);
        TRY(move_call_group(&m->call, m->task->from, 0));
    }
    return is_same && m->map.with_strays.n > 0 ? tidy(m) : ST_OK;
}

Status partitioner_move_shards(Partitioner *p, Session *s, const PartitionTask *task)
{
    Move m = {.partitioner = p,
              .session = s,
              .task = task,
              .locks_shards = feature_is_active(s->engine->catalog, FEATURE_SHARD_LOCKS),
              .watch_us = PATIENCE_US_MIN};
    (void)snprintf(m.what, sizeof m.what, "%u shard%s from group %u to group %u", task->n_shards,
                   task->n_shards == 1 ? "" : "s", task->from, task->to);
    move_call_init(&m.call, s);
    const Status st = run(&m);
    count_hold(&m);
    move_call_done(&m.call);
    return st;
}
