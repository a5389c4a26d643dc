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

static inline const GroupHead *group_head(const uint8_t *page)
{
    return (const GroupHead *)(const void *)page;
}
static inline uint32_t group_patch_bytes(const GroupHead *head)
{
    return head->head.flags >> 1;
}
uint32_t group_parts_for(uint32_t bytes); /* without those that have only patches */
bool group_head_ok(const uint8_t *page);
bool group_is_whole(const GroupHead *head);
/* PageHeader.flags of a part whose patches have been changed. It may be newer than the first page, so it tells whose it is. */
uint16_t group_part_tag(const GroupHead *head);
bool group_has_part(const GroupHead *head, const uint8_t *page); /* False if it is of a later row group, or of none. */

static inline PageId entry_group(const ExtentEntry *e)
{
    return page_id(SPACE_MAIN, (uint64_t)e->group_high << 32 | e->group_low);
}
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

/* False if it is a change of another kind, or malformed. */
bool group_change_read(const WalPage *change, uint32_t *out_extent, GroupChange *out_change);

Status redo_extent_group(const WalPage *ref, uint8_t *page, Error *err);
Status redo_group_page(const WalPage *ref, uint8_t *page, Error *err);
Status redo_group_parts(const WalPage *ref, uint8_t *page, Error *err);
Status redo_group_patch(const WalPage *ref, uint8_t *page, Error *err);
Status redo_page_image(const WalPage *ref, uint8_t *page, Error *err);

/* ---- in memory (state.c) ---- */

/* Guarded by Space.lock. A page's bits change only while it is latched (N2). */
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

static inline uint32_t extent_of(PageId id)
{
    return (uint32_t)(page_number(id) / EXTENT_PAGES);
}
static inline uint64_t page_bit(PageId id)
{
    return UINT64_C(1) << page_number(id) % EXTENT_PAGES;
}

/* Makes room for n extents. The caller is the only one who grows the file. */
STATUS frozen_reserve(Ctx *cx, Store *s, size_t n);
void frozen_done(Store *s);
FrozenExtent frozen_get(Store *s, uint32_t extent);
/* While one thread has the store. `may_have_blocks`: a crash or a copy of the file may have left them to frozen pages. */
void frozen_load(Store *s, uint32_t extent, const ExtentEntry *e, bool may_have_blocks);
void frozen_load_unknown(Store *s, uint32_t first, uint32_t n); /* likewise, the extents of a damaged map */
void frozen_forget(Store *s, uint32_t extent);                  /* the extent is free */
void frozen_note_change(Store *s, PageId id, Lsn lsn);          /* a clean page becomes dirty */
/* Takes over all of a logged change but its newly frozen pages, under the latches of its record. */
void frozen_apply(Store *s, uint32_t extent, const GroupChange *change);
/* A page that is latched exclusively was frozen by the record that ends at `lsn`. Its frame may be bare. */
void frozen_mark(BufFrame *f, Lsn lsn);
void frozen_note_patch(Store *s, PageId id, Lsn lsn); /* under the latches of its record */
void frozen_note_survey(Store *s, uint32_t extent, uint64_t patched);
uint32_t object_extent_at(StoreObject *o, uint32_t start);
void object_stop_freezing(Store *s, ObjId id); /* before it is freed; waits for object_freezing_end */

/* An extent's entry with its map page latched, to be changed and logged. */
typedef struct EntryEdit {
    BufFrame *map;
    uint32_t extent;
    GroupChange change;
} EntryEdit;
STATUS entry_edit_begin(Ctx *cx, StoreObject *o, uint32_t extent, EntryEdit *out_edit);
/* Logs it after `n` other pages, for which `pages` has room to spare, and releases the map. */
Lsn entry_edit_log(StoreOp *op, EntryEdit *edit, LogPage *pages, unsigned n);

/* ---- group.c ---- */

STATUS group_fix_head(Ctx *cx, Store *s, PageId id, ObjId object, uint32_t extent, LatchMode mode,
                      BufFrame **out_frame);
STATUS group_open_in_extent(Ctx *cx, StoreObject *o, uint32_t extent, GroupIdentity *io_identity,
                            GroupReader *out_reader, uint64_t *out_scannable);
STATUS group_add_empty_part(Ctx *cx, StoreObject *o, uint32_t extent);
/*
 * The new row group becomes the extent's. An earlier one, whose frozen pages are all among `pages`, becomes the spare.
 * ST_RETRY: that one has been patched since `as_of`, so the new one is the spare.
 */
STATUS group_write(Ctx *cx, StoreObject *o, uint32_t start, uint64_t pages, Lsn as_of, Str bytes);
/* The first page of the extent's spare row group, or PAGE_NONE. */
STATUS group_find_spare(Ctx *cx, StoreObject *o, uint32_t extent, PageId *out_head);
/* Frees the spare row group, or the extent's own if it has neither a spare nor a frozen page. */
STATUS group_free(Ctx *cx, StoreObject *o, uint32_t extent, PageId head);
/* Fills a frame that is latched exclusively with a frozen page. */
STATUS group_rebuild(Ctx *cx, Store *s, BufFrame *f, PageId id, ObjId object);

/* ---- patch.c ---- */

/* Finds out which of the extent's unsurveyed pages are patched. */
STATUS group_survey_patches(Ctx *cx, const GroupReader *r);

/* ---- pages.c ---- */

enum { BLANK_IMAGE_MAX = 128 };
/* Thaws a page of op->object as a blank one, and frees it. It is latched exclusively, and page_allocate came first. */
STATUS page_free_frozen(Ctx *cx, StoreOp *op, BufFrame *f);

/* ---- holes.c ---- */

/* A hole is a change of the file, as a written page is: no recovery may end before the record that caused it. */
STATUS holes_raise_page_mark_locked(Ctx *cx, Store *s, Lsn lasting);

/* Gives the blocks of some frozen pages back. No latch is held. */
STATUS frozen_punch_some(Ctx *cx, Store *s, bool *out_has_more);
/* Writes the dirty pages of an extent and of row groups, so that no row depends on an earlier row group (N7). */
STATUS extent_write_pages(Ctx *cx, Store *s, uint32_t extent);
STATUS page_allocate(Ctx *cx, Store *s, PageId id);

/* ---- check.c ---- */

/* Calls `problem` for what is wrong with the row groups of an object. */
STATUS frozen_check(Ctx *cx, StoreObject *o, uint64_t group_pages_found, void (*problem)(void *arg, const char *text),
                    void *arg);

/* ---- salvage.c, in the order of their calls ---- */

STATUS frozen_survey_begin(Ctx *cx, Store *s);
void frozen_survey_page(Store *s, const uint8_t *page); /* for each valid page of the file */
/* Adds the frozen pages to the survey's runs. `page` is aligned room for one. */
STATUS frozen_survey_decide(Ctx *cx, Store *s, bool is_log_whole, uint8_t *page);
void frozen_load_surveyed(Store *s);
/* The extent maps have been made anew from `claims`: puts back the row groups of the objects that are kept. */
STATUS frozen_restore_entries(Ctx *cx, Store *s, const ExtentEntry *claims);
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
