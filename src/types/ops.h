/* types/ops.h: the table of a type's support functions (input, output, comparison, hash, index key). Such a type has a
 * TypeOps in its own file and an entry in ops.c. io.c and compare.c use it for the types that they do not handle
 * themselves. */
#ifndef RDB_TYPES_OPS_H
#define RDB_TYPES_OPS_H

#include "types/io.h"

/* value[subscript], for a type that is no array. */
typedef struct TypeSubscript {
    Oid key; /* the type of its only subscript; 0 = the binder has a rule for the type */
    Oid result;
    FnKernel *get, *put; /* of (value, subscripts...) and (value, new part, subscripts...); any may be null */
} TypeSubscript;

/* The contracts are those of type_in, type_compare, type_hash and type_key in func.h. */
typedef struct TypeOps {
    TypeInFn *in, *recv;
    TypeOutFn *out, *send;
    /* None if it has no order, or one that compare.c knows. A text in the order of cmp_bytes needs no hash or key. */
    CompareFn *compare;
    uint64_t (*hash)(const ValueType *t, const void *value);
    void (*key)(const ValueType *t, const void *value, StrBuf *out);
    /* Both or none. The first is type_typmod_in; the second makes values fit the typmod of the call's result. */
    Status (*read_modifier)(const TypeRow *row, const int32_t *mods, unsigned n, Error *err, int32_t *out_typmod);
    FnKernel *apply_modifier;
    /* Both or none, for modifiers that are words. The first makes a number for read_modifier. The second appends "(...)". */
    Status (*read_modifier_word)(Str word, Error *err, int32_t *out_mod);
    void (*write_modifier)(int32_t typmod, StrBuf *out);
    const TypeSubscript *subscript; /* NULL = none */
    TypeOutFn *to_json;             /* NULL = as json_put_value decides, for most types a string */
    bool parses_in_parallel;        /* `in` neither asks the catalog nor tells the session anything */
    bool is_float_vector;           /* so its sums depend on the order of the rows */
} TypeOps;

/* Returns the support functions of the type, or NULL if it has no TypeOps. */
const TypeOps *type_ops(Oid oid);
/* Returns the support functions of the type, or an all-zero TypeOps if it has none. It never returns NULL. */
const TypeOps *type_traits(Oid oid);
/* One modifier of the type, from its text. */
STATUS type_read_modifier(FnCtx *fx, Oid oid, Str text, int32_t *out_mod);
/* If the type or its element has read_modifier, adds "(typmod)" to its name at the end of `name`, before any "[]". */
void type_add_modifier(Oid oid, int32_t typmod, StrBuf *name);

/* For a binary form that is the text, in the client's encoding. A versioned one begins with a byte of 1. */
TypeInFn plain_text_recv, versioned_text_recv;
TypeOutFn plain_text_send, versioned_text_send;
TypeOutFn stored_text_out; /* for a value that is stored as its text */
CompareFn cmp_bytes;       /* the order of the stored bytes */

#endif
