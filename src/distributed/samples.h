/*
 * distributed/samples.h: what ANALYZE of a distributed table asks of the other groups.
 *
 * Key idea: each group gives the share of the sample that it has of the rows, a few columns at a time. It keeps nothing
 * between two requests, not even a lock, so nobody waits there for an automatic ANALYZE.
 */
#ifndef RDB_DISTRIBUTED_SAMPLES_H
#define RDB_DISTRIBUTED_SAMPLES_H

#include "catalog/shard/groups.h"
#include "catalog/statistics/joint_statistics.h"
#include "catalog/statistics/statistics.h"
#include "distributed/remote.h"

/* Returns whether the table has rows in other groups, and the cluster's format lets them be sampled. */
bool samples_are_gathered(const Session *s, const CatRelation *rel);

typedef struct OtherRows {
    GroupList groups; /* that own shards of the table, without the session's */
    double rows[GROUPS_MAX];
    double total;
} OtherRows;

/* Asks each other group that owns shards of the table to estimate its number of rows from `n_pages` pages. */
STATUS samples_count(Session *s, const CatRelation *rel, uint32_t n_pages, OtherRows *out_others);

typedef struct SampledColumns {
    const CatColumn **v;
    uint32_t n;
    bool are_whole;    /* otherwise a string above SAMPLE_LONG_BYTES has only its length */
    HeapValue *values; /* [n], of one row */
} SampledColumns;

/*
 * Calls `take` for up to `n_rows` rows of that group, in the order of its table. columns->values has the row during the
 * call. No request is underway then, so `take` may run statements.
 */
STATUS samples_fetch(Session *s, const CatRelation *rel, const SampledColumns *columns, GroupId group, uint32_t n_rows,
                     Status (*take)(void *arg), void *arg);

/* Appends the statistics of a column to a buffer for samples_share. Unless `index` is 0, it is a column of that index. */
void samples_put_statistics(StrBuf *out, Oid index, int16_t attnum, const CatStatistics *statistics);

/* Appends the data of an extended statistics object to a buffer for samples_share. */
void samples_put_joint(StrBuf *out, Oid object, const CatJointData *data);

/* Stores the statistics in the buffer in the other groups that own shards of the table. */
STATUS samples_share(Session *s, const CatRelation *rel, const StrBuf *statistics);

/* Serves another group's request to count or sample rows, or to store statistics. It handles CALL_SAMPLE. */
CallHandler samples_serve;

#endif
