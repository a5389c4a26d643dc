/*
 * txn/serial/spans.h: a set of key ranges in bounded memory. Private.
 *
 * Key idea: a key, an index range and a row address are all a half-open interval of byte strings within some object. Intervals are appended
 * as they come, and sorted and joined only when the set is full or about to be searched. If it is still too large then, neighbours in the
 * object that has the most are joined across the gap between them. So a large read loses precision gradually, and small ones keep theirs.
 *
 * R1  The set only grows: a key that was in it stays in it, with at least the columns it had.
 * R2  The first `sorted` spans ascend by object and key and do not overlap.
 */
#ifndef RDB_TXN_SPANS_H
#define RDB_TXN_SPANS_H

#include "base/map.h"
#include "txn/serial/serial.h"

typedef struct SpanKey {
    uint32_t at, len; /* in SpanSet.bytes */
} SpanKey;

typedef struct KeySpan {
    uint64_t object;
    TxnColumns columns;
    SpanKey low;  /* inclusive */
    SpanKey high; /* exclusive; empty: there is no end */
} KeySpan;

typedef struct SpanSet {
    VEC(KeySpan) spans;
    StrBuf bytes;
    size_t sorted;
    size_t limit_bytes;
} SpanSet;

void spans_init(SpanSet *s, Budget *budget, size_t limit_bytes);
void spans_done(SpanSet *s);
/* false: no memory, or more objects than the limit has room for. Only spans_done is allowed then. */
MUST_CHECK bool spans_add(SpanSet *s, uint64_t object, const BTreeRange *range, TxnColumns columns);
/* To be called between the last spans_add and spans_find. */
void spans_sort(SpanSet *s);
/* The span that holds the key, or NULL. */
const KeySpan *spans_find(const SpanSet *s, uint64_t object, BTreeBytes key);
/* Looks at every span, sorted or not. */
bool spans_has_object(const SpanSet *s, uint64_t object);

#endif
