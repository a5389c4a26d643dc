/*
 * http/service.c: the life of what all HTTP connections share.
 */
#include "http/http_int.h"

enum { REQUEST_IDS_MAX = 16384 };

static void close_service(void *state)
{
    HttpService *h = state;
    if (h->grpc_state != NULL) {
        h->options.grpc_service->close(h->grpc_state);
    }
    pool_done(&h->pool);
    anonymous_done(&h->anonymous);
    memo_done(&h->request_ids);
    mem_free(server_budget(h->server), h, sizeof *h);
}

static Status open_service(Server *s, const void *options, Error *err, void **out_state)
{
    HttpService *h = mem_alloc0(server_budget(s), sizeof *h);
    if (h == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    h->server = s;
    h->options = *(const HttpOptions *)options;
    pool_init(&h->pool, server_budget(s));
    anonymous_init(&h->anonymous);
    memo_init(&h->request_ids, server_budget(s), REQUEST_IDS_MAX, 0);
    const ServerService *grpc = h->options.grpc_service;
    const Status st = grpc != NULL ? grpc->open(s, NULL, err, &h->grpc_state) : ST_OK;
    if (st != ST_OK) {
        close_service(h);
        return st;
    }
    *out_state = h;
    return ST_OK;
}

static bool tick(void *state)
{
    HttpService *h = state;
    const bool grpc_is_busy = h->grpc_state != NULL && h->options.grpc_service->tick(h->grpc_state);
    return pool_expire(&h->pool) || grpc_is_busy;
}

static void close_idle_sessions(void *state)
{
    pool_close_idle(&((HttpService *)state)->pool);
}

const ServerService HTTP_SERVICE = {
    .open = open_service, .tick = tick, .close_idle_sessions = close_idle_sessions, .close = close_service};
