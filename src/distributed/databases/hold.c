/*
 * distributed/databases/hold.c: waiting for the transactions of a database, and keeping new ones out (see owners.h).
 */
#include "distributed/databases/databases_int.h"

enum { POLL_US = 2 * 1000, PATIENCE_US_MAX = 600 * 1000 * 1000 };

static Status take_patience(Session *s, WireReader *r, int64_t *out_patience_us)
{
    const uint64_t patience_us = wire_take_u64(r);
    *out_patience_us = (int64_t)patience_us;
    return wire_check(&s->cx, r, patience_us <= PATIENCE_US_MAX);
}

/* ---- watching ---- */

/* A user is a lock owner together with the number of its present hold, which LockInfo has as `virtual_txn`. */
typedef struct Users {
    Oid database;
    U64Map first; /* serial of the owner -> that number, at the first look */
    bool is_first_look, has_failed;
    uint32_t n_left;
} Users;

static void note_user(void *users, const LockInfo *info)
{
    Users *u = users;
    uint64_t hold = 0;
    if (!info->granted || !catalog_is_ownership_tag(&info->tag) || info->tag.field[0] != u->database) {
        return;
    }
    if (u->is_first_look) {
        u->has_failed |= !u64map_put(&u->first, info->owner_serial, info->virtual_txn);
    }
    u->n_left += u64map_get(&u->first, info->owner_serial, &hold) && hold == info->virtual_txn;
}

static Status watch_users(Session *s, Users *users, int64_t patience_us)
{
    const int64_t until_us = os_monotonic_us() + patience_us;
    for (users->is_first_look = true;; users->is_first_look = false) {
        users->n_left = 0;
        TRY(lock_each(&s->cx, txn_locks(s->engine->txns), note_user, users));
        TRY(users->has_failed ? ctx_nomem(&s->cx, sizeof(uint64_t)) : ctx_poll(&s->cx));
        if (users->n_left == 0 || os_monotonic_us() >= until_us) {
            return ST_OK;
        }
        ctx_wait_begin(&s->cx, WAIT_SLEEP);
        os_sleep_us(POLL_US + patience_us / 100);
        ctx_wait_end(&s->cx);
    }
}

Status databases_serve_outwait(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    Users users = {.database = database};
    int64_t patience_us = 0;
    TRY(take_patience(s, r, &patience_us));
    u64map_init(&users.first, &s->budget);
    const Status st = watch_users(s, &users, patience_us);
    u64map_done(&users.first);
    wire_put_u8(answer, users.n_left == 0);
    return st;
}

/* ---- locking ---- */

Status databases_serve_hold(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    const LockTag tag = catalog_ownership_tag(database);
    int64_t patience_us = 0;
    TRY(take_patience(s, r, &patience_us));
    const Status st = lock_acquire(&s->cx, txn_lock_owner(s->txn), &tag, LOCK_ACCESS_EXCLUSIVE, LOCK_WAIT, patience_us);
    wire_put_u8(answer, st == ST_OK);
    if (st != ST_LOCK_NOT_AVAILABLE) {
        return st;
    }
    err_clear(&s->error);
    return ST_OK;
}

/* ---- the coordinator ---- */

static Status note_verdict(void *io_is_true, GroupId group, Str answer)
{
    (void)group;
    *(bool *)io_is_true &= answer.len == 1 && answer.p[0] == 1;
    return ST_OK;
}

static Status ask_all(Session *s, const GroupList *groups, DatabasesOp op, Oid database, int64_t patience_us,
                      bool *out_all_agree)
{
    char arguments[sizeof(uint64_t)];
    bool all_agree = true;
    ASSERT(patience_us >= 0 && patience_us <= PATIENCE_US_MAX);
    store_u64(arguments, (uint64_t)patience_us);
    TRY(databases_call(s, groups, &(DatabasesRequest){op, database, {arguments, sizeof arguments}}, note_verdict,
                       &all_agree));
    *out_all_agree = all_agree;
    return ST_OK;
}

Status databases_outwait(Session *s, const GroupList *groups, Oid database, int64_t patience_us, bool *out_have_ended)
{
    return ask_all(s, groups, DATABASES_OUTWAIT, database, patience_us, out_have_ended);
}

Status databases_hold(Session *s, const GroupList *groups, Oid database, int64_t patience_us, bool *out_holds)
{
    return ask_all(s, groups, DATABASES_HOLD, database, patience_us, out_holds);
}
