/*
 * sysinfo/backends.c: pg_stat_get_backend_*, which give single columns of pg_stat_activity.
 *
 * The id of a backend is its pid, so it does not come to mean another session between two calls.
 */
#include "sysinfo/sysinfo_int.h"

typedef Status Column(SysRow *r, const SysActivity *a);

typedef struct Wanted {
    SysRow *r;
    Column *column;
    bool is_public; /* every role may see it */
    bool found;
} Wanted;

static Status put_text(SysRow *r, const char *text)
{
    strbuf_puts(&r->text, text != NULL ? text : "");
    return text != NULL ? ST_OK : sys_null(r);
}

static Status put_time(SysRow *r, int64_t us)
{
    r->value.i64 = us;
    return us != 0 ? ST_OK : sys_null(r);
}

static Status visit(void *arg, const SysActivity *a)
{
    Wanted *w = arg;
    SysRow *r = w->r;
    bool may_see = w->is_public;
    if (a->pid != sys_i32(r, 0)) {
        return ST_OK;
    }
    w->found = true;
    TRY(may_see ? ST_OK : sys_may_watch(r, a, &may_see));
    return may_see ? w->column(r, a)
                   : put_text(r, r->fx->call->result.oid == OID_TEXT ? "<insufficient privilege>" : NULL);
}

static Status of_backend(SysRow *r, Column *column, bool is_public)
{
    Wanted w = {r, column, is_public, false};
    TRY(r->session->activity(r->session->arg, r->cx, visit, &w));
    return w.found ? ST_OK : sys_null(r);
}

#define BACKEND_FN(name, is_public)                                                                                    \
    static Column name##_of;                                                                                           \
    SYS_FN(name)                                                                                                       \
    {                                                                                                                  \
        return of_backend(r, name##_of, is_public);                                                                    \
    }                                                                                                                  \
    static Status name##_of(SysRow *r, const SysActivity *a)

BACKEND_FN(pid, true)
{
    r->value.i32 = a->pid;
    return ST_OK;
}

BACKEND_FN(database, true)
{
    r->value.oid = a->database;
    return ST_OK;
}

BACKEND_FN(role, true)
{
    r->value.oid = a->role;
    return ST_OK;
}

BACKEND_FN(query, false)
{
    strbuf_append(&r->text, a->query.p, a->query.len);
    return ST_OK;
}

BACKEND_FN(wait_event_type, false)
{
    return put_text(r, a->wait_event != NULL ? a->wait_event_type : NULL);
}

BACKEND_FN(wait_event, false)
{
    return put_text(r, a->wait_event);
}

BACKEND_FN(query_start, false)
{
    return put_time(r, a->query_start_us);
}

BACKEND_FN(transaction_start, false)
{
    return put_time(r, a->xact_start_us);
}

BACKEND_FN(session_start, false)
{
    return put_time(r, a->backend_start_us);
}

BACKEND_FN(client_address, false)
{
    const ValueType inet = value_type_of(OID_INET);
    r->is_view = true;
    return a->client_address.len > 0 ? type_in(r->fx, &inet, a->client_address, r->heap, &r->value.str) : sys_null(r);
}

BACKEND_FN(client_port, false)
{
    r->value.i32 = a->client_address.len > 0 ? a->client_port : -1;
    return ST_OK;
}

typedef struct Ids {
    FnCtx *fx;
    SrfState *state;
} Ids;

static Status add_id(void *arg, const SysActivity *a)
{
    const Ids *ids = arg;
    return srf_add(ids->fx, ids->state, (const void *[]){&a->pid});
}

static Status all_ids(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    (void)values;
    TRY(sys_begin(fx, &r));
    return r.session->activity(r.session->arg, fx->cx, add_id, &(Ids){fx, state});
}

static const KernelDef kernels[] = {
    SYS_F4("pg_stat_get_backend_pid", pid, FN_READS_SESSION),
    SYS_F4("pg_stat_get_backend_dbid", database, FN_READS_SESSION),
    SYS_F4("pg_stat_get_backend_userid", role, FN_READS_SESSION),
    SYS_F4("pg_stat_get_backend_activity", query, FN_READS_SESSION),
    SYS_F4("pg_stat_get_backend_wait_event_type", wait_event_type, FN_READS_SESSION),
    SYS_F4("pg_stat_get_backend_wait_event", wait_event, FN_READS_SESSION),
    SYS_F4("pg_stat_get_backend_activity_start", query_start, FN_READS_SESSION),
    SYS_F4("pg_stat_get_backend_xact_start", transaction_start, FN_READS_SESSION),
    SYS_F4("pg_stat_get_backend_start", session_start, FN_READS_SESSION),
    SYS_F4("pg_stat_get_backend_client_addr", client_address, FN_READS_SESSION),
    SYS_F4("pg_stat_get_backend_client_port", client_port, FN_READS_SESSION),
};
static const SrfDef srfs[] = {{.fn = 1936, .rows = all_ids, .flags = FN_READS_SESSION, .since_format = 4}};
const SysList sys_backends_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
