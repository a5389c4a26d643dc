/*
 * cli/replay/report_html.c: the report as one page without scripts, with a plot of each shape's time on both sides.
 */
#include <inttypes.h>
#include <math.h>

#include "cli/replay/replay.h"

enum { PLOT_SIZE = 400, TITLE_BYTES = 160 };

static const char HEAD[] =
    "<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"><title>RustDB replay</title>\n"
    "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n"
    "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"><style>\n"
    ":root{color-scheme:light dark}body{font:15px/1.45 system-ui,sans-serif;max-width:80em;margin:2em auto;"
    "padding:0 1em}\npre,code{font:13px/1.45 ui-monospace,monospace;white-space:pre-wrap;overflow-wrap:anywhere}\n"
    "header{display:flex;flex-wrap:wrap;gap:2em}header>*{flex:1 1 26em;margin:0}svg{max-width:32em}\n"
    "svg text{font-size:12px;fill:currentColor}path{stroke:#8884}.same{stroke:#888}\n"
    "circle{fill:currentColor;opacity:.7}.bad{color:#d6332f}.slow{color:#c77700}.fine{color:#3b7dc4}\n"
    "table{border-collapse:collapse;width:100%}td,th{padding:.35em .6em;border-top:1px solid #8884;"
    "text-align:right;vertical-align:top;white-space:nowrap}\n"
    "tr>:first-child,tr>:last-child{text-align:left}td:last-child{width:100%;white-space:normal}"
    "summary{cursor:pointer}:target{background:#8882}\n"
    "</style></head><body><h1>RustDB replay</h1>\n";

/* Moves the text to `out`, so that it stays text. */
static void put_escaped(StrBuf *text, StrBuf *out)
{
    for (size_t i = 0; i < text->len; i++) {
        if (is_type_in(text->p[i], "<>&\"'")) {
            strbuf_printf(out, "&#%d;", text->p[i]);
        } else {
            strbuf_putc(out, text->p[i]);
        }
    }
    out->failed |= text->failed;
    strbuf_reset(text);
}

static void put_title(const ReplayShape *shape, StrBuf *text, StrBuf *out)
{
    replay_put_lines((Str){shape->text.p, utf8_clip(shape->text.p, shape->text.len, TITLE_BYTES)}, " ", text);
    strbuf_puts(text, shape->text.len > TITLE_BYTES ? "..." : "");
    put_escaped(text, out);
}

static const char *class_of(const Replay *r, const ReplayShape *shape)
{
    return shape->worst_verdict > ANSWER_UNDECIDED ? "bad" : replay_is_slower(r, shape) ? "slow" : "fine";
}

/* Above 10 microseconds, where the axes begin. */
static double decades(const Replay *r, const ReplayShape *shape, unsigned side)
{
    return log10(fmax((double)replay_shape_us(r, shape, side) / 10, 1));
}

static void put_axes(int n_decades, StrBuf *out)
{
    for (int i = 0; i <= n_decades; i++) {
        const int at = PLOT_SIZE * i / n_decades;
        const double ms = pow(10, i - 2);
        strbuf_printf(out, "<path d=\"M%d 0V%dM0 %dH%d\"/>", at, PLOT_SIZE, PLOT_SIZE - at, PLOT_SIZE);
        strbuf_printf(out, "<text x=\"%d\" y=\"%d\" text-anchor=\"middle\">%g</text>", at, PLOT_SIZE + 18, ms);
        strbuf_printf(out, "<text x=\"-8\" y=\"%d\" text-anchor=\"end\">%g</text>\n", PLOT_SIZE - at + 4, ms);
    }
    strbuf_printf(out, "<path class=\"same\" d=\"M0 %dL%d 0\"/>", PLOT_SIZE, PLOT_SIZE);
    strbuf_printf(out, "<text x=\"%d\" y=\"%d\" text-anchor=\"middle\">--from (ms)</text>", PLOT_SIZE / 2,
                  PLOT_SIZE + 38);
    strbuf_printf(out, "<text transform=\"translate(-54 %d)rotate(-90)\" text-anchor=\"middle\">--to (ms)</text>\n",
                  PLOT_SIZE / 2);
}

/* Appends an SVG plot of each shape's time on the source against its time on the target, on logarithmic axes. */
static void put_plot(const Replay *r, StrBuf *text, StrBuf *out)
{
    double span = 1;
    for (size_t i = 0; i < r->shapes.n; i++) {
        span = ceil(fmax(span, fmax(decades(r, r->shapes.v[i], SIDE_FROM), decades(r, r->shapes.v[i], SIDE_TO))));
    }
    strbuf_printf(out, "<figure><svg viewBox=\"-70 -12 %d %d\">\n", PLOT_SIZE + 95, PLOT_SIZE + 58);
    put_axes((int)span, out);
    for (size_t i = r->shapes.n; i-- > 0;) { /* The worst are drawn last, on top. */
        const ReplayShape *shape = r->shapes.v[i];
        strbuf_printf(out, "<a href=\"#s%zu\"><circle class=\"%s\" cx=\"%.1f\" cy=\"%.1f\" r=\"4\"><title>", i,
                      class_of(r, shape), PLOT_SIZE * decades(r, shape, SIDE_FROM) / span,
                      PLOT_SIZE * (1 - decades(r, shape, SIDE_TO) / span));
        put_title(shape, text, out);
        strbuf_puts(out, "</title></circle></a>\n");
    }
    strbuf_printf(out,
                  "</svg><figcaption>Total %s time of each shape. Below the diagonal, --to is faster.<br>"
                  "<span class=\"bad\">&#9679;</span> differs or fails <span class=\"slow\">&#9679;</span> slower "
                  "<span class=\"fine\">&#9679;</span> others</figcaption></figure>",
                  r->shapes_have_cpu ? "CPU" : "wall");
}

static void put_table_row(const Replay *r, size_t i, StrBuf *text, StrBuf *out)
{
    const ReplayShape *shape = r->shapes.v[i];
    const char *finding = replay_shape_finding(r, shape);
    strbuf_printf(out, "<tr id=\"s%zu\"><td class=\"%s\">%s</td><td>%" PRIu64 "</td>", i, class_of(r, shape),
                  finding != NULL ? finding : "", shape->calls);
    strbuf_printf(out, "<td>%.2f</td><td>%.2f</td><td>%.2f</td><td><details%s><summary><code>",
                  (double)replay_shape_us(r, shape, SIDE_FROM) / 1000,
                  (double)replay_shape_us(r, shape, SIDE_TO) / 1000, replay_shape_ratio(r, shape),
                  shape->worst_verdict > ANSWER_UNDECIDED ? " open" : "");
    put_title(shape, text, out);
    strbuf_puts(out, "</code></summary><pre>");
    if (shape->text.len > TITLE_BYTES) {
        replay_put_lines(strbuf_str(&shape->text), "\n", text);
        strbuf_puts(text, "\n\n");
    }
    replay_put_details(r, shape, text);
    put_escaped(text, out);
    strbuf_puts(out, "</pre></details></td></tr>\n");
}

void replay_report_html(const Replay *r, StrBuf *out)
{
    StrBuf text;
    strbuf_init(&text, out->budget);
    strbuf_printf(out, "%s<header><pre>", HEAD);
    replay_put_summary(r, &text);
    put_escaped(&text, out);
    strbuf_puts(out, "</pre>");
    put_plot(r, &text, out);
    strbuf_puts(out, "</header>\n<h2>Shapes, worst first</h2><table><tr><th>finding</th><th>calls</th>"
                     "<th>--from (ms)</th><th>--to (ms)</th><th>ratio</th><th>statement</th></tr>\n");
    for (size_t i = 0; i < r->shapes.n; i++) {
        put_table_row(r, i, &text, out);
    }
    strbuf_puts(out, "</table></body></html>\n");
    strbuf_done(&text);
}
