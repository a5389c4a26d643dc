/*
 * ddl/trigger/policy.c: CREATE, ALTER and DROP POLICY, and the switches of row-level security.
 */
#include "catalog/rights/policy.h"

#include "bind/stored/row_condition.h"
#include "catalog/objects/user_trigger.h"
#include "ddl/trigger/table_part.h"

static const TablePart POLICY_PART = {&POLICY_CLASS, "policy", pg_policy_polrelid_polname_index, pg_policy_polrelid};

/* ---- the class ---- */

static Status lookup(Ddl *d, AstObjectKind kind, const AstNode *name, bool missing_ok, Oid *out_oid)
{
    (void)kind;
    return table_part_lookup(d, &POLICY_PART, name, missing_ok, out_oid);
}

static Status lock(Ddl *d, Oid oid, LockMode mode)
{
    return table_part_lock(d, &POLICY_PART, oid, mode);
}

static Status must_own(Ddl *d, const HeapValue *row)
{
    return table_part_must_own(d, &POLICY_PART, row);
}

static Status invalidate(Ddl *d, const HeapValue *row)
{
    return table_part_invalidate(d, &POLICY_PART, row);
}

static Status name_is_free(Ddl *d, const CatRelation *rel, Str name)
{
    CatRow other;
    TRY(table_part_find(d, &POLICY_PART, rel->oid, name, &other));
    return other.values == NULL ? ST_OK
                                : ddl_fail(d, -1, ST_DUPLICATE_OBJECT, "policy \"%s\" for table \"%s\" already exists",
                                           name.p, rel->name);
}

static Status check_name(Ddl *d, const HeapValue *row, Str name, Oid schema)
{
    const CatRelation *rel = NULL;
    (void)schema;
    TRY(ddl_again(d, cat_get_oid(&row[pg_policy_polrelid]), &rel));
    return name_is_free(d, rel, name);
}

const ObjectClass POLICY_CLASS = {.class_id = CLASS_POLICY,
                                  .table = CAT_pg_policy,
                                  .by_oid = pg_policy_oid_index,
                                  .kinds = {AST_OBJECT_POLICY},
                                  .n_kinds = 1,
                                  .name = pg_policy_polname,
                                  .lookup = lookup,
                                  .lock = lock,
                                  .must_own = must_own,
                                  .check_name = check_name,
                                  .invalidate = invalidate};

/* ---- CREATE and ALTER ---- */

static Status read_roles(Ddl *d, const AstList *specs, CatPolicy *io)
{
    Oid *roles = ARENA_ARRAY(d->cx->arena, Oid, specs->count + 1U);
    if (roles == NULL) {
        return ctx_nomem(d->cx, specs->count * sizeof *roles);
    }
    io->roles = roles;
    io->n_roles = specs->count;
    for (uint32_t i = 0; i < specs->count; i++) {
        const AstRoleSpec *spec = AST_CAST(specs->items[i], RoleSpec, ROLE_SPEC);
        if (spec->kind != AST_ROLE_PUBLIC) {
            TRY(ddl_role(d, spec, &roles[i]));
            continue;
        }
        if (specs->count > 1) {
            session_notice(d->s, "WARNING", ST_INVALID_PARAMETER_VALUE, NULL,
                           "ignoring specified roles other than PUBLIC");
        }
        roles[0] = 0;
        io->n_roles = 1;
        break;
    }
    return ST_OK;
}

/* USING and WITH CHECK; a condition that is absent has no text. */
typedef struct Conditions {
    BindView using, with_check;
} Conditions;

static Status bind_conditions(Ddl *d, const CatRelation *rel, AstNode *using, AstNode *with_check, Conditions *out)
{
    AstRangeVar table;
    BindEnv env = d->bind;
    env.text = NULL; /* errors have no position, as in PostgreSQL */
    *out = (Conditions){0};
    TRY(table_part_range(d, rel, &table));
    TRY(using != NULL ? bind_policy_definition(d->cx, &env, &table, using, &out->using) : ST_OK);
    return with_check != NULL ? bind_policy_definition(d->cx, &env, &table, with_check, &out->with_check) : ST_OK;
}

static Status add_dependencies(Ddl *d, Oid policy, Oid table, const Conditions *c)
{
    const CatAddress self = {CLASS_POLICY, policy, 0};
    TRY(catalog_depend(d->cx, d->v, self, (CatAddress){CLASS_RELATION, table, 0}, 'a'));
    TRY(ddl_depends_on_query(d, self, table, &c->using));
    return ddl_depends_on_query(d, self, table, &c->with_check);
}

static char command_named(Str name)
{
    switch (name.p[0]) {
    case 's': return POLICY_SELECT;
    case 'i': return POLICY_INSERT;
    case 'u': return POLICY_UPDATE;
    case 'd': return POLICY_DELETE;
    default: return POLICY_ALL;
    }
}

/* `no_check`: the message for a WITH CHECK that the command cannot have. */
static Status check_clauses(Ddl *d, char command, const AstNode *using, const AstNode *with_check, const char *no_check)
{
    if (with_check != NULL && (command == POLICY_SELECT || command == POLICY_DELETE)) {
        return ddl_fail(d, -1, ST_SYNTAX_ERROR, "%s", no_check);
    }
    return using != NULL && command == POLICY_INSERT
               ? ddl_fail(d, -1, ST_SYNTAX_ERROR, "only WITH CHECK expression allowed for INSERT")
               : ST_OK;
}

Status ddl_create_policy(Ddl *d, const AstCreatePolicyStmt *q)
{
    CatPolicy policy = {.name = q->name.p, .command = command_named(q->command), .permissive = q->permissive};
    const CatRelation *rel = NULL;
    Conditions c;
    Oid oid = 0;
    TRY(check_clauses(d, policy.command, q->using, q->with_check, "WITH CHECK cannot be applied to SELECT or DELETE"));
    TRY(read_roles(d, &q->roles, &policy));
    TRY(ddl_open_table(d, q->relation, LOCK_ACCESS_EXCLUSIVE, &rel));
    TRY(bind_conditions(d, rel, q->using, q->with_check, &c));
    TRY(name_is_free(d, rel, q->name));
    policy.using = c.using.text.p;
    policy.with_check = c.with_check.text.p;
    TRY(catalog_add_policy(d->cx, d->v, rel->oid, &policy, &oid));
    return add_dependencies(d, oid, rel->oid, &c);
}

/* A condition that stays is defined again too, for its dependencies. */
static Status keep_condition(Ddl *d, const HeapValue *stored, BindView *io)
{
    const char *text = NULL;
    TRY(io->text.p == NULL ? cat_copy_text(d->cx, d->cx->arena, stored, &text) : ST_OK);
    return text != NULL ? bind_row_condition_again(d->cx, &d->bind, text, io) : ST_OK;
}

static Status alter_conditions(Ddl *d, const AstAlterPolicyStmt *q, const CatRelation *rel, const HeapValue *row,
                               CatSet *out_sets)
{
    const CatAddress self = {CLASS_POLICY, cat_get_oid(&row[pg_policy_oid]), 0};
    Conditions c;
    TRY(check_clauses(d, (char)row[pg_policy_polcmd].u8, q->using, q->with_check,
                      "only USING expression allowed for SELECT, DELETE"));
    TRY(bind_conditions(d, rel, q->using, q->with_check, &c));
    TRY(keep_condition(d, &row[pg_policy_polqual], &c.using));
    TRY(keep_condition(d, &row[pg_policy_polwithcheck], &c.with_check));
    out_sets[0] = (CatSet){pg_policy_polqual, cat_optional_text(c.using.text.p)};
    out_sets[1] = (CatSet){pg_policy_polwithcheck, cat_optional_text(c.with_check.text.p)};
    TRY(object_forget_dependencies(d, self));
    return add_dependencies(d, self.oid, rel->oid, &c);
}

Status ddl_alter_policy(Ddl *d, const AstAlterPolicyStmt *q)
{
    const CatRelation *rel = NULL;
    CatPolicy policy = {0};
    CatSet sets[3];
    unsigned n = 0;
    CatRow row;
    TRY(read_roles(d, &q->roles, &policy));
    TRY(ddl_open_table(d, q->relation, LOCK_ACCESS_EXCLUSIVE, &rel));
    TRY(table_part_find(d, &POLICY_PART, rel->oid, q->name, &row));
    if (row.values == NULL) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "policy \"%s\" for table \"%s\" does not exist", q->name.p,
                        rel->name);
    }
    if (q->using != NULL || q->with_check != NULL) {
        TRY(alter_conditions(d, q, rel, row.values, sets));
        n = 2;
    }
    if (policy.n_roles > 0) {
        sets[n].column = pg_policy_polroles;
        TRY(catalog_policy_roles_value(d->cx, policy.roles, policy.n_roles, &sets[n++].value));
    }
    return n > 0 ? object_set(d, &POLICY_CLASS, &row, sets, n) : ST_OK;
}

Status ddl_set_row_security(Ddl *d, const CatRelation *rel, AstAlterKind kind)
{
    const bool forces = kind == AST_ALTER_FORCE_ROW_SECURITY || kind == AST_ALTER_NO_FORCE_ROW_SECURITY;
    const bool on = kind == AST_ALTER_FORCE_ROW_SECURITY || kind == AST_ALTER_ENABLE_ROW_SECURITY;
    return catalog_set_relation(d->cx, d->v, rel->oid, forces ? pg_class_relforcerowsecurity : pg_class_relrowsecurity,
                                cat_bool(on));
}

/* ---- roles that are dropped ---- */

/* *out_others: the roles of the policy but `role`. */
static Status other_roles(Ddl *d, const HeapValue *row, Oid role, Oid **out_others, uint32_t *out_n, bool *out_named)
{
    uint32_t n = 0;
    TRY(catalog_policy_roles(d->cx, d->cx->arena, &row[pg_policy_polroles], out_others, &n));
    *out_n = 0;
    for (uint32_t i = 0; i < n; i++) {
        if ((*out_others)[i] != role) {
            (*out_others)[(*out_n)++] = (*out_others)[i];
        }
    }
    *out_named = *out_n < n;
    return ST_OK;
}

/* The role's labelled code would escape a policy that does not pass to its heir, so that is an error. */
static Status tell_policy_stays(Ddl *d, const HeapValue *row, const char *table, Oid role, Oid heir)
{
    const Str name = cat_get_str(&row[pg_policy_polname]);
    CatObject named;
    if (heir != 0) {
        return must_own(d, row);
    }
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, role, &named));
    session_notice(d->s, "WARNING", ST_PRIVILEGE_NOT_REVOKED, NULL,
                   "role \"%s\" could not be removed from policy \"%.*s\" for table \"%s\"", named.name, (int)name.len,
                   name.p, table);
    return ST_OK;
}

/* Reads the policy. out_row->values is NULL if it is gone, or if the current role does not own its table. */
static Status find_own_policy(Ddl *d, Oid policy, Oid role, Oid heir, CatRow *out_row)
{
    const CatRelation *rel = NULL;
    bool owns = false;
    TRY(object_row(d, &POLICY_CLASS, policy, out_row));
    if (out_row->values == NULL) {
        return ST_OK;
    }
    TRY(ddl_again(d, cat_get_oid(&out_row->values[pg_policy_polrelid]), &rel));
    TRY(ddl_owns(d, rel->oid, rel->owner, &owns));
    if (!owns) {
        TRY(tell_policy_stays(d, out_row->values, rel->name, role, heir));
        *out_row = (CatRow){0};
    }
    return ST_OK;
}

/* Only an owner may make the table's users wait for its lock. The row and the owner are read again under that lock. */
Status policy_forget_role(Ddl *d, Oid policy, Oid role, Oid heir)
{
    CatSet set = {.column = pg_policy_polroles};
    Oid *others = NULL;
    uint32_t n = 0;
    bool named = false;
    CatRow row;
    TRY(find_own_policy(d, policy, role, heir, &row));
    if (row.values == NULL) {
        return ST_OK;
    }
    TRY(lock(d, policy, LOCK_ACCESS_EXCLUSIVE));
    TRY(find_own_policy(d, policy, role, heir, &row));
    TRY(row.values != NULL ? other_roles(d, row.values, role, &others, &n, &named) : ST_OK);
    if (named && heir != 0) {
        others[n++] = heir;
    }
    if (!named || n == 0) {
        return named ? object_remove(d, &POLICY_CLASS, policy) : ST_OK;
    }
    TRY(catalog_policy_roles_value(d->cx, others, n, &set.value));
    return object_set(d, &POLICY_CLASS, &row, &set, 1);
}
