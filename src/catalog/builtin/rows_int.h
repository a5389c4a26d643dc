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

/* The rows of one table on their way to `fn`. */
typedef struct BuiltinRows {
    Ctx *cx;
    const Catalog *catalog;
    CatTableNo table;
    const char *admin; /* name of the superuser, for pg_authid */
    BuiltinRowFn *fn;
    void *arg;
} BuiltinRows;

/* Passes all built-in rows of the table. */
STATUS builtin_rows(const BuiltinRows *to);
/*
 * Passes the rows of a text with a line for each: all fields, separated by |, with ~ for NULL, \e for the
 * empty string, and numbers for values of reg* types.
 */
STATUS builtin_text_rows(const BuiltinRows *to, Str text);
/* Passes the rows that describe RustDB's own functions and views. */
STATUS builtin_own_rows(const BuiltinRows *to);

/* A hash of the definitions of all catalog tables and of all built-in rows. */
STATUS builtin_digest(Ctx *cx, Catalog *c, uint64_t *out_digest);
/* Extends a hash by some columns of a row: those whose bit is set in `columns`. */
uint64_t builtin_row_hash(uint64_t hash, const CatShape *shape, const HeapValue *row, uint64_t columns);

#endif
