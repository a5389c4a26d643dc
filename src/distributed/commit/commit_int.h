/*
 * distributed/commit/commit_int.h: what the files of distributed commits share. README.md has the protocol and the
 * invariants.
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

/* Returns the number of whole words in a message. */
static inline size_t word_count(Str bytes)
{
    return bytes.len / WORD_BYTES;
}

/* Returns word i of a message. */
static inline uint64_t word_at(Str bytes, size_t i)
{
    ASSERT(i < word_count(bytes));
    return load_u64(bytes.p + i * WORD_BYTES);
}

/* Converts the words to little-endian in place, and returns them as bytes. */
Str words_encode(uint64_t *words, size_t n);
#define WORDS(...) words_encode((uint64_t[]){__VA_ARGS__}, sizeof((uint64_t[]){__VA_ARGS__}) / WORD_BYTES)

/* Appends encoded words to `out`. Fails if memory runs out. */
STATUS words_append(Ctx *cx, StrBuf *out, Str words);

/*
 * Fails with 08P01 unless the message has `head` words and then whole entries of `entry` words. If `entry` is 0,
 * nothing may follow.
 */
STATUS words_expect(Ctx *cx, Str message, size_t head, size_t entry);

/* Reports 08P01 for an invalid message about a transaction. */
Status words_invalid(Ctx *cx);

/* ---- names of transactions ---- */

typedef struct DecisionKey {
    GroupId coordinator;
    uint64_t term; /* drawn by the engine when it began to lead */
    uint64_t number;
} DecisionKey;

/* With this bit the rest of the number is random, and the term is the id of a transaction that a user has prepared. */
#define KEY_OF_PREPARED (UINT64_C(1) << 62)

/* Formats the key as the gid under which participants prepare their parts. */
void key_to_gid(DecisionKey key, char out_gid[PREPARED_GID_BYTES]);

/* Parses a gid of key_to_gid. Returns false for any other gid. */
bool key_from_gid(const char *gid, DecisionKey *out_key);

/* The size of the name that users see for a key. */
enum { KEY_NAME_BYTES = 48 };

/* Formats the key as the name that users see, which lacks the coordinator, and returns that name. */
Str key_to_name(DecisionKey key, char out_name[KEY_NAME_BYTES]);

/* Parses a name of key_to_name, and leaves the coordinator 0. Returns false for any other text. */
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

/* Gets the state for distributed commits of the session's engine. Fails with 57P03 if the engine does not lead. */
STATUS decisions_of(Session *s, Decisions **out_decisions);

/*
 * Assigns a key to a commit that the session coordinates, and registers it as running. The commit is that of
 * `prepared`, or the session's own with TXN_NONE. Fails if the group may have been found settled.
 */
STATUS decision_begin(Session *s, Decisions *d, TxnId prepared, DecisionKey *out_key);

/* Unregisters a commit of decision_begin, and wakes the resolver. */
void decision_end(Decisions *d, DecisionKey key);

/* Returns whether a session of this engine is coordinating the commit with this key now. */
bool decision_is_running(Decisions *d, DecisionKey key);

/*
 * Returns whether the key is that of a user's transaction that is still prepared. Its decision row, if any, then does
 * not count (C8).
 */
bool decision_is_void(const Decisions *d, DecisionKey key);

/* Reads the state of a group from the catalog. A group without a row is ACTIVE. */
STATUS group_state_of(Ctx *cx, CatView *v, GroupId group, GroupState *out_state);

/* Marks the worker as due, and wakes it. */
void worker_wake(Decisions *d, Worker *w);

/* Waits until the worker has been woken since the last call. Returns false if the engine is stopping. */
bool worker_await(Decisions *d, Worker *w);

/* Sleeps for `us`; only the engine's stop ends that early. Returns false if the engine is stopping. */
bool worker_sleep(Decisions *d, Worker *w, int64_t us);

/* Initializes a worker's context, which Decisions.interrupts interrupts. The caller frees its arena. */
void worker_ctx_init(WorkerCtx *w, Decisions *d);

/* decision_rows.c */
typedef struct DecisionRow {
    DecisionKey key;
    Ts shared;
    GroupList participants;
} DecisionRow;

/* Inserts a commit decision into rdb_decision. */
STATUS decision_insert(Ctx *cx, CatView *v, const DecisionRow *row);

/* Reads the first decision whose key is at least `from`. out_row->key.number is 0 if there is none. */
STATUS decision_seek(Ctx *cx, CatView *v, DecisionKey from, DecisionRow *out_row);

/*
 * Looks up a transaction's outcome: its commit timestamp, or DECISION_ABORTED if it has no row. It is never
 * DECISION_OPEN.
 */
STATUS decision_outcome(Ctx *cx, CatView *v, DecisionKey key, uint64_t *out_outcome);

/* Deletes the decision with this key, if there is one. */
STATUS decision_delete(Ctx *cx, CatView *v, DecisionKey key);

/* Deletes the decisions of all attempts to commit the user's prepared transaction `prepared`. */
STATUS decisions_delete_of(Ctx *cx, CatView *v, TxnId prepared);

/* parts.c */

/*
 * Commits or rolls back this group's prepared part according to `outcome`, unless it has ended or another thread is
 * ending it. `s` is the session of `cx`, or NULL.
 */
STATUS part_finish(Ctx *cx, Engine *e, Session *s, DecisionKey key, uint64_t outcome);
typedef struct Part {
    DecisionKey key;
    TxnId id;
    Oid database;
    int64_t wall_us; /* when it was prepared */
} Part;
typedef VEC(Part) Parts;

/* Appends this group's prepared parts of distributed transactions to *out_parts. */
STATUS parts_list(Ctx *cx, Engine *e, Parts *out_parts);

/* view.c. The words of a row. A decision has no database, and no mark of a part is above ROW_TS. */
enum { ROW_COORDINATOR, ROW_TERM, ROW_NUMBER, ROW_IS_DECISION, ROW_DATABASE, ROW_WALL_US, ROW_TS, ROW_WORDS };

/* Appends this group's rows of rustdb_distributed_transactions: its prepared parts and its decisions. */
STATUS view_put_rows(Ctx *cx, const Decisions *d, StrBuf *out);

/*
 * Replaces `out` with the view's rows of any group. If that does not answer, it warns the session of `cx`, clears
 * *out_answers and succeeds.
 */
STATUS view_get_rows(Ctx *cx, const Decisions *d, GroupId group, StrBuf *out, bool *out_answers);

/*
 * Makes one other group commit by a CALL_COMMIT, with interrupts masked. After a failure that may have followed the
 * commit, it reports that the outcome is unknown (C4). It is in coordinator.c.
 */
STATUS commit_by_call(Session *s, const GroupList *group, Str request);

/*
 * Appends the transactions that users have prepared in this group, as the answer to RESOLVE_PREPARED. It is in
 * draining.c.
 */
STATUS draining_put_prepared(Ctx *cx, Engine *e, StrBuf *out);

/*
 * Commits or rolls back a user's prepared transaction for a client of home (COMMIT_FOR_CLIENT), in a session of that
 * client's role. It is in draining.c.
 */
STATUS draining_serve_end(Session *s, Str request);

/* resolver.c, deadlocks.c */

/*
 * Clears the error and returns ST_OK if `group` is retired; otherwise returns `failure`. Home calls it after a question
 * to that group has failed.
 */
STATUS forgive_if_retired(Ctx *cx, Engine *e, GroupId group, Status failure);

/* Runs the resolver thread, which ends in-doubt prepared parts and deletes decisions that are no longer needed. */
void resolver_main(void *decisions);

/*
 * Runs the deadlock detector thread. In home it merges the groups' wait-for graphs; elsewhere it watches for long
 * waits.
 */
void detector_main(void *decisions);

/* Sets up fault injection for tests. Does nothing without slow checks. It is in faults.c. */
void faults_init(Decisions *d);

/* Marks a step at which a test may stop, kill or fail the server. Does nothing without slow checks. */
STATUS fault_at(Ctx *cx, const Decisions *d, const char *step);

#endif
