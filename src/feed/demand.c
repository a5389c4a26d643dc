/*
 * feed/demand.c: which tables a group forwards to home (see forward.h).
 *
 * The demand is sent as a list of table_key, 8 bytes each.
 */
#include "catalog/objects/routine.h"
#include "catalog/shard/placement.h"
#include "feed/capture_int.h"
#include "feed/forward.h"

/* In place of a table's OID. */
enum { ALL_TABLES = 0, PUBLISHED_TABLES = 1 };

/* ---- in home ---- */

void feed_consumer_want_published(FeedConsumer *c)
{
    ASSERT(c->def.n_tables == 0);
    atomic_store(&c->wants_published, true);
}

static Status put_keys(void *out, FeedConsumer *c)
{
    const Oid unnamed = atomic_load(&c->wants_published) ? PUBLISHED_TABLES : ALL_TABLES;
    if (c->def.kind == FEED_MOVE || feed_consumer_is_lost(c)) {
        return ST_OK;
    }
    for (uint32_t i = 0; i == 0 || i < c->def.n_tables; i++) {
        const uint64_t key = table_key(c->def.database, c->def.n_tables > 0 ? c->def.tables[i] : unnamed);
        strbuf_append(out, &key, sizeof key);
    }
    return ST_OK;
}

Status feed_demand_put(Ctx *cx, Feed *f, StrBuf *out)
{
    TRY(feed_consumer_each(cx, f, put_keys, out));
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

/* ---- the copy ---- */

bool feed_demand_is_known(Feed *f, uint64_t *out_version)
{
    *out_version = atomic_load(&f->demand.version);
    return atomic_load(&f->demand.is_known);
}

static Status read_keys(Ctx *cx, Str demand, U64Map *io_keys)
{
    for (size_t at = 0; at < demand.len; at += sizeof(uint64_t)) {
        if (demand.len - at < sizeof(uint64_t) || load_u64(demand.p + at) == UINT64_MAX) {
            return err_set(cx->err, ST_PROTOCOL_VIOLATION, "malformed list of captured tables from another group");
        }
        TRY(u64map_put(io_keys, load_u64(demand.p + at), 0) ? ST_OK : ctx_nomem(cx, demand.len));
    }
    return ST_OK;
}

Status feed_demand_set(Ctx *cx, Feed *f, uint64_t version, Str demand)
{
    Demand *d = &f->demand;
    U64Map keys;
    u64map_init(&keys, f->budget);
    const Status st = read_keys(cx, demand, &keys);
    mutex_lock(&f->mutex);
    if (st == ST_OK && version == atomic_load(&d->version)) {
        const U64Map old = d->keys;
        d->keys = keys;
        keys = old;
        d->fetched_us = os_monotonic_us();
        atomic_store(&d->is_in_force, true);
        feed_wanted_changed(f); /* first, so that whoever finds it known looks its tables up again */
        atomic_store(&d->is_known, true);
    }
    mutex_unlock(&f->mutex);
    u64map_done(&keys);
    return st;
}

void feed_demand_forget(Feed *f, int64_t age_us)
{
    Demand *d = &f->demand;
    mutex_lock(&f->mutex);
    if (age_us == 0 || (atomic_load(&d->is_known) && os_monotonic_us() - d->fetched_us >= age_us)) {
        atomic_store(&d->is_known, false);
        atomic_fetch_add(&d->version, 1);
        feed_wanted_changed(f);
    }
    mutex_unlock(&f->mutex);
}

/* ---- one table ---- */

static bool is_demanded(const CaptureEnv *env, Oid table)
{
    uint64_t unused = 0;
    mutex_lock(&env->feed->mutex);
    const bool is = u64map_get(&env->feed->demand.keys, table_key(env->view->database, table), &unused);
    mutex_unlock(&env->feed->mutex);
    return is;
}

/* By its options, because a group that is younger than the table has no row of rdb_history for it. */
static Status has_history(const CaptureEnv *env, Oid table, bool *out_has)
{
    const Str prefix = STR_LIT("history=");
    const HeapValue key = cat_oid(table);
    CatRow row;
    const char **options = NULL;
    uint32_t n = 0;
    TRY(cat_find_one(env->cx, env->view, pg_class_oid_index, &key, 1, &row));
    TRY(row.values != NULL ? catalog_text_array(env->cx, &row.values[pg_class_reloptions], &options, &n) : ST_OK);
    *out_has = false;
    for (uint32_t i = 0; i < n; i++) {
        *out_has |= strncmp(options[i], prefix.p, prefix.len) == 0;
    }
    return ST_OK;
}

Status demand_has_table(const CaptureEnv *env, const CatRelation *rel, bool *out_has)
{
    Oid *ancestors = NULL;
    uint32_t n = 0;
    *out_has = false;
    if (!cat_is_distributed(rel) || !atomic_load(&env->feed->demand.is_in_force)) {
        return ST_OK;
    }
    *out_has = is_permanent_table(rel) &&
               (is_demanded(env, ALL_TABLES) || (rel->publishing != NULL && is_demanded(env, PUBLISHED_TABLES)));
    TRY(table_ancestors(env->cx, env->view, rel, &ancestors, &n));
    for (uint32_t i = 0; i <= n && !*out_has; i++) {
        const Oid table = i < n ? ancestors[i] : rel->oid;
        TRY(has_history(env, table, out_has));
        *out_has |= is_demanded(env, table);
    }
    return ST_OK;
}
