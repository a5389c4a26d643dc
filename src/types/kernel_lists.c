/*
 * types/kernel_lists.c: the kernel tables of this module, for registry_init.
 */
#include "types/kernels.h"

extern const KernelList arith_kernel_list, float_kernel_list, num_kernel_list, compare_kernel_list, text_kernel_list,
    array_kernel_list, datetime_kernel_list, like_kernel_list, regex_kernel_list, regex_fn_kernel_list,
    in_range_kernel_list, inet_kernel_list, format_kernel_list, similar_kernel_list, json_kernel_list, part_kernel_list,
    md5_kernel_list, hashtext_kernel_list, replace_kernel_list, encode_kernel_list, num_cast_kernel_list,
    template_date_kernel_list, template_number_kernel_list, template_read_kernel_list, datetime_make_kernel_list,
    bytea_kernel_list, json_rows_kernel_list, json_make_kernel_list, enum_kernel_list, record_kernel_list,
    ident_kernel_list, bits_kernel_list, json_write_kernel_list, json_populate_kernel_list, normalize_kernel_list,
    ascii_kernel_list, ordered_kernel_list;
extern const KernelList geometry_kernel_list, macaddr_kernel_list, money_kernel_list;
extern const KernelList search_config_kernel_list, search_document_kernel_list, search_headline_kernel_list,
    search_query_kernel_list, search_rank_kernel_list, search_vector_kernel_list;
extern const KernelList case_kernel_list, encoding_kernel_list;
extern const KernelList jsonb_access_kernel_list, jsonb_change_kernel_list, jsonb_order_kernel_list,
    jsonb_path_kernel_list, jsonb_text_kernel_list;
extern const KernelList range_access_kernel_list, range_algebra_kernel_list, range_order_kernel_list,
    range_predicate_kernel_list;

/* clang-format off */
const KernelList *const kernel_lists[] = {
    &arith_kernel_list,
    &float_kernel_list,
    &num_kernel_list,
    &compare_kernel_list,
    &text_kernel_list,
    &case_kernel_list,
    &array_kernel_list,
    &datetime_kernel_list,
    &like_kernel_list,
    &regex_kernel_list,
    &regex_fn_kernel_list,
    &search_config_kernel_list,
    &search_document_kernel_list,
    &search_headline_kernel_list,
    &search_query_kernel_list,
    &search_rank_kernel_list,
    &search_vector_kernel_list,
    &in_range_kernel_list,
    &inet_kernel_list,
    &macaddr_kernel_list,
    &money_kernel_list,
    &geometry_kernel_list,
    &format_kernel_list,
    &similar_kernel_list,
    &json_kernel_list,
    &part_kernel_list,
    &md5_kernel_list,
    &hashtext_kernel_list,
    &replace_kernel_list,
    &encode_kernel_list,
    &encoding_kernel_list,
    &num_cast_kernel_list,
    &template_date_kernel_list,
    &template_number_kernel_list,
    &template_read_kernel_list,
    &datetime_make_kernel_list,
    &bytea_kernel_list,
    &json_rows_kernel_list,
    &json_make_kernel_list,
    &enum_kernel_list,
    &range_access_kernel_list,
    &range_algebra_kernel_list,
    &range_order_kernel_list,
    &range_predicate_kernel_list,
    &record_kernel_list,
    &ident_kernel_list,
    &bits_kernel_list,
    &json_write_kernel_list,
    &json_populate_kernel_list,
    &jsonb_access_kernel_list,
    &jsonb_change_kernel_list,
    &jsonb_order_kernel_list,
    &jsonb_path_kernel_list,
    &jsonb_text_kernel_list,
    &normalize_kernel_list,
    &ascii_kernel_list,
    &ordered_kernel_list,
    NULL,
};
/* clang-format on */
