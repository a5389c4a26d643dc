/*
 * txn/prepared/prepared_int.h: what the files of two-phase commit share, and what the rest of txn/ calls in them.
 *
 *   prepared.c          the table of prepared transactions; preparing, claiming, ending
 *   prepared_state.c    the state: its sections, writing it to the log
 *   prepared_recover.c  replay; making a prepared transaction a running writer again
 *   prepared_carry.c    its KEY SHARE locks on rows that others move
 *   prepared_check.c    what the verifier has to know
 *
 *               txn_prepare, recovery            prepared_claim             txn_commit, txn_abort
 *   PREPARING ------------------------> WAITING ----------------> CLAIMED ------------------------> (gone)
 *       |                                       <----------------                                     ^
 *       |                                       prepared_unclaim                                      |
 *       `------------------------------ txn_abort after a failure ------------------------------------'
 */
#ifndef RDB_TXN_PREPARED_INT_H
#define RDB_TXN_PREPARED_INT_H

#include "txn/carry.h"
#include "txn/prepared/prepared.h"

typedef enum PreparedPhase { PHASE_PREPARING, PHASE_WAITING, PHASE_CLAIMED } PreparedPhase;

/* `info`, `txn` and `state` do not change once it has left PHASE_PREPARING. */
struct Prepared {
    PreparedInfo info;
    Txn *txn;
    StrBuf state;
    bool in_log;         /* the log has the whole state and no decision to roll back; guarded by txn->undo_mutex */
    PreparedPhase phase; /* guarded by the table's mutex, as `same_hash` */
    Lsn replayed_before; /* on a follower, under that mutex too: how far replay was when it became prepared */
    Prepared *same_hash;
};

/* prepared.c */
void prepared_table_init(TxnSystem *ts);
/* When the store is closed: frees those that are left. They stay prepared in the log. */
void prepared_table_done(TxnSystem *ts);
Prepared *prepared_new(TxnSystem *ts, TxnId id); /* NULL: no memory */
void prepared_free(TxnSystem *ts, Prepared *p);
/* Enters it into the table under its id and its gid, unless `limit` are there already. */
STATUS prepared_enter(Ctx *cx, TxnSystem *ts, Prepared *p, size_t limit);
/* Logs the decision to roll back, before anything is undone (P3). */
STATUS prepared_revoke(Ctx *cx, Txn *t);
/* Its commit or abort record is in the log: the gid is free again. */
void prepared_ended(Txn *t);

/* Takes a transaction that replay has published out of the table again. */
void prepared_withdraw(Txn *t);

/* prepared_state.c */
STATUS prepared_state_make(Ctx *cx, Txn *t, const StrBuf *sections);
STATUS prepared_state_log(Ctx *cx, Txn *t, bool is_undo); /* undo_mutex is held */
/* Fills in `info` from the state that replay has collected. */
STATUS prepared_state_identify(Ctx *cx, Txn *t);
/* Gives a transaction that was identified all that the sections of this module say. */
STATUS prepared_state_restore(Ctx *cx, Txn *t);

/* prepared_recover.c */
STATUS prepared_replay(Ctx *cx, TxnSystem *ts, const WalRecord *rec);
/* At the end of redo: is this unfinished transaction a prepared one? Then it now belongs to the table. */
bool prepared_adopt(Txn *t);
/* After all others were rolled back, and before the first new transaction. */
STATUS prepared_restore_all(Ctx *cx, TxnSystem *ts);
/* Puts the changes of a transaction that a follower has recovered, prepared or not, into the version chains. */
STATUS link_changes(Ctx *cx, Txn *t);
/* Makes the record the head of its rows' chains. The page is latched, and `v` has room. */
STATUS link_as_newest(Ctx *cx, Txn *t, PageVersions *v, const UndoRec *r, UndoPtr ptr);
/* On a follower: lists the transaction as prepared, if replay has its whole state and it is not listed yet. It takes no lock. */
STATUS prepared_replay_publish(Ctx *cx, Txn *t);
/* On a follower: it is not prepared any more, or never was completely. */
void prepared_replay_forget(Txn *t);
/* At promotion: those that were published get their locks and reservations. */
STATUS prepared_restore_promoted(Ctx *cx, TxnSystem *ts);

/* prepared_carry.c */
/* Names a row lock among those of its transaction, across restarts: the address that its undo record had at first. */
static inline uint64_t row_lock_name(const UndoRec *lock, UndoPtr ptr)
{
    return lock->moved_to != 0 ? lock->moved_to : ptr;
}
/* Logs that these locks have been carried to `tid`. No latch is held. */
STATUS places_log(Ctx *cx, TxnSystem *ts, const CarriedLock *locks, size_t n, Tid tid);
STATUS places_checkpoint(Ctx *cx, TxnSystem *ts); /* free_mutex is held */
STATUS places_set_aside(Ctx *cx, TxnSystem *ts);  /* for the last checkpoint, before the version tables are freed */
STATUS places_replay(Ctx *cx, TxnSystem *ts, const WalRecord *rec);
STATUS places_replay_free(Ctx *cx, TxnSystem *ts, const WalRecord *rec); /* a HEAP_WAL_FREE */
/* On a follower: forgets the places that a complete checkpoint, begun at this position, has not logged again. */
void places_expire(TxnSystem *ts, Lsn begin);
STATUS places_replay_done(Ctx *cx, TxnSystem *ts);
const LockPlace *places_of(const TxnSystem *ts,
                           const UndoRec *lock); /* the first of a replayed lock; NULL: it has none */
/* Restores a lock that has places, once all chains are rebuilt. */
STATUS places_restore(Ctx *cx, Txn *t, const UndoRec *lock, UndoPtr ptr);
void places_forget(TxnSystem *ts); /* what replay has collected, or what was set aside */

/* Must a checkpoint keep it prepared? undo_mutex is held. */
static inline bool prepared_in_log(const Txn *t)
{
    return t->prepared != NULL && t->prepared->in_log;
}

/* Iterates over all that the table owns; *io_cursor starts at 0. Under its mutex, or with the engine at rest. */
static inline Prepared *prepared_next(const TxnSystem *ts, size_t *io_cursor)
{
    uint64_t id, p;
    return u64map_next(&ts->prepared.by_id, io_cursor, &id, &p) ? (Prepared *)(uintptr_t)p : NULL;
}

#endif
