/*
 * bind/parent_row.c: see parent_row.h.
 */
#include "bind/parent_row.h"

#include "bind/bind_int.h"

static Status find_ancestor(Binder *b, Oid table, Oid ancestor, bool *io_found)
{
    const HeapValue key = cat_oid(table);
    CatRowSet links;
    TRY(bind_deeper(b));
    TRY(cat_find(b->cx, b->c.view, pg_inherits_relid_seqno_index, &key, 1, &links));
    for (uint32_t i = 0; i < links.n && !*io_found; i++) {
        const Oid parent = cat_get_oid(&links.rows[i].values[pg_inherits_inhparent]);
        *io_found = parent == ancestor;
        if (!*io_found) {
            TRY(find_ancestor(b, parent, ancestor, io_found));
        }
    }
    return ST_OK;
}

Status parent_row_applies(const Coercer *c, Oid from, Oid to, bool *out_applies)
{
    CatObject child, parent;
    *out_applies = false;
    if (c->view == NULL) {
        return ST_OK;
    }
    TRY(catalog_object(c->b.cx, c->view, CAT_TYPE, from, &child));
    TRY(catalog_object(c->b.cx, c->view, CAT_TYPE, to, &parent));
    return child.relation != 0 ? find_ancestor(c->param_arg, child.relation, parent.relation, out_applies) : ST_OK;
}

/* The search goes on behind the last field found, since most children have the order of their parent. */
static Status pick_fields(Binder *b, const Expr *row, const CatComposite *parent, const Expr **out_fields)
{
    CatComposite child;
    uint32_t at = 0;
    TRY(b->env->catalog->composite(b->env->catalog->arg, b->cx, row->type.domain, &child));
    for (uint32_t i = 0; i < parent->n; i++) {
        uint32_t left = child.n;
        for (; left > 0 && strcmp(child.names[at], parent->names[i]) != 0; left--) {
            at = (at + 1) % child.n;
        }
        if (left == 0) {
            return ST_NOT_FOUND;
        }
        TRY(expr_field(&b->c.b, row, at, &child.types[at], row->location, &out_fields[i]));
    }
    return ST_OK;
}

Status parent_row_convert(const Coercer *c, const Expr *row, const ValueType *to, const Expr **out)
{
    Binder *b = c->param_arg;
    CatComposite parent;
    bool applies = false;
    TRY(parent_row_applies(c, row->type.domain, to->domain, &applies));
    if (!applies) {
        return ST_NOT_FOUND;
    }
    if (!b->inlines) {
        return bind_error(b, row->location, ST_FEATURE_NOT_SUPPORTED,
                          "a definition cannot convert a row of %s to the row type of its parent",
                          type_text(row->type.domain).s);
    }
    TRY(b->env->catalog->composite(b->env->catalog->arg, b->cx, to->domain, &parent));
    const Expr **fields = ARENA_ARRAY(c->b.arena, const Expr *, parent.n + 1U);
    if (fields == NULL) {
        return ctx_nomem(b->cx, parent.n * sizeof *fields);
    }
    TRY(bind_evaluate_once(b, &row));
    TRY(pick_fields(b, row, &parent, fields));
    TRY(bind_composite_of(b, to, fields, parent.names, parent.n, row->location, out));
    return bind_record_guard(b, row, out);
}
