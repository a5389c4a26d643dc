/*
 * types/extensions/postgis/library/systems.c: what an SRID stands for.
 *
 * Kernels never read spatial_ref_sys. The stock systems are a table in the plug-in, and a trigger copies users' rows
 * into the catalog (script.def).
 */
#include <stdio.h>
#include <stdlib.h>

#include "types/extensions/postgis/library/library_int.h"

static int by_srid(const void *srid, const void *system)
{
    const int32_t a = *(const int32_t *)srid, b = ((const StockSystem *)system)->srid;
    return (a > b) - (a < b);
}

/*
 * Looks up the definitions of a reference system: "AUTHORITY:CODE", and further ones after form feeds. *out is NULL if
 * the SRID is unknown.
 */
static Status find_definitions(RowCall *r, int32_t srid, const char **out)
{
    const SpatialPlugin *plugin = NULL;
    char provider[sizeof "-2147483648"];
    (void)snprintf(provider, sizeof provider, "%d", srid);
    *out = extension_label(r->fx != NULL ? r->fx->facts : NULL, OID_STOCK_SRIDS, provider);
    if (*out != NULL || srid == SRID_UNKNOWN) {
        return ST_OK;
    }
    if (srid == SRID_WGS84) {
        *out = "EPSG:4326";
        return ST_OK;
    }
    TRY(spatial_plugin(r->cx->err, &plugin));
    const StockSystem *stock = bsearch(&srid, plugin->systems, *plugin->n_systems, sizeof *stock, by_srid);
    if (stock == NULL) {
        return ST_OK;
    }
    *out = arena_printf(r->arena, "%s:%d", stock->authority, srid);
    return *out != NULL ? ST_OK : ctx_nomem(r->cx, sizeof *stock);
}

Status srid_definitions(RowCall *r, int32_t srid, const char **out)
{
    if (srid == SRID_UNKNOWN) {
        const Status st = GEOM_INVALID(r->cx, "cannot transform from or to the unknown SRID 0");
        err_hint(r->cx->err, "ST_SetSRID labels a geometry with its reference system.");
        return st;
    }
    TRY(find_definitions(r, srid, out));
    return *out != NULL ? ST_OK : GEOM_INVALID(r->cx, "SRID %d is not in spatial_ref_sys", srid);
}

Status srid_authority(RowCall *r, int32_t srid, Str *out_name, int32_t *out_code)
{
    const char *text = NULL;
    TRY(find_definitions(r, srid, &text));
    const char *colon = text != NULL ? memrchr(text, ':', strcspn(text, "\f")) : NULL;
    *out_name = colon != NULL ? (Str){text, (size_t)(colon - text)} : STR_LIT("");
    *out_code = colon != NULL ? (int32_t)strtol(colon + 1, NULL, 10) : 0;
    return ST_OK;
}

Status srid_refuse_projected(Error *err, int32_t srid)
{
    const SpatialPlugin *plugin = NULL;
    if (srid == SRID_WGS84) {
        return ST_OK;
    }
    TRY(spatial_plugin(err, &plugin));
    const StockSystem *stock = bsearch(&srid, plugin->systems, *plugin->n_systems, sizeof *stock, by_srid);
    if (stock != NULL && (strstr(stock->wkt, "PROJCS[") != NULL || strstr(stock->wkt, "PROJCRS[") != NULL)) {
        return err_set(err, ST_INVALID_PARAMETER_VALUE, "SRID %d has no longitudes and latitudes", srid);
    }
    return ST_OK;
}

/* ---- for filling spatial_ref_sys ---- */

ROW_FN(stock_srids)
{
    const SpatialPlugin *plugin = NULL;
    TRY(spatial_plugin(r->cx->err, &plugin));
    for (uint32_t i = 0; i < *plugin->n_systems; i++) {
        strbuf_printf(&r->text, "%c%d", i == 0 ? '{' : ',', plugin->systems[i].srid);
    }
    return row_give(r, STR_LIT("}"));
}

ROW_FN(stock_column)
{
    const SpatialPlugin *plugin = NULL;
    TRY(spatial_plugin(r->cx->err, &plugin));
    const StockSystem *stock = bsearch(r->args[0], plugin->systems, *plugin->n_systems, sizeof *stock, by_srid);
    const int column = option_place(row_str(r, 1), "auth_name srtext proj4text");
    if (stock == NULL || column < 0) {
        return row_give_null(r);
    }
    return row_give(r, str_from(column == 0 ? stock->authority : column == 1 ? stock->wkt : stock->proj4));
}

KERNEL_LIST(gis_systems_kernels, K("gis_stock_srids", k_stock_srids), K("gis_stock_column", k_stock_column))
