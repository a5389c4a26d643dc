/*
 * import/container/zip.h: the members of a ZIP archive, read by libzip. Private.
 */
#ifndef RDB_IMPORT_CONTAINER_ZIP_H
#define RDB_IMPORT_CONTAINER_ZIP_H

#include "import/input_int.h"

typedef struct ZipMember {
    ZipArchive *archive;
    struct zip_file *file;
    const char *name;
    uint64_t bytes_left; /* by the archive's directory */
    size_t charged_bytes;
} ZipMember;

/* Opens the content as a ZIP archive. Its source and limit must be set, and it must outlive the archive. */
STATUS zipfile_open(Ctx *cx, const Content *content, ZipArchive **out_archive);
/* Closes and frees an archive, which may be NULL. */
void zipfile_free(ZipArchive *a);
/* Looks up a member by name, and returns whether it exists. Without an exact match, ASCII case is ignored. */
bool zipfile_find(const ZipArchive *a, const char *name, uint64_t *out_index);
/*
 * Finds the member called `name` or, for NULL, the only one that is neither a folder nor hidden. Otherwise fails and
 * lists the choices. *out_name lives as long as the archive.
 */
STATUS zipfile_choose(ZipArchive *a, const char *name, uint64_t *out_index, const char **out_name);

/*
 * Opens the member at `index` for reading. Fails with 54000 if it is larger than the content's limit. The caller must
 * call zipfile_member_done even then.
 */
STATUS zipfile_member_open(ZipMember *m, ZipArchive *a, uint64_t index);
/* Closes the member if it is open. */
void zipfile_member_done(ZipMember *m);
/* Fills `out` unless the member ends. Its checksum is verified at the end. */
STATUS zipfile_member_read(ZipMember *m, char *out, size_t room_bytes, size_t *out_bytes);

#endif
