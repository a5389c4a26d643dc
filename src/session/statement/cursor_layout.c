/*
 * session/statement/cursor_layout.c: the rows of a cursor, after a composite type of its columns has gained or lost attributes.
 *
 * A cursor's values keep the layout of the moment when it was opened, since the change may still be rolled back. FETCH converts them.
 */
#include "catalog/objects/layout.h"
#include "session/core.h"

typedef struct CursorLayouts {
    FrameNames checked; /* when each `now` was last compared with the catalog */
    bool has_changed;
    LayoutChange columns[];
} CursorLayouts;

Status cursor_layout_note(Session *s, Portal *cursor)
{
    const size_t bytes = sizeof(CursorLayouts) + cursor->columns->n * sizeof(LayoutChange);
    for (uint32_t i = 0; i < cursor->columns->n; i++) {
        const ValueType *type = &cursor->columns->v[i].type;
        if (!type_is_composite_or_array(type)) {
            continue;
        }
        if (cursor->layouts == NULL) {
            cursor->layouts = arena_array0(&cursor->arena, 1, bytes);
        }
        if (cursor->layouts == NULL) {
            return ctx_nomem(&s->cx, bytes);
        }
        LayoutChange *column = &cursor->layouts->columns[i];
        TRY(catalog_layout(&s->cx, &s->view, &cursor->arena, type, &column->was));
        column->now = column->was;
    }
    return ST_OK;
}

/* Reads the current attributes of the cursor's composite types, if they may have changed since the last check. */
static Status read_present_layouts(Session *s, Portal *cursor)
{
    CursorLayouts *layouts = cursor->layouts;
    FrameNames names = layouts->checked;
    bool have_changed = false;
    TRY(frame_names_update(s, &names, &have_changed));
    if (!have_changed) {
        return ST_OK;
    }
    for (uint32_t i = 0; i < cursor->columns->n; i++) {
        const ValueType *type = &cursor->columns->v[i].type;
        LayoutChange *column = &layouts->columns[i], latest = {.was = column->now};
        TRY(catalog_layout(&s->cx, &s->view, s->cx.arena, type, &latest.now));
        if (layout_has_changed(latest)) { /* Only then does the cursor's arena grow. */
            TRY(catalog_layout(&s->cx, &s->view, &cursor->arena, type, &latest.now));
            column->now = latest.now;
            layouts->has_changed = true;
        }
    }
    layouts->checked = names;
    return ST_OK;
}

/*
 * Replaces *io_row by a row with the current attributes of its composite types. The result shares the vectors that need
 * no change.
 */
static Status convert_row(Session *s, const Portal *cursor, FrameCursorRow *io_row)
{
    Arena *arena = s->cx.arena;
    const uint32_t n = cursor->columns->n;
    Chunk *chunk = ARENA_NEW(arena, Chunk);
    Vector *columns = arena_copy(arena, io_row->chunk->columns, n * sizeof *columns);
    StrView *values = ARENA_ARRAY(arena, StrView, n);
    if (chunk == NULL || columns == NULL || values == NULL) {
        return ctx_nomem(&s->cx, n * sizeof *columns);
    }
    for (uint32_t i = 0; i < n; i++) {
        const LayoutChange change = cursor->layouts->columns[i];
        if (layout_has_changed(change) && !vec_is_null(&columns[i], io_row->at)) {
            TRY(record_reshape(&s->cx, change, cursor->columns->v[i].type.oid, vec_at(&columns[i], io_row->at), arena,
                               &values[i]));
            columns[i] = (Vector){.phys = P_STR, .kind = VEC_CONSTANT, .capacity = 1, .data = &values[i]};
        }
    }
    *chunk = (Chunk){.columns = columns, .ncolumns = n, .capacity = io_row->chunk->capacity, .count = io_row->at + 1};
    io_row->chunk = chunk;
    return ST_OK;
}

Status cursor_layout_update_row(Session *s, Portal *cursor, FrameCursorRow *io_row)
{
    if (cursor->layouts == NULL || io_row->chunk == NULL) {
        return ST_OK;
    }
    TRY(read_present_layouts(s, cursor));
    return cursor->layouts->has_changed ? convert_row(s, cursor, io_row) : ST_OK;
}

static Status convert_rows(Session *s, const Portal *cursor, ExecKept *rows, Portal *fetch)
{
    for (uint64_t i = 0; i < exec_kept_count(rows); i++) {
        const ArenaMark mark = arena_mark(s->cx.arena);
        FrameCursorRow row = {0};
        TRY(exec_kept_read(rows, i, &row.chunk, &row.at));
        TRY(convert_row(s, cursor, &row));
        TRY(portal_keep(fetch, cursor->plan->physical->root->types, row.chunk, row.at, 1));
        arena_rewind(s->cx.arena, mark);
    }
    return ST_OK;
}

Status cursor_layout_update_kept(Session *s, Portal *cursor, Portal *fetch)
{
    ExecKept *rows = fetch->kept;
    if (cursor->layouts == NULL || rows == NULL) {
        return ST_OK;
    }
    TRY(read_present_layouts(s, cursor));
    if (!cursor->layouts->has_changed) {
        return ST_OK;
    }
    fetch->kept = NULL;
    const Status st = convert_rows(s, cursor, rows, fetch);
    exec_kept_free(rows);
    return st;
}
