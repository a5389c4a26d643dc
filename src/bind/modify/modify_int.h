/*
 * bind/modify/modify_int.h: what the files that bind changes of tables share. Private to them.
 *
 * A change that is to become text (Binder.notes) is bound without all that its target adds: a view counts as a table, and
 * there are no defaults, checks, policies, rules or arbiter indexes.
 */
#ifndef RDB_BIND_MODIFY_INT_H
#define RDB_BIND_MODIFY_INT_H

#include "bind/stored/query_text.h"

/* A view through which the statement changes the relation below it. */
typedef struct ViewTarget {
    const CatRelation *rel;
    AstSelectStmt *query;
    const AstRangeVar *from; /* its one relation */
    Oid reader;              /* with whose rights it reads that */
    Author author;
    const RangeItem *rows;   /* those to change, as it shows them */
    struct ViewTarget *above;
} ViewTarget;

typedef struct Modify {
    Binder *b;
    Scope *s;                 /* of the statement: target and FROM items */
    const CatRelation *rel;   /* the table that changes */
    ViewTarget *views;        /* over it, from below; NULL: the statement names the table itself */
    RangeItem *table;         /* the rows to change */
    RangeItem *target;        /* the same, as the statement sees them */
    const CatColumn *columns; /* that it can name; attnum is the table's, 0 = it cannot be changed */
    uint32_t n_columns;
    const char **defaults; /* of the table's columns, as INSERT through the views has them; NULL: the columns' own */
    struct DefaultSource {
        const CatRelation *view;
        const CatColumn *column; /* NULL: the default is the table's */
    } *default_sources;          /* for each of `defaults` */
    Logical *l;
    BIND_VEC(LogicalModifyColumn) set;
    bool by_number; /* as that of `target` */
    /* Of UPDATE and DELETE, for the actions of rules: */
    Logical *others;   /* FROM or USING; NULL = none */
    const Expr *where; /* NULL = none */
    bool is_filtered;  /* a view or a cursor chooses among the target's rows */
} Modify;

/* Binds WITH, makes m->l and opens the target, which is not yet among the names of m->s; *out_scan reads it. */
STATUS modify_start(Modify *m, Binder *b, Scope *parent, const AstWithClause *with, const AstRangeVar *rv, AclMode want,
                    LogicalModifyKind kind, Logical **out_scan);
const CatColumn *modify_column(const Modify *m, Str name); /* NULL: there is none */
/* Stored text as an expression over the items of s. `of` is its table; NULL = the caller has named the author. */
STATUS modify_stored_expr(Binder *b, Scope *s, const CatRelation *of, const char *text, BindPlace place, const Expr **out);
/* An item that names a row of the table by ids of its own, one for each column of the relation. */
STATUS modify_row(Modify *m, const char *name, const ColumnId **out_ids, RangeItem **out_item);
/* A value for the column, cast by assignment. */
STATUS modify_assign(Modify *m, const CatColumn *c, const Expr *e, const Expr **out);
/* Into m->set, which is kept, and so computed, in the order of the columns. */
STATUS modify_put(Modify *m, const CatColumn *c, const Expr *value);
/* A value as the part of the column takes it that `to` names; the same, into m->set beside the rest of the column. */
STATUS modify_part_value(Modify *m, const CatColumn *c, const AstResTarget *to, const Expr *e, const Expr **out);
STATUS modify_put_part(Modify *m, const CatColumn *c, const AstResTarget *to, const Expr *e, bool insert);
STATUS modify_no_default(Modify *m, const AstResTarget *to); /* 0A000 for DEFAULT in a part */
/* Binds the generated columns over the new row; `all`: also those that read nothing that is set. */
STATUS modify_generated(Modify *m, RangeItem *row, bool all);
/* Binds the CHECK constraints over the new row. `conditions`: what the views above ask of it; NULL without views. */
STATUS modify_checks(Modify *m, RangeItem *row, const Expr *const *conditions);
/* INSERT (names) VALUES (cells) over the items of m->s, and the defaults of all other columns, into m->set. */
STATUS modify_insert_row(Modify *m, const AstList *names, const AstList *cells, AstOverriding overriding);

/* returning.c. `row` is the row that is written (DELETE: the old one), as the statement sees it. */
STATUS modify_returning(Modify *m, RangeItem *row, const AstList *list, Rows *out);
bool modify_renames_rows(const AstList *returning); /* is it RETURNING WITH? */
void modify_show_system_columns(Modify *m, RangeItem *row);

/* members.c: gives m->l the target's hierarchy, once it has its row_columns. */
STATUS modify_members(Modify *m);

/* updatable.c */
/* Opens the target, and below views what they select from: m->table, m->views. 55000 when a view cannot be changed. */
STATUS modify_open(Modify *m, const AstRangeVar *rv, AclMode want, LogicalModifyKind kind, Logical **out_scan);
uint32_t modify_views(const Modify *m); /* how many there are */
/* The item by which the statement sees a row of the table; out_conditions[modify_views(m)]: what the views ask of it, NULL = nothing. */
STATUS modify_over_views(Modify *m, RangeItem *row, const char *name, RangeItem **out, const Expr **out_conditions);
STATUS modify_view_columns(Modify *m); /* m->columns and m->defaults of a view */
/* Notes, for privileges, that the column of the table is changed, and by whom: through each view by who reads what is below it. */
STATUS modify_uses(Modify *m, int16_t attribute, AclMode mode);
STATUS modify_check_column(const Modify *m, const CatColumn *c); /* 0A000 for one that cannot be changed */
/* CHECK OPTION: appends what must hold for a new row, at most modify_views(m) checks. */
STATUS modify_view_checks(Modify *m, const Expr *const *conditions, struct LogicalCheck *checks, uint32_t *io_n);
/* The SET list, into m->set. */
STATUS modify_set(Modify *m, const AstList *targets);
/* Takes generated columns out of m->set: they can be set to DEFAULT alone, and are computed whatever the statement says. */
void modify_without_generated(Modify *m);

/* instead.c */
bool modify_is_instead(const CatRelation *rel, LogicalModifyKind kind);
/* m->table is such a view, just opened: for UPDATE and DELETE it becomes the item of the view's query. */
STATUS modify_open_instead(Modify *m, const AstRangeVar *rv, LogicalModifyKind kind, Logical **out_rows);
STATUS modify_put_old_row(Modify *m); /* before what the statement sets */
/* from.c: the item of a view that is held already. */
STATUS bind_view_item(Binder *b, Scope *s, const AstRangeVar *rv, const CatRelation *rel, RangeItem **out_item,
                      Logical **out);

/* rule.c */
/* Is the relation the target itself, although it is a view, because a rule replaces the statement or its action is wanted? */
bool modify_stops_at_view(const Modify *m, const CatRelation *rel, LogicalModifyKind kind);
/* 55000 for a view that has a conditional INSTEAD rule for the command and would hand the change to the relation below it. */
STATUS modify_refuse_view_rules(Modify *m, const CatRelation *view, LogicalModifyKind kind);
STATUS modify_admit_target(Modify *m, LogicalModifyKind kind); /* refuses what cannot be rewritten, but has to be */
/* Once the rows and the new values are bound. Leaves out->root NULL if the statement goes on as any other. */
STATUS modify_rewrite(Modify *m, const AstOnConflict *conflict, const AstList *returning, Rows *out);
/*
 * If `from` is the place in a rule's action where its rows belong, puts OLD and NEW among the names of `s`, and sets
 * *out_rows. Otherwise does nothing.
 */
STATUS bind_rule_rows(Binder *b, Scope *s, const AstList *from, Logical **out_rows);
/* For its text: binds an action, or (NULL) the condition, whose QueryNote then stands under `q`. */
STATUS bind_rule_definition(Binder *b, const AstRuleStmt *q, AstNode *action);

/* ON CONFLICT; `row` is what was proposed for insertion. */
STATUS bind_conflict(const Modify *m, const AstOnConflict *c, RangeItem *row, const LogicalConflict **out);
STATUS bind_conflict_for_text(Modify *m, const AstOnConflict *c);

#endif
