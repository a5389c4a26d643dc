/*
 * plan/explain/explain_int.h: what the files of EXPLAIN share. Private.
 */
#ifndef RDB_PLAN_EXPLAIN_INT_H
#define RDB_PLAN_EXPLAIN_INT_H

#include "plan/explain/explain.h"
#include "plan/plan_int.h"
#include "plan/scan/tid_source.h"

typedef struct Explain {
    Ctx *cx;
    const PhysicalPlan *plan;
    const ExplainOptions *o;
    StrBuf *out;
    uint32_t indent;    /* steps of two blanks */
    bool comma;         /* not in text: something stands before in this group */
    bool several;       /* tables */
    bool qualify;       /* t.a: there are several, or it is asked for */
    const Logical *own; /* columns that the node itself computes are not put in parentheses */
    bool *shown;        /* by subplan */
} Explain;

static inline bool is_text(const Explain *x)
{
    return x->o->format == EXPLAIN_TEXT;
}

/* Computed once in an execution: PostgreSQL's InitPlan, whose result is a parameter. */
static inline bool is_init(const PhysicalSubplan *s)
{
    return s->n_params == 0 && s->n_operands == 0;
}

/* PostgreSQL has a node of its own for a scan by ctid alone. */
static inline bool is_tid_scan(const Physical *n)
{
    return n->kind == PHYSICAL_BITMAP_SCAN && n->u.scan.source->kind == TID_SOURCE_CTID;
}

/* ---- explain_format.c: all but text ---- */

/* The frame around everything. */
void explain_begin(Explain *x);
void explain_end(Explain *x);
/* A group as member `key` (NULL: as an element) up to explain_close; `tag` is what XML calls it, '{' or '[' what JSON makes of it. */
void explain_open(Explain *x, const char *tag, const char *key, char bracket);
void explain_close(Explain *x, const char *tag, char bracket);
void explain_text(Explain *x, const char *key, const char *value);
void explain_number(Explain *x, const char *key, double value, int digits);
void explain_bool(Explain *x, const char *key, bool value);
/* A list of texts; `nested`: itself an element of one. */
void explain_list(Explain *x, const char *key, bool nested);
void explain_item(Explain *x, bool nested, bool first, Str item);
void explain_list_end(Explain *x, const char *key, bool nested);

/* ---- explain_put.c ---- */

void explain_indent(const Explain *x); /* text */
STATUS explain_expr(Explain *x, const Expr *e, StrBuf *out);
/* Properties, in all formats. Nothing is written for none. */
STATUS explain_condition(Explain *x, const char *label, const Expr *e);
STATUS explain_index_condition(Explain *x, const char *label, const Expr *e);
STATUS explain_current_of(Explain *x, const char *cursor);
STATUS explain_first(Explain *x, const char *label, const PhysicalExprs *e); /* the first of them */
STATUS explain_columns_of(Explain *x, const char *label, const ColumnId *ids, uint32_t n);
STATUS explain_join_keys(Explain *x, const char *label, const PhysicalJoin *j);
/* "a, b DESC" (`order` NULL: without directions). `nested`: as an element of a list, and then also when there are none. */
STATUS explain_keys(Explain *x, const char *label, const PhysicalExprs *e, uint32_t n, const PhysicalSortKey *order,
                    bool nested);

/* ---- shard/explain_remote.c ---- */

STATUS explain_remote(Explain *x, const Physical *n); /* its properties */

/* ---- explain_title.c ---- */

/* PostgreSQL's node: its type, what the other formats say of it beside, and the words of text. */
typedef struct Title {
    const char *type; /* "Hash Join" */
    const char *text; /* "Hash Left Join" */
    const char *strategy, *operation;
    const char *join_type, *command;
} Title;
/* Has the planner found that the scan gives no row? It is then shown as a Result without children. */
bool explain_is_empty_scan(const Physical *n);
Title explain_title(const Physical *n);
/* " using i on t x", or its members. */
STATUS explain_target(Explain *x, const Physical *n);

#endif
