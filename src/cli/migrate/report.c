/*
 * cli/migrate/report.c: findings, facts and progress, as text or as one JSON object for each line (see migrate.h).
 *
 * A line is written under the lock of its stream, which also guards `activity`.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/connect_options.h"
#include "cli/cli_int.h"
#include "cli/migrate/migrate.h"
#include "os/signal.h"

enum { PROGRESS_US = 2 * 1000 * 1000 };

static bool is_json;
static OsThread *watcher;
static _Atomic unsigned n_errors;
static _Atomic int64_t units_done;
static struct {
    const char *name, *unit;
    int64_t total, begin_us;
} activity;

/* Names and values come from a database, so no control character reaches a terminal. */
static void put_text(FILE *out, const char *text)
{
    for (const char *p = text; *p != '\0'; p++) {
        if (is_json && (*p == '"' || *p == '\\')) {
            (void)fprintf(out, "\\%c", *p);
        } else if ((unsigned char)*p >= ' ' && *p != '\x7f') {
            (void)putc(*p, out);
        } else if (is_json) {
            (void)fprintf(out, "\\u%04x", (unsigned)*p);
        } else {
            (void)putc(' ', out);
        }
    }
}

/* In text, `before` stands in the place of its name. */
static void put_field(FILE *out, const char *name, const char *before, const char *value)
{
    if (value != NULL) {
        (void)(is_json ? fprintf(out, ",\"%s\":\"", name) : fputs(before, out));
        put_text(out, value);
        (void)fputs(is_json ? "\"" : "", out);
    }
}

static void begin_line(const char *event)
{
    flockfile(stdout);
    (void)(is_json && printf("{\"event\":\"%s\"", event));
}

static void end_line(FILE *out)
{
    (void)fputs(is_json ? "}\n" : "\n", out);
    (void)fflush(out);
    funlockfile(stdout);
}

void report_finding(Severity severity, const char *object, const char *problem, const char *advice)
{
    static const char *const words[] = {"error", "warning", "note"};
    atomic_fetch_add(&n_errors, severity == SEVERITY_ERROR);
    begin_line("finding");
    put_field(stdout, "severity", "", words[severity]);
    put_field(stdout, "object", ": ", object);
    put_field(stdout, "problem", ": ", problem);
    put_field(stdout, "advice", "\n    ", advice);
    end_line(stdout);
}

unsigned report_error_count(void)
{
    return atomic_load(&n_errors);
}

void report_text(const char *name, const char *value)
{
    begin_line("fact");
    put_field(stdout, "name", "", name);
    put_field(stdout, "value", ": ", value);
    end_line(stdout);
}

void report_number(const char *name, int64_t value)
{
    begin_line("fact");
    put_field(stdout, "name", "", name);
    (void)printf(is_json ? ",\"value\":%" PRId64 : ": %" PRId64, value);
    end_line(stdout);
}

/* ---- progress ---- */

static void show_progress(bool has_begun_now)
{
    FILE *out = is_json ? stdout : stderr;
    begin_line("progress");
    const int64_t done = atomic_load(&units_done);
    const double rate = (double)done * 1e6 / (double)(os_monotonic_us() - activity.begin_us + 1);
    put_field(out, "activity", "", activity.name != NULL ? activity.name : "connecting");
    if (activity.unit != NULL && !has_begun_now) {
        (void)fprintf(out, is_json ? ",\"done\":%" PRId64 ",\"total\":%" PRId64 : ": %" PRId64 " of about %" PRId64,
                      done, done > activity.total ? done : activity.total);
        put_field(out, "unit", " ", activity.unit);
        (void)fprintf(out, is_json ? ",\"per_second\":%.0f" : ", %.0f/s", rate);
        if (done > 0 && done < activity.total) {
            (void)fprintf(out, is_json ? ",\"seconds_left\":%.0f" : ", %.0f s left",
                          (double)(activity.total - done) / rate);
        }
    }
    end_line(out);
}

void report_activity(const char *name, const char *unit, int64_t total)
{
    flockfile(stdout);
    const bool is_new = activity.name == NULL || strcmp(activity.name, name) != 0;
    activity.name = name;
    activity.unit = unit;
    activity.total = total;
    activity.begin_us = os_monotonic_us();
    atomic_store(&units_done, 0);
    if (is_new) {
        show_progress(true);
    }
    funlockfile(stdout);
}

void report_advance(int64_t units)
{
    atomic_fetch_add(&units_done, units);
}

/* Every step may be killed, so there is nothing to clean up. */
static void watch(void *unused)
{
    (void)unused;
    for (OsSignal signal = OS_SIGNAL_NONE; signal != OS_SIGNAL_OWN;) {
        signal = os_signal_wait(PROGRESS_US);
        if (signal == OS_SIGNAL_INTERRUPT || signal == OS_SIGNAL_TERMINATE || signal == OS_SIGNAL_RELOAD) {
            _exit(signal == OS_SIGNAL_INTERRUPT ? EXIT_INTERRUPTED : EXIT_FAILED);
        }
        if (signal == OS_SIGNAL_NONE) {
            show_progress(false);
        }
    }
}

void report_begin(bool as_json)
{
    is_json = as_json;
}

Status report_watch(Error *err)
{
    return os_thread_start("progress", watch, NULL, err, &watcher);
}

void report_end(const char *step, const Error *failure)
{
    FILE *out = is_json || failure == NULL ? stdout : stderr;
    if (watcher != NULL) {
        os_signal_raise();
        os_thread_join(watcher);
        watcher = NULL;
    }
    begin_line("result");
    put_field(out, "step", "rustdb migrate ", step);
    if (failure == NULL) {
        (void)fputs(is_json ? ",\"ok\":true" : ": done", out);
    } else {
        (void)fputs(is_json ? ",\"ok\":false" : "", out);
        put_field(out, "error", ": ", failure->message != NULL ? failure->message : status_text(failure->status));
        put_field(out, "where", ", ", failure->context);
        put_field(out, "detail", "\n    ", failure->detail);
        put_field(out, "advice", "\n    ", failure->hint);
    }
    end_line(out);
}
