/*
 * txn/snapshot_export.c: snapshots that one transaction offers to others (pg_export_snapshot, SET TRANSACTION SNAPSHOT).
 *
 * An export holds its snapshot by itself, as a slot does. Exports, imports and the census of purge exclude each other.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "txn/serial/read_set.h"
#include "txn/snapshot.h"
#include "txn/txn_int.h"

/* PostgreSQL's form: process, number, and a count that is always 1 here. */
static void format_name(uint64_t key, char name[TXN_SNAPSHOT_NAME_BYTES])
{
    (void)snprintf(name, TXN_SNAPSHOT_NAME_BYTES, "%08" PRIX32 "-%08" PRIX32 "-1", (uint32_t)(key >> 32),
                   (uint32_t)key);
}

static bool parse_name(Str name, uint64_t *out_key)
{
    enum { NUMBER_AT = 9 };
    char text[TXN_SNAPSHOT_NAME_BYTES] = {0};
    memcpy(text, name.p, name.len < sizeof text ? name.len : sizeof text - 1);
    *out_key = (strtoull(text, NULL, 16) & INT32_MAX) << 32 | (uint32_t)strtoull(text + NUMBER_AT, NULL, 16);
    format_name(*out_key, text);
    return str_eq(name, str_from(text));
}

Status txn_export_snapshot(Ctx *cx, Txn *t, uint32_t database, char out_name[TXN_SNAPSHOT_NAME_BYTES])
{
    TxnSystem *ts = t->ts;
    ASSERT(t->snapshot != 0);
    SnapshotExport *e = mem_alloc(ts->budget, sizeof *e);
    if (e == NULL) {
        return ctx_nomem(cx, sizeof *e);
    }
    *e = (SnapshotExport){.next = t->exports,
                          .snapshot = t->snapshot,
                          .database = database,
                          .serializable = t->isolation == TXN_SERIALIZABLE,
                          .validates = t->reads != NULL,
                          .may_write = t->reads != NULL && !t->reads->modes.read_only,
                          .in_log_order = t->in_log_order};
    mutex_lock(&ts->export_mutex);
    e->key = (uint64_t)(t->locks.pid & INT32_MAX) << 32 | ++ts->n_exported;
    bool added = u64map_put(&ts->exports, e->key, (uintptr_t)e);
    mutex_unlock(&ts->export_mutex);
    if (!added) {
        mem_free(ts->budget, e, sizeof *e);
        return ctx_nomem(cx, sizeof *e);
    }
    t->exports = e;
    format_name(e->key, out_name);
    return ST_OK;
}

bool txn_has_exports(const Txn *t)
{
    return t->exports != NULL;
}

void snapshot_exports_end(Txn *t)
{
    while (t->exports != NULL) {
        SnapshotExport *e = t->exports;
        t->exports = e->next;
        mutex_lock(&t->ts->export_mutex);
        (void)u64map_remove(&t->ts->exports, e->key, NULL);
        mutex_unlock(&t->ts->export_mutex);
        mem_free(t->ts->budget, e, sizeof *e);
    }
}

/* Only an exporter that validates has kept the commits since from being pruned, which an importer that validates will need. */
static Status import_locked(Ctx *cx, Txn *t, uint32_t database, const SnapshotExport *e)
{
    if (t->isolation == TXN_SERIALIZABLE && !e->serializable) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "a serializable transaction cannot import a snapshot from a non-serializable transaction");
    }
    if (t->reads != NULL && !t->reads->modes.read_only && !e->may_write) {
        return err_set(
            cx->err, ST_FEATURE_NOT_SUPPORTED,
            "a non-read-only serializable transaction cannot import a snapshot from a read-only transaction");
    }
    if (e->database != database) {
        return err_set(cx->err, ST_FEATURE_NOT_SUPPORTED, "cannot import a snapshot from a different database");
    }
    if (!e->validates) { /* the snapshot is safe */
        txn_forgo_validation(t);
    }
    snapshot_hold(t, e->snapshot);
    t->first_snapshot = t->snapshot;
    t->in_log_order = e->in_log_order;
    return ST_OK;
}

Status txn_import_snapshot(Ctx *cx, Txn *t, uint32_t database, Str name)
{
    uint64_t key, e;
    ASSERT(t->snapshot == 0 && t->kept_views == 0 && t->isolation != TXN_READ_COMMITTED);
    mutex_lock(&t->ts->export_mutex);
    Status st = parse_name(name, &key) && u64map_get(&t->ts->exports, key, &e)
                    ? import_locked(cx, t, database, (const SnapshotExport *)(uintptr_t)e)
                    : err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "invalid snapshot identifier: \"%.*s\"",
                              (int)name.len, name.p);
    mutex_unlock(&t->ts->export_mutex);
    if (st == ST_OK && t->reads != NULL) {
        readers_join_imported(t);
    }
    return st;
}
