/*
 * Faults for test_failures.py. Linked into the program with --wrap, it makes input and output functions fail on
 * certain values: `'fault: assertion'::date` fails an assertion of the types module.
 *
 * Assertions are contained as in a release build, unless the environment has RDB_TEST_BUILD_DEFAULT.
 */
#include <signal.h>
#include <stdlib.h>

#include "os/thread.h"
#include "types/func.h"

/* NOLINTBEGIN(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp): the linker chooses these names. */
bool __real_guard_is_enabled(void);
bool __wrap_guard_is_enabled(void);
typeof(type_in) __real_type_in, __wrap_type_in;
typeof(type_out) __real_type_out, __wrap_type_out;

enum { FAULTY_DATE = 1234 }; /* 2003-05-19, in days since 2000 */

[[noreturn]] static void fail_in(const char *file)
{
    rdb_assert_failed("injected", file, 1, "fault");
}

static __attribute__((noinline)) int overflow_stack(volatile const char *above, bool goes_on)
{
    volatile char frame[512] = {*above};
    return goes_on ? overflow_stack(frame, frame[1] == 0) + frame[0] : 0;
}

static __attribute__((noinline, no_sanitize("undefined"))) void write_nowhere(void)
{
    volatile int *volatile nowhere = NULL;
    *nowhere = 1; /* NOLINT(clang-analyzer-core.NullDereference) */
}

static void fault(Str name)
{
    if (str_eq(name, STR_LIT("assertion"))) {
        fail_in("../src/types/io.c");
    } else if (str_eq(name, STR_LIT("assertion of storage"))) {
        fail_in("../src/storage/buf.c");
    } else if (str_eq(name, STR_LIT("assertion under a mutex"))) {
        Mutex mutex;
        mutex_init(&mutex, RANK_LEAF);
        mutex_lock(&mutex);
        fail_in("../src/types/io.c");
    } else if (str_eq(name, STR_LIT("null pointer"))) {
        write_nowhere();
    } else if (str_eq(name, STR_LIT("stack overflow"))) {
        (void)overflow_stack("", true);
    } else if (str_eq(name, STR_LIT("abort"))) {
        abort();
    } else {
        (void)raise((int)strtol(name.p, NULL, 10));
    }
}

bool __wrap_guard_is_enabled(void)
{
    return getenv("RDB_TEST_BUILD_DEFAULT") == NULL || __real_guard_is_enabled(); /* NOLINT(concurrency-mt-unsafe) */
}

Status __wrap_type_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out)
{
    const Str prefix = STR_LIT("fault: ");
    if (t->oid == OID_DATE && text.len > prefix.len && str_eq((Str){text.p, prefix.len}, prefix)) {
        fault((Str){text.p + prefix.len, text.len - prefix.len});
    }
    return __real_type_in(fx, t, text, heap, out);
}

Status __wrap_type_out(FnCtx *fx, const ValueType *t, const void *value, StrBuf *out)
{
    if (t->oid == OID_DATE && *(const int32_t *)value == FAULTY_DATE) {
        fail_in("../src/types/io.c");
    }
    return __real_type_out(fx, t, value, out);
}
/* NOLINTEND(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp) */
