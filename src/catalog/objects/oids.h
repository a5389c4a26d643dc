/*
 * catalog/objects/oids.h: the counter of OIDs, and which of them are in use.
 *
 * The counter has 64 bits and only rises. OIDs go round below OID_EXTENSION_FIRST, so in the first round a count is its
 * OID. In later rounds an OID is skipped while anything in any database has it. That is found out for a *window* of OIDs
 * at a time. Afterwards only the counter brings an OID into use, or a database that arrives from another group. So a
 * database that the window has not read is read before it draws an OID.
 */
#ifndef RDB_CATALOG_OBJECTS_OIDS_H
#define RDB_CATALOG_OBJECTS_OIDS_H

#include "base/map.h"
#include "catalog/catalog.h"

/*
 * Ensures that the OID is never assigned again, if the view's transaction commits. This is for databases and
 * collations, which every engine of a cluster remembers by OID for as long as it runs. Call it once for each OID.
 */
STATUS catalog_retire_oid(Ctx *cx, CatView *v, Oid oid);

/* Assigns an OID as catalog_new_oid does, for an object in the view's database. */
STATUS catalog_new_local_oid(Ctx *cx, const CatView *v, Oid *out_oid);

/* ---- groups of a cluster ---- */

/*
 * The home group has the counter, and lends ranges of so many counts to the groups that own databases. So a database
 * keeps its OIDs when it moves. A group forgets its ranges when its leader changes.
 */
enum { LENT_OIDS = 8192 };

/* Reserves a range for another group, in a transaction of its own. The caller makes that durable before it answers. */
STATUS catalog_lend_oids(Ctx *cx, Catalog *c, uint64_t *out_first);

/* Gets a range from the home group. Unless it `waits`, it fails at once while that group has no leader. */
typedef Status CatOidLender(void *arg, Ctx *cx, bool waits, uint64_t *out_first);
/* Tells the catalog of another group how to borrow. Call it before the first OID is drawn. */
void catalog_set_oid_lender(Catalog *c, CatOidLender *borrow, void *arg);

/* ---- within the catalog ---- */

enum { WINDOW_OIDS = 65536 };
typedef struct OidWindow {
    uint64_t first_count, end_count; /* of the counter; equal while nothing is known */
    Oid first;
    U64Map databases; /* the set of those that have been read */
    uint64_t used[WINDOW_OIDS / 64];
} OidWindow;

/* Sets the bit in w->used of each OID from w->first on that is in use in any database of this group. */
STATUS oid_window_fill(Ctx *cx, CatView *v, OidWindow *w);
/* Does the same for one database, unless it is in another group. */
STATUS oid_window_add_database(Ctx *cx, CatView *v, Oid database, OidWindow *w);
/* Frees the catalog's window, if it has one. */
void oid_window_free(Catalog *c);

/* Gives the first OID that has not been reserved. As in PostgreSQL, OIDs are reserved in batches ahead of their use. */
STATUS catalog_peek_oid(Ctx *cx, CatView *v, Oid *out_oid);

#endif
