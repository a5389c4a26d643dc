/*
 * session/cluster/cluster_key.c: see cluster_key.h.
 */
#include "session/cluster/cluster_key.h"

#include <inttypes.h>

#include "base/rng.h"
#include "catalog/shard/placement.h"
#include "session/cluster/group_ops.h"
#include "session/core.h"
#include "session/replica/engine_cluster.h"

typedef struct KeyName {
    Str schema, table, value;
    GroupId owner; /* once it is looked up */
} KeyName;

static Status parse(Ctx *cx, Str key, KeyName *out_name)
{
    const char *colon = memchr(key.p, ':', key.len);
    if (colon == NULL || !utf8_valid(key.p, key.len, NULL)) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "it must have the form TABLE:VALUE, in UTF-8");
    }
    const char *dot = memchr(key.p, '.', (size_t)(colon - key.p)), *table = dot != NULL ? dot + 1 : key.p;
    *out_name = (KeyName){.schema = dot != NULL ? (Str){key.p, (size_t)(dot - key.p)} : STR_LIT("public"),
                          .table = {table, (size_t)(colon - table)},
                          .value = {colon + 1, (size_t)(key.p + key.len - colon - 1)}};
    const bool fits = out_name->schema.len <= CAT_NAME_MAX && out_name->table.len <= CAT_NAME_MAX;
    return fits ? ST_OK : err_set(cx->err, ST_NAME_TOO_LONG, "a name is too long");
}

static Status find_owner(Ctx *cx, const CatRelation *rel, Str text, GroupId *out_group)
{
    if (!cat_is_distributed(rel)) {
        return err_set(cx->err, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a distributed table", rel->name);
    }
    const CatColocation *c = &rel->placement->colocation;
    if (c->key_type != OID_INT8 && c->key_type != OID_TEXT && c->key_type != OID_UUID) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "the key of \"%s\" is no integer, text or uuid", rel->name);
    }
    const ValueType type = value_type_of(c->key_type);
    FnCtx fx = {.cx = cx, .arena = cx->arena, .facts = &session_facts_default};
    union {
        Uuid uuid;
        StrView text;
    } value;
    TRY(type_in(&fx, &type, text, cx->arena, &value));
    *out_group = c->owners[shard_of_key(&type, &value, c->n_shards)];
    return ST_OK;
}

static Status look_up(void *key_name, Ctx *cx, CatView *v)
{
    KeyName *name = key_name;
    CatObject schema;
    CatRelation *rel = NULL;
    Oid table = 0;
    TRY(catalog_object_named(cx, v, CAT_SCHEMA, 0, name->schema, &schema));
    TRY(schema.oid != 0 ? catalog_relation_oid(cx, v, schema.oid, name->table, &table) : ST_OK);
    Status st = table != 0 ? catalog_relation(cx, v, table, &rel) : ST_UNDEFINED_TABLE;
    if (st == ST_UNDEFINED_TABLE) {
        return err_set(cx->err, st, "relation \"%.*s.%.*s\" does not exist", (int)name->schema.len, name->schema.p,
                       (int)name->table.len, name->table.p);
    }
    if (st == ST_OK) {
        st = find_owner(cx, rel, name->value, &name->owner);
    }
    catalog_release(rel);
    return st;
}

static Status read_database(Ctx *cx, Catalog *catalog, Oid database, Status (*fn)(void *arg, Ctx *cx, CatView *v),
                            void *arg)
{
    CatView view;
    Txn *txn = NULL;
    TRY(catalog_view_init(cx, catalog, database, OID_ADMIN, &view));
    Status st = txn_begin(cx, catalog_txns(catalog), TXN_READ_COMMITTED, true, 0, &txn);
    if (st == ST_OK) {
        catalog_view_begin(&view, txn);
        st = fn(arg, cx, &view);
        (void)catalog_abort(cx, &view);
    }
    catalog_view_done(&view);
    return st;
}

static Status takes_clients(Ctx *cx, CatView *shared, GroupId group, bool *out)
{
    CatGroup *groups = NULL;
    uint32_t n = 0;
    TRY(catalog_groups(cx, shared, &groups, &n));
    *out = group == GROUP_HOME;
    for (uint32_t i = 0; i < n; i++) {
        *out |= groups[i].id == group && groups[i].state == GROUP_ACTIVE;
    }
    return ST_OK;
}

/* The lock keeps the database from being dropped. */
Status cluster_key_group(Ctx *cx, CatView *shared, Oid database, Str key, GroupId *out_group)
{
    const LockTag tag = lock_tag_object(0, cat_table_defs[CAT_pg_database].oid, database);
    KeyName name = {0};
    bool is_open = false;
    TRY(parse(cx, key, &name));
    const Status st = lock_acquire(cx, txn_lock_owner(shared->txn), &tag, LOCK_ACCESS_SHARE, LOCK_TRY, -1);
    TRY(st == ST_WOULD_BLOCK ? err_set(cx->err, ST_LOCK_NOT_AVAILABLE, "the database is being changed") : st);
    TRY(read_database(cx, shared->catalog, database, look_up, &name));
    TRY(takes_clients(cx, shared, name.owner, &is_open));
    *out_group = is_open ? name.owner : 0;
    return ST_OK;
}

/* ---- for a session, outside its transactions ---- */

typedef struct Search {
    Oid database;
    Str key;
    GroupId owner;
    uint64_t hash;
} Search;

static Status search_catalog(Session *s, Status (*fn)(void *search, Ctx *cx, CatView *shared), Search *search,
                             Error *err)
{
    Ctx cx;
    err_clear(err);
    ctx_init(&cx, err, &s->budget, NULL);
    search->database = s->view.database;
    return engine_transact(&cx, s->engine, fn, search, NULL);
}

static Status search_key(void *arg, Ctx *cx, CatView *shared)
{
    Search *search = arg;
    return cluster_key_group(cx, shared, search->database, search->key, &search->owner);
}

/* A wrong place costs only time, and a pool may connect before a migration has made the table. */
void cluster_key_check(Session *s)
{
    Search search = {.key = setting_str(s->settings, SETTING_cluster_key)};
    Error err;
    if (UNLIKELY(search.key.len > 0) && !s->own->options.internal && s->view.database != 0 &&
        search_catalog(s, search_key, &search, &err) != ST_OK) {
        session_notice(s, "WARNING", ST_INVALID_PARAMETER_VALUE, NULL, "cluster_key has no effect: %s", err.message);
    }
}

GroupId cluster_key_owner(Session *s)
{
    Error ignored;
    StrBuf key;
    strbuf_init(&key, &s->budget);
    setting_reset_text(s->settings, SETTING_cluster_key, &key);
    Search search = {.key = strbuf_str(&key)};
    const bool is_found = !key.failed && search_catalog(s, search_key, &search, &ignored) == ST_OK;
    strbuf_done(&key);
    return is_found ? search.owner : 0;
}

static Status hash_owners(void *search, Ctx *cx, CatView *v)
{
    CatColocation *all = NULL;
    uint32_t n = 0;
    TRY(catalog_colocations(cx, v, &all, &n));
    for (uint32_t i = 0; i < n; i++) {
        for (uint32_t k = 0; k < all[i].n_shards; k++) {
            ((Search *)search)->hash += mix64((uint64_t)(all[i].first_shard + k) << 32 | all[i].owners[k]);
        }
    }
    return ST_OK;
}

static Status search_shards(void *search, Ctx *cx, CatView *shared)
{
    return read_database(cx, shared->catalog, ((Search *)search)->database, hash_owners, search);
}

/* After a failure the next call tries again. */
bool cluster_map_has_changed(Session *s, StrBuf *out_version)
{
    SessionPrivate *own = s->own;
    const EngineCluster *cluster = s->engine->cluster;
    if (own->block.begun || cluster->groups == NULL || s->view.database == 0) {
        return false;
    }
    const uint32_t leaders = cluster->groups->leaders_hash(cluster->groups_arg);
    const uint64_t definitions = atomic_load(&s->engine->definitions) + 1;
    if (leaders == 0 && own->cluster.map_version.told == 0) {
        return false;
    }
    if (own->cluster.map_version.definitions != definitions) {
        Search search = {0};
        Error ignored;
        if (search_catalog(s, search_shards, &search, &ignored) != ST_OK) {
            return false;
        }
        own->cluster.map_version.definitions = definitions;
        own->cluster.map_version.shards = search.hash;
    }
    const uint64_t version = mix64(own->cluster.map_version.shards + leaders) | 1;
    if (version == own->cluster.map_version.told) {
        return false;
    }
    own->cluster.map_version.told = version;
    strbuf_printf(out_version, "%016" PRIx64, version);
    return true;
}
