/*
 * catalog/rights/loan.h: records what a lower role's code reads during a restore, before the dump has granted it the
 * privilege.
 *
 * Terms
 *   loan    A role reads a relation or uses a schema without the privilege (session/access/restoring.h says when).
 *   open    A loan whose role still lacks the privilege.
 *   closed  A table that may store what an open loan has read, in a generated column or an index. rdb_loan has those loans.
 *
 * Invariant: no lower role uses a closed table. So a role sees what its code has read only once it may read that itself.
 * Each group of a cluster records the loans for its own rows.
 */
#ifndef RDB_CATALOG_RIGHTS_LOAN_H
#define RDB_CATALOG_RIGHTS_LOAN_H

#include "catalog/catalog.h"

enum { LOAN_ANY_COLUMN = 0, LOAN_SCHEMA = INT16_MIN };

typedef struct Loan {
    Oid role, object;
    int16_t attnum; /* or one of the two above */
} Loan;

/* What the session of a restore decides. */
typedef struct Lender {
    Status (*lend)(Ctx *cx, const Loan *loan, bool *out_is_lent);
    bool (*runs_code)(Ctx *cx); /* false: the engine asks for a table's owner, as for a foreign key */
} Lender;

/*
 * Asks the view's lender whether the role may make this read without the privilege. *out_is_lent is false if the view
 * has no lender or the object is built in.
 */
STATUS catalog_borrow(Ctx *cx, CatView *v, const Loan *loan, bool *out_is_lent);
/* Sets *out_has to whether rdb_loan has this loan for the table. */
STATUS catalog_has_loan(Ctx *cx, CatView *v, Oid table, const Loan *loan, bool *out_has);
/* Inserts a row into rdb_loan, saying that the table may store what the loan has read. */
STATUS catalog_record_loan(Ctx *cx, CatView *v, Oid database, Oid table, const Loan *loan);
/*
 * Fails with 42501 if the table is closed and `role` is a lower role or 0. Code that may borrow takes over the open
 * loans instead.
 */
STATUS catalog_check_loans(Ctx *cx, CatView *v, Oid table, Oid role);
/* Deletes the loans of this database that are not open, so that no later REVOKE closes a table. */
STATUS catalog_settle_loans(Ctx *cx, CatView *v);
/*
 * Deletes the loans of a relation that is about to be dropped. Fails with 42501 if that would end an open loan of an
 * object that the view's role neither owns nor may read.
 */
STATUS catalog_forget_loans(Ctx *cx, CatView *v, Oid table, Oid owner);

#endif
