/*
 * ddl/maintain/compact.c: VACUUM FULL: copies a table's rows into new storage and builds its indexes anew. Purge frees the old storage.
 *
 * Key idea: nobody can tell the copy from the original. A table is copied only while all snapshots see the same rows in it, and the
 * copies are visible to snapshots of every age. So the copy makes no event, and histories, slots and projections go on. It changes no
 * catalog row that groups share, so each group decides by itself.
 */
#include "ddl/maintain/compact.h"

#include "catalog/define/rewrite.h"
#include "catalog/objects/projection.h"
#include "catalog/shard/rules.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/shard/steps.h"
#include "ddl/table_scope.h"
#include "session/access/safe_path.h"
#include "session/feed/capture.h"
#include "txn/table_versions.h"

/* So long a locked table waits for running statements, and for the followers to report that theirs have ended. */
enum { VERSIONS_WAIT_US = 3 * 1000 * 1000, VERSIONS_POLL_US = 20 * 1000 };

/* ---- one table ---- */

static Status await_one_version(Ddl *d, const CatRelation *rel, bool *out_has_versions)
{
    for (const int64_t until_us = os_monotonic_us() + VERSIONS_WAIT_US;;) {
        TRY(maintain_purge(d, true));
        TRY(txn_table_has_versions(d->cx, rel->table, out_has_versions));
        if (!*out_has_versions || os_monotonic_us() >= until_us) {
            return ST_OK;
        }
        ctx_wait_begin(d->cx, WAIT_SLEEP);
        os_sleep_us(VERSIONS_POLL_US);
        ctx_wait_end(d->cx);
    }
}

static Status copy_rows(Ddl *d, const CatRelation *old)
{
    const CatRelation *now = NULL;
    const char *columns = NULL;
    TRY(capture_alter(d->s, old, CAPTURE_SILENT));
    TRY(catalog_renew_objects(d->cx, d->v, old->oid));
    TRY(ddl_again(d, old->oid, &now));
    TRY(ddl_column_list(d, old, &columns));
    CatRelation target = *now;
    target.kind = 'r'; /* no INSERT may name a materialized view */
    txn_insert_for_all(d->v->txn, now->table);
    const Status st = ddl_copy_rows(d, old, &target, columns, "");
    txn_insert_for_all(d->v->txn, NULL);
    return st;
}

static Status skip(Ddl *d, const CatRelation *rel, const char *reason)
{
    session_notice(d->s, "WARNING", ST_WARNING, NULL, "not compacting \"%s\" --- %s", rel->name, reason);
    return ST_OK;
}

/* A copy would lack the rows that a group has received and does not own yet. Home's lock stands for all groups. */
static Status await_move(Ddl *d, const CatRelation *rel, bool skips_locked)
{
    if (!cat_is_distributed(rel) || session_group(d->s) != GROUP_HOME) {
        return ST_OK;
    }
    const LockTag tag = catalog_colocation_tag(d->v, rel->placement->colocation.id);
    TRY(skips_locked ? lock_acquire(d->cx, txn_lock_owner(d->v->txn), &tag, LOCK_SHARE, LOCK_TRY, -1) : ST_OK);
    return placement_await_move(d->cx, d->v, rel->oid);
}

/* *out_rel NULL: the table is locked by another, has an unfinished move, or is gone. */
static Status lock_table(Ddl *d, Oid table, bool skips_locked, const CatRelation **out_rel)
{
    const CatRelation *rel = NULL;
    Status st = ddl_again(d, table, &rel);
    st = st == ST_OK ? await_move(d, rel, skips_locked) : st;
    if (st == ST_OK && skips_locked) {
        CatRelation *locked = NULL;
        st = catalog_open_oid_wait(d->cx, d->v, table, LOCK_ACCESS_EXCLUSIVE, LOCK_TRY, &locked);
        catalog_release(locked);
    }
    st = st == ST_OK ? ddl_open_oid(d, table, LOCK_ACCESS_EXCLUSIVE, &rel) : st;
    st = st == ST_OK ? await_move(d, rel, skips_locked) : st; /* it may have been distributed meanwhile */
    *out_rel = st == ST_OK ? rel : NULL;
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(d->cx->err);
        return ST_OK;
    }
    if (st == ST_OBJECT_IN_USE) {
        err_clear(d->cx->err);
        return skip(d, rel, "a move of its shards has not been finished");
    }
    return st == ST_WOULD_BLOCK ? skip(d, rel, "lock not available") : st;
}

static Status compact_locked(Ddl *d, const CatRelation *rel)
{
    CatProjection projection = {0};
    bool has_versions = false;
    if (rel->kind == 'm' && !rel->populated) {
        return ST_OK;
    }
    TRY(ddl_not_in_use(d, rel, "VACUUM"));
    TRY(rel->kind == 'm' ? catalog_projection(d->cx, d->v, rel->oid, &projection) : ST_OK);
    if (projection.view != 0) { /* its state has the addresses of its rows */
        return skip(d, rel, "an incremental materialized view is compacted by REFRESH");
    }
    if (block_is_read_only(d->s)) { /* also under as_of, where the copy would have past rows */
        return skip(d, rel, "the transaction is read-only");
    }
    TRY(await_one_version(d, rel, &has_versions));
    return has_versions ? skip(d, rel, "an older snapshot still needs its earlier rows") : copy_rows(d, rel);
}

Status compact_here(Ddl *d, Oid table, bool skips_locked)
{
    const CatRelation *rel = NULL;
    TRY(lock_table(d, table, skips_locked, &rel));
    return rel != NULL ? compact_locked(d, rel) : ST_OK;
}

static Status compact_everywhere(Ddl *d, Oid table, bool skips_locked)
{
    const uint32_t args[] = {table, DOES_COMPACT | (skips_locked ? SKIPS_LOCKED : 0U)};
    const CatRelation *rel = NULL;
    SafePath path;
    bool owns = false;
    TRY(lock_table(d, table, skips_locked, &rel));
    TRY(rel != NULL ? ddl_owns(d, rel->oid, rel->owner, &owns) : ST_OK);
    if (owns && !session_owns_database(d->s)) { /* only home can keep moves away, and draw OIDs */
        return skip(d, rel, "the session is outside the home group");
    }
    if (!owns) {
        return ST_OK;
    }
    TRY(ddl_begin_maintenance(d, rel, false, &path));
    Status st = compact_locked(d, rel);
    st = st == ST_OK ? definition_send_to_rows(d->s, rel, STEP_MAINTAIN, args, ARRAY_LEN(args)) : st;
    return safe_path_end(d->s, &path, st);
}

/* ---- which tables ---- */

typedef struct Chosen {
    Ddl *d;
    VEC(Oid) tables;
} Chosen;

static Status may_compact(Ddl *d, const CatRelation *rel, bool *out_may)
{
    *out_may = false;
    return cat_is_table(rel) && rel->oid >= OID_FIRST_NORMAL ? ddl_owns(d, rel->oid, rel->owner, out_may) : ST_OK;
}

/* Nobody waits for a role that does not own the table. */
static Status choose(void *arg, Oid table)
{
    Chosen *c = arg;
    Ddl *d = c->d;
    const CatRelation *rel = NULL;
    bool may = false;
    const Status st = ddl_again(d, table, &rel);
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(d->cx->err);
        return ST_OK;
    }
    TRY(st);
    TRY(rel->partitioning == NULL ? may_compact(d, rel, &may) : ST_OK);
    return !may || VEC_PUSH(&c->tables, table) ? ST_OK : ctx_nomem(d->cx, sizeof table);
}

static Status choose_named(Chosen *c, const AstRangeVar *rv)
{
    Ddl *d = c->d;
    const CatRelation *rel = NULL;
    DdlTables tables = {0};
    Oid oid = 0;
    bool has_no_schema = false, may = false;
    TRY(ddl_check_database(d, rv));
    TRY(ddl_lookup(d, rv->schema, rv->name, &oid, &has_no_schema));
    TRY(oid != 0 ? ddl_again(d, oid, &rel) : ddl_open_owned(d, rv, LOCK_ACCESS_SHARE, &rel));
    if (rel->partitioning == NULL) {
        return choose(c, rel->oid);
    }
    TRY(may_compact(d, rel, &may));
    TRY(may ? ddl_subtree(d, rel, LOCK_ACCESS_SHARE, &tables) : ST_OK);
    for (uint32_t i = 1; i < tables.n; i++) {
        TRY(choose(c, tables.v[i]->oid));
    }
    return ST_OK;
}

/* READ COMMITTED whatever the session's default is: the copy must be made by a snapshot that is younger than the lock. */
static Status next_transaction(Ddl *d)
{
    TRY(ddl_commit_step(d));
    TRY(ddl_begin_step(d));
    txn_statement(d->v->txn);
    return ST_OK;
}

static Status compact_chosen(Chosen *c, const AstVacuumStmt *q, bool skips_locked)
{
    Ddl *d = c->d;
    TRY(q->relations.count == 0 ? ddl_each_table(d, 0, choose, c) : ST_OK);
    for (uint32_t i = 0; i < q->relations.count; i++) {
        const TableScope scope = table_scope_begin(d);
        TRY(choose_named(c, AST_CAST(q->relations.items[i], VacuumRelation, VACUUM_RELATION)->relation));
        table_scope_end(d, scope);
    }
    for (size_t i = 0; i < c->tables.n; i++) {
        TRY(next_transaction(d));
        const TableScope scope = table_scope_begin(d);
        TRY(compact_everywhere(d, c->tables.v[i], skips_locked));
        table_scope_end(d, scope);
    }
    return next_transaction(d);
}

Status compact_tables(Ddl *d, const AstVacuumStmt *q, bool skips_locked)
{
    Chosen chosen = {.d = d, .tables = {.budget = d->cx->budget}};
    const Status st = compact_chosen(&chosen, q, skips_locked);
    VEC_DONE(&chosen.tables);
    return st;
}
