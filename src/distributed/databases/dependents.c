/*
 * distributed/databases/dependents.c: how many objects depend on a role in the databases of the other groups.
 */
#include "catalog/rights/shared_depend.h"
#include "distributed/databases/databases_int.h"
#include "txn/distributed.h"

/* ---- the group that is asked ---- */

typedef struct Counts {
    VEC(Oid) databases;
    U64Map by_database;
} Counts;

static Status count_dependent(void *counts, Ctx *cx, const SharedDependency *dependency)
{
    Counts *all = counts;
    uint64_t count = 0;
    if (dependency->database == 0) { /* Every group has the shared objects. */
        return ST_OK;
    }
    const bool is_known = u64map_get(&all->by_database, dependency->database, &count);
    const bool has_room = (is_known || VEC_PUSH(&all->databases, dependency->database)) &&
                          u64map_put(&all->by_database, dependency->database, count + 1);
    return has_room ? ST_OK : ctx_nomem(cx, sizeof count);
}

Status databases_serve_dependents(Session *s, Oid database, WireReader *r, StrBuf *answer)
{
    Counts all = {.databases = {.budget = &s->budget}};
    const Oid role = wire_take_u32(r);
    (void)database;
    TRY(wire_check(&s->cx, r, true));
    TRY(txn_await_definitions(&s->cx, s->engine->txns));
    u64map_init(&all.by_database, &s->budget);
    const Status st = shared_depend_each(&s->cx, &s->view, role, true, count_dependent, &all);
    for (size_t i = 0; st == ST_OK && i < all.databases.n; i++) {
        uint64_t count = 0;
        (void)u64map_get(&all.by_database, all.databases.v[i], &count);
        wire_put_u32(answer, all.databases.v[i]);
        wire_put_u64(answer, count);
    }
    u64map_done(&all.by_database);
    VEC_DONE(&all.databases);
    return st;
}

/* ---- the client's session ---- */

typedef struct Asking {
    Ctx *cx;
    DependentsVisit *visit;
    void *arg;
} Asking;

static Status visit_counts(void *asking, GroupId group, Str answer)
{
    const Asking *a = asking;
    WireReader r = {.left = answer};
    (void)group;
    TRY(wire_check(a->cx, &r, answer.len % (sizeof(uint32_t) + sizeof(uint64_t)) == 0));
    while (r.left.len > 0) {
        const Oid database = wire_take_u32(&r);
        TRY(a->visit(a->arg, a->cx, database, wire_take_u64(&r)));
    }
    return ST_OK;
}

Status databases_count_dependents(Session *s, Oid role, DependentsVisit *visit, void *arg)
{
    GroupList others;
    char bytes[sizeof role];
    store_u32(bytes, role);
    TRY(catalog_member_groups(&s->cx, &s->view, &others));
    group_list_remove(&others, session_group(s));
    return databases_call(s, &others, &(DatabasesRequest){DATABASES_DEPENDENTS, 0, {bytes, sizeof bytes}}, visit_counts,
                          &(Asking){&s->cx, visit, arg});
}
