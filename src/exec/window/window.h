/*
 * exec/window/window.h: window functions. Private.
 *
 * Rows come in the order of the window: partition after partition, peers (rows with equal ORDER BY keys) side by side. They are numbered from
 * 0 over all partitions, and everything below speaks of rows by their numbers. Each row goes into a buffer with what the calls need of it,
 * and a mark where a partition or a group of peers begins. It can be given out when the buffer has seen as far ahead as the calls look.
 *
 *   window.c            the operator
 *   window_buffer.c     the rows that came, from the first one that is still needed
 *   window_frame.c      where each row stands: its partition, peers and frame
 *   window_value.c      the functions of windows alone: ranks, lag, first_value ...
 *   window_aggregate.c  aggregates over frames
 */
#ifndef RDB_EXEC_WINDOW_H
#define RDB_EXEC_WINDOW_H

#include "exec/collect.h"

/* ---- the buffer ---- */

typedef struct WindowBuffer {
    Op *op;
    RowStore *rows;
    RowStore *spare;  /* empty; takes over when most rows of the other are not needed any more */
    uint64_t first;   /* number of the first row in it */
    uint64_t end;     /* rows that have come */
    uint32_t version; /* readers look anew when it has changed */
} WindowBuffer;

/* A place in the buffer: looking at rows near the last one costs next to nothing. Zeroed at first. */
typedef struct WindowReader {
    RowReader reader;
    const Chunk *page; /* NULL: none */
    uint64_t first;    /* number of its first row */
    uint32_t version;
} WindowReader;

STATUS window_buffer_open(WindowBuffer *b, Op *op, const ValueType *types, uint32_t n_columns);
void window_buffer_clear(WindowBuffer *b);
void window_buffer_end(WindowBuffer *b); /* also after a failed open, or none; after all window_reader_end */
STATUS window_buffer_add(WindowBuffer *b, const Vector *const *columns, const uint16_t *sel, uint32_t n);
/* Rows before this one are not asked for again. */
STATUS window_buffer_forget(WindowBuffer *b, uint64_t before);

STATUS window_load(WindowBuffer *b, WindowReader *r, uint64_t row);
void window_reader_end(WindowReader *r);
/* r->page has the row at *out_at. Valid until rows are added, or r is used for another one. */
MUST_CHECK static inline Status window_find(WindowBuffer *b, WindowReader *r, uint64_t row, uint32_t *out_at)
{
    Status st = ST_OK;
    if (r->version != b->version || r->page == NULL || row - r->first >= r->page->count) { /* before it: wraps */
        st = window_load(b, r, row);
    }
    *out_at = (uint32_t)(row - r->first);
    return st;
}

/* ---- where rows stand ---- */

/* Rows from .. to - 1; none unless from < to. */
typedef struct WindowSpan {
    uint64_t from, to;
} WindowSpan;

static inline bool span_is_empty(const WindowSpan *s)
{
    return s->from >= s->to;
}

typedef struct WindowPlace {
    WindowSpan partition; /* `to` is the end only if the window looks as far (LOOK_PARTITION) */
    WindowSpan peers;     /* likewise (LOOK_PEERS) */
    WindowSpan frame;     /* without regard to EXCLUDE */
    uint64_t group;       /* groups of peers before this one in the partition */
} WindowPlace;

/* How far ahead of a row the calls look. */
typedef enum WindowLook { LOOK_NOWHERE, LOOK_PEERS, LOOK_PARTITION } WindowLook;

/* One end of the frame. */
typedef struct WindowBound {
    const PhysicalInRange *in_range;
    OpExprs offset;
    int64_t rows; /* or groups */
    Vector value; /* RANGE: the offset, a constant */
    Vector in;    /* what in_range answers */
    bool preceding;
    /* GROUPS and RANGE: a row that was found last; the next one is not before it. */
    WindowReader reader;
    uint64_t at;
    uint64_t group; /* of that row */
} WindowBound;

typedef struct WindowFrames {
    WindowBound start, end;
    WindowPlace now;    /* of the row looked at last */
    WindowReader ahead; /* for the end of the peers */
    uint64_t *begins;   /* partitions that have begun behind that row: numbers of their first rows */
    uint32_t n_begins;
    uint32_t next_begin; /* the first of them that is behind it */
    Arena scratch;
    bool has_frame;      /* some call asks for frames, */
    bool has_peers;      /* or for the end of the peers, */
    bool reads_frame;    /* or for rows of the frame again and again, not just for those that are new in it */
    WindowPlace *place_room; /* [capacity] */
    WindowPlace *places;     /* in place_room: of the rows from WindowState.at on */
    uint32_t n_places;
} WindowFrames;

/* ---- calls ---- */

/* An extension's window function is an aggregate over the partition that is finalized once for each row, in order. */
static inline bool window_takes_partition(const PhysicalWindowCall *c)
{
    return c->fn == WINDOW_AGGREGATE && c->aggregate.fn->kind == 'w';
}

/* An aggregate over rows that are added at their end. */
typedef struct WindowFold {
    char *state;
    WindowSpan rows;
    Arena arena; /* of the state */
} WindowFold;

/* An aggregate over rows that are added at their end and taken off at their beginning: see window_aggregate.c. */
typedef struct WindowSlide {
    WindowFold back;
    WindowSpan front;
    char *blocks; /* states, for each block of the front: from its first row to the front's end */
    uint32_t n_blocks, blocks_max;
    Arena blocks_arena;
    char *rows; /* states, for each row of `in_rows`: likewise */
    WindowSpan in_rows;
    Arena rows_arena;
} WindowSlide;

typedef struct WindowAggregate {
    WindowFold fold;
    WindowSlide slides[2]; /* before and behind what is excluded */
    WindowFold sum;        /* of them */
    uint32_t *group;
    uint16_t *filtered;
} WindowAggregate;

typedef struct WindowCall {
    const PhysicalWindowCall *call;
    uint32_t arg;    /* column of the buffer with the first argument */
    uint32_t filter; /* likewise; 0 = none */
    WindowReader reader;
    WindowAggregate *aggregate; /* NULL: another function */
    /* ntile: */
    uint64_t tiles; /* 0: not known yet in this partition */
    uint64_t first; /* the row that told */
} WindowCall;

/* Columns of the buffer: marks (see changes_mark), inputs behind the keys, then columns of the child. */
typedef struct WindowState {
    const PhysicalWindow *node;
    OpExprs inputs;
    Chunk rest; /* the rows of the last input that are not in the buffer yet */
    uint16_t *rest_sel;
    bool has_seen_next; /* the keys of the first row of `rest` have been compared with those before, */
    uint8_t next_mark;  /* with this result */
    KeyChanges changes;
    uint8_t *marks;
    const Vector **columns; /* of the buffer, for adding */
    uint32_t *passed;       /* the child's columns in it; n_passed many */
    uint32_t n_passed;
    uint32_t *out_columns; /* for each output column its place in the buffer, or UINT32_MAX - number of a call */
    WindowBuffer buffer;
    WindowReader out; /* the page being given out */
    WindowFrames frames;
    WindowCall *calls;
    Chunk *results;      /* of the calls, by row of that page */
    uint16_t *ascending; /* 0, 1, 2 ... */
    WindowLook look;
    uint64_t last_partition, last_peers; /* first rows of the last ones that have begun */
    uint64_t at;                         /* the next row to be given out */
    bool started;
    uint64_t ahead; /* `lead` looks so many rows ahead, besides */
    uint64_t back;  /* calls look so many rows back, besides their frames; UINT64_MAX: to the partition's start */
} WindowState;

STATUS window_frames_open(Op *op);
void window_frames_restart(WindowFrames *f);
void window_frames_end(WindowFrames *f);
/* The offsets, before the first row. 22004, 22013. */
STATUS window_frames_start(Op *op);
/* A partition begins with this row. */
void window_frames_begin(WindowFrames *f, uint64_t row);
/* frames.places of n rows from s->at on, which are at `first` of the page. */
STATUS window_frames_find(Op *op, const Chunk *page, uint32_t first, uint32_t n);
/* No row before this one is asked for by frames of rows to come. */
uint64_t window_frames_keep(const WindowState *s);
/* The rows of the frame that are not excluded, in order: before the current row's peers, the row itself, behind them. */
void window_frame_parts(int32_t frame, const WindowPlace *p, uint64_t row, WindowSpan out[3]);

/* Results of n rows from s->at on to out, where they begin at `first`. */
STATUS window_values(Op *op, WindowCall *c, const Chunk *page, uint32_t first, uint32_t n, Vector *out);
STATUS window_aggregate_open(Op *op, WindowCall *c);
void window_aggregate_restart(WindowAggregate *a);
void window_aggregate_end(WindowCall *c);
STATUS window_aggregates(Op *op, WindowCall *c, uint32_t first, uint32_t n, Vector *out);
/* Row `to` of a result is the same as row `from`. */
void window_repeat(Vector *v, uint32_t from, uint32_t to);

#endif
