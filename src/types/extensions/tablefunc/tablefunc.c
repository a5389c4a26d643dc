/*
 * types/extensions/tablefunc/tablefunc.c: declares the functions of contrib/tablefunc.
 */
#include "types/extensions/extension.h"

#define TABLE_FUNCTION(signature, rows, symbol)                                                                        \
    "CREATE FUNCTION " signature " RETURNS SETOF " rows " LANGUAGE c STABLE STRICT AS 'MODULE_PATHNAME', '" symbol     \
    "';\n"

/* clang-format off */
static const char tablefunc[] =
    "CREATE TYPE tablefunc_crosstab_2 AS (row_name text, category_1 text, category_2 text);\n"
    "CREATE TYPE tablefunc_crosstab_3 AS (row_name text, category_1 text, category_2 text, category_3 text);\n"
    "CREATE TYPE tablefunc_crosstab_4 AS\n"
    "  (row_name text, category_1 text, category_2 text, category_3 text, category_4 text);\n"
    TABLE_FUNCTION("crosstab(text)", "record", "crosstab")
    TABLE_FUNCTION("crosstab(text, int)", "record", "crosstab")
    TABLE_FUNCTION("crosstab(text, text)", "record", "crosstab_hash")
    TABLE_FUNCTION("crosstab2(text)", "tablefunc_crosstab_2", "crosstab")
    TABLE_FUNCTION("crosstab3(text)", "tablefunc_crosstab_3", "crosstab")
    TABLE_FUNCTION("crosstab4(text)", "tablefunc_crosstab_4", "crosstab")
    TABLE_FUNCTION("connectby(text, text, text, text, int)", "record", "connectby_text")
    TABLE_FUNCTION("connectby(text, text, text, text, int, text)", "record", "connectby_text")
    TABLE_FUNCTION("connectby(text, text, text, text, text, int)", "record", "connectby_text_serial")
    TABLE_FUNCTION("connectby(text, text, text, text, text, int, text)", "record", "connectby_text_serial")
    "CREATE FUNCTION normal_rand(int, float8, float8) RETURNS SETOF float8\n"
    "LANGUAGE plpgsql STRICT SET search_path = pg_catalog, pg_temp AS $$\n"
    "BEGIN\n"
    "  IF $1 < 0 THEN RAISE invalid_parameter_value USING MESSAGE = 'number of rows cannot be negative'; END IF;\n"
    "  RETURN QUERY SELECT $2 + $3 * sqrt(-2 * ln(1 - random())) * cos(2 * pi() * random()) FROM generate_series(1, $1);\n"
    "END $$;\n";
/* clang-format on */

const Extension tablefunc_extension = {.name = "tablefunc",
                                       .version = "1.0",
                                       .comment = "pivot tables, walks of trees and normally distributed numbers",
                                       .is_trusted = true,
                                       .has_routines = true,
                                       .format = 4,
                                       .script = tablefunc};
