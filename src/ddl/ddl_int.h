/*
 * ddl/ddl_int.h: what the files of definition statements share. Private.
 *
 * Key idea: a Ddl holds every relation it opens until the statement ends, and everything else lives in the statement's arena, so these
 * functions own nothing and return at once on failure (TRY). What was done so far is undone by the session, as for any statement.
 */
#ifndef RDB_SESSION_DDL_INT_H
#define RDB_SESSION_DDL_INT_H

#include "base/try.h"
#include "session/statement/frame.h"

/* pg_class etc. as object classes: pg_depend.classid, pg_description.classoid. */
enum {
    CLASS_TYPE = 1247,
    CLASS_FUNCTION = 1255,
    CLASS_RELATION = 1259,
    CLASS_ROLE = 1260,
    CLASS_EXTENSION = 3079,
    CLASS_DATABASE = 1262,
    CLASS_DEFAULT = 2604,
    CLASS_CONSTRAINT = 2606,
    CLASS_NAMESPACE = 2615,
    CLASS_REWRITE = 2618,
    CLASS_TRIGGER = 2620,
    CLASS_POLICY = 3256,
    CLASS_STATISTICS = 3381,
    CLASS_EVENT_TRIGGER = 3466,
    CLASS_PUBLICATION = 6104,
    CLASS_PUBLISHED_TABLE = 6106,
    CLASS_PUBLISHED_SCHEMA = 6237,
};

typedef struct DdlHeld {
    CatRelation *rel;
    struct DdlHeld *next;
} DdlHeld;

typedef struct Ddl {
    Session *s;
    Ctx *cx;
    CatView *v;
    Str text;  /* what locations point into */
    char *tag; /* [TAG_BYTES] the command tag, preset to the name in commands.c */
    ExecEnv exec;
    BindCatalog catalog;
    BindEnv bind;        /* for types */
    BindEnv expressions; /* for DEFAULT and CHECK: those of ALTER TABLE have no positions, as in PostgreSQL */
    DdlHeld *held;
    bool only;                 /* ALTER TABLE ONLY */
    bool maintains;            /* VACUUM and the like: a role with MAINTAIN counts as the owner */
    bool rebinds;              /* Stored expressions are bound again, so their types need no USAGE. */
    bool quiet;                /* DROP tells nobody what goes with it */
    SysIndexProgress progress; /* of the index at hand */
} Ddl;

/* ---- ddl.c: errors, names, relations ---- */

/* With the position of `location`, a byte offset in the text; -1 = none. */
Status ddl_fail(Ddl *d, int32_t location, Status st, const char *fmt, ...) PRINTF_LIKE(4, 5);
/* A name may say in which database it is: in this one, or else 0A000. */
STATUS ddl_check_database(Ddl *d, const AstRangeVar *rv);
Status ddl_unsupported(Ddl *d, int32_t location, const char *what); /* 0A000 "x is not supported" */
/* 55000 while a cluster has nodes of an earlier release, which could not run the definition. */
STATUS ddl_require_newest_format(Ddl *d, const char *kind, const char *name);
void ddl_tag(char out_tag[TAG_BYTES], const char *tag);
/* Zero-terminated, in the arena; NULL = 53200 has been recorded. */
char *ddl_text(Ddl *d, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* "schema"."name", quoted, for queries of our own. */
STATUS ddl_full_name(Ddl *d, const CatRelation *rel, const char **out);
/* The name as messages about dependencies show it: qualified where not visible. */
STATUS ddl_shown_name(Ddl *d, Oid relation, const char **out);

STATUS ddl_open(Ddl *d, const AstRangeVar *rv, LockMode mode, const CatRelation **out);
/* For what only owners may do: one that the role does not own comes without a lock, and the caller refuses (ddl_own_table). */
STATUS ddl_open_owned(Ddl *d, const AstRangeVar *rv, LockMode mode, const CatRelation **out);
STATUS ddl_open_oid(Ddl *d, Oid oid, LockMode mode, const CatRelation **out);
/* The relation as it is now, after a change; it is locked already. */
STATUS ddl_again(Ddl *d, Oid oid, const CatRelation **out);
/* 42501 for system catalogs and for what others own. */
STATUS ddl_own_relation(Ddl *d, const CatRelation *rel);
const char *ddl_kind_name(char kind); /* "view", of a relation's kind */
/* ... and 42809 for what is no table. */
STATUS ddl_own_table(Ddl *d, const CatRelation *rel);
/* Does the same, but accepts a foreign table too. */
STATUS ddl_own_table_or_foreign(Ddl *d, const CatRelation *rel);
/* 55006 when an open cursor of this session reads it; `command` for the message. */
STATUS ddl_not_in_use(Ddl *d, const CatRelation *rel, const char *command);
/* ddl_open of a table that is to be changed. */
STATUS ddl_open_table(Ddl *d, const AstRangeVar *rv, LockMode mode, const CatRelation **out);
/* Does the name mean anything? Its schema too must exist (*out_schema_missing otherwise); no lock. */
STATUS ddl_lookup(Ddl *d, Str schema, Str name, Oid *out_oid, bool *out_schema_missing);
/* NULL = there is no such column. */
const CatColumn *ddl_column(const CatRelation *rel, Str name);
bool ddl_is_system_column(Str name);
STATUS ddl_schema_text(Ddl *d, Oid schema, Str *out);

/* Where a new relation goes, with a lock that keeps the schema. */
STATUS ddl_creation_schema(Ddl *d, const AstRangeVar *rv, Oid *out_schema);
STATUS ddl_view_schema(Ddl *d, const AstRangeVar *rv, Oid *out_schema); /* ... of a view */
/* Likewise for the members of an extension, without a check of privileges. name.p NULL: the first of the search path. */
STATUS ddl_extension_schema(Ddl *d, Str name, Oid *out_schema);
/* 42501 "permission denied for schema x". */
STATUS ddl_may_create_in(Ddl *d, Oid schema);
STATUS ddl_role(Ddl *d, const AstRoleSpec *spec, Oid *out_role); /* kept */
/* Nobody drops the role until the transaction ends: something is about to name it. 42704: somebody has dropped it. */
STATUS ddl_keep_role(Ddl *d, Oid role);
/* 42501 unless it is the current role's, or the schema that it is in. */
STATUS ddl_may_drop(Ddl *d, Oid schema, Oid object, Oid owner, const char *kind, const char *name);
/* Waits for a lock on an object that is no relation. */
STATUS ddl_lock_object(Ddl *d, CatKind kind, Oid oid, LockMode mode);
/* What the name means while it is locked: after a wait that may be another object. out->oid 0: nothing. `schema` for types. */
STATUS ddl_lock_named(Ddl *d, CatKind kind, Oid schema, Str name, LockMode mode, CatObject *out);
/* 42501 unless the current role is a member of `role`, so that it may give things to it. */
STATUS ddl_may_give_to(Ddl *d, Oid role);
STATUS ddl_can_give_to(Ddl *d, Oid role, bool *out_may); /* The same as a question. */
/* The same for an object of this schema, in which the new owner must be able to make it himself. */
STATUS ddl_may_give_in(Ddl *d, Oid role, Oid schema);

/* Yes if the query, made of our own text, has a row. */
STATUS ddl_any_row(Ddl *d, const char *sql, bool *out_any);
/* The same for a query with the stored text of an object that `owner` owns. */
STATUS ddl_any_row_by(Ddl *d, Oid owner, const char *sql, bool *out_any);

/* ---- ddl_name.c ---- */

typedef enum DdlNameUse {
    DDL_NAME_RELATION,
    DDL_NAME_INDEX_OF_CONSTRAINT,
    DDL_NAME_CONSTRAINT,
    DDL_NAME_STATISTICS
} DdlNameUse;
/*
 * "name1_name2_label" cut to 63 bytes, with the first number behind it that makes it free in the schema among relations,
 * relations and constraints, constraints, or statistics objects. name2 and label may be NULL. (ChooseRelationName, ChooseConstraintName.)
 */
STATUS ddl_choose_name(Ddl *d, Oid schema, const char *name1, const char *name2, const char *label, DdlNameUse use,
                       Str *out);

/* For a series of names: begins with *io_number, and leaves there the number after the one it chose. */
STATUS ddl_choose_next_name(Ddl *d, Oid schema, const char *name1, const char *name2, const char *label, DdlNameUse use,
                            unsigned *io_number, Str *out);
/* "a_b_c", the part of such a name that stands for columns; no longer than it can matter. */
enum { DDL_JOINED_BYTES = 2 * (CAT_NAME_MAX + 1) };
void ddl_join_names(const char *const *names, unsigned n, char out[DDL_JOINED_BYTES]);

/* ---- ddl_options.c: storage parameters ---- */

/* The value of an option as text, as it was written; without one: "true". */
STATUS ddl_option_text(Ddl *d, const AstDefElem *e, Str *out);
STATUS ddl_option_bool(Ddl *d, const AstDefElem *e, bool *out); /* 42601 "x requires a Boolean value" */
/* Checks the options and puts them into the relation's reloptions; with `reset` takes them out. `kind` 'r', 'i' or 'v'. */
STATUS ddl_set_options(Ddl *d, Oid relation, char kind, const AstList *options, bool reset);
/* The same for a column's attoptions. */
STATUS ddl_set_column_options(Ddl *d, Oid relation, int16_t attnum, const AstList *options, bool reset);
/* Replaces *io_distinct by the column's option n_distinct, if it has one other than 0. */
STATUS ddl_column_distinct(Ddl *d, Oid relation, int16_t attnum, float *io_distinct);

/* ---- the statements ---- */

/* ddl_table.c */
STATUS ddl_create_table(Ddl *d, const AstCreateStmt *stmt);
/* What a column definition says, one constraint at a time. */
typedef struct DdlColumn {
    CatColumnNew as_new; /* without default */
    const AstConstraint *default_value, *identity, *generated;
    bool serial;
    const AstConstraint *keys_and_checks[8];
    unsigned n_keys_and_checks;
    int16_t inherited; /* from so many parents; */
    bool also_local;   /* and the statement defines it too */
    Str storage, compression; /* as said; p NULL = not */
} DdlColumn;
STATUS ddl_set_default(Ddl *d, Oid table, int16_t attnum, const BindDefinition *def);
STATUS ddl_default_depends(Ddl *d, Oid table, int16_t attnum,
                           const BindDefinition *def);                             /* of one that was set otherwise */
STATUS ddl_depends_on_named(Ddl *d, CatAddress object, const BindDefinition *def); /* the relations and types in it */
STATUS ddl_depends_on_routines(Ddl *d, CatAddress object, const CatAddress *routines, uint32_t n); /* routine/store.c */
STATUS ddl_column_sequence(Ddl *d, Oid table, int16_t attnum, const DdlColumn *column);
STATUS ddl_column_definition(Ddl *d, const char *table, const AstColumnDef *def, DdlColumn *out);
/* What COLLATE says, 0 = nothing. */
STATUS ddl_column_collation(Ddl *d, const AstColumnDef *def, const ValueType *t, Oid *out);

/* ddl_like.c */
typedef struct DdlLike {
    const CatRelation *from;
    int32_t options; /* AST_LIKE_... */
    Oid table;       /* the new one, once it is there */
    bool rows;       /* it may have some */
} DdlLike;
STATUS ddl_like_open(Ddl *d, const AstTableLike *like, DdlLike *out);
STATUS ddl_like_expand(Ddl *d, const DdlLike *like);
/* Makes an index like `x` of `from` on another table, with its constraint if it has one. */
STATUS ddl_copy_index(Ddl *d, const CatRelation *from, const CatIndex *x, Oid table);

/* ddl_constraint.c. `rows`: the table may have some, which must be checked. */
STATUS ddl_add_constraint(Ddl *d, Oid table, const AstConstraint *c, Str column, bool rows);
/* Looks at all rows for a CHECK or foreign key that was made NOT VALID. */
STATUS ddl_validate_constraint(Ddl *d, Oid table, const CatConstraint *c);
/* After types or rows have changed on either side: 42804 when the columns cannot be compared any more, 23503. */
STATUS ddl_check_foreign_key(Ddl *d, Oid child, Oid constraint);
/* Fails with 23503 if a row violates the foreign key, whether or not the key is NOT VALID. */
STATUS ddl_check_references(Ddl *d, Oid table, Oid constraint);
/* A CHECK as it reads over the relation as it is now, and with `rows` whether they obey it. */
STATUS ddl_store_check(Ddl *d, const CatRelation *rel, const CatConstraint *c, AstNode *expr, bool rows);
STATUS ddl_set_not_null(Ddl *d, const CatRelation *rel, const CatColumn *c, bool rows);

/* ddl_index.c */
STATUS ddl_create_index(Ddl *d, const AstIndexStmt *stmt);
STATUS ddl_index_definition(Ddl *d, Oid index, AstIndexStmt **out); /* the statement that would make it */
/* Creates the index and, with `rows`, fills it. */
STATUS ddl_make_index(Ddl *d, Oid table, const CatIndexNew *x, const AstList *options, bool rows, Oid *out_oid);
/* Fills an index that is empty from the rows of its table. An invalid one stays empty. */
STATUS ddl_fill_index(Ddl *d, Oid table, Oid index);
/* For pg_stat_progress_create_index, until the statement ends: the command, and an observer that shows the filling of an index. */
void ddl_begin_progress(Ddl *d, SysIndexCommand command, Oid table, Oid index);
BuildObserver ddl_build_observer(Ddl *d, Oid index);

/*
 * ddl_concurrent.c. These commit several times, so session_prevent_block comes first. The caller holds SHARE UPDATE EXCLUSIVE on the table;
 * it holds no lock afterwards.
 */
STATUS ddl_build_concurrently(Ddl *d, Oid table, Oid index); /* which this transaction has created, empty */
STATUS ddl_rebuild_concurrently(Ddl *d, Oid table, const Oid *indexes, uint32_t n);
STATUS ddl_drop_concurrently(Ddl *d, Oid table, Oid index);
/* Commits what the statement has defined so far, and goes on in a new transaction. */
STATUS ddl_commit(Ddl *d);
/* The same in two halves. The new transaction is READ COMMITTED, and has no snapshot yet. */
STATUS ddl_commit_step(Ddl *d);
STATUS ddl_begin_step(Ddl *d);

/* ddl_reindex.c */
STATUS ddl_reindex(Ddl *d, const AstReindexStmt *stmt);
/*
 * Calls fn for the tables and materialized views of users in a schema (0 = all), each time in a TableScope. They are not
 * locked, and may be gone by then (maintain.c).
 */
STATUS ddl_each_table(Ddl *d, Oid schema, Status (*fn)(void *arg, Oid table), void *arg);

/* ddl_alter.c */
STATUS ddl_alter_table(Ddl *d, const AstAlterTableStmt *stmt);
/* For one table, which is locked, and not for its children. */
STATUS ddl_alter_one(Ddl *d, Oid table, const AstAlterTableCmd *cmd);
STATUS ddl_add_column(Ddl *d, const CatRelation *rel, const DdlColumn *column); /* without its keys and checks */
STATUS ddl_rename(Ddl *d, const AstRenameStmt *stmt);
/* *out_rel NULL: IF EXISTS, and it does not. */
STATUS ddl_open_or_skip(Ddl *d, const AstRangeVar *rv, bool missing_ok, LockMode mode, const CatRelation **out_rel);
STATUS ddl_alter_owner(Ddl *d, const AstAlterOwnerStmt *stmt);

/* ddl_view.c */
STATUS ddl_create_view(Ddl *d, const AstViewStmt *stmt);
STATUS ddl_view_query(Ddl *d, AstNode *query, BindView *out); /* bound */
/* Its columns, the first of them called by `names`. */
STATUS ddl_view_columns(Ddl *d, const BindView *def, const AstNames *names, CatColumnNew **out);
STATUS ddl_view_reads_temporary(Ddl *d, const BindView *def, bool *out);
STATUS ddl_view_depends(Ddl *d, Oid view, const BindView *def);
/* What a stored query of another object names; `owner` is a relation on which, as a whole, it does not depend by that. */
STATUS ddl_depends_on_query(Ddl *d, CatAddress by, Oid owner, const BindView *def);
/* Refuses a view that nobody could read: 0A000 for what we cannot do. */
STATUS ddl_view_check(Ddl *d, Oid view);
/* 0A000 when the options say CHECK OPTION and rows do not come in through a view with this query. */
STATUS ddl_view_may_check(Ddl *d, const AstList *options, Str text);
/* 42809 for a subcommand of ALTER TABLE that views do not have. */
STATUS ddl_view_takes(Ddl *d, const CatRelation *view, const AstAlterTableCmd *cmd);

/* ddl_matview.c */
STATUS ddl_create_matview(Ddl *d, const AstCreateTableAsStmt *stmt, char out_tag[TAG_BYTES]);
STATUS ddl_refresh_matview(Ddl *d, const AstRefreshMatViewStmt *stmt);
/* ddl_generated.c */
/* What GENERATED ALWAYS AS says of a column, which the catalog calls generated already, as it does all others that are. */
STATUS ddl_set_generated(Ddl *d, Oid table, int16_t attnum, AstNode *expr);
STATUS ddl_generated_value(Ddl *d, const CatRelation *rel, const CatColumn *c, AstNode *expr, const BindEnv *env,
                           BindDefinition *out);
STATUS ddl_store_generated(Ddl *d, const CatRelation *rel, const CatColumn *c, const BindDefinition *def);
STATUS ddl_drop_expression(Ddl *d, const CatRelation *rel, const CatColumn *c, bool missing_ok);

/* ddl_retype.c */
/* 0A000 if something depends on the column, or attribute, that cannot follow it to another type. */
STATUS ddl_may_retype(Ddl *d, const CatRelation *of, const CatColumn *c);
/* ALTER COLUMN ... SET EXPRESSION for one table, whose rows are written anew. */
STATUS ddl_set_expression(Ddl *d, Oid table, Str column, AstNode *expr);
/* All ALTER COLUMN TYPE among the commands. `found`: the table before any command of the statement. */
STATUS ddl_alter_types(Ddl *d, const CatRelation *found, const AstList *commands);
/*
 * Gives the table new storage and writes all rows of `old`, which is the table as it was, into it, then fills its indexes. `values`: the select
 * list, one value for each column that is there now.
 */
STATUS ddl_rewrite_rows(Ddl *d, const CatRelation *old, const char *values);
/* The same after the caller has given the table its new storage, `now`. `order`: " ORDER BY ..." or "". */
STATUS ddl_copy_rows(Ddl *d, const CatRelation *old, const CatRelation *now, const char *values, const char *order);

/* ddl_cluster.c */
STATUS ddl_column_list(Ddl *d, const CatRelation *table, const char **out_list); /* quoted, with commas */
STATUS ddl_cluster(Ddl *d, const AstClusterStmt *stmt);
STATUS ddl_index_of(Ddl *d, const CatRelation *table, Str name, const CatIndex **out); /* 42704, 42809 */
STATUS ddl_index_to_cluster(Ddl *d, const CatRelation *table, Str name, const CatIndex **out);

/* ddl_tuning.c */
/* Refuse all but the one tablespace, and the one access method, that tables of users have; name.p NULL: none was named. */
STATUS ddl_check_tablespace(Ddl *d, Str name);
STATUS ddl_check_table_method(Ddl *d, Str name);
STATUS ddl_tune_new_column(Ddl *d, const CatRelation *rel, const CatColumn *c, const DdlColumn *definition);
STATUS ddl_tune_column(Ddl *d, const CatRelation *rel, const CatColumn *c, const AstAlterTableCmd *cmd);
/* Or disables them; with `recurse` also their clones in partitions. */
STATUS ddl_enable_triggers(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd, bool recurse);
STATUS ddl_replica_identity(Ddl *d, const CatRelation *rel, const AstReplicaIdentity *q);

/* extension/ */
STATUS ddl_alter_extension_contents(Ddl *d, const AstAlterExtensionContentsStmt *q);
STATUS ddl_create_extension(Ddl *d, const AstCreateExtensionStmt *q);
STATUS ddl_update_extension(Ddl *d, const AstAlterExtensionStmt *q);
STATUS ddl_move_extension(Ddl *d, const AstAlterSchemaStmt *q);

/* ddl_attribute.c */
STATUS ddl_alter_attributes(Ddl *d, const AstAlterTableStmt *q);
/* 42P16 if a value of `member` holds one of the composite `type`. */
STATUS ddl_refuse_recursion(Ddl *d, Oid member, Oid type);
/* A table has got a column: stored values of its row type get the field, as NULL. */
STATUS ddl_row_type_grew(Ddl *d, Oid type, const CatColumnNew *added);
STATUS ddl_rename_attribute(Ddl *d, const AstRenameStmt *q);

/* ddl_move.c */
STATUS ddl_persistence_once(Ddl *d, const AstList *commands);                 /* 0A000 when ALTER TABLE says it twice */
STATUS ddl_set_persistence(Ddl *d, const CatRelation *rel, char persistence); /* 'p' logged, 'u' unlogged */
STATUS ddl_set_schema(Ddl *d, const AstAlterSchemaStmt *stmt);
STATUS ddl_move_relation(Ddl *d, const CatRelation *rel, Oid schema); /* locked and permitted; to another schema */

/* ddl_depend.c */
/* "table t", "column a of table t": as messages name an object. */
STATUS ddl_in_words(Ddl *d, CatAddress a, const char **out);
/*
 * Drops the objects, locked and permitted already, with all that depends on them: 2BP01 with the list of what needs CASCADE, or a notice of what
 * went because of it.
 */
STATUS ddl_drop_objects(Ddl *d, const CatAddress *objects, uint32_t n, bool cascade);
/* Fails as dropping it without CASCADE would, but neither drops nor locks anything. */
STATUS ddl_check_droppable(Ddl *d, CatAddress object);

/* ddl_sequence.c */
STATUS ddl_create_sequence(Ddl *d, const AstCreateSeqStmt *stmt);
STATUS ddl_alter_sequence(Ddl *d, const AstAlterSeqStmt *stmt);
STATUS ddl_identity_type(Ddl *d, const CatColumn *c); /* 22023 when it cannot be an identity */
/* A sequence of the column's type, owned by it, or its identity; `options` may be NULL. */
STATUS ddl_sequence_of_column(Ddl *d, const CatRelation *table, const CatColumn *c, const AstList *options,
                              bool identity, Oid *out_oid);
/* The column that the sequence belongs to ('a') or is the identity of ('i'); type '\0': none. */
STATUS ddl_sequence_owner(Ddl *d, Oid sequence, CatDependency *out);
/* The sequence of an identity column, or with attnum 0 all that belong to the table. */
STATUS ddl_each_sequence(Ddl *d, Oid table, int16_t attnum, Status (*fn)(Ddl *d, Oid sequence, void *arg), void *arg);
STATUS ddl_restart_sequences(Ddl *d, Oid table);
STATUS ddl_alter_identity_sequence(Ddl *d, Oid table, int16_t attnum, const AstList *options);
STATUS ddl_retype_identity(Ddl *d, Oid table, int16_t attnum, const AstTypeName *type); /* it counts in the column's */

/* ddl_type.c */
STATUS ddl_create_enum(Ddl *d, const AstCreateEnumStmt *stmt);
STATUS ddl_create_composite(Ddl *d, const AstCompositeTypeStmt *stmt);
STATUS ddl_alter_enum(Ddl *d, const AstAlterEnumStmt *stmt);
STATUS ddl_type_named(Ddl *d, const AstNames *names, CatObject *out); /* 42704, 3F000 */
STATUS ddl_keep_type(Ddl *d, Oid type);       /* against its being dropped; 42704 if it has been, 42501 without USAGE */
STATUS ddl_depends_on_type(Ddl *d, CatAddress object, Oid type);     /* the same, and noted: its text names it */
STATUS ddl_may_use_type(Ddl *d, Oid type);    /* 42501 without USAGE */
STATUS ddl_open_type(Ddl *d, const AstNames *names, CatObject *out); /* ... locked, to be changed */
/*
 * A column of a table or materialized view that holds values of the type, on its own or inside others; oid 0: there is none. `skip` may pass over columns.
 * The column's relation is locked against changes.
 */
typedef bool DdlSkipColumn(void *arg, CatAddress column);
STATUS ddl_stored_column(Ddl *d, Oid type, DdlSkipColumn *skip, void *arg, CatAddress *out);
/* A column of a table, or a view, default, check or index whose text has a value of the type, or of one that holds it; out->oid 0: there is none. */
STATUS ddl_stored_value(Ddl *d, Oid type, CatAddress *out);
STATUS ddl_depends_on_fields(Ddl *d, CatAddress object, const BindField *fields, uint32_t n);
/* The dependents that hold values of the type: columns, domains over it, its array type. Not a domain whose default only names it. */
STATUS ddl_type_holders(Ddl *d, Oid type, CatDependency **out, uint32_t *out_n);
STATUS ddl_type_schema(Ddl *d, const AstNames *names, Oid *out); /* where a new one of this name goes */
/* domain: it must be one. */
STATUS ddl_rename_type(Ddl *d, const AstNames *names, bool domain, Str name);
STATUS ddl_set_type_owner(Ddl *d, const AstNames *names, bool domain, Oid owner);
STATUS ddl_move_type(Ddl *d, const AstNames *names, bool domain, Str schema);
/* Locked, permitted; out->oid unchanged: there is none, and that is fine. */
STATUS ddl_find_dropped_type(Ddl *d, const AstDropStmt *stmt, const AstNames *names, CatAddress *out);

/* ddl_domain.c */
STATUS ddl_create_domain(Ddl *d, const AstCreateDomainStmt *stmt);
STATUS ddl_alter_domain(Ddl *d, const AstAlterDomainStmt *stmt);
STATUS ddl_rename_domain_constraint(Ddl *d, const AstNames *names, Str old_name, Str new_name);

/* ddl_drop.c */
STATUS ddl_drop(Ddl *d, const AstDropStmt *stmt);
STATUS ddl_truncate(Ddl *d, const AstTruncateStmt *stmt);

/* grant.c */
STATUS ddl_grant(Ddl *d, const AstGrantStmt *stmt);
/* What a GRANT or REVOKE says, whatever it is about. */
typedef struct GrantTerms {
    const AstGrantStmt *q;
    Oid *grantees; /* 0 = PUBLIC */
    uint32_t n_grantees;
    AclMode modes;
    bool all;     /* ALL PRIVILEGES */
    bool columns; /* some of it is about columns */
} GrantTerms;
/* `possible`: the privileges that there are on such objects; 0LP01 for others. */
STATUS grant_read_terms(Ddl *d, const AstGrantStmt *q, AclMode possible, GrantTerms *out);
/* Does it to an ACL, in the name of `grantor`. */
STATUS grant_change_acl(Ddl *d, const GrantTerms *t, AclMode modes, Oid owner, Oid grantor, Acl *io);
/* What ALL stands for. GRANT includes MAINTAIN only under postgres_version 17; REVOKE always does. */
AclMode grant_all_modes(const Ddl *d, const GrantTerms *t, char kind);
AclMode grant_mode_named(Str name); /* 0: there is none */

/* What DROP OWNED asks of one object's ACL. */
typedef struct GrantStrip {
    Oid role;
    Oid heir; /* Unless it is 0, it gets the role's privileges from an owner, without grant options. */
    Oid owner;
    Str name;      /* of the object */
    bool as_owner; /* The current role counts as the object's owner. */
} GrantStrip;
/* Takes out those of the role's privileges that the current role could revoke, and warns if others remain. */
STATUS grant_strip_acl(Ddl *d, const GrantStrip *strip, Acl *io, bool *out_changed);

/* grant_column.c. table_acl: as it was before the statement; `taken`: what a REVOKE takes from the whole table. */
STATUS grant_columns(Ddl *d, const GrantTerms *t, Oid table, const HeapValue *table_acl, AclMode taken,
                     bool powerless); /* then it only refuses or warns */
/* May the role grant anything on any single column? */
STATUS grant_columns_have_option(Ddl *d, Oid table, Oid owner, bool *out);
STATUS grant_columns_forget_role(Ddl *d, Oid table, Oid role, Oid heir);

/* Applies grant_strip_acl to an object of this catalog. */
STATUS grant_forget_role(Ddl *d, CatTableNo table, Oid oid, Oid role, Oid heir);

/* default_acl.c */
STATUS ddl_alter_default_privileges(Ddl *d, const AstAlterDefaultPrivilegesStmt *stmt);
/* Gives a new table ('r') or sequence ('S') of the current role the ACL that it begins with. */
STATUS default_acl_of_relation(Ddl *d, char kind, Oid relation, Oid schema);
STATUS default_acl_of_type(Ddl *d, Oid type, Oid schema);
STATUS default_acl_of_routine(Ddl *d, Oid owner, Oid schema, HeapValue *out_acl);
STATUS default_acl_of_schema(Ddl *d, Oid schema, Oid owner);
/* Deletes the default privileges in a schema that is dropped. */
STATUS default_acl_forget_schema(Ddl *d, Oid schema);

/* role_owned.c */
STATUS ddl_drop_owned(Ddl *d, const AstDropOwnedStmt *stmt);
STATUS ddl_reassign_owned(Ddl *d, const AstReassignOwnedStmt *stmt);

/* ddl_schema.c */
STATUS ddl_create_schema(Ddl *d, const AstCreateSchemaStmt *stmt);
STATUS ddl_comment(Ddl *d, const AstCommentStmt *stmt);
/* Finds an object of any kind that the current role owns, named as COMMENT names it, and keeps it from being dropped. */
STATUS ddl_open_object(Ddl *d, AstObjectKind kind, AstNode *name, CatAddress *out);
/* The comment of an object goes with it: for those that the catalog does not drop itself. */
STATUS ddl_drop_comment(Ddl *d, Oid class_id, Oid oid);
STATUS ddl_comment_of(Ddl *d, CatAddress a, Str *out); /* empty: there is none; in cx->arena */
STATUS ddl_set_comment(Ddl *d, CatAddress a, Str text);
STATUS ddl_copy_comment(Ddl *d, CatAddress from, CatAddress to); /* if there is one */

/* stored_settings.c: of a database, a role, both, or (0, 0) everywhere */
STATUS stored_settings_change(Ddl *d, Oid database, Oid role, const AstVariableSetStmt *set);
STATUS stored_settings_drop(Ddl *d, Oid database, Oid role); /* with the database, or with the role */

/* role.c, database.c, maintain.c; ST_NOT_FOUND: not theirs */
STATUS role_create(Ddl *d, const AstCreateRoleStmt *q);
STATUS role_alter(Ddl *d, const AstAlterRoleStmt *q);
STATUS role_alter_set(Ddl *d, const AstAlterRoleSetStmt *q);
STATUS role_drop_all(Ddl *d, const AstDropRoleStmt *q);
STATUS role_grant(Ddl *d, const AstGrantRoleStmt *q);
STATUS role_may_comment(Ddl *d, const CatObject *role);
STATUS role_rename(Ddl *d, Str old_name, Str new_name);
STATUS database_create(Ddl *d, const AstCreateDatabaseStmt *q);
STATUS database_drop(Ddl *d, const AstDropDatabaseStmt *q);
STATUS database_alter(Ddl *d, const AstAlterDatabaseStmt *q);
STATUS database_alter_set(Ddl *d, const AstAlterDatabaseSetStmt *q);
STATUS database_rename(Ddl *d, Str old_name, Str new_name);
STATUS database_set_owner(Ddl *d, Str name, Oid owner);
STATUS ddl_set_schema_owner(Ddl *d, Oid schema, Oid owner); /* ddl_alter.c; needs CREATE on the database */
STATUS database_change_owner(Ddl *d, Oid database, Oid owner); /* needs CREATEDB */
/* ---- analyze.c ---- */

/* Statistics of the table and of the columns named (none: of all). */
STATUS analyze_table(Ddl *d, const CatRelation *rel, const AstNames *columns);
/* Takes the codes of purged rows out of the vector indexes. ANALYZE does so too, since it runs by itself. */
STATUS maintain_indexes(Ddl *d, const CatRelation *rel, bool thorough);

STATUS maintain_vacuum(Ddl *d, const AstVacuumStmt *q); /* also ANALYZE */

/* ---- for commands.c ---- */

/* Around each statement; `text` is what locations point into. ddl_end follows even if ddl_begin fails, and returns `st`. */
STATUS ddl_begin(Ddl *d, Session *s, Str text, char tag[TAG_BYTES]);
STATUS ddl_end(Ddl *d, Status st);
/* See DdlOps. */
STATUS ddl_drop_quietly(Session *s, CatAddress object);
STATUS stored_settings_apply(Session *s, Oid database, Oid role);

/* ---- role/ownership.c ---- */

/* Does the current role count as the owner of the relation, schema, database or type? */
STATUS ddl_owns(Ddl *d, Oid object, Oid owner, bool *out_owns);
/* 42501 "must be owner of table x" unless it does. `kind` is "table", ... */
STATUS ddl_must_own(Ddl *d, Oid object, Oid owner, const char *kind, const char *name);
/* For replacing or refreshing a view that the role counts as the owner of: 42501 if that would lend it more rights. */
STATUS ddl_may_run_as_owner(Ddl *d, const CatRelation *rel);
/* Begins the settings of session/access/safe_path.h. Only a role that relies on MAINTAIN gets the safe path. */
struct SafePath;
STATUS ddl_begin_maintenance(Ddl *d, const CatRelation *table, bool refreshes, struct SafePath *out);
/* 42501 if the current role may not make `object`, such as a default or a trigger, call the function or operator. */
STATUS ddl_may_choose(Ddl *d, CatAddress object, CatAddress routine);
/* acl_grantor for the current role, which grants in the owner's name if it counts as the owner. */
STATUS ddl_grantor(Ddl *d, Oid object, Oid owner, const Acl *acl, AclMode want, Oid *out_grantor,
                   AclMode *out_grantable);

#endif
