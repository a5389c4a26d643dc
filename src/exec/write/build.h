/*
 * exec/write/build.h: what the executor and the index methods share to fill a new index.
 */
#ifndef RDB_EXEC_WRITE_BUILD_H
#define RDB_EXEC_WRITE_BUILD_H

#include "exec/method/postings.h"
#include "exec/sort/sorter.h"
#include "exec/write/writer.h"

enum {
    COLUMN_KEY,
    COLUMN_TID,
    COLUMN_ALONE,   /* no other row may have the key */
    COLUMN_PAYLOAD, /* only if the index has_payloads */
    ENTRY_COLUMNS,
    /* The key as it is sorted: its first 8 bytes; the next 3 and its length, up to 12; the rest. */
    COLUMN_HEAD = ENTRY_COLUMNS,
    COLUMN_NEXT,
    COLUMN_TAIL,
    BUILD_COLUMNS
};

/* The state of one index build. */
typedef struct Build {
    const ExecEnv *env;
    const CatRelation *rel;
    const CatIndex *index;
    uint32_t number;   /* of the index */
    PhysicalPlan plan; /* one node: the scan */
    Physical scan;
    Exec *exec;
    Writer writer;
    Sorter sorter;              /* not open: the table has the keys in order */
    Postings *postings;         /* in its place, where a row has many keys */
    struct BuildParts *parts;   /* in its place, where several threads have sorted */
    Chunk rows;                 /* BUILD_COLUMNS */
    Arena keys;                 /* bytes of one chunk's */
    const uint32_t *attributes; /* of the scan's columns, the last of which is the TID */
    uint32_t n_attributes;

    /* Reading the rows in order: */
    Status (*load)(struct Build *b); /* puts them into the tree */
    const Chunk *page;
    uint32_t at;
    StrBuf last; /* the key before */
    Tid last_tid;

    const BuildObserver *observer;
    BuildProgress progress;
    PageId counted; /* the last page in progress.pages_done */
} Build;

/* ---- build.c ---- */

/*
 * Fills a new B+tree index: scans the table, sorts the entries unless the table has them in order, and loads the tree.
 * It implements IndexOps.build, so b->writer is open and the scan b->exec has begun.
 */
STATUS build_btree(Build *b);
/*
 * Fills a new inverted index: collects the keys of all rows, sorts them and loads the tree. It implements
 * IndexOps.build, like build_btree.
 */
STATUS build_inverted(Build *b);
/* Records that the build has reached `step`, and reports the progress to b->observer, if there is one. */
void build_report(Build *b, BuildStep step);
/* Allocates the chunk b->rows in the arena of b->exec. */
STATUS build_open_rows(Build *b);
/* Opens b->sorter for index entries, with a memory limit of `memory_bytes`. */
STATUS build_open_sorter(Build *b, size_t memory_bytes);
/* Computes the index entries of a chunk of the scan, adds them to b->sorter, and updates the progress. */
STATUS build_sort_chunk(Build *b, const Chunk *in);

/* ---- build_parallel.c ---- */

/*
 * Lets parallel workers scan the table and each sort a part. If they cannot, or fail, b->parts stays NULL, and the
 * caller must do the work itself.
 */
STATUS build_parts_sort(Build *b);
/*
 * Merges the next entries of the sorted parts into b->rows, which is empty at the end. They are valid until the next
 * call.
 */
STATUS build_parts_read(Build *b);
/* Frees the parts and their workers, if there are any. */
void build_parts_end(Build *b);

#endif
