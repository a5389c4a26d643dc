/*
 * access/long/long_borrowed.h: references to long values that another row owns.
 *
 * A row that moves hands its long values over to its new version, and the old version keeps *borrowed* (non-owning)
 * references to them. Such a reference can be read like any other, but it neither frees the value nor keeps it from
 * being freed. The invariants on long values in txn/README.md say how long it is valid.
 *
 * The mark is the top bit of the reference's page id, which no page has. So table pages and their log records need to
 * know nothing of it.
 */
#ifndef RDB_ACCESS_LONG_BORROWED_H
#define RDB_ACCESS_LONG_BORROWED_H

#include "access/heap/heap.h"

#define LONG_REF_BORROWED (UINT64_C(8) << PAGE_NO_BITS)
STATIC_ASSERT(SPACE_COUNT <= LONG_REF_BORROWED >> PAGE_NO_BITS, "no space has this bit");

/* Returns whether the reference is marked as borrowed. */
static inline bool long_ref_is_borrowed(PageId ref)
{
    return (ref.v & LONG_REF_BORROWED) != 0;
}

/* Returns the page that a reference names, without the piece number and the borrowed mark. */
static inline PageId long_ref_page(PageId ref)
{
    return (PageId){ref.v & (LONG_REF_BORROWED - 1)};
}

/* Returns whether the value is a long value with a borrowed reference. */
static inline bool long_value_is_borrowed(const HeapValue *value)
{
    return value->state == HEAP_OVERFLOW && long_ref_is_borrowed((PageId){value->view.ref});
}

#endif
