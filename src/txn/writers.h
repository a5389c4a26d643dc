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

/* Takes TxnSystem.mutex, until writers_close. */
static inline Writers writers_open(TxnSystem *ts)
{
    mutex_lock(&ts->mutex);
    atomic_store(&ts->writers_are_open, true);
    return (Writers){ts, ts->all_lanes};
}

/* Returns NULL after the last. */
static inline Txn *writers_next(Writers *w)
{
    Txn *t = NULL;
    for (; t == NULL && w->next != NULL; w->next = w->next->next_all) {
        t = atomic_load(&w->next->writer);
    }
    return t;
}

static inline void writers_close(Writers *w)
{
    atomic_store(&w->ts->writers_are_open, false);
    mutex_unlock(&w->ts->mutex);
}

/* Sequential consistency: either a walk sees the empty lane, or we see that it is open. */
static inline void writers_leave(Txn *t)
{
    atomic_store(&t->lane->writer, NULL);
    if (UNLIKELY(atomic_load(&t->ts->writers_are_open))) {
        mutex_lock(&t->ts->mutex);
        mutex_unlock(&t->ts->mutex);
    }
}
