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
    uint16_t n_columns;     /* 0 = all */
    const int16_t *columns; /* attributes of `as`, ascending */
} CatPublished;

typedef struct CatPublishing {
    uint32_t n;
    const CatPublished *v; /* by the publication's OID */
    /* Why the table refuses UPDATE and DELETE: the action is published, but a subscriber could not find the row. */
    uint8_t lacks_identity, filter_beyond_identity, list_without_identity; /* sets of PUBLISH_... */
} CatPublishing;

/* Can a publication have it: is it a permanent table of a user? */
static inline bool cat_is_publishable(const CatRelation *rel)
{
    return rel->kind == 'r' && rel->persistence == 'p' && rel->oid >= OID_FIRST_NORMAL;
}

/* The index whose key is the table's replica identity; NULL under FULL and NOTHING, or if there is none. */
const CatIndex *cat_identity_index(const CatRelation *rel);
/* Is the column a part of the replica identity? Under FULL all are. */
bool cat_in_identity(const CatRelation *rel, int16_t attnum);

/* Does a publication have a row filter for it? */
bool cat_is_filtered(const CatRelation *rel);

/* 55000 or 42P10 if the table's publications forbid the action, PUBLISH_UPDATE or PUBLISH_DELETE. */
STATUS catalog_may_publish(Ctx *cx, const CatRelation *rel, uint8_t action);

/* The actions of a row of pg_publication. */
uint8_t publication_actions(const HeapValue *row);
/* pg_publication_rel.prattrs as an array in `arena`; none for NULL. */
STATUS publication_columns(Ctx *cx, Arena *arena, const HeapValue *value, const int16_t **out_columns, uint16_t *out_n);
/* Before a change of any publication: all relations are loaded anew. */
STATUS catalog_touch_all_relations(Ctx *cx, CatView *v);

/* For loading a relation, after its indexes and parents: sets rel->publishing, in `arena`. */
STATUS publishing_load(Ctx *cx, CatView *v, Arena *arena, CatRelation *rel);

#endif
