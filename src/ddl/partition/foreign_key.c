/*
 * ddl/partition/foreign_key.c: foreign keys from and to partitioned tables.
 *
 * As in PostgreSQL, such a key has two kinds of parts in pg_constraint, linked by conparentid:
 * - Each partition of the referencing table has a copy, which checks its rows against the whole referenced table.
 * - For each partition of the referenced table, the table that the key was declared on has a part which acts when a row
 *   of that partition changes (CatConstraint.for_referenced_partition).
 */
#include "catalog/objects/foreign.h"
#include "catalog/index_state.h"
#include "catalog/objects/constraint.h"
#include "catalog/partition/key_parts.h"
#include "catalog/upgrade/features.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/table/temporal.h"
#include "ddl/table_scope.h"

enum { KEYS_MAX = 32 };

static bool follows_version_18(const Ddl *d)
{
    return d->s->facts.postgres_version >= 18 && feature_is_active(d->v->catalog, FEATURE_DDL_OF_18);
}

/* A partition has all columns of its parent. */
static void map_columns(const CatRelation *from, const int16_t *attnums, unsigned n, const CatRelation *to,
                        int16_t out[KEYS_MAX])
{
    for (unsigned i = 0; i < n; i++) {
        out[i] = ddl_column(to, str_from(from->columns[attnums[i] - 1].name))->attnum;
    }
}

static CatConstraintNew copy_of(const CatConstraint *c)
{
    return (CatConstraintNew){.name = str_from(c->name),
                              .type = 'f',
                              .keys = c->keys,
                              .n_keys = c->n_keys,
                              .index = c->index,
                              .ref_table = c->ref_table,
                              .ref_keys = c->ref_keys,
                              .deferrable = c->deferrable,
                              .deferred = c->deferred,
                              .not_valid = !c->validated,
                              .not_enforced = c->not_enforced,
                              .on_update = c->on_update,
                              .on_delete = c->on_delete,
                              .match = c->match,
                              .reset_keys = c->reset_keys,
                              .n_reset_keys = c->n_reset_keys};
}

/* A foreign key with a period has the operators of the referenced index, which has been locked. */
static Status add_operators(Ddl *d, const CatConstraint *c, Oid operators[KEYS_MAX], CatConstraintNew *io)
{
    const CatRelation *referenced = NULL;
    if (c->has_period) {
        TRY(ddl_again(d, c->ref_table, &referenced));
        cat_exclusion_operators(catalog_index_of(referenced, c->index), operators);
        io->operators = operators;
    }
    return ST_OK;
}

/* Version 18 numbers the name of the whole key, which `io` has. So its dump may give any other name to another key. */
static Status choose_name(Ddl *d, const CatRelation *table, unsigned *io_number, CatConstraintNew *io)
{
    char joined[DDL_JOINED_BYTES];
    const char *names[KEYS_MAX];
    if (follows_version_18(d)) {
        *io_number += *io_number == 0;
        return ddl_choose_next_name(d, table->schema, io->name.p, NULL, "", DDL_NAME_CONSTRAINT, io_number, &io->name);
    }
    for (unsigned i = 0; i < io->n_keys; i++) {
        names[i] = table->columns[io->keys[i] - 1].name;
    }
    ddl_join_names(names, io->n_keys, joined);
    return ddl_choose_next_name(d, table->schema, table->name, joined, "fkey", DDL_NAME_CONSTRAINT, io_number,
                                &io->name);
}

/* The parts directly below a constraint. */
static Status parts_of(Ddl *d, Oid constraint, CatRowSet *out)
{
    const HeapValue key = cat_oid(constraint);
    return cat_find(d->cx, d->v, pg_constraint_conparentid_index, &key, 1, out);
}

/* ---- the referenced side ---- */

static Status reference_partitions(Ddl *d, const CatRelation *table, const CatConstraint *c, unsigned *io_number);

/* `c`, a constraint of `table`, references `parent`. *io_number numbers the names of the parts. */
static Status reference_partition(Ddl *d, const CatRelation *table, const CatConstraint *c, const CatRelation *parent,
                                  const CatRelation *partition, unsigned *io_number)
{
    int16_t ref_keys[KEYS_MAX];
    CatConstraint part = *c;
    map_columns(parent, c->ref_keys, c->n_keys, partition, ref_keys);
    part.ref_table = partition->oid;
    part.ref_keys = ref_keys;
    part.for_referenced_partition = true;
    part.index = 0;
    for (uint16_t i = 0; i < partition->n_indexes; i++) {
        part.index = partition->indexes[i].parent == c->index ? partition->indexes[i].oid : part.index;
    }
    if (part.index == 0) {
        return ddl_fail(d, -1, ST_INVALID_FOREIGN_KEY,
                        "there is no unique constraint matching given keys for referenced table \"%s\"",
                        partition->name);
    }
    CatConstraintNew row = copy_of(&part);
    Oid operators[KEYS_MAX];
    TRY(add_operators(d, &part, operators, &row));
    TRY(choose_name(d, table, io_number, &row));
    TRY(catalog_add_foreign_key(d->cx, d->v, table, &row, &part.oid));
    TRY(catalog_set_constraint_parent(d->cx, d->v, table->oid, &part, c->oid));
    return reference_partitions(d, table, &part, io_number);
}

static Status reference_partitions(Ddl *d, const CatRelation *table, const CatConstraint *c, unsigned *io_number)
{
    const CatRelation *parent = NULL;
    DdlTables partitions = {0};
    TRY(ddl_open_oid(d, c->ref_table, LOCK_SHARE_ROW_EXCLUSIVE, &parent));
    TRY(parent->partitioning != NULL ? ddl_children(d, parent, LOCK_SHARE_ROW_EXCLUSIVE, &partitions) : ST_OK);
    for (uint32_t i = 0; i < partitions.n; i++) {
        const TableScope scope = table_scope_begin(d);
        TRY(reference_partition(d, table, c, parent, partitions.v[i], io_number));
        table_scope_end(d, scope);
    }
    return ST_OK;
}

/* Drops a part for a referenced partition with those below it. */
static Status drop_part(Ddl *d, Oid part, Oid whole)
{
    const CatAddress address = {CLASS_CONSTRAINT, part, 0};
    TRY(catalog_independent(d->cx, d->v, address, (CatAddress){CLASS_CONSTRAINT, whole, 0}));
    return ddl_drop_objects(d, &address, 1, false);
}

/* ---- the referencing side ---- */

static bool same_keys(const int16_t *a, const int16_t *b, unsigned n)
{
    return n == 0 || memcmp(a, b, n * sizeof *a) == 0;
}

static const CatConstraint *find_match(const Ddl *d, const CatRelation *partition, const CatConstraint *c)
{
    for (uint16_t i = 0; i < partition->n_constraints; i++) {
        const CatConstraint *own = &partition->constraints[i];
        if (own->type == 'f' && own->parent == 0 &&
            (own->validated || own->not_enforced || !c->validated || follows_version_18(d)) &&
            own->has_period == c->has_period && own->ref_table == c->ref_table && own->n_keys == c->n_keys &&
            same_keys(own->keys, c->keys, c->n_keys) && same_keys(own->ref_keys, c->ref_keys, c->n_keys) &&
            own->n_reset_keys == c->n_reset_keys && same_keys(own->reset_keys, c->reset_keys, c->n_reset_keys) &&
            own->deferrable == c->deferrable && own->deferred == c->deferred && own->on_update == c->on_update &&
            own->on_delete == c->on_delete && own->match == c->match) {
            return own;
        }
    }
    return NULL;
}

/* From now on the parent's key acts for the partition. */
static Status adopt(Ddl *d, const CatRelation *partition, const CatConstraint *own, Oid whole)
{
    for (uint16_t i = 0; i < partition->n_constraints; i++) {
        const CatConstraint *k = &partition->constraints[i];
        TRY(k->parent == own->oid ? drop_part(d, k->oid, own->oid) : ST_OK);
    }
    return catalog_set_constraint_parent(d->cx, d->v, partition->oid, own, whole);
}

STATUS ddl_may_have_foreign_key(Ddl *d, const CatRelation *partition)
{
    return cat_is_foreign(partition)
               ? ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "foreign key constraints are not supported on foreign tables")
               : ST_OK;
}

static Status copy_to_partitions(Ddl *d, const CatRelation *table, const CatConstraint *c);

/* *out_made: the OID of the copy, or 0 if the partition had such a key already. */
static Status copy_to_partition(Ddl *d, const CatRelation *parent, const CatConstraint *c, Oid oid, Oid *out_made)
{
    int16_t keys[KEYS_MAX], reset_keys[KEYS_MAX];
    const CatRelation *partition = NULL;
    CatConstraint copy = *c;
    *out_made = 0;
    TRY(ddl_again(d, oid, &partition));
    TRY(ddl_may_have_foreign_key(d, partition));
    map_columns(parent, c->keys, c->n_keys, partition, keys);
    map_columns(parent, c->reset_keys, c->n_reset_keys, partition, reset_keys);
    copy.keys = keys;
    copy.reset_keys = reset_keys;
    const CatConstraint *own = find_match(d, partition, &copy);
    if (own != NULL && own->not_enforced != c->not_enforced) {
        return ddl_fail(d, -1, ST_INVALID_OBJECT_DEFINITION,
                        "constraint \"%s\" enforceability conflicts with constraint \"%s\" on relation \"%s\"", c->name,
                        own->name, partition->name);
    }
    if (own != NULL && c->validated && !own->validated) {
        TRY(ddl_validate_constraint(d, oid, own));
        TRY(ddl_set_in_parts(d, own->oid, pg_constraint_convalidated, cat_bool(true)));
    }
    if (own != NULL) {
        return adopt(d, partition, own, c->oid);
    }
    CatConstraintNew row = copy_of(&copy);
    Oid operators[KEYS_MAX];
    TRY(add_operators(d, &copy, operators, &row));
    TRY(ddl_constraint_named(partition, row.name) != NULL ? choose_name(d, partition, &(unsigned){0}, &row) : ST_OK);
    TRY(catalog_add_constraint(d->cx, d->v, oid, &row, &copy.oid));
    TRY(catalog_set_constraint_parent(d->cx, d->v, oid, &copy, c->oid));
    *out_made = copy.oid;
    return copy_to_partitions(d, partition, &copy);
}

static Status copy_to_partitions(Ddl *d, const CatRelation *table, const CatConstraint *c)
{
    DdlTables partitions = {0};
    TRY(table->partitioning != NULL ? ddl_children(d, table, LOCK_SHARE_ROW_EXCLUSIVE, &partitions) : ST_OK);
    for (uint32_t i = 0; i < partitions.n; i++) {
        Oid made = 0;
        const TableScope scope = table_scope_begin(d);
        TRY(copy_to_partition(d, table, c, partitions.v[i]->oid, &made));
        table_scope_end(d, scope);
    }
    return ST_OK;
}

/* ---- new keys and new partitions ---- */

STATUS ddl_pass_on_foreign_key(Ddl *d, const CatRelation *table, const CatConstraint *c)
{
    TRY(reference_partitions(d, table, c, &(unsigned){0}));
    return copy_to_partitions(d, table, c);
}

/* A new part gets the first free number, as in PostgreSQL. Among many parts, the search for it begins near the end. */
static unsigned first_number_tried(const CatRelation *parent)
{
    enum { TRIED = 32 };
    return parent->n_children > TRIED ? parent->n_children - TRIED : 0;
}

STATUS ddl_inherit_foreign_keys(Ddl *d, const CatRelation *parent, Oid partition)
{
    const CatRelation *other = NULL, *rel = NULL;
    for (uint16_t i = 0; i < parent->n_references; i++) {
        TRY(ddl_open_referencing(d, &parent->references[i], LOCK_SHARE_ROW_EXCLUSIVE, &other));
        TRY(ddl_again(d, partition, &rel));
        const CatConstraint *c = cat_constraint_by_oid(other, parent->references[i].constraint);
        TRY(c != NULL ? reference_partition(d, other, c, parent, rel, &(unsigned){first_number_tried(parent)}) : ST_OK);
    }
    for (uint16_t i = 0; i < parent->n_constraints; i++) {
        const CatConstraint *c = &parent->constraints[i];
        DdlTables referenced;
        Oid made = 0;
        if (c->type == 'f' && !c->for_referenced_partition) {
            TRY(ddl_open_oid(d, c->ref_table, LOCK_SHARE_ROW_EXCLUSIVE, &other));
            TRY(other->partitioning != NULL ? ddl_subtree(d, other, LOCK_SHARE_ROW_EXCLUSIVE, &referenced) : ST_OK);
            TRY(copy_to_partition(d, parent, c, partition, &made));
            if (made != 0 && !c->not_enforced) { /* NOT VALID excuses only the rows that the table had */
                TRY(ddl_check_references(d, partition, made));
            }
        }
    }
    return ST_OK;
}

/* ---- DETACH ---- */

static Status put_join(Ddl *d, const CatRelation *table, const CatConstraint *c, const CatRelation *partition,
                       StrBuf *sql)
{
    const char *referencing = NULL, *referenced = NULL;
    TRY(ddl_full_name(d, table, &referencing));
    TRY(ddl_full_name(d, partition, &referenced));
    strbuf_printf(sql, "SELECT 1 FROM %s%s fk JOIN %s pk ON ", table->partitioning != NULL ? "" : "ONLY ", referencing,
                  referenced);
    temporal_put_match(table, partition, c, sql);
    strbuf_puts(sql, " LIMIT 1");
    return sql->failed ? ctx_nomem(d->cx, sql->len) : ST_OK;
}

/* The part of a key to the parent that stands for the partition; *out NULL: the reference is to the partition itself. */
static Status open_part(Ddl *d, const CatReference *reference, LockMode mode, const CatRelation **out_table,
                        const CatConstraint **out)
{
    TRY(ddl_open_oid(d, reference->table, mode, out_table));
    const CatConstraint *c = cat_constraint_by_oid(*out_table, reference->constraint);
    *out = c != NULL && c->for_referenced_partition ? c : NULL;
    return ST_OK;
}

STATUS ddl_check_unreferenced(Ddl *d, const CatRelation *partition)
{
    for (uint16_t i = 0; i < partition->n_references; i++) {
        const CatRelation *table = NULL;
        const CatConstraint *c = NULL;
        StrBuf sql;
        bool any = false;
        TRY(open_part(d, &partition->references[i], LOCK_SHARE, &table, &c));
        if (c == NULL || c->not_enforced) {
            continue;
        }
        strbuf_init(&sql, d->cx->budget);
        Status st = put_join(d, table, c, partition, &sql);
        st = st == ST_OK ? ddl_any_row(d, sql.p, &any) : st;
        strbuf_done(&sql);
        TRY(st);
        if (any) {
            return ddl_fail(d, -1, ST_FOREIGN_KEY_VIOLATION,
                            "removing partition \"%s\" violates foreign key constraint \"%s\"", partition->name,
                            c->name);
        }
    }
    return ST_OK;
}

/* A deferred check for a row that was deleted from the partition would be dropped with its part of the key. */
static Status check_nothing_pending(Ddl *d, const CatRelation *partition)
{
    DdlTables tables;
    TRY(ddl_subtree(d, partition, LOCK_ACCESS_EXCLUSIVE, &tables));
    for (uint32_t i = 0; i < tables.n; i++) {
        TRY(ddl_not_in_use(d, tables.v[i], "ALTER TABLE"));
    }
    return ST_OK;
}

STATUS ddl_detach_foreign_keys(Ddl *d, Oid oid)
{
    const CatRelation *partition = NULL, *table = NULL;
    TRY(ddl_again(d, oid, &partition));
    for (uint16_t i = 0; i < partition->n_references; i++) {
        const CatConstraint *c = NULL;
        TRY(open_part(d, &partition->references[i], LOCK_SHARE, &table, &c));
        TRY(c != NULL ? ddl_not_in_use(d, table, "ALTER TABLE") : ST_OK);
        TRY(c != NULL ? check_nothing_pending(d, partition) : ST_OK);
        TRY(c != NULL ? drop_part(d, c->oid, c->parent) : ST_OK);
    }
    return ST_OK;
}

STATUS ddl_own_foreign_keys(Ddl *d, Oid oid)
{
    const CatRelation *table = NULL;
    TRY(ddl_again(d, oid, &table));
    for (uint16_t i = 0; i < table->n_constraints; i++) {
        const CatConstraint *c = &table->constraints[i];
        if (c->type == 'f' && c->parent != 0 && !c->for_referenced_partition) {
            TRY(catalog_set_constraint_parent(d->cx, d->v, oid, c, 0));
            TRY(reference_partitions(d, table, c, &(unsigned){0}));
        }
    }
    return ST_OK;
}

/* ---- ALTER CONSTRAINT, VALIDATE CONSTRAINT ---- */

STATUS ddl_set_in_parts(Ddl *d, Oid constraint, unsigned column, HeapValue value)
{
    CatRowSet parts;
    TRY(parts_of(d, constraint, &parts));
    for (uint32_t i = 0; i < parts.n; i++) {
        const Oid part = cat_get_oid(&parts.rows[i].values[pg_constraint_oid]);
        const Oid table = cat_get_oid(&parts.rows[i].values[pg_constraint_conrelid]);
        TRY(catalog_set_constraint(d->cx, d->v, table, part, column, value));
        TRY(ddl_set_in_parts(d, part, column, value));
    }
    return ST_OK;
}
