/*
 * s3/s3_int.h: what the files of this folder share. See README.md.
 */
#ifndef RDB_S3_S3_INT_H
#define RDB_S3_S3_INT_H

#include <time.h>

#include "base/try.h"
#include "os/thread.h"
#include "s3/libcurl.h"
#include "s3/s3.h"

/* ---- client.c ---- */

/* The multi handle keeps the TCP connection between requests. */
typedef struct S3Connection {
    CURL *easy;
    CURLM *multi;
    struct S3Connection *next;
} S3Connection;

/* Where a request names its bucket. The certificate of AWS does not cover a bucket with a dot. */
typedef enum S3Addressing { S3_IN_PATH, S3_IN_HOST, S3_IN_HOST_IF_PLAIN } S3Addressing;

struct S3Client {
    Budget *budget;
    Libcurl curl;
    Arena texts;
    const char *scheme, *host, *path; /* of the endpoint; `host` has the port, and `path` no slash at its end */
    const char *region, *credentials_file, *ca_file;     /* "" = no file */
    const char *storage_class, *encryption, *kms_key_id; /* "" = the bucket's default */
    S3Addressing addressing;
    unsigned attempts;
    _Atomic uint32_t owners;
    Mutex mutex; /* RANK_LEAF: `idle` */
    S3Connection *idle;
};

/* Adds a reference to the client and returns it. It then needs one more s3_client_free. */
S3Client *s3_client_share(S3Client *client);
/* Takes an idle connection from the client, or creates a new one. */
STATUS s3_connection_take(Ctx *cx, S3Client *client, S3Connection **out_connection);
/* Gives a connection back to the client for reuse. */
void s3_connection_return(S3Client *client, S3Connection *connection);
/* Returns the value of an environment variable, or an empty string if it is not set. */
Str s3_variable(const char *name);

/* ---- address.c ---- */

typedef struct S3Address {
    Str bucket, key;
} S3Address;

/* Splits an s3:// address into bucket and key, which point into `text`. Fails with 22023 if it is invalid. */
STATUS s3_address_parse(const char *text, Error *err, S3Address *out_address);
/* Returns whether `text` has only ASCII letters, digits and characters of `others`. */
bool s3_is_made_of(Str text, const char *others);
/* Appends the text with the percent escapes that a signature asks for. */
void s3_escape(Str text, bool keeps_slashes, StrBuf *out);

/* ---- credentials.c ---- */

typedef struct S3Credentials {
    char id[256], secret[256], token[8192]; /* without an id, requests are not signed */
} S3Credentials;

/*
 * Reads the credentials from `file` or, if that is "", from the environment's keys, $AWS_SHARED_CREDENTIALS_FILE or
 * ~/.aws/credentials. Without any, the id is empty. Each request reads them anew, so that a rotation takes effect at
 * once.
 */
STATUS s3_credentials_read(Ctx *cx, const char *file, S3Credentials *out_credentials);

/* ---- signature.c ---- */

typedef struct S3Signing {
    const char *method, *host, *path, *query; /* as they are sent */
    Str body;
    const char *region;
    time_t time;
    const char *encryption, *kms_key_id, *storage_class; /* values of headers; NULL or "" = none */
} S3Signing;

/*
 * Appends the headers, each followed by a zero byte. If the credentials have an id, the last is of Signature Version 4.
 */
STATUS s3_sign(Ctx *cx, const S3Signing *s, const S3Credentials *credentials, StrBuf *io_headers);

/* Appends the header Content-MD5 likewise, which a bucket with Object Lock requires. */
void s3_add_checksum(Str body, StrBuf *io_headers);

/* ---- answer.c ---- */

typedef struct S3Element S3Element; /* of an XML document; all functions take NULL */

/* Parses an XML document and returns its root, or NULL if the text is not well-formed or has a document type. */
S3Element *s3_xml_parse(Str text);
/* Frees the document that `root` belongs to. */
void s3_xml_free(S3Element *root);
/* Returns whether the element is called `name`. */
bool s3_xml_is(const S3Element *element, const char *name);
/* Returns the first child called `name` that follows `after`, which may be NULL. Returns NULL if there is none. */
const S3Element *s3_xml_child(const S3Element *parent, const char *name, const S3Element *after);
/* Returns the text of the first child called `name`, or "" if there is none. */
const char *s3_xml_text(const S3Element *parent, const char *name);
/* Keeps an entity tag without its quotes, or "" if it could not be sent back as it is. */
void s3_etag_keep(const char *text, char out_etag[S3_ETAG_BYTES]);

/* ---- request.c ---- */

enum { S3_PARAMETERS_MAX = 6 };

typedef struct S3Request {
    const char *method, *address;
    const char *action; /* for errors: "could not ACTION ADDRESS" */
    bool is_for_bucket; /* the key is not sent */
    struct {
        const char *name, *value; /* one without a value is left out */
    } query[S3_PARAMETERS_MAX];   /* sorted by name */
    Str body;
    char *range; /* gets `range_bytes` of the object, from `range_offset` on */
    uint64_t range_offset;
    size_t range_bytes;
    const char *answer_name; /* of the XML document that means success; NULL = none is expected */
    bool is_cleanup;         /* one short attempt */
    bool may_be_missing;     /* 404 is a success */
    bool creates_object, is_small_object;

    /* Results. */
    S3Object object;   /* from the headers */
    S3Element *answer; /* the caller frees it */
    bool has_size, was_repeated;
} S3Request;

/* Sends one request, with retries, and stores its results in *io_request. */
STATUS s3_request(Ctx *cx, S3Client *client, S3Request *io_request);
/*
 * Sends up to S3_BATCH_MAX requests without an `answer_name`, whose first attempts run at once. Returns the first
 * failure.
 */
STATUS s3_request_batch(Ctx *cx, S3Client *client, S3Request *io_requests, size_t n);
/* Fails with 58030 and the message "could not ACTION ADDRESS: cause". */
Status s3_request_failed(Ctx *cx, const S3Request *request, const char *cause);

#endif
