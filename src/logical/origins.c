/*
 * logical/origins.c: the SQL functions of replication origins. Unlike in PostgreSQL, a rollback undoes an advance.
 */
#include "catalog/objects/origin.h"
#include "catalog/objects/routine.h"
#include "logical/functions.h"
#include "session/core.h"
#include "session/origin.h"

static Status may_change(Session *s, const SuperuserCall *call)
{
    TRY(block_may_write(s, call->name));
    return session_owns_database(s) ? ST_OK
                                    : err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                                              "replication origins are not supported outside the home group");
}

static Status named(Session *s, const SuperuserCall *call, Oid *out_id)
{
    const Str name = strview_str(call->values[0]);
    TRY(catalog_origin_named(&s->cx, &s->view, name, out_id));
    return *out_id != 0 ? ST_OK
                        : err_set(&s->error, ST_UNDEFINED_OBJECT, "replication origin \"%.*s\" does not exist",
                                  (int)name.len, name.p);
}

static Status configured(Session *s, Oid *out_id)
{
    *out_id = atomic_load(&s->own->origin.id);
    return *out_id != 0
               ? ST_OK
               : err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "no replication origin is configured");
}

static Status create(Session *s, SuperuserCall *call)
{
    const Str name = strview_str(call->values[0]);
    TRY(may_change(s, call));
    if (name.len >= 3 && memcmp(name.p, "pg_", 3) == 0) {
        (void)err_set(&s->error, ST_RESERVED_NAME, "replication origin name \"%.*s\" is reserved", (int)name.len,
                      name.p);
        err_detail(&s->error, "Origin names starting with \"pg_\" are reserved.");
        return ST_RESERVED_NAME;
    }
    return catalog_create_origin(&s->cx, &s->view, name, call->result);
}

static Status drop(Session *s, SuperuserCall *call)
{
    Oid id = 0;
    TRY(may_change(s, call));
    TRY(named(s, call, &id));
    TRY(origin_refuse_if_active(s, id));
    return catalog_drop_origin(&s->cx, &s->view, id);
}

static Status find(Session *s, SuperuserCall *call)
{
    TRY(catalog_origin_named(&s->cx, &s->view, strview_str(call->values[0]), call->result));
    call->is_null = *(const Oid *)call->result == 0;
    return ST_OK;
}

static Status advance(Session *s, SuperuserCall *call)
{
    Oid id = 0;
    TRY(may_change(s, call));
    TRY(named(s, call, &id));
    TRY(origin_refuse_if_active(s, id));
    return origin_store(s, id, load_u64(call->values[1]));
}

/* The position may be that of an asynchronous commit. With `flush` the answer waits until that is durable. */
static Status give_progress(Session *s, Oid id, const bool *flush, SuperuserCall *call)
{
    OriginProgress progress;
    TRY(catalog_origin_progress(&s->cx, &s->view, id, &progress));
    txn_raise_gate(s->txn, *flush ? wal_end(engine_store(s->engine)) : LSN_NONE);
    store_u64(call->result, progress.remote_lsn);
    call->is_null = progress.remote_lsn == 0;
    return ST_OK;
}

static Status progress(Session *s, SuperuserCall *call)
{
    Oid id = 0;
    TRY(named(s, call, &id));
    return give_progress(s, id, call->values[1], call);
}

/* ---- the session's origin ---- */

static Status session_setup(Session *s, SuperuserCall *call)
{
    Oid id = 0;
    TRY(may_change(s, call));
    TRY(named(s, call, &id));
    return atomic_load(&s->own->origin.id) == 0 ? origin_set_up(s, id)
                                                : err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                                          "cannot setup replication origin when one is already setup");
}

static Status session_forget(Session *s, SuperuserCall *call)
{
    Oid id = 0;
    (void)call;
    TRY(configured(s, &id));
    s->own->origin.remote_lsn = 0;
    atomic_store(&s->own->origin.id, 0);
    return ST_OK;
}

static Status session_is_setup(Session *s, SuperuserCall *call)
{
    *(uint8_t *)call->result = atomic_load(&s->own->origin.id) != 0;
    return ST_OK;
}

static Status session_progress(Session *s, SuperuserCall *call)
{
    Oid id = 0;
    TRY(configured(s, &id));
    return give_progress(s, id, call->values[0], call);
}

static Status xact_setup(Session *s, SuperuserCall *call)
{
    Oid id = 0;
    TRY(configured(s, &id));
    s->own->origin.remote_lsn = load_u64(call->values[0]);
    return ST_OK;
}

static Status xact_reset(Session *s, SuperuserCall *call)
{
    (void)call;
    s->own->origin.remote_lsn = 0;
    return ST_OK;
}

/* ---- pg_replication_origin_status ---- */

static Status status_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    CatRowSet all;
    (void)values;
    TRY(logical_caller(fx, &s));
    TRY(catalog_may_call_restricted(&s->cx, &s->view, fx->call->fn, s->role, ROLE_READ_ALL_STATS));
    TRY(cat_find(&s->cx, &s->view, pg_replication_origin_roiident_index, NULL, 0, &all));
    for (const CatRow *row = all.rows; row < all.rows + all.n; row++) {
        const Oid id = cat_get_oid(&row->values[pg_replication_origin_roident]);
        const Str text = cat_get_str(&row->values[pg_replication_origin_roname]);
        const StrView name = strview_make(text.p, (uint32_t)text.len);
        OriginProgress at;
        TRY(catalog_origin_progress(&s->cx, &s->view, id, &at));
        TRY(srf_add(fx, state, (const void *[]){&id, &name, &at.remote_lsn, &at.local_lsn}));
    }
    return ST_OK;
}

SUPERUSER_KERNEL(k_create, create)
SUPERUSER_KERNEL(k_drop, drop)
SUPERUSER_KERNEL(k_find, find)
SUPERUSER_KERNEL(k_advance, advance)
SUPERUSER_KERNEL(k_progress, progress)
SUPERUSER_KERNEL(k_session_setup, session_setup)
SUPERUSER_KERNEL(k_session_reset, session_forget)
SUPERUSER_KERNEL(k_session_is_setup, session_is_setup)
SUPERUSER_KERNEL(k_session_progress, session_progress)
SUPERUSER_KERNEL(k_xact_setup, xact_setup)
SUPERUSER_KERNEL(k_xact_reset, xact_reset)

Status origins_register(Registry *registry, Error *err)
{
    static const KernelDef kernels[] = {
        {.src = "pg_replication_origin_create", .kernel = k_create, .since_format = 4},
        {.src = "pg_replication_origin_drop", .kernel = k_drop, .since_format = 4},
        {.src = "pg_replication_origin_oid", .kernel = k_find, .flags = FN_READS_SESSION, .since_format = 4},
        {.src = "pg_replication_origin_advance", .kernel = k_advance, .since_format = 4},
        {.src = "pg_replication_origin_progress", .kernel = k_progress, .since_format = 4},
        {.src = "pg_replication_origin_session_setup", .kernel = k_session_setup, .since_format = 4},
        {.src = "pg_replication_origin_session_reset", .kernel = k_session_reset, .since_format = 4},
        {.src = "pg_replication_origin_session_is_setup", .kernel = k_session_is_setup, .since_format = 4},
        {.src = "pg_replication_origin_session_progress", .kernel = k_session_progress, .since_format = 4},
        {.src = "pg_replication_origin_xact_setup", .kernel = k_xact_setup, .since_format = 4},
        {.src = "pg_replication_origin_xact_reset", .kernel = k_xact_reset, .since_format = 4}};
    static const SrfDef srfs[] = {
        {.fn = 6014, .rows = status_rows, .flags = FN_READS_SESSION}}; /* pg_show_replication_origin_status */
    registry_add_srfs(registry, srfs, ARRAY_LEN(srfs));
    return registry_add_kernels(registry, kernels, ARRAY_LEN(kernels), err);
}
