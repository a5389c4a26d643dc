/*
 * exec/write/build.c: filling a new index.
 *
 * The rows are those of now: committed ones and the transaction's own, whatever its snapshot. The caller's table lock keeps others from
 * writing. What is deleted by now is left out, though older snapshots may still see it: they ignore the index (CatIndex.valid_from), and
 * purge does not mind entries that are not there. If own changes from before are rolled back, so is the index, first.
 *
 * A concurrent build reads and sorts in the same way, but writers are at work in the tree: it inserts its entries in runs, a leaf at a time.
 *
 * Keys are sorted as bytes, and rows of one key by their TIDs, which is the order of the tree; equal neighbours are what a unique index
 * refuses. Numbers that were given out as rows came need no sorting: a first look finds out, and ends at the first key that is out of order.
 *
 * exec/method/postings.c sorts the entries of an inverted index. An exclusion constraint is checked at the end.
 */
#include "exec/write/build.h"

#include "base/testing/code_paths.h"
#include "base/guard.h"
#include "base/try.h"
#include "catalog/method/covering.h"
#include "txn/index_merge.h"

enum { HEAD_BYTES = 11 }; /* of a key, in COLUMN_HEAD and COLUMN_NEXT */

static const SorterKey sort_keys[] = {
    {.type = {.oid = OID_INT8, .typmod = -1, .phys = P_I64}, .never_null = true},
    {.type = {.oid = OID_INT4, .typmod = -1, .phys = P_I32}, .never_null = true},
    {.type = {.oid = OID_BYTEA, .typmod = -1, .phys = P_STR}, .never_null = true},
    {.type = {.oid = OID_INT8, .typmod = -1, .phys = P_I64}, .never_null = true},
};
static const ValueType row_types[BUILD_COLUMNS] = {
    {.oid = OID_BYTEA, .typmod = -1, .phys = P_STR}, {.oid = OID_INT8, .typmod = -1, .phys = P_I64},
    {.oid = OID_BOOL, .typmod = -1, .phys = P_BOOL}, {.oid = OID_BYTEA, .typmod = -1, .phys = P_STR},
    {.oid = OID_INT8, .typmod = -1, .phys = P_I64},  {.oid = OID_INT4, .typmod = -1, .phys = P_I32},
    {.oid = OID_BYTEA, .typmod = -1, .phys = P_STR},
};

/* ---- progress ---- */

void build_report(Build *b, BuildStep step)
{
    b->progress.step = step;
    if (step != BUILD_SCANNING) {
        b->progress.pages_done = b->progress.pages_total; /* empty pages were not counted */
    }
    if (b->observer != NULL) {
        b->observer->report(b->observer->arg, &b->progress);
    }
}

static void count_scanned(Build *b, const Chunk *in)
{
    for (uint32_t i = 0; i < chunk_rows(in); i++) {
        PageId page = tid_page(*(const Tid *)vec_at(&in->columns[b->n_attributes], sel_row(in->sel, i)));
        b->progress.pages_done += !page_eq(page, b->counted);
        b->counted = page;
    }
    b->progress.entries_total += b->rows.count;
    build_report(b, BUILD_SCANNING);
}

static void begin_counting(Build *b)
{
    b->progress = (BuildProgress){.pages_total = object_page_count(txn_table_object(b->rel->table))};
    b->counted = PAGE_NONE;
    build_report(b, BUILD_SCANNING);
}

/* ---- opening ---- */

/* A scan of the columns that keys are made from, and the TID. */
static STATUS plan_scan(Build *b, Arena *a)
{
    uint32_t n = 0;
    bool *reads = ARENA_ARRAY(a, bool, b->writer.n_physical + 1u);
    if (reads == NULL) {
        return ctx_nomem(b->env->cx, b->writer.n_physical);
    }
    index_holds_columns(b->rel, b->index, reads);
    for (uint32_t i = 0; i < b->writer.n_physical; i++) {
        n += reads[i];
    }
    uint32_t *attributes = ARENA_ARRAY(a, uint32_t, n + 1);
    int16_t *numbers = ARENA_ARRAY(a, int16_t, n + 1);
    ValueType *types = ARENA_ARRAY(a, ValueType, n + 1);
    ColumnId *ids = ARENA_ARRAY(a, ColumnId, n + 1);
    if (attributes == NULL || numbers == NULL || types == NULL || ids == NULL) {
        return ctx_nomem(b->env->cx, n * sizeof *types);
    }
    for (uint32_t i = 0, k = 0; i < b->rel->n_columns; i++) {
        const CatColumn *c = &b->rel->columns[i];
        if (!c->dropped && reads[c->physical]) {
            numbers[k] = c->attnum;
            attributes[k] = i;
            types[k] = c->value_type;
            ids[k] = k;
            k++;
        }
    }
    numbers[n] = ATTRIBUTE_ROW;
    types[n] = (ValueType){.oid = OID_TID, .typmod = -1, .phys = P_I64};
    ids[n] = n;
    b->attributes = attributes;
    b->n_attributes = n;
    b->scan = (Physical){.kind = PHYSICAL_SEQ_SCAN, .ids = ids, .types = types, .n_columns = n + 1};
    b->scan.u.scan = (PhysicalScan){.relation = b->rel, .alias = b->rel->name, .attributes = numbers};
    b->plan.root = &b->scan;
    b->plan.n_nodes = 1;
    b->plan.references = 1; /* never the last one to go: the plan is not on an arena */
    return ST_OK;
}

static void end_scan(Build *b)
{
    if (b->exec != NULL) {
        build_parts_end(b);
        sorter_end(&b->sorter);
        postings_end(b->postings);
        chunk_done(&b->rows);
        exec_free(b->exec);
    }
    b->exec = NULL;
    b->postings = NULL;
    b->rows = (Chunk){0};
}

Status build_open_rows(Build *b)
{
    uint32_t capacity = b->exec->root->capacity;
    return chunk_init(&b->rows, row_types, BUILD_COLUMNS, capacity, &b->exec->arena)
               ? ST_OK
               : ctx_nomem(b->env->cx, capacity * sizeof(StrView));
}

/* From the table's first row on, also again. */
static STATUS begin_scan(Build *b)
{
    end_scan(b);
    strbuf_reset(&b->last);
    b->last_tid = TID_NONE;
    TRY(exec_start(b->env, &b->plan, &b->exec));
    return build_open_rows(b);
}

static void done(Build *b)
{
    end_scan(b);
    write_done(&b->writer);
    arena_done(&b->keys);
    strbuf_done(&b->last);
}

/* ---- collecting ---- */

/* The row's key is in the writer. */
static STATUS make_payload(Build *b, const HeapValue *row, uint32_t at)
{
    StrView *payloads = b->rows.columns[COLUMN_PAYLOAD].data;
    BTreeEntry e;
    TRY(index_make_entry(b->env->cx, b->index, row, TID_NONE, &b->writer.key, &e));
    return heap_str(&b->keys, (const char *)e.payload.p, e.payload.len, &payloads[at])
               ? ST_OK
               : ctx_nomem(b->env->cx, e.payload.len);
}

/* Also of an inverted index that has one entry at most for a row. */
static STATUS make_key(Build *b, const HeapValue *row, BTreeBytes *out_key, CatKeyKind *out_kind)
{
    Writer *w = &b->writer;
    if (b->index->sections == NULL) {
        TRY(write_key(w, b->number, row, out_key, out_kind));
        *out_key = (BTreeBytes){(const uint8_t *)w->key.p, (uint32_t)w->key.len};
        return ST_OK;
    }
    const IndexKeys *keys = &w->entries.keys;
    TRY(catalog_index_collect(&w->cx, &w->keys, b->number, row, &w->entries));
    ASSERT(keys->spans.n <= 1);
    *out_kind = keys->spans.n > 0 ? CAT_KEY_SHARED : CAT_KEY_ABSENT;
    if (keys->spans.n > 0) {
        *out_key = (BTreeBytes){(const uint8_t *)keys->bytes.p + keys->spans.v[0].at, keys->spans.v[0].len};
    }
    return ST_OK;
}

/* *out_n: as many rows are in the index. */
static STATUS make_keys(Build *b, const Chunk *in, HeapValue *rows, uint32_t n, uint32_t *out_n)
{
    Writer *w = &b->writer;
    StrView *keys = b->rows.columns[COLUMN_KEY].data;
    Tid *tids = b->rows.columns[COLUMN_TID].data;
    uint8_t *alone = b->rows.columns[COLUMN_ALONE].data;
    uint32_t at = 0;
    for (uint32_t i = 0; i < n; i++) {
        BTreeBytes key = {0};
        CatKeyKind kind;
        Status st = make_key(b, write_row(w, rows, i), &key, &kind);
        if (st != ST_OK) {
            return st;
        }
        if (kind == CAT_KEY_ABSENT) {
            continue;
        }
        if (!heap_str(&b->keys, (const char *)key.p, key.len, &keys[at])) {
            return ctx_nomem(b->env->cx, key.len);
        }
        TRY(b->index->has_payloads ? make_payload(b, write_row(w, rows, i), at) : ST_OK);
        tids[at] = *(const Tid *)vec_at(&in->columns[b->n_attributes], sel_row(in->sel, i));
        alone[at++] = kind == CAT_KEY_ALONE;
    }
    *out_n = at;
    return ST_OK;
}

static STATUS rows_of(Build *b, const Chunk *in, HeapValue **out_rows)
{
    arena_reset(&b->keys);
    TRY(write_rows(&b->writer, &b->keys, chunk_rows(in), out_rows));
    for (uint32_t k = 0; k < b->n_attributes; k++) {
        write_put(&b->writer, b->attributes[k], &in->columns[k], in->sel, chunk_rows(in), *out_rows);
    }
    return ST_OK;
}

static STATUS keys_of(Build *b, const Chunk *in)
{
    HeapValue *rows = NULL;
    TRY(rows_of(b, in, &rows));
    return make_keys(b, in, rows, chunk_rows(in), &b->rows.count);
}

/* The next rows that are in the index, to b->rows; none at the end. */
static STATUS read_keys(Build *b)
{
    Status st = ST_OK;
    ExecAnswer answer = EXEC_OUTPUT;
    b->rows.count = 0;
    while (st == ST_OK && answer != EXEC_DONE && b->rows.count == 0) {
        Chunk *in;
        st = exec_next(b->exec, &in, &answer);
        if (st == ST_OK && answer == EXEC_OUTPUT) {
            st = keys_of(b, in);
            if (b->progress.step == BUILD_SCANNING) {
                count_scanned(b, in);
            }
        }
    }
    return st;
}

/* Does the table have the keys in the tree's order? */
static STATUS look_at_order(Build *b, bool *out_in_order)
{
    Status st = read_keys(b);
    while (st == ST_OK && b->rows.count > 0) {
        const StrView *keys = b->rows.columns[COLUMN_KEY].data;
        const Tid *tids = b->rows.columns[COLUMN_TID].data;
        Str last = strbuf_str(&b->last);
        Tid last_tid = b->last_tid;
        for (uint32_t i = 0; i < b->rows.count; i++) {
            Str key = strview_str(&keys[i]);
            int c = str_cmp(last, key);
            if (c > 0 || (c == 0 && last_tid.v >= tids[i].v)) {
                return ST_OK;
            }
            last = key;
            last_tid = tids[i];
        }
        strbuf_reset(&b->last);
        strbuf_append(&b->last, last.p, last.len);
        b->last_tid = last_tid;
        st = b->last.failed ? ctx_nomem(b->env->cx, last.len) : read_keys(b);
    }
    COUNT_PATH(index_built_without_sort);
    *out_in_order = st == ST_OK;
    return st;
}

/* The sorter would escape the zero bytes of a string, and integers have many: as numbers, more keys differ in its 96 bits. */
static void split_keys(Chunk *rows)
{
    const StrView *keys = rows->columns[COLUMN_KEY].data;
    uint64_t *heads = rows->columns[COLUMN_HEAD].data;
    uint32_t *nexts = rows->columns[COLUMN_NEXT].data;
    StrView *tails = rows->columns[COLUMN_TAIL].data;
    for (uint32_t i = 0; i < rows->count; i++) {
        const Str key = strview_str(&keys[i]);
        const size_t in_head = key.len < HEAD_BYTES ? key.len : HEAD_BYTES;
        char head[HEAD_BYTES + 1] = {0};
        memcpy(head, key.p, in_head);
        head[HEAD_BYTES] = (char)(in_head + (key.len > in_head));
        heads[i] = load_be64(head) ^ UINT64_C(1) << 63;
        nexts[i] = load_be32(head + sizeof *heads) ^ UINT32_C(1) << 31;
        tails[i] = strview_make(key.p + in_head, (uint32_t)(key.len - in_head));
    }
}

Status build_open_sorter(Build *b, size_t memory_bytes)
{
    const uint32_t n = b->index->has_payloads ? ENTRY_COLUMNS : COLUMN_PAYLOAD;
    return sorter_open(&b->sorter, b->exec->root, row_types, n, sort_keys, ARRAY_LEN(sort_keys), memory_bytes);
}

Status build_sort_chunk(Build *b, const Chunk *in)
{
    const Vector *v = b->rows.columns;
    const Vector *const entry[ENTRY_COLUMNS] = {&v[COLUMN_KEY], &v[COLUMN_TID], &v[COLUMN_ALONE], &v[COLUMN_PAYLOAD]};
    const Vector *const keys[ARRAY_LEN(sort_keys)] = {&v[COLUMN_HEAD], &v[COLUMN_NEXT], &v[COLUMN_TAIL], &v[COLUMN_TID]};
    TRY(keys_of(b, in));
    count_scanned(b, in);
    split_keys(&b->rows);
    return b->rows.count > 0 ? sorter_add(&b->sorter, entry, keys, NULL, b->rows.count) : ST_OK;
}

static STATUS sort_table(Build *b)
{
    begin_counting(b);
    TRY(build_parts_sort(b));
    if (b->parts != NULL) {
        return ST_OK;
    }
    begin_counting(b);
    TRY(build_open_sorter(b, b->env->work_mem_bytes));
    for (ExecAnswer answer = EXEC_OUTPUT; answer != EXEC_DONE;) {
        Chunk *in = NULL;
        TRY(exec_next(b->exec, &in, &answer));
        TRY(answer == EXEC_OUTPUT ? build_sort_chunk(b, in) : ST_OK);
    }
    build_report(b, BUILD_SORTING);
    return sorter_finish(&b->sorter);
}

/* Calls `fn` for each row of the table, with the columns that the index reads. */
static STATUS each_row(Build *b, Status (*fn)(Build *b, const HeapValue *row, Tid tid))
{
    for (ExecAnswer answer = EXEC_OUTPUT; answer != EXEC_DONE;) {
        Chunk *in = NULL;
        HeapValue *rows = NULL;
        TRY(exec_next(b->exec, &in, &answer));
        if (answer != EXEC_OUTPUT) {
            continue;
        }
        TRY(rows_of(b, in, &rows));
        for (uint32_t i = 0; i < chunk_rows(in); i++) {
            const Tid tid = *(const Tid *)vec_at(&in->columns[b->n_attributes], sel_row(in->sel, i));
            TRY(fn(b, write_row(&b->writer, rows, i), tid));
        }
        if (b->progress.step == BUILD_SCANNING) {
            count_scanned(b, in);
        }
    }
    return ST_OK;
}

static Status add_postings(Build *b, const HeapValue *row, Tid tid)
{
    Writer *w = &b->writer;
    TRY(catalog_index_collect(&w->cx, &w->keys, b->number, row, &w->entries));
    return postings_add(b->postings, &w->entries.keys, tid, &b->progress.entries_total);
}

Status build_inverted(Build *b)
{
    if (b->index->n_keys == 1 && b->index->sections->classes[0]->boxes != NULL) { /* such keys rarely repeat */
        TRY(sort_table(b));
        return b->load(b);
    }
    TRY(postings_open(b->exec->root, &b->postings));
    TRY(each_row(b, add_postings));
    build_report(b, BUILD_SORTING);
    memset(b->rows.columns[COLUMN_ALONE].data, 0, b->rows.capacity);
    TRY(postings_finish(b->postings));
    return b->load(b);
}

static Status check_row(Build *b, const HeapValue *row, Tid tid)
{
    return write_exclusion(&b->writer, b->number, row, tid, EXCLUSION_BUILD, NULL, NULL);
}

static STATUS check_exclusion(Build *b)
{
    TRY(begin_scan(b));
    return each_row(b, check_row);
}

Status build_btree(Build *b)
{
    bool in_order = false;
    TRY(look_at_order(b, &in_order));
    TRY(begin_scan(b));
    if (!in_order) {
        TRY(sort_table(b));
    }
    return b->load(b);
}

static STATUS run(Build *b)
{
    const ExecEnv *env = b->env;
    TRY(write_open(&b->writer, env, env->cx->budget, env->cx->arena, b->rel));
    TRY(plan_scan(b, env->cx->arena));
    begin_counting(b);
    TRY(begin_scan(b));
    TRY(b->index->ops->build(b));
    return b->index->exclusion != NULL ? check_exclusion(b) : ST_OK;
}

/* ---- into the tree ---- */

static STATUS duplicate(Build *b, Tid tid)
{
    HeapValue *row;
    bool found = false;
    Status st = write_rows(&b->writer, &b->keys, 1, &row);
    if (st == ST_OK) {
        st = write_fetch(&b->writer, tid, NULL, &b->keys, row, &found);
    }
    if (st == ST_OK && found) {
        st = write_fill(&b->writer, true, &b->keys, row);
    }
    return st == ST_OK ? write_build_error(&b->writer, b->number, found ? row : NULL) : st;
}

/* ST_END after the last one. */
static STATUS next_page(Build *b)
{
    Chunk *page = NULL;
    b->progress.entries_done += b->at;
    build_report(b, BUILD_LOADING);
    TRY(ctx_poll(b->env->cx));
    if (b->sorter.op != NULL) {
        TRY(sorter_read(&b->sorter, &page));
    } else {
        TRY(b->parts != NULL ? build_parts_read(b) : b->postings == NULL ? read_keys(b)
                                : postings_read(b->postings, b->rows.capacity, b->rows.columns[COLUMN_KEY].data,
                                                b->rows.columns[COLUMN_TID].data, &b->rows.count));
        page = b->rows.count > 0 ? &b->rows : NULL;
    }
    b->page = page;
    b->at = 0;
    return page != NULL ? ST_OK : ST_END;
}

static bool next_is_alone(const Build *b)
{
    return *(const uint8_t *)vec_at(&b->page->columns[COLUMN_ALONE], sel_row(b->page->sel, b->at)) != 0;
}

/* btree_build calls next_entry, and a failed assertion must not jump over its frames (base/guard.h, G4). */
static STATUS next_page_guarded(Build *b)
{
    return GUARDED(b->env->cx, next_page(b));
}

static STATUS duplicate_guarded(Build *b, Tid tid)
{
    return GUARDED(b->env->cx, duplicate(b, tid));
}

static Status next_entry(void *arg, Ctx *cx, BTreeEntry *out)
{
    Build *b = arg;
    if (b->page == NULL || b->at == chunk_rows(b->page)) {
        TRY(next_page_guarded(b));
    }
    bool alone = next_is_alone(b);
    uint32_t row = sel_row(b->page->sel, b->at++);
    const StrView *key = vec_at(&b->page->columns[COLUMN_KEY], row);
    Tid tid = *(const Tid *)vec_at(&b->page->columns[COLUMN_TID], row);
    if (alone) {
        if (b->last_tid.v != 0 && str_eq(strbuf_str(&b->last), strview_str(key))) {
            return duplicate_guarded(b, tid);
        }
        strbuf_reset(&b->last);
        strbuf_append(&b->last, strview_ptr(key), key->len);
        b->last_tid = tid;
    }
    *out = (BTreeEntry){.key = {(const uint8_t *)strview_ptr(key), key->len}, .tid = tid};
    if (b->index->has_payloads) {
        const StrView *payload = vec_at(&b->page->columns[COLUMN_PAYLOAD], row);
        out->payload = (BTreeBytes){(const uint8_t *)strview_ptr(payload), payload->len};
    }
    return b->last.failed ? ctx_nomem(cx, key->len) : ST_OK;
}

static Status load_empty_tree(Build *b)
{
    BTreeBuilt built;
    return btree_build(b->env->cx, b->index->tree, next_entry, b, &built);
}

/* Merges the next entries of the chunk, as far as all of them must be unique or none. */
static STATUS merge_run(Build *b, BTreeEntry entries[VECTOR_SIZE])
{
    const ExecEnv *env = b->env;
    bool alone = next_is_alone(b);
    uint32_t n = 0;
    Tid tid = TID_NONE;
    while (n < VECTOR_SIZE && b->at < chunk_rows(b->page) && next_is_alone(b) == alone) {
        TRY(next_entry(b, env->cx, &entries[n++]));
    }
    SYNC_POINT("index.before_merge");
    Status st = txn_index_merge(env->cx, env->txn, b->index->tree, b->rel->table, entries, n, alone, &tid);
    return st == ST_UNIQUE_VIOLATION ? duplicate(b, tid) : st;
}

static Status load_shared_tree(Build *b)
{
    BTreeEntry *entries = ARENA_ARRAY(b->env->cx->arena, BTreeEntry, VECTOR_SIZE);
    Status st = entries != NULL ? next_page(b) : ctx_nomem(b->env->cx, VECTOR_SIZE * sizeof *entries);
    while (st == ST_OK) {
        st = b->at < chunk_rows(b->page) ? merge_run(b, entries) : next_page(b);
    }
    return st == ST_END ? ST_OK : st;
}

static STATUS fill(const ExecEnv *env, const CatRelation *table, uint32_t index, const BuildObserver *observer,
                   Status (*load)(Build *b), Ts *out_snapshot)
{
    Build *b = ARENA_NEW(env->cx->arena, Build);
    if (b == NULL) {
        return ctx_nomem(env->cx, sizeof *b);
    }
    *b = (Build){.env = env, .rel = table, .index = &table->indexes[index], .number = index, .observer = observer};
    b->load = load;
    arena_init(&b->keys, env->cx->budget, 64 * 1024);
    strbuf_init(&b->last, env->cx->budget);
    TxnFresh fresh = txn_fresh_begin(env->txn);
    SYNC_POINT("index.snapshot_taken");
    const Status st = GUARDED(env->cx, run(b));
    if (st == ST_OK) {
        *out_snapshot = txn_snapshot_ts(env->txn);
    }
    txn_fresh_end(env->txn, fresh);
    done(b);
    return st;
}

STATUS exec_build_index(const ExecEnv *env, const CatRelation *table, uint32_t index, const BuildObserver *observer)
{
    Ts snapshot;
    return fill(env, table, index, observer, load_empty_tree, &snapshot);
}

STATUS exec_merge_index(const ExecEnv *env, const CatRelation *table, uint32_t index, const BuildObserver *observer,
                        Ts *out_snapshot)
{
    ASSERT(table->indexes[index].ready && !table->indexes[index].valid);
    return fill(env, table, index, observer, load_shared_tree, out_snapshot);
}
