/*
 * distributed/backup/collect.c: home fetches the files of the further groups, and ends all logs at one moment (see backup.h).
 */
#include <stdio.h>

#include "base/minmax.h"
#include "distributed/backup/backup_int.h"
#include "txn/distributed.h"

/* ---- calls ---- */

static Status keep_answer(void *backup, GroupId group, Str answer)
{
    GroupBackup *b = backup;
    (void)group;
    strbuf_append(&b->answer, answer.p, answer.len);
    return b->answer.failed ? ctx_nomem(&b->session->cx, answer.len) : ST_OK;
}

static Status call(GroupBackup *b, const GroupList *groups, BackupOp op)
{
    const char request[BACKUP_REQUEST_BYTES] = {(char)op, (char)b->start, (char)b->verifies};
    strbuf_reset(&b->answer);
    return groups->n == 0 ? ST_OK
                          : remote_call(b->session, groups, CALL_BACKUP, CALL_OUTSIDE, (Str){request, sizeof request},
                                        keep_answer, b);
}

static Status call_one(GroupBackup *b, GroupId group, BackupOp op)
{
    return call(b, &(GroupList){1, {group}}, op);
}

/* For a call that each group answers with a size. */
static Status call_for_sizes(GroupBackup *b, const GroupList *groups, BackupOp op)
{
    TRY(call(b, groups, op));
    TRY(b->answer.len == groups->n * sizeof b->due_bytes ? ST_OK : backup_malformed(&b->session->cx));
    b->due_bytes = 0;
    for (uint32_t i = 0; i < groups->n; i++) {
        b->due_bytes += load_u64(b->answer.p + i * sizeof b->due_bytes);
    }
    return ST_OK;
}

/* ---- members ---- */

static Status read_members(void *out_members, Ctx *cx, CatView *v)
{
    return catalog_member_groups(cx, v, out_members);
}

Status backup_read_members(Ctx *cx, Engine *e, GroupList *out_members)
{
    return engine_transact(cx, e, read_members, out_members, NULL);
}

/* A member whose pages are not in the backup; 0 = none. */
static Status find_new_member(const GroupBackup *b, GroupId *out_group)
{
    Session *s = b->session;
    GroupList members = {0};
    TRY(backup_read_members(&s->cx, s->engine, &members));
    *out_group = 0;
    for (uint32_t i = members.n; i-- > 0;) {
        *out_group =
            members.v[i] != GROUP_HOME && !group_list_has(&b->opened, members.v[i]) ? members.v[i] : *out_group;
    }
    if (*out_group != 0 && (s->engine->links == NULL || engine_follows(s->engine) || session_group(s) != GROUP_HOME)) {
        const Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                                  "only the leader of home can back up a cluster with several groups");
        err_hint(&s->error, "Connect with cluster_route = leader.");
        return st;
    }
    return ST_OK;
}

Status group_backup_begin(Session *s, BackupStart start, bool verifies, GroupBackup *out_backup)
{
    GroupId unused = 0;
    GroupList further = {0};
    *out_backup = (GroupBackup){.session = s, .start = start, .verifies = verifies};
    strbuf_init(&out_backup->answer, &s->budget);
    TRY(find_new_member(out_backup, &unused));
    TRY(backup_read_members(&s->cx, s->engine, &further));
    group_list_remove(&further, GROUP_HOME);
    TRY(call_for_sizes(out_backup, &further, OP_SIZE)); /* with a group down it fails before anything is copied */
    return group_archives_check(s);
}

void group_backup_end(GroupBackup *b)
{
    const char request[BACKUP_REQUEST_BYTES] = {OP_CLOSE};
    if (b->opened.n > 0) {
        remote_tell(b->session, &b->opened, CALL_BACKUP, (Str){request, sizeof request});
    }
    if (b->session != NULL) {
        strbuf_done(&b->answer);
    }
}

/* ---- files ---- */

static Status next_of(GroupBackup *b, GroupId group, GroupFile *out_file)
{
    TRY(call_one(b, group, OP_NEXT));
    if (b->answer.len == 0) {
        return ST_END;
    }
    TRY(b->answer.len > sizeof out_file->bytes ? ST_OK : backup_malformed(&b->session->cx));
    const Str name = {b->answer.p + sizeof out_file->bytes, b->answer.len - sizeof out_file->bytes};
    TRY(backup_path_is_safe(name) ? ST_OK : backup_malformed(&b->session->cx));
    const int len =
        snprintf(out_file->path, sizeof out_file->path, BACKUP_GROUPS_FOLDER "/%u/%.*s", group, (int)name.len, name.p);
    b->reading = group;
    b->left_bytes = out_file->bytes = load_u64(b->answer.p);
    b->due_bytes -= MIN(b->due_bytes, out_file->bytes);
    return (size_t)len < sizeof out_file->path ? ST_OK : backup_malformed(&b->session->cx);
}

static Status members_changed(Session *s)
{
    const Status st = err_set(&s->error, ST_OBJECT_IN_USE, "the groups of the cluster have changed during the backup");
    err_hint(&s->error, "Repeat the backup.");
    return st;
}

static Status next_data_file(GroupBackup *b, GroupFile *out_file)
{
    GroupId group = 0;
    TRY(find_new_member(b, &group));
    if (group == 0) {
        return ST_END;
    }
    TRY(b->opened.n < GROUPS_MAX ? ST_OK : members_changed(b->session));
    group_list_add(&b->opened, group);
    TRY(call_one(b, group, OP_OPEN));
    const Status st = next_of(b, group, out_file);
    return st == ST_END ? backup_malformed(&b->session->cx) : st;
}

Status group_backup_next(GroupBackup *b, GroupFile *out_file)
{
    ASSERT(b->left_bytes == 0);
    if (!b->is_cut) {
        return next_data_file(b, out_file);
    }
    for (; b->n_done < b->opened.n; b->n_done++) {
        const Status st = next_of(b, b->opened.v[b->n_done], out_file);
        if (st != ST_END) {
            return st;
        }
        TRY(call_one(b, b->opened.v[b->n_done], OP_CLOSE));
    }
    return ST_END;
}

Status group_backup_read(GroupBackup *b, Str *out_piece)
{
    *out_piece = STR_LIT("");
    if (b->left_bytes == 0) {
        return ST_OK;
    }
    TRY(call_one(b, b->reading, OP_READ));
    TRY(b->answer.len > 0 && b->answer.len <= b->left_bytes ? ST_OK : backup_malformed(&b->session->cx));
    b->left_bytes -= b->answer.len;
    *out_piece = strbuf_str(&b->answer);
    return ST_OK;
}

/* ---- the cut ---- */

/* Home's commits are held. After a failure the others are released by group_backup_end. */
static Status stop_all(GroupBackup *b, StoreCopy *home, Lsn *out_stop)
{
    Session *s = b->session;
    const ShardLinks *links = s->engine->links;
    TRY(call(b, &b->opened, OP_HOLD));
    TRY(call_for_sizes(b, &b->opened, OP_STOP));
    TRY(store_copy_stop(&s->cx, home, out_stop));
    TRY(links->confirm_lead != NULL ? links->confirm_lead(links->arg, &s->cx, 0) : ST_OK);
    return call(b, &b->opened, OP_RELEASE);
}

static Status stop_at_one_moment(GroupBackup *b, StoreCopy *home, Lsn *out_stop)
{
    TxnSystem *txns = b->session->engine->txns;
    /* This call changes nothing. It finds a group that is down before any commit has to wait for that group. */
    TRY(call(b, &b->opened, OP_RELEASE));
    txn_hold_commits(txns);
    const Status st = stop_all(b, home, out_stop);
    txn_release_commits(txns);
    return st;
}

Status group_backup_cut(GroupBackup *b, StoreCopy *home, Lsn *out_stop)
{
    Session *s = b->session;
    GroupId newcomer = 0;
    TRY(b->opened.n > 0 ? stop_at_one_moment(b, home, out_stop) : store_copy_stop(&s->cx, home, out_stop));
    TRY(find_new_member(b, &newcomer));
    b->is_cut = true;
    return newcomer == 0 ? ST_OK : members_changed(s); /* K2 */
}
