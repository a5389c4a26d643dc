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
/* The same for all levels: the table itself first, then level by level, each table once. */
STATUS ddl_subtree(Ddl *d, const CatRelation *rel, LockMode mode, DdlTables *out);
/* The partition constraint of the table changes (H3). */
STATUS ddl_touch_subtree(Ddl *d, Oid table);
/* The same for the default partition of `parent`, if it has one: a sibling comes or goes. */
STATUS ddl_touch_default_partition(Ddl *d, const CatRelation *parent);
/* Before a table is locked to be dropped: if it is a partition, locks its parent, without loading it. */
STATUS ddl_lock_parent(Ddl *d, Oid table);
/* For a partition that is being dropped. */
STATUS ddl_leave_parent(Ddl *d, const CatRelation *partition);
/* NULL: there is none. */
const CatConstraint *ddl_constraint_named(const CatRelation *rel, Str name);
const CatConstraint *ddl_constraint_of_index(const CatRelation *rel, Oid index);
/* Sets from how many parents a column or a CHECK constraint is inherited, and whether the table defines it too. */
STATUS ddl_set_column_origin(Ddl *d, Oid table, int16_t attnum, int inherited, bool is_local);
STATUS ddl_set_check_origin(Ddl *d, Oid table, Oid constraint, int inherited, bool is_local);

/* ---- key.c ---- */

STATUS ddl_partition_by(Ddl *d, Oid table, const AstPartitionSpec *spec);
bool ddl_in_partition_key(const CatRelation *rel, int16_t attnum);

/* ---- bound.c ---- */

/* Evaluates FOR VALUES and checks it against the siblings. `name` is the new partition's. */
STATUS ddl_read_bound(Ddl *d, const CatRelation *parent, const char *name, const AstPartitionBound *spec,
                      PartitionBound *out);
/* 23514 if the default partition has a row that `bound` takes. */
STATUS ddl_check_default_rows(Ddl *d, const CatRelation *parent, const PartitionBound *bound);
/* 23514 if one of the tables has a row that does not belong into a partition with this bound. */
STATUS ddl_check_partition_rows(Ddl *d, const CatRelation *parent, const PartitionBound *bound,
                                const DdlTables *tables);
/* The partition constraint as SQL, in the arena; NULL: it takes every row. */
STATUS ddl_partition_condition(Ddl *d, const CatRelation *partition, const char **out);

/* ---- create.c: CREATE TABLE with INHERITS or PARTITION OF ---- */

STATUS ddl_open_parents(Ddl *d, const AstCreateStmt *q, Oid schema, DdlTables *out);
/* Puts the inherited columns before those that were written, and merges those of one name. */
STATUS ddl_merge_columns(Ddl *d, const AstCreateStmt *q, const DdlTables *parents, DdlColumn **io_columns,
                         uint32_t *io_n);
/* For the new table, which has its columns and defaults but no constraints yet. */
STATUS ddl_join_parents(Ddl *d, const AstCreateStmt *q, const DdlTables *parents, Oid table);
/* The definition that a child gets of a column of its parent. */
STATUS ddl_inherited_column(Ddl *d, const CatColumn *c, DdlColumn *out);

/* ---- owner.c ---- */

/*
 * If `table` belongs to a protected role and is about to inherit code from `parent`, which a lower role owns, makes
 * that lower role the owner of `table`. So the code does not run with the protected role's rights.
 */
STATUS ddl_keep_author(Ddl *d, const CatRelation *parent, Oid table, bool is_new);

/* ---- inherit.c: tables that exist ---- */

/* Are two stored texts the same expression over the table? A copy has its original's nested ANDs and ORs flattened. */
STATUS ddl_same_expression(Ddl *d, const CatRelation *table, const char *a, const char *b, bool *out);
/* Checks that the child has the parent's columns and CHECK constraints, and counts them as inherited. */
STATUS ddl_adopt_definitions(Ddl *d, const CatRelation *parent, const CatRelation *child);
/* Undoes ddl_adopt_definitions, and removes the link between parent and child. */
STATUS ddl_release_child(Ddl *d, const CatRelation *parent, const CatRelation *child);
STATUS ddl_add_inherit(Ddl *d, const CatRelation *child, const AstRangeVar *parent);
STATUS ddl_drop_inherit(Ddl *d, const CatRelation *child, const AstRangeVar *parent);

/* ---- attach.c ---- */

/* Makes `child` a partition, with the indexes, foreign keys and triggers of its parent. The rows have been checked. */
STATUS ddl_link_partition(Ddl *d, const CatRelation *parent, Oid child, const PartitionBound *bound);
STATUS ddl_attach_partition(Ddl *d, const CatRelation *parent, const AstPartitionCmd *cmd);
STATUS ddl_detach_partition(Ddl *d, const CatRelation *parent, const AstPartitionCmd *cmd, bool finalize);

/* ---- index.c ---- */

/* After indexes were made: `before` is the table without them. Without `recurse` they stay invalid. */
STATUS ddl_pass_on_indexes(Ddl *d, const CatRelation *before, bool recurse);
/* Attaches a matching index of the partition to each index of the parent, or makes one. */
STATUS ddl_inherit_indexes(Ddl *d, const CatRelation *parent, Oid partition);
STATUS ddl_detach_indexes(Ddl *d, const CatRelation *partition);
STATUS ddl_attach_index(Ddl *d, const CatRelation *parent_index, const AstRangeVar *name);

/* ---- foreign_key.c ---- */

/* ddl.c: ddl_open_oid by catalog_open_referencing. */
STATUS ddl_open_referencing(Ddl *d, const CatReference *reference, LockMode mode, const CatRelation **out);
/* Extends a new foreign key to the partitions of both of its tables. */
STATUS ddl_pass_on_foreign_key(Ddl *d, const CatRelation *table, const CatConstraint *c);
/* Extends the foreign keys from and to `parent` to a new partition. */
STATUS ddl_inherit_foreign_keys(Ddl *d, const CatRelation *parent, Oid partition);
/* 23503 if a row of the partition is referenced through its parent. */
STATUS ddl_check_unreferenced(Ddl *d, const CatRelation *partition);
/* Drops the parts that stand for the partition in foreign keys to its parent. */
STATUS ddl_detach_foreign_keys(Ddl *d, Oid partition);
/* For a table that has been detached: its copies of the former parent's foreign keys become its own. */
STATUS ddl_own_foreign_keys(Ddl *d, Oid table);
/* Sets a column of pg_constraint in all parts of a foreign key. */
STATUS ddl_set_in_parts(Ddl *d, Oid constraint, unsigned column, HeapValue value);

/* ---- constraint.c ---- */

/* Before ADD CONSTRAINT. *out_merged: the table inherits this very CHECK, and nothing is left to do. */
STATUS ddl_prepare_constraint(Ddl *d, const CatRelation *rel, const AstConstraint *c, bool rows, bool *out_merged);
/* After it: `before` is the table without the constraint. */
STATUS ddl_pass_on_constraint(Ddl *d, const CatRelation *before, bool rows);
STATUS ddl_inherit_check(Ddl *d, Oid child, const CatConstraint *check, bool rows);
STATUS ddl_pass_on_not_null(Ddl *d, const CatRelation *rel, const CatColumn *c, bool rows);

/* ---- recurse.c: ALTER TABLE ---- */

/* Locks the tables that the subcommands will change, `rel` first; 42501 for one that the role does not own. */
STATUS ddl_altered_tables(Ddl *d, const CatRelation *rel, const AstList *commands, LockMode mode, DdlTables *out);
/* One subcommand other than ALTER COLUMN TYPE. *out_done: it has been done to the named table too. */
STATUS ddl_before_subcommand(Ddl *d, const DdlTables *tables, const CatRelation *rel, const AstAlterTableCmd *cmd,
                             bool *out_done);
/* `before`: the named table as the subcommand found it. */
STATUS ddl_after_subcommand(Ddl *d, const DdlTables *tables, const CatRelation *before, const AstAlterTableCmd *cmd);
STATUS ddl_alter_types_of_all(Ddl *d, const DdlTables *tables, const AstList *commands);
/* The tables in which RENAME COLUMN or RENAME CONSTRAINT takes effect, locked. */
STATUS ddl_renamed_tables(Ddl *d, const CatRelation *rel, const AstRenameStmt *q, DdlTables *out);

#endif
