/*
 * ddl/foreign/import.c: IMPORT FOREIGN SCHEMA.
 *
 * The wrapper describes the remote tables. Each then becomes a CREATE FOREIGN TABLE that runs as a statement of its own,
 * so that the other groups get its text and never ask the remote server.
 */
#include "ddl/foreign/foreign.h"
#include "parse/keywords.h"
#include "parse/parse.h"
#include "session/statement/foreign_import.h"
#include "session/statement/frame_statement.h"
#include "session/statement/script.h"

enum { ARENA_BYTES = 4096 };

/* Parts of the text are the remote server's words. Whatever they are, it must be the one statement that is meant. */
static Status check_text(Ddl *d, const AstImportSchemaStmt *q, Str text)
{
    AstStmtList *list = NULL;
    TRY(parse_sql(NULL, d->cx, text.p, text.len, &list));
    if (list->count == 1 && list->items[0].stmt->tag == AST_CREATE_FOREIGN_TABLE_STMT) {
        const AstCreateForeignTableStmt *made = (const AstCreateForeignTableStmt *)list->items[0].stmt;
        if (str_eq(made->server, q->server) && made->table->inherits.count == 0) {
            return ST_OK;
        }
    }
    return ddl_fail(d, -1, ST_FDW_ERROR, "server \"%s\" has sent an invalid description of a table", q->server.p);
}

static Status create_table(Ddl *d, const AstImportSchemaStmt *q, const ForeignImported *table)
{
    StrBuf sql;
    strbuf_init(&sql, d->cx->budget);
    strbuf_puts(&sql, "CREATE FOREIGN TABLE ");
    strbuf_put_ident(&sql, q->local_schema);
    strbuf_putc(&sql, '.');
    strbuf_put_ident(&sql, str_from(table->name));
    strbuf_printf(&sql, " %s", table->definition);
    Status st = sql.failed ? ctx_nomem(d->cx, sql.len) : check_text(d, q, strbuf_str(&sql));
    if (st == ST_OK) {
        st = script_run_nested(d->s, strbuf_str(&sql));
    }
    strbuf_done(&sql);
    if (st != ST_OK) {
        d->cx->err->position = 0;
        frame_error_context(d->cx->err, "importing foreign table \"%s\"", table->name);
    }
    return st;
}

static Status import(Ddl *d, const AstImportSchemaStmt *q, Oid server_oid, Arena *arena)
{
    ForeignServer server;
    const ForeignImporter *importer = NULL;
    const ForeignImported *table = NULL;
    TRY(catalog_foreign_server(d->cx, d->v, arena, server_oid, &server));
    TRY(foreign_importer_of(d->s, &server, &importer));
    TRY(importer->describe(d->cx, arena, &server, q, &table));
    for (; table != NULL; table = table->next) {
        TRY(create_table(d, q, table));
    }
    return ST_OK;
}

Status ddl_import_schema(Ddl *d, const AstImportSchemaStmt *q)
{
    CatRow row;
    Oid schema = 0;
    Arena arena;
    TRY(foreign_open_named(d, &FOREIGN_SERVER_CLASS, q->server, &row));
    const Oid server = cat_get_oid(&row.values[pg_foreign_server_oid]);
    TRY(catalog_may_use_server(d->cx, d->v, server, d->s->role));
    TRY(catalog_schema(d->cx, d->v, q->local_schema, &schema));
    TRY(ddl_may_create_in(d, schema));
    arena_init(&arena, d->cx->budget, ARENA_BYTES);
    const Status st = import(d, q, server, &arena);
    arena_done(&arena);
    return st;
}
