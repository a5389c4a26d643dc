/*
 * ddl/partition/index.c: indexes and keys of partitioned tables.
 *
 * A partitioned index is an index of the parent's empty storage, with one index of each partition attached to it. It is
 * valid when all of those are there and valid. A unique one includes the partition key, so that rows with equal keys
 * meet in one partition. Foreign partitions have no index, so a table with one cannot have a unique index.
 */
#include "bind/range/hierarchy.h"
#include "catalog/index_state.h"
#include "catalog/index_text.h"
#include "catalog/objects/foreign.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/table_scope.h"

/* ---- matching ---- */

static bool same_text(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static const char *column_name(const CatRelation *rel, const CatKeyColumn *k)
{
    return k->attnum > 0 ? rel->columns[k->attnum - 1].name : NULL;
}

static bool same_columns(const CatRelation *parent, const CatIndex *a, const CatRelation *child, const CatIndex *b)
{
    bool same = a->method == b->method && a->unique == b->unique && a->is_temporal == b->is_temporal &&
                a->nulls_not_distinct == b->nulls_not_distinct && a->immediate == b->immediate &&
                a->n_keys == b->n_keys && a->n_columns == b->n_columns &&
                (a->exclusion == NULL) == (b->exclusion == NULL) && (a->predicate == NULL) == (b->predicate == NULL);
    for (unsigned i = 0; same && i < a->n_columns; i++) {
        const CatKeyColumn *x = &a->columns[i], *y = &b->columns[i];
        same = same_text(column_name(parent, x), column_name(child, y)) &&
               (i >= a->n_keys || (x->opclass == y->opclass && x->type.collation == y->type.collation &&
                                   (a->exclusion == NULL || a->exclusion[i] == b->exclusion[i])));
    }
    return same;
}

/* Older nodes compare only the stored texts, and all groups must decide alike. */
static Status same_definition(Ddl *d, const CatRelation *parent, const CatIndex *a, const CatRelation *child,
                              const CatIndex *b, bool *out)
{
    const bool may_be = same_columns(parent, a, child, b);
    *out = may_be && same_text(a->expressions, b->expressions) && same_text(a->predicate, b->predicate);
    return may_be && !*out && !d->s->facts.has_older_nodes
               ? catalog_indexes_compute_alike(d->cx, d->v, parent, a, child, b, out)
               : ST_OK;
}

/* *out NULL: the partition has no index that could be attached to `x`. */
static Status find_match(Ddl *d, const CatRelation *parent, const CatIndex *x, const CatRelation *child,
                         const CatIndex **out)
{
    const bool is_key = ddl_constraint_of_index(parent, x->oid) != NULL;
    *out = NULL;
    for (uint16_t i = 0; *out == NULL && i < child->n_indexes; i++) {
        const CatIndex *own = &child->indexes[i];
        bool matches = own->parent == 0 && own->valid && (!is_key || ddl_constraint_of_index(child, own->oid) != NULL);
        TRY(matches ? same_definition(d, parent, x, child, own, &matches) : ST_OK);
        *out = matches ? own : NULL;
    }
    return ST_OK;
}

static const CatIndex *attached_to(const CatRelation *child, Oid parent_index)
{
    for (uint16_t i = 0; i < child->n_indexes; i++) {
        if (child->indexes[i].parent == parent_index) {
            return &child->indexes[i];
        }
    }
    return NULL;
}

static Status link_index(Ddl *d, const CatRelation *parent, const CatIndex *x, const CatRelation *child,
                         const CatIndex *own)
{
    const CatConstraint *key = ddl_constraint_of_index(parent, x->oid);
    TRY(catalog_set_index_parent(d->cx, d->v, child->oid, own, x->oid));
    return key != NULL ? catalog_set_constraint_parent(d->cx, d->v, child->oid,
                                                       ddl_constraint_of_index(child, own->oid), key->oid)
                       : ST_OK;
}

static bool enforces_constraint(const CatIndex *x)
{
    return x->unique || x->exclusion != NULL;
}

STATUS ddl_admit_foreign_partition(Ddl *d, const CatRelation *parent, Oid table, bool is_new)
{
    const CatRelation *child = NULL;
    bool has_key = false;
    TRY(ddl_again(d, table, &child));
    for (uint16_t i = 0; i < parent->n_indexes; i++) {
        has_key |= enforces_constraint(&parent->indexes[i]);
    }
    if (!has_key || !cat_is_foreign(child)) {
        return ST_OK;
    }
    if (is_new) {
        (void)ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot create foreign partition of partitioned table \"%s\"",
                       parent->name);
        err_detail(d->cx->err, "Table \"%s\" contains indexes that are unique.", parent->name);
    } else {
        (void)ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE,
                       "cannot attach foreign table \"%s\" as partition of partitioned table \"%s\"", child->name,
                       parent->name);
        err_detail(d->cx->err, "Partitioned table \"%s\" contains unique indexes.", parent->name);
    }
    return ST_WRONG_OBJECT_TYPE;
}

static Status refuse_foreign_partitions(Ddl *d, const CatRelation *parent)
{
    const Status st =
        ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot create unique index on partitioned table \"%s\"", parent->name);
    err_detail(d->cx->err, "Table \"%s\" contains partitions that are foreign tables.", parent->name);
    return st;
}

static Status inherit_index(Ddl *d, const CatRelation *parent, const CatIndex *x, Oid partition)
{
    const CatRelation *child = NULL;
    const CatIndex *own = NULL;
    TRY(ddl_again(d, partition, &child));
    if (cat_is_foreign(child)) {
        return enforces_constraint(x) ? refuse_foreign_partitions(d, parent) : ST_OK;
    }
    TRY(find_match(d, parent, x, child, &own));
    if (own == NULL) {
        TRY(ddl_copy_index(d, parent, x, partition));
        TRY(ddl_again(d, partition, &child));
        TRY(find_match(d, parent, x, child, &own));
    }
    return own != NULL ? link_index(d, parent, x, child, own)
                       : ddl_fail(d, -1, ST_INTERNAL, "the copy of index \"%s\" differs from it", x->name);
}

STATUS ddl_inherit_indexes(Ddl *d, const CatRelation *parent, Oid partition)
{
    for (uint16_t i = 0; i < parent->n_indexes; i++) {
        TRY(inherit_index(d, parent, &parent->indexes[i], partition));
    }
    return ST_OK;
}

STATUS ddl_detach_indexes(Ddl *d, const CatRelation *partition)
{
    for (uint16_t i = 0; i < partition->n_indexes; i++) {
        const CatIndex *x = &partition->indexes[i];
        const CatConstraint *key = ddl_constraint_of_index(partition, x->oid);
        TRY(x->parent != 0 ? catalog_set_index_parent(d->cx, d->v, partition->oid, x, 0) : ST_OK);
        TRY(key != NULL && key->parent != 0 ? catalog_set_constraint_parent(d->cx, d->v, partition->oid, key, 0)
                                            : ST_OK);
    }
    return ST_OK;
}

/* ---- new indexes ---- */

/* Rows that conflict must be in one partition, so the index must compare each column of the partition key for equality. */
static Status check_unique(Ddl *d, const CatRelation *rel, const CatIndex *x)
{
    const CatIndex *key = &rel->partitioning->key;
    const char *what = x->primary ? "PRIMARY KEY" : x->unique ? "UNIQUE" : "EXCLUDE";
    for (unsigned i = 0; i < key->n_keys; i++) {
        const CatKeyColumn *k = &key->columns[i];
        bool found = false;
        if (k->attnum == 0) {
            const Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                                       "unsupported %s constraint with partition key definition", what);
            err_detail(d->cx->err, "%s constraints cannot be used when partition keys include expressions.", what);
            return st;
        }
        for (unsigned j = 0; j < x->n_keys; j++) {
            found |= x->columns[j].attnum == k->attnum && x->columns[j].type.collation == k->type.collation &&
                     (x->unique || strcmp(x->exclusion[j]->name, "=") == 0);
        }
        if (!found && !x->unique) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                            "exclusion constraint on partitioned table \"%s\" must compare column \"%s\" of the "
                            "partition key with =",
                            rel->name, column_name(rel, k));
        }
        if (!found) {
            const Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                                       "unique constraint on partitioned table must include all partitioning columns");
            err_detail(d->cx->err,
                       "%s constraint on table \"%s\" lacks column \"%s\" which is part of the partition key.", what,
                       rel->name, column_name(rel, k));
            return st;
        }
    }
    return ST_OK;
}

static Status pass_on(Ddl *d, const CatRelation *rel, const CatIndex *x, bool recurse)
{
    DdlTables children;
    TRY(x->unique || x->exclusion != NULL ? check_unique(d, rel, x) : ST_OK);
    TRY(catalog_set_relation(d->cx, d->v, x->oid, pg_class_relkind, cat_char('I')));
    TRY(catalog_set_relation(d->cx, d->v, x->oid, pg_class_relfilenode, cat_oid(0)));
    if (!recurse) {
        return rel->n_children > 0 ? catalog_set_index_state(d->cx, d->v, rel->oid, x->oid, CAT_INDEX_READY) : ST_OK;
    }
    TRY(ddl_children(d, rel, ddl_constraint_of_index(rel, x->oid) != NULL ? LOCK_ACCESS_EXCLUSIVE : LOCK_SHARE,
                     &children));
    for (uint32_t i = 0; i < children.n; i++) {
        const TableScope scope = table_scope_begin(d);
        TRY(inherit_index(d, rel, x, children.v[i]->oid));
        table_scope_end(d, scope);
    }
    return ST_OK;
}

STATUS ddl_pass_on_indexes(Ddl *d, const CatRelation *before, bool recurse)
{
    const CatRelation *now = NULL;
    if (before->partitioning == NULL) {
        return ST_OK;
    }
    TRY(ddl_again(d, before->oid, &now));
    for (uint16_t i = 0; i < now->n_indexes; i++) {
        const CatIndex *x = &now->indexes[i];
        TRY(catalog_index_of(before, x->oid) == NULL ? pass_on(d, now, x, recurse) : ST_OK);
    }
    return ST_OK;
}

/* ---- ALTER INDEX ... ATTACH PARTITION ---- */

/* A restore attaches the indexes one by one, so the partitions are not looked at unless the database has foreign tables. */
static Status count_foreign_partitions(Ddl *d, const CatRelation *table, uint32_t *out_n)
{
    CatRowSet foreign;
    TRY(cat_find(d->cx, d->v, pg_foreign_table_relid_index, NULL, 0, &foreign));
    *out_n = 0;
    for (uint32_t i = 0; i < foreign.n; i++) {
        const Oid oid = cat_get_oid(&foreign.rows[i].values[pg_foreign_table_ftrelid]);
        *out_n += partition_number(table->partitioning, oid) != PARTITION_NONE;
    }
    return ST_OK;
}

static Status is_complete(Ddl *d, const CatRelation *table, Oid index, bool *out)
{
    const bool skips_foreign = !enforces_constraint(catalog_index_of(table, index));
    Oid *attached = NULL;
    uint32_t n = 0, n_foreign = 0;
    TRY(catalog_children(d->cx, d->v, index, &attached, &n));
    if (skips_foreign && n < table->n_children) {
        TRY(count_foreign_partitions(d, table, &n_foreign));
    }
    *out = n + n_foreign == table->n_children;
    for (uint32_t i = 0; i < table->n_children && *out; i++) {
        const CatRelation *child = NULL;
        TRY(ddl_again(d, table->children[i], &child));
        const CatIndex *own = attached_to(child, index);
        *out = own != NULL ? own->valid : cat_is_foreign(child);
    }
    return ST_OK;
}

/* An index that becomes valid may be the last one that its own parent has waited for. */
static Status validate_upwards(Ddl *d, Oid table_oid, Oid index)
{
    while (index != 0) {
        const CatRelation *table = NULL;
        bool complete = false;
        TRY(ddl_open_oid(d, table_oid, LOCK_SHARE_UPDATE_EXCLUSIVE, &table));
        const CatIndex *x = catalog_index_of(table, index);
        TRY(x != NULL && !x->valid ? is_complete(d, table, index, &complete) : ST_OK);
        if (!complete) {
            break;
        }
        TRY(catalog_set_index_state(d->cx, d->v, table_oid, index, CAT_INDEX_VALID));
        index = x->parent;
        table_oid = index != 0 ? table->parents[0] : 0;
    }
    return ST_OK;
}

static Status cannot_attach(Ddl *d, Status st, const CatIndex *own, const CatIndex *x, const char *detail)
{
    TRY(detail != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    st = ddl_fail(d, -1, st, "cannot attach index \"%s\" as a partition of index \"%s\"", own->name, x->name);
    err_detail(d->cx->err, "%s", detail);
    return st;
}

static Status check_attachable(Ddl *d, const CatRelation *parent, const CatIndex *x, const CatRelation *child,
                               const CatIndex *own)
{
    const Status state = ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
    if (attached_to(child, x->oid) != NULL) {
        return cannot_attach(d, state, own, x,
                             ddl_text(d, "Another index is already attached for partition \"%s\".", child->name));
    }
    if (own->parent != 0) {
        return cannot_attach(d, state, own, x,
                             ddl_text(d, "Index \"%s\" is already attached to another index.", own->name));
    }
    if (!hierarchy_has_parent(child, parent->oid)) {
        return cannot_attach(
            d, state, own, x,
            ddl_text(d, "Index \"%s\" is not an index on any partition of table \"%s\".", own->name, parent->name));
    }
    bool is_same = false;
    TRY(same_definition(d, parent, x, child, own, &is_same));
    if (!is_same) {
        return cannot_attach(d, ST_INVALID_OBJECT_DEFINITION, own, x, "The index definitions do not match.");
    }
    if (ddl_constraint_of_index(parent, x->oid) != NULL && ddl_constraint_of_index(child, own->oid) == NULL) {
        return cannot_attach(d, ST_INVALID_OBJECT_DEFINITION, own, x,
                             ddl_text(d,
                                      "The index \"%s\" belongs to a constraint in table \"%s\" but no constraint "
                                      "exists for index \"%s\".",
                                      x->name, parent->name, own->name));
    }
    return ST_OK;
}

static Status open_with_table(Ddl *d, const CatRelation *index, const CatRelation **out_table, const CatIndex **out)
{
    if (index->kind != 'i') {
        (void)ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "\"%s\" is not an index", index->name);
        return ST_INVALID_OBJECT_DEFINITION;
    }
    TRY(ddl_own_relation(d, index));
    TRY(ddl_open_oid(d, index->index_of, LOCK_SHARE_UPDATE_EXCLUSIVE, out_table));
    *out = catalog_index_of(*out_table, index->oid);
    if (*out == NULL) { /* dropped during the wait */
        (void)ddl_fail(d, -1, ST_UNDEFINED_TABLE, "relation \"%s\" does not exist", index->name);
        return ST_UNDEFINED_TABLE;
    }
    return ST_OK;
}

STATUS ddl_attach_index(Ddl *d, const CatRelation *parent_index, const AstRangeVar *name)
{
    const CatRelation *parent = NULL, *child = NULL, *index = NULL;
    const CatIndex *x = NULL, *own = NULL;
    TRY(open_with_table(d, parent_index, &parent, &x));
    if (parent->partitioning == NULL) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "index \"%s\" is not partitioned", x->name);
    }
    TRY(ddl_open_owned(d, name, LOCK_ACCESS_SHARE, &index));
    TRY(open_with_table(d, index, &child, &own));
    if (own->parent != x->oid) {
        TRY(check_attachable(d, parent, x, child, own));
        TRY(link_index(d, parent, x, child, own));
    }
    return validate_upwards(d, parent->oid, x->oid);
}
