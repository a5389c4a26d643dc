/*
 * Faults for planted.py. Linked into the program with --wrap, it fails an assertion at the n-th call of a function, in the
 * name of a file that has the function or calls it. The test writes the function and n into the file RDB_FAULT_PLAN.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "copy/copy_int.h"
#include "grpc/frame.h"
#include "http/http_int.h"
#include "contrib/pgvector/index/ivf_int.h"
#include "parquet/thrift_int.h"
#include "pgwire/pgwire.h"
#include "plpgsql/run.h"
#include "sources/table_int.h"
#include "txn/freeze/freeze_extent.h"

typedef struct FaultPlan {
    _Atomic int32_t calls_left;
    char function[60];
} FaultPlan;

static FaultPlan *plan;

static __attribute__((constructor)) void map_plan(void)
{
    const char *path = getenv("RDB_FAULT_PLAN"); /* NOLINT(concurrency-mt-unsafe) */
    const int fd = path != NULL ? open(path, O_RDWR | O_CLOEXEC) : -1;
    if (fd >= 0) {
        plan = mmap(NULL, sizeof *plan, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        ASSERT(plan != MAP_FAILED);
        (void)close(fd);
    }
}

static void maybe_fail(const char *function, const char *file)
{
    if (plan != NULL && atomic_load(&plan->calls_left) > 0 && strcmp(plan->function, function) == 0 &&
        atomic_fetch_sub(&plan->calls_left, 1) == 1) {
        rdb_assert_failed("planted", file, 1, function);
    }
}

/* NOLINTBEGIN(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp): the linker chooses these names. */
#define WRAP(file, result, name, parameters, ...)                                                                      \
    typeof(name) __real_##name, __wrap_##name;                                                                         \
    result __wrap_##name parameters                                                                                    \
    {                                                                                                                  \
        maybe_fail(#name, "../src/" file);                                                                             \
        return __real_##name(__VA_ARGS__);                                                                             \
    }
WRAP("plpgsql/site.c", Status, pl_site, (PlRun * run, const PlExpr *e, PlSite **out), run, e, out)
WRAP("plpgsql/value.c", Status, pl_assign_row, (PlRun * run, const PlTarget *to, const PlRow *row), run, to, row)
WRAP("copy/copy_from.c", uint32_t, copy_line_fields,
     (const CopyLines *l, Str line, bool escapes, char *room, CopyField *fields, uint32_t max, bool *out), l, line,
     escapes, room, fields, max, out)
WRAP("parquet/thrift.c", Str, thrift_binary, (ThriftField * f), f)
WRAP("sources/reader.c", Status, file_table_next, (SourceReader * r, SourcePredicates hints, Chunk **out), r, hints,
     out)
WRAP("contrib/pgvector/index/stored.c", Status, stored_codes,
     (Ctx * cx, const Ivf *x, uint64_t id, ListCodes *codes, bool *out), cx, x, id, codes, out)
WRAP("contrib/pgvector/index/stored.c", Status, stored_list_ids, (Ctx * cx, const Ivf *x, Tids *out), cx, x, out)
WRAP("pgwire/pgwire_frame.c", Status, wire_next, (WireIn * in, Error *err, WireFrame *out), in, err, out)
WRAP("net/outq.c", Status, outq_commit, (OutQueue * q, Lsn gate, Error *err), q, gate, err)
WRAP("http/websocket.c", size_t, connection_read_socket, (Connection * c, char *p, size_t room), c, p, room)
WRAP("http/link.c", Str, link_next_output, (HttpExchange * x, size_t max), x, max)
WRAP("http/answer.c", StrBuf *, http_out, (HttpExchange * x), x)
WRAP("grpc/frame.c", Status, frame_read, (Ctx * cx, FrameReader *r, size_t max, Str *out), cx, r, max, out)
WRAP("txn/freeze/freeze_extent.c", Status, freeze_extent,
     (Ctx * cx, StoreObject *o, uint32_t start, const FreezeRule *rule, bool *out), cx, o, start, rule, out)
/* NOLINTEND(bugprone-reserved-identifier, cert-dcl37-c, cert-dcl51-cpp) */
