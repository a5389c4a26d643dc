/*
 * txn/commit_record.c: the time of a commit is the upper part of its timestamp (base/ids.h).
 */
#include "txn/commit_record.h"

#include "txn/txn_int.h"

Ts commit_record_ts(const WalRecord *record)
{
    ASSERT(record->type == WAL_TXN_COMMIT && record->body_len >= sizeof(uint64_t));
    return (Ts){load_u64(record->body)};
}

int64_t commit_ts_time(Ts ts)
{
    return (int64_t)(ts.v >> TS_COUNTER_BITS);
}

bool commit_record_time(const WalRecord *record, int64_t *out_us)
{
    if (record->type != WAL_TXN_COMMIT || record->body_len < sizeof(uint64_t)) {
        return false;
    }
    *out_us = commit_ts_time(commit_record_ts(record));
    return true;
}
