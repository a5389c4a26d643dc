/*
 * cli/replay/recording.h: traffic as a series of entries: writing it, and reading it from a recording or a server's log.
 *
 * A *request* is what a client sends for one ReadyForQuery: a Query, a FunctionCall or the messages up to a Sync, with
 * the data of its COPY. README.md has the file format.
 */
#ifndef RDB_CLI_REPLAY_RECORDING_H
#define RDB_CLI_REPLAY_RECORDING_H

#include "cli/replay/wire.h"
#include "import/import.h"

#define RECORDING_MAGIC "RustDB calls"
enum { RECORDING_VERSION = 1, RECORDING_HEAD_BYTES = 16, TRAFFIC_BYTES_MAX = 64 * 1024 * 1024 };

typedef enum TrafficKind { TRAFFIC_OPEN = 1, TRAFFIC_REQUEST, TRAFFIC_CLOSE, TRAFFIC_END } TrafficKind;

enum {
    TRAFFIC_CONTINUES = 1 << 0, /* the session's next entry has more of this request's COPY data */
    TRAFFIC_CANCELLED = 1 << 1, /* by the client, a timeout or a deadlock */
    TRAFFIC_ALL_KEYS = 1 << 2,  /* `keys` covers the whole reply */
    TRAFFIC_FROM_LOG = 1 << 3,  /* its session has no TRAFFIC_OPEN, and each Bind comes with a Parse */
};

typedef struct Traffic {
    TrafficKind kind;
    unsigned flags;
    uint64_t session; /* below 2^63 */
    Str data;         /* OPEN: names and values of the start-up packet; REQUEST: whole messages */
    Str keys;         /* key_of_value of the reply's first values (ReplyValues), 8 bytes each */
} Traffic;

typedef struct TrafficHead {
    uint64_t session;
    uint32_t data_bytes;
    uint16_t key_count;
    uint8_t kind, flags;
    uint32_t body_checksum, head_checksum;
} TrafficHead;
STATIC_ASSERT(sizeof(TrafficHead) == 24, "it is stored");

TrafficHead traffic_head(const Traffic *t);
/* A value of the start-up packet; empty if it has none. */
Str startup_value(Str pairs, const char *name);

/* ---- recorder.c; any thread may call ---- */

typedef struct Recorder Recorder;

/* Creates the file with mode 0600, or opens a pipe or device. The recorder lives as long as the process. */
STATUS recorder_open(const char *path, Budget *budget, Error *err, Recorder **out_recorder);
/* Never waits for the disk: if that fails or is too slow, the recording stops. */
void recorder_add(Recorder *r, const Traffic *t);
void recorder_stop(Recorder *r, const char *static_reason);
const char *recorder_failure(Recorder *r); /* NULL while it records */
/* Ends the file, and waits some seconds for the disk. Returns the number of requests. */
uint64_t recorder_finish(Recorder *r);

/* ---- secrets.c ---- */

/* Appends SQL without its passwords. True if the values of its parameters may be passwords. */
bool put_without_passwords(Str sql, StrBuf *out);

/* ---- reader.c ---- */

typedef struct TrafficReader {
    Ctx *cx;
    const ImportSource *source;
    const char *database; /* sessions of other databases get no TRAFFIC_OPEN, or are skipped; NULL = all count */
    bool is_cut;          /* after ST_END: the file is incomplete */

    /* Private. */
    uint64_t offset;
    StrBuf buffer;
    struct ImportRecords *log; /* NULL for a recording */
} TrafficReader;

/* The caller sets the first three fields, and calls traffic_close also after a failure. */
STATUS traffic_open(TrafficReader *r);
void traffic_close(TrafficReader *r);
/* The entry is valid until the next call. ST_END at the end or the cut, ST_CORRUPTED at damage. */
STATUS traffic_next(TrafficReader *r, Traffic *out_traffic);

/* ---- server_log.c ---- */

STATUS traffic_open_log(TrafficReader *r);
STATUS traffic_next_in_log(TrafficReader *r, Traffic *out_traffic);

#endif
