/*
 * session/statement/text_slots.h: the table of a session's cached texts (text_cache.c), and its bounds.
 *
 * It has sets of a few slots, chosen by hash, and doubles when a set is full. Beyond its first few texts it keeps only so many
 * that they and the session's plans stay within kept_plans_share.
 */
#ifndef RDB_SESSION_STATEMENT_TEXT_SLOTS_H
#define RDB_SESSION_STATEMENT_TEXT_SLOTS_H

#include "session/core.h"

typedef struct CachedText {
    uint64_t hash;
    Source *source; /* NULL: it has not come twice, */
    bool useless;   /* or is not worth keeping */
    uint32_t bytes; /* of the source */
    uint64_t used;  /* by TextSlots.clock; 0: the slot is free */
    /* What an unnamed statement was analysed under. A new Parse might infer other types after any definition. */
    uint64_t definitions, own_names;
} CachedText;

static inline uint64_t text_slot_own_names(const Session *s)
{
    return s->own->reads.own_definitions + s->own->names.path_serial;
}

/* The slot of a hash that has come before, to any session. Otherwise it notes the hash, and returns NULL. Valid until the next call or clearing. */
CachedText *text_slot_find(Session *s, uint64_t hash);
/* The slot holds this source, which may be NULL, in place of the one that it had. */
void text_slot_set(Session *s, CachedText *slot, Source *source);
void text_slots_share(Session *s); /* gives those that can go to the engine (shared_plans.h) */
void text_slots_clear(Session *s);

#endif
