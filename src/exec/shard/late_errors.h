/*
 * exec/shard/late_errors.h: defers the errors of values and inputs that the coordinator computes for a fragment in
 * advance.
 *
 * Such an error must fail the statement only if a row needs the value. So it is saved, and the groups get a variant of
 * the fragment that fails where it would use the value. If a group does fail there, the coordinator reports the saved
 * error.
 */
#ifndef RDB_EXEC_SHARD_LATE_ERRORS_H
#define RDB_EXEC_SHARD_LATE_ERRORS_H

#include "exec/shard/call.h"

/*
 * Saves the present error, whose status is `st`, as that of value number `value`, and returns ST_OK. Returns `st` if
 * the statement cannot continue after such an error.
 */
STATUS late_errors_keep_value(OpCall *c, uint32_t value, Status st);
/* Saves the present error as that of input number `input`, in the way of late_errors_keep_value. */
STATUS late_errors_keep_input(OpCall *c, uint32_t input, Status st);
/* Returns the saved error of value number `value`, or NULL if it has not failed. */
const Error *late_error_of_value(const OpCall *c, uint32_t value);
/* Returns the saved error of input number `input`, or NULL if it has not failed. */
const Error *late_error_of_input(const OpCall *c, uint32_t input);

/*
 * Builds the variant of the fragment that raises an error wherever it uses a failed value or input, and points
 * c->fragment to it. Call it after all errors are saved.
 */
STATUS late_errors_vary_fragment(OpCall *c);
/*
 * Translates `st`, the status of running the fragment. If the variant has failed because of a saved error, it makes
 * that the present error and returns its status. Otherwise it returns `st`.
 */
STATUS late_errors_restore(const OpCall *c, Status st);

#endif
