/*
 * tests/fuzz/cli_fuzz_traffic.c: any bytes as a file for `rustdb replay`, and as a request under right checksums.
 *
 * What the readers deliver must be whole messages, and so must what is built of them for the servers.
 */
#include "cli/replay/replay.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static Status read_bytes(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    const Str *file = arg;
    (void)err;
    ASSERT(offset + bytes <= file->len);
    if (bytes > 0) {
        memcpy(out, file->p + offset, bytes);
    }
    return ST_OK;
}

static void check_whole(Str messages)
{
    for (ClientMessage m; messages_next(&messages, &m);) {
    }
    ASSERT(messages.len == 0);
}

static void build(const Traffic *t, bool allows_writes)
{
    Replay r = {.allows_writes = allows_writes, .shapes.budget = &r.budget, .made.has_integers = true};
    budget_init(&r.budget, "fuzz", NULL, 0, 0);
    strbuf_init(&r.scratch, &r.budget);
    u64map_init(&r.shape_by_id, &r.budget);
    u64map_init(&r.names.map, &r.budget);
    ReplaySession *s = replay_session_new(&r, t->session, STR_LIT(""));
    ASSERT(s != NULL);
    const Status st = replay_begin_request(&r, s, t); /* The pass has no sides, so nothing connects. */
    ASSERT(st == ST_OK);
    check_whole(strbuf_str(&s->sides[SIDE_TO].request));
    replay_session_free(&r, s);
    replay_free_shapes(&r);
    strbuf_done(&r.scratch);
    budget_done(&r.budget);
}

static void read_file(Budget *budget, Str file)
{
    const ImportSource source = {"", file.len, &file, read_bytes};
    Error err;
    Arena arena;
    Ctx cx;
    TrafficReader reader = {.cx = &cx, .source = &source};
    err_clear(&err);
    arena_init(&arena, budget, 1024);
    ctx_init(&cx, &err, budget, &arena);
    Status st = traffic_open(&reader);
    for (Traffic t; st == ST_OK && (st = traffic_next(&reader, &t)) == ST_OK;) {
        if (t.kind == TRAFFIC_REQUEST) {
            check_whole(t.data);
            build(&t, false);
            build(&t, true);
        }
    }
    ASSERT(st == ST_END || err.message != NULL);
    traffic_close(&reader);
    arena_done(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const Str bytes = {size > 0 ? (const char *)data : "", size};
    const TrafficHead head = traffic_head(&(Traffic){.kind = TRAFFIC_REQUEST, .flags = size % 32, .data = bytes});
    Budget budget;
    StrBuf file;
    budget_init(&budget, "fuzz", NULL, 0, 0);
    strbuf_init(&file, &budget);
    read_file(&budget, bytes);
    strbuf_append(&file, RECORDING_MAGIC "\1\0\0\0", RECORDING_HEAD_BYTES);
    strbuf_append(&file, &head, sizeof head);
    strbuf_append(&file, bytes.p, bytes.len);
    read_file(&budget, strbuf_str(&file));
    (void)put_without_passwords(bytes, &file);
    strbuf_done(&file);
    budget_done(&budget);
    return 0;
}
