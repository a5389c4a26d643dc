/*
 * parquet/reader_int.h: what the files of the reader share.
 *
 * Terms
 *   field   A node of the schema. The fields at the top are the columns.
 *   leaf    A field with values. A row group has one *chunk* of pages for each leaf.
 *   entry   A place in a chunk, with or without a value. Its *definition level* says how many optional or repeated fields above the
 *           leaf are present, and its *repetition level* which list it continues; 0 begins a row (Melnik et al., Dremel, VLDB 2010).
 */
#ifndef RDB_PARQUET_READER_INT_H
#define RDB_PARQUET_READER_INT_H

#include "parquet/encoding_int.h"

/* A SchemaElement, as the footer has it. */
typedef struct Element {
    Str name;
    Storage storage;
    Repetition repetition;
    uint32_t length, n_children;
    Annotation annotation;
} Element;

typedef struct ParquetLeaf {
    Storage storage;
    uint32_t width; /* of a plain value; 0 for STORAGE_BYTES */
    Annotation annotation;
    ValueType type;
    uint32_t definition_max, repetition_max;
    bool has_other_order;             /* its statistics follow an order that is not known here */
    bool has_scales;                  /* NUMERICS_WITH_SCALES */
    bool refuses_nanoseconds;         /* instead of cutting them */
    const struct ParquetLeaf *stored; /* if `type` is not the one that the file states: the leaf with that type */
} ParquetLeaf;

/*
 * FIELD_SHREDDED is a part of a variant, with the children `value` and `typed_value`. A variant also has `metadata`.
 * FIELD_RANGE is an index.
 */
typedef enum FieldKind {
    FIELD_LEAF,
    FIELD_STRUCT,
    FIELD_LIST,
    FIELD_MAP,
    FIELD_VARIANT,
    FIELD_SHREDDED,
    FIELD_RANGE
} FieldKind;

typedef struct ParquetField {
    Str name;
    FieldKind kind;
    uint32_t definition;           /* from this level on it is not null; from the next on a list or map is not empty */
    uint32_t repetition;           /* of a list or map: the level of its further items */
    struct ParquetField *children; /* of a list the element, and of a map the key and the value */
    uint32_t n_children;
    uint32_t first_leaf, end_leaf;
    bool is_document; /* a list is read as jsonb, although an array could hold it */
} ParquetField;

typedef struct ParquetChunk {
    uint64_t offset, bytes; /* within the file */
    uint64_t n_entries;
    int64_t n_nulls, n_distinct; /* negative = not known */
    Str min, max;                /* plain values without a length; p NULL = not known */
    uint32_t codec;
} ParquetChunk;

typedef struct ParquetGroup {
    uint64_t first_row, n_rows;
    const ParquetChunk *chunks; /* by leaf */
} ParquetGroup;

/* ---- schema.c ---- */

/* Sets the fields, the leaves and the number of columns of the file. There is room for one more of each. */
STATUS parquet_read_schema(Ctx *cx, Arena *arena, const Element *elements, uint32_t n, ParquetFile *io_file);
/* Sets the SQL names and types of the file's columns from its top-level fields. */
STATUS parquet_make_columns(Ctx *cx, Arena *arena, ParquetFile *io_file);
/* Returns the SQL type of a field: that of its leaf, an array for a list of scalars, and jsonb for anything else. */
ValueType parquet_column_type(const ParquetFile *file, const ParquetField *f);

/* ---- metadata.c ---- */

/* The values of the keys that are read; empty if the footer lacks one. */
typedef struct KeyValues {
    Str arrow, pandas, numerics;
} KeyValues;

/* Corrects the types of leaves, and may add a field. fx->arena is scratch. */
STATUS parquet_read_metadata(FnCtx *fx, Arena *arena, const KeyValues *values, ParquetFile *io_file);

/* ---- widen.c ---- */

/* Makes a leaf be read as `type`, and keeps a copy with the file's own type in `stored`. */
STATUS parquet_retype_leaf(Ctx *cx, Arena *arena, const ValueType *type, ParquetLeaf *io_leaf);
/* Takes `n` plain values of a retyped leaf, and casts them from the stored type to leaf->type. */
STATUS parquet_convert_retyped(Ctx *cx, const ParquetLeaf *leaf, Bytes *in, uint32_t n, Arena *heap, void *out);

/* ---- value.c ---- */

/* Sets a leaf's SQL type and width from its physical and logical types. Fails if those do not fit each other. */
STATUS parquet_choose_type(Ctx *cx, ParquetLeaf *io_leaf);
/* Takes n plain values as values of leaf->type. Strings point into the input, or into `heap`. */
STATUS parquet_convert(Ctx *cx, const ParquetLeaf *leaf, Bytes *in, uint32_t n, Arena *heap, void *out);
/* Fails with 22021 unless `text` is valid UTF-8 without zero bytes. */
STATUS parquet_check_text(Ctx *cx, Str text);

/* ---- page.c ---- */

typedef struct ParquetPage {
    uint32_t type, encoding, n_entries;
    uint64_t offset; /* of what follows the header */
    uint32_t bytes, stored_bytes;
    uint32_t repetitions, definitions; /* of these levels: the encoding, or in a PAGE_OF_DATA_V2 the bytes */
    uint32_t crc;
    bool has_crc, is_uncompressed;
} ParquetPage;

/* The pages of a chunk. */
typedef struct Pages {
    Ctx *cx;
    const ParquetInput *input;
    const ParquetChunk *chunk;
    uint64_t next; /* offset of the next header */
    PageBuffer window;
    uint64_t window_offset;
} Pages;

/* Reads the header of the chunk's next page, and advances past that page. Fails if none is left. */
STATUS parquet_next_header(Pages *p, ParquetPage *out_header);
/*
 * Reads the stored bytes of a page, and verifies its checksum if it has one. They are valid until the next call with
 * `p`.
 */
STATUS parquet_fetch_page(Pages *p, const ParquetPage *header, Str *out_stored);

/* ---- column.c ---- */

enum { BATCH_ROOM = VECTOR_SIZE + PACKED_SPARE };

/*
 * Reads the entries of a leaf in batches, none of which spans two pages. A page that is skipped whole is never fetched.
 */
typedef struct LeafReader {
    const ParquetLeaf *leaf;
    Pages pages;
    uint64_t chunk_left; /* entries behind the current page */
    uint64_t to_skip;    /* entries; the caller adds to it */
    ParquetPage page;
    uint32_t page_left;
    bool is_page_open, has_codes;
    PageBuffer decompressed, decoded;
    Runs repetition_runs, definition_runs, code_runs;
    Bytes plain;
    ParquetPage dictionary_page; /* offset 0: there is none */
    const void *dictionary;      /* SQL values; NULL until a page needs them */
    uint32_t n_dictionary;
    PageBuffer dictionary_bytes, dictionary_values;
    Arena dictionary_heap;
    PageBuffer scales; /* of all entries of the chunk; empty until a batch needs them */
    /* The batch: */
    uint32_t n, at; /* `at` is the caller's */
    Vector values;
    bool lacks_values; /* it has only null bits and codes so far */
    uint32_t codes[BATCH_ROOM], repetitions[BATCH_ROOM];
    uint32_t definitions[BATCH_ROOM]; /* only if there are nulls */
} LeafReader;

/* Initializes a zeroed reader for a leaf. */
STATUS parquet_leaf_init(LeafReader *r, Ctx *cx, Arena *arena, const ParquetInput *input, const ParquetLeaf *leaf);
/* Frees the reader's buffers. It accepts a zeroed reader. */
void parquet_leaf_done(LeafReader *r);
/* Positions the reader at the start of a chunk. */
void parquet_leaf_seek(LeafReader *r, const ParquetChunk *chunk);
/*
 * Lowers *io_n to the entries that the next batch can have. It is an error if there are none. The last batch becomes
 * invalid.
 */
STATUS parquet_leaf_limit(LeafReader *r, uint32_t *io_n);
/*
 * Reads the next `n` entries as the current batch; parquet_leaf_limit must have allowed that many. Of a
 * dictionary-encoded page it may leave only the codes (`lacks_values`).
 */
STATUS parquet_leaf_read(LeafReader *r, uint32_t n);
/* Fills in the batch's values from the dictionary, if it has only codes so far. */
void parquet_leaf_look_up(LeafReader *r);

/* ---- scales.c ---- */

/*
 * Gives each value of the batch just read its original scale. It does nothing unless the leaf has scales and is read as
 * an unbounded numeric.
 */
STATUS parquet_leaf_restore_scales(LeafReader *r);

/* ---- nested.c, variant.c ---- */

/*
 * Assembles the next `n` rows of a nested field into arrays or jsonb values. leaves[0] reads field->first_leaf. What it
 * allocates in fx->arena is freed again.
 */
STATUS parquet_assemble(FnCtx *fx, const ParquetField *field, LeafReader *leaves, uint32_t n, Vector *out);
/* Skips the entries of the next `n` rows of a leaf, going by their repetition levels. */
STATUS parquet_skip_rows(LeafReader *r, uint64_t n);
/* Returns whether the field is a list of scalars that is read as an SQL array. */
static inline bool field_is_array(const ParquetField *f)
{
    return f->kind == FIELD_LIST && f->children[0].kind == FIELD_LEAF && !f->is_document;
}
/* Converts a Variant, given as its metadata and value bytes, to jsonb. */
STATUS parquet_variant_to_jsonb(FnCtx *fx, Str metadata, Str value, Str *out);

#endif
