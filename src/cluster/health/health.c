/*
 * cluster/health/health.c: see health.h.
 */
#include "cluster/health/health.h"

#include "base/minmax.h"
#include "base/testing/planted.h"
#include "cluster/node/report_format.h"

enum {
    LIMIT_US_MIN = 3 * 1000 * 1000,
    LAG_BYTES_MAX = 64 << 20,
    DOWN_AFTER_TIMEOUTS = 2,
    LEFT_OUT_AFTER_TIMEOUTS = 2, /* by then the others campaign, if they have lost the leader too */
};

static const HealthTraits TRAITS[HEALTH_COUNT] = {
    [HEALTH_OK] = {"ok", .may_lead = true, .acknowledges = true},
    [HEALTH_SLOW_DISK] = {"slow disk", .may_lead = true, .acknowledges = true},
    [HEALTH_REPLAY_LAGS] = {"replay lags", .may_lead = true, .acknowledges = true},
    [HEALTH_RECOVERING] = {"recovering", .acknowledges = true},
    [HEALTH_CATCHING_UP] = {.name = "catching up"},
    [HEALTH_LATE] = {"late", .acknowledges = true},
    [HEALTH_CUT_OFF] = {.name = "cut off"},
    [HEALTH_CANNOT_WRITE] = {"cannot write", .has_fault = true},
    [HEALTH_DAMAGED] = {"damaged", .has_fault = true},
    [HEALTH_DISK_HANGS] = {"disk hangs", .has_fault = true},
    [HEALTH_WAL_HANGS] = {"WAL hangs", .has_fault = true},
    [HEALTH_DOWN] = {.name = "down"},
};

const HealthTraits *health_traits(Health health)
{
    ASSERT(health < HEALTH_COUNT);
    return &TRAITS[health];
}

SurveyHealth health_for_survey(Health health)
{
    const HealthTraits *traits = health_traits(health);
    return (SurveyHealth){traits->name, health == HEALTH_OK, traits->may_lead,
                          traits->acknowledges || PLANTED("all_members_acknowledge")};
}

int64_t health_limit_us(int64_t election_timeout_us)
{
    return MAX(election_timeout_us, LIMIT_US_MIN);
}

/* ---- judging ---- */

static void worsen(Health *io_health, bool applies, Health to)
{
    if (applies && to > *io_health) {
        *io_health = to;
    }
}

Health health_of_report(NodePhase phase, uint32_t flags)
{
    Health h = HEALTH_OK;
    worsen(&h, (flags & NODE_DISK_IS_SLOW) != 0 && !PLANTED("slow_disk_is_healthy"), HEALTH_SLOW_DISK);
    worsen(&h, (flags & NODE_REPLAY_LAGS) != 0, HEALTH_REPLAY_LAGS);
    worsen(&h, phase < NODE_FOLLOWING, HEALTH_RECOVERING);
    worsen(&h, phase < NODE_WAITING, HEALTH_CATCHING_UP);
    worsen(&h, (flags & NODE_IS_CUT_OFF) != 0, HEALTH_CUT_OFF);
    worsen(&h, (flags & NODE_CANNOT_WRITE) != 0, HEALTH_CANNOT_WRITE);
    worsen(&h, (flags & NODE_IS_DAMAGED) != 0, HEALTH_DAMAGED);
    worsen(&h, (flags & NODE_DISK_HANGS) != 0 && !PLANTED("hung_disk_is_healthy"), HEALTH_DISK_HANGS);
    worsen(&h, (flags & NODE_WAL_HANGS) != 0, HEALTH_WAL_HANGS);
    worsen(&h, phase == NODE_ENDED, HEALTH_DOWN);
    return h;
}

Health health_of_replica(NodePhase phase, uint32_t flags, bool is_caught_up)
{
    Health h = health_of_report(phase, flags);
    worsen(&h, !is_caught_up, HEALTH_CATCHING_UP);
    return h;
}

/* While this member's Raft thread is busy, the messages of the others wait unread. */
static bool is_heard(const RaftStatus *status, const RaftPeerStatus *peer, int64_t within_us)
{
    return peer->heard && peer->silent_us - status->busy_us < within_us;
}

static bool has_contact(const RaftStatus *status, const HealthBasis *basis)
{
    uint32_t voters = 0, heard = 0;
    bool hears_leader = false;
    for (const RaftPeerStatus *peer = status->at; peer < status->at + status->count; peer++) {
        const bool is_recent = is_heard(status, peer, basis->election_timeout_us);
        voters += peer->member.voter;
        heard += peer->member.voter && is_recent && peer->condition == RAFT_RUNNING;
        /* The leader's state may come later than its first heartbeat. */
        hears_leader |= peer->member.id == status->state.leader && (is_recent || !peer->heard);
    }
    return status->state.role == RAFT_LEADER ? 2 * heard > voters : hears_leader;
}

/* H1. Lag is judged from positions, which the programs of all formats report. */
static Health fitness_of(const RaftStatus *status, const HealthBasis *basis, const RaftPeerStatus *peer,
                         const NodeReport *report)
{
    const bool replays = report->phase == NODE_FOLLOWING || report->phase == NODE_PROMOTING;
    const bool lags =
        lsn_lt(report->replayed, basis->overdue) || report->replayed.v + LAG_BYTES_MAX < status->state.committed.v;
    Health h = health_of_report(report->phase, report->flags & ~(uint32_t)(NODE_IS_CUT_OFF | NODE_REPLAY_LAGS));
    worsen(&h, replays && lags && !PLANTED("lag_is_healthy"), HEALTH_REPLAY_LAGS);
    worsen(&h, lsn_lt(peer->flushed, basis->overdue), HEALTH_CATCHING_UP);
    worsen(&h, !is_heard(status, peer, basis->election_timeout_us), HEALTH_LATE);
    worsen(&h, peer->condition == RAFT_STALLED, HEALTH_CANNOT_WRITE);
    worsen(&h, peer->condition > RAFT_STALLED, HEALTH_DOWN);
    worsen(&h, !is_heard(status, peer, DOWN_AFTER_TIMEOUTS * basis->election_timeout_us), HEALTH_DOWN);
    return h;
}

static MemberHealth judge_member(const GroupHealth *g, const RaftStatus *status, const RaftPeerStatus *peer)
{
    MemberHealth m = {.id = peer->member.id, .is_voter = peer->member.voter, .follows = peer->role == RAFT_FOLLOWER};
    const bool has_report = node_report_decode(peer->report, peer->report_len, &m.report);
    bool is_cut_off = peer->role == RAFT_CANDIDATE || (has_report && (m.report.flags & NODE_IS_CUT_OFF) != 0);
    if (m.id == g->basis.self) {
        m.report.flags = (m.report.flags & ~(uint32_t)NODE_HEALTH_FLAGS) | g->basis.flags;
        m.report.delays = g->basis.delays;
        is_cut_off = !g->has_contact || g->basis.is_left_out;
    }
    m.health = m.fitness = fitness_of(status, &g->basis, peer, &m.report);
    worsen(&m.health, is_cut_off && !PLANTED("cut_node_is_healthy"), HEALTH_CUT_OFF);
    return m;
}

void health_judge(const RaftStatus *status, const HealthBasis *basis, GroupHealth *out_group)
{
    GroupHealth *g = out_group;
    ASSERT(status->count <= RAFT_MEMBERS_MAX);
    g->basis = *basis;
    g->state = status->state;
    g->has_contact = has_contact(status, basis);
    g->count = status->count;
    for (uint32_t i = 0; i < g->count; i++) {
        g->at[i] = judge_member(g, status, &status->at[i]);
    }
    const MemberHealth *own = health_member(g, basis->self);
    g->own = own != NULL ? *own : (MemberHealth){.id = basis->self, .health = HEALTH_DOWN, .fitness = HEALTH_DOWN};
}

const MemberHealth *health_member(const GroupHealth *g, uint64_t id)
{
    for (const MemberHealth *m = g->at; m < g->at + g->count; m++) {
        if (m->id == id) {
            return m;
        }
    }
    return NULL;
}

/* ---- the lead ---- */

static bool is_stopping(const MemberHealth *m)
{
    return (m->report.flags & NODE_IS_STOPPING) != 0;
}

static bool is_other_voter(const GroupHealth *g, const MemberHealth *m)
{
    return m->is_voter && m->id != g->own.id;
}

/* A leader that keeps the lead with a full disk still commits what frees space. */
bool health_leads(const GroupHealth *g)
{
    return g->state.role == RAFT_LEADER && g->has_contact && g->own.fitness != HEALTH_WAL_HANGS;
}

/* Contact with the leader counts only as long as there is one. */
bool health_may_succeed(const GroupHealth *g, const MemberHealth *m)
{
    return is_other_voter(g, m) && !is_stopping(m) && m->report.phase == NODE_FOLLOWING &&
           TRAITS[g->state.role == RAFT_LEADER ? m->health : m->fitness].may_lead;
}

const MemberHealth *health_best_successor(const GroupHealth *g)
{
    const MemberHealth *best = NULL;
    for (const MemberHealth *m = g->at; m < g->at + g->count; m++) {
        if (health_may_succeed(g, m) &&
            (best == NULL || m->fitness < best->fitness ||
             (m->fitness == best->fitness && lsn_lt(best->report.replayed, m->report.replayed)))) {
            best = m;
        }
    }
    return best;
}

/* H4 */
bool health_should_campaign(const GroupHealth *g)
{
    const MemberHealth *rival = health_best_successor(g);
    return !is_stopping(&g->own) && !TRAITS[g->own.fitness].has_fault && !g->basis.is_left_out &&
           (rival == NULL || rival->fitness >= g->own.fitness);
}

/* H2, H5. A damaged leader hands over when it may leave (N5 of ../node). */
bool health_should_yield(const GroupHealth *g)
{
    const MemberHealth *next = health_best_successor(g);
    const Health own = g->own.fitness;
    if (g->state.role != RAFT_LEADER || next == NULL || own == HEALTH_DAMAGED || own == HEALTH_WAL_HANGS) {
        return false;
    }
    if (own == HEALTH_DISK_HANGS) {
        return disk_worst_delay(next->report.delays) + DISK_DELAY_DISTANCE <= disk_worst_delay(g->own.report.delays);
    }
    return own == HEALTH_CANNOT_WRITE || g->basis.is_left_out || (own != HEALTH_OK && next->health == HEALTH_OK);
}

static bool is_majority_within(const GroupHealth *g, IoClass c, uint8_t delay)
{
    uint32_t voters = 0, within = 0;
    for (const MemberHealth *m = g->at; m < g->at + g->count; m++) {
        voters += m->is_voter;
        within += is_other_voter(g, m) && TRAITS[m->health].acknowledges && m->health != HEALTH_LATE &&
                  m->report.delays.of[c] <= delay;
    }
    return 2 * within > voters;
}

bool health_majority_delays(const GroupHealth *g, DiskDelays *out_delays)
{
    if (!is_majority_within(g, IO_CLASS_WAL, DISK_DELAY_MAX)) {
        return false;
    }
    *out_delays = (DiskDelays){0};
    for (IoClass c = 0; c < IO_CLASSES && !PLANTED("disks_are_not_compared"); c++) {
        while (!is_majority_within(g, c, out_delays->of[c])) {
            out_delays->of[c]++;
        }
    }
    return true;
}

/* ---- clients ---- */

bool health_takes_readers(const GroupHealth *g, const MemberHealth *m)
{
    return m->id != g->state.leader && m->health == HEALTH_OK && m->report.phase == NODE_FOLLOWING && !is_stopping(m);
}

/* Lag does not matter once a statement has its snapshot, but it may hide that the disk is slow. */
bool health_computes(const MemberHealth *m)
{
    return m->health != HEALTH_DOWN && !TRAITS[m->health].has_fault && (m->report.flags & NODE_DISK_IS_SLOW) == 0;
}

bool health_is_left_out(const GroupHealth *g, int64_t leaderless_us)
{
    bool others_follow = false;
    for (const MemberHealth *m = g->at; m < g->at + g->count; m++) {
        others_follow |= is_other_voter(g, m) && m->follows && m->health < HEALTH_LATE;
    }
    return others_follow && !g->has_contact && leaderless_us >= LEFT_OUT_AFTER_TIMEOUTS * g->basis.election_timeout_us;
}

/* H8. Contact is lost one election timeout after the last message. */
bool health_is_isolated(const GroupHealth *g, int64_t leaderless_us)
{
    const int64_t timeout_us = g->basis.election_timeout_us;
    uint32_t voters = 0, silent = 0;
    for (const MemberHealth *m = g->at; m < g->at + g->count; m++) {
        voters += m->is_voter;
        silent += is_other_voter(g, m) && m->health == HEALTH_DOWN;
    }
    return 2 * silent > voters && leaderless_us >= LEFT_OUT_AFTER_TIMEOUTS * timeout_us &&
           leaderless_us + timeout_us >= LIMIT_US_MIN;
}

bool health_has_other_host(const GroupHealth *g)
{
    for (const MemberHealth *m = g->at; m < g->at + g->count; m++) {
        if (m->id != g->own.id && !is_stopping(m) && m->report.phase >= NODE_FOLLOWING &&
            TRAITS[m->fitness].acknowledges) {
            return true;
        }
    }
    return false;
}
