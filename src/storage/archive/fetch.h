/*
 * storage/archive/fetch.h: continuing the log of a backup with the blocks of an archive.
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
 * Makes the lineage of `history` the store's. The backup, whose log ends at `tail`, must be part of it. fetch_done is
 * needed after a failure too.
 */
STATUS fetch_begin(Ctx *cx, Store *s, Vfs *archive, const BackupLabel *label, HistoryId history, LogTail tail,
                   Fetch *f);
/*
 * Appends the blocks of the next few files. ST_END if there are no more. A gap and a damaged file fail with XX001,
 * naming the file. Whatever the status, the log holds what came before.
 */
STATUS fetch_more(Ctx *cx, Fetch *f);
/* The log's records count up to here: the last block of a parent history goes on beyond the fork. */
Lsn fetch_valid_until(const Fetch *f);
void fetch_done(Fetch *f);

/* For stream_fetch.c. */
STATUS fetch_start_segment(Ctx *cx, Fetch *f, const Block *first);
STATUS fetch_append(Ctx *cx, Fetch *f, const Block *block);
/* Has a cluster written the backup, or files of a history from this one in the lineage on? */
bool fetch_needs_lsns(const Fetch *f, size_t first_history);
STATUS fetch_by_lsn(Ctx *cx, Fetch *f); /* as fetch_more, before the blocks are written out */

#endif
