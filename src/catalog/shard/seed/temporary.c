/*
 * catalog/shard/seed/temporary.c: the catalog rows of temporary objects, which stay in home.
 */
#include "catalog/shard/seed/seed_int.h"

/* A row is temporary if the object in `column` is. An object comes before those that belong to it. */
static const struct Belonging {
    CatTableNo table;
    unsigned column;
    bool is_object; /* with its own OID in the first column */
} BELONGINGS[] = {
    {CAT_pg_namespace, pg_namespace_oid, false},
    {CAT_pg_class, pg_class_relnamespace, true},
    {CAT_pg_type, pg_type_typnamespace, true},
    {CAT_pg_constraint, pg_constraint_connamespace, true},
    {CAT_pg_proc, pg_proc_pronamespace, true},
    {CAT_pg_operator, pg_operator_oprnamespace, true},
    {CAT_pg_collation, pg_collation_collnamespace, true},
    {CAT_pg_default_acl, pg_default_acl_defaclnamespace, true},
    {CAT_pg_attrdef, pg_attrdef_adrelid, true},
    {CAT_pg_cast, pg_cast_castsource, true},
    {CAT_pg_cast, pg_cast_casttarget, true},
    {CAT_pg_enum, pg_enum_enumtypid, true},
    {CAT_pg_policy, pg_policy_polrelid, true},
    {CAT_pg_rewrite, pg_rewrite_ev_class, true},
    {CAT_pg_statistic_ext, pg_statistic_ext_stxrelid, true},
    {CAT_pg_trigger, pg_trigger_tgrelid, true},
    {CAT_pg_aggregate, pg_aggregate_aggfnoid, false},
    {CAT_pg_attribute, pg_attribute_attrelid, false},
    {CAT_pg_depend, pg_depend_objid, false},
    {CAT_pg_description, pg_description_objoid, false},
    {CAT_pg_index, pg_index_indrelid, false},
    {CAT_pg_inherits, pg_inherits_inhrelid, false},
    {CAT_pg_init_privs, pg_init_privs_objoid, false},
    {CAT_pg_partitioned_table, pg_partitioned_table_partrelid, false},
    {CAT_pg_range, pg_range_rngtypid, false},
    {CAT_pg_seclabel, pg_seclabel_objoid, false},
    {CAT_pg_sequence, pg_sequence_seqrelid, false},
    {CAT_rdb_enum, rdb_enum_type, false},
    {CAT_rdb_storage, rdb_storage_relid, false},
};

static bool has(const U64Map *oids, const HeapValue *oid)
{
    uint64_t unused;
    return u64map_get(oids, cat_get_oid(oid), &unused);
}

static Status add(Ctx *cx, U64Map *oids, const HeapValue *oid)
{
    return u64map_put(oids, cat_get_oid(oid), 0) ? ST_OK : ctx_nomem(cx, oids->count * sizeof(Oid));
}

bool seed_is_temporary(const U64Map *oids, CatTableNo table, const HeapValue *row)
{
    for (size_t i = 0; oids->count > 0 && i < ARRAY_LEN(BELONGINGS); i++) {
        if (BELONGINGS[i].table == table && has(oids, &row[BELONGINGS[i].column])) {
            return true;
        }
    }
    return false;
}

static Status note_schema(void *oids, Ctx *cx, const CatRow *row)
{
    const Str name = cat_get_str(&row->values[pg_namespace_nspname]), prefix = STR_LIT("pg_temp_");
    const bool is_temporary = name.len > prefix.len && memcmp(name.p, prefix.p, prefix.len) == 0;
    return is_temporary ? add(cx, oids, &row->values[pg_namespace_oid]) : ST_OK;
}

typedef struct Search {
    U64Map *oids;
    unsigned column;
} Search;

static Status note_object(void *arg, Ctx *cx, const CatRow *row)
{
    const Search *s = arg;
    return has(s->oids, &row->values[s->column]) ? add(cx, s->oids, &row->values[0]) : ST_OK;
}

static Status refuse_dependent(void *oids, Ctx *cx, const CatRow *row)
{
    if (has(oids, &row->values[pg_depend_objid]) || !has(oids, &row->values[pg_depend_refobjid])) {
        return ST_OK;
    }
    const Status st = err_set(cx->err, ST_OBJECT_IN_USE, "the permanent object with OID %u depends on a temporary one",
                              cat_get_oid(&row->values[pg_depend_objid]));
    err_hint(cx->err, "Drop it, or end the session that has the temporary object.");
    return st;
}

Status seed_find_temporary(Ctx *cx, CatView *v, U64Map *io_oids)
{
    TRY(cat_scan(cx, v, CAT_pg_namespace, note_schema, io_oids));
    if (io_oids->count == 0) {
        return ST_OK;
    }
    for (const struct Belonging *b = BELONGINGS; b < BELONGINGS + ARRAY_LEN(BELONGINGS); b++) {
        TRY(b->is_object ? cat_scan(cx, v, b->table, note_object, &(Search){io_oids, b->column}) : ST_OK);
    }
    return cat_scan(cx, v, CAT_pg_depend, refuse_dependent, io_oids);
}
