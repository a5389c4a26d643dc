/*
 * bind/xml/xml.h: the expressions of SQL/XML. Each becomes calls of the functions in types/xml, and is stored as those.
 */
#ifndef RDB_BIND_XML_XML_H
#define RDB_BIND_XML_XML_H

#include "bind/bind_int.h"

/* Binds a SQL/XML expression, such as XMLELEMENT, XMLCONCAT or XMLPARSE. */
STATUS bind_xml_expr(Binder *b, Scope *s, const AstXmlExpr *x, const Expr **out);

/* Binds XMLSERIALIZE. Fails if text has no implicit cast to the target type. */
STATUS bind_xml_serialize(Binder *b, Scope *s, const AstXmlSerialize *x, const Expr **out);

/* Returns the default column name for the expression, or NULL for IS DOCUMENT, which has none. */
const char *bind_xml_name(const AstXmlExpr *x);

/* Binds an XMLTABLE item of FROM. */
STATUS bind_xml_table(Binder *b, Scope *s, const AstXmlTable *x, Rows *out);

#endif
