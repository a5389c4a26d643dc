/*
 * types/extensions/postgis/postgis.c: the objects of the extension. Each folder lists its functions in functions.def.
 */
#include "types/extensions/declare.h"
#include "types/extensions/postgis/aggregates.h"
#include "types/extensions/postgis/formats/formats.h"
#include "types/extensions/postgis/library/library.h"
#include "types/extensions/postgis/index/index.h"
#include "types/extensions/postgis/shapes/shapes.h"
#include "types/geometry/geometry.h"

#define THIS EXTENSION_postgis

/* Short names for the rows of functions.def. */
enum { GEOM = OID_GEOMETRY, GEOG = OID_GEOGRAPHY, TEXT = OID_TEXT, INT = OID_INT4, REAL = OID_FLOAT8, BOOL = OID_BOOL };
enum { OID_CSTRING_ARRAY = 1263 };
#define NAMED(names) .arg_names = (names)
#define DEFAULTS(n, values) .ndefaults = (n), .defaults = (values)
/* The result type and ARGS follow. */
#define AGGREGATE_OF(n, name, ...)                                                                                     \
    FUNCTION_ROW(n, name, "aggregate_dummy", __VA_ARGS__, .kind = 'a', .language = 'i', .parallel = 's',               \
                 .volatility = 'i')
#define AGGREGATE_ROW(n)                                                                                               \
    {                                                                                                                  \
        .fn = FUNCTION_OID(n), .kind = 'n', .trans_type = OID_INTERNAL, .trans_fn = "-", .final_fn = "-"               \
    }

static const TypeRow types[] = {
    TYPE_WITH(GEOM, "geometry", "geometry_", 'U', 0, 'm', ':', "geometry_typmod_in", "geometry_typmod_out"),
    TYPE_WITH(GEOG, "geography", "geography_", 'U', 0, 'm', ':', "geography_typmod_in", "geography_typmod_out"),
    TYPE(OID_BOX2D, "box2d", "box2d_", 'U', 0),
    TYPE(OID_BOX3D, "box3d", "box3d_", 'U', 0),
    TYPE(OID_SPHEROID, "spheroid", "spheroid_", 'U', 0),
};

/* clang-format off */
static const FnRow functions[] = {
#include "types/extensions/postgis/formats/functions.def"
#include "types/extensions/postgis/shapes/functions.def"
#include "types/extensions/postgis/measures/functions.def"
#include "types/extensions/postgis/library/functions.def"
#include "types/extensions/postgis/tiles/functions.def"
#include "types/extensions/postgis/index/functions.def"
};
/* clang-format on */

static const CastRow casts[] = {
#include "types/extensions/postgis/formats/casts.def"
};

static const AggRow aggregates[] = {
    /* shapes/ */
    AGGREGATE_ROW(380),
    AGGREGATE_ROW(381),
    AGGREGATE_ROW(382),
    AGGREGATE_ROW(383),
    AGGREGATE_ROW(384),
    AGGREGATE_ROW(385),

    /* tiles/ */
    AGGREGATE_ROW(752),
    AGGREGATE_ROW(753),
    AGGREGATE_ROW(754),
    AGGREGATE_ROW(755),
    AGGREGATE_ROW(756),
};

static const SrfDef srfs[] = {
    {.fn = FUNCTION_OID(390), .start = gis_dump_start, .next_row = gis_dump_next, .end = gis_dump_end},
    {.fn = FUNCTION_OID(391), .start = gis_dump_points_start, .next_row = gis_dump_next, .end = gis_dump_end},
    {.fn = FUNCTION_OID(392), .start = gis_dump_rings_start, .next_row = gis_dump_next, .end = gis_dump_end},
};

static const AggDef *find_aggregate(const char *name)
{
    static const AggDef *const windows[] = {&CLUSTER_DBSCAN, &CLUSTER_KMEANS};
    for (size_t i = 0; i < ARRAY_LEN(windows); i++) {
        if (strcmp(name, windows[i]->name) == 0) {
            return windows[i];
        }
    }
    const AggDef *def = shapes_aggregate(name);
    return def != NULL ? def : tiles_aggregate(name);
}

static const OperRow operators[] = {
    COMPARISON_OPERATORS(GEOM, "", 20),
    OPERATOR_ROW(7, GEOG, "=", GEOG, BOOL, 27, 7, 8, true, "eqsel", "eqjoinsel"),
    OPERATOR_ROW(8, GEOG, "<>", GEOG, BOOL, 28, 8, 7, false, "neqsel", "neqjoinsel"),
    ORDER_OPERATORS(9, GEOG, "", 29),
    PREDICATE(20, GEOM, "&&", GEOM, 800, 20, NONE),
    PREDICATE(21, GEOM, "~", GEOM, 801, 22, NONE),
    PREDICATE(22, GEOM, "@", GEOM, 802, 21, NONE),
    PREDICATE(23, GEOM, "~=", GEOM, 803, NONE, NONE),
    PREDICATE(24, GEOM, "<<", GEOM, 804, 25, NONE),
    PREDICATE(25, GEOM, ">>", GEOM, 805, 24, NONE),
    PREDICATE(26, GEOM, "<<|", GEOM, 806, 27, NONE),
    PREDICATE(27, GEOM, "|>>", GEOM, 807, 26, NONE),
    PREDICATE(28, GEOM, "&<", GEOM, 808, NONE, NONE),
    PREDICATE(29, GEOM, "&>", GEOM, 809, NONE, NONE),
    PREDICATE(30, GEOM, "&<|", GEOM, 810, NONE, NONE),
    PREDICATE(31, GEOM, "|&>", GEOM, 811, NONE, NONE),
    PREDICATE(32, GEOM, "&&&", GEOM, 812, 32, NONE),
    OPERATOR(33, GEOM, "<#>", GEOM, REAL, 813, 33),
    OPERATOR(34, GEOM, "<->", GEOM, REAL, 400, 34),
    PREDICATE(35, GEOG, "&&", GEOG, 814, 35, NONE),
    OPERATOR(36, GEOG, "<->", GEOG, REAL, 401, 36),
};

static const ExtensionClass classes[] = {
    OPERATOR_CLASS(0, "btree_geometry_ops", METHOD_BTREE, GEOM, true),
    OPERATOR_CLASS(1, "hash_geometry_ops", METHOD_HASH, GEOM, true),
    OPERATOR_CLASS(2, "btree_geography_ops", METHOD_BTREE, GEOG, true),
    OPERATOR_CLASS(3, "gist_geometry_ops_2d", METHOD_GIST, GEOM, true, .code = &INDEX_CLASS_GEOMETRY),
    OPERATOR_CLASS(4, "gist_geometry_ops_nd", METHOD_GIST, GEOM, false, .code = &INDEX_CLASS_GEOMETRY),
    OPERATOR_CLASS(5, "gist_geography_ops", METHOD_GIST, GEOG, true, .code = &INDEX_CLASS_GEOGRAPHY),
    OPERATOR_CLASS(6, "spgist_geometry_ops_2d", METHOD_SPGIST, GEOM, true, .code = &INDEX_CLASS_GEOMETRY),
    OPERATOR_CLASS(7, "spgist_geometry_ops_3d", METHOD_SPGIST, GEOM, false, .code = &INDEX_CLASS_GEOMETRY),
    OPERATOR_CLASS(8, "spgist_geometry_ops_nd", METHOD_SPGIST, GEOM, false, .code = &INDEX_CLASS_GEOMETRY),
    OPERATOR_CLASS(9, "spgist_geography_ops_nd", METHOD_SPGIST, GEOG, true, .code = &INDEX_CLASS_GEOGRAPHY),
    OPERATOR_CLASS(10, "brin_geometry_inclusion_ops_2d", METHOD_BRIN, GEOM, true, .code = &INDEX_CLASS_GEOMETRY),
    OPERATOR_CLASS(11, "brin_geometry_inclusion_ops_3d", METHOD_BRIN, GEOM, false, .code = &INDEX_CLASS_GEOMETRY),
    OPERATOR_CLASS(12, "brin_geometry_inclusion_ops_4d", METHOD_BRIN, GEOM, false, .code = &INDEX_CLASS_GEOMETRY),
    OPERATOR_CLASS(13, "brin_geography_inclusion_ops", METHOD_BRIN, GEOG, true, .code = &INDEX_CLASS_GEOGRAPHY),
};

static const AmopRow amops[] = {BTREE_AMOPS(0, GEOM, 3), AMOP(1, METHOD_HASH, GEOM, 1, 1),
                                BTREE_AMOPS_WITH(2, GEOG, 7, 9)};

#define KERNELS_OF(name) extern const KernelList gis_##name##_kernels;
#include "types/extensions/postgis/kernels.def"
#undef KERNELS_OF
static const KernelList *const kernels[] = {
#define KERNELS_OF(name) &gis_##name##_kernels,
#include "types/extensions/postgis/kernels.def"
#undef KERNELS_OF
    NULL};

static const char script[] =
#include "types/extensions/postgis/library/script.def"

#include "types/extensions/postgis/shapes/script.def"

#include "types/extensions/postgis/formats/script.def"
    ;

static const Oid functions_of_format_7[] = {
    FUNCTION_OID(297), FUNCTION_OID(298), FUNCTION_OID(299), FUNCTION_OID(300), FUNCTION_OID(385), FUNCTION_OID(437),
    FUNCTION_OID(438), FUNCTION_OID(439), FUNCTION_OID(440), FUNCTION_OID(594), FUNCTION_OID(595), FUNCTION_OID(596),
    FUNCTION_OID(597), FUNCTION_OID(598), FUNCTION_OID(599), FUNCTION_OID(600), FUNCTION_OID(601), FUNCTION_OID(831),
    FUNCTION_OID(832), FUNCTION_OID(833), FUNCTION_OID(834), FUNCTION_OID(835), FUNCTION_OID(836), FUNCTION_OID(837),
    FUNCTION_OID(838), FUNCTION_OID(839), FUNCTION_OID(840), FUNCTION_OID(841), FUNCTION_OID(842), FUNCTION_OID(843),
    FUNCTION_OID(844), FUNCTION_OID(845)};

static const char script_of_format_7[] =
#include "types/extensions/postgis/formats/supplement.def"
    ;

static const ExtensionSupplement supplement = {.format = 7,
                                               .functions = functions_of_format_7,
                                               .n_functions = ARRAY_LEN(functions_of_format_7),
                                               .script = script_of_format_7};

const Extension postgis_extension = {
    .name = "postgis",
    .version = "3.3.2",
    .comment = "spatial types and functions: geometry and geography",
    .format = 6,
    .script = script,
    .supplement = &supplement,
    .later_functions = (const char *const[]){"dropgeometrytable", NULL},
    .omitted = "@(?(_)@(st|postgis)_*|@(geometry|geography|pgis|gserialized|gidx|box2df)_*|geo*_brin_inclusion_*|"
               "@(contains|is_contained)_2d|overlaps_@(2d|nd|geog)|box3dtobox|equals|get_proj4_from_srid|"
               "dropgeometrytable|populate_geometry_columns|addauth|checkauth?(trigger)|gettransactionid|lockrow|"
               "unlockrows|@(en|dis)ablelongtransactions|longtransactionsenabled)",
    .libraries = &SPATIAL_LIBRARIES,
    .labelled_function = OID_STOCK_SRIDS,
    .kernels = kernels,
    .find_aggregate = find_aggregate,
    TYPE_OPS(&GEOMETRY_OPS, &GEOGRAPHY_OPS, &GEOM_BOX_OPS, &GEOM_BOX_OPS, &SPHEROID_OPS),
    LIST(types),
    LIST(functions),
    LIST(operators),
    LIST(casts),
    LIST(aggregates),
    LIST(srfs),
    LIST(classes),
    LIST(amops),
};
