/*
 * txn/ctid/watch.h: keeps the ctids that have left a statement from naming another row or version (README.md).
 *
 * Terms
 *   watch       the state of a table whose ctids have been shown lately. Its updates move their rows.
 *   withheld    a free slot that no insert takes yet, because somebody may still hold its ctid
 *   alias       the number, from 1, of a version that was overwritten in place before the watch began. The newest
 *               version in the slot has the number 0. The number is part of the ctid (access/ctid.h).
 */
#ifndef RDB_TXN_CTID_WATCH_H
#define RDB_TXN_CTID_WATCH_H

#include "txn/txn.h"

/* A ctid that has been shown keeps its meaning for at least this long. A watch ends after at most twice that time. */
enum { CTID_WATCH_HOURS = 4 };

/*
 * Begins or extends the table's watch. Call it before a ctid of one of its present pages is shown. With `is_logged` the
 * watch outlasts restarts and failovers, and the transaction's gate covers its record. A follower then waits until its
 * leader has logged one, and fails with 40001 if that takes too long. No latch may be held.
 */
STATUS ctid_watch_table(Ctx *cx, Txn *t, TxnTable *tb, bool is_logged);
/* Gives up the table's withheld slots, as VACUUM does in PostgreSQL. The watch goes on. */
void ctid_watch_release(TxnTable *tb);

/* Returns how many aliases have been given since the start, for CtidReader.n_aliases. */
uint32_t ctid_alias_count(const Txn *t);

/* A statement that reads ctids. A version has the same ctid in all of its scans. */
typedef struct CtidReader {
    Txn *txn;
    bool shows;         /* it has called ctid_watch_table, and gives an alias to each version that needs one */
    uint32_t n_aliases; /* otherwise it knows only those that had been given when it began */
} CtidReader;

/*
 * Adds to each ctid, which names the slot of the TID beside it, the alias of the version that the snapshot sees. Fails
 * with 40001 if a row needs more aliases than a ctid can tell.
 */
STATUS ctid_add_aliases(Ctx *cx, const CtidReader *reader, TxnTable *tb, const HeapShape *shape, const Tid *tids,
                        uint32_t n, uint64_t *io_ctids);

/* A version that a move has written. */
typedef struct MovedRow {
    Tid tid;
    uint32_t stamp; /* 0 = not known */
} MovedRow;

/*
 * Follows one of the recent moves in watched tables, even after purge. It ignores the generation of io_row->tid. Returns
 * false if it knows no move of that version.
 */
bool ctid_follow_move(TxnTable *tb, MovedRow *io_row);

/* ---- between the nodes of a cluster ---- */

/* Returns the id of a table for whose watch a reader of this follower waits, or 0. */
uint64_t ctid_watch_wanted(TxnSystem *ts);
/* Asks a leader's purge thread to log the watch that a follower wants. It does not wait, and the request may be lost. */
void ctid_watch_request(TxnSystem *ts, uint64_t object);

#endif
