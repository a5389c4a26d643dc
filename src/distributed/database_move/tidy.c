/*
 * distributed/database_move/tidy.c: dropping a hidden copy, be it the source's after a move or what a failure has left.
 *
 * This task follows every change of the owner, whichever partition manager does it. So it also starts what the new
 * owner keeps only in memory.
 */
#include "distributed/database_move/database_move_int.h"
#include "distributed/databases/owners.h"
#include "session/engine/part.h"
#include "session/engine/table_counts.h"
#include "session/feed/feeds.h"

enum { OWNERSHIP_US = 1000 * 1000 };

/* ---- in the group of the copy ---- */

typedef struct Retiring {
    Ctx *cx;
    Oid database;
} Retiring;

static Status drop_consumer(void *retiring, FeedConsumer *c)
{
    const Retiring *r = retiring;
    const FeedConsumerDef *def = feed_consumer_def(c);
    return def->kind == FEED_PROJECTION && def->database == r->database ? feed_consumer_drop(r->cx, c) : ST_OK;
}

/* Counts that there is no memory for are lost, as they are in a crash. */
static void put_counts(Session *s, Oid database, StrBuf *out)
{
    TableCountsVec all = {.budget = &s->budget};
    (void)!table_counts_busy(s->engine, 0, &all);
    move_put(out, sizeof(TableCounts));
    for (size_t i = 0; i < all.n; i++) {
        if (all.v[i].database == database) {
            strbuf_append(out, &all.v[i], sizeof all.v[i]);
        }
    }
    VEC_DONE(&all);
}

/* The ownership lock waits for a change of the owner that is in doubt here. */
Status database_op_retire(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    const LockTag tag = catalog_ownership_tag(database);
    CatDatabaseOwner row;
    TRY(move_took_all(&s->cx, request));
    TRY(database_lock_fence(s, s->txn, database));
    TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_ACCESS_SHARE, LOCK_WAIT, OWNERSHIP_US));
    TRY(catalog_database_owner(&s->cx, &s->view, database, &row));
    if (row.owner == OWNER_NONE || row.owner == session_group(s)) {
        return err_set(&s->error, ST_OBJECT_IN_USE, "group %u does not have a hidden copy", session_group(s));
    }
    put_counts(s, database, answer);
    return feed_consumer_each(&s->cx, engine_feed(s->engine), drop_consumer, &(Retiring){&s->cx, database});
}

/* ---- in the owner ---- */

/* Another release may have other counts. */
static void take_counts(Session *s, Oid database, MoveMessage *m)
{
    const bool are_known = move_take(m) == sizeof(TableCounts);
    while (are_known && m->rest.len >= sizeof(TableCounts)) {
        TableCounts counts;
        memcpy(&counts, move_take_bytes(m, sizeof counts).p, sizeof counts);
        counts.database = database;
        table_counts_inherit(s->engine, &counts);
    }
}

/* The ownership lock waits until the change of the owner has committed here too (M4). */
Status database_op_settle(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    const LockTag tag = catalog_ownership_tag(database);
    CatDatabaseOwner row;
    (void)answer;
    TRY(lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_ACCESS_SHARE, LOCK_WAIT, OWNERSHIP_US));
    TRY(catalog_database_owner(&s->cx, &s->view, database, &row));
    if (row.owner != session_group(s)) {
        return err_set(&s->error, ST_OBJECT_IN_USE, "group %u does not own the database", session_group(s));
    }
    take_counts(s, database, request);
    return parts_database_arrived(s, database);
}

/* ---- the partition manager ---- */

static Status drop_copy(MoveCall *call, const PartitionTask *task)
{
    Session *s = call->session;
    CatDatabaseOwner row;
    GroupList members;
    TRY(session_begin_read_committed(s));
    TRY(catalog_lock_members(&s->cx, &s->view, false));
    TRY(catalog_member_groups(&s->cx, &s->view, &members));
    TRY(catalog_database_owner(&s->cx, &s->view, task->dbid, &row));
    if (row.copy_group == 0) {
        return ST_OK;
    }
    if (group_list_has(&members, row.copy_group)) {
        (void)database_call_begin(call, DB_RETIRE, row.database);
        TRY(move_call_group(call, row.copy_group, 0));
        strbuf_append(database_call_begin(call, DB_SETTLE, row.database), call->answer.p, call->answer.len);
        TRY(move_call_group(call, row.owner, 0));
        TRY(databases_drop_copy(s, &(GroupList){1, {row.copy_group}}, row.database));
    }
    row.copy_group = 0;
    TRY(databases_put_owner(s, &members, &row));
    TRY(database_move_reach(s, STAGE_DB_DROPPING));
    return session_commit(s);
}

Status database_copy_drop(Partitioner *p, Session *s, const PartitionTask *task)
{
    MoveCall call;
    jobs_report(p, "dropping the copy in group %u", task->from);
    database_call_init(&call, s);
    const Status st = drop_copy(&call, task);
    move_call_done(&call);
    return st;
}
