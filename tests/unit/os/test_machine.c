/*
 * Limits of memory and processors, read from trees of plain files that stand in for /proc and the cgroups.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "os/machine.h"
#include "os/thread.h"

enum { MB = 1 << 20 };

static void put(const char *root, const char *name, const char *text)
{
    char path[512];
    (void)snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *slash = strchr(path + strlen(root) + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        (void)mkdir(path, 0700);
        *slash = '/';
    }
    FILE *f = fopen(path, "we");
    assert_true(f != NULL && fputs(text, f) >= 0);
    assert_true(f != NULL && fclose(f) == 0);
}

static int setup(void **state)
{
    char *root = strdup("/tmp/rustdb-machine-XXXXXX");
    assert_non_null(mkdtemp(root));
    put(root, "proc/meminfo", "MemTotal:        1048576 kB\nMemFree: 1 kB\nMemAvailable:     524288 kB\n");
    *state = root;
    return 0;
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

static int teardown(void **state)
{
    const int rc = nftw(*state, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    free(*state);
    return rc;
}

static void expect(const char *root, uint64_t limit_mb, uint64_t available_mb, unsigned processors)
{
    Machine m;
    machine_find(&m, root);
    const MachineState state = machine_read(&m);
    assert_int_equal(state.physical_bytes, 1024 * MB);
    assert_int_equal(state.limit_bytes, limit_mb * MB);
    assert_int_equal(state.available_bytes, available_mb * MB);
    assert_int_equal(state.processors, processors < os_cpu_count() ? processors : os_cpu_count());
}

static void version_2_and_its_ancestors(void **state)
{
    const char *root = *state;
    put(root, "proc/self/cgroup", "0::/slice/db\n");
    put(root, "proc/self/mountinfo",
        "22 1 8:1 / / rw - ext4 /dev/vda rw\n30 22 0:26 / /my\\040cg rw shared:4 - cgroup2 cgroup2 rw\n");
    put(root, "my cg/slice/db/memory.max", "max\n");
    put(root, "my cg/slice/db/cpu.max", "max 100000\n");
    expect(root, 1024, 512, UINT32_MAX);
    put(root, "my cg/slice/memory.max", "419430400\n");
    put(root, "my cg/slice/memory.current", "314572800\n");
    put(root, "my cg/slice/memory.stat", "anon 1\ninactive_file 20971520\nactive_file 10485760\n");
    put(root, "my cg/cpu.max", "150000 100000\n");
    expect(root, 400, 130, 2);
    put(root, "my cg/slice/db/memory.high", "104857600\n");
    put(root, "my cg/slice/db/memory.current", "209715200\n");
    put(root, "my cg/slice/db/cpu.max", "1000 100000\n");
    expect(root, 100, 0, 1);
}

static void version_1_in_a_container(void **state)
{
    const char *root = *state;
    put(root, "proc/self/cgroup", "5:cpuset:/\n4:memory:/docker/a\n3:cpu,cpuacct:/docker/a\n0::/\n");
    put(root, "proc/self/mountinfo",
        "31 22 0:27 /docker/ab /other rw - cgroup cgroup rw,memory\n"
        "32 22 0:28 / /cpuset rw - cgroup cgroup rw,cpuset\n"
        "33 22 0:27 /docker/a /memory rw - cgroup cgroup rw,memory\n"
        "34 22 0:29 /docker/a /cpu rw - cgroup cgroup rw,cpu,cpuacct\n");
    put(root, "other/memory.limit_in_bytes", "1048576\n");
    put(root, "memory/memory.limit_in_bytes", "9223372036854771712\n");
    put(root, "cpu/cpu.cfs_quota_us", "-1\n");
    put(root, "cpu/cpu.cfs_period_us", "100000\n");
    expect(root, 1024, 512, UINT32_MAX);
    put(root, "memory/memory.stat", "hierarchical_memory_limit 314572800\n"); /* of an ancestor that is not mounted */
    expect(root, 300, 300, UINT32_MAX);
    put(root, "memory/memory.limit_in_bytes", "209715200\n");
    put(root, "memory/memory.usage_in_bytes", "104857600\n");
    put(root, "memory/memory.stat", "inactive_file 1\ntotal_inactive_file 52428800\n");
    put(root, "cpu/cpu.cfs_quota_us", "100000\n");
    expect(root, 200, 150, 1);
}

static void what_makes_no_sense_is_no_limit(void **state)
{
    const char *root = *state;
    expect(root, 1024, 512, UINT32_MAX);
    put(root, "proc/self/cgroup", "\n:\n0::/\n");
    put(root, "proc/self/mountinfo", " - \n1 2 - cgroup2\n\\\n30 22 0:26 / /cg rw - cgroup2 cgroup2 rw\n");
    put(root, "cg/memory.max", "");
    put(root, "cg/memory.high", "plenty");
    put(root, "cg/cpu.max", "5 0\n");
    expect(root, 1024, 512, UINT32_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(version_2_and_its_ancestors, setup, teardown),
        cmocka_unit_test_setup_teardown(version_1_in_a_container, setup, teardown),
        cmocka_unit_test_setup_teardown(what_makes_no_sense_is_no_limit, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
