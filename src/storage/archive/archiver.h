/*
 * storage/archive/archiver.h: the thread that copies the log into a directory or a bucket, and runs a command for each file.
 */
#ifndef RDB_STORAGE_ARCHIVE_ARCHIVER_H
#define RDB_STORAGE_ARCHIVE_ARCHIVER_H

#include "s3/s3.h"
#include "storage/archive/side_file.h"
#include "storage/storage.h"

typedef struct Archiver Archiver;

/* The archiver's settings. It copies the texts. */
typedef struct ArchiverConfig {
    const char *directory; /* absolute, or an s3:// address; "" = nothing is archived */
    const char *command;   /* for sh, run in that directory; "" = none, as for a bucket */
    S3Config s3;           /* its texts are not copied, and outlive the archiver */
    int64_t timeout_us;    /* 0 = only full segments, and on request */
    /*
     * While no directory is set, may log that has not been archived yet be recycled? If not, it is kept for a later
     * server that archives.
     */
    bool may_give_up;
    /* The directory is empty on purpose. Otherwise a new leader of a cluster fails, and keeps the WAL for the archive. */
    bool is_turned_off;
    /* Called before each round, so that the archive learns of a clock that was set back (clock_log.h). May be NULL. */
    void (*watch_clock)(void *arg, Ctx *cx);
    void *arg;
    bool is_folder; /* of a larger archive, which is made too if there is a command */
} ArchiverConfig;

/* Creates the store's archiver. Its thread starts only once a directory is configured. */
STATUS archiver_new(Ctx *cx, Store *s, const ArchiverConfig *config, Archiver **out_archiver);
/* Returns the store's archiver, or NULL if it has none. */
Archiver *store_archiver(Store *s);
/* Gives the archiver a new configuration. One thread at a time may call it. */
STATUS archiver_configure(Ctx *cx, Archiver *a, const ArchiverConfig *config);
/*
 * Tells the archiver whether its WAL is one of several that are restored to one point in time. If so, the command is
 * also run for the mark file of each idle round. Otherwise an idle WAL would keep the others from being restored beyond
 * its last file. `a` may be NULL.
 */
void archiver_set_is_one_of_several(Archiver *a, bool is_one_of_several);
/*
 * Stops the archiver's thread and frees it. With `last_round` it first archives what is left, and kills a command that
 * takes more than a few seconds. `a` may be NULL.
 */
void archiver_free(Archiver *a, bool last_round);

/*
 * Asks the archiver to archive all commits so far, and waits for that. *out_done is false if the attempt has failed or
 * takes long; the archiver then keeps trying. It is true if no directory is set. Fails only when interrupted.
 */
STATUS archiver_flush(Ctx *cx, Archiver *a, bool *out_done);

/* The archiver's counters since the store was opened. Times are microseconds since 1970, and 0 is never. */
typedef struct ArchiverStats {
    uint64_t archived, failed;
    uint64_t losses; /* how often the archive was found emptied, or replaced by another */
    char last_archived[SIDE_FILE_NAME_BYTES], last_failed[SIDE_FILE_NAME_BYTES];
    int64_t last_archived_us, last_failed_us;
    int64_t failing_since_us; /* 0 = the last attempt has succeeded */
    /* Of the last round that has succeeded, also at an earlier leader, or since there is a directory; 0 = there is none. */
    int64_t complete_us;
    uint64_t held_bytes; /* of full segments that wait for the archive */
} ArchiverStats;
/* Copies the archiver's statistics to *out_stats. They are all zero if `a` is NULL. */
void archiver_stats(Archiver *a, ArchiverStats *out_stats);

#endif
