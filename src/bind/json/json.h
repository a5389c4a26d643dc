/*
 * bind/json/json.h: SQL/JSON, and the other calls whose names are keywords since PostgreSQL 16 and 17. Private to the
 * binder.
 */
#ifndef RDB_BIND_JSON_JSON_H
#define RDB_BIND_JSON_JSON_H

#include "bind/bind_int.h"
#include "types/json/sql_json.h"

/* keyword_call.c */

/* Returns the keyword of a SQL/JSON or MERGE_ACTION node in lower case, or NULL for any other node. */
const char *bind_keyword_name(const AstNode *node);

/*
 * Turns a keyword call such as json_value(a, b) into a plain call of a user's function, if it has no SQL/JSON clause
 * and such a function is visible. This keeps calls working that predate the syntax. *out is the plain call, in the
 * arena, or else NULL.
 */
STATUS bind_keyword_as_call(Binder *b, const AstNode *node, AstFuncCall **out);

/* construct.c */

/* Binds a SQL/JSON expression, such as JSON_OBJECT or JSON_ARRAYAGG. Fails for any other kind of node. */
STATUS bind_json_expr(Binder *b, Scope *s, const AstNode *node, const Expr **out);

/* Builds a call of one of the functions of sql_json.h, with the given result type. */
STATUS json_call(Binder *b, Oid function, const Expr *const *args, uint32_t n, const ValueType *result,
                 int32_t location, const Expr **out);

/*
 * Builds the int4 argument that encodes `clauses`. With `is_stable` it is wrapped in a stable call, so it is not
 * immutable.
 */
STATUS json_clauses(Binder *b, JsonClauses clauses, bool is_stable, const Expr **out);

/* Returns whether the JSON form of a value of this type may depend on settings. */
bool json_type_is_stable(Oid type);

/* Builds a text constant, which is SQL NULL if text.p is NULL. */
STATUS json_text_constant(Binder *b, Str text, const Expr **out);

/*
 * Binds an input value with its FORMAT clause, and casts it to `wanted`: json or jsonb. With 0, a value without FORMAT
 * keeps its type.
 */
STATUS json_input(Binder *b, Scope *s, const AstJsonInput *input, Oid wanted, const Expr **out);

/* Resolves the type of a RETURNING clause and checks its FORMAT. If `output` is NULL, the type is `otherwise`. */
STATUS json_output(Binder *b, const AstJsonOutput *output, Oid otherwise, ValueType *out);

/* Resolves the type name of a RETURNING clause. Fails with 0A000 for SETOF and for pseudo-types. */
STATUS json_output_type(Binder *b, const AstTypeName *name, ValueType *out);

/* Checks that the FORMAT and ENCODING of a RETURNING clause suit its type. */
STATUS json_check_output(Binder *b, const AstJsonFormat *format, const ValueType *type);

/* query.c */

/* A call of JSON_EXISTS, JSON_QUERY or JSON_VALUE whose document, path and PASSING values are bound. */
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

/* Builds the expression that evaluates `q`, and binds its ON EMPTY and ON ERROR clauses. */
STATUS json_query(Binder *b, Scope *s, const JsonQuery *q, const Expr **out);

/* Binds a call of JSON_EXISTS, JSON_QUERY or JSON_VALUE. */
STATUS bind_json_query(Binder *b, Scope *s, const AstJsonFunc *x, const Expr **out);

/*
 * Returns whether the type is an interval with a type modifier, or an array of these. The input function must know the
 * modifier: "5" is five days for an interval DAY.
 */
bool json_has_interval_fields(const ValueType *type);

/* Builds an expression that converts a jsonb value to a type for which json_has_interval_fields holds. */
STATUS json_read_interval(Binder *b, const Expr *value, const ValueType *type, const Expr **out);

/*
 * Binds a PASSING list as a record of alternating names and values, or as a NULL record if it is empty. Sets *io_stable
 * if the result may depend on settings.
 */
STATUS json_passing(Binder *b, Scope *s, const AstList *list, const Expr **out, bool *io_stable);

/* Binds a path expression and casts it to jsonpath. Sets *io_stable if its result may depend on settings. */
STATUS json_path(Binder *b, Scope *s, AstNode *node, const Expr **out, bool *io_stable);

/* table.c */

/* Binds a JSON_TABLE item of FROM. */
STATUS bind_json_table(Binder *b, Scope *s, const AstJsonTable *x, Rows *out);

/* Fails with 0A000 if `e`, an input of a table function, contains a set-returning function. */
STATUS table_check_input(Binder *b, const Expr *e);
/* Joins the n columns of a set-returning call laterally to *io_rows, which may be NULL. */
STATUS table_join_call(Binder *b, const Expr *call, const Oid *types, uint32_t n, LogicalJoinKind kind,
                       Logical **io_rows, const Expr **out_columns);

/* Derives the collations of `columns`, and projects `rows` to them. Fails if there are too many columns. */
STATUS table_project(Binder *b, Logical *rows, const Targets *columns, Rows *out);

/* user_casts.c */
/* Applies users' casts to json to a value that a built-in function is about to write as JSON, and to its parts. */
STATUS json_cast_parts(Binder *b, const Expr **io);

/*
 * Applies users' casts to json to the value of a JSON aggregate with DISTINCT. DISTINCT still compares the uncast
 * values.
 */
STATUS json_cast_distinct(Binder *b, const Expr **io_call);

/*
 * If *io calls json_populate_record or its like on a record without a composite type, applies the modifiers and domains
 * of that record's fields, which the value itself does not tell the function.
 */
STATUS bind_json_check_populated(Binder *b, const Expr **io);

#endif
