/*
 * exec/window/window.c: window functions over rows that come in the order of their window: the operator (see window.h).
 */
#include "exec/window/window.h"

#include "base/minmax.h"
#include "base/try.h"
#include "exec/long_values/computed.h"
#include "exec/long_values/outlet.h"
#include "expr/failure.h"
#include "parse/ast.h"

/* ---- opening ---- */

static bool has_exclusion(int32_t frame)
{
    return (frame & (AST_FRAME_EXCLUDE_CURRENT_ROW | AST_FRAME_EXCLUDE_GROUP | AST_FRAME_EXCLUDE_TIES)) != 0;
}

static WindowLook frame_look(const PhysicalWindow *w)
{
    const int32_t following =
        AST_FRAME_END_UNBOUNDED_FOLLOWING | AST_FRAME_END_OFFSET_FOLLOWING | AST_FRAME_START_OFFSET_FOLLOWING;
    bool by_row = w->frame & AST_FRAME_ROWS;
    bool peers = w->frame & (AST_FRAME_EXCLUDE_GROUP | AST_FRAME_EXCLUDE_TIES);
    return w->frame & following ? LOOK_PARTITION : by_row && !peers ? LOOK_NOWHERE : LOOK_PEERS;
}

/* How far lag and lead by a constant look; otherwise the offset may be anything, even negative: UINT64_MAX. */
static uint64_t offset_rows(const PhysicalWindow *w, const PhysicalWindowCall *c)
{
    const Expr *offset = c->n_args > 1 ? w->inputs.exprs[c->first_arg + 1] : NULL;
    if (offset == NULL) {
        return 1;
    }
    bool known = expr_is_const(offset) && offset->u.value != NULL && offset->u.value->i32 >= 0;
    return known ? (uint64_t)offset->u.value->i32 : UINT64_MAX;
}

/* What the call must know of rows around its own. */
static void look_for(WindowState *s, const PhysicalWindowCall *c)
{
    WindowLook look = LOOK_NOWHERE;
    WindowFrames *f = &s->frames;
    switch (c->fn) {
    case WINDOW_ROW_NUMBER:
    case WINDOW_RANK:
    case WINDOW_DENSE_RANK: break;
    case WINDOW_CUME_DIST:
        f->has_peers = true;
        look = LOOK_PARTITION;
        break;
    case WINDOW_PERCENT_RANK:
    case WINDOW_NTILE: look = LOOK_PARTITION; break;
    case WINDOW_LAG:
    case WINDOW_LEAD: {
        uint64_t rows = offset_rows(s->node, c);
        uint64_t *far = c->fn == WINDOW_LEAD && rows != UINT64_MAX ? &s->ahead : &s->back;
        look = rows == UINT64_MAX ? LOOK_PARTITION : LOOK_NOWHERE;
        *far = rows > *far ? rows : *far;
        break;
    }
    default:
        f->has_frame = true;
        f->has_peers |= !(s->node->frame & AST_FRAME_ROWS) || has_exclusion(s->node->frame);
        f->reads_frame |= c->fn != WINDOW_AGGREGATE || has_exclusion(s->node->frame) ||
                          !(s->node->frame & AST_FRAME_START_UNBOUNDED_PRECEDING);
        look = window_takes_partition(c) ? LOOK_PARTITION : frame_look(s->node);
    }
    s->look = look > s->look ? look : s->look;
}

static STATUS open_calls(Op *op)
{
    WindowState *s = op->state;
    const PhysicalWindow *w = s->node;
    Arena *a = &op->exec->arena;
    uint32_t keys = w->n_partition + w->n_order;
    ValueType *types = ARENA_ARRAY(a, ValueType, w->n_calls);
    s->calls = ARENA_ARRAY(a, WindowCall, w->n_calls);
    if (s->calls == NULL || types == NULL) {
        return ctx_nomem(op->exec->cx, w->n_calls * sizeof *s->calls);
    }
    Status st = ST_OK;
    for (uint32_t i = 0; i < w->n_calls && st == ST_OK; i++) {
        const PhysicalWindowCall *call = &w->calls[i];
        s->calls[i].call = call;
        s->calls[i].arg = 1 + call->first_arg - keys;
        s->calls[i].filter = call->filter >= 0 ? 1 + (uint32_t)call->filter - keys : 0;
        types[i] = call->fn == WINDOW_AGGREGATE ? call->aggregate.result
                   : call->fn >= WINDOW_LAG     ? w->inputs.exprs[call->first_arg]->type
                                                : call->expr->type;
        look_for(s, call);
        st = call->fn == WINDOW_AGGREGATE ? window_aggregate_open(op, &s->calls[i]) : ST_OK;
    }
    return st != ST_OK ? st : op_new_chunk(op, types, w->n_calls, &s->results);
}

/* Which columns the buffer has, and where the output finds its own. */
static STATUS open_buffer(Op *op)
{
    WindowState *s = op->state;
    const Physical *p = op->node;
    const PhysicalWindow *w = s->node;
    Arena *a = &op->exec->arena;
    uint32_t keys = w->n_partition + w->n_order;
    uint32_t n = 1 + w->inputs.n - keys;
    ValueType *types = ARENA_ARRAY(a, ValueType, n + p->n_columns);
    s->columns = ARENA_ARRAY(a, const Vector *, n + p->n_columns);
    s->passed = ARENA_ARRAY(a, uint32_t, p->n_columns);
    s->out_columns = ARENA_ARRAY(a, uint32_t, p->n_columns);
    if (types == NULL || s->columns == NULL || s->passed == NULL || s->out_columns == NULL) {
        return ctx_nomem(op->exec->cx, n * sizeof *types);
    }
    types[0] = value_type_of(OID_BOOL); /* marks: bytes */
    for (uint32_t i = 1; i < n; i++) {
        types[i] = w->inputs.exprs[keys + i - 1]->type;
    }
    for (uint32_t i = 0; i < p->n_columns; i++) {
        bool is_call = w->output[i] >= p->left->n_columns;
        s->out_columns[i] = is_call ? UINT32_MAX - (w->output[i] - p->left->n_columns) : n + s->n_passed;
        if (!is_call) {
            types[n + s->n_passed] = p->types[i];
            s->passed[s->n_passed++] = w->output[i];
        }
    }
    return window_buffer_open(&s->buffer, op, types, n + s->n_passed);
}

static Status window_open(Op *op)
{
    WindowState *s = op->state;
    const Physical *p = op->node;
    const PhysicalWindow *w = &p->u.window;
    Arena *a = &op->exec->arena;
    uint32_t keys = w->n_partition + w->n_order;
    ValueType *types = ARENA_ARRAY(a, ValueType, keys);
    s->node = w;
    s->marks = SCRATCH(a, uint8_t, op->exec->env->vector_size);
    s->ascending = SCRATCH(a, uint16_t, op->capacity);
    s->rest_sel = SCRATCH(a, uint16_t, op->child[0]->capacity);
    if (types == NULL || s->rest_sel == NULL || s->marks == NULL || s->ascending == NULL) {
        return ctx_nomem(op->exec->cx, op->capacity * sizeof *s->ascending);
    }
    for (uint32_t i = 0; i < op->capacity; i++) {
        s->ascending[i] = (uint16_t)i;
    }
    for (uint32_t i = 0; i < keys; i++) {
        types[i] = w->inputs.exprs[i]->type;
    }
    Status st = window_frames_open(op);
    st = st != ST_OK ? st : op_exprs_open(op, &w->inputs, op->child[0]->capacity, &s->inputs);
    st = st != ST_OK ? st : changes_open(&s->changes, op, types, w->n_partition, keys);
    st = st != ST_OK ? st : open_buffer(op);
    st = st != ST_OK ? st : open_calls(op);
    return st != ST_OK ? st : op_new_view(op, p->types, p->n_columns, &op->out);
}

/* ---- rows that come ---- */

static void note_begins(WindowState *s, const uint16_t *sel, uint32_t n)
{
    uint64_t first = s->buffer.end;
    for (uint32_t i = 0; i < n; i++) {
        uint8_t mark = s->marks[sel_row(sel, i)];
        if (mark != 0) {
            s->last_peers = first + i;
        }
        if (mark & CHANGE_MAJOR) {
            s->last_partition = first + i;
            window_frames_begin(&s->frames, first + i);
        }
    }
}

/* Adds the first rows of `in`, at most `rows_max`, to the buffer. The others become s->rest. */
static STATUS add_input(Op *op, const Chunk *in, uint32_t rows_max)
{
    WindowState *s = op->state;
    uint32_t keys = s->node->n_partition + s->node->n_order;
    uint32_t n = chunk_rows(in) < rows_max ? chunk_rows(in) : rows_max;
    uint32_t column = 0;
    const Vector marks = {.phys = P_BOOL, .kind = VEC_FLAT, .capacity = op->exec->env->vector_size, .data = s->marks};
    Status st = op_exprs_project(&s->inputs, in, in->sel, &n);
    st = st != ST_OK ? st : changes_mark(&s->changes, s->inputs.values, in->sel, n, s->marks);
    if (st != ST_OK) {
        return st;
    }
    note_begins(s, in->sel, n);
    s->marks[sel_row(in->sel, 0)] |= s->next_mark;
    s->next_mark = 0;
    s->has_seen_next = false;
    s->columns[column++] = &marks;
    for (uint32_t i = keys; i < s->node->inputs.n; i++) {
        s->columns[column++] = s->inputs.values[i];
    }
    for (uint32_t i = 0; i < s->n_passed; i++) {
        s->columns[column++] = &in->columns[s->passed[i]];
    }
    st = window_buffer_add(&s->buffer, s->columns, in->sel, n);
    chunk_rest(in, n, s->rest_sel, &s->rest);
    return st;
}

/* Can the keys of the next row be computed apart from its arguments, and make buffered rows ready? */
static bool may_look_at_next(const WindowState *s)
{
    const uint32_t keys = s->node->n_partition + s->node->n_order;
    bool may = keys > 0 && !s->has_seen_next && s->at < s->buffer.end;
    for (uint32_t i = 0; i < keys; i++) {
        may &= (s->node->inputs.exprs[i]->facts & EXPR_HAS_VOLATILE) == 0;
    }
    return may;
}

/* Computes only the keys of the first row of s->rest, and notes whether it begins a partition or a group of peers. */
static STATUS look_at_next(WindowState *s)
{
    for (uint32_t i = 0; i < s->node->n_partition + s->node->n_order; i++) {
        TRY(op_exprs_eval_one(&s->inputs, i, &s->rest, s->rest.sel, 1));
    }
    TRY(changes_mark(&s->changes, s->inputs.values, s->rest.sel, 1, s->marks));
    note_begins(s, s->rest.sel, 1);
    s->next_mark = s->marks[sel_row(s->rest.sel, 0)];
    s->has_seen_next = true;
    return ST_OK;
}

/*
 * Takes rows of s->rest. A LIMIT may end the window before the next group of peers, so that group's arguments must not fail yet, nor
 * call a routine. In those cases the keys are computed first, and the arguments only if no buffered row becomes ready.
 */
static STATUS take_rest(Op *op)
{
    WindowState *s = op->state;
    if (s->inputs.is_paced && op->wanted < UINT32_MAX) {
        return may_look_at_next(s) ? look_at_next(s) : add_input(op, &s->rest, 1);
    }
    const Status st = add_input(op, &s->rest, UINT32_MAX);
    if (st == ST_OK || s->inputs.is_volatile || !expr_is_row_error(st) || expr_failure_has_effects(s->inputs.state) ||
        !may_look_at_next(s)) {
        return st;
    }
    err_clear(op->exec->cx->err);
    return look_at_next(s);
}

/* ---- rows that are given out ---- */

/* Rows before this one have all around them that their calls look at. */
static uint64_t ready(const Op *op)
{
    const WindowState *s = op->state;
    uint64_t near = s->buffer.end > s->ahead ? s->buffer.end - s->ahead : 0;
    near = near > s->last_partition ? near : s->last_partition; /* partitions that have ended */
    return op->ended[0]                                    ? s->buffer.end
           : s->look == LOOK_PARTITION                     ? s->last_partition
           : s->look == LOOK_PEERS && s->last_peers < near ? s->last_peers
                                                           : near;
}

static void fill_out(Op *op, const Chunk *page, uint32_t first, uint32_t n)
{
    WindowState *s = op->state;
    Chunk *out = op->out;
    for (uint32_t i = 0; i < out->ncolumns; i++) {
        uint32_t at = s->out_columns[i];
        bool is_call = at > UINT32_MAX - s->node->n_calls;
        vec_ref(&out->columns[i], is_call ? &s->results->columns[UINT32_MAX - at] : &page->columns[at]);
    }
    out->count = first + n;
    out->sel = first > 0 ? s->ascending + first : NULL;
    out->sel_count = n;
    for (uint32_t i = 0; i < out->ncolumns; i++) {
        if (s->out_columns[i] > UINT32_MAX - s->node->n_calls) {
            op_note_computed(op, i);
        }
    }
}

/* Returns whether a call may make a long string for each row: an aggregate that collects its frame, or a neighbour's value. */
static bool may_make_long_values(const Op *op)
{
    const WindowState *s = op->state;
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        const PhysicalWindowCall *call = &s->node->calls[i];
        const bool collects = call->fn == WINDOW_AGGREGATE && !agg_takes_any_order(&call->aggregate);
        if (s->results->columns[i].phys == P_STR && (collects || exec_met_long_values(op->exec))) {
            return true;
        }
    }
    return false;
}

/* Returns how many of the n rows to compute together: one, or all with its frame if that is all that their results depend on. */
static uint32_t rows_of_one_frame(const WindowState *s, uint32_t n)
{
    const WindowPlace *p = s->frames.places;
    bool are_alike = (s->node->frame & (AST_FRAME_EXCLUDE_CURRENT_ROW | AST_FRAME_EXCLUDE_GROUP | AST_FRAME_EXCLUDE_TIES)) == 0;
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        const PhysicalWindowCall *call = &s->node->calls[i];
        are_alike &= s->results->columns[i].phys != P_STR ||
                     (call->fn != WINDOW_LAG && call->fn != WINDOW_LEAD && call->fn != WINDOW_NTH_VALUE);
    }
    uint32_t i = 1;
    while (are_alike && i < n && p[i].frame.from == p->frame.from && p[i].frame.to == p->frame.to) {
        i++;
    }
    return i;
}

/* Computes the calls for the next n rows, whose frames have been found, and moves on. */
static STATUS compute_rows(Op *op, const Chunk *page, uint32_t first, uint32_t n)
{
    WindowState *s = op->state;
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        TRY(window_values(op, &s->calls[i], page, first, n, &s->results->columns[i]));
    }
    s->at += n;
    s->frames.places += n;
    s->frames.n_places -= n;
    return ST_OK;
}

/* The next rows of one page of the buffer, until their results are many bytes. Their columns are looked at where they lie. */
static STATUS give_rows(Op *op, uint64_t end)
{
    WindowState *s = op->state;
    uint32_t first, n = 0;
    TRY(window_find(&s->buffer, &s->out, s->at, &first));
    const Chunk *page = s->out.page;
    if (s->frames.n_places == 0) {
        TRY(window_frames_find(op, page, first, (uint32_t)MIN(end - s->at, page->count - first)));
    }
    const bool goes_by_frames = may_make_long_values(op);
    chunk_reset(s->results);
    do {
        const uint32_t more = goes_by_frames ? rows_of_one_frame(s, s->frames.n_places) : s->frames.n_places;
        TRY(compute_rows(op, page, first + n, more));
        n += more;
    } while (s->frames.n_places > 0 && !chunk_owns_many_bytes(s->results));
    fill_out(op, page, first, n);
    return ST_OK;
}

static Status window_step(Op *op, const Chunk *in, ExecAnswer *out_answer)
{
    WindowState *s = op->state;
    Status st =
        s->started ? ST_OK : window_frames_start(op); /* offsets that make no sense are errors without rows, too */
    s->started = true;
    if (st == ST_OK && in != NULL) {
        s->rest = *in;
        st = chunk_rows(in) > 0 ? take_rest(op) : ST_OK;
    }
    while (st == ST_OK && chunk_rows(&s->rest) > 0 && s->at >= ready(op)) {
        st = take_rest(op);
    }
    if (st != ST_OK) {
        return st;
    }
    uint64_t end = ready(op);
    if (s->at < end) {
        *out_answer = EXEC_OUTPUT;
        return give_rows(op, end);
    }
    *out_answer = op->ended[0] ? EXEC_DONE : EXEC_INPUT;
    bool few = s->look == LOOK_NOWHERE && op->wanted < UINT32_MAX - s->ahead;
    op->child[0]->wanted = few ? op->wanted + (uint32_t)s->ahead : UINT32_MAX;
    return op->ended[0] || s->buffer.end == 0 ? ST_OK : window_buffer_forget(&s->buffer, window_frames_keep(s));
}

static Status window_restart(Op *op)
{
    WindowState *s = op->state;
    window_buffer_clear(&s->buffer);
    window_frames_restart(&s->frames);
    changes_restart(&s->changes);
    op_exprs_restart(&s->inputs);
    for (uint32_t i = 0; i < s->node->n_calls; i++) {
        if (s->calls[i].aggregate != NULL) {
            window_aggregate_restart(s->calls[i].aggregate);
        }
    }
    s->at = s->last_partition = s->last_peers = 0;
    s->started = false;
    s->rest = (Chunk){0};
    s->has_seen_next = false;
    s->next_mark = 0;
    return ST_OK;
}

static void window_end(Op *op)
{
    WindowState *s = op->state;
    if (s->node == NULL) {
        return;
    }
    for (uint32_t i = 0; i < s->node->n_calls && s->calls != NULL; i++) {
        window_aggregate_end(&s->calls[i]);
        window_reader_end(&s->calls[i].reader);
    }
    window_reader_end(&s->out);
    window_frames_end(&s->frames);
    changes_end(&s->changes);
    op_exprs_end(&s->inputs);
    window_buffer_end(&s->buffer);
    if (s->results != NULL) {
        chunk_done(s->results);
    }
}

const OpClass op_window = {
    .state_bytes = sizeof(WindowState),
    .open = window_open,
    .step = window_step,
    .restart = window_restart,
    .end = window_end,
};
