/*
 * sysinfo/restore_statistics.c: the functions by which a dump of PostgreSQL 18 sets what ANALYZE would find.
 *
 * The arguments are pairs of a name and a value, and each value is read from its text. As in PostgreSQL, a figure that
 * cannot be read or is unknown gives a warning and the result false, and the others are stored all the same.
 */
#include "catalog/rights/role_rights.h"
#include "catalog/statistics/statistics.h"
#include "catalog/upgrade/features.h"
#include "sysinfo/sysinfo_int.h"
#include "types/search/search.h"

enum { SCHEMA, RELATION, VERSION, COMMON_ARGS };
enum { PAGES = COMMON_ARGS, TUPLES };
enum {
    NAME = COMMON_ARGS,
    NUMBER,
    INHERITED,
    NULLS,
    WIDTH,
    DISTINCT,
    VALUES,
    FRACTIONS,
    BOUNDS,
    CORRELATION,
    ELEMENTS,
    ELEMENT_FRACTIONS,
    ELEMENT_COUNTS,
    RANGE_LENGTHS,
    EMPTY_FRACTION,
    RANGE_BOUNDS,
    ARGS_MAX = 20
};

/* The planner has no use for the figures behind "reltuples". */
static const char *const OF_RELATION[ARGS_MAX] = {"schemaname", "relname",       "version",     "relpages",
                                                  "reltuples",  "relallvisible", "relallfrozen"};
static const char *const OF_COLUMN[ARGS_MAX] = {"schemaname",
                                                "relname",
                                                "version",
                                                "attname",
                                                "attnum",
                                                "inherited",
                                                "null_frac",
                                                "avg_width",
                                                "n_distinct",
                                                "most_common_vals",
                                                "most_common_freqs",
                                                "histogram_bounds",
                                                "correlation",
                                                "most_common_elems",
                                                "most_common_elem_freqs",
                                                "elem_count_histogram",
                                                "range_length_histogram",
                                                "range_empty_frac",
                                                "range_bounds_histogram"};

typedef struct Restore {
    SysRow *r;
    const char *const *names;
    Str given[ARGS_MAX]; /* p NULL: not given, or NULL */
    CatRelation *rel;
    CatRelation *table; /* of `rel`, if that is an index */
    bool is_complete;   /* nothing has been passed over */
} Restore;

static void pass_over(Restore *x, const char *message)
{
    x->r->session->warn(x->r->session->arg, message != NULL ? message : "statistics are left out");
    x->is_complete = false;
}

/* ---- arguments ---- */

static Status text_of(SysRow *r, const Vector *const *args, unsigned i, uint32_t row, Str *out)
{
    *out = (Str){0};
    if (vec_is_null(args[i], row)) {
        return ST_OK;
    }
    strbuf_reset(&r->text);
    TRY(type_out(r->fx, fn_arg_type(r->fx->call, i), vec_at(args[i], row), &r->text));
    *out = (Str){r->text.failed ? NULL : arena_strndup(r->cx->arena, r->text.p, r->text.len), r->text.len};
    return out->p != NULL ? ST_OK : ctx_nomem(r->cx, out->len);
}

static Status read_pairs(Restore *x, const Vector *const *args, uint32_t row)
{
    SysRow *r = x->r;
    const unsigned n = r->fx->call->nargs;
    TRY(n % 2 != 0 ? sys_fail(r, ST_INVALID_PARAMETER_VALUE, "variadic arguments must be name/value pairs") : ST_OK);
    for (unsigned i = 0, k = 0; i < n; i += 2, k = 0) {
        Str name;
        TRY(text_of(r, args, i, row, &name));
        if (name.p == NULL) {
            return err_set(r->cx->err, ST_INVALID_PARAMETER_VALUE, "name at variadic position %u is null", i + 1);
        }
        while (x->names[k] != NULL && !str_eq_ascii_nocase(name, str_from(x->names[k]))) {
            k++;
        }
        TRY(text_of(r, args, i + 1, row, &x->given[k]));
        if (x->names[k] == NULL) {
            pass_over(x, arena_printf(r->cx->arena, "unrecognized argument name: \"%s\"", name.p));
        }
    }
    return ST_OK;
}

static Status require(const Restore *x, unsigned arg)
{
    return x->given[arg].p != NULL
               ? ST_OK
               : err_set(x->r->cx->err, ST_INVALID_PARAMETER_VALUE, "argument \"%s\" must not be null", x->names[arg]);
}

/* Leaves *io as it is, and takes the argument as not given, unless the type accepts its text. */
static Status read_as(Restore *x, unsigned arg, const ValueType *type, void *io)
{
    SysRow *r = x->r;
    uint64_t value[2] VALUE_ALIGNED;
    if (x->given[arg].p == NULL) {
        return ST_OK;
    }
    const Status st = type_in(r->fx, type, x->given[arg], r->cx->arena, value);
    if (st == ST_OK) {
        memcpy(io, value, phys_bytes((PhysType)type->phys));
    } else if (memcmp(status_sqlstate(st), "22", 2) == 0) {
        const char *message = arena_printf(r->cx->arena, "argument \"%s\": %s", x->names[arg], r->cx->err->message);
        err_clear(r->cx->err);
        pass_over(x, message);
        x->given[arg] = (Str){0};
        return ST_OK;
    }
    return st;
}

/* The estimates rely on these ranges. */
static Status read_number(Restore *x, unsigned arg, float least, float most, float *io)
{
    const ValueType float4 = value_type_of(OID_FLOAT4);
    float value = *io;
    TRY(read_as(x, arg, &float4, &value));
    if (value >= least && value <= most) {
        *io = value;
    } else {
        pass_over(x, arena_printf(x->r->cx->arena, "argument \"%s\" is out of range", x->names[arg]));
        x->given[arg] = (Str){0};
    }
    return ST_OK;
}

static Status read_array(Restore *x, unsigned arg, Oid type, StrView *io)
{
    ValueType array;
    ArrayView a;
    StrView value = {0};
    if (x->given[arg].p != NULL && type != 0) {
        TRY(catalog_value_type(x->r->cx, x->r->view, type, -1, &array));
        TRY(read_as(x, arg, &array, &value));
    }
    if (x->given[arg].p == NULL) {
        return ST_OK;
    }
    bool fits = type != 0;
    if (fits) {
        array_view(&value, &a);
        fits = (a.ndim == 1 && (arg != BOUNDS || a.n > 1)) || (arg == RANGE_LENGTHS && a.n == 0);
    }
    for (uint32_t i = 0; fits && i < a.n; i++) {
        fits = !array_is_null(&a, i);
    }
    *io = fits ? value : *io;
    if (!fits) {
        pass_over(
            x, arena_printf(x->r->cx->arena, "argument \"%s\" must be a list of values without NULL", x->names[arg]));
        x->given[arg] = (Str){0};
    }
    return ST_OK;
}

/* ---- the relation ---- */

/* Nobody waits for a role that may not change the statistics. */
static Status open_relation(Restore *x)
{
    SysRow *r = x->r;
    CatRelation *rel = NULL;
    bool may = false;
    TRY(sys_refuse_in_recovery(r));
    if (r->session->read_only != NULL && *r->session->read_only) {
        return sys_fail(r, ST_READ_ONLY_SQL_TRANSACTION, "cannot change statistics in a read-only transaction");
    }
    TRY(require(x, SCHEMA));
    TRY(require(x, RELATION));
    TRY(catalog_open_relation(r->cx, r->view, x->given[SCHEMA], x->given[RELATION], LOCK_ACCESS_SHARE, &rel));
    const Oid oid = rel->oid, owner = rel->owner, table = rel->index_of;
    const bool has_rows = cat_is_table(rel) || rel->kind == 'f' || rel->index_of != 0;
    catalog_release(rel);
    if (!has_rows) {
        return err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "cannot modify statistics for relation \"%s\"",
                       x->given[RELATION].p);
    }
    TRY(catalog_acts_as_owner(r->cx, r->view, r->view->role, oid, owner, &may));
    TRY(may ? ST_OK : catalog_may_maintain(r->cx, r->view, r->view->role, oid, &may));
    if (!may || oid < OID_FIRST_NORMAL) {
        return err_set(r->cx->err, ST_INSUFFICIENT_PRIVILEGE, "permission denied for table %s", x->given[RELATION].p);
    }
    if (table != 0) {
        TRY(catalog_open_oid(r->cx, r->view, table, LOCK_SHARE_UPDATE_EXCLUSIVE, &x->table));
    }
    return catalog_open_oid(r->cx, r->view, oid, LOCK_SHARE_UPDATE_EXCLUSIVE, &x->rel);
}

static Status restore_relation(Restore *x)
{
    SysRow *r = x->r;
    CatRow row;
    TRY(sys_find(r, pg_class_oid_index, x->rel->oid, &row));
    ASSERT(row.values != NULL);
    float pages = (float)(int32_t)row.values[pg_class_relpages].u32, tuples = row.values[pg_class_reltuples].f32;
    TRY(read_number(x, PAGES, -1, (float)(INT32_MAX / 2), &pages));
    TRY(read_number(x, TUPLES, -1, (float)INT64_MAX, &tuples));
    return catalog_set_statistics(r->cx, r->view, x->rel->oid, pages > 0 ? (uint32_t)pages : 0, tuples);
}

static Status clear_relation(Restore *x)
{
    return catalog_set_statistics(x->r->cx, x->r->view, x->rel->oid, 0, -1);
}

/* ---- a column ---- */

static bool has_content_statistics(const Restore *x)
{
    return feature_is_active(x->r->view->catalog, FEATURE_CONTENT_STATISTICS);
}

/* Returns the index whose column `c` is, if that is an expression which can have statistics. */
static const CatIndex *index_of(const Restore *x, const CatColumn *c)
{
    for (uint32_t i = 0; x->table != NULL && has_content_statistics(x) && i < x->table->n_indexes; i++) {
        const CatIndex *index = &x->table->indexes[i];
        if (index->oid == x->rel->oid) {
            return c->attnum <= index->n_keys && index->columns[c->attnum - 1].attnum == 0 ? index : NULL;
        }
    }
    return NULL;
}

/* *out NULL: there are no statistics of this kind here: those of an index's plain column, and of a table with its children. */
static Status find_column(Restore *x, const CatColumn **out)
{
    const ValueType int2 = value_type_of(OID_INT2), boolean = value_type_of(OID_BOOL);
    int16_t number = 0;
    uint8_t inherited = false;
    TRY(read_as(x, NUMBER, &int2, &number));
    TRY(read_as(x, INHERITED, &boolean, &inherited));
    if ((x->given[NAME].p != NULL) == (x->given[NUMBER].p != NULL)) {
        return sys_fail(x->r, ST_INVALID_PARAMETER_VALUE, "must specify either \"attname\" or \"attnum\"");
    }
    TRY(require(x, INHERITED));
    *out = NULL;
    if (inherited) {
        x->is_complete = false;
        return ST_OK;
    }
    for (const CatColumn *c = x->rel->columns; c < x->rel->columns + x->rel->n_columns; c++) {
        const bool is_meant =
            x->given[NAME].p != NULL ? str_eq(x->given[NAME], str_from(c->name)) : c->attnum == number;
        *out = is_meant && !c->dropped ? c : *out;
    }
    if (*out == NULL) {
        return err_set(x->r->cx->err, ST_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                       x->given[x->given[NAME].p != NULL ? NAME : NUMBER].p, x->rel->name);
    }
    if (x->table != NULL && index_of(x, *out) == NULL) {
        x->is_complete = false;
        *out = NULL;
    }
    return ST_OK;
}

static bool are_fractions(const ArrayView *numbers)
{
    bool are = true;
    for (uint32_t i = 0; are && i < numbers->n; i++) {
        float fraction = 0;
        array_element(numbers, i, &fraction);
        are = fraction >= 0 && fraction <= 1;
    }
    return are;
}

static Status read_common(Restore *x, Oid array_type, CatStatistics *io)
{
    StrView values = {0}, fractions = {0};
    ArrayView a = {0}, b = {0};
    TRY(read_array(x, VALUES, array_type, &values));
    TRY(read_array(x, FRACTIONS, type_array(OID_FLOAT4), &fractions));
    if (values.len > 0 && fractions.len > 0) {
        array_view(&values, &a);
        array_view(&fractions, &b);
    }
    if (a.n > 0 && a.n == b.n && are_fractions(&b)) {
        io->common = values;
        io->common_fractions = fractions;
    } else if (values.len > 0 || fractions.len > 0) {
        pass_over(x, "\"most_common_freqs\" must have a fraction for each of \"most_common_vals\"");
    }
    return ST_OK;
}

/* Sets *out to the type of arrays of a scalar type that has an order, and to 0 for any other type. */
static Status find_array_type(Restore *x, const ValueType *t, Oid *out)
{
    CatObject type;
    TRY(catalog_object(x->r->cx, x->r->view, CAT_TYPE, t->oid, &type));
    const bool is_scalar = !type_is_composite_or_array(t) && type_element(t->oid) == 0;
    *out = is_scalar && type_compare(t) != NULL ? type.array : 0;
    return ST_OK;
}

static Status read_elements(Restore *x, const ValueType *t, CatStatistics *io)
{
    const Oid element = type_element(t->oid);
    const ValueType of = element != 0 ? type_of_elements(t, element) : value_type_of(OID_TEXT);
    StrView values = {0}, fractions = {0};
    ArrayView a = {0}, b = {0};
    Oid array_type;
    TRY(find_array_type(x, &of, &array_type));
    if (array_type == 0) {
        return ST_OK;
    }
    TRY(read_array(x, ELEMENTS, array_type, &values));
    TRY(read_array(x, ELEMENT_FRACTIONS, type_array(OID_FLOAT4), &fractions));
    if (values.len > 0 && fractions.len > 0) {
        array_view(&values, &a);
        array_view(&fractions, &b);
    }
    if (a.n > 0 && b.n >= a.n + 2 && are_fractions(&b)) {
        io->elements = values;
        io->element_fractions = fractions;
    } else if (values.len > 0 || fractions.len > 0) {
        pass_over(x, "\"most_common_elem_freqs\" must have a fraction for each of \"most_common_elems\", and two more");
    }
    return read_array(x, ELEMENT_COUNTS, type_array(OID_FLOAT4), &io->element_counts);
}

static Status read_ranges(Restore *x, const ValueType *t, RangeHistograms *io)
{
    const ValueType range = value_type_of(range_type_of(t->oid));
    Oid array_type;
    TRY(find_array_type(x, &range, &array_type));
    TRY(read_array(x, RANGE_BOUNDS, array_type, &io->bounds));
    TRY(read_array(x, RANGE_LENGTHS, type_array(OID_FLOAT8), &io->lengths));
    return read_number(x, EMPTY_FRACTION, 0, 1, &io->empty_fraction);
}

/* It reads no lists of whole arrays or composite values. */
static Status read_values(Restore *x, const ValueType *t, CatStatistics *io)
{
    Oid array_type;
    TRY(find_array_type(x, t, &array_type));
    if (array_type != 0) {
        TRY(read_common(x, array_type, io));
        TRY(read_array(x, BOUNDS, array_type, &io->histogram));
    }
    if (!has_content_statistics(x)) {
        return ST_OK;
    }
    if (range_kind(t->oid) != NULL) {
        return read_ranges(x, t, &io->ranges);
    }
    return t->oid == OID_TSVECTOR || type_element(t->oid) != 0 ? read_elements(x, t, io) : ST_OK;
}

static Status restore_column(Restore *x)
{
    SysRow *r = x->r;
    const CatColumn *c = NULL;
    CatStatistics s = {0};
    bool found = false;
    TRY(find_column(x, &c));
    if (c == NULL) {
        return ST_OK;
    }
    TRY(catalog_column_statistics(r->cx, r->view, x->rel->oid, c->attnum, &s, &found));
    float width = (float)s.width;
    TRY(read_number(x, NULLS, 0, 1, &s.null_fraction));
    TRY(read_number(x, WIDTH, 0, (float)(INT32_MAX / 2), &width));
    TRY(read_number(x, DISTINCT, -1, (float)INT64_MAX, &s.distinct));
    TRY(read_number(x, CORRELATION, -1, 1, &s.correlation));
    s.width = (int32_t)width;
    s.has_correlation |= x->given[CORRELATION].p != NULL;
    const CatIndex *index = index_of(x, c);
    const unsigned key = (unsigned)c->attnum - 1;
    TRY(read_values(x, index != NULL ? &index->columns[key].type : &c->value_type, &s));
    return index != NULL ? catalog_set_key_statistics(r->cx, r->view, x->table, index, key, &s)
                         : catalog_set_column_statistics(r->cx, r->view, x->rel, c->attnum, &s);
}

static Status clear_column(Restore *x)
{
    const CatColumn *c = NULL;
    TRY(require(x, NAME));
    TRY(find_column(x, &c));
    return c != NULL ? catalog_forget_column_statistics(x->r->cx, x->r->view, x->rel->oid, c->attnum) : ST_OK;
}

/* ---- the functions ---- */

static Status with_relation(Restore *x, Status (*change)(Restore *x))
{
    Status st = open_relation(x);
    if (st == ST_OK) {
        ASSERT(x->rel != NULL);
        st = change(x);
    }
    catalog_release(x->rel);
    catalog_release(x->table);
    return st;
}

static Status restore_row(SysRow *r, const Vector *const *args, uint32_t row, uint8_t *out)
{
    const bool of_column = strstr(r->fx->call->fn->name, "attribute") != NULL;
    Restore x = {.r = r, .names = of_column ? OF_COLUMN : OF_RELATION, .is_complete = true};
    TRY(read_pairs(&x, args, row));
    TRY(with_relation(&x, of_column ? restore_column : restore_relation));
    *out = x.is_complete;
    return ST_OK;
}

/* It is no SYS_FN, which takes only a few arguments. */
static Status restore(FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    SysRow r;
    TRY(sys_begin(fx, &r));
    Status st = ST_OK;
    strbuf_init(&r.text, r.cx->budget);
    for (uint32_t i = 0; i < n && st == ST_OK; i++) {
        const ArenaMark mark = arena_mark(r.cx->arena);
        const uint32_t row = sel_row(sel, i);
        st = restore_row(&r, args, row, vec_at(out, row));
        st = st == ST_OK ? st : fn_fail(fx, row, st);
        arena_rewind(r.cx->arena, mark);
    }
    strbuf_done(&r.text);
    return st;
}

SYS_FN(clear)
{
    static const unsigned meanings[] = {SCHEMA, RELATION, NAME};
    Restore x = {.r = r, .names = OF_COLUMN};
    for (unsigned i = 0; i < r->n_args && i < ARRAY_LEN(meanings); i++) {
        const Str text = r->args[i] != NULL ? sys_str(r, i) : (Str){0};
        x.given[meanings[i]] = (Str){text.p != NULL ? arena_strndup(r->cx->arena, text.p, text.len) : NULL, text.len};
        TRY(text.p == NULL || x.given[meanings[i]].p != NULL ? ST_OK : ctx_nomem(r->cx, text.len));
    }
    if (r->n_args > 2 && r->args[3] != NULL) {
        x.given[INHERITED] = sys_bool(r, 3) ? STR_LIT("t") : STR_LIT("f");
    }
    return with_relation(&x, r->n_args > 2 ? clear_column : clear_relation);
}

static const KernelDef kernels[] = {
    SYS("pg_restore_relation_stats", restore),
    SYS("pg_restore_attribute_stats", restore),
    SYS("pg_clear_relation_stats", clear),
    SYS("pg_clear_attribute_stats", clear),
};
const SysList sys_restore_statistics_list = {kernels, ARRAY_LEN(kernels), NULL, 0};
