/*
 * catalog/default_name.c: see default_name.h.
 */
#include "catalog/default_name.h"

#include <stdio.h>

Str default_name(const char *name1, const char *name2, const char *label, char out[CAT_NAME_MAX + 1])
{
    size_t n1 = strlen(name1), n2 = name2 != NULL ? strlen(name2) : 0;
    size_t more = (name2 != NULL ? 1 : 0) + (label != NULL ? strlen(label) + 1 : 0);
    while (n1 + n2 + more > CAT_NAME_MAX) {
        if (n1 > n2) {
            n1--;
        } else {
            n2--;
        }
    }
    n1 = utf8_clip(name1, strlen(name1), n1);
    n2 = name2 != NULL ? utf8_clip(name2, strlen(name2), n2) : 0;
    int len = snprintf(out, CAT_NAME_MAX + 1, "%.*s%s%.*s%s%s", (int)n1, name1, name2 != NULL ? "_" : "", (int)n2,
                       name2 != NULL ? name2 : "", label != NULL ? "_" : "", label != NULL ? label : "");
    return (Str){out, (size_t)len};
}
