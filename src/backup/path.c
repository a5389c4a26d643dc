/*
 * backup/path.c: which paths a backup may name. It stands apart from manifest.c so that the library needs no JSON parser.
 */
#include "backup/manifest.h"

bool backup_path_is_safe(Str path)
{
    size_t from = 0;
    for (size_t i = 0; i <= path.len; i++) {
        if (i < path.len && path.p[i] != '/') {
            if ((uint8_t)path.p[i] < ' ') {
                return false;
            }
            continue;
        }
        const Str part = {path.p + from, i - from};
        if (part.len == 0 || str_eq(part, STR_LIT(".")) || str_eq(part, STR_LIT(".."))) {
            return false;
        }
        from = i + 1;
    }
    return path.len < BACKUP_PATH_BYTES;
}
