/*
 * sources/parquet_schema.c: one schema for the Parquet files of a data set.
 *
 * Names that differ only in case are one column, unless a file or the statement has two of them. A column gets a type that holds
 * the values of all files, and each file is then read as if it had that type.
 */
#include "parquet/reader.h"
#include "session/services.h"
#include "settings/compatibility.h"
#include "sources/table_int.h"

/* A name as some file has it. */
typedef struct Spelling {
    const char *name;
    struct Spelling *first; /* of those that differ only in case */
    /* Of the first: */
    const RecordFields *last_user;
    bool is_split; /* each spelling is a column */
    uint16_t column;
} Spelling;

typedef struct Union {
    FnCtx *fx;
    const RecordFields *declared;
    FileTable *t;
    Spelling spellings[SOURCE_COLUMNS_MAX];
    uint32_t n_spellings;
    TableColumns *columns;
    const ValueType *targets[SOURCE_COLUMNS_MAX]; /* what the statement converts the column to; may be NULL */
    struct {
        const TableFile *file; /* NULL: no file has values of the column so far */
        ValueType type;
    } typed_by[SOURCE_COLUMNS_MAX];
} Union;

/* ---- names ---- */

static Spelling *find_ignoring_case(Union *u, const char *name)
{
    for (Spelling *s = u->spellings; s < u->spellings + u->n_spellings; s++) {
        if (str_eq_ascii_nocase(str_from(s->name), str_from(name))) {
            return s;
        }
    }
    return NULL;
}

/* Files mostly have their columns in the same order, so the search begins at `likely`. */
static Spelling *find_spelling(Union *u, const char *name, uint32_t likely)
{
    for (uint32_t i = 0; i < u->n_spellings; i++) {
        Spelling *s = &u->spellings[(likely + i) % u->n_spellings];
        if (strcmp(s->name, name) == 0) {
            return s;
        }
    }
    return NULL;
}

static void note_use(Spelling *first, const RecordFields *user)
{
    if (first != NULL) {
        first->is_split |= first->last_user == user;
        first->last_user = user;
    }
}

/* Sets file->numbers to the spellings. */
static Status add_spellings(Union *u, TableFile *file)
{
    const RecordFields *own = &((const ParquetFile *)file->details)->columns;
    file->columns.n = own->n;
    file->numbers = ARENA_ARRAY(u->fx->arena, uint16_t, own->n);
    if (file->numbers == NULL) {
        return ctx_nomem(u->fx->cx, own->n * sizeof *file->numbers);
    }
    for (uint32_t i = 0; i < own->n; i++) {
        Spelling *s = find_spelling(u, own->names[i], i > 0 ? file->numbers[i - 1] + 1u : 0);
        if (s == NULL) {
            TRY(file_table_check_room(u->fx->cx, u->n_spellings));
            s = &u->spellings[u->n_spellings++];
            s->name = own->names[i];
            s->first = find_ignoring_case(u, s->name);
        }
        note_use(s->first, own);
        file->numbers[i] = (uint16_t)(s - u->spellings);
    }
    return ctx_poll(u->fx->cx);
}

static void make_columns(Union *u)
{
    const RecordFields *declared = u->declared;
    TableColumns *columns = u->columns;
    for (uint32_t i = 0; declared->names != NULL && i < declared->n; i++) {
        note_use(find_ignoring_case(u, declared->names[i]), declared);
    }
    for (Spelling *s = u->spellings; s < u->spellings + u->n_spellings; s++) {
        s->column = s->first->column;
        if (s->first == s || s->first->is_split) {
            s->column = (uint16_t)columns->n++;
            columns->names[s->column] = s->name;
            columns->types[s->column] = value_type_of(OID_TEXT);
        }
    }
    for (uint32_t i = 0; i < declared->n; i++) {
        const Spelling *s = declared->names != NULL ? find_spelling(u, declared->names[i], i) : NULL;
        if (declared->names == NULL) {
            u->targets[i] = &declared->types[i];
        } else if (s != NULL) {
            columns->names[s->column] = s->name;
            u->targets[s->column] = &declared->types[i];
        } else if ((s = find_ignoring_case(u, declared->names[i])) != NULL && u->targets[s->column] == NULL) {
            u->targets[s->column] = &declared->types[i];
        }
    }
}

/* A table need not have a column for the index of pandas. */
static void drop_unwanted_index(const Union *u, ParquetFile *io)
{
    const RecordFields *declared = u->declared;
    const Session *s = u->fx->cx->session;
    const bool is_listed = s == NULL || setting_has_behavior(s->settings, BEHAVIOR_pandas_index);
    bool is_wanted = !io->has_index || (declared->n == 0 && is_listed);
    for (uint32_t i = 0; declared->names != NULL && i < declared->n && !is_wanted; i++) {
        is_wanted = str_eq_ascii_nocase(str_from(declared->names[i]), str_from(io->columns.names[io->columns.n - 1]));
    }
    is_wanted |= declared->names == NULL && declared->n == io->columns.n;
    io->columns.n -= !is_wanted;
    io->has_index &= is_wanted;
}

/* ---- types ---- */

static Status check_type(const Union *u, const TableFile *file, uint32_t i, Status st)
{
    Ctx *cx = u->fx->cx;
    const uint32_t column = file->numbers[i];
    const ValueType *type = &((const ParquetFile *)file->details)->columns.types[i];
    StrBuf text;
    if (st != ST_NOT_FOUND) {
        return st;
    }
    strbuf_init(&text, cx->budget);
    type_format(type->oid, type->typmod, &text);
    strbuf_puts(&text, ", but of type ");
    type_format(u->typed_by[column].type.oid, u->typed_by[column].type.typmod, &text);
    st = err_set(cx->err, ST_DATATYPE_MISMATCH, "column \"%s\" is of type %s in \"%s\"", u->columns->names[column],
                 text.p, u->typed_by[column].file->stored.path);
    err_hint(cx->err, u->declared->n == 0 ? "Give the type in a column definition list."
                                          : "Read these files by separate statements.");
    strbuf_done(&text);
    return access_blame(&(StoreAccess){.cx = cx, .file = &file->stored}, st);
}

static bool lacks_unit_and_zone(const ValueType *type)
{
    const Oid oid = type_element(type->oid) != 0 ? type_element(type->oid) : type->oid;
    return oid == OID_INT2 || oid == OID_INT4 || oid == OID_INT8 || oid == OID_NUMERIC || oid == OID_FLOAT4 ||
           oid == OID_FLOAT8 || oid == OID_TIMESTAMP;
}

static Status add_type(Union *u, const TableFile *file, uint32_t i)
{
    ParquetFile *parquet = file->details;
    const uint32_t column = file->numbers[i];
    const ValueType text = value_type_of(OID_TEXT), *own = &parquet->columns.types[i];
    const ValueType *target = u->targets[column] != NULL || u->declared->n == 0 ? u->targets[column] : &text;
    ValueType *common = &u->columns->types[column];
    if (target != NULL && lacks_unit_and_zone(target)) {
        parquet_read_as_stored(parquet, i);
    }
    if (parquet_shows_scales(target)) {
        TRY(parquet_read_with_scales(u->fx->cx, u->fx->arena, i, parquet));
    }
    if (parquet_is_untyped(parquet, i)) {
        const bool says_more = common->oid == OID_TEXT || type_element(own->oid) != 0;
        *common = u->typed_by[column].file == NULL && says_more ? *own : *common;
        return ST_OK;
    }
    if (u->typed_by[column].file == NULL) {
        u->typed_by[column].file = file;
        u->typed_by[column].type = *common = *own;
    }
    return check_type(u, file, i, parquet_widen(u->fx->cx, own, target, common));
}

static Status unite(Union *u)
{
    TableFile *const files = u->t->files, *const end = files + u->t->n_files;
    for (TableFile *file = files; file < end; file++) {
        drop_unwanted_index(u, file->details);
        TRY(add_spellings(u, file));
    }
    make_columns(u);
    for (TableFile *file = files; file < end; file++) {
        for (uint32_t i = 0; i < file->columns.n; i++) {
            file->numbers[i] = u->spellings[file->numbers[i]].column;
            TRY(add_type(u, file, i));
        }
        TRY(ctx_poll(u->fx->cx));
    }
    for (const TableFile *file = files; file < end; file++) {
        for (uint32_t i = 0; i < file->columns.n; i++) {
            const ValueType *type = &u->columns->types[file->numbers[i]];
            TRY(check_type(u, file, i, parquet_retype(u->fx->cx, u->fx->arena, i, type, file->details)));
        }
    }
    return ST_OK;
}

Status parquet_unite_files(FnCtx *fx, const RecordFields *declared, FileTable *t, TableColumns *out_columns)
{
    ASSERT(declared->names != NULL || declared->n <= SOURCE_COLUMNS_MAX);
    Union *u = mem_alloc0(fx->cx->budget, sizeof *u);
    if (u == NULL) {
        return ctx_nomem(fx->cx, sizeof *u);
    }
    u->fx = fx;
    u->declared = declared;
    u->t = t;
    u->columns = out_columns;
    const Status st = unite(u);
    mem_free(fx->cx->budget, u, sizeof *u);
    return st;
}
