/*
 * distributed/database_move/serve.c: both ends of CALL_DATABASE_MOVE, and what a session keeps between calls.
 */
#include "catalog/other_database.h"
#include "distributed/database_move/database_move_int.h"

enum {
    CALL_ARENA_BYTES = 64 * 1024,
    DATABASE_LOCK_US = 1000 * 1000, /* behind DROP DATABASE or a renaming, which may wait for sessions */
};

/* ---- what a session keeps ---- */

Status database_mover_of(Session *s, DatabaseMover **out_mover)
{
    Mover *mover = NULL;
    TRY(mover_of(s, &mover));
    if (mover->database == NULL) {
        mover->database = mem_alloc0(&s->budget, sizeof *mover->database);
    }
    if (mover->database == NULL) {
        (void)ctx_nomem(&s->cx, sizeof *mover->database);
        return ST_OUT_OF_MEMORY;
    }
    *out_mover = mover->database;
    return ST_OK;
}

Status database_mover_lost(Session *s)
{
    return err_set(&s->error, ST_CONNECTION_FAILURE, "group %u has lost its part of the move", session_group(s));
}

void database_mover_roll_back(Session *s, CatView *v)
{
    Error unwanted;
    Ctx cx;
    if (v->txn != NULL) {
        err_clear(&unwanted);
        ctx_init(&cx, &unwanted, &s->budget, s->cx.arena);
        (void)catalog_abort(&cx, v);
    }
}

static void end_view(Session *s, DatabaseMover *mover)
{
    if (mover->has_view) {
        database_mover_roll_back(s, &mover->view);
        catalog_view_done(&mover->view);
        mover->has_view = false;
    }
}

static void forget_move(Session *s, DatabaseMover *mover)
{
    end_view(s, mover); /* A failed assertion may have jumped over its end. */
    database_source_free(s, mover->source);
    database_target_free(s, mover->target);
    mover->source = NULL;
    mover->target = NULL;
}

void database_mover_free(Session *s, DatabaseMover *mover)
{
    if (mover != NULL) {
        forget_move(s, mover);
        mem_free(&s->budget, mover, sizeof *mover);
    }
}

static Status serve_close(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    DatabaseMover *mover = NULL;
    (void)database, (void)answer;
    TRY(database_mover_of(s, &mover));
    forget_move(s, mover);
    return move_took_all(&s->cx, request);
}

/* ---- transactions beside the session's ---- */

typedef struct Transaction {
    Session *session;
    DatabaseWork *work;
    void *arg;
} Transaction;

static Status run_work(void *transaction, Ctx *cx, CatView *v)
{
    const Transaction *t = transaction;
    (void)cx;
    return t->work(t->arg, t->session, v);
}

static Status run_and_commit(Transaction *t, CatView *v, Oid database, bool enters)
{
    Session *s = t->session;
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_pg_database].oid, database);
    CatObject object;
    Txn *txn = NULL;
    Lsn gate = LSN_NONE;
    TRY(txn_begin(&s->cx, s->engine->txns, TXN_READ_COMMITTED, false, s->pid, &txn));
    catalog_view_begin(v, txn);
    TRY(lock_acquire(&s->cx, txn_lock_owner(txn), &tag, LOCK_ACCESS_SHARE, LOCK_WAIT, DATABASE_LOCK_US));
    txn_statement(txn);
    TRY(catalog_object(&s->cx, v, CAT_DATABASE, database, &object));
    if (object.oid == 0) {
        return err_set(&s->error, ST_INVALID_CATALOG_NAME, "database %u has been dropped", database);
    }
    TRY(catalog_in_database(&s->cx, v, enters ? database : 0, run_work, t));
    TRY(catalog_commit(&s->cx, v, &gate));
    txn_raise_gate(s->txn, gate);
    return ST_OK;
}

Status database_mover_transact(Session *s, Oid database, bool enters, DatabaseWork *work, void *arg)
{
    DatabaseMover *mover = NULL;
    TRY(database_mover_of(s, &mover));
    ASSERT(!mover->has_view);
    TRY(catalog_view_init(&s->cx, s->engine->catalog, 0, OID_ADMIN, &mover->view));
    mover->has_view = true;
    const Status st = run_and_commit(&(Transaction){s, work, arg}, &mover->view, database, enters);
    end_view(s, mover);
    return st;
}

/* ---- the group that is called ---- */

static DatabaseHandler *const HANDLERS[DATABASE_OPS] = {
    [DB_INSPECT] = database_op_inspect, [DB_OPEN] = database_op_open,     [DB_COPY] = database_op_copy,
    [DB_CHANGES] = database_op_changes, [DB_LEAVE] = database_op_leave,   [DB_SPACE] = database_op_space,
    [DB_CREATE] = database_op_create,   [DB_APPLY] = database_op_apply,   [DB_ENTER] = database_op_enter,
    [DB_CLOSE] = serve_close,           [DB_RETIRE] = database_op_retire, [DB_SETTLE] = database_op_settle,
    [DB_ORDER] = database_op_order,     [DB_CANCEL] = database_op_cancel,
};

Status database_move_serve(Session *s, Str request, StrBuf *answer)
{
    MoveMessage m = {.rest = request};
    const uint64_t op = move_take(&m);
    const Oid database = move_take32(&m);
    if (m.failed || op >= DATABASE_OPS || HANDLERS[op] == NULL || database == 0) {
        return move_malformed(&s->cx);
    }
    TRY(block_need(s));
    Arena arena, *outer = s->cx.arena;
    arena_init(&arena, &s->budget, CALL_ARENA_BYTES);
    s->cx.arena = &arena;
    const Status st = HANDLERS[op](s, database, &m, answer);
    s->cx.arena = outer;
    arena_done(&arena);
    return st == ST_OK && answer->failed ? ctx_nomem(&s->cx, answer->len) : st;
}

/* ---- the caller ---- */

void database_call_init(MoveCall *call, Session *s)
{
    move_call_init(call, s);
    call->kind = CALL_DATABASE_MOVE;
    call->serve = database_move_serve;
}

StrBuf *database_call_begin(MoveCall *call, DatabaseOp op, Oid database)
{
    strbuf_reset(&call->request);
    move_put(&call->request, op);
    move_put(&call->request, database);
    return &call->request;
}
