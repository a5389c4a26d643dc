/*
 * sysinfo/roles.c: the rows of rustdb_users and rustdb_allowed_statements, and the functions that forget statements.
 */
#include "catalog/rights/role_rights.h"
#include "sysinfo/groups.h"
#include "sysinfo/sysinfo_int.h"

enum { CLASS_ROLE = 1260 };

static const void *cell_of(const HeapValue *value)
{
    return value->state == HEAP_PRESENT ? value->bytes : NULL;
}

/* ---- rustdb_users ---- */

/* The first superuser is as old as the directory. */
static Status creation_time(SysRow *r, Oid role, HeapValue *out_time)
{
    const HeapValue key = cat_oid(role);
    CatRowSet rows;
    if (role == OID_ADMIN) {
        TRY(cat_find(r->cx, r->view, rdb_upgrade_format_index, NULL, 0, &rows));
        *out_time = rows.n > 0 ? rows.rows[0].values[rdb_upgrade_reached_at] : heap_null();
    } else {
        TRY(cat_find(r->cx, r->view, rdb_role_role_index, &key, 1, &rows));
        *out_time = rows.n > 0 ? rows.rows[0].values[rdb_role_created_at] : heap_null();
    }
    return ST_OK;
}

/* `elsewhere` has the last logins in other groups. */
static Status last_login_time(SysRow *r, Oid role, const U64Map *elsewhere, HeapValue *out_time)
{
    uint64_t other = 0;
    TRY(r->session->last_login(r->session->arg, r->cx, role, out_time));
    if (u64map_get(elsewhere, role, &other) && (out_time->state != HEAP_PRESENT || other > out_time->u64)) {
        *out_time = heap_i64((int64_t)other);
    }
    return ST_OK;
}

static Status add_user(SysRow *r, SrfState *state, const HeapValue *user, const U64Map *logins, bool sees_all)
{
    const Oid oid = cat_get_oid(&user[pg_authid_oid]);
    HeapValue created_at, last_login;
    RoleStanding standing;
    CatObject highest = {.oid = 0};
    TRY(last_login_time(r, oid, logins, &last_login));
    if (!user[pg_authid_rolcanlogin].u8 && last_login.state != HEAP_PRESENT) {
        return ST_OK;
    }
    TRY(creation_time(r, oid, &created_at));
    TRY(catalog_role_standing(r->cx, r->view, oid, &standing));
    TRY(standing.highest != 0 ? catalog_object(r->cx, r->view, CAT_ROLE, standing.highest, &highest) : ST_OK);
    const HeapValue role = user[pg_authid_rolsuper].u8 ? cat_text("superuser")
                           : highest.oid != 0          ? cat_text(highest.name)
                                                       : heap_null();
    const void *cells[] = {user[pg_authid_rolname].bytes, cell_of(&role), cell_of(&created_at),
                           sees_all || oid == r->session->role ? cell_of(&last_login) : NULL};
    return srf_add(r->fx, state, cells);
}

static Status add_users(SysRow *r, SrfState *state, U64Map *logins)
{
    CatRowSet users;
    bool sees_all;
    if (r->session->groups != NULL) {
        TRY(r->session->groups->last_logins(r->session->arg, r->cx, logins));
    }
    TRY(catalog_is_member(r->cx, r->view, r->session->role, ROLE_READ_ALL_STATS, CAT_PRIVILEGED, &sees_all));
    TRY(cat_find(r->cx, r->view, pg_authid_rolname_index, NULL, 0, &users));
    for (uint32_t i = 0; i < users.n; i++) {
        TRY(add_user(r, state, users.rows[i].values, logins, sees_all));
    }
    return ST_OK;
}

static Status get_users(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    U64Map logins;
    (void)values;
    TRY(sys_begin(fx, &r));
    u64map_init(&logins, r.cx->budget);
    const Status st = add_users(&r, state, &logins);
    u64map_done(&logins);
    return st;
}

/* ---- rustdb_allowed_statements ---- */

static Status add_statements(SysRow *r, SrfState *state, const HeapValue *role)
{
    CatRowSet learnt;
    TRY(cat_find(r->cx, r->view, rdb_allowed_role_index, &role[pg_authid_oid], 1, &learnt));
    for (uint32_t i = 0; i < learnt.n; i++) {
        const HeapValue *row = learnt.rows[i].values;
        const void *cells[] = {role[pg_authid_rolname].bytes, row[rdb_allowed_fingerprint].bytes,
                               row[rdb_allowed_statement].bytes, row[rdb_allowed_learnt_at].bytes};
        TRY(srf_add(r->fx, state, cells));
    }
    return ST_OK;
}

static Status get_allowed_statements(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    CatRowSet roles;
    bool sees_all;
    (void)values;
    TRY(sys_begin(fx, &r));
    TRY(catalog_is_member(r.cx, r.view, r.session->role, ROLE_ADMINISTRATOR, CAT_PRIVILEGED, &sees_all));
    TRY(cat_find(r.cx, r.view, pg_authid_rolname_index, NULL, 0, &roles));
    for (uint32_t i = 0; i < roles.n; i++) {
        const HeapValue *role = roles.rows[i].values;
        TRY(sees_all || cat_get_oid(&role[pg_authid_oid]) == r.session->role ? add_statements(&r, state, role) : ST_OK);
    }
    return ST_OK;
}

/* ---- forgetting ---- */

/* The role of the first argument, locked against DROP ROLE, which deletes the same rows. */
static Status managed_role(SysRow *r, Oid *out_role)
{
    const Str name = sys_str(r, 0);
    CatObject role;
    bool may;
    if (*r->session->read_only) {
        return err_set(r->cx->err, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute %s() in a read-only transaction",
                       r->fx->call->fn->name);
    }
    TRY(catalog_object_named(r->cx, r->view, CAT_ROLE, 0, name, &role));
    if (role.oid == 0) {
        return err_set(r->cx->err, ST_UNDEFINED_OBJECT, "role \"%.*s\" does not exist", (int)name.len, name.p);
    }
    TRY(catalog_manages_role(r->cx, r->view, r->session->role, role.oid, &may));
    if (!may) {
        return err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied to manage role \"%s\"", role.name);
    }
    const LockTag tag = lock_tag_object(0, CLASS_ROLE, role.oid);
    *out_role = role.oid;
    return lock_acquire(r->cx, txn_lock_owner(r->view->txn), &tag, LOCK_ACCESS_SHARE, LOCK_WAIT, -1);
}

/* All statements of the role, or the one with the fingerprint of the second argument. */
static Status forget(SysRow *r, uint32_t *out_count)
{
    Oid role = 0;
    CatRowSet rows;
    TRY(managed_role(r, &role));
    const HeapValue key[] = {cat_oid(role), heap_i64(r->n_args > 1 ? sys_i64(r, 1) : 0)};
    TRY(cat_find(r->cx, r->view, rdb_allowed_role_index, key, r->n_args, &rows));
    for (uint32_t i = 0; i < rows.n; i++) {
        TRY(cat_delete(r->cx, r->view, CAT_rdb_allowed, &rows.rows[i]));
    }
    r->session->defined(r->session->arg);
    *out_count = rows.n;
    return r->session->audit(r->session->arg, AUDIT_ROLE, sys_str(r, 0));
}

SYS_FN(forget_statement)
{
    uint32_t count;
    TRY(forget(r, &count));
    r->value.b = count > 0;
    return ST_OK;
}

SYS_FN(forget_statements)
{
    uint32_t count;
    TRY(forget(r, &count));
    r->value.i64 = count;
    return ST_OK;
}

static const KernelDef kernels[] = {SYS("rustdb_forget_statement", forget_statement),
                                    SYS("rustdb_forget_statements", forget_statements)};
static const SrfDef srfs[] = {{.fn = 15120, .rows = get_users, .flags = FN_READS_SESSION},
                              {.fn = 15121, .rows = get_allowed_statements, .flags = FN_READS_SESSION}};
const SysList sys_roles_list = {
    .kernels = kernels, .n_kernels = ARRAY_LEN(kernels), .srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
