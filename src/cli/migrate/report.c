/*
 * cli/migrate/report.c: findings, facts and progress, as text or as one JSON object for each line (see migrate.h).
 *
 * A line is written under the lock of its stream, which also guards Report.activity.
 */
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/minmax.h"
#include "base/text/scrub.h"
#include "cli/connect_options.h"
#include "cli/cli_int.h"
#include "cli/migrate/migrate.h"
#include "os/signal.h"

enum { PROGRESS_US = 2 * 1000 * 1000 };

/*
 * Names and values come from a database, so no control character reaches a terminal. In JSON, a byte of SQL_ASCII that
 * is not valid UTF-8 becomes the character with its number.
 */
static void put_text(Report *r, FILE *out, const char *text)
{
    const char *end = text + strlen(text);
    for (const char *p = text; p < end; p++) {
        const unsigned bytes = utf8_char_bytes(p, (size_t)(end - p));
        if (r->is_json && (*p == '"' || *p == '\\')) {
            (void)fprintf(out, "\\%c", *p);
        } else if (bytes > 1) {
            (void)fwrite(p, 1, bytes, out);
            p += bytes - 1;
        } else if ((unsigned char)*p >= ' ' && *p != '\x7f' && (bytes == 1 || !r->is_json)) {
            (void)putc(*p, out);
        } else if (r->is_json) {
            (void)fprintf(out, "\\u%04x", (unsigned char)*p);
        } else {
            (void)putc(' ', out);
        }
    }
}

/* In text, `before` stands in the place of its name. */
static void put_field(Report *r, FILE *out, const char *name, const char *before, const char *value)
{
    if (value != NULL) {
        (void)(r->is_json ? fprintf(out, ",\"%s\":\"", name) : fputs(before, out));
        put_text(r, out, value);
        (void)fputs(r->is_json ? "\"" : "", out);
    }
}

static void begin_line(Report *r, const char *event)
{
    flockfile(stdout);
    (void)(r->is_json && printf("{\"event\":\"%s\"", event));
}

static void end_line(Report *r, FILE *out)
{
    (void)fputs(r->is_json ? "}\n" : "\n", out);
    (void)fflush(out);
    funlockfile(stdout);
}

void report_finding(Report *r, Severity severity, const char *object, const char *problem, const char *advice)
{
    static const char *const words[] = {"error", "warning", "note"};
    atomic_fetch_add(&r->n_errors, severity == SEVERITY_ERROR);
    begin_line(r, "finding");
    put_field(r, stdout, "severity", "", words[severity]);
    put_field(r, stdout, "object", ": ", object);
    put_field(r, stdout, "problem", ": ", problem);
    put_field(r, stdout, "advice", "\n    ", advice);
    end_line(r, stdout);
}

unsigned report_error_count(Report *r)
{
    return atomic_load(&r->n_errors);
}

void report_text(Report *r, const char *name, const char *value)
{
    begin_line(r, "fact");
    put_field(r, stdout, "name", "", name);
    put_field(r, stdout, "value", ": ", value);
    end_line(r, stdout);
}

void report_number(Report *r, const char *name, int64_t value)
{
    begin_line(r, "fact");
    put_field(r, stdout, "name", "", name);
    (void)printf(r->is_json ? ",\"value\":%" PRId64 : ": %" PRId64, value);
    end_line(r, stdout);
}

/* ---- progress ---- */

static void show_progress(Report *r, bool has_begun_now)
{
    FILE *out = r->is_json ? stdout : stderr;
    begin_line(r, "progress");
    const int64_t done = atomic_load(&r->units_done);
    const double rate = (double)done * 1e6 / (double)(os_monotonic_us() - r->activity.begin_us + 1);
    put_field(r, out, "activity", "", r->activity.name != NULL ? r->activity.name : "connecting");
    if (r->activity.unit != NULL && !has_begun_now) {
        (void)fprintf(out, r->is_json ? ",\"done\":%" PRId64 ",\"total\":%" PRId64 : ": %" PRId64 " of about %" PRId64,
                      done, MAX(done, r->activity.total));
        put_field(r, out, "unit", " ", r->activity.unit);
        (void)fprintf(out, r->is_json ? ",\"per_second\":%.0f" : ", %.0f/s", rate);
        if (done > 0 && done < r->activity.total) {
            (void)fprintf(out, r->is_json ? ",\"seconds_left\":%.0f" : ", %.0f s left",
                          (double)(r->activity.total - done) / rate);
        }
    }
    end_line(r, out);
}

void report_activity(Report *r, const char *name, const char *unit, int64_t total)
{
    flockfile(stdout);
    const bool is_new = r->activity.name == NULL || strcmp(r->activity.name, name) != 0;
    r->activity.name = name;
    r->activity.unit = unit;
    r->activity.total = total;
    r->activity.begin_us = os_monotonic_us();
    atomic_store(&r->units_done, 0);
    if (is_new) {
        show_progress(r, true);
    }
    funlockfile(stdout);
}

void report_advance(Report *r, int64_t units)
{
    atomic_fetch_add(&r->units_done, units);
}

/* Every step may be killed, so there is nothing to clean up. */
static void watch(void *report)
{
    Report *r = report;
    for (OsSignal signal = OS_SIGNAL_NONE; signal != OS_SIGNAL_OWN;) {
        signal = os_signal_wait(PROGRESS_US);
        if (signal == OS_SIGNAL_INTERRUPT || signal == OS_SIGNAL_TERMINATE || signal == OS_SIGNAL_RELOAD) {
            _exit(signal == OS_SIGNAL_INTERRUPT ? EXIT_INTERRUPTED : EXIT_FAILED);
        }
        if (signal == OS_SIGNAL_NONE) {
            show_progress(r, false);
        }
    }
}

Status report_watch(Report *r, Error *err)
{
    return os_thread_start("progress", watch, r, err, &r->watcher);
}

void report_end(Report *r, const char *step, const Error *failure)
{
    FILE *out = r->is_json || failure == NULL ? stdout : stderr;
    if (r->watcher != NULL) {
        os_signal_raise();
        os_thread_join(r->watcher);
        r->watcher = NULL;
    }
    begin_line(r, "result");
    put_field(r, out, "step", "rustdb migrate ", step);
    if (failure == NULL) {
        (void)fputs(r->is_json ? ",\"ok\":true" : ": done", out);
    } else {
        (void)fputs(r->is_json ? ",\"ok\":false" : "", out);
        put_field(r, out, "error", ": ", failure->message != NULL ? failure->message : status_text(failure->status));
        put_field(r, out, "where", ", ", failure->context);
        put_field(r, out, "detail", "\n    ", failure->detail);
        put_field(r, out, "advice", "\n    ", failure->hint);
    }
    end_line(r, out);
}
