/*
 * sources/reader.c: reads the parts of a FileTable, one file at a time.
 *
 * The request is translated for each file. Predicates on its constant columns are decided here, before the file is opened.
 */
#include "sources/table_int.h"

#include "base/minmax.h"

enum { HINTS_MAX = 32, ARENA_BYTES = 4096 };

typedef struct Constant {
    uint64_t value[2] VALUE_ALIGNED;
    uint64_t nulls[VECTOR_SIZE / 64];
} Constant;

struct SourceReader {
    const FileTable *t;
    SourceRequest request;
    StoreAccess access;
    Arena arena;
    Chunk chunk;
    Constant *constants; /* by column of the chunk */
    /* Of the current file: */
    const TableFile *file;
    bool is_ruled_out;
    SourceRequest translated;
    uint32_t *columns;
    HeapPredicate *predicates, hints[HINTS_MAX];
    void *reader; /* of the format; NULL until a part is read */
};

Status file_table_open(Ctx *cx, const SourceTable *table, const SourceRequest *request, SourceReader **out_reader)
{
    const FileTable *t = (const FileTable *)table;
    SourceReader *r = *out_reader = mem_alloc(cx->budget, sizeof *r);
    if (r == NULL) {
        return ctx_nomem(cx, sizeof *r);
    }
    *r = (SourceReader){.t = t, .request = *request, .translated = *request, .access = {.cx = cx, .place = t->place}};
    arena_init(&r->arena, cx->budget, ARENA_BYTES);
    r->chunk.columns = ARENA_ARRAY(&r->arena, Vector, request->n_columns);
    r->constants = ARENA_ARRAY(&r->arena, Constant, request->n_columns);
    r->translated.columns = r->columns = ARENA_ARRAY(&r->arena, uint32_t, request->n_columns);
    r->predicates = ARENA_ARRAY(&r->arena, HeapPredicate, request->predicates.n);
    return r->chunk.columns != NULL && r->constants != NULL && r->columns != NULL && r->predicates != NULL
               ? ST_OK
               : ctx_nomem(cx, request->n_columns * sizeof(Constant));
}

static void close_file(SourceReader *r)
{
    if (r->reader != NULL) {
        r->t->format->close(r->reader);
    }
    r->reader = NULL;
}

void file_table_close(SourceReader *r)
{
    close_file(r);
    access_done(&r->access);
    arena_done(&r->arena);
    mem_free(r->access.cx->budget, r, sizeof *r);
}

static const HeapValue *constant_of(const SourceReader *r, uint32_t column)
{
    return &r->file->constants[column];
}

/* False: a constant of the file fails one of them. */
static bool translate(const SourceReader *r, HeapPredicate *room, SourcePredicates *io)
{
    const SourcePredicates from = *io;
    *io = (SourcePredicates){room, 0};
    for (uint32_t i = 0; i < from.n; i++) {
        const uint16_t column = from.v[i].column, place = place_in_file(r->t, r->file, column);
        if (place != NOT_STORED) {
            room[io->n] = from.v[i];
            room[io->n++].column = place;
        } else if (!heap_value_may_pass(&from.v[i], source_width(&r->t->table.columns.types[column]),
                                        constant_of(r, column))) {
            return false;
        }
    }
    return true;
}

static bool translate_hints(SourceReader *r, SourcePredicates *io)
{
    io->n = MIN(io->n, HINTS_MAX);
    return translate(r, r->hints, io);
}

static void enter_file(SourceReader *r, const TableFile *file)
{
    close_file(r);
    access_choose(&r->access, &file->stored);
    r->file = file;
    r->translated.predicates = r->request.predicates;
    r->is_ruled_out = !translate(r, r->predicates, &r->translated.predicates);
    r->translated.n_columns = 0;
    for (uint32_t i = 0; i < r->request.n_columns; i++) {
        const uint32_t column = r->request.columns[i];
        if (place_in_file(r->t, file, column) != NOT_STORED) {
            r->columns[r->translated.n_columns++] = file->places[column];
            continue;
        }
        Constant *c = &r->constants[i];
        memcpy(c->value, constant_of(r, column)->bytes, sizeof c->value);
        c->nulls[0] = constant_of(r, column)->state == HEAP_NULL;
        r->chunk.columns[i] = (Vector){.phys = r->t->table.columns.types[column].phys,
                                       .kind = VEC_CONSTANT,
                                       .capacity = VECTOR_SIZE,
                                       .data = c->value,
                                       .nulls = c->nulls[0] != 0 ? c->nulls : NULL};
    }
}

static const TableFile *file_of_part(const FileTable *t, uint32_t part)
{
    uint32_t low = 0;
    for (uint32_t high = t->n_files; high - low > 1;) {
        const uint32_t middle = low + (high - low) / 2;
        *(t->files[middle].first_part <= part ? &low : &high) = middle;
    }
    ASSERT(part - t->files[low].first_part < t->files[low].n_parts);
    return &t->files[low];
}

Status file_table_seek(SourceReader *r, uint32_t part, SourcePredicates hints, bool *out_has_rows)
{
    const FileFormat *format = r->t->format;
    const TableFile *file = file_of_part(r->t, part);
    StoreAccess *a = &r->access;
    if (file != r->file) {
        enter_file(r, file);
    }
    part -= file->first_part;
    *out_has_rows = !r->is_ruled_out && translate_hints(r, &hints) &&
                    (format->may_pass == NULL || (format->may_pass(a->cx, file, part, r->translated.predicates) &&
                                                  format->may_pass(a->cx, file, part, hints)));
    if (!*out_has_rows) {
        return ST_OK;
    }
    TRY(r->reader == NULL ? access_blame(a, format->open(a, file, &r->translated, &r->reader)) : ST_OK);
    return access_blame(a, format->seek(r->reader, part));
}

Status file_table_next(SourceReader *r, SourcePredicates hints, Chunk **out_chunk)
{
    Chunk *stored = *out_chunk = NULL;
    TRY(translate_hints(r, &hints) ? access_blame(&r->access, r->t->format->next(r->reader, hints, &stored)) : ST_OK);
    if (stored == NULL) {
        return ST_OK;
    }
    Vector *columns = r->chunk.columns;
    for (uint32_t i = 0, at = 0; i < r->request.n_columns; i++) {
        if (place_in_file(r->t, r->file, r->request.columns[i]) != NOT_STORED) {
            columns[i] = source_view(&stored->columns[at++]);
        }
    }
    r->chunk = *stored;
    r->chunk.columns = columns;
    r->chunk.ncolumns = r->request.n_columns;
    *out_chunk = &r->chunk;
    return ST_OK;
}
