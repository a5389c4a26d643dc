/*
 * catalog/rights/loan.h: what a lower role's code reads during a restore, before the dump has granted it.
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

/* Asks the view's lender, if it has one. */
STATUS catalog_borrow(Ctx *cx, CatView *v, const Loan *loan, bool *out_is_lent);
/* Is the loan recorded for the table? */
STATUS catalog_has_loan(Ctx *cx, CatView *v, Oid table, const Loan *loan, bool *out_has);
STATUS catalog_record_loan(Ctx *cx, CatView *v, Oid database, Oid table, const Loan *loan);
/* 42501 if the table is closed and `role` is a lower role or 0. Code that may borrow takes over the open loans instead. */
STATUS catalog_check_loans(Ctx *cx, CatView *v, Oid table, Oid role);
/* Forgets the loans of this database that are not open, so that no later REVOKE closes a table. */
STATUS catalog_settle_loans(Ctx *cx, CatView *v);
/* Before a relation is dropped. 42501 if that would end an open loan of what the view's role neither owns nor may read. */
STATUS catalog_forget_loans(Ctx *cx, CatView *v, Oid table, Oid owner);

#endif
