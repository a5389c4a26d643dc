/*
 * cluster/node/report_format.c: see report_format.h.
 */
#include "cluster/node/report_format.h"

enum {
    AT_PHASE = 0,
    AT_FLAGS = 4,
    AT_DELAYS = 6,
    AT_REPLAYED = 8,
    AT_OLDEST_SNAPSHOT = 16,
    AT_SESSIONS = 24,
    AT_PROCESSORS = 28,
    AT_CPU = 32,
    AT_FORMAT = 36,
    AT_NEWEST_FORMAT = 38,
    AT_MEMORY = 40,
    AT_DISK_FREE = 48,
    AT_VERSION = 56,
    AT_ZONE = NODE_REPORT_BYTES_MIN,
    AT_WANTED_WATCH = AT_ZONE + NODE_ZONE_BYTES,
};
STATIC_ASSERT(AT_VERSION + NODE_VERSION_BYTES == AT_ZONE, "the version is the last field of fixed size");

enum { DELAY_BITS = 4 };
STATIC_ASSERT(DISK_DELAY_MAX == (1 << DELAY_BITS) - 1 && IO_CLASSES * DELAY_BITS <= 16, "the delays fit their field");

static uint16_t pack_delays(DiskDelays delays)
{
    unsigned bits = 0;
    for (IoClass c = 0; c < IO_CLASSES; c++) {
        bits |= (unsigned)delays.of[c] << (c * DELAY_BITS);
    }
    return (uint16_t)bits;
}

static DiskDelays unpack_delays(unsigned bits)
{
    DiskDelays delays = {0};
    for (IoClass c = 0; c < IO_CLASSES; c++) {
        delays.of[c] = bits >> (c * DELAY_BITS) & DISK_DELAY_MAX;
    }
    return delays;
}

size_t node_report_encode(const NodeReport *report, uint8_t out_bytes[NODE_REPORT_BYTES])
{
    memset(out_bytes, 0, NODE_REPORT_BYTES);
    store_u32(out_bytes + AT_PHASE, report->phase);
    ASSERT(report->flags <= UINT16_MAX);
    store_u16(out_bytes + AT_FLAGS, (uint16_t)report->flags);
    store_u16(out_bytes + AT_DELAYS, pack_delays(report->delays));
    store_u64(out_bytes + AT_REPLAYED, report->replayed.v);
    store_u64(out_bytes + AT_OLDEST_SNAPSHOT, report->oldest_snapshot.v);
    store_u32(out_bytes + AT_SESSIONS, report->sessions);
    store_u32(out_bytes + AT_PROCESSORS, report->processors);
    store_u32(out_bytes + AT_CPU, report->cpu_permille);
    store_u16(out_bytes + AT_FORMAT, report->format);
    store_u16(out_bytes + AT_NEWEST_FORMAT, report->newest_format);
    store_u64(out_bytes + AT_MEMORY, report->memory_bytes);
    store_u64(out_bytes + AT_DISK_FREE, report->disk_free_bytes);
    memcpy(out_bytes + AT_VERSION, report->version, NODE_VERSION_BYTES);
    const size_t zone_bytes = report->zone[0] != '\0' ? strlen(report->zone) + 1 : 0;
    memcpy(out_bytes + AT_ZONE, report->zone, zone_bytes);
    store_u64(out_bytes + AT_WANTED_WATCH, report->wanted_watch);
    return report->wanted_watch != 0 ? NODE_REPORT_BYTES : AT_ZONE + zone_bytes;
}

/* `out_text` is zeroed, and has at least `len` bytes. */
static void load_text(const uint8_t *bytes, size_t len, char *out_text)
{
    for (size_t i = 0; i + 1 < len && bytes[i] >= ' ' && bytes[i] <= '~'; i++) {
        out_text[i] = (char)bytes[i];
    }
}

static uint16_t load_format(const uint8_t *bytes)
{
    enum { FORMAT_WITHOUT_FIELD = 3 };
    return load_u16(bytes) != 0 ? load_u16(bytes) : FORMAT_WITHOUT_FIELD;
}

bool node_report_decode(const uint8_t *bytes, size_t len, NodeReport *out_report)
{
    if (len < NODE_REPORT_BYTES_MIN || load_u32(bytes + AT_PHASE) > NODE_ENDED) {
        return false;
    }
    *out_report = (NodeReport){.phase = (NodePhase)load_u32(bytes + AT_PHASE),
                               .flags = load_u16(bytes + AT_FLAGS),
                               .delays = unpack_delays(load_u16(bytes + AT_DELAYS)),
                               .replayed = {load_u64(bytes + AT_REPLAYED)},
                               .oldest_snapshot = {load_u64(bytes + AT_OLDEST_SNAPSHOT)},
                               .sessions = load_u32(bytes + AT_SESSIONS),
                               .processors = load_u32(bytes + AT_PROCESSORS),
                               .cpu_permille = load_u32(bytes + AT_CPU),
                               .memory_bytes = load_u64(bytes + AT_MEMORY),
                               .disk_free_bytes = load_u64(bytes + AT_DISK_FREE),
                               .format = load_format(bytes + AT_FORMAT),
                               .newest_format = load_format(bytes + AT_NEWEST_FORMAT)};
    load_text(bytes + AT_VERSION, NODE_VERSION_BYTES, out_report->version);
    load_text(bytes + AT_ZONE, len < AT_WANTED_WATCH ? len - AT_ZONE : NODE_ZONE_BYTES, out_report->zone);
    out_report->wanted_watch = len >= NODE_REPORT_BYTES ? load_u64(bytes + AT_WANTED_WATCH) : 0;
    return true;
}
