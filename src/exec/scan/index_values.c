/*
 * exec/scan/index_values.c: see index_values.h.
 */
#include "exec/scan/index_values.h"

#include "base/testing/code_paths.h"
#include "catalog/method/covering.h"

struct IndexValues {
    IndexReader reader;
    uint8_t *columns; /* by column of the ScanMap: that of the index */
    BTreeItem *items;
    uint8_t bytes[BTREE_ENTRY_MAX];
};

Status index_values_open(Op *op, const ScanMap *map, uint32_t entries_max, IndexValues **out)
{
    const PhysicalScan *scan = &op->node->u.scan;
    Arena *arena = op_arena(op);
    IndexValues *v = arena_alloc(arena, sizeof *v);
    uint8_t *columns = arena_alloc(arena, map->n);
    BTreeItem *items = arena_alloc(arena, entries_max * sizeof *items);
    if (v == NULL || columns == NULL || items == NULL) {
        return ctx_nomem(op->exec->cx, sizeof *v);
    }
    index_reader_init(&v->reader, &scan->relation->indexes[scan->index]);
    for (uint32_t i = 0; i < map->n; i++) {
        const int column = index_reader_want(&v->reader, scan->attributes[map->column[i]]);
        ASSERT(column >= 0);
        columns[i] = (uint8_t)column;
    }
    v->columns = columns;
    v->items = items;
    *out = v;
    return ST_OK;
}

void index_values_receive(IndexValues *v, BTreeBatch *io_batch)
{
    io_batch->items = v->items;
    io_batch->bytes = v->bytes;
    io_batch->bytes_max = sizeof v->bytes;
}

Status index_values_read(Ctx *cx, IndexValues *v, uint32_t i, Arena *strings, ScanMap *io_map, bool *out_found)
{
    HeapValue values[CAT_INDEX_COLUMNS_MAX];
    const BTreeItem *item = &v->items[i];
    ASSERT(item->payload_at == item->key_at + item->key_len);
    const bool found = index_reader_read(&v->reader, v->bytes + item->key_at, item->key_len, item->payload_len, values);
    for (uint32_t k = 0; found && k < io_map->n; k++) {
        HeapValue *value = &io_map->values[k];
        *value = values[v->columns[k]];
        if (v->reader.index->columns[v->columns[k]].type.phys == P_STR && value->state == HEAP_PRESENT &&
            value->view.len > HEAP_VIEW_INLINE) {
            value->view.ptr = arena_copy(strings, value->view.ptr, value->view.len);
            if (value->view.ptr == NULL) {
                return ctx_nomem(cx, value->view.len);
            }
        }
    }
    COUNT_PATH_IF(index_only_keys, found && v->reader.n_decoded > 0);
    COUNT_PATH_IF(index_only_payload, found && (uint64_t)v->reader.wanted >> v->reader.n_decodable != 0);
    *out_found = found;
    return ST_OK;
}
