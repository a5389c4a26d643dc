/*
 * types/extensions/postgis_topology/postgis_topology.c: what dumps name of PostGIS's topology while it is unused.
 *
 * The image postgis/postgis creates the extension in its database, so the dumps of most of its users have it. The two
 * tables are always empty here: a topology has a row in the first, and such a row is refused. So they are not dumped,
 * and may have the columns of all versions of PostGIS.
 */
#include "types/extensions/declare.h"
#include "types/extensions/row.h"

#define THIS EXTENSION_postgis_topology

ROW_FN(refuse)
{
    return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "topologies are not supported");
}

KERNEL_LIST(topology_kernels, K("topology_refuse", k_refuse))

static const FnRow functions[] = {VOLATILE(0, "_topology_refuse", "topology_refuse", OID_BOOL, NO_ARGS)};

static const char script[] =
    "CREATE TABLE topology (id serial PRIMARY KEY, name varchar, srid integer, \"precision\" float8, hasz boolean,\n"
    "  useslargeids boolean, CHECK (_topology_refuse()));\n"
    "CREATE TABLE layer (topology_id integer, layer_id integer, schema_name varchar, table_name varchar,\n"
    "  feature_column varchar, feature_type integer, level integer, child_id integer,\n"
    "  PRIMARY KEY (topology_id, layer_id), CHECK (_topology_refuse()));\n"
    "GRANT SELECT ON topology, layer TO PUBLIC;\n"
    "CREATE TYPE topogeometry AS (topology_id integer, layer_id integer, id integer, type integer);\n"
    "CREATE DOMAIN topoelement AS integer[] CHECK (_topology_refuse());\n"
    "CREATE DOMAIN topoelementarray AS integer[] CHECK (_topology_refuse());\n";

const Extension postgis_topology_extension = {
    .name = "postgis_topology",
    .version = "3.3.2",
    .comment = "lets dumps load that have PostGIS's topology and do not use it",
    .format = 7,
    .schema = "topology",
    .requires = "postgis",
    .script = script,
    .omitted =
        "@(?(_)@(add|as|clear|copy|create|drop|find|get|populate_|rename|to|validate|)topo@(log|geo|element|json)*|"
        "add@(edge|face|node|tosearchpath)|?(_)asgml?(edge|face|node)|_checkedgelinking|findlayer|"
        "get@(edge|face|node)bypoint|getfacecontainingpoint|get@(node|ring)edges|@(layer|relation)trigger|"
        "removeunusedprimitives|polygonize|intersects|geometry?(type))",
    KERNELS(&topology_kernels),
    LIST(functions),
};
