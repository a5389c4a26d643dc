/*
 * feed/limit.h: what max_event_store_size means for histories and for logical messages.
 */
#ifndef RDB_FEED_LIMIT_H
#define RDB_FEED_LIMIT_H

#include "feed/feed.h"

/* Does the table's own window lack changes that the size limit, or a repair, has removed? */
STATUS feed_history_is_cut(Ctx *cx, Feed *f, CatView *v, Oid table, bool *out_is_cut);
/* How often a window has given way since the store was opened. */
uint64_t feed_history_cuts(Feed *f);

/*
 * False if, with a further one of this size, logical messages would take more than a quarter of the limit. Stored messages
 * count once the store is half full, and not those of transactions that have changed rows. So messages that are refused by
 * this rule never bring the store to its limit.
 */
bool feed_has_room_for_message(Feed *f, Oid database, size_t bytes);

#endif
