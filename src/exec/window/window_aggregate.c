/*
 * exec/window/window_aggregate.c: aggregates over frames (see window.h).
 *
 * The frames of a partition only move forward. Where a frame begins with the last one, the state goes on with the new rows; peers share their
 * result. Where rows leave at the beginning, exact aggregates (agg_is_exact) *slide*: a frame is a front, for which there is a state from each
 * row to the front's end, and a back that grows.
 *
 *      front              back
 *      [ 7 8 9 | ........ ] [ ........ ]        frame = state from its first row to the front's end + state of the back
 *
 * When a frame begins behind the front, all of its rows become the new front: each row is worked in three times, however wide frames are.
 * To keep the front small there are states for blocks of rows, and for the rows of the first block only.
 *
 * Others (floating point, lists) begin anew for each frame, so that their results are PostgreSQL's to the last digit. What is excluded parts a
 * frame in two, which slide apart from each other.
 *
 * Narrow frames that move on by one row *march*: each has a state, and all of them take their first row in one call, then their second.
 */
#include "exec/window/window.h"

#include "base/testing/code_paths.h"
#include "base/try.h"
#include "base/work.h"
#include "parse/ast.h"

enum { BLOCK_ROWS = 512, FEW_ROWS = 16, STATES_CHUNK_BYTES = 1024 };
enum { MARCH_FRAMES_MIN = 8, MARCH_WIDTH_MAX = 256 };

static FnCtx function_ctx(Op *op)
{
    WindowState *s = op->state;
    return (FnCtx){.cx = op->exec->cx, .arena = &s->frames.scratch, .facts = op->exec->env->facts};
}

/* ---- life ---- */

static STATUS open_fold(Op *op, const WindowCall *c, WindowFold *f)
{
    arena_init(&f->arena, &op->exec->budget, STATES_CHUNK_BYTES);
    f->state = arena_alloc(&op->exec->arena, c->call->aggregate.state_bytes);
    return f->state != NULL ? ST_OK : ctx_nomem(op->exec->cx, c->call->aggregate.state_bytes);
}

static STATUS open_slide(Op *op, const WindowCall *c, WindowSlide *s)
{
    size_t bytes = (size_t)BLOCK_ROWS * c->call->aggregate.state_bytes;
    arena_init(&s->blocks_arena, &op->exec->budget, STATES_CHUNK_BYTES);
    arena_init(&s->rows_arena, &op->exec->budget, STATES_CHUNK_BYTES);
    Status st = open_fold(op, c, &s->back);
    s->rows = st == ST_OK ? arena_alloc(&op->exec->arena, bytes) : NULL;
    return st != ST_OK ? st : s->rows != NULL ? ST_OK : ctx_nomem(op->exec->cx, bytes);
}

Status window_aggregate_open(Op *op, WindowCall *c)
{
    Arena *arena = &op->exec->arena;
    WindowAggregate *a = ARENA_NEW(arena, WindowAggregate);
    if (a == NULL) {
        return ctx_nomem(op->exec->cx, sizeof *a);
    }
    c->aggregate = a;
    a->group = SCRATCH(arena, uint32_t, op->capacity);
    a->filtered = SCRATCH(arena, uint16_t, op->capacity);
    if (a->group == NULL || a->filtered == NULL) {
        return ctx_nomem(op->exec->cx, op->capacity * sizeof *a->group);
    }
    Status st = open_fold(op, c, &a->fold);
    st = st != ST_OK ? st : open_fold(op, c, &a->sum);
    for (uint32_t i = 0; i < ARRAY_LEN(a->slides) && st == ST_OK && agg_is_exact(&c->call->aggregate); i++) {
        st = open_slide(op, c, &a->slides[i]);
    }
    window_aggregate_restart(a);
    return st;
}

void window_aggregate_restart(WindowAggregate *a)
{
    a->fold.rows = (WindowSpan){UINT64_MAX, UINT64_MAX};
    for (uint32_t i = 0; i < ARRAY_LEN(a->slides); i++) {
        a->slides[i].front = a->slides[i].in_rows = a->slides[i].back.rows = (WindowSpan){0, 0};
    }
}

static void end_arena(Arena *a)
{
    if (a->budget != NULL) { /* it has been opened */
        arena_done(a);
    }
}

void window_aggregate_end(WindowCall *c)
{
    WindowAggregate *a = c->aggregate;
    if (a == NULL) {
        return;
    }
    end_arena(&a->fold.arena);
    end_arena(&a->sum.arena);
    for (uint32_t i = 0; i < ARRAY_LEN(a->slides); i++) {
        WindowSlide *s = &a->slides[i];
        if (s->blocks != NULL) {
            mem_free(s->blocks_arena.budget, s->blocks, (size_t)s->blocks_max * c->call->aggregate.state_bytes);
        }
        end_arena(&s->back.arena);
        end_arena(&s->blocks_arena);
        end_arena(&s->rows_arena);
    }
}

/* ---- working rows in ---- */

static uint32_t passing(const Vector *filter, uint32_t first, uint32_t n, uint16_t *out)
{
    const uint8_t *is_true = filter->data;
    uint32_t kept = 0;
    for (uint32_t row = first; row < first + n; row++) {
        out[kept] = (uint16_t)row;
        kept += is_true[row] != 0 && !vec_is_null(filter, row);
    }
    return kept;
}

/* `each`: row number i of the span has a state of its own, number i from `states` on; otherwise there is one for all. */
static STATUS add_rows(Op *op, WindowCall *c, WindowSpan rows, bool each, char *states, Arena *arena)
{
    WindowState *s = op->state;
    WindowAggregate *a = c->aggregate;
    const AggCall *agg = &c->call->aggregate;
    const Vector *args[ARRAY_LEN(agg->args)];
    FnCtx fx = function_ctx(op);
    for (uint64_t at = rows.from; at < rows.to;) {
        uint32_t first;
        Status st = window_find(&s->buffer, &c->reader, at, &first);
        if (st != ST_OK) {
            return st;
        }
        const Chunk *page = c->reader.page;
        uint32_t n = rows.to - at < page->count - first ? (uint32_t)(rows.to - at) : page->count - first;
        uint32_t taken = n;
        const uint16_t *sel = first > 0 ? s->ascending + first : NULL;
        for (uint32_t i = 0; i < n && each; i++) {
            a->group[first + i] = (uint32_t)(at - rows.from) + i;
        }
        if (c->filter != 0) {
            taken = passing(&page->columns[c->filter], first, n, a->filtered);
            sel = a->filtered;
        }
        for (uint32_t i = 0; i < agg->nargs; i++) {
            args[i] = &page->columns[c->arg + i];
        }
        if (taken > 0) {
            st = agg_update(&fx, agg, arena, states, agg->state_bytes, each ? a->group : NULL, args, sel, taken);
        }
        arena_reset(fx.arena);
        st = st != ST_OK ? st : ctx_work(op->exec->cx, n);
        if (st != ST_OK) {
            return st;
        }
        at += n;
    }
    return ST_OK;
}

static void begin_fold(const WindowCall *c, WindowFold *f, uint64_t row)
{
    arena_reset(&f->arena);
    agg_init(&c->call->aggregate, f->state, c->call->aggregate.state_bytes, 1);
    f->rows = (WindowSpan){row, row};
}

static STATUS fold_to(Op *op, WindowCall *c, WindowFold *f, uint64_t to)
{
    WindowSpan more = {f->rows.to, to};
    if (span_is_empty(&more)) {
        return ST_OK;
    }
    f->rows.to = to;
    return add_rows(op, c, more, false, f->state, &f->arena);
}

/* ---- sliding ---- */

static STATUS add_state(Op *op, const WindowCall *c, char *into, Arena *arena, const char *from)
{
    FnCtx fx = function_ctx(op);
    Status st = agg_combine(&fx, &c->call->aggregate, arena, into, from);
    arena_reset(fx.arena);
    return st;
}

static STATUS make_blocks(Op *op, WindowCall *c, WindowSlide *s, WindowSpan span)
{
    const AggCall *agg = &c->call->aggregate;
    uint64_t n = (span.to - span.from + BLOCK_ROWS - 1) / BLOCK_ROWS;
    if (n > s->blocks_max) {
        Budget *budget = s->blocks_arena.budget;
        uint32_t max = (uint32_t)(n > 2 * (uint64_t)s->blocks_max ? n : 2 * (uint64_t)s->blocks_max);
        char *blocks =
            mem_realloc(budget, s->blocks, (size_t)s->blocks_max * agg->state_bytes, (size_t)max * agg->state_bytes);
        if (blocks == NULL) {
            return ctx_nomem(op->exec->cx, (size_t)max * agg->state_bytes);
        }
        s->blocks = blocks;
        s->blocks_max = max;
    }
    arena_reset(&s->blocks_arena);
    agg_init(agg, s->blocks, agg->state_bytes, (uint32_t)n);
    s->n_blocks = (uint32_t)n;
    for (uint32_t i = s->n_blocks; i-- > 0;) {
        char *state = s->blocks + (size_t)i * agg->state_bytes;
        WindowSpan rows = {span.from + (uint64_t)i * BLOCK_ROWS, span.from + (uint64_t)(i + 1) * BLOCK_ROWS};
        rows.to = rows.to < span.to ? rows.to : span.to;
        Status st = add_rows(op, c, rows, false, state, &s->blocks_arena);
        if (st == ST_OK && i + 1 < s->n_blocks) {
            st = add_state(op, c, state, &s->blocks_arena, state + agg->state_bytes);
        }
        if (st != ST_OK) {
            return st;
        }
    }
    s->front = span;
    s->in_rows = (WindowSpan){0, 0};
    return ST_OK;
}

/* States for the rows from `from` to the end of its block. */
static STATUS make_rows(Op *op, WindowCall *c, WindowSlide *s, uint64_t from)
{
    const AggCall *agg = &c->call->aggregate;
    uint64_t block = (from - s->front.from) / BLOCK_ROWS;
    WindowSpan rows = {from, s->front.from + (block + 1) * BLOCK_ROWS};
    rows.to = rows.to < s->front.to ? rows.to : s->front.to;
    uint32_t n = (uint32_t)(rows.to - rows.from);
    arena_reset(&s->rows_arena);
    agg_init(agg, s->rows, agg->state_bytes, n);
    Status st = add_rows(op, c, rows, true, s->rows, &s->rows_arena);
    const char *next = block + 1 < s->n_blocks ? s->blocks + (block + 1) * agg->state_bytes : NULL;
    for (uint32_t i = n; i-- > 0 && st == ST_OK;) {
        char *state = s->rows + (size_t)i * agg->state_bytes;
        st = next != NULL ? add_state(op, c, state, &s->rows_arena, next) : ST_OK;
        next = state;
    }
    s->in_rows = rows;
    return st;
}

/* Adds the rows' state to `into`. */
static STATUS slide_to(Op *op, WindowCall *c, WindowSlide *s, WindowSpan rows, WindowFold *into)
{
    COUNT_PATH(window_slides);
    size_t bytes = c->call->aggregate.state_bytes;
    Status st = ST_OK;
    if (span_is_empty(&rows)) {
        return ST_OK;
    }
    if (rows.from < s->front.from || rows.from >= s->front.to) {
        st = make_blocks(op, c, s, rows);
        begin_fold(c, &s->back, rows.to);
    }
    ASSERT(rows.to >= s->back.rows.to);
    if (st == ST_OK && (rows.from < s->in_rows.from || rows.from >= s->in_rows.to)) {
        st = make_rows(op, c, s, rows.from);
    }
    st =
        st != ST_OK ? st : add_state(op, c, into->state, &into->arena, s->rows + (rows.from - s->in_rows.from) * bytes);
    st = st != ST_OK ? st : fold_to(op, c, &s->back, rows.to);
    return st != ST_OK || s->back.rows.from == s->back.rows.to
               ? st
               : add_state(op, c, into->state, &into->arena, s->back.state);
}

/* ---- frames ---- */

/* The state of a frame that is in one piece, when it is cheap or must be made from its first row to its last. */
static bool folds(const WindowCall *c, const WindowSpan *frame, const WindowSpan *partition)
{
    return !agg_is_exact(&c->call->aggregate) || frame->from == partition->from || span_is_empty(frame) ||
           frame->to - frame->from <= FEW_ROWS;
}

static STATUS find_state(Op *op, WindowCall *c, const WindowSpan parts[3], const WindowSpan *partition,
                         const char **out)
{
    WindowAggregate *a = c->aggregate;
    bool whole = span_is_empty(&parts[1]) && span_is_empty(&parts[2]);
    if (whole && folds(c, &parts[0], partition)) {
        if (a->fold.rows.from != parts[0].from || a->fold.rows.to > parts[0].to) {
            begin_fold(c, &a->fold, parts[0].from);
        }
        *out = a->fold.state;
        return fold_to(op, c, &a->fold, parts[0].to);
    }
    begin_fold(c, &a->sum, 0);
    *out = a->sum.state;
    Status st = ST_OK;
    for (uint32_t i = 0; i < 3 && st == ST_OK; i++) {
        bool slides = i != 1 && agg_is_exact(&c->call->aggregate);
        st = slides ? slide_to(op, c, &a->slides[i / 2], parts[i], &a->sum)
                    : add_rows(op, c, parts[i], false, a->sum.state, &a->sum.arena);
    }
    return st;
}

/* How many of n frames have the rows of the first one, moved on by `step` for each. */
static uint32_t frames_alike(const WindowPlace *p, uint32_t n, uint64_t step)
{
    uint32_t i = 1;
    while (i < n && p[i].frame.from == p->frame.from + i * step && p[i].frame.to == p->frame.to + i * step) {
        i++;
    }
    return i;
}

/* How many of n frames march together; 0 = the first one does not. */
static uint32_t frames_marching(const WindowState *s, const WindowCall *c, const WindowPlace *p, uint32_t n)
{
    const AggCall *agg = &c->call->aggregate;
    const uint64_t width_max = agg_is_exact(agg) ? FEW_ROWS : agg_takes_any_order(agg) ? MARCH_WIDTH_MAX : 0;
    if (span_is_empty(&p->frame) || p->frame.to - p->frame.from > width_max) {
        return 0;
    }
    const uint32_t alike = frames_alike(p, n < BLOCK_ROWS ? n : BLOCK_ROWS, 1);
    /* Partitions of one row march too. The last one may go on, from the state of its fold: the buffer need not keep its rows. */
    return alike < MARCH_FRAMES_MIN ? 0 : s->frames.reads_frame ? alike : alike - 1;
}

static STATUS march(Op *op, WindowCall *c, WindowSpan frame, uint32_t first, uint32_t n, Vector *out)
{
    COUNT_PATH(window_marches);
    const AggCall *agg = &c->call->aggregate;
    Arena *arena = &c->aggregate->sum.arena;
    FnCtx fx = function_ctx(op);
    arena_reset(arena);
    char *states = arena_alloc(arena, (size_t)n * agg->state_bytes);
    if (states == NULL) {
        return ctx_nomem(fx.cx, (size_t)n * agg->state_bytes);
    }
    agg_init(agg, states, agg->state_bytes, n);
    for (uint64_t row = frame.from; row < frame.to; row++) {
        TRY(add_rows(op, c, (WindowSpan){row, row + n}, true, states, arena));
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(agg_finalize_row(&fx, agg, states + (size_t)i * agg->state_bytes, first + i, out));
    }
    arena_reset(fx.arena);
    return ST_OK;
}

static STATUS aggregate_frame(Op *op, WindowCall *c, const WindowPlace *p, const WindowSpan parts[3], uint32_t row, Vector *out)
{
    FnCtx fx = function_ctx(op);
    const char *state;
    TRY(find_state(op, c, parts, &p->partition, &state));
    TRY(agg_finalize_row(&fx, &c->call->aggregate, state, row, out));
    arena_reset(fx.arena);
    return ST_OK;
}

/* The n rows from `first` on get the result of the first. */
static void repeat(Vector *out, uint32_t first, uint32_t n)
{
    const size_t width = phys_bytes((PhysType)out->phys);
    char *values = vec_at(out, first);
    for (uint32_t i = 1; i < n && vec_is_null(out, first); i++) {
        vec_set_null(out, first + i);
    }
    for (uint32_t done = 1; done < n; done *= 2) {
        memcpy(values + done * width, values, (done < n - done ? done : n - done) * width);
    }
}

static STATUS aggregate_with_exclusion(Op *op, WindowCall *c, uint32_t first, uint32_t n, Vector *out)
{
    COUNT_PATH(window_exclusion);
    const WindowState *s = op->state;
    WindowSpan parts[2][3];
    for (uint32_t i = 0; i < n; i++) {
        const WindowPlace *p = &s->frames.places[i];
        window_frame_parts(s->node->frame, p, s->at + i, parts[i % 2]);
        if (i > 0 && memcmp(parts[0], parts[1], sizeof parts[0]) == 0) {
            window_repeat(out, first + i - 1, first + i);
        } else {
            TRY(aggregate_frame(op, c, p, parts[i % 2], first + i, out));
        }
    }
    return ST_OK;
}

Status window_aggregates(Op *op, WindowCall *c, uint32_t first, uint32_t n, Vector *out)
{
    const WindowState *s = op->state;
    if (window_takes_partition(c->call)) {
        for (uint32_t i = 0; i < n; i++) {
            const WindowPlace *p = &s->frames.places[i];
            TRY(aggregate_frame(op, c, p, (const WindowSpan[3]){p->partition}, first + i, out));
        }
        return ST_OK;
    }
    if (s->node->frame & (AST_FRAME_EXCLUDE_CURRENT_ROW | AST_FRAME_EXCLUDE_GROUP | AST_FRAME_EXCLUDE_TIES)) {
        return aggregate_with_exclusion(op, c, first, n, out);
    }
    for (uint32_t i = 0, done; i < n; i += done) {
        const WindowPlace *p = &s->frames.places[i];
        done = frames_marching(s, c, p, n - i);
        if (done > 0) {
            TRY(march(op, c, p->frame, first + i, done, out));
            continue;
        }
        TRY(aggregate_frame(op, c, p, (const WindowSpan[3]){p->frame}, first + i, out));
        done = frames_alike(p, n - i, 0);
        repeat(out, first + i, done);
    }
    return ST_OK;
}
