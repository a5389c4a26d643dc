/*
 * tests/fuzz/session_fuzz_participant.c: any bytes as a coordinator's messages. The participant answers or ends, and leaves nothing
 * behind.
 *
 * A good first message greets it, begins a transaction at the level that the first byte chooses, and stores a few fragments. Each
 * further message is a byte with its length and so many bytes. None has STEP_CALL, whose handlers have decoders of their own.
 *
 * Canary: with RDB_FUZZ_CANARY set, an answer that ends a request well counts as a failure.
 */
#include <stdio.h>
#include <stdlib.h>

#include "bind/ship/ship.h"
#include "boot/boot.h"
#include "distributed/link/session_state.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char SCHEMA[] =
    "CREATE TABLE t (k int PRIMARY KEY, v text); INSERT INTO t SELECT i, 'row' FROM generate_series(1, 50) i";
static const char *const FRAGMENTS[] = {"SELECT * FROM t", "SELECT v FROM t WHERE k = $1 FOR UPDATE",
                                        "UPDATE t SET v = $1 WHERE k < 9 RETURNING k", "SELECT 1 / (k - 30) FROM t"};

typedef struct Replay {
    Channel channel;
    StrBuf piece;
    Str first, rest;
} Replay;

static Engine *engine;
static Budget budget;
static StrBuf greeting;

static void check(bool ok)
{
    if (!ok) {
        abort();
    }
}

static Status take_answer(Ctx *cx, Channel *c, const Str *parts, unsigned n_parts)
{
    (void)cx;
    (void)c;
    const bool is_good = n_parts > 1 && (parts[1].p[0] & (ANSWER_JOINED | ANSWER_FINAL)) == ANSWER_JOINED;
    check(!is_good || getenv("RDB_FUZZ_CANARY") == NULL);
    return ST_OK;
}

static Status give_message(Ctx *cx, Channel *c, Str *out_piece)
{
    Replay *r = (Replay *)c;
    strbuf_reset(&r->piece);
    wire_put_u8(&r->piece, 0);
    if (r->first.len > 0) {
        strbuf_append(&r->piece, r->first.p, r->first.len);
        r->first.len = 0;
    } else if (r->rest.len > 0) {
        const size_t wanted = (uint8_t)r->rest.p[0], len = wanted < r->rest.len ? wanted : r->rest.len - 1;
        for (size_t i = 1; i <= len; i++) {
            wire_put_u8(&r->piece, r->rest.p[i] == STEP_CALL ? STEP_FLOOR : (uint8_t)r->rest.p[i]);
        }
        r->rest = (Str){r->rest.p + len + 1, r->rest.len - len - 1};
    } else {
        return err_set(cx->err, ST_CONNECTION_FAILURE, NULL);
    }
    *out_piece = strbuf_str(&r->piece);
    return ST_OK;
}

static bool is_broken(Channel *c)
{
    (void)c;
    return false;
}

static void run_schema(Session *s)
{
    Portal *p = NULL;
    Chunk *chunk = NULL;
    PortalState state;
    check(session_submit(s, SCHEMA, sizeof SCHEMA - 1) == ST_OK);
    while (session_next_statement(s, &p) == ST_OK) {
        check(portal_next(p, 0, &chunk, &state) == ST_OK);
    }
    check(session_end_of_batch(s) == ST_OK);
}

static void put_fragment(Session *s, unsigned slot)
{
    Source *source = NULL;
    Plan *plan = NULL;
    const Str text = str_from(FRAGMENTS[slot - 1]);
    check(source_new(s, text, &source) == ST_OK);
    check(plan_new(s, statement_tree(source_only_statement(source)), text, NULL, 0, &plan) == ST_OK);
    wire_put_u8(&greeting, STEP_FRAGMENT);
    wire_put_u8(&greeting, slot);
    const size_t begin = wire_field_begin(&greeting);
    check(ship_put_statement(&s->cx, plan_logical(plan), &greeting) == ST_OK);
    wire_field_end(&greeting, begin);
    plan_drop(s, plan);
    source_release(s, source);
}

/* It ends with the fields of STEP_BEGIN. */
static void make_greeting(Session *s)
{
    wire_put_u8(&greeting, STEP_HELLO);
    wire_put_u32(&greeting, LINK_FORMAT);
    wire_put_u64(&greeting, 1);
    wire_put_u32(&greeting, GROUP_HOME + 1);
    wire_put_u32(&greeting, 1);
    wire_put_u32(&greeting, s->view.database);
    check(session_prepare(s) == ST_OK);
    for (unsigned slot = 1; slot <= ARRAY_LEN(FRAGMENTS); slot++) {
        put_fragment(s, slot);
    }
    session_state_put_context(s, &greeting);
    wire_put_u8(&greeting, STEP_BEGIN);
    wire_put_u8(&greeting, 0);
    wire_put_u8(&greeting, 1);
    check(!greeting.failed);
}

static void close_engine(void)
{
    engine_close(engine, false);
    strbuf_done(&greeting);
    budget_done(&budget);
}

static void open_engine(Ctx *cx)
{
    static const char *const settings[] = {"buffer_pool_size", "16MB", "fsync", "off"};
    static const ShardLinks links = {.here = GROUP_HOME};
    const char *base = getenv("TMPDIR");
    char folder[1024];
    Session *s = NULL;
    (void)snprintf(folder, sizeof folder, "%s/rustdb-fuzz-XXXXXX", base != NULL ? base : "/tmp");
    check(mkdtemp(folder) != NULL);
    const EngineOptions options = {.dir = folder,
                                   .settings = settings,
                                   .n_settings = ARRAY_LEN(settings) / 2,
                                   .no_threads = true,
                                   .links = &links};
    check(engine_open(&options, cx->err, &engine) == ST_OK);
    check(session_open(cx, engine, &(SessionOptions){.user = "postgres", .database = "postgres", .pid = 1}, &s) ==
          ST_OK);
    strbuf_init(&greeting, &budget);
    run_schema(s);
    make_greeting(s);
    session_close(s);
    (void)atexit(close_engine);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const ChannelOps ops = {.send = take_answer, .receive = give_message, .is_broken = is_broken};
    static Error err;
    Ctx cx;
    err_clear(&err);
    if (engine == NULL) {
        budget_init(&budget, "fuzz", NULL, 0, 0);
    }
    ctx_init(&cx, &err, &budget, NULL);
    if (engine == NULL) {
        open_engine(&cx);
    }
    if (size == 0) {
        return 0;
    }
    greeting.p[greeting.len - 2] = (char)(data[0] % (ISOLATION_READ_COMMITTED + 1));
    Replay replay = {.channel = {&ops}, .first = strbuf_str(&greeting), .rest = {(const char *)data + 1, size - 1}};
    strbuf_init(&replay.piece, &budget);
    check(participant_serve(&cx, engine, &replay.channel) != ST_ASSERTION_FAILED);
    check(engine_session_count(engine) == 0);
    strbuf_done(&replay.piece);
    return 0;
}
