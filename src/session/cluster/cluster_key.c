/*
 * session/cluster/cluster_key.c: see cluster_key.h.
 */
#include "session/cluster/cluster_key.h"

#include "catalog/shard/placement.h"
#include "session/core.h"

typedef struct KeyName {
    Str schema, table, value;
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

static Status look_up(Ctx *cx, CatView *v, const KeyName *name, GroupId *out_group)
{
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
    st = st == ST_OK ? find_owner(cx, rel, name->value, out_group) : st;
    catalog_release(rel);
    return st;
}

static Status look_up_in(Ctx *cx, Catalog *catalog, Oid database, const KeyName *name, GroupId *out_group)
{
    CatView view;
    Txn *txn = NULL;
    TRY(catalog_view_init(cx, catalog, database, OID_ADMIN, &view));
    Status st = txn_begin(cx, catalog_txns(catalog), TXN_READ_COMMITTED, true, 0, &txn);
    if (st == ST_OK) {
        catalog_view_begin(&view, txn);
        st = look_up(cx, &view, name, out_group);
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
    GroupId owner = 0;
    bool is_open = false;
    TRY(parse(cx, key, &name));
    const Status st = lock_acquire(cx, txn_lock_owner(shared->txn), &tag, LOCK_ACCESS_SHARE, LOCK_TRY, -1);
    TRY(st == ST_WOULD_BLOCK ? err_set(cx->err, ST_LOCK_NOT_AVAILABLE, "the database is being changed") : st);
    TRY(look_up_in(cx, shared->catalog, database, &name, &owner));
    TRY(takes_clients(cx, shared, owner, &is_open));
    *out_group = is_open ? owner : 0;
    return ST_OK;
}

static Status check_key(void *session, Ctx *cx, CatView *shared)
{
    const Session *s = session;
    GroupId group = 0;
    return cluster_key_group(cx, shared, s->view.database, setting_str(s->settings, SETTING_cluster_key), &group);
}

/* A wrong place costs only time, and a pool may connect before a migration has made the table. */
void cluster_key_check(Session *s)
{
    Error err;
    Ctx cx;
    Lsn gate;
    if (LIKELY(setting_str(s->settings, SETTING_cluster_key).len == 0) || s->own->options.internal ||
        s->view.database == 0) {
        return;
    }
    err_clear(&err);
    ctx_init(&cx, &err, &s->budget, NULL);
    if (engine_transact(&cx, s->engine, check_key, s, &gate) != ST_OK) {
        session_notice(s, "WARNING", ST_INVALID_PARAMETER_VALUE, NULL, "cluster_key has no effect: %s", err.message);
    }
}
