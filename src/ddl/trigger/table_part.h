/*
 * ddl/trigger/table_part.h: triggers, policies and rules, the objects that have a name within one table. Private to ddl.
 *
 * Their table's owner owns them, and its lock protects them.
 */
#ifndef RDB_DDL_TABLE_PART_H
#define RDB_DDL_TABLE_PART_H

#include "catalog/objects/trigger.h"
#include "ddl/object_class.h"

/* ---- table_part.c ---- */

typedef struct TablePart {
    const ObjectClass *class;
    const char *word;   /* "trigger" */
    CatIndexNo by_name; /* table, name */
    uint8_t table;      /* column */
} TablePart;

/* out_row->values is NULL if the table has none of this name. */
STATUS table_part_find(Ddl *d, const TablePart *kind, Oid table, Str name, CatRow *out_row);
/* What ObjectClass asks for. */
STATUS table_part_lookup(Ddl *d, const TablePart *kind, const AstNode *name, bool missing_ok, Oid *out_oid);
STATUS table_part_lock(Ddl *d, const TablePart *kind, Oid oid, LockMode mode);
STATUS table_part_must_own(Ddl *d, const TablePart *kind, const HeapValue *row);
STATUS table_part_invalidate(Ddl *d, const TablePart *kind, const HeapValue *row);
/* The name of a relation that is open, with its schema. */
STATUS table_part_range(Ddl *d, const CatRelation *rel, AstRangeVar *out);

/* ---- create_trigger.c ---- */

/* The function of this name without arguments. The current role must be allowed to execute it. */
STATUS trigger_find_function(Ddl *d, const AstNames *names, Oid result_type, Oid *out_oid);
STATUS ddl_create_trigger(Ddl *d, const AstCreateTriggerStmt *q);
/* For a new or attached partition, which is locked: gives it and its own partitions the row triggers of `parent`. */
STATUS ddl_clone_triggers(Ddl *d, Oid parent, Oid partition);

/* ---- trigger_class.c ---- */

extern const ObjectClass TRIGGER_CLASS;
extern const TablePart TRIGGER_PART;
/* For a partition that is detached. */
STATUS ddl_drop_cloned_triggers(Ddl *d, Oid partition);

/* ---- event_trigger.c ---- */

extern const ObjectClass EVENT_TRIGGER_CLASS;
STATUS ddl_create_event_trigger(Ddl *d, const AstCreateEventTriggerStmt *q);
STATUS ddl_alter_event_trigger(Ddl *d, const AstAlterEventTriggerStmt *q);

/* ---- rule.c ---- */

extern const ObjectClass RULE_CLASS;
STATUS ddl_create_rule(Ddl *d, const AstRuleStmt *q);
STATUS ddl_enable_rule(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd); /* or disables it */

/* ---- policy.c ---- */

extern const ObjectClass POLICY_CLASS;
STATUS ddl_create_policy(Ddl *d, const AstCreatePolicyStmt *q);
STATUS ddl_alter_policy(Ddl *d, const AstAlterPolicyStmt *q);
/* ENABLE, DISABLE, FORCE and NO FORCE ROW LEVEL SECURITY. */
STATUS ddl_set_row_security(Ddl *d, const CatRelation *rel, AstAlterKind kind);
/* For DROP ROLE: counts the policies in d->v that name the role, and lists them in `text` unless that is NULL. */
STATUS policies_of_role(Ddl *d, Oid role, StrBuf *text, uint32_t *io_n);
/* For DROP OWNED: puts `heir` in the role's place in all policies. If that is 0, drops those that named the role alone. */
STATUS policies_forget_role(Ddl *d, Oid role, Oid heir);

#endif
