/*
 * distributed/database_move/target.c: the group that a database comes to: creating and filling its hidden copy.
 *
 * Key idea: each batch commits by itself, without the home group, so a deposed leader of the home group could still
 * send one. The *fence* is a lock in the target that one session holds from the creation of the copy until the move
 * ends. No other session can create, fill or drop the copy meanwhile (M3).
 */
#include "catalog/shard/transfer/transfer.h"
#include "distributed/database_move/database_move_int.h"
#include "session/worker.h"

enum { FENCE_US = 1000 * 1000 };

struct DatabaseTarget {
    Oid database;
    CatView fence; /* its transaction has the lock, and no snapshot */
    bool is_created;
    RowLocators locators;
};

void database_target_free(Session *s, DatabaseTarget *target)
{
    if (target != NULL) {
        locators_done(&target->locators);
        database_mover_roll_back(s, &target->fence);
        catalog_view_done(&target->fence);
        mem_free(&s->budget, target, sizeof *target);
    }
}

static Status target_of(Session *s, Oid database, DatabaseTarget **out_target)
{
    DatabaseMover *mover = NULL;
    TRY(database_mover_of(s, &mover));
    if (mover->target == NULL || !mover->target->is_created || mover->target->database != database) {
        (void)database_mover_lost(s);
        return ST_CONNECTION_FAILURE;
    }
    *out_target = mover->target;
    return ST_OK;
}

Status database_lock_fence(Session *s, Txn *txn, Oid database)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_rdb_database].oid, database);
    const Status st = lock_acquire(&s->cx, txn_lock_owner(txn), &tag, LOCK_EXCLUSIVE, LOCK_WAIT, FENCE_US);
    if (st == ST_LOCK_NOT_AVAILABLE) {
        err_clear(&s->error);
        return err_set(&s->error, st, "an earlier move is still at work in group %u", session_group(s));
    }
    return st;
}

/* ---- creating ---- */

/* The ownership lock waits for a change of the owner that is in doubt here. */
static Status create_copy(void *arg, Session *s, CatView *v)
{
    const DatabaseTarget *target = arg;
    const LockTag tag = catalog_ownership_tag(target->database);
    CatDatabaseOwner row;
    bool is_stored = false;
    TRY(lock_acquire(&s->cx, txn_lock_owner(v->txn), &tag, LOCK_ACCESS_SHARE, LOCK_WAIT, FENCE_US));
    TRY(catalog_database_owner(&s->cx, v, target->database, &row));
    TRY(catalog_database_is_stored(&s->cx, v, target->database, &is_stored));
    if (row.copy_group != session_group(s) || row.owner == session_group(s) || is_stored) {
        return err_set(&s->error, ST_OBJECT_IN_USE, "group %u is not ready for a copy of the database",
                       session_group(s));
    }
    return catalog_import_begin(&s->cx, v, target->database);
}

Status database_op_create(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    DatabaseMover *mover = NULL;
    Txn *txn = NULL;
    (void)answer;
    TRY(database_mover_of(s, &mover));
    request->failed |= mover->target != NULL;
    TRY(move_took_all(&s->cx, request));
    DatabaseTarget *target = mover->target = mem_alloc0(&s->budget, sizeof *target);
    if (target == NULL) {
        return ctx_nomem(&s->cx, sizeof *target);
    }
    target->database = database;
    locators_init(&target->locators, &s->budget);
    TRY(catalog_view_init(&s->cx, s->engine->catalog, 0, OID_ADMIN, &target->fence));
    TRY(txn_begin(&s->cx, s->engine->txns, TXN_READ_COMMITTED, true, s->pid, &txn));
    catalog_view_begin(&target->fence, txn);
    TRY(database_lock_fence(s, txn, database));
    TRY(database_mover_transact(s, database, false, create_copy, target));
    target->is_created = true;
    return ST_OK;
}

/* ---- filling ---- */

typedef struct Applying {
    Session *caller;
    DatabaseTarget *target;
    bool is_urgent;
    Str entries;
    MoveMessage rows;
    bool is_declined;
} Applying;

static Status write_and_commit(Session *s, Applying *a)
{
    TRY(session_begin_read_committed(s));
    TRY(block_statement(s, NULL));
    s->own->block.read_only = true; /* The routines of indexes must not make the copy differ. The batch is exempt. */
    const BatchTarget target = {
        .session = s, .txn = s->txn, .locators = &a->target->locators, .is_urgent = a->is_urgent};
    const Status st = batch_write_hidden(&target, a->rows);
    a->is_declined = st == ST_WOULD_BLOCK && a->is_urgent;
    if (a->is_declined) {
        session_abort(s);
        return ST_OK;
    }
    if (st == ST_READ_ONLY_SQL_TRANSACTION && !engine_follows(s->engine)) { /* Trying again would not help. */
        Error cause;
        err_copy(&cause, &s->error);
        err_clear(&s->error);
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "the function of an index changes the database: %s",
                       cause.message);
    }
    TRY(st);
    TRY(session_commit(s));
    txn_raise_gate(a->caller->txn, session_gate(s));
    return ST_OK;
}

/*
 * The expressions of indexes may call the database's routines, which need a session in it. That lasts for one batch, so
 * that it is not in the way of DROP DATABASE.
 */
static Status write_rows(Session *caller, Applying *a)
{
    SessionOptions options = {.application_name = "partition manager", .fills_hidden_copy = true};
    CatObject database;
    Session *s = NULL;
    TRY(catalog_object(&caller->cx, &caller->view, CAT_DATABASE, a->target->database, &database));
    options.database = database.name;
    TRY(session_open_worker(caller->engine, 0, &options, &caller->error, &s));
    if (s->view.database != a->target->database) {
        session_close(s);
        return err_set(&caller->error, ST_OBJECT_IN_USE, "the database has been renamed or dropped");
    }
    session_enter(s);
    session_running(s, STR_LIT("filling the copy of a database"));
    const Status st = session_leave(s, SESSION_GUARDED(s, write_and_commit(s, a)));
    if (st != ST_OK) {
        err_copy(&caller->error, session_error(s));
    }
    session_close(s);
    return st;
}

static Status import_entries(void *applying, Session *s, CatView *v)
{
    return catalog_import(&s->cx, v, ((const Applying *)applying)->entries);
}

/* The rows come first, because the target may decline them, and must not have applied a part of the batch then. */
Status database_op_apply(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    Applying a = {.caller = s, .is_urgent = move_take(request) != 0};
    a.entries = move_take_bytes(request, move_take(request));
    a.rows = *request;
    if (request->failed) {
        return move_malformed(&s->cx);
    }
    TRY(target_of(s, database, &a.target));
    if (a.rows.rest.len > 0) {
        TRY(write_rows(s, &a));
    }
    move_put(answer, !a.is_declined);
    return a.entries.len > 0 && !a.is_declined ? database_mover_transact(s, database, true, import_entries, &a) : ST_OK;
}

/* Only the session that has filled the copy may let the group become the owner. */
Status database_op_enter(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    DatabaseTarget *target = NULL;
    (void)answer;
    TRY(target_of(s, database, &target));
    return catalog_put_shared_rows(&s->cx, &s->view, request->rest);
}
