/*
 * contrib/bloom/method.c: the index method bloom, which is an inverted index.
 */
#include "contrib/contrib.h"
#include "exec/method/methods.h"
#include "types/extensions/bloom/bloom.h"

static const IndexOption options[] = {
    {"length", OPTION_INT, 1, 4096}, {"col@([1-9]|[12][0-9]|3[0-2])", OPTION_INT, 1, 4095}, {0}};
static const IndexMethod methods[] = {{"bloom", OID_BLOOM_METHOD, &INVERTED_OPS, options, .can_multi_col = true}, {0}};

const Contrib bloom_contrib = {.part.index_methods = methods};
