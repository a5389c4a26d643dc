/*
 * catalog/rights/shared_depend.h: pg_shdepend, which says for each role what names it, in all databases.
 *
 * Key idea: the rows are a function of the catalog rows that have an owner, an ACL or the roles of a policy. table.c
 * reports every write of those, so no statement writes pg_shdepend itself. The same function fills the table after an
 * upgrade, verifies it, and answers in its place until it is complete.
 *
 * Author labels (authorship.h) name a role too, but are no part of PostgreSQL's table. They have rows of the same form
 * in rdb_label, with a hash of the name in place of the role.
 *
 * Invariants
 *  S1  The tables are *complete* once row 70 of rdb_counter exists: they have exactly the rows that the function gives.
 *      Bootstrap or shared_depend_complete writes that row. (shared_depend_agrees)
 *  S2  No row is written before format 7 is active, since a node of an earlier release would not keep it right.
 *  S3  Until the tables are complete, whoever changes what names a role holds a lock that shared_depend_complete needs.
 *  S4  Whoever makes an object name a role holds a lock on the role (objects/role_lock.h) that DROP ROLE needs.
 */
#ifndef RDB_CATALOG_RIGHTS_SHARED_DEPEND_H
#define RDB_CATALOG_RIGHTS_SHARED_DEPEND_H

#include "catalog/catalog.h"

/* pg_shdepend.deptype */
enum { SHARED_OWNER = 'o', SHARED_ACL = 'a', SHARED_POLICY = 'r', SHARED_LABEL = 'l' };

typedef struct SharedDependency {
    Oid database; /* 0 for a shared object */
    CatAddress object;
    Oid role;
    char type;
} SharedDependency;

typedef Status SharedVisit(void *arg, Ctx *cx, const SharedDependency *dependency);

/* ---- reading ---- */

/*
 * Calls `visit` for everything that names the role, in no order: in the view's database and among shared objects, and
 * with `everywhere` in all other databases too. `visit` must not use the view. Roles that cannot be dropped have
 * no dependencies. While the tables are not complete, it reads all catalogs of those databases.
 */
STATUS shared_depend_each(Ctx *cx, CatView *v, Oid role, bool everywhere, SharedVisit *visit, void *arg);
/* Lists the databases that may have an author label with this name, each once and ascending, in cx->arena. */
STATUS shared_depend_labelled(Ctx *cx, CatView *v, Str name, Oid **out_databases, uint32_t *out_n);
/*
 * Waits for the copies of databases that are under way, and keeps new ones out until the transaction ends. A copy may
 * have objects of a role which its template has lost since.
 */
STATUS shared_depend_await_copies(Ctx *cx, CatView *v);

/*
 * Makes the tables complete, in transactions of its own, unless they are or format 7 is not active. They stay
 * incomplete while any transaction is prepared, since an earlier release may have run it, and if a catalog is damaged.
 * Fails with 55P03 if another transaction has the lock of S3 for longer than `wait_us`.
 */
STATUS shared_depend_complete(Ctx *cx, Catalog *c, int64_t wait_us);
/* Does the same, but gives up without an error if another transaction has that lock. */
STATUS shared_depend_try_complete(Ctx *cx, Catalog *c);

/* ---- for the rest of catalog ---- */

/* Follows the write of a catalog row. `old` is NULL after an insert, and `now` after a delete. */
STATUS shared_depend_follow(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *old, const HeapValue *now);
/* Takes the locks for shared_depend_copy. Call it before the snapshot of the template is taken. */
STATUS shared_depend_begin_copy(Ctx *cx, CatView *v);
/* Gives a new database the rows that the view `from` sees for its own. */
STATUS shared_depend_copy(Ctx *cx, CatView *v, CatView *from, Oid database);
/* Deletes the rows of the objects in a database. */
STATUS shared_depend_forget(Ctx *cx, CatView *v, Oid database);
/* Sets *out_is to whether the tables are complete (S1). */
STATUS shared_depend_is_complete(Ctx *cx, CatView *v, bool *out_is);
/* Fills in the row of rdb_counter that says so. */
void shared_depend_complete_row(HeapValue out_row[CAT_COLUMNS_MAX]);
/*
 * Sets *out_agrees to whether the rows of the view's database (0: of shared objects) are those that its catalogs call
 * for. With 0 it also looks for rows of databases that do not exist. Nobody else may change those catalogs meanwhile.
 */
STATUS shared_depend_agrees(Ctx *cx, CatView *v, bool *out_agrees);
/* Writes the rows of the view's database anew, unless they agree or format 7 is not active. */
STATUS shared_depend_rebuild(Ctx *cx, CatView *v);

#endif
