/*
 * parquet/metadata.c: what writers say in the key-value metadata of a footer, because Parquet's schema cannot express it.
 *
 * Programs that rewrite a file may copy its metadata unread. So a value that is damaged, or does not fit the file, is ignored.
 */
#include "arrow/metadata.h"

#include "arrow/field.h"
#include "arrow/flatbuffer.h"
#include "auth/base64.h"
#include "parquet/reader_int.h"
#include "types/io.h"
#include "types/jsonb/jsonb.h"

/* ---- ARROW:schema: a schema message in base64, whose leaves are those of the file ---- */

typedef struct ArrowSchemaWalk {
    FlatReader in;
    const ParquetFile *file;
    size_t *leaves; /* their tables */
    uint32_t n_leaves;
} ArrowSchemaWalk;

/* Fields may share their children. Each path ends in a leaf, so the file's leaves bound the work. */
static void find_leaves(ArrowSchemaWalk *w, FlatVector fields, unsigned depth)
{
    for (uint32_t i = 0; i < fields.n && !w->in.is_broken; i++) {
        const size_t field = flat_table_at(&w->in, fields, i);
        const FlatVector children = flat_vector(&w->in, field, FIELD_CHILDREN, sizeof(uint32_t));
        if (w->n_leaves == w->file->n_leaves || depth == PARQUET_DEPTH_MAX) {
            w->in.is_broken = true;
        } else if (children.n > 0) {
            find_leaves(w, children, depth + 1);
        } else {
            w->leaves[w->n_leaves++] = field;
        }
    }
}

static void annotate(FlatReader *in, size_t field, ParquetLeaf *io)
{
    static const TimeUnit units[] = {UNIT_SECONDS, UNIT_MILLIS, UNIT_MICROS, UNIT_NANOS};
    const int64_t kind = flat_scalar(in, field, FIELD_KIND, 1, 0);
    const size_t type = flat_table(in, field, FIELD_TYPE);
    if (kind == ARROW_DURATION && io->storage == STORAGE_INT64 && io->type.oid == OID_INT8) {
        const uint64_t unit = (uint64_t)flat_scalar(in, type, TEMPORAL_UNIT, 2, ARROW_MILLISECONDS);
        if (unit < ARRAY_LEN(units) && !in->is_broken) {
            io->annotation = (Annotation){.meaning = MEANS_DURATION, .unit = units[unit]};
            io->type = value_type_of(OID_INTERVAL);
        }
    } else if (kind == ARROW_TIMESTAMP && io->storage == STORAGE_INT96 && io->type.oid == OID_TIMESTAMP &&
               flat_string(in, type, TIMESTAMP_ZONE).len > 0) {
        io->type = value_type_of(OID_TIMESTAMPTZ);
    }
}

static Status read_arrow_schema(FnCtx *fx, Str text, ParquetFile *io_file)
{
    uint8_t *message = arena_alloc(fx->arena, text.len);
    ArrowSchemaWalk w = {.file = io_file, .leaves = ARENA_ARRAY(fx->arena, size_t, io_file->n_leaves)};
    size_t len = 0;
    if (message == NULL || w.leaves == NULL) {
        return ctx_nomem(fx->cx, text.len);
    }
    if (!base64_decode(text, true, message, text.len, &len) || len < sizeof(uint64_t)) {
        return ST_OK;
    }
    const size_t frame = load_u32(message) == UINT32_MAX ? sizeof(uint64_t) : sizeof(uint32_t);
    w.in.bytes = (Str){(const char *)message + frame, len - frame};
    const size_t schema = flat_table(&w.in, flat_root(&w.in), MESSAGE_HEADER);
    const FlatVector fields = flat_vector(&w.in, schema, SCHEMA_FIELDS, sizeof(uint32_t));
    find_leaves(&w, fields, 0);
    const bool fits = !w.in.is_broken && fields.n == io_file->columns.n && w.n_leaves == io_file->n_leaves;
    for (uint32_t i = 0; fits && i < fields.n; i++) {
        const ParquetField *f = &io_file->fields[i];
        const bool is_same = str_eq(f->name, flat_string(&w.in, flat_table_at(&w.in, fields, i), FIELD_NAME));
        for (uint32_t leaf = f->first_leaf; is_same && leaf < f->end_leaf; leaf++) {
            annotate(&w.in, w.leaves[leaf], &io_file->leaves[leaf]);
        }
    }
    return ST_OK;
}

/* ---- pandas: JSON, which has an index of evenly spaced integers in the place of a column ---- */

static bool read_integer(Str object, const char *key, int64_t *out)
{
    const Str value = jsonb_field(object, str_from(key));
    const bool is_integer = value.p != NULL && jsonb_form(value) == JSONB_INTEGER;
    *out = is_integer ? jsonb_integer(value) : 0;
    return is_integer;
}

/* Each part of a partitioned frame has the range of the whole, which then says nothing about its rows. */
static bool read_range(Str index, ParquetFile *io)
{
    int64_t stop = 0;
    if (!read_integer(index, "start", &io->index_start) || !read_integer(index, "stop", &stop) ||
        !read_integer(index, "step", &io->index_step) || io->index_step == 0) {
        return false;
    }
    const Int128 step = io->index_step;
    return ((Int128)stop - io->index_start + step - (step > 0 ? 1 : -1)) / step == io->n_rows;
}

static Status add_index(Ctx *cx, Arena *arena, Str name, ParquetFile *io)
{
    for (uint32_t i = 0; i < io->columns.n; i++) {
        if (str_eq_ascii_nocase(io->fields[i].name, name)) {
            return ST_OK;
        }
    }
    name.p = arena_strndup(arena, name.p, name.len);
    io->fields[io->columns.n++] =
        (ParquetField){.name = name, .kind = FIELD_RANGE, .first_leaf = io->n_leaves, .end_leaf = io->n_leaves};
    io->leaves[io->n_leaves] = (ParquetLeaf){.storage = STORAGE_INT64};
    io->has_index = true;
    return name.p != NULL ? parquet_choose_type(cx, &io->leaves[io->n_leaves]) : ctx_nomem(cx, name.len);
}

/* Only the index is parsed. The rest is long, and may have NaN, which is not JSON. *out_index stays empty if it is no range. */
static Status parse_index(FnCtx *fx, Str text, Str *out_index)
{
    const Str key = STR_LIT("\"index_columns\":"), last = STR_LIT("\"step\":");
    const char *end = text.p + text.len, *list = memmem(text.p, text.len, key.p, key.len);
    const char *step = list != NULL ? memmem(list, (size_t)(end - list), last.p, last.len) : NULL;
    const char *close = step != NULL ? memchr(step, ']', (size_t)(end - step)) : NULL;
    if (close == NULL) {
        return ST_OK;
    }
    text = (Str){list + key.len, (size_t)(close + 1 - list) - key.len};
    TRY(parquet_check_text(fx->cx, text));
    TRY(json_check(fx->cx, text));
    TRY(jsonb_parse(fx, text, &text));
    *out_index = jsonb_element(text, 0);
    return ST_OK;
}

/* An index without a name only numbers the rows. */
static Status read_pandas(FnCtx *fx, Arena *arena, Str text, ParquetFile *io_file)
{
    Str index = {0};
    const Status st = parse_index(fx, text, &index);
    if (st != ST_OK && strncmp(status_sqlstate(st), "22", 2) == 0) {
        err_clear(fx->cx->err);
        return ST_OK;
    }
    TRY(st);
    Str name = index.p != NULL ? jsonb_field(index, STR_LIT("name")) : index;
    TRY(name.p != NULL ? jsonb_text(fx, name, &name) : ST_OK);
    return name.p != NULL && io_file->columns.n < SOURCE_COLUMNS_MAX && read_range(index, io_file)
               ? add_index(fx->cx, arena, name, io_file)
               : ST_OK;
}

/* ---- all keys ---- */

Status parquet_read_metadata(FnCtx *fx, Arena *arena, const KeyValues *values, ParquetFile *io_file)
{
    const ValueType numeric = value_type_of(OID_NUMERIC);
    for (uint32_t i = 0; values->numerics.len == io_file->n_leaves && i < io_file->n_leaves; i++) {
        ParquetLeaf *leaf = &io_file->leaves[i];
        leaf->has_scales = values->numerics.p[i] == NUMERICS_WITH_SCALES && leaf->annotation.meaning == MEANS_DECIMAL;
        if (values->numerics.p[i] == NUMERICS_AS_TEXT && leaf->annotation.meaning == MEANS_STRING) {
            TRY(parquet_retype_leaf(fx->cx, arena, &numeric, leaf));
        }
    }
    TRY(values->arrow.len > 0 ? read_arrow_schema(fx, values->arrow, io_file) : ST_OK);
    return values->pandas.len > 0 ? read_pandas(fx, arena, values->pandas, io_file) : ST_OK;
}
