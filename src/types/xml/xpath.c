/*
 * types/xml/xpath.c: xpath, xpath_exists and XMLEXISTS.
 */
#include <libxml/xpath.h>
#include <libxml/xpathInternals.h>

#include "base/try.h"
#include "types/array/array.h"
#include "types/kernels.h"
#include "types/xml/xml.h"

/* libxml2 cannot be interrupted, so the work of one evaluation is bounded instead: some seconds. */
enum { XPATH_STEPS_MAX = 200 * 1000 * 1000 };

typedef struct Search {
    FnCtx *fx;
    XmlTree tree;
    xmlXPathContext *context;
    xmlXPathObject *found;
    StrBuf text;
} Search;

static const xmlChar *terminated(FnCtx *fx, const StrView *text)
{
    return (const xmlChar *)arena_strndup(fx->arena, strview_ptr(text), text->len);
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
        if (xmlXPathRegisterNs(s->context, terminated(s->fx, &prefix), terminated(s->fx, &uri)) != 0) {
            return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "could not register XML namespace with name \"%.*s\"",
                           (int)prefix.len, strview_ptr(&prefix));
        }
    }
    return ST_OK;
}

/* Sets s->found. `namespaces` may be NULL. */
static Status evaluate(Search *s, const StrView *path, const StrView *document, const StrView *namespaces)
{
    Ctx *cx = s->fx->cx;
    if (path->len == 0) {
        return err_set(cx->err, ST_DATA_EXCEPTION, "empty XPath expression");
    }
    TRY(xml_parse(cx, strview_str(document), true, &s->tree));
    const xmlChar *expression = terminated(s->fx, path);
    s->context = xmlXPathNewContext(s->tree.doc);
    if (s->context == NULL || expression == NULL) {
        return ctx_nomem(cx, path->len);
    }
    s->context->node = (xmlNode *)s->tree.doc;
    s->context->opLimit = XPATH_STEPS_MAX;
    TRY(namespaces != NULL ? declare_namespaces(s, namespaces) : ST_OK);
    s->found = xmlXPathEval(expression, s->context);
    if (s->found != NULL) {
        return ST_OK;
    }
    return s->context->opCount >= XPATH_STEPS_MAX
               ? err_set(cx->err, ST_PROGRAM_LIMIT_EXCEEDED, "XPath expression takes too many steps")
               : err_set(cx->err, ST_DATA_EXCEPTION, "invalid XPath expression");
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
    for (uint32_t i = 0; i < n; i++) {
        const uint32_t row = sel_row(sel, i);
        Search s = {.fx = fx};
        strbuf_init(&s.text, fx->cx->budget);
        Status st =
            evaluate(&s, vec_at(args[0], row), vec_at(args[1], row), fx->call->nargs > 2 ? vec_at(args[2], row) : NULL);
        if (st == ST_OK && fx->call->result.oid == OID_BOOL) {
            *(uint8_t *)vec_at(out, row) = count_of(s.found) > 0;
        } else if (st == ST_OK) {
            st = results(&s, &out->heap, vec_at(out, row));
        }
        strbuf_done(&s.text);
        xmlXPathFreeObject(s.found);
        xmlXPathFreeContext(s.context);
        xml_tree_free(fx->cx, &s.tree);
        FAIL_IF(st);
    }
    return ST_OK;
}

KERNEL_LIST(xml_path_kernel_list, K("xpath", k_xpath), K("xpath(text, xml)", k_xpath), K("xpath_exists", k_xpath),
            K("xpath_exists(text, xml)", k_xpath), K("xmlexists", k_xpath))
