/*
 * session/replica/reads.c: see reads.h.
 */
#include "session/replica/reads.h"

#include "session/core.h"

SessionReadState session_read_state(const Session *s)
{
    const Block *b = &s->own->block;
    const bool has_begun = s->txn != NULL;
    return (SessionReadState){
        .n_ended = b->n_ended,
        .staleness_us = 1000 * setting_i64(s->settings, SETTING_cluster_max_staleness),
        .has_begun = has_begun,
        .has_written = has_begun && txn_id(s->txn).v != 0,
        .has_failed = b->state == BLOCK_FAILED,
    };
}
