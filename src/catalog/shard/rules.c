/*
 * catalog/shard/rules.c: what a distributed or reference table may be like (see rules.h).
 */
#include "catalog/shard/rules.h"

#include "base/try.h"
#include "catalog/shard/placement_int.h"
#include "catalog/objects/trigger.h"
#include "catalog/shard/whole.h"
#include "catalog/upgrade/features.h"
#include "types/text/collator.h"

Status placement_refuse(Ctx *cx, const char *hint, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    const Status st = err_setv(cx->err, ST_FEATURE_NOT_SUPPORTED, fmt, ap);
    va_end(ap);
    err_hint(cx->err, "%s", hint);
    return st;
}

static const CatColumn *key_of(const CatRelation *rel)
{
    return &rel->columns[rel->placement->key - 1];
}

/* ---- the key ---- */

static Status refuse_key_type(Ctx *cx, CatView *v, const CatColumn *column)
{
    StrBuf type;
    strbuf_init(&type, cx->budget);
    Status st = catalog_format_type(cx, v, column->type, -1, &type);
    if (st == ST_OK) {
        st = type.failed
                 ? ctx_nomem(cx, type.len)
                 : placement_refuse(cx,
                                    "Choose a column of an integer, numeric, text, uuid, bytea, date, time, "
                                    "timestamp or enum type.",
                                    "column \"%s\" of type %s cannot be a distribution key", column->name, type.p);
    }
    strbuf_done(&type);
    return st;
}

Status placement_check_key(Ctx *cx, CatView *v, const CatColumn *column)
{
    if (shard_key_family(column->value_type.oid) == 0) {
        return refuse_key_type(cx, v, column);
    }
    if (!collator_is_deterministic(column->value_type.collator)) {
        return placement_refuse(cx, "Give the column a deterministic collation, or choose another column.",
                                "column \"%s\" with a nondeterministic collation cannot be a distribution key",
                                column->name);
    }
    return column->generated == '\0'
               ? ST_OK
               : placement_refuse(cx, "Choose a column whose values the statements give.",
                                  "generated column \"%s\" cannot be a distribution key", column->name);
}

Status placement_keep_key(Ctx *cx, CatView *v, Oid table, int16_t attnum, const char *action)
{
    CatRelation *rel = NULL;
    TRY(catalog_relation(cx, v, table, &rel));
    const Status st = cat_is_distributed(rel) && rel->placement->key == attnum
                          ? placement_refuse(cx, "Call rustdb_undistribute() first, or copy the rows into a new table.",
                                             "cannot %s column \"%s\", the distribution key of table \"%s\"", action,
                                             key_of(rel)->name, rel->name)
                          : ST_OK;
    catalog_release(rel);
    return st;
}

/* ---- the table ---- */

static Status refuse_inheritance(Ctx *cx, const CatRelation *rel)
{
    return placement_refuse(cx, "Use a partitioned distributed table, or leave the table in the home group.",
                            "%s \"%s\" cannot take part in %sinheritance", placement_kind_name(rel), rel->name,
                            cat_is_reference(rel) ? "partitioning or " : "");
}

Status placement_refuse_inheritance(Ctx *cx, CatView *v, Oid relation)
{
    CatRelation *rel = NULL;
    TRY(catalog_relation(cx, v, relation, &rel));
    const Status st = rel->placement != NULL ? refuse_inheritance(cx, rel) : ST_OK;
    catalog_release(rel);
    return st;
}

/* Do rows that conflict in the index have equal keys? */
static bool compares_key(const CatIndex *index, int16_t key)
{
    for (unsigned k = 0; k < index->n_keys; k++) {
        const CatKeyColumn *column = &index->columns[k];
        if (column->attnum == key && collator_is_deterministic(column->type.collator) &&
            (index->exclusion == NULL || strcmp(index->exclusion[k]->name, "=") == 0)) {
            return true;
        }
    }
    return false;
}

static Status check_index(Ctx *cx, const CatRelation *rel, const CatIndex *index)
{
    if ((!index->unique && index->exclusion == NULL) || compares_key(index, rel->placement->key)) {
        return ST_OK;
    }
    const bool is_unique = index->exclusion == NULL;
    return placement_refuse(cx,
                            is_unique ? "Add the distribution key to its columns, or distribute by one of them."
                                      : "Add the distribution key WITH = to the constraint.",
                            "%s \"%s\" of distributed table \"%s\" must contain the distribution key \"%s\"",
                            index->primary ? "primary key"
                            : is_unique    ? "unique index"
                                           : "exclusion constraint",
                            index->name, rel->name, key_of(rel)->name);
}

/* Each group would give them only its own rows. */
static Status check_observers(Ctx *cx, const CatView *v, const CatRelation *rel)
{
    for (unsigned i = 0; i < rel->n_triggers; i++) {
        const CatTrigger *t = &rel->triggers[i];
        if (t->old_table != NULL || t->new_table != NULL) {
            return placement_refuse(cx, "Use a trigger FOR EACH ROW without REFERENCING.",
                                    "trigger \"%s\" of distributed table \"%s\" cannot have transition tables", t->name,
                                    rel->name);
        }
    }
    return rel->publishing == NULL || feature_is_active(v->catalog, FEATURE_GATHERED_CHANGES)
               ? ST_OK
               : placement_refuse(cx, "Upgrade all nodes first.",
                                  "distributed table \"%s\" cannot be part of a publication", rel->name);
}

static bool are_placed_alike(const CatRelation *a, const CatRelation *b)
{
    if (!cat_is_distributed(a) || !cat_is_distributed(b)) {
        return a->placement == NULL && b->placement == NULL;
    }
    return a->placement->colocation.id == b->placement->colocation.id && strcmp(key_of(a)->name, key_of(b)->name) == 0;
}

/* So each group has a whole tree of partitions for its own rows, and plans over it as a single server does. */
Status placement_check_partition(Ctx *cx, const CatRelation *parent, const CatRelation *partition)
{
    if (partition->kind == 'f' && parent->placement != NULL) {
        return placement_refuse(cx, "Use a partitioned table that is not distributed.",
                                "foreign table \"%s\" cannot be a partition of distributed table \"%s\"",
                                partition->name, parent->name);
    }
    return are_placed_alike(partition, parent)
               ? ST_OK
               : placement_refuse(cx, "Give both the same key and number of shards, with rustdb_distribute().",
                                  "partition \"%s\" must be distributed as table \"%s\" is", partition->name,
                                  parent->name);
}

static Status check_hierarchy(Ctx *cx, CatView *v, const CatRelation *rel)
{
    if (cat_is_distributed(rel) && (rel->partitioning != NULL || rel->is_partition)) {
        return feature_require(v->catalog, FEATURE_DISTRIBUTED_PARTITIONS, rel->name, cx->err);
    }
    return rel->partitioning != NULL || rel->n_parents > 0 || rel->n_children > 0 ? refuse_inheritance(cx, rel) : ST_OK;
}

Status placement_check_table(Ctx *cx, CatView *v, const CatRelation *rel)
{
    if (rel->placement == NULL) {
        return ST_OK;
    }
    if (rel->kind != 'r' || rel->persistence == 't') {
        return placement_refuse(cx, "Use a permanent table.", "a %s cannot be a %s",
                                rel->kind == 'r' ? "temporary table" : "materialized view", placement_kind_name(rel));
    }
    TRY(check_hierarchy(cx, v, rel));
    if (rel->placement->is_reference) {
        return ST_OK;
    }
    TRY(placement_check_key(cx, v, key_of(rel)));
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        TRY(check_index(cx, rel, &rel->indexes[i]));
    }
    return check_observers(cx, v, rel);
}

/* ---- foreign keys ---- */

static bool has_column(const int16_t *columns, unsigned n, int16_t attnum)
{
    for (unsigned i = 0; i < n; i++) {
        if (columns[i] == attnum) {
            return true;
        }
    }
    return false;
}

static bool is_colocated(const CatRelation *child, const CatRelation *parent, const CatConstraint *c)
{
    const CatPlacement *from = child->placement, *to = parent->placement;
    bool pairs_keys = false;
    for (unsigned i = 0; i < c->n_keys; i++) {
        pairs_keys |= c->keys[i] == from->key && c->ref_keys[i] == to->key;
    }
    return pairs_keys && from->colocation.key_type == to->colocation.key_type &&
           from->colocation.n_shards == to->colocation.n_shards;
}

/* What to do about a foreign key whose referenced rows may be in another group; NULL if they cannot be. */
static const char *remedy(const CatRelation *child, const CatRelation *parent, const CatConstraint *c)
{
    if (cat_is_reference(parent) || (child->placement == NULL && parent->placement == NULL)) {
        return NULL;
    }
    if (cat_is_reference(child)) {
        return "A reference table can reference only reference tables. Call rustdb_replicate_table() for the "
               "referenced table first, or do without the foreign key.";
    }
    if (parent->placement == NULL) {
        return "Make the referenced table a reference table first, with rustdb_replicate_table(), or distribute both "
               "tables by columns of the foreign key.";
    }
    if (child->placement == NULL) {
        return "Distribute the referencing table by the column that references the distribution key, or do without "
               "the foreign key.";
    }
    return is_colocated(child, parent, c)
               ? NULL
               : "The foreign key must pair the distribution keys of both tables, and these must have the same kind "
                 "of type and number of shards. Or make the referenced table a reference table.";
}

static Status check_actions(Ctx *cx, const CatRelation *child, const CatConstraint *c)
{
    const int16_t key = child->placement->key;
    const bool on_update = c->on_update == 'c' || c->on_update == 'n' || c->on_update == 'd';
    const bool on_delete = (c->on_delete == 'n' || c->on_delete == 'd') &&
                           (c->n_reset_keys == 0 || has_column(c->reset_keys, c->n_reset_keys, key));
    if (!has_column(c->keys, c->n_keys, key) || (!on_update && !on_delete)) {
        return ST_OK;
    }
    return placement_refuse(cx,
                            on_update
                                ? "Use ON UPDATE NO ACTION or RESTRICT."
                                : "Use ON DELETE CASCADE, or name the other columns: ON DELETE SET NULL (column).",
                            "the ON %s action of foreign key \"%s\" would change the distribution key of table \"%s\"",
                            on_update ? "UPDATE" : "DELETE", c->name, child->name);
}

static Status check_foreign_key(Ctx *cx, const CatRelation *child, const CatRelation *parent, const CatConstraint *c)
{
    const bool is_placed = child->placement != NULL || parent->placement != NULL;
    const char *hint =
        c->has_period && is_placed ? "A foreign key with PERIOD needs two local tables." : remedy(child, parent, c);
    if (hint != NULL) {
        return placement_refuse(cx, hint, "foreign key \"%s\" of %s \"%s\" cannot reference %s \"%s\"", c->name,
                                placement_kind_name(child), child->name, placement_kind_name(parent), parent->name);
    }
    return cat_is_distributed(child) ? check_actions(cx, child, c) : ST_OK;
}

Status placement_check_foreign_key(Ctx *cx, CatView *v, const CatRelation *rel, const CatConstraint *c)
{
    ASSERT(c->type == 'f');
    CatRelation *parent = NULL;
    if (c->ref_table != rel->oid) {
        TRY(catalog_relation(cx, v, c->ref_table, &parent));
    }
    const Status st = check_foreign_key(cx, rel, parent != NULL ? parent : rel, c);
    catalog_release(parent);
    return st;
}

Status placement_check_foreign_keys(Ctx *cx, CatView *v, const CatRelation *rel)
{
    for (const CatConstraint *c = rel->constraints; rel->has_foreign_key && c < rel->constraints + rel->n_constraints;
         c++) {
        if (c->type == 'f') {
            TRY(placement_check_foreign_key(cx, v, rel, c));
        }
    }
    return ST_OK;
}

Status placement_check_referrers(Ctx *cx, CatView *v, const CatRelation *rel)
{
    Status st = ST_OK;
    for (unsigned i = 0; st == ST_OK && i < rel->n_references; i++) {
        const CatReference *reference = &rel->references[i];
        CatRelation *child = NULL;
        TRY(reference->table != rel->oid ? catalog_relation(cx, v, reference->table, &child) : ST_OK);
        for (unsigned k = 0; child != NULL && k < child->n_constraints; k++) {
            if (child->constraints[k].oid == reference->constraint) {
                st = check_foreign_key(cx, child, rel, &child->constraints[k]);
            }
        }
        catalog_release(child);
    }
    return st;
}
