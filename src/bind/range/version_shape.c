/*
 * bind/range/version_shape.c: what PostgreSQL 16 to 18 have changed in the catalogs and system views (version_shape.h).
 */
#include "bind/range/version_shape.h"

#include "bind/stored/query_text.h"
#include "catalog/upgrade/features.h"
#include "types/text/icu_rules.h"

/* Takes the column away if it is there, and then adds it if it has a value. */
typedef struct ColumnChange {
    uint8_t version;
    const char *relation, *column;
    const char *after;  /* the column before it; "" = it is the first */
    const char *source; /* the stored column whose privileges it needs; NULL = none */
    const char *value;  /* SQL over the stored columns. It is NULL in a row that an outer join makes up. */
} ColumnChange;

#define REMOVE(version, relation, column)                                                                              \
    {                                                                                                                  \
        version, relation, column, NULL, NULL, NULL                                                                    \
    }
#define UNKNOWN(version, relation, column, after, type)                                                                \
    {                                                                                                                  \
        version, relation, column, after, NULL, "NULL::" type                                                          \
    }
/* `witness` is a stored column that is never NULL. */
#define CONSTANT(version, relation, column, after, witness, value)                                                     \
    {                                                                                                                  \
        version, relation, column, after, NULL, "CASE WHEN " witness " IS NOT NULL THEN " value " END"                 \
    }
#define RENAME(version, relation, from, to, after)                                                                     \
    REMOVE(version, relation, from),                                                                                   \
    {                                                                                                                  \
        version, relation, to, after, from, from                                                                       \
    }
#define RETYPE(version, relation, column, after, value)                                                                \
    {                                                                                                                  \
        version, relation, column, after, column, value                                                                \
    }

/* `prefix` begins the names of the catalog's columns. */
#define BARE_LOCALE(prefix) "split_part(" prefix "iculocale, '" ICU_RULES_MARK "', 1)"
#define ICU_COLUMNS(relation, prefix)                                                                                  \
    RETYPE(16, relation, prefix "iculocale", prefix "ctype", BARE_LOCALE(prefix)),                                     \
        {16,                                                                                                           \
         relation,                                                                                                     \
         prefix "icurules",                                                                                            \
         prefix "iculocale",                                                                                           \
         prefix "iculocale",                                                                                           \
         "substring(" prefix "iculocale, '" ICU_RULES_MARK "(.*)')"},                                                  \
        REMOVE(17, relation, prefix "iculocale"),                                                                      \
    {                                                                                                                  \
        17, relation, prefix "locale", prefix "ctype", prefix "iculocale", BARE_LOCALE(prefix)                         \
    }

/* PG_UNICODE_FAST is stored as a locale of libc. `others` is what version 18 shows in the two columns of libc. */
#define IF_FAST(prefix, then, otherwise)                                                                               \
    "CASE " prefix "ctype WHEN 'PG_UNICODE_FAST' THEN " then " ELSE " otherwise " END"
#define BUILTIN_COLUMNS(relation, prefix, provider, before_provider, before_collate, others)                           \
    RETYPE(18, relation, provider, before_provider, IF_FAST(prefix, "'b'", provider)),                                 \
        RETYPE(18, relation, prefix "collate", before_collate, IF_FAST(prefix, others, prefix "collate")),             \
        RETYPE(18, relation, prefix "ctype", prefix "collate", IF_FAST(prefix, others, prefix "ctype")),               \
    {                                                                                                                  \
        18, relation, prefix "locale", prefix "ctype", prefix "iculocale",                                             \
            IF_FAST(prefix, prefix "ctype", BARE_LOCALE(prefix))                                                       \
    }

/* `sides` says of each operand whether it is the referenced column. */
#define KEY_OPERATORS(sides)                                                                                           \
    "CASE WHEN contype = 'f' THEN pg_catalog.rustdb_key_operators(conrelid, oid, " sides ") END"

/* The time of a scan is not recorded, nor the time that maintenance has taken. */
#define TABLE_STATISTICS(relation)                                                                                     \
    UNKNOWN(16, relation, "last_seq_scan", "seq_scan", "timestamptz"),                                                 \
        UNKNOWN(16, relation, "last_idx_scan", "idx_scan", "timestamptz"), MOVED_ROWS(relation, "rustdb_moved_rows"),  \
        UNKNOWN(18, relation, "total_vacuum_time", "autoanalyze_count", "float8"),                                     \
        UNKNOWN(18, relation, "total_autovacuum_time", "total_vacuum_time", "float8"),                                 \
        UNKNOWN(18, relation, "total_analyze_time", "total_autovacuum_time", "float8"),                                \
        UNKNOWN(18, relation, "total_autoanalyze_time", "total_analyze_time", "float8")
#define UPDATE_STATISTICS(relation) MOVED_ROWS(relation, "rustdb_xact_moved_rows")
#define MOVED_ROWS(relation, function)                                                                                 \
    {                                                                                                                  \
        16, relation, "n_tup_newpage_upd", "n_tup_hot_upd", NULL, function "(relid)"                                   \
    }
#define INDEX_STATISTICS(relation) UNKNOWN(16, relation, "last_idx_scan", "idx_scan", "timestamptz")

/* A slot of pg_statistic, for the column that a row of pg_stats shows. `part` is "stavalues" or "stanumbers". */
#define STATISTICS_SLOT(kind, part)                                                                                    \
    "(SELECT CASE " kind " WHEN s.stakind1 THEN s." part "1 WHEN s.stakind2 THEN s." part                              \
    "2 WHEN s.stakind3 THEN s." part "3 WHEN s.stakind4 THEN s." part "4 WHEN s.stakind5 THEN s." part "5 END"         \
    " FROM (SELECT schemaname, tablename, attname) shown (n, r, a)"                                                    \
    " JOIN pg_catalog.pg_namespace n ON n.nspname = shown.n"                                                           \
    " JOIN pg_catalog.pg_class r ON r.relname = shown.r AND r.relnamespace = n.oid"                                    \
    " JOIN pg_catalog.pg_attribute a ON a.attrelid = r.oid AND a.attname = shown.a"                                    \
    " JOIN pg_catalog.pg_statistic s ON s.starelid = r.oid AND s.staattnum = a.attnum)"

/* Those of one relation stand together, and are applied in this order. */
/* clang-format off */
static const ColumnChange CHANGES[] = {
    REMOVE(17, "element_types", "domain_default"),

    RETYPE(16, "pg_attribute", "attndims", "atttypmod", "attndims::int2"),
    RETYPE(16, "pg_attribute", "attinhcount", "attislocal", "attinhcount::int2"),
    RETYPE(16, "pg_attribute", "attstattarget", "attinhcount", "attstattarget::int2"),
    RETYPE(17, "pg_attribute", "attidentity", "atthasmissing",
           "CASE WHEN attinhcount > 0 AND attnotnull AND NOT atthasdef AND attidentity = '' "
           "THEN rustdb_inherited_identity(attrelid, attname) ELSE attidentity END"),
    RETYPE(17, "pg_attribute", "attstattarget", "attcollation",
           "CASE WHEN attnum > 0 AND NOT attisdropped AND attstattarget >= 0 THEN attstattarget::int2 END"),
    REMOVE(18, "pg_attribute", "attcacheoff"),
    RETYPE(18, "pg_attribute", "attnotnull", "attcompression",
           "attnotnull OR rustdb_not_null_checks(attrelid, attnum) > 0"),

    /* From 16 on a grantor must have the admin option or be the first superuser, and pg_dumpall insists on it. */
    {16, "pg_auth_members", "oid", "", NULL, "((roleid::int8 * 65599 + member::int8) % 4294967296)::oid"},
    RETYPE(16, "pg_auth_members", "grantor", "member", "CASE WHEN grantor IS NOT NULL THEN 10::oid END"),
    {16, "pg_auth_members", "inherit_option", "admin_option", NULL, "rustdb_membership_option(roleid, member, true)"},
    {16, "pg_auth_members", "set_option", "inherit_option", NULL, "rustdb_membership_option(roleid, member, false)"},

    UNKNOWN(18, "pg_backend_memory_contexts", "type", "ident", "text"),
    REMOVE(18, "pg_backend_memory_contexts", "parent"),
    UNKNOWN(18, "pg_backend_memory_contexts", "path", "level", "int4[]"),

    CONSTANT(18, "pg_class", "relallfrozen", "relallvisible", "oid", "0"),
    RETYPE(18, "pg_class", "relchecks", "relnatts",
           "CASE WHEN relchecks > 0 THEN (relchecks - rustdb_not_null_checks(oid, 0))::int2 ELSE relchecks END"),

    ICU_COLUMNS("pg_collation", "coll"),
    BUILTIN_COLUMNS("pg_collation", "coll", "collprovider", "collowner", "collencoding", "NULL"),

    RETYPE(16, "pg_constraint", "coninhcount", "conislocal", "coninhcount::int2"),
    CONSTANT(18, "pg_constraint", "conenforced", "condeferred", "oid", "conppeqop IS DISTINCT FROM '{}'"),
    CONSTANT(18, "pg_constraint", "conperiod", "connoinherit", "oid", "contype <> 'x' AND conexclop IS NOT NULL"),
    RETYPE(18, "pg_constraint", "conppeqop", "conpfeqop", KEY_OPERATORS("true, true")),
    RETYPE(18, "pg_constraint", "conexclop", "confdelsetcols", "CASE WHEN contype <> 'f' THEN conexclop END"),

    ICU_COLUMNS("pg_database", "dat"),
    {17, "pg_database", "dathasloginevt", "datallowconn", NULL, "rustdb_has_login_trigger(oid)"},
    BUILTIN_COLUMNS("pg_database", "dat", "datlocprovider", "encoding", "dattablespace", "'C'"),

    {16, "pg_hba_file_rules", "rule_number", "", "line_number", "CASE WHEN error IS NULL THEN line_number END"},
    CONSTANT(16, "pg_hba_file_rules", "file_name", "rule_number", "line_number", "current_setting('hba_file')"),
    UNKNOWN(16, "pg_ident_file_mappings", "map_number", "", "int4"),
    UNKNOWN(16, "pg_ident_file_mappings", "file_name", "map_number", "text"),

    UNKNOWN(16, "pg_prepared_statements", "result_types", "parameter_types", "regtype[]"),

    CONSTANT(18, "pg_publication", "pubgencols", "pubviaroot", "oid",
             "CASE WHEN oid IN (SELECT objid FROM pg_catalog.pg_depend WHERE classid = '6104' AND refobjid = '2604')"
             " THEN 's' ELSE 'n' END::\"char\""),

    {16, "pg_replication_slots", "conflicting", "two_phase", NULL, "CASE WHEN slot_type = 'logical' THEN false END"},
    UNKNOWN(17, "pg_replication_slots", "inactive_since", "two_phase", "timestamptz"),
    {17, "pg_replication_slots", "invalidation_reason", "conflicting", "wal_status",
     "CASE WHEN wal_status = 'lost' THEN 'wal_removed'::text END"},
    CONSTANT(17, "pg_replication_slots", "failover", "invalidation_reason", "slot_name", "false"),
    CONSTANT(17, "pg_replication_slots", "synced", "failover", "slot_name", "false"),
    UNKNOWN(18, "pg_replication_slots", "two_phase_at", "two_phase", "pg_lsn"),

    INDEX_STATISTICS("pg_stat_all_indexes"),
    INDEX_STATISTICS("pg_stat_sys_indexes"),
    INDEX_STATISTICS("pg_stat_user_indexes"),
    TABLE_STATISTICS("pg_stat_all_tables"),
    TABLE_STATISTICS("pg_stat_sys_tables"),
    TABLE_STATISTICS("pg_stat_user_tables"),
    UPDATE_STATISTICS("pg_stat_xact_all_tables"),
    UPDATE_STATISTICS("pg_stat_xact_sys_tables"),
    UPDATE_STATISTICS("pg_stat_xact_user_tables"),

    REMOVE(17, "pg_stat_bgwriter", "checkpoints_timed"),
    REMOVE(17, "pg_stat_bgwriter", "checkpoints_req"),
    REMOVE(17, "pg_stat_bgwriter", "checkpoint_write_time"),
    REMOVE(17, "pg_stat_bgwriter", "checkpoint_sync_time"),
    REMOVE(17, "pg_stat_bgwriter", "buffers_checkpoint"),
    REMOVE(17, "pg_stat_bgwriter", "buffers_backend"),
    REMOVE(17, "pg_stat_bgwriter", "buffers_backend_fsync"),

    UNKNOWN(18, "pg_stat_checkpointer", "num_done", "num_requested", "int8"),
    UNKNOWN(18, "pg_stat_checkpointer", "slru_written", "buffers_written", "int8"),
    UNKNOWN(18, "pg_stat_database", "parallel_workers_to_launch", "sessions_killed", "int8"),
    UNKNOWN(18, "pg_stat_database", "parallel_workers_launched", "parallel_workers_to_launch", "int8"),

    {18, "pg_stat_io", "read_bytes", "reads", "reads", "reads::numeric * op_bytes"},
    {18, "pg_stat_io", "write_bytes", "writes", "writes", "writes::numeric * op_bytes"},
    UNKNOWN(18, "pg_stat_io", "extend_bytes", "extends", "numeric"),
    REMOVE(18, "pg_stat_io", "op_bytes"),

    CONSTANT(16, "pg_stat_database_conflicts", "confl_active_logicalslot", "confl_deadlock", "datid", "0::int8"),
    CONSTANT(16, "pg_stat_gssapi", "credentials_delegated", "encrypted", "pid", "false"),
    CONSTANT(17, "pg_stat_progress_copy", "tuples_skipped", "tuples_excluded", "relid",
             "(SELECT param7 FROM pg_catalog.pg_stat_get_progress_info('COPY') p (id) WHERE id = pid)"),

    RENAME(17, "pg_stat_progress_vacuum", "max_dead_tuples", "max_dead_tuple_bytes", "index_vacuum_count"),
    UNKNOWN(17, "pg_stat_progress_vacuum", "dead_tuple_bytes", "max_dead_tuple_bytes", "int8"),
    RENAME(17, "pg_stat_progress_vacuum", "num_dead_tuples", "num_dead_item_ids", "dead_tuple_bytes"),
    UNKNOWN(17, "pg_stat_progress_vacuum", "indexes_total", "num_dead_item_ids", "int8"),
    UNKNOWN(17, "pg_stat_progress_vacuum", "indexes_processed", "indexes_total", "int8"),
    UNKNOWN(18, "pg_stat_progress_vacuum", "delay_time", "indexes_processed", "float8"),
    UNKNOWN(18, "pg_stat_progress_analyze", "delay_time", "current_child_table_relid", "float8"),

    /* Some monitors go by the server's version and some by the extension's, so the old names stay beside the new. */
    {17, "pg_stat_statements", "shared_blk_read_time", "blk_write_time", "blk_read_time", "blk_read_time + 0"},
    {17, "pg_stat_statements", "shared_blk_write_time", "shared_blk_read_time", "blk_write_time", "blk_write_time + 0"},
    CONSTANT(17, "pg_stat_statements", "local_blk_read_time", "shared_blk_write_time", "calls", "0::float8"),
    CONSTANT(17, "pg_stat_statements", "local_blk_write_time", "local_blk_read_time", "calls", "0::float8"),
    CONSTANT(17, "pg_stat_statements", "jit_deform_count", "jit_emission_time", "calls", "0::int8"),
    CONSTANT(17, "pg_stat_statements", "jit_deform_time", "jit_deform_count", "calls", "0::float8"),
    UNKNOWN(17, "pg_stat_statements", "stats_since", "jit_deform_time", "timestamptz"),
    UNKNOWN(17, "pg_stat_statements", "minmax_stats_since", "stats_since", "timestamptz"),
    UNKNOWN(18, "pg_stat_statements", "wal_buffers_full", "wal_bytes", "int8"),
    UNKNOWN(18, "pg_stat_statements", "parallel_workers_to_launch", "jit_deform_time", "int8"),
    UNKNOWN(18, "pg_stat_statements", "parallel_workers_launched", "parallel_workers_to_launch", "int8"),

    UNKNOWN(16, "pg_stat_subscription", "leader_pid", "pid", "int4"),
    UNKNOWN(17, "pg_stat_subscription", "worker_type", "subname", "text"),

    UNKNOWN(18, "pg_stat_subscription_stats", "confl_insert_exists", "sync_error_count", "int8"),
    UNKNOWN(18, "pg_stat_subscription_stats", "confl_update_origin_differs", "confl_insert_exists", "int8"),
    UNKNOWN(18, "pg_stat_subscription_stats", "confl_update_exists", "confl_update_origin_differs", "int8"),
    UNKNOWN(18, "pg_stat_subscription_stats", "confl_update_missing", "confl_update_exists", "int8"),
    UNKNOWN(18, "pg_stat_subscription_stats", "confl_delete_origin_differs", "confl_update_missing", "int8"),
    UNKNOWN(18, "pg_stat_subscription_stats", "confl_delete_missing", "confl_delete_origin_differs", "int8"),
    UNKNOWN(18, "pg_stat_subscription_stats", "confl_multiple_unique_conflicts", "confl_delete_missing", "int8"),

    REMOVE(18, "pg_stat_wal", "wal_write"),
    REMOVE(18, "pg_stat_wal", "wal_sync"),
    REMOVE(18, "pg_stat_wal", "wal_write_time"),
    REMOVE(18, "pg_stat_wal", "wal_sync_time"),

    RETYPE(17, "pg_statistic_ext", "stxstattarget", "stxkeys", "NULLIF(stxstattarget, -1)::int2"),

    {17, "pg_stats", "range_length_histogram", "elem_count_histogram", NULL, STATISTICS_SLOT("6", "stavalues")},
    {17, "pg_stats", "range_empty_frac", "range_length_histogram", NULL, STATISTICS_SLOT("6", "stanumbers") "[1]"},
    {17, "pg_stats", "range_bounds_histogram", "range_empty_frac", NULL, STATISTICS_SLOT("7", "stavalues")},

    RETYPE(16, "pg_subscription", "substream", "subbinary", "substream::text::\"char\""),
    CONSTANT(16, "pg_subscription", "subpasswordrequired", "subdisableonerr", "oid", "true"),
    {16, "pg_subscription", "subrunasowner", "subpasswordrequired", NULL, "rustdb_subscription_option(oid, false)"},
    {16, "pg_subscription", "suborigin", "subpublications", NULL,
     "CASE rustdb_subscription_option(oid, true) WHEN true THEN 'none' WHEN false THEN 'any' END"},
    CONSTANT(17, "pg_subscription", "subfailover", "subrunasowner", "oid", "false"),

    RETYPE(18, "table_constraints", "enforced", "initially_deferred",
           "CASE WHEN (constraint_schema::text, table_name::text, constraint_name::text) IN"
           " (SELECT n.nspname::text, r.relname::text, k.conname::text FROM pg_catalog.pg_constraint k"
           " JOIN pg_catalog.pg_class r ON r.oid = k.conrelid JOIN pg_catalog.pg_namespace n ON n.oid = r.relnamespace"
           " WHERE k.conppeqop = '{}') THEN 'NO' ELSE enforced END::varchar(3)"),
};
/* clang-format on */

typedef struct Changes {
    const ColumnChange *v;
    uint32_t n;
} Changes;

static Changes changes_of(const char *relation, unsigned version)
{
    const ColumnChange *c = CHANGES, *end = CHANGES + ARRAY_LEN(CHANGES);
    while (c < end && strcmp(c->relation, relation) != 0) {
        c++;
    }
    Changes found = {c, 0};
    for (; c < end && c->version <= version && strcmp(c->relation, relation) == 0; c++) {
        found.n++;
    }
    return found;
}

/* The version that `rv` means: that of the session, or of the stored query. Built-in views read what is stored. */
static unsigned version_of(const Binder *b, const AstRangeVar *rv)
{
    if (b->stored > 0) {
        return query_text_version(rv);
    }
    return b->env->facts != NULL ? b->env->facts->postgres_version : 0;
}

/* n if there is none. */
static uint32_t place_of(const RangeColumn *columns, uint32_t n, const char *name)
{
    uint32_t at = 0;
    while (at < n && strcmp(columns[at].name, name) != 0) {
        at++;
    }
    return at;
}

static Status bind_value(Binder *b, RangeItem *stored, const char *value, const Expr **out)
{
    const ScopeEntry entry = {.item = stored, .columns_visible = true};
    const char *text = arena_printf(b->cx->arena, "SELECT %s", value);
    Scope *s = scope_new(b, NULL);
    AstStmtList *list = NULL;
    if (text == NULL || s == NULL) {
        return ctx_nomem(b->cx, sizeof *s);
    }
    TRY(PUSH(b, &s->names, entry));
    TRY(parse_sql(&parse_stored, b->cx, text, strlen(text), &list));
    const AstSelectStmt *q = AST_CAST(list->items[0].stmt, SelectStmt, SELECT_STMT);
    const Author author = b->author;
    const Oid reader = bind_stored_begin(b, READER_ANY);
    b->author = (Author){0}; /* the engine wrote it */
    const Status st = bind_expr(b, s, AST_CAST(q->targets.items[0], ResTarget, RES_TARGET)->value, out);
    b->author = author;
    return bind_stored_end(b, reader, st, -1);
}

/* The text of a query names a computed column, so there it is a column of the item's own. */
static Status new_column(Binder *b, Scope *s, RangeItem *item, const ColumnChange *c, RangeColumn *out)
{
    const uint32_t source = c->source != NULL ? place_of(item->columns, item->n_columns, c->source) : item->n_columns;
    *out = source < item->n_columns ? item->columns[source] : (RangeColumn){0};
    out->name = c->column;
    TRY(bind_value(b, item, c->value, &out->expr));
    ASSERT(b->notes == NULL || out->expr != NULL);
    if (b->notes == NULL || out->expr->kind == EXPR_COLUMN) {
        return ST_OK;
    }
    ColumnId id;
    TRY(bind_new_column(b, s, item, c->column, &id));
    return expr_column(&b->c.b, id, &out->expr->type, -1, &out->expr);
}

static Status apply(Binder *b, Scope *s, RangeItem *item, const ColumnChange *c, RangeColumn *columns, uint32_t *io_n)
{
    uint32_t n = *io_n, at = place_of(columns, n, c->column);
    if (at < n) {
        memmove(&columns[at], &columns[at + 1], (--n - at) * sizeof *columns);
    }
    if (c->value != NULL) {
        at = c->after[0] == '\0' ? 0 : place_of(columns, n, c->after) + 1;
        ASSERT(at <= n);
        memmove(&columns[at + 1], &columns[at], (n++ - at) * sizeof *columns);
        TRY(new_column(b, s, item, c, &columns[at]));
    }
    *io_n = n;
    return ST_OK;
}

/* PGAPPNAME can change the name of pg_dump's session, but not the settings that pg_dump makes. */
#define IS_PG_DUMP                                                                                                     \
    "(current_setting('application_name') = 'pg_dump' OR current_setting('synchronize_seqscans') = 'off' AND "         \
    "current_setting('search_path') = '' AND current_setting('transaction_read_only') = 'on')"

/* A pg_dump before 18 would write the expression of a virtual column as a default. It is shown a stored column. */
static Status hide_virtual_from_dumps(Binder *b, RangeItem *item)
{
    const Expr *kind = NULL;
    TRY(bind_value(b, item, "CASE WHEN attgenerated = 'v' AND " IS_PG_DUMP " THEN 's' ELSE attgenerated END", &kind));
    item->columns[pg_attribute_attgenerated].expr = kind;
    return ST_OK;
}

/*
 * A pg_dump before 18 would write a key without its WITHOUT OVERLAPS. It is shown an exclusion constraint, whose text it
 * takes from pg_get_constraintdef.
 */
static Status hide_temporal_from_dumps(Binder *b, RangeItem *item)
{
    const Expr *type = NULL;
    TRY(bind_value(b, item,
                   "CASE WHEN conexclop IS NOT NULL AND contype <> 'f' AND " IS_PG_DUMP " THEN 'x' ELSE contype END",
                   &type));
    item->columns[pg_constraint_contype].expr = type;
    return ST_OK;
}

/* The operators of foreign keys are not stored. A stored conppeqop is the mark of NOT ENFORCED, and stays visible. */
static Status show_key_operators(Binder *b, RangeItem *item)
{
    RangeColumn *columns = item->columns;
    TRY(bind_value(b, item, KEY_OPERATORS("true, false"), &columns[pg_constraint_conpfeqop].expr));
    TRY(bind_value(b, item, KEY_OPERATORS("false, false"), &columns[pg_constraint_conffeqop].expr));
    return bind_value(b, item, "COALESCE(conppeqop, " KEY_OPERATORS("true, true") ")",
                      &columns[pg_constraint_conppeqop].expr);
}

Status bind_version_shape(Binder *b, Scope *s, const AstRangeVar *rv, RangeItem *item)
{
    const unsigned version = item->rel->oid < OID_FIRST_NORMAL ? version_of(b, rv) : 0;
    const Changes changes = version > 15 ? changes_of(item->rel->name, version) : (Changes){0};
    uint32_t n = item->n_columns;
    if (item->rel->oid == cat_table_defs[CAT_pg_attribute].oid && version < 18 && b->stored == 0 && b->notes == NULL) {
        TRY(hide_virtual_from_dumps(b, item));
    }
    if (item->rel->oid == cat_table_defs[CAT_pg_constraint].oid && item->scan != NULL && b->notes == NULL) {
        TRY(show_key_operators(b, item));
    }
    if (item->rel->oid == cat_table_defs[CAT_pg_constraint].oid && version < 18 && b->stored == 0 && b->notes == NULL) {
        TRY(hide_temporal_from_dumps(b, item));
    }
    if (changes.n == 0) {
        return ST_OK;
    }
    if (version >= 18 && b->c.view != NULL) {
        TRY(feature_require(b->c.view->catalog, FEATURE_POSTGRES_18, item->rel->name, b->cx->err));
    }
    if (b->notes != NULL && b->stored == 0 && b->c.view != NULL) {
        TRY(feature_require(b->c.view->catalog, FEATURE_VERSIONED_CATALOGS, item->rel->name, b->cx->err));
    }
    RangeColumn *columns = ARENA_ARRAY(b->c.b.arena, RangeColumn, n + changes.n);
    const char **names = ARENA_ARRAY(b->c.b.arena, const char *, n + changes.n);
    if (columns == NULL || names == NULL) {
        return ctx_nomem(b->cx, n * sizeof *columns);
    }
    memcpy(columns, item->columns, n * sizeof *columns);
    for (uint32_t i = 0; i < changes.n; i++) {
        TRY(apply(b, s, item, &changes.v[i], columns, &n));
    }
    for (uint32_t i = 0; i < n; i++) {
        names[i] = columns[i].name;
    }
    item->columns = columns;
    item->n_columns = n;
    item->version = (uint8_t)version;
    item->version_names = names;
    return ST_OK;
}

/* ---- the rows of pg_constraint ---- */

static bool reads_constraints(const Binder *b, const CatRelation *rel)
{
    return rel->oid == cat_table_defs[CAT_pg_constraint].oid && b->notes == NULL;
}

const char *version_query(const Binder *b, const AstRangeVar *rv, const CatRelation *rel)
{
    if (!reads_constraints(b, rel) || version_of(b, rv) < 18) {
        return NULL;
    }
    return "SELECT *, tableoid, xmin FROM pg_catalog.pg_constraint WHERE confmatchtype <> 'n' UNION ALL "
           "SELECT k.oid, k.name, c.relnamespace, 'n', false, false, k.validated, c.oid, '0', '0', '0', '0', ' ', ' ', "
           "' ', k.islocal, k.inhcount::int4, k.noinherit, ARRAY[k.attnum], NULL, NULL, NULL, NULL, NULL, NULL, NULL, "
           "'2606', c.xmin FROM pg_catalog.pg_class c, pg_catalog.rustdb_not_null_constraints(c.oid) k "
           "WHERE c.relkind IN ('r', 'p', 'f') AND c.oid >= '16384'";
}

/* ---- hidden rows ---- */

static Status hide_not_null_rows(Binder *b, const RangeItem *item, Logical **io)
{
    const LogicalColumn *column = &item->scan->columns.v[pg_constraint_contype];
    const LogicalColumn *domain = &item->scan->columns.v[pg_constraint_contypid];
    RangeColumn columns[] = {{.name = "contype"}, {.name = "contypid"}}; /* the item's own may have aliases */
    RangeItem row = {.columns = columns, .n_columns = ARRAY_LEN(columns)};
    TRY(expr_column(&b->c.b, column->id, &column->type, -1, &columns[0].expr));
    TRY(expr_column(&b->c.b, domain->id, &domain->type, -1, &columns[1].expr));
    TRY(bind_logical(b, LOGICAL_FILTER, *io, NULL, io));
    return bind_value(b, &row, "contype <> 'n' OR contypid <> 0 AND current_setting('postgres_version') >= '17'",
                      &(*io)->u.filter.condition);
}

/* A pg_dump before 18 fails at default privileges on large objects, so any role could stop the dumps. */
static Status hide_large_objects_from_dumps(Binder *b, const RangeItem *item, Logical **io)
{
    const LogicalColumn *column = &item->scan->columns.v[pg_default_acl_defaclobjtype];
    RangeColumn type = {.name = "defaclobjtype"};
    RangeItem row = {.columns = &type, .n_columns = 1};
    TRY(expr_column(&b->c.b, column->id, &column->type, -1, &type.expr));
    TRY(bind_logical(b, LOGICAL_FILTER, *io, NULL, io));
    return bind_value(b, &row,
                      "CASE WHEN defaclobjtype = 'L' AND current_setting('postgres_version') < '18' AND " IS_PG_DUMP
                      " THEN pg_catalog.rustdb_omit_from_dump('default privileges on large objects') ELSE true END",
                      &(*io)->u.filter.condition);
}

Status bind_version_filter(Binder *b, const RangeItem *item, Logical **io)
{
    if (item->scan == NULL || b->notes != NULL) {
        return ST_OK;
    }
    if (item->rel->oid == cat_table_defs[CAT_pg_default_acl].oid && b->stored == 0 && b->c.view != NULL &&
        feature_is_active(b->c.view->catalog, FEATURE_DDL_OF_18)) {
        return hide_large_objects_from_dumps(b, item, io);
    }
    return reads_constraints(b, item->rel) ? hide_not_null_rows(b, item, io) : ST_OK;
}
