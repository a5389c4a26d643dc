/*
 * types/json/sql_json.h: the functions that the expressions of SQL/JSON are made of.
 *
 * Key idea: each expression is one call, whose arguments keep all that was written. So the binder makes it (bind/json), a
 * kernel computes it, and expr/deparse_json.c writes it as SQL again, with no node kind of its own.
 *
 * A list of any length and any types, such as PASSING, is one record. The clauses are the bits of one integer. Where the
 * result depends on settings, that integer is passed through a stable function, which makes the whole call stable. The type
 * of RETURNING is that of a NULL constant, the *model*, which has its modifier too.
 *
 * The kernels trust the shapes of their arguments, so no statement can call these functions by name.
 */
#ifndef RDB_TYPES_SQL_JSON_H
#define RDB_TYPES_SQL_JSON_H

#include "parse/ast.h"
#include "types/func.h"

enum {
    PROC_JSON_OBJECT = 16351, /* (ROW(key, value, ...), clauses) */
    PROC_JSON_ARRAY,          /* (ROW(value, ...), clauses) */
    PROC_JSON_SCALAR,         /* (value, clauses) */
    PROC_JSON_SERIALIZE,      /* (json, model) */
    PROC_JSON_UNIQUE,         /* (json): JSON(... WITH UNIQUE KEYS) */
    PROC_IS_JSON,             /* (value, clauses) */
    PROC_JSON_EXISTS,         /* these three: see JsonQueryArg */
    PROC_JSON_QUERY,
    PROC_JSON_VALUE,
    PROC_JSON_CHECKED, /* (one of these three, does a domain take it, what stands for it otherwise) */
    PROC_JSON_STABLE,  /* (clauses) */
    PROC_JSON_ITEMS,   /* (jsonb, ROW(path, ...), PASSING, clauses): rows (path's number, item's number, item) */
    PROC_XML_ROWS,     /* of XMLTABLE: see xml/xpath.c */
    PROC_XML_NOT_NULL,
    PROC_FIRST_OF_GROUP /* an aggregate: the value of the first row, even if it is NULL (bind/group.c) */
};

/* Returns whether the OID is one of the internal functions above, which only SQL syntax can call. */
static inline bool fn_is_syntax(Oid fn)
{
    return fn >= PROC_JSON_OBJECT && fn <= PROC_FIRST_OF_GROUP;
}

typedef enum JsonQueryArg {
    JSON_ARG_DOCUMENT,
    JSON_ARG_PATH,
    JSON_ARG_PASSING, /* ROW(name, value, ...), or NULL */
    JSON_ARG_CLAUSES,
    JSON_ARG_MODEL,
    JSON_ARG_ON_EMPTY, /* the values of DEFAULT, or NULL */
    JSON_ARG_ON_ERROR,
    JSON_ARG_COLUMN, /* its name in JSON_TABLE, for errors; otherwise NULL */
    JSON_ARGS
} JsonQueryArg;

typedef struct JsonClauses {
    AstJsonBehaviorKind on_empty, on_error;
    AstJsonWrapper wrapper;
    AstJsonItemType item_type;
    bool omit_quotes, absent_on_null, unique;
} JsonClauses;

/* Packs the clauses into the integer that a call has as its argument. */
static inline int32_t json_clauses_pack(JsonClauses c)
{
    return (int32_t)c.on_empty | (int32_t)c.on_error << 4 | (int32_t)c.wrapper << 8 | (int32_t)c.item_type << 10 |
           c.omit_quotes << 12 | c.absent_on_null << 13 | c.unique << 14;
}

/* Unpacks the integer that json_clauses_pack made. */
static inline JsonClauses json_clauses_unpack(int32_t bits)
{
    return (JsonClauses){.on_empty = (AstJsonBehaviorKind)(bits & 15),
                         .on_error = (AstJsonBehaviorKind)(bits >> 4 & 15),
                         .wrapper = (AstJsonWrapper)(bits >> 8 & 3),
                         .item_type = (AstJsonItemType)(bits >> 10 & 3),
                         .omit_quotes = (bits >> 12 & 1) != 0,
                         .absent_on_null = (bits >> 13 & 1) != 0,
                         .unique = (bits >> 14 & 1) != 0};
}

/* Sets *out_has to whether a jsonpath makes dates or times, whose order and text may depend on the time zone. */
STATUS json_path_has_times(FnCtx *fx, Str path, bool *out_has);

#endif
