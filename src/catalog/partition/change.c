/*
 * catalog/partition/change.c: the rows that make a table partitioned, a partition or a child.
 *
 * A parent's cache entry lists its children, so every change of a link marks both tables as changed.
 */
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/partition/partition.h"
#include "catalog/shard/placement_int.h"

enum { OID_CLASS_CLASS = 1259, OID_CONSTRAINT_CLASS = 2606 };

static CatAddress relation_address(Oid oid)
{
    return (CatAddress){OID_CLASS_CLASS, oid, 0};
}

/* ---- the key ---- */

static Status key_row(Ctx *cx, CatView *v, Oid table, char strategy, const CatIndexNew *key)
{
    HeapValue row[CAT_COLUMNS_MAX];
    int16_t attnums[PARTITION_KEYS_MAX];
    Oid classes[PARTITION_KEYS_MAX], collations[PARTITION_KEYS_MAX];
    const unsigned n = key->n_keys;
    ASSERT(n > 0 && n <= PARTITION_KEYS_MAX);
    for (unsigned i = 0; i < n; i++) {
        attnums[i] = key->columns[i].attnum;
        classes[i] = key->columns[i].opclass;
        collations[i] = key->columns[i].type.collation;
    }
    cat_blank(v, CAT_pg_partitioned_table, row);
    row[pg_partitioned_table_partrelid] = cat_oid(table);
    row[pg_partitioned_table_partstrat] = cat_char(strategy);
    row[pg_partitioned_table_partnatts] = cat_int2((int16_t)n);
    row[pg_partitioned_table_partexprs] = key->expressions.len > 0 ? cat_str(key->expressions) : heap_null();
    TRY(cat_vector(cx, OID_INT2, 0, attnums, sizeof *attnums, n, &row[pg_partitioned_table_partattrs]));
    TRY(cat_vector(cx, OID_OID, 0, classes, sizeof *classes, n, &row[pg_partitioned_table_partclass]));
    TRY(cat_vector(cx, OID_OID, 0, collations, sizeof *collations, n, &row[pg_partitioned_table_partcollation]));
    return cat_insert(cx, v, CAT_pg_partitioned_table, row);
}

Status catalog_set_partitioning(Ctx *cx, CatView *v, Oid table, char strategy, const CatIndexNew *key)
{
    TRY(class_update(cx, v, table, pg_class_relkind, cat_char('p')));
    TRY(class_update(cx, v, table, pg_class_relam, cat_oid(0)));
    TRY(class_update(cx, v, table, pg_class_relfilenode, cat_oid(0)));
    return key_row(cx, v, table, strategy, key);
}

static Status set_in_key(Ctx *cx, CatView *v, Oid table, unsigned column, HeapValue value)
{
    CatRow row;
    const HeapValue oid = cat_oid(table);
    TRY(cat_changed_relation(cx, v, table));
    TRY(cat_find_one(cx, v, pg_partitioned_table_partrelid_index, &oid, 1, &row));
    return row.values != NULL ? cat_set(cx, v, CAT_pg_partitioned_table, &row, &(CatSet){column, value}, 1) : ST_OK;
}

Status catalog_reword_partitioning(Ctx *cx, CatView *v, Oid table, Str expressions)
{
    return set_in_key(cx, v, table, pg_partitioned_table_partexprs, cat_str(expressions));
}

static Status forget_if_default(Ctx *cx, CatView *v, Oid parent, Oid child)
{
    CatRow row;
    const HeapValue oid = cat_oid(parent);
    TRY(cat_changed_relation(cx, v, parent));
    TRY(cat_find_one(cx, v, pg_partitioned_table_partrelid_index, &oid, 1, &row));
    return row.values != NULL && cat_get_oid(&row.values[pg_partitioned_table_partdefid]) == child
               ? set_in_key(cx, v, parent, pg_partitioned_table_partdefid, cat_oid(0))
               : ST_OK;
}

/* ---- pg_inherits ---- */

static Status note_has_children(Ctx *cx, CatView *v, Oid parent)
{
    CatRow row;
    const HeapValue oid = cat_oid(parent);
    TRY(cat_changed_relation(cx, v, parent));
    TRY(cat_find_one(cx, v, pg_class_oid_index, &oid, 1, &row));
    return row.values != NULL && row.values[pg_class_relhassubclass].u8 != 0
               ? ST_OK
               : class_update(cx, v, parent, pg_class_relhassubclass, cat_bool(true));
}

static Status add_link(Ctx *cx, CatView *v, Oid child, Oid parent, char dependency)
{
    CatRowSet links;
    const HeapValue oid = cat_oid(child);
    TRY(cat_find(cx, v, pg_inherits_relid_seqno_index, &oid, 1, &links));
    const int32_t last = links.n > 0 ? (int32_t)links.rows[links.n - 1].values[pg_inherits_inhseqno].u32 : 0;
    const HeapValue row[] = {oid, cat_oid(parent), cat_int4(last + 1), cat_bool(false)};
    TRY(cat_changed_relation(cx, v, child));
    TRY(note_has_children(cx, v, parent));
    TRY(cat_insert(cx, v, CAT_pg_inherits, row));
    return catalog_depend(cx, v, relation_address(child), relation_address(parent), dependency);
}

static Status find_link(Ctx *cx, CatView *v, Oid child, Oid parent, CatRow *out)
{
    CatRowSet links;
    const HeapValue oid = cat_oid(child);
    TRY(cat_changed_relation(cx, v, child));
    TRY(cat_changed_relation(cx, v, parent));
    TRY(cat_find(cx, v, pg_inherits_relid_seqno_index, &oid, 1, &links));
    for (uint32_t i = 0; i < links.n; i++) {
        if (cat_get_oid(&links.rows[i].values[pg_inherits_inhparent]) == parent) {
            *out = links.rows[i];
            return ST_OK;
        }
    }
    return err_set(cx->err, ST_INTERNAL, "relation %u is not a child of relation %u", child, parent);
}

Status catalog_add_parent(Ctx *cx, CatView *v, Oid child, Oid parent)
{
    TRY(placement_refuse_inheritance(cx, v, child));
    TRY(placement_refuse_inheritance(cx, v, parent));
    return add_link(cx, v, child, parent, 'n');
}

static Status attach(Ctx *cx, CatView *v, const CatRelation *parent, Oid child, const PartitionBound *bound)
{
    StrBuf text;
    strbuf_init(&text, cx->budget);
    Status st = partition_bound_encode(cx, parent->partitioning, bound, &text);
    st = st == ST_OK ? class_update(cx, v, child, pg_class_relpartbound, cat_str(strbuf_str(&text))) : st;
    strbuf_done(&text);
    TRY(st);
    TRY(class_update(cx, v, child, pg_class_relispartition, cat_bool(true)));
    if (bound->strategy == PARTITION_DEFAULT) {
        TRY(set_in_key(cx, v, parent->oid, pg_partitioned_table_partdefid, cat_oid(child)));
    }
    return add_link(cx, v, child, parent->oid, 'a');
}

/* The parent is looked up again, since its partitions must be those of now, and of no earlier than the entry's number. */
Status catalog_attach_partition(Ctx *cx, CatView *v, const CatRelation *parent, Oid child, const PartitionBound *bound)
{
    CatRelation *before = NULL;
    CatEntry *after =
        cache_entry_new(v->catalog, &(CatKey){.kind = ENTRY_PARTITIONS, .database = v->database, .oid = parent->oid});
    if (after == NULL) {
        return ctx_nomem(cx, sizeof *after);
    }
    after->local_seq = cache_seq(v->catalog, after->hash);
    Status st = catalog_relation(cx, v, parent->oid, &before);
    st = st == ST_OK ? attach(cx, v, parent, child, bound) : st;
    st = st == ST_OK ? partitions_extend(cx, v, before->partitioning, child, after) : st;
    catalog_release(before);
    if (st != ST_OK) {
        cache_release(after);
        return st;
    }
    cache_keep_partitions(v, after);
    return ST_OK;
}

Status catalog_begin_detach(Ctx *cx, CatView *v, Oid child, Oid parent)
{
    CatRow link = {0};
    TRY(find_link(cx, v, child, parent, &link));
    return cat_set(cx, v, CAT_pg_inherits, &link, &(CatSet){pg_inherits_inhdetachpending, cat_bool(true)}, 1);
}

Status catalog_remove_parent(Ctx *cx, CatView *v, Oid child, Oid parent)
{
    CatRow link = {0};
    TRY(find_link(cx, v, child, parent, &link));
    TRY(cat_delete(cx, v, CAT_pg_inherits, &link));
    TRY(catalog_independent(cx, v, relation_address(child), relation_address(parent)));
    TRY(forget_if_default(cx, v, parent, child));
    TRY(class_update(cx, v, child, pg_class_relpartbound, heap_null()));
    return class_update(cx, v, child, pg_class_relispartition, cat_bool(false));
}

Status catalog_children(Ctx *cx, CatView *v, Oid parent, Oid **out, uint32_t *out_n)
{
    CatRowSet links;
    const HeapValue oid = cat_oid(parent);
    TRY(cat_find(cx, v, pg_inherits_parent_index, &oid, 1, &links));
    Oid *children = ARENA_ARRAY(cx->arena, Oid, links.n);
    if (children == NULL) {
        return ctx_nomem(cx, links.n * sizeof *children);
    }
    for (uint32_t i = 0; i < links.n; i++) {
        children[i] = cat_get_oid(&links.rows[i].values[pg_inherits_inhrelid]);
    }
    *out = children;
    *out_n = links.n;
    return ST_OK;
}

Status inheritance_forget(Ctx *cx, CatView *v, Oid relation)
{
    CatRowSet links;
    const HeapValue oid = cat_oid(relation);
    TRY(cat_find(cx, v, pg_inherits_relid_seqno_index, &oid, 1, &links));
    for (uint32_t i = 0; i < links.n; i++) {
        TRY(forget_if_default(cx, v, cat_get_oid(&links.rows[i].values[pg_inherits_inhparent]), relation));
        TRY(cat_delete(cx, v, CAT_pg_inherits, &links.rows[i]));
    }
    TRY(delete_where(cx, v, pg_inherits_parent_index, &oid, 1));
    return delete_where(cx, v, pg_partitioned_table_partrelid_index, &oid, 1);
}

/* ---- indexes and constraints of partitions ---- */

Status catalog_set_index_parent(Ctx *cx, CatView *v, Oid table, const CatIndex *index, Oid parent)
{
    TRY(cat_changed_relation(cx, v, table));
    if (parent == 0) {
        return catalog_remove_parent(cx, v, index->oid, index->parent);
    }
    TRY(class_update(cx, v, index->oid, pg_class_relispartition, cat_bool(true)));
    return add_link(cx, v, index->oid, parent, 'P');
}

Status catalog_set_constraint_parent(Ctx *cx, CatView *v, Oid table, const CatConstraint *constraint, Oid parent)
{
    const CatAddress object = {OID_CONSTRAINT_CLASS, constraint->oid, 0};
    TRY(catalog_set_constraint(cx, v, table, constraint->oid, pg_constraint_conparentid, cat_oid(parent)));
    TRY(catalog_set_constraint(cx, v, table, constraint->oid, pg_constraint_conislocal, cat_bool(parent == 0)));
    TRY(catalog_set_constraint(cx, v, table, constraint->oid, pg_constraint_coninhcount, cat_int4(parent != 0)));
    TRY(constraint->ref_table != 0 ? cat_changed_relation(cx, v, constraint->ref_table) : ST_OK);
    if (parent == 0) {
        return catalog_independent(cx, v, object, (CatAddress){OID_CONSTRAINT_CLASS, constraint->parent, 0});
    }
    return catalog_depend(cx, v, object, (CatAddress){OID_CONSTRAINT_CLASS, parent, 0},
                          constraint->for_referenced_partition ? 'i' : 'P');
}
