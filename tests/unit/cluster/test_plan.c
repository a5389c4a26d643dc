/*
 * The manager's decisions (cluster/manager/plan.h), on a model of Raft that takes each step at once.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/testing/planted.h"
#include "cluster/manager/plan.h"

#define MINUTE_US INT64_C(60000000)

typedef struct World {
    Roster roster;
    ClusterSurvey survey;
    Situation s;
    Error err;
    char steps[256]; /* "+4 v4 -2": added, made a voter, removed; "l" made a learner; ">" handed the lead */
} World;

static SurveyMember *member(World *w, uint32_t id)
{
    const SurveyMember *m = survey_member(&w->survey, id);
    assert_non_null(m);
    return &w->survey.at[m - w->survey.at];
}

static void set_up(World *w, uint32_t id, bool is_up)
{
    SurveyMember *m = member(w, id);
    m->is_up = m->is_caught_up = m->health.may_lead = is_up;
    m->serves = m->has_report = true;
    m->silent_us = 0;
}

static void add_member(World *w, uint32_t id, const char *address, bool is_voter)
{
    for (uint32_t i = 0; i < w->survey.count; i++) {
        assert_string_not_equal(w->survey.at[i].address, address);
    }
    SurveyMember *m = &w->survey.at[w->survey.count++];
    *m = (SurveyMember){.id = id, .is_voter = is_voter};
    (void)snprintf(m->address, sizeof m->address, "%s", address);
}

/* Node 1 leads. The first `voters` vote, and each node's address is its id. */
static void begin(World *w, uint32_t nodes, uint32_t voters)
{
    memset(w, 0, sizeof *w);
    w->survey =
        (ClusterSurvey){.cluster = {1}, .self = 1, .leader = 1, .voters_wanted = 3, .replace_after_us = 10 * MINUTE_US};
    w->s = (Situation){.roster = &w->roster, .survey = &w->survey, .now_us = MINUTE_US};
    for (uint32_t id = 1; id <= nodes; id++) {
        char address[16];
        (void)snprintf(address, sizeof address, "%u", id);
        add_member(w, id, address, id <= voters);
        set_up(w, id, true);
    }
    roster_adopt(&w->roster, &w->survey);
}

static bool has_majority(const ClusterSurvey *survey)
{
    int balance = 0;
    for (uint32_t i = 0; i < survey->count; i++) {
        balance += !survey->at[i].is_voter ? 0 : survey->at[i].is_up ? 1 : -1;
    }
    return balance > 0;
}

static void take(World *w, const Step *step)
{
    if (step->kind == STEP_ADD) {
        add_member(w, step->node, step->address, false);
        return;
    }
    SurveyMember *m = member(w, step->node);
    assert_int_not_equal(m->id, w->survey.self);
    if (step->kind == STEP_HAND_OVER) {
        assert_true(m->is_voter && m->is_up);
        w->survey.self = w->survey.leader = m->id;
    } else if (step->kind == STEP_REMOVE) {
        w->survey.count--;
        memmove(m, m + 1, (size_t)(&w->survey.at[w->survey.count] - m) * sizeof *m);
    } else {
        m->is_voter = step->kind == STEP_PROMOTE;
    }
    assert_true(has_majority(&w->survey));
}

/* Takes steps until there is none, and returns them. */
static const char *settle(World *w)
{
    size_t len = 0;
    w->steps[0] = '\0';
    for (;;) {
        for (uint32_t i = 0; i < w->survey.count; i++) {
            w->survey.at[i].is_stopping = !plan_is_staying(&w->s, &w->survey.at[i]);
        }
        const Step step = plan_next(&w->s);
        if (step.kind == STEP_NONE) {
            return w->steps;
        }
        assert_true(len < sizeof w->steps - 16);
        len += (size_t)snprintf(w->steps + len, 16, "%s%c%u", len > 0 ? " " : "", " +vl->"[step.kind], step.node);
        take(w, &step);
    }
}

static Status order(World *w, JobKind kind, uint32_t id)
{
    int64_t job = 0;
    err_clear(&w->err);
    return order_job(&w->s, kind, id, &w->err, &job);
}

static RosterDigest digest(uint8_t n)
{
    return (RosterDigest){{n}};
}

static Status admit(World *w, const char *address, uint8_t token, uint8_t key, uint32_t *out_node)
{
    err_clear(&w->err);
    return order_admit(&w->s, address, digest(token), digest(key), &w->err, out_node);
}

static uint32_t join(World *w, const char *address)
{
    const uint8_t token = (uint8_t)(w->roster.last_node + 1);
    uint32_t id = 0;
    assert_int_equal(order_invite(&w->s, address, digest(token), MINUTE_US, &w->err), ST_OK);
    assert_int_equal(admit(w, address, token, 1, &id), ST_OK);
    return id;
}

static const RosterJob *last_job(const World *w)
{
    return &w->roster.jobs[w->roster.job_count - 1];
}

static void a_node_votes_once_it_has_caught_up_and_a_vote_is_free(void **state)
{
    World w;
    (void)state;
    begin(&w, 2, 2);
    assert_int_equal(join(&w, "c"), 3);
    assert_int_equal(join(&w, "d"), 4);
    assert_string_equal(settle(&w), "+3 +4");
    assert_string_equal(last_job(&w)->detail, "copying the data");
    set_up(&w, 4, true);
    member(&w, 4)->is_caught_up = false;
    assert_string_equal(settle(&w), "");
    set_up(&w, 4, true);
    assert_string_equal(settle(&w), "v4");
    set_up(&w, 3, true);
    assert_string_equal(settle(&w), "");
    assert_string_equal(w.roster.jobs[0].detail, "joined as a learner");
    assert_string_equal(w.roster.jobs[1].detail, "joined as a voter");
}

static void a_token_admits_one_key_at_one_address_in_time(void **state)
{
    const Status refused = ST_INVALID_AUTHORIZATION_SPECIFICATION;
    World w;
    uint32_t id = 0;
    (void)state;
    begin(&w, 1, 1);
    assert_int_equal(admit(&w, "1", 0, 0, &id), refused); /* the first node's empty hash is no token */
    assert_int_equal(order_invite(&w.s, "b", digest(1), MINUTE_US, &w.err), ST_OK);
    assert_int_equal(order_invite(&w.s, "b", digest(2), MINUTE_US, &w.err), ST_OK);
    assert_int_equal(admit(&w, "b", 1, 7, &id), refused);
    assert_int_equal(admit(&w, "c", 2, 7, &id), refused);
    assert_int_equal(admit(&w, "b", 2, 7, &id), ST_OK);
    assert_int_equal(order_invite(&w.s, "b", digest(3), MINUTE_US, &w.err), ST_DUPLICATE_OBJECT);
    assert_int_equal(order_invite(&w.s, "c", digest(3), MINUTE_US, &w.err), ST_OK);
    w.s.now_us += MINUTE_US;
    assert_int_equal(admit(&w, "b", 2, 8, &id), refused);
    assert_int_equal(admit(&w, "b", 2, 7, &id), ST_OK);
    assert_int_equal(id, 2);
    assert_int_equal(admit(&w, "c", 3, 9, &id), refused);
    assert_string_equal(settle(&w), "+2");
    assert_int_equal(last_job(&w)->state, JOB_FAILED);
    assert_int_equal(join(&w, "c"), 4);
}

static void a_join_that_never_finishes_is_undone(void **state)
{
    World w;
    (void)state;
    begin(&w, 3, 3);
    assert_int_equal(join(&w, "d"), 4);
    assert_string_equal(settle(&w), "+4");
    member(&w, 4)->silent_us = w.survey.replace_after_us;
    assert_string_equal(settle(&w), "-4");
    assert_int_equal(w.roster.jobs[0].state, JOB_FAILED);
    assert_int_equal(w.roster.node_count, 3);
}

static void a_voter_leaves_after_its_successor_has_come(void **state)
{
    World w;
    (void)state;
    begin(&w, 3, 3);
    assert_int_equal(join(&w, "d"), 4);
    assert_int_equal(order(&w, JOB_REMOVE, 2), ST_OK);
    assert_string_equal(settle(&w), "+4");
    set_up(&w, 4, true);
    assert_string_equal(settle(&w), "v4 -2");
    assert_int_equal(order(&w, JOB_REMOVE, 1), ST_OK);
    assert_string_equal(settle(&w), ">3 -1");
    assert_int_equal(order(&w, JOB_REMOVE, 4), ST_OK);
    assert_int_equal(order(&w, JOB_REMOVE, 3), ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    assert_string_equal(settle(&w), "-4");
    assert_int_equal(last_job(&w)->state, JOB_DONE);
}

static void no_removal_loses_the_majority(void **state)
{
    World w;
    (void)state;
    begin(&w, 3, 3);
    set_up(&w, 3, false);
    assert_int_equal(order(&w, JOB_REMOVE, 2), ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    assert_int_equal(order(&w, JOB_SWITCHOVER, 3), ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    set_up(&w, 3, true);
    assert_int_equal(order(&w, JOB_REMOVE, 2), ST_OK);
    set_up(&w, 3, false);
    assert_string_equal(settle(&w), "");
    assert_string_equal(last_job(&w)->detail, "waiting until the other voters have a majority");
    assert_int_equal(order(&w, JOB_REMOVE, 3), ST_OK);
    assert_string_equal(settle(&w), "-3 -2");
}

static void a_dead_voter_is_replaced_only_by_a_learner(void **state)
{
    World w;
    (void)state;
    begin(&w, 4, 3);
    set_up(&w, 2, false);
    member(&w, 2)->silent_us = w.survey.replace_after_us - 1;
    assert_string_equal(settle(&w), "");
    member(&w, 2)->silent_us++;
    set_up(&w, 4, false);
    assert_string_equal(settle(&w), "");
    set_up(&w, 4, true);
    w.survey.replace_after_us = 0;
    assert_string_equal(settle(&w), "");
    w.survey.replace_after_us = MINUTE_US;
    assert_string_equal(settle(&w), "v4 -2");
    assert_int_equal(last_job(&w)->kind, JOB_REPLACE);
}

static void a_drained_node_gives_up_the_lead_and_then_its_vote(void **state)
{
    World w;
    (void)state;
    begin(&w, 4, 3);
    assert_int_equal(order(&w, JOB_DRAIN, 1), ST_OK);
    assert_string_equal(settle(&w), "v4 >2 l1");
    assert_string_equal(last_job(&w)->detail, "drained");
    assert_int_equal(order(&w, JOB_DRAIN, 3), ST_OK);
    assert_string_equal(settle(&w), "");
    assert_int_equal(last_job(&w)->state, JOB_DONE);
    assert_int_equal(order(&w, JOB_SWITCHOVER, 3), ST_OBJECT_NOT_IN_PREREQUISITE_STATE);
    assert_int_equal(order(&w, JOB_RESUME, 1), ST_OK);
    assert_string_equal(settle(&w), "v1 l3");
}

static void a_damaged_node_returns_under_a_new_id(void **state)
{
    World w;
    uint32_t id = 0;
    (void)state;
    begin(&w, 3, 3);
    assert_int_equal(order_readmit(&w.s, "2", 3, digest(5), &w.err, &id), ST_INVALID_AUTHORIZATION_SPECIFICATION);
    assert_int_equal(order_readmit(&w.s, "3", 3, digest(5), &w.err, &id), ST_OK);
    assert_string_equal(settle(&w), "-3 +4");
    assert_int_equal(order_readmit(&w.s, "3", 3, digest(5), &w.err, &id), ST_OK);
    assert_int_equal(id, 4);
    assert_int_equal(order_readmit(&w.s, "3", 3, digest(6), &w.err, &id), ST_INVALID_AUTHORIZATION_SPECIFICATION);
    assert_int_equal(admit(&w, "3", 0, 5, &id), ST_INVALID_AUTHORIZATION_SPECIFICATION);
    set_up(&w, 4, true);
    assert_string_equal(settle(&w), "v4");
    assert_int_equal(order(&w, JOB_REMOVE, 4), ST_OK); /* Raft has not removed it yet */
    assert_int_equal(order_readmit(&w.s, "3", 4, digest(7), &w.err, &id), ST_INVALID_AUTHORIZATION_SPECIFICATION);
    assert_int_equal(order_readmit(&w.s, "9", 4, digest(7), &w.err, &id), ST_INVALID_AUTHORIZATION_SPECIFICATION);
    assert_int_equal(order_readmit(&w.s, "3", 3, digest(5), &w.err, &id), ST_INVALID_AUTHORIZATION_SPECIFICATION);
}

static void a_drained_node_stays_drained_under_its_new_id(void **state)
{
    World w;
    uint32_t id = 0;
    (void)state;
    begin(&w, 3, 3);
    assert_int_equal(order(&w, JOB_DRAIN, 3), ST_OK);
    assert_string_equal(settle(&w), "");
    assert_int_equal(order_readmit(&w.s, "3", 3, digest(5), &w.err, &id), ST_OK);
    assert_string_equal(settle(&w), "-3 +4");
    set_up(&w, 4, true);
    assert_string_equal(settle(&w), "v4");
    assert_int_equal(roster_node(w.s.roster, 4)->state, ROSTER_DRAINING);
    assert_string_equal(settle(&w), "");
    assert_null(roster_job_of(w.s.roster, 4));
}

static void the_voters_follow_cluster_replicas(void **state)
{
    World w;
    (void)state;
    begin(&w, 5, 3);
    w.survey.voters_wanted = 5;
    assert_string_equal(settle(&w), "v4 v5");
    set_up(&w, 2, false);
    w.survey.voters_wanted = 1;
    assert_string_equal(settle(&w), "l2 l5 l4 l3");
}

/* A letter for each member. */
static void set_zones(World *w, const char *zones)
{
    for (uint32_t i = 0; i < w->survey.count; i++) {
        w->survey.at[i].zone[0] = zones[i];
    }
    roster_adopt(&w->roster, &w->survey);
}

static void the_voters_spread_over_the_zones(void **state)
{
    World w;
    (void)state;
    begin(&w, 7, 3);
    set_zones(&w, "aaabbcc");
    assert_string_equal(settle(&w), "v4 l3 v6 l2");
    assert_int_equal(order(&w, JOB_REMOVE, 6), ST_OK);
    assert_string_equal(settle(&w), "v7 -6");
    w.survey.voters_wanted = 5;
    assert_string_equal(settle(&w), "v2 v5");

    assert_int_equal(setenv("RDB_PLANT", "home_ignores_zones", 1), 0);
    begin(&w, 4, 3);
    set_zones(&w, "aabc");
    assert_string_equal(settle(&w), PLANTED("home_ignores_zones") ? "" : "v4 l2");
    assert_int_equal(unsetenv("RDB_PLANT"), 0);
}

static void only_a_dead_node_leaves_a_vacancy_and_that_expires(void **state)
{
    World w;
    (void)state;
    begin(&w, 6, 3);
    set_up(&w, 5, false);
    assert_int_equal(order(&w, JOB_REMOVE, 5), ST_OK);
    assert_int_equal(order(&w, JOB_REMOVE, 6), ST_OK);
    (void)settle(&w);
    w.s.now_us += w.survey.replace_after_us;
    assert_int_equal(order_invite(&w.s, "x", digest(1), MINUTE_US, &w.err), ST_OK);
    (void)settle(&w);
    assert_int_equal(w.roster.vacancies, 1);
    w.s.now_us += MINUTE_US;
    (void)settle(&w);
    assert_int_equal(w.roster.vacancies, 0);

    assert_int_equal(setenv("RDB_PLANT", "no_vacancy", 1), 0);
    set_up(&w, 4, false);
    assert_int_equal(order(&w, JOB_REMOVE, 4), ST_OK);
    assert_int_equal(w.roster.vacancies, !PLANTED("no_vacancy"));
    assert_int_equal(unsetenv("RDB_PLANT"), 0);
}

static void the_roster_is_bounded_and_belongs_to_one_cluster(void **state)
{
    World w;
    (void)state;
    begin(&w, SURVEY_MEMBERS_MAX, 3);
    assert_int_equal(order_invite(&w.s, "x", digest(1), MINUTE_US, &w.err), ST_PROGRAM_LIMIT_EXCEEDED);
    for (uint32_t i = 0; i < 3 * ROSTER_JOBS_MAX; i++) {
        assert_int_equal(order(&w, JOB_SWITCHOVER, i % 3 + 1), ST_OK);
        assert_int_equal(order(&w, JOB_SWITCHOVER, (i + 1) % 3 + 1), ST_OBJECT_IN_USE);
        (void)settle(&w);
        assert_int_equal(w.survey.leader, i % 3 + 1);
    }
    assert_int_equal(w.roster.job_count, ROSTER_ENDED_JOBS_MAX);
    w.survey.cluster[0]++;
    w.survey.count = 1;
    roster_adopt(&w.roster, &w.survey);
    assert_true(w.roster.node_count == 1 && w.roster.job_count == 0);
}

static uint32_t draw(uint64_t *seed, uint32_t bound)
{
    *seed = *seed * UINT64_C(6364136223846793005) + 1;
    return (uint32_t)(*seed >> 33) % bound;
}

static void disturb(World *w, uint64_t *seed)
{
    static const JobKind kinds[] = {JOB_DRAIN, JOB_RESUME, JOB_RESUME, JOB_REMOVE, JOB_SWITCHOVER};
    SurveyMember *m = &w->survey.at[draw(seed, w->survey.count)];
    const uint32_t what = draw(seed, 10);
    char address[16];
    if (what < ARRAY_LEN(kinds)) {
        (void)order(w, kinds[what], m->id); /* it may be refused */
    } else if (what == 5 && w->roster.node_count < 8) {
        (void)snprintf(address, sizeof address, "%u", w->roster.last_node + 1);
        (void)join(w, address);
    } else if (m->id != w->survey.self) {
        set_up(w, m->id, what > 7);
        m->silent_us = what == 6 ? w->survey.replace_after_us : 0;
        if (!has_majority(&w->survey)) {
            set_up(w, m->id, true);
        }
    }
}

/* `take` checks each step. */
static void all_jobs_end_once_all_nodes_are_up(void **state)
{
    (void)state;
    for (uint64_t run = 0; run < 500; run++) {
        World w;
        uint64_t seed = run;
        begin(&w, 4, 3);
        w.survey.voters_wanted = 1 + draw(&seed, 5);
        for (unsigned i = 0; i < 60; i++) {
            w.survey.at[draw(&seed, w.survey.count)].zone[0] = "\0abc"[draw(&seed, 4) * (run % 2)];
            roster_adopt(&w.roster, &w.survey);
            disturb(&w, &seed);
            (void)(draw(&seed, 2) == 0 ? settle(&w) : NULL);
        }
        (void)join(&w, "last");
        for (unsigned round = 0; round < 2; round++) {
            for (uint32_t i = 0; i < w.survey.count; i++) {
                set_up(&w, w.survey.at[i].id, true);
            }
            (void)settle(&w);
        }
        for (uint32_t i = 0; i < w.roster.job_count; i++) {
            const RosterJob *job = &w.roster.jobs[i];
            if (job->state == JOB_RUNNING) {
                fail_msg("run %d: %s of node %u: %s", (int)run, job_kind_name(job->kind), job->node, job->detail);
            }
        }
        assert_int_equal(w.roster.node_count, w.survey.count);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_votes_once_it_has_caught_up_and_a_vote_is_free),
        cmocka_unit_test(a_token_admits_one_key_at_one_address_in_time),
        cmocka_unit_test(a_join_that_never_finishes_is_undone),
        cmocka_unit_test(a_voter_leaves_after_its_successor_has_come),
        cmocka_unit_test(no_removal_loses_the_majority),
        cmocka_unit_test(a_dead_voter_is_replaced_only_by_a_learner),
        cmocka_unit_test(a_drained_node_gives_up_the_lead_and_then_its_vote),
        cmocka_unit_test(a_damaged_node_returns_under_a_new_id),
        cmocka_unit_test(a_drained_node_stays_drained_under_its_new_id),
        cmocka_unit_test(the_voters_follow_cluster_replicas),
        cmocka_unit_test(the_voters_spread_over_the_zones),
        cmocka_unit_test(only_a_dead_node_leaves_a_vacancy_and_that_expires),
        cmocka_unit_test(the_roster_is_bounded_and_belongs_to_one_cluster),
        cmocka_unit_test(all_jobs_end_once_all_nodes_are_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
