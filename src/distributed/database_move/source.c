/*
 * distributed/database_move/source.c: the group that a database leaves: its content at a snapshot, and then its
 * changes.
 *
 * Key idea: the snapshot, the feed's consumer and the catalog's watch all begin while the database is held. So each
 * transaction is either in the snapshot or is seen by the other two (M1).
 *
 * All of this is in memory and ends with the session, so a move that dies leaves nothing behind in the source.
 */
#include "base/minmax.h"
#include "catalog/shard/transfer/transfer.h"
#include "distributed/database_move/database_move_int.h"
#include "feed/format.h"
#include "session/feed/feeds.h"

enum { BATCH_CHANGES = 65536 }; /* that one call looks at */

struct DatabaseSource {
    Oid database;
    CatExport *export;

    CatView snapshot; /* its transaction ends when all is copied */
    bool has_sent_catalog;
    uint32_t table_at;
    ScanPlace place;

    FeedConsumer *consumer;
    FeedReader *reader; /* NULL until the source is open */
    bool is_in_commit;
};

/* One call's batch. */
typedef struct Reading {
    DatabaseSource *source;
    size_t bytes;
    StrBuf *out;
    uint64_t facts[BATCH_FACTS];
} Reading;

void database_source_free(Session *s, DatabaseSource *source)
{
    if (source != NULL) {
        feed_reader_free(source->reader);
        feed_consumer_release(source->consumer);
        catalog_export_free(source->export);
        database_mover_roll_back(s, &source->snapshot);
        catalog_view_done(&source->snapshot);
        mem_free(&s->budget, source, sizeof *source);
    }
}

static Status source_of(Session *s, Oid database, DatabaseSource **out_source)
{
    DatabaseMover *mover = NULL;
    TRY(database_mover_of(s, &mover));
    if (mover->source == NULL || mover->source->reader == NULL || mover->source->database != database) {
        (void)database_mover_lost(s);
        return ST_CONNECTION_FAILURE;
    }
    *out_source = mover->source;
    return ST_OK;
}

static Status require_hold(Session *s, Oid database, LockMode mode)
{
    const LockTag tag = catalog_ownership_tag(database);
    return lock_held(txn_lock_owner(s->txn), &tag, mode) ? ST_OK : move_malformed(&s->cx);
}

/* ---- opening ---- */

static Status begin_reading(void *arg, Session *s, CatView *v)
{
    DatabaseSource *source = arg;
    Feed *feed = engine_feed(s->engine);
    const FeedConsumerDef def = {.kind = FEED_MOVE, .name = "", .database = v->database};
    Txn *txn = NULL;
    TRY(catalog_view_init(&s->cx, v->catalog, v->database, OID_ADMIN, &source->snapshot));
    TRY(catalog_export_new(&s->cx, v->catalog, v->database, &source->export));
    TRY(feed_consumer_new(&s->cx, feed, &def, &source->consumer));
    TRY(feed_consumer_start(&s->cx, v, source->consumer));
    TRY(txn_begin(&s->cx, s->engine->txns, TXN_REPEATABLE_READ, true, s->pid, &txn));
    txn_statement(txn);
    catalog_view_begin(&source->snapshot, txn);
    return feed_reader_new(&s->cx, feed, v, &(FeedQuery){.consumer = source->consumer, .visible = true},
                           &source->reader);
}

Status database_op_open(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    DatabaseMover *mover = NULL;
    CatDatabaseOwner row;
    bool has_prepared = false;
    TRY(move_took_all(&s->cx, request));
    TRY(require_hold(s, database, OWNERSHIP_PAUSE));
    TRY(database_mover_of(s, &mover));
    TRY(catalog_database_owner(&s->cx, &s->view, database, &row));
    if (row.owner != session_group(s) || mover->source != NULL) {
        return database_mover_lost(s);
    }
    TRY(database_has_prepared(s, database, &has_prepared));
    move_put(answer, !has_prepared);
    if (has_prepared) {
        return ST_OK;
    }
    mover->source = mem_alloc0(&s->budget, sizeof *mover->source);
    if (mover->source == NULL) {
        return ctx_nomem(&s->cx, sizeof *mover->source);
    }
    mover->source->database = database;
    return database_mover_transact(s, database, true, begin_reading, mover->source);
}

/* ---- batches ---- */

typedef Status CatalogReader(Ctx *cx, CatView *v, CatExport *export, size_t bytes, StrBuf *out, bool *out_more);

/* Begins the batch with catalog entries, or with none if `read` is NULL. */
static Status put_entries(Session *s, CatView *v, Reading *r, CatalogReader *read, bool *out_more)
{
    ASSERT(r->out->len == 0);
    *out_more = false;
    move_put(r->out, 0);
    TRY(catalog_export_check(&s->cx, r->source->export));
    if (read != NULL) {
        TRY(read(&s->cx, v, r->source->export, r->bytes, r->out, out_more));
    }
    if (!r->out->failed) {
        store_u64(r->out->p, r->out->len - sizeof(uint64_t));
    }
    return ST_OK;
}

/* DDL that has made the read fail is the better reason to give. */
static Status read_batch(Session *s, Oid database, size_t bytes, DatabaseWork *read, StrBuf *answer)
{
    Reading r = {.bytes = bytes, .out = answer};
    TRY(source_of(s, database, &r.source));
    const Status st = database_mover_transact(s, database, true, read, &r);
    if (st == ST_UNDEFINED_TABLE || st == ST_SNAPSHOT_TOO_OLD) {
        Error cause;
        err_copy(&cause, &s->error);
        err_clear(&s->error);
        TRY(catalog_export_check(&s->cx, r.source->export));
        err_copy(&s->error, &cause);
    }
    strbuf_append(answer, r.facts, sizeof r.facts);
    return st;
}

/* ---- the snapshot ---- */

/* The table is locked, so if no DDL has begun by now, it has the storage and the columns that the snapshot sees. */
static Status copy_pages(Session *s, Reading *r, const CatRelation *rel, bool *out_more)
{
    DatabaseSource *source = r->source;
    ShardScan scan;
    uint64_t rows = 0;
    *out_more = false;
    TRY(catalog_export_check(&s->cx, source->export));
    if (rel->table == NULL) {
        return ST_OK;
    }
    TRY(shard_scan_open(&s->cx, source->snapshot.txn, rel, 0, NULL, &scan));
    TRY(shard_scan_batch(&scan, &source->place, r->out, &rows, out_more));
    const uint64_t n_pages = MAX(object_page_count(txn_table_object(rel->table)), source->place.page + 1);
    r->facts[FACT_ROWS] += rows;
    r->facts[FACT_PERCENT] = *out_more ? UINT64_C(100) * source->place.page / n_pages : 0;
    return ST_OK;
}

static Status copy_table(Session *s, CatView *v, Reading *r, Oid table, bool *out_more)
{
    const LockMark locks = lock_mark(txn_lock_owner(v->txn));
    const ArenaMark mark = arena_mark(s->cx.arena);
    CatRelation *rel = NULL;
    TRY(catalog_open_oid(&s->cx, v, table, LOCK_ACCESS_SHARE, &rel));
    const Status st = copy_pages(s, r, rel, out_more);
    catalog_release(rel);
    lock_release_since(txn_lock_owner(v->txn), locks);
    arena_rewind(s->cx.arena, mark);
    return st;
}

/* A batch ends after the last plain table, so that the functions of the others' indexes find its rows committed. */
static Status copy_tables(Session *s, CatView *v, Reading *r)
{
    enum { TABLES_AT_A_TIME = 256 };
    DatabaseSource *source = r->source;
    unsigned n_plain = 0;
    const CatOids tables = catalog_export_tables(source->export, &n_plain);
    const unsigned end = source->table_at < n_plain ? n_plain : tables.n;
    bool has_more = false;
    for (unsigned n = 0; source->table_at < end && !has_more && n < TABLES_AT_A_TIME; n++) {
        TRY(copy_table(s, v, r, tables.v[source->table_at], &has_more));
        if (!has_more) {
            source->place = (ScanPlace){0};
            source->table_at++;
        }
    }
    r->facts[FACT_MORE] = source->table_at < tables.n;
    r->facts[FACT_TABLE] = MIN(source->table_at + 1, tables.n);
    r->facts[FACT_TABLES] = tables.n;
    return ST_OK;
}

static Status read_snapshot(void *reading, Session *s, CatView *v)
{
    Reading *r = reading;
    DatabaseSource *source = r->source;
    bool more = false;
    if (source->snapshot.txn == NULL) {
        return move_malformed(&s->cx);
    }
    TRY(put_entries(s, &source->snapshot, r, source->has_sent_catalog ? NULL : catalog_export_snapshot, &more));
    if (!source->has_sent_catalog) {
        source->has_sent_catalog = !more;
        r->facts[FACT_MORE] = true;
        return ST_OK;
    }
    TRY(copy_tables(s, v, r));
    if (r->facts[FACT_MORE] == 0) {
        TRY(txn_snapshot_check(&s->cx, source->snapshot.txn));
        database_mover_roll_back(s, &source->snapshot);
    }
    return ST_OK;
}

Status database_op_copy(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    TRY(move_took_all(&s->cx, request));
    return read_batch(s, database, BATCH_BYTES, read_snapshot, answer);
}

/* ---- the changes ---- */

static Status put_changed_row(Session *s, CatView *v, Reading *r, const CatRelation *rel, const FeedChange *change,
                              bool is_old)
{
    const FeedRow *row = is_old ? &change->old_row : &change->new_row;
    const ArenaMark mark = arena_mark(s->cx.arena);
    if (row->values == NULL) {
        return ST_OK;
    }
    HeapValue *values = ARENA_ARRAY(s->cx.arena, HeapValue, rel->n_columns + 1U);
    HeapValue *physical = ARENA_ARRAY(s->cx.arena, HeapValue, heap_newest(&rel->shape)->n_columns + 1U);
    if (values == NULL || physical == NULL) {
        return ctx_nomem(&s->cx, rel->n_columns * sizeof *values);
    }
    TRY(feed_row_in(&s->cx, v, change->table, row, rel, values));
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        if (!rel->columns[i].dropped) {
            physical[rel->columns[i].physical] = values[i];
        }
    }
    batch_entry_put(r->out, rel, is_old, physical);
    r->facts[FACT_ROWS]++;
    arena_rewind(s->cx.arena, mark);
    return r->out->failed ? ctx_nomem(&s->cx, r->out->len) : ST_OK;
}

static Status put_changed_rows(Session *s, CatView *v, Reading *r, const CatRelation *rel, const FeedChange *change)
{
    TRY(put_changed_row(s, v, r, rel, change, true));
    return put_changed_row(s, v, r, rel, change, false);
}

/* The table needs no lock, because only its definition is read. The watch is asked again before the batch is sent. */
static Status put_change(Session *s, CatView *v, Reading *r, const FeedChange *change)
{
    CatRelation *rel = NULL;
    if (change->op == FEED_MESSAGE || (change->op == FEED_SCHEMA && change->flags == 0)) {
        return ST_OK;
    }
    if (change->op != FEED_INSERT && change->op != FEED_UPDATE && change->op != FEED_DELETE) {
        return err_set(&s->error, ST_OBJECT_IN_USE, "table \"%s\" was truncated or altered while it was copied",
                       change->table->name);
    }
    TRY(catalog_relation(&s->cx, v, change->table->oid, &rel));
    const Status st = put_changed_rows(s, v, r, rel, change);
    catalog_release(rel);
    return st;
}

/* *out_change is NULL if no further change has committed. */
static Status next_change(Session *s, CatView *v, DatabaseSource *source, const FeedChange **out_change)
{
    for (*out_change = NULL; *out_change == NULL; source->is_in_commit = *out_change != NULL) {
        const FeedCommit *commit = NULL;
        TRY(ctx_poll(&s->cx));
        if (!source->is_in_commit) {
            TRY(feed_next_commit(&s->cx, v, source->reader, &commit));
            if (commit == NULL) {
                return ST_OK;
            }
        }
        TRY(feed_next_change(&s->cx, v, source->reader, out_change));
    }
    return ST_OK;
}

static Status read_changes(void *reading, Session *s, CatView *v)
{
    Reading *r = reading;
    DatabaseSource *source = r->source;
    bool has_entries = false, has_changes = true;
    if (source->snapshot.txn != NULL) {
        return move_malformed(&s->cx);
    }
    TRY(put_entries(s, v, r, catalog_export_changes, &has_entries));
    const size_t end = r->out->len + r->bytes;
    for (uint32_t n = 0; has_changes && n < BATCH_CHANGES && r->out->len < end; n++) {
        const FeedChange *change = NULL;
        TRY(next_change(s, v, source, &change));
        has_changes = change != NULL;
        if (has_changes) {
            TRY(put_change(s, v, r, change));
        }
    }
    feed_consumer_advance(source->consumer, feed_reader_position(source->reader));
    r->facts[FACT_MORE] = has_entries || has_changes;
    return catalog_export_check(&s->cx, source->export);
}

Status database_op_changes(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    const uint32_t bytes = move_take32(request);
    request->failed |= bytes <= sizeof(uint64_t) || bytes > BATCH_BYTES;
    TRY(move_took_all(&s->cx, request));
    return read_batch(s, database, bytes, read_changes, answer);
}

/* ---- leaving ---- */

Status database_op_leave(Session *s, Oid database, MoveMessage *request, StrBuf *answer)
{
    DatabaseSource *source = NULL;
    bool has_prepared = false;
    TRY(move_took_all(&s->cx, request));
    TRY(source_of(s, database, &source));
    TRY(require_hold(s, database, OWNERSHIP_CHANGE));
    TRY(catalog_export_check(&s->cx, source->export));
    TRY(database_refuse_obstacle(s, database));
    TRY(database_has_prepared(s, database, &has_prepared));
    if (!has_prepared) {
        TRY(catalog_take_shared_rows(&s->cx, &s->view, database, answer));
    }
    move_put(answer, !has_prepared);
    return ST_OK;
}
