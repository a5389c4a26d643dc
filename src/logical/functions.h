/*
 * logical/functions.h: what the SQL functions of this folder share. Private.
 */
#ifndef RDB_LOGICAL_FUNCTIONS_H
#define RDB_LOGICAL_FUNCTIONS_H

#include "logical/slots.h"

/* The session that calls the function; 0A000 outside of one. */
STATUS logical_caller(FnCtx *fx, Session **out_session);

/* views.c: the rows of pg_replication_slots, pg_stat_replication and pg_stat_replication_slots. */
Status logical_slot_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status logical_sender_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status logical_slot_statistics(FnCtx *fx, SrfState *state, const void *const *values);

#endif
