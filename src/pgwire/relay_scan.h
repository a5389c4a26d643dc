/*
 * pgwire/relay_scan.h: what a relay knows of the conversation that it carries.
 *
 * It reads only the heads of messages, in portions of any size, and keeps no other bytes. That is enough to tell where a message of
 * its own may go, and whether the client waits for an answer. Where it cannot know, it takes a request for open.
 */
#ifndef RDB_PGWIRE_RELAY_SCAN_H
#define RDB_PGWIRE_RELAY_SCAN_H

#include "base/str.h"

enum { SCAN_HEAD_BYTES = 5, SCAN_KEPT_BYTES = SCAN_HEAD_BYTES + 6 }; /* type, length, and room for "SFATAL" */

/* In place of a message's type, from a server to a relay: what follows is not for the client. From FEATURE_MOVING_SESSIONS. */
enum { RELAY_MARK = '>' };
/* Likewise: the session has ended, and the server awaits the next client (net/cluster/reuse.h). From FEATURE_REUSED_RELAYS. */
enum { RELAY_RELEASED = '<' };

/* How the last statement of a session was answered. */
typedef enum LastAnswer { ANSWERED_OTHER, ANSWERED_COMMIT, ANSWERED_EMPTY } LastAnswer;

typedef struct ScanStream {
    uint8_t start[SCAN_KEPT_BYTES]; /* of the message in progress */
    uint64_t seen;                  /* bytes of it */
} ScanStream;

/* All zero after the start-up packet. */
typedef struct RelayScan {
    ScanStream requests, answers;
    uint64_t n_unanswered; /* messages that get a ReadyForQuery, and have not yet */
    bool is_unsynced;      /* extended-protocol messages have come since the last of those */
    bool last_was_sync;
    bool has_logged_in;
    bool is_in_block; /* by the last ReadyForQuery */
    LastAnswer last_answer;
    bool is_over; /* by Terminate or a FATAL error */
} RelayScan;

/* Updates the state with the next bytes from the client. Returns their number, since it scans them all. */
size_t relay_scan_requests(RelayScan *scan, Str bytes);
/* Updates the state with the next bytes from the server, stopping before either mark. Returns how many it has
 * scanned. */
size_t relay_scan_answers(RelayScan *scan, Str bytes);

/* Returns whether a request is in progress: partly received, not yet followed by Sync, or without its ReadyForQuery. */
static inline bool relay_scan_is_open(const RelayScan *scan)
{
    return scan->n_unanswered > 0 || scan->is_unsynced || scan->requests.seen > 0;
}

/* Returns whether the session is logged in and between transactions, with no message under way in either direction. */
static inline bool relay_scan_is_idle(const RelayScan *scan)
{
    return scan->has_logged_in && !scan->is_over && !scan->is_in_block && !relay_scan_is_open(scan) &&
           scan->answers.seen == 0;
}

#endif
