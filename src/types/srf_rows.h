/*
 * types/srf_rows.h: set-returning functions that stand with their families, for the table in srf.c. Private.
 */
#ifndef RDB_TYPES_SRF_ROWS_H
#define RDB_TYPES_SRF_ROWS_H

#include "types/srf.h"

/* regex_fn.c */
Status regexp_matches_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status regexp_split_rows(FnCtx *fx, SrfState *state, const void *const *values);

/* range/access.c */
Status multirange_unnest_rows(FnCtx *fx, SrfState *state, const void *const *values);

/* search/parser_fn.c, search/vector_fn.c */
Status ts_token_type_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status ts_parse_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status ts_unnest_rows(FnCtx *fx, SrfState *state, const void *const *values);

/* snapshot.c */
Status snapshot_running_rows(FnCtx *fx, SrfState *state, const void *const *values);

/* json_rows.c */
Status json_elements_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status json_keys_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status json_each_rows(FnCtx *fx, SrfState *state, const void *const *values);

/* json_populate.c */
Status json_untyped_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status json_populate_rows(FnCtx *fx, SrfState *state, const void *const *values);

/* jsonb/access.c, jsonb/path_fn.c */
Status jsonb_elements_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status jsonb_keys_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status jsonb_each_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status jsonb_path_query_rows(FnCtx *fx, SrfState *state, const void *const *values);

/* jsonb/path_query.c, xml/xpath.c */
Status json_table_rows(FnCtx *fx, SrfState *state, const void *const *values);
Status xml_table_rows(FnCtx *fx, SrfState *state, const void *const *values);

#endif
