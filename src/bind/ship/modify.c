/*
 * bind/ship/modify.c: INSERT, UPDATE, DELETE and MERGE, and the hierarchies of tables.
 */
#include "base/sort.h"
#include "bind/ship/ship_int.h"

/* ---- changes ---- */

static void attribute(Ship *s, const CatRelation *rel, int16_t *io)
{
    ship_i16(s, io);
    ship_expect(s, *io >= 1 && *io <= rel->n_columns, "column of a table");
}

/* One id for each column of the relation, whose number the two groups must agree on. */
static void row_ids(Ship *s, const CatRelation *rel, const ColumnId **io)
{
    if (ship_flag(s, *io != NULL)) {
        ship_expect(s, ship_number(s, rel->n_columns, UINT16_MAX) == rel->n_columns, "row of a table");
        ship_column_ids(s, io, rel->n_columns);
    }
}

static void assignments(Ship *s, const CatRelation *rel, const LogicalModifyColumn **io, uint32_t *io_n)
{
    ship_u32(s, io_n);
    LogicalModifyColumn *v = SHIP_ARRAY(s, *io, *io_n);
    for (uint32_t i = 0; i < *io_n && ship_ok(s); i++) {
        attribute(s, rel, &v[i].attribute);
        ship_bool(s, &v[i].part);
        ship_expr(s, &v[i].value);
    }
}

static void checks(Ship *s, const struct LogicalCheck **io, uint32_t *io_n)
{
    ship_u32(s, io_n);
    struct LogicalCheck *v = SHIP_ARRAY(s, *io, *io_n);
    for (uint32_t i = 0; i < *io_n && ship_ok(s); i++) {
        ship_text(s, &v[i].name);
        ship_condition(s, &v[i].condition);
        ship_bool(s, &v[i].view);
        ship_u32(s, &v[i].policy);
    }
}

static void conflict(Ship *s, const CatRelation *rel, LogicalConflict *c)
{
    ship_bool(s, &c->update);
    ship_u32(s, &c->n_indexes);
    ship_u32s(s, &c->indexes, c->n_indexes);
    row_ids(s, rel, &c->existing);
    assignments(s, rel, &c->set, &c->n_set);
    ship_condition(s, &c->condition);
    ship_u32(s, &c->n_views);
    ship_names(s, &c->view_names, c->n_views);
    const Expr **conditions = SHIP_ARRAY(s, c->view_conditions, c->n_views);
    for (uint32_t i = 0; i < c->n_views && ship_ok(s); i++) {
        ship_expr(s, &conditions[i]);
    }
    ship_expect(s, (!c->update || c->existing != NULL) && (c->n_views == 0 || c->view_names != NULL), "ON CONFLICT");
}

static void merge(Ship *s, const CatRelation *rel, LogicalMerge *m)
{
    bool looks_at_source = false;
    ship_text(s, &m->alias);
    ship_u32(s, &m->n_whens);
    LogicalWhen *whens = SHIP_ARRAY(s, m->whens, m->n_whens);
    for (uint32_t i = 0; i < m->n_whens && ship_deeper(s); i++) {
        const uint64_t match = ship_number(s, (uint64_t)whens[i].matched + whens[i].no_source, 2);
        if (s->is_taking) {
            whens[i].matched = match > 0;
            whens[i].no_source = match > 1;
        }
        looks_at_source |= match > 1;
        ship_condition(s, &whens[i].condition);
        LogicalModify *action = SHIP_OPTIONAL(s, whens[i].action);
        if (action != NULL) {
            ship_modify(s, action);
            ship_expect(s, action->kind != LOGICAL_MERGE && action->relation == rel, "MERGE");
        }
    }
    if (looks_at_source) {
        ship_condition(s, &m->has_source);
    }
}

void ship_modify(Ship *s, LogicalModify *io)
{
    SHIP_UP_TO(s, io->kind, LOGICAL_MERGE);
    ship_relation(s, &io->relation);
    if (!ship_ok(s)) {
        return;
    }
    const CatRelation *rel = io->relation;
    if (logical_changes_by_address(io->kind, rel)) {
        ship_column_id(s, &io->row);
    }
    assignments(s, rel, &io->set, &io->n_set);
    assignments(s, rel, &io->generated, &io->n_generated);
    checks(s, &io->checks, &io->n_checks);
    row_ids(s, rel, &io->row_columns);
    ship_expr_list(s, &io->returning);
    ship_columns(s, &io->system);
    LogicalConflict *on_conflict = SHIP_OPTIONAL(s, io->conflict);
    if (on_conflict != NULL) {
        conflict(s, rel, on_conflict);
    }
    if (io->kind == LOGICAL_MERGE) {
        LogicalMerge *m = SHIP_OBJECT(s, io->merge);
        if (m != NULL) {
            merge(s, rel, m);
        }
    }
    ship_hierarchy(s, &io->hierarchy);
}

/* ---- hierarchies ---- */

static void member_number(Ship *s, const Hierarchy *h, uint32_t *io)
{
    ship_u32(s, io);
    ship_expect(s, *io == MEMBER_NONE || *io < h->n_members, "partition");
}

/* The named table is the first member. Answers the place of the relation. */
static uint32_t member(Ship *s, const Hierarchy *h, Member *m)
{
    const uint32_t held = ship_relation(s, &m->rel);
    if (!ship_ok(s)) {
        return 0;
    }
    const uint16_t n_columns = h->members[0].rel->n_columns;
    int16_t *attributes = SHIP_ARRAY(s, m->attributes, n_columns);
    for (uint16_t i = 0; i < n_columns && ship_ok(s); i++) {
        SHIP_UP_TO(s, attributes[i], m->rel->n_columns);
    }
    member_number(s, h, &m->parent);
    if (ship_flag(s, m->partitions != NULL)) {
        const uint32_t n = (uint32_t)ship_number(s, m->rel->n_children, UINT32_MAX);
        ship_expect(s, m->rel->partitioning != NULL, "partitioned table");
        uint32_t *partitions = SHIP_ARRAY(s, m->partitions, n);
        for (uint32_t i = 0; i < n && ship_ok(s); i++) {
            member_number(s, h, &partitions[i]);
        }
    }
    return held;
}

/* Partitions come and go without waiting for their siblings' users, so the receiver may number them otherwise. */
static void renumber_partitions(Ship *s, Member *members, uint32_t n_members)
{
    U64Map by_oid;
    u64map_init(&by_oid, s->cx->budget);
    for (uint32_t i = 1; i < n_members && ship_ok(s); i++) {
        ship_has_memory(s, u64map_put(&by_oid, members[i].rel->oid, i));
    }
    for (Member *m = members; m < members + n_members && ship_ok(s); m++) {
        const uint32_t n = m->rel->partitioning != NULL ? m->rel->n_children : 0;
        uint32_t *numbers = n > 0 ? ARENA_ARRAY(s->cx->arena, uint32_t, n) : NULL;
        for (uint32_t i = 0; numbers != NULL && i < n; i++) {
            uint64_t found = 0;
            numbers[i] = u64map_get(&by_oid, m->rel->children[i], &found) ? (uint32_t)found : MEMBER_NONE;
        }
        ship_has_memory(s, n == 0 || numbers != NULL);
        m->partitions = numbers;
    }
    u64map_done(&by_oid);
}

static void ancestors(Ship *s, Hierarchy *h)
{
    ship_u32(s, &h->n_ancestors);
    Ancestor *v = SHIP_ARRAY(s, h->ancestors, h->n_ancestors);
    for (uint32_t i = 0; i < h->n_ancestors && ship_ok(s); i++) {
        member(s, h, &v[i].table);
        ship_u32(s, &v[i].partition);
        if (ship_expect(s, ship_ok(s) && v[i].table.rel->partitioning != NULL, "partition") && s->is_taking) {
            const CatRelation *child = i > 0 ? v[i - 1].table.rel : h->members[0].rel;
            v[i].partition = partition_number(v[i].table.rel->partitioning, child->oid); /* see renumber_partitions */
            ship_expect(s, v[i].partition != PARTITION_NONE, "partition");
        }
    }
}

static void member_rules(Ship *s, Hierarchy *h)
{
    MemberRules *v = SHIP_ARRAY(s, h->rules, h->n_members);
    for (uint32_t i = 0; i < h->n_members && ship_ok(s); i++) {
        const CatRelation *rel = h->members[i].rel;
        row_ids(s, rel, &v[i].row_ids);
        if (v[i].row_ids != NULL) {
            checks(s, &v[i].checks, &v[i].n_checks);
            assignments(s, rel, &v[i].generated, &v[i].n_generated);
        }
    }
}

static int by_object(const void *left, const void *right, void *arg)
{
    const uint64_t x = ((const MemberStorage *)left)->object.v, y = ((const MemberStorage *)right)->object.v;
    (void)arg;
    return (x > y) - (x < y);
}

/* Each group has storage objects of its own. */
static void list_storage(Ship *s, Hierarchy *h)
{
    MemberStorage *storage = ARENA_ARRAY(s->cx->arena, MemberStorage, h->n_members);
    for (uint32_t i = 0; storage != NULL && i < h->n_members; i++) {
        storage[i] = (MemberStorage){h->members[i].rel->object.id, i};
    }
    if (ship_has_memory(s, storage != NULL)) {
        ship_try(s, sort_array(s->cx, storage, h->n_members, sizeof *storage, by_object, NULL));
    }
    h->storage = storage;
}

void ship_hierarchy(Ship *s, const Hierarchy **io)
{
    Hierarchy *h = ship_shared(s, SHARED_HIERARCHY, (void *)io, sizeof *h);
    if (h == NULL) {
        return;
    }
    ship_u32(s, &h->n_members);
    ship_expect(s, h->n_members > 0, "hierarchy");
    Member *members = SHIP_ARRAY(s, h->members, h->n_members);
    for (uint32_t i = 0; i < h->n_members && ship_ok(s); i++) {
        const uint32_t held = member(s, h, &members[i]);
        if (i == 0 && s->is_taking) {
            h->first_held = held + 1;
        }
    }
    ancestors(s, h);
    if (ship_flag(s, h->rules != NULL)) {
        member_rules(s, h);
    }
    if (s->is_taking && ship_ok(s)) {
        renumber_partitions(s, members, h->n_members);
        list_storage(s, h);
    }
    ship_shared_end(s, SHARED_HIERARCHY, h);
}
