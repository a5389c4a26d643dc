/*
 * ddl/role/gains.h: whether a lower role's code could do more if a protected role were its author.
 *
 * It could if it calls a function that uses its caller's rights, or another author's routine, or names a relation that
 * the author may not use. The answer errs towards yes: stored texts are searched word by word, also within their
 * literals.
 */
#ifndef RDB_DDL_ROLE_GAINS_H
#define RDB_DDL_ROLE_GAINS_H

#include "ddl/ddl_int.h"

#define PARTS_ALL UINT32_MAX /* also those that LIKE does not copy */

typedef struct Gainer {
    Oid author;
    uint32_t parts; /* of a relation: AST_LIKE_... */
    bool is_named;  /* the statement names the object, so a view is meant to read users' tables for its new owner */
} Gainer;

/*
 * Sets *out_gains to whether the object's code could do more if a protected role replaced who->author as its author.
 * For a function it is always true.
 */
STATUS code_gains(Ddl *d, CatAddress object, const Gainer *who, bool *out_gains);

#endif
