/*
 * storage/object/chain_tags.h: whether new chains of overflow pages get a tag (access/overflow_int.h). Any thread; no waiting.
 */
#ifndef RDB_STORAGE_OBJECT_CHAIN_TAGS_H
#define RDB_STORAGE_OBJECT_CHAIN_TAGS_H

#include "storage/storage.h"

/* Call it once no earlier release can read the store or its log. It lasts until the store is closed. */
void store_allow_chain_tags(Store *s);
bool store_allows_chain_tags(const Store *s);

#endif
