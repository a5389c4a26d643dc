/*
 * bind/range/hierarchy.c: finding, locking and holding the descendants and ancestors of a table (see hierarchy.h).
 */
#include "bind/range/hierarchy.h"

#include "base/sort.h"
#include "bind/bind_int.h"
#include "catalog/shard/placement.h"

/* ---- questions ---- */

const Hierarchy *hierarchy_of(const LogicalStatement *s, const CatRelation *rel)
{
    const Hierarchy *h = rel->n_children > 0 ? s->hierarchies : NULL;
    while (h != NULL && (h->members[0].rel->oid != rel->oid || h->n_members == 1)) {
        h = h->next;
    }
    return h;
}

Status hierarchy_member_at(Ctx *cx, Txn *t, const Hierarchy *h, Tid tid, uint32_t *out)
{
    ObjId object;
    uint32_t low = 0, high = h->n_members;
    TRY(txn_object_of(cx, t, tid, &object));
    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        if (h->storage[middle].object.v < object.v) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *out = low < h->n_members && h->storage[low].object.v == object.v ? h->storage[low].member : MEMBER_NONE;
    return ST_OK;
}

int16_t hierarchy_named_attribute(const Hierarchy *h, const Member *m, int16_t attnum)
{
    for (uint16_t i = 0; i < h->members[0].rel->n_columns; i++) {
        if (m->attributes[i] == attnum) {
            return (int16_t)(i + 1);
        }
    }
    return 0;
}

/* The groups of a cluster must agree on the partitions of a table that several of them store. */
static bool may_lock_late(const CatRelation *named)
{
    return !cat_is_distributed(named) && !cat_is_reference(named);
}

bool hierarchy_locks_late(const LogicalStatement *s, const Hierarchy *h)
{
    return s->late_env != NULL && may_lock_late(h->members[0].rel);
}

/* ---- binding ---- */

typedef struct Expansion {
    Binder *b;
    const CatRelation *named;
    LockMode mode;
    BIND_VEC(Member) members;
    BIND_VEC(Ancestor) ancestors;
    U64Map seen; /* a child may have several parents */
} Expansion;

/* *out NULL: it has been dropped. */
static Status hold_by_oid(Binder *b, Oid oid, LockMode mode, const CatRelation **out)
{
    const BindCatalog *c = b->env->catalog;
    *out = NULL;
    Status st = c->relation_by_oid(c->arg, b->cx, oid, mode, out);
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(b->cx->err);
        return ST_OK;
    }
    TRY(st);
    st = PUSH(b, &b->relations, *out);
    if (st != ST_OK) {
        c->release(c->arg, *out);
        return st;
    }
    TRY(PUSH(b, &b->wanted, 0));
    TRY(PUSH(b, &b->as, READER_ANY));
    return PUSH(b, &b->lock_modes, mode);
}

static void release_from(Binder *b, uint32_t held)
{
    while (b->relations.n > held) {
        b->env->catalog->release(b->env->catalog->arg, b->relations.v[--b->relations.n]);
    }
    b->wanted.n = b->as.n = b->lock_modes.n = held;
}

/* Columns usually stand in the same order, so the search begins behind the last one found. */
static const CatColumn *column_named(const CatRelation *rel, const char *name, uint16_t *io_next)
{
    for (unsigned i = 0; i < rel->n_columns; i++) {
        const CatColumn *c = &rel->columns[(*io_next + i) % rel->n_columns];
        if (!c->dropped && strcmp(c->name, name) == 0) {
            *io_next = (uint16_t)c->attnum;
            return c;
        }
    }
    return NULL;
}

/* *io_same becomes false if the table lacks a column, or has it with another type. */
static Status map_columns(Ctx *cx, const CatRelation *named, const CatRelation *rel, Member *out, bool *io_same)
{
    int16_t *attributes = ARENA_ARRAY(cx->arena, int16_t, named->n_columns);
    uint16_t next = 0;
    if (attributes == NULL) {
        return ctx_nomem(cx, named->n_columns * sizeof *attributes);
    }
    for (uint16_t i = 0; i < named->n_columns; i++) {
        const CatColumn *own = &named->columns[i];
        const CatColumn *c = own->dropped ? NULL : column_named(rel, own->name, &next);
        *io_same &= own->dropped || (c != NULL && c->type == own->type && c->typmod == own->typmod);
        attributes[i] = c != NULL ? c->attnum : 0;
    }
    *out = (Member){.rel = rel, .attributes = attributes, .parent = MEMBER_NONE};
    return ST_OK;
}

Status hierarchy_new_member(Ctx *cx, const CatRelation *named, const CatRelation *rel, Member *out)
{
    bool same = true;
    TRY(map_columns(cx, named, rel, out, &same));
    return same ? ST_OK /* otherwise in the middle of ALTER TABLE */
                : err_set(cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                          "columns of relation \"%s\" do not match those of its parent", rel->name);
}

bool hierarchy_has_parent(const CatRelation *rel, Oid parent)
{
    for (uint32_t i = 0; i < rel->n_parents; i++) {
        if (rel->parents[i] == parent) {
            return true;
        }
    }
    return false;
}

/* A temporary child is its session's own. */
static Status is_reachable(Binder *b, const CatRelation *rel, bool *out)
{
    const BindCatalog *c = b->env->catalog;
    Oid own = 0;
    TRY(rel->persistence == 't' ? c->schema(c->arg, b->cx, STR_LIT("pg_temp"), &own) : ST_OK);
    *out = rel->persistence != 't' || rel->schema == own;
    return ST_OK;
}

static Status add_child(Expansion *x, uint32_t parent, Oid oid, uint32_t *out_member)
{
    Binder *b = x->b;
    const CatRelation *rel;
    const uint32_t held = b->relations.n;
    uint64_t unused;
    Member member;
    bool reachable = false;
    if (u64map_get(&x->seen, oid, &unused)) {
        return ST_OK;
    }
    TRY(hold_by_oid(b, oid, b->env->locks_late && may_lock_late(x->named) ? 0 : x->mode, &rel));
    TRY(rel != NULL && hierarchy_has_parent(rel, x->members.v[parent].rel->oid) ? is_reachable(b, rel, &reachable)
                                                                                : ST_OK);
    if (!reachable) {
        release_from(b, held);
        return ST_OK;
    }
    b->lock_modes.v[held] = x->mode;
    TRY(hierarchy_new_member(b->cx, x->named, rel, &member));
    member.parent = parent;
    *out_member = x->members.n;
    TRY(PUSH(b, &x->members, member));
    return u64map_put(&x->seen, oid, 0) ? ST_OK : ctx_nomem(b->cx, sizeof unused);
}

static Status add_children(Expansion *x, uint32_t parent)
{
    const CatRelation *rel = x->members.v[parent].rel;
    const CatPartitioning *p = rel->partitioning;
    uint32_t *numbers = ARENA_ARRAY(x->b->c.b.arena, uint32_t, rel->n_children);
    if (numbers == NULL) {
        return ctx_nomem(x->b->cx, rel->n_children * sizeof *numbers);
    }
    x->members.v[parent].partitions = p != NULL ? numbers : NULL;
    for (uint32_t i = 0; i < rel->n_children; i++) {
        numbers[i] = MEMBER_NONE;
        TRY(bind_deeper(x->b));
        TRY(p == NULL || !p->partitions[i].detaching ? add_child(x, parent, rel->children[i], &numbers[i]) : ST_OK);
    }
    return ST_OK;
}

static Status add_ancestors(Expansion *x)
{
    for (const CatRelation *child = x->named, *parent = NULL; child->is_partition; child = parent) {
        Ancestor ancestor;
        bool same = true;
        TRY(bind_deeper(x->b));
        TRY(hold_by_oid(x->b, child->parents[0], 0, &parent));
        ASSERT(parent != NULL && parent->partitioning != NULL); /* H3 */
        TRY(map_columns(x->b->cx, x->named, parent, &ancestor.table, &same));
        ancestor.partition = partition_number(parent->partitioning, child->oid);
        ASSERT(ancestor.partition != PARTITION_NONE);
        TRY(PUSH(x->b, &x->ancestors, ancestor));
    }
    return ST_OK;
}

Status hierarchy_identity(Binder *b, const CatRelation *partition, const char *column, const CatColumn **out)
{
    *out = NULL;
    for (const CatRelation *rel = partition; rel->is_partition && *out == NULL;) {
        TRY(hold_by_oid(b, rel->parents[0], 0, &rel));
        for (const CatColumn *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
            *out = c->identity != '\0' && strcmp(c->name, column) == 0 ? c : *out;
        }
    }
    return ST_OK;
}

static bool same_children(const CatRelation *x, const CatRelation *y)
{
    return x->n_children == y->n_children &&
           (x->n_children == 0 || memcmp(x->children, y->children, x->n_children * sizeof(Oid)) == 0);
}

/* ATTACH PARTITION does not wait for the parent's users: the default partition that we waited for may have lost rows. */
static Status is_current(const Expansion *x, bool *out)
{
    const BindCatalog *c = x->b->env->catalog;
    *out = true;
    for (uint32_t i = 0; i < x->members.n && *out; i++) {
        const CatRelation *then = x->members.v[i].rel, *now;
        if (then->partitioning != NULL) {
            TRY(c->relation_by_oid(c->arg, x->b->cx, then->oid, 0, &now));
            *out = same_children(then, now);
            c->release(c->arg, now);
        }
    }
    return ST_OK;
}

static int by_object(const void *left, const void *right, void *arg)
{
    const uint64_t x = ((const MemberStorage *)left)->object.v, y = ((const MemberStorage *)right)->object.v;
    (void)arg;
    return (x > y) - (x < y);
}

static Status finish(const Expansion *x, uint32_t first_held, const Hierarchy **out)
{
    Binder *b = x->b;
    Hierarchy *h = ARENA_NEW(b->c.b.arena, Hierarchy);
    MemberStorage *storage = ARENA_ARRAY(b->c.b.arena, MemberStorage, x->members.n);
    if (h == NULL || storage == NULL) {
        return ctx_nomem(b->cx, x->members.n * sizeof *storage);
    }
    for (uint32_t i = 0; i < x->members.n; i++) {
        storage[i] = (MemberStorage){x->members.v[i].rel->object.id, i};
    }
    TRY(sort_array(b->cx, storage, x->members.n, sizeof *storage, by_object, NULL));
    *h = (Hierarchy){b->hierarchies, x->members.v,   x->members.n, storage,
                     x->ancestors.v, x->ancestors.n, first_held,   NULL};
    *out = b->hierarchies = h;
    return ST_OK;
}

/* Each round more follows another transaction's ATTACH or DETACH. The named table is the last one held. */
static Status add_descendants(Expansion *x, bool descends)
{
    Binder *b = x->b;
    const uint32_t held = b->relations.n - 1;
    for (;;) {
        Member named;
        bool current = true;
        x->members.n = 0;
        u64map_clear(&x->seen);
        TRY(map_columns(b->cx, x->named, x->named, &named, &current));
        TRY(PUSH(b, &x->members, named));
        for (uint32_t i = 0; descends && i < x->members.n; i++) {
            TRY(x->members.v[i].rel->n_children > 0 ? add_children(x, i) : ST_OK);
        }
        TRY(descends ? is_current(x, &current) : ST_OK);
        if (current) {
            return ST_OK;
        }
        const BindCatalog *c = b->env->catalog;
        TRY(c->relation_by_oid(c->arg, b->cx, x->named->oid, 0, &x->named));
        release_from(b, held + 1);
        c->release(c->arg, b->relations.v[held]);
        b->relations.v[held] = x->named;
    }
}

/* Whoever gives a relation means its own rows, and knows that they belong there. */
static bool is_given(const BindCatalog *c, const CatRelation *rel)
{
    for (uint32_t i = 0; i < c->n_given; i++) {
        if (!c->given[i].is_transition && !c->given[i].is_row && c->given[i].rel->oid == rel->oid) {
            return true;
        }
    }
    return false;
}

Status bind_hierarchy(Binder *b, bool inherits, LockMode mode, AclMode want, const CatRelation **io_rel,
                      const Hierarchy **out)
{
    Expansion x = {.b = b, .named = *io_rel, .mode = mode};
    const bool partitioned = x.named->partitioning != NULL;
    const bool writes = mode == LOCK_ROW_EXCLUSIVE;
    const bool descends = partitioned ? inherits || (writes && want & ACL_INSERT) : inherits && x.named->n_children > 0;
    const uint32_t first_held = b->relations.n;
    *out = NULL;
    if ((!descends && !(writes && x.named->is_partition)) || b->notes != NULL || is_given(b->env->catalog, x.named)) {
        return ST_OK;
    }
    u64map_init(&x.seen, b->cx->budget);
    const Status st = add_descendants(&x, descends);
    u64map_done(&x.seen);
    TRY(st);
    *io_rel = x.named;
    TRY(writes ? add_ancestors(&x) : ST_OK);
    return finish(&x, first_held, out);
}

void bind_lock_descendants(Binder *b, uint32_t held, LockMode mode)
{
    for (const Hierarchy *h = b->hierarchies; h != NULL; h = h->next) {
        for (uint32_t i = 0; h->first_held == held + 1 && i + 1 < h->n_members; i++) {
            b->lock_modes.v[h->first_held + i] = mode;
        }
    }
}
