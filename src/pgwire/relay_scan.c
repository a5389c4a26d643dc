/*
 * pgwire/relay_scan.c: see relay_scan.h.
 */
#include "pgwire/relay_scan.h"

#include "pgwire/pgwire.h"

/* A length that cannot be is the server's to refuse. */
static uint64_t message_bytes(const ScanStream *s)
{
    const uint64_t bytes = 1 + (uint64_t)load_be32(s->start + 1);
    return bytes < SCAN_HEAD_BYTES ? SCAN_HEAD_BYTES : bytes;
}

/* Consumes bytes up to the end of a message, and returns its size. 0: the bytes have ended first. */
static uint64_t next_message(ScanStream *s, Str *io_bytes)
{
    while (io_bytes->len > 0) {
        const uint64_t missing = (s->seen < SCAN_HEAD_BYTES ? SCAN_HEAD_BYTES : message_bytes(s)) - s->seen;
        const size_t n = missing < io_bytes->len ? (size_t)missing : io_bytes->len;
        if (s->seen < SCAN_KEPT_BYTES) {
            const size_t room = SCAN_KEPT_BYTES - (size_t)s->seen;
            memcpy(s->start + s->seen, io_bytes->p, n < room ? n : room);
        }
        s->seen += n;
        *io_bytes = (Str){io_bytes->p + n, io_bytes->len - n};
        if (s->seen >= SCAN_HEAD_BYTES && s->seen == message_bytes(s)) {
            s->seen = 0;
            return message_bytes(s);
        }
    }
    return 0;
}

static void note_request(RelayScan *scan, uint8_t type)
{
    switch (type) {
    case WIRE_QUERY:
    case WIRE_FUNCTION_CALL:
    case WIRE_SYNC:
        scan->n_unanswered++;
        scan->is_unsynced = false;
        scan->last_was_sync = type == WIRE_SYNC;
        break;
    case WIRE_COPY_DONE:
    case WIRE_COPY_FAIL:
        if (scan->last_was_sync && scan->n_unanswered > 0) { /* the server has passed over that Sync, within the COPY */
            scan->n_unanswered--;
            scan->is_unsynced = true;
        }
        scan->last_was_sync = false;
        break;
    case WIRE_TERMINATE: scan->is_over = true; break;
    case WIRE_COPY_DATA:
    case WIRE_FLUSH:
    case WIRE_PASSWORD: break;
    default: scan->is_unsynced = true; break;
    }
}

size_t relay_scan_requests(RelayScan *scan, Str bytes)
{
    const size_t len = bytes.len;
    while (next_message(&scan->requests, &bytes) > 0) {
        note_request(scan, scan->requests.start[0]);
    }
    return len;
}

static bool is_at_mark(const ScanStream *s, Str bytes)
{
    return s->seen == 0 && bytes.len > 0 && (bytes.p[0] == RELAY_MARK || bytes.p[0] == RELAY_RELEASED);
}

size_t relay_scan_answers(RelayScan *scan, Str bytes)
{
    const size_t len = bytes.len;
    const uint8_t *start = scan->answers.start;
    for (uint64_t size; !is_at_mark(&scan->answers, bytes) && (size = next_message(&scan->answers, &bytes)) > 0;) {
        if (start[0] == 'Z') {
            scan->n_unanswered -= scan->has_logged_in && scan->n_unanswered > 0;
            scan->has_logged_in = true;
            scan->is_in_block = size > SCAN_HEAD_BYTES && start[SCAN_HEAD_BYTES] != 'I';
        } else if (start[0] == 'C') {
            const bool is_commit = size >= SCAN_KEPT_BYTES &&
                                   memcmp(start + SCAN_HEAD_BYTES, "COMMIT", SCAN_KEPT_BYTES - SCAN_HEAD_BYTES) == 0;
            scan->last_answer = is_commit ? ANSWERED_COMMIT : ANSWERED_OTHER;
        } else if (start[0] == 'I') {
            scan->last_answer = ANSWERED_EMPTY;
        } else if (start[0] == 'E' && size >= SCAN_KEPT_BYTES) {
            scan->is_over |= memcmp(start + SCAN_HEAD_BYTES, "SFATAL", SCAN_KEPT_BYTES - SCAN_HEAD_BYTES) == 0;
        }
    }
    return len - bytes.len;
}
