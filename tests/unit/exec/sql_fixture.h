/*
 * SQL on a real engine, without a session: parse, bind, plan, execute; rows as text.
 *
 *     Sql *s = *state;
 *     sql_table(s, "t", "a int", "b text", NULL);
 *     sql_index(s, "t", "t_a", true, "a", NULL);
 *     sql_fill(s, "t", "select i, 'row ' || i from generate_series(1, 3) i");
 *     EXPECT(s, "select * from t where a > 1", "2|row 2\n3|row 3\n");
 *     EXPECT_ERROR(s, "select 1 / 0", "22012");
 *
 * Each call is a transaction of its own unless sql_begin .. sql_commit stand around. What differs between hostile runs (vector size,
 * memory, spilling, kinds of plans) is in Sql and may be changed between statements.
 */
#ifndef RDB_TEST_EXEC_SQL_FIXTURE_H
#define RDB_TEST_EXEC_SQL_FIXTURE_H

#include "../catalog/fixture.h"

#include "bind/bind.h"
#include "exec/exec.h"
#include "parse/parse.h"

typedef struct Sql {
    Fixture f;
    Registry registry;
    BindIndexEnv index_env;
    CatView view;
    BindCatalog catalog;
    PlanSettings plan;
    const ExprParam *params; /* $1.. */
    const Oid *param_types;
    uint32_t n_params;
    uint32_t vector_size;
    size_t work_mem_bytes;
    bool all_hashes_equal, spill_always;
    ExecParallel parallel;
    /* How a chunk is fetched: exec_next, unless a test wants something to happen around it. */
    Status (*next)(Exec *e, Chunk **out_chunk, ExecAnswer *out_answer);
    uint32_t stop_after; /* chunks after which an execution is given up; 0 = never */
    bool in_transaction;
    uint64_t rows_changed; /* by the last statement */
} Sql;

static inline void sql_sizes(void *arg, const CatRelation *r, double *out_pages, double *out_rows)
{
    (void)arg;
    *out_pages = r->table == NULL ? 1 : object_page_count(txn_table_object(r->table));
    *out_rows = *out_pages * 100;
}

/* ---- transactions ---- */

static inline void sql_begin(Sql *s, TxnIsolation isolation)
{
    Txn *t;
    OK(&s->f, txn_begin(&s->f.cx, s->f.ts, isolation, false, 1, &t));
    catalog_view_begin(&s->view, t);
    s->in_transaction = true;
}

static inline void sql_end(Sql *s, bool commit_it)
{
    Lsn gate;
    if (commit_it) {
        OK(&s->f, catalog_commit(&s->f.cx, &s->view, &gate));
    } else {
        Error first;
        err_copy(&first, &s->f.err);
        err_clear(&s->f.err);
        OK(&s->f, catalog_abort(&s->f.cx, &s->view));
        err_copy(&s->f.err, &first);
    }
    s->in_transaction = false;
}

/* ---- running ---- */

static inline void sql_row_text(Sql *s, const Chunk *c, uint32_t row, const LogicalColumns *columns,
                                const ValueType *types, StrBuf *out)
{
    FnCtx fx = {.cx = &s->f.cx, .arena = &s->f.arena, .facts = &session_facts_default};
    for (uint32_t i = 0; i < columns->n; i++) {
        const Vector *v = &c->columns[i];
        strbuf_puts(out, i > 0 ? "|" : "");
        if (vec_is_null(v, row)) {
            strbuf_puts(out, "NULL");
        } else {
            OK(&s->f, type_out(&fx, &types[i], vec_at(v, row), out));
        }
    }
    strbuf_putc(out, '\n');
}

/* What to do with the chunks of a result; NULL: nothing. */
typedef void SqlSink(Sql *s, void *arg, const PhysicalPlan *plan, const Chunk *chunk);

static inline Status sql_execute(Sql *s, PhysicalPlan *plan, SqlSink *sink, void *arg)
{
    ExecEnv env = {
        .cx = &s->f.cx,
        .txn = s->view.txn,
        .registry = &s->registry,
        .facts = &session_facts_default,
        .params = s->params,
        .n_params = s->n_params,
        .work_mem_bytes = s->work_mem_bytes,
        .vector_size = s->vector_size,
        .all_hashes_equal = s->all_hashes_equal,
        .spill_always = s->spill_always,
        .vfs = s->f.vfs,
        .parallel = s->parallel,
    };
    Exec *e = NULL;
    Status st = exec_start(&env, plan, &e);
    for (uint32_t chunks = 1; st == ST_OK; chunks++) {
        Chunk *c;
        ExecAnswer answer;
        st = s->next(e, &c, &answer);
        if (st != ST_OK || answer == EXEC_DONE) {
            break;
        }
        assert_int_equal(answer, EXEC_OUTPUT);
        if (sink != NULL) {
            sink(s, arg, plan, c);
        }
        if (chunks == s->stop_after) {
            break;
        }
    }
    s->rows_changed = st == ST_OK ? exec_rows_changed(e) : 0;
    exec_free(e);
    return st;
}

/* One statement, in the transaction that there is. */
static inline Status sql_statement(Sql *s, const char *sql, SqlSink *sink, void *arg)
{
    Ctx *cx = &s->f.cx;
    AstStmtList *list;
    LogicalStatement *l;
    PhysicalPlan *plan;
    BindEnv env = {
        .catalog = &s->catalog,
        .registry = &s->registry,
        .facts = &session_facts_default,
        .text = sql,
        .text_len = strlen(sql),
        .param_types = s->param_types,
        .n_params = s->n_params,
    };
    txn_statement(s->view.txn);
    Status st = parse_sql(NULL, cx, sql, strlen(sql), &list);
    if (st != ST_OK || (st = bind_statement(cx, &env, list->items[0].stmt, &l)) != ST_OK) {
        return st;
    }
    const PlanStatistics statistics = {.relation = sql_sizes, .snapshot = txn_snapshot_ts(s->view.txn)};
    st = plan_statement(cx, l, &s->plan, &statistics, &s->registry, &plan);
    if (st == ST_OK) {
        st = sql_execute(s, plan, sink, arg);
        plan_release(plan);
    }
    logical_release(&s->catalog, l);
    return st;
}

static inline Status sql_run(Sql *s, const char *sql, SqlSink *sink, void *arg)
{
    bool own = !s->in_transaction;
    err_clear(&s->f.err);
    if (own) {
        sql_begin(s, TXN_READ_COMMITTED);
    }
    Status st = sql_statement(s, sql, sink, arg);
    if (own) {
        sql_end(s, st == ST_OK);
        arena_reset(&s->f.arena);
    }
    return st;
}

static inline void sql_text_sink(Sql *s, void *arg, const PhysicalPlan *plan, const Chunk *c)
{
    for (uint32_t i = 0; i < chunk_rows(c); i++) {
        sql_row_text(s, c, sel_row(c->sel, i), &plan->output, plan->root->types, arg);
    }
}

static inline void sql_expect(Sql *s, const char *sql, const char *rows, const char *file, int line)
{
    StrBuf text;
    strbuf_init(&text, &s->f.root);
    Status st = sql_run(s, sql, sql_text_sink, &text);
    if (st != ST_OK || strcmp(text.p, rows) != 0) {
        fprintf(stderr, "%s:%d: %s\n%s %s\n--- is\n%s--- should be\n%s", file, line, sql, status_name(st),
                st != ST_OK ? s->f.err.message : "", text.p, rows);
        fail();
    }
    strbuf_done(&text);
}
#define EXPECT(s, sql, rows) sql_expect(s, sql, rows, __FILE__, __LINE__)

static inline void sql_expect_error(Sql *s, const char *sql, const char *sqlstate, const char *file, int line)
{
    Status st = sql_run(s, sql, NULL, NULL);
    if (st == ST_OK || strcmp(s->f.err.sqlstate, sqlstate) != 0) {
        fprintf(stderr, "%s:%d: %s\n%s %s, should be %s\n", file, line, sql,
                st == ST_OK ? "no error" : s->f.err.sqlstate, st != ST_OK ? s->f.err.message : "", sqlstate);
        fail();
    }
}
#define EXPECT_ERROR(s, sql, sqlstate) sql_expect_error(s, sql, sqlstate, __FILE__, __LINE__)

/* ---- tables ---- */

static inline CatRelation *sql_relation(Sql *s, const char *name)
{
    CatRelation *r;
    OK(&s->f, catalog_open_relation(&s->f.cx, &s->view, (Str){0}, str_from(name), LOCK_ROW_EXCLUSIVE, &r));
    return r;
}

/* Columns as "name type", "name type not null"; NULL after the last. */
__attribute__((sentinel)) static inline void sql_table(Sql *s, const char *name, ...)
{
    Ctx *cx = &s->f.cx;
    CatColumnNew columns[32];
    unsigned n = 0;
    Oid oid;
    va_list ap;
    va_start(ap, name);
    for (const char *c; (c = va_arg(ap, const char *)) != NULL; n++) {
        const char *type = strchr(c, ' ') + 1;
        const char *not_null = strstr(type, " not null");
        size_t len = not_null != NULL ? (size_t)(not_null - type) : strlen(type);
        AstTypeName *t;
        ValueType v;
        BindEnv env = {.catalog = &s->catalog, .registry = &s->registry, .facts = &session_facts_default};
        OK(&s->f, parse_type_name(NULL, cx, arena_strndup(&s->f.arena, type, len), len, &t));
        OK(&s->f, bind_type(cx, &env, t, &v));
        columns[n] = (CatColumnNew){
            .name = {c, (size_t)(type - 1 - c)}, .type = v.oid, .typmod = v.typmod, .not_null = not_null != NULL};
    }
    va_end(ap);
    sql_begin(s, TXN_READ_COMMITTED);
    txn_statement(s->view.txn);
    OK(&s->f, catalog_create_table(cx, &s->view, OID_PUBLIC, str_from(name), columns, n, &oid));
    sql_end(s, true);
}

/* Columns as "name", "name desc"; NULL after the last. The table is empty. */
__attribute__((sentinel)) static inline void sql_index(Sql *s, const char *table, const char *name, int unique, ...)
{
    CatKeyColumn keys[8] = {0};
    CatIndexNew x = {.name = str_from(name), .unique = unique != 0, .columns = keys};
    Oid oid;
    va_list ap;
    sql_begin(s, TXN_READ_COMMITTED);
    txn_statement(s->view.txn);
    CatRelation *r = sql_relation(s, table);
    va_start(ap, unique);
    for (const char *c; (c = va_arg(ap, const char *)) != NULL; x.n_keys = x.n_columns = (uint16_t)(x.n_keys + 1)) {
        CatKeyColumn *k = &keys[x.n_keys];
        size_t len = strcspn(c, " ");
        k->desc = k->nulls_first = c[len] != '\0';
        for (unsigned i = 0; i < r->n_columns; i++) {
            if (strlen(r->columns[i].name) == len && memcmp(r->columns[i].name, c, len) == 0) {
                k->attnum = r->columns[i].attnum;
            }
        }
        assert_int_not_equal(k->attnum, 0);
    }
    va_end(ap);
    OK(&s->f, catalog_create_index(&s->f.cx, &s->view, r->oid, &x, &oid));
    catalog_release(r);
    sql_end(s, true);
}

/* On an int4 expression, partial when `predicate` is not empty. The table is empty. */
static inline void sql_computed_index(Sql *s, const char *table, const char *name, int unique, const char *expression,
                                      const char *predicate)
{
    static const char *const names[] = {"expr"};
    const CatKeyColumn key = {.type = value_type_of(OID_INT4)};
    const CatIndexNew x = {.name = str_from(name),
                           .unique = unique != 0,
                           .columns = &key,
                           .names = names,
                           .n_columns = 1,
                           .n_keys = 1,
                           .expressions = str_from(expression),
                           .predicate = str_from(predicate)};
    Oid oid;
    sql_begin(s, TXN_READ_COMMITTED);
    txn_statement(s->view.txn);
    CatRelation *r = sql_relation(s, table);
    OK(&s->f, catalog_create_index(&s->f.cx, &s->view, r->oid, &x, &oid));
    catalog_release(r);
    sql_end(s, true);
}

static inline void sql_fill_sink(Sql *s, void *arg, const PhysicalPlan *plan, const Chunk *c)
{
    const CatRelation *r = arg;
    Ctx *cx = &s->f.cx;
    HeapValue row[32];
    StrBuf key;
    CatKeys keys;
    strbuf_init(&key, &s->f.root);
    OK(&s->f, catalog_keys_open(cx, r, &keys));
    ASSERT(plan->output.n == r->n_columns); /* the query delivers the table's columns, */
    for (uint32_t i = 0; i < chunk_rows(c); i++) {
        uint32_t at = sel_row(c->sel, i);
        Tid tid, other;
        for (uint32_t k = 0; k < r->n_columns; k++) {
            const Vector *v = &c->columns[k];
            ASSERT(v->phys == r->columns[k].value_type.phys); /* of their types: cast them */
            row[k] = heap_null();
            if (!vec_is_null(v, at)) {
                row[k].state = HEAP_PRESENT;
                memcpy(row[k].bytes, vec_at(v, at), phys_bytes((PhysType)v->phys));
            }
        }
        OK(&s->f, txn_insert(cx, s->view.txn, r->table, &r->shape, row, &tid));
        for (uint32_t k = 0; k < r->n_indexes; k++) {
            CatKeyKind kind;
            OK(&s->f, catalog_index_key(cx, &keys, k, row, &key, &kind));
            if (kind == CAT_KEY_ABSENT) {
                continue;
            }
            OK(&s->f, txn_index_insert(cx, s->view.txn, r->indexes[k].tree, r->table,
                                       (BTreeBytes){(const uint8_t *)key.p, (uint32_t)key.len}, tid, (BTreeBytes){0},
                                       kind == CAT_KEY_ALONE, &other));
        }
    }
    catalog_keys_close(&keys);
    strbuf_done(&key);
}

/* Inserts the rows of a query, whose columns are the table's, below INSERT: as fast as it gets. */
static inline void sql_fill(Sql *s, const char *table, const char *query)
{
    bool own = !s->in_transaction;
    if (own) {
        sql_begin(s, TXN_READ_COMMITTED);
    }
    txn_statement(s->view.txn);
    CatRelation *r = sql_relation(s, table);
    OK(&s->f, sql_run(s, query, sql_fill_sink, r));
    catalog_release(r);
    if (own) {
        sql_end(s, true);
    }
}

/* ---- setup ---- */

static inline int sql_setup(void **state)
{
    static const Oid path[] = {OID_PG_CATALOG, OID_PUBLIC};
    Sql *s = calloc(1, sizeof *s);
    fixture_open(&s->f);
    OK(&s->f, vfs_mkdir(s->f.vfs, "temp", &s->f.err));
    OK(&s->f, registry_init(&s->registry, &s->f.root, &s->f.err));
    s->index_env = (BindIndexEnv){&s->registry, &session_facts_default};
    catalog_set_binder(s->f.cat, bind_index_texts, &s->index_env, &session_facts_default);
    s->view = view_of(&s->f, OID_POSTGRES_DB);
    s->view.path = path;
    s->view.n_path = 2;
    s->catalog = bind_catalog(&s->view);
    s->plan = plan_settings_default;
    s->next = exec_next;
    s->vector_size = VECTOR_SIZE;
    s->work_mem_bytes = 4 << 20;
    *state = s;
    return 0;
}

static inline int sql_teardown(void **state)
{
    Sql *s = *state;
    if (s->in_transaction) { /* the test has failed */
        sql_end(s, false);
    }
    catalog_view_done(&s->view);
    registry_done(&s->registry);
    close_engine(&s->f, true);
    fixture_done(&s->f);
    free(s);
    return 0;
}

#endif
