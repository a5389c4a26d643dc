/*
 * distributed/move/source.c: the group that shards leave: their rows at a snapshot, and then their changes.
 *
 * Key idea: the snapshot is taken and capture begins while the shards are held. So each of their writers is either in the
 * snapshot or in the feed, whatever timestamp a distributed commit gives it.
 *
 * The consumer is not durable, and ends with the session. So a move that dies leaves none behind.
 */
#include "feed/format.h"
#include "session/feed/feeds.h"
#include "distributed/move/move_int.h"
#include "txn/shared/align.h"

enum { BATCH_CHANGES = 65536 }; /* that one call looks at, also if none is of the shards */

struct MoveSource {
    Arena arena;
    ShardSet shards;
    uint32_t n_tables;
    Oid *tables;
    ObjId *storages; /* that the snapshot is of */

    Txn *snapshot; /* NULL once all is copied */
    uint32_t table_at;
    ScanPlace place;

    FeedConsumer *consumer;
    FeedReader *reader;
    bool is_in_commit;
};

static void drop_snapshot(Session *s, MoveSource *source)
{
    if (source->snapshot != NULL) {
        (void)txn_abort(&s->cx, source->snapshot); /* it has written nothing */
        source->snapshot = NULL;
    }
}

void move_source_free(Session *s, MoveSource *source)
{
    if (source != NULL) {
        drop_snapshot(s, source);
        feed_reader_free(source->reader);
        feed_consumer_release(source->consumer);
        arena_done(&source->arena);
        mem_free(&s->budget, source, sizeof *source);
    }
}

static Status source_of(Session *s, const MoveMessage *request, MoveSource **out_source)
{
    *out_source = s->own->cluster.mover != NULL ? s->own->cluster.mover->source : NULL;
    if (*out_source == NULL || (*out_source)->reader == NULL) {
        (void)err_set(&s->error, ST_CONNECTION_FAILURE, "group %u has lost its part of the move", session_group(s));
        return ST_CONNECTION_FAILURE;
    }
    return move_took_all(&s->cx, request);
}

static Status refuse_redefined(Session *s, const char *table)
{
    return err_set(&s->error, ST_OBJECT_IN_USE, "table \"%s\" was altered while its shards were copied", table);
}

/* ---- opening ---- */

static Status note_table(Session *s, MoveSource *source, uint32_t colocation, uint32_t i)
{
    const LockTag tag = lock_tag_table(s->view.database, source->tables[i]);
    CatRelation *rel = NULL;
    const bool is_held = holds_shards(s, colocation) || lock_held(txn_lock_owner(s->txn), &tag, LOCK_SHARE);
    TRY(is_held ? ST_OK : move_malformed(&s->cx));
    TRY(move_open_table(s, source->tables[i], LOCK_ACCESS_SHARE, &rel));
    const bool fits = cat_is_distributed(rel) && rel->placement->colocation.n_shards == source->shards.n_shards;
    source->storages[i] = rel->object.id;
    catalog_release(rel);
    return fits ? ST_OK : move_malformed(&s->cx);
}

static Status list_tables(Session *s, MoveSource *source, uint32_t colocation)
{
    Oid *tables = NULL;
    TRY(catalog_colocated_tables(&s->cx, &s->view, colocation, &tables, &source->n_tables));
    TRY(source->n_tables > 0 ? ST_OK : move_malformed(&s->cx));
    source->tables = arena_copy(&source->arena, tables, source->n_tables * sizeof *tables);
    source->storages = ARENA_ARRAY(&source->arena, ObjId, source->n_tables);
    if (source->tables == NULL || source->storages == NULL) {
        return ctx_nomem(&s->cx, source->n_tables * sizeof(ObjId));
    }
    for (uint32_t i = 0; i < source->n_tables; i++) {
        TRY(note_table(s, source, colocation, i));
    }
    return ST_OK;
}

static Status begin_reading(Session *s, MoveSource *source)
{
    Feed *feed = engine_feed(s->engine);
    const FeedConsumerDef def = {.kind = FEED_MOVE,
                                 .name = "",
                                 .database = s->view.database,
                                 .tables = source->tables,
                                 .n_tables = source->n_tables};
    /* In home, such a part may have changes that these shards have brought along from their last group (V1). */
    TRY(session_group(s) == GROUP_HOME ? txn_await_event_parts(&s->cx, s->engine->txns) : ST_OK);
    TRY(feed_consumer_new(&s->cx, feed, &def, &source->consumer));
    TRY(feed_consumer_start(&s->cx, &s->view, source->consumer));
    TRY(txn_begin(&s->cx, s->engine->txns, TXN_REPEATABLE_READ, true, s->pid, &source->snapshot));
    txn_statement(source->snapshot);
    const FeedQuery query = {
        .tables = source->tables, .n_tables = source->n_tables, .consumer = source->consumer, .visible = true};
    return feed_reader_new(&s->cx, feed, &s->view, &query, &source->reader);
}

Status move_op_open(Session *s, MoveMessage *request, StrBuf *answer)
{
    const uint32_t colocation = move_take32(request);
    Mover *mover = NULL;
    (void)answer;
    TRY(mover_of(s, &mover));
    move_source_free(s, mover->source);
    MoveSource *source = mover->source = mem_alloc0(&s->budget, sizeof *source);
    if (source == NULL) {
        return ctx_nomem(&s->cx, sizeof *source);
    }
    arena_init(&source->arena, &s->budget, sizeof *source);
    move_take_shards(request, &source->shards);
    TRY(move_took_all(&s->cx, request));
    TRY(list_tables(s, source, colocation));
    return begin_reading(s, source);
}

Status move_op_close(Session *s, MoveMessage *request, StrBuf *answer)
{
    (void)answer;
    if (s->own->cluster.mover != NULL) {
        move_source_free(s, s->own->cluster.mover->source);
        s->own->cluster.mover->source = NULL;
    }
    return move_took_all(&s->cx, request);
}

/* ---- the snapshot ---- */

static Status copy_table(Session *s, MoveSource *source, const CatRelation *rel, StrBuf *answer, uint64_t *out_rows)
{
    ShardScan scan;
    bool more = false;
    if (!cat_is_distributed(rel) || rel->object.id.v != source->storages[source->table_at].v) {
        return refuse_redefined(s, rel->name);
    }
    TRY(shard_scan_open(&s->cx, source->snapshot, rel, rel->placement->key, &source->shards, &scan));
    TRY(shard_scan_batch(&scan, &source->place, answer, out_rows, &more));
    if (!more) {
        source->place = (ScanPlace){0};
        source->table_at++;
    }
    return ST_OK;
}

Status move_op_copy(Session *s, MoveMessage *request, StrBuf *answer)
{
    const LockMark locks = lock_mark(txn_lock_owner(s->txn));
    MoveSource *source = NULL;
    CatRelation *rel = NULL;
    uint64_t rows = 0;
    TRY(source_of(s, request, &source));
    TRY(source->snapshot != NULL ? ST_OK : move_malformed(&s->cx));
    TRY(move_open_table(s, source->tables[source->table_at], LOCK_ACCESS_SHARE, &rel));
    const Status st = copy_table(s, source, rel, answer, &rows);
    catalog_release(rel);
    lock_release_since(txn_lock_owner(s->txn), locks);
    if (source->table_at == source->n_tables) {
        drop_snapshot(s, source);
    }
    move_put(answer, rows);
    move_put(answer, source->snapshot != NULL);
    return st;
}

/* ---- the changes ---- */

static Status put_changed_row(Session *s, const MoveSource *source, const CatRelation *rel, const FeedChange *change,
                              bool is_old, StrBuf *answer, uint64_t *io_rows)
{
    const FeedRow *row = is_old ? &change->old_row : &change->new_row;
    const ArenaMark mark = arena_mark(s->cx.arena);
    if (row->values == NULL) {
        return ST_OK;
    }
    HeapValue *values = ARENA_ARRAY(s->cx.arena, HeapValue, rel->n_columns + 1u);
    HeapValue *physical = ARENA_ARRAY(s->cx.arena, HeapValue, heap_newest(&rel->shape)->n_columns + 1u);
    if (values == NULL || physical == NULL) {
        return ctx_nomem(&s->cx, rel->n_columns * sizeof *values);
    }
    TRY(feed_row_in(&s->cx, &s->view, change->table, row, rel, values));
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        if (!rel->columns[i].dropped) {
            physical[rel->columns[i].physical] = values[i];
        }
    }
    if (shard_set_has(&source->shards, shard_of_row(rel, rel->placement->key, source->shards.n_shards, physical))) {
        batch_entry_put(answer, rel, is_old, physical);
        ++*io_rows;
    }
    arena_rewind(s->cx.arena, mark);
    return answer->failed ? ctx_nomem(&s->cx, answer->len) : ST_OK;
}

/* The table needs no lock: only its definition is read. */
static Status put_change(Session *s, const MoveSource *source, const FeedChange *change, StrBuf *answer,
                         uint64_t *io_rows)
{
    CatRelation *rel = NULL;
    if (change->op != FEED_INSERT && change->op != FEED_UPDATE && change->op != FEED_DELETE) {
        return change->table != NULL ? refuse_redefined(s, change->table->name) : ST_OK;
    }
    Status st = catalog_relation(&s->cx, &s->view, change->table->oid, &rel);
    if (st == ST_UNDEFINED_TABLE || (st == ST_OK && !cat_is_distributed(rel))) {
        st = refuse_redefined(s, change->table->name);
    } else if (st == ST_OK) {
        st = put_changed_row(s, source, rel, change, true, answer, io_rows);
        st = st == ST_OK ? put_changed_row(s, source, rel, change, false, answer, io_rows) : st;
    }
    catalog_release(rel);
    return st;
}

/* NULL: no further change has committed. */
static Status next_change(Session *s, MoveSource *source, const FeedChange **out_change)
{
    for (*out_change = NULL; *out_change == NULL; source->is_in_commit = *out_change != NULL) {
        const FeedCommit *commit = NULL;
        TRY(ctx_poll(&s->cx));
        if (!source->is_in_commit) {
            TRY(feed_next_commit(&s->cx, &s->view, source->reader, &commit));
            if (commit == NULL) {
                return ST_OK;
            }
        }
        TRY(feed_next_change(&s->cx, &s->view, source->reader, out_change));
    }
    return ST_OK;
}

Status move_op_changes(Session *s, MoveMessage *request, StrBuf *answer)
{
    MoveSource *source = NULL;
    uint64_t rows = 0;
    bool more = true;
    TRY(source_of(s, request, &source));
    for (uint32_t n = 0; more && n < BATCH_CHANGES && answer->len < BATCH_BYTES; n++) {
        const FeedChange *change = NULL;
        TRY(next_change(s, source, &change));
        more = change != NULL;
        TRY(more ? put_change(s, source, change, answer, &rows) : ST_OK);
    }
    feed_consumer_advance(source->consumer, feed_reader_position(source->reader));
    move_put(answer, rows);
    move_put(answer, more);
    return ST_OK;
}
