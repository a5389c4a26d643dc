/*
 * arrow/c_data.c: see c_data.h. A node is one block: the structures of its children, pointers, and then its bytes.
 */
#include "arrow/c_data.h"

#include <stdlib.h>
#include <string.h>

enum { FLAG_NULLABLE = 2, BUFFER_ALIGNMENT = 16 };

static void release_schema(ArrowSchema *schema)
{
    for (int64_t i = 0; i < schema->n_children; i++) {
        ARROW_RELEASE(schema->children[i]);
    }
    free(schema->private_data);
    schema->release = NULL;
}

bool arrow_schema_new(const char *format, const char *name, size_t n_children, ArrowSchema *out)
{
    const size_t format_bytes = strlen(format) + 1, name_bytes = strlen(name) + 1;
    ArrowSchema *children = calloc(1, n_children * (sizeof *children + sizeof children) + format_bytes + name_bytes);
    if (children == NULL) {
        return false;
    }
    ArrowSchema **pointers = (ArrowSchema **)(children + n_children);
    char *texts = (char *)(pointers + n_children);
    for (size_t i = 0; i < n_children; i++) {
        pointers[i] = &children[i];
    }
    *out = (ArrowSchema){.format = memcpy(texts, format, format_bytes),
                         .name = memcpy(texts + format_bytes, name, name_bytes),
                         .flags = FLAG_NULLABLE,
                         .n_children = (int64_t)n_children,
                         .children = pointers,
                         .release = release_schema,
                         .private_data = children};
    return true;
}

static int32_t take_length(const char **io_at)
{
    int32_t length;
    memcpy(&length, *io_at, sizeof length);
    *io_at += sizeof length;
    return length;
}

/* Metadata is a number of pairs, and then their keys and values, each behind its length. */
const char *arrow_extension_name(const ArrowSchema *field, int32_t *out_length)
{
    static const char key[] = "ARROW:extension:name";
    const char *at = field->metadata;
    for (int32_t pairs = at != NULL ? take_length(&at) : 0; pairs > 0; pairs--) {
        const int32_t length = take_length(&at);
        const bool is_found = length == sizeof key - 1 && memcmp(at, key, sizeof key - 1) == 0;
        at += length;
        *out_length = take_length(&at);
        if (is_found) {
            return at;
        }
        at += *out_length;
    }
    *out_length = 0;
    return "";
}

static void release_array(ArrowArray *array)
{
    for (int64_t i = 0; i < array->n_children; i++) {
        ARROW_RELEASE(array->children[i]);
    }
    free(array->private_data);
    array->release = NULL;
}

static size_t padded(size_t bytes)
{
    return (bytes / BUFFER_ALIGNMENT + 1) * BUFFER_ALIGNMENT;
}

bool arrow_array_new(int64_t length, const size_t *buffer_bytes, size_t n_buffers, size_t n_children, ArrowArray *out)
{
    size_t at = padded(n_children * sizeof(ArrowArray) + (n_children + n_buffers) * sizeof(void *)), bytes = at;
    for (size_t i = 0; i < n_buffers; i++) {
        bytes += padded(buffer_bytes[i]);
    }
    ArrowArray *children = malloc(bytes);
    if (children == NULL) {
        return false;
    }
    ArrowArray **pointers = (ArrowArray **)(children + n_children);
    *out = (ArrowArray){.length = length,
                        .n_buffers = (int64_t)n_buffers,
                        .n_children = (int64_t)n_children,
                        .buffers = (const void **)(pointers + n_children),
                        .children = pointers,
                        .release = release_array,
                        .private_data = children};
    for (size_t i = 0; i < n_children; i++) {
        children[i] = (ArrowArray){0};
        pointers[i] = &children[i];
    }
    for (size_t i = 0; i < n_buffers; at += padded(buffer_bytes[i++])) {
        out->buffers[i] = i > 0 || buffer_bytes[i] > 0 ? (char *)children + at : NULL;
    }
    return true;
}
