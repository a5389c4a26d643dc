/*
 * ddl/trigger/trigger_class.c: triggers as objects that are dropped, renamed and commented on; ENABLE and DISABLE TRIGGER.
 *
 * The triggers of foreign keys are internal: USER names none of them, and only a superuser may enable or disable them.
 * What is done to a row trigger of a partitioned table is also done to its counterparts in the partitions.
 */
#include "ddl/trigger/table_part.h"
#include "os/thread.h"

const TablePart TRIGGER_PART = {&TRIGGER_CLASS, "trigger", pg_trigger_tgrelid_tgname_index, pg_trigger_tgrelid};

static Oid oid_in(const HeapValue *row, unsigned column)
{
    return cat_get_oid(&row[column]);
}

/* Calls fn for the trigger's clones at all levels below it, with their tables locked. */
typedef Status CloneFn(Ddl *d, const CatRow *clone, const void *arg);

static Status each_clone(Ddl *d, const HeapValue *row, LockMode mode, CloneFn *fn, const void *arg)
{
    const CatRelation *rel = NULL, *partition = NULL;
    TRY(ddl_again(d, oid_in(row, pg_trigger_tgrelid), &rel));
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_poll(d->cx) : err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    for (uint32_t i = 0; rel->partitioning != NULL && i < rel->n_children; i++) {
        CatRow clone;
        TRY(ddl_open_oid(d, rel->children[i], mode, &partition));
        TRY(table_part_find(d, &TRIGGER_PART, partition->oid, cat_get_str(&row[pg_trigger_tgname]), &clone));
        if (clone.values != NULL && oid_in(clone.values, pg_trigger_tgparentid) == oid_in(row, pg_trigger_oid)) {
            TRY(each_clone(d, clone.values, mode, fn, arg));
            TRY(fn(d, &clone, arg));
        }
    }
    return ST_OK;
}

/* ---- the class ---- */

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    (void)kind;
    return table_part_lookup(d, &TRIGGER_PART, name, missing_ok, out_oid);
}

static Status lock(Ddl *d, Oid oid, LockMode mode)
{
    return table_part_lock(d, &TRIGGER_PART, oid, mode);
}

static Status must_own(Ddl *d, const HeapValue *row)
{
    return table_part_must_own(d, &TRIGGER_PART, row);
}

static Status invalidate(Ddl *d, const HeapValue *row)
{
    return table_part_invalidate(d, &TRIGGER_PART, row);
}

/* The trigger of a foreign key goes only with its constraint, and a clone only with its original. */
static Status may_drop(Ddl *d, const HeapValue *row)
{
    const CatAddress whole = row[pg_trigger_tgisinternal].u8 != 0
                                 ? (CatAddress){CLASS_CONSTRAINT, oid_in(row, pg_trigger_tgconstraint), 0}
                                 : (CatAddress){CLASS_TRIGGER, oid_in(row, pg_trigger_tgparentid), 0};
    const char *part_name = NULL, *whole_name = NULL;
    if (whole.oid == 0) {
        return ST_OK;
    }
    TRY(ddl_in_words(d, (CatAddress){CLASS_TRIGGER, oid_in(row, pg_trigger_oid), 0}, &part_name));
    TRY(ddl_in_words(d, whole, &whole_name));
    const Status st = ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST, "cannot drop %s because %s requires it",
                               part_name, whole_name);
    err_hint(d->cx->err, "You can drop %s instead.", whole_name);
    return st;
}

static Status name_is_free(Ddl *d, const HeapValue *row, Str name)
{
    const CatRelation *rel = NULL;
    CatRow other;
    TRY(ddl_again(d, oid_in(row, pg_trigger_tgrelid), &rel));
    TRY(table_part_find(d, &TRIGGER_PART, rel->oid, name, &other));
    return other.values == NULL || oid_in(other.values, pg_trigger_oid) == oid_in(row, pg_trigger_oid)
               ? ST_OK
               : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "trigger \"%s\" for relation \"%s\" already exists", name.p,
                          rel->name);
}

static Status rename_clone(Ddl *d, const CatRow *clone, const void *name)
{
    TRY(name_is_free(d, clone->values, *(const Str *)name));
    return object_set(d, &TRIGGER_CLASS, clone, &(CatSet){pg_trigger_tgname, cat_str(*(const Str *)name)}, 1);
}

static Status refuse_to_rename(Ddl *d, const HeapValue *row)
{
    const Str name = cat_get_str(&row[pg_trigger_tgname]);
    const CatRelation *rel = NULL, *parent = NULL;
    TRY(ddl_again(d, oid_in(row, pg_trigger_tgrelid), &rel));
    TRY(ddl_again(d, rel->parents[0], &parent));
    const Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot rename trigger \"%.*s\" on table \"%s\"",
                               (int)name.len, name.p, rel->name);
    err_hint(d->cx->err, "Rename the trigger on the partitioned table \"%s\" instead.", parent->name);
    return st;
}

/* Only RENAME asks, so the clones get the name here. */
static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    (void)schema;
    TRY(oid_in(row, pg_trigger_tgparentid) != 0 ? refuse_to_rename(d, row) : name_is_free(d, row, name));
    return each_clone(d, row, LOCK_ACCESS_EXCLUSIVE, rename_clone, &name);
}

const ObjectClass TRIGGER_CLASS = {.class_id = CLASS_TRIGGER,
                                   .table = CAT_pg_trigger,
                                   .by_oid = pg_trigger_oid_index,
                                   .kinds = {AST_OBJECT_TRIGGER},
                                   .n_kinds = 1,
                                   .name = pg_trigger_tgname,
                                   .lookup = lookup,
                                   .lock = lock,
                                   .must_own = must_own,
                                   .may_drop = may_drop,
                                   .check_name = check_name,
                                   .invalidate = invalidate};

Status ddl_drop_cloned_triggers(Ddl *d, Oid partition)
{
    const CatRelation *rel = NULL;
    TRY(ddl_again(d, partition, &rel));
    for (uint16_t i = 0; i < rel->n_triggers; i++) {
        const CatAddress clone = {CLASS_TRIGGER, rel->triggers[i].oid, 0};
        TRY(rel->triggers[i].parent != 0 ? ddl_drop_objects(d, &clone, 1, false) : ST_OK);
    }
    return ST_OK;
}

/* ---- ENABLE and DISABLE ---- */

static char state_of(AstAlterKind kind)
{
    switch (kind) {
    case AST_ALTER_ENABLE_ALWAYS_TRIG: return TRIGGER_ALWAYS;
    case AST_ALTER_ENABLE_REPLICA_TRIG: return TRIGGER_ON_REPLICA;
    case AST_ALTER_DISABLE_TRIG:
    case AST_ALTER_DISABLE_TRIG_ALL:
    case AST_ALTER_DISABLE_TRIG_USER: return TRIGGER_DISABLED;
    default: return TRIGGER_ON_ORIGIN;
    }
}

static Status add_missing_triggers(Ddl *d, const CatRelation *rel)
{
    for (uint16_t i = 0; i < rel->n_constraints; i++) {
        TRY(catalog_add_triggers(d->cx, d->v, rel->constraints[i].oid));
    }
    for (uint16_t i = 0; i < rel->n_references; i++) {
        TRY(catalog_add_triggers(d->cx, d->v, rel->references[i].constraint));
    }
    return ST_OK;
}

static Status set_state(Ddl *d, const CatRow *trigger, const void *state)
{
    if (trigger->values[pg_trigger_tgisinternal].u8 != 0 && !d->s->superuser) {
        const Str name = cat_get_str(&trigger->values[pg_trigger_tgname]);
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied: \"%.*s\" is a system trigger",
                        (int)name.len, name.p);
    }
    return catalog_enable_trigger(d->cx, d->v, trigger, *(const char *)state);
}

/*
 * Does the same to the counterparts of a foreign key's trigger in the partitions of its table, at all levels. They
 * belong to the parts of `constraint`, and have no tgparentid that would lead to them.
 */
static Status set_state_in_parts(Ddl *d, const HeapValue *trigger, HeapValue constraint, char state)
{
    CatRowSet parts, triggers;
    const CatRelation *partition = NULL;
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_poll(d->cx) : err_set(d->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(cat_find(d->cx, d->v, pg_constraint_conparentid_index, &constraint, 1, &parts));
    for (uint32_t i = 0; i < parts.n; i++) {
        const HeapValue part = parts.rows[i].values[pg_constraint_oid];
        TRY(catalog_add_triggers(d->cx, d->v, cat_get_oid(&part)));
        TRY(cat_find(d->cx, d->v, pg_trigger_tgconstraint_index, &part, 1, &triggers));
        for (uint32_t k = 0; k < triggers.n; k++) {
            const CatRow *own = &triggers.rows[k];
            const Oid table = oid_in(own->values, pg_trigger_tgrelid);
            if (oid_in(own->values, pg_trigger_tgfoid) == oid_in(trigger, pg_trigger_tgfoid) &&
                table != oid_in(trigger, pg_trigger_tgrelid)) {
                TRY(ddl_open_oid(d, table, LOCK_SHARE_ROW_EXCLUSIVE, &partition));
                TRY(set_state(d, own, &state));
                TRY(set_state_in_parts(d, own->values, part, state));
            }
        }
    }
    return ST_OK;
}

Status ddl_enable_triggers(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd, bool recurse)
{
    CatRowSet triggers;
    const char state = state_of(cmd->kind);
    const bool of_users = cmd->kind == AST_ALTER_ENABLE_TRIG_USER || cmd->kind == AST_ALTER_DISABLE_TRIG_USER;
    const bool all = of_users || cmd->kind == AST_ALTER_ENABLE_TRIG_ALL || cmd->kind == AST_ALTER_DISABLE_TRIG_ALL;
    const HeapValue key[] = {cat_oid(rel->oid), all ? heap_null() : cat_str(cmd->name)};
    TRY(of_users ? ST_OK : add_missing_triggers(d, rel));
    TRY(cat_find(d->cx, d->v, pg_trigger_tgrelid_tgname_index, key, all ? 1 : 2, &triggers));
    if (triggers.n == 0 && !all) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "trigger \"%s\" for table \"%s\" does not exist", cmd->name.p,
                        rel->name);
    }
    for (uint32_t i = 0; i < triggers.n; i++) {
        const CatRow *row = &triggers.rows[i];
        const bool is_internal = row->values[pg_trigger_tgisinternal].u8 != 0;
        if (of_users && is_internal) {
            continue;
        }
        TRY(set_state(d, row, &state));
        if (recurse && is_internal) {
            TRY(set_state_in_parts(d, row->values, row->values[pg_trigger_tgconstraint], state));
        } else if (recurse) {
            TRY(each_clone(d, row->values, LOCK_SHARE_ROW_EXCLUSIVE, set_state, &state));
        }
    }
    return ST_OK;
}
