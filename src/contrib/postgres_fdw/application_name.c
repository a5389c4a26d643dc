/*
 * contrib/postgres_fdw/application_name.c: the application_name of a remote session, with the escapes of PostgreSQL.
 */
#include <inttypes.h>

#include "contrib/postgres_fdw/link.h"
#include "session/core.h"
#include "settings/settings.h"
#include "types/datetime/datetime.h"

/* The escapes mean what they mean in log_line_prefix. An unknown one stands for nothing. */
static void put_escape(Session *s, char letter, StrBuf *out)
{
    const uint64_t start_us = (uint64_t)(s->own->activity.backend_start_us + EPOCH_2000_US);
    switch (letter) {
    case 'a': (void)setting_show(s->settings, STR_LIT("application_name"), out); break;
    case 'c': strbuf_printf(out, "%" PRIx64 ".%" PRIx32, start_us / US_PER_SEC, (uint32_t)session_pid(s)); break;
    case 'C': (void)setting_show(s->settings, STR_LIT("cluster_name"), out); break;
    case 'd': strbuf_puts(out, s->own->options.database); break;
    case 'p': strbuf_printf(out, "%d", session_pid(s)); break;
    case 'u': strbuf_puts(out, s->own->options.user); break;
    case '%': strbuf_putc(out, '%'); break;
    default: break;
    }
}

static void expand(Session *s, Str pattern, StrBuf *out)
{
    for (size_t i = 0; i < pattern.len; i++) {
        if (pattern.p[i] != '%') {
            strbuf_putc(out, pattern.p[i]);
        } else if (++i < pattern.len) {
            put_escape(s, pattern.p[i], out);
        }
    }
}

Status link_name_application(Session *s, const char *option, ConnInfo *io_info)
{
    StrBuf setting, name;
    strbuf_init(&setting, &s->budget);
    strbuf_init(&name, &s->budget);
    (void)setting_show(s->settings, STR_LIT("postgres_fdw.application_name"), &setting);
    expand(s, strbuf_str(&setting), &name);
    if (name.len == 0 && option != NULL) {
        expand(s, str_from(option), &name);
    }
    Status st = setting.failed || name.failed ? ctx_nomem(&s->cx, name.len) : ST_OK;
    if (st == ST_OK && name.len > 0) {
        st = conninfo_set(io_info, CONN_APPLICATION, name.p, &s->error);
    }
    strbuf_done(&setting);
    strbuf_done(&name);
    return st;
}
