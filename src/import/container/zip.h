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

/* The content's source and limit are set, and it outlives the archive. */
STATUS zipfile_open(Ctx *cx, const Content *content, ZipArchive **out_archive);
void zipfile_free(ZipArchive *a);
bool zipfile_find(const ZipArchive *a, const char *name, uint64_t *out_index); /* ASCII case does not matter */
/* The member of that name; for NULL the only one that is neither a folder nor hidden. The name lives with the archive. */
STATUS zipfile_choose(ZipArchive *a, const char *name, uint64_t *out_index, const char **out_name);

/* Fails with 54000 if the member is beyond the content's limit. Call zipfile_member_done even then. */
STATUS zipfile_member_open(ZipMember *m, ZipArchive *a, uint64_t index);
void zipfile_member_done(ZipMember *m);
/* Fills `out` unless the member ends. Its checksum is verified at the end. */
STATUS zipfile_member_read(ZipMember *m, char *out, size_t room_bytes, size_t *out_bytes);

#endif
