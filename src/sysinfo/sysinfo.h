/*
 * sysinfo/sysinfo.h: PostgreSQL's functions of system information and administration: what needs catalog or session.
 *
 * Key idea: they are kernels like all others, registered from here (registry_add_kernels, registry_add_srfs); what they ask of the session
 * that runs them stands in a SysSession, to which SessionFacts.session points. So nothing below knows a session, and
 * a test can run them with a SysSession of its own.
 */
#ifndef RDB_SYSINFO_SYSINFO_H
#define RDB_SYSINFO_SYSINFO_H

#include "audit/record.h"
#include "auth/origin.h"
#include "catalog/catalog.h"
#include "os/net/socket.h"
#include "types/srf.h"

/* One row of pg_stat_progress_create_index. Commands and phases have the numbers that the view decodes. */
typedef enum SysIndexCommand {
    SYS_NO_INDEX_COMMAND,
    SYS_CREATE_INDEX,
    SYS_CREATE_INDEX_CONCURRENTLY,
    SYS_REINDEX,
    SYS_REINDEX_CONCURRENTLY,
} SysIndexCommand;
typedef enum SysIndexPhase {
    SYS_INDEX_INITIALIZING = 0,
    SYS_INDEX_WAIT_BEFORE_BUILD = 1,
    SYS_INDEX_BUILDING = 2,
    SYS_INDEX_WAIT_BEFORE_DEAD = 8,
    SYS_INDEX_WAIT_BEFORE_DROP = 9,
} SysIndexPhase;
typedef struct SysIndexProgress {
    SysIndexCommand command;
    SysIndexPhase phase;
    Oid table, index;
    int32_t step; /* of building, as pg_indexam_progress_phasename numbers them */
    int32_t locker_pid;
    uint32_t lockers_total, lockers_done;
    uint64_t blocks_total, blocks_done, tuples_total, tuples_done;
} SysIndexProgress;

/* One row of pg_stat_progress_copy, with the numbers that the view decodes. */
typedef struct SysCopyProgress {
    enum { SYS_NO_COPY, SYS_COPY_FROM, SYS_COPY_TO } command;
    enum { SYS_COPY_FILE = 1, SYS_COPY_PIPE = 3 } type;
    Oid table; /* 0 for a query */
    uint64_t bytes_done, bytes_total, tuples_done, tuples_excluded, tuples_skipped;
} SysCopyProgress;

/* One row of pg_stat_activity. Texts live until the call returns; times are microseconds since 2000-01-01 UTC, as everywhere here. */
typedef struct SysActivity {
    int32_t pid;
    Oid database, role;
    Str application, query;
    const char *state;                        /* "active", "idle", "idle in transaction", ... */
    const char *wait_event_type, *wait_event; /* NULL = none */
    Str client_address;                       /* "" = Unix socket */
    int32_t client_port;
    bool is_walsender;
    const NetTls *tls;                                                        /* NULL: not encrypted */
    int64_t backend_start_us, xact_start_us, query_start_us, state_change_us; /* 0 = none */
    uint64_t transaction;                                                     /* 0 = none */
    uint64_t query_id;                                                        /* 0 = none */
    uint64_t oldest_unseen; /* by its snapshot (TxnInfo); 0 = it has none */
    SysIndexProgress index_progress;
    SysCopyProgress copy_progress;
} SysActivity;

/* One row of pg_settings. */
typedef struct SysSetting {
    const char *name, *unit, *category, *short_desc, *extra_desc, *context, *vartype, *source;
    const char *min_value, *max_value, *boot_value, *reset_value; /* NULL = none */
    const char *const *enum_values;                               /* NULL-terminated, or NULL */
    Str setting;
    bool pending_restart;
} SysSetting;

/* One row of pg_prepared_statements. */
typedef struct SysStatement {
    Str name, text;
    int64_t prepared_us;
    const Oid *params;
    uint32_t n_params;
    bool from_sql;
    uint64_t generic_plans, custom_plans;
} SysStatement;

/* One row of pg_cursors. */
typedef struct SysCursor {
    Str name, text;
    int64_t created_us;
    bool holds, scrolls, binary;
} SysCursor;

/* One row of rustdb_resources. The name is that of a setting, and static. */
typedef struct SysResource {
    const char *name;
    int64_t used, limit, ceiling;
} SysResource;
enum { SYS_RESOURCES_MAX = 6 };

/* What a session has of sequences: for currval and lastval. Its owner ends it with u64map_done. */
typedef struct SysSequences {
    U64Map values; /* OID -> its last number here */
    Oid last;      /* whose number was taken last, 0 = none yet */
    int64_t statement_us; /* in a participant: the statement that took them */
} SysSequences;

/* Of random() and setseed; all zero = not seeded yet. */
typedef struct SysRandom {
    uint64_t state[2];
    int64_t uuid_ticks; /* of the last uuidv7(), in 4096ths of a millisecond; the next one has more */
    bool has_given_seed; /* so the client may count on the very numbers */
} SysRandom;
void sysinfo_seed(SysRandom *random, double seed); /* -1 to 1 */

struct FileSetting;

typedef struct SysSession {
    CatView *view;
    Oid session_role, role;
    int32_t pid;
    int64_t engine_start_us, config_load_us;
    int32_t trigger_depth;
    const struct DdlEvent *ddl_event; /* NULL unless an event trigger runs */
    SysSequences sequences;
    SysRandom random;
    const bool *read_only; /* the transaction */
    bool runs_live_query;  /* which must leave nothing behind, since it runs again and again */
    bool holds_loan;       /* nor must code that reads by a restore's loan (session/access/restoring.h) */
    const size_t *n_savepoints;
    const SessionOrigin *origin;
    const char *const *server_address; /* of SessionOptions */
    const int32_t *server_port;
    struct Vfs *directory;
    const struct RecordReshape *reshape; /* what rustdb_reshaped does (types/array/reshape.h); NULL = it must not be called */
    struct Bans *bans;
    struct BackupRecord *backups;
    void *arg;                  /* of the functions below */
    void (*revoked)(void *arg); /* session_note_revocation */
    /* Sends the client a WARNING. */
    void (*warn)(void *arg, const char *message);
    /* current_setting and set_config; *out_found false: no such setting. `out` gets what SHOW shows. */
    Status (*setting)(void *arg, Ctx *cx, Str name, StrBuf *out, bool *out_found);
    Status (*set)(void *arg, Ctx *cx, Str name, Str value, bool is_local);
    Status (*settings)(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const SysSetting *s), void *fn_arg);
    /* The lines of the configuration files as they are now (settings/file_report.h). */
    Status (*file_settings)(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const struct FileSetting *f), void *fn_arg);
    void (*current_query)(void *arg, StrBuf *out); /* appends all that the client has sent as one text */
    Status (*activity)(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const SysActivity *a), void *fn_arg);
    const struct SysCounts *counts; /* counts.h */
    /* Of this session alone. */
    Status (*statements)(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const SysStatement *st), void *fn_arg);
    Status (*cursors)(void *arg, Ctx *cx, Status (*fn)(void *fn_arg, const SysCursor *c), void *fn_arg);
    const struct SysStatementStats *statement_stats; /* statements.h */
    const struct SysGroups *groups; /* groups.h; NULL: there can be no other groups */
    /* pg_notify, pg_listening_channels, pg_notification_queue_usage. */
    Status (*notify)(void *arg, Str channel, Str payload);
    Status (*channels)(void *arg, Status (*fn)(void *fn_arg, Str channel), void *fn_arg);
    double (*notify_usage)(void *arg);
    /* session_audit_change (session/audit/audit.h), for a function that has changed roles or their tokens. */
    Status (*audit)(void *arg, AuditClass cls, Str object);
    struct AuditLog *audit_log;
    /* pg_cancel_backend (false), pg_terminate_backend (true). 42501 unless allowed. With wait_ms > 0 it is done once the session has ended. */
    Status (*signal)(void *arg, Ctx *cx, int32_t pid, bool terminate, int64_t wait_ms, bool *out_done);
    Status (*reload)(void *arg, Ctx *cx);
    Status (*encrypt)(void *arg, Ctx *cx, Str cipher, uint32_t *out_key_id); /* rustdb_encrypt */
    unsigned (*resources)(void *arg, SysResource out[SYS_RESOURCES_MAX]); /* returns how many */
    /* A timestamp, or NULL if the role has never logged in. */
    Status (*last_login)(void *arg, Ctx *cx, Oid role, HeapValue *out_time);
    /* The setting extension_directory as an absolute path in cx->arena; *out_path NULL: it is empty. */
    Status (*extension_directory)(void *arg, Ctx *cx, const char **out_path);
    Str (*log_directory)(void *arg); /* the setting, also if the role may not see it */
    /* The transaction has changed what sessions cache: session_note_definitions. */
    void (*defined)(void *arg);
} SysSession;

/* Appends the object in words, as pg_describe_object does ("table t", "constraint c on table t"); nothing when it is gone. */
STATUS sysinfo_describe(Ctx *cx, CatView *v, CatAddress object, StrBuf *sb);

/* 25006 in a live query: "cannot execute <what> in a live query". */
static inline Status sysinfo_refuse_in_live_query(const SysSession *s, Error *err, const char *what)
{
    if (s->holds_loan) {
        return err_set(err, ST_INSUFFICIENT_PRIVILEGE, "cannot execute %s in code that a restore lets read", what);
    }
    return s->runs_live_query ? err_set(err, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute %s in a live query", what)
                              : ST_OK;
}

/* Registers all of this module's functions. */
STATUS sysinfo_register(Registry *r, Error *err);

#endif
