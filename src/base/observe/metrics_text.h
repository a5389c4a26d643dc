/*
 * base/observe/metrics_text.h: metrics in Prometheus's text format, version 0.0.4.
 *
 * Names, labels and help texts are the program's own and are written as they are. The caller checks out->failed.
 */
#ifndef RDB_BASE_METRICS_TEXT_H
#define RDB_BASE_METRICS_TEXT_H

#include "base/observe/metrics.h"
#include "base/str.h"

/* Appends the HELP and TYPE lines that stand before the samples of a metric. */
void metrics_write_family(StrBuf *out, MetricKind kind, const char *name, const char *help);
/* Appends one sample with one label, or with none if `label` is NULL. */
void metrics_write_sample(StrBuf *out, const char *name, const char *label, const char *label_value, double value);
/* Appends a counter with a single sample, including its HELP and TYPE lines. */
void metrics_write_counter(StrBuf *out, const char *name, const char *help, double value);
/* Appends a gauge with a single sample, including its HELP and TYPE lines. */
void metrics_write_gauge(StrBuf *out, const char *name, const char *help, double value);

/*
 * Appends all metrics of a registry, sorted by name. A histogram gets a bucket for each power of two from 2^4 to 2^26
 * steps.
 */
void metrics_write_registry(StrBuf *out, const Metrics *registry);

#endif
