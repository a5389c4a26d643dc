/*
 * storage/archive/fetch.h: continuing the log of a backup with the blocks of an archive.
 */
#ifndef RDB_STORAGE_ARCHIVE_FETCH_H
#define RDB_STORAGE_ARCHIVE_FETCH_H

#include "storage/archive/archive_file.h"
#include "storage/archive/archive_int.h"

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

#endif
