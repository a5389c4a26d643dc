/*
 * feed/limit.h: what max_event_store_size means for histories and for logical messages.
 */
#ifndef RDB_FEED_LIMIT_H
#define RDB_FEED_LIMIT_H

#include "feed/feed.h"

/* Sets *out_is_cut to whether the table's own history window lacks changes that the size limit or a repair has
 * removed. */
STATUS feed_history_is_cut(Ctx *cx, Feed *f, CatView *v, Oid table, bool *out_is_cut);
/* Returns how often the size limit has shortened a history window since the store was opened. */
uint64_t feed_history_cuts(Feed *f);

/*
 * False if one more logical message of `bytes` would make logical messages take more than a quarter of the limit.
 * Stored messages are counted only once the store is half full, and not if their transaction has also changed rows. So
 * the messages that this rule restricts never bring the store to its limit.
 */
bool feed_has_room_for_message(Feed *f, Oid database, size_t bytes);

#endif
