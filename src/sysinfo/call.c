/*
 * sysinfo/call.c: functions written for one row as kernels, and look-ups that all of them use.
 */
#include "parse/old_strings.h"
#include "sysinfo/sysinfo_int.h"

static void take_args(SysRow *r, const Vector *const *args, uint32_t row)
{
    for (unsigned i = 0; i < r->n_args; i++) {
        r->args[i] = vec_is_null(args[i], row) ? NULL : vec_at(args[i], row);
    }
}

static Status give_result(SysRow *r, Vector *out, uint32_t row)
{
    if (r->is_null) {
        vec_set_null(out, row);
        return ST_OK;
    }
    if (out->phys != P_STR || r->is_view) {
        memcpy(vec_at(out, row), &r->value, phys_bytes((PhysType)out->phys));
        return ST_OK;
    }
    return !r->text.failed && heap_str(&out->heap, r->text.p, r->text.len, vec_at(out, row))
               ? ST_OK
               : ctx_nomem(r->cx, r->text.len);
}

Status sys_begin(FnCtx *fx, SysRow *r)
{
    SysSession *session = fx->facts->session;
    if (session == NULL) {
        return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "function %s outside of a session is not supported",
                       fx->call->fn->name);
    }
    *r = (SysRow){.fx = fx, .cx = fx->cx, .session = session, .view = session->view, .n_args = fx->call->nargs};
    return ST_OK;
}

Status sys_run_as_owner(SysFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    SysRow r;
    Status st = sys_begin(fx, &r);
    if (st != ST_OK) {
        return fn_fail(fx, sel_row(sel, 0), st);
    }
    r.heap = &out->heap;
    ASSERT(r.n_args <= FN_CALL_ARGS);
    strbuf_init(&r.text, fx->cx->budget);
    for (uint32_t i = 0; st == ST_OK && i < n; i++) {
        uint32_t row = sel_row(sel, i);
        ArenaMark mark = arena_mark(fx->cx->arena);
        memset(&r.value, 0, sizeof r.value);
        r.is_null = r.is_view = false;
        strbuf_reset(&r.text);
        take_args(&r, args, row);
        st = ctx_poll(fx->cx);
        st = st != ST_OK ? st : fn(&r);
        st = st != ST_OK ? st : give_result(&r, out, row);
        arena_rewind(fx->cx->arena, mark);
        if (st != ST_OK) {
            fx->error_row = row;
        }
    }
    strbuf_done(&r.text);
    return st;
}

Status sys_run(SysFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    SysSession *session = fx->facts->session;
    if (LIKELY(session == NULL || session->view->role == session->role)) {
        return sys_run_as_owner(fn, fx, args, sel, n, out);
    }
    const Oid owner = session->view->role;
    session->view->role = session->role;
    const Status st = sys_run_as_owner(fn, fx, args, sel, n, out);
    session->view->role = owner;
    return st;
}

static Status write_old_strings(FnCtx *fx, const uint16_t *sel, uint32_t n, StrBuf *text, Vector *io)
{
    const SysSession *session = fx->facts->session;
    bool found = false;
    TRY(session->setting(session->arg, fx->cx, STR_LIT("standard_conforming_strings"), text, &found));
    const bool is_off = str_eq(strbuf_str(text), STR_LIT("off"));
    for (uint32_t i = 0; is_off && i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        if (!vec_is_null(io, row)) {
            strbuf_reset(text);
            old_strings_write(strview_str(vec_at(io, row)), text);
            TRY(!text->failed && heap_str(&io->heap, text->p, text->len, vec_at(io, row)) ? ST_OK
                                                                                        : ctx_nomem(fx->cx, text->len));
        }
    }
    return ST_OK;
}

Status sys_run_for_sql(SysFn *fn, FnCtx *fx, const Vector *const *args, const uint16_t *sel, uint32_t n, Vector *out)
{
    StrBuf text;
    TRY(sys_run(fn, fx, args, sel, n, out));
    strbuf_init(&text, fx->cx->budget);
    const Status st = write_old_strings(fx, sel, n, &text, out);
    strbuf_done(&text);
    return st;
}

Status sys_find(SysRow *r, CatIndexNo index, Oid oid, CatRow *out_row)
{
    HeapValue key = cat_oid(oid);
    return cat_find_one(r->cx, r->view, index, &key, 1, out_row);
}

Status sys_find2(SysRow *r, CatIndexNo index, HeapValue a, HeapValue b, CatRow *out_row)
{
    HeapValue key[2] = {a, b};
    return cat_find_one(r->cx, r->view, index, key, 2, out_row);
}

void sys_array_of(const HeapValue *v, ArrayView *out)
{
    STATIC_ASSERT(sizeof(HeapView) == sizeof(StrView), "strings have one form in pages and vectors");
    *out = (ArrayView){0};
    if (v->state == HEAP_PRESENT) {
        array_view((const StrView *)(const void *)&v->view, out); /* HeapView may alias */
    }
}

Status sys_set_array(SysRow *r, ArrayBuilder *b)
{
    r->is_view = true;
    return array_builder_finish(b, r->cx, r->heap, &r->value.str);
}

/* ---- texts ---- */

Status sys_put_type(SysRow *r, Oid type, StrBuf *sb)
{
    return catalog_format_type(r->cx, r->view, type, -1, sb);
}

Status sys_put_qualified(SysRow *r, Oid schema, Str name, StrBuf *sb)
{
    CatObject o;
    TRY(catalog_object(r->cx, r->view, CAT_SCHEMA, schema, &o));
    if (o.oid != 0) {
        catalog_quote(str_from(o.name), sb);
        strbuf_putc(sb, '.');
    }
    catalog_quote(name, sb);
    return ST_OK;
}

Status sys_put_role(SysRow *r, Oid role, StrBuf *sb)
{
    CatObject o;
    TRY(catalog_object(r->cx, r->view, CAT_ROLE, role, &o));
    if (o.oid != 0) {
        strbuf_puts(sb, o.name);
    } else {
        strbuf_printf(sb, "unknown (OID=%u)", role);
    }
    return ST_OK;
}

Str sys_next_expression(Str *io)
{
    size_t i = 0;
    int depth = 0;
    char quote = '\0';
    for (; i < io->len; i++) {
        char c = io->p[i];
        if (quote != '\0') {
            quote = c == quote ? '\0' : quote;
        } else if (c == '\'' || c == '"') {
            quote = c;
        } else if (c == '(' || c == '[') {
            depth++;
        } else if (c == ')' || c == ']') {
            depth--;
        } else if (c == ',' && depth == 0) {
            break;
        }
    }
    Str item = {io->p, i};
    size_t skip = i < io->len ? i + 1 : i;
    while (skip < io->len && io->p[skip] == ' ') {
        skip++;
    }
    *io = (Str){io->p + skip, io->len - skip};
    return item;
}

Status sys_open_storage(const SysRow *r, const void *argument, bool needs_index, CatRelation **out_table,
                           StoreObject **out_object)
{
    const ValueType regclass = value_type_of(OID_REGCLASS);
    CatRelation *rel = NULL;
    Oid oid = 0;
    if (r->fx->call->args[0].oid == OID_TEXT) {
        TRY(type_in(r->fx, &regclass, strview_str(argument), r->fx->arena, &oid));
    } else {
        oid = *(const Oid *)argument;
    }
    Status st = catalog_relation(r->cx, r->view, oid, &rel);
    if (st == ST_OK) {
        const Oid table = rel->index_of != 0 ? rel->index_of : oid;
        catalog_release(rel);
        st = catalog_open_oid(r->cx, r->view, table, LOCK_ACCESS_SHARE, &rel);
    }
    if (st != ST_OK) {
        return st == ST_UNDEFINED_TABLE ? err_set(r->cx->err, st, "could not open relation with OID %u", oid) : st;
    }
    *out_table = rel;
    *out_object = rel->oid == oid && rel->table != NULL && !needs_index ? txn_table_object(rel->table) : NULL;
    for (unsigned i = 0; i < rel->n_indexes; i++) {
        if (rel->indexes[i].oid == oid && rel->indexes[i].tree != NULL) {
            *out_object = btree_object(rel->indexes[i].tree);
        }
    }
    return *out_object != NULL ? ST_OK
                               : err_set(r->cx->err, ST_WRONG_OBJECT_TYPE, "relation \"%s\" %s", rel->name,
                                         needs_index ? "is not a btree index" : "has no storage");
}
