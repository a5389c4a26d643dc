/*
 * storage/frozen/frozen_int.h: what the files of this folder share, and what the rest of storage calls in it.
 */
#ifndef RDB_STORAGE_FROZEN_FROZEN_INT_H
#define RDB_STORAGE_FROZEN_FROZEN_INT_H

#include "storage/frozen/frozen.h"
#include "storage/storage_int.h"

STATIC_ASSERT((int)GROUP_PAGES == (int)EXTENT_PAGES && (int)GROUP_FIRST_ORDINAL == (int)SINGLES_MAX, "frozen.h");

/* ---- on disk ---- */

enum { GROUP_FORMAT = 1, GROUP_FIRST_PAGE = 1 /* PageHeader.flags, whose other bits are the length of a patch */ };

/* The first page of a row group. Its bytes follow, and go on in the bodies of the other pages. */
typedef struct GroupHead {
    PageHeader head;
    uint64_t pages; /* that it describes */
    uint64_t as_of; /* none of them had a change beyond this LSN */
    uint32_t extent;
    uint32_t start; /* the extent's first ordinal */
    uint32_t bytes;
    uint32_t n_parts; /* other pages written so far */
    uint64_t parts[GROUP_PAGES - 1];
    uint32_t part_ordinals[GROUP_PAGES - 1];
    uint32_t spare; /* the ordinal of the spare row group's first page, if the entry counts more pages than these */
} GroupHead;
STATIC_ASSERT(sizeof(GroupHead) == 840 && offsetof(GroupHead, parts) == 80, "on-disk format");
enum { GROUP_HEAD_ROOM = PAGE_BODY_END - sizeof(GroupHead) };

/* Returns the page, viewed as the first page of a row group. */
static inline const GroupHead *group_head(const uint8_t *page)
{
    return (const GroupHead *)(const void *)page;
}

/* Returns the length of each page's patch in this row group, or 0 if it has no patches. */
static inline uint32_t group_patch_bytes(const GroupHead *head)
{
    return head->head.flags >> 1;
}

/* Returns how many pages after the first a row group of `bytes` needs, without those that hold only patches. */
uint32_t group_parts_for(uint32_t bytes);
/* Returns whether the page is the first page of a row group, with a valid header. */
bool group_head_ok(const uint8_t *page);
/* Returns whether all pages that the row group's bytes need have been written. */
bool group_is_whole(const GroupHead *head);
/*
 * Returns the PageHeader.flags for a part whose patches have been changed. Such a part may be newer than the first
 * page, so the tag tells which row group it belongs to.
 */
uint16_t group_part_tag(const GroupHead *head);
/* Returns whether the page is a part of this row group, rather than of a later one or of none. */
bool group_has_part(const GroupHead *head, const uint8_t *page);

/* Returns the first page of the row group that an entry of an extent map names. */
static inline PageId entry_group(const ExtentEntry *e)
{
    return page_id(SPACE_MAIN, (uint64_t)e->group_high << 32 | e->group_low);
}

/* Stores the first page of a row group in an entry of an extent map. */
static inline void entry_set_group(ExtentEntry *e, PageId head)
{
    e->group_high = (uint8_t)(page_number(head) >> 32);
    e->group_low = (uint32_t)page_number(head);
}

/* The data of REDO_EXTENT_GROUP. */
typedef struct GroupChange {
    uint32_t index; /* of the extent in its map */
    uint32_t reserved;
    ExtentEntry entry; /* as it is afterwards */
    uint64_t newly_frozen;
} GroupChange;
STATIC_ASSERT(sizeof(GroupChange) == 40, "on-disk format");

/* Decodes a REDO_EXTENT_GROUP change. Returns false if the change is of another kind, or malformed. */
bool group_change_read(const WalPage *change, uint32_t *out_extent, GroupChange *out_change);

/* Redoes a GroupChange: replaces the extent's entry in its map page. */
Status redo_extent_group(const WalPage *ref, uint8_t *page, Error *err);
/* Redoes the creation of a row group's page, from the image in the record. */
Status redo_group_page(const WalPage *ref, uint8_t *page, Error *err);
/* Redoes a change of a row group's first page: a part is added or removed, or the spare row group is named. */
Status redo_group_parts(const WalPage *ref, uint8_t *page, Error *err);
/* Redoes a change of patch bytes in a row group's page. */
Status redo_group_patch(const WalPage *ref, uint8_t *page, Error *err);
/* Restores a page from an LZ4-compressed full-page image. */
Status redo_page_image(const WalPage *ref, uint8_t *page, Error *err);

/* ---- in memory (state.c) ---- */

/* The in-memory state of one extent, guarded by Space.lock. A page's bits change only while it is latched (N2). */
typedef struct FrozenExtent {
    uint64_t frozen;
    uint64_t scannable;
    uint64_t patched;    /* frozen pages whose patch has been changed */
    uint64_t unsurveyed; /* those whose patch has not been read since the start; neither kind is scannable */
    Lsn patched_at;      /* changes under the latch of the row group's first page */
    PageId group;
    Lsn changed;
    Lsn punch_after;    /* its frozen pages may still have blocks, which go when the log is durable up to here */
    uint64_t frozen_at; /* Frozen.group_changes when the last of them was frozen */
    uint8_t group_pages;
    uint8_t row_reads; /* counts page_row_source's answers ROW_FROM_GROUP, and wraps around */
    bool is_settled, is_mixed;
    bool is_unknown; /* its map is damaged, so any hole may be a frozen page */
} FrozenExtent;

/* Returns the number of the extent that holds the page. */
static inline uint32_t extent_of(PageId id)
{
    return (uint32_t)(page_number(id) / EXTENT_PAGES);
}

/* Returns the page's bit in a set of the pages of its extent. */
static inline uint64_t page_bit(PageId id)
{
    return UINT64_C(1) << page_number(id) % EXTENT_PAGES;
}

/* Grows the array of FrozenExtent to `n` extents. The caller must be the only thread that grows the file. */
STATUS frozen_reserve(Ctx *cx, Store *s, size_t n);
/* Frees the array of FrozenExtent. */
void frozen_done(Store *s);
/* Returns a copy of the extent's state, taken under Space.lock. It is all zero for an extent beyond the array. */
FrozenExtent frozen_get(Store *s, uint32_t extent);
/*
 * Sets an extent's state from its entry in the extent map, while only one thread uses the store. `may_have_blocks` says
 * that a crash or a copy of the file may have left disk blocks to its frozen pages.
 */
void frozen_load(Store *s, uint32_t extent, const ExtentEntry *e, bool may_have_blocks);
/* Marks the `n` extents from `first` on, whose map is damaged, as unknown, while only one thread uses the store. */
void frozen_load_unknown(Store *s, uint32_t first, uint32_t n);
/* Resets the state of an extent that has become free. */
void frozen_forget(Store *s, uint32_t extent);
/* Notes that a clean page becomes dirty at `lsn`, so that its extent is no longer settled. */
void frozen_note_change(Store *s, PageId id, Lsn lsn);
/*
 * Applies a logged GroupChange to the extent's state, except for its newly frozen pages, under the latches of its
 * record.
 */
void frozen_apply(Store *s, uint32_t extent, const GroupChange *change);
/*
 * Marks a page as frozen by the record that ends at `lsn`. The frame is latched exclusively, and may have no content.
 */
void frozen_mark(BufFrame *f, Lsn lsn);
/* Marks a frozen page as patched at `lsn`, and so as not scannable. The caller holds the latches of the record. */
void frozen_note_patch(Store *s, PageId id, Lsn lsn);
/* Records which of the extent's unsurveyed pages are patched. The others become scannable. */
void frozen_note_survey(Store *s, uint32_t extent, uint64_t patched);
/* Returns the number of the object's extent that begins at ordinal `start`. */
uint32_t object_extent_at(StoreObject *o, uint32_t start);
/*
 * Marks an open object as dropped, and waits for a running freeze to reach object_freezing_end. Call it before the
 * object is freed.
 */
void object_stop_freezing(Store *s, ObjId id);

/* An extent's entry with its map page latched, to be changed and logged. */
typedef struct EntryEdit {
    BufFrame *map;
    uint32_t extent;
    GroupChange change;
} EntryEdit;
/*
 * Latches the extent's map page exclusively, and copies its entry to *out_edit. Fails if the object does not own the
 * extent.
 */
STATUS entry_edit_begin(Ctx *cx, StoreObject *o, uint32_t extent, EntryEdit *out_edit);
/*
 * Logs the edited entry in one record with `n` other pages, applies it in memory, and unlatches the map page. `pages`
 * must have room for one more. Returns the LSN that store_log gives.
 */
Lsn entry_edit_log(StoreOp *op, EntryEdit *edit, LogPage *pages, unsigned n);

/* ---- group.c ---- */

/* Latches the first page of the extent's row group. Fails with ST_CORRUPTED if the page is not that. */
STATUS group_fix_head(Ctx *cx, Store *s, PageId id, ObjId object, uint32_t extent, LatchMode mode,
                      BufFrame **out_frame);
/* Opens a row group as group_open does, but takes the number of the extent instead of an ordinal. */
STATUS group_open_in_extent(Ctx *cx, StoreObject *o, uint32_t extent, GroupIdentity *io_identity,
                            GroupReader *out_reader, uint64_t *out_scannable);
/* Adds an empty page to the extent's row group, to make room for patches. */
STATUS group_add_empty_part(Ctx *cx, StoreObject *o, uint32_t extent);
/*
 * Writes a new row group and makes it the extent's. An earlier one, whose frozen pages are all among `pages`, becomes
 * the spare. Returns ST_RETRY if that one has been patched since `as_of`; the new one is then the spare.
 */
STATUS group_write(Ctx *cx, StoreObject *o, uint32_t start, uint64_t pages, Lsn as_of, Str bytes);
/* Finds the first page of the extent's spare row group, or PAGE_NONE. */
STATUS group_find_spare(Ctx *cx, StoreObject *o, uint32_t extent, PageId *out_head);
/* Frees the spare row group, or the extent's own if it has neither a spare nor a frozen page. */
STATUS group_free(Ctx *cx, StoreObject *o, uint32_t extent, PageId head);
/* Rebuilds a frozen page from its row group, into a frame that is latched exclusively. */
STATUS group_rebuild(Ctx *cx, Store *s, BufFrame *f, PageId id, ObjId object);

/* ---- patch.c ---- */

/* Finds out which of the extent's unsurveyed pages are patched. */
STATUS group_survey_patches(Ctx *cx, const GroupReader *r);

/* ---- pages.c ---- */

enum { BLANK_IMAGE_MAX = 128 };
/*
 * Thaws a frozen page of op->object as a blank page, and frees it. The page is latched exclusively, and page_allocate
 * has been called for it.
 */
STATUS page_free_frozen(Ctx *cx, StoreOp *op, BufFrame *f);

/* ---- holes.c ---- */

/*
 * Durably records that the data file has changes up to `lasting`, before holes are punched. A hole changes the file as
 * a written page does, so no recovery may end before the record that caused it. A failure makes the store read-only.
 */
STATUS holes_raise_page_mark_locked(Ctx *cx, Store *s, Lsn lasting);

/* Punches holes for some frozen pages, to give their disk blocks back. No latch may be held. */
STATUS frozen_punch_some(Ctx *cx, Store *s, bool *out_has_more);
/*
 * Writes the dirty pages of an extent and of row groups, so that no row depends on an earlier row group (N7 in
 * README.md).
 */
STATUS extent_write_pages(Ctx *cx, Store *s, uint32_t extent);
/* Allocates disk blocks for one page of the data file. It can fail with ST_DISK_FULL. */
STATUS page_allocate(Ctx *cx, Store *s, PageId id);

/* ---- check.c ---- */

/* Verifies the row groups of an object, and calls `problem` for each thing that is wrong. */
STATUS frozen_check(Ctx *cx, StoreObject *o, uint64_t group_pages_found, void (*problem)(void *arg, const char *text),
                    void *arg);

/* ---- salvage.c, in the order of their calls ---- */

/* Allocates the survey's record of the row groups in each extent. */
STATUS frozen_survey_begin(Ctx *cx, Store *s);
/* Notes what an extent map or a row group's first page says. Call it for each valid page of the file. */
void frozen_survey_page(Store *s, const uint8_t *page);
/*
 * Decides which pages of each extent are frozen, and adds them to the survey's runs. `page` is an aligned page buffer.
 */
STATUS frozen_survey_decide(Ctx *cx, Store *s, bool is_log_whole, uint8_t *page);
/* Sets the in-memory state of the extents from what the survey has decided. */
void frozen_load_surveyed(Store *s);
/*
 * Puts the row groups of the objects that are kept back into the extent maps, after those were rebuilt from `claims`.
 */
STATUS frozen_restore_entries(Ctx *cx, Store *s, const ExtentEntry *claims);
/* Frees what frozen_survey_begin allocated. */
void frozen_survey_end(Store *s);

/* ---- writer.c and read_ahead.c of storage ---- */

typedef struct PageChoice {
    bool (*wants)(const struct PageChoice *choice, const PageHeader *header);
    uint32_t extent;
    Lsn durable;
} PageChoice;
/* Writes the chosen pages that have been dirty since before `below`, unless they are latched exclusively just then. */
STATUS writer_write_chosen(Ctx *cx, Store *s, Lsn below, const PageChoice *choice);

#endif
