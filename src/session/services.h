/*
 * session/services.h: what the session offers to the modules that run statements for it (ddl, copy, plpgsql).
 *
 * They add their statements through command.h and run SQL of their own through frame.h.
 */
#ifndef RDB_SESSION_SERVICES_H
#define RDB_SESSION_SERVICES_H

#include "bind/bind.h"
#include "exec/write/write.h"
#include "os/temp.h"
#include "parse/ast.h"
#include "catalog/shard/groups.h"
#include "session/engine/engine.h"
#include "session/session.h"
#include "settings/settings.h"
#include "sysinfo/sysinfo.h"
#include "types/datetime/timezone.h"

enum { TAG_BYTES = 64 }; /* of a command tag with its zero byte */

struct Session {
    Engine *engine;
    /*
     * Of the running statement: cx.err is `error`, cx.arena lives until the statement ends (of a portal: its own), cx.budget is the
     * session's, cx.intr points to `intr`.
     */
    Ctx cx;
    Error error;
    Budget budget;
    _Atomic uint32_t intr;
    int32_t pid;

    CatView view;     /* of the database; view.txn is the transaction, view.role the current role */
    Txn *txn;         /* NULL between transactions */
    Oid session_role; /* who logged in (SET SESSION AUTHORIZATION aside) */
    Oid role;         /* SET ROLE */
    bool superuser;   /* role's */

    SessionSettings *settings;
    SessionFacts facts; /* from the settings and the clock; facts.session is &sys */
    SysSession sys;
    struct SessionPrivate *own; /* prepared statements, portals, savepoints, notices: of session.c and its friends */
};

/* ---- services for utility statements ---- */

/* A notice for the client, if client_min_messages lets it through: severity "NOTICE", "WARNING", "INFO"... */
void session_notice(Session *s, const char *severity, Status code, const char *detail, const char *fmt, ...)
    PRINTF_LIKE(5, 6);
/* What an execution in this session's transaction needs; txn_statement has been called. */
ExecEnv session_exec_env(Session *s);
/* Relations that a query knows by names of their own: a table as it was before a change, and as it is now. */
typedef struct GivenRelations {
    const BindGiven *v;
    uint32_t n;
} GivenRelations;
/* The schema of the session's temporary objects, made if need be. 42501 without the right to have them. */
STATUS session_temp_schema(Session *s, Oid *out);
bool temp_is_schema(const char *name); /* of whichever session */
/* ON COMMIT DROP, or DELETE ROWS, of a temporary table. */
STATUS session_on_commit(Session *s, Oid table, bool drop);
/* Does an open cursor read the relation? The statement that runs does not count. */
bool session_reads(const Session *s, Oid relation);
/* Is something left to do for foreign keys or deferred unique ones after changes of the table's rows? */
bool references_wait(Session *s, Oid table);
/* 42501 with `text` unless superuser. */
STATUS session_must_be_superuser(Session *s, const char *text);
/* Has the current role the privileges of this one (ROLE_...)? Superusers have those of all. */
STATUS session_has_role(Session *s, Oid role, bool *out);
/* 25001 "%s cannot run inside a transaction block" when in one. */
STATUS session_prevent_block(Session *s, const char *command);
/* Ends the transaction and starts another (CREATE DATABASE, VACUUM): only after session_prevent_block. */
STATUS session_commit_and_restart(Session *s);
/* What pg_stat_progress_create_index shows of this session from now on. */
void session_show_progress(Session *s, const SysIndexProgress *progress);
void session_show_copy(Session *s, const SysCopyProgress *progress); /* likewise for pg_stat_progress_copy */
/* This statement changes what a type means: all plans are made anew, here at once, elsewhere when it commits. */
void session_types_changed(Session *s);
void session_routines_changed(Session *s); /* before a row of pg_proc is written */

/* Fires the BEFORE, or the AFTER, triggers of the tables that one TRUNCATE empties. The caller holds and has locked them. */
STATUS triggers_truncate(Session *s, const CatRelation *const *tables, size_t n, bool before);

/* It counts against the session's temp_file_limit. Free it with temp_free before the session is reset or closed. */
STATUS session_temp_create(Session *s, Error *err, TempFile **out_file);

/* Is this a session of the engine's that analyses tables in the background? */
bool session_is_automatic(const Session *s);

/* ---- transactions of a statement that commits by itself ---- */

/* Fixes now() and the modes if no transaction has begun. */
void block_begin(Session *s);
/* A transaction, and facts, role and search path as the settings say. */
STATUS session_prepare(Session *s);
/* Begins a transaction at READ COMMITTED, whatever the session's default is, without a snapshot. */
STATUS session_begin_read_committed(Session *s);
/* The transaction has changed definitions: when it commits, all that sessions have cached is invalid. */
void session_note_definitions(Session *s);
/* The same if all its changes are rows of catalogs, which tell what they invalidate. */
void session_note_catalog_changes(Session *s);
/* The transaction has revoked tokens: it commits synchronously, and then their sessions are terminated. */
void session_note_revocation(Session *s);
/* Both end the transaction and keep the portal of the running statement. */
STATUS session_commit(Session *s);
void session_abort(Session *s);
/* Is the transaction read-only, as_of set, or the engine a follower? */
bool block_is_read_only(const Session *s);
/* 25006 in a read-only transaction, unless the statement changes and locks rows of temporary tables alone. */
STATUS block_may_change(Session *s, const LogicalStatement *l, const char *command);

/* ---- texts and plans ---- */

typedef struct Source Source;
typedef struct Plan Plan;

/* Parses a text; the source has one reference. A text without a statement has n 0. */
STATUS source_new(Session *s, Str text, Source **out);
void source_release(Session *s, Source *source); /* NULL is allowed */
/* The statement of a text that has exactly one; otherwise NULL. */
Statement *source_only_statement(Source *source);
AstNode *statement_tree(const Statement *st);
/* SELECT, INSERT and the others that are bound and planned. */
bool tree_is_planned(const AstNode *tree);
/* The words that messages and tags use: "CREATE TABLE". */
const char *tree_command(const Session *s, const AstNode *tree);
/* Binds and plans a tree that belongs to no Statement. Who runs it asks plan_may_run. */
STATUS plan_new(Session *s, AstNode *tree, Str text, const Oid *given, uint32_t n_given, Plan **out_plan);
/* 42501 unless the current role may do what the plan does. Asked before every execution; costs a comparison while nothing is defined. */
STATUS plan_may_run(Session *s, Plan *p);
void plan_env(const Plan *p,
              ExecEnv *env);         /* what an execution must know of the statement; plan_start does so itself */
void plan_drop(Session *s, Plan *p); /* NULL is allowed */
const LogicalStatement *plan_logical(const Plan *p);
PhysicalPlan *plan_physical(const Plan *p);

/* ---- settings ---- */

/* current_setting and SHOW: what the settings know, and what the transaction knows better. */
bool session_show(Session *s, Str name, StrBuf *out);
/* The value of a SET as one text. */
STATUS set_arguments(Session *s, const AstVariableSetStmt *stmt, StrBuf *out);
/* The value in the form that is kept, where that takes more than the settings know (time zones). `buf` may hold it. */
enum { CANONICAL_BYTES = TZ_NAME_BYTES };
STATUS setting_canonical(Session *s, Str name, Str *io_value, char buf[CANONICAL_BYTES]);
/* setting_set while the session begins. For `role` it checks the login role's membership, and may begin a transaction. */
STATUS session_set_at_login(Session *s, Str name, Str value, SettingHow how, bool superuser);

/* ---- databases ---- */

/* Ends the session that analyses tables if it is in this database, which a statement needs alone. */
void auto_analyze_leave(Engine *e, Oid database);
void sessions_forget_counts(Engine *e, Oid database); /* it has been dropped */
/* The transaction drops the database, which no session of this node is in. Followers end their sessions there. */
STATUS session_note_database_dropped(Session *s, Oid database);

/* ---- foreign keys ---- */

/* After a statement: what it left to do for foreign and unique keys. 23503, 23505. */
STATUS references_settle(Session *s);
/* What SQL must say behind a referencing value of the foreign key's column i so that "=" compares as the referenced index does. */
const char *references_cast(const CatRelation *child, const CatRelation *parent, const CatConstraint *c, uint16_t i);
/* Appends the COLLATE clause that does the same for the collation, if one is needed. */
void references_put_collate(const CatRelation *child, const CatRelation *parent, const CatConstraint *c, uint16_t i,
                            StrBuf *sb);

/* In the middle of any definition: the session's plans are checked against their relations before they run again. */
void session_check_plans_again(Session *s);

/* ---- groups of a cluster ---- */

/* The group of the session's engine; GROUP_HOME on a single server. */
GroupId session_group(const Session *s);
/* Returns whether that group has the ordinary tables, advisory locks and events of the session's database. */
bool session_owns_database(const Session *s);
bool session_is_participant(const Session *s);
/* For a plan that a command starts itself, under the snapshot of its statement: sets env->remote until its portal ends. */
STATUS session_plan_begins(Session *s, const Plan *p, ExecEnv *env);

/* Must a routine evaluate the expression in a statement, where a shipped call can refuse it? */
bool participant_checks_expr(Session *s, const Expr *e);

#endif
