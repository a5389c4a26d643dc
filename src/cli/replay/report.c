/*
 * cli/replay/report.c: the report as text and as JSON. All that comes from a file or a server passes replay_put_lines.
 */
#include <inttypes.h>

#include "base/minmax.h"
#include "cli/replay/replay.h"
#include "types/json/json.h"

enum { MINOR_FINDINGS_MAX = 10 };

const ReportLabel REPLAY_VERDICTS[ANSWER_VERDICTS] = {
    [ANSWER_EQUAL] = {"equal", "equal"},
    [ANSWER_NOT_COMPARED] = {"not_compared", "not compared"},
    [ANSWER_ROUNDING] = {"rounding", "harmless: rounding"},
    [ANSWER_TIME] = {"time", "harmless: times"},
    [ANSWER_GENERATED] = {"generated", "harmless: generated values"},
    [ANSWER_ORDER] = {"order", "harmless: ties or no order"},
    [ANSWER_CATALOG] = {"catalog", "harmless: catalogs and settings"},
    [ANSWER_SAME_ERROR] = {"same_error", "fails on both"},
    [ANSWER_UNDECIDED] = {"undecided", "undecided"},
    [ANSWER_NO_ERROR] = {"no_error", "fails only on --from"},
    [ANSWER_DIFFERENT] = {"different", "different answer"},
    [ANSWER_NEW_ERROR] = {"new_error", "new error"},
};

static const ReportLabel OMITTED[OMISSIONS] = {
    [OMIT_WRITE] = {"write", "left out: not a plain query (see --allow-writes)"},
    [OMIT_VOLATILE] = {"volatile", "left out: calls a volatile function"},
    [OMIT_TRANSACTION] = {"transaction", "left out: controls a transaction"},
    [OMIT_CANCELLED] = {"cancelled", "left out: was cancelled"},
    [OMIT_NO_VALUES] = {"no_values", "left out: the file lacks its values"},
    [OMIT_UNPARSED] = {"unparsed", "left out: does not parse (see --allow-writes)"},
};

static double ms(int64_t us)
{
    return us > 0 ? (double)us / 1000 : 0;
}

void replay_put_lines(Str text, const char *line_break, StrBuf *out)
{
    size_t begin = 0;
    for (size_t i = 0; i < text.len; i++) {
        if (text.p[i] == '\n' || text.p[i] == '\t') {
            import_put_visible((Str){text.p + begin, i - begin}, out);
            strbuf_puts(out, text.p[i] == '\n' ? line_break : "\t");
            begin = i + 1;
        }
    }
    import_put_visible(str_after(text, begin), out);
}

const char *replay_shape_finding(const Replay *r, const ReplayShape *shape)
{
    if (shape->worst_verdict <= ANSWER_UNDECIDED && replay_is_slower(r, shape)) {
        return "slower";
    }
    return shape->worst_verdict >= ANSWER_SAME_ERROR ? REPLAY_VERDICTS[shape->worst_verdict].text : NULL;
}

bool replay_mostly_fails(const Replay *r)
{
    return 2 * MIN(r->servers[SIDE_FROM].errors, r->servers[SIDE_TO].errors) > r->n_requests;
}

static bool has_cpu_times(const Replay *r)
{
    return r->servers[SIDE_FROM].processes.pid != 0 && r->servers[SIDE_TO].processes.pid != 0;
}

/* Returns the target's total time divided by the source's: CPU time if both are known, and otherwise wall time. */
static double total_ratio(const Replay *r)
{
    const ReplayServer *from = &r->servers[SIDE_FROM], *to = &r->servers[SIDE_TO];
    return has_cpu_times(r) ? (double)(to->cpu_us + 1) / (double)(from->cpu_us + 1)
                            : (double)(to->wall_us + 1) / (double)(from->wall_us + 1);
}

/* ---- text ---- */

static void put_counts(const ReportLabel *labels, const uint64_t *counts, unsigned n, StrBuf *out)
{
    for (unsigned i = 0; i < n; i++) {
        if (counts[i] > 0) {
            strbuf_printf(out, "%9" PRIu64 "  %s\n", counts[i], labels[i].text);
        }
    }
}

static void put_server(const Replay *r, const ReplayServer *server, StrBuf *out)
{
    strbuf_printf(out, "%-7s%sPostgreSQL ", server->option, server->is_rustdb ? "RustDB as " : "");
    import_put_visible(str_from(server->version), out);
    strbuf_puts(out, " at ");
    import_put_visible(str_from(server->address), out);
    strbuf_printf(out, ": wall time %.1f ms", ms(server->wall_us));
    if (server->processes.pid != 0) {
        strbuf_printf(out, ", CPU time %.1f ms", ms(server->cpu_us));
    }
    if (r->n_clients > 0) {
        strbuf_printf(out, ", %.0f requests a second",
                      (double)r->n_requests * SECOND_US / (double)(server->elapsed_us + 1));
    }
    strbuf_printf(out, ", errors %" PRIu64 "\n", server->errors);
}

static void put_warnings(const Replay *r, StrBuf *out)
{
    if (replay_mostly_fails(r)) {
        strbuf_puts(out, "Warning: most requests fail on both servers, so this replay shows little. Check that the "
                         "databases and the role fit the recording.\n");
    }
    if (r->n_emptied > 0) {
        strbuf_printf(out, "Requests that lack their values, which could have been passwords: %" PRIu64 "\n",
                      r->n_emptied);
    }
    if (r->n_unparsed > 0) {
        strbuf_printf(out, "Statements that were sent although they do not parse: %" PRIu64 "\n", r->n_unparsed);
    }
    strbuf_puts(out, r->is_cut ? "The file was cut off, and has been replayed up to the cut.\n" : "");
    strbuf_puts(out, r->err.status != ST_OK ? "The replay has stopped early.\n" : "");
}

void replay_put_summary(const Replay *r, StrBuf *out)
{
    size_t n_slower = 0;
    for (size_t i = 0; i < r->shapes.n; i++) {
        n_slower += replay_is_slower(r, r->shapes.v[i]);
    }
    strbuf_printf(out, "requests: %" PRIu64 ", sessions: %" PRIu64 ", shapes: %zu, slower shapes: %zu\n", r->n_requests,
                  r->n_sessions, r->shapes.n, n_slower);
    put_counts(REPLAY_VERDICTS, r->verdicts, ANSWER_VERDICTS, out);
    put_counts(OMITTED, r->omissions, OMISSIONS, out);
    put_server(r, &r->servers[SIDE_FROM], out);
    put_server(r, &r->servers[SIDE_TO], out);
    strbuf_printf(out, "In all, --to takes %.2f times the %s time of --from.\n", total_ratio(r),
                  has_cpu_times(r) ? "CPU" : "wall");
    put_warnings(r, out);
}

static void put_field(const char *label, const StrBuf *text, StrBuf *out)
{
    if (text->len > 0) {
        strbuf_printf(out, "    %-12s", label);
        replay_put_lines(strbuf_str(text), "\n                ", out);
        strbuf_putc(out, '\n');
    }
}

static void put_example(const ReplayShape *shape, const ShapeExample *e, const char *from, const char *to, StrBuf *out)
{
    if (!str_eq(strbuf_str(&e->statement), strbuf_str(&shape->text))) {
        put_field("statement:", &e->statement, out);
    }
    put_field("parameters:", &e->parameters, out);
    put_field(from, &e->of_side[SIDE_FROM], out);
    put_field(to, &e->of_side[SIDE_TO], out);
}

void replay_put_details(const Replay *r, const ReplayShape *shape, StrBuf *out)
{
    strbuf_printf(out, "  calls: %" PRIu64 ", %s time: %.2f ms -> %.2f ms (%.2f times)\n", shape->calls,
                  r->shapes_have_cpu ? "CPU" : "wall", ms(replay_shape_us(r, shape, SIDE_FROM)),
                  ms(replay_shape_us(r, shape, SIDE_TO)), replay_shape_ratio(r, shape));
    if (shape->worst_verdict > ANSWER_NOT_COMPARED) {
        strbuf_printf(out, "  %s in %" PRIu64 " of them, first:\n", REPLAY_VERDICTS[shape->worst_verdict].text,
                      shape->verdicts[shape->worst_verdict]);
        put_example(shape, &shape->difference, "from:", "to:", out);
    }
    if (replay_is_slower(r, shape) && shape->slowest_us[SIDE_TO] > 0) {
        strbuf_printf(out, "  worst call, wall time: %.2f ms -> %.2f ms\n", ms(shape->slowest_us[SIDE_FROM]),
                      ms(shape->slowest_us[SIDE_TO]));
        put_example(shape, &shape->slowest, "plan from:", "plan to:", out);
    }
}

void replay_report_text(const Replay *r, StrBuf *out)
{
    size_t n_minor = 0;
    for (size_t i = 0; i < r->shapes.n; i++) {
        const ReplayShape *shape = r->shapes.v[i];
        const char *finding = replay_shape_finding(r, shape);
        if (finding != NULL && (shape->worst_verdict > ANSWER_UNDECIDED || replay_is_slower(r, shape) ||
                                ++n_minor <= MINOR_FINDINGS_MAX)) {
            strbuf_printf(out, "%s: ", finding);
            replay_put_lines(strbuf_str(&shape->text), " ", out);
            strbuf_putc(out, '\n');
            replay_put_details(r, shape, out);
            strbuf_putc(out, '\n');
        }
    }
    if (n_minor > MINOR_FINDINGS_MAX) {
        strbuf_printf(out, "--json and --html have %zu more that are undecided or fail on both.\n\n",
                      n_minor - MINOR_FINDINGS_MAX);
    }
    replay_put_summary(r, out);
}

/* ---- JSON ---- */

/* Appends `before`, which ends with a key, and then the text as a JSON string. An empty text becomes null. */
static void json_text(const char *before, Str text, StrBuf *out)
{
    StrBuf visible;
    strbuf_puts(out, before);
    if (text.len == 0) {
        strbuf_puts(out, "null");
        return;
    }
    strbuf_init(&visible, out->budget);
    replay_put_lines(text, "\n", &visible);
    json_put_string(strbuf_str(&visible), out);
    out->failed |= visible.failed;
    strbuf_done(&visible);
}

static void json_counts(const char *key, const ReportLabel *labels, const uint64_t *counts, unsigned n, StrBuf *out)
{
    strbuf_printf(out, ",\"%s\":", key);
    for (unsigned i = 0; i < n; i++) {
        strbuf_printf(out, "%c\"%s\":%" PRIu64, i == 0 ? '{' : ',', labels[i].key, counts[i]);
    }
    strbuf_putc(out, '}');
}

static void json_example(const ShapeExample *e, const char *from, const char *to, StrBuf *out)
{
    json_text("\"statement\":", strbuf_str(&e->statement), out);
    json_text(",\"parameters\":", strbuf_str(&e->parameters), out);
    json_text(from, strbuf_str(&e->of_side[SIDE_FROM]), out);
    json_text(to, strbuf_str(&e->of_side[SIDE_TO]), out);
    strbuf_putc(out, '}');
}

/* Appends the JSON object of one shape: its totals, its first difference and its slowest call. */
static void json_shape(const Replay *r, const ReplayShape *shape, StrBuf *out)
{
    strbuf_printf(out, "{\"id\":\"%016" PRIx64 "\"", shape->id);
    json_text(",\"statement\":", shape->text.len > 0 ? strbuf_str(&shape->text) : STR_LIT(";"), out);
    strbuf_printf(out, ",\"calls\":%" PRIu64 ",\"from_ms\":%.3f,\"to_ms\":%.3f,\"ratio\":%.3f,\"slower\":%s",
                  shape->calls, ms(replay_shape_us(r, shape, SIDE_FROM)), ms(replay_shape_us(r, shape, SIDE_TO)),
                  replay_shape_ratio(r, shape), replay_is_slower(r, shape) ? "true" : "false");
    strbuf_printf(out, ",\"from_errors\":%" PRIu64 ",\"to_errors\":%" PRIu64, shape->errors[SIDE_FROM],
                  shape->errors[SIDE_TO]);
    json_counts("answers", REPLAY_VERDICTS, shape->verdicts, ANSWER_VERDICTS, out);
    if (shape->worst_verdict > ANSWER_NOT_COMPARED) {
        strbuf_puts(out, ",\"difference\":{");
        json_example(&shape->difference, ",\"from\":", ",\"to\":", out);
    } else {
        strbuf_puts(out, ",\"difference\":null");
    }
    if (shape->slowest_us[SIDE_TO] > 0) {
        strbuf_printf(out, ",\"worst\":{\"from_ms\":%.3f,\"to_ms\":%.3f,", ms(shape->slowest_us[SIDE_FROM]),
                      ms(shape->slowest_us[SIDE_TO]));
        json_example(&shape->slowest, ",\"from_plan\":", ",\"to_plan\":", out);
    } else {
        strbuf_puts(out, ",\"worst\":null");
    }
    strbuf_putc(out, '}');
}

static void json_server(const char *key, const ReplayServer *server, StrBuf *out)
{
    strbuf_printf(out, ",\"%s\":", key);
    json_text("{\"version\":", str_from(server->version), out);
    json_text(",\"product\":", str_from(server->is_rustdb ? "RustDB" : "PostgreSQL"), out);
    json_text(",\"address\":", str_from(server->address), out);
    if (server->processes.pid != 0) {
        strbuf_printf(out, ",\"cpu_ms\":%.3f", ms(server->cpu_us));
    } else {
        strbuf_puts(out, ",\"cpu_ms\":null");
    }
    strbuf_printf(out, ",\"wall_ms\":%.3f,\"elapsed_ms\":%.3f,\"errors\":%" PRIu64 "}", ms(server->wall_us),
                  ms(server->elapsed_us), server->errors);
}

void replay_report_json(const Replay *r, StrBuf *out)
{
    strbuf_printf(out, "{\"version\":1,\"clients\":%u,\"measure\":\"%s\",\"cut_off\":%s", r->n_clients,
                  r->shapes_have_cpu ? "cpu" : "wall", r->is_cut ? "true" : "false");
    strbuf_printf(out, ",\"sessions\":%" PRIu64 ",\"requests\":%" PRIu64, r->n_sessions, r->n_requests);
    strbuf_printf(out, ",\"ratio\":%.3f,\"mostly_fails\":%s,\"emptied\":%" PRIu64 ",\"unparsed\":%" PRIu64,
                  total_ratio(r), replay_mostly_fails(r) ? "true" : "false", r->n_emptied, r->n_unparsed);
    json_text(",\"error\":", str_from(r->err.status != ST_OK ? r->err.message : ""), out);
    json_server("from", &r->servers[SIDE_FROM], out);
    json_server("to", &r->servers[SIDE_TO], out);
    json_counts("answers", REPLAY_VERDICTS, r->verdicts, ANSWER_VERDICTS, out);
    json_counts("left_out", OMITTED, r->omissions, OMISSIONS, out);
    strbuf_puts(out, ",\"shapes\":[");
    for (size_t i = 0; i < r->shapes.n; i++) {
        strbuf_puts(out, i > 0 ? ",\n" : "\n");
        json_shape(r, r->shapes.v[i], out);
    }
    strbuf_puts(out, "]}\n");
}
