/*
 * catalog/statistics/joint_statistics.c: the rows of pg_statistic_ext and pg_statistic_ext_data (see joint_statistics.h).
 */
#include "catalog/statistics/joint_statistics.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/shard/oid_tape.h"

enum { MILLION = 1000000 }; /* a dependency's degree is shown with six decimals */

const char *const joint_kind_names[JOINT_KINDS] = {"ndistinct", "dependencies", "mcv"};

/* ---- definitions ---- */

static void view_array(Str bytes, ArrayView *out)
{
    const StrView v = strview_make(bytes.p, (uint32_t)bytes.len);
    array_view(&v, out);
}

/* The view points into the value, also where a short one lies inside it. */
static void view_column(const HeapValue *value, StrView *holder, ArrayView *out)
{
    memcpy(holder, &value->view, sizeof *holder);
    array_view(holder, out);
}

void joint_read_definition(const HeapValue *row, CatJointDefinition *out)
{
    StrView holder;
    ArrayView a;
    *out = (CatJointDefinition){.oid = cat_get_oid(&row[pg_statistic_ext_oid]),
                                .table = cat_get_oid(&row[pg_statistic_ext_stxrelid]),
                                .target = (int32_t)row[pg_statistic_ext_stxstattarget].u32};
    if (row[pg_statistic_ext_stxexprs].state == HEAP_PRESENT) {
        out->expressions = cat_get_str(&row[pg_statistic_ext_stxexprs]);
    }
    view_column(&row[pg_statistic_ext_stxkeys], &holder, &a);
    for (; out->n_columns < a.n && out->n_columns < JOINT_COLUMNS_MAX; out->n_columns++) {
        array_element(&a, out->n_columns, &out->attnums[out->n_columns]);
    }
    view_column(&row[pg_statistic_ext_stxkind], &holder, &a);
    for (uint32_t i = 0; i < a.n; i++) {
        char letter = 0;
        array_element(&a, i, &letter);
        for (unsigned k = 0; k < JOINT_KINDS; k++) {
            out->kinds |= letter == JOINT_KIND_LETTERS[k] ? 1U << k : 0;
        }
    }
}

Status catalog_joint_definitions(Ctx *cx, CatView *v, Oid table, CatJointDefinition **out, uint32_t *out_n)
{
    CatRowSet set;
    const HeapValue key = cat_oid(table);
    TRY(cat_find(cx, v, pg_statistic_ext_relid_index, &key, 1, &set));
    *out = ARENA_ARRAY(cx->arena, CatJointDefinition, set.n + 1U);
    if (*out == NULL) {
        return ctx_nomem(cx, set.n * sizeof **out);
    }
    for (uint32_t i = 0; i < set.n; i++) {
        joint_read_definition(set.rows[i].values, &(*out)[i]);
    }
    *out_n = set.n;
    return ST_OK;
}

static Status as_index(Ctx *cx, const CatJointDefinition *of, CatIndex *out)
{
    *out = (CatIndex){.name = arena_strdup(cx->arena, "statistics"),
                      .expressions = arena_strndup(cx->arena, of->expressions.p, of->expressions.len)};
    return out->name != NULL && out->expressions != NULL ? ST_OK : ctx_nomem(cx, of->expressions.len);
}

Status catalog_bind_joint(Ctx *cx, CatView *v, const CatRelation *table, CatJointDefinition *io)
{
    const Expr *bound[JOINT_COLUMNS_MAX + 1] = {0}, *predicate = NULL;
    CatIndex x;
    if (io->expressions.len == 0) {
        return ST_OK;
    }
    TRY(as_index(cx, io, &x));
    TRY(v->catalog->bind_index(v->catalog->bind_arg, cx, v, table, &x, bound, &predicate));
    for (int i = 0; bound[i] != NULL; i++) {
        ASSERT(io->n_columns < JOINT_COLUMNS_MAX);
        io->computed[io->n_columns] = bound[i];
        io->attnums[io->n_columns++] = (int16_t)(-1 - i);
    }
    return ST_OK;
}

Status catalog_joint_as_index(Ctx *cx, CatView *v, const CatRelation *table, const CatJointDefinition *of,
                              CatRelation *out)
{
    CatIndex *x = ARENA_NEW(cx->arena, CatIndex);
    CatKeyColumn *keys = ARENA_ARRAY(cx->arena, CatKeyColumn, of->n_columns);
    if (x == NULL || keys == NULL) {
        return ctx_nomem(cx, sizeof *x);
    }
    TRY(as_index(cx, of, x));
    x->columns = keys;
    x->n_keys = x->n_columns = (uint16_t)of->n_columns;
    for (unsigned i = 0; i < of->n_columns; i++) {
        const CatColumn *c = of->attnums[i] > 0 ? &table->columns[of->attnums[i] - 1] : NULL;
        keys[i] = c != NULL ? (CatKeyColumn){.type = c->value_type, .attnum = c->attnum, .physical = c->physical}
                            : (CatKeyColumn){.type = of->computed[i]->type};
    }
    *out = *table;
    out->indexes = x;
    out->n_indexes = 1;
    return index_load_computed(cx, v, cx->arena, table, x);
}

Status catalog_add_joint(Ctx *cx, CatView *v, Oid schema, Str name, Oid owner, CatJointDefinition *io)
{
    HeapValue row[CAT_COLUMNS_MAX];
    char letters[JOINT_KINDS + 1];
    unsigned n = 0;
    for (unsigned k = 0; k < JOINT_KINDS; k++) {
        if ((io->kinds >> k & 1) != 0) {
            letters[n++] = JOINT_KIND_LETTERS[k];
        }
    }
    letters[n] = 'e';
    n += io->expressions.len > 0;
    TRY(catalog_draw_oid(cx, v, &io->oid));
    row[pg_statistic_ext_oid] = cat_oid(io->oid);
    row[pg_statistic_ext_stxrelid] = cat_oid(io->table);
    row[pg_statistic_ext_stxname] = cat_str(name);
    row[pg_statistic_ext_stxnamespace] = cat_oid(schema);
    row[pg_statistic_ext_stxowner] = cat_oid(owner);
    row[pg_statistic_ext_stxstattarget] = cat_int4(io->target);
    row[pg_statistic_ext_stxexprs] = io->expressions.len > 0 ? cat_str(io->expressions) : heap_null();
    TRY(cat_vector(cx, OID_INT2, 0, io->attnums, sizeof *io->attnums, io->n_columns, &row[pg_statistic_ext_stxkeys]));
    TRY(cat_vector(cx, OID_CHAR, 1, letters, 1, n, &row[pg_statistic_ext_stxkind]));
    return cat_insert(cx, v, CAT_pg_statistic_ext, row);
}

/* ---- figures as text: {"1, 2": 11} and {"1, 2 => 3": 0.500000} ---- */

static void put_figures(const CatJointDefinition *of, const JointFigure *figures, uint32_t n, bool dependencies,
                        StrBuf *out)
{
    for (uint32_t i = 0; i < n; i++) {
        const char *before = i == 0 ? "{\"" : ", \"";
        for (unsigned c = 0; c < of->n_columns; c++) {
            if ((figures[i].columns >> c & 1) != 0) {
                strbuf_printf(out, "%s%d", before, of->attnums[c]);
                before = ", ";
            }
        }
        if (dependencies) {
            const unsigned degree = (unsigned)(figures[i].value * MILLION + 0.5);
            strbuf_printf(out, " => %d\": %u.%06u", of->attnums[figures[i].implied], degree / MILLION,
                          degree % MILLION);
        } else {
            strbuf_printf(out, "\": %llu", (unsigned long long)figures[i].value);
        }
    }
    strbuf_puts(out, n > 0 ? "}" : "");
}

/* Skips to the next digits and reads them; false at the end. */
static bool next_number(Str text, size_t *io_at, double *out)
{
    size_t at = *io_at;
    while (at < text.len && (text.p[at] < '0' || text.p[at] > '9')) {
        at++;
    }
    const size_t first = at;
    for (*out = 0; at < text.len && text.p[at] >= '0' && text.p[at] <= '9'; at++) {
        *out = *out * 10 + (text.p[at] - '0');
    }
    *out *= first > 0 && text.p[first - 1] == '-' ? -1 : 1;
    *io_at = at;
    return at > first;
}

static bool next_figure(const CatJointDefinition *of, Str text, size_t *io_at, bool dependency, JointFigure *out)
{
    double number = 0;
    *out = (JointFigure){0};
    do {
        if (!next_number(text, io_at, &number)) {
            return false;
        }
        for (unsigned c = 0; c < of->n_columns; c++) {
            out->implied = of->attnums[c] == number ? (uint8_t)c : out->implied;
        }
        out->columns |= (uint8_t)(1U << out->implied);
    } while (*io_at < text.len && text.p[*io_at] != '"');
    if (!next_number(text, io_at, &out->value) || (dependency && !next_number(text, io_at, &number))) {
        return false;
    }
    if (dependency) {
        out->value += number / MILLION;
        out->columns &= (uint8_t) ~(1U << out->implied);
    }
    return true;
}

static Status read_figures(Ctx *cx, const CatJointDefinition *of, const HeapValue *value, bool dependencies,
                           JointFigure **out, uint32_t *out_n)
{
    enum { FIGURE_BYTES_MIN = 10 };
    const Str text = value->state != HEAP_NULL ? cat_get_str(value) : (Str){0};
    const size_t most = text.len / FIGURE_BYTES_MIN;
    size_t at = 0;
    *out = ARENA_ARRAY(cx->arena, JointFigure, most + 1);
    if (*out == NULL) {
        return ctx_nomem(cx, most * sizeof **out);
    }
    for (*out_n = 0; *out_n < most && next_figure(of, text, &at, dependencies, &(*out)[*out_n]);) {
        ++*out_n;
    }
    return ST_OK;
}

/* ---- findings ---- */

/* An array with elements is longer than what a StrView holds inside, so the view points into `io`. */
static bool next_array(Str *io, ArrayView *out)
{
    uint32_t len = 0;
    if (io->len < sizeof len) {
        return false;
    }
    memcpy(&len, io->p, sizeof len);
    if (len <= STRVIEW_INLINE || len > io->len - sizeof len) {
        return false;
    }
    view_array((Str){io->p + sizeof len, len}, out);
    *io = (Str){io->p + sizeof len + len, io->len - sizeof len - len};
    return true;
}

void joint_read_common(Str value, JointCommon *out)
{
    *out = (JointCommon){0};
    if (next_array(&value, &out->fractions) && next_array(&value, &out->base_fractions)) {
        while (out->n_columns < JOINT_COLUMNS_MAX && next_array(&value, &out->values[out->n_columns])) {
            out->n_columns++;
        }
    }
}

static Status find_data(Ctx *cx, CatView *v, Oid object, CatRow *out_row)
{
    const HeapValue key[] = {cat_oid(object), cat_bool(false)};
    return cat_find_one(cx, v, pg_statistic_ext_data_stxoid_inh_index, key, ARRAY_LEN(key), out_row);
}

static Status read_data(Ctx *cx, const HeapValue *row, CatJointStatistics *io)
{
    const HeapValue *common = &row[pg_statistic_ext_data_stxdmcv];
    joint_read_common(common->state != HEAP_NULL ? cat_get_str(common) : (Str){0}, &io->common);
    TRY(read_figures(cx, &io->of, &row[pg_statistic_ext_data_stxdndistinct], false, &io->distinct, &io->n_distinct));
    return read_figures(cx, &io->of, &row[pg_statistic_ext_data_stxddependencies], true, &io->dependencies,
                        &io->n_dependencies);
}

static Status bind_to_table(Ctx *cx, CatView *v, CatJointDefinition *io)
{
    CatRelation *table = NULL;
    TRY(catalog_relation(cx, v, io->table, &table));
    const Status st = catalog_bind_joint(cx, v, table, io);
    catalog_release(table);
    return st;
}

Status catalog_joint_statistics(Ctx *cx, CatView *v, Oid table, const CatJointStatistics **out)
{
    CatJointDefinition *objects = NULL;
    uint32_t n = 0;
    *out = NULL;
    TRY(catalog_joint_definitions(cx, v, table, &objects, &n));
    while (n-- > 0) {
        CatRow row;
        TRY(find_data(cx, v, objects[n].oid, &row));
        if (row.values == NULL) {
            continue;
        }
        CatJointStatistics *s = ARENA_NEW(cx->arena, CatJointStatistics);
        if (s == NULL) {
            return ctx_nomem(cx, sizeof *s);
        }
        *s = (CatJointStatistics){.of = objects[n], .next = *out};
        TRY(s->of.expressions.len > 0 ? bind_to_table(cx, v, &s->of) : ST_OK);
        TRY(read_data(cx, row.values, s));
        *out = s;
    }
    return ST_OK;
}

/* Moves the bytes into cx->arena, and empties the buffer. */
static Status take_bytes(Ctx *cx, StrBuf *bytes, Str *out)
{
    const size_t len = bytes->len;
    const char *copy = len > 0 && !bytes->failed ? arena_copy(cx->arena, bytes->p, len) : NULL;
    const bool failed = bytes->failed || (len > 0 && copy == NULL);
    *out = copy != NULL ? (Str){copy, len} : STR_LIT("");
    strbuf_done(bytes);
    strbuf_init(bytes, cx->budget);
    return failed ? ctx_nomem(cx, len) : ST_OK;
}

Status joint_encode(Ctx *cx, const CatJointStatistics *s, const StrView *common, CatJointData *out_data)
{
    StrBuf bytes;
    strbuf_init(&bytes, cx->budget);
    put_figures(&s->of, s->distinct, s->n_distinct, false, &bytes);
    TRY(take_bytes(cx, &bytes, &out_data->distinct));
    put_figures(&s->of, s->dependencies, s->n_dependencies, true, &bytes);
    TRY(take_bytes(cx, &bytes, &out_data->dependencies));
    for (unsigned i = 0; common != NULL && i < 2 + s->of.n_columns; i++) {
        strbuf_append(&bytes, (const char *)&common[i].len, sizeof common[i].len);
        strbuf_append(&bytes, strview_ptr(&common[i]), common[i].len);
    }
    return take_bytes(cx, &bytes, &out_data->common);
}

static HeapValue null_if_empty(Str bytes)
{
    return bytes.len > 0 ? cat_str(bytes) : heap_null();
}

Status catalog_set_joint_statistics(Ctx *cx, CatView *v, const CatJointDefinition *of, const CatJointData *data)
{
    const HeapValue row[CAT_COLUMNS_MAX] = {[pg_statistic_ext_data_stxoid] = cat_oid(of->oid),
                                            [pg_statistic_ext_data_stxdinherit] = cat_bool(false),
                                            [pg_statistic_ext_data_stxdndistinct] = null_if_empty(data->distinct),
                                            [pg_statistic_ext_data_stxddependencies] =
                                                null_if_empty(data->dependencies),
                                            [pg_statistic_ext_data_stxdmcv] = null_if_empty(data->common),
                                            [pg_statistic_ext_data_stxdexpr] = heap_null()};
    TRY(cat_changed_relation(cx, v, of->table));
    TRY(catalog_forget_joint_statistics(cx, v, of->oid));
    return cat_insert(cx, v, CAT_pg_statistic_ext_data, row);
}

Status catalog_forget_joint_statistics(Ctx *cx, CatView *v, Oid object)
{
    const HeapValue key = cat_oid(object);
    return delete_where(cx, v, pg_statistic_ext_data_stxoid_inh_index, &key, 1);
}

Status catalog_forget_joint_column(Ctx *cx, CatView *v, Oid table, int16_t attnum)
{
    CatJointDefinition *objects = NULL;
    uint32_t n = 0;
    TRY(catalog_joint_definitions(cx, v, table, &objects, &n));
    for (uint32_t i = 0; i < n; i++) {
        TRY(objects[i].expressions.len > 0 ? catalog_forget_joint_statistics(cx, v, objects[i].oid) : ST_OK);
        for (unsigned c = 0; c < objects[i].n_columns; c++) {
            TRY(objects[i].attnums[c] == attnum ? catalog_forget_joint_statistics(cx, v, objects[i].oid) : ST_OK);
        }
    }
    return ST_OK;
}
