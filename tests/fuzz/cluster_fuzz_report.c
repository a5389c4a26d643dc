/*
 * tests/fuzz/cluster_fuzz_report.c: any bytes as the report of another node. What is accepted survives a round trip.
 */
#include <stdint.h>

#include "cluster/node/report_format.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    NodeReport report;
    uint8_t first[NODE_REPORT_BYTES], second[NODE_REPORT_BYTES];
    if (!node_report_decode(data, size, &report)) {
        return 0;
    }
    ASSERT(report.phase <= NODE_ENDED && report.version[NODE_VERSION_BYTES - 1] == '\0');
    const bool is_valid = node_report_decode(first, node_report_encode(&report, first), &report);
    node_report_encode(&report, second);
    ASSERT(is_valid && memcmp(first, second, sizeof first) == 0);
    return 0;
}
