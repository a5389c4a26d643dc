/*
 * sources/text_format.c: read_csv and read_json(path, options, filename), by the importer. A part is a file.
 *
 * Describing a file is the importer's survey of all of it. A reader then takes the wanted columns from the importer's COPY data.
 */
#include "access/value_filter.h"
#include "session/services.h"
#include "sources/text_int.h"

enum { CHUNK_BYTES = 1 << 20, ARENA_BYTES = 4096 };

/* ---- the importer's small reads become those that suit the store ---- */

typedef struct Input {
    ImportSource source;
    StoreAccess *access;
    StrBuf window;
    uint64_t offset;
} Input;

static Status read_input(void *arg, uint64_t offset, char *out, size_t bytes, Error *err)
{
    Input *in = arg;
    const FileStore *store = in->access->place.store;
    if (bytes >= store->read_bytes_min) {
        return store->read(in->access, offset, out, bytes, err);
    }
    ASSERT(offset + bytes <= in->source.bytes);
    if (offset < in->offset || offset + bytes > in->offset + in->window.len) {
        const uint64_t left = in->source.bytes - offset,
                       len = left < store->read_bytes_min ? left : store->read_bytes_min;
        in->window.len = 0;
        TRY(strbuf_reserve(&in->window, len) ? store->read(in->access, offset, in->window.p, len, err)
                                             : ctx_nomem(in->access->cx, len));
        in->window.len = len;
        in->offset = offset;
    }
    memcpy(out, in->window.p + (offset - in->offset), bytes);
    return ST_OK;
}

static void input_init(Input *in, StoreAccess *a)
{
    *in = (Input){.source = {a->file->path, a->file->state.bytes, in, read_input}, .access = a};
    strbuf_init(&in->window, a->cx->budget);
}

/* The importer's messages name options as its command has them. */
static Status explain_options(Error *err, Status st)
{
    if (st != ST_OK && err->hint != NULL && strstr(err->hint, "--") != NULL) {
        err_context(err, "here an option such as --skip 2 is written '{\"skip\": 2}', as the second argument");
    }
    return st;
}

/* ---- describing ---- */

/* A query has no report, and its sums depend on which totals are among the rows. */
static void notify_of_totals(Ctx *cx, const char *path, const ImportReport *report)
{
    for (uint32_t i = 0; i < report->n_findings && cx->session != NULL; i++) {
        if (strcmp(report->findings[i].topic, "totals") == 0) {
            session_notice(cx->session, "NOTICE", ST_OK, NULL, "totals in \"%s\": %s", path, report->findings[i].text);
        }
    }
}

static ValueType type_of_column(const TextOptions *o, const ImportColumn *c)
{
    for (uint32_t i = 0; i < o->declared.n; i++) {
        if (strcmp(o->declared.names[i], c->name) == 0) {
            return o->declared.types[i];
        }
    }
    const char *name = strcmp(c->type, "bigint") == 0 ? "int8" : strcmp(c->type, "boolean") == 0 ? "bool" : c->type;
    const TypeRow *row = type_by_name(str_from(name));
    return value_type_of(row != NULL ? row->oid : OID_TEXT);
}

static Status keep_description(FnCtx *fx, const TextOptions *o, const Import *im, TableFile *io_file)
{
    const ImportReport *report = import_report(im);
    const ImportSurvey *survey = NULL;
    ValueType *types = ARENA_ARRAY(fx->arena, ValueType, report->n_columns);
    const char **names = ARENA_ARRAY(fx->arena, const char *, report->n_columns);
    bool *is_untyped = ARENA_ARRAY(fx->arena, bool, report->n_columns);
    ImportHeading *headings = arena_copy(fx->arena, report->headings, report->n_columns * sizeof *headings);
    bool ok = types != NULL && names != NULL && is_untyped != NULL && headings != NULL;
    for (uint32_t i = 0; ok && i < report->n_columns; i++) {
        types[i] = type_of_column(o, &report->columns[i]);
        is_untyped[i] = o->declared.n == 0 && report->is_empty[i];
        names[i] = arena_strdup(fx->arena, report->columns[i].name);
        headings[i].text.p = arena_strndup(fx->arena, headings[i].text.p, headings[i].text.len);
        ok = names[i] != NULL && headings[i].text.p != NULL;
    }
    TRY(ok ? import_keep_survey(im, fx->arena, &survey) : ctx_nomem(fx->cx, report->n_columns * sizeof *types));
    io_file->columns = (RecordFields){report->n_columns, types, names};
    io_file->is_untyped = is_untyped;
    io_file->headings = headings;
    io_file->n_rows = report->rows;
    io_file->n_parts = 1;
    io_file->details = survey;
    return ST_OK;
}

static Status describe_file(FnCtx *fx, StoreAccess *a, const void *options, TableFile *io_file)
{
    const TextOptions *o = options;
    const ImportTable table = {.name = ""};
    Import *im = NULL;
    Input input;
    input_init(&input, a);
    Status st = import_open(fx->cx, &input.source, &o->import, &table, &im);
    if (st == ST_OK) {
        notify_of_totals(fx->cx, input.source.name, import_report(im));
        st = keep_description(fx, o, im, io_file);
    }
    import_free(im);
    strbuf_done(&input.window);
    return explain_options(fx->cx->err, st);
}

static bool widen(ValueType *io, const ValueType *other)
{
    static const Oid pairs[][2] = {{OID_INT8, OID_NUMERIC}, {OID_DATE, OID_TIMESTAMP}};
    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        if ((io->oid == pairs[i][0] && other->oid == pairs[i][1]) ||
            (io->oid == pairs[i][1] && other->oid == pairs[i][0])) {
            *io = value_type_of(pairs[i][1]);
            return true;
        }
    }
    return false;
}

/* ---- reading ---- */

typedef struct TextScan {
    const TableFile *file;
    SourceRequest request;
    FnCtx fx;
    Arena arena, scratch;
    Input input;
    Import *import; /* NULL if no column is wanted */
    Str data;       /* what is left of the importer's last lines */
    uint64_t n_rows;
    bool is_wanted[SOURCE_COLUMNS_MAX];
    uint16_t wanted[SOURCE_COLUMNS_MAX], n_wanted; /* ascending, as the fields of a line */
    Vector *vectors;                               /* by column of the file */
    Chunk chunk;
    uint16_t sel[VECTOR_SIZE];
} TextScan;

static Status open_file(StoreAccess *a, const TableFile *file, const SourceRequest *request, void **out_reader)
{
    TextScan *s = *out_reader = mem_alloc(a->cx->budget, sizeof *s);
    if (s == NULL) {
        return ctx_nomem(a->cx, sizeof *s);
    }
    *s = (TextScan){
        .file = file, .request = *request, .fx = {.cx = a->cx, .arena = &s->scratch, .facts = request->facts}};
    arena_init(&s->arena, a->cx->budget, ARENA_BYTES);
    arena_init(&s->scratch, a->cx->budget, ARENA_BYTES);
    input_init(&s->input, a);
    for (uint32_t i = 0; i < request->n_columns; i++) {
        s->is_wanted[request->columns[i]] = true;
    }
    for (uint32_t i = 0; i < request->predicates.n; i++) {
        s->is_wanted[request->predicates.v[i].column] = true;
    }
    s->chunk = (Chunk){.ncolumns = request->n_columns, .capacity = request->capacity, .sel_words = s->sel};
    s->chunk.columns = ARENA_ARRAY(&s->arena, Vector, request->n_columns);
    s->vectors = ARENA_ARRAY(&s->arena, Vector, file->columns.n);
    bool ok = s->chunk.columns != NULL && s->vectors != NULL;
    for (uint32_t i = 0; ok && i < file->columns.n; i++) {
        if (s->is_wanted[i]) {
            s->wanted[s->n_wanted++] = (uint16_t)i;
            ok = vec_init(&s->vectors[i], (PhysType)file->columns.types[i].phys, request->capacity, &s->arena);
        }
    }
    return ok ? ST_OK : ctx_nomem(a->cx, request->capacity * sizeof(StrView));
}

static void close_file(void *reader)
{
    TextScan *s = reader;
    import_free(s->import);
    for (uint32_t i = 0; i < s->n_wanted; i++) {
        vec_done(&s->vectors[s->wanted[i]]);
    }
    strbuf_done(&s->input.window);
    arena_done(&s->scratch);
    arena_done(&s->arena);
    mem_free(s->fx.cx->budget, s, sizeof *s);
}

static Status seek(void *reader, uint32_t part)
{
    TextScan *s = reader;
    ASSERT(part == 0);
    import_free(s->import);
    s->import = NULL;
    s->data.len = s->n_rows = 0;
    return s->n_wanted > 0 ? import_reopen(s->fx.cx, &s->input.source, s->file->details, s->is_wanted, &s->import)
                           : ST_OK;
}

/* The importer escapes only tabs, line ends and the backslash. */
static Status unescape(TextScan *s, Str *io)
{
    char *text = arena_alloc(&s->scratch, io->len);
    size_t len = 0;
    for (const char *p = io->p; text != NULL && p < io->p + io->len; p++) {
        const bool is_escape = *p == '\\';
        p += is_escape;
        text[len++] = (char)(!is_escape ? *p : *p == 't' ? '\t' : *p == 'n' ? '\n' : *p == 'r' ? '\r' : *p);
    }
    *io = (Str){text, len};
    return text != NULL ? ST_OK : ctx_nomem(s->fx.cx, len);
}

static Status take_field(TextScan *s, uint32_t column, char end)
{
    Vector *v = &s->vectors[column];
    const char *stop = memchr(s->data.p, end, s->data.len);
    ASSERT(stop != NULL);
    Str text = {s->data.p, (size_t)(stop - s->data.p)};
    s->data = (Str){stop + 1, s->data.len - text.len - 1};
    if (str_eq(text, STR_LIT("\\N"))) {
        vec_set_null(v, s->chunk.count);
        return ST_OK;
    }
    TRY(memchr(text.p, '\\', text.len) != NULL ? unescape(s, &text) : ST_OK);
    const Status st = type_in(&s->fx, &s->file->columns.types[column], text, &v->heap, vec_at(v, s->chunk.count));
    if (st != ST_OK) {
        err_context(s->fx.cx->err, "row %llu, column %s", (unsigned long long)s->n_rows + 1,
                    s->file->columns.names[column]);
    }
    return st;
}

static Status fill_chunk(TextScan *s)
{
    size_t bytes = 0;
    arena_reset(&s->scratch);
    for (uint32_t i = 0; i < s->n_wanted; i++) {
        vec_reset(&s->vectors[s->wanted[i]]);
    }
    for (s->chunk.count = 0; s->chunk.count < s->request.capacity && s->n_rows < s->file->n_rows && bytes < CHUNK_BYTES;
         s->chunk.count++, s->n_rows++) {
        if (s->import != NULL && s->data.len == 0) {
            TRY(explain_options(s->fx.cx->err, import_next(s->import, &s->data)));
            bytes += s->data.len;
        }
        for (uint32_t i = 0; i < s->n_wanted; i++) {
            TRY(take_field(s, s->wanted[i], i + 1 < s->n_wanted ? '\t' : '\n'));
        }
    }
    return ctx_poll(s->fx.cx);
}

static Status next(void *reader, SourcePredicates hints, Chunk **out_chunk)
{
    TextScan *s = reader;
    const SourcePredicates *own = &s->request.predicates;
    for (*out_chunk = NULL; *out_chunk == NULL && s->n_rows < s->file->n_rows;) {
        uint64_t selected[VECTOR_SIZE / 64];
        TRY(fill_chunk(s));
        source_select_all(s->chunk.count, selected);
        for (uint32_t i = 0; i < own->n + hints.n; i++) {
            const HeapPredicate *p = i < own->n ? &own->v[i] : &hints.v[i - own->n];
            const Vector *v = &s->vectors[p->column];
            heap_filter_values(p, source_width(&s->file->columns.types[p->column]), v->data, v->nulls, s->chunk.count,
                               selected);
        }
        source_set_selection(selected, &s->chunk);
        *out_chunk = chunk_rows(&s->chunk) > 0 ? &s->chunk : NULL;
    }
    for (uint32_t i = 0; i < s->request.n_columns; i++) {
        s->chunk.columns[i] = source_view(&s->vectors[s->request.columns[i]]);
    }
    return ST_OK;
}

/* ---- the functions ---- */

static Status describe(FnCtx *fx, const TableSource *source, const SourceCall *call, const SourceTable **out_table)
{
    static const FileFormat format = {describe_file, widen, NULL, NULL, open_file, seek, next, close_file, FILE_HEAD};
    TextOptions *options = ARENA_NEW(fx->arena, TextOptions);
    if (options == NULL) {
        return ctx_nomem(fx->cx, sizeof *options);
    }
    options->declared = call->declared;
    TRY(text_read_options(fx, source == &CSV_SOURCE ? "csv" : "json", strview_str(call->args[1]), options));
    const TableCall table = {.source = source,
                             .format = &format,
                             .options = options,
                             .path = strview_str(call->args[0]),
                             .with_filename = *(const bool *)call->args[2]};
    return sources_audit(fx, table.path, file_table_describe(fx, &table, out_table));
}

static Status describe_csv(FnCtx *fx, const SourceCall *call, const SourceTable **out_table)
{
    return describe(fx, &CSV_SOURCE, call, out_table);
}

static Status describe_json(FnCtx *fx, const SourceCall *call, const SourceTable **out_table)
{
    return describe(fx, &JSON_SOURCE, call, out_table);
}

const TableSource CSV_SOURCE = FILE_SOURCE(describe_csv), JSON_SOURCE = FILE_SOURCE(describe_json);
