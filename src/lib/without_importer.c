/*
 * lib/without_importer.c: takes the place of sources/text_format.c in librustdb.a. The importer needs libzip, of which
 * distributions have no static build, so no program could be linked statically with it.
 */
#include "sources/sources.h"

static Status refuse(FnCtx *fx, const SourceCall *call, const SourceTable **out_table)
{
    (void)call, (void)out_table;
    return err_set(fx->cx->err, ST_FEATURE_NOT_SUPPORTED,
                   "read_csv and read_json are not supported in the static library");
}

const TableSource CSV_SOURCE = {.describe = refuse}, JSON_SOURCE = {.describe = refuse};
