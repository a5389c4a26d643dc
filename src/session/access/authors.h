/*
 * session/access/authors.h: chooses the privileges with which stored code runs. The *rule on authors* is that code
 * which an unprivileged role can write or choose never runs with a protected role's privileges. code_privileges.h says
 * when the rule applies, and caller.h what it must not change.
 *
 * Terms
 *   lower role  One that is not protected (catalog/rights/role_rights.h); the manual's unprivileged role.
 *   author      The role that is responsible for a piece of code: the owner of a routine, of the table that a trigger
 *               is on, or of the object in whose stored text a call stands (bind/routine/authors.h). An administrator
 *               can put calls of built-in functions into a protected role's table, so their author is pg_administrator.
 *               Code that a protected role gets from a lower one keeps its author (catalog/rights/authorship.h).
 *   starter     The current role, when the code is about to run.
 *   lowered     Code that runs with fewer privileges than its starter has: the last two cases below.
 *
 * Key idea: the callers that start code need not know the rule. Every routine, every marked built-in function and every
 * cursor of another role runs through authors_run, which gives it no right that its author or its starter lacks:
 *
 *   the starter is lower, or the author protected   as the starter, as in PostgreSQL
 *   the starter may become the author               as the author
 *   otherwise                                       restricted: as the starter, and only what the author may do as well
 *
 * Invariants
 *  A1  Frame.author is set only while the current role is protected. Every statement of such a frame is bound as the
 *      author's text (BindEnv.author), and no command runs that could use more than that asks for (authors_admit).
 *  A2  Code that is lowered in either way leaves nothing that decides what the starter runs next: no role, no search
 *      path and no prepared statement. A temporary object that it leaves hides nothing from other roles
 *      (catalog/names.c).
 *  A3  Such code uses a cursor or a large object's descriptor that was opened outside of its author's code only if the
 *      author could have opened it too.
 */
#ifndef RDB_SESSION_ACCESS_AUTHORS_H
#define RDB_SESSION_ACCESS_AUTHORS_H

#include "catalog/rights/authorship.h"
#include "session/services.h"
#include "settings/settings.h"

typedef struct AuthoredCode {
    Oid author;            /* 0 = none, so the code runs as its starter */
    const FnRow *built_in; /* the function, if it has no body */
    bool is_cursor;        /* a cursor that the author has opened; it is fetched with the author's rights */
    bool is_binding;       /* the rule applies whatever code_privileges says, because of a label or the binder's mark */
} AuthoredCode;

/*
 * Calls `work` with the privileges that the table above gives the code, and returns its status. The work may end the
 * transaction.
 */
STATUS authors_run(Session *s, const AuthoredCode *code, Status (*work)(void *arg), void *arg);

/* Sets *out_is to whether the role is protected. The answer is cached until DDL invalidates it. */
STATUS authors_is_protected(Session *s, Oid role, bool *out_is);

/*
 * Finds the author of the table's code, such as its triggers. This is catalog_relation_author, cached until DDL
 * invalidates it.
 */
STATUS authors_of_table(Session *s, const CatRelation *table, Oid *out_author);

/*
 * Replaces a cached author by pg_former_owner if that role has been dropped since (catalog_current_author). The answer
 * is cached until DDL invalidates it.
 */
STATUS authors_refresh(Session *s, Oid *io_author);

/*
 * Checks that the code of the top frame may run the statement, and fails with 42501 if not. Lowered code may not run
 * PREPARE, DEALLOCATE, DISCARD or RESET ALL, and restricted code may run only a few utility commands (A1, A2).
 */
STATUS authors_admit(Session *s, const AstNode *tree, bool is_planned);

/* Returns the author of the innermost lowered code that is running, or 0 if none is. */
Oid authors_lowered_for(const Session *s);

/*
 * Checks that the code of the top frame may use the cursor. Fails with 42501 if that code is lowered, another role has
 * opened the cursor, and the author could not have run its query (A3).
 */
STATUS authors_admit_cursor(Session *s, const Portal *cursor);
extern const Lowering AUTHORS_LOWERING;

/*
 * Returns whether a change of this setting must be undone when the running code ends. That is so in lowered code, for
 * search_path and the settings that decide how SQL is read (A2).
 */
bool authors_confine_setting(const Session *s, SettingId id);

/* Returns whether the top frame runs another role's code during a superuser's restore (BindEnv.restores). */
bool authors_run_for_restore(const Session *s);

#endif
