/*
 * logical/history/changes.c: rustdb_changes, and the rows of rustdb_event_store and rustdb_event_holders.
 */
#include "feed/format.h"
#include "feed/limit.h"
#include "feed/reader.h"
#include "feed/store.h"
#include "logical/feed_access.h"
#include "logical/functions.h"
#include "session/core.h"
#include "types/array/array.h"

enum { OID_CHANGES = 15310, OID_GET_EVENT_STORE = 15311, OID_GET_EVENT_HOLDERS = 15312 };
enum { ROW_ARENA_BYTES = 8192 };

static Status session_of(FnCtx *fx, Session **out)
{
    const SysSession *sys = fx->facts->session;
    if (sys == NULL) {
        (void)err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                      fx->call->fn->name);
        return ST_FEATURE_NOT_SUPPORTED;
    }
    *out = sys->arg;
    return ST_OK;
}

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

/* ---- rustdb_changes ---- */

enum { CELL_LSN, CELL_SEQ, CELL_XID, CELL_TIME, CELL_ROLE, CELL_TABLE, CELL_OP, CELL_OLD, CELL_NEW, CELLS };

typedef struct Changes {
    Session *session;
    FeedAccess *access;
    FeedReader *reader;
    const FeedCommit *commit; /* NULL: between transactions */
    Arena arena;              /* of one row */
    CatObject role;           /* the last one that was looked up */
    Arena *names_arena;
    U64Map table_names; /* OID -> text */
    FeedChange shown;
    StrView texts[CELLS];
    const void *cells[CELLS];
} Changes;

static Status read_tables(FnCtx *fx, Arena *arena, const void *array, Oid **out_tables, uint32_t *out_n)
{
    ArrayView view = {0};
    if (array != NULL) {
        array_view(array, &view);
    }
    Oid *tables = ARENA_ARRAY(arena, Oid, view.n + 1);
    TRY(tables != NULL ? ST_OK : ctx_nomem(fx->cx, view.n * sizeof *tables));
    bool has_null = array == NULL;
    for (uint32_t i = 0; i < view.n && !has_null; i++) {
        has_null = array_is_null(&view, i);
        if (!has_null) {
            array_element(&view, i, &tables[i]);
        }
    }
    if (has_null) {
        return err_set(fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "the tables of rustdb_changes must not be null");
    }
    *out_tables = tables;
    *out_n = view.n;
    return ST_OK;
}

/* It ends at the commit that is the newest now, so that it ends beside writers too. */
static Status changes_open(FnCtx *fx, SrfState *state, const void *const *values)
{
    Changes *c = ARENA_NEW(srf_arena(state), Changes);
    Oid *tables = NULL;
    uint32_t n = 0;
    TRY(c != NULL ? session_of(fx, &c->session) : ctx_nomem(fx->cx, sizeof *c));
    Session *s = c->session;
    arena_init(&c->arena, fx->cx->budget, ROW_ARENA_BYTES);
    c->names_arena = srf_arena(state);
    u64map_init(&c->table_names, fx->cx->budget);
    *srf_own(state) = c;
    TRY(read_tables(fx, srf_arena(state), values[0], &tables, &n));
    if (n == 0) {
        return ST_OK;
    }
    TRY(feed_access_new(s, tables, n, &c->access));
    TRY(feed_access_check(c->access));
    const FeedQuery query = {.tables = tables,
                             .n_tables = n,
                             .after = values[1] != NULL ? lsn_max((Lsn){load_u64(values[1])}, (Lsn){1}) : LSN_NONE,
                             .until = feed_last_position(s->engine->feed),
                             .visible = true};
    return feed_reader_new(fx->cx, s->engine->feed, &s->view, &query, &c->reader);
}

static void changes_end(SrfState *state)
{
    Changes *c = *srf_own(state);
    if (c != NULL) {
        feed_reader_free(c->reader);
        feed_access_free(c->access);
        u64map_done(&c->table_names);
        arena_done(&c->arena);
    }
    *srf_own(state) = NULL;
}

static Status changes_start(FnCtx *fx, SrfState *state, const void *const *values)
{
    const Status st = changes_open(fx, state, values);
    if (st != ST_OK) {
        changes_end(state);
    }
    return st;
}

/* Leaves the next visible change in c->shown. ST_END after the last. */
static Status next_visible(Ctx *cx, Changes *c)
{
    CatView *v = &c->session->view;
    for (bool visible = false; !visible;) {
        const FeedChange *change = NULL;
        if (c->commit == NULL) {
            TRY(feed_next_commit(cx, v, c->reader, &c->commit));
            TRY(c->commit != NULL ? feed_access_check(c->access) : ST_END);
        }
        TRY(feed_next_change(cx, v, c->reader, &change));
        c->commit = change != NULL ? c->commit : NULL;
        TRY(change != NULL ? feed_access_filter(c->access, change, &c->shown, &visible) : ST_OK);
    }
    return ST_OK;
}

/* As regclass shows the table today; a partition that has been dropped has the name that it had. */
static Status put_table_name(Ctx *cx, CatView *v, const FeedTable *table, StrBuf *out)
{
    bool found = false;
    TRY(catalog_relation_text(cx, v, table->oid, out, &found));
    if (!found) {
        catalog_quote(str_from(table->schema), out);
        strbuf_putc(out, '.');
        catalog_quote(str_from(table->name), out);
    }
    return out->failed ? ctx_nomem(cx, out->len) : ST_OK;
}

static Status name_table(Ctx *cx, Changes *c, const FeedTable *table, const char **out_name)
{
    uint64_t known = 0;
    StrBuf text;
    if (u64map_get(&c->table_names, table->oid, &known)) {
        *out_name = (const char *)(uintptr_t)known;
        return ST_OK;
    }
    strbuf_init(&text, cx->budget);
    Status st = put_table_name(cx, &c->session->view, table, &text);
    *out_name = st == ST_OK ? arena_strdup(c->names_arena, text.p) : NULL;
    if (st == ST_OK && (*out_name == NULL || !u64map_put(&c->table_names, table->oid, (uintptr_t)*out_name))) {
        st = ctx_nomem(cx, text.len);
    }
    strbuf_done(&text);
    return st;
}

static void set_text(Changes *c, unsigned cell, const char *text)
{
    c->texts[cell] = view_of(text != NULL ? text : "");
    c->cells[cell] = text != NULL ? &c->texts[cell] : NULL;
}

static Status set_row(FnCtx *fx, Changes *c, unsigned cell)
{
    HeapValue value;
    TRY(feed_change_jsonb(fx, &c->shown, cell == CELL_NEW, &c->arena, &value));
    memcpy(&c->texts[cell], &value.view, sizeof value.view);
    c->cells[cell] = value.state == HEAP_PRESENT ? &c->texts[cell] : NULL;
    return ST_OK;
}

static Status make_row(FnCtx *fx, Changes *c)
{
    const char *table_name = NULL;
    TRY(next_visible(fx->cx, c));
    if (c->role.oid != c->commit->role) {
        TRY(catalog_object(fx->cx, &c->session->view, CAT_ROLE, c->commit->role, &c->role));
    }
    TRY(name_table(fx->cx, c, c->shown.table, &table_name));
    c->cells[CELL_LSN] = &c->commit->position.v;
    c->cells[CELL_SEQ] = &c->shown.seq;
    c->cells[CELL_XID] = &c->commit->xid.v;
    c->cells[CELL_TIME] = &c->commit->time_us;
    set_text(c, CELL_ROLE, c->role.oid != 0 ? c->role.name : NULL);
    set_text(c, CELL_TABLE, table_name);
    set_text(c, CELL_OP, feed_op_name(c->shown.op));
    TRY(set_row(fx, c, CELL_OLD));
    return set_row(fx, c, CELL_NEW);
}

static Status changes_next(FnCtx *fx, SrfState *state, const void *const **out_values)
{
    Changes *c = *srf_own(state);
    Arena *outer = fx->cx->arena;
    if (c->reader == NULL) {
        return ST_END;
    }
    arena_reset(&c->arena);
    fx->cx->arena = &c->arena;
    const Status st = make_row(fx, c);
    fx->cx->arena = outer;
    *out_values = c->cells;
    return st;
}

/* ---- the views ---- */

static Status get_event_store(FnCtx *fx, SrfState *state, const void *const *values)
{
    Session *s = NULL;
    (void)values;
    TRY(session_of(fx, &s));
    const FeedStats n = feed_stats(s->engine->feed);
    const void *cells[] = {&n.bytes, &n.max_bytes, &n.kept_after.v, &n.last.v};
    txn_raise_gate(s->txn, n.last);
    return srf_add(fx, state, cells);
}

typedef struct Holders {
    FnCtx *fx;
    SrfState *state;
    Session *session;
} Holders;

static Status add_holder(const Holders *h, const char *kind, const char *name, int64_t window_us, Lsn after, bool lost)
{
    const int64_t day_us = INT64_C(86400000000);
    const StrView kind_text = view_of(kind), name_text = view_of(name);
    const Interval window = {.time_us = window_us % day_us, .days = (int32_t)(window_us / day_us)};
    const void *cells[] = {&kind_text, name[0] != '\0' ? &name_text : NULL, window_us != 0 ? &window : NULL,
                           after.v != 0 ? &after.v : NULL, &lost};
    return srf_add(h->fx, h->state, cells);
}

static Status add_window(const Holders *h, const HeapValue *row)
{
    Ctx *cx = h->fx->cx;
    CatView *v = &h->session->view;
    const Oid table = cat_get_oid(&row[rdb_history_relid]);
    FeedHistory history = {0};
    StrBuf name;
    bool found = false, is_cut = false;
    strbuf_init(&name, cx->budget);
    Status st = catalog_relation_text(cx, v, table, &name, &found);
    st = st == ST_OK && found ? feed_history(cx, h->session->engine->feed, v, table, &history) : st;
    st = st == ST_OK && found ? feed_history_is_cut(cx, h->session->engine->feed, v, table, &is_cut) : st;
    st = st == ST_OK && name.failed ? ctx_nomem(cx, name.len) : st;
    if (st == ST_OK && found) {
        st = add_holder(h, "history", name.p, row[rdb_history_window_us].i64, history.whole_after, is_cut);
    }
    strbuf_done(&name);
    return st;
}

static Status add_consumer(void *arg, FeedConsumer *c)
{
    const Holders *h = arg;
    const FeedConsumerDef *def = feed_consumer_def(c);
    const char *kind = def->kind == FEED_SLOT         ? "slot"
                       : def->kind == FEED_PROJECTION ? "projection"
                       : def->kind == FEED_MOVE       ? "move"
                                                      : "live query";
    return def->database == h->session->view.database
               ? add_holder(h, kind, def->name, 0, feed_consumer_position(c), feed_consumer_is_lost(c))
               : ST_OK;
}

static Status get_event_holders(FnCtx *fx, SrfState *state, const void *const *values)
{
    Holders h = {.fx = fx, .state = state};
    CatRowSet windows;
    (void)values;
    TRY(session_of(fx, &h.session));
    const HeapValue database = cat_oid(h.session->view.database);
    TRY(cat_find(fx->cx, &h.session->view, rdb_history_relation_index, &database, 1, &windows));
    for (uint32_t i = 0; i < windows.n; i++) {
        TRY(add_window(&h, windows.rows[i].values));
    }
    return feed_consumer_each(fx->cx, h.session->engine->feed, add_consumer, &h);
}

void feed_functions_register(Registry *registry)
{
    static const SrfDef functions[] = {
        {.fn = OID_CHANGES,
         .start = changes_start,
         .next_row = changes_next,
         .end = changes_end,
         .flags = FN_READS_STORAGE},
        {.fn = OID_GET_EVENT_STORE, .rows = get_event_store, .flags = FN_READS_SESSION},
        {.fn = OID_GET_EVENT_HOLDERS, .rows = get_event_holders, .flags = FN_READS_SESSION},
    };
    registry_add_srfs(registry, functions, ARRAY_LEN(functions));
}
