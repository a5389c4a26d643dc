/*
 * distributed/commit/commit_int.h: what the files of distributed commits share. README.md has the protocol and the invariants.
 *
 * Requests and answers are series of little-endian u64, called words.
 */
#ifndef RDB_DISTRIBUTED_COMMIT_COMMIT_INT_H
#define RDB_DISTRIBUTED_COMMIT_COMMIT_INT_H

#include "base/try.h"
#include "session/core.h"
#include "distributed/commit/commit.h"
#include "txn/distributed.h"
#include "txn/prepared/prepared.h"

/* ---- messages ---- */

/* The first word of a request. These numbers are sent. */
enum { COMMIT_ALONE = 1, COMMIT_PREPARED = 2, COMMIT_FOR_CLIENT = 3 };
enum { RESOLVE_OUTCOMES = 1, RESOLVE_UNFINISHED = 2, RESOLVE_IS_RETIRED = 3, RESOLVE_LIST = 4, RESOLVE_PREPARED = 5 };
enum { WAITS_NOTICE = 1, WAITS_EDGES = 2, WAITS_CANCEL = 3 };
/* An outcome is one of these, or the shared timestamp of a commit. */
enum { DECISION_ABORTED = 0, DECISION_OPEN = 1 };

enum { WORD_BYTES = 8, ASK_TIMEOUT_US = 200000 /* for a leader; whoever asks tries again */ };

static inline size_t word_count(Str bytes)
{
    return bytes.len / WORD_BYTES;
}

static inline uint64_t word_at(Str bytes, size_t i)
{
    ASSERT(i < word_count(bytes));
    return load_u64(bytes.p + i * WORD_BYTES);
}

/* Encodes the words in their own memory. */
Str words_encode(uint64_t *words, size_t n);
#define WORDS(...) words_encode((uint64_t[]){__VA_ARGS__}, sizeof((uint64_t[]){__VA_ARGS__}) / WORD_BYTES)
STATUS words_append(Ctx *cx, StrBuf *out, Str words);
/* 08P01 unless the message has `head` words and then whole entries of `entry` words; 0: nothing more. */
STATUS words_expect(Ctx *cx, Str message, size_t head, size_t entry);
Status words_invalid(Ctx *cx);

/* ---- names of transactions ---- */

typedef struct DecisionKey {
    GroupId coordinator;
    uint64_t term; /* drawn by the engine when it began to lead */
    uint64_t number;
} DecisionKey;

/* With this bit the rest of the number is random, and the term is the id of a transaction that a user has prepared. */
#define KEY_OF_PREPARED (UINT64_C(1) << 62)

void key_to_gid(DecisionKey key, char out_gid[PREPARED_GID_BYTES]);
bool key_from_gid(const char *gid, DecisionKey *out_key);
/* What users see. It lacks the coordinator. */
enum { KEY_NAME_BYTES = 48 };
Str key_to_name(DecisionKey key, char out_name[KEY_NAME_BYTES]);
bool key_from_name(Str name, DecisionKey *out_key);

/* ---- the engine's state ---- */

typedef struct Worker {
    OsThread *thread;
    Cond wake;
    bool is_due;
} Worker;

typedef struct WaitNotice {
    GroupId group;
    int64_t at_us;
} WaitNotice;

typedef struct Decisions {
    Engine *engine;
    GroupId here;
    uint64_t term;
    _Atomic uint32_t interrupts; /* of both workers */
    const char *faults;          /* faults.c; NULL = none */
    Mutex mutex;                 /* RANK_LEAF: all below */
    uint64_t last_number;
    U64Map running; /* the numbers of the commits that sessions coordinate now */
    bool is_sealed; /* the next commit must first check that the group is ACTIVE, or it may not be coordinated here */
    Worker resolver, detector;
    WaitNotice notices[GROUPS_MAX]; /* in home: the groups that have told of long waits */
} Decisions;

/* The context of a worker's thread. */
typedef struct WorkerCtx {
    Ctx cx;
    Error err;
    Arena arena;
} WorkerCtx;

/* decisions.c */
/* 57P03 for an engine that does not lead. */
STATUS decisions_of(Session *s, Decisions **out_decisions);
/* Around the commit that a session coordinates: that of `prepared`, or with TXN_NONE its own. */
STATUS decision_begin(Session *s, Decisions *d, TxnId prepared, DecisionKey *out_key);
void decision_end(Decisions *d, DecisionKey key);
bool decision_is_running(Decisions *d, DecisionKey key);
bool decision_is_void(const Decisions *d, DecisionKey key); /* C8: its row, if there is one, says nothing */
STATUS group_state_of(Ctx *cx, CatView *v, GroupId group, GroupState *out_state); /* ACTIVE if it has no row */
void worker_wake(Decisions *d, Worker *w);
/* Returns when the worker has been woken since the last call; false: the engine stops. */
bool worker_await(Decisions *d, Worker *w);
bool worker_sleep(Decisions *d, Worker *w, int64_t us);
void worker_ctx_init(WorkerCtx *w, Decisions *d);

/* decision_rows.c */
typedef struct DecisionRow {
    DecisionKey key;
    Ts shared;
    GroupList participants;
} DecisionRow;
STATUS decision_insert(Ctx *cx, CatView *v, const DecisionRow *row);
/* The first row at or above `from`; key.number is 0 if there is none. */
STATUS decision_seek(Ctx *cx, CatView *v, DecisionKey from, DecisionRow *out_row);
STATUS decision_outcome(Ctx *cx, CatView *v, DecisionKey key, uint64_t *out_outcome); /* never DECISION_OPEN */
STATUS decision_delete(Ctx *cx, CatView *v, DecisionKey key);
STATUS decisions_delete_of(Ctx *cx, CatView *v, TxnId prepared);

/* parts.c */
/* Ends this group's part, if it is still prepared and nobody else is ending it. `s` is the session of `cx`, or NULL. */
STATUS part_finish(Ctx *cx, Engine *e, Session *s, DecisionKey key, uint64_t outcome);
typedef struct Part {
    DecisionKey key;
    TxnId id;
    Oid database;
    int64_t wall_us; /* when it was prepared */
} Part;
typedef VEC(Part) Parts;
STATUS parts_list(Ctx *cx, Engine *e, Parts *out_parts); /* appends this group's prepared parts */

/* view.c. The words of a row. A decision has no database, and no mark of a part is above ROW_TS. */
enum { ROW_COORDINATOR, ROW_TERM, ROW_NUMBER, ROW_IS_DECISION, ROW_DATABASE, ROW_WALL_US, ROW_TS, ROW_WORDS };
STATUS view_put_rows(Ctx *cx, const Decisions *d, StrBuf *out); /* appends this group's */
/* Replaces `out` with the rows of any group. Warns the session of `cx` if that does not answer. */
STATUS view_get_rows(Ctx *cx, const Decisions *d, GroupId group, StrBuf *out, bool *out_answers);

/* coordinator.c: a CALL_COMMIT by which one other group commits. It keeps C4. */
STATUS commit_by_call(Session *s, const GroupList *group, Str request);

/* draining.c: the answers to RESOLVE_PREPARED and COMMIT_FOR_CLIENT */
STATUS draining_put_prepared(Ctx *cx, Engine *e, StrBuf *out);
STATUS draining_serve_end(Session *s, Str request);

/* resolver.c, deadlocks.c */
/* In home, after a question to `group` has failed with `failure`: clears that error if the group is retired. */
STATUS forgive_if_retired(Ctx *cx, Engine *e, GroupId group, Status failure);
void resolver_main(void *decisions);
void detector_main(void *decisions);

/* faults.c: a step at which a test may stop, kill or fail the server. Only in builds with slow checks. */
void faults_init(Decisions *d);
STATUS fault_at(Ctx *cx, const Decisions *d, const char *step);

#endif
