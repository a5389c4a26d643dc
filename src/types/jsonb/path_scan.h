/*
 * types/jsonb/path_scan.h: the tokens of a jsonpath text.
 */
#ifndef RDB_TYPES_JSONB_PATH_SCAN_H
#define RDB_TYPES_JSONB_PATH_SCAN_H

#include "types/jsonb/jsonb.h"

typedef enum PathToken {
    TOKEN_END,
    TOKEN_SYMBOL,
    TOKEN_WORD,
    TOKEN_STRING,
    TOKEN_VARIABLE,
    TOKEN_INTEGER,
    TOKEN_DECIMAL
} PathToken;

typedef struct PathScanner {
    FnCtx *fx;
    const char *p, *end; /* behind the token */
    PathToken token;
    Str source; /* the token as it is written */
    Str text;   /* without quotes and escapes; in fx->arena or in the source */
} PathScanner;

/* Skips white space and reads the next token into `s`. It is TOKEN_END at the end of the text. */
STATUS path_scan(PathScanner *s);
/* Fails with 42601 and the message `what`, quoting the current token. */
STATUS path_scan_error(const PathScanner *s, const char *what);

#endif
