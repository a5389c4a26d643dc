/*
 * copy/copy_file.c: see copy_file.h.
 *
 * The reader is a COPY FROM without a plan. Where that would feed a chunk to its INSERT, it pauses (CopyFrom.is_paused).
 */
#include "copy/copy_file.h"

#include "copy/copy_int.h"
#include "os/user_file.h"

enum { PORTION_BYTES = 64 * 1024, ARENA_BYTES = 4096 };

struct CopyFile {
    Copy copy;
    Arena arena; /* in the place of the statement's */
    int fd;      /* -1 = not open */
    bool has_all_bytes, has_ended;
    char portion[PORTION_BYTES];
};

/* ---- options ---- */

static Status as_clause(Ctx *cx, const ForeignOption *option, AstNode **out)
{
    AstDefElem *clause = ARENA_NEW(cx->arena, AstDefElem);
    AstString *value = ARENA_NEW(cx->arena, AstString);
    if (clause == NULL || value == NULL) {
        return ctx_nomem(cx, sizeof *clause);
    }
    *value = (AstString){.node = {AST_STRING, -1}, .text = str_from(option->value)};
    *clause = (AstDefElem){.node = {AST_DEF_ELEM, -1}, .name = str_from(option->name), .arg = &value->node};
    *out = &clause->node;
    return ST_OK;
}

static Status read_options(Session *s, ForeignOptions options, CopyOptions *out)
{
    AstCopyStmt stmt = {.node = {AST_COPY_STMT, -1},
                        .is_from = true,
                        .options = {ARENA_ARRAY(s->cx.arena, AstNode *, options.n + 1U), options.n}};
    if (stmt.options.items == NULL) {
        return ctx_nomem(&s->cx, options.n * sizeof(AstNode *));
    }
    for (uint32_t i = 0; i < options.n; i++) {
        TRY(as_clause(&s->cx, &options.v[i], &stmt.options.items[i]));
    }
    TRY(copy_read_options(s, &stmt, STR_LIT(""), out));
    if (out->format == COPY_PARQUET) {
        const Status st = err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "format \"parquet\" is not supported here");
        err_hint(&s->error, "Create a view over read_parquet().");
        return st;
    }
    return out->marker.p == NULL
               ? ST_OK
               : err_set(&s->error, ST_FEATURE_NOT_SUPPORTED, "option \"default\" is not supported here");
}

Status copy_file_check_options(Session *s, ForeignOptions options)
{
    CopyOptions unused = {0};
    return read_options(s, options, &unused);
}

/* ---- opening ---- */

static Status read_columns(Copy *c, const CopyFileSpec *spec)
{
    c->n_columns = spec->n_columns;
    c->columns = ARENA_ARRAY(c->s->cx.arena, CopyColumn, spec->n_columns + 1U);
    if (c->columns == NULL) {
        return ctx_nomem(&c->s->cx, spec->n_columns * sizeof *c->columns);
    }
    for (uint32_t i = 0; i < spec->n_columns; i++) {
        const CopyFileColumn *given = &spec->columns[i];
        if ((given->force_not_null || given->force_null) && c->o.format != COPY_CSV) {
            return err_set(&c->s->error, ST_FEATURE_NOT_SUPPORTED, "COPY force %s available only in CSV mode",
                           given->force_not_null ? "not null" : "null");
        }
        c->columns[i] = (CopyColumn){.name = given->name,
                                     .type = given->type,
                                     .flags = (uint8_t)((given->force_not_null ? COPY_FORCE_NOT_NULL : 0) |
                                                        (given->force_null ? COPY_FORCE_NULL : 0) |
                                                        (given->is_wanted || c->o.ignore_errors ? 0 : COPY_UNWANTED))};
    }
    return ST_OK;
}

static Status open_file(CopyFile *f, const CopyFileSpec *spec)
{
    Copy *c = &f->copy;
    TRY(read_options(c->s, spec->options, &c->o));
    TRY(read_columns(c, spec));
    copy_init_converter(c);
    TRY(copy_open_source(c, &f->fd));
    return copy_from_open(c);
}

Status copy_file_open(Session *s, const CopyFileSpec *spec, CopyFile **out_file)
{
    Arena *outer = s->cx.arena;
    CopyFile *f = mem_alloc0(s->cx.budget, sizeof *f);
    if (f == NULL) {
        return ctx_nomem(&s->cx, sizeof *f);
    }
    f->fd = -1;
    f->copy = (Copy){.s = s, .table = spec->table, .file = spec->path, .from = true, .env = session_exec_env(s)};
    f->copy.env.vector_size = spec->chunk_rows;
    copy_init_buffers(&f->copy);
    arena_init(&f->arena, s->cx.budget, ARENA_BYTES);
    s->cx.arena = &f->arena;
    const Status st = open_file(f, spec);
    s->cx.arena = outer;
    if (st != ST_OK) {
        copy_file_close(f);
        return st;
    }
    *out_file = f;
    return ST_OK;
}

void copy_file_close(CopyFile *f)
{
    if (f == NULL) {
        return;
    }
    if (f->fd >= 0) {
        user_file_close(f->fd);
    }
    copy_from_done(&f->copy);
    converter_done(&f->copy.converter);
    Budget *budget = f->arena.budget;
    arena_done(&f->arena);
    mem_free(budget, f, sizeof *f);
}

/* ---- reading ---- */

static Status read_portion(CopyFile *f)
{
    Copy *c = &f->copy;
    size_t n = 0;
    TRY(copy_read_source(c, f->fd, f->portion, PORTION_BYTES, &n));
    f->has_all_bytes = n == 0;
    return copy_buffer_portion(c, (Str){f->portion, n}, f->has_all_bytes);
}

Status copy_file_next(CopyFile *f, Chunk **out_rows)
{
    Copy *c = &f->copy;
    copy_resume(c);
    while (!f->has_ended && !c->in.is_paused) {
        TRY(copy_take_buffered(c, f->has_all_bytes));
        f->has_ended = !c->in.is_paused && (f->has_all_bytes || c->in.lines.ended);
        if (f->has_ended) {
            copy_skip_report(c);
        } else if (!c->in.is_paused) {
            TRY(read_portion(f));
        }
    }
    *out_rows = c->in.rows.count > 0 ? &c->in.rows : NULL;
    return ST_OK;
}
