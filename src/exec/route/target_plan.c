/*
 * exec/route/target_plan.c: the plan node of a change, translated for one partition or child.
 *
 * Expressions name a row's columns by ColumnId, so the statement's own serve every member; only the layout that they are
 * compiled against differs. A member's columns that the named table lacks get ids that no expression names.
 */
#include "base/try.h"
#include "exec/route/route.h"

#define UNNAMED_IDS 0xE0000000u
#define UNNAMED_THERE_IDS 0xD0000000u

typedef struct Translation {
    WriteTarget *t;
    Ctx *cx;
    Arena *arena;
    const Hierarchy *h;
    const Member *member;
    const MemberRules *rules; /* NULL: the named table's */
    const Physical *child;
} Translation;

static Status nomem(const Translation *x)
{
    return ctx_nomem(x->cx, x->member->rel->n_columns * sizeof(ValueType));
}

/* ---- layouts and programs ---- */

static Status row_layout(const Translation *x, const ColumnId *named_ids, ColumnId unnamed, ExprLayout *out)
{
    const CatRelation *rel = x->member->rel;
    ColumnId *ids = ARENA_ARRAY(x->arena, ColumnId, rel->n_columns);
    ValueType *types = ARENA_ARRAY(x->arena, ValueType, rel->n_columns);
    if (ids == NULL || types == NULL) {
        return nomem(x);
    }
    for (uint16_t i = 0; i < rel->n_columns; i++) {
        ids[i] = unnamed + i;
        types[i] = rel->columns[i].value_type;
    }
    for (uint16_t i = 0; i < x->h->members[0].rel->n_columns; i++) {
        if (x->member->attributes[i] != 0) {
            ids[x->member->attributes[i] - 1] = named_ids[i];
        }
    }
    *out = (ExprLayout){ids, types, rel->n_columns};
    return ST_OK;
}

static Status append_layout(const Translation *x, ExprLayout more, ExprLayout *io)
{
    const uint32_t n = io->n + more.n;
    ColumnId *ids = ARENA_ARRAY(x->arena, ColumnId, n);
    ValueType *types = ARENA_ARRAY(x->arena, ValueType, n);
    if (ids == NULL || types == NULL) {
        return nomem(x);
    }
    for (uint32_t i = 0; i < n; i++) {
        ids[i] = i < io->n ? io->ids[i] : more.ids[i - io->n];
        types[i] = i < io->n ? io->types[i] : more.types[i - io->n];
    }
    *io = (ExprLayout){ids, types, n};
    return ST_OK;
}

static Status compile(const Translation *x, const ExprLayout *layout, PhysicalExprs *io)
{
    return io->n > 0 ? expr_compile(x->cx, x->arena, io->exprs, io->n, layout, &io->program) : ST_OK;
}

/* ---- the parts of a change ---- */

static Status translate_generated(const Translation *x, PhysicalModify *io)
{
    const Expr **exprs = ARENA_ARRAY(x->arena, const Expr *, x->rules->n_generated);
    if (exprs == NULL) {
        return nomem(x);
    }
    for (uint32_t i = 0; i < x->rules->n_generated; i++) {
        exprs[i] = x->rules->generated[i].value;
    }
    io->generated = (PhysicalExprs){.exprs = exprs, .n = x->rules->n_generated};
    return ST_OK;
}

/*
 * Builds the list of columns to set, in the member's attribute numbers. `given` are the columns for which the statement
 * has values, and `from` has the named table's generated ones. A value for a column that the member generates is left
 * out.
 */
static Status translate_set(const Translation *x, const PhysicalModify *from, const PhysicalModifyColumn *given,
                            uint32_t n_given, const PhysicalModifyColumn **out_set, uint32_t *out_n)
{
    const uint32_t n_generated = x->rules != NULL ? x->rules->n_generated : from->generated.n;
    PhysicalModifyColumn *set = ARENA_ARRAY(x->arena, PhysicalModifyColumn, n_given + n_generated);
    uint32_t n = 0;
    if (set == NULL) {
        return nomem(x);
    }
    for (uint32_t i = 0; i < n_given; i++) {
        const int16_t attnum = x->member->attributes[given[i].attribute - 1];
        if (x->member->rel->columns[attnum - 1].generated == '\0') {
            set[n++] = (PhysicalModifyColumn){attnum, given[i].value};
        }
    }
    for (uint32_t i = 0; i < n_generated; i++) {
        const int16_t attnum = x->rules != NULL
                                   ? x->rules->generated[i].attribute
                                   : x->member->attributes[from->set[from->n_set - n_generated + i].attribute - 1];
        set[n++] = (PhysicalModifyColumn){attnum, n_given + i};
    }
    *out_set = set;
    *out_n = n;
    return ST_OK;
}

/*
 * Builds the checks of a target: the named table's policies, then the target table's own constraints, then the named
 * table's view checks. A moved row is still judged as an updated one.
 */
static Status translate_checks(const Translation *x, const PhysicalModify *from, PhysicalModify *io)
{
    const uint32_t n_own = x->rules != NULL ? x->rules->n_checks : 0, most = from->checks.n + n_own;
    struct LogicalCheck *checks = ARENA_ARRAY(x->arena, struct LogicalCheck, most);
    const Expr **exprs = ARENA_ARRAY(x->arena, const Expr *, most);
    const char **names = ARENA_ARRAY(x->arena, const char *, most);
    uint32_t n = 0;
    if (checks == NULL || exprs == NULL || names == NULL) {
        return nomem(x);
    }
    for (uint32_t i = 0; i <= from->checks.n; i++) {
        if (i == from->view_checks) {
            for (uint32_t k = 0; k < n_own; k++) {
                checks[n++] = x->rules->checks[k];
            }
            io->view_checks = n;
        }
        if (i < from->checks.n && (x->rules == NULL || i >= from->view_checks || from->logical_checks[i].policy != 0)) {
            checks[n] = from->logical_checks[i];
            checks[n].condition = from->checks.exprs[i];
            if (checks[n].policy != 0 && x->t->role == TARGET_ADOPTS) {
                checks[n].policy = ACL_INSERT;
            }
            n++;
        }
    }
    for (uint32_t i = 0; i < n; i++) {
        exprs[i] = checks[i].condition;
        names[i] = checks[i].name;
    }
    io->checks = (PhysicalExprs){.exprs = exprs, .n = n};
    io->check_names = names;
    io->logical_checks = checks;
    return ST_OK;
}

/* The member's part of an index of the named table; 0 = none. */
static Oid member_index(const Hierarchy *h, const Member *m, Oid named)
{
    if (m->parent == MEMBER_NONE) {
        return named;
    }
    const Oid parent = member_index(h, &h->members[m->parent], named);
    for (uint16_t i = 0; i < m->rel->n_indexes && parent != 0; i++) {
        if (m->rel->indexes[i].parent == parent) {
            return m->rel->indexes[i].oid;
        }
    }
    return 0;
}

static Status translate_arbiters(const Translation *x, PhysicalConflict *io)
{
    Oid *indexes = ARENA_ARRAY(x->arena, Oid, io->n_indexes);
    if (indexes == NULL) {
        return nomem(x);
    }
    for (uint32_t i = 0; i < io->n_indexes; i++) {
        indexes[i] = member_index(x->h, x->member, io->indexes[i]);
        if (indexes[i] == 0) {
            return err_set(x->cx->err, ST_INVALID_COLUMN_REFERENCE,
                           "partition \"%s\" has no index for the ON CONFLICT specification", x->member->rel->name);
        }
    }
    io->indexes = indexes;
    return ST_OK;
}

static Status translate_conflict(const Translation *x, const PhysicalModify *from, ExprLayout row, PhysicalModify *io)
{
    PhysicalConflict *c = arena_copy(x->arena, from->conflict, sizeof *c);
    ExprLayout both = {0};
    if (c == NULL) {
        return nomem(x);
    }
    io->conflict = c;
    TRY(translate_arbiters(x, c));
    if (!c->update) {
        return ST_OK;
    }
    x->t->checks_place |= router_reads(x->h, x->t->member, c->set, c->n_set);
    TRY(translate_set(x, from, c->set, c->values.n, &c->set, &c->n_set));
    TRY(row_layout(x, c->there_ids, UNNAMED_THERE_IDS, &both));
    TRY(append_layout(x, row, &both));
    TRY(compile(x, &both, &c->values));
    TRY(compile(x, &both, &c->views));
    return compile(x, &both, &c->condition);
}

static Status translate_returning(const Translation *x, ExprLayout layout, PhysicalModify *io)
{
    TRY(append_layout(x, (ExprLayout){x->child->ids, x->child->types, x->child->n_columns}, &layout));
    LogicalColumn *system = ARENA_ARRAY(x->arena, LogicalColumn, io->system.n + 1);
    if (system == NULL) {
        return nomem(x);
    }
    for (uint32_t i = 0; i < io->system.n; i++) {
        system[i] = io->system.v[i];
        if (system[i].attribute > 0) {
            system[i].attribute = x->member->attributes[system[i].attribute - 1];
        }
        TRY(append_layout(x, (ExprLayout){&system[i].id, &system[i].type, 1}, &layout));
    }
    io->system.v = system;
    return compile(x, &layout, &io->returning);
}

/*
 * Rewrites `io`, a copy of `from` whose values are final, for the member's table: its columns, checks, ON CONFLICT and
 * RETURNING. `given` names the columns of the values.
 */
static Status translate(const Translation *x, const PhysicalModify *from, const PhysicalModifyColumn *given,
                        PhysicalModify *io)
{
    ExprLayout row = {0};
    TRY(row_layout(x, from->row_ids, UNNAMED_IDS, &row));
    if (x->rules != NULL) {
        row.ids = x->rules->row_ids;
    }
    io->relation = x->member->rel;
    io->hierarchy = NULL;
    if (io->kind != LOGICAL_DELETE) {
        TRY(x->rules != NULL ? translate_generated(x, io) : ST_OK);
        TRY(translate_set(x, from, given, io->values.n, &io->set, &io->n_set));
        TRY(translate_checks(x, from, io));
        TRY(compile(x, &row, &io->generated));
        TRY(compile(x, &row, &io->checks));
    }
    TRY(from->conflict != NULL ? translate_conflict(x, from, row, io) : ST_OK);
    return io->returning.n > 0 ? translate_returning(x, row, io) : ST_OK;
}

/* ---- by role ---- */

static bool has_before_trigger(const Translation *x, uint8_t event)
{
    return x->member->rel->is_partition && (x->member->rel->fires.before_row & event) != 0;
}

static Status translate_change(const Translation *x, const PhysicalModify *from, PhysicalModify *out)
{
    *out = *from;
    if (from->kind == LOGICAL_UPDATE) {
        const bool may_leave =
            router_reads(x->h, x->t->member, from->set, from->n_set) || has_before_trigger(x, TRIGGER_UPDATE);
        x->t->checks_place |= may_leave;
        out->old_row |= may_leave || x->rules != NULL;
    }
    return translate(x, from, from->set, out);
}

PhysicalModify target_values_only(const PhysicalModify *insert)
{
    return (PhysicalModify){.kind = LOGICAL_INSERT,
                            .relation = insert->relation,
                            .values = insert->values,
                            .set = insert->set,
                            .n_set = insert->values.n};
}

/* Rewrites a MERGE for the member's table. Its INSERT actions only compute values, which are routed afterwards. */
static Status translate_merge(const Translation *x, PhysicalMergeInto *io)
{
    PhysicalWhen *whens = arena_copy(x->arena, io->whens, io->n_whens * sizeof *whens);
    PhysicalModify *actions = ARENA_ARRAY(x->arena, PhysicalModify, io->n_whens);
    int16_t *attributes = ARENA_ARRAY(x->arena, int16_t, x->child->n_columns);
    if (whens == NULL || actions == NULL || attributes == NULL) {
        return nomem(x);
    }
    for (uint32_t i = 0; i < x->child->n_columns; i++) {
        attributes[i] = io->attributes[i] > 0 ? x->member->attributes[io->attributes[i] - 1] : io->attributes[i];
    }
    for (uint32_t i = 0; i < io->n_whens; i++) {
        const PhysicalModify *action = whens[i].action;
        if (action != NULL && action->kind == LOGICAL_INSERT) {
            actions[i] = target_values_only(action);
        } else if (action != NULL) {
            TRY(translate_change(x, action, &actions[i]));
        }
        whens[i].action = action != NULL ? &actions[i] : NULL;
    }
    io->relation = x->member->rel;
    io->hierarchy = NULL;
    io->whens = whens;
    io->attributes = attributes;
    return ST_OK;
}

/* The statement, or the first clause of a MERGE, that does this. All such clauses check and generate the same. */
static const PhysicalModify *origin(const Physical *top, LogicalModifyKind kind)
{
    for (uint32_t i = 0; top->kind == PHYSICAL_MERGE_INTO && i < top->u.merge_into.n_whens; i++) {
        const PhysicalModify *action = top->u.merge_into.whens[i].action;
        if (action != NULL && action->kind == kind) {
            return action;
        }
    }
    ASSERT(top->kind == PHYSICAL_MODIFY && top->u.modify.kind == kind);
    return &top->u.modify;
}

/* Builds the INSERT of a target. Its values are the first columns of the row source, unchanged. */
static Status translate_insert(const Translation *x, const PhysicalModify *from, PhysicalModify *out)
{
    const CatRelation *named = x->h->members[0].rel;
    const ExprBuilder b = {x->cx, x->arena, x->t->routing->op->exec->env->registry};
    const Expr **values = ARENA_ARRAY(x->arena, const Expr *, named->n_columns);
    PhysicalModifyColumn *given = ARENA_ARRAY(x->arena, PhysicalModifyColumn, named->n_columns);
    uint32_t n = 0;
    if (values == NULL || given == NULL) {
        return nomem(x);
    }
    for (uint16_t i = 0; i < named->n_columns; i++) {
        if (!named->columns[i].dropped && named->columns[i].generated == '\0') {
            given[n] = (PhysicalModifyColumn){named->columns[i].attnum, n};
            TRY(expr_column(&b, x->child->ids[i], &x->child->types[i], -1, &values[n++]));
        }
    }
    *out = *from;
    out->kind = LOGICAL_INSERT;
    out->old_row = false;
    out->values = (PhysicalExprs){.exprs = values, .n = n, .in_turn = from->values.in_turn};
    x->t->checks_place =
        (x->t->member == 0 && x->h->n_ancestors > 0) ||
        has_before_trigger(x, from->conflict != NULL ? TRIGGER_INSERT | TRIGGER_UPDATE : TRIGGER_INSERT);
    TRY(compile(x, &(ExprLayout){x->child->ids, x->child->types, x->child->n_columns}, &out->values));
    return translate(x, from, given, out);
}

/* The ids of the row that the statement's checks read. */
static const ColumnId *checked_row(const Physical *top)
{
    for (uint32_t i = 0; top->kind == PHYSICAL_MERGE_INTO && i < top->u.merge_into.n_whens; i++) {
        const PhysicalModify *action = top->u.merge_into.whens[i].action;
        if (action != NULL && action->kind != LOGICAL_DELETE) {
            return action->row_ids;
        }
    }
    ASSERT(top->kind == PHYSICAL_MODIFY && top->u.modify.kind != LOGICAL_DELETE);
    return top->u.modify.row_ids;
}

static Status rules_of(WriteTarget *t, MemberRules *out)
{
    const Routing *r = t->routing;
    Exec *e = r->op->exec;
    if (!r->router.members[t->member].is_reloaded) {
        *out = r->h->rules[t->member];
        return ST_OK;
    }
    Arena *outer = e->cx->arena;
    e->cx->arena = &t->arena;
    const Status st = bind_member_rules(e->cx, e->env->view, e->plan->statement, r->h->members[0].rel,
                                        checked_row(r->op->node), &r->h->members[t->member], out);
    e->cx->arena = outer;
    return st;
}

Status target_plan(WriteTarget *t)
{
    Routing *r = t->routing;
    const Physical *top = r->op->node;
    MemberRules rules;
    TRY(rules_of(t, &rules));
    t->node = *top;
    t->node.left = t->role == TARGET_CHANGES ? top->left : &r->row_source;
    const Translation x = {t,           r->op->exec->cx,           &t->arena,
                           r->h,        &r->h->members[t->member], rules.row_ids != NULL ? &rules : NULL,
                           t->node.left};
    if (t->role != TARGET_CHANGES) {
        t->node.kind = PHYSICAL_MODIFY;
        return translate_insert(&x, origin(top, t->role == TARGET_INSERTS ? LOGICAL_INSERT : LOGICAL_UPDATE),
                                &t->node.u.modify);
    }
    return top->kind == PHYSICAL_MERGE_INTO ? translate_merge(&x, &t->node.u.merge_into)
                                            : translate_change(&x, &top->u.modify, &t->node.u.modify);
}
