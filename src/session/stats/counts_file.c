/*
 * session/stats/counts_file.c: the counts of databases and relations, kept from a clean stop to the next start.
 *
 * A FileHead, a DatabaseEntry for each database, a TableCounts for each relation and a checksum, all as they lie in
 * memory. Another layout needs another MAGIC. The start removes the file, so that after a crash all counts begin at
 * zero instead of lacking the last run.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "catalog/upgrade/features.h"
#include "session/core.h"
#include "session/stats/counts.h"
#include "storage/seal/encryption.h"

static const char COUNTS_FILE[] = "rustdb.counts";
static const uint64_t MAGIC = UINT64_C(0x3253544e43424452);               /* "RDBCNTS2" */
static const uint64_t MAGIC_WITHOUT_MOVES = UINT64_C(0x3153544e43424452); /* "RDBCNTS1" */

enum { FILE_BYTES_MAX = 1 << 30 };

typedef struct FileHead {
    uint64_t magic;
    int64_t counted_since_us;
    uint32_t n_databases, n_tables;
} FileHead;

STATIC_ASSERT(sizeof(FileHead) == 24 && sizeof(DatabaseEntry) == 192 && sizeof(TableCounts) == 192,
              "another layout needs another MAGIC");

enum { MOVES_AT = offsetof(TableCounts, n[RELATION_MOVED]) };

/* How many bytes of a TableCounts the file omits at MOVES_AT. */
static size_t gap_of(const FileHead *head)
{
    return head->magic == MAGIC_WITHOUT_MOVES ? sizeof(uint64_t) : 0;
}

/* ---- saving ---- */

static void encode(Engine *e, StrBuf *out)
{
    const uint64_t magic = feature_is_active(e->catalog, FEATURE_SAVED_MOVES) ? MAGIC : MAGIC_WITHOUT_MOVES;
    const FileHead head = {magic, e->stats.counted_since_us, (uint32_t)e->ended.count, (uint32_t)e->tables.count};
    const size_t rest_at = MOVES_AT + gap_of(&head);
    uint64_t key = 0, value = 0;
    strbuf_append(out, &head, sizeof head);
    for (size_t cursor = 0; u64map_next(&e->ended, &cursor, &key, &value);) {
        const DatabaseEntry entry = {key, *(const DatabaseCounts *)(uintptr_t)value};
        strbuf_append(out, &entry, sizeof entry);
    }
    for (size_t cursor = 0; u64map_next(&e->tables, &cursor, &key, &value);) {
        const char *entry = (const char *)(uintptr_t)value;
        strbuf_append(out, entry, MOVES_AT);
        strbuf_append(out, entry + rest_at, sizeof(TableCounts) - rest_at);
    }
    const uint64_t checksum = out->failed ? 0 : XXH3_64bits(out->p, out->len);
    strbuf_append(out, &checksum, sizeof checksum);
}

void counts_save(Engine *e)
{
    Error err;
    StrBuf bytes;
    if (e->tables.count == 0) {
        return;
    }
    err_clear(&err);
    strbuf_init(&bytes, &e->budget);
    encode(e, &bytes);
    side_seal(store_keyring(engine_store(e)), &bytes);
    const Status st = bytes.failed ? err_set(&err, ST_OUT_OF_MEMORY, NULL)
                                   : directory_write(e->vfs, COUNTS_FILE, strbuf_str(&bytes), &err);
    if (st != ST_OK) {
        log_error(e->log, LOG_WARNING, &err, "saving the statistics of tables");
    }
    strbuf_done(&bytes);
}

/* ---- loading ---- */

static bool is_intact(Str bytes, FileHead *out_head)
{
    if (bytes.len < sizeof *out_head + sizeof(uint64_t)) {
        return false;
    }
    const size_t len = bytes.len - sizeof(uint64_t);
    memcpy(out_head, bytes.p, sizeof *out_head);
    return (out_head->magic == MAGIC || out_head->magic == MAGIC_WITHOUT_MOVES) &&
           load_u64(bytes.p + len) == XXH3_64bits(bytes.p, len) &&
           len == sizeof *out_head + out_head->n_databases * sizeof(DatabaseEntry) +
                      out_head->n_tables * (sizeof(TableCounts) - gap_of(out_head));
}

static void decode(Engine *e, const FileHead *head, const char *entries)
{
    const size_t rest_at = MOVES_AT + gap_of(head);
    e->stats.counted_since_us = head->counted_since_us;
    for (uint32_t i = 0; i < head->n_databases; i++, entries += sizeof(DatabaseEntry)) {
        DatabaseEntry entry;
        memcpy(&entry, entries, sizeof entry);
        database_counts_put(e, (Oid)entry.database, &entry.counts);
    }
    for (uint32_t i = 0; i < head->n_tables; i++, entries += sizeof(TableCounts) - gap_of(head)) {
        TableCounts entry = {0};
        memcpy(&entry, entries, MOVES_AT);
        memcpy((char *)&entry + rest_at, entries + MOVES_AT, sizeof entry - rest_at);
        if (e->cluster != NULL) { /* another node may have changed the table meanwhile */
            entry.n[RELATION_LIVE] = entry.knows_live = 0;
        }
        table_counts_put(e, &entry);
    }
}

void counts_load(Engine *e)
{
    Error err;
    StrBuf bytes;
    FileHead head = {0};
    err_clear(&err);
    strbuf_init(&bytes, &e->budget);
    Status st = directory_read_up_to(e->vfs, COUNTS_FILE, FILE_BYTES_MAX, &bytes, &err);
    if (st == ST_OK && side_unseal(store_keyring(engine_store(e)), &bytes) == UNSEALED_OK &&
        is_intact(strbuf_str(&bytes), &head)) {
        decode(e, &head, bytes.p + sizeof head);
    } else if (st == ST_OK) {
        log_line(e->log, LOG_WARNING, "ignoring invalid data in file \"%s\"", COUNTS_FILE);
    }
    strbuf_done(&bytes);
    if (st == ST_OK) {
        st = vfs_unlink(e->vfs, COUNTS_FILE, &err);
    }
    if (st != ST_OK && st != ST_FILE_NOT_FOUND) {
        log_error(e->log, LOG_WARNING, &err, "reading the statistics of tables");
    }
}
