/*
 * catalog/index_text.c: see index_text.h. The texts are written from the expressions that the table was loaded with, in the
 * form that bind/stored/definition.c gives them.
 */
#include "catalog/index_text.h"

#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/partition/partition.h"
#include "expr/deparse.h"
#include "types/user_fn.h"

/* A row that is written as ROW(...) carries no names once it has a type. */
static bool is_whole_row(const Expr *e)
{
    return e->kind == EXPR_ROW && e->u.names != NULL && type_is_composite(&e->type);
}

static ExprVisit find_whole_row(void *io_found, const Expr *e)
{
    *(bool *)io_found |= is_whole_row(e);
    return EXPR_DESCEND;
}

bool catalog_index_takes_row(const CatIndex *index)
{
    bool found = false;
    Error too_deep;
    for (unsigned k = 0; index->computed != NULL && k <= index->n_keys; k++) {
        const Expr *e = k < index->n_keys ? index->computed->keys[k] : index->computed->predicate;
        if (e != NULL && expr_walk(e, find_whole_row, &found, &too_deep) != ST_OK) {
            return true;
        }
    }
    return found;
}

typedef struct Naming {
    Ctx *cx;
    CatView *v;                /* for the stored form; NULL: the text is shown */
    const SessionFacts *facts; /* of the session that it is shown to; may be NULL */
    const CatRelation *rel;
    int16_t renamed; /* attribute that is to be called: */
    Str name;
    bool is_compared; /* the text is only compared with another */
} Naming;

static Status column_name(void *arg, const Expr *column, StrBuf *out)
{
    const Naming *n = arg;
    bool renamed = n->renamed > 0 && column->u.column == (ColumnId)(n->renamed - 1);
    catalog_quote(renamed ? n->name : str_from(n->rel->columns[column->u.column].name), out);
    return ST_OK;
}

static Status put_row(void *arg, const Expr *row, StrBuf *out, bool *out_done)
{
    const Naming *n = arg;
    *out_done = is_whole_row(row);
    if (*out_done) {
        catalog_quote(str_from(n->v != NULL ? STORED_WHOLE_ROW : n->rel->name), out);
        strbuf_puts(out, n->v != NULL ? "" : ".*");
    }
    return ST_OK;
}

static Status attributes_of(void *arg, Oid composite, ExprAttributes *out)
{
    const Naming *n = arg;
    CatComposite type;
    TRY(catalog_composite(n->cx, n->v, n->cx->arena, composite, &type));
    *out = (ExprAttributes){type.n, type.types, type.attnums};
    return ST_OK;
}

/* Leaves *out alone if the names are out of reach, as in a thread without a session. */
static Status fields_of(const Naming *n, const Expr *row, RecordFields *out)
{
    const NameHooks *hooks = n->facts != NULL ? n->facts->names : NULL;
    FnCtx fx = {.cx = n->cx, .arena = n->cx->arena, .facts = n->facts};
    if (!type_is_composite(&row->type)) {
        ASSERT(row->kind == EXPR_CALL && user_fn(row->u.call->call.fn) != NULL);
        *out = user_fn(row->u.call->call.fn)->columns;
    } else if (hooks != NULL && hooks->record_fields != NULL) {
        TRY(hooks->record_fields(hooks->arg, &fx, row->type.domain, out));
    }
    return ST_OK;
}

static Status put_field(void *arg, const Expr *field, StrBuf *out)
{
    const Naming *n = arg;
    const Expr *row = field->args[0];
    RecordFields fields = {0};
    if (n->v != NULL && type_is_composite(&row->type)) {
        ExprAttributes attributes;
        TRY(attributes_of(arg, row->type.domain, &attributes));
        ASSERT(field->u.number < attributes.n); /* A change of the type locks the table, and has it loaded again. */
        strbuf_printf(out, "\"" STORED_FIELD "\"", attributes.numbers[field->u.number]);
        return ST_OK;
    }
    TRY(fields_of(n, row, &fields));
    if (field->u.number < fields.n) {
        catalog_quote(str_from(fields.names[field->u.number]), out);
    } else {
        strbuf_printf(out, "f%u", field->u.number + 1);
    }
    return ST_OK;
}

static Status put_expression(Naming *n, const Expr *e, bool pretty, StrBuf *out)
{
    const ExprNames names = {.arg = n,
                             .column = column_name,
                             .field = put_field,
                             .row = put_row,
                             .attributes = n->v != NULL ? attributes_of : NULL,
                             .hooks = n->facts != NULL ? n->facts->names : NULL,
                             .facts = n->facts,
                             .shows_defaults = n->is_compared};
    return expr_deparse(n->cx, e, &names, pretty, out);
}

/* f(...) as a whole needs no parentheses of its own. */
static bool looks_like_function(Str s)
{
    size_t i = 0;
    int depth = 0;
    while (i < s.len && (s.p[i] == '_' || s.p[i] == '.' || s.p[i] == '"' || (s.p[i] >= '0' && s.p[i] <= '9') ||
                         ((s.p[i] | 32) >= 'a' && (s.p[i] | 32) <= 'z'))) {
        i++;
    }
    if (i == 0 || i == s.len || s.p[i] != '(') {
        return false;
    }
    for (; i < s.len; i++) {
        depth += s.p[i] == '(' ? 1 : s.p[i] == ')' ? -1 : 0;
        if (depth == 0) {
            return i + 1 == s.len;
        }
    }
    return false;
}

static Status put_key(Naming *n, const CatIndex *index, unsigned key, bool pretty, StrBuf *out)
{
    int16_t attnum = index->columns[key].attnum;
    if (attnum > 0) {
        catalog_quote(str_from(n->rel->columns[attnum - 1].name), out);
        return ST_OK;
    }
    StrBuf text;
    strbuf_init(&text, n->cx->budget);
    Status st = put_expression(n, index->computed->keys[key], pretty, &text);
    if (st == ST_OK) {
        bool bare = looks_like_function(strbuf_str(&text));
        strbuf_puts(out, bare ? "" : "(");
        strbuf_append(out, text.p, text.len);
        strbuf_puts(out, bare ? "" : ")");
    }
    strbuf_done(&text);
    return st;
}

Status catalog_index_key_text(Ctx *cx, const CatRelation *rel, const CatIndex *index, unsigned key, bool pretty,
                              const SessionFacts *facts, StrBuf *out)
{
    return put_key(&(Naming){.cx = cx, .facts = facts, .rel = rel}, index, key, pretty, out);
}

Status catalog_index_stored_key(Ctx *cx, CatView *v, const CatRelation *rel, const CatIndex *index, unsigned key,
                                StrBuf *out)
{
    return put_key(&(Naming){.cx = cx, .v = v, .rel = rel}, index, key, false, out);
}

/* The stored texts of an index, with another name for the column. */
static STATUS renamed_texts(Ctx *cx, Naming *n, const CatIndex *x, StrBuf *out_keys, StrBuf *out_predicate)
{
    const CatComputed *c = x->computed;
    Status st = c->predicate != NULL ? put_expression(n, c->predicate, false, out_predicate) : ST_OK;
    for (unsigned k = 0; st == ST_OK && k < x->n_keys; k++) {
        if (c->keys[k] != NULL) {
            strbuf_puts(out_keys, out_keys->len > 0 ? ", " : "");
            st = put_expression(n, c->keys[k], false, out_keys);
        }
    }
    return st == ST_OK && (out_keys->failed || out_predicate->failed) ? ctx_nomem(cx, out_keys->len) : st;
}

static STATUS rename_in(Ctx *cx, CatView *v, Naming *n, const CatIndex *x)
{
    StrBuf keys, predicate;
    strbuf_init(&keys, cx->budget);
    strbuf_init(&predicate, cx->budget);
    Status st = renamed_texts(cx, n, x, &keys, &predicate);
    if (st == ST_OK) {
        const CatSet sets[] = {{pg_index_indexprs, keys.len > 0 ? cat_str(strbuf_str(&keys)) : heap_null()},
                               {pg_index_indpred, predicate.len > 0 ? cat_str(strbuf_str(&predicate)) : heap_null()}};
        st = index_set(cx, v, x->oid, sets, ARRAY_LEN(sets));
    }
    strbuf_done(&keys);
    strbuf_done(&predicate);
    return st;
}

static STATUS rename_in_partition_key(Ctx *cx, CatView *v, Naming *n, const CatIndex *key)
{
    StrBuf keys, predicate;
    strbuf_init(&keys, cx->budget);
    strbuf_init(&predicate, cx->budget);
    Status st = renamed_texts(cx, n, key, &keys, &predicate);
    st = st == ST_OK ? catalog_reword_partitioning(cx, v, n->rel->oid, strbuf_str(&keys)) : st;
    strbuf_done(&keys);
    strbuf_done(&predicate);
    return st;
}

STATUS index_rename_column(Ctx *cx, CatView *v, const CatRelation *rel, int16_t attnum, Str name)
{
    Naming n = {.cx = cx, .v = v, .rel = rel, .renamed = attnum, .name = name};
    Status st = cat_changed_relation(cx, v, rel->oid);
    if (st == ST_OK && rel->partitioning != NULL && index_computes_with(&rel->partitioning->key, attnum)) {
        st = rename_in_partition_key(cx, v, &n, &rel->partitioning->key);
    }
    for (unsigned i = 0; st == ST_OK && i < rel->n_indexes; i++) {
        st = index_computes_with(&rel->indexes[i], attnum) ? rename_in(cx, v, &n, &rel->indexes[i]) : ST_OK;
    }
    return st;
}

Status catalog_reword_indexes(Ctx *cx, CatView *v, Oid table, int16_t attnum)
{
    CatRelation *now = NULL;
    TRY(catalog_relation(cx, v, table, &now));
    const Status st = index_rename_column(cx, v, now, attnum, str_from(now->columns[attnum - 1].name));
    catalog_release(now);
    return st;
}

Status catalog_indexes_compute_alike(Ctx *cx, CatView *v, const CatRelation *table_a, const CatIndex *a,
                                     const CatRelation *table_b, const CatIndex *b, bool *out)
{
    StrBuf of_a, of_b;
    ASSERT(a->computed != NULL && b->computed != NULL);
    strbuf_init(&of_a, cx->budget);
    strbuf_init(&of_b, cx->budget);
    Status st = renamed_texts(cx, &(Naming){.cx = cx, .v = v, .rel = table_a, .is_compared = true}, a, &of_a, &of_a);
    if (st == ST_OK) {
        st = renamed_texts(cx, &(Naming){.cx = cx, .v = v, .rel = table_b, .is_compared = true}, b, &of_b, &of_b);
    }
    *out = st == ST_OK && str_eq(strbuf_str(&of_a), strbuf_str(&of_b));
    strbuf_done(&of_a);
    strbuf_done(&of_b);
    return st;
}

bool catalog_key_reads(const CatIndex *x, int16_t attribute)
{
    bool reads = false;
    for (uint32_t k = 0; k < x->n_keys; k++) {
        reads |= x->columns[k].attnum == attribute;
    }
    for (uint32_t i = 0; x->computed != NULL && i < x->computed->n_inputs; i++) {
        reads |= x->computed->inputs[i] + 1 == attribute;
    }
    return reads;
}
