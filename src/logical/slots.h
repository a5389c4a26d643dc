/*
 * logical/slots.h: logical replication slots.
 *
 * Key idea: a slot is a consumer of the event store (feed/consumer.h), which stores its position. What is kept here
 * lives in memory only: who uses the slot, and how far its stream has come.
 *
 * One session at a time has a slot acquired, and only that session reads, advances or drops it. A temporary slot belongs
 * to its creator until that session ends. Functions that take a Session put their errors into session->error.
 */
#ifndef RDB_LOGICAL_SLOTS_H
#define RDB_LOGICAL_SLOTS_H

#include "feed/consumer.h"
#include "session/services.h"

typedef struct Slots Slots;
typedef struct Slot Slot;

/* ---- the engine ---- */

/* Registers the SQL functions for slots and logical messages, and those behind the replication views. */
STATUS logical_register(Registry *registry, Error *err);
/* Creates the engine's list of slots, after the event store is open. It drops the slots of another history. */
STATUS slots_open(Ctx *cx, Engine *e, Slots **out_slots);
/*
 * Builds the list of slots from the event store's consumers. slots_open does this too, but a follower has no consumers
 * before feed_lead.
 */
STATUS slots_adopt(Ctx *cx, Slots *slots);
/* Frees the list, which may be NULL. The stored slots remain. */
void slots_free(Slots *slots);
/* Drops the session's temporary slots, and releases what a failed assertion has left acquired. */
void slots_session_ends(Session *s);
/* Returns whether the session has a temporary slot or has acquired one. */
bool slots_are_held(const Session *s);
/* Appends the metrics on the state and progress of all slots. */
STATUS slots_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

/* ---- one slot ---- */

/* Checks that the current role is a superuser or has REPLICATION, and fails with 42501 if not, or with 25006 on a
 * follower. The session must have a transaction. */
STATUS slots_may_use(Session *s, bool *out_superuser);

/*
 * Registers a slot and waits for the transactions that write without capture. The slot comes acquired. Fails with 42710
 * if any group has the name, 53400 beyond max_replication_slots, 0A000 for an unknown plugin, 25001 if the transaction has written.
 */
STATUS slot_create(Session *s, Str name, Str plugin, bool temporary, Slot **out_slot);
/* Serves WIDE_SLOT_NAME: answers with one byte that says whether this group has a slot of the requested name. */
STATUS slots_serve_name(Session *s, Str request, StrBuf *answer);
/* Drops the slots of dropped databases now. The event store would take a few seconds. */
STATUS slots_drop_orphans(Session *s);
/* Fails with 0A000, saying that decoding at PREPARE is not supported: a prepared transaction is sent when it
 * commits. */
STATUS slot_refuse_two_phase(Session *s);
/* Acquires the named slot for the session. Fails with 42704 if there is none, and with 55006 if it is in use. */
STATUS slot_acquire(Session *s, Str name, Slot **out_slot);
/* Releases an acquired slot, which may be NULL. A temporary slot still belongs to its session. */
void slot_release(Slot *slot);
/* Audits and drops an acquired slot. The slot is released even after a failure. */
STATUS slot_drop(Session *s, Slot *slot);
/* Drops a slot without touching the session's error, as when its creation fails after slot_create. A failure is only
 * logged. */
void slot_discard(Session *s, Slot *slot);
/* Fails with 55000 if the slot belongs to another database, and with 72000 if it has been invalidated. */
STATUS slot_check_readable(Session *s, const Slot *slot);

/* Returns the slot's consumer in the event store, without taking a reference. */
FeedConsumer *slot_consumer(const Slot *slot);
/* Returns the name of the slot. */
const char *slot_name(const Slot *slot);
/* Returns the name of the slot's output plugin. */
const char *slot_plugin(const Slot *slot);

/* ---- what others see ---- */

typedef enum SenderState { SENDER_NONE, SENDER_CATCHUP, SENDER_STREAMING } SenderState;
typedef enum SenderAck { ACK_WRITE, ACK_FLUSH, ACK_REPLAY, ACK_KINDS } SenderAck;

/* A row of pg_stat_replication. */
typedef struct SenderProgress {
    SenderState state;
    Lsn sent, acknowledged[ACK_KINDS];
    int64_t lag_us[ACK_KINDS]; /* 0 = not known */
    int64_t reply_time_us;     /* the client's clock; 0 = it has not replied */
} SenderProgress;

typedef struct SlotCounts {
    uint64_t transactions, changes, bytes;
} SlotCounts;

/* Publishes the sender's progress for pg_stat_replication. */
void slot_show_progress(Slot *slot, const SenderProgress *progress);
/* Adds to the statistics of the slot and to the engine's totals. */
void slot_count(Slot *slot, const SlotCounts *more);
/* Returns the totals of all slots since the engine was opened. */
SlotCounts slots_total_counts(Engine *e);
/* Resets the statistics of the named slot, or of all if name.p is NULL. Returns false if there is no such slot. */
MUST_CHECK bool slots_reset_counts(Engine *e, Str name);

typedef struct SlotInfo {
    char name[CAT_NAME_MAX + 1];
    const char *plugin; /* static */
    Oid database;
    bool temporary, lost;
    int32_t pid;  /* 0 = not active */
    Lsn position; /* LSN_NONE while it is being created */
    SenderProgress progress;
    SlotCounts counts;
    int64_t reset_us; /* of the counts; 0 = never */
} SlotInfo;
/* Copies the state of all slots into an array in cx->arena. */
STATUS slots_list(Ctx *cx, Engine *e, SlotInfo **out_slots, uint32_t *out_n);

/* ---- snapshots (snapshot.c) ---- */

/* Fails with 25001 unless the session is in a REPEATABLE READ block that has neither a snapshot nor a savepoint. */
STATUS slot_may_use_snapshot(Session *s);
/* Gives the block its snapshot, and moves the new slot to the first transaction that the snapshot does not see. */
STATUS slot_use_snapshot(Session *s, Slot *slot);

/* An exported snapshot, with the transaction that keeps it valid. */
typedef struct SlotExport SlotExport;
/* Takes a snapshot in a transaction of its own and moves the new slot to it, as slot_use_snapshot does. Other sessions
 * may import the snapshot until slot_export_free. */
STATUS slot_export_snapshot(Session *s, Slot *slot, SlotExport **out_export);
/* Returns the identifier of the exported snapshot, for SET TRANSACTION SNAPSHOT. */
const char *slot_export_name(const SlotExport *export);
/* Ends the exporting transaction and frees `export`, which may be NULL. */
void slot_export_free(Session *s, SlotExport *export);

#endif
