/*
 * ddl/support_objects.h: the classes of objects that stand for code of the server: access methods, operator classes,
 * parsers and the like. Private to ddl.
 *
 * Users make only operator classes and families (index/operator_class.h), and templates (locale/text_search.h).
 * Statements can still name the others, so DROP ... IF EXISTS works.
 */
#ifndef RDB_DDL_SUPPORT_OBJECTS_H
#define RDB_DDL_SUPPORT_OBJECTS_H

#include "ddl/object_class.h"

extern const ObjectClass OPCLASS_CLASS, OPFAMILY_CLASS, FAMILY_OPERATOR_CLASS, FAMILY_FUNCTION_CLASS,
    ACCESS_METHOD_CLASS, SEARCH_PARSER_CLASS, SEARCH_TEMPLATE_CLASS;

/*
 * Finds an object of one of these classes by name, and fails as ObjectClass.lookup does. `method` is the access method
 * of an operator class or family; otherwise method.p is NULL.
 */
STATUS support_find(Ddl *d, AstObjectKind kind, Str method, const AstNames *name, bool missing_ok, Oid *out_oid);
/* The ObjectClass.lookup of these classes, and of conversions, foreign-data wrappers and servers. */
STATUS support_lookup(Ddl *d, AstObjectKind kind, const AstNode *node, bool missing_ok, Oid *out_oid);

#endif
