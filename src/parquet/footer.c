/*
 * parquet/footer.c: the metadata at the end of a file. Of all that it may hold, the reader keeps the schema, some keys, and place and statistics of each chunk.
 */
#include <stdlib.h>

#include "base/minmax.h"
#include "base/work.h"
#include "parquet/reader_int.h"

enum { TAIL_BYTES = LENGTH_BYTES + MAGIC_BYTES, FIRST_READ_BYTES = 64 * 1024, BOUND_BYTES_MAX = 512 };

typedef struct Footer {
    Ctx *cx;
    Arena *arena;
    ParquetFile *file;
    PageBuffer buffer;
    Arena scratch;
    Bytes in;
    uint64_t data_end;
} Footer;

static Status check_parsed(const Footer *t)
{
    return t->in.failed ? parquet_damaged(t->cx, "its footer is damaged") : ST_OK;
}

/* ---- the schema ---- */

const Annotation parquet_converted_types[CONVERTED_TYPES] = {
    {.meaning = MEANS_STRING},
    {.meaning = MEANS_MAP},
    {.meaning = MEANS_MAP}, /* MAP_KEY_VALUE */
    {.meaning = MEANS_LIST},
    {.meaning = MEANS_ENUM},
    {.meaning = MEANS_DECIMAL},
    {.meaning = MEANS_DATE},
    {.meaning = MEANS_TIME, .unit = UNIT_MILLIS, .is_utc = true},
    {.meaning = MEANS_TIME, .unit = UNIT_MICROS, .is_utc = true},
    {.meaning = MEANS_TIMESTAMP, .unit = UNIT_MILLIS, .is_utc = true},
    {.meaning = MEANS_TIMESTAMP, .unit = UNIT_MICROS, .is_utc = true},
    {.meaning = MEANS_INTEGER, .bits = 8, .is_unsigned = true},
    {.meaning = MEANS_INTEGER, .bits = 16, .is_unsigned = true},
    {.meaning = MEANS_INTEGER, .bits = 32, .is_unsigned = true},
    {.meaning = MEANS_INTEGER, .bits = 64, .is_unsigned = true},
    {.meaning = MEANS_INTEGER, .bits = 8},
    {.meaning = MEANS_INTEGER, .bits = 16},
    {.meaning = MEANS_INTEGER, .bits = 32},
    {.meaning = MEANS_INTEGER, .bits = 64},
    {.meaning = MEANS_JSON},
    {.meaning = MEANS_BSON},
    {.meaning = MEANS_INTERVAL},
};

static uint16_t union_member(ThriftField f)
{
    while (thrift_next(&f)) {
    }
    return f.id;
}

static Annotation read_annotation(Meaning meaning, ThriftField f)
{
    Annotation a = {.meaning = meaning};
    const bool is_time = meaning == MEANS_TIME || meaning == MEANS_TIMESTAMP;
    while (thrift_next(&f)) {
        if (meaning == MEANS_DECIMAL && f.id <= F_DECIMAL_PRECISION) {
            *(f.id == F_DECIMAL_SCALE ? &a.scale : &a.precision) = thrift_u31(&f);
        } else if (is_time && f.id == F_TIME_UTC) {
            a.is_utc = thrift_bool(&f);
        } else if (is_time && f.id == F_TIME_UNIT) {
            a.unit = (TimeUnit)union_member(thrift_struct(&f));
        } else if (meaning == MEANS_INTEGER && f.id == F_INTEGER_BITS) {
            a.bits = thrift_u31(&f);
        } else if (meaning == MEANS_INTEGER && f.id == F_INTEGER_SIGNED) {
            a.is_unsigned = !thrift_bool(&f);
        }
    }
    return a;
}

static Element read_element(Bytes *in)
{
    Element e = {.name = STR_LIT(""), .storage = STORAGE_NONE};
    uint32_t converted = CONVERTED_TYPES, precision = 0, scale = 0;
    for (ThriftField f = {.in = in}; thrift_next(&f);) {
        switch (f.id) {
        case F_ELEMENT_TYPE: e.storage = (Storage)thrift_u31(&f); break;
        case F_ELEMENT_LENGTH: e.length = (uint32_t)thrift_integer(&f); break;
        case F_ELEMENT_REPETITION: e.repetition = (Repetition)thrift_u31(&f); break;
        case F_ELEMENT_NAME: e.name = thrift_binary(&f); break;
        case F_ELEMENT_CHILDREN: e.n_children = thrift_u31(&f); break;
        case F_ELEMENT_CONVERTED: converted = (uint32_t)thrift_integer(&f); break;
        case F_ELEMENT_SCALE: scale = (uint32_t)thrift_integer(&f); break;
        case F_ELEMENT_PRECISION: precision = (uint32_t)thrift_integer(&f); break;
        case F_ELEMENT_LOGICAL:
            for (ThriftField member = thrift_struct(&f); thrift_next(&member);) {
                e.annotation = read_annotation((Meaning)member.id, thrift_struct(&member));
            }
            break;
        default: break;
        }
    }
    /* parquet-java gives an interval the logical type of nulls. */
    if ((e.annotation.meaning == MEANS_NOTHING || e.annotation.meaning == MEANS_NULL) && converted < CONVERTED_TYPES) {
        e.annotation = parquet_converted_types[converted];
        e.annotation.precision = precision;
        e.annotation.scale = scale;
    }
    bytes_expect(in, e.storage <= STORAGE_NONE && e.repetition <= REPEATED);
    return e;
}

static Status read_elements(Footer *t, uint32_t n)
{
    TRY(parquet_limit(t->cx, n, PARQUET_FIELDS_MAX, "fields"));
    Element *elements = ARENA_ARRAY(&t->scratch, Element, n);
    if (elements == NULL) {
        return ctx_nomem(t->cx, n * sizeof *elements);
    }
    bytes_expect(&t->in, n > 0 && t->file->leaves == NULL);
    for (uint32_t i = 0; i < n; i++) {
        elements[i] = read_element(&t->in);
    }
    TRY(check_parsed(t));
    return parquet_read_schema(t->cx, t->arena, elements, n, t->file);
}

static void read_orders(Footer *t, uint32_t n)
{
    ParquetLeaf *leaves = t->file->leaves;
    for (uint32_t i = 0; i < n && !t->in.failed; i++) {
        if (union_member((ThriftField){.in = &t->in}) != F_ORDER_OF_TYPE && i < t->file->n_leaves) {
            leaves[i].has_other_order = true;
        }
    }
}

/* Is it "PROGRAM version MAJOR.MINOR...", with an earlier version than the given one? */
static bool is_older(Str creator, const char *program, long major, long minor)
{
    char text[64] = "", *end = NULL;
    memcpy(text, creator.len > 0 ? creator.p : "", creator.len < sizeof text ? creator.len : sizeof text - 1);
    const char *version = strstr(text, " version ");
    if (!str_eq((Str){text, strcspn(text, " ")}, str_from(program))) {
        return false;
    }
    const long first = strtol(version != NULL ? version + strlen(" version ") : "", &end, 10);
    return first < major || (first == major && (*end == '.' ? strtol(end + 1, NULL, 10) : 0) < minor);
}

/*
 * Arrow before version 4, which calls itself parquet-cpp, compared each byte of a decimal with a sign. Its first
 * versions and parquet-mr before 1.10 compared all strings and unsigned numbers so.
 */
static void distrust_bounds(Footer *t, Str creator)
{
    ParquetLeaf *leaves = t->file->leaves;
    const bool of_unsigned = is_older(creator, "parquet-cpp", 1, 3) || is_older(creator, "parquet-mr", 1, 10);
    const bool of_decimals = is_older(creator, "parquet-cpp", 4, 0) || is_older(creator, "parquet-cpp-arrow", 4, 0);
    for (uint32_t i = 0; i < t->file->n_leaves; i++) {
        const bool has_bytes = leaves[i].storage >= STORAGE_BYTES;
        leaves[i].has_other_order |= (of_unsigned && (has_bytes || leaves[i].annotation.is_unsigned)) ||
                                     (of_decimals && has_bytes && leaves[i].annotation.meaning == MEANS_DECIMAL);
    }
}

/* ---- row groups ---- */

/* The older bounds were found by signed comparison, whatever the type. */
static void read_statistics(ThriftField f, const ParquetLeaf *leaf, ParquetChunk *io)
{
    const bool is_signed = leaf->storage < STORAGE_BYTES && !leaf->annotation.is_unsigned;
    while (thrift_next(&f)) {
        if (f.id == F_STAT_MIN || (f.id == F_STAT_OLD_MIN && is_signed)) {
            io->min = thrift_binary(&f);
        } else if (f.id == F_STAT_MAX || (f.id == F_STAT_OLD_MAX && is_signed)) {
            io->max = thrift_binary(&f);
        } else if (f.id == F_STAT_NULLS || f.id == F_STAT_DISTINCT) {
            *(f.id == F_STAT_NULLS ? &io->n_nulls : &io->n_distinct) = thrift_integer(&f);
        }
    }
}

/* Writers put 0 for a page that is not there. */
static void note_page(int64_t offset, ParquetChunk *io)
{
    if (offset >= MAGIC_BYTES && (io->offset == 0 || (uint64_t)offset < io->offset)) {
        io->offset = (uint64_t)offset;
    }
}

static void read_meta(ThriftField f, const ParquetLeaf *leaf, ParquetChunk *io)
{
    while (thrift_next(&f)) {
        switch (f.id) {
        case F_META_TYPE: bytes_expect(f.in, thrift_u31(&f) == leaf->storage); break;
        case F_META_CODEC: io->codec = thrift_u31(&f); break;
        case F_META_VALUES: io->n_entries = thrift_u63(&f); break;
        case F_META_STORED: io->bytes = thrift_u63(&f); break;
        case F_META_DATA_AT:
        case F_META_DICTIONARY_AT: note_page(thrift_integer(&f), io); break;
        case F_META_STATISTICS: read_statistics(thrift_struct(&f), leaf, io); break;
        default: break;
        }
    }
}

static Status keep_bound(Footer *t, Str *io)
{
    const bool keeps = io->p != NULL && io->len <= BOUND_BYTES_MAX;
    io->p = keeps ? arena_copy(t->arena, io->p, io->len) : NULL;
    return keeps && io->p == NULL ? ctx_nomem(t->cx, io->len) : ST_OK;
}

static Status read_chunk(Footer *t, const ParquetLeaf *leaf, ParquetChunk *out)
{
    *out = (ParquetChunk){.n_nulls = -1, .n_distinct = -1};
    for (ThriftField f = {.in = &t->in}; thrift_next(&f);) {
        if (f.id == F_CHUNK_PATH && thrift_binary(&f).len > 0) {
            return parquet_unsupported(t->cx, "columns in other files");
        }
        if (f.id == F_CHUNK_META) {
            read_meta(thrift_struct(&f), leaf, out);
        }
    }
    if (out->offset + out->bytes > t->data_end) {
        return parquet_damaged(t->cx, "a column lies beyond the end of the data");
    }
    TRY(keep_bound(t, &out->min));
    return keep_bound(t, &out->max);
}

static Status read_group(Footer *t, ParquetGroup *out)
{
    const ParquetFile *file = t->file;
    ParquetChunk *chunks = ARENA_ARRAY(t->arena, ParquetChunk, file->n_leaves);
    if (chunks == NULL) {
        return ctx_nomem(t->cx, file->n_leaves * sizeof *chunks);
    }
    for (ThriftField f = {.in = &t->in}; thrift_next(&f);) {
        if (f.id == F_GROUP_ROWS) {
            out->n_rows = thrift_u31(&f);
        } else if (f.id == F_GROUP_CHUNKS && bytes_expect(f.in, thrift_structs(&f) == file->n_leaves)) {
            for (uint32_t i = 0; i < file->n_leaves; i++) {
                TRY(read_chunk(t, &file->leaves[i], &chunks[i]));
            }
        }
    }
    out->chunks = chunks;
    TRY(check_parsed(t));
    for (uint32_t i = 0; i < file->n_leaves; i++) {
        const bool repeats = file->leaves[i].repetition_max > 0 && out->n_rows > 0;
        if (repeats ? chunks[i].n_entries < out->n_rows : chunks[i].n_entries != out->n_rows) {
            return parquet_damaged(t->cx, "a column has another number of rows than its row group");
        }
    }
    return ctx_work(t->cx, (size_t)file->n_leaves * WORK_NODE);
}

static Status read_groups(Footer *t, uint32_t n)
{
    enum { CHUNK_BYTES_MIN = 8 }; /* so that memory stays in proportion to the footer */
    ParquetFile *file = t->file;
    bytes_expect(&t->in, file->leaves != NULL && file->groups == NULL &&
                             (uint64_t)n * file->n_leaves * CHUNK_BYTES_MIN <= t->in.left);
    TRY(check_parsed(t));
    ParquetGroup *groups = ARENA_ARRAY(t->arena, ParquetGroup, n);
    if (groups == NULL) {
        return ctx_nomem(t->cx, n * sizeof *groups);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(read_group(t, &groups[i]));
        groups[i].first_row = file->n_rows;
        file->n_rows += groups[i].n_rows;
    }
    file->groups = groups;
    file->n_groups = n;
    return ST_OK;
}

/* ---- the whole ---- */

bool parquet_has_magic(Str head)
{
    enum { PAGE_HEADER = F_PAGE_TYPE << 4 | THRIFT_I32 }; /* the footer of a file without rows begins alike */
    return head.len > MAGIC_BYTES + LENGTH_BYTES &&
           ((memcmp(head.p, PARQUET_MAGIC, MAGIC_BYTES) == 0 && head.p[MAGIC_BYTES] == PAGE_HEADER) ||
            (memcmp(head.p, PARQUET_MAGIC_ENCRYPTED, MAGIC_BYTES) == 0 && head.p[MAGIC_BYTES + LENGTH_BYTES - 1] == 0));
}

static Status read_end(Footer *t, const ParquetInput *input, uint64_t bytes)
{
    TRY(parquet_buffer_resize(t->cx, &t->buffer, bytes));
    return input->read(input->arg, input->bytes - bytes, t->buffer.p, bytes, t->cx->err);
}

static Status fetch(Footer *t, const ParquetInput *input)
{
    if (input->bytes < MAGIC_BYTES + TAIL_BYTES) {
        return parquet_damaged(t->cx, input->bytes == 0 ? "it is empty" : "it is too short");
    }
    TRY(read_end(t, input, MIN(input->bytes, FIRST_READ_BYTES)));
    const char *magic = t->buffer.p + t->buffer.len - MAGIC_BYTES;
    const uint64_t bytes = load_u32(magic - LENGTH_BYTES);
    if (memcmp(magic, PARQUET_MAGIC_ENCRYPTED, MAGIC_BYTES) == 0) {
        return parquet_unsupported(t->cx, "encryption");
    }
    if (memcmp(magic, PARQUET_MAGIC, MAGIC_BYTES) != 0 || bytes > input->bytes - MAGIC_BYTES - TAIL_BYTES) {
        return parquet_damaged(t->cx, "it has no footer, so it is cut short or of another format");
    }
    TRY(parquet_limit(t->cx, bytes, PARQUET_FOOTER_BYTES_MAX, "bytes in its footer"));
    TRY(bytes + TAIL_BYTES > t->buffer.len ? read_end(t, input, bytes + TAIL_BYTES) : ST_OK);
    t->in = bytes_of((Str){t->buffer.p + t->buffer.len - TAIL_BYTES - bytes, bytes});
    t->data_end = input->bytes - TAIL_BYTES - bytes;
    return ST_OK;
}

static void read_pairs(Bytes *in, uint32_t n, KeyValues *io)
{
    for (uint32_t i = 0; i < n && !in->failed; i++) {
        Str key = STR_LIT(""), value = key;
        for (ThriftField f = {.in = in}; thrift_next(&f);) {
            if (f.id == F_PAIR_KEY || f.id == F_PAIR_VALUE) {
                *(f.id == F_PAIR_KEY ? &key : &value) = thrift_binary(&f);
            }
        }
        io->arrow = str_eq(key, STR_LIT("ARROW:schema")) ? value : io->arrow;
        io->pandas = str_eq(key, STR_LIT("pandas")) ? value : io->pandas;
        io->numerics = str_eq(key, STR_LIT(PARQUET_KEY_NUMERICS)) ? value : io->numerics;
    }
}

static Status read_footer(Footer *t, const ParquetInput *input)
{
    uint64_t n_rows = 0;
    Str creator = {0};
    KeyValues values = {0};
    FnCtx fx = {.cx = t->cx, .arena = &t->scratch, .facts = &session_facts_default};
    TRY(fetch(t, input));
    for (ThriftField f = {.in = &t->in}; thrift_next(&f);) {
        switch (f.id) {
        case F_FILE_SCHEMA: TRY(read_elements(t, thrift_structs(&f))); break;
        case F_FILE_ROWS: n_rows = thrift_u63(&f); break;
        case F_FILE_GROUPS: TRY(read_groups(t, thrift_structs(&f))); break;
        case F_FILE_PAIRS: read_pairs(&t->in, thrift_structs(&f), &values); break;
        case F_FILE_CREATOR: creator = thrift_binary(&f); break;
        case F_FILE_ORDERS: read_orders(t, thrift_structs(&f)); break;
        case F_FILE_ENCRYPTION: return parquet_unsupported(t->cx, "encryption");
        default: break;
        }
    }
    distrust_bounds(t, creator);
    /* Some writers have left the total at 0. */
    bytes_expect(&t->in, t->file->groups != NULL && (n_rows == 0 || n_rows == t->file->n_rows));
    TRY(check_parsed(t));
    if (creator.len < strlen(PARQUET_CREATOR) || memcmp(creator.p, PARQUET_CREATOR, strlen(PARQUET_CREATOR)) != 0) {
        values.numerics.len = 0; /* another program has copied the key, and may have moved the columns */
    }
    TRY(parquet_read_metadata(&fx, t->arena, &values, t->file));
    return parquet_make_columns(t->cx, t->arena, t->file);
}

Status parquet_describe(Ctx *cx, Arena *arena, const ParquetInput *input, ParquetFile **out_file)
{
    Footer t = {.cx = cx, .arena = arena, .file = ARENA_NEW(arena, ParquetFile)};
    arena_init(&t.scratch, cx->budget, 4096);
    const Status st = t.file != NULL ? read_footer(&t, input) : ctx_nomem(cx, sizeof *t.file);
    arena_done(&t.scratch);
    parquet_buffer_done(cx, &t.buffer);
    if (st == ST_OK) {
        *out_file = t.file;
    }
    return st;
}
