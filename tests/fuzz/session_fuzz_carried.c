/*
 * tests/fuzz/session_fuzz_carried.c: a damaged state of a session that moves. It is refused, or the session works and can
 * move again.
 *
 * The input edits a good state. Its first byte gives the number of edits, and each is an offset in two bytes and a value.
 * With no edits, the next two bytes give a length to cut it to.
 *
 * Canary: with RDB_FUZZ_CANARY set, a session that arrives counts as a failure.
 */
#include <stdio.h>
#include <stdlib.h>

#include "boot/boot.h"
#include "session/cluster/carry.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { EDITS_MAX = 8, EDIT_BYTES = 3 };

static const SessionOptions LOGIN = {.user = "postgres", .database = "postgres", .pid = 1};
static const char *const USES[] = {"EXECUTE q(1, 'a')", "EXECUTE d", "SELECT lastval(), random(), user",
                                   "TABLE pg_prepared_statements", "RESET ALL"};

static Engine *engine;
static Budget budget;
static StrBuf good;

static void check(bool ok)
{
    if (!ok) {
        abort();
    }
}

static bool run(Session *s, const char *text)
{
    Portal *p = NULL;
    Status st = session_submit(s, text, strlen(text));
    while (st == ST_OK && (st = session_next_statement(s, &p)) == ST_OK) {
        Chunk *chunk = NULL;
        do {
            st = portal_next(p, 0, &chunk, &(PortalState){0});
        } while (st == ST_OK && chunk != NULL);
    }
    check(st != ST_ASSERTION_FAILED);
    return session_end_of_batch(s) == ST_OK && st == ST_END;
}

static void close_engine(void)
{
    engine_close(engine, false);
    strbuf_done(&good);
    budget_done(&budget);
}

static void open_engine(Ctx *cx)
{
    static const char *const settings[] = {"buffer_pool_size", "16MB", "fsync", "off"};
    const char *base = getenv("TMPDIR");
    char folder[1024];
    Session *s = NULL;
    (void)snprintf(folder, sizeof folder, "%s/rustdb-fuzz-XXXXXX", base != NULL ? base : "/tmp");
    check(mkdtemp(folder) != NULL);
    const EngineOptions options = {
        .dir = folder, .settings = settings, .n_settings = ARRAY_LEN(settings) / 2, .no_threads = true};
    check(engine_open(&options, cx->err, &engine) == ST_OK);
    check(session_open(cx, engine, &LOGIN, &s) == ST_OK);
    check(run(s, "CREATE TABLE t (k serial, v numeric(9, 2)); INSERT INTO t (v) VALUES (1); CREATE ROLE r SUPERUSER;"
                 "PREPARE q(int, text) AS SELECT v, $2 FROM t WHERE k = $1; PREPARE d AS DELETE FROM t WHERE false;"
                 "SET work_mem = '1MB'; SET app.tenant = 7; SET ROLE r"));
    strbuf_init(&good, &budget);
    session_carry(s, &good);
    session_close(s);
    (void)atexit(close_engine);
}

static void damage(const uint8_t *data, size_t size, StrBuf *state)
{
    const size_t edit_count = size > 0 ? data[0] % EDITS_MAX : 0;
    for (size_t at = 1; at + EDIT_BYTES <= size && at / EDIT_BYTES < edit_count; at += EDIT_BYTES) {
        state->p[load_u16(data + at) % state->len] = (char)data[at + 2];
    }
    if (edit_count == 0 && size >= EDIT_BYTES) {
        state->len = 1 + load_u16(data + 1) % state->len;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static Error err;
    Ctx cx;
    StrBuf state;
    Session *s = NULL;
    SessionOptions options = LOGIN;
    err_clear(&err);
    ctx_init(&cx, &err, &budget, NULL);
    if (engine == NULL) {
        budget_init(&budget, "fuzz", NULL, 0, 0);
        open_engine(&cx);
    }
    strbuf_init(&state, &budget);
    strbuf_append(&state, good.p, good.len);
    damage(data, size, &state);
    options.carried = strbuf_str(&state);
    const bool is_damaged = !str_eq(options.carried, strbuf_str(&good));
    const Status st = session_open(&cx, engine, &options, &s);
    check(st == ST_OK ? getenv("RDB_FUZZ_CANARY") == NULL : is_damaged && st != ST_ASSERTION_FAILED);
    if (st == ST_OK) {
        for (size_t i = 0; i < ARRAY_LEN(USES); i++) {
            check(run(s, USES[i]) || is_damaged);
        }
        session_carry(s, &state);
        session_close(s);
    }
    check(engine_session_count(engine) == 0);
    strbuf_done(&state);
    return 0;
}
