/*
 * types/extensions/postgis/library/plugin/operations.hh: the functions that can run in a worker process, and the messages
 * between the plug-in and the worker.
 *
 *     worker   Greeting
 *     plug-in  Request, the arguments
 *     worker   Reply NEEDS_MEMORY         any number of times
 *     plug-in  the new allowance          or it closes the socket
 *     worker   Reply DONE, the result, the output arguments, GEOS's message; or Reply CRASHED or OUT_OF_STACK
 *
 * A worker ends as soon as the plug-in's end of its socket is closed.
 */
#ifndef RDB_TYPES_POSTGIS_PLUGIN_OPERATIONS_HH
#define RDB_TYPES_POSTGIS_PLUGIN_OPERATIONS_HH

#include <new>
#include <string_view>

#include "types/extensions/postgis/library/plugin/abi.h"

#if GEOS_VERSION_MAJOR == 3 && GEOS_VERSION_MINOR < 11
#define SPATIAL_GEOS_3_11_FUNCTIONS(F)
#else
#define SPATIAL_GEOS_3_11_FUNCTIONS(F) F(LineMergeDirected)
#endif

#define SPATIAL_PLAIN_OPERATIONS(F)                                                                                    \
    SPATIAL_GEOS_FUNCTIONS(F) SPATIAL_GEOS_3_11_FUNCTIONS(F) F(StyledBuffer) F(MakeValidBy)
#define SPATIAL_OPERATIONS(F) SPATIAL_PLAIN_OPERATIONS(F) SPATIAL_GEOS_PREPARED_TESTS(F)

/* Each operation as a function that computes in the calling process. */
namespace here
{
#define DEFINE(name) constexpr auto name = GEOS##name##_r; /* NOLINT(bugprone-macro-parentheses) */
SPATIAL_GEOS_FUNCTIONS(DEFINE)
SPATIAL_GEOS_3_11_FUNCTIONS(DEFINE)
SPATIAL_GEOS_PREPARED_TESTS(DEFINE)
#undef DEFINE

inline GEOSGeometry *StyledBuffer(GEOSContextHandle_t context, const GEOSGeometry *input, double width,
                                  int quarter_segments, BufferStyle style)
{
    GEOSBufferParams *params = GEOSBufferParams_create_r(context);
    if (params == nullptr) {
        return nullptr;
    }
    GEOSBufferParams_setEndCapStyle_r(context, params, style.cap);
    GEOSBufferParams_setJoinStyle_r(context, params, style.join);
    GEOSBufferParams_setMitreLimit_r(context, params, style.mitre_limit);
    GEOSBufferParams_setQuadrantSegments_r(context, params, quarter_segments);
    GEOSBufferParams_setSingleSided_r(context, params, style.is_single_sided);
    GEOSGeometry *result = GEOSBufferWithParams_r(context, input, params, width);
    GEOSBufferParams_destroy_r(context, params);
    return result;
}

inline GEOSGeometry *MakeValidBy(GEOSContextHandle_t context, const GEOSGeometry *input, GEOSMakeValidMethods method,
                                 bool keeps_collapsed)
try {
    GEOSMakeValidParams *params = GEOSMakeValidParams_create_r(context); /* It does not catch exceptions. */
    GEOSMakeValidParams_setMethod_r(context, params, method);
    GEOSMakeValidParams_setKeepCollapsed_r(context, params, keeps_collapsed);
    GEOSGeometry *result = GEOSMakeValidWithParams_r(context, input, params);
    GEOSMakeValidParams_destroy_r(context, params);
    return result;
} catch (const std::bad_alloc &) {
    return nullptr;
}
} // namespace here

#define ENUMERATOR(name) name,
/* FORGET frees the worker's prepared geometry, and has no reply. */
enum class Operation : uint64_t { SPATIAL_OPERATIONS(ENUMERATOR) FORGET };
#undef ENUMERATOR

/* Identifies the protocol and the version of GEOS. A worker is used only if it has the same as the plug-in. */
inline uint64_t protocol_hash()
{
#define NAME(name) #name " "
    const std::hash<std::string_view> hash;
    return hash(SPATIAL_OPERATIONS(NAME)) + hash(GEOSversion()) + SPATIAL_ABI_VERSION;
#undef NAME
}

struct Greeting {
    uint64_t protocol;
    int64_t failure; /* the errno of a failed fork, or 0 */
};

struct Request {
    Operation operation;
    int64_t allowed_bytes;
};

struct Reply {
    enum : int64_t {
        DONE,         /* the number is the bytes that the worker has now */
        NEEDS_MEMORY, /* the number is the bytes that it needs in all */
        CRASHED,      /* the number is a signal */
        OUT_OF_STACK,
    } kind;
    int64_t number;
};

#endif
