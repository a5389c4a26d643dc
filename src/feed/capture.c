/*
 * feed/capture.c: encodes changes into batches, and writes those (see capture.h).
 */
#include "feed/capture_int.h"

#include "base/minmax.h"

enum { BATCH_BYTES = 60 * 1024, BATCH_BYTES_KEPT = 4 * BATCH_BYTES, SCRATCH_BYTES = 4096 };
enum { CHANGE_HEAD_BYTES_MAX = 2 + 2 * VARINT_BYTES_MAX, VALUE_HEAD_BYTES_MAX = 1 + 16 };

uint64_t feed_capture_serial(Feed *f)
{
    return atomic_load(&f->capture_serial);
}

Status feed_capture_new(const CaptureEnv *env, FeedCapture **out_capture)
{
    Budget *budget = env->cx->budget;
    FeedCapture *c = mem_alloc0(budget, sizeof *c);
    if (c == NULL) {
        return ctx_nomem(env->cx, sizeof *c);
    }
    c->env = *env;
    c->unsettled.budget = budget;
    c->rewrites.budget = budget;
    arena_init(&c->scratch, budget, SCRATCH_BYTES);
    u64map_init(&c->tables, budget);
    strbuf_init(&c->batch, budget);
    strbuf_init(&c->text, budget);
    *out_capture = c;
    return ST_OK;
}

static void end_messages(FeedCapture *c)
{
    if (UNLIKELY(c->message_bytes > 0)) {
        atomic_fetch_add(&c->env.feed->ended_message_bytes, c->message_bytes);
        c->message_bytes = 0;
    }
}

void feed_capture_free(FeedCapture *c)
{
    if (c == NULL) {
        return;
    }
    end_messages(c);
    captured_tables_release(c, true);
    u64map_done(&c->tables);
    arena_done(&c->scratch);
    strbuf_done(&c->batch);
    strbuf_done(&c->text);
    VEC_DONE(&c->unsettled);
    VEC_DONE(&c->rewrites);
    mem_free(c->env.cx->budget, c, sizeof *c);
}

/* ---- batches ---- */

Status capture_refuse_large(const FeedCapture *c)
{
    return err_set(c->env.cx->err, ST_PROGRAM_LIMIT_EXCEEDED,
                   "a change is too large for the event store: its old and new row together may have 1 GB");
}

static Status reserve(FeedCapture *c, size_t bytes)
{
    StrBuf *batch = &c->batch;
    if (LIKELY(batch->len + bytes < batch->cap)) {
        return ST_OK;
    }
    if (batch->len + bytes > VALUE_BYTES_MAX) {
        return capture_refuse_large(c);
    }
    return strbuf_reserve(batch, bytes) ? ST_OK : ctx_nomem(c->env.cx, batch->len + bytes);
}

static Status begin_batch(FeedCapture *c)
{
    TRY(reserve(c, BATCH_HEAD_BYTES));
    if (c->note.n_batches == 0) {
        c->role = c->env.role(c->env.arg);
        c->has_origin = c->env.has_origin(c->env.arg);
    }
    store_u32(c->batch.p + BATCH_DATABASE, c->env.view->database);
    store_u32(c->batch.p + BATCH_ROLE, c->role);
    store_u64(c->batch.p + BATCH_LSN, c->lsn.v);
    c->batch.len = BATCH_HEAD_BYTES;
    return ST_OK;
}

static Status write_batch(FeedCapture *c)
{
    Ctx *cx = c->env.cx;
    Txn *txn = c->env.view->txn;
    Arena *outer = cx->arena;
    const ArenaMark mark = arena_mark(&c->scratch);
    TRY(txn_assign_id(cx, txn));
    c->said_uncaptured = *c->env.wrote_uncaptured;
    c->batch.p[BATCH_FLAGS] =
        (char)((c->said_uncaptured ? BATCH_WROTE_UNCAPTURED : 0) | (c->has_origin ? BATCH_HAS_ORIGIN : 0));
    const HeapValue values[] = {heap_i64((int64_t)txn_id(txn).v), heap_i64(c->note.n_batches),
                                heap_string(c->batch.p, (uint32_t)c->batch.len)};
    cx->arena = &c->scratch;
    const Status st = keyed_append(cx, c->env.view, CAT_rdb_event, values);
    cx->arena = outer;
    arena_rewind(&c->scratch, mark);
    c->note.n_batches++;
    c->note.bytes += c->batch.len;
    c->batch.len = 0;
    return st;
}

/* `t` is NULL for a message. An `lsn` that is not above the last change's becomes the next one. */
static Status begin_change(FeedCapture *c, const CapturedTable *t, FeedOp op, unsigned flags, Lsn lsn)
{
    if (c->batch.len == 0) {
        c->lsn = c->lsn.v != 0 ? c->lsn : (Lsn){lsn.v - 1};
        TRY(begin_batch(c));
    }
    TRY(reserve(c, CHANGE_HEAD_BYTES_MAX));
    const uint64_t step = op == FEED_TRUNCATED_ROW ? 0 : lsn_lt(c->lsn, lsn) ? lsn.v - c->lsn.v : 1;
    char *at = c->batch.p + c->batch.len;
    *at++ = (char)op;
    *at++ = (char)flags;
    at = varint_store(at, step);
    if (t != NULL) {
        at = varint_store(at, t->description->id);
        c->note.tables |= t->bits;
    }
    c->lsn.v += step;
    c->batch.len = (size_t)(at - c->batch.p);
    return ST_OK;
}

static Status end_change(FeedCapture *c)
{
    return c->batch.len >= BATCH_BYTES ? write_batch(c) : ST_OK;
}

static Status append_bytes(FeedCapture *c, Str bytes, size_t room_after)
{
    TRY(reserve(c, VARINT_BYTES_MAX + bytes.len + room_after));
    char *at = varint_store(c->batch.p + c->batch.len, bytes.len);
    if (bytes.len > 0) {
        memcpy(at, bytes.p, bytes.len);
    }
    c->batch.len = (size_t)(at - c->batch.p) + bytes.len;
    return ST_OK;
}

/* ---- rows ---- */

typedef struct RowSource {
    const CatRelation *rel;
    const CapturedTable *table;
    const HeapValue *row;
    const HeapValue *old; /* not NULL: `row` is the new row of an update */
    const HeapValue *new; /* not NULL: `row` is the old row of an update */
    bool is_old;
} RowSource;

static bool is_same(const CapturedColumn *column, const HeapValue *a, const HeapValue *b)
{
    if (a->state != b->state || a->state == HEAP_NULL) {
        return false;
    }
    if (memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0) { /* a column that the statement does not set */
        return true;
    }
    return column->bytes == 0 && a->state == HEAP_PRESENT && heap_value_eq(HEAP_STRING, a, b);
}

/* Under the default styles, so that the text is the same whoever writes. */
static Status append_text(FeedCapture *c, Ctx *cx, const CapturedColumn *column, const HeapValue *value, size_t room)
{
    const NameHooks names = catalog_name_hooks(c->env.view);
    SessionFacts facts = session_facts_default;
    facts.names = &names;
    FnCtx fx = {.cx = cx, .arena = cx->arena, .facts = &facts};
    uint64_t aligned[2] VALUE_ALIGNED;
    memcpy(aligned, value->bytes, sizeof aligned);
    strbuf_reset(&c->text);
    TRY(type_out(&fx, &column->type, aligned, &c->text));
    return c->text.failed ? ctx_nomem(cx, c->text.len) : append_bytes(c, strbuf_str(&c->text), room);
}

static bool is_omissible(const RowSource *s, const CapturedColumn *column)
{
    return s->is_old && column->may_omit && s->row[column->physical].state == HEAP_OVERFLOW;
}

/* Appends the value behind its tag, or changes the tag if the value is left out. It uses cx->arena. */
static Status append_fetched(FeedCapture *c, const RowSource *s, const CapturedColumn *column, size_t room)
{
    Ctx *cx = c->env.cx;
    HeapValue value = s->row[column->physical];
    if (is_omissible(s, column)) {
        TRY(unchanged_fetch(c, s->rel, column, &value));
    } else if (value.state == HEAP_OVERFLOW) {
        TRY(txn_fetch_overflow(cx, c->env.view->txn, s->rel->table, &value, cx->arena));
    }
    if (value.state == HEAP_OVERFLOW) {
        c->batch.p[c->batch.len - 1] = VALUE_OMITTED;
        return ST_OK;
    }
    if (column->bytes == 0) {
        TRY(append_bytes(c, cat_get_str(&value), room));
    } else {
        memcpy(c->batch.p + c->batch.len, value.bytes, column->bytes);
        c->batch.len += column->bytes;
    }
    return column->has_text ? append_text(c, cx, column, &value, room) : ST_OK;
}

/* A value that needs memory: a long one, or one with a text form. */
static Status append_rare(FeedCapture *c, const RowSource *s, const CapturedColumn *column, size_t room)
{
    Ctx *cx = c->env.cx;
    Arena *outer = cx->arena;
    const ArenaMark mark = arena_mark(&c->scratch);
    cx->arena = &c->scratch;
    const Status st = append_fetched(c, s, column, room);
    cx->arena = outer;
    arena_rewind(&c->scratch, mark);
    return st;
}

static uint8_t tag_of(const RowSource *s, const CapturedColumn *column)
{
    const HeapValue *value = &s->row[column->physical];
    if (value->state == HEAP_NULL) {
        return VALUE_NULL;
    }
    if (s->old != NULL && is_same(column, value, &s->old[column->physical])) {
        return VALUE_AS_OLD;
    }
    if (is_omissible(s, column) && (s->new == NULL || !is_same(column, value, &s->new[column->physical]))) {
        return VALUE_OMITTED; /* it is deleted or replaced */
    }
    return VALUE_PRESENT;
}

/* The buffer always has room for the tags and fixed values of the whole row. */
static Status append_row(FeedCapture *c, const RowSource *s)
{
    const size_t room = (size_t)s->table->n_columns * VALUE_HEAD_BYTES_MAX;
    StrBuf *batch = &c->batch;
    TRY(reserve(c, room));
    for (const CapturedColumn *column = s->table->columns; column < s->table->columns + s->table->n_columns; column++) {
        const HeapValue *value = &s->row[column->physical];
        const uint8_t tag = tag_of(s, column);
        batch->p[batch->len++] = (char)tag;
        if (tag != VALUE_PRESENT) {
            continue;
        }
        if (UNLIKELY(column->has_text || value->state == HEAP_OVERFLOW)) {
            TRY(append_rare(c, s, column, room));
        } else if (column->bytes == 0) {
            TRY(append_bytes(c, cat_get_str(value), room));
        } else {
            memcpy(batch->p + batch->len, value->bytes, sizeof value->bytes);
            batch->len += column->bytes;
        }
    }
    return ST_OK;
}

Status feed_capture_wants(FeedCapture *c, const CatRelation *rel, bool *out_wants)
{
    const CapturedTable *t = NULL;
    TRY(captured_table(c, rel, false, &t));
    *out_wants = t->description != NULL || t->is_forwarded;
    for (size_t i = 0; i < c->unsettled.n; i++) {
        *out_wants &= c->unsettled.v[i].table != rel->oid || (c->unsettled.v[i].flags & CAPTURE_SILENT) == 0;
    }
    return ST_OK;
}

Status feed_capture_row(FeedCapture *c, const CatRelation *rel, const HeapValue *old_row, const HeapValue *new_row,
                        Lsn lsn)
{
    const CapturedTable *t = NULL;
    TRY(captured_table(c, rel, false, &t));
    TRY(UNLIKELY(t->is_forwarded) ? forward_row(c, rel, old_row, new_row) : ST_OK);
    if (t->description == NULL) { /* only home wants it, or its last consumer has gone during the statement */
        *c->env.wrote_uncaptured = true;
        return ST_OK;
    }
    TRY(begin_change(c, t, old_row == NULL ? FEED_INSERT : new_row == NULL ? FEED_DELETE : FEED_UPDATE, 0, lsn));
    if (old_row != NULL) {
        TRY(append_row(c, &(RowSource){.rel = rel, .table = t, .row = old_row, .new = new_row, .is_old = true}));
    }
    if (new_row != NULL) {
        TRY(append_row(c, &(RowSource){.rel = rel, .table = t, .row = new_row, .old = old_row}));
    }
    return end_change(c);
}

/* ---- changes without a log record of their own; their batch and the commit follow them in the log ---- */

static Lsn log_end(const FeedCapture *c)
{
    return wal_end(feed_store(c->env.feed));
}

Status capture_event(FeedCapture *c, const CapturedTable *t, FeedOp op, unsigned flags)
{
    TRY(begin_change(c, t, op, flags, (Lsn){log_end(c).v + 1}));
    return write_batch(c);
}

static Status append_message(FeedCapture *c, unsigned flags, Str prefix, Str content)
{
    TRY(begin_change(c, NULL, FEED_MESSAGE, flags, (Lsn){log_end(c).v + 1}));
    TRY(append_bytes(c, prefix, 0));
    TRY(append_bytes(c, content, 0));
    return write_batch(c);
}

typedef struct LoneMessage {
    const FeedCapture *session;
    Str prefix, content;
    Lsn lsn;
} LoneMessage;

static Status write_lone_message(void *arg, Ctx *cx, CatView *v)
{
    LoneMessage *m = arg;
    CatView in_database = *v; /* the store's tables are shared: only the number of the database is taken from it */
    CaptureEnv env = m->session->env;
    FeedCapture *c = NULL;
    CommitNote note;
    bool wrote_uncaptured = false;
    in_database.database = env.view->database;
    env.cx = cx;
    env.view = &in_database;
    env.wrote_uncaptured = &wrote_uncaptured;
    TRY(feed_capture_new(&env, &c));
    ASSERT(c != NULL);
    Status st = append_message(c, FEED_NOT_TRANSACTIONAL, m->prefix, m->content);
    st = st == ST_OK ? feed_capture_finish(c, &note) : st;
    if (st == ST_OK) {
        txn_mark_events(v->txn, &note);
        m->lsn = c->lsn;
    }
    feed_capture_free(c);
    return st;
}

Status feed_capture_message(FeedCapture *c, bool transactional, Str prefix, Str content, Lsn *out_lsn)
{
    LoneMessage lone = {c, prefix, content, log_end(c)};
    if (!consumers_want(c->env.feed, c->env.view->database, 0)) {
        *out_lsn = lone.lsn;
        return ST_OK;
    }
    const uint64_t bytes = prefix.len + content.len + BATCH_HEAD_BYTES + BATCH_OVERHEAD_BYTES + COMMIT_ENTRY_BYTES;
    c->message_bytes += bytes;
    atomic_fetch_add(&c->env.feed->new_message_bytes, bytes);
    if (transactional) {
        TRY(append_message(c, 0, prefix, content));
        *out_lsn = c->lsn;
        return ST_OK;
    }
    TRY(feed_transact(c->env.cx, c->env.feed, write_lone_message, &lone));
    txn_raise_gate(c->env.view->txn, log_end(c));
    feed_committed(c->env.feed);
    *out_lsn = lone.lsn;
    return ST_OK;
}

/* ---- TRUNCATE ---- */

typedef struct TableScan {
    RowSource source;
    Tid *tids;
    uint16_t *columns;
    HeapValue *row;
    uint16_t n_physical;
} TableScan;

static Status record_page(FeedCapture *c, const TableScan *scan, uint32_t ordinal, bool *out_more)
{
    Ctx *cx = c->env.cx;
    Txn *txn = c->env.view->txn;
    const CatRelation *rel = scan->source.rel;
    HeapBatch page = {.strings = NULL};
    uint64_t recheck[HEAP_WORDS_MAX] = {0};
    TRY(txn_scan_page(cx, txn, rel->table, &rel->shape, ordinal, NULL, 0, NULL, 0, &page, scan->tids, recheck,
                      out_more));
    for (uint32_t i = 0; i < page.n_rows; i++) {
        const ArenaMark mark = arena_mark(cx->arena);
        bool found = false;
        TRY(txn_fetch(cx, txn, rel->table, &rel->shape, scan->tids[i], scan->columns, scan->n_physical, scan->row,
                      &found));
        ASSERT(found);
        TRY(begin_change(c, scan->source.table, FEED_TRUNCATED_ROW, 0, log_end(c)));
        TRY(append_row(c, &scan->source));
        TRY(end_change(c));
        arena_rewind(cx->arena, mark);
    }
    return ctx_poll(cx);
}

/* TRUNCATE removes the newest rows, whatever the transaction's snapshot sees. */
static Status record_rows(FeedCapture *c, const CatRelation *rel, const CapturedTable *t)
{
    Ctx *cx = c->env.cx;
    const uint16_t n = heap_newest(&rel->shape)->n_columns;
    TableScan scan = {.tids = ARENA_ARRAY(cx->arena, Tid, HEAP_SLOTS_MAX),
                      .columns = ARENA_ARRAY(cx->arena, uint16_t, n + 1u),
                      .row = ARENA_ARRAY(cx->arena, HeapValue, n + 1u),
                      .n_physical = n};
    if (scan.tids == NULL || scan.columns == NULL || scan.row == NULL) {
        return ctx_nomem(cx, n * sizeof *scan.row);
    }
    scan.source = (RowSource){.rel = rel, .table = t, .row = scan.row};
    for (uint16_t i = 0; i < n; i++) {
        scan.columns[i] = i;
    }
    Status st = ST_OK;
    bool more = true;
    const TxnFresh fresh = txn_fresh_begin(c->env.view->txn);
    for (uint32_t ordinal = 0; st == ST_OK && more; ordinal++) {
        const ArenaMark mark = arena_mark(cx->arena);
        st = record_page(c, &scan, ordinal, &more);
        arena_rewind(cx->arena, mark);
    }
    txn_fresh_end(c->env.view->txn, fresh);
    return st;
}

Status feed_capture_truncate(FeedCapture *c, const CatRelation *const *tables, size_t n, unsigned flags)
{
    const CapturedTable *t = NULL, *before = NULL;
    for (size_t i = 0; i < n; i++) {
        const ArenaMark mark = arena_mark(c->env.cx->arena);
        TRY(captured_table(c, tables[i], false, &t));
        TRY(t->has_history ? record_rows(c, tables[i], t) : ST_OK);
        arena_rewind(c->env.cx->arena, mark);
    }
    for (size_t i = 0; i < n; i++) {
        TRY(captured_table(c, tables[i], false, &t));
        if (t->description != NULL) {
            TRY(before != NULL ? capture_event(c, before, FEED_TRUNCATE, flags | FEED_MORE_TABLES) : ST_OK);
            before = t;
        }
    }
    return before != NULL ? capture_event(c, before, FEED_TRUNCATE, flags) : ST_OK;
}

/* ---- savepoints and the end ---- */

Status feed_capture_mark(FeedCapture *c, FeedMark *out_mark)
{
    TRY(c->batch.len > 0 ? write_batch(c) : ST_OK);
    ASSERT(c->batch.len == 0); /* F1 */
    *out_mark = (FeedMark){c->note, c->unsettled.n, c->said_uncaptured};
    return ST_OK;
}

void feed_capture_back_to(FeedCapture *c, const FeedMark *mark)
{
    c->batch.len = 0;
    c->batch.failed = false;
    c->note = mark->note;
    c->unsettled.n = MIN(mark->n_unsettled, c->unsettled.n);
    c->said_uncaptured = mark->said_uncaptured;
    while (c->rewrites.n > 0 && c->rewrites.v[c->rewrites.n - 1].batch > mark->note.n_batches) {
        c->rewrites.n--;
    }
}

Status feed_capture_finish(FeedCapture *c, CommitNote *out_note)
{
    TRY(c->unsettled.n > 0 ? feed_capture_settle(c, 0) : ST_OK);
    if (c->batch.len == 0 && c->note.n_batches > 0 && c->said_uncaptured != *c->env.wrote_uncaptured) {
        TRY(begin_batch(c));
    }
    TRY(c->batch.len > 0 ? write_batch(c) : ST_OK);
    c->note.database = c->env.view->database;
    *out_note = c->note;
    return ST_OK;
}

void feed_capture_end(FeedCapture *c)
{
    feed_capture_back_to(c, &(FeedMark){0});
    c->lsn = LSN_NONE;
    end_messages(c);
    if (UNLIKELY(c->batch.cap + c->text.cap > BATCH_BYTES_KEPT)) {
        strbuf_done(&c->batch);
        strbuf_done(&c->text);
        strbuf_init(&c->batch, c->env.cx->budget);
        strbuf_init(&c->text, c->env.cx->budget);
    }
    captured_tables_release(c, false);
}

bool feed_capture_may_have_changed(const FeedCapture *c, Oid table)
{
    return (c->note.tables & table_bit(table)) != 0;
}
