/*
 * txn/commit_record.h: the timestamps of commits and the tables of changes, for code that reads the WAL outside
 * recovery.
 */
#ifndef RDB_TXN_COMMIT_RECORD_H
#define RDB_TXN_COMMIT_RECORD_H

#include "storage/storage.h"

/*
 * Extracts the time of the newest commit from a record, and returns false if the record has none. A commit record has
 * one, and so does the state record of a checkpoint, which belongs to no transaction. *out_us is in microseconds since
 * 1970, and never decreases along the WAL.
 */
bool commit_record_time(const WalRecord *record, int64_t *out_us);

/*
 * Returns the full commit timestamp of a record for which commit_record_time returns true. It increases along the WAL.
 */
Ts commit_record_ts(const WalRecord *record);

/* Extracts the table in which a transaction inserts, updates or deletes rows. Returns false for any other record. */
bool change_record_table(const WalRecord *record, ObjId *out_table);

/* Returns the wall-clock time of a timestamp, in microseconds since 1970. */
int64_t commit_ts_time(Ts ts);

#endif
