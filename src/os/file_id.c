/*
 * os/file_id.c: see file_id.h.
 */
#include "os/file_id.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

Status os_file_id(const char *path, Error *err, OsFileId *out_id)
{
    struct stat s;
    if (stat(path, &s) != 0) {
        char text[128];
        return err_set(err, ST_IO_ERROR, "could not stat \"%s\": %s", path, strerror_r(errno, text, sizeof text));
    }
    *out_id = (OsFileId){s.st_dev, s.st_ino};
    return ST_OK;
}
