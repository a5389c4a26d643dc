/*
 * catalog/define/ddl_view.c: changes of views.
 *
 * A view is a relation without storage, a materialized one a table; the query of both is the action of their rule _RETURN. The rule is a
 * part of the view and depends on all that the query names, as in PostgreSQL, so that pg_depend leads from a table to its views.
 */
#include "catalog/catalog_int.h"
#include "catalog/objects/projection.h"
#include "catalog/shard/oid_tape.h"

enum { OID_CLASS_CLASS = 1259, OID_REWRITE_CLASS = 2618 };

static STATUS find_rule(Ctx *cx, CatView *v, Oid view, CatRow *out)
{
    HeapValue key[2] = {cat_oid(view), cat_text(VIEW_RULE)};
    Status st = cat_find_one(cx, v, pg_rewrite_rel_rulename_index, key, 2, out);
    return st == ST_OK && out->values == NULL ? err_set(cx->err, ST_CORRUPTED, "view %u has no rule", view) : st;
}

static STATUS add_rule(Ctx *cx, CatView *v, Oid view, Str text)
{
    Oid oid;
    Status st = catalog_draw_oid(cx, v, &oid);
    if (st == ST_OK) {
        const HeapValue row[] = {cat_oid(oid),  cat_text(VIEW_RULE), cat_oid(view),  cat_char('1'),
                                 cat_char('O'), cat_bool(true),      cat_text("<>"), cat_str(text)};
        st = cat_insert(cx, v, CAT_pg_rewrite, row);
    }
    return st == ST_OK ? depend_add(cx, v, OID_REWRITE_CLASS, oid, 0, OID_CLASS_CLASS, view, 0, 'i') : st;
}

STATUS catalog_create_view(Ctx *cx, CatView *v, Oid schema, Str name, const CatViewNew *view, Oid *out_oid)
{
    Oid oid = 0;
    ShapeColumn *shape = ARENA_ARRAY(cx->arena, ShapeColumn, view->n_columns + 1u);
    ASSERT(view->kind == 'v' || view->kind == 'm');
    Status st = shape != NULL
                    ? relation_create(cx, v, schema, name, view->kind, view->columns, view->n_columns, shape, &oid)
                    : ctx_nomem(cx, view->n_columns * sizeof *shape);
    if (st == ST_OK && view->kind == 'm') {
        st = relation_create_storage(cx, v, schema, oid, shape, view->n_columns);
    }
    if (st == ST_OK) {
        st = add_rule(cx, v, oid, view->text);
    }
    if (st == ST_OK) {
        *out_oid = oid;
    }
    return st;
}

/* Forgets what the rule depends on, but for the view whose part it is. */
static STATUS forget_dependencies(Ctx *cx, CatView *v, Oid rule, Oid view)
{
    HeapValue key[2] = {cat_oid(OID_REWRITE_CLASS), cat_oid(rule)};
    Status st = delete_where(cx, v, pg_depend_depender_index, key, 2);
    return st == ST_OK ? depend_add(cx, v, OID_REWRITE_CLASS, rule, 0, OID_CLASS_CLASS, view, 0, 'i') : st;
}

STATUS catalog_replace_view(Ctx *cx, CatView *v, Oid oid, const CatViewNew *view)
{
    CatRow row;
    CatRelation *rel;
    Status st = catalog_relation(cx, v, oid, &rel);
    if (st != ST_OK) {
        return st;
    }
    unsigned had = rel->n_columns;
    catalog_release(rel);
    ASSERT(view->n_columns >= had);
    st = cat_changed_relation(cx, v, oid);
    for (unsigned i = had; st == ST_OK && i < view->n_columns; i++) {
        st = relation_add_column(cx, v, oid, (int16_t)(i + 1), &view->columns[i]);
    }
    if (st == ST_OK && view->n_columns > had) {
        st = class_update(cx, v, oid, pg_class_relnatts, cat_int2((int16_t)view->n_columns));
    } else if (st == ST_OK) {
        st = cat_renew(cx, v, CAT_pg_class, pg_class_oid_index, (HeapValue[]){cat_oid(oid)}, 1, pg_class_relnatts);
    }
    if (st == ST_OK) {
        st = find_rule(cx, v, oid, &row);
    }
    if (st == ST_OK) {
        const CatSet text = {pg_rewrite_ev_action, cat_str(view->text)};
        st = cat_set(cx, v, CAT_pg_rewrite, &row, &text, 1);
    }
    return st == ST_OK ? forget_dependencies(cx, v, cat_get_oid(&row.values[pg_rewrite_oid]), oid) : st;
}

STATUS catalog_view_rule(Ctx *cx, CatView *v, Oid view, Oid *out_rule)
{
    CatRow row;
    Status st = find_rule(cx, v, view, &row);
    *out_rule = st == ST_OK ? cat_get_oid(&row.values[pg_rewrite_oid]) : 0;
    return st;
}

STATUS catalog_drop_view(Ctx *cx, CatView *v, Oid oid)
{
    CatRow row;
    CatRelation *rel;
    Status st = catalog_relation(cx, v, oid, &rel);
    if (st != ST_OK) {
        return st;
    }
    if (oid >= OID_FIRST_NORMAL) { /* relation_drop refuses the others */
        st = find_rule(cx, v, oid, &row);
        if (st == ST_OK) {
            st = depend_drop(cx, v, OID_REWRITE_CLASS, cat_get_oid(&row.values[pg_rewrite_oid]));
        }
        if (st == ST_OK) {
            st = cat_delete(cx, v, CAT_pg_rewrite, &row);
        }
    }
    st = st == ST_OK && rel->kind == 'm' ? catalog_drop_projection(cx, v, oid) : st;
    st = st == ST_OK ? relation_drop(cx, v, rel) : st;
    catalog_release(rel);
    return st;
}
