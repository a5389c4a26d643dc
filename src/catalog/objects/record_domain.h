/*
 * catalog/objects/record_domain.h: domains over a composite type, or over an array of one.
 *
 * ValueType.domain of such a value names the domain, where it otherwise names the composite type. Only the catalog tells the two apart,
 * and catalog_composite takes both. The name does not prove that the value has been checked: each coercion to the domain checks again.
 */
#ifndef RDB_CATALOG_OBJECTS_RECORD_DOMAIN_H
#define RDB_CATALOG_OBJECTS_RECORD_DOMAIN_H

#include "catalog/catalog.h"

/* Finds the base type below all levels of user domains, which is `type` itself if that is no domain or `v` is NULL. */
STATUS catalog_below_domains(Ctx *cx, CatView *v, Oid type, Oid *out_base);
/*
 * Sets *out_has to whether the type is a domain, as type_has_domain does, but also tells these domains apart from plain
 * composite types.
 */
STATUS catalog_has_domain(Ctx *cx, CatView *v, const ValueType *t, bool *out_has);

#endif
