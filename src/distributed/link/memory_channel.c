/*
 * distributed/link/memory_channel.c: see memory_channel.h.
 */
#include "distributed/link/memory_channel.h"

#include "base/try.h"
#include "os/thread.h"

/* A sender waits while the other end has so many bytes to read. */
enum { QUEUED_BYTES_MAX = 2 << 20, POLL_US = 20 * 1000 };

typedef struct Piece {
    struct Piece *next;
    size_t len;
    char bytes[];
} Piece;

typedef struct End {
    Channel channel;
    struct Pair *pair;
    struct End *other;
    Piece *first, *last; /* for this end to read */
    size_t queued_bytes;
    Piece *current; /* that it has read last */
    bool is_closed;
    Cond changed;
} End;

typedef struct Pair {
    Budget *budget;
    Mutex mutex; /* RANK_LEAF: both ends, but for `current` */
    End ends[2];
} Pair;

static void free_piece(Pair *pair, Piece *piece)
{
    mem_free(pair->budget, piece, piece != NULL ? sizeof *piece + piece->len : 0);
}

static bool can_send(const End *end)
{
    return end->other->is_closed || end->other->queued_bytes < QUEUED_BYTES_MAX;
}

static bool can_receive(const End *end)
{
    return end->other->is_closed || end->first != NULL;
}

/* Returns with the mutex held, unless it fails. */
static Status lock_when(Ctx *cx, End *end, bool (*is_ready)(const End *end))
{
    Mutex *mutex = &end->pair->mutex;
    mutex_lock(mutex);
    if (is_ready(end)) {
        return ST_OK;
    }
    mutex_unlock(mutex);
    ctx_wait_begin(cx, WAIT_GROUP);
    Status st = ST_OK;
    mutex_lock(mutex);
    while (!is_ready(end) && (st = ctx_interrupted(cx)) == ST_OK) {
        (void)cond_wait_for(&end->changed, mutex, POLL_US);
    }
    mutex_unlock(mutex);
    ctx_wait_end(cx);
    TRY(st);
    mutex_lock(mutex); /* only this thread could make it unready again */
    return ST_OK;
}

static Status refuse_closed(Ctx *cx)
{
    return err_set(cx->err, ST_CONNECTION_FAILURE, "the other group has closed the connection");
}

/* Copies the parts into one piece and queues it at the other end, waiting until there is room. */
static Status end_send(Ctx *cx, Channel *c, const Str *parts, unsigned n_parts)
{
    End *end = (End *)c, *to = end->other;
    size_t len = 0;
    for (unsigned i = 0; i < n_parts; i++) {
        len += parts[i].len;
    }
    ASSERT(len <= CHANNEL_PIECE_BYTES_MAX);
    Piece *piece = mem_alloc(end->pair->budget, sizeof *piece + len);
    if (piece == NULL) {
        return ctx_nomem(cx, len);
    }
    *piece = (Piece){0};
    for (unsigned i = 0; i < n_parts; i++) {
        memcpy(piece->bytes + piece->len, parts[i].p, parts[i].len);
        piece->len += parts[i].len;
    }
    Status st = lock_when(cx, end, can_send);
    if (st == ST_OK) {
        if (to->is_closed) {
            st = refuse_closed(cx);
        } else {
            *(to->first != NULL ? &to->last->next : &to->first) = piece;
            to->last = piece;
            to->queued_bytes += len;
        }
        mutex_unlock(&end->pair->mutex);
        cond_signal(&to->changed);
    }
    if (st != ST_OK) {
        free_piece(end->pair, piece);
    }
    return st;
}

static Status end_receive(Ctx *cx, Channel *c, Str *out_piece)
{
    End *end = (End *)c;
    free_piece(end->pair, end->current);
    end->current = NULL;
    TRY(lock_when(cx, end, can_receive));
    Piece *piece = end->first;
    if (piece != NULL) {
        if (end->queued_bytes >= QUEUED_BYTES_MAX) {
            cond_signal(&end->other->changed);
        }
        end->first = piece->next;
        end->queued_bytes -= piece->len;
    }
    mutex_unlock(&end->pair->mutex);
    if (piece == NULL) {
        return refuse_closed(cx);
    }
    end->current = piece;
    *out_piece = (Str){piece->bytes, piece->len};
    return ST_OK;
}

static bool end_is_broken(Channel *c)
{
    End *end = (End *)c;
    mutex_lock(&end->pair->mutex);
    const bool is_broken = end->other->is_closed;
    mutex_unlock(&end->pair->mutex);
    return is_broken;
}

static void free_pair(Pair *pair)
{
    for (End *end = pair->ends; end < pair->ends + ARRAY_LEN(pair->ends); end++) {
        for (Piece *piece = end->first, *next; piece != NULL; piece = next) {
            next = piece->next;
            free_piece(pair, piece);
        }
        free_piece(pair, end->current);
        cond_done(&end->changed);
    }
    mutex_done(&pair->mutex);
    mem_free(pair->budget, pair, sizeof *pair);
}

static void end_close(Channel *c)
{
    End *end = (End *)c;
    Pair *pair = end->pair;
    mutex_lock(&pair->mutex);
    end->is_closed = true;
    const bool is_last = end->other->is_closed;
    cond_signal(&end->other->changed);
    mutex_unlock(&pair->mutex);
    if (is_last) {
        free_pair(pair);
    }
}

Status memory_channel_new(Budget *budget, Error *err, Channel **out_one, Channel **out_other)
{
    static const ChannelOps ops = {end_send, end_receive, end_is_broken, end_close};
    Pair *pair = mem_alloc0(budget, sizeof *pair);
    if (pair == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    pair->budget = budget;
    mutex_init(&pair->mutex, RANK_LEAF);
    for (unsigned i = 0; i < ARRAY_LEN(pair->ends); i++) {
        pair->ends[i] = (End){.channel = {&ops}, .pair = pair, .other = &pair->ends[1 - i]};
        cond_init(&pair->ends[i].changed);
    }
    *out_one = &pair->ends[0].channel;
    *out_other = &pair->ends[1].channel;
    return ST_OK;
}
