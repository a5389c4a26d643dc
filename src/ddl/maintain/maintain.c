/*
 * ddl/maintain/maintain.c: VACUUM and ANALYZE.
 *
 * Deleted rows and old versions go by themselves; VACUUM makes one such pass now, and finds free space that a crash has made a table forget.
 * FULL first copies the tables (compact.c). FREEZE and FULL encode the table's rows without waiting for them to become cold. The other options but ANALYZE and SKIP_LOCKED have nothing to tune, and are
 * only checked, as PostgreSQL does. What ANALYZE does with a table is in analyze.c.
 */
#include <stdlib.h>

#include "catalog/method/method.h"
#include "catalog/objects/foreign.h"
#include "ddl/ddl_int.h"
#include "ddl/maintain/compact.h"
#include "ddl/partition/hierarchy.h"
#include "ddl/shard/steps.h"
#include "ddl/table_scope.h"
#include "session/access/restoring.h"
#include "session/access/safe_path.h"
#include "session/engine/table_counts.h"
#include "txn/ctid/watch.h"
#include "txn/freeze/freeze.h"
#include "txn/shrink/shrink.h"

/* ---- options ---- */

typedef struct MaintainOptions {
    bool analyze, skip_locked, freeze, full;
    bool process_main, only_database_stats, limits_buffers;
} MaintainOptions;

static Status check_buffer_limit(Ddl *d, const AstDefElem *e)
{
    enum { KB_MIN = 128, KB_MAX = 16 * 1024 * 1024 };
    static const char units[][3] = {"B", "kB", "MB", "GB", "TB"};
    Str text;
    char *end = NULL;
    TRY(ddl_option_text(d, e, &text));
    const char *written = ddl_text(d, "%.*s", (int)text.len, text.p);
    TRY(written != NULL ? ST_OK : ST_OUT_OF_MEMORY);
    const double number = strtod(written, &end);
    const Str unit = str_trim(str_from(end));
    double kb = end != written && unit.len == 0 ? number : -1;
    for (unsigned i = 0; i < ARRAY_LEN(units) && end != written; i++) {
        kb = str_eq(unit, str_from(units[i])) ? number * (double)(UINT64_C(1) << 10 * i) / 1024 : kb;
    }
    return kb == 0 || (kb >= KB_MIN && kb <= KB_MAX)
               ? ST_OK
               : ddl_fail(d, -1, ST_INVALID_PARAMETER_VALUE,
                          "BUFFER_USAGE_LIMIT option must be 0 or between %d kB and %d kB", KB_MIN, KB_MAX);
}

static Status read_vacuum_option(Ddl *d, const AstDefElem *e, bool is_vacuum, MaintainOptions *out)
{
    static const char *const bools[] = {"disable_page_skipping", "process_toast", "skip_database_stats", "truncate"};
    bool ignored;
    if (str_eq(e->name, STR_LIT("verbose"))) {
        return ddl_option_bool(d, e, &ignored);
    }
    if (str_eq(e->name, STR_LIT("skip_locked"))) {
        return ddl_option_bool(d, e, &out->skip_locked);
    }
    if (str_eq(e->name, STR_LIT("buffer_usage_limit"))) {
        out->limits_buffers = true;
        return check_buffer_limit(d, e);
    }
    if (is_vacuum && str_eq(e->name, STR_LIT("process_main"))) {
        return ddl_option_bool(d, e, &out->process_main);
    }
    if (is_vacuum && str_eq(e->name, STR_LIT("only_database_stats"))) {
        return ddl_option_bool(d, e, &out->only_database_stats);
    }
    for (unsigned i = 0; is_vacuum && i < ARRAY_LEN(bools); i++) {
        if (str_eq(e->name, str_from(bools[i]))) {
            return ddl_option_bool(d, e, &ignored);
        }
    }
    if (is_vacuum && str_eq(e->name, STR_LIT("freeze"))) {
        return ddl_option_bool(d, e, &out->freeze);
    }
    if (is_vacuum && str_eq(e->name, STR_LIT("full"))) {
        return ddl_option_bool(d, e, &out->full);
    }
    if (is_vacuum && str_eq(e->name, STR_LIT("analyze"))) {
        return ddl_option_bool(d, e, &out->analyze);
    }
    if (is_vacuum && str_eq(e->name, STR_LIT("index_cleanup"))) {
        Str text;
        TRY(ddl_option_text(d, e, &text));
        return str_eq_ascii_nocase(text, STR_LIT("auto")) ? ST_OK : ddl_option_bool(d, e, &ignored);
    }
    if (is_vacuum && str_eq(e->name, STR_LIT("parallel"))) {
        const AstConst *c = (const AstConst *)e->arg;
        if (c == NULL || c->node.tag != AST_CONST || c->kind != AST_CONST_INT) {
            return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR,
                            "parallel option requires a value between 0 and 1024");
        }
        return c->ival >= 0 && c->ival <= 1024 ? ST_OK
                                               : ddl_fail(d, e->node.location, ST_SYNTAX_ERROR,
                                                          "parallel workers for vacuum must be between 0 and 1024");
    }
    return ddl_fail(d, e->node.location, ST_SYNTAX_ERROR, "unrecognized %s option \"%s\"",
                    is_vacuum ? "VACUUM" : "ANALYZE", e->name.p);
}

/* ---- ANALYZE ---- */

static Status check_columns(Ddl *d, const CatRelation *rel, const AstNames *columns)
{
    for (uint32_t i = 0; i < columns->count; i++) {
        if (ddl_column(rel, columns->items[i]) == NULL) {
            return ddl_fail(d, -1, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                            columns->items[i].p, rel->name);
        }
        for (uint32_t k = 0; k < i; k++) {
            if (str_eq(columns->items[i], columns->items[k])) {
                return ddl_fail(d, -1, ST_DUPLICATE_COLUMN, "column \"%s\" of relation \"%s\" appears more than once",
                                columns->items[i].p, rel->name);
            }
        }
    }
    return ST_OK;
}

/* What is no table, or not ours, is skipped with a warning. */
static bool may_maintain(Ddl *d, const CatRelation *rel, bool vacuums)
{
    const char *verb = vacuums ? "vacuum" : "analyze";
    if (cat_is_foreign(rel) && session_is_automatic(d->s)) {
        return false;
    }
    if (!cat_is_table(rel) && (vacuums || !cat_is_foreign(rel))) {
        session_notice(d->s, "WARNING", ST_WARNING, NULL,
                       "skipping \"%s\" --- cannot %s non-tables or special system tables", rel->name, verb);
        return false;
    }
    if (ddl_must_own(d, rel->oid, rel->owner, "table", rel->name) != ST_OK) {
        err_clear(d->cx->err);
        session_notice(d->s, "WARNING", ST_WARNING, NULL, "skipping \"%s\" --- only table or database owner can %s it",
                       rel->name, verb);
        return false;
    }
    if (restoring_admit_table(d->s, rel) != ST_OK) {
        err_clear(d->cx->err);
        session_notice(d->s, "WARNING", ST_WARNING, NULL,
                       "skipping \"%s\" --- a restore has computed its values from data that is not granted yet",
                       rel->name);
        return false;
    }
    return true;
}

typedef struct Tables {
    Oid schema; /* 0 = all */
    Oid temp;   /* temporary tables are those of this schema, others have theirs */
    VEC(Oid) oids;
} Tables;

static Status note_table(void *arg, Ctx *cx, const CatRow *row)
{
    Tables *t = arg;
    Oid oid = cat_get_oid(&row->values[pg_class_oid]);
    char kind = cat_plain_kind((char)row->values[pg_class_relkind].u8);
    bool wanted = (kind == 'r' || kind == 'm') && oid >= OID_FIRST_NORMAL &&
                  (t->schema == 0 || cat_get_oid(&row->values[pg_class_relnamespace]) == t->schema);
    if ((char)row->values[pg_class_relpersistence].u8 == 't') {
        wanted &= cat_get_oid(&row->values[pg_class_relnamespace]) == t->temp;
    }
    return !wanted || VEC_PUSH(&t->oids, oid) ? ST_OK : ctx_nomem(cx, sizeof oid);
}

typedef struct Maintenance {
    Ddl *d;
    bool vacuum, analyze, skip_locked, freeze;
} Maintenance;

/* SKIP_LOCKED: takes the table's lock if that is free, and otherwise warns. */
static Status try_lock(const Maintenance *m, Oid table, const char *name, LockMode mode, bool *out_skips)
{
    Ddl *d = m->d;
    CatRelation *rel = NULL;
    Status st = m->skip_locked ? catalog_open_oid_wait(d->cx, d->v, table, mode, LOCK_TRY, &rel) : ST_OK;
    catalog_release(rel);
    if (st == ST_UNDEFINED_TABLE) { /* the caller finds that too */
        err_clear(d->cx->err);
        st = ST_OK;
    }
    *out_skips = st == ST_WOULD_BLOCK;
    if (*out_skips) {
        session_notice(d->s, "WARNING", ST_LOCK_NOT_AVAILABLE, NULL, "skipping %s of \"%s\" --- lock not available",
                       m->vacuum ? "vacuum" : "analyze", name);
    }
    return *out_skips ? ST_OK : st;
}

/* What is not there or not ours is left to the caller, and is not locked. */
static Status try_lock_named(const Maintenance *m, const AstRangeVar *rv, bool *out_skips)
{
    Ddl *d = m->d;
    const CatRelation *rel = NULL;
    Oid oid;
    bool no_schema;
    *out_skips = false;
    TRY(ddl_lookup(d, rv->schema, rv->name, &oid, &no_schema));
    Status st = oid != 0 ? ddl_again(d, oid, &rel) : ST_UNDEFINED_TABLE;
    st = st == ST_OK ? ddl_must_own(d, rel->oid, rel->owner, "table", rel->name) : st;
    if (st == ST_UNDEFINED_TABLE || st == ST_INSUFFICIENT_PRIVILEGE) {
        err_clear(d->cx->err);
        return ST_OK;
    }
    return st == ST_OK ? try_lock(m, oid, rel->name, LOCK_SHARE_UPDATE_EXCLUSIVE, out_skips) : st;
}

/* Each group has an automatic ANALYZE of its own. */
static Status maintain_elsewhere(const Maintenance *m, const CatRelation *rel, const AstNames *columns)
{
    Ddl *d = m->d;
    if (rel->placement == NULL || session_is_automatic(d->s)) {
        return ST_OK;
    }
    uint32_t *args = ARENA_ARRAY(d->cx->arena, uint32_t, columns->count + 2);
    if (args == NULL) {
        return ctx_nomem(d->cx, columns->count * sizeof *args);
    }
    args[0] = rel->oid;
    args[1] = (m->vacuum ? DOES_VACUUM : 0U) | (m->analyze ? DOES_ANALYZE : 0U) | (m->skip_locked ? SKIPS_LOCKED : 0U) |
              (m->freeze ? DOES_FREEZE : 0U);
    for (uint32_t i = 0; i < columns->count; i++) {
        args[i + 2] = (uint32_t)ddl_column(rel, columns->items[i])->attnum;
    }
    return definition_send_to_rows(d->s, rel, STEP_MAINTAIN, args, columns->count + 2);
}

/* Indexes lose their dead entries first. Then the pages go that were empty before that. */
static Status give_back_space(const Maintenance *m, const CatRelation *rel)
{
    TxnSystem *txns = catalog_txns(m->d->v->catalog);
    const Lsn since = wal_end(txn_store(txns));
    TRY(maintain_indexes(m->d, rel, m->vacuum));
    if (!cat_is_table(rel) || rel->oid < OID_FIRST_NORMAL || !(m->vacuum || indexes_need_vacuum(rel))) {
        return ST_OK;
    }
    TRY(txn_shrink_object(m->d->cx, txns, txn_table_object(rel->table), since));
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        if (rel->indexes[i].tree != NULL) {
            TRY(txn_shrink_object(m->d->cx, txns, btree_object(rel->indexes[i].tree), since));
        }
    }
    return ST_OK;
}

static Status run_steps(const Maintenance *m, const CatRelation *rel, const AstNames *columns)
{
    TRY(m->analyze ? check_columns(m->d, rel, columns) : ST_OK);
    TRY(maintain_elsewhere(m, rel, columns));
    if (m->vacuum && cat_is_table(rel)) {
        ctid_watch_release(rel->table);
        TRY(heap_offer_all(m->d->cx, txn_table_object(rel->table)));
    }
    TRY(give_back_space(m, rel));
    if (m->vacuum) {
        table_counts_vacuumed(m->d->s, rel->oid);
    }
    TRY(m->analyze ? analyze_table(m->d, rel, columns) : ST_OK);
    return m->freeze && cat_is_table(rel) ? txn_freeze_table(m->d->cx, rel->table) : ST_OK;
}

static Status maintain_table(const Maintenance *m, const CatRelation *rel, const AstNames *columns)
{
    SafePath path;
    TRY(ddl_begin_maintenance(m->d, rel, false, &path));
    return safe_path_end(m->d->s, &path, run_steps(m, rel, columns));
}

/* A partitioned table gets the sum of the rows that ANALYZE found in its partitions. */
static Status maintain_partitioned(const Maintenance *m, const CatRelation *rel, const AstNames *columns, bool recurse)
{
    Ddl *d = m->d;
    DdlTables tables;
    float rows = 0;
    TRY(m->analyze ? check_columns(d, rel, columns) : ST_OK);
    TRY(ddl_subtree(d, rel, LOCK_ACCESS_SHARE, &tables));
    for (uint32_t i = 1; i < tables.n; i++) {
        const TableScope scope = table_scope_begin(d);
        const CatRelation *leaf = tables.v[i];
        bool skips = !recurse || leaf->partitioning != NULL;
        TRY(skips ? ST_OK : try_lock(m, leaf->oid, leaf->name, LOCK_SHARE_UPDATE_EXCLUSIVE, &skips));
        if (!skips) {
            TRY(ddl_open_oid(d, leaf->oid, LOCK_SHARE_UPDATE_EXCLUSIVE, &leaf));
            TRY(may_maintain(d, leaf, m->vacuum) ? maintain_table(m, leaf, columns) : ST_OK);
            TRY(ddl_again(d, leaf->oid, &leaf));
        }
        rows += leaf->partitioning == NULL && leaf->stat_rows > 0 ? leaf->stat_rows : 0;
        table_scope_end(d, scope);
    }
    if (!m->analyze) {
        return ST_OK;
    }
    table_counts_analyzed(d->s, rel->oid, 0, columns->count == 0); /* its rows are live in its partitions */
    return catalog_set_statistics(d->cx, d->v, rel->oid, 0, rows);
}

/* Tables may be dropped while we come to them. */
static Status maintain_one(void *arg, Oid oid)
{
    const Maintenance *m = arg;
    Ddl *d = m->d;
    static const AstNames all_columns = {0};
    const CatRelation *rel = NULL;
    Status st = ddl_again(d, oid, &rel); /* whose table it is, before anybody waits for us */
    if (st == ST_OK && !may_maintain(d, rel, m->vacuum)) {
        return ST_OK;
    }
    const LockMode mode = m->analyze ? LOCK_SHARE_UPDATE_EXCLUSIVE : LOCK_ACCESS_SHARE;
    bool skips = false;
    st = st == ST_OK ? try_lock(m, oid, rel->name, mode, &skips) : st;
    if (skips) {
        return ST_OK;
    }
    st = st == ST_OK ? ddl_open_oid(d, oid, mode, &rel) : st;
    if (st == ST_UNDEFINED_TABLE) {
        err_clear(d->cx->err);
        return ST_OK;
    }
    TRY(st);
    return rel->partitioning != NULL ? maintain_partitioned(m, rel, &all_columns, false)
                                     : maintain_table(m, rel, &all_columns);
}

STATUS ddl_each_table(Ddl *d, Oid schema, Status (*fn)(void *arg, Oid table), void *arg)
{
    Tables t = {.schema = schema, .temp = d->v->temp, .oids = {.budget = d->cx->budget}};
    Status st = cat_scan(d->cx, d->v, CAT_pg_class, note_table, &t);
    for (size_t i = 0; st == ST_OK && i < t.oids.n; i++) {
        const TableScope scope = table_scope_begin(d);
        st = fn(arg, t.oids.v[i]);
        table_scope_end(d, scope);
    }
    VEC_DONE(&t.oids);
    return st;
}

/* ---- the statement ---- */

/* A snapshot of our own would hold up what is to go. */
Status maintain_purge(Ddl *d, bool to_the_end)
{
    uint64_t left;
    txn_statement_end(d->v->txn);
    Store *store = txn_store(catalog_txns(d->v->catalog));
    Status st = to_the_end ? wal_wait(d->cx, store, wal_end(store)) : ST_OK; /* versions stay until their commit is durable */
    st = st == ST_OK ? txn_purge(d->cx, catalog_txns(d->v->catalog), &left) : st;
    txn_statement(d->v->txn);
    return st;
}

/* From version 18 on, the children of a table that is named without ONLY are maintained too. */
static Status maintain_children(const Maintenance *m, const CatRelation *rel, const AstNames *columns)
{
    Ddl *d = m->d;
    DdlTables tables;
    TRY(ddl_subtree(d, rel, LOCK_ACCESS_SHARE, &tables));
    for (uint32_t i = 1; i < tables.n; i++) {
        const TableScope scope = table_scope_begin(d);
        const CatRelation *child = tables.v[i];
        bool skips = !may_maintain(d, child, m->vacuum);
        if (!skips) {
            TRY(try_lock(m, child->oid, child->name, LOCK_SHARE_UPDATE_EXCLUSIVE, &skips));
        }
        if (!skips) {
            TRY(ddl_open_oid(d, child->oid, LOCK_SHARE_UPDATE_EXCLUSIVE, &child));
            TRY(maintain_table(m, child, columns));
        }
        table_scope_end(d, scope);
    }
    return ST_OK;
}

static Status maintain_named(const Maintenance *m, const AstVacuumStmt *q, const AstVacuumRelation *r)
{
    Ddl *d = m->d;
    const CatRelation *rel = NULL;
    bool skips = false;
    if (r->columns.count > 0 && !m->analyze) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED,
                        "ANALYZE option must be specified when a column list is provided");
    }
    if (m->skip_locked) {
        TRY(try_lock_named(m, r->relation, &skips));
    }
    if (!skips) {
        TRY(ddl_open_owned(d, r->relation, LOCK_SHARE_UPDATE_EXCLUSIVE, &rel));
    }
    if (skips || !may_maintain(d, rel, q->is_vacuum)) {
        return ST_OK;
    }
    if (rel->partitioning != NULL) {
        return maintain_partitioned(m, rel, &r->columns, r->relation->inherit);
    }
    TRY(maintain_table(m, rel, &r->columns));
    const bool with_children = rel->n_children > 0 && r->relation->inherit && d->s->facts.postgres_version >= 18;
    return with_children ? maintain_children(m, rel, &r->columns) : ST_OK;
}

static Status run_listed(const Maintenance *m, const AstVacuumStmt *q)
{
    for (uint32_t i = 0; i < q->relations.count; i++) {
        const TableScope scope = table_scope_begin(m->d);
        TRY(maintain_named(m, q, AST_CAST(q->relations.items[i], VacuumRelation, VACUUM_RELATION)));
        table_scope_end(m->d, scope);
    }
    return ST_OK;
}

Status maintain_analyze(Ddl *d, const CatRelation *rel)
{
    return maintain_table(&(Maintenance){.d = d, .analyze = true}, rel, &(AstNames){0});
}

Status step_maintain(Ddl *d, const CatRelation *table, const uint32_t *args, uint32_t n_args)
{
    const Maintenance m = {d, (args[0] & DOES_VACUUM) != 0, (args[0] & DOES_ANALYZE) != 0,
                           (args[0] & SKIPS_LOCKED) != 0, (args[0] & DOES_FREEZE) != 0};
    const AstNames columns = {ARENA_ARRAY(d->cx->arena, Str, n_args), n_args - 1};
    bool skips = false;
    if ((args[0] & DOES_COMPACT) != 0) {
        return compact_here(d, table->oid, m.skip_locked);
    }
    TRY(columns.items != NULL ? ST_OK : ctx_nomem(d->cx, n_args * sizeof(Str)));
    for (uint32_t i = 1; i < n_args; i++) {
        TRY(args[i] >= 1 && args[i] <= table->n_columns ? ST_OK : tape_diverged(d->cx));
        columns.items[i - 1] = str_from(table->columns[args[i] - 1].name);
    }
    TRY(m.vacuum ? maintain_purge(d, m.freeze) : ST_OK);
    TRY(m.analyze ? try_lock(&m, table->oid, table->name, LOCK_SHARE_UPDATE_EXCLUSIVE, &skips) : ST_OK);
    TRY(m.analyze && !skips ? ddl_open_oid(d, table->oid, LOCK_SHARE_UPDATE_EXCLUSIVE, &table) : ST_OK);
    return skips ? ST_OK : maintain_table(&m, table, &columns);
}

static Status check_options(Ddl *d, const AstVacuumStmt *q, const MaintainOptions *o)
{
    if (o->limits_buffers && o->full && !o->analyze) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "BUFFER_USAGE_LIMIT cannot be specified for VACUUM FULL");
    }
    if (o->only_database_stats && (q->relations.count > 0 || o->analyze || o->freeze || o->full || o->skip_locked)) {
        return ddl_fail(d, -1, ST_FEATURE_NOT_SUPPORTED, "ONLY_DATABASE_STATS cannot be specified with %s",
                        q->relations.count > 0 ? "a list of tables" : "other VACUUM options");
    }
    return ST_OK;
}

/* The purge has covered the catalogs too. Monitors look for that in last_vacuum. */
static Status count_catalog_vacuum(void *arg, Ctx *cx, const CatRow *row)
{
    Ddl *d = arg;
    const Oid oid = cat_get_oid(&row->values[pg_class_oid]);
    (void)cx;
    if (oid < OID_FIRST_NORMAL && cat_plain_kind((char)row->values[pg_class_relkind].u8) == 'r') {
        table_counts_vacuumed(d->s, oid);
    }
    return ST_OK;
}

static Status run_database(Maintenance *m)
{
    Ddl *d = m->d;
    TRY(ddl_each_table(d, 0, maintain_one, m));
    return m->vacuum ? cat_scan(d->cx, d->v, CAT_pg_class, count_catalog_vacuum, d) : ST_OK;
}

/* There are no TOAST tables and no figures of a database to update, so PROCESS_MAIN off and ONLY_DATABASE_STATS leave nothing to vacuum. */
Status maintain_vacuum(Ddl *d, const AstVacuumStmt *q)
{
    MaintainOptions o = {.analyze = !q->is_vacuum, .process_main = true};
    d->maintains = true;
    if (q->is_vacuum) {
        TRY(session_prevent_block(d->s, "VACUUM"));
    }
    for (uint32_t i = 0; i < q->options.count; i++) {
        TRY(read_vacuum_option(d, AST_CAST(q->options.items[i], DefElem, DEF_ELEM), q->is_vacuum, &o));
    }
    TRY(check_options(d, q, &o));
    const bool vacuums = q->is_vacuum && o.process_main && !o.only_database_stats;
    if (vacuums) {
        TRY(o.full ? compact_tables(d, q, o.skip_locked) : ST_OK);
        TRY(maintain_purge(d, o.freeze || o.full));
    }
    Maintenance m = {d, vacuums, o.analyze, o.skip_locked, vacuums && (o.freeze || o.full)};
    if (o.only_database_stats) {
        return ST_OK;
    }
    return q->relations.count > 0 ? run_listed(&m, q) : run_database(&m);
}
