/*
 * A Valgrind tool that logs writes to shared cache lines, for sharing.py.
 *
 * It knows the last writer of each line. A thread takes part while it has a step (request.h). A line of the log is
 * "write STEP MOVED LOCKED FUNCTION...": whether another thread wrote the cache line last, whether the instruction is
 * locked, and the innermost functions.
 */
#define VGA_amd64 1
#define VGO_linux 1
#define VGP_amd64_linux 1
#include <pub_tool_basics.h>
#include <pub_tool_debuginfo.h>
#include <pub_tool_hashtable.h>
#include <pub_tool_libcprint.h>
#include <pub_tool_machine.h>
#include <pub_tool_mallocfree.h>
#include <pub_tool_stacktrace.h>
#include <pub_tool_threadstate.h>
#include <pub_tool_tooliface.h>

#include "request.h"

enum { LINE_BYTES = 64, FRAMES = 8 };

typedef struct Line {
    VgHashNode node; /* first; its key is the line's number */
    ThreadId writer;
    Bool is_shared; /* its writer has changed at some time */
} Line;

static VgHashTable *lines;
static UWord *steps; /* by thread */

static void log_write(ThreadId thread, Bool has_moved, UWord is_locked)
{
    Addr frames[FRAMES];
    const UInt n = VG_(get_StackTrace)(thread, frames, FRAMES, NULL, NULL, 0);
    VG_(printf)("write %lu %d %lu", steps[thread], has_moved, is_locked);
    for (UInt i = 0; i < n; i++) {
        const HChar *name = NULL;
        VG_(printf)(" %s", VG_(get_fnname)(VG_(current_DiEpoch)(), frames[i], &name) ? name : "_");
    }
    VG_(printf)("\n");
}

static void on_write(Addr address, UWord is_locked)
{
    const ThreadId thread = VG_(get_running_tid)();
    if (steps[thread] == STEP_NONE) {
        return;
    }
    Line *line = VG_(HT_lookup)(lines, address / LINE_BYTES);
    if (line == NULL) {
        line = VG_(malloc)("line", sizeof *line);
        *line = (Line){.node.key = address / LINE_BYTES, .writer = thread};
        VG_(HT_add_node)(lines, line);
    }
    const Bool has_moved = line->writer != thread;
    line->writer = thread;
    line->is_shared |= has_moved;
    if (steps[thread] != STEP_WARM_UP && (has_moved || (is_locked && line->is_shared))) {
        log_write(thread, has_moved, is_locked);
    }
}

static IRSB *instrument(VgCallbackClosure *closure, IRSB *in, const VexGuestLayout *layout,
                        const VexGuestExtents *extents, const VexArchInfo *host, IRType guest_word, IRType host_word)
{
    (void)closure, (void)layout, (void)extents, (void)host, (void)guest_word, (void)host_word;
    IRSB *out = deepCopyIRSBExceptStmts(in);
    for (Int i = 0; i < in->stmts_used; i++) {
        IRStmt *s = in->stmts[i];
        addStmtToIRSB(out, s);
        if (s->tag == Ist_Store || s->tag == Ist_CAS) {
            IRExpr *address = s->tag == Ist_CAS ? s->Ist.CAS.details->addr : s->Ist.Store.addr;
            IRExpr **args = mkIRExprVec_2(address, mkIRExpr_HWord(s->tag == Ist_CAS));
            addStmtToIRSB(out, IRStmt_Dirty(unsafeIRDirty_0_N(0, "on_write", VG_(fnptr_to_fnentry)(on_write), args)));
        }
    }
    return out;
}

static Bool on_request(ThreadId thread, UWord *args, UWord *out_result) /* NOLINT(readability-non-const-parameter) */
{
    if (args[0] != REQUEST_STEP) {
        return False;
    }
    steps[thread] = args[1];
    *out_result = 0;
    return True;
}

static void start(void)
{
    lines = VG_(HT_construct)("lines");
    steps = VG_(calloc)("steps", VG_N_THREADS, sizeof *steps);
}

static void finish(Int exit_code)
{
    (void)exit_code;
}

static void describe(void)
{
    VG_(details_name)("counter");
    VG_(details_description)("writes to shared cache lines");
    VG_(details_copyright_author)("RustDB developers");
    VG_(details_bug_reports_to)("RustDB developers");
    VG_(basic_tool_funcs)(start, instrument, finish);
    VG_(needs_client_requests)(on_request);
}

VG_DETERMINE_INTERFACE_VERSION(describe)
