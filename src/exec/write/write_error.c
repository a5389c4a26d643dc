/*
 * exec/write/write_error.c: what a writer says when a constraint is violated: PostgreSQL's texts, with the row or the key.
 *
 * The texts are put together before the error is recorded, with an error object of their own: a value that cannot be shown
 * (for want of memory, say) costs the DETAIL and not the error.
 */
#include "catalog/index_state.h"
#include "catalog/objects/not_null.h"
#include "catalog/rights/policy.h"
#include "exec/write/writer.h"

enum { FIELD_BYTES_MAX = 64 }; /* of each value in "Failing row contains", as PostgreSQL cuts them */

typedef struct Report {
    Writer *w;
    Error err;
    Ctx cx;
    FnCtx fx;
    StrBuf text;
    StrBuf schema;
} Report;

static void report_begin(Report *r, Writer *w)
{
    r->w = w;
    err_clear(&r->err);
    r->cx = w->cx;
    r->cx.err = &r->err;
    r->fx = (FnCtx){.cx = &r->cx, .arena = &w->scratch, .facts = w->env->facts, .site_arena = &w->scratch};
    strbuf_init(&r->text, w->cx.budget);
    strbuf_init(&r->schema, w->cx.budget);
}

static void report_end(Report *r)
{
    strbuf_done(&r->text);
    strbuf_done(&r->schema);
}

static STATUS put_text(FnCtx *fx, const ValueType *t, const HeapValue *v, StrBuf *out)
{
    char value[sizeof v->bytes] VALUE_ALIGNED;
    memcpy(value, v->bytes, sizeof value);
    return type_out(fx, t, value, out);
}

/* The schema's name, which reg_out quotes and the error field does not. */
static const char *schema_name(Report *r)
{
    const NameHooks *names = r->w->env->facts->names;
    bool found = false;
    if (names == NULL || names->reg_out == NULL ||
        names->reg_out(names->arg, &r->fx, OID_REGNAMESPACE, r->w->rel->schema, &r->schema, &found) != ST_OK ||
        !found || r->schema.failed) {
        return NULL;
    }
    char *p = r->schema.p;
    if (p[0] != '"') {
        return p;
    }
    size_t n = 0;
    for (size_t i = 1; i + 1 < r->schema.len; i++) {
        p[n++] = p[i];
        i += p[i] == '"';
    }
    p[n] = '\0';
    return p;
}

/* Under row-level security no values are shown: they may be those of a row that the role may not see. */
static bool is_secured(Report *r)
{
    CatView *v = r->w->env->view;
    bool secured = false;
    const Status st = v != NULL ? catalog_row_security(&r->cx, v, r->w->target, v->role, &secured) : ST_OK;
    err_clear(&r->err);
    return secured || st != ST_OK;
}

/* Who may change a table need not be allowed to read it. attribute 0: all of it. */
static bool may_read(Report *r, const CatRelation *rel, int16_t attribute)
{
    CatView *v = r->w->env->view;
    const CatColumnUse use = {rel->oid, attribute, ACL_SELECT, 0};
    bool may = v == NULL || (attribute == 0 ? catalog_may_use(&r->cx, v, rel, ACL_SELECT)
                                            : catalog_may_use_columns(&r->cx, v, rel, ACL_SELECT, &use, 1, 0)) == ST_OK;
    err_clear(&r->err);
    return may;
}

/* What the statement itself has said is no secret. */
static bool is_given(const Report *r, int16_t attribute)
{
    const ExecEnv *env = r->w->env;
    for (uint32_t i = 0; i < env->n_uses; i++) {
        const CatColumnUse *use = &env->uses[i];
        if (use->table == r->w->target->oid && use->attribute == attribute &&
            (use->mode & (ACL_INSERT | ACL_UPDATE)) != 0) {
            return true;
        }
    }
    return false;
}

static STATUS put_field(Report *r, const CatColumn *c, const HeapValue *value)
{
    if (value->state == HEAP_NULL) {
        strbuf_puts(&r->text, "null");
        return ST_OK;
    }
    size_t from = r->text.len;
    Status st = put_text(&r->fx, &c->value_type, value, &r->text);
    if (st == ST_OK && !r->text.failed && r->text.len - from > FIELD_BYTES_MAX) {
        r->text.len = from + utf8_clip(r->text.p + from, r->text.len - from, FIELD_BYTES_MAX);
        strbuf_puts(&r->text, "...");
    }
    return st;
}

/* A row is shown by the columns of the table that the statement names, which a partition may have in another order. */
static const CatColumn *stored_column(const Writer *w, const CatColumn *named)
{
    for (const CatColumn *c = w->rel->columns; w->rel != w->target && c < w->rel->columns + w->rel->n_columns; c++) {
        if (!c->dropped && strcmp(c->name, named->name) == 0) {
            return c;
        }
    }
    ASSERT(w->rel == w->target);
    return named;
}

/* "(1, null, a long te...)"; of some columns alone with their names before: "(a, b) = (1, null)". Empty: none may be shown. */
static STATUS row_text(Report *r, HeapValue *row)
{
    const CatRelation *rel = r->w->target;
    bool whole = may_read(r, rel, 0);
    Status st = write_fill(r->w, false, &r->w->scratch, row);
    for (int values = whole; values < 2 && st == ST_OK; values++) {
        uint32_t n = 0;
        for (uint16_t i = 0; i < rel->n_columns && st == ST_OK; i++) {
            const CatColumn *c = &rel->columns[i];
            if (c->dropped || !(whole || is_given(r, c->attnum) || may_read(r, rel, c->attnum))) {
                continue;
            }
            strbuf_puts(&r->text, n > 0 ? ", " : values && !whole ? " = (" : "(");
            if (values) {
                st = put_field(r, c, &row[stored_column(r->w, c)->physical]);
            } else {
                strbuf_puts(&r->text, c->name);
            }
            n++;
        }
        strbuf_puts(&r->text, n > 0 ? ")" : "");
    }
    return st != ST_OK || !r->text.failed ? st : ST_OUT_OF_MEMORY;
}

static void add_row(Report *r, HeapValue *row)
{
    if (!is_secured(r) && row_text(r, row) == ST_OK && r->text.len > 0) {
        err_detail(r->w->env->cx->err, "Failing row contains %s.", r->text.p);
    }
}

STATUS write_not_null_error(Writer *w, uint32_t attribute, HeapValue *row)
{
    Report r;
    report_begin(&r, w);
    const char *column = w->rel->columns[attribute].name;
    Status st =
        err_set(w->env->cx->err, ST_NOT_NULL_VIOLATION,
                "null value in column \"%s\" of relation \"%s\" violates not-null constraint", column, w->rel->name);
    add_row(&r, row);
    err_object(w->env->cx->err, schema_name(&r), w->rel->name, column, NULL);
    report_end(&r);
    return st;
}

STATUS write_check_error(Writer *w, const char *constraint, bool view, HeapValue *row)
{
    for (unsigned i = 0; !view && constraint != NULL && i < w->rel->n_constraints; i++) {
        const CatConstraint *k = &w->rel->constraints[i];
        if (cat_is_not_null_check(k) && strcmp(k->name, constraint) == 0) {
            return write_not_null_error(w, (uint32_t)k->keys[0] - 1, row);
        }
    }
    Report r;
    report_begin(&r, w);
    if (view) {
        Status violated = err_set(w->env->cx->err, ST_WITH_CHECK_OPTION_VIOLATION,
                                  "new row violates check option for view \"%s\"", constraint);
        add_row(&r, row);
        report_end(&r);
        return violated;
    }
    Error *err = w->env->cx->err;
    Status st = constraint != NULL
                    ? err_set(err, ST_CHECK_VIOLATION, "new row for relation \"%s\" violates check constraint \"%s\"",
                              w->rel->name, constraint)
                    : err_set(err, ST_CHECK_VIOLATION, "new row for relation \"%s\" violates partition constraint",
                              w->rel->name);
    add_row(&r, row);
    err_object(w->env->cx->err, schema_name(&r), w->rel->name, NULL, constraint);
    report_end(&r);
    return st;
}

STATUS write_policy_error(Writer *w, const char *policy)
{
    Error *err = w->env->cx->err;
    return policy != NULL
               ? err_set(err, ST_INSUFFICIENT_PRIVILEGE,
                         "new row violates row-level security policy \"%s\" for table \"%s\"", policy, w->target->name)
               : err_set(err, ST_INSUFFICIENT_PRIVILEGE, "new row violates row-level security policy for table \"%s\"",
                         w->target->name);
}

/* "(a, b)=(1, x)"; `row` has no overflow references in what keys are made from. */
static STATUS key_text(Report *r, unsigned index, const HeapValue *row)
{
    const CatIndex *x = &r->w->rel->indexes[index];
    HeapValue values[CAT_INDEX_COLUMNS_MAX];
    CatKeyKind kind;
    Status st = catalog_index_values(&r->cx, &r->w->keys, index, row, values, &kind);
    for (uint16_t k = 0; k < x->n_keys && st == ST_OK; k++) {
        strbuf_puts(&r->text, k == 0 ? "(" : ", ");
        st = catalog_index_key_text(&r->cx, r->w->rel, x, k, true, r->w->env->facts, &r->text);
    }
    for (uint16_t k = 0; k < x->n_keys && st == ST_OK; k++) {
        strbuf_puts(&r->text, k == 0 ? ")=(" : ", ");
        if (values[k].state == HEAP_NULL) {
            strbuf_puts(&r->text, "null");
        } else {
            st = put_text(&r->fx, &x->columns[k].type, &values[k], &r->text);
        }
    }
    strbuf_putc(&r->text, ')');
    return st != ST_OK || !r->text.failed ? st : ST_OUT_OF_MEMORY;
}

static bool may_read_key(Report *r, unsigned index)
{
    const CatIndex *x = &r->w->rel->indexes[index];
    if (is_secured(r)) {
        return false;
    }
    bool may = may_read(r, r->w->rel, 0);
    for (uint16_t k = 0; !may && k < x->n_keys; k++) {
        if (x->columns[k].attnum <= 0 || !may_read(r, r->w->rel, x->columns[k].attnum)) {
            return false;
        }
    }
    return true;
}

static STATUS unique_error(Writer *w, unsigned index, const HeapValue *row, const char *message, const char *detail)
{
    Report r;
    report_begin(&r, w);
    const char *name = w->rel->indexes[index].name;
    Status st = err_set(w->env->cx->err, ST_UNIQUE_VIOLATION, "%s \"%s\"", message, name);
    if (row != NULL && may_read_key(&r, index) && key_text(&r, index, row) == ST_OK) {
        err_detail(w->env->cx->err, "Key %s %s.", r.text.p, detail);
    }
    err_object(w->env->cx->err, schema_name(&r), w->rel->name, NULL, name);
    report_end(&r);
    return st;
}

STATUS write_unique_error(Writer *w, unsigned index, const HeapValue *row)
{
    const CatIndex *original = catalog_index_of(w->rel, w->rel->indexes[index].copy_of);
    if (original != NULL) { /* applications know the constraint's name, not that of a transient copy */
        index = (unsigned)(original - w->rel->indexes);
    }
    const Status st = unique_error(w, index, row, "duplicate key value violates unique constraint", "already exists");
    if (st == ST_UNIQUE_VIOLATION) {
        err_routine(w->env->cx->err, "_bt_check_unique"); /* Node.js programs test this, not the SQLSTATE */
    }
    return st;
}

STATUS write_build_error(Writer *w, unsigned index, const HeapValue *row)
{
    return unique_error(w, index, row, "could not create unique index", "is duplicated");
}

STATUS write_exclusion_error(Writer *w, unsigned index, const HeapValue *row, const HeapValue *other, bool is_new)
{
    Report r;
    report_begin(&r, w);
    const char *name = w->rel->indexes[index].name, *existing = is_new ? "" : "existing ";
    Status st = err_set(w->env->cx->err, ST_EXCLUSION_VIOLATION, "%s exclusion constraint \"%s\"",
                        is_new ? "could not create" : "conflicting key value violates", name);
    bool shown = may_read_key(&r, index) && key_text(&r, index, row) == ST_OK;
    strbuf_printf(&r.text, " conflicts with %skey ", existing);
    if (shown && key_text(&r, index, other) == ST_OK) {
        err_detail(w->env->cx->err, "Key %s.", r.text.p);
    } else {
        err_detail(w->env->cx->err, is_new ? "Key conflicts exist." : "Key conflicts with existing key.");
    }
    err_object(w->env->cx->err, schema_name(&r), w->rel->name, NULL, name);
    report_end(&r);
    return st;
}

STATUS write_arbiter_error(Writer *w, unsigned index)
{
    Report r;
    report_begin(&r, w);
    Status st = err_set(w->env->cx->err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                        "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters");
    err_object(w->env->cx->err, schema_name(&r), w->rel->name, NULL, w->rel->indexes[index].name);
    report_end(&r);
    return st;
}
