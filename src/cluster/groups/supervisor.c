/*
 * cluster/groups/supervisor.c: the thread that starts, stops and deletes the replicas of further groups, and carries out orders.
 */
#include <inttypes.h>

#include "base/minmax.h"
#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "cluster/groups/groups_int.h"
#include "session/engine/defaults.h"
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
    LEAVING_US = 1000 * 1000,             /* a longer wait for sessions is logged */
};

void supervisor_wake(Groups *g)
{
    atomic_fetch_add(&g->supervisor_events, 1);
    os_unpark(&g->supervisor_events, 1);
}

/* ---- replica entries ---- */

/* The place of the group's replica entry; for group 0 a free place. NULL = none. */
static ReplicaEntry **place_of(Groups *g, GroupId group)
{
    for (ReplicaEntry **at = g->entries; at < g->entries + ARRAY_LEN(g->entries); at++) {
        if ((*at != NULL ? (*at)->group : 0) == group) {
            return at;
        }
    }
    return NULL;
}

static Status add_entry(Groups *g, GroupId group, bool founds, Error *err)
{
    ReplicaEntry **place = place_of(g, 0);
    if (place == NULL) {
        return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "a node can have at most %d replicas", GROUPS_MAX);
    }
    *place = replica_entry_new(g, group);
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

static void remove_entry(Groups *g, ReplicaEntry *entry)
{
    mutex_lock(&g->mutex);
    NodeStatus *own = g->neighbours[0].status;
    ReplicaStatus *status = groups_own_status_locked(g, entry->group);
    *status = own->at[--own->count];
    status_sender_hurry_locked(g);
    mutex_unlock(&g->mutex);
    atomic_fetch_sub(&g->engine_count, 1);
    *place_of(g, entry->group) = NULL;
    replica_entry_free(entry);
}

static ReplicaStatus own_status(const ReplicaEntry *entry)
{
    Groups *g = entry->groups;
    mutex_lock(&g->mutex);
    const ReplicaStatus status = *groups_own_status_locked(g, entry->group);
    mutex_unlock(&g->mutex);
    return status;
}

/* ---- replicas ---- */

static void put_off(ReplicaEntry *entry, const Error *err, const char *doing)
{
    log_error(entry->options.engine.log, LOG_ERROR, err, doing);
    entry->pause_us = entry->pause_us == 0 ? RESTART_US : 2 * entry->pause_us;
    entry->pause_us = MIN(entry->pause_us, RESTART_US_MAX);
    entry->start_us = os_monotonic_us() + entry->pause_us;
}

static void start_replica(ReplicaEntry *entry)
{
    Error err;
    err_clear(&err);
    atomic_store(&entry->has_ended, false);
    Status st = entry->restored_with != 0 ? restored_admit(entry, &err) : ST_OK;
    if (st == ST_WOULD_BLOCK) {
        return;
    }
    st = st == ST_OK ? cluster_node_start(&entry->options, &err, &entry->node) : st;
    if (st != ST_OK) {
        put_off(entry, &err, "starting the replica");
    }
    if (status_is_damage(st)) {
        replica_entry_tell(entry, &(ReplicaStatus){.phase = NODE_ENDED, .flags = NODE_IS_DAMAGED});
    }
}

static Status stop_replica(ReplicaEntry *entry, bool orderly, Error *err)
{
    const Status st = entry->node != NULL ? cluster_node_stop(entry->node, orderly, err) : ST_OK;
    entry->node = NULL;
    return st;
}

static void delete_replica(ReplicaEntry *entry, const char *why)
{
    Groups *g = entry->groups;
    Error err;
    (void)!stop_replica(entry, false, NULL); /* Why it may have ended no longer matters. */
    err_clear(&err);
    if (directory_delete(g, entry->group, &err) != ST_OK) {
        put_off(entry, &err, "deleting the replica");
        return;
    }
    log_line(entry->options.engine.log, LOG_NOTICE, "deleted the replica: %s", why);
    remove_entry(g, entry);
}

static void tend_ended(ReplicaEntry *entry)
{
    Error err;
    err_clear(&err);
    if (cluster_node_is_removed(entry->node)) {
        delete_replica(entry, "it has been removed from the group");
    } else if (stop_replica(entry, false, &err) != ST_OK) {
        put_off(entry, &err, "running the replica");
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

static void note_outcome(ReplicaEntry *entry, Status st, const Error *err, const char *doing, int64_t retry_us)
{
    if (st != ST_OK && atomic_load(&entry->groups->supervisor_intr) == 0) {
        const bool is_refused = st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE && retry_us == RETRY_US;
        log_error(entry->options.engine.log, is_refused ? LOG_DEBUG : LOG_WARNING, err, doing);
        entry->quiet_until_us = os_monotonic_us() + retry_us;
    }
}

static void supervisor_context(Groups *g, Error *err, Ctx *out_cx)
{
    err_clear(err);
    ctx_init(out_cx, err, g->budget, NULL);
    out_cx->intr = &g->supervisor_intr;
}

/* G5. Ids of keys only rise, so a group has followed each change in home when it has reached home's id. No clock is needed. */
static void follow_home_key(ReplicaEntry *entry)
{
    Groups *g = entry->groups;
    mutex_lock(&g->mutex);
    const ReplicaStatus *own = groups_own_status_locked(g, entry->group);
    ReplicaStatus home = *groups_home_key_locked(g);
    const bool is_due = own->leads && own->key_id < home.key_id;
    mutex_unlock(&g->mutex);
    const bool is_known = home.cipher == SEAL_AES_256_GCM || home.cipher == SEAL_CHACHA20_POLY1305;
    if (is_due && is_known && os_monotonic_us() >= entry->quiet_until_us) {
        Error err;
        Ctx cx;
        supervisor_context(g, &err, &cx);
        note_outcome(entry, cluster_node_as_leader(&cx, entry->node, make_key, &home), &err, "making a data key",
                     HAND_OVER_RETRY_US);
    }
}

typedef struct Change {
    ReplicaEntry *entry;
    const GroupOrder *order;
} Change;

static Status change_members(void *arg, Ctx *cx, Engine *engine)
{
    const Change *c = arg;
    const GroupOrder *order = c->order;
    RaftGroup *group = cluster_node_group(c->entry->node);
    const RaftChangeKind kind = order->kind == ORDER_ADD       ? RAFT_ADD_LEARNER
                                : order->kind == ORDER_PROMOTE ? RAFT_PROMOTE
                                                               : RAFT_REMOVE;
    (void)engine;
    if (raft_state(group).members_index != order->as_of) {
        return ST_OK;
    }
    return raft_change_members(cx, group, kind, order->replica, order->address, CHANGE_TIMEOUT_US);
}

static Status read_default_wait(void *io_limit_us, Ctx *cx, Engine *engine)
{
    return engine_read_default(cx, engine, SETTING_cluster_session_wait, io_limit_us);
}

/* While the directory's default cannot be read, there is no limit. */
static int64_t session_wait_us(const ReplicaEntry *entry)
{
    ServerSettings *settings = cluster_node_settings(entry->groups->home);
    int64_t limit_us = groups_setting(entry->groups, SETTING_cluster_session_wait);
    Error err;
    Ctx cx;
    if (server_setting_source(settings, SETTING_cluster_session_wait) != SETTING_FROM_DEFAULT) {
        return limit_us;
    }
    supervisor_context(entry->groups, &err, &cx);
    return cluster_node_as_leader(&cx, entry->node, read_default_wait, &limit_us) == ST_OK ? limit_us : -1;
}

/* While no session can move, the limit would end them all. */
static bool has_waited_enough(const ReplicaEntry *entry, int64_t waited_us)
{
    const int64_t limit_us = session_wait_us(entry);
    return limit_us >= 0 && waited_us >= limit_us &&
           replica_entry_active_format(entry) >= feature_format(FEATURE_MOVING_SESSIONS);
}

/* Returns whether the last client has left. No other comes before end_vacating (G7). */
static bool vacate(ReplicaEntry *entry)
{
    const int64_t now_us = os_monotonic_us();
    entry->vacates_until_us = now_us + VACATE_US;
    if (!atomic_exchange(&entry->is_vacating, true)) {
        entry->vacates_since_us = now_us;
    }
    group_server_wake_sessions(entry, has_waited_enough(entry, now_us - entry->vacates_since_us));
    const uint32_t count = group_server_client_count(entry);
    const bool awaits_clients = count > 0 && now_us - entry->vacates_since_us >= LEAVING_US;
    if (awaits_clients && !entry->awaits_clients) {
        log_line(entry->options.engine.log, LOG_NOTICE,
                 "a move waits for the group's sessions to leave (%" PRIu32 " now), and new ones go to other groups; "
                 "those that cannot move end after cluster_session_wait",
                 count);
    }
    entry->awaits_clients = awaits_clients;
    return count == 0;
}

static void end_vacating(ReplicaEntry *entry)
{
    const bool leads = atomic_load(&entry->term) != 0;
    if (replica_entry_is_vacating(entry) && (!leads || os_monotonic_us() >= entry->vacates_until_us)) {
        if (leads && entry->awaits_clients) {
            log_line(entry->options.engine.log, LOG_NOTICE, "no move waits for the group's sessions any more");
        }
        entry->awaits_clients = false;
        atomic_store(&entry->is_vacating, false);
        group_server_wake_sessions(entry, false);
    }
}

static void obey_as_leader(ReplicaEntry *entry, const GroupOrder *order)
{
    Error err;
    Ctx cx;
    supervisor_context(entry->groups, &err, &cx);
    if (entry->node == NULL || cluster_node_phase(entry->node) != NODE_LEADING ||
        (order->kind >= ORDER_HAND_OVER && atomic_load(&entry->term) != order->as_of)) {
        return;
    }
    if ((order->kind == ORDER_VACATE && !vacate(entry)) || os_monotonic_us() < entry->quiet_until_us) {
        return;
    }
    if (order->kind < ORDER_HAND_OVER) {
        Change change = {entry, order};
        note_outcome(entry, cluster_node_as_leader(&cx, entry->node, change_members, &change), &err,
                     "changing the members", RETRY_US);
    } else {
        /* Unless the operator drains or removes this node, the order only serves to spread the leads evenly. */
        const SwitchoverKind kind = replica_entry_shuns_lead(entry) ? SWITCHOVER_PLANNED : SWITCHOVER_OPTIONAL;
        const Status st = cluster_node_switchover(&cx, entry->node, order->replica, kind);
        note_outcome(entry, st, &err, "handing the lead over",
                     st == ST_OBJECT_NOT_IN_PREREQUISITE_STATE ? RETRY_US : HAND_OVER_RETRY_US);
    }
}

/* ---- orders ---- */

static void make_replica(Groups *g, const GroupOrder *order)
{
    Error err;
    err_clear(&err);
    Status st = directory_make(g, order->group, &err);
    st = st == ST_OK ? add_entry(g, order->group, order->kind == ORDER_FOUND, &err) : st;
    if (st != ST_OK) {
        log_error(g->log, LOG_ERROR, &err, "making a replica of a group");
        os_sleep_us(RETRY_US);
    }
}

/* G3, with what the replica knows by now. */
static bool is_still_stray(const ReplicaEntry *entry, const GroupOrder *order)
{
    const ReplicaStatus own = own_status(entry);
    return own.id == order->replica && own.members_index < order->as_of + (own.is_new || own.id == 0) &&
           (own.id != 0 || own.phase == NODE_ENDED);
}

static void obey(Groups *g, const GroupOrder *order)
{
    ReplicaEntry *const *place = place_of(g, order->group);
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

static void tend(ReplicaEntry *entry, bool reloads)
{
    Groups *g = entry->groups;
    if (g->log != NULL) {
        atomic_store(&entry->log.min_level, atomic_load(&g->log->min_level));
    }
    if (entry->node == NULL) {
        if (reloads || os_monotonic_us() >= entry->start_us) {
            start_replica(entry);
        }
    } else if (atomic_load(&entry->has_ended)) {
        tend_ended(entry);
    } else if (reloads) {
        cluster_node_reload(entry->node);
    } else {
        follow_home_key(entry);
    }
}

static void stop_all(Groups *g)
{
    const bool orderly = atomic_load(&g->is_orderly);
    for (size_t i = 0; i < ARRAY_LEN(g->entries); i++) {
        if (g->entries[i] != NULL && g->entries[i]->node != NULL) {
            cluster_node_begin_stop(g->entries[i]->node, orderly);
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(g->entries); i++) {
        if (g->entries[i] != NULL) {
            (void)!stop_replica(g->entries[i], orderly, NULL); /* The next start meets the same failure, and logs it. */
        }
    }
}

static int64_t pause_us(const Groups *g)
{
    for (size_t i = 0; i < ARRAY_LEN(g->entries); i++) {
        if (g->entries[i] != NULL && g->entries[i]->node == NULL) {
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
        for (size_t i = 0; i < ARRAY_LEN(g->entries) && !atomic_load(&g->is_stopping); i++) {
            if (g->entries[i] != NULL) {
                tend(g->entries[i], reloads);
            }
            if (g->entries[i] != NULL && !has_order) { /* Its next order may wait behind a long one. */
                end_vacating(g->entries[i]);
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
        TRY(add_entry(g, groups.v[i], founds, err));
        TRY(founds ? restored_recognize(*place_of(g, groups.v[i]), err) : ST_OK);
    }
    return os_thread_start("groups", run, g, err, &g->supervisor);
}

/* The replica entries go, but the status stays: a node that stops still has its replicas. */
void supervisor_stop(Groups *g)
{
    if (g->supervisor != NULL) {
        atomic_store(&g->ends_supervisor, true);
        supervisor_wake(g);
        os_thread_join(g->supervisor);
    }
    for (size_t i = 0; i < ARRAY_LEN(g->entries); i++) {
        replica_entry_free(g->entries[i]);
        g->entries[i] = NULL;
    }
}
