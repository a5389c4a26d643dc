/*
 * cli/key_option.c: the path of --key-file. Links are not resolved: a reload must follow one that was changed.
 */
#include "cli/key_option.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/seal/master_keys.h"

const char *key_file_setting(const char *option, char buffer[PATH_MAX])
{
    ASSERT(buffer != NULL);
    if (option == NULL || option[0] == '/' || getcwd(buffer, PATH_MAX) == NULL) {
        return option;
    }
    const size_t len = strlen(buffer);
    return (size_t)snprintf(buffer + len, PATH_MAX - len, "/%s", option) < PATH_MAX - len ? buffer : option;
}

const char *key_file_rereadable(const char *option)
{
    static char path[32];
    char text[MASTER_KEYS_TEXT_BYTES_MAX + 1];
    struct stat status;
    if (option == NULL || stat(option, &status) != 0 || !S_ISFIFO(status.st_mode)) {
        return option;
    }
    const int source = open(option, O_RDONLY | O_CLOEXEC);
    if (source < 0) {
        return option;
    }
    size_t len = 0;
    ssize_t n = 0;
    while (len < sizeof text && (n = read(source, text + len, sizeof text - len)) > 0) {
        len += (size_t)n;
    }
    close(source);
    const int copy = memfd_create("keys", MFD_CLOEXEC);
    const bool is_copied = n >= 0 && copy >= 0 && write(copy, text, len) == (ssize_t)len;
    explicit_bzero(text, len);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", copy);
    return is_copied ? path : option;
}
