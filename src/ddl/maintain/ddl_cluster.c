/*
 * ddl/maintain/ddl_cluster.c: CLUSTER: writes the rows of a table anew in the order of an index.
 */
#include "catalog/define/filled.h"
#include "catalog/define/rewrite.h"
#include "catalog/index_state.h"
#include "catalog/index_text.h"
#include "catalog/objects/projection.h"
#include "ddl/index/index.h"
#include "ddl/shard/steps.h"
#include "ddl/table_scope.h"
#include "session/access/safe_path.h"
#include "session/feed/capture.h"
#include "txn/table_versions.h"

STATUS ddl_index_of(Ddl *d, const CatRelation *table, Str name, const CatIndex **out)
{
    Oid oid;
    const CatRelation *rel = NULL;
    TRY(catalog_relation_oid(d->cx, d->v, table->schema, name, &oid));
    if (oid == 0) {
        return ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "index \"%s\" for table \"%s\" does not exist", name.p,
                        table->name);
    }
    *out = catalog_index_of(table, oid);
    if (*out == NULL) {
        TRY(ddl_again(d, oid, &rel));
        if (rel->kind != 'i') {
            return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not an index", name.p);
        }
        return ddl_fail(d, -1, ST_WRONG_OBJECT_TYPE, "\"%s\" is not an index for table \"%s\"", name.p, table->name);
    }
    return ST_OK;
}

STATUS ddl_index_to_cluster(Ddl *d, const CatRelation *table, Str name, const CatIndex **out)
{
    if (table->partitioning != NULL) {
        return ddl_unsupported(d, -1, "clustering a partitioned table");
    }
    TRY(ddl_index_of(d, table, name, out));
    if (!index_method(d->v->catalog, (*out)->method)->clusterable) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                        "cannot cluster on index \"%s\" because access method does not support clustering", name.p);
    }
    if (!(*out)->valid) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot cluster on invalid index \"%s\"", name.p);
    }
    return (*out)->predicate == NULL
               ? ST_OK
               : ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "cannot cluster on partial index \"%s\"", name.p);
}

/* The index's order as SQL says it, up to the first key of a type without one. */
static Status put_order(Ddl *d, const CatRelation *table, const CatIndex *x, StrBuf *sb)
{
    for (uint16_t i = 0; i < x->n_keys && type_has_key(x->columns[i].type.oid); i++) {
        strbuf_puts(sb, i == 0 ? " ORDER BY " : ", ");
        TRY(catalog_index_stored_key(d->cx, d->v, table, x, i, sb));
        strbuf_puts(sb, x->columns[i].desc ? " DESC" : "");
        strbuf_puts(sb, x->columns[i].nulls_first ? " NULLS FIRST" : " NULLS LAST");
    }
    return ST_OK;
}

STATUS ddl_column_list(Ddl *d, const CatRelation *table, const char **out_list)
{
    StrBuf list;
    strbuf_init(&list, d->cx->budget);
    for (uint16_t i = 0; i < table->n_columns; i++) {
        if (!table->columns[i].dropped) {
            strbuf_puts(&list, list.len > 0 ? ", " : "");
            catalog_quote(str_from(table->columns[i].name), &list);
        }
    }
    *out_list = list.failed ? NULL : arena_strndup(d->cx->arena, list.len > 0 ? list.p : "", list.len);
    const Status st = *out_list != NULL ? ST_OK : ctx_nomem(d->cx, list.len);
    strbuf_done(&list);
    return st;
}

/* Older snapshots see the copy if all snapshots saw the same rows. Otherwise they fail with 40001. */
static Status copy_in_order(Ddl *d, const CatRelation *old, const char *columns, const char *order)
{
    const CatRelation *now = NULL;
    bool has_versions = false;
    TRY(txn_table_has_versions(d->cx, old->table, &has_versions));
    TRY(capture_alter(d->s, old, FEED_REWRITTEN | CAPTURE_SILENT));
    TRY(catalog_renew_storage(d->cx, d->v, old->oid));
    TRY(ddl_again(d, old->oid, &now));
    txn_insert_for_all(d->v->txn, has_versions ? NULL : now->table);
    const Status st = ddl_copy_rows(d, old, now, columns, order);
    txn_insert_for_all(d->v->txn, NULL);
    return st == ST_OK && has_versions ? catalog_note_filled(d->cx, d->v, old->oid) : st;
}

static Status sort_rows(Ddl *d, const CatRelation *table, const CatIndex *x)
{
    StrBuf order;
    CatProjection projection = {0};
    const char *columns = NULL;
    TRY(ddl_not_in_use(d, table, "CLUSTER"));
    TRY(table->kind == 'm' ? catalog_projection(d->cx, d->v, table->oid, &projection) : ST_OK);
    if (projection.view != 0) {
        return ddl_unsupported(d, -1, "clustering an incremental materialized view");
    }
    TRY(catalog_flag_index(d->cx, d->v, table, pg_index_indisclustered, x->oid));
    if (!table->populated) {
        return ddl_send_step(d, STEP_CLUSTER, table, &x->oid, 1);
    }
    TRY(ddl_column_list(d, table, &columns));
    strbuf_init(&order, d->cx->budget);
    Status st = put_order(d, table, x, &order);
    st = st == ST_OK && order.failed ? ctx_nomem(d->cx, order.len) : st;
    st = st == ST_OK ? copy_in_order(d, table, columns, order.p) : st;
    strbuf_done(&order);
    return st == ST_OK ? ddl_send_step(d, STEP_CLUSTER, table, &x->oid, 1) : st;
}

static Status cluster(Ddl *d, const CatRelation *table, const CatIndex *x)
{
    SafePath path;
    TRY(ddl_begin_maintenance(d, table, false, &path));
    return safe_path_end(d->s, &path, sort_rows(d, table, x));
}

Status step_cluster(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    (void)n_args;
    return cluster(d, table, catalog_index_of(table, args[0]));
}

static const CatIndex *marked(const CatRelation *table)
{
    for (uint16_t i = 0; i < table->n_indexes; i++) {
        if (table->indexes[i].clustered) {
            return &table->indexes[i];
        }
    }
    return NULL;
}

/* ---- all tables that were clustered before ---- */

typedef struct Marked {
    VEC(Oid) tables;
} Marked;

static Status note_marked(void *arg, Ctx *cx, const CatRow *row)
{
    Marked *m = arg;
    bool is = row->values[pg_index_indisclustered].u8 != 0;
    return !is || VEC_PUSH(&m->tables, cat_get_oid(&row->values[pg_index_indrelid])) ? ST_OK
                                                                                     : ctx_nomem(cx, sizeof(Oid));
}

/* Those of others are passed over, as in PostgreSQL; one may have been dropped meanwhile. */
static Status cluster_again(Ddl *d, Oid oid)
{
    const CatRelation *table = NULL;
    bool own;
    Status st = ddl_again(d, oid, &table);
    if (st == ST_OK) {
        TRY(ddl_owns(d, table->oid, table->owner, &own));
        if (!own) {
            return ST_OK;
        }
        st = ddl_open_oid(d, oid, LOCK_ACCESS_EXCLUSIVE, &table);
    }
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(d->cx->err);
        return ST_OK;
    }
    TRY(st);
    return marked(table) != NULL ? cluster(d, table, marked(table)) : ST_OK;
}

static Status cluster_all(Ddl *d)
{
    Marked m = {.tables = {.budget = d->cx->budget}};
    TRY(session_prevent_block(d->s, "CLUSTER"));
    Status st = cat_scan(d->cx, d->v, CAT_pg_index, note_marked, &m);
    for (size_t i = 0; i < m.tables.n && st == ST_OK;
         i++) { /* each in a transaction of its own: nobody waits for the others */
        const TableScope scope = table_scope_begin(d);
        st = i > 0 ? ddl_commit(d) : ST_OK;
        st = st == ST_OK ? cluster_again(d, m.tables.v[i]) : st;
        table_scope_end(d, scope);
    }
    VEC_DONE(&m.tables);
    return st;
}

/* ---- the statement ---- */

STATUS ddl_cluster(Ddl *d, const AstClusterStmt *q)
{
    const CatRelation *table = NULL;
    const CatIndex *x = NULL;
    d->maintains = true;
    for (uint32_t i = 0; i < q->options.count; i++) {
        const AstDefElem *e = AST_CAST(q->options.items[i], DefElem, DEF_ELEM);
        bool verbose;
        if (!str_eq(e->name, STR_LIT("verbose"))) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "unrecognized CLUSTER option \"%s\"", e->name.p);
        }
        TRY(ddl_option_bool(d, e, &verbose));
    }
    if (q->relation == NULL) {
        return cluster_all(d);
    }
    TRY(ddl_open_owned(d, q->relation, LOCK_ACCESS_EXCLUSIVE, &table));
    TRY(table->kind == 'm' ? ddl_own_relation(d, table) : ddl_own_table(d, table));
    if (q->index.p != NULL) {
        TRY(ddl_index_to_cluster(d, table, q->index, &x));
        return cluster(d, table, x);
    }
    x = marked(table);
    return x != NULL ? cluster(d, table, x)
                     : ddl_fail(d, -1, ST_UNDEFINED_OBJECT, "there is no previously clustered index for table \"%s\"",
                                table->name);
}
