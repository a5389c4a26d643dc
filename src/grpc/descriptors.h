/*
 * grpc/descriptors.h: the .proto files that are built in, each as a serialized google.protobuf.FileDescriptorProto.
 */
#ifndef RDB_GRPC_DESCRIPTORS_H
#define RDB_GRPC_DESCRIPTORS_H

#include "base/str.h"

/* Returns the descriptor of the file called `name`. Its `p` is NULL if there is none. */
Str descriptor_of_file(Str name);
/*
 * Returns the descriptor of the file that declares a message, field, enum, service or method. Its `p` is NULL if there
 * is none.
 */
Str descriptor_with_symbol(Str full_name);

/* Steps through the files that one imports. *io_rest is the file at first. */
bool descriptor_next_import(Str *io_rest, Str *out_file);

#endif
