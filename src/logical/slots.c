/*
 * logical/slots.c: the engine's list of slots (see slots.h).
 *
 * The list is searched from its start, as max_replication_slots bounds it.
 *
 * A consumer's data is the id of the history that the slot was made in (8 bytes), then the name of its plugin.
 */
#include "logical/slots.h"

#include "base/try.h"
#include "catalog/shard/placement.h"
#include "catalog/upgrade/features.h"
#include "distributed/events/events.h"
#include "feed/forward.h"
#include "session/audit/audit.h"
#include "session/cluster/cluster_wide.h"
#include "session/cluster/distribution.h"
#include "session/engine/engine_int.h"
#include "session/feed/feeds.h"
#include "logical/plugin.h"
#include "logical/published.h"
#include "storage/archive/history.h"
#include "storage/archive/history_fork.h"

enum { HISTORY_BYTES = 8 };

/* Slots.mutex guards `next`, `acquired` and `info`. The name, plugin and database never change. */
struct Slot {
    Slots *slots;
    Slot *next;
    FeedConsumer *consumer;
    bool acquired;
    SlotInfo info;
};

struct Slots {
    Engine *engine;
    Mutex mutex; /* RANK_SESSION */
    Slot *first;
    _Atomic uint32_t n; /* with those that are being registered; written under the mutex */
    SlotCounts total;
};

/* ---- the list ---- */

static void unlink_locked(Slot *slot)
{
    Slots *slots = slot->slots;
    Slot **at = &slots->first;
    while (*at != slot) {
        at = &(*at)->next;
    }
    *at = slot->next;
    slots->n--;
}

static void free_slot(Slot *slot)
{
    feed_consumer_release(slot->consumer);
    mem_free(&slot->slots->engine->budget, slot, sizeof *slot);
}

/* The store drops consumers with their database, and tells nobody. */
static void prune_locked(Slots *slots)
{
    for (Slot *slot = slots->first, *next; slot != NULL; slot = next) {
        next = slot->next;
        if (slot->info.pid != 0 || !feed_consumer_is_lost(slot->consumer)) {
            continue;
        }
        FeedConsumer *named = feed_consumer_find(engine_feed(slots->engine), FEED_SLOT, slot->info.name);
        if (named != slot->consumer) {
            unlink_locked(slot);
            free_slot(slot);
        }
        feed_consumer_release(named);
    }
}

static void lock_list(Slots *slots)
{
    mutex_lock(&slots->mutex);
    prune_locked(slots);
}

static Slot *find_locked(const Slots *slots, Str name)
{
    Slot *slot = slots->first;
    while (slot != NULL && !str_eq(str_from(slot->info.name), name)) {
        slot = slot->next;
    }
    return slot;
}

static void append_locked(Slot *slot)
{
    Slot **at = &slot->slots->first;
    while (*at != NULL) {
        at = &(*at)->next;
    }
    *at = slot;
}

static Slot *new_slot(Slots *slots, Str name, const OutputPlugin *plugin, Oid database)
{
    Slot *slot = mem_alloc0(&slots->engine->budget, sizeof *slot);
    ASSERT(name.len <= CAT_NAME_MAX);
    if (slot != NULL) {
        slot->slots = slots;
        memcpy(slot->info.name, name.p, name.len);
        slot->info.plugin = plugin->name;
        slot->info.database = database;
    }
    return slot;
}

/* ---- the engine ---- */

typedef struct Opening {
    Ctx *cx;
    Slots *slots;
} Opening;

static Status adopt(void *arg, FeedConsumer *consumer)
{
    const Opening *o = arg;
    Engine *e = o->slots->engine;
    const FeedConsumerDef *def = feed_consumer_def(consumer);
    const Str data = def->data;
    if (def->kind != FEED_SLOT) {
        return ST_OK;
    }
    const OutputPlugin *plugin =
        data.len > HISTORY_BYTES ? output_plugin_named((Str){data.p + HISTORY_BYTES, data.len - HISTORY_BYTES}) : NULL;
    /* The history that a repair begins has no parent. The repair has marked the slots as lost if it changed rows. */
    if (plugin == NULL || (!store_continues_history(engine_store(e), (HistoryId){load_u64(data.p)}) &&
                           store_history_is_fork(engine_store(e)))) {
        log_line(e->log, LOG_WARNING, "replication slot \"%s\" is dropped: it belongs to another history", def->name);
        return feed_consumer_drop(o->cx, consumer);
    }
    Slot *slot = new_slot(o->slots, str_from(def->name), plugin, def->database);
    if (slot == NULL) {
        return ctx_nomem(o->cx, sizeof *slot);
    }
    slot->consumer = feed_consumer_hold(consumer);
    if (plugin->sends_only_published) {
        feed_consumer_want_published(consumer);
    }
    mutex_lock(&o->slots->mutex);
    append_locked(slot);
    o->slots->n++;
    mutex_unlock(&o->slots->mutex);
    return ST_OK;
}

Status slots_adopt(Ctx *cx, Slots *slots)
{
    return feed_consumer_each(cx, engine_feed(slots->engine), adopt, &(Opening){cx, slots});
}

Status slots_open(Ctx *cx, Engine *e, Slots **out_slots)
{
    Slots *slots = mem_alloc0(&e->budget, sizeof *slots);
    if (slots == NULL) {
        return ctx_nomem(cx, sizeof *slots);
    }
    slots->engine = e;
    mutex_init(&slots->mutex, RANK_SESSION);
    feed_set_describer(engine_feed(e), published_describe);
    const Status st = slots_adopt(cx, slots);
    if (st != ST_OK) {
        slots_free(slots);
        return st;
    }
    *out_slots = slots;
    return ST_OK;
}

void slots_free(Slots *slots)
{
    if (slots == NULL) {
        return;
    }
    for (Slot *slot = slots->first, *next; slot != NULL; slot = next) {
        next = slot->next;
        free_slot(slot);
    }
    mutex_done(&slots->mutex);
    mem_free(&slots->engine->budget, slots, sizeof *slots);
}

static Slot *used_by(Slots *slots, int32_t pid)
{
    mutex_lock(&slots->mutex);
    Slot *slot = slots->first;
    while (slot != NULL && slot->info.pid != pid) {
        slot = slot->next;
    }
    mutex_unlock(&slots->mutex);
    return slot;
}

bool slots_are_held(const Session *s)
{
    Slots *slots = s->engine->slots;
    /* Relaxed: only the session's own slots matter, and it has counted them itself. */
    return atomic_load_explicit(&slots->n, memory_order_relaxed) > 0 && used_by(slots, s->pid) != NULL;
}

void slots_session_ends(Session *s)
{
    Slots *slots = s->engine->slots;
    for (Slot *slot; slots != NULL && s->pid != 0 && (slot = used_by(slots, s->pid)) != NULL;) {
        if (slot->info.temporary) {
            slot_discard(s, slot);
        } else {
            slot_release(slot);
        }
    }
}

/* ---- creating and dropping ---- */

Status slots_may_use(Session *s, bool *out_superuser)
{
    const HeapValue key = cat_oid(s->role);
    CatObject role;
    CatRow row = {0};
    if (engine_follows(s->engine)) {
        return err_set(&s->error, ST_READ_ONLY_SQL_TRANSACTION, "logical decoding cannot be used while in recovery");
    }
    TRY(catalog_object(&s->cx, &s->view, CAT_ROLE, s->role, &role));
    *out_superuser = role.oid != 0 && role.superuser;
    TRY(*out_superuser ? ST_OK : cat_find_one(&s->cx, &s->view, pg_authid_oid_index, &key, 1, &row));
    return *out_superuser || (row.values != NULL && row.values[pg_authid_rolreplication].u8 != 0)
               ? ST_OK
               : err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE,
                         "must be superuser or replication role to use replication slots");
}

Status slot_refuse_two_phase(Session *s)
{
    (void)err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "decoding at PREPARE TRANSACTION is not supported");
    err_hint(&s->error, "Without two_phase, a prepared transaction is sent when it commits.");
    return ST_FEATURE_NOT_SUPPORTED;
}

static Status drop_if_orphan(void *session, FeedConsumer *consumer)
{
    Session *s = session;
    const FeedConsumerDef *def = feed_consumer_def(consumer);
    CatObject database = {.oid = def->database};
    TRY(def->kind == FEED_SLOT ? catalog_object(&s->cx, &s->view, CAT_DATABASE, def->database, &database) : ST_OK);
    return database.oid == 0 ? feed_consumer_drop(&s->cx, consumer) : ST_OK;
}

Status slots_drop_orphans(Session *s)
{
    return feed_consumer_each(&s->cx, engine_feed(s->engine), drop_if_orphan, s);
}

static Status check_name(Str name, Error *err)
{
    if (name.len == 0 || name.len > CAT_NAME_MAX) {
        return err_set(err, name.len == 0 ? ST_INVALID_NAME : ST_NAME_TOO_LONG,
                       "replication slot name \"%.*s\" is too %s", (int)name.len, name.p,
                       name.len == 0 ? "short" : "long");
    }
    for (size_t i = 0; i < name.len; i++) {
        const char c = name.p[i];
        if (!ascii_digit(c) && c != '_' && (c < 'a' || c > 'z')) {
            (void)err_set(err, ST_INVALID_NAME, "replication slot name \"%.*s\" contains invalid character",
                          (int)name.len, name.p);
            err_hint(err, "Replication slot names may only contain lower case letters, numbers, and the underscore "
                          "character.");
            return ST_INVALID_NAME;
        }
    }
    return ST_OK;
}

static Status refuse_duplicate(Session *s, Str name)
{
    return err_set(&s->error, ST_DUPLICATE_OBJECT, "replication slot \"%.*s\" already exists", (int)name.len, name.p);
}

/* Counts the slot before it is in the list. */
static Status reserve(Session *s, Slots *slots, Str name)
{
    const int64_t limit = setting_i64(s->settings, SETTING_max_replication_slots);
    lock_list(slots);
    const bool taken = find_locked(slots, name) != NULL, room = slots->n < limit;
    slots->n += room && !taken;
    mutex_unlock(&slots->mutex);
    if (taken || room) {
        return taken ? refuse_duplicate(s, name) : ST_OK;
    }
    (void)err_set(&s->error, ST_CONFIGURATION_LIMIT, "all replication slots are in use");
    err_hint(&s->error, "Free one or increase max_replication_slots.");
    return ST_CONFIGURATION_LIMIT;
}

static Status register_consumer(Session *s, Slot *slot)
{
    char data[HISTORY_BYTES + CAT_NAME_MAX];
    const Str plugin = str_from(slot->info.plugin);
    store_u64(data, store_history(engine_store(s->engine)).v);
    memcpy(data + HISTORY_BYTES, plugin.p, plugin.len);
    const FeedConsumerDef def = {.kind = FEED_SLOT,
                                 .name = slot->info.name,
                                 .database = slot->info.database,
                                 .durable = !slot->info.temporary,
                                 .data = {data, HISTORY_BYTES + plugin.len}};
    const Status st = feed_consumer_new(&s->cx, engine_feed(s->engine), &def, &slot->consumer);
    return st == ST_DUPLICATE_OBJECT ? refuse_duplicate(s, str_from(slot->info.name)) : st;
}

static Status add_slot(Session *s, Str name, const OutputPlugin *plugin, bool temporary, Slot **out_slot)
{
    Slots *slots = s->engine->slots;
    TRY(reserve(s, slots, name));
    Slot *slot = new_slot(slots, name, plugin, s->view.database);
    Status st = slot != NULL ? ST_OK : ctx_nomem(&s->cx, sizeof *slot);
    if (slot != NULL) {
        slot->acquired = true;
        slot->info.pid = s->pid;
        slot->info.temporary = temporary;
        st = register_consumer(s, slot);
    }
    mutex_lock(&slots->mutex);
    if (slot != NULL && st == ST_OK) {
        append_locked(slot);
        *out_slot = slot;
    } else {
        slots->n--;
        mem_free(&s->engine->budget, slot, sizeof *slot);
    }
    mutex_unlock(&slots->mutex);
    return st;
}

Status slots_serve_name(Session *s, Str request, StrBuf *answer)
{
    Slots *slots = s->engine->slots;
    lock_list(slots);
    const uint8_t has_slot = find_locked(slots, request) != NULL;
    mutex_unlock(&slots->mutex);
    strbuf_append(answer, &has_slot, sizeof has_slot);
    return ST_OK;
}

/* The slot is in this group's list already. So of two that get one name in different groups, at least one fails. */
static Status refuse_name_of_other_group(Session *s, Str name)
{
    const WideRequest request = {.service = WIDE_SLOT_NAME, .patience = WIDE_REPEATS, .bytes = name};
    GroupList others;
    TRY(wide_other_owners(&s->cx, s, &others));
    for (uint32_t i = 0; i < others.n; i++) {
        uint8_t has_slot = 0;
        TRY(wide_ask_fixed(&s->cx, s->engine, others.v[i], &request, &has_slot, sizeof has_slot));
        if (has_slot != 0) {
            return refuse_duplicate(s, name);
        }
    }
    return ST_OK;
}

Status slot_create(Session *s, Str name, Str plugin_name, bool temporary, Slot **out_slot)
{
    const OutputPlugin *plugin = output_plugin_named(plugin_name);
    Slot *slot = NULL;
    TRY(check_name(name, &s->error));
    if (plugin == NULL) {
        (void)err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "output plugin \"%.*s\" is not supported",
                      (int)plugin_name.len, plugin_name.p);
        err_hint(&s->error, "The output plugins are pgoutput, test_decoding and wal2json.");
        return ST_FEATURE_NOT_SUPPORTED;
    }
    if (plugin == &WAL2JSON_PLUGIN) {
        TRY(feature_require(s->view.catalog, FEATURE_WAL2JSON, plugin->name, &s->error));
    }
    if (!session_owns_database(s)) {
        return placement_refuse(&s->cx, "Connect with cluster_route = leader.",
                                "a replication slot is not supported outside the home group");
    }
    if (txn_id(s->txn).v != 0 || session_wrote_remotely(s)) {
        return err_set(&s->error, ST_ACTIVE_SQL_TRANSACTION,
                       "cannot create logical replication slot in transaction that has performed writes");
    }
    TRY(session_audit_action(s, AUDIT_ADMIN, name));
    TRY(slots_drop_orphans(s));
    TRY(add_slot(s, name, plugin, temporary, &slot));
    ASSERT(slot != NULL);
    if (plugin->sends_only_published) {
        feed_consumer_want_published(slot->consumer);
    }
    Status st = refuse_name_of_other_group(s, name);
    if (st == ST_OK) {
        st = events_start_consumer(s, slot->consumer);
    }
    if (st != ST_OK) {
        slot_discard(s, slot);
        return st;
    }
    *out_slot = slot;
    return ST_OK;
}

/* If the store cannot drop the consumer, the slot stays, for whoever tries again. */
static Status remove_slot(Ctx *cx, Slot *slot)
{
    Slots *slots = slot->slots;
    const Status st = feed_consumer_drop(cx, slot->consumer);
    if (st != ST_OK && !slot->info.temporary) {
        slot_release(slot);
        return st;
    }
    mutex_lock(&slots->mutex);
    unlink_locked(slot);
    mutex_unlock(&slots->mutex);
    free_slot(slot);
    return ST_OK;
}

Status slot_drop(Session *s, Slot *slot)
{
    const Status st = session_audit_action(s, AUDIT_ADMIN, str_from(slot->info.name));
    if (st != ST_OK) {
        slot_release(slot);
        return st;
    }
    return remove_slot(&s->cx, slot);
}

/* It uses a context of its own, because the session's may have been interrupted. */
void slot_discard(Session *s, Slot *slot)
{
    enum { ARENA_BYTES = 1024 };
    Ctx cx;
    Error err;
    Arena arena;
    err_clear(&err);
    arena_init(&arena, &s->engine->budget, ARENA_BYTES);
    ctx_init(&cx, &err, &s->engine->budget, &arena);
    if (remove_slot(&cx, slot) != ST_OK) {
        log_line(s->engine->log, LOG_WARNING, "could not drop an unfinished replication slot: %s", err.message);
    }
    arena_done(&arena);
}

/* ---- using ---- */

/*
 * `user` is the process that has the slot, or 0 if there is no such slot. Consumers read the routine's name to decide
 * whether to wait for the slot or to create it again.
 */
static Status refuse_slot(Error *err, Str name, int32_t user)
{
    const Status st =
        user == 0 ? err_set(err, ST_UNDEFINED_OBJECT, "replication slot \"%.*s\" does not exist", (int)name.len, name.p)
                  : err_set(err, ST_OBJECT_IN_USE, "replication slot \"%.*s\" is active for PID %d", (int)name.len,
                            name.p, user);
    err_routine(err, "ReplicationSlotAcquire");
    return st;
}

Status slot_acquire(Session *s, Str name, Slot **out_slot)
{
    Slots *slots = s->engine->slots;
    lock_list(slots);
    Slot *slot = find_locked(slots, name);
    const int32_t user = slot != NULL && (slot->acquired || slot->info.pid != s->pid) ? slot->info.pid : 0;
    if (slot != NULL && user == 0) {
        slot->acquired = true;
        slot->info.pid = s->pid;
    }
    mutex_unlock(&slots->mutex);
    if (slot == NULL || user != 0) {
        return refuse_slot(&s->error, name, user);
    }
    *out_slot = slot;
    return ST_OK;
}

void slot_release(Slot *slot)
{
    if (slot == NULL) {
        return;
    }
    Slots *slots = slot->slots;
    mutex_lock(&slots->mutex);
    slot->acquired = false;
    slot->info.pid = slot->info.temporary ? slot->info.pid : 0;
    slot->info.progress = (SenderProgress){0};
    mutex_unlock(&slots->mutex);
}

Status slot_check_readable(Session *s, const Slot *slot)
{
    if (slot->info.database != s->view.database) {
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "replication slot \"%s\" was not created in this database", slot->info.name);
    }
    if (!feed_consumer_is_lost(slot->consumer)) {
        return ST_OK;
    }
    (void)err_set(&s->error, ST_SNAPSHOT_TOO_OLD, "cannot read from logical replication slot \"%s\"", slot->info.name);
    err_detail(&s->error,
               "The slot is lost: its changes were removed when the event store reached max_event_store_size, or by a "
               "repair.");
    err_hint(&s->error, "Drop the slot, create it again and copy the tables anew.");
    return ST_SNAPSHOT_TOO_OLD;
}

FeedConsumer *slot_consumer(const Slot *slot)
{
    return slot->consumer;
}

const char *slot_name(const Slot *slot)
{
    return slot->info.name;
}

const char *slot_plugin(const Slot *slot)
{
    return slot->info.plugin;
}

/* ---- what others see ---- */

void slot_show_progress(Slot *slot, const SenderProgress *progress)
{
    mutex_lock(&slot->slots->mutex);
    slot->info.progress = *progress;
    mutex_unlock(&slot->slots->mutex);
}

static void add_counts(SlotCounts *to, const SlotCounts *more)
{
    to->transactions += more->transactions;
    to->changes += more->changes;
    to->bytes += more->bytes;
}

void slot_count(Slot *slot, const SlotCounts *more)
{
    mutex_lock(&slot->slots->mutex);
    add_counts(&slot->info.counts, more);
    add_counts(&slot->slots->total, more);
    mutex_unlock(&slot->slots->mutex);
}

SlotCounts slots_total_counts(Engine *e)
{
    mutex_lock(&e->slots->mutex);
    const SlotCounts total = e->slots->total;
    mutex_unlock(&e->slots->mutex);
    return total;
}

bool slots_reset_counts(Engine *e, Str name)
{
    bool found = name.p == NULL;
    lock_list(e->slots);
    for (Slot *slot = e->slots->first; slot != NULL; slot = slot->next) {
        if (name.p == NULL || str_eq(str_from(slot->info.name), name)) {
            slot->info.counts = (SlotCounts){0};
            slot->info.reset_us = os_wall_us() - EPOCH_2000_US;
            found = true;
        }
    }
    mutex_unlock(&e->slots->mutex);
    return found;
}

Status slots_list(Ctx *cx, Engine *e, SlotInfo **out_slots, uint32_t *out_n)
{
    Slots *slots = e->slots;
    uint32_t n = 0;
    lock_list(slots);
    SlotInfo *all = ARENA_ARRAY(cx->arena, SlotInfo, slots->n + 1U);
    for (const Slot *slot = slots->first; all != NULL && slot != NULL; slot = slot->next, n++) {
        all[n] = slot->info;
        all[n].position = feed_consumer_position(slot->consumer);
        all[n].lost = feed_consumer_is_lost(slot->consumer);
    }
    mutex_unlock(&slots->mutex);
    *out_slots = all;
    *out_n = n;
    return all != NULL ? ST_OK : ctx_nomem(cx, sizeof *all);
}
