/*
 * catalog/objects/projection.c: the rows of rdb_projection and rdb_projection_state (projection.h).
 */
#include "catalog/objects/projection.h"

#include <openssl/sha.h>

#include "base/try.h"

/* A longer key is cut and ends with its SHA-256, and is then one byte longer than any that is kept whole. */
enum { WHOLE_KEY_BYTES = 96, STORED_KEY_BYTES = 1 + WHOLE_KEY_BYTES + 1 };
enum { BATCH_ROWS = 256 };

static HeapValue cat_u64(uint64_t value)
{
    return heap_i64((int64_t)value);
}

/* ---- projections ---- */

static Status find_projection(Ctx *cx, CatView *v, Oid view, CatRow *out)
{
    const HeapValue key = cat_oid(view);
    return cat_find_one(cx, v, rdb_projection_view_index, &key, 1, out);
}

Status catalog_projection(Ctx *cx, CatView *v, Oid view, CatProjection *out_projection)
{
    CatRow row = {0};
    TRY(find_projection(cx, v, view, &row));
    const HeapValue *r = row.values;
    *out_projection = (CatProjection){0};
    if (r != NULL) {
        const HeapValue *error = &r[rdb_projection_error];
        *out_projection = (CatProjection){.view = view,
                                          .position = {r[rdb_projection_position].u64},
                                          .consumer = r[rdb_projection_consumer].u64,
                                          .stamp = r[rdb_projection_stamp].u64,
                                          .filler = {r[rdb_projection_filler].u64},
                                          .filled_at = {r[rdb_projection_filled_at].u64},
                                          .error = error->state == HEAP_NULL ? (Str){0} : cat_get_str(error)};
    }
    return ST_OK;
}

Status catalog_projection_seen(Ctx *cx, CatView *v, Oid view, CatProjection *out_projection)
{
    v->fresh++; /* the read takes no snapshot of its own */
    const Status st = catalog_projection(cx, v, view, out_projection);
    v->fresh--;
    return st;
}

Status catalog_projections(Ctx *cx, CatView *v, const Oid **out_views, uint32_t *out_n)
{
    CatRowSet set = {0};
    TRY(cat_find(cx, v, rdb_projection_view_index, NULL, 0, &set));
    Oid *views = ARENA_ARRAY(cx->arena, Oid, set.n + 1u);
    if (views == NULL) {
        return ctx_nomem(cx, set.n * sizeof *views);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        views[i] = cat_get_oid(&set.rows[i].values[rdb_projection_view]);
    }
    *out_views = views;
    *out_n = set.n;
    return ST_OK;
}

Status catalog_set_projection(Ctx *cx, CatView *v, const CatProjection *p)
{
    CatRow row = {0};
    const HeapValue values[] = {[rdb_projection_view] = cat_oid(p->view),
                                [rdb_projection_position] = cat_u64(p->position.v),
                                [rdb_projection_consumer] = cat_u64(p->consumer),
                                [rdb_projection_stamp] = cat_u64(p->stamp),
                                [rdb_projection_filler] = cat_u64(p->filler.v),
                                [rdb_projection_filled_at] = cat_u64(p->filled_at.v),
                                [rdb_projection_error] = p->error.p != NULL ? cat_str(p->error) : heap_null()};
    TRY(find_projection(cx, v, p->view, &row));
    return row.values != NULL ? cat_update(cx, v, CAT_rdb_projection, &row, values)
                              : cat_insert(cx, v, CAT_rdb_projection, values);
}

Status catalog_drop_projection(Ctx *cx, CatView *v, Oid view)
{
    CatRow row = {0};
    TRY(find_projection(cx, v, view, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    TRY(cat_delete(cx, v, CAT_rdb_projection, &row));
    return catalog_state_clear(cx, v, view);
}

/* ---- state ---- */

/* The values of a row of rdb_projection_state. The first three are its key in the index. */
typedef struct StateRow {
    HeapValue values[rdb_projection_state_data + 1];
    char key[STORED_KEY_BYTES];
} StateRow;

static Status make_row(Ctx *cx, const CatStateKey *key, uint64_t place, Str data, StateRow *out)
{
    const bool is_cut = key->key.len > WHOLE_KEY_BYTES;
    const size_t kept = is_cut ? STORED_KEY_BYTES - 1 - SHA256_DIGEST_LENGTH : key->key.len;
    out->key[0] = (char)key->section;
    memcpy(out->key + 1, key->key.p, kept);
    if (is_cut &&
        SHA256((const unsigned char *)key->key.p, key->key.len, (unsigned char *)out->key + 1 + kept) == NULL) {
        return err_set(cx->err, ST_OUT_OF_MEMORY, "could not compute SHA-256");
    }
    out->values[rdb_projection_state_view] = cat_oid(key->view);
    out->values[rdb_projection_state_key] = cat_str((Str){out->key, is_cut ? STORED_KEY_BYTES : 1 + kept});
    out->values[rdb_projection_state_place] = cat_u64(place);
    out->values[rdb_projection_state_data] = data.p != NULL ? cat_str(data) : heap_null();
    return ST_OK;
}

static Str key_of(const HeapValue *values)
{
    return cat_get_str(&values[rdb_projection_state_key]);
}

Status catalog_state_get(Ctx *cx, CatView *v, const CatStateKey *key, Str *out_data)
{
    StateRow wanted;
    CatRow row = {0};
    TRY(make_row(cx, key, 0, (Str){0}, &wanted));
    TRY(cat_find_one(cx, v, rdb_projection_state_index, wanted.values, 3, &row));
    const bool has_data = row.values != NULL && row.values[rdb_projection_state_data].state == HEAP_PRESENT;
    *out_data = has_data ? cat_get_str(&row.values[rdb_projection_state_data]) : (Str){0};
    return ST_OK;
}

Status catalog_state_put(Ctx *cx, CatView *v, const CatStateKey *key, Str data)
{
    const ArenaMark mark = arena_mark(cx->arena);
    StateRow wanted;
    CatRow row = {0};
    TRY(make_row(cx, key, 0, data, &wanted));
    TRY(cat_find_one(cx, v, rdb_projection_state_index, wanted.values, 3, &row));
    if (row.values == NULL) {
        TRY(data.p != NULL ? cat_insert(cx, v, CAT_rdb_projection_state, wanted.values) : ST_OK);
    } else {
        TRY(data.p != NULL ? cat_update(cx, v, CAT_rdb_projection_state, &row, wanted.values)
                           : cat_delete(cx, v, CAT_rdb_projection_state, &row));
    }
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

Status catalog_state_add_place(Ctx *cx, CatView *v, const CatStateKey *key, uint64_t place)
{
    const ArenaMark mark = arena_mark(cx->arena);
    StateRow row;
    TRY(make_row(cx, key, place, (Str){0}, &row));
    TRY(cat_insert(cx, v, CAT_rdb_projection_state, row.values));
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

Status catalog_state_take_places(Ctx *cx, CatView *v, const CatStateKey *key, uint32_t n, uint64_t *out_places)
{
    const ArenaMark mark = arena_mark(cx->arena);
    StateRow wanted;
    CatRowSet set = {0};
    ASSERT(n > 0);
    TRY(make_row(cx, key, 0, (Str){0}, &wanted));
    TRY(cat_find_last(cx, v, rdb_projection_state_index, wanted.values, 2, n, &set));
    TRY(set.n == n && str_eq(key_of(set.rows[n - 1].values), key_of(wanted.values)) ? ST_OK : ST_RETRY);
    for (uint32_t i = 0; i < n; i++) {
        out_places[i] = set.rows[i].values[rdb_projection_state_place].u64;
        TRY(cat_delete(cx, v, CAT_rdb_projection_state, &set.rows[i]));
    }
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

/* Calls fn for the entries of the sections from `last` down to `first`, a batch at a time. */
static Status each_row(Ctx *cx, CatView *v, Oid view, uint8_t first, uint8_t last,
                       Status (*fn)(void *arg, Ctx *cx, CatView *v, const CatRow *row), void *arg)
{
    char key[STORED_KEY_BYTES + 1];
    memset(key, UINT8_MAX, sizeof key);
    key[0] = (char)last;
    HeapValue bound[] = {cat_oid(view), cat_str((Str){key, sizeof key}), cat_u64(0)};
    for (const ArenaMark mark = arena_mark(cx->arena);; arena_rewind(cx->arena, mark)) {
        CatRowSet set = {0};
        TRY(ctx_poll(cx));
        TRY(cat_find_last(cx, v, rdb_projection_state_index, bound, ARRAY_LEN(bound), BATCH_ROWS, &set));
        uint32_t n = 0;
        for (; n < set.n && (uint8_t)key_of(set.rows[n].values).p[0] >= first; n++) {
            TRY(fn(arg, cx, v, &set.rows[n]));
        }
        if (n < BATCH_ROWS) {
            return ST_OK;
        }
        const HeapValue *done = set.rows[n - 1].values;
        ASSERT(key_of(done).len <= sizeof key);
        bound[1] = cat_str((Str){memcpy(key, key_of(done).p, key_of(done).len), key_of(done).len});
        bound[2] = cat_u64(done[rdb_projection_state_place].u64 - 1);
    }
}

typedef struct DataReader {
    Status (*fn)(void *arg, Str data);
    void *arg;
} DataReader;

static Status read_data(void *arg, Ctx *cx, CatView *v, const CatRow *row)
{
    const DataReader *reader = arg;
    const HeapValue *data = &row->values[rdb_projection_state_data];
    (void)cx, (void)v;
    return data->state == HEAP_PRESENT ? reader->fn(reader->arg, cat_get_str(data)) : ST_RETRY;
}

Status catalog_state_each(Ctx *cx, CatView *v, Oid view, uint8_t section, Status (*fn)(void *arg, Str data), void *arg)
{
    return each_row(cx, v, view, section, section, read_data, &(DataReader){fn, arg});
}

static Status delete_row(void *arg, Ctx *cx, CatView *v, const CatRow *row)
{
    (void)arg;
    return cat_delete(cx, v, CAT_rdb_projection_state, row);
}

Status catalog_state_clear(Ctx *cx, CatView *v, Oid view)
{
    return each_row(cx, v, view, 0, UINT8_MAX, delete_row, NULL);
}
