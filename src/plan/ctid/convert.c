/*
 * plan/ctid/convert.c: calls that convert between the forms of a ctid (see convert.h).
 */
#include "plan/ctid/convert.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdio.h>

#include "access/ctid.h"
#include "catalog/shard/placement.h"
#include "storage/object/page_owner.h"
#include "types/array/array.h"
#include "base/try.h"

enum { TEXT_BYTES_MAX = 32 };

/* Each call has a function of its own, which carries what its kernel needs. */
typedef struct Converter {
    FnRow fn;
    ExprCall call;
    CtidOrigin origin;
    CtidConversion how;
    const OperRow *order;
    int bound;                   /* of `order`, as for ctid_order */
    _Atomic uint32_t last_table; /* Rows come table by table, so a search for a page's table begins here. */
} Converter;

static Converter *converter_of(const FnCall *call)
{
    return (Converter *)(uintptr_t)call->fn;
}

/* (0,0) is below all ctids of both forms. */
static bool has_form(uint64_t ctid, bool is_marked)
{
    return ctid == 0 || ctid_is_marked(ctid) == is_marked;
}

bool ctid_const_fits(const CtidOrigin *origin, const Expr *e)
{
    if (!expr_is_const(e) || e->type.oid != OID_TID) {
        return false;
    }
    const uint64_t ctid = expr_is_null_const(e) ? 0 : (uint64_t)e->u.value->i64;
    return has_form(ctid, origin->is_marked) && ctid_complete_marks(ctid) == ctid;
}

/* Converts a ctid of `rel` from marked to plain or back. Returns false if it can name no row of the table. */
static bool other_form(const CatRelation *rel, uint64_t ctid, uint64_t *out)
{
    StoreObject *table = txn_table_object(rel->table);
    PageId page = marked_ctid_page(ctid);
    if (ctid_is_marked(ctid)) {
        const uint32_t ordinal = object_page_ordinal(table, page);
        if (ordinal == ORDINAL_NONE || !ctid_has_marked_offset(ctid)) {
            return false;
        }
        *out = ctid_make(ordinal, ctid_offset(ctid) - CTID_MARK);
        return true;
    }
    if (ctid_offset(ctid) == 0 || ctid_offset(ctid) > CTID_NO_ROW ||
        !object_page_at(table, ctid_ordinal(ctid), &page)) {
        return false;
    }
    *out = marked_ctid_make(page, ctid_offset(ctid));
    return true;
}

Status ctid_refuse_mixed(Ctx *cx)
{
    return placement_refuse(cx, "Name the partition or child table in place of its parent.",
                            "this comparison cannot mix a ctid that is read through a parent with one that is not");
}

/* ---- values ---- */

static Status convert_one(FnCtx *fx, const Converter *c, uint64_t *io_ctid)
{
    const uint64_t given = ctid_complete_marks(*io_ctid);
    uint32_t n_found = c->origin.has_foreign_table; /* Any ctid may name a row of a foreign table. */
    if (c->how != CTID_CHECK && !c->origin.is_remote) {
        *io_ctid = given;
    }
    if (has_form(given, c->origin.is_marked)) {
        return ST_OK;
    }
    TRY(c->how == CTID_CHECK || c->origin.is_remote ? ctid_refuse_mixed(fx->cx) : ST_OK);
    for (uint32_t i = 0; i < c->origin.n_tables && n_found < 2; i++) {
        n_found += other_form(c->origin.tables[i], given, io_ctid);
    }
    return n_found < 2
               ? ST_OK
               : placement_refuse(fx->cx, "Read the ctid through the parent, or name the table that it is from.",
                                  "ctid (%u,%u) can name a row of several partitions or child tables",
                                  ctid_ordinal(given), ctid_offset(given));
}

static Str print(uint64_t ctid, char out[TEXT_BYTES_MAX])
{
    const int n = snprintf(out, TEXT_BYTES_MAX, "(%" PRIu64 ",%u)", ctid >> CTID_OFFSET_BITS, ctid_offset(ctid));
    return (Str){out, (size_t)n};
}

static Status copy_bytes(FnCtx *fx, Str bytes, Arena *heap, StrView *out)
{
    const char *copy = bytes.len > 0 ? arena_copy(heap, bytes.p, bytes.len) : "";
    if (copy == NULL) {
        return ctx_nomem(fx->cx, bytes.len);
    }
    *out = strview_make(copy, (uint32_t)bytes.len);
    return ST_OK;
}

/* Converts a ctid in text form. A text that is not how a tid prints equals no ctid's text, and stays unchanged. */
static Status convert_text(FnCtx *fx, const Converter *c, Arena *heap, StrView *io)
{
    const Str text = strview_str(io);
    uint64_t numbers[2] = {0, 0};
    unsigned at = 0;
    for (size_t i = 1; i + 1 < text.len && text.len < TEXT_BYTES_MAX; i++) {
        at |= text.p[i] == ',';
        numbers[at] = text.p[i] == ',' ? 0 : numbers[at] * 10 + (uint8_t)(text.p[i] - '0');
    }
    char printed[TEXT_BYTES_MAX];
    uint64_t ctid = ctid_make(numbers[0], (uint16_t)numbers[1]);
    Str result = text;
    if (str_eq(text, print(ctid, printed))) {
        TRY(convert_one(fx, c, &ctid));
        result = print(ctid, printed);
    }
    return copy_bytes(fx, result, heap, io);
}

static Status add_element(FnCtx *fx, const void *value, ArrayBuilder *to)
{
    return array_builder_add(to, value, false) ? ST_OK : ctx_nomem(fx->cx, sizeof(ExprValue));
}

static Status convert_element(FnCtx *fx, const Converter *c, ExprValue element, ArrayBuilder *to)
{
    if (c->fn.rettype == OID_TEXT_ARRAY) {
        TRY(convert_text(fx, c, fx->arena, &element.str));
        return add_element(fx, &element, to);
    }
    uint64_t ctid = c->how == CTID_TO_EACH ? ctid_complete_marks((uint64_t)element.i64) : (uint64_t)element.i64;
    TRY(c->how == CTID_TO_EACH ? ctx_poll(fx->cx) : convert_one(fx, c, &ctid));
    for (uint32_t i = 0; c->how == CTID_TO_EACH && !ctid_is_marked(ctid) && i < c->origin.n_tables; i++) {
        uint64_t marked = 0;
        TRY(other_form(c->origin.tables[i], ctid, &marked) ? add_element(fx, &marked, to) : ST_OK);
    }
    return add_element(fx, &ctid, to);
}

static Status convert_array(FnCtx *fx, const Converter *c, const StrView *given, Arena *heap, StrView *out)
{
    ArrayView a;
    ArrayBuilder converted;
    const ArenaMark mark = arena_mark(fx->arena);
    array_view(given, &a);
    array_builder_init(&converted, fx->arena, c->fn.rettype == OID_TEXT_ARRAY ? OID_TEXT : OID_TID);
    for (uint32_t i = 0; i < a.n; i++) {
        ExprValue element;
        if (array_is_null(&a, i)) {
            TRY(add_element(fx, NULL, &converted));
        } else {
            array_element(&a, i, &element);
            TRY(convert_element(fx, c, element, &converted));
        }
    }
    TRY(c->how != CTID_CHECK ? array_builder_finish(&converted, fx->cx, heap, out) : ST_OK);
    arena_rewind(fx->arena, mark);
    return c->how != CTID_CHECK ? ST_OK : copy_bytes(fx, strview_str(given), heap, out); /* with its dimensions */
}

static Status k_convert(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    const Converter *c = converter_of(fx->call);
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        fx->error_row = row;
        if (c->fn.rettype == OID_TID) {
            memcpy(vec_at(out, row), vec_at(args[0], row), sizeof(uint64_t));
            TRY(convert_one(fx, c, vec_at(out, row)));
        } else if (c->fn.rettype == OID_TEXT) {
            memcpy(vec_at(out, row), vec_at(args[0], row), sizeof(StrView));
            TRY(convert_text(fx, c, &out->heap, vec_at(out, row)));
        } else {
            TRY(convert_array(fx, c, vec_at(args[0], row), &out->heap, vec_at(out, row)));
        }
    }
    return ST_OK;
}

/* ---- order ---- */

static void convert_own(Converter *c, uint64_t *io_ctid)
{
    const uint32_t first = atomic_load(&c->last_table), n = c->origin.n_tables;
    uint32_t i = 0;
    while (i < n && !other_form(c->origin.tables[(first + i) % n], *io_ctid, io_ctid)) {
        i++;
    }
    if (i > 0) {
        atomic_store(&c->last_table, (first + i) % n);
    }
}

static Status k_order(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    Converter *c = converter_of(fx->call);
    const bool wants_less = c->order->name[0] == '<', wants_equal = c->order->name[1] == '=';
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        uint64_t x = ctid_complete_marks(load_u64(vec_at(args[0], row)));
        uint64_t y = ctid_complete_marks(load_u64(vec_at(args[1], row)));
        if (x != 0 && !has_form(y, ctid_is_marked(x))) {
            fx->error_row = row;
            TRY(c->origin.is_remote ? ctid_refuse_mixed(fx->cx) : ST_OK);
            const int own = has_form(x, c->origin.is_marked) ? 0 : 1;
            /* If only the bound has the statement's form, the row is a foreign table's, and has no other ctid. */
            if (!c->origin.has_foreign_table || own != c->bound) {
                convert_own(c, own == 0 ? &x : &y);
            }
        }
        ((uint8_t *)out->data)[row] = x == y ? wants_equal : (x < y) == wants_less;
    }
    return ST_OK;
}

/* ---- the calls ---- */

static const KernelDef convert_def = {.src = "ctid_form", .kernel = k_convert, .flags = FN_READS_CATALOG};
static const KernelDef order_def = {.src = "ctid_order", .kernel = k_order, .flags = FN_READS_CATALOG};

/* Replaces *io by a call of the converter `like` on `args`. The call has the type of *io. */
static Status make_call(const ExprBuilder *b, const Converter *like, const Expr *const *args, uint8_t nargs,
                        const Expr **io)
{
    const KernelDef *def = like->order != NULL ? &order_def : &convert_def;
    Converter *c = arena_copy(b->arena, like, sizeof *like);
    const Expr **own_args = arena_copy(b->arena, args, nargs * sizeof *args);
    Oid *types = arena_copy(b->arena, (Oid[]){args[0]->type.oid, OID_TID}, 2 * sizeof *types);
    Expr *e = ARENA_NEW(b->arena, Expr);
    if (c == NULL || own_args == NULL || types == NULL || e == NULL) {
        return ctx_nomem(b->cx, sizeof *c);
    }
    c->fn = (FnRow){.name = c->order != NULL ? fn_by_oid(c->order->fn)->name : def->src,
                    .src = def->src,
                    .kind = 'f',
                    .volatility = 's',
                    .parallel = 's',
                    .language = 'i',
                    .flags = FN_STRICT | (c->order != NULL && !c->origin.is_remote ? FN_LEAKPROOF : 0),
                    .nargs = nargs,
                    .args = types,
                    .rettype = (*io)->type.oid};
    c->call.call = (FnCall){.fn = &c->fn,
                            .def = def,
                            .kernel = def->kernel,
                            .strict = true,
                            .nargs = nargs,
                            .args = {args[0]->type, args[nargs - 1]->type},
                            .result = (*io)->type};
    *e = (Expr){
        .kind = EXPR_CALL, .location = -1, .type = (*io)->type, .nargs = nargs, .args = own_args, .u.call = &c->call};
    *io = expr_seal(e);
    return ST_OK;
}

Status ctid_convert(const ExprBuilder *b, const CtidOrigin *origin, CtidConversion how, const Expr **io)
{
    ASSERT(how != CTID_TO_EACH || (origin->is_marked && (*io)->type.oid != OID_TID));
    return make_call(b, &(Converter){.origin = *origin, .how = how}, io, 1, io);
}

Status ctid_order(const ExprBuilder *b, const CtidOrigin *origin, int bound, const Expr **io)
{
    ASSERT((*io)->kind == EXPR_CALL && (origin->is_marked || origin->is_remote || origin->n_tables <= 1));
    const Converter like = {.origin = *origin, .order = oper_by_oid((*io)->u.call->oper), .bound = bound};
    return make_call(b, &like, (*io)->args, 2, io);
}

Status ctid_order_as_written(const ExprBuilder *b, const Expr *e, const Expr **out)
{
    if (e->kind == EXPR_CALL && e->u.call->call.def == &order_def) {
        return expr_operator(b, converter_of(&e->u.call->call)->order, e->args[0], e->args[1], OID_BOOL, 0, -1, out);
    }
    *out = e;
    return ST_OK;
}
