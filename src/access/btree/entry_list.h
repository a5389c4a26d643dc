/*
 * access/btree/entry_list.h: entries of one index that are collected in any order, and then changed in the order of the index.
 */
#ifndef RDB_ACCESS_ENTRY_LIST_H
#define RDB_ACCESS_ENTRY_LIST_H

#include "access/btree/btree.h"
#include "base/map.h"

typedef struct ListedEntry {
    uint64_t digits; /* what the sort is looking at */
    Tid tid;
    uint32_t key_at;
    uint16_t key_len;
    bool marked; /* the caller's */
    bool found;  /* btree_remove_listed has met it */
} ListedEntry;

typedef struct EntryList {
    VEC(ListedEntry) entries;
    VEC(uint8_t) keys;
} EntryList;

/* Lists of more bytes cannot address their keys. */
#define ENTRY_LIST_BYTES_MAX ((size_t)1 << 30)

void entry_list_init(EntryList *l, Budget *budget); /* allocates nothing */
void entry_list_done(EntryList *l);
/* The key is copied, and is at most BTREE_ENTRY_MAX bytes. False: no memory, and the list is as it was. */
MUST_CHECK bool entry_list_add(EntryList *l, BTreeBytes key, Tid tid, bool marked);
/* The same with the payload, which only entry_list_whole_at gives back. */
MUST_CHECK bool entry_list_add_whole(EntryList *l, const BTreeEntry *e);
BTreeEntry entry_list_whole_at(const EntryList *l, size_t i);
/* By key and TID. Needs no memory. */
void entry_list_sort(EntryList *l);

/* What an entry adds to a list; the arrays may take up to twice as much. */
static inline size_t entry_list_cost(BTreeBytes key)
{
    return sizeof(ListedEntry) + key.len;
}

static inline BTreeEntry entry_list_at(const EntryList *l, size_t i)
{
    const ListedEntry *e = &l->entries.v[i];
    return (BTreeEntry){.key = {l->keys.v + e->key_at, e->key_len}, .tid = e->tid};
}

#endif
