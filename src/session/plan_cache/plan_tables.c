/*
 * session/plan_cache/plan_tables.c: see plan_tables.h.
 *
 * The descendants of a table cost as much as one: they are locked as a set (lock/lock_set.h), and their versions are compared only
 * if some definition has changed since that was last done.
 */
#include "session/plan_cache/plan_tables.h"

#include "base/try.h"
#include "bind/range/hierarchy.h"
#include "catalog/many_tables.h"
#include "plan/scan/member_scan.h"
#include "plan/shard/split.h"

enum { SET_TABLES_MIN = 4 };

/* Relations first .. end - 1 of the statement. */
typedef struct PlanDescendants {
    struct PlanDescendants *next; /* in the order of the relations */
    uint32_t first, end;
    bool locks_late;
    LockSet *locks;      /* NULL: they are locked one by one */
    uint64_t generation; /* of the catalog, when they were last found unchanged; 0 = never */
    Lsn gate;            /* their definitions are durable from there on */
} PlanDescendants;

/* ---- sets ---- */

/* The use of a temporary table is noted when it is opened. */
static bool suit_a_set(const LogicalStatement *l, const PlanDescendants *d)
{
    const LockMode mode = l->lock_modes[d->first];
    bool suit = mode >= LOCK_ACCESS_SHARE && mode <= LOCK_ROW_EXCLUSIVE;
    for (uint32_t i = d->first; i < d->end && suit; i++) {
        suit = l->lock_modes[i] == mode && l->relations[i]->persistence != 't';
    }
    return suit;
}

static Status make_set(Session *s, const LogicalStatement *l, PlanDescendants *d)
{
    const uint32_t n = d->end - d->first;
    Oid *tables = mem_alloc(&s->budget, n * sizeof *tables);
    for (uint32_t i = 0; tables != NULL && i < n; i++) {
        tables[i] = l->relations[d->first + i]->oid;
    }
    if (tables != NULL) {
        d->locks = lock_set_new(txn_lock_owner(s->txn)->mgr, s->view.database, tables, n, l->lock_modes[d->first]);
        mem_free(&s->budget, tables, n * sizeof *tables);
    }
    return d->locks != NULL ? ST_OK : ctx_nomem(&s->cx, n * sizeof *tables);
}

/* The last hierarchy that was bound comes first. */
static Status find_descendants(Session *s, Plan *p)
{
    const LogicalStatement *l = p->logical;
    for (const Hierarchy *h = l->hierarchies; h != NULL; h = h->next) {
        const PlanDescendants found = {.next = p->descendants,
                                       .first = h->first_held,
                                       .end = h->first_held + h->n_members - 1,
                                       .locks_late = hierarchy_locks_late(l, h)};
        const uint32_t limit = p->descendants != NULL ? p->descendants->first : l->n_relations;
        if (h->n_members > 1 && found.end <= limit) {
            PlanDescendants *d = arena_copy(&p->arena, &found, sizeof found);
            if (d == NULL) {
                return ctx_nomem(&s->cx, sizeof found);
            }
            p->descendants = d;
            if (h->n_members > SET_TABLES_MIN && suit_a_set(l, d)) {
                TRY(make_set(s, l, d));
            }
        }
    }
    return ST_OK;
}

void plan_tables_done(Plan *p)
{
    for (PlanDescendants *d = p->descendants; d != NULL; d = d->next) {
        lock_set_free(d->locks);
    }
    p->descendants = NULL;
    p->knows_descendants = false;
}

/* ---- locking ---- */

typedef enum Check {
    CHECK_LOCK,     /* lock each, and compare it */
    CHECK_VERSIONS, /* they have just been locked, or will be when they are needed */
    CHECK_PARENTS, /* the transaction has compared them under its locks, but children can be added without waiting for those */
} Check;

static inline __attribute__((always_inline)) Status check_each(Session *s, const LogicalStatement *l, uint32_t first,
                                                               uint32_t end, Check check, bool *io_same)
{
    for (uint32_t i = first; i < end && *io_same; i++) {
        const CatRelation *used = l->relations[i];
        const LockMode mode = l->lock_modes[i];
        if (check == CHECK_PARENTS && used->partitioning == NULL && used->n_children == 0) {
            continue;
        }
        if (mode != 0 && check == CHECK_LOCK) {
            TRY(catalog_lock_oid(&s->cx, &s->view, used->oid, mode));
        }
        TRY(catalog_is_current(&s->cx, &s->view, used, io_same));
    }
    return ST_OK;
}

static Status check_descendants(Session *s, const LogicalStatement *l, PlanDescendants *d, Check check, bool *io_same)
{
    if (check == CHECK_LOCK && d->locks != NULL) {
        const Status st = catalog_try_lock_set(&s->cx, &s->view, d->locks);
        TRY(st != ST_WOULD_BLOCK ? st : ST_OK);
        check = st == ST_OK ? CHECK_VERSIONS : CHECK_LOCK;
    }
    const uint64_t generation = catalog_generation(&s->view);
    if (check != CHECK_LOCK && generation != 0 && generation == d->generation) {
        txn_raise_gate(s->txn, d->gate);
        return ST_OK;
    }
    TRY(check_each(s, l, d->first, d->end, check, io_same));
    if (*io_same && check != CHECK_PARENTS) {
        d->generation = generation;
        d->gate = txn_gate(s->txn);
    }
    return ST_OK;
}

void plan_tables_begin_check(Session *s, Plan *p)
{
    p->checked_locks = lock_mark(txn_lock_owner(s->txn));
    p->checked_generation = catalog_generation(&s->view);
}

static bool has_new_locks(const Session *s, const Plan *p)
{
    return lock_mark(txn_lock_owner(s->txn)).acquired != p->checked_locks.acquired;
}

static Status check_all(Session *s, Plan *p, Check check, Check late_check, bool *io_same)
{
    const LogicalStatement *l = p->logical;
    uint32_t next = 0;
    for (PlanDescendants *d = p->descendants; d != NULL && *io_same; next = d->end, d = d->next) {
        TRY(check_each(s, l, next, d->first, check, io_same));
        if (*io_same) {
            TRY(check_descendants(s, l, d, d->locks_late ? late_check : check, io_same));
        }
    }
    return check_each(s, l, next, l->n_relations, check, io_same);
}

Status plan_tables_lock(Session *s, Plan *p, bool is_locked, bool *out_same)
{
    const LogicalStatement *l = p->logical;
    const Check check = is_locked ? CHECK_PARENTS : CHECK_LOCK;
    *out_same = true;
    if (l->hierarchies == NULL) {
        return is_locked ? ST_OK : check_each(s, l, 0, l->n_relations, check, out_same);
    }
    if (!p->knows_descendants) {
        p->knows_descendants = true;
        TRY(find_descendants(s, p));
    }
    const Check late_check = is_locked && !has_new_locks(s, p) ? CHECK_PARENTS : CHECK_VERSIONS;
    const LockMark locks = lock_mark(txn_lock_owner(s->txn));
    const uint64_t generation = catalog_generation(&s->view);
    TRY(check_all(s, p, check, late_check, out_same));
    if (*out_same && late_check == CHECK_VERSIONS) {
        p->checked_locks = locks;
        p->checked_generation = generation;
    }
    return ST_OK;
}

/* ---- descendants that lock late ---- */

typedef struct Locking {
    Session *s;
    Plan *plan;
    LockWait wait;
    bool is_same;
} Locking;

/* If no lock was taken since the last check, all that are held now were held then. So a statement is not planned for ever. */
static bool may_have_changed(const Locking *x)
{
    const uint64_t generation = catalog_generation(&x->s->view);
    return has_new_locks(x->s, x->plan) && (generation == 0 || generation != x->plan->checked_generation);
}

/* The tables above it come first, as for DDL. */
static Status lock_member(Locking *x, const Hierarchy *h, uint32_t number)
{
    Session *s = x->s;
    const Member *m = &h->members[number];
    if (number == 0) {
        return ST_OK;
    }
    if (h->members[m->parent].rel->partitioning != NULL) { /* members_prune has been as deep */
        TRY(lock_member(x, h, m->parent));
    }
    if (!x->is_same) {
        return ST_OK;
    }
    const LockMode mode = x->plan->logical->lock_modes[h->first_held + number - 1];
    TRY((x->wait == LOCK_WAIT ? catalog_lock_oid : catalog_try_lock_oid)(&s->cx, &s->view, m->rel->oid, mode));
    return may_have_changed(x) ? catalog_is_current(&s->cx, &s->view, m->rel, &x->is_same) : ST_OK;
}

static Status lock_hierarchy(Locking *x, const Hierarchy *h)
{
    PlanDescendants *d = x->plan->descendants;
    while (d != NULL && d->first != h->first_held) {
        d = d->next;
    }
    const Status st =
        d != NULL && d->locks != NULL ? catalog_try_lock_set(&x->s->cx, &x->s->view, d->locks) : ST_WOULD_BLOCK;
    if (st != ST_WOULD_BLOCK) {
        TRY(st);
        return may_have_changed(x) ? check_descendants(x->s, x->plan->logical, d, CHECK_VERSIONS, &x->is_same) : ST_OK;
    }
    for (uint32_t i = 1; i < h->n_members && x->is_same; i++) {
        TRY(lock_member(x, h, i));
    }
    return ST_OK;
}

static Status lock_use(Locking *x, const MemberUse *use, const ExprParam *params)
{
    const ExprBuilder b = {&x->s->cx, x->s->cx.arena, &x->s->engine->registry};
    const uint32_t *members = NULL;
    uint32_t n = 0;
    TRY(members_needed(&b, use, params, &members, &n));
    if (use->reads_all && n == use->n_planned) {
        return lock_hierarchy(x, use->pruning.hierarchy);
    }
    for (uint32_t i = 0; i < n && x->is_same; i++) {
        TRY(lock_member(x, use->pruning.hierarchy, members[i]));
    }
    return ST_OK;
}

Status plan_lock_all_members(Session *s, Plan *p, bool *out_same)
{
    Locking x = {s, p, LOCK_WAIT, true};
    for (const Hierarchy *h = p->logical->hierarchies; h != NULL && x.is_same; h = h->next) {
        if (hierarchy_locks_late(p->logical, h)) {
            TRY(lock_hierarchy(&x, h));
        }
    }
    *out_same = x.is_same;
    return ST_OK;
}

Status plan_lock_members(Session *s, Plan *p, const ExprParam *params, LockWait wait, bool *out_same)
{
    *out_same = true;
    if (LIKELY(p->logical->late_env == NULL)) {
        return ST_OK;
    }
    const SplitStatement *split = p->physical->statement->split;
    if (split != NULL && split->is_cut) { /* its fragments are planned where they run */
        return plan_lock_all_members(s, p, out_same);
    }
    Locking x = {s, p, wait, true};
    const ArenaMark mark = arena_mark(s->cx.arena);
    CatReadSet *reads = catalog_record_reads(&s->view, NULL); /* the plan's own set has them */
    Status st = ST_OK;
    for (const MemberUse *use = p->physical->member_uses; use != NULL && x.is_same && st == ST_OK; use = use->next) {
        if (hierarchy_locks_late(p->logical, use->pruning.hierarchy)) {
            st = lock_use(&x, use, params);
        }
    }
    catalog_record_reads(&s->view, reads);
    arena_rewind(s->cx.arena, mark);
    *out_same = x.is_same;
    return st;
}
