/*
 * bind/bind_int.h: what the files of the binder share. Private.
 */
#ifndef RDB_BIND_BIND_INT_H
#define RDB_BIND_BIND_INT_H

#include "base/try.h"
#include "bind/bind.h"
#include "bind/overload.h"
#include "parse/parse.h"
#include "types/array/array.h"

/* A growing array in the arena. */
#define BIND_VEC(T)                                                                                                    \
    struct {                                                                                                           \
        T *v;                                                                                                          \
        uint32_t n, cap;                                                                                               \
    }
#define PUSH(b, vec, item)                                                                                             \
    ((vec)->n < (vec)->cap || ((vec)->v = bind_grow((b), (vec)->v, &(vec)->cap, sizeof *(vec)->v)) != NULL             \
         ? ((vec)->v[(vec)->n++] = (item), ST_OK)                                                                      \
         : ST_OUT_OF_MEMORY)

/* Where an expression stands: decides what it may contain, and gives errors their words. */
typedef enum BindPlace {
    PLACE_SELECT,
    PLACE_FROM_FUNCTION,
    PLACE_FROM_SUBSELECT,
    PLACE_JOIN_ON,
    PLACE_WHERE,
    PLACE_HAVING,
    PLACE_FILTER,
    PLACE_GROUP_BY,
    PLACE_ORDER_BY,
    PLACE_DISTINCT_ON,
    PLACE_WINDOW,
    PLACE_FRAME_ROWS, /* offsets of a window's frame */
    PLACE_FRAME_RANGE,
    PLACE_FRAME_GROUPS,
    PLACE_LIMIT,
    PLACE_OFFSET,
    PLACE_VALUES,
    PLACE_INSERTED_ROW, /* the only row of an INSERT's VALUES */
    PLACE_RETURNING,
    PLACE_UPDATE,
    PLACE_CHECK,
    PLACE_DEFAULT,
    PLACE_INDEX,
    PLACE_INDEX_WHERE,
    PLACE_PARTITION_KEY,
    PLACE_PARTITION_BOUND,
    PLACE_GENERATED, /* GENERATED ALWAYS AS (...) */
    PLACE_TRANSFORM, /* ALTER COLUMN TYPE ... USING */
    PLACE_COPY_WHERE,
    PLACE_MERGE_WHEN,
    PLACE_EXECUTE,
    PLACE_CALL,
    PLACE_TRIGGER_WHEN,
    PLACE_POLICY,
} BindPlace;

typedef struct RangeColumn {
    const char *name;
    const Expr *expr; /* EXPR_COLUMN, or what a merged column of USING is */
    Oid table;
    int16_t attribute;
    bool unlisted; /* no part of `*` */
    uint32_t call;             /* of a function: its number in ROWS FROM, from 1, */
    BindField field;           /* and the attribute of its result; with type 0 the position there, from 1 */
    uint32_t n_dropped_before; /* columns that stored text lists just before it, and that are gone */
} RangeColumn;

/* One FROM item, or the columns of a join with USING or an alias. */
typedef struct RangeItem {
    const char *name; /* alias; NULL: columns only */
    const CatRelation *rel;
    uint32_t held;      /* its place in Binder.relations */
    const char *schema; /* as written, NULL = not */
    RangeColumn *columns;
    uint32_t n_columns;
    uint32_t n_later; /* behind them: those added to `rel` since stored text named it, which only its whole row has */
    uint32_t n_dropped_after; /* as RangeColumn.n_dropped_before, behind the last of n_columns */
    Oid row_type;     /* of a function: the composite type that its columns are the fields of; 0 = none */
    Logical *scan;    /* of a table: where system columns are added */
    LogicalColumns *returned; /* of the row that RETURNING sees: the same; with a scan too, xmin is the scan's */
    uint32_t system_params;   /* of a trigger's OLD or NEW: the parameter of its first system column; otherwise 0 */
    Logical *rows;            /* of a view or a subquery: its query */
    Logical **side;           /* the input of a join that it is; NULL: it is in no JOIN, or is one itself */
    const Expr *witness;      /* see nullable.c; NULL: not needed so far */
    uint32_t range;
    bool nullable; /* an outer join may find no row of it */
    bool scalar;   /* a function with one column: the row is the value */
    bool is_join;
    bool by_number;                   /* stored text calls its columns item."#attribute" (stored/query_text.h) */
    uint8_t version;                  /* of PostgreSQL, whose shape the catalog has (version_shape.h); 0 = as stored */
    const char *const *version_names; /* of the columns in that shape */
    bool aliased;                   /* of a table: its alias was written, */
    int16_t written;                /* and names for its columns up to this attribute */
    const char *const *merged;      /* of a join: what USING or NATURAL names */
    const Expr *const *merged_from; /* for each of them the left and the right column */
    const char *using_alias;        /* NULL: none */
    uint32_t n_merged;
    struct ItemText *text; /* how the item is written; only while a query becomes text (query_text.c) */
} RangeItem;

typedef struct ScopeEntry {
    RangeItem *item;
    bool table_visible;   /* t.a, t.* */
    bool columns_visible; /* a, * */
    bool lateral_only;    /* seen from LATERAL items only, while FROM is being bound */
    bool lateral_ok;
} ScopeEntry;

typedef BIND_VEC(ScopeEntry) ScopeEntries;
typedef BIND_VEC(const Expr *) ExprVec;
typedef BIND_VEC(LogicalColumn) ColumnVec;

typedef struct CteEntry CteEntry;
typedef struct Scope Scope;

/* A record and what its fields are called. */
typedef struct RecordShape {
    const Expr *row; /* EXPR_ROW, or the guard around one; by address */
    const char *const *names;
    const RangeItem *item; /* whose whole row it is; NULL: of none */
    const Expr *witness;   /* of a record that a subquery puts out: a column that is NULL where the record is */
} RecordShape;

/* A function of the select list that delivers records. */
typedef struct RecordSet {
    const Expr *call;
    const Expr *record; /* of `columns` */
    LogicalColumn *columns;
    uint32_t n;
} RecordSet;

/* Arguments of the function in SQL whose body is being bound: $(first + 1) ... */
typedef struct InlinedArgs {
    const Expr *const *v;
    uint32_t n;
    uint32_t first;
    Oid function; /* of a user; 0 = a built-in one */
    const struct InlinedArgs *outer;
} InlinedArgs;

typedef struct WindowClause {
    const char *name; /* NULL: written after OVER */
    const char *base; /* the window it is based on; NULL = none. Partition and order below are taken from there: */
    bool takes_order;
    ExprVec partition;
    LogicalSort *order;
    uint32_t n_order;
    int32_t frame;
    const Expr *start_offset;
    const Expr *end_offset;
    const FnRow *start_in_range;
    const FnRow *end_in_range;
    uint32_t same; /* number of the first one that says the same; its own if none does */
} WindowClause;

typedef struct QueryNote QueryNote;

typedef struct SeenSublink {
    const AstNode *text;
    const LogicalQuery *query;
} SeenSublink;

/* One query level. */
struct Scope {
    Scope *parent;
    ScopeEntries names;
    BIND_VEC(RangeItem *) all; /* every item of the level, for hints */
    CteEntry *ctes;            /* visible here; chained to those of outer levels */
    BindPlace place;
    bool lateral_active;
    bool in_aggregate; /* binding arguments of an aggregate call of this level */
    bool reads_work;   /* FROM names the recursive query of whose step this is a part */
    bool has_window;   /* window functions were bound */
    bool has_set;      /* set-returning functions were bound in the select list */
    ExprVec carried;   /* of such a step: the columns of SEARCH and CYCLE, which go behind its select list */
    BIND_VEC(RecordSet) record_sets;
    bool records_are_values;                    /* they run as other sets do, and are not joined (record_values.h) */
    BIND_VEC(SeenSublink) sublinks;             /* of the select list and the clauses that refer to it */
    ExprVec aggregates;                         /* EXPR_AGGREGATE that belong to this level */
    BIND_VEC(const AstWindowDef *) window_defs; /* of the WINDOW clause, then those written after OVER */
    BIND_VEC(WindowClause) windows;             /* the same, bound */
    QueryNote *note;                            /* NULL: the query is not to become text */
    const Expr *merge_action;                   /* in RETURNING of MERGE; otherwise NULL */
};

struct CteEntry {
    CteEntry *next; /* outer */
    const char *name;
    LogicalQuery *query; /* NULL while a recursive one is being bound */
    ColumnVec columns;
    uint32_t number;
    uint32_t n_added; /* the last columns are those of SEARCH and CYCLE */
    const Scope *step;
    bool recursive;
    bool is_working; /* its own step is being bound */
    bool once;       /* may be merged when there is one user */
    bool returns_nothing; /* it changes rows, and has no RETURNING */
    const Scope *owner;
    ExprVec outer; /* of a volatile one: the columns of enclosing queries that it names */
    BIND_VEC(Logical *) scans;
};

/* What owns WITH queries: the statement, a sublink or a recursive query. */
typedef struct Frame {
    struct Frame *parent;
    BIND_VEC(CteEntry *) ctes;
} Frame;

/* A WITH query that nobody reads is no part of its owner, but what it names from outside is still judged. */
typedef struct UnreadCte {
    const LogicalQuery *owner;
    const LogicalQuery *query;
} UnreadCte;

/* Whose a column is. */
typedef struct ColumnOwner {
    Scope *scope; /* NULL: made above the FROM clause */
    RangeItem *item;
    const char *name;
    const char *merged; /* the name by which USING takes it in the text of the query */
    const RecordFields *fields; /* of a record that a routine has returned; NULL = not known */
    const Expr *source;         /* of a field of a record that a subquery puts out: what it is there */
} ColumnOwner;

#define READER_ANY ACL_NOBODY

/* The views whose queries are being bound, one in another. */
typedef struct ViewChain {
    const struct ViewChain *up;
    Oid view;
} ViewChain;

typedef struct Notes Notes;
typedef struct BoundDomain BoundDomain; /* domain.c */

/* The target of a change, by its place in `relations`; behind it, when it is a view, those below. */
typedef struct Changed {
    uint32_t first, n;
} Changed;

/* Of the stored text that is being bound (routine/authors.h). */
typedef struct Author {
    Oid role;       /* whose rights bound those of the text; 0 = nobody's */
    bool is_lower;  /* otherwise `role` is protected, and an administrator may have written the text */
    Oid innermost;  /* the owner of the very object that has the text, if that is a lower role */
    Oid kept, heir; /* the author and the owner of that object, if they differ (catalog/rights/authorship.h) */
    bool is_stored; /* the text is an object's, so `role` depends on which roles are protected */
    bool is_binding; /* `role` counts whatever code_privileges says, as it does within an object that has a label */
} Author;

typedef struct AuthoredRelation {
    uint32_t held; /* its place in Binder.relations */
    Author author;
} AuthoredRelation;

typedef struct Binder {
    Ctx *cx;
    const BindEnv *env;
    Coercer c;
    BIND_VEC(ColumnOwner) owners; /* by ColumnId */
    BIND_VEC(const CatRelation *) relations;
    BIND_VEC(LockMode) lock_modes;
    BIND_VEC(AclMode) wanted;  /* what is done with each relation, */
    BIND_VEC(Oid) as;          /* and who must be allowed to; see LogicalStatement */
    BIND_VEC(Changed) changed; /* which of them it changes */
    BIND_VEC(CatColumnUse) uses;
    BIND_VEC(Oid) keys;         /* of `notes`: primary keys that determine columns which are not grouped by */
    BIND_VEC(BindField) fields; /* that the text to be stored reads */
    BIND_VEC(ValueType) params;
    BIND_VEC(Oid) param_domains; /* see param_domains.h; it may be shorter than `params` */
    BIND_VEC(RecordShape) shapes;
    BIND_VEC(UnreadCte) unread;
    BIND_VEC(const BoundDomain *) domains; /* that values were checked against */
    const InlinedArgs *inlined;            /* NULL: $n are the statement's */
    const LogicalColumn *param_columns;    /* BindEnv.params_are_rows: what $n are; NULL outside of VALUES */
    Frame *frame;
    uint32_t next_range;
    uint32_t next_cte;
    uint32_t
        stored; /* depth of stored text (views, defaults, checks) that is being bound: its positions are not the statement's */
    Oid reader; /* who must be allowed to do what the text says: 0 = whose statement it is; READER_ANY: nobody is asked */
    const ViewChain *views;
    struct Hierarchy *hierarchies; /* a list */
    Notes *notes; /* NULL: the query is not to become text. Else it is not to be planned either */
    bool writes;  /* changes or locks rows */
    bool changes;
    bool reads_source;       /* see LogicalStatement */
    bool has_inlined;        /* LogicalStatement.inlines_routine */
    bool inlines;            /* what it binds is to be run, not stored: functions in SQL may give way to their bodies */
    uint32_t volatile_calls; /* of routines, that may be made more than once */
    const LogicalCall *call;
    const CastRow *casts; /* of users, once `knows_casts` */
    uint32_t n_casts;
    bool knows_casts;
    bool in_index;
    bool filters_view;     /* within a condition of a user's view */
    bool in_grouping_sets; /* the expression is matched against the keys of grouping sets */
    Author author;
    BIND_VEC(AuthoredRelation) authored;
    bool knows_user, user_is_protected;
    bool depends_on_role; /* see LogicalStatement */
    struct RowSecurity *row_security; /* NULL until a table with row-level security is met */
    struct RuleRows *rule_rows;       /* of the rule whose action is being bound (modify/rule.c); NULL = none */
    uint32_t rule_text;               /* 1 + the value that `stored` has in a rule that is stored by names; else 0 */
} Binder;

/* The result of a query: an operator and the first `n` of its columns. */
typedef struct Rows {
    Logical *root;
    LogicalColumn *columns;
    uint32_t n;
    QueryNote *note; /* of the query that they are just so; may be NULL */
} Rows;

/* One output of a select list. */
typedef struct Target {
    const Expr *expr;
    const char *name;
    Oid table;
    int16_t attribute;
    bool hidden;
} Target;
typedef BIND_VEC(Target) Targets;

/* binder.c */
Coercer bind_coercer(Binder *b); /* for text without parameters */
void *bind_grow(Binder *b, void *v, uint32_t *cap, size_t item_bytes);
Status bind_error(Binder *b, int32_t location, Status st, const char *fmt, ...) PRINTF_LIKE(4, 5);
Status bind_unsupported(Binder *b, int32_t location, const char *what);
/* Begins stored text, whose rights are asked of `reader`; answers what bind_stored_end puts back. */
Oid bind_stored_begin(Binder *b, Oid reader);
/* An error inside stands at `location` of the statement (-1: nowhere). */
STATUS bind_stored_end(Binder *b, Oid outer, Status st, int32_t location);
STATUS bind_deeper(Binder *b); /* checks the stack, and for interrupts */
/* The statement names a column of this table (0: of none): if it also changes the table, it now needs SELECT as well. */
STATUS bind_reads(Binder *b, Oid table, int16_t attribute);
STATUS bind_uses(Binder *b, Oid table, int16_t attribute, AclMode mode);
STATUS bind_new_column(Binder *b, Scope *s, RangeItem *item, const char *name, ColumnId *out_id);
STATUS bind_logical(Binder *b, LogicalKind kind, Logical *left, Logical *right, Logical **out);
STATUS bind_is_here(Binder *b, Str database, bool *out); /* the current one, or none (p NULL) */
STATUS bind_hold(Binder *b, const AstRangeVar *rv, LockMode mode, AclMode want, const CatRelation **out_rel);
STATUS bind_query_of(Binder *b, Frame *frame, const Rows *rows, LogicalQuery **out);

/* scope.c */
Scope *scope_new(Binder *b, Scope *parent); /* NULL: no memory */
STATUS scope_add(Binder *b, Scope *s, RangeItem *item);
STATUS scope_from_column(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out, Target *out_target);
STATUS scope_from_row(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out); /* t.* as one value */
STATUS scope_from_star(Binder *b, Scope *s, const AstColumnRef *ref, Targets *out);
#define SYSTEM_ROW "" /* ATTRIBUTE_ROW: the one name that no SQL text can spell */
STATUS scope_system_column(Binder *b, Scope *s, RangeItem *item, const char *name, int32_t location, const Expr **out,
                           bool *out_found);

/* variable.c. The first three are scope_from_column and its kin for names that may also be variables. */
STATUS scope_column_ref(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out, Target *out_target);
STATUS scope_row(Binder *b, Scope *s, const AstColumnRef *ref, const Expr **out);
STATUS scope_star(Binder *b, Scope *s, const AstColumnRef *ref, Targets *out);
bool bind_sees_variables(const Binder *b);
bool bind_names_variable(const Binder *b, const AstColumnRef *ref);
STATUS bind_numbered_variable(Binder *b, const AstParamRef *p, const Expr **out);
/* Converts as PL/pgSQL assigns: by an assignment cast, or else through text. */
STATUS bind_assigned(Binder *b, const Expr *e, const ValueType *to, const Expr **out);
/* modify/assign.c: `whole`, a variable, with `value` at the place that part->path names. */
STATUS modify_variable_part(Binder *b, Scope *s, const AstIndirection *part, const Expr *whole, const Expr *value,
                            const Expr **out);

/* domain.c */
Status bind_domain(void *binder, const Expr *value, const ValueType *to, ExprForm form, int32_t location,
                   const Expr **out);                                     /* Coercer.domain */
STATUS bind_domain_default(Binder *b, Oid domain, const char **out_text); /* NULL = none */
STATUS bind_known_domain(Binder *b, Oid domain, const Expr **io); /* for what has passed its checks before; 0 = none */
STATUS bind_value_scope(Binder *b, const ValueType *value, Scope **out);
STATUS bind_value_type(Binder *b, Oid oid, int32_t typmod, ValueType *out); /* value_type, of any type */

/* record.c */
Status bind_composite(void *binder, const Expr *row, const ValueType *to, CoerceContext context, int32_t location,
                      const Expr **out);                                  /* Coercer.composite */
Status bind_counterpart(void *binder, const ValueType *t, Oid *out_type); /* Coercer.counterpart */
/* Fields of the composite type's own types as a value of it. */
STATUS bind_composite_of(Binder *b, const ValueType *type, const Expr *const *fields, const char *const *names,
                         uint32_t n, int32_t location, const Expr **out);
/* The type of the value or of a field in it that has no equality; 0: all have. */
STATUS bind_incomparable(Binder *b, const Expr *e, Oid *out);
/* 42883 for what min, max, GREATEST and LEAST could not compare. A definition may be stored and shown all the same. */
STATUS bind_check_comparable(Binder *b, const Expr *e);
/* A value of a composite type becomes an EXPR_ROW of its fields, whose names are known; others stay. */
STATUS bind_open_record(Binder *b, const Expr **io);
/* Appends the name of a field of a composite value, for text that is stored or shown. */
STATUS bind_field_text(const Binder *b, const Expr *field, bool stored, StrBuf *out);
/* Turns what stored text calls a field of the composite type into its name of now. */
STATUS bind_stored_field(const Binder *b, Oid composite, const char **io_name);

/* stored_row.c */
struct ExprAttributes;
Status bind_attributes(void *binder, Oid composite, struct ExprAttributes *out); /* ExprNames.attributes */
STATUS bind_note_field(Binder *b, const Expr *field);                            /* in Binder.fields, once */
/* The text to be stored names the column: it depends on that of a table, or on the attribute of a function's result. */
STATUS bind_note_column(Binder *b, const RangeColumn *column);
bool bind_is_stored_row(const AstTypeCast *e, const ValueType *to);
STATUS bind_stored_row(Binder *b, Scope *s, const AstTypeCast *e, const ValueType *to, const Expr **out);

/* definition.c */
/* Stored text has all its parentheses, so it may be deeper than the parser goes, though what was written is not: 54001. A zero byte follows `text`. */
STATUS bind_check_stored(Binder *b, Str text, bool is_query);

/* typename.c */
STATUS bind_type_name(Binder *b, const AstTypeName *name, ValueType *out);

/* expr.c and its neighbours */
STATUS bind_expr(Binder *b, Scope *s, AstNode *node, const Expr **out);
/* What stands as an argument: t.* is the row as one value. */
STATUS bind_row_or_expr(Binder *b, Scope *s, AstNode *node, const Expr **out);
STATUS bind_expr_at(Binder *b, Scope *s, AstNode *node, BindPlace place, const Expr **out);
STATUS bind_condition(Binder *b, Scope *s, AstNode *node, BindPlace place, const char *what, const Expr **out);
/* Where in an array: for a slice a lower and an upper bound of each dimension. */
typedef struct Subscripts {
    const Expr *v[2 * ARRAY_DIMS_MAX];
    uint32_t n;
    bool slice;
} Subscripts;
/* Those that begin at path[*io_at]. */
STATUS bind_subscripts(Binder *b, Scope *s, const Expr *base, const AstList *path, uint32_t *io_at, Subscripts *out);
STATUS bind_op_expr(Binder *b, Scope *s, AstOpExpr *e, const Expr **out);
STATUS bind_sublink(Binder *b, Scope *s, AstSubLink *e, const Expr **out);
/* The n columns of a subquery of one row at most. It runs once for all of them, if they are computed together. */
STATUS bind_sublink_columns(Binder *b, Scope *s, const AstSubLink *e, uint32_t n, ExprVec *out);
/* For an operand that stands in several places (expr_once). Stored text repeats it all the same. */
STATUS bind_evaluate_once(Binder *b, const Expr **io);
/* Sets *io_yes if it matters how often the query runs, and how far. */
STATUS bind_is_volatile(Binder *b, const LogicalQuery *q, bool *io_yes);
STATUS bind_func_call(Binder *b, Scope *s, AstFuncCall *e, const Expr **out);
/* Binds (value).name as the call name(value). *out is NULL if no function of that name takes the value. */
STATUS bind_field_as_function(Binder *b, Scope *s, const Expr *value, Str name, const Expr **out);
/* Binds the arguments of a CALL and finds the procedure. 42883, 42809. */
STATUS bind_choose_procedure(Binder *b, Scope *s, const AstFuncCall *e, CallArgs *out_call, Overload *out);
STATUS bind_sets_on_top(Binder *b, const Expr *e); /* a set-returning function in FROM is the whole expression */
STATUS bind_call(Binder *b, const char *name, const Expr *const *args, uint32_t n, int32_t location, const Expr **out);
/* The built-in aggregate `name` of bound arguments, with the ORDER BY, FILTER and OVER of `e`. */
STATUS bind_aggregate_call(Binder *b, Scope *s, const AstFuncCall *e, const char *name, const Expr *const *args,
                           uint32_t n, const Expr **out);
/* 55000 while a cluster has nodes that cannot run the syntax which the newest format has brought. */
STATUS bind_require_format(Binder *b, const char *syntax);
const char *bind_place_name(BindPlace place);
/* Where expressions are matched with each other. Names mean the same in all of these. */
bool bind_place_is_matched(BindPlace place);

/* from.c, cte.c, recursion.c */
STATUS bind_from(Binder *b, Scope *s, const AstList *from, Logical **out); /* NULL: no FROM */
STATUS bind_table(Binder *b, Scope *s, const AstRangeVar *rv, LockMode mode, AclMode want, RangeItem **out_item,
                  Logical **out);
STATUS bind_redundant_definitions(Binder *b,
                                  int32_t location); /* 42601: of columns, for a function of a composite type */
STATUS bind_with(Binder *b, Scope *s, const AstWithClause *with);
/* Does a query of WITH RECURSIVE name itself? 42P19: where it must not. */
STATUS bind_recursion(Binder *b, const AstCommonTableExpr *c, bool *out_recursive);
/* The queries of a WITH, each behind those that it names; in the arena. 0A000: some name each other. */
STATUS bind_with_order(Binder *b, const AstWithClause *with, AstList *out);
STATUS bind_cte_scan(Binder *b, Scope *s, CteEntry *cte, const AstRangeVar *rv, RangeItem **out_item, Logical **out);
CteEntry *bind_find_cte(Scope *s, const AstRangeVar *rv);
STATUS bind_alias(Binder *b, RangeItem *item, const AstAlias *alias, int32_t location);

/* search_cycle.c */
typedef struct CycleMarks {
    const Expr *closed; /* of a row that closes a cycle: TO */
    const Expr *open;   /* of the others: DEFAULT */
} CycleMarks;
/* Adds the columns of SEARCH and CYCLE to the base of a recursive query and to `e`, which has the others. */
STATUS bind_search_base(Binder *b, Scope *s, CteEntry *e, const AstCommonTableExpr *c, Rows *io, CycleMarks *out_marks);
/* Computes them for the step, whose rows come with those of the rows that they were made of. */
STATUS bind_search_step(Binder *b, const CteEntry *e, const AstCommonTableExpr *c, const CycleMarks *marks, Rows *io);

/* select.c, group.c, setop.c */
STATUS bind_select(Binder *b, Scope *parent, AstNode *node, bool resolve_unknown, Rows *out);
STATUS bind_select_in(Binder *b, Scope *s, AstSelectStmt *q, bool resolve_unknown, Rows *out);
STATUS bind_set_operation(Binder *b, Scope *s, AstSelectStmt *q, Rows *out);
STATUS bind_set_unlocked(Binder *b, const AstSelectStmt *q); /* 0A000: a set operation or a side of it locks rows */
typedef struct ItemLock {
    AstLockStrength strength; /* AST_LOCK_NONE: no clause means the item */
    AstLockWait wait;
} ItemLock;
/* Of the locking clauses that mean an item the strongest counts, and NOWAIT before SKIP LOCKED before waiting. */
ItemLock bind_item_lock(const AstList *clauses, const RangeItem *item);
/* After the query of scope `s` is bound: makes its volatile WITH queries run each time that it does. */
STATUS bind_with_again(Binder *b, const Scope *s, Rows *io);
STATUS bind_one_row(Binder *b, Logical **out); /* of no columns */
STATUS bind_values(Binder *b, Scope *s, AstSelectStmt *q, Rows *out);
STATUS bind_uneven_values(Binder *b, const AstList *row); /* 42601 */
STATUS bind_targets(Binder *b, Scope *s, const AstList *list, BindPlace place, Targets *out);
/* Appends a cell of VALUES. As in a select list, t.* stands for several. */
STATUS bind_cell(Binder *b, Scope *s, AstNode *cell, BindPlace place, Targets *io);
const char *bind_output_name(const AstNode *node); /* of a column that has no name of its own */
/* The number of the target that a position or a bare name means in `clause`. */
STATUS bind_target_at(Binder *b, const Targets *t, const AstConst *c, const char *clause, uint32_t *out);
STATUS bind_target_named(Binder *b, const Targets *t, const AstColumnRef *ref, const char *clause, uint32_t *out,
                         bool *out_found);
/* The keys that one element of GROUP BY lists: (a, b) are two, ROW(a, b) is one. NULL: it is no list. */
const AstList *bind_group_list(const AstNode *node);
/* Sets of equal depth run side by side, the innermost ones first. Each depth but the last becomes a projection above *io_child. */
STATUS bind_unnest_sets(Binder *b, const Expr **io_exprs, uint32_t n, Logical **io_child);
STATUS bind_project(Binder *b, Logical *child, const Targets *targets, Rows *out);
/* 54011 for more columns than a row of a result has (MaxTupleAttributeNumber). */
enum { ROW_COLUMNS_MAX = 1664 };
STATUS bind_check_width(Binder *b, uint32_t n);
/* 42P10 "argument of LIMIT must not contain variables": of this level; those of outer ones are the same for all rows. */
/* Does it name columns of this very level, itself or in a subquery? */
STATUS bind_names_columns(Binder *b, const Scope *s, const Expr *e, bool *out);
STATUS bind_no_variables(Binder *b, const Scope *s, const Expr *e, const char *what);
STATUS bind_limit(Binder *b, Scope *s, AstSelectStmt *q, Rows *io);
STATUS bind_check_equality(Binder *b, const Expr *e, int32_t location); /* 42883 */
STATUS bind_order_key(Binder *b, const AstSortBy *sb, const Expr *key, LogicalSort *out);
/* A column of the rows, to be cast. A literal or parameter without a type is moved out of their select list, for the cast to give it one. */
STATUS bind_take_column(Binder *b, const Rows *rows, uint32_t column, const Expr **out);
STATUS bind_rows_as(Binder *b, Rows *io, const ValueType *types, const char *what);
STATUS bind_grouping(Binder *b, Scope *s, AstSelectStmt *q, Logical *child, Targets *targets, const Expr **having,
                     Logical **out);
/* GROUPING(...) */
STATUS bind_grouping_call(Binder *b, Scope *s, const AstGroupingFunc *e, const Expr **out);
/* Answers the replacement in *out, or leaves it NULL to go on with the children. `depth`: sublinks around e. */
typedef Status BindReplaceFn(void *arg, const Expr *e, uint32_t depth, const Expr **out);
STATUS bind_replace(Binder *b, BindReplaceFn *fn, void *arg, const Expr **io); /* from the top down */

/* hypothetical.c */
/* The column that an aggregate becomes. */
typedef Status BindCountColumn(void *arg, const Expr *aggregate, const Expr **out);
/* What rank(...) WITHIN GROUP (...) and its like come to, by counts that `column` makes columns of. */
STATUS bind_hypothetical(Binder *b, const Expr *call, BindCountColumn *column, void *arg, const Expr **out);
/* Brings the direct arguments and the n_keys keys behind them to common types, pair by pair. */
STATUS bind_hypothetical_args(Binder *b, const FnRow *fn, const Expr **args, uint32_t n, uint32_t n_keys,
                              int32_t location);

/* window.c */
STATUS bind_window_over(Binder *b, Scope *s, const AstWindowDef *over, uint32_t *out_number);
STATUS bind_window_clauses(Binder *b, Scope *s); /* once all calls have been bound */
STATUS bind_window_replace(Binder *b, Scope *s, BindReplaceFn *fn, void *arg);
/* Volatile keys become columns. */
STATUS bind_window_keys(Binder *b, Scope *s, Targets *targets, Logical **io);
/* `order`: the expressions of ORDER BY. */
STATUS bind_windows(Binder *b, Scope *s, const ExprVec *order, Logical *child, Targets *targets, Logical **out);
/* Calls fn for each expression of the operators below, those of sublinks aside, and puts back what it answers. */
typedef Status LogicalExprFn(void *arg, const Expr **io);
STATUS logical_each_expr(Binder *b, Logical *l, LogicalExprFn *fn, void *arg);

/* record.c */
STATUS bind_record(Binder *b, const Expr *const *fields, const char *const *names, uint32_t n, int32_t location,
                   const Expr **out);
const char *const *bind_record_names(const Binder *b, const Expr *record); /* NULL: not a record, or names unknown */
const Expr *bind_record_field(const Binder *b, const Expr *record, const char *name); /* NULL: no such field */
const RangeItem *bind_record_item(const Binder *b, const Expr *record); /* NULL: not the row of a FROM item */
/* Puts a guard around an EXPR_ROW: the record is NULL where `witness` is. Its fields must be NULL there, too. */
STATUS bind_record_guard(Binder *b, const Expr *witness, const Expr **io);
const Expr *bind_record_unguarded(const Binder *b, const Expr *e); /* the EXPR_ROW in a guard; anything else as it is */
STATUS bind_record_nullable(Binder *b, const Expr **io); /* guards what bind_record_column made; anything else stays */
/* A call in the select list that delivers records: the record of one of them. */
STATUS bind_record_set(Binder *b, Scope *s, const Expr *call, const Expr **out);
/* Joins the calls of the level to its rows, in no order. `out_number`, unless NULL: the column that counts what they deliver for a row. */
STATUS bind_record_sets(Binder *b, Scope *s, Logical **io, const Expr **out_number);
/* A column of type record of the query `root`, as a record of columns of its own; *out is left alone when that cannot be. */
STATUS bind_record_column(Binder *b, Scope *s, Logical *root, ColumnId id, const Expr **out);

/* nullable.c */
/* Tells the items of one side of a join where they stand, and whether the join may find no row of them. */
STATUS bind_join_side(Binder *b, const ScopeEntries *names, Logical **side, bool nullable);
STATUS bind_witness(Binder *b, Scope *level, RangeItem *item); /* sets item->witness */

/* inline.c */
STATUS bind_inline(Binder *b, const BindSqlFunction *f, const Expr *const *args, uint32_t n, int32_t location,
                   const Expr **out);
/* A call of a function in a schema other than pg_catalog. */
STATUS bind_schema_function(Binder *b, Str schema, Str name, CallArgs *call, const Expr **out, bool *out_found);

/* json_record.c */
/* A function in FROM whose values are taken apart. */
typedef struct OpenedRows {
    const Expr *call;    /* delivers the values, */
    LogicalColumn value; /* as this column */
    const Expr *record;  /* EXPR_ROW with names, over the column */
} OpenedRows;
/* json_to_record and its like in FROM, with their column definitions. out->record is left alone when the call is something else. */
STATUS bind_json_rows(Binder *b, Scope *s, const AstNode *node, const AstList *defs, OpenedRows *out);

/* hierarchy.c */
/* The identity column of this name in a table above the partition; NULL: there is none. */
STATUS hierarchy_identity(Binder *b, const CatRelation *partition, const char *column, const CatColumn **out);
/*
 * Holds the descendants of the relation that was held last, and the ancestors of a partition that is written to. *out
 * NULL: it has none that matter. *io_rel may become a newer version with the same columns.
 */
STATUS bind_hierarchy(Binder *b, bool inherits, LockMode mode, AclMode want, const CatRelation **io_rel,
                      const struct Hierarchy **out);
void bind_lock_descendants(Binder *b, uint32_t held, LockMode mode); /* of the relation at this place */

/* rows_below.c */
typedef struct RowBelow {
    const CatRelation *rel;
    uint32_t held; /* its place in Binder.relations */
    ColumnId id;   /* the address of its row */
} RowBelow;
typedef BIND_VEC(RowBelow) RowsBelow;
STATUS bind_row_of_scan(Binder *b, Logical *scan, RowsBelow *out); /* appends nothing unless it reads a table */
/* Appends the rows of tables that the query reads, as columns that it puts out; `lock` ("FOR UPDATE") is for 0A000 where they cannot be told. */
STATUS bind_rows_below(Binder *b, Logical *query, const char *lock, RowsBelow *out);
/* Where the rows of a cursor's query stand: out->places. There are none when it is not one through which rows can be changed. */
STATUS bind_places(Binder *b, Logical *query, LogicalStatement *out);

/* modify.c */
STATUS bind_modify(Binder *b, Scope *parent, AstNode *node, Rows *out);
STATUS bind_copy_rows(Binder *b, const AstCopyStmt *copy, Rows *out);
/* For BindEnv.params_are_rows. The statement is left without parameters. 0A000 if it has another form. */
STATUS bind_insert_of_rows(Binder *b, const AstNode *stmt, Rows *out);

/* merge.c */
STATUS bind_merge(Binder *b, Scope *parent, const AstMergeStmt *q, Rows *out);
STATUS bind_merge_action(Binder *b, const Scope *s, int32_t location, const Expr **out); /* MERGE_ACTION() */

/* finish.c */
STATUS bind_finish(Binder *b, LogicalStatement *s);

#endif
