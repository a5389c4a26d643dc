/*
 * auth/hba_file.c: the text of the host rules' file.
 */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "auth/hba.h"
#include "base/check.h"
#include "base/text/text_file.h"
#include "os/file.h"
#include "os/process.h"

enum { RULES_BYTES_MAX = 16 << 20 };

bool hba_follows_cluster(Str data_directory, Str hba_file, Budget *budget)
{
    struct stat named, copy;
    StrBuf paths[2];
    if (hba_file.len == 0) {
        return true;
    }
    strbuf_init(&paths[0], budget);
    strbuf_init(&paths[1], budget);
    os_resolve_path(data_directory, hba_file, &paths[0]);
    os_resolve_path(data_directory, STR_LIT(HBA_CLUSTER_FILE), &paths[1]);
    const bool is_same = !paths[0].failed && !paths[1].failed && stat(paths[0].p, &named) == 0 &&
                         stat(paths[1].p, &copy) == 0 && named.st_dev == copy.st_dev && named.st_ino == copy.st_ino;
    strbuf_done(&paths[0]);
    strbuf_done(&paths[1]);
    return is_same;
}

void hba_locate(Str data_directory, Str hba_file, StrBuf *out)
{
    struct stat facts;
    ASSERT(out->len == 0);
    os_resolve_path(data_directory, hba_file.len > 0 ? hba_file : STR_LIT(HBA_CLUSTER_FILE), out);
    if (out->failed || !hba_follows_cluster(data_directory, hba_file, out->budget)) {
        return;
    }
    /* Rules that cannot be reached must not pass for no rules. */
    if (stat(out->p, &facts) == 0 ? facts.st_size == 0 : errno == ENOENT || errno == ENOTDIR) {
        strbuf_reset(out);
    }
}

Status hba_read(const char *path, Budget *budget, StrBuf *out, Error *err)
{
    Vfs *folder = NULL;
    File *f = NULL;
    uint64_t bytes = 0;
    char name[4096];
    if (strlen(path) >= sizeof name) {
        return err_set(err, ST_CONFIG_FILE_ERROR, "the path of the host rules is too long");
    }
    strcpy(name, path);
    char *slash = strrchr(name, '/');
    ASSERT(slash != NULL);
    *slash = '\0';
    Status st = vfs_open_dir(budget, slash != name ? name : "/", false, err, &folder);
    if (st == ST_OK) {
        st = vfs_open(folder, slash + 1, FILE_READONLY, err, &f);
    }
    if (st == ST_OK) {
        st = file_size(f, err, &bytes);
    }
    if (st == ST_OK && bytes > RULES_BYTES_MAX) {
        st = err_set(err, ST_CONFIG_FILE_ERROR, "file \"%s\" is too long for host rules", path);
    }
    if (st == ST_OK && !strbuf_reserve(out, bytes)) {
        st = err_set(err, ST_OUT_OF_MEMORY, NULL);
    }
    if (st == ST_OK && bytes > 0) {
        st = file_read(f, out->p, bytes, 0, err);
        out->len = bytes;
    }
    if (st == ST_OK) {
        st = text_file_decode(out, path, err);
    }
    if (f != NULL) {
        file_close(f);
    }
    if (folder != NULL) {
        vfs_free(folder);
    }
    return st;
}
