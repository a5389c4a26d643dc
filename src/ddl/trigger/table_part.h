/*
 * ddl/trigger/table_part.h: triggers, policies and rules, the objects that have a name within one table. Private to
 * ddl.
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

/*
 * Finds the catalog row of the table's trigger, policy or rule with this name. out_row->values is NULL if there is
 * none.
 */
STATUS table_part_find(Ddl *d, const TablePart *kind, Oid table, Str name, CatRow *out_row);

/* Resolves a name of the form [schema.]table.name to the object's OID. It implements ObjectClass.lookup. */
STATUS table_part_lookup(Ddl *d, const TablePart *kind, const AstNode *name, bool missing_ok, Oid *out_oid);

/* Locks the object's table in `mode`, unless the object is gone. It implements ObjectClass.lock. */
STATUS table_part_lock(Ddl *d, const TablePart *kind, Oid oid, LockMode mode);

/* Fails with 42501 unless the current role owns the object's table. It implements ObjectClass.must_own. */
STATUS table_part_must_own(Ddl *d, const TablePart *kind, const HeapValue *row);

/* Invalidates the cached definition of the object's table. It implements ObjectClass.invalidate. */
STATUS table_part_invalidate(Ddl *d, const TablePart *kind, const HeapValue *row);

/* Builds the schema-qualified name of an open relation as a range variable. */
STATUS table_part_range(Ddl *d, const CatRelation *rel, AstRangeVar *out);

/* ---- create_trigger.c ---- */

/*
 * Finds a trigger function by name. It must take no arguments and return `result_type`, and the current role must be
 * allowed to execute it.
 */
STATUS trigger_find_function(Ddl *d, const AstNames *names, Oid result_type, Oid *out_oid);

/* Executes CREATE TRIGGER, with OR REPLACE or CONSTRAINT. */
STATUS ddl_create_trigger(Ddl *d, const AstCreateTriggerStmt *q);

/* Copies the row triggers of `parent` to a new or attached partition, which is locked, and to its own partitions. */
STATUS ddl_clone_triggers(Ddl *d, Oid parent, Oid partition);

/* ---- trigger_class.c ---- */

extern const ObjectClass TRIGGER_CLASS;
extern const TablePart TRIGGER_PART;

/* Drops the triggers that a partition has from its parent, when it is detached. */
STATUS ddl_drop_cloned_triggers(Ddl *d, Oid partition);

/* ---- event_trigger.c ---- */

extern const ObjectClass EVENT_TRIGGER_CLASS;

/* Executes CREATE EVENT TRIGGER. It needs a superuser. */
STATUS ddl_create_event_trigger(Ddl *d, const AstCreateEventTriggerStmt *q);

/* Executes ALTER EVENT TRIGGER ... ENABLE or DISABLE. */
STATUS ddl_alter_event_trigger(Ddl *d, const AstAlterEventTriggerStmt *q);

/* ---- rule.c ---- */

extern const ObjectClass RULE_CLASS;

/* Executes CREATE [OR REPLACE] RULE. */
STATUS ddl_create_rule(Ddl *d, const AstRuleStmt *q);

/* Executes ALTER TABLE ... ENABLE [ALWAYS | REPLICA] RULE or DISABLE RULE. */
STATUS ddl_enable_rule(Ddl *d, const CatRelation *rel, const AstAlterTableCmd *cmd);

/* ---- policy.c ---- */

extern const ObjectClass POLICY_CLASS;

/* Executes CREATE POLICY. */
STATUS ddl_create_policy(Ddl *d, const AstCreatePolicyStmt *q);

/* Executes an ALTER POLICY that changes the roles or the conditions. */
STATUS ddl_alter_policy(Ddl *d, const AstAlterPolicyStmt *q);

/* Executes ALTER TABLE ... ENABLE, DISABLE, FORCE or NO FORCE ROW LEVEL SECURITY. */
STATUS ddl_set_row_security(Ddl *d, const CatRelation *rel, AstAlterKind kind);

/*
 * Replaces the role by `heir` in a policy, which may be gone, for DROP OWNED. If `heir` is 0 it removes the role, and
 * drops the policy if that named no other.
 */
STATUS policy_forget_role(Ddl *d, Oid policy, Oid role, Oid heir);

#endif
