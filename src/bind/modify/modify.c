/*
 * bind/modify/modify.c: INSERT, UPDATE, DELETE with RETURNING, defaults and CHECK constraints (parse_target.c, analyze.c).
 *
 * LOGICAL_MODIFY itself produces `row_columns`: the new row (DELETE: the old), which CHECK and RETURNING name.
 */
#include "bind/modify/modify_int.h"
#include "bind/routine/authors.h"
#include "bind/range/row_security.h"
#include "catalog/objects/constraint.h"
#include "catalog/objects/identity.h"
#include "catalog/objects/record_domain.h"

const CatColumn *modify_column(const Modify *m, Str name)
{
    if (m->by_number) {
        const int16_t attribute = query_text_attribute(m->target->rel, name);
        return attribute != 0 ? &m->columns[attribute - 1] : NULL;
    }
    for (uint32_t i = 0; i < m->n_columns; i++) {
        const CatColumn *c = &m->columns[i];
        if (!c->dropped && strlen(c->name) == name.len && memcmp(c->name, name.p, name.len) == 0) {
            return c;
        }
    }
    return NULL;
}

static Status target_column(Modify *m, const AstResTarget *t, const CatColumn **out)
{
    Binder *b = m->b;
    *out = modify_column(m, t->name);
    if (*out == NULL) {
        return bind_error(b, t->node.location, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                          t->name.p, m->target->rel->name);
    }
    return ST_OK;
}

/* A value for a column: by assignment, so that strings that are too long are refused. */
static Status assign_at(Modify *m, const CatColumn *c, const Expr *e, int32_t at, const Expr **out)
{
    Binder *b = m->b;
    Oid given = type_declared(&e->type);
    Status st = coerce_expr(&b->c, e, &c->value_type, COERCE_ASSIGNMENT, EXPR_FORM_CAST_IMPLICIT, at, out);
    if (st == ST_NOT_FOUND) {
        st = bind_error(b, at, ST_DATATYPE_MISMATCH, "column \"%s\" is of type %s but expression is of type %s",
                        c->name, type_text(c->type).s, type_text(given).s);
        err_hint(b->cx->err, "You will need to rewrite or cast the expression.");
        err_routine(b->cx->err, "transformAssignedExpr");
    }
    return st != ST_OK ? st : expr_rep(&b->c.b, *out, &c->value_type, out);
}

Status modify_assign(Modify *m, const CatColumn *c, const Expr *e, const Expr **out)
{
    return assign_at(m, c, e, expr_leftmost(e), out);
}

Status modify_stored_expr(Binder *b, Scope *s, const CatRelation *of, const char *text, BindPlace place, const Expr **out)
{
    AstNode *node;
    const Author author = b->author;
    TRY(author_enter_relation(b, of, WRITTEN_BY_ADMINISTRATORS));
    Oid reader = bind_stored_begin(b, READER_ANY);
    Status st = parse_expr(&parse_stored, b->cx, text, strlen(text), &node);
    st = st != ST_OK ? st : bind_expr_at(b, s, node, place, out);
    b->author = author;
    return bind_stored_end(b, reader, st, -1);
}

/* What an INSERT gives the column that says nothing of it; NULL: what its type has. */
static const char *default_text(const Modify *m, const CatColumn *c)
{
    return m->defaults != NULL && c->attnum != 0 ? m->defaults[c->attnum - 1] : c->default_text;
}

/*
 * A partition takes numbers from the identity of a table above it, unless the column has a default of its own.
 * Programs and dumps for PostgreSQL 15 and 16 give such a column any value, so the other rules hold only from 17 on.
 */
static Status inherit_identities(Modify *m)
{
    Binder *b = m->b;
    const bool is_own = b->stored == 0 || bind_sees_variables(b); /* the statement is no rule's action */
    const bool is_enforced = is_own && b->env->facts != NULL && b->env->facts->postgres_version >= 17;
    CatColumn *columns = ARENA_ARRAY(b->c.b.arena, CatColumn, m->rel->n_columns + 1u);
    m->defaults = ARENA_ARRAY(b->c.b.arena, const char *, m->rel->n_columns + 1u);
    if (columns == NULL || m->defaults == NULL) {
        return ctx_nomem(b->cx, m->rel->n_columns * sizeof *columns);
    }
    for (uint32_t i = 0; i < m->rel->n_columns; i++) {
        CatColumn *c = &columns[i];
        const CatColumn *above = NULL;
        *c = m->rel->columns[i];
        const bool is_integer = c->type == OID_INT2 || c->type == OID_INT4 || c->type == OID_INT8;
        TRY(c->default_text == NULL && c->not_null && is_integer ? hierarchy_identity(b, m->rel, c->name, &above)
                                                                 : ST_OK);
        if (above != NULL) {
            c->default_text = above->default_text;
            c->identity = is_enforced ? above->identity : c->identity;
        }
        m->defaults[i] = c->default_text;
    }
    m->columns = columns;
    return ST_OK;
}

/* A default comes from the table, from a view above it, or from the domain of a column of either. */
static Status enter_author_of_default(Modify *m, const CatColumn *c, const char *text)
{
    const CatRelation *holder = m->rel;
    const CatColumn *column = c->attnum != 0 ? &m->rel->columns[c->attnum - 1] : c;
    if (c->attnum != 0 && m->default_sources != NULL && m->default_sources[c->attnum - 1].column != NULL &&
        text == m->defaults[c->attnum - 1]) {
        holder = m->default_sources[c->attnum - 1].view;
        column = m->default_sources[c->attnum - 1].column;
    }
    return column->default_text != NULL || column->value_type.domain == 0
               ? author_enter_relation(m->b, holder, WRITTEN_BY_ADMINISTRATORS)
               : author_enter_domain(m->b, column->value_type.domain);
}

/* Is this the default that the table's identity gives the column, or that of a table above the partition? */
static bool is_identity_default(const Modify *m, const CatColumn *c, const char *text)
{
    if (text == NULL || c->attnum == 0) {
        return false;
    }
    const CatColumn *own = &m->rel->columns[c->attnum - 1];
    const bool is_of_view = m->default_sources != NULL && m->default_sources[c->attnum - 1].column != NULL;
    return own->identity != '\0' ? text == own->default_text
                                 : m->rel->is_partition && own->default_text == NULL && !is_of_view &&
                                       text == default_text(m, c);
}

static Status mark_identity(Binder *b, const Expr **io_nextval)
{
    ASSERT((*io_nextval)->kind == EXPR_CALL);
    Expr *e = arena_copy(b->c.b.arena, *io_nextval, sizeof *e);
    ExprCall *call = arena_copy(b->c.b.arena, (*io_nextval)->u.call, sizeof *call);
    if (e == NULL || call == NULL) {
        return ctx_nomem(b->cx, sizeof *call);
    }
    call->call.args[0].typmod = TYPMOD_OF_IDENTITY;
    e->u.call = call;
    *io_nextval = e;
    return ST_OK;
}

/*
 * By the text that was found for it. Of a generated column it is not asked for: generated.c says what becomes of it.
 */
static Status default_of(Modify *m, const CatColumn *c, const char *text, const Expr **out)
{
    const Expr *e;
    if (c->generated != '\0' || m->b->notes != NULL) {
        return expr_const_null(&m->b->c.b, &c->value_type, out);
    }
    const bool is_identity = is_identity_default(m, c, text);
    bool has_domain = false;
    TRY(catalog_has_domain(m->b->cx, m->b->c.view, &c->value_type, &has_domain));
    if (text == NULL && has_domain) {
        TRY(bind_domain_default(m->b, c->value_type.domain, &text));
    }
    if (text == NULL) {
        ValueType base = c->value_type;
        base.domain = 0;
        TRY(expr_const_null(&m->b->c.b, &base, &e));
        return modify_assign(m, c, e, out); /* a domain may refuse it */
    }
    Scope *none = scope_new(m->b, NULL);
    if (none == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    const Author author = m->b->author;
    TRY(enter_author_of_default(m, c, text));
    TRY(modify_stored_expr(m->b, none, NULL, text, PLACE_DEFAULT, &e));
    m->b->author = author;
    if (is_identity) {
        TRY(mark_identity(m->b, &e));
    }
    return modify_assign(m, c, e, out);
}

static Status not_for_generated(const Modify *m, const CatColumn *c, bool update)
{
    Status st = bind_error(m->b, -1, ST_GENERATED_ALWAYS,
                           update ? "column \"%s\" can only be updated to DEFAULT"
                                  : "cannot insert a non-DEFAULT value into column \"%s\"",
                           c->name);
    err_detail(m->b->cx->err, "Column \"%s\" is a generated column.", c->name);
    return st;
}

/*
 * What an INSERT gives a column that makes its values itself: a generated one takes none, an identity GENERATED ALWAYS takes none unless OVERRIDING SYSTEM VALUE, and
 * with OVERRIDING USER VALUE none is taken (*out_default).
 */
static Status check_given(Modify *m, const CatColumn *c, AstOverriding overriding, bool *out_default)
{
    *out_default = c->identity != '\0' && overriding == AST_OVERRIDING_USER && m->b->notes == NULL;
    if (m->b->notes != NULL) {
        return ST_OK;
    }
    if (c->generated != '\0') {
        return not_for_generated(m, c, false);
    }
    if (c->identity != 'a' || overriding != AST_OVERRIDING_NOT_SET) {
        return ST_OK;
    }
    Status st =
        bind_error(m->b, -1, ST_GENERATED_ALWAYS, "cannot insert a non-DEFAULT value into column \"%s\"", c->name);
    err_detail(m->b->cx->err, "Column \"%s\" is an identity column defined as GENERATED ALWAYS.", c->name);
    err_hint(m->b->cx->err, "Use OVERRIDING SYSTEM VALUE to override.");
    return st;
}

/* The keys of an oidvector include its lower bound, which comparisons ignore. By way of its text, each begins at 0. */
static Status normalize_oidvector(Modify *m, const Expr **io)
{
    const ExprBuilder *b = &m->b->c.b;
    const ValueType text = value_type_of(OID_TEXT), vector = (*io)->type;
    TRY(expr_cast(b, *io, &text, EXPR_FORM_CAST_IMPLICIT, true, -1, io));
    return expr_cast(b, *io, &vector, EXPR_FORM_CAST_IMPLICIT, true, -1, io);
}

Status modify_put(Modify *m, const CatColumn *c, const Expr *value)
{
    TRY(modify_check_column(m, c));
    TRY(value != NULL && value->type.oid == OID_OIDVECTOR ? normalize_oidvector(m, &value) : ST_OK);
    for (uint32_t i = 0; i < m->set.n; i++) { /* a view may show it twice */
        if (m->set.v[i].attribute == c->attnum) {
            return bind_error(m->b, -1, ST_SYNTAX_ERROR, "multiple assignments to same column \"%s\"",
                              m->rel->columns[c->attnum - 1].name);
        }
    }
    LogicalModifyColumn set = {.attribute = c->attnum, .value = value};
    TRY(PUSH(m->b, &m->set, set));
    for (uint32_t i = m->set.n - 1; i > 0 && m->set.v[i - 1].attribute > c->attnum; i--) {
        m->set.v[i] = m->set.v[i - 1];
        m->set.v[i - 1] = set;
    }
    return ST_OK;
}

/* ---- the row, its checks, RETURNING ---- */

Status modify_row(Modify *m, const char *name, const ColumnId **out_ids, RangeItem **out_item)
{
    Binder *b = m->b;
    ColumnId *ids = ARENA_ARRAY(b->c.b.arena, ColumnId, m->rel->n_columns + 1u);
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, m->rel->n_columns + 1u);
    if (ids == NULL || item == NULL || columns == NULL) {
        return ctx_nomem(b->cx, sizeof *item);
    }
    *item = *m->table;
    item->name = name;
    item->columns = columns;
    item->scan = NULL;
    item->n_columns = item->n_later = 0;
    for (uint32_t i = 0; i < m->rel->n_columns; i++) {
        const CatColumn *c = &m->rel->columns[i];
        TRY(bind_new_column(b, m->s, item, c->name, &ids[i]));
        if (!c->dropped) {
            RangeColumn *r = &columns[item->n_columns++];
            *r = (RangeColumn){.name = c->name, .table = m->rel->oid, .attribute = c->attnum};
            TRY(expr_column(&b->c.b, ids[i], &c->value_type, -1, &r->expr));
        }
    }
    *out_ids = ids;
    *out_item = item;
    return ST_OK;
}

/* The row as checks see it: with tableoid, which is known before the row is written. */
static Status checked_row(Modify *m, const RangeItem *row, RangeItem **out)
{
    Binder *b = m->b;
    const ValueType oid = value_type_of(OID_OID);
    RangeItem *item = arena_copy(b->c.b.arena, row, sizeof *row);
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, row->n_columns + 1u);
    if (item == NULL || columns == NULL) {
        return ctx_nomem(b->cx, row->n_columns * sizeof *columns);
    }
    memcpy(columns, row->columns, row->n_columns * sizeof *columns);
    item->columns = columns;
    RangeColumn *r = &columns[item->n_columns++];
    *r = (RangeColumn){.name = "tableoid", .unlisted = true};
    *out = item;
    return expr_const(&b->c.b, &oid, &m->rel->oid, -1, &r->expr);
}

Status modify_checks(Modify *m, RangeItem *row, const Expr *const *conditions)
{
    Binder *b = m->b;
    uint32_t n_max = m->rel->n_constraints + modify_views(m) + 1u;
    struct LogicalCheck *checks = ARENA_ARRAY(b->c.b.arena, struct LogicalCheck, n_max);
    Scope *s = scope_new(b, NULL);
    uint32_t n = 0;
    if (checks == NULL || s == NULL) {
        return ctx_nomem(b->cx, sizeof *checks);
    }
    ScopeEntry e = {.table_visible = true, .columns_visible = true};
    TRY(checked_row(m, row, &e.item));
    TRY(PUSH(b, &s->names, e));
    for (uint32_t i = 0; i < m->rel->n_constraints; i++) {
        const CatConstraint *k = &m->rel->constraints[i];
        if (cat_is_enforced_check(k)) {
            checks[n].name = k->name;
            TRY(modify_stored_expr(b, s, m->rel, k->text, PLACE_CHECK, &checks[n].condition));
            TRY(coerce_boolean(&b->c, checks[n].condition, "CHECK", &checks[n].condition));
            n++;
        }
    }
    TRY(modify_view_checks(m, conditions, checks, &n));
    m->l->u.modify.checks = checks;
    m->l->u.modify.n_checks = n;
    return ST_OK;
}

/* Once all else is bound: the policies of SELECT judge a new row only if the statement reads its target. */
static Status check_policies(Modify *m, const RangeItem *row, bool returns)
{
    LogicalModify *change = &m->l->u.modify;
    const SecuredRow secured = {m->table, row};
    const bool inserts = change->kind == LOGICAL_INSERT;
    const bool reads = (m->b->wanted.v[m->table->held] & ACL_SELECT) != 0 &&
                       (!inserts || returns || change->conflict != NULL);
    if (!inserts || (change->conflict != NULL && change->conflict->update)) {
        TRY(row_security_check(m->b, secured, ACL_UPDATE, reads, change));
    }
    return inserts ? row_security_check(m->b, secured, ACL_INSERT, reads, change) : ST_OK;
}

static Status finish(Modify *m, const AstOnConflict *conflict, const AstList *returning, Rows *out)
{
    if (m->b->notes != NULL) {
        TRY(conflict != NULL ? bind_conflict_for_text(m, conflict) : ST_OK);
        return modify_returning(m, m->target, returning, out);
    }
    TRY(modify_rewrite(m, conflict, returning, out));
    if (out->root != NULL) {
        return ST_OK;
    }
    RangeItem *row = NULL, *seen = NULL;
    const Expr **conditions = ARENA_ARRAY(m->b->c.b.arena, const Expr *, modify_views(m) + 1u);
    if (conditions == NULL) {
        return ctx_nomem(m->b->cx, sizeof *conditions);
    }
    m->l->u.modify.relation = m->rel;
    TRY(modify_row(m, m->target->name, &m->l->u.modify.row_columns, &row));
    TRY(modify_members(m));
    if (m->l->u.modify.kind != LOGICAL_DELETE) {
        TRY(modify_generated(m, row, m->l->u.modify.kind == LOGICAL_INSERT));
    }
    m->l->u.modify.set = m->set.v;
    m->l->u.modify.n_set = m->set.n;
    TRY(m->rel->kind == 'v' && m->l->u.modify.kind != LOGICAL_INSERT ? modify_put_old_row(m) : ST_OK);
    if (m->views != NULL) {
        modify_show_system_columns(m, row);
    }
    TRY(modify_over_views(m, row, m->target->name, &seen, conditions));
    if (conflict != NULL && m->rel->kind == 'v') { /* a view has no index: only DO NOTHING without a target passes */
        const LogicalConflict *unused = NULL;
        TRY(bind_conflict(m, conflict, seen, &unused));
    } else if (conflict != NULL) {
        TRY(bind_conflict(m, conflict, seen, &m->l->u.modify.conflict));
    }
    if (m->l->u.modify.kind != LOGICAL_DELETE) {
        TRY(modify_checks(m, row, conditions));
    }
    TRY(modify_returning(m, seen, returning, out));
    return m->l->u.modify.kind != LOGICAL_DELETE ? check_policies(m, row, returning->count > 0) : ST_OK;
}

/* A view shows the statement the rows that its condition lets through; what the statement asks itself comes behind it. */
static Status through_views(Modify *m, const AstRangeVar *rv, Logical **io_scan)
{
    Binder *b = m->b;
    const char *name = rv->alias != NULL ? rv->alias->name.p : rv->name.p;
    const Expr **conditions = ARENA_ARRAY(b->c.b.arena, const Expr *, modify_views(m) + 1u);
    uint32_t n = 0;
    if (conditions == NULL) {
        return ctx_nomem(b->cx, sizeof *conditions);
    }
    TRY(modify_over_views(m, m->table, name, &m->target, conditions));
    for (const ViewTarget *v = m->views; v != NULL; v = v->above, n++) {
        if (conditions[n] != NULL) {
            TRY(bind_logical(b, LOGICAL_FILTER, *io_scan, NULL, io_scan));
            (*io_scan)->u.filter.condition = conditions[n];
            m->is_filtered = true;
        }
        if (v->rel->security_barrier) {
            TRY(bind_logical(b, LOGICAL_LIMIT, *io_scan, NULL, io_scan));
            (*io_scan)->u.limit.barrier = true;
        }
    }
    return modify_view_columns(m);
}

Status modify_start(Modify *m, Binder *b, Scope *parent, const AstWithClause *with, const AstRangeVar *rv, AclMode want,
                    LogicalModifyKind kind, Logical **out_scan)
{
    *m = (Modify){.b = b, .s = scope_new(b, parent), .by_number = b->stored > 0 && query_text_is_target(rv)};
    if (m->s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    b->writes = b->changes = true;
    TRY(b->notes != NULL ? note_query(b, m->s, &rv->node) : ST_OK);
    TRY(bind_with(b, m->s, with));
    TRY(bind_logical(b, LOGICAL_MODIFY, NULL, NULL, &m->l));
    m->l->u.modify.kind = kind;
    uint32_t named = b->relations.n;
    TRY(modify_open(m, rv, want, kind, out_scan));
    m->target = m->table;
    m->rel = m->table->rel;
    m->columns = m->rel->columns;
    m->n_columns = m->rel->n_columns;
    if (m->rel->kind != 'r' && m->rel->kind != 'v' && m->rel->kind != 'f' && m->rel->oid != b->env->refreshed) {
        return bind_error(b, -1, ST_WRONG_OBJECT_TYPE, "cannot change %s \"%s\"",
                          m->rel->kind == 'S' ? "sequence" : "materialized view", m->rel->name);
    }
    if (kind != LOGICAL_INSERT) { /* MERGE does not skip the rows that it may not change */
        TRY(row_security_filter(b, m->table, kind == LOGICAL_MERGE ? ACL_SELECT : want | ACL_SELECT, out_scan));
    }
    TRY(m->rel->is_partition && kind != LOGICAL_DELETE && b->notes == NULL ? inherit_identities(m) : ST_OK);
    TRY(m->views != NULL ? through_views(m, rv, out_scan) : ST_OK);
    Changed changed = {named, modify_views(m) + 1};
    ASSERT(named + changed.n <= b->relations.n);
    TRY(PUSH(b, &b->changed, changed));
    return modify_admit_target(m, kind);
}

/* ---- INSERT ---- */

typedef struct InsertColumn {
    const CatColumn *column;
    const AstResTarget *part; /* of it; NULL: all of it */
} InsertColumn;
typedef BIND_VEC(InsertColumn) ColumnList;

static Status insert_columns(Modify *m, const AstList *names, ColumnList *out)
{
    for (uint32_t i = 0; i < names->count; i++) {
        const AstResTarget *t = AST_CAST(names->items[i], ResTarget, RES_TARGET);
        InsertColumn c = {.part = t->path.count > 0 ? t : NULL};
        TRY(target_column(m, t, &c.column));
        for (uint32_t k = 0; k < out->n; k++) {
            if (out->v[k].column == c.column && (c.part == NULL || out->v[k].part == NULL)) {
                return bind_error(m->b, t->node.location, ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                                  c.column->name);
            }
        }
        TRY(PUSH(m->b, out, c));
    }
    for (uint32_t i = 0; names->count == 0 && i < m->n_columns; i++) {
        if (!m->columns[i].dropped) {
            TRY(PUSH(m->b, out, (InsertColumn){.column = &m->columns[i]}));
        }
    }
    return ST_OK;
}

static Status check_width(Modify *m, const AstList *names, const ColumnList *columns, uint32_t n, int32_t at)
{
    if (n > columns->n) {
        return bind_error(m->b, at, ST_SYNTAX_ERROR, "INSERT has more expressions than target columns");
    }
    return n < columns->n && names->count > 0 ? bind_error(m->b, names->items[n]->location, ST_SYNTAX_ERROR,
                                                           "INSERT has more target columns than expressions")
                                              : ST_OK;
}

/* Into what the statement sets. `e` is cast by now, but for parts. */
static Status put_given(Modify *m, const InsertColumn *c, const Expr *e)
{
    return c->part != NULL ? modify_put_part(m, c->column, c->part, e, true) : modify_put(m, c->column, e);
}

/*
 * The child's columns are the relation's: what comes in is read as of their types, and unless `checked` is still to be judged by domains.
 * `cells` is a row of VALUES, whose types those of parts of columns are; otherwise NULL.
 */
static Status columns_of_child(Modify *m, const ColumnList *columns, const Expr *const *cells)
{
    bool checked = cells != NULL;
    Binder *b = m->b;
    LogicalColumn *produced = ARENA_ARRAY(b->c.b.arena, LogicalColumn, columns->n + 1u);
    if (produced == NULL) {
        return ctx_nomem(b->cx, columns->n * sizeof *produced);
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        const Expr *e;
        const InsertColumn *to = &columns->v[i];
        const CatColumn *c = to->column;
        produced[i] = (LogicalColumn){.type = to->part != NULL ? cells[i]->type : c->value_type, .name = c->name};
        ValueType read =
            produced[i].type; /* who reads the input wants to know the domain, but it has judged nothing yet */
        read.domain = checked || type_is_composite_or_array(&read) ? read.domain : 0;
        TRY(bind_new_column(b, NULL, NULL, produced[i].name, &produced[i].id));
        TRY(expr_column(&b->c.b, produced[i].id, &read, -1, &e));
        if (!checked && type_is_composite_or_array(&produced[i].type)) {
            TRY(bind_domain(b, e, &produced[i].type, EXPR_FORM_CAST_IMPLICIT, -1, &e));
        } else {
            TRY(checked ? ST_OK : modify_assign(m, c, e, &e));
        }
        TRY(put_given(m, to, e));
    }
    m->l->left->columns = (LogicalColumns){produced, columns->n};
    return ST_OK;
}

/* Read as of its column; `e` NULL is DEFAULT, the column's. */
static Status insert_value(Modify *m, AstOverriding overriding, const InsertColumn *to, const Expr *e, const Expr **out)
{
    const CatColumn *c = to->column;
    bool as_default = e == NULL;
    if (as_default) {
        TRY(to->part != NULL ? modify_no_default(m, to->part) : ST_OK);
    } else {
        TRY(check_given(m, c, overriding, &as_default));
    }
    if (as_default) {
        return default_of(m, c, default_text(m, c), out);
    }
    return to->part != NULL ? modify_part_value(m, c, to->part, e, out) : modify_assign(m, c, e, out);
}

static Status note_inserted(Modify *m, const AstList *names, const InsertColumn *to, const Expr *value)
{
    return note_assignment(m->b, names, (Assignment){to->column, to->part, value});
}

/* A row of VALUES as written; DEFAULT is a value without an expression. *out_extra_at: where the first one beyond `room` stands. */
static Status row_values(Modify *m, Scope *s, const AstList *row, BindPlace place, uint32_t room, Targets *out,
                         int32_t *out_extra_at)
{
    out->n = 0;
    *out_extra_at = -1;
    for (uint32_t i = 0; i < row->count; i++) {
        AstNode *cell = row->items[i];
        if (cell->tag == AST_SET_TO_DEFAULT) {
            TRY(PUSH(m->b, out, (Target){0}));
        } else {
            TRY(bind_cell(m->b, s, cell, place, out));
        }
        if (out->n > room && *out_extra_at < 0) {
            const Expr *extra = out->v[room].expr;
            *out_extra_at = extra != NULL ? expr_leftmost(extra) : cell->location;
        }
    }
    return ST_OK;
}

/* A single row may return sets. If it is volatile it is computed with the defaults, in the order of the columns: currval() of its own serial. */
static Status insert_cells(Modify *m, const ColumnList *columns, const ExprVec *cells, uint32_t rows)
{
    Logical **child = &m->l->left;
    unsigned facts = 0;
    for (uint32_t i = 0; rows == 1 && i < cells->n; i++) {
        facts |= cells->v[i]->facts;
    }
    TRY(bind_one_row(m->b, child));
    if (facts & EXPR_HAS_SET) {
        TRY(bind_unnest_sets(m->b, cells->v, cells->n, child));
        TRY(bind_logical(m->b, LOGICAL_SET_PROJECT, *child, NULL, child));
        (*child)->u.project = (LogicalExprs){cells->v, cells->n};
    } else if (facts & EXPR_HAS_VOLATILE) {
        for (uint32_t i = 0; i < cells->n; i++) {
            TRY(put_given(m, &columns->v[i], cells->v[i]));
        }
        return ST_OK;
    } else {
        (*child)->u.values.rows = cells->v;
        (*child)->u.values.n_rows = rows;
    }
    return columns_of_child(m, columns, cells->v);
}

/* The child hands in the rows of parameters, which $n name from now on. */
static Status input_of_params(Modify *m)
{
    Binder *b = m->b;
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, b->params.n + 1u);
    if (columns == NULL) {
        return ctx_nomem(b->cx, b->params.n * sizeof *columns);
    }
    for (uint32_t i = 0; i < b->params.n; i++) {
        columns[i] = (LogicalColumn){.type = b->params.v[i], .name = "?column?"};
        TRY(bind_new_column(b, NULL, NULL, columns[i].name, &columns[i].id));
    }
    TRY(bind_logical(b, LOGICAL_INPUT, NULL, NULL, &m->l->left));
    m->l->left->columns = (LogicalColumns){columns, b->params.n};
    b->param_columns = columns;
    return ST_OK;
}

static Status insert_cells_of_params(Modify *m, const ColumnList *columns, const ExprVec *cells)
{
    m->b->param_columns = NULL;
    for (uint32_t i = 0; i < cells->n; i++) {
        TRY(put_given(m, &columns->v[i], cells->v[i]));
    }
    return ST_OK;
}

/* The action of a rule inserts its VALUES for each row of the rule. */
static Status insert_cells_of_rule(Modify *m, const ColumnList *columns, const ExprVec *cells, uint32_t rows,
                                   Logical *of_rule)
{
    unsigned facts = 0;
    for (uint32_t i = 0; i < cells->n; i++) {
        facts |= cells->v[i]->facts;
    }
    if (rows == 1 && (facts & EXPR_HAS_SET) == 0) {
        m->l->left = of_rule;
        return insert_cells_of_params(m, columns, cells);
    }
    TRY(insert_cells(m, columns, cells, rows));
    TRY(bind_logical(m->b, LOGICAL_JOIN, of_rule, m->l->left, &m->l->left));
    m->l->left->u.join.kind = LOGICAL_INNER;
    m->l->left->u.join.lateral = true;
    return ST_OK;
}

static Status insert_values(Modify *m, const AstInsertStmt *q, const AstList *rows, bool of_params, ColumnList *columns)
{
    Binder *b = m->b;
    const BindPlace place = rows->count == 1 && !of_params ? PLACE_INSERTED_ROW : PLACE_VALUES;
    Scope *s = scope_new(b, m->s->parent);
    Targets values = {0};
    ExprVec cells = {0};
    if (s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    s->ctes = m->s->ctes;
    Logical *of_rule = NULL;
    TRY(bind_rule_rows(b, s, rows, &of_rule));
    TRY(of_params ? input_of_params(m) : ST_OK);
    for (uint32_t i = 0; i < rows->count; i++) {
        const AstList *row = &AST_CAST(rows->items[i], NodeList, NODE_LIST)->items;
        int32_t extra_at;
        TRY(row_values(m, s, row, place, columns->n, &values, &extra_at));
        TRY(i > 0 && values.n != columns->n ? bind_uneven_values(b, row)
                                            : check_width(m, &q->columns, columns, values.n, extra_at));
        columns->n = values.n;
        for (uint32_t k = 0; k < values.n; k++) {
            const Expr *e;
            TRY(insert_value(m, q->overriding, &columns->v[k], values.v[k].expr, &e));
            TRY(note_inserted(m, &q->columns, &columns->v[k], values.v[k].expr != NULL ? e : NULL));
            TRY(PUSH(b, &cells, e));
        }
    }
    if (s->record_sets.n > 0) {
        return bind_unsupported(b, s->record_sets.v[0].call->location, "a function that returns records in VALUES");
    }
    if (of_rule != NULL) {
        return insert_cells_of_rule(m, columns, &cells, rows->count, of_rule);
    }
    return of_params ? insert_cells_of_params(m, columns, &cells) : insert_cells(m, columns, &cells, rows->count);
}

static Status insert_select(Modify *m, const AstInsertStmt *q, ColumnList *columns)
{
    Binder *b = m->b;
    Rows rows;
    Scope *s = scope_new(b, m->s->parent);
    if (s == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    s->ctes = m->s->ctes;
    if (q->source->tag != AST_SELECT_STMT) {
        return bind_unsupported(b, q->source->location, "this source of INSERT");
    }
    TRY(bind_select_in(b, s, (AstSelectStmt *)q->source, false, &rows));
    TRY(check_width(m, &q->columns, columns, rows.n, -1));
    for (uint32_t i = 0; i < rows.n; i++) {
        const Expr *e;
        bool as_default;
        int32_t at = rows.root->kind == LOGICAL_PROJECT ? expr_leftmost(rows.root->u.project.v[i]) : -1;
        TRY(bind_take_column(b, &rows, i, &e));
        const InsertColumn *to = &columns->v[i];
        TRY(note_inserted(m, &q->columns, to, e));
        if (b->notes != NULL && e->kind == EXPR_CONST) { /* the text has the literal as its column reads it */
            const Expr *typed = NULL;
            TRY(insert_value(m, q->overriding, to, e, &typed));
            s->note->targets[i].expr = note_assigned_value(typed);
        }
        TRY(check_given(m, to->column, q->overriding, &as_default));
        if (as_default) {
            TRY(default_of(m, to->column, default_text(m, to->column), &e));
        } else if (to->part == NULL) {
            TRY(assign_at(m, to->column, e, at, &e));
        }
        TRY(as_default ? modify_put(m, to->column, e) : put_given(m, to, e));
    }
    m->l->left = rows.root;
    return ST_OK;
}

/* Notes, too, what the statement itself inserts into, for privileges on columns. */
static Status missing_defaults(Modify *m)
{
    for (uint32_t i = 0; i < m->set.n; i++) {
        TRY(modify_uses(m, m->set.v[i].attribute, ACL_INSERT));
    }
    for (uint32_t i = 0; i < m->rel->n_columns; i++) {
        const CatColumn *c = &m->rel->columns[i];
        const char *text = default_text(m, c);
        bool have = c->dropped || (text == NULL && c->value_type.domain == 0) || c->generated != '\0';
        for (uint32_t k = 0; k < m->set.n; k++) {
            have |= m->set.v[k].attribute == c->attnum;
        }
        if (!have) {
            const Expr *e;
            TRY(default_of(m, c, text, &e));
            TRY(modify_put(m, c, e));
        }
    }
    return ST_OK;
}

Status modify_insert_row(Modify *m, const AstList *names, const AstList *cells, AstOverriding overriding)
{
    ColumnList columns = {0};
    Targets values = {0};
    int32_t extra_at = -1;
    TRY(insert_columns(m, names, &columns));
    TRY(row_values(m, m->s, cells, PLACE_VALUES, columns.n, &values, &extra_at));
    TRY(check_width(m, names, &columns, values.n, extra_at));
    for (uint32_t i = 0; i < values.n; i++) {
        const Expr *e;
        TRY(insert_value(m, overriding, &columns.v[i], values.v[i].expr, &e));
        TRY(note_inserted(m, names, &columns.v[i], values.v[i].expr != NULL ? e : NULL));
        TRY(put_given(m, &columns.v[i], e));
    }
    return missing_defaults(m);
}

/* The rows of its source, if that is VALUES and no more; otherwise NULL. */
static const AstList *plain_values(const AstInsertStmt *q)
{
    const AstSelectStmt *values = (const AstSelectStmt *)q->source;
    bool plain = values != NULL && values->node.tag == AST_SELECT_STMT && values->values.count > 0 &&
                 values->order_by.count == 0 && values->limit == NULL && values->offset == NULL && values->with == NULL;
    return plain ? &values->values : NULL;
}

static Status insert(Binder *b, Scope *parent, const AstInsertStmt *q, bool of_params, Rows *out)
{
    Modify m;
    Logical *unused_scan = NULL;
    ColumnList columns = {0};
    const AstOnConflict *conflict = q->on_conflict;
    bool reads = conflict != NULL && conflict->infer != NULL; /* it names columns */
    bool updates = conflict != NULL && conflict->action == AST_CONFLICT_UPDATE;
    AclMode want = ACL_INSERT | (reads ? ACL_SELECT : 0) | (updates ? ACL_UPDATE : 0);
    TRY(modify_start(&m, b, parent, q->with, q->relation, want, LOGICAL_INSERT, &unused_scan));
    TRY(insert_columns(&m, &q->columns, &columns));
    const AstList *values = plain_values(q);
    if (q->source == NULL) {
        TRY(bind_logical(b, LOGICAL_VALUES, NULL, NULL, &m.l->left));
        m.l->left->u.values.n_rows = 1;
        TRY(bind_rule_rows(b, m.s, &q->columns, &m.l->left));
    } else {
        TRY(values != NULL ? insert_values(&m, q, values, of_params, &columns) : insert_select(&m, q, &columns));
    }
    TRY(missing_defaults(&m));
    ScopeEntry e = {.item = m.target, .table_visible = true, .columns_visible = true};
    TRY(PUSH(b, &m.s->names, e)); /* for RETURNING alone */
    return finish(&m, q->on_conflict, &q->returning, out);
}

Status bind_insert_of_rows(Binder *b, const AstNode *stmt, Rows *out)
{
    const AstInsertStmt *q = stmt->tag == AST_INSERT_STMT ? (const AstInsertStmt *)stmt : NULL;
    const AstList *values = q != NULL ? plain_values(q) : NULL;
    if (values == NULL || values->count != 1) {
        return bind_error(b, -1, ST_FEATURE_NOT_SUPPORTED, "rows can be added only to an INSERT with one row of VALUES");
    }
    TRY(insert(b, NULL, q, true, out));
    b->params.n = 0;
    return ST_OK;
}

/* ---- COPY FROM ---- */

static Status copy_columns(Modify *m, const AstNames *names, ColumnList *out)
{
    Binder *b = m->b;
    for (uint32_t i = 0; i < names->count; i++) {
        const CatColumn *c = modify_column(m, names->items[i]);
        if (c == NULL) {
            return bind_error(b, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                              names->items[i].p, m->rel->name);
        }
        if (c->generated != '\0') {
            Status st = bind_error(b, -1, ST_INVALID_COLUMN_REFERENCE, "column \"%s\" is a generated column", c->name);
            err_detail(b->cx->err, "Generated columns cannot be used in COPY.");
            return st;
        }
        for (uint32_t k = 0; k < out->n; k++) {
            if (out->v[k].column == c) {
                return bind_error(b, -1, ST_DUPLICATE_COLUMN, "column \"%s\" specified more than once", c->name);
            }
        }
        TRY(PUSH(b, out, (InsertColumn){.column = c}));
    }
    for (uint32_t i = 0; names->count == 0 && i < m->n_columns; i++) {
        const CatColumn *c = &m->columns[i];
        if (!c->dropped && c->generated == '\0') {
            TRY(PUSH(b, out, (InsertColumn){.column = c}));
        }
    }
    return ST_OK;
}

/* What the column gets: for WHERE all columns have values, also those that are not copied. */
static Status value_of(Modify *m, const CatColumn *c, const Expr **out)
{
    for (uint32_t i = 0; i < m->set.n; i++) {
        if (m->set.v[i].attribute == c->attnum) {
            *out = m->set.v[i].value;
            return ST_OK;
        }
    }
    return expr_const_null(&m->b->c.b, &c->value_type, out);
}

/* All columns but generated ones, each with its value, as a table for WHERE to choose from. */
static Status rows_to_copy(Modify *m, Scope *s, RangeItem *item, Logical **out)
{
    Binder *b = m->b;
    uint32_t n = 0, max = m->rel->n_columns + 1u;
    RangeColumn *names = ARENA_ARRAY(b->c.b.arena, RangeColumn, max);
    LogicalColumn *columns = ARENA_ARRAY(b->c.b.arena, LogicalColumn, max);
    const Expr **values = ARENA_ARRAY(b->c.b.arena, const Expr *, max);
    if (names == NULL || columns == NULL || values == NULL) {
        return ctx_nomem(b->cx, max * sizeof *columns);
    }
    for (uint32_t i = 0; i < m->rel->n_columns; i++) {
        const CatColumn *c = &m->rel->columns[i];
        if (c->dropped || c->generated != '\0') {
            continue;
        }
        TRY(value_of(m, c, &values[n]));
        columns[n] = (LogicalColumn){.type = c->value_type, .name = c->name};
        TRY(bind_new_column(b, s, item, c->name, &columns[n].id));
        names[n] = (RangeColumn){.name = c->name, .attribute = c->attnum};
        TRY(expr_column(&b->c.b, columns[n].id, &c->value_type, -1, &names[n].expr));
        n++;
    }
    *item = (RangeItem){.name = m->target->name, .rel = m->rel, .columns = names, .n_columns = n};
    TRY(bind_logical(b, LOGICAL_PROJECT, m->l->left, NULL, out));
    (*out)->columns = (LogicalColumns){columns, n};
    (*out)->u.project = (LogicalExprs){values, n};
    return ST_OK;
}

/* Defaults are computed below the filter, and what is set is read from there. */
static Status copy_where(Modify *m, AstNode *where)
{
    Binder *b = m->b;
    Logical *rows;
    Scope *s = scope_new(b, NULL);
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    if (s == NULL || item == NULL) {
        return ctx_nomem(b->cx, sizeof *item);
    }
    TRY(rows_to_copy(m, s, item, &rows));
    ScopeEntry e = {.item = item, .table_visible = true, .columns_visible = true};
    TRY(PUSH(b, &s->names, e));
    TRY(bind_logical(b, LOGICAL_FILTER, rows, NULL, &m->l->left));
    TRY(bind_condition(b, s, where, PLACE_COPY_WHERE, "WHERE", &m->l->left->u.filter.condition));
    m->set.n = 0;
    for (uint32_t i = 0; i < item->n_columns; i++) {
        TRY(modify_put(m, &m->rel->columns[item->columns[i].attribute - 1], item->columns[i].expr));
    }
    return ST_OK;
}

static Status check_copy_target(Modify *m)
{
    bool secured = false;
    TRY(row_security_applies(m->b, m->table, &secured));
    if (!secured) {
        return ST_OK;
    }
    const Status st = bind_error(m->b, -1, ST_FEATURE_NOT_SUPPORTED, "COPY FROM not supported with row-level security");
    err_hint(m->b->cx->err, "Use INSERT statements instead.");
    return st;
}

static Status add_default_markers(Modify *m, const ColumnList *columns)
{
    Binder *b = m->b;
    const uint32_t n = columns->n;
    LogicalColumn *input = ARENA_ARRAY(b->c.b.arena, LogicalColumn, 2 * n + 1);
    if (input == NULL) {
        return ctx_nomem(b->cx, 2 * n * sizeof *input);
    }
    ASSERT(m->set.n == n);
    for (uint32_t i = 0; i < n; i++) {
        const CatColumn *c = columns->v[i].column;
        bool has_default = false;
        TRY(catalog_has_domain(b->cx, b->c.view, &c->value_type, &has_default));
        has_default |= default_text(m, c) != NULL;
        const Expr *arms[3] = {NULL, NULL, m->set.v[i].value};
        input[i] = m->l->left->columns.v[i];
        input[n + i] = (LogicalColumn){.type = value_type_of(OID_BOOL), .name = c->name, .attribute = has_default};
        TRY(bind_new_column(b, NULL, NULL, c->name, &input[n + i].id));
        if (has_default) {
            TRY(expr_column(&b->c.b, input[n + i].id, &input[n + i].type, -1, &arms[0]));
            TRY(default_of(m, c, default_text(m, c), &arms[1]));
            TRY(expr_case(&b->c.b, false, arms, ARRAY_LEN(arms), -1, &m->set.v[i].value));
        }
    }
    m->l->left->columns = (LogicalColumns){input, 2 * n};
    return ST_OK;
}

Status bind_copy_rows(Binder *b, const AstCopyStmt *copy, Rows *out)
{
    Modify m;
    Logical *unused_scan = NULL;
    ColumnList columns = {0};
    TRY(modify_start(&m, b, NULL, NULL, copy->relation, ACL_INSERT, LOGICAL_INSERT, &unused_scan));
    TRY(check_copy_target(&m));
    TRY(copy_columns(&m, &copy->columns, &columns));
    TRY(bind_logical(b, LOGICAL_INPUT, NULL, NULL, &m.l->left));
    TRY(columns_of_child(&m, &columns, NULL));
    for (uint32_t i = 0; i < copy->options.count; i++) {
        const Str option = AST_CAST(copy->options.items[i], DefElem, DEF_ELEM)->name;
        TRY(str_eq(option, STR_LIT("default")) ? add_default_markers(&m, &columns) : ST_OK);
    }
    TRY(missing_defaults(&m));
    TRY(copy->where != NULL ? copy_where(&m, copy->where) : ST_OK);
    return finish(&m, NULL, &(AstList){0}, out);
}

/* ---- UPDATE and DELETE ---- */

/* The scan of the target reads that row alone. */
static Status current_of(Modify *m, const AstCurrentOf *c)
{
    Logical *scan = m->table->scan;
    if (modify_views(m) > 0 || m->rel->kind == 'v') {
        return bind_error(m->b, -1, ST_FEATURE_NOT_SUPPORTED, "WHERE CURRENT OF on a view is not implemented");
    }
    if (c->cursor.p == NULL) {
        return bind_unsupported(m->b, c->node.location, "WHERE CURRENT OF a parameter");
    }
    ASSERT(scan->kind == LOGICAL_SCAN);
    scan->u.scan.cursor = c->cursor.p;
    m->is_filtered = true;
    return ST_OK;
}

/* Target and FROM items joined, filtered; the target's TID beside them. */
static Status rows_to_change(Modify *m, Logical *scan, const AstList *from, AstNode *where)
{
    Binder *b = m->b;
    const Expr *condition, *tid;
    Logical *others = NULL, *l = scan;
    bool found;
    /* Not even LATERAL items may name the target. */
    ScopeEntry e = {.item = m->target, .table_visible = true, .columns_visible = true, .lateral_only = true};
    TRY(PUSH(b, &m->s->names, e));
    TRY(bind_from(b, m->s, from, &others));
    if (others != NULL) {
        TRY(bind_logical(b, LOGICAL_JOIN, scan, others, &l));
        l->u.join.kind = LOGICAL_INNER;
    }
    if (where != NULL && where->tag == AST_CURRENT_OF) { /* it is all that WHERE can say then */
        TRY(current_of(m, (const AstCurrentOf *)where));
        where = NULL;
    }
    TRY(bind_condition(b, m->s, where, PLACE_WHERE, "WHERE", &condition));
    TRY(note_part(b, where, condition));
    m->others = others;
    m->where = condition;
    if (condition != NULL) {
        TRY(bind_logical(b, LOGICAL_FILTER, l, NULL, &l));
        l->u.filter.condition = condition;
    }
    m->l->left = l;
    if (m->rel->kind == 'v') {
        return ST_OK;
    }
    TRY(scope_system_column(b, m->s, m->table, SYSTEM_ROW, -1, &tid, &found));
    m->l->u.modify.row = tid->u.column;
    return ST_OK;
}

/* The column's field of ROW(...). One that comes of a "t.*" has no syntax of its own: *out_bound is set for it. */
static Status row_field(Modify *m, const AstMultiAssign *a, AstNode **out, const Expr **out_bound)
{
    const AstRowExpr *row = (const AstRowExpr *)a->source;
    const uint32_t wanted = (uint32_t)a->column - 1;
    uint32_t n = 0;
    for (uint32_t i = 0; i < row->args.count; i++) {
        AstNode *arg = row->args.items[i];
        Targets fields = {0};
        bool star = arg->tag == AST_COLUMN_REF && ((const AstColumnRef *)arg)->star;
        TRY(star ? scope_star(m->b, m->s, (const AstColumnRef *)arg, &fields) : ST_OK);
        uint32_t width = star ? fields.n : 1;
        if (wanted >= n && wanted - n < width) {
            *out = arg;
            *out_bound = star ? fields.v[wanted - n].expr : NULL;
        }
        n += width;
    }
    return n == (uint32_t)a->columns ? ST_OK
                                     : bind_error(m->b, row->node.location, ST_SYNTAX_ERROR,
                                                  "number of columns does not match number of values");
}

/* SET (a, b) = (x, y) or ROW(x, y); one column may also take its part of nothing else. */
static Status set_source(Modify *m, AstNode *value, AstNode **out, const Expr **out_bound)
{
    *out = value;
    if (value->tag != AST_MULTI_ASSIGN) {
        return ST_OK;
    }
    const AstMultiAssign *a = (const AstMultiAssign *)value;
    if (a->source->tag != AST_ROW_EXPR) {
        return a->source->tag == AST_SUB_LINK
                   ? ST_OK /* bound by set_value */
                   : bind_error(m->b, a->source->location, ST_FEATURE_NOT_SUPPORTED,
                                "source for a multiple-column UPDATE item must be a sub-SELECT or ROW() expression");
    }
    return row_field(m, a, out, out_bound);
}

/* The subquery of SET (a, b) = (SELECT ...) is bound for its first column; `io_row` has all of them from then on. */
static Status set_value(Modify *m, AstNode *source, ExprVec *io_row, const Expr **out)
{
    Binder *b = m->b;
    if (source->tag != AST_MULTI_ASSIGN) {
        return bind_expr_at(b, m->s, source, PLACE_UPDATE, out);
    }
    const AstMultiAssign *a = (const AstMultiAssign *)source;
    if (a->column == 1) {
        BindPlace was = m->s->place;
        m->s->place = PLACE_UPDATE;
        Status st = bind_sublink_columns(b, m->s, (AstSubLink *)a->source, (uint32_t)a->columns, io_row);
        m->s->place = was;
        TRY(st);
    }
    ASSERT(io_row->v != NULL && io_row->n == (uint32_t)a->columns);
    *out = io_row->v[a->column - 1];
    return ST_OK;
}

Status modify_set(Modify *m, const AstList *targets)
{
    ExprVec row = {0};
    for (uint32_t i = 0; i < targets->count; i++) {
        const AstResTarget *t = AST_CAST(targets->items[i], ResTarget, RES_TARGET);
        AstNode *source;
        const CatColumn *c;
        const Expr *e = NULL;
        TRY(set_source(m, t->value, &source, &e));
        bool as_default = source->tag == AST_SET_TO_DEFAULT;
        if (!as_default && e == NULL) {
            TRY(set_value(m, source, &row, &e));
        }
        TRY(target_column(m, t, &c));
        if (t->path.count > 0) {
            TRY(as_default ? modify_no_default(m, t) : modify_put_part(m, c, t, e, false));
        } else {
            /* A view's column that has no default becomes NULL, whatever the table's has. */
            TRY(as_default ? default_of(m, c, c->default_text, &e) : modify_assign(m, c, e, &e));
            TRY(modify_put(m, c, e));
        }
        if (m->b->notes != NULL) {
            TRY(t->path.count > 0 ? modify_part_value(m, c, t, e, &e) : ST_OK);
            TRY(note_assignment(m->b, targets, (Assignment){c, t, as_default ? NULL : e}));
        } else if (!as_default && c->identity == 'a' && t->node.location != LOCATION_OVERRIDING) {
            Status st =
                bind_error(m->b, -1, ST_GENERATED_ALWAYS, "column \"%s\" can only be updated to DEFAULT", c->name);
            err_detail(m->b->cx->err, "Column \"%s\" is an identity column defined as GENERATED ALWAYS.", c->name);
            return st;
        } else if (!as_default && c->generated != '\0') {
            return not_for_generated(m, c, true);
        }
        TRY(modify_uses(m, c->attnum, ACL_UPDATE));
    }
    return ST_OK;
}

static Status update(Binder *b, Scope *parent, const AstUpdateStmt *q, Rows *out)
{
    Modify m;
    Logical *scan = NULL;
    TRY(modify_start(&m, b, parent, q->with, q->relation, ACL_UPDATE, LOGICAL_UPDATE, &scan));
    TRY(rows_to_change(&m, scan, &q->from, q->where));
    TRY(modify_set(&m, &q->targets));
    return finish(&m, NULL, &q->returning, out);
}

static Status delete (Binder *b, Scope *parent, const AstDeleteStmt *q, Rows *out)
{
    Modify m;
    Logical *scan = NULL;
    TRY(modify_start(&m, b, parent, q->with, q->relation, ACL_DELETE, LOGICAL_DELETE, &scan));
    TRY(rows_to_change(&m, scan, &q->using, q->where));
    return finish(&m, NULL, &q->returning, out);
}

Status bind_modify(Binder *b, Scope *parent, AstNode *node, Rows *out)
{
    switch (node->tag) {
    case AST_INSERT_STMT: return insert(b, parent, (AstInsertStmt *)node, false, out);
    case AST_UPDATE_STMT: return update(b, parent, (AstUpdateStmt *)node, out);
    case AST_DELETE_STMT: return delete (b, parent, (AstDeleteStmt *)node, out);
    case AST_MERGE_STMT: return bind_merge(b, parent, (AstMergeStmt *)node, out);
    default: return bind_unsupported(b, node->location, ast_tag_name((AstTag)node->tag));
    }
}
