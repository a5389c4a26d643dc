/*
 * session/replica/reads.c: see reads.h.
 */
#include "session/replica/reads.h"

#include "catalog/shard/database_owner.h"
#include "catalog/upgrade/features.h"
#include "session/cluster/cluster_key.h"
#include "session/cluster/distribution.h"
#include "settings/value.h"
#include "types/array/array.h"
#include "txn/shared/follow.h"

SessionReadState session_read_state(const Session *s)
{
    const Block *b = &s->own->block;
    const bool has_begun = s->txn != NULL;
    return (SessionReadState){
        .n_ended = b->n_ended - s->own->cluster.n_confirmed,
        .staleness_us = 1000 * setting_i64(s->settings, SETTING_cluster_max_staleness),
        .has_begun = has_begun,
        .has_written = has_begun && (txn_id(s->txn).v != 0 || (b->state == BLOCK_OPEN && session_wrote_remotely(s))),
        .has_failed = b->state == BLOCK_FAILED,
    };
}

Status engine_wait_parts(Ctx *cx, Engine *e, Lsn lsn, int64_t staleness_us, int64_t timeout_us)
{
    return txn_wait_parts(cx, e->txns, lsn, staleness_us, timeout_us);
}

typedef struct RoutingSearch {
    Str user, database;
    Str asked_key, stored_key;
    LoginRouting found;
} RoutingSearch;

/* An entry is "name=value". NULL: it is of another setting. */
static Str entry_value(Str entry, SettingId id)
{
    const Str name = str_from(setting_defs[id].name);
    const bool is_it =
        entry.len > name.len && entry.p[name.len] == '=' && str_eq_ascii_nocase((Str){entry.p, name.len}, name);
    return is_it ? (Str){entry.p + name.len + 1, entry.len - name.len - 1} : (Str){0};
}

static void read_entry(Str entry, SettingId id, int64_t *io_value)
{
    const Str text = entry_value(entry, id);
    SettingValue value;
    if (text.p != NULL && setting_read(&setting_defs[id], text, NULL, NULL, &value) == ST_OK) {
        *io_value = value.i;
    }
}

/* Applies the routing settings that pg_db_role_setting has for this database and role. 0 stands for all. */
static Status read_stored(Ctx *cx, CatView *v, Oid database, Oid role, RoutingSearch *s)
{
    const HeapValue key[2] = {cat_oid(database), cat_oid(role)};
    CatRow row;
    ArrayView list;
    TRY(cat_find_one(cx, v, pg_db_role_setting_databaseid_rol_index, key, 2, &row));
    if (row.values == NULL || row.values[pg_db_role_setting_setconfig].state != HEAP_PRESENT) {
        return ST_OK;
    }
    const Str bytes = cat_get_str(&row.values[pg_db_role_setting_setconfig]);
    const StrView view = strview_make(bytes.p, (uint32_t)bytes.len);
    array_view(&view, &list);
    for (uint32_t i = 0; i < list.n; i++) {
        StrView entry;
        array_element(&list, i, &entry);
        read_entry(strview_str(&entry), SETTING_cluster_route, &s->found.route);
        read_entry(strview_str(&entry), SETTING_cluster_max_staleness, &s->found.staleness_ms);
        const Str named = entry_value(strview_str(&entry), SETTING_cluster_key);
        if (named.p != NULL) {
            s->stored_key = (Str){arena_strndup(cx->arena, named.p, named.len), named.len};
            TRY(s->stored_key.p != NULL ? ST_OK : ctx_nomem(cx, named.len));
        }
    }
    return ST_OK;
}

/* A client that has not logged in learns nothing of a failure. Its session warns it afterwards. */
static void find_group(Ctx *cx, CatView *v, Oid database, RoutingSearch *s)
{
    const Str key = s->asked_key.p != NULL ? s->asked_key : s->stored_key;
    if (key.len > 0 && database != 0 && feature_is_active(v->catalog, FEATURE_CLUSTER_KEY) &&
        cluster_key_group(cx, v, database, key, &s->found.group) != ST_OK) {
        err_clear(cx->err);
    }
}

/* Applies the stored routing settings in the order in which a session does, and finds the group of the cluster key. */
static Status search_routing(void *search, Ctx *cx, CatView *v)
{
    RoutingSearch *s = search;
    CatObject role, database;
    CatDatabaseOwner placed;
    TRY(catalog_object_named(cx, v, CAT_ROLE, 0, s->user, &role));
    TRY(catalog_object_named(cx, v, CAT_DATABASE, 0, s->database, &database));
    TRY(read_stored(cx, v, 0, 0, s));
    TRY(database.oid != 0 ? read_stored(cx, v, database.oid, 0, s) : ST_OK);
    TRY(role.oid != 0 ? read_stored(cx, v, 0, role.oid, s) : ST_OK);
    TRY(database.oid != 0 && role.oid != 0 ? read_stored(cx, v, database.oid, role.oid, s) : ST_OK);
    TRY(catalog_database_owner(cx, v, database.oid, &placed));
    s->found.owner = placed.owner;
    if (placed.owner == OWNER_NONE) {
        find_group(cx, v, database.oid, s);
    }
    return ST_OK;
}

Status engine_login_routing(Ctx *cx, Engine *e, Str user, Str database, Str key, LoginRouting *out_routing)
{
    RoutingSearch search = {.user = {user.p, utf8_clip(user.p, user.len, CAT_NAME_MAX)},
                            .database = {database.p, utf8_clip(database.p, database.len, CAT_NAME_MAX)},
                            .asked_key = key,
                            .stored_key = server_setting(e->settings, SETTING_cluster_key).s,
                            .found = {.route = server_setting(e->settings, SETTING_cluster_route).i,
                                      .staleness_ms = server_setting(e->settings, SETTING_cluster_max_staleness).i}};
    TRY(engine_transact(cx, e, search_routing, &search, NULL));
    *out_routing = search.found;
    return ST_OK;
}

typedef struct OwnerSearch {
    Str database;
    CatDatabaseOwner found;
} OwnerSearch;

static Status search_owner(void *search, Ctx *cx, CatView *v)
{
    OwnerSearch *s = search;
    CatObject database;
    TRY(catalog_object_named(cx, v, CAT_DATABASE, 0, s->database, &database));
    return catalog_database_owner(cx, v, database.oid, &s->found);
}

Status engine_database_owner(Ctx *cx, Engine *e, Str database, uint32_t *out_owner)
{
    OwnerSearch search = {.database = {database.p, utf8_clip(database.p, database.len, CAT_NAME_MAX)}};
    TRY(engine_transact(cx, e, search_owner, &search, NULL));
    *out_owner = search.found.owner;
    return ST_OK;
}
