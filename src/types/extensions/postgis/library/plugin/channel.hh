/*
 * types/extensions/postgis/library/plugin/channel.hh: one end of the socket between the plug-in and a worker.
 *
 * Both ends are on one machine and of one build, so values travel as they lie in memory.
 */
#ifndef RDB_TYPES_POSTGIS_PLUGIN_CHANNEL_HH
#define RDB_TYPES_POSTGIS_PLUGIN_CHANNEL_HH

#include <type_traits>

#include "types/extensions/postgis/library/plugin/abi.h"

class Channel
{
  public:
    /* The other end is closed, or has sent nonsense. */
    struct Broken {
    };
    /* The meter has said to stop, or GEOS has failed and left its message. */
    struct Stopped {
    };

    explicit Channel(int socket) : fd(socket) {}

    void write(const void *bytes, size_t n);
    void flush();
    void read(void *out_bytes, size_t n);

    template <typename T> void put(const T &value)
    {
        static_assert(std::is_trivially_copyable_v<T> && !std::is_pointer_v<T>, "a worker cannot be sent this type");
        write(&value, sizeof value);
    }

    template <typename T> T get()
    {
        static_assert(std::is_trivially_copyable_v<T> && !std::is_pointer_v<T>, "a worker cannot be sent this type");
        T value;
        read(&value, sizeof value);
        return value;
    }

    /* Texts and geometries may be NULL. The receiver frees them, by GEOSFree_r and GEOSGeom_destroy_r. */
    void put_text(const char *text);
    char *get_text();
    void put_geometry(const GEOSGeometry *geometry);
    GEOSGeometry *get_geometry();

    /* Adds to the meter's bytes, and throws Stopped if the meter then says to stop. */
    void charge(int64_t bytes);

    const int fd;
    GEOSContextHandle_t context = nullptr;
    GeosMeter *meter = nullptr; /* is asked each millisecond of a wait; NULL = waits are not interrupted */

  private:
    static constexpr size_t BUFFER_BYTES = 32 * 1024;
    class Ordinates;

    void await(short event);
    void send_all(const char *bytes, size_t n);
    size_t receive_some(char *out_bytes, size_t most);
    void put_vertices(const GEOSGeometry *geometry);
    void put_node(const GEOSGeometry *geometry);
    GEOSCoordSequence *get_vertices(uint32_t n, bool has_z);
    GEOSGeometry *get_parts(int type, uint32_t n, unsigned depth);
    GEOSGeometry *get_node(unsigned depth);

    size_t n_unsent = 0, read_at = 0, read_end = 0;
    char unsent[BUFFER_BYTES], received[BUFFER_BYTES];
};

#endif
