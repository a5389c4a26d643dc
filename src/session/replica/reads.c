/*
 * session/replica/reads.c: see reads.h.
 */
#include "session/replica/reads.h"

#include "session/core.h"
#include "settings/value.h"
#include "types/array/array.h"
#include "txn/shared/follow.h"

SessionReadState session_read_state(const Session *s)
{
    const Block *b = &s->own->block;
    const bool has_begun = s->txn != NULL;
    return (SessionReadState){
        .n_ended = b->n_ended,
        .staleness_us = 1000 * setting_i64(s->settings, SETTING_cluster_max_staleness),
        .has_begun = has_begun,
        .has_written = has_begun && txn_id(s->txn).v != 0,
        .has_failed = b->state == BLOCK_FAILED,
    };
}

Status engine_wait_parts(Ctx *cx, Engine *e, Lsn lsn, int64_t staleness_us, int64_t timeout_us)
{
    return txn_wait_parts(cx, e->txns, lsn, staleness_us, timeout_us);
}

typedef struct RoutingSearch {
    Str user, database;
    LoginRouting found;
} RoutingSearch;

/* An entry is "name=value". */
static void read_entry(Str entry, SettingId id, int64_t *io_value)
{
    const Str name = str_from(setting_defs[id].name);
    SettingValue value;
    if (entry.len > name.len && entry.p[name.len] == '=' && str_eq_ascii_nocase((Str){entry.p, name.len}, name) &&
        setting_read(&setting_defs[id], (Str){entry.p + name.len + 1, entry.len - name.len - 1}, NULL, NULL, &value) ==
            ST_OK) {
        *io_value = value.i;
    }
}

static Status read_stored(Ctx *cx, CatView *v, Oid database, Oid role, LoginRouting *io_routing)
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
        read_entry(strview_str(&entry), SETTING_cluster_route, &io_routing->route);
        read_entry(strview_str(&entry), SETTING_cluster_max_staleness, &io_routing->staleness_ms);
    }
    return ST_OK;
}

/* In the order in which a session applies them. */
static Status search_routing(void *search, Ctx *cx, CatView *v)
{
    RoutingSearch *s = search;
    CatObject role, database;
    TRY(catalog_object_named(cx, v, CAT_ROLE, 0, s->user, &role));
    TRY(catalog_object_named(cx, v, CAT_DATABASE, 0, s->database, &database));
    TRY(read_stored(cx, v, 0, 0, &s->found));
    TRY(database.oid != 0 ? read_stored(cx, v, database.oid, 0, &s->found) : ST_OK);
    TRY(role.oid != 0 ? read_stored(cx, v, 0, role.oid, &s->found) : ST_OK);
    return database.oid != 0 && role.oid != 0 ? read_stored(cx, v, database.oid, role.oid, &s->found) : ST_OK;
}

Status engine_login_routing(Ctx *cx, Engine *e, Str user, Str database, LoginRouting *out_routing)
{
    RoutingSearch search = {.user = {user.p, utf8_clip(user.p, user.len, CAT_NAME_MAX)},
                            .database = {database.p, utf8_clip(database.p, database.len, CAT_NAME_MAX)},
                            .found = {.route = server_setting(e->settings, SETTING_cluster_route).i,
                                      .staleness_ms = server_setting(e->settings, SETTING_cluster_max_staleness).i}};
    Lsn gate;
    TRY(engine_transact(cx, e, search_routing, &search, &gate));
    *out_routing = search.found;
    return ST_OK;
}
