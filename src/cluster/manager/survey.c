/*
 * cluster/manager/survey.c: makes a ClusterSurvey from Raft's status and the nodes' reports.
 */
#include "cluster/health/health.h"
#include "cluster/manager/manager_int.h"
#include "settings/settings.h"

STATIC_ASSERT((int)SURVEY_MEMBERS_MAX == (int)RAFT_MEMBERS_MAX, "a survey holds all members");
STATIC_ASSERT((int)SURVEY_ADDRESS_BYTES == (int)RAFT_ADDRESS_BYTES, "and their addresses");
STATIC_ASSERT((int)SURVEY_VERSION_BYTES == (int)NODE_VERSION_BYTES, "and their versions");
STATIC_ASSERT((int)SURVEY_ZONE_BYTES == (int)NODE_ZONE_BYTES, "and their zones");

enum { PROBE_TIMEOUT_US = 1000 * 1000, PROBES_BEFORE_GIVING_UP = 4 };

static int64_t setting(const Manager *m, SettingId id)
{
    return setting_scaled(id, server_setting(cluster_node_settings(m->node), id).i);
}

/* ---- lag as a time ---- */

void manager_mark_commits(Manager *m)
{
    const CommitMark mark = {raft_state(m->group).committed, os_monotonic_us()};
    mutex_lock(&m->marks_mutex);
    const CommitMark *last = m->mark_count > 0 ? &m->marks[(m->mark_count - 1) % COMMIT_MARKS] : NULL;
    if (last == NULL || (lsn_lt(last->committed, mark.committed) && mark.seen_us - last->seen_us >= MANAGER_TICK_US)) {
        m->marks[m->mark_count++ % COMMIT_MARKS] = mark;
    }
    mutex_unlock(&m->marks_mutex);
}

/* The age of the first mark beyond `reached`. */
static int64_t lag_us(Manager *m, Lsn reached)
{
    mutex_lock(&m->marks_mutex);
    uint64_t low = m->mark_count > COMMIT_MARKS ? m->mark_count - COMMIT_MARKS : 0, high = m->mark_count;
    while (low < high) {
        const uint64_t middle = low + (high - low) / 2;
        if (lsn_le(m->marks[middle % COMMIT_MARKS].committed, reached)) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    const int64_t seen_us = low < m->mark_count ? m->marks[low % COMMIT_MARKS].seen_us : INT64_MAX;
    mutex_unlock(&m->marks_mutex);
    const int64_t now_us = os_monotonic_us();
    return now_us > seen_us ? now_us - seen_us : 0;
}

/* ---- members ---- */

static void add_report(const NodeReport *report, SurveyMember *out)
{
    out->has_report = true;
    out->serves = report->phase == NODE_FOLLOWING || report->phase == NODE_PROMOTING || report->phase == NODE_LEADING;
    out->is_copying |= report->phase == NODE_JOINING || report->phase == NODE_COPYING;
    out->is_stopping = (report->flags & NODE_IS_STOPPING) != 0;
    out->is_encrypted = (report->flags & NODE_IS_ENCRYPTED) != 0;
    out->replayed = report->replayed;
    out->sessions = report->sessions;
    out->newest_format = report->newest_format;
    out->processors = report->processors;
    out->cpu_permille = report->cpu_permille;
    out->memory_bytes = report->memory_bytes;
    out->disk_free_bytes = report->disk_free_bytes;
    memcpy(out->zone, report->zone, sizeof out->zone);
    /* Another node has written the version, and it becomes text. */
    for (size_t i = 0; i + 1 < sizeof out->version && report->version[i] > ' ' && report->version[i] <= '~'; i++) {
        out->version[i] = report->version[i];
    }
}

static void survey_one(Manager *m, const RaftPeerStatus *peer, Health health, SurveyMember *out)
{
    const bool is_self = peer->member.id == cluster_node_id(m->node);
    NodeReport report;
    int64_t age_us;
    *out = (SurveyMember){.id = (uint32_t)peer->member.id,
                          .is_voter = peer->member.voter,
                          .is_up = is_self || health != HEALTH_DOWN,
                          .is_caught_up = is_self || peer->caught_up,
                          .silent_us = peer->silent_us,
                          .term = peer->term,
                          .flushed = peer->flushed,
                          .health = health_for_survey(health),
                          .cannot_write = health_traits(health)->has_fault};
    memcpy(out->address, peer->member.address, sizeof out->address);
    if (cluster_node_report(m->node, peer->member.id, &report, &age_us)) {
        add_report(&report, out);
    }
    out->flush_lag_us = lag_us(m, out->flushed);
    out->replay_lag_us = lag_us(m, out->replayed);
}

void manager_survey(Manager *m, ClusterSurvey *out_survey)
{
    const PeerStats traffic = peers_stats(m->peers);
    RaftStatus status;
    GroupHealth health;
    raft_status(m->group, &status);
    cluster_node_judge(m->node, &status, &health);
    *out_survey = (ClusterSurvey){.self = (uint32_t)cluster_node_id(m->node),
                                  .leader = (uint32_t)status.state.leader,
                                  .leads = health_leads(&health),
                                  .term = status.state.term,
                                  .committed = status.state.committed,
                                  .voters_wanted = (uint32_t)setting(m, SETTING_cluster_replicas),
                                  .replace_after_us = setting(m, SETTING_cluster_replace_after),
                                  .elections = status.counts.elections,
                                  .entries = status.counts.entries,
                                  .read_rounds = status.counts.read_rounds,
                                  .sent_bytes = traffic.sent_bytes,
                                  .received_bytes = traffic.received_bytes,
                                  .refused_connections = traffic.refused,
                                  .count = status.count};
    memcpy(out_survey->cluster, peers_identity(m->peers)->cluster, sizeof out_survey->cluster);
    for (uint32_t i = 0; i < status.count; i++) {
        survey_one(m, &status.at[i], health.at[i].health, &out_survey->at[i]);
    }
}

/* ---- probes ---- */

/* No node offers the service "probe". A node that is running refuses the stream, and that counts as an answer. */
static bool answers(Ctx *cx, Manager *m, uint32_t node)
{
    PeerStream *stream = NULL;
    const Status st = peer_stream_open(cx, m->peers, node, "probe", PROBE_TIMEOUT_US, &stream);
    peer_stream_close(stream);
    err_clear(cx->err);
    return st == ST_OK || st == ST_CANNOT_CONNECT_NOW;
}

static Probe probe_of(const Manager *m, uint32_t node)
{
    for (size_t i = 0; i < ARRAY_LEN(m->probes); i++) {
        if (m->probes[i].node == node) {
            return m->probes[i];
        }
    }
    return (Probe){0};
}

/* Only a joining node or a voter can be given up, but the survey does not tell which learners are joining. */
void manager_probe(Ctx *cx, Manager *m)
{
    ClusterSurvey survey;
    Probe next[SURVEY_MEMBERS_MAX] = {{0}};
    manager_survey(m, &survey);
    const int64_t every_us = survey.replace_after_us / PROBES_BEFORE_GIVING_UP;
    for (uint32_t i = 0; every_us > 0 && i < survey.count; i++) {
        const SurveyMember *member = &survey.at[i];
        next[i] = probe_of(m, member->id);
        if (!member->is_up && member->silent_us >= every_us &&
            (next[i].node == 0 || os_monotonic_us() - next[i].tried_us >= every_us)) {
            const bool has_answered = answers(cx, m, member->id);
            next[i].node = member->id;
            next[i].tried_us = os_monotonic_us();
            next[i].answered_us = has_answered ? next[i].tried_us : next[i].answered_us;
        }
    }
    memcpy(m->probes, next, sizeof next);
}

/* Silence counts only up to the last probe, so a member is given up only after a probe has failed. */
void manager_apply_probes(const Manager *m, ClusterSurvey *io_survey)
{
    const int64_t now_us = os_monotonic_us();
    for (uint32_t i = 0; i < io_survey->count; i++) {
        SurveyMember *member = &io_survey->at[i];
        const Probe probe = probe_of(m, member->id);
        const int64_t heard_us = now_us - member->silent_us;
        const int64_t since_us = probe.answered_us != 0 && probe.answered_us > heard_us ? probe.answered_us : heard_us;
        member->silent_us = probe.node != 0 && probe.tried_us > since_us ? probe.tried_us - since_us : 0;
    }
}
