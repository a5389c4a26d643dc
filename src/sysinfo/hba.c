/*
 * sysinfo/hba.c: pg_hba_file_rules and pg_file_settings: what the files say now, errors included; the server may still go by older ones.
 */
#include <stdio.h>

#include "auth/hba.h"
#include "catalog/objects/routine.h"
#include "settings/file_report.h"
#include "sysinfo/sysinfo_int.h"
#include "types/array/array.h"

static StrView view_of(const char *text)
{
    return strview_make(text, (uint32_t)strlen(text));
}

/* The file with the rules; empty = none. */
static Status path_of(SysRow *r, StrBuf *out)
{
    StrBuf name, dir;
    bool found;
    strbuf_init(&name, r->cx->budget);
    strbuf_init(&dir, r->cx->budget);
    Status st = r->session->setting(r->session->arg, r->cx, STR_LIT("hba_file"), &name, &found);
    if (st == ST_OK) {
        st = r->session->setting(r->session->arg, r->cx, STR_LIT("data_directory"), &dir, &found);
    }
    hba_locate(strbuf_str(&dir), strbuf_str(&name), out);
    out->failed |= name.failed || dir.failed;
    strbuf_done(&name);
    strbuf_done(&dir);
    return st == ST_OK && out->failed ? ctx_nomem(r->cx, out->len) : st;
}

static Status words(SysRow *r, const HbaToken *tokens, uint32_t n, StrView *out)
{
    ArrayBuilder b;
    array_builder_init(&b, r->cx->arena, OID_TEXT);
    for (uint32_t i = 0; i < n; i++) {
        StrView v = strview_make(tokens[i].text.p, (uint32_t)tokens[i].text.len);
        if (!array_builder_add(&b, &v, false)) {
            return ctx_nomem(r->cx, sizeof v);
        }
    }
    return array_builder_finish(&b, r->cx, r->cx->arena, out);
}

/* As the line says them; none: NULL. */
static Status options(SysRow *r, const HbaLine *line, StrView *out, const void **out_cell)
{
    static const char *const certs[] = {
        [HBA_CLIENTCERT_SIGNED] = "clientcert=verify-ca", [HBA_CLIENTCERT_NAMED] = "clientcert=verify-full"};
    HbaToken tokens[4];
    char protocols[sizeof "protocol=postgres,http,websocket,grpc"] = "protocol";
    uint32_t n = 0;
    if (line->client_cert != HBA_CLIENTCERT_NONE) {
        tokens[n++].text = str_from(certs[line->client_cert]);
    }
    if (line->whole_name) {
        tokens[n++].text = STR_LIT("clientname=DN");
    }
    for (ClientProtocol p = CLIENT_POSTGRES; p < CLIENT_PROTOCOLS; p++) {
        const size_t len = strlen(protocols);
        if ((line->protocols & 1u << p) != 0) {
            (void)snprintf(protocols + len, sizeof protocols - len, "%c%s", strchr(protocols, '=') != NULL ? ',' : '=',
                           client_protocol_name(p));
        }
    }
    if (line->protocols != 0) {
        tokens[n++].text = str_from(protocols);
    }
    if (line->own_user_only) {
        tokens[n++].text = STR_LIT("owner=server");
    }
    *out_cell = n > 0 ? out : NULL;
    return n > 0 ? words(r, tokens, n, out) : ST_OK;
}

static Status add_line(SysRow *r, SrfState *state, const HbaLine *line)
{
    static const char *const types[] = {"local", "host", "hostssl", "hostnossl", "hostnogssenc"};
    static const char *const methods[] = {"trust", "reject", "scram-sha-256", "cert"};
    static const char *const addresses[] = {NULL, "all", NULL, "samehost", "samenet"};
    const int32_t number = (int32_t)line->line;
    const void *cells[9] = {&number};
    char address_text[SOCKET_ADDR_TEXT_BYTES], mask_text[SOCKET_ADDR_TEXT_BYTES];
    StrView error, type, databases, users, address, mask, method, more;
    if (line->error != NULL) {
        error = view_of(line->error);
        cells[8] = &error;
        return srf_add(r->fx, state, cells);
    }
    type = view_of(types[line->type]);
    method = view_of(methods[line->method]);
    cells[1] = &type;
    cells[6] = &method;
    TRY(words(r, line->databases, line->database_count, &databases));
    TRY(words(r, line->users, line->user_count, &users));
    cells[2] = &databases;
    cells[3] = &users;
    if (line->address == HBA_ADDR_MASK) {
        net_addr_text(&line->addr, address_text);
        net_addr_text(&line->mask, mask_text);
        address = view_of(address_text);
        mask = view_of(mask_text);
        cells[4] = &address;
        cells[5] = &mask;
    } else if (addresses[line->address] != NULL) {
        address = view_of(addresses[line->address]);
        cells[4] = &address;
    }
    TRY(options(r, line, &more, &cells[7]));
    return srf_add(r->fx, state, cells);
}

static Status may_see(const SysRow *r)
{
    return catalog_may_call_restricted(r->cx, r->view, r->fx->call->fn, r->view->role, 0);
}

Status sys_hba_rules(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    StrBuf path, text;
    HbaRules *rules = NULL;
    (void)values;
    TRY(sys_begin(fx, &r));
    TRY(may_see(&r));
    strbuf_init(&path, fx->cx->budget);
    strbuf_init(&text, fx->cx->budget);
    Status st = path_of(&r, &path);
    const bool none = st == ST_OK && path.len == 0;
    st = st == ST_OK && !none ? hba_read(path.p, fx->cx->budget, &text, fx->cx->err) : st;
    st = st == ST_OK && !none ? hba_parse(strbuf_str(&text), path.p, fx->cx->budget, fx->cx->err, &rules) : st;
    for (uint32_t i = 0; st == ST_OK && rules != NULL && i < hba_line_count(rules); i++) {
        st = add_line(&r, state, hba_line(rules, i));
    }
    if (rules != NULL) {
        hba_free(rules);
    }
    strbuf_done(&text);
    strbuf_done(&path);
    return st;
}

/* ---- pg_file_settings ---- */

typedef struct SettingRows {
    SysRow row;
    SrfState *state;
    StrBuf directory;
    int32_t n;
} SettingRows;

static const void *text_cell(const char *text, StrView *room)
{
    *room = view_of(text != NULL ? text : "");
    return text != NULL ? room : NULL;
}

static Status add_setting(void *arg, const FileSetting *f)
{
    SettingRows *rows = arg;
    Ctx *cx = rows->row.cx;
    const char *path = f->file != NULL ? arena_printf(cx->arena, "%s/%s", rows->directory.p, f->file) : NULL;
    const int32_t line = (int32_t)f->line;
    StrView file, name, value, error;
    TRY(f->file == NULL || path != NULL ? ST_OK : ctx_nomem(cx, rows->directory.len));
    rows->n++;
    return srf_add(rows->row.fx, rows->state,
                   (const void *[]){text_cell(path, &file), path != NULL ? &line : NULL, &rows->n,
                                    text_cell(f->name, &name), text_cell(f->value, &value), &f->is_applied,
                                    text_cell(f->error, &error)});
}

Status sys_file_settings(FnCtx *fx, SrfState *state, const void *const *values)
{
    SettingRows rows = {.state = state};
    bool found = false;
    (void)values;
    TRY(sys_begin(fx, &rows.row));
    TRY(may_see(&rows.row));
    const SysSession *s = rows.row.session;
    strbuf_init(&rows.directory, fx->cx->budget);
    Status st = s->setting(s->arg, fx->cx, STR_LIT("data_directory"), &rows.directory, &found);
    if (st == ST_OK) {
        st = s->file_settings(s->arg, fx->cx, add_setting, &rows);
    }
    strbuf_done(&rows.directory);
    return st;
}
