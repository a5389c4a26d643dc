/*
 * arrow/c_data.h: the structures of Arrow's C data and stream interfaces, and nodes that own their memory.
 *
 * A consumer may release a node on any thread, and after the engine has closed. So nodes come from malloc, and this
 * file needs only libc. The Python package compiles it too.
 */
#ifndef RDB_ARROW_C_DATA_H
#define RDB_ARROW_C_DATA_H

#include <stddef.h>
#include <stdint.h>

/* The specification fixes these layouts. A structure whose `release` is NULL holds nothing. */
typedef struct ArrowSchema {
    const char *format, *name, *metadata;
    int64_t flags, n_children;
    struct ArrowSchema **children, *dictionary;
    void (*release)(struct ArrowSchema *);
    void *private_data;
} ArrowSchema;

typedef struct ArrowArray {
    int64_t length, null_count, offset, n_buffers, n_children;
    const void **buffers;
    struct ArrowArray **children, *dictionary;
    void (*release)(struct ArrowArray *);
    void *private_data;
} ArrowArray;

typedef struct ArrowArrayStream {
    int (*get_schema)(struct ArrowArrayStream *, ArrowSchema *out);
    int (*get_next)(struct ArrowArrayStream *, ArrowArray *out);
    const char *(*get_last_error)(struct ArrowArrayStream *);
    void (*release)(struct ArrowArrayStream *);
    void *private_data;
} ArrowArrayStream;

#define ARROW_RELEASE(node) ((node)->release != NULL ? (node)->release(node) : (void)0)

/*
 * Allocates a nullable schema node with copies of `format` and `name`, and empty children for the caller to fill.
 * Returns false if memory runs out.
 */
bool arrow_schema_new(const char *format, const char *name, size_t n_children, ArrowSchema *out);
/*
 * Allocates an array node with uninitialized buffers of these sizes, and empty children for the caller to fill. The
 * first buffer, of validity bits, is NULL if it has no bytes. Returns false if memory runs out.
 */
bool arrow_array_new(int64_t length, const size_t *buffer_bytes, size_t n_buffers, size_t n_children, ArrowArray *out);

/*
 * Returns the name of a field's extension type, without a terminator, and sets its length. It is empty for a plain
 * type.
 */
const char *arrow_extension_name(const ArrowSchema *field, int32_t *out_length);

#endif
