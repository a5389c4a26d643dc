/*
 * storage/archive/shipper.h: copying the durable log into an archive, one round at a time. archiver.h says when.
 *
 * A1  The state, and with it the hold on the log, moves past a block only when its file is durable in the archive and
 *     `finished` has succeeded for it.
 * A2  The archive has a keyring with the key of each block before it has the block.
 * A3  No file gets other content. A keyring or a mark is removed when a newer one is there.
 * A4  A round succeeds only if the archive has the lineage and the keyring, unless `files_may_leave`.
 * A5  Nothing is written to an archive that has lost all its files, as a bare mount point has, unless it has the file
 *     ARCHIVE_CONFIRMED_FILE.
 * A6  The archive has the file of a doubtful period before it has the WAL that follows the period's record.
 */
#ifndef RDB_STORAGE_ARCHIVE_SHIPPER_H
#define RDB_STORAGE_ARCHIVE_SHIPPER_H

#include "storage/archive/archive_file.h"
#include "storage/archive/archive_int.h"

/* An operator creates it to begin an archive anew. Where files may leave, the shipper itself keeps it in the archive. */
#define ARCHIVE_CONFIRMED_FILE ".rustdb-archive"

typedef struct Shipper {
    Store *store;
    /* Called for each file but the marks once it is durable. After a failure the next round calls it for the same file. */
    Status (*finished)(void *arg, Ctx *cx, const ArchiveEntry *file);
    void *arg;
    bool files_may_leave; /* `finished` may move them elsewhere, so what is missing is not written again */
    bool is_asked;        /* somebody waits for this round: it leaves out no record, however idle the log is */
    bool
        finishes_marks; /* a round that has no log to ship calls `finished` for its mark, and repeats that with a newer one */

    ArchiveEntry current; /* the file at work, for reports of a failure */

    bool has_rival; /* is set when a round fails because a copy of this single server continues the archived WAL */

    uint64_t n_losses; /* how often the archive has lacked the lineage that it was given */

    /* Private; zero at first. */
    uint64_t seen_segment;
    uint64_t attached; /* the archive that the following is known of */
    ArchiveEntry mark, keyring;
    bool has_pending; /* `current` is written; `finished` is due, and then the state is `pending` */
    ArchiveState pending;
} Shipper;

/* Returns whether a WAL segment has been filled since the last round, or the keyring has changed. */
bool shipper_has_work(const Shipper *sh);
/*
 * Copies the durable WAL that is not archived yet into the archive. Afterwards the archive has all commits made before
 * the call, and records that it has. `directory` identifies the archive, and is not 0. The store must have an archive
 * state (archive_state_begin).
 */
STATUS shipper_round(Ctx *cx, Shipper *sh, Vfs *archive, uint64_t directory);

#endif
