/*
 * logical/feed_access.h: privileges and row-level security on changes. It needs a transaction, as feeds.h describes.
 */
#ifndef RDB_LOGICAL_FEED_ACCESS_H
#define RDB_LOGICAL_FEED_ACCESS_H

#include "session/feed/feeds.h"

typedef struct FeedAccess FeedAccess;

/* Creates the privilege state for a reader of these tables, copying the list. It lives across transactions, and must be
 * freed before the session. */
STATUS feed_access_new(Session *s, const Oid *tables, uint32_t n_tables, FeedAccess **out_access);
/* Frees the state, which may be NULL. */
void feed_access_free(FeedAccess *a);
/* Checks that the session's current role has SELECT on each table as a whole. Fails with 42501 if not, and with 42P01
 * if a table was dropped. Call it at the start and before each transaction that is sent. It is cheap while no DDL has
 * committed and the role is the same. */
STATUS feed_access_check(FeedAccess *a);
/*
 * Sets *out_may to whether the session's current role may see a change of a table that has since been dropped. It must have
 * the privileges of the table's owner at the time of the change, or the right to read all tables. If row-level security
 * was enabled then, it also needs BYPASSRLS.
 */
STATUS feed_access_to_dropped(Session *s, const FeedTable *table, bool *out_may);
/*
 * Applies the present SELECT policies of the table change->named to the old and the new row. *out_shown is the change
 * as the role may see it: an update of which only one row passes becomes an insert or a delete. *out_visible is false
 * if no row passes. Changes without rows are always visible. 72000 if the change lacks a value that this needs.
 */
STATUS feed_access_filter(FeedAccess *a, const FeedChange *change, FeedChange *out_shown, bool *out_visible);

#endif
