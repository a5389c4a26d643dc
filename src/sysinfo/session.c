/*
 * sysinfo/session.c: who and where the session is, its settings, other sessions by pid.
 */
#include "catalog/objects/routine.h"
#include "catalog/shard/far_temp.h"
#include "sysinfo/sysinfo_int.h"

#include "catalog/rights/authorship.h"
#include "os/thread.h"

/* ---- who and where ---- */

static Status put_object_name(SysRow *r, CatKind kind, Oid oid)
{
    CatObject o;
    TRY(catalog_object(r->cx, r->view, kind, oid, &o));
    strbuf_puts(&r->text, o.name);
    return o.oid != 0 ? ST_OK : sys_null(r);
}

SYS_FN(current_database)
{
    return put_object_name(r, CAT_DATABASE, r->view->database);
}

SYS_FN(current_user)
{
    return put_object_name(r, CAT_ROLE, r->session->role);
}

SYS_FN(session_user)
{
    return put_object_name(r, CAT_ROLE, r->session->session_role);
}

typedef struct Login {
    int32_t pid;
    Oid role;
} Login;

static Status find_login(void *arg, const SysActivity *a)
{
    Login *login = arg;
    login->role = a->pid == login->pid ? a->role : login->role;
    return ST_OK;
}

/* SET SESSION AUTHORIZATION does not change it. */
SYS_FN(system_user)
{
    static const char *const methods[] = {
        [LOGIN_SCRAM] = "scram-sha-256", [LOGIN_PASSWORD] = "password", [LOGIN_CERTIFICATE] = "cert"};
    const SessionOrigin *origin = r->session->origin;
    Login login = {.pid = r->session->pid};
    CatObject role;
    if (origin == NULL || origin->by_trust || (origin->method == LOGIN_UNPROVED && !origin->by_token)) {
        return sys_null(r);
    }
    if (origin->method == LOGIN_INTERNAL) {
        return sys_fail(r, ST_FEATURE_NOT_SUPPORTED, "SYSTEM_USER is not supported outside the session of the client");
    }
    TRY(r->session->activity(r->session->arg, r->cx, find_login, &login));
    TRY(catalog_object(r->cx, r->view, CAT_ROLE, login.role, &role));
    if (role.oid == 0) {
        return sys_null(r);
    }
    strbuf_printf(&r->text, "%s:%s", origin->by_token ? "token" : methods[origin->method], role.name);
    return ST_OK;
}

/* pg_catalog stands first in every path unless search_path names it; only what is named counts as current. */
static Status path_names_catalog(SysRow *r, bool *out)
{
    bool found = false;
    strbuf_reset(&r->text);
    TRY(r->session->setting(r->session->arg, r->cx, STR_LIT("search_path"), &r->text, &found));
    *out = false;
    for (Str rest = strbuf_str(&r->text); found && rest.len > 0 && !*out;) {
        Str item = sys_next_expression(&rest);
        *out = str_eq(item, STR_LIT("pg_catalog")) || str_eq(item, STR_LIT("\"pg_catalog\""));
    }
    strbuf_reset(&r->text);
    return ST_OK;
}

SYS_FN(current_schema)
{
    bool named;
    TRY(path_names_catalog(r, &named));
    for (unsigned i = 0; i < r->view->n_path; i++) {
        bool implied = (r->view->path[i] == r->view->temp && !r->view->temp_named) ||
                       (r->view->path[i] == OID_PG_CATALOG && !named);
        if (!implied) {
            TRY(catalog_check_bare_name(r->cx, r->view, &(BareName){.kind = BARE_NEW_OBJECT, .schema = r->view->path[i]}));
            return put_object_name(r, CAT_SCHEMA, r->view->path[i]);
        }
    }
    return sys_null(r);
}

SYS_FN(current_schemas)
{
    bool named = true;
    ArrayBuilder b;
    if (!sys_bool(r, 0)) {
        TRY(path_names_catalog(r, &named));
    }
    array_builder_init(&b, r->cx->arena, OID_NAME);
    for (unsigned i = 0; i < r->view->n_path; i++) {
        CatObject o;
        if ((!named && r->view->path[i] == OID_PG_CATALOG) ||
            (!sys_bool(r, 0) && r->view->path[i] == r->view->temp && !r->view->temp_named)) {
            continue;
        }
        TRY(catalog_object(r->cx, r->view, CAT_SCHEMA, r->view->path[i], &o));
        StrView name = strview_make(o.name, (uint32_t)strlen(o.name));
        if (!array_builder_add(&b, &name, true)) {
            return ctx_nomem(r->cx, sizeof name);
        }
    }
    return sys_set_array(r, &b);
}

#if defined(__x86_64__)
#define PLATFORM "x86_64-pc-linux-gnu"
#elif defined(__aarch64__)
#define PLATFORM "aarch64-unknown-linux-gnu"
#else
#define PLATFORM "unknown-linux-gnu"
#endif

/* Clients read the number behind "PostgreSQL". */
SYS_FN(version)
{
    bool found;
    strbuf_puts(&r->text, "PostgreSQL ");
    TRY(r->session->setting(r->session->arg, r->cx, STR_LIT("server_version"), &r->text, &found));
    strbuf_puts(&r->text, " (RustDB) on " PLATFORM ", 64-bit");
    return ST_OK;
}

SYS_FN(backend_pid)
{
    r->value.i32 = r->session->pid;
    return ST_OK;
}

SYS_FN(start_time)
{
    r->value.i64 = r->session->engine_start_us;
    return ST_OK;
}

SYS_FN(load_time)
{
    r->value.i64 = r->session->config_load_us;
    return ST_OK;
}

SYS_FN(my_temp_schema)
{
    r->value.oid = r->view->temp;
    return far_temp_refuse(r->cx, r->view, FAR_SCHEMA, STR_LIT("pg_temp"), 0);
}

SYS_FN(is_other_temp_schema)
{
    CatObject o;
    TRY(catalog_object(r->cx, r->view, CAT_SCHEMA, sys_oid(r, 0), &o));
    r->value.b = o.oid != 0 && o.oid != r->view->temp && strncmp(o.name, "pg_temp_", strlen("pg_temp_")) == 0;
    return ST_OK;
}

/* What cannot be here yet: recovery of a standby, triggers, row security. */
SYS_FN(zero)
{
    (void)r; /* value is zero */
    return ST_OK;
}

/* ---- settings ---- */

SYS_FN(get_setting)
{
    Str name = sys_str(r, 0);
    bool found = false;
    TRY(r->session->setting(r->session->arg, r->cx, name, &r->text, &found));
    if (!found && r->n_args == 2 && sys_bool(r, 1)) {
        return sys_null(r);
    }
    return found ? ST_OK
                 : err_set(r->cx->err, ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%.*s\"",
                           (int)name.len, name.p);
}

/* Not strict: a NULL value takes the setting back to its default. */
SYS_FN(set_setting)
{
    bool found;
    if (r->args[0] == NULL) {
        return sys_fail(r, ST_NULL_VALUE_NOT_ALLOWED, "SET requires parameter name");
    }
    Str value = r->args[1] != NULL ? sys_str(r, 1) : (Str){NULL, 0};
    TRY(r->session->set(r->session->arg, r->cx, sys_str(r, 0), value, r->args[2] != NULL && sys_bool(r, 2)));
    return r->session->setting(r->session->arg, r->cx, sys_str(r, 0), &r->text, &found);
}

SYS_FN(reload)
{
    TRY(catalog_may_call_restricted(r->cx, r->view, r->fx->call->fn, r->session->role, ROLE_ADMINISTRATOR));
    TRY(r->session->reload(r->session->arg, r->cx));
    r->value.b = true;
    return ST_OK;
}

SYS_FN(current_query)
{
    r->session->current_query(r->session->arg, &r->text);
    return ST_OK;
}

/* ---- other sessions ---- */

/* Sleeps for so long or until interrupted, in pieces. */
enum { SLEEP_PIECE_US = 20000 };
static Status sleep_until(Ctx *cx, int64_t until_us)
{
    Status st = ctx_poll(cx);
    ctx_wait_begin(cx, WAIT_SLEEP);
    for (int64_t left = until_us - os_monotonic_us(); st == ST_OK && left > 0; left = until_us - os_monotonic_us()) {
        os_sleep_us(left < SLEEP_PIECE_US ? left : SLEEP_PIECE_US);
        st = ctx_interrupted(cx);
    }
    ctx_wait_end(cx);
    return st;
}

SYS_FN(sleep_seconds)
{
    double s = *(const double *)r->args[0];
    return s > 0 ? sleep_until(r->cx, os_monotonic_us() + (int64_t)((s < 1e9 ? s : 1e9) * 1e6)) : ST_OK;
}

SYS_FN(cancel_backend)
{
    bool sent = false;
    TRY(r->session->signal(r->session->arg, r->cx, sys_i32(r, 0), false, 0, &sent));
    r->value.b = sent;
    return ST_OK;
}

/* With a timeout (ms) it waits for the session to end; false if it has not. */
SYS_FN(terminate_backend)
{
    bool sent = false;
    int64_t timeout_ms = r->n_args > 1 ? sys_i64(r, 1) : 0;
    if (timeout_ms < 0) {
        return sys_fail(r, ST_NUMERIC_VALUE_OUT_OF_RANGE, "\"timeout\" must not be negative");
    }
    TRY(r->session->signal(r->session->arg, r->cx, sys_i32(r, 0), true, timeout_ms, &sent));
    r->value.b = sent;
    return ST_OK;
}

/* ---- addresses ---- */

typedef struct Client {
    SysRow *r;
    int32_t port;
} Client;

static Status own_address(void *arg, const SysActivity *a)
{
    Client *c = arg;
    if (a->pid == c->r->session->pid) {
        strbuf_append(&c->r->text, a->client_address.p, a->client_address.len);
        c->port = a->client_port;
    }
    return ST_OK;
}

SYS_FN(client_address)
{
    Client c = {.r = r};
    TRY(r->session->activity(r->session->arg, r->cx, own_address, &c));
    if (r->text.len == 0) {
        return sys_null(r);
    }
    ValueType inet = value_type_of(OID_INET);
    r->is_view = true;
    return type_in(r->fx, &inet, strbuf_str(&r->text), r->heap, &r->value.str);
}

SYS_FN(client_port)
{
    Client c = {.r = r};
    TRY(r->session->activity(r->session->arg, r->cx, own_address, &c));
    r->value.i32 = c.port;
    return r->text.len == 0 ? sys_null(r) : ST_OK;
}

SYS_FN(server_address)
{
    const char *address = *r->session->server_address;
    const ValueType inet = value_type_of(OID_INET);
    r->is_view = true;
    return address != NULL ? type_in(r->fx, &inet, str_from(address), r->heap, &r->value.str) : sys_null(r);
}

SYS_FN(server_port)
{
    r->value.i32 = *r->session->server_port;
    return *r->session->server_address != NULL ? ST_OK : sys_null(r);
}

static const KernelDef kernels[] = {
    SYS("current_database", current_database, FN_READS_SETTINGS | FN_ANY_ROLE | FN_ANY_GROUP),
    SYS("current_user", current_user, FN_READS_SETTINGS | FN_ANY_ROLE | FN_ANY_GROUP | FN_OF_CURRENT_ROLE),
    SYS("session_user", session_user, FN_READS_SETTINGS | FN_ANY_ROLE | FN_ANY_GROUP),
    SYS("system_user", system_user, FN_READS_SETTINGS),
    SYS("current_schema", current_schema, FN_READS_SETTINGS | FN_ANY_ROLE | FN_ANY_GROUP),
    SYS("current_schemas", current_schemas, FN_READS_SETTINGS | FN_ANY_ROLE),
    SYS("pgsql_version", version, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("pg_backend_pid", backend_pid, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("pg_postmaster_start_time", start_time, FN_READS_SESSION),
    SYS("pg_conf_load_time", load_time, FN_READS_SESSION),
    SYS("pg_my_temp_schema", my_temp_schema, FN_READS_SESSION),
    SYS("pg_is_other_temp_schema", is_other_temp_schema, FN_READS_SESSION),
    SYS("pg_jit_available", zero, FN_READS_SESSION),
    SYS("show_config_by_name", get_setting, FN_READS_NAMED_SETTING | FN_ANY_GROUP),
    SYS("show_config_by_name_missing_ok", get_setting, FN_READS_NAMED_SETTING | FN_ANY_GROUP),
    SYS("set_config_by_name", set_setting, FN_HAS_EFFECTS | FN_SETS_SETTING | FN_RUNS_RESTRICTED),
    SYS("pg_reload_conf", reload),
    SYS("current_query", current_query, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("pg_sleep", sleep_seconds, FN_PURE | FN_ANY_ROLE | FN_ANY_GROUP),
    SYS("pg_cancel_backend", cancel_backend),
    SYS("pg_terminate_backend", terminate_backend),
    SYS("inet_client_addr", client_address, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("inet_client_port", client_port, FN_READS_SESSION | FN_ANY_ROLE),
    SYS_F4("inet_server_addr", server_address, FN_READS_SESSION | FN_ANY_ROLE),
    SYS_F4("inet_server_port", server_port, FN_READS_SESSION | FN_ANY_ROLE),
};
const SysList sys_session_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
