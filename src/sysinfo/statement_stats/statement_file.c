/*
 * sysinfo/statement_stats/statement_file.c: the entries of pg_stat_statements as bytes, kept from a clean stop to the next start.
 *
 * A FileHead, then for each entry a FileEntry and its text, all as they lie in memory. Another layout needs another
 * MAGIC: a file that has the wrong one is ignored, and only statistics are lost.
 */
#include "base/try.h"
#include "sysinfo/statement_stats/statement_table.h"

static const uint64_t MAGIC = UINT64_C(0x31544d5453424452); /* "RDBSTMT1" */

typedef struct FileHead {
    uint64_t magic;
    StatementTableInfo info;
} FileHead;

typedef struct FileEntry {
    StatementKey key;
    StatementSums sums;
    uint64_t text_len;
} FileEntry;

STATIC_ASSERT(sizeof(FileHead) == 24 && sizeof(FileEntry) == 160, "another layout needs another MAGIC");

Status statement_table_encode(Ctx *cx, StatementTable *t, StrBuf *out)
{
    StatementRows rows = {0};
    TRY(statement_table_read(cx, t, true, &rows));
    const FileHead head = {MAGIC, statement_table_info(t)};
    strbuf_append(out, &head, sizeof head);
    for (size_t i = 0; i < rows.n; i++) {
        const FileEntry entry = {rows.v[i].key, rows.v[i].sums, rows.v[i].text.len};
        strbuf_append(out, &entry, sizeof entry);
        strbuf_append(out, rows.v[i].text.p, rows.v[i].text.len);
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

static bool take(Str *io_bytes, size_t len, Str *out_part)
{
    if (len > io_bytes->len) {
        return false;
    }
    *out_part = (Str){io_bytes->p, len};
    *io_bytes = (Str){io_bytes->p + len, io_bytes->len - len};
    return true;
}

static bool decode_entry(StatementTable *t, Str *io_bytes, size_t entries_max)
{
    FileEntry entry;
    Str part = {0};
    if (!take(io_bytes, sizeof entry, &part)) {
        return false;
    }
    memcpy(&entry, part.p, sizeof entry);
    if (!take(io_bytes, entry.text_len, &part) || !utf8_valid(part.p, part.len, NULL) ||
        memchr(part.p, 0, part.len) != NULL) {
        return false;
    }
    statement_table_add(t, NULL, &entry.key, (StatementText){.sql = part, .keeps_comments = true}, &entry.sums,
                        entries_max);
    return true;
}

bool statement_table_decode(StatementTable *t, Str bytes, size_t entries_max)
{
    FileHead head;
    Str part = {0};
    if (!take(&bytes, sizeof head, &part)) {
        return false;
    }
    memcpy(&head, part.p, sizeof head);
    if (head.magic != MAGIC || head.info.reset_us < 0 || head.info.reset_us > INT64_MAX / 2) {
        return false;
    }
    mutex_lock(&t->mutex);
    t->info = head.info;
    mutex_unlock(&t->mutex);
    while (bytes.len > 0) {
        if (!decode_entry(t, &bytes, entries_max)) {
            return false;
        }
    }
    return true;
}
