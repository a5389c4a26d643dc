/*
 * types/ops.c: the table of TypeOps.
 */
#include "types/ops.h"

#include "types/extensions/extension.h"
#include "types/geometry/geometry.h"
#include "types/jsonb/path.h"
#include "types/macaddr.h"
#include "types/money.h"
#include "types/range/range.h"
#include "types/search/search.h"
#include "types/snapshot.h"
#include "types/xml/xml.h"

const TypeOps *type_ops(Oid oid)
{
    if (oid >= OID_USER_RANGE_FIRST && range_kind(oid) != NULL) {
        return type_is_range(oid) ? &RANGE_OPS : &MULTIRANGE_OPS;
    }
    if (oid_is_of_extension(oid)) {
        const Extension *x = extension_of(oid);
        const Oid at = x->n_types > 0 ? oid - x->types[0].oid : 0;
        return at < x->n_types && at % 2 == 0 ? x->type_ops[at / 2] : NULL; /* Every second type is an array. */
    }
    switch (oid) {
    case OID_BOX: return &BOX_OPS;
    case OID_POINT: return &POINT_OPS;
    case OID_LINE: return &LINE_OPS;
    case OID_LSEG: return &LSEG_OPS;
    case OID_CIRCLE: return &CIRCLE_OPS;
    case OID_PATH:
    case OID_POLYGON: return &GEO_PATH_OPS;
    case OID_MACADDR: return &MACADDR_OPS;
    case OID_MACADDR8: return &MACADDR8_OPS;
    case OID_MONEY: return &MONEY_OPS;
    case OID_JSONB: return &JSONB_OPS;
    case OID_JSONPATH: return &JSONPATH_OPS;
    case OID_INT4RANGE:
    case OID_INT8RANGE:
    case OID_NUMRANGE:
    case OID_DATERANGE:
    case OID_TSRANGE:
    case OID_TSTZRANGE: return &RANGE_OPS;
    case OID_INT4MULTIRANGE:
    case OID_INT8MULTIRANGE:
    case OID_NUMMULTIRANGE:
    case OID_DATEMULTIRANGE:
    case OID_TSMULTIRANGE:
    case OID_TSTZMULTIRANGE: return &MULTIRANGE_OPS;
    case OID_PG_SNAPSHOT:
    case OID_TXID_SNAPSHOT: return &SNAPSHOT_OPS;
    case OID_XML: return &XML_OPS;
    case OID_TSVECTOR: return &TSVECTOR_OPS;
    case OID_TSQUERY: return &TSQUERY_OPS;
    default: return NULL;
    }
}

const TypeOps *type_traits(Oid oid)
{
    static const TypeOps none;
    const TypeOps *ops = type_ops(oid);
    return ops != NULL ? ops : &none;
}
