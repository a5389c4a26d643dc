/*
 * storage/pool/inspect.h: looks at single frames of the buffer pool and evicts their pages, for pg_buffercache.
 *
 * Frames are numbered from 0. A number below an earlier answer of store_frame_count stays valid if the pool shrinks.
 * The caller holds no latch.
 */
#ifndef RDB_STORAGE_POOL_INSPECT_H
#define RDB_STORAGE_POOL_INSPECT_H

#include "storage/storage.h"

enum { FRAME_USAGE_MAX = 5 };

typedef struct FrameFacts {
    bool is_used, is_dirty;
    uint32_t usage;   /* how the eviction policy rates the page, from 0 (it goes first) to FRAME_USAGE_MAX */
    uint32_t holders; /* of its latch */
    ObjId object;     /* 0 = the page belongs to none, or is being read */
    uint32_t ordinal; /* of the page in its object, or ORDINAL_NONE */
} FrameFacts;

uint32_t store_frame_count(Store *s);

/* Returns what the frame holds at this moment. It does not count as a use, and waits for no read. */
FrameFacts store_frame_facts(Store *s, uint32_t frame);

/* Returns the address of the frame's PAGE_BYTES, which must not be read. */
const void *store_frame_memory(Store *s, uint32_t frame);

typedef struct Eviction {
    bool is_evicted; /* false: the frame is empty, or somebody uses its page */
    bool is_flushed;
} Eviction;

/* Evicts the frame's page. A dirty page is written first, with those that have been dirty for longer. */
STATUS store_evict_frame(Ctx *cx, Store *s, uint32_t frame, Eviction *out_eviction);

#endif
