/*
 * catalog/builtin/rows_int.h: the built-in rows of the catalog tables, as this program has them.
 *
 * Bootstrap writes them into a new directory, and an upgrade compares an old directory with them. They are
 * PostgreSQL's (gen/rows) followed by RustDB's own (own.c).
 */
#ifndef RDB_CATALOG_BUILTIN_ROWS_INT_H
#define RDB_CATALOG_BUILTIN_ROWS_INT_H

#include "catalog/catalog_int.h"

/* Takes one row. The row and whatever the function allocates from cx->arena are freed when it returns. */
typedef Status BuiltinRowFn(void *arg, const HeapValue *row);

/* Says which table's built-in rows are wanted, and which callback receives them. */
typedef struct BuiltinRows {
    Ctx *cx;
    const Catalog *catalog;
    CatTableNo table;
    const char *admin; /* name of the superuser, for pg_authid */
    BuiltinRowFn *fn;
    void *arg;
} BuiltinRows;

/* Calls to->fn for each built-in row of the catalog table to->table: PostgreSQL's rows, then RustDB's own. */
STATUS builtin_rows(const BuiltinRows *to);
/*
 * Parses `text` and calls to->fn for each of its rows. The text has one line for each row, with all fields separated by
 * |. It has ~ for NULL, \e for the empty string, and numbers for values of reg* types.
 */
STATUS builtin_text_rows(const BuiltinRows *to, Str text);
/* Calls to->fn for the rows of to->table that RustDB adds: its own collations, roles, functions and views. */
STATUS builtin_own_rows(const BuiltinRows *to);

/* Computes a hash of the definitions of all catalog tables and of all built-in rows. The result is cached. */
STATUS builtin_digest(Ctx *cx, Catalog *c, uint64_t *out_digest);
/* Returns `hash` extended by those columns of the row whose bit is set in `columns`. */
uint64_t builtin_row_hash(uint64_t hash, const CatShape *shape, const HeapValue *row, uint64_t columns);

#endif
