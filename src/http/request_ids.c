/*
 * http/request_ids.c: the ids of recent requests, in a cache of fixed size in which the oldest give way.
 */
#include "http/request_ids.h"
#include "http/http_int.h"

#define KEPT_US (INT64_C(24) * 3600 * 1000 * 1000)

Status http_claim_request_id(HttpExchange *x)
{
    const Principal *principal = http_principal(x);
    const Str id = http_header(x, "rustdb-request-id");
    ASSERT(principal != NULL);
    if (id.len == 0) {
        return ST_OK;
    }
    Memo *ids = &service_of(x->server)->request_ids;
    const Str parts[] = {str_from(principal->user), id};
    const MemoKey key = memo_key(ids, parts, ARRAY_LEN(parts));
    const int64_t now_us = os_monotonic_us();
    if (memo_get(ids, key, 0, now_us, NULL) == 0) {
        memo_put(ids, key, 0, now_us + KEPT_US, NULL);
        return ST_OK;
    }
    const Status st = http_refuse(x, 409, ST_TRANSACTION_RESOLUTION_UNKNOWN, "this request has arrived a second time");
    err_hint(http_error(x), "It was not run again. The answer to the first one may have been lost.");
    return st;
}
