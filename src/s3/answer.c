/*
 * s3/answer.c: the XML documents of the service, by libxml2. An S3Element is an xmlNode.
 */
#include <libxml/parser.h>

#include "s3/s3_int.h"

static const xmlNode *node_of(const S3Element *element)
{
    return (const xmlNode *)element;
}

/* While S3 completes an upload it sends blanks, also before the XML declaration. */
S3Element *s3_xml_parse(Str text)
{
    text = str_trim(text);
    ASSERT(text.len <= INT32_MAX);
    if (text.len == 0 || memmem(text.p, text.len, "<!DOCTYPE", strlen("<!DOCTYPE")) != NULL) {
        return NULL;
    }
    xmlInitParser();
    xmlDoc *document = xmlReadMemory(text.p, (int)text.len, NULL, "UTF-8",
                                     XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING | XML_PARSE_NOCDATA |
                                         XML_PARSE_IGNORE_ENC);
    return document != NULL ? (S3Element *)xmlDocGetRootElement(document) : NULL;
}

void s3_xml_free(S3Element *root)
{
    if (root != NULL) {
        xmlFreeDoc(node_of(root)->doc);
    }
}

bool s3_xml_is(const S3Element *element, const char *name)
{
    const xmlNode *node = node_of(element);
    return node != NULL && node->type == XML_ELEMENT_NODE && strcmp((const char *)node->name, name) == 0;
}

const S3Element *s3_xml_child(const S3Element *parent, const char *name, const S3Element *after)
{
    const xmlNode *node = after != NULL ? node_of(after)->next : parent != NULL ? node_of(parent)->children : NULL;
    while (node != NULL && !s3_xml_is((const S3Element *)node, name)) {
        node = node->next;
    }
    return (const S3Element *)node;
}

const char *s3_xml_text(const S3Element *parent, const char *name)
{
    const xmlNode *child = node_of(s3_xml_child(parent, name, NULL));
    const xmlNode *text = child != NULL ? child->children : NULL;
    return text != NULL && text->type == XML_TEXT_NODE ? (const char *)text->content : "";
}

void s3_etag_keep(const char *text, char out_etag[S3_ETAG_BYTES])
{
    Str tag = str_from(text);
    if (tag.len >= 2 && tag.p[0] == '"' && tag.p[tag.len - 1] == '"') {
        tag = (Str){tag.p + 1, tag.len - 2};
    }
    tag.len = tag.len < S3_ETAG_BYTES && s3_is_made_of(tag, "-._+/=:") ? tag.len : 0;
    memcpy(out_etag, tag.p, tag.len);
    out_etag[tag.len] = '\0';
}
