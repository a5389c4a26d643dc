/*
 * s3/libcurl.c: see libcurl.h. The dynamic linker remembers that the library is loaded, so this file keeps no state.
 */
#include "s3/libcurl.h"

#include <dlfcn.h>
#include <string.h>

#include "os/installed.h"

static const struct {
    const char *name;
    size_t offset;
} FUNCTIONS[] = {
#define ROW(name) {"curl_" #name, offsetof(Libcurl, name)},
    LIBCURL_FUNCTIONS(ROW)
#undef ROW
};

static Status refuse(Error *err)
{
    const Status st = err_set(err, ST_OBJECT_NOT_IN_PREREQUISITE_STATE,
                              "could not load libcurl, which s3:// addresses need: %s", dlerror());
    err_hint(err, "Install libcurl 7.85 or later.");
    return st;
}

Status libcurl_load(Error *err, Libcurl *out_curl)
{
    char own[PATH_MAX];
    Libcurl curl;
    void *library = dlopen(os_installed_path("libcurl-rustdb.so.4", own) ? own : "libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    for (size_t i = 0; i < ARRAY_LEN(FUNCTIONS); i++) {
        void *symbol = library != NULL ? dlsym(library, FUNCTIONS[i].name) : NULL;
        if (symbol == NULL) {
            return refuse(err);
        }
        memcpy((char *)&curl + FUNCTIONS[i].offset, (const void *)&symbol, sizeof symbol);
    }
    const CURLcode code = curl.global_init(CURL_GLOBAL_DEFAULT);
    if (code != CURLE_OK) {
        return err_set(err, ST_SYSTEM_ERROR, "could not start libcurl: %s", curl.easy_strerror(code));
    }
    *out_curl = curl;
    return ST_OK;
}
