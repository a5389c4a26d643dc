/*
 * cli/restore/xid_search.c: see xid_search.h.
 */
#include "cli/restore/xid_search.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/try.h"
#include "cli/restore/one_group.h"
#include "distributed/backup/backup.h"
#include "storage/archive/text.h"
#include "storage/archive/upkeep.h"

Restore restore_before_commit(const Restore *wanted, const RestoreCommit *commit)
{
    Restore r = *wanted;
    r.target = RESTORE_TO_TIME;
    r.time_us = commit->time_us;
    r.before_ts = commit->ts;
    return r;
}

/* ---- one group in the destination ---- */

static Recovery recovery_of(const XidSearch *s)
{
    return (Recovery){s->destination->vfs, s->key_file, .is_temporary = true, .is_discarded = true, .is_quiet = true};
}

static Status list_files(Ctx *cx, const XidSearch *s, GroupId group, Manifest *io_part)
{
    for (size_t i = 0; i < s->manifest->files.n; i++) {
        if (!VEC_PUSH(&io_part->files, s->manifest->files.v[i])) {
            return ctx_nomem(cx, sizeof(ManifestFile));
        }
    }
    return manifest_keep_group(cx, io_part, s->further, group);
}

static Status copy_group(Ctx *cx, const XidSearch *s, const Restore *wanted, GroupId group, CopiedFiles files)
{
    Manifest part;
    TRY(destination_empty(cx, s->destination));
    manifest_init(&part, cx->budget);
    Status st = list_files(cx, s, group, &part);
    if (st == ST_OK) {
        st = destination_copy(cx, s->destination, s->backup, &part, files, NULL, NULL);
    }
    manifest_done(&part);
    if (st != ST_OK || group != GROUP_HOME) {
        return st;
    }
    return archive_take_keyring(cx, wanted->archive, s->label->history, s->label, s->destination->vfs);
}

/* out_commit->xid is TXN_NONE if the transaction does not commit in this group after the backup. */
static Status find_commit(Ctx *cx, const XidSearch *s, const Restore *wanted, GroupId group, RestoreCommit *out_commit)
{
    const Recovery recovery = recovery_of(s);
    Restore r = *wanted;
    r.finds_only = true;
    TRY(copy_group(cx, s, wanted, group, COPY_NO_PAGES));
    const Status st = group == GROUP_HOME ? recover_home(cx, &recovery, &r, NULL, NULL)
                                          : recover_further_group(cx, &recovery, group, &r, &r.first_left_out);
    ASSERT(st != ST_OK);
    if (st != ST_END) {
        return backup_name_group(st, group, cx->err);
    }
    err_clear(cx->err);
    *out_commit = r.first_left_out.time_us >= s->label->stop_us ? r.first_left_out : (RestoreCommit){0};
    return ST_OK;
}

typedef struct OwnerQuery {
    const char *database;
    GroupId owner;
} OwnerQuery;

/* RecoveredFn */
static Status read_owner(void *query, Ctx *cx, Engine *home)
{
    OwnerQuery *q = query;
    return restore_find_owner(cx, home, q->database, &q->owner);
}

/* *out_owner is 0 if there was no such database before the commit. */
static Status owner_before(Ctx *cx, const XidSearch *s, const Restore *wanted, const RestoreCommit *commit,
                           GroupId *out_owner)
{
    const Recovery recovery = recovery_of(s);
    Restore r = restore_before_commit(wanted, commit);
    OwnerQuery query = {.database = s->database};
    TRY(copy_group(cx, s, wanted, GROUP_HOME, COPY_ALL));
    TRY(recover_home(cx, &recovery, &r, read_owner, &query));
    *out_owner = query.owner;
    return ST_OK;
}

/* ---- all groups ---- */

static Status refuse_twins(Ctx *cx, const XidSearch *s, const GroupCommit *a, const GroupCommit *b)
{
    const Status st = err_set(cx->err, ST_INVALID_PARAMETER_VALUE,
                              "transaction %" PRIu64 " commits in two groups that have had database \"%s\": in group "
                              "%" PRIu32 " at %s, and in group %" PRIu32 " at %s",
                              a->commit.xid.v, s->database, a->group, moment_text(a->commit.time_us).text, b->group,
                              moment_text(b->commit.time_us).text);
    err_hint(cx->err, "Give --to-time, with a time just before the right one.");
    return st;
}

static Status refuse_absent(Ctx *cx, const XidSearch *s, const Restore *wanted)
{
    const Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "transaction %" PRIu64
                              " does not commit in database \"%s\" between the backup and the end of the archive",
                              wanted->xid.v, s->database);
    err_hint(cx->err, "If the server still runs, pg_switch_wal() archives its newest log. A group that was added after "
                      "the backup needs a later backup.");
    return st;
}

static Status search_group(Ctx *cx, const XidSearch *s, const Restore *wanted, GroupId group, GroupCommit *io_found)
{
    GroupCommit candidate = {.group = group};
    GroupId owner = 0;
    TRY(find_commit(cx, s, wanted, group, &candidate.commit));
    if (candidate.commit.xid.v != 0) {
        TRY(owner_before(cx, s, wanted, &candidate.commit, &owner));
    }
    if (owner != group) {
        return ST_OK;
    }
    if (io_found->group != 0) {
        return refuse_twins(cx, s, io_found, &candidate);
    }
    *io_found = candidate;
    return ST_OK;
}

Status xid_search_run(Ctx *cx, const XidSearch *search, const Restore *wanted, GroupCommit *out_found)
{
    GroupCommit found = {0};
    ASSERT(wanted->target == RESTORE_BEFORE_XID && wanted->archive != NULL);
    TRY(search_group(cx, search, wanted, GROUP_HOME, &found));
    for (size_t i = 0; i < search->further->n; i++) {
        TRY(search_group(cx, search, wanted, search->further->v[i], &found));
    }
    if (found.group == 0) {
        return refuse_absent(cx, search, wanted);
    }
    *out_found = found;
    return destination_empty(cx, search->destination);
}
