/*
 * The checks of the stress workload can fail: each case makes the engine and the model differ, and expects the report.
 * A report ends the process, so each case runs in a child.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "access/btree/btree_node.h"
#include "os/sim/simdisk.h"
#include "txn/stress/stress_int.h"

typedef void Tamper(Stress *s, Ctx *cx);

static void tell_parent(void *pipe_end, const char *text)
{
    (void)!write(*(int *)pipe_end, text, strlen(text));
    exit(0); /* NOLINT(concurrency-mt-unsafe): _exit would write no coverage counts */
}

static void run_child(Tamper *tamper, int pipe_end)
{
    Budget budget;
    Error err;
    Ctx cx;
    SimDisk *disk = NULL;
    Vfs *vfs = NULL;
    StressConfig config;
    budget_init(&budget, "test", NULL, 0, 0);
    err_clear(&err);
    ctx_init(&cx, &err, &budget, NULL);
    stress_config(1, &config);
    config.threads = config.tables = 1;
    config.txns = 100;
    config.ddl = config.serializable = config.prepare = 0;
    Stress *s = stress_new(&config, &(StressSink){.arg = &pipe_end, .fail = tell_parent});
    ASSERT(s != NULL && simdisk_new(&budget, &err, &disk) == ST_OK && simdisk_vfs(disk, &err, &vfs) == ST_OK);
    ASSERT(stress_open(s, vfs, &budget, NULL, true, 0) == ST_OK);
    stress_run(s);
    ASSERT(stress_verify(s) == ST_OK);
    tamper(s, &cx);
    tell_parent(&pipe_end, stress_verify(s) == ST_OK ? "nothing was found" : "an error without a report");
}

static void expect_report(Tamper *tamper, const char *beginning)
{
    char text[1024] = "";
    int ends[2];
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(fflush(stdout), 0);
    const pid_t child = fork();
    if (child == 0) {
        run_child(tamper, ends[1]);
    }
    assert_true(child > 0 && close(ends[1]) == 0);
    assert_true(read(ends[0], text, sizeof text - 1) >= 0);
    assert_true(close(ends[0]) == 0 && waitpid(child, NULL, 0) == child);
    text[strlen(beginning)] = '\0';
    assert_string_equal(text, beginning);
}

/* Gives each row of the model another value, either as its present version or as one that is still to come. */
static void change_model(Stress *s, bool in_future)
{
    model_lock(&s->model);
    const ModelTable *table = model_table(&s->model, s->tables[0]->ref.id.v, false);
    for (size_t i = 0; i < table->rows.n; i++) {
        ModelRow *row = table->rows.v[i];
        ModelVersion *v = model_alloc(&s->model, sizeof *v);
        *v = *row->newest;
        v->older = row->newest;
        v->ts = in_future ? UINT64_MAX / 2 : v->ts;
        v->row.s_seed++;
        row->newest = v;
    }
    model_unlock(&s->model);
}

static void other_values(Stress *s, Ctx *cx)
{
    (void)cx;
    change_model(s, false);
}

/* To the model, each update now overwrites a commit that it has not seen. */
static void lost_updates(Stress *s, Ctx *cx)
{
    (void)cx;
    change_model(s, true);
    stress_run(s);
}

/* Only the verifier reads that field of an open tree. */
static void broken_index(Stress *s, Ctx *cx)
{
    BufFrame *frame = NULL;
    const PageId root = btree_ref(s->tables[0]->index[INDEX_A].tree).root;
    ASSERT(buf_fix(cx, txn_store(s->ts), root, OBJ_NONE, LATCH_EXCLUSIVE, &frame) == ST_OK);
    buf_page(frame)[PAGE_HEADER_BYTES + offsetof(NodeHeader, object_header)] ^= 1;
    buf_unfix(frame);
}

static void a_wrong_row_is_reported(void **state)
{
    (void)state;
    expect_report(other_values, "verifying scan");
}

static void a_lost_update_is_reported(void **state)
{
    (void)state;
    expect_report(lost_updates, "a false answer (ok)");
}

static void a_broken_index_is_reported(void **state)
{
    (void)state;
    expect_report(broken_index, "the verifier");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_wrong_row_is_reported),
        cmocka_unit_test(a_lost_update_is_reported),
        cmocka_unit_test(a_broken_index_is_reported),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
