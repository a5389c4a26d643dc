/*
 * parse/convert_int.h: between bridge.c and convert.c.
 */
#ifndef RDB_PARSE_CONVERT_INT_H
#define RDB_PARSE_CONVERT_INT_H

#include "parse/ast.h"
#include "parse/long_literal.h"

struct List; /* PostgreSQL's */

/*
 * Converts the parser's result (a list of RawStmt, or of one TypeName) into cx->arena; `stored`: see ParseEnv. Statuses: ST_OUT_OF_MEMORY,
 * ST_STATEMENT_TOO_COMPLEX, ST_SYNTAX_ERROR for what the library accepts and PostgreSQL does not, interrupts.
 * `shortened` (may be NULL) is what the parser has read in place of the text.
 */
STATUS convert_statements(Ctx *cx, const struct List *tree, const char *text, size_t len, const ShortText *shortened,
                          bool stored, AstStmtList **out_stmts);

#endif
