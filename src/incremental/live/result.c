/*
 * incremental/live/result.c: the rows of a live query's events, and what it remembers between them (live_int.h).
 */
#include "base/text/distinct_names.h"
#include "incremental/live/live_int.h"
#include "types/json/json.h"
#include "types/json/json_exact.h"

enum { WORK_MEMS = 16 };

static Status check_memory(Live *live, size_t bytes)
{
    Session *s = live->session;
    if (bytes / WORK_MEMS <= s->own->config.work_mem_bytes) {
        return ST_OK;
    }
    const Status st = err_set(&s->error, ST_PROGRAM_LIMIT_EXCEEDED, "live query has too many %s to keep in memory",
                              live->compares ? "rows" : "groups");
    err_hint(&s->error, "It may use %d times work_mem. An incremental materialized view has no such limit.", WORK_MEMS);
    return st;
}

/* ---- rows as JSON ---- */

Status live_set_columns(Live *live, const LogicalColumns *columns)
{
    Ctx *cx = &live->session->cx;
    Str *names = ARENA_ARRAY(cx->arena, Str, columns->n + 1);
    for (uint32_t i = 0; names != NULL && i < columns->n; i++) {
        names[i] = str_from(columns->v[i].name);
    }
    live->columns = columns;
    live->names = names;
    return names != NULL && names_make_distinct(names, columns->n, cx->arena, cx->budget)
               ? ST_OK
               : ctx_nomem(cx, columns->n * sizeof *names);
}

static Status write_row(Live *live, RowValues values, Str *out)
{
    Session *s = live->session;
    const ArenaMark mark = arena_mark(s->cx.arena);
    FnCtx fx = {.cx = &s->cx, .arena = s->cx.arena, .facts = &s->facts};
    StrBuf *text = &live->text;
    strbuf_reset(text);
    strbuf_putc(text, '{');
    for (uint32_t i = 0; i < live->columns->n; i++) {
        const LogicalColumn *column = &live->columns->v[i];
        strbuf_append(text, ",", i > 0);
        json_put_string(live->names[i], text);
        strbuf_puts(text, values[i] != NULL ? ":" : ":null");
        TRY(values[i] != NULL ? json_put_exact(&fx, &column->type, values[i], text) : ST_OK);
    }
    strbuf_putc(text, '}');
    arena_rewind(s->cx.arena, mark);
    TRY(text->failed ? ctx_nomem(&s->cx, text->len) : ST_OK);
    TRY(text->len <= VALUE_BYTES_MAX ? ST_OK
                                     : err_set(&s->error, ST_PROGRAM_LIMIT_EXCEEDED, "row is too long for JSON"));
    for (char *p = text->p; (p = strpbrk(p, "\n\r")) != NULL;) { /* A value of type json keeps its white space. */
        *p = ' ';
    }
    *out = strbuf_str(text);
    return ST_OK;
}

static Status send_text(Live *live, Str json, int64_t n_copies)
{
    const StrView view = strview_make(json.p, (uint32_t)json.len);
    const void *values[] = {&view};
    if (live->rows.kept == NULL) {
        const ExecEnv env = session_exec_env(live->session);
        TRY(row_spool_open(&env, &live->arena, (RowType){&live->text_type, 1}, &live->rows));
    }
    for (int64_t i = 0; i < n_copies; i++) {
        TRY(ctx_poll(&live->session->cx));
        TRY(row_spool_add(&live->session->cx, &live->rows, values));
    }
    return ST_OK;
}

static Status send_row(void *arg, RowValues values, int64_t n_copies)
{
    Str json = {0};
    TRY(write_row(arg, values, &json));
    return send_text(arg, json, n_copies);
}

/* The rows sent since `n_added` are the removed ones. */
static Status end_event(Live *live, bool is_snapshot, uint64_t n_added, LiveEvent *io_event)
{
    io_event->kind = is_snapshot ? LIVE_SNAPSHOT : live->rows.n_rows > 0 ? LIVE_DELTA : LIVE_NOTHING;
    io_event->n_added = n_added;
    io_event->n_removed = live->rows.n_rows - n_added;
    return row_spool_flush(&live->rows);
}

void live_drop_rows(Live *live)
{
    row_spool_close(&live->rows);
    arena_done(&live->arena);
    arena_init(&live->arena, &live->session->budget, LIVE_ARENA_BYTES);
    live->next_row = 0;
}

/* ---- the states of groups: the key begins with the leaf's number, and the payload is a Str of its own memory ---- */

static Str *state_of(RowEntry *entry)
{
    return (Str *)(void *)entry->payload;
}

static void free_state(Live *live, RowEntry *entry)
{
    Str *state = state_of(entry);
    live->state_bytes -= state->len;
    mem_free(&live->session->budget, (void *)(uintptr_t)state->p, state->len);
    *state = (Str){0};
}

void live_forget(Live *live)
{
    for (RowEntry *entry = live->memory.first; entry != NULL && !live->compares; entry = entry->next) {
        free_state(live, entry);
    }
    row_map_clear(&live->memory);
    row_map_init(&live->memory, &live->session->budget, sizeof(Str));
    live->compares = live->has_result = false;
    live_drop_rows(live);
}

static Status make_key(Live *live, uint32_t leaf, Str key)
{
    strbuf_reset(&live->text);
    strbuf_putc(&live->text, (char)leaf);
    strbuf_append(&live->text, key.p, key.len);
    return live->text.failed ? ctx_nomem(&live->session->cx, key.len) : ST_OK;
}

static Status get_state(void *arg, uint32_t leaf, Str key, Str *out_state)
{
    Live *live = arg;
    TRY(make_key(live, leaf, key));
    RowEntry *entry = row_map_find(&live->memory, strbuf_str(&live->text));
    *out_state = entry != NULL ? *state_of(entry) : (Str){0};
    return ST_OK;
}

static Status put_state(void *arg, uint32_t leaf, Str key, Str state)
{
    Live *live = arg;
    Ctx *cx = &live->session->cx;
    RowEntry *entry = NULL;
    TRY(make_key(live, leaf, key));
    TRY(row_map_enter(cx, &live->memory, strbuf_str(&live->text), &entry, NULL));
    free_state(live, entry);
    if (state.p == NULL) {
        row_map_remove(&live->memory, entry);
        return ST_OK;
    }
    char *copy = mem_alloc(cx->budget, state.len);
    TRY(copy != NULL ? ST_OK : ctx_nomem(cx, state.len));
    *state_of(entry) = (Str){memcpy(copy, state.p, state.len), state.len};
    live->state_bytes += state.len;
    return check_memory(live, live->memory.bytes + live->state_bytes);
}

static Status each_state(void *arg, uint32_t leaf, Status (*fn)(void *fn_arg, Str state), void *fn_arg)
{
    Live *live = arg;
    for (RowEntry *entry = live->memory.first; entry != NULL; entry = entry->next) {
        TRY((uint8_t)entry->key.p[0] == leaf ? fn(fn_arg, *state_of(entry)) : ST_OK);
    }
    return ST_OK;
}

/* ---- by delta queries ---- */

static Status result_type(Live *live, RowType *out)
{
    return row_type_of_columns(&live->session->cx, &live->arena, live->columns, out);
}

Status live_fill(Live *live, const DeltaShape *shape, LiveEvent *io_event)
{
    const DeltaStore store = {live, get_state, put_state, each_state};
    DeltaQuery query = {.session = live->session, .shape = shape, .store = &store};
    live_forget(live);
    TRY(result_type(live, &query.result));
    TRY(delta_fill(&query, &(DeltaSink){send_row, live}));
    return end_event(live, true, live->rows.n_rows, io_event);
}

/* The rows of a bag whose weights have this sign. */
static Status send_rows(Live *live, const RowMap *change, RowRoom *room, int sign)
{
    for (const RowEntry *entry = change->first; entry != NULL; entry = entry->next) {
        if (sign * bag_weight(entry) > 0) {
            TRY(row_decode(entry->key, room));
            TRY(send_row(live, room->values, sign * bag_weight(entry)));
        }
    }
    return ST_OK;
}

static Status send_change(Live *live, RowType type, const RowMap *change, LiveEvent *io_event)
{
    RowRoom room = {0};
    TRY(row_room_init(&live->session->cx, &live->arena, type, &room));
    TRY(send_rows(live, change, &room, 1));
    const uint64_t n_added = live->rows.n_rows;
    TRY(send_rows(live, change, &room, -1));
    return end_event(live, false, n_added, io_event);
}

Status live_advance(Live *live, const DeltaShape *shape, FeedReader *reader, bool resumes, LiveEvent *io_event)
{
    const DeltaStore store = {live, get_state, put_state, each_state};
    DeltaQuery query = {.session = live->session, .shape = shape, .store = &store};
    RowMap change;
    TRY(result_type(live, &query.result));
    bag_init(&change, &live->session->budget);
    Status st = delta_advance(&query, &(DeltaEvents){.reader = reader, .resumes = resumes}, &change);
    st = st == ST_OK ? send_change(live, query.result, &change, io_event) : st;
    row_map_clear(&change);
    return st;
}

/* ---- by running the query again ---- */

typedef struct Comparison {
    Live *live;
    RowMap rows;
    bool is_snapshot;
} Comparison;

static Status collect_row(void *arg, RowValues values, int64_t weight)
{
    Comparison *c = arg;
    Str json = {0};
    TRY(write_row(c->live, values, &json));
    TRY(bag_add(&c->live->session->cx, &c->rows, json, weight));
    TRY(check_memory(c->live, c->rows.bytes));
    return c->is_snapshot ? send_text(c->live, json, weight) : ST_OK;
}

/* The rows that `bag` has more often than `other`. */
static Status send_surplus(Live *live, const RowMap *bag, const RowMap *other)
{
    for (const RowEntry *entry = bag->first; entry != NULL; entry = entry->next) {
        const RowEntry *same = row_map_find(other, entry->key);
        const int64_t surplus = bag_weight(entry) - (same != NULL ? bag_weight(same) : 0);
        TRY(surplus > 0 ? send_text(live, entry->key, surplus) : ST_OK);
    }
    return ST_OK;
}

static Status compare(Comparison *c, const Plan *plan, LiveEvent *io_event)
{
    Live *live = c->live;
    RowType type = {0};
    TRY(result_type(live, &type));
    TRY(delta_run_plan(live->session, plan, NULL, type, &(DeltaSink){collect_row, c}));
    TRY(c->is_snapshot ? ST_OK : send_surplus(live, &c->rows, &live->memory));
    const uint64_t n_added = live->rows.n_rows;
    TRY(send_surplus(live, &live->memory, &c->rows));
    return end_event(live, c->is_snapshot, n_added, io_event);
}

Status live_compare(Live *live, const Plan *plan, bool is_snapshot, LiveEvent *io_event)
{
    Comparison c = {.live = live, .is_snapshot = is_snapshot};
    if (is_snapshot) {
        live_forget(live);
        live->compares = true;
    }
    ASSERT(live->compares);
    bag_init(&c.rows, &live->session->budget);
    const Status st = compare(&c, plan, io_event);
    row_map_clear(&live->memory);
    live->memory = c.rows;
    return st;
}
