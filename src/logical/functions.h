/*
 * logical/functions.h: what the SQL functions of this folder share. Private.
 */
#ifndef RDB_LOGICAL_FUNCTIONS_H
#define RDB_LOGICAL_FUNCTIONS_H

#include "logical/slots.h"
#include "types/registry.h"

/* Finds the session that calls the function. Fails with 0A000 outside of a session. */
STATUS logical_caller(FnCtx *fx, Session **out_session);

/* One row of a call of a function that only superusers and its grantees may call. */
typedef struct SuperuserCall {
    const char *name;
    const void *values[3]; /* NULL = NULL */
    void *result;          /* zeroed */
    bool is_null;
} SuperuserCall;
typedef Status SuperuserFn(Session *s, SuperuserCall *call);
/* Checks that the role may call the restricted function, then calls `fn` for each of the n selected rows. */
STATUS logical_call_rows(SuperuserFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n,
                         Vector *out);
#define SUPERUSER_KERNEL(name, fn)                                                                                     \
    static Status name(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)             \
    {                                                                                                                  \
        return logical_call_rows(fn, fx, args, sel, n, out);                                                           \
    }

/* Registers the SQL functions for replication origins. */
STATUS origins_register(Registry *registry, Error *err);

/* Produces the rows of pg_replication_slots, after dropping the slots of dropped databases. */
Status logical_slot_rows(FnCtx *fx, SrfState *state, const void *const *values);
/* Produces the rows of pg_stat_replication, with details only for members of pg_read_all_stats. */
Status logical_sender_rows(FnCtx *fx, SrfState *state, const void *const *values);
/* Produces the row of pg_stat_replication_slots for the slot named in values[0]; an unknown slot has zeros. */
Status logical_slot_statistics(FnCtx *fx, SrfState *state, const void *const *values);

/* Registers rustdb_changes and the functions behind the event store's views. */
void feed_functions_register(Registry *registry);
/* Registers rustdb_undo, which reverses a committed transaction with a new one. */
void undo_register(Registry *registry);

#endif
