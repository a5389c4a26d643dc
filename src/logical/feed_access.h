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
 * Applies the present SELECT policies of the table change->named to the old and the new row. *out_shown is the change
 * as the role may see it: an update of which only one row passes becomes an insert or a delete. *out_visible is false
 * if no row passes. Changes without rows are always visible. 72000 if the change lacks a value that this needs.
 * Unless the role owns the table, the rows lack the values of the columns and attributes that have been dropped.
 */
STATUS feed_access_filter(FeedAccess *a, const FeedChange *change, FeedChange *out_shown, bool *out_visible);
/*
 * Does the same for a slot, which keeps the values of dropped columns. Fails with 42501 if the policies hide a row,
 * unless the session has slot_row_security.
 */
STATUS feed_access_for_slot(FeedAccess *a, const FeedChange *change, FeedChange *out_shown, bool *out_visible);

#endif
