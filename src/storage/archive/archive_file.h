/*
 * storage/archive/archive_file.h: the files of an archive: their names, and the form of those that hold log.
 *
 *     HISTORY-SEGMENT-OFFSET-END.wal        the blocks between two offsets of one segment, without padding
 *     HISTORY-SEGMENT-OFFSET-TIME.complete  empty: up to that time the log had nothing beyond that place
 *     HISTORY.history                       its lineage
 *     HISTORY-GENERATION.keyring            the keyring of its server; the newest has all keys
 *
 * Numbers are hexadecimal. Files are named by places and not by LSNs, since a crash lets the log go back to an LSN.
 *
 * The replicas of a cluster share no places, and their committed log never goes back. Their files are *stream files*: SEGMENT is
 * ffffffff, and OFFSET and END are LSNs. So they are sorted behind what the same history has archived as a single server.
 */
#ifndef RDB_STORAGE_ARCHIVE_ARCHIVE_FILE_H
#define RDB_STORAGE_ARCHIVE_ARCHIVE_FILE_H

#include "storage/archive/blocks.h"
#include "storage/archive/history.h"
#include "storage/archive/side_file.h"

typedef enum ArchiveKind { ARCHIVE_LOG, ARCHIVE_MARK, ARCHIVE_LINEAGE, ARCHIVE_KEYRING } ArchiveKind;

#define STREAM_SEGMENT UINT64_C(0xffffffff)
static inline WalPlace stream_place(Lsn lsn)
{
    return (WalPlace){STREAM_SEGMENT, lsn.v};
}
static inline bool place_is_stream(WalPlace place)
{
    return place.segment == STREAM_SEGMENT;
}

/* What a name says. */
typedef struct ArchiveEntry {
    ArchiveKind kind;
    HistoryId history;
    WalPlace place;
    uint64_t
        last; /* ARCHIVE_LOG: the offset of its end; ARCHIVE_MARK: microseconds since 1970; ARCHIVE_KEYRING: the generation */
} ArchiveEntry;

typedef struct ArchiveName {
    char text[SIDE_FILE_NAME_BYTES];
} ArchiveName;

ArchiveName archive_name(const ArchiveEntry *entry);
MUST_CHECK bool archive_name_parse(const char *name, ArchiveEntry *out_entry);

static inline WalPlace archive_entry_end(const ArchiveEntry *entry)
{
    return (WalPlace){entry->place.segment, entry->kind == ARCHIVE_LOG ? entry->last : entry->place.offset};
}

int archive_entry_order(const void *a, const void *b); /* by place, for qsort */

typedef VEC(ArchiveEntry) ArchiveEntries;
/* The entries of all histories, in the order of their places. Other files are passed over. */
STATUS archive_list(Ctx *cx, Vfs *archive, ArchiveEntries *out_entries);

/* Appends those of one kind and history. */
STATUS archive_select(Ctx *cx, const ArchiveEntries *all, ArchiveKind kind, HistoryId history,
                      ArchiveEntries *io_entries);
/* Among the log files of one history, finds the last readable one that starts at `lsn` or before, by bisection; else 0. */
STATUS archive_seek(Ctx *cx, Vfs *archive, const ArchiveEntries *log, Lsn lsn, size_t *out_index);

enum { ARCHIVE_FORMAT = 1, ARCHIVE_BLOCKS_BYTES_MAX = 4 << 20 };

typedef struct ArchiveHeader {
    uint64_t magic;
    uint32_t format;
    uint32_t compressed; /* by zstd */
    uint8_t uuid[16];
    HistoryId history;
    WalPlace place;
    uint32_t last_offset, end_offset; /* of its last block; 0 in a stream file */
    Lsn start, end;
    uint64_t last_checksum;
    int64_t complete_us; /* all commits up to this time end in this file or before it; 0 = not known */
    uint32_t blocks_bytes, stored_bytes;
    uint64_t stored_checksum;
    uint64_t checksum; /* of the fields before */
} ArchiveHeader;
STATIC_ASSERT(sizeof(ArchiveHeader) == 120, "on-disk format");

/* Fills in magic, format, sizes and checksums of the header, and makes `out` the content of the file. */
STATUS archive_file_encode(Ctx *cx, ArchiveHeader *io_header, Str blocks, StrBuf *out);
/*
 * Verifies the content of the file with this name, and makes `out_blocks` its blocks: each is valid, chains to the one
 * before, and lies where the header says. Fails with XX001 naming the file, or with 0A000 for a later format.
 */
STATUS archive_file_decode(Ctx *cx, const ArchiveEntry *entry, Str content, ArchiveHeader *out_header,
                           StrBuf *out_blocks);
STATUS archive_file_read(Ctx *cx, Vfs *archive, const ArchiveEntry *entry, ArchiveHeader *out_header,
                         StrBuf *out_blocks);
/* Reads and verifies the header alone. */
STATUS archive_header_read(Ctx *cx, Vfs *archive, const ArchiveEntry *entry, ArchiveHeader *out_header);

#endif
