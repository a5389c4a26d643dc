/*
 * storage/frozen/patch.h: small changes of a frozen page that do not thaw it.
 *
 * A row group can get a *patch* for each page of its extent: a few bytes, zero at first, that StoreRegistry.rebuild_page
 * applies to what it has rebuilt. One record changes the patch and the page's frame alike. See README.md.
 */
#ifndef RDB_STORAGE_FROZEN_PATCH_H
#define RDB_STORAGE_FROZEN_PATCH_H

#include "storage/frozen/frozen.h"

enum { PATCH_BYTES_MAX = 512, PATCH_CHANGE_BYTES = 4 /* in the log, before the bytes that change */ };

/* What patch_log adds to a record if so many adjacent bytes change. */
static inline uint32_t patch_wal_bytes(uint32_t changed)
{
    return wal_record_bytes(1, PATCH_CHANGE_BYTES + changed) - wal_record_bytes(0, 0);
}

/* Tells how long each patch of a row group is to be: 1 to PATCH_BYTES_MAX. */
typedef Status PatchSizeFn(Ctx *cx, const GroupReader *group, uint32_t *out_bytes);
/* Gives patches to the row group of a frozen page, or thaws the page if that cannot be. Otherwise as page_thaw. */
STATUS page_provide_patch(Ctx *cx, StoreObject *o, PageId id, PatchSizeFn *size);
bool page_may_be_patched(Store *s, PageId id); /* a hint */

typedef struct Patch {
    uint32_t len; /* 0: the row group has none */
    uint8_t bytes[PATCH_BYTES_MAX];
} Patch;
/* `index`: of the page in its extent. */
STATUS group_read_patch(Ctx *cx, const GroupReader *r, unsigned index, Patch *out_patch);

/* Holds up to two pages of the row group latched. */
typedef struct PatchEdit {
    BufFrame *head, *holder;
    uint32_t offset; /* in the holder */
    Patch patch;     /* for the caller to change */
} PatchEdit;

/* The frozen page is latched exclusively. ST_NOT_FOUND: its row group has no patches. */
STATUS patch_begin(Ctx *cx, const BufFrame *frozen, PatchEdit *out_edit);
/* As store_log for a change of that page, to which the caller has adapted the patch. */
Lsn patch_log(StoreOp *op, const PatchEdit *edit, uint8_t type, uint8_t flags, TxnId txn, const LogPage *change,
              Str body);
void patch_end(const PatchEdit *edit);

#endif
