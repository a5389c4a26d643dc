/*
 * storage/object/shrink.h: giving back the space of an object that stays.
 *
 * Space goes back in two steps. A table page without rows is *freed*: it becomes a free page of its object, as the
 * pages of merged index nodes and of long values do. An extent that has only free pages is *released* to the store.
 * It leaves a *gap* in the object's ordinals, so no other page changes its ordinal. The object's next extent fills the
 * lowest gap.
 *
 * Nobody waits for those who still know the id of such a page. They call object_fix_page, which tells a page that has
 * gone from one that is damaged. SHRINKING.md has the invariants.
 */
#ifndef RDB_STORAGE_OBJECT_SHRINK_H
#define RDB_STORAGE_OBJECT_SHRINK_H

#include "storage/storage.h"

enum { SPACE_CLASS_EMPTY = SPACE_CLASS_MAX }; /* only pages of this class are looked at */

/* ---- for the users of an object ---- */

/*
 * Enables shrinking of the object, and makes it due for a visit, since an earlier run may have left work. Without
 * `frees_pages`, store_shrink frees none of its pages and only releases extents.
 */
void object_allow_shrinking(StoreObject *o, bool frees_pages);
/*
 * Notes that a latched table page has no rows, so that a later visit frees it. It does nothing unless a visit should
 * have freed the page by now. Readers call it.
 */
void object_note_empty(Ctx *cx, StoreObject *o, const BufFrame *f);
/* Returns the number of pages that the object owns: object_page_count without the gaps. */
uint32_t object_owned_pages(StoreObject *o);
/*
 * Returns the object's size in pages, without the free pages at the end of its last extent. Gaps count if
 * `counts_gaps`.
 */
uint32_t object_length(StoreObject *o, bool counts_gaps);
/*
 * Looks up the page at `ordinal` for an insert, as object_page_at does. It also returns false for the last pages of a
 * mostly empty table, so that they become empty too.
 */
bool object_page_to_fill(StoreObject *o, uint32_t ordinal, PageId *out_id);
/*
 * Latches a page as buf_fix does, but the id may be outdated. Returns ST_NOT_FOUND, without an error, if the object
 * does not use the page.
 */
STATUS object_fix_page(Ctx *cx, StoreObject *o, PageId id, LatchMode mode, BufFrame **out_frame);

/* ---- shrinking ---- */

typedef struct ShrinkRule {
    Lsn cold;     /* a page that has changed beyond this position stays */
    bool at_once; /* otherwise an extent stays if one of its pages was taken since the last visit */
    unsigned (*space_class)(void *arg, const uint8_t *page); /* of a table page: SPACE_CLASS_EMPTY if it may be freed */
    void *arg;
} ShrinkRule;

/*
 * Frees the object's empty pages and releases its free extents, as far as `rule` allows. It does nothing unless the
 * store allows STORE_FREED_PAGES. No latch may be held. It can be interrupted, and waits for the WAL. Damage is only
 * logged. Fails as op_begin does.
 */
STATUS object_shrink(Ctx *cx, StoreObject *o, const ShrinkRule *rule);
/*
 * Shrinks each object that is *due*, under the conditions of object_shrink. An object is due if one of its pages has
 * become empty or free, or if the last visit has left work.
 */
STATUS store_shrink(Ctx *cx, Store *s, const ShrinkRule *rule);

#endif
