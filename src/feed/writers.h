/*
 * feed/writers.h: waiting for the transactions that may have written a table before it was captured.
 */
#ifndef RDB_FEED_WRITERS_H
#define RDB_FEED_WRITERS_H

#include "catalog/catalog.h"

/*
 * Returns when all other transactions that now hold a lock for writing one of the tables, or a descendant, have ended.
 * With no tables: any table of users in the view's database. Later writers are neither held up nor waited for.
 */
STATUS wait_for_writers(Ctx *cx, CatView *v, const Oid *tables, uint32_t n_tables);

#endif
