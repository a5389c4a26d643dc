/*
 * sysinfo/archiver.c: pg_switch_wal.
 */
#include "catalog/objects/routine.h"
#include "storage/archive/archiver.h"
#include "sysinfo/groups.h"
#include "sysinfo/sysinfo_int.h"

static Store *store_of(const SysRow *r)
{
    return txn_store(catalog_txns(r->view->catalog));
}

/* The archive takes blocks, so no segment has to be ended for it. */
SYS_FN(switch_wal)
{
    Store *store = store_of(r);
    Archiver *archiver = store_archiver(store);
    bool done = true;
    TRY(catalog_may_call_restricted(r->cx, r->view, r->fx->call->fn, r->session->role, ROLE_ADMINISTRATOR));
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
const SysList sys_archiver_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
