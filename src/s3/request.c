/*
 * s3/request.c: a request: its URL and headers, its attempts, and what their outcomes mean.
 */
#include <inttypes.h>
#include <stdio.h>

#include "s3/s3_int.h"

enum {
    ANSWER_BYTES_MAX = 16 << 20,
    TRANSFER_BUFFER_BYTES = 256 << 10,
    INTERRUPT_LOOK_MS = 50,
    CONNECT_S = 10,
    STALL_US = 30 * 1000 * 1000, /* without a byte */
    ATTEMPT_S_MAX = 3600,
    CLEANUP_S = 2,
    FIRST_PAUSE_US = 100 * 1000,
    REPEAT_US_MAX = 60 * 1000 * 1000, /* after the first failure */
    WORD_BYTES_MAX = 64,
};
enum {
    HTTP_OK = 200,
    HTTP_PARTIAL = 206,
    HTTP_UNAUTHORIZED = 401,
    HTTP_FORBIDDEN = 403,
    HTTP_NOT_FOUND = 404,
    HTTP_TIMEOUT = 408,
    HTTP_TOO_MANY = 429,
    HTTP_NOT_IMPLEMENTED = 501
};

typedef struct Call {
    Ctx *cx;
    S3Client *client;
    const Libcurl *curl;
    S3Connection *connection;
    S3Request *request;
    StrBuf host, path, query, url;
    bool accepts_gzip;

    /* Of the present attempt. */
    bool is_signed, is_running;
    CURLcode code;
    StrBuf headers, answer;
    struct curl_slist *header_list;
    int64_t moved_bytes, moved_us; /* in both directions; when that count has last changed */
    size_t range_done;
    char cause[CURL_ERROR_SIZE];
    S3Element *document;
} Call;

Status s3_request_failed(Ctx *cx, const S3Request *request, const char *cause)
{
    return err_set(cx->err, ST_IO_ERROR, "could not %s \"%s\": %s", request->action, request->address, cause);
}

/* ---- what is sent ---- */

static bool is_in_host(const S3Client *client, Str bucket)
{
    return client->addressing == S3_IN_HOST ||
           (client->addressing == S3_IN_HOST_IF_PLAIN &&
            strspn(bucket.p, "abcdefghijklmnopqrstuvwxyz0123456789-") == bucket.len);
}

static void write_query(const S3Request *r, StrBuf *out)
{
    for (size_t i = 0; i < S3_PARAMETERS_MAX && r->query[i].name != NULL; i++) {
        ASSERT(i == 0 || strcmp(r->query[i - 1].name, r->query[i].name) < 0);
        if (r->query[i].value != NULL) {
            strbuf_printf(out, "%s%s=", out->len > 0 ? "&" : "", r->query[i].name);
            s3_escape(str_from(r->query[i].value), false, out);
        }
    }
}

static Status make_url(Call *c)
{
    const S3Request *r = c->request;
    S3Address a = {0};
    TRY(s3_address_parse(r->address, c->cx->err, &a));
    if (a.key.len == 0 && !r->is_for_bucket) {
        return err_set(c->cx->err, ST_INVALID_PARAMETER_VALUE, "address \"%s\" names a bucket, not an object",
                       r->address);
    }
    strbuf_puts(&c->path, c->client->path);
    if (is_in_host(c->client, a.bucket)) {
        strbuf_printf(&c->host, "%.*s.", (int)a.bucket.len, a.bucket.p);
    } else {
        strbuf_printf(&c->path, "/%.*s", (int)a.bucket.len, a.bucket.p);
    }
    strbuf_puts(&c->host, c->client->host);
    strbuf_puts(&c->path, r->is_for_bucket && !is_in_host(c->client, a.bucket) ? "" : "/");
    s3_escape(r->is_for_bucket ? STR_LIT("") : a.key, true, &c->path);
    write_query(r, &c->query);
    strbuf_printf(&c->url, "%s%s%s%s%s", c->client->scheme, c->host.p, c->path.p, c->query.len > 0 ? "?" : "",
                  c->query.p);
    return c->host.failed || c->path.failed || c->query.failed || c->url.failed ? ctx_nomem(c->cx, c->url.len) : ST_OK;
}

static Status add_signature(Call *c)
{
    const S3Request *r = c->request;
    S3Signing signing = {r->method, c->host.p, c->path.p, c->query.p, r->body, c->client->region, .time = time(NULL)};
    if (r->creates_object) {
        signing.encryption = c->client->encryption;
        signing.kms_key_id = c->client->kms_key_id;
        signing.storage_class = r->is_small_object ? NULL : c->client->storage_class;
    }
    S3Credentials credentials;
    Status st = s3_credentials_read(c->cx, c->client->credentials_file, &credentials);
    c->is_signed = st == ST_OK && credentials.id[0] != '\0';
    if (st == ST_OK) {
        st = s3_sign(c->cx, &signing, &credentials, &c->headers);
    }
    explicit_bzero(&credentials, sizeof credentials);
    return st;
}

static bool has_body(const S3Request *r)
{
    return strcmp(r->method, "PUT") == 0 || strcmp(r->method, "POST") == 0;
}

static Status make_headers(Call *c)
{
    const S3Request *r = c->request;
    TRY(add_signature(c));
    if (r->range != NULL) {
        strbuf_printf(&c->headers, "range: bytes=%" PRIu64 "-%" PRIu64 "%c", r->range_offset,
                      r->range_offset + r->range_bytes - 1, '\0');
    }
    if (has_body(r)) {
        strbuf_printf(&c->headers, "content-type: application/octet-stream%c", '\0');
    }
    if (strcmp(r->method, "PUT") == 0) {
        s3_add_checksum(r->body, &c->headers);
    }
    if (c->accepts_gzip) {
        strbuf_printf(&c->headers, "accept-encoding: gzip%c", '\0');
    }
    TRY(c->headers.failed ? ctx_nomem(c->cx, c->headers.len) : ST_OK);
    for (const char *line = c->headers.p; line < c->headers.p + c->headers.len; line += strlen(line) + 1) {
        struct curl_slist *longer = c->curl->slist_append(c->header_list, line);
        TRY(longer != NULL ? ST_OK : ctx_nomem(c->cx, strlen(line)));
        c->header_list = longer;
    }
    return ST_OK;
}

/* ---- what comes back ---- */

static long http_status(const Call *c)
{
    long status = 0;
    (void)c->curl->easy_getinfo(c->connection->easy, CURLINFO_RESPONSE_CODE, &status);
    return status;
}

static const char *header(const Call *c, const char *name)
{
    struct curl_header *found = NULL;
    return c->curl->easy_header(c->connection->easy, name, 0, CURLH_HEADER, -1, &found) == CURLHE_OK ? found->value
                                                                                                     : "";
}

static curl_off_t count_of(const Call *c, CURLINFO what)
{
    curl_off_t count = -1;
    (void)c->curl->easy_getinfo(c->connection->easy, what, &count);
    return count;
}

/* CURLOPT_WRITEFUNCTION. Returning 0 ends the transfer. */
static size_t receive(const char *bytes, size_t size, size_t n, void *arg)
{
    Call *c = arg;
    const S3Request *r = c->request;
    const long status = http_status(c);
    const size_t len = size * n;
    if (r->range == NULL || status / 100 != 2) {
        strbuf_append(&c->answer, bytes, len);
        return c->answer.failed || c->answer.len > ANSWER_BYTES_MAX ? 0 : len;
    }
    if ((status != HTTP_PARTIAL && r->range_offset != 0) || len > r->range_bytes - c->range_done) {
        return 0;
    }
    memcpy(r->range + c->range_done, bytes, len);
    c->range_done += len;
    return len;
}

/* ---- an attempt ---- */

/* Redirections are not followed (S2). */
static bool set_options(Call *c)
{
    const S3Request *r = c->request;
    const struct {
        CURLoption option;
        long value;
    } numbers[] = {{CURLOPT_NOSIGNAL, 1},
                   {CURLOPT_HTTP_VERSION, CURL_HTTP_VERSION_1_1},
                   {CURLOPT_NOBODY, strcmp(r->method, "HEAD") == 0},
                   {CURLOPT_CONNECTTIMEOUT, CONNECT_S},
                   {CURLOPT_TIMEOUT, r->is_cleanup ? CLEANUP_S : ATTEMPT_S_MAX},
                   {CURLOPT_BUFFERSIZE, TRANSFER_BUFFER_BYTES},
                   {CURLOPT_POSTFIELDSIZE, (long)r->body.len}};
    const struct {
        CURLoption option;
        const void *value; /* NULL = the default */
    } pointers[] = {{CURLOPT_URL, c->url.p},
                    {CURLOPT_CUSTOMREQUEST, r->method},
                    {CURLOPT_HTTPHEADER, c->header_list},
                    {CURLOPT_USERAGENT, "rustdb"},
                    {CURLOPT_ERRORBUFFER, c->cause},
                    {CURLOPT_WRITEDATA, c},
                    {CURLOPT_CAINFO, c->client->ca_file[0] != '\0' ? c->client->ca_file : NULL},
                    {CURLOPT_POSTFIELDS, r->body.len > 0 ? r->body.p
                                         : has_body(r)   ? ""
                                                         : NULL}};
    CURL *easy = c->connection->easy;
    bool is_set = c->curl->easy_setopt(easy, CURLOPT_WRITEFUNCTION, receive) == CURLE_OK;
    for (size_t i = 0; is_set && i < ARRAY_LEN(numbers); i++) {
        is_set = c->curl->easy_setopt(easy, numbers[i].option, numbers[i].value) == CURLE_OK;
    }
    for (size_t i = 0; is_set && i < ARRAY_LEN(pointers); i++) {
        is_set =
            pointers[i].value == NULL || c->curl->easy_setopt(easy, pointers[i].option, pointers[i].value) == CURLE_OK;
    }
    return is_set;
}

/* The speed limit of libcurl is an average, which the few blanks of a slow completion do not reach. */
static bool has_stalled(Call *c)
{
    const int64_t bytes =
        count_of(c, CURLINFO_SIZE_DOWNLOAD_T) + count_of(c, CURLINFO_SIZE_UPLOAD_T) + (http_status(c) != 0);
    if (bytes != c->moved_bytes) {
        c->moved_bytes = bytes;
        c->moved_us = os_monotonic_us();
    }
    return os_monotonic_us() - c->moved_us > STALL_US;
}

static void end_transfer(Call *c, CURLcode code)
{
    c->code = c->is_running ? code : c->code;
    c->is_running = false;
}

/* Returns whether any transfer still runs. */
static bool note_ends(CURLM *multi, Call *calls, size_t n)
{
    bool any_runs = false;
    int queued = 0;
    for (const CURLMsg *message; (message = calls->curl->multi_info_read(multi, &queued)) != NULL;) {
        for (Call *c = calls; c < calls + n; c++) {
            if (c->connection->easy == message->easy_handle) {
                end_transfer(c, message->data.result);
            }
        }
    }
    for (Call *c = calls; c < calls + n; c++) {
        if (c->is_running && has_stalled(c)) {
            end_transfer(c, CURLE_OPERATION_TIMEDOUT);
        }
        any_runs |= c->is_running;
    }
    return any_runs;
}

static Status transfer(CURLM *multi, Call *calls, size_t n)
{
    const Libcurl *curl = calls->curl;
    int running = 0;
    for (Call *c = calls; c < calls + n; c++) {
        TRY(make_headers(c));
        if (!set_options(c) || curl->multi_add_handle(multi, c->connection->easy) != CURLM_OK) {
            return s3_request_failed(c->cx, c->request, "libcurl has refused the request");
        }
        c->is_running = true;
        c->moved_us = os_monotonic_us();
    }
    while (curl->multi_perform(multi, &running) == CURLM_OK && note_ends(multi, calls, n) &&
           curl->multi_poll(multi, NULL, 0, INTERRUPT_LOOK_MS, NULL) == CURLM_OK) {
        TRY(ctx_interrupted(calls->cx));
    }
    return ST_OK;
}

static void forget_attempt(Call *c)
{
    c->curl->easy_reset(c->connection->easy);
    c->curl->slist_free_all(c->header_list);
    s3_xml_free(c->document);
    strbuf_reset(&c->headers);
    strbuf_reset(&c->answer);
    c->header_list = NULL;
    c->document = NULL;
    c->range_done = 0;
    c->cause[0] = '\0';
}

/* One attempt of each call, all at once. Fails only for a cause on this side. */
static Status attempt(Call *calls, size_t n)
{
    CURLM *multi = calls->connection->multi;
    TRY(ctx_interrupted(calls->cx));
    const Status st = transfer(multi, calls, n);
    for (Call *c = calls; c < calls + n; c++) {
        end_transfer(c, CURLE_FAILED_INIT);
        (void)c->curl->multi_remove_handle(multi, c->connection->easy);
    }
    TRY(st);
    for (Call *c = calls; c < calls + n; c++) {
        TRY(c->answer.failed ? ctx_nomem(c->cx, c->answer.len) : ST_OK);
        c->document = c->code == CURLE_OK ? s3_xml_parse(strbuf_str(&c->answer)) : NULL;
    }
    return ST_OK;
}

/* ---- its outcome ---- */

/* The completion of an upload can fail after the status 200 has been sent. */
static bool has_succeeded(const Call *c)
{
    const S3Request *r = c->request;
    const bool is_good = http_status(c) / 100 == 2 || (r->may_be_missing && http_status(c) == HTTP_NOT_FOUND);
    return c->code == CURLE_OK && is_good && c->range_done == r->range_bytes &&
           (r->answer_name == NULL || s3_xml_is(c->document, r->answer_name));
}

/*
 * Google Cloud Storage unpacks a compressed object unless the client accepts gzip. It then sends no size, and ignores the range.
 * The first attempt does not accept gzip, since other services would compress what is stored plain.
 */
static bool is_unpacked(const Call *c)
{
    return !c->accepts_gzip && http_status(c) == HTTP_OK && count_of(c, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T) < 0 &&
           (strcmp(c->request->method, "HEAD") == 0 || (c->request->range != NULL && !has_succeeded(c)));
}

static bool may_pass(const Call *c)
{
    const long status = http_status(c);
    if (c->code != CURLE_OK) {
        return c->code != CURLE_PEER_FAILED_VERIFICATION && c->code != CURLE_SSL_CACERT_BADFILE &&
               c->code != CURLE_URL_MALFORMAT && c->code != CURLE_WRITE_ERROR && c->code != CURLE_UNSUPPORTED_PROTOCOL;
    }
    return (status / 100 == 5 && status != HTTP_NOT_IMPLEMENTED) || status == HTTP_TIMEOUT || status == HTTP_TOO_MANY ||
           (status == HTTP_OK && s3_xml_is(c->document, "Error")) ||
           strcmp(s3_xml_text(c->document, "Code"), "RequestTimeout") == 0;
}

/* Of the service's own texts only single words are shown: its messages can quote the credentials (S1). */
static const char *word_or_nothing(const char *text)
{
    return strlen(text) <= WORD_BYTES_MAX && s3_is_made_of(str_from(text), "-.") ? text : "";
}

/* The services have no common code for it, and some name the lock only in the message. */
static bool is_locked(const Call *c)
{
    static const char *const signs[] = {"ObjectLocked", "RetentionPolicyNotMet", "protected by object lock",
                                        "WORM protected"};
    for (size_t i = 0; i < ARRAY_LEN(signs); i++) {
        if (strcasestr(s3_xml_text(c->document, "Code"), signs[i]) != NULL ||
            strcasestr(s3_xml_text(c->document, "Message"), signs[i]) != NULL) {
            return true;
        }
    }
    return false;
}

static Status report_refusal(const Call *c)
{
    const long status = http_status(c);
    const char *code = word_or_nothing(s3_xml_text(c->document, "Code")),
               *region = word_or_nothing(header(c, "x-amz-bucket-region"));
    const bool is_denied = status == HTTP_UNAUTHORIZED || status == HTTP_FORBIDDEN;
    const Status st = strcmp(code, "InvalidObjectState") == 0 ? S3_COLD
                      : is_locked(c)                          ? S3_LOCKED
                      : is_denied                             ? ST_INSUFFICIENT_PRIVILEGE
                      : status == HTTP_NOT_FOUND              ? ST_FILE_NOT_FOUND
                                                              : ST_IO_ERROR;
    const char *cause = code[0] != '\0'            ? code
                        : is_denied                ? "access denied"
                        : status == HTTP_NOT_FOUND ? "no such object"
                                                   : "unexpected answer";
    (void)err_set(c->cx->err, st, "could not %s \"%s\": %s (HTTP %ld)", c->request->action, c->request->address, cause,
                  status);
    if (st == S3_COLD) {
        err_hint(c->cx->err, "The object is in cold storage. Have the service restore it first.");
    } else if (region[0] != '\0' && strcmp(region, c->client->region) != 0) {
        err_hint(c->cx->err, "The bucket is in region %s. Set AWS_REGION, or s3_region in a server.", region);
    } else if (is_denied && !c->is_signed) {
        err_hint(c->cx->err, "Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or s3_credentials_file in a server.");
    }
    return st;
}

static Status report_failure(const Call *c)
{
    if (c->code == CURLE_OK || c->code == CURLE_WRITE_ERROR) {
        return report_refusal(c);
    }
    return s3_request_failed(c->cx, c->request, c->cause[0] != '\0' ? c->cause : c->curl->easy_strerror(c->code));
}

static void take_results(Call *c)
{
    S3Request *r = c->request;
    const curl_off_t bytes = count_of(c, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T);
    r->has_size = bytes >= 0;
    r->object.bytes = bytes > 0 ? (uint64_t)bytes : 0;
    s3_etag_keep(header(c, "etag"), r->object.etag);
    if (r->answer_name != NULL) {
        r->answer = c->document;
        c->document = NULL;
    }
}

/* ---- repeating ---- */

/* The pause doubles. Its second half is random, so that clients which have failed together do not return together. */
static Status pause_after(Ctx *cx, unsigned failures)
{
    const int64_t half_us = (int64_t)FIRST_PAUSE_US / 2 << (failures - 1);
    uint32_t chance = 0;
    os_random_bytes(&chance, sizeof chance);
    for (const int64_t until_us = os_monotonic_us() + half_us + chance % half_us; os_monotonic_us() < until_us;) {
        os_sleep_us(INTERRUPT_LOOK_MS * INT64_C(1000));
        TRY(ctx_interrupted(cx));
    }
    return ST_OK;
}

/* The first attempt has ended. */
static Status repeat_until_done(Call *c)
{
    const int64_t until_us = os_monotonic_us() + REPEAT_US_MAX;
    for (unsigned failures = 0; !has_succeeded(c) || is_unpacked(c);) {
        if (is_unpacked(c)) {
            c->accepts_gzip = true;
        } else if (!may_pass(c) || c->request->is_cleanup || ++failures == c->client->attempts ||
                   os_monotonic_us() > until_us) {
            return report_failure(c);
        } else {
            c->request->was_repeated = true;
            TRY(pause_after(c->cx, failures));
        }
        forget_attempt(c);
        TRY(attempt(c, 1));
    }
    take_results(c);
    return ST_OK;
}

static Status run(Call *calls, size_t n)
{
    for (Call *c = calls; c < calls + n; c++) {
        TRY(s3_connection_take(c->cx, c->client, &c->connection));
        TRY(make_url(c));
    }
    TRY(n > 0 ? attempt(calls, n) : ST_OK);
    for (Call *c = calls; c < calls + n; c++) {
        TRY(repeat_until_done(c));
    }
    return ST_OK;
}

static void call_init(Call *c, Ctx *cx, S3Client *client, S3Request *request)
{
    StrBuf *const buffers[] = {&c->host, &c->path, &c->query, &c->url, &c->headers, &c->answer};
    ASSERT((request->range != NULL) == (request->range_bytes > 0));
    *c = (Call){.cx = cx, .client = client, .curl = &client->curl, .request = request};
    for (size_t i = 0; i < ARRAY_LEN(buffers); i++) {
        strbuf_init(buffers[i], cx->budget);
    }
}

static void call_done(Call *c)
{
    StrBuf *const buffers[] = {&c->host, &c->path, &c->query, &c->url, &c->headers, &c->answer};
    if (c->connection != NULL) {
        forget_attempt(c);
        s3_connection_return(c->client, c->connection);
    }
    for (size_t i = 0; i < ARRAY_LEN(buffers); i++) {
        strbuf_done(buffers[i]);
    }
}

Status s3_request_batch(Ctx *cx, S3Client *client, S3Request *io_requests, size_t n)
{
    Call calls[S3_BATCH_MAX];
    ASSERT(n <= S3_BATCH_MAX);
    for (size_t i = 0; i < n; i++) {
        call_init(&calls[i], cx, client, &io_requests[i]);
    }
    ctx_wait_begin(cx, WAIT_NONE);
    const Status st = run(calls, n);
    ctx_wait_end(cx);
    for (size_t i = n; i-- > 0;) { /* the first has the TCP connections of all, and is thus taken first again */
        call_done(&calls[i]);
    }
    return st;
}

Status s3_request(Ctx *cx, S3Client *client, S3Request *io_request)
{
    return s3_request_batch(cx, client, io_request, 1);
}
