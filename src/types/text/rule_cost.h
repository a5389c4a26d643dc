/*
 * types/text/rule_cost.h: refuses the rules of a collation that ICU could not compile in reasonable time and memory.
 *
 * For each string that a rule orders, ICU adds every string that is canonically equivalent to it, and cannot be interrupted
 * meanwhile. Their number is exponential in the accented letters of the string, and factorial in the marks of one letter.
 */
#ifndef RDB_TYPES_TEXT_RULE_COST_H
#define RDB_TYPES_TEXT_RULE_COST_H

#include "base/ctx.h"
#include "base/str.h"

/* Fails with 54000 if the rules have too many such spellings, by an estimate. They need not be valid. */
STATUS collation_rules_check_cost(Ctx *cx, Str rules);

#endif
