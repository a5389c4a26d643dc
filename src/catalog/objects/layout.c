/*
 * catalog/objects/layout.c: see layout.h.
 */
#include "catalog/objects/layout.h"

#include "base/try.h"
#include "catalog/objects/record_domain.h"
#include "os/thread.h"

typedef struct Reader {
    Ctx *cx;
    CatView *view;
    Arena *arena;
    RecordReshape undone;
} Reader;

/* The arrays of a CatComposite have room for its dropped attributes. */
static void insert_removed(CatComposite *fields, uint32_t at)
{
    ASSERT(at <= fields->n);
    for (uint32_t i = fields->n++; i > at; i--) {
        fields->attnums[i] = fields->attnums[i - 1];
        fields->types[i] = fields->types[i - 1];
    }
    fields->attnums[at] = 0;
    fields->types[at] = value_type_of(OID_UNKNOWN);
}

static Status find_type(const Reader *r, Oid type, CatObject *out)
{
    TRY(catalog_below_domains(r->cx, r->view, type, &type));
    return catalog_object(r->cx, r->view, CAT_TYPE, type, out);
}

static Status read_layout(const Reader *r, const ValueType *t, const RecordLayout **out)
{
    CatObject type = {0};
    CatComposite fields;
    *out = NULL;
    if (!type_is_composite_or_array(t)) {
        return ST_OK;
    }
    TRY(os_stack_ok(OS_STACK_RESERVE) ? ctx_poll(r->cx) : err_set(r->cx->err, ST_STATEMENT_TOO_COMPLEX, NULL));
    TRY(find_type(r, t->domain, &type));
    TRY(type.oid != 0 && type.element != 0 ? find_type(r, type.element, &type) : ST_OK);
    if (type.oid == 0 || type.relation == 0) {
        return ST_OK;
    }
    TRY(catalog_composite(r->cx, r->view, r->arena, type.oid, &fields));
    if (type.oid == r->undone.type && r->undone.removed != RESHAPE_NO_FIELD) {
        insert_removed(&fields, r->undone.removed);
    }
    RecordLayout *layout = ARENA_NEW(r->arena, RecordLayout);
    const RecordLayout **inner = ARENA_ARRAY(r->arena, const RecordLayout *, fields.n + 1U);
    if (layout == NULL || inner == NULL) {
        return ctx_nomem(r->cx, sizeof *layout);
    }
    for (uint32_t i = 0; i < fields.n; i++) {
        TRY(read_layout(r, &fields.types[i], &inner[i]));
    }
    *layout = (RecordLayout){fields.n, fields.attnums, fields.types, inner};
    *out = layout;
    return ST_OK;
}

Status catalog_layout(Ctx *cx, CatView *v, Arena *arena, const ValueType *t, const RecordLayout **out_layout)
{
    return read_layout(&(Reader){.cx = cx, .view = v, .arena = arena}, t, out_layout);
}

Status catalog_layout_before(Ctx *cx, CatView *v, const RecordReshape *change, const ValueType *t,
                             const RecordLayout **out_layout)
{
    return read_layout(&(Reader){cx, v, cx->arena, *change}, t, out_layout);
}
