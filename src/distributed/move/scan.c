/*
 * distributed/move/scan.c: finding the rows of some shards in a table, to read or to delete them.
 *
 * A shard is a range of hash values, so no index finds its rows. A scan reads the key of every row, and the rest of those that it wants.
 */
#include "distributed/move/move_int.h"

enum {
    BATCH_PAGES = 4096, /* that one call reads at most */
    SWEEP_ROWS = 16384, /* a sweep commits after the page that passes this */
};

Status move_open_table(Session *s, Oid table, LockMode mode, CatRelation **out_rel)
{
    CatRelation *rel = NULL;
    const Status st = catalog_open_oid(&s->cx, &s->view, table, mode, &rel);
    if (st == ST_UNDEFINED_TABLE) {
        (void)err_set(&s->error, st, "relation with OID %u does not exist in group %u", table, session_group(s));
    }
    TRY(st);
    if (table < OID_FIRST_NORMAL || !cat_is_table(rel) || rel->table == NULL) {
        catalog_release(rel);
        return move_malformed(&s->cx);
    }
    *out_rel = rel;
    return ST_OK;
}

static uint32_t shard_of_value(const CatColumn *column, uint32_t n_shards, const HeapValue *value)
{
    ASSERT(value->state != HEAP_OVERFLOW);
    return shard_of_key(&column->value_type, value->state == HEAP_PRESENT ? value->bytes : NULL, n_shards);
}

uint32_t shard_of_row(const CatRelation *rel, int16_t key, uint32_t n_shards, const HeapValue *row)
{
    const CatColumn *column = &rel->columns[key - 1];
    return shard_of_value(column, n_shards, &row[column->physical]);
}

/* ---- scans ---- */

Status shard_scan_open(Ctx *cx, Txn *txn, const CatRelation *rel, int16_t key, const ShardSet *shards,
                       ShardScan *out_scan)
{
    const uint16_t n = heap_newest(&rel->shape)->n_columns;
    if (key < 0 || key > rel->n_columns || (key > 0 && (rel->columns[key - 1].dropped || shards->n_shards == 0))) {
        return move_malformed(cx);
    }
    const ShardScan scan = {.cx = cx,
                            .txn = txn,
                            .rel = rel,
                            .key = key,
                            .shards = shards,
                            .n_physical = n,
                            .columns = ARENA_ARRAY(cx->arena, uint16_t, n + 1u),
                            .row = ARENA_ARRAY(cx->arena, HeapValue, n + 1u),
                            .tids = ARENA_ARRAY(cx->arena, Tid, HEAP_SLOTS_MAX)};
    if (scan.columns == NULL || scan.row == NULL || scan.tids == NULL) {
        (void)ctx_nomem(cx, HEAP_SLOTS_MAX * sizeof(Tid));
        return ST_OUT_OF_MEMORY;
    }
    for (uint16_t i = 0; i < n; i++) {
        scan.columns[i] = i;
    }
    *out_scan = scan;
    return ST_OK;
}

static Status fill(const ShardScan *scan, HeapValue *io_value)
{
    return io_value->state == HEAP_OVERFLOW
               ? txn_fetch_overflow(scan->cx, scan->txn, scan->rel->table, io_value, scan->cx->arena)
               : ST_OK;
}

static Status is_wanted(const ShardScan *scan, Tid tid, bool *out_is)
{
    const CatRelation *rel = scan->rel;
    const CatColumn *column = &rel->columns[scan->key - 1];
    const ArenaMark mark = arena_mark(scan->cx->arena);
    HeapValue value;
    bool found = false;
    TRY(txn_fetch(scan->cx, scan->txn, rel->table, &rel->shape, tid, &column->physical, 1, &value, &found));
    ASSERT(found);
    TRY(fill(scan, &value));
    *out_is = shard_set_has(scan->shards, shard_of_value(column, scan->shards->n_shards, &value));
    arena_rewind(scan->cx->arena, mark);
    return ST_OK;
}

Status shard_scan_page(ShardScan *scan, uint32_t page, bool *out_exists)
{
    const CatRelation *rel = scan->rel;
    HeapBatch visible = {.strings = NULL};
    uint64_t recheck[HEAP_WORDS_MAX] = {0};
    TRY(ctx_poll(scan->cx));
    TRY(txn_scan_page(scan->cx, scan->txn, rel->table, &rel->shape, page, NULL, 0, NULL, 0, &visible, scan->tids,
                      recheck, out_exists));
    scan->n_tids = 0;
    for (uint32_t i = 0; i < visible.n_rows; i++) {
        bool wanted = true;
        TRY(scan->key != 0 ? is_wanted(scan, scan->tids[i], &wanted) : ST_OK);
        if (wanted) {
            scan->tids[scan->n_tids++] = scan->tids[i];
        }
    }
    return ST_OK;
}

Status shard_scan_fetch(ShardScan *scan, Tid tid, bool *out_found)
{
    const CatRelation *rel = scan->rel;
    TRY(txn_fetch(scan->cx, scan->txn, rel->table, &rel->shape, tid, scan->columns, scan->n_physical, scan->row,
                  out_found));
    for (const CatColumn *c = rel->columns; *out_found && c < rel->columns + rel->n_columns; c++) {
        TRY(c->dropped ? ST_OK : fill(scan, &scan->row[c->physical]));
    }
    return ST_OK;
}

Status shard_scan_delete(ShardScan *scan, Tid tid)
{
    const ArenaMark mark = arena_mark(scan->cx->arena);
    TxnRowResult result = TXN_ROW_GONE;
    Tid elsewhere;
    TRY(txn_delete(scan->cx, scan->txn, scan->rel->table, tid, (TxnSeen){TS_NONE}, &result, &elsewhere));
    arena_rewind(scan->cx->arena, mark);
    return result == TXN_ROW_OK ? ST_OK
                                : err_set(scan->cx->err, ST_SERIALIZATION_FAILURE,
                                          "a row of table \"%s\" was changed on its way out", scan->rel->name);
}

static Status put_row(ShardScan *scan, Tid tid, StrBuf *out)
{
    const ArenaMark mark = arena_mark(scan->cx->arena);
    bool found = false;
    TRY(shard_scan_fetch(scan, tid, &found));
    ASSERT(found);
    batch_entry_put(out, scan->rel, false, scan->row);
    arena_rewind(scan->cx->arena, mark);
    return out->failed ? ctx_nomem(scan->cx, out->len) : ST_OK;
}

Status shard_scan_batch(ShardScan *scan, ScanPlace *io_place, StrBuf *out, uint64_t *out_rows, bool *out_more)
{
    ScanPlace place = *io_place;
    uint64_t rows = 0;
    bool exists = true;
    for (uint32_t n_pages = 0; exists && n_pages < BATCH_PAGES && out->len < BATCH_BYTES; n_pages++) {
        TRY(shard_scan_page(scan, place.page, &exists));
        for (; place.row < scan->n_tids && out->len < BATCH_BYTES; place.row++, rows++) {
            TRY(put_row(scan, scan->tids[place.row], out));
        }
        place = place.row >= scan->n_tids ? (ScanPlace){place.page + 1, 0} : place;
    }
    *io_place = place;
    *out_rows = rows;
    *out_more = exists;
    return ST_OK;
}

/* Deletes the rows of whole pages from *io_page on, until it has passed one of the limits. */
static Status delete_pages(Session *s, ShardScan *scan, uint64_t pages_max, uint64_t rows_max, uint32_t *io_page,
                           uint64_t *out_rows, bool *out_more)
{
    uint64_t rows = 0;
    *out_more = true;
    for (uint64_t n_pages = 0; *out_more && n_pages < pages_max && rows < rows_max; n_pages++, ++*io_page) {
        TRY(shard_scan_page(scan, *io_page, out_more));
        for (uint32_t i = 0; i < scan->n_tids; i++, rows++) {
            TRY(shard_scan_delete(scan, scan->tids[i]));
        }
    }
    if (rows > 0) {
        relation_count_change(table_changes_of(s, scan->rel->oid), RELATION_DELETED, rows);
    }
    *out_rows = rows;
    return ST_OK;
}

/* ---- in the session's transaction ---- */

static RowSet take_rows(MoveMessage *m)
{
    RowSet rows = {.table = move_take32(m)};
    const uint64_t key = move_take(m);
    m->failed |= key > INT16_MAX;
    rows.key = (int16_t)key;
    move_take_shards(m, &rows.shards);
    return rows;
}

Status move_op_read(Session *s, MoveMessage *request, StrBuf *answer)
{
    const RowSet rows = take_rows(request);
    ScanPlace place = {.page = move_take32(request)};
    CatRelation *rel = NULL;
    ShardScan scan;
    uint64_t n = 0;
    bool more = false;
    place.row = move_take32(request);
    TRY(move_took_all(&s->cx, request));
    TRY(move_open_table(s, rows.table, LOCK_ACCESS_SHARE, &rel));
    const TxnFresh fresh = txn_fresh_begin(s->txn);
    Status st = shard_scan_open(&s->cx, s->txn, rel, rows.key, &rows.shards, &scan);
    st = st == ST_OK ? shard_scan_batch(&scan, &place, answer, &n, &more) : st;
    txn_fresh_end(s->txn, fresh);
    catalog_release(rel);
    move_put(answer, n);
    move_put(answer, place.page);
    move_put(answer, place.row);
    move_put(answer, more);
    return st;
}

Status move_op_delete(Session *s, MoveMessage *request, StrBuf *answer)
{
    const RowSet rows = take_rows(request);
    CatRelation *rel = NULL;
    ShardScan scan;
    uint32_t page = 0;
    uint64_t n = 0;
    bool more = false;
    TRY(move_took_all(&s->cx, request));
    TRY(move_open_table(s, rows.table, LOCK_ROW_EXCLUSIVE, &rel));
    const TxnFresh fresh = txn_fresh_begin(s->txn);
    Status st = shard_scan_open(&s->cx, s->txn, rel, rows.key, &rows.shards, &scan);
    st = st == ST_OK ? delete_pages(s, &scan, UINT64_MAX, UINT64_MAX, &page, &n, &more) : st;
    txn_fresh_end(s->txn, fresh);
    catalog_release(rel);
    move_put(answer, n);
    return st;
}

/* ---- strays ---- */

/* The group's own map says which rows are strays. So no caller, however outdated, makes it delete a row that it owns. */
static Status sweep(Session *s, const CatRelation *rel, uint32_t *io_page, bool *out_more)
{
    Txn *txn = NULL;
    ShardScan scan;
    uint64_t n = 0;
    TRY(strays_check(s, rel));
    const ShardSet foreign = shards_of_group(&rel->placement->colocation, session_group(s), false);
    TRY(strays_begin(s, &txn));
    TRY(shard_scan_open(&s->cx, txn, rel, rel->placement->key, &foreign, &scan));
    return delete_pages(s, &scan, BATCH_PAGES, SWEEP_ROWS, io_page, &n, out_more);
}

Status move_op_sweep(Session *s, MoveMessage *request, StrBuf *answer)
{
    const LockMark locks = lock_mark(txn_lock_owner(s->txn));
    const Oid table = move_take32(request);
    const uint64_t storage = move_take(request);
    uint32_t page = move_take32(request);
    CatRelation *rel = NULL;
    bool more = false;
    TRY(move_took_all(&s->cx, request));
    TRY(move_open_table(s, table, LOCK_ROW_EXCLUSIVE, &rel));
    page = storage == rel->object.id.v ? page : 0; /* a rewrite has put the rows on other pages */
    const Status st = strays_end(s, locks, sweep(s, rel, &page, &more));
    move_put(answer, rel->object.id.v);
    move_put(answer, page);
    move_put(answer, more);
    catalog_release(rel);
    return st;
}
