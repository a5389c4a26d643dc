/*
 * feed/dropped.h: the privileges that a captured table had when it was dropped, for the readers of its last changes.
 *
 * Key idea: the description of the table's last event carries them, so they are kept as long as its changes are.
 */
#ifndef RDB_FEED_DROPPED_H
#define RDB_FEED_DROPPED_H

#include "base/map.h"
#include "feed/feed.h"

typedef struct FeedGrants {
    Oid owner;
    HeapValue acl; /* aclitem[], or HEAP_NULL */
} FeedGrants;

typedef struct FeedDropped {
    const char *name;
    Oid schema;
    FeedGrants on_table, on_schema;
    bool row_security, force_row_security;
} FeedDropped;

/* A reader's index of the dropped tables of its database, which spares it a search for each one. */
typedef struct FeedDrops {
    U64Map descriptions; /* OID -> the id of the description that has its privileges */
} FeedDrops;

/* Sets up an empty index, which will be charged to `budget`. */
void feed_drops_init(FeedDrops *drops, Budget *budget);
/* Frees the index. */
void feed_drops_done(FeedDrops *drops);
/*
 * Finds what was recorded of a table that has been dropped from the view's database, in cx->arena. *out_dropped is NULL
 * if it was dropped under a data format below 8, or if none of its events is kept.
 */
STATUS feed_find_dropped(Ctx *cx, CatView *v, FeedDrops *drops, Oid table, const FeedDropped **out_dropped);

#endif
