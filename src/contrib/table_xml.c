/*
 * contrib/table_xml.c: query_to_xml, table_to_xml and cursor_to_xml, which write rows as XML in PostgreSQL's layout. The query
 * runs read-only, with the caller's privileges and snapshot.
 */
#include "contrib/contrib_int.h"
#include "session/core.h"
#include "types/kernels.h"
#include "types/xml/xml.h"

typedef struct Document {
    FnCtx *fx;
    Str table; /* p NULL: the rows are of no table */
    bool shows_nulls;
    bool is_forest; /* each row is a root */
    Str target_namespace;
    StrBuf text;
} Document;

/* ---- writing ---- */

static void put_root_name(Document *d)
{
    xml_put_name(d->table.p != NULL ? d->table : str_from(d->is_forest ? "row" : "table"), true, &d->text);
}

static void open_root(Document *d)
{
    strbuf_putc(&d->text, '<');
    put_root_name(d);
    strbuf_puts(&d->text, " xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\"");
    if (d->target_namespace.len > 0) {
        strbuf_printf(&d->text, " xmlns=\"%.*s\"", (int)d->target_namespace.len, d->target_namespace.p);
    }
    strbuf_puts(&d->text, d->is_forest ? ">\n" : ">\n\n");
}

static void close_root(Document *d)
{
    strbuf_puts(&d->text, "</");
    put_root_name(d);
    strbuf_puts(&d->text, d->is_forest ? ">\n\n" : ">\n");
}

static Status put_cell(Document *d, FnCtx *fx, const LogicalColumn *column, const Vector *v, uint32_t row)
{
    strbuf_puts(&d->text, "  <");
    xml_put_name(str_from(column->name), true, &d->text);
    if (vec_is_null(v, row)) {
        strbuf_puts(&d->text, " xsi:nil=\"true\"/>\n");
        return ST_OK;
    }
    strbuf_putc(&d->text, '>');
    TRY(xml_put_content(fx, &column->type, vec_at(v, row), &d->text));
    strbuf_puts(&d->text, "</");
    xml_put_name(str_from(column->name), true, &d->text);
    strbuf_puts(&d->text, ">\n");
    return ST_OK;
}

static Status put_row(Document *d, const LogicalColumns *columns, const Chunk *chunk, uint32_t row)
{
    Ctx *cx = d->fx->cx;
    FnCtx fx = {.cx = cx, .arena = d->fx->arena, .facts = d->fx->facts, .site_arena = d->fx->arena};
    const ArenaMark mark = arena_mark(fx.arena);
    if (d->is_forest) {
        open_root(d);
    } else {
        strbuf_puts(&d->text, "<row>\n");
    }
    for (uint32_t i = 0; i < columns->n; i++) {
        if (d->shows_nulls || !vec_is_null(&chunk->columns[i], row)) {
            TRY(put_cell(d, &fx, &columns->v[i], &chunk->columns[i], row));
        }
    }
    if (d->is_forest) {
        close_root(d);
    } else {
        strbuf_puts(&d->text, "</row>\n\n");
    }
    arena_rewind(fx.arena, mark);
    return d->text.failed ? ctx_nomem(cx, d->text.len) : ST_OK;
}

static void begin_rows(Document *d)
{
    if (!d->is_forest) {
        open_root(d);
    }
}

/* ---- where the rows come from ---- */

/* Writes all but the end of the document. */
typedef Status RowSource(Session *s, Frame *f, const void *const *args, Document *d);

static Status take_rows(void *document, const LogicalColumns *columns, const Chunk *chunk)
{
    for (uint32_t i = 0; i < chunk_rows(chunk); i++) {
        TRY(put_row(document, columns, chunk, sel_row(chunk->sel, i)));
    }
    return ST_OK;
}

static Status run_query(Session *s, Frame *f, Str sql, Document *d)
{
    begin_rows(d);
    return native_query(s, f, sql, &(RowSink){.take = take_rows, .arg = d});
}

static Status of_query(Session *s, Frame *f, const void *const *args, Document *d)
{
    return run_query(s, f, strview_str(args[0]), d);
}

static Status query_of_table(Session *s, Oid table, Document *d, StrBuf *out_sql)
{
    const HeapValue key = cat_oid(table);
    CatObject schema;
    CatRow row;
    TRY(cat_find_one(&s->cx, &s->view, pg_class_oid_index, &key, 1, &row));
    if (row.values == NULL) {
        return err_set(&s->error, ST_UNDEFINED_TABLE, "relation with OID %u does not exist", table);
    }
    TRY(catalog_object(&s->cx, &s->view, CAT_SCHEMA, cat_get_oid(&row.values[pg_class_relnamespace]), &schema));
    d->table = cat_get_str(&row.values[pg_class_relname]);
    TRY(text_keep(s, d->fx->arena, &d->table));
    strbuf_puts(out_sql, "SELECT * FROM ");
    catalog_quote(str_from(schema.name), out_sql);
    strbuf_putc(out_sql, '.');
    catalog_quote(d->table, out_sql);
    return out_sql->failed ? ctx_nomem(&s->cx, out_sql->len) : ST_OK;
}

static Status of_table(Session *s, Frame *f, const void *const *args, Document *d)
{
    StrBuf sql;
    strbuf_init(&sql, s->cx.budget);
    Status st = query_of_table(s, *(const Oid *)args[0], d, &sql);
    if (st == ST_OK) {
        st = run_query(s, f, strbuf_str(&sql), d);
    }
    strbuf_done(&sql);
    return st;
}

/* As in FETCH, a negative count reads backwards, and 0 reads the current row again. */
static Status of_cursor(Session *s, Frame *f, const void *const *args, Document *d)
{
    const int64_t count = *(const int32_t *)args[1], step = (count > 0) - (count < 0);
    const AstFetchStmt one = {.direction = AST_FETCH_FORWARD, .count = step};
    const Str given = strview_str(args[0]);
    const char *name = arena_strndup(s->cx.arena, given.p, given.len);
    Portal *cursor = NULL;
    if (name == NULL) {
        return ctx_nomem(&s->cx, given.len);
    }
    TRY(frame_find_cursor(s, name, &cursor));
    begin_rows(d);
    for (int64_t left = count != 0 ? count * step : 1; left > 0; left--) {
        FrameCursorRow row = {0};
        uint64_t n = 0;
        TRY(frame_fetch(f, cursor, &one, &row, &n));
        if (row.chunk == NULL) {
            break;
        }
        TRY(put_row(d, portal_columns(cursor), row.chunk, row.at));
    }
    return ST_OK;
}

/* ---- the functions ---- */

static Status write_document(RowSource *source, const void *const *args, Document *d, Vector *out, uint32_t row)
{
    Ctx *cx = d->fx->cx;
    Frame *f = NULL;
    TRY(native_frame(d->fx, d->fx->call->fn->name, &f));
    TRY(frame_pop(f, source(cx->session, f, args, d)));
    if (!d->is_forest) {
        close_root(d);
    }
    const Str text = strbuf_str(&d->text);
    return !d->text.failed && heap_str(&out->heap, text.p, text.len, vec_at(out, row)) ? ST_OK
                                                                                       : ctx_nomem(cx, text.len);
}

/* The last arguments of each function are nulls, tableforest and targetns. */
static Status write_documents(RowSource *source, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n,
                              Vector *out)
{
    const unsigned n_args = fx->call->nargs;
    ASSERT(n_args == 4 || n_args == 5);
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = fx->error_row = sel_row(sel, i);
        const void *const first[] = {vec_at(args[0], row), vec_at(args[1], row)};
        Document d = {.fx = fx,
                      .shows_nulls = *(const uint8_t *)vec_at(args[n_args - 3], row) != 0,
                      .is_forest = *(const uint8_t *)vec_at(args[n_args - 2], row) != 0,
                      .target_namespace = strview_str(vec_at(args[n_args - 1], row))};
        strbuf_init(&d.text, fx->cx->budget);
        const Status st = write_document(source, first, &d, out, row);
        strbuf_done(&d.text);
        TRY(st);
    }
    return ST_OK;
}

KERNEL_FN(query_to_xml)
{
    return write_documents(of_query, fx, args, sel, n, out);
}

KERNEL_FN(table_to_xml)
{
    return write_documents(of_table, fx, args, sel, n, out);
}

KERNEL_FN(cursor_to_xml)
{
    return write_documents(of_cursor, fx, args, sel, n, out);
}

static Status register_sql(Ctx *cx, Engine *e)
{
    enum {
        USES = FN_READS_STORAGE | FN_READS_SESSION | FN_HAS_EFFECTS | FN_ASKS_PRIVILEGES
    }; /* the query may call anything */
    static const KernelDef kernels[] = {
        {.src = "query_to_xml", .kernel = query_to_xml, .flags = USES, .since_format = 6},
        {.src = "table_to_xml", .kernel = table_to_xml, .flags = USES, .since_format = 6},
        {.src = "cursor_to_xml", .kernel = cursor_to_xml, .flags = USES, .since_format = 6}};
    return registry_add_kernels(parts_registry(e), kernels, ARRAY_LEN(kernels), cx->err);
}

const EnginePart TABLE_XML_PART = {.steps[STEP_REGISTER] = register_sql};
