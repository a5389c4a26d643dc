/*
 * catalog/objects/oids.c: giving out OIDs (see oids.h).
 *
 * Counts are reserved in batches by transactions of their own. They need not be durable before an OID is used: the user's
 * transaction commits later in the same log, so if it survives, so does the reservation.
 */
#include "catalog/objects/oids.h"

#include "base/minmax.h"
#include "base/testing/planted.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/shard/whole.h"
#include "catalog/upgrade/features.h"
#include "types/extensions/extension.h"

enum { OID_BATCH = 256, COUNTER_OID = 1, ROUND_OIDS = OID_EXTENSION_FIRST - OID_FIRST_NORMAL };

/* ---- rdb_counter ---- */

static Status read_counter(Ctx *cx, CatView *v, CatRow *out_row, uint64_t *out_count)
{
    const HeapValue key = cat_int4(COUNTER_OID);
    TRY(cat_find_one(cx, v, rdb_counter_id_index, &key, 1, out_row));
    *out_count = out_row->values != NULL ? out_row->values[rdb_counter_value].u64 : OID_FIRST_NORMAL;
    return ST_OK;
}

static Status write_counter(Ctx *cx, CatView *v, const CatRow *row, uint64_t count)
{
    const HeapValue next[] = {[rdb_counter_id] = cat_int4(COUNTER_OID), [rdb_counter_value] = heap_i64((int64_t)count)};
    return row->values != NULL ? cat_update(cx, v, CAT_rdb_counter, row, next)
                               : cat_insert(cx, v, CAT_rdb_counter, next);
}

Status catalog_skip_oids(Ctx *cx, CatView *v, Oid highest)
{
    CatRow row;
    uint64_t count = 0;
    TRY(read_counter(cx, v, &row, &count));
    return highest < count ? ST_OK : write_counter(cx, v, &row, (uint64_t)highest + 1);
}

Status catalog_retire_oid(Ctx *cx, CatView *v, Oid oid)
{
    const HeapValue row[] = {[rdb_counter_id] = cat_int4((int32_t)oid), [rdb_counter_value] = heap_i64(0)};
    return oid >= OID_FIRST_NORMAL ? cat_insert(cx, v, CAT_rdb_counter, row) : ST_OK;
}

static Status advance_counter(Ctx *cx, CatView *v, uint32_t n, uint64_t *out_first)
{
    CatRow row;
    TRY(read_counter(cx, v, &row, out_first));
    if (PLANTED("oids_wrap_round")) {
        *out_first = MAX(*out_first, (uint64_t)OID_EXTENSION_FIRST);
    }
    return write_counter(cx, v, &row, *out_first + n);
}

static Status reserve_locked(Ctx *cx, Catalog *c, uint32_t n, uint64_t *out_first)
{
    CatView v;
    TRY(ctx_poll(cx));
    TRY(internal_begin(cx, c, 0, &v));
    return internal_end(cx, &v, advance_counter(cx, &v, n, out_first));
}

Status catalog_lend_oids(Ctx *cx, Catalog *c, uint64_t *out_first)
{
    ASSERT(c->group == GROUP_HOME);
    mutex_lock(&c->oid_mutex);
    const Status st = reserve_locked(cx, c, LENT_OIDS, out_first);
    mutex_unlock(&c->oid_mutex);
    return st;
}

/* Outside the home group it returns ST_END, with no error recorded, if no range has been borrowed. */
static Status reserve_batch_locked(Ctx *cx, Catalog *c)
{
    uint64_t first = 0;
    if (c->group != GROUP_HOME) {
        if (c->spare_oids == 0) {
            return ST_END;
        }
        c->next_oid = c->spare_oids;
        c->oid_end = c->spare_oids + LENT_OIDS;
        c->spare_oids = 0;
        return ST_OK;
    }
    TRY(reserve_locked(cx, c, OID_BATCH, &first));
    c->next_oid = first;
    c->oid_end = first + OID_BATCH;
    return ST_OK;
}

/* ---- the next OID ---- */

static Oid oid_of_count(uint64_t count)
{
    return (Oid)(OID_FIRST_NORMAL + (count - OID_FIRST_NORMAL) % ROUND_OIDS);
}

void oid_window_free(Catalog *c)
{
    if (c->oid_window != NULL) {
        u64map_done(&c->oid_window->databases);
        mem_free(c->budget, c->oid_window, sizeof *c->oid_window);
    }
}

/* A window ends with its round. */
static Status move_window(Ctx *cx, Catalog *c, OidWindow *w, uint64_t count)
{
    CatView v;
    u64map_done(&w->databases);
    *w = (OidWindow){.first_count = count, .end_count = count, .first = oid_of_count(count)};
    u64map_init(&w->databases, c->budget);
    const uint32_t left = OID_EXTENSION_FIRST - w->first;
    TRY(internal_begin(cx, c, 0, &v));
    TRY(internal_end(cx, &v, oid_window_fill(cx, &v, w)));
    w->end_count += MIN(left, WINDOW_OIDS);
    return ST_OK;
}

static Status read_database_once(Ctx *cx, Catalog *c, OidWindow *w, Oid database)
{
    CatView v;
    if (database == 0 || u64map_get(&w->databases, database, &(uint64_t){0})) {
        return ST_OK;
    }
    TRY(internal_begin(cx, c, 0, &v));
    return internal_end(cx, &v, oid_window_add_database(cx, &v, database, w));
}

static Status is_in_use_locked(Ctx *cx, Catalog *c, Oid database, uint64_t count, bool *out_is)
{
    if (c->oid_window == NULL) {
        c->oid_window = mem_alloc0(c->budget, sizeof *c->oid_window);
        if (c->oid_window == NULL) {
            return ctx_nomem(cx, sizeof *c->oid_window);
        }
        u64map_init(&c->oid_window->databases, c->budget);
    }
    OidWindow *w = c->oid_window;
    TRY(count >= w->end_count ? move_window(cx, c, w, count) : ST_OK);
    TRY(read_database_once(cx, c, w, database));
    const uint64_t at = count - w->first_count;
    ASSERT(at < WINDOW_OIDS);
    *out_is = (w->used[at / 64] >> at % 64 & 1) != 0;
    return ST_OK;
}

static Status next_oid_locked(Ctx *cx, Catalog *c, Oid database, Oid *out_oid)
{
    for (uint32_t tries = 0; tries < ROUND_OIDS; tries++) {
        bool is_in_use = false;
        TRY(c->next_oid == c->oid_end ? reserve_batch_locked(cx, c) : ST_OK);
        TRY(c->next_oid >= OID_EXTENSION_FIRST ? is_in_use_locked(cx, c, database, c->next_oid, &is_in_use) : ST_OK);
        const Oid oid = oid_of_count(c->next_oid++);
        if (!is_in_use) {
            *out_oid = oid;
            return ST_OK;
        }
    }
    return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "all object identifiers are in use");
}

Status catalog_peek_oid(Ctx *cx, CatView *v, Oid *out_oid)
{
    CatRow row;
    uint64_t count = 0;
    TRY(read_counter(cx, v, &row, &count));
    *out_oid = oid_of_count(count);
    return ST_OK;
}

/* ---- borrowing ---- */

void catalog_set_oid_lender(Catalog *c, CatOidLender *borrow, void *arg)
{
    c->borrow_oids = borrow;
    c->borrow_arg = arg;
}

/* The counts must rise for the window's sake, so a range that another thread has overtaken is dropped. */
static Status borrow_range(Ctx *cx, Catalog *c, bool waits)
{
    uint64_t first = 0;
    TRY(c->borrow_oids(c->borrow_arg, cx, waits, &first));
    mutex_lock(&c->oid_mutex);
    if (c->spare_oids == 0 && first >= c->oid_end) {
        c->spare_oids = first;
    }
    mutex_unlock(&c->oid_mutex);
    return ST_OK;
}

/* A failure does no harm, because the group still has OIDs. */
static void borrow_ahead(const Ctx *cx, Catalog *c)
{
    Error ignored;
    Ctx quiet = *cx;
    err_clear(&ignored);
    quiet.err = &ignored;
    (void)!borrow_range(&quiet, c, false);
}

static Status next_borrowed_oid(Ctx *cx, Catalog *c, Oid database, Oid *out_oid)
{
    enum { OIDS_BETWEEN_ATTEMPTS = LENT_OIDS / 8 };
    for (;;) {
        mutex_lock(&c->oid_mutex);
        const Status st = next_oid_locked(cx, c, database, out_oid);
        const uint64_t left = c->oid_end - c->next_oid;
        const bool is_low = c->spare_oids == 0 && left <= LENT_OIDS / 2 && left % OIDS_BETWEEN_ATTEMPTS == 0;
        mutex_unlock(&c->oid_mutex);
        if (st == ST_OK && is_low) {
            borrow_ahead(cx, c);
        }
        if (st != ST_END) {
            return st;
        }
        TRY(borrow_range(cx, c, true));
    }
}

/* `database` is 0 for a shared object. */
static Status new_oid(Ctx *cx, Catalog *c, Oid database, Oid *out_oid)
{
    if (c->group != GROUP_HOME) {
        return c->borrow_oids != NULL && feature_is_active(c, FEATURE_PLACED_DATABASES)
                   ? next_borrowed_oid(cx, c, database, out_oid)
                   : whole_require_home(cx, &(CatView){.catalog = c}, "creating an object");
    }
    mutex_lock(&c->oid_mutex);
    const Status st = next_oid_locked(cx, c, database, out_oid);
    mutex_unlock(&c->oid_mutex);
    return st;
}

Status catalog_new_oid(Ctx *cx, Catalog *c, Oid *out_oid)
{
    return new_oid(cx, c, 0, out_oid);
}

Status catalog_new_local_oid(Ctx *cx, const CatView *v, Oid *out_oid)
{
    return new_oid(cx, v->catalog, v->database, out_oid);
}
