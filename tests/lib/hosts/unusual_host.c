/*
 * A host program that does what a library cannot count on it to avoid: it closes its standard streams, limits the size
 * of files without ignoring SIGXFSZ, and unloads the library on a thread that then ends.
 *
 *     unusual_host LIBRARY DIR      the exit status is 0, or names the step that failed
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "rustdb.h"

#define CALL(name) ((__typeof__(name) *)dlsym(library, #name))

enum { NO_LIBRARY = 10, NO_ENGINE, NO_INSERT, STREAM_TAKEN, LIMIT_IGNORED, NO_THREAD, FILE_BYTES_MAX = 40 << 20 };

static void require(int holds, int status)
{
    if (!holds) {
        _Exit(status);
    }
}

static void *use_library(void *arg)
{
    char **argv = arg;
    rdb_error error;
    void *library = dlopen(argv[1], RTLD_NOW);
    require(library != NULL, NO_LIBRARY);
    rdb_engine *engine = CALL(rdb_open)(argv[2], NULL, &error);
    rdb_conn *conn = engine != NULL ? CALL(rdb_connect)(engine, NULL, NULL, &error) : NULL;
    require(conn != NULL, NO_ENGINE);
    require(CALL(rdb_exec)(conn, "create table t (v text); insert into t values (ln(2.0)::text)") >= 0, NO_INSERT);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        require(fcntl(fd, F_GETFD) < 0, STREAM_TAKEN);
    }
    const char *too_much = "alter table t alter v set storage external;"
                           "insert into t select repeat(g::text, 200000) from generate_series(100, 200) g";
    require(CALL(rdb_exec)(conn, too_much) < 0, LIMIT_IGNORED);
    CALL(rdb_disconnect)(conn);
    CALL(rdb_close)(engine);
    dlclose(library);
    return NULL;
}

int main(int argc, char **argv)
{
    pthread_t thread;
    const struct rlimit limit = {FILE_BYTES_MAX, FILE_BYTES_MAX};
    require(argc == 3 && setrlimit(RLIMIT_FSIZE, &limit) == 0, EXIT_FAILURE);
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        close(fd);
    }
    require(pthread_create(&thread, NULL, use_library, argv) == 0 && pthread_join(thread, NULL) == 0, NO_THREAD);
    return EXIT_SUCCESS;
}
