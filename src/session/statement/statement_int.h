/*
 * session/statement/statement_int.h: the frames, texts, plans and portals of a session.
 *
 * Terms
 *   Source     a parsed text and its statements
 *   Statement  one of them
 *   Prepared   a name for the statement of a Source of one; several names may share it
 *   Plan       a bound and planned statement: immutable, good as long as plan_lock says so
 *   Portal     one execution
 * Sources and plans are reference-counted. They belong to one session, so the counts are not atomic. Every user holds a
 * reference.
 */
#ifndef RDB_SESSION_STATEMENT_STATEMENT_INT_H
#define RDB_SESSION_STATEMENT_STATEMENT_INT_H

#include <sys/queue.h>

#include "bind/modify/rewrite.h"
#include "catalog/read_set.h"
#include "parse/scan.h"
#include "plan/shard/split.h"
#include "session/audit/session_audit.h"
#include "session/engine/engine_int.h"
#include "session/log/auto_explain.h"
#include "session/planning.h"
#include "session/statement/frame_statement.h"
#include "txn/snapshot.h"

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
    bool restricted; /* functions must not change the role or the search path */
    bool defines;
    bool confined;        /* see frame_confine */
    size_t settings_mark; /* of the frame that confines */
    size_t n_defined;     /* its statements must not use the first so many of SessionPrivate.in_use.defined */
    const Plan *plan;     /* that frame_execute runs */
    bool has_savepoint;
    Oid user; /* current_user, whatever the settings say; 0 = they decide */
    /* access/authors.h */
    bool is_lowered; /* it, or one below it, runs a lower role's code for a protected role */
    Oid author;      /* that code is restricted to what this role may do as well; 0 = it is not */
    Oid starter;     /* the current role before the code that this very frame has lowered; 0 = none */
    /* access/caller.h */
    Oid caller;        /* current_user as PostgreSQL would have it, if the rule has changed that; otherwise 0 */
    bool serves_key;   /* this frame or one around it has that option */
    bool filters_rows; /* a policy has called the code that runs */
    bool restores;     /* the client's statement is part of a superuser's restore (bind/routine/restore.h) */
    bool in_routine;   /* it, or one below it, runs a function, a procedure or a DO block */
    bool read_only;    /* its statements read by outer_view */
    bool keeps_view;   /* it, or one below it, gives the transaction its view back (R5) */
    TxnNested outer_view;
    Portal *outer_live;
    CatReadSet *outer_reads;
    uint64_t written; /* for txn_expression */
    /* Of the statement that it runs now (frame_statement.c): */
    Portal *portal;
    Portal *computing; /* whose rows are being computed: that portal, or a cursor that it fetches from */
    const FrameVariables *variables;
    const struct FirstPlan *first_plan; /* for the statement that is being opened (routine/called.h); NULL = none */
    bool opens_cursor;
    uint64_t rows_wanted;         /* of the statement that frame_run starts; 0 = all */
    const GivenRelations *tables; /* the transition tables of a trigger */
    uint64_t events_from;         /* its first position in References.events */
    Arena arena;
    Arena *outer_arena;
    Identity outer;
};

/* Sets up the session's root frame, in which the client's statements run. */
void frames_init(Session *s);

/*
 * Makes the top frame `f` a security-restricted operation, because it runs an owner's code for another role. Nothing in
 * it may leave state that would later run with that role's privileges: settings end with the frame, and deferred
 * triggers, held cursors, prepared statements and temporary objects are refused.
 */
void frame_confine(Frame *f);

/* Fails with 42501, "cannot <action> within security-restricted operation", if the top frame is confined. */
STATUS frame_refuse_if_confined(Session *s, const char *action);

/* Frees the frames that an internal error has left on the stack. */
void frames_abandon(Session *s);

/* Returns the portal of the innermost running statement, or NULL if there is none. */
const Portal *frames_portal(const Session *s);

/*
 * Returns the plan of the innermost statement that runs in `f` or below it, or of the cursor that it fetches from.
 * Returns NULL if it has none.
 */
const Plan *frames_plan(const Frame *f);

/* Sets p->params from the variables of the top frame. */
STATUS frame_read_variables(Session *s, Portal *p);

/* ---- names of statements and portals (names.c) ---- */

typedef struct Named {
    struct Named *next; /* of the same hash */
    const char *name;
} Named;

/* A hash table of objects by name. It does not own them. */
typedef struct NameTable {
    U64Map map;
} NameTable;

/* Returns the entry with this name, or NULL if there is none. */
Named *names_find(const NameTable *t, const char *name);

/* Adds an entry, whose name must not be in the table yet. Returns false without memory. */
MUST_CHECK bool names_add(NameTable *t, Named *n);

/* Removes an entry, which must be in the table. It does not free it. */
void names_remove(NameTable *t, Named *n);

/* Calls `fn` for each entry, in no particular order, until it fails. */
STATUS names_each(const NameTable *t, Status (*fn)(void *arg, const Named *n), void *arg);

/* Returns an arbitrary entry, or NULL if the table is empty. It serves to drop all entries. */
Named *names_any(const NameTable *t);

/* ---- texts, statements, plans (statement.c) ---- */

enum { TRIAL_ACCOUNTS = 8 };

/* What a plan's runs on trial have shown (trial_run.h). */
typedef struct PlanTrials {
    /* Their work, by the variant that the plan stood in for (trial_account). It is infinite once a trial has failed. */
    float work[TRIAL_ACCOUNTS];
    uint32_t runs_to_skip; /* that get custom plans before the next trial */
    uint32_t pause_runs;   /* what that number becomes at the next failure */
} PlanTrials;

struct Plan {
    Arena arena; /* of `logical` */
    uint32_t references;
    uint32_t custom_nodes; /* of an outline: the nodes of the custom plans that have been made from it */
    LogicalStatement *logical;
    const Oid *param_domains; /* of bind_statement_with_domains, if the plan was made from a tree; NULL = none */
    PhysicalPlan *physical; /* an outline, until a statement with parameters runs for the second time (plan_complete) */
    Plan *bound_by; /* of a custom plan: the plan that owns `logical`, which this one holds; NULL = it owns it */
    uint64_t pages; /* of its tables when it was made */
    /* It was made under these. */
    PlanKey key;
    bool narrow_reads;  /* of PlanSettings */
    bool reads_past;    /* of BindEnv */
    bool has_variables; /* its parameters are the variables of a routine */
    bool has_rules;     /* a target has rules, which apply or not by `is_replica` */
    bool is_replica;
    bool is_rewritten;       /* it cannot run by itself: see statement/rewritten.c */
    Oid written_catalog;     /* BindRewrite.catalog */
    uint64_t type_changes;   /* Engine.type_changes */
    uint64_t definitions;    /* for plan_refresh_bound */
    bool has_folded_routine; /* an immutable function of a user ran while it was made, or an inlined one read 'now' */
    bool names_relations;    /* by literals, as in nextval('s') */
    CatReadSet reads;        /* of binding, planning and the check of privileges */
    /* Its relations were locked and found unchanged in this state of this transaction: nothing to ask again. */
    uint64_t locked_serial;
    Plan *uncut;                         /* plan_uncut; NULL = none so far */
    struct PlanDescendants *descendants; /* plan_cache/plan_tables.c */
    /* The transaction's locks and catalog_generation, before its relations were last found unchanged. */
    LockMark checked_locks;
    uint64_t checked_generation;
    bool knows_descendants;
    bool lacks_uncut;         /* plan_uncut has found that there can be none */
    uint32_t runs_unmeasured; /* runs since `pages` was compared with the present */
    Exec *executor;           /* of the last execution, cached for the next one; NULL = none */
    size_t executor_bytes;
    TAILQ_ENTRY(Plan) in_executors; /* while it has one */
    Plan *next_variant;             /* plan_cache/plan_variants.c; this plan holds it */
    uint64_t variant;
    PlanTrials trials;
    /* plan_cache/kept_plans.c */
    Statement *keeper; /* NULL = none */
    TAILQ_ENTRY(Plan) in_kept;
    size_t kept_bytes;
    bool was_used;
    /* plan_cache/inactive_plans.c; an inactive plan uses `in_kept` and `kept_bytes` for that file's queue */
    const Statement *inactive_of; /* NULL = it is not inactive */
    LIST_ENTRY(Plan) in_statement;
    uint64_t inactive_key;
    uint64_t names_valid_at; /* CatReadSet.valid_at when its names last meant what they would in a new plan */
    bool reads_matview;      /* known once rights_serial is set */
    uint64_t rights_serial;  /* of SessionNames, when the role was last found to be allowed what it does; 0 = never */
};

typedef struct SessionPlans {
    Plan *spare;    /* a freed plan, whose memory the next one reuses */
    Oid created_as; /* the table of CREATE TABLE AS, while the INSERT that fills it is planned; otherwise 0 */
} SessionPlans;

/* A named prepared statement. It holds the source of its statement. */
typedef struct Prepared {
    Named named;
    Statement *statement;
    int64_t prepared_us;
    uint64_t generic_plans, custom_plans; /* executions, for pg_prepared_statements */
    char name[];
} Prepared;

struct Statement {
    Prepared *prepared; /* the name by which statement_find has last found it; NULL = none */
    Source *source;
    AstNode *tree;    /* NULL: an empty text */
    Str text;         /* its part of the source's text */
    const Oid *given; /* types of $1.. as the client gave them, 0 = to be inferred */
    uint32_t n_given;
    Plan *plan; /* the last one made; NULL = none is kept, or a statement that is not planned */
    /* Of prepared ones, what the first analysis found: it must not change. */
    bool analysed;
    const Oid *params;
    const Oid
        *params_with_domains; /* the same with the domains from which types were inferred; NULL = there are none */
    uint32_t n_params;
    const LogicalColumns *columns; /* NULL: returns no rows */
    bool is_replanned;             /* `plan` is not the one of that analysis, so a new Parse might infer other types */
    bool from_sql;
    bool is_cursor;        /* portals with names run it: its plans say where their rows stand */
    bool is_dynamic;       /* a routine has built its text for one run, so it gets an outline too */
    bool may_run_once;     /* nothing suggests a second run, so its analysis makes only an outline (plan_complete) */
    bool wants_first_rows; /* of PlanSettings */
    bool takes_rows;       /* BindEnv.params_are_rows */
    Source *for_rows;      /* its copy that takes rows (param_rows.c); NULL = none has been needed */
    uint64_t allowed_at;   /* Engine.definitions when the statement firewall last allowed it; 0 = never */
    LIST_HEAD(, Plan) inactive; /* its plans for other roles and search paths (plan_cache/inactive_plans.c) */
    uint64_t fingerprint;       /* 0 until statement_fingerprint is asked */
    bool hides_nothing;         /* its text is known to have no password */
    uint64_t shown;             /* own->activity.shown when its text was the one in `activity` */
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

typedef struct SessionStatements {
    NameTable named; /* of Prepared */
    Statement *unnamed;
    Source *spare; /* a freed source, whose memory the next one reuses */
} SessionStatements;

/* Initializes the session's tables of prepared statements and portals, and its lists of cached plans. */
void statements_init(Session *s);

/* Frees the spare portal, plan and source that the session keeps for reuse. */
void statements_free_spares(Session *s);

/*
 * Frees the spares and the tables of prepared statements and portals. Nothing may hold a statement or a portal any
 * more.
 */
void statements_done(Session *s);

/*
 * Returns whether standard_conforming_strings is off and `text` contains a backslash, so that its literals need
 * converting.
 */
bool source_has_old_strings(const Session *s, Str text);

/* Parses a client's text as source_new does, but reads its literals according to standard_conforming_strings. */
STATUS source_of_client(Session *s, Str text, Source **out);

/* Parses a text that the engine has written, which may contain stored expressions, into a new source. */
STATUS source_own(Session *s, Str text, Source **out);

/*
 * Makes a new source of one statement from a copy of `tree`, which is a part of the parsed text `from`. PREPARE uses
 * it.
 */
STATUS source_copy(Session *s, const Source *from, const AstNode *tree, Str text, Source **out);

/* Adds a reference to the source, and returns it. */
Source *source_hold(Source *source);

/*
 * Returns the fingerprint of the statement's normalized text (normalize_fingerprint), which is computed once. A
 * statement from the text cache has the text with which it was first parsed: that differs from the submitted one only
 * in literals and comments, so both normalize alike.
 */
uint64_t statement_fingerprint(Statement *st);

/*
 * Returns whether a statement that has failed to open with `err` will be tried again with its original literals
 * (source_plain), because the cache had replaced them by parameters.
 */
bool source_is_tried_plain(const Source *source, const Error *err);

/*
 * Returns the plannable statement inside DECLARE, EXPLAIN or CREATE TABLE AS, which shares their parameters. Returns a
 * SELECT INTO itself, and NULL for all other commands.
 */
AstNode *tree_query(AstNode *tree);

/* Returns whether the command may run in a read-only transaction. For planned statements their plan decides instead. */
bool tree_is_harmless(const Session *s, const AstNode *tree);

/*
 * Plans the statement, and makes the result its plan. Fails with 0A000 if a prepared statement would return other
 * columns. It checks no privileges, because PREPARE and Parse need none.
 */
STATUS statement_plan_again(Session *s, Statement *st);

/* Plans the statement that `bind` makes, over the given rows of distributed tables. The caller releases *out_plan. */
STATUS plan_new_bound(Session *s, PlanBinder *bind, void *arg, SplitRows rows, Plan **out_plan);

/* Adds a reference to the plan, and returns it. plan_drop releases it. */
Plan *plan_keep(Plan *p);

/* Returns the result columns of the plan's statement. */
const LogicalColumns *plan_columns(const Plan *p);

/* Returns the types of the parameters as Describe and pg_prepared_statements show them. */
const Oid *statement_described_params(const Session *s, const Statement *st);

/* Begins an execution of the plan. It reuses the plan's cached executor if it can, and otherwise builds a new one. */
STATUS plan_start(Session *s, Plan *p, ExecEnv *env, Exec **out);

/* Releases everything that the plan holds except its arena. It must have no executor and no uncut plan. */
void plan_clear(Plan *p);

/*
 * Replaces the outline of the statement's plan `p` by a generic plan. A statement with parameters is only bound when it is prepared,
 * and its first run gets a custom plan. So a statement that runs once is planned once, and for its values. `p` must be valid and locked.
 */
STATUS plan_complete(Session *s, Statement *st, Plan *p);

/*
 * Replaces *io_plan, which is valid and locked, by a custom plan for one execution with these parameter values
 * (PhysicalPlan.wants_params). The statement is not bound again, unless a partition that it needs has changed.
 */
STATUS plan_for_params(Session *s, Statement *st, const ExprParam *params, Plan **io_plan);

/*
 * Makes a custom plan that can replace `generic` in a portal that has begun: it has the same bound statement and the same
 * representations in its result. *out_plan is NULL if there is none.
 */
STATUS plan_stand_in(Session *s, const Statement *st, Plan *generic, const ExprParam *params, Plan **out_plan);

/* Does what plan_for_params does, but binds the statement again in any case. */
STATUS plan_with_params(Session *s, const Statement *st, const ExprParam *params, Plan **io_plan);

/*
 * Binds and plans a statement as plan_new does, with additional relations that it knows by names of their own. `over`
 * may be NULL.
 */
STATUS plan_new_over(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given,
                     const GivenRelations *over, Plan **out_plan);

/*
 * Determines the statement's parameter types and result columns, for Parse and Describe, unless they are known already.
 */
STATUS statement_analyse(Session *s, Statement *st);

/*
 * Parses and analyzes a text of at most one statement, for preparing it. The caller releases *out unless it is NULL,
 * even after a failure.
 */
STATUS statement_new(Session *s, Str text, const Oid *types, uint32_t n, bool may_run_once, Source **out);

/* Copies a description of result columns, with their names, into the arena `a`. */
STATUS columns_copy(Ctx *cx, Arena *a, const LogicalColumns *from, const LogicalColumns **out);

/* ---- prepared statements by name (prepared.c) ---- */

/*
 * Registers `st` under this name, as prepared at `prepared_us`, and holds its source. Fails with 42P05 if the name is
 * taken.
 */
STATUS statement_add(Session *s, const char *name, Statement *st, int64_t prepared_us);

/* Returns the prepared statement of this name, or NULL. An empty name means the unnamed statement. */
Statement *statement_named(Session *s, const char *name);

/*
 * Finds the prepared statement of this name, and fails with 26000 if there is none. The statement's next executions
 * count for this name.
 */
STATUS statement_find(Session *s, const char *name, Statement **out);

/* Counts an execution for pg_prepared_statements, if the statement has a name. */
static inline void statement_count_plan(const Statement *st, bool is_custom)
{
    if (st->prepared != NULL) {
        st->prepared->custom_plans += is_custom;
        st->prepared->generic_plans += !is_custom;
    }
}

/* Drops all named prepared statements, as DEALLOCATE ALL does. */
void statements_drop_all(Session *s);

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
    bool is_on_trial;      /* its plan may not suit its values, and has yet to run (trial_run.h) */
    uint8_t trial_account; /* where the work of that run is counted */
    bool begun;
    bool done;
    bool told;        /* the caller has been told that it is done */
    bool broken;      /* it failed */
    bool active;      /* it is running inside another statement */
    bool pinned;      /* a loop reads it, and will close it */
    bool modifies;    /* INSERT, UPDATE, DELETE or MERGE */
    bool is_measured; /* a client runs it, and it has not been counted yet (stats/) */
    bool copy_done;   /* all data went through */
    bool ends_text;   /* the last statement of a simple text, or one that must run alone: what was implicit ends too */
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
    uint32_t given;
    const Chunk *chunk;
    Chunk slice;
    uint16_t *slice_rows;
    /* PORTAL_ROWS: rows of texts, or what executions gave; NULL: none */
    Chunk **rows;
    uint32_t n_rows, rows_at, rows_cap;
    ExecKept *kept;
    uint64_t kept_at;             /* its next row */
    uint64_t run_rows;            /* rows of this run */
    uint64_t changed;             /* rows that it inserted, updated or deleted */
    uint32_t level;               /* Block.savepoints_made when it was made */
    StatementUsage *earlier_runs; /* NULL: it has never been suspended */
    int64_t created_us;
    Oid opened_for; /* authors_lowered_for when it was made */
    /* Cursors (cursor.c): */
    bool scrolls;                  /* all rows are in `kept`, to be read in any order */
    bool binary;                   /* who fetches without naming formats gets the binary ones */
    bool holds;                    /* WITH HOLD: its remaining rows are stored when its transaction commits */
    bool held;                     /* that has happened, so it outlives transactions */
    uint64_t held_by;              /* Block.n_ended when the commit began that held it */
    uint64_t position;             /* rows before the next one */
    bool keeps_passed;             /* it does not scroll, but may still be asked to go back (cursor.c) */
    ExecKept *passed;              /* for that, copies of all rows that it has given; NULL = none so far */
    size_t passed_bytes;           /* about what they take */
    struct CursorLayouts *layouts; /* cursor_layout.c; NULL: no column has a composite type */
    Tid *places; /* [plan->physical->n_places] where the row given last stands, for WHERE CURRENT OF; NULL: none was */
    struct LoopPrefetch *prefetch; /* of a loop's query (loop_prefetch.h); NULL: rows are fetched one by one */
    U64Map *called;                /* the functions that its execution has called (routine/called.h); NULL = none */
    Copy *copy;
    struct ParamFeed *feed; /* of a statement that takes rows; otherwise NULL */
    PortalAudit audit;
    AutoExplain explained;
    void *note;
    char tag[TAG_BYTES];
    Portal **holder;     /* of a direct one: the caller's pointer, NULL once the portal is closed */
    Portal *prev, *next; /* of the session */
};

typedef struct SessionPortals {
    NameTable named;
    Portal *all, *unnamed;
    Portal *running;          /* that a call is in now */
    Portal *live;             /* whose execution reads by the view that the transaction has now */
    Portal *spare;            /* a closed portal, whose memory the next one reuses */
    uint64_t unnamed_cursors; /* numbers the names that routines make up */
} SessionPortals;

/*
 * Gets the next chunk from a portal that has a `feed`, as exec_next does, and supplies parameter rows whenever the
 * executor needs them. It never answers EXEC_BLOCKED.
 */
STATUS param_rows_next(Portal *p, Chunk **out_chunk, ExecAnswer *out_answer);

/*
 * Does the work of session_run inside the session's guard: opens a portal for the statement, and sets *holder to it.
 * `feed` is NULL unless the statement takes rows of parameters.
 */
STATUS direct_run(Session *s, Statement *st, const SessionValue *params, uint32_t n_params, struct ParamFeed *feed,
                  Portal **holder);

/* Returns whether the portal is running or pinned, so that nested statements must not close it. */
bool portal_is_in_use(const Portal *p);

/* Calls exec_next for the portal's execution, under the portal's own view of the database and its own role. */
STATUS portal_advance(Portal *p, Chunk **out_chunk, ExecAnswer *out_answer);

/* Returns the engine's implementation of COPY. */
static inline const CopyOps *portal_copy_ops(const Portal *p)
{
    return p->session->engine->copy;
}

/* Writes the portal's audit record if one is pending. Call it before the client gets anything of the statement. */
static inline Status portal_audit(Session *s, Portal *p)
{
    return UNLIKELY(p->audit.due != 0) ? audit_portal_record(s, p) : ST_OK;
}

/*
 * Creates a portal for the statement, with copies of the parameter values, and determines its result columns. If `name`
 * is NULL, the portal is not registered by name, and the caller keeps it.
 */
STATUS portal_open(Session *s, const char *name, Statement *st, const SessionValue *values, uint32_t n_values,
                   Portal **out);

/*
 * Gives the portal the statement's plan and converts its parameter values. It makes a custom plan for these values
 * where that may be better. Fails with 08P01, or with the errors of input functions.
 */
STATUS portal_plan(Session *s, Portal *p, Statement *st, const SessionValue *values, uint32_t n);

/*
 * Plans the query inside a command, or one derived from it, and sets p->plan and p->params. `over` is as for
 * plan_new_over.
 */
STATUS portal_plan_query(Session *s, Portal *p, AstNode *query, const GivenRelations *over);

/*
 * Plans a query into the portal as portal_plan_query does, but with the text and parameters of another statement, `of`.
 */
STATUS portal_plan_query_of(Session *s, Portal *p, const Statement *of, const SessionValue *values, AstNode *query,
                            const GivenRelations *over);

/* Ends the portal's execution, releases its rows, plan and source, and frees it. */
void portal_close(Session *s, Portal *p);

/* Starts the portal's execution, so that it takes its snapshot now rather than when the first row is asked for. */
STATUS portal_start(Session *s, Portal *p);

/* Runs the portal's execution to its end, and stores the remaining rows in the portal. */
STATUS portal_collect(Portal *p);

/*
 * Moves the next n rows of `p`, or all if n is 0, to the end of the portal `to`. If `to` is NULL, they are discarded.
 * *out_n is their number.
 */
STATUS portal_take(Session *s, Portal *p, uint64_t n, Portal *to, uint64_t *out_n);

/*
 * Fetches the portal's next chunk, of at most n rows unless n is 0. It is valid until the portal runs again, and NULL
 * at the end.
 */
STATUS portal_pull(Session *s, Portal *p, uint64_t n, const Chunk **out_chunk);

/* Stores the portal's remaining rows, so that it can outlive its transaction. */
STATUS portal_hold(Portal *p);

/* Appends copies of n rows of a chunk, from row `skip` on, to the portal's stored rows. */
STATUS portal_keep(Portal *p, const ValueType *types, const Chunk *from, uint32_t skip, uint32_t n);

/* Stores the remaining rows of all cursors WITH HOLD, before a commit. */
STATUS portals_hold(Session *s);

/* Takes back the effect of portals_hold after the commit has failed, so that these cursors end with the transaction. */
void portals_unhold(Session *s);

/*
 * Closes all portals, including held cursors, except `keep` and those that are running or pinned. Lowered code
 * (access/authors.h) closes only those that its author has opened.
 */
void portals_close_all(Session *s, const Portal *keep);

/*
 * Closes the portals that were created since savepoint number `level`, or all if it is 0. It spares held, running and
 * pinned ones, and `keep`, which is the one that ends the transaction.
 */
void portals_drop(Session *s, uint32_t level, const Portal *keep);

/*
 * Makes the portal that reads by the transaction's current snapshot save it, unless that portal is `running`. Call it
 * before another statement takes a new snapshot.
 */
void portals_give_way(Session *s, const Portal *running);

/*
 * Finds the portal of this name; an empty name means the unnamed one. Fails with 34000 if there is none, or with 25P02
 * in a failed block.
 */
STATUS portal_find(Session *s, const char *name, Portal **out);

/* Appends a row of texts, one for each column, to a PORTAL_ROWS portal. A value whose p is NULL is SQL's NULL. */
STATUS portal_add_row(Portal *p, const Str *values);

/*
 * Makes another generic plan of the statement, with estimates for the `typical` parameter values (statement.c). Returns
 * ST_NOT_FOUND if the statement no longer means what it does in `first`.
 */
STATUS plan_new_variant(Session *s, const Statement *st, const Plan *first, const ExprParam *typical, Plan **out_plan);

/* ---- cursor_layout.c ---- */

/* Remembers the attributes of the composite types in the cursor's columns, when it is opened. */
STATUS cursor_layout_note(Session *s, Portal *cursor);

/*
 * Converts a fetched row to the present attributes of its composite types, if DDL has changed them since the cursor was
 * opened. The result is in cx->arena.
 */
STATUS cursor_layout_update_row(Session *s, Portal *cursor, FrameCursorRow *io_row);

/* Converts the rows that the FETCH portal `fetch` has stored to the present attributes of their composite types. */
STATUS cursor_layout_update_kept(Session *s, Portal *cursor, Portal *fetch);

/* ---- rewritten.c ---- */

/*
 * Runs the statements that rules, or a write to a system catalog, turn the portal's statement into, and stores the rows
 * that they return. The portal has begun.
 */
STATUS rewritten_run(Session *s, Portal *p);

/*
 * Fails with 0A000 if the plan is rewritten by rules or writes a catalog. EXPLAIN, COPY and other commands that would
 * use it without a portal of its own call this.
 */
STATUS rewritten_refuse(Session *s, const Plan *plan);

/*
 * Plans one of the statements that rules rewrite the portal's statement into. `io_product` selects it, and receives
 * what the binder has found (statement.c).
 */
STATUS plan_product(Session *s, const Portal *portal, BindRewrite *io_product, Plan **out_plan);

#endif
