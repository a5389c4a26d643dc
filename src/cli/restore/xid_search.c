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
#include "txn/commit_record.h"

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

/* Replaces *io_restore by that of the group, with its results. */
static Status recover_group(Ctx *cx, const XidSearch *s, GroupId group, Restore *io_restore, RecoveredFn *fn, void *arg)
{
    const Recovery recovery = recovery_of(s);
    TRY(copy_group(cx, s, io_restore, group, io_restore->finds_only ? COPY_NO_PAGES : COPY_ALL));
    const Status st = group == GROUP_HOME
                          ? recover_home(cx, &recovery, io_restore, fn, arg)
                          : recover_further_group(cx, &recovery, group, io_restore, fn, arg, io_restore);
    return st == ST_OK || st == ST_END ? st : backup_name_group(st, group, cx->err);
}

/* A commit with the wanted number. */
typedef struct Candidate {
    const char *database;
    GroupCommit at; /* its xid is TXN_NONE if the group has no such commit after the backup */
    RestoreTables tables;
    bool fits; /* It may have been made in the database. */
} Candidate;

static Status find_commit(Ctx *cx, const XidSearch *s, const Restore *wanted, Candidate *io_candidate)
{
    Restore r = *wanted;
    r.finds_only = true;
    r.changed_table = change_record_table;
    const Status st = recover_group(cx, s, io_candidate->at.group, &r, NULL, NULL);
    ASSERT(st != ST_OK);
    if (st != ST_END) {
        return st;
    }
    err_clear(cx->err);
    if (r.first_left_out.time_us >= s->label->stop_us) {
        io_candidate->at.commit = r.first_left_out;
        io_candidate->tables = r.tables;
    }
    return ST_OK;
}

/* RecoveredFn, in the candidate's group just before its commit. */
static Status judge(void *candidate, Ctx *cx, Engine *engine)
{
    Candidate *c = candidate;
    return restore_may_have_run_in(cx, engine, c->database, &c->tables, &c->fits);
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
    Candidate candidate = {.database = s->database, .at.group = group};
    TRY(find_commit(cx, s, wanted, &candidate));
    if (candidate.at.commit.xid.v != 0) {
        Restore before = restore_before_commit(wanted, &candidate.at.commit);
        TRY(recover_group(cx, s, group, &before, judge, &candidate));
    }
    if (!candidate.fits) {
        return ST_OK;
    }
    if (io_found->group != 0) {
        return refuse_twins(cx, s, io_found, &candidate.at);
    }
    *io_found = candidate.at;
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
