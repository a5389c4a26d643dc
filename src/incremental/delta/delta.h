/*
 * incremental/delta/delta.h: runs delta queries (plan/delta/delta.h): one mechanism for projections and live queries.
 *
 * A result is computed once by delta_fill. From then on delta_advance turns the events between its position and that of
 * the transaction's snapshot into the rows that come and go. Groupings (GROUP BY, DISTINCT) keep the states of their
 * groups in a DeltaStore meanwhile.
 *
 * ST_RETRY, with no error set, means that the change cannot be derived or is too large. The store is then undefined,
 * and the caller begins again with delta_fill. It does so after an error in an expression too, since terms that cancel
 * each other may join rows that never existed together.
 */
#ifndef RDB_INCREMENTAL_DELTA_DELTA_H
#define RDB_INCREMENTAL_DELTA_DELTA_H

#include "feed/reader.h"
#include "plan/delta/delta.h"
#include "incremental/delta/rows.h"
#include "session/services.h"

/* The states of the groups of GROUP BY and DISTINCT, by the number of their leaf and their key. */
typedef struct DeltaStore {
    void *arg;
    /* out_state->p NULL: there is none. The bytes may lie in cx->arena, and are valid until the next put. */
    Status (*get)(void *arg, uint32_t leaf, Str key, Str *out_state);
    Status (*put)(void *arg, uint32_t leaf, Str key, Str state); /* state.p NULL removes it */
    Status (*each)(void *arg, uint32_t leaf, Status (*fn)(void *fn_arg, Str state), void *fn_arg);
} DeltaStore;

typedef struct DeltaSink {
    Status (*take)(void *arg, RowValues values, int64_t weight); /* the values are valid during the call */
    void *arg;
} DeltaSink;

typedef struct DeltaQuery {
    Session *session; /* has locked the statement's relations; its snapshot stays the same during a call */
    const DeltaShape *shape;
    const DeltaStore *store;
    RowType result; /* the representations in which rows are wanted */
} DeltaQuery;

/* Fills an empty store, and gives every row of the result to the sink, with weight 1. */
STATUS delta_fill(const DeltaQuery *q, const DeltaSink *sink);

typedef struct DeltaEvents {
    FeedReader *reader; /* up to the position of the snapshot */
    /* The result already includes the changes that transaction `known_xid` made before the LSN `known_before`. */
    TxnId known_xid;
    Lsn known_before;
    bool resumes; /* the store is empty: the state before the events is first derived from the tables */
} DeltaEvents;
/* Reads the events to their end, updates the store, and adds the change of the result to a bag (rows.h). */
STATUS delta_advance(const DeltaQuery *q, const DeltaEvents *events, RowMap *io_change);

/* Returns whether delta_fill may still succeed after delta_advance has failed with `st`. It is false for a cancel, a
 * lock or serialization failure, a lost connection or the end of the session. */
bool delta_may_refill(Status st);

/* Lists the tables whose events a statement needs, other than `except`, in ascending order in cx->arena. */
STATUS delta_tables(Ctx *cx, const LogicalStatement *s, Oid except, const Oid **out_tables, uint32_t *out_n);
/* Returns whether the consumer is started, not lost, and for exactly these tables. A NULL consumer serves only an empty
 * list. */
bool delta_consumer_serves(FeedConsumer *c, const Oid *tables, uint32_t n);

/* Runs a plan under the transaction's present view. Its first type.n columns go to the sink, with weight 1. */
STATUS delta_run_plan(Session *s, const Plan *plan, RowSpool *input, RowType type, const DeltaSink *sink);

#endif
