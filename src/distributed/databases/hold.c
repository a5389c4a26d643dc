/*
 * distributed/databases/hold.c: waiting for the transactions of a database, and keeping new ones out (see owners.h).
 *
 * Replay cancels the readers that are in the way of a logged ACCESS EXCLUSIVE lock. So a hold for all replicas
 * first logs the *entry lock*, which no reader keeps. It logs the ownership lock only when the readers have ended.
 */
#include "distributed/databases/databases_int.h"
#include "session/cluster/database_users.h"

enum { PATIENCE_US_MAX = 600 * 1000 * 1000 };

static Status take_terms(Session *s, WireReader *r, HoldTerms *out_terms)
{
    const uint64_t patience_us = wire_take_u64(r);
    const unsigned scope = wire_take_u8(r);
    TRY(wire_check(&s->cx, r, patience_us <= PATIENCE_US_MAX && scope <= HOLD_ALL_REPLICAS));
    ASSERT(scope <= HOLD_ALL_REPLICAS);
    *out_terms = (HoldTerms){(HoldScope)scope, (int64_t)patience_us};
    return ST_OK;
}

/* ---- watching ---- */

Status databases_serve_outwait(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    HoldTerms terms;
    bool have_ended = false;
    TRY(take_terms(s, r, &terms));
    TRY(database_users_outwait(&s->cx, s->engine, database, terms.patience_us, &have_ended));
    if (have_ended && terms.scope == HOLD_ALL_REPLICAS) {
        TRY(database_users_outwait_on_followers(&s->cx, s->engine, database, terms.patience_us, &have_ended));
    }
    wire_put_u8(answer, have_ended);
    return ST_OK;
}

/* ---- locking ---- */

static Status lock_in_time(Session *s, LockTag tag, LockMode mode, int64_t patience_us, bool *out_has)
{
    const Status st = lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, mode, LOCK_WAIT, patience_us);
    *out_has = st == ST_OK;
    if (st != ST_LOCK_NOT_AVAILABLE) {
        return st;
    }
    err_clear(&s->error);
    return ST_OK;
}

/* The leader's own clients go on meanwhile. A group that has only a hidden copy has no readers. */
static Status stop_readers_on_followers(Session *s, Oid database, int64_t patience_us, bool *out_have_stopped)
{
    bool is_served = false;
    TRY(databases_is_served_here(s, database, &is_served));
    if (!is_served) {
        *out_have_stopped = true;
        return ST_OK;
    }
    TRY(lock_in_time(s, catalog_entry_tag(database), LOCK_ACCESS_EXCLUSIVE, patience_us, out_have_stopped));
    if (*out_have_stopped) {
        TRY(database_users_outwait_on_followers(&s->cx, s->engine, database, patience_us, out_have_stopped));
    }
    return ST_OK;
}

Status databases_serve_hold(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    HoldTerms terms;
    bool holds = true;
    TRY(take_terms(s, r, &terms));
    if (terms.scope == HOLD_ALL_REPLICAS) {
        TRY(stop_readers_on_followers(s, database, terms.patience_us, &holds));
    }
    if (holds) {
        const LockMode mode = terms.scope == HOLD_ALL_REPLICAS ? OWNERSHIP_CHANGE : OWNERSHIP_PAUSE;
        TRY(lock_in_time(s, catalog_ownership_tag(database), mode, terms.patience_us, &holds));
    }
    wire_put_u8(answer, holds);
    return ST_OK;
}

/* ---- the coordinator ---- */

static Status note_verdict(void *io_is_true, GroupId group, Str answer)
{
    (void)group;
    *(bool *)io_is_true &= answer.len == 1 && answer.p[0] == 1;
    return ST_OK;
}

static Status ask_all(Session *s, const GroupList *groups, DatabasesOp op, Oid database, HoldTerms terms,
                      bool *out_all_agree)
{
    char arguments[sizeof(uint64_t) + 1] = {[sizeof(uint64_t)] = (char)terms.scope};
    bool all_agree = true;
    ASSERT(terms.patience_us >= 0 && terms.patience_us <= PATIENCE_US_MAX);
    store_u64(arguments, (uint64_t)terms.patience_us);
    TRY(databases_call(s, groups, &(DatabasesRequest){op, database, {arguments, sizeof arguments}}, note_verdict,
                       &all_agree));
    *out_all_agree = all_agree;
    return ST_OK;
}

Status databases_outwait(Session *s, const GroupList *groups, Oid database, HoldTerms terms, bool *out_have_ended)
{
    return ask_all(s, groups, DATABASES_OUTWAIT, database, terms, out_have_ended);
}

Status databases_hold(Session *s, const GroupList *groups, Oid database, HoldTerms terms, bool *out_holds)
{
    return ask_all(s, groups, DATABASES_HOLD, database, terms, out_holds);
}
