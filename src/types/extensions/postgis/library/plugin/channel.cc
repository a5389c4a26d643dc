/*
 * types/extensions/postgis/library/plugin/channel.cc: see channel.hh.
 *
 * A geometry travels as a tree of nodes. WKB would lose the type of a ring, and GEOS writes it a number at a time.
 */
#include "types/extensions/postgis/library/plugin/channel.hh"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <vector>

namespace
{

constexpr int POLL_MS = 1;
constexpr unsigned DEPTH_MAX = 128;
constexpr int64_t TEXT_BYTES_MAX = 1 << 20;

/* Before 3.12, GEOS judges the dimensions of a sequence by its first vertex, but computes with the Z of the others. */
const bool GUESSES_DIMENSIONS = strverscmp(GEOSversion(), "3.12") < 0;

/* Its n vertices or n parts follow it. */
struct Node {
    int16_t type;
    uint16_t has_z;
    uint32_t n;
};

template <typename T> T *checked(T *result_of_geos)
{
    if (result_of_geos == nullptr) {
        throw Channel::Stopped();
    }
    return result_of_geos;
}

} // namespace

/* ---- bytes ---- */

void Channel::charge(int64_t bytes)
{
    if (meter != nullptr) {
        meter->used_bytes += bytes;
        if (meter->must_stop(meter, false)) {
            meter->used_bytes -= bytes;
            throw Stopped();
        }
    }
}

void Channel::await(short event)
{
    pollfd wanted = {fd, event, 0};
    do {
        charge(0);
    } while (poll(&wanted, 1, meter != nullptr ? POLL_MS : -1) <= 0);
}

void Channel::send_all(const char *bytes, size_t n)
{
    while (n > 0) {
        const ssize_t sent = send(fd, bytes, n, MSG_DONTWAIT | MSG_NOSIGNAL);
        if (sent >= 0) {
            bytes += sent;
            n -= size_t(sent);
        } else if (errno == EAGAIN) {
            await(POLLOUT);
        } else if (errno != EINTR) {
            throw Broken();
        }
    }
}

size_t Channel::receive_some(char *out_bytes, size_t most)
{
    for (;;) {
        if (meter != nullptr) {
            await(POLLIN);
        }
        const ssize_t n = recv(fd, out_bytes, most, meter != nullptr ? MSG_DONTWAIT : 0);
        if (n > 0) {
            return size_t(n);
        }
        if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
            throw Broken();
        }
    }
}

void Channel::flush()
{
    send_all(unsent, n_unsent);
    n_unsent = 0;
}

void Channel::write(const void *bytes, size_t n)
{
    if (n > BUFFER_BYTES - n_unsent) {
        flush();
    }
    if (n > BUFFER_BYTES) {
        send_all(static_cast<const char *>(bytes), n);
    } else {
        memcpy(unsent + n_unsent, bytes, n);
        n_unsent += n;
    }
}

void Channel::read(void *out_bytes, size_t n)
{
    for (char *to = static_cast<char *>(out_bytes), *end = to + n; to < end;) {
        const auto missing = size_t(end - to);
        if (read_at < read_end) {
            const size_t taken = std::min(missing, read_end - read_at);
            memcpy(to, received + read_at, taken);
            read_at += taken;
            to += taken;
        } else if (missing > BUFFER_BYTES) {
            to += receive_some(to, missing);
        } else {
            read_end = receive_some(received, BUFFER_BYTES);
            read_at = 0;
        }
    }
}

/* ---- texts ---- */

void Channel::put_text(const char *text)
{
    put<int64_t>(text != nullptr ? int64_t(strlen(text)) : -1);
    if (text != nullptr) {
        write(text, strlen(text));
    }
}

char *Channel::get_text()
{
    const auto length = get<int64_t>();
    if (length < 0) {
        return nullptr;
    }
    if (length > TEXT_BYTES_MAX) {
        throw Broken();
    }
    std::unique_ptr<char, decltype(&free)> text(static_cast<char *>(calloc(size_t(length) + 1, 1)), free);
    if (!text) {
        throw std::bad_alloc();
    }
    read(text.get(), size_t(length));
    return text.release();
}

/* ---- geometries ---- */

/* Room for the ordinates of one sequence, which is charged to the meter while it exists. */
class Channel::Ordinates
{
  public:
    Ordinates(Channel &channel, size_t n) : meter(channel.meter), bytes(int64_t(n * sizeof(double)))
    {
        if (n > std::size(few)) {
            channel.charge(bytes);
            many.reset(new double[n]);
        }
    }
    Ordinates(const Ordinates &) = delete;
    ~Ordinates()
    {
        if (many && meter != nullptr) {
            meter->used_bytes -= bytes;
        }
    }
    double *data() { return many ? many.get() : few; }

  private:
    GeosMeter *meter;
    int64_t bytes;
    double few[96];
    std::unique_ptr<double[]> many;
};

void Channel::put_vertices(const GEOSGeometry *geometry)
{
    const GEOSCoordSequence *vertices = checked(GEOSGeom_getCoordSeq_r(context, geometry));
    unsigned n = 0, dimensions = 0;
    GEOSCoordSeq_getSize_r(context, vertices, &n);
    GEOSCoordSeq_getDimensions_r(context, vertices, &dimensions);
    Ordinates ordinates(*this, size_t(n) * 3);
    double *xyz = ordinates.data();
    if (GEOSCoordSeq_copyToBuffer_r(context, vertices, xyz, true, false) == 0) {
        throw Stopped();
    }
    bool has_z = dimensions > 2;
    for (size_t i = 0; GUESSES_DIMENSIONS && i < n && !has_z; i++) {
        has_z = !std::isnan(xyz[3 * i + 2]);
    }
    for (size_t i = 1; i < n && !has_z; i++) {
        xyz[2 * i] = xyz[3 * i];
        xyz[2 * i + 1] = xyz[3 * i + 1];
    }
    put(Node{int16_t(GEOSGeomTypeId_r(context, geometry)), has_z, n});
    write(xyz, size_t(n) * (has_z ? 3 : 2) * sizeof(double));
}

void Channel::put_node(const GEOSGeometry *geometry)
{
    const auto type = int16_t(GEOSGeomTypeId_r(context, geometry));
    if (type < GEOS_POLYGON) {
        put_vertices(geometry);
    } else if (type == GEOS_POLYGON) {
        const int n_holes = GEOSGetNumInteriorRings_r(context, geometry);
        put(Node{type, false, uint32_t(n_holes + 1)});
        put_node(GEOSGetExteriorRing_r(context, geometry));
        for (int i = 0; i < n_holes; i++) {
            put_node(GEOSGetInteriorRingN_r(context, geometry, i));
        }
    } else {
        const int n = GEOSGetNumGeometries_r(context, geometry);
        put(Node{type, false, uint32_t(n)});
        for (int i = 0; i < n; i++) {
            put_node(GEOSGetGeometryN_r(context, geometry, i));
        }
    }
}

void Channel::put_geometry(const GEOSGeometry *geometry)
{
    put<bool>(geometry != nullptr);
    if (geometry != nullptr) {
        put_node(geometry);
    }
}

GEOSCoordSequence *Channel::get_vertices(uint32_t n, bool has_z)
{
    const size_t n_ordinates = size_t(n) * (has_z ? 3 : 2);
    Ordinates ordinates(*this, n_ordinates);
    read(ordinates.data(), n_ordinates * sizeof(double));
    return checked(GEOSCoordSeq_copyFromBuffer_r(context, ordinates.data(), n, has_z, false));
}

/* Returns NULL if GEOS fails. */
GEOSGeometry *Channel::get_parts(int type, uint32_t n, unsigned depth)
{
    std::vector<GEOSGeometry *> parts;
    try {
        while (parts.size() < n) {
            parts.push_back(nullptr);
            parts.back() = get_node(depth + 1);
        }
    } catch (...) {
        std::ranges::for_each(parts, [this](GEOSGeometry *part) { GEOSGeom_destroy_r(context, part); });
        throw;
    }
    return type == GEOS_POLYGON ? GEOSGeom_createPolygon_r(context, parts[0], parts.data() + 1, n - 1)
                                : GEOSGeom_createCollection_r(context, type, parts.data(), n);
}

GEOSGeometry *Channel::get_node(unsigned depth)
{
    const auto [type, has_z, n] = get<Node>();
    if (type < GEOS_POINT || type > GEOS_GEOMETRYCOLLECTION || (type == GEOS_POLYGON && n == 0) || depth > DEPTH_MAX) {
        throw Broken();
    }
    switch (type) {
    case GEOS_POINT: return checked(GEOSGeom_createPoint_r(context, get_vertices(n, has_z)));
    case GEOS_LINESTRING: return checked(GEOSGeom_createLineString_r(context, get_vertices(n, has_z)));
    case GEOS_LINEARRING: return checked(GEOSGeom_createLinearRing_r(context, get_vertices(n, has_z)));
    default: return checked(get_parts(type, n, depth));
    }
}

GEOSGeometry *Channel::get_geometry()
{
    return get<bool>() ? get_node(0) : nullptr;
}
