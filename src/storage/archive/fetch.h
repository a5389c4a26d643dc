/*
 * storage/archive/fetch.h: appends the WAL blocks of an archive to the WAL of a backup that is being restored.
 */
#ifndef RDB_STORAGE_ARCHIVE_FETCH_H
#define RDB_STORAGE_ARCHIVE_FETCH_H

#include "storage/archive/archive_file.h"
#include "storage/archive/archive_int.h"

/* The state of stream_fetch.c. */
typedef struct LsnFetch {
    uint8_t *made, *opened; /* WAL_BLOCK_MAX bytes each; NULL while blocks are taken by their places */
    size_t history;         /* in the lineage: whose files are being taken */
    Lsn junction;           /* from where they count: the backup's stop, or the history's fork */
    bool awaits_fork;       /* none of that history's own blocks has come yet */
    WalPlace source;        /* in the archive, behind the last file */
    uint64_t source_chain;  /* 0 = not known */
} LsnFetch;

typedef struct Fetch {
    Store *store;
    Vfs *archive;
    ArchiveEntries entries;
    size_t next;         /* the entry to look at next */
    LogTail tail;        /* of the store's log so far */
    int64_t complete_us; /* the log so far has all commits up to this time */
    StrBuf blocks;       /* of one file */
    uint8_t *padded;     /* the blocks that wait to be written, which end at `tail` */
    size_t padded_len;
    File *segment;
    LsnFetch by_lsn;
} Fetch;

/*
 * Starts fetching archived WAL for a backup whose WAL ends at `tail`, and makes the lineage of `history` the store's.
 * The backup must be part of that lineage. Call fetch_done even if this fails.
 */
STATUS fetch_begin(Ctx *cx, Store *s, Vfs *archive, const BackupLabel *label, HistoryId history, LogTail tail,
                   Fetch *f);
/*
 * Appends the blocks of the next few archive files to the store's WAL. Returns ST_END if there are no more. A gap or a
 * damaged file fails with XX001, naming the file. Whatever the status, the WAL holds what came before.
 */
STATUS fetch_more(Ctx *cx, Fetch *f);
/*
 * Returns the LSN up to which the fetched records are valid. The last block of a parent history can go beyond the fork.
 */
Lsn fetch_valid_until(const Fetch *f);
/* Closes the open segment and frees the buffers. A zeroed Fetch is allowed. */
void fetch_done(Fetch *f);

/*
 * Writes and syncs the current WAL segment, and starts the next one, which is to begin with block `first`. This and the
 * next function are for stream_fetch.c.
 */
STATUS fetch_start_segment(Ctx *cx, Fetch *f, const Block *first);
/* Appends a block, with its padding, to the write buffer, and advances f->tail. A full buffer is written out first. */
STATUS fetch_append(Ctx *cx, Fetch *f, const Block *block);
/*
 * Returns whether blocks must be fetched by LSN rather than by place. That is so if a cluster wrote the backup, or
 * files of a history at index `first_history` of the lineage or later.
 */
bool fetch_needs_lsns(const Fetch *f, size_t first_history);
/*
 * Appends the blocks of the next few archive files as fetch_more does, but matches them by LSN, and does not write out
 * the buffer at the end.
 */
STATUS fetch_by_lsn(Ctx *cx, Fetch *f);

#endif
