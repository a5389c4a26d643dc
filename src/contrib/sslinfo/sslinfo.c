/*
 * contrib/sslinfo/sslinfo.c: the functions that describe the session's TLS connection and its client's certificate.
 */
#include "contrib/contrib.h"
#include "session/core.h"
#include "sysinfo/call.h"
#include "tls/certificate_fields.h"
#include "types/extensions/extension.h"

static const SessionOptions *options_of(const SysRow *r)
{
    const Session *s = r->session->arg;
    return &s->own->options;
}

/* Returns the facts of the connection, which are empty if it is not encrypted. */
static const NetTls *tls_of(const SysRow *r)
{
    static const NetTls none;
    return options_of(r)->tls != NULL ? options_of(r)->tls : &none;
}

static Status text_or_null(SysRow *r, const char *text)
{
    strbuf_puts(&r->text, text);
    return text[0] != '\0' ? ST_OK : sys_null(r);
}

SYS_FN(is_used)
{
    r->value.b = options_of(r)->tls != NULL;
    return ST_OK;
}

SYS_FN(version)
{
    return text_or_null(r, tls_of(r)->version);
}

SYS_FN(cipher)
{
    return text_or_null(r, tls_of(r)->cipher);
}

SYS_FN(has_certificate)
{
    r->value.b = tls_of(r)->has_certificate;
    return ST_OK;
}

SYS_FN(serial)
{
    const ValueType numeric = value_type_of(OID_NUMERIC);
    if (!tls_of(r)->has_certificate) {
        return sys_null(r);
    }
    r->is_view = true;
    return type_in(r->fx, &numeric, str_from(tls_of(r)->serial), r->heap, &r->value.str);
}

SYS_FN(subject)
{
    return text_or_null(r, tls_of(r)->subject);
}

SYS_FN(issuer)
{
    return text_or_null(r, tls_of(r)->issuer);
}

/* *out_der is empty if the client has shown no certificate. */
static Status whole_certificate(SysRow *r, Str *out_der)
{
    *out_der = options_of(r)->certificate;
    if (out_der->len == 0 && tls_of(r)->has_certificate) {
        return err_set(r->cx->err, ST_FEATURE_NOT_SUPPORTED,
                       "%s is supported only on a direct connection with PostgreSQL's protocol", r->fx->call->fn->name);
    }
    return ST_OK;
}

static Status field_of(SysRow *r, CertificateName name)
{
    const Str wanted = sys_str(r, 0);
    Str der = {0};
    bool is_found = false;
    TRY(whole_certificate(r, &der));
    if (der.len == 0) {
        return sys_null(r);
    }
    const char *field = arena_strndup(r->cx->arena, wanted.p, wanted.len);
    if (field == NULL) {
        return ctx_nomem(r->cx, wanted.len);
    }
    TRY(certificate_field(der, name, field, r->cx->err, &r->text, &is_found));
    return is_found ? ST_OK : sys_null(r);
}

SYS_FN(subject_field)
{
    return field_of(r, CERTIFICATE_SUBJECT);
}

SYS_FN(issuer_field)
{
    return field_of(r, CERTIFICATE_ISSUER);
}

typedef struct Rows {
    FnCtx *fx;
    SrfState *state;
} Rows;

static Status add_extension(void *arg, Str name, Str value, bool is_critical)
{
    const Rows *rows = arg;
    const StrView texts[] = {strview_make(name.p, (uint32_t)name.len), strview_make(value.p, (uint32_t)value.len)};
    return srf_add(rows->fx, rows->state, (const void *[]){&texts[0], &texts[1], &is_critical});
}

static Status extension_rows(FnCtx *fx, SrfState *state, const void *const *values)
{
    SysRow r;
    Str der = {0};
    (void)values;
    TRY(sys_begin(fx, &r));
    TRY(whole_certificate(&r, &der));
    return der.len > 0 ? certificate_each_extension(der, add_extension, &(Rows){fx, state}, fx->cx->err) : ST_OK;
}

static Status register_sql(Ctx *cx, Engine *e)
{
    static const KernelDef kernels[] = {
        SYS("ssl_is_used", is_used, FN_READS_SESSION),
        SYS("ssl_version", version, FN_READS_SESSION),
        SYS("ssl_cipher", cipher, FN_READS_SESSION),
        SYS("ssl_client_cert_present", has_certificate, FN_READS_SESSION),
        SYS("ssl_client_serial", serial, FN_READS_SESSION),
        SYS("ssl_client_dn", subject, FN_READS_SESSION),
        SYS("ssl_issuer_dn", issuer, FN_READS_SESSION),
        SYS("ssl_client_dn_field", subject_field, FN_READS_SESSION),
        SYS("ssl_issuer_field", issuer_field, FN_READS_SESSION),
    };
    static const SrfDef srf = {
        .fn = EXTENSION_OID(EXTENSION_sslinfo, BLOCK_FUNCTIONS, 0), .rows = extension_rows, .flags = FN_READS_SESSION};
    registry_add_srfs(parts_registry(e), &srf, 1);
    return registry_add_kernels(parts_registry(e), kernels, ARRAY_LEN(kernels), cx->err);
}

const Contrib sslinfo_contrib = {.part.steps[STEP_REGISTER] = register_sql};
