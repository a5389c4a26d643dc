/*
 * http/routes.h: the routes. Each is defined in its own file and is a row of the table in routes.c.
 */
#ifndef RDB_HTTP_ROUTES_H
#define RDB_HTTP_ROUTES_H

#include "http/exchange.h"

extern const HttpRoute ROUTE_QUERY;
extern const HttpRoute ROUTE_IMPORT;
extern const HttpRoute ROUTE_NEON;
extern const HttpRoute ROUTE_CHANGES, ROUTE_LIVE;
extern const HttpRoute ROUTE_HEALTH, ROUTE_READY, ROUTE_METRICS;
extern const HttpRoute ROUTE_LOGIN, ROUTE_LOGOUT;
extern const HttpRoute ROUTE_OPENAPI;
extern const HttpRoute ROUTE_WEBSOCKET;
extern const HttpRoute ROUTE_CONSOLE;
extern const HttpRoute ROUTE_CONSOLE_FILES;

#endif
