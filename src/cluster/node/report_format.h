/*
 * cluster/node/report_format.h: a node's report as it travels. Numbers are little-endian.
 *
 *     offset  size                       offset  size
 *          0     4  phase                    32     4  cpu_permille
 *          4     4  flags, delays            36     2  format
 *          8     8  replayed                 38     2  newest_format
 *         16     8  oldest_snapshot          40     8  memory_bytes
 *         24     4  sessions                 48     8  disk_free_bytes
 *         28     4  processors               56    16  version
 *                                          72        zone, and a zero; absent if it is empty
 *                                         136     8  wanted_watch; absent if it is 0
 *
 * The flags have 16 bits, and each of the three delays that follow has 4. A program of format 3 sends zero for both
 * formats. A later version of the program may append fields, which this one ignores.
 */
#ifndef RDB_CLUSTER_NODE_REPORT_FORMAT_H
#define RDB_CLUSTER_NODE_REPORT_FORMAT_H

#include "cluster/node.h"

enum { NODE_REPORT_BYTES_MIN = 72, NODE_REPORT_BYTES = NODE_REPORT_BYTES_MIN + NODE_ZONE_BYTES + 8 };

/* Encodes the report into `out_bytes`, and returns how many of them are to be sent. */
size_t node_report_encode(const NodeReport *report, uint8_t out_bytes[NODE_REPORT_BYTES]);

/*
 * Decodes a report. Returns false if the bytes are too few or name no phase. A text is cut at its first byte that is
 * not printable ASCII.
 */
MUST_CHECK bool node_report_decode(const uint8_t *bytes, size_t len, NodeReport *out_report);

#endif
