/*
 * distributed/roster/replicas.c: the replicas of all groups: the rows of rustdb_replicas and rustdb_health, and the metrics of
 * further groups.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/observe/metrics_text.h"
#include "base/try.h"
#include "distributed/roster/cluster_sql.h"
#include "session/cluster/group_ops.h"
#include "session/core.h"
#include "session/replica/replica.h"

enum { OID_GET_REPLICAS = 15429, OID_GET_HEALTH = 16291 };

typedef struct Reading {
    GroupRows *take;
    void *arg;
} Reading;

static Status read_rows(void *arg, Ctx *cx, CatView *v)
{
    const Reading *reading = arg;
    CatGroup *rows = NULL;
    uint32_t count = 0;
    TRY(catalog_groups(cx, v, &rows, &count));
    return reading->take(reading->arg, cx, rows, count);
}

Status cluster_read_groups(Ctx *cx, Engine *e, GroupRows *take, void *arg, Lsn *out_gate)
{
    Reading reading = {take, arg};
    return engine_transact(cx, e, read_rows, &reading, out_gate);
}

static bool has_groups(const Engine *e)
{
    return e->cluster != NULL && e->cluster->groups != NULL;
}

Status cluster_leader_address(Ctx *cx, const Engine *e, uint32_t group, Arena *heap, StrView *out_address,
                              bool *out_is_known)
{
    StrBuf text;
    strbuf_init(&text, cx->budget);
    *out_is_known = has_groups(e) && e->cluster->groups->leader_address(e->cluster->groups_arg, group, &text);
    const Status st = !text.failed && heap_str(heap, text.p, text.len, out_address) ? ST_OK : ctx_nomem(cx, text.len);
    strbuf_done(&text);
    return st;
}

/* ---- rustdb_replicas and rustdb_health ---- */

typedef struct Listing {
    FnCtx *fx;
    SrfState *state;
    Engine *engine;
    Status (*add)(const struct Listing *l, GroupId group, const GroupReplica *r);
} Listing;

static Status add_replica(const Listing *l, GroupId group, const GroupReplica *r)
{
    const char *word = r->leads ? "leader" : r->is_voter ? "follower" : "learner";
    const StrView role = strview_make(word, (uint32_t)strlen(word));
    const void *cells[] = {&group,
                           r->node != 0 ? &r->node : NULL,
                           &role,
                           r->term != 0 ? &r->term : NULL,
                           r->flushed.v != LSN_NONE.v ? &r->flushed.v : NULL,
                           r->replayed.v != LSN_NONE.v ? &r->replayed.v : NULL};
    return srf_add(l->fx, l->state, cells);
}

static Status add_health(const Listing *l, GroupId group, const GroupReplica *r)
{
    const StrView health = strview_make(r->health.name, (uint32_t)strlen(r->health.name));
    const void *cells[] = {&group, r->node != 0 ? &r->node : NULL, &health};
    return srf_add(l->fx, l->state, cells);
}

static Status add_home(const Listing *l)
{
    ClusterSurvey survey;
    const uint32_t count = cluster_survey(l->engine, &survey) ? survey.count : 0;
    for (const SurveyMember *m = survey.at; m < survey.at + count; m++) {
        const GroupReplica r = {m->id, m->is_voter, m->id == survey.leader, m->is_up, m->term, m->flushed, m->replayed,
                                0,     m->health};
        TRY(l->add(l, GROUP_HOME, &r));
    }
    return ST_OK;
}

static Status add_groups(void *arg, Ctx *cx, const CatGroup *rows, uint32_t count)
{
    const Listing *l = arg;
    const EngineCluster *cluster = l->engine->cluster;
    (void)cx;
    for (uint32_t i = 0; i < count; i++) {
        GroupSurvey survey = {0};
        if (rows[i].state != GROUP_RETIRED) {
            cluster->groups->survey(cluster->groups_arg, rows[i].id, &survey);
        }
        for (uint32_t k = 0; k < survey.count; k++) {
            TRY(l->add(l, rows[i].id, &survey.at[k]));
        }
    }
    return ST_OK;
}

static Status list_replicas(Listing l, const char *view)
{
    FnCtx *fx = l.fx;
    Session *s = fx->cx->session;
    if (s == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                       fx->call->fn->name);
    }
    l.engine = s->engine;
    Reading reading = {add_groups, &l};
    TRY(cluster_require_home(fx->cx, s->engine, view));
    TRY(add_home(&l));
    return has_groups(s->engine) ? read_rows(&reading, fx->cx, &s->view) : ST_OK;
}

static Status get_replicas(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)values;
    return list_replicas((Listing){.fx = fx, .state = state, .add = add_replica}, "rustdb_replicas");
}

static Status get_health(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)values;
    return list_replicas((Listing){.fx = fx, .state = state, .add = add_health}, "rustdb_health");
}

void cluster_replicas_register(Registry *registry)
{
    static const SrfDef srfs[] = {{.fn = OID_GET_REPLICAS, .rows = get_replicas, .flags = FN_READS_SESSION},
                                  {.fn = OID_GET_HEALTH, .rows = get_health, .flags = FN_READS_SESSION}};
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
}

/* ---- metrics ---- */

enum { HAS_LEADER, IS_LEADER, VOTERS, TOLERANCE, LAG_BYTES, AWAITED, FAMILIES };

typedef struct GroupFigures {
    const EngineCluster *cluster;
    uint32_t count;
    GroupId groups[GROUPS_MAX];
    double values[GROUPS_MAX][FAMILIES];
} GroupFigures;

static void measure(const GroupSurvey *survey, uint64_t self, double out[FAMILIES])
{
    int voters = 0, acknowledging = 0;
    Lsn furthest = LSN_NONE, hindmost = LSN_MAX;
    for (const GroupReplica *r = survey->at; r < survey->at + survey->count; r++) {
        out[HAS_LEADER] += r->leads;
        out[IS_LEADER] += r->leads && r->node == self;
        out[AWAITED] += r->leads ? r->awaited_clients : 0;
        voters += r->is_voter;
        acknowledging += r->is_voter && r->health.acknowledges;
        furthest = lsn_max(furthest, r->replayed);
        hindmost = r->is_up && r->replayed.v != LSN_NONE.v ? lsn_min(hindmost, r->replayed) : hindmost;
    }
    const int majority = voters / 2 + 1;
    out[VOTERS] = voters;
    out[TOLERANCE] = acknowledging - majority;
    out[LAG_BYTES] = lsn_lt(hindmost, furthest) ? (double)(furthest.v - hindmost.v) : 0;
}

static Status measure_groups(void *arg, Ctx *cx, const CatGroup *rows, uint32_t count)
{
    GroupFigures *f = arg;
    (void)cx;
    for (uint32_t i = 0; i < count && f->count < GROUPS_MAX; i++) {
        if (rows[i].state == GROUP_ACTIVE || rows[i].state == GROUP_DRAINING) {
            GroupSurvey survey;
            f->cluster->groups->survey(f->cluster->groups_arg, rows[i].id, &survey);
            f->groups[f->count] = rows[i].id;
            measure(&survey, f->cluster->node_id, f->values[f->count++]);
        }
    }
    return ST_OK;
}

Status cluster_write_group_metrics(Ctx *cx, Engine *e, StrBuf *out)
{
    static const char *const families[FAMILIES][2] = {
        [HAS_LEADER] = {"rustdb_group_has_leader", "1 if this node knows a leader of the group."},
        [IS_LEADER] = {"rustdb_group_is_leader", "1 if this node leads the group."},
        [VOTERS] = {"rustdb_group_voters", "Replicas of the group that vote."},
        [TOLERANCE] = {"rustdb_group_failure_tolerance",
                       "How many more voters of the group may fail; negative if it has no majority."},
        [LAG_BYTES] = {"rustdb_group_replay_lag_bytes", "How far the slowest replica that is up is behind."},
        [AWAITED] = {"rustdb_group_awaited_sessions",
                     "Sessions of the group that must leave before its lead moves or it gives up its shards."}};
    GroupFigures f = {.cluster = e->cluster};
    Lsn gate;
    TRY(has_groups(e) ? cluster_read_groups(cx, e, measure_groups, &f, &gate) : ST_OK);
    for (unsigned family = 0; f.count > 0 && family < FAMILIES; family++) {
        metrics_write_family(out, METRIC_GAUGE, families[family][0], families[family][1]);
        for (uint32_t i = 0; i < f.count; i++) {
            char id[sizeof "4294967295"];
            (void)snprintf(id, sizeof id, "%" PRIu32, f.groups[i]);
            metrics_write_sample(out, families[family][0], "group", id, f.values[i][family]);
        }
    }
    return ST_OK;
}
