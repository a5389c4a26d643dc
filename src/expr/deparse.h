/*
 * expr/deparse.h: expressions as SQL text, as pg_get_expr of PostgreSQL 15 prints them.
 *
 * Key idea: without `pretty` every operator, AND, OR, NOT and test stands in its own parentheses; with it, only where
 * leaving them out would change the meaning (AND in OR, arithmetic by precedence). Casts that were not written are not
 * shown, constants carry their type unless the lexer would give them the same one.
 *
 * The text parses to an equivalent tree, so it is also the stored form.
 */
#ifndef RDB_EXPR_DEPARSE_H
#define RDB_EXPR_DEPARSE_H

#include "expr/expr.h"

/* What an expression is in its query. */
typedef enum ExprPlace {
    EXPR_IS_CONDITION, /* or a default: casts that were not written are not shown at the top */
    EXPR_IS_TARGET,
    EXPR_IS_KEY /* of ORDER BY and the like: in parentheses if it could be taken for something else */
} ExprPlace;

/* The attributes that a composite type has now. */
typedef struct ExprAttributes {
    uint32_t n;
    const ValueType *types;
    const int16_t *numbers;
} ExprAttributes;

typedef struct ExprNames {
    void *arg;
    /* Appends the column's name as it is to be shown (qualified, quoted). */
    Status (*column)(void *arg, const Expr *column, StrBuf *out);
    /* Appends a subquery's text, without parentheses; NULL: 0A000. */
    Status (*sublink)(void *arg, const Expr *sublink, StrBuf *out);
    /* Appends what an executor parameter or a subplan is to be called; NULL: 0A000. */
    Status (*param)(void *arg, const Expr *param, StrBuf *out);
    /* Appends what $n is called in the body of a routine; NULL: $n. */
    void (*argument)(void *arg, uint32_t number, StrBuf *out);
    /* For whole queries as SQL, instead of `sublink`: appends the subquery, whose lines begin at `indent`. */
    Status (*query)(void *arg, const Expr *sublink, int indent, StrBuf *out);
    /* Appends what stands behind OVER; NULL: 0A000. */
    Status (*window)(void *arg, const Expr *call, StrBuf *out);
    /* Appends the name of a field of a composite value; NULL: 0A000. */
    Status (*field)(void *arg, const Expr *field, StrBuf *out);
    /* Appends t.* for a row that is one of FROM; *out_done false: it is another. May be NULL. */
    Status (*row)(void *arg, const Expr *row, StrBuf *out, bool *out_done);
    /* For text to be stored, whose composite values say which attribute each field is of (bind/stored/stored_row.c); else NULL. */
    Status (*attributes)(void *arg, Oid composite, ExprAttributes *out);
    /* With `attributes`: the composite type of an array's elements; NULL: a literal of such an array answers 0A000. */
    Status (*element)(void *arg, Oid array, Oid *out_element);
    const NameHooks *hooks; /* for reg* constants; may be NULL */
    const SessionFacts
        *facts; /* for constants that look different from session to session; NULL: for text to be stored */
    /* The text must parse to this very tree: the parser would take - 1 for a constant, and join AND with an AND below it. */
    bool exact;
    bool hides_constants; /* they may be secrets, and are written as '***' */
    bool shows_defaults;  /* all arguments of built-in functions, by position, so that equal calls have equal texts */
    bool escapes_backslashes; /* E'...' where a literal has one, so that standard_conforming_strings does not matter */
    ExprPlace place;
    int indent; /* of the line on which the text begins */
} ExprNames;

/*
 * Ends the line and begins another one with `word`, `plus` columns behind the indentation; that grows by `before` first and by `after`
 * then. What is nested deeply stops moving right, as in PostgreSQL.
 */
void deparse_line(StrBuf *out, int *io_indent, const char *word, int before, int after, int plus);

/*
 * Appends the text of e. Statuses: ST_OUT_OF_MEMORY, ST_STATEMENT_TOO_COMPLEX, ST_FEATURE_NOT_SUPPORTED (a node without
 * text: executor parameters), those of the callbacks.
 */
STATUS expr_deparse(Ctx *cx, const Expr *e, const ExprNames *names, bool pretty, StrBuf *out);
/* Appends the name of any type; `hooks` as in ExprNames. */
STATUS expr_deparse_type(Ctx *cx, const ValueType *t, const NameHooks *hooks, StrBuf *out);
STATUS expr_deparse_collation(Ctx *cx, Oid collation, const NameHooks *hooks, StrBuf *out);
/* Appends the name of a built-in type so that it is read as the same type again. */
void expr_put_type(const ValueType *t, StrBuf *out);

#endif
