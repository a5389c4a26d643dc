/*
 * import/kept.c: what a survey has settled, apart from its Import, so that others can read the rows without a survey of their own.
 */
#include "import/import_int.h"

/* What rows.c and convert.c need of a Column. */
typedef struct KeptColumn {
    Str heading, name, type;
    bool ignored, type_given;
    Target target;
    char decimal;
    ImportDateOrder order;
} KeptColumn;

struct ImportSurvey {
    const ImportOptions *options;
    Charset charset;
    bool is_json;
    JsonLayout layout;
    Shape shape;
    uint64_t hash, n_rows;
    size_t n_columns;
    KeptColumn columns[];
};

static bool keep_text(Arena *arena, Str *io)
{
    io->p = arena_strndup(arena, io->p, io->len);
    return io->p != NULL;
}

Status import_keep_survey(const Import *im, Arena *arena, const ImportSurvey **out_survey)
{
    ASSERT(im->parquet == NULL && !im->table->exists);
    const size_t bytes = sizeof(ImportSurvey) + im->columns.n * sizeof(KeptColumn);
    ImportSurvey *s = arena_alloc(arena, bytes);
    bool ok = s != NULL;
    if (ok) {
        *s = (ImportSurvey){im->options, im->charset, im->is_json,     im->layout,
                            im->shape,   im->hash,    im->report.rows, im->columns.n};
    }
    for (uint32_t i = 0; ok && i < s->shape.n_units; i++) {
        ok = keep_text(arena, &s->shape.units[i]);
    }
    for (size_t i = 0; ok && i < im->columns.n; i++) {
        const Column *c = &im->columns.v[i];
        KeptColumn *k = &s->columns[i];
        *k = (KeptColumn){c->heading, str_from(c->name), str_from(c->ignored ? "" : c->type),
                          c->ignored, c->type_given,     c->target,
                          c->decimal, c->order};
        ok = keep_text(arena, &k->heading) && keep_text(arena, &k->name) && keep_text(arena, &k->type);
    }
    *out_survey = s;
    return ok ? ST_OK : ctx_nomem(im->cx, bytes);
}

Status kept_restore(Import *im, const ImportSurvey *s, const bool *is_wanted)
{
    static const ImportTable no_table = {.name = ""};
    im->table = &no_table;
    im->options = s->options;
    im->charset = s->charset;
    im->is_json = s->is_json;
    im->layout = s->layout;
    im->shape = s->shape;
    im->hash = s->hash;
    im->report.rows = s->n_rows;
    for (const KeptColumn *k = s->columns; k < s->columns + s->n_columns; k++) {
        const Column c = {.heading = k->heading,
                          .name = k->name.p,
                          .type = k->type.p,
                          .ignored = k->ignored || !*is_wanted,
                          .type_given = k->type_given,
                          .target = k->target,
                          .decimal = k->decimal,
                          .order = k->order};
        is_wanted += !k->ignored;
        TRY(VEC_PUSH(&im->columns, c) ? ST_OK : ctx_nomem(im->cx, sizeof c));
        TRY(s->is_json ? nameset_add(im->cx, &im->keys, k->heading) : ST_OK);
    }
    return content_open(&im->content, im->cx, im->source, im->options);
}
