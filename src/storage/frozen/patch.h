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

/* Returns how many bytes patch_log adds to a WAL record if `changed` adjacent bytes of the patch change. */
static inline uint32_t patch_wal_bytes(uint32_t changed)
{
    return wal_record_bytes(1, PATCH_CHANGE_BYTES + changed) - wal_record_bytes(0, 0);
}

/* Tells how long each patch of a row group is to be: 1 to PATCH_BYTES_MAX. */
typedef Status PatchSizeFn(Ctx *cx, const GroupReader *group, uint32_t *out_bytes);
/*
 * Adds patches to the row group of a frozen page, or thaws the page if that is not possible. No latch may be held.
 * Fails as page_thaw does.
 */
STATUS page_provide_patch(Ctx *cx, StoreObject *o, PageId id, PatchSizeFn *size);
/* Returns whether the page has a changed patch, or one that has not been read yet. The answer is only a hint. */
bool page_may_be_patched(Store *s, PageId id);
/*
 * Returns when this store last changed a patch of the page's extent, or LSN_NONE. A page that has been rebuilt has the
 * LSN of its row group, whatever its patch says.
 */
Lsn page_patched_at(Store *s, PageId id);

typedef struct Patch {
    uint32_t len; /* 0: the row group has none */
    uint8_t bytes[PATCH_BYTES_MAX];
} Patch;
/* Reads the patch of page number `index` of the extent. out_patch->len is 0 if the row group has no patches. */
STATUS group_read_patch(Ctx *cx, const GroupReader *r, unsigned index, Patch *out_patch);

/* Holds up to two pages of the row group latched. */
typedef struct PatchEdit {
    BufFrame *head, *holder;
    uint32_t offset; /* in the holder */
    Patch patch;     /* for the caller to change */
} PatchEdit;

/*
 * Latches the row group's pages that hold the patch of a frozen page, and copies the patch to *out_edit. The frozen
 * page must be latched exclusively. Returns ST_NOT_FOUND if its row group has no patches.
 */
STATUS patch_begin(Ctx *cx, const BufFrame *frozen, PatchEdit *out_edit);
/* Logs `change` of the frozen page as store_log does, in one record with the caller's change of edit->patch. */
Lsn patch_log(StoreOp *op, const PatchEdit *edit, uint8_t type, uint8_t flags, TxnId txn, const LogPage *change,
              Str body);
/* Releases the latches that patch_begin took. */
void patch_end(const PatchEdit *edit);

#endif
