/*
 * types/extensions/postgis/library/plugin/dispatch.cc: runs each operation of GEOS in this process if its worst case is
 * small, and otherwise in a worker, which can be ended at any moment.
 *
 * The functions have GEOS's own signatures, so a kernel does not know where they run.
 */
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <tuple>
#include <utility>

#include "types/extensions/postgis/library/plugin/arguments.hh"
#include "types/extensions/postgis/library/plugin/operations.hh"
#include "types/extensions/postgis/library/plugin/plugin.hh"
#include "types/extensions/postgis/library/plugin/workers.hh"

namespace
{

/* What a worker may allocate before it first asks, and the least that it is given beyond what it asks for. */
constexpr int64_t ALLOWANCE_STEP_BYTES = 512 * 1024;
/* It is also given this fraction more, so that the number of its questions is logarithmic. */
constexpr int64_t ALLOWANCE_FRACTION = 16;
/* The pairs of segments that a search in the index of a prepared geometry may compare at worst in this process. */
constexpr int64_t INDEXED_PAIRS_MAX = 100 * 1000 * 1000;
constexpr int DEFAULT_QUARTER_SEGMENTS = 8;
constexpr char PREDICATE_FAILED = 2;

/* The vertices of all inputs of a call in this process. Tests move the limit, to compare the two ways. */
const int64_t VERTICES_MAX = []() noexcept -> int64_t {
    const char *given = secure_getenv("RUSTDB_TEST_GEOS_VERTICES");
    return given != nullptr ? strtoll(given, nullptr, 10) : 1000;
}();

/* What the table's Prepare returns in place of GEOS's object. */
struct Prepared {
    const GEOSGeometry *geometry;
    const GEOSPreparedGeometry *indexed;
    int64_t n_vertices;
    int type;
    bool was_sent;
    int64_t worker_bytes; /* of a worker's copy; they are a part of the meter's bytes */
};

Prepared *unwrap(const GEOSPreparedGeometry *handle)
{
    return reinterpret_cast<Prepared *>(const_cast<GEOSPreparedGeometry *>(handle));
}

/* ---- calls in a worker ---- */

/* One request to a worker. The worker's memory is a part of the meter's bytes while this exists. */
class RemoteCall
{
  public:
    RemoteCall(workers::Lease lease, GeosMeter &charged, Prepared *operand)
        : worker(std::move(lease)), channel(worker->channel), meter(charged), prepared(operand),
          allowed_bytes(operand != nullptr ? std::exchange(operand->worker_bytes, 0) : 0)
    {
    }
    RemoteCall(const RemoteCall &) = delete;
    ~RemoteCall() { meter.used_bytes -= allowed_bytes; }

    template <typename Result, typename... Arguments> Result run(Operation operation, Arguments... arguments)
    {
        allow(allowed_bytes + ALLOWANCE_STEP_BYTES);
        channel.put(Request{operation, allowed_bytes});
        (put_argument(arguments), ...);
        channel.flush();
        const int64_t kept_bytes = await_result();
        const Result result = Value<Result>::get(channel);
        try {
            (get_output(arguments), ...);
            finish(kept_bytes);
        } catch (...) {
            Value<Result>::free(channel, result);
            throw;
        }
        return result;
    }

  private:
    void allow(int64_t bytes)
    {
        channel.charge(bytes - allowed_bytes);
        allowed_bytes = bytes;
    }

    template <typename T> void put_argument(T argument) { Value<T>::put(channel, argument); }
    template <Output T> void put_argument(T argument) { channel.put<bool>(argument != nullptr); }
    void put_argument(Prepared *operand)
    {
        channel.put_geometry(worker->prepared == operand ? nullptr : operand->geometry);
        worker->prepared = operand;
        operand->was_sent = true;
    }

    template <typename T> void get_output(T) {}
    template <Output T> void get_output(T argument)
    {
        if (argument != nullptr) {
            *argument = Value<std::remove_pointer_t<T>>::get(channel);
        }
    }
    void get_output(Prepared *) {}

    /* Grants memory until the worker is done, and returns the bytes that it has then. */
    int64_t await_result()
    {
        auto reply = channel.get<Reply>();
        for (; reply.kind == Reply::NEEDS_MEMORY; reply = channel.get<Reply>()) {
            allow(reply.number + std::max(ALLOWANCE_STEP_BYTES, reply.number / ALLOWANCE_FRACTION));
            channel.put(allowed_bytes);
            channel.flush();
        }
        if (reply.kind != Reply::DONE) {
            meter.report(&meter, reply.kind == Reply::OUT_OF_STACK ? WORKER_OUT_OF_STACK : WORKER_ENDED,
                         int(reply.number));
            throw Channel::Stopped();
        }
        allow(reply.number);
        return reply.number;
    }

    void finish(int64_t kept_bytes)
    {
        const std::unique_ptr<char, decltype(&free)> message(channel.get_text(), free);
        if (message) { /* The worker may have lost blocks or half built an index, so it is not used again. */
            snprintf(meter.message, sizeof meter.message, "%s", message.get());
            return;
        }
        if (prepared != nullptr) {
            prepared->worker_bytes = kept_bytes;
            allowed_bytes -= kept_bytes;
        }
        workers::give_back(std::move(worker));
    }

    workers::Lease worker;
    Channel &channel;
    GeosMeter &meter;
    Prepared *const prepared;
    int64_t allowed_bytes;
};

template <typename Result> Result failure()
{
    if constexpr (std::is_same_v<Result, char>) {
        return PREDICATE_FAILED;
    } else {
        return Result();
    }
}

/* Returns none if there can be no worker. `prepared` is the first argument if that is a prepared geometry. */
template <typename Result, typename... Arguments>
[[gnu::noinline]] std::optional<Result> call_worker(Operation operation, GEOSContextHandle_t context,
                                                    Prepared *prepared, Arguments... arguments)
{
    GeosMeter &meter = *meter::of_thread();
    try {
        if (workers::Lease worker = workers::borrow(context, meter, prepared)) {
            return RemoteCall(std::move(worker), meter, prepared).run<Result>(operation, arguments...);
        }
        meter.report(&meter, WORKER_UNAVAILABLE, 0);
        return std::nullopt;
    } catch (const workers::NotStarted &reason) {
        meter.report(&meter, WORKER_NOT_STARTED, reason.error_number);
    } catch (const Channel::Broken &) {
        meter.report(&meter, WORKER_ENDED, 0);
    } catch (const std::bad_alloc &error) {
        snprintf(meter.message, sizeof meter.message, "%s", error.what());
    } catch (const Channel::Stopped &) {
        /* The meter has the reason. */
    }
    return failure<Result>();
}

/* ---- operations on plain geometries ---- */

template <typename T> int64_t count_vertices(GEOSContextHandle_t context, T argument)
{
    if constexpr (std::is_same_v<T, const GEOSGeometry *>) {
        return GEOSGetNumCoordinates_r(context, argument);
    } else {
        return 0;
    }
}

/* Returns the vertices that an operation works on. Arcs count as far as they are finer than by default. */
template <Operation operation, typename... Arguments>
int64_t weight(GEOSContextHandle_t context, Arguments... arguments)
{
    const int64_t n = (count_vertices(context, arguments) + ...);
    if constexpr (operation == Operation::Buffer || operation == Operation::StyledBuffer ||
                  operation == Operation::OffsetCurve) {
        const int64_t quarter_segments = std::abs(int64_t(std::get<2>(std::tuple(arguments...))));
        return std::max(n, n * quarter_segments / DEFAULT_QUARTER_SEGMENTS) + 4 * quarter_segments;
    }
    return n;
}

template <Operation operation, auto compute, typename Result, typename... Arguments>
Result dispatch_plain(GEOSContextHandle_t context, Arguments... arguments)
{
    if (weight<operation>(context, arguments...) > VERTICES_MAX) {
        if (const std::optional result = call_worker<Result>(operation, context, nullptr, arguments...)) {
            return *result;
        }
    }
    return compute(context, arguments...);
}

/* ---- prepared geometries ---- */

const GEOSPreparedGeometry *prepare(GEOSContextHandle_t context, const GEOSGeometry *geometry)
{
    const GEOSPreparedGeometry *indexed = GEOSPrepare_r(context, geometry); /* The first test builds the index. */
    if (indexed == nullptr) {
        return nullptr;
    }
    const auto *prepared = new (std::nothrow)
        Prepared{geometry, indexed, count_vertices(context, geometry), GEOSGeomTypeId_r(context, geometry), false, 0};
    if (prepared == nullptr) {
        GEOSPreparedGeom_destroy_r(context, indexed);
        snprintf(meter::of_thread()->message, SPATIAL_MESSAGE_BYTES, "%s", std::bad_alloc().what());
    }
    return reinterpret_cast<const GEOSPreparedGeometry *>(prepared);
}

void destroy_prepared(GEOSContextHandle_t context, const GEOSPreparedGeometry *handle)
{
    const std::unique_ptr<Prepared> prepared(unwrap(handle));
    GEOSPreparedGeom_destroy_r(context, prepared->indexed);
    if (prepared->was_sent) {
        workers::forget(prepared.get());
    }
    if (GeosMeter *meter = meter::of_thread()) {
        meter->used_bytes -= prepared->worker_bytes;
    }
}

/* Tests whether the first vertex of `other` lies in or on the prepared geometry. */
char meets_first_vertex(GEOSContextHandle_t context, const Prepared &prepared, const GEOSGeometry *other)
{
    for (int type; (type = GEOSGeomTypeId_r(context, other)) >= GEOS_POLYGON;) {
        other = type == GEOS_POLYGON ? GEOSGetExteriorRing_r(context, other) : GEOSGetGeometryN_r(context, other, 0);
    }
    double x = 0, y = 0;
    const GEOSCoordSequence *vertices = GEOSGeom_getCoordSeq_r(context, other);
    GEOSGeometry *point = vertices != nullptr && GEOSCoordSeq_getXY_r(context, vertices, 0, &x, &y) != 0
                              ? GEOSGeom_createPointFromXY_r(context, x, y)
                              : nullptr;
    const char answer =
        point != nullptr ? GEOSPreparedIntersects_r(context, prepared.indexed, point) : PREDICATE_FAILED;
    GEOSGeom_destroy_r(context, point);
    return answer;
}

/*
 * Answers a test by searching the index of the prepared geometry. Returns none where GEOS might go on to compute the
 * whole matrix of intersections, whose worst case is not bounded by the pairs of segments.
 */
template <Operation operation, auto compute>
std::optional<char> test_by_index(GEOSContextHandle_t context, const Prepared &prepared, const GEOSGeometry *other)
{
    if (operation == Operation::PreparedIntersects && prepared.type != GEOS_GEOMETRYCOLLECTION) {
        return compute(context, prepared.indexed, other);
    }
    if (prepared.type != GEOS_POLYGON && prepared.type != GEOS_MULTIPOLYGON) {
        return std::nullopt;
    }
    const int other_type = GEOSGeomTypeId_r(context, other);
    if (operation == Operation::PreparedContainsProperly || other_type == GEOS_POINT || other_type == GEOS_MULTIPOINT) {
        return compute(context, prepared.indexed, other);
    }
    /* Contains and Covers need more only for a shape that meets the boundary. */
    if (const char is_inside = GEOSPreparedContainsProperly_r(context, prepared.indexed, other)) {
        return is_inside;
    }
    const char begins_inside = meets_first_vertex(context, prepared, other);
    return begins_inside == 1 ? std::nullopt : std::optional(begins_inside);
}

template <Operation operation, auto compute>
char dispatch_prepared(GEOSContextHandle_t context, const GEOSPreparedGeometry *handle, const GEOSGeometry *other)
{
    Prepared *prepared = unwrap(handle);
    const int64_t n_vertices = count_vertices(context, other);
    std::optional<char> answer;
    if (prepared->n_vertices + n_vertices > VERTICES_MAX) {
        if (prepared->n_vertices * n_vertices <= INDEXED_PAIRS_MAX) {
            answer = test_by_index<operation, compute>(context, *prepared, other);
        }
        if (!answer) {
            answer = call_worker<char>(operation, context, prepared, prepared, other);
        }
    }
    return answer ? *answer : compute(context, prepared->indexed, other);
}

} // namespace

void dispatch::fill(SpatialPlugin &table)
{
#define PLAIN(name) table.name = dispatch_plain<Operation::name, here::name>;
#define PREPARED(name) table.name = dispatch_prepared<Operation::name, here::name>;
    SPATIAL_PLAIN_OPERATIONS(PLAIN)
    SPATIAL_GEOS_PREPARED_TESTS(PREPARED)
#undef PLAIN
#undef PREPARED
    table.Prepare = prepare;
    table.PreparedGeom_destroy = destroy_prepared;
}
