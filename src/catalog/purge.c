/*
 * catalog/purge.c: what purge asks: the shape and the index keys of a table, by its storage object.
 *
 * rdb_storage is looked up by object id as newest committed. An object that is not in it belongs to a table that was dropped or
 * truncated: nothing to purge. Purge passes come one at a time, so the relation that `shape` answered may be kept for
 * the `purge_keys` that follows.
 */
#include "access/long/long_borrowed.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/method/method.h"
#include "types/user_fn.h"

typedef struct Owner {
    Oid database;
    Oid relid;
} Owner;

static STATUS find_owner(Ctx *cx, CatView *v, ObjectRef table, Owner *out)
{
    CatRow row;
    HeapValue key = heap_i64((int64_t)table.id.v);
    Status st = cat_find_one(cx, v, rdb_storage_object_index, &key, 1, &row);
    if (st == ST_OK && row.values == NULL) {
        st = ST_NOT_FOUND;
    }
    if (st == ST_OK) {
        *out = (Owner){cat_get_oid(&row.values[rdb_storage_dbid]), cat_get_oid(&row.values[rdb_storage_relid])};
    }
    return st;
}

void purge_forget(Catalog *c)
{
    catalog_keys_close(&c->purge_keys);
    catalog_release(c->purge_rel);
    c->purge_rel = NULL;
}

/* Takes over `rel`. Most often it is the one that the last row was of. */
static STATUS keep_relation(Ctx *cx, Catalog *c, CatRelation *rel)
{
    if (c->purge_rel == rel) {
        catalog_release(rel);
        return ST_OK;
    }
    purge_forget(c);
    Ctx sub = *cx;
    sub.budget = c->budget; /* it outlives the pass */
    Status st = catalog_keys_open(&sub, rel, &c->purge_keys);
    if (st != ST_OK) {
        catalog_release(rel);
        return st;
    }
    c->purge_rel = rel;
    return ST_OK;
}

/* The caller holds `db`, unless it is the shared one, which is never freed. */
static void keep_database(Catalog *c, CatDatabase *db)
{
    atomic_fetch_add(&db->refs, 1);
    database_release(c->purge_db);
    c->purge_db = db;
}

/* Sets the catalog's purge_* to what the object is. */
static STATUS resolve(Ctx *cx, Catalog *c, ObjectRef table)
{
    CatView v;
    Owner owner;
    CatRelation *rel;
    c->purge_no = CAT_TABLE_COUNT;
    Status st = internal_begin(cx, c, 0, &v);
    if (st != ST_OK) {
        return st;
    }
    st = find_owner(cx, &v, table, &owner);
    if (st == ST_OK) {
        v.database = owner.database;
        st = owner.database == 0 ? ST_OK : database_get(cx, c, owner.database, &v.db);
    }
    if (st == ST_OK) {
        c->purge_no = cat_table_number(owner.relid);
        keep_database(c, owner.database == 0 ? c->shared : v.db);
        if (c->purge_no == CAT_TABLE_COUNT) {
            st = catalog_relation(cx, &v, owner.relid, &rel);
            st = st == ST_OK ? keep_relation(cx, c, rel) : st == ST_UNDEFINED_TABLE ? ST_NOT_FOUND : st;
        }
    }
    if (st != ST_OK || c->purge_no != CAT_TABLE_COUNT) {
        purge_forget(c);
    }
    Status end = internal_end(cx, &v, ST_OK);
    return st != ST_OK ? st : end;
}

/* Purge's context may have no arena, or one that outlives many rows. */
static STATUS with_arena(Ctx *cx, Catalog *c, ObjectRef table)
{
    Arena arena;
    Ctx sub = *cx;
    arena_init(&arena, c->budget, 16384);
    sub.arena = &arena;
    Status st = resolve(&sub, c, table);
    arena_done(&arena);
    return st;
}

static Status hook_shape(void *arg, Ctx *cx, ObjectRef table, const HeapShape **out_shape)
{
    Catalog *c = arg;
    /* acquire: all of the catalog was written before. Until then purge keeps what it has and comes again. */
    if (!atomic_load_explicit(&c->ready, memory_order_acquire)) {
        return err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "the catalog is not open yet");
    }
    Status st = ST_OK;
    if (table.id.v == c->shared->tables[CAT_rdb_event].storage.object.id.v) { /* a row for each captured transaction */
        purge_forget(c);
        c->purge_no = CAT_rdb_event;
        keep_database(c, c->shared);
    } else {
        st = with_arena(cx, c, table);
    }
    if (st == ST_OK) {
        *out_shape = c->purge_rel != NULL ? &c->purge_rel->shape : &c->shapes[c->purge_no].shape;
    }
    return st;
}

/* Values of indexed columns as keys want them: long ones are fetched. */
static STATUS present(Ctx *cx, Txn *t, TxnTable *heap, HeapValue *io)
{
    return io->state == HEAP_OVERFLOW ? txn_fetch_overflow(cx, t, heap, io, cx->arena) : ST_OK;
}

static BTreeBytes bytes_of(const StrBuf *key)
{
    return (BTreeBytes){(const uint8_t *)key->p, (uint32_t)key->len};
}

static STATUS purge_catalog_row(Ctx *cx, Catalog *c, Txn *t, const TxnPurgeRow *row, StrBuf *key, TxnPurgeEntry *entry,
                                void *entry_arg)
{
    CatTable *tab;
    Status st = table_handles(cx, c, c->purge_db, c->purge_no, &tab);
    for (unsigned x = 0; st == ST_OK && x < c->indexes[c->purge_no].n; x++) {
        const CatKeyColumn *columns = c->shapes[c->purge_no].keys[x];
        strbuf_reset(key);
        for (unsigned k = 0; st == ST_OK && k < cat_index_defs[c->indexes[c->purge_no].first + x].n_keys; k++) {
            HeapValue value = row->values[columns[k].physical];
            st = present(cx, t, tab->heap, &value);
            if (st == ST_OK) {
                cat_key_append(&columns[k], &value, key);
            }
        }
        st = st == ST_OK && key->failed ? ctx_nomem(cx, key->len) : st;
        st = st == ST_OK ? entry(entry_arg, cx, tab->index[x], bytes_of(key), false) : st;
    }
    return st;
}

static ExprVisit find_routine(void *arg, const Expr *e)
{
    const UserFn *u = e->kind == EXPR_CALL ? user_fn(e->u.call->call.fn) : NULL;
    bool *found = arg;
    *found |= u != NULL && user_fn_needs_session(u);
    return *found ? EXPR_STOP : EXPR_DESCEND;
}

static STATUS calls_routine(Ctx *cx, const CatIndex *x, bool *out_calls)
{
    *out_calls = false;
    for (unsigned k = 0; x->computed != NULL && k <= x->n_keys; k++) {
        const Expr *e = k < x->n_keys ? x->computed->keys[k] : x->computed->predicate;
        if (e != NULL) {
            TRY(expr_walk(e, find_routine, out_calls, cx->err));
        }
    }
    return ST_OK;
}

/*
 * Fetches the long values that an index reads. ST_NOT_FOUND: its keys cannot be made, because they call a routine or because
 * a value that the row handed over in the last run may be gone.
 */
static STATUS fetch_inputs(Ctx *cx, const CatRelation *rel, const CatIndex *x, Txn *t, const TxnPurgeRow *row,
                           HeapValue *io_values)
{
    bool reads[HEAP_COLUMNS_MAX] = {false};
    catalog_index_reads(rel, x, reads);
    for (unsigned i = 0; i < row->n_columns; i++) {
        bool calls = false;
        if (!reads[i] || io_values[i].state != HEAP_OVERFLOW) {
            continue;
        }
        TRY(calls_routine(cx, x, &calls));
        if (calls || (long_value_is_borrowed(&io_values[i]) && row->deleted_at.v == TS_NONE.v)) {
            return ST_NOT_FOUND;
        }
        TRY(present(cx, t, rel->table, &io_values[i]));
    }
    return ST_OK;
}

/* Does the error say that the expression has no value for such a row? (22: data exceptions; 54000) */
static bool is_about_the_row(Status st)
{
    return strncmp(status_sqlstate(st), "22", 2) == 0 || st == ST_PROGRAM_LIMIT_EXCEEDED;
}

/* A build leaves out rows that were deleted before its snapshot. Such a row has an entry only if its writer made one. */
static bool may_lack_row(const CatIndex *x, const TxnPurgeRow *row)
{
    return !x->valid || (row->deleted_at.v != TS_NONE.v && row->deleted_at.v <= x->valid_from.v);
}

/* Where a key cannot be made, for whatever reason, the entry is looked for by the row's address: no row may stop purge for good. */
static STATUS purge_user_row(Ctx *cx, Catalog *c, Txn *t, const TxnPurgeRow *row, CatEntries *keys, TxnPurgeEntry *entry,
                             void *entry_arg)
{
    const CatRelation *rel = c->purge_rel;
    const size_t row_bytes = row->n_columns * sizeof *row->values;
    HeapValue *whole = t != NULL ? arena_copy(cx->arena, row->values, row_bytes) : NULL; /* t is NULL without long values */
    const HeapValue *values = t != NULL ? whole : row->values;
    Status st = values != NULL ? ST_OK : ctx_nomem(cx, row_bytes);
    for (unsigned i = 0; st == ST_OK && i < rel->n_indexes; i++) {
        const CatIndex *x = &rel->indexes[i];
        const bool computed = x->computed != NULL || x->sections != NULL, optional = may_lack_row(x, row);
        /* Purge may have removed the entries of a row of the last run already. */
        const bool must_be_found = !optional && (computed || row->deleted_at.v != TS_NONE.v);
        st = t != NULL && x->ops->row_keys != NULL ? fetch_inputs(cx, rel, x, t, row, whole) : ST_OK;
        if (st == ST_OK) {
            st = catalog_index_entries(cx, &c->purge_keys, i, values, keys);
        } else if (st != ST_NOT_FOUND && st != ST_OUT_OF_MEMORY) {
            return st;
        }
        if (st == ST_OK) {
            for (size_t k = 0; st == ST_OK && k < keys->sorted.n; k++) {
                st = entry(entry_arg, cx, x->tree, keys->sorted.v[k], must_be_found);
            }
        } else {
            bool never_had_key = optional && is_about_the_row(st);
            err_clear(cx->err);
            st = never_had_key ? ST_OK : entry(entry_arg, cx, x->tree, (BTreeBytes){NULL, 0}, true);
        }
    }
    return st;
}

static bool has_long_values(const TxnPurgeRow *row)
{
    for (unsigned i = 0; i < row->n_columns; i++) {
        if (row->values[i].state == HEAP_OVERFLOW) {
            return true;
        }
    }
    return false;
}

static Status hook_purge_keys(void *arg, Ctx *cx, const TxnPurgeRow *row, TxnPurgeEntry *entry, void *entry_arg)
{
    Catalog *c = arg;
    CatView v;
    Arena arena;
    CatEntries keys;
    Ctx sub = *cx;
    arena_init(&arena, c->budget, 4096);
    sub.arena = &arena;
    sub.session = NULL; /* no routine runs here, even in VACUUM: entries whose keys need one are found by address */
    cat_entries_init(&keys, c->budget);
    const bool is_event = c->purge_rel == NULL && c->purge_no == CAT_rdb_event; /* its keys have no long values */
    const bool fetches = !is_event && has_long_values(row);
    Status st = fetches ? internal_begin(&sub, c, 0, &v) : ST_OK;
    if (st == ST_OK) {
        Txn *t = fetches ? v.txn : NULL;
        st = c->purge_rel != NULL ? purge_user_row(&sub, c, t, row, &keys, entry, entry_arg)
                                  : purge_catalog_row(&sub, c, t, row, &keys.keys.bytes, entry, entry_arg);
        Status end = fetches ? internal_end(&sub, &v, ST_OK) : ST_OK;
        st = st != ST_OK ? st : end;
    }
    cat_entries_done(&keys);
    arena_done(&arena);
    return st;
}

static Status hook_indexes(void *arg, Ctx *cx, Status (*index)(void *index_arg, Ctx *cx, BTree *tree), void *index_arg)
{
    const CatRelation *rel = ((Catalog *)arg)->purge_rel;
    Status st = ST_OK;
    for (unsigned i = 0; st == ST_OK && rel != NULL && i < rel->n_indexes; i++) {
        st = rel->indexes[i].ops->row_keys == NULL ? ST_OK : index(index_arg, cx, rel->indexes[i].tree);
    }
    return st;
}

static void hook_closing(void *arg)
{
    catalog_close(arg);
}

TxnHooks catalog_hooks(Catalog *c)
{
    return (TxnHooks){
        .arg = c, .shape = hook_shape, .purge_keys = hook_purge_keys, .indexes = hook_indexes, .closing = hook_closing};
}

/* ---- verification ---- */

typedef struct Known {
    U64Map *objects;
} Known;

static Status note_object(void *arg, Ctx *cx, const CatRow *row)
{
    Known *k = arg;
    return u64map_put(k->objects, row->values[rdb_storage_object].u64, row->values[rdb_storage_header].u64)
               ? ST_OK
               : ctx_nomem(cx, sizeof *row);
}

STATUS catalog_known_objects(Ctx *cx, Catalog *c, U64Map *io_objects)
{
    CatView v;
    Known k = {io_objects};
    Status st = internal_begin(cx, c, 0, &v);
    if (st != ST_OK) {
        return st;
    }
    return internal_end(cx, &v, cat_scan(cx, &v, CAT_rdb_storage, note_object, &k));
}
