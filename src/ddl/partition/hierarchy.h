/*
 * ddl/partition/hierarchy.h: what definition statements do for partitioned tables and inheritance.
 *
 * Key idea: a statement first does to the named table what it does to any table. The functions here then repeat that
 * for its children, which match columns and CHECK constraints by name, and indexes and foreign keys by definition.
 * Tables are locked from the top down, as queries lock them.
 */
#ifndef RDB_DDL_PARTITION_HIERARCHY_H
#define RDB_DDL_PARTITION_HIERARCHY_H

#include "catalog/partition/partition.h"
#include "ddl/ddl_int.h"

typedef struct DdlTables {
    const CatRelation **v;
    uint32_t n;
} DdlTables;

/* ---- tree.c ---- */

/* Locks the children of a table. Those that were dropped or detached during the wait are left out. */
STATUS ddl_children(Ddl *d, const CatRelation *rel, LockMode mode, DdlTables *out);

/* Locks and lists all descendants of a table: the table itself first, then level by level, each table once. */
STATUS ddl_subtree(Ddl *d, const CatRelation *rel, LockMode mode, DdlTables *out);

/*
 * Locks the table and its descendants exclusively and invalidates their cached definitions, because the table's
 * partition constraint changes (H3 of catalog/partition/partition.h).
 */
STATUS ddl_touch_subtree(Ddl *d, Oid table);

/*
 * Applies ddl_touch_subtree to the default partition of `parent`, if it has one, because a sibling is added or removed.
 */
STATUS ddl_touch_default_partition(Ddl *d, const CatRelation *parent);

/*
 * Locks the parent of a partition exclusively, without loading it; does nothing for other tables. Call it before a
 * table is locked to be dropped.
 */
STATUS ddl_lock_parent(Ddl *d, Oid table);

/*
 * Prepares the drop of a partition: locks its parent, and invalidates the default partition, whose constraint changes.
 */
STATUS ddl_leave_parent(Ddl *d, const CatRelation *partition);

/* Returns the table's constraint with this name, or NULL. */
const CatConstraint *ddl_constraint_named(const CatRelation *rel, Str name);

/* Returns the primary key, unique or exclusion constraint that the index enforces, or NULL. */
const CatConstraint *ddl_constraint_of_index(const CatRelation *rel, Oid index);

/* Sets from how many parents a column is inherited (attinhcount), and whether the table defines it too (attislocal). */
STATUS ddl_set_column_origin(Ddl *d, Oid table, int16_t attnum, int inherited, bool is_local);

/*
 * Sets from how many parents a CHECK constraint is inherited (coninhcount), and whether the table defines it too
 * (conislocal).
 */
STATUS ddl_set_check_origin(Ddl *d, Oid table, Oid constraint, int inherited, bool is_local);

/* ---- key.c ---- */

/* Resolves a PARTITION BY clause, and stores it as the partition key of the new table. */
STATUS ddl_partition_by(Ddl *d, Oid table, const AstPartitionSpec *spec);

/* Returns whether the table is partitioned and its partition key uses the column. */
bool ddl_in_partition_key(const CatRelation *rel, int16_t attnum);

/* ---- bound.c ---- */

/* Evaluates FOR VALUES and checks it against the siblings. `name` is the new partition's. */
STATUS ddl_read_bound(Ddl *d, const CatRelation *parent, const char *name, const AstPartitionBound *spec,
                      PartitionBound *out);

/* Fails with 23514 if the default partition has a row that falls within `bound`. */
STATUS ddl_check_default_rows(Ddl *d, const CatRelation *parent, const PartitionBound *bound);

/* Fails with 23514 if one of the tables has a row that does not belong in a partition with this bound. */
STATUS ddl_check_partition_rows(Ddl *d, const CatRelation *parent, const PartitionBound *bound,
                                const DdlTables *tables);

/* Returns the partition constraint as SQL text in the arena. *out is NULL if the partition accepts every row. */
STATUS ddl_partition_condition(Ddl *d, const CatRelation *partition, const char **out);

/* ---- create.c: CREATE TABLE with INHERITS or PARTITION OF ---- */

/* Locks and checks the parents that CREATE TABLE names. The current role must own them. `schema` is the new table's. */
STATUS ddl_open_parents(Ddl *d, const AstCreateStmt *q, Oid schema, DdlTables *out);
/* Puts the inherited columns before those that were written, and merges those of one name. */
STATUS ddl_merge_columns(Ddl *d, const AstCreateStmt *q, const DdlTables *parents, DdlColumn **io_columns,
                         uint32_t *io_n);

/*
 * Links a new table to its parents, as a child or a partition, and copies their CHECK constraints. It also stores the
 * table's own partition key. The table has its columns and defaults, but no constraints yet.
 */
STATUS ddl_join_parents(Ddl *d, const AstCreateStmt *q, const DdlTables *parents, Oid table);

/* Builds the definition that a child inherits of its parent's column `c`. */
STATUS ddl_inherited_column(Ddl *d, const CatColumn *c, DdlColumn *out);

/* ---- owner.c ---- */

/*
 * If `table` belongs to a protected role and is about to inherit code from `parent`, which a lower role owns, makes
 * that lower role the owner of `table`. So the code does not run with the protected role's rights.
 */
STATUS ddl_keep_author(Ddl *d, const CatRelation *parent, Oid table, bool is_new);

/* ---- inherit.c: tables that exist ---- */

/*
 * Sets *out to whether two stored texts are the same expression over the table. It allows for the nested ANDs and ORs
 * that are flattened in a copy.
 */
STATUS ddl_same_expression(Ddl *d, const CatRelation *table, const char *a, const char *b, bool *out);
/* Checks that the child has the parent's columns and CHECK constraints, and counts them as inherited. */
STATUS ddl_adopt_definitions(Ddl *d, const CatRelation *parent, const CatRelation *child);
/* Undoes ddl_adopt_definitions, and removes the link between parent and child. */
STATUS ddl_release_child(Ddl *d, const CatRelation *parent, const CatRelation *child);

/* Executes ALTER TABLE child INHERIT parent. */
STATUS ddl_add_inherit(Ddl *d, const CatRelation *child, const AstRangeVar *parent);

/* Executes ALTER TABLE child NO INHERIT parent. */
STATUS ddl_drop_inherit(Ddl *d, const CatRelation *child, const AstRangeVar *parent);

/* ---- attach.c ---- */

/* Makes `child` a partition, with the indexes, foreign keys and triggers of its parent. The rows have been checked. */
STATUS ddl_link_partition(Ddl *d, const CatRelation *parent, Oid child, const PartitionBound *bound);

/* Executes ALTER TABLE ... ATTACH PARTITION, and checks the rows of the new partition and of the default partition. */
STATUS ddl_attach_partition(Ddl *d, const CatRelation *parent, const AstPartitionCmd *cmd);

/*
 * Executes ALTER TABLE ... DETACH PARTITION, also CONCURRENTLY. With `finalize` it completes an interrupted concurrent
 * detach.
 */
STATUS ddl_detach_partition(Ddl *d, const CatRelation *parent, const AstPartitionCmd *cmd, bool finalize);

/* ---- index.c ---- */

/*
 * Extends the new indexes of a partitioned table to its partitions. `before` is the table without them. Without
 * `recurse` they stay invalid.
 */
STATUS ddl_pass_on_indexes(Ddl *d, const CatRelation *before, bool recurse);
/*
 * Fails with 42809 if the table that is to become a partition is foreign, and `parent` has a unique index. `is_new`:
 * the statement has created the table.
 */
STATUS ddl_admit_foreign_partition(Ddl *d, const CatRelation *parent, Oid table, bool is_new);
/* Attaches a matching index of the partition to each index of the parent, or makes one. A foreign table gets none. */
STATUS ddl_inherit_indexes(Ddl *d, const CatRelation *parent, Oid partition);

/* Detaches the partition's indexes, and their constraints, from those of its parent. */
STATUS ddl_detach_indexes(Ddl *d, const CatRelation *partition);

/*
 * Executes ALTER INDEX ... ATTACH PARTITION, and marks the parent index and its ancestors valid where they are
 * complete.
 */
STATUS ddl_attach_index(Ddl *d, const CatRelation *parent_index, const AstRangeVar *name);

/* ---- foreign_key.c ---- */

/*
 * Locks and opens the referencing table of a foreign key, as ddl_open_oid does, but through catalog_open_referencing.
 * It is in ddl.c.
 */
STATUS ddl_open_referencing(Ddl *d, const CatReference *reference, LockMode mode, const CatRelation **out);
/* Fails with 42809 if the partition is a foreign table. */
STATUS ddl_may_have_foreign_key(Ddl *d, const CatRelation *partition);
/* Extends a new foreign key to the partitions of both of its tables. */
STATUS ddl_pass_on_foreign_key(Ddl *d, const CatRelation *table, const CatConstraint *c);
/* Extends the foreign keys from and to `parent` to a new partition. */
STATUS ddl_inherit_foreign_keys(Ddl *d, const CatRelation *parent, Oid partition);

/* Fails with 23503 if a row of the partition is referenced by a foreign key to its parent. */
STATUS ddl_check_unreferenced(Ddl *d, const CatRelation *partition);
/* Drops the parts that stand for the partition in foreign keys to its parent. */
STATUS ddl_detach_foreign_keys(Ddl *d, Oid partition);

/* Makes a detached table's copies of its former parent's foreign keys independent constraints. */
STATUS ddl_own_foreign_keys(Ddl *d, Oid table);
/* Sets a column of pg_constraint in all parts of a foreign key. */
STATUS ddl_set_in_parts(Ddl *d, Oid constraint, unsigned column, HeapValue value);

/* ---- constraint.c ---- */

/*
 * Checks before ADD CONSTRAINT that partitioning and inheritance allow it. *out_merged is true if the table inherits
 * this very CHECK, and nothing is left to do.
 */
STATUS ddl_prepare_constraint(Ddl *d, const CatRelation *rel, const AstConstraint *c, bool rows, bool *out_merged);

/*
 * Extends a constraint that has just been added to the table's children or partitions. `before` is the table without
 * it.
 */
STATUS ddl_pass_on_constraint(Ddl *d, const CatRelation *before, bool rows);

/*
 * Gives `child` a parent's CHECK constraint, or merges it with an equal one of that name. With `rows`, the rows are
 * checked against a new one.
 */
STATUS ddl_inherit_check(Ddl *d, Oid child, const CatConstraint *check, bool rows);

/*
 * Extends SET NOT NULL on column `c` to the children of `rel`. With ONLY, the partitions must be NOT NULL already, and
 * inheritance children are left alone.
 */
STATUS ddl_pass_on_not_null(Ddl *d, const CatRelation *rel, const CatColumn *c, bool rows);

/* ---- recurse.c: ALTER TABLE ---- */

/* Locks the tables that the subcommands will change, `rel` first; 42501 for one that the role does not own. */
STATUS ddl_altered_tables(Ddl *d, const CatRelation *rel, const AstList *commands, LockMode mode, DdlTables *out);

/*
 * Checks a subcommand other than ALTER COLUMN TYPE against the hierarchy, before it is applied to the named table. It
 * carries out some, such as ATTACH PARTITION, entirely, and then sets *out_done.
 */
STATUS ddl_before_subcommand(Ddl *d, const DdlTables *tables, const CatRelation *rel, const AstAlterTableCmd *cmd,
                             bool *out_done);

/*
 * Repeats a subcommand on the descendants, after it was applied to the named table. `before` is that table as the
 * subcommand found it.
 */
STATUS ddl_after_subcommand(Ddl *d, const DdlTables *tables, const CatRelation *before, const AstAlterTableCmd *cmd);

/* Fires table_rewrite if ddl_alter_types with these arguments calls for it. It changes nothing itself. */
STATUS ddl_announce_retyping(Ddl *d, const CatRelation *found, const AstList *commands);

/* Checks the ALTER COLUMN TYPE subcommands, and applies them to all `tables`, descendants first. */
STATUS ddl_alter_types_of_all(Ddl *d, const DdlTables *tables, const AstList *commands);

/*
 * Locks and lists the tables in which RENAME COLUMN or RENAME CONSTRAINT takes effect. Fails if the name is inherited
 * from elsewhere, or ONLY would leave out children.
 */
STATUS ddl_renamed_tables(Ddl *d, const CatRelation *rel, const AstRenameStmt *q, DdlTables *out);

#endif
