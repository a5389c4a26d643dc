/*
 * incremental/live/live_int.h: a live query from inside. Private.
 */
#ifndef RDB_INCREMENTAL_LIVE_LIVE_INT_H
#define RDB_INCREMENTAL_LIVE_LIVE_INT_H

#include "session/core.h"
#include "incremental/delta/delta.h"
#include "incremental/live/live.h"

enum { LIVE_ARENA_BYTES = 4096 };

struct Live {
    Session *session;
    Source *source;
    FeedConsumer *consumer; /* NULL: it reads no table that can be captured */
    FeedWatch watch;
    Lsn position;    /* of the result that the client has; before the first step, the client's cursor */
    bool has_result; /* a step has been made, and the fields below describe the consumer's rows */
    uint64_t stamp;
    CatReadSet routines;  /* valid until any routine changes */
    uint64_t wording;     /* of what the consumer has, like `position` */
    uint64_t definitions; /* Engine.definitions at the last run */
    uint64_t checked;     /* Engine.definitions when the role's privileges were last checked */
    bool compares;        /* the query has no delta query: it is run again, and `memory` is a bag of its rows as JSON */
    bool polls;           /* its result can change without an event, so it is run periodically */
    int64_t last_run_us;  /* monotonic */
    RowMap memory;        /* unless `compares`: the states of its aggregates' groups */
    size_t state_bytes;   /* of those states */
    /* The event: */
    Arena arena;
    ValueType text_type;
    RowSpool rows; /* as JSON */
    uint64_t next_row;
    const LogicalColumns *columns; /* during a step */
    const Str *names;              /* theirs in JSON */
    StrBuf text;
};

/* Computes LiveEvent.wording for the query, which is never 0. `columns` must be set. It is in wording.c. */
STATUS live_wording(const Live *live, const LogicalStatement *query, uint64_t *out_hash);

/* ---- result.c. All run in the step's transaction, and leave the rows of the event in `rows` ---- */

/* Sets `columns` and `names` for the step. */
STATUS live_set_columns(Live *live, const LogicalColumns *columns);
/* Forgets the rows of the event. */
void live_drop_rows(Live *live);
/* Forgets what is known of the result. */
void live_forget(Live *live);

/* Computes the whole result and the states of its groups anew, and makes a snapshot event of it. */
STATUS live_fill(Live *live, const DeltaShape *shape, LiveEvent *io_event);
/* Derives the change of the result from the reader's events, and makes an event of it. With `resumes` nothing is known
 * of the result that the events follow. ST_RETRY is as in delta.h. */
STATUS live_advance(Live *live, const DeltaShape *shape, FeedReader *reader, bool resumes, LiveEvent *io_event);
/* Runs the query. The event is a snapshot, or else the difference from the last run. */
STATUS live_compare(Live *live, const Plan *plan, bool is_snapshot, LiveEvent *io_event);

#endif
