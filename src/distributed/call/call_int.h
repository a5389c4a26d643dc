/*
 * distributed/call/call_int.h: what the files of this folder share.
 */
#ifndef RDB_DISTRIBUTED_CALL_CALL_INT_H
#define RDB_DISTRIBUTED_CALL_CALL_INT_H

#include "distributed/call/call.h"
#include "distributed/link/link_int.h"
#include "session/routine/invocation.h"

/* Flags of a request. They mean what START_COMMITS and START_CONFIRMS do. */
enum { SHIP_COMMITS = 1u << 0, SHIP_CONFIRMS = 1u << 1 };

/* In the participant. */
typedef struct ShippedCall {
    bool is_given_back;
    uint64_t n_statements; /* over distributed tables or those of another group, the callbacks included */
    uint64_t n_callbacks;
} ShippedCall;

typedef enum Shipping {
    SHIPPING_PAID,       /* shipping was worthwhile */
    SHIPPING_WASTED,     /* most of its statements needed other groups */
    SHIPPING_GIVEN_BACK, /* it has had no effect, and the caller must run it */
} Shipping;

/*
 * Runs the call in the link's group, under a savepoint, and tells in *out_shipping how that went. Fails with the
 * routine's errors.
 */
STATUS call_ship(Link *link, const Invocation *call, Shipping *out_shipping);

/* Copies the types of the routine's input parameters to `out_types`, in order. */
static inline void call_input_types(const Routine *r, ValueType out_types[FN_ARGS_MAX])
{
    ASSERT(r->n_inputs <= FN_ARGS_MAX);
    for (uint32_t i = 0, n = 0; i < r->n_params; i++) {
        if (routine_mode_is_input(r->params[i].mode)) {
            out_types[n++] = r->params[i].type;
        }
    }
}

#endif
