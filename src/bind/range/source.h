/*
 * bind/range/source.h: a function in FROM that names a TableSource.
 */
#ifndef RDB_BIND_RANGE_SOURCE_H
#define RDB_BIND_RANGE_SOURCE_H

#include "bind/logical.h"
#include "parse/ast.h"
#include "types/table_source.h"

/* The data of a LOGICAL_SOURCE operator, whose columns are all those of the table. */
typedef struct LogicalSource {
    const SourceTable *table; /* NULL in a query that only becomes text, if the columns are declared */
    const Expr *call;
    const char *alias;
} LogicalSource;

struct Binder;
struct Rows;
struct Scope;

/* Returns whether `call` is a call of a function that names a TableSource. */
bool bind_is_source(const struct Binder *b, const Expr *call);

/*
 * Binds such a call in FROM: finds the source's columns, and builds the operator that reads its rows. A column
 * definition list selects columns by name and converts them. Fails with 42501 unless the current role may read the
 * server's files, and with 0A000 for an argument that is not constant.
 */
STATUS bind_source(struct Binder *b, struct Scope *s, const Expr *call, const AstList *definitions, const char *alias,
                   struct Rows *out);

#endif
