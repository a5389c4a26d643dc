/*
 * catalog/verify.c: proves that a whole engine agrees with itself: the verifier behind `rustdb check`.
 *
 * Key idea: an index and its table agree when they hold the same set of (key, TID). Equal sets have equal counts and equal sums of
 * hashes, so one pass over each with a few words of memory decides, whatever their size. Only where the sums differ is
 * it looked for which rows and entries are to blame. An invalid index may lack rows, so each of its entries is checked against its row.
 *
 * The rows that prepared transactions have inserted are compared too. What they have created, and their rows in a table that they have
 * altered, is left out of the comparisons; its pages are checked like all others.
 */
#include <stdio.h>

#include "base/rng.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/method/covering.h"
#include "catalog/method/method.h"
#include "catalog/other_database.h"
#include "catalog/rights/shared_depend.h"
#include "catalog/salvage/salvage_int.h"
#include "catalog/shard/database_owner.h"
#include "catalog/shard/seed/seed.h"
#include "storage/object/unlogged.h"
#include "txn/prepared/prepared_rows.h"

enum { PURGE_ROUNDS = 1000, BLAMED_MAX = 10 /* rows or entries named for one index */ };

typedef struct Sum {
    uint64_t count, hash, payloads;
} Sum;

typedef struct IndexUnderCheck {
    const char *name;
    BTree *tree;
    const CatKeyColumn *columns;
    unsigned n_keys;
    bool invalid;
    bool keyless; /* its keys call a routine, which needs a session: entries are only checked for their rows */
    Sum rows, entries;
} IndexUnderCheck;

typedef struct TableUnderCheck {
    CatalogCheck *check;
    Txn *txn;
    const PreparedFootprint *in_doubt;
    const char *database;
    const char *name;
    TxnTable *heap;
    const HeapShape *shape;
    IndexUnderCheck *indexes;
    unsigned n_indexes;
    uint16_t *read; /* the indexed columns, ascending */
    unsigned n_read;
    HeapValue *fetched;     /* of those */
    HeapValue *row;         /* by physical number */
    const CatRelation *rel; /* NULL: a catalog */
    CatKeys keys;           /* of rel */
    CatEntries entries; /* of one row in one index */
    IndexUnderCheck *index; /* the one whose entries are being read */
    bool has_prepared_rows; /* that are compared */
    bool blame;
    unsigned blamed;
} TableUnderCheck;

PRINTF_LIKE(2, 3)
static void problem(CatalogCheck *check, const char *fmt, ...)
{
    char text[1024];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof text, fmt, ap);
    va_end(ap);
    check->problems++;
    check->report(check->arg, text);
}

static void pass_on(void *arg, const char *text)
{
    const TableUnderCheck *t = arg;
    problem(t->check, "database \"%s\", table \"%s\"%s%s%s: %s", t->database, t->name,
            t->index != NULL ? ", index \"" : "", t->index != NULL ? t->index->name : "", t->index != NULL ? "\"" : "",
            text);
}

/* ---- keys ---- */

static uint64_t hash_of(BTreeBytes key, Tid tid)
{
    uint64_t h = mix64(tid.v);
    uint32_t i = 0;
    for (; i + 8 <= key.len; i += 8) {
        h = mix64(h ^ load_u64(key.p + i));
    }
    uint64_t last = (uint64_t)key.len << 56;
    memcpy(&last, key.p + i, key.len - i);
    return mix64(h ^ last);
}

static void sum_add(Sum *s, const BTreeEntry *e)
{
    s->hash += hash_of(e->key, e->tid);
    s->payloads += e->payload.len > 0 ? hash_of(e->payload, e->tid) : 0;
    s->count++;
}

/* Reads the row's indexed columns into t->row; false: it is not there. */
static Status read_row(TableUnderCheck *t, Ctx *cx, Tid tid, bool *out_found)
{
    Status st = t->has_prepared_rows && footprint_has_row(t->in_doubt, tid)
                    ? footprint_fetch(cx, t->heap, t->shape, tid, t->read, t->n_read, t->fetched, out_found)
                    : txn_fetch(cx, t->txn, t->heap, t->shape, tid, t->read, t->n_read, t->fetched, out_found);
    for (unsigned i = 0; st == ST_OK && *out_found && i < t->n_read; i++) {
        if (t->fetched[i].state == HEAP_OVERFLOW) {
            st = txn_fetch_overflow(cx, t->txn, t->heap, &t->fetched[i], cx->arena);
        }
        t->row[t->read[i]] = t->fetched[i];
    }
    return st;
}

/* Sets t->entries.sorted to the keys that the row is to have. */
static Status make_row_keys(TableUnderCheck *t, Ctx *cx, IndexUnderCheck *x)
{
    StrBuf *key = &t->entries.keys.bytes;
    if (t->rel != NULL) {
        const Status st = catalog_index_whole_entries(cx, &t->keys, (unsigned)(x - t->indexes), t->row, &t->entries);
        if (st != ST_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION) {
            return st;
        }
        err_clear(cx->err);
        x->keyless = true;
        t->entries.sorted.n = 0;
        return ST_OK;
    }
    strbuf_reset(key);
    for (unsigned k = 0; k < x->n_keys; k++) {
        cat_key_append(&x->columns[k], &t->row[x->columns[k].physical], key);
    }
    const BTreeBytes bytes = {(const uint8_t *)key->p, (uint32_t)key->len};
    t->entries.sorted.n = 0;
    return !key->failed && VEC_PUSH(&t->entries.sorted, bytes) ? ST_OK : ctx_nomem(cx, key->len);
}

/* ---- rows ---- */

/* To find who is to blame: does the index have this entry? */
static Status look_for_entry(TableUnderCheck *t, Ctx *cx, IndexUnderCheck *x, BTreeBytes key, Tid tid)
{
    Tid found;
    BTreeBatch b = {.tids = &found, .max = 1};
    bool more = false;
    const Status st = btree_lookup_from(cx, x->tree, key, tid, &b, &more);
    if (st == ST_OK && (b.n == 0 || found.v != tid.v) && t->blamed++ < BLAMED_MAX) {
        problem(t->check, "database \"%s\", table \"%s\": row (%llu,%u) has no entry in index \"%s\"", t->database,
                t->name, (unsigned long long)page_number(tid_page(tid)), tid_slot(tid) + 1, x->name);
    }
    return st;
}

static Status take_row(TableUnderCheck *t, Ctx *cx, Tid tid)
{
    bool found = false;
    Status st = read_row(t, cx, tid, &found);
    if (st == ST_OK && !found) {
        pass_on(t, "a row that a scan finds cannot be fetched");
        return ST_OK;
    }
    for (unsigned i = 0; st == ST_OK && i < t->n_indexes; i++) {
        IndexUnderCheck *x = &t->indexes[i];
        if (x->invalid || x->keyless || (t->blame && x != t->index)) {
            continue;
        }
        st = make_row_keys(t, cx, x);
        for (size_t k = 0; st == ST_OK && k < t->entries.sorted.n; k++) {
            if (t->blame) {
                st = look_for_entry(t, cx, x, t->entries.sorted.v[k], tid);
            } else {
                sum_add(&x->rows, &(BTreeEntry){t->entries.sorted.v[k], tid, t->entries.payload});
            }
        }
    }
    return st;
}

static Status take_rows(TableUnderCheck *t, Ctx *cx, const Tid *tids, uint32_t n)
{
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && t->n_indexes > 0 && i < n; i++) {
        const ArenaMark mark = arena_mark(cx->arena);
        st = take_row(t, cx, tids[i]);
        arena_rewind(cx->arena, mark);
    }
    return st;
}

static Status scan_rows(TableUnderCheck *t, Ctx *cx, uint64_t *out_rows)
{
    bool more = true;
    Status st = ST_OK;
    Tid *tids = arena_alloc(cx->arena, HEAP_SLOTS_MAX * sizeof *tids);
    if (tids == NULL) {
        return ctx_nomem(cx, HEAP_SLOTS_MAX * sizeof *tids);
    }
    for (uint32_t ordinal = 0; st == ST_OK && more; ordinal++) {
        HeapBatch b = {.strings = NULL};
        uint64_t recheck[HEAP_WORDS_MAX] = {0};
        st = txn_scan_page(cx, t->txn, t->heap, t->shape, ordinal, NULL, 0, NULL, 0, &b, tids, recheck, &more);
        *out_rows += st == ST_OK ? b.n_rows : 0;
        st = st == ST_OK ? take_rows(t, cx, tids, b.n_rows) : st;
        if (st == ST_OK && t->has_prepared_rows) {
            uint32_t n = 0;
            st = footprint_page_rows(cx, t->in_doubt, t->heap, ordinal, tids, &n);
            st = st == ST_OK ? take_rows(t, cx, tids, n) : st;
        }
        st = st == ST_OK ? ctx_poll(cx) : st;
    }
    return st;
}

/* ---- entries ---- */

static Status blame_entry(TableUnderCheck *t, Ctx *cx, const BTreeEntry *e)
{
    bool found = false;
    ArenaMark mark = arena_mark(cx->arena);
    Status st = read_row(t, cx, e->tid, &found);
    if (st == ST_OK && found) {
        st = make_row_keys(t, cx, t->index);
    }
    const bool in = found && t->entries.sorted.n > 0, same = (found && t->index->keyless) || (in && cat_entries_have(&t->entries, e->key));
    const bool has_other_values = st == ST_OK && same && t->rel != NULL &&
                                  !index_payload_agrees(&t->rel->indexes[t->index - t->indexes], e->payload, t->row);
    if (st == ST_OK && (!same || has_other_values) && t->blamed++ < BLAMED_MAX) {
        problem(t->check, "database \"%s\", table \"%s\": an entry of index \"%s\" names row (%llu,%u), which %s",
                t->database, t->name, t->index->name, (unsigned long long)page_number(tid_page(e->tid)),
                tid_slot(e->tid) + 1,
                same    ? "has other values"
                : in    ? "has another key"
                : found ? "is not to be in it"
                        : "does not exist");
    }
    arena_rewind(cx->arena, mark);
    return st;
}

static Status take_entry(void *arg, Ctx *cx, const BTreeEntry *e)
{
    TableUnderCheck *t = arg;
    if (footprint_has_row(t->in_doubt, e->tid)) {
        const ArenaMark mark = arena_mark(cx->arena);
        bool is_compared = false;
        const Status st =
            t->has_prepared_rows ? footprint_fetch(cx, t->heap, t->shape, e->tid, NULL, 0, NULL, &is_compared) : ST_OK;
        arena_rewind(cx->arena, mark);
        if (st != ST_OK || !is_compared) {
            return st;
        }
    }
    if (t->blame) {
        return blame_entry(t, cx, e);
    }
    sum_add(&t->index->entries, e);
    return t->index->invalid || t->index->keyless ? blame_entry(t, cx, e) : ST_OK;
}

static Status read_index(TableUnderCheck *t, Ctx *cx)
{
    BTreeCheck bc = {.arg = t, .report = pass_on, .entry = take_entry, .quiescent = !t->blame};
    return btree_check(cx, t->index->tree, &bc);
}

/* Entries of rows that are gone are no fault here: they stay until IndexOps.vacuum. */
static Status check_by_method(TableUnderCheck *t, Ctx *cx, unsigned index)
{
    const IndexUnderCheck *x = t->index = &t->indexes[index];
    BTreeCheck bc = {.arg = t, .report = pass_on, .quiescent = true};
    uint64_t rows = 0, lacking = 0;
    TRY(btree_check(cx, x->tree, &bc));
    const IndexUse use = {.txn = t->txn, .keys = &t->keys, .index = index};
    Status st = t->rel->indexes[index].ops->verify(cx, use, &rows, &lacking);
    if (st == ST_INDEX_CORRUPTED) {
        pass_on(t, cx->err->message);
        err_clear(cx->err);
        st = ST_OK;
    } else if (st == ST_OK && lacking > 0 && !x->invalid) {
        problem(t->check,
                "database \"%s\", table \"%s\": index \"%s\" does not agree with the table: %llu entries for %llu rows",
                t->database, t->name, x->name, (unsigned long long)(rows - lacking), (unsigned long long)rows);
    }
    t->check->entries += rows - lacking;
    t->index = NULL;
    return st;
}

static Status check_index(TableUnderCheck *t, Ctx *cx, IndexUnderCheck *x)
{
    uint64_t ignored = 0;
    t->index = x;
    t->blamed = 0;
    Status st = read_index(t, cx);
    t->check->entries += x->entries.count;
    if (st == ST_OK && !x->invalid && !x->keyless &&
        (x->rows.count != x->entries.count || x->rows.hash != x->entries.hash)) {
        problem(t->check,
                "database \"%s\", table \"%s\": index \"%s\" does not agree with the table: %llu entries for %llu rows",
                t->database, t->name, x->name, (unsigned long long)x->entries.count, (unsigned long long)x->rows.count);
        t->blame = true;
        st = read_index(t, cx);
        if (st == ST_OK) {
            st = scan_rows(t, cx, &ignored);
        }
        t->blame = false;
    } else if (st == ST_OK && !x->invalid && !x->keyless && x->rows.payloads != x->entries.payloads) {
        t->blame = true; /* after a column was widened, the same values have other bytes */
        st = read_index(t, cx);
        t->blame = false;
    }
    t->index = NULL;
    return st;
}

/* ---- a table ---- */

/* Which columns the indexes need. */
static Status plan_reads(TableUnderCheck *t, Ctx *cx)
{
    unsigned n = heap_newest(t->shape)->n_columns;
    bool *wanted = ARENA_ARRAY(cx->arena, bool, n + 1);
    t->read = ARENA_ARRAY(cx->arena, uint16_t, n + 1);
    t->fetched = ARENA_ARRAY(cx->arena, HeapValue, n + 1);
    t->row = ARENA_ARRAY(cx->arena, HeapValue, n + 1);
    if (wanted == NULL || t->read == NULL || t->fetched == NULL || t->row == NULL) {
        return ctx_nomem(cx, n * sizeof *t->row);
    }
    for (unsigned i = 0; i < t->n_indexes; i++) {
        if (t->rel != NULL) {
            index_holds_columns(t->rel, &t->rel->indexes[i], wanted);
        }
        for (unsigned k = 0; t->rel == NULL && k < t->indexes[i].n_keys; k++) {
            wanted[t->indexes[i].columns[k].physical] = true;
        }
    }
    for (unsigned i = 0; i < n; i++) {
        if (wanted[i]) {
            t->read[t->n_read++] = (uint16_t)i;
        }
    }
    return ST_OK;
}

/* A prepared transaction that has altered the table holds its lock, and has written rows by another definition. */
static Status find_prepared_rows(TableUnderCheck *t, Ctx *cx, Oid database)
{
    t->has_prepared_rows = footprint_has_rows_in(t->in_doubt, t->heap);
    if (!t->has_prepared_rows || t->rel == NULL) {
        return ST_OK;
    }
    const LockTag tag = lock_tag_table(database, t->rel->oid);
    const Status st = lock_acquire(cx, txn_lock_owner(t->txn), &tag, LOCK_ACCESS_SHARE, LOCK_TRY, -1);
    t->has_prepared_rows = st == ST_OK;
    return st == ST_WOULD_BLOCK ? ST_OK : st;
}

static Status check_table(TableUnderCheck *t, Ctx *cx, Oid database)
{
    CatalogCheck *check = t->check;
    HeapCheck hc = {.arg = t, .report = pass_on};
    uint64_t rows = 0;
    if (check->progress != NULL) {
        check->progress(check->arg, t->database, t->name);
    }
    cat_entries_init(&t->entries, cx->budget);
    Status st = plan_reads(t, cx);
    st = st == ST_OK ? find_prepared_rows(t, cx, database) : st;
    if (st == ST_OK) {
        st = heap_check(cx, txn_table_object(t->heap), t->shape, &hc);
        footprint_discount(t->in_doubt, t->heap, &hc);
    }
    if (st == ST_OK) {
        st = scan_rows(t, cx, &rows);
    }
    if (st == ST_OK && hc.problems == 0 && (hc.rows != rows || hc.overflow_pages != hc.chain_pages)) {
        problem(check,
                "database \"%s\", table \"%s\": %llu rows in its pages, %llu visible; %llu overflow pages, %llu in use",
                t->database, t->name, (unsigned long long)hc.rows, (unsigned long long)rows,
                (unsigned long long)hc.overflow_pages, (unsigned long long)hc.chain_pages);
    }
    for (unsigned i = 0; st == ST_OK && i < t->n_indexes; i++) {
        st = t->rel != NULL && t->rel->indexes[i].ops->verify != NULL ? check_by_method(t, cx, i)
                                                                      : check_index(t, cx, &t->indexes[i]);
    }
    check->tables++;
    check->indexes += t->n_indexes;
    check->rows += rows;
    cat_entries_done(&t->entries);
    return st;
}

static Status check_catalog_table(Ctx *cx, Catalog *c, CatDatabase *db, CatTableNo no, TableUnderCheck *t)
{
    CatTable *tab;
    IndexUnderCheck indexes[CAT_TABLE_INDEXES_MAX] = {0};
    Status st = table_handles(cx, c, db, no, &tab);
    if (st != ST_OK) {
        return st;
    }
    t->name = cat_table_defs[no].name;
    t->heap = tab->heap;
    t->shape = &c->shapes[no].shape;
    t->indexes = indexes;
    t->n_indexes = c->indexes[no].n;
    for (unsigned x = 0; x < t->n_indexes; x++) {
        const CatIndexDef *d = &cat_index_defs[c->indexes[no].first + x];
        indexes[x] = (IndexUnderCheck){
            .name = d->name, .tree = tab->index[x], .columns = c->shapes[no].keys[x], .n_keys = d->n_keys};
    }
    return check_table(t, cx, db->oid);
}

static Status check_user_table(Ctx *cx, CatView *v, Oid relid, TableUnderCheck *t)
{
    CatRelation *rel;
    Status st = catalog_relation(cx, v, relid, &rel);
    if (st != ST_OK) {
        return st;
    }
    if (rel->sequence != NULL) { /* all it has is its header */
        int64_t last;
        bool called;
        st = catalog_sequence_state(cx, v, rel, &last, &called);
        catalog_release(rel);
        return st;
    }
    if (object_is_abandoned(txn_store(v->catalog->ts), rel->object.id)) {
        catalog_release(rel);
        return ST_OK;
    }
    t->name = rel->name;
    t->heap = rel->table;
    t->shape = &rel->shape;
    t->n_indexes = rel->n_indexes;
    t->indexes = ARENA_ARRAY(cx->arena, IndexUnderCheck, rel->n_indexes + 1);
    st = t->indexes != NULL ? ST_OK : ctx_nomem(cx, sizeof *t->indexes);
    for (unsigned x = 0; st == ST_OK && x < t->n_indexes; x++) {
        const CatIndex *i = &rel->indexes[x];
        t->indexes[x] = (IndexUnderCheck){
            .name = i->name, .tree = i->tree, .columns = i->columns, .n_keys = i->n_keys, .invalid = !i->valid};
    }
    t->rel = rel;
    st = st == ST_OK ? catalog_keys_open(cx, rel, &t->keys) : st;
    if (st == ST_OK) {
        st = check_table(t, cx, v->database);
        catalog_keys_close(&t->keys);
    }
    catalog_release(rel);
    return st;
}

/* ---- all of them ---- */

typedef struct TableName {
    Oid database, relid;
} TableName;
typedef VEC(TableName) TableNames;

static Status note_table(void *arg, Ctx *cx, const CatRow *row)
{
    TableNames *names = arg;
    if (row->values[rdb_storage_root].u64 != 0) { /* an index: comes with its table */
        return ST_OK;
    }
    TableName name = {cat_get_oid(&row->values[rdb_storage_dbid]), cat_get_oid(&row->values[rdb_storage_relid])};
    return VEC_PUSH(names, name) ? ST_OK : ctx_nomem(cx, sizeof name);
}

static Status check_named(Ctx *cx, Catalog *c, CatView *v, const TableName *name, const PreparedFootprint *in_doubt,
                          CatalogCheck *check)
{
    CatObject database = {.name = "(shared)"};
    TableUnderCheck t = {.check = check, .txn = v->txn, .in_doubt = in_doubt};
    CatTableNo no = cat_table_number(name->relid);
    CatDatabase *db = c->shared;
    Status st = ST_OK;
    if (name->database != 0) {
        st = database_get(cx, c, name->database, &db); /* NULL after a failure */
        v->database = name->database;
        database_release(v->db);
        v->db = db;
        if (st == ST_OK) {
            st = catalog_object(cx, v, CAT_DATABASE, name->database, &database);
        }
    }
    t.database = database.name;
    if (st != ST_OK) {
        return st;
    }
    return no < CAT_TABLE_COUNT ? check_catalog_table(cx, c, db, no, &t) : check_user_table(cx, v, name->relid, &t);
}

/* A table that cannot be read is a problem of that table; only what concerns all ends the check. */
static bool ends_all(Status st)
{
    return st != ST_OK && !salvage_can_pass(st);
}

static bool has_enough(const CatalogCheck *check)
{
    return check->stops_early && check->problems > 0;
}

static Status check_or_report(Ctx *cx, Catalog *c, CatView *v, const TableName *name, const PreparedFootprint *in_doubt,
                              CatalogCheck *check)
{
    ArenaMark mark = arena_mark(cx->arena);
    Status st = check_named(cx, c, v, name, in_doubt, check);
    arena_rewind(cx->arena, mark);
    if (st == ST_OK || ends_all(st)) {
        return st;
    }
    const char *context = cx->err->context;
    problem(check, "table %u of database %u cannot be checked: %s%s%s", name->relid, name->database,
            context != NULL ? context : "", context != NULL ? ": " : "",
            cx->err->message != NULL ? cx->err->message : status_text(st));
    err_clear(cx->err);
    return ST_OK;
}

Status catalog_check_relation(Ctx *cx, Catalog *c, Oid database, Oid relid, CatalogCheck *check)
{
    PreparedFootprint in_doubt;
    CatView v;
    Status st = footprint_take(cx, c->ts, &in_doubt);
    if (st == ST_OK) {
        st = internal_begin(cx, c, 0, &v);
    }
    if (st == ST_OK) {
        st = internal_end(cx, &v, check_or_report(cx, c, &v, &(TableName){database, relid}, &in_doubt, check));
    }
    footprint_done(&in_doubt);
    return st;
}

static Status check_dependencies_here(void *check, Ctx *cx, CatView *v)
{
    CatObject database = {.name = "(shared)"};
    bool agrees;
    TRY(shared_depend_agrees(cx, v, &agrees));
    if (!agrees) {
        if (v->database != 0) {
            TRY(catalog_object(cx, v, CAT_DATABASE, v->database, &database));
        }
        problem(check, "database \"%s\": pg_shdepend does not agree with the owners and privileges of the objects",
                database.name);
    }
    return ST_OK;
}

static Status check_shared_dependencies(Ctx *cx, CatView *v, CatalogCheck *check)
{
    Oid *databases = NULL;
    uint32_t n = 0;
    bool is_complete;
    TRY(shared_depend_is_complete(cx, v, &is_complete));
    if (!is_complete) {
        return ST_OK;
    }
    TRY(catalog_database_oids(cx, v, &databases, &n));
    for (uint32_t i = 0; i < n; i++) {
        bool is_absent = false;
        TRY(catalog_database_is_absent(cx, v, databases[i], &is_absent));
        if (!is_absent) {
            TRY(catalog_in_database(cx, v, databases[i], check_dependencies_here, check));
        }
    }
    return catalog_in_database(cx, v, 0, check_dependencies_here, check);
}

static Status check_tables(Ctx *cx, Catalog *c, const PreparedFootprint *in_doubt, CatalogCheck *check)
{
    CatView v;
    TableNames names = {.budget = cx->budget};
    Status st = internal_begin(cx, c, 0, &v);
    if (st != ST_OK) {
        return st;
    }
    st = cat_scan(cx, &v, CAT_rdb_storage, note_table, &names);
    TxnFresh fresh = txn_fresh_begin(v.txn);
    for (size_t i = 0; st == ST_OK && i < names.n && !has_enough(check); i++) {
        st = check_or_report(cx, c, &v, &names.v[i], in_doubt, check);
    }
    txn_fresh_end(v.txn, fresh);
    if (st == ST_OK && check->problems == 0) { /* Damage would only be reported again. */
        st = check_shared_dependencies(cx, &v, check);
    }
    VEC_DONE(&names);
    return internal_end(cx, &v, st);
}

/*
 * Until every version and every dead row is gone, and what was dropped is freed. The last pass may have put overflow chains on the list of
 * what goes when that is durable: one more.
 */
Status catalog_purge_everything(Ctx *cx, TxnSystem *ts)
{
    uint64_t left = 1;
    Status st = ST_OK;
    TxnStats stats = {.version_tables = 1};
    for (unsigned i = 0; st == ST_OK && i < PURGE_ROUNDS && (left > 0 || stats.version_tables > 0); i++) {
        st = wal_wait(cx, txn_store(ts), wal_end(txn_store(ts)));
        if (st == ST_OK) {
            st = txn_purge(cx, ts, &left);
        }
        txn_stats(ts, &stats);
    }
    if (st == ST_OK) {
        st = wal_wait(cx, txn_store(ts), wal_end(txn_store(ts)));
    }
    if (st == ST_OK) {
        st = txn_purge(cx, ts, &left);
    }
    if (st == ST_OK && left > 0) {
        return err_set(cx->err, ST_OBJECT_IN_USE, "%llu transactions cannot be purged: somebody is at work",
                       (unsigned long long)left);
    }
    return st;
}

typedef struct Known {
    CatalogCheck *check;
    U64Map objects;
    PreparedFootprint in_doubt;
} Known;

static bool is_known(void *arg, ObjectRef ref)
{
    uint64_t header;
    const Known *k = arg;
    return (u64map_get(&k->objects, ref.id.v, &header) && header == ref.header.v) ||
           footprint_has_object(&k->in_doubt, ref);
}

static void report_store(void *arg, const char *text)
{
    problem(((Known *)arg)->check, "%s", text);
}

Status catalog_check(Ctx *cx, Catalog *c, CatalogCheck *check)
{
    Known known = {.check = check};
    u64map_init(&known.objects, cx->budget);
    Status st = footprint_take(cx, c->ts, &known.in_doubt);
    if (st == ST_OK) {
        st = catalog_purge_everything(cx, c->ts);
    }
    if (st == ST_OK) {
        st = check_tables(cx, c, &known.in_doubt, check);
    }
    if (st == ST_OK) {
        st = catalog_purge_everything(cx, c->ts);
    }
    if (st == ST_OK) {
        st = catalog_known_objects(cx, c, &known.objects);
    }
    if (st == ST_OK && !has_enough(check)) {
        TxnCheck tc = {.arg = &known, .report = report_store, .known = is_known};
        st = txn_check_store(cx, c->ts, &tc);
    }
    u64map_done(&known.objects);
    footprint_done(&known.in_doubt);
    return st;
}
