/*
 * session/engine/engine_int.h: an engine from inside: what sessions share. Private to session.
 *
 * Concurrency
 *  E1  `sessions_mutex` (RANK_SESSION) guards the table of sessions. A session found there is pinned before the mutex is let go;
 *      session_close takes it out of the table and waits until nobody has it pinned.
 *  E2  Deadlines are written by the session's thread and read by the timer thread, both through atomics: arming one takes no lock and no
 *      system call unless the timer thread sleeps for want of deadlines (timers.c).
 */
#ifndef RDB_SESSION_ENGINE_INT_H
#define RDB_SESSION_ENGINE_INT_H

#include "audit/record.h"
#include "auth/memo.h"
#include "base/map.h"
#include "bind/bind.h"
#include "catalog/catalog.h"
#include "exec/exec.h"
#include "os/thread.h"
#include "session/auth/credentials_int.h"
#include "session/access/firewall.h"
#include "session/cluster/locality.h"
#include "session/command.h"
#include "session/engine/encryption.h"
#include "session/engine/engine.h"
#include "session/engine/last_login.h"
#include "session/resources/governor.h"
#include "session/resources/shortage.h"
#include "session/session.h"
#include "session/stats/stats_int.h"
#include "settings/settings.h"
#include "session/engine/table_counts.h"
#include "types/datetime/timezone.h"

enum { ENGINE_SECRET_BYTES = 32 };

/* What the notification queues of all databases share (notify_queue.c). */
typedef struct NotifyHub {
    Budget *budget;
    Vfs *vfs;
    size_t limit_bytes;
    Budget room;      /* counts committed notifications against the limit; their memory is `budget`'s */
    Budget file_room; /* counts the bytes of those in files */
    _Atomic uint32_t is_evicting;
    _Atomic uint64_t next_serial;
    _Atomic int64_t next_warning_us;
    Mutex mutex;      /* guards the two maps */
    U64Map queues;    /* database -> NotifyQueue */
    U64Map listeners; /* pid -> NotifyListener */
} NotifyHub;
void notify_hub_init(NotifyHub *hub, Budget *budget);
void notify_hub_start(NotifyHub *hub, Vfs *vfs, TxnSystem *txns, size_t limit_bytes); /* before the first session */
void notify_hub_done(NotifyHub *hub);

/* routine/invoke.c: the kernels that call users' routines. */
STATUS routines_register(Registry *registry, Error *err);

typedef struct SharedPlans { /* plan_cache/shared_plans.h */
    Mutex mutex;             /* RANK_LEAF: all but `seen` */
    struct SharedText *buckets[1024];
    TAILQ_HEAD(, SharedText) by_age; /* the oldest first */
    size_t bytes;
    _Atomic uint16_t seen[16384];
} SharedPlans;

struct Engine {
    Budget budget; /* memory_limit and, beside it, the buffer pool */
    Log *log;
    Vfs *vfs;
    bool owns_vfs;
    bool has_threads;
    bool serves; /* EngineOptions */
    bool is_new; /* initialised by this opening */
    File *lock;
    ServerSettings *settings;
    Governor *governor;
    Shortage shortage; /* of `budget`, which is still charged when the governor has gone */
    const CommandDef *commands[AST_TAG_COUNT]; /* by tag; NULL = not known */
    const SessionModules *modules;
    const CopyOps *copy;
    const DdlOps *ddl;
    const struct Language *const *languages;
    Registry registry;
    TzCache *zones;
    SessionFacts index_facts; /* under which indexes compute their keys */
    BindIndexEnv index_env;
    Catalog *catalog;
    TxnSystem *txns;
    struct Feed *feed;
    struct Slots *slots;
    struct Subscriber *subscriber;       /* the workers of subscriptions */
    struct Cron *cron;                   /* the scheduler of pg_cron; NULL without threads */
    struct Replica *replica;             /* NULL on a single server (session/replica/replica_int.h) */
    const struct EngineCluster *cluster; /* EngineOptions */
    const struct ShardLinks *links;      /* EngineOptions, or those of debug_groups */
    struct LocalGroups *local_groups;    /* of debug_groups; otherwise NULL */
    struct Participants *participants;   /* the sessions that serve other groups; NULL without links */
    struct Decisions *decisions;         /* of distributed transactions; NULL without links */
    struct WideFunctions *wide_functions; /* the SQL functions that reach other groups; NULL without links */
    struct Partitioner *partitioner;     /* the partition manager; NULL unless the engine leads home */
    struct SequenceRanges *ranges;       /* that home has given to this group; NULL in home and without links */
    _Atomic bool is_follower;            /* read by engine_follows */
    uint8_t secret[ENGINE_SECRET_BYTES];
    int64_t start_us;        /* since 2000, as timestamps are */
    _Atomic int64_t load_us; /* when rustdb.conf was read last */
    _Atomic uint64_t
        type_changes; /* rises when a transaction commits that changed what types mean: plans are out of date */
    _Atomic uint64_t definitions; /* rises when a transaction with definitions commits: names may mean something else */
    _Atomic uint32_t definers;    /* transactions that may have committed definitions, and have yet to raise that */

    EngineEncryption encryption;
    struct Archiver *archiver; /* archiving.c; NULL without threads or with leaves_archive */

    struct AuditLog *audit;
    _Atomic AuditClasses audit_classes; /* of the setting `audit` */
    Memo audited_tokens;                /* the recent logins by token over HTTP -> the numbers of their records */

    void (*reload_asked)(void); /* EngineOptions */
    Mutex reload_mutex;         /* one engine_reload or ALTER SYSTEM at a time */
    const struct StartCheck *start_check; /* engine/start_check.h; under reload_mutex */

    Mutex sessions_mutex;
    U64Map sessions;                     /* pid -> Session */
    U64Map ended;                        /* database -> DatabaseCounts of its sessions that have ended */
    DatabaseCounts all_ended;            /* their sum, with that of databases that were dropped */
    U64Map role_counts, database_counts; /* OID -> number of sessions: of who logged in, whatever SET ROLE says */
    U64Map role_uses;                    /* OID -> RoleUse (role_limits.c) */
    int32_t last_pid;
    _Atomic uint32_t session_count;

    /* timers.c */
    OsThread *timer_thread;
    _Atomic uint32_t timer_state;
    _Atomic bool timer_stop;

    Mutex tables_mutex; /* guards `tables` */
    U64Map tables;      /* database and relation -> TableCounts (table_counts.c) */

    EngineCredentials credentials;
    SharedPlans shared_plans;

    struct CrashWatch *crash_watch;    /* of the background work */
    struct ProjectionHub *projections; /* NULL without threads */

    NotifyHub notify;
    EngineStats stats;
    Locality locality;
    LastLogins last_logins;
    struct BackupRecord *backups;
    struct BackupScheduler *backup_scheduler; /* NULL unless it serves the home group */
    StatementFirewall firewall;

    /* maintenance/auto_analyze.c */
    OsThread *analyze_thread;
    _Atomic uint32_t analyze_state;
    _Atomic bool analyze_stop;
    _Atomic int32_t analyze_pid; /* of the session that is analysing; 0 = none */
    _Atomic uint32_t analyze_database;
};

static inline AuditClasses engine_audit_classes(Engine *e)
{
    return atomic_load_explicit(&e->audit_classes, memory_order_relaxed); /* relaxed: it publishes nothing */
}

/* engine_is_follower for the paths of every statement. Acquire: who sees a leader sees all that its promotion has started. */
static inline bool engine_follows(const Engine *e)
{
    return UNLIKELY(atomic_load_explicit(&e->is_follower, memory_order_acquire));
}

/* Microseconds from 1970 to 2000, where SQL's timestamps begin. */
#define EPOCH_2000_US INT64_C(946684800000000)

/*
 * Runs `work` in a transaction of its own on the shared catalogs, and commits it unless `work` fails. cx->arena is the
 * transaction's meanwhile. The commit is durable when the log is up to *out_gate, which may be NULL.
 */
typedef Status EngineWork(void *arg, Ctx *cx, CatView *v);
STATUS engine_transact(Ctx *cx, Engine *e, EngineWork *work, void *arg, Lsn *out_gate);
STATUS engine_transact_in(Ctx *cx, Engine *e, Oid database, EngineWork *work, void *arg); /* 0 = in none */

typedef struct EngineDatabase {
    Oid oid;
    char name[CAT_NAME_MAX + 1];
} EngineDatabase;
/* `admin` is the name of the first superuser. */
typedef Status EngineDatabaseFn(Ctx *cx, Engine *e, const char *admin, const EngineDatabase *d);
/* Clears *io_complete if a database is damaged, or `fn` returns ST_RETRY for it. `doing` is for the log. */
STATUS engine_each_database(Ctx *cx, Engine *e, EngineDatabaseFn *fn, const char *doing, bool *io_complete);
/* Returns `st`, but only logs damage: a damaged catalog of one database does not keep the others from opening. */
STATUS engine_pass_over_damage(Ctx *cx, Engine *e, const char *doing, Status st);
/* Drops the temporary tables of all databases. No session may have any. */
STATUS engine_sweep_temporary(Ctx *cx, Engine *e);

/* Makes the engine the host of its lock manager (lock/lock_host.h). */
void locks_attach(Engine *e);

/* ---- the data directory (directory.c) ---- */

/* Locks the directory, checks or writes the format's version, empties "temp", writes rustdb.conf where there is none. */
STATUS directory_open(Engine *e, bool must_exist, Error *err);
/* Makes earlier programs refuse the directory. To be called before anything is written that they could misread. */
STATUS directory_raise_version(Engine *e, Error *err);
void directory_close(Engine *e);
enum { DIRECTORY_FILE_BYTES_MAX = 1 << 20 };
/* The whole file, or ST_FILE_NOT_FOUND. `out` is initialised by the caller. */
STATUS directory_read(Vfs *vfs, const char *name, StrBuf *out, Error *err);
STATUS directory_read_up_to(Vfs *vfs, const char *name, size_t bytes_max, StrBuf *out, Error *err);
/* The text of rustdb.auto.conf, which is empty if there is no such file. */
STATUS directory_read_auto_conf(Vfs *vfs, StrBuf *out, Error *err);
/* Appends the texts of the node's rustdb.conf and rustdb.auto.conf (engine.c). */
STATUS engine_read_conf_files(Engine *e, StrBuf *conf, StrBuf *auto_conf, Error *err);
/* Replaces the file as a whole, durably. */
STATUS directory_write(Vfs *vfs, const char *name, Str text, Error *err);

/* ---- sessions by pid (sessions.c) ---- */

/* A session's place in the table. */
typedef struct SessionEntry {
    bool listed;
    bool automatic;        /* it analyses tables by itself, and is in nobody's way */
    _Atomic uint32_t pins; /* E1 */
} SessionEntry;

void sessions_init(Engine *e);
void sessions_done(Engine *e); /* all are closed */
/* How many sessions there may be with this one; -1 = any number. */
typedef struct SessionLimits {
    int32_t of_role, of_database;
} SessionLimits;
STATUS sessions_add(Engine *e, Session *s, const SessionLimits *limits, Error *err); /* 53300 */
void sessions_remove(Engine *e, Session *s); /* returns when nobody has it pinned */
Session *sessions_find_locked(Engine *e, int32_t pid); /* NULL = none */
/* The role that has logged in as this pid; false: there is no such session. */
bool sessions_login_role(Engine *e, int32_t pid, Oid *out_role);
/* Calls fn for all of them, in no order, with sessions_mutex held: fn must be short and take no lock of a lower rank. */
void sessions_each(Engine *e, void (*fn)(void *arg, Session *s), void *arg);

/* ---- sessions of the engine's own (worker.c) ---- */

/* What a session of the engine's own logs in with; "" = there is no such database, or it takes no connections. */
typedef struct EngineNames {
    char admin[CAT_NAME_MAX + 1], database[CAT_NAME_MAX + 1];
} EngineNames;
STATUS engine_names(Ctx *cx, Engine *e, Oid database, EngineNames *out);

/* ---- timeouts (timers.c) ---- */

typedef enum TimerKind { TIMER_STATEMENT, TIMER_LOCK, TIMER_TRANSACTION, TIMER_KINDS } TimerKind;
typedef struct Timers {
    _Atomic int64_t deadline_us[TIMER_KINDS]; /* monotonic; 0 = none, or TIMER_FIRING, TIMER_FIRED */
    _Atomic uint32_t *intr;                   /* the session's interrupts */
    _Atomic bool wake_is_due;                 /* an interrupt was set, and the session has not been woken for it */
} Timers;
STATUS timers_start(Engine *e, Error *err);
void timers_stop(Engine *e);
/* Sets the interrupt bit of its kind when the time is over, within about 10 ms. */
void timer_arm(Engine *e, Timers *t, TimerKind kind, int64_t timeout_us);
/* Has the timer thread wake the session for an interrupt that is set already. Takes no lock, so a signal handler may call it. */
void timers_wake_session(Engine *e, Timers *t);
/* True also when it has fired. Relaxed: only the session itself changes a deadline from 0 or to 0. */
static inline bool timer_is_armed(const Timers *t, TimerKind kind)
{
    return atomic_load_explicit(&t->deadline_us[kind], memory_order_relaxed) != 0;
}
/* Afterwards the interrupt bit of its kind is clear and stays so: what could time out is over. */
void timer_disarm_armed(Timers *t, TimerKind kind);
static inline void timer_disarm(Timers *t, TimerKind kind)
{
    if (UNLIKELY(timer_is_armed(t, kind))) {
        timer_disarm_armed(t, kind);
    }
}

#endif
