/*
 * sources/text_format.c: read_csv and read_json(path, options, filename), by the importer. A part is a file.
 *
 * Describing is the importer's survey of all files. A reader then takes the wanted columns from the importer's COPY data.
 */
#include "access/value_filter.h"
#include "base/minmax.h"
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
        const uint64_t left = in->source.bytes - offset, len = MIN(left, store->read_bytes_min);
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

static Status keep_description(TableBuilder *b, const Import *im)
{
    const ImportReport *report = import_report(im);
    b->columns.n = report->n_columns;
    for (uint32_t i = 0; i < report->n_columns; i++) {
        b->columns.types[i] = type_of_column(b->call->options, &report->columns[i]);
        b->columns.names[i] = arena_strdup(b->fx->arena, report->columns[i].name);
        TRY(b->columns.names[i] != NULL ? ST_OK : ctx_nomem(b->fx->cx, IMPORT_NAME_BYTES_MAX));
    }
    for (uint32_t i = 0; i < b->t->n_files; i++) {
        TableFile *file = &b->t->files[i];
        const ImportPart *part = file->details = import_part(im, i);
        file->columns.n = part->n_columns;
        file->numbers = part->numbers;
        file->n_rows = part->rows;
        file->n_parts = 1;
    }
    return ST_OK;
}

/* A query shows no report, so the findings that change its result are notices. */
static void announce(Session *s, const ImportReport *report)
{
    const char *detail = "The column is text in all files. A column definition list gives it another type.";
    for (uint32_t i = 0; s != NULL && i < report->n_findings; i++) {
        const ImportFinding *f = &report->findings[i];
        if (strcmp(f->topic, IMPORT_TOPIC_TEXT) == 0) {
            session_notice(s, "NOTICE", ST_OK, detail, "%s", f->text);
        } else if (strcmp(f->topic, "totals") == 0) {
            session_notice(s, "NOTICE", ST_OK, NULL, "totals: %s", f->text);
        } else if (strcmp(f->topic, IMPORT_TOPIC_NUMBERED) == 0) {
            session_notice(s, "NOTICE", ST_OK,
                           "It is read as data. The options are written '{\"skip\": N, \"header\": true}'.", "%s",
                           f->text);
        }
    }
    for (uint32_t i = 0; s != NULL && i < report->n_columns; i++) {
        const Str word = report->null_words[i];
        if (word.len > 0) {
            session_notice(s, "NOTICE", ST_OK, NULL,
                           "column %s is text, because it has the value %.*s; the option '{\"null\": \"%s%.*s\"}' "
                           "reads that as NULL",
                           report->columns[i].name, (int)word.len, word.p, word.p[0] == '\\' ? "\\" : "", (int)word.len,
                           word.p);
        }
    }
}

typedef struct Survey {
    TableBuilder *builder;
    Input input;
} Survey;

static Status choose_file(void *arg, uint32_t file)
{
    Survey *s = arg;
    TRY(file_table_choose(s->builder, file));
    strbuf_done(&s->input.window);
    input_init(&s->input, &s->builder->access);
    return ST_OK;
}

static Status describe_files(TableBuilder *b)
{
    Ctx *cx = b->fx->cx;
    const TextOptions *o = b->call->options;
    const ImportTable table = {.name = ""};
    Survey s = {.builder = b};
    ImportFiles files = {.n = b->t->n_files, .arg = &s, .source = &s.input.source, .choose = choose_file};
    Import *im = NULL;
    strbuf_init(&s.input.window, cx->budget);
    Status st = explain_options(cx->err, import_open_files(cx, &files, &o->import, &table, b->fx->arena, &im));
    if (st == ST_OK) {
        announce(cx->session, import_report(im));
        st = keep_description(b, im);
    }
    import_free(im);
    strbuf_done(&s.input.window);
    return files.current < files.n ? access_blame(&b->access, st) : st;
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
    static const FileFormat format = {describe_files, NULL, NULL, open_file, seek, next, close_file, FILE_HEAD};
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
