/*
 * txn/losers/changed_tables.h: the logged tables whose rows a large transaction has changed.
 *
 * Small transactions pay nothing for it: undo_push notes a table only once the transaction is large, and
 * changed_tables_complete reads the records before that. The set may have tables whose changes were undone.
 */
#ifndef RDB_TXN_LOSERS_CHANGED_TABLES_H
#define RDB_TXN_LOSERS_CHANGED_TABLES_H

#include "base/map.h"
#include "txn/txn.h"

enum { CHANGED_TABLES_MAX = 2048 }; /* they are logged in one record */

/* A set of table ids. A zeroed one is empty. */
typedef struct ChangedTables {
    U64Map ids;
    uint64_t last; /* added last */
    bool has_all;  /* there were too many, or memory was short: every table counts */
} ChangedTables;

/* Adds a table to the set, unless it is unlogged. If the set is full or memory is short, it sets has_all instead. */
void changed_tables_add(ChangedTables *set, Budget *budget, ObjId table);

/* Adds all tables of `others` to `set`, and takes over its has_all. */
void changed_tables_add_all(ChangedTables *set, Budget *budget, const ChangedTables *others);

/* Returns whether the table is in the set, which is always so under has_all. */
bool changed_tables_has(const ChangedTables *set, ObjId table);

/*
 * Completes Txn.tables by reading the undo records that the transaction wrote before it became large. `buf` is scratch
 * space of UNDO_CHUNK_BYTES. The caller holds undo_mutex, or is the only thread that uses the transaction.
 */
STATUS changed_tables_complete(Ctx *cx, Txn *t, uint8_t *buf);

/*
 * Completes Txn.tables as changed_tables_complete does, under the same conditions, and logs it as a WAL_TXN_TABLES
 * record.
 */
STATUS changed_tables_log(Ctx *cx, Txn *t, uint8_t *buf);

/* Adds the tables of a WAL_TXN_TABLES record to Txn.tables. Fails if the record is malformed. */
STATUS changed_tables_replay(Ctx *cx, Txn *t, const WalRecord *rec);

#endif
