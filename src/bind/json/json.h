/*
 * bind/json/json.h: SQL/JSON, and the other calls whose names are keywords since PostgreSQL 16 and 17. Private to the binder.
 */
#ifndef RDB_BIND_JSON_JSON_H
#define RDB_BIND_JSON_JSON_H

#include "bind/bind_int.h"

/* keyword_call.c */
/* The keyword that the node is written with, in lower case; NULL: it is no such call. */
const char *bind_keyword_name(const AstNode *node);
/*
 * json_value(a, b) and its like were calls of users' functions before they became syntax, and still are where the call has no
 * clause of SQL/JSON and such a function is visible. *out is that call, in the arena, or else NULL.
 */
STATUS bind_keyword_as_call(Binder *b, const AstNode *node, AstFuncCall **out);

#endif
