/*
 * session/engine/engine.h: one data directory, opened: everything below hangs off an Engine, and nothing is global.
 *
 * An engine is what PostgreSQL calls a cluster: several databases, one set of roles, one log. Sessions (session.h) run on it from any
 * thread. Several engines may live in one process; a second opener of the same directory is refused by a file lock.
 */
#ifndef RDB_SESSION_ENGINE_H
#define RDB_SESSION_ENGINE_H

#include "base/observe/log.h"
#include "base/status.h"
#include "base/str.h"
#include "os/file.h"
#include "storage/storage.h"

typedef struct Engine Engine;

typedef struct EngineOptions {
    const char *dir;             /* data directory; made and initialised when missing or empty; NULL = a temporary one */
    Vfs *vfs;                    /* instead of dir, for tests: a simulated disk */
    Log *log;                    /* NULL = nothing is logged */
    const char *admin;           /* when initialising: name of the superuser; NULL = "postgres" */
    const char *locale;          /* when initialising: that of the databases; NULL = "C.UTF-8" */
    const char *password;        /* when initialising: his password; NULL = none */
    const char *const *settings; /* name, value, ...: above rustdb.conf */
    uint32_t n_settings;         /* pairs */
    bool serves;                 /* a server's engine, which by default keeps an audit log and has automatic sizes */
    bool must_exist;             /* do not initialise */
    Budget *budget;  /* above the engine's; NULL = none. For tests, and for several engines that share a limit */
    bool no_threads; /* for tests: nothing runs in the background, timeouts neither */
    /* For a program that has more to read again than settings: pg_reload_conf() calls it after engine_reload, on the session's thread. May be NULL. */
    void (*reload_asked)(void);
    /*
     * For a program that ends when its engine has stopped (engine_state): StoreConfig.failed. NULL: statements get errors, and
     * nothing else happens.
     */
    void (*failed)(void);
    /* Opens a copy of a damaged directory in order to repair it, with no_threads. The engine can only be closed afterwards. */
    Salvage *salvage;
    /* Opens the copy of a backup that `rustdb restore` has made, and recovers it to a target. */
    struct Restore *restore;
    const char *key_home; /* for a copy: the directory that the settings for master keys refer to; NULL = its own */
    bool leaves_archive; /* for tools: the log is not archived, and what waits for the archive stays */
    /*
     * Opens the engine as a follower (session/replica/replica.h) on its node's log, which outlives it and holds the directory's lock and
     * keyring. NULL = a single server.
     */
    struct EntryLog *entry_log;
    Lsn recover_to;                      /* with entry_log: recovery ends here, at the end of a committed entry */
    const struct EngineCluster *cluster; /* with entry_log (session/replica/engine_cluster.h); may be NULL */
    const struct ShardLinks *links;      /* to the other groups (session/cluster/links.h); NULL: there can be none */
    uint32_t group; /* for a tool that opens one group without `links`: its number; 0 = the home group */
} EngineOptions;

/* engine_open is in boot/boot.h. */

/* May a directory that is to be initialised hold a file of this name already? */
bool engine_tolerates_file(const char *name);
/* All sessions are closed. With `checkpoint` a clean stop. */
void engine_close(Engine *e, bool checkpoint);
STATUS engine_checkpoint(Engine *e, Error *err);
/* ST_OK, or why the engine has stopped (failed log write): connections are to be closed without a reply. */
STATUS engine_state(Engine *e, Error *err);

bool engine_is_new(const Engine *e); /* the directory was initialised when it was opened */
Budget *engine_budget(Engine *e);    /* memory_limit: everything but the buffer pool */
Log *engine_log(Engine *e);
/* The most descriptors that temporary files keep: max_files_per_process, or less under a low limit of open files. */
uint32_t engine_temp_files_open_max(Engine *e);
Store *engine_store(Engine *e); /* wal_durable, wal_on_durable, wal_request: for gates */
/* The present name of the first superuser, in cx->arena. */
STATUS engine_admin_name(Ctx *cx, Engine *e, const char **out_name);

/*
 * A *branch* is a server on an overlay (os/overlay.h) of another directory, its *base*.
 *
 * vfs_root of a branch names the base, so nothing may be written by that path. cli/serve_branch.c has its settings.
 */
bool engine_is_branch(const Engine *e);
/* Returns whether a server has opened the engine, and not the library or the shell. */
bool engine_serves(const Engine *e);

/* Server-wide values of settings, in their base unit (bytes, microseconds, numbers, 0 and 1); strings are copied to out. */
int64_t engine_setting(Engine *e, const char *name);
STATUS engine_setting_text(Engine *e, const char *name, StrBuf *out);
struct ServerSettings *engine_settings(Engine *e); /* all of them, to be read (settings.h) */
/* Reads the configuration files again (SIGHUP); errors go to the log and change nothing. */
void engine_reload(Engine *e);

/* How many processors affinity and the cgroup's quota allow; at most a second old in a server. */
unsigned engine_processors(Engine *e);
/* The server's rows of rustdb_resources. */
typedef struct ServerUsage {
    uint32_t tokens_used, tokens, sessions, sessions_max;
} ServerUsage;
typedef struct ServerHooks {
    ServerUsage (*usage)(void *arg); /* Sessions call it, holding no lock. */
    void (*rest_idle)(void *arg);    /* Makes idle connections call session_rest soon. It must not lock or wait. */
} ServerHooks;
/* NULL takes them back, while no statement runs. */
void engine_set_server_hooks(Engine *e, const ServerHooks *hooks, void *arg);

/*
 * The verifier over everything (catalog_check); nobody else may be at work. Problems are counted and reported there; other statuses than
 * ST_OK: it could not be finished.
 */
typedef struct CatalogCheck CatalogCheck;
STATUS engine_check(Engine *e, CatalogCheck *check, Error *err);

/* ---- login ---- */

enum { ENGINE_RECORD_BYTES = 2048 };
typedef struct EngineLogin {
    uint32_t role; /* its OID */
    bool role_exists, may_login, superuser, expired;
    int64_t valid_until_us; /* these two as in CatAccount (catalog/rights/credentials.h) */
    uint64_t password_stamp;
    char record[ENGINE_RECORD_BYTES + 1]; /* password record (auth/password.h), "" = none */
    bool database_exists, database_allows;
    bool admin_has_password; /* ends trust on loopback */
} EngineLogin;
/* What authentication asks, as newest committed. An unknown role or database is no failure. */
STATUS engine_login(Ctx *cx, Engine *e, Str user, Str database, EngineLogin *out);
/* Notes, for rustdb_users, that the role with this OID has just logged in. Touches memory only. */
void engine_note_login(Engine *e, uint32_t role);
/* 32 random bytes of this directory, for scram_server_init. */
const uint8_t *engine_mock_secret(Engine *e);
/* Is `member` a member of `role`, directly or not? For host rules. */
bool engine_is_member(Ctx *cx, Engine *e, Str role, Str member);

/* ---- sessions by pid ---- */

/* A free pid (1 ..), for SessionOptions.pid. */
int32_t engine_new_pid(Engine *e);
/* Sets interrupt bits (INTR_*) of a session; false: there is none. */
bool engine_interrupt(Engine *e, int32_t pid, uint32_t bits);
uint32_t engine_session_count(Engine *e);

#endif
