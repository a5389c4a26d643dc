/*
 * http/request_ids.h: the header Rustdb-Request-Id, with which a client keeps a request from running twice.
 *
 * A browser repeats a request, even a POST, if its kept-alive connection closes before the first byte of the answer.
 * The page does not learn of that, so only the server can refuse the repetition.
 */
#ifndef RDB_HTTP_REQUEST_IDS_H
#define RDB_HTTP_REQUEST_IDS_H

#include "http/exchange.h"

/*
 * Remembers the request's id, if it has one. Fails with 08007 if this node remembers that id of the same role. The
 * exchange must be logged in, and calls this once, before it runs anything.
 */
STATUS http_claim_request_id(HttpExchange *x);

#endif
