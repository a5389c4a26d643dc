/*
 * bind/stored/query_text.h: queries as SQL text again: what is stored of a view, and what pg_get_viewdef shows. Private.
 *
 * Key idea: the binder takes notes of what each clause meant, and the text is written from them, along the syntax tree: expressions as
 * expr_deparse writes them, everything else as PostgreSQL 15 lays it out. So a stored query means the same under any search path, time zone
 * and so on, as stored defaults do, and there is one way from query to text.
 *
 * In a stored query a relation of FROM is called "#"."OID", with an alias for itself and for each of its columns by attribute number: names
 * below it are those of the day it was stored, whatever is renamed, dropped or added since. "#n" instead of "#" tells that the alias was
 * written, and with names for the columns up to attribute n. bind_table reads this; a user's query cannot say it, as it is not stored text.
 * "OID@17" is a catalog in the shape of that version (version_shape.h), whose columns are listed by position.
 * A join without a name whose merged columns are its own has an alias behind USING, which begins with "#" unless it was written.
 * The alias of a join lists the columns of its day by position; the lists of its sides tell which are gone. function_columns.h has the
 * alias of a function.
 * The target of a change has "##" for "#". The grammar gives it no list of names, so its columns are "#n" by attribute number, as are
 * those of `excluded`, `old` and `new`. The constraint of ON CONFLICT is "#OID".
 * The text to be shown is made by binding the stored one and writing it with the names of now.
 */
#ifndef RDB_BIND_QUERY_TEXT_H
#define RDB_BIND_QUERY_TEXT_H

#include "base/map.h"
#include "bind/bind_int.h"

/*
 * One SELECT, VALUES or set operation: expressions as they are before grouping replaces parts of them.
 * A change has one under its AstRangeVar: the first item of `scope` is its target, and `targets` are those of RETURNING.
 */
struct QueryNote {
    Scope *scope;
    Target *targets; /* hidden ones too */
    uint32_t n_targets;
    const Expr *where, *having, *limit, *offset;
    ExprVec group; /* what GROUP BY names, in the order of the text */
    bool one_set;  /* it has no grouping sets, or they come to one: `group` has the keys, each once */
    ExprVec on;
    const LogicalSort *order;      /* keys are NULL for a set operation, */
    const uint32_t *order_columns; /* which sorts by these columns, from 1 */
    uint32_t n_order;
    const Expr **cells; /* of VALUES, */
    uint32_t width;     /* so many in each row */
    const WindowClause *windows;
    uint32_t n_windows;
};

/* A FROM item. */
typedef struct FromNote {
    RangeItem *item; /* NULL: a join without a name or merged columns */
    const Expr *condition;
    const Expr *const *calls;
    uint32_t n_calls;
    const uint32_t *widths;               /* of ROWS FROM: the number of columns of each call */
    const LogicalColumns *source_columns; /* of a call that names a source; otherwise NULL */
} FromNote;

/* What a change gives a column. A key of ON CONFLICT has either `column` or `value`. */
typedef struct Assignment {
    const CatColumn *column;
    const AstResTarget *to; /* has the path to a part of the column; may be NULL */
    const Expr *value;      /* NULL: DEFAULT */
} Assignment;
typedef BIND_VEC(Assignment) Assignments;

/* Notes by the address of the syntax node; a sublink's LogicalQuery leads to its syntax node. */
struct Notes {
    U64Map map;
    BIND_VEC(RangeItem *) rows; /* `old`, `new` and `excluded`, which stand in no FROM */
    bool is_change;             /* or a part of a rule */
    bool pins_whole_rows;       /* a relation's whole row depends on all its columns, as in the views of format 5 */
};

/* Is FEATURE_EXACT_DEPENDENCIES active? Until then all groups must record what the nodes of format 5 do. */
bool bind_depends_exactly(const Binder *b);

/* All are for b->notes != NULL; ST_OUT_OF_MEMORY. */
STATUS note_query(Binder *b, Scope *s, const AstNode *query); /* sets s->note, for the clauses to fill */
STATUS note_select(Binder *b, Scope *s, const Targets *targets, const Expr *where, const Expr *having);
STATUS note_from(Binder *b, const AstNode *node, RangeItem *item, const Logical *l);
STATUS note_cycle(Binder *b, const AstCteCycle *cycle, const CycleMarks *marks);
STATUS note_sublink(Binder *b, const LogicalQuery *q, const AstNode *query);
/* A FromNote whose calls are these two; `seed` may be NULL. */
STATUS note_sample(Binder *b, const AstTableSample *sample, const Expr *percent, const Expr *seed);

/* These two do nothing without notes. The first is for a condition, a subscript, or a part of JSON_TABLE or XMLTABLE. */
STATUS note_part(Binder *b, const void *node, const Expr *e);
/* Appends to the Assignments of a SET list, or of the column list of an INSERT, which has them row after row. */
STATUS note_assignment(Binder *b, const AstList *list, Assignment assignment);
/* Without the casts that an assignment has put around it, and would put there again. */
const Expr *note_assigned_value(const Expr *e);
/* What was noted of a syntax node, or of a LogicalQuery; NULL: nothing. */
const void *note_find(const Notes *notes, const void *node);

/* How a query is to be written. */
typedef struct QueryForm {
    bool stored; /* with OIDs; else with the names of now */
    bool pretty;
    int wrap; /* see bind_view_shown */
    const NameHooks *hooks;
    const SessionFacts *facts; /* NULL: stored */
    const CatRelation *view;   /* whose columns name those of the query; may be NULL */
    const UserFn *routine;     /* whose parameters name $n; may be NULL */
    int indent;                /* of the lines after the first */
} QueryForm;
/* Appends the text of a statement, or of a rule's condition, of which b->notes tell. ST_FEATURE_NOT_SUPPORTED names what has none. */
STATUS query_text(Binder *b, const AstNode *query, const QueryForm *form, StrBuf *out);

/* The OID when the name is that of a stored relation, else 0. */
Oid query_text_relation(const AstRangeVar *rv);
/* Is it the stored target of a change? */
bool query_text_is_target(const AstRangeVar *rv);
/* The attribute of `rel` that "#n" stands for; 0 for any other name. */
int16_t query_text_attribute(const CatRelation *rel, Str name);
/* The constraint of this name, which with `by_number` may be "#OID"; NULL: there is none. */
const CatConstraint *query_text_constraint(const CatRelation *rel, Str name, bool by_number);
/* The version of PostgreSQL that the name of a stored catalog tells, else 0. */
unsigned query_text_version(const AstRangeVar *rv);
/* Gives an item of a table the names of the stored query; hides the columns that are newer. */
void query_text_names(const AstRangeVar *rv, RangeItem *item);
/* The alias of ROWS FROM without the numbers of columns that may stand before it. */
const char *query_text_plain_alias(const char *alias);
/* A stored query calls the second column "i" of a subquery or join "i##1". Returns the name that it has in the whole row. */
const char *query_text_column_name(const RangeItem *item, const char *name);

#endif
