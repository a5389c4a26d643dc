/*
 * parquet/schema.c: the flat list of a footer's elements becomes a tree of fields, and its top the columns.
 *
 * Key idea: every repeated element is first made a list of itself. A group that is annotated as a list or map then takes the
 * place of that list. This covers the older forms too, by the rules for backward compatibility in LogicalTypes.md.
 */
#include "base/text/distinct_names.h"
#include "parquet/reader_int.h"

typedef struct Schema {
    Ctx *cx;
    Arena *arena;
    const Element *next, *end;
    ParquetLeaf *leaves;
    uint32_t n_leaves;
} Schema;

typedef struct Levels {
    uint32_t definition, repetition, depth;
} Levels;

static Status read_field(Schema *s, Levels above, ParquetField *out);

static Status read_children(Schema *s, uint32_t n, Levels levels, ParquetField *io)
{
    if (n > s->end - s->next) {
        return parquet_damaged(s->cx, "its schema lacks fields");
    }
    io->kind = FIELD_STRUCT;
    io->n_children = n;
    io->children = ARENA_ARRAY(s->arena, ParquetField, n + (levels.depth == 0));
    if (io->children == NULL) {
        return ctx_nomem(s->cx, n * sizeof *io->children);
    }
    for (uint32_t i = 0; i < n; i++) {
        TRY(read_field(s, levels, &io->children[i]));
    }
    return ST_OK;
}

static Status add_leaf(Schema *s, const Element *e, Levels levels)
{
    ParquetLeaf *leaf = &s->leaves[s->n_leaves++];
    *leaf = (ParquetLeaf){.storage = e->storage,
                          .width = e->length,
                          .annotation = e->annotation,
                          .definition_max = levels.definition,
                          .repetition_max = levels.repetition};
    return e->storage != STORAGE_NONE ? parquet_choose_type(s->cx, leaf)
                                      : parquet_unsupported(s->cx, "a struct that has no fields");
}

/* Is the repeated group of a list only a wrapper of the element, as in the standard form? */
static bool is_wrapper(const Element *list, const Element *repeated)
{
    const Str name = repeated->name, own = list->name;
    const bool is_tuple = name.len > own.len && str_eq((Str){name.p, own.len}, own) &&
                          str_eq((Str){name.p + own.len, name.len - own.len}, STR_LIT("_tuple"));
    return repeated->n_children == 1 && repeated[1].repetition != REPEATED && !is_tuple &&
           !str_eq(name, STR_LIT("array"));
}

static void make_collection(const Element *e, ParquetField *io)
{
    ParquetField *item = io->children[0].children;
    const bool is_map = e->annotation.meaning == MEANS_MAP && item->kind == FIELD_STRUCT && item->n_children == 2;
    io->kind = is_map ? FIELD_MAP : FIELD_LIST;
    io->repetition = io->children[0].repetition;
    io->children = is_map || is_wrapper(e, e + 1) ? item->children : item;
    io->n_children = is_map ? 2 : 1;
}

static bool is_bytes(const Schema *s, const ParquetField *f)
{
    return f->kind == FIELD_LEAF && s->leaves[f->first_leaf].type.oid == OID_BYTEA;
}

/* VariantShredding.md. Puts `metadata` first. False: the group has another form. */
static bool make_variant(const Schema *s, FieldKind kind, ParquetField *io)
{
    bool fits = io->kind == FIELD_STRUCT;
    uint32_t n_metadata = 0;
    io->kind = kind;
    for (uint32_t i = 0; fits && i < io->n_children; i++) {
        const ParquetField child = io->children[i];
        const bool is_metadata = str_eq(child.name, STR_LIT("metadata"));
        fits = is_metadata || str_eq(child.name, STR_LIT("value"))
                   ? is_bytes(s, &child)
                   : str_eq(child.name, STR_LIT("typed_value")) && child.kind <= FIELD_LIST;
        for (uint32_t k = 0; fits && k < child.n_children; k++) {
            fits = make_variant(s, FIELD_SHREDDED, &child.children[k]);
        }
        if (is_metadata) {
            io->children[i] = io->children[0];
            io->children[0] = child;
            n_metadata++;
        }
    }
    return fits && n_metadata == (kind == FIELD_VARIANT);
}

static Status read_group(Schema *s, const Element *e, Levels levels, ParquetField *io)
{
    const Meaning meaning = e->annotation.meaning;
    TRY(read_children(s, e->n_children, levels, io));
    if ((meaning == MEANS_LIST || meaning == MEANS_MAP) && e->n_children == 1 && e[1].repetition == REPEATED) {
        make_collection(e, io);
    }
    return meaning != MEANS_VARIANT || make_variant(s, FIELD_VARIANT, io)
               ? ST_OK
               : parquet_damaged(s->cx, "a variant has the wrong fields");
}

static Status read_field(Schema *s, Levels above, ParquetField *out)
{
    if (s->next == s->end) {
        return parquet_damaged(s->cx, "its schema lacks fields");
    }
    const Element *e = s->next++;
    const Levels levels = {above.definition + (e->repetition != REQUIRED),
                           above.repetition + (e->repetition == REPEATED), above.depth + 1};
    TRY(parquet_limit(s->cx, levels.depth, PARQUET_DEPTH_MAX, "levels of nesting"));
    TRY(parquet_check_text(s->cx, e->name));
    *out = (ParquetField){.name = {arena_strndup(s->arena, e->name.p, e->name.len), e->name.len},
                          .definition = levels.definition,
                          .first_leaf = s->n_leaves};
    if (out->name.p == NULL) {
        return ctx_nomem(s->cx, e->name.len);
    }
    TRY(e->n_children > 0 ? read_group(s, e, levels, out) : add_leaf(s, e, levels));
    out->end_leaf = s->n_leaves;
    if (e->repetition != REPEATED) {
        return ST_OK;
    }
    out->children = arena_copy(s->arena, out, sizeof *out);
    out->n_children = 1;
    out->kind = FIELD_LIST;
    out->definition = above.definition;
    out->repetition = levels.repetition;
    return out->children != NULL ? ST_OK : ctx_nomem(s->cx, sizeof *out);
}

/* ---- columns ---- */

ValueType parquet_column_type(const ParquetFile *file, const ParquetField *f)
{
    const ValueType *leaf = &file->leaves[f->first_leaf].type;
    if (!field_is_array(f)) {
        return f->kind == FIELD_LEAF || f->kind == FIELD_RANGE ? *leaf : value_type_of(OID_JSONB);
    }
    ValueType array = value_type_of(type_array(leaf->oid));
    array.typmod = leaf->typmod;
    return array;
}

/* Names that have become too long by a suffix are cut further, and get a suffix again. */
static bool fit_names(Ctx *cx, Arena *arena, Str *names, uint32_t n)
{
    enum { SUFFIX_BYTES_MAX = 5 };
    bool is_cut = true;
    for (size_t bytes = SOURCE_NAME_BYTES_MAX; is_cut; bytes = SOURCE_NAME_BYTES_MAX - SUFFIX_BYTES_MAX) {
        is_cut = bytes == SOURCE_NAME_BYTES_MAX;
        for (Str *name = names; name < names + n; name++) {
            if (name->len > SOURCE_NAME_BYTES_MAX) {
                name->len = utf8_clip(name->p, name->len, bytes);
                is_cut = true;
            }
        }
        if (is_cut && !names_make_distinct(names, n, arena, cx->budget)) {
            return false;
        }
    }
    return true;
}

Status parquet_make_columns(Ctx *cx, Arena *arena, ParquetFile *io_file)
{
    const ParquetField *fields = io_file->fields;
    const uint32_t n = io_file->columns.n;
    ValueType *types = ARENA_ARRAY(arena, ValueType, n);
    const char **names = ARENA_ARRAY(arena, const char *, n);
    Str *fitted = ARENA_ARRAY(arena, Str, n);
    bool ok = types != NULL && names != NULL && fitted != NULL;
    for (uint32_t i = 0; ok && i < n; i++) {
        types[i] = parquet_column_type(io_file, &fields[i]);
        fitted[i] = fields[i].name.len > 0 ? fields[i].name : STR_LIT("unnamed");
    }
    ok = ok && fit_names(cx, arena, fitted, n);
    for (uint32_t i = 0; ok && i < n; i++) {
        names[i] = arena_strndup(arena, fitted[i].p, fitted[i].len);
        ok = names[i] != NULL;
    }
    io_file->types = types;
    io_file->columns = (RecordFields){n, types, names};
    return ok ? ST_OK : ctx_nomem(cx, n * sizeof *types);
}

Status parquet_read_schema(Ctx *cx, Arena *arena, const Element *elements, uint32_t n, ParquetFile *io_file)
{
    Schema s = {cx, arena, elements + 1, elements + n, ARENA_ARRAY(arena, ParquetLeaf, n), 0};
    ParquetField root = {0};
    if (s.leaves == NULL) {
        return ctx_nomem(cx, n * sizeof *s.leaves);
    }
    TRY(parquet_limit(cx, elements[0].n_children, SOURCE_COLUMNS_MAX, "columns"));
    TRY(read_children(&s, elements[0].n_children, (Levels){0}, &root));
    if (s.next != s.end) {
        return parquet_damaged(cx, "its schema has fields that belong to nothing");
    }
    io_file->fields = root.children;
    io_file->leaves = s.leaves;
    io_file->n_leaves = s.n_leaves;
    io_file->columns.n = root.n_children;
    return s.n_leaves > 0 ? ST_OK : parquet_unsupported(cx, "no columns");
}
