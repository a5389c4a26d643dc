/*
 * catalog/rights/policy.h: the policies of row-level security, and to whom they apply.
 */
#ifndef RDB_CATALOG_POLICY_H
#define RDB_CATALOG_POLICY_H

#include "catalog/catalog.h"

/* Values of pg_policy.polcmd. */
enum { POLICY_ALL = '*', POLICY_SELECT = 'r', POLICY_INSERT = 'a', POLICY_UPDATE = 'w', POLICY_DELETE = 'd' };

typedef struct CatPolicy {
    const char *name;
    char command;
    bool permissive;
    uint32_t n_roles;
    const Oid *roles;               /* 0 = PUBLIC */
    const char *using, *with_check; /* stored texts (bind/stored/row_condition.h); NULL = none */
} CatPolicy;

/* Do the table's policies restrict the role? Not a superuser or a role with BYPASSRLS, and the owner only after FORCE. */
STATUS catalog_row_security(Ctx *cx, CatView *v, const CatRelation *rel, Oid role, bool *out_applies);
/* Does the role count as the table's owner, who can turn FORCE off? */
STATUS catalog_controls_policies(Ctx *cx, CatView *v, const CatRelation *rel, Oid role, bool *out_controls);
/*
 * catalog_row_security for code that runs as `role` in place of `caller` (CodeContext); 0 = of nobody. The caller's exemption
 * holds on the role's own tables.
 */
STATUS catalog_row_security_for(Ctx *cx, CatView *v, const CatRelation *rel, Oid role, Oid caller, bool *out_applies);
/* Does the policy name PUBLIC, or a role whose privileges `role` has? */
STATUS catalog_policy_applies(Ctx *cx, CatView *v, const CatPolicy *policy, Oid role, bool *out_applies);

/* pg_policy.polroles as an array in `arena`, and back. */
STATUS catalog_policy_roles(Ctx *cx, Arena *arena, const HeapValue *value, Oid **out_roles, uint32_t *out_n);
STATUS catalog_policy_roles_value(Ctx *cx, const Oid *roles, uint32_t n, HeapValue *out_value);
/* Adds a row to pg_policy; its dependencies are the caller's. The name is free. */
STATUS catalog_add_policy(Ctx *cx, CatView *v, Oid table, const CatPolicy *policy, Oid *out_oid);

/* For loading a relation: its policies, in `arena`. */
STATUS policies_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel);

#endif
