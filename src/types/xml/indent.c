/*
 * types/xml/indent.c: XMLSERIALIZE ... INDENT.
 */
#include <libxml/tree.h>

#include "base/try.h"
#include "types/kernels.h"
#include "types/xml/xml.h"

static bool has_words(const xmlNode *parent)
{
    for (const xmlNode *node = parent->children; node != NULL; node = node->next) {
        if (node->type == XML_TEXT_NODE && !xmlIsBlankNode(node)) {
            return true;
        }
    }
    return false;
}

/* libxml2 indents only the children of an element that has no text at all. Its parser has limited the depth. */
static void remove_blanks(xmlNode *parent)
{
    const bool removes = parent->children != parent->last && !has_words(parent);
    for (xmlNode *node = parent->children, *next = NULL; node != NULL; node = next) {
        next = node->next;
        if (removes && node->type == XML_TEXT_NODE) {
            xmlUnlinkNode(node);
            xmlFreeNode(node);
        } else if (node->type == XML_ELEMENT_NODE) {
            remove_blanks(node);
        }
    }
}

static void put_children(xmlDoc *doc, xmlNode *parent, StrBuf *out)
{
    remove_blanks(parent);
    for (xmlNode *node = parent->children; node != NULL && !out->failed; node = node->next) {
        xmlBuffer *text = xmlBufferCreate();
        out->failed = text == NULL || xmlNodeDump(text, doc, node, 0, 1) < 0;
        strbuf_puts(out, node->prev != NULL && node->type != XML_TEXT_NODE ? "\n" : "");
        strbuf_puts(out, out->failed ? "" : (const char *)xmlBufferContent(text));
        xmlBufferFree(text);
    }
}

static Status indent(Ctx *cx, Str text, Arena *heap, StrView *out)
{
    XmlParts parts;
    XmlTree tree = {0};
    StrBuf result;
    bool is_document = false;
    TRY(xml_is_well_formed(cx, text, true, &is_document));
    TRY(xml_parse(cx, text, is_document, &tree));
    strbuf_init(&result, cx->budget);
    if (is_document && xml_split(text, &parts) && parts.version.p != NULL) {
        strbuf_printf(&result, "<?xml version=\"%.*s\" encoding=\"UTF8\"?>\n", (int)parts.version.len, parts.version.p);
    }
    put_children(tree.doc, is_document ? tree.doc : xmlDocGetRootElement(tree.doc), &result);
    const bool is_made = !result.failed && heap_str(heap, result.p, result.len, out);
    strbuf_done(&result);
    xml_tree_free(&tree);
    return is_made ? ctx_work(cx, 8 * text.len) : ctx_nomem(cx, text.len);
}
KERNEL1(k_indent, StrView, StrView, FAIL_IF(indent(fx->cx, strview_str(&a), &out->heap, &r));)

KERNEL_LIST(xml_indent_kernel_list, K("rustdb_xmlindent", k_indent))
