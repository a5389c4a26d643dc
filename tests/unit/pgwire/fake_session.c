/*
 * See fake_session.h. The log's three functions are here too, in place of storage's.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "auth/password.h"
#include "base/try.h"
#include "os/thread.h"
#include "catalog/upgrade/features.h"
#include "fake_session.h"
#include "session/engine/format.h"
#include "replication/replication.h"
#include "session/audit/audit.h"
#include "session/auth/credentials.h"
#include "session/client_text.h"
#include "session/cluster/carry.h"
#include "session/cluster/cluster_key.h"
#include "session/cluster/ownership.h"
#include "session/engine/start_check.h"
#include "session/log/server_log.h"
#include "session/replica/reads.h"
#include "session/replica/replica.h"
#include "distributed/batch.h"
#include "session/stats/metrics.h"
#include "session/statement/described.h"
#include "settings/settings.h"
#include "storage/wal/lone_flush.h"

enum { FAKE_SETTINGS = 32, FAKE_SESSIONS = 4096, FAKE_NAMES = 16 };

struct Engine {
    Bans bans; /* stays empty */
    Budget budget;
    Mutex mutex;
    FakeSetting settings[FAKE_SETTINGS];
    Session *sessions[FAKE_SESSIONS];
    char record[ENGINE_RECORD_BYTES];
    uint64_t end, durable;
    bool held;
    _Atomic bool failed; /* the server asks at any time */
    WalWaiter *waiters;
    _Atomic int resting;
    _Atomic bool hogs_may_end;
    _Atomic int busy;
    _Atomic int waiting; /* statements that `wait` */
    uint8_t secret[32];
    int32_t last_pid;
};

struct Portal {
    Session *s;
    char name[32];
    char word[16];
    long a, b;
    uint64_t at;     /* rows made */
    uint64_t in_run; /* of this run */
    uint64_t copied;
    bool done, copy_ended;
    char tag[64];
    void *note;
    size_t note_bytes;
    Chunk chunk;
    Arena arena;
};

struct Session {
    Engine *e;
    SessionOptions o;
    Error error;
    Ctx cx;
    _Atomic uint32_t intr;
    char state;
    uint64_t gate;
    char text[256];
    char *at;
    int reports;
    bool notice;
    struct {
        char name[32], text[256];
        bool used;
    } statements[FAKE_NAMES];
    Portal *portals[FAKE_NAMES];
    Portal *simple;
    SessionFacts facts;
    char piece[32];
};

static const LogicalColumn ROWS[] = {{.type = {.oid = OID_INT4, .typmod = -1, .phys = P_I32}, .name = "n"},
                                     {.type = {.oid = OID_TEXT, .typmod = -1, .phys = P_STR}, .name = "word"}};
static const LogicalColumns ROWS_COLUMNS = {ROWS, 2}, WIDE_COLUMNS = {ROWS + 1, 1};

/* ---- engine ---- */

Engine *fake_engine_new(void)
{
    static const FakeSetting defaults[] = {{"max_connections", 100},
                                           {"superuser_reserved_connections", 3},
                                           {"run_tokens", 2},
                                           {"io_uring", 1},
                                           {"authentication_timeout", 60 * 1000 * 1000}};
    Engine *e = calloc(1, sizeof *e);
    budget_init(&e->budget, "fake", NULL, 0, 0);
    mutex_init(&e->mutex, RANK_ENGINE);
    memcpy(e->settings, defaults, sizeof defaults);
    e->end = e->durable = 1000;
    return e;
}

void fake_engine_free(Engine *e)
{
    ASSERT(engine_session_count(e) == 0);
    budget_done(&e->budget);
    mutex_done(&e->mutex);
    free(e);
}

void fake_engine_set(Engine *e, const char *name, int64_t value)
{
    for (unsigned i = 0; i < FAKE_SETTINGS; i++) {
        if (e->settings[i].name == NULL || strcmp(e->settings[i].name, name) == 0) {
            e->settings[i] = (FakeSetting){name, value};
            return;
        }
    }
}

void fake_engine_password(Engine *e, const char *password)
{
    StrBuf record;
    Error err;
    err_clear(&err);
    strbuf_init(&record, &e->budget);
    Status st = password_make(str_from(password), SCRAM_ITERATIONS_DEFAULT, &e->budget, &record, &err);
    ASSERT(st == ST_OK);
    snprintf(e->record, sizeof e->record, "%s", record.p);
    strbuf_done(&record);
}

void fake_engine_end_hogs(Engine *e)
{
    atomic_store(&e->hogs_may_end, true);
}

int fake_engine_busy(Engine *e)
{
    return atomic_load(&e->busy);
}

bool fake_engine_commit_waits(Engine *e)
{
    mutex_lock(&e->mutex);
    const bool waits = e->waiters != NULL;
    mutex_unlock(&e->mutex);
    return waits;
}

int fake_engine_waiting(Engine *e)
{
    return atomic_load(&e->waiting);
}

int fake_engine_resting(Engine *e)
{
    return atomic_load(&e->resting);
}

int64_t engine_setting(Engine *e, const char *name)
{
    for (unsigned i = 0; i < FAKE_SETTINGS && e->settings[i].name != NULL; i++) {
        if (strcmp(e->settings[i].name, name) == 0) {
            return e->settings[i].value;
        }
    }
    return 0;
}

Status engine_setting_text(Engine *e, const char *name, StrBuf *out)
{
    (void)e, (void)name, (void)out;
    return ST_OK;
}

/* TLS, the firewall and bans are off. */
ServerSettings *engine_settings(Engine *e)
{
    return (void)e, NULL;
}
SettingValue server_setting(ServerSettings *s, SettingId id)
{
    return (void)s, id == SETTING_protocols ? (SettingValue){.s = STR_LIT("postgres")} : (SettingValue){.i = 0};
}

SettingSource server_setting_source(ServerSettings *s, SettingId id)
{
    return (void)s, (void)id, SETTING_FROM_DEFAULT;
}

unsigned engine_processors(Engine *e)
{
    return (void)e, os_cpu_count();
}

void engine_set_start_check(Engine *e, const StartCheck *check)
{
    (void)e;
    (void)check;
}

void engine_set_server_hooks(Engine *e, const ServerHooks *hooks, void *arg)
{
    (void)e;
    (void)hooks;
    (void)arg;
}

void engine_set_busy_processors(Engine *e, unsigned n)
{
    (void)e, (void)n;
}

uint32_t engine_temp_files_open_max(Engine *e)
{
    return (void)e, 0;
}

/* These sessions speak UTF-8, so the server has nothing to convert. */
Converter *session_converter(Session *s)
{
    return (void)s, NULL;
}
Status client_text_in(Converter *c, Ctx *cx, Str *io_text)
{
    (void)c, (void)cx, (void)io_text;
    UNREACHABLE();
}
Status client_text_out(Converter *c, Ctx *cx, Str *io_text)
{
    return client_text_in(c, cx, io_text);
}
Status client_statement_in(Session *s, Converter *c, Ctx *cx, Str *io_text)
{
    return (void)s, client_text_in(c, cx, io_text);
}
void client_error_out(Converter *c, const Error *e, Error *out_error)
{
    (void)c, (void)e, (void)out_error;
    UNREACHABLE();
}

Budget *engine_budget(Engine *e)
{
    return &e->budget;
}
Log *engine_log(Engine *e)
{
    return (void)e, NULL;
}
Store *engine_store(Engine *e)
{
    return (Store *)(void *)e;
}
void engine_count_login(Engine *e, ClientProtocol protocol, LoginOutcome outcome)
{
    (void)e, (void)protocol, (void)outcome;
}
const uint8_t *engine_mock_secret(Engine *e)
{
    return e->secret;
}
bool engine_is_member(Ctx *cx, Engine *e, Str role, Str member)
{
    return (void)cx, (void)e, str_eq(role, member);
}

Status engine_state(Engine *e, Error *err)
{
    return e->failed ? err_set(err, ST_CRASH_SHUTDOWN, NULL) : ST_OK;
}

/* There are no tokens, no clear passwords and no audit log. */
Status engine_watch_tokens(Engine *e, Error *err)
{
    return (void)e, (void)err, ST_OK;
}
uint64_t engine_credentials_version(Engine *e)
{
    return (void)e, 0;
}
Status engine_token_key(Ctx *cx, Engine *e, uint64_t id, TokenKey *out_key, bool *out_found)
{
    (void)cx, (void)e, (void)id, (void)out_key;
    *out_found = false;
    return ST_OK;
}
Status engine_token(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], EngineToken *out_token)
{
    (void)cx, (void)e, (void)id, (void)out_token;
    UNREACHABLE();
}
HashGate *engine_hash_gate(Engine *e)
{
    (void)e;
    UNREACHABLE();
}
void engine_note_login(Engine *e, uint32_t role)
{
    (void)e, (void)role;
}
Bans *engine_bans(Engine *e)
{
    return &e->bans;
}
void engine_audit_refused_login(Engine *e, const AuditClient *client, const Error *refusal)
{
    (void)e, (void)client, (void)refusal;
}
void engine_audit_refused_client(Engine *e, const AuditClient *client, Status st, const char *reason)
{
    (void)e, (void)client, (void)st, (void)reason;
}

int engine_active_format(const Engine *e)
{
    (void)e;
    return CATALOG_FORMAT;
}

int feature_format(Feature feature)
{
    (void)feature;
    return CATALOG_FORMAT;
}

Status engine_login(Ctx *cx, Engine *e, Str user, Str database, EngineLogin *out)
{
    (void)cx;
    memset(out, 0, sizeof *out);
    out->role_exists = !str_eq(user, STR_LIT("nobody"));
    out->may_login = !str_eq(user, STR_LIT("group"));
    out->superuser = str_eq(user, STR_LIT("postgres"));
    out->database_exists = !str_eq(database, STR_LIT("nowhere"));
    out->database_allows = true;
    out->admin_has_password = e->record[0] != '\0';
    strcpy(out->record, e->record);
    return ST_OK;
}

int32_t engine_new_pid(Engine *e)
{
    mutex_lock(&e->mutex);
    do {
        e->last_pid = e->last_pid % (FAKE_SESSIONS - 1) + 1;
    } while (e->sessions[e->last_pid] != NULL);
    int32_t pid = e->last_pid;
    mutex_unlock(&e->mutex);
    return pid;
}

bool engine_interrupt(Engine *e, int32_t pid, uint32_t bits)
{
    mutex_lock(&e->mutex);
    Session *s = pid > 0 && pid < FAKE_SESSIONS ? e->sessions[pid] : NULL;
    if (s != NULL) {
        atomic_fetch_or(&s->intr, bits);
        s->o.interrupted(s->o.owner, bits);
    }
    mutex_unlock(&e->mutex);
    return s != NULL;
}

uint32_t engine_session_count(Engine *e)
{
    uint32_t n = 0;
    mutex_lock(&e->mutex);
    for (unsigned i = 0; i < FAKE_SESSIONS; i++) {
        n += e->sessions[i] != NULL;
    }
    mutex_unlock(&e->mutex);
    return n;
}

/* ---- the log ---- */

/* The server of these tests is no cluster's node, so it calls none of the next eight. */

Status engine_wait_parts(Ctx *cx, Engine *e, Lsn lsn, int64_t staleness_us, int64_t timeout_us)
{
    (void)cx, (void)e, (void)lsn, (void)staleness_us, (void)timeout_us;
    abort();
}

bool engine_is_follower(const Engine *e)
{
    (void)e;
    abort();
}

Lsn engine_replayed_lsn(Engine *e)
{
    (void)e;
    abort();
}

Status engine_wait_replayed(Ctx *cx, Engine *e, Lsn lsn, int64_t timeout_us)
{
    (void)cx, (void)e, (void)lsn, (void)timeout_us;
    abort();
}

Status engine_login_routing(Ctx *cx, Engine *e, Str user, Str database, Str key, LoginRouting *out_routing)
{
    (void)cx, (void)e, (void)user, (void)database, (void)key, (void)out_routing;
    abort();
}

SessionReadState session_read_state(const Session *s)
{
    (void)s;
    abort();
}

void session_yield_to_replay(Session *s)
{
    (void)s;
    abort();
}

const char *session_why_pinned(const Session *s)
{
    (void)s;
    abort();
}

void session_set_mobile(Session *s, bool may_leave)
{
    (void)s, (void)may_leave;
    abort();
}

bool session_is_mobile(const Session *s)
{
    (void)s;
    abort();
}

bool session_needs_home(const Session *s)
{
    (void)s;
    abort();
}

bool session_is_at_home(const Session *s)
{
    (void)s;
    abort();
}

void session_carry(const Session *s, StrBuf *out)
{
    (void)s, (void)out;
    abort();
}

Status carried_login(Str state, Error *err, CarriedLogin *out_login)
{
    (void)state, (void)err, (void)out_login;
    abort();
}

int32_t carried_pid(Engine *e, int32_t login_pid)
{
    (void)e, (void)login_pid;
    abort();
}

GroupId cluster_key_owner(Session *s)
{
    (void)s;
    abort();
}

bool engine_moves_sessions(const Engine *e)
{
    (void)e;
    abort();
}

bool engine_reuses_relays(const Engine *e)
{
    (void)e;
    abort();
}

Status engine_database_owner(Ctx *cx, Engine *e, Str database, uint32_t *out_owner)
{
    (void)cx, (void)e, (void)database, (void)out_owner;
    abort();
}

DatabaseAccess session_reserve_database(Session *s)
{
    (void)s;
    abort();
}

void session_release_database(Session *s)
{
    (void)s;
    abort();
}

Status session_lost_database(const Session *s, Error *err)
{
    (void)s, (void)err;
    abort();
}

bool session_database_is_placed(const Session *s)
{
    (void)s;
    abort();
}

void engine_owe_answer(Engine *e)
{
    (void)e;
    abort();
}

void engine_note_answered(Engine *e)
{
    (void)e;
    abort();
}

Status engine_audit_event(Engine *e, const AuditClient *client, bool superuser, AuditClass cls, Str object,
                          const char *event, Error *err)
{
    (void)e, (void)client, (void)superuser, (void)cls, (void)object, (void)event, (void)err;
    abort();
}

Status engine_token_create(Ctx *cx, Engine *e, const CatTokenOrder *order, StrBuf *out, TokenClaims *out_claims)
{
    (void)cx, (void)e, (void)order, (void)out, (void)out_claims;
    abort();
}

Status engine_token_renew(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES], int64_t lifetime_s)
{
    (void)cx, (void)e, (void)id, (void)lifetime_s;
    abort();
}

Status engine_token_revoke(Ctx *cx, Engine *e, const uint8_t id[TOKEN_ID_BYTES])
{
    (void)cx, (void)e, (void)id;
    abort();
}

Lsn wal_end(Store *store)
{
    (void)store;
    abort();
}

Lsn wal_durable(Store *store)
{
    Engine *e = (Engine *)(void *)store;
    mutex_lock(&e->mutex);
    Lsn lsn = {e->durable};
    mutex_unlock(&e->mutex);
    return lsn;
}

/* Only for notices that leave within a statement, of which these sessions have none. */
Status wal_force(Ctx *cx, Store *s, Lsn lsn)
{
    (void)cx;
    (void)s;
    (void)lsn;
    UNREACHABLE();
}

void wal_on_durable(Store *store, Lsn lsn, WalWaiter *w, void (*fn)(WalWaiter *w, bool durable))
{
    Engine *e = (Engine *)(void *)store;
    mutex_lock(&e->mutex);
    w->lsn = lsn;
    w->fn = fn;
    bool held = e->held;
    if (held) {
        w->next = e->waiters;
        e->waiters = w;
    } else {
        e->durable = e->end;
    }
    mutex_unlock(&e->mutex);
    if (!held) {
        fn(w, true);
    }
}

bool wal_claim_lone_flush(Store *store)
{
    (void)store;
    return true;
}

/* While the log is held it achieves nothing, like a flush on a full disk. */
void wal_lone_flush(Store *store, Lsn lsn)
{
    Engine *e = (Engine *)(void *)store;
    mutex_lock(&e->mutex);
    ASSERT(lsn.v <= e->end);
    e->durable = e->held || e->failed ? e->durable : e->end;
    mutex_unlock(&e->mutex);
}

void fake_engine_hold_log(Engine *e)
{
    mutex_lock(&e->mutex);
    e->held = true;
    mutex_unlock(&e->mutex);
}

void fake_engine_release_log(Engine *e, bool durable)
{
    mutex_lock(&e->mutex);
    WalWaiter *w = e->waiters;
    e->waiters = NULL;
    e->held = false;
    e->failed = !durable;
    e->durable = durable ? e->end : e->durable;
    mutex_unlock(&e->mutex);
    while (w != NULL) {
        WalWaiter *next = w->next;
        w->fn(w, durable);
        w = next;
    }
}

/* ---- sessions ---- */

Status session_open(Ctx *cx, Engine *e, const SessionOptions *o, Session **out)
{
    for (uint32_t i = 0; i < o->n_settings; i++) {
        if (strcmp(o->settings[2 * i], "nonsense") == 0) {
            return err_set(cx->err, ST_UNDEFINED_OBJECT, "unrecognized configuration parameter \"nonsense\"");
        }
    }
    Session *s = calloc(1, sizeof *s);
    s->e = e;
    s->o = *o;
    s->state = 'I';
    err_clear(&s->error);
    ctx_init(&s->cx, &s->error, &e->budget, NULL);
    s->cx.intr = &s->intr;
    s->cx.owner = o->owner;
    s->cx.wait_begin = o->wait_begin;
    s->cx.wait_end = o->wait_end;
    s->cx.poll_hook = o->poll_hook;
    s->reports = 1;
    mutex_lock(&e->mutex);
    ASSERT(e->sessions[o->pid] == NULL);
    e->sessions[o->pid] = s;
    mutex_unlock(&e->mutex);
    *out = s;
    return ST_OK;
}

static void free_portal(Portal *p)
{
    if (p != NULL) {
        chunk_done(&p->chunk);
        arena_done(&p->arena);
        free(p->note);
        free(p);
    }
}

void session_close(Session *s)
{
    mutex_lock(&s->e->mutex);
    s->e->sessions[s->o.pid] = NULL;
    mutex_unlock(&s->e->mutex);
    free_portal(s->simple);
    for (unsigned i = 0; i < FAKE_NAMES; i++) {
        free_portal(s->portals[i]);
    }
    free(s);
}

bool session_has_only_begun(const Session *s)
{
    (void)s;
    return false;
}
char session_status(const Session *s)
{
    return s->state;
}
Lsn session_gate(const Session *s)
{
    return (Lsn){s->gate};
}
Ctx *session_ctx(Session *s)
{
    return &s->cx;
}
const SessionFacts *session_facts(const Session *s)
{
    return &s->facts;
}
const Error *session_error(const Session *s)
{
    return &s->error;
}
void session_log_error(Session *s)
{
    (void)s;
}
void session_log_authorized(Session *s, const char *encryption)
{
    (void)s, (void)encryption;
}
void session_log_end(Session *s, const Error *problem)
{
    (void)s, (void)problem;
}
void session_log_disconnection(Session *s, int64_t lasted_us)
{
    (void)s, (void)lasted_us;
}

/* Statements here are interrupted only while they run, and have nothing to undo: tests/wire/test_interrupts.py has the rest. */
Status session_poll(Session *s)
{
    (void)s;
    return ST_OK;
}
void session_awaits_request(Session *s)
{
    (void)s;
}
bool session_undo_is_due(const Session *s)
{
    (void)s;
    return false;
}
void session_undo_failed(Session *s)
{
    (void)s;
}
Status session_execute(Session *s, const char *name, Portal **out_portal)
{
    return session_portal(s, name, out_portal);
}

int64_t session_idle_timeout_us(const Session *s)
{
    return engine_setting(s->e, "idle_session_timeout");
}
bool session_keepalive(const Session *s, uint64_t *io_seen, SessionKeepalive *out)
{
    (void)s;
    (void)io_seen;
    (void)out;
    return false;
}

bool session_needs_client(const Session *s)
{
    return engine_setting(s->e, "client_connection_check_interval") > 0;
}
void session_rest(Session *s)
{
    atomic_fetch_add(&s->e->resting, 1);
}

static void failed(Session *s)
{
    s->state = s->state == 'I' ? 'I' : 'E';
}

void session_fail(Session *s, const Error *err)
{
    if (err != &s->error) {
        err_copy(&s->error, err);
    }
    failed(s);
}

bool session_next_report(Session *s, const char **out_name, const char **out_value)
{
    *out_name = "server_version";
    *out_value = "15.18";
    return s->reports > 0 && s->reports-- > 0;
}

bool session_next_notification(Session *s, SessionNotification *out)
{
    (void)s;
    (void)out;
    return false;
}

bool session_next_notice(Session *s, SessionNotice *out)
{
    if (!s->notice) {
        return false;
    }
    s->notice = false;
    out->severity = "NOTICE";
    err_clear(&out->error);
    err_set(&out->error, ST_OK + 1, "look");
    return true;
}

static Portal *new_portal(Session *s, const char *text)
{
    Portal *p = calloc(1, sizeof *p);
    p->s = s;
    sscanf(text, " %15[a-z] %ld %ld", p->word, &p->a, &p->b);
    arena_init(&p->arena, &s->e->budget, 4096);
    const ValueType types[] = {ROWS[0].type, ROWS[1].type};
    bool wide = strcmp(p->word, "wide") == 0;
    bool made = chunk_init(&p->chunk, wide ? types + 1 : types, wide ? 1 : 2, 16, &p->arena);
    ASSERT(made);
    return p;
}

Status session_submit(Session *s, const char *text, size_t len)
{
    err_clear(&s->error);
    atomic_fetch_and(&s->intr, ~(uint32_t)INTR_CANCEL); /* one that came late */
    snprintf(s->text, sizeof s->text, "%.*s", (int)len, text);
    s->at = s->text;
    return ST_OK;
}

Status session_submit_with(Session *s, const char *text, size_t len, SessionValue *values, uint32_t n_values)
{
    (void)values;
    (void)n_values;
    return session_submit(s, text, len);
}

Status session_next_statement(Session *s, Portal **out)
{
    free_portal(s->simple);
    s->simple = NULL;
    char *text = strsep(&s->at, ";");
    if (text == NULL || text[strspn(text, " ")] == '\0') {
        return ST_END;
    }
    s->simple = new_portal(s, text);
    if (strcmp(s->simple->word, "nosuch") == 0) {
        failed(s);
        return err_set(&s->error, ST_SYNTAX_ERROR, "syntax error");
    }
    *out = s->simple;
    return ST_OK;
}

Status session_end_of_batch(Session *s)
{
    free_portal(s->simple);
    s->simple = NULL;
    err_clear(&s->error);
    return ST_OK;
}

void session_foresee_bind(Session *s, bool ends_batch)
{
    (void)s;
    (void)ends_batch;
}

void session_foresee_batch(Session *s, const Portal *last)
{
    (void)s, (void)last;
}

static unsigned find_statement(Session *s, const char *name, bool make)
{
    unsigned i = 0;
    while (i < FAKE_NAMES && s->statements[i].used && strcmp(s->statements[i].name, name) != 0) {
        i++;
    }
    return i < FAKE_NAMES && (make || s->statements[i].used) ? i : FAKE_NAMES;
}

Status session_parse(Session *s, const char *name, const char *text, size_t len, const Oid *types, uint32_t n)
{
    (void)types, (void)n;
    err_clear(&s->error);
    if (strncmp(text, "nosuch", 6) == 0) {
        failed(s);
        return err_set(&s->error, ST_SYNTAX_ERROR, "syntax error");
    }
    unsigned i = find_statement(s, name, true);
    ASSERT(i < FAKE_NAMES);
    s->statements[i].used = true;
    snprintf(s->statements[i].name, sizeof s->statements[i].name, "%s", name);
    snprintf(s->statements[i].text, sizeof s->statements[i].text, "%.*s", (int)len, text);
    return ST_OK;
}

Status session_bind(Session *s, const char *portal, const char *statement, const SessionValue *params, uint32_t n,
                    Portal **out)
{
    unsigned i = find_statement(s, statement, false);
    (void)params, (void)n;
    if (i == FAKE_NAMES) {
        failed(s);
        return err_set(&s->error, ST_INVALID_SQL_STATEMENT_NAME, "prepared statement \"%s\" does not exist", statement);
    }
    session_close_portal(s, portal);
    for (unsigned k = 0; k < FAKE_NAMES; k++) {
        if (s->portals[k] == NULL) {
            *out = s->portals[k] = new_portal(s, s->statements[i].text);
            snprintf((*out)->name, sizeof(*out)->name, "%s", portal);
            return ST_OK;
        }
    }
    return err_set(&s->error, ST_OUT_OF_MEMORY, NULL);
}

static const LogicalColumns *columns_of(const char *word)
{
    return strcmp(word, "rows") == 0 ? &ROWS_COLUMNS : strcmp(word, "wide") == 0 ? &WIDE_COLUMNS : NULL;
}

Status session_describe_statement(Session *s, const char *name, const Oid **out_params, uint32_t *out_n,
                                  const LogicalColumns **out)
{
    unsigned i = find_statement(s, name, false);
    char word[16] = "";
    if (i == FAKE_NAMES) {
        failed(s);
        return err_set(&s->error, ST_INVALID_SQL_STATEMENT_NAME, "prepared statement \"%s\" does not exist", name);
    }
    sscanf(s->statements[i].text, "%15[a-z]", word);
    *out_params = NULL;
    *out_n = 0;
    *out = columns_of(word);
    return ST_OK;
}

/* No statement here has parameters. */
const Oid *session_described_params(Session *s, const char *name)
{
    (void)s, (void)name;
    return NULL;
}

Status session_portal(Session *s, const char *name, Portal **out)
{
    for (unsigned k = 0; k < FAKE_NAMES; k++) {
        if (s->portals[k] != NULL && strcmp(s->portals[k]->name, name) == 0) {
            *out = s->portals[k];
            return ST_OK;
        }
    }
    failed(s);
    return err_set(&s->error, ST_INVALID_CURSOR_NAME, "portal \"%s\" does not exist", name);
}

void session_close_statement(Session *s, const char *name)
{
    unsigned i = find_statement(s, name, false);
    if (i < FAKE_NAMES) {
        s->statements[i].used = false;
    }
}

void session_close_portal(Session *s, const char *name)
{
    for (unsigned k = 0; k < FAKE_NAMES; k++) {
        if (s->portals[k] != NULL && strcmp(s->portals[k]->name, name) == 0) {
            free_portal(s->portals[k]);
            s->portals[k] = NULL;
        }
    }
}

/* ---- portals ---- */

const LogicalColumns *portal_columns(const Portal *p)
{
    return columns_of(p->word);
}
const char *portal_tag(const Portal *p)
{
    return p->tag;
}

bool portal_wants_binary(const Portal *p)
{
    (void)p;
    return false;
}

void *portal_note(Portal *p, size_t bytes)
{
    if (p->note == NULL) {
        p->note = calloc(1, bytes);
        p->note_bytes = bytes;
    }
    return p->note;
}

bool portal_is_copy_from(const Portal *p, bool *binary, uint32_t *columns)
{
    *binary = false;
    *columns = 2;
    return strcmp(p->word, "copyin") == 0;
}

bool portal_is_copy_to(const Portal *p, bool *binary, uint32_t *columns)
{
    *binary = false;
    *columns = 2;
    return strcmp(p->word, "copyout") == 0;
}

static void make_row(Portal *p, uint32_t row)
{
    char buf[32];
    StrView v;
    bool made;
    bool wide = strcmp(p->word, "wide") == 0;
    if (wide) {
        char *text = malloc((size_t)p->b);
        memset(text, 'x', (size_t)p->b);
        made = heap_str(&p->chunk.columns[0].heap, text, (size_t)p->b, &v);
        free(text);
    } else {
        ((int32_t *)p->chunk.columns[0].data)[row] = (int32_t)p->at;
        snprintf(buf, sizeof buf, "row number %u", (unsigned)p->at);
        made = heap_str(&p->chunk.columns[1].heap, buf, strlen(buf), &v);
    }
    ASSERT(made);
    ((StrView *)p->chunk.columns[wide ? 0 : 1].data)[row] = v;
    p->at++;
    p->in_run++;
}

static Status next_rows(Portal *p, uint64_t max_rows, Chunk **out_chunk, PortalState *out_state)
{
    chunk_reset(&p->chunk);
    while (p->chunk.count < p->chunk.capacity && p->at < (uint64_t)p->a && (max_rows == 0 || p->in_run < max_rows)) {
        make_row(p, p->chunk.count++);
    }
    if (p->chunk.count > 0) {
        *out_chunk = &p->chunk;
        *out_state = PORTAL_READY;
        return ST_OK;
    }
    *out_state = max_rows != 0 && p->in_run == max_rows ? PORTAL_SUSPENDED : PORTAL_DONE;
    snprintf(p->tag, sizeof p->tag, "SELECT %u", (unsigned)p->in_run);
    p->in_run = 0;
    return ST_OK;
}

static Status compute(Portal *p)
{
    int64_t until = os_monotonic_us() + 1000 * p->a;
    Status st = ST_OK;
    while (st == ST_OK && os_monotonic_us() < until) {
        st = ctx_poll(&p->s->cx);
    }
    return st;
}

static Status wait_for_interrupt(Portal *p)
{
    Status st = ST_OK;
    ctx_wait_begin(&p->s->cx, WAIT_SLEEP);
    atomic_fetch_add(&p->s->e->waiting, 1);
    while (atomic_load(&p->s->intr) == 0) {
        os_sleep_us(500);
    }
    atomic_fetch_sub(&p->s->e->waiting, 1);
    ctx_wait_end(&p->s->cx);
    st = ctx_poll(&p->s->cx);
    return st;
}

static Status run(Portal *p)
{
    Session *s = p->s;
    snprintf(p->tag, sizeof p->tag, "%s", p->word);
    if (strcmp(p->word, "error") == 0) {
        return err_set(&s->error, ST_DIVISION_BY_ZERO, NULL);
    } else if (strcmp(p->word, "commit") == 0) {
        mutex_lock(&s->e->mutex);
        s->gate = s->e->end += 10;
        mutex_unlock(&s->e->mutex);
    } else if (strcmp(p->word, "begin") == 0) {
        s->state = 'T';
    } else if (strcmp(p->word, "end") == 0) {
        s->state = 'I';
    } else if (strcmp(p->word, "notice") == 0) {
        s->notice = true;
    } else if (strcmp(p->word, "set") == 0) {
        s->reports++;
    } else if (strcmp(p->word, "spin") == 0) {
        return compute(p);
    } else if (strcmp(p->word, "busy") == 0) {
        atomic_fetch_add(&s->e->busy, 1);
        while (!atomic_load(&s->e->hogs_may_end)) {
            TRY(ctx_poll(&s->cx));
        }
    } else if (strcmp(p->word, "hog") == 0) {
        while (!atomic_load(&s->e->hogs_may_end)) {
            os_cpu_relax();
        }
    } else if (strcmp(p->word, "wait") == 0) {
        return wait_for_interrupt(p);
    }
    return ST_OK;
}

Status portal_next(Portal *p, uint64_t max_rows, Chunk **out_chunk, PortalState *out_state)
{
    *out_chunk = NULL;
    *out_state = PORTAL_DONE;
    if (portal_columns(p) != NULL) {
        return next_rows(p, max_rows, out_chunk, out_state);
    }
    if (strcmp(p->word, "copyin") == 0) {
        *out_state = p->copy_ended ? PORTAL_DONE : PORTAL_WANTS_COPY;
    } else if (strcmp(p->word, "copyout") == 0) {
        *out_state = p->copy_ended ? PORTAL_DONE : PORTAL_HAS_COPY;
    } else {
        Status st = run(p);
        if (st != ST_OK) {
            failed(p->s);
        }
        return st;
    }
    snprintf(p->tag, sizeof p->tag, "COPY %u", (unsigned)p->copied);
    return ST_OK;
}

Status portal_copy_data(Portal *p, const char *data, size_t len)
{
    p->copied += len;
    if (memchr(data, '!', len) != NULL) {
        failed(p->s);
        return err_set(&p->s->error, ST_BAD_COPY_FILE_FORMAT, "bad line");
    }
    return ST_OK;
}

Status portal_copy_catch_up(Portal *p)
{
    ASSERT(!p->copy_ended);
    return ST_OK;
}

Status portal_copy_end(Portal *p, const char *failure)
{
    p->copy_ended = true;
    if (failure != NULL) {
        failed(p->s);
        return err_set(&p->s->error, ST_QUERY_CANCELED, "COPY from stdin failed: %s", failure);
    }
    return ST_OK;
}

Status portal_copy_next(Portal *p, Str *out)
{
    p->copy_ended = p->copied == (uint64_t)p->a;
    snprintf(p->s->piece, sizeof p->s->piece, "line %u\n", (unsigned)p->copied);
    *out = p->copy_ended ? (Str){"", 0} : str_from(p->s->piece);
    p->copied += !p->copy_ended;
    return ST_OK;
}

void session_note_end(Session *s, SessionEnd how)
{
    (void)s, (void)how;
}

/* ---- no test here opens a replication connection ---- */

Replication *replication_open(Session *s, const ReplOutput *output, void *owner)
{
    return (void)s, (void)output, (void)owner, NULL;
}
void replication_close(Replication *r)
{
    ASSERT(r == NULL);
}
Status replication_submit(Replication *r, Str text, bool *out_is_sql)
{
    (void)r, (void)text, (void)out_is_sql;
    UNREACHABLE();
}
Status replication_step(Replication *r, bool has_room, ReplNext *out_next)
{
    (void)r, (void)has_room, (void)out_next;
    UNREACHABLE();
}
Status replication_receive(Replication *r, Str piece, bool more)
{
    (void)r, (void)piece, (void)more;
    UNREACHABLE();
}
void replication_client_done(Replication *r)
{
    (void)r;
    UNREACHABLE();
}
void replication_abandon(Replication *r)
{
    (void)r;
    UNREACHABLE();
}
