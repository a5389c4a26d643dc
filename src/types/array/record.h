/*
 * types/array/record.h: rows as values: ROW(1, 'a'), a table's name in an expression.
 *
 *   u32 fields, then for each: u32 type, u32 bytes (UINT32_MAX = NULL), the physical value or a string's bytes
 *
 * Little-endian, no alignment needed. A field has its type's base representation (numeric: variable). What the fields are called, and which domain or
 * composite type each is of, the record's own type says; a record without a type brings it along, if there is anything to say: the number of fields then
 * has its highest bit set, and before the bytes of each value stand u32 domain, u32 length of the name, and the name.
 */
#ifndef RDB_TYPES_RECORD_H
#define RDB_TYPES_RECORD_H

#include "types/func.h"

void record_begin(uint32_t fields, bool named, StrBuf *out);
/* value NULL = NULL; `name` only in a record that was begun so. */
void record_put(const ValueType *t, const char *name, const void *value, StrBuf *out);

/* Going through the fields. */
typedef struct RecordWalk {
    const char *p;
    uint32_t left;
    bool named;
} RecordWalk;
typedef struct RecordField {
    ValueType type;
    Str name; /* p NULL: it has none */
    bool is_null;
    uint64_t value[2] VALUE_ALIGNED; /* strings point into the record */
} RecordField;
RecordWalk record_walk(const void *record);
bool record_next(RecordWalk *w, RecordField *out);
/* What the composite type t->domain says of its fields; 0A000 for a type record. */
STATUS record_type_fields(FnCtx *fx, const ValueType *t, RecordFields *out);

/* Gives the elements of an array of type `t` their composite type, if they have one. */
STATUS record_element_type(FnCtx *fx, const ValueType *t, ValueType *io_element);

/* A field of type `t`, as its physical value; strings point into the record. NULL too where there is none; 42804: it has another type. */
STATUS record_field(Error *err, const void *record, uint32_t index, const ValueType *t, void *out_value,
                    bool *out_null);
/* Of a composite type, t->domain; 22P02. */
STATUS record_in(FnCtx *fx, const ValueType *t, Str text, Arena *heap, void *out_value);
STATUS record_recv(FnCtx *fx, const ValueType *t, Str bytes, Arena *heap, void *out_value);
/* As PostgreSQL's: (1,"a b",). */
STATUS record_out(FnCtx *fx, const void *value, StrBuf *sb);
STATUS record_send(FnCtx *fx, const ValueType *t, const void *value, StrBuf *sb); /* fields say their domains */
/* Field by field, under the collations in t->collator (text/nested_collator.h). NULL is larger than all others. */
int record_compare(const ValueType *t, const void *a, const void *b);
/*
 * Two values of type `t` that SQL is about to compare, for equality or for order. What a record holds is known only now: 42883 or 42804 if
 * the comparison would come to parts that have no order among each other, however deep in records and arrays.
 */
STATUS record_check_comparable(FnCtx *fx, const ValueType *t, const void *a, const void *b, bool equality);
uint64_t record_hash(const ValueType *t, const void *value);
void record_key(const ValueType *t, const void *value, StrBuf *out);

#endif
