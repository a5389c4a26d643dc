/*
 * distributed/move/locator.h: finds the rows of a table without a key by the hashes of their images. Private.
 *
 * A locator is a hash table in memory, with about 20 bytes for each row. It gives hints: the caller compares each row
 * that it names, and has another way to find those that it lacks. All locators of a set share one limit of memory.
 */
#ifndef RDB_DISTRIBUTED_MOVE_LOCATOR_H
#define RDB_DISTRIBUTED_MOVE_LOCATOR_H

#include "access/heap/heap.h"
#include "base/ctx.h"
#include "base/map.h"

typedef struct RowLocator RowLocator;

typedef struct RowLocators {
    Budget *budget;
    U64Map by_table;
    size_t n_entries; /* for which all have room */
} RowLocators;

/* Initializes an empty set. */
void locators_init(RowLocators *set, Budget *budget);
/* Frees all its locators. */
void locators_done(RowLocators *set);
/* Returns the table's locator, or NULL. */
RowLocator *locators_find(const RowLocators *set, uint32_t table);
/* Gives the table an empty locator, in place of any that it has. */
STATUS locators_renew(Ctx *cx, RowLocators *set, uint32_t table, RowLocator **out_locator);

/* Adds a row. Without room it only marks the locator as full. */
void locator_add(RowLocator *locator, uint32_t hash, Tid tid);
/* Returns whether a row has been left out for lack of room. */
bool locator_is_full(const RowLocator *locator);

/* Its fields are private. It becomes invalid when a row is added. */
typedef struct LocatorCursor {
    RowLocator *locator;
    uint32_t hash;
    uint32_t *link; /* to the entry that was returned last, or else to the next one to look at */
    bool is_at_entry;
} LocatorCursor;

/* Returns a cursor over the rows with this hash. */
LocatorCursor locator_seek(RowLocator *locator, uint32_t hash);
/* Goes to the next such row. Returns false if there is none. */
bool locator_next(LocatorCursor *cursor, Tid *out_tid);
/* Removes the row that locator_next has just returned. */
void locator_remove(LocatorCursor *cursor);

#endif
