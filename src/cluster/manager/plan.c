/*
 * cluster/manager/plan.c: the next step from the members as they are to the members that the roster asks for.
 *
 * Steps that add come first: a new learner, then a promotion. Then the lead moves, and only then a member loses its vote or is
 * removed. README.md has the invariants.
 */
#include "cluster/manager/plan.h"

#include "base/testing/planted.h"

/* A switchover that has been held up for so long, by a failover for instance, would come as a surprise. */
#define SWITCHOVER_US_MAX INT64_C(60000000)

static RosterState state_of(const Situation *s, const SurveyMember *member)
{
    const RosterNode *node = roster_node(s->roster, member->id);
    return node != NULL ? node->state : ROSTER_LEAVING;
}

bool plan_is_staying(const Situation *s, const SurveyMember *member)
{
    const RosterState state = state_of(s, member);
    return state == ROSTER_JOINING || state == ROSTER_SERVING;
}

bool plan_is_fit(const Situation *s, const SurveyMember *member)
{
    return plan_is_staying(s, member) && member->is_up && member->serves && !member->cannot_write;
}

static bool is_ready(const Situation *s, const SurveyMember *member)
{
    return plan_is_fit(s, member) && member->health.may_lead && member->is_caught_up && !member->is_stopping;
}

static bool is_given_up(const Situation *s, const SurveyMember *member)
{
    return s->survey->replace_after_us > 0 && !member->is_up && member->silent_us >= s->survey->replace_after_us;
}

/* ---- votes ---- */

static uint32_t staying_voters(const Situation *s)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < s->survey->count; i++) {
        count += s->survey->at[i].is_voter && plan_is_staying(s, &s->survey->at[i]);
    }
    return count;
}

static bool has_free_vote(const Situation *s)
{
    return staying_voters(s) < s->survey->voters_wanted;
}

/* How many other voters that stay are in the member's zone. A node without a zone shares none. */
static uint32_t zone_mates(const Situation *s, const SurveyMember *member)
{
    const RosterNode *node = roster_node(s->roster, member->id);
    uint32_t count = 0;
    for (uint32_t i = 0; node != NULL && node->zone[0] != '\0' && i < s->survey->count; i++) {
        const SurveyMember *m = &s->survey->at[i];
        count += m != member && m->is_voter && plan_is_staying(s, m) &&
                 strcmp(roster_node(s->roster, m->id)->zone, node->zone) == 0;
    }
    return PLANTED("home_ignores_zones") ? 0 : count;
}

static bool is_better(const Situation *s, const SurveyMember *m, const SurveyMember *than)
{
    const uint32_t mates = zone_mates(s, m), other_mates = zone_mates(s, than);
    if (!m->is_voter && mates != other_mates) {
        return mates < other_mates;
    }
    return m->health.is_ok != than->health.is_ok ? m->health.is_ok : lsn_lt(than->replayed, m->replayed);
}

/*
 * The ready voter or learner, other than the leader, that is healthy and has replayed the most; NULL = none. A learner is taken
 * from the zone with the fewest voters.
 */
static const SurveyMember *best_ready(const Situation *s, bool voter)
{
    const SurveyMember *best = NULL;
    for (uint32_t i = 0; i < s->survey->count; i++) {
        const SurveyMember *m = &s->survey->at[i];
        if (m->is_voter == voter && m->id != s->survey->self && is_ready(s, m) &&
            (best == NULL || is_better(s, m, best))) {
            best = m;
        }
    }
    return best;
}

/*
 * Is a vote free, or would the learner's vote spread the voters over the zones (M7)? demote_voter then takes one from the
 * fullest zone. It would take that of a voter that is down instead, so no vote moves until all are up.
 */
static bool deserves_vote(const Situation *s, const SurveyMember *learner)
{
    bool spreads = false, are_all_up = true;
    for (const SurveyMember *m = s->survey->at; m < s->survey->at + s->survey->count; m++) {
        if (m->is_voter && plan_is_staying(s, m)) {
            spreads |= zone_mates(s, learner) < zone_mates(s, m);
            are_all_up &= m->is_up;
        }
    }
    return has_free_vote(s) || (spreads && are_all_up && staying_voters(s) == s->survey->voters_wanted);
}

/*
 * Is a learner about to fill a vacancy among the voters? A learner that is still copying sends no report; the manager
 * waits for it until it is given up as dead.
 */
static bool expects_successor(const Situation *s)
{
    for (uint32_t i = 0; has_free_vote(s) && i < s->survey->count; i++) {
        const SurveyMember *m = &s->survey->at[i];
        if (!m->is_voter && (state_of(s, m) == ROSTER_JOINING || plan_is_fit(s, m))) {
            return true;
        }
    }
    return false;
}

static bool has_majority_without(const Situation *s, uint32_t id)
{
    uint32_t voters = 0, up = 0;
    for (uint32_t i = 0; i < s->survey->count; i++) {
        const SurveyMember *m = &s->survey->at[i];
        voters += m->is_voter && m->id != id;
        up += m->is_voter && m->id != id && m->is_up;
    }
    return 2 * up > voters;
}

/* ---- jobs ---- */

static void follow_join(const Situation *s, RosterNode *node, const SurveyMember *member)
{
    RosterJob *job = roster_job_of(s->roster, node->id);
    if (member == NULL) {
        roster_note(job, "becoming a learner");
    } else if (is_given_up(s, member)) {
        roster_end_job(job, JOB_FAILED, s->now_us, "the node has not answered for cluster_replace_after");
        node->state = ROSTER_LEAVING;
        (void)roster_start_job(s->roster, JOB_REMOVE, node->id, s->now_us);
    } else if (!is_ready(s, member)) {
        roster_note(job, member->has_report && !member->is_copying ? "catching up" : "copying the data");
    } else if (job != NULL && job->kind == JOB_DRAIN && (member->is_voter || !has_free_vote(s))) {
        node->state = ROSTER_DRAINING; /* It was drained under its former id. */
    } else if (member->is_voter || !deserves_vote(s, member)) {
        const bool awaits_shards = s->has_shards && job != NULL && job->kind == JOB_ADD;
        roster_note(job, "waiting for its shards");
        roster_end_job(awaits_shards ? NULL : job, JOB_DONE, s->now_us,
                       member->is_voter ? "joined as a voter" : "joined as a learner");
        node->state = ROSTER_SERVING;
    }
}

static void follow_drain(const Situation *s, RosterJob *job, const SurveyMember *member)
{
    if (member->id == s->survey->self) {
        roster_note(job, best_ready(s, true) != NULL ? "handing over the lead" : "waiting for a voter that can lead");
    } else if (member->is_voter && (expects_successor(s) || !has_free_vote(s))) {
        roster_note(job, "passing its vote on");
    } else if (member->is_up && !member->is_stopping) {
        roster_note(job, "waiting for the node to turn clients away");
    } else if (node_hold(s->holds, member->id) != NULL) {
        roster_note(job, "%s", node_hold(s->holds, member->id)->why);
    } else {
        roster_end_job(job, JOB_DONE, s->now_us,
                       member->is_voter ? "drained; it keeps its vote, as no learner can take it" : "drained");
    }
}

static void follow_resume(const Situation *s, RosterJob *job, const SurveyMember *member)
{
    const bool awaits_vote = !member->is_voter && deserves_vote(s, member) && plan_is_fit(s, member);
    if (!member->is_up || (!member->is_stopping && !awaits_vote)) {
        roster_end_job(job, JOB_DONE, s->now_us, "back in service");
    }
}

/* False: the node is gone, and its row is to be deleted. */
static bool follow_node(const Situation *s, RosterNode *node)
{
    const SurveyMember *member = survey_member(s->survey, node->id);
    RosterJob *job = roster_job_of(s->roster, node->id);
    if (node->state == ROSTER_INVITED) {
        const bool has_expired = s->now_us >= node->token_expires_us;
        roster_end_job(has_expired ? job : NULL, JOB_FAILED, s->now_us, "the join token has expired");
        return !has_expired;
    }
    if (node->state == ROSTER_JOINING) {
        follow_join(s, node, member);
    } else if (member == NULL && node_hold(s->holds, node->id) != NULL) {
        roster_note(job, "%s", node_hold(s->holds, node->id)->why);
    } else if (member == NULL) {
        roster_end_job(job, node->state == ROSTER_LEAVING ? JOB_DONE : JOB_CANCELLED, s->now_us, "%s is removed",
                       node->address);
        return false;
    } else if (job != NULL && job->kind == JOB_DRAIN) {
        follow_drain(s, job, member);
    } else if (job != NULL && job->kind == JOB_RESUME) {
        follow_resume(s, job, member);
    }
    return true;
}

static void follow_switchover(const Situation *s)
{
    RosterJob *job = roster_switchover(s->roster);
    const SurveyMember *target = job != NULL ? survey_member(s->survey, job->node) : NULL;
    if (job == NULL) {
        return;
    }
    if (job->node == s->survey->self) {
        roster_end_job(job, JOB_DONE, s->now_us, "the node leads");
    } else if (target == NULL || !target->is_voter || !target->is_up || !plan_is_staying(s, target)) {
        roster_end_job(job, JOB_FAILED, s->now_us, "the node can no longer lead");
    } else if (s->now_us - job->started_us > SWITCHOVER_US_MAX) {
        roster_end_job(job, JOB_FAILED, s->now_us, "the node has not taken over in time");
    }
}

/*
 * A dead voter is removed only if a learner is ready to replace it, and no other vacancy among the voters needs that
 * learner.
 */
static void replace_dead_voter(const Situation *s)
{
    for (uint32_t i = 0; i < s->survey->count && !has_free_vote(s) && best_ready(s, false) != NULL; i++) {
        const SurveyMember *m = &s->survey->at[i];
        if (m->is_voter && state_of(s, m) == ROSTER_SERVING && is_given_up(s, m)) {
            roster_give_up(s->roster, roster_node(s->roster, m->id), s->survey, s->now_us);
            (void)roster_start_job(s->roster, JOB_REPLACE, m->id, s->now_us);
        }
    }
}

/* The groups of dead nodes wait for cluster_replace_after, and beyond it while a node is on its way. */
static void expire_vacancies(const Situation *s)
{
    Roster *r = s->roster;
    bool waits = s->survey->replace_after_us == 0 || s->now_us - r->vacant_since_us < s->survey->replace_after_us;
    for (uint32_t i = 0; i < r->node_count; i++) {
        waits |= r->nodes[i].state == ROSTER_INVITED || r->nodes[i].state == ROSTER_JOINING;
    }
    r->vacancies = waits ? r->vacancies : 0;
}

/* ---- steps ---- */

static Step step_for(StepKind kind, const SurveyMember *member)
{
    return member != NULL ? (Step){.kind = kind, .node = member->id} : (Step){.kind = STEP_NONE};
}

static bool is_address_taken(const Situation *s, const char *address)
{
    bool is_taken = false;
    for (uint32_t i = 0; i < s->survey->count; i++) {
        is_taken |= strcmp(s->survey->at[i].address, address) == 0;
    }
    return is_taken;
}

/* A node that returns at its old address waits until its old id has been removed. */
static Step add_learner(const Situation *s)
{
    for (uint32_t i = 0; s->survey->count < SURVEY_MEMBERS_MAX && i < s->roster->node_count; i++) {
        const RosterNode *node = &s->roster->nodes[i];
        if (node->state == ROSTER_JOINING && !is_address_taken(s, node->address)) {
            Step step = {.kind = STEP_ADD, .node = node->id};
            memcpy(step.address, node->address, sizeof step.address);
            return step;
        }
    }
    return (Step){.kind = STEP_NONE};
}

static Step promote_learner(const Situation *s)
{
    const SurveyMember *learner = best_ready(s, false);
    return step_for(STEP_PROMOTE, learner != NULL && deserves_vote(s, learner) ? learner : NULL);
}

static Step switch_over(const Situation *s)
{
    const RosterJob *job = roster_switchover(s->roster);
    return job != NULL && is_ready(s, survey_member(s->survey, job->node))
               ? (Step){.kind = STEP_HAND_OVER, .node = job->node, .switchover = job->id}
               : (Step){.kind = STEP_NONE};
}

static Step give_up_lead(const Situation *s)
{
    const SurveyMember *self = survey_member(s->survey, s->survey->self);
    return step_for(STEP_HAND_OVER, self != NULL && !plan_is_staying(s, self) ? best_ready(s, true) : NULL);
}

/* Why a member that is to be removed must stay in the Raft group for now; NULL = it may be removed. */
static const char *obstacle_to_removal(const Situation *s, const SurveyMember *m)
{
    if (m->id == s->survey->self) {
        return best_ready(s, true) != NULL ? "handing over the lead" : "waiting for a voter that can lead";
    }
    const NodeHold *hold = node_hold(s->holds, m->id);
    if (hold != NULL && hold->needs_node) {
        return hold->why;
    }
    if (m->is_voter && m->is_up && expects_successor(s)) {
        return "waiting for a learner to take its vote";
    }
    return m->is_voter && !has_majority_without(s, m->id) ? "waiting until the other voters have a majority" : NULL;
}

static Step remove_member(const Situation *s)
{
    const SurveyMember *chosen = NULL;
    for (uint32_t i = 0; i < s->survey->count; i++) {
        const SurveyMember *m = &s->survey->at[i];
        const RosterNode *node = roster_node(s->roster, m->id);
        if (node == NULL || node->state != ROSTER_LEAVING) {
            continue;
        }
        const char *obstacle = obstacle_to_removal(s, m);
        if (obstacle != NULL) {
            roster_note(roster_job_of(s->roster, m->id), "%s", obstacle);
        } else if (chosen == NULL || !m->is_up) {
            chosen = m;
        }
    }
    return step_for(STEP_REMOVE, chosen);
}

/* Drained voters go first, then those that are down, then those of the fullest zone, then the youngest. */
static Step demote_voter(const Situation *s)
{
    const bool has_surplus = staying_voters(s) > s->survey->voters_wanted;
    const SurveyMember *chosen = NULL;
    int chosen_rank = 0;
    for (uint32_t i = 0; i < s->survey->count && !has_free_vote(s); i++) {
        const SurveyMember *m = &s->survey->at[i];
        const bool is_drained = state_of(s, m) == ROSTER_DRAINING;
        const int rank = (2 * is_drained + !m->is_up) * SURVEY_MEMBERS_MAX + (int)zone_mates(s, m);
        if (m->is_voter && m->id != s->survey->self && (is_drained || (has_surplus && plan_is_staying(s, m))) &&
            has_majority_without(s, m->id) && rank >= chosen_rank) {
            chosen = m;
            chosen_rank = rank;
        }
    }
    return step_for(STEP_DEMOTE, chosen);
}

Step plan_next(const Situation *s)
{
    static Step (*const rules[])(const Situation *s) = {add_learner,   promote_learner, switch_over,
                                                        remove_member, give_up_lead,    demote_voter};
    for (uint32_t i = s->roster->node_count; i-- > 0;) {
        if (!follow_node(s, &s->roster->nodes[i])) {
            roster_delete_node(s->roster, s->roster->nodes[i].id);
        }
    }
    follow_switchover(s);
    replace_dead_voter(s);
    expire_vacancies(s);
    Step step = {.kind = STEP_NONE};
    for (size_t i = 0; step.kind == STEP_NONE && i < ARRAY_LEN(rules); i++) {
        step = rules[i](s);
    }
    ASSERT(step.kind != STEP_REMOVE || roster_node(s->roster, step.node)->state == ROSTER_LEAVING); /* M2 */
    ASSERT(step.kind != STEP_DEMOTE || has_majority_without(s, step.node));                         /* M4 */
    return step;
}
