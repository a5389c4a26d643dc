/*
 * txn/commit_record.h: what a reader of the log outside recovery can tell of a commit.
 */
#ifndef RDB_TXN_COMMIT_RECORD_H
#define RDB_TXN_COMMIT_RECORD_H

#include "storage/storage.h"

/*
 * Does the record tell the time of the newest commit? A commit does, and so does the state of a checkpoint, which belongs to no
 * transaction. *out_us is in microseconds since 1970, and never falls along the log.
 */
bool commit_record_time(const WalRecord *record, int64_t *out_us);
/* The whole timestamp of such a record. It rises along the log. */
Ts commit_record_ts(const WalRecord *record);
/* The time of a timestamp, in microseconds since 1970. */
int64_t commit_ts_time(Ts ts);

#endif
