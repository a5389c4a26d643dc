/*
 * plpgsql/array.c: array variables that are changed an element at a time. Copying the array for each would make a loop quadratic.
 *
 * An element of fixed width is changed where it lies. An array that has otherwise been changed several times without being read as a
 * whole is *expanded*: its cell has a list of the elements (types/array/array_list.h), and as its value only the list's head. That
 * serves subscripts and the functions that ask for bounds. Any other reader packs the list into the cell first (pl_input_value),
 * which cannot fail, since the cell always has room for it.
 */
#include "base/minmax.h"
#include "plpgsql/run.h"
#include "types/array/array_edit.h"
#include "types/kernels.h"

enum { EXPANDED_BYTES_MIN = 256, EXPANDED_EDITS_MIN = 16 };

/* ---- the cell ---- */

bool pl_is_head_of(const PlCell *cell, const StrView *value)
{
    return cell->list != NULL && value->len > STRVIEW_INLINE && value->ptr == array_list_head(cell->list).ptr;
}

/* Any assignment ends it, by replacing the value. */
static bool is_expanded(const PlCell *cell)
{
    return !cell->v.is_null && pl_is_head_of(cell, &cell->v.value.str);
}

void pl_cell_pack(PlCell *cell)
{
    if (is_expanded(cell)) {
        const uint32_t len = array_list_pack(cell->list, cell->bytes);
        ASSERT(len <= cell->capacity);
        cell->v.value.str = strview_make(cell->bytes, len);
    }
    cell->n_edits = 0; /* the list stays, since an element that was read from it may still be in use */
}

static Status expand(PlRun *run, PlCell *cell, const ArrayView *array)
{
    ArrayList *list = array_list_new(&run->s->budget, array);
    if (list == NULL) {
        return ctx_nomem(&run->s->cx, cell->v.value.str.len);
    }
    array_list_free(cell->list);
    cell->list = list;
    cell->v.value.str = array_list_head(list);
    return ST_OK;
}

/* The cell's old bytes are freed last, since `value` may lie in them. */
static Status put_in_list(PlRun *run, PlCell *cell, int64_t subscript, const void *value, size_t packed_bytes)
{
    const size_t capacity = packed_bytes > cell->capacity ? packed_bytes + packed_bytes / 2 : 0;
    char *room = capacity > 0 ? mem_alloc(&run->s->budget, capacity) : NULL;
    if ((capacity > 0 && room == NULL) || !array_list_put(cell->list, subscript, value)) {
        mem_free(&run->s->budget, room, room != NULL ? capacity : 0);
        return ctx_nomem(&run->s->cx, packed_bytes);
    }
    if (room != NULL) {
        mem_free(&run->s->budget, cell->bytes, cell->capacity);
        cell->bytes = room;
        cell->capacity = capacity;
    }
    run->longest_value = MAX(cell->capacity, run->longest_value);
    cell->v.value.str = array_list_head(cell->list);
    return ST_OK;
}

static bool edit_in_place(PlCell *cell, const int32_t *subscript, const void *value)
{
    ArrayBuffer array = {cell->bytes, cell->v.value.str.len, cell->capacity};
    const bool is_done = value != NULL && (subscript != NULL ? array_edit_put(&array, *subscript, value)
                                                             : array_edit_append(&array, value));
    cell->v.value.str = strview_make(array.bytes, array.len);
    return is_done;
}

static Status edit_packed(PlRun *run, PlCell *cell, bool may_expand, const int32_t *subscript, const void *value,
                          bool *out_done)
{
    ArrayView array;
    array_view(&cell->v.value.str, &array);
    const bool is_cheap = array.elem_phys != P_STR && array.nulls == NULL;
    if (may_expand && !is_cheap && array.ndim == 1 && cell->v.value.str.len >= EXPANDED_BYTES_MIN &&
        ++cell->n_edits >= EXPANDED_EDITS_MIN) {
        return expand(run, cell, &array);
    }
    *out_done = edit_in_place(cell, subscript, value);
    return ST_OK;
}

Status pl_edit_array(PlRun *run, PlCell *cell, bool may_expand, const int32_t *subscript, const void *value,
                     bool *out_done)
{
    *out_done = false;
    if (!cell->v.is_null && strview_ptr(&cell->v.value.str) == cell->bytes) {
        TRY(edit_packed(run, cell, may_expand, subscript, value, out_done));
    }
    if (!is_expanded(cell)) {
        return ST_OK;
    }
    const int64_t at = subscript != NULL ? *subscript : array_list_end(cell->list);
    const size_t packed_bytes = array_list_bytes_after(cell->list, at, value);
    *out_done = packed_bytes > 0;
    return *out_done ? put_in_list(run, cell, at, value, packed_bytes) : ST_OK;
}

/* ---- expressions that need no packed array ---- */

KERNEL_FN(k_element_of_cell)
{
    const PlCell *cell = (const PlCell *)(uintptr_t)fx->call->aux[0];
    if (!is_expanded(cell)) {
        return k_array_get(fx, args, sel, n, out);
    }
    ASSERT(n == 1 && sel_row(sel, 0) == 0);
    if (vec_is_null(args[1], 0) || !array_list_get(cell->list, *(const int32_t *)args[1]->data, out->data)) {
        vec_set_null(out, 0);
    }
    return ST_OK;
}

static bool calls(const Expr *e, const char *source)
{
    const KernelDef *def = e->kind == EXPR_CALL ? e->u.call->call.def : NULL;
    return def != NULL && def->src != NULL && strcmp(def->src, source) == 0;
}

static bool edits_array(const Expr *e)
{
    const bool puts = e->kind == EXPR_STORE && e->nargs == 3 && e->u.call->call.kernel == k_array_put;
    return (puts || calls(e, "array_append")) && e->args[0]->kind == EXPR_COLUMN &&
           e->args[1]->type.phys == value_type_of(type_element(e->type.oid)).phys;
}

static bool reads_element(const Expr *e)
{
    return e->kind == EXPR_SUBSCRIPT && e->nargs == 2 && e->u.call->call.kernel == k_array_get &&
           e->args[0]->kind == EXPR_COLUMN;
}

static bool reads_bounds(const Expr *e)
{
    return (calls(e, "array_cardinality") || calls(e, "array_length") || calls(e, "array_lower") ||
            calls(e, "array_upper")) &&
           e->args[0]->kind == EXPR_COLUMN;
}

/* Counts the uses of each input, less those that a list can serve. */
static ExprVisit count_whole_uses(void *arg, const Expr *e)
{
    PlSite *site = arg;
    if (e->kind == EXPR_COLUMN) {
        site->inputs.v[e->u.column - 1].whole_uses++;
    } else if (e == site->edit || reads_bounds(e) || e->kind == EXPR_SUBSCRIPT) {
        const bool is_served = e->kind != EXPR_SUBSCRIPT || e->u.call->call.kernel == k_element_of_cell;
        if (is_served) {
            site->inputs.v[e->args[0]->u.column - 1].whole_uses--;
        }
    }
    return EXPR_DESCEND;
}

static Status read_element_of_cell(void *arg, const ExprBuilder *b, const Expr *e, const Expr **out)
{
    const PlSite *site = arg;
    const PlInput *input = reads_element(e) ? &site->inputs.v[e->args[0]->u.column - 1] : NULL;
    *out = e;
    if (input == NULL || input->field != PL_WHOLE) {
        return ST_OK;
    }
    Expr *node = arena_copy(b->arena, e, sizeof *e);
    ExprCall *call = arena_copy(b->arena, e->u.call, sizeof *call);
    if (node == NULL || call == NULL) {
        return ctx_nomem(b->cx, sizeof *call);
    }
    call->call.kernel = k_element_of_cell;
    call->call.aux[0] = (int64_t)(uintptr_t)&input->variable->cell;
    node->u.call = call;
    *out = node;
    return ST_OK;
}

Status pl_prepare_arrays(PlSite *site, const ExprBuilder *b, const Expr **io_expr)
{
    TRY(expr_rewrite(b, *io_expr, read_element_of_cell, site, io_expr));
    site->edit = edits_array(*io_expr) ? *io_expr : NULL;
    for (size_t i = 0; i < site->inputs.n; i++) {
        site->inputs.v[i].whole_uses = 0;
    }
    return expr_walk(*io_expr, count_whole_uses, site, b->cx->err);
}
