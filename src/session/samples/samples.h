/*
 * session/samples/samples.h: the history of an engine's metrics and top statements (README.md). Private to session.
 */
#ifndef RDB_SESSION_SAMPLES_H
#define RDB_SESSION_SAMPLES_H

#include "session/core.h"

/* Does nothing unless the engine is a server's and metrics_history_interval is set. */
STATUS sampler_start(Engine *e, Error *err);
/* No session is left. With `saves` the interval that has begun becomes the last sample. */
void sampler_stop(Engine *e, bool saves);

/* EngineStats.sampler_state. Without a sampler it stays SAMPLER_BUSY. */
typedef enum SamplerState {
    SAMPLER_BUSY,   /* a client has worked in this interval */
    SAMPLER_QUIET,  /* none has yet */
    SAMPLER_ASLEEP, /* none has for a whole interval, and the thread waits without a timeout */
} SamplerState;

void sampler_note_first_request(Engine *e);
/* Call it once the session shows as active: a sampler that ends its interval meanwhile then sees the session. */
static inline void sampler_note_request(const Session *s)
{
    /* Relaxed: the session's activity_lock orders this after the sampler's store, or its census after the request. */
    if (UNLIKELY(atomic_load_explicit(&s->engine->stats.sampler_state, memory_order_relaxed) != SAMPLER_BUSY) &&
        !s->own->options.internal) {
        sampler_note_first_request(s->engine);
    }
}

void samples_register(Registry *registry);
/* Appends the text of a sampled statement, at any nesting. ST_END: no file has all of it. Checks no privileges. */
STATUS samples_find_text(Session *s, const StatementKey *key, StrBuf *out);

#endif
