/*
 * storage/archive/shipper_int.h: a round of archiving, as shipper.c and stream_ship.c share it.
 */
#ifndef RDB_STORAGE_ARCHIVE_SHIPPER_INT_H
#define RDB_STORAGE_ARCHIVE_SHIPPER_INT_H

#include "storage/archive/shipper.h"

typedef struct Round {
    Shipper *shipper;
    Store *store;
    Vfs *archive;
    uint64_t directory; /* identifies the archive, as in ArchiveState */
    WalPlace limit;     /* of this round: the end of the last flush; in a cluster the stream_place of the durable LSN */
    int64_t complete_us; /* all commits up to then are before `limit`; 0 = not known */
    uint32_t key_id;     /* in a cluster: seals the files; the keyring is shipped after it is chosen (A2) */
    BlockReader reader;
    StrBuf blocks, content;
} Round;

/* Calls Shipper.finished for the file Shipper.current, which is durable, and then makes `after` the archive state. */
STATUS round_finish_file(Ctx *cx, Round *r, ArchiveState after);

/* stream_ship.c */
/* Archives a cluster's WAL up to r->limit, as stream files. */
STATUS stream_ship(Ctx *cx, Round *r);
/* Writes `content` to the archive as the file Shipper.current, unless another leader has written it. */
STATUS stream_put(Ctx *cx, Round *r, Str content);

#endif
