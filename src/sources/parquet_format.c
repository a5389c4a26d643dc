/*
 * sources/parquet_format.c: read_parquet(path, filename). A part is a row group.
 */
#include <math.h>

#include "access/key_filter.h"
#include "parquet/reader.h"
#include "sources/table_int.h"

static ParquetInput input_of(StoreAccess *a)
{
    return (ParquetInput){a->file->state.bytes, a->place.store->read_bytes_min, a, a->place.store->read};
}

static Status describe_files(TableBuilder *b)
{
    for (uint32_t i = 0; i < b->t->n_files; i++) {
        ParquetFile *file = NULL;
        TRY(file_table_choose(b, i));
        const ParquetInput input = input_of(&b->access);
        TRY(access_blame(&b->access, parquet_describe(b->fx->cx, b->fx->arena, &input, &file)));
        b->t->files[i].n_rows = file->n_rows;
        b->t->files[i].n_parts = file->n_groups;
        b->t->files[i].details = file;
    }
    return parquet_unite_files(b->fx, &b->call->declared, b->t, &b->columns);
}

/* How many values fit into the range. */
static double span_of(const ValueType *type, const SourceEstimate *e)
{
    const size_t bytes = phys_bytes((PhysType)type->phys);
    return e->has_range && type->phys >= P_I16 && type->phys <= P_I64
               ? (double)key_filter_load(e->max.bytes, bytes) - (double)key_filter_load(e->min.bytes, bytes) + 1
               : HUGE_VAL;
}

/* A row group may have only a few of a sorted column's values, so a narrow range says more than its dictionary. */
static Status estimate(StoreAccess *a, const FileTable *t, uint32_t column, SourceEstimate *out_estimate)
{
    const double rows = fmax(1, (double)t->table.n_rows);
    const TableFile *largest = NULL;
    double nulls = 0, distinct = 0;
    for (const TableFile *file = t->files; file < t->files + t->n_files; file++) {
        if (file->places[column] == NOT_STORED) {
            nulls += (double)file->n_rows;
            continue;
        }
        parquet_add_statistics(a->cx, file->details, file->places[column], out_estimate, &nulls);
        largest = largest == NULL || file->n_rows > largest->n_rows ? file : largest;
    }
    const double span = span_of(&t->table.columns.types[column], out_estimate);
    if (span > rows && largest != NULL) {
        access_choose(a, &largest->stored);
        const ParquetInput input = input_of(a);
        TRY(access_blame(a,
                         parquet_count_distinct(a->cx, largest->details, &input, largest->places[column], &distinct)));
    }
    out_estimate->distinct = distinct > 0 ? distinct : fmin(span, rows);
    out_estimate->null_fraction = nulls / rows;
    return ST_OK;
}

static bool may_pass(Ctx *cx, const TableFile *file, uint32_t part, SourcePredicates predicates)
{
    return parquet_group_may_pass(cx, file->details, part, predicates);
}

static Status open_file(StoreAccess *a, const TableFile *file, const SourceRequest *request, void **out_reader)
{
    const ParquetInput input = input_of(a);
    ParquetReader *reader = NULL;
    const Status st = parquet_reader_new(a->cx, file->details, &input, request, &reader);
    *out_reader = reader;
    return st;
}

static Status seek(void *reader, uint32_t part)
{
    parquet_reader_seek(reader, part);
    return ST_OK;
}

static Status next(void *reader, SourcePredicates hints, Chunk **out_chunk)
{
    return parquet_reader_next(reader, hints, out_chunk);
}

static void close_file(void *reader)
{
    parquet_reader_free(reader);
}

static Status describe_table(FnCtx *fx, TableCall call, const SourceTable **out_table)
{
    static const FileFormat format = {describe_files, estimate, may_pass, open_file, seek, next, close_file, FILE_TAIL};
    call.source = &PARQUET_SOURCE;
    call.format = &format;
    return file_table_describe(fx, &call, out_table);
}

static Status describe(FnCtx *fx, const SourceCall *call, const SourceTable **out_table)
{
    const TableCall table = {
        .declared = call->declared, .path = strview_str(call->args[0]), .with_filename = *(const bool *)call->args[1]};
    return sources_audit(fx, table.path, describe_table(fx, table, out_table));
}

const TableSource PARQUET_SOURCE = FILE_SOURCE(describe);

Status sources_describe_parquet(FnCtx *fx, const char *path, const RecordFields *targets, const SourceTable **out_table)
{
    return describe_table(fx, (TableCall){.declared = *targets, .path = str_from(path)}, out_table);
}

Status sources_describe_upload(FnCtx *fx, TempFile *file, uint64_t bytes, const RecordFields *targets,
                               const SourceTable **out_table)
{
    return describe_table(fx, (TableCall){.declared = *targets, .upload = file, .upload_bytes = bytes}, out_table);
}
