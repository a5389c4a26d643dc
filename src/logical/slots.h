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

/* The SQL functions and the rows of the views. */
STATUS logical_register(Registry *registry, Error *err);
/* After the event store is open. It drops the slots of another history. */
STATUS slots_open(Ctx *cx, Engine *e, Slots **out_slots);
/*
 * Builds the list of slots from the event store's consumers. slots_open does this too, but a follower has no consumers
 * before feed_lead.
 */
STATUS slots_adopt(Ctx *cx, Slots *slots);
void slots_free(Slots *slots); /* NULL is allowed */
/* Drops the session's temporary slots, and releases what a failed assertion has left acquired. */
void slots_session_ends(Session *s);
/* Has the session a temporary slot? */
bool slots_are_held(const Session *s);
STATUS slots_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

/* ---- one slot ---- */

/* 42501 unless the current role is a superuser or has REPLICATION. The session has a transaction. */
STATUS slots_may_use(Session *s, bool *out_superuser);

/*
 * Registers a slot and waits for the transactions that write without capture. The slot comes acquired. Fails with 42710
 * if the name is taken, 53400 beyond max_replication_slots, 0A000 for an unknown plugin, 25001 if the transaction has written.
 */
STATUS slot_create(Session *s, Str name, Str plugin, bool temporary, Slot **out_slot);
/* Drops the slots of dropped databases now. The event store would take a few seconds. */
STATUS slots_drop_orphans(Session *s);
/* 0A000: a prepared transaction is sent when it commits. */
STATUS slot_refuse_two_phase(Session *s);
/* 42704 if there is none, 55006 if another session has it. */
STATUS slot_acquire(Session *s, Str name, Slot **out_slot);
void slot_release(Slot *slot); /* NULL is allowed */
/* Also releases it, even after a failure. */
STATUS slot_drop(Session *s, Slot *slot);
/* For a slot whose creation fails after slot_create. The session's error stays. */
void slot_discard(Session *s, Slot *slot);
/* 55000 if the slot belongs to another database, 72000 if it is lost. */
STATUS slot_check_readable(Session *s, const Slot *slot);

FeedConsumer *slot_consumer(const Slot *slot);
const char *slot_name(const Slot *slot);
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

void slot_show_progress(Slot *slot, const SenderProgress *progress);
void slot_count(Slot *slot, const SlotCounts *more);
SlotCounts slots_total_counts(Engine *e); /* since the engine was opened */
/* name.p NULL: of all slots. False if there is no such slot. */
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
/* A copy of all slots, in cx->arena. */
STATUS slots_list(Ctx *cx, Engine *e, SlotInfo **out_slots, uint32_t *out_n);

/* ---- snapshots (snapshot.c) ---- */

/* 25001 unless the session's block is at REPEATABLE READ and has neither a snapshot nor a savepoint. */
STATUS slot_may_use_snapshot(Session *s);
/* Gives the block its snapshot, and moves the new slot to the first transaction that the snapshot does not see. */
STATUS slot_use_snapshot(Session *s, Slot *slot);

/* The same with a transaction of its own, whose snapshot others may import until slot_export_free. */
typedef struct SlotExport SlotExport;
STATUS slot_export_snapshot(Session *s, Slot *slot, SlotExport **out_export);
const char *slot_export_name(const SlotExport *export);
void slot_export_free(Session *s, SlotExport *export); /* NULL is allowed */

#endif
