/*
 * grpc/health.c: the service grpc.health.v1.Health. All services are as healthy as the server.
 */
#include "base/try.h"
#include "grpc/protos.h"
#include "grpc/services.h"
#include "os/thread.h"

/* A watch needs no login and has no time limit, so strangers must not get all of the server's tasks that way. */
enum { WATCHES_MAX = 256 };
enum { LOOK_EVERY_US = 1000 * 1000 }; /* at a cluster's node, whose health changes without a signal */

typedef Grpc__Health__V1__HealthCheckResponse__ServingStatus Serving;
#define SERVING_STATUS(name) GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__##name

typedef struct Health {
    Budget *budget;
    _Atomic uint32_t n_watches;
} Health;

typedef struct Watch {
    bool is_counted;
    Serving told; /* UNKNOWN at first */
} Watch;

static Status read_status(HttpExchange *x, Serving *out_status)
{
    const Grpc__Health__V1__HealthCheckRequest *request = NULL;
    TRY(grpc_request(x, &request));
    if (request->service[0] != '\0' && grpc_service_named(str_from(request->service)) == NULL) {
        *out_status = SERVING_STATUS(SERVICE_UNKNOWN);
    } else {
        const Server *server = http_server(x);
        const bool serves = !server_is_draining(server) && server_why_unready(server, CLUSTER_ROUTE_LOCAL) == NULL;
        *out_status = serves ? SERVING_STATUS(SERVING) : SERVING_STATUS(NOT_SERVING);
    }
    return ST_OK;
}

static Status send_status(HttpExchange *x, Serving status)
{
    Grpc__Health__V1__HealthCheckResponse response = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
    response.status = status;
    return grpc_send(x, &response.base);
}

static Status check(HttpExchange *x)
{
    Serving status = SERVING_STATUS(UNKNOWN);
    TRY(read_status(x, &status));
    if (status == SERVING_STATUS(SERVICE_UNKNOWN)) {
        return err_set(http_error(x), ST_UNDEFINED_OBJECT, "the service does not exist");
    }
    return send_status(x, status);
}

static Status count_watch(HttpExchange *x, Watch *w)
{
    Health *health = grpc_service_state(x);
    w->is_counted = true;
    return atomic_fetch_add(&health->n_watches, 1) < WATCHES_MAX
               ? ST_OK
               : err_set(http_error(x), ST_TOO_MANY_CONNECTIONS, "more than %d calls watch the health", WATCHES_MAX);
}

/* The server signals every task when it begins to stop. */
static Status watch(HttpExchange *x)
{
    Watch *w = grpc_state(x);
    const bool stops = server_is_draining(http_server(x));
    Serving status = SERVING_STATUS(UNKNOWN);
    TRY(read_status(x, &status));
    if (!w->is_counted) {
        TRY(count_watch(x, w));
    }
    if (status != w->told) {
        TRY(send_status(x, status));
        w->told = status;
    }
    if (http_out(x)->len > 0) {
        TRY(http_push(x));
    }
    if (server_cluster(http_server(x)) != NULL) {
        task_wake_at(http_task(x), os_monotonic_us() + LOOK_EVERY_US);
    }
    return stops ? err_set(http_error(x), ST_CANNOT_CONNECT_NOW, NULL) : ST_WOULD_BLOCK;
}

static void close_watch(HttpExchange *x)
{
    const Watch *w = grpc_state(x);
    Health *health = grpc_service_state(x);
    atomic_fetch_sub(&health->n_watches, w->is_counted);
}

static Status open_health(Server *s, const void *options, Error *err, void **out_state)
{
    Health *health = mem_alloc0(server_budget(s), sizeof *health);
    (void)options;
    if (health == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    health->budget = server_budget(s);
    *out_state = health;
    return ST_OK;
}

static void close_health(void *state)
{
    Health *health = state;
    ASSERT(atomic_load(&health->n_watches) == 0);
    mem_free(health->budget, health, sizeof *health);
}

static const GrpcMethod METHODS[] = {
    {.name = "Check",
     .request = &grpc__health__v1__health_check_request__descriptor,
     .is_anonymous = true,
     .flags = ROUTE_IS_PROBE,
     .step = check},
    {.name = "Watch",
     .request = &grpc__health__v1__health_check_request__descriptor,
     .is_anonymous = true,
     .state_bytes = sizeof(Watch),
     .step = watch,
     .close = close_watch},
};

static const ServerService SHARED = {.open = open_health, .close = close_health};

const GrpcService SERVICE_HEALTH = {
    .name = "grpc.health.v1.Health", .methods = METHODS, .n_methods = ARRAY_LEN(METHODS), .shared = &SHARED};
