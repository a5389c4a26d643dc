/*
 * parse/select_into.h: the INTO clause of a statement, which the grammar leaves at the first operand of a set operation.
 */
#ifndef RDB_PARSE_SELECT_INTO_H
#define RDB_PARSE_SELECT_INTO_H

#include "parse/ast.h"

/* Returns the INTO clause of a SELECT, or NULL if it has none or the statement is not a SELECT. */
static inline const AstIntoClause *ast_select_into(const AstNode *statement)
{
    const AstSelectStmt *q = statement->tag == AST_SELECT_STMT ? (const AstSelectStmt *)statement : NULL;
    while (q != NULL && q->left != NULL) {
        q = q->left;
    }
    return q != NULL ? q->into : NULL;
}

#endif
