/*
 * types/extensions/intagg/intagg.c: array_agg and unnest for integers, under the names that they had before those.
 */
#include "types/agg/agg_int.h"
#include "types/extensions/declare.h"

#define THIS EXTENSION_intagg

enum { AGGREGATE_ARRAY, ENUMERATE_ARRAY };

static const AggDef *find_aggregate(const char *name)
{
    (void)name;
    AggCall of_integers = {.args = {value_type_of(OID_INT4)}};
    return agg_array_find("array_agg", &of_integers);
}

static const FnRow functions[] = {
    FUNCTION_ROW(AGGREGATE_ARRAY, "int_array_aggregate", "aggregate_dummy", OID_INT4_ARRAY, ARGS(OID_INT4), .kind = 'a',
                 .language = 'i', .parallel = 's', .volatility = 'i'),
    IN_SQL(ENUMERATE_ARRAY, "int_array_enum", FN_RETSET, "pg_catalog.unnest($1)", OID_INT4, ARGS(OID_INT4_ARRAY)),
};

static const AggRow aggregates[] = {
    {FUNCTION_OID(AGGREGATE_ARRAY), 'n', 0, 0, OID_INTERNAL, "array_agg_transfn", "array_agg_finalfn", NULL}};

const Extension intagg_extension = {.name = "intagg",
                                    .version = "1.1",
                                    .comment = PG_TEXT_EXTENSION_intagg,
                                    .format = 7,
                                    .omitted = "int_agg_@(state|final_array)",
                                    .find_aggregate = find_aggregate,
                                    LIST(functions),
                                    LIST(aggregates)};
