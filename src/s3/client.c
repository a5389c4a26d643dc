/*
 * s3/client.c: a client's configuration, and its pool of connections.
 */
#include <stdlib.h>

#include "os/process.h"
#include "s3/s3_int.h"
#include "settings/value.h"

enum { TEXTS_BYTES = 512, ATTEMPTS = 8 };

/* ---- configuration ---- */

Str s3_variable(const char *name)
{
    const char *value = secure_getenv(name);
    return str_from(value != NULL ? value : "");
}

static Str either(Str first, Str second)
{
    return first.len > 0 ? first : second;
}

S3Config s3_config_of_settings(ServerSettings *settings, const char *data_directory)
{
    return (S3Config){.endpoint = server_setting(settings, SETTING_s3_endpoint).s,
                      .region = server_setting(settings, SETTING_s3_region).s,
                      .credentials_file = server_setting(settings, SETTING_s3_credentials_file).s,
                      .ca_file = server_setting(settings, SETTING_s3_ca_file).s,
                      .addressing_style = server_setting(settings, SETTING_s3_addressing_style).s,
                      .storage_class = server_setting(settings, SETTING_s3_storage_class).s,
                      .encryption = server_setting(settings, SETTING_s3_server_side_encryption).s,
                      .kms_key_id = server_setting(settings, SETTING_s3_sse_kms_key_id).s,
                      .directory = str_from(data_directory)};
}

static Status keep(Ctx *cx, S3Client *c, Str text, const char **out_copy)
{
    *out_copy = text.len > 0 ? arena_strndup(&c->texts, text.p, text.len) : "";
    return *out_copy != NULL ? ST_OK : ctx_nomem(cx, text.len);
}

static Status keep_path(Ctx *cx, S3Client *c, Str directory, Str name, const char **out_path)
{
    StrBuf path;
    strbuf_init(&path, cx->budget);
    os_resolve_path(either(directory, STR_LIT(".")), name, &path);
    const Status st = path.failed ? ctx_nomem(cx, name.len) : keep(cx, c, strbuf_str(&path), out_path);
    strbuf_done(&path);
    return st;
}

static Status use_aws(Ctx *cx, S3Client *c)
{
    c->addressing = S3_IN_HOST_IF_PLAIN;
    c->scheme = "https://";
    c->path = "";
    c->host =
        arena_printf(&c->texts, "s3.%s.amazonaws.com%s", c->region, strncmp(c->region, "cn-", 3) == 0 ? ".cn" : "");
    return c->host != NULL ? ST_OK : ctx_nomem(cx, TEXTS_BYTES);
}

static Status use_endpoint(Ctx *cx, S3Client *c, Str endpoint)
{
    const char *url = "";
    while (endpoint.len > 0 && endpoint.p[endpoint.len - 1] == '/') {
        endpoint.len--;
    }
    TRY(keep(cx, c, endpoint, &url));
    c->scheme = strncmp(url, "http:", strlen("http:")) == 0 ? "http://" : "https://";
    const char *rest = strncmp(url, c->scheme, strlen(c->scheme)) == 0 ? url + strlen(c->scheme) : "";
    const Str host = {rest, strcspn(rest, "/")};
    c->path = rest + host.len;
    if (host.len == 0 || !s3_is_made_of(host, "-._:[]") || !s3_is_made_of(str_from(c->path), "-._~/")) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE,
                       "the S3 endpoint must be a URL such as https://host:port, without credentials");
    }
    return keep(cx, c, host, &c->host);
}

/* The value of a variable must be one that its setting takes. */
static Status keep_option(Ctx *cx, S3Client *c, SettingId id, Str given, const char *variable, const char **out_value)
{
    Str value = either(given, s3_variable(variable));
    StrBuf canonical;
    strbuf_init(&canonical, cx->budget);
    Status st = setting_check(&setting_defs[id], &value, &canonical, cx->err);
    st = st == ST_OK ? keep(cx, c, value, out_value) : st;
    strbuf_done(&canonical);
    return st;
}

static Status keep_options(Ctx *cx, S3Client *c, const S3Config *config)
{
    const char *style = "";
    TRY(keep_option(cx, c, SETTING_s3_addressing_style, config->addressing_style, "RUSTDB_S3_ADDRESSING_STYLE",
                    &style));
    TRY(keep_option(cx, c, SETTING_s3_storage_class, config->storage_class, "RUSTDB_S3_STORAGE_CLASS",
                    &c->storage_class));
    TRY(keep_option(cx, c, SETTING_s3_server_side_encryption, config->encryption, "RUSTDB_S3_SERVER_SIDE_ENCRYPTION",
                    &c->encryption));
    TRY(keep_option(cx, c, SETTING_s3_sse_kms_key_id, config->kms_key_id, "RUSTDB_S3_SSE_KMS_KEY_ID", &c->kms_key_id));
    if (style[0] != '\0') {
        c->addressing = strcmp(style, "path") == 0 ? S3_IN_PATH : S3_IN_HOST;
    }
    if (c->kms_key_id[0] != '\0' && c->encryption[0] == '\0') {
        c->encryption = "aws:kms";
    }
    return ST_OK;
}

static Status configure(Ctx *cx, S3Client *c, const S3Config *config)
{
    const Str endpoint =
        either(config->endpoint, either(s3_variable("AWS_ENDPOINT_URL_S3"), s3_variable("AWS_ENDPOINT_URL")));
    const Str region = either(config->region, either(s3_variable("AWS_REGION"), s3_variable("AWS_DEFAULT_REGION")));
    if (!s3_is_made_of(region, "-_")) {
        return err_set(cx->err, ST_INVALID_PARAMETER_VALUE, "the S3 region must be a name such as eu-west-1");
    }
    c->attempts = config->tries_twice ? 2 : ATTEMPTS;
    TRY(keep(cx, c, either(region, STR_LIT("us-east-1")), &c->region));
    TRY(keep_path(cx, c, config->directory, config->credentials_file, &c->credentials_file));
    TRY(keep_path(cx, c, config->directory, either(config->ca_file, s3_variable("AWS_CA_BUNDLE")), &c->ca_file));
    TRY(endpoint.len > 0 ? use_endpoint(cx, c, endpoint) : use_aws(cx, c));
    TRY(keep_options(cx, c, config));
    return libcurl_load(cx->err, &c->curl);
}

/* ---- connections: as many as threads have used at once ---- */

static void connection_free(S3Client *c, S3Connection *connection)
{
    c->curl.easy_cleanup(connection->easy);
    (void)c->curl.multi_cleanup(connection->multi);
    mem_free(c->budget, connection, sizeof *connection);
}

static S3Connection *connection_new(S3Client *c)
{
    S3Connection *connection = mem_alloc(c->budget, sizeof *connection);
    if (connection == NULL) {
        return NULL;
    }
    *connection = (S3Connection){.easy = c->curl.easy_init(), .multi = c->curl.multi_init()};
    if (connection->easy == NULL || connection->multi == NULL) {
        connection_free(c, connection);
        return NULL;
    }
    return connection;
}

Status s3_connection_take(Ctx *cx, S3Client *client, S3Connection **out_connection)
{
    mutex_lock(&client->mutex);
    S3Connection *idle = client->idle;
    client->idle = idle != NULL ? idle->next : NULL;
    mutex_unlock(&client->mutex);
    *out_connection = idle != NULL ? idle : connection_new(client);
    return *out_connection != NULL ? ST_OK : ctx_nomem(cx, sizeof *idle);
}

void s3_connection_return(S3Client *client, S3Connection *connection)
{
    mutex_lock(&client->mutex);
    connection->next = client->idle;
    client->idle = connection;
    mutex_unlock(&client->mutex);
}

/* ---- beginning and end ---- */

Status s3_client_new(Ctx *cx, const S3Config *config, S3Client **out_client)
{
    S3Client *c = mem_alloc0(cx->budget, sizeof *c);
    if (c == NULL) {
        return ctx_nomem(cx, sizeof *c);
    }
    c->budget = cx->budget;
    atomic_init(&c->owners, 1);
    arena_init(&c->texts, cx->budget, TEXTS_BYTES);
    mutex_init(&c->mutex, RANK_LEAF);
    const Status st = configure(cx, c, config);
    if (st != ST_OK) {
        s3_client_free(c);
        return st;
    }
    *out_client = c;
    return ST_OK;
}

S3Client *s3_client_share(S3Client *client)
{
    atomic_fetch_add(&client->owners, 1);
    return client;
}

void s3_client_free(S3Client *client)
{
    if (client == NULL || atomic_fetch_sub(&client->owners, 1) > 1) {
        return;
    }
    while (client->idle != NULL) {
        S3Connection *connection = client->idle;
        client->idle = connection->next;
        connection_free(client, connection);
    }
    mutex_done(&client->mutex);
    arena_done(&client->texts);
    mem_free(client->budget, client, sizeof *client);
}
