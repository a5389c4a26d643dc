/*
 * session/transaction/lock_table.c: LOCK TABLE.
 *
 * Privileges are checked before a lock is asked for, because others would queue behind a request that is going to be
 * refused. A view is locked with all tables and views that its query reads, recursively. No snapshot is taken, so a
 * REPEATABLE READ transaction that begins with LOCK sees what was committed while it waited.
 */
#include "session/replica/replica_int.h"
#include "session/cluster/distribution.h"

typedef struct Locking {
    Session *s;
    LockMode mode;
    LockWait wait;
    U64Map views; /* OIDs of those that were followed: views can share parts and even form a cycle */
    Oid reader;   /* whose privileges count: the current role, or below a view its owner */
} Locking;

static bool is_lockable(const CatRelation *rel)
{
    return rel->kind == 'r' || rel->kind == 'v';
}

static Status not_lockable(Session *s, const CatRelation *rel)
{
    Status st = err_set(&s->error, ST_WRONG_OBJECT_TYPE, "cannot lock relation \"%s\"", rel->name);
    err_detail(&s->error, "This operation is not supported for %s.",
               rel->kind == 'i'   ? "indexes"
               : rel->kind == 'S' ? "sequences"
               : rel->kind == 'm' ? "materialized views"
               : rel->kind == 'f' ? "foreign tables"
                                  : "composite types");
    return st;
}

static Status check(const Locking *l, const CatRelation *rel)
{
    Session *s = l->s;
    if (!is_lockable(rel)) {
        return not_lockable(s, rel);
    }
    const AclMode changes = ACL_UPDATE | ACL_DELETE | ACL_TRUNCATE;
    AclMode any = l->mode == LOCK_ACCESS_SHARE    ? ACL_SELECT
                  : l->mode == LOCK_ROW_EXCLUSIVE ? changes | ACL_INSERT
                                                  : changes;
    any |= l->reader != rel->owner ? ACL_MAINTAIN : 0U;
    Oid role = s->view.role;
    s->view.role = l->reader;
    Status st = catalog_may_use_for_any(&s->cx, &s->view, rel, any);
    s->view.role = role;
    return st;
}

/* Passes on the status of a lock request; a refusal gets the relation's name in place of its number. */
static Status name_refusal(const Locking *l, Status st, Str schema, const char *name)
{
    if (st != ST_LOCK_NOT_AVAILABLE || l->wait != LOCK_NOWAIT) {
        return st;
    }
    err_clear(&l->s->error);
    return schema.len == 0 ? err_set(&l->s->error, st, "could not obtain lock on relation \"%s\"", name)
                           : err_set(&l->s->error, st, "could not obtain lock on relation \"%s.%s\"", schema.p, name);
}

/* Partitions and children are locked with the privileges on the table that was named. */
static Status lock_children(Locking *l, const CatRelation *rel)
{
    Session *s = l->s;
    for (uint32_t i = 0; i < rel->n_children; i++) {
        CatRelation *child = NULL;
        Status st = catalog_open_oid_wait(&s->cx, &s->view, rel->children[i], l->mode, l->wait, &child);
        if (st == ST_UNDEFINED_TABLE) { /* dropped during the wait */
            err_clear(&s->error);
            continue;
        }
        TRY(st);
        st = lock_children(l, child);
        catalog_release(child);
        TRY(st);
    }
    return ST_OK;
}

/* ---- what a view reads ---- */

static Status lock_view_part(void *arg, Oid oid);

static Status follow_view(Locking *l, const CatRelation *rel)
{
    Session *s = l->s;
    uint64_t unused;
    if (rel->kind != 'v' || u64map_get(&l->views, rel->oid, &unused)) {
        return ST_OK;
    }
    if (!u64map_put(&l->views, rel->oid, 0)) {
        return ctx_nomem(&s->cx, sizeof rel->oid);
    }
    Oid outer = l->reader;
    l->reader = rel->security_invoker ? s->view.role : rel->owner;
    Status st = bind_view_relations(&s->cx, &s->view, rel, lock_view_part, l);
    l->reader = outer;
    return st;
}

static Status lock_by_oid(Locking *l, const CatRelation *unlocked)
{
    Session *s = l->s;
    CatRelation *rel;
    TRY(check(l, unlocked));
    Status st = catalog_open_oid_wait(&s->cx, &s->view, unlocked->oid, l->mode, l->wait, &rel);
    if (st != ST_OK) {
        return name_refusal(l, st, (Str){0}, unlocked->name);
    }
    st = distribution(s)->lock_table(s, rel, l->mode, l->wait);
    st = st == ST_OK ? follow_view(l, rel) : name_refusal(l, st, (Str){0}, rel->name);
    st = st == ST_OK ? lock_children(l, rel) : st;
    catalog_release(rel);
    return st;
}

/* The relation cannot be dropped meanwhile: that would need the lock on the view. */
static Status lock_view_part(void *arg, Oid oid)
{
    Locking *l = arg;
    CatRelation *rel;
    TRY(catalog_relation(&l->s->cx, &l->s->view, oid, &rel));
    Status st = is_lockable(rel) ? lock_by_oid(l, rel) : ST_OK;
    catalog_release(rel);
    return st;
}

/* ---- what the statement names ---- */

static Status check_before_locking(const Locking *l, const AstRangeVar *rv)
{
    Session *s = l->s;
    Oid schema = 0, oid;
    CatRelation *rel;
    if (rv->catalog.len != 0 && strcmp(rv->catalog.p, s->own->options.database) != 0) {
        return err_set(&s->error, ST_FEATURE_NOT_SUPPORTED,
                       "cross-database references are not implemented: \"%s.%s.%s\"", rv->catalog.p, rv->schema.p,
                       rv->name.p);
    }
    TRY(rv->schema.len != 0 ? catalog_schema(&s->cx, &s->view, rv->schema, &schema) : ST_OK);
    TRY(catalog_relation_oid(&s->cx, &s->view, schema, rv->name, &oid));
    Status st = oid != 0 ? catalog_relation(&s->cx, &s->view, oid, &rel) : ST_UNDEFINED_TABLE;
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(&s->error);
        return ST_OK; /* opening it reports that */
    }
    TRY(st);
    st = check(l, rel);
    catalog_release(rel);
    return st;
}

static Status lock_by_name(Locking *l, const AstRangeVar *rv)
{
    Session *s = l->s;
    CatRelation *rel;
    TRY(check_before_locking(l, rv));
    Status st = catalog_open_relation_wait(&s->cx, &s->view, rv->schema, rv->name, l->mode, l->wait, &rel);
    if (st != ST_OK) {
        return name_refusal(l, st, rv->schema, rv->name.p);
    }
    st = check(l, rel); /* the name may be another relation's by now */
    st = st == ST_OK ? name_refusal(l, distribution(s)->lock_table(s, rel, l->mode, l->wait), rv->schema, rv->name.p) : st;
    st = st == ST_OK ? follow_view(l, rel) : st;
    st = st == ST_OK && rv->inherit ? lock_children(l, rel) : st;
    catalog_release(rel);
    return st;
}

Status lock_tables(Session *s, const AstLockStmt *stmt)
{
    if (s->own->block.state == BLOCK_NONE && !s->own->frame->in_routine) {
        return err_set(&s->error, ST_NO_ACTIVE_SQL_TRANSACTION, "LOCK TABLE can only be used in transaction blocks");
    }
    TRY((LockMode)stmt->mode > LOCK_ROW_EXCLUSIVE ? replica_refuse(s, "LOCK TABLE") : ST_OK);
    TRY((LockMode)stmt->mode > LOCK_ROW_EXCLUSIVE ? replica_await_settled(s) : ST_OK);
    TRY(session_prepare(s));
    Locking l = {
        .s = s, .mode = (LockMode)stmt->mode, .wait = stmt->nowait ? LOCK_NOWAIT : LOCK_WAIT, .reader = s->view.role};
    u64map_init(&l.views, &s->budget);
    Status st = ST_OK;
    for (uint32_t i = 0; st == ST_OK && i < stmt->relations.count; i++) {
        st = lock_by_name(&l, AST_CAST(stmt->relations.items[i], RangeVar, RANGE_VAR));
    }
    u64map_done(&l.views);
    return st;
}
