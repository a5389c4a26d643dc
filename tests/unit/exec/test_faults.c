/*
 * Every allocation of an execution fails once; executions are given up after any chunk, and go on elsewhere. Nothing may leak, and
 * what did not fail is right.
 */
#include "sql_fixture.h"

#include "os/crew.h"
#include "os/thread.h"

static const char *const statements[] = {
    "select * from t where a > 5 and b like '%1%'",
    "select b, ctid from t where a in (3, 500, 77)",
    "select x.a, t.b from (values (7), (40), (9999)) x(a) left join t on t.a = x.a",
    "select * from generate_series(1, 100) g, generate_series(1, 3) h where g % 7 = h",
    "select generate_series(1, a % 3), unnest(array['x', b]) from t where a < 10",
    "with w as (select a, b from t where a < 20) select * from w x, w y where x.a = y.a + 18",
    "with recursive r(n, s) as (select 1, 'x' union select n + 1, s || 'long text' from r where n < 9) select * from r",
    "select a, (select b from t u where u.a = t.a + 1), a in (select a + 3 from t) from t where a < 6",
    "select array(select b from t where a < x), x > all (select a from t where a < 3) from generate_series(1, 4) x",
    "select a from t limit 10 offset 3",
    "select * from wide order by b desc, a limit 2 offset 1",
    "select a, sum(a) over w, lag(b, 3, 'none') over w, max(b) over (order by a rows 30 preceding), ntile(3) over w "
    "from t where "
    "a < 60 window w as (partition by a % 2 order by a)",
    "select b, grouping(b) from t where a < 9 group by rollup (b) order by grouping(b), b fetch first 4 rows with ties",
    "/* by index */ select b from t where a = 5 or a between 100 and 400 or ctid = (select ctid from t where a = 9)",
    "/* by index */ select a, b from t union all select a, b from t where a > 3 order by a desc limit 9",
    "/* by index */ select x.a, y.b from t x join t y on y.a in (x.a, x.a + 1) order by x.a, y.b limit 40",
};

static void fill(Sql *s)
{
    s->plan.enable_hashjoin = false;
    sql_table(s, "t", "a int", "b text", NULL);
    sql_index(s, "t", "t_a", true, "a", NULL);
    sql_fill(s, "t", "select i, repeat('text ', i % 7) || i from generate_series(1, 600) i");
    sql_table(s, "wide", "a int", "b text", "c text", "d int", "e int", NULL);
    sql_fill(s, "wide", "select a, b, b, a, a from t");
}

static void sink(Sql *s, void *arg, const PhysicalPlan *plan, const Chunk *c)
{
    MemFault *fault = s->f.root.fault;
    s->f.root.fault = NULL;
    sql_text_sink(s, arg, plan, c);
    s->f.root.fault = fault;
}

/* Runs a statement, whose plan is made without faults, with the n-th allocation failing (and all later ones). */
static Status run_with_fault(Sql *s, const char *sql, int64_t n, bool persistent, StrBuf *out, bool *out_fired)
{
    static const PlanStatistics statistics = {.relation = sql_sizes};
    Ctx *cx = &s->f.cx;
    MemFault fault = {.countdown = -1, .persistent = persistent};
    AstStmtList *list;
    LogicalStatement *l;
    PhysicalPlan *plan;
    BindEnv env = {.catalog = &s->catalog,
                   .registry = &s->registry,
                   .facts = &session_facts_default,
                   .text = sql,
                   .text_len = strlen(sql)};
    err_clear(&s->f.err);
    sql_begin(s, TXN_READ_COMMITTED);
    txn_statement(s->view.txn);
    OK(&s->f, parse_sql(NULL, cx, sql, strlen(sql), &list));
    OK(&s->f, bind_statement(cx, &env, list->items[0].stmt, &l));
    s->plan.enable_seqscan = s->plan.enable_sort = strstr(sql, "by index") == NULL;
    OK(&s->f, plan_statement(cx, l, &s->plan, &statistics, &s->registry, &plan));
    strbuf_init(out, &s->f.disk_budget); /* not under the fault */
    s->f.root.fault = &fault;
    atomic_store(&fault.countdown, n);
    Status st = sql_execute(s, plan, sink, out);
    *out_fired = atomic_load(&fault.fired) > 0;
    atomic_store(&fault.countdown, -1);
    s->f.root.fault = NULL;
    plan_release(plan);
    logical_release(&s->catalog, l);
    sql_end(s, st == ST_OK);
    arena_reset(&s->f.arena);
    return st;
}

static void fail_each_allocation(Sql *s, const char *sql)
{
    StrBuf right;
    bool fired;
    OK(&s->f, run_with_fault(s, sql, -1, false, &right, &fired));
    const bool has_rows = strncmp(sql, "merge ", 6) != 0;
    assert_true((right.len > 0) == has_rows);
    fired = true;
    for (int64_t n = 1; fired; n++) {
        StrBuf text;
        Status st = run_with_fault(s, sql, n, n % 2 == 0, &text, &fired);
        if (st != (fired ? ST_OUT_OF_MEMORY : ST_OK) || (!fired && has_rows && strcmp(text.p, right.p) != 0)) {
            fprintf(stderr, "%s: allocation %d: %s\n", sql, (int)n, status_name(st));
            fail();
        }
        strbuf_done(&text);
    }
    strbuf_done(&right);
}

static void every_allocation_fails(void **state)
{
    Sql *s = *state;
    fill(s);
    for (size_t i = 0; i < ARRAY_LEN(statements); i++) {
        fail_each_allocation(s, statements[i]);
    }
}

/* Changes of a table whose indexes compute their keys; the verifier has the last word. */
static void computed_keys_meet_no_memory(void **state)
{
    Sql *s = *state;
    sql_table(s, "c", "a int", "b text", NULL);
    sql_computed_index(s, "c", "c_length", false, "length(b)", "");
    sql_computed_index(s, "c", "c_double", true, "(a * 2)", "(length(b) > 3)");
    sql_fill(s, "c", "select i, repeat('x', i) from generate_series(1, 30) i");
    fail_each_allocation(s, "update c set b = b || 'y' where a < 5 returning a");
    fail_each_allocation(s, "select a from c where a * 2 = 8 and length(b) > 3");
    fail_each_allocation(
        s, "with gone as (delete from c where a = 7 returning *) insert into c select * from gone returning a");
    check_store(&s->f);
}

static void merge_meets_no_memory(void **state)
{
    Sql *s = *state;
    sql_table(s, "c", "a int", "b text", NULL);
    sql_computed_index(s, "c", "c_length", false, "length(b)", "");
    sql_fill(s, "c", "select i, repeat('x', i) from generate_series(1, 30) i");
    fail_each_allocation(s,
                         "merge into c using generate_series(27, 33) i on a = i when matched and a % 3 = 1 then delete "
                         "when matched then update set b = b || 'y' when not matched then insert values (i, 'new')");
    check_store(&s->f);
}

static void long_values_meet_no_memory(void **state)
{
    Sql *s = *state;
    sql_table(s, "l", "a int", "b text", "c text", NULL);
    sql_fill(s, "l", "select i, repeat('b', i * 3000), repeat('c', 5000) from generate_series(1, 3) i");
    fail_each_allocation(s, "select c, length((select b from l m where m.a = l.a)) from l where b > 'bbbbb' order by -a");
    fail_each_allocation(s, "update l set a = a, c = c returning length(b), c");
    check_store(&s->f);
}

/* Where a worker, or the keeping of an answer, meets the failure, the statement may still succeed. Then it is right. */
static void workers_and_repeated_scans_meet_no_memory(void **state)
{
    static const char *const shared[] = {
        "select a % 50, count(*), count(distinct b), max(b) from t group by 1 order by 1",
        "select count(distinct b), sum(a) from t where a > 5",
        "select x.a % 3, count(y.b) from t x full join t y on y.a = x.a * 2 group by 1 order by 1",
        "select x.a, y.b from t x join t y on y.a + 1 = x.a * 9 order by 2 limit 5",
        ("select x.a / 2, count(y.b), max(x.b) from t x full join t y on y.a = x.a * 2 "
         "group by 1 having count(*) > 1 order by 1"),
        "select b from t where a < 30 except all select b from t where a > (select min(a) + 5 from t) order by 1",
        "select distinct a % 4 from t",
        "select (select max(u.a) from t u where u.b = t.b) from t where a < 7",
    };
    Sql *s = *state;
    fill(s);
    s->plan.enable_hashjoin = true;
    s->parallel = (ExecParallel){.helpers = 2, .helpers_of_engine = 2, .forced = true};
    OK(&s->f, crew_new(&s->f.disk_budget, &s->f.err, &s->parallel.crew));
    for (size_t i = 0; i < ARRAY_LEN(shared); i++) {
        StrBuf right;
        bool fired;
        OK(&s->f, run_with_fault(s, shared[i], -1, false, &right, &fired));
        fired = true;
        for (int64_t n = 1; fired; n += 1 + n / 64) {
            StrBuf text;
            const Status st = run_with_fault(s, shared[i], n, n % 2 == 0, &text, &fired);
            if (st == ST_OK) {
                assert_string_equal(text.p, right.p);
            } else {
                assert_true(fired && st == ST_OUT_OF_MEMORY);
            }
            strbuf_done(&text);
        }
        strbuf_done(&right);
    }
    crew_free(s->parallel.crew);
    s->parallel = (ExecParallel){0};
}

static void executions_are_given_up(void **state)
{
    Sql *s = *state;
    fill(s);
    s->vector_size = 3;
    for (size_t i = 0; i < ARRAY_LEN(statements); i++) {
        for (s->stop_after = 1; s->stop_after < 6; s->stop_after++) {
            OK(&s->f, sql_run(s, statements[i], NULL, NULL));
        }
    }
}

typedef struct Next {
    Exec *e;
    Chunk *chunk;
    ExecAnswer answer;
    Status status;
} Next;

static void next_here(void *arg)
{
    Next *n = arg;
    n->status = exec_next(n->e, &n->chunk, &n->answer);
}

static Status next_elsewhere(Exec *e, Chunk **out_chunk, ExecAnswer *out_answer)
{
    Next n = {.e = e};
    OsThread *t;
    if (os_thread_start("next", next_here, &n, NULL, &t) != ST_OK) {
        abort();
    }
    os_thread_join(t);
    *out_chunk = n.chunk;
    *out_answer = n.answer;
    return n.status;
}

/* Each chunk is made by another thread, as when a portal goes on after a pause. */
static void executions_go_on_elsewhere(void **state)
{
    Sql *s = *state;
    fill(s);
    s->vector_size = 16;
    for (size_t i = 0; i < ARRAY_LEN(statements); i++) {
        StrBuf here, elsewhere;
        strbuf_init(&here, &s->f.root);
        strbuf_init(&elsewhere, &s->f.root);
        s->next = exec_next;
        OK(&s->f, sql_run(s, statements[i], sql_text_sink, &here));
        s->next = next_elsewhere;
        OK(&s->f, sql_run(s, statements[i], sql_text_sink, &elsewhere));
        assert_string_equal(here.p, elsewhere.p);
        strbuf_done(&here);
        strbuf_done(&elsewhere);
    }
}

static _Atomic uint32_t interrupts;

static Status next_canceled(Exec *e, Chunk **out_chunk, ExecAnswer *out_answer)
{
    Status st = exec_next(e, out_chunk, out_answer);
    atomic_store(&interrupts, INTR_CANCEL);
    return st;
}

static void executions_are_canceled(void **state)
{
    Sql *s = *state;
    fill(s);
    s->vector_size = 2;
    s->next = next_canceled;
    s->f.cx.intr = &interrupts;
    for (size_t i = 0; i < ARRAY_LEN(statements); i++) {
        atomic_store(&interrupts, 0);
        sql_begin(s, TXN_READ_COMMITTED);
        Status st = sql_run(s, statements[i], NULL, NULL);
        atomic_store(&interrupts, 0);
        assert_int_equal(st, ST_QUERY_CANCELED);
        sql_end(s, false);
    }
    s->f.cx.intr = NULL;
}

/* What collects rows writes them to files, several times. */
static int spilling_setup(void **state)
{
    int failed = sql_setup(state);
    ((Sql *)*state)->work_mem_bytes = 1;
    ((Sql *)*state)->vector_size = 100;
    return failed;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(computed_keys_meet_no_memory, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(merge_meets_no_memory, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(long_values_meet_no_memory, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(every_allocation_fails, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(every_allocation_fails, spilling_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(executions_are_given_up, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(workers_and_repeated_scans_meet_no_memory, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(executions_go_on_elsewhere, sql_setup, sql_teardown),
        cmocka_unit_test_setup_teardown(executions_are_canceled, sql_setup, sql_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
