/*
 * logical/snapshot.c: the snapshot from which a subscriber copies the tables before it follows a new slot.
 *
 * The slot has been started, so capture is whole. The snapshot comes second, and the slot is then moved to its position:
 * every transaction is either in the snapshot or in the stream, and none is in both.
 */
#include "base/try.h"
#include "catalog/shard/whole.h"
#include "session/cluster/distribution.h"
#include "session/core.h"
#include "session/feed/feeds.h"
#include "logical/slots.h"
#include "session/worker.h"
#include "txn/distributed.h"

struct SlotExport {
    CatView view;
    Session *session; /* in place of `view`, if the snapshot has to cover other groups */
    char name[TXN_SNAPSHOT_NAME_BYTES];
};

/* The position is saved, or after a crash the slot would repeat what the snapshot has. */
static Status move_to_snapshot(Session *s, CatView *v, Slot *slot)
{
    Lsn position = LSN_NONE;
    TRY(feed_snapshot_position(&s->cx, engine_feed(s->engine), v, &position));
    TRY(wal_wait(&s->cx, engine_store(s->engine), position));
    feed_consumer_advance(slot_consumer(slot), position);
    return feed_consumer_def(slot_consumer(slot))->durable ? feed_consumer_save(&s->cx, slot_consumer(slot)) : ST_OK;
}

Status slot_may_use_snapshot(Session *s)
{
    const Block *b = &s->own->block;
    const char *fault =
        b->state != BLOCK_OPEN                      ? "must be called inside a transaction"
        : b->isolation != ISOLATION_REPEATABLE_READ ? "must be called in REPEATABLE READ isolation mode transaction"
        : b->statements > 0 || (s->txn != NULL && txn_snapshot_ts(s->txn).v != 0) ? "must be called before any query"
        : b->savepoints.n > 0 ? "must not be called in a subtransaction"
                              : NULL;
    return fault == NULL ? ST_OK
                         : err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION,
                                   "CREATE_REPLICATION_SLOT ... (SNAPSHOT 'use') %s", fault);
}

Status slot_use_snapshot(Session *s, Slot *slot)
{
    ASSERT(txn_snapshot_ts(s->txn).v == 0);
    txn_read_in_log_order(s->txn); /* first, so that a snapshot of several groups is aligned */
    TRY(block_statement(s, NULL));
    return move_to_snapshot(s, &s->view, slot);
}

static Status export_in_groups(Session *holder, Slot *slot, SlotExport *export)
{
    block_begin(holder);
    holder->own->block.isolation = ISOLATION_REPEATABLE_READ;
    holder->own->block.state = BLOCK_OPEN;
    TRY(block_need(holder));
    TRY(session_prepare(holder));
    TRY(slot_use_snapshot(holder, slot));
    TRY(txn_export_snapshot(&holder->cx, holder->txn, holder->view.database, export->name));
    return holder->own->cluster.coordinator != NULL ? distribution(holder)->export_snapshot(holder) : ST_OK;
}

/* Only a session has participants, and the client's own ends its transaction with the command. */
static Status export_from_session(Session *s, Slot *slot, SlotExport *export)
{
    const SessionOptions options = {.application_name = "slot snapshot"};
    TRY(session_open_worker(s->engine, s->view.database, &options, s->cx.err, &export->session));
    Session *holder = export->session;
    session_enter(holder);
    holder->cx.intr = s->cx.intr; /* The client can cancel its waits. */
    const Status st = SESSION_GUARDED(holder, export_in_groups(holder, slot, export));
    holder->cx.intr = &holder->intr;
    err_copy(&s->error, &holder->error);
    return session_leave(holder, st);
}

static Status export_from(Session *s, Slot *slot, SlotExport *export)
{
    Txn *txn = NULL;
    bool is_spread = false;
    TRY(whole_database_is_spread(&s->cx, &s->view, &is_spread));
    if (is_spread) {
        return export_from_session(s, slot, export);
    }
    TRY(catalog_view_init(&s->cx, s->engine->catalog, s->view.database, s->role, &export->view));
    TRY(txn_begin(&s->cx, s->engine->txns, TXN_REPEATABLE_READ, true, 0, &txn));
    catalog_view_begin(&export->view, txn);
    txn_statement(txn);
    TRY(move_to_snapshot(s, &export->view, slot));
    return txn_export_snapshot(&s->cx, txn, s->view.database, export->name);
}

Status slot_export_snapshot(Session *s, Slot *slot, SlotExport **out_export)
{
    SlotExport *export = mem_alloc0(&s->budget, sizeof *export);
    if (export == NULL) {
        return ctx_nomem(&s->cx, sizeof *export);
    }
    const Status st = export_from(s, slot, export);
    if (st != ST_OK) {
        slot_export_free(s, export);
        return st;
    }
    *out_export = export;
    return ST_OK;
}

const char *slot_export_name(const SlotExport *export)
{
    return export->name;
}

void slot_export_free(Session *s, SlotExport *export)
{
    Ctx cx;
    Error ignored; /* a transaction that has only read cannot fail to end */
    if (export == NULL) {
        return;
    }
    err_clear(&ignored);
    ctx_init(&cx, &ignored, &s->budget, NULL);
    if (export->view.txn != NULL) {
        (void)catalog_abort(&cx, &export->view);
    }
    if (export->session != NULL) {
        session_close(export->session);
    }
    catalog_view_done(&export->view);
    mem_free(&s->budget, export, sizeof *export);
}
