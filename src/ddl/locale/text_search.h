/*
 * ddl/locale/text_search.h: text search configurations and dictionaries. Private to ddl.
 */
#ifndef RDB_DDL_TEXT_SEARCH_H
#define RDB_DDL_TEXT_SEARCH_H

#include "ddl/object_class.h"

extern const ObjectClass SEARCH_CONFIG_CLASS, DICTIONARY_CLASS;

STATUS ddl_create_search_config(Ddl *d, const AstDefineStmt *q);
STATUS ddl_create_dictionary(Ddl *d, const AstDefineStmt *q);
/* Both build the indexes again whose keys they change. */
STATUS ddl_alter_mapping(Ddl *d, const AstAlterMappingStmt *q);
STATUS ddl_alter_dictionary(Ddl *d, const AstAlterDictionaryStmt *q);
/* The extension stemmers_18 has come or gone. This builds the indexes again too. */
STATUS ddl_stemmers_changed(Ddl *d);

#endif
