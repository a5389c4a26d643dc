/*
 * exec/shard/late_errors.h: the errors of values and inputs that the coordinator computes for a fragment in advance.
 *
 * Such an error is the statement's only if a row needs the value. So it is kept, and the groups get a variant of the fragment
 * that fails where it would use the value. If a group does fail there, the coordinator reports the error that it has kept.
 */
#ifndef RDB_EXEC_SHARD_LATE_ERRORS_H
#define RDB_EXEC_SHARD_LATE_ERRORS_H

#include "exec/shard/call.h"

/* Takes the present error, `st`, as that of the value or input. Answers `st` if the statement cannot go on after it. */
STATUS late_errors_keep_value(OpCall *c, uint32_t value, Status st);
STATUS late_errors_keep_input(OpCall *c, uint32_t input, Status st);
/* NULL: it has not failed. */
const Error *late_error_of_value(const OpCall *c, uint32_t value);
const Error *late_error_of_input(const OpCall *c, uint32_t input);

/* Once all errors are kept: points OpCall.fragment to the variant. */
STATUS late_errors_vary_fragment(OpCall *c);
/* Takes the status of running the fragment. If the variant has failed for a kept error, that becomes the present one. */
STATUS late_errors_restore(const OpCall *c, Status st);

#endif
