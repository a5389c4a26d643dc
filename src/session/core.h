/*
 * session/core.h: what the files that run statements share. Private to them; what definitions and COPY see is services.h.
 *
 * Invariants
 *  S1  s->txn is there exactly when s->view has it (block_need, block_end).
 *  S2  Outside of a block a transaction lives no longer than the batch: a simple text, or all up to a Sync.
 *  S3  No execution outlives its transaction: whoever ends one drops the portals first.
 *  S4  After a call that failed session_error is set and what failed is undone (session_failed).
 */
#ifndef RDB_SESSION_CORE_H
#define RDB_SESSION_CORE_H

#include "base/try.h"
#include "plan/explain/explain.h"
#include "session/access/access_int.h"
#include "session/cluster/cluster_int.h"
#include "session/in_use.h"
#include "session/invalidation.h"
#include "session/log/statement_log.h"
#include "session/origin.h"
#include "session/past/as_of.h"
#include "session/plan_cache/plan_cache_int.h"
#include "session/resources/role_limits.h"
#include "session/routine/cache_int.h"
#include "session/settings/facts_int.h"
#include "session/statement/statement_int.h"
#include "session/transaction/block_int.h"
#include "session/trigger/triggers.h"

/* ---- temporary tables (temp.c) ---- */

STATUS temp_find(Session *s);          /* view.temp, as the catalog has it now */
STATUS temp_before_commit(Session *s); /* ON COMMIT */
STATUS temp_drop_all(Session *s);      /* DISCARD TEMP */
void temp_end(Session *s);             /* with the session */
/* Drops what sessions of a database have left that did not end: before there are others. `admin` is a superuser. */
STATUS temp_sweep(Ctx *cx, Engine *e, const char *admin, const char *database);

/* ---- statements that are not planned (command.c, set.c, prepare.c) ---- */

/* Indexes the commands of the session and of the modules by tag. */
void commands_init(Engine *e, const SessionModules *modules);
/* The columns that the statement will return; NULL = none. Lives in `arena`. */
STATUS command_columns(Session *s, const AstNode *tree, Arena *arena, const LogicalColumns **out);
/* Columns of type text. */
STATUS text_columns(Ctx *cx, Arena *arena, const char *const *names, uint32_t n, const LogicalColumns **out);
/* Runs it: rows by portal_add_row, the tag into p->tag. */
STATUS command_run(Session *s, Portal *p);

STATUS set_run(Session *s, const AstVariableSetStmt *stmt, char tag[TAG_BYTES]);
STATUS show_columns(Session *s, const AstVariableShowStmt *stmt, Arena *arena, const LogicalColumns **out);
STATUS show_run(Session *s, const AstVariableShowStmt *stmt, Portal *p);
STATUS alter_system_run(Session *s, const AstVariableSetStmt *stmt);
STATUS discard_run(Session *s, const AstDiscardStmt *stmt, char tag[TAG_BYTES]);
/* 42501 for a setting that is not for everybody. */
STATUS session_may_see(Session *s, Str name);
/* transaction_isolation and its like: the transaction has them, not the settings. */
bool setting_of_transaction(SettingId id);
/* With the transaction's level noted. Used by SET and set_config. */
STATUS session_set(Session *s, Str name, Str value, bool is_local);

STATUS cursor_find(Session *s, Str name, Portal **out); /* 34000 */
/* portal_start; a cursor that scrolls reads all its rows. */
STATUS cursor_start(Session *s, Portal *p);
/* For Portal.keeps_passed: it has given the rows of the chunk. */
STATUS cursor_note_passed(Portal *p, const Chunk *c);
/* frame_fetch */
STATUS cursor_fetch_row(Session *s, Portal *p, const AstFetchStmt *how, FrameCursorRow *out_row, uint64_t *out_n);
STATUS declare_run(Session *s, const AstDeclareCursorStmt *stmt, Portal *from);
STATUS fetch_run(Session *s, const AstFetchStmt *stmt, Portal *p);
STATUS close_run(Session *s, const AstClosePortalStmt *stmt, char tag[TAG_BYTES]);
/* current_of.c: ExecEnv.cursor_row; `arg` is the session. 34000, 24000. */
Status cursor_row(void *arg, const char *cursor, const CatRelation *rel, Tid *out_tid);
/* Notes where the row `row` of a chunk of the portal's stands. */
STATUS cursor_note_row(Portal *p, const Chunk *c, uint32_t row);
/* A SELECT that a portal with a name is to run. */
void cursor_wants_places(Session *s, Statement *st);
/* The same for a cursor of SQL or PL/pgSQL. One that does not collect all rows anyway is planned for its first ones. */
void cursor_prepare(Session *s, Statement *st, bool collects_rows);

/* Runs CALL; the portal has the plan of its arguments. */
STATUS call_run(Session *s, Portal *p, AstNode *tree);
STATUS prepare_run(Session *s, const AstPrepareStmt *stmt, const Statement *from, char tag[TAG_BYTES]);
STATUS deallocate_run(Session *s, const AstDeallocateStmt *stmt, char tag[TAG_BYTES]);
/* EXECUTE: the prepared statement and its arguments as texts, ready for portal_open. */
STATUS execute_args(Session *s, const AstExecuteStmt *stmt, Str text, Arena *arena, Statement **out_statement,
                    SessionValue **out_values);
/* What EXPLAIN does with p->plan in place of running it. `fills`: it is the INSERT of the query, not the query itself. */
typedef struct PlanShower {
    Status (*show)(void *arg, Session *s, Portal *p, bool fills);
    void *arg;
} PlanShower;
bool tree_creates_table_as(const AstNode *tree); /* CREATE TABLE AS or SELECT INTO */
/* Runs such a statement. `shower` may be NULL. */
STATUS create_as_run(Session *s, Portal *p, AstNode *tree, const PlanShower *shower);
/* Only shows its query. */
STATUS create_as_show(Session *s, Portal *p, AstNode *tree, const PlanShower *shower);
/* Runs a COMMAND_DEFINES statement. With a `shower` it is one for create_as_run. */
STATUS command_define(Session *s, Portal *p, AstNode *tree, const PlanShower *shower);
STATUS explain_columns(Session *s, const AstExplainStmt *stmt, Arena *arena, const LogicalColumns **out);
STATUS explain_run(Session *s, const AstExplainStmt *stmt, Str text, Portal *p);

/* ExplainOptions.actual; `arg` is the Exec. */
void explain_actual_of(void *arg, uint32_t node, ExplainActual *out);
/* Gives `show` the settings that affect plans and differ from their defaults. They live in the portal's arena. */
STATUS explain_list_settings(Session *s, Portal *p, ExplainOptions *show);

/* ---- the session (session.c, login.c, notice.c) ---- */

typedef struct Notices {
    struct Notice *first, **last;
    uint32_t n;
    struct WholeErrors *whole_errors; /* whole_error.h; NULL until an error is too long */
} Notices;

enum { QUERY_TEXT_BYTES = 1024 };

/* What a temporary table's ON COMMIT says: DROP, or else DELETE ROWS. */
typedef struct TempEnd {
    Oid table;
    bool drop;
} TempEnd;

typedef struct TempTables {
    bool used;   /* the session's schema has been made, perhaps by a transaction that did not commit */
    bool ending; /* it is being dropped: nothing interrupts that */
    bool is_suspect; /* lowered code may have named an object in it (access/authors.h) */
    bool has_objects;       /* as of the last commit */
    bool will_have_objects; /* if the commit that is under way succeeds */
    VEC(TempEnd) ends;
} TempTables;

/* For pg_stat_activity. The session writes it, and other threads read it, under SessionPrivate.activity_lock. */
struct Activity {
    char query[QUERY_TEXT_BYTES];
    uint64_t shown; /* counts the texts that `query` has held */
    uint32_t query_len;
    bool active;
    bool has_hidden; /* parts of the text */
    bool is_cut;     /* the text is longer than `query` */
    char block;      /* session_status */
    int64_t backend_start_us, xact_start_us, query_start_us, state_change_us;
    int64_t active_us, idle_in_transaction_us; /* in all, up to state_change_us */
    int64_t waited_us, wait_start_us;          /* of the active time, in waits that have ended; 0 = it does not wait */
    Oid role;
    char application[CAT_NAME_MAX + 1];
    SysIndexProgress index_progress;
    SysCopyProgress copy_progress;
};
bool sessions_activity(Engine *e, int32_t pid, struct Activity *out); /* a copy; false: there is no such session */

/* A text of the simple protocol, while it is being run. */
typedef struct SimpleText {
    Source *text;
    Portal *portal;
    Str submitted;        /* the text as it came, when it has gaps; in `scratch` */
    SessionValue *values; /* literals of `text` that are parameters; in `scratch` */
    uint32_t n_values;
    uint32_t text_at; /* its next statement */
} SimpleText;

/* Each folder declares its own part. The parts are embedded, so reaching one follows no pointer. */
typedef struct SessionPrivate {
    SessionOptions options; /* its strings are in `arena` */
    Arena arena;            /* lives as long as the session */
    Arena scratch;          /* cx->arena while no portal runs; emptied between batches */
    GuardOwner guard;       /* s->cx.guard points here */
    struct {
        Oid role;     /* who connected */
        Oid database; /* for other threads: catalog_in_database changes that of the view */
        bool is_superuser;
    } login;
    struct {
        bool underway;    /* a request of the client is being worked on, so a cancel request counts */
        bool undo_is_due; /* the last call failed, and what S4 says is yet to be done */
    } request;
    SimpleText simple;
    SessionReads reads;
    InUse in_use;
    TempTables temp;
    TempQuota temp_quota;
    AppliedOrigin origin;
    Notices notices;
    StrBuf report;

    SessionEntry entry;           /* engine/ */
    Timers timers;                /* engine/ */
    TableChanges changes;         /* engine/ */
    Block block;                  /* transaction/ */
    SessionConfig config;         /* settings/ */
    SessionNames names;           /* settings/ */
    SessionStatements statements; /* statement/ */
    SessionPlans plans;           /* statement/ */
    SessionPortals portals;       /* statement/ */
    PlanCache plan_cache;         /* plan_cache/ */
    Frame root_frame, *frame;     /* statement/; `frame` is the top of the stack */
    SessionAccess access;         /* access/ */
    SessionCluster cluster;       /* cluster/ */
    RoleShare role_share;         /* resources/ */
    AsOf as_of;                   /* past/ */
    RoutineCache routines;        /* routine/ */
    References references;        /* constraint/ */
    Triggers triggers;            /* trigger/ */
    SessionCapture capture;       /* feed/ */
    SessionAudit audit;           /* audit/ */
    StatementLog log;             /* log/ */
    SessionStats stats;           /* stats/ */
    SessionNotify *notify;        /* notify/; NULL until it first listens or notifies */
    struct Dblink *dblinks;       /* contrib/dblink/; its connections to other servers */
    struct Trial *trial;          /* monitor/advice/trial.h; NULL unless it plans with supposed indexes */

    Tally tally; /* s->cx.tally points here; other threads read it */
    SpinLock activity_lock;
    struct Activity activity;
} SessionPrivate;

/* Its role, database and settings; afterwards others see it. 53300 when role or database have as many sessions as they may. */
STATUS session_login(Session *s, const SessionOptions *o);
/* Every call that may fail begins with it: the last error is forgotten, a cancel request that came too late as well. */
void session_enter(Session *s);
/* ... and ends with it: on failure undoes what S4 says. */
Status session_leave(Session *s, Status st);
/* The work of such a call, between the two. After a failed assertion the session refuses all work (base/guard.h). */
#define SESSION_GUARDED(s, call) (UNLIKELY((s)->own->guard.failed) ? guard_error(&(s)->cx) : GUARDED(&(s)->cx, call))
/* The text that runs now, for pg_stat_activity, the log and the clock. */
void session_running(Session *s, Str text);
/* The same for one that is likely to be what ran last. */
void session_running_prepared(Session *s, Statement *st);
void session_idle(Session *s);
/* It works, though its client has asked for nothing: a transaction that was left open is rolled back. */
void session_busy(Session *s);

/* Is any interrupt set, masked or not? Relaxed: advisory. */
static inline bool interrupts_pending(const Session *s)
{
    return atomic_load_explicit(&s->intr, memory_order_relaxed) != 0;
}
/* Drops the interrupts that end only a statement. */
void interrupts_forget(Session *s);
/* Cancel requests count from now on, and statement_timeout starts unless it is running (since Parse or Bind). */
void interrupts_statement_begins(Session *s);
/* Within a transaction, transaction_timeout starts when it is turned on and stops when it is turned off; another value waits for the next one. */
void interrupts_settings_changed(Session *s);
/* SysSession.signal. */
STATUS interrupts_signal(Session *s, int32_t pid, bool terminate, int64_t wait_ms, bool *out_done);

void sys_init(Session *s); /* SysSession's functions (sys.c) */
void notices_done(Session *s);

#endif
