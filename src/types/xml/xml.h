/*
 * types/xml/xml.h: the type xml. A value is the text as it was given; libxml2 checks it and evaluates XPath.
 *
 * The parser reads nothing but the value: external entities are empty, and an external DTD is not loaded. libxml2's
 * default limits stand, among them 256 levels of elements and a bound on the expansion of entities.
 */
#ifndef RDB_TYPES_XML_H
#define RDB_TYPES_XML_H

#include "types/ops.h"
#include "types/xml/meter.h"

extern const TypeOps XML_OPS;

/* AstXmlExpr.op, with PostgreSQL's values. */
typedef enum XmlForm {
    XML_FORM_CONCAT,
    XML_FORM_ELEMENT,
    XML_FORM_FOREST,
    XML_FORM_PARSE,
    XML_FORM_PI,
    XML_FORM_ROOT,
    XML_FORM_SERIALIZE,
    XML_FORM_IS_DOCUMENT
} XmlForm;

/* As the grammar numbers the clause STANDALONE of XMLROOT. */
typedef enum XmlStandalone { STANDALONE_YES, STANDALONE_NO, STANDALONE_ABSENT, STANDALONE_UNCHANGED } XmlStandalone;

/* A value, split after its XML declaration. */
typedef struct XmlParts {
    Str version; /* p NULL: there is no declaration */
    XmlStandalone standalone;
    Str body;
} XmlParts;

/* Splits a value into its XML declaration, if any, and its body. Returns false if the declaration is malformed; the
 * body is then the whole text. */
bool xml_split(Str text, XmlParts *out_parts);
/* Appends a declaration, unless it would say only what is the default. Returns whether it did. */
bool xml_put_declaration(Str version, XmlStandalone standalone, StrBuf *out);
/* Appends a text as character data. */
void xml_put_escaped(Str text, StrBuf *out);
/* Appends a value that is not NULL as the content of an element. */
STATUS xml_put_content(FnCtx *fx, const ValueType *t, const void *value, StrBuf *out);
/* Appends the XML name of an SQL identifier, escaping invalid characters as _xHHHH_. `fully`, for names taken from a
 * column, also escapes all colons and a leading "xml". */
void xml_put_name(Str identifier, bool fully, StrBuf *out);

/* A parsed value. Its tree is charged to cx->budget. */
typedef struct XmlTree {
    void *doc; /* libxml2's xmlDoc */
    XmlMeter meter;
} XmlTree;

/* Parses a document or, unless `as_document`, content, which gets a root element around it. Fails with 2200M
 * (invalid_xml_document) or 2200N (invalid_xml_content). */
STATUS xml_parse(Ctx *cx, Str text, bool as_document, XmlTree *out_tree);
/* Frees the tree and returns its charge to the budget. */
void xml_tree_free(XmlTree *tree);
/* Checks that the text is a well-formed document or content, with the errors of xml_parse. */
STATUS xml_check(Ctx *cx, Str text, bool as_document);
/* Sets *out_is to whether the text is a well-formed document or content. Fails only for an interrupt, for lack of
 * memory, or beyond XML_ATTRIBUTES_MAX. */
STATUS xml_is_well_formed(Ctx *cx, Str text, bool as_document, bool *out_is);

#endif
