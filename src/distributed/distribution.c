/*
 * distributed/distribution.c: the table by which transactions and statements reach the other groups.
 */
#include "catalog/shard/database_owner.h"
#include "distributed/define/shared_objects.h"
#include "distributed/distributed.h"

#include "distributed/activity.h"
#include "distributed/backup/backup.h"
#include "distributed/call/call.h"
#include "distributed/commit/commit.h"
#include "distributed/define/definition.h"
#include "distributed/events/events.h"
#include "distributed/home/home.h"
#include "distributed/link/hooks.h"
#include "distributed/link/shard_locks.h"
#include "distributed/roster/cluster_sql.h"
#include "distributed/sizes.h"
#include "distributed/wide/wide.h"
#include "distributed/write/write.h"

static Status define(Session *s, const char *name, const AstNode *tree, Str text, Status (*run)(Session *s, void *arg),
                     void *arg)
{
    Definition definition;
    if (tree != NULL && tree->tag == AST_DROP_ROLE_STMT) {
        TRY(definition_before_drop_role(s, (const AstDropRoleStmt *)tree));
    }
    if (catalog_view_is_placed(&s->view) && tree != NULL && definition_scope(tree) != DEFINES_IN_DATABASE) {
        return definition_run_shared(s, name, tree, text, run, arg);
    }
    const Status st = definition_begin(s, name, tree, text, &definition);
    return definition_end(&definition, st == ST_OK ? run(s, arg) : st);
}

/* The changes are gathered last, because deferred triggers may add to them. */
static Status before_commit(Session *s, bool *out_is_shared)
{
    TRY(remote_before_commit(s, out_is_shared));
    *out_is_shared |= capture_has_outbox(s);
    return *out_is_shared ? events_gather(s) : ST_OK;
}

static Status end_elsewhere(Session *s, Str name, bool commits, bool *out_is_found)
{
    TRY(shard_end_by_hand(s, name, commits, out_is_found));
    return *out_is_found ? ST_OK : shard_end_adopted(s, name, commits, out_is_found);
}

static Status end_prepared(Session *s, Txn **io_txn, bool commits)
{
    TRY(commits ? events_gather_prepared(s, *io_txn) : ST_OK);
    return shard_end_prepared(s, io_txn, commits);
}

static void roll_back_to(Session *s, uint32_t savepoint)
{
    wide_forget_keys(s);
    remote_roll_back_to(s, savepoint);
}

static void transaction_ended(Session *s, bool committed)
{
    wide_forget_keys(s);
    remote_transaction_ended(s, committed);
}

const Distribution DISTRIBUTION = {
    .before_statement = remote_before_statement,
    .has_written = remote_has_written,
    .note_temporaries = remote_note_temporaries,
    .before_commit = before_commit,
    .commit = shard_commit,
    .refuse_prepare = remote_refuse_prepare,
    .roll_back_to = roll_back_to,
    .transaction_ended = transaction_ended,
    .export_snapshot = remote_export_snapshot,
    .view_end = remote_view_end,
    .rest = remote_rest,
    .wide = &WIDE_OPS,
    .close_runs = participant_close_runs,
    .note_undo = participant_note_undo,
    .need_client = call_need_client,
    .keeps_event_order = participant_keeps_event_order,
    .place_temporaries = participant_place_temporaries,
    .writes_send = shard_writes_send,
    .writes_settle = shard_writes_settle,
    .writes_modes_set = shard_writes_modes_set,
    .writes_back = shard_writes_back,
    .writes_done = shard_writes_done,
    .first_snapshot = remote_first_snapshot,
    .import_snapshot = remote_import_snapshot,
    .view_begin = remote_view_begin,
    .lock_shards = shards_lock_statement,
    .lock_shards_of = shards_lock_all,
    .admit_client = shard_admit_client,
    .prepare_here = shard_prepare_here,
    .end_elsewhere = end_elsewhere,
    .end_prepared = end_prepared,
    .signal_elsewhere = activity_signal,
    .invoke = call_invoke,
    .sys_groups = &shard_sys_groups,
    .admit_notify = home_admit,
    .subscribe = home_subscribe,
    .unsubscribe = home_unsubscribe,
    .next_notification = home_next_notification,
    .define = define,
    .lock_table = definition_lock_table,
    .write_hooks = &shard_write_hooks,
    .each_sender = cluster_each_sender,
    .archives_lag_us = group_archives_lag_us,
};
