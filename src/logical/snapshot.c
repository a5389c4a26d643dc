/*
 * logical/snapshot.c: the snapshot from which a subscriber copies the tables before it follows a new slot.
 *
 * The slot has been started, so capture is whole. The snapshot comes second, and the slot is then moved to its position:
 * every transaction is either in the snapshot or in the stream, and none is in both.
 */
#include "base/try.h"
#include "session/core.h"
#include "session/feed/feeds.h"
#include "logical/slots.h"

struct SlotExport {
    CatView view;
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
    TRY(block_statement(s, NULL));
    return move_to_snapshot(s, &s->view, slot);
}

static Status export_from(Session *s, Slot *slot, SlotExport *export)
{
    Txn *txn = NULL;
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
    catalog_view_done(&export->view);
    mem_free(&s->budget, export, sizeof *export);
}
