/*
 * catalog/objects/search.h: the text search configurations and dictionaries of users.
 *
 * Kernels run where no catalog can be read: in helpers, and when purge makes the key of an index. So they get all
 * objects of the database as one TsLookup, which is an entry of the cache. An index that needs it has a copy.
 */
#ifndef RDB_CATALOG_OBJECTS_SEARCH_H
#define RDB_CATALOG_OBJECTS_SEARCH_H

#include "catalog/catalog.h"
#include "types/search/config.h"

/* The result lasts until the end of the transaction in which a later call has given another. */
STATUS catalog_search_objects(Ctx *cx, CatView *v, const TsLookup **out_lookup);
/* Before a row of pg_ts_config, pg_ts_config_map or pg_ts_dict is written. */
STATUS catalog_search_changed(Ctx *cx, CatView *v);
/* `table` is pg_ts_config, pg_ts_dict, pg_ts_parser or pg_ts_template. schema 0: along the path. *out_oid 0: none. */
STATUS catalog_search_oid(Ctx *cx, CatView *v, CatTableNo table, Oid schema, Str name, Oid *out_oid);
/* The configuration that a value of default_text_search_config names; *out_oid 0: none. In name_text.c. */
STATUS catalog_search_config_named(Ctx *cx, CatView *v, Str text, Oid *out_oid);
/* Its name with the schema, in cx->arena; out_name->p NULL: there is none. */
STATUS catalog_search_config_text(Ctx *cx, CatView *v, Str text, Str *out_name);

typedef struct SearchOption {
    Str name, value;
} SearchOption;
/* Takes the next of "name = 'value', ...", as pg_ts_dict.dictinitoption has them. False at the end. */
bool search_next_option(Str *io_options, SearchOption *out_option);
/* 22023 for a wrong or missing option, 0A000 for a template or an option that needs a file. */
STATUS search_read_dictionary(Oid template, Str options, Error *err, TsDictionary *out_dictionary);

/* Can the keys of the index depend on this configuration or dictionary? With `object` 0: on one that it does not name? */
STATUS search_index_uses(Ctx *cx, const CatIndex *index, Oid object, bool *out_uses);

/* For the catalog itself. The first sets io_computed->search if the expressions need it. */
STATUS search_load_for_index(Ctx *cx, CatView *v, Arena *arena, unsigned n_keys, CatComputed *io_computed);
void search_release(CatView *v, bool also_current);
/* As the `object` of search_index_uses: whatever may stem a word. */
enum { SEARCH_STEMMERS = OID_TS_SNOWBALL_TEMPLATE };

#endif
