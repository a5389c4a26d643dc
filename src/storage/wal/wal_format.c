/*
 * storage/wal/wal_format.c: making, verifying and opening blocks of the log; the names of its files.
 */
#include "storage/wal_format.h"

#include <stdio.h>

#include "os/thread.h"

#define XXH_INLINE_ALL
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wshadow"
#include <xxhash.h>
#pragma GCC diagnostic pop

uint64_t wal_hash(const void *p, size_t len)
{
    return XXH3_64bits(p, len);
}

bool wal_segment_number(const char *name, uint64_t *out_number)
{
    uint64_t n = 0;
    if (strlen(name) != 20 || strcmp(name + 16, ".wal") != 0) {
        return false;
    }
    for (int i = 0; i < 16; i++) {
        char c = name[i];
        if (c >= '0' && c <= '9') {
            n = n << 4 | (uint64_t)(c - '0');
        } else if (c >= 'a' && c <= 'f') {
            n = n << 4 | (uint64_t)(c - 'a' + 10);
        } else {
            return false;
        }
    }
    *out_number = n;
    return true;
}

void wal_segment_path(uint64_t number, char out[WAL_PATH_BYTES])
{
    (void)snprintf(out, WAL_PATH_BYTES, "wal/%016llx.wal", (unsigned long long)number);
}

/* ---- blocks ---- */

bool wal_block_is_plausible(const WalBlockHeader *h)
{
    return (h->magic == WAL_BLOCK_MAGIC || h->magic == WAL_SEALED_MAGIC) && (h->payload_bytes > 0 || h->index != 0) &&
           h->payload_bytes <= WAL_BLOCK_MAX - wal_block_head_bytes(h);
}

bool wal_block_verify(WalBlockHeader *block)
{
    const uint64_t stored = block->checksum;
    block->checksum = 0;
    const bool whole = wal_hash(block, wal_block_used_bytes(block)) == stored;
    block->checksum = stored;
    return whole;
}

void wal_block_finish(WalBlockHeader *block, Keyring *ring, uint32_t key_id)
{
    ASSERT(wal_block_is_plausible(block) && wal_block_is_sealed(block) == (key_id != 0));
    uint8_t *bytes = (uint8_t *)block;
    const uint32_t used = wal_block_used_bytes(block);
    block->checksum = 0;
    if (key_id != 0) {
        Seal seal = {.key_id = key_id};
        const SealText text = {
            {(const char *)block, sizeof *block}, bytes + wal_block_head_bytes(block), block->payload_bytes};
        os_random_bytes(seal.random, sizeof seal.random);
        keyring_seal(ring, SEAL_LOG_BLOCK, block->start_lsn, text, &seal);
        memcpy(bytes + sizeof *block, &seal, sizeof seal);
    }
    memset(bytes + used, 0, wal_block_disk_bytes(block) - used);
    block->checksum = wal_hash(block, used);
}

Status wal_block_open(const WalBlockHeader *block, Keyring *ring, uint8_t *out_payload, Error *err)
{
    WalBlockHeader header = *block;
    Seal seal = {0};
    if (wal_block_is_sealed(block)) {
        memcpy(&seal, block + 1, sizeof seal);
    }
    header.checksum = 0;
    memcpy(out_payload, (const uint8_t *)block + wal_block_head_bytes(block), block->payload_bytes);
    const SealText text = {{(const char *)&header, sizeof header}, out_payload, block->payload_bytes};
    const Unsealed result = wal_block_is_sealed(block) && seal.key_id == 0
                                ? UNSEALED_BAD_TAG
                                : keyring_unseal(ring, SEAL_LOG_BLOCK, block->start_lsn, text, &seal);
    if (result == UNSEALED_OK) {
        return ST_OK;
    }
    if (result == UNSEALED_NO_KEY) {
        return keyring_lacks_key(ring, seal.key_id, err);
    }
    return err_set(err, ST_CORRUPTED, "the log block at LSN %llu is corrupted: %s",
                   (unsigned long long)block->start_lsn,
                   result == UNSEALED_CLEAR ? "it is not encrypted" : "wrong authentication tag");
}
