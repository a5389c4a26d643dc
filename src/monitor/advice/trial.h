/*
 * monitor/advice/trial.h: planning a statement of pg_stat_statements as if some indexes stood. Private.
 */
#ifndef RDB_MONITOR_ADVICE_TRIAL_H
#define RDB_MONITOR_ADVICE_TRIAL_H

#include "plan/explain/explain.h"
#include "monitor/advice/advice_int.h"

enum { CANDIDATE_KEYS_MAX = 3, TRIAL_USED_MAX = 16 };

/* A B+tree on columns of a table. One on a partitioned table stands on all of its partitions. */
typedef struct Candidate {
    Oid table;
    uint16_t n_keys;
    int16_t keys[CANDIDATE_KEYS_MAX]; /* 0 behind the last */
} Candidate;

/* Returns whether `c` is on the same table as `prefix`, and its keys begin with those of `prefix`. */
static inline bool candidate_begins_with(const Candidate *c, const Candidate *prefix)
{
    return c->table == prefix->table && c->n_keys >= prefix->n_keys &&
           memcmp(c->keys, prefix->keys, prefix->n_keys * sizeof *c->keys) == 0;
}
/* Returns whether two candidates have the same table and keys. */
static inline bool candidate_equals(const Candidate *a, const Candidate *b)
{
    return a->n_keys == b->n_keys && candidate_begins_with(a, b);
}

typedef struct Trial {
    Session *s;
    Oid role;
    bool is_viewers_role; /* the viewer has its privileges */
    Arena arena;
    LogicalStatement *statement; /* NULL: it is not a query or a change of rows */
    U64Map tables;               /* OID -> TableCopy */
    bool has_relations;          /* the binder has opened some, perhaps only of the system */
    /* Each column of a user's table that the statement uses and a B+tree can hold. */
    Candidate *columns;
    uint32_t n_columns;
} Trial;

typedef struct TrialPlan {
    double cost;
    /* The B+trees that it reads: a supposed one whole, a real one by its first column. */
    Candidate used[TRIAL_USED_MAX];
    uint32_t n_used;
    bool uses_supposed;
} TrialPlan;

/* Parses and binds the statement, with the usual statuses. trial_end follows, also after a failure. */
STATUS trial_begin(Trial *t, Session *s, const StatementRow *row);
/*
 * Plans the statement as its role, with the `n` hypothetical indexes in `supposed`. With `forces_indexes` the plan
 * avoids sequential scans, and its cost means nothing.
 */
STATUS trial_plan(Trial *t, const Candidate *supposed, uint32_t n, bool forces_indexes, TrialPlan *out_plan);
/*
 * Appends the plan with the real indexes. It must come before any trial_plan (A3). 0A000 if the statement has no plan.
 */
STATUS trial_explain(Trial *t, ExplainFormat format, StrBuf *out);
/* Releases the statement and its tables, and frees the trial's memory. */
void trial_end(Trial *t);

#endif
