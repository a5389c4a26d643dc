/*
 * storage/frozen/frozen.h: pages whose only stored form is the row group of their extent.
 *
 * A *row group* is a string of bytes that some pages of an extent can be rebuilt from. It lies in other pages of the same
 * object, and never changes. A *frozen* page keeps its id but not its place on disk: buf_fix rebuilds it, so its readers need
 * not know. Its writers thaw it first, or use patch.h. What the bytes mean is the business of StoreRegistry.rebuild_page. See README.md.
 */
#ifndef RDB_STORAGE_FROZEN_FROZEN_H
#define RDB_STORAGE_FROZEN_FROZEN_H

#include "base/str.h"
#include "storage/pool/page_stream.h"
#include "storage/storage.h"

enum {
    GROUP_PAGES = 64,         /* of an extent; a set of them is a word with a bit for each */
    GROUP_FIRST_ORDINAL = 32, /* an object's pages before this one lie in shared extents, and are never frozen */
    GROUP_BYTES_MAX = 63 * PAGE_BODY_BYTES
};

/* The first ordinal of the extent that holds `ordinal`, which is at least GROUP_FIRST_ORDINAL. */
static inline uint32_t group_start(uint32_t ordinal)
{
    return ordinal - (ordinal - GROUP_FIRST_ORDINAL) % GROUP_PAGES;
}

/* ---- pages ---- */

bool buf_is_frozen(const BufFrame *f);
bool page_is_frozen(Store *s, PageId id); /* a hint, unless the page is latched */
/* Gives a frozen page its place on disk back, and logs it whole. No latch is held. Does nothing to other pages. As op_begin. */
STATUS page_thaw(Ctx *cx, StoreObject *o, PageId id);
/* For who has a frozen page latched and found no versions: scans may take its rows from the row group (N5). */
void buf_note_unversioned(const BufFrame *f);

/* Rises whenever a page is frozen, and is never 0. */
uint64_t store_freeze_clock(Store *s);

typedef enum RowSource {
    ROW_FROM_PAGE,
    ROW_FROM_GROUP, /* a hint: rebuilding the page would cost more, and take the frame of another */
    ROW_UNCHANGED,  /* the page is scannable, and has been frozen ever since the clock showed `since` */
} RowSource;
/* Where one row of the page is best read. `since` is 0 if its values are wanted. */
RowSource page_row_source(Store *s, PageId id, uint64_t since);

typedef struct FrozenCounts {
    uint32_t frozen_pages; /* they take no room on disk */
    uint32_t group_pages;  /* they hold row groups */
} FrozenCounts;
FrozenCounts object_frozen_counts(StoreObject *o); /* takes time in proportion to the object's size */
/* The highest object_page_count so far, without row groups: freezing and shrinking leave it. Mostly takes constant time. */
uint32_t object_plain_pages(StoreObject *o);
/* The share of its plain size that is beyond the pool, if it has the pool to itself: 0 to 1. As cheap. */
double object_cold_share(StoreObject *o);
double object_frozen_share(StoreObject *o); /* of object_plain_pages: 0 to 1. As cheap. */

/* ---- reading a row group ---- */

/* What a scan needs to know about one extent. */
typedef struct ExtentView {
    PageId first_page;
    uint64_t scannable; /* frozen pages whose rows every snapshot sees as the row group has them; group_open decides */
    uint64_t rowless;   /* pages that are free, or are known to hold row groups or long values */
} ExtentView;
ExtentView object_extent_view(StoreObject *o, uint32_t start);

/* Holds the first page of a row group latched, which keeps the row group from being freed. */
typedef struct GroupReader {
    Store *store;
    BufFrame *head;
    PageId first_page; /* of the extent */
    uint32_t bytes;
    PageStream *
        missing; /* Unless NULL, group_read adds the pages that it lacks, and returns ST_WOULD_BLOCK without an error. */
} GroupReader;

/* Tells a row group from all others of its extent. */
typedef struct GroupIdentity {
    PageId head;
    Lsn lsn;
} GroupIdentity;

/*
 * Opens the row group of the extent that begins at ordinal `start`, and gives the pages that are scannable now. No latch is held.
 * ST_NOT_FOUND: there is none, or another than *io_identity, unless that is all zero.
 */
STATUS group_open(Ctx *cx, StoreObject *o, uint32_t start, GroupIdentity *io_identity, GroupReader *out_reader,
                  uint64_t *out_scannable);
/* The same for the row group that has this page. ST_NOT_FOUND: the page is not scannable. */
STATUS group_open_for_page(Ctx *cx, StoreObject *o, PageId id, GroupReader *out_reader);
/* Before a scan opens them one after the other: fetches the heads of the next row groups into the processor's cache. */
void groups_prefetch(StoreObject *o, uint32_t start);
void group_read_head_ahead(PageStream *stream, StoreObject *o, uint32_t start); /* if that extent has a row group */
STATUS group_read(Ctx *cx, const GroupReader *r, uint32_t offset, uint32_t len,
                  void *out_bytes); /* ST_CORRUPTED beyond its end */
/* Adds the pages of the bytes from .. to - 1, and returns whether any is missing. The range may be empty, or beyond the end. */
bool group_read_ahead(PageStream *stream, const GroupReader *r, uint32_t from, uint32_t to);
/* The pages that those bytes lie in, a bit for each from the first page on. An empty range counts as one byte. */
uint64_t group_pages_of(uint32_t from, uint32_t to);
void group_read_pages_ahead(PageStream *stream, const GroupReader *r, uint64_t pages); /* those that it has */
/* The first bytes in place, as many as the first page has. Valid until group_close. */
Str group_first_bytes(const GroupReader *r);
void group_close(GroupReader *r);
Status group_damaged(Ctx *cx, const GroupReader *r, const char *what); /* sets ST_CORRUPTED, naming page and table */

/* ---- freezing ---- */

/* Says that the object is a table, whose pages may be frozen. With `at_once` it grows by whole extents from its first page on. */
void object_allow_freezing(StoreObject *o, bool at_once);
/* Calls `fn` for the open objects that allow it and have at least `extents`. `fn` may wait. Stops at a status other than ST_OK. */
STATUS store_each_freezable(Ctx *cx, Store *s, uint32_t extents, Status (*fn)(void *arg, Ctx *cx, StoreObject *o),
                            void *arg);

/* What is known about the changes of an extent, without reading it. Mostly hints. */
typedef struct ExtentAge {
    Lsn changed;     /* a page was changed at this position or later */
    bool is_settled; /* nothing was left to freeze, and no page has changed since */
    bool is_mixed;   /* the caller's own note */
    bool has_group;
    uint64_t frozen;
    uint64_t patched; /* of these */
} ExtentAge;
ExtentAge object_extent_age(StoreObject *o, uint32_t start);
void object_note_age(StoreObject *o, uint32_t start, Lsn changed, bool is_mixed);

/* The functions below are called between these two, which keep the object from being freed. False: it has been dropped. */
MUST_CHECK bool object_freezing_begin(StoreObject *o);
void object_freezing_end(StoreObject *o);

/*
 * Stores a row group for an extent, in place of the one that it may have, and freezes those of `pages` that have no versions and no
 * change beyond `as_of`. The bytes describe each page as it was at some time after the log had reached `as_of`.
 */
STATUS group_freeze(Ctx *cx, StoreObject *o, uint32_t start, uint64_t pages, Lsn as_of, Str bytes);
/* Frees the extent's row groups from which no frozen page is rebuilt. */
STATUS groups_free_unused(Ctx *cx, StoreObject *o, uint32_t start);
/* Marks the extent as settled, unless a page is known to have changed beyond `as_of`. */
STATUS extent_settle(Ctx *cx, StoreObject *o, uint32_t start, Lsn as_of);

#endif
