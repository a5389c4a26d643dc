/*
 * txn/commit_record.c: the time of a commit is the upper part of its timestamp (base/ids.h).
 */
#include "txn/commit_record.h"

#include "txn/txn_int.h"

static bool has_timestamp(const WalRecord *record)
{
    return (record->type == WAL_TXN_COMMIT && record->body_len >= sizeof(Ts)) ||
           (record->type == WAL_TXN_STATE && record->body_len >= 2 * sizeof(Ts));
}

Ts commit_record_ts(const WalRecord *record)
{
    ASSERT(has_timestamp(record));
    return (Ts){load_u64(record->body + (record->type == WAL_TXN_STATE ? sizeof(TxnId) : 0))};
}

int64_t commit_ts_time(Ts ts)
{
    return (int64_t)(ts.v >> TS_COUNTER_BITS);
}

bool change_record_table(const WalRecord *record, ObjId *out_table)
{
    const bool is_change =
        record->type == HEAP_WAL_INSERT || record->type == HEAP_WAL_UPDATE || record->type == HEAP_WAL_DELETE;
    if (!is_change || (record->flags & REC_CLR) != 0 || record->body_len < OBJECT_BODY_BYTES) {
        return false;
    }
    *out_table = get_object(record->body).id;
    return true;
}

bool commit_record_time(const WalRecord *record, int64_t *out_us)
{
    if (!has_timestamp(record)) {
        return false;
    }
    *out_us = commit_ts_time(commit_record_ts(record));
    return true;
}
