/*
 * cli/replay/server_log.c: turns the lines of PostgreSQL's csvlog and jsonlog into requests.
 *
 *     [duration: 0.1 ms  ]statement: SQL               a Query
 *     [duration: 0.1 ms  ]execute NAME[/PORTAL]: SQL   Parse, Bind, Describe, Execute, Sync; the detail has the values
 *     disconnection: ...                               the end of the session
 */
#include "cli/replay/recording.h"
#include "import/records.h"
#include "parse/scan.h"

enum { DATABASE, SESSION, SEVERITY, MESSAGE, DETAIL, CONTEXT, FIELDS };

Status traffic_open_log(TrafficReader *r)
{
    static const ImportWanted wanted[FIELDS] = {{2, "dbname"},   {5, "session_id"}, {11, "error_severity"},
                                                {13, "message"}, {14, "detail"},    {18, "context"}};
    return import_records_open(r->cx, r->source, wanted, FIELDS, &r->log);
}

/* Takes what stands before the separator, and the separator. Without one it takes all. */
static Str take_until(Str *io, const char *separator)
{
    const char *at = memmem(io->p, io->len, separator, strlen(separator));
    const Str before = message_bytes(io, at != NULL ? (size_t)(at - io->p) : io->len);
    (void)skip_prefix(io, separator);
    return before;
}

static void put_unquoted(Str quoted, StrBuf *out)
{
    const size_t begin = out->len;
    message_put_u32(out, 0);
    for (size_t i = 1; i + 1 < quoted.len; i += quoted.p[i] == '\'' ? 2 : 1) {
        strbuf_putc(out, quoted.p[i]);
    }
    if (!out->failed) {
        store_be32(out->p + begin, (uint32_t)(out->len - begin - 4));
    }
}

/* Appends the parameter values of a Bind message, taken from a log detail such as "parameters: $1 = 'a', $2 = NULL". */
static void put_values(Str detail, StrBuf *out)
{
    const bool has_values = skip_prefix(&detail, "parameters: ") || skip_prefix(&detail, "Parameters: ");
    const size_t begin = out->len;
    uint16_t n = 0;
    Scanner s = scan_begin(detail.p, has_values ? detail.len : 0);
    messages_put_u16(out, 0);
    for (ScanToken t = scan_next(&s); t.kind != SCAN_END && n < UINT16_MAX; t = scan_next(&s)) {
        if (t.kind == SCAN_STRING) {
            put_unquoted((Str){detail.p + t.begin, t.len}, out);
            n++;
        } else if (t.kind == SCAN_IDENT) {
            message_put_u32(out, UINT32_MAX);
            n++;
        }
    }
    if (!out->failed) {
        store_be16(out->p + begin, n);
    }
}

/* Converts a logged "execute" line into Parse, Bind, Describe, Execute and Sync messages. */
static Secrets put_execute(Str message, Str detail, StrBuf *out)
{
    Str names = take_until(&message, ": "), name = take_until(&names, "/");
    (void)skip_prefix(&name, "<unnamed>");
    size_t begin = messages_begin(out, 'P');
    messages_put_string(out, name);
    const Secrets secrets = put_without_passwords(message, out);
    strbuf_append(out, "\0\0\0", 3);
    messages_end(out, begin);

    begin = messages_begin(out, 'B');
    strbuf_putc(out, '\0');
    messages_put_string(out, name);
    messages_put_u16(out, 0);
    put_values(secrets.are_in_parameters ? STR_LIT("") : detail, out);
    messages_put_u16(out, 0);
    messages_end(out, begin);

    messages_put(out, 'D', STR_LIT("P\0"));
    messages_put(out, 'E', STR_LIT("\0\0\0\0\0"));
    messages_put(out, 'S', STR_LIT(""));
    return secrets;
}

/* Appends nothing if the line is no statement. Returns the flags of the request. */
static unsigned put_request(Str message, Str detail, StrBuf *out)
{
    Secrets secrets = {0};
    if (skip_prefix(&message, "duration: ")) {
        (void)take_until(&message, " ms  ");
    }
    if (skip_prefix(&message, "statement: ")) {
        const size_t begin = messages_begin(out, 'Q');
        secrets = put_without_passwords(message, out);
        strbuf_putc(out, '\0');
        messages_end(out, begin);
    } else if (skip_prefix(&message, "execute ") && !skip_prefix(&message, "fetch from ")) {
        secrets = put_execute(message, detail, out);
    }
    return secrets.has_emptied_strings ? TRAFFIC_FROM_LOG | TRAFFIC_EMPTIED : TRAFFIC_FROM_LOG;
}

/* A line of RAISE LOG can look like a statement, but has its function as the context. */
static bool is_wanted(const TrafficReader *r, const Str *f)
{
    Str context = f[CONTEXT];
    return str_eq(f[SEVERITY], STR_LIT("LOG")) &&
           (context.len == 0 || skip_prefix(&context, "unnamed portal ") || skip_prefix(&context, "portal ")) &&
           (r->database == NULL || str_eq(f[DATABASE], str_from(r->database)));
}

Status traffic_next_in_log(TrafficReader *r, Traffic *out_traffic)
{
    Str f[FIELDS];
    Status st;
    strbuf_reset(&r->buffer);
    while ((st = import_records_next(r->log, f)) == ST_OK) {
        if (!is_wanted(r, f)) {
            continue;
        }
        const unsigned flags = put_request(f[MESSAGE], f[DETAIL], &r->buffer);
        if (r->buffer.failed) {
            return ctx_nomem(r->cx, f[MESSAGE].len);
        }
        if (r->buffer.len > 0 || skip_prefix(&f[MESSAGE], "disconnection: ")) {
            *out_traffic = (Traffic){r->buffer.len > 0 ? TRAFFIC_REQUEST : TRAFFIC_CLOSE, flags,
                                     key_of_bytes(f[SESSION]), strbuf_str(&r->buffer), STR_LIT("")};
            return ST_OK;
        }
    }
    r->is_cut = st == ST_END && import_records_were_cut(r->log);
    return st;
}
