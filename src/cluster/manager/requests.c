/*
 * cluster/manager/requests.c: changing the roster at the leader, for sessions, joining nodes and the manager's own thread.
 */
#include "base/try.h"
#include "cluster/manager/manager_int.h"
#include "session/replica/replica.h"
#include "distributed/move/partitioner.h"
#include "session/worker.h"

enum { LOCK_POLL_US = 10 * 1000, ADMISSION_US_MAX = 10 * 1000 * 1000 };

/* ---- one decision ---- */

Status manager_lock(Ctx *cx, _Atomic uint32_t *is_locked)
{
    while (atomic_exchange(is_locked, 1) != 0) {
        TRY(ctx_poll(cx));
        ctx_wait_begin(cx, WAIT_LOCK_OBJECT);
        os_park(is_locked, 1, LOCK_POLL_US);
        ctx_wait_end(cx);
    }
    return ST_OK;
}

void manager_unlock(_Atomic uint32_t *is_locked)
{
    atomic_store(is_locked, 0);
    os_unpark(is_locked, 1);
}

typedef struct Deciding {
    Manager *m;
    ManagerDecision *decide;
    void *arg;
} Deciding;

static Status decide_on(void *arg, Ctx *cx, Roster *roster)
{
    const Deciding *d = arg;
    ClusterSurvey survey;
    manager_survey(d->m, &survey);
    roster_adopt(roster, &survey);
    const Situation s = {.roster = roster,
                         .survey = &survey,
                         .now_us = os_wall_us(),
                         .has_shards = partitioner_has_shards(atomic_load(&d->m->engine))};
    return d->decide(d->arg, &s, &survey, cx->err);
}

/*
 * The first wait keeps decisions from resting on an order that is not committed yet. It also stops a deposed engine, whose roster is
 * outdated: its durable LSN never reaches what a later leader has committed.
 */
Status manager_decide(Ctx *cx, Manager *m, ManagerDecision *decide, void *arg)
{
    Engine *e = atomic_load(&m->engine);
    Deciding d = {m, decide, arg};
    Lsn gate = LSN_NONE;
    if (e == NULL || engine_is_follower(e)) {
        return err_set(cx->err, ST_READ_ONLY_SQL_TRANSACTION, "this node is not the leader");
    }
    TRY(manager_lock(cx, &m->is_editing));
    Status st = engine_await_log(cx, e, lsn_max(m->gate, raft_state(m->group).committed));
    st = st == ST_OK ? roster_transact(cx, e, decide_on, &d, &gate) : st;
    m->gate = lsn_max(m->gate, gate);
    manager_unlock(&m->is_editing);
    return st == ST_OK ? engine_await_log(cx, e, gate) : st;
}

static Status give_order(Ctx *cx, Manager *m, ManagerDecision *decide, void *arg)
{
    atomic_store(&m->ordered_us, os_monotonic_us());
    const Status st = manager_decide(cx, m, decide, arg);
    atomic_store(&m->ordered_us, os_monotonic_us());
    groups_note_change(m->groups);
    manager_wake(m);
    return st;
}

static RosterDigest stored(PeerDigest digest)
{
    STATIC_ASSERT(sizeof(RosterDigest) == sizeof(PeerDigest), "one hash function");
    RosterDigest copy;
    memcpy(&copy, &digest, sizeof copy);
    return copy;
}

/* ---- from SQL ---- */

static void survey_op(void *arg, ClusterSurvey *out_survey)
{
    manager_survey(arg, out_survey);
}

typedef struct Invitation {
    char address[SURVEY_ADDRESS_BYTES];
    PeerDigest token;
    int64_t lifetime_us;
} Invitation;

static Status decide_invitation(void *arg, const Situation *s, ClusterSurvey *survey, Error *err)
{
    const Invitation *invitation = arg;
    (void)survey;
    return order_invite(s, invitation->address, stored(invitation->token), invitation->lifetime_us, err);
}

static Status invite_op(void *arg, Ctx *cx, Str address, int64_t lifetime_us, StrBuf *token)
{
    Manager *m = arg;
    Invitation invitation = {.lifetime_us = lifetime_us};
    if (address.len >= sizeof invitation.address) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "the address of a node can have at most %zu bytes",
                       sizeof invitation.address - 1);
    }
    memcpy(invitation.address, address.p, address.len);
    TRY(peer_address_check(invitation.address, cx->err));
    TRY(join_token_make(m->peers, cx->err, token, &invitation.token));
    return give_order(cx, m, decide_invitation, &invitation);
}

typedef struct JobOrder {
    JobKind kind;
    uint32_t node;
    int64_t job;
} JobOrder;

static Status decide_job(void *arg, const Situation *s, ClusterSurvey *survey, Error *err)
{
    JobOrder *order = arg;
    (void)survey;
    return order_job(s, order->kind, order->node, err, &order->job);
}

static Status order_op(void *arg, Ctx *cx, JobKind kind, uint32_t node, int64_t *out_job)
{
    Manager *m = arg;
    JobOrder order = {.kind = kind, .node = node};
    mutex_lock(&m->marks_mutex);
    m->orderer = cluster_request_of(cx);
    mutex_unlock(&m->marks_mutex);
    TRY(give_order(cx, m, decide_job, &order));
    *out_job = order.job;
    return ST_OK;
}

const ClusterManagerOps manager_ops = {.survey = survey_op, .invite = invite_op, .order = order_op};

/* ---- from the JoinService ---- */

typedef struct Admission {
    const JoinRequest *request;
    uint32_t node;
} Admission;

static Status decide_admission(void *arg, const Situation *s, ClusterSurvey *survey, Error *err)
{
    Admission *a = arg;
    const JoinRequest *r = a->request;
    const uint32_t old_id = r->replaces <= INT32_MAX ? (uint32_t)r->replaces : UINT32_MAX;
    (void)survey;
    return old_id != 0 ? order_readmit(s, r->address, old_id, stored(r->key), err, &a->node)
                       : order_admit(s, r->address, stored(r->token), stored(r->key), err, &a->node);
}

/* A base copy carries the list of members, which must name the new node. */
static Status await_membership(Ctx *cx, Manager *m, uint32_t node)
{
    const int64_t deadline_us = os_monotonic_us() + ADMISSION_US_MAX;
    RaftPeerStatus status;
    while (!raft_peer_status(m->group, node, &status)) {
        TRY(ctx_poll(cx));
        if (os_monotonic_us() >= deadline_us) {
            return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "node %u has not been made a learner yet", node);
        }
        os_sleep_us(LOCK_POLL_US);
    }
    return ST_OK;
}

/* A refusal is final, so it must not come from a deposed leader, whose roster may lack the token. */
static Status confirm_lead(Ctx *cx, Manager *m)
{
    RaftRead read = {0};
    if (!manager_leads(m)) {
        return err_set(cx->err, ST_CANNOT_CONNECT_NOW, "this node is not the leader");
    }
    TRY(raft_read_index(cx, m->group, ADMISSION_US_MAX, &read));
    return engine_await_log(cx, atomic_load(&m->engine), read.lsn);
}

Status manager_redeem(void *arg, Ctx *cx, const JoinRequest *request, NodeId *out_node)
{
    Admission admission = {.request = request};
    TRY(confirm_lead(cx, arg));
    TRY(give_order(cx, arg, decide_admission, &admission));
    TRY(manager_config_admit(cx, arg, admission.node));
    TRY(await_membership(cx, arg, admission.node));
    *out_node = admission.node;
    return ST_OK;
}
