/*
 * distributed/config/report.h: the settings that a node has in force, and where the nodes differ.
 *
 * A report has an entry for each compared parameter that is not at its default or waits for a restart, and one for the
 * host rules. An entry is four texts that each end with a zero: name, value, source, and "t" or "f" for
 * pending_restart.
 */
#ifndef RDB_DISTRIBUTED_CONFIG_REPORT_H
#define RDB_DISTRIBUTED_CONFIG_REPORT_H

#include "distributed/config/rows.h"
#include "types/registry.h"

/* Appends the report of this node. */
STATUS config_report(Ctx *cx, Engine *e, uint64_t rules_digest, StrBuf *out);

/* Registers the function behind the view rustdb_node_settings. */
void config_view_register(Registry *registry);

/* Appends the metrics about the nodes' settings. Does nothing unless the configuration is shared in a cluster. */
STATUS config_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

#endif
