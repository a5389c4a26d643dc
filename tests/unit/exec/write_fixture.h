/*
 * write_fixture.h: an engine up to the catalog, and INSERT plans made by hand over rows handed in.
 */
#ifndef RDB_TESTS_WRITE_FIXTURE_H
#define RDB_TESTS_WRITE_FIXTURE_H

#include "unit/catalog/fixture.h"

#include "exec/exec.h"
#include "exec/write/write.h"

enum { PLAN_COLUMNS_MAX = 16 };

/* A plan "INSERT INTO rel SELECT rows handed in". */
typedef struct InsertPlan {
    PhysicalPlan plan;
    Physical input, modify;
    ColumnId ids[PLAN_COLUMNS_MAX];
    ValueType types[PLAN_COLUMNS_MAX];
    PhysicalModifyColumn set[PLAN_COLUMNS_MAX];
} InsertPlan;

static inline PhysicalExprs compile_columns(Fixture *f, const Registry *r, const InsertPlan *p, uint32_t n)
{
    ExprBuilder b = {&f->cx, &f->arena, r};
    const Expr **exprs = arena_alloc(&f->arena, (n + 1) * sizeof *exprs);
    PhysicalExprs out = {.exprs = exprs, .n = n};
    ExprLayout layout = {p->ids, p->types, n};
    for (uint32_t i = 0; i < n; i++) {
        OK(f, expr_column(&b, p->ids[i], &p->types[i], -1, &exprs[i]));
    }
    OK(f, expr_compile(&f->cx, &f->arena, exprs, n, &layout, &out.program));
    return out;
}

/* Lives as long as f->arena. */
static inline InsertPlan *insert_plan(Fixture *f, const Registry *r, const CatRelation *rel)
{
    InsertPlan *p = ARENA_NEW(&f->arena, InsertPlan);
    uint32_t n = rel->n_columns;
    for (uint32_t i = 0; i < n; i++) {
        p->ids[i] = i + 1;
        p->types[i] = rel->columns[i].value_type;
        p->set[i] = (PhysicalModifyColumn){.attribute = (int16_t)(i + 1), .value = i};
    }
    p->input = (Physical){.kind = PHYSICAL_INPUT, .id = 0, .ids = p->ids, .types = p->types, .n_columns = n};
    p->modify = (Physical){.kind = PHYSICAL_MODIFY, .id = 1, .left = &p->input};
    p->modify.u.modify = (PhysicalModify){
        .kind = LOGICAL_INSERT, .relation = rel, .values = compile_columns(f, r, p, n), .set = p->set, .n_set = n};
    p->plan.root = &p->modify;
    p->plan.n_nodes = 2;
    p->plan.references = 2; /* the test's own: never freed */
    return p;
}

#endif
