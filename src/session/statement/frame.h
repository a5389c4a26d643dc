/*
 * session/statement/frame.h: runs statements inside another statement, much as PostgreSQL's SPI does.
 *
 * Key idea: whoever runs SQL on behalf of a statement (a foreign key's action, a DO block, REFRESH, a check of existing
 * rows) pushes a frame. The frame says once whose privileges count, what names mean, what the statements see and
 * whether they can be undone alone. Popping it restores all of that, whatever happened in between.
 *
 * Invariants
 *  R1  Frames are popped in the reverse order of their pushes (frame_pop).
 *  R2  While a frame is on top, cx->arena is its arena. What is allocated there ends with the frame.
 *  R3  A frame settles only the constraint events that were queued since its push (references_settle).
 *  R4  A frame inside a restricted one is restricted, and one inside a definition is part of the definition.
 *      A function's frame is not restricted.
 *  R5  A FRAME_VOLATILE or FRAME_READ_ONLY frame may be pushed in the middle of any statement, even by a kernel. After
 *      its pop that statement reads by the snapshot and command number that it had.
 */
#ifndef RDB_SESSION_STATEMENT_FRAME_H
#define RDB_SESSION_STATEMENT_FRAME_H

#include "session/services.h"

enum { FRAME_DEPTH_MAX = 10000 };

typedef struct Frame Frame;

/* What the statements of a frame see. */
typedef enum FrameSnapshot {
    FRAME_SEES_NEWEST,   /* all committed rows and all own changes, at any isolation level */
    FRAME_SEES_SNAPSHOT, /* the transaction's snapshot and all own changes */
    FRAME_REFUSES_NEWER, /* the newest rows, but one that the transaction's snapshot does not have fails with 40001 */
    /* The others are for frame_statement.h. */
    FRAME_AS_CLIENT, /* each statement takes its snapshot as if the client had sent it: for commands (DO, CALL) */
    FRAME_VOLATILE,  /* the same for a function or a trigger (R5) */
    FRAME_READ_ONLY, /* a STABLE or IMMUTABLE function sees what its caller sees, and changes nothing (R5) */
} FrameSnapshot;

typedef struct FrameOptions {
    FrameSnapshot snapshot;
    Oid role;          /* whose privileges the functions in its statements have; 0 = unchanged */
    bool becomes_user; /* `role` is also current_user */
    Oid author;        /* its statements contain stored text of an object that this role owns; 0 = none */
    bool catalog_path; /* the search path is pg_catalog alone while its statements run */
    /*
     * The engine wrote the statements: their names are looked up in pg_catalog, no privilege on their relations is
     * needed, and functions in them cannot change settings.
     */
    bool internal;
    bool defines; /* a definition, which reads under its locks: SERIALIZABLE does not record the reads */
    /* Its changes can be undone alone. As FRAME_AS_CLIENT it is a part of its parent, and read-only if that is. */
    bool savepoint;
    bool ends_transactions; /* FRAME_AS_CLIENT: it may run COMMIT and ROLLBACK, if all frames below it may */
    bool serves_key;        /* a check or action of a foreign key */
    bool leaves_events;     /* the enclosing frame settles its constraint events, so a cascade needs no recursion */
    bool without_triggers;  /* frame_execute fires none, and the actions of foreign keys are all NO ACTION */
    bool stored_rows;       /* its statements are not cut: they mean the rows that this group has, strays included */
    bool is_restoring_call; /* restoring_call has pushed it, and undoes it if its code borrows privileges */
    /* A materialized view that its statements may change; they need `role`'s privileges even if internal. */
    Oid refreshed;
    bool refreshes_query;       /* in FROM, the name of `refreshed` stands for its query */
    const GivenRelations *over; /* relations that the statements know by names of their own; NULL = none */
    /* Appends where the routine stands, as lines of an error's CONTEXT (frame_call_stack); may be NULL. */
    void (*describe)(void *arg, StrBuf *out);
    void *describe_arg;
} FrameOptions;

/* Takes the rows of a statement, a chunk at a time; the chunk is valid during the call. */
typedef struct ChunkSink {
    Status (*take)(void *arg, const PhysicalPlan *plan, const Chunk *chunk);
    void *arg;
} ChunkSink;

typedef struct FrameCounts {
    uint64_t rows;    /* that the statement returned */
    uint64_t changed; /* that it inserted, updated or deleted */
} FrameCounts;

/*
 * Pushes a frame with these options, in which nested statements then run. Fails with 54001 beyond FRAME_DEPTH_MAX
 * frames, or when the stack is nearly used up.
 */
STATUS frame_push(Session *s, const FrameOptions *options, Frame **out_frame);

/*
 * Pops and frees the top frame `f`, and restores the role, search path and snapshot. `st` is the status of what ran in
 * it. Its savepoint is released, after a rollback to it if `st` is a failure. Returns `st`, or the failure to release.
 */
STATUS frame_pop(Frame *f, Status st);

/*
 * Rolls back to the savepoint of the top frame `f` and clears s->error, for a caller that catches the error. The caller
 * then pops the frame with the status that this returns.
 */
STATUS frame_undo(Frame *f);

/*
 * Returns a valid plan of the statement that may be executed in the frame. The frame is FRAME_SEES_NEWEST,
 * FRAME_SEES_SNAPSHOT or FRAME_REFUSES_NEWER. The caller releases the plan with plan_drop.
 */
STATUS frame_plan(Frame *f, Statement *st, Plan **out_plan);

/* Executes a plan to its end in the frame, and passes its rows to `sink`, which may be NULL. */
STATUS frame_execute(Frame *f, Plan *p, const ExprParam *params, uint32_t n_params, const ChunkSink *sink,
                     FrameCounts *out_counts);

/*
 * Executes a plan to its end without a sink, and caches its executor for the next run. It is for a plan that runs many
 * times in frames with the same options.
 */
STATUS frame_execute_often(Frame *f, Plan *p, const ExprParam *params, uint32_t n_params, FrameCounts *out_counts);

/* Receives the values of one row as texts. A value whose p is NULL is SQL's NULL. */
typedef Status FrameRow(void *arg, const Str *values, uint32_t n);

/*
 * Runs one statement that the engine wrote, in an internal frame of its own. `options`, `row` and `out_counts` may be
 * NULL.
 */
STATUS frame_query(Session *s, const FrameOptions *options, const char *sql, FrameRow *row, void *arg,
                   FrameCounts *out_counts);

/*
 * Runs a statement as frame_query does, but formats times and floats so that parsing the texts gives the same values.
 */
STATUS frame_query_exactly(Session *s, const char *sql, FrameRow *row, void *arg);

#endif
