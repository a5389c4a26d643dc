/*
 * distributed/roster/metrics.c: the metrics of a cluster, as this node sees it. They need no majority.
 */
#include <stdio.h>

#include "base/observe/metrics_text.h"
#include "base/try.h"
#include "distributed/roster/cluster_sql.h"
#include "session/cluster/group_ops.h"
#include "distributed/roster/roster.h"
#include "session/replica/replica.h"

static void write_leadership(Engine *e, const ClusterSurvey *s, StrBuf *out)
{
    metrics_write_gauge(out, "rustdb_cluster_node_id", "The id of this node.", s->self);
    metrics_write_gauge(out, "rustdb_cluster_is_leader", "1 if this node takes writes.",
                        s->leads && !engine_is_follower(e));
    metrics_write_gauge(out, "rustdb_cluster_has_leader", "1 if this node knows a leader.", s->leader != 0);
    metrics_write_gauge(out, "rustdb_cluster_term", "Raft's term.", (double)s->term);
    metrics_write_counter(out, "rustdb_cluster_elections_total", "Leaders that this node has seen come.",
                          (double)s->elections);
}

static void write_majority(const ClusterSurvey *s, StrBuf *out)
{
    int voters = 0, acknowledging = 0, up = 0;
    for (uint32_t i = 0; i < s->count; i++) {
        voters += s->at[i].is_voter;
        acknowledging += s->at[i].is_voter && s->at[i].health.acknowledges;
        up += s->at[i].is_up;
    }
    const int majority = voters / 2 + 1;
    metrics_write_family(out, METRIC_GAUGE, "rustdb_cluster_members", "Voters and learners, by whether they answer.");
    metrics_write_sample(out, "rustdb_cluster_members", "state", "up", up);
    metrics_write_sample(out, "rustdb_cluster_members", "state", "down", (int)s->count - up);
    metrics_write_gauge(out, "rustdb_cluster_voters", "Members that vote.", voters);
    metrics_write_gauge(out, "rustdb_cluster_voters_wanted", "The setting cluster_replicas.", s->voters_wanted);
    metrics_write_gauge(out, "rustdb_cluster_failure_tolerance",
                        "How many more voters may fail; negative if there is no majority.", acknowledging - majority);
}

static void write_lag(const ClusterSurvey *s, StrBuf *out)
{
    enum { UP, HEALTHY, BYTES, SECONDS, FAMILIES };
    static const char *const families[FAMILIES][2] = {
        [UP] = {"rustdb_cluster_member_up", "1 if the member answers."},
        [HEALTHY] = {"rustdb_cluster_member_healthy", "1 if rustdb_health shows the member as ok."},
        [BYTES] = {"rustdb_cluster_replay_lag_bytes", "Committed log that the member has not replayed."},
        [SECONDS] = {"rustdb_cluster_replay_lag_seconds",
                     "Age of the oldest commit that the member has not replayed."}};
    for (unsigned family = 0; family < FAMILIES; family++) {
        metrics_write_family(out, METRIC_GAUGE, families[family][0], families[family][1]);
        for (uint32_t i = 0; i < s->count; i++) {
            const SurveyMember *m = &s->at[i];
            const double values[FAMILIES] = {[UP] = m->is_up,
                                             [HEALTHY] = m->health.is_ok,
                                             [BYTES] = (double)(lsn_max(s->committed, m->replayed).v - m->replayed.v),
                                             [SECONDS] = (double)m->replay_lag_us / 1e6};
            char id[sizeof "4294967295"];
            (void)snprintf(id, sizeof id, "%u", m->id);
            if (family == UP || family == HEALTHY || (m->is_up && m->serves)) {
                metrics_write_sample(out, families[family][0], "node", id, values[family]);
            }
        }
    }
}

static void write_traffic(const ClusterSurvey *s, StrBuf *out)
{
    metrics_write_counter(out, "rustdb_cluster_entries_total", "Entries appended to this node's log.",
                          (double)s->entries);
    metrics_write_counter(out, "rustdb_cluster_read_rounds_total", "Rounds in which a majority has confirmed reads.",
                          (double)s->read_rounds);
    metrics_write_counter(out, "rustdb_cluster_sent_bytes_total", "Bytes sent to other nodes.", (double)s->sent_bytes);
    metrics_write_counter(out, "rustdb_cluster_received_bytes_total", "Bytes received from other nodes.",
                          (double)s->received_bytes);
    metrics_write_counter(out, "rustdb_cluster_refused_connections_total", "Connections refused at the port for peers.",
                          (double)s->refused_connections);
}

typedef struct JobCounts {
    const ClusterSurvey *survey;
    unsigned running;
    int64_t oldest_start_us, last_failure_us;
} JobCounts;

static Status count_jobs(void *arg, Ctx *cx, Roster *r)
{
    JobCounts *counts = arg;
    const bool is_ours = memcmp(r->cluster, counts->survey->cluster, sizeof r->cluster) == 0;
    (void)cx;
    for (uint32_t i = 0; is_ours && i < r->job_count; i++) {
        const RosterJob *job = &r->jobs[i];
        counts->running += job->state == JOB_RUNNING;
        if (job->state == JOB_RUNNING && job->started_us < counts->oldest_start_us) {
            counts->oldest_start_us = job->started_us;
        }
        if (job->state == JOB_FAILED && job->ended_us > counts->last_failure_us) {
            counts->last_failure_us = job->ended_us;
        }
    }
    return ST_OK;
}

static Status write_jobs(Ctx *cx, Engine *e, const ClusterSurvey *s, StrBuf *out)
{
    const int64_t now_us = os_wall_us();
    JobCounts counts = {.survey = s, .oldest_start_us = now_us};
    Lsn gate;
    TRY(roster_transact(cx, e, count_jobs, &counts, &gate));
    metrics_write_gauge(out, "rustdb_cluster_running_jobs", "Jobs of the cluster that have not ended.", counts.running);
    metrics_write_gauge(out, "rustdb_cluster_oldest_job_seconds", "Age of the oldest of them.",
                        (double)(now_us - counts.oldest_start_us) / 1e6);
    metrics_write_gauge(out, "rustdb_cluster_last_failed_job_timestamp_seconds",
                        "When a job failed last, in seconds since 1970; 0 if none has.",
                        (double)counts.last_failure_us / 1e6);
    return ST_OK;
}

Status cluster_write_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    ClusterSurvey survey;
    if (!cluster_survey(e, &survey)) {
        return ST_OK;
    }
    write_leadership(e, &survey, out);
    write_majority(&survey, out);
    write_lag(&survey, out);
    write_traffic(&survey, out);
    TRY(cluster_write_group_metrics(cx, e, out));
    return write_jobs(cx, e, &survey, out);
}
