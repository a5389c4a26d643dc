/*
 * http/route_console.c: GET / and GET /console/NAME: the files of the web console (web/README.md).
 *
 * The files are part of the program, compressed by gzip. They hold no data, so they need no login. RDB_CONSOLE_DIR is
 * the directory that web/build.js has written; a build without it answers 0A000.
 */
#include "http/routes.h"

#ifdef RDB_CONSOLE_DIR

#define ZLIB_CONST
#include <zlib.h>

#include "base/try.h"
#include "console_bundle.h"
#include "http/http_int.h"

#define EMBED(symbol, file)                                                                                            \
    __asm__(".pushsection .rodata\n" #symbol ":\n"                                                                     \
            ".incbin \"" RDB_CONSOLE_DIR "/" file ".gz\"\n" #symbol "_end:\n"                                          \
            ".popsection");                                                                                            \
    extern const uint8_t symbol[] __attribute__((visibility("hidden")));                                               \
    extern const uint8_t symbol##_end[] __attribute__((visibility("hidden")))

EMBED(console_page, "index.html");
EMBED(console_script, "console.js");
EMBED(console_style, "console.css");
EMBED(console_notices, "notices.txt");

typedef struct ConsoleFile {
    const char *path, *content_type;
    const uint8_t *begin, *end;
} ConsoleFile;

static const ConsoleFile FILES[] = {
    {"/", "text/html; charset=utf-8", console_page, console_page_end},
    {"/console/console.js", "text/javascript; charset=utf-8", console_script, console_script_end},
    {"/console/console.css", "text/css; charset=utf-8", console_style, console_style_end},
    {"/console/notices.txt", "text/plain; charset=utf-8", console_notices, console_notices_end},
};

/* Weak, because a file has it with and without compression. */
#define ENTITY_TAG "W/\"" CONSOLE_DIGEST "\""

/* The page runs no inline code, parses no string as markup, talks to this server alone and cannot be framed. */
#define POLICY                                                                                                         \
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; font-src data:; "     \
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; "                \
    "trusted-types 'none'"

static void add_headers(HttpExchange *x)
{
    http_add_header(x, "content-security-policy", STR_LIT(POLICY));
    http_add_header(x, "x-frame-options", STR_LIT("DENY"));
    http_add_header(x, "cross-origin-opener-policy", STR_LIT("same-origin"));
    http_add_header(x, "cross-origin-resource-policy", STR_LIT("same-origin"));
    http_add_header(x, "referrer-policy", STR_LIT("same-origin"));
    http_add_header(x, "cache-control", STR_LIT("no-cache"));
    http_add_header(x, "etag", STR_LIT(ENTITY_TAG));
    http_add_header(x, "vary", STR_LIT("accept-encoding"));
}

/* RFC 9110, section 12.5.3: a weight without a digit above 0 refuses the coding. */
static bool accepts_gzip(const HttpExchange *x)
{
    Str item, coding;
    for (FieldItems items = header_items(x, "accept-encoding"); items_next(&items, &item);) {
        if (list_next(&item, ';', &coding) && str_eq_ascii_nocase(coding, STR_LIT("gzip"))) {
            bool has_weight = item.len == 0;
            for (size_t i = 0; i < item.len; i++) {
                has_weight |= item.p[i] >= '1' && item.p[i] <= '9';
            }
            return has_weight;
        }
    }
    return false;
}

static bool client_has_it(const HttpExchange *x)
{
    Str tag;
    for (FieldItems items = header_items(x, "if-none-match"); items_next(&items, &tag);) {
        if (str_eq(tag, STR_LIT(ENTITY_TAG))) {
            return true;
        }
    }
    return false;
}

/* The data are the build's own, so only a lack of memory can fail. */
static Status put_inflated(HttpExchange *x, const ConsoleFile *file)
{
    uint8_t piece[8192];
    z_stream stream = {.next_in = file->begin, .avail_in = (uInt)(file->end - file->begin)};
    int result = inflateInit2(&stream, MAX_WBITS + 16); /* 16: with the header of gzip */
    while (result == Z_OK) {
        stream.next_out = piece;
        stream.avail_out = sizeof piece;
        result = inflate(&stream, Z_NO_FLUSH);
        strbuf_append(http_out(x), (const char *)piece, sizeof piece - stream.avail_out);
    }
    (void)inflateEnd(&stream);
    return result == Z_STREAM_END ? ST_OK : ctx_nomem(http_ctx(x), sizeof piece);
}

static Status answer(HttpExchange *x, const ConsoleFile *file)
{
    add_headers(x);
    if (client_has_it(x)) {
        http_set_status(x, 304);
        return ST_OK;
    }
    const bool is_compressed = accepts_gzip(x);
    if (is_compressed) {
        strbuf_append(http_out(x), (const char *)file->begin, (size_t)(file->end - file->begin));
    } else {
        TRY(put_inflated(x, file));
    }
    TRY(http_out(x)->failed ? ctx_nomem(http_ctx(x), http_out(x)->len) : ST_OK);
    if (is_compressed) {
        http_add_header(x, "content-encoding", STR_LIT("gzip"));
    }
    http_set_type(x, file->content_type);
    return ST_OK;
}

static Status step(HttpExchange *x)
{
    const Str path = http_path(x);
    for (size_t i = 0; i < ARRAY_LEN(FILES); i++) {
        if (str_eq(path, str_from(FILES[i].path))) {
            return answer(x, &FILES[i]);
        }
    }
    return http_refuse(x, 404, ST_UNDEFINED_OBJECT, "the console has no file \"%.*s\"", (int)path.len, path.p);
}

#else

static Status step(HttpExchange *x)
{
    const Status st = http_refuse(x, 404, ST_FEATURE_NOT_SUPPORTED, "this program was built without the web console");
    err_hint(http_error(x), "Build it with make, without CONSOLE=no.");
    return st;
}

#endif

const HttpRoute ROUTE_CONSOLE = {.method = "GET", .path = "/", .flags = ROUTE_IS_LOCAL, .step = step};
const HttpRoute ROUTE_CONSOLE_FILES = {.method = "GET", .path = "/console/*", .flags = ROUTE_IS_LOCAL, .step = step};
