/*
 * cli/main.c: the program `rustdb`.
 */
#include <stdio.h>

#include "cli/cli.h"
#include "os/process.h"

/*
 * jemalloc reads this, where it is linked: what idle connections have given back leaves the process within seconds, and blocks of up
 * to 64 KiB, which writing statements take for their scratch, come from a thread's own cache.
 */
extern const char *malloc_conf;
const char *malloc_conf = "background_thread:true,dirty_decay_ms:1000,muzzy_decay_ms:0,lg_tcache_max:16";

int main(int argc, char **argv)
{
    static Error err;
    if (os_check_processor(&err) != ST_OK) {
        fprintf(stderr, "rustdb: %s\n", err.message);
        return 1;
    }
    os_open_standard_streams();
    return cli_run(argc, argv);
}
