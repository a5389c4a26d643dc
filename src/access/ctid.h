/*
 * access/ctid.h: a row's address as SQL shows it.
 *
 * A TID names a page of the whole store. A ctid names that page by its ordinal in the table, which never changes. So
 * ctids lie below object_page_count, and ascend in a scan. The low bits are the *offset*: the slot plus one.
 * A version that has an alias (txn/ctid/watch.h) adds CTID_SLOTS times that number.
 *
 * A *store ctid* has the page's number in the store instead, so it differs between the partitions of a table. SQL never
 * shows one. Statements on shards and projections identify rows by them.
 *
 * A *marked ctid* is a store ctid with CTID_MARK added to its offset and CTID_PAGE_MARK to its page. Either tells it
 * from a *plain* one, so a bound that is made from its page alone is marked too. SQL shows it for a row that is read
 * through a parent table (plan/ctid/forms.h).
 */
#ifndef RDB_ACCESS_CTID_H
#define RDB_ACCESS_CTID_H

#include "base/ids.h"

enum {
    CTID_OFFSET_BITS = 16,
    CTID_SLOTS = 2048,
    CTID_ALIASES = 6,
    CTID_NO_ROW = (CTID_ALIASES + 1) * CTID_SLOTS + 1, /* the offset after those of all rows */
    CTID_MARK = 16384,                                 /* clear of 32767 and 65535, with which tools end a range */
    CTID_PAGE_MARK = 1 << 30,
    CTID_MARKED_PAGES = 1 << 29, /* likewise clear of 2000000000 and 2147483647 */
};

/* Returns the ctid with this page part and this offset. */
static inline uint64_t ctid_make(uint64_t page, unsigned offset)
{
    return page << CTID_OFFSET_BITS | offset;
}

/* Returns the page part of a plain ctid: the ordinal of the page in its table. */
static inline uint32_t ctid_ordinal(uint64_t ctid)
{
    return (uint32_t)(ctid >> CTID_OFFSET_BITS);
}

/* Returns the id of the page that a store ctid names. */
static inline PageId store_ctid_page(uint64_t ctid)
{
    return page_id(SPACE_MAIN, ctid >> CTID_OFFSET_BITS & PAGE_NO_MAX);
}

/* Returns the offset of a ctid, including its mark if it has one. */
static inline unsigned ctid_offset(uint64_t ctid)
{
    return (uint16_t)ctid;
}

/* Returns the slot that the offset of a row names, with or without a mark. */
static inline unsigned ctid_slot(uint64_t ctid)
{
    return (ctid_offset(ctid) - 1) % CTID_SLOTS;
}

/* Returns the ctid of the version with this alias in the slot that a row's ctid names. */
static inline uint64_t ctid_with_alias(uint64_t ctid, unsigned alias)
{
    return ctid - (ctid_offset(ctid) - 1) % CTID_MARK + alias * CTID_SLOTS + ctid_slot(ctid);
}

/* Returns whether the ctid's offset lies in the range of marked offsets. */
static inline bool ctid_has_marked_offset(uint64_t ctid)
{
    return ctid_offset(ctid) > CTID_MARK && ctid_offset(ctid) <= CTID_MARK + CTID_NO_ROW;
}

/* Returns whether the ctid is marked, in its offset, in its page part or in both. */
static inline bool ctid_is_marked(uint64_t ctid)
{
    return ctid_has_marked_offset(ctid) || (ctid >> CTID_OFFSET_BITS) - CTID_PAGE_MARK < CTID_MARKED_PAGES;
}

/* Returns the marked ctid for an unmarked offset in `page`. */
static inline uint64_t marked_ctid_make(PageId page, unsigned offset)
{
    return ctid_make(page_number(page) + CTID_PAGE_MARK, offset + CTID_MARK);
}

/* Returns the id of the page that a ctid with a marked page part names. */
static inline PageId marked_ctid_page(uint64_t ctid)
{
    return store_ctid_page(ctid - ctid_make(CTID_PAGE_MARK, 0));
}

/*
 * Returns a marked ctid with both of its marks, adding the one that it lacks: a range bound may have a plain offset,
 * and a ctid of release 0.4 has a plain page. A ctid that is not marked, or has offset 0, is returned unchanged.
 */
static inline uint64_t ctid_complete_marks(uint64_t ctid)
{
    const uint64_t page = ctid >> CTID_OFFSET_BITS;
    const unsigned offset = ctid_offset(ctid);
    if (!ctid_is_marked(ctid) || offset == 0) {
        return ctid;
    }
    return ctid_make(page < CTID_PAGE_MARK ? page + CTID_PAGE_MARK : page,
                     offset <= CTID_MARK ? offset + CTID_MARK : offset);
}

#endif
