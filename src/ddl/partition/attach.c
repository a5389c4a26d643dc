/*
 * ddl/partition/attach.c: ATTACH PARTITION and DETACH PARTITION.
 *
 * DETACH CONCURRENTLY takes two transactions. The first marks the partition, so that new statements on the parent no
 * longer reach it. The second waits for all who had locked the parent until then, and ends the link. If it fails, the
 * mark stays until DETACH ... FINALIZE.
 */
#include "ddl/partition/hierarchy.h"
#include "catalog/shard/rules.h"
#include "ddl/table/history.h"
#include "ddl/shard/steps.h"
#include "ddl/trigger/table_part.h"
#include "ddl/table/typed_table.h"
#include "lock/lock_holders.h"
#include "parse/parse.h"

static Status check_partitioned(Ddl *d, const CatRelation *rel)
{
    return rel->partitioning != NULL
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION, "table \"%s\" is not partitioned", rel->name);
}

/* ---- ATTACH ---- */

STATUS ddl_link_partition(Ddl *d, const CatRelation *parent, Oid child, const PartitionBound *bound)
{
    d->only = false; /* what the partition gets, its own partitions get too */
    TRY(ddl_touch_default_partition(d, parent));
    TRY(ddl_touch_subtree(d, child));
    TRY(catalog_attach_partition(d->cx, d->v, parent, child, bound));
    TRY(ddl_inherit_indexes(d, parent, child));
    TRY(ddl_clone_triggers(d, parent->oid, child));
    return ddl_inherit_foreign_keys(d, parent, child);
}

static Status check_attachable(Ddl *d, const CatRelation *parent, const DdlTables *tables)
{
    const CatRelation *child = tables->v[0];
    if (child->is_partition) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is already a partition", child->name);
    }
    TRY(typed_table_refuse(d, child->oid, "attach a"));
    if (child->n_parents > 0 || (child->n_children > 0 && child->partitioning == NULL)) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot attach inheritance %s as partition",
                        child->n_parents > 0 ? "child" : "parent");
    }
    for (uint32_t i = 0; i < tables->n; i++) {
        if (tables->v[i]->oid == parent->oid) {
            const Status st = ddl_fail(d, -1, ST_DUPLICATE_TABLE, "circular inheritance not allowed");
            err_detail(d->cx->err, "\"%s\" is already a child of \"%s\".", parent->name, child->name);
            return st;
        }
        TRY(ddl_not_in_use(d, tables->v[i], "ALTER TABLE"));
    }
    const bool temporary = child->persistence == 't';
    if (temporary != (parent->persistence == 't')) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot attach a %s relation as partition of %s relation \"%s\"",
                        temporary ? "temporary" : "permanent", temporary ? "permanent" : "temporary", parent->name);
    }
    for (uint16_t i = 0; i < child->n_columns; i++) {
        const CatColumn *c = &child->columns[i];
        if (!c->dropped && ddl_column(parent, str_from(c->name)) == NULL) {
            const Status st =
                ddl_fail(d, -1, ST_DATATYPE_MISMATCH, "table \"%s\" contains column \"%s\" not found in parent \"%s\"",
                         child->name, c->name, parent->name);
            err_detail(d->cx->err, "The new partition may contain only the columns present in parent.");
            return st;
        }
    }
    return ST_OK;
}

STATUS ddl_attach_partition(Ddl *d, const CatRelation *parent, const AstPartitionCmd *cmd)
{
    const CatRelation *child = NULL;
    DdlTables tables;
    PartitionBound bound;
    TRY(check_partitioned(d, parent));
    TRY(cmd->bound != NULL ? ST_OK : ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not an index", parent->name));
    TRY(ddl_touch_default_partition(d, parent));
    TRY(ddl_open_owned(d, cmd->name, LOCK_ACCESS_EXCLUSIVE, &child));
    TRY(ddl_own_table_or_foreign(d, child));
    TRY(ddl_subtree(d, child, LOCK_ACCESS_EXCLUSIVE, &tables));
    TRY(check_attachable(d, parent, &tables));
    TRY(placement_check_partition(d->cx, parent, child));
    TRY(ddl_admit_foreign_partition(d, parent, child->oid, false));
    TRY(ddl_read_bound(d, parent, child->name, cmd->bound, &bound));
    TRY(ddl_adopt_definitions(d, parent, child));
    TRY(ddl_check_partition_rows(d, parent, &bound, &tables));
    TRY(ddl_check_default_rows(d, parent, &bound));
    TRY(ddl_note_reparenting(d, parent, child));
    for (uint32_t i = 0; i < tables.n; i++) {
        TRY(ddl_keep_author(d, parent, tables.v[i]->oid, false));
    }
    d->rebinds = true; /* The partition gets copies of its parent's indexes and triggers. */
    return ddl_link_partition(d, parent, child->oid, &bound);
}

/* ---- DETACH ---- */

static const Partition *partition_in(const CatRelation *parent, Oid child)
{
    const uint32_t at = partition_number(parent->partitioning, child);
    return at != PARTITION_NONE ? &parent->partitioning->partitions[at] : NULL;
}

static Status detach(Ddl *d, const CatRelation *parent, const CatRelation *child)
{
    TRY(ddl_touch_default_partition(d, parent));
    TRY(ddl_touch_subtree(d, child->oid));
    TRY(ddl_check_unreferenced(d, child));
    TRY(ddl_detach_foreign_keys(d, child->oid));
    TRY(ddl_detach_indexes(d, child));
    TRY(ddl_drop_cloned_triggers(d, child->oid));
    TRY(ddl_release_child(d, parent, child));
    return ddl_own_foreign_keys(d, child->oid);
}

static Status check_may_begin_detach(Ddl *d, const CatRelation *parent)
{
    const CatPartitioning *p = parent->partitioning;
    if (p->fallback != PARTITION_NONE) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "cannot detach partitions concurrently when a default partition exists");
    }
    for (uint32_t i = 0; i < p->n_partitions; i++) {
        const CatRelation *other = NULL;
        Str schema;
        if (p->partitions[i].detaching) {
            TRY(ddl_again(d, p->partitions[i].oid, &other));
            TRY(ddl_schema_text(d, parent->schema, &schema));
            const Status st = ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                       "partition \"%s\" already pending detach in partitioned table \"%s.%s\"",
                                       other->name, schema.p, parent->name);
            err_hint(d->cx->err,
                     "Use ALTER TABLE ... DETACH PARTITION ... FINALIZE to complete the pending detach operation.");
            return st;
        }
    }
    return ST_OK;
}

/* As in PostgreSQL, the table keeps its partition constraint as a CHECK. */
static Status keep_condition(Ddl *d, Oid table, const char *condition)
{
    AstConstraint check = {.node = {AST_CONSTRAINT, -1}, .kind = AST_CONSTRAINT_CHECK};
    d->only = false;
    TRY(parse_expr(&parse_stored, d->cx, condition, strlen(condition), &check.expr));
    return ddl_add_constraint(d, table, &check, (Str){0}, false);
}

static void ignore_wait(void *arg, uint32_t total, uint32_t done, int32_t pid)
{
    (void)arg, (void)total, (void)done, (void)pid;
}

static Status finish_detach(Ddl *d, Oid parent_oid, Oid child_oid)
{
    const CatRelation *parent = NULL, *child = NULL;
    const char *condition = NULL;
    const LockTag tag = lock_tag_table(d->v->database, parent_oid);
    TRY(ddl_open_oid(d, parent_oid, LOCK_SHARE_UPDATE_EXCLUSIVE, &parent));
    TRY(lock_wait_holders(d->cx, txn_lock_owner(d->v->txn), &tag, LOCK_ACCESS_EXCLUSIVE, ignore_wait, NULL));
    TRY(ddl_open_oid(d, child_oid, LOCK_ACCESS_EXCLUSIVE, &child));
    const Partition *part = partition_in(parent, child_oid);
    if (part == NULL || !part->detaching) {
        return ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "partition \"%s\" was removed concurrently",
                        child->name);
    }
    TRY(part->bound.strategy != PARTITION_HASH ? ddl_partition_condition(d, child, &condition) : ST_OK);
    TRY(detach(d, parent, child));
    return condition != NULL ? keep_condition(d, child_oid, condition) : ST_OK;
}

static Status detach_concurrently(Ddl *d, const CatRelation *parent, const CatRelation *child)
{
    TRY(check_may_begin_detach(d, parent));
    TRY(ddl_check_unreferenced(d, child));
    TRY(ddl_note_reparenting(d, parent, child));
    TRY(catalog_begin_detach(d->cx, d->v, child->oid, parent->oid));
    if (ddl_replays(d)) {
        return ST_OK;
    }
    TRY(definition_send_text(d->s, (Str){0}));
    TRY(ddl_commit(d));
    TRY(finish_detach(d, parent->oid, child->oid));
    return ddl_send_step(d, STEP_FINISH_DETACH, parent, &child->oid, 1);
}

Status step_finish_detach(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    (void)n_args;
    TRY(check_partitioned(d, table));
    return finish_detach(d, table->oid, args[0]);
}

STATUS ddl_detach_partition(Ddl *d, const CatRelation *parent, const AstPartitionCmd *cmd, bool finalize)
{
    const CatRelation *child = NULL;
    TRY(cmd->concurrent ? session_prevent_block(d->s, "ALTER TABLE ... DETACH CONCURRENTLY") : ST_OK);
    TRY(check_partitioned(d, parent));
    TRY(ddl_open(d, cmd->name, LOCK_ACCESS_SHARE, &child));
    const Partition *part = partition_in(parent, child->oid);
    if (part == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_TABLE, "relation \"%s\" is not a partition of relation \"%s\"", child->name,
                        parent->name);
    }
    if (finalize) {
        return part->detaching ? finish_detach(d, parent->oid, child->oid)
                               : ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                                          "cannot complete detaching partition \"%s\"", child->name);
    }
    TRY(ddl_open_oid(d, child->oid, cmd->concurrent ? LOCK_SHARE_UPDATE_EXCLUSIVE : LOCK_ACCESS_EXCLUSIVE, &child));
    if (cmd->concurrent) {
        return detach_concurrently(d, parent, child);
    }
    if (part->detaching) {
        const Status st =
            ddl_fail(d, -1, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "cannot detach partition \"%s\"", child->name);
        err_detail(d->cx->err, "The partition is being detached concurrently or has an unfinished detach.");
        return st;
    }
    return detach(d, parent, child);
}
