/*
 * ddl/index/ddl_reindex.c: REINDEX: which indexes are meant, and who may rebuild them.
 *
 * Without CONCURRENTLY an index gets an empty tree, which is filled as a new one. Queries lock tables but not their indexes, so it takes
 * ACCESS EXCLUSIVE on the table to keep them off the old tree. A schema or a database is done table by table, each in its own transaction.
 */
#include "catalog/index_state.h"
#include "catalog/objects/oids.h"
#include "ddl/ddl_int.h"
#include "ddl/shard/steps.h"
#include "ddl/table_scope.h"
#include "ddl/tablespace/tablespace.h"
#include "session/access/safe_path.h"
#include "session/in_use.h"
#include "session/statement/frame_statement.h"
#include "session/trigger/event_trigger.h"

typedef struct Reindex {
    Ddl *d;
    bool concurrent, verbose;
    Oid schema; /* of REINDEX SCHEMA; otherwise 0 */
    Str tablespace; /* that the indexes move to; p NULL = they stay */
} Reindex;

static LockMode table_lock(const Reindex *r)
{
    return r->concurrent ? LOCK_SHARE_UPDATE_EXCLUSIVE : LOCK_ACCESS_EXCLUSIVE;
}

/* Nobody else uses a temporary table. */
static bool is_concurrent(const Reindex *r, const CatRelation *table)
{
    return r->concurrent && table->persistence != 't';
}

static Status refuse_concurrent_catalogs(Ddl *d)
{
    return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot reindex system catalogs concurrently");
}

static Status may_reindex(const Reindex *r, const CatRelation *table)
{
    if (!cat_is_table(table)) {
        return ddl_fail(r->d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not a table or materialized view", table->name);
    }
    return r->concurrent && table->oid < OID_FIRST_NORMAL ? refuse_concurrent_catalogs(r->d)
                                                          : ddl_own_relation(r->d, table);
}

/* ---- indexes of one table ---- */

/* Tells clients that the storage is another one. Several groups must agree on the number, so there it stays. */
static Status renumber(Ddl *d, Oid index)
{
    Oid node = 0;
    if (d->v->oid_tape != NULL || ddl_replays(d)) {
        return ST_OK;
    }
    TRY(catalog_new_local_oid(d->cx, d->v, &node));
    return catalog_set_relation(d->cx, d->v, index, pg_class_relfilenode, cat_oid(node));
}

static Status rebuild_exclusively(const Reindex *r, const CatRelation *table, Oid index)
{
    Ddl *d = r->d;
    const CatRelation *rel = NULL;
    TRY(ddl_open_oid(d, index, LOCK_ACCESS_EXCLUSIVE, &rel));
    if (in_use_by_writer(d->s, table->oid)) { /* it would go on writing to the old tree */
        return ddl_fail(d, -1, ST_OBJECT_IN_USE,
                        "cannot REINDEX INDEX \"%s\" because it is being used by active queries in this session", rel->name);
    }
    ddl_begin_progress(d, SYS_REINDEX, table->oid, index);
    TRY(catalog_reset_index(d->cx, d->v, index));
    TRY(renumber(d, index));
    TRY(catalog_set_index_state(d->cx, d->v, table->oid, index, CAT_INDEX_VALID));
    TRY(ddl_fill_index(d, table->oid, index));
    TRY(ddl_send_step(d, STEP_REINDEX, table, &index, 1));
    if (r->verbose) {
        session_notice(d->s, "INFO", ST_OK, NULL, "index \"%s\" was reindexed", rel->name);
    }
    return ST_OK;
}

Status step_reindex(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    (void)n_args;
    return rebuild_exclusively(&(Reindex){.d = d}, table, args[0]);
}

static Status rebuild_indexes(const Reindex *r, const CatRelation *table, const Oid *indexes, uint32_t n)
{
    Str schema;
    if (!is_concurrent(r, table)) {
        for (uint32_t i = 0; i < n; i++) {
            TRY(rebuild_exclusively(r, table, indexes[i]));
        }
        return ST_OK;
    }
    TRY(ddl_schema_text(r->d, table->schema, &schema));
    TRY(ddl_rebuild_concurrently(r->d, table->oid, indexes, n));
    for (uint32_t i = 0; r->verbose && i < n; i++) {
        session_notice(r->d->s, "INFO", ST_OK, NULL, "index \"%s.%s\" was reindexed", schema.p,
                       catalog_index_of(table, indexes[i])->name);
    }
    return ST_OK;
}

static Status move_index(const Reindex *r, const CatRelation *table, Oid index)
{
    Oid before = 0, after = 0;
    TRY(tablespace_of(r->d, index, &before));
    TRY(tablespace_move(r->d, index, r->tablespace));
    TRY(tablespace_of(r->d, index, &after));
    return after != before ? ddl_send_step(r->d, STEP_TABLESPACE, table, (const uint32_t[]){index, after}, 2) : ST_OK;
}

Status step_tablespace(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    (void)table;
    (void)n_args;
    return tablespace_set(d, args[0], args[1]);
}

static Status rebuild(const Reindex *r, const CatRelation *table, const Oid *indexes, uint32_t n)
{
    SafePath path;
    for (uint32_t i = 0; i < n; i++) {
        TRY(event_triggers_note_command(r->d->s, (CatAddress){CLASS_RELATION, indexes[i], 0}));
        if (r->tablespace.p != NULL) {
            TRY(move_index(r, table, indexes[i]));
        }
    }
    TRY(ddl_begin_maintenance(r->d, table, false, &path));
    return safe_path_end(r->d->s, &path, rebuild_indexes(r, table, indexes, n));
}

/* CONCURRENTLY skips invalid indexes: every failed attempt would double their number. *out_any: some index was rebuilt. */
static Status rebuild_all(const Reindex *r, const CatRelation *table, bool tells_table, bool *out_any)
{
    Ddl *d = r->d;
    Str schema;
    uint32_t n = 0;
    Oid *indexes = ARENA_ARRAY(d->cx->arena, Oid, table->n_indexes + 1u);
    if (indexes == NULL) {
        return ctx_nomem(d->cx, table->n_indexes * sizeof *indexes);
    }
    TRY(ddl_schema_text(d, table->schema, &schema));
    for (unsigned i = 0; i < table->n_indexes && table->partitioning == NULL; i++) {
        const CatIndex *x = &table->indexes[i];
        if ((x->valid && x->exclusion == NULL) || !is_concurrent(r, table)) {
            indexes[n++] = x->oid;
        } else {
            session_notice(d->s, "WARNING", ST_FEATURE_NOT_SUPPORTED, NULL,
                           "cannot reindex %s index \"%s.%s\" concurrently, skipping",
                           x->valid ? "exclusion constraint" : "invalid", schema.p, x->name);
        }
    }
    TRY(n > 0 ? rebuild(r, table, indexes, n) : ST_OK);
    if (n > 0 && r->verbose && tells_table) {
        session_notice(d->s, "INFO", ST_OK, NULL, "table \"%s.%s\" was reindexed", schema.p, table->name);
    }
    *out_any = n > 0;
    return ST_OK;
}

/* Each partition in a transaction of its own. `index` is one of the table's, or 0 for all. */
static Status rebuild_partitions(const Reindex *r, const CatRelation *table, Oid index)
{
    for (uint32_t i = 0; i < table->n_children; i++) {
        const TableScope scope = table_scope_begin(r->d);
        const CatRelation *child = NULL;
        Oid own = 0;
        bool any = false;
        const Status st = ddl_open_oid(r->d, table->children[i], table_lock(r), &child);
        if (st == ST_UNDEFINED_TABLE) {
            err_clear(r->d->cx->err);
            continue;
        }
        TRY(st);
        for (uint16_t k = 0; k < child->n_indexes && index != 0; k++) {
            own = child->indexes[k].parent == index ? child->indexes[k].oid : own;
        }
        if (cat_is_table(child) && (index == 0 || own != 0)) { /* A foreign partition has no indexes. */
            TRY(child->partitioning != NULL ? rebuild_partitions(r, child, own)
                : own != 0                  ? rebuild(r, child, &own, 1)
                                            : rebuild_all(r, child, false, &any));
        }
        TRY(ddl_commit(r->d));
        table_scope_end(r->d, scope);
    }
    return ST_OK;
}

static Status rebuild_partitioned(const Reindex *r, const CatRelation *table, Oid index)
{
    Str schema;
    TRY(ddl_schema_text(r->d, table->schema, &schema));
    const Status st = session_prevent_block(r->d->s, index != 0 ? "REINDEX INDEX" : "REINDEX TABLE");
    if (st != ST_OK) {
        frame_error_context(r->d->cx->err, "while reindexing partitioned %s \"%s.%s\"", index != 0 ? "index" : "table",
                            schema.p, index != 0 ? catalog_index_of(table, index)->name : table->name);
        return st;
    }
    return rebuild_partitions(r, table, index);
}

/* ---- INDEX, TABLE ---- */

/* Locks the table of the index with this name. ST_UNDEFINED_TABLE, perhaps without a text: one of them does not exist, or no longer. */
static Status open_index(const Reindex *r, const AstRangeVar *rv, const CatRelation **out_table, Oid *out_index)
{
    Ddl *d = r->d;
    const CatRelation *index = NULL;
    bool no_schema;
    TRY(ddl_lookup(d, rv->schema, rv->name, out_index, &no_schema));
    if (no_schema) {
        return ddl_fail(d, -1, ST_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", rv->schema.p);
    }
    TRY(*out_index != 0 ? ddl_again(d, *out_index, &index) : ST_UNDEFINED_TABLE);
    if (index->kind != 'i') {
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not an index", index->name);
    }
    TRY(ddl_must_own(d, index->oid, index->owner, "index", index->name)); /* before anybody has to wait for us */
    TRY(ddl_open_oid(d, index->index_of, table_lock(r), out_table));
    return catalog_index_of(*out_table, *out_index) != NULL ? ST_OK : ST_UNDEFINED_TABLE;
}

static Status reindex_index(const Reindex *r, const AstRangeVar *rv)
{
    const CatRelation *table = NULL;
    Oid index;
    Status st = open_index(r, rv, &table, &index);
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(r->d->cx->err);
        return ddl_fail(r->d, -1, st, "relation \"%s\" does not exist", rv->name.p);
    }
    TRY(st);
    TRY(may_reindex(r, table));
    if (is_concurrent(r, table) && catalog_index_of(table, index)->exclusion != NULL) {
        return ddl_fail(r->d, -1, ST_FEATURE_NOT_SUPPORTED,
                        "concurrent index creation for exclusion constraints is not supported");
    }
    if (table->partitioning != NULL) {
        return rebuild_partitioned(r, table, index);
    }
    return rebuild(r, table, &index, 1);
}

/* PostgreSQL gives such a table a TOAST index, and so never reports that it has none. */
static bool has_variable_width(const CatRelation *table)
{
    const HeapLayout *layout = heap_newest(&table->shape);
    for (unsigned i = 0; i < layout->n_columns; i++) {
        if (layout->columns[i].width == HEAP_STRING) {
            return true;
        }
    }
    return false;
}

static Status reindex_table(const Reindex *r, const AstRangeVar *rv)
{
    const CatRelation *table = NULL;
    bool any = false;
    TRY(ddl_open_owned(r->d, rv, table_lock(r), &table));
    TRY(may_reindex(r, table));
    if (table->partitioning != NULL) {
        return rebuild_partitioned(r, table, 0);
    }
    TRY(rebuild_all(r, table, is_concurrent(r, table), &any));
    if (!any && !has_variable_width(table)) {
        session_notice(r->d->s, "NOTICE", ST_OK, NULL, "table \"%s\" has no indexes %s", table->name,
                       is_concurrent(r, table) ? "that can be reindexed concurrently" : "to reindex");
    }
    return ST_OK;
}

/* ---- SCHEMA, DATABASE: their owner may do it to all tables in them ---- */

/* The table may have been dropped or moved since it was listed. */
static Status reindex_listed(void *arg, Oid oid)
{
    const Reindex *r = arg;
    const CatRelation *table = NULL;
    bool any;
    Status st = ddl_open_oid(r->d, oid, table_lock(r), &table);
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(r->d->cx->err);
        return ST_OK;
    }
    TRY(st);
    TRY(r->schema == 0 || table->schema == r->schema ? rebuild_all(r, table, true, &any) : ST_OK);
    return ddl_commit(r->d);
}

static Status reindex_each(Reindex *r)
{
    if (r->concurrent && (r->schema == 0 || r->schema == OID_PG_CATALOG)) {
        session_notice(r->d->s, "WARNING", ST_FEATURE_NOT_SUPPORTED, NULL,
                       "cannot reindex system catalogs concurrently, skipping all");
    }
    return ddl_each_table(r->d, r->schema, reindex_listed, r);
}

static Status reindex_schema(Reindex *r, Str name)
{
    Ddl *d = r->d;
    CatObject o;
    TRY(session_prevent_block(d->s, "REINDEX SCHEMA"));
    TRY(catalog_object_named(d->cx, d->v, CAT_SCHEMA, 0, name, &o));
    TRY(o.oid != 0 ? ddl_must_own(d, o.oid, o.owner, "schema", o.name) : ST_OK);
    TRY(catalog_schema(d->cx, d->v, name, &r->schema));
    return reindex_each(r);
}

static Status reindex_database(Reindex *r, Str name)
{
    Ddl *d = r->d;
    CatObject o;
    TRY(session_prevent_block(d->s, "REINDEX DATABASE"));
    TRY(catalog_object(d->cx, d->v, CAT_DATABASE, d->v->database, &o));
    if (name.p != NULL && !str_eq(str_from(o.name), name)) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "can only reindex the currently open database");
    }
    TRY(ddl_must_own(d, o.oid, o.owner, "database", o.name));
    return reindex_each(r);
}

/* ---- the statement ---- */

static Status read_option(Reindex *r, const AstDefElem *e)
{
    if (str_eq(e->name, STR_LIT("concurrently"))) {
        return ddl_option_bool(r->d, e, &r->concurrent);
    }
    if (str_eq(e->name, STR_LIT("verbose"))) {
        return ddl_option_bool(r->d, e, &r->verbose);
    }
    if (str_eq(e->name, STR_LIT("tablespace"))) {
        TRY(ddl_option_text(r->d, e, &r->tablespace));
        return ddl_check_tablespace(r->d, r->tablespace);
    }
    return ddl_fail(r->d, e->node.location, ST_SYNTAX_ERROR, "unrecognized REINDEX option \"%s\"", e->name.p);
}

STATUS ddl_reindex(Ddl *d, const AstReindexStmt *q)
{
    Reindex r = {.d = d};
    d->maintains = true;
    for (uint32_t i = 0; i < q->options.count; i++) {
        TRY(read_option(&r, AST_CAST(q->options.items[i], DefElem, DEF_ELEM)));
    }
    TRY(r.concurrent ? session_prevent_block(d->s, "REINDEX CONCURRENTLY") : ST_OK);
    switch (q->kind) {
    case AST_REINDEX_INDEX: return reindex_index(&r, q->relation);
    case AST_REINDEX_TABLE: return reindex_table(&r, q->relation);
    case AST_REINDEX_SCHEMA: return reindex_schema(&r, q->name);
    case AST_REINDEX_DATABASE: return reindex_database(&r, q->name);
    case AST_REINDEX_SYSTEM: break;
    }
    return r.concurrent ? refuse_concurrent_catalogs(d) : ddl_unsupported(d, -1, "REINDEX SYSTEM");
}
