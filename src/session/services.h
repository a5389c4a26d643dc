/*
 * session/services.h: a session from inside: what the statements that are not queries work on. Private.
 *
 * Files: engine.c (open, close, background work), session.c (life of a session), txn_block.c (transaction blocks, savepoints), statement.c
 * (parse, bind, plan, prepared statements), portal.c, settings*.c, set.c (SET, SHOW, RESET), explain.c, ddl*.c (definitions), role.c, database.c,
 * copy*.c, maintain.c (VACUUM, ANALYZE).
 */
#ifndef RDB_SESSION_SESSION_INT_H
#define RDB_SESSION_SESSION_INT_H

#include "bind/bind.h"
#include "exec/write/write.h"
#include "parse/ast.h"
#include "session/engine/engine.h"
#include "session/session.h"
#include "settings/settings.h"
#include "sysinfo/sysinfo.h"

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
/*
 * Runs a query of our own in the session's transaction, as superuser, with search path pg_catalog; `row` (may be NULL) gets each row's
 * values as text (p NULL = NULL). For checks of existing rows and the like: sees all own changes so far.
 */
typedef Status SessionRow(void *arg, const Str *values, uint32_t n);
STATUS session_query(Session *s, const char *sql, SessionRow *row, void *arg);
/*
 * The same for what maintains a materialized view, in the current role: the statement may change it, and with `from_query` its name in FROM
 * stands for its query.
 */
STATUS session_refresh(Session *s, Oid view, bool from_query, const char *sql, uint64_t *out_rows);
/* The same over relations that the query knows by names of their own: a table as it was before a change, and as it is now. */
typedef struct GivenRelations {
    const BindGiven *v;
    uint32_t n;
} GivenRelations;
STATUS session_query_over(Session *s, const char *sql, const GivenRelations *relations, SessionRow *row, void *arg);
/* The schema of the session's temporary objects, made if need be. 42501 without the right to have them. */
STATUS session_temp_schema(Session *s, Oid *out);
bool temp_is_schema(const char *name); /* of whichever session */
/* ON COMMIT DROP, or DELETE ROWS, of a temporary table. */
STATUS session_on_commit(Session *s, Oid table, bool drop);
/* Does an open cursor read the relation? The statement that runs does not count. */
bool session_reads(const Session *s, Oid relation);
/* Is something left to do for foreign keys or deferred unique ones after changes of the table's rows? */
bool references_wait(Session *s, Oid table);
/* 42501 "must be owner of table x" unless the current role owns it, is a member of the owner, or is a superuser. `kind` "table", ... */
STATUS session_must_own(Session *s, Oid owner, const char *kind, const char *name);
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
/* This statement changes what a type means: all plans are made anew, here at once, elsewhere when it commits. */
void session_types_changed(Session *s);

/* ---- definitions: ddl*.c, role.c, database.c, maintain.c ----
 *
 * Runs one statement in the open transaction; `text` is what locations point into. ST_NOT_FOUND (no error set): not a statement of theirs.
 */
STATUS ddl_run(Session *s, AstNode *stmt, Str text, char out_tag[TAG_BYTES]);
/* Drops an object with all that depends on it, and says nothing. */
STATUS ddl_drop_quietly(Session *s, CatAddress object);

/* ---- COPY: copy*.c ---- */

typedef struct Copy Copy;
STATUS copy_open(Session *s, const AstCopyStmt *stmt, Str text, Copy **out_copy);
bool copy_is_from(const Copy *c);
bool copy_uses_client(const Copy *c); /* STDIN, STDOUT; otherwise copy_run does it all */
bool copy_is_binary(const Copy *c);
uint32_t copy_columns(const Copy *c);
STATUS copy_run(Copy *c);
/* FROM STDIN: bytes in any portions, then the end. */
STATUS copy_write(Copy *c, const char *data, size_t len);
STATUS copy_finish(Copy *c);
/* TO STDOUT: the next row with its line end (clients rely on one row a message), valid until the next call; len 0 = the end. */
STATUS copy_read(Copy *c, Str *out_data);
uint64_t copy_rows(const Copy *c);
void copy_free(Copy *c); /* at any point; NULL is allowed */

/* What SQL must say behind a referencing value of the foreign key's column i so that "=" compares as the referenced index does. */
const char *references_cast(const CatRelation *child, const CatRelation *parent, const CatConstraint *c, uint16_t i);

#endif
