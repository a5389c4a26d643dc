/*
 * session/plan_cache/text_slots.h: the hash table of a session's cached texts (text_cache.c), and its size limits.
 *
 * The table is set-associative: a hash selects a set of eight slots. It doubles when a set is full. Beyond its first 32
 * texts it keeps only so many that they and the session's plans stay within kept_plans_share.
 */
#ifndef RDB_SESSION_PLAN_CACHE_TEXT_SLOTS_H
#define RDB_SESSION_PLAN_CACHE_TEXT_SLOTS_H

#include "session/core.h"

typedef struct CachedText {
    uint64_t hash;
    Source *source; /* NULL: the text has not come twice, has been evicted, or is `useless` */
    bool useless;   /* caching it gains nothing, or its statement fails with parameters in place of literals */
    uint32_t bytes; /* of `source` */
    uint64_t used;  /* TextSlots.clock at its last look-up; 0: the slot is free */
} CachedText;

/*
 * Returns the slot for a text that this or another session has seen lately, and fills it from the server-wide cache if
 * it is empty. For a new text it only records the hash, and returns NULL. The slot is valid until the next call or
 * text_slots_clear.
 */
CachedText *text_slot_find(Session *s, uint64_t hash);
/* Returns the session's source for this hash, or NULL. It changes nothing, and does not ask the server-wide cache. */
Source *text_slot_peek(Session *s, uint64_t hash);
/* Stores a new reference to `source` in the slot, and releases the slot's old one. `source` may be NULL. May evict others. */
void text_slot_set(Session *s, CachedText *slot, Source *source);
/* Moves all texts that another session could use to the server-wide cache (shared_plans.h). Frees all cached executors. */
void text_slots_share(Session *s);
/* Releases all texts, and frees the table. */
void text_slots_clear(Session *s);

#endif
