/*
 * exec/window/window_frame.c: where rows stand: partition, peers and frame (see window.h).
 *
 * The offsets of a frame are the same for all rows, so its two ends never move back within a partition: each is found from where the last
 * one was, and a whole partition costs as many steps as it has rows.
 */
#include "exec/window/window.h"

#include "parse/ast.h"

enum { SCRATCH_CHUNK_BYTES = 4096 };

/* ---- life ---- */

static STATUS open_bound(Op *op, WindowBound *b, const PhysicalExprs *offset, const PhysicalInRange *in_range,
                         bool preceding)
{
    b->preceding = preceding;
    b->in_range = in_range->fn.fn != NULL ? in_range : NULL;
    Status st = op_exprs_open(op, offset, 1, &b->offset);
    if (st == ST_OK && b->in_range != NULL && !vec_init(&b->in, P_BOOL, op->capacity, &op->exec->arena)) {
        return ctx_nomem(op->exec->cx, op->capacity);
    }
    return st;
}

Status window_frames_open(Op *op)
{
    WindowState *s = op->state;
    WindowFrames *f = &s->frames;
    const PhysicalWindow *w = s->node;
    Arena *a = &op->exec->arena;
    arena_init(&f->scratch, &op->exec->budget, SCRATCH_CHUNK_BYTES);
    f->place_room = SCRATCH(a, WindowPlace, op->capacity);
    f->begins = SCRATCH(a, uint64_t, op->child[0]->capacity + 1u); /* one may have begun before the chunk */
    if (f->place_room == NULL || f->begins == NULL) {
        return ctx_nomem(op->exec->cx, op->capacity * sizeof *f->places);
    }
    Status st =
        open_bound(op, &f->start, &w->start, &w->start_in_range, (w->frame & AST_FRAME_START_OFFSET_PRECEDING) != 0);
    return st != ST_OK
               ? st
               : open_bound(op, &f->end, &w->end, &w->end_in_range, (w->frame & AST_FRAME_END_OFFSET_PRECEDING) != 0);
}

void window_frames_restart(WindowFrames *f)
{
    f->now = (WindowPlace){0};
    f->n_begins = f->next_begin = f->n_places = 0;
    f->start.at = f->end.at = 0;
    op_exprs_restart(&f->start.offset);
    op_exprs_restart(&f->end.offset);
}

void window_frames_end(WindowFrames *f)
{
    WindowBound *bounds[] = {&f->start, &f->end};
    for (uint32_t i = 0; i < ARRAY_LEN(bounds); i++) {
        op_exprs_end(&bounds[i]->offset);
        window_reader_end(&bounds[i]->reader);
        vec_done(&bounds[i]->in);
    }
    window_reader_end(&f->ahead);
    arena_done(&f->scratch);
}

/* ---- offsets ---- */

static STATUS find_offset(Op *op, WindowBound *b, const char *which)
{
    if (b->offset.state == NULL) {
        return ST_OK;
    }
    Error *err = op->exec->cx->err;
    Status st = op_exprs_eval(&b->offset, NULL, NULL, 1);
    if (st != ST_OK) {
        return st;
    }
    const Vector *v = b->offset.values[0];
    if (vec_is_null(v, 0)) {
        return err_set(err, ST_NULL_VALUE_NOT_ALLOWED, "frame %s offset must not be null", which);
    }
    if (b->in_range != NULL) { /* which knows what is negative */
        b->value = (Vector){.phys = v->phys, .kind = VEC_CONSTANT, .capacity = 1, .data = vec_at(v, 0)};
        return ST_OK;
    }
    b->rows = *(const int64_t *)vec_at(v, 0);
    return b->rows >= 0
               ? ST_OK
               : err_set(err, ST_INVALID_PRECEDING_OR_FOLLOWING_SIZE, "frame %s offset must not be negative", which);
}

Status window_frames_start(Op *op)
{
    WindowFrames *f = &((WindowState *)op->state)->frames;
    Status st = find_offset(op, &f->start, "starting");
    return st != ST_OK ? st : find_offset(op, &f->end, "ending");
}

void window_frames_begin(WindowFrames *f, uint64_t row)
{
    if (f->next_begin > 0) { /* what has been passed makes room */
        f->n_begins -= f->next_begin;
        memmove(f->begins, f->begins + f->next_begin, f->n_begins * sizeof *f->begins);
        f->next_begin = 0;
    }
    f->begins[f->n_begins++] = row;
}

static uint64_t partition_end(const WindowState *s)
{
    const WindowFrames *f = &s->frames;
    return f->next_begin < f->n_begins ? f->begins[f->next_begin] : s->buffer.end;
}

/* ---- groups of peers ---- */

static uint32_t skip_zeros(const uint8_t *marks, uint32_t at, uint32_t end)
{
    uint64_t eight = 0;
    for (; end - at >= sizeof eight; at += sizeof eight) {
        memcpy(&eight, marks + at, sizeof eight);
        if (eight != 0) {
            break;
        }
    }
    while (at < end && marks[at] == 0) {
        at++;
    }
    return at;
}

/* The first row from `row` on that begins a group of peers; `end` if none before it does. */
static STATUS next_group(Op *op, WindowReader *r, uint64_t row, uint64_t end, uint64_t *out)
{
    WindowBuffer *b = &((WindowState *)op->state)->buffer;
    while (row < end) {
        uint32_t at;
        Status st = window_find(b, r, row, &at);
        if (st != ST_OK) {
            return st;
        }
        uint32_t last = end - r->first < r->page->count ? (uint32_t)(end - r->first) : r->page->count;
        uint32_t found = skip_zeros(r->page->columns[0].data, at, last);
        row = r->first + found;
        if (found < last) {
            break;
        }
    }
    *out = row;
    return ST_OK;
}

/* Moves on to the first row of the group with this number, or the partition's end. */
static STATUS seek_group(Op *op, WindowBound *b, const WindowPlace *p, uint64_t group)
{
    Status st = ST_OK;
    while (st == ST_OK && b->group < group && b->at < p->partition.to) {
        st = next_group(op, &b->reader, b->at + 1, p->partition.to, &b->at);
        b->group++;
    }
    return st;
}

/* ---- the ends of frames ---- */

/* The row so many rows away, but not outside of the partition; of an end, the row behind it (`one_more` 1). */
static uint64_t move_row(const WindowSpan *within, uint64_t row, const WindowBound *b, uint64_t one_more)
{
    uint64_t rows = (uint64_t)b->rows;
    if (b->preceding) {
        return rows > row - within->from + one_more ? within->from : row + one_more - rows;
    }
    return rows >= within->to - row ? within->to : row + rows + one_more;
}

static STATUS find_by_groups(Op *op, WindowBound *b, const WindowPlace *p, bool is_end, uint64_t *out)
{
    uint64_t groups = (uint64_t)b->rows;
    if (is_end && b->preceding && groups > p->group) {
        *out = p->partition.from;
        return ST_OK;
    }
    uint64_t group = !b->preceding ? p->group + groups : groups > p->group ? 0 : p->group - groups;
    Status st = seek_group(op, b, p, group + is_end);
    *out = b->at;
    return st;
}

/* Does the frame begin behind this row, or end not before it? NULLs are peers, and within any distance of each other only. */
static STATUS is_passed(Op *op, WindowBound *b, uint32_t at, const Vector *key, uint32_t key_at, bool is_end, bool *out)
{
    const WindowState *s = op->state;
    const PhysicalSortKey *order = &s->node->order;
    const Vector *v = &b->reader.page->columns[1 + b->in_range->key - s->node->n_partition - s->node->n_order];
    bool null = vec_is_null(v, at);
    bool key_null = vec_is_null(key, key_at);
    if (null || key_null) {
        bool before = order->nulls_first ? null && !key_null : !null && key_null;
        *out = before || (is_end && null == key_null);
        return ST_OK;
    }
    /* value <= bound is what rows before an end are; value >= bound what a start is. */
    uint8_t minus = b->preceding != order->descending;
    uint8_t less = is_end != order->descending;
    const Vector base = {.phys = key->phys, .kind = VEC_CONSTANT, .capacity = 1, .data = vec_at(key, key_at)};
    const Vector minus_v = {.phys = P_BOOL, .kind = VEC_CONSTANT, .capacity = 1, .data = &minus};
    const Vector less_v = {.phys = P_BOOL, .kind = VEC_CONSTANT, .capacity = 1, .data = &less};
    const Vector *args[] = {v, &base, &b->value, &minus_v, &less_v};
    const FnCall *fn = &b->in_range->fn;
    FnCtx fx = {.cx = op->exec->cx,
                .arena = &((WindowState *)op->state)->frames.scratch,
                .facts = op->exec->env->facts,
                .call = fn};
    const uint16_t row = (uint16_t)at;
    Status st = fn->kernel(&fx, args, &row, 1, &b->in);
    *out = (((const uint8_t *)b->in.data)[at] != 0) == is_end;
    return st;
}

static STATUS find_by_range(Op *op, WindowBound *b, const WindowPlace *p, const Chunk *page, uint32_t row, bool is_end,
                            uint64_t *out)
{
    WindowState *s = op->state;
    const Vector *key = &page->columns[1 + b->in_range->key - s->node->n_partition - s->node->n_order];
    bool passed = true;
    Status st = ST_OK;
    while (st == ST_OK && b->at < p->partition.to) {
        uint32_t at;
        st = window_find(&s->buffer, &b->reader, b->at, &at);
        st = st != ST_OK ? st : is_passed(op, b, at, key, row, is_end, &passed);
        if (!passed) {
            break;
        }
        b->at++;
    }
    arena_reset(&s->frames.scratch);
    *out = b->at;
    return st;
}

static STATUS find_start(Op *op, WindowPlace *p, uint64_t row, const Chunk *page, uint32_t at)
{
    WindowState *s = op->state;
    int32_t frame = s->node->frame;
    WindowBound *b = &s->frames.start;
    if (frame & AST_FRAME_START_UNBOUNDED_PRECEDING) {
        p->frame.from = p->partition.from;
    } else if (frame & AST_FRAME_START_CURRENT_ROW) {
        p->frame.from = frame & AST_FRAME_ROWS ? row : p->peers.from;
    } else if (frame & AST_FRAME_ROWS) {
        p->frame.from = move_row(&p->partition, row, b, 0);
    } else if (frame & AST_FRAME_GROUPS) {
        return find_by_groups(op, b, p, false, &p->frame.from);
    } else {
        return find_by_range(op, b, p, page, at, false, &p->frame.from);
    }
    return ST_OK;
}

static STATUS find_end(Op *op, WindowPlace *p, uint64_t row, const Chunk *page, uint32_t at)
{
    WindowState *s = op->state;
    int32_t frame = s->node->frame;
    WindowBound *b = &s->frames.end;
    if (frame & AST_FRAME_END_UNBOUNDED_FOLLOWING) {
        p->frame.to = p->partition.to;
    } else if (frame & AST_FRAME_END_CURRENT_ROW) {
        p->frame.to = frame & AST_FRAME_ROWS ? row + 1 : p->peers.to;
    } else if (frame & AST_FRAME_ROWS) {
        p->frame.to = move_row(&p->partition, row, b, 1);
    } else if (frame & AST_FRAME_GROUPS) {
        return find_by_groups(op, b, p, true, &p->frame.to);
    } else {
        return find_by_range(op, b, p, page, at, true, &p->frame.to);
    }
    return ST_OK;
}

/* ---- rows ---- */

static void begin_partition(WindowState *s, uint64_t row)
{
    WindowFrames *f = &s->frames;
    ASSERT(f->next_begin < f->n_begins && f->begins[f->next_begin] == row);
    f->next_begin++;
    f->now = (WindowPlace){.partition = {row, partition_end(s)}, .peers = {row, row}};
    f->start.at = f->end.at = row;
    f->start.group = f->end.group = 0;
}

Status window_frames_find(Op *op, const Chunk *page, uint32_t first, uint32_t n)
{
    WindowState *s = op->state;
    WindowFrames *f = &s->frames;
    const uint8_t *marks = page->columns[0].data;
    bool by_row = (s->node->frame & AST_FRAME_ROWS) != 0;
    Status st = ST_OK;
    f->places = f->place_room;
    f->n_places = n;
    f->now.partition.to = partition_end(s); /* more rows may have come */
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        uint64_t row = s->at + i;
        uint8_t mark = marks[first + i];
        if (mark & CHANGE_MAJOR) {
            begin_partition(s, row);
        } else if (mark != 0) {
            f->now.group++;
            f->now.peers.from = row;
        }
        if (s->node->n_order == 0) {
            f->now.peers.to = f->now.partition.to;
        } else if (mark != 0 && f->has_peers) {
            st = next_group(op, &f->ahead, row + 1, f->now.partition.to, &f->now.peers.to);
        }
        if (st == ST_OK && f->has_frame && (mark != 0 || by_row)) { /* peers share their frame */
            st = find_start(op, &f->now, row, page, first + i);
            st = st != ST_OK ? st : find_end(op, &f->now, row, page, first + i);
        }
        f->places[i] = f->now;
    }
    return st;
}

uint64_t window_frames_keep(const WindowState *s)
{
    const WindowFrames *f = &s->frames;
    const WindowPlace *now = &f->now;
    bool by_row = s->node->frame & AST_FRAME_ROWS;
    uint64_t keep = s->at - now->partition.from > s->back ? s->at - s->back : now->partition.from;
    const uint64_t places[] = {
        f->has_frame ? now->frame.to : keep,
        f->has_frame && f->reads_frame ? now->frame.from : keep,
        f->start.offset.state != NULL && !by_row ? f->start.at : keep,
        f->end.offset.state != NULL && !by_row ? f->end.at : keep,
    };
    for (uint32_t i = 0; i < ARRAY_LEN(places); i++) {
        keep = places[i] < keep ? places[i] : keep;
    }
    return keep;
}

void window_frame_parts(int32_t frame, const WindowPlace *p, uint64_t row, WindowSpan out[3])
{
    WindowSpan hole = frame & AST_FRAME_EXCLUDE_CURRENT_ROW ? (WindowSpan){row, row + 1} : p->peers;
    out[0] = p->frame;
    out[1] = out[2] = (WindowSpan){0, 0};
    if (!(frame & (AST_FRAME_EXCLUDE_CURRENT_ROW | AST_FRAME_EXCLUDE_GROUP | AST_FRAME_EXCLUDE_TIES))) {
        return;
    }
    out[0].to = hole.from < p->frame.to ? hole.from : p->frame.to;
    out[2].from = hole.to > p->frame.from ? hole.to : p->frame.from;
    out[2].to = p->frame.to;
    if (frame & AST_FRAME_EXCLUDE_TIES && row >= p->frame.from && row < p->frame.to) {
        out[1] = (WindowSpan){row, row + 1};
    }
}
