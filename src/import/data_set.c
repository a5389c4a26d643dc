/*
 * import/data_set.c: surveys the parts of a data set, unites the traits of their columns by name, and only then chooses types.
 */
#include "import/data_set_int.h"

Status data_set_choose(Import *whole, uint32_t file)
{
    whole->files->current = file;
    return whole->files->choose(whole->files->arg, file);
}

static Status new_member(DataSet *set, Import **out_import)
{
    const Import *w = set->whole;
    return import_new(
        &(Import){.cx = w->cx, .source = w->files->source, .options = w->options, .table = w->table, .set = set},
        out_import);
}

Status data_set_visit(DataSet *set, uint32_t file, Status (*work)(Import *part, void *arg), void *arg)
{
    Import *part = NULL;
    TRY(data_set_choose(set->whole, file));
    Status st = new_member(set, &part);
    if (st == ST_OK) {
        st = work(part, arg);
    }
    import_free(part);
    return st;
}

/* ---- the parts ---- */

static void add_traits(const Column *from, const char *file, Column *to)
{
    for (Traits fresh = from->traits & ~to->traits; fresh != 0; fresh &= fresh - 1) {
        to->examples[lowest_trait(fresh)] = from->examples[lowest_trait(fresh)];
        to->examples[lowest_trait(fresh)].file = file;
    }
    to->traits |= from->traits;
    to->needs_other_files |= from->needs_other_files;
    to->is_text_alone |= from->is_text_alone;
    to->n_text += from->n_text;
    to->n_null_words += from->n_null_words;
    to->n_typed += from->n_typed;
}

static Status catch_up(const Import *whole, Import *form)
{
    while (form->columns.n < whole->columns.n) {
        TRY(survey_add_column(form, whole->columns.v[form->columns.n].heading));
    }
    return ST_OK;
}

static Status add_column(Import *part, const Column *c, Import *form, uint32_t *out_in_whole)
{
    DataSet *set = part->set;
    Import *whole = set->whole;
    const char *file = whole->files->n > 1 ? part->source->name : NULL;
    uint32_t at = (uint32_t)whole->columns.n;
    if (!nameset_find(&set->keys, str_from(c->name), &at)) {
        if (at == IMPORT_COLUMNS_MAX) {
            return err_set(part->cx->err, ST_TOO_MANY_COLUMNS, "the files have more than %d columns",
                           IMPORT_COLUMNS_MAX);
        }
        TRY(nameset_add(part->cx, &set->keys, str_from(c->name)));
        TRY(survey_add_column(whole, c->heading));
        set->others[at].first_file = file;
    }
    if (!str_eq(c->heading, whole->columns.v[at].heading)) {
        set->others[at].file = file;
        set->others[at].heading = c->heading;
    }
    set->others[at].is_without_text |=
        file != NULL && c->n_typed > 0 && c->n_text == 0 && !(c->traits & HAS(LEADING_ZERO));
    set->others[at].is_named_by_place |= c->is_named_by_place;
    TRY(catch_up(whole, form));
    add_traits(c, file, &whole->columns.v[at]);
    add_traits(c, file, &form->columns.v[at]);
    *out_in_whole = at;
    return ST_OK;
}

/* A finding that many parts share is reported for the first, with their number. */
static Status add_findings(Import *part)
{
    DataSet *set = part->set;
    TRY(report_file(part));
    for (const ImportFinding *f = part->findings.v; f < part->findings.v + part->findings.n; f++) {
        uint32_t at = (uint32_t)set->whole->findings.n;
        if (!nameset_find(&set->findings, str_from(f->text), &at)) {
            TRY(nameset_add(part->cx, &set->findings, str_from(f->text)));
            TRY(report_add(set->whole, f->topic, "%s: %s", f->text, part->source->name));
            TRY(VEC_PUSH(&set->finding_counts, 0) ? ST_OK : ctx_nomem(part->cx, sizeof at));
        }
        set->finding_counts.v[at]++;
    }
    return ST_OK;
}

static Status count_findings(DataSet *set)
{
    Import *whole = set->whole;
    for (size_t i = 0; i < set->finding_counts.n; i++) {
        const uint32_t n = set->finding_counts.v[i];
        const char **text = &whole->findings.v[i].text;
        *text = n > 1 ? arena_printf(&whole->arena, "%s and %u more", *text, n - 1) : *text;
        TRY(*text != NULL ? ST_OK : ctx_nomem(whole->cx, sizeof(Shown)));
    }
    return ST_OK;
}

static Status add_part(Import *im, void *arg)
{
    ImportPart *part = arg;
    DataSet *set = im->set;
    TRY(survey_run(im));
    if (im->parquet != NULL) {
        (void)err_set(im->cx->err, ST_FEATURE_NOT_SUPPORTED, "a folder of Parquet files cannot be imported");
        err_hint(im->cx->err, "COPY and read_parquet read such a folder on the server.");
        return ST_FEATURE_NOT_SUPPORTED;
    }
    TRY(im->columns.n > 0 ? add_findings(im) : ST_OK);
    TRY(columns_name_part(im));
    TRY(infer_own_conventions(im));
    TRY(kept_survey(im, set->arena, part));
    Import **form = &set->forms[(uint8_t)im->shape.dialect.separator];
    TRY(*form == NULL ? new_member(set, form) : ST_OK);
    (*form)->is_json = im->is_json;
    (*form)->shape.dialect = im->shape.dialect;
    for (size_t i = 0; i < im->columns.n; i++) {
        PartColumn *kept = &part->survey->columns[i];
        im->columns.v[i].heading = kept->heading; /* which outlives the part */
        TRY(add_column(im, &im->columns.v[i], *form, &kept->in_whole));
    }
    set->previous = im->is_json || im->columns.n == 0 ? set->previous : part->survey;
    set->whole->is_json |= im->is_json;
    set->whole->shape.has_header |= im->shape.has_header;
    set->whole->report.rows += part->rows;
    return ST_OK;
}

/* ---- the whole ---- */

/* "Type" in one file and "type" in another are one column. If a file has both, they are two, whose values must not mix. */
static Status check_heading(const DataSet *set, size_t i)
{
    const Column *c = &set->whole->columns.v[i];
    Error *err = set->whole->cx->err;
    if (c->ignored || set->others[i].file == NULL || !set->others[i].is_named_by_place) {
        return ST_OK;
    }
    (void)err_set(err, ST_AMBIGUOUS_COLUMN, "column \"%s\" would be %s in \"%s\" and %s in \"%s\"", c->name,
                  import_show(c->heading).text, set->others[i].first_file, import_show(set->others[i].heading).text,
                  set->others[i].file);
    err_hint(err, "Use --keep-names, or read these files separately.");
    return ST_AMBIGUOUS_COLUMN;
}

static Status infer_form(const Import *whole, Import *form)
{
    TRY(catch_up(whole, form));
    for (size_t i = 0; i < whole->columns.n; i++) {
        form->columns.v[i].name = whole->columns.v[i].name;
        form->columns.v[i].type = whole->columns.v[i].type;
        form->columns.v[i].ignored = whole->columns.v[i].ignored;
    }
    form->report.rows = whole->report.rows;
    return infer_types(form, whole);
}

static bool holds(const char *wide, const char *narrow)
{
    return strcmp(wide, narrow) == 0 || strcmp(wide, "text") == 0 ||
           (strcmp(wide, "numeric") == 0 && strcmp(narrow, "bigint") == 0) ||
           (strcmp(wide, "timestamp") == 0 && strcmp(narrow, "date") == 0);
}

static Status unite_types(DataSet *set, size_t i)
{
    Column *c = &set->whole->columns.v[i];
    const char *type = NULL;
    for (size_t f = 0; f < FORMS_MAX && !c->ignored; f++) {
        const Column *own = set->forms[f] != NULL ? &set->forms[f]->columns.v[i] : NULL;
        if (own == NULL || (own->traits == 0 && c->traits != 0) || (type != NULL && holds(type, own->type))) {
            continue;
        }
        const bool is_wider = type == NULL || holds(own->type, type);
        c->type = type = is_wider ? own->type : "text";
        c->remark = arena_strdup(&set->whole->arena, is_wider ? own->remark : "the files have different types");
        TRY(c->remark != NULL ? ST_OK : ctx_nomem(set->whole->cx, sizeof(Shown)));
    }
    return ST_OK;
}

static Status report_text(DataSet *set, size_t i)
{
    Import *whole = set->whole;
    const Column *c = &whole->columns.v[i];
    const Example *e = &c->examples[TRAIT_TEXT];
    if (c->ignored || c->type_given || whole->table->exists || whole->options->all_text ||
        !set->others[i].is_without_text || strcmp(c->type, "text") != 0) {
        return ST_OK;
    }
    return c->traits & HAS(TEXT) ? report_add(whole, IMPORT_TOPIC_TEXT, "column %s: line %" PRIu64 " of \"%s\" has %s",
                                              c->name, e->line, e->file, example_shown(c, TRAIT_TEXT).text)
                                 : report_add(whole, IMPORT_TOPIC_TEXT, "column %s: %s", c->name, c->remark);
}

static Status survey_all(DataSet *set)
{
    Import *whole = set->whole;
    ImportFiles *files = whole->files;
    whole->parts = ARENA_ARRAY(set->arena, ImportPart, files->n);
    if (whole->parts == NULL) {
        return ctx_nomem(whole->cx, files->n * sizeof *whole->parts);
    }
    for (uint32_t i = 0; i < files->n; i++) {
        TRY(data_set_visit(set, i, add_part, &whole->parts[i]));
    }
    TRY(survey_check_columns(whole));
    files->current = files->n > 1 ? files->n : 0;
    TRY(count_findings(set));
    TRY(columns_bind(whole));
    for (size_t f = 0; f < FORMS_MAX; f++) {
        TRY(set->forms[f] != NULL ? infer_form(whole, set->forms[f]) : ST_OK);
    }
    for (size_t i = 0; i < whole->columns.n; i++) {
        TRY(check_heading(set, i));
        TRY(unite_types(set, i));
        TRY(report_text(set, i));
    }
    TRY(kept_settle(set));
    return report_columns(whole);
}

static Status survey_files(Import *whole, Arena *arena)
{
    Budget *budget = whole->cx->budget;
    DataSet *set = mem_alloc0(budget, sizeof *set);
    if (set == NULL) {
        return ctx_nomem(whole->cx, sizeof *set);
    }
    set->whole = whole;
    set->arena = arena;
    set->finding_counts.budget = budget;
    nameset_init(&set->keys, budget);
    nameset_init(&set->findings, budget);
    nameset_init(&set->headings, budget);
    strbuf_init(&set->header, budget);
    strbuf_init(&set->legacy_lines, budget);
    const Status st = survey_all(set);
    for (size_t f = 0; f < FORMS_MAX; f++) {
        import_free(set->forms[f]);
    }
    strbuf_done(&set->legacy_lines);
    strbuf_done(&set->header);
    nameset_done(&set->headings);
    nameset_done(&set->findings);
    nameset_done(&set->keys);
    VEC_DONE(&set->finding_counts);
    mem_free(budget, set, sizeof *set);
    return st;
}

Status import_open_files(Ctx *cx, ImportFiles *files, const ImportOptions *options, const ImportTable *table,
                         Arena *arena, Import **out_import)
{
    Import *im = NULL;
    ASSERT(files->n > 0);
    files->current = files->n;
    const Status st = import_new(&(Import){.cx = cx, .options = options, .table = table, .files = files}, &im);
    return import_hand_over(im, st == ST_OK ? survey_files(im, arena) : st, out_import);
}
