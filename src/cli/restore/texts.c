/*
 * cli/restore/texts.c: see texts.h.
 */
#include "cli/restore/texts.h"

#include "base/try.h"

Status texts_start(Ctx *cx, Session *s, const char *sql, Portal **out_portal)
{
    if (sql == NULL) {
        return err_set(cx->err, ST_OUT_OF_MEMORY, NULL);
    }
    TRY(session_submit(s, sql, strlen(sql)));
    return session_next_statement(s, out_portal);
}

static Status append_column(Ctx *cx, const Chunk *chunk, Texts *io_texts)
{
    for (uint32_t i = 0; i < chunk_rows(chunk); i++) {
        if (vec_is_null(&chunk->columns[0], sel_row(chunk->sel, i))) {
            continue;
        }
        const Str value = strview_str(vec_at(&chunk->columns[0], sel_row(chunk->sel, i)));
        const char *text = arena_strndup(cx->arena, value.p, value.len);
        if (text == NULL || !VEC_PUSH(io_texts, text)) {
            return ctx_nomem(cx, value.len);
        }
    }
    return ST_OK;
}

Status texts_collect(Ctx *cx, Session *s, const char *sql, Texts *io_texts)
{
    Portal *p = NULL;
    Chunk *chunk = NULL;
    PortalState state;
    TRY(texts_start(cx, s, sql, &p));
    do {
        TRY(portal_next(p, 0, &chunk, &state));
        if (chunk != NULL) {
            TRY(append_column(cx, chunk, io_texts));
        }
    } while (chunk != NULL);
    return session_end_of_batch(s);
}
