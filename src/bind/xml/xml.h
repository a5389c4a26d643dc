/*
 * bind/xml/xml.h: the expressions of SQL/XML. Each becomes calls of the functions in types/xml, and is stored as those.
 */
#ifndef RDB_BIND_XML_XML_H
#define RDB_BIND_XML_XML_H

#include "bind/bind_int.h"

STATUS bind_xml_expr(Binder *b, Scope *s, const AstXmlExpr *x, const Expr **out);
STATUS bind_xml_serialize(Binder *b, Scope *s, const AstXmlSerialize *x, const Expr **out);
/* The name of a result column; NULL for IS DOCUMENT, which gives none. */
const char *bind_xml_name(const AstXmlExpr *x);

STATUS bind_xml_table(Binder *b, Scope *s, const AstXmlTable *x, Rows *out);

#endif
