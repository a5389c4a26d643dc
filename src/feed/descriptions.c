/*
 * feed/descriptions.c: the stored descriptions, which changes refer to by number.
 *
 * Key idea: a description is committed by a transaction of its own before its first use, so all writers can share it
 * and no writer's rollback removes it. Writers hold it until their transaction ends. Once nobody holds it and no
 * transaction is prepared, its row gets the position of the newest commit, and is deleted when the store no longer
 * keeps that commit (F4).
 */
#include "base/minmax.h"
#include "base/rng.h"
#include "feed/feed_int.h"
#include "txn/prepared/prepared.h"

static uint64_t hash_of(Str bytes)
{
    uint64_t hash = bytes.len;
    for (size_t i = 0; i < bytes.len; i += 8) {
        hash = mix64(hash ^ load_few(bytes.p + i, MIN(bytes.len - i, 8)));
    }
    return hash >> 1;
}

static Description *find(const U64Map *map, uint64_t key)
{
    uint64_t value = 0;
    return u64map_get(map, key, &value) ? (Description *)(uintptr_t)value : NULL;
}

/* ---- writers ---- */

static Status insert_row(void *arg, Ctx *cx, CatView *v)
{
    const Description *d = arg;
    const HeapValue values[] = {heap_i64((int64_t)d->id), heap_i64(0), heap_string(d->bytes, (uint32_t)d->len)};
    return cat_insert(cx, v, CAT_rdb_description, values);
}

static Status add(Ctx *cx, Feed *f, Str bytes, uint64_t hash, Description **out)
{
    Description *d = mem_alloc(f->budget, sizeof *d + bytes.len);
    if (d == NULL) {
        return ctx_nomem(cx, bytes.len);
    }
    *d = (Description){.id = feed_new_id(f), .hash = hash, .references = 1, .len = bytes.len};
    memcpy(d->bytes, bytes.p, bytes.len);
    mutex_lock(&f->mutex);
    const bool is_listed = u64map_put(&f->descriptions, d->id, (uintptr_t)d);
    mutex_unlock(&f->mutex);
    if (!is_listed) {
        mem_free(f->budget, d, sizeof *d + bytes.len);
        return ctx_nomem(cx, sizeof *d);
    }
    Status st = feed_transact(cx, f, insert_row, d);
    mutex_lock(&f->mutex);
    if (st == ST_OK && !u64map_put(&f->descriptions_by_hash, hash, (uintptr_t)d)) {
        st = ctx_nomem(cx, sizeof *d);
    }
    d->references -= st != ST_OK;
    mutex_unlock(&f->mutex);
    if (st == ST_OK) {
        *out = d;
    }
    return st;
}

Status description_hold(Ctx *cx, Feed *f, Str bytes, Description **out)
{
    const uint64_t hash = hash_of(bytes);
    mutex_lock(&f->mutex);
    Description *d = find(&f->descriptions_by_hash, hash);
    const bool is_there = d != NULL && str_eq(bytes, (Str){d->bytes, d->len});
    if (is_there) {
        d->references++;
        d->is_idle = false;
        *out = d;
    }
    mutex_unlock(&f->mutex);
    return is_there ? ST_OK : add(cx, f, bytes, hash, out);
}

void description_release(Feed *f, Description *d)
{
    if (d != NULL) {
        mutex_lock(&f->mutex);
        ASSERT(d->references > 0);
        d->references--;
        mutex_unlock(&f->mutex);
    }
}

/* ---- opening, tidying, closing ---- */

static Status note_id(void *arg, Ctx *cx, const CatRow *row)
{
    Feed *f = arg;
    const uint64_t id = row->values[rdb_description_id].u64;
    (void)cx;
    f->next_id = id >= f->next_id ? id + 1 : f->next_id;
    return ST_OK;
}

Status descriptions_load(Ctx *cx, Feed *f, CatView *v)
{
    return cat_scan(cx, v, CAT_rdb_description, note_id, f);
}

/* Frees the descriptions that no writer has held since the last call. */
static void forget_idle(Feed *f)
{
    VEC(Description *) idle = {.budget = f->budget};
    uint64_t id = 0, value = 0;
    mutex_lock(&f->mutex);
    for (size_t cursor = 0; u64map_next(&f->descriptions, &cursor, &id, &value);) {
        Description *d = (Description *)(uintptr_t)value;
        if (d->is_idle && !VEC_PUSH(&idle, d)) {
            break; /* the rest goes next time */
        }
        d->is_idle = d->references == 0;
    }
    for (size_t i = 0; i < idle.n; i++) {
        Description *d = idle.v[i];
        (void)u64map_remove(&f->descriptions, d->id, NULL);
        if (find(&f->descriptions_by_hash, d->hash) == d) {
            (void)u64map_remove(&f->descriptions_by_hash, d->hash, NULL);
        }
        mem_free(f->budget, d, sizeof *d + d->len);
    }
    mutex_unlock(&f->mutex);
    VEC_DONE(&idle);
}

typedef struct Tidying {
    Feed *feed;
    CatView *view;
    bool any_prepared;
} Tidying;

static Status note_prepared(void *arg, const PreparedInfo *info)
{
    (void)info;
    ((Tidying *)arg)->any_prepared = true;
    return ST_OK;
}

static Status tidy_row(void *arg, Ctx *cx, const CatRow *row)
{
    Tidying *t = arg;
    Feed *f = t->feed;
    const Lsn last_use = {row->values[rdb_description_last_use].u64};
    if (last_use.v != 0) {
        return lsn_le(last_use, feed_kept(f).position) ? cat_delete(cx, t->view, CAT_rdb_description, row) : ST_OK;
    }
    mutex_lock(&f->mutex);
    const bool is_held = find(&f->descriptions, row->values[rdb_description_id].u64) != NULL;
    mutex_unlock(&f->mutex);
    if (is_held || t->any_prepared) {
        return ST_OK;
    }
    const CatSet retired = {rdb_description_last_use, heap_i64((int64_t)feed_last_position(f).v)};
    return cat_set(cx, t->view, CAT_rdb_description, row, &retired, 1);
}

static Status tidy_rows(void *arg, Ctx *cx, CatView *v)
{
    Tidying *t = arg;
    t->view = v;
    return cat_scan(cx, v, CAT_rdb_description, tidy_row, t);
}

Status descriptions_tidy(Ctx *cx, Feed *f)
{
    Tidying t = {.feed = f};
    forget_idle(f);
    TRY(prepared_each(cx, f->txns, note_prepared, &t));
    return feed_transact(cx, f, tidy_rows, &t);
}

void descriptions_done(Feed *f)
{
    uint64_t id = 0, value = 0;
    for (size_t cursor = 0; u64map_next(&f->descriptions, &cursor, &id, &value);) {
        Description *d = (Description *)(uintptr_t)value;
        mem_free(f->budget, d, sizeof *d + d->len);
    }
    u64map_done(&f->descriptions);
    u64map_done(&f->descriptions_by_hash);
}
