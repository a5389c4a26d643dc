/*
 * expr/deparse_json.h: the text of SQL/JSON, for deparse.c and for those who write JSON_TABLE.
 */
#ifndef RDB_EXPR_DEPARSE_JSON_H
#define RDB_EXPR_DEPARSE_JSON_H

#include "expr/expr.h"

/* `expr` and `type` append an operand and the name of a type to `out`. */
typedef struct JsonPrinter {
    void *arg;
    Status (*expr)(void *arg, const Expr *e);
    Status (*type)(void *arg, const ValueType *type);
    StrBuf *out;
    bool pretty, hides_constants;
} JsonPrinter;

bool deparse_is_json(const Expr *e);
STATUS deparse_json(const JsonPrinter *p, const Expr *e);
/* Does the RETURNING clause of `e` name this domain? A cast to it is not shown then. */
bool deparse_json_has_domain(const Expr *e, Oid domain);

/* Parts of a call of JSON_EXISTS, JSON_QUERY or JSON_VALUE. The last two begin with a blank, unless they are empty. */
void deparse_json_path(Str path, StrBuf *out);
STATUS deparse_json_passing(const JsonPrinter *p, const Expr *passing);
STATUS deparse_json_clauses(const JsonPrinter *p, const Expr *call); /* those behind RETURNING */

#endif
