/*
 * ddl/ddl_drop.c: DROP TABLE, INDEX, SCHEMA, TYPE; TRUNCATE.
 */
#include "base/sort.h"
#include "catalog/objects/constraint.h"
#include "catalog/objects/foreign.h"
#include "ddl/ddl_int.h"
#include "ddl/foreign/contents.h"
#include "ddl/table/history.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/shard/steps.h"
#include "session/engine/table_counts.h"
#include "session/origin.h"

typedef struct ObjectName {
    Str schema, name;
} ObjectName;

static Status read_name(Ddl *d, const AstNode *n, ObjectName *out)
{
    const AstNames *names = &AST_CAST(n, Name, NAME)->names;
    if (names->count == 3) {
        const AstRangeVar rv = {.catalog = names->items[0], .schema = names->items[1], .name = names->items[2]};
        TRY(ddl_check_database(d, &rv));
    } else if (names->count > 3) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cross-database references are not implemented: %s.%s.%s",
                        names->items[0].p, names->items[1].p, names->items[names->count - 1].p);
    }
    out->name = names->items[names->count - 1];
    out->schema = names->count > 1 ? names->items[names->count - 2] : (Str){0};
    return ST_OK;
}

/* What is missing: skipped with a notice, or an error. */
static Status missing(Ddl *d, bool missing_ok, Status st, const char *kind, Str name)
{
    if (missing_ok) {
        session_notice(d->s, "NOTICE", ST_OK, NULL, "%s \"%s\" does not exist, skipping", kind, name.p);
        return ST_OK;
    }
    return ddl_fail(d, -1, st, "%s \"%s\" does not exist", kind, name.p);
}

/* ---- tables ---- */

/* Relations that DROP takes, each by its own word. */
static const struct Droppable {
    AstObjectKind object;
    char kind;
    const char *name, *with_article, *command;
} droppables[] = {{AST_OBJECT_TABLE, 'r', "table", "a table", "DROP TABLE"},
                  {AST_OBJECT_INDEX, 'i', "index", "an index", "DROP INDEX"},
                  {AST_OBJECT_VIEW, 'v', "view", "a view", "DROP VIEW"},
                  {AST_OBJECT_MATVIEW, 'm', "materialized view", "a materialized view", "DROP MATERIALIZED VIEW"},
                  {AST_OBJECT_SEQUENCE, 'S', "sequence", "a sequence", "DROP SEQUENCE"},
                  {AST_OBJECT_FOREIGN_TABLE, 'f', "foreign table", "a foreign table", "DROP FOREIGN TABLE"},
                  {AST_OBJECT_TYPE, 'c', "type", "a type", "DROP TYPE"}};

static const struct Droppable *droppable(AstObjectKind object)
{
    for (unsigned i = 0; i < ARRAY_LEN(droppables); i++) {
        if (droppables[i].object == object) {
            return &droppables[i];
        }
    }
    UNREACHABLE();
}

static Status wrong_kind(Ddl *d, const CatRelation *rel, const char *wanted)
{
    Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not %s", rel->name, wanted);
    for (unsigned i = 0; i < ARRAY_LEN(droppables); i++) {
        if (droppables[i].kind == rel->kind) {
            err_hint(d->cx->err, "Use %s to remove %s.", droppables[i].command, droppables[i].with_article);
        }
    }
    return st;
}

STATUS ddl_may_drop(Ddl *d, Oid schema, Oid object, Oid owner, const char *kind, const char *name)
{
    CatObject in;
    bool may = false;
    TRY(catalog_object(d->cx, d->v, CAT_SCHEMA, schema, &in));
    TRY(in.oid != 0 ? ddl_owns(d, in.oid, in.owner, &may) : ST_OK);
    return may ? ST_OK : ddl_must_own(d, object, owner, kind, name);
}

static Status may_drop_relation(Ddl *d, const CatRelation *rel)
{
    return rel->oid >= OID_FIRST_NORMAL
               ? ddl_may_drop(d, rel->schema, rel->oid, rel->owner, ddl_kind_name(rel->kind), rel->name)
               : ddl_own_relation(d, rel); /* refused */
}

/* Anything but an index. *out_rel NULL: there is none, and that is fine. */
static Status find_relation(Ddl *d, const AstDropStmt *q, const ObjectName *n, const CatRelation **out_rel)
{
    const struct Droppable *k = droppable(q->kind);
    Oid oid;
    bool no_schema;
    *out_rel = NULL;
    TRY(ddl_lookup(d, n->schema, n->name, &oid, &no_schema));
    if (no_schema) {
        return missing(d, q->missing_ok, ST_INVALID_SCHEMA_NAME, "schema", n->schema);
    }
    if (oid == 0) {
        return missing(d, q->missing_ok, k->kind == 'f' ? ST_UNDEFINED_OBJECT : ST_UNDEFINED_TABLE, k->name, n->name);
    }
    TRY(ddl_again(d, oid, out_rel));
    if ((*out_rel)->kind != k->kind) {
        return wrong_kind(d, *out_rel, k->with_article);
    }
    TRY(may_drop_relation(d, *out_rel)); /* before anybody has to wait for us */
    TRY((*out_rel)->is_partition ? ddl_lock_parent(d, oid) : ST_OK);
    AstRangeVar rv = {.schema = n->schema, .name = n->name};
    TRY(ddl_open(d, &rv, LOCK_ACCESS_EXCLUSIVE, out_rel));
    return (*out_rel)->kind == k->kind
               ? may_drop_relation(d, *out_rel)
               : wrong_kind(d, *out_rel, k->with_article); /* the name was given away meanwhile */
}

/* Finds, locks and allows one object of the statement; out->oid 0: there is none, and that is fine. */
typedef Status FindObject(Ddl *d, const AstDropStmt *q, const ObjectName *n, CatAddress *out);

static Status find_all_and_drop(Ddl *d, const AstDropStmt *q, FindObject *find)
{
    uint32_t n_found = 0;
    CatAddress *found = ARENA_ARRAY(d->cx->arena, CatAddress, q->objects.count);
    if (found == NULL) {
        return ctx_nomem(d->cx, q->objects.count * sizeof *found);
    }
    for (uint32_t i = 0; i < q->objects.count; i++) {
        ObjectName n;
        CatAddress a = {0};
        bool skips = false;
        TRY(read_name(d, q->objects.items[i], &n));
        TRY(q->kind != AST_OBJECT_SCHEMA && !q->concurrent ? ddl_skips_temporary(d, n.schema, n.name, &skips) : ST_OK);
        TRY(skips ? ST_OK : find(d, q, &n, &a));
        if (a.oid != 0) {
            found[n_found++] = a;
        }
    }
    return ddl_drop_objects(d, found, n_found, q->behavior == AST_DROP_CASCADE);
}

static Status drop_relation(Ddl *d, const AstDropStmt *q, const ObjectName *n, CatAddress *out)
{
    const CatRelation *rel = NULL;
    TRY(find_relation(d, q, n, &rel));
    *out = (CatAddress){.class_id = CLASS_RELATION, .oid = rel != NULL ? rel->oid : 0};
    return ST_OK;
}

/* ---- indexes ---- */

/* The table is locked before its index, as everybody does who uses them. */
static Status drop_index(Ddl *d, const AstDropStmt *q, const ObjectName *n, CatAddress *out)
{
    Oid oid;
    bool no_schema;
    const CatRelation *index = NULL, *table = NULL;
    AstRangeVar rv = {.schema = n->schema, .name = n->name};
    TRY(ddl_lookup(d, n->schema, n->name, &oid, &no_schema));
    if (no_schema) {
        return missing(d, q->missing_ok, ST_INVALID_SCHEMA_NAME, "schema", n->schema);
    }
    if (oid == 0) {
        return missing(d, q->missing_ok, ST_UNDEFINED_OBJECT, "index", n->name);
    }
    TRY(ddl_again(d, oid, &index));
    if (index->kind != 'i') {
        return wrong_kind(d, index, "an index");
    }
    TRY(ddl_may_drop(d, index->schema, index->oid, index->owner, "index",
                     index->name)); /* before anybody has to wait for us */
    bool concurrent = q->concurrent && index->persistence != 't';
    LockMode mode = concurrent ? LOCK_SHARE_UPDATE_EXCLUSIVE : LOCK_ACCESS_EXCLUSIVE;
    Status st = ddl_open_oid(d, index->index_of, mode, &table);
    st = st == ST_OK ? ddl_open(d, &rv, mode, &index) : st;
    if (st == ST_UNDEFINED_TABLE) { /* dropped while we waited */
        err_clear(d->cx->err);
        return missing(d, q->missing_ok, ST_UNDEFINED_OBJECT, "index", n->name);
    }
    TRY(st);
    if (index->kind != 'i' || index->index_of != table->oid) { /* the name was given away while we waited */
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "index \"%s\" does not exist", n->name.p);
    }
    if (index->oid < OID_FIRST_NORMAL) {
        return ddl_fail(d, -1, ST_INSUFFICIENT_PRIVILEGE, "permission denied: \"%s\" is a system catalog", index->name);
    }
    TRY(ddl_may_drop(d, table->schema, table->oid, table->owner, "index", index->name));
    if (concurrent && table->partitioning != NULL) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot drop partitioned index \"%s\" concurrently", index->name);
    }
    if (concurrent) { /* leaves nothing for the caller to drop */
        return ddl_drop_concurrently(d, table->oid, index->oid);
    }
    *out = (CatAddress){.class_id = CLASS_RELATION, .oid = index->oid};
    return ST_OK;
}

static Status drop_indexes(Ddl *d, const AstDropStmt *q)
{
    if (q->concurrent) {
        TRY(session_prevent_block(d->s, "DROP INDEX CONCURRENTLY"));
        if (q->objects.count > 1) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                            "DROP INDEX CONCURRENTLY does not support dropping multiple objects");
        }
        if (q->behavior == AST_DROP_CASCADE) {
            return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "DROP INDEX CONCURRENTLY does not support CASCADE");
        }
    }
    return find_all_and_drop(d, q, drop_index);
}

/* ---- schemas ---- */

/* Locked against creations in it. */
static Status drop_schema(Ddl *d, const AstDropStmt *q, const ObjectName *n, CatAddress *out)
{
    CatObject o;
    TRY(ddl_lock_named(d, CAT_SCHEMA, 0, n->name, LOCK_ACCESS_EXCLUSIVE, &o));
    if (o.oid == 0) {
        return missing(d, q->missing_ok, ST_INVALID_SCHEMA_NAME, "schema", n->name);
    }
    TRY(ddl_must_own(d, o.oid, o.owner, "schema", o.name));
    if (o.oid < OID_FIRST_NORMAL && o.oid != OID_PUBLIC) {
        return ddl_fail(d, -1, ST_DEPENDENT_OBJECTS_STILL_EXIST,
                        "cannot drop schema %s because it is required by the database system", o.name);
    }
    *out = (CatAddress){.class_id = CLASS_NAMESPACE, .oid = o.oid};
    return ST_OK;
}

/* ---- types ---- */

static Status drop_types(Ddl *d, const AstDropStmt *q)
{
    uint32_t n_found = 0;
    CatAddress *found = ARENA_ARRAY(d->cx->arena, CatAddress, q->objects.count);
    if (found == NULL) {
        return ctx_nomem(d->cx, q->objects.count * sizeof *found);
    }
    for (uint32_t i = 0; i < q->objects.count; i++) {
        CatAddress a = {0};
        TRY(ddl_find_dropped_type(d, q, &AST_CAST(q->objects.items[i], TypeName, TYPE_NAME)->names, &a));
        if (a.oid != 0) {
            found[n_found++] = a;
        }
    }
    return ddl_drop_objects(d, found, n_found, q->behavior == AST_DROP_CASCADE);
}

STATUS ddl_drop(Ddl *d, const AstDropStmt *q)
{
    switch (q->kind) {
    case AST_OBJECT_TABLE:
    case AST_OBJECT_VIEW:
    case AST_OBJECT_MATVIEW:
    case AST_OBJECT_SEQUENCE:
    case AST_OBJECT_FOREIGN_TABLE:
        ddl_tag(d->tag, droppable(q->kind)->command);
        return find_all_and_drop(d, q, drop_relation);
    case AST_OBJECT_INDEX: ddl_tag(d->tag, "DROP INDEX"); return drop_indexes(d, q);
    case AST_OBJECT_SCHEMA: ddl_tag(d->tag, "DROP SCHEMA"); return find_all_and_drop(d, q, drop_schema);
    case AST_OBJECT_TYPE: ddl_tag(d->tag, "DROP TYPE"); return drop_types(d, q);
    case AST_OBJECT_DOMAIN: ddl_tag(d->tag, "DROP DOMAIN"); return drop_types(d, q);
    default:
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "dropping a %s is not supported", ast_object_name(q->kind));
    }
}

/* ---- TRUNCATE ---- */

static Status may_truncate(Ddl *d, const CatRelation *rel)
{
    if (!cat_is_table_or_foreign(rel)) {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a table", rel->name);
    }
    return rel->oid < OID_FIRST_NORMAL ? ddl_own_table(d, rel) : catalog_may_use(d->cx, d->v, rel, ACL_TRUNCATE);
}

/* Asks before anybody has to wait for us, and again for what the name means once we have the lock. */
static Status open_to_truncate(Ddl *d, const AstRangeVar *rv, const CatRelation **out)
{
    Oid oid;
    bool no_schema;
    TRY(ddl_lookup(d, rv->schema, rv->name, &oid, &no_schema));
    if (oid != 0) {
        Status st = ddl_again(d, oid, out);
        if (st == ST_UNDEFINED_TABLE) { /* dropped this moment */
            err_clear(d->cx->err);
        } else {
            TRY(st);
            TRY(may_truncate(d, *out));
        }
    }
    TRY(ddl_open(d, rv, LOCK_ACCESS_EXCLUSIVE, out));
    return may_truncate(d, *out);
}

typedef VEC(const CatRelation *) Emptied;

static bool is_emptied(const Emptied *e, Oid table)
{
    for (size_t i = 0; i < e->n; i++) {
        if (e->v[i]->oid == table) {
            return true;
        }
    }
    return false;
}

static Status add_emptied(Ddl *d, Emptied *e, const CatRelation *rel)
{
    TRY(ddl_not_in_use(d, rel, "TRUNCATE"));
    return is_emptied(e, rel->oid) || VEC_PUSH(e, rel) ? ST_OK : ctx_nomem(d->cx, sizeof rel);
}

/* Partitions and children go with the privileges on the table that was named. */
static Status add_with_children(Ddl *d, Emptied *e, const CatRelation *rel, bool recurse)
{
    DdlTables tables = {&rel, 1};
    if (!recurse && rel->partitioning != NULL) {
        const Status st = ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "cannot truncate only a partitioned table");
        err_hint(d->cx->err, "Do not specify the ONLY keyword, or use TRUNCATE ONLY on the partitions directly.");
        return st;
    }
    TRY(recurse ? ddl_subtree(d, rel, LOCK_ACCESS_EXCLUSIVE, &tables) : ST_OK);
    for (uint32_t i = 0; i < tables.n; i++) {
        const bool is_others = tables.v[i]->persistence == 't' && tables.v[i]->schema != d->v->temp;
        TRY(i > 0 && is_others ? ST_OK : add_emptied(d, e, tables.v[i]));
    }
    return ST_OK;
}

static int by_table(const void *a, const void *b, void *unused)
{
    (void)unused;
    return (*(const Oid *)a > *(const Oid *)b) - (*(const Oid *)a < *(const Oid *)b);
}

/* The tables of the enforced foreign keys that reference `rel`, the oldest first. */
static Status referencing_tables(Ddl *d, const CatRelation *rel, Oid **out, uint16_t *out_n)
{
    *out = ARENA_ARRAY(d->cx->arena, Oid, rel->n_references + 1U);
    if (*out == NULL) {
        return ctx_nomem(d->cx, rel->n_references * sizeof(Oid));
    }
    *out_n = 0;
    for (uint16_t k = 0; k < rel->n_references; k++) {
        bool is_enforced = false;
        TRY(catalog_is_enforced(d->cx, d->v, rel->references[k].constraint, &is_enforced));
        if (is_enforced) {
            (*out)[(*out_n)++] = rel->references[k].table;
        }
    }
    return sort_array(d->cx, *out, *out_n, sizeof(Oid), by_table, NULL);
}

/* Tables that reference one of them must be emptied with them. */
static Status add_referencing(Ddl *d, Emptied *e, bool cascade)
{
    for (size_t i = 0; i < e->n; i++) {
        const CatRelation *rel = e->v[i];
        Oid *tables = NULL;
        uint16_t n = 0;
        TRY(referencing_tables(d, rel, &tables, &n));
        for (uint16_t k = 0; k < n; k++) {
            const CatRelation *child = NULL;
            if (is_emptied(e, tables[k])) {
                continue;
            }
            if (cascade) {
                TRY(ddl_open_oid(d, tables[k], LOCK_ACCESS_EXCLUSIVE, &child));
                const size_t first = e->n;
                TRY(may_truncate(d, child));
                TRY(add_with_children(d, e, child, child->partitioning != NULL));
                for (size_t added = first; added < e->n; added++) {
                    session_notice(d->s, "NOTICE", ST_OK, NULL, "truncate cascades to table \"%s\"", e->v[added]->name);
                }
                continue;
            }
            TRY(ddl_again(d, tables[k], &child));
            Status st = ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                                 "cannot truncate a table referenced in a foreign key constraint");
            err_detail(d->cx->err, "Table \"%s\" references \"%s\".", child->name, rel->name);
            err_hint(d->cx->err, "Truncate table \"%s\" at the same time, or use TRUNCATE ... CASCADE.", child->name);
            return st;
        }
    }
    return ST_OK;
}

/*
 * A subscription checks no foreign keys, and its publisher names neither partitioned nor unlogged tables among those
 * that it has emptied. A group that replays the statement relies on the check of the home group.
 */
static bool checks_references(Ddl *d)
{
    return !ddl_replays(d) && !origin_is_of_subscription(d->s);
}

/* New storage would be the same: there is no page, and no index that it would mend. */
static bool is_unused(const CatRelation *table)
{
    bool is = object_page_count(txn_table_object(table->table)) == 0;
    for (unsigned i = 0; is && i < table->n_indexes; i++) {
        const CatIndex *x = &table->indexes[i];
        is = x->valid && x->stale_icu == 0 && object_page_count(btree_object(x->tree)) == 0;
    }
    return is;
}

/* Several groups must all write the same catalog rows, whichever of them has rows of the table. */
static Status empty_table(Ddl *d, Oid oid)
{
    CatRelation *table = NULL;
    TRY(catalog_relation(d->cx, d->v, oid, &table));
    const bool stays = d->v->oid_tape == NULL && is_unused(table);
    catalog_release(table);
    return stays ? ST_OK : catalog_truncate(d->cx, d->v, oid);
}

/* The triggers may leave a deferred event behind, whose row would be gone when it fires. */
static Status fire_before_truncate(Ddl *d, const Emptied *e)
{
    TRY(triggers_truncate(d->s, e->v, e->n, true));
    for (size_t i = 0; i < e->n; i++) {
        if (references_wait(d->s, e->v[i]->oid)) {
            return ddl_fail(d, -1, ST_OBJECT_IN_USE, "cannot TRUNCATE \"%s\" because it has pending trigger events",
                            e->v[i]->name);
        }
    }
    return ST_OK;
}

/* All are checked and locked before the first is emptied. */
static Status truncate(Ddl *d, const AstTruncateStmt *q, Emptied *e)
{
    for (uint32_t i = 0; i < q->relations.count; i++) {
        const CatRelation *rel = NULL;
        const AstRangeVar *rv = AST_CAST(q->relations.items[i], RangeVar, RANGE_VAR);
        bool skips = false;
        TRY(ddl_skips_temporary(d, rv->schema, rv->name, &skips));
        if (skips) {
            continue;
        }
        TRY(open_to_truncate(d, rv, &rel));
        TRY(add_with_children(d, e, rel, rv->inherit));
    }
    TRY(q->behavior == AST_DROP_CASCADE || checks_references(d) ? add_referencing(d, e, q->behavior == AST_DROP_CASCADE)
                                                                : ST_OK);
    if (!ddl_replays(d)) {
        TRY(fire_before_truncate(d, e));
        TRY(foreign_truncate(d, e->v, e->n, q));
    }
    TRY(capture_truncating(d->s, e->v, e->n,
                           (q->behavior == AST_DROP_CASCADE ? FEED_CASCADE : 0u) |
                               (q->restart_identity ? FEED_RESTART_IDENTITY : 0u)));
    for (size_t i = 0; i < e->n; i++) {
        TRY(q->restart_identity ? ddl_restart_sequences(d, e->v[i]->oid) : ST_OK);
        table_changes_emptied(d->s, e->v[i]);
        if (e->v[i]->partitioning == NULL && !cat_is_foreign(e->v[i])) {
            TRY(empty_table(d, e->v[i]->oid));
        }
    }
    session_check_plans_again(d->s); /* those of the BEFORE triggers read the old storage */
    TRY(definition_send_text(d->s, (Str){0})); /* the triggers, which only home fires, find all groups emptied */
    return ddl_replays(d) ? ST_OK : triggers_truncate(d->s, e->v, e->n, false);
}

STATUS ddl_truncate(Ddl *d, const AstTruncateStmt *q)
{
    Emptied e = {.budget = d->cx->budget};
    Status st = truncate(d, q, &e);
    VEC_DONE(&e);
    return st;
}
