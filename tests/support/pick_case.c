/*
 * tests/support/pick_case.c: linked into every cmocka program. RDB_CASE in the environment picks the cases whose names contain it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

__attribute__((constructor)) static void pick_case(void)
{
    static char pattern[256]; /* cmocka keeps the pointer */
    const char *part = getenv("RDB_CASE");
    if (part != NULL && *part != '\0') {
        (void)snprintf(pattern, sizeof pattern, "*%s*", part);
        cmocka_set_test_filter(pattern);
    }
}
