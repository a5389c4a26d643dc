/*
 * storage/archive/archive_file.h: the files of an archive: their names, and the form of those that hold log.
 *
 *     HISTORY-SEGMENT-OFFSET-END.wal        the blocks between two offsets of one segment, without padding
 *     HISTORY-SEGMENT-OFFSET-TIME.complete  empty: up to that time the log had nothing beyond that place
 *     HISTORY.history                       its lineage
 *     HISTORY-GENERATION.keyring            the keyring of its server; the newest has all keys
 *     HISTORY-FROM-UNTIL.clock              empty: a doubtful period (clock_log.h)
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

typedef enum ArchiveKind { ARCHIVE_LOG, ARCHIVE_MARK, ARCHIVE_LINEAGE, ARCHIVE_KEYRING, ARCHIVE_CLOCK } ArchiveKind;

#define STREAM_SEGMENT UINT64_C(0xffffffff)
/* Returns the place that stands for an LSN in the name of a stream file. */
static inline WalPlace stream_place(Lsn lsn)
{
    return (WalPlace){STREAM_SEGMENT, lsn.v};
}

/* Returns whether the place is that of a stream file, so that its offset is an LSN. */
static inline bool place_is_stream(WalPlace place)
{
    return place.segment == STREAM_SEGMENT;
}

/* The parts of the name of an archive file. ARCHIVE_CLOCK has its period in `place.offset` and `last`. */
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

/* Returns the name of the archive file that the entry describes. */
ArchiveName archive_name(const ArchiveEntry *entry);
/* Parses the name of an archive file. Returns false unless archive_name would give exactly this name. */
MUST_CHECK bool archive_name_parse(const char *name, ArchiveEntry *out_entry);

/* Returns the place at which a WAL file ends. For any other kind of file it returns the entry's own place. */
static inline WalPlace archive_entry_end(const ArchiveEntry *entry)
{
    return (WalPlace){entry->place.segment, entry->kind == ARCHIVE_LOG ? entry->last : entry->place.offset};
}

/* Compares two ArchiveEntry by place, and then by `last`, for qsort. */
int archive_entry_order(const void *a, const void *b);

typedef VEC(ArchiveEntry) ArchiveEntries;
/* Lists the archive's files of all histories, in the order of their places. Files with other names are skipped. */
STATUS archive_list(Ctx *cx, Vfs *archive, ArchiveEntries *out_entries);

/* Appends the entries of `all` that have this kind and history to *io_entries. */
STATUS archive_select(Ctx *cx, const ArchiveEntries *all, ArchiveKind kind, HistoryId history,
                      ArchiveEntries *io_entries);
/*
 * Finds, by binary search among the WAL files of one history, the last readable one that starts at or before `lsn`.
 * *out_index is 0 if there is none.
 */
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

/*
 * Replaces `out` with the content of an archive file that holds these WAL blocks. It fills in the magic number, format,
 * sizes and checksums of the header.
 */
STATUS archive_file_encode(Ctx *cx, ArchiveHeader *io_header, Str blocks, StrBuf *out);
/*
 * Verifies the content of the archive file `entry`, and returns its header and its WAL blocks. Each block must be
 * valid, chain to the one before, and lie where the header says. Fails with XX001 naming the file, or with 0A000 for a
 * later format.
 */
STATUS archive_file_decode(Ctx *cx, const ArchiveEntry *entry, Str content, ArchiveHeader *out_header,
                           StrBuf *out_blocks);
/* Reads a WAL file of the archive, and verifies and decodes it by archive_file_decode. */
STATUS archive_file_read(Ctx *cx, Vfs *archive, const ArchiveEntry *entry, ArchiveHeader *out_header,
                         StrBuf *out_blocks);
/* Reads and verifies only the header of a WAL file of the archive. */
STATUS archive_header_read(Ctx *cx, Vfs *archive, const ArchiveEntry *entry, ArchiveHeader *out_header);

#endif
