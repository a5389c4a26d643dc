/*
 * ddl/locale/text_search.h: text search configurations, dictionaries and templates. Private to ddl.
 */
#ifndef RDB_DDL_TEXT_SEARCH_H
#define RDB_DDL_TEXT_SEARCH_H

#include "ddl/object_class.h"

extern const ObjectClass SEARCH_CONFIG_CLASS, DICTIONARY_CLASS;

/* Executes CREATE TEXT SEARCH CONFIGURATION. */
STATUS ddl_create_search_config(Ddl *d, const AstDefineStmt *q);

/* Executes CREATE TEXT SEARCH DICTIONARY. */
STATUS ddl_create_dictionary(Ddl *d, const AstDefineStmt *q);

/* Executes CREATE TEXT SEARCH TEMPLATE. */
STATUS ddl_create_search_template(Ddl *d, const AstDefineStmt *q);

/* Changes the mappings of a text search configuration, and rebuilds the indexes whose keys that changes. */
STATUS ddl_alter_mapping(Ddl *d, const AstAlterMappingStmt *q);

/* Executes ALTER TEXT SEARCH DICTIONARY with options, and rebuilds the indexes whose keys that changes. */
STATUS ddl_alter_dictionary(Ddl *d, const AstAlterDictionaryStmt *q);

/*
 * Invalidates the text search caches and rebuilds the affected indexes, after the extension stemmers_18 was created or
 * dropped.
 */
STATUS ddl_stemmers_changed(Ddl *d);

#endif
