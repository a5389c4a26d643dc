/*
 * bind/json/json.h: SQL/JSON, and the other calls whose names are keywords since PostgreSQL 16 and 17. Private to the binder.
 */
#ifndef RDB_BIND_JSON_JSON_H
#define RDB_BIND_JSON_JSON_H

#include "bind/bind_int.h"
#include "types/json/sql_json.h"

/* keyword_call.c */
/* The keyword that the node is written with, in lower case; NULL: it is no such call. */
const char *bind_keyword_name(const AstNode *node);
/*
 * json_value(a, b) and its like were calls of users' functions before they became syntax, and still are where the call has no
 * clause of SQL/JSON and such a function is visible. *out is that call, in the arena, or else NULL.
 */
STATUS bind_keyword_as_call(Binder *b, const AstNode *node, AstFuncCall **out);

/* construct.c */
STATUS bind_json_expr(Binder *b, Scope *s, const AstNode *node, const Expr **out); /* any other node is refused */
/* A call of one of the functions of sql_json.h. */
STATUS json_call(Binder *b, Oid function, const Expr *const *args, uint32_t n, const ValueType *result,
                 int32_t location, const Expr **out);
STATUS json_clauses(Binder *b, JsonClauses clauses, bool is_stable, const Expr **out);
bool json_type_is_stable(Oid type);                               /* Does its JSON depend on settings? */
STATUS json_text_constant(Binder *b, Str text, const Expr **out); /* p NULL is NULL */
/* A value with its FORMAT, as `wanted`: json, jsonb, or 0 for whatever it is. */
STATUS json_input(Binder *b, Scope *s, const AstJsonInput *input, Oid wanted, const Expr **out);
/* The type of RETURNING; `output` may be NULL. The next two are its parts. */
STATUS json_output(Binder *b, const AstJsonOutput *output, Oid otherwise, ValueType *out);
STATUS json_output_type(Binder *b, const AstTypeName *name, ValueType *out);
STATUS json_check_output(Binder *b, const AstJsonFormat *format, const ValueType *type);

/* query.c */
typedef struct JsonQuery {
    AstJsonQueryOp op;
    const Expr *document, *path, *passing;
    ValueType type;
    AstJsonWrapper wrapper;
    AstJsonQuotes quotes;
    const AstJsonBehavior *on_empty, *on_error; /* NULL: not written */
    Str column;                                 /* of JSON_TABLE; otherwise p is NULL */
    bool is_stable;
    int32_t location;
} JsonQuery;
STATUS json_query(Binder *b, Scope *s, const JsonQuery *q, const Expr **out);
STATUS bind_json_query(Binder *b, Scope *s, const AstJsonFunc *x, const Expr **out);
/* Is it an interval with fields, or an array of these? Its input function must know them: "5" is five days of an interval DAY. */
bool json_has_interval_fields(const ValueType *type);
/* Reads a jsonb value as such a type. */
STATUS json_read_interval(Binder *b, const Expr *value, const ValueType *type, const Expr **out);
/* These set *io_stable if the result may depend on settings. */
STATUS json_passing(Binder *b, Scope *s, const AstList *list, const Expr **out, bool *io_stable);
STATUS json_path(Binder *b, Scope *s, AstNode *node, const Expr **out, bool *io_stable);

/* table.c */
STATUS bind_json_table(Binder *b, Scope *s, const AstJsonTable *x, Rows *out);
STATUS table_check_input(Binder *b, const Expr *e); /* 0A000 for a set */
/* Joins the n columns of a set-returning call laterally to *io_rows, which may be NULL. */
STATUS table_join_call(Binder *b, const Expr *call, const Oid *types, uint32_t n, LogicalJoinKind kind,
                       Logical **io_rows, const Expr **out_columns);
STATUS table_project(Binder *b, Logical *rows, const Targets *columns, Rows *out);

/* user_casts.c */
/* Applies users' casts to json to a value that a built-in function is about to write as JSON, and to its parts. */
STATUS json_cast_parts(Binder *b, const Expr **io);
/* The same for the value of a JSON aggregate with DISTINCT, which compares the values as they were. */
STATUS json_cast_distinct(Binder *b, const Expr **io_call);

#endif
