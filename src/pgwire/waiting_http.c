/*
 * pgwire/waiting_http.c: see waiting_http.h.
 */
#include "pgwire/waiting_http.h"

#include "net/server.h"

#define COMMON_FIELDS "cache-control: no-store\r\nx-content-type-options: nosniff\r\nconnection: close\r\n\r\n"
#define ALIVE_HEAD "HTTP/1.1 200 OK\r\ncontent-type: text/plain; charset=utf-8\r\ncontent-length: 3\r\n" COMMON_FIELDS
#define ALIVE_BODY "ok\n"
#define REFUSAL_HEAD(bytes)                                                                                            \
    "HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/problem+json\r\ncontent-length: " #bytes "\r\n"     \
    "retry-after: 1\r\n" COMMON_FIELDS
#define REFUSAL_BODY(message)                                                                                          \
    "{\"type\":\"about:blank\",\"title\":\"Service Unavailable\",\"status\":503,"                                      \
    "\"severity\":\"ERROR\",\"code\":\"57P03\",\"message\":\"" message "\"}\n"
#define STARTING_HEAD REFUSAL_HEAD(147)
#define STARTING_BODY REFUSAL_BODY("the database system is starting up")
#define FAILED_HEAD REFUSAL_HEAD(165)
#define FAILED_BODY REFUSAL_BODY(SERVER_FAILED_TEXT)
#define EVENT_HEAD "HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n" COMMON_FIELDS

STATIC_ASSERT(sizeof ALIVE_BODY - 1 == 3 && sizeof STARTING_BODY - 1 == 147 && sizeof FAILED_BODY - 1 == 165,
              "content-length");

static bool starts_with(const WaitingRequest *r, const char *text)
{
    return r->start_len >= strlen(text) && memcmp(r->start, text, strlen(text)) == 0;
}

static Str answer_after_failure(const WaitingRequest *r)
{
    if (r->resumes && starts_with(r, "GET ")) {
        return STR_LIT(EVENT_HEAD "event: error\ndata: " FAILED_BODY "\n");
    }
    return starts_with(r, "HEAD ") ? STR_LIT(FAILED_HEAD) : STR_LIT(FAILED_HEAD FAILED_BODY);
}

static Str answer_to(const WaitingRequest *r)
{
    if (r->has_failed) {
        return answer_after_failure(r);
    }
    if (starts_with(r, "GET /health ") || starts_with(r, "GET /health?")) {
        return STR_LIT(ALIVE_HEAD ALIVE_BODY);
    }
    if (starts_with(r, "HEAD /health ") || starts_with(r, "HEAD /health?")) {
        return STR_LIT(ALIVE_HEAD);
    }
    if (r->resumes && starts_with(r, "GET ")) {
        return STR_LIT(EVENT_HEAD "event: error\ndata: " STARTING_BODY "\n");
    }
    return starts_with(r, "HEAD ") ? STR_LIT(STARTING_HEAD) : STR_LIT(STARTING_HEAD STARTING_BODY);
}

bool waiting_request_is_probe(Str start)
{
    static const char *const probes[] = {"GET /health", "HEAD /health", "GET /ready", "HEAD /ready", "GET /metrics"};
    for (size_t i = 0; i < ARRAY_LEN(probes); i++) {
        if (start.len >= strlen(probes[i]) && memcmp(start.p, probes[i], strlen(probes[i])) == 0) {
            return true;
        }
    }
    return false;
}

static void look_for_cursor(WaitingRequest *r, char c)
{
    static const char name[] = "last-event-id:";
    const bool matches = r->column < strlen(name) && str_eq_ascii_nocase((Str){&c, 1}, (Str){name + r->column, 1});
    r->column = c == '\n' ? 0 : matches ? (uint8_t)(r->column + 1) : UINT8_MAX;
    r->resumes |= r->column == strlen(name);
}

Str waiting_request_feed(WaitingRequest *r, Str bytes)
{
    for (size_t i = 0; i < bytes.len && r->line_ends < 2; i++) {
        const char c = bytes.p[i];
        if (r->start_len < sizeof r->start) {
            r->start[r->start_len++] = c;
        }
        look_for_cursor(r, c);
        if (c != '\r') {
            r->line_ends = c == '\n' ? (uint8_t)(r->line_ends + 1) : 0;
        }
        if (r->line_ends == 2) {
            return answer_to(r);
        }
    }
    return (Str){0};
}
