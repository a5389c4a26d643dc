/*
 * feed/reader.c: walks the list of commits, and decodes their batches (see reader.h).
 *
 * A reader pins nothing. It notices removed events because the list of commits is chained and each commit says how many
 * batches it has (F2). It notices that capture has stopped because the consumer is lost, or because RESET (history) and
 * DROP TABLE leave a schema event, after which it looks at the windows again (F3).
 */
#include "feed/reader.h"

#include "feed/feed_int.h"

enum { BATCH_ARENA_BYTES = 96 * 1024, TABLES_ARENA_BYTES = 8 * 1024, TABLES_CACHED_BYTES = 4 * 1024 * 1024 };

typedef struct ReadTable {
    const FeedTable *table;
    Oid named; /* 0: the reader does not want it */
} ReadTable;

struct FeedReader {
    Feed *feed;
    Budget *budget;
    FeedQuery query; /* without its tables */
    U64Map wanted;   /* their OIDs; empty: all */
    uint64_t wanted_bits;
    Oid database;
    bool takes_all;     /* feed_reader_of */
    bool needs_history; /* no consumer vouches for it */
    bool must_check;    /* a table may have lost its history */
    Lsn position;

    Commits commits; /* read ahead */
    uint32_t next_commit;
    Lsn commits_to; /* they are all that there are up to here */

    /* The present transaction. */
    FeedCommit commit;
    uint32_t n_batches, next_batch;
    bool in_commit;
    bool has_change; /* `change` was decoded and not yet delivered */
    uint8_t batch_flags;
    Arena batch_arena;
    Input in; /* the rest of the batch */
    uint64_t seq;
    Lsn lsn;
    FeedChange change;

    Arena tables_arena;
    U64Map tables; /* id -> ReadTable */
    VEC(HeapValue) values;
    VEC(Str) texts;
};

/* ---- descriptions ---- */

static Oid named_by(const FeedReader *r, const Described *d)
{
    uint64_t unused = 0;
    if (r->wanted.count == 0) {
        const bool is_move = r->query.consumer != NULL && feed_consumer_def(r->query.consumer)->kind == FEED_MOVE;
        return d->is_permanent || r->takes_all || is_move ? d->table.oid : 0;
    }
    for (uint32_t i = 0; i <= d->table.n_ancestors; i++) {
        const Oid oid = i == 0 ? d->table.oid : d->table.ancestors[i - 1];
        if (u64map_get(&r->wanted, oid, &unused)) {
            return oid;
        }
    }
    return 0;
}

static Status make_room(Ctx *cx, FeedReader *r, const FeedTable *table)
{
    const size_t n = 2u * table->n_columns + 1u;
    return VEC_RESERVE(&r->values, n) && VEC_RESERVE(&r->texts, n) ? ST_OK : ctx_nomem(cx, n * sizeof(HeapValue));
}

static Status load_table(Ctx *cx, CatView *v, FeedReader *r, uint64_t id, const ReadTable **out)
{
    const HeapValue key = heap_i64((int64_t)id);
    const ArenaMark mark = arena_mark(cx->arena);
    const Described *d = NULL;
    KeyedRow row;
    if (r->tables_arena.total_bytes > TABLES_CACHED_BYTES) {
        arena_reset(&r->tables_arena);
        u64map_clear(&r->tables);
    }
    TRY(keyed_get(cx, v, rdb_description_id_index, &key, KEYED_WHOLE, &row));
    TRY(row.found ? ST_OK : feed_gone(cx, r->position));
    TRY(description_decode(cx, &r->tables_arena, id, cat_get_str(&row.values[rdb_description_data]), &d));
    arena_rewind(cx->arena, mark);
    ReadTable *t = ARENA_NEW(&r->tables_arena, ReadTable);
    if (t == NULL || !u64map_put(&r->tables, id, (uintptr_t)t)) {
        return ctx_nomem(cx, sizeof *t);
    }
    *t = (ReadTable){&d->table, named_by(r, d)};
    *out = t;
    return make_room(cx, r, t->table);
}

static Status find_table(Ctx *cx, CatView *v, FeedReader *r, uint64_t id, const ReadTable **out)
{
    uint64_t value = 0;
    if (id > INT64_MAX) {
        return feed_damaged(cx, "a batch");
    }
    if (UNLIKELY(!u64map_get(&r->tables, id, &value))) {
        return load_table(cx, v, r, id, out);
    }
    *out = (const ReadTable *)(uintptr_t)value;
    return ST_OK;
}

/* ---- changes ---- */

static void take_value(Input *in, const FeedColumn *c, HeapValue *out_value, Str *out_text)
{
    if (c->value_type.phys == P_STR) {
        const Str bytes = take_bytes(in);
        *out_value = heap_string(bytes.p, (uint32_t)bytes.len);
    } else {
        const Str bytes = take_exactly(in, phys_bytes((PhysType)c->value_type.phys));
        *out_value = (HeapValue){.bytes = {0}, .state = HEAP_PRESENT};
        memcpy(out_value->bytes, bytes.p, bytes.len);
    }
    if (c->has_text) {
        *out_text = take_bytes(in);
    }
}

/* Into the first half of the reader's room, or the second. `old` is the first half, if that has a row. */
static FeedRow take_row(FeedReader *r, const FeedTable *table, bool is_new, const FeedRow *old)
{
    HeapValue *values = r->values.v + (is_new ? table->n_columns : 0);
    Str *texts = r->texts.v + (is_new ? table->n_columns : 0);
    for (unsigned i = 0; i < table->n_columns; i++) {
        const uint8_t tag = take_byte(&r->in);
        texts[i] = (Str){0};
        if (tag == VALUE_PRESENT) {
            take_value(&r->in, &table->columns[i], &values[i], &texts[i]);
        } else if (tag == VALUE_AS_OLD && old->values != NULL) {
            values[i] = old->values[i];
            texts[i] = old->texts[i];
        } else {
            values[i] = (HeapValue){.bytes = {0}, .state = tag == VALUE_OMITTED ? HEAP_OVERFLOW : HEAP_NULL};
            r->in.failed |= tag != VALUE_OMITTED && tag != VALUE_NULL;
        }
    }
    return (FeedRow){values, texts};
}

static Status take_change(Ctx *cx, CatView *v, FeedReader *r, bool *out_wanted)
{
    FeedChange *c = &r->change;
    const ReadTable *t = NULL;
    const uint8_t op = take_byte(&r->in);
    if (op < FEED_INSERT || op > FEED_TRUNCATED_ROW) {
        return feed_damaged(cx, "a batch");
    }
    *c = (FeedChange){.op = (FeedOp)op, .flags = take_byte(&r->in)};
    r->lsn.v += take_number(&r->in);
    c->lsn = r->lsn;
    c->seq = op != FEED_TRUNCATED_ROW ? ++r->seq : 0;
    if (op == FEED_MESSAGE) {
        c->prefix = take_bytes(&r->in);
        c->content = take_bytes(&r->in);
        *out_wanted = r->wanted.count == 0;
        return r->in.failed ? feed_damaged(cx, "a batch") : ST_OK;
    }
    TRY(find_table(cx, v, r, take_number(&r->in), &t));
    ASSERT(t != NULL);
    c->table = t->table;
    c->named = t->named;
    if (op == FEED_UPDATE || op == FEED_DELETE || op == FEED_TRUNCATED_ROW) {
        c->old_row = take_row(r, t->table, false, &c->old_row);
    }
    if (op == FEED_UPDATE || op == FEED_INSERT) {
        c->new_row = take_row(r, t->table, true, &c->old_row);
    }
    r->must_check |= op == FEED_SCHEMA && t->named != 0;
    *out_wanted = t->named != 0 && (op != FEED_TRUNCATED_ROW || r->query.truncated_rows);
    return r->in.failed ? feed_damaged(cx, "a batch") : ST_OK;
}

/* Makes a batch the present one. *out_found is false if it is not there. */
static Status load_batch(Ctx *cx, CatView *v, FeedReader *r, uint32_t number, bool *out_found)
{
    Arena *outer = cx->arena;
    KeyedRow row;
    arena_reset(&r->batch_arena);
    r->in = input_of(STR_LIT(""));
    cx->arena = &r->batch_arena;
    const Status st = batch_get(cx, v, r->commit.xid, number, KEYED_WHOLE, &row);
    cx->arena = outer;
    TRY(st);
    *out_found = row.found;
    if (row.found) {
        r->in = input_of(cat_get_str(&row.values[rdb_event_data])); /* longer than an inline string */
        const char *head = take_exactly(&r->in, BATCH_HEAD_BYTES).p;
        if (r->in.failed) {
            return feed_damaged(cx, "a batch");
        }
        r->commit.role = load_u32(head + BATCH_ROLE);
        r->lsn.v = load_u64(head + BATCH_LSN);
        r->batch_flags = (uint8_t)head[BATCH_FLAGS];
    }
    return ctx_poll(cx);
}

/* Decodes up to the transaction's next change for this reader. At its end the reader's position moves. */
static Status advance(Ctx *cx, CatView *v, FeedReader *r)
{
    while (r->in_commit && !r->has_change) {
        bool found = false;
        if (r->in.at < r->in.end) {
            TRY(take_change(cx, v, r, &r->has_change));
        } else if (r->next_batch < r->n_batches) {
            TRY(load_batch(cx, v, r, r->next_batch++, &found));
            TRY(found ? ST_OK : feed_gone(cx, r->position));
        } else {
            r->in_commit = false;
            r->position = r->commit.position;
        }
    }
    return ST_OK;
}

Status feed_next_change(Ctx *cx, CatView *v, FeedReader *r, const FeedChange **out_change)
{
    TRY(advance(cx, v, r));
    *out_change = r->has_change ? &r->change : NULL;
    r->has_change = false;
    return ST_OK;
}

/* ---- is nothing missing? ---- */

static Status refuse_without_history(Ctx *cx, CatView *v, Oid table)
{
    CatRelation *rel = NULL;
    const char *name = catalog_relation(cx, v, table, &rel) == ST_OK ? rel->name : "?";
    const Status st = err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "table \"%s\" has no history", name);
    err_hint(cx->err, "Use ALTER TABLE ... SET (history = '7 days').");
    catalog_release(rel);
    return st;
}

/* The position after which the history of all of the reader's tables is whole. */
static Status history_start(Ctx *cx, CatView *v, const FeedReader *r, Lsn *out_start)
{
    const ArenaMark mark = arena_mark(cx->arena);
    uint64_t table = 0, unused = 0;
    Lsn start = LSN_NONE;
    for (size_t cursor = 0; u64map_next(&r->wanted, &cursor, &table, &unused);) {
        FeedHistory history;
        TRY(feed_history(cx, r->feed, v, (Oid)table, &history));
        TRY(history.window_us != 0 ? ST_OK : refuse_without_history(cx, v, (Oid)table));
        start = lsn_max(start, history.whole_after);
        arena_rewind(cx->arena, mark);
    }
    *out_start = start;
    return ST_OK;
}

static Status check_history(Ctx *cx, CatView *v, FeedReader *r)
{
    Lsn start = LSN_NONE;
    TRY(r->wanted.count > 0 ? history_start(cx, v, r, &start) : feed_gone(cx, r->position));
    r->position = r->position.v == 0 ? start : r->position;
    return lsn_le(start, r->position) ? ST_OK : feed_gone(cx, r->position);
}

/* To be called after reading the list of commits: a consumer is lost before capture stops for it. */
static Status check_consumer(Ctx *cx, const FeedReader *r)
{
    return r->query.consumer != NULL && feed_consumer_is_lost(r->query.consumer) ? feed_gone(cx, r->position) : ST_OK;
}

/*
 * Retention moves the horizons before it deletes events. So if this check passes, no batch had been deleted when the
 * reader counted the batches before it.
 */
static Status check_whole(Ctx *cx, CatView *v, FeedReader *r)
{
    TRY(check_consumer(cx, r));
    return r->needs_history ? check_history(cx, v, r) : ST_OK;
}

/* ---- commits ---- */

static Status read_commits(Ctx *cx, CatView *v, FeedReader *r)
{
    Store *store = feed_store(r->feed);
    Commits *commits = &r->commits;
    /* Before the list is read: every commit up to here is then in it. */
    const Lsn durable = feed_durable(r->feed);
    Lsn limit = r->query.visible ? lsn_max(feed_last_position(r->feed), durable) : durable;
    limit = r->query.until.v != 0 ? lsn_min(limit, r->query.until) : limit;
    r->next_commit = commits->n = 0;
    TRY(store_state(store, cx->err));
    TRY(lsn_lt(r->position, limit) ? commits_after(cx, r->feed, v, r->position, commits) : ST_OK);
    TRY(check_consumer(cx, r));
    while (commits->n > 0 && lsn_lt(limit, commits->v[commits->n - 1].at.position)) {
        commits->n--;
        /* Never into a commit record: a replication stream that resumes there would skip the transaction. */
        limit = lsn_min(limit, commit_record_start(commits->v[commits->n].at.position));
    }
    r->commits_to = commits->n > 0 ? commits->v[commits->n - 1].at.position : lsn_max(limit, r->position);
    return ctx_poll(cx);
}

/* 0 for a transaction of another database. */
static Status count_batches(Ctx *cx, CatView *v, const FeedReader *r, TxnId xid, uint32_t *out_n)
{
    const ArenaMark mark = arena_mark(cx->arena);
    KeyedRow row;
    uint32_t n = 0;
    TRY(batch_get(cx, v, xid, 0, KEYED_WHOLE, &row));
    row.found = row.found && load_u32(cat_get_str(&row.values[rdb_event_data]).p + BATCH_DATABASE) == r->database;
    while (row.found) {
        arena_rewind(cx->arena, mark);
        TRY(batch_get(cx, v, xid, ++n, KEYED_SHORT, &row));
    }
    arena_rewind(cx->arena, mark);
    *out_n = n;
    return ST_OK;
}

static void enter(FeedReader *r, const QueuedCommit *c)
{
    r->commit = (FeedCommit){.position = c->at.position,
                             .record = commit_record_start(c->at.position),
                             .xid = c->xid,
                             .time_us = (int64_t)(c->at.ts.v >> TS_COUNTER_BITS) - TS_EPOCH_US};
    r->in_commit = true;
    r->n_batches = c->note.n_batches;
    r->next_batch = 0;
    r->seq = 0;
    r->in = input_of(STR_LIT(""));
}

static Status try_commit(Ctx *cx, CatView *v, FeedReader *r, QueuedCommit *c)
{
    if (UNLIKELY(c->note.database == 0)) { /* replay has queued it, and it is not stored yet */
        TRY(count_batches(cx, v, r, c->xid, &c->note.n_batches));
        c->note.database = r->database;
        c->note.tables = UINT64_MAX;
        TRY(check_whole(cx, v, r));
    }
    if (c->note.database != r->database || (r->wanted.count > 0 && (c->note.tables & r->wanted_bits) == 0)) {
        r->position = c->at.position;
        return ST_OK;
    }
    enter(r, c);
    return advance(cx, v, r);
}

Status feed_next_commit(Ctx *cx, CatView *v, FeedReader *r, const FeedCommit **out_commit)
{
    ASSERT(v->database == r->database);
    if (r->in_commit) { /* what is skipped may hold a schema event */
        r->in_commit = r->has_change = false;
        r->must_check = true;
        r->position = r->commit.position;
    }
    TRY(r->must_check && r->needs_history ? check_history(cx, v, r) : ST_OK);
    r->must_check = false;
    for (bool at_end = false; !r->has_change && !at_end;) {
        if (r->next_commit < r->commits.n) {
            TRY(try_commit(cx, v, r, &r->commits.v[r->next_commit++]));
        } else {
            TRY(read_commits(cx, v, r));
            at_end = r->commits.n == 0;
            r->position = at_end ? r->commits_to : r->position;
        }
    }
    if (!r->has_change) { /* the last batch may be one large row, and the next commit hours away */
        arena_reset(&r->batch_arena);
        r->in = input_of(STR_LIT(""));
    }
    if (r->query.visible) {
        txn_raise_gate(v->txn, r->has_change ? r->commit.position : r->position);
    }
    *out_commit = r->has_change ? &r->commit : NULL;
    return ST_OK;
}

bool feed_change_has_origin(const FeedReader *r)
{
    return (r->batch_flags & BATCH_HAS_ORIGIN) != 0;
}

Lsn feed_reader_position(const FeedReader *r)
{
    return r->position;
}

/* ---- making and freeing ---- */

static FeedReader *reader_alloc(Ctx *cx, Feed *f, const CatView *v)
{
    FeedReader *r = mem_alloc0(cx->budget, sizeof *r);
    if (r != NULL) {
        r->feed = f;
        r->budget = r->values.budget = r->texts.budget = cx->budget;
        r->database = v->database;
        u64map_init(&r->wanted, cx->budget);
        u64map_init(&r->tables, cx->budget);
        arena_init(&r->batch_arena, cx->budget, BATCH_ARENA_BYTES);
        arena_init(&r->tables_arena, cx->budget, TABLES_ARENA_BYTES);
    }
    return r;
}

void feed_reader_free(FeedReader *r)
{
    if (r == NULL) {
        return;
    }
    u64map_done(&r->wanted);
    u64map_done(&r->tables);
    arena_done(&r->batch_arena);
    arena_done(&r->tables_arena);
    VEC_DONE(&r->values);
    VEC_DONE(&r->texts);
    mem_free(r->budget, r, sizeof *r);
}

static Status start(Ctx *cx, CatView *v, FeedReader *r, const FeedQuery *query)
{
    const Lsn vouched = query->consumer != NULL ? feed_consumer_position(query->consumer) : LSN_NONE;
    ASSERT(query->consumer != NULL || query->n_tables > 0);
    r->query = *query;
    r->query.tables = NULL;
    for (uint32_t i = 0; i < query->n_tables; i++) {
        TRY(u64map_put(&r->wanted, query->tables[i], 0) ? ST_OK : ctx_nomem(cx, sizeof(Oid)));
        r->wanted_bits |= table_bit(query->tables[i]);
    }
    if (lsn_lt(wal_end(feed_store(r->feed)), query->after)) {
        return err_set(cx->err, ST_SNAPSHOT_TOO_OLD, "position %X/%X is beyond the end of the log",
                       (unsigned)(query->after.v >> 32), (unsigned)query->after.v);
    }
    r->position = query->after.v != 0 ? query->after : vouched;
    r->needs_history = vouched.v == 0 || lsn_lt(r->position, vouched);
    return check_whole(cx, v, r);
}

Status feed_reader_new(Ctx *cx, Feed *f, CatView *v, const FeedQuery *query, FeedReader **out_reader)
{
    FeedReader *r = reader_alloc(cx, f, v);
    const Status st = r != NULL ? start(cx, v, r, query) : ctx_nomem(cx, sizeof *r);
    if (st != ST_OK) {
        feed_reader_free(r);
        return st;
    }
    *out_reader = r;
    return ST_OK;
}

/* ---- one transaction ---- */

/* Its commit follows its last batch in the log, and usually at once. */
static Status find_commit(Ctx *cx, CatView *v, FeedReader *r, TxnId xid, const QueuedCommit **out)
{
    Lsn after = LSN_NONE;
    TRY(feed_kept_for(cx, r->feed, v, &after));
    after = lsn_max(after, r->lsn);
    do {
        TRY(commits_after(cx, r->feed, v, after, &r->commits));
        TRY(ctx_poll(cx));
        for (const QueuedCommit *c = r->commits.v; c < r->commits.v + r->commits.n; c++) {
            *out = c->xid.v == xid.v ? c : *out;
            after = c->at.position;
        }
    } while (*out == NULL && r->commits.n > 0);
    return ST_OK;
}

static Status stand_at(Ctx *cx, CatView *v, FeedReader *r, TxnId xid, FeedTransaction *out)
{
    const QueuedCommit *c = NULL;
    uint32_t n_batches = 0;
    bool found = false;
    r->takes_all = r->query.truncated_rows = true;
    r->commit.xid = xid;
    TRY(xid.v <= INT64_MAX && xid.v != txn_id(v->txn).v ? count_batches(cx, v, r, xid, &n_batches) : ST_OK);
    TRY(n_batches > 0 ? load_batch(cx, v, r, n_batches - 1, &found) : ST_OK);
    TRY(found ? find_commit(cx, v, r, xid, &c) : ST_OK);
    if (c == NULL || (c->note.database != 0 && c->note.n_batches != n_batches)) {
        return ST_OK;
    }
    const Oid role = r->commit.role;
    enter(r, c);
    r->commit.role = role;
    r->n_batches = n_batches;
    r->position = r->commit.record;
    r->query.until = c->at.position;
    *out = (FeedTransaction){r->commit, (r->batch_flags & BATCH_WROTE_UNCAPTURED) != 0};
    r->commits.n = 0;
    txn_raise_gate(v->txn, r->commit.position);
    return ST_OK;
}

Status feed_reader_of(Ctx *cx, Feed *f, CatView *v, TxnId xid, FeedTransaction *out_transaction,
                      FeedReader **out_reader)
{
    FeedReader *r = reader_alloc(cx, f, v);
    const Status st = r != NULL ? stand_at(cx, v, r, xid, out_transaction) : ctx_nomem(cx, sizeof *r);
    if (st != ST_OK || !r->in_commit) {
        feed_reader_free(r);
        r = NULL;
    }
    if (st == ST_OK) {
        *out_reader = r;
    }
    return st;
}

static Status add_table_bits(Ctx *cx, CatView *v, FeedReader *r, uint64_t *io_bits)
{
    for (;;) {
        const FeedChange *change = NULL;
        TRY(feed_next_change(cx, v, r, &change));
        if (change == NULL) {
            return ST_OK;
        }
        const FeedTable *table = change->table;
        for (uint32_t i = 0; table != NULL && i <= table->n_ancestors; i++) {
            *io_bits |= table_bit(i == 0 ? table->oid : table->ancestors[i - 1]);
        }
    }
}

uint64_t commit_table_bits(Ctx *cx, Feed *f, CatView *v, const QueuedCommit *c)
{
    FeedReader *r = reader_alloc(cx, f, v);
    uint64_t bits = 0;
    if (r == NULL) {
        return UINT64_MAX;
    }
    r->takes_all = r->query.truncated_rows = true;
    enter(r, c);
    if (add_table_bits(cx, v, r, &bits) != ST_OK) {
        err_clear(cx->err);
        bits = UINT64_MAX;
    }
    feed_reader_free(r);
    return bits;
}
