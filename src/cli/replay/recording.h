/*
 * cli/replay/recording.h: writes recorded traffic as a series of entries, and reads such entries from a recording or
 * from a server's log.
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
    TRAFFIC_CANCELLED = 1 << 1, /* the request was cancelled by the client, a timeout or a deadlock */
    TRAFFIC_ALL_KEYS = 1 << 2,  /* `keys` covers the whole reply */
    TRAFFIC_FROM_LOG = 1 << 3,  /* its session has no TRAFFIC_OPEN, and each Bind comes with a Parse */
    TRAFFIC_EMPTIED = 1 << 4,   /* strings or parameters were left out, because any of them could be a password */
};

/* One entry of a recording, in memory. */
typedef struct Traffic {
    TrafficKind kind;
    unsigned flags;
    uint64_t session; /* below 2^63 */
    Str data;         /* OPEN: names and values of the start-up packet; REQUEST: whole messages */
    Str keys;         /* hashes (key_of_value) of the reply's first values (ReplyValues), 8 bytes each */
} Traffic;

/* The stored header of an entry. */
typedef struct TrafficHead {
    uint64_t session;
    uint32_t data_bytes;
    uint16_t key_count;
    uint8_t kind, flags;
    uint32_t body_checksum, head_checksum;
} TrafficHead;
STATIC_ASSERT(sizeof(TrafficHead) == 24, "it is stored");

/* Returns the header with which the entry is stored, including both checksums. */
TrafficHead traffic_head(const Traffic *t);

/* Returns the value of parameter `name` among the names and values of a start-up packet, or an empty string. */
Str startup_value(Str pairs, const char *name);

/* ---- recorder.c; any thread may call ---- */

typedef struct Recorder Recorder;

/*
 * Creates the recording file with mode 0600, or opens a pipe or device, and starts the thread that writes to it. The
 * recorder lives as long as the process.
 */
STATUS recorder_open(const char *path, Budget *budget, Error *err, Recorder **out_recorder);

/*
 * Queues a copy of the entry for writing. It never waits for the disk: if a write fails or the disk is too slow, the
 * recording stops.
 */
void recorder_add(Recorder *r, const Traffic *t);

/* Stops the recording because of a failure, so that further entries are dropped. The first reason is kept. */
void recorder_stop(Recorder *r, const char *static_reason);

/* Returns the reason why the recording has stopped, or NULL while it goes on. */
const char *recorder_failure(Recorder *r);

/*
 * Appends the end-of-file entry, and waits a few seconds for all entries to be written. Returns the number of recorded
 * requests.
 */
uint64_t recorder_finish(Recorder *r);

/* ---- secrets.c ---- */

typedef struct Secrets {
    bool are_in_parameters;   /* the values of the statement's parameters may be passwords, and must be left out */
    bool has_emptied_strings; /* all its strings have become '' */
} Secrets;

/* Appends `sql` to `out` with its passwords removed. */
Secrets put_without_passwords(Str sql, StrBuf *out);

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

/*
 * Opens the reader's source, as a recording if it begins like one and otherwise as a server log. The caller sets the
 * first three fields beforehand, and calls traffic_close even after a failure.
 */
STATUS traffic_open(TrafficReader *r);

/* Frees the reader's buffers. */
void traffic_close(TrafficReader *r);

/*
 * Reads the next entry, which is valid until the next call. Returns ST_END at the end of the file, even a truncated
 * one, and ST_CORRUPTED for a damaged entry.
 */
STATUS traffic_next(TrafficReader *r, Traffic *out_traffic);

/* ---- server_log.c ---- */

/* Opens the reader's source as a server log in the format csvlog or jsonlog. */
STATUS traffic_open_log(TrafficReader *r);

/*
 * Reads log records up to the next statement or disconnection, and converts that into an entry. Returns ST_END at the
 * end of the log.
 */
STATUS traffic_next_in_log(TrafficReader *r, Traffic *out_traffic);

#endif
