/*
 * parse/parse_int.h: between parse.c and bridge.c.
 */
#ifndef RDB_PARSE_PARSE_INT_H
#define RDB_PARSE_PARSE_INT_H

#include "parse/long_literal.h"
#include "parse/parse.h"

typedef enum BridgeMode { BRIDGE_STATEMENTS, BRIDGE_EXPR, BRIDGE_TYPE_NAME } BridgeMode;

/*
 * One call of the parser, converted: statements, one SELECT whose target is the expression, or one AstTypeName. The
 * text is valid UTF-8 without zero bytes, followed by one. *out_parser_bytes (may be NULL): what the parser had
 * allocated when it ended, also on failure. `shortened` (may be NULL) is what the parser reads in place of the text.
 */
STATUS bridge_parse(const ParseEnv *env, Ctx *cx, BridgeMode mode, const char *text, size_t len,
                    const ShortText *shortened, AstStmtList **out_stmts, size_t *out_parser_bytes);
/* The library calls these for malloc and realloc. If the budget refuses, they end the parser as one of its errors does. */
void *bridge_malloc(size_t bytes);
void *bridge_realloc(void *block, size_t bytes);

/* The feature of PostgreSQL 18 that a syntax error at this byte (at most `len`) is due to, or NULL. */
const char *later_syntax_at(const char *text, size_t len, size_t offset);

#endif
