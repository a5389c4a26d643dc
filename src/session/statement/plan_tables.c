/*
 * session/statement/plan_tables.c: see plan_tables.h.
 *
 * The descendants of a table cost as much as one: they are locked as a set (lock/lock_set.h), and their versions are compared only
 * if some definition has changed since that was last done.
 */
#include "session/statement/plan_tables.h"

#include "base/try.h"
#include "bind/range/hierarchy.h"
#include "catalog/many_tables.h"

enum { SET_TABLES_MIN = 4 };

/* Relations first .. end - 1 of the statement. */
typedef struct PlanDescendants {
    struct PlanDescendants *next; /* in the order of the relations */
    uint32_t first, end;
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
        const PlanDescendants found = {
            .next = p->descendants, .first = h->first_held, .end = h->first_held + h->n_members - 1};
        const uint32_t limit = p->descendants != NULL ? p->descendants->first : l->n_relations;
        if (h->n_members > SET_TABLES_MIN && found.end <= limit && suit_a_set(l, &found)) {
            PlanDescendants *d = arena_copy(&p->arena, &found, sizeof found);
            if (d == NULL) {
                return ctx_nomem(&s->cx, sizeof found);
            }
            p->descendants = d;
            TRY(make_set(s, l, d));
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
    CHECK_VERSIONS, /* they have just been locked */
    CHECK_PARENTS, /* the transaction has compared them under its locks, but children can be added without waiting for those */
} Check;

static inline __attribute__((always_inline)) Status check_each(Session *s, const LogicalStatement *l, uint32_t first,
                                                               uint32_t end, Check check, bool *io_same)
{
    for (uint32_t i = first; i < end && *io_same; i++) {
        const CatRelation *used = l->relations[i];
        const LockMode mode = l->lock_modes[i];
        CatRelation *now = NULL;
        if (check == CHECK_PARENTS && used->partitioning == NULL && used->n_children == 0) {
            continue;
        }
        Status st = mode != 0 && check == CHECK_LOCK ? catalog_lock_oid(&s->cx, &s->view, used->oid, mode) : ST_OK;
        if (st == ST_OK && catalog_is_cached(&s->view, used)) {
            continue;
        }
        st = st == ST_OK ? catalog_relation(&s->cx, &s->view, used->oid, &now) : st;
        if (st == ST_UNDEFINED_TABLE) {
            err_clear(&s->error);
            *io_same = false;
            return ST_OK;
        }
        TRY(st);
        *io_same = now == used || now->version == used->version;
        catalog_release(now);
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

Status plan_tables_lock(Session *s, Plan *p, bool is_locked, bool *out_same)
{
    const LogicalStatement *l = p->logical;
    const Check check = is_locked ? CHECK_PARENTS : CHECK_LOCK;
    uint32_t next = 0;
    *out_same = true;
    if (l->hierarchies == NULL) {
        return is_locked ? ST_OK : check_each(s, l, 0, l->n_relations, check, out_same);
    }
    if (!p->knows_descendants) {
        p->knows_descendants = true;
        TRY(find_descendants(s, p));
    }
    for (PlanDescendants *d = p->descendants; d != NULL && *out_same; next = d->end, d = d->next) {
        TRY(check_each(s, l, next, d->first, check, out_same));
        TRY(*out_same ? check_descendants(s, l, d, check, out_same) : ST_OK);
    }
    return check_each(s, l, next, l->n_relations, check, out_same);
}
