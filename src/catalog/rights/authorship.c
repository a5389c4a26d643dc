/*
 * catalog/rights/authorship.c: see authorship.h.
 */
#include "catalog/rights/authorship.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/search.h"
#include "catalog/rights/role_rights.h"
#include "types/extensions/extension.h"

static Status find_label(Ctx *cx, CatView *v, CatAddress object, const char *provider, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(object.oid), cat_oid(object.class_id), cat_int4(0), cat_text(provider)};
    return cat_find_one(cx, v, pg_seclabel_object_index, key, ARRAY_LEN(key), out_row);
}

/* *out_role is 0 if there is no such label. */
static Status labelled_role(Ctx *cx, CatView *v, CatAddress object, const char *provider, Oid *out_role)
{
    CatRow row = {0};
    CatObject role = {0};
    *out_role = 0;
    TRY(catalog_may_have_label(object) ? find_label(cx, v, object, provider, &row) : ST_OK);
    if (row.values == NULL) {
        return ST_OK;
    }
    TRY(catalog_object_named(cx, v, CAT_ROLE, 0, cat_get_str(&row.values[pg_seclabel_label]), &role));
    *out_role = role.oid != 0 ? role.oid : ROLE_FORMER_OWNER;
    return ST_OK;
}

Status catalog_author(Ctx *cx, CatView *v, CatTableNo table, Oid object, Oid owner, Oid *out_author)
{
    RoleStanding of_owner = {0};
    Oid author = 0;
    TRY(labelled_role(cx, v, (CatAddress){cat_table_defs[table].oid, object, 0}, LABEL_AUTHOR, &author));
    TRY(author != 0 ? catalog_role_standing(cx, v, owner, &of_owner) : ST_OK);
    *out_author = of_owner.is_protected ? author : owner;
    return ST_OK;
}

Status catalog_current_author(Ctx *cx, CatView *v, Oid *io_author)
{
    CatObject role = {.oid = *io_author};
    TRY(*io_author >= OID_FIRST_NORMAL ? catalog_object(cx, v, CAT_ROLE, *io_author, &role) : ST_OK);
    *io_author = role.oid == *io_author ? *io_author : ROLE_FORMER_OWNER;
    return ST_OK;
}

static Status names_role(Ctx *cx, CatView *v, CatAddress object, Oid role, bool *out_names)
{
    Oid named = 0;
    TRY(labelled_role(cx, v, object, LABEL_FORMER_OWNER, &named));
    TRY(named != role ? labelled_role(cx, v, object, LABEL_AUTHOR, &named) : ST_OK);
    *out_names = named == role && role != ROLE_FORMER_OWNER;
    return ST_OK;
}

Status catalog_was_owner(Ctx *cx, CatView *v, CatTableNo table, Oid object, Oid role, bool *out_was)
{
    const CatAddress address = {cat_table_defs[table].oid, object, 0};
    CatDependency *on = NULL;
    uint32_t n = 0;
    ASSERT(role != 0);
    TRY(names_role(cx, v, address, role, out_was));
    TRY(!*out_was && table == CAT_pg_class ? catalog_dependencies(cx, v, address, &on, &n) : ST_OK);
    for (uint32_t i = 0; i < n && !*out_was; i++) {
        const bool is_of_column = on[i].type != 'n' && on[i].object.sub != 0;
        TRY(is_of_column ? names_role(cx, v, on[i].object, role, out_was) : ST_OK);
    }
    return ST_OK;
}

Status catalog_uses_as_former_owner(Ctx *cx, CatView *v, CatTableNo table, Oid object, Oid role, bool *out_uses)
{
    *out_uses = false;
    return role != 0 && role == v->former_owner ? catalog_was_owner(cx, v, table, object, role, out_uses) : ST_OK;
}

Status catalog_set_label(Ctx *cx, CatView *v, CatAddress object, const char *provider, Str role)
{
    CatRow old;
    TRY(find_label(cx, v, object, provider, &old));
    if (role.p == NULL) {
        return old.values != NULL ? cat_delete(cx, v, CAT_pg_seclabel, &old) : ST_OK;
    }
    const HeapValue row[] = {cat_oid(object.oid), cat_oid(object.class_id), cat_int4(0), cat_text(provider),
                             cat_str(role)};
    return old.values != NULL ? cat_update(cx, v, CAT_pg_seclabel, &old, row) : cat_insert(cx, v, CAT_pg_seclabel, row);
}

Status catalog_drop_labels(Ctx *cx, CatView *v, CatAddress object)
{
    const HeapValue key[] = {cat_oid(object.oid), cat_oid(object.class_id)};
    CatRowSet labels;
    TRY(cat_find(cx, v, pg_seclabel_object_index, key, ARRAY_LEN(key), &labels));
    if (labels.n > 0 && oid_is_of_extension(object.oid)) { /* Kernels have them cached (extension_label). */
        TRY(catalog_search_changed(cx, v));
    }
    for (uint32_t i = 0; i < labels.n; i++) {
        TRY(cat_delete(cx, v, CAT_pg_seclabel, &labels.rows[i]));
    }
    return ST_OK;
}

void catalog_set_lowering(Catalog *c, const Lowering *lowering)
{
    c->lowering = lowering;
}

Oid catalog_lowered_for(const Ctx *cx, const CatView *v)
{
    return cx->session != NULL ? v->catalog->lowering->author(cx->session) : 0;
}

bool catalog_suspects_temporaries(const Ctx *cx, const CatView *v)
{
    return cx->session != NULL && v->catalog->lowering->suspects_temporaries(cx->session);
}

CodeContext catalog_code_context(const Ctx *cx, const CatView *v)
{
    return cx->session != NULL ? v->catalog->lowering->context(cx->session) : (CodeContext){.is_under_rule = true};
}

Status catalog_check_bare_name(const Ctx *cx, const CatView *v, const BareName *bare)
{
    return cx->session != NULL ? v->catalog->lowering->check_name(cx->session, v, bare) : ST_OK;
}

Status authorship_explain(Error *err, Status st)
{
    const char *own = err->hint != NULL ? err->hint : "";
    if (err->status == st && !err->later_ignored && strstr(own, "code_privileges") == NULL) {
        err->hint = NULL; /* its text stays where it is */
        err_hint(err, "%s%sCode has only its author's privileges under code_privileges = author, or if it has a label.",
                 own, own[0] != '\0' ? " " : "");
    }
    return st;
}
