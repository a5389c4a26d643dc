/*
 * types/extensions/postgis/library/load.c: loads rustdb-spatial.so, which then stays, and reports versions.
 */
#include <dlfcn.h>
#include <unistd.h>

#include "os/installed.h"
#include "os/process.h"
#include "types/extensions/postgis/library/library_int.h"

static const InstalledPlugin SPATIAL = {
    .file = "rustdb-spatial.so",
    .variable = "RUSTDB_SPATIAL_PLUGIN",
    .user = "the extension postgis",
    .hint = "Build it with \"make\" from the sources of this program, or install the package."};

static Status unusable(Error *err, const char *reason)
{
    err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE, "could not load %s: %s", SPATIAL.file, reason);
    err_hint(err, "%s", SPATIAL.hint);
    return ST_OBJECT_NOT_IN_PREREQUISITE_STATE;
}

static int keep_descriptor(int fd)
{
    fd = os_descriptor_above_standard(fd);
    if (fd >= os_descriptor_limit(DESCRIPTOR_STATEMENT)) {
        close(fd);
        return -1;
    }
    return fd;
}

static Status load(Error *err, const SpatialPlugin **out)
{
    char path[PATH_MAX], proj_folder[PATH_MAX];
    TRY(os_find_plugin(&SPATIAL, err, path));
    void *library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) {
        return unusable(err, dlerror());
    }
    const SpatialPlugin *plugin = dlsym(library, "rdb_spatial");
    if (plugin == NULL || plugin->abi_version != SPATIAL_ABI_VERSION) {
        dlclose(library);
        return unusable(err, "it belongs to another version of the program");
    }
    const SpatialHost host = {path, os_installed_path("proj", proj_folder) ? proj_folder : NULL, keep_descriptor};
    const char *problem = plugin->start(&host);
    if (problem != NULL) {
        return unusable(err, problem);
    }
    *out = plugin;
    return ST_OK;
}

Status spatial_plugin(Error *err, const SpatialPlugin **out)
{
    static const SpatialPlugin *_Atomic loaded;
    *out = loaded;
    if (UNLIKELY(*out == NULL)) {
        TRY(load(err, out));
        loaded = *out;
    }
    return ST_OK;
}

Status library_refusal(Ctx *cx, const char *prefix, char *message)
{
    for (char *c = message; *c != '\0'; c++) {
        *c = *c >= ' ' ? *c : ' ';
    }
    const Str words = str_trim(str_from(message));
    return GEOM_INVALID(cx, "%s%.*s", prefix, (int)words.len, words.p);
}

/* ---- versions ---- */

static bool decide_result(const FnRow *fn)
{
    static const char of_other_folders[] =
        "st_intersects st_disjoint st_contains st_containsproperly st_within st_covers st_coveredby st_touches "
        "st_crosses st_overlaps st_equals st_distancespheroid st_lengthspheroid st_asmvtgeom st_askml";
    static const char geodesic[] =
        "st_area st_length st_perimeter st_distance st_dwithin st_azimuth st_project st_centroid";
    const Str name = str_from(fn->name + (fn->name[0] == '_')); /* _st_covers is st_covers. */
    return (fn->oid >= EXTENSION_OID(EXTENSION_postgis, BLOCK_FUNCTIONS, 550) && fn->oid <= OID_STOCK_SRIDS) ||
           option_place(name, of_other_folders) >= 0 ||
           (option_place(name, geodesic) >= 0 && fn->args[0] == OID_GEOGRAPHY);
}

static Status hash_versions(Error *err, uint64_t *io_hash)
{
    const SpatialPlugin *plugin = NULL;
    TRY(spatial_plugin(err, &plugin));
    *io_hash += *plugin->proj_data_bytes;
    *io_hash = index_hash(index_hash(*io_hash, str_from(plugin->geos_version())), str_from(plugin->proj_version()));
    return ST_OK;
}

const ExtensionLibraries SPATIAL_LIBRARIES = {decide_result, hash_versions};

static const char *own_version(void)
{
    return extension_of(OID_GEOMETRY)->version;
}

ROW_FN(lib_version)
{
    return row_give(r, str_from(own_version()));
}

ROW_FN(version)
{
    const char *version = own_version();
    strbuf_printf(&r->text, "%.*s USE_GEOS=1 USE_PROJ=1 USE_STATS=1", (int)(strrchr(version, '.') - version), version);
    return ST_OK;
}

ROW_FN(geos_version)
{
    const SpatialPlugin *plugin = NULL;
    TRY(spatial_plugin(r->cx->err, &plugin));
    return row_give(r, str_from(plugin->geos_version()));
}

ROW_FN(proj_version)
{
    const SpatialPlugin *plugin = NULL;
    TRY(spatial_plugin(r->cx->err, &plugin));
    return row_give(r, str_from(plugin->proj_version()));
}

ROW_FN(full_version)
{
    const SpatialPlugin *plugin = NULL;
    TRY(spatial_plugin(r->cx->err, &plugin));
    strbuf_printf(&r->text, "POSTGIS=\"%s RustDB\" [EXTENSION] PGSQL=\"%d0\" GEOS=\"%s\" PROJ=\"%s\"", own_version(),
                  r->fx->facts != NULL ? r->fx->facts->postgres_version : 15, plugin->geos_version(),
                  plugin->proj_version());
    return ST_OK;
}

KERNEL_LIST(gis_versions_kernels, K("gis_lib_version", k_lib_version), K("gis_version", k_version),
            K("gis_geos_version", k_geos_version), K("gis_proj_version", k_proj_version),
            K("gis_full_version", k_full_version))
