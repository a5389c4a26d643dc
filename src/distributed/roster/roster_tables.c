/*
 * distributed/roster/roster_tables.c: a roster in its tables. Saving writes only the rows that differ from what was loaded.
 */
#include "base/minmax.h"
#include "base/try.h"
#include "catalog/upgrade/features.h"
#include "distributed/roster/roster.h"
#include "session/engine/engine_int.h"

enum { HEAD_ID = 1 }; /* of the only row of rdb_cluster, and of rdb_vacancy */

static HeapValue time_value(int64_t us)
{
    return heap_i64(us - EPOCH_2000_US);
}

static int64_t time_of(const HeapValue *value)
{
    return value->state == HEAP_PRESENT ? (int64_t)value->u64 + EPOCH_2000_US : 0;
}

static HeapValue bytes_value(const uint8_t *bytes, size_t len)
{
    return cat_str((Str){(const char *)bytes, len});
}

/* Copies at most `room` bytes into zeroed memory. */
static void copy_out(const HeapValue *value, void *out, size_t room)
{
    if (value->state == HEAP_PRESENT) {
        const Str bytes = cat_get_str(value);
        memcpy(out, bytes.p, MIN(bytes.len, room));
    }
}

/* ---- loading ---- */

static Status all_rows(Ctx *cx, CatView *v, CatIndexNo index, uint32_t max, CatRowSet *out_rows)
{
    TRY(cat_find(cx, v, index, NULL, 0, out_rows));
    return out_rows->n <= max ? ST_OK
                              : err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                                        "the cluster has more nodes or jobs than this version knows");
}

static Status load_head(Ctx *cx, CatView *v, Roster *r)
{
    const HeapValue key = cat_int4(HEAD_ID);
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_cluster_id_index, &key, 1, &row));
    if (row.values != NULL) {
        copy_out(&row.values[rdb_cluster_identity], r->cluster, sizeof r->cluster);
        r->last_node = row.values[rdb_cluster_last_node].u32;
        r->last_job = (int64_t)row.values[rdb_cluster_last_job].u64;
    }
    return ST_OK;
}

static Status load_nodes(Ctx *cx, CatView *v, Roster *r)
{
    CatRowSet set;
    TRY(all_rows(cx, v, rdb_node_id_index, ROSTER_NODES_MAX, &set));
    for (; r->node_count < set.n; r->node_count++) {
        const HeapValue *row = set.rows[r->node_count].values;
        RosterNode *node = &r->nodes[r->node_count];
        node->id = row[rdb_node_id].u32;
        node->state = (RosterState)row[rdb_node_state].u32;
        node->replaces = row[rdb_node_replaces].u32;
        copy_out(&row[rdb_node_address], node->address, sizeof node->address - 1);
        r->last_node = MAX(node->id, r->last_node); /* the head may be older */
    }
    return ST_OK;
}

static Status load_tokens(Ctx *cx, CatView *v, Roster *r)
{
    CatRowSet set;
    TRY(all_rows(cx, v, rdb_join_token_node_index, ROSTER_NODES_MAX, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const HeapValue *row = set.rows[i].values;
        RosterNode *node = roster_node(r, row[rdb_join_token_node].u32);
        if (node != NULL) {
            node->has_token = true;
            node->is_admitted = row[rdb_join_token_used_by].state == HEAP_PRESENT;
            node->token_expires_us = time_of(&row[rdb_join_token_expires_at]);
            copy_out(&row[rdb_join_token_hash], node->token.bytes, sizeof node->token.bytes);
            copy_out(&row[rdb_join_token_used_by], node->key.bytes, sizeof node->key.bytes);
        }
    }
    return ST_OK;
}

static Status load_zones(Ctx *cx, CatView *v, Roster *r)
{
    CatRowSet set;
    TRY(all_rows(cx, v, rdb_zone_node_index, ROSTER_NODES_MAX, &set));
    for (uint32_t i = 0; i < set.n; i++) {
        const CatRow *row = &set.rows[i];
        RosterNode *node = roster_node(r, row->values[rdb_zone_node].u32);
        if (node != NULL) {
            copy_out(&row->values[rdb_zone_name], node->zone, sizeof node->zone - 1);
        }
    }
    return ST_OK;
}

static Status load_vacancies(Ctx *cx, CatView *v, Roster *r)
{
    const HeapValue key = cat_int4(HEAD_ID);
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_vacancy_id_index, &key, 1, &row));
    if (row.values != NULL) {
        r->vacancies = row.values[rdb_vacancy_nodes].u32;
        r->vacant_since_us = time_of(&row.values[rdb_vacancy_since]);
    }
    return ST_OK;
}

static Status load_jobs(Ctx *cx, CatView *v, Roster *r)
{
    CatRowSet set;
    TRY(all_rows(cx, v, rdb_cluster_job_id_index, ROSTER_JOBS_MAX, &set));
    for (; r->job_count < set.n; r->job_count++) {
        const HeapValue *row = set.rows[r->job_count].values;
        RosterJob *job = &r->jobs[r->job_count];
        job->id = (int64_t)row[rdb_cluster_job_id].u64;
        job->kind = (JobKind)row[rdb_cluster_job_kind].u32;
        job->node = row[rdb_cluster_job_node].u32;
        job->state = (JobState)row[rdb_cluster_job_state].u32;
        job->started_us = time_of(&row[rdb_cluster_job_started_at]);
        job->ended_us = time_of(&row[rdb_cluster_job_ended_at]);
        copy_out(&row[rdb_cluster_job_detail], job->detail, sizeof job->detail - 1);
        job->progress = (JobProgress){.shards_done = row[rdb_cluster_job_shards_done].u32,
                                      .shards_total = row[rdb_cluster_job_shards_total].u32,
                                      .rows = row[rdb_cluster_job_rows_copied].u64};
        if (job->kind == JOB_MOVE || job->kind == JOB_MOVE_DATABASE) {
            job->database = row[rdb_cluster_job_dbid].u32;
            job->shard = row[rdb_cluster_job_shard].u32;
            job->group = row[rdb_cluster_job_group_id].u32;
        }
    }
    return ST_OK;
}

Status roster_load(Ctx *cx, CatView *v, Roster **out_roster)
{
    Roster *r = arena_alloc0(cx->arena, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    TRY(load_head(cx, v, r));
    TRY(load_nodes(cx, v, r));
    TRY(load_tokens(cx, v, r));
    TRY(feature_is_active(v->catalog, FEATURE_ZONES) ? load_zones(cx, v, r) : ST_OK);
    TRY(feature_is_active(v->catalog, FEATURE_VACANCIES) ? load_vacancies(cx, v, r) : ST_OK);
    TRY(load_jobs(cx, v, r));
    *out_roster = r;
    return ST_OK;
}

/* ---- saving ---- */

/* The first column of each table is its key. */
static Status put_row(Ctx *cx, CatView *v, CatTableNo table, CatIndexNo index, const HeapValue *values)
{
    CatRow row;
    TRY(cat_find_one(cx, v, index, values, 1, &row));
    return row.values != NULL ? cat_update(cx, v, table, &row, values) : cat_insert(cx, v, table, values);
}

static Status delete_row(Ctx *cx, CatView *v, CatTableNo table, CatIndexNo index, HeapValue key)
{
    CatRow row;
    TRY(cat_find_one(cx, v, index, &key, 1, &row));
    return row.values != NULL ? cat_delete(cx, v, table, &row) : ST_OK;
}

static Status save_head(Ctx *cx, CatView *v, const Roster *old, const Roster *r)
{
    const HeapValue row[] = {[rdb_cluster_id] = cat_int4(HEAD_ID),
                             [rdb_cluster_identity] = bytes_value(r->cluster, sizeof r->cluster),
                             [rdb_cluster_last_node] = cat_int4((int32_t)r->last_node),
                             [rdb_cluster_last_job] = heap_i64(r->last_job)};
    const bool is_same = memcmp(old->cluster, r->cluster, sizeof r->cluster) == 0 && old->last_node == r->last_node &&
                         old->last_job == r->last_job;
    return is_same ? ST_OK : put_row(cx, v, CAT_rdb_cluster, rdb_cluster_id_index, row);
}

static Status save_token(Ctx *cx, CatView *v, const RosterNode *node)
{
    const HeapValue row[] = {[rdb_join_token_node] = cat_int4((int32_t)node->id),
                             [rdb_join_token_hash] = bytes_value(node->token.bytes, sizeof node->token.bytes),
                             [rdb_join_token_expires_at] = time_value(node->token_expires_us),
                             [rdb_join_token_used_by] = node->is_admitted
                                                            ? bytes_value(node->key.bytes, sizeof node->key.bytes)
                                                            : heap_null()};
    return node->has_token ? put_row(cx, v, CAT_rdb_join_token, rdb_join_token_node_index, row)
                           : delete_row(cx, v, CAT_rdb_join_token, rdb_join_token_node_index, row[rdb_join_token_node]);
}

static bool nodes_equal(const RosterNode *a, const RosterNode *b)
{
    return a->state == b->state && a->replaces == b->replaces && strcmp(a->address, b->address) == 0 &&
           a->has_token == b->has_token && a->is_admitted == b->is_admitted &&
           a->token_expires_us == b->token_expires_us && memcmp(&a->token, &b->token, sizeof a->token) == 0 &&
           memcmp(&a->key, &b->key, sizeof a->key) == 0;
}

static Status save_nodes(Ctx *cx, CatView *v, Roster *old, Roster *r)
{
    for (uint32_t i = 0; i < old->node_count; i++) {
        if (roster_node(r, old->nodes[i].id) == NULL) {
            const HeapValue key = cat_int4((int32_t)old->nodes[i].id);
            TRY(delete_row(cx, v, CAT_rdb_node, rdb_node_id_index, key));
            TRY(delete_row(cx, v, CAT_rdb_join_token, rdb_join_token_node_index, key));
        }
    }
    for (uint32_t i = 0; i < r->node_count; i++) {
        const RosterNode *node = &r->nodes[i], *before = roster_node(old, node->id);
        const HeapValue row[] = {[rdb_node_id] = cat_int4((int32_t)node->id),
                                 [rdb_node_address] = cat_text(node->address),
                                 [rdb_node_state] = cat_int4((int32_t)node->state),
                                 [rdb_node_replaces] = cat_int4((int32_t)node->replaces)};
        if (before == NULL || !nodes_equal(before, node)) {
            TRY(put_row(cx, v, CAT_rdb_node, rdb_node_id_index, row));
            TRY(save_token(cx, v, node));
        }
    }
    return ST_OK;
}

static const char *zone_of(Roster *r, uint32_t id)
{
    const RosterNode *node = roster_node(r, id);
    return node != NULL ? node->zone : "";
}

static Status save_zones(Ctx *cx, CatView *v, Roster *old, Roster *r)
{
    for (const RosterNode *node = old->nodes; node < old->nodes + old->node_count; node++) {
        if (node->zone[0] != '\0' && zone_of(r, node->id)[0] == '\0') {
            TRY(delete_row(cx, v, CAT_rdb_zone, rdb_zone_node_index, cat_int4((int32_t)node->id)));
        }
    }
    for (const RosterNode *node = r->nodes; node < r->nodes + r->node_count; node++) {
        const HeapValue row[] = {[rdb_zone_node] = cat_int4((int32_t)node->id), [rdb_zone_name] = cat_text(node->zone)};
        if (node->zone[0] != '\0' && strcmp(zone_of(old, node->id), node->zone) != 0) {
            TRY(put_row(cx, v, CAT_rdb_zone, rdb_zone_node_index, row));
        }
    }
    return ST_OK;
}

static Status save_vacancies(Ctx *cx, CatView *v, const Roster *old, const Roster *r)
{
    const HeapValue row[] = {[rdb_vacancy_id] = cat_int4(HEAD_ID),
                             [rdb_vacancy_nodes] = cat_int4((int32_t)r->vacancies),
                             [rdb_vacancy_since] = time_value(r->vacant_since_us)};
    const bool is_same = old->vacancies == r->vacancies && old->vacant_since_us == r->vacant_since_us;
    return is_same ? ST_OK : put_row(cx, v, CAT_rdb_vacancy, rdb_vacancy_id_index, row);
}

static bool progress_equal(const JobProgress *a, const JobProgress *b)
{
    return a->shards_done == b->shards_done && a->shards_total == b->shards_total && a->rows == b->rows;
}

static Status save_job(Ctx *cx, CatView *v, const RosterJob *job)
{
    const JobProgress *p = &job->progress;
    const bool is_move = job->kind == JOB_MOVE || job->kind == JOB_MOVE_DATABASE;
    const HeapValue row[] = {[rdb_cluster_job_id] = heap_i64(job->id),
                             [rdb_cluster_job_kind] = cat_int4((int32_t)job->kind),
                             [rdb_cluster_job_node] = cat_int4((int32_t)job->node),
                             [rdb_cluster_job_state] = cat_int4((int32_t)job->state),
                             [rdb_cluster_job_started_at] = time_value(job->started_us),
                             [rdb_cluster_job_ended_at] =
                                 job->state != JOB_RUNNING ? time_value(job->ended_us) : heap_null(),
                             [rdb_cluster_job_detail] = cat_text(job->detail),
                             [rdb_cluster_job_dbid] = is_move ? cat_oid(job->database) : heap_null(),
                             [rdb_cluster_job_shard] = is_move ? cat_int4((int32_t)job->shard) : heap_null(),
                             [rdb_cluster_job_group_id] = is_move ? cat_int4((int32_t)job->group) : heap_null(),
                             [rdb_cluster_job_shards_done] = cat_int4((int32_t)p->shards_done),
                             [rdb_cluster_job_shards_total] = cat_int4((int32_t)p->shards_total),
                             [rdb_cluster_job_rows_copied] = heap_i64((int64_t)p->rows)};
    return put_row(cx, v, CAT_rdb_cluster_job, rdb_cluster_job_id_index, row);
}

/* Both lists are in the order of their ids, and new jobs follow all old ones. */
static Status save_jobs(Ctx *cx, CatView *v, const Roster *old, const Roster *r)
{
    uint32_t at = 0;
    for (uint32_t i = 0; i < old->job_count; i++) {
        const RosterJob *before = &old->jobs[i];
        if (at == r->job_count || r->jobs[at].id != before->id) {
            TRY(delete_row(cx, v, CAT_rdb_cluster_job, rdb_cluster_job_id_index, heap_i64(before->id)));
            continue;
        }
        const RosterJob *job = &r->jobs[at++];
        const bool is_same = job->state == before->state && strcmp(job->detail, before->detail) == 0 &&
                             progress_equal(&job->progress, &before->progress);
        TRY(is_same ? ST_OK : save_job(cx, v, job));
    }
    for (; at < r->job_count; at++) {
        TRY(save_job(cx, v, &r->jobs[at]));
    }
    return ST_OK;
}

/* ---- transactions ---- */

typedef struct Editing {
    RosterEdit *edit;
    void *arg;
} Editing;

static Status load_edit_save(void *arg, Ctx *cx, CatView *v)
{
    const Editing *editing = arg;
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_rdb_cluster].oid, HEAD_ID);
    Roster *old = NULL;
    TRY(lock_acquire(cx, txn_lock_owner(v->txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, -1)); /* R1 */
    TRY(roster_load(cx, v, &old));
    ASSERT(old != NULL);
    Roster *r = arena_copy(cx->arena, old, sizeof *old);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    TRY(editing->edit(editing->arg, cx, r));
    ASSERT(lock_held(txn_lock_owner(v->txn), &tag, LOCK_EXCLUSIVE)); /* R1 */
    TRY(save_head(cx, v, old, r));
    TRY(save_nodes(cx, v, old, r));
    TRY(feature_is_active(v->catalog, FEATURE_ZONES) ? save_zones(cx, v, old, r) : ST_OK);
    TRY(feature_is_active(v->catalog, FEATURE_VACANCIES) ? save_vacancies(cx, v, old, r) : ST_OK);
    return save_jobs(cx, v, old, r);
}

Status roster_transact(Ctx *cx, Engine *e, RosterEdit *edit, void *arg, Lsn *out_gate)
{
    Editing editing = {edit, arg};
    return engine_transact(cx, e, load_edit_save, &editing, out_gate);
}

typedef struct StateQuery {
    const uint8_t *cluster;
    uint32_t node;
    RosterState state;
} StateQuery;

static Status find_state(void *arg, Ctx *cx, CatView *v)
{
    StateQuery *query = arg;
    const HeapValue head_key = cat_int4(HEAD_ID), node_key = cat_int4((int32_t)query->node);
    CatRow head, node;
    TRY(cat_find_one(cx, v, rdb_cluster_id_index, &head_key, 1, &head));
    TRY(cat_find_one(cx, v, rdb_node_id_index, &node_key, 1, &node));
    if (head.values != NULL && node.values != NULL &&
        str_eq(cat_get_str(&head.values[rdb_cluster_identity]),
               (Str){(const char *)query->cluster, SURVEY_CLUSTER_BYTES})) {
        query->state = (RosterState)node.values[rdb_node_state].u32;
    }
    return ST_OK;
}

Status roster_state_of(Ctx *cx, Engine *e, const uint8_t cluster[SURVEY_CLUSTER_BYTES], uint32_t node,
                       RosterState *out_state)
{
    StateQuery query = {.cluster = cluster, .node = node};
    TRY(engine_transact(cx, e, find_state, &query, NULL));
    *out_state = query.state;
    return ST_OK;
}
