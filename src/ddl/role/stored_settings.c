/*
 * ddl/role/stored_settings.c: ALTER ROLE SET, ALTER DATABASE SET: settings that sessions start with, in pg_db_role_setting.
 *
 * Four rows may hold for a session; what is more special wins: everywhere < the database < the role < the role in this database. What the
 * client says when it connects comes above all.
 */
#include "ddl/role/stored_settings.h"

#include "catalog/find_rows.h"
#include "catalog/shard/oid_tape.h"
#include "ddl/role/creator_limits.h"
#include "session/access/setting_rights.h"
#include "settings/value.h"
#include "types/array/array.h"

/* ---- the array "name=value" ---- */

static void read_array(const CatRow *row, ArrayView *out)
{
    Str bytes = cat_get_str(&row->values[pg_db_role_setting_setconfig]);
    StrView view = strview_make(bytes.p, (uint32_t)bytes.len);
    array_view(&view, out);
}

static bool is_named(Str entry, Str name)
{
    return entry.len > name.len && entry.p[name.len] == '=' && str_eq_ascii_nocase((Str){entry.p, name.len}, name);
}

Status stored_settings_row(Ctx *cx, CatView *v, Oid database, Oid role, CatRow *out_row)
{
    HeapValue key[2] = {cat_oid(database), cat_oid(role)};
    return cat_find_one(cx, v, pg_db_role_setting_databaseid_rol_index, key, 2, out_row);
}

Str stored_settings_value(const CatRow *row, Str name)
{
    ArrayView list;
    if (row->values == NULL || row->values[pg_db_role_setting_setconfig].state != HEAP_PRESENT) {
        return (Str){0};
    }
    ASSERT(name.len >= sizeof(StrView)); /* So the entry is not inline in `element`, and outlives it. */
    read_array(row, &list);
    for (uint32_t i = 0; i < list.n; i++) {
        StrView element;
        array_element(&list, i, &element);
        const Str entry = strview_str(&element);
        if (is_named(entry, name)) {
            return (Str){entry.p + name.len + 1, entry.len - name.len - 1};
        }
    }
    return (Str){0};
}

/* ---- ALTER ... SET ---- */

static SettingTarget target_of(const Ddl *d, Oid role)
{
    return role == d->s->role || role == d->s->session_role ? SETTING_FOR_SELF : SETTING_FOR_OTHERS;
}

/* In the words it is kept in: checked as SET would. */
static Status check_value(Ddl *d, Oid role, Str name, Str *io_value, StrBuf *canonical)
{
    char buf[CANONICAL_BYTES];
    SettingId id = setting_find(name);
    SettingValue unused;
    if (id == SETTING_COUNT) {
        return memchr(name.p, '.', name.len) != NULL
                   ? ST_OK
                   : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"", name.p);
    }
    const SettingDef *def = &setting_defs[id];
    if (def->context < SETTING_SU_BACKEND) {
        return ddl_fail(d, -1, ST_CANT_CHANGE_RUNTIME_PARAM, "parameter \"%s\" cannot be changed now", def->name);
    }
    TRY(session_may_set(d->s, name, target_of(d, role)));
    if (io_value->p == NULL) {
        return ST_OK;
    }
    TRY(setting_canonical(d->s, name, io_value, buf));
    TRY(setting_read(def, *io_value, canonical, d->cx->err, &unused));
    const char *p = arena_strndup(d->cx->arena, io_value->p, io_value->len); /* `buf` ends here */
    io_value->p = p;
    return p != NULL ? ST_OK : ctx_nomem(d->cx, io_value->len);
}

/*
 * RESET ALL (name p NULL) leaves the settings that the current role may not change, as in PostgreSQL. It also leaves the
 * limits of CREATEROLE, which are no setting there.
 */
static Status is_removed(Ddl *d, Oid role, Str entry, Str name, bool *out)
{
    if (name.p != NULL) {
        *out = is_named(entry, name);
        return ST_OK;
    }
    const char *equals = memchr(entry.p, '=', entry.len);
    entry.len = equals != NULL ? (size_t)(equals - entry.p) : entry.len;
    if (creator_limits_is_mark(entry)) {
        *out = false;
        return ST_OK;
    }
    return session_can_set(d->s, setting_find(entry), target_of(d, role), out);
}

static Status keep_others(Ddl *d, Oid role, const CatRow *row, Str name, ArrayBuilder *b)
{
    ArrayView old;
    if (row->values == NULL) {
        return ST_OK;
    }
    read_array(row, &old);
    for (uint32_t i = 0; i < old.n; i++) {
        StrView entry;
        bool removed;
        array_element(&old, i, &entry);
        TRY(is_removed(d, role, strview_str(&entry), name, &removed));
        if (!removed && !array_builder_add(b, &entry, true)) {
            return ctx_nomem(d->cx, entry.len);
        }
    }
    return ST_OK;
}

/* A `name` whose p is NULL stands for RESET ALL. */
Status stored_settings_put(Ddl *d, Oid database, Oid role, Str name, Str value)
{
    CatRow row;
    ArrayBuilder b;
    StrView array;
    array_builder_init(&b, d->cx->arena, OID_TEXT);
    TRY(stored_settings_row(d->cx, d->v, database, role, &row));
    TRY(keep_others(d, role, &row, name, &b));
    if (value.p != NULL) {
        const char *text = ddl_text(d, "%s=%.*s", name.p, (int)value.len, value.p);
        StrView entry = strview_make(text != NULL ? text : "", text != NULL ? (uint32_t)strlen(text) : 0);
        if (text == NULL || !array_builder_add(&b, &entry, false)) {
            return ctx_nomem(d->cx, value.len);
        }
    }
    if (b.n == 0) {
        return row.values != NULL ? cat_delete(d->cx, d->v, CAT_pg_db_role_setting, &row) : ST_OK;
    }
    TRY(array_builder_finish(&b, d->cx, d->cx->arena, &array));
    HeapValue now[] = {cat_oid(database), cat_oid(role), cat_str(strview_str(&array))};
    return row.values != NULL ? cat_update(d->cx, d->v, CAT_pg_db_role_setting, &row, now)
                              : cat_insert(d->cx, d->v, CAT_pg_db_role_setting, now);
}

static Status set_text(Ddl *d, const AstVariableSetStmt *set, StrBuf *out)
{
    if (set->kind != AST_SET_CURRENT) {
        return set_arguments(d->s, set, out);
    }
    return session_show(d->s, set->name, out)
               ? ST_OK
               : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"", set->name.p);
}

STATUS stored_settings_change(Ddl *d, Oid database, Oid role, const AstVariableSetStmt *set)
{
    StrBuf text, canonical;
    Str value = {0};
    if (role == 0 && (set->kind == AST_SET_RESET_ALL || setting_find(set->name) == SETTING_postgres_version)) {
        TRY(creator_limits_outlast_database(d, database));
    }
    if (set->kind == AST_SET_RESET_ALL) {
        return stored_settings_put(d, database, role, (Str){0}, value);
    }
    if (set->kind == AST_SET_MULTI) {
        return ddl_unsupported(d, -1, "SET TRANSACTION as a stored setting");
    }
    strbuf_init(&text, d->cx->budget);
    strbuf_init(&canonical, d->cx->budget);
    Status st = ST_OK;
    if (set->kind == AST_SET_VALUE || set->kind == AST_SET_CURRENT) {
        st = set_text(d, set, &text);
        value = strbuf_str(&text);
        st = st == ST_OK ? tape_agree_text(d->cx, d->v, &value) : st; /* FROM CURRENT */
    }
    if (st == ST_OK) {
        st = creator_limits_is_mark(set->name) ? creator_limits_check_mark(d, database, role, value)
                                               : check_value(d, role, set->name, &value, &canonical);
    }
    if (st == ST_OK) {
        SettingId id = setting_find(set->name); /* "TimeZone", however it was written */
        st = stored_settings_put(d, database, role, id != SETTING_COUNT ? str_from(setting_defs[id].name) : set->name, value);
    }
    strbuf_done(&text);
    strbuf_done(&canonical);
    return st;
}

STATUS stored_settings_drop(Ddl *d, Oid database, Oid role)
{
    CatRowSet rows;
    HeapValue key = cat_oid(database);
    ASSERT((database == 0) != (role == 0));
    if (database != 0) {
        TRY(creator_limits_outlast_database(d, database));
    }
    const CatIndexNo index = pg_db_role_setting_databaseid_rol_index;
    TRY(role != 0 ? cat_find_ending_in(d->cx, d->v, index, NULL, 0, (CatOids){&role, 1}, &rows)
                  : cat_find(d->cx, d->v, index, &key, 1, &rows));
    for (uint32_t i = 0; i < rows.n; i++) {
        TRY(cat_delete(d->cx, d->v, CAT_pg_db_role_setting, &rows.rows[i]));
    }
    return ST_OK;
}

/* ---- a session begins ---- */

/* What cannot be applied (any more) is no reason to refuse a login. */
static void apply(Session *s, Str entry, SettingHow how)
{
    const char *equals = memchr(entry.p, '=', entry.len);
    if (equals == NULL) {
        return;
    }
    Str name = {entry.p, (size_t)(equals - entry.p)}, value = {equals + 1, entry.len - name.len - 1};
    if (session_set_at_login(s, name, value, how, true) != ST_OK) {
        session_notice(s, "WARNING", s->error.status, NULL, "%s", s->error.message);
        err_clear(&s->error);
    }
}

STATUS stored_settings_apply(Session *s, Oid database, Oid role)
{
    const struct {
        Oid database, role;
        SettingHow how;
    } rows[] = {{0, 0, SETTING_EVERYWHERE},
                {database, 0, SETTING_DATABASE},
                {0, role, SETTING_ROLE},
                {database, role, SETTING_ROLE_IN_DATABASE}};
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        CatRow row;
        ArrayView list;
        TRY(stored_settings_row(&s->cx, &s->view, rows[i].database, rows[i].role, &row));
        if (row.values == NULL || row.values[pg_db_role_setting_setconfig].state != HEAP_PRESENT) {
            continue;
        }
        read_array(&row, &list);
        for (uint32_t k = 0; k < list.n; k++) {
            StrView entry;
            array_element(&list, k, &entry);
            apply(s, strview_str(&entry), rows[i].how);
        }
    }
    return ST_OK;
}
