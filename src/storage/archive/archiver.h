/*
 * storage/archive/archiver.h: the thread that copies the log into a directory or a bucket, and runs a command for each file.
 */
#ifndef RDB_STORAGE_ARCHIVE_ARCHIVER_H
#define RDB_STORAGE_ARCHIVE_ARCHIVER_H

#include "s3/s3.h"
#include "storage/archive/side_file.h"
#include "storage/storage.h"

typedef struct Archiver Archiver;

/* The texts are copied. */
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
    bool is_folder; /* of a larger archive, which is made too if there is a command */
} ArchiverConfig;

/* Starts no thread until there is a directory. */
STATUS archiver_new(Ctx *cx, Store *s, const ArchiverConfig *config, Archiver **out_archiver);
Archiver *store_archiver(Store *s); /* NULL if it has none */
/* One caller at a time. */
STATUS archiver_configure(Ctx *cx, Archiver *a, const ArchiverConfig *config);
/*
 * Says whether the log is one of several that are restored to one time. Then the command also gets the mark of each idle round,
 * without which an idle log would keep the others from being restored beyond its last file. Takes NULL.
 */
void archiver_set_is_one_of_several(Archiver *a, bool is_one_of_several);
/* With `last_round` archives what is left first; a command that takes more than a few seconds is killed. Takes NULL. */
void archiver_free(Archiver *a, bool last_round);

/*
 * Has all commits so far archived, and waits for that. *out_done is false if the attempt has failed or takes long; the
 * archiver goes on trying. It is true without a directory. Fails only when it is interrupted.
 */
STATUS archiver_flush(Ctx *cx, Archiver *a, bool *out_done);

/* Since the store was opened. Times are microseconds since 1970, 0 = never. */
typedef struct ArchiverStats {
    uint64_t archived, failed;
    uint64_t losses; /* how often the archive was found emptied, or replaced by another */
    char last_archived[SIDE_FILE_NAME_BYTES], last_failed[SIDE_FILE_NAME_BYTES];
    int64_t last_archived_us, last_failed_us;
    int64_t failing_since_us; /* 0 = the last attempt has succeeded */
    int64_t complete_us; /* of the last round that has succeeded, or since there is a directory; 0 = there is none */
    uint64_t held_bytes; /* of full segments that wait for the archive */
} ArchiverStats;
/* Takes NULL. */
void archiver_stats(Archiver *a, ArchiverStats *out_stats);

#endif
