/*
 * logical/functions.h: what the SQL functions of this folder share. Private.
 */
#ifndef RDB_LOGICAL_FUNCTIONS_H
#define RDB_LOGICAL_FUNCTIONS_H

#include "logical/slots.h"
#include "types/registry.h"

/* The session that calls the function; 0A000 outside of one. */
STATUS logical_caller(FnCtx *fx, Session **out_session);

/* One row of a call of a function that only superusers and its grantees may call. */
typedef struct SuperuserCall {
    const char *name;
    const void *values[3]; /* NULL = NULL */
    void *result;          /* zeroed */
    bool is_null;
} SuperuserCall;
typedef Status SuperuserFn(Session *s, SuperuserCall *call);
STATUS logical_call_rows(SuperuserFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n,
                         Vector *out);
#define SUPERUSER_KERNEL(name, fn)                                                                                     \
    static Status name(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)             \
    {                                                                                                                  \
        return logical_call_rows(fn, fx, args, sel, n, out);                                                           \
    }

STATUS origins_register(Registry *registry, Error *err);

/* views.c: the rows of pg_replication_slots, pg_stat_replication and pg_stat_replication_slots. */
Status logical_slot_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status logical_sender_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status logical_slot_statistics(FnCtx *fx, SrfState *state, const void *const *values);

/* rustdb_changes, and the functions behind the store's views. */
void feed_functions_register(Registry *registry);
/* rustdb_undo, which takes a committed transaction back by a new one. */
void undo_register(Registry *registry);

#endif
