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

/* Makes the object due, since an earlier run may have left work. Unless `frees_pages`, store_shrink only releases. */
void object_allow_shrinking(StoreObject *o, bool frees_pages);
/* For a reader that has latched a table page without rows. Costs nothing unless a visit should have freed it by now. */
void object_note_empty(Ctx *cx, StoreObject *o, const BufFrame *f);
/* object_page_count without the gaps. */
uint32_t object_owned_pages(StoreObject *o);
/* Either count, without the free pages at the end of the last extent. */
uint32_t object_length(StoreObject *o, bool counts_gaps);
/* As object_page_at, but false for the last pages of a mostly empty table, which are to become empty too. */
bool object_page_to_fill(StoreObject *o, uint32_t ordinal, PageId *out_id);
/* As buf_fix, for an id of any age. ST_NOT_FOUND, without an error: the page is not one that the object uses. */
STATUS object_fix_page(Ctx *cx, StoreObject *o, PageId id, LatchMode mode, BufFrame **out_frame);

/* ---- shrinking ---- */

typedef struct ShrinkRule {
    Lsn cold;     /* a page that has changed beyond this position stays */
    bool at_once; /* otherwise an extent stays if one of its pages was taken since the last visit */
    unsigned (*space_class)(const uint8_t *page); /* of a table page: SPACE_CLASS_EMPTY exactly if it has no row */
} ShrinkRule;

/*
 * Both do nothing unless the store allows STORE_FREED_PAGES. No latch is held. They heed interrupts, and wait for the
 * log. Damage is only logged. Statuses: those of op_begin.
 */
STATUS object_shrink(Ctx *cx, StoreObject *o, const ShrinkRule *rule);
/* Visits the objects that are *due*: a page of theirs has become empty or free, or the last visit has left work. */
STATUS store_shrink(Ctx *cx, Store *s, const ShrinkRule *rule);

#endif
