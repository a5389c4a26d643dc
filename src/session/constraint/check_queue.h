/*
 * session/constraint/check_queue.h: checks of constraints and AFTER triggers that wait for the end of a statement or of the transaction. Private to session.
 *
 * Key idea: the queue is a stream of bytes, and an event's position in it is its age. Only the tail, at most work_mem, is in memory; the
 * rest is in a temporary file. So a transaction may leave any number of checks pending.
 *
 * The file holds the positions below `spilled`, the tail all others, and no event lies in both.
 */
#ifndef RDB_SESSION_CHECK_QUEUE_H
#define RDB_SESSION_CHECK_QUEUE_H

#include "base/map.h"
#include "os/temp.h"
#include "session/session.h"

enum { REF_TRIGGER = 't' }; /* RefEvent.action: `entry` is an event of a trigger of `child` (trigger/after_trigger.c) */

typedef struct RefEvent {
    Oid constraint, child, parent;
    /* '\0': a child row's key is yet to be found; 'u': a unique key is there twice (`entry`); else what to do for the parent's */
    char action;
    uint16_t n;           /* columns of the key */
    HeapValue *key, *now; /* `now`: the parent's new key, of an UPDATE */
    BTreeBytes entry;     /* key of an index */
    Tid tid;              /* the row that was written with `entry` */
    uint32_t strings;     /* a bit for each column of the key that is a string */
} RefEvent;

typedef VEC(char) CheckBytes;

typedef struct CheckQueue {
    CheckBytes tail;
    TempFile *file; /* NULL until the tail has overflowed */
    uint64_t spilled;
    CheckBytes window; /* a piece of the file, from `window_at` on */
    uint64_t window_at;
} CheckQueue;

void check_queue_init(CheckQueue *q, Budget *budget); /* allocates nothing */
/* The position of the next event to be added. */
static inline uint64_t check_queue_end(const CheckQueue *q)
{
    return q->spilled + q->tail.n;
}
/* Copies the event and all that it points to. 53200, and errors of the file. */
STATUS check_queue_add(Session *s, CheckQueue *q, const RefEvent *e);
/* Reads the event at *io_at and moves on. What it points to lives in cx->arena. */
STATUS check_queue_read(Session *s, CheckQueue *q, uint64_t *io_at, RefEvent *out_event);
/* Forgets the events from this position on. */
void check_queue_cut(CheckQueue *q, uint64_t end);
/* Gives back its memory and its file; the queue is empty and can be used again. */
void check_queue_done(CheckQueue *q);

#endif
