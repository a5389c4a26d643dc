/*
 * catalog/shard/transfer/watch.c: see watch.h.
 */
#include "catalog/shard/transfer/watch.h"

#include "base/testing/planted.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/shard/transfer/transfer_int.h"
#include "txn/outcome.h"

enum { KEYS_MAX = 4 << 20 }; /* which is 8 GiB of large objects that the copy has yet to get */

typedef VEC(WatchedKey) Keys;

/*
 * Catalog.watches_mutex guards the fields from `next` to `noted`. The others belong to the caller of
 * catalog_watch_take.
 */
struct CatWatch {
    Catalog *catalog;
    Oid database;

    CatWatch *next;
    bool is_redefined, has_overflowed;
    Keys noted;

    Keys round;    /* the keys that were noted when the round began */
    size_t n_seen; /* of them */
    size_t n_kept; /* of those seen, whose writers were running; they are at the front */
    TxnId running; /* the last such writer */
};

/* ---- the list ---- */

Status catalog_watch_new(Ctx *cx, Catalog *c, Oid database, CatWatch **out_watch)
{
    CatWatch *watch = mem_alloc0(c->budget, sizeof *watch);
    if (watch == NULL) {
        return ctx_nomem(cx, sizeof *watch);
    }
    *watch = (CatWatch){.catalog = c, .database = database, .noted.budget = c->budget, .round.budget = c->budget};
    mutex_lock(&c->watches_mutex);
    watch->next = c->watches;
    c->watches = watch;
    atomic_fetch_add(&c->n_watches, 1);
    mutex_unlock(&c->watches_mutex);
    *out_watch = watch;
    return ST_OK;
}

void catalog_watch_free(CatWatch *watch)
{
    if (watch == NULL) {
        return;
    }
    Catalog *c = watch->catalog;
    mutex_lock(&c->watches_mutex);
    CatWatch **link = &c->watches;
    while (*link != watch) {
        link = &(*link)->next;
    }
    *link = watch->next;
    atomic_fetch_sub(&c->n_watches, 1);
    mutex_unlock(&c->watches_mutex);
    VEC_DONE(&watch->noted);
    VEC_DONE(&watch->round);
    mem_free(c->budget, watch, sizeof *watch);
}

static bool is_watched(Catalog *c, Oid database)
{
    bool is = false;
    mutex_lock(&c->watches_mutex);
    for (const CatWatch *watch = c->watches; watch != NULL; watch = watch->next) {
        is |= watch->database == database && !watch->is_redefined;
    }
    mutex_unlock(&c->watches_mutex);
    return is;
}

/* `key` is NULL for a definition. */
static void tell_watches(Catalog *c, Oid database, const WatchedKey *key)
{
    mutex_lock(&c->watches_mutex);
    for (CatWatch *watch = c->watches; watch != NULL; watch = watch->next) {
        if (watch->database == database && key == NULL) {
            watch->is_redefined = true;
        } else if (watch->database == database) {
            watch->has_overflowed |= watch->noted.n == KEYS_MAX || !VEC_PUSH(&watch->noted, *key);
        }
    }
    mutex_unlock(&c->watches_mutex);
}

/* ---- what a write means ---- */

static bool defines_nothing(CatTableNo table, unsigned column)
{
    return table == CAT_pg_class &&
           (column == pg_class_relpages || column == pg_class_reltuples || column == pg_class_relallvisible ||
            (column == pg_class_relacl && PLANTED("move_misses_role")));
}

static bool differ_beyond_counts(const Catalog *c, CatTableNo table, const HeapValue *old, const HeapValue *now)
{
    for (unsigned i = 0; i < c->columns[table].n; i++) {
        const unsigned width = c->shapes[table].columns[i].width;
        const bool is_same =
            old[i].state == now[i].state && (old[i].state == HEAP_NULL || heap_value_eq(width, &old[i], &now[i]));
        if (!is_same && !defines_nothing(table, i)) {
            return true;
        }
    }
    return false;
}

static bool is_in_one_group(const HeapValue *class_id)
{
    return cat_get_oid(class_id) == cat_table_defs[CAT_pg_largeobject].oid ||
           cat_get_oid(class_id) == cat_table_defs[CAT_pg_subscription].oid;
}

/* The OID tape knows most of this. The cases here are the rows that it ignores, but which may be written alone. */
static Status is_definition(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row, bool *out_is)
{
    const Oid relations = cat_table_defs[CAT_pg_class].oid;
    OidTape tape = {0};
    if (table == CAT_rdb_storage) {
        *out_is = true;
        if (cat_get_oid(&row[rdb_storage_dbid]) != v->database) {
            return ST_OK;
        }
        return catalog_is_permanent_object(cx, v, relations, &row[rdb_storage_relid], out_is);
    }
    if (table == CAT_pg_depend && cat_get_oid(&row[pg_depend_classid]) == relations) {
        return catalog_is_permanent_object(cx, v, relations, &row[pg_depend_objid], out_is);
    }
    TRY(tape_note_row_in(cx, v, &tape, table, row, TAPE_UPDATE));
    *out_is = tape.wrote_permanent || table == CAT_rdb_placement || table == CAT_rdb_colocation ||
              (table == CAT_pg_depend && row[pg_depend_deptype].u8 == 'e') ||
              (table == CAT_pg_description && is_in_one_group(&row[pg_description_classoid])) ||
              (table == CAT_pg_seclabel && is_in_one_group(&row[pg_seclabel_classoid]));
    return ST_OK;
}

static Status note_key(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row)
{
    const CatIndexDef *index = &cat_index_defs[v->catalog->indexes[table].first];
    TRY(txn_assign_id(cx, v->txn));
    const WatchedKey key = {.table = table,
                            .oid = cat_get_oid(&row[index->keys[0] - 1]),
                            .page = table == CAT_pg_largeobject ? (int32_t)row[pg_largeobject_pageno].u32 : 0,
                            .writer = txn_id(v->txn)};
    tell_watches(v->catalog, v->database, &key);
    return ST_OK;
}

static Status note_write(Ctx *cx, CatView *v, Oid database, CatTableNo table, const HeapValue *old,
                         const HeapValue *now)
{
    const HeapValue *rows[] = {old, now};
    if (transfer_is_keyed(table)) {
        return note_key(cx, v, table, now != NULL ? now : old);
    }
    if (old != NULL && now != NULL && !differ_beyond_counts(v->catalog, table, old, now)) {
        return table == CAT_pg_class ? note_key(cx, v, table, now) : ST_OK;
    }
    bool defines = table == CAT_rdb_projection && (old == NULL || now == NULL);
    for (size_t i = 0; i < ARRAY_LEN(rows) && !defines; i++) {
        if (rows[i] != NULL) {
            TRY(is_definition(cx, v, table, rows[i], &defines));
        }
    }
    if (defines) {
        tell_watches(v->catalog, database, NULL);
    }
    return ST_OK;
}

Status watch_note_write(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *old, const HeapValue *now)
{
    if (LIKELY(atomic_load(&v->catalog->n_watches) == 0) || table == CAT_rdb_projection_state ||
        (cat_table_defs[table].shared && table != CAT_rdb_storage)) {
        return ST_OK;
    }
    const HeapValue *row = now != NULL ? now : old;
    const Oid database = table == CAT_rdb_storage ? cat_get_oid(&row[rdb_storage_dbid]) : v->database;
    if (!is_watched(v->catalog, database)) {
        return ST_OK;
    }
    const ArenaMark mark = arena_mark(cx->arena);
    const Status st = note_write(cx, v, database, table, old, now);
    arena_rewind(cx->arena, mark);
    return st;
}

void catalog_watch_note_unrecorded(Catalog *c, Oid database)
{
    tell_watches(c, database, NULL);
}

/* ---- for the copy ---- */

Status catalog_watch_check(Ctx *cx, CatWatch *watch)
{
    mutex_lock(&watch->catalog->watches_mutex);
    const bool is_redefined = watch->is_redefined, has_overflowed = watch->has_overflowed;
    mutex_unlock(&watch->catalog->watches_mutex);
    if (is_redefined) {
        return err_set(cx->err, ST_OBJECT_IN_USE, "a definition has changed the database while it was copied");
    }
    if (has_overflowed) {
        return err_set(cx->err, ST_OBJECT_IN_USE, "large objects were written faster than they could be copied");
    }
    return ST_OK;
}

/* Keeps the keys of running writers, and appends those that have been noted since the last round began. */
static void begin_round(CatWatch *watch)
{
    Keys *round = &watch->round;
    round->n = watch->n_kept;
    watch->n_seen = watch->n_kept = 0;
    watch->running = TXN_NONE;
    mutex_lock(&watch->catalog->watches_mutex);
    const size_t n = watch->noted.n;
    if (round->n + n > KEYS_MAX || !VEC_RESERVE(round, n)) {
        watch->has_overflowed = true;
    } else if (n > 0) {
        memcpy(round->v + round->n, watch->noted.v, n * sizeof *round->v);
        round->n += n;
    }
    watch->noted.n = 0;
    mutex_unlock(&watch->catalog->watches_mutex);
}

static bool take_in_round(CatWatch *watch, Txn *txn, WatchedKey *out_key)
{
    while (watch->n_seen < watch->round.n) {
        const WatchedKey key = watch->round.v[watch->n_seen++];
        if (key.writer.v != watch->running.v && txn_outcome(txn, key.writer) != OUTCOME_RUNNING) {
            *out_key = key;
            return true;
        }
        watch->running = key.writer;
        watch->round.v[watch->n_kept++] = key;
    }
    return false;
}

void catalog_watch_take(CatWatch *watch, Txn *txn, WatchedKey *out_key, bool *out_is_found)
{
    *out_is_found = take_in_round(watch, txn, out_key);
    if (!*out_is_found) {
        begin_round(watch);
        *out_is_found = take_in_round(watch, txn, out_key);
    }
}
