/*
 * ddl/partition/tree.c: locking the tables below a table, and the counters of inherited definitions.
 */
#include "bind/range/hierarchy.h"
#include "catalog/objects/foreign.h"
#include "ddl/partition/hierarchy.h"

#include "catalog/shard/rules.h"
#include "ddl/shard/steps.h"

STATUS ddl_children(Ddl *d, const CatRelation *rel, LockMode mode, DdlTables *out)
{
    *out = (DdlTables){.v = ARENA_ARRAY(d->cx->arena, const CatRelation *, rel->n_children + 1u)};
    if (out->v == NULL) {
        return ctx_nomem(d->cx, rel->n_children * sizeof *out->v);
    }
    for (uint32_t i = 0; i < rel->n_children; i++) {
        const CatRelation *child = NULL;
        const Status st = ddl_open_oid(d, rel->children[i], mode, &child);
        if (st == ST_UNDEFINED_TABLE) {
            err_clear(d->cx->err);
            continue;
        }
        TRY(st);
        if (hierarchy_has_parent(child, rel->oid)) {
            out->v[out->n++] = child;
        }
    }
    return ST_OK;
}

typedef struct Walk {
    VEC(const CatRelation *) tables;
    U64Map seen;
} Walk;

static Status visit(Ddl *d, Walk *w, const CatRelation *rel)
{
    uint64_t unused;
    if (u64map_get(&w->seen, rel->oid, &unused)) {
        return ST_OK;
    }
    return u64map_put(&w->seen, rel->oid, 0) && VEC_PUSH(&w->tables, rel) ? ST_OK : ctx_nomem(d->cx, sizeof rel);
}

static Status walk(Ddl *d, Walk *w, const CatRelation *top, LockMode mode, DdlTables *out)
{
    TRY(visit(d, w, top));
    for (size_t i = 0; i < w->tables.n; i++) {
        DdlTables children;
        TRY(ddl_children(d, w->tables.v[i], mode, &children));
        for (uint32_t k = 0; k < children.n; k++) {
            TRY(visit(d, w, children.v[k]));
        }
    }
    out->n = (uint32_t)w->tables.n;
    out->v = arena_copy(d->cx->arena, w->tables.v, out->n * sizeof *out->v);
    return out->v != NULL ? ST_OK : ctx_nomem(d->cx, out->n * sizeof *out->v);
}

STATUS ddl_subtree(Ddl *d, const CatRelation *rel, LockMode mode, DdlTables *out)
{
    Walk w = {.tables = {.budget = d->cx->budget}};
    *out = (DdlTables){0};
    u64map_init(&w.seen, d->cx->budget);
    const Status st = walk(d, &w, rel, mode, out);
    u64map_done(&w.seen);
    VEC_DONE(&w.tables);
    return st;
}

STATUS ddl_touch_subtree(Ddl *d, Oid table)
{
    const CatRelation *rel = NULL;
    DdlTables tables;
    TRY(ddl_open_oid(d, table, LOCK_ACCESS_EXCLUSIVE, &rel));
    TRY(ddl_subtree(d, rel, LOCK_ACCESS_EXCLUSIVE, &tables));
    for (uint32_t i = 0; i < tables.n; i++) {
        TRY(catalog_touch_relation(d->cx, d->v, tables.v[i]->oid));
    }
    return ST_OK;
}

STATUS ddl_touch_default_partition(Ddl *d, const CatRelation *parent)
{
    const uint32_t fallback = parent->partitioning->fallback;
    return fallback != PARTITION_NONE ? ddl_touch_subtree(d, parent->children[fallback]) : ST_OK;
}

STATUS ddl_lock_parent(Ddl *d, Oid table)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, table, &rel));
    if (!cat_is_table_or_foreign(rel) || !rel->is_partition) {
        return ST_OK;
    }
    TRY(cat_is_distributed(rel) && !ddl_replays(d) ? placement_await_move(d->cx, d->v, table)
                                                   : ST_OK); /* G5 of ddl/shard */
    const LockTag tag = lock_tag_table(d->v->database, rel->parents[0]);
    return lock_acquire(d->cx, txn_lock_owner(d->v->txn), &tag, LOCK_ACCESS_EXCLUSIVE, LOCK_WAIT, -1);
}

/* The parent is not loaded: when a whole tree is dropped, that would read all remaining partitions for each of them. */
STATUS ddl_leave_parent(Ddl *d, const CatRelation *partition)
{
    CatRow row;
    const HeapValue parent = cat_oid(partition->parents[0]);
    TRY(ddl_lock_parent(d, partition->oid));
    TRY(cat_find_one(d->cx, d->v, pg_partitioned_table_partrelid_index, &parent, 1, &row));
    const Oid fallback = row.values != NULL ? cat_get_oid(&row.values[pg_partitioned_table_partdefid]) : 0;
    return fallback != 0 && fallback != partition->oid ? ddl_touch_subtree(d, fallback) : ST_OK;
}

const CatConstraint *ddl_constraint_named(const CatRelation *rel, Str name)
{
    for (uint32_t i = 0; i < rel->n_constraints; i++) {
        if (str_eq(str_from(rel->constraints[i].name), name)) {
            return &rel->constraints[i];
        }
    }
    return NULL;
}

const CatConstraint *ddl_constraint_of_index(const CatRelation *rel, Oid index)
{
    for (uint32_t i = 0; i < rel->n_constraints; i++) {
        if (rel->constraints[i].index == index && rel->constraints[i].type != 'f') {
            return &rel->constraints[i];
        }
    }
    return NULL;
}

STATUS ddl_set_column_origin(Ddl *d, Oid table, int16_t attnum, int inherited, bool is_local)
{
    TRY(catalog_set_attribute(d->cx, d->v, table, attnum, pg_attribute_attinhcount, cat_int4(inherited)));
    return catalog_set_attribute(d->cx, d->v, table, attnum, pg_attribute_attislocal, cat_bool(is_local));
}

STATUS ddl_set_check_origin(Ddl *d, Oid table, Oid constraint, int inherited, bool is_local)
{
    TRY(catalog_set_constraint(d->cx, d->v, table, constraint, pg_constraint_coninhcount, cat_int4(inherited)));
    return catalog_set_constraint(d->cx, d->v, table, constraint, pg_constraint_conislocal, cat_bool(is_local));
}
