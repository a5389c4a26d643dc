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

/*
 * Sets *out_applies to whether row-level security restricts the role on this table. It never restricts a superuser or a
 * role with BYPASSRLS, and restricts the owner only under FORCE ROW LEVEL SECURITY.
 */
STATUS catalog_row_security(Ctx *cx, CatView *v, const CatRelation *rel, Oid role, bool *out_applies);
/* Sets *out_controls to whether the role counts as the table's owner, who can turn FORCE ROW LEVEL SECURITY off. */
STATUS catalog_controls_policies(Ctx *cx, CatView *v, const CatRelation *rel, Oid role, bool *out_controls);
/*
 * Decides as catalog_row_security does, for code that runs as `role` in place of `caller` (CodeContext), which is 0 if
 * there is none. If the caller is exempt from policies, that exemption holds on the tables of `role`.
 */
STATUS catalog_row_security_for(Ctx *cx, CatView *v, const CatRelation *rel, Oid role, Oid caller, bool *out_applies);
/* Sets *out_applies to whether the policy names PUBLIC, or a role whose privileges `role` has. */
STATUS catalog_policy_applies(Ctx *cx, CatView *v, const CatPolicy *policy, Oid role, bool *out_applies);

/* Converts a value of pg_policy.polroles to an array in `arena`. */
STATUS catalog_policy_roles(Ctx *cx, Arena *arena, const HeapValue *value, Oid **out_roles, uint32_t *out_n);
/* Builds a value of pg_policy.polroles from an array of roles. */
STATUS catalog_policy_roles_value(Ctx *cx, const Oid *roles, uint32_t n, HeapValue *out_value);
/* Adds a row to pg_policy. The caller has checked that the name is free, and records the dependencies. */
STATUS catalog_add_policy(Ctx *cx, CatView *v, Oid table, const CatPolicy *policy, Oid *out_oid);

/* Loads the relation's policies into `rel`, in `arena`. */
STATUS policies_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel);

#endif
