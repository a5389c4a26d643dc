/*
 * catalog/rights/shared_depend_int.h: what the files of shared_depend.h share.
 */
#ifndef RDB_CATALOG_RIGHTS_SHARED_DEPEND_INT_H
#define RDB_CATALOG_RIGHTS_SHARED_DEPEND_INT_H

#include "catalog/catalog_int.h"
#include "catalog/rights/shared_depend.h"

/* ---- what a catalog row names: shared_depend_rows.c ---- */

typedef struct RoleUse {
    Oid role;
    char type;
} RoleUse;

/* The shared dependencies that one catalog row calls for. */
typedef struct RowUses {
    Oid database;
    CatAddress object;
    Oid owner;  /* 0 = the object has none */
    RoleUse *v; /* in cx->arena, in the order of role_use_order */
    uint32_t n;
} RowUses;

/* Compares by type and role. */
int role_use_order(const RoleUse *a, const RoleUse *b);
/* Returns whether rows of this catalog can name a role. */
bool table_names_roles(CatTableNo table);
/* Returns whether two versions of a row differ in a column that names roles. */
bool rows_name_other_roles(CatTableNo table, const HeapValue *old, const HeapValue *now);
/* Derives the dependencies of a row in the view's database. */
STATUS uses_of_row(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row, RowUses *out);
/* Does the same for a row of pg_attribute, as if its table had this owner. */
STATUS uses_of_column(Ctx *cx, CatView *v, const HeapValue *row, Oid owner, RowUses *out);
/* Calls `visit` for all dependencies that the catalogs of the view's database call for. 0: the shared catalogs. */
STATUS derive_all(Ctx *cx, CatView *v, SharedVisit *visit, void *arg);
/* Returns rdb_label.name_hash. It is part of the format. */
Oid label_hash(Str name);

/* ---- the stored rows: shared_depend.c ---- */

/* Reads a row of pg_shdepend or rdb_label. */
SharedDependency dependency_of_row(const HeapValue *row);
/* Inserts a row into pg_shdepend or rdb_label. */
STATUS dependency_insert(Ctx *cx, CatView *v, const SharedDependency *dependency);
/* Returns the tag of the lock of S3. */
LockTag incomplete_tag(void);
/* Takes the lock of S3, unless the tables are complete. */
STATUS hold_if_incomplete(Ctx *cx, CatView *v);

#endif
