/*
 * sysinfo/transaction.c: transaction numbers, log positions, locks.
 */
#include "catalog/frozen_xid.h"
#include "sysinfo/sysinfo_int.h"
#include "txn/outcome.h"
#include "txn/replay/replay.h"
#include "txn/snapshot.h"
#include "types/numeric/numeric.h"
#include "types/snapshot.h"
#include "sysinfo/groups.h"

bool sys_follows(const SysRow *r)
{
    return txn_is_follower(catalog_txns(r->view->catalog));
}

Status sys_refuse_in_recovery(SysRow *r)
{
    if (!sys_follows(r)) {
        return ST_OK;
    }
    const Status st = err_set(r->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "recovery is in progress");
    err_hint(r->cx->err, "WAL control functions cannot be executed during recovery.");
    return st;
}

/* A transaction gets its number with its first write, or here. */
SYS_FN(current_xact_id)
{
    if (sys_follows(r)) {
        return err_set(r->cx->err, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute pg_current_xact_id() during recovery");
    }
    TRY(txn_assign_id(r->cx, r->view->txn));
    TRY(txn_show_id(r->cx, r->view->txn));
    r->value.i64 = (int64_t)txn_id(r->view->txn).v;
    return ST_OK;
}

SYS_FN(current_xact_id_if_assigned)
{
    TRY(txn_show_id(r->cx, r->view->txn));
    r->value.i64 = (int64_t)txn_id(r->view->txn).v;
    return r->value.i64 == 0 ? sys_null(r) : ST_OK;
}

/* A follower has not heard of a transaction that has only locked rows so far, and would count it as ended. */
SYS_FN(current_snapshot)
{
    SnapshotIds ids;
    if (sys_follows(r)) {
        return err_set(r->cx->err, ST_READ_ONLY_SQL_TRANSACTION, "cannot execute pg_current_snapshot() during recovery");
    }
    TRY(txn_snapshot_ids(r->cx, r->view->txn, &ids));
    r->is_view = true;
    return snapshot_value(r->cx, ids.xmin, ids.xmax, ids.running, ids.n_running, r->heap, &r->value.str);
}

SYS_FN(xact_status)
{
    const TxnId id = {(uint64_t)sys_i64(r, 0)};
    const TxnOutcome outcome = id.v != 0 ? txn_outcome(r->view->txn, id) : OUTCOME_FORGOTTEN;
    if (outcome == OUTCOME_FUTURE) {
        return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "transaction ID %llu is in the future",
                       (unsigned long long)id.v);
    }
    strbuf_puts(&r->text, outcome == OUTCOME_RUNNING   ? "in progress"
                          : outcome == OUTCOME_ABORTED ? "aborted"
                                                       : "committed");
    return outcome == OUTCOME_FORGOTTEN ? sys_null(r) : ST_OK;
}

/* As in PostgreSQL, the ids below 3 are older than all others, and the rest compare modulo 2^32. */
SYS_FN(xid_age)
{
    enum { FIRST_NORMAL_XID = 3 };
    const uint32_t xid = sys_oid(r, 0);
    const int32_t age = (int32_t)((uint32_t)txn_id_or_next(r->view->txn).v - xid);
    r->value.i32 = xid < FIRST_NORMAL_XID ? INT32_MAX : xid == CAT_FROZEN_XID ? 0 : age;
    return ST_OK;
}

/* No multixact is ever made, so the next one is always the first. */
SYS_FN(multixact_age)
{
    enum { FIRST_MULTIXACT = 1 };
    const uint32_t id = sys_oid(r, 0);
    r->value.i32 = id < FIRST_MULTIXACT ? INT32_MAX : (int32_t)(FIRST_MULTIXACT - id);
    return ST_OK;
}

SYS_FN(export_snapshot)
{
    char name[TXN_SNAPSHOT_NAME_BYTES];
    if (*r->session->n_savepoints > 0) {
        return err_set(r->cx->err, ST_ACTIVE_SQL_TRANSACTION, "cannot export a snapshot from a subtransaction");
    }
    TRY(txn_export_snapshot(r->cx, r->view->txn, r->view->database, name));
    strbuf_puts(&r->text, name);
    return ST_OK;
}

/* The client learns the position only when it is durable, so no commit after a crash lies below it. */
SYS_FN(current_lsn)
{
    TRY(sys_refuse_in_recovery(r));
    const Lsn end = wal_end(txn_store(catalog_txns(r->view->catalog)));
    txn_raise_gate(r->view->txn, end);
    r->value.i64 = (int64_t)end.v;
    return ST_OK;
}

SYS_FN(flushed_lsn)
{
    TRY(sys_refuse_in_recovery(r));
    r->value.i64 = (int64_t)wal_durable(txn_store(catalog_txns(r->view->catalog))).v;
    return ST_OK;
}

SYS_FN(lsn_difference)
{
    Num n;
    Int128 difference = (Int128)(uint64_t)sys_i64(r, 0) - (Int128)(uint64_t)sys_i64(r, 1);
    r->is_view = true;
    TRY(num_from_i128(r->cx, r->cx->arena, difference, 0, &n));
    return num_to_view(r->cx, r->heap, &n, &r->value.str);
}

/* ---- who waits for whom ---- */

typedef struct Pids {
    ArrayBuilder b;
    bool failed;
} Pids;

static void add_pid(void *arg, int32_t pid)
{
    Pids *p = arg;
    p->failed |= !array_builder_add(&p->b, &pid, false);
}

SYS_FN(blocking_pids)
{
    Pids p = {.failed = false};
    array_builder_init(&p.b, r->cx->arena, OID_INT4);
    const SysGroups *groups = r->session->groups;
    TRY(groups != NULL ? groups->blockers(r->session->arg, r->cx, sys_i32(r, 0), add_pid, &p)
                       : lock_blockers(r->cx, txn_locks(catalog_txns(r->view->catalog)), sys_i32(r, 0), add_pid, &p));
    return p.failed ? ctx_nomem(r->cx, sizeof(int32_t)) : sys_set_array(r, &p.b);
}

SYS_FN(is_in_recovery)
{
    r->value.b = sys_follows(r);
    return ST_OK;
}

static const KernelDef kernels[] = {
    SYS("pg_wal_lsn_diff", lsn_difference),
    SYS("pg_lsn_mi", lsn_difference),
    SYS("pg_blocking_pids", blocking_pids, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_current_xact_id", current_xact_id, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("pg_current_xact_id_if_assigned", current_xact_id_if_assigned, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("pg_current_wal_lsn", current_lsn, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("pg_current_wal_insert_lsn", current_lsn, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("pg_current_wal_flush_lsn", flushed_lsn, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("pg_is_in_recovery", is_in_recovery, FN_READS_SESSION | FN_RUNS_RESTRICTED),
    SYS("pg_export_snapshot", export_snapshot),
    SYS("pg_current_snapshot", current_snapshot, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("pg_xact_status", xact_status, FN_READS_SESSION | FN_ANY_ROLE),
    SYS("xid_age", xid_age, FN_READS_SESSION),
    SYS("mxid_age", multixact_age, FN_READS_CATALOG),
};
const SysList sys_transaction_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
