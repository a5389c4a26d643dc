/*
 * distributed/move/members.c: the tasks that change a group: founding, seeding, draining and retiring it.
 */
#include <stdio.h>

#include "distributed/backup/backup.h"
#include "distributed/commit/commit.h"
#include "distributed/move/partitioner_int.h"
#include "distributed/move/place.h"
#include "distributed/seed.h"
#include "session/worker.h"

enum {
    MEMBERS_LOCK_US = 500 * 1000, /* how long the manager waits for the lock behind DDL, while others wait behind it */
    SETTLE_POLL_US = 20 * 1000,
    SETTLE_POLLS = 15,
};

static void announce(Partitioner *p, const CatGroup *group)
{
    static const char *const states[] = {[GROUP_FORMING] = "is being founded",
                                         [GROUP_ACTIVE] = "takes shards",
                                         [GROUP_DRAINING] = "gives up its shards",
                                         [GROUP_RETIRED] = "is retired"};
    const ShardLinks *links = p->engine->links;
    char object[sizeof "group 4294967295"];
    (void)snprintf(object, sizeof object, "group %u", group->id);
    links->groups_changed(links->arg);
    partitioner_record(p, object, "%s", states[group->state]);
}

/* ---- groups that are no members ---- */

static Status put_in_home(void *arg, Ctx *cx, CatView *v)
{
    return catalog_put_group(cx, v, arg);
}

static Status change_in_home(Partitioner *p, CatGroup group)
{
    Lsn gate = LSN_NONE;
    TRY(engine_transact(&p->cx, p->engine, put_in_home, &group, &gate));
    TRY(engine_await_log(&p->cx, p->engine, gate));
    announce(p, &group);
    return ST_OK;
}

static bool is_serving(const Partitioner *p, const Roster *roster, uint32_t node)
{
    bool is = p->engine->cluster == NULL;
    for (uint32_t i = 0; i < roster->node_count; i++) {
        is |= roster->nodes[i].id == node && roster->nodes[i].state == ROSTER_SERVING;
    }
    return is;
}

static Status seed(Partitioner *p, CatGroup group, const Roster *roster, bool *out_waits)
{
    const ShardLinks *links = p->engine->links;
    if (!is_serving(p, roster, group.founder)) {
        group.state = GROUP_RETIRED;
        return change_in_home(p, group);
    }
    *out_waits = !links->is_replicated(links->arg, group.id);
    jobs_report(p, *out_waits ? "waiting for the replicas of group %u" : "copying the schema to group %u", group.id);
    if (!*out_waits) {
        TRY(shard_seed(&p->cx, p->engine, group.id));
        group.state = GROUP_ACTIVE;
        announce(p, &group);
        group_archives_note_member(p->engine, group.id);
    }
    return ST_OK;
}

/* ---- members ---- */

static Status lock_members(Session *s, GroupList *out_members)
{
    const LockTag tag = catalog_members_tag();
    const Status st = lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, MEMBERS_LOCK_US);
    if (st == ST_LOCK_NOT_AVAILABLE) {
        err_clear(&s->error);
        return err_set(&s->error, st, "an open transaction has run a definition or changed a reference table");
    }
    TRY(st);
    return catalog_member_groups(&s->cx, &s->view, out_members);
}

static Status commit_group(Partitioner *p, Session *s, const GroupList *members, const CatGroup *group)
{
    TRY(place_group(s, members, group));
    TRY(session_commit(s));
    TRY(engine_await_log(&s->cx, s->engine, session_gate(s)));
    announce(p, group);
    return ST_OK;
}

static Status change_member(Partitioner *p, Session *s, const PartitionTask *task)
{
    GroupList members;
    TRY(session_begin_read_committed(s));
    TRY(lock_members(s, &members));
    return commit_group(p, s, &members, &task->group);
}

static Status await_transactions(MoveCall *call, GroupId group)
{
    for (unsigned i = 0; i < SETTLE_POLLS; i++) {
        uint64_t is_settled = false;
        (void)move_call_begin(call, OP_SETTLED);
        TRY(move_call_group(call, group, CALL_OUTSIDE));
        TRY(move_call_numbers(call, 1, &is_settled));
        if (is_settled != 0) {
            return ST_OK;
        }
        TRY(partitioner_pause(&call->session->cx, SETTLE_POLL_US));
    }
    return err_set(&call->session->error, ST_LOCK_NOT_AVAILABLE, "transactions of group %u are in doubt", group);
}

static Status refuse_prepared(void *session, const PreparedInfo *p)
{
    return err_set(&((Session *)session)->error, ST_LOCK_NOT_AVAILABLE, "the prepared transaction \"%s\" has not ended",
                   p->gid);
}

/*
 * While the members are locked, the group can get neither shards nor a part in a transaction. The group does not take
 * part in this transaction either: once it is retired, nobody could tell it the decision.
 */
static Status retire(Partitioner *p, Session *s, const PartitionTask *task)
{
    GroupList members;
    ShardLayout layout;
    MoveCall call;
    jobs_report(p, "retiring group %u", task->group.id);
    TRY(session_begin_read_committed(s));
    TRY(shard_each_adopted(s, &s->cx, refuse_prepared, s)); /* before the lock, because it may stay for days */
    TRY(lock_members(s, &members));
    TRY(layout_load(&s->cx, s->engine, &layout));
    if (layout.is_partial || layout_uses(&layout, task->group.id)) {
        return ST_OK; /* a database has been copied meanwhile; the next pass sees it */
    }
    move_call_init(&call, s);
    const Status st = await_transactions(&call, task->group.id);
    move_call_done(&call);
    group_list_remove(&members, task->group.id);
    ASSERT(st != ST_OK ||
           lock_held(txn_lock_owner(s->txn), (LockTag[]){catalog_members_tag()}, LOCK_EXCLUSIVE)); /* V6 */
    return st == ST_OK ? commit_group(p, s, &members, &task->group) : st;
}

Status partitioner_change_group(Partitioner *p, const PartitionTask *task, const Roster *roster, bool *out_waits)
{
    const GroupState state = task->group.state;
    *out_waits = false;
    if (task->kind == TASK_SEED) {
        return seed(p, task->group, roster, out_waits);
    }
    if (task->kind == TASK_PUT && (state == GROUP_FORMING || state == GROUP_RETIRED)) {
        return change_in_home(p, task->group);
    }
    return partitioner_in_session(p, 0, task->kind == TASK_RETIRE ? retire : change_member, task);
}
