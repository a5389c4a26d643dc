/*
 * grpc/services.c: the table of services, and the life of what the calls of each one share.
 */
#include "grpc/services.h"

#include "grpc/service.h"

const GrpcService *const GRPC_SERVICES[] = {
    &SERVICE_DATABASE,   &SERVICE_FLIGHT,           &SERVICE_HEALTH,
    &SERVICE_REFLECTION, &SERVICE_REFLECTION_ALPHA, NULL, /* the end */
};

enum { N_SERVICES = ARRAY_LEN(GRPC_SERVICES) - 1 };

typedef struct States {
    Budget *budget;
    void *of[N_SERVICES]; /* NULL: the service has none, or is not open */
} States;

const GrpcService *grpc_service_named(Str name)
{
    size_t i = 0;
    while (i < N_SERVICES && !str_eq(name, str_from(GRPC_SERVICES[i]->name))) {
        i++;
    }
    return GRPC_SERVICES[i];
}

void *grpc_state_of_service(HttpExchange *x, const GrpcService *service)
{
    const States *states = http_grpc_state(x);
    for (size_t i = 0; i < N_SERVICES; i++) {
        if (GRPC_SERVICES[i] == service) {
            return states->of[i];
        }
    }
    return NULL;
}

static void close_services(void *state)
{
    States *states = state;
    for (size_t i = N_SERVICES; i-- > 0;) {
        if (states->of[i] != NULL) {
            ASSERT(GRPC_SERVICES[i]->shared != NULL);
            GRPC_SERVICES[i]->shared->close(states->of[i]);
        }
    }
    mem_free(states->budget, states, sizeof *states);
}

static Status open_services(Server *s, const void *options, Error *err, void **out_state)
{
    States *states = mem_alloc0(server_budget(s), sizeof *states);
    if (states == NULL) {
        return err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    states->budget = server_budget(s);
    for (size_t i = 0; i < N_SERVICES; i++) {
        const ServerService *shared = GRPC_SERVICES[i]->shared;
        const Status st = shared != NULL ? shared->open(s, options, err, &states->of[i]) : ST_OK;
        if (st != ST_OK) {
            close_services(states);
            return st;
        }
    }
    *out_state = states;
    return ST_OK;
}

static bool tick(void *state)
{
    const States *states = state;
    bool is_busy = false;
    for (size_t i = 0; i < N_SERVICES; i++) {
        if (states->of[i] != NULL && GRPC_SERVICES[i]->shared->tick != NULL) {
            is_busy |= GRPC_SERVICES[i]->shared->tick(states->of[i]);
        }
    }
    return is_busy;
}

const ServerService GRPC_SERVICE = {.open = open_services, .tick = tick, .close = close_services};
