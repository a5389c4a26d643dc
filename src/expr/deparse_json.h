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

/* Returns whether `e` is an SQL/JSON construct that deparse_json can print. */
bool deparse_is_json(const Expr *e);
/* Appends the SQL/JSON syntax of `e`, which deparse_is_json must accept. */
STATUS deparse_json(const JsonPrinter *p, const Expr *e);
/* Returns whether `e` is a JSON_QUERY or JSON_VALUE whose RETURNING clause names this domain. A cast to it is then not
 * shown. */
bool deparse_json_has_domain(const Expr *e, Oid domain);

/* Appends a JSON path as a quoted SQL literal. */
void deparse_json_path(Str path, StrBuf *out);
/* Appends the PASSING clause of JSON_EXISTS, JSON_QUERY or JSON_VALUE with a leading blank, or nothing if it is
 * empty. */
STATUS deparse_json_passing(const JsonPrinter *p, const Expr *passing);
/* Appends the clauses that follow RETURNING, each with a leading blank: WRAPPER and QUOTES for JSON_QUERY, and ON EMPTY
 * and ON ERROR unless they are the default. */
STATUS deparse_json_clauses(const JsonPrinter *p, const Expr *call);

#endif
