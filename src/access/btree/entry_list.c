/*
 * access/btree/entry_list.c: collecting and sorting index entries (see entry_list.h).
 *
 * Key idea: eight bytes of each key at a time are copied into its entry and sorted as a number, by a radix sort in place (McIlroy, Bostic,
 * McIlroy: Engineering Radix Sort, 1993). Only entries that are equal so far look at their keys again.
 */
#include "access/btree/entry_list.h"

#include "access/btree/btree_node.h"

enum { DIGIT_BYTES = 8, BUCKETS = 256, FEW = 48 };

void entry_list_init(EntryList *l, Budget *budget)
{
    *l = (EntryList){.entries = {.budget = budget}, .keys = {.budget = budget}};
}

void entry_list_done(EntryList *l)
{
    VEC_DONE(&l->entries);
    VEC_DONE(&l->keys);
}

bool entry_list_add(EntryList *l, BTreeBytes key, Tid tid, bool marked)
{
    ASSERT(key.len <= BTREE_ENTRY_MAX && l->keys.n <= 2 * ENTRY_LIST_BYTES_MAX);
    /* The spare bytes let the sort load a whole word at the end of the last key. */
    if (!VEC_RESERVE(&l->entries, 1) || !VEC_RESERVE(&l->keys, key.len + DIGIT_BYTES)) {
        return false;
    }
    bytes_copy(l->keys.v + l->keys.n, key.p, key.len);
    memset(l->keys.v + l->keys.n + key.len, 0, DIGIT_BYTES);
    l->entries.v[l->entries.n++] =
        (ListedEntry){.tid = tid, .key_at = (uint32_t)l->keys.n, .key_len = (uint16_t)key.len, .marked = marked};
    l->keys.n += key.len;
    return true;
}

/* A marked entry's key is followed by the length of its payload, and the payload. */
bool entry_list_add_whole(EntryList *l, const BTreeEntry *e)
{
    const size_t more = e->payload.len > 0 ? sizeof(uint16_t) + e->payload.len : 0;
    if (!VEC_RESERVE(&l->keys, e->key.len + more + DIGIT_BYTES) || !entry_list_add(l, e->key, e->tid, more > 0)) {
        return false;
    }
    if (more > 0) {
        store_u16(l->keys.v + l->keys.n, (uint16_t)e->payload.len);
        memcpy(l->keys.v + l->keys.n + sizeof(uint16_t), e->payload.p, e->payload.len);
        l->keys.n += more;
    }
    return true;
}

BTreeEntry entry_list_whole_at(const EntryList *l, size_t i)
{
    BTreeEntry e = entry_list_at(l, i);
    if (l->entries.v[i].marked) {
        e.payload = (BTreeBytes){e.key.p + e.key.len + sizeof(uint16_t), load_u16(e.key.p + e.key.len)};
    }
    return e;
}

/* ---- by their digits ---- */

static void insertion_sort(ListedEntry *v, size_t n)
{
    for (size_t i = 1; i < n; i++) {
        const ListedEntry e = v[i];
        size_t at = i;
        for (; at > 0 && v[at - 1].digits > e.digits; at--) {
            v[at] = v[at - 1];
        }
        v[at] = e;
    }
}

/* The bits in which the digits differ; 0 also if they ascend already. */
static uint64_t disorder(const ListedEntry *v, size_t n)
{
    uint64_t differing = 0;
    bool descends = false;
    for (size_t i = 1; i < n; i++) {
        differing |= v[i].digits ^ v[0].digits;
        descends |= v[i].digits < v[i - 1].digits;
    }
    return descends ? differing : 0;
}

/* Moves each entry into the bucket of its eight bits from `shift` on. */
static void distribute(ListedEntry *v, size_t n, unsigned shift, uint32_t out_ends[BUCKETS])
{
    uint32_t next[BUCKETS] = {0};
    for (size_t i = 0; i < n; i++) {
        next[v[i].digits >> shift & 0xff]++;
    }
    for (uint32_t b = 0, sum = 0; b < BUCKETS; b++) {
        out_ends[b] = sum + next[b];
        next[b] = sum;
        sum = out_ends[b];
    }
    /* A swap settles one entry and does not follow the other: the cache misses of successive swaps overlap. */
    for (bool more = true; more;) {
        more = false;
        for (unsigned b = 0; b < BUCKETS; b++) {
            for (uint32_t i = next[b]; i < out_ends[b]; i++) {
                const ListedEntry e = v[i];
                const uint32_t to = next[e.digits >> shift & 0xff]++;
                v[i] = v[to];
                v[to] = e;
            }
            more |= next[b] < out_ends[b];
        }
    }
}

/* At most eight calls deep. */
static void sort_digits(ListedEntry *v, size_t n)
{
    uint32_t ends[BUCKETS];
    if (n <= FEW) {
        insertion_sort(v, n);
        return;
    }
    const uint64_t differing = disorder(v, n);
    if (differing == 0) {
        return;
    }
    const unsigned bits = 64 - (unsigned)__builtin_clzll(differing);
    distribute(v, n, bits > 8 ? bits - 8 : 0, ends);
    for (uint32_t b = 0, from = 0; b < BUCKETS && bits > 8; from = ends[b++]) {
        if (ends[b] - from > 1) {
            sort_digits(v + from, ends[b] - from);
        }
    }
}

static size_t count_equal(const ListedEntry *v, size_t n)
{
    size_t equal = 1;
    while (equal < n && v[equal].digits == v[0].digits) {
        equal++;
    }
    return equal;
}

/* ---- by keys ---- */

/* Their keys differ only in how many zeros they end with. */
static void sort_ties(ListedEntry *v, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        v[i].digits = v[i].key_len;
    }
    sort_digits(v, n);
    for (size_t from = 0, equal; from < n; from += equal) {
        equal = count_equal(v + from, n - from);
        for (size_t i = from; i < from + equal; i++) {
            v[i].digits = v[i].tid.v;
        }
        sort_digits(v + from, equal);
    }
}

/* Loads the bytes from `depth` on, padded with zeros. False: no key is that long. */
static bool load_digits(const uint8_t *keys, ListedEntry *v, size_t n, uint32_t depth)
{
    bool any = false;
    for (size_t i = 0; i < n; i++) {
        const uint32_t left = v[i].key_len > depth ? v[i].key_len - depth : 0;
        const uint64_t word = left > 0 ? load_be64(keys + v[i].key_at + depth) : 0;
        v[i].digits = left < DIGIT_BYTES ? word & ~(UINT64_MAX >> (8 * left)) : word;
        any |= left > 0;
    }
    return any;
}

/* The keys are equal before `depth`. At most BTREE_ENTRY_MAX / DIGIT_BYTES small calls deep. */
static void sort_from(const uint8_t *keys, ListedEntry *v, size_t n, uint32_t depth)
{
    if (!load_digits(keys, v, n, depth)) {
        sort_ties(v, n);
        return;
    }
    sort_digits(v, n);
    for (size_t from = 0, equal; from < n; from += equal) {
        equal = count_equal(v + from, n - from);
        if (equal > 1) {
            sort_from(keys, v + from, equal, depth + DIGIT_BYTES);
        }
    }
}

void entry_list_sort(EntryList *l)
{
    if (l->entries.n > 1) {
        sort_from(l->keys.v, l->entries.v, l->entries.n, 0);
    }
}
