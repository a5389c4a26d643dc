/*
 * s3/libcurl.h: libcurl, loaded on first use. It needs some thirty libraries, which would delay every start of the
 * program.
 */
#ifndef RDB_S3_LIBCURL_H
#define RDB_S3_LIBCURL_H

#include <curl/curl.h>

#include "base/status.h"

/* clang-format off */
#define LIBCURL_FUNCTIONS(F) \
    F(global_init) F(slist_append) F(slist_free_all) \
    F(easy_init) F(easy_cleanup) F(easy_reset) F(easy_setopt) F(easy_getinfo) F(easy_header) F(easy_strerror) \
    F(multi_init) F(multi_cleanup) F(multi_add_handle) F(multi_remove_handle) F(multi_perform) F(multi_poll) \
    F(multi_info_read)
/* clang-format on */

typedef struct Libcurl {
#define POINTER_TO(name) typeof(curl_##name) *(name);
    LIBCURL_FUNCTIONS(POINTER_TO)
#undef POINTER_TO
} Libcurl;

/* Loads and initializes libcurl, and gives its functions. The library then stays loaded. Any thread may call it. */
STATUS libcurl_load(Error *err, Libcurl *out_curl);

#endif
