/*
 * distributed/roster/roster.c: a roster in memory.
 */
#include "distributed/roster/roster.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/minmax.h"
#include "base/testing/planted.h"
#include "base/text/scrub.h"

/* A later release may store kinds and states that this one does not know. */
const char *job_kind_name(JobKind kind)
{
    static const char *const names[] = {[JOB_ADD] = "add",
                                        [JOB_REJOIN] = "rejoin",
                                        [JOB_DRAIN] = "drain",
                                        [JOB_RESUME] = "resume",
                                        [JOB_REMOVE] = "remove",
                                        [JOB_REPLACE] = "replace",
                                        [JOB_SWITCHOVER] = "switchover",
                                        [JOB_REBALANCE] = "rebalance",
                                        [JOB_MOVE] = "move",
                                        [JOB_MOVE_DATABASE] = "move database"};
    return kind >= JOB_ADD && kind <= JOB_MOVE_DATABASE ? names[kind] : "unknown";
}

const char *job_state_name(JobState state)
{
    static const char *const names[] = {
        [JOB_RUNNING] = "running", [JOB_DONE] = "done", [JOB_FAILED] = "failed", [JOB_CANCELLED] = "cancelled"};
    return state >= JOB_RUNNING && state <= JOB_CANCELLED ? names[state] : "unknown";
}

/* ---- nodes ---- */

RosterNode *roster_node(Roster *r, uint32_t id)
{
    for (uint32_t i = 0; i < r->node_count; i++) {
        if (r->nodes[i].id == id) {
            return &r->nodes[i];
        }
    }
    return NULL;
}

RosterNode *roster_insert_node(Roster *r, uint32_t id, const char *address, RosterState state)
{
    ASSERT(id != 0 && roster_node(r, id) == NULL && strlen(address) < SURVEY_ADDRESS_BYTES); /* R3 */
    if (r->node_count == ROSTER_NODES_MAX) {
        return NULL;
    }
    uint32_t at = r->node_count++;
    for (; at > 0 && r->nodes[at - 1].id > id; at--) {
        r->nodes[at] = r->nodes[at - 1];
    }
    r->nodes[at] = (RosterNode){.id = id, .state = state};
    memcpy(r->nodes[at].address, address, strlen(address));
    r->last_node = MAX(id, r->last_node);
    return &r->nodes[at];
}

void roster_delete_node(Roster *r, uint32_t id)
{
    RosterNode *node = roster_node(r, id);
    ASSERT(node != NULL && roster_job_of(r, id) == NULL);
    r->node_count--;
    memmove(node, node + 1, (size_t)(&r->nodes[r->node_count] - node) * sizeof *node);
}

void roster_give_up(Roster *r, RosterNode *node, const ClusterSurvey *survey, int64_t now_us)
{
    const SurveyMember *member = survey_member(survey, node->id);
    if (node->state == ROSTER_SERVING && member != NULL && !member->is_up && !PLANTED("no_vacancy")) {
        r->vacancies++;
        r->vacant_since_us = now_us;
    }
    node->state = ROSTER_LEAVING;
}

uint32_t roster_groups_wanted(uint32_t present, uint32_t up, uint32_t places)
{
    ASSERT(up <= places);
    return present < up ? up : MIN(places, present);
}

/* ---- jobs ---- */

RosterJob *roster_job_of(Roster *r, uint32_t node)
{
    for (uint32_t i = 0; i < r->job_count; i++) {
        if (r->jobs[i].state == JOB_RUNNING && r->jobs[i].node == node && r->jobs[i].kind != JOB_SWITCHOVER) {
            return &r->jobs[i];
        }
    }
    return NULL;
}

static RosterJob *running_job(Roster *r, JobKind kind)
{
    for (uint32_t i = 0; i < r->job_count; i++) {
        if (r->jobs[i].state == JOB_RUNNING && r->jobs[i].kind == kind) {
            return &r->jobs[i];
        }
    }
    return NULL;
}

RosterJob *roster_switchover(Roster *r)
{
    return running_job(r, JOB_SWITCHOVER);
}

RosterJob *roster_rebalancing(Roster *r)
{
    return running_job(r, JOB_REBALANCE);
}

static void forget_old_jobs(Roster *r)
{
    uint32_t ended = 0, kept = 0;
    for (uint32_t i = 0; i < r->job_count; i++) {
        ended += r->jobs[i].state != JOB_RUNNING;
    }
    for (uint32_t i = 0; i < r->job_count; i++) {
        if (r->jobs[i].state != JOB_RUNNING && ended >= ROSTER_ENDED_JOBS_MAX) {
            ended--;
        } else {
            r->jobs[kept++] = r->jobs[i];
        }
    }
    r->job_count = kept;
}

static RosterJob *append_job(Roster *r, JobKind kind, uint32_t node, int64_t now_us)
{
    forget_old_jobs(r);
    ASSERT(r->job_count < ROSTER_JOBS_MAX);
    RosterJob *job = &r->jobs[r->job_count++];
    *job = (RosterJob){.id = ++r->last_job, .kind = kind, .node = node, .state = JOB_RUNNING, .started_us = now_us};
    return job;
}

RosterJob *roster_start_job(Roster *r, JobKind kind, uint32_t node, int64_t now_us)
{
    ASSERT(roster_node(r, node) != NULL);
    roster_end_job(kind == JOB_SWITCHOVER ? roster_switchover(r) : roster_job_of(r, node), JOB_CANCELLED, now_us,
                   "superseded by job %lld", (long long)r->last_job + 1);
    return append_job(r, kind, node, now_us);
}

RosterJob *roster_start_shard_job(Roster *r, JobKind kind, int64_t now_us)
{
    ASSERT(kind == JOB_MOVE || kind == JOB_MOVE_DATABASE || (kind == JOB_REBALANCE && roster_rebalancing(r) == NULL));
    return append_job(r, kind, 0, now_us);
}

uint32_t roster_moves_waiting(const Roster *r)
{
    uint32_t n = 0;
    for (const RosterJob *job = r->jobs; job < r->jobs + r->job_count; job++) {
        n += job->state == JOB_RUNNING && (job->kind == JOB_MOVE || job->kind == JOB_MOVE_DATABASE);
    }
    return n;
}

PRINTF_LIKE(2, 0) static void set_detail(RosterJob *job, const char *fmt, va_list arguments)
{
    (void)vsnprintf(job->detail, sizeof job->detail, fmt, arguments);
    utf8_scrub(job->detail, strlen(job->detail)); /* it may have been cut within a character */
}

void roster_note(RosterJob *job, const char *fmt, ...)
{
    if (job != NULL) {
        va_list arguments;
        va_start(arguments, fmt);
        set_detail(job, fmt, arguments);
        va_end(arguments);
    }
}

void roster_end_job(RosterJob *job, JobState state, int64_t now_us, const char *fmt, ...)
{
    if (job != NULL) {
        ASSERT(job->state == JOB_RUNNING && state != JOB_RUNNING);
        va_list arguments;
        va_start(arguments, fmt);
        set_detail(job, fmt, arguments);
        va_end(arguments);
        job->state = state;
        job->ended_us = now_us;
    }
}

void roster_adopt(Roster *r, const ClusterSurvey *survey)
{
    if (memcmp(r->cluster, survey->cluster, sizeof r->cluster) != 0) {
        memcpy(r->cluster, survey->cluster, sizeof r->cluster);
        r->last_node = r->node_count = r->job_count = r->vacancies = 0;
    }
    for (uint32_t i = 0; i < survey->count; i++) {
        /* A member with a lower id has been removed since the survey was taken. */
        if (survey->at[i].id > r->last_node) {
            (void)roster_insert_node(r, survey->at[i].id, survey->at[i].address, ROSTER_SERVING);
        }
        RosterNode *node = roster_node(r, survey->at[i].id);
        if (node != NULL && survey->at[i].is_up && survey->at[i].serves) {
            memcpy(node->zone, survey->at[i].zone, sizeof node->zone);
        }
    }
}
