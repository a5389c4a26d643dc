/*
 * catalog/partition/load.c: a table's parents, children, partition key and partition bounds, from their rows.
 */
#include <stdlib.h>

#include "base/sort.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/foreign.h"
#include "catalog/partition/key_parts.h"
#include "catalog/method/family.h"
#include "catalog/objects/collation.h"
#include "catalog/partition/partition.h"
#include "catalog/upgrade/earlier_keys.h"
#include "types/array/array.h"
#include "types/portable_hash.h"

/* ---- the key ---- */

static void view_of(const HeapValue *v, ArrayView *out)
{
    StrView s;
    memcpy(&s, &v->view, sizeof s);
    array_view(&s, out);
}

static Status load_key_columns(Ctx *cx, const CatRelation *rel, const HeapValue *row, CatIndex *key)
{
    ArrayView attnums, classes, collations;
    view_of(&row[pg_partitioned_table_partattrs], &attnums);
    view_of(&row[pg_partitioned_table_partclass], &classes);
    view_of(&row[pg_partitioned_table_partcollation], &collations);
    bool sound = attnums.n == key->n_keys && classes.n == attnums.n && collations.n == attnums.n && attnums.n > 0 &&
                 attnums.n <= PARTITION_KEYS_MAX;
    for (uint32_t i = 0; i < key->n_keys && sound; i++) {
        CatKeyColumn *k = &key->columns[i];
        array_element(&attnums, i, &k->attnum);
        array_element(&classes, i, &k->opclass);
        sound = k->attnum > 0 ? k->attnum <= rel->n_columns : k->attnum == 0 && key->expressions != NULL;
        if (sound && k->attnum > 0) {
            k->type = rel->columns[k->attnum - 1].value_type;
            k->physical = rel->columns[k->attnum - 1].physical;
        }
        array_element(&collations, i, &k->type.collation);
    }
    return sound ? ST_OK : err_set(cx->err, ST_CORRUPTED, "the partition key of relation %u is damaged", rel->oid);
}

/* In the form of a stored expression. A NULL is not hashed. */
static Status put_hash_call(Ctx *cx, CatView *v, Oid opclass, Str column, StrBuf *out)
{
    Oid function = 0;
    TRY(catalog_opclass_function(cx, v, opclass, HASH_EXTENDED_FUNCTION, &function));
    strbuf_puts(out, out->len > 0 ? ", CASE WHEN " : "CASE WHEN ");
    catalog_quote(column, out);
    if (function < OID_FIRST_NORMAL && fn_by_oid(function) != NULL) {
        strbuf_printf(out, " IS NOT NULL THEN pg_catalog.\"%s\"(", fn_by_oid(function)->name);
    } else {
        strbuf_printf(out, " IS NOT NULL THEN pg_catalog.\"#%u\"(", function);
    }
    catalog_quote(column, out);
    strbuf_printf(out, ", %llu) END", (unsigned long long)PARTITION_SEED);
    return ST_OK;
}

static Status load_hashed(Ctx *cx, CatView *v, Arena *a, const CatRelation *rel, CatPartitioning *p)
{
    StrBuf calls;
    ASSERT(p->key.expressions == NULL);
    p->hashed = p->key;
    p->hashed.columns = arena_copy(a, p->key.columns, p->key.n_keys * sizeof *p->key.columns);
    if (p->hashed.columns == NULL) {
        return ctx_nomem(cx, sizeof *p->key.columns);
    }
    Status st = ST_OK;
    strbuf_init(&calls, cx->budget);
    for (CatKeyColumn *k = p->hashed.columns; st == ST_OK && k < p->hashed.columns + p->hashed.n_keys; k++) {
        if (opclass_is_of_user(k->opclass)) {
            st = put_hash_call(cx, v, k->opclass, str_from(rel->columns[k->attnum - 1].name), &calls);
            *k = (CatKeyColumn){0};
        }
    }
    p->hashed.expressions = calls.failed ? NULL : arena_strndup(a, calls.p, calls.len);
    strbuf_done(&calls);
    TRY(st);
    return p->hashed.expressions != NULL ? index_load_computed(cx, v, a, rel, &p->hashed) : ctx_nomem(cx, CAT_NAME_MAX);
}

/* A built-in class of another type, such as oid_ops for an integer, makes the key one of that type. */
static Status apply_classes(Ctx *cx, CatView *v, Arena *a, const CatRelation *rel, CatPartitioning *p)
{
    bool calls = false;
    for (CatKeyColumn *k = p->key.columns; k < p->key.columns + p->key.n_keys; k++) {
        const OpclassRow *built_in = opclass_by_oid(k->opclass);
        if (built_in != NULL && !opclass_orders(built_in, k->type.oid)) {
            k->type.oid = built_in->type;
            k->type.domain = 0;
            k->type.typmod = -1;
            p->has_own_rules = true;
        }
        calls |= p->strategy == PARTITION_HASH && opclass_is_of_user(k->opclass);
    }
    p->has_own_rules |= calls;
    return calls ? load_hashed(cx, v, a, rel, p) : ST_OK;
}

static Status load_key(Ctx *cx, CatView *v, Arena *a, const CatRelation *rel, CatPartitioning *p)
{
    CatRow row;
    const HeapValue oid = cat_oid(rel->oid);
    TRY(cat_find_one(cx, v, pg_partitioned_table_partrelid_index, &oid, 1, &row));
    if (row.values == NULL) {
        return err_set(cx->err, ST_CORRUPTED, "relation %u has no partition key", rel->oid);
    }
    const HeapValue *expressions = &row.values[pg_partitioned_table_partexprs];
    const uint16_t n = row.values[pg_partitioned_table_partnatts].u16;
    p->strategy = (char)row.values[pg_partitioned_table_partstrat].u8;
    p->key = (CatIndex){.name = rel->name, .n_keys = n, .n_columns = n, .columns = ARENA_ARRAY(a, CatKeyColumn, n)};
    if (expressions->state != HEAP_NULL) {
        p->key.expressions = arena_strndup(a, cat_get_str(expressions).p, cat_get_str(expressions).len);
    }
    if (p->key.columns == NULL || (expressions->state != HEAP_NULL && p->key.expressions == NULL)) {
        return ctx_nomem(cx, n * sizeof *p->key.columns);
    }
    TRY(load_key_columns(cx, rel, row.values, &p->key));
    for (uint16_t i = 0; i < n; i++) {
        TRY(index_key_load_collator(cx, v, &p->key.columns[i]));
    }
    TRY(index_load_computed(cx, v, a, rel, &p->key));
    if (index_may_have_earlier_keys(&p->key)) {
        StorageRow storage;
        TRY(storage_find(cx, v, v->database, rel->oid, &storage));
        TRY(index_load_earlier_keys(cx, v, a, rel, &storage, p->strategy == PARTITION_RANGE, &p->key));
        p->has_own_rules = index_has_earlier_keys(&p->key);
    }
    return apply_classes(cx, v, a, rel, p);
}

/* ---- the partitions ---- */

static Status load_keys(Ctx *cx, Arena *a, const CatPartitioning *p, Partition *part)
{
    const PartitionBound *b = &part->bound;
    if (b->strategy == PARTITION_RANGE) {
        TRY(partition_key_of(cx, a, p, b->values, p->key.n_keys, &part->lower));
        return partition_key_of(cx, a, p, b->values + p->key.n_keys, p->key.n_keys, &part->upper);
    }
    for (uint32_t i = 0; i < b->n_values; i++) {
        Str key;
        if (b->values[i].kind == BOUND_VALUE) {
            TRY(partition_key_of(cx, cx->arena, p, &b->values[i], 1, &key));
            part->lower = part->lower.p == NULL || str_cmp(key, part->lower) < 0 ? key : part->lower;
        }
    }
    if (part->lower.p == NULL) {
        return ST_OK;
    }
    part->lower.p = arena_copy(a, part->lower.p, part->lower.len);
    return part->lower.p != NULL ? ST_OK : ctx_nomem(cx, part->lower.len);
}

/* out->oid stays 0 if the bound was lost in a repair. */
Status partition_load(Ctx *cx, CatView *v, Arena *a, const CatPartitioning *p, Oid table, Partition *out)
{
    CatRow row;
    const HeapValue oid = cat_oid(table);
    const ArenaMark mark = arena_mark(cx->arena);
    *out = (Partition){0};
    TRY(cat_find_one(cx, v, pg_class_oid_index, &oid, 1, &row));
    if (row.values != NULL && row.values[pg_class_relpartbound].state != HEAP_NULL) {
        out->oid = table;
        TRY(partition_bound_decode(cx, a, p, cat_get_str(&row.values[pg_class_relpartbound]), &out->bound));
        TRY(load_keys(cx, a, p, out));
    }
    arena_rewind(cx->arena, mark);
    return ST_OK;
}

int partition_order(const Partition *x, const Partition *y)
{
    if (x->bound.strategy != y->bound.strategy) {
        return x->bound.strategy == PARTITION_DEFAULT ? 1 : -1;
    }
    if (x->bound.strategy == PARTITION_HASH) {
        const uint64_t i = (uint64_t)x->bound.modulus << 32 | x->bound.remainder;
        const uint64_t k = (uint64_t)y->bound.modulus << 32 | y->bound.remainder;
        return (i > k) - (i < k);
    }
    return x->lower.p == NULL || y->lower.p == NULL ? (x->lower.p == NULL) - (y->lower.p == NULL)
                                                    : str_cmp(x->lower, y->lower);
}

static int by_bound(const void *left, const void *right, void *arg)
{
    (void)arg;
    return partition_order(left, right);
}

static int by_key(const void *left, const void *right, void *arg)
{
    (void)arg;
    return str_cmp(((const PartitionListed *)left)->key, ((const PartitionListed *)right)->key);
}

static Status load_listed(Ctx *cx, Arena *a, CatPartitioning *p)
{
    size_t n = 0;
    for (uint32_t i = 0; i < p->n_bounded; i++) {
        n += p->partitions[i].bound.n_values;
    }
    p->listed = ARENA_ARRAY(a, PartitionListed, n);
    if (p->listed == NULL) {
        return ctx_nomem(cx, n * sizeof *p->listed);
    }
    for (uint32_t i = 0; i < p->n_bounded; i++) {
        const PartitionBound *b = &p->partitions[i].bound;
        for (uint32_t k = 0; k < b->n_values; k++) {
            if (b->values[k].kind == BOUND_NULL) {
                p->takes_null = i;
                continue;
            }
            p->listed[p->n_listed].partition = i;
            TRY(partition_key_of(cx, a, p, &b->values[k], 1, &p->listed[p->n_listed++].key));
        }
    }
    return sort_array(cx, p->listed, p->n_listed, sizeof *p->listed, by_key, NULL);
}

static Status load_partitioning(Ctx *cx, CatView *v, Arena *a, CatRelation *rel, const CatRowSet *links)
{
    CatPartitioning *p = ARENA_NEW(a, CatPartitioning);
    Partition *partitions = ARENA_ARRAY(a, Partition, links->n);
    if (p == NULL || partitions == NULL) {
        return ctx_nomem(cx, links->n * sizeof *partitions);
    }
    *p = (CatPartitioning){.partitions = partitions, .fallback = PARTITION_NONE, .takes_null = PARTITION_NONE};
    TRY(load_key(cx, v, a, rel, p));
    for (uint32_t i = 0; i < links->n; i++) {
        const HeapValue *link = links->rows[i].values;
        Partition *part = &partitions[p->n_partitions];
        TRY(partition_load(cx, v, a, p, cat_get_oid(&link[pg_inherits_inhrelid]), part));
        part->detaching = link[pg_inherits_inhdetachpending].u8 != 0;
        p->n_partitions += part->oid != 0;
    }
    TRY(sort_array(cx, partitions, p->n_partitions, sizeof *partitions, by_bound, NULL));
    p->n_bounded = p->n_partitions;
    if (p->n_bounded > 0 && partitions[p->n_bounded - 1].bound.strategy == PARTITION_DEFAULT) {
        p->fallback = --p->n_bounded;
    }
    for (uint32_t i = 0; i < p->n_partitions; i++) {
        rel->children[rel->n_children++] = partitions[i].oid; /* H2 */
    }
    rel->partitioning = p;
    return p->strategy == PARTITION_LIST ? load_listed(cx, a, p) : ST_OK;
}

static Status adopt_partitions(Ctx *cx, CatView *v, Arena *a, CatRelation *rel, const CatRelation *known)
{
    CatPartitioning *p = arena_copy(a, known->partitioning, sizeof *p);
    if (p == NULL) {
        return ctx_nomem(cx, sizeof *p);
    }
    TRY(load_key(cx, v, a, rel, p));
    rel->children = known->children;
    rel->n_children = known->n_children;
    rel->partitioning = p;
    return ST_OK;
}

/* ---- parents and children ---- */

static int by_oid(const void *left, const void *right, void *arg)
{
    const Oid x = *(const Oid *)left, y = *(const Oid *)right;
    (void)arg;
    return (x > y) - (x < y);
}

static Status load_children(Ctx *cx, CatView *v, Arena *a, CatRelation *rel, bool partitioned)
{
    CatRowSet links;
    const HeapValue oid = cat_oid(rel->oid);
    rel->entry->partitions = partitioned ? cache_get_partitions(v, rel->entry) : NULL;
    if (rel->entry->partitions != NULL) {
        return adopt_partitions(cx, v, a, rel, &rel->entry->partitions->rel);
    }
    TRY(cat_find(cx, v, pg_inherits_parent_index, &oid, 1, &links));
    rel->children = ARENA_ARRAY(a, Oid, links.n);
    if (rel->children == NULL) {
        return ctx_nomem(cx, links.n * sizeof(Oid));
    }
    if (partitioned) {
        return load_partitioning(cx, v, a, rel, &links);
    }
    for (uint32_t i = 0; i < links.n; i++) {
        rel->children[rel->n_children++] = cat_get_oid(&links.rows[i].values[pg_inherits_inhrelid]);
    }
    return sort_array(cx, rel->children, rel->n_children, sizeof(Oid), by_oid, NULL);
}

static Status load_parents(Ctx *cx, CatView *v, Arena *a, CatRelation *rel)
{
    CatRowSet links;
    const HeapValue oid = cat_oid(rel->oid);
    TRY(cat_find(cx, v, pg_inherits_relid_seqno_index, &oid, 1, &links));
    rel->parents = ARENA_ARRAY(a, Oid, links.n);
    if (rel->parents == NULL) {
        return ctx_nomem(cx, links.n * sizeof(Oid));
    }
    for (uint32_t i = 0; i < links.n; i++) {
        rel->parents[rel->n_parents++] = cat_get_oid(&links.rows[i].values[pg_inherits_inhparent]);
    }
    return ST_OK;
}

static Status load_index_parents(Ctx *cx, CatView *v, CatRelation *rel)
{
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        CatRow link;
        const HeapValue key[] = {cat_oid(rel->indexes[i].oid), cat_int4(1)};
        TRY(cat_find_one(cx, v, pg_inherits_relid_seqno_index, key, ARRAY_LEN(key), &link));
        rel->indexes[i].parent = link.values != NULL ? cat_get_oid(&link.values[pg_inherits_inhparent]) : 0;
    }
    return ST_OK;
}

/* A foreign key whose parent is of the same table stands for one referenced partition. */
static void note_referenced_partitions(CatRelation *rel, const U64Map *own)
{
    for (unsigned i = 0; i < rel->n_constraints; i++) {
        CatConstraint *c = &rel->constraints[i];
        uint64_t unused;
        c->for_referenced_partition = c->type == 'f' && c->parent != 0 && u64map_get(own, c->parent, &unused);
    }
}

/*
 * Foreign keys follow the other constraints. As in PostgreSQL, they are checked in the order in which they were
 * made.
 */
static int compare_constraints(const void *left, const void *right)
{
    const CatConstraint *a = left, *b = right;
    if (a->for_referenced_partition != b->for_referenced_partition) {
        return a->for_referenced_partition ? 1 : -1;
    }
    const bool a_is_key = a->for_referenced_partition || a->type == 'f';
    const bool b_is_key = b->for_referenced_partition || b->type == 'f';
    if (a_is_key != b_is_key) {
        return a_is_key ? 1 : -1;
    }
    return a_is_key ? (a->oid > b->oid) - (a->oid < b->oid) : strcmp(a->name, b->name);
}

const CatConstraint *cat_constraint_by_oid(const CatRelation *rel, Oid oid)
{
    for (unsigned i = 0; cat_is_own_constraint(rel, i); i++) {
        if (rel->constraints[i].oid == oid) {
            return &rel->constraints[i];
        }
    }
    const CatConstraint part = {.oid = oid, .for_referenced_partition = true};
    return rel->n_constraints > 0
               ? bsearch(&part, rel->constraints, rel->n_constraints, sizeof part, compare_constraints)
               : NULL;
}

static Status classify_foreign_keys(Ctx *cx, CatRelation *rel)
{
    U64Map own;
    bool ok = true;
    u64map_init(&own, cx->budget);
    for (unsigned i = 0; i < rel->n_constraints && ok; i++) {
        ok = u64map_put(&own, rel->constraints[i].oid, 0);
    }
    note_referenced_partitions(rel, &own);
    u64map_done(&own);
    qsort(rel->constraints, rel->n_constraints, sizeof *rel->constraints, compare_constraints);
    return ok ? ST_OK : ctx_nomem(cx, sizeof(uint64_t));
}

Status inheritance_load(Ctx *cx, CatView *v, Arena *a, CatRelation *rel, const HeapValue *class_row)
{
    const bool partitioned = class_row[pg_class_relkind].u8 == 'p';
    if (!cat_is_table_or_foreign(rel) || rel->oid < OID_FIRST_NORMAL) {
        return ST_OK;
    }
    TRY(load_parents(cx, v, a, rel));
    rel->is_partition = class_row[pg_class_relispartition].u8 != 0 && rel->n_parents == 1;
    TRY(rel->is_partition ? load_index_parents(cx, v, rel) : ST_OK);
    TRY(rel->has_foreign_key ? classify_foreign_keys(cx, rel) : ST_OK);
    return partitioned || class_row[pg_class_relhassubclass].u8 != 0 ? load_children(cx, v, a, rel, partitioned)
                                                                     : ST_OK;
}
