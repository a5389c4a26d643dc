/*
 * logical/subscriber/target.c: our table for one of the publisher's, and the statements that change it (see apply.h).
 */
#include <stdlib.h>

#include "catalog/objects/publication.h"
#include "catalog/objects/trigger.h"
#include "catalog/type_text.h"
#include "logical/subscriber/apply.h"
#include "types/text/database_bytes.h"

enum { ARENA_BYTES = 1024, COLUMNS_MAX = 1664 };

/* ---- the publisher's description ---- */

static const char *take_name(Session *s, Target *t, Str *io)
{
    Str name = message_string(io);
    if (text_from_database_bytes(&s->cx, s->facts.database_encoding, &t->arena, &name) != ST_OK) {
        return NULL;
    }
    return arena_strndup(&t->arena, name.p, name.len);
}

static Status read_description(Session *s, Target *t, Str body)
{
    t->schema = take_name(s, t, &body);
    t->name = take_name(s, t, &body);
    t->has_full_identity = message_byte(&body) == 'f';
    const size_t n = t->n_columns = (uint16_t)message_u16(&body);
    t->columns = ARENA_ARRAY(&t->arena, TargetColumn, n + 1);
    t->old_row = ARENA_ARRAY(&t->arena, SessionValue, 4 * n + 1);
    t->shape = ARENA_ARRAY(&t->arena, uint8_t, n + 1);
    t->typmods = ARENA_ARRAY(&t->arena, int32_t, 2 * n + 1);
    if (t->typmods == NULL || t->schema == NULL || t->name == NULL || t->columns == NULL || t->old_row == NULL ||
        t->shape == NULL) {
        return ctx_nomem(&s->cx, body.len);
    }
    t->new_row = t->old_row + n;
    t->params = t->new_row + n;
    for (TargetColumn *c = t->columns; c < t->columns + n; c++) {
        c->in_identity = (message_byte(&body) & 1) != 0;
        c->name = take_name(s, t, &body);
        TRY(c->name != NULL ? ST_OK : ctx_nomem(&s->cx, body.len));
        if (message_bytes(&body, 2 * sizeof(uint32_t)).len == 0 || n > COLUMNS_MAX) { /* its type and modifier */
            return err_set(&s->error, ST_PROTOCOL_VIOLATION, "the publisher sent a malformed description of a table");
        }
    }
    return ST_OK;
}

Status target_new(Session *s, Str description, Target **out_target)
{
    Target *t = mem_alloc0(&s->budget, sizeof *t);
    TRY(t != NULL ? ST_OK : ctx_nomem(&s->cx, sizeof *t));
    arena_init(&t->arena, &s->budget, ARENA_BYTES);
    const Status st = read_description(s, t, description);
    if (st != ST_OK) {
        target_free(s, t);
        return st;
    }
    *out_target = t;
    return ST_OK;
}

static void forget_table(Session *s, Target *t)
{
    for (unsigned i = 0; i < TARGET_SHAPES; i++) {
        source_release(s, t->statements[i].source);
        t->statements[i].source = NULL;
    }
    catalog_release(t->rel);
    t->rel = NULL;
    t->is_mapped = false;
    t->n_made = 0;
}

void target_free(Session *s, Target *t)
{
    forget_table(s, t);
    arena_done(&t->arena);
    mem_free(&s->budget, t, sizeof *t);
}

/* ---- our table ---- */

static Status map_column(Session *s, const Target *t, TargetColumn *column)
{
    for (const CatColumn *c = t->rel->columns; c < t->rel->columns + t->rel->n_columns; c++) {
        if (!c->dropped && strcmp(c->name, column->name) == 0) {
            column->local = c;
            return ST_OK;
        }
    }
    return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "logical replication target relation \"%s.%s\" is missing replicated column: \"%s\"", t->schema,
                   t->name, column->name);
}

/* Our replica identity is the key if the publisher sends all of it; otherwise the publisher's is. */
static void choose_key(Target *t)
{
    const CatIndex *index = cat_identity_index(t->rel);
    unsigned n_sent = 0;
    for (TargetColumn *c = t->columns; c < t->columns + t->n_columns; c++) {
        c->is_key = false;
        for (unsigned k = 0; index != NULL && k < index->n_keys; k++) {
            c->is_key |= c->in_identity && index->columns[k].attnum == c->local->attnum;
        }
        n_sent += c->is_key;
    }
    const bool has_own = index != NULL && n_sent == index->n_keys;
    t->compares_rows = !has_own && t->has_full_identity;
    for (TargetColumn *c = t->columns; !has_own && c < t->columns + t->n_columns; c++) {
        c->is_key = c->in_identity && !(t->compares_rows && c->local->generated != '\0');
    }
}

/* Does a trigger see which columns an update sets? */
static bool watches_updates(const CatRelation *rel)
{
    bool watches = false;
    for (unsigned i = 0; i < rel->n_triggers; i++) {
        watches |= rel->triggers[i].enabled == 'A' || rel->triggers[i].enabled == 'R';
    }
    return watches;
}

static int by_table(const void *a, const void *b)
{
    const Oid x = ((const CatSubscribed *)a)->table, y = ((const CatSubscribed *)b)->table;
    return (x > y) - (x < y);
}

static Status lock_table(Applier *a, Target *t)
{
    Session *s = a->session;
    CatRelation *rel = NULL;
    const Status st =
        catalog_open_relation(&s->cx, &s->view, str_from(t->schema), str_from(t->name), LOCK_ROW_EXCLUSIVE, &rel);
    if (st == ST_UNDEFINED_TABLE || st == ST_INVALID_SCHEMA_NAME) {
        err_clear(&s->error);
        if (a->attempt->worker->is_of_migration) { /* W8 */
            forget_table(s, t);
            t->locked_in = a->group;
            t->from_lsn = UINT64_MAX;
            return ST_OK;
        }
        return err_set(&s->error, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "logical replication target relation \"%s.%s\" does not exist", t->schema, t->name);
    }
    TRY(st);
    t->locked_in = a->group;
    if (rel == t->rel) {
        catalog_release(rel);
        return ST_OK;
    }
    forget_table(s, t);
    t->rel = rel;
    const CatSubscribed *table =
        bsearch(&(CatSubscribed){.table = rel->oid}, a->attempt->tables, a->attempt->n_tables, sizeof *table, by_table);
    t->from_lsn = table != NULL ? table->from_lsn : UINT64_MAX;
    return ST_OK;
}

Status target_lock(Applier *a, Target *t, bool *out_applies)
{
    TRY(t->locked_in != a->group ? lock_table(a, t) : ST_OK);
    *out_applies = a->commit_lsn >= t->from_lsn; /* W2 */
    if (*out_applies && !t->is_mapped) {
        for (unsigned i = 0; i < t->n_columns; i++) {
            TRY(map_column(a->session, t, &t->columns[i]));
        }
        choose_key(t);
        t->sets_keys = watches_updates(t->rel);
        t->is_mapped = true;
    }
    return ST_OK;
}

/* ---- statements ---- */

typedef struct Text {
    Session *session;
    const Target *target;
    StrBuf sql;
    Oid *types;
    uint32_t n_params;
} Text;

static void put_name(Text *x, const char *name)
{
    catalog_quote(str_from(name), &x->sql);
}

static void put_param(Text *x, const TargetColumn *c)
{
    x->types[x->n_params++] = c->local->type;
    strbuf_printf(&x->sql, "$%u", x->n_params);
}

static void put_table(Text *x, const char *before, bool only)
{
    strbuf_printf(&x->sql, "%s%s", before, only && x->target->rel->partitioning == NULL ? "ONLY " : "");
    put_name(x, x->target->schema);
    strbuf_putc(&x->sql, '.');
    put_name(x, x->target->name);
}

/* The columns that are set, as a list of their names, their values, or both. Returns their number. */
static unsigned put_set(Text *x, const char *before, bool names, bool values)
{
    const Target *t = x->target;
    unsigned n = 0;
    for (unsigned i = 0; i < t->n_columns; i++) {
        if ((t->shape[1 + i] & SHAPE_SETS) == 0) {
            continue;
        }
        strbuf_puts(&x->sql, n++ == 0 ? before : ", ");
        if (names) {
            put_name(x, t->columns[i].name);
        }
        strbuf_puts(&x->sql, names && values ? " = " : "");
        if (values) {
            put_param(x, &t->columns[i]);
        }
    }
    return n;
}

/* Are equal values of the column the same in all respects? 1.0 equals 1.00, and json has no equality. */
static bool equality_is_identity(const CatColumn *c)
{
    static const Oid types[] = {OID_BOOL, OID_INT2,  OID_INT4,      OID_INT8,       OID_UUID,
                                OID_DATE, OID_BYTEA, OID_TIMESTAMP, OID_TIMESTAMPTZ};
    bool is = (c->type == OID_TEXT || c->type == OID_VARCHAR) && c->collation < OID_FIRST_NORMAL;
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        is |= c->type == types[i];
    }
    return is;
}

/* The operators of an extension's type are in its schema. */
static Status put_equals(Text *x, const TargetColumn *c)
{
    Session *s = x->session;
    CatObject type, schema;
    TRY(catalog_object(&s->cx, &s->view, CAT_TYPE, c->local->value_type.oid, &type));
    const bool is_of_extension = type.oid != 0 && type.kind == 'b' && type.element == 0;
    TRY(catalog_object(&s->cx, &s->view, CAT_SCHEMA, is_of_extension ? type.schema : OID_PG_CATALOG, &schema));
    strbuf_puts(&x->sql, " OPERATOR(");
    put_name(x, schema.name);
    strbuf_puts(&x->sql, ".=) ");
    put_param(x, c);
    return ST_OK;
}

/*
 * The cast rounds to the column's modifier. Only built-in types need that, and only their names are found whatever the
 * session's search path.
 */
static Status put_identical(Text *x, const TargetColumn *c)
{
    Session *s = x->session;
    strbuf_puts(&x->sql, "record_image_eq(ROW(");
    put_name(x, c->name);
    strbuf_puts(&x->sql, "), ROW(");
    put_param(x, c);
    if (c->local->type < OID_FIRST_NORMAL) {
        strbuf_puts(&x->sql, "::");
        TRY(catalog_format_exact_type(&s->cx, &s->view, c->local->type, c->local->typmod, &x->sql));
    }
    strbuf_puts(&x->sql, "))");
    return ST_OK;
}

/* IS NULL would also be true of a record whose fields are all NULL. */
static Status put_condition(Text *x, const TargetColumn *c, uint8_t shape)
{
    strbuf_puts(&x->sql, " AND ");
    if ((shape & SHAPE_IS_NULL) != 0) {
        strbuf_puts(&x->sql, "num_nulls(");
        put_name(x, c->name);
        strbuf_puts(&x->sql, ") = 1");
        return ST_OK;
    }
    if (x->target->compares_rows && !equality_is_identity(c->local)) {
        return put_identical(x, c);
    }
    put_name(x, c->name);
    return put_equals(x, c);
}

static Status put_where(Text *x)
{
    const Target *t = x->target;
    if (t->compares_rows) {
        put_table(x,
                  t->rel->partitioning != NULL ? " WHERE (tableoid, ctid) = (SELECT tableoid, ctid FROM "
                                               : " WHERE ctid = (SELECT ctid FROM ",
                  true);
    }
    strbuf_puts(&x->sql, " WHERE true");
    for (unsigned i = 0; i < t->n_columns; i++) {
        TRY((t->shape[1 + i] & ~SHAPE_SETS) != 0 ? put_condition(x, &t->columns[i], t->shape[1 + i]) : ST_OK);
    }
    strbuf_puts(&x->sql, t->compares_rows ? " LIMIT 1)" : "");
    return ST_OK;
}

static Status put_statement(Text *x)
{
    const char type = (char)x->target->shape[0];
    if (type != 'I') {
        put_table(x, type == 'U' ? "UPDATE " : "DELETE FROM ", true);
        (void)put_set(x, " SET ", true, true);
        return put_where(x);
    }
    put_table(x, "INSERT INTO ", false);
    const bool has_values = put_set(x, " (", true, false) > 0;
    (void)put_set(x, ") OVERRIDING SYSTEM VALUE VALUES (", false, true);
    strbuf_puts(&x->sql, has_values ? ")" : " DEFAULT VALUES");
    return ST_OK;
}

/* UPDATE has no OVERRIDING SYSTEM VALUE. */
static void override_identities(AstNode *tree)
{
    const AstList *targets = tree->tag == AST_UPDATE_STMT ? &AST_CAST(tree, UpdateStmt, UPDATE_STMT)->targets : NULL;
    for (uint32_t i = 0; targets != NULL && i < targets->count; i++) {
        targets->items[i]->location = LOCATION_OVERRIDING;
    }
}

static Status make_statement(Text *x, Target *t, unsigned at)
{
    Session *s = x->session;
    Source *source = NULL;
    TRY(x->types != NULL ? put_statement(x) : ctx_nomem(&s->cx, t->n_columns));
    TRY(x->sql.failed ? ctx_nomem(&s->cx, x->sql.len) : source_own(s, strbuf_str(&x->sql), &source));
    Statement *st = source_only_statement(source);
    override_identities(st->tree);
    const uint8_t *shape = arena_copy(&source->arena, t->shape, t->n_columns + 1U);
    st->given = arena_copy(&source->arena, x->types, (x->n_params + 1) * sizeof(Oid));
    st->n_given = x->n_params;
    if (shape == NULL || st->given == NULL) {
        source_release(s, source);
        return ctx_nomem(&s->cx, t->n_columns);
    }
    source_release(s, t->statements[at].source);
    t->statements[at].source = source;
    t->statements[at].shape = shape;
    t->n_made++;
    return ST_OK;
}

Status target_statement(Session *s, Target *t, Statement **out_statement)
{
    unsigned at = 0;
    ASSERT(t->is_mapped);
    while (at < TARGET_SHAPES && t->statements[at].source != NULL &&
           memcmp(t->statements[at].shape, t->shape, t->n_columns + 1U) != 0) {
        at++;
    }
    if (at == TARGET_SHAPES || t->statements[at].source == NULL) {
        Text x = {.session = s, .target = t, .types = ARENA_ARRAY(s->cx.arena, Oid, 2 * t->n_columns + 1)};
        at = t->n_made % TARGET_SHAPES;
        strbuf_init(&x.sql, &s->budget);
        const Status st = make_statement(&x, t, at);
        strbuf_done(&x.sql);
        TRY(st);
    }
    *out_statement = source_only_statement(t->statements[at].source);
    return ST_OK;
}
