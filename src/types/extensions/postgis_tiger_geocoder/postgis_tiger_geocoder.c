/*
 * types/extensions/postgis_tiger_geocoder/postgis_tiger_geocoder.c: what dumps name of PostGIS's geocoder while it is
 * unused.
 *
 * The image postgis/postgis creates the extension in its database, so the dumps of most of its users have it. Four
 * tables hold the user's settings and rules, which are kept and dumped again. A dump names the other relations only to
 * grant privileges on them, so the tables among them are views that cannot be read.
 */
#include "types/extensions/declare.h"
#include "types/extensions/row.h"

#define THIS EXTENSION_postgis_tiger_geocoder

ROW_FN(refuse)
{
    return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED, "the TIGER geocoder is not supported");
}

KERNEL_LIST(geocoder_kernels, K("geocoder_refuse", k_refuse))

static const FnRow functions[] = {VOLATILE(0, "_geocoder_refuse", "geocoder_refuse", OID_BOOL, NO_ARGS)};

#define KEPT(name, columns)                                                                                            \
    "CREATE TABLE " #name " (" columns ");\n"                                                                          \
    "GRANT SELECT ON " #name " TO PUBLIC;\n"                                                                           \
    "SELECT pg_catalog.pg_extension_config_dump('" #name "', '');\n"
#define WORD_COLUMNS "id serial PRIMARY KEY, seq integer, word text, stdword text, token integer, " CUSTOM_COLUMN
#define CUSTOM_COLUMN "is_custom boolean DEFAULT true"
#define REFUSED(name) "CREATE VIEW " #name " AS SELECT WHERE _geocoder_refuse();\n"
#define NUMBERED(name) REFUSED(name) "CREATE SEQUENCE " #name "_gid_seq;\n"

/* clang-format off */
static const char script[] =
    KEPT(geocode_settings, "name text PRIMARY KEY, setting text, unit text, category text, short_desc text")
    KEPT(pagc_gaz, WORD_COLUMNS)
    KEPT(pagc_lex, WORD_COLUMNS)
    KEPT(pagc_rules, "id serial PRIMARY KEY, rule text, " CUSTOM_COLUMN)
    NUMBERED(addr) NUMBERED(addrfeat) NUMBERED(bg) NUMBERED(county) NUMBERED(cousub) NUMBERED(edges) NUMBERED(faces)
    NUMBERED(featnames) NUMBERED(place) NUMBERED(state) NUMBERED(tabblock) NUMBERED(tract) NUMBERED(zcta5)
    REFUSED(county_lookup) REFUSED(countysub_lookup) REFUSED(direction_lookup) REFUSED(geocode_settings_default)
    REFUSED(loader_lookuptables) REFUSED(loader_platform) REFUSED(loader_variables) REFUSED(place_lookup)
    REFUSED(secondary_unit_lookup) REFUSED(state_lookup) REFUSED(street_type_lookup) REFUSED(tabblock20)
    REFUSED(zip_lookup) REFUSED(zip_lookup_all) REFUSED(zip_lookup_base) REFUSED(zip_state) REFUSED(zip_state_loc)
    "CREATE DOMAIN norm_addy AS text CHECK (_geocoder_refuse());\n";
/* clang-format on */

const Extension postgis_tiger_geocoder_extension = {
    .name = "postgis_tiger_geocoder",
    .version = "3.3.2",
    .comment = "lets dumps load that have PostGIS's geocoder and do not use it",
    .format = 7,
    .schema = "tiger",
    .requires = "postgis, fuzzystrmatch",
    .script = script,
    .omitted =
        "@(?(reverse_)geocode|geocode_@(address|intersection|location)|[gs]et_geocode_setting|get_tract|"
        "?(pagc_)normalize_address|pprint_addy|@(drop|missing)_*_generate_script|loader_@(generate|load|macro)_*|"
        "install_@(geocode_settings|missing_indexes|pagc_tables)|create_census_base_tables|location_extract*|"
        "state_extract|count_words|cull_null|diff_zip|end_soundex|get_last_words|@(greatest|least)_hn|"
        "includes_address|interpolate_from_address|is_pretype|levenshtein_ignore_case|nullable_levenshtein|"
        "numeric_streets_equal|rate_attributes|setsearchpathforinstall|topology_load_tiger|utmzone|zip_range)",
    KERNELS(&geocoder_kernels),
    LIST(functions),
};
