/*
 * types/xml/xpath.c: xpath, xpath_exists, XMLEXISTS, and the rows of XMLTABLE.
 */
#include <libxml/xpath.h>
#include <libxml/xpathInternals.h>

#include "base/try.h"
#include "types/array/array.h"
#include "types/array/record.h"
#include "os/thread.h"
#include "types/kernels.h"
#include "types/srf_rows.h"
#include "types/xml/xml.h"
#include "types/xml/xpath_strings.h"
#include "types/xml/xpath_watcher.h"

/* A step can take time in proportion to all before it. So many of them take at most some tens of milliseconds. */
enum { UNWATCHED_STEPS_MAX = 8192, XPATH_STEPS_MAX = 200 * 1000 * 1000 };

typedef struct Search {
    FnCtx *fx;
    XpathWatcher *watcher; /* NULL until an evaluation is long; it may outlive the search */
    XmlTree tree;
    xmlXPathContext *context;
    xmlXPathObject *found;
    StrBuf text;
} Search;

static const xmlChar *terminated(FnCtx *fx, const StrView *text)
{
    return (const xmlChar *)arena_strndup(fx->arena, strview_ptr(text), text->len);
}

static Status register_namespace(Search *s, const StrView *prefix, const StrView *uri, bool *out_is_accepted)
{
    const xmlChar *prefix_text = terminated(s->fx, prefix), *uri_text = terminated(s->fx, uri);
    if (prefix_text == NULL || uri_text == NULL) {
        return ctx_nomem(s->fx->cx, (size_t)prefix->len + uri->len);
    }
    *out_is_accepted = xmlXPathRegisterNs(s->context, prefix_text, uri_text) == 0;
    return ST_OK;
}

static Status declare_namespaces(Search *s, const StrView *pairs)
{
    Ctx *cx = s->fx->cx;
    ArrayView a;
    array_view(pairs, &a);
    if (a.n > 0 && (a.ndim != 2 || a.dims[1] != 2)) {
        const Status st = err_set(cx->err, ST_DATA_EXCEPTION, "invalid array for XML namespace mapping");
        err_detail(cx->err, "The array must be two-dimensional with length of the second axis equal to 2.");
        return st;
    }
    for (uint32_t i = 0; i < a.n; i += 2) {
        StrView prefix, uri;
        if (array_is_null(&a, i) || array_is_null(&a, i + 1)) {
            return err_set(cx->err, ST_NULL_VALUE_NOT_ALLOWED, "neither namespace name nor URI may be null");
        }
        array_element(&a, i, &prefix);
        array_element(&a, i + 1, &uri);
        bool is_accepted = false;
        TRY(register_namespace(s, &prefix, &uri, &is_accepted));
        if (!is_accepted) {
            return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "could not register XML namespace with name \"%.*s\"",
                           (int)prefix.len, strview_ptr(&prefix));
        }
    }
    return ST_OK;
}

/*
 * libxml2 recurses for each operator, step and bracket, up to 5,000 levels, and does not look at the stack. It does not
 * recurse within string literals or for white space. Letters count, because "or" needs no space around it.
 */
static size_t stack_bytes_for(Str path)
{
    enum { BASE_BYTES = 32 * 1024, WORD_BYTES = 128, OTHER_BYTES = 512, BYTES_MAX = 3 * 1024 * 1024 };
    size_t bytes = BASE_BYTES;
    char quote = '\0';
    for (size_t i = 0; i < path.len && bytes < BYTES_MAX; i++) {
        const char c = path.p[i], lower = (char)(c | ('a' - 'A'));
        if (quote != '\0') {
            quote = (char)(c == quote ? '\0' : quote);
        } else if (c == '"' || c == '\'') {
            quote = c;
            bytes += OTHER_BYTES;
        } else if ((lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9') || (uint8_t)c > INT8_MAX) {
            bytes += WORD_BYTES;
        } else if (!ascii_space(c)) {
            bytes += OTHER_BYTES;
        }
    }
    return bytes;
}

/* Sets s->found, which is NULL after any failure. Returns whether the evaluation was stopped by its limit of steps. */
static bool evaluate_within(Search *s, const xmlChar *expression, xmlNode *from, unsigned long steps_max,
                            XpathWatcher *watcher)
{
    xmlXPathContext *context = s->context;
    const int size = context->contextSize, position = context->proximityPosition;
    xmlXPathFreeObject(s->found);
    context->node = from;
    context->opCount = 0;
    context->opLimit = steps_max;
    xml_meter_watch(&s->tree.meter, &context->opLimit);
    xpath_watcher_watch(watcher, &context->opLimit);
    s->found = xmlXPathEval(expression, context);
    xpath_watcher_watch(watcher, NULL);
    xml_meter_watch(NULL, NULL);
    if (context->opCount < context->opLimit) {
        return false;
    }
    xmlXPathFreeObject(s->found);
    s->found = NULL;
    context->contextSize = size;
    context->proximityPosition = position;
    context->depth = 0;
    return true;
}

static Status check_found(const Search *s, bool is_stopped)
{
    Error *err = s->fx->cx->err;
    if (s->found != NULL) {
        return ST_OK;
    }
    return is_stopped ? err_set(err, ST_PROGRAM_LIMIT_EXCEEDED, "XPath expression takes too many steps")
                      : err_set(err, ST_DATA_EXCEPTION, "invalid XPath expression");
}

/*
 * Sets s->found. Most evaluations are short. The first that is not starts again with a watcher, which costs a thread and
 * stays for the later ones.
 */
static Status find(Search *s, const StrView *path, xmlNode *from)
{
    Ctx *cx = s->fx->cx;
    const xmlChar *expression = terminated(s->fx, path);
    if (expression == NULL) {
        return ctx_nomem(cx, path->len);
    }
    if (path->len == 0) {
        return err_set(cx->err, ST_DATA_EXCEPTION, "empty XPath expression");
    }
    if (!os_stack_ok(stack_bytes_for(strview_str(path)))) {
        return err_set(cx->err, ST_STATEMENT_TOO_COMPLEX, NULL);
    }
    if (s->watcher == NULL) {
        const bool is_long = evaluate_within(s, expression, from, UNWATCHED_STEPS_MAX, NULL);
        TRY(s->tree.meter.status);
        if (!is_long) {
            return check_found(s, false);
        }
        s->watcher = xpath_watcher_new(cx);
    }
    bool is_stopped = evaluate_within(s, expression, from, XPATH_STEPS_MAX, s->watcher);
    TRY(s->tree.meter.status);
    if (is_stopped && s->context->opLimit != XPATH_STEPS_MAX) {
        TRY(ctx_poll(cx)); /* If it returns, the interrupt has been withdrawn. */
        is_stopped = evaluate_within(s, expression, from, XPATH_STEPS_MAX, NULL);
        TRY(s->tree.meter.status);
    }
    return check_found(s, is_stopped);
}

static Status open_document(Search *s, const StrView *document)
{
    TRY(xml_parse(s->fx->cx, strview_str(document), true, &s->tree));
    s->context = xmlXPathNewContext(s->tree.doc);
    if (s->context == NULL) {
        return ctx_nomem(s->fx->cx, sizeof *s->context);
    }
    xpath_use_linear_functions(s->context, &s->tree.meter);
    return ST_OK;
}

static void search_done(Search *s)
{
    strbuf_done(&s->text);
    xmlXPathFreeObject(s->found);
    xmlXPathFreeContext(s->context);
    xml_tree_free(&s->tree);
}

/* `namespaces` may be NULL. */
static Status evaluate(Search *s, const StrView *path, const StrView *document, const StrView *namespaces)
{
    TRY(open_document(s, document));
    TRY(namespaces != NULL ? declare_namespaces(s, namespaces) : ST_OK);
    return find(s, path, (xmlNode *)s->tree.doc);
}

/* A copy carries the namespaces that the node inherits. */
static bool put_node(xmlNode *node, StrBuf *out)
{
    if (node->type == XML_ATTRIBUTE_NODE || node->type == XML_TEXT_NODE || node->type == XML_NAMESPACE_DECL) {
        xmlChar *text = xmlXPathCastNodeToString(node);
        const bool made = text != NULL;
        xml_put_escaped(str_from(made ? (const char *)text : ""), out);
        xmlFree(text);
        return made;
    }
    xmlBuffer *buffer = xmlBufferCreate();
    xmlNode *copy = xmlCopyNode(node, 1);
    const bool made = buffer != NULL && copy != NULL && xmlNodeDump(buffer, NULL, copy, 0, 0) >= 0;
    if (made) {
        strbuf_append(out, xmlBufferContent(buffer), (size_t)xmlBufferLength(buffer));
    }
    if (node->type == XML_DOCUMENT_NODE) {
        xmlFreeDoc((xmlDoc *)copy);
    } else {
        xmlFreeNode(copy);
    }
    xmlBufferFree(buffer);
    return made;
}

static uint32_t count_of(const xmlXPathObject *found)
{
    return found->type != XPATH_NODESET ? 1 : found->nodesetval != NULL ? (uint32_t)found->nodesetval->nodeNr : 0;
}

static Status put_result(Search *s, uint32_t i)
{
    const ValueType float8 = value_type_of(OID_FLOAT8);
    switch (s->found->type) {
    case XPATH_NODESET: return put_node(s->found->nodesetval->nodeTab[i], &s->text) ? ST_OK : ctx_nomem(s->fx->cx, 0);
    case XPATH_NUMBER: return type_out(s->fx, &float8, &s->found->floatval, &s->text);
    case XPATH_BOOLEAN: strbuf_puts(&s->text, s->found->boolval ? "true" : "false"); return ST_OK;
    case XPATH_STRING: xml_put_escaped(str_from((const char *)s->found->stringval), &s->text); return ST_OK;
    default: return err_set(s->fx->cx->err, ST_FEATURE_NOT_SUPPORTED, "this kind of XPath result is not supported");
    }
}

static Status results(Search *s, Arena *heap, StrView *out_array)
{
    ArrayBuilder b;
    array_builder_init(&b, s->fx->arena, OID_XML);
    for (uint32_t i = 0; i < count_of(s->found); i++) {
        StrView item;
        strbuf_reset(&s->text);
        TRY(ctx_poll(s->fx->cx));
        TRY(put_result(s, i));
        if (s->text.failed || !heap_str(s->fx->arena, s->text.p, s->text.len, &item) ||
            !array_builder_add(&b, &item, false)) {
            return ctx_nomem(s->fx->cx, s->text.len);
        }
    }
    return array_builder_finish(&b, s->fx->cx, heap, out_array);
}

/* The result is an array of xml, or a boolean that tells whether it would have elements. */
KERNEL_FN(k_xpath)
{
    XpathWatcher *watcher = NULL;
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        Search s = {.fx = fx, .watcher = watcher};
        strbuf_init(&s.text, fx->cx->budget);
        Status st =
            evaluate(&s, vec_at(args[0], row), vec_at(args[1], row), fx->call->nargs > 2 ? vec_at(args[2], row) : NULL);
        if (st == ST_OK && fx->call->result.oid == OID_BOOL) {
            *(uint8_t *)vec_at(out, row) = count_of(s.found) > 0;
        } else if (st == ST_OK) {
            st = results(&s, &out->heap, vec_at(out, row));
        }
        search_done(&s);
        watcher = s.watcher;
        if (st != ST_OK) {
            xpath_watcher_free(watcher);
        }
        FAIL_IF(st);
    }
    xpath_watcher_free(watcher);
    return ST_OK;
}

/* ---- XMLTABLE ---- */

static Status must_not_be_null(const Search *s, const char *what)
{
    return err_set(s->fx->cx->err, ST_NULL_VALUE_NOT_ALLOWED, "%s must not be null", what);
}

/* The text of s->found for a column of the kind 'x' (xml), 'n' (a number) or 't' (any other). */
static Status put_cell(Search *s, char kind)
{
    const xmlXPathObjectType type = s->found->type;
    if (kind == 'x' && (type == XPATH_NODESET || type == XPATH_STRING)) {
        for (uint32_t i = 0; i < count_of(s->found); i++) {
            TRY(put_result(s, i));
        }
        return ST_OK;
    }
    if (count_of(s->found) > 1) {
        return err_set(s->fx->cx->err, ST_CARDINALITY_VIOLATION,
                       "more than one value returned by column XPath expression");
    }
    xmlChar *text = kind == 'n' && type == XPATH_BOOLEAN ? xmlXPathCastNumberToString(s->found->boolval != 0)
                                                         : xmlXPathCastToString(s->found);
    s->text.failed |= text == NULL;
    strbuf_puts(&s->text, text != NULL ? (const char *)text : "");
    xmlFree(text);
    return ST_OK;
}

/* `columns` is a record with a path and a kind for each; the kind 'o' is FOR ORDINALITY. */
static Status add_row(Search *s, SrfState *state, xmlNode *node, uint32_t number, const void *columns)
{
    FnCtx *fx = s->fx;
    RecordWalk walk = record_walk(columns);
    RecordField path, field;
    ArrayBuilder cells;
    StrView cell;
    array_builder_init(&cells, fx->arena, OID_TEXT);
    while (record_next(&walk, &path) && record_next(&walk, &field)) {
        const char kind = strview_ptr((const void *)field.value)[0];
        strbuf_reset(&s->text);
        if (kind == 'o') {
            strbuf_printf(&s->text, "%u", number);
        } else {
            TRY(path.is_null ? must_not_be_null(s, "column filter expression")
                             : find(s, (const void *)path.value, node));
            TRY(count_of(s->found) > 0 ? put_cell(s, kind) : ST_OK);
        }
        if (s->text.failed || !heap_str(fx->arena, s->text.p, s->text.len, &cell) ||
            !array_builder_add(&cells, kind == 'o' || count_of(s->found) > 0 ? &cell : NULL, false)) {
            return ctx_nomem(fx->cx, s->text.len);
        }
    }
    TRY(array_builder_finish(&cells, fx->cx, fx->arena, &cell));
    return srf_add(fx, state, (const void *[]){&cell});
}

/* The values are the document, the path of the rows, a record of prefixes and URIs, and the columns. */
static Status add_rows(Search *s, SrfState *state, const void *const *values, xmlXPathObject **out_rows)
{
    RecordWalk namespaces = record_walk(values[2]);
    RecordField prefix, uri;
    TRY(open_document(s, values[0]));
    while (record_next(&namespaces, &prefix) && record_next(&namespaces, &uri)) {
        TRY(uri.is_null ? must_not_be_null(s, "namespace URI") : ST_OK);
        bool is_accepted = false;
        TRY(register_namespace(s, (const void *)prefix.value, (const void *)uri.value, &is_accepted));
        if (!is_accepted) {
            return err_set(s->fx->cx->err, ST_DATA_EXCEPTION, "could not set XML namespace");
        }
    }
    TRY(values[1] == NULL ? must_not_be_null(s, "row filter expression") : find(s, values[1], (xmlNode *)s->tree.doc));
    xmlXPathObject *rows = *out_rows = s->found;
    ASSERT(rows != NULL);
    s->found = NULL;
    for (uint32_t i = 0; rows->type == XPATH_NODESET && i < count_of(rows); i++) {
        const ArenaMark mark = arena_mark(s->fx->arena);
        TRY(ctx_poll(s->fx->cx));
        TRY(add_row(s, state, rows->nodesetval->nodeTab[i], i + 1, values[3]));
        arena_rewind(s->fx->arena, mark);
    }
    return ST_OK;
}

Status xml_table_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    Search s = {.fx = fx};
    xmlXPathObject *rows = NULL;
    strbuf_init(&s.text, fx->cx->budget);
    const Status st = values[0] != NULL ? add_rows(&s, state, values, &rows) : ST_OK;
    xmlXPathFreeObject(rows);
    xpath_watcher_free(s.watcher);
    search_done(&s);
    return st;
}

/* Whether the value of a column is NULL, which is an error, and the name of the column. */
KERNEL2(
    k_not_null, uint8_t, StrView, uint8_t, r = true;
    if (a) { FAIL(ST_NULL_VALUE_NOT_ALLOWED, "null is not allowed in column \"%.*s\"", (int)b.len, strview_ptr(&b)); })

static Status escape(FnCtx *fx, Str text, Arena *heap, StrView *out)
{
    StrBuf escaped;
    strbuf_init(&escaped, fx->cx->budget);
    for (size_t i = 0; i < text.len; i++) {
        static const char special[] = "<>&\"\r", *const entities[] = {"&lt;", "&gt;", "&amp;", "&quot;", "&#13;"};
        const char *found = memchr(special, text.p[i], sizeof special - 1);
        strbuf_append(&escaped, found != NULL ? entities[found - special] : &text.p[i],
                      found != NULL ? strlen(entities[found - special]) : 1);
    }
    const bool is_made = !escaped.failed && heap_str(heap, escaped.p, escaped.len, out);
    strbuf_done(&escaped);
    return is_made ? ctx_work(fx->cx, text.len) : ctx_nomem(fx->cx, text.len);
}
KERNEL1(k_xmltext, StrView, StrView, FAIL_IF(escape(fx, strview_str(&a), &out->heap, &r));)

KERNEL_LIST(xml_path_kernel_list, K("rustdb_xml_not_null", k_not_null), K("xmltext", k_xmltext), K("xpath", k_xpath),
            K("xpath(text, xml)", k_xpath), K("xpath_exists", k_xpath), K("xpath_exists(text, xml)", k_xpath),
            K("xmlexists", k_xpath))
