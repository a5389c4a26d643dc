/*
 * distributed/activity.c: see activity.h.
 *
 * Key idea: every member, the own group too, answers the same question with a list of records, in which participants have the pids
 * of their coordinators. The asker checks all rights, since roles are the same everywhere. The calls need no transaction there.
 */
#include "distributed/activity.h"

#include <stdio.h>

#include "catalog/upgrade/features.h"
#include "distributed/link/participant_int.h"
#include "session/replica/replica.h"

enum { LEADER_WAIT_US = 1000 * 1000 };

/* The numbers are sent, as the first word of a Question. */
typedef enum Topic {
    TOPIC_SESSIONS = 1,
    TOPIC_LOCKS = 2,
    TOPIC_BLOCKERS = 3,
    TOPIC_SIGNAL = 4,
    TOPIC_LOCALITY = 5
} Topic;

typedef struct Question {
    uint32_t topic;
    int32_t pid;   /* of TOPIC_BLOCKERS and TOPIC_SIGNAL */
    uint32_t bits; /* the interrupts to send, if the session has logged in as `role` */
    Oid role;
} Question;
STATIC_ASSERT(sizeof(Question) == 16, "it is sent as it lies in memory");

/* ---- records ---- */

/* With its zero, so that the reader can point into the message. */
static void put_name(StrBuf *out, const char *name)
{
    wire_put_field(out, name != NULL ? (Str){name, strlen(name) + 1} : STR_LIT(""));
}

static const char *take_name(WireReader *r)
{
    const Str field = wire_take_field(r);
    r->is_broken |= field.len > 0 && field.p[field.len - 1] != '\0';
    return field.len > 0 && !r->is_broken ? field.p : NULL;
}

static void put_tls(StrBuf *out, const NetTls *tls)
{
    const char *const names[] = {tls->version, tls->cipher, tls->subject, tls->issuer, tls->serial};
    wire_put_u32(out, (uint32_t)tls->bits);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        put_name(out, names[i]);
    }
}

static void take_name_into(WireReader *r, char *out, size_t room)
{
    const char *name = take_name(r);
    (void)snprintf(out, room, "%s", name != NULL ? name : "");
}

static void take_tls(WireReader *r, NetTls *out)
{
    *out = (NetTls){.bits = (int32_t)wire_take_u32(r)};
    take_name_into(r, out->version, sizeof out->version);
    take_name_into(r, out->cipher, sizeof out->cipher);
    take_name_into(r, out->subject, sizeof out->subject);
    take_name_into(r, out->issuer, sizeof out->issuer);
    take_name_into(r, out->serial, sizeof out->serial);
}

typedef struct SessionRecord {
    SysActivity activity;
    bool is_participant;
    NetTls tls;
} SessionRecord;

static void put_session(StrBuf *out, const SysActivity *a, int32_t pid, bool is_participant)
{
    const uint32_t numbers[] = {(uint32_t)pid, a->database, a->role, (uint32_t)a->client_port};
    const int64_t times[] = {a->backend_start_us, a->xact_start_us, a->query_start_us, a->state_change_us};
    const uint64_t ids[] = {a->transaction, a->query_id, a->oldest_unseen};
    wire_put_u8(out, is_participant);
    wire_put_u8(out, a->is_walsender);
    strbuf_append(out, numbers, sizeof numbers);
    strbuf_append(out, times, sizeof times);
    strbuf_append(out, ids, sizeof ids);
    wire_put_field(out, a->application);
    wire_put_field(out, a->query);
    wire_put_field(out, a->client_address);
    put_name(out, a->state);
    put_name(out, a->wait_event_type);
    put_name(out, a->wait_event);
    wire_put_u8(out, a->tls != NULL);
    if (a->tls != NULL) {
        put_tls(out, a->tls);
    }
}

static void take_session(WireReader *r, SessionRecord *out)
{
    SysActivity *a = &out->activity;
    *a = (SysActivity){0};
    out->is_participant = wire_take_u8(r) != 0;
    a->is_walsender = wire_take_u8(r) != 0;
    a->pid = (int32_t)wire_take_u32(r);
    a->database = wire_take_u32(r);
    a->role = wire_take_u32(r);
    a->client_port = (int32_t)wire_take_u32(r);
    a->backend_start_us = (int64_t)wire_take_u64(r);
    a->xact_start_us = (int64_t)wire_take_u64(r);
    a->query_start_us = (int64_t)wire_take_u64(r);
    a->state_change_us = (int64_t)wire_take_u64(r);
    a->transaction = wire_take_u64(r);
    a->query_id = wire_take_u64(r);
    a->oldest_unseen = wire_take_u64(r);
    a->application = wire_take_field(r);
    a->query = wire_take_field(r);
    a->client_address = wire_take_field(r);
    a->state = take_name(r);
    a->wait_event_type = take_name(r);
    a->wait_event = take_name(r);
    r->is_broken |= (a->wait_event == NULL) != (a->wait_event_type == NULL);
    if (wire_take_u8(r) != 0) {
        take_tls(r, &out->tls);
        a->tls = &out->tls;
    }
}

static void put_lock(StrBuf *out, const LockInfo *l, int32_t pid)
{
    const uint64_t words[] = {l->tag.field[0], l->tag.field[1], l->tag.field[2],           l->owner_serial,
                              l->virtual_txn,  l->txn.v,        (uint64_t)l->since_wall_us};
    wire_put_u8(out, l->tag.kind);
    wire_put_u8(out, l->mode);
    wire_put_u8(out, l->granted);
    wire_put_u8(out, l->fast_path);
    wire_put_u32(out, (uint32_t)pid);
    strbuf_append(out, words, sizeof words);
}

static LockInfo take_lock(WireReader *r)
{
    LockInfo l = {0};
    l.tag.kind = wire_take_u8(r);
    l.mode = wire_take_u8(r);
    l.granted = wire_take_u8(r) != 0;
    l.fast_path = wire_take_u8(r) != 0;
    l.pid = (int32_t)wire_take_u32(r);
    for (size_t i = 0; i < ARRAY_LEN(l.tag.field); i++) {
        l.tag.field[i] = wire_take_u64(r);
    }
    l.owner_serial = wire_take_u64(r);
    l.virtual_txn = wire_take_u64(r);
    l.txn.v = wire_take_u64(r);
    l.since_wall_us = (int64_t)wire_take_u64(r);
    r->is_broken |= l.tag.kind > LOCK_KIND_VIRTUAL || l.mode < LOCK_ACCESS_SHARE || l.mode > LOCK_ACCESS_EXCLUSIVE;
    return l;
}

/* ---- answering ---- */

typedef struct Answer {
    Session *session;
    U64Map origins; /* the pid of each participant -> that of its coordinator; 0 if it serves an engine */
    StrBuf *out;
} Answer;

static void note_origin(void *answer, Session *s)
{
    Answer *a = answer;
    if (session_is_participant(s)) {
        a->out->failed |= !u64map_put(&a->origins, (uint32_t)s->pid, (uint32_t)session_origin(s).pid);
    }
}

/* Returns whether it is a participant's. */
static bool find_shown_pid(const Answer *a, int32_t pid, int32_t *out_pid)
{
    uint64_t origin = 0;
    const bool is_participant = u64map_get(&a->origins, (uint32_t)pid, &origin);
    *out_pid = is_participant ? (int32_t)origin : pid;
    return is_participant;
}

/* Of a participant only a wait for a lock is of interest. */
static Status answer_session(void *answer, const SysActivity *activity)
{
    const Answer *a = answer;
    int32_t pid = 0;
    const bool is_participant = find_shown_pid(a, activity->pid, &pid);
    const bool awaits_lock = activity->wait_event_type != NULL && strcmp(activity->wait_event_type, "Lock") == 0;
    if (is_participant ? awaits_lock : activity->pid > 0 || session_group(a->session) == GROUP_HOME) {
        put_session(a->out, activity, pid, is_participant);
    }
    return ST_OK;
}

static void answer_lock(void *answer, const LockInfo *info)
{
    const Answer *a = answer;
    int32_t pid = 0;
    const bool is_participant = find_shown_pid(a, info->pid, &pid);
    if (!is_participant || (pid != 0 && info->tag.kind != LOCK_KIND_VIRTUAL)) {
        put_lock(a->out, info, pid);
    }
}

static void answer_blocker(void *answer, int32_t blocker_pid)
{
    const Answer *a = answer;
    int32_t pid = 0;
    (void)find_shown_pid(a, blocker_pid, &pid);
    wire_put_u32(a->out, (uint32_t)pid);
}

static Status answer_blockers(Ctx *cx, Answer *a, int32_t pid)
{
    LockManager *locks = txn_locks(a->session->engine->txns);
    size_t cursor = 0;
    for (uint64_t own = 0, origin = 0; u64map_next(&a->origins, &cursor, &own, &origin);) {
        TRY(pid != 0 && origin == (uint32_t)pid ? lock_blockers(cx, locks, (int32_t)own, answer_blocker, a) : ST_OK);
    }
    return lock_blockers(cx, locks, pid, answer_blocker, a);
}

/* The role is compared because the pid may have gone to another session since the asker checked its right. */
static void answer_signal(const Answer *a, const Question *q)
{
    Engine *e = a->session->engine;
    int32_t shown = 0;
    Oid role = 0;
    if (!find_shown_pid(a, q->pid, &shown) && sessions_login_role(e, q->pid, &role) &&
        (q->bits == 0 || (role == q->role && engine_interrupt(e, q->pid, q->bits & (INTR_CANCEL | INTR_TERMINATE))))) {
        wire_put_u32(a->out, role);
    }
}

static void answer_locality(const Answer *a)
{
    uint64_t counts[REACHES];
    locality_read(&a->session->engine->locality, counts);
    wire_put_u32(a->out, session_group(a->session));
    strbuf_append(a->out, counts, sizeof counts);
}

static Status answer_topic(Ctx *cx, Answer *a, const Question *q)
{
    Session *s = a->session;
    switch (q->topic) {
    case TOPIC_SESSIONS: return s->sys.activity(s->sys.arg, cx, answer_session, a);
    case TOPIC_LOCKS: return lock_each(cx, txn_locks(s->engine->txns), answer_lock, a);
    case TOPIC_BLOCKERS: return answer_blockers(cx, a, q->pid);
    case TOPIC_SIGNAL: answer_signal(a, q); return ST_OK;
    case TOPIC_LOCALITY: answer_locality(a); return ST_OK;
    default: return wire_check(cx, &(WireReader){0}, false);
    }
}

static Status answer_here(Ctx *cx, Session *s, const Question *q, StrBuf *out)
{
    Answer a = {.session = s, .out = out};
    u64map_init(&a.origins, cx->budget);
    sessions_each(s->engine, note_origin, &a);
    const Status st = answer_topic(cx, &a, q);
    u64map_done(&a.origins);
    return st == ST_OK && out->failed ? ctx_nomem(cx, out->len) : st;
}

Status activity_serve(Session *s, Str request, StrBuf *answer)
{
    Question q;
    TRY(wire_check(&s->cx, &(WireReader){0}, request.len == sizeof q));
    memcpy(&q, request.p, sizeof q);
    return answer_here(&s->cx, s, &q, answer);
}

/* ---- asking ---- */

/* None if the session sees only its own engine. */
static Status list_others(Ctx *cx, Session *s, GroupList *out_groups)
{
    out_groups->n = 0;
    if (!session_is_participant(s) && !engine_follows(s->engine) &&
        feature_is_active(s->engine->catalog, FEATURE_SHARD_LOCKS)) {
        TRY(catalog_member_groups(cx, &s->view, out_groups));
        group_list_remove(out_groups, session_group(s));
    }
    return ST_OK;
}

/* These views are needed most when something is down. A function that is called for each row would repeat a warning. */
static Status ask_group(Ctx *cx, Session *s, GroupId group, const Question *q, StrBuf *out)
{
    const Str request = {(const char *)q, sizeof *q};
    const int64_t wait_us = group_was_down(s->engine, group) ? 0 : LEADER_WAIT_US;
    const Status st = remote_ask(cx, s->engine, group, 0, CALL_ACTIVITY, request, wait_us, out);
    const bool is_down = st != ST_OK && memcmp(status_sqlstate(st), "08", 2) == 0;
    group_note_down(s->engine, group, is_down);
    if (!is_down) {
        return st;
    }
    err_clear(cx->err);
    if (q->topic != TOPIC_BLOCKERS) {
        session_notice(s, "WARNING", ST_WARNING, NULL,
                       "group %u is not available, and its sessions and locks are left out", group);
    }
    return ST_OK;
}

/* Appends the records of the own group and of the others. */
static Status ask_all(Ctx *cx, Session *s, const GroupList *others, const Question *q, StrBuf *out)
{
    TRY(answer_here(cx, s, q, out));
    for (uint32_t i = 0; i < others->n; i++) {
        TRY(ask_group(cx, s, others->v[i], q, out));
    }
    return ST_OK;
}

/* `waits` gets, for the pid of a coordinator, the name of the lock that one of its participants waits for. */
static Status give_sessions(Ctx *cx, Str records, U64Map *waits, Status (*fn)(void *arg, const SysActivity *a),
                            void *arg)
{
    SessionRecord record;
    SysActivity *a = &record.activity;
    for (WireReader r = {.left = records}; r.left.len > 0;) {
        take_session(&r, &record);
        TRY(wire_check(cx, &r, !record.is_participant || a->wait_event != NULL));
        if (record.is_participant && !u64map_put(waits, (uint32_t)a->pid, (uintptr_t)a->wait_event)) {
            return ctx_nomem(cx, sizeof(uint64_t));
        }
    }
    for (WireReader r = {.left = records}; r.left.len > 0;) {
        uint64_t wait = 0;
        take_session(&r, &record);
        if (u64map_get(waits, (uint32_t)a->pid, &wait)) {
            a->wait_event_type = "Lock";
            a->wait_event = (const char *)(uintptr_t)wait;
        }
        TRY(record.is_participant ? ST_OK : fn(arg, a));
    }
    return ST_OK;
}

Status activity_sessions(void *session, Ctx *cx, Status (*fn)(void *arg, const SysActivity *a), void *arg)
{
    Session *s = session;
    GroupList others;
    TRY(list_others(cx, s, &others));
    if (others.n == 0) {
        return s->sys.activity(s->sys.arg, cx, fn, arg);
    }
    StrBuf records;
    U64Map waits;
    strbuf_init(&records, cx->budget);
    u64map_init(&waits, cx->budget);
    Status st = ask_all(cx, s, &others, &(Question){.topic = TOPIC_SESSIONS}, &records);
    st = st == ST_OK ? give_sessions(cx, strbuf_str(&records), &waits, fn, arg) : st;
    u64map_done(&waits);
    strbuf_done(&records);
    return st;
}

static Status give_locks(Ctx *cx, Str records, void (*fn)(void *arg, const LockInfo *info), void *arg)
{
    for (WireReader r = {.left = records}; r.left.len > 0;) {
        const LockInfo info = take_lock(&r);
        TRY(wire_check(cx, &r, true));
        fn(arg, &info);
    }
    return ST_OK;
}

Status activity_locks(void *session, Ctx *cx, void (*fn)(void *arg, const LockInfo *info), void *arg)
{
    Session *s = session;
    GroupList others;
    TRY(list_others(cx, s, &others));
    if (others.n == 0) {
        return lock_each(cx, txn_locks(s->engine->txns), fn, arg);
    }
    StrBuf records;
    strbuf_init(&records, cx->budget);
    Status st = ask_all(cx, s, &others, &(Question){.topic = TOPIC_LOCKS}, &records);
    st = st == ST_OK ? give_locks(cx, strbuf_str(&records), fn, arg) : st;
    strbuf_done(&records);
    return st;
}

/* A session may block another in several groups, and comes once. */
static Status give_blockers(Ctx *cx, Str records, U64Map *given, void (*fn)(void *arg, int32_t pid), void *arg)
{
    for (WireReader r = {.left = records}; r.left.len > 0;) {
        const uint32_t pid = wire_take_u32(&r);
        uint64_t unused = 0;
        TRY(wire_check(cx, &r, true));
        if (!u64map_get(given, pid, &unused)) {
            TRY(u64map_put(given, pid, 0) ? ST_OK : ctx_nomem(cx, sizeof unused));
            fn(arg, (int32_t)pid);
        }
    }
    return ST_OK;
}

Status activity_blockers(void *session, Ctx *cx, int32_t pid, void (*fn)(void *arg, int32_t blocker_pid), void *arg)
{
    Session *s = session;
    GroupList others;
    TRY(list_others(cx, s, &others));
    if (others.n == 0) {
        return lock_blockers(cx, txn_locks(s->engine->txns), pid, fn, arg);
    }
    StrBuf records;
    U64Map given;
    strbuf_init(&records, cx->budget);
    u64map_init(&given, cx->budget);
    Status st = ask_all(cx, s, &others, &(Question){.topic = TOPIC_BLOCKERS, .pid = pid}, &records);
    st = st == ST_OK ? give_blockers(cx, strbuf_str(&records), &given, fn, arg) : st;
    u64map_done(&given);
    strbuf_done(&records);
    return st;
}

static Status give_locality(Ctx *cx, Str records, LocalityTaker *fn, void *arg)
{
    for (WireReader r = {.left = records}; r.left.len > 0;) {
        const GroupId group = wire_take_u32(&r);
        uint64_t counts[REACHES];
        for (unsigned i = 0; i < REACHES; i++) {
            counts[i] = wire_take_u64(&r);
        }
        TRY(wire_check(cx, &r, true));
        TRY(fn(arg, group, counts));
    }
    return ST_OK;
}

Status activity_locality(Session *s, Ctx *cx, LocalityTaker *fn, void *arg)
{
    GroupList others;
    StrBuf records;
    TRY(list_others(cx, s, &others));
    strbuf_init(&records, cx->budget);
    Status st = ask_all(cx, s, &others, &(Question){.topic = TOPIC_LOCALITY}, &records);
    st = st == ST_OK ? give_locality(cx, strbuf_str(&records), fn, arg) : st;
    strbuf_done(&records);
    return st;
}

Status activity_signal(Session *s, int32_t pid, uint32_t bits, Oid *io_role)
{
    const Question q = {.topic = TOPIC_SIGNAL, .pid = pid, .bits = bits, .role = *io_role};
    GroupList others;
    StrBuf role;
    Status st = list_others(&s->cx, s, &others);
    strbuf_init(&role, &s->budget);
    for (uint32_t i = 0; st == ST_OK && i < others.n && role.len == 0; i++) {
        st = ask_group(&s->cx, s, others.v[i], &q, &role);
    }
    *io_role = role.len == sizeof(Oid) ? load_u32(role.p) : 0;
    strbuf_done(&role);
    return st;
}
