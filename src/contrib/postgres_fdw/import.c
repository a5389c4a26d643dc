/*
 * contrib/postgres_fdw/import.c: see import.h.
 *
 * One query reads all columns. The remote search path is pg_catalog, so other types come with their schemas.
 */
#include "contrib/postgres_fdw/import.h"

#include "contrib/postgres_fdw/link.h"
#include "contrib/validator.h"

enum { FIRST_WITH_PARTITIONS = 10, FIRST_WITH_GENERATED = 12 };
enum { TABLE, COLUMN, TYPE, NOT_NULL, DEFAULT, GENERATED, COLLATION_SCHEMA, COLLATION, N_FIELDS };

typedef struct Import {
    Ctx *cx;
    Arena *arena;
    const AstImportSchemaStmt *request;
    bool keeps_collations, keeps_defaults, keeps_generated, keeps_not_null;
    StrBuf query;
    const ForeignImported **end; /* of the list */
    const char *table;           /* whose columns are arriving; NULL before the first */
    StrBuf columns;              /* their definitions so far */
} Import;

/* ---- options ---- */

static Status read_option(Import *im, const AstDefElem *e)
{
    const ForeignOption option = {e->name.p, AST_CAST(e->arg, String, STRING)->text.p};
    bool *flag = strcmp(option.name, "import_collate") == 0     ? &im->keeps_collations
                 : strcmp(option.name, "import_default") == 0   ? &im->keeps_defaults
                 : strcmp(option.name, "import_generated") == 0 ? &im->keeps_generated
                 : strcmp(option.name, "import_not_null") == 0  ? &im->keeps_not_null
                                                                : NULL;
    return flag != NULL ? option_read_bool(im->cx->err, &option, flag)
                        : err_set(im->cx->err, ST_FDW_INVALID_OPTION_NAME, "invalid option \"%s\"", option.name);
}

/* ---- the query ---- */

/* Appends a text of sql_format, which is NULL without memory. */
static void put(StrBuf *out, const char *text)
{
    if (text != NULL) {
        strbuf_puts(out, text);
    } else {
        out->failed = true;
    }
}

/* A partition is imported only if LIMIT TO names it. */
static void put_choice(const Import *im, int version, StrBuf *sql)
{
    const AstImportSchemaStmt *q = im->request;
    if (q->kind != AST_IMPORT_LIMIT_TO && version >= FIRST_WITH_PARTITIONS) {
        put(sql, " AND NOT c.relispartition");
    }
    if (q->kind == AST_IMPORT_ALL) {
        return;
    }
    put(sql, q->kind == AST_IMPORT_EXCEPT ? " AND c.relname NOT IN (" : " AND c.relname IN (");
    for (uint32_t i = 0; i < q->tables.count; i++) {
        put(sql, sql_format(im->arena, "%s%L", i > 0 ? ", " : "",
                            AST_CAST(q->tables.items[i], RangeVar, RANGE_VAR)->name.p));
    }
    put(sql, ")");
}

static void put_query(const Import *im, int version, StrBuf *sql)
{
    static const char query[] =
        "SELECT c.relname, a.attname, format_type(a.atttypid, a.atttypmod), a.attnotnull,"
        " pg_get_expr(d.adbin, d.adrelid), %s, ln.nspname, l.collname"
        " FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace"
        " LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped"
        " LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum"
        " LEFT JOIN pg_collation l ON l.oid = a.attcollation"
        " LEFT JOIN pg_namespace ln ON ln.oid = l.collnamespace"
        " WHERE c.relkind IN ('r', 'v', 'f', 'm', 'p') AND n.nspname = %L";
    put(sql, sql_format(im->arena, query, version >= FIRST_WITH_GENERATED ? "a.attgenerated" : "NULL",
                        im->request->remote_schema.p));
    put_choice(im, version, sql);
    put(sql, " ORDER BY c.relname, a.attnum");
}

static void write_query(void *arg, Link *link)
{
    const Import *im = arg;
    link_put_parse(link, strbuf_str(&im->query), NULL, 0);
    link_put_bind(link, "", (LinkValues){0});
    link_put_execute(link, "", 0);
}

/* ---- its rows ---- */

/* A field that is NULL reads as "". */
static void put_column(Import *im, const char *const *field)
{
    StrBuf *out = &im->columns;
    const bool has_expression = field[DEFAULT][0] != '\0', is_generated = field[GENERATED][0] != '\0';
    put(out, sql_format(im->arena, "%s\n  %I %s OPTIONS (column_name %L)", out->len > 0 ? "," : "", field[COLUMN],
                        field[TYPE], field[COLUMN]));
    if (im->keeps_collations && field[COLLATION][0] != '\0') {
        put(out, sql_format(im->arena, " COLLATE %I.%I", field[COLLATION_SCHEMA], field[COLLATION]));
    }
    if (im->keeps_defaults && has_expression && !is_generated) {
        put(out, sql_format(im->arena, " DEFAULT %s", field[DEFAULT]));
    }
    /* A virtual column becomes a stored one. In a foreign table, either is read from the server and never sent. */
    if (im->keeps_generated && has_expression && is_generated) {
        put(out, sql_format(im->arena, " GENERATED ALWAYS AS (%s) STORED", field[DEFAULT]));
    }
    if (im->keeps_not_null && field[NOT_NULL][0] == 't') {
        put(out, " NOT NULL");
    }
}

static Status finish_table(Import *im)
{
    if (im->table == NULL) {
        return ST_OK;
    }
    ForeignImported *table = ARENA_NEW(im->arena, ForeignImported);
    const char *definition = sql_format(im->arena, "(%s\n) SERVER %I OPTIONS (schema_name %L, table_name %L)",
                                        im->columns.len > 0 ? im->columns.p : "", im->request->server.p,
                                        im->request->remote_schema.p, im->table);
    if (table == NULL || definition == NULL || im->columns.failed) {
        return ctx_nomem(im->cx, im->columns.len);
    }
    *table = (ForeignImported){.name = im->table, .definition = definition};
    *im->end = table;
    im->end = &table->next;
    strbuf_reset(&im->columns);
    return ST_OK;
}

static Status take_column(void *arg, ClientMessage message)
{
    Import *im = arg;
    Str texts[N_FIELDS];
    const char *field[N_FIELDS];
    if (message.type != 'D') {
        return ST_OK;
    }
    TRY(remote_split_row(message.body, N_FIELDS, im->cx->err, texts));
    for (unsigned i = 0; i < N_FIELDS; i++) {
        field[i] = texts[i].p != NULL ? arena_strndup(im->arena, texts[i].p, texts[i].len) : "";
        if (field[i] == NULL) {
            return ctx_nomem(im->cx, texts[i].len);
        }
    }
    if (im->table == NULL || strcmp(im->table, field[TABLE]) != 0) {
        TRY(finish_table(im));
        im->table = field[TABLE];
    }
    if (field[COLUMN][0] != '\0') { /* A table without columns has one row of NULLs. */
        put_column(im, field);
    }
    return ST_OK;
}

/* ---- the statement ---- */

static Status describe_tables(Import *im, Link *link, const ForeignRelation *target)
{
    const char *schema = im->request->remote_schema.p, *found = "";
    TRY(link_query_row(link, target, sql_format(im->arena, "SELECT 1 FROM pg_namespace WHERE nspname = %L", schema),
                       im->arena, 1, &found));
    if (found[0] == '\0') {
        return err_set(im->cx->err, ST_FDW_SCHEMA_NOT_FOUND, "schema \"%s\" is not present on foreign server \"%s\"",
                       schema, target->server.name);
    }
    put_query(im, link->remote->client->version, &im->query);
    if (im->query.failed) {
        return ctx_nomem(im->cx, im->query.len);
    }
    TRY(link_run(link, &(LinkRequest){target, im->query.p, im, write_query, take_column}));
    return finish_table(im);
}

static Status describe(Ctx *cx, Arena *arena, const ForeignServer *server, const AstImportSchemaStmt *request,
                       const ForeignImported **out_first)
{
    const ForeignRelation target = {.server = *server}; /* A link needs no table. */
    Import im = {.cx = cx,
                 .arena = arena,
                 .request = request,
                 .keeps_collations = true,
                 .keeps_generated = true,
                 .keeps_not_null = true,
                 .end = out_first};
    Link *link = NULL;
    *out_first = NULL;
    for (uint32_t i = 0; i < request->options.count; i++) {
        TRY(read_option(&im, AST_CAST(request->options.items[i], DefElem, DEF_ELEM)));
    }
    TRY(link_acquire(cx->session, &target, &link));
    strbuf_init(&im.query, cx->budget);
    strbuf_init(&im.columns, cx->budget);
    const Status st = describe_tables(&im, link, &target);
    strbuf_done(&im.columns);
    strbuf_done(&im.query);
    link_release(link);
    return st;
}

const ForeignImporter POSTGRES_FDW_IMPORTER = {.handler = "postgres_fdw_handler", .describe = describe};
