/*
 * catalog/objects/publication.h: publications, and which changes of a table they carry.
 *
 * Key idea: a table's CatRelation lists the publications that have it, by name, by its schema, through a partitioned
 * ancestor or as one of all tables. Any change of a publication invalidates all relations, so a table's `version`
 * covers its publications too.
 */
#ifndef RDB_CATALOG_PUBLICATION_H
#define RDB_CATALOG_PUBLICATION_H

#include "catalog/catalog.h"

enum { PUBLISH_INSERT = 1, PUBLISH_UPDATE = 2, PUBLISH_DELETE = 4, PUBLISH_TRUNCATE = 8, PUBLISH_ALL = 15 };

/* Values of pg_class.relreplident. */
enum { IDENTITY_DEFAULT = 'd', IDENTITY_NOTHING = 'n', IDENTITY_FULL = 'f', IDENTITY_INDEX = 'i' };

/* How one publication carries the changes of one table. */
typedef struct CatPublished {
    Oid publication;
    const char *name;
    uint8_t actions; /* PUBLISH_... */
    bool via_root;
    bool by_name;   /* the table or an ancestor is listed itself, and not only through a schema or ALL TABLES */
    Oid as;         /* whose changes they appear to be: the table, or with via_root its highest published ancestor */
    uint16_t level; /* how far `as` is above the table */
    const char *filter;     /* over a row of `as`, stored as in bind/stored/row_condition.h; NULL = all rows */
    uint16_t n_columns;     /* 0 = all that are not generated */
    const int16_t *columns; /* attributes of `as`, ascending */
} CatPublished;

typedef struct CatPublishing {
    uint32_t n;
    const CatPublished *v; /* by the publication's OID */
    /* Why the table refuses UPDATE and DELETE: the action is published, but a subscriber could not find the row. */
    uint8_t lacks_identity, filter_beyond_identity, list_without_identity; /* sets of PUBLISH_... */
} CatPublishing;

/* Returns whether the relation can be in a publication, that is, whether it is a permanent user table. */
static inline bool cat_is_publishable(const CatRelation *rel)
{
    return rel->kind == 'r' && rel->persistence == 'p' && rel->oid >= OID_FIRST_NORMAL;
}

/* Returns the index whose key is the table's replica identity, or NULL under FULL and NOTHING or if there is none. */
const CatIndex *cat_identity_index(const CatRelation *rel);
/* Returns whether the column is part of the table's replica identity. Under FULL all columns are. */
bool cat_in_identity(const CatRelation *rel, int16_t attnum);

/* Returns whether any publication has a row filter for the table. */
bool cat_is_filtered(const CatRelation *rel);

/* Fails with 55000 or 42P10 if the table's publications forbid `action`, which is PUBLISH_UPDATE or PUBLISH_DELETE. */
STATUS catalog_may_publish(Ctx *cx, const CatRelation *rel, uint8_t action);

/* Returns the set of PUBLISH_... actions that a row of pg_publication publishes. */
uint8_t publication_actions(const HeapValue *row);
/*
 * Tells whether a publication has publish_generated_columns = stored. The catalogs of PostgreSQL 15 have no column for
 * that, so a row of pg_depend from the publication to the catalog pg_attrdef says it.
 */
STATUS publication_has_generated(Ctx *cx, CatView *v, Oid publication, bool *out_has);
/* Sets that option. */
STATUS publication_set_generated(Ctx *cx, CatView *v, Oid publication, bool has);
/* Converts a value of pg_publication_rel.prattrs to an array in `arena`. NULL gives an empty array. */
STATUS publication_columns(Ctx *cx, Arena *arena, const HeapValue *value, const int16_t **out_columns, uint16_t *out_n);
/* Does the opposite, in cx->arena. */
STATUS publication_column_vector(Ctx *cx, const int16_t *columns, unsigned n, HeapValue *out_value);
/* Invalidates all cached relations. Call it before any publication is changed. */
STATUS catalog_touch_all_relations(Ctx *cx, CatView *v);

/* Sets rel->publishing, in `arena`, while a relation is loaded. Its indexes and parents must be loaded already. */
STATUS publishing_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel);

#endif
