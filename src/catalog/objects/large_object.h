/*
 * catalog/objects/large_object.h: large objects, stored as PostgreSQL stores them: a row of pg_largeobject_metadata, and rows of
 * pg_largeobject with up to LARGE_PAGE_BYTES each. Missing pages and their missing ends read as zeros.
 *
 * Nothing here checks privileges. Functions that write see the newest committed state, as all writes to catalogs do.
 */
#ifndef RDB_CATALOG_LARGE_OBJECT_H
#define RDB_CATALOG_LARGE_OBJECT_H

#include "catalog/catalog.h"

enum { CLASS_LARGE_OBJECT = 2613, LARGE_PAGE_BYTES = 2048 };
#define LARGE_OBJECT_BYTES_MAX ((int64_t)INT32_MAX * LARGE_PAGE_BYTES)

/* An open large object. */
typedef struct LargeObject {
    Oid oid;        /* 0 = a free descriptor */
    Oid opened_for; /* catalog_lowered_for at lo_open */
    bool writes;
    bool has_view; /* it reads by `view`, as the statement that opened it does; otherwise the newest state */
    TxnView view;
    int64_t offset;
    uint32_t savepoint; /* the first that was made after it was opened; 0 = none yet */
} LargeObject;

/*
 * Creates an empty large object that the view's role owns. If *io_oid is 0, an OID is chosen and stored there. Fails
 * with 23505 if the OID is taken.
 */
STATUS large_object_create(Ctx *cx, CatView *v, Oid *io_oid);
/* Locks a large object for the view's transaction, waiting if necessary. */
STATUS large_object_lock(Ctx *cx, CatView *v, Oid oid, LockMode mode);
/* Deletes the contents, comment and metadata of a locked large object, and closes its descriptors. */
STATUS large_object_remove(Ctx *cx, CatView *v, Oid oid);

/*
 * Opens an object and gives its row of metadata. Fails with 42704 (undefined_object). What was opened is closed by
 * large_object_close or by the end of the transaction. Nobody removes an object that was opened for writing until then.
 */
STATUS large_object_open(Ctx *cx, CatView *v, Oid oid, bool writes, LargeObject *out_object, CatRow *out_metadata);
/* Closes an open large object, releases its snapshot if it has one, and zeroes *o. */
void large_object_close(CatView *v, LargeObject *o);

/* Returns the length of the large object in bytes. */
STATUS large_object_size(Ctx *cx, CatView *v, const LargeObject *o, int64_t *out_size);
/* Reads `len` bytes at o->offset, and advances the offset. The caller has checked that the object is long enough. */
STATUS large_object_read(Ctx *cx, CatView *v, LargeObject *o, char *out, size_t len);
/*
 * Writes the bytes at o->offset, and advances the offset. Fails with 22023 (invalid_parameter_value) beyond
 * LARGE_OBJECT_BYTES_MAX.
 */
STATUS large_object_write(Ctx *cx, CatView *v, LargeObject *o, Str bytes);
/*
 * Shortens or extends the large object to `size` bytes. Fails with 22023 (invalid_parameter_value) if the size is
 * negative or beyond LARGE_OBJECT_BYTES_MAX.
 */
STATUS large_object_truncate(Ctx *cx, CatView *v, Oid oid, int64_t size);

/* ---- descriptors of the transaction ---- */

/* Stores an open large object under the lowest free descriptor of the transaction, which owns it from then on. */
STATUS large_object_keep(Ctx *cx, CatView *v, const LargeObject *o, int32_t *out_descriptor);
/* Returns the open object of a descriptor, or NULL. The pointer is valid until the next large_object_keep. */
LargeObject *large_object_of(CatView *v, int32_t descriptor);
/* Notes a new savepoint in the descriptors opened since the last one. Savepoint numbers are above 0 and increase. */
void large_objects_savepoint(CatView *v, uint32_t savepoint);
/*
 * Closes the descriptors that were opened after the savepoint, for a rollback to it. Their locks are gone, and their
 * OIDs may come to name other objects.
 */
void large_objects_back_to(CatView *v, uint32_t savepoint);
/* Frees the table of descriptors at the end of the transaction. */
void large_objects_forget(CatView *v);

#endif
