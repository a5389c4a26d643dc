/*
 * session/access/authors.h: the rule on authors. Code that a lower role can write or choose never runs with a protected
 * role's rights. code_privileges.h says when the rule applies, and caller.h what it must not change.
 *
 * Terms
 *   lower role  One that is not protected (catalog/rights/role_rights.h); the manual's unprivileged role.
 *   author      The role that answers for a piece of code: the owner of a routine, of the table that a trigger is on, or of
 *               the object in whose stored text a call stands (bind/routine/authors.h). An administrator can put calls
 *               of built-in functions into a protected role's table, so their author is pg_administrator.
 *               Code that a protected role gets from a lower one keeps its author (catalog/rights/authorship.h).
 *   starter     The current role, when the code is about to run.
 *
 * Key idea: nothing that starts code knows the rule. Every routine, every marked built-in function and every cursor of
 * another role runs through authors_run, which gives it no right that its author or its starter lacks:
 *
 *   the starter is lower, or the author protected   as the starter, as in PostgreSQL
 *   the starter may become the author               as the author
 *   otherwise                                       restricted: as the starter, and only what the author may do as well
 *
 * Invariants
 *  A1  Frame.author is set only while the current role is protected. Every statement of such a frame is bound as the
 *      author's text (BindEnv.author), and no command runs that could use more than that asks for (authors_admit).
 *  A2  Code that is lowered in either way leaves nothing that decides what the starter runs next: no role, no search path
 *      and no prepared statement. A temporary object that it leaves hides nothing from other roles (catalog/names.c).
 *  A3  Such code uses a cursor or a large object's descriptor that was opened outside of its author's code only if the
 *      author could have opened it too.
 */
#ifndef RDB_SESSION_ACCESS_AUTHORS_H
#define RDB_SESSION_ACCESS_AUTHORS_H

#include "catalog/rights/authorship.h"
#include "session/services.h"
#include "settings/settings.h"

typedef struct AuthoredCode {
    Oid author;            /* 0 = nobody but the starter */
    const FnRow *built_in; /* the function, if it has no body */
    bool is_cursor;        /* a cursor that the author has opened; it is fetched with the author's rights */
    bool is_binding;       /* the author counts whatever code_privileges says: by a label, or by the binder's mark */
} AuthoredCode;

/* Calls `work` with the rights that the code gets, and returns its status. The work may end the transaction. */
STATUS authors_run(Session *s, const AuthoredCode *code, Status (*work)(void *arg), void *arg);

/* Is the role protected? The answer is kept until the next definition. */
STATUS authors_is_protected(Session *s, Oid role, bool *out_is);
/* catalog_relation_author and catalog_current_author, with answers that are kept likewise. */
STATUS authors_of_table(Session *s, const CatRelation *table, Oid *out_author);
STATUS authors_refresh(Session *s, Oid *io_author);

/* 42501 for a statement that the code of the top frame may not run (A1, A2). */
STATUS authors_admit(Session *s, const AstNode *tree, bool is_planned);
/* The author of the innermost lowered code; 0 = none is running. */
Oid authors_lowered_for(const Session *s);
/* 42501 for a cursor that the code of the top frame may not use (A3). */
STATUS authors_admit_cursor(Session *s, const Portal *cursor);
extern const Lowering AUTHORS_LOWERING;
/* Does a change of the setting by the code of the top frame end with that code (A2)? */
bool authors_confine_setting(const Session *s, SettingId id);
/* Does the top frame run another role's code for a superuser's restore (BindEnv.restores)? */
bool authors_run_for_restore(const Session *s);

#endif
