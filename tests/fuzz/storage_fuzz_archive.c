/*
 * tests/fuzz/storage_fuzz_archive.c: any bytes as a file of an archive, as its name, as a lineage and as a backup's label.
 *
 * Checksums would stop nearly every input, so they are also made right: those of the file, and those of its blocks.
 */
#include <stdio.h>
#include <stdlib.h>

#include "storage/archive/archive_file.h"
#include "storage/archive/archive_int.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(bool condition, const char *what)
{
    if (!condition) {
        (void)fprintf(stderr, "%s\n", what);
        abort();
    }
}

/* What is accepted is a whole number of valid blocks. */
static bool decodes(Ctx *cx, const ArchiveHeader *named, Str content, StrBuf *blocks)
{
    const uint64_t last = place_is_stream(named->place) ? named->end.v : named->end_offset;
    const ArchiveEntry entry = {ARCHIVE_LOG, named->history, named->place, last};
    ArchiveHeader header;
    err_clear(cx->err);
    if (archive_file_decode(cx, &entry, content, &header, blocks) != ST_OK) {
        check(cx->err->status != ST_OK, "a refusal without an error");
        return false;
    }
    for (size_t at = 0; at < blocks->len;) {
        const Block block = block_parse((uint8_t *)blocks->p + at, blocks->len - at);
        check(block.bytes != NULL, "an invalid block was accepted");
        at += block.len;
    }
    return true;
}

static void as_file(Ctx *cx, Str input, StrBuf *content, StrBuf *blocks)
{
    ArchiveHeader h = {0}, sample = {0};
    if (input.len < sizeof h) {
        (void)decodes(cx, &h, input, blocks);
        return;
    }
    check(archive_file_encode(cx, &sample, STR_LIT("x"), content) == ST_OK, "not encoded");
    memcpy(&h, input.p, sizeof h);
    (void)decodes(cx, &h, input, blocks);
    h.magic = sample.magic;
    h.stored_bytes = (uint32_t)(input.len - sizeof h);
    h.stored_checksum = wal_hash(input.p + sizeof h, h.stored_bytes);
    h.checksum = wal_hash(&h, offsetof(ArchiveHeader, checksum));
    strbuf_reset(content);
    strbuf_append(content, &h, sizeof h);
    strbuf_append(content, input.p + sizeof h, h.stored_bytes);
    (void)decodes(cx, &h, strbuf_str(content), blocks);
}

/* As the payload of a block it comes back, and not if one byte of the file is changed. */
static void as_payload(Ctx *cx, Str input, StrBuf *content, StrBuf *blocks)
{
    static alignas(WalBlockHeader) uint8_t room[WAL_BLOCK_MAX];
    WalBlockHeader *block = (WalBlockHeader *)(void *)room;
    if (input.len == 0 || input.len > WAL_BLOCK_MAX - sizeof *block) {
        return;
    }
    *block = (WalBlockHeader){.magic = WAL_BLOCK_MAGIC, .payload_bytes = (uint32_t)input.len};
    memcpy(block + 1, input.p, input.len);
    wal_block_finish(block, NULL, 0);
    const Str original = {(const char *)room, wal_block_used_bytes(block)};
    ArchiveHeader h = {.compressed = input.p[0] & 1,
                       .place = {1, WAL_SEGMENT_HEADER_BYTES},
                       .last_offset = WAL_SEGMENT_HEADER_BYTES,
                       .end_offset = WAL_SEGMENT_HEADER_BYTES + wal_block_disk_bytes(block),
                       .last_checksum = block->checksum};
    check(archive_file_encode(cx, &h, original, content) == ST_OK, "not encoded");
    check(decodes(cx, &h, strbuf_str(content), blocks) && str_eq(strbuf_str(blocks), original), "other blocks");
    content->p[wal_hash(input.p, input.len) % content->len] ^= 1;
    check(!decodes(cx, &h, strbuf_str(content), blocks), "a changed file was accepted");
}

static void as_text(Ctx *cx, Str input, StrBuf *text)
{
    ArchiveEntry entry;
    BackupLabel label;
    Lineage lineage = {.entries = {.budget = cx->budget}};
    strbuf_reset(text);
    strbuf_append(text, input.p, input.len);
    check(!archive_name_parse(text->p, &entry) || strcmp(archive_name(&entry).text, text->p) == 0, "another name");
    check(backup_label_parse(input, NULL, &label) != ST_OK || lsn_le(label.start, label.stop), "a label ends first");
    const uint64_t checksum = wal_hash(text->p, text->len);
    strbuf_append(text, &checksum, sizeof checksum);
    check(lineage_parse(cx, strbuf_str(text), "fuzz", &lineage) != ST_OK || lineage.entries.n > 0, "an empty lineage");
    VEC_DONE(&lineage.entries);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const Str input = {(const char *)data, size};
    Budget budget;
    Error err;
    Ctx cx;
    StrBuf content, blocks;
    err_clear(&err);
    budget_init(&budget, "fuzz", NULL, 0, 0);
    ctx_init(&cx, &err, &budget, NULL);
    strbuf_init(&content, &budget);
    strbuf_init(&blocks, &budget);
    as_file(&cx, input, &content, &blocks);
    as_payload(&cx, input, &content, &blocks);
    as_text(&cx, input, &content);
    strbuf_done(&content);
    strbuf_done(&blocks);
    budget_done(&budget);
    return 0;
}
