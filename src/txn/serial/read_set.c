/*
 * txn/serial/read_set.c: recording what a SERIALIZABLE transaction reads (see serial.h).
 *
 * S1  The set covers every read of the transaction. Whatever does not fit is replaced by something wider: a predicate is left out of its
 *     filter, the filters of a table become the whole table, spans grow together, and at last the set stands for everything.
 */
#include "txn/serial/read_set.h"

#include "access/btree/btree_root.h"
#include "base/try.h"
#include "txn/prepared/prepared.h"

enum {
    FILTERS_MAX = 256,       /* of a table: each changed row is tested against all of them */
    MERGED_PREDICATES_MAX = 32, /* of a filter that goes into another set */
    STRING_BYTES_MAX = 4096, /* of a predicate's constant */
};

Status read_set_new(Ctx *cx, TxnSystem *ts, ReadSet **out_reads)
{
    ReadSet *reads = mem_alloc0(ts->budget, sizeof *reads);
    if (reads == NULL) {
        return ctx_nomem(cx, sizeof *reads);
    }
    mutex_init(&reads->mutex, RANK_LEAF);
    reads->place = PLACE_AT_COMMIT;
    spans_init(&reads->spans, ts->budget, ts->config.read_set_bytes);
    u64map_init(&reads->tables, ts->budget);
    arena_init(&reads->arena, ts->budget, 1024);
    *out_reads = reads;
    return ST_OK;
}

void read_set_free(TxnSystem *ts, ReadSet *reads)
{
    if (reads != NULL) {
        ASSERT(!reads->is_running);
        mutex_done(&reads->mutex);
        spans_done(&reads->spans);
        u64map_done(&reads->tables);
        arena_done(&reads->arena);
        mem_free(ts->budget, reads, sizeof *reads);
    }
}

bool txn_records_reads(const Txn *t)
{
    return t->reads != NULL;
}

void txn_forgo_validation(Txn *t)
{
    ASSERT(t->snapshot == 0);
    read_set_free(t->ts, t->reads);
    t->reads = NULL;
}

/* ---- keys and rows ---- */

static void add_span(ReadSet *reads, PageId object, const BTreeRange *range, TxnColumns columns)
{
    reads->everything = reads->everything || !spans_add(&reads->spans, object.v, range, columns);
}

/* The keys are those of a KeySpan. */
static void add_keys(ReadSet *reads, PageId object, BTreeBytes low, BTreeBytes high, TxnColumns columns)
{
    const BTreeRange range = {.lower = {.edge = BTREE_INCLUSIVE, .key = low},
                              .upper = {.edge = high.len > 0 ? BTREE_EXCLUSIVE : BTREE_UNBOUNDED, .key = high}};
    add_span(reads, object, &range, columns);
}

/*
 * An index without a root yet goes by its header. Undo records that recovery has rebuilt know only the root, so they are
 * tested against the spans of all such indexes, which stand under BTREE_ROOT_LATER.
 */
void txn_read_keys(Txn *t, const BTree *index, const BTreeRange *range)
{
    if (t->reads == NULL) {
        return;
    }
    const BTreeRef ref = btree_ref(index);
    mutex_lock(&t->reads->mutex);
    add_span(t->reads, ref.root, range, 0);
    if (page_eq(ref.root, BTREE_ROOT_LATER)) {
        add_span(t->reads, ref.object.header, range, 0);
    }
    mutex_unlock(&t->reads->mutex);
}

bool read_set_has_key(const ReadSet *reads, const UndoRec *insert, BTreeBytes key)
{
    const uint64_t before_root = insert->object_header != 0 ? insert->object_header : BTREE_ROOT_LATER.v;
    return spans_find(&reads->spans, insert->moved_to, key) != NULL ||
           spans_find(&reads->spans, before_root, key) != NULL;
}

/* Without the generation, which records rebuilt by recovery lack. The slot of a row that was read is not used again meanwhile. */
static void put_row_key(uint8_t key[8], Tid tid)
{
    store_be64(key, tid_make(tid_page(tid), tid_slot(tid), 0).v);
}

void txn_read_row(Txn *t, const TxnTable *tb, Tid tid, TxnColumns columns)
{
    uint8_t key[8];
    put_row_key(key, tid);
    const BTreeBound at = {.edge = BTREE_INCLUSIVE, .key = {key, sizeof key}};
    if (t->reads != NULL) {
        mutex_lock(&t->reads->mutex);
        add_span(t->reads, tb->ref.header, &(BTreeRange){.lower = at, .upper = at}, columns);
        mutex_unlock(&t->reads->mutex);
    }
}

const KeySpan *read_set_row(const ReadSet *reads, PageId header, Tid tid)
{
    uint8_t key[8];
    put_row_key(key, tid);
    return spans_find(&reads->spans, header.v, (BTreeBytes){key, sizeof key});
}

/* ---- scans ---- */

static TableRead *find_table(const ReadSet *reads, PageId header)
{
    uint64_t table;
    return u64map_get(&reads->tables, header.v, &table) ? (TableRead *)(uintptr_t)table : NULL;
}

const TableRead *read_set_table(const ReadSet *reads, PageId header)
{
    return find_table(reads, header);
}

static TableRead *add_table(ReadSet *reads, PageId header)
{
    TableRead *table = find_table(reads, header);
    if (table == NULL) {
        table = ARENA_NEW(&reads->arena, TableRead);
        reads->everything |= table == NULL || !u64map_put(&reads->tables, header.v, (uintptr_t)table);
    }
    return reads->everything ? NULL : table;
}

static bool own_bytes(Arena *arena, unsigned width, HeapValue *io_value)
{
    HeapView *view = &io_value->view;
    if (width != HEAP_STRING || io_value->state != HEAP_PRESENT || view->len <= HEAP_VIEW_INLINE) {
        return true;
    }
    view->ptr = view->len <= STRING_BYTES_MAX ? arena_copy(arena, view->ptr, view->len) : NULL;
    return view->ptr != NULL;
}

static bool own_constants(Arena *arena, unsigned width, HeapPredicate *io_pred)
{
    if (io_pred->test == HEAP_IN) {
        HeapValue *values = arena_copy(arena, io_pred->in, io_pred->n_in * sizeof *values);
        bool ok = values != NULL;
        for (uint32_t i = 0; ok && i < io_pred->n_in; i++) {
            ok = own_bytes(arena, width, &values[i]);
        }
        io_pred->in = values;
        return ok;
    }
    if (io_pred->test == HEAP_LIKE || io_pred->test == HEAP_NOT_LIKE) {
        const HeapLike *given = io_pred->like;
        if (given->kind == HEAP_LIKE_GENERAL || given->text.len > STRING_BYTES_MAX) {
            return false;
        }
        HeapLike like = {.kind = given->kind,
                         .text = {arena_copy(arena, given->text.p, given->text.len), given->text.len}};
        io_pred->like = arena_copy(arena, &like, sizeof like);
        return io_pred->like != NULL && like.text.p != NULL;
    }
    return own_bytes(arena, width, &io_pred->value);
}

/* Turns a column of the layout into its place among the tested ones. */
static bool test_column(Arena *arena, TableRead *table, const HeapLayout *layout, uint16_t *io_column)
{
    const uint16_t column = *io_column;
    uint16_t i = 0;
    while (i < table->n_tested && table->tested[i] != column) {
        i++;
    }
    if (i == table->n_tested) {
        if (i == READ_TESTED_MAX || column >= table->n_columns) {
            return false;
        }
        table->columns[column] = layout->columns[column];
        if (!own_bytes(arena, layout->columns[column].width, &table->columns[column].fill)) {
            return false;
        }
        table->tested[table->n_tested++] = column;
    }
    *io_column = i;
    return table->columns[column].width == layout->columns[column].width; /* it may have been widened */
}

static bool add_filter(Arena *arena, TableRead *table, const HeapLayout *layout, const HeapPredicate *preds, unsigned n)
{
    if (table->columns == NULL) {
        table->columns = ARENA_ARRAY(arena, HeapColumn, layout->n_columns);
        table->n_columns = layout->n_columns;
    }
    ReadFilter *filter = arena_alloc0(arena, sizeof *filter + n * sizeof *preds);
    if (filter == NULL || table->columns == NULL) {
        return false;
    }
    for (unsigned i = 0; i < n; i++) {
        HeapPredicate pred = preds[i];
        if (own_constants(arena, layout->columns[pred.column].width, &pred) &&
            test_column(arena, table, layout, &pred.column)) {
            filter->preds[filter->n++] = pred;
        }
    }
    filter->next = table->filters;
    table->filters = filter;
    table->n_filters++;
    return true;
}

static void add_scan(ReadSet *reads, PageId header, const HeapLayout *layout, const HeapPredicate *preds,
                     unsigned n_preds, TxnColumns columns)
{
    TableRead *table = add_table(reads, header);
    if (table == NULL || (table->whole && (columns & ~table->whole_columns) == 0)) {
        return;
    }
    bool room = table->n_filters < FILTERS_MAX && reads->arena.total_bytes <= reads->spans.limit_bytes;
    if (n_preds > 0 && room && add_filter(&reads->arena, table, layout, preds, n_preds)) {
        table->filtered_columns |= columns;
    } else {
        table->whole = true;
        table->whole_columns |= columns;
    }
}

void txn_read_table(Txn *t, const TxnTable *tb, const HeapShape *shape, const HeapPredicate *preds, unsigned n_preds,
                    TxnColumns columns)
{
    if (t->reads != NULL) {
        mutex_lock(&t->reads->mutex);
        add_scan(t->reads, tb->ref.header, heap_newest(shape), preds, n_preds, columns);
        mutex_unlock(&t->reads->mutex);
    }
}

bool table_read_matches(const TableRead *table, const HeapValue *values)
{
    for (const ReadFilter *filter = table->filters; filter != NULL; filter = filter->next) {
        bool passes = true;
        for (unsigned i = 0; passes && i < filter->n; i++) {
            const HeapPredicate *pred = &filter->preds[i];
            passes =
                heap_value_may_pass(pred, table->columns[table->tested[pred->column]].width, &values[pred->column]);
        }
        if (passes) {
            return true;
        }
    }
    return false;
}

/* A new index or a rewritten table showed rows that others will change under another name, which is not known here. */
void read_set_lose_object(Txn *t, ObjectRef object)
{
    ReadSet *reads = t->reads;
    Error err;
    Ctx quiet;
    StoreObject *o = NULL;
    PageId root; /* if it is an index */
    err_clear(&err);
    ctx_init(&quiet, &err, t->ts->budget, NULL);
    const bool was_read = reads->everything || find_table(reads, object.header) != NULL ||
                        spans_has_object(&reads->spans, object.header.v) ||
                        object_open(&quiet, t->ts->store, object, &o) != ST_OK ||
                        (object_page_at(o, 0, &root) && spans_has_object(&reads->spans, root.v));
    object_close(o);
    mutex_lock(&reads->mutex);
    reads->everything = was_read;
    mutex_unlock(&reads->mutex);
}

/* ---- whole sets ---- */

void read_set_sort(ReadSet *reads)
{
    mutex_lock(&reads->mutex);
    if (!reads->everything) {
        spans_sort(&reads->spans);
    }
    mutex_unlock(&reads->mutex);
}

bool read_set_is_empty(const ReadSet *reads)
{
    return !reads->everything && reads->tables.count == 0 && reads->spans.spans.n == 0;
}

size_t read_set_bytes(const ReadSet *reads)
{
    return sizeof *reads + reads->spans.spans.cap * sizeof(KeySpan) + reads->spans.bytes.cap +
           reads->tables.capacity * sizeof *reads->tables.slots + reads->arena.total_bytes;
}

static void merge_scans(ReadSet *into, PageId header, const TableRead *table)
{
    const HeapLayout layout = {.n_columns = table->n_columns, .columns = table->columns};
    if (table->whole) {
        add_scan(into, header, &layout, NULL, 0, table->whole_columns);
    }
    for (const ReadFilter *filter = table->filters; filter != NULL; filter = filter->next) {
        HeapPredicate preds[MERGED_PREDICATES_MAX];
        const unsigned n = filter->n < MERGED_PREDICATES_MAX ? filter->n : MERGED_PREDICATES_MAX;
        for (unsigned i = 0; i < n; i++) {
            preds[i] = filter->preds[i];
            preds[i].column = table->tested[preds[i].column];
        }
        add_scan(into, header, &layout, preds, n, table->filtered_columns);
    }
}

static BTreeBytes span_key(const SpanSet *spans, SpanKey key)
{
    return (BTreeBytes){(const uint8_t *)spans->bytes.p + key.at, key.len};
}

void read_set_merge(ReadSet *into, ReadSet *from)
{
    size_t cursor = 0;
    mutex_lock(&from->mutex);
    into->everything |= from->everything;
    for (uint64_t header, table; !into->everything && u64map_next(&from->tables, &cursor, &header, &table);) {
        merge_scans(into, (PageId){header}, (const TableRead *)(uintptr_t)table);
    }
    for (size_t i = 0; !into->everything && i < from->spans.spans.n; i++) {
        const KeySpan *span = &from->spans.spans.v[i];
        add_keys(into, (PageId){span->object}, span_key(&from->spans, span->low), span_key(&from->spans, span->high),
                 span->columns);
    }
    mutex_unlock(&from->mutex);
}

/* ---- across a restart; the format is in prepared/README.md ---- */

enum { ENTRY_HEAD_BYTES = 24 };
enum { READS_EVERYTHING = 1, READS_MAY_MOVE = 2 };
#define WHOLE_TABLE UINT64_MAX /* in place of the lengths of a span's keys */

static void put_entry(StrBuf *state, uint64_t object, TxnColumns columns, uint64_t lengths)
{
    prepared_put_u64(state, object);
    prepared_put_u64(state, columns);
    prepared_put_u64(state, lengths);
}

void read_set_put(StrBuf *state, Txn *t)
{
    if (!validation_due(t)) {
        return;
    }
    const ReadSet *reads = t->reads;
    strbuf_putc(state, (char)((reads->everything ? READS_EVERYTHING : 0) | (reads->floor != FLOOR_OF_COMMIT ? READS_MAY_MOVE : 0)));
    if (reads->everything) {
        return;
    }
    size_t cursor = 0;
    for (uint64_t header, value; u64map_next(&reads->tables, &cursor, &header, &value);) {
        const TableRead *table = (const TableRead *)(uintptr_t)value;
        put_entry(state, header, table->whole_columns | table->filtered_columns, WHOLE_TABLE);
    }
    for (size_t i = 0; i < reads->spans.spans.n; i++) {
        const KeySpan *span = &reads->spans.spans.v[i];
        put_entry(state, span->object, span->columns, span->low.len | (uint64_t)span->high.len << 32);
        strbuf_append(state, reads->spans.bytes.p + span->low.at, span->low.len);
        strbuf_append(state, reads->spans.bytes.p + span->high.at, span->high.len);
    }
}

/* The bytes of the entry at the start of `s`; 0: it is not whole. */
static size_t restore_entry(ReadSet *reads, Str s)
{
    if (s.len < ENTRY_HEAD_BYTES) {
        return 0;
    }
    const PageId object = {load_u64(s.p) & INT64_MAX};
    const TxnColumns columns = load_u64(s.p + 8);
    if (load_u64(s.p + 16) == WHOLE_TABLE) {
        TableRead *table = add_table(reads, object);
        if (table != NULL) {
            *table = (TableRead){.whole = true, .whole_columns = columns};
        }
        return ENTRY_HEAD_BYTES;
    }
    const uint32_t low = load_u32(s.p + 16), high = load_u32(s.p + 20);
    const size_t bytes = ENTRY_HEAD_BYTES + (size_t)low + high;
    if (bytes > s.len) {
        return 0;
    }
    const uint8_t *keys = (const uint8_t *)s.p + ENTRY_HEAD_BYTES;
    add_keys(reads, object, (BTreeBytes){keys, low}, (BTreeBytes){keys + low, high}, columns);
    return bytes;
}

Status read_set_restore(Ctx *cx, Txn *t, Str section)
{
    if (section.len == 0) {
        return ST_OK;
    }
    TRY(read_set_new(cx, t->ts, &t->reads));
    t->reads->everything = (section.p[0] & READS_EVERYTHING) != 0;
    t->reads->place = (section.p[0] & READS_MAY_MOVE) != 0 ? PLACE_UNKNOWN : PLACE_AT_COMMIT;
    t->reads->floor = FLOOR_OF_COMMIT;
    for (size_t at = 1, bytes; at < section.len; at += bytes) {
        bytes = restore_entry(t->reads, (Str){section.p + at, section.len - at});
        if (bytes == 0) {
            return err_set(cx->err, ST_CORRUPTED, "the reads of prepared transaction %llu in the log are corrupted",
                           (unsigned long long)t->id.v);
        }
    }
    validation_restore(t);
    return ST_OK;
}
