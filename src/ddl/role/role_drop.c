/*
 * ddl/role/role_drop.c: DROP ROLE: not while something is its own, in whatever database.
 */
#include <inttypes.h>

#include "base/minmax.h"
#include "base/observe/log_long.h"
#include "base/sort.h"
#include "catalog/rights/membership.h"
#include "catalog/rights/shared_depend.h"
#include "ddl/role/role_int.h"
#include "ddl/role/role_password.h"
#include "ddl/role/stand_in.h"
#include "distributed/databases/databases.h"
#include "session/engine/part.h"

/* ---- what depends on the role ---- */

enum { DETAIL_LINES_MAX = 100, LOGGED_LINES_MAX = 10000 };

typedef struct Dependents {
    Oid database;                /* the session's */
    VEC(SharedDependency) here;  /* in that database, and shared objects */
    VEC(Oid) other_databases;    /* that have any */
    U64Map count_by_database;    /* of those */
} Dependents;

static Status note_dependent(void *dependents, Ctx *cx, const SharedDependency *dependency)
{
    Dependents *all = dependents;
    uint64_t count = 0;
    bool has_room;
    if (dependency->database == 0 || dependency->database == all->database) {
        has_room = VEC_PUSH(&all->here, *dependency);
    } else {
        const bool is_known = u64map_get(&all->count_by_database, dependency->database, &count);
        has_room = (is_known || VEC_PUSH(&all->other_databases, dependency->database)) &&
                   u64map_put(&all->count_by_database, dependency->database, count + 1);
    }
    return has_room ? ST_OK : ctx_nomem(cx, sizeof *dependency);
}

static Status note_database(void *dependents, Ctx *cx, Oid database, uint64_t n_objects)
{
    Dependents *all = dependents;
    uint64_t count = 0;
    if (database == all->database || u64map_get(&all->count_by_database, database, &count)) {
        return ST_OK;
    }
    const bool has_room =
        VEC_PUSH(&all->other_databases, database) && u64map_put(&all->count_by_database, database, n_objects);
    return has_room ? ST_OK : ctx_nomem(cx, sizeof database);
}

static int order_of(uint32_t a, uint32_t b)
{
    return (a > b) - (a < b);
}

/* Orders by OID, class, column and type, as PostgreSQL lists them. */
static int by_object(const void *left, const void *right, void *unused)
{
    const SharedDependency *a = left, *b = right;
    (void)unused;
    if (a->object.oid != b->object.oid) {
        return order_of(a->object.oid, b->object.oid);
    }
    if (a->object.class_id != b->object.class_id) {
        return order_of(a->object.class_id, b->object.class_id);
    }
    if (a->object.sub != b->object.sub) {
        return order_of((uint32_t)a->object.sub, (uint32_t)b->object.sub);
    }
    return a->type - b->type;
}

static int by_oid(const void *left, const void *right, void *unused)
{
    (void)unused;
    return order_of(*(const Oid *)left, *(const Oid *)right);
}

static const char *plural(size_t n)
{
    return n == 1 ? "" : "s";
}

static Status put_object(Ddl *d, const SharedDependency *dependency, StrBuf *text)
{
    const ArenaMark mark = arena_mark(d->cx->arena);
    const char *words = NULL;
    TRY(ddl_in_words(d, dependency->object, &words));
    const char *relation = dependency->type == SHARED_OWNER ? "owner of"
                           : dependency->type == SHARED_ACL ? "privileges for"
                                                            : "target of";
    strbuf_printf(text, "%s%s %s", text->len > 0 ? "\n" : "", relation, words);
    arena_rewind(d->cx->arena, mark);
    return ST_OK;
}

static Status put_database(Ddl *d, const Dependents *all, Oid oid, StrBuf *text)
{
    CatObject database;
    uint64_t count = 0;
    (void)u64map_get(&all->count_by_database, oid, &count);
    TRY(catalog_object(d->cx, d->v, CAT_DATABASE, oid, &database));
    strbuf_printf(text, "%s%" PRIu64 " object%s in database %s", text->len > 0 ? "\n" : "", count, plural(count),
                  database.name);
    return ST_OK;
}

/* Appends up to `lines_max` objects and other databases, and counts the rest. `remark` ends those counts. */
static Status put_list(Ddl *d, const Dependents *all, size_t lines_max, const char *remark, StrBuf *text)
{
    const size_t n_objects = MIN(all->here.n, lines_max);
    const size_t n_databases = MIN(all->other_databases.n, lines_max - n_objects);
    const size_t more_objects = all->here.n - n_objects, more_databases = all->other_databases.n - n_databases;
    for (size_t i = 0; i < n_objects; i++) {
        TRY(put_object(d, &all->here.v[i], text));
    }
    for (size_t i = 0; i < n_databases; i++) {
        TRY(put_database(d, all, all->other_databases.v[i], text));
    }
    if (more_objects > 0) {
        strbuf_printf(text, "\nand %zu other object%s%s", more_objects, plural(more_objects), remark);
    }
    if (more_databases > 0) {
        strbuf_printf(text, "\nand objects in %zu other database%s%s", more_databases, plural(more_databases), remark);
    }
    return text->failed ? ctx_nomem(d->cx, text->len) : ST_OK;
}

static Status refuse(Ddl *d, const CatObject *role, Dependents *all, StrBuf *text)
{
    TRY(sort_array(d->cx, all->here.v, all->here.n, sizeof *all->here.v, by_object, NULL));
    TRY(sort_array(d->cx, all->other_databases.v, all->other_databases.n, sizeof(Oid), by_oid, NULL));
    if (all->here.n + all->other_databases.n > DETAIL_LINES_MAX) {
        strbuf_printf(text, "objects that depend on role \"%s\":", role->name);
        TRY(put_list(d, all, LOGGED_LINES_MAX, "", text));
        log_long_line(engine_log(d->s->engine), LOG_ERROR, text->p, d->cx->budget);
    }
    strbuf_reset(text);
    TRY(put_list(d, all, DETAIL_LINES_MAX, " (see server log for list)", text));
    const Status st = ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                               "role \"%s\" cannot be dropped because some objects depend on it", role->name);
    err_detail(d->cx->err, "%s", text->p);
    return st;
}

static Status refuse_if_needed(Ddl *d, const CatObject *role, bool asks_other_groups)
{
    Budget *budget = d->cx->budget;
    Dependents all = {d->v->database, .here = {.budget = budget}, .other_databases = {.budget = budget}};
    StrBuf text;
    u64map_init(&all.count_by_database, budget);
    strbuf_init(&text, budget);
    Status st = shared_depend_each(d->cx, d->v, role->oid, true, note_dependent, &all);
    if (st == ST_OK && asks_other_groups) {
        st = databases_count_dependents(d->s, role->oid, note_database, &all);
    }
    if (st == ST_OK && all.here.n + all.other_databases.n > 0) {
        st = refuse(d, role, &all, &text);
    }
    strbuf_done(&text);
    u64map_done(&all.count_by_database);
    VEC_DONE(&all.other_databases);
    VEC_DONE(&all.here);
    return st;
}

/* ---- the statement ---- */

static Status delete_memberships(Ddl *d, CatIndexNo index, Oid oid)
{
    CatRowSet rows;
    HeapValue key = cat_oid(oid);
    TRY(cat_find(d->cx, d->v, index, &key, 1, &rows));
    for (uint32_t i = 0; i < rows.n; i++) {
        const HeapValue *row = rows.rows[i].values;
        TRY(catalog_set_membership_options(d->cx, d->v, cat_get_oid(&row[pg_auth_members_roleid]),
                                           cat_get_oid(&row[pg_auth_members_member]), (MembershipOptions){0}));
        TRY(cat_delete(d->cx, d->v, CAT_pg_auth_members, &rows.rows[i]));
    }
    return ST_OK;
}

static Status may_drop(Ddl *d, const CatObject *o)
{
    bool allowed;
    if (o->oid == d->s->role || o->oid == d->s->session_role) {
        return ddl_fail(d, -1, ST_OBJECT_IN_USE, "%s user cannot be dropped",
                        o->oid == d->s->role ? "current" : "session");
    }
    TRY(role_may_manage(d, o->oid, &allowed));
    if (!allowed) {
        return role_refuse_to_manage(d, "permission denied to drop role", "drop", o->name);
    }
    return o->superuser && !d->s->superuser ? role_refuse(d, "must be superuser to drop superusers") : ST_OK;
}

/* It takes no lock, because the home group must be the first to. The statement checks again in each group. */
Status role_check_drop(Ddl *d, Oid role)
{
    CatObject o;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, role, &o));
    if (o.oid == 0) {
        return ST_OK;
    }
    TRY(may_drop(d, &o));
    return refuse_if_needed(d, &o, true);
}

Status role_drop(Ddl *d, const AstRoleSpec *spec, bool missing_ok)
{
    CatObject o;
    if (spec->kind != AST_ROLE_NAME) {
        return ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE, "cannot use special role specifier in DROP ROLE");
    }
    TRY(catalog_object_named(d->cx, d->v, CAT_ROLE, 0, spec->name, &o));
    if (o.oid == 0 && missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "role \"%s\" does not exist, skipping", spec->name.p);
        return ST_OK;
    }
    if (o.oid == 0) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", spec->name.p);
    }
    TRY(may_drop(d, &o));
    if (o.oid < OID_FIRST_NORMAL) {
        return ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                        "cannot drop role %s because it is required by the database system", o.name);
    }
    TRY(shared_depend_try_complete(d->cx, d->v->catalog)); /* That costs about as much as doing without it once. */
    /* Against who is about to name it: see ddl_keep_role. */
    TRY(ddl_lock_object(d, CAT_ROLE, o.oid, LOCK_ACCESS_EXCLUSIVE));
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, o.oid, &o));
    if (o.oid == 0) { /* while we waited */
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "role \"%s\" does not exist", spec->name.p);
    }
    TRY(shared_depend_await_copies(d->cx, d->v));
    TRY(refuse_if_needed(d, &o, false));
    TRY(stand_in_release_name(d, &o, NULL));
    TRY(parts_name_changed(d->s, &(NameChange){NAME_ROLE, o.oid, o.name, NULL}));
    TRY(role_credentials_drop(d, o.oid));
    TRY(catalog_drop_role(d->cx, d->v, o.oid));
    TRY(ddl_drop_comment(d, CLASS_ROLE, o.oid));
    TRY(stored_settings_drop(d, 0, o.oid));
    TRY(delete_memberships(d, pg_auth_members_role_member_index, o.oid));
    return delete_memberships(d, pg_auth_members_member_role_index, o.oid);
}
