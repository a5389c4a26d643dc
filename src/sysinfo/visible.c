/*
 * sysinfo/visible.c: pg_table_is_visible and its kin: would the bare name find this object?
 *
 * It does when no schema before the object's in the search path has one of the same name (and, for functions and operators, of the
 * same arguments). The unique index over names says so: its key with another schema in it.
 */
#include "catalog/find_rows.h"
#include "catalog/newer_names.h"
#include "sysinfo/sysinfo_int.h"

typedef struct Named {
    CatIndexNo by_oid;
    CatIndexNo by_name;
    uint8_t schema; /* column */
} Named;

static bool gives_way(const Named *n, const CatRow *row)
{
    return (n->by_oid == pg_proc_oid_index || n->by_oid == pg_collation_oid_index) &&
           builtin_gives_way(cat_get_oid(&row->values[0]));
}

/* The empty list of arguments of a built-in function has other bytes than that of a user's, so it makes no key. */
static Status same_without_arguments(SysRow *r, const Named *n, const CatRow *row, Oid schema, bool *out_found)
{
    CatRowSet set;
    TRY(cat_find_named(r->cx, r->view, n->by_name, cat_get_str(&row->values[pg_proc_proname]), schema, &set));
    *out_found = false;
    for (uint32_t i = 0; i < set.n; i++) {
        const CatRow *other = &set.rows[i];
        *out_found |= other->values[pg_proc_pronargs].u16 == 0 && !gives_way(n, other);
    }
    return ST_OK;
}

static Status same_name_in(SysRow *r, const Named *n, const CatRow *row, Oid schema, bool *out_found)
{
    const CatIndexDef *def = &cat_index_defs[n->by_name];
    HeapValue keys[CAT_KEYS_MAX];
    CatRow other;
    if (n->by_oid == pg_proc_oid_index && row->values[pg_proc_pronargs].u16 == 0) {
        return same_without_arguments(r, n, row, schema, out_found);
    }
    for (unsigned i = 0; i < def->n_keys; i++) {
        unsigned column = def->keys[i] - 1u;
        keys[i] = column == n->schema ? cat_oid(schema) : row->values[column];
    }
    TRY(cat_find_one(r->cx, r->view, n->by_name, keys, def->n_keys, &other));
    *out_found = other.values != NULL && !gives_way(n, &other);
    return ST_OK;
}

static Status visible(SysRow *r, const Named *n)
{
    CatRow row;
    TRY(sys_find(r, n->by_oid, sys_oid(r, 0), &row));
    if (row.values == NULL) {
        return sys_null(r);
    }
    Oid schema = cat_get_oid(&row.values[n->schema]);
    const bool skips_temporary = n->by_oid == pg_proc_oid_index || n->by_oid == pg_operator_oid_index;
    for (unsigned i = 0; i < r->view->n_path; i++) {
        bool hidden;
        if (skips_temporary && r->view->path[i] == r->view->temp) {
            continue;
        }
        if (r->view->path[i] == schema) {
            r->value.b = true;
            if (!gives_way(n, &row)) {
                return ST_OK;
            }
        }
        TRY(same_name_in(r, n, &row, r->view->path[i], &hidden));
        if (hidden) {
            r->value.b = false;
            break;
        }
    }
    return ST_OK;
}

#define VISIBLE(name, oid_index, name_index, schema)                                                                   \
    SYS_FN(name##_visible)                                                                                             \
    {                                                                                                                  \
        return visible(r, &(const Named){oid_index, name_index, schema});                                              \
    }
VISIBLE(table, pg_class_oid_index, pg_class_relname_nsp_index, pg_class_relnamespace)
VISIBLE(type, pg_type_oid_index, pg_type_typname_nsp_index, pg_type_typnamespace)
VISIBLE(function, pg_proc_oid_index, pg_proc_proname_args_nsp_index, pg_proc_pronamespace)
VISIBLE(operator, pg_operator_oid_index, pg_operator_oprname_l_r_n_index, pg_operator_oprnamespace)
VISIBLE(opclass, pg_opclass_oid_index, pg_opclass_am_name_nsp_index, pg_opclass_opcnamespace)
VISIBLE(opfamily, pg_opfamily_oid_index, pg_opfamily_am_name_nsp_index, pg_opfamily_opfnamespace)
VISIBLE(collation, pg_collation_oid_index, pg_collation_name_enc_nsp_index, pg_collation_collnamespace)
VISIBLE(conversion, pg_conversion_oid_index, pg_conversion_name_nsp_index, pg_conversion_connamespace)
VISIBLE(statistics, pg_statistic_ext_oid_index, pg_statistic_ext_name_index, pg_statistic_ext_stxnamespace)
VISIBLE(ts_parser, pg_ts_parser_oid_index, pg_ts_parser_prsname_index, pg_ts_parser_prsnamespace)
VISIBLE(ts_dict, pg_ts_dict_oid_index, pg_ts_dict_dictname_index, pg_ts_dict_dictnamespace)
VISIBLE(ts_template, pg_ts_template_oid_index, pg_ts_template_tmplname_index, pg_ts_template_tmplnamespace)
VISIBLE(ts_config, pg_ts_config_oid_index, pg_ts_config_cfgname_index, pg_ts_config_cfgnamespace)

static const KernelDef kernels[] = {
    SYS("pg_table_is_visible", table_visible, FN_READS_CATALOG | FN_ANY_ROLE),
    SYS("pg_type_is_visible", type_visible, FN_READS_CATALOG),
    SYS("pg_function_is_visible", function_visible, FN_READS_CATALOG),
    SYS("pg_operator_is_visible", operator_visible, FN_READS_CATALOG),
    SYS("pg_opclass_is_visible", opclass_visible, FN_READS_CATALOG),
    SYS("pg_opfamily_is_visible", opfamily_visible, FN_READS_CATALOG),
    SYS("pg_collation_is_visible", collation_visible, FN_READS_CATALOG),
    SYS("pg_conversion_is_visible", conversion_visible, FN_READS_CATALOG),
    SYS("pg_statistics_obj_is_visible", statistics_visible, FN_READS_CATALOG),
    SYS("pg_ts_parser_is_visible", ts_parser_visible, FN_READS_CATALOG),
    SYS("pg_ts_dict_is_visible", ts_dict_visible, FN_READS_CATALOG),
    SYS("pg_ts_template_is_visible", ts_template_visible, FN_READS_CATALOG),
    SYS("pg_ts_config_is_visible", ts_config_visible, FN_READS_CATALOG),
};
const SysList sys_visible_list = {.kernels = kernels, .n_kernels = ARRAY_LEN(kernels)};
