/*
 * monitor/monitor.h: what an engine tells its operator (README.md).
 */
#ifndef RDB_MONITOR_MONITOR_H
#define RDB_MONITOR_MONITOR_H

#include "session/engine/part.h"

extern const EnginePart MONITOR_PART;

/* Appends engine_metrics and all other metrics of the engine and its process, in Prometheus's text format. */
STATUS engine_write_metrics(Ctx *cx, Engine *e, StrBuf *out);

#endif
