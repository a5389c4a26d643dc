/*
 * session/feed/capture.h: what a session's statements, savepoints and commits tell the event store.
 *
 * A session has a FeedCapture only once its engine captures some table. Until then each of these costs one comparison.
 */
#ifndef RDB_SESSION_FEED_CAPTURE_H
#define RDB_SESSION_FEED_CAPTURE_H

#include "exec/write/capture_hooks.h"
#include "feed/capture.h"
#include "session/constraint/check_queue.h"
#include "session/session.h"

/* ---- for DDL; the caller holds the lock that its change needs ---- */

/* Before a table is altered; `flags` as for feed_capture_alter. The event is written when the statement ends. */
STATUS capture_alter(Session *s, const CatRelation *rel, unsigned flags);
STATUS capture_created(Session *s, Oid table);
STATUS capture_dropping(Session *s, const CatRelation *rel);
STATUS capture_truncating(Session *s, const CatRelation *const *tables, size_t n, unsigned flags);
STATUS capture_is_on(Session *s, const CatRelation *rel, bool *out_is_on);

/* ---- for the session ---- */

typedef struct SessionCapture {
    ExecCapture hooks;
    FeedCapture *feed;
    bool wrote_uncaptured;
    bool has_events;   /* between capture_before_commit and capture_end */
    CheckQueue outbox; /* forwarded changes (feed/forward.h), each as RefEvent.entry */
    uint64_t taken;    /* those before this position of it have gone to home */
    Oid author;        /* in home: the role that has prepared the forwarded changes; 0 = the current one */
} SessionCapture;

typedef struct CaptureMark {
    FeedMark feed;
    bool wrote_uncaptured;
    uint64_t outbox_end, taken;
} CaptureMark;

void capture_init(Session *s);
void capture_done(Session *s);
/*
 * These enclose a definition: the result of capture_before_definition is the `before` of capture_after_definition,
 * which writes the schema events and returns `st` or its own failure.
 */
size_t capture_before_definition(const Session *s);
STATUS capture_after_definition(Session *s, size_t before, Status st);
STATUS capture_mark(Session *s, CaptureMark *out_mark);
void capture_back_to(Session *s, const CaptureMark *mark);
/* No statement may run after these two. The second appends the transaction's sections to a prepared state. */
STATUS capture_before_commit(Session *s);
STATUS capture_before_prepare(Session *s, StrBuf *state);
void capture_end(Session *s, bool committed);
/* Before COMMIT PREPARED commits t. If it returns true, feed_committed is due afterwards. */
bool capture_mark_prepared(Txn *t);

/* ---- for distributed/events ---- */

/* Does the transaction have forwarded changes that have not been taken? It cannot commit then. */
bool capture_has_outbox(const Session *s);
/* Appends the oldest of them, until `out` has at least so many bytes. A rollback to an earlier savepoint puts them back. */
STATUS capture_take_outbox(Session *s, size_t bytes, StrBuf *out);
enum { OUTBOX_PIECE_BYTES = 1 << 20 };
/* Calls `take` for each piece of the outbox that a claimed transaction had when `author` prepared it. */
STATUS capture_each_prepared(Ctx *cx, const Txn *t, Status (*take)(void *arg, Oid author, Str changes), void *arg);
/* In home: feed_capture_forwarded. `author` has prepared the changes; 0: they are the current role's. */
STATUS capture_forwarded(Session *s, Oid author, Str changes);

#endif
