/*
 * types/text/nested_collator.h: the collations of the texts inside records and jsonb values.
 *
 * Such a type takes no COLLATE clause, so its ValueType.collation is 0. Its ValueType.collator still says how its texts
 * compare, and an array has the collator of its elements. The collator has one of three forms:
 *
 *   NULL             all texts compare by their bytes
 *   an ordinary one  the order of the database's locale, for all texts but those of type name
 *   one with fields  a record with a field of another collation; each field has a collator in one of these forms
 */
#ifndef RDB_TYPES_TEXT_NESTED_COLLATOR_H
#define RDB_TYPES_TEXT_NESTED_COLLATOR_H

#include "types/text/collator.h"

enum { OID_ARRAY_OF_JSONB = 3807 };

/* Returns whether values of the type can hold texts that compare by a collation, although the type has none. */
static inline bool type_nests_texts(Oid type)
{
    return type_holds_records(type) || type == OID_JSONB || type == OID_ARRAY_OF_JSONB;
}

typedef struct CollatorField {
    Oid collation; /* 0 if the field has the database's order, or nests texts itself */
    const Collator *collator;
} CollatorField;

/* Describes a field of type `t`. `locale` is the collator_order of the database's collator. */
CollatorField collator_field_of(const ValueType *t, const Collator *locale);

enum { RECORD_COLLATORS_MAX = 65536 };
/*
 * Finds or creates the collator of records with these `n` fields. It is `locale` if all fields have that. Fails with
 * 54000 (program_limit_exceeded) after RECORD_COLLATORS_MAX different ones.
 */
STATUS collator_of_record(Ctx *cx, const Collator *locale, const CollatorField *fields, uint32_t n,
                          const Collator **out_collator);

/* Returns the collator of field `i`, from 0, in a record whose collator is `record`. `field` is the field's type. */
const Collator *collator_in_record(const Collator *record, uint32_t i, const ValueType *field);

/* ---- for collator.c ---- */

typedef struct RecordCollators RecordCollators;
/* Creates an empty set. Returns NULL if out of memory. */
RecordCollators *record_collators_new(Budget *budget);
/* Frees the set, which may be NULL, and its collators. */
void record_collators_free(RecordCollators *set);

#endif
