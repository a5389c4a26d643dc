/*
 * txn/writers.h: the running transactions that have an id. Each is found by its undo lane.
 *
 * A writer enters under TxnSystem.mutex. It leaves without that mutex, unless somebody is walking over the lanes.
 *
 * A transaction that writers_next has returned keeps its memory and its id until writers_close.
 */
#pragma once

#include "txn/txn_int.h"

typedef struct Writers {
    TxnSystem *ts;
    const UndoLane *next;
} Writers;

/* Begins an iteration over the running writers. It takes TxnSystem.mutex, which stays held until writers_close. */
static inline Writers writers_open(TxnSystem *ts)
{
    mutex_lock(&ts->mutex);
    atomic_store(&ts->writers_are_open, true);
    return (Writers){ts, ts->all_lanes};
}

/* Returns the next running writer, or NULL after the last. */
static inline Txn *writers_next(Writers *w)
{
    Txn *t = NULL;
    for (; t == NULL && w->next != NULL; w->next = w->next->next_all) {
        t = atomic_load(&w->next->writer);
    }
    return t;
}

/* Ends the iteration and releases TxnSystem.mutex. */
static inline void writers_close(Writers *w)
{
    atomic_store(&w->ts->writers_are_open, false);
    mutex_unlock(&w->ts->mutex);
}

/*
 * Removes `t` from the running writers, and waits for an iteration that is open, since that may still use `t`. The
 * atomics are sequentially consistent: either an iteration sees the empty lane, or this function sees that it is open.
 */
static inline void writers_leave(Txn *t)
{
    atomic_store(&t->lane->writer, NULL);
    if (UNLIKELY(atomic_load(&t->ts->writers_are_open))) {
        mutex_lock(&t->ts->mutex);
        mutex_unlock(&t->ts->mutex);
    }
}
