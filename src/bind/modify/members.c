/*
 * bind/modify/members.c: the checks and generated columns of partitions and children that differ from their parent's.
 *
 * Most members have exactly the rules of the named table, and cost nothing here: the executor uses the statement's own
 * expressions for them.
 */
#include "bind/range/hierarchy.h"
#include "bind/modify/modify_int.h"
#include "bind/routine/authors.h"
#include "catalog/objects/constraint.h"

static uint16_t next_check(const CatRelation *rel, uint16_t from)
{
    while (from < rel->n_constraints && !cat_is_enforced_check(&rel->constraints[from])) {
        from++;
    }
    return from;
}

/* Constraints are ordered by name. A check may read tableoid, which is bound as a constant. */
static bool same_checks(const CatRelation *named, const CatRelation *rel)
{
    uint16_t i = next_check(named, 0), k = next_check(rel, 0);
    for (; i < named->n_constraints && k < rel->n_constraints;
         i = next_check(named, (uint16_t)(i + 1)), k = next_check(rel, (uint16_t)(k + 1))) {
        const CatConstraint *x = &named->constraints[i], *y = &rel->constraints[k];
        if (strcmp(x->name, y->name) != 0 || strcmp(x->text, y->text) != 0 || strstr(x->text, "tableoid") != NULL) {
            return false;
        }
    }
    return i == named->n_constraints && k == rel->n_constraints;
}

static bool same_generated(const CatRelation *named, const Member *m)
{
    uint32_t unmatched = 0;
    for (uint16_t i = 0; i < m->rel->n_columns; i++) {
        unmatched += m->rel->columns[i].generated != '\0' && !m->rel->columns[i].dropped;
    }
    for (uint16_t i = 0; i < named->n_columns; i++) {
        const CatColumn *x = &named->columns[i];
        if (!x->dropped && x->generated != '\0') {
            const CatColumn *y = &m->rel->columns[m->attributes[i] - 1];
            if (y->generated == '\0' || strcmp(x->default_text, y->default_text) != 0) {
                return false;
            }
            unmatched--;
        }
    }
    return unmatched == 0;
}

static bool has_own_rules(const CatRelation *named, const Member *m)
{
    return m->rel->partitioning == NULL && !(same_checks(named, m->rel) && same_generated(named, m));
}

/* A scope with one row of the member, whose columns have the named table's ids where it has them. */
static Status member_scope(Modify *m, const Member *member, MemberRules *rules, Scope **out)
{
    Binder *b = m->b;
    const CatRelation *rel = member->rel;
    const ValueType oid = value_type_of(OID_OID);
    ColumnId *ids = ARENA_ARRAY(b->c.b.arena, ColumnId, rel->n_columns + 1u);
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, rel->n_columns + 1u);
    RangeItem *item = ARENA_NEW(b->c.b.arena, RangeItem);
    Scope *s = scope_new(b, NULL);
    if (ids == NULL || columns == NULL || item == NULL || s == NULL) {
        return ctx_nomem(b->cx, rel->n_columns * sizeof *columns);
    }
    *item = (RangeItem){.name = rel->name, .rel = rel, .columns = columns};
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        TRY(bind_new_column(b, s, item, rel->columns[i].name, &ids[i]));
    }
    for (uint16_t i = 0; i < m->rel->n_columns; i++) {
        if (member->attributes[i] != 0) {
            ids[member->attributes[i] - 1] = m->l->u.modify.row_columns[i];
        }
    }
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        if (!c->dropped) {
            columns[item->n_columns] = (RangeColumn){.name = c->name, .attribute = c->attnum};
            TRY(expr_column(&b->c.b, ids[c->attnum - 1], &c->value_type, -1, &columns[item->n_columns++].expr));
        }
    }
    columns[item->n_columns] = (RangeColumn){.name = "tableoid", .unlisted = true};
    TRY(expr_const(&b->c.b, &oid, &rel->oid, -1, &columns[item->n_columns++].expr));
    const ScopeEntry e = {.item = item, .table_visible = true, .columns_visible = true};
    rules->row_ids = ids;
    *out = s;
    return PUSH(b, &s->names, e);
}

/* These expressions do not pass through the planner. */
static Status member_expr(Binder *b, Scope *s, const CatRelation *of, const char *text, BindPlace place,
                          const Expr **out)
{
    TRY(modify_stored_expr(b, s, of, text, place, out));
    return (*out)->facts & EXPR_HAS_SUBLINK
               ? bind_unsupported(b, -1, "a function with a subquery in a constraint of a partition or child table")
               : ST_OK;
}

static Status bind_rules(Modify *m, const Member *member, MemberRules *out)
{
    Binder *b = m->b;
    const CatRelation *rel = member->rel;
    struct LogicalCheck *checks = ARENA_ARRAY(b->c.b.arena, struct LogicalCheck, rel->n_constraints);
    LogicalModifyColumn *generated = ARENA_ARRAY(b->c.b.arena, LogicalModifyColumn, rel->n_columns);
    Scope *s = NULL;
    if (checks == NULL || generated == NULL) {
        return ctx_nomem(b->cx, rel->n_columns * sizeof *generated);
    }
    *out = (MemberRules){.checks = checks, .generated = generated};
    TRY(member_scope(m, member, out, &s));
    for (const CatConstraint *k = rel->constraints; k < rel->constraints + rel->n_constraints; k++) {
        if (cat_is_enforced_check(k)) {
            struct LogicalCheck *check = &checks[out->n_checks++];
            check->name = k->name;
            TRY(member_expr(b, s, rel, k->text, PLACE_CHECK, &check->condition));
            TRY(coerce_boolean(&b->c, check->condition, "CHECK", &check->condition));
        }
    }
    for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        if (!c->dropped && c->generated != '\0') {
            LogicalModifyColumn *column = &generated[out->n_generated++];
            column->attribute = c->attnum;
            TRY(member_expr(b, s, rel, c->default_text, PLACE_GENERATED, &column->value));
            TRY(modify_assign(m, c, column->value, &column->value));
        }
    }
    return ST_OK;
}

static Hierarchy *hierarchy_of_target(const Modify *m)
{
    Hierarchy *h = m->b->hierarchies;
    while (h != NULL && h->first_held != m->table->held + 1) {
        h = (Hierarchy *)(uintptr_t)h->next; /* the binder made them all */
    }
    return h;
}

Status modify_members(Modify *m)
{
    LogicalModify *l = &m->l->u.modify;
    Hierarchy *h = hierarchy_of_target(m);
    if (h == NULL || (l->kind == LOGICAL_INSERT && m->rel->partitioning == NULL && !m->rel->is_partition)) {
        return ST_OK;
    }
    MemberRules *rules = ARENA_ARRAY(m->b->c.b.arena, MemberRules, h->n_members);
    if (rules == NULL) {
        return ctx_nomem(m->b->cx, h->n_members * sizeof *rules);
    }
    l->hierarchy = h;
    h->rules = rules;
    for (uint32_t i = 1; i < h->n_members && l->kind != LOGICAL_DELETE; i++) {
        const Member *member = &h->members[i];
        if (has_own_rules(m->rel, member)) {
            TRY(bind_rules(m, member, &rules[i]));
        }
    }
    return ST_OK;
}

/* ---- for a statement that is running ---- */

/* The binder goes on numbering where that of the statement has stopped, so the ids of the row keep their meaning. */
static Status bind_rules_alone(Modify *m, const LogicalStatement *s, const Member *member, MemberRules *out)
{
    Scope *scope = scope_new(m->b, NULL);
    if (scope == NULL) {
        return ST_OUT_OF_MEMORY;
    }
    TRY(author_enter_statement(m->b));
    for (ColumnId id = 0; m->b->owners.n < s->next_column;) {
        TRY(bind_new_column(m->b, scope, NULL, "", &id));
    }
    return bind_rules(m, member, out);
}

Status bind_member_rules(Ctx *cx, CatView *view, const LogicalStatement *s, const CatRelation *named,
                         const ColumnId *row_ids, const Member *member, MemberRules *out)
{
    *out = (MemberRules){0};
    if (!has_own_rules(named, member)) {
        return ST_OK;
    }
    const BindCatalog catalog = bind_catalog(view);
    BindEnv env = *s->late_env;
    env.catalog = &catalog;
    Frame frame = {0};
    Binder b = {.cx = cx, .env = &env, .next_range = 1, .inlines = true, .frame = &frame};
    b.c = bind_coercer(&b);
    Logical change = {.kind = LOGICAL_MODIFY, .u.modify.row_columns = row_ids};
    const Status st = bind_rules_alone(&(Modify){.b = &b, .rel = named, .l = &change}, s, member, out);
    for (uint32_t i = 0; i < b.relations.n; i++) {
        catalog.release(catalog.arg, b.relations.v[i]);
    }
    return st;
}
