/*
 * Reads the files of a store piece by piece. A power cut tears pages and blocks, so two things are asked of each piece:
 * that no whole page or block there has another key, and that it does not look like clear data.
 */
#include "encryption_scan.h"

#include <stdio.h>
#include <stdlib.h>

#include "storage/seal/page_seal.h"
#include "storage/wal_format.h"
#include "storage_model.h"

enum { SECTOR_BYTES = 512, DOUBLEWRITE_HEAD_BYTES = 4096, ZERO_RUN = 6 };

typedef struct Scan {
    Vfs *vfs;
    uint32_t key_id;
    const char *path;
    uint8_t *bytes;
    uint64_t size;
} Scan;

static void read_whole(Scan *s, const char *path)
{
    File *f = NULL;
    s->path = path;
    free(s->bytes);
    if (vfs_open(s->vfs, path, FILE_READONLY, NULL, &f) != ST_OK || file_size(f, NULL, &s->size) != ST_OK ||
        (s->bytes = calloc(1, s->size + WAL_BLOCK_MAX)) == NULL || file_read(f, s->bytes, s->size, 0, NULL) != ST_OK) {
        model_die("cannot read %s", path);
    }
    file_close(f);
}

static void found(const Scan *s, uint64_t at, const char *what)
{
    model_die("encryption is on with key %u, but %s has %s at offset %llu", s->key_id, s->path, what,
              (unsigned long long)at);
}

/* Clear pages and records are full of small numbers. Ciphertext has no run of zeros, but in the padding at its end. */
static void refuse_clear_sector(const Scan *s, uint64_t at)
{
    unsigned zeros = 0;
    for (uint64_t i = at; i < at + SECTOR_BYTES; i++) {
        if (s->bytes[i] != 0 && zeros >= ZERO_RUN) {
            found(s, at, "clear bytes");
        }
        zeros = s->bytes[i] == 0 ? zeros + 1 : 0;
    }
}

static void scan_pages(Scan *s, const char *path, uint64_t first)
{
    read_whole(s, path);
    for (uint64_t at = first; at + PAGE_BYTES <= s->size; at += PAGE_BYTES) {
        const uint8_t *page = s->bytes + at;
        if (page_all_zero(page)) {
            continue;
        }
        if (page_valid(page, (PageId){page_header_const(page)->id}) && page_key_id(page) != s->key_id) {
            found(s, at, "a page with another key");
        }
        for (uint64_t sector = at + SECTOR_BYTES; sector < at + PAGE_BYTES; sector += SECTOR_BYTES) {
            refuse_clear_sector(s, sector);
        }
    }
}

static Status scan_segment(void *arg, const char *name)
{
    Scan *s = arg;
    char path[64];
    (void)snprintf(path, sizeof path, "wal/%s", name);
    read_whole(s, path);
    for (uint64_t at = WAL_SEGMENT_HEADER_BYTES; at < s->size; at += SECTOR_BYTES) {
        const WalBlockHeader *block = (const WalBlockHeader *)(const void *)(s->bytes + at);
        if (!wal_block_is_plausible(block)) {
            refuse_clear_sector(s, at);
        } else if (!wal_block_is_sealed(block) || ((const Seal *)(const void *)(block + 1))->key_id != s->key_id) {
            found(s, at, "a block with another key");
        }
    }
    return ST_OK;
}

void scan_for_older_bytes(Vfs *vfs, uint32_t key_id)
{
    Scan s = {.vfs = vfs, .key_id = key_id};
    scan_pages(&s, "data", 0);
    scan_pages(&s, "doublewrite", DOUBLEWRITE_HEAD_BYTES);
    if (vfs_list(vfs, "wal", scan_segment, &s, NULL) != ST_OK) {
        model_die("cannot list the segments");
    }
    free(s.bytes);
}
