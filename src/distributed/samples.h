/*
 * distributed/samples.h: what ANALYZE of a distributed table asks of the other groups.
 *
 * Key idea: each group gives the share of the sample that it has of the rows, a column at a time. It keeps nothing between
 * two requests, not even a lock, so nobody waits there for an automatic ANALYZE.
 */
#ifndef RDB_DISTRIBUTED_SAMPLES_H
#define RDB_DISTRIBUTED_SAMPLES_H

#include "catalog/shard/groups.h"
#include "catalog/statistics/statistics.h"
#include "distributed/remote.h"

/* Does the table have rows in other groups, and does the cluster's format let them be sampled? */
bool samples_are_gathered(const Session *s, const CatRelation *rel);

typedef struct OtherRows {
    GroupList groups; /* that own shards of the table, without the session's */
    double rows[GROUPS_MAX];
    double total;
} OtherRows;
/* Each group estimates its rows from `n_pages` pages. */
STATUS samples_count(Session *s, const CatRelation *rel, uint32_t n_pages, OtherRows *out_others);

/* Valid during the call. A string above SAMPLE_LONG_BYTES has only its length. */
typedef Status SampledValue(void *arg, HeapValue *value);
/* Calls `take` with the column's value in up to `n_rows` rows of that group, in the order of its table. */
STATUS samples_fetch(Session *s, const CatRelation *rel, const CatColumn *column, GroupId group, uint32_t n_rows,
                     SampledValue *take, void *arg);

/* Collects the statistics of columns in a buffer, which samples_share then stores in the other groups that own shards. */
void samples_put_statistics(StrBuf *out, int16_t attnum, const CatStatistics *statistics);
STATUS samples_share(Session *s, const CatRelation *rel, const StrBuf *statistics);

/* The handler of CALL_SAMPLE. */
CallHandler samples_serve;

#endif
