/*
 * distributed/roster/views.c: the rows of rustdb_nodes, rustdb_zones and rustdb_cluster_jobs, and the members in
 * pg_stat_replication.
 *
 * Everybody sees the nodes' ids, states, zones and roles. Addresses, load and jobs are for members of pg_read_all_stats.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/minmax.h"
#include "distributed/roster/cluster_sql.h"
#include "session/cluster/group_ops.h"
#include "distributed/roster/roster.h"
#include "session/core.h"
#include "session/replica/replica.h"
#include "types/array/array.h"
#include "types/datetime/datetime.h"

enum { OID_GET_NODES = 15428, OID_GET_CLUSTER_JOBS = 15430, OID_GET_ZONES = 16165 };

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

static const void *lsn_or_null(const Lsn *lsn)
{
    return lsn->v != LSN_NONE.v ? &lsn->v : NULL;
}

typedef struct Listing {
    FnCtx *fx;
    SrfState *state;
    bool with_details;
    Roster *roster; /* NULL on a single server, whose survey is empty */
    ClusterSurvey survey;
} Listing;

static Status begin_listing(FnCtx *fx, SrfState *state, Listing *out)
{
    Session *s = fx->cx->session;
    *out = (Listing){.fx = fx, .state = state};
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                       fx->call->fn->name);
    }
    TRY(cluster_require_home(fx->cx, s->engine, "a view of the cluster"));
    const bool is_node = cluster_survey(s->engine, &out->survey);
    if (is_node || s->engine->partitioner != NULL) {
        TRY(session_has_role(s, ROLE_READ_ALL_STATS, &out->with_details));
        TRY(roster_load(fx->cx, &s->view, &out->roster));
    }
    if (is_node) {
        roster_adopt(out->roster, &out->survey);
    }
    return ST_OK;
}

/* ---- rustdb_nodes and rustdb_zones ---- */

static const char *status_of(const RosterNode *node, const SurveyMember *member)
{
    if (node->state == ROSTER_INVITED || node->state == ROSTER_JOINING) {
        return "joining";
    }
    if (member == NULL || !member->is_up) {
        return "down";
    }
    if (node->state == ROSTER_DRAINING || node->state == ROSTER_LEAVING) {
        return "draining";
    }
    return member->is_copying ? "joining" : "up";
}

static Status capabilities_of(const Listing *l, const SurveyMember *member, StrView *out_array)
{
    const SurveyMember nobody = {0};
    const SurveyMember *m = member != NULL && member->is_up ? member : &nobody;
    const bool describes = m->has_report && l->with_details;
    char version[sizeof "version=" + SURVEY_VERSION_BYTES], processors[sizeof "processors=4294967295"];
    char format[sizeof "format=-2147483648"];
    (void)snprintf(format, sizeof format, "format=%d", m->newest_format);
    (void)snprintf(version, sizeof version, "version=%s", m->version);
    (void)snprintf(processors, sizeof processors, "processors=%u", m->processors);
    const struct {
        bool has;
        const char *word;
    } all[] = {{m->serves, "read"},
               {m->serves && m->id == l->survey.leader && !m->cannot_write, "write"},
               {m->is_voter, "vote"},
               {m->is_voter && m->health.may_lead && !m->is_stopping, "lead"},
               {describes && m->is_encrypted, "encrypted"},
               {describes, processors},
               {describes, version},
               {describes, format}};
    Ctx *cx = l->fx->cx;
    ArrayBuilder words;
    array_builder_init(&words, cx->arena, OID_TEXT);
    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        const StrView word = view_of(all[i].word);
        if (all[i].has && !array_builder_add(&words, &word, true)) {
            return ctx_nomem(cx, word.len);
        }
    }
    return array_builder_finish(&words, cx, cx->arena, out_array);
}

static Status add_node(const Listing *l, const RosterNode *node)
{
    enum { ID, ADDRESS, STATUS_WORD, CAPABILITIES, CPU, MEMORY, CONNECTIONS, DISK_FREE, COLUMNS };
    const SurveyMember *m = survey_member(&l->survey, node->id);
    const StrView address = view_of(node->address), status = view_of(status_of(node, m));
    const double cpu = m != NULL ? m->cpu_permille / 1000.0 : 0;
    StrView capabilities = {0};
    TRY(capabilities_of(l, m, &capabilities));
    const void *cells[COLUMNS] = {[ID] = &node->id,
                                  [ADDRESS] = l->with_details ? &address : NULL,
                                  [STATUS_WORD] = &status,
                                  [CAPABILITIES] = &capabilities};
    if (l->with_details && m != NULL && m->is_up && m->has_report) {
        cells[CPU] = &cpu;
        cells[MEMORY] = &m->memory_bytes;
        cells[CONNECTIONS] = &m->sessions;
        cells[DISK_FREE] = &m->disk_free_bytes;
    }
    return srf_add(l->fx, l->state, cells);
}

static Status get_nodes(FnCtx *fx, SrfState *state, const void *const *values)
{
    Listing l;
    (void)values;
    TRY(begin_listing(fx, state, &l));
    for (uint32_t i = 0; l.roster != NULL && i < l.roster->node_count; i++) {
        TRY(add_node(&l, &l.roster->nodes[i]));
    }
    return ST_OK;
}

static Status get_zones(FnCtx *fx, SrfState *state, const void *const *values)
{
    Listing l;
    (void)values;
    TRY(begin_listing(fx, state, &l));
    for (uint32_t i = 0; l.roster != NULL && i < l.roster->node_count; i++) {
        const StrView zone = view_of(l.roster->nodes[i].zone);
        const void *cells[] = {&l.roster->nodes[i].id, zone.len > 0 ? &zone : NULL};
        TRY(srf_add(fx, state, cells));
    }
    return ST_OK;
}

/* ---- rustdb_cluster_jobs ---- */

static Status get_jobs(FnCtx *fx, SrfState *state, const void *const *values)
{
    Listing l;
    (void)values;
    TRY(begin_listing(fx, state, &l));
    for (uint32_t i = 0; l.with_details && i < l.roster->job_count; i++) {
        const RosterJob *job = &l.roster->jobs[i];
        const StrView kind = view_of(job_kind_name(job->kind)), word = view_of(job_state_name(job->state));
        const StrView detail = view_of(job->detail);
        const int64_t started_us = job->started_us - EPOCH_2000_US, ended_us = job->ended_us - EPOCH_2000_US;
        const bool is_move = job->kind == JOB_MOVE || job->kind == JOB_MOVE_DATABASE;
        const bool has_progress = job->node == 0 || job->progress.shards_total > 0;
        const bool has_shards = has_progress && job->kind != JOB_MOVE_DATABASE;
        const void *cells[] = {&job->id,
                               &kind,
                               job->node != 0 ? &job->node : NULL,
                               &word,
                               detail.len > 0 ? &detail : NULL,
                               &started_us,
                               job->state != JOB_RUNNING ? &ended_us : NULL,
                               is_move ? &job->database : NULL,
                               job->kind == JOB_MOVE ? &job->shard : NULL,
                               is_move ? &job->group : NULL,
                               has_shards ? &job->progress.shards_done : NULL,
                               has_shards ? &job->progress.shards_total : NULL,
                               has_progress ? &job->progress.rows : NULL};
        TRY(srf_add(fx, state, cells));
    }
    return ST_OK;
}

void cluster_views_register(Registry *registry)
{
    static const SrfDef srfs[] = {{.fn = OID_GET_NODES, .rows = get_nodes, .flags = FN_READS_SESSION},
                                  {.fn = OID_GET_ZONES, .rows = get_zones, .flags = FN_READS_SESSION},
                                  {.fn = OID_GET_CLUSTER_JOBS, .rows = get_jobs, .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
    cluster_replicas_register(registry);
}

/* ---- pg_stat_replication ---- */

static bool survey_as_leader(Engine *e, ClusterSurvey *out_survey)
{
    return !engine_is_follower(e) && cluster_survey(e, out_survey);
}

static bool is_receiver(const ClusterSurvey *survey, const SurveyMember *m)
{
    return m->id != survey->self && m->is_up;
}

/* The host of HOST:PORT, or nothing if it is a name. */
static Str numeric_host(const char *address)
{
    const char *colon = strrchr(address, ':');
    const int brackets = address[0] == '[', len = colon != NULL ? (int)(colon - address) - 2 * brackets : 0;
    char host[SURVEY_ADDRESS_BYTES];
    NetAddr parsed;
    (void)snprintf(host, sizeof host, "%.*s", MAX(len, 0), address + brackets);
    return net_addr_parse(host, &parsed) ? (Str){address + brackets, strlen(host)} : STR_LIT("");
}

Status cluster_each_sender(Engine *e, Status (*fn)(void *arg, const SysActivity *a), void *arg)
{
    ClusterSurvey survey;
    const uint32_t count = survey_as_leader(e, &survey) ? survey.count : 0;
    for (uint32_t i = 0; i < count; i++) {
        const SurveyMember *m = &survey.at[i];
        const char *colon = strrchr(m->address, ':');
        char name[sizeof "node 4294967295"];
        (void)snprintf(name, sizeof name, "node %u", m->id);
        const SysActivity row = {.pid = -(int32_t)m->id,
                                 .role = OID_ADMIN,
                                 .application = str_from(name),
                                 .query = STR_LIT(""),
                                 .state = "active",
                                 .client_address = numeric_host(m->address),
                                 .client_port = colon != NULL ? (int32_t)strtol(colon + 1, NULL, 10) : -1,
                                 .is_walsender = true,
                                 .backend_start_us = e->start_us};
        TRY(is_receiver(&survey, m) ? fn(arg, &row) : ST_OK);
    }
    return ST_OK;
}

static Status add_sender(FnCtx *fx, SrfState *state, const ClusterSurvey *survey, const SurveyMember *m,
                         bool with_details)
{
    const int32_t pid = -(int32_t)m->id, priority = m->is_voter;
    const StrView word = view_of(m->is_copying ? "backup" : m->is_caught_up ? "streaming" : "catchup");
    const StrView sync = view_of(m->is_voter ? "quorum" : "async");
    const Lsn sent = m->is_caught_up ? lsn_max(survey->committed, m->flushed) : m->flushed;
    const Interval flush_lag = {.time_us = m->flush_lag_us}, replay_lag = {.time_us = m->replay_lag_us};
    const int64_t reply_us = os_wall_us() - EPOCH_2000_US - m->silent_us;
    const void *flushed = lsn_or_null(&m->flushed);
    const void *cells[] = {&pid,       &word,      lsn_or_null(&sent), flushed,   flushed, lsn_or_null(&m->replayed),
                           &flush_lag, &flush_lag, &replay_lag,        &priority, &sync,   &reply_us};
    for (size_t i = 1; !with_details && i < ARRAY_LEN(cells); i++) {
        cells[i] = NULL;
    }
    return srf_add(fx, state, cells);
}

Status cluster_sender_rows(FnCtx *fx, SrfState *state, Engine *e, bool with_details)
{
    ClusterSurvey survey;
    const uint32_t count = survey_as_leader(e, &survey) ? survey.count : 0;
    for (uint32_t i = 0; i < count; i++) {
        TRY(is_receiver(&survey, &survey.at[i]) ? add_sender(fx, state, &survey, &survey.at[i], with_details) : ST_OK);
    }
    return ST_OK;
}
