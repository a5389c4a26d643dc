/*
 * cluster/groups/supervisor.c: the thread that starts, stops and deletes the replicas of further groups, and carries out orders.
 */
#include <inttypes.h>

#include "base/try.h"
#include "cluster/groups/groups_int.h"
#include "storage/pool/damage.h"
#include "storage/seal/encryption.h"

enum {
    LOOK_EVERY_US = 100 * 1000, /* while a replica waits for its start */
    IDLE_LOOK_EVERY_US = 1000 * 1000,
    RESTART_US = 1000 * 1000,
    RESTART_US_MAX = 30 * 1000 * 1000,
    CHANGE_TIMEOUT_US = 3 * 1000 * 1000,
    RETRY_US = 500 * 1000,
    HAND_OVER_RETRY_US = 5 * 1000 * 1000, /* each attempt holds transactions back */
    VACATE_US = 10 * 1000 * 1000,         /* after the last ORDER_VACATE */
};

void supervisor_wake(Groups *g)
{
    atomic_fetch_add(&g->supervisor_events, 1);
    os_unpark(&g->supervisor_events, 1);
}

/* ---- seats ---- */

/* The place of the group's seat; for group 0 a free place. NULL = none. */
static Seat **place_of(Groups *g, GroupId group)
{
    for (Seat **at = g->seats; at < g->seats + ARRAY_LEN(g->seats); at++) {
        if ((*at != NULL ? (*at)->group : 0) == group) {
            return at;
        }
    }
    return NULL;
}

static Status add_seat(Groups *g, GroupId group, bool founds, Error *err)
{
    Seat **place = place_of(g, 0);
    if (place == NULL) {
        return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "a node can have at most %d replicas", GROUPS_MAX);
    }
    *place = seat_new(g, group);
    if (*place == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    (*place)->options.founds = founds;
    atomic_fetch_add(&g->engine_count, 1);
    mutex_lock(&g->mutex);
    NodeStatus *own = g->neighbours[0].status;
    own->at[own->count++] = (ReplicaStatus){.group = group, .phase = NODE_WAITING};
    status_sender_activate_locked(g);
    status_sender_hurry_locked(g);
    mutex_unlock(&g->mutex);
    return ST_OK;
}

static void remove_seat(Groups *g, Seat *seat)
{
    mutex_lock(&g->mutex);
    NodeStatus *own = g->neighbours[0].status;
    ReplicaStatus *status = groups_own_status_locked(g, seat->group);
    *status = own->at[--own->count];
    status_sender_hurry_locked(g);
    mutex_unlock(&g->mutex);
    atomic_fetch_sub(&g->engine_count, 1);
    *place_of(g, seat->group) = NULL;
    seat_free(seat);
}

static ReplicaStatus own_status(const Seat *seat)
{
    Groups *g = seat->groups;
    mutex_lock(&g->mutex);
    const ReplicaStatus status = *groups_own_status_locked(g, seat->group);
    mutex_unlock(&g->mutex);
    return status;
}

/* ---- replicas ---- */

static void put_off(Seat *seat, const Error *err, const char *doing)
{
    log_error(seat->options.engine.log, LOG_ERROR, err, doing);
    seat->pause_us = seat->pause_us == 0 ? RESTART_US : 2 * seat->pause_us;
    seat->pause_us = seat->pause_us < RESTART_US_MAX ? seat->pause_us : RESTART_US_MAX;
    seat->start_us = os_monotonic_us() + seat->pause_us;
}

static void start_replica(Seat *seat)
{
    Error err;
    err_clear(&err);
    atomic_store(&seat->has_ended, false);
    Status st = seat->restored_with != 0 ? restored_admit(seat, &err) : ST_OK;
    if (st == ST_WOULD_BLOCK) {
        return;
    }
    st = st == ST_OK ? cluster_node_start(&seat->options, &err, &seat->node) : st;
    if (st != ST_OK) {
        put_off(seat, &err, "starting the replica");
    }
    if (status_is_damage(st)) {
        seat_tell(seat, &(ReplicaStatus){.phase = NODE_ENDED, .flags = NODE_IS_DAMAGED});
    }
}

static Status stop_replica(Seat *seat, bool orderly, Error *err)
{
    const Status st = seat->node != NULL ? cluster_node_stop(seat->node, orderly, err) : ST_OK;
    seat->node = NULL;
    return st;
}

static void delete_replica(Seat *seat, const char *why)
{
    Groups *g = seat->groups;
    Error err;
    (void)!stop_replica(seat, false, NULL); /* Why it may have ended no longer matters. */
    err_clear(&err);
    if (directory_delete(g, seat->group, &err) != ST_OK) {
        put_off(seat, &err, "deleting the replica");
        return;
    }
    log_line(seat->options.engine.log, LOG_NOTICE, "deleted the replica: %s", why);
    remove_seat(g, seat);
}

static void tend_ended(Seat *seat)
{
    Error err;
    err_clear(&err);
    if (cluster_node_is_removed(seat->node)) {
        delete_replica(seat, "it has been removed from the group");
    } else if (stop_replica(seat, false, &err) != ST_OK) {
        put_off(seat, &err, "running the replica");
    }
}

/* ---- at a group's leader ---- */

static Status make_key(void *arg, Ctx *cx, Engine *engine)
{
    const ReplicaStatus *home = arg;
    Store *store = engine_store(engine);
    for (uint32_t key_id = store_encryption(store).keys.key_id; key_id < home->key_id;) {
        TRY(ctx_poll(cx));
        TRY(store_encrypt(cx, store, (SealCipher)home->cipher, &key_id));
    }
    return ST_OK;
}

static void note_outcome(Seat *seat, Status st, const Error *err, const char *doing, int64_t retry_us)
{
    if (st != ST_OK && atomic_load(&seat->groups->supervisor_intr) == 0) {
        const bool is_refused = st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE && retry_us == RETRY_US;
        log_error(seat->options.engine.log, is_refused ? LOG_DEBUG : LOG_WARNING, err, doing);
        seat->quiet_until_us = os_monotonic_us() + retry_us;
    }
}

static void supervisor_context(Groups *g, Error *err, Ctx *out_cx)
{
    err_clear(err);
    ctx_init(out_cx, err, g->budget, NULL);
    out_cx->intr = &g->supervisor_intr;
}

/* G5. Ids of keys only rise, so a group has followed each change in home when it has reached home's id. No clock is needed. */
static void follow_home_key(Seat *seat)
{
    Groups *g = seat->groups;
    mutex_lock(&g->mutex);
    const ReplicaStatus *own = groups_own_status_locked(g, seat->group);
    ReplicaStatus home = *groups_home_key_locked(g);
    const bool is_due = own->leads && own->key_id < home.key_id;
    mutex_unlock(&g->mutex);
    const bool is_known = home.cipher == SEAL_AES_256_GCM || home.cipher == SEAL_CHACHA20_POLY1305;
    if (is_due && is_known && os_monotonic_us() >= seat->quiet_until_us) {
        Error err;
        Ctx cx;
        supervisor_context(g, &err, &cx);
        note_outcome(seat, cluster_node_as_leader(&cx, seat->node, make_key, &home), &err, "making a data key",
                     HAND_OVER_RETRY_US);
    }
}

typedef struct Change {
    Seat *seat;
    const GroupOrder *order;
} Change;

static Status change_members(void *arg, Ctx *cx, Engine *engine)
{
    const Change *c = arg;
    const GroupOrder *order = c->order;
    RaftGroup *group = cluster_node_group(c->seat->node);
    const RaftChangeKind kind = order->kind == ORDER_ADD       ? RAFT_ADD_LEARNER
                                : order->kind == ORDER_PROMOTE ? RAFT_PROMOTE
                                                               : RAFT_REMOVE;
    (void)engine;
    if (raft_state(group).members_index != order->as_of) {
        return ST_OK;
    }
    return raft_change_members(cx, group, kind, order->replica, order->address, CHANGE_TIMEOUT_US);
}

/* Returns whether the last client has left. No other comes before end_vacating (G7). */
static bool vacate(Seat *seat)
{
    seat->vacates_until_us = os_monotonic_us() + VACATE_US;
    atomic_store(&seat->is_vacating, true);
    const uint32_t count = group_server_client_count(seat);
    if (count > 0 && !seat->awaits_clients) {
        log_line(seat->options.engine.log, LOG_NOTICE,
                 "a move waits for the group's sessions to end (%" PRIu32 " now), and new ones go to other groups; "
                 "cluster_keep_sessions = off at home's leader ends them",
                 count);
    }
    seat->awaits_clients = count > 0;
    return count == 0;
}

static void end_vacating(Seat *seat)
{
    const bool leads = atomic_load(&seat->term) != 0;
    if (seat_is_vacating(seat) && (!leads || os_monotonic_us() >= seat->vacates_until_us)) {
        if (leads && seat->awaits_clients) {
            log_line(seat->options.engine.log, LOG_NOTICE, "no move waits for the group's sessions any more");
        }
        seat->awaits_clients = false;
        atomic_store(&seat->is_vacating, false);
    }
}

static void obey_as_leader(Seat *seat, const GroupOrder *order)
{
    Error err;
    Ctx cx;
    supervisor_context(seat->groups, &err, &cx);
    if (seat->node == NULL || cluster_node_phase(seat->node) != NODE_LEADING ||
        (order->kind >= ORDER_HAND_OVER && atomic_load(&seat->term) != order->as_of)) {
        return;
    }
    if ((order->kind == ORDER_VACATE && !vacate(seat)) || os_monotonic_us() < seat->quiet_until_us) {
        return;
    }
    if (order->kind < ORDER_HAND_OVER) {
        Change change = {seat, order};
        note_outcome(seat, cluster_node_as_leader(&cx, seat->node, change_members, &change), &err,
                     "changing the members", RETRY_US);
    } else {
        /* Unless the operator drains or removes this node, the order only serves to spread the leads evenly. */
        const SwitchoverKind kind = seat_shuns_lead(seat) ? SWITCHOVER_PLANNED : SWITCHOVER_OPTIONAL;
        const Status st = cluster_node_switchover(&cx, seat->node, order->replica, kind);
        note_outcome(seat, st, &err, "handing the lead over",
                     st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE ? RETRY_US : HAND_OVER_RETRY_US);
    }
}

/* ---- orders ---- */

static void make_replica(Groups *g, const GroupOrder *order)
{
    Error err;
    err_clear(&err);
    Status st = directory_make(g, order->group, &err);
    st = st == ST_OK ? add_seat(g, order->group, order->kind == ORDER_FOUND, &err) : st;
    if (st != ST_OK) {
        log_error(g->log, LOG_ERROR, &err, "making a replica of a group");
        os_sleep_us(RETRY_US);
    }
}

/* G3, with what the replica knows by now. */
static bool is_still_stray(const Seat *seat, const GroupOrder *order)
{
    const ReplicaStatus own = own_status(seat);
    return own.id == order->replica && own.members_index < order->as_of + (own.is_new || own.id == 0) &&
           (own.id != 0 || own.phase == NODE_ENDED);
}

static void obey(Groups *g, const GroupOrder *order)
{
    Seat *const *place = place_of(g, order->group);
    if (place == NULL) {
        if (order->kind == ORDER_FOUND || order->kind == ORDER_JOIN) {
            make_replica(g, order);
        }
    } else if (order->kind == ORDER_RETIRE) {
        delete_replica(*place, "the group is retired");
    } else if (order->kind == ORDER_DROP && is_still_stray(*place, order)) {
        delete_replica(*place, "it is no member of the group");
    } else if (order->kind >= ORDER_ADD) {
        obey_as_leader(*place, order);
    }
}

static bool next_order(Groups *g, GroupOrder *out_order)
{
    OrderQueue *inbox = &g->inbox;
    mutex_lock(&g->mutex);
    const bool has_order = inbox->count > 0;
    if (has_order) {
        *out_order = inbox->at[0];
        memmove(inbox->at, inbox->at + 1, --inbox->count * sizeof inbox->at[0]);
    }
    mutex_unlock(&g->mutex);
    return has_order;
}

/* ---- the thread ---- */

static void tend(Seat *seat, bool reloads)
{
    Groups *g = seat->groups;
    if (g->log != NULL) {
        atomic_store(&seat->log.min_level, atomic_load(&g->log->min_level));
    }
    if (seat->node == NULL) {
        if (reloads || os_monotonic_us() >= seat->start_us) {
            start_replica(seat);
        }
    } else if (atomic_load(&seat->has_ended)) {
        tend_ended(seat);
    } else if (reloads) {
        cluster_node_reload(seat->node);
    } else {
        follow_home_key(seat);
    }
}

static void stop_all(Groups *g)
{
    const bool orderly = atomic_load(&g->is_orderly);
    for (size_t i = 0; i < ARRAY_LEN(g->seats); i++) {
        if (g->seats[i] != NULL && g->seats[i]->node != NULL) {
            cluster_node_begin_stop(g->seats[i]->node, orderly);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(g->seats); i++) {
        if (g->seats[i] != NULL) {
            (void)!stop_replica(g->seats[i], orderly, NULL); /* The next start meets the same failure, and logs it. */
        }
    }
}

static int64_t pause_us(const Groups *g)
{
    for (size_t i = 0; i < ARRAY_LEN(g->seats); i++) {
        if (g->seats[i] != NULL && g->seats[i]->node == NULL) {
            return LOOK_EVERY_US;
        }
    }
    return atomic_load(&g->engine_count) > 1 ? IDLE_LOOK_EVERY_US : -1;
}

static void run(void *arg)
{
    Groups *g = arg;
    for (uint32_t seen = atomic_load(&g->supervisor_events); !atomic_load(&g->ends_supervisor);
         seen = atomic_load(&g->supervisor_events)) {
        GroupOrder order;
        const bool reloads = atomic_exchange(&g->wants_reload, false);
        const bool has_order = !atomic_load(&g->is_stopping) && next_order(g, &order);
        if (has_order) {
            obey(g, &order);
        }
        for (size_t i = 0; i < ARRAY_LEN(g->seats) && !atomic_load(&g->is_stopping); i++) {
            if (g->seats[i] != NULL) {
                tend(g->seats[i], reloads);
            }
            if (g->seats[i] != NULL && !has_order) { /* Its next order may wait behind a long one. */
                end_vacating(g->seats[i]);
            }
        }
        if (!has_order) {
            os_park(&g->supervisor_events, seen, pause_us(g));
        }
    }
    stop_all(g);
}

Status supervisor_start(Groups *g, Error *err)
{
    GroupList groups;
    TRY(directories_list(g, true, err, &groups));
    for (uint32_t i = 0; i < groups.n; i++) {
        bool founds = false;
        TRY(directory_founds(g, groups.v[i], err, &founds));
        TRY(add_seat(g, groups.v[i], founds, err));
        TRY(founds ? restored_recognize(*place_of(g, groups.v[i]), err) : ST_OK);
    }
    return os_thread_start("groups", run, g, err, &g->supervisor);
}

/* The seats go, but the status stays: a node that stops still has its replicas. */
void supervisor_stop(Groups *g)
{
    if (g->supervisor != NULL) {
        atomic_store(&g->ends_supervisor, true);
        supervisor_wake(g);
        os_thread_join(g->supervisor);
    }
    for (size_t i = 0; i < ARRAY_LEN(g->seats); i++) {
        seat_free(g->seats[i]);
        g->seats[i] = NULL;
    }
}
