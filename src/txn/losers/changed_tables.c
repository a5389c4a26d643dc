/*
 * txn/losers/changed_tables.c: see changed_tables.h.
 */
#include "txn/losers/changed_tables.h"

#include "base/try.h"
#include "txn/txn_int.h"

enum { TABLES_HAS_ALL = 1 }; /* a flag of the record */

void changed_tables_add(ChangedTables *set, Budget *budget, ObjId table)
{
    if (table.v != set->last && !object_is_unlogged(table) && !changed_tables_has(set, table)) {
        set->ids.budget = budget;
        set->has_all = set->ids.count == CHANGED_TABLES_MAX || !u64map_put(&set->ids, table.v, 0);
    }
    set->last = table.v;
}

void changed_tables_add_all(ChangedTables *set, Budget *budget, const ChangedTables *others)
{
    uint64_t id = 0, unused = 0;
    set->has_all |= others->has_all;
    for (size_t cursor = 0; u64map_next(&others->ids, &cursor, &id, &unused);) {
        changed_tables_add(set, budget, (ObjId){id});
    }
}

bool changed_tables_has(const ChangedTables *set, ObjId table)
{
    uint64_t unused = 0;
    return set->has_all || u64map_get(&set->ids, table.v, &unused);
}

Status changed_tables_complete(Ctx *cx, Txn *t, uint8_t *buf)
{
    UndoWalk walk = undo_walk(t);
    UndoRec *r = (UndoRec *)(void *)buf;
    Status st = ST_OK;
    for (uint64_t bytes = 0; bytes < t->ts->config.large_undo_bytes; bytes += r->len) {
        st = undo_walk_next(cx, &walk, r);
        if (st != ST_OK) {
            break;
        }
        if (undo_is_change(r)) {
            changed_tables_add(&t->tables, t->ts->budget, (ObjId){r->object});
        }
    }
    undo_walk_done(&walk);
    return st == ST_END ? ST_OK : st;
}

Status changed_tables_log(Ctx *cx, Txn *t, uint8_t *buf)
{
    STATIC_ASSERT(CHANGED_TABLES_MAX * sizeof(uint64_t) <= UNDO_CHUNK_BYTES, "the buffer takes the body");
    uint64_t id = 0, unused = 0;
    uint32_t len = 0;
    TRY(changed_tables_complete(cx, t, buf));
    for (size_t cursor = 0; u64map_next(&t->tables.ids, &cursor, &id, &unused); len += sizeof id) {
        store_u64(buf + len, id);
    }
    return log_record(cx, t->ts, true, WAL_TXN_TABLES, t->tables.has_all ? TABLES_HAS_ALL : 0, t->id, buf, len);
}

Status changed_tables_replay(Ctx *cx, Txn *t, const WalRecord *rec)
{
    if (rec->body_len % sizeof(uint64_t) != 0) {
        return recover_bad_record(cx, rec);
    }
    t->tables.has_all |= (rec->flags & TABLES_HAS_ALL) != 0;
    for (uint32_t at = 0; at < rec->body_len; at += sizeof(uint64_t)) {
        changed_tables_add(&t->tables, t->ts->budget, (ObjId){load_u64(rec->body + at)});
    }
    return ST_OK;
}
