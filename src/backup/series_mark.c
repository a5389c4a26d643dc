/*
 * backup/series_mark.c: see series_mark.h.
 */
#include "backup/series_mark.h"

#include "base/try.h"
#include "storage/archive/side_file.h"

Status series_mark(Ctx *cx, Vfs *directory)
{
    bool exists = false;
    TRY(vfs_exists(directory, SERIES_MARK_FILE, cx->err, &exists));
    return exists ? ST_OK : side_file_write(cx, directory, SERIES_MARK_FILE, STR_LIT(""));
}

Status series_refuse_absent(Ctx *cx, Str path)
{
    err_clear(cx->err);
    const Status st =
        err_set(cx->err, ST_FILE_NOT_FOUND,
                "backup directory \"%.*s\" is missing or empty, although it has had backups", (int)path.len, path.p);
    err_hint(cx->err,
             "Mount it. To begin anew, create the directory and an empty file \"" SERIES_MARK_FILE "\" in it.");
    return st;
}

Status series_require_mark(Ctx *cx, Vfs *directory, const Series *series)
{
    bool exists = false;
    TRY(vfs_exists(directory, SERIES_MARK_FILE, cx->err, &exists));
    return exists || series->n > 0 ? ST_OK : series_refuse_absent(cx, str_from(vfs_root(directory)));
}
