/*
 * access/btree/entry_list.h: an in-memory list of entries of one index. They are collected in any order and then
 * sorted, so that the index can be changed in its own order.
 */
#ifndef RDB_ACCESS_ENTRY_LIST_H
#define RDB_ACCESS_ENTRY_LIST_H

#include "access/btree/btree.h"
#include "base/map.h"

typedef struct ListedEntry {
    uint64_t digits; /* the bytes that the radix sort is comparing */
    Tid tid;
    uint32_t key_at; /* the offset of the key in EntryList.keys */
    uint16_t key_len;
    bool marked; /* a flag for the caller's use */
    bool found;  /* btree_remove_listed found the entry in the tree */
} ListedEntry;

typedef struct EntryList {
    VEC(ListedEntry) entries;
    VEC(uint8_t) keys;
} EntryList;

/* The largest size of a list. A larger one could not address its keys. */
#define ENTRY_LIST_BYTES_MAX ((size_t)1 << 30)

/* Initializes an empty list that will allocate from `budget`. It allocates nothing yet. */
void entry_list_init(EntryList *l, Budget *budget);

/* Frees the memory of the list. */
void entry_list_done(EntryList *l);

/*
 * Appends an entry with a copy of `key`, which has at most BTREE_ENTRY_MAX bytes. Returns false, and leaves the list
 * unchanged, if there is no memory.
 */
MUST_CHECK bool entry_list_add(EntryList *l, BTreeBytes key, Tid tid, bool marked);

/*
 * Appends an entry with copies of its key and its payload. It uses `marked` to note that there is a payload, which only
 * entry_list_whole_at returns. Returns false if there is no memory.
 */
MUST_CHECK bool entry_list_add_whole(EntryList *l, const BTreeEntry *e);

/* Returns entry `i`, which entry_list_add_whole added, with its payload. The bytes point into the list. */
BTreeEntry entry_list_whole_at(const EntryList *l, size_t i);

/* Sorts the list by key and then by TID. It allocates no memory. */
void entry_list_sort(EntryList *l);

/* Returns the bytes that an entry with this key adds to a list. The arrays may take up to twice as much. */
static inline size_t entry_list_cost(BTreeBytes key)
{
    return sizeof(ListedEntry) + key.len;
}

/* Returns the key and the TID of entry `i`, without a payload. The key points into the list. */
static inline BTreeEntry entry_list_at(const EntryList *l, size_t i)
{
    const ListedEntry *e = &l->entries.v[i];
    return (BTreeEntry){.key = {l->keys.v + e->key_at, e->key_len}, .tid = e->tid};
}

#endif
