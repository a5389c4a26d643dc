/*
 * catalog/shard/oid_tape.c: recording and replaying the choices of a definition (see oid_tape.h).
 *
 * A choice is its length as a u32, then its bytes.
 */
#include "catalog/shard/oid_tape.h"

#include "base/rng.h"
#include "base/try.h"
#include "catalog/catalog_int.h"
#include "catalog/objects/oids.h"
#include "catalog/shard/whole.h"
#include "catalog/upgrade/features.h"

/* ---- choices ---- */

Status tape_diverged(Ctx *cx)
{
    const Status st =
        err_set(cx->err, ST_SERIALIZATION_FAILURE, "the definition did not have the same effect in all groups");
    err_hint(cx->err, "The transaction might succeed if retried.");
    return st;
}

static Status record(Ctx *cx, OidTape *tape, Str choice)
{
    char len[sizeof(uint32_t)];
    store_u32(len, (uint32_t)choice.len);
    strbuf_append(&tape->recorded, len, sizeof len);
    strbuf_append(&tape->recorded, choice.p, choice.len);
    return tape->recorded.failed ? ctx_nomem(cx, tape->recorded.len) : ST_OK;
}

static Status take(Ctx *cx, OidTape *tape, Str *out_choice)
{
    const Str left = tape->left;
    if (left.len < sizeof(uint32_t) || load_u32(left.p) > left.len - sizeof(uint32_t)) {
        return tape_diverged(cx);
    }
    *out_choice = (Str){left.p + sizeof(uint32_t), load_u32(left.p)};
    tape->left = (Str){out_choice->p + out_choice->len, left.len - sizeof(uint32_t) - out_choice->len};
    return ST_OK;
}

Status tape_agree(Ctx *cx, CatView *v, void *io_bytes, size_t len)
{
    Str choice = {"", 0};
    if (!tape_replays(v)) {
        return v->oid_tape != NULL ? record(cx, v->oid_tape, (Str){io_bytes, len}) : ST_OK;
    }
    TRY(take(cx, v->oid_tape, &choice));
    if (choice.len != len) {
        return tape_diverged(cx);
    }
    memcpy(io_bytes, choice.p, len);
    return ST_OK;
}

Status tape_agree_text(Ctx *cx, CatView *v, Str *io_text)
{
    Str choice = {"", 0};
    if (!tape_replays(v)) {
        return v->oid_tape != NULL ? record(cx, v->oid_tape, io_text->len > 0 ? *io_text : choice) : ST_OK;
    }
    TRY(take(cx, v->oid_tape, &choice));
    const char *copy = arena_strndup(cx->arena, choice.p, choice.len);
    if (copy == NULL) {
        return ctx_nomem(cx, choice.len);
    }
    *io_text = (Str){copy, choice.len};
    return ST_OK;
}

Status catalog_draw_oid(Ctx *cx, CatView *v, Oid *out_oid)
{
    Oid oid = 0;
    if (!tape_replays(v)) {
        TRY(whole_require_owner(cx, v, "creating an object")); /* The members of a common database must agree. */
        TRY(catalog_new_local_oid(cx, v, &oid));
    }
    TRY(tape_agree(cx, v, &oid, sizeof oid));
    if (oid < OID_FIRST_NORMAL || oid >= OID_ENUM_FIRST) {
        return tape_diverged(cx);
    }
    *out_oid = oid;
    return ST_OK;
}

/* ---- temporary or permanent? ---- */

/* The catalogs of objects in schemas. The OID is their first column, and the name their second. */
static const struct {
    CatTableNo table;
    CatIndexNo by_oid;
    unsigned schema;
} SCHEMA_OBJECTS[] = {{CAT_pg_class, pg_class_oid_index, pg_class_relnamespace},
                      {CAT_pg_type, pg_type_oid_index, pg_type_typnamespace},
                      {CAT_pg_constraint, pg_constraint_oid_index, pg_constraint_connamespace},
                      {CAT_pg_proc, pg_proc_oid_index, pg_proc_pronamespace},
                      {CAT_pg_operator, pg_operator_oid_index, pg_operator_oprnamespace},
                      {CAT_pg_collation, pg_collation_oid_index, pg_collation_collnamespace},
                      {CAT_pg_namespace, pg_namespace_oid_index, pg_namespace_oid}};

/* The catalogs whose rows are parts of a relation or type. */
static const struct {
    CatTableNo table, whole;
    unsigned column;
} PARTS[] = {{CAT_pg_attribute, CAT_pg_class, pg_attribute_attrelid},
             {CAT_pg_attrdef, CAT_pg_class, pg_attrdef_adrelid},
             {CAT_pg_index, CAT_pg_class, pg_index_indrelid},
             {CAT_pg_inherits, CAT_pg_class, pg_inherits_inhrelid},
             {CAT_pg_partitioned_table, CAT_pg_class, pg_partitioned_table_partrelid},
             {CAT_pg_policy, CAT_pg_class, pg_policy_polrelid},
             {CAT_pg_rewrite, CAT_pg_class, pg_rewrite_ev_class},
             {CAT_pg_sequence, CAT_pg_class, pg_sequence_seqrelid},
             {CAT_pg_statistic_ext, CAT_pg_class, pg_statistic_ext_stxrelid},
             {CAT_pg_trigger, CAT_pg_class, pg_trigger_tgrelid},
             {CAT_pg_enum, CAT_pg_type, pg_enum_enumtypid},
             {CAT_pg_range, CAT_pg_type, pg_range_rngtypid}};

static bool is_temporary_name(Str schema)
{
    const Str prefix = STR_LIT("pg_temp_");
    return schema.len > prefix.len && memcmp(schema.p, prefix.p, prefix.len) == 0;
}

static Status is_permanent_schema(Ctx *cx, CatView *v, Oid schema, bool *out_is)
{
    CatObject object;
    TRY(catalog_object(cx, v, CAT_SCHEMA, schema, &object));
    *out_is = object.oid != 0 && !is_temporary_name(str_from(object.name));
    return ST_OK;
}

/* An object without a row is being created or dropped, and the write of that row decides. */
static Status is_permanent_object(Ctx *cx, CatView *v, Oid class_id, const HeapValue *oid, bool *out_is)
{
    CatRow row;
    *out_is = class_id != cat_table_defs[CAT_pg_largeobject].oid && class_id != cat_table_defs[CAT_pg_subscription].oid;
    if (class_id == cat_table_defs[CAT_pg_trigger].oid || class_id == cat_table_defs[CAT_pg_policy].oid) {
        const bool is_trigger = class_id == cat_table_defs[CAT_pg_trigger].oid;
        TRY(cat_find_one(cx, v, is_trigger ? pg_trigger_oid_index : pg_policy_oid_index, oid, 1, &row));
        *out_is = false;
        return row.values == NULL
                   ? ST_OK
                   : is_permanent_object(cx, v, cat_table_defs[CAT_pg_class].oid,
                                         &row.values[is_trigger ? pg_trigger_tgrelid : pg_policy_polrelid], out_is);
    }
    for (size_t i = 0; i < ARRAY_LEN(SCHEMA_OBJECTS); i++) {
        if (cat_table_defs[SCHEMA_OBJECTS[i].table].oid == class_id) {
            TRY(cat_find_one(cx, v, SCHEMA_OBJECTS[i].by_oid, oid, 1, &row));
            *out_is = false;
            return row.values == NULL
                       ? ST_OK
                       : is_permanent_schema(cx, v, cat_get_oid(&row.values[SCHEMA_OBJECTS[i].schema]), out_is);
        }
    }
    return ST_OK;
}

/* Of a row that is no object in a schema. */
static Status is_permanent_row(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row, bool *out_is)
{
    for (size_t i = 0; i < ARRAY_LEN(PARTS); i++) {
        if (PARTS[i].table == table) {
            return is_permanent_object(cx, v, cat_table_defs[PARTS[i].whole].oid, &row[PARTS[i].column], out_is);
        }
    }
    switch (table) {
    case CAT_pg_description:
        return is_permanent_object(cx, v, cat_get_oid(&row[pg_description_classoid]), &row[pg_description_objoid],
                                   out_is);
    case CAT_pg_seclabel:
        return is_permanent_object(cx, v, cat_get_oid(&row[pg_seclabel_classoid]), &row[pg_seclabel_objoid], out_is);
    case CAT_pg_subscription:
    case CAT_pg_subscription_rel:
    case CAT_pg_replication_origin:
    case CAT_pg_largeobject: /* only home has these and large objects, and each group has its own statistics */
    case CAT_pg_largeobject_metadata:
    case CAT_pg_statistic:
    case CAT_pg_statistic_ext_data:
    case CAT_pg_shdepend: *out_is = false; return ST_OK;
    case CAT_pg_depend: /* ALTER ... DEPENDS ON EXTENSION writes no other row. */
        *out_is = false;
        return row[pg_depend_deptype].u8 == 'x'
                   ? is_permanent_object(cx, v, cat_get_oid(&row[pg_depend_classid]), &row[pg_depend_objid], out_is)
                   : ST_OK;
    default: /* what a definition writes into pg_depend, pg_shdepend or a private table comes with a row that counts */
        *out_is = strncmp(cat_table_defs[table].name, "pg_", strlen("pg_")) == 0;
        return ST_OK;
    }
}

static uint64_t digest_of(const HeapValue *row)
{
    const Str name = cat_get_str(&row[1]);
    uint64_t h = mix64(cat_get_oid(&row[0]));
    for (size_t i = 0; i < name.len; i++) {
        h = mix64(h ^ (uint8_t)name.p[i]);
    }
    return h;
}

Status catalog_is_permanent_object(Ctx *cx, CatView *v, Oid class_id, const HeapValue *oid, bool *out_is)
{
    return is_permanent_object(cx, v, class_id, oid, out_is);
}

Status tape_note_row(Ctx *cx, CatView *v, CatTableNo table, const HeapValue *row, TapeWrite how)
{
    return tape_note_row_in(cx, v, v->oid_tape, table, row, how);
}

/*
 * A statement takes no lock on what it finds missing or already as wanted. If another transaction changes that before a
 * member runs the statement, the member writes other rows than the home group, and the digest shows it.
 */
static Status note_shared_row(Ctx *cx, CatView *v, OidTape *tape, CatTableNo table, const HeapValue *row, TapeWrite how)
{
    bool is_in_all_groups = false;
    TRY(is_permanent_row(cx, v, table, row, &is_in_all_groups));
    tape->wrote_permanent |= is_in_all_groups;
    if (is_in_all_groups && feature_is_active(v->catalog, FEATURE_PLACED_DATABASES)) {
        const uint64_t digest = mix64((uint64_t)cat_table_defs[table].oid << 32 | cat_get_oid(&row[0])) + how;
        tape->digest += digest;
        tape->shared_digest += digest;
    }
    return ST_OK;
}

Status tape_note_row_in(Ctx *cx, CatView *v, OidTape *tape, CatTableNo table, const HeapValue *row, TapeWrite how)
{
    if (cat_table_defs[table].shared) {
        return note_shared_row(cx, v, tape, table, row, how);
    }
    for (size_t i = 0; i < ARRAY_LEN(SCHEMA_OBJECTS); i++) {
        if (SCHEMA_OBJECTS[i].table != table) {
            continue;
        }
        bool is_permanent = !is_temporary_name(cat_get_str(&row[1]));
        TRY(table != CAT_pg_namespace
                ? is_permanent_schema(cx, v, cat_get_oid(&row[SCHEMA_OBJECTS[i].schema]), &is_permanent)
                : ST_OK);
        tape->wrote_permanent |= is_permanent;
        tape->made_temporary |= !is_permanent && how == TAPE_INSERT;
        tape->digest += is_permanent && how != TAPE_UPDATE ? digest_of(row) + how : 0;
        return ST_OK;
    }
    return tape->wrote_permanent ? ST_OK : is_permanent_row(cx, v, table, row, &tape->wrote_permanent);
}
