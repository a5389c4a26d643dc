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

/* Returns the first ordinal of the extent that holds `ordinal`, which must be at least GROUP_FIRST_ORDINAL. */
static inline uint32_t group_start(uint32_t ordinal)
{
    return ordinal - (ordinal - GROUP_FIRST_ORDINAL) % GROUP_PAGES;
}

/* ---- pages ---- */

/* Returns whether the page in the frame is frozen. */
bool buf_is_frozen(const BufFrame *f);
/* Returns whether the page is frozen. The answer is only a hint unless the page is latched. */
bool page_is_frozen(Store *s, PageId id);
/*
 * Thaws a frozen page: gives it disk space again, and logs a full-page image. Does nothing to other pages. No latch may
 * be held. Fails as op_begin does.
 */
STATUS page_thaw(Ctx *cx, StoreObject *o, PageId id);
/*
 * Marks a latched frozen page, on which the caller has found no row versions, as scannable unless it has a patch. Scans
 * may then take its rows from the row group (N5 in README.md).
 */
void buf_note_unversioned(const BufFrame *f);

/* Returns a counter that rises whenever a page is frozen, and is never 0. */
uint64_t store_freeze_clock(Store *s);

typedef enum RowSource {
    ROW_FROM_PAGE,
    ROW_FROM_GROUP, /* a hint: rebuilding the page would cost more, and take the frame of another */
    ROW_UNCHANGED,  /* the page is scannable, and has been frozen ever since the clock showed `since` */
} RowSource;
/*
 * Returns where one row of the page is best read. `since` is an earlier value of store_freeze_clock, or 0 if the row's
 * values are wanted.
 */
RowSource page_row_source(Store *s, PageId id, uint64_t since);

typedef struct FrozenCounts {
    uint32_t frozen_pages; /* they take no room on disk */
    uint32_t group_pages;  /* they hold row groups */
} FrozenCounts;
/* Counts the object's frozen pages and row group pages. It takes time in proportion to the object's size. */
FrozenCounts object_frozen_counts(StoreObject *o);
/*
 * Returns the object's size in pages without row groups, at its highest so far: freezing and shrinking do not lower it.
 * It mostly takes constant time.
 */
uint32_t object_plain_pages(StoreObject *o);
/*
 * Returns the fraction of object_plain_pages, from 0 to 1, that would not fit if the object had the whole buffer pool.
 */
double object_cold_share(StoreObject *o);
/*
 * Returns the fraction of object_plain_pages, from 0 to 1, that is frozen. Both fractions are as cheap as that count.
 */
double object_frozen_share(StoreObject *o);

/* ---- reading a row group ---- */

/* What a scan needs to know about one extent. */
typedef struct ExtentView {
    PageId first_page;
    uint64_t scannable; /* frozen pages whose rows every snapshot sees as the row group has them; group_open decides */
    uint64_t rowless;   /* pages that are free, or are known to hold row groups or long values */
} ExtentView;
/* Returns which pages are scannable, and which hold no rows, in the extent that begins at ordinal `start`. */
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
 * Opens the row group of the extent that begins at ordinal `start`, and returns the pages that are scannable now. No
 * latch may be held. Returns ST_NOT_FOUND if there is no row group, or if *io_identity is not all zero and names
 * another one.
 */
STATUS group_open(Ctx *cx, StoreObject *o, uint32_t start, GroupIdentity *io_identity, GroupReader *out_reader,
                  uint64_t *out_scannable);
/*
 * Opens the row group that holds a frozen page, as group_open does. Returns ST_NOT_FOUND if the page is not scannable.
 */
STATUS group_open_for_page(Ctx *cx, StoreObject *o, PageId id, GroupReader *out_reader);
/* Prefetches the first pages of the next row groups into the processor's cache, for a scan that opens them in turn. */
void groups_prefetch(StoreObject *o, uint32_t start);
/* Adds the first page of the extent's row group to the read-ahead stream, if the extent may have scannable pages. */
void group_read_head_ahead(PageStream *stream, StoreObject *o, uint32_t start);
/* Copies `len` bytes at `offset` of the row group. Fails with ST_CORRUPTED if they reach beyond its end. */
STATUS group_read(Ctx *cx, const GroupReader *r, uint32_t offset, uint32_t len, void *out_bytes);
/*
 * Adds the pages that hold the row group's bytes from .. to - 1 to the read-ahead stream, and returns whether any is
 * not in the buffer pool. The range may be empty, or beyond the end.
 */
bool group_read_ahead(PageStream *stream, const GroupReader *r, uint32_t from, uint32_t to);
/*
 * Returns the set of a row group's pages that hold the bytes from .. to - 1. Bit 0 is its first page. An empty range
 * counts as one byte.
 */
uint64_t group_pages_of(uint32_t from, uint32_t to);
/* Adds a set of pages from group_pages_of to the read-ahead stream, as far as the row group has them. */
void group_read_pages_ahead(PageStream *stream, const GroupReader *r, uint64_t pages);
/* Returns the bytes of the row group that lie in its first page, without copying. They are valid until group_close. */
Str group_first_bytes(const GroupReader *r);
/* Releases the latch on the row group's first page. */
void group_close(GroupReader *r);
/* Records an ST_CORRUPTED error that names the row group's first page and its table, and returns the status. */
Status group_damaged(Ctx *cx, const GroupReader *r, const char *what);

/* ---- freezing ---- */

/*
 * Marks the object as a table, whose pages may be frozen. With `at_once` it grows by whole extents from its first page
 * on.
 */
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
/* Returns what is known in memory about the changes of the extent that begins at ordinal `start`. */
ExtentAge object_extent_age(StoreObject *o, uint32_t start);
/* Raises the extent's ExtentAge.changed to at least `changed`, and sets its `is_mixed`. */
void object_note_age(StoreObject *o, uint32_t start, Lsn changed, bool is_mixed);

/*
 * Takes the object's freeze mutex, which keeps it from being freed. Returns false, without the mutex, if the object has
 * been dropped. The functions below must be called between this and object_freezing_end.
 */
MUST_CHECK bool object_freezing_begin(StoreObject *o);
/* Releases the object's freeze mutex. */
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
