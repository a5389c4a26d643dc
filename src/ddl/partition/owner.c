/*
 * ddl/partition/owner.c: who owns a table that gets code from its parent.
 *
 * The owner of a table is the author of its defaults, checks, indexes and triggers (session/access/authors.h). A protected
 * role's child would so make that role the author of what a lower role has written into the parent. Such a child goes to the
 * parent's owner instead. A dump names the owner of each table afterwards, and attaches partitions before it makes indexes
 * and triggers, so a restore ends with the owners that were dumped.
 */
#include "catalog/objects/trigger.h"
#include "catalog/rights/role_rights.h"
#include "catalog/upgrade/features.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/role/gains.h"
#include "ddl/role/handover.h"
#include "session/access/code_privileges.h"

/* What a new table gets with its columns. One that is attached has its own. */
static bool has_code_in_columns(const CatRelation *rel)
{
    bool has = false;
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[i];
        has |= !c->dropped && c->default_text != NULL && c->identity == '\0';
    }
    for (uint16_t i = 0; i < rel->n_constraints; i++) {
        has |= rel->constraints[i].type == 'c' && !rel->constraints[i].no_inherit;
    }
    return has;
}

static bool has_code_for_partitions(const CatRelation *rel)
{
    bool has = false;
    for (uint16_t i = 0; i < rel->n_indexes; i++) {
        has |= rel->indexes[i].expressions != NULL || rel->indexes[i].predicate != NULL;
    }
    for (uint16_t i = 0; i < rel->n_triggers; i++) {
        has |= (rel->triggers[i].type & TRIGGER_ROW) != 0;
    }
    return has && rel->partitioning != NULL;
}

static Status give(Ddl *d, Oid relation, void *owner)
{
    return catalog_set_owner(d->cx, d->v, relation, *(const Oid *)owner);
}

STATUS ddl_keep_author(Ddl *d, const CatRelation *parent, Oid table, bool is_new)
{
    const CatRelation *child = NULL;
    RoleStanding of_parent, of_child;
    CatObject role;
    Oid owner = parent->owner;
    if (!feature_is_active(d->v->catalog, FEATURE_CHILD_OWNERS) ||
        !(has_code_for_partitions(parent) || (is_new && has_code_in_columns(parent)))) {
        return ST_OK;
    }
    TRY(ddl_again(d, table, &child));
    TRY(catalog_role_standing(d->cx, d->v, owner, &of_parent));
    TRY(catalog_role_standing(d->cx, d->v, child->owner, &of_child));
    if (of_parent.is_protected || !of_child.is_protected || !code_privileges_bind_definitions(d->s)) {
        return handover_copy(d, parent, table, PARTS_ALL); /* the parent may have kept a lower author */
    }
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, owner, &role));
    session_notice(d->s, "NOTICE", ST_OK, "It inherits code that must not run with the rights of a protected role.",
                   "table \"%s\" will belong to role \"%s\", as \"%s\" does", child->name, role.name, parent->name);
    TRY(ddl_each_sequence(d, table, 0, give, &owner));
    return give(d, table, &owner);
}
