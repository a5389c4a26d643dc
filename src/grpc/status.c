/*
 * grpc/status.c: status codes for SQLSTATEs, and the trailers of a failed call.
 */
#include "grpc/status.h"

#include <stdio.h>

#include "base/error_context.h"

/* Of a trailer's value, once it is encoded. */
enum { MESSAGE_BYTES = 2048, TEXT_BYTES = 1024, NAME_BYTES = 192 };

GrpcCode grpc_code_of(const Error *problem)
{
    /* The first prefix that matches decides. */
    static const struct {
        const char *prefix;
        GrpcCode code;
    } by_sqlstate[] = {
        {"08004", GRPC_RESOURCE_EXHAUSTED},
        {"08007", GRPC_UNKNOWN}, /* clients repeat a call after UNAVAILABLE */
        {"08P01", GRPC_INVALID_ARGUMENT},
        {"08", GRPC_UNAVAILABLE},
        {"0A", GRPC_UNIMPLEMENTED},
        {"21", GRPC_INVALID_ARGUMENT},
        {"22", GRPC_INVALID_ARGUMENT},
        {"23505", GRPC_ALREADY_EXISTS},
        {"26", GRPC_NOT_FOUND},
        {"28", GRPC_UNAUTHENTICATED},
        {"2", GRPC_FAILED_PRECONDITION},
        {"34", GRPC_NOT_FOUND},
        {"3D", GRPC_NOT_FOUND},
        {"3F", GRPC_NOT_FOUND},
        {"40", GRPC_ABORTED},
        {"42501", GRPC_PERMISSION_DENIED},
        {"42704", GRPC_NOT_FOUND},
        {"42P01", GRPC_NOT_FOUND},
        {"42710", GRPC_ALREADY_EXISTS},
        {"42723", GRPC_ALREADY_EXISTS},
        {"42P04", GRPC_ALREADY_EXISTS},
        {"42P06", GRPC_ALREADY_EXISTS},
        {"42P07", GRPC_ALREADY_EXISTS},
        {"42", GRPC_INVALID_ARGUMENT},
        {"44", GRPC_FAILED_PRECONDITION},
        {"53", GRPC_RESOURCE_EXHAUSTED},
        {"54", GRPC_RESOURCE_EXHAUSTED},
        {"55P03", GRPC_ABORTED},
        {"55", GRPC_FAILED_PRECONDITION},
        {"57014", GRPC_CANCELLED},
        {"57", GRPC_UNAVAILABLE},
        {"58", GRPC_INTERNAL},
        {"72", GRPC_ABORTED},
        {"XX001", GRPC_DATA_LOSS},
        {"XX002", GRPC_DATA_LOSS},
        {"XX", GRPC_INTERNAL},
    };
    for (size_t i = 0; i < ARRAY_LEN(by_sqlstate); i++) {
        if (strncmp(problem->sqlstate, by_sqlstate[i].prefix, strlen(by_sqlstate[i].prefix)) == 0) {
            return by_sqlstate[i].code;
        }
    }
    return GRPC_UNKNOWN;
}

/* HTTP/2 forbids white space at both ends of a value. */
static bool is_plain(Str text, size_t i)
{
    const char c = text.p[i];
    return c == ' ' ? i > 0 && i + 1 < text.len : c > ' ' && c <= '~' && c != '%';
}

/* The longest start of whole characters whose encoding has at most max_bytes. */
static Str clip(Str text, size_t max_bytes)
{
    size_t bytes = 2, len = 0; /* the cut may leave a blank at the end */
    for (; len < text.len && (bytes += is_plain(text, len) ? 1 : 3) <= max_bytes; len++) {
    }
    return (Str){text.p, len < text.len ? utf8_complete(text.p, len) : len};
}

static void put_text(HttpExchange *x, const char *name, const char *whole, size_t max_bytes)
{
    char encoded[MESSAGE_BYTES + 1];
    size_t n = 0;
    if (whole == NULL) {
        return;
    }
    ASSERT(max_bytes < sizeof encoded);
    const Str text = clip(str_from(whole), max_bytes);
    for (size_t i = 0; i < text.len; i++) {
        if (is_plain(text, i)) {
            encoded[n++] = text.p[i];
        } else {
            n += (size_t)snprintf(encoded + n, sizeof encoded - n, "%%%02X", (unsigned char)text.p[i]);
        }
    }
    http_add_trailer(x, name, (Str){encoded, n});
}

static void put_number(HttpExchange *x, const char *name, int number)
{
    char text[16];
    (void)snprintf(text, sizeof text, "%d", number);
    http_add_trailer(x, name, str_from(text));
}

void grpc_put_error(HttpExchange *x, GrpcCode code)
{
    const Error *problem = http_error(x);
    ErrorContext context;
    ASSERT(code != GRPC_OK);
    put_number(x, "grpc-status", (int)code);
    put_text(x, "grpc-message", problem->message, MESSAGE_BYTES);
    http_add_trailer(x, "sqlstate", str_from(problem->sqlstate));
    put_text(x, "rustdb-detail", problem->detail, TEXT_BYTES);
    put_text(x, "rustdb-hint", problem->hint, TEXT_BYTES);
    if (problem->position != 0) {
        put_number(x, "rustdb-position", problem->position);
    }
    put_text(x, "rustdb-where", err_context_with_query(problem, &context), TEXT_BYTES);
    put_text(x, "rustdb-schema", problem->schema_name, NAME_BYTES);
    put_text(x, "rustdb-table", problem->table_name, NAME_BYTES);
    put_text(x, "rustdb-column", problem->column_name, NAME_BYTES);
    put_text(x, "rustdb-datatype", problem->datatype_name, NAME_BYTES);
    put_text(x, "rustdb-constraint", problem->constraint_name, NAME_BYTES);
}
