/*
 * ddl/role/handover.c: see handover.h.
 */
#include "ddl/role/handover.h"

#include "catalog/objects/publication.h"
#include "catalog/objects/search.h"
#include "catalog/rights/authorship.h"
#include "catalog/rights/role_rights.h"
#include "catalog/upgrade/features.h"
#include "ddl/role/gains.h"
#include "ddl/role/role_int.h"
#include "ddl/role/stand_in.h"
#include "ddl/routine/routine_ddl.h"
#include "session/access/code_privileges.h"
#include "types/extensions/extension.h"

/* ---- labels ---- */

/* Indexes hold their calls as they were bound, with the authors. */
static Status invalidate(Ddl *d, CatAddress object)
{
    const ObjectClass *c = object_class_of_id(object.class_id);
    CatRow row = {0};
    if (object.class_id == CLASS_RELATION) {
        return catalog_touch_relation(d->cx, d->v, object.oid);
    }
    if (c == NULL || c->invalidate == NULL) {
        return ST_OK;
    }
    TRY(object_row(d, c, object.oid, &row));
    return row.values != NULL ? c->invalidate(d, row.values) : ST_OK;
}

static Status label(Ddl *d, CatAddress object, const char *provider, Oid role)
{
    CatObject named;
    TRY(ddl_keep_role(d, role));
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, role, &named));
    TRY(catalog_set_label(d->cx, d->v, object, provider, str_from(named.name)));
    return invalidate(d, object);
}

Status handover_relabel(Ddl *d, const CatRow *row, const char *role)
{
    const HeapValue *r = row->values;
    const CatSet set = {pg_seclabel_label, cat_text(role)};
    TRY(cat_set(d->cx, d->v, CAT_pg_seclabel, row, &set, 1));
    return invalidate(d, (CatAddress){cat_get_oid(&r[pg_seclabel_classoid]), cat_get_oid(&r[pg_seclabel_objoid]), 0});
}

static Status tell(Ddl *d, Oid author)
{
    CatObject role;
    TRY(catalog_object(d->cx, d->v, CAT_ROLE, author, &role));
    session_notice(d->s, "NOTICE", ST_OK,
                   "It does not get the rights of its new owner. pg_seclabels lists such objects.",
                   "code of role \"%s\" keeps its author", role.name);
    return ST_OK;
}

static Status is_protected(Ddl *d, Oid role, bool *out_is)
{
    RoleStanding standing;
    TRY(catalog_role_standing(d->cx, d->v, role, &standing));
    *out_is = standing.is_protected;
    return ST_OK;
}

/* ---- changes of owner ---- */

static bool takes_labels(CatAddress object)
{
    const Oid c = object.class_id;
    return catalog_may_have_label(object) && (c == CLASS_RELATION || c == CLASS_TYPE || c == CLASS_FUNCTION ||
                                              c == CLASS_OPERATOR || c == CLASS_NAMESPACE);
}

static Status hand_over(Ddl *d, const CatAddress *objects, size_t n, const Gainer *who, Oid to)
{
    bool from_protected = false, to_protected = false, any_gains = false;
    bool *gains = ARENA_ARRAY(d->cx->arena, bool, n + 1);
    if (gains == NULL) {
        return ctx_nomem(d->cx, n);
    }
    TRY(is_protected(d, who->author, &from_protected));
    TRY(is_protected(d, to, &to_protected));
    if (!feature_is_active(d->v->catalog, FEATURE_AUTHORS) || (from_protected && to_protected)) {
        return ST_OK;
    }
    const bool keeps = code_privileges_bind_definitions(d->s);
    for (size_t i = 0; i < n; i++) {
        gains[i] = false;
        TRY(catalog_drop_labels(d->cx, d->v, objects[i]));
        if (keeps && to_protected && takes_labels(objects[i])) {
            TRY(code_gains(d, objects[i], who, &gains[i]));
        }
        any_gains |= gains[i];
    }
    for (size_t i = 0; any_gains && i < n; i++) {
        const char *provider = gains[i] ? LABEL_AUTHOR : LABEL_FORMER_OWNER;
        TRY(takes_labels(objects[i]) ? label(d, objects[i], provider, who->author) : ST_OK);
    }
    return any_gains ? tell(d, who->author) : ST_OK;
}

Status handover_object(Ddl *d, CatAddress object, Oid from, Oid to)
{
    return hand_over(d, &object, 1, &(Gainer){.author = from, .parts = PARTS_ALL, .is_named = true}, to);
}

Status handover_all(Ddl *d, const CatAddress *objects, size_t n, Oid from, Oid to)
{
    return hand_over(d, objects, n, &(Gainer){.author = from, .parts = PARTS_ALL}, to);
}

Status handover_copy(Ddl *d, const CatRelation *from, Oid table, uint32_t like_options)
{
    const CatRelation *copy = NULL;
    Gainer who = {.parts = like_options};
    bool from_protected = false, to_protected = false, gains = false;
    Oid earlier = 0;
    TRY(ddl_again(d, table, &copy));
    TRY(catalog_relation_author(d->cx, d->v, from, &who.author));
    TRY(is_protected(d, who.author, &from_protected));
    TRY(is_protected(d, copy->owner, &to_protected));
    if (!feature_is_active(d->v->catalog, FEATURE_AUTHORS) || from_protected || !to_protected) {
        return ST_OK;
    }
    /* A label covers the copies of its code under any setting. */
    if (!code_privileges_bind_definitions(d->s) && who.author == from->owner) {
        return ST_OK;
    }
    TRY(code_gains(d, (CatAddress){CLASS_RELATION, from->oid, 0}, &who, &gains));
    TRY(catalog_relation_author(d->cx, d->v, copy, &earlier));
    if (!gains || earlier == who.author) {
        return ST_OK;
    }
    /* Of two authors neither may get the rights of the other. */
    const Oid author = earlier == copy->owner ? who.author : ROLE_FORMER_OWNER;
    TRY(label(d, (CatAddress){CLASS_RELATION, table, 0}, LABEL_AUTHOR, author));
    return tell(d, who.author);
}

Status handover_adopt(Ddl *d, CatAddress object, Oid owner)
{
    bool may = false;
    Oid author = 0;
    TRY(catalog_author(d->cx, d->v, cat_table_number(object.class_id), object.oid, owner, &author));
    TRY(author != owner ? session_has_role(d->s, owner, &may) : ST_OK);
    if (!may) {
        return ST_OK;
    }
    TRY(catalog_set_label(d->cx, d->v, object, LABEL_AUTHOR, (Str){0}));
    return label(d, object, LABEL_FORMER_OWNER, author);
}

Status handover_adopt_view(Ddl *d, const CatRelation *view)
{
    const CatAddress object = {CLASS_RELATION, view->oid, 0};
    bool has_code = view->n_rules > 0 || view->n_triggers > 0;
    Gainer who = {.parts = PARTS_ALL};
    TRY(catalog_relation_author(d->cx, d->v, view, &who.author));
    for (uint16_t i = 0; i < view->n_columns; i++) {
        has_code |= view->columns[i].default_text != NULL;
    }
    if (has_code || who.author == view->owner) {
        return ST_OK;
    }
    TRY(code_gains(d, (CatAddress){CLASS_TYPE, view->row_type, 0}, &who, &has_code)); /* by a cast */
    return has_code ? ST_OK : handover_adopt(d, object, view->owner);
}

Status handover_claim(Ddl *d, Oid relation, bool *out_may)
{
    const CatRelation *rel = NULL;
    Oid author = 0;
    TRY(catalog_uses_as_former_owner(d->cx, d->v, CAT_pg_class, relation, d->s->role, out_may));
    if (!*out_may) {
        return ST_OK;
    }
    TRY(ddl_again(d, relation, &rel));
    TRY(catalog_relation_author(d->cx, d->v, rel, &author));
    const bool may_get_code = author != d->s->role && rel->kind != 'S';
    return may_get_code ? label(d, (CatAddress){CLASS_RELATION, relation, 0}, LABEL_AUTHOR, d->s->role) : ST_OK;
}

/* ---- SECURITY LABEL ---- */

static Status check_provider(Ddl *d, Str provider)
{
    return str_eq(provider, STR_LIT(LABEL_AUTHOR)) || str_eq(provider, STR_LIT(LABEL_FORMER_OWNER))
               ? ST_OK
               : ddl_unsupported(d, -1, "SECURITY LABEL without FOR " LABEL_AUTHOR " or FOR " LABEL_FORMER_OWNER);
}

/* Taking a label away gives the code its owner's rights, and a label on a SECURITY DEFINER routine gives it the author's. */
static Status may_label(Ddl *d, const AstSecLabelStmt *q, CatAddress object)
{
    bool may_gain = false;
    TRY(object.class_id == CLASS_FUNCTION ? is_protected(d, d->s->role, &may_gain) : ST_OK);
    return may_gain || q->label.p == NULL || d->v->former_owner != 0
               ? ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "must be superuser to change this security label")
               : ST_OK;
}

/* A lower owner's label counts as soon as that owner becomes protected, so it must name no role that is out of its reach. */
static Status may_name(Ddl *d, Oid role, bool *out_may)
{
    bool is_barred = false;
    TRY(is_protected(d, role, &is_barred));
    TRY(session_has_role(d->s, role, out_may));
    TRY(*out_may ? ST_OK : role_may_manage(d, role, out_may));
    *out_may &= !is_barred;
    return ST_OK;
}

/* Only a superuser makes any role an author, or has a stand-in created. For others pg_former_owner stands in. */
static Status labelled_role(Ddl *d, Str name, Oid *out_role)
{
    CatObject role;
    bool may = d->s->superuser;
    TRY(catalog_object_named(d->cx, d->v, CAT_ROLE, 0, name, &role));
    TRY(role.oid == 0 && may ? stand_in_for_name(d, name.p, &role) : ST_OK);
    TRY(role.oid != 0 && !may ? may_name(d, role.oid, &may) : ST_OK);
    *out_role = may ? role.oid : ROLE_FORMER_OWNER;
    return ST_OK;
}

/* See extension_label. Plans have folded calls, and indexes have copies of the labels. */
static Status label_for_kernels(Ddl *d, const AstSecLabelStmt *q, CatAddress function)
{
    TRY(session_must_be_superuser(d->s, "must be superuser to change this security label"));
    session_types_changed(d->s);
    TRY(catalog_search_changed(d->cx, d->v));
    TRY(catalog_touch_all_relations(d->cx, d->v));
    return catalog_set_label(d->cx, d->v, function, q->provider.p, q->label);
}

Status ddl_security_label(Ddl *d, const AstSecLabelStmt *q)
{
    CatAddress object = {0};
    if (q->kind == AST_OBJECT_FUNCTION && q->provider.len > 0) {
        TRY(ddl_open_object(d, q->kind, q->object, &object));
        if (extension_of(object.oid)->labelled_function == object.oid) {
            return label_for_kernels(d, q, object);
        }
    }
    TRY(check_provider(d, q->provider));
    TRY(feature_require(d->v->catalog, FEATURE_AUTHORS, "SECURITY LABEL", d->cx->err));
    TRY(ddl_open_object(d, q->kind, q->object, &object));
    if (!takes_labels(object) || object.sub != 0) {
        return ddl_unsupported(d, -1, "a security label on this object");
    }
    if (q->label.p != NULL && (q->label.len == 0 || q->label.len > CAT_NAME_MAX)) {
        return ddl_fail(d, -1, ST_INVALID_NAME, "a security label must be the name of a role");
    }
    TRY(d->s->superuser ? ST_OK : may_label(d, q, object));
    if (q->label.p != NULL) {
        Oid role = 0;
        TRY(labelled_role(d, q->label, &role));
        return label(d, object, q->provider.p, role);
    }
    TRY(catalog_set_label(d->cx, d->v, object, q->provider.p, q->label));
    return invalidate(d, object);
}
