/*
 * tests/lib/glibc/probe.c: loads the libraries that its arguments name, tries what tools/package/glibc_compat.c replaces,
 * and prints the version of the glibc that it runs with.
 */
#include <dlfcn.h>
#include <gnu/libc-version.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unwind.h>

static _Unwind_Reason_Code count_frame(struct _Unwind_Context *context, void *frames)
{
    (void)context;
    ++*(int *)frames;
    return _URC_NO_REASON;
}

int main(int argc, char **argv)
{
    uint32_t words[2][4] = {{arc4random(), arc4random()}}, zeros[4] = {0};
    int frames = 0;
    for (int i = 1; i < argc; i++) {
        if (dlopen(argv[i], RTLD_NOW) == NULL) {
            puts(dlerror());
            return 1;
        }
    }
    arc4random_buf(words[1], sizeof words[1]);
    _Unwind_Backtrace(count_frame, &frames); /* through main, glibc and _start */
    puts(gnu_get_libc_version());
    return frames < 3 || memcmp(words[0], zeros, sizeof zeros) == 0 || memcmp(words[1], zeros, sizeof zeros) == 0;
}
