/*
 * distributed/backup/backup.h: the further Raft groups in a backup of home. README.md tells why the result is
 * consistent.
 *
 *     (group_backup_next: "data" of each group) ... --> group_backup_cut --> (group_backup_next: the other files) ...
 */
#ifndef RDB_DISTRIBUTED_BACKUP_BACKUP_H
#define RDB_DISTRIBUTED_BACKUP_BACKUP_H

#include "backup/groups.h"
#include "backup/manifest.h"
#include "backup/start.h"
#include "distributed/remote.h"
#include "storage/archive/restore.h"

/* ---- in home ---- */

typedef struct GroupBackup {
    Session *session;
    BackupStart start;
    bool verifies;
    GroupList opened;
    bool is_cut;
    uint32_t n_done; /* after the cut: so many of `opened` have given all their files */
    GroupId reading;
    uint64_t left_bytes; /* of the file that is being read */
    uint64_t due_bytes;  /* an estimate of the files that have not begun; of logs only after the cut */
    StrBuf answer;
} GroupBackup;

typedef struct GroupFile {
    char path[BACKUP_PATH_BYTES]; /* in the backup */
    uint64_t bytes;
} GroupFile;

/*
 * Begins the backup of the further groups, and checks that all are up. Fails with 0A000 unless the session can back up
 * the whole cluster. Call group_backup_end after a failure too.
 */
STATUS group_backup_begin(Session *s, BackupStart start, bool verifies, GroupBackup *out_backup);

/*
 * Ends the backup, and releases the WAL that the groups hold for it. It keeps the session's error. A zeroed GroupBackup
 * is allowed.
 */
void group_backup_end(GroupBackup *b);

/*
 * Begins the next file. Returns ST_END, without an error, if no data file is left before the cut, or no file at all
 * after it.
 */
STATUS group_backup_next(GroupBackup *b, GroupFile *out_file);

/* Reads the next piece of the current file. It is valid until the next call, and empty at the file's end. */
STATUS group_backup_read(GroupBackup *b, Str *out_piece);

/*
 * Fixes the end of the log in all groups at one moment, and last that of `home`, as store_copy_stop does. If there are
 * several, all commits wait meanwhile.
 */
STATUS group_backup_cut(GroupBackup *b, StoreCopy *home, Lsn *out_stop);

/* ---- in a further group ---- */

/* Carries out one BackupOp for home. It handles CALL_BACKUP. */
CallHandler backup_serve;

/* Frees the backup state of a session that ends, and releases the commits that it holds back. */
void backup_session_ends(Session *s);

/* ---- the archives of the other groups; these do nothing unless the own group has one ---- */

/* Warns of each group whose log is not being archived. */
STATUS group_archives_check(Session *s);

/*
 * Makes each other group archive all its commits, and then warns as group_archives_check does. It implements
 * SysGroups.flush_archives.
 */
STATUS group_archives_flush(void *session);
/* Logs that the new member needs a new backup. */
void group_archives_note_member(Engine *e, GroupId group);

/*
 * Returns the greatest archive lag among the groups that answer: the time since a group's archive was last complete.
 * For a group without an archive, this engine's uptime counts as the lag.
 */
int64_t group_archives_lag_us(Ctx *cx, Engine *e);

/* ---- in a restore ---- */

/*
 * Prepares the restore of a further group's copy in `directory` to the same moment as home, and gives that copy the
 * archive's keyring. Call it once home has reached its recovery target, or with Restore.finds_only. The
 * caller frees out_restore->archive.
 */
STATUS restore_prepare_group(Ctx *cx, const Restore *home, GroupId group, const char *directory, Restore *out_restore);

/* Reports 0A000 for a group that is a member at the recovery target, but is not in the backup. */
Status restore_refuse_new_group(Error *err, GroupId group);

/*
 * Starts the partition manager, and waits until it has moved all shards and databases into home and retired the other
 * groups, in an engine that was opened with EngineOptions.restore. *out_is_whole is false if that has stopped making progress; a server then goes on
 * with it. Fails with 0A000 if a member is missing from the directory.
 */
STATUS restore_gather_groups(Ctx *cx, Engine *e, bool *out_is_whole);

/* Lists the further groups that are members at the recovery target, for a home that was restored alone. */
STATUS restore_further_members(Ctx *cx, Engine *e, GroupList *out_members);

/*
 * Tells whether a transaction of this engine's group that has changed these tables may have run in the database. That
 * is so if the group runs the database's sessions, unless the tables point to other databases only.
 */
STATUS restore_may_have_run_in(Ctx *cx, Engine *e, const char *database, const RestoreTables *tables, bool *out_may);
typedef Status RestoredDatabaseFn(void *arg, Ctx *cx, Engine *owner, const char *database);
/* Calls `fn` for each database of a further group in which a table has a history. The name lives in cx->arena. */
STATUS restore_each_database_with_history(Ctx *cx, Engine *home, RestoredDatabaseFn *fn, void *arg);
/* Counts the databases that a further group owns. */
STATUS restore_count_databases_away(Ctx *cx, Engine *home, uint32_t *out_count);
/*
 * Finds the engine in which a session can enter the database, which is `home` for an unknown one. All members must have
 * been opened, and not gathered yet.
 */
STATUS restore_engine_of_database(Ctx *cx, Engine *home, const char *database, Engine **out_engine);

#endif
