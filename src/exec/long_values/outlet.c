/*
 * exec/long_values/outlet.c: see outlet.h.
 */
#include "exec/long_values/outlet.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "exec/long_values/receivers.h"

enum { OUTLET_ARENA_BYTES = 1024 };

typedef struct Outlet {
    Arena arena;
    ColumnUse *uses;   /* by column */
    uint32_t *strings; /* the columns of strings that the receiver does not ignore */
    uint32_t n_strings;
    Vector *columns; /* of `slice` */
    uint16_t *sel;   /* [vector_size]; NULL until a chunk without a selection is cut */
    Chunk slice;
    LongPins pins;
    Vector null; /* stands for a column that the receiver drops */
} Outlet;

/* ---- where long values enter ---- */

/* Relaxed: rows reach another thread only between the runs of a team, which orders this store too. */
void exec_note_long_values(Exec *e)
{
    if (!exec_met_long_values(e)) {
        atomic_store_explicit(&e->plan->met_long_values, true, memory_order_relaxed);
    }
}

Status exec_refer(Exec *e, const CatRelation *rel, Arena *arena, HeapValue *io_value)
{
    exec_note_long_values(e);
    return long_ref_make(e->cx, rel->oid, rel->table, arena, io_value);
}

void exec_look_for_long_values(Exec *e, const Chunk *rows)
{
    for (const Vector *v = rows->columns; v < rows->columns + rows->ncolumns && !exec_met_long_values(e); v++) {
        for (uint32_t i = 0; v->phys == P_STR && i < chunk_rows(rows); i++) {
            const uint32_t row = sel_row(rows->sel, i);
            const StrView *text = vec_at(v, row);
            if (!vec_is_null(v, row) && (text->len > HEAP_INLINE_MAX || is_long_ref(text))) {
                exec_note_long_values(e);
            }
        }
    }
}

bool chunk_owns_many_bytes(const Chunk *c)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < c->ncolumns; i++) {
        bytes += c->columns[i].heap.total_bytes;
    }
    return bytes >= LONG_CHUNK_BYTES;
}

/* ---- outlets ---- */

static Status outlet_open(Op *op)
{
    Exec *e = op->exec;
    const uint32_t n = op->node->n_columns;
    Outlet *o = op->outlet = mem_alloc0(&e->budget, sizeof *o);
    if (o == NULL) {
        return ctx_nomem(e->cx, sizeof *o);
    }
    arena_init(&o->arena, &e->budget, OUTLET_ARENA_BYTES);
    o->uses = ARENA_ARRAY(&o->arena, ColumnUse, n + 1);
    o->strings = ARENA_ARRAY(&o->arena, uint32_t, n + 1);
    o->columns = ARENA_ARRAY(&o->arena, Vector, n + 1);
    if (o->uses == NULL || o->strings == NULL || o->columns == NULL || !vec_init(&o->null, P_STR, 1, &o->arena) ||
        !vec_set_constant(&o->null, NULL)) {
        return ctx_nomem(e->cx, n * sizeof(Vector));
    }
    TRY(receiver_uses(op, o->uses));
    for (uint32_t i = 0; i < n; i++) {
        if (op->node->types[i].phys == P_STR && o->uses[i] != COLUMN_IGNORED) {
            o->strings[o->n_strings++] = i;
        }
    }
    return ST_OK;
}

void outlet_free(Op *op)
{
    Outlet *o = op->outlet;
    if (o != NULL) {
        long_pins_release(&o->pins);
        arena_done(&o->arena);
        mem_free(&op->exec->budget, o, sizeof *o);
        op->outlet = NULL;
    }
}

/*
 * Returns the end of the next slice: after the row that reaches LONG_CHUNK_BYTES, or once as many rows with long values
 * to read are in it as the consumer wants.
 */
static uint32_t slice_end(const Op *op, const Outlet *o)
{
    const Chunk *c = op->out;
    const uint64_t bytes_max = op_threshold(op, LONG_CHUNK_BYTES);
    uint64_t bytes = 0;
    for (uint32_t i = op->n_sliced, n_long = 0; i < chunk_rows(c); i++) {
        const uint32_t row = sel_row(c->sel, i);
        bool reads = false;
        for (uint32_t k = 0; k < o->n_strings; k++) {
            const Vector *v = &c->columns[o->strings[k]];
            if (!vec_is_null(v, row)) {
                const StrView *text = vec_at(v, row);
                const bool is_read =
                    o->uses[o->strings[k]] > COLUMN_CARRIED && is_long_ref(text) && !receiver_drops(op, o->strings[k]);
                bytes += is_read ? long_ref_length(text) : text->len;
                reads |= is_read;
            }
        }
        if (bytes >= bytes_max || (reads && ++n_long >= op->wanted)) {
            return i + 1;
        }
    }
    return chunk_rows(c);
}

static Status select_rows(const Op *op, Outlet *o, uint32_t first, uint32_t end)
{
    const uint32_t room = op->exec->env->vector_size;
    COUNT_PATH(scan_overflow_ends_slice);
    ASSERT(end <= room);
    if (op->out->sel == NULL && o->sel == NULL) {
        o->sel = arena_alloc(&o->arena, room * sizeof *o->sel);
        if (o->sel == NULL) {
            return ctx_nomem(op->exec->cx, room * sizeof *o->sel);
        }
    }
    for (uint32_t i = first; op->out->sel == NULL && i < end; i++) {
        o->sel[i] = (uint16_t)i;
    }
    o->slice.sel = (op->out->sel != NULL ? op->out->sel : o->sel) + first;
    o->slice.sel_count = end - first;
    return ST_OK;
}

static Status read_column(const Op *op, Outlet *o, uint32_t column)
{
    Chunk *c = &o->slice;
    const Vector *from = &op->out->columns[column], *values = from;
    if (!receiver_drops(op, column)) {
        TRY(long_cache_read(&op->exec->long_values, &o->pins, from, c->count, c->sel, chunk_rows(c), &values));
    } else if (vec_has_long_refs(from, c->sel, chunk_rows(c))) {
        values = &o->null;
    }
    if (values == from) {
        return ST_OK;
    }
    if (c->columns != o->columns) {
        c->ncolumns = op->node->n_columns;
        c->columns = memcpy(o->columns, c->columns, c->ncolumns * sizeof *c->columns);
    }
    c->columns[column] = *values;
    return ST_OK;
}

Status outlet_next(Op *op, Chunk **out_slice)
{
    if (op->outlet == NULL) {
        TRY(outlet_open(op));
    }
    Outlet *o = op->outlet;
    ASSERT(o != NULL && op->n_sliced < chunk_rows(op->out));
    const uint32_t n = chunk_rows(op->out), first = op->n_sliced, end = o->n_strings > 0 ? slice_end(op, o) : n;
    long_pins_release(&o->pins);
    o->slice = *op->out;
    if (end - first < n) {
        TRY(select_rows(op, o, first, end));
    }
    for (uint32_t k = 0; k < o->n_strings; k++) {
        if (o->uses[o->strings[k]] == COLUMN_READ) {
            TRY(read_column(op, o, o->strings[k]));
        }
    }
    op->n_sliced = end < n ? end : 0;
    *out_slice = &o->slice;
    return ST_OK;
}

Status outlet_hand_back(Op *op, uint32_t n_taken, const Chunk **io_chunk)
{
    COUNT_PATH(slice_handed_back);
    const uint32_t n_left = chunk_rows(*io_chunk) - n_taken;
    ASSERT(n_taken > 0 && n_taken < chunk_rows(*io_chunk));
    ASSERT(*io_chunk == op->out || (op->outlet != NULL && *io_chunk == &op->outlet->slice));
    exec_note_long_values(op->exec);
    if (op->outlet == NULL) {
        TRY(outlet_open(op));
    }
    Chunk *slice = &op->outlet->slice;
    *slice = **io_chunk;
    *(slice->sel != NULL ? &slice->sel_count : &slice->count) = n_taken;
    *io_chunk = slice;
    op->n_sliced = (op->n_sliced > 0 ? op->n_sliced : chunk_rows(op->out)) - n_left;
    op->stats.rows -= n_left;
    return ST_OK;
}
