/*
 * sysinfo/groups.h: what the functions for sequences, sizes, sessions, locks and the archive ask of the other Raft
 * groups of a cluster.
 */
#ifndef RDB_SYSINFO_GROUPS_H
#define RDB_SYSINFO_GROUPS_H

#include "catalog/catalog.h"
#include "catalog/rights/named_key.h"
#include "lock/lock.h"
#include "sysinfo/counts.h"
#include "sysinfo/statements.h"
#include "sysinfo/sysinfo.h"
#include "txn/prepared/prepared.h"

/* In bytes. Of an index, `table` is the index. */
typedef struct SysSizes {
    int64_t table;
    int64_t indexes;
} SysSizes;

/* A frozen page takes no disk, but ctids count it. */
typedef enum SizeMeasure { MEASURE_DISK, MEASURE_LENGTH } SizeMeasure;

/* The numbers are sent. */
typedef enum AdvisoryAction { ADVISORY_LOCK = 1, ADVISORY_TRY, ADVISORY_UNLOCK, ADVISORY_UNLOCK_ALL } AdvisoryAction;

typedef struct AdvisoryRequest {
    AdvisoryAction action;
    LockScope scope;
    LockMode mode;
    LockTag tag;
} AdvisoryRequest;

/*
 * Acquires or releases an advisory lock for `owner` in this group. *out_is_done is false if the lock was not free, or
 * not held.
 */
STATUS sysinfo_advisory_here(Ctx *cx, LockOwner *owner, const AdvisoryRequest *request, bool *out_is_done);
/*
 * Acquires or releases an advisory lock as sysinfo_advisory_here does, for a session in a transaction, in whichever
 * group has the advisory locks.
 */
STATUS sysinfo_advisory(Ctx *cx, SysSession *session, const AdvisoryRequest *request, bool *out_is_done);

/* A version of a named key by its id, or if `id` is 0 the newest version of the key with this name. */
typedef struct SysKeyWish {
    Str name;
    Oid id;
    int32_t version;
} SysKeyWish;

typedef struct SysOpenKey {
    CatNamedKey key;
    int32_t version;
    SealKey secret;
} SysOpenKey;

/* Finds a named key in the view's group, checks that `role` may use it, and decrypts it. The caller wipes *out_key. */
STATUS sysinfo_open_key(Ctx *cx, CatView *v, Oid role, const SysKeyWish *wish, SysOpenKey *out_key);

/* One row of pg_stat_database. */
typedef struct SysDatabaseCounts {
    DatabaseCounts counts;
    uint32_t n_sessions;
} SysDatabaseCounts;

/* SysSession.groups; `arg` is the SysSession's. The sequences are permanent, and the caller has locked them. */
typedef struct SysGroups {
    /* As catalog_sequence_next, catalog_sequence_set and catalog_sequence_state, of the sequence in home. */
    Status (*sequence_next)(void *arg, Ctx *cx, const CatRelation *rel, int64_t *out_value);
    Status (*sequence_set)(void *arg, Ctx *cx, const CatRelation *rel, int64_t value, bool called);
    Status (*sequence_state)(void *arg, Ctx *cx, const CatRelation *rel, int64_t *out_last, bool *out_called);
    bool (*is_participant)(void *arg);
    Status (*advisory)(void *arg, Ctx *cx, const AdvisoryRequest *request, bool *out_is_done); /* in home */
    /* Turns the sizes in the own group into those in the cluster. `relation` is `table` or one of its indexes. */
    Status (*relation_sizes)(void *arg, const CatRelation *table, Oid relation, SizeMeasure measure,
                             SysSizes *io_sizes);
    Status (*database_sizes)(void *arg, Oid database, SizeMeasure measure, SysSizes *io_sizes);
    /* Has the other groups archive their commits, and warns of each that does not. */
    Status (*flush_archives)(void *arg);
    /* As SysSession.activity, lock_each and lock_blockers, over all groups. */
    Status (*activity)(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const SysActivity *a), void *fn_arg);
    Status (*locks)(void *arg, Ctx *cx, void (*fn)(void *fn_arg, const LockInfo *info), void *fn_arg);
    Status (*blockers)(void *arg, Ctx *cx, int32_t pid, void (*fn)(void *fn_arg, int32_t blocker_pid), void *fn_arg);
    /* The prepared transactions of other groups that this session can end. */
    Status (*prepared)(void *arg, Ctx *cx, PreparedVisit *fn, void *fn_arg);

    /* The rest concerns only the groups with placed databases, and the home group. */
    /* Opens a key as sysinfo_open_key does, if the session must get it from the home group. */
    Status (*open_key)(void *arg, const SysKeyWish *wish, SysOpenKey *out_key, bool *out_is_elsewhere);
    /* Gets the counts of a database if another group keeps them. */
    Status (*database_counts)(void *arg, Ctx *cx, Oid database, SysDatabaseCounts *out_counts, bool *out_is_elsewhere);
    /* Adds the sizes that sysinfo_add_assigned_sizes finds in the database's owner, if that is another group. */
    Status (*assigned_sizes)(void *arg, Oid database, Oid tablespace, SizeMeasure measure, SysSizes *io_sizes);
    /* Adds the entries of the other groups to the own ones, in cx->arena. */
    Status (*add_statements)(void *arg, Ctx *cx, bool with_texts, StatementRows *io_rows);
    Status (*reset_statements)(void *arg, Ctx *cx, const StatementKey *filter);
    /* Maps each role that has logged in to another group to the time of its last login there. */
    Status (*last_logins)(void *arg, Ctx *cx, U64Map *io_times);
} SysGroups;

/* Measures a relation and its indexes in the view's group. The sizes are zero if there is no such relation. */
STATUS sysinfo_relation_sizes(Ctx *cx, CatView *v, Oid relation, SizeMeasure measure, SysSizes *out_sizes);
/* Adds up the sizes of a database's tables and indexes in the view's group. */
STATUS sysinfo_database_sizes(Ctx *cx, CatView *v, Oid database, SizeMeasure measure, SysSizes *out_sizes);
/* Adds the sizes, in the view's group, of the relations of a database that name the tablespace. */
STATUS sysinfo_add_assigned_sizes(Ctx *cx, CatView *v, Oid database, Oid tablespace, SizeMeasure measure,
                                  SysSizes *io_sizes);

#endif
