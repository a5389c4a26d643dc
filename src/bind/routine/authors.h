/*
 * bind/routine/authors.h: who has written the stored text that is being bound.
 *
 * Code of a lower role never runs with a protected role's rights (session/access/authors.h enforces that, and has the
 * terms). Stored text becomes a part of the statement that uses it, so the binder keeps track of its author. It marks
 * the calls that the author has chosen (UserFn.author), and also checks the author's privileges on the relations that
 * the text reads in the user's name. For a statement of a role that is not protected it does neither. Under
 * code_privileges = caller it does both only for objects that have a label.
 */
#ifndef RDB_BIND_ROUTINE_AUTHORS_H
#define RDB_BIND_ROUTINE_AUTHORS_H

#include "bind/bind_int.h"
#include "types/user_fn.h"

/* Who can write the text, beside the owner of its object. */
typedef enum Writers {
    WRITTEN_BY_OWNER, /* nobody if the owner is protected: a view's query, a routine, an operator, an aggregate */
    WRITTEN_BY_ADMINISTRATORS /* the expressions of a table, a column or a domain */
} Writers;

/*
 * Sets b->author for binding the body or the defaults of a routine. As with all author_enter functions, the caller
 * restores b->author when the text ends.
 */
STATUS author_enter_routine(Binder *b, const UserFn *routine);

/*
 * Sets b->author for binding the stored text of a relation, which may have kept an earlier author
 * (catalog/rights/authorship.h). `rel` may be NULL.
 */
STATUS author_enter_relation(Binder *b, const CatRelation *rel, Writers writers);

/* Sets b->author for binding the checks of a domain, or of an array of one, and of its base domains. */
STATUS author_enter_domain(Binder *b, Oid type);

/* Sets b->author for binding the function call that implements a user's operator. */
STATUS author_enter_operator(Binder *b, Oid oper);

/* Sets b->author for binding the call of `fn` by a cast, which the owner of either type may have created. */
STATUS author_enter_cast(Binder *b, const CastRow *cast, const FnRow *fn);

/* Sets b->author at the start of a statement, which may be stored text itself (BindEnv.author). */
STATUS author_enter_statement(Binder *b);

/* Sets *out_lowers to whether the routine's body would run with a lower role's privileges than the statement. */
STATUS author_lowers(Binder *b, const UserFn *routine, bool *out_lowers);
/* Sets io->author for a call of a user's function or operator. */
void author_mark(Binder *b, UserFn *io);
/* Replaces a built-in function by a marked copy, if it uses the rights of its caller. `args` may be NULL. */
STATUS author_mark_built_in(Binder *b, const Expr *const *args, const FnRow **io_fn);

/* Records that the text being bound names the most recently opened relation, for author_check_relations. */
STATUS author_names_relation(Binder *b);

/*
 * Fails with 42501 unless each author has the privileges that the statement needs on the relations that its text names.
 */
STATUS author_check_relations(Binder *b);

#endif
