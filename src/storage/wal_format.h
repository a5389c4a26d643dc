/*
 * storage/wal_format.h: the log's on-disk form, for its writer and all its readers.
 *
 * A block is a header, a Seal if it is sealed, the payload, and zeros up to a multiple of WAL_BLOCK_ALIGN. The checksum
 * covers all but the zeros, as they are on disk, so blocks are verified and copied without a key. Sealed and clear blocks
 * may follow each other. A clear block is the same in formats 1 and 2.
 *
 * A segment need not be full, and may even have no block, when the next one is started: the log goes on in the next
 * segment if that one's prev_chain is the checksum of the last block.
 */
#ifndef RDB_STORAGE_WAL_FORMAT_H
#define RDB_STORAGE_WAL_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#include "storage/seal/keyring.h"

#define WAL_SEGMENT_MAGIC 0x52574753u /* "SGWR" */
#define WAL_BLOCK_MAGIC 0x52574b42u   /* "BKWR" */
#define WAL_SEALED_MAGIC 0x52574c53u  /* "SLWR" */
#define LSN_FIRST 8u
enum { WAL_FORMAT = 2, WAL_FORMAT_OLDEST = 1, WAL_PATH_BYTES = 25 };
enum { WAL_BLOCK_HEADER_BYTES = 64, WAL_SEGMENT_HEADER_BYTES = 4096, WAL_BLOCK_MAX = 256 * 1024 };

/*
 * Blocks take whole multiples of this, whatever the file asks for: the log must be readable where the alignment for direct
 * I/O is another, or where there is none. It is a file system's page, so less would save nothing.
 */
enum { WAL_BLOCK_ALIGN = 4096 };

/*
 * Header of one block. The chain makes a block valid only as successor of exactly one other: a stale block behind the
 * end of the log can never be taken for its continuation. The incarnation, another number at every opening of the store,
 * makes that true also when after a crash the very same bytes are logged again where a block was lost.
 */
typedef struct WalBlockHeader {
    uint32_t magic;
    uint32_t payload_bytes;
    uint64_t start_lsn;
    uint64_t chain;    /* checksum of the block before; of the segment header's prev_chain for a first one */
    uint64_t checksum; /* XXH3-64 of header (this field zero), seal and payload */
    uint64_t term;         /* of the Raft entry; this and the next two are 0 on one node */
    uint64_t index;        /* of the entry */
    uint64_t commit_index; /* as known when the block was written */
    uint32_t incarnation;
    uint32_t flags; /* below; 0 on one node */
} WalBlockHeader;
STATIC_ASSERT(sizeof(WalBlockHeader) == WAL_BLOCK_HEADER_BYTES, "on-disk format");
enum {
    WAL_BLOCK_GOES_ON = 1,    /* the entry continues in the next block */
    WAL_BLOCK_MEMBERS = 2,    /* the payload is a change of membership, and no part of the record stream */
    WAL_BLOCK_AFTER_SYNC = 4, /* all blocks before it had been synced when it was written */
};

typedef struct WalSegmentHeader {
    uint32_t magic;
    uint32_t format;
    uint64_t number;
    uint64_t first_lsn;
    uint64_t prev_chain;
    uint64_t segment_bytes;
    uint8_t uuid[16];
    uint64_t checksum; /* XXH3-64 of the fields before */
} WalSegmentHeader;
STATIC_ASSERT(sizeof(WalSegmentHeader) == 64, "on-disk format");

uint64_t wal_hash(const void *p, size_t len); /* XXH3-64 */
void wal_segment_path(uint64_t number, char out[WAL_PATH_BYTES]);
/* Parses "<16 hex digits>.wal"; false for any other name. */
bool wal_segment_number(const char *name, uint64_t *out_number);

static inline bool wal_block_is_sealed(const WalBlockHeader *h)
{
    return h->magic == WAL_SEALED_MAGIC;
}
/* Bytes before the payload. */
static inline uint32_t wal_block_head_bytes(const WalBlockHeader *h)
{
    return WAL_BLOCK_HEADER_BYTES + (wal_block_is_sealed(h) ? (uint32_t)sizeof(Seal) : 0);
}
/* Bytes without the padding. */
static inline uint32_t wal_block_used_bytes(const WalBlockHeader *h)
{
    return wal_block_head_bytes(h) + h->payload_bytes;
}
/* Bytes of the record stream. */
static inline uint32_t wal_block_stream_bytes(const WalBlockHeader *h)
{
    return (h->flags & WAL_BLOCK_MEMBERS) != 0 ? 0 : h->payload_bytes;
}
/* Bytes in a segment. */
static inline uint32_t wal_block_disk_bytes(const WalBlockHeader *h)
{
    return (wal_block_used_bytes(h) + WAL_BLOCK_ALIGN - 1) / WAL_BLOCK_ALIGN * WAL_BLOCK_ALIGN;
}

/* Looks at the header alone: is the magic known, and the length possible? The sizes above mean nothing before this. */
bool wal_block_is_plausible(const WalBlockHeader *h);
/* Is the checksum of a plausible block right? Its used bytes must be in memory; they change during the call. */
bool wal_block_verify(WalBlockHeader *block);
/*
 * Copies the payload of a verified block to out_payload, which has room for payload_bytes, decrypting it if it is sealed.
 * `ring` may be NULL. Fails with XX001 for a wrong tag, and for a clear block if the keyring's state is "on"; with 55000
 * if the keyring lacks the key.
 */
STATUS wal_block_open(const WalBlockHeader *block, Keyring *ring, uint8_t *out_payload, Error *err);
/*
 * Completes a block whose header and clear payload are in place, in a buffer of its disk bytes: seals it with the data key
 * `key_id`, pads it and sets its checksum. The key id is 0 exactly if the magic is WAL_BLOCK_MAGIC.
 */
void wal_block_finish(WalBlockHeader *block, Keyring *ring, uint32_t key_id);

#endif
