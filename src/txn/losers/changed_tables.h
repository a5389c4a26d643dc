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

/* A zeroed one is empty. */
typedef struct ChangedTables {
    U64Map ids;
    uint64_t last; /* added last */
    bool has_all;  /* there were too many, or memory was short: every table counts */
} ChangedTables;

void changed_tables_add(ChangedTables *set, Budget *budget, ObjId table);
void changed_tables_add_all(ChangedTables *set, Budget *budget, const ChangedTables *others);
bool changed_tables_has(const ChangedTables *set, ObjId table);

/* Makes Txn.tables complete. `buf` has UNDO_CHUNK_BYTES. The caller holds undo_mutex, or is alone. */
STATUS changed_tables_complete(Ctx *cx, Txn *t, uint8_t *buf);
/* Completes the set and appends it as a WAL_TXN_TABLES record; otherwise as above. */
STATUS changed_tables_log(Ctx *cx, Txn *t, uint8_t *buf);
STATUS changed_tables_replay(Ctx *cx, Txn *t, const WalRecord *rec);

#endif
