/*
 * exec/scan/index_ties.c: see index_ties.h.
 */
#include "exec/scan/index_ties.h"

#include "access/btree/btree_place.h"
#include "base/try.h"
#include "catalog/method/long_key.h"
#include "exec/scan/scan.h"
#include "exec/sort/sorter.h"

enum { STRINGS_CHUNK_BYTES = 16 * 1024 };

struct IndexTies {
    Op *op;
    const IndexRanges *ranges;
    bool *reads;    /* by physical column: the key is made from it */
    HeapValue *row; /* likewise */
    SorterKey order;
    Sorter sorter; /* of TIDs, by what follows the head */
    Chunk *sorted; /* NULL: no TID is left */
    uint32_t at;   /* the next row of `sorted` */
    /* While collecting: */
    CatKeys keys;
    Arena strings; /* of one row */
    StrBuf key;
    uint8_t head[KEY_HEAD_BYTES], entry[BTREE_ENTRY_MAX];
};

Status index_ties_open(Op *op, const IndexRanges *ranges, IndexTies **out)
{
    static const ValueType tid_type = {.oid = OID_INT8, .typmod = -1, .phys = P_I64};
    Exec *e = op->exec;
    const CatRelation *rel = ranges->scan->relation;
    IndexTies *t = ARENA_NEW(op_arena(op), IndexTies);
    bool *reads = ARENA_ARRAY(op_arena(op), bool, heap_newest(&rel->shape)->n_columns + 1u);
    HeapValue *row = ARENA_ARRAY(op_arena(op), HeapValue, heap_newest(&rel->shape)->n_columns + 1u);
    if (t == NULL || reads == NULL || row == NULL) {
        return ctx_nomem(e->cx, sizeof *t);
    }
    catalog_index_reads(rel, ranges->index, reads);
    t->op = op;
    t->ranges = ranges;
    t->reads = reads;
    t->row = row;
    t->order = (SorterKey){.type = value_type_of(OID_BYTEA), .descending = ranges->scan->backward, .never_null = true};
    *out = t;
    return sorter_open(&t->sorter, op, &tid_type, 1, &t->order, 1, e->env->work_mem_bytes);
}

/* Fetches the indexed columns into t->row and cx->arena. *out_found is false if the snapshot does not see the row. */
static Status fetch_row(IndexTies *t, Tid tid, bool *out_found)
{
    const Exec *e = t->op->exec;
    const CatRelation *rel = t->ranges->scan->relation;
    bool found = true;
    for (uint16_t i = 0; found && i < heap_newest(&rel->shape)->n_columns; i++) {
        if (t->reads[i]) {
            TRY(txn_fetch(e->cx, e->env->txn, rel->table, &rel->shape, tid, &i, 1, &t->row[i], &found));
            TRY(found && t->row[i].state == HEAP_OVERFLOW
                    ? txn_fetch_overflow(e->cx, e->env->txn, rel->table, &t->row[i], e->cx->arena)
                    : ST_OK);
        }
    }
    *out_found = found;
    return ST_OK;
}

/* Computes the untruncated index key of the row at `tid`. The key is empty if the snapshot does not see the row. */
static Status make_whole_key(IndexTies *t, Tid tid, Str *out_key)
{
    Ctx *cx = t->op->exec->cx;
    const CatIndex *x = t->ranges->index;
    HeapValue values[CAT_INDEX_COLUMNS_MAX];
    CatKeyKind kind = CAT_KEY_ABSENT;
    Arena *outer = cx->arena;
    bool found = false;
    arena_reset(&t->strings);
    strbuf_reset(&t->key);
    cx->arena = &t->strings;
    const Status st = fetch_row(t, tid, &found);
    cx->arena = outer;
    TRY(scan_pass_damage(t->op, st));
    TRY(found ? catalog_index_values(cx, &t->keys, t->ranges->scan->index, t->row, values, &kind) : ST_OK);
    for (unsigned i = 0; kind != CAT_KEY_ABSENT && i < x->n_keys; i++) {
        cat_key_append(&x->columns[i], &values[i], &t->key);
    }
    *out_key = strbuf_str(&t->key);
    return t->key.failed ? ctx_nomem(cx, t->key.len) : ST_OK;
}

static Status add_entry(IndexTies *t, uint32_t range, BTreeEntry e)
{
    Str key = {(const char *)e.key.p, e.key.len};
    TRY(key_may_be_cut(key.len) ? make_whole_key(t, e.tid, &key) : ST_OK);
    if (key.len < KEY_HEAD_BYTES || !ranges_contain(t->ranges, range, key)) {
        return ST_OK;
    }
    StrView tail VALUE_ALIGNED = strview_make(key.p + KEY_HEAD_BYTES, (uint32_t)(key.len - KEY_HEAD_BYTES));
    const Vector *tails = &(Vector){.phys = P_STR, .kind = VEC_FLAT, .capacity = 1, .data = &tail};
    const Vector *tids = &(Vector){.phys = P_I64, .kind = VEC_FLAT, .capacity = 1, .data = &e.tid};
    return sorter_add(&t->sorter, &tids, &tails, NULL, 1);
}

static Status add_entries(IndexTies *t, uint32_t range, BTreeCursor *cursor)
{
    Ctx *cx = t->op->exec->cx;
    Tid tid;
    BTreeItem item;
    BTreeBatch b = {.tids = &tid, .items = &item, .bytes = t->entry, .max = 1, .bytes_max = sizeof t->entry};
    TRY(catalog_keys_open(cx, t->ranges->scan->relation, &t->keys));
    TRY(btree_cursor_next(cx, cursor, &b));
    while (b.n > 0) {
        const BTreeEntry e = btree_batch_entry(&b, 0);
        if (e.key.len < KEY_HEAD_BYTES || memcmp(e.key.p, t->head, KEY_HEAD_BYTES) != 0) { /* it is put back */
            btree_cursor_move(cursor, (BTreePlace){e.key, e.tid.v + btree_cursor_is_backward(cursor)});
            break;
        }
        TRY(add_entry(t, range, e));
        TRY(btree_cursor_next(cx, cursor, &b));
    }
    return ST_OK;
}

Status index_ties_collect(IndexTies *t, uint32_t range, BTreeCursor *cursor, BTreeBytes first)
{
    ASSERT(first.len >= KEY_HEAD_BYTES && t->sorted == NULL);
    memcpy(t->head, first.p, KEY_HEAD_BYTES);
    index_ties_clear(t);
    arena_init(&t->strings, &t->op->exec->budget, STRINGS_CHUNK_BYTES);
    strbuf_init(&t->key, &t->op->exec->budget);
    const Status st = add_entries(t, range, cursor);
    strbuf_done(&t->key);
    arena_done(&t->strings);
    catalog_keys_close(&t->keys);
    TRY(st);
    TRY(sorter_finish(&t->sorter));
    return sorter_read(&t->sorter, &t->sorted);
}

Status index_ties_next(IndexTies *t, BTreeBatch *io_batch)
{
    while (t->sorted != NULL && io_batch->n < io_batch->max) {
        io_batch->tids[io_batch->n++] = *(const Tid *)vec_at(&t->sorted->columns[0], sel_row(t->sorted->sel, t->at));
        if (++t->at == chunk_rows(t->sorted)) {
            t->at = 0;
            TRY(sorter_read(&t->sorter, &t->sorted));
        }
    }
    return ST_OK;
}

void index_ties_clear(IndexTies *t)
{
    if (t != NULL) {
        sorter_clear(&t->sorter);
        t->sorted = NULL;
        t->at = 0;
    }
}

void index_ties_end(IndexTies *t)
{
    if (t != NULL) {
        sorter_end(&t->sorter);
    }
}
