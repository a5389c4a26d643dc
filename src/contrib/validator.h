/*
 * contrib/validator.h: what the validators of the built-in foreign-data wrappers share. Private.
 *
 * A validator is called with the options of one object and the OID of its catalog (FOREIGN_CLASS_). Its errors name
 * options, but never show the value of one that may be a secret.
 */
#ifndef RDB_CONTRIB_VALIDATOR_H
#define RDB_CONTRIB_VALIDATOR_H

#include "catalog/objects/foreign.h"
#include "sysinfo/call.h"

/* Checks the value of an option. */
typedef Status OptionCheck(SysRow *r, const ForeignOption *option);

typedef struct OptionRule {
    const char *name; /* NULL ends a list */
    Oid class_id;
    OptionCheck *check; /* NULL: any text will do */
} OptionRule;

typedef struct Validator {
    const OptionRule *rules;
    bool takes_connection_options; /* the keywords of libpq: credentials for user mappings, the others for servers */
    Status unknown_option;         /* the status for an option that the object cannot have */
} Validator;

/* Checks the arguments of a validator's call, and returns the options in cx->arena. */
STATUS validator_check(SysRow *r, const Validator *validator, ForeignOptions *out_options);

/* Returns the FOREIGN_CLASS_ that takes this keyword of libpq, or 0 if the engine chooses the value itself. */
Oid connection_keyword_class(const char *name);

/* Reads the value of an option as a boolean. Fails with 42601 if it is none. */
STATUS option_read_bool(Error *err, const ForeignOption *option, bool *out_value);
/* An OptionCheck that accepts a boolean. */
STATUS option_is_bool(SysRow *r, const ForeignOption *option);

#endif
