/*
 * exec/route/enter.c: locking a partition when the first row comes to it (L1 of bind/range/hierarchy.h).
 *
 * Key idea: a statement that has written rows cannot be planned again, and need not be. The lock on the named table keeps
 * the columns, and a target is made from its member's definition only when it is opened. So the router replaces a definition that
 * has changed in its own copy of the hierarchy. Members keep their numbers, and new partitions are appended.
 */
#include "base/try.h"
#include "catalog/many_tables.h"
#include "exec/route/route.h"

/*
 * Loads the current definition of a table, which the router holds until it ends. *out is NULL if it has been dropped.
 */
static Status load(Router *r, Oid oid, CatRelation **out)
{
    Exec *e = r->op->exec;
    *out = NULL;
    if (!VEC_RESERVE(&r->reloaded, 1)) {
        return ctx_nomem(e->cx, sizeof(void *));
    }
    const Status st = catalog_relation(e->cx, e->env->view, oid, out);
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(e->cx->err);
        return ST_OK;
    }
    TRY(st);
    r->reloaded.v[r->reloaded.n++] = *out;
    return ST_OK;
}

/* Makes the members the router's own, with room for one more. */
static Status make_room(Router *r)
{
    Exec *e = r->op->exec;
    const uint32_t n = r->tables.n_members;
    if (n < r->capacity) {
        return ST_OK;
    }
    Member *tables = ARENA_ARRAY(&e->arena, Member, 2 * (size_t)n);
    RouteMember *members = ARENA_ARRAY(&e->arena, RouteMember, 2 * (size_t)n);
    if (tables == NULL || members == NULL) {
        return ctx_nomem(e->cx, n * sizeof *tables);
    }
    r->tables.members = r->own_members = memcpy(tables, r->tables.members, n * sizeof *tables);
    r->members = memcpy(members, r->members, n * sizeof *members);
    r->capacity = 2 * n;
    return ST_OK;
}

/*
 * Stores `rel` as member `number`, which may be one past the last. A partitioned table's list of partitions is unset.
 */
static Status set_member(Router *r, uint32_t number, uint32_t parent, const CatRelation *rel)
{
    Exec *e = r->op->exec;
    Ctx lasting;
    Member member;
    ctx_init(&lasting, e->cx->err, &e->budget, &e->arena);
    TRY(hierarchy_new_member(&lasting, r->tables.members[0].rel, rel, &member));
    TRY(make_room(r));
    member.parent = parent;
    r->own_members[number] = member;
    r->members[number].is_reloaded = true;
    r->tables.n_members += number == r->tables.n_members;
    return ST_OK;
}

static Status add_partition(Router *r, uint32_t parent, Oid oid, uint32_t *out_member)
{
    CatRelation *rel = NULL;
    TRY(load(r, oid, &rel));
    if (rel == NULL) {
        return ST_OK;
    }
    *out_member = r->tables.n_members;
    return set_member(r, *out_member, parent, rel);
}

/*
 * Maps the partitions of the reloaded member `parent` to member numbers, adding members for new ones. `before` is the
 * member as it was, and `known` an empty map for scratch use.
 */
static Status list_partitions(Router *r, uint32_t parent, const Member *before, U64Map *known)
{
    Exec *e = r->op->exec;
    const CatPartitioning *p = r->tables.members[parent].rel->partitioning;
    uint32_t *numbers = ARENA_ARRAY(&e->arena, uint32_t, p->n_partitions);
    bool has_memory = numbers != NULL;
    for (uint32_t i = 0; before->partitions != NULL && i < before->rel->n_children && has_memory; i++) {
        const uint32_t member = before->partitions[i];
        if (member != MEMBER_NONE && !r->members[member].is_dropped) {
            has_memory = u64map_put(known, before->rel->children[i], member);
        }
    }
    if (!has_memory) {
        return ctx_nomem(e->cx, p->n_partitions * sizeof *numbers);
    }
    for (uint32_t i = 0; i < p->n_partitions; i++) {
        uint64_t member = 0;
        numbers[i] = MEMBER_NONE;
        if (u64map_get(known, p->partitions[i].oid, &member)) {
            numbers[i] = (uint32_t)member;
        } else if (!p->partitions[i].detaching) {
            TRY(add_partition(r, parent, p->partitions[i].oid, &numbers[i]));
        }
    }
    r->own_members[parent].partitions = numbers;
    return ST_OK;
}

static Status reload(Router *r, uint32_t number)
{
    const Member before = r->tables.members[number];
    CatRelation *rel = NULL;
    TRY(load(r, before.rel->oid, &rel));
    if (rel == NULL) {
        r->members[number].is_dropped = true;
        return ST_OK;
    }
    TRY(set_member(r, number, before.parent, rel));
    if (rel->partitioning == NULL) {
        return ST_OK;
    }
    U64Map known;
    u64map_init(&known, &r->op->exec->budget);
    const Status st = list_partitions(r, number, &before, &known);
    u64map_done(&known);
    return st;
}

static Status is_current(const Router *r, uint32_t number, bool *out_is)
{
    const ExecEnv *env = r->op->exec->env;
    const Member *m = &r->tables.members[number];
    *out_is = false;
    if (m->rel->partitioning != NULL && m->rel->n_children > 0 && m->partitions == NULL) { /* from add_partition */
        return ST_OK;
    }
    return catalog_is_current(r->op->exec->cx, env->view, m->rel, out_is);
}

Status router_enter(Router *r, uint32_t member, bool *out_changed)
{
    Exec *e = r->op->exec;
    const uint32_t parent = r->tables.members[member].parent;
    bool is_same = false;
    TRY(catalog_lock_oid(e->cx, e->env->view, r->tables.members[member].rel->oid, LOCK_ROW_EXCLUSIVE));
    r->members[member].locked_in = r->run;
    TRY(is_current(r, member, &is_same));
    *out_changed = !is_same;
    if (is_same) {
        return ST_OK;
    }
    TRY(reload(r, member));
    /* ATTACH PARTITION does not wait for the parent's users, and takes keys away from a default partition. */
    TRY(is_current(r, parent, &is_same));
    return is_same && !r->members[member].is_dropped ? ST_OK : reload(r, parent);
}
