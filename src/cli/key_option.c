/*
 * cli/key_option.c: the path of --key-file. Links are not resolved: a reload must follow one that was changed.
 */
#include "cli/key_option.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

const char *key_file_setting(const char *option, char buffer[PATH_MAX])
{
    if (option == NULL || option[0] == '/' || getcwd(buffer, PATH_MAX) == NULL) {
        return option;
    }
    const size_t len = strlen(buffer);
    return (size_t)snprintf(buffer + len, PATH_MAX - len, "/%s", option) < PATH_MAX - len ? buffer : option;
}
