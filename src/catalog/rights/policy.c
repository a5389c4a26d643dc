/*
 * catalog/rights/policy.c: the rows of pg_policy (see policy.h).
 */
#include "catalog/rights/policy.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/role_set.h"
#include "catalog/shard/oid_tape.h"
#include "catalog/objects/user_trigger.h"
#include "types/array/array.h"

Status catalog_controls_policies(Ctx *cx, CatView *v, const CatRelation *rel, Oid role, bool *out_controls)
{
    TRY(catalog_is_member(cx, v, role, rel->owner, CAT_PRIVILEGED, out_controls));
    return *out_controls ? ST_OK : catalog_uses_as_former_owner(cx, v, CAT_pg_class, rel->oid, role, out_controls);
}

Status catalog_row_security(Ctx *cx, CatView *v, const CatRelation *rel, Oid role, bool *out_applies)
{
    CatObject who;
    bool owns = false;
    *out_applies = false;
    if (!rel->row_security) {
        return ST_OK;
    }
    TRY(catalog_object(cx, v, CAT_ROLE, role, &who));
    if (who.oid != 0 && (who.superuser || who.bypass_rls)) {
        return ST_OK;
    }
    if (!rel->force_row_security || catalog_code_context(cx, v).serves_key) {
        TRY(catalog_controls_policies(cx, v, rel, role, &owns));
    }
    *out_applies = !owns;
    return ST_OK;
}

Status catalog_row_security_for(Ctx *cx, CatView *v, const CatRelation *rel, Oid role, Oid caller, bool *out_applies)
{
    bool controls = false;
    TRY(catalog_row_security(cx, v, rel, role, out_applies));
    if (*out_applies && caller != 0) {
        TRY(catalog_controls_policies(cx, v, rel, role, &controls));
    }
    return controls ? catalog_row_security(cx, v, rel, caller, out_applies) : ST_OK;
}

Status catalog_policy_applies(Ctx *cx, CatView *v, const CatPolicy *policy, Oid role, bool *out_applies)
{
    CatObject who;
    RoleSet roles;
    *out_applies = policy->n_roles > 0 && policy->roles[0] == 0;
    if (*out_applies) {
        return ST_OK;
    }
    TRY(catalog_object(cx, v, CAT_ROLE, role, &who));
    TRY(role_set_open(cx, v, role, CAT_PRIVILEGED, &roles));
    for (uint32_t i = 0; i < policy->n_roles && !*out_applies; i++) {
        *out_applies = who.superuser || policy->roles[i] == 0 || role_set_has(&roles, policy->roles[i]);
    }
    role_set_close(&roles);
    return ST_OK;
}

Status catalog_policy_roles(Ctx *cx, Arena *arena, const HeapValue *value, Oid **out_roles, uint32_t *out_n)
{
    ArrayView a;
    StrView s;
    memcpy(&s, &value->view, sizeof s);
    array_view(&s, &a);
    Oid *roles = ARENA_ARRAY(arena, Oid, a.n + 1u);
    if (roles == NULL) {
        return ctx_nomem(cx, a.n * sizeof *roles);
    }
    for (uint32_t i = 0; i < a.n; i++) {
        array_element(&a, i, &roles[i]);
    }
    *out_roles = roles;
    *out_n = a.n;
    return ST_OK;
}

Status catalog_policy_roles_value(Ctx *cx, const Oid *roles, uint32_t n, HeapValue *out_value)
{
    return cat_vector(cx, OID_OID, 1, roles, sizeof *roles, n, out_value);
}

Status catalog_add_policy(Ctx *cx, CatView *v, Oid table, const CatPolicy *policy, Oid *out_oid)
{
    HeapValue row[CAT_COLUMNS_MAX];
    TRY(catalog_draw_oid(cx, v, out_oid));
    cat_blank(v, CAT_pg_policy, row);
    row[pg_policy_oid] = cat_oid(*out_oid);
    row[pg_policy_polname] = cat_text(policy->name);
    row[pg_policy_polrelid] = cat_oid(table);
    row[pg_policy_polcmd] = cat_char(policy->command);
    row[pg_policy_polpermissive] = cat_bool(policy->permissive);
    row[pg_policy_polqual] = cat_optional_text(policy->using);
    row[pg_policy_polwithcheck] = cat_optional_text(policy->with_check);
    TRY(catalog_policy_roles_value(cx, policy->roles, policy->n_roles, &row[pg_policy_polroles]));
    TRY(cat_changed_relation(cx, v, table));
    return cat_insert(cx, v, CAT_pg_policy, row);
}

static STATUS load_policy(Ctx *cx, Arena *arena, const HeapValue *row, CatPolicy *out)
{
    Oid *roles = NULL;
    out->command = (char)row[pg_policy_polcmd].u8;
    out->permissive = row[pg_policy_polpermissive].u8 != 0;
    TRY(catalog_policy_roles(cx, arena, &row[pg_policy_polroles], &roles, &out->n_roles));
    out->roles = roles;
    TRY(cat_copy_text(cx, arena, &row[pg_policy_polname], &out->name));
    TRY(cat_copy_text(cx, arena, &row[pg_policy_polqual], &out->using));
    return cat_copy_text(cx, arena, &row[pg_policy_polwithcheck], &out->with_check);
}

Status policies_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel)
{
    CatRowSet set;
    const HeapValue key = cat_oid(rel->oid);
    TRY(cat_find(cx, v, pg_policy_polrelid_polname_index, &key, 1, &set));
    if (set.n > UINT16_MAX) {
        return err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "table \"%s\" has too many policies", rel->name);
    }
    CatPolicy *policies = ARENA_ARRAY(arena, CatPolicy, set.n + 1u);
    if (policies == NULL) {
        return ctx_nomem(cx, set.n * sizeof *policies);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        TRY(load_policy(cx, arena, set.rows[i].values, &policies[i]));
    }
    rel->policies = policies;
    rel->n_policies = (uint16_t)set.n;
    return ST_OK;
}
