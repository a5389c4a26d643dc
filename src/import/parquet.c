/*
 * import/parquet.c: the rows of a Parquet file as records.
 *
 * The file states its types, so nothing is guessed. A value goes on as its text, unchanged if the column has that type. For
 * another type it is surveyed and converted as the same value in a JSON file would be.
 */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "base/minmax.h"
#include "import/import_int.h"
#include "parquet/reader.h"
#include "types/json/json.h"

struct ParquetPass {
    ParquetReader *reader;
    uint32_t columns[IMPORT_COLUMNS_MAX], n_columns; /* those that are loaded */
    uint32_t next_group, row;
    Chunk *chunk;
    Arena texts; /* of the record */
    StrBuf text;
};

static ParquetInput input_of(const Import *im)
{
    return (ParquetInput){im->source->bytes, 64 << 10, im->source->arg, im->source->read};
}

/* ---- the survey ---- */

static const char *textual_option(const ImportOptions *o)
{
    return o->encoding != NULL ? "--encoding"
           : o->has_skip       ? "--skip"
           : o->has_footer     ? "--footer"
                               : survey_delimited_option(o);
}

static Status add_column(Import *im, const char *name, const ValueType *type)
{
    TRY(survey_add_column(im, str_from(name)));
    Column *c = &im->columns.v[im->columns.n - 1];
    strbuf_reset(&im->data);
    type_format(type->oid, type->typmod, &im->data);
    c->stated_type = im->data.failed ? NULL : arena_strdup(&im->arena, im->data.p);
    return c->stated_type != NULL ? ST_OK : ctx_nomem(im->cx, im->data.len);
}

Status parquet_rows_detect(Import *im)
{
    const ParquetInput input = input_of(im);
    const ImportFormat format = im->options->format;
    char head[16];
    const size_t len = MIN(input.bytes, sizeof head);
    TRY(len > 0 ? input.read(input.arg, 0, head, len, im->cx->err) : ST_OK);
    if (format != IMPORT_FORMAT_PARQUET && (format != IMPORT_FORMAT_DETECT || !parquet_has_magic((Str){head, len}))) {
        return ST_OK;
    }
    if (textual_option(im->options) != NULL) {
        return err_set(im->cx->err, ST_INVALID_PARAMETER_VALUE, "Parquet has no use for %s",
                       textual_option(im->options));
    }
    TRY(parquet_describe(im->cx, &im->arena, &input, &im->parquet));
    parquet_refuse_nanoseconds(im->parquet);
    if (im->parquet->has_index && im->options->ignores_pandas_index) {
        im->parquet->has_index = false;
        im->parquet->columns.n--;
    }
    for (uint32_t i = 0; i < im->parquet->columns.n; i++) {
        TRY(add_column(im, im->parquet->columns.names[i], &im->parquet->columns.types[i]));
    }
    im->report.rows = im->parquet->n_rows;
    return ST_OK;
}

Column *parquet_rows_index(const Import *im)
{
    return im->parquet != NULL && im->parquet->has_index ? &im->columns.v[im->columns.n - 1] : NULL;
}

Status parquet_rows_settle(Import *im)
{
    bool converts = false;
    for (Column *c = im->columns.v; c < im->columns.v + im->columns.n; c++) {
        c->type = c->type != NULL ? c->type : im->options->all_text ? "text" : c->stated_type;
        const Target target = target_of(c->type);
        if (target_is_number(target) || target.kind == TARGET_TIMESTAMP) {
            parquet_read_as_stored(im->parquet, (uint32_t)(c - im->columns.v));
        }
        if (is_one_of(str_from(c->type), "numeric numeric[] text ")) {
            TRY(parquet_read_with_scales(im->cx, &im->arena, (uint32_t)(c - im->columns.v), im->parquet));
        }
        converts |= !c->ignored && strcmp(c->type, c->stated_type) != 0;
    }
    return converts ? survey_values(im) : ST_OK;
}

/* ---- a pass ---- */

Status parquet_rows_open(Import *im)
{
    const ParquetInput input = input_of(im);
    ParquetPass *p = im->rows.parquet = mem_alloc0(im->cx->budget, sizeof *p);
    if (p == NULL) {
        return ctx_nomem(im->cx, sizeof *p);
    }
    arena_init(&p->texts, im->cx->budget, 16 << 10);
    strbuf_init(&p->text, im->cx->budget);
    for (uint32_t i = 0; i < im->columns.n; i++) {
        p->columns[p->n_columns] = i;
        p->n_columns += !im->columns.v[i].ignored;
    }
    const SourceRequest request = {.columns = p->columns, .n_columns = p->n_columns, .capacity = VECTOR_SIZE};
    return parquet_reader_new(im->cx, im->parquet, &input, &request, &p->reader);
}

void parquet_rows_close(Import *im)
{
    ParquetPass *p = im->rows.parquet;
    if (p != NULL) {
        parquet_reader_free(p->reader);
        arena_done(&p->texts);
        strbuf_done(&p->text);
        mem_free(im->cx->budget, p, sizeof *p);
    }
}

/* A list that goes into something else than an array, such as a vector, is written in brackets. */
static Status make_field(Import *im, uint32_t column, const void *value, Field *out)
{
    ParquetPass *p = im->rows.parquet;
    const ValueType *type = &im->parquet->columns.types[column];
    const Column *c = &im->columns.v[column];
    if (type->oid == OID_TEXT) {
        *out = (Field){.kind = FIELD_JSON_STRING, .text = strview_str(value)};
        return ST_OK;
    }
    FnCtx fx = {.cx = im->cx, .arena = &p->texts, .facts = &session_facts_default};
    const bool is_number = type->oid == OID_NUMERIC || type->phys == P_F32 || type->phys == P_F64;
    const bool as_json = c->target.kind == TARGET_JSON ||
                         (type->phys == P_STR && type_element(type->oid) != 0 && strchr(c->type, '[') == NULL);
    strbuf_reset(&p->text);
    TRY(as_json ? json_put_value(&fx, type, value, false, &p->text) : type_out(&fx, type, value, &p->text));
    *out = (Field){.kind = is_number ? FIELD_JSON_NUMBER : FIELD_JSON_STRING,
                   .text = {arena_copy(&p->texts, p->text.p, p->text.len), p->text.len}};
    return out->text.p != NULL && !p->text.failed ? ST_OK : ctx_nomem(im->cx, p->text.len);
}

Status parquet_rows_next(Import *im, Record *record)
{
    ParquetPass *p = im->rows.parquet;
    while (p->chunk == NULL || p->row == p->chunk->count) {
        if (p->chunk == NULL && p->next_group == im->parquet->n_groups) {
            return ST_END;
        }
        if (p->chunk == NULL) {
            parquet_reader_seek(p->reader, p->next_group++);
        }
        TRY(parquet_reader_next(p->reader, (SourcePredicates){0}, &p->chunk));
        p->row = 0;
    }
    arena_reset(&p->texts);
    *record = (Record){record->fields, (uint32_t)im->columns.n, im->rows.count + 1, STR_LIT("")};
    for (uint32_t i = 0; i < p->n_columns; i++) {
        const Vector *v = &p->chunk->columns[i];
        Field *field = &record->fields[p->columns[i]];
        *field = (Field){.kind = FIELD_NULL, .text = STR_LIT("")};
        TRY(vec_is_null(v, p->row) ? ST_OK : make_field(im, p->columns[i], vec_at(v, p->row), field));
    }
    p->row++;
    return ST_OK;
}

Status parquet_rows_hash(const Import *im, uint64_t *out_hash)
{
    char tail[4096];
    const size_t len = MIN(im->source->bytes, sizeof tail);
    TRY(im->source->read(im->source->arg, im->source->bytes - len, tail, len, im->cx->err));
    *out_hash = XXH3_64bits(tail, len);
    return ST_OK;
}
