/*
 * distributed/move/strays.c: the transactions in which a group inserts and deletes strays.
 *
 * Key idea: these transactions commit separately from the mover's transaction, which holds the table lock for them. So
 * the last changes of a move can commit while that transaction holds ACCESS EXCLUSIVE.
 *
 * Such a commit does not involve home, so a deposed leader of home could still cause one. The *fence* is a lock in the
 * group that the mover's transaction holds from its sweep to its change of the map: no other mover's batch comes
 * between the two.
 */
#include "distributed/move/move_int.h"

enum { FENCE_CLASS = 9758 }; /* no object of this class exists: it is the OID of an index */

static LockTag fence_tag(const Session *s, uint32_t colocation)
{
    return lock_tag_object(s->view.database, FENCE_CLASS, colocation);
}

Status move_op_fence(Session *s, MoveMessage *request, StrBuf *answer)
{
    const LockTag tag = fence_tag(s, move_take32(request));
    (void)answer;
    TRY(move_took_all(&s->cx, request));
    return lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, -1);
}

Status strays_check(Session *s, const CatRelation *rel)
{
    if (cat_is_distributed(rel) && group_list_has(&rel->placement->colocation.with_strays, session_group(s))) {
        const LockTag tag = fence_tag(s, rel->placement->colocation.id);
        return lock_held(txn_lock_owner(s->txn), &tag, LOCK_EXCLUSIVE) ? ST_OK : move_malformed(&s->cx);
    }
    return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "no shard of table \"%s\" moves in group %u",
                   rel->name, session_group(s));
}

Status strays_begin(Session *s, Txn **out_txn)
{
    Mover *mover = NULL;
    TRY(mover_of(s, &mover));
    ASSERT(mover != NULL && mover->batch == NULL);
    TRY(txn_begin(&s->cx, s->engine->txns, TXN_READ_COMMITTED, false, s->pid, &mover->batch));
    txn_statement(mover->batch);
    *out_txn = mover->batch;
    return ST_OK;
}

static void roll_back(Session *s, Txn *txn)
{
    Error unwanted;
    Ctx cx;
    err_clear(&unwanted);
    ctx_init(&cx, &unwanted, &s->budget, s->cx.arena); /* nothing interrupts it, and the first error stays */
    (void)txn_abort(&cx, txn);
}

Status strays_end(Session *s, LockMark locks, Status st)
{
    Mover *mover = s->own->cluster.mover;
    Lsn gate = LSN_NONE;
    if (mover != NULL && mover->batch != NULL) {
        st = st == ST_OK ? txn_commit(&s->cx, mover->batch, &gate) : st;
        if (st != ST_OK) {
            roll_back(s, mover->batch);
        }
        mover->batch = NULL;
    }
    txn_raise_gate(s->txn, gate);
    lock_release_since(txn_lock_owner(s->txn), locks);
    return st;
}
