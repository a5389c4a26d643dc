/*
 * cluster/manager/orders.c: what an operator or a joining node asks for, checked and written into the roster.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "cluster/manager/plan.h"

/* It need not take constant time: its timing reveals at most a part of a hash, which does not lead to the secret. */
static bool digests_equal(RosterDigest a, RosterDigest b)
{
    return memcmp(a.bytes, b.bytes, sizeof a.bytes) == 0;
}

/* ---- new nodes ---- */

static Status too_many_nodes(Error *err)
{
    return err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "a cluster can have at most %d nodes", SURVEY_MEMBERS_MAX);
}

static RosterNode *node_at(Roster *r, const char *address)
{
    for (uint32_t i = 0; i < r->node_count; i++) {
        if (r->nodes[i].state != ROSTER_LEAVING && strcmp(r->nodes[i].address, address) == 0) {
            return &r->nodes[i];
        }
    }
    return NULL;
}

static uint32_t count_not_leaving(const Roster *r)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < r->node_count; i++) {
        count += r->nodes[i].state != ROSTER_LEAVING;
    }
    return count;
}

Status order_invite(const Situation *s, const char *address, RosterDigest token, int64_t lifetime_us, Error *err)
{
    Roster *r = s->roster;
    RosterNode *node = node_at(r, address);
    if (node != NULL && node->state != ROSTER_INVITED) {
        (void)err_set(err, ST_DUPLICATE_OBJECT, "node %u already has the address %s", node->id, address);
        err_hint(err, "To start that node again with an empty directory, call rustdb_remove_node(%u) first.", node->id);
        return ST_DUPLICATE_OBJECT;
    }
    if (node == NULL) {
        const bool has_room = count_not_leaving(r) < SURVEY_MEMBERS_MAX && r->last_node < INT32_MAX;
        node = has_room ? roster_insert_node(r, r->last_node + 1, address, ROSTER_INVITED) : NULL;
        if (node == NULL) {
            return too_many_nodes(err);
        }
        roster_note(roster_start_job(r, JOB_ADD, node->id, s->now_us), "waiting for the node to use its token");
    }
    node->has_token = true;
    node->token = token;
    node->token_expires_us = s->now_us + lifetime_us;
    return ST_OK;
}

static Status refuse(Error *err, const char *why)
{
    (void)err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "%s", why);
    err_hint(err, "Get a new token from rustdb_add_node, and start the node with it and an empty directory.");
    return ST_INVALID_AUTHORIZATION_SPECIFICATION;
}

Status order_admit(const Situation *s, const char *address, RosterDigest token, RosterDigest key, Error *err,
                   uint32_t *out_node)
{
    RosterNode *node = NULL;
    for (uint32_t i = 0; i < s->roster->node_count; i++) {
        RosterNode *other = &s->roster->nodes[i];
        node = other->has_token && other->replaces == 0 && digests_equal(other->token, token) ? other : node;
    }
    if (node == NULL || node->state == ROSTER_LEAVING) {
        return refuse(err, "the join token is unknown, has expired, or has been withdrawn");
    }
    if (node->is_admitted && !digests_equal(node->key, key)) {
        return refuse(err, "the join token has been used already");
    }
    if (strcmp(node->address, address) != 0) {
        return err_set(err, ST_INVALID_AUTHORIZATION_SPECIFICATION, "the join token is for the address %s, not for %s",
                       node->address, address);
    }
    if (!node->is_admitted) {
        if (s->now_us >= node->token_expires_us) {
            return refuse(err, "the join token has expired");
        }
        node->is_admitted = true;
        node->key = key;
        node->state = ROSTER_JOINING;
    }
    *out_node = node->id;
    return ST_OK;
}

Status order_readmit(const Situation *s, const char *address, uint32_t old_id, RosterDigest key, Error *err,
                     uint32_t *out_node)
{
    Roster *r = s->roster;
    const RosterNode *present = node_at(r, address);
    if (present != NULL && present->replaces == old_id && digests_equal(present->key, key)) {
        *out_node = present->id;
        return ST_OK;
    }
    if (present == NULL || present->id != old_id || present->state == ROSTER_INVITED) {
        return refuse(err, "the node has been removed from the cluster, or has another address there");
    }
    const RosterJob *former_job = roster_job_of(r, old_id);
    const bool is_drained = present->state == ROSTER_DRAINING || (former_job != NULL && former_job->kind == JOB_DRAIN);
    RosterNode *node =
        r->last_node < INT32_MAX ? roster_insert_node(r, r->last_node + 1, address, ROSTER_JOINING) : NULL;
    if (node == NULL) {
        return too_many_nodes(err);
    }
    node->replaces = old_id;
    memcpy(node->zone, roster_node(r, old_id)->zone, sizeof node->zone);
    node->has_token = node->is_admitted = true;
    node->token_expires_us = s->now_us;
    node->key = key;
    roster_node(r, old_id)->state = ROSTER_LEAVING;
    roster_note(roster_start_job(r, JOB_REMOVE, old_id, s->now_us), "the node has lost its data");
    (void)roster_start_job(r, is_drained ? JOB_DRAIN : JOB_REJOIN, node->id, s->now_us);
    *out_node = node->id;
    return ST_OK;
}

/* ---- drain, remove, switchover ---- */

static Status cannot(Error *err, const char *verb, uint32_t id, const char *why)
{
    return err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot %s node %u: %s", verb, id, why);
}

static Status must_have_heir(const Situation *s, const char *verb, uint32_t id, Error *err)
{
    bool has_heir = id != s->survey->leader;
    for (uint32_t i = 0; i < s->survey->count; i++) {
        has_heir |= s->survey->at[i].id != id && plan_is_fit(s, &s->survey->at[i]);
    }
    return has_heir ? ST_OK : cannot(err, verb, id, "it is the leader, and no other node could take over");
}

/* Counts as the plan will: all removals that have been ordered are made, and fit learners take the votes that are free. */
static Status must_keep_majority(const Situation *s, uint32_t id, Error *err)
{
    uint32_t voters = 0, up = 0, staying = 0, spares = 0;
    for (uint32_t i = 0; i < s->survey->count; i++) {
        const SurveyMember *m = &s->survey->at[i];
        const RosterNode *node = roster_node(s->roster, m->id);
        if (m->id != id && (node == NULL || node->state != ROSTER_LEAVING)) {
            voters += m->is_voter;
            up += m->is_voter && m->is_up;
            staying += m->is_voter && plan_is_staying(s, m);
            spares += !m->is_voter && plan_is_fit(s, m);
        }
    }
    const uint32_t free_votes = s->survey->voters_wanted > staying ? s->survey->voters_wanted - staying : 0;
    const uint32_t promoted = MIN(spares, free_votes);
    if (2 * (up + promoted) > voters + promoted) {
        return ST_OK;
    }
    (void)cannot(err, "remove", id, "the cluster would lose its majority");
    err_detail(err, "Of the %u voters that would remain, %u would be up.", voters + promoted, up + promoted);
    err_hint(err, "First start or remove the nodes that are down, or add a node.");
    return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

static Status order_removal(const Situation *s, RosterNode *node, Error *err)
{
    const SurveyMember *member = survey_member(s->survey, node->id);
    TRY(must_have_heir(s, "remove", node->id, err));
    TRY(member != NULL && member->is_voter ? must_keep_majority(s, node->id, err) : ST_OK);
    roster_give_up(s->roster, node, s->survey, s->now_us);
    return ST_OK;
}

static Status order_drain(const Situation *s, RosterNode *node, bool drains, Error *err)
{
    const char *verb = drains ? "drain" : "resume";
    if (node->state != ROSTER_SERVING && node->state != ROSTER_DRAINING) {
        return cannot(err, verb, node->id,
                      node->state == ROSTER_LEAVING ? "it is being removed" : "it is still joining");
    }
    TRY(drains ? must_have_heir(s, verb, node->id, err) : ST_OK);
    node->state = drains ? ROSTER_DRAINING : ROSTER_SERVING;
    return ST_OK;
}

static Status check_switchover(const Situation *s, const RosterNode *node, Error *err)
{
    const SurveyMember *member = survey_member(s->survey, node->id);
    const RosterJob *other = roster_switchover(s->roster);
    const char *verb = "switch over to";
    if (other != NULL) {
        return err_set(err, ST_OBJECT_IN_USE, "a switchover to node %u is under way", other->node);
    }
    if (member == NULL || !member->is_voter) {
        return cannot(err, verb, node->id, "it is not a voter");
    }
    if (!plan_is_staying(s, member)) {
        return cannot(err, verb, node->id, "it is drained or being removed");
    }
    return member->is_up ? ST_OK : cannot(err, verb, node->id, "it is down");
}

Status order_job(const Situation *s, JobKind kind, uint32_t id, Error *err, int64_t *out_job)
{
    RosterNode *node = roster_node(s->roster, id);
    if (node == NULL) {
        return err_set(err, ST_UNDEFINED_OBJECT, "node %d does not exist", (int32_t)id);
    }
    const RosterJob *running = kind == JOB_SWITCHOVER ? roster_switchover(s->roster) : roster_job_of(s->roster, id);
    if (running != NULL && running->kind == kind && running->node == id) {
        *out_job = running->id;
        return ST_OK;
    }
    if (kind == JOB_SWITCHOVER) {
        TRY(check_switchover(s, node, err));
    } else if (kind == JOB_REMOVE) {
        TRY(order_removal(s, node, err));
    } else {
        ASSERT(kind == JOB_DRAIN || kind == JOB_RESUME);
        TRY(order_drain(s, node, kind == JOB_DRAIN, err));
    }
    *out_job = roster_start_job(s->roster, kind, id, s->now_us)->id;
    return ST_OK;
}
