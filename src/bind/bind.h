/*
 * bind/bind.h: from syntax to meaning: AST and catalog to a LogicalStatement (logical.h).
 *
 * Key idea: one pass over the tree with a chain of scopes. A scope lists what names mean at one query level; a column
 * reference becomes the ColumnId that the FROM item's operator produces, whichever level it is on. So correlation
 * needs no marks: which columns a sublink takes from outside follows from the ids (finish.c).
 *
 * The catalog is reached through BindCatalog, so that the binder is testable without a store.
 */
#ifndef RDB_BIND_BIND_H
#define RDB_BIND_BIND_H

#include "bind/logical.h"
#include "parse/ast.h"

/* A function in SQL, to take the place of its calls. */
typedef struct BindSqlFunction {
    const char *name;
    Str body; /* "RETURN ..." or "BEGIN ATOMIC ... END"; p NULL = there is none */
    const Oid *args;
    const char *const *names; /* NULL = unnamed */
    Oid result;
} BindSqlFunction;

/* A relation that is known by a bare name, whatever the catalog says. */
typedef struct BindGiven {
    const char *name;
    const CatRelation *rel;
    bool is_transition; /* a trigger's transition table: it has the columns of `rel`, but rows of its own */
    bool is_row;        /* it has one row, if the policies of `rel` let that pass: attribute n is parameter n */
} BindGiven;

/* What the binder asks of a catalog. All names are as written; an empty schema means the search path. */
typedef struct BindCatalog {
    void *arg;
    /* Finds, locks in `mode` and holds. 42P01 and statuses of locks; the binder adds the position. */
    Status (*relation)(void *arg, Ctx *cx, Str schema, Str name, LockMode mode, const CatRelation **out_rel);
    /* The same by OID, for stored queries. mode 0: as it is now, without a lock, to be shown. NULL: there are none. */
    Status (*relation_by_oid)(void *arg, Ctx *cx, Oid oid, LockMode mode, const CatRelation **out_rel);
    void (*release)(void *arg, const CatRelation *rel);
    /* A type that is not built in; 0 in *out_oid: there is none. */
    Status (*type)(void *arg, Ctx *cx, Str schema, Str name, Oid *out_oid);
    /* catalog_value_type, catalog_domain; NULL: there are no types of users but enums. */
    Status (*value_type)(void *arg, Ctx *cx, Oid oid, int32_t typmod, ValueType *out);
    Status (*domain)(void *arg, Ctx *cx, Oid oid, CatDomain *out);
    Status (*array_type)(void *arg, Ctx *cx, Oid element, Oid *out_oid);
    Status (*element_type)(void *arg, Ctx *cx, Oid array, Oid *out_oid);
    Status (*composite)(void *arg, Ctx *cx, Oid type, CatComposite *out); /* in cx->arena */
    /*
     * The function in SQL with this OID, or (0) of this schema, name and number of arguments; in cx->arena. NULL: there are none.
     */
    Status (*sql_function)(void *arg, Ctx *cx, Oid oid, Str schema, Str name, uint32_t n_args, BindSqlFunction *out);
    /* 0 in *out_oid: there is no such schema. NULL: schemas are known only as FROM writes them. */
    Status (*schema)(void *arg, Ctx *cx, Str name, Oid *out_oid);
    /* Is this the name of the database? NULL: it has none. */
    Status (*is_database)(void *arg, Ctx *cx, Str name, bool *out);
    /* catalog_collation_oid, catalog_collation_name, catalog_collator; NULL: there is only the locale C. */
    Status (*collation)(void *arg, Ctx *cx, Str schema, Str name, Oid *out_oid);
    Status (*collation_name)(void *arg, Ctx *cx, Oid oid, const char **out_name);
    Status (*collator)(void *arg, Ctx *cx, Oid oid, const Collator **out_collator);
    const BindGiven *given; /* looked at before `relation`; one reference more is taken of each that is used */
    uint32_t n_given;
    CatView *view; /* has the functions, operators and casts of users; NULL = there are none */
} BindCatalog;

/* `view` must outlive what it returns. */
BindCatalog bind_catalog(CatView *view);

typedef struct BindEnv {
    const BindCatalog *catalog;
    const Registry *registry;
    const SessionFacts *facts; /* for literals */
    const char *text;          /* what AST locations point into, for error positions; definitions: NULL = none */
    size_t text_len;
    const Oid *param_types; /* of $1..; 0 = to be inferred */
    uint32_t n_params;
    bool params_are_literals; /* 42P18 for one that would not be read as a literal in its place is */
    bool params_are_rows;     /* INSERT ... VALUES: the row is made for each row of a LOGICAL_INPUT, whose columns are $1.. */
    Oid refreshed;            /* a materialized view that the statement may change; */
    bool refreshes_query;     /* its name in FROM stands for its query */
    bool is_cursor;           /* a SELECT also says where its rows stand (LogicalStatement.places) */
    const struct BindVariables *variables; /* of a routine (variable.h); they take the place of $n. NULL = none */
    CatView *policy_view;     /* row-level security applies, with the roles of this view; NULL: it does not */
    Oid user;                 /* current_user, for row-level security; 0 = what is bound may run for any role */
    Oid starter;              /* the current role, where a foreign key's action has made another one `user` */
    Oid author;               /* the statement is stored text of this role's object (routine/authors.h); 0 = it is not */
    bool is_validation;       /* the engine has put that text into a query of the table that it validates */
    bool reads_past;          /* the setting as_of applies (LogicalScan.past) */
    bool catalog_path;        /* the view's search path is not the session's, so bodies in strings are not inlined */
    bool restores;            /* a lower role's code runs for a restore, which has granted nothing yet (routine/restore.h) */
    bool locks_late;          /* the caller locks the descendants of tables that the plan needs (range/hierarchy.h) */
    struct BindRewrite *rewrite; /* rules apply, and catalogs may be targets (modify/rewrite.h); NULL = neither */
} BindEnv;

/* For FnCall.has_postgres_regex. */
bool bind_has_postgres_regex(const BindEnv *env);

/* As the location of a target of UPDATE, which no text can give: it may set an identity column that is GENERATED ALWAYS. */
enum { LOCATION_OVERRIDING = -2 };

/*
 * Binds a SELECT, VALUES, INSERT, UPDATE or DELETE; the result lives in cx->arena and holds relations until
 * logical_release. On failure nothing is held (locks stay, as the transaction's).
 *
 * Statuses: PostgreSQL's SQLSTATE, text, hint and position (in characters) for what is wrong with the statement;
 * ST_FEATURE_NOT_SUPPORTED names what we cannot do, other kinds of statement included; ST_OUT_OF_MEMORY,
 * ST_STATEMENT_TOO_COMPLEX; statuses of the catalog.
 */
STATUS bind_statement(Ctx *cx, const BindEnv *env, AstNode *stmt, LogicalStatement **out);
/*
 * COPY relation (columns) FROM: an INSERT over LOGICAL_INPUT, whose columns are those named (none: all that can be given), in this order, of
 * their types. Columns not named take their defaults; WHERE is a filter between the two; checks are bound. 42703, 42701, 42P10 for generated columns.
 * With the option DEFAULT as many booleans follow, each true where its column takes the default; `attribute` is 0 if there is none.
 */
STATUS bind_copy_from(Ctx *cx, const BindEnv *env, const AstCopyStmt *copy, LogicalStatement **out);

/* An attribute of a composite type. */
typedef struct BindField {
    Oid type;
    int16_t attribute;
} BindField;

/* What a definition says, bound: lives in cx->arena. */
typedef struct BindDefinition {
    const Expr *expr;          /* DEFAULT: of the column's type, over nothing; CHECK: a boolean */
    Str text;                  /* to be stored: binds to the same expression again */
    const int16_t *attributes; /* CHECK: the columns it names, ascending */
    uint32_t n_attributes;
    bool names_tableoid;  /* which is not among them */
    const Oid *relations; /* that constants of it name (regclass): it depends on them */
    uint32_t n_relations;
    const Oid *types; /* of users, that its constants and casts are of: it depends on these, too */
    uint32_t n_types;
    const BindField *fields; /* that it reads of composite values */
    uint32_t n_fields;
    const CatAddress *routines; /* functions, operators and collations of users in it; some stand there more than once */
    uint32_t n_routines;
    Oid collation;  /* of an index's key: what a COLLATE around it says, which is not part of `expr` */
    bool immutable; /* bind_row_value: whether what folding leaves of `expr` is */
} BindDefinition;
/* A DEFAULT (is_default) of a domain over `base`, or a CHECK of it over VALUE. `name` for messages. */
STATUS bind_domain_definition(Ctx *cx, const BindEnv *env, const ValueType *base, const char *name, bool is_default,
                              AstNode *node, BindDefinition *out);
/* DEFAULT of `column` (`rel` may be NULL), or with `column` NULL a CHECK over a row of `rel`. Errors as PostgreSQL's. */
STATUS bind_definition(Ctx *cx, const BindEnv *env, const CatRelation *rel, const CatColumn *column, AstNode *node,
                       BindDefinition *out);
/* A key expression of an index over rows of `rel`, or its predicate. 42P17 unless it is immutable. */
STATUS bind_index_part(Ctx *cx, const BindEnv *env, const CatRelation *rel, AstNode *node, bool is_predicate,
                       BindDefinition *out);
const char *bind_index_column_name(const AstNode *expr);
/* Binds the stored texts of an index: a CatBindIndex whose arg is this. */
typedef struct BindIndexEnv {
    const Registry *registry;
    const SessionFacts *facts;
} BindIndexEnv;
Status bind_index_texts(void *arg, Ctx *cx, CatView *v, const CatRelation *rel, const CatIndex *index,
                        const Expr **out_keys, const Expr **out_predicate);
/*
 * A value of `column` from the row of `rel` that it is in: GENERATED ALWAYS AS, or (`transform`) what ALTER COLUMN TYPE makes of the old row.
 * ST_NOT_FOUND, with no error set: there is no cast by assignment to the column's type from that of out->expr. The text has that cast in it no more.
 */
STATUS bind_row_value(Ctx *cx, const BindEnv *env, const CatRelation *rel, const CatColumn *column, AstNode *node,
                      bool transform, BindDefinition *out);
/*
 * Stored text as pg_get_expr shows it: objects that stand in it by OID with their names of today; with `pretty` parentheses only where they
 * matter. rel NULL: it names no columns.
 */
STATUS bind_shown(Ctx *cx, const BindEnv *env, const CatRelation *rel, Str text, bool pretty, Str *out);
/* The same of a domain's check. */
STATUS bind_shown_check(Ctx *cx, const BindEnv *env, const ValueType *value, Str text, bool pretty, Str *out);

/* What the query of a view says, bound: lives in cx->arena. */
typedef struct BindView {
    LogicalColumns columns; /* as the query calls them */
    Str text;               /* to be stored: see bind/stored/query_text.h */
    const Oid *relations;   /* that it reads, and that constants of it name (regclass) */
    uint32_t n_relations;
    const Oid *types; /* of users, that it names */
    uint32_t n_types;
    const BindField *fields; /* that it reads of composite values */
    uint32_t n_fields;
    const CatAddress *routines; /* as in BindDefinition */
    uint32_t n_routines;
    const Oid *keys; /* primary keys without which its GROUP BY would not do; some stand there more than once */
    uint32_t n_keys;
    const CatColumnUse *uses; /* columns that it names; some stand there more than once */
    uint32_t n_uses;
} BindView;
STATUS bind_view(Ctx *cx, const BindEnv *env, AstNode *query, BindView *out);
/*
 * Appends the query of a view as pg_get_viewdef shows it, with the names of today. wrap: columns of the text after which the next item of a list
 * begins a line; 0 = one item a line, -1 = none breaks.
 */
STATUS bind_view_shown(Ctx *cx, const BindEnv *env, const CatRelation *view, bool pretty, int wrap, StrBuf *out);
/* The columns of a view's query, without names, for the table and attribute that each shows. In cx->arena. */
STATUS bind_view_origins(Ctx *cx, const BindEnv *env, const CatRelation *view, LogicalColumns *out);
/* Calls fn for each relation in a FROM clause of the view's own query, subqueries included. Locks nothing. */
STATUS bind_view_relations(Ctx *cx, CatView *v, const CatRelation *view, Status (*fn)(void *arg, Oid relation),
                           void *arg);
/* Why rows cannot be changed through a view with this query, in PostgreSQL's words; NULL: they can. */
STATUS bind_view_updatable(Ctx *cx, const BindEnv *env, Str text, const char **out_reason);
/* What can be done to a relation, and (attribute not 0) to that column of it; as pg_relation_is_updatable numbers the commands. */
enum { BIND_EVENT_UPDATE = 1 << 2, BIND_EVENT_INSERT = 1 << 3, BIND_EVENT_DELETE = 1 << 4, BIND_EVENTS_ALL = 7 << 2 };
STATUS bind_updatable_events(Ctx *cx, const BindEnv *env, const CatRelation *rel, int16_t attribute,
                             bool with_triggers, uint32_t *out);
/* What EXECUTE gives for parameter `number` (from 1): an expression over nothing, cast to `type` by assignment, or 42804. */
STATUS bind_argument(Ctx *cx, const BindEnv *env, AstNode *node, uint32_t number, Oid type, const Expr **out);
/* A type name of a definition, with its modifiers. */
STATUS bind_type(Ctx *cx, const BindEnv *env, const AstTypeName *name, ValueType *out);
/* A literal without a type, as it is assigned to a column of `type`. */
STATUS bind_literal(Ctx *cx, const BindEnv *env, Str text, const ValueType *type, const Expr **out);

void logical_release(const BindCatalog *catalog, LogicalStatement *s);

#endif
