/*
 * contrib/postgres_fdw/functions.c: the SQL functions that list and close the session's connections.
 */
#include "contrib/postgres_fdw/link.h"
#include "sysinfo/call.h"
#include "types/extensions/extension.h"
#include "types/srf.h"

enum { GET_CONNECTIONS = 2, GET_CONNECTIONS_CHECKED = 5 }; /* their numbers in types/extensions/postgres_fdw */

static Status first_link(Ctx *cx, Link **out_link)
{
    Session *s = cx->session;
    if (s == NULL) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "the connections of postgres_fdw belong to a session");
    }
    TRY(links_check(s));
    *out_link = links_of(s) != NULL ? links_of(s)->first : NULL;
    return ST_OK;
}

static Status connection_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)values;
    Link *link = NULL;
    TRY(first_link(fx->cx, &link));
    for (; link != NULL; link = link->next) {
        const StrView name = strview_make(link->server_name, (uint32_t)strlen(link->server_name));
        const uint8_t is_valid = !link->is_outdated;
        if (link->remote != NULL) {
            TRY(srf_add(fx, state, (const void *[]){&name, &is_valid}));
        }
    }
    return ST_OK;
}

/* An idle server sends nothing, unless it is closing the connection. */
static Status notice_closing(Link *link)
{
    Error *err = &link->session->error;
    ClientMessage message;
    const Status st = remote_try_receive(link->remote, err, &message);
    if (st == ST_WOULD_BLOCK || st == ST_CONNECTION_FAILURE) {
        err_clear(err);
        return ST_OK;
    }
    return st;
}

static Status add_checked_row(FnCtx *fx, SrfState *state, Link *link, bool checks)
{
    const int32_t pid = remote_is_broken(link->remote) ? 0 : (int32_t)client_pid(link->remote->client);
    CatObject role = {.name = "public"};
    if (link->mapping_role != 0) {
        TRY(catalog_object(fx->cx, &link->session->view, CAT_ROLE, link->mapping_role, &role));
    }
    if (checks) {
        TRY(notice_closing(link));
    }
    const StrView name = strview_make(link->server_name, (uint32_t)strlen(link->server_name));
    const StrView user = strview_make(role.name, (uint32_t)strlen(role.name));
    const uint8_t is_valid = !link->is_outdated, is_used = link->is_in_transaction;
    const uint8_t is_closed = remote_is_broken(link->remote);
    return srf_add(fx, state,
                   (const void *[]){&name, role.name[0] != '\0' ? &user : NULL, &is_valid, &is_used,
                                    checks ? &is_closed : NULL, pid != 0 ? &pid : NULL});
}

static Status checked_connection_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Link *link = NULL;
    TRY(first_link(fx->cx, &link));
    for (; link != NULL; link = link->next) {
        if (link->remote != NULL) {
            TRY(add_checked_row(fx, state, link, *(const uint8_t *)values[0] != 0));
        }
    }
    return ST_OK;
}

/* `server` 0 means all. The result says whether a connection was closed. */
static Status disconnect_from(SysRow *r, Oid server)
{
    Link *link = NULL;
    TRY(first_link(r->cx, &link));
    for (r->value.b = false; link != NULL; link = link->next) {
        if (link->remote == NULL || (server != 0 && link->server != server)) {
            continue;
        }
        if (link->is_in_transaction || link->n_users > 0) {
            session_notice(link->session, "WARNING", ST_WARNING, NULL,
                           "cannot close connection for server \"%s\" because it is still in use", link->server_name);
        } else {
            link_disconnect(link);
            r->value.b = true;
        }
    }
    return ST_OK;
}

SYS_FN(disconnect)
{
    const Str name = sys_str(r, 0);
    Oid server = 0;
    TRY(catalog_foreign_server_named(r->cx, r->view, name, &server));
    return server != 0
               ? disconnect_from(r, server)
               : err_set(r->cx->err, ST_UNDEFINED_OBJECT, "server \"%.*s\" does not exist", (int)name.len, name.p);
}

SYS_FN(disconnect_all)
{
    return disconnect_from(r, 0);
}

Status pgfdw_register_functions(Ctx *cx, Engine *e)
{
    static const KernelDef kernels[] = {SYS("postgres_fdw_disconnect", disconnect),
                                        SYS("postgres_fdw_disconnect_all", disconnect_all)};
    static const SrfDef lists[] = {
        {.fn = EXTENSION_OID(EXTENSION_postgres_fdw, BLOCK_FUNCTIONS, GET_CONNECTIONS),
         .rows = connection_rows,
         .flags = FN_READS_SESSION},
        {.fn = EXTENSION_OID(EXTENSION_postgres_fdw, BLOCK_FUNCTIONS, GET_CONNECTIONS_CHECKED),
         .rows = checked_connection_rows,
         .flags = FN_READS_SESSION}};
    registry_add_srfs(parts_registry(e), lists, ARRAY_LEN(lists));
    return registry_add_kernels(parts_registry(e), kernels, ARRAY_LEN(kernels), cx->err);
}
