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

/*
 * Returns all text search objects of the database as one TsLookup. The result stays valid until the end of the
 * transaction in which a later call returns a different one.
 */
STATUS catalog_search_objects(Ctx *cx, CatView *v, const TsLookup **out_lookup);
/* Invalidates the cached TsLookup. Call it before a row of pg_ts_config, pg_ts_config_map or pg_ts_dict is written. */
STATUS catalog_search_changed(Ctx *cx, CatView *v);
/*
 * Finds a text search object by name, in `schema` or, if that is 0, along the search path. `table` is pg_ts_config,
 * pg_ts_dict, pg_ts_parser or pg_ts_template. *out_oid is 0 if there is none.
 */
STATUS catalog_search_oid(Ctx *cx, CatView *v, CatTableNo table, Oid schema, Str name, Oid *out_oid);
/* Finds the configuration that a value of default_text_search_config names. *out_oid is 0 if none. In name_text.c. */
STATUS catalog_search_config_named(Ctx *cx, CatView *v, Str text, Oid *out_oid);
/*
 * Returns the schema-qualified name of the configuration that `text` names, in cx->arena. out_name->p is NULL if there
 * is none.
 */
STATUS catalog_search_config_text(Ctx *cx, CatView *v, Str text, Str *out_name);

typedef struct SearchOption {
    Str name, value;
} SearchOption;
/*
 * Removes the next option from a list "name = 'value', ..." as in pg_ts_dict.dictinitoption. Returns false at its end.
 */
bool search_next_option(Str *io_options, SearchOption *out_option);
/*
 * Builds a dictionary from its template and options. Fails with 22023 for a wrong or missing option, and with 0A000 for
 * a template or an option that needs a file.
 */
STATUS search_read_dictionary(Oid template, Str options, Error *err, TsDictionary *out_dictionary);

/* Replaces a user's template by `simple` or `snowball` if it has the functions of that one. Any other template stays. */
STATUS search_built_in_template(Ctx *cx, CatView *v, Oid *io_template);

/*
 * Sets *out_uses to whether the index's keys can depend on the configuration or dictionary `object`. With `object` 0 it
 * tells whether they can depend on one that the index does not name.
 */
STATUS search_index_uses(Ctx *cx, const CatIndex *index, Oid object, bool *out_uses);

/*
 * Sets io_computed->search to a copy of the TsLookup in `arena`, if the index's expressions need it. For the catalog.
 */
STATUS search_load_for_index(Ctx *cx, CatView *v, Arena *arena, unsigned n_keys, CatComputed *io_computed);
/* Releases the view's outdated TsLookups, and with `also_current` the current one too. For the catalog. */
void search_release(CatView *v, bool also_current);
/* As the `object` of search_index_uses: whatever may stem a word. */
enum { SEARCH_STEMMERS = OID_TS_SNOWBALL_TEMPLATE };

#endif
