/*
 * base/observe/metrics_text.c: Prometheus's text format.
 */
#include "base/observe/metrics_text.h"

#include <stdlib.h>

#include "base/map.h"

enum { FIRST_BOUND_BITS = 4, LAST_BOUND_BITS = 26 };

void metrics_write_family(StrBuf *out, MetricKind kind, const char *name, const char *help)
{
    static const char *const kinds[] = {
        [METRIC_COUNTER] = "counter", [METRIC_GAUGE] = "gauge", [METRIC_HISTOGRAM] = "histogram"};
    strbuf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kinds[kind]);
}

static void write_value(StrBuf *out, double value)
{
    strbuf_printf(out, " %.15g\n", value);
}

void metrics_write_sample(StrBuf *out, const char *name, const char *label, const char *label_value, double value)
{
    strbuf_puts(out, name);
    if (label != NULL) {
        strbuf_printf(out, "{%s=\"%s\"}", label, label_value);
    }
    write_value(out, value);
}

void metrics_write_counter(StrBuf *out, const char *name, const char *help, double value)
{
    metrics_write_family(out, METRIC_COUNTER, name, help);
    metrics_write_sample(out, name, NULL, NULL, value);
}

void metrics_write_gauge(StrBuf *out, const char *name, const char *help, double value)
{
    metrics_write_family(out, METRIC_GAUGE, name, help);
    metrics_write_sample(out, name, NULL, NULL, value);
}

static void write_series(StrBuf *out, const MetricInfo *m, const char *suffix, double value)
{
    strbuf_printf(out, "%s%s", m->name, suffix);
    if (m->labels != NULL) {
        strbuf_printf(out, "{%s}", m->labels);
    }
    write_value(out, value);
}

/* Up to the value of the label `le`. */
static void begin_bucket(StrBuf *out, const MetricInfo *m)
{
    strbuf_printf(out, "%s_bucket{%s%sle=\"", m->name, m->labels != NULL ? m->labels : "",
                  m->labels != NULL ? "," : "");
}

/* Recorded values are rounded down, so those below a bound are the ones that were at most that. */
static void write_histogram(StrBuf *out, const MetricInfo *m)
{
    HistogramView view;
    uint64_t below = 0;
    unsigned bucket = 0;
    histogram_read(m->metric, &view);
    for (unsigned bits = FIRST_BOUND_BITS; bits <= LAST_BOUND_BITS; bits++) {
        const uint64_t bound = UINT64_C(1) << bits;
        for (; histogram_bound(bucket) < bound; bucket++) {
            below += view.buckets[bucket];
        }
        begin_bucket(out, m);
        strbuf_printf(out, "%.12g\"}", (double)bound * m->unit);
        write_value(out, (double)below);
    }
    begin_bucket(out, m);
    strbuf_puts(out, "+Inf\"}");
    write_value(out, (double)view.count);
    write_series(out, m, "_sum", (double)view.sum * m->unit);
    write_series(out, m, "_count", (double)view.count);
}

typedef struct Listing {
    VEC(MetricInfo) all;
    bool failed;
} Listing;

static void list_metric(void *arg, const MetricInfo *info)
{
    Listing *listing = arg;
    listing->failed |= !VEC_PUSH(&listing->all, *info);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const MetricInfo *)a)->name, ((const MetricInfo *)b)->name);
}

void metrics_write_registry(StrBuf *out, const Metrics *registry)
{
    Listing listing = {.all = {.budget = out->budget}};
    metrics_each(registry, list_metric, &listing);
    out->failed |= listing.failed;
    if (listing.all.n > 0) {
        qsort(listing.all.v, listing.all.n, sizeof *listing.all.v, compare_names);
    }
    for (size_t i = 0; i < listing.all.n; i++) {
        const MetricInfo *m = &listing.all.v[i];
        if (i == 0 || compare_names(m, m - 1) != 0) {
            metrics_write_family(out, m->kind, m->name, m->help);
        }
        switch (m->kind) {
        case METRIC_COUNTER: write_series(out, m, "", (double)counter_read(m->metric)); break;
        case METRIC_GAUGE: write_series(out, m, "", gauge_read(m->metric)); break;
        case METRIC_HISTOGRAM: write_histogram(out, m); break;
        }
    }
    VEC_DONE(&listing.all);
}
