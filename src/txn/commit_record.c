/*
 * txn/commit_record.c: the time of a commit is the upper part of its timestamp (base/ids.h).
 */
#include "txn/commit_record.h"

#include "txn/txn_int.h"

bool commit_record_time(const WalRecord *record, int64_t *out_us)
{
    if (record->type != WAL_TXN_COMMIT || record->body_len < sizeof(uint64_t)) {
        return false;
    }
    *out_us = (int64_t)(load_u64(record->body) >> TS_COUNTER_BITS);
    return true;
}
