/*
 * access/ctid.h: a row's address as SQL shows it.
 *
 * A TID names a page of the whole store. A ctid names that page by its ordinal in the table, which never changes. So
 * ctids lie below object_page_count, and ascend in a scan. The low bits are the *offset*: the slot plus one.
 *
 * A *store ctid* has the page's number in the store instead, so it differs between the partitions of a table. SQL never
 * shows one. Statements on shards and projections identify rows by them.
 *
 * A *marked ctid* is a store ctid with CTID_MARK added to its offset, which tells it from a *plain* one. SQL shows it for a
 * row that is read through a parent table (plan/ctid/forms.h).
 */
#ifndef RDB_ACCESS_CTID_H
#define RDB_ACCESS_CTID_H

#include "base/ids.h"

enum {
    CTID_OFFSET_BITS = 16,
    CTID_NO_ROW = 2049, /* the offset behind those of all slots */
    CTID_MARK = 16384,  /* clear of 32767 and 65535, with which tools end a range */
};

static inline uint64_t ctid_make(uint64_t page, unsigned offset)
{
    return page << CTID_OFFSET_BITS | offset;
}

static inline uint32_t ctid_ordinal(uint64_t ctid)
{
    return (uint32_t)(ctid >> CTID_OFFSET_BITS);
}

static inline PageId store_ctid_page(uint64_t ctid)
{
    return page_id(SPACE_MAIN, ctid >> CTID_OFFSET_BITS & PAGE_NO_MAX);
}

static inline unsigned ctid_offset(uint64_t ctid)
{
    return (uint16_t)ctid;
}

static inline bool ctid_is_marked(uint64_t ctid)
{
    return ctid_offset(ctid) > CTID_MARK && ctid_offset(ctid) <= CTID_MARK + CTID_NO_ROW;
}

#endif
