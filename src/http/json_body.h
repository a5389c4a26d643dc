/*
 * http/json_body.h: statements in a JSON body: {"query": "...", "params": [...]}. All memory is the exchange's.
 */
#ifndef RDB_HTTP_JSON_BODY_H
#define RDB_HTTP_JSON_BODY_H

#include "http/sql_run.h"

/*
 * Checks that the body is one JSON object in UTF-8. Fails with 22021 for invalid UTF-8, with 22P02 for invalid JSON,
 * and with 54001 if it is nested too deeply. Another JSON value is refused too.
 */
STATUS json_body_check(HttpExchange *x, Str body);
/*
 * Splits an array within a checked body into the texts of its elements. Fails with 22023 if it is not an array, and
 * with 54000 for more than `max` elements. `name` is for the messages.
 */
STATUS json_body_elements(HttpExchange *x, Str array, const char *name, uint32_t max, Str **out_v, uint32_t *out_n);

/*
 * Converts a checked value without blanks around it to text. A string gives its content, null gives a `p` of NULL, and
 * any other value stays as it is.
 */
STATUS json_body_text(HttpExchange *x, Str value, Str *out_text);

typedef struct JsonQuery {
    SqlRequest request; /* query and params */
    bool *is_array;     /* for each parameter; NULL if none is */
} JsonQuery;

/*
 * Reads an object within a checked body. A string is the parameter's text, null is NULL, and any other value is its
 * JSON text. With `is_strict`, other members than the two are an error.
 */
STATUS json_query_read(HttpExchange *x, Str object, bool is_strict, JsonQuery *out_query);
/* Sets the parameters of `q` from a checked JSON array, converting each element as json_body_text does. */
STATUS json_params_read(HttpExchange *x, Str array, JsonQuery *q);
/* Rewrites each JSON array as an SQL array, unless its parameter has a JSON or string type. */
STATUS json_query_fit_arrays(HttpExchange *x, Session *session, JsonQuery *query);

#endif
