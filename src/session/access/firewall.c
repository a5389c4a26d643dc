/*
 * session/access/firewall.c: the statement firewall (firewall.h).
 */
#include "session/access/firewall.h"

#include <openssl/sha.h>

#include "catalog/upgrade/features.h"
#include "parse/normalize.h"
#include "session/access/setting_rights.h"
#include "session/cluster/cluster_wide.h"
#include "session/core.h"
#include "session/reuse.h"
#include "settings/value.h"
#include "txn/distributed.h"

enum { CACHED_MAX = 2 * FIREWALL_STATEMENTS_MAX };

typedef enum FirewallMode { FIREWALL_OFF, FIREWALL_LEARN, FIREWALL_ENFORCE } FirewallMode; /* as the setting's words */

/* One statement of one role. */
typedef struct Entry {
    Engine *engine;
    Oid role;
    Str text;
    uint64_t fingerprint;
    uint8_t digest[SHA256_DIGEST_LENGTH];
    bool has_row;    /* the role has a row with this fingerprint, */
    bool is_allowed; /* and that has this digest */
} Entry;

void firewall_cache_init(Session *s)
{
    u64map_init(&s->own->access.firewall.allowed, &s->budget);
}

void firewall_cache_done(Session *s)
{
    u64map_done(&s->own->access.firewall.allowed);
}

void statement_firewall_init(StatementFirewall *f, Budget *budget)
{
    mutex_init(&f->mutex, RANK_SERVER);
    u64map_init(&f->counts, budget);
    u64map_init(&f->full, budget);
}

void statement_firewall_done(StatementFirewall *f)
{
    u64map_done(&f->full);
    u64map_done(&f->counts);
    mutex_done(&f->mutex);
}

/* ---- the table ---- */

static Status look_up(void *arg, Ctx *cx, CatView *v)
{
    Entry *e = arg;
    const HeapValue key[] = {cat_oid(e->role), heap_i64((int64_t)e->fingerprint)};
    CatRow row;
    TRY(cat_find_one(cx, v, rdb_allowed_role_index, key, 2, &row));
    e->has_row = row.values != NULL;
    e->is_allowed =
        e->has_row && str_eq(cat_get_str(&row.values[rdb_allowed_digest]), (Str){(char *)e->digest, sizeof e->digest});
    return ST_OK;
}

/* Counts the role's rows only the first time, and at the limit if some may have been deleted since. */
static Status take_place_locked(Ctx *cx, CatView *v, const Entry *e, bool *out_taken)
{
    StatementFirewall *f = &e->engine->firewall;
    const uint64_t definitions = engine_definitions(e->engine);
    uint64_t count, full_at;
    *out_taken = false;
    if (u64map_get(&f->full, e->role, &full_at) && full_at == definitions) {
        return ST_OK;
    }
    if (!u64map_get(&f->counts, e->role, &count) || count >= FIREWALL_STATEMENTS_MAX) {
        const HeapValue key = cat_oid(e->role);
        CatRowSet rows;
        TRY(cat_find(cx, v, rdb_allowed_role_index, &key, 1, &rows));
        count = rows.n;
    }
    *out_taken = count < FIREWALL_STATEMENTS_MAX;
    const bool noted =
        *out_taken ? u64map_put(&f->counts, e->role, count + 1) : u64map_put(&f->full, e->role, definitions);
    return noted ? ST_OK : ctx_nomem(cx, sizeof count);
}

static Status insert_row(Ctx *cx, CatView *v, const Entry *e)
{
    StrBuf shown;
    strbuf_init(&shown, cx->budget);
    normalize_text(e->text, &shown);
    Str text = strbuf_str(&shown);
    text.len = utf8_clip(text.p, text.len, FIREWALL_TEXT_BYTES_MAX);
    const HeapValue row[] = {cat_oid(e->role), heap_i64((int64_t)e->fingerprint),
                             cat_str((Str){(const char *)e->digest, sizeof e->digest}), cat_str(text),
                             heap_i64(os_wall_us() - EPOCH_2000_US)};
    const Status st = shown.failed ? ctx_nomem(cx, shown.len) : cat_insert(cx, v, CAT_rdb_allowed, row);
    strbuf_done(&shown);
    return st;
}

static Status add_locked(void *arg, Ctx *cx, CatView *v)
{
    Entry *e = arg;
    TRY(look_up(e, cx, v)); /* another session may have been first */
    if (e->has_row) {
        return ST_OK;
    }
    TRY(take_place_locked(cx, v, e, &e->is_allowed));
    return e->is_allowed ? insert_row(cx, v, e) : ST_OK;
}

/*
 * Adds the statement to the role's allowlist durably, if it can. The session gives up its run token first, because it
 * must not hold the mutex while it waits for a token that a waiter has.
 */
static Status add_here(Session *s, Entry *e)
{
    Ctx cx;
    Lsn gate;
    ctx_init(&cx, &s->error, &s->budget, NULL);
    ctx_wait_begin(&s->cx, WAIT_NONE);
    mutex_lock(&s->engine->firewall.mutex);
    const Status st = engine_transact(&cx, s->engine, add_locked, e, &gate);
    mutex_unlock(&s->engine->firewall.mutex);
    ctx_wait_end(&s->cx);
    TRY(st);
    return wal_wait(&s->cx, txn_store(s->engine->txns), gate);
}

static bool is_command(Str text)
{
    static const char *const words[] = {"BASE_BACKUP",     "CREATE_REPLICATION_SLOT", "DROP_REPLICATION_SLOT",
                                        "IDENTIFY_SYSTEM", "READ_REPLICATION_SLOT",   "START_REPLICATION",
                                        "TIMELINE_HISTORY"};
    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (text.len >= strlen(words[i]) && memcmp(text.p, words[i], strlen(words[i])) == 0) {
            return true;
        }
    }
    return false;
}

/* Allows a command if its role was created before commands could be learnt, and has not learnt one since. */
static Status allow_older_role(void *arg, Ctx *cx, CatView *v)
{
    Entry *e = arg;
    const int format = feature_format(FEATURE_LEARNT_COMMANDS);
    const HeapValue role = cat_oid(e->role), formats[] = {cat_int4(format - 1), cat_int4(format)};
    CatRow before, upgrade, creation;
    CatRowSet learnt;
    TRY(cat_find_one(cx, v, rdb_upgrade_format_index, &formats[0], 1, &before));
    TRY(cat_find_one(cx, v, rdb_upgrade_format_index, &formats[1], 1, &upgrade));
    TRY(cat_find_one(cx, v, rdb_role_role_index, &role, 1, &creation));
    TRY(cat_find(cx, v, rdb_allowed_role_index, &role, 1, &learnt));
    e->is_allowed = before.values != NULL && (upgrade.values == NULL || creation.values == NULL ||
                                              (int64_t)creation.values[rdb_role_created_at].u64 <
                                                  (int64_t)upgrade.values[rdb_upgrade_reached_at].u64);
    for (uint32_t i = 0; i < learnt.n; i++) {
        e->is_allowed &= !is_command(cat_get_str(&learnt.rows[i].values[rdb_allowed_statement]));
    }
    return ST_OK;
}

/* ---- the group that has the table (F4) ---- */

/* The numbers are sent. */
typedef enum Question { QUESTION_LOOK_UP = 1, QUESTION_ADD = 2, QUESTION_OLDER_ROLE = 3 } Question;

/* The text of the statement follows. */
typedef struct Asked {
    uint64_t fingerprint;
    uint8_t digest[SHA256_DIGEST_LENGTH];
    Oid role;
    uint32_t question;
} Asked;

typedef struct Answered {
    uint8_t has_row, is_allowed;
} Answered;

static Status answer_here(Session *s, unsigned question, Entry *e)
{
    return question == QUESTION_ADD
               ? add_here(s, e)
               : engine_transact(&s->cx, s->engine, question == QUESTION_LOOK_UP ? look_up : allow_older_role, e, NULL);
}

static Status ask_home(Session *s, Question question, Entry *e)
{
    Asked asked = {.fingerprint = e->fingerprint, .role = e->role, .question = question};
    Answered answered = {0};
    StrBuf bytes;
    memcpy(asked.digest, e->digest, sizeof asked.digest);
    strbuf_init(&bytes, &s->budget);
    strbuf_append(&bytes, &asked, sizeof asked);
    if (question == QUESTION_ADD) {
        strbuf_append(&bytes, e->text.p, e->text.len);
    }
    const WideRequest request = {.service = WIDE_ALLOWLIST, .patience = WIDE_REPEATS, .bytes = strbuf_str(&bytes)};
    const Status st = bytes.failed
                          ? ctx_nomem(&s->cx, bytes.len)
                          : wide_ask_fixed(&s->cx, s->engine, GROUP_HOME, &request, &answered, sizeof answered);
    strbuf_done(&bytes);
    e->has_row = answered.has_row != 0;
    e->is_allowed = answered.is_allowed != 0;
    return st;
}

/* The asker may have seen the commit of a transaction that deletes rows, which is only prepared here (F2). */
Status statement_firewall_serve(Session *s, Str request, StrBuf *answer)
{
    Asked asked;
    TRY(wide_take(&s->cx, &request, &asked, sizeof asked));
    TRY(wide_check(&s->cx, asked.question >= QUESTION_LOOK_UP && asked.question <= QUESTION_OLDER_ROLE &&
                               utf8_valid(request.p, request.len, NULL)));
    Entry e = {.engine = s->engine, .role = asked.role, .text = request, .fingerprint = asked.fingerprint};
    memcpy(e.digest, asked.digest, sizeof e.digest);
    TRY(txn_await_definitions(&s->cx, s->engine->txns));
    TRY(answer_here(s, asked.question, &e));
    strbuf_append(answer, &(Answered){e.has_row, e.is_allowed}, sizeof(Answered));
    return ST_OK;
}

static Status ask(Session *s, Question question, Entry *e)
{
    return session_defers_to_home(s) ? ask_home(s, question, e) : answer_here(s, question, e);
}

/* ---- a session's statement ---- */

/* Adds the statement to the role's allowlist, or warns that it cannot. */
static Status learn(Session *s, Entry *e)
{
    const char *obstacle = "Only the leader of a cluster learns statements.";
    if (!engine_follows(s->engine)) {
        TRY(ask(s, QUESTION_ADD, e));
        obstacle = e->has_row ? "Another statement has its fingerprint." : "The role's list of statements is full.";
    }
    if (!e->is_allowed) {
        session_notice(s, "WARNING", ST_WARNING, obstacle, "statement firewall did not learn this statement");
    }
    return ST_OK;
}

static Status describe(Session *s, Str text, Entry *out)
{
    StrBuf tokens;
    *out = (Entry){.engine = s->engine, .role = s->own->login.role, .text = text};
    strbuf_init(&tokens, &s->budget);
    out->fingerprint = normalize_tokens(text, &tokens);
    const bool hashed = !tokens.failed && SHA256((const uint8_t *)tokens.p, tokens.len, out->digest) != NULL;
    const Status status = hashed ? ST_OK : ctx_nomem(&s->cx, tokens.len);
    strbuf_done(&tokens);
    return status;
}

static Status find_or_learn(Session *s, Entry *e, FirewallMode mode, uint64_t definitions)
{
    FirewallCache *cache = &s->own->access.firewall;
    const uint64_t head = load_u64(e->digest), tail = load_u64(e->digest + sizeof head);
    uint64_t cached;
    if (cache->definitions != definitions || cache->allowed.count >= CACHED_MAX) {
        u64map_clear(&cache->allowed);
        cache->definitions = definitions;
    }
    if (u64map_get(&cache->allowed, head, &cached) && cached == tail) {
        e->is_allowed = true;
        return ST_OK;
    }
    TRY(ask(s, QUESTION_LOOK_UP, e));
    TRY(!e->is_allowed && mode == FIREWALL_LEARN ? learn(s, e) : ST_OK);
    return !e->is_allowed || u64map_put(&cache->allowed, head, tail) ? ST_OK : ctx_nomem(&s->cx, sizeof tail);
}

/*
 * Returns whether the statement passes the firewall without being learnt. Such statements only control what allowed
 * ones have begun, and drivers give them names that change from run to run.
 */
static bool is_always_allowed(const Session *s, const AstNode *tree)
{
    switch (tree->tag) {
    case AST_TRANSACTION_STMT: {
        const AstTransactionKind kind = ((const AstTransactionStmt *)tree)->kind;
        return kind != AST_TRANS_PREPARE && kind != AST_TRANS_COMMIT_PREPARED && kind != AST_TRANS_ROLLBACK_PREPARED;
    }
    case AST_FETCH_STMT:
    case AST_CLOSE_PORTAL_STMT:
    case AST_DEALLOCATE_STMT: return true;
    case AST_VARIABLE_SET_STMT: /* no setting must lock a superuser out */
        return s->own->login.is_superuser &&
               setting_find(((const AstVariableSetStmt *)tree)->name) == SETTING_statement_firewall;
    default: return false;
    }
}

static Status refuse(Session *s, const Entry *e)
{
    const Status st =
        err_set(&s->error, ST_INSUFFICIENT_PRIVILEGE, "statement is not allowed by the statement firewall");
    err_detail(&s->error, "The role has not learnt a statement with the fingerprint %lld.", (long long)e->fingerprint);
    return st;
}

Status statement_firewall_admit(Session *s, Statement *st)
{
    if (LIKELY(setting_i64(s->settings, SETTING_statement_firewall) == FIREWALL_OFF)) {
        return ST_OK;
    }
    const FirewallMode mode = (FirewallMode)session_role_limit(s, SETTING_statement_firewall);
    if (mode == FIREWALL_OFF || st->tree == NULL || s->own->entry.automatic || is_always_allowed(s, st->tree)) {
        return ST_OK;
    }
    const uint64_t definitions = engine_definitions(s->engine); /* before the table is read: F2 */
    if (st->allowed_at == definitions) {
        return ST_OK;
    }
    Entry e;
    TRY(describe(s, st->text, &e));
    TRY(find_or_learn(s, &e, mode, definitions));
    st->allowed_at = e.is_allowed ? definitions : 0;
    return e.is_allowed || mode == FIREWALL_LEARN ? ST_OK : refuse(s, &e);
}

/* ---- replication commands ---- */

Status statement_firewall_admit_command(Session *s, Str name)
{
    const FirewallMode mode = (FirewallMode)session_role_limit(s, SETTING_statement_firewall);
    if (mode == FIREWALL_OFF) {
        return ST_OK;
    }
    Entry e;
    TRY(describe(s, name, &e));
    TRY(find_or_learn(s, &e, mode, engine_definitions(s->engine)));
    if (!e.is_allowed) {
        TRY(ask(s, QUESTION_OLDER_ROLE, &e));
    }
    return e.is_allowed || mode == FIREWALL_LEARN ? ST_OK : refuse(s, &e);
}
