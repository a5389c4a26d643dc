/*
 * plan/explain/explain.h: plans as EXPLAIN of PostgreSQL 15 shows them, in its four formats.
 *
 * Key idea: our operators are finer than PostgreSQL's, so some are shown as part of the node below (filters, projects), and the build
 * side of a hash join as the "Hash" node that clients look for. Columns are named by what computes them.
 */
#ifndef RDB_PLAN_EXPLAIN_H
#define RDB_PLAN_EXPLAIN_H

#include "plan/physical.h"

typedef enum ExplainFormat { EXPLAIN_TEXT, EXPLAIN_JSON, EXPLAIN_XML, EXPLAIN_YAML } ExplainFormat;

/* Of tables and indexes, and of temporary files; what was logged. With those of the nodes below. */
typedef struct ExplainPages {
    double hit, read;
    double temp_read, temp_written;
    double wal_records, wal_bytes;
} ExplainPages;

/* A setting that plans depend on and that is not as it comes. */
typedef struct ExplainSetting {
    const char *name;
    const char *value;
} ExplainSetting;

/* What a node has really done, summed over its loops; loops 0: never executed. */
typedef struct ExplainActual {
    double startup_ms, total_ms;
    double rows, loops;
    double rows_removed;               /* by the node's own conditions */
    double rows_failed_recheck;        /* of a scan, whose index or page has left them undecided */
    double runtime_filters;            /* of joins and sorts above a scan, tested on its pages */
    double parts_read;                 /* of a source */
    double lookups;                    /* loops that a scan has answered from its own hash index */
    double cache_hits, cache_misses;   /* runs that memoization has saved, or has failed to */
    double hashed, sorted, swapped;    /* how often a join has changed its method */
    double switched;                   /* how often a LIMIT has taken its rows from its fallback plan */
    uint32_t workers;                  /* that have shared this scan with the leader */
    double inserted, updated, deleted; /* by MERGE */
    ExplainPages pages;
    const struct GroupRows *by_group; /* of a fragment (shard/remote_plan.h); NULL = it is none */
} ExplainActual;

typedef struct ExplainOptions {
    const SessionFacts *facts; /* how constants are written, and the types of users; NULL: as nobody in particular */
    ExplainFormat format;
    const char *query_text; /* shown before the plan; NULL = none */
    const ExprParam *values; /* shown in the place of $1..; NULL = none */
    bool hides_constants;   /* they may be secrets */
    bool costs;   /* COSTS, on by default in SQL */
    bool verbose; /* adds "Output" */
    bool timing;  /* with `actual` */
    bool summary;
    bool buffers; /* pages, of `actual` and of planning */
    bool wal;     /* with `actual` */
    const ExplainSetting *settings;
    uint32_t n_settings;
    bool has_settings; /* they are asked for */
    ExplainPages planning_pages;
    size_t planning_bytes;        /* MEMORY: what the plan holds; 0 = not asked for */
    const char *serialized_as;    /* SERIALIZE: "text" or "binary"; NULL = the rows were not converted */
    double serialize_ms, serialized_bytes;
    double planning_ms, execution_ms; /* with `summary`; execution only with `actual` */
    /* ANALYZE: by node number (Physical.id); NULL = not executed. */
    void (*actual)(void *arg, uint32_t node, ExplainActual *out);
    void *arg;
} ExplainOptions;

/*
 * Appends the plan: TEXT as lines that end with '\n' (one result row each), the others as one value. cx->arena is scratch. Statuses:
 * ST_OUT_OF_MEMORY, ST_STATEMENT_TOO_COMPLEX.
 */
STATUS plan_explain(Ctx *cx, const PhysicalPlan *p, const ExplainOptions *o, StrBuf *out);

#endif
