/*
 * exec/window/window_value.c: the functions that only windows have: ranks, and values of other rows (see window.h).
 */
#include "exec/window/window.h"

void window_repeat(Vector *v, uint32_t from, uint32_t to)
{
    size_t bytes = phys_bytes((PhysType)v->phys);
    if (vec_is_null(v, from)) {
        vec_set_null(v, to);
    } else {
        memcpy((char *)v->data + to * bytes, (const char *)v->data + from * bytes, bytes); /* strings are shared */
    }
}

/* ---- ranks ---- */

static void put_numbers(const WindowState *s, PhysicalWindowFn fn, uint32_t n, int64_t *out)
{
    const WindowPlace *p = s->frames.places;
    for (uint32_t i = 0; i < n; i++) {
        uint64_t before = fn == WINDOW_ROW_NUMBER ? s->at + i - p[i].partition.from
                          : fn == WINDOW_RANK     ? p[i].peers.from - p[i].partition.from
                                                  : p[i].group;
        out[i] = (int64_t)before + 1;
    }
}

static void put_parts(const WindowState *s, PhysicalWindowFn fn, uint32_t n, double *out)
{
    const WindowPlace *p = s->frames.places;
    for (uint32_t i = 0; i < n; i++) {
        double rows = (double)(p[i].partition.to - p[i].partition.from);
        double before = (double)(p[i].peers.from - p[i].partition.from);
        double upto = (double)(p[i].peers.to - p[i].partition.from);
        out[i] = fn == WINDOW_CUME_DIST ? upto / rows : rows > 1 ? before / (rows - 1) : 0;
    }
}

/* The first tiles are one row larger when the rows do not divide evenly. The first row with a number of tiles decides for its partition. */
static STATUS put_tiles(Op *op, WindowCall *c, const Vector *tiles, uint32_t first, uint32_t n, Vector *out)
{
    const WindowState *s = op->state;
    for (uint32_t i = 0; i < n; i++) {
        uint64_t row = s->at + i;
        const WindowSpan *partition = &s->frames.places[i].partition;
        c->tiles = row == partition->from ? 0 : c->tiles;
        if (c->tiles == 0) {
            int32_t given = vec_is_null(tiles, first + i) ? 0 : *(const int32_t *)vec_at(tiles, first + i);
            if (vec_is_null(tiles, first + i)) {
                vec_set_null(out, first + i);
                continue;
            }
            if (given <= 0) {
                return err_set(op->exec->cx->err, ST_INVALID_ARGUMENT_FOR_NTILE_FUNCTION,
                               "argument of ntile must be greater than zero");
            }
            c->tiles = (uint64_t)given;
            c->first = row;
        }
        uint64_t rows = partition->to - partition->from;
        uint64_t small = rows / c->tiles;
        uint64_t large = rows % c->tiles; /* so many tiles have a row more */
        uint64_t at = row - c->first;
        uint64_t tile = at < large * (small + 1) ? at / (small + 1) : large + (at - large * (small + 1)) / small;
        ((int32_t *)out->data)[first + i] = (int32_t)tile + 1;
    }
    return ST_OK;
}

/* ---- values of other rows ---- */

/* What was taken last: neighbours often ask for the same row, and its strings need not be copied twice. */
typedef struct Taken {
    uint64_t row;
    uint32_t at; /* of the result; UINT32_MAX: nothing yet */
} Taken;

static STATUS take_value(Op *op, WindowCall *c, uint64_t row, uint32_t to, Taken *last, Vector *out)
{
    WindowState *s = op->state;
    uint32_t at;
    if (last->at != UINT32_MAX && last->row == row) {
        window_repeat(out, last->at, to);
        return ST_OK;
    }
    Status st = window_find(&s->buffer, &c->reader, row, &at);
    uint16_t one = (uint16_t)at;
    if (st == ST_OK && !vec_copy(out, to, &c->reader.page->columns[c->arg], &one, 1)) {
        st = ctx_nomem(op->exec->cx, sizeof(StrView));
    }
    *last = (Taken){row, to};
    return st;
}

/* lag and lead: the row so far away, in the partition. false: there is none. */
static bool find_neighbour(const WindowCall *c, const WindowSpan *partition, uint64_t row, int64_t offset,
                           uint64_t *out)
{
    Int128 at = c->call->fn == WINDOW_LAG ? (Int128)row - offset : (Int128)row + offset;
    *out = (uint64_t)at;
    return at >= partition->from && at < partition->to;
}

static STATUS put_neighbours(Op *op, WindowCall *c, const Chunk *page, uint32_t first, uint32_t n, Vector *out)
{
    const WindowState *s = op->state;
    const Vector *offsets = c->call->n_args > 1 ? &page->columns[c->arg + 1] : NULL;
    const Vector *defaults = c->call->n_args > 2 ? &page->columns[c->arg + 2] : NULL;
    Taken last = {.at = UINT32_MAX};
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint16_t to = (uint16_t)(first + i);
        uint64_t row;
        if (offsets != NULL && vec_is_null(offsets, to)) {
            vec_set_null(out, to);
            continue;
        }
        int64_t offset = offsets != NULL ? *(const int32_t *)vec_at(offsets, to) : 1;
        if (find_neighbour(c, &s->frames.places[i].partition, s->at + i, offset, &row)) {
            st = take_value(op, c, row, to, &last, out);
        } else if (defaults == NULL) {
            vec_set_null(out, to);
        } else if (!vec_copy(out, to, defaults, &to, 1)) {
            st = ctx_nomem(op->exec->cx, sizeof(StrView));
        }
    }
    return st;
}

/* The nth row of the frame, from 0, or the last one; false: there is none. */
static bool find_in_frame(const WindowSpan parts[3], bool is_last, uint64_t nth, uint64_t *out)
{
    for (uint32_t i = 0; i < 3; i++) {
        const WindowSpan *p = &parts[is_last ? 2 - i : i];
        if (!span_is_empty(p) && (is_last || nth < p->to - p->from)) {
            *out = is_last ? p->to - 1 : p->from + nth;
            return true;
        }
        nth -= !is_last && !span_is_empty(p) ? p->to - p->from : 0;
    }
    return false;
}

static STATUS put_of_frame(Op *op, WindowCall *c, const Chunk *page, uint32_t first, uint32_t n, Vector *out)
{
    const WindowState *s = op->state;
    const Vector *nths = c->call->fn == WINDOW_NTH_VALUE ? &page->columns[c->arg + 1] : NULL;
    Taken last = {.at = UINT32_MAX};
    Status st = ST_OK;
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint32_t to = first + i;
        WindowSpan parts[3];
        uint64_t row;
        int32_t nth = 1;
        if (nths != NULL && vec_is_null(nths, to)) {
            vec_set_null(out, to);
            continue;
        }
        nth = nths != NULL ? *(const int32_t *)vec_at(nths, to) : nth;
        if (nth <= 0) {
            return err_set(op->exec->cx->err, ST_INVALID_ARGUMENT_FOR_NTH_VALUE_FUNCTION,
                           "argument of nth_value must be greater than zero");
        }
        window_frame_parts(s->node->frame, &s->frames.places[i], s->at + i, parts);
        if (find_in_frame(parts, c->call->fn == WINDOW_LAST_VALUE, (uint64_t)nth - 1, &row)) {
            st = take_value(op, c, row, to, &last, out);
        } else {
            vec_set_null(out, to);
        }
    }
    return st;
}

Status window_values(Op *op, WindowCall *c, const Chunk *page, uint32_t first, uint32_t n, Vector *out)
{
    const WindowState *s = op->state;
    switch (c->call->fn) {
    case WINDOW_ROW_NUMBER:
    case WINDOW_RANK:
    case WINDOW_DENSE_RANK: put_numbers(s, c->call->fn, n, (int64_t *)out->data + first); return ST_OK;
    case WINDOW_PERCENT_RANK:
    case WINDOW_CUME_DIST: put_parts(s, c->call->fn, n, (double *)out->data + first); return ST_OK;
    case WINDOW_NTILE: return put_tiles(op, c, &page->columns[c->arg], first, n, out);
    case WINDOW_LAG:
    case WINDOW_LEAD: return put_neighbours(op, c, page, first, n, out);
    case WINDOW_FIRST_VALUE:
    case WINDOW_LAST_VALUE:
    case WINDOW_NTH_VALUE: return put_of_frame(op, c, page, first, n, out);
    case WINDOW_AGGREGATE: break;
    }
    return window_aggregates(op, c, first, n, out);
}
