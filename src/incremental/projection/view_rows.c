/*
 * incremental/projection/view_rows.c: adds rows to a projection and removes them by their values (projection_int.h).
 *
 * The view is changed by ordinary INSERT and DELETE plans, so its indexes, counts and events need nothing special. It
 * need not have a key: a section of the state leads from the bytes of a row to the *place* of each of its copies.
 * A place is a store ctid (access/ctid.h).
 */
#include "access/ctid.h"
#include "incremental/projection/projection_int.h"
#include "storage/object/page_owner.h"
#include "types/array/array.h"

enum { SECTION_ROWS = UINT8_MAX }; /* the other sections are numbers of leaves */
enum { BATCH_ROWS = 2048, ARENA_BYTES = 16384 };

void view_names(const CatRelation *view, BindGiven out_names[VIEW_NAMES])
{
    out_names[0] = (BindGiven){.name = "projection", .rel = view};
    out_names[1] = (BindGiven){.name = "added", .rel = view, .is_transition = true};
}

Status view_plan(Session *s, Frame *frame, const char *sql, Source **out_source, Plan **out_plan)
{
    TRY(source_own(s, str_from(sql), out_source));
    return frame_plan(frame, source_only_statement(*out_source), out_plan);
}

Status view_rows_open(Session *s, Frame *frame, const CatRelation *view, ViewRows *out_rows)
{
    ValueType *types = ARENA_ARRAY(s->cx.arena, ValueType, view->n_columns + 1u);
    *out_rows = (ViewRows){.session = s, .frame = frame, .view = view, .type = {types, view->n_columns}};
    arena_init(&out_rows->arena, &s->budget, ARENA_BYTES);
    strbuf_init(&out_rows->key, &s->budget);
    if (types == NULL) {
        return ctx_nomem(&s->cx, view->n_columns * sizeof *types);
    }
    for (uint16_t i = 0; i < view->n_columns; i++) {
        types[i] = view->columns[i].value_type;
    }
    types[view->n_columns] = value_type_of(OID_TID); /* what the INSERT returns behind them */
    return ST_OK;
}

void view_rows_close(ViewRows *rows)
{
    row_spool_close(&rows->pending);
    plan_drop(rows->session, rows->insert);
    plan_drop(rows->session, rows->delete);
    source_release(rows->session, rows->insert_text);
    source_release(rows->session, rows->delete_text);
    arena_done(&rows->arena);
    strbuf_done(&rows->key);
}

/* A first column that is a number or a time leads the key, so rows that arrive in its order fill the index in order. */
static Status make_key(ViewRows *rows, RowValues values, CatStateKey *out)
{
    const uint8_t phys = rows->type.n > 0 && values[0] != NULL ? rows->type.v[0].phys : P_NONE;
    char prefix[sizeof(uint64_t)];
    store_be64(prefix, phys == P_I64 ? load_u64(values[0]) : phys == P_I32 ? load_u32(values[0]) : 0);
    strbuf_reset(&rows->key);
    strbuf_append(&rows->key, prefix, sizeof prefix);
    row_encode(rows->type, values, &rows->key);
    *out = (CatStateKey){rows->view->oid, SECTION_ROWS, strbuf_str(&rows->key)};
    return rows->key.failed ? ctx_nomem(&rows->session->cx, rows->key.len) : ST_OK;
}

static uint64_t place_of(const ViewRows *rows, uint64_t ctid)
{
    PageId page = PAGE_NONE;
    const bool found = object_page_at(txn_table_object(rows->view->table), ctid_ordinal(ctid), &page);
    ASSERT(found);
    return ctid_make(page_number(page), ctid_offset(ctid));
}

/* A place outside the view gives a ctid that no row has. */
static uint64_t ctid_of(const ViewRows *rows, uint64_t place)
{
    const PageId page = store_ctid_page(place);
    return ctid_make(object_page_ordinal(txn_table_object(rows->view->table), page), ctid_offset(place));
}

/* ---- adding ---- */

static Status note_place(void *arg, RowValues values, int64_t weight)
{
    ViewRows *rows = arg;
    CatStateKey key = {0};
    rows->n_added += (uint64_t)weight;
    TRY(make_key(rows, values, &key));
    return catalog_state_add_place(&rows->session->cx, &rows->session->view, &key,
                                   place_of(rows, load_u64(values[rows->type.n])));
}

Status view_rows_flush(ViewRows *rows)
{
    static const char sql[] = "INSERT INTO projection SELECT * FROM added RETURNING *, ctid";
    Session *s = rows->session;
    if (rows->pending.n_rows == 0) {
        return ST_OK;
    }
    TRY(rows->insert == NULL ? view_plan(s, rows->frame, sql, &rows->insert_text, &rows->insert) : ST_OK);
    TRY(delta_run_plan(s, rows->insert, &rows->pending, (RowType){rows->type.v, rows->type.n + 1},
                       &(DeltaSink){note_place, rows}));
    row_spool_close(&rows->pending);
    arena_reset(&rows->arena);
    return ST_OK;
}

Status view_rows_add(void *arg, RowValues values, int64_t weight)
{
    ViewRows *rows = arg;
    for (int64_t i = 0; i < weight; i++) {
        if (rows->pending.kept == NULL) {
            const ExecEnv env = session_exec_env(rows->session);
            TRY(row_spool_open(&env, &rows->arena, rows->type, &rows->pending));
        }
        TRY(row_spool_add(&rows->session->cx, &rows->pending, values));
        TRY(rows->pending.n_rows == BATCH_ROWS ? view_rows_flush(rows) : ST_OK);
    }
    return ST_OK;
}

/* ---- removing ---- */

typedef struct Places {
    uint64_t *v; /* [BATCH_ROWS] */
    uint32_t n;
} Places;

static Status delete_places(ViewRows *rows, Places *places)
{
    static const char sql[] = "DELETE FROM projection WHERE ctid OPERATOR(pg_catalog.=) ANY ($1::pg_catalog.tid[])";
    Session *s = rows->session;
    ArrayBuilder array;
    ExprParam param = {0};
    FrameCounts counts = {0};
    if (places->n == 0) {
        return ST_OK;
    }
    TRY(rows->delete == NULL ? view_plan(s, rows->frame, sql, &rows->delete_text, &rows->delete) : ST_OK);
    const ArenaMark mark = arena_mark(s->cx.arena);
    array_builder_init(&array, s->cx.arena, OID_TID);
    for (uint32_t i = 0; i < places->n; i++) {
        const uint64_t ctid = ctid_of(rows, places->v[i]);
        TRY(array_builder_add(&array, &ctid, false) ? ST_OK : ctx_nomem(&s->cx, places->n * sizeof(uint64_t)));
    }
    TRY(array_builder_finish(&array, &s->cx, s->cx.arena, &param.value.str));
    TRY(frame_execute(rows->frame, rows->delete, &param, 1, NULL, &counts));
    arena_rewind(s->cx.arena, mark);
    TRY(counts.changed == places->n ? ST_OK : ST_RETRY);
    rows->n_removed += places->n;
    places->n = 0;
    return ST_OK;
}

static Status remove_row(ViewRows *rows, RowValues values, uint64_t n_copies, Places *places)
{
    Session *s = rows->session;
    CatStateKey key = {0};
    TRY(make_key(rows, values, &key));
    while (n_copies > 0) {
        const uint32_t n = n_copies < BATCH_ROWS - places->n ? (uint32_t)n_copies : BATCH_ROWS - places->n;
        TRY(catalog_state_take_places(&s->cx, &s->view, &key, n, places->v + places->n));
        places->n += n;
        n_copies -= n;
        TRY(places->n == BATCH_ROWS ? delete_places(rows, places) : ST_OK);
    }
    return ST_OK;
}

Status view_rows_change(ViewRows *rows, const RowMap *change)
{
    Ctx *cx = &rows->session->cx;
    Places places = {arena_alloc(cx->arena, BATCH_ROWS * sizeof *places.v), 0};
    RowRoom room = {0};
    TRY(places.v != NULL ? row_room_init(cx, cx->arena, rows->type, &room)
                         : ctx_nomem(cx, BATCH_ROWS * sizeof *places.v));
    for (const RowEntry *entry = change->first; entry != NULL; entry = entry->next) {
        if (bag_weight(entry) < 0) {
            TRY(row_decode(entry->key, &room));
            TRY(remove_row(rows, room.values, (uint64_t)-bag_weight(entry), &places));
        }
    }
    TRY(delete_places(rows, &places)); /* first, so that a unique index never sees the old row beside the new one */
    for (const RowEntry *entry = change->first; entry != NULL; entry = entry->next) {
        if (bag_weight(entry) > 0) {
            TRY(row_decode(entry->key, &room));
            TRY(view_rows_add(rows, room.values, bag_weight(entry)));
        }
    }
    return view_rows_flush(rows);
}

Status view_rows_clear(ViewRows *rows)
{
    Session *s = rows->session;
    Source *source = NULL;
    Plan *plan = NULL;
    FrameCounts counts = {0};
    Status st = view_plan(s, rows->frame, "DELETE FROM projection", &source, &plan);
    st = st == ST_OK ? frame_execute(rows->frame, plan, NULL, 0, NULL, &counts) : st;
    plan_drop(s, plan);
    source_release(s, source);
    rows->n_removed += counts.changed;
    return st == ST_OK ? catalog_state_clear(&s->cx, &s->view, rows->view->oid) : st;
}
