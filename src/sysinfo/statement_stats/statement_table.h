/*
 * sysinfo/statement_stats/statement_table.h: the entries of pg_stat_statements.
 *
 * Key idea: a session adds to a buffer of its own, under a lock that others take only to read the table or to evict
 * from it. They first move all buffers' sums into the entries, so what is read is exact. A session takes the table's
 * mutex only for a statement that its buffer does not have.
 *
 * Invariants
 *  T1  A buffer has a place for an entry only while that entry exists: whoever removes entries empties all buffers.
 *  T2  Places come and go under the table's mutex. A session adds to their sums under its buffer's lock alone.
 *  T3  There are at most pg_stat_statements.max entries, and their memory is bounded in proportion.
 */
#ifndef RDB_SYSINFO_STATEMENT_STATS_STATEMENT_TABLE_H
#define RDB_SYSINFO_STATEMENT_STATS_STATEMENT_TABLE_H

#include <sys/queue.h>

#include "base/map.h"
#include "os/thread.h"
#include "sysinfo/statements.h"

enum { STATEMENT_TEXT_BYTES_MAX = 8192, TOP_STATEMENTS = 20 };

/* Of one execution. */
typedef struct StatementUsage {
    uint64_t us, rows;
    uint64_t counts[USAGE_COUNTS];
} StatementUsage;

typedef struct StatementPlace StatementPlace;

typedef struct StatementBuffer {
    SpinLock lock;
    U64Map by_key; /* key_hash -> index in `places` */
    VEC(StatementPlace) places;
    size_t last;                          /* of the places, the one that was used last; only a hint */
    LIST_ENTRY(StatementBuffer) in_table; /* under the table's mutex */
    bool is_listed;                       /* only its session writes this */
} StatementBuffer;

/* The entries that have taken the most time since statement_table_take_top, in descending order; then NULLs. */
typedef struct TopEntries {
    struct StatementEntry *v[TOP_STATEMENTS];
} TopEntries;

/* `mutex` (RANK_PLAN_CACHE) guards all of it. */
typedef struct StatementTable {
    Budget *budget;
    Mutex mutex;
    U64Map entries; /* key_hash -> StatementEntry */
    size_t entry_bytes;
    TopEntries removed; /* by an eviction or a reset; they are kept for the next sample */
    LIST_HEAD(, StatementBuffer) buffers;
    StatementTableInfo info;
} StatementTable;

/* Initializes an empty table whose time of reset is `now_us`. */
void statement_table_init(StatementTable *t, Budget *budget, int64_t now_us);
/* Frees all entries. All buffers must have been released. */
void statement_table_done(StatementTable *t);

/* Initializes a session's empty buffer. */
void statement_buffer_init(StatementBuffer *b, Budget *budget);
/* Moves its sums into the table and frees its memory. It can be used again. */
void statement_buffer_release(StatementTable *t, StatementBuffer *b);
/* Counts an execution. False: the buffer has no place for the key; call statement_table_add. */
MUST_CHECK bool statement_buffer_add(StatementBuffer *b, const StatementKey *key, const StatementUsage *usage);

/* Adds one execution's time, rows and counts to the sums. */
void statement_sums_add(StatementSums *sums, const StatementUsage *usage);
/* Adds the sums of other executions. */
void statement_sums_merge(StatementSums *to, const StatementSums *from);
/* Adds one duration to the count, total, minimum, maximum and sum of squares. */
void statement_times_add(StatementTimes *times, uint64_t us);

typedef struct StatementText {
    Str sql;
    bool keeps_comments;
} StatementText;

/*
 * Adds sums to the entry of a key and gives `b`, which may be NULL, a place for it. A new entry gets the normalized
 * form of `text`, and evicts others when there are `entries_max`. Without memory the sums are lost, and nothing else.
 * Sums without a buffer are those of an earlier run or of another node, which statement_table_take_top leaves out.
 */
void statement_table_add(StatementTable *t, StatementBuffer *b, const StatementKey *key, StatementText text,
                         const StatementSums *sums, size_t entries_max);

/* Copies all entries into cx->arena, including what the buffers hold. Their texts are empty unless `with_texts`. */
STATUS statement_table_read(Ctx *cx, StatementTable *t, bool with_texts, StatementRows *out_rows);
/*
 * Copies into cx->arena the TOP_STATEMENTS entries that have taken the most time since the last call, with their sums
 * since then, and starts a new interval.
 */
STATUS statement_table_take_top(Ctx *cx, StatementTable *t, StatementRows *out_rows);
/* Appends the text of the entry with this key, at any nesting. False: there is none. */
MUST_CHECK bool statement_table_find_text(StatementTable *t, StatementKey key, StrBuf *out);
/* Returns the count of evictions and the time of the last reset. */
StatementTableInfo statement_table_info(StatementTable *t);
/* Removes the entries that match; a field that is 0 matches all. */
void statement_table_reset(StatementTable *t, const StatementKey *filter, int64_t now_us);

/* ---- pg_stat_statements.save (statement_file.c) ---- */

/* Appends all entries, with their texts, in the form in which they are saved. */
STATUS statement_table_encode(Ctx *cx, StatementTable *t, StrBuf *out);
/*
 * Loads the entries that statement_table_encode has written. Returns false if the bytes are malformed; the entries
 * before the fault are kept.
 */
MUST_CHECK bool statement_table_decode(StatementTable *t, Str bytes, size_t entries_max);

#endif
