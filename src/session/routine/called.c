/*
 * session/routine/called.c: see called.h.
 */
#include "session/routine/called.h"

#include "session/access/authors.h"
#include "session/access/code_privileges.h"
#include "session/plan_cache/validation.h"
#include "session/statement/direct.h"

static CalledRoutine *entry_of(const Portal *query, Oid function)
{
    uint64_t found = 0;
    const bool is_known = query->called != NULL && u64map_get(query->called, function, &found);
    return is_known ? (CalledRoutine *)(uintptr_t)found : NULL;
}

CalledRoutine *called_routine_find(const Portal *query, const CachedRoutine *routine)
{
    CalledRoutine *called = entry_of(query, routine->routine.oid);
    return called != NULL && called->routine == routine ? called : NULL;
}

static void release_entry(Session *s, CalledRoutine *called)
{
    for (uint32_t i = 0; i < called->n_plans; i++) {
        plan_drop(s, called->plans[i].plan);
    }
    mem_free(&s->budget, called->plans, called->n_plans * sizeof *called->plans);
    routine_release(s, called->routine);
    *called = (CalledRoutine){0};
}

static Status new_entry(Session *s, Portal *query, Oid function, CalledRoutine **out_called)
{
    if (query->called == NULL) {
        /* Not in the portal's arena: a function may be called while part of that is only temporarily in use. */
        query->called = mem_alloc(&s->budget, sizeof *query->called);
        if (query->called == NULL) {
            return ctx_nomem(&s->cx, sizeof(U64Map));
        }
        u64map_init(query->called, &s->budget);
    }
    CalledRoutine *called = mem_alloc0(&s->budget, sizeof *called);
    if (called == NULL) {
        return ctx_nomem(&s->cx, sizeof *called);
    }
    if (!u64map_put(query->called, function, (uintptr_t)called)) {
        mem_free(&s->budget, called, sizeof *called);
        return ctx_nomem(&s->cx, sizeof *called);
    }
    *out_called = called;
    return ST_OK;
}

Status called_routine_add(Session *s, Portal *query, CachedRoutine *routine, CalledRoutine **out_called)
{
    CalledRoutine *called = entry_of(query, routine->routine.oid);
    if (called == NULL) {
        TRY(new_entry(s, query, routine->routine.oid, &called));
    }
    ASSERT(called != NULL);
    routine->references++;
    release_entry(s, called);
    called->routine = routine;
    *out_called = called;
    return ST_OK;
}

Status called_routine_plans(Session *s, CalledRoutine *called, uint32_t n)
{
    ASSERT(n > 0 && (called->n_plans == 0 || called->n_plans == n));
    if (called->plans == NULL) {
        called->plans = mem_alloc0(&s->budget, n * sizeof *called->plans);
    }
    if (called->plans == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *called->plans);
    }
    called->n_plans = n;
    return ST_OK;
}

void called_routines_forget(Session *s, Portal *query)
{
    size_t cursor = 0;
    uint64_t function = 0, entry = 0;
    ASSERT(query->called != NULL);
    while (u64map_next(query->called, &cursor, &function, &entry)) {
        CalledRoutine *called = (CalledRoutine *)(uintptr_t)entry;
        release_entry(s, called);
        mem_free(&s->budget, called, sizeof *called);
    }
    u64map_done(query->called);
    mem_free(&s->budget, query->called, sizeof *query->called);
    query->called = NULL;
}

/* Which policies apply to a table depends on the role, so such a plan never serves another one. */
static bool has_row_security(const LogicalStatement *l)
{
    bool has = false;
    for (uint32_t i = 0; i < l->n_relations; i++) {
        has |= l->relations[i]->row_security;
    }
    return has;
}

/* Takes the first plan if another query has had the statement planned under other settings since. */
static Status take_for_same_role(Session *s, Plan *first, const Statement *st, Plan **out_plan)
{
    bool is_good = false;
    if (st->plan != NULL && st->plan->key.settings_hash == first->key.settings_hash) {
        return ST_OK;
    }
    TRY(plan_lock(s, first, &is_good));
    if (is_good) {
        TRY(plan_may_run(s, first));
        *out_plan = plan_keep(first);
    }
    return ST_OK;
}

Status first_plan_take(Session *s, const FirstPlan *first, const Statement *statement, Plan **out_plan)
{
    Plan *p = first->plan;
    bool is_protected = false, is_good = false;
    *out_plan = NULL;
    if (p != NULL && p->key.names.role == s->role) {
        return take_for_same_role(s, p, statement, out_plan);
    }
    if (p == NULL || first->own_definitions != s->own->reads.own_definitions || has_row_security(p->logical)) {
        return ST_OK;
    }
    /* A plan for another role lacks the precautions that a protected role needs. */
    if (code_privileges_are_authors(s)) {
        TRY(authors_is_protected(s, s->role, &is_protected));
    }
    if (!is_protected) {
        TRY(plan_lock_for_any_role(s, p, &is_good));
    }
    if (!is_good) {
        return ST_OK;
    }
    const Status st = plan_may_run(s, p);
    if (st == ST_INSUFFICIENT_PRIVILEGE && p->key.names.path_hash != s->own->names.path_hash) {
        err_clear(&s->error); /* The same names may mean the new role's own tables. */
        return ST_OK;
    }
    TRY(st);
    *out_plan = plan_keep(p);
    return ST_OK;
}
