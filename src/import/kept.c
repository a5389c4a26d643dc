/*
 * import/kept.c: what a survey has settled for each file of a data set, so that its rows can be read without another survey.
 */
#include "import/data_set_int.h"

static bool keep_text(Arena *arena, Str *io)
{
    io->p = arena_strndup(arena, io->p, io->len);
    return io->p != NULL;
}

Status kept_survey(const Import *im, Arena *arena, ImportPart *out_part)
{
    ASSERT(im->parquet == NULL);
    const size_t bytes = sizeof(ImportSurvey) + im->columns.n * sizeof(PartColumn);
    ImportSurvey *s = arena_alloc(arena, bytes);
    *out_part = (ImportPart){im->report.rows, 0, ARENA_ARRAY(arena, uint16_t, im->columns.n), s};
    bool ok = s != NULL && out_part->numbers != NULL;
    if (ok) {
        *s = (ImportSurvey){im->options, im->source->name, im->charset, im->is_json,  im->layout,
                            im->shape,   im->hash,         NULL,        im->columns.n};
    }
    for (uint32_t i = 0; ok && i < s->shape.n_units; i++) {
        ok = keep_text(arena, &s->shape.units[i]);
    }
    for (size_t i = 0; ok && i < im->columns.n; i++) {
        const Column *c = &im->columns.v[i];
        s->columns[i] = (PartColumn){.heading = c->heading, .decimal = c->decimal, .order = c->order};
        ok = keep_text(arena, &s->columns[i].heading);
    }
    return ok ? ST_OK : ctx_nomem(im->cx, bytes);
}

/* NULL: no memory. */
static const KeptColumn *keep_columns(const DataSet *set, const Import *form)
{
    const size_t n = set->whole->columns.n;
    KeptColumn *kept = ARENA_ARRAY(set->arena, KeptColumn, n);
    uint16_t n_loaded = 0;
    for (size_t i = 0; kept != NULL && i < n; i++) {
        const Column *c = &set->whole->columns.v[i];
        const char *type = c->ignored ? "" : c->type;
        kept[i] = (KeptColumn){arena_strdup(set->arena, c->name),
                               arena_strdup(set->arena, type),
                               c->ignored ? NOT_LOADED : n_loaded++,
                               c->type_given,
                               target_of(type),
                               form->columns.v[i].decimal,
                               form->columns.v[i].order};
        kept = kept[i].name != NULL && kept[i].type != NULL ? kept : NULL;
    }
    return kept;
}

Status kept_settle(const DataSet *set)
{
    const Import *whole = set->whole;
    const KeptColumn *by_form[FORMS_MAX] = {NULL};
    for (ImportPart *part = whole->parts; part < whole->parts + whole->files->n; part++) {
        ImportSurvey *s = part->survey;
        const uint8_t form = (uint8_t)s->shape.dialect.separator;
        s->settled = by_form[form] = by_form[form] != NULL ? by_form[form] : keep_columns(set, set->forms[form]);
        if (s->settled == NULL) {
            return ctx_nomem(whole->cx, whole->columns.n * sizeof *s->settled);
        }
        for (size_t i = 0; i < s->n_columns; i++) {
            part->numbers[part->n_columns] = s->settled[s->columns[i].in_whole].number;
            part->n_columns += part->numbers[part->n_columns] != NOT_LOADED;
        }
    }
    return ST_OK;
}

ImportPart *import_part(const Import *im, uint32_t file)
{
    ASSERT(file < im->files->n);
    return &im->parts[file];
}

/* `is_wanted` NULL: all. *out_import is to be freed after a failure too. */
static Status restore(Ctx *cx, const ImportSource *source, const ImportPart *part, const bool *is_wanted,
                      Import **out_import)
{
    static const ImportTable no_table = {.name = ""};
    const ImportSurvey *s = part->survey;
    TRY(import_new(&(Import){.cx = cx, .source = source, .options = s->options, .table = &no_table}, out_import));
    Import *im = *out_import;
    im->charset = s->charset;
    im->is_json = s->is_json;
    im->layout = s->layout;
    im->shape = s->shape;
    im->hash = s->hash;
    im->report.rows = part->rows;
    for (size_t i = 0, n_loaded = 0; i < s->n_columns; i++) {
        const KeptColumn *k = &s->settled[s->columns[i].in_whole];
        const Column c = {.heading = s->columns[i].heading,
                          .name = k->name,
                          .type = k->type,
                          .ignored = k->number == NOT_LOADED || (is_wanted != NULL && !is_wanted[n_loaded]),
                          .type_given = k->type_given,
                          .target = k->target,
                          .decimal = (char)(k->decimal != 0 ? k->decimal : s->columns[i].decimal),
                          .order = k->order != IMPORT_ORDER_DETECT ? k->order : s->columns[i].order};
        n_loaded += k->number != NOT_LOADED;
        TRY(VEC_PUSH(&im->columns, c) ? ST_OK : ctx_nomem(cx, sizeof c));
        TRY(s->is_json ? nameset_add(cx, &im->keys, c.heading) : ST_OK);
    }
    return content_open(&im->content, cx, source, im->options);
}

Status import_reopen(Ctx *cx, const ImportSource *source, const ImportPart *part, const bool *is_wanted,
                     Import **out_import)
{
    Import *im = NULL;
    const Status st = restore(cx, source, part, is_wanted, &im);
    return import_hand_over(im, st, out_import);
}

Status kept_enter(Import *whole, uint32_t file)
{
    const ImportPart *part = &whole->parts[file];
    const uint32_t n = whole->report.n_columns;
    import_free(whole->part);
    whole->part = NULL;
    TRY(data_set_choose(whole, file));
    TRY(restore(whole->cx, whole->files->source, part, NULL, &whole->part));
    Import *im = whole->part;
    im->report.n_columns = n;
    im->order = ARENA_ARRAY(&im->arena, uint16_t, n);
    if (im->order == NULL) {
        return ctx_nomem(im->cx, n * sizeof *im->order);
    }
    memset(im->order, UINT8_MAX, n * sizeof *im->order);
    for (size_t i = 0, n_loaded = 0; i < im->columns.n; i++) {
        if (!im->columns.v[i].ignored) {
            im->order[part->numbers[n_loaded++]] = (uint16_t)i;
        }
    }
    return ST_OK;
}
