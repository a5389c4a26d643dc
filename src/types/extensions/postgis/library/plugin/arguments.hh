/*
 * types/extensions/postgis/library/plugin/arguments.hh: how each type of parameter and result travels to and from a worker.
 *
 * Value<T> sends, receives and frees a T. A pointer to something that is not const is an output parameter, which may be
 * NULL. A function with any other type of parameter does not compile.
 */
#ifndef RDB_TYPES_POSTGIS_PLUGIN_ARGUMENTS_HH
#define RDB_TYPES_POSTGIS_PLUGIN_ARGUMENTS_HH

#include "types/extensions/postgis/library/plugin/channel.hh"

template <typename T> struct Value {
    static void put(Channel &c, T value) { c.put(value); }
    static T get(Channel &c) { return c.get<T>(); }
    static void free(Channel &, T) {}
};

template <> struct Value<const char *> {
    static void put(Channel &c, const char *text) { c.put_text(text); }
    static char *get(Channel &c) { return c.get_text(); }
    static void free(Channel &c, const char *text) { GEOSFree_r(c.context, const_cast<char *>(text)); }
};

template <> struct Value<const GEOSGeometry *> {
    static void put(Channel &c, const GEOSGeometry *geometry) { c.put_geometry(geometry); }
    static GEOSGeometry *get(Channel &c) { return c.get_geometry(); }
    static void free(Channel &c, const GEOSGeometry *g)
    {
        GEOSGeom_destroy_r(c.context, const_cast<GEOSGeometry *>(g));
    }
};

template <> struct Value<char *> : Value<const char *> {
};

template <> struct Value<GEOSGeometry *> : Value<const GEOSGeometry *> {
};

template <typename T>
concept Output = std::is_pointer_v<T> && !std::is_const_v<std::remove_pointer_t<T>>;

#endif
