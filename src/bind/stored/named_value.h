/*
 * bind/stored/named_value.h: the object that a constant such as 'f'::regproc names. A definition with that constant
 * depends on the object. Private.
 */
#ifndef RDB_BIND_STORED_NAMED_VALUE_H
#define RDB_BIND_STORED_NAMED_VALUE_H

#include "bind/bind_int.h"

/*
 * Finds the catalog address of the object that a constant of `reg_type` names. out->oid is 0 for a built-in object, for
 * a number that names nothing, and for a type that names no objects. It is also 0 for relations and types, which a
 * definition lists separately.
 */
STATUS named_value_address(Binder *b, Oid reg_type, Oid object, CatAddress *out);

#endif
