/*
 * sysinfo/wait_events.c: the names of wait events, and the rows of pg_wait_events.
 */
#include "sysinfo/wait_events.h"

#include "sysinfo/sysinfo_int.h"

const SysWaitEvent SYS_WAIT_EVENTS[WAIT_EVENTS] = {
    [WAIT_CLIENT] = {"Client", "ClientRead", "Waiting for the client to send"},
    [WAIT_LOCK_TABLE] = {"Lock", "relation", "Waiting for the lock on a relation"},
    [WAIT_LOCK_ROW] = {"Lock", "tuple", "Waiting in the queue of a row"},
    [WAIT_LOCK_TRANSACTION] = {"Lock", "transactionid", "Waiting for another transaction to end"},
    [WAIT_LOCK_OBJECT] = {"Lock", "object", "Waiting for the lock on an object other than a relation"},
    [WAIT_LOCK_ADVISORY] = {"Lock", "advisory", "Waiting for an advisory lock"},
    [WAIT_ROOM] = {"IPC", "WriteAdmission", "Waiting for room in the log, in the buffer pool or on disk"},
    [WAIT_LOG] = {"IO", "WALSync", "Waiting for the log to become durable"},
    [WAIT_CHECKPOINT] = {"IPC", "CheckpointDone", "Waiting for a checkpoint to end"},
    [WAIT_PAGE_READ] = {"IO", "DataFileRead", "Reading a page of the data file"},
    [WAIT_PAGE_WRITE] = {"IO", "DataFileWrite", "Writing a page of the data file"},
    [WAIT_UNDO_READ] = {"IO", "UndoFileRead", "Reading the undo file"},
    [WAIT_SPILL_READ] = {"IO", "BufFileRead", "Reading a temporary file"},
    [WAIT_SPILL_WRITE] = {"IO", "BufFileWrite", "Writing a temporary file"},
    [WAIT_SLEEP] = {"Timeout", "PgSleep", "Sleeping in pg_sleep or its kin"},
    [WAIT_CLIENT_WRITE] = {"Client", "ClientWrite", "Waiting for the client to read"},
    [WAIT_ROLE_QUEUE] = {"IPC", "RoleStatementQueue", "Waiting for a turn under role_max_statements"},
    [WAIT_GROUP] = {"IPC", "RemoteGroup", "Waiting for the answer of another group"},
    [WAIT_DECISION] = {"IPC", "CommitDecision", "Waiting for the outcome of a distributed transaction"},
    [WAIT_PURGE] = {"Timeout", "PurgeDelay", "Being slowed down so that purge can catch up"},
    [WAIT_REMOTE_SERVER] = {"Extension", "RemoteServer", "Waiting for the server of a foreign table or of dblink"},
    [WAIT_SESSION_END] = {"IPC", "BackendTermination", "Waiting for a terminated session to end"},
};

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

static Status wait_event_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    (void)values;
    for (const SysWaitEvent *w = SYS_WAIT_EVENTS; w < SYS_WAIT_EVENTS + WAIT_EVENTS; w++) {
        if (w->event != NULL) {
            const StrView type = view_of(w->type), event = view_of(w->event), description = view_of(w->description);
            TRY(srf_add(fx, state, (const void *[]){&type, &event, &description}));
        }
    }
    return ST_OK;
}

static const SrfDef srfs[] = {{.fn = 16200, .rows = wait_event_rows, .flags = FN_READS_SESSION}};
const SysList sys_wait_events_list = {.srfs = srfs, .n_srfs = ARRAY_LEN(srfs)};
