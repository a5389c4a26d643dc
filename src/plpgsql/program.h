/*
 * plpgsql/program.h: a compiled body: its variables, with their types, and its tree of statements. Private to plpgsql.
 *
 * SQL stays text in a program. It is bound when it first runs, in an instance of the program (run.h), because a body
 * may create the tables that it names.
 *
 * Invariants
 *  P1  A program is immutable once pl_compile has returned.
 *  P2  Variables and expressions are numbered from 0 without gaps; an instance keeps their state by these numbers.
 */
#ifndef RDB_PLPGSQL_PROGRAM_H
#define RDB_PLPGSQL_PROGRAM_H

#include "base/try.h"
#include "session/statement/frame_statement.h"
#include "session/routine.h"

typedef struct PlExpr PlExpr;
typedef struct PlStmt PlStmt;

/* The fields of a record. */
typedef struct PlShape {
    Oid composite; /* their composite type; 0 = none */
    uint32_t n;
    const char *const *names;
    const ValueType *types;
} PlShape;

typedef struct PlFieldName {
    const char *name;
    const struct PlFieldName *next;
} PlFieldName;

/* How the SQL of the whole body may read a record variable. It errs towards more uses. */
typedef struct PlRecordUses {
    const PlFieldName *fields;
    uint32_t n_whole;    /* places where its name stands without a field */
    uint32_t n_returned; /* those of them that are RETURN NEXT name */
} PlRecordUses;

typedef struct PlVar {
    const char *name;
    uint32_t number;
    int line;
    ValueType type;
    const PlShape *shape; /* of a row variable; NULL for a scalar, and for a record, which takes any */
    PlRecordUses uses;
    bool is_constant, not_null;
    bool checks_domain;    /* it is declared with a domain over a composite type, which each assignment checks */
    const PlExpr *initial; /* NULL = NULL */
    /* Of a bound cursor: */
    const PlExpr *query;
    const struct PlVar *parameters; /* a list */
    uint32_t n_parameters;
    FrameScroll scroll;
    const struct PlVar *next;  /* in its block or parameter list */
    const struct PlVar *older; /* in the program */
} PlVar;

/* Returns whether the variable is a record or a row variable. */
static inline bool pl_is_record(const PlVar *v)
{
    return v->type.oid == OID_RECORD;
}

/* Returns whether the variable's type is a domain over a composite type. */
static inline bool pl_has_record_domain(const PlVar *v)
{
    return v->shape != NULL && v->shape->composite != v->type.domain;
}

/* Returns whether the body's SQL may name this field of the record (PlVar.uses). */
bool pl_names_field(const PlVar *var, const char *field);

/* The names in scope, innermost first. An entry without a variable begins a level, and its name is the label or "". */
typedef struct PlName {
    const char *name;
    const PlVar *var;
    const struct PlName *outer;
} PlName;

/*
 * Finds the variable that one or two leading names denote; NULL if none. Only a record may be followed by more names.
 */
const PlVar *pl_find_variable(const PlName *scope, const Str *names, uint32_t n, uint32_t *out_used);

/* An expression or a statement of SQL. */
struct PlExpr {
    uint32_t number;
    Str text; /* a statement: that of an expression begins with PL_SELECT */
    bool is_expression;
    const PlName *scope;
    const PlVar *variable; /* if the expression is just its name */
    /* If it only chooses between NEW and OLD, one of these is set. */
    const PlVar *preferred;    /* the first argument of COALESCE */
    const PlExpr *chooses_new; /* its CASE with true for NEW and false for OLD */
    /* WHERE CURRENT OF a variable, whose name stands at text[cursor_begin, cursor_end). */
    const PlVar *cursor;
    size_t cursor_begin, cursor_end;
};
#define PL_SELECT "SELECT "

/* What a value is assigned to. */
typedef struct PlTarget {
    const PlVar *var;
    const char *field; /* NULL = the whole variable */
    const struct PlTarget *next;
} PlTarget;

typedef struct PlExprList {
    const PlExpr *expr;
    const struct PlExprList *next;
} PlExprList;

/* A statement whose rows are read: written out, or computed by EXECUTE. */
typedef struct PlQuery {
    const PlExpr *sql; /* dynamic: the expression that gives its text */
    bool is_dynamic;
    const PlExprList *using;
    uint32_t n_using;
} PlQuery;

typedef struct PlBranch {
    const PlExpr *condition; /* NULL: ELSE */
    const PlStmt *body;
    const struct PlBranch *next;
} PlBranch;

typedef struct PlCondition {
    char sqlstate[6]; /* "" = OTHERS */
    const struct PlCondition *next;
} PlCondition;

typedef struct PlHandler {
    const PlCondition *conditions;
    const PlStmt *body;
    const struct PlHandler *next;
} PlHandler;

/* The parts of an error, for RAISE ... USING and GET DIAGNOSTICS, and what else the latter tells. */
typedef enum PlItem {
    PL_ERRCODE,
    PL_MESSAGE,
    PL_DETAIL,
    PL_HINT,
    PL_COLUMN,
    PL_CONSTRAINT,
    PL_DATATYPE,
    PL_TABLE,
    PL_SCHEMA,
    PL_OPTION_COUNT,
    PL_EXCEPTION_CONTEXT = PL_OPTION_COUNT,
    PL_ROW_COUNT,
    PL_CONTEXT,
    PL_ITEM_COUNT
} PlItem;
extern const char *const PL_OPTION_NAMES[PL_OPTION_COUNT];

typedef struct PlItemUse {
    PlItem item;
    const PlExpr *value;    /* RAISE */
    const PlTarget *target; /* GET DIAGNOSTICS */
    const struct PlItemUse *next;
} PlItemUse;

typedef enum PlKind {
    PL_BLOCK,
    PL_ASSIGN,
    PL_IF,
    PL_CASE,
    PL_LOOP, /* also WHILE */
    PL_FOR_RANGE,
    PL_FOR_QUERY,
    PL_FOR_CURSOR,
    PL_FOREACH,
    PL_EXIT, /* also CONTINUE */
    PL_RETURN,
    PL_RETURN_NEXT,
    PL_RETURN_QUERY,
    PL_RAISE,
    PL_ASSERT,
    PL_SQL, /* also EXECUTE */
    PL_PERFORM,
    PL_CALL,
    PL_DIAGNOSTICS,
    PL_OPEN,
    PL_FETCH, /* also MOVE */
    PL_CLOSE,
    PL_END_TRANSACTION,
    PL_KIND_COUNT
} PlKind;

struct PlStmt {
    PlKind kind;
    int line;
    const char *what; /* in the CONTEXT of errors */
    const PlStmt *next;
    const PlStmt *body;      /* of a block or a loop */
    const PlExpr *expr;      /* the value, condition or array; NULL = none */
    const PlTarget *targets; /* of an assignment, a loop or INTO */
    const PlVar *var;        /* the cursor; the record that holds the value of a simple CASE */
    PlQuery query;
    union {
        struct {
            const PlVar *variables;
            const PlHandler *handlers;
            const PlVar *sqlstate, *sqlerrm;
        } block;
        const AstIndirection *part; /* PL_ASSIGN: the place inside the target; NULL = all of it */
        const PlBranch *branches;
        struct {
            const PlExpr *last, *step; /* `expr` is the first value */
            bool reverse;
        } range;
        int slice;
        struct {
            const PlStmt *of; /* the block or loop */
            bool continues;
        } exit;
        struct {
            const char *severity;  /* NULL: EXCEPTION */
            const char *condition; /* as written; NULL = none */
            char sqlstate[6];
            const char *format; /* NULL = none */
            const PlExprList *arguments;
            const PlItemUse *options;
        } raise;
        const PlExpr *message; /* PL_ASSERT */
        bool is_strict;        /* PL_SQL */
        struct {
            const PlItemUse *items;
            bool is_stacked;
        } diagnostics;
        struct {
            const PlExpr *const *arguments; /* one for each parameter of a bound cursor */
            FrameScroll scroll;
        } open;             /* also PL_FOR_CURSOR */
        AstFetchStmt fetch; /* its count is `expr`, if there is one */
        struct {
            bool commit, chain;
        } end;
    } u;
};

typedef enum PlTriggerVar {
    PL_NEW,
    PL_OLD,
    PL_TG_NAME,
    PL_TG_WHEN,
    PL_TG_LEVEL,
    PL_TG_OP,
    PL_TG_RELID,
    PL_TG_RELNAME,
    PL_TG_TABLE_NAME,
    PL_TG_TABLE_SCHEMA,
    PL_TG_NARGS,
    PL_TG_ARGV,
    PL_TG_EVENT, /* this and the rest are of event triggers */
    PL_TG_TAG,
    PL_TRIGGER_VAR_COUNT
} PlTriggerVar;

typedef struct PlProgram {
    const Routine *routine; /* NULL: a DO block */
    const char *signature;
    const PlStmt *body;
    const PlVar *newest; /* of all variables */
    uint32_t n_variables, n_expressions;
    const PlVar **parameters; /* [routine->n_params] */
    const PlExpr **outputs;   /* [routine->n_outputs] the output parameters, as expressions */
    const PlVar *found;
    const PlVar *result;                        /* $0 of a polymorphic function; NULL = none */
    const PlVar *trigger[PL_TRIGGER_VAR_COUNT]; /* NULL: the body does not name it */
    Oid result_base; /* the composite type, if the routine returns a domain over one; otherwise 0 */
    BindConflict conflict;
    bool prints_strict_params;
    bool moves_backward; /* a FETCH or MOVE may; otherwise only SCROLL cursors keep their rows */
    ValueType boolean, integer, bigint, text;
} PlProgram;

/*
 * Compiles the body of `routine`, or with NULL a DO block, into cx->arena. It resolves the types of variables. For a DO
 * block and for validation it also checks the syntax of the SQL. `table` is that of a trigger, or NULL. Fails with
 * 42601 and the errors of type names.
 */
STATUS pl_compile(Session *s, const Routine *routine, Str source, const CatRelation *table, PlProgram **out_program);

/*
 * Returns the value of a boolean setting of the language, which the session knows only as text, or `by_default` if it
 * is not set.
 */
bool pl_setting_is_on(Session *s, const char *name, bool by_default);

/* Reads the fields of a composite type, or of a domain over one, into `arena`. */
STATUS pl_composite_shape(Session *s, Arena *arena, Oid type, PlShape *out_shape);

/* conditions.c */

/*
 * Writes the SQLSTATE of a condition name. A name may have several, of which `skip` are skipped. Returns false if there
 * is no more.
 */
bool pl_condition_sqlstate(Str name, unsigned skip, char out_sqlstate[6]);

/* Returns whether the text has the form of a SQLSTATE: five digits or capital letters. */
bool pl_is_sqlstate(Str text);

/* Returns whether one of a handler's conditions catches an error with this SQLSTATE. */
bool pl_condition_matches(const PlCondition *conditions, const char *sqlstate);

#endif
