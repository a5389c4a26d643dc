/*
 * distributed/link/partial_read.c: see distributed/partial_read.h.
 */
#include "catalog/shard/database_owner.h"
#include "distributed/partial_read.h"

#include "base/testing/planted.h"
#include "base/rng.h"
#include "catalog/upgrade/features.h"
#include "distributed/link/link_int.h"
#include "plan/shard/remote_plan.h"
#include "txn/commit_record.h"
#include "txn/distributed.h"

/* ---- plans ---- */

/* NULL unless the coordinator only passes on the rows of one fragment of all groups, each by itself. */
static const LogicalRemote *only_fragment(const PhysicalPlan *plan)
{
    const SplitStatement *split = plan->statement->split;
    const Physical *node = plan->root;
    if (split == NULL || split->is_volatile || split->is_open || split->needs_client || split->may_run_user_code ||
        !plan->statement->read_only || plan->n_ctes > 0 || plan->n_subplans > 0) {
        return NULL;
    }
    while (node->kind == PHYSICAL_PROJECT || node->kind == PHYSICAL_FILTER) {
        node = node->left;
    }
    const LogicalRemote *remote = node->kind == PHYSICAL_REMOTE ? node->u.remote->logical : NULL;
    return remote != NULL && remote->groups == REMOTE_ALL && remote->n_order == 0 ? remote : NULL;
}

static uint64_t hash_column(uint64_t hash, const char *name, const ValueType *type)
{
    return session_state_hash(mix64(mix64(hash + type->oid) + type->collation) + (uint32_t)type->typmod,
                              str_from(name));
}

static uint64_t fingerprint_of(const LogicalStatement *l)
{
    const LogicalColumns *output = &l->query->output;
    uint64_t hash = 0;
    for (uint32_t i = 0; i < l->n_relations; i++) {
        const CatRelation *rel = l->relations[i];
        hash = mix64(mix64(hash + rel->oid) + rel->object.id.v);
        hash = rel->view_text != NULL ? session_state_hash(hash, str_from(rel->view_text)) : hash;
        hash = rel->placement != NULL ? mix64(hash + rel->placement->colocation.valid_from.v) : hash;
        for (uint16_t k = 0; k < rel->n_columns; k++) {
            const CatColumn *c = &rel->columns[k];
            hash = c->dropped ? mix64(hash + 1) : hash_column(hash, c->name, &c->value_type);
        }
    }
    for (const LogicalColumn *c = output->v; c < output->v + output->n; c++) {
        hash = hash_column(hash, c->name, &c->type);
    }
    return hash;
}

/* The fingerprint does not cover the bodies of functions. */
void partial_read_groups(const Session *s, const Statement *st, GroupList *out_groups, uint64_t *out_fingerprint)
{
    const bool may = st->plan != NULL && st->plan->physical != NULL && st->n_params == 0 &&
                     !st->plan->logical->inlines_routine && !setting_on(s->settings, SETTING_cluster_single_group) &&
                     feature_is_active(s->engine->catalog, FEATURE_PARTIAL_READS);
    const LogicalRemote *remote = may ? only_fragment(st->plan->physical) : NULL;
    *out_groups = remote != NULL ? remote->relation->placement->colocation.groups : (GroupList){0};
    *out_fingerprint = remote != NULL ? fingerprint_of(st->plan->logical) : 0;
}

Status partial_read_narrow(Session *s, const Plan *p, RemoteReach *io_reach)
{
    const Coordinator *co = s->own->cluster.coordinator;
    const bool is_same = fingerprint_of(p->logical) == co->partial.fingerprint || PLANTED("partial_read_ignores_ddl");
    if (!is_same || only_fragment(p->physical) == NULL || !group_list_has(&io_reach->reads, co->partial.group)) {
        const Status st = err_set(&s->error, ST_SERIALIZATION_FAILURE,
                                  "the tables of a parallel read have been altered, truncated or moved since it began");
        err_hint(&s->error, "Run the query again, and read all its endpoints anew.");
        return st;
    }
    io_reach->reads = (GroupList){.n = 1, .v = {co->partial.group}};
    s->facts.statement_us = s->facts.transaction_us;
    return ST_OK;
}

/* ---- the snapshot ---- */

/* Without commits the published timestamp falls behind the clock, and readers take their time from it. */
static Status export_snapshot(Session *s, PartialRead *io_read)
{
    TRY(txn_raise_published(&s->cx, s->engine->txns, txn_now(s->engine->txns)));
    TRY(block_statement(s, NULL));
    TRY(txn_export_snapshot(&s->cx, s->txn, s->view.database, io_read->snapshot_name));
    io_read->snapshot = txn_snapshot_ts(s->txn);
    return s->own->cluster.coordinator != NULL ? remote_export_snapshot(s) : ST_OK;
}

static Status import_here(Session *s, const PartialRead *read, bool *out_is_found)
{
    const Status st = txn_import_snapshot(&s->cx, s->txn, s->view.database, str_from(read->snapshot_name));
    *out_is_found = st == ST_OK && txn_snapshot_ts(s->txn).v == read->snapshot.v;
    if (st != ST_INVALID_PARAMETER_VALUE) {
        return st;
    }
    err_clear(&s->error);
    return ST_OK;
}

/* The session's own snapshot reads no table. */
static Status import_elsewhere(Session *s, const PartialRead *read, bool *out_is_found)
{
    const GroupList group = {.n = 1, .v = {read->group}};
    GroupList members;
    Link *link = NULL;
    txn_statement(s->txn);
    TRY(catalog_database_groups(&s->cx, &s->view, &members));
    if (s->engine->links != NULL && group_list_has(&members, read->group)) {
        TRY(snapshot_import_into(s, &group, &group));
        TRY(link_get(s, read->group, &link));
    }
    *out_is_found = link != NULL && link->snapshot == SNAPSHOT_TAKEN;
    return ST_OK;
}

static Status import_snapshot(Session *s, const PartialRead *read)
{
    Coordinator *co = NULL;
    bool is_found = false;
    TRY(block_need(s));
    TRY(coordinator_get(s, &co));
    s->own->block.statements++;
    co->sharing = SHARING_IMPORTED;
    co->snapshot = read->snapshot;
    co->partial.group = read->group;
    co->partial.fingerprint = read->fingerprint;
    TRY(read->group == session_group(s) ? import_here(s, read, &is_found) : import_elsewhere(s, read, &is_found));
    if (is_found) { /* The binder needs the time already, for literals such as 'now'. */
        s->facts.transaction_us = commit_ts_time(read->snapshot) - EPOCH_2000_US;
        return ST_OK;
    }
    const Status st =
        err_set(&s->error, ST_INVALID_CURSOR_NAME, "group %u does not have the snapshot of this ticket", read->group);
    err_detail(&s->error, "It has expired, a leader has changed, or this node is not the endpoint's location.");
    return st;
}

static Status leave(Session *s, Status st)
{
    if (st != ST_OK) {
        return session_leave(s, st);
    }
    session_idle(s);
    return ST_OK;
}

Status partial_read_export(Session *s, PartialRead *io_read)
{
    session_enter(s);
    return leave(s, SESSION_GUARDED(s, export_snapshot(s, io_read)));
}

Status partial_read_import(Session *s, const PartialRead *read)
{
    session_enter(s);
    return leave(s, SESSION_GUARDED(s, import_snapshot(s, read)));
}
