/*
 * copy/copy_ahead.c: COPY FROM on several threads.
 *
 * Key idea: the session's thread only finds where lines end, and collects them in blocks, each the lines of one chunk. When a
 * group of blocks is complete there is a round: other threads make rows of its lines, while the session's thread inserts the
 * rows of the group before, and then helps them.
 *
 * Invariants
 *  A1  Other threads run only within a round, and the buffer does not change during one.
 *  A2  A reader reports nothing. It gives up a block at anything unusual, and the session's thread then takes the block's lines
 *      one by one, when their turn has come. So rows, errors and notices are those of one thread, in the same order.
 *  A3  While lines are ahead, in.rows is empty.
 */
#include "base/cache.h"
#include "base/minmax.h"
#include "base/testing/code_paths.h"
#include "base/helper_ctx.h"
#include "base/testing/threshold.h"
#include "copy/copy_int.h"
#include "os/crew.h"
#include "types/datetime/timezone.h"
#include "types/ops.h"

enum {
    GROUP_BLOCKS = 4, /* inserting is the longer part, so more readers than this would only wait */
    GROUP_BYTES = 2 << 20,
    FIRST_LINE = 4 * VECTOR_SIZE,    /* a shorter input is not worth the memory */
    BUFFER_BYTES = 16 * GROUP_BYTES, /* at worst: two groups, as much again before compaction, and the room to grow */
    ARENA_BYTES = 4096,
};

typedef struct AheadBlock {
    alignas(CACHE_LINE_BYTES) Chunk rows;
    CopyRowAt *lines;
    uint32_t n_lines;
    bool is_read; /* `rows` has a row for each line */
} AheadBlock;

typedef struct AheadGroup {
    AheadBlock blocks[GROUP_BLOCKS];
    uint32_t n_full;          /* the block behind these is being filled */
    uint64_t settings_serial; /* under which it was read */
} AheadGroup;

typedef struct Reader {
    alignas(CACHE_LINE_BYTES) Ctx cx;
    Error err;
    GuardOwner guard;
    Arena batch;
    Arena block; /* scratch of copy_line_fields */
} Reader;

typedef struct CopyAhead {
    AheadGroup groups[2];
    Reader readers[1 + GROUP_BLOCKS];
    AheadGroup *read, *filling; /* in the order of their lines */
    Copy *copy;
    Arena arena;
    bool is_futile; /* triggers change the settings, so that blocks are read twice */
    /* Of a round. A trigger may change the session's facts meanwhile. */
    SessionFacts facts;
    TimeZone timezone;
    _Atomic uint32_t next_block;
    Status inserted;
} CopyAhead;

/* ---- whether ---- */

/* Types whose input neither asks the catalog nor tells the session anything. */
static bool reads_alone(Oid type)
{
    static const Oid types[] = {OID_BOOL, OID_BYTEA,   OID_CHAR,   OID_NAME,      OID_INT2,        OID_INT4,
                                OID_INT8, OID_OID,     OID_FLOAT4, OID_FLOAT8,    OID_NUMERIC,     OID_MONEY,
                                OID_TEXT, OID_VARCHAR, OID_BPCHAR, OID_DATE,      OID_TIME,        OID_TIMETZ,
                                OID_UUID, OID_JSON,    OID_JSONB,  OID_TIMESTAMP, OID_TIMESTAMPTZ, OID_INTERVAL,
                                OID_INET, OID_CIDR,    OID_BIT,    OID_VARBIT};
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (type == types[i] || type == type_array(types[i])) {
            return true;
        }
    }
    return type_traits(type_element(type) != 0 ? type_element(type) : type)->parses_in_parallel;
}

uint64_t copy_ahead_first_line(const Copy *c)
{
    bool may = c->env.parallel.helpers > 0 && c->o.format != COPY_BINARY && c->n_columns > 0 && c->o.marker.p == NULL;
    for (uint32_t i = 0; may && i < c->n_columns; i++) {
        may = reads_alone(c->columns[i].type.oid) && (c->in.skip.domains == NULL || c->in.skip.domains[i] == NULL);
    }
    return !may                     ? UINT64_MAX
           : c->env.parallel.forced ? 2
                                    : 1 + threshold_scaled(c->env.threshold_divisor, FIRST_LINE - 1);
}

/* ---- life ---- */

static bool has_memory(const Copy *c)
{
    const size_t block_bytes = c->env.vector_size * (c->n_columns * sizeof(StrView) + sizeof(CopyRowAt));
    const size_t wanted = 2 * GROUP_BLOCKS * block_bytes + (c->env.parallel.forced ? 0 : BUFFER_BYTES);
    return budget_surplus(c->s->cx.budget) >= wanted;
}

static bool make_blocks(CopyAhead *a)
{
    const Copy *c = a->copy;
    ValueType *types = ARENA_ARRAY(&a->arena, ValueType, c->n_columns);
    bool made = types != NULL;
    for (uint32_t i = 0; made && i < c->n_columns; i++) {
        types[i] = c->columns[i].type;
    }
    for (uint32_t i = 0; made && i < 2 * GROUP_BLOCKS; i++) {
        AheadBlock *block = &a->groups[i / GROUP_BLOCKS].blocks[i % GROUP_BLOCKS];
        block->lines = ARENA_ARRAY(&a->arena, CopyRowAt, c->env.vector_size);
        made = block->lines != NULL && chunk_init(&block->rows, types, c->n_columns, c->env.vector_size, &a->arena);
    }
    return made;
}

/* False: memory is short, which is no error. */
static bool open_ahead(Copy *c)
{
    Budget *budget = c->s->cx.budget;
    CopyAhead *a = has_memory(c) ? mem_alloc_aligned(budget, sizeof *a, CACHE_LINE_BYTES) : NULL;
    if (a == NULL) {
        return false;
    }
    memset(a, 0, sizeof *a);
    a->copy = c;
    a->read = &a->groups[0];
    a->filling = &a->groups[1];
    arena_init(&a->arena, budget, ARENA_BYTES);
    for (size_t i = 0; i < ARRAY_LEN(a->readers); i++) {
        arena_init(&a->readers[i].batch, budget, ARENA_BYTES);
        arena_init(&a->readers[i].block, budget, ARENA_BYTES);
    }
    c->in.ahead = a;
    if (!make_blocks(a)) {
        copy_ahead_done(c);
    }
    return c->in.ahead != NULL;
}

void copy_ahead_done(Copy *c)
{
    CopyAhead *a = c->in.ahead;
    if (a == NULL) {
        return;
    }
    for (uint32_t i = 0; i < 2 * GROUP_BLOCKS; i++) {
        chunk_done(&a->groups[i / GROUP_BLOCKS].blocks[i % GROUP_BLOCKS].rows);
    }
    for (size_t i = 0; i < ARRAY_LEN(a->readers); i++) {
        arena_done(&a->readers[i].batch);
        arena_done(&a->readers[i].block);
    }
    arena_done(&a->arena);
    mem_free(c->s->cx.budget, a, sizeof *a);
    c->in.ahead = NULL;
}

/* ---- reading, on any thread ---- */

static Str line_at(const Copy *c, const CopyRowAt *at)
{
    return (Str){c->in.buffer.p + at->at, at->len};
}

static bool read_fields(const Copy *c, FnCtx *fx, const CopyField *fields, bool has_backslash, Chunk *rows)
{
    for (uint32_t i = 0; i < c->n_columns; i++) {
        const CopyColumn *column = &c->columns[i];
        Str text = fields[i].text;
        if (has_backslash && text.p != NULL && !copy_is_utf8(text)) {
            return false;
        }
        text = column->flags != 0 ? copy_forced(c, column, text) : text;
        if (copy_read_value(fx, column, text, &rows->columns[i], rows->count) != ST_OK) {
            return false;
        }
    }
    rows->count++;
    return true;
}

static bool read_block(const CopyAhead *a, Reader *r, AheadBlock *block)
{
    const Copy *c = a->copy;
    const CopyRowAt *last = &block->lines[block->n_lines - 1];
    const Str all = {c->in.buffer.p + block->lines[0].at, last->at + last->len - block->lines[0].at};
    const CopyLines format = {.o = &c->o};
    FnCtx fx = {.cx = &r->cx, .arena = &r->batch, .facts = &a->facts};
    size_t longest = 0;
    for (uint32_t i = 0; i < block->n_lines; i++) {
        longest = MAX(block->lines[i].len, longest);
    }
    char *scratch = arena_alloc(&r->block, longest + 1);
    CopyField *fields = ARENA_ARRAY(&r->block, CopyField, c->n_columns);
    bool is_good = scratch != NULL && fields != NULL && copy_is_utf8(all);
    for (uint32_t i = 0; is_good && i < block->n_lines; i++) {
        const CopyRowAt *at = &block->lines[i];
        bool is_unterminated;
        const uint32_t n = copy_line_fields(&format, line_at(c, at), at->has_backslash, scratch, fields, c->n_columns,
                                            &is_unterminated);
        is_good = n == c->n_columns && !is_unterminated && read_fields(c, &fx, fields, at->has_backslash, &block->rows);
    }
    return is_good;
}

static Status read_blocks(CopyAhead *a, Reader *r)
{
    /* Relaxed: a number is all that is handed over, and crew_run orders the rest. */
    for (uint32_t i; (i = atomic_fetch_add_explicit(&a->next_block, 1, memory_order_relaxed)) < a->filling->n_full;) {
        AheadBlock *block = &a->filling->blocks[i];
        err_clear(&r->err);
        block->is_read = read_block(a, r, block);
        arena_reset(&r->batch);
        arena_reset(&r->block);
    }
    return ST_OK;
}

/* ---- inserting, on the session's thread ---- */

static void go_to_line(CopyFrom *in, const CopyRowAt *at)
{
    in->at = at->at;
    in->lines.number = at->line;
    in->lines.first = at->first;
    in->lines.scan.has_backslash = at->has_backslash;
}

static Status take_one_by_one(Copy *c, const AheadBlock *block)
{
    for (uint32_t i = 0; i < block->n_lines; i++) {
        go_to_line(&c->in, &block->lines[i]);
        TRY(copy_take_line(c, line_at(c, &block->lines[i])));
    }
    return ST_OK;
}

static void swap_with_current(CopyFrom *in, AheadBlock *block)
{
    const Chunk rows = in->rows;
    CopyRowAt *row_at = in->row_at;
    in->rows = block->rows;
    in->row_at = block->lines;
    block->rows = rows;
    block->lines = row_at;
}

static Status feed_rows(Copy *c, AheadBlock *block)
{
    ASSERT(c->in.rows.count == 0 && block->rows.count == block->n_lines);
    for (uint32_t i = 0; i < block->n_lines; i++) {
        if (UNLIKELY(block->lines[i].first != block->lines[i].line)) {
            go_to_line(&c->in, &block->lines[i]);
            copy_inspect_line(c, line_at(c, &block->lines[i]));
        }
    }
    swap_with_current(&c->in, block);
    const Status st = GUARDED(&c->s->cx, copy_feed(c)); /* the block's memory must not stay in its place */
    swap_with_current(&c->in, block);
    return st;
}

static void empty_block(AheadBlock *block)
{
    chunk_reset(&block->rows);
    block->n_lines = 0;
    block->is_read = false;
}

static Status insert_group(CopyAhead *a, AheadGroup *group)
{
    Copy *c = a->copy;
    for (uint32_t i = 0; i < group->n_full; i++) {
        AheadBlock *block = &group->blocks[i];
        a->is_futile |= group->settings_serial != settings_serial(c->s->settings);
        if (block->is_read && !a->is_futile) {
            TRY(feed_rows(c, block));
        } else {
            TRY(take_one_by_one(c, block));
            TRY(copy_feed(c)); /* A3, if rows were skipped */
        }
        empty_block(block);
    }
    group->n_full = 0;
    return ST_OK;
}

/* ---- rounds ---- */

static void run_task(void *arg, uint32_t task, bool by_caller)
{
    CopyAhead *a = arg;
    Reader *r = &a->readers[task];
    if (task == 0) {
        ASSERT(by_caller);
        a->inserted = GUARDED(&a->copy->s->cx, insert_group(a, a->read));
    }
    (void)GUARDED(&r->cx, read_blocks(a, r)); /* a failed assertion stays in r->guard */
}

static void prepare_readers(CopyAhead *a)
{
    const Copy *c = a->copy;
    const Ctx *cx = &c->s->cx;
    a->facts = *c->env.facts;
    a->facts.names = NULL;
    a->facts.client_converter = NULL;
    a->facts.session = NULL;
    if (a->facts.timezone != NULL) {
        a->timezone = *a->facts.timezone;
        a->facts.timezone = &a->timezone;
    }
    a->filling->settings_serial = settings_serial(c->s->settings);
    atomic_store_explicit(&a->next_block, 0, memory_order_relaxed); /* relaxed: crew_run orders it */
    for (size_t i = 0; i < ARRAY_LEN(a->readers); i++) {
        Reader *r = &a->readers[i];
        r->cx = helper_ctx(cx, &r->err, &r->batch, &r->guard);
    }
}

/* Inserts the group that has been read, and reads the full blocks of the other. They change places. */
static Status run_round(CopyAhead *a)
{
    COUNT_PATH(parallel_copy);
    const ExecParallel *parallel = &a->copy->env.parallel;
    Ctx *cx = &a->copy->s->cx;
    const uint32_t helpers = MIN(parallel->helpers, a->filling->n_full);
    prepare_readers(a);
    crew_run(parallel->crew, parallel->helpers_of_engine, 1 + helpers, run_task, a);
    for (uint32_t i = 0; i <= helpers; i++) {
        if (a->readers[i].guard.failed) {
            *cx->guard = a->readers[i].guard;
            return guard_error(cx);
        }
    }
    TRY(a->inserted);
    AheadGroup *emptied = a->read;
    a->read = a->filling;
    a->filling = emptied;
    return ST_OK;
}

/* The last block is not full, so its rows wait in in.rows for more. */
static Status finish_all(CopyAhead *a)
{
    ASSERT(a->filling->n_full < GROUP_BLOCKS);
    AheadBlock *last = &a->filling->blocks[a->filling->n_full];
    TRY(a->filling->n_full > 0 ? run_round(a) : ST_OK);
    TRY(insert_group(a, a->read));
    TRY(take_one_by_one(a->copy, last));
    empty_block(last);
    return ST_OK;
}

/* Earlier lines become the current one for a while. */
static Status in_the_past(CopyAhead *a, Status (*fn)(CopyAhead *a))
{
    CopyFrom *in = &a->copy->in;
    const CopyLines lines = in->lines;
    const size_t at = in->at;
    TRY(fn(a));
    in->lines = lines;
    in->at = at;
    return ST_OK;
}

Status copy_ahead_catch_up(Copy *c)
{
    return c->in.ahead != NULL ? in_the_past(c->in.ahead, finish_all) : ST_OK;
}

static Status go_on_alone(Copy *c, Str line)
{
    TRY(copy_ahead_catch_up(c));
    copy_ahead_done(c);
    c->in.ahead_from_line = UINT64_MAX;
    return copy_take_line(c, line);
}

Status copy_ahead_take_line(Copy *c, Str line)
{
    CopyFrom *in = &c->in;
    ASSERT(in->rows.count == 0);
    if (UNLIKELY(in->ahead == NULL ? !open_ahead(c) : in->ahead->is_futile)) {
        return go_on_alone(c, line);
    }
    if (UNLIKELY(line.len > COPY_CHUNK_BYTES)) { /* several of its kind would take too much memory */
        TRY(copy_ahead_catch_up(c));
        return copy_take_line(c, line);
    }
    AheadGroup *group = in->ahead->filling;
    AheadBlock *block = &group->blocks[group->n_full];
    block->lines[block->n_lines++] = (CopyRowAt){.line = in->lines.number,
                                                 .at = in->at,
                                                 .len = line.len,
                                                 .first = in->lines.first,
                                                 .has_backslash = in->lines.scan.has_backslash};
    if (block->n_lines < block->rows.capacity && in->at - block->lines[0].at <= COPY_CHUNK_BYTES) {
        return ST_OK;
    }
    group->n_full++;
    const bool is_complete = group->n_full == GROUP_BLOCKS || in->at - group->blocks[0].lines[0].at > GROUP_BYTES;
    return is_complete ? in_the_past(in->ahead, run_round) : ST_OK;
}

/* ---- the buffer ---- */

size_t copy_ahead_first_byte(const CopyFrom *in)
{
    const CopyAhead *a = in->ahead;
    const AheadBlock *first = a == NULL ? NULL : &(a->read->n_full > 0 ? a->read : a->filling)->blocks[0];
    return first != NULL && first->n_lines > 0 ? first->lines[0].at : in->at;
}

void copy_ahead_moved(CopyFrom *in, size_t bytes)
{
    for (uint32_t i = 0; in->ahead != NULL && i < 2 * GROUP_BLOCKS; i++) {
        AheadBlock *block = &in->ahead->groups[i / GROUP_BLOCKS].blocks[i % GROUP_BLOCKS];
        for (uint32_t k = 0; k < block->n_lines; k++) {
            block->lines[k].at -= bytes;
        }
    }
}
