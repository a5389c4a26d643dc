/*
 * types/extensions/postgis/library/plugin/transformations.cc: PROJ's transformations, and the pool of idle ones.
 *
 * Each has a context of its own, so that it can move between threads. A context has no network, and reads only the
 * files beside proj.db. That is enforced where PROJ opens a file, since a definition has many ways to name one.
 */
#include <proj.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>
#include <mutex>
#include <string>

#include "types/extensions/postgis/library/plugin/plugin.hh"

using Object = std::unique_ptr<PJ, decltype([](PJ *object) { proj_destroy(object); })>;

struct Transformation {
    std::string from, to;
    PJ_CONTEXT *context = nullptr;
    PJ *operation = nullptr;
    double radius = 0, inverse_flattening = 0;
    bool names_file = false;

    ~Transformation()
    {
        proj_destroy(operation);
        proj_context_destroy(context);
    }
};

namespace
{

constexpr size_t IDLE_MAX = 32;
constexpr char NAMES_FILE[] = "a reference system must not name a file";

/* None of these has a destructor, because other threads may still work while the process exits. */
char data_folder[FILENAME_MAX], loaded_version[SPATIAL_MESSAGE_BYTES];
std::mutex idle_mutex;
Transformation *idle[IDLE_MAX]; /* the last was released last */
size_t n_idle;

/* ---- files ---- */

PROJ_FILE_HANDLE *open_file(PJ_CONTEXT *, const char *path, PROJ_OPEN_ACCESS access, void *transformation)
{
    const char *slash = strrchr(path, '/');
    if (slash == nullptr || access != PROJ_OPEN_ACCESS_READ_ONLY) {
        return nullptr;
    }
    if (std::string_view(path, size_t(slash - path)) != data_folder) {
        static_cast<Transformation *>(transformation)->names_file = true;
        return nullptr;
    }
    return reinterpret_cast<PROJ_FILE_HANDLE *>(fopen(path, "rbe"));
}

FILE *stream(PROJ_FILE_HANDLE *file)
{
    return reinterpret_cast<FILE *>(file);
}

const PROJ_FILE_API FILES = {
    .version = 1,
    .open_cbk = open_file,
    .read_cbk = [](auto, auto file, void *to, size_t bytes, auto) { return fread(to, 1, bytes, stream(file)); },
    .write_cbk = [](auto...) { return size_t(0); },
    .seek_cbk = [](auto, auto file, auto at, int whence, auto) { return int(fseek(stream(file), at, whence) == 0); },
    .tell_cbk = [](auto, auto file, auto) { return static_cast<unsigned long long>(ftell(stream(file))); },
    .close_cbk = [](auto, auto file, auto) { fclose(stream(file)); },
    .exists_cbk = [](auto...) { return 0; },
    .mkdir_cbk = [](auto...) { return 0; },
    .unlink_cbk = [](auto...) { return 0; },
    .rename_cbk = [](auto...) { return 0; },
};

/* ---- creating ---- */

bool open_context(Transformation &t, const char *folder)
{
    t.context = proj_context_create();
    if (t.context == nullptr) {
        return false;
    }
    proj_log_func(t.context, nullptr, [](auto...) {});
    if (folder != nullptr) {
        proj_context_set_search_paths(t.context, 1, &folder);
    }
    proj_context_set_enable_network(t.context, false);
    proj_context_use_proj4_init_rules(t.context, true);
    return true;
}

Object read_system(Transformation &t, const std::string &definitions)
{
    for (size_t at = 0, end = 0; at < definitions.size(); at = end + 1) {
        end = std::min(definitions.find('\f', at), definitions.size());
        std::string text = definitions.substr(at, end - at);
        if (text.find_first_of("[{") == text.npos && text.find('=') != text.npos) {
            text += " +type=crs";
        }
        Object system(text.empty() ? nullptr : proj_create(t.context, text.c_str()));
        if (system && proj_is_crs(system.get())) {
            return system;
        }
    }
    return nullptr;
}

void read_ellipsoid(Transformation &t, Object system)
{
    const PJ_TYPE type = system ? proj_get_type(system.get()) : PJ_TYPE_UNKNOWN;
    if (type == PJ_TYPE_BOUND_CRS) {
        read_ellipsoid(t, Object(proj_get_source_crs(t.context, system.get())));
    } else if (type == PJ_TYPE_COMPOUND_CRS) {
        read_ellipsoid(t, Object(proj_crs_get_sub_crs(t.context, system.get(), 0)));
    } else if (type == PJ_TYPE_GEOGRAPHIC_2D_CRS || type == PJ_TYPE_GEOGRAPHIC_3D_CRS) {
        const Object ellipsoid(proj_get_ellipsoid(t.context, system.get()));
        proj_ellipsoid_get_parameters(t.context, ellipsoid.get(), &t.radius, nullptr, nullptr, &t.inverse_flattening);
    }
}

/* Returns what is wrong, or null. */
const char *set_up(Transformation &t)
{
    if (!open_context(t, data_folder) || !proj_context_set_fileapi(t.context, &FILES, &t)) {
        throw std::bad_alloc();
    }
    Object from = read_system(t, t.from), to = read_system(t, t.to);
    if (!from) {
        return "PROJ does not understand the geometry's reference system";
    }
    if (t.to.empty()) {
        read_ellipsoid(t, std::move(from));
        return nullptr;
    }
    if (!to) {
        return "PROJ does not understand the target reference system";
    }
    const Object operation(proj_create_crs_to_crs_from_pj(t.context, from.get(), to.get(), nullptr, nullptr));
    t.operation = operation ? proj_normalize_for_visualization(t.context, operation.get()) : nullptr;
    return t.operation == nullptr ? "PROJ has no transformation between these reference systems" : nullptr;
}

uint64_t count_data_bytes()
{
    uint64_t bytes = 0;
    std::error_code error;
    for (std::filesystem::directory_iterator file(data_folder, error), end; file != end; file.increment(error)) {
        const auto kind = file->path().extension();
        bytes += kind == ".db" || kind == ".gsb" || kind == ".gtx" || kind == ".tif" ? file->file_size(error) : 0;
    }
    return bytes;
}

} // namespace

uint64_t transformations::data_bytes;

bool transformations::start(const char *folder)
{
    Transformation t;
    const char *database = open_context(t, folder) ? proj_context_get_database_path(t.context) : nullptr;
    const char *slash = database != nullptr ? strrchr(database, '/') : nullptr;
    if (slash != nullptr) {
        snprintf(data_folder, sizeof data_folder, "%.*s", int(slash - database), database);
        snprintf(loaded_version, sizeof loaded_version, "%s", proj_info().version);
        data_bytes = count_data_bytes();
    }
    return slash != nullptr;
}

const char *transformations::version()
{
    return loaded_version;
}

Transformation *transformations::find(const char *from, const char *to)
{
    const std::lock_guard lock(idle_mutex);
    for (size_t i = n_idle; i-- > 0;) {
        if (idle[i]->from == from && idle[i]->to == to) {
            std::rotate(idle + i, idle + i + 1, idle + n_idle);
            return idle[--n_idle];
        }
    }
    return nullptr;
}

Transformation *transformations::create(const char *from, const char *to, char *out_message)
try {
    /* Assigning the strings would need a newer libstdc++ than Debian 12 has. */
    auto t = std::make_unique<Transformation>(from, to);
    const char *problem = set_up(*t);
    if (problem == nullptr && !t->names_file) {
        return t.release();
    }
    snprintf(out_message, SPATIAL_MESSAGE_BYTES, "%s", t->names_file ? NAMES_FILE : problem);
    return nullptr;
} catch (const std::exception &e) {
    snprintf(out_message, SPATIAL_MESSAGE_BYTES, "PROJ failed: %s", e.what());
    return nullptr;
}

void transformations::release(Transformation *t)
{
    std::unique_ptr<Transformation> oldest; /* It is destroyed after the mutex is free. */
    const std::lock_guard lock(idle_mutex);
    if (n_idle == IDLE_MAX) {
        std::rotate(idle, idle + 1, idle + n_idle);
        oldest.reset(idle[--n_idle]);
    }
    idle[n_idle++] = t;
}

bool transformations::transform(Transformation *t, double *io_xyz, char *out_message)
try {
    const PJ_COORD to = proj_trans(t->operation, PJ_FWD, proj_coord(io_xyz[0], io_xyz[1], io_xyz[2], HUGE_VAL));
    const int error = proj_errno_reset(t->operation);
    if (!t->names_file && !std::isinf(to.xyz.x) && !std::isinf(to.xyz.y)) { /* PROJ opens some grids only now. */
        std::copy_n(to.v, 3, io_xyz);
        return true;
    }
    snprintf(out_message, SPATIAL_MESSAGE_BYTES, "%s",
             t->names_file ? NAMES_FILE
             : error != 0  ? proj_context_errno_string(t->context, error)
                           : "the result is infinite");
    return false;
} catch (const std::exception &e) {
    snprintf(out_message, SPATIAL_MESSAGE_BYTES, "%s", e.what());
    return false;
}

void transformations::ellipsoid(const Transformation *t, double *out_radius, double *out_flattening)
{
    *out_radius = t->radius;
    *out_flattening = t->inverse_flattening != 0 ? 1 / t->inverse_flattening : 0;
}
