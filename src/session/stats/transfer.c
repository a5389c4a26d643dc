/*
 * session/stats/transfer.c: see transfer.h.
 *
 * The bytes are a TransferHead, DatabaseEntries and TableCounts as they lie in memory, and then what
 * statement_table_encode writes. Another layout needs another feature.
 */
#include "session/stats/transfer.h"

#include "catalog/upgrade/features.h"
#include "session/core.h"
#include "session/stats/counts.h"

enum { ARENA_BYTES = 65536 };

typedef struct TransferHead {
    int64_t counted_since_us;
    uint32_t n_databases, n_tables;
} TransferHead;

STATIC_ASSERT(sizeof(TransferHead) == 16 && sizeof(DatabaseEntry) == 192 && sizeof(TableCounts) == 192,
              "other nodes read this layout");

bool engine_moves_statistics(const Engine *e)
{
    return feature_is_active(e->catalog, FEATURE_MOVING_STATISTICS);
}

static void put_counts(Engine *e, StrBuf *out)
{
    DatabaseEntries databases = {.budget = &e->budget};
    TableCountsVec tables = {.budget = &e->budget};
    out->failed |= !database_counts_list(e, &databases) || !table_counts_busy(e, 0, &tables);
    const TransferHead head = {e->stats.counted_since_us, (uint32_t)databases.n, (uint32_t)tables.n};
    strbuf_append(out, &head, sizeof head);
    for (size_t i = 0; i < databases.n; i++) {
        strbuf_append(out, &databases.v[i], sizeof databases.v[i]);
    }
    for (size_t i = 0; i < tables.n; i++) {
        strbuf_append(out, &tables.v[i], sizeof tables.v[i]);
    }
    VEC_DONE(&tables);
    VEC_DONE(&databases);
}

Status engine_export_statistics(Engine *e, Error *err, StrBuf *out)
{
    Arena arena;
    Ctx cx;
    arena_init(&arena, &e->budget, ARENA_BYTES);
    ctx_init(&cx, err, &e->budget, &arena);
    put_counts(e, out);
    const Status st = statement_table_encode(&cx, &e->stats.statements, out);
    arena_done(&arena);
    return st;
}

static bool take(Str *io_bytes, void *out, size_t bytes)
{
    if (io_bytes->len < bytes) {
        return false;
    }
    memcpy(out, io_bytes->p, bytes);
    *io_bytes = (Str){io_bytes->p + bytes, io_bytes->len - bytes};
    return true;
}

bool engine_import_statistics(Engine *e, Str bytes)
{
    TransferHead head;
    ASSERT(engine_follows(e));
    if (!take(&bytes, &head, sizeof head)) {
        return false;
    }
    mutex_lock(&e->sessions_mutex);
    e->stats.counted_since_us = head.counted_since_us;
    mutex_unlock(&e->sessions_mutex);
    for (uint32_t i = 0; i < head.n_databases; i++) {
        DatabaseEntry entry;
        if (!take(&bytes, &entry, sizeof entry)) {
            return false;
        }
        database_counts_inherit(e, (Oid)entry.database, &entry.counts);
    }
    for (uint32_t i = 0; i < head.n_tables; i++) {
        TableCounts entry;
        if (!take(&bytes, &entry, sizeof entry)) {
            return false;
        }
        table_counts_inherit(e, &entry);
    }
    const size_t entries_max = (size_t)server_setting(e->settings, SETTING_pg_stat_statements_max).i;
    return statement_table_decode(&e->stats.statements, bytes, entries_max);
}

void engine_keep_statistics(Engine *e)
{
    atomic_store(&e->stats.are_kept, true);
}

void engine_save_last_logins(Engine *e)
{
    last_logins_save(e);
}
