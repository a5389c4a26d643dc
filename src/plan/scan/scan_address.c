/*
 * plan/scan/scan_address.c: see scan_address.h.
 */
#include "plan/scan/scan_address.h"

Status scan_address_new(Planner *p, const PhysicalScan *scan, ColumnId *out_id)
{
    static const int16_t attribute = ATTRIBUTE_ROW;
    LogicalColumn *column = ARENA_NEW(p->b.arena, LogicalColumn);
    Logical *producer = ARENA_NEW(p->b.arena, Logical);
    if (column == NULL || producer == NULL) {
        return plan_nomem(p);
    }
    TRY(plan_new_column(p, out_id));
    *column = (LogicalColumn){.id = *out_id, .type = value_type_of(OID_INT8), .name = ""};
    *producer = (Logical){.kind = LOGICAL_SCAN, .columns = {column, 1}};
    producer->u.scan =
        (LogicalScan){.relation = scan->relation, .alias = scan->alias, .attributes = &attribute, .range = scan->range};
    plan_column(p, *out_id)->producer = producer;
    return ST_OK;
}

/* A copy of n items with one more behind them; NULL: no memory. */
static void *appended(const Planner *p, const void *items, uint32_t n, const void *item, size_t item_bytes)
{
    char *copy = arena_alloc(p->b.arena, (n + 1) * item_bytes);
    if (copy == NULL) {
        return NULL;
    }
    if (n > 0) {
        memcpy(copy, items, n * item_bytes);
    }
    memcpy(copy + n * item_bytes, item, item_bytes);
    return copy;
}

Status scan_address_add(Planner *p, Physical *scan, int16_t attribute, ColumnId id)
{
    ASSERT(physical_is_scan(scan) || scan->kind == PHYSICAL_MEMBER_SCAN);
    const ValueType type = value_type_of(OID_INT8);
    const uint32_t n = scan->n_columns++;
    scan->ids = appended(p, scan->ids, n, &id, sizeof id);
    scan->types = appended(p, scan->types, n, &type, sizeof type);
    bool ok = scan->ids != NULL && scan->types != NULL;
    if (physical_is_scan(scan)) {
        scan->u.scan.attributes = appended(p, scan->u.scan.attributes, n, &attribute, sizeof attribute);
        ok &= scan->u.scan.attributes != NULL;
    }
    return ok ? ST_OK : plan_nomem(p);
}
