/*
 * sysinfo/archiver.c: pg_stat_archiver and pg_switch_wal.
 */
#include "storage/archive/archiver.h"
#include "sysinfo/groups.h"
#include "sysinfo/sysinfo_int.h"

#define EPOCH_2000_US INT64_C(946684800000000)

static Store *store_of(const SysRow *r)
{
    return txn_store(catalog_txns(r->view->catalog));
}

static Status archiver_row(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    ArchiverStats n;
    (void)values;
    TRY(sys_begin(fx, &r));
    archiver_stats(store_archiver(store_of(&r)), &n);
    const StrView archived = strview_make(n.last_archived, (uint32_t)strlen(n.last_archived));
    const StrView failed = strview_make(n.last_failed, (uint32_t)strlen(n.last_failed));
    const int64_t archived_us = n.last_archived_us - EPOCH_2000_US, failed_us = n.last_failed_us - EPOCH_2000_US;
    return srf_add(fx, state,
                   (const void *[]){&n.archived, n.archived > 0 ? &archived : NULL,
                                    n.archived > 0 ? &archived_us : NULL, &n.failed,
                                    n.last_failed[0] != '\0' ? &failed : NULL, n.failed > 0 ? &failed_us : NULL,
                                    &r.session->engine_start_us});
}

/* The archive takes blocks, so no segment has to be ended for it. */
SYS_FN(switch_wal)
{
    Store *store = store_of(r);
    Archiver *archiver = store_archiver(store);
    bool may = false, done = true;
    TRY(catalog_is_member(r->cx, r->view, r->session->role, ROLE_ADMINISTRATOR, CAT_PRIVILEGED, &may));
    if (!may) {
        return err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for function pg_switch_wal");
    }
    TRY(sys_refuse_in_recovery(r));
    TRY(r->session->audit(r->session->arg, AUDIT_ADMIN, STR_LIT("")));
    TRY(r->session->groups != NULL ? r->session->groups->flush_archives(r->session->arg) : ST_OK);
    const Lsn end = wal_end(store);
    TRY(wal_wait(r->cx, store, end));
    TRY(archiver != NULL ? archiver_flush(r->cx, archiver, &done) : ST_OK);
    if (!done) {
        r->session->warn(r->session->arg, "the log is not archived yet; see pg_stat_archiver and the server's log");
    }
    r->value.i64 = (int64_t)end.v;
    return ST_OK;
}

static const KernelDef kernels[] = {SYS("pg_switch_wal", switch_wal)};
static const SrfDef srfs[] = {{.fn = 3195, .rows = archiver_row}};
const SysList sys_archiver_list = {kernels, ARRAY_LEN(kernels), srfs, ARRAY_LEN(srfs)};
