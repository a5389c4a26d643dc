/*
 * ddl/shard/texts.c: what makes the text of a statement mean the same in all members (see steps.h).
 */
#include "catalog/objects/record_domain.h"
#include "ddl/shard/steps.h"
#include "ddl/partition/hierarchy.h"
#include "parse/parse.h"

/* ---- temporary relations ---- */

Status ddl_skips_temporary(Ddl *d, Str schema, Str name, bool *out_skips)
{
    uint8_t is_temporary = false;
    if (definition_others(d->s) != NULL) {
        CatRow row = {0};
        Oid oid = 0;
        bool no_schema = false;
        TRY(ddl_lookup(d, schema, name, &oid, &no_schema));
        const HeapValue key = cat_oid(oid);
        TRY(cat_find_one(d->cx, d->v, pg_class_oid_index, &key, 1, &row));
        is_temporary = row.values != NULL && row.values[pg_class_relpersistence].u8 == 't';
    }
    TRY(tape_agree(d->cx, d->v, &is_temporary, sizeof is_temporary));
    *out_skips = is_temporary && ddl_replays(d);
    return ST_OK;
}

/* ---- CREATE TABLE AS ---- */

/* A built-in type without a modifier goes by its own name, because "character" and "bit" mean a length of 1. */
static Status put_column(Ddl *d, const CatColumn *column, StrBuf *out)
{
    catalog_quote(str_from(column->name), out);
    strbuf_putc(out, ' ');
    if (column->type < OID_FIRST_NORMAL && column->typmod == -1 && type_by_oid(column->type) != NULL &&
        column->value_type.domain == 0) {
        strbuf_printf(out, "pg_catalog.\"%s\"", type_by_oid(column->type)->name);
    } else {
        TRY(catalog_format_type(d->cx, d->v, column->type, column->typmod, out));
    }
    if (column->collation != 0) {
        strbuf_printf(out, " COLLATE pg_catalog.\"#%u\"", column->collation);
    }
    return ST_OK;
}

static Status put_option(Ddl *d, const AstDefElem *option, StrBuf *out)
{
    Str value = {0};
    TRY(ddl_option_text(d, option, &value));
    if (option->name_space.p != NULL) {
        catalog_quote(option->name_space, out);
        strbuf_putc(out, '.');
    }
    catalog_quote(option->name, out);
    strbuf_puts(out, " = E'");
    for (size_t i = 0; i < value.len; i++) {
        strbuf_append(out, value.p + i, value.p[i] == '\'' || value.p[i] == '\\');
        strbuf_putc(out, value.p[i]);
    }
    strbuf_putc(out, '\'');
    return ST_OK;
}

static Status put_table(Ddl *d, const CatRelation *table, const AstList *options, StrBuf *out)
{
    const char *name = NULL;
    TRY(ddl_full_name(d, table, &name));
    strbuf_printf(out, "CREATE %sTABLE %s (", table->persistence == 'u' ? "UNLOGGED " : "", name);
    for (unsigned i = 0; i < table->n_columns; i++) {
        strbuf_puts(out, i > 0 ? ", " : "");
        TRY(put_column(d, &table->columns[i], out));
    }
    for (uint32_t i = 0; i < options->count; i++) {
        strbuf_puts(out, i > 0 ? ", " : ") WITH (");
        TRY(put_option(d, AST_CAST(options->items[i], DefElem, DEF_ELEM), out));
    }
    strbuf_putc(out, ')');
    return out->failed ? ctx_nomem(d->cx, out->len) : ST_OK;
}

Status ddl_send_new_table(Ddl *d, const AstCreateStmt *stmt)
{
    const CatRelation *table = NULL;
    Oid schema = 0, oid = 0;
    StrBuf sql;
    if (definition_others(d->s) == NULL || !d->v->oid_tape->wrote_permanent) {
        return ST_OK;
    }
    TRY(ddl_creation_schema(d, stmt->relation, &schema));
    TRY(catalog_relation_oid(d->cx, d->v, schema, stmt->relation->name, &oid));
    TRY(ddl_again(d, oid, &table));
    strbuf_init(&sql, d->cx->budget);
    Status st = put_table(d, table, &stmt->options, &sql);
    st = st == ST_OK ? definition_send_text(d->s, strbuf_str(&sql)) : st;
    strbuf_done(&sql);
    return st;
}

/* ---- values for the rows there are ---- */

Status ddl_agree_on_value(Ddl *d, const ValueType *type, HeapValue *io_value, bool *io_is_known)
{
    uint8_t is_known = *io_is_known;
    TRY(tape_agree(d->cx, d->v, &is_known, sizeof is_known));
    *io_is_known = is_known != 0;
    if (!*io_is_known || d->v->oid_tape == NULL) {
        return ST_OK;
    }
    if (ddl_replays(d)) {
        *io_value = (HeapValue){.state = HEAP_PRESENT};
    }
    if (type->phys != P_STR) {
        return tape_agree(d->cx, d->v, io_value->bytes, phys_bytes((PhysType)type->phys));
    }
    Str bytes = cat_get_str(io_value);
    TRY(tape_agree_text(d->cx, d->v, &bytes));
    if (ddl_replays(d)) {
        *io_value = cat_str(bytes);
    }
    return ST_OK;
}

/* A stable function that is not parallel safe, such as txid_current(), may give each session its own answer. */
static ExprVisit find_session_function(void *out_fn, const Expr *e)
{
    const bool calls =
        e->kind == EXPR_CALL || e->kind == EXPR_DISTINCT || e->kind == EXPR_NULLIF || e->kind == EXPR_ANY_ALL;
    const FnRow *fn = calls ? e->u.call->call.fn : NULL;
    if (fn == NULL || fn->volatility == 'i' || fn->parallel == 's') {
        return EXPR_DESCEND;
    }
    *(const FnRow **)out_fn = fn;
    return EXPR_STOP;
}

Status ddl_check_same_everywhere(Ddl *d, const CatRelation *rel, const Expr *value)
{
    static const char hint[] = "Change the type first, and then set the values with UPDATE.";
    const FnRow *fn = NULL;
    if (!cat_is_reference(rel) || definition_others(d->s) == NULL || value == NULL) {
        return ST_OK;
    }
    if (expr_volatility(value) == 'v') {
        return placement_refuse(d->cx, hint, "cannot compute volatile values for the rows of reference table \"%s\"",
                                rel->name);
    }
    TRY(expr_walk(value, find_session_function, (void *)&fn, d->cx->err));
    return fn == NULL ? ST_OK
                      : placement_refuse(d->cx, hint,
                                         "function %s is not parallel safe, so it cannot compute values for the rows "
                                         "of reference table \"%s\"",
                                         fn->name, rel->name);
}

Status ddl_agree_on_fill(Ddl *d, const CatRelation *rel, const CatColumn *column)
{
    CatDomain domain = {0};
    BindDefinition value = {0};
    AstNode *tree = NULL;
    if (!cat_is_reference(rel) || definition_others(d->s) == NULL || column->generated != '\0') {
        return ST_OK;
    }
    bool has_domain = false;
    TRY(catalog_has_domain(d->cx, d->v, &column->value_type, &has_domain));
    TRY(has_domain ? catalog_domain(d->cx, d->v, column->value_type.domain, &domain) : ST_OK);
    const char *text = column->default_text != NULL ? column->default_text : domain.default_text;
    if (text == NULL) {
        return ST_OK;
    }
    TRY(parse_expr(&parse_stored, d->cx, text, strlen(text), &tree));
    TRY(bind_definition(d->cx, &d->expressions, NULL, column, tree, &value));
    const FnRow *fn = NULL;
    if (value.expr == NULL) {
        return ST_OK;
    }
    TRY(expr_walk(value.expr, find_session_function, (void *)&fn, d->cx->err));
    return fn != NULL || expr_volatility(value.expr) == 'v' ? definition_copy_rows(d->s, rel) : ST_OK;
}

/* ---- numbers for a new serial column ---- */

/* Where a group's copy of the sequence begins. It lies on the tape. */
typedef struct Loan {
    int64_t last;
    uint32_t is_called;
    GroupId group;
} Loan;

static Status open_sequence_of(Ddl *d, Oid table, int16_t attnum, const CatRelation **out_sequence)
{
    CatDependency *by = NULL;
    uint32_t n = 0;
    TRY(catalog_dependents(d->cx, d->v, (CatAddress){CLASS_RELATION, table, attnum}, &by, &n));
    for (uint32_t i = 0; i < n; i++) {
        if (by[i].object.class_id == CLASS_RELATION) { /* a new column has no index yet */
            return ddl_again(d, by[i].object.oid, out_sequence);
        }
    }
    return ddl_fail(d, -1, ST_INTERNAL, "column %d of table %u has no sequence", attnum, table);
}

static Status take_count(void *count, const Str *values, uint32_t n)
{
    *(uint64_t *)count = 0;
    for (size_t i = 0; n == 1 && i < values[0].len; i++) {
        *(uint64_t *)count = *(uint64_t *)count * 10 + (uint64_t)(values[0].p[i] - '0');
    }
    return ST_OK;
}

static Status set_aside(Ddl *d, const CatRelation *rel, const CatRelation *sequence, Loan *io_loan)
{
    const char *name = NULL;
    uint64_t n_rows = 0;
    bool is_called = false;
    TRY(ddl_full_name(d, rel, &name));
    const char *sql = ddl_text(d, "SELECT pg_catalog.count(*) FROM %s", name);
    TRY(sql != NULL ? remote_query(d->s, io_loan->group, 0, sql, take_count, &n_rows) : ST_OUT_OF_MEMORY);
    TRY(catalog_sequence_state(d->cx, d->v, sequence, &io_loan->last, &is_called));
    io_loan->is_called = is_called;
    for (int64_t unused = 0; n_rows > 0; n_rows--) {
        TRY(catalog_sequence_next(d->cx, d->v, sequence, &unused));
        TRY(ctx_poll(d->cx));
    }
    return ST_OK;
}

/* Nobody outside the transaction sees the sequence, so a group cannot ask home for a range of it. */
Status ddl_lend_numbers(Ddl *d, const CatRelation *rel, int16_t attnum)
{
    const CatRelation *sequence = NULL;
    if (!cat_is_distributed(rel) || (definition_others(d->s) == NULL && !ddl_replays(d))) {
        return ST_OK;
    }
    TRY(open_sequence_of(d, rel->oid, attnum, &sequence));
    ASSERT(sequence != NULL);
    DdlTables tables = {0};
    TRY(ddl_replays(d) ? ST_OK : ddl_subtree(d, rel, LOCK_ACCESS_EXCLUSIVE, &tables));
    for (uint32_t i = 0; i < tables.n; i++) {
        TRY(definition_lock_table(d->s, tables.v[i], LOCK_ACCESS_EXCLUSIVE, LOCK_WAIT));
    }
    const GroupList *owners = &rel->placement->colocation.groups;
    for (uint32_t i = 0; i < owners->n; i++) {
        Loan loan = {.group = owners->v[i]};
        TRY(ddl_replays(d) || loan.group == GROUP_HOME ? ST_OK : set_aside(d, rel, sequence, &loan));
        TRY(tape_agree(d->cx, d->v, &loan, sizeof loan));
        if (ddl_replays(d) && loan.group == session_group(d->s)) {
            TRY(catalog_sequence_set(d->cx, d->v, sequence, loan.last, loan.is_called != 0));
            d->v->oid_tape->lent_sequence = sequence->oid;
        }
    }
    return ST_OK;
}
