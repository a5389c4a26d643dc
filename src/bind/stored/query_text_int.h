/*
 * bind/stored/query_text_int.h: what the files share that write queries (query_text.h). Private to them.
 */
#ifndef RDB_BIND_QUERY_TEXT_INT_H
#define RDB_BIND_QUERY_TEXT_INT_H

#include "bind/stored/query_text.h"
#include "expr/deparse.h"

enum { VERSION_MARK = '@' }; /* it parts the OID of a stored catalog from its version */
enum { STORED_MARK = '#' }; /* the schema of a stored relation begins with it */

/* Columns by which PostgreSQL moves a query's clauses, and in them joins and items of lists. */
enum { STEP = 8, JOIN_STEP = 4, ITEM_STEP = 4 };

/* How a FROM item is written. */
struct ItemText {
    const char *name;           /* NULL: a join without a name */
    const char *const *columns; /* as RangeItem.columns, then those that a table has got since */
    uint32_t n_columns;
    bool list;               /* their names stand behind the alias */
    const char **merged;     /* what USING names */
    const char *using_alias; /* NULL: none */
};

/* `names` holds exactly the aliases that can be named in the query that is being written: its own and those around it. */
typedef struct Text {
    Binder *b;
    const QueryForm *form;
    StrBuf *out;
    int indent;             /* ruleutils.c's indentLevel */
    bool unnamed;           /* nobody can see the names of the columns */
    const QueryNote *query; /* the one that is being written */
    const QueryNote *unqualified; /* a query whose columns stand without their table; NULL = none */
    U64Map names;           /* hash -> 0; a collision only costs a suffix */
} Text;

static inline void text_line(Text *t, const char *word, int before, int after, int plus)
{
    deparse_line(t->out, &t->indent, word, before, after, plus);
}

static inline void text_ident(Text *t, const char *name)
{
    catalog_quote(str_from(name), t->out);
}

static inline void text_string(Text *t, Str text)
{
    strbuf_putc(t->out, '\'');
    for (size_t i = 0; i < text.len; i++) {
        strbuf_puts(t->out, text.p[i] == '\'' ? "'" : "");
        strbuf_putc(t->out, text.p[i]);
    }
    strbuf_putc(t->out, '\'');
}

/* ---- query_names.c ---- */

/* The name, or with the first number behind it that makes it one of its own; now it is taken. */
STATUS text_take_name(const Text *t, U64Map *taken, const char *name, const char **out);
/* Gives the items of a query their names, until text_names_end; NULL: it has none. */
STATUS text_names_begin(Text *t, const QueryNote *note, const AstList *from);
/* Names the target of a change, or a row of it that stands in no FROM. */
STATUS text_name_row(Text *t, RangeItem *item, const char *name);
void text_names_end(Text *t, const QueryNote *note);
const char *text_qualifier(const Text *t,
                           const ColumnOwner *o);           /* of a column that has a name; NULL: it stands alone */
const char *text_column(const ColumnOwner *o, ColumnId id); /* NULL: it has no name that can be written */
/* Appends the column of a subquery that is the record `e`, or has it as a field; false: there is none. */
bool text_put_record(const Scope *s, const Expr *e, StrBuf *out);

/* ---- query_from.c ---- */

STATUS text_from(Text *t, const char *word, const AstList *from);
STATUS text_relation(Text *t,
                     const CatRelation *rel); /* its name as it is shown: with the schema when that is needed */

/* ---- query_change.c ---- */

STATUS text_statement(Text *t, const AstNode *statement); /* a query, a change or NOTIFY */
/* ROW(...) that an assignment has made a composite value of. */
STATUS text_assigned_row(Text *t, const Expr *row);

/* ---- query_table.c ---- */

STATUS text_json_table(Text *t, const AstJsonTable *x);
STATUS text_xml_table(Text *t, const AstXmlTable *x);

/* ---- query_text.c ---- */

STATUS text_expr(Text *t, const Expr *e, ExprPlace place);
/* An item of a list in which t.* would stand for all columns. */
STATUS text_value(Text *t, const Expr *e, ExprPlace place);
STATUS text_clause(Text *t, const char *word, int plus, const Expr *e); /* nothing for NULL */
STATUS text_targets(Text *t, const QueryNote *n, const CatRelation *view);
STATUS text_with(Text *t, const AstWithClause *with);
/* `unnamed`: of a sublink, whose columns have no names for anybody. */
STATUS text_query(Text *t, const AstSelectStmt *q, const CatRelation *view, bool unnamed);
/*
 * Appends an item of a list behind its separator, on a line of its own when it would go past the wrap column or the one before took several
 * lines (*io_lines, NULL: does not matter). What begins with a line end itself needs none.
 */
STATUS text_wrapped(Text *t, Status (*put)(Text *t, const void *item), const void *item, bool first, bool *io_lines);

/* pg_dump empties the search path. It gets a text that restores, also where PostgreSQL shows one that does not. */
static inline bool text_is_for_dump(const Text *t)
{
    const CatView *view = t->b->c.view;
    return view != NULL && view->n_path == 1;
}

/* view.c: bind_view, also for the queries of row_condition.h. */
typedef enum QueryUse { QUERY_OF_VIEW, QUERY_OF_CONDITION, QUERY_OF_STORED_TEXT } QueryUse;
STATUS bind_query_definition(Ctx *cx, const BindEnv *env, AstNode *query, QueryUse use, BindView *out);

#endif
