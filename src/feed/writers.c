/*
 * feed/writers.c: waiting for present writers (see writers.h).
 *
 * Key idea: a statement asks whether a table is captured after it has locked the table. So whoever may have missed a new
 * consumer holds a lock at the moment after the consumer was listed (F6).
 */
#include "feed/writers.h"

#include "base/try.h"
#include "catalog/partition/partition.h"
#include "lock/lock_holders.h"

typedef struct Written {
    Oid database;
    uint64_t own_serial;
    U64Map tables;
    bool failed;
} Written;

static void note_lock(void *arg, const LockInfo *info)
{
    Written *w = arg;
    const LockTag *tag = &info->tag;
    if (tag->kind == LOCK_KIND_TABLE && tag->field[0] == w->database && tag->field[1] >= OID_FIRST_NORMAL &&
        info->granted && info->mode >= LOCK_ROW_EXCLUSIVE && info->owner_serial != w->own_serial) {
        w->failed |= !u64map_put(&w->tables, tag->field[1], 0);
    }
}

static void report_nothing(void *arg, uint32_t total, uint32_t done, int32_t pid)
{
    (void)arg;
    (void)total;
    (void)done;
    (void)pid;
}

static Status wait_at(Ctx *cx, CatView *v, Oid table)
{
    LockOwner *owner = txn_lock_owner(v->txn);
    const LockTag tag = lock_tag_table(v->database, table);
    TRY(lock_acquire(cx, owner, &tag, LOCK_SHARE_UPDATE_EXCLUSIVE, LOCK_WAIT, -1));
    const Status st = lock_wait_holders(cx, owner, &tag, LOCK_SHARE, report_nothing, NULL);
    (void)lock_release(owner, &tag, LOCK_SHARE_UPDATE_EXCLUSIVE);
    return st;
}

/* The children are looked up after the wait, so a partition that is being attached is among them. */
static Status wait_in_subtree(Ctx *cx, CatView *v, const Written *w, Oid table)
{
    Oid *children = NULL;
    uint32_t n = 0;
    uint64_t unused = 0;
    if (!os_stack_ok(OS_STACK_RESERVE)) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    TRY(u64map_get(&w->tables, table, &unused) ? wait_at(cx, v, table) : ST_OK);
    TRY(catalog_children(cx, v, table, &children, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(wait_in_subtree(cx, v, w, children[i]));
    }
    return ST_OK;
}

Status wait_for_writers(Ctx *cx, CatView *v, const Oid *tables, uint32_t n_tables)
{
    Written w = {.database = v->database, .own_serial = txn_lock_owner(v->txn)->serial};
    uint64_t table = 0, unused = 0;
    u64map_init(&w.tables, cx->budget);
    Status st = lock_each(cx, txn_locks(catalog_txns(v->catalog)), note_lock, &w);
    st = st == ST_OK && w.failed ? ctx_nomem(cx, sizeof table) : st;
    for (uint32_t i = 0; st == ST_OK && i < n_tables; i++) {
        st = wait_in_subtree(cx, v, &w, tables[i]);
    }
    for (size_t cursor = 0; st == ST_OK && n_tables == 0 && u64map_next(&w.tables, &cursor, &table, &unused);) {
        st = wait_at(cx, v, (Oid)table);
    }
    u64map_done(&w.tables);
    return st;
}
