/*
 * session/core.h: what the files that run statements share. Private to them; what definitions and COPY see is services.h.
 *
 * Terms
 *   Source     a parsed text and its statements
 *   Statement  one of them; a prepared statement is a Source of one, with a name
 *   Plan       a bound and planned statement: immutable, good as long as plan_lock says so
 *   Portal     one execution
 * Sources and plans are counted, by one session alone: no atomics. Who uses one holds it.
 *
 * Invariants
 *  S1  s->txn is there exactly when s->view has it (block_need, block_end).
 *  S2  Outside of a block a transaction lives no longer than the batch: a simple text, or all up to a Sync.
 *  S3  No execution outlives its transaction: whoever ends one drops the portals first.
 *  S4  After a call that failed session_error is set and what failed is undone (session_failed).
 */
#ifndef RDB_SESSION_CORE_H
#define RDB_SESSION_CORE_H

#include "base/guard.h"
#include "base/map.h"
#include "base/try.h"
#include "parse/scan.h"
#include "session/audit/session_audit.h"
#include "session/command.h"
#include "session/constraint/check_queue.h"
#include "session/engine/engine_int.h"
#include "session/feed/capture.h"
#include "session/in_use.h"
#include "session/invalidation.h"
#include "session/log/auto_explain.h"
#include "session/log/statement_log.h"
#include "session/statement/frame_statement.h"
#include "session/past/as_of.h"
#include "session/resources/role_limits.h"
#include "session/trigger/triggers.h"
#include "txn/foreign_key.h"
#include "txn/snapshot.h"
#include "types/text/encoding.h"

/* ---- frames (frame.c) ---- */

/* Who runs statements, and where their names are looked up. */
typedef struct Identity {
    Oid role, user; /* whose privileges count; current_user */
    bool superuser;
    const Oid *path;
    unsigned n_path;
} Identity;

struct Frame {
    Session *session;
    Frame *parent; /* NULL: the root frame, in which the client's statements run */
    uint32_t depth;
    FrameOptions options;
    bool restricted; /* functions must not change who we are and what names mean */
    bool defines;
    bool confined;         /* see frame_confine */
    size_t settings_mark;  /* of the frame that confines */
    size_t n_defined;      /* its statements keep off the first so many of SessionPrivate.defined */
    const Plan *plan;      /* that frame_execute runs */
    bool has_savepoint;
    Oid user;        /* current_user, whatever the settings say; 0 = they decide */
    /* access/authors.h */
    bool is_lowered; /* it, or one below it, runs a lower role's code for a protected role */
    Oid author;      /* that code is restricted to what this role may do as well; 0 = it is not */
    Oid starter;     /* the current role before the code that this very frame has lowered; 0 = none */
    /* access/caller.h */
    Oid caller;        /* current_user as PostgreSQL would have it, if the rule has changed that; otherwise 0 */
    bool serves_key;   /* this frame or one around it has that option */
    bool filters_rows; /* a policy has called the code that runs */
    bool restores;   /* the client's statement is part of a superuser's restore (bind/routine/restore.h) */
    bool in_routine; /* it, or one below it, runs a function, a procedure or a DO block */
    bool read_only;  /* its statements read by outer_view */
    bool keeps_view; /* it, or one below it, gives the transaction its view back (R5) */
    TxnNested outer_view;
    Portal *outer_live;
    CatReadSet *outer_reads;
    uint64_t written; /* for txn_expression */
    /* Of the statement that it runs now (frame_statement.c): */
    Portal *portal;
    const Portal *computing; /* whose rows are being computed: that portal, or a cursor that it fetches from */
    const FrameVariables *variables;
    bool opens_cursor;
    uint64_t rows_wanted; /* of the statement that frame_run starts; 0 = all */
    const GivenRelations *tables; /* the transition tables of a trigger */
    uint64_t events_from; /* its first position in References.events */
    Arena arena;
    Arena *outer_arena;
    Identity outer;
};
void frames_init(Session *s);
/*
 * The top frame runs an owner's code for another role. So nothing in it may leave behind what would later run with that
 * role's rights: settings end with the frame, and deferred triggers, held cursors, prepared statements and temporary
 * objects are refused.
 */
void frame_confine(Frame *f);
/* 42501 in a confined frame: "cannot <action> within security-restricted operation". */
STATUS frame_refuse_if_confined(Session *s, const char *action);
/* Frees the frames that an internal error has left on the stack. */
void frames_abandon(Session *s);
/* The portal of the innermost statement that is running; NULL = none. */
const Portal *frames_portal(const Session *s);
/* The plan of that statement, or of the cursor that it fetches from; NULL = it has none. */
const Plan *frames_plan(const Frame *f);
/* Sets p->params from the variables of the top frame. */
STATUS frame_read_variables(Session *s, Portal *p);

/* ---- names of statements and portals (names.c) ---- */

typedef struct Named {
    struct Named *next; /* of the same hash */
    const char *name;
} Named;
/* By name; the objects live elsewhere. */
typedef struct NameTable {
    U64Map map;
} NameTable;
Named *names_find(const NameTable *t, const char *name);
MUST_CHECK bool names_add(NameTable *t, Named *n); /* there is none of this name; false: no memory */
void names_remove(NameTable *t, Named *n);
/* Calls fn for all, in no order, until it fails. */
STATUS names_each(const NameTable *t, Status (*fn)(void *arg, const Named *n), void *arg);
/* Any of them, NULL when there are none: for dropping all. */
Named *names_any(const NameTable *t);

/* ---- texts, statements, plans (statement.c) ---- */

struct Plan {
    Arena arena; /* of `logical` */
    uint32_t references;
    LogicalStatement *logical;
    PhysicalPlan *physical;
    uint64_t pages; /* of its tables when it was made */
    /* It was made under these. */
    Oid role;
    Oid author;        /* of BindEnv */
    uint64_t caller;   /* caller_hash */
    bool narrow_reads; /* of PlanSettings */
    bool reads_past;   /* of BindEnv */
    bool has_variables; /* its parameters are the variables of a routine */
    bool has_rules;     /* a target has rules, which apply or not by `is_replica` */
    bool is_replica;
    bool is_rewritten;  /* it cannot run by itself: see statement/rewritten.h */
    Oid written_catalog; /* BindRewrite.catalog */
    uint64_t path_serial;
    uint64_t type_changes; /* Engine.type_changes */
    uint64_t definitions;  /* for plan_refresh_bound */
    uint64_t cache_clears; /* SessionPrivate's; counts if it depends on the role, or with names_relations */
    bool has_folded_routine; /* an immutable function of a user ran while it was made, or an inlined one read 'now' */
    bool names_relations;  /* by literals, as in nextval('s') */
    CatReadSet reads;      /* of binding, planning and the check of privileges */
    /* Its relations were locked and found unchanged in this state of this transaction: nothing to ask again. */
    uint64_t locked_serial;
    Plan *uncut; /* plan_uncut; NULL = none so far */
    struct PlanDescendants *descendants; /* statement/plan_tables.c */
    /* The transaction's locks and catalog_generation, before its relations were last found unchanged. */
    LockMark checked_locks;
    uint64_t checked_generation;
    bool knows_descendants;
    bool lacks_uncut; /* plan_uncut has found that there can be none */
    uint32_t runs_unmeasured; /* transactions since `pages` was compared with the present */
    Exec *resting; /* the last execution, for the next one; NULL = none. Otherwise the plan is in own->rested */
    size_t resting_bytes;
    Plan *rested_before, *rested_after;
    Plan *next_variant; /* statement/plan_variants.h; this plan holds it */
    uint64_t variant;
    /* statement/kept_plans.h */
    Statement *keeper; /* NULL = none */
    Plan *kept_before, *kept_after;
    size_t kept_bytes;
    bool was_used;
    uint64_t
        rights_serial; /* SessionPrivate's when the role was last found to be allowed what it does; 0 = not asked yet */
};

typedef struct KeptPlans {
    Plan *front, *back;
    size_t count, bytes;
} KeptPlans;

typedef struct TextSlots { /* statement/text_slots.h */
    struct CachedText *v;
    uint32_t n, n_sources, hand;
    size_t bytes; /* of the sources */
    uint64_t clock;
} TextSlots;

struct Statement {
    Named named; /* of a prepared one */
    Source *source;
    AstNode *tree;    /* NULL: an empty text */
    Str text;         /* its part of the source's text */
    const Oid *given; /* types of $1.. as the client gave them, 0 = to be inferred */
    uint32_t n_given;
    Plan *plan; /* the last one made; NULL = none is kept, or a statement that is not planned */
    /* Of prepared ones, what the first analysis found: it must not change. */
    bool analysed;
    const Oid *params;
    uint32_t n_params;
    const LogicalColumns *columns; /* NULL: returns no rows */
    bool from_sql;
    bool is_cursor; /* portals with names run it: its plans say where their rows stand */
    bool wants_first_rows; /* of PlanSettings */
    bool takes_rows;   /* BindEnv.params_are_rows */
    Source *for_rows; /* its copy that takes rows (param_rows.c); NULL = none has been needed */
    int64_t prepared_us;
    uint64_t allowed_at; /* Engine.definitions when the statement firewall last allowed it; 0 = never */
    uint64_t generic_plans, custom_plans;
    uint64_t fingerprint; /* 0 until statement_fingerprint is asked */
    bool hides_nothing;   /* its text is known to have no password */
    uint64_t shown;       /* own->shown when its text was the one in `activity` */
};

struct Source {
    Arena arena;
    uint32_t references;
    Str text; /* a zero byte behind it */
    Statement *statements;
    uint32_t n;
    /* Of one that is kept for texts that differ in literals only (text_cache.c): */
    const ScanGap *gaps;
    uint32_t *gap_params; /* for each its parameter's number, 0 = another text must have the same literal there */
    uint32_t n_gaps, n_params;
};

/* source_new for a client's text, which is read by standard_conforming_strings. The first says whether that matters. */
bool source_has_old_strings(const Session *s, Str text);
STATUS source_of_client(Session *s, Str text, Source **out);
/* source_new for a text that was written here, perhaps with stored expressions in it. */
STATUS source_own(Session *s, Str text, Source **out);
/* For a part of a text that is parsed already (PREPARE): a source of its own with a copy of the tree. */
STATUS source_copy(Session *s, const Source *from, const AstNode *tree, Str text, Source **out);
Source *source_hold(Source *source);
/*
 * normalize_fingerprint of st->text, computed once. A statement from the text cache has the text with which it was
 * first parsed: that differs from the submitted one only in literals and comments, so both normalize alike.
 */
uint64_t statement_fingerprint(Statement *st);

/* ---- foreign keys, and unique ones that can wait (references.c) ---- */

typedef struct References {
    ExecReferences hooks;
    CheckQueue events;  /* of the statement that runs */
    U64Map constraints; /* statements by constraint */
} References;

/* What waits for COMMIT, and what SET CONSTRAINTS has said in this transaction (deferred.c). */
typedef struct DeferredState DeferredState;
typedef struct Deferred {
    CheckQueue events;
    VEC(DeferredState) states; /* current ones, and those that savepoints may return to */
    U64Map current;            /* constraint -> index in `states` */
    uint64_t clock;            /* counts the modes that were set */
    uint32_t n_firing;         /* loops over `events` that are under way: a trigger may run SET CONSTRAINTS */
} Deferred;
typedef struct DeferredMark {
    uint64_t events_end;
    size_t n_states;
    uint64_t queued; /* the end of References.events */
} DeferredMark;
void deferred_init(Session *s);
void deferred_done(Session *s);
STATUS deferred_add(Session *s, const RefEvent *e);
DeferredMark deferred_mark(const Session *s);
void deferred_back_to(Session *s, DeferredMark mark);

void references_init(Session *s);
void references_done(Session *s);
void references_clear(Session *s); /* forgets its statements: names may mean other things now */
Status references_changed(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);
Status references_moved(void *arg, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row);
bool session_is_replica(const Session *s); /* by session_replication_role */
/* Is the constraint due at COMMIT, as things are set in this transaction? */
bool references_are_deferred(Session *s, const CatConstraint *c);
/* A value of a column as a parameter of the same SQL type, whose physical form may be another. */
STATUS references_param(Session *s, const ValueType *from, const HeapValue *v, const ValueType *to, ExprParam *out);
/* unique_keys.c */
STATUS references_settle_repeated(Session *s, const CatRelation *rel, const CatConstraint *c, const RefEvent *e);
Status references_repeated(void *arg, const CatRelation *rel, unsigned index, BTreeBytes key, Tid tid);
/* Queues a copy of the event, for the end of the statement or for COMMIT. */
STATUS references_add_event(Session *s, bool deferred, const RefEvent *e);
STATUS references_settle_event(Session *s, const RefEvent *e);
STATUS references_settle_deferred(Session *s); /* before a commit */
/* After a rollback to a savepoint. */
void references_back_to(Session *s, DeferredMark mark);
void references_end(Session *s);
STATUS references_set_mode(Session *s, const AstConstraintsSetStmt *stmt);

/* ---- routines (routine/) ---- */

typedef struct RoutineCache {
    U64Map cached;        /* by a hash of OID and actual types */
    U64Map is_protected;  /* by role (access/authors.h) */
    U64Map authors;       /* by object (access/authors.h) */
    uint64_t generation;  /* session_generation when it was last emptied */
    bool is_stale;        /* it is to be emptied whatever the generation */
} RoutineCache;
void routines_forget(Session *s);
void routines_done(Session *s);
/* Runs CALL; the portal has the plan of its arguments. */
STATUS call_run(Session *s, Portal *p, AstNode *tree);

/* ---- temporary tables (temp.c) ---- */

STATUS temp_find(Session *s);          /* view.temp, as the catalog has it now */
STATUS temp_before_commit(Session *s); /* ON COMMIT */
STATUS temp_drop_all(Session *s);      /* DISCARD TEMP */
void temp_end(Session *s);             /* with the session */
/* Drops what sessions of a database have left that did not end: before there are others. `admin` is a superuser. */
STATUS temp_sweep(Ctx *cx, Engine *e, const char *admin, const char *database);

/* ---- LISTEN and NOTIFY (notify.c) ---- */

typedef struct SessionNotify SessionNotify;
/* All three take effect when the transaction commits. */
STATUS notify_listen(Session *s, Str channel);
STATUS notify_unlisten(Session *s, Str channel);          /* p NULL: all */
STATUS notify_send(Session *s, Str channel, Str payload); /* 22023 */
/* Calls fn for the channels that the session listens on, oldest first, until it fails. */
STATUS notify_each_channel(Session *s, Status (*fn)(void *arg, Str channel), void *arg);
/* Has the transaction run any of the three? */
bool notify_is_pending(const Session *s);
typedef struct NotifyMark {
    size_t n_actions, n_sent;
} NotifyMark;
NotifyMark notify_mark(const Session *s);
void notify_back_to(Session *s, NotifyMark mark);
/* These two are for sessions that have own->notify. No statement may run between them. 54000: the queue is full. */
STATUS notify_before_commit(Session *s);
void notify_end(Session *s, bool committed);
void notify_done(Session *s); /* with the session */

/* ---- texts that come again (text_cache.c) ---- */

/*
 * As source_new, but a text that was seen lately, up to some of its literals, comes with its plan; those literals are then the parameters
 * in own->values. Forgotten when a definition or a setting changes under which the other constants were read or the plan was made.
 */
STATUS source_cached(Session *s, Str text, Source **out);
/* The same for a text of at most one statement that has parameters of its own: it is kept by its exact text. */
STATUS source_parameterized(Session *s, Str text, Source **out);
/* Instead of one that came with parameters and could not be opened with them: the text as it was written. */
STATUS source_plain(Session *s, Source **io_source);
/* Is this failure of opening a statement of the source followed by source_plain and another try? */
bool source_is_tried_plain(const Source *source, const Error *err);
void source_cache_clear(Session *s);

/* The planned statement inside DECLARE, EXPLAIN or CREATE TABLE AS, whose parameters are theirs; a SELECT INTO as it is; NULL for all others. */
AstNode *tree_query(AstNode *tree);
/* May it run in a read-only transaction? Planned ones are asked by their plan. */
bool tree_is_harmless(const Session *s, const AstNode *tree);

/*
 * A plan of the statement that is good now and may be run, its relations locked in this transaction: the one it has, or a new one. Holds a
 * reference for the caller. session_prepare has been called.
 */
STATUS plan_get(Session *s, Statement *st, Plan **out_plan);
Plan *plan_keep(Plan *p);
const LogicalColumns *plan_columns(const Plan *p); /* that its statement returns */
/* Begins an execution of the plan: the one that rests, or a new one. */
STATUS plan_start(Session *s, Plan *p, ExecEnv *env, Exec **out);
/* Ends one; unless it `failed` it may rest for the next time. NULL is allowed. */
void plan_end(Session *s, Plan *p, Exec *e, bool failed);
void plans_forget_rested(Session *s);
void plan_clear(Plan *p); /* lets go of all but its arena; it has no execution and no uncut plan */
/* Another plan in place of *io_plan, for one execution with these parameters (PhysicalPlan.wants_params). */
STATUS plan_with_params(Session *s, const Statement *st, const ExprParam *params, Plan **io_plan);
/* plan_new with relations that are known by names of their own; NULL = none. */
STATUS plan_new_over(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given,
                     const GivenRelations *over, Plan **out_plan);
/* Fills st->params and st->columns: for Parse and Describe. */
STATUS statement_analyse(Session *s, Statement *st);
/* A text of one statement, or none, parsed and analysed. *out is the caller's to release, also after a failure unless it is NULL. */
STATUS statement_new(Session *s, Str text, const Oid *types, uint32_t n, Source **out);
/* The same for the unnamed statement, which may come from the cache of texts. */
STATUS statement_cached(Session *s, Str text, const Oid *types, uint32_t n, Source **out);
STATUS statement_add(Session *s, const char *name, Statement *st);    /* 42P05 */
STATUS statement_find(Session *s, const char *name, Statement **out); /* 26000 */
void statements_drop_all(Session *s);
STATUS columns_copy(Ctx *cx, Arena *a, const LogicalColumns *from, const LogicalColumns **out);

/* ---- portals (portal.c) ---- */

typedef enum PortalKind {
    PORTAL_EMPTY,
    PORTAL_PLANNED, /* rows come from an execution */
    PORTAL_ROWS,    /* rows are ready: SHOW, EXPLAIN, and executions whose rest was kept */
    PORTAL_COMMAND, /* returns none: definitions, SET, ... */
    PORTAL_COPY,
} PortalKind;

struct Portal {
    Named named;
    Session *session;
    PortalKind kind;
    bool begun;
    bool done;
    bool told;      /* ... and the caller knows */
    bool broken;    /* it failed */
    bool active;    /* it is running inside another statement */
    bool pinned;    /* a loop reads it, and will close it */
    bool modifies;  /* INSERT, UPDATE, DELETE or MERGE */
    bool is_measured; /* a client runs it, and it has not been counted yet (stats/) */
    bool copy_done; /* all data went through */
    bool
        ends_text; /* the last statement of a simple text, or one that must run alone: what was implicit ends with it */
    Statement *statement; /* source held */
    Plan *plan;
    Arena arena; /* everything below; cx->arena while it runs */
    const LogicalColumns *columns;
    const SessionValue *values; /* [statement->n_params] of a command, for its tree_query */
    ExprParam *params;
    uint32_t n_params;
    ExecEnv env;
    Exec *exec;
    TxnView view; /* of `exec`, while `aside` */
    bool aside;   /* other statements have begun since: it goes on under its own view */
    /* The chunk that is being given out, and how much of it was. */
    const Chunk *chunk;
    uint32_t given;
    Chunk slice;
    uint16_t *slice_rows;
    /* PORTAL_ROWS: rows of texts, or what executions gave; NULL: none */
    Chunk **rows;
    uint32_t n_rows, rows_at, rows_cap;
    ExecKept *kept;
    uint64_t kept_at;  /* its next row */
    uint64_t run_rows; /* rows of this run */
    uint64_t changed;  /* rows that it inserted, updated or deleted */
    uint32_t level;    /* Block.savepoints_made when it was made */
    StatementUsage *earlier_runs; /* NULL: it has never been suspended */
    int64_t created_us;
    Oid opened_for; /* authors_lowered_for when it was made */
    /* Cursors (cursor.c): */
    bool scrolls;      /* all rows are in `kept`, to be read in any order */
    bool binary;       /* who fetches without naming formats gets the binary ones */
    bool holds;        /* WITH HOLD: when its transaction commits, what is left is kept, */
    bool held;         /* which has happened: it outlives transactions */
    uint64_t held_by;  /* Block.n_ended when the commit began that held it */
    uint64_t position; /* rows before the next one */
    bool keeps_passed;   /* it does not scroll, but may still be asked to go back (cursor.c) */
    ExecKept *passed;    /* for that, copies of all rows that it has given; NULL = none so far */
    size_t passed_bytes; /* about what they take */
    struct CursorLayouts *layouts; /* cursor_layout.h; NULL: no column has a composite type */
    Tid *places; /* [plan->physical->n_places] where the row given last stands, for WHERE CURRENT OF; NULL: none was */
    Copy *copy;
    struct ParamFeed *feed; /* of a statement that takes rows; otherwise NULL */
    PortalAudit audit;
    AutoExplain explained;
    void *note;
    char tag[TAG_BYTES];
    Portal **holder;     /* of a direct one: the caller's pointer, NULL once the portal is closed */
    Portal *prev, *next; /* of the session */
};

/* exec_next of a portal with a `feed`: never answers EXEC_BLOCKED. */
STATUS param_rows_next(Portal *p, Chunk **out_chunk, ExecAnswer *out_answer);
/* session_run within the session's guard. `feed` is NULL unless the statement takes rows. */
STATUS direct_run(Session *s, Statement *st, const SessionValue *params, uint32_t n_params, struct ParamFeed *feed,
                  Portal **holder);

/* Statements that it has caused must not close it. */
bool portal_is_in_use(const Portal *p);

static inline const CopyOps *portal_copy_ops(const Portal *p)
{
    return p->session->engine->copy;
}

/* Before a client gets anything of the statement. */
static inline Status portal_audit(Session *s, Portal *p)
{
    return UNLIKELY(p->audit.due != 0) ? audit_portal_record(s, p) : ST_OK;
}

/* A portal for a statement, with its columns known; params are copied. `name` NULL: it has none, and the caller keeps it. */
STATUS portal_open(Session *s, const char *name, Statement *st, const SessionValue *values, uint32_t n_values,
                   Portal **out);
/*
 * The statement's plan and parameters into the portal; a plan for just these values where that may be a better one. 08P01, and what input
 * functions say.
 */
STATUS portal_plan(Session *s, Portal *p, Statement *st, const SessionValue *values, uint32_t n);
/* For a command: a plan of its query, or of what it has made of that, and p->params for it. `over` as for plan_new_over. */
STATUS portal_plan_query(Session *s, Portal *p, AstNode *query, const GivenRelations *over);
/* The same for a query with the text and the parameters of another statement, `of`. */
STATUS portal_plan_query_of(Session *s, Portal *p, const Statement *of, const SessionValue *values, AstNode *query,
                            const GivenRelations *over);
void portal_close(Session *s, Portal *p);
/* Takes its snapshot now rather than when the first row is asked for. */
STATUS portal_start(Session *s, Portal *p);
/* Runs what is left of it to its end, and keeps the rows. */
STATUS portal_collect(Portal *p);
/* Moves the next n rows (0 = all) to the end of `to`; NULL: drops them. *out_n: how many there were. */
STATUS portal_take(Session *s, Portal *p, uint64_t n, Portal *to, uint64_t *out_n);
/* The next rows, at most n (0 = any number), valid until it runs again; NULL at the end. */
STATUS portal_pull(Session *s, Portal *p, uint64_t n, const Chunk **out_chunk);
/* Keeps the rows that it has left, so that it can outlive its transaction. */
STATUS portal_hold(Portal *p);
/* Copies rows of a chunk, from `skip` on, to the end of a portal's rows. */
STATUS portal_keep(Portal *p, const ValueType *types, const Chunk *from, uint32_t skip, uint32_t n);
/* At commit: collects what cursors WITH HOLD have left. */
STATUS portals_hold(Session *s);
void portals_unhold(Session *s); /* the commit has failed after all */
/* Also those that are held. */
void portals_close_all(Session *s, const Portal *keep);
/* Drops those made since the savepoint number `level` (from 1; 0: all). `keep` stays: the one that ends the transaction. */
void portals_drop(Session *s, uint32_t level, const Portal *keep);
/* Another statement is about to take the transaction's view: who reads by it keeps it for himself. */
void portals_give_way(Session *s, const Portal *running);
STATUS portal_find(Session *s, const char *name, Portal **out); /* 34000 */
/* A row of texts for PORTAL_ROWS (p NULL = NULL), as many as the portal has columns. */
STATUS portal_add_row(Portal *p, const Str *values);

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
/* damaged_pages.c: ExecEnv.skips_damaged; `arg` is the session. */
bool skips_damaged_page(void *arg, Ctx *cx);
/* current_of.c: ExecEnv.cursor_row; `arg` is the session. 34000, 24000. */
Status cursor_row(void *arg, const char *cursor, const CatRelation *rel, Tid *out_tid);
/* Notes where the row `row` of a chunk of the portal's stands. */
STATUS cursor_note_row(Portal *p, const Chunk *c, uint32_t row);
/* A SELECT that a portal with a name is to run. */
void cursor_wants_places(Session *s, Statement *st);
/* The same for a cursor of SQL or PL/pgSQL. One that does not collect all rows anyway is planned for its first ones. */
void cursor_prepare(Session *s, Statement *st, bool collects_rows);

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

/* ---- transaction blocks (txn_block.c) ----
 *
 *             BEGIN                 error
 *   NONE ------------> OPEN -----------------> FAILED
 *    ^  ^               |  ^--- ROLLBACK TO ----|
 *    |  `-- COMMIT, ROLLBACK                    |
 *    `--------------- COMMIT, ROLLBACK ---------'
 *
 * IMPLICIT is NONE within a simple text of several statements: BEGIN makes it OPEN with what ran before; after COMMIT or ROLLBACK the next
 * statement is in a new implicit transaction.
 */
typedef enum BlockState { BLOCK_NONE, BLOCK_IMPLICIT, BLOCK_OPEN, BLOCK_FAILED } BlockState;

/* Subscripts of enumerated settings. */
enum { SYNCHRONOUS_COMMIT_OFF = 4 };
typedef enum DebugExecution {
    DEBUG_NORMAL,
    DEBUG_SMALL_VECTORS,
    DEBUG_EQUAL_HASHES,
    DEBUG_FILES,
    DEBUG_ALL
} DebugExecution;
typedef enum Isolation {
    ISOLATION_SERIALIZABLE,
    ISOLATION_REPEATABLE_READ,
    ISOLATION_READ_COMMITTED,
    ISOLATION_READ_UNCOMMITTED
} Isolation;

typedef struct Savepoint {
    /* From 1, never given twice in a transaction. Portals and settings note the last number, so RELEASE has nothing to hand over. */
    uint32_t number;
    char *name;
    TxnSavepoint txn;
    NotifyMark notify;
    bool read_only; /* the mode then: READ ONLY that is set later ends with the savepoint, however that ends */
    DeferredMark deferred;
    CaptureMark capture;
    uint64_t audit_seq; /* SessionAudit.last_seq */
} Savepoint;

typedef struct Block {
    BlockState state;
    /* A transaction has begun as SQL sees it (now() is fixed); Session.txn comes with the first statement that needs it. */
    bool begun;
    Isolation isolation;
    bool read_only, deferrable;
    VEC(Savepoint) savepoints;
    uint32_t savepoints_made;
    uint64_t n_ended;    /* transactions of the session so far; the first is that of its login */
    uint32_t only_bound; /* of its statements: begun by Bind, and never executed */
    bool pipelined;      /* a statement has been completed in it */
    uint32_t statements; /* that took a snapshot so far; with the first the modes are settled */
    bool types_changed;  /* session_types_changed */
    bool defined;        /* it ran definitions: when it commits, all sessions look again at what they made of names */
    bool revoked;        /* session_note_revocation */
    uint32_t settings_level; /* what settings_begin_level was told last */
    uint64_t
        serial; /* rises with each transaction, rollback to a savepoint and definition: plans are looked at again */
} Block;

/* A transaction, for reading catalogs at least. */
STATUS block_need(Session *s);
/* ... and in it a new statement of `running` (NULL = none): snapshot and command. Other portals give way. */
STATUS block_statement(Session *s, const Portal *running);
/* Commits or rolls back whatever is open; portals but `keep` go. On failure it is rolled back, and the error says why. */
STATUS block_commit(Session *s, const Portal *keep);
void block_abort(Session *s, const Portal *keep);
/* After a failed call: a block becomes FAILED and is rolled back to its last savepoint, anything else ends. */
void block_failed(Session *s);
/* The same without regard to savepoints: the whole transaction is rolled back. */
void block_failed_whole(Session *s);
/* 25P02 unless the block is sound or the statement ends it. */
STATUS block_admits(Session *s, const AstNode *tree);
STATUS block_run(Session *s, const AstTransactionStmt *stmt, const Portal *p, char tag[TAG_BYTES]);
/* A part of a statement that can be undone alone: a savepoint without a name. `fails`: back to where it began. `p`: the statement's own. */
STATUS block_inner_begin(Session *s);
STATUS block_inner_end(Session *s, bool fails, const Portal *p);
/* transaction_isolation, transaction_read_only, transaction_deferrable of the transaction that has begun; value.p NULL: RESET. */
STATUS block_set_mode(Session *s, Str name, Str value);
/* SET TRANSACTION and SESSION CHARACTERISTICS. */
STATUS block_set_modes(Session *s, const AstList *modes, bool is_session);
/* SET TRANSACTION SNAPSHOT. */
STATUS block_import_snapshot(Session *s, Str name);
/* 25006 in a read-only transaction. */
STATUS block_may_write(Session *s, const char *command);
/* The settings note what changes from now on at the block's level. */
void block_note_settings(Session *s);
const char *isolation_name(Isolation i);

/*
 * Around the commit of definitions, up to the rise of Engine.definitions. A reader of events waits for that: the commit
 * may be durable sooner, and must not be judged by the privileges that it has taken away.
 */
static inline void definer_enter(Engine *e, bool defines)
{
    if (UNLIKELY(defines)) {
        guard_hold();
        atomic_fetch_add(&e->definers, 1);
    }
}

static inline void definer_leave(Engine *e, bool defines)
{
    if (UNLIKELY(defines)) {
        atomic_fetch_sub(&e->definers, 1);
        guard_release();
    }
}

/* ---- the session (session.c, login.c, facts.c, notice.c) ---- */

typedef struct Notice {
    struct Notice *next;
    SessionNotice notice;
} Notice;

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

typedef struct ClientEncoding {
    Converter converter;      /* in use while facts.client_converter points to it */
    uint64_t settings_serial; /* that it was chosen by */
} ClientEncoding;

typedef struct SessionPrivate {
    SessionOptions options; /* its strings are in `arena` */
    Arena arena;            /* lives as long as the session */
    Arena scratch;          /* cx->arena while no portal runs; emptied between batches */
    bool listed;
    _Atomic uint32_t pins;
    Timers timers;
    bool underway;    /* a request of the client is being worked on, so a cancel request counts */
    bool undo_is_due; /* the last call failed, and what S4 says is yet to be done */
    Block block;
    _Atomic uint32_t replica_use; /* a ReplicaUse (replica/replica_int.h) */
    _Atomic bool is_mobile;       /* it will leave when its transaction has ended (cluster/carry.h) */
    uint64_t mobile_at;           /* Block.n_ended when that was last said */
    bool has_defined;             /* some transaction of it has run definitions */
    UsedGroups used_groups;
    struct {
        uint64_t definitions; /* Engine.definitions + 1 when `shards` was computed; 0 = never */
        uint64_t shards, told;
    } map_version; /* cluster/cluster_key.h */
    Txn *last_txn; /* one that has ended, of which the next is made */
    Lsn gate;

    /* What facts, role and path were made from. */
    uint64_t settings_serial, definitions, generation;
    bool names_are_old;     /* role and path are to be looked up */
    bool runs_as_authors;   /* code_privileges is `author` (access/code_privileges.h) */
    uint16_t n_maintained;  /* tables whose maintenance has begun (access/safe_path.h) */
    uint16_t n_safe_paths;  /* that have begun (access/safe_path.h) */
    Oid loaded_table;       /* the setting restoring_table (access/restoring.h) */
    uint64_t rights_serial; /* rises whenever they are: since then the role may have lost or got privileges */
    NameHooks names;
    TimeZone timezone; /* s->facts.timezone points here */
    ClientEncoding client;
    VEC(Oid) path;
    uint64_t path_serial;             /* a hash of the path, plus the number of times that types have changed */
    char role_name[CAT_NAME_MAX + 1]; /* of s->role */
    Oid login_role;                   /* who connected */
    Oid login_database;               /* for other threads: catalog_in_database changes that of the view */
    NameTable known_roles;            /* which role a name in `role` and `session_authorization` was when it was set */
    FirewallCache firewall;
    bool login_superuser;
    bool user_superuser; /* of s->session_role, whom SET SESSION AUTHORIZATION changes */
    int64_t statement_timeout_us, lock_timeout_us, transaction_timeout_us;
    Log log; /* the engine's with the session's own log_min_messages */
    LogSource log_source;
    GuardOwner guard;            /* s->cx.guard points here */
    StatementLog statement_log;
    TempQuota temp_quota;
    Isolation default_isolation;
    bool default_read_only, default_deferrable;
    size_t work_mem_bytes; /* under auto, what an operator is sure of */
    bool work_mem_is_auto;
    RoleShare role_share;
    uint32_t threshold_divisor;
    DebugExecution debug_execution;
    ExecParallel parallel; /* as the settings allow, on a machine with any number of processors */
    PlanSettings planning;
    AsOf as_of;

    /* Texts, statements, portals. */
    Source *text;     /* of the simple protocol, being run */
    uint32_t text_at; /* its next statement */
    Portal *simple;   /* its portal */
    NameTable statements, portals;
    Portal *all_portals;
    Portal *running; /* that a call is in now */
    Portal *live;    /* whose execution reads by the view that the transaction has now */
    Statement *unnamed;
    Portal *unnamed_portal;
    Portal *free_portal;
    Plan *free_plan;
    Source *free_source;
    struct {
        Plan *oldest, *newest;
        size_t bytes;
    } rested; /* the plans with an execution that rests */
    KeptPlans kept_plans;
    TextSlots texts;
    uint64_t immutable_calls; /* of routines */
    uint64_t cache_clears;    /* counts source_cache_clear */
    uint64_t own_definitions; /* rises with that, and with session_own_definitions_changed */
    Oid created_as; /* the table of CREATE TABLE AS, while the INSERT that fills it is planned; otherwise 0 */
    uint64_t unnamed_cursors;
    Str submitted;        /* the text as it came, when it has gaps; in `scratch` */
    SessionValue *values; /* literals of `text` that are parameters; in `scratch` */
    uint32_t n_values;
    uint64_t cached_definitions, cached_generation; /* when `texts` was last used */
    SessionReads reads;

    RoutineCache routines;
    References references;
    Deferred deferred;
    Triggers triggers;
    VEC(Oid) defined; /* the relations that running definitions have open (in_use.c) */
    InUseFilling filling;
    Frame root_frame, *frame; /* `frame` is the top of the stack */
    TableChanges changes;
    struct Trial *trial; /* advice/trial.h; NULL unless it plans with supposed indexes */
    struct BackupSource *backup_source; /* shard/backup; NULL unless it gives its group's files to a backup */
    struct Mover *mover; /* shard/move; NULL unless it takes part in a move */
    SessionCapture capture;
    struct {
        _Atomic Oid id;      /* of the replication origin that it has set up; 0 = none. Other sessions read it */
        uint64_t remote_lsn; /* is stored for that origin by each commit that has written; 0 = nothing is */
    } origin;
    SessionAudit audit;
    bool automatic; /* it analyses tables by itself, and is in nobody's way */
    TempTables temp;
    struct Coordinator *coordinator; /* shard/remote.h; NULL until it first uses another group */
    struct Participant *participant; /* NULL unless it serves the session of another group */
    uint64_t n_confirmed; /* of Block.n_ended: transactions whose answers need no round of this group */
    struct ShardWrites *shard_writes; /* shard/write/write.h */
    SessionNotify *notify; /* NULL until it first listens or notifies */

    Notice *notices, **last_notice, *told; /* `told`: the one given out last */
    uint32_t n_notices;
    struct WholeErrors *whole_errors; /* whole_error.h; NULL until an error is too long */
    StrBuf report;

    SessionStats stats;
    uint64_t shown; /* number of the text in `activity` */
    /* For pg_stat_activity: read by other threads, `activity` under the lock. */
    Tally tally; /* s->cx.tally points here */
    SpinLock activity_lock;
    struct Activity {
        char query[QUERY_TEXT_BYTES];
        uint32_t query_len;
        bool active;
        bool has_hidden; /* parts of the text */
        bool is_cut;     /* the text is longer than `query` */
        char block;      /* session_status */
        int64_t backend_start_us, xact_start_us, query_start_us, state_change_us;
        int64_t active_us, idle_in_transaction_us; /* in all, up to state_change_us */
        Oid role;
        char application[CAT_NAME_MAX + 1];
        SysIndexProgress index_progress;
        SysCopyProgress copy_progress;
    } activity;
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

void facts_init(Session *s);
/* From now on the settings mean this role by its name, even if the name becomes another's. */
STATUS facts_know_role(Session *s, const CatObject *role);
/* What needs no catalog: formats, time zone, timeouts, defaults of transactions. */
void facts_from_settings(Session *s);
/* Role and search path; a transaction is there. */
STATUS facts_find_path(Session *s); /* the search path alone */
STATUS facts_from_catalog(Session *s);
void sys_init(Session *s); /* SysSession's functions (sys.c) */

/* client_text.c: brings facts.client_converter up to date; 0A000 for an encoding that the session's caller cannot use. */
void client_encoding_from_settings(Session *s);
STATUS client_encoding_may_set(Session *s, Str name);

void notices_done(Session *s);

#endif
